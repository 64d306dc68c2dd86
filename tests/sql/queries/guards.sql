-- A subquery runs only for the rows that reach it.

CREATE TABLE v (x int); INSERT INTO v VALUES (0), (5), (NULL); CREATE SEQUENCE calls
----
CREATE TABLE
INSERT 0 3
CREATE SEQUENCE

SELECT x, CASE WHEN x <> 0 THEN (SELECT 10 / x) ELSE -1 END AS q FROM v ORDER BY 1
----
x | q
0 | -1
5 | 2
NULL | -1
SELECT 3

SELECT x, CASE x + 1 WHEN 1 THEN 0 WHEN (SELECT 30 / x) THEN 1 ELSE (SELECT 10 / x) END AS q FROM v ORDER BY 1
----
x | q
0 | 0
5 | 1
NULL | NULL
SELECT 3

SELECT x, coalesce(x, (SELECT g FROM generate_series(1, 2) g WHERE g > 1 OR x IS NOT NULL)) FROM v ORDER BY 1
----
x | coalesce
0 | 0
5 | 5
NULL | 2
SELECT 3

SELECT x FROM v WHERE x = 0 OR (SELECT 10 / x) > 1 ORDER BY 1
----
x
0
5
SELECT 2

SELECT x, x <> 0 AND 2 IN (SELECT 10 / x) AS found FROM v ORDER BY 1
----
x | found
0 | f
5 | t
NULL | NULL
SELECT 3

SELECT x FROM v WHERE (SELECT x <> 0) AND (SELECT 10 / x) > 1
----
x
5
SELECT 1

SELECT sum((SELECT 10 / x)) FILTER (WHERE x <> 0) FROM v
----
sum
2
SELECT 1

UPDATE v SET x = CASE WHEN x = 0 THEN 0 ELSE (SELECT 25 / x) END
----
UPDATE 3

-- The same for subqueries that read no row outside.

SELECT x FROM v WHERE x = CASE WHEN x > 9 THEN (SELECT x FROM v) ELSE 5 END
----
x
5
SELECT 1

SELECT x FROM v WHERE x = CASE WHEN x > 1 THEN (SELECT x FROM v) ELSE 5 END
----
ERROR 21000: more than one row returned by a subquery used as an expression

SELECT count(*) FROM v WHERE CASE WHEN x > 9 THEN (SELECT nextval('calls')) > 0 END
----
count
0
SELECT 1

SELECT coalesce((SELECT 1), (SELECT nextval('calls')))
----
coalesce
1
SELECT 1

-- A volatile condition is evaluated once for each row.

SELECT x, CASE WHEN nextval('calls') % 2 = 0 THEN (SELECT x + 1) ELSE -1 END AS q FROM (VALUES (1), (2), (3)) t(x)
----
x | q
1 | -1
2 | 3
3 | -1
SELECT 3

-- Subqueries and outer columns in the arguments of a function and in LIMIT.

SELECT x, g FROM v, generate_series(4, (SELECT x)) g ORDER BY 1, 2
----
x | g
5 | 4
5 | 5
SELECT 2

SELECT x, g FROM v, LATERAL (SELECT g FROM generate_series(1, 9) g ORDER BY g DESC LIMIT x / 2 OFFSET x) s WHERE x IS NOT NULL ORDER BY 1, 2
----
x | g
5 | 3
5 | 4
SELECT 2

-- A cast of a typed constant fails only if its branch is taken. A literal without a type is read at once.
SELECT CASE WHEN 'a'::text ~ '^[0-9]$' THEN 'a'::text::int4 END AS a, CASE WHEN false THEN 99999::int2 ELSE 1 END AS b
----
a | b
NULL | 1
SELECT 1

SELECT CASE WHEN false THEN 'a'::int4 END
----
ERROR 22P02: invalid input syntax for type integer: "a"
POSITION: 29
