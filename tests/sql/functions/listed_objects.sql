-- Each object that the catalogs list is known to each function that takes a name or an OID of its kind.
-- Slow: the system has thousands of functions and columns.

CREATE SCHEMA "Odd one"; CREATE TYPE mood AS ENUM ('calm'); CREATE TYPE "Odd one".pair AS (a int, "B" text); CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TABLE "Odd one"."T" (id serial PRIMARY KEY, gone int, "Full name" text); ALTER TABLE "Odd one"."T" DROP gone;
CREATE INDEX ON "Odd one"."T" (lower("Full name")) INCLUDE (id); CREATE VIEW shown AS TABLE "Odd one"."T"; CREATE MATERIALIZED VIEW kept AS SELECT 1 AS a;
CREATE TABLE whole (a int PRIMARY KEY) PARTITION BY LIST (a); CREATE TABLE piece PARTITION OF whole DEFAULT; CREATE TEMP TABLE brief (id serial);
CREATE FUNCTION "Odd one".f(a mood, b text DEFAULT 'x') RETURNS int RETURN 1; CREATE PROCEDURE p() LANGUAGE sql AS 'SELECT 1';
CREATE EXTENSION citext SCHEMA "Odd one"; CREATE ROLE "Odd role"
----
CREATE SCHEMA
CREATE TYPE
CREATE TYPE
CREATE DOMAIN
CREATE TABLE
ALTER TABLE
CREATE INDEX
CREATE VIEW
SELECT 1
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE FUNCTION
CREATE PROCEDURE
CREATE EXTENSION
CREATE ROLE

CREATE VIEW relations AS
  SELECT c.oid, format('%I.%I', nspname, relname) AS name, relkind FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname !~ '^pg_toast';
CREATE TABLE listed (kind text, id oid, name text, number int2, part text);
DO $$ BEGIN
INSERT INTO listed (kind, id, name)
  SELECT 'relation', oid, name FROM relations
  UNION ALL SELECT CASE relkind WHEN 'r' THEN 'table' WHEN 'v' THEN 'view' WHEN 'i' THEN 'index' WHEN 'S' THEN 'sequence' END, oid, name FROM relations
  UNION ALL SELECT 'type', t.oid, format('%I.%I', nspname, typname) FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace
  UNION ALL SELECT 'function', p.oid, format('%I.%I(%s)', nspname, proname, oidvectortypes(proargtypes)) FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
  UNION ALL SELECT 'schema', oid, nspname::text FROM pg_namespace
  UNION ALL SELECT 'role', oid, rolname::text FROM pg_roles
  UNION ALL SELECT 'database', oid, datname::text FROM pg_database
  UNION ALL SELECT 'language', oid, lanname::text FROM pg_language
  UNION ALL SELECT 'tablespace', oid, spcname::text FROM pg_tablespace
  UNION ALL SELECT 'rule', oid, rulename::text FROM pg_rewrite
  UNION ALL SELECT 'constraint', oid, conname::text FROM pg_constraint;
INSERT INTO listed SELECT 'column', oid, name, attnum, attname FROM pg_attribute JOIN relations ON oid = attrelid WHERE attnum > 0 AND NOT attisdropped;
END $$
----
CREATE VIEW
CREATE TABLE
DO

-- Each condition must hold for all objects of its kind.
CREATE TABLE probe (kind text, condition text);
INSERT INTO probe VALUES
  ('relation', $$id::regclass::text::regclass = id$$),
  ('relation', $$name::regclass = id$$),
  ('relation', $$to_regclass(name) = id$$),
  ('relation', $$pg_table_is_visible(id) = (id::regclass::text !~ '\.')$$),
  ('relation', $$has_table_privilege(id, 'SELECT')$$),
  ('relation', $$has_table_privilege(current_database() || '.' || name, 'SELECT')$$),
  ('relation', $$has_any_column_privilege(id, 'SELECT')$$),
  ('relation', $$has_any_column_privilege(name, 'SELECT')$$),
  ('relation', $$pg_relation_size(id) >= 0$$),
  ('relation', $$pg_table_size(id) >= 0$$),
  ('relation', $$pg_indexes_size(id) >= 0$$),
  ('relation', $$pg_total_relation_size(name) >= 0$$),
  ('relation', $$pg_get_viewdef(id) IS NOT DISTINCT FROM pg_get_viewdef(name)$$),
  ('relation', $$pg_relation_is_publishable(id) IS NOT NULL$$),
  ('relation', $$pg_relation_is_updatable(id, true) >= 0$$),
  ('relation', $$NOT row_security_active(name)$$),
  ('relation', $$pg_partition_root(id) IS NULL OR EXISTS (SELECT FROM pg_partition_ancestors(id))$$),
  ('relation', $$(SELECT count(*) >= 0 FROM pg_partition_tree(id))$$),
  ('relation', $$pg_describe_object('pg_class'::regclass, id, 0) IS NOT NULL$$),
  ('relation', $$obj_description(id, 'pg_class') IS NULL$$),
  ('relation', $$pg_stat_get_live_tuples(id) + pg_stat_get_numscans(id) >= 0$$),
  ('table', $$pg_get_replica_identity_index(id) IS NULL OR pg_get_replica_identity_index(id) IN (SELECT indexrelid FROM pg_index)$$),
  ('view', $$pg_get_viewdef(id) IS NOT NULL$$),
  ('index', $$pg_get_indexdef(id) IS NOT NULL$$),
  ('index', $$pg_index_has_property(id, 'index_scan')$$),
  ('index', $$pg_index_column_has_property(id, 1, 'asc')$$),
  ('sequence', $$has_sequence_privilege(id, 'USAGE')$$),
  ('sequence', $$has_sequence_privilege(name, 'USAGE')$$),
  ('sequence', $$nextval(id) = currval(name)$$),
  ('sequence', $$setval(id, 5) = pg_sequence_last_value(name)$$),
  ('column', $$pg_get_serial_sequence(name, part) IS NULL OR part = 'id'$$),
  ('column', $$has_column_privilege(name, part, 'SELECT')$$),
  ('column', $$has_column_privilege(id, number, 'SELECT')$$),
  ('column', $$col_description(id, number) IS NULL$$),
  ('column', $$pg_column_is_updatable(id, number, true) IS NOT NULL$$),
  ('column', $$pg_describe_object('pg_class'::regclass, id, number) LIKE 'column ' || part || ' of %'$$),
  ('type', $$id::regtype::text::regtype = id$$),
  ('type', $$name::regtype = id$$),
  ('type', $$to_regtype(name) = id$$),
  ('type', $$to_regtype(format_type(id, NULL)) = id$$),
  ('type', $$pg_type_is_visible(id) IS NOT NULL$$),
  ('type', $$has_type_privilege(id, 'USAGE')$$),
  ('type', $$has_type_privilege(name, 'USAGE')$$),
  ('type', $$pg_describe_object('pg_type'::regclass, id, 0) IS NOT NULL$$),
  ('function', $$id::regprocedure::text::regprocedure = id$$),
  ('function', $$to_regprocedure(name) = id$$),
  ('function', $$coalesce(to_regproc(id::regproc::text) = id, true)$$),
  ('function', $$pg_function_is_visible(id) = (id::regprocedure::text !~ '^[^(]*\.')$$),
  ('function', $$has_function_privilege(id, 'EXECUTE')$$),
  ('function', $$has_function_privilege(name, 'EXECUTE')$$),
  ('function', $$pg_get_function_arguments(id) || pg_get_function_identity_arguments(id) IS NOT NULL$$),
  ('function', $$pg_describe_object('pg_proc'::regclass, id, 0) IS NOT NULL$$),
  ('schema', $$id::regnamespace::text::regnamespace = id$$),
  ('schema', $$to_regnamespace(quote_ident(name)) = id$$),
  ('schema', $$has_schema_privilege(id, 'USAGE')$$),
  ('schema', $$has_schema_privilege(name, 'USAGE')$$),
  ('schema', $$pg_describe_object('pg_namespace'::regclass, id, 0) IS NOT NULL$$),
  ('role', $$id::regrole::text::regrole = id$$),
  ('role', $$to_regrole(quote_ident(name)) = id$$),
  ('role', $$pg_get_userbyid(id) = name$$),
  ('role', $$pg_has_role(id, 'MEMBER')$$),
  ('role', $$pg_has_role(name::name, name::name, 'USAGE')$$),
  ('role', $$has_schema_privilege(id, 'pg_catalog', 'USAGE')$$),
  ('role', $$has_parameter_privilege(name::name, 'work_mem', 'SET') IS NOT NULL$$),
  ('role', $$pg_describe_object('pg_authid'::regclass, id, 0) IS NOT NULL$$),
  ('database', $$has_database_privilege(id, 'CONNECT')$$),
  ('database', $$has_database_privilege(name, 'CONNECT')$$),
  ('database', $$pg_database_size(id) >= 0$$),
  ('database', $$pg_describe_object('pg_database'::regclass, id, 0) IS NOT NULL$$),
  ('language', $$has_language_privilege(id, 'USAGE')$$),
  ('language', $$has_language_privilege(name, 'USAGE')$$),
  ('language', $$pg_describe_object('pg_language'::regclass, id, 0) IS NOT NULL$$),
  ('tablespace', $$has_tablespace_privilege(id, 'CREATE')$$),
  ('tablespace', $$has_tablespace_privilege(name, 'CREATE')$$),
  ('tablespace', $$pg_describe_object('pg_tablespace'::regclass, id, 0) IS NOT NULL$$),
  ('rule', $$pg_get_ruledef(id) IS NOT NULL$$),
  ('rule', $$pg_describe_object('pg_rewrite'::regclass, id, 0) IS NOT NULL$$),
  ('constraint', $$pg_get_constraintdef(id) IS NOT NULL$$),
  ('constraint', $$pg_describe_object('pg_constraint'::regclass, id, 0) IS NOT NULL$$)
----
CREATE TABLE
INSERT 0 79

CREATE FUNCTION failures(kind text, condition text) RETURNS text LANGUAGE plpgsql AS $$ DECLARE names text; BEGIN
  EXECUTE format('WITH own AS MATERIALIZED (SELECT * FROM listed WHERE kind = $1) SELECT CASE WHEN count(*) = 0 THEN ''no objects''
    ELSE string_agg(concat_ws('' '', name, part), '', '') FILTER (WHERE (%s) IS NOT TRUE) END FROM own', condition) INTO names USING kind;
  RETURN left(names, 200);
EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END $$;
SELECT * FROM (SELECT *, failures(kind, condition) FROM probe) p WHERE failures IS NOT NULL
----
CREATE FUNCTION
kind | condition | failures
SELECT 0

-- Quorate only: PostgreSQL has more such functions. A new one needs a condition above.
SELECT DISTINCT proname FROM pg_proc WHERE pronamespace = 'pg_catalog'::regnamespace AND proname !~ '^regclass'
  AND (proargtypes[0] = 'regclass'::regtype OR proname ~ '^(has_.*_privilege|to_reg.*)$')
  AND NOT EXISTS (SELECT FROM probe WHERE strpos(condition, proname || '(') > 0) ORDER BY 1
----
proname
SELECT 0

-- A composite type has an owner, and stored SQL that names it follows it.
CREATE VIEW named AS SELECT '"Odd one".pair'::regclass AS name; ALTER TYPE "Odd one".pair RENAME TO duo; ALTER TYPE "Odd one".duo OWNER TO "Odd role";
SELECT name, has_table_privilege('Odd role', name, 'SELECT') AS owner, has_table_privilege('pg_monitor', name, 'SELECT') AS other FROM named
----
CREATE VIEW
ALTER TYPE
ALTER TYPE
name | owner | other
"Odd one".duo | t | f
SELECT 1

SELECT pg_get_serial_sequence('other.public.whole', 'a')
----
ERROR 0A000: cross-database references are not implemented: "other.public.whole"

SELECT pg_get_serial_sequence('pg_class', 'missing')
----
ERROR 42703: column "missing" of relation "pg_class" does not exist
