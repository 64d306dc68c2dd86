-- Operators, numbers and strings end where they do in PostgreSQL.
SELECT 1>-1, 2<>-2, 3>=-3, 2*/* between */3, 3>/**/1
----

SELECT 3days
----

SELECT 1 WHERE 1=1and 2!=-2
----

SELECT 'one '
  'text', E'\xc3\xa9', U&'d!0061t' UESCAPE '!'
----

SELECT pg_typeof(N'x'), N'a ' = N'a', length(N'ab '::varchar)
----

SELECT 'a'like'b', 'a' NOT LIKE SOME (ARRAY['b'])
----

SELECT 1 ISNULL, NULL ISNULL, ~1 + 1, true = 'a' ~ 'a'
----

SELECT substring('abc' SIMILAR '#"a#"%' ESCAPE '#'), substring('abc' FOR 1 FROM 2)
----

-- A word is a keyword only where the grammar has it.
SELECT x.similar, set, a[1] = 2, top FROM (SELECT 1 AS similar, 2 AS set, ARRAY[2] a, 3 top) x, (SELECT) format
----

SELECT t.*::text, 1 = ANY ((VALUES (1)) UNION (VALUES (2)) ORDER BY 1 LIMIT 1) FROM (VALUES (1, 2)) t
----

CREATE TABLE t (a int); INSERT INTO t (VALUES (1)); INSERT INTO t TABLE t; INSERT INTO t (TABLE ONLY t)
----

-- Valid statements that cannot be read are refused as not supported.
SELECT xmlelement(name a)
----

CREATE AGGREGATE total (int) (sfunc = int4pl, stype = int)
----
