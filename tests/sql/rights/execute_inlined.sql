-- An inlined function needs EXECUTE also where its expression is bound apart from a statement.
CREATE ROLE keeper; CREATE SCHEMA own AUTHORIZATION keeper; SET search_path = own, public
----
CREATE ROLE
CREATE SCHEMA
SET

CREATE FUNCTION public.inlined(i int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT i + 0';
CREATE FUNCTION public.outer_one(i int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT public.inlined(i)';
CREATE FUNCTION public.fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
SET ROLE keeper;
CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent SELECT generate_series(1, 9);
CREATE DOMAIN amount AS int CHECK (outer_one(VALUE) > 0);
CREATE TABLE checked (id int REFERENCES parent ON UPDATE CASCADE CHECK (outer_one(id) > 0)); INSERT INTO checked VALUES (1);
CREATE TABLE typed (id amount REFERENCES parent ON UPDATE CASCADE); INSERT INTO typed VALUES (2);
CREATE TABLE filled (id int DEFAULT inlined(9) REFERENCES parent ON UPDATE SET DEFAULT); INSERT INTO filled VALUES (3);
CREATE TABLE indexed (id int REFERENCES parent ON UPDATE CASCADE ON DELETE CASCADE); CREATE INDEX ON indexed (inlined(id)); INSERT INTO indexed VALUES (4);
CREATE TABLE derived (id int REFERENCES parent ON UPDATE CASCADE, g int GENERATED ALWAYS AS (inlined(id)) STORED); INSERT INTO derived VALUES (5);
CREATE TABLE watched (id int REFERENCES parent ON UPDATE CASCADE); INSERT INTO watched VALUES (6);
CREATE TRIGGER fire AFTER UPDATE ON watched FOR EACH ROW WHEN (inlined(NEW.id) > 0) EXECUTE FUNCTION fire();
CREATE TRIGGER wipe BEFORE TRUNCATE ON watched WHEN (inlined(1) > 0) EXECUTE FUNCTION fire();
CREATE TABLE split (id int REFERENCES parent ON UPDATE CASCADE ON DELETE CASCADE) PARTITION BY LIST (inlined(id)); CREATE TABLE rest PARTITION OF split DEFAULT; INSERT INTO split VALUES (7);
RESET ROLE; REVOKE ALL ON FUNCTION inlined FROM PUBLIC
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
SET
CREATE TABLE
INSERT 0 9
CREATE DOMAIN
CREATE TABLE
INSERT 0 1
CREATE TABLE
INSERT 0 1
CREATE TABLE
INSERT 0 1
CREATE TABLE
CREATE INDEX
INSERT 0 1
CREATE TABLE
INSERT 0 1
CREATE TABLE
INSERT 0 1
CREATE TRIGGER
CREATE TRIGGER
CREATE TABLE
CREATE TABLE
INSERT 0 1
RESET
REVOKE

-- A cascade needs the right of the child's owner, not that of a superuser who causes it.
UPDATE parent SET id = 11 WHERE id = 1
----
ERROR 42501: permission denied for function inlined

UPDATE parent SET id = 12 WHERE id = 2
----
ERROR 42501: permission denied for function inlined

UPDATE parent SET id = 13 WHERE id = 3
----
ERROR 42501: permission denied for function inlined

UPDATE parent SET id = 14 WHERE id = 4
----
ERROR 42501: permission denied for function inlined

UPDATE parent SET id = 15 WHERE id = 5
----
ERROR 42501: permission denied for function inlined

UPDATE parent SET id = 16 WHERE id = 6
----
ERROR 42501: permission denied for function inlined

UPDATE parent SET id = 17 WHERE id = 7
----
ERROR 42501: permission denied for function inlined

-- differs: PostgreSQL evaluates the children's expressions even though no child refers to this row.
-- then on PostgreSQL: SET ROLE keeper
SET ROLE keeper; UPDATE parent SET id = 18 WHERE id = 8
----
SET
UPDATE 1
---- PostgreSQL
SET
ERROR 42501

-- differs: PostgreSQL does not check EXECUTE for a function in a partition key.
UPDATE split SET id = 9
----
ERROR 42501: permission denied for function inlined
---- PostgreSQL
UPDATE 1

-- differs: PostgreSQL does not check EXECUTE for a function in a partition key.
UPDATE rest SET id = 9
----
ERROR 42501: permission denied for function inlined
---- PostgreSQL
UPDATE 1

-- differs: PostgreSQL does not check EXECUTE for a function in a partition key.
MERGE INTO split USING parent ON split.id = parent.id WHEN MATCHED THEN UPDATE SET id = 9
----
ERROR 42501: permission denied for function inlined
---- PostgreSQL
MERGE 1

TRUNCATE watched
----
ERROR 42501: permission denied for function inlined

DO 'DECLARE a amount := 1; BEGIN END'
----
ERROR 42501: permission denied for function inlined
CONTEXT: PL/pgSQL function inline_code_block line 1 during statement block local variable initialization

-- Rows that exist are read and deleted without it.
-- differs: Follows from the difference above.
SELECT tableoid::regclass, * FROM split; DELETE FROM parent WHERE id IN (4, 7)
----
tableoid | id
rest | 7
SELECT 1
DELETE 2
---- PostgreSQL
tableoid | id  [2205, 23]
rest | 9
SELECT 1
DELETE 2

RESET ROLE
----
RESET

-- UNDO checks the rows that come back as the owner.
DELETE FROM checked
----
DELETE 1

-- Quorate only from here on: PostgreSQL has no UNDO.
SELECT quorate.last_commit_id() \gset
----

UNDO TRANSACTION :id
----
ERROR 42501: permission denied for function inlined

GRANT EXECUTE ON FUNCTION inlined TO keeper
----
GRANT

UNDO TRANSACTION :id
----
UNDO 1

UPDATE parent SET id = id + 10 WHERE id IN (1, 2, 3, 5, 6)
----
UPDATE 5

-- An update leaves a generated column alone unless its inputs may change, as they may under a BEFORE trigger.
CREATE FUNCTION public.closed(i int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT i + 100';
REVOKE ALL ON FUNCTION closed FROM PUBLIC; SET ROLE keeper;
CREATE FUNCTION wrapper(i int) RETURNS int IMMUTABLE RETURN i;
CREATE TABLE kept (a int, b int, g int GENERATED ALWAYS AS (wrapper(a)) STORED); INSERT INTO kept VALUES (1, 1);
CREATE OR REPLACE FUNCTION wrapper(i int) RETURNS int IMMUTABLE RETURN closed(i);
UPDATE kept SET b = 2 RETURNING g;
CREATE TRIGGER fire BEFORE UPDATE ON kept FOR EACH ROW EXECUTE FUNCTION fire()
----
CREATE FUNCTION
REVOKE
SET
CREATE FUNCTION
CREATE TABLE
INSERT 0 1
CREATE FUNCTION
g
1
UPDATE 1
CREATE TRIGGER

UPDATE kept SET b = 3
----
ERROR 42501: permission denied for function closed
