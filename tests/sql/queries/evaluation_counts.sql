-- A volatile expression is computed as often as in PostgreSQL. Each block ends with the number of calls.
CREATE SEQUENCE s;
CREATE TABLE t (id int PRIMARY KEY, k int); CREATE INDEX ON t (k); INSERT INTO t SELECT i, i % 3 FROM generate_series(1, 6) i;
CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (1), (2), (3);
CREATE TABLE p (id int) PARTITION BY RANGE (id);
CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (3); CREATE TABLE p2 PARTITION OF p DEFAULT; INSERT INTO p SELECT id FROM t;
CREATE FUNCTION next() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN nextval('s'); END $$;
CREATE FUNCTION twice(n bigint) RETURNS bigint LANGUAGE sql IMMUTABLE AS 'SELECT n + n'
----
CREATE SEQUENCE
CREATE TABLE
CREATE INDEX
INSERT 0 6
CREATE TABLE
INSERT 0 3
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 6
CREATE FUNCTION
CREATE FUNCTION

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE nextval('s') IN (SELECT id FROM u);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
3
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE EXISTS (SELECT FROM u WHERE u.id = t.k AND nextval('s') > 0);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
4
SELECT 1
calls
4
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE NOT EXISTS (SELECT FROM u WHERE u.id = t.k AND next() % 2 = 0);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
4
SELECT 1
calls
4
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE k IN (SELECT id FROM u WHERE nextval('s') > 0);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
4
SELECT 1
calls
3
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE nextval('s') NOT IN (SELECT id FROM u);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
3
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT id FROM t ORDER BY k LIMIT nextval('s') + 2 OFFSET next() - 1) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
4
SELECT 1
calls
2
SELECT 1

SELECT setval('s', 1, false);
SELECT sum((SELECT count(*) FROM (SELECT FROM t x WHERE x.k >= u.id - 1 ORDER BY k LIMIT next()) y)) FROM u;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
sum
5
SELECT 1
calls
3
SELECT 1

SELECT setval('s', 1, false);
SELECT id FROM t ORDER BY id LIMIT next() FOR UPDATE;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
id
1
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
WITH w AS (SELECT nextval('s') n) SELECT count(DISTINCT (SELECT n FROM w WHERE t.id > 0)) FROM t;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
1
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
WITH w AS (SELECT next() n), v AS (SELECT n FROM w) SELECT sum(n) FROM t, LATERAL (SELECT n FROM v WHERE t.id > 0) l;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
sum
6
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
WITH RECURSIVE w AS (SELECT nextval('s') n), r(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r, w WHERE i < 4) SELECT count(*) FROM r;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
4
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
WITH w AS (SELECT nextval('s') n) INSERT INTO u TABLE u ON CONFLICT (id) DO UPDATE SET id = u.id * (SELECT n FROM w WHERE u.id > 0);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
INSERT 0 3
calls
1
SELECT 1

SELECT setval('s', 1, false);
WITH w AS (SELECT nextval('s') IN (SELECT id FROM u) n) SELECT count(*) FROM t, LATERAL (SELECT n FROM w WHERE t.id > 0) l WHERE n;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
SELECT id FROM t WHERE nextval('s') < 3 FOR UPDATE SKIP LOCKED;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
id
1
2
SELECT 2
calls
6
SELECT 1

SELECT setval('s', 1, false);
DELETE FROM p WHERE nextval('s') > 10;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
DELETE 0
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM p WHERE id > (SELECT nextval('s'));
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
5
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t, LATERAL generate_series(1, k) WHERE nextval('s') > 0;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM u LEFT JOIN t ON t.k = u.id WHERE nextval('s') > 0;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
5
SELECT 1
calls
5
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t, u WHERE nextval('s') > 0;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
18
SELECT 1
calls
18
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t, (SELECT nextval('s') FROM u) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
18
SELECT 1
calls
3
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t JOIN u ON u.id = t.k AND nextval('s') > 0;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
4
SELECT 1
calls
4
SELECT 1

SELECT setval('s', 1, false);
SELECT sum(nextval('s')) FILTER (WHERE nextval('s') > 0) > 0 FROM t;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
?column?
t
SELECT 1
calls
12
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT sum(nextval('s')) FROM t) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
1
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT sum(nextval('s')) = sum(nextval('s')) FROM t;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
?column?
f
SELECT 1
calls
12
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT nextval('s') FROM t GROUP BY nextval('s')) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT k FROM t GROUP BY k HAVING nextval('s') > 0 ORDER BY k;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
k
0
1
2
SELECT 3
calls
3
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT DISTINCT k FROM t WHERE nextval('s') > 0) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
3
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT DISTINCT ON (nextval('s') % 2) k FROM t) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
2
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT id FROM t ORDER BY nextval('s') % 2 FETCH FIRST 1 ROW WITH TIES) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
3
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT max(n) FROM (SELECT sum(nextval('s')) OVER (ORDER BY id) n FROM t) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
max
21
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT max(n) FROM (SELECT count(*) OVER (PARTITION BY next() % 2 ORDER BY next()) n FROM t) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
max
6
SELECT 1
calls
12
SELECT 1

SELECT setval('s', 1, false);
SELECT max(n) FROM (SELECT count(*) OVER (ORDER BY id ROWS next() PRECEDING) n FROM t) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
max
2
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
SELECT max(n) FROM (SELECT count(*) FILTER (WHERE next() % 2 = 0) OVER () n FROM t) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
max
3
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT nextval('s') n FROM t) x WHERE n > 2 AND n < 5;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
2
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT nextval('s') n FROM t UNION ALL SELECT next() FROM u) x WHERE n > 2;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
7
SELECT 1
calls
9
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE id IN (nextval('s'), 100);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE id = nextval('s');
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE (id, k) >= (nextval('s'), 0);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE (nextval('s'), k) IN ((1, 1), (2, 2));
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
1
SELECT 1
calls
7
SELECT 1

SELECT setval('s', 1, false);
SELECT CASE nextval('s') WHEN 5 THEN 0 WHEN 6 THEN 1 END, nullif(next(), 0), coalesce(next(), next()), greatest(next(), 0);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
case | nullif | coalesce | greatest
NULL | 2 | 3 | 4
SELECT 1
calls
4
SELECT 1

SELECT setval('s', 1, false);
SELECT nextval('s') IS DISTINCT FROM 1, nextval('s')::text LIKE ANY ('{1,2,3}'), twice(nextval('s'));
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
?column? | ?column? | twice
f | t | 6
SELECT 1
calls
3
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t WHERE EXISTS (SELECT nextval('s') FROM u WHERE u.id = t.k);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
4
SELECT 1
calls
0
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (SELECT (SELECT nextval('s') WHERE t.id > 0) FROM t) x;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT sum((SELECT nextval('s') + t.k - t.k)) FROM t;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
sum
21
SELECT 1
calls
6
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t, generate_series(1, nextval('s') + 1);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
12
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t, next() n;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM t, LATERAL (SELECT next()) n;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM u, ROWS FROM (generate_series(1, id), generate_series(1, next()));
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
6
SELECT 1
calls
1
SELECT 1

SELECT setval('s', 1, false);
SELECT count(*) FROM (VALUES (nextval('s')), (next())) v, t;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
count
12
SELECT 1
calls
2
SELECT 1

SELECT setval('s', 1, false);
SELECT nextval('s') FROM t ORDER BY k LIMIT 2;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
nextval
1
2
SELECT 2
calls
2
SELECT 1

SELECT setval('s', 1, false);
SELECT nextval('s') FROM t LIMIT 1 OFFSET 2;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
nextval
3
SELECT 1
calls
3
SELECT 1

SELECT setval('s', 1, false);
UPDATE t SET k = k WHERE nextval('s') % 2 = 0;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
UPDATE 3
calls
6
SELECT 1

SELECT setval('s', 1, false);
UPDATE t SET k = k WHERE k = 1 AND next() > 0;
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
UPDATE 2
calls
2
SELECT 1

SELECT setval('s', 1, false);
UPDATE t SET (k, id) = (SELECT k + 0 * nextval('s'), id);
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
UPDATE 6
calls
6
SELECT 1

SELECT setval('s', 1, false);
MERGE INTO t USING u ON t.id = u.id WHEN MATCHED AND nextval('s') > 1 THEN UPDATE SET k = k + 0 * next();
SELECT nextval('s') - 1 AS calls
----
setval
1
SELECT 1
MERGE 2
calls
5
SELECT 1
