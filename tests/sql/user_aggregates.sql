-- A strict transition function skips NULLs, and starts from the first value.
CREATE TABLE t (id int PRIMARY KEY, g text, n int); INSERT INTO t VALUES (1, 'a', NULL), (2, 'a', 5), (3, 'a', 2), (4, 'b', 2), (5, 'b', NULL), (6, 'b', 2), (7, 'c', NULL)
----

CREATE FUNCTION keep(anyelement, anyelement) RETURNS anyelement LANGUAGE sql IMMUTABLE STRICT AS 'SELECT $1'; CREATE FUNCTION take(anyelement, anyelement) RETURNS anyelement LANGUAGE plpgsql IMMUTABLE STRICT AS 'BEGIN RETURN $2; END'; CREATE AGGREGATE first(anyelement) (SFUNC = keep, STYPE = anyelement, COMBINEFUNC = keep, PARALLEL = safe); CREATE AGGREGATE last (BASETYPE = anyelement, SFUNC = take, STYPE = anyelement)
----

SELECT g, first(n ORDER BY id), last(n ORDER BY id), first(id::text ORDER BY id DESC), last(id ORDER BY id) FILTER (WHERE n = 2) FROM t GROUP BY ROLLUP (g) ORDER BY g
----

SELECT id, last(n) OVER (ORDER BY id), first(n) OVER (ORDER BY id ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING), last(n) OVER (PARTITION BY g ORDER BY id ROWS UNBOUNDED PRECEDING EXCLUDE CURRENT ROW) FROM t ORDER BY id
----

-- Built-in functions, also those behind operators.
CREATE AGGREGATE product(numeric) (SFUNC = numeric_mul, STYPE = numeric, INITCOND = 1); CREATE AGGREGATE glue(text) (SFUNC = textcat, STYPE = text, INITCOND = ''); CREATE AGGREGATE flat(anycompatiblearray) (SFUNC = array_cat, STYPE = anycompatiblearray); CREATE AGGREGATE merged(jsonb) (SFUNC = jsonb_concat, STYPE = jsonb, INITCOND = '{}')
----

SELECT product(n), product(DISTINCT n), glue(DISTINCT g), glue(g) FILTER (WHERE false) = '', flat(ARRAY[id, n] ORDER BY id) FILTER (WHERE id < 3), merged(jsonb_build_object(g, id) ORDER BY id) FROM t
----

-- Without rows the result is the initial state, also in a correlated subquery.
SELECT id, (SELECT product(u.n) FROM t u WHERE u.id > t.id + 3) FROM t ORDER BY id
----

-- A final function, which may read tables.
CREATE FUNCTION middle(numeric[]) RETURNS numeric LANGUAGE sql STABLE AS 'SELECT v FROM unnest($1) v WHERE v IS NOT NULL AND EXISTS (SELECT FROM t) ORDER BY v OFFSET cardinality(array_remove($1, NULL)) / 2 LIMIT 1'; CREATE AGGREGATE median(numeric) (SFUNC = array_append, STYPE = numeric[], FINALFUNC = middle, INITCOND = '{}'); SELECT g, median(n), median(median(n)) OVER () FROM t GROUP BY g HAVING median(id) > 1 ORDER BY median(n)
----

CREATE AGGREGATE top(int) (SFUNC = int4larger, STYPE = int); SELECT top(n), top(n) FILTER (WHERE g = 'c') FROM t
----

-- Several arguments, a composite state, and a function that sees NULLs.
CREATE TYPE tally AS (total numeric, weight int); CREATE FUNCTION weigh(s tally, v numeric, w int) RETURNS tally LANGUAGE sql AS 'SELECT s.total + v * coalesce(w, 1), s.weight + coalesce(w, 1)'; CREATE FUNCTION mean(s tally, numeric, int) RETURNS numeric LANGUAGE sql AS 'SELECT round(s.total / nullif(s.weight, 0), 2)'; CREATE AGGREGATE weighted(v numeric, w int) (SFUNC = weigh, STYPE = tally, INITCOND = '(0,0)', FINALFUNC = mean, FINALFUNC_EXTRA); SELECT weighted(id, n), weighted(id, n) FILTER (WHERE false) FROM t
----

CREATE FUNCTION next(int) RETURNS int LANGUAGE sql RETURN $1 + 1; CREATE AGGREGATE tick(*) (SFUNC = next, STYPE = int, INITCOND = 0); SELECT tick(*), count(*) FROM t
----

SELECT tick() FROM t
----

-- An overload of a built-in aggregate.
CREATE FUNCTION later(uuid, uuid) RETURNS uuid LANGUAGE sql RETURN greatest($1, $2); CREATE AGGREGATE max(uuid) (SFUNC = later, STYPE = uuid); SELECT max(md5(g)::uuid), max(n) FROM t
----

-- Wrong definitions and calls.
CREATE AGGREGATE bad(int) (SFUNC = int4pl)
----

CREATE AGGREGATE bad(int) (SFUNC = missing, STYPE = int)
----

CREATE AGGREGATE bad(int) (SFUNC = int4eq, STYPE = int)
----

CREATE AGGREGATE bad(int) (SFUNC = numeric_mul, STYPE = numeric)
----

CREATE AGGREGATE bad(int) (SFUNC = int84pl, STYPE = bigint)
----

CREATE AGGREGATE bad(int) (SFUNC = int4pl, STYPE = int, INITCOND = 'x')
----

CREATE AGGREGATE bad(int) (SFUNC = keep, STYPE = anyelement)
----

CREATE AGGREGATE product(numeric) (SFUNC = numeric_mul, STYPE = numeric)
----

CREATE OR REPLACE FUNCTION product(numeric) RETURNS numeric LANGUAGE sql RETURN 1
----

SELECT id FROM t WHERE product(n) > 1
----

SELECT * FROM product(1)
----

SELECT product(first(n)) FROM t
----

SELECT product(g) FROM t
----

-- A view follows a rename and a new definition, and keeps the aggregate, which keeps its functions.
CREATE VIEW v AS SELECT product(n) AS p, first(n ORDER BY id) AS f FROM t; ALTER AGGREGATE product(numeric) RENAME TO total; CREATE OR REPLACE AGGREGATE total(numeric) (SFUNC = numeric_add, STYPE = numeric); COMMENT ON AGGREGATE total(numeric) IS 'adds'; SELECT *, obj_description('total'::regproc) FROM v
----

SELECT pg_get_viewdef('v') ~ 'total.*first.*ORDER BY' AS keeps_its_order
----

DROP AGGREGATE total(numeric)
----

DROP FUNCTION total(numeric)
----

DROP AGGREGATE next(int)
----

DROP FUNCTION middle
----

DROP TYPE tally
----

SELECT proname, prokind, prorettype::regtype, aggtransfn, aggfinalfn, aggcombinefn, aggtranstype::regtype, agginitval, aggfinalextra, proparallel FROM pg_aggregate JOIN pg_proc p ON p.oid = aggfnoid WHERE p.oid >= 16384 ORDER BY proname
----

SET client_min_messages = warning; DROP FUNCTION keep CASCADE; DROP AGGREGATE IF EXISTS first(anyelement), tick(*); SELECT to_regclass('v'), to_regproc('tick')
----

-- The caller needs the right to call the aggregate, and its owner the right to call its functions.
CREATE ROLE analyst; GRANT SELECT ON t TO analyst; GRANT CREATE ON SCHEMA public TO analyst; REVOKE EXECUTE ON FUNCTION take, glue(text) FROM PUBLIC; SET ROLE analyst; SELECT last(id ORDER BY id) FROM t
----

SELECT glue(g) FROM t
----

CREATE AGGREGATE mine(anyelement) (SFUNC = take, STYPE = anyelement)
----

DROP AGGREGATE last(anyelement)
----

RESET ROLE; ALTER AGGREGATE last(anyelement) OWNER TO analyst
----

SELECT last(id) FROM t
----

-- differs: The transition function runs where it cannot wait for a table.
CREATE FUNCTION reads(bigint, int) RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM t'; CREATE AGGREGATE reads(int) (SFUNC = reads, STYPE = bigint); SELECT reads(1)
----
