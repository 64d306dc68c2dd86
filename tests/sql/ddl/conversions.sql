-- The constants of an IN list take the type that they have in common with its left side; other candidates are compared one by one.
CREATE TABLE dose (id int, mg real, unit char(3), name text, big int8);
INSERT INTO dose VALUES (1, 0.1, 'g', 'g ', 9007199254740993), (2, 0.3, 'ml', 'ml', 2), (3, 9, 'l', 'x', NULL);
SELECT id, mg IN (0.1, 0.3) AS two, mg IN (0.1) AS one, mg IN (0.1, id) AS mixed, mg NOT IN (0.1, 0.3, id, NULL) AS other,
  unit IN ('g '::text, 'ml '::text) AS padded, unit IN (name, 'l  ') AS by_column, big IN (9007199254740992, mg) AS exact
FROM dose ORDER BY 1
----
CREATE TABLE
INSERT 0 3
id | two | one | mixed | other | padded | by_column | exact
1 | t | f | f | f | t | f | f
2 | t | f | f | f | t | t | f
3 | f | f | f | NULL | f | t | NULL
SELECT 3

SELECT 1 FROM dose WHERE id IN (1, name)
----
ERROR 42883: operator does not exist: integer = text
POSITION: 26
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

-- An explicit cast cuts the elements of an array; an assignment does not.
VALUES ('{on,off}'::varchar(2)[], '{{abc},{d}}'::char(2)[], '{1011}'::bit(2)[]::text, '{1.55}'::numeric(2, 1)[]);
CREATE TABLE short (words varchar(2)[])
----
column1 | column2 | column3 | column4
{on,of} | {{ab},{"d "}} | {10} | {1.6}
SELECT 1
CREATE TABLE

INSERT INTO short VALUES ('{on,off}')
----
ERROR 22001: value too long for type character varying(2)

-- A day that the time zone has skipped begins with the next one.
SET TimeZone = 'Pacific/Apia';
CREATE TABLE holiday (day date PRIMARY KEY); INSERT INTO holiday VALUES ('2011-12-29'), ('2011-12-30'), ('2011-12-31'), ('infinity');
SELECT day FROM holiday WHERE day < timestamptz '2011-12-31 00:00' ORDER BY 1;
SELECT day FROM holiday WHERE day = timestamptz '2011-12-31 00:00' ORDER BY 1;
SELECT day FROM holiday WHERE day > timestamptz '2011-12-29 23:00' ORDER BY 1;
SELECT day FROM holiday WHERE day >= timestamptz 'infinity' ORDER BY 1;
RESET TimeZone
----
SET
CREATE TABLE
INSERT 0 4
day
2011-12-29
SELECT 1
day
2011-12-30
2011-12-31
SELECT 2
day
2011-12-30
2011-12-31
infinity
SELECT 3
day
infinity
SELECT 1
RESET

-- An interval in a view is read when the view is made.
CREATE VIEW ago AS SELECT interval '-1 2:03:04' AS signed, '1-2'::interval AS years, ARRAY[interval '-1 day 1 hour'] AS listed;
SET IntervalStyle = sql_standard; SELECT extract(epoch FROM signed) AS signed, extract(epoch FROM listed[1]) AS listed FROM ago; RESET IntervalStyle
----
CREATE VIEW
SET
signed | listed
-79016.000000 | -82800.000000
SELECT 1
RESET

SELECT '1.e3'::jsonpath AS a, '(1).e3'::jsonpath AS b, '(1).type()'::jsonpath AS c, '1.2.e'::jsonpath AS d, '(-1).abs()'::jsonpath AS e, '1 ? (@ > 0)'::jsonpath AS f
----
a | b | c | d | e | f
1000 | (1)."e3" | (1).type() | (1.2)."e" | (-1).abs() | (1)?(@ > 0)
SELECT 1

START TRANSACTION READ ONLY; COMMIT; BEGIN; COMMIT
----
START TRANSACTION
COMMIT
BEGIN
COMMIT

-- A type may be the first temporary object.
SET search_path = pg_temp; SELECT current_schema() ~ '^pg_temp' AS is_temporary; RESET search_path;
CREATE DOMAIN pg_temp.filled AS text CHECK (VALUE <> ''); SELECT 'a'::pg_temp.filled
----
SET
is_temporary
t
SELECT 1
RESET
CREATE DOMAIN
filled
a
SELECT 1

-- The fields of an interval type give a number its unit, also in a statement whose constants become parameters.
CREATE TABLE loan (term interval day, grace interval minute to second)
----
CREATE TABLE

INSERT INTO loan VALUES ('5', '1:30') RETURNING *, '5'::interval hour AS cast_to
----
term | grace | cast_to
5 days | 00:01:30 | 05:00:00
INSERT 0 1

-- A string on the left of IN is read anew for each candidate, if these have no common type.
SELECT id FROM dose WHERE '2' IN (id, name)
----
id
2
SELECT 1
