-- Functions in SQL: defaults, named arguments, overloads, sets and rows.
CREATE TABLE item (id int PRIMARY KEY, name text NOT NULL, price numeric(6, 2)); INSERT INTO item VALUES (1, 'pen', 2), (2, 'ink', 15), (3, 'pad', 4)
----

CREATE FUNCTION gross(net numeric, rate numeric DEFAULT 0.2) RETURNS numeric IMMUTABLE STRICT RETURN net * (1 + rate);
SELECT gross(10), gross(10, 0), gross(rate => 1, net => 3), gross(NULL)
----

CREATE FUNCTION kind(int) RETURNS text LANGUAGE sql AS $$ SELECT 'int' $$;
CREATE FUNCTION kind(text) RETURNS text LANGUAGE sql AS $$ SELECT 'text' $$;
CREATE FUNCTION kind(anyarray) RETURNS text LANGUAGE sql AS $$ SELECT 'array of ' || pg_typeof($1[1]) $$;
SELECT kind(1), kind(1::int2), kind('1'), kind(ARRAY[true])
----

SELECT kind(1.5)
----

CREATE FUNCTION total(VARIADIC parts int[]) RETURNS bigint LANGUAGE sql AS 'SELECT sum(p) FROM unnest(parts) p';
SELECT total(1, 2, 3), total(VARIADIC ARRAY[4, 5])
----

CREATE FUNCTION cheaper(than numeric) RETURNS SETOF item STABLE LANGUAGE sql AS 'SELECT * FROM item WHERE price < than ORDER BY id';
SELECT i.id, c.name FROM item i, cheaper(i.price) c ORDER BY 1, 2; SELECT (cheaper(3)).*
----

CREATE FUNCTION bounds(OUT low numeric, OUT high numeric) BEGIN ATOMIC SELECT min(price), CASE WHEN true THEN max(price) END FROM item; END;
SELECT *, bounds() FROM bounds()
----

CREATE FUNCTION wrong() RETURNS int LANGUAGE sql AS 'SELECT name FROM item'
----

-- A simple function is inlined, and a stable one is called once, so an index serves both.
CREATE FUNCTION next_id(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + 1';
CREATE FUNCTION last_id() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''called''; RETURN 3; END';
EXPLAIN (COSTS OFF) SELECT name FROM item WHERE id = next_id(1); SELECT name FROM item WHERE id = last_id()
----

-- PL/pgSQL.
CREATE FUNCTION steps(n int) RETURNS TABLE (step int, value int) LANGUAGE plpgsql AS $$
BEGIN
    step := 0; value := n;
    <<walk>> LOOP
        RETURN NEXT;
        EXIT walk WHEN value = 1;
        CASE value % 2 WHEN 0 THEN value := value / 2; ELSE value := 3 * value + 1; END CASE;
        step := step + 1;
    END LOOP;
    RETURN QUERY SELECT -1, n;
END $$;
SELECT string_agg(value::text, ' ' ORDER BY step) FROM steps(6)
----

DO $$
DECLARE
    row item%ROWTYPE; found_name item.name%TYPE; r record; list int[] := '{3, 1}'; n int; changed bigint;
    cheap CURSOR (most numeric) FOR SELECT name FROM item WHERE price < most ORDER BY id;
BEGIN
    list[3] := 9;
    FOREACH n IN ARRAY list LOOP
        SELECT * INTO row FROM item WHERE id = n;
        RAISE NOTICE '% % %', n, FOUND, row;
    END LOOP;
    FOR r IN EXECUTE format('SELECT %I AS it FROM item WHERE id > $1 ORDER BY id', 'name') USING 1 LOOP
        RAISE NOTICE '%', r.it;
    END LOOP;
    FOR i IN REVERSE 5..1 BY 2 LOOP CONTINUE WHEN i = 3; RAISE NOTICE 'i = %', i; END LOOP;
    OPEN cheap(10); FETCH LAST FROM cheap INTO found_name; CLOSE cheap;
    UPDATE item SET price = price WHERE id < 3;
    GET DIAGNOSTICS changed = ROW_COUNT;
    RAISE NOTICE '% %', found_name, changed;
END $$
----

-- A handler undoes the writes of its block, and keeps the variables.
CREATE PROCEDURE add_item(new_id int, INOUT outcome text DEFAULT NULL) LANGUAGE plpgsql AS $$
DECLARE which text;
BEGIN
    outcome := 'tried';
    INSERT INTO item VALUES (new_id + 100, 'first', 1);
    INSERT INTO item VALUES (new_id, 'second', 1);
    outcome := 'added';
EXCEPTION WHEN division_by_zero OR unique_violation THEN
    GET STACKED DIAGNOSTICS which = CONSTRAINT_NAME;
    outcome := concat_ws(' ', outcome, SQLSTATE, which);
END $$;
CALL add_item(1); CALL add_item(4); SELECT id FROM item ORDER BY id
----

CREATE FUNCTION one(most numeric) RETURNS text LANGUAGE plpgsql AS $$
DECLARE it text;
BEGIN
    SELECT name INTO STRICT it FROM item WHERE price < most;
    RETURN it;
END $$
----

SELECT one(0)
----

SELECT one(100)
----

DO $$ BEGIN RAISE 'no % today', 'ink' USING ERRCODE = 'check_violation', DETAIL = 'It is out.', HINT = 'Use a pen.'; END $$
----

DO $$ DECLARE id int := 1; BEGIN PERFORM FROM item WHERE id = 2; END $$
----

CREATE FUNCTION broken() RETURNS int LANGUAGE plpgsql AS $$ BEGIN IF true THEN RETURN 1; END $$
----

-- A call is made only if its value is needed, and once.
CREATE TABLE log (what text);
CREATE FUNCTION noted(it text) RETURNS text LANGUAGE sql AS 'INSERT INTO log VALUES (it) RETURNING what';
SELECT coalesce(noted('a'), noted('b')), CASE WHEN id = 1 THEN noted('c') END, max(noted('d')) FROM item WHERE id < 3 GROUP BY id ORDER BY id;
SELECT string_agg(what, '' ORDER BY what) FROM log
----

-- A statement does not read what its functions write.
TRUNCATE log; INSERT INTO log VALUES ('x'), ('y'); SELECT count(noted(what)) FROM log; SELECT count(*) FROM log
----

CREATE FUNCTION sneaky() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN DELETE FROM log; RETURN 1; END'; SELECT sneaky()
----

BEGIN READ ONLY; SELECT noted('z')
----

ROLLBACK
----

-- Definitions change inside a call, and plans follow them.
CREATE FUNCTION rebuilt(kind text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    DROP TABLE IF EXISTS scratch;
    EXECUTE 'CREATE TABLE scratch (it ' || kind || ')';
    INSERT INTO scratch VALUES ('1');
    RETURN (SELECT pg_typeof(it)::text FROM scratch);
END $$;
SELECT rebuilt('int'), rebuilt('bool'); TABLE scratch
----

DO $$ BEGIN CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE log (); EXCEPTION WHEN duplicate_table THEN NULL; END $$;
SELECT to_regtype('mood')
----

-- SECURITY DEFINER and SET hold for the call alone.
CREATE ROLE clerk;
CREATE FUNCTION peek() RETURNS text SECURITY DEFINER SET timezone = 'Asia/Tokyo' LANGUAGE sql
    AS $$ SELECT concat_ws(' ', current_user, current_setting('timezone'), count(*)) FROM item $$;
SET timezone = 'UTC'; SET ROLE clerk; SELECT peek(), current_user, current_setting('timezone')
----

SELECT one(3)
----

RESET ROLE; REVOKE EXECUTE ON FUNCTION peek FROM PUBLIC; SET ROLE clerk; SELECT peek()
----

RESET ROLE; DROP ROLE clerk
----

-- Stored SQL follows a rename, and keeps a function from being dropped.
CREATE TABLE tagged (id int DEFAULT next_id(0) CHECK (id <= last_id())); CREATE INDEX ON tagged (next_id(id));
CREATE VIEW priced AS SELECT gross(price) FROM item WHERE id = 1; ALTER FUNCTION gross RENAME TO with_tax;
INSERT INTO tagged DEFAULT VALUES; TABLE priced; SELECT pg_get_viewdef('priced')
----

DROP FUNCTION with_tax
----

CREATE OR REPLACE FUNCTION next_id(int) RETURNS bigint LANGUAGE sql AS 'SELECT 1'
----

SELECT pg_get_functiondef('peek'::regproc) UNION ALL SELECT pg_get_functiondef('cheaper(numeric)'::regprocedure)
----

SELECT proname, prokind, provolatile, proargmodes, pg_get_function_arguments(oid), pg_get_function_result(oid)
FROM pg_proc WHERE proname IN ('add_item', 'steps', 'total', 'with_tax') ORDER BY 1
----

CREATE FUNCTION pg_temp.mine(OUT it item) LANGUAGE plpgsql AS 'BEGIN SELECT * INTO it FROM item WHERE id = 1; END'; SELECT (pg_temp.mine()).name
----

-- Recursion and loops end with an error that no handler takes.
CREATE FUNCTION deep(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN CASE WHEN n = 0 THEN 0 ELSE deep(n - 1) + 1 END; END';
SELECT deep(200)
----

DO $$ BEGIN PERFORM deep(-1); EXCEPTION WHEN statement_too_complex THEN RAISE NOTICE '%', SQLERRM; END $$
----

SET statement_timeout = 50
----

DO $$ BEGIN LOOP BEGIN LOOP END LOOP; EXCEPTION WHEN OTHERS THEN NULL; END; END LOOP; END $$
----

RESET statement_timeout
----

-- Statements of the session inside a body, and a cursor for the client.
CREATE FUNCTION opened() RETURNS refcursor LANGUAGE plpgsql AS $$
DECLARE names refcursor := 'names'; zone text; plan json;
BEGIN
    LOCK item IN SHARE MODE; SET CONSTRAINTS ALL IMMEDIATE; SHOW timezone INTO zone;
    EXECUTE 'EXPLAIN (FORMAT JSON) TABLE item' INTO plan;
    OPEN names FOR SELECT name, zone, json_typeof(plan) FROM item ORDER BY id;
    RETURN names;
END $$;
BEGIN; SELECT opened(); MOVE names; FETCH 2 FROM names; FETCH BACKWARD ALL FROM names; CLOSE names; COMMIT
----

-- A call that stands alone may commit on its way.
CREATE TABLE batch (id int);
CREATE PROCEDURE in_batches(INOUT done int, fails bool) LANGUAGE plpgsql AS $$
DECLARE it int;
BEGIN
    FOR it IN SELECT id FROM item WHERE id < 4 ORDER BY id LOOP
        INSERT INTO batch VALUES (it);
        done := done + 1;
        IF it = 2 THEN ROLLBACK; ELSE COMMIT; END IF;
    END LOOP;
    INSERT INTO batch VALUES (0);
    ASSERT NOT fails;
END $$
----

CALL in_batches(10, false)
----

CALL in_batches(10, true)
----

SELECT array_agg(id ORDER BY id) FROM batch
----

BEGIN; CALL in_batches(0, false)
----

ROLLBACK
----

-- A function that reads tables may stand wherever an expression does, even if it claims to be immutable.
CREATE FUNCTION price_of(which int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT price FROM item WHERE id = which); END';
SELECT a.id, b.id, sum(price_of(b.id)) OVER (ORDER BY price_of(a.id)) FROM item a JOIN item b ON b.id = price_of(a.id) WHERE a.id < 4 ORDER BY 1;
BEGIN; DECLARE prices CURSOR FOR SELECT price_of(2); FETCH prices; COMMIT
----

ALTER TABLE batch ADD CHECK (price_of(id) < 3)
----

CREATE FUNCTION pair() RETURNS record LANGUAGE sql AS 'SELECT 1, 2'; CREATE VIEW paired AS SELECT * FROM pair() AS (a int, b int); TABLE paired
----

-- The functions of a materialized view run as its owner.
CREATE ROLE clerk; CREATE FUNCTION who() RETURNS name LANGUAGE plpgsql AS 'BEGIN RETURN current_user; END';
CREATE MATERIALIZED VIEW seen AS SELECT who() WITH NO DATA; ALTER MATERIALIZED VIEW seen OWNER TO clerk; REFRESH MATERIALIZED VIEW seen; TABLE seen
----

-- A stable function in a join is called once for each row of its side.
CREATE FUNCTION told(it int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''%'', it; RETURN it; END';
SELECT count(*) FROM item a JOIN item b ON b.price = told(a.id) WHERE a.id < 3
----
