-- The expressions that the catalog keeps need EXECUTE where they are evaluated, whether the function is called or inlined.
CREATE ROLE app; CREATE SCHEMA mine AUTHORIZATION app;
CREATE FUNCTION called(i int) RETURNS int LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER AS 'BEGIN RETURN i; END';
CREATE FUNCTION inlined(i int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT i + 0';
CREATE FUNCTION outer_one(i int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT public.inlined(i)';
CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
SET ROLE app;
CREATE TABLE mine.indexed (id int PRIMARY KEY, i int, note text);
CREATE INDEX ON mine.indexed (inlined(i));
CREATE TABLE mine.generated (id int PRIMARY KEY, i int, note text, g int GENERATED ALWAYS AS (called(i)) STORED);
CREATE INDEX ON mine.generated (called(i));
INSERT INTO mine.indexed VALUES (1, 1); INSERT INTO mine.generated VALUES (1, 1);
CREATE MATERIALIZED VIEW mine.kept AS SELECT inlined(1);
RESET ROLE;
REVOKE ALL ON FUNCTION called, inlined, pg_sleep(float8) FROM PUBLIC;
SET ROLE app
----
CREATE ROLE
CREATE SCHEMA
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
SET
CREATE TABLE
CREATE INDEX
CREATE TABLE
CREATE INDEX
INSERT 0 1
INSERT 0 1
SELECT 1
RESET
REVOKE
SET

-- Definitions need no right.
CREATE TABLE mine.defaults (a int DEFAULT called(1), b int DEFAULT inlined(1));
CREATE TABLE mine.checked (i int CHECK (outer_one(i) > 0));
CREATE TABLE mine.slow (i int CHECK (pg_sleep(0) IS NOT NULL));
CREATE TABLE mine.watched (i int);
CREATE TRIGGER fire BEFORE INSERT ON mine.watched FOR EACH ROW WHEN (inlined(NEW.i) > 0) EXECUTE FUNCTION fire();
CREATE TABLE mine.split (i int) PARTITION BY LIST (called(i));
CREATE TABLE mine.rest PARTITION OF mine.split DEFAULT;
CREATE TABLE mine.secured AS SELECT 1 AS i;
ALTER TABLE mine.secured ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY p ON mine.secured USING (inlined(i) > 0);
CREATE DOMAIN mine.amount AS int CHECK (called(VALUE) > 0);
CREATE DOMAIN mine.filled AS int DEFAULT inlined(1);
CREATE TABLE mine.of_domain (f mine.filled);
CREATE FUNCTION mine.same(a int DEFAULT inlined(1)) RETURNS int LANGUAGE sql AS 'SELECT a';
CREATE VIEW mine.shown AS SELECT inlined(1);
CREATE TABLE mine.plain (i int);
CREATE INDEX ON mine.plain (called(i));
CREATE TABLE mine.filled_plain AS SELECT 1 AS i;
ALTER TABLE mine.filled_plain ALTER i SET DEFAULT called(1), ADD CONSTRAINT later CHECK (inlined(i) > 0) NOT VALID
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TRIGGER
CREATE TABLE
CREATE TABLE
SELECT 1
ALTER TABLE
CREATE POLICY
CREATE DOMAIN
CREATE DOMAIN
CREATE TABLE
CREATE FUNCTION
CREATE VIEW
CREATE TABLE
CREATE INDEX
SELECT 1
ALTER TABLE

-- Nor do statements that leave the expression alone.
INSERT INTO mine.defaults VALUES (1, 1); INSERT INTO mine.defaults SELECT 1, 1; SELECT mine.same(2);
SELECT id FROM mine.indexed WHERE i = 1;
UPDATE mine.indexed SET note = 'x'; UPDATE mine.generated SET note = 'x';
DELETE FROM mine.checked
----
INSERT 0 1
INSERT 0 1
same
2
SELECT 1
id
1
SELECT 1
UPDATE 1
UPDATE 1
DELETE 0

BEGIN; DELETE FROM mine.indexed; DELETE FROM mine.generated; ROLLBACK
----
BEGIN
DELETE 1
DELETE 1
ROLLBACK

INSERT INTO mine.defaults (b) VALUES (1)
----
ERROR 42501: permission denied for function called

INSERT INTO mine.defaults VALUES (1, 1), (1, DEFAULT)
----
ERROR 42501: permission denied for function inlined

INSERT INTO mine.defaults SELECT 1
----
ERROR 42501: permission denied for function inlined

UPDATE mine.defaults SET b = DEFAULT
----
ERROR 42501: permission denied for function inlined

INSERT INTO mine.checked VALUES (1)
----
ERROR 42501: permission denied for function inlined

INSERT INTO mine.slow VALUES (1)
----
ERROR 42501: permission denied for function pg_sleep

INSERT INTO mine.watched VALUES (1)
----
ERROR 42501: permission denied for function inlined

INSERT INTO mine.split VALUES (1)
----
ERROR 42501: permission denied for function called

CREATE TABLE mine.inlined_key (i int) PARTITION BY LIST (inlined(i));
CREATE TABLE mine.others PARTITION OF mine.inlined_key DEFAULT; INSERT INTO mine.inlined_key VALUES (1)
----
CREATE TABLE
CREATE TABLE
ERROR 42501: permission denied for function inlined

INSERT INTO mine.indexed VALUES (2, 2)
----
ERROR 42501: permission denied for function inlined

UPDATE mine.indexed SET i = 2
----
ERROR 42501: permission denied for function inlined

UPDATE mine.generated SET i = 2
----
ERROR 42501: permission denied for function called

INSERT INTO mine.plain VALUES (1)
----
ERROR 42501: permission denied for function called

INSERT INTO mine.of_domain DEFAULT VALUES
----
ERROR 42501: permission denied for function inlined

TABLE mine.secured
----
ERROR 42501: permission denied for function inlined

TABLE mine.shown
----
ERROR 42501: permission denied for function inlined

SELECT 1::mine.amount
----
ERROR 42501: permission denied for function called

DO 'DECLARE a mine.amount := 1; BEGIN END'
----
ERROR 42501: permission denied for function called
CONTEXT: PL/pgSQL function inline_code_block line 1 during statement block local variable initialization

SELECT mine.same()
----
ERROR 42501: permission denied for function inlined

CREATE TABLE mine.copied AS SELECT mine.same()
----
ERROR 42501: permission denied for function inlined

ALTER TABLE mine.filled_plain VALIDATE CONSTRAINT later
----
ERROR 42501: permission denied for function inlined

ALTER TABLE mine.filled_plain ADD CHECK (inlined(i) > 0)
----
ERROR 42501: permission denied for function inlined

ALTER TABLE mine.filled_plain ADD j int DEFAULT inlined(1)
----
ERROR 42501: permission denied for function inlined

CREATE INDEX ON mine.filled_plain (inlined(i))
----
ERROR 42501: permission denied for function inlined

-- Maintenance needs the right of the owner, not that of the role that asks for it.
RESET ROLE
----
RESET

REINDEX TABLE mine.indexed
----
ERROR 42501: permission denied for function inlined

REFRESH MATERIALIZED VIEW mine.kept
----
ERROR 42501: permission denied for function inlined

GRANT EXECUTE ON FUNCTION inlined TO app; REINDEX TABLE mine.indexed; REFRESH MATERIALIZED VIEW mine.kept;
SET ROLE app; INSERT INTO mine.checked VALUES (1); SELECT mine.same(); RESET ROLE
----
GRANT
REINDEX
REFRESH MATERIALIZED VIEW
SET
INSERT 0 1
same
1
SELECT 1
RESET

-- A schema that the role may not use: no definition names its functions, and no inlined body brings them in.
CREATE SCHEMA closed;
CREATE FUNCTION closed.f(i int) RETURNS int LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER AS 'BEGIN RETURN i; END';
SET ROLE app; SET check_function_bodies = off;
CREATE FUNCTION mine.wrapped(i int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT closed.f(i)';
CREATE TABLE mine.wrapping (i int CHECK (mine.wrapped(i) > 0));
CREATE VIEW mine.wrapper AS SELECT mine.wrapped(1)
----
CREATE SCHEMA
CREATE FUNCTION
SET
SET
CREATE FUNCTION
CREATE TABLE
CREATE VIEW

INSERT INTO mine.wrapping VALUES (1)
----
ERROR 42501: permission denied for schema closed
CONTEXT: SQL function "wrapped" statement 1

TABLE mine.wrapper
----
ERROR 42501: permission denied for schema closed
CONTEXT: SQL function "wrapped" statement 1

CREATE TABLE mine.t (i int CHECK (closed.f(i) > 0))
----
ERROR 42501: permission denied for schema closed

CREATE TABLE mine.t (i int, g int GENERATED ALWAYS AS (closed.f(i)) STORED)
----
ERROR 42501: permission denied for schema closed

CREATE INDEX ON mine.plain (closed.f(i))
----
ERROR 42501: permission denied for schema closed

CREATE DOMAIN mine.d AS int CHECK (closed.f(VALUE) > 0)
----
ERROR 42501: permission denied for schema closed

CREATE POLICY q ON mine.secured USING (closed.f(i) > 0)
----
ERROR 42501: permission denied for schema closed

CREATE TRIGGER t BEFORE INSERT ON mine.plain FOR EACH ROW WHEN (closed.f(NEW.i) > 0) EXECUTE FUNCTION fire()
----
ERROR 42501: permission denied for schema closed

CREATE FUNCTION mine.g(i int DEFAULT closed.f(1)) RETURNS int LANGUAGE sql AS 'SELECT i'
----
ERROR 42501: permission denied for schema closed

CREATE FUNCTION mine.g() RETURNS int RETURN closed.f(1)
----
ERROR 42501: permission denied for schema closed

RESET ROLE
----
RESET

-- The last value of a sequence that a definer has used.
CREATE SEQUENCE private;
CREATE FUNCTION count_call() RETURNS void LANGUAGE sql SECURITY DEFINER AS $$ SELECT nextval('public.private') $$;
SET ROLE app; SELECT count_call(); SELECT lastval()
----
CREATE SEQUENCE
CREATE FUNCTION
SET
count_call
NULL
SELECT 1
ERROR 42501: permission denied for sequence private
