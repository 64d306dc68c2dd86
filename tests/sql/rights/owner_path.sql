-- An owner's trigger and check name a function and a table without their schemas. The tenant has decoys of both.
CREATE ROLE tenant; CREATE SCHEMA mine AUTHORIZATION tenant; CREATE SCHEMA app;
CREATE TABLE app.audit (line text);
CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1), (2), (3); GRANT ALL ON parent TO tenant;
CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE, note varchar); INSERT INTO child VALUES (1, 'A'), (2, 'B'), (3, 'C');
CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO audit VALUES (lower(OLD.note) || ' as ' || current_user); RETURN OLD; END $$;
CREATE TRIGGER noted BEFORE DELETE ON child FOR EACH ROW EXECUTE FUNCTION noted();
CREATE FUNCTION fits(note varchar) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RETURN lower(note) <> ''; END $$;
CREATE TABLE memo (note varchar CHECK (fits(note))); INSERT INTO memo VALUES ('A'); GRANT ALL ON memo TO tenant;
CREATE TABLE later (note varchar); INSERT INTO later VALUES ('D');
CREATE CONSTRAINT TRIGGER noted AFTER DELETE ON later INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION noted();
CREATE FUNCTION clear() RETURNS void LANGUAGE sql SECURITY DEFINER SET search_path = public AS 'DELETE FROM later';
SET SESSION AUTHORIZATION tenant;
CREATE FUNCTION mine.lower(varchar) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RAISE 'decoy ran as %', current_user; END $$;
SET search_path = mine, app, public
----
CREATE ROLE
CREATE SCHEMA
CREATE SCHEMA
CREATE TABLE
CREATE TABLE
INSERT 0 3
GRANT
CREATE TABLE
INSERT 0 3
CREATE FUNCTION
CREATE TRIGGER
CREATE FUNCTION
CREATE TABLE
INSERT 0 1
GRANT
CREATE TABLE
INSERT 0 1
CREATE TRIGGER
CREATE FUNCTION
SET
CREATE FUNCTION
SET

-- A referential action
-- differs: PostgreSQL 15 runs the owner's trigger with the tenant's search path, and so runs the decoy.
DELETE FROM parent WHERE id = 1 RETURNING current_setting('search_path'); SHOW search_path
----
current_setting
mine, app, public
DELETE 1
search_path
mine, app, public
SHOW
---- PostgreSQL
ERROR P0001

-- UNDO
DELETE FROM memo
----
DELETE 1

-- Quorate only from here on: The rest needs UNDO, or would run the decoys again.
SELECT quorate.last_commit_id() \gset
----

UNDO TRANSACTION :id
----
UNDO 1

-- A deferred trigger that a definer has left behind
SELECT clear()
----
clear
NULL
SELECT 1

-- A temporary table hides nothing from the owner, and takes the place of no missing table.
CREATE TEMP TABLE audit (line text); DELETE FROM parent WHERE id = 2; TABLE audit
----
CREATE TABLE
DELETE 1
line
SELECT 0

SET search_path = pg_temp, public; DELETE FROM parent WHERE id = 3
----
SET
ERROR 42P01: relation "audit" does not exist
CONTEXT: SQL statement "INSERT INTO audit VALUES (lower(OLD.note) || ' as ' || current_user)"
PL/pgSQL function noted() line 1 at SQL statement

RESET SESSION AUTHORIZATION; SELECT * FROM app.audit ORDER BY 1
----
RESET
line
a as postgres
b as postgres
d as postgres
SELECT 3

-- A function replaces a built-in one only if the path names pg_catalog after its schema.
CREATE SCHEMA shadow; CREATE FUNCTION shadow.upper(text) RETURNS text LANGUAGE sql RETURN 'own'
----
CREATE SCHEMA
CREATE FUNCTION

SET search_path = shadow; SELECT upper('a'), upper('a'::text)
----
SET
upper | upper
A | A
SELECT 1

SET search_path = shadow, pg_catalog; SELECT upper('a'), upper('a'::text), pg_catalog.upper('a')
----
SET
upper | upper | upper
own | own | A
SELECT 1

SET search_path = pg_catalog, shadow; SELECT upper('a'), upper('a'::text)
----
SET
upper | upper
A | A
SELECT 1

-- Syntax that looks like a call never means a function, wherever that is on the path.
CREATE FUNCTION public.hardened(x text) RETURNS text LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, shadow, pg_temp AS $$ BEGIN RETURN coalesce(x, 'none') || nullif(x, 'none'); END $$
----
CREATE FUNCTION

SET search_path = shadow, pg_catalog, public;
CREATE FUNCTION "coalesce"(text, text) RETURNS text LANGUAGE sql RETURN 'own'; CREATE FUNCTION "nullif"(text, text) RETURNS text LANGUAGE sql RETURN 'own';
CREATE FUNCTION "greatest"(text, text) RETURNS text LANGUAGE sql RETURN 'own'; CREATE FUNCTION "least"(text, text) RETURNS text LANGUAGE sql RETURN 'own';
CREATE FUNCTION "row"(text) RETURNS text LANGUAGE sql RETURN 'own'; CREATE FUNCTION "normalize"(text) RETURNS text LANGUAGE sql RETURN 'own';
CREATE FUNCTION "localtime"(int) RETURNS text LANGUAGE sql RETURN 'own'
----
SET
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION

SELECT hardened('a'), COALESCE('a'::text, 'b'::text), greatest('a', 'b'), least('a', 'b'), row('a'::text), normalize('a'), pg_typeof(localtime(1)), "coalesce"('a', 'b'), shadow.nullif('a', 'b')
----
hardened | coalesce | greatest | least | row | normalize | pg_typeof | coalesce | nullif
aa | a | b | a | (a) | a | time without time zone | own | own
SELECT 1

SELECT * FROM coalesce('a'::text, 'b'::text) AS syntax, "coalesce"('a', 'b') AS own
----
syntax | own
a | own
SELECT 1

CREATE VIEW spelled AS SELECT coalesce('a'::text, 'b'::text) AS syntax, shadow."coalesce"('a'::text, 'b'::text) AS own; TABLE spelled
----
CREATE VIEW
syntax | own
a | own
SELECT 1

-- The order of the path decides only between equal signatures.
CREATE FUNCTION length(varchar) RETURNS int LANGUAGE sql RETURN -1; CREATE FUNCTION round(numeric) RETURNS numeric LANGUAGE sql RETURN -1;
CREATE FUNCTION md5(anyelement) RETURNS text LANGUAGE sql AS $$ SELECT 'own' $$
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION

SELECT length('a'), length('a'::varchar), round(1), round(1.2), md5('a'::varchar), md5('a'), md5(1)
----
length | length | round | round | md5 | md5 | md5
1 | -1 | 1 | -1 | 0cc175b9c0f1b6a831c399e269772661 | 0cc175b9c0f1b6a831c399e269772661 | own
SELECT 1

CREATE TABLE shouted (a text DEFAULT pg_catalog.upper('a')); SELECT column_default FROM information_schema.columns WHERE table_name = 'shouted'
----
CREATE TABLE
column_default
pg_catalog.upper('a'::text)
SELECT 1
