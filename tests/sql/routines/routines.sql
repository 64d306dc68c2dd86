-- Functions in SQL: defaults, named arguments, overloads, sets and rows.
CREATE TABLE item (id int PRIMARY KEY, name text NOT NULL, price numeric(6, 2)); INSERT INTO item VALUES (1, 'pen', 2), (2, 'ink', 15), (3, 'pad', 4)
----
CREATE TABLE
INSERT 0 3

CREATE FUNCTION gross(net numeric, rate numeric DEFAULT 0.2) RETURNS numeric IMMUTABLE STRICT RETURN net * (1 + rate);
SELECT gross(10), gross(10, 0), gross(rate => 1, net => 3), gross(NULL)
----
CREATE FUNCTION
gross | gross | gross | gross
12.0 | 10 | 6 | NULL
SELECT 1

CREATE FUNCTION kind(int) RETURNS text LANGUAGE sql AS $$ SELECT 'int' $$;
CREATE FUNCTION kind(text) RETURNS text LANGUAGE sql AS $$ SELECT 'text' $$;
CREATE FUNCTION kind(anyarray) RETURNS text LANGUAGE sql AS $$ SELECT 'array of ' || pg_typeof($1[1]) $$;
SELECT kind(1), kind(1::int2), kind('1'), kind(ARRAY[true])
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
kind | kind | kind | kind
int | int | text | array of boolean
SELECT 1

SELECT kind(1.5)
----
ERROR 42883: function kind(numeric) does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

CREATE FUNCTION total(VARIADIC parts int[]) RETURNS bigint LANGUAGE sql AS 'SELECT sum(p) FROM unnest(parts) p';
SELECT total(1, 2, 3), total(VARIADIC ARRAY[4, 5])
----
CREATE FUNCTION
total | total
6 | 9
SELECT 1

CREATE FUNCTION cheaper(than numeric) RETURNS SETOF item STABLE LANGUAGE sql AS 'SELECT * FROM item WHERE price < than ORDER BY id';
SELECT i.id, c.name FROM item i, cheaper(i.price) c ORDER BY 1, 2; SELECT (cheaper(3)).*
----
CREATE FUNCTION
id | name
2 | pad
2 | pen
3 | pen
SELECT 3
id | name | price
1 | pen | 2.00
SELECT 1

CREATE FUNCTION bounds(OUT low numeric, OUT high numeric) BEGIN ATOMIC SELECT min(price), CASE WHEN true THEN max(price) END FROM item; END;
SELECT *, bounds() FROM bounds()
----
CREATE FUNCTION
low | high | bounds
2.00 | 15.00 | (2.00,15.00)
SELECT 1

CREATE FUNCTION wrong() RETURNS int LANGUAGE sql AS 'SELECT name FROM item'
----
ERROR 42P13: return type mismatch in function declared to return integer
DETAIL: Actual return type is text.
CONTEXT: SQL function "wrong"

-- A simple function is inlined, and a stable one is called once, so an index serves both.
-- differs: PostgreSQL also calls the stable function for its estimate.
CREATE FUNCTION next_id(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + 1';
CREATE FUNCTION last_id() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''called''; RETURN 3; END';
EXPLAIN (COSTS OFF) SELECT name FROM item WHERE id = next_id(1); SELECT name FROM item WHERE id = last_id()
----
CREATE FUNCTION
CREATE FUNCTION
QUERY PLAN
Index Scan using item_pkey on item
  Index Cond: (id = (1 + 1))
EXPLAIN
name
pad
NOTICE: called
SELECT 1
---- PostgreSQL
NOTICE: called
NOTICE: called
CREATE FUNCTION
CREATE FUNCTION
QUERY PLAN  [25]
EXPLAIN
name  [25]
pad
SELECT 1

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
CREATE FUNCTION
string_agg
6 6 3 10 5 16 8 4 2 1
SELECT 1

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
NOTICE: 3 t (3,pad,4.00)
NOTICE: 1 t (1,pen,2.00)
NOTICE: 9 f (,,)
NOTICE: ink
NOTICE: pad
NOTICE: i = 5
NOTICE: i = 1
NOTICE: pad 2
DO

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
CREATE PROCEDURE
outcome
tried 23505 item_pkey
CALL
outcome
added
CALL
id
1
2
3
4
104
SELECT 5

CREATE FUNCTION one(most numeric) RETURNS text LANGUAGE plpgsql AS $$
DECLARE it text;
BEGIN
    SELECT name INTO STRICT it FROM item WHERE price < most;
    RETURN it;
END $$
----
CREATE FUNCTION

SELECT one(0)
----
ERROR P0002: query returned no rows
CONTEXT: PL/pgSQL function one(numeric) line 4 at SQL statement

SELECT one(100)
----
ERROR P0003: query returned more than one row
HINT: Make sure the query returns a single row, or use LIMIT 1.
CONTEXT: PL/pgSQL function one(numeric) line 4 at SQL statement

DO $$ BEGIN RAISE 'no % today', 'ink' USING ERRCODE = 'check_violation', DETAIL = 'It is out.', HINT = 'Use a pen.'; END $$
----
ERROR 23514: no ink today
DETAIL: It is out.
HINT: Use a pen.
CONTEXT: PL/pgSQL function inline_code_block line 1 at RAISE

DO $$ DECLARE id int := 1; BEGIN PERFORM FROM item WHERE id = 2; END $$
----
ERROR 42702: column reference "id" is ambiguous
DETAIL: It could refer to either a PL/pgSQL variable or a table column.
CONTEXT: SQL statement "SELECT FROM item WHERE id = 2"
PL/pgSQL function inline_code_block line 1 at PERFORM

CREATE FUNCTION broken() RETURNS int LANGUAGE plpgsql AS $$ BEGIN IF true THEN RETURN 1; END $$
----
ERROR 42601: syntax error at end of input
CONTEXT: compilation of PL/pgSQL function "broken" near line 1

-- A call is made only if its value is needed, and once.
CREATE TABLE log (what text);
CREATE FUNCTION noted(it text) RETURNS text LANGUAGE sql AS 'INSERT INTO log VALUES (it) RETURNING what';
SELECT coalesce(noted('a'), noted('b')), CASE WHEN id = 1 THEN noted('c') END, max(noted('d')) FROM item WHERE id < 3 GROUP BY id ORDER BY id;
SELECT string_agg(what, '' ORDER BY what) FROM log
----
CREATE TABLE
CREATE FUNCTION
coalesce | case | max
a | c | d
a | NULL | d
SELECT 2
string_agg
aacdd
SELECT 1

-- A statement does not read what its functions write.
TRUNCATE log; INSERT INTO log VALUES ('x'), ('y'); SELECT count(noted(what)) FROM log; SELECT count(*) FROM log
----
TRUNCATE TABLE
INSERT 0 2
count
2
SELECT 1
count
4
SELECT 1

CREATE FUNCTION sneaky() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN DELETE FROM log; RETURN 1; END'; SELECT sneaky()
----
CREATE FUNCTION
ERROR 0A000: DELETE is not allowed in a non-volatile function
HINT: Declare it VOLATILE.
CONTEXT: SQL statement "DELETE FROM log"
PL/pgSQL function sneaky() line 1 at SQL statement

BEGIN READ ONLY; SELECT noted('z')
----
BEGIN
ERROR 25006: cannot execute INSERT in a read-only transaction
CONTEXT: SQL function "noted" statement 1

ROLLBACK
----
ROLLBACK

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
CREATE FUNCTION
rebuilt | rebuilt
integer | boolean
NOTICE: table "scratch" does not exist, skipping
SELECT 1
it
t
SELECT 1

DO $$ BEGIN CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE log (); EXCEPTION WHEN duplicate_table THEN NULL; END $$;
SELECT to_regtype('mood')
----
DO
to_regtype
NULL
SELECT 1

-- SECURITY DEFINER and SET hold for the call alone.
CREATE ROLE clerk;
CREATE FUNCTION peek() RETURNS text SECURITY DEFINER SET timezone = 'Asia/Tokyo' LANGUAGE sql
    AS $$ SELECT concat_ws(' ', current_user, current_setting('timezone'), count(*)) FROM item $$;
SET timezone = 'UTC'; SET ROLE clerk; SELECT peek(), current_user, current_setting('timezone')
----
CREATE ROLE
CREATE FUNCTION
SET
SET
peek | current_user | current_setting
postgres Asia/Tokyo 5 | clerk | UTC
SELECT 1

SELECT one(3)
----
ERROR 42501: permission denied for table item
CONTEXT: SQL statement "SELECT name FROM item WHERE price < most"
PL/pgSQL function one(numeric) line 4 at SQL statement

RESET ROLE; REVOKE EXECUTE ON FUNCTION peek FROM PUBLIC; SET ROLE clerk; SELECT peek()
----
RESET
REVOKE
SET
ERROR 42501: permission denied for function peek

RESET ROLE; DROP ROLE clerk
----
RESET
DROP ROLE

-- Stored SQL follows a rename, and keeps a function from being dropped.
CREATE TABLE tagged (id int DEFAULT next_id(0) CHECK (id <= last_id())); CREATE INDEX ON tagged (next_id(id));
CREATE VIEW priced AS SELECT gross(price) FROM item WHERE id = 1; ALTER FUNCTION gross RENAME TO with_tax;
INSERT INTO tagged DEFAULT VALUES; TABLE priced; SELECT pg_get_viewdef('priced')
----
CREATE TABLE
CREATE INDEX
CREATE VIEW
ALTER FUNCTION
NOTICE: called
INSERT 0 1
gross
2.400
SELECT 1
pg_get_viewdef
 SELECT with_tax(item.price) AS gross
   FROM item
  WHERE (item.id = 1);
SELECT 1

DROP FUNCTION with_tax
----
ERROR 2BP01: cannot drop function with_tax(numeric,numeric) because other objects depend on it
DETAIL: view priced depends on function with_tax(numeric,numeric)
HINT: Use DROP ... CASCADE to drop the dependent objects too.

CREATE OR REPLACE FUNCTION next_id(int) RETURNS bigint LANGUAGE sql AS 'SELECT 1'
----
ERROR 42P13: cannot change return type of existing function
HINT: Use DROP FUNCTION next_id(integer) first.

SELECT pg_get_functiondef('peek'::regproc) UNION ALL SELECT pg_get_functiondef('cheaper(numeric)'::regprocedure)
----
pg_get_functiondef
CREATE OR REPLACE FUNCTION public.peek()
 RETURNS text
 LANGUAGE sql
 SECURITY DEFINER
 SET "TimeZone" TO 'Asia/Tokyo'
AS $function$ SELECT concat_ws(' ', current_user, current_setting('timezone'), count(*)) FROM item $function$
CREATE OR REPLACE FUNCTION public.cheaper(than numeric)
 RETURNS SETOF item
 LANGUAGE sql
 STABLE
AS $function$SELECT * FROM item WHERE price < than ORDER BY id$function$
SELECT 2

SELECT proname, prokind, provolatile, proargmodes, pg_get_function_arguments(oid), pg_get_function_result(oid)
FROM pg_proc WHERE proname IN ('add_item', 'steps', 'total', 'with_tax') ORDER BY 1
----
proname | prokind | provolatile | proargmodes | pg_get_function_arguments | pg_get_function_result
add_item | p | v | {i,b} | IN new_id integer, INOUT outcome text DEFAULT NULL::text | NULL
steps | f | v | {i,t,t} | n integer | TABLE(step integer, value integer)
total | f | v | {v} | VARIADIC parts integer[] | bigint
with_tax | f | i | NULL | net numeric, rate numeric DEFAULT 0.2 | numeric
SELECT 4

CREATE FUNCTION pg_temp.mine(OUT it item) LANGUAGE plpgsql AS 'BEGIN SELECT * INTO it FROM item WHERE id = 1; END'; SELECT (pg_temp.mine()).name
----
CREATE FUNCTION
name
pen
SELECT 1

-- Recursion and loops end with an error that no handler takes.
CREATE FUNCTION deep(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN CASE WHEN n = 0 THEN 0 ELSE deep(n - 1) + 1 END; END';
SELECT deep(200)
----
CREATE FUNCTION
deep
200
SELECT 1

DO $$ BEGIN PERFORM deep(-1); EXCEPTION WHEN statement_too_complex THEN RAISE NOTICE '%', SQLERRM; END $$
----
NOTICE: stack depth limit exceeded
DO

SET statement_timeout = 50
----
SET

DO $$ BEGIN LOOP BEGIN LOOP END LOOP; EXCEPTION WHEN OTHERS THEN NULL; END; END LOOP; END $$
----
ERROR 57014: canceling statement due to statement timeout
CONTEXT: PL/pgSQL function inline_code_block line 1 at LOOP

RESET statement_timeout
----
RESET

-- Statements of the session inside a body, and a cursor for the client.
-- differs: Quorate describes a refcursor as text.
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
CREATE FUNCTION
BEGIN
opened
names
SELECT 1
MOVE 1
name | zone | json_typeof
ink | UTC | array
pad | UTC | array
FETCH 2
name | zone | json_typeof
ink | UTC | array
pen | UTC | array
FETCH 2
CLOSE CURSOR
COMMIT
---- PostgreSQL
CREATE FUNCTION
BEGIN
opened  [1790]
names
SELECT 1
MOVE 1
name | zone | json_typeof  [25, 25, 25]
ink | UTC | array
pad | UTC | array
FETCH 2
name | zone | json_typeof  [25, 25, 25]
ink | UTC | array
pen | UTC | array
FETCH 2
CLOSE CURSOR
COMMIT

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
CREATE TABLE
CREATE PROCEDURE

CALL in_batches(10, false)
----
done
13
CALL

CALL in_batches(10, true)
----
ERROR P0004: assertion failed
CONTEXT: PL/pgSQL function in_batches(integer,boolean) line 10 at ASSERT

SELECT array_agg(id ORDER BY id) FROM batch
----
array_agg
{0,1,1,3,3}
SELECT 1

BEGIN; CALL in_batches(0, false)
----
BEGIN
ERROR 2D000: invalid transaction termination
HINT: Only a procedure or DO that the client calls outside of a transaction block can end transactions.
CONTEXT: PL/pgSQL function in_batches(integer,boolean) line 7 at COMMIT

ROLLBACK
----
ROLLBACK

-- A function that reads tables may stand wherever an expression does, even if it claims to be immutable.
CREATE FUNCTION price_of(which int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT price FROM item WHERE id = which); END';
SELECT a.id, b.id, sum(price_of(b.id)) OVER (ORDER BY price_of(a.id)) FROM item a JOIN item b ON b.id = price_of(a.id) WHERE a.id < 4 ORDER BY 1;
BEGIN; DECLARE prices CURSOR FOR SELECT price_of(2); FETCH prices; COMMIT
----
CREATE FUNCTION
id | id | sum
1 | 2 | 15
3 | 4 | 16
SELECT 2
BEGIN
DECLARE CURSOR
price_of
15
FETCH 1
COMMIT

ALTER TABLE batch ADD CHECK (price_of(id) < 3)
----
ERROR 23514: check constraint "batch_id_check" of relation "batch" is violated by some row

CREATE FUNCTION pair() RETURNS record LANGUAGE sql AS 'SELECT 1, 2'; CREATE VIEW paired AS SELECT * FROM pair() AS (a int, b int); TABLE paired
----
CREATE FUNCTION
CREATE VIEW
a | b
1 | 2
SELECT 1

-- The functions of a materialized view run as its owner.
CREATE ROLE clerk; CREATE FUNCTION who() RETURNS name LANGUAGE plpgsql AS 'BEGIN RETURN current_user; END';
CREATE MATERIALIZED VIEW seen AS SELECT who() WITH NO DATA; ALTER MATERIALIZED VIEW seen OWNER TO clerk; REFRESH MATERIALIZED VIEW seen; TABLE seen
----
CREATE ROLE
CREATE FUNCTION
CREATE MATERIALIZED VIEW
ALTER MATERIALIZED VIEW
REFRESH MATERIALIZED VIEW
who
clerk
SELECT 1

-- A stable function in a join is called once for each row of its side.
CREATE FUNCTION told(it int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''%'', it; RETURN it; END';
SELECT count(*) FROM item a JOIN item b ON b.price = told(a.id) WHERE a.id < 3
----
CREATE FUNCTION
count
3
NOTICE: 1
NOTICE: 2
SELECT 1

SELECT id FROM item WHERE price_of(id) NOT IN (SELECT id FROM item) ORDER BY id
----
id
2
SELECT 1

-- Loops over integers have a fast path, which leaves overflows and NULLs to the general one.
DO $$ DECLARE n int := 1; sum bigint := 0; gap int := 0; BEGIN
    FOR i IN 1..1000 LOOP IF i % 3 = 0 THEN sum := sum + i / 2; END IF; gap := gap + 1; IF i = 500 THEN gap := NULL; END IF; END LOOP;
    WHILE n > 0 LOOP n := n * 2; END LOOP;
EXCEPTION WHEN numeric_value_out_of_range THEN RAISE NOTICE '% % %', n, sum, gap; END $$
----
NOTICE: 1073741824 83333 <NULL>
DO

-- The objects of a utility statement are looked up when it runs.
CREATE FUNCTION tidy_up() RETURNS void LANGUAGE sql AS $$ DROP SEQUENCE not_yet; TRUNCATE nor_this $$
----
CREATE FUNCTION

CREATE SEQUENCE not_yet; CREATE TABLE nor_this (); SELECT tidy_up(); SELECT to_regclass('not_yet') IS NULL AS is_gone
----
CREATE SEQUENCE
CREATE TABLE
tidy_up
NULL
SELECT 1
is_gone
t
SELECT 1
