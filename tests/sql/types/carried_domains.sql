-- The collations of the fields of a row, and casts that leave a domain.
CREATE DOMAIN positive AS int CHECK (VALUE > 0); CREATE DOMAIN word AS text;
CREATE TYPE pair AS (a int, b int); CREATE DOMAIN rising AS pair CHECK ((VALUE).a < (VALUE).b);
CREATE TABLE t (id int, n positive, w word, d text COLLATE "de-x-icu", p rising);
INSERT INTO t VALUES (1, 1, 'x', 'Zug', '(1,2)'), (2, 2, 'y', 'alt', '(1,3)');
CREATE FUNCTION minus(x anyelement) RETURNS anyelement LANGUAGE plpgsql AS 'BEGIN RETURN -x; END'
----
CREATE DOMAIN
CREATE DOMAIN
CREATE TYPE
CREATE DOMAIN
CREATE TABLE
INSERT 0 2
CREATE FUNCTION

-- An anonymous row keeps the collations of its fields as a column.
SELECT row(d, id) FROM t ORDER BY 1
----
row
(alt,2)
(Zug,1)
SELECT 2

SELECT (r).f1 FROM (SELECT row(d, id) AS r FROM t) s ORDER BY 1
----
f1
alt
Zug
SELECT 2

SELECT DISTINCT row(row(d), id) FROM t ORDER BY 1
----
row
("(alt)",2)
("(Zug)",1)
SELECT 2

SELECT (d, id) AS r, count(*) FROM t GROUP BY 1 ORDER BY 1
----
r | count
(alt,2) | 1
(Zug,1) | 1
SELECT 2

SELECT CASE WHEN id > 0 THEN row(d, id) END AS r FROM t ORDER BY 1
----
r
(alt,2)
(Zug,1)
SELECT 2

SELECT row(d COLLATE "C", id) FROM t ORDER BY 1
----
row
(Zug,1)
(alt,2)
SELECT 2

WITH RECURSIVE r (x, i) AS (SELECT row(d, id), 1 FROM t UNION ALL SELECT row('a'::text, i), i + 1 FROM r WHERE i < 2) SELECT count(x) FROM r
----
count
4
SELECT 1

-- A cast leaves a domain also if it is written as a call, and in a field of a row.
SELECT pg_typeof(text(w)) AS text, pg_typeof(int4(n)) AS int4, pg_typeof(positive(n)) AS kept, pg_typeof((row(n::int)).f1) AS field,
  pg_typeof((row(n)).f1) AS kept_field, minus(int4(n)) AS called, minus((row(n::int)).f1) AS taken FROM t WHERE id = 1
----
text | int4 | kept | field | kept_field | called | taken
text | integer | positive | integer | positive | -1 | -1
SELECT 1

SELECT jsonb_populate_record(p::pair, '{"a": 9}') AS listed, r.* FROM t, json_populate_record(p::pair, '{"a": 8}') r ORDER BY id
----
listed | a | b
(9,2) | 8 | 2
(9,3) | 8 | 3
SELECT 2

SELECT jsonb_populate_record(p, '{"a": 9}') FROM t
----
ERROR 23514: value for domain rising violates check constraint "rising_check"

-- A value of a domain and its cast are two keys of grouping sets.
SELECT * FROM (SELECT w, w::text AS base, grouping(w, w::text) FROM t GROUP BY CUBE (w, w::text) OFFSET 0) s ORDER BY 3, 1, 2
----
w | base | grouping
x | x | 0
y | y | 0
x | NULL | 1
y | NULL | 1
NULL | x | 2
NULL | y | 2
NULL | NULL | 3
SELECT 7

SELECT w, w::text AS base FROM t GROUP BY CUBE (w::text, w) HAVING grouping(w) = 1 ORDER BY w::text DESC
----
w | base
NULL | NULL
NULL | y
NULL | x
SELECT 3

SELECT count(*) FROM (SELECT FROM t GROUP BY DISTINCT CUBE (w, w::text)) s
----
count
7
SELECT 1

SELECT w::text AS base, upper(w), grouping(w::text) FROM t GROUP BY ROLLUP (w::text) ORDER BY 1
----
base | upper | grouping
x | X | 0
y | Y | 0
NULL | NULL | 1
SELECT 3

SELECT w, w::text AS base FROM t GROUP BY ROLLUP (w) ORDER BY 1
----
w | base
x | x
y | y
NULL | NULL
SELECT 3

-- The column of a subquery keeps its base type beside others.
SELECT pg_typeof(base), pg_typeof(w), pg_typeof(i) FROM (SELECT w::text AS base, w, n::int AS i FROM t WHERE id = 1) s
----
pg_typeof | pg_typeof | pg_typeof
text | word | integer
SELECT 1
