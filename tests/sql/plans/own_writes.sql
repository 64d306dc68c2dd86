-- Scans that the leaseholders filter and aggregate see the writes of their own transaction, in rows and in columns.
CREATE TABLE t (id int PRIMARY KEY, k int, n int, f float8);
CREATE INDEX ON t (k, n);
INSERT INTO t SELECT 2 * i, i % 3, i, 1.0 / i FROM generate_series(1, 1500) i;
SET scan_page_rows = 300
----
CREATE TABLE
CREATE INDEX
INSERT 0 1500
SET

-- Writes before the first row, after the last, side by side, and far apart.
BEGIN;
INSERT INTO t VALUES (1, 7, 5, 1e10), (1501, 8, 5, -1e10), (3001, 7, 5, 0.5);
UPDATE t SET n = -n WHERE id IN (700, 702, 2900);
DELETE FROM t WHERE id IN (2, 1400, 3000);
SET scan_page_rows = 3
----
BEGIN
INSERT 0 3
UPDATE 3
DELETE 3
SET

SET column_batch_rows = 0;
SELECT count(*), sum(n), min(id), max(id) FROM t;
SELECT k, count(*), sum(n) FROM t GROUP BY k ORDER BY k;
SELECT id, n FROM t WHERE n < 0 OR id % 700 < 2 ORDER BY id;
SELECT count(*), sum(n) FROM t WHERE k >= 2
----
SET
count | sum | min | max
1500 | 1119262 | 1 | 3001
SELECT 1
k | count | sum
0 | 499 | 373548
1 | 498 | 371149
2 | 500 | 374550
7 | 2 | 10
8 | 1 | 5
SELECT 5
id | n
1 | 5
700 | -350
702 | -351
2100 | 1050
2800 | 1400
2900 | -1450
SELECT 6
count | sum
503 | 374565
SELECT 1

SET column_batch_rows = 64;
SELECT count(*), sum(n), min(id), max(id) FROM t;
SELECT k, count(*), sum(n) FROM t GROUP BY k ORDER BY k;
SELECT id, n FROM t WHERE n < 0 OR id % 700 < 2 ORDER BY id;
SELECT count(*), sum(n) FROM t WHERE k >= 2;
SELECT id FROM t ORDER BY n, id LIMIT 5
----
SET
count | sum | min | max
1500 | 1119262 | 1 | 3001
SELECT 1
k | count | sum
0 | 499 | 373548
1 | 498 | 371149
2 | 500 | 374550
7 | 2 | 10
8 | 1 | 5
SELECT 5
id | n
1 | 5
700 | -350
702 | -351
2100 | 1050
2800 | 1400
2900 | -1450
SELECT 6
count | sum
503 | 374565
SELECT 1
id
2900
702
700
4
6
SELECT 5

-- A deleted row raises no error.
SELECT sum(10000 / (id - 1400)) FROM t
----
sum
720
SELECT 1

-- A write that is rolled back is not seen.
SAVEPOINT s;
DELETE FROM t WHERE id BETWEEN 1000 AND 1010;
SELECT count(*) FROM t;
ROLLBACK TO s;
SELECT count(*) FROM t
----
SAVEPOINT
DELETE 6
count
1494
SELECT 1
ROLLBACK
count
1500
SELECT 1

-- A cursor sees the writes before its declaration, and none that come while it is read.
DECLARE c CURSOR FOR SELECT id, n FROM t WHERE id % 500 < 2 ORDER BY id;
FETCH 2 c;
DELETE FROM t WHERE id IN (1501, 2000);
INSERT INTO t VALUES (2501, 9, 9, 9);
UPDATE t SET n = 0 WHERE id = 2500;
FETCH ALL c;
CLOSE c;
SELECT id, n FROM t WHERE id % 500 < 2 ORDER BY id
----
DECLARE CURSOR
id | n
1 | 5
500 | 250
FETCH 2
DELETE 2
INSERT 0 1
UPDATE 1
id | n
1000 | 500
1500 | 750
1501 | 5
2000 | 1000
2500 | 1250
3001 | 5
FETCH 6
CLOSE CURSOR
id | n
1 | 5
500 | 250
1000 | 500
1500 | 750
2500 | 0
2501 | 9
3001 | 5
SELECT 7

-- A statement does not read its own output.
INSERT INTO t SELECT id + 501, k, n, f FROM t WHERE id % 100 = 0 AND id <> 2500 AND id <> 2000;
INSERT INTO t SELECT id + 10000, k, n, f FROM t WHERE id % 100 < 2;
SELECT count(*), sum(id) FROM t
----
INSERT 0 26
INSERT 0 56
count | sum
1581 | 2957456
SELECT 1

-- A filter that runs at the leaseholders finds the own rows for a write.
UPDATE t SET n = n + 1 WHERE f > 0.4 OR n < 0;
DELETE FROM t WHERE id % 100 = 1;
SELECT count(*), sum(n) FROM t;
COMMIT;
SELECT count(*), sum(n) FROM t
----
UPDATE 16
DELETE 58
count | sum
1523 | 1132203
SELECT 1
COMMIT
count | sum
1523 | 1132203
SELECT 1
