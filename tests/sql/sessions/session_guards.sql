-- Settings that are for superusers, by every way to change them.
CREATE ROLE app; CREATE SCHEMA mine AUTHORIZATION app;
ALTER ROLE app SET temp_file_limit = '1MB'; ALTER ROLE app SET work_mem = '1MB';
CREATE FUNCTION unlimited() RETURNS text LANGUAGE sql SET temp_file_limit = -1 AS $$ SELECT current_setting('temp_file_limit') $$;
SET temp_file_limit = '1MB';
SELECT context FROM pg_settings WHERE name = 'temp_file_limit';
SET SESSION AUTHORIZATION app
----
CREATE ROLE
CREATE SCHEMA
ALTER ROLE
ALTER ROLE
CREATE FUNCTION
SET
context
superuser
SELECT 1
SET

SET temp_file_limit = -1
----
ERROR 42501: permission denied to set parameter "temp_file_limit"

BEGIN; SET LOCAL temp_file_limit TO DEFAULT
----
BEGIN
ERROR 42501: permission denied to set parameter "temp_file_limit"

ROLLBACK
----
ROLLBACK

RESET temp_file_limit
----
ERROR 42501: permission denied to set parameter "temp_file_limit"

SELECT set_config('TEMP_file_limit', '-1', false)
----
ERROR 42501: permission denied to set parameter "TEMP_file_limit"

SELECT set_config('temp_file_limit', NULL, false)
----
ERROR 42501: permission denied to set parameter "temp_file_limit"

DO 'BEGIN SET log_min_duration_statement = -1; END'
----
ERROR 42501: permission denied to set parameter "log_min_duration_statement"
CONTEXT: SQL statement "SET log_min_duration_statement = -1"
PL/pgSQL function inline_code_block line 1 at SQL statement

SET track_counts = off
----
ERROR 42501: permission denied to set parameter "track_counts"

CREATE FUNCTION mine.f() RETURNS int LANGUAGE sql SET temp_file_limit = -1 AS 'SELECT 1'
----
ERROR 42501: permission denied to set parameter "temp_file_limit"

SELECT unlimited()
----
ERROR 42501: permission denied to set parameter "temp_file_limit"

ALTER ROLE app SET temp_file_limit = -1
----
ERROR 42501: permission denied to set parameter "temp_file_limit"

ALTER ROLE app RESET temp_file_limit
----
ERROR 42501: permission denied to set parameter "temp_file_limit"

ALTER ROLE app RESET ALL; SELECT rolconfig FROM pg_roles WHERE rolname = 'app'
----
ALTER ROLE
rolconfig
{temp_file_limit=1MB}
SELECT 1

SET "ROLE" = postgres
----
ERROR 42501: permission denied to set role "postgres"

RESET SESSION AUTHORIZATION; ALTER FUNCTION unlimited SECURITY DEFINER;
SET ROLE app; SELECT unlimited(); SHOW temp_file_limit; RESET ROLE
----
RESET
ALTER FUNCTION
SET
unlimited
-1
SELECT 1
temp_file_limit
1MB
SHOW
RESET

-- No object comes into the temporary schema of another session.
CREATE TEMP TABLE scratch (i int)
----
CREATE TABLE

-- differs: Both refuse every statement, two of them with other codes.
b:
SET ROLE app;
CREATE DOMAIN mine.amount AS int; CREATE TYPE mine.mood AS ENUM ('ok'); CREATE FUNCTION mine.f() RETURNS int RETURN 1;
CREATE TABLE mine.t (i int);
DO $$
DECLARE
    other text := (SELECT relnamespace::regnamespace FROM pg_class WHERE relname = 'scratch');
    statement text;
BEGIN
    FOREACH statement IN ARRAY ARRAY[
        'CREATE DOMAIN %s.amount AS int', 'CREATE TYPE %s.mood AS ENUM ()', 'CREATE TYPE %s.pair AS (a int)',
        'CREATE FUNCTION %s.f() RETURNS int RETURN 1', 'CREATE TABLE %s.t (i int)', 'CREATE VIEW %s.v AS SELECT 1',
        'CREATE SEQUENCE %s.s', 'ALTER DOMAIN mine.amount SET SCHEMA %s', 'ALTER TYPE mine.mood SET SCHEMA %s',
        'ALTER FUNCTION mine.f SET SCHEMA %s', 'ALTER TABLE mine.t SET SCHEMA %s'
    ] LOOP
        BEGIN
            EXECUTE format(statement, other);
            RAISE NOTICE '%: done', statement;
        EXCEPTION WHEN insufficient_privilege OR invalid_table_definition OR feature_not_supported OR invalid_schema_name THEN
            RAISE NOTICE '%: %', statement, SQLSTATE;
        END;
    END LOOP;
END $$
----
SET
CREATE DOMAIN
CREATE TYPE
CREATE FUNCTION
CREATE TABLE
NOTICE: CREATE DOMAIN %s.amount AS int: 42501
NOTICE: CREATE TYPE %s.mood AS ENUM (): 42501
NOTICE: CREATE TYPE %s.pair AS (a int): 42501
NOTICE: CREATE FUNCTION %s.f() RETURNS int RETURN 1: 42501
NOTICE: CREATE TABLE %s.t (i int): 42501
NOTICE: CREATE VIEW %s.v AS SELECT 1: 42501
NOTICE: CREATE SEQUENCE %s.s: 42501
NOTICE: ALTER DOMAIN mine.amount SET SCHEMA %s: 42501
NOTICE: ALTER TYPE mine.mood SET SCHEMA %s: 42501
NOTICE: ALTER FUNCTION mine.f SET SCHEMA %s: 3F000
NOTICE: ALTER TABLE mine.t SET SCHEMA %s: 0A000
DO
---- PostgreSQL
NOTICE: CREATE DOMAIN %s.amount AS int: 42501
NOTICE: CREATE TYPE %s.mood AS ENUM (): 42501
NOTICE: CREATE TYPE %s.pair AS (a int): 42501
NOTICE: CREATE FUNCTION %s.f() RETURNS int RETURN 1: 42501
NOTICE: CREATE TABLE %s.t (i int): 42501
NOTICE: CREATE VIEW %s.v AS SELECT 1: 42501
NOTICE: CREATE SEQUENCE %s.s: 42501
NOTICE: ALTER DOMAIN mine.amount SET SCHEMA %s: 42501
NOTICE: ALTER TYPE mine.mood SET SCHEMA %s: 42501
NOTICE: ALTER FUNCTION mine.f SET SCHEMA %s: 42501
NOTICE: ALTER TABLE mine.t SET SCHEMA %s: 42501
SET
CREATE DOMAIN
CREATE TYPE
CREATE FUNCTION
CREATE TABLE
DO

-- Every object that exists has an owner, with or without a record.
a:
CREATE TYPE pair AS (a int); CREATE TABLE plain (id serial PRIMARY KEY); CREATE EXTENSION citext;
SELECT relname FROM pg_class WHERE relowner = 0 UNION ALL SELECT typname FROM pg_type WHERE typowner = 0
UNION ALL SELECT proname FROM pg_proc WHERE proowner = 0 UNION ALL SELECT nspname FROM pg_namespace WHERE nspowner = 0
----
CREATE TYPE
CREATE TABLE
CREATE EXTENSION
relname
SELECT 0

-- A session keeps its role, also in a routine, when another role gets the name.
CREATE ROLE first
----
CREATE ROLE

b:
SET ROLE first
----
SET

a:
ALTER ROLE first RENAME TO renamed; CREATE ROLE first SUPERUSER
----
ALTER ROLE
CREATE ROLE

b:
DO $$ BEGIN SET LOCAL work_mem = '1MB'; RAISE NOTICE '%', current_user; RESET ROLE; RAISE NOTICE '%', current_user; END $$
----
NOTICE: renamed
NOTICE: postgres
DO
