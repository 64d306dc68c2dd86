-- Statements that read scattered rows through an index: by lists, by short ranges, and from a subquery.
CREATE TABLE item (id int PRIMARY KEY, code int NOT NULL, big bigint NOT NULL, total numeric(9, 2), body text NOT NULL);
INSERT INTO item SELECT i, i * 7919 % 1500, i - 1500, i / 8.0, repeat(md5(i::text), 20) FROM generate_series(1, 3000) i;
CREATE INDEX ON item (code);
ANALYZE item
----
CREATE TABLE
INSERT 0 3000
CREATE INDEX
ANALYZE

-- The rows come in the order of the index, also when they are more than one read fetches ahead.
SELECT count(*), md5(string_agg(id || body, ',')) FROM (SELECT id, body FROM item WHERE code < 1400 ORDER BY code, id LIMIT 2700) s
----
count | md5
2700 | b0c7efb300a32887c7cba8cdcf2fcfa0
SELECT 1

-- A list of keys with a repeated, an absent and a NULL one.
SELECT id, total FROM item WHERE id IN (2900, 7, 1500, 7, 0, NULL, 12, 800, 801, 33, 3000) ORDER BY id
----
id | total
7 | 0.88
12 | 1.50
33 | 4.13
800 | 100.00
801 | 100.13
1500 | 187.50
2900 | 362.50
3000 | 375.00
SELECT 8

SELECT id, total FROM item WHERE id IN (2900, 7, 1500, 7, 0, NULL, 12, 800, 801, 33, 3000) ORDER BY id DESC LIMIT 2
----
id | total
3000 | 375.00
2900 | 362.50
SELECT 2

-- More keys than a plain call takes.
SELECT count(*), sum(id), sum(length(body)) FROM item WHERE id = ANY (ARRAY(SELECT i * 7 % 4000 FROM generate_series(1, 1025) i))
----
count | sum | sum
857 | 1287000 | 548480
SELECT 1

-- A limit ends a list of spans within one of them, and at its end.
SELECT code, id FROM item WHERE code IN (900, 5, -1, 77, 1499, 300, 301, 42, 1000) ORDER BY code, id LIMIT 3
----
code | id
5 | 895
5 | 2395
42 | 18
SELECT 3

SELECT code, id FROM item WHERE code IN (900, 5, -1, 77, 1499, 300, 301, 42, 1000) ORDER BY code, id LIMIT 4
----
code | id
5 | 895
5 | 2395
42 | 18
42 | 1518
SELECT 4

SELECT count(*), sum(id), sum(length(body)) FROM item WHERE id BETWEEN 1 AND 1900 OR id BETWEEN 2000 AND 2004 OR id BETWEEN 2990 AND 4000
----
count | sum | sum
1916 | 1848905 | 1226240
SELECT 1

-- Own writes show in the spans.
BEGIN;
DELETE FROM item WHERE code = 5;
INSERT INTO item VALUES (5000, -1, 0, NULL, '');
SELECT code, count(*) FROM item WHERE code IN (900, 5, -1, 77) GROUP BY code ORDER BY code
----
BEGIN
DELETE 2
INSERT 0 1
code | count
-1 | 1
77 | 2
900 | 2
SELECT 3

ROLLBACK
----
ROLLBACK

-- A long list of numbers with signs, which need a cast.
SELECT count(*), sum(id) FROM item WHERE big IN (-60, -59, -58, -57, -56, -55, -54, -53, -52, -51, -50, -49, -48, -47, -46, -45, -44, -43, -42, -41, -40, -39, -38, -37, -36, -35, -34, -33, -32, -31, -30, -29, -28, -27, -26, -25, -24, -23, -22, -21, -20, -19, -18, -17, -16, -15, -14, -13, -12, -11, -10, -9, -8, -7, -6, -5, -4, -3, -2, -1, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 60)
----
count | sum
121 | 181500
SELECT 1

-- A long list of numbers excludes partitions from the plan.
CREATE TABLE part (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE part_low PARTITION OF part FOR VALUES FROM (0) TO (1000);
CREATE TABLE part_high PARTITION OF part FOR VALUES FROM (1000) TO (2000)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE

EXPLAIN (COSTS OFF) SELECT id FROM part WHERE id IN (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 60, 61, 62, 63, 64, 65, 66, 67, 68, 69, 70, 71, 72, 73, 74, 75, 76, 77, 78, 79, 80, 81, 82, 83, 84, 85, 86, 87, 88, 89, 90, 91, 92, 93, 94, 95, 96, 97, 98, 99, 100, 101)
----
QUERY PLAN
Append
  ->  Index Scan using part_low_pkey on part_low
        Index Cond: ((id = 1) OR (id = 2) OR ... 99 more)
EXPLAIN

-- A subquery by key: NULL, absent and repeated keys, and a filter and a projection that read the outer row.
SELECT i, (SELECT total + i FROM item WHERE id = nullif(i % 4, 2) * 1000 AND code <> i * 100) FROM generate_series(1, 9) i
----
i | ?column?
1 | 126.00
2 | NULL
3 | 378.00
4 | NULL
5 | NULL
6 | NULL
7 | 382.00
8 | NULL
9 | 134.00
SELECT 9

SELECT count(*), count(h.id), sum(h.id * i) FROM generate_series(1, 2500) i
LEFT JOIN LATERAL (SELECT id FROM item WHERE id = i * 7919 % 4000 LIMIT 1) h ON true
----
count | count | sum
2500 | 1871 | 3535736357
SELECT 1

SELECT sum(length(h.wide)) FROM generate_series(1, 100) i, LATERAL (SELECT repeat(body, 200) wide FROM item WHERE id = i * 7 LIMIT 1) h
----
sum
12800000
SELECT 1

SELECT i, (SELECT sum((SELECT code + i FROM item WHERE id = i * 100 + j)) FROM generate_series(1, 20) j) FROM generate_series(1, 3) i
----
i | sum
1 | 14010
2 | 15030
3 | 14550
SELECT 3

-- Each step of integer arithmetic has the bounds of its own type.
SELECT (id + 2147483647) - id FROM item WHERE id = 1
----
ERROR 22003: integer out of range

SELECT (id + 2147483647::bigint) - id, -7 * id / 2, -7 * id % 2, id + NULL::int FROM item WHERE id = 1
----
?column? | ?column? | ?column? | ?column?
2147483647 | -3 | -1 | NULL
SELECT 1

SELECT id / (id - 1) FROM item WHERE id = 1
----
ERROR 22012: division by zero

SELECT (-2147483647 - id) / (0 - id) FROM item WHERE id = 1
----
ERROR 22003: integer out of range

SELECT (-9223372036854775807 - id) % (0 - id) FROM item WHERE id = 1
----
?column?
0
SELECT 1

-- The empty spans of a list are read too: each transaction inserts where the other has found nothing.
a:
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT id FROM item WHERE code IN (2000, 2002, 2004)
----
BEGIN
id
SELECT 0

b:
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT id FROM item WHERE code IN (3000, 3002, 3004)
----
BEGIN
id
SELECT 0

INSERT INTO item VALUES (6001, 2004, 0, NULL, '')
----
INSERT 0 1

a:
INSERT INTO item VALUES (6000, 3004, 0, NULL, '');
COMMIT
----
INSERT 0 1
COMMIT

b:
COMMIT
----
ERROR 40001: could not serialize access due to read/write dependencies among transactions
DETAIL: Reason: a value read by this transaction was changed by another one.
HINT: The transaction might succeed if retried. Applications that cannot retry may wait for locks instead: SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').
