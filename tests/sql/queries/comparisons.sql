-- Comparisons that have words of their own, and operators that take NULL or a scalar in the place of an array.
SELECT 2 BETWEEN SYMMETRIC 3 AND 1 AS a, 2 NOT BETWEEN SYMMETRIC 3 AND 1 AS b, 2 BETWEEN ASYMMETRIC 3 AND 1 AS c
----
a | b | c
t | f | f
SELECT 1

SELECT x, x BETWEEN SYMMETRIC x + 1 AND CASE WHEN x > 1 AND true THEN 0 ELSE x END AND x > 0 AS a FROM (VALUES (1), (2), (NULL)) AS t (x) ORDER BY x
----
x | a
1 | t
2 | t
NULL | NULL
SELECT 3

SELECT 2 BETWEEN SYMMETRIC (SELECT 3) AND (SELECT 1 WHERE 1 BETWEEN SYMMETRIC 2 AND 0) AS a
----
a
t
SELECT 1

SELECT 2 BETWEEN SYMMETRIC NULL AND 1 AS a, 1 BETWEEN SYMMETRIC 1 AND 3
----
a | ?column?
NULL | t
SELECT 1

SELECT 2 BETWEEN SYMMETRIC 3
----
ERROR 42601: syntax error at end of input
POSITION: 29

CREATE TABLE spans (a timestamp, b timestamp, c int, CHECK ((a, b) OVERLAPS (a, interval '1 day')), CHECK (c BETWEEN SYMMETRIC 3 AND 1), CHECK (c NOT BETWEEN SYMMETRIC 7 AND 5))
----
CREATE TABLE

-- differs: Quorate prints the definition in another form with the same meaning.
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'spans'::regclass ORDER BY conname
----
pg_get_constraintdef
CHECK ((((c >= 3) AND (c <= 1)) OR ((c >= 1) AND (c <= 3))))
CHECK ((((c < 7) OR (c > 5)) AND ((c < 5) OR (c > 7))))
CHECK ((a, b) OVERLAPS (a, interval '1 day'))
SELECT 3
---- PostgreSQL
pg_get_constraintdef  [25]
CHECK ((((c >= 3) AND (c <= 1)) OR ((c >= 1) AND (c <= 3))))
CHECK ((((c < 7) OR (c > 5)) AND ((c < 5) OR (c > 7))))
CHECK (((a, b) OVERLAPS (a, '1 day'::interval)))
SELECT 3

INSERT INTO spans VALUES ('2024-02-29', '2024-03-01', 2)
----
INSERT 0 1

INSERT INTO spans VALUES ('2024-02-29', '2024-03-01', 4)
----
ERROR 23514: new row for relation "spans" violates check constraint "spans_c_check"
DETAIL: Failing row contains (2024-02-29 00:00:00, 2024-03-01 00:00:00, 4).

SELECT (date '2024-02-29', date '2024-03-01') OVERLAPS (date '2024-02-29', interval '1 day') AS a,
       (date '2024-02-29', date '2024-03-01') OVERLAPS (date '2024-03-01', date '2024-03-02') AS b,
       (date '2024-03-01', date '2024-02-28') OVERLAPS ('2024-02-29', NULL) AS c,
       (time '10:00', interval '1 hour') OVERLAPS (time '10:59', time '12:00') AS d,
       (date '2024-02-29', NULL) OVERLAPS (date '2024-02-29', date '2024-03-01') AS e
----
a | b | c | d | e
t | f | t | t | NULL
SELECT 1

SELECT (1, 2, 3) OVERLAPS (1, 2)
----
ERROR 42601: wrong number of parameters on left side of OVERLAPS expression
POSITION: 9

SELECT (1, 2) OVERLAPS (1, 2)
----
ERROR 42883: function overlaps(integer, integer, integer, integer) does not exist
POSITION: 9
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- A set operation of queries in parentheses is a query, too.
SELECT 1 >= ALL ((SELECT 1) EXCEPT ALL (SELECT 2)) AS a, 1 IN ((SELECT 1) UNION (SELECT 2)) AS b,
       2 = ANY ((SELECT 1 UNION SELECT 2) INTERSECT (SELECT 2)) AS c, 1 = ANY ((SELECT 2 ORDER BY 1 LIMIT 1) UNION ALL (SELECT 3)) AS d,
       ((SELECT 1) EXCEPT (SELECT 2)) AS e, 3 <> ALL (((SELECT 1) UNION (SELECT 2)) EXCEPT (SELECT 2)) AS f
----
a | b | c | d | e | f
t | t | t | f | 1 | t
SELECT 1

SELECT NULL::int4[] || 0 AS a, NULL::int4[] || NULL::int4 AS b, 'x'::text || NULL::text[] AS c, NULL::int4[] || NULL::int4[] AS d
----
a | b | c | d
{0} | {NULL} | {x} | NULL
SELECT 1

SELECT '1'::jsonb -> 0 AS a, '"x"'::jsonb ->> -1 AS b, '1'::jsonb -> 1 AS c, '1'::json -> 0 AS d, 'null'::jsonb ->> 0 AS e, '{"a": 1}'::jsonb -> 0 AS f
----
a | b | c | d | e | f
1 | x | NULL | NULL | NULL | NULL
SELECT 1

-- The second argument of NULLIF does not take the modifier of the first.
SELECT nullif(1.2::numeric(3,1), 1.24) AS a, nullif('a'::char(1), 'ab') AS b, nullif(B'101'::bit(3), '1') AS c
----
a | b | c
1.2 | a | 101
SELECT 1

SELECT pg_typeof(nullif('a'::varchar, 'b'::varchar)) AS a, pg_typeof(nullif(1, 2::int8)) AS b, pg_typeof(nullif(1, 2.5)) AS c,
       pg_typeof(nullif(date '2024-02-29', now())) AS d, nullif(1::int2, 1) AS e, nullif('a', 'b') AS f
----
a | b | c | d | e | f
text | integer | numeric | date | NULL | a
SELECT 1

-- Keys that are taken are found before parents that are missing.
CREATE TABLE parents (id int PRIMARY KEY)
----
CREATE TABLE

CREATE TABLE children (id int PRIMARY KEY, parent int REFERENCES parents, CHECK (id < 9))
----
CREATE TABLE

INSERT INTO parents VALUES (1)
----
INSERT 0 1

INSERT INTO children VALUES (1, 1)
----
INSERT 0 1

INSERT INTO children VALUES (2, 7), (1, 1)
----
ERROR 23505: duplicate key value violates unique constraint "children_pkey"
DETAIL: Key (id)=(1) already exists.

INSERT INTO children VALUES (2, 7), (1, 1) ON CONFLICT (id) DO UPDATE SET id = 10
----
ERROR 23514: new row for relation "children" violates check constraint "children_id_check"
DETAIL: Failing row contains (10, 1).

INSERT INTO children VALUES (2, 7), (3, 1)
----
ERROR 23503: insert or update on table "children" violates foreign key constraint "children_parent_fkey"
DETAIL: Key (parent)=(7) is not present in table "parents".

SELECT * FROM children
----
id | parent
1 | 1
SELECT 1

-- A bigint is compared with an OID as an OID.
SELECT 4000000000::oid = 4000000000 AS large, 1::int8 = ANY (ARRAY[1::oid]) AS listed, 1::oid IN (SELECT 1::int8) AS selected,
  (SELECT relname FROM pg_class JOIN (VALUES (1259::int8)) AS v (id) ON oid = id) AS joined
----
large | listed | selected | joined
t | t | t | pg_class
SELECT 1

SELECT 1::oid < 5000000000
----
ERROR 22003: OID out of range
