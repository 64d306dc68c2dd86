-- The functions of a child table are inlined when a statement on its parent is planned. The decoy on the caller's path never runs.
CREATE ROLE keeper; CREATE ROLE tenant; CREATE SCHEMA mine AUTHORIZATION tenant; CREATE SCHEMA app AUTHORIZATION keeper
----
CREATE ROLE
CREATE ROLE
CREATE SCHEMA
CREATE SCHEMA

GRANT USAGE ON SCHEMA app, mine TO PUBLIC;
SET ROLE keeper; SET search_path = app;
CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent SELECT generate_series(1, 20); GRANT ALL ON parent TO tenant;
CREATE FUNCTION fits(n varchar) RETURNS bool LANGUAGE sql IMMUTABLE AS $$ SELECT lower(n) <> '' $$;
CREATE FUNCTION low(n varchar) RETURNS text LANGUAGE sql IMMUTABLE AS $$ SELECT lower(n) $$;
CREATE FUNCTION dflt() RETURNS int LANGUAGE sql AS $$ SELECT length(lower('x'::varchar)) + 19 $$;
CREATE DOMAIN dom AS int CHECK (fits(VALUE::varchar));
CREATE FUNCTION noop() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN coalesce(NEW, OLD); END $$;
CREATE TABLE c1 (id int REFERENCES parent ON DELETE SET NULL, n varchar CHECK (fits(n))); INSERT INTO c1 VALUES (1, 'A');
CREATE TABLE c2 (id int REFERENCES parent ON DELETE CASCADE, n varchar); CREATE INDEX ON c2 (low(n)); INSERT INTO c2 VALUES (2, 'A');
CREATE TABLE c3 (id int DEFAULT dflt() REFERENCES parent ON DELETE SET DEFAULT); INSERT INTO c3 VALUES (3);
CREATE TABLE c4 (id dom REFERENCES parent ON UPDATE CASCADE); INSERT INTO c4 VALUES (4);
CREATE TABLE c5 (id int REFERENCES parent ON DELETE CASCADE, n varchar); INSERT INTO c5 VALUES (5, 'A');
CREATE TRIGGER t BEFORE DELETE ON c5 FOR EACH ROW WHEN (fits(OLD.n)) EXECUTE FUNCTION noop();
CREATE TABLE c6 (id int REFERENCES parent ON DELETE SET NULL, n varchar, g text GENERATED ALWAYS AS (low(n)) STORED); INSERT INTO c6 VALUES (6, 'A');
CREATE TABLE c7 (id int REFERENCES parent ON DELETE CASCADE, n varchar); INSERT INTO c7 VALUES (7, 'A'), (8, 'A'), (9, 'A'), (10, 'A'), (11,'A'), (12,'A');
CREATE FUNCTION varied() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE c refcursor := 'shared'; r text; BEGIN;
IF OLD.id = 7 THEN EXECUTE 'SELECT lower($1)' USING OLD.n
----
ERROR 42601: unterminated dollar-quoted string at or near "$$ DECLARE c refcursor := 'shared'; r text; BEGIN;
IF OLD.id = 7"
POSITION: 1675

ELSIF OLD.id = 8 THEN PERFORM 'x'::text; EXECUTE 'SELECT ''x''::text'
----
ERROR 42601: syntax error at or near "ELSIF"
POSITION: 1

ELSIF OLD.id = 9 THEN FETCH c INTO r; RAISE NOTICE 'cursor gave %', r
----
ERROR 42601: syntax error at or near "ELSIF"
POSITION: 1

ELSIF OLD.id = 10 THEN RESET search_path; PERFORM lower(OLD.n)
----
ERROR 42601: syntax error at or near "ELSIF"
POSITION: 1

ELSIF OLD.id = 11 THEN PERFORM set_config('application_name', 'x', true); PERFORM lower(OLD.n)
----
ERROR 42601: syntax error at or near "ELSIF"
POSITION: 1

ELSE RAISE NOTICE '% %', current_schemas(true), current_user; END IF; RETURN OLD; END $$;
----
ERROR 42601: unterminated dollar-quoted string at or near "$$;"
POSITION: 87

CREATE TRIGGER t BEFORE DELETE ON c7 FOR EACH ROW EXECUTE FUNCTION varied();
RESET ROLE; SET ROLE tenant;
CREATE FUNCTION mine.lower(varchar) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'decoy as %', current_user; RETURN 'a'; END $$;
CREATE FUNCTION mine.who() RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN current_user; END $$;
SET search_path = mine, app;
DELETE FROM parent WHERE id = 1
----
ERROR 42P01: relation "c7" does not exist
POSITION: 35

DELETE FROM parent WHERE id = 2
----
ERROR 42P01: relation "parent" does not exist
POSITION: 13

DELETE FROM parent WHERE id = 3
----
ERROR 42P01: relation "parent" does not exist
POSITION: 13

UPDATE parent SET id = 44 WHERE id = 4
----
ERROR 42P01: relation "parent" does not exist
POSITION: 8

DELETE FROM parent WHERE id = 5
----
ERROR 42P01: relation "parent" does not exist
POSITION: 13

DELETE FROM parent WHERE id = 6
----
ERROR 42P01: relation "parent" does not exist
POSITION: 13

DELETE FROM parent WHERE id = 7
----
ERROR 42P01: relation "parent" does not exist
POSITION: 13

DELETE FROM parent WHERE id = 10
----
ERROR 42P01: relation "parent" does not exist
POSITION: 13

DELETE FROM parent WHERE id = 11
----
ERROR 42P01: relation "parent" does not exist
POSITION: 13

DELETE FROM parent WHERE id = 12
----
ERROR 42P01: relation "parent" does not exist
POSITION: 13

RESET ROLE
----
RESET
