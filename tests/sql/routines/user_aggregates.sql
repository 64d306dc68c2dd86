-- A strict transition function skips NULLs, and starts from the first value.
CREATE TABLE t (id int PRIMARY KEY, g text, n int); INSERT INTO t VALUES (1, 'a', NULL), (2, 'a', 5), (3, 'a', 2), (4, 'b', 2), (5, 'b', NULL), (6, 'b', 2), (7, 'c', NULL)
----
CREATE TABLE
INSERT 0 7

CREATE FUNCTION keep(anyelement, anyelement) RETURNS anyelement LANGUAGE sql IMMUTABLE STRICT AS 'SELECT $1'; CREATE FUNCTION take(anyelement, anyelement) RETURNS anyelement LANGUAGE plpgsql IMMUTABLE STRICT AS 'BEGIN RETURN $2; END'; CREATE AGGREGATE first(anyelement) (SFUNC = keep, STYPE = anyelement, COMBINEFUNC = keep, PARALLEL = safe); CREATE AGGREGATE last (BASETYPE = anyelement, SFUNC = take, STYPE = anyelement)
----
CREATE FUNCTION
CREATE FUNCTION
CREATE AGGREGATE
CREATE AGGREGATE

SELECT g, first(n ORDER BY id), last(n ORDER BY id), first(id::text ORDER BY id DESC), last(id ORDER BY id) FILTER (WHERE n = 2) FROM t GROUP BY ROLLUP (g) ORDER BY g
----
g | first | last | first | last
a | 5 | 2 | 3 | 3
b | 2 | 2 | 6 | 6
c | NULL | NULL | 7 | NULL
NULL | 5 | 2 | 7 | 6
SELECT 4

SELECT id, last(n) OVER (ORDER BY id), first(n) OVER (ORDER BY id ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING), last(n) OVER (PARTITION BY g ORDER BY id ROWS UNBOUNDED PRECEDING EXCLUDE CURRENT ROW) FROM t ORDER BY id
----
id | last | first | last
1 | NULL | 5 | NULL
2 | 5 | 5 | NULL
3 | 2 | 5 | 5
4 | 2 | 2 | NULL
5 | 2 | 2 | 2
6 | 2 | 2 | 2
7 | 2 | 2 | NULL
SELECT 7

-- Built-in functions, also those behind operators.
CREATE AGGREGATE product(numeric) (SFUNC = numeric_mul, STYPE = numeric, INITCOND = 1); CREATE AGGREGATE glue(text) (SFUNC = textcat, STYPE = text, INITCOND = ''); CREATE AGGREGATE flat(anycompatiblearray) (SFUNC = array_cat, STYPE = anycompatiblearray); CREATE AGGREGATE merged(jsonb) (SFUNC = jsonb_concat, STYPE = jsonb, INITCOND = '{}')
----
CREATE AGGREGATE
CREATE AGGREGATE
CREATE AGGREGATE
CREATE AGGREGATE

SELECT product(n), product(DISTINCT n), glue(DISTINCT g), glue(g) FILTER (WHERE false) = '', flat(ARRAY[id, n] ORDER BY id) FILTER (WHERE id < 3), merged(jsonb_build_object(g, id) ORDER BY id) FROM t
----
product | product | glue | ?column? | flat | merged
40 | 10 | abc | t | {1,NULL,2,5} | {"a": 3, "b": 6, "c": 7}
SELECT 1

-- Without rows the result is the initial state, also in a correlated subquery.
SELECT id, (SELECT product(u.n) FROM t u WHERE u.id > t.id + 3) FROM t ORDER BY id
----
id | product
1 | 2
2 | 2
3 | 1
4 | 1
5 | 1
6 | 1
7 | 1
SELECT 7

-- A final function, which may read tables.
CREATE FUNCTION middle(numeric[]) RETURNS numeric LANGUAGE sql STABLE AS 'SELECT v FROM unnest($1) v WHERE v IS NOT NULL AND EXISTS (SELECT FROM t) ORDER BY v OFFSET cardinality(array_remove($1, NULL)) / 2 LIMIT 1'; CREATE AGGREGATE median(numeric) (SFUNC = array_append, STYPE = numeric[], FINALFUNC = middle, INITCOND = '{}'); SELECT g, median(n), median(median(n)) OVER () FROM t GROUP BY g HAVING median(id) > 1 ORDER BY median(n)
----
CREATE FUNCTION
CREATE AGGREGATE
g | median | median
b | 2 | 5
a | 5 | 5
c | NULL | 5
SELECT 3

CREATE AGGREGATE peak(int) (SFUNC = int4larger, STYPE = int); SELECT peak(n), peak(n) FILTER (WHERE g = 'c') FROM t
----
CREATE AGGREGATE
peak | peak
5 | NULL
SELECT 1

-- Several arguments, a composite state, and a function that sees NULLs.
CREATE TYPE tally AS (total numeric, weight int); CREATE FUNCTION weigh(s tally, v numeric, w int) RETURNS tally LANGUAGE sql AS 'SELECT s.total + v * coalesce(w, 1), s.weight + coalesce(w, 1)'; CREATE FUNCTION mean(s tally, numeric, int) RETURNS numeric LANGUAGE sql AS 'SELECT round(s.total / nullif(s.weight, 0), 2)'; CREATE AGGREGATE weighted(v numeric, w int) (SFUNC = weigh, STYPE = tally, INITCOND = '(0,0)', FINALFUNC = mean, FINALFUNC_EXTRA); SELECT weighted(id, n), weighted(id, n) FILTER (WHERE false) FROM t
----
CREATE TYPE
CREATE FUNCTION
CREATE FUNCTION
CREATE AGGREGATE
weighted | weighted
3.50 | NULL
SELECT 1

CREATE FUNCTION next(int) RETURNS int LANGUAGE sql RETURN $1 + 1; CREATE AGGREGATE tick(*) (SFUNC = next, STYPE = int, INITCOND = 0); SELECT tick(*), count(*) FROM t
----
CREATE FUNCTION
CREATE AGGREGATE
tick | count
7 | 7
SELECT 1

SELECT tick() FROM t
----
ERROR 42809: tick(*) must be used to call a parameterless aggregate function
POSITION: 8

-- An overload of a built-in aggregate.
CREATE FUNCTION later(uuid, uuid) RETURNS uuid LANGUAGE sql RETURN greatest($1, $2); CREATE AGGREGATE max(uuid) (SFUNC = later, STYPE = uuid); SELECT max(md5(g)::uuid), max(n) FROM t
----
CREATE FUNCTION
CREATE AGGREGATE
max | max
92eb5ffe-e6ae-2fec-3ad7-1c777531578f | 5
SELECT 1

-- Wrong definitions and calls.
CREATE AGGREGATE bad(int) (SFUNC = int4pl)
----
ERROR 42P13: aggregate stype must be specified

CREATE AGGREGATE bad(int) (SFUNC = missing, STYPE = int)
----
ERROR 42883: function missing(integer, integer) does not exist
POSITION: 36

CREATE AGGREGATE bad(int) (SFUNC = int4eq, STYPE = int)
----
ERROR 42804: return type of transition function int4eq is not integer

CREATE AGGREGATE bad(int) (SFUNC = numeric_mul, STYPE = numeric)
----
ERROR 42804: function numeric_mul(numeric, integer) requires run-time type coercion
POSITION: 36

CREATE AGGREGATE bad(int) (SFUNC = int84pl, STYPE = bigint)
----
ERROR 42P13: must not omit initial value when transition function is strict and transition type is not compatible with input type

CREATE AGGREGATE bad(int) (SFUNC = int4pl, STYPE = int, INITCOND = 'x')
----
ERROR 22P02: invalid input syntax for type integer: "x"

CREATE AGGREGATE bad(int) (SFUNC = keep, STYPE = anyelement)
----
ERROR 42P13: cannot determine result data type
DETAIL: A result of type anyelement requires an input whose type determines it.

CREATE AGGREGATE product(numeric) (SFUNC = numeric_mul, STYPE = numeric)
----
ERROR 42723: function "product" already exists with same argument types

CREATE OR REPLACE FUNCTION product(numeric) RETURNS numeric LANGUAGE sql RETURN 1
----
ERROR 42809: cannot change routine kind
DETAIL: "product" is an aggregate.

SELECT id FROM t WHERE product(n) > 1
----
ERROR 42803: aggregate functions are not allowed in WHERE
POSITION: 24

SELECT * FROM product(1)
----
ERROR 42803: aggregate functions are not allowed here
POSITION: 15

SELECT product(first(n)) FROM t
----
ERROR 42803: aggregate function calls cannot be nested
POSITION: 8

SELECT product(g) FROM t
----
ERROR 42883: function product(text) does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- A view follows a rename and a new definition, and keeps the aggregate, which keeps its functions.
CREATE VIEW v AS SELECT product(n) AS p, first(n ORDER BY id) AS f FROM t; ALTER AGGREGATE product(numeric) RENAME TO total; CREATE OR REPLACE AGGREGATE total(numeric) (SFUNC = numeric_add, STYPE = numeric); COMMENT ON AGGREGATE total(numeric) IS 'adds'; SELECT *, obj_description('total'::regproc) FROM v
----
CREATE VIEW
ALTER AGGREGATE
CREATE AGGREGATE
COMMENT
p | f | obj_description
11 | 5 | adds
SELECT 1

SELECT pg_get_viewdef('v') ~ 'total.*first.*ORDER BY' AS keeps_its_order
----
keeps_its_order
t
SELECT 1

DROP AGGREGATE total(numeric)
----
ERROR 2BP01: cannot drop function total(numeric) because other objects depend on it
DETAIL: view v depends on function total(numeric)
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP FUNCTION total(numeric)
----
ERROR 42809: "total" is an aggregate function
HINT: Use DROP AGGREGATE or CREATE OR REPLACE AGGREGATE.

DROP AGGREGATE next(int)
----
ERROR 42809: next(integer) is not an aggregate
POSITION: 16

DROP FUNCTION middle
----
ERROR 2BP01: cannot drop function middle(numeric[]) because other objects depend on it
DETAIL: function median(numeric) depends on function middle(numeric[])
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TYPE tally
----
ERROR 2BP01: cannot drop type tally because other objects depend on it
DETAIL: function weigh(tally,numeric,integer) depends on type tally
function mean(tally,numeric,integer) depends on type tally
function weighted(numeric,integer) depends on type tally
HINT: Use DROP ... CASCADE to drop the dependent objects too.

SELECT proname, prokind, prorettype::regtype, aggtransfn, aggfinalfn, aggcombinefn, aggtranstype::regtype, agginitval, aggfinalextra, proparallel FROM pg_aggregate JOIN pg_proc p ON p.oid = aggfnoid WHERE p.oid >= 16384 ORDER BY proname
----
proname | prokind | prorettype | aggtransfn | aggfinalfn | aggcombinefn | aggtranstype | agginitval | aggfinalextra | proparallel
first | a | anyelement | keep | - | keep | anyelement | NULL | f | s
flat | a | anycompatiblearray | array_cat | - | - | anycompatiblearray | NULL | f | u
glue | a | text | textcat | - | - | text |  | f | u
last | a | anyelement | take | - | - | anyelement | NULL | f | u
max | a | uuid | later | - | - | uuid | NULL | f | u
median | a | numeric | array_append | middle | - | numeric[] | {} | f | u
merged | a | jsonb | jsonb_concat | - | - | jsonb | {} | f | u
peak | a | integer | int4larger | - | - | integer | NULL | f | u
tick | a | integer | next | - | - | integer | 0 | f | u
total | a | numeric | numeric_add | - | - | numeric | NULL | f | u
weighted | a | numeric | weigh | mean | - | tally | (0,0) | t | u
SELECT 11

SET client_min_messages = warning; DROP FUNCTION keep CASCADE; DROP AGGREGATE IF EXISTS first(anyelement), tick(*); SELECT to_regclass('v'), to_regproc('tick')
----
SET
DROP FUNCTION
DROP AGGREGATE
to_regclass | to_regproc
NULL | NULL
SELECT 1

-- The caller needs the right to call the aggregate, and its owner the right to call its functions.
CREATE ROLE analyst; GRANT SELECT ON t TO analyst; GRANT CREATE ON SCHEMA public TO analyst; REVOKE EXECUTE ON FUNCTION take, glue(text) FROM PUBLIC; SET ROLE analyst; SELECT last(id ORDER BY id) FROM t
----
CREATE ROLE
GRANT
GRANT
REVOKE
SET
last
7
SELECT 1

SELECT glue(g) FROM t
----
ERROR 42501: permission denied for function glue

CREATE AGGREGATE mine(anyelement) (SFUNC = take, STYPE = anyelement)
----
ERROR 42501: permission denied for function take

DROP AGGREGATE last(anyelement)
----
ERROR 42501: must be owner of function last

RESET ROLE; ALTER AGGREGATE last(anyelement) OWNER TO analyst
----
RESET
ALTER AGGREGATE

SELECT last(id) FROM t
----
ERROR 42501: permission denied for function take

-- differs: The transition function runs where it cannot wait for a table.
CREATE FUNCTION reads(bigint, int) RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM t'; CREATE AGGREGATE reads(int) (SFUNC = reads, STYPE = bigint); SELECT reads(1)
----
CREATE FUNCTION
CREATE AGGREGATE
ERROR 0A000: a function that uses tables cannot be called here
HINT: In an index, a generated column, a partition key or the SFUNC of an aggregate, a function can only compute. Use a trigger, or pass the values as arguments.
CONTEXT: SQL function "reads" statement 1
---- PostgreSQL
CREATE FUNCTION
CREATE AGGREGATE
reads  [20]
7
SELECT 1
