-- An expression that reads a table or waits for a sequence can stand wherever an expression can.
CREATE SEQUENCE s; CREATE TABLE setting AS SELECT 2 AS page;
CREATE TABLE t (id int PRIMARY KEY, k int); INSERT INTO t SELECT i, i % 2 FROM generate_series(1, 4) i;
CREATE FUNCTION page() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT page FROM setting); END';
CREATE FUNCTION scaled(i int) RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN i * (SELECT page FROM setting); END';
CREATE FUNCTION hidden(i int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN scaled(i); END'
----
CREATE SEQUENCE
SELECT 1
CREATE TABLE
INSERT 0 4
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION

SELECT count(*) FROM t WHERE setval('s', 500) IS NOT NULL; SELECT nextval('s')
----
count
4
SELECT 1
nextval
501
SELECT 1

DELETE FROM t WHERE setval('s', 600 + id) < 0; SELECT nextval('s')
----
DELETE 0
nextval
605
SELECT 1

SELECT nextval('s'), setval('s', 10), nextval('s'), currval('s'), setval('s', 20, false), currval('s'), nextval('s')
----
nextval | setval | nextval | currval | setval | currval | nextval
606 | 10 | 11 | 11 | 20 | 11 | 20
SELECT 1

SELECT count(*) FROM t a JOIN t b ON a.id = b.id AND setval('s', 30) > 0; SELECT max(setval('s', nextval('s') + 1)) FROM t; SELECT nextval('s')
----
count
4
SELECT 1
max
38
SELECT 1
nextval
39
SELECT 1

DO $$ BEGIN IF setval('s', 50) > 0 THEN PERFORM nextval('s'); END IF; END $$; SELECT currval('s')
----
DO
currval
51
SELECT 1

SELECT id FROM t ORDER BY id LIMIT page() OFFSET page() - 1
----
id
2
3
SELECT 2

SELECT id, (SELECT sum(id) FROM (SELECT id FROM t b ORDER BY -id LIMIT scaled(a.k) OFFSET hidden(a.k)) x) FROM t a ORDER BY id
----
id | sum
1 | 3
2 | NULL
3 | 3
4 | NULL
SELECT 4

SELECT id, scaled(id) NOT IN (SELECT id FROM t), page() > ANY (SELECT b.id FROM t b WHERE b.k = a.k) FROM t a ORDER BY id
----
id | ?column? | ?column?
1 | f | t
2 | f | f
3 | t | t
4 | t | f
SELECT 4

SELECT id FROM t ORDER BY hidden(-id) LIMIT 2; SELECT id FROM t ORDER BY hidden(-id) LIMIT 1 FOR UPDATE
----
id
4
3
SELECT 2
id
4
SELECT 1

SELECT DISTINCT ON (hidden(k)) id FROM t ORDER BY hidden(k), id
----
id
2
1
SELECT 2

SELECT count(*) FROM (SELECT id FROM t ORDER BY hidden(k) FETCH FIRST 1 ROW WITH TIES) x
----
count
2
SELECT 1

SELECT a.id, b.id FROM t a JOIN t b ON hidden(a.id) = b.id ORDER BY 1; SELECT count(*) FROM t a FULL JOIN t b ON hidden(a.k) = scaled(b.k)
----
id | id
1 | 2
2 | 4
SELECT 2
count
8
SELECT 1

SELECT id, (SELECT k FROM t b WHERE b.id = hidden(a.id)), (SELECT count(*) FROM t b WHERE b.id > hidden(a.id)) FROM t a ORDER BY id
----
id | k | count
1 | 0 | 2
2 | 0 | 0
3 | NULL | 0
4 | NULL | 0
SELECT 4

SELECT id, (SELECT count(*) FROM t b WHERE hidden(b.k) = a.id) FROM t a ORDER BY id
----
id | count
1 | 0
2 | 2
3 | 0
4 | 0
SELECT 4

SELECT hidden(k), sum(hidden(id)), array_agg(id ORDER BY scaled(-id)) FILTER (WHERE hidden(id) > 2) FROM t GROUP BY 1 ORDER BY 1
----
hidden | sum | array_agg
0 | 12 | {4,2}
2 | 8 | {3}
SELECT 2

SELECT lag(hidden(id), page() - 1, scaled(id)) OVER w, ntile(page()) OVER w, sum(scaled(id)) FILTER (WHERE hidden(id) > 2) OVER w
FROM t WINDOW w AS (PARTITION BY hidden(k) ORDER BY scaled(id) RANGE scaled(2) PRECEDING) ORDER BY id
----
lag | ntile | sum
2 | 1 | NULL
4 | 1 | 4
2 | 2 | 6
4 | 2 | 12
SELECT 4

SELECT percentile_disc(1.0 / page()) WITHIN GROUP (ORDER BY scaled(id)) FROM t
----
percentile_disc
4
SELECT 1

WITH RECURSIVE r(i) AS (VALUES (page()) UNION SELECT hidden(i) FROM r WHERE i < scaled(4)) TABLE r
----
i
2
4
8
SELECT 3

SELECT * FROM generate_series(page(), scaled(2)), unnest(ARRAY[hidden(1)])
----
generate_series | unnest
2 | 2
3 | 2
4 | 2
SELECT 3

CREATE TABLE p (id int) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (scaled(2));
CREATE TABLE p2 PARTITION OF p DEFAULT; INSERT INTO p SELECT id FROM t;
SELECT count(*) FROM p1; SELECT count(*) FROM t JOIN p ON p.id = hidden(t.id)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 4
count
3
SELECT 1
count
2
SELECT 1

CREATE TABLE guest (id int CHECK (scaled(id) < 100), land text, rank int DEFAULT page()); INSERT INTO guest VALUES (1, '7');
ALTER TABLE guest ALTER land TYPE int USING scaled(land::int), ADD later int DEFAULT page(), ADD fixed int DEFAULT scaled(3), ADD CHECK (scaled(rank) = 4);
TABLE guest
----
CREATE TABLE
INSERT 0 1
ALTER TABLE
id | land | rank | later | fixed
1 | 14 | 2 | 2 | 6
SELECT 1

ALTER TABLE guest ALTER id TYPE int USING id * 50
----
ERROR 23514: check constraint "guest_id_check" of relation "guest" is violated by some row

ALTER TABLE guest ALTER land TYPE bigint USING nextval('s')
----
ALTER TABLE

CREATE DOMAIN small AS int NOT NULL CHECK (VALUE <= scaled(5)); CREATE TABLE d (n small, list small[]); INSERT INTO d VALUES (10, ARRAY[1, 2])
----
CREATE DOMAIN
CREATE TABLE
INSERT 0 1

INSERT INTO d VALUES (1, ARRAY[1, 11])
----
ERROR 23514: value for domain small violates check constraint "small_check"

UPDATE d SET n = NULL
----
ERROR 23502: domain small does not allow null values

UPDATE d SET n = n + 1
----
ERROR 23514: value for domain small violates check constraint "small_check"

ALTER TABLE d DROP list; ALTER DOMAIN small ADD CHECK (VALUE > page() - 2)
----
ALTER TABLE
ALTER DOMAIN

ALTER DOMAIN small ADD CHECK (VALUE < page())
----
ERROR 23514: column "n" of table "d" contains values that violate the new constraint

-- Quorate only: PostgreSQL has no CHECK TABLE.
CHECK TABLE guest
----
object | subject | status | detail
postgres.public.guest | rows | ok | rows: 1, indexes: 1, constraints: 2
postgres.public.guest | replicas | ok | ranges: 1, replicas: 1
CHECK

PREPARE q(int) AS SELECT $1; EXECUTE q(page())
----
PREPARE
?column?
2
SELECT 1

-- A read-only transaction admits the same statements inside a function as outside.
CREATE FUNCTION run(statement text) RETURNS int LANGUAGE plpgsql AS 'BEGIN EXECUTE statement; RETURN 1; END'
----
CREATE FUNCTION

BEGIN READ ONLY; SELECT run('ANALYZE t'), run('EXPLAIN DELETE FROM t'); ROLLBACK
----
BEGIN
run | run
1 | 1
SELECT 1
ROLLBACK

BEGIN READ ONLY; SELECT run('SELECT FROM t FOR SHARE')
----
BEGIN
ERROR 25006: cannot execute SELECT FOR SHARE in a read-only transaction
CONTEXT: SQL statement "SELECT FROM t FOR SHARE"
PL/pgSQL function run(text) line 1 at EXECUTE

ROLLBACK; BEGIN READ ONLY; SELECT run('WITH d AS (DELETE FROM t) SELECT')
----
ROLLBACK
BEGIN
ERROR 25006: cannot execute DELETE in a read-only transaction
CONTEXT: SQL statement "WITH d AS (DELETE FROM t) SELECT"
PL/pgSQL function run(text) line 1 at EXECUTE

ROLLBACK
----
ROLLBACK
