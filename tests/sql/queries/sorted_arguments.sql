-- In `f((SELECT a) ORDER BY b)` the order is the subquery's, unless `f` is an aggregate.

CREATE TABLE t (a int PRIMARY KEY, b int); INSERT INTO t VALUES (1, 2), (2, 1);
CREATE FUNCTION f(x int) RETURNS int LANGUAGE sql AS 'SELECT x + 1';
CREATE FUNCTION s(x int) RETURNS SETOF int LANGUAGE sql AS 'SELECT x + 1';
CREATE FUNCTION min(x jsonb) RETURNS int LANGUAGE sql AS 'SELECT 79';
CREATE FUNCTION joined(x text, y text) RETURNS text STRICT LANGUAGE sql AS 'SELECT x || y';
CREATE AGGREGATE f(text) (sfunc = joined, stype = text);
CREATE PROCEDURE p(x int) LANGUAGE sql AS 'SELECT x'
----
CREATE TABLE
INSERT 0 2
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE AGGREGATE
CREATE PROCEDURE

SELECT f((SELECT a::text) ORDER BY b), min((SELECT a) ORDER BY b), pg_catalog.array_agg((SELECT a) ORDER BY b),
       array_agg(((SELECT a) + 1) ORDER BY b) AS more FROM t
----
f | min | array_agg | more
21 | 1 | {2,1} | {3,2}
SELECT 1

-- Quorate only from here on: PostgreSQL needs a second pair of parentheses. The answers are those of 0.3.0.
SELECT abs((SELECT -1) ORDER BY 1)
----
abs
1
SELECT 1

SELECT abs(((SELECT -1 AS x)) ORDER BY x DESC, 1) AS named, abs((SELECT a FROM t LIMIT 1) ORDER BY b) AS sorted,
       abs((VALUES (-1)) ORDER BY 1) AS listed, abs((SELECT a FROM t WHERE a = 1) ORDER BY 1 FOR UPDATE) AS locked
----
named | sorted | listed | locked
1 | 2 | 1 | 1
SELECT 1

SELECT f((SELECT 1) ORDER BY 1), public.s((SELECT 2) ORDER BY 1), min((SELECT '1'::jsonb) ORDER BY 1)
----
f | s | min
2 | 3 | 79
SELECT 1

SELECT coalesce((SELECT 1) ORDER BY 1), ROW((SELECT 1) ORDER BY 1), trim((SELECT ' a') ORDER BY 1), CAST((SELECT 1) ORDER BY 1 AS text) AS c,
       substring((SELECT 'abc') ORDER BY 1 FROM 2), overlay((SELECT 'abc') ORDER BY 1 PLACING 'x' FROM 2)
----
coalesce | row | btrim | c | substring | overlay
1 | (1) | a | 1 | bc | axc
SELECT 1

SELECT * FROM s((SELECT 1) ORDER BY 1) x, unnest((SELECT ARRAY[3]) ORDER BY 1) y, ROWS FROM (s((SELECT 3) ORDER BY 1)) z
----
x | y | z
2 | 3 | 4
SELECT 1

SELECT first_value((SELECT a) ORDER BY 1) OVER (ORDER BY b) FROM t
----
first_value
2
2
SELECT 2

SELECT percentile_disc((SELECT 0.5) ORDER BY 1) WITHIN GROUP (ORDER BY a) FROM t
----
percentile_disc
1
SELECT 1

VALUES ((SELECT 1) ORDER BY 1)
----
column1
1
SELECT 1

CALL p((SELECT 1) ORDER BY 1)
----
CALL

CREATE VIEW v AS SELECT abs((SELECT a FROM t LIMIT 1) ORDER BY b), f((SELECT 2) ORDER BY 1); SELECT * FROM v
----
CREATE VIEW
abs | f
2 | 3
SELECT 1

CREATE FUNCTION g(x int) RETURNS int RETURN x;
CREATE VIEW bare AS SELECT abs((SELECT a) ORDER BY 1), g((SELECT b) ORDER BY 1) FROM t;
CREATE VIEW wrapped AS SELECT abs(((SELECT a) ORDER BY 1)), g(((SELECT b) ORDER BY 1)) FROM t;
SELECT pg_get_viewdef('bare') = pg_get_viewdef('wrapped') AS same
----
CREATE FUNCTION
CREATE VIEW
CREATE VIEW
same
t
SELECT 1
