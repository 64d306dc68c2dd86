-- The syntax, functions and options of PostgreSQL 16 to 18 that Quorate lacks. Each is refused by name.
-- Quorate only from here on: PostgreSQL 15 does not know them
CREATE TABLE t (a int PRIMARY KEY, b text, r int4range, j jsonb);
CREATE TABLE s (a int PRIMARY KEY, b text);
CREATE TABLE p (a int, b text) PARTITION BY RANGE (a)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE

SELECT 0x1F, 0o17, 0b101
----
ERROR 0A000: a hexadecimal literal is not supported
POSITION: 8
HINT: Write the number in plain decimal digits.

SELECT 1_000, 1_000.000_1, 0xFF_FF
----
ERROR 0A000: an underscore in a number is not supported
POSITION: 8
HINT: Write the number in plain decimal digits.

SELECT system_user
----
ERROR 0A000: SYSTEM_USER is not supported
POSITION: 8
HINT: Use SESSION_USER.

SELECT json_object('a': 1)
----
ERROR 0A000: JSON_OBJECT of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_object('a' VALUE 1, 'b' VALUE NULL ABSENT ON NULL WITH UNIQUE KEYS RETURNING jsonb)
----
ERROR 0A000: JSON_OBJECT of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_object(b: a) FROM t
----
ERROR 0A000: JSON_OBJECT of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_object(RETURNING jsonb)
----
ERROR 0A000: JSON_OBJECT of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_object()
----
ERROR 0A000: function json_object() is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the arguments that it takes.

SELECT json_array(1, 2)
----
ERROR 0A000: JSON_ARRAY of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_array()
----
ERROR 0A000: JSON_ARRAY of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_array(SELECT 1)
----
ERROR 0A000: JSON_ARRAY of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_array(1, NULL NULL ON NULL RETURNING text FORMAT JSON)
----
ERROR 0A000: JSON_ARRAY of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_arrayagg(a ORDER BY a) FROM t
----
ERROR 0A000: JSON_ARRAYAGG of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_arrayagg(a NULL ON NULL RETURNING jsonb) FILTER (WHERE true) FROM t
----
ERROR 0A000: JSON_ARRAYAGG of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_objectagg(b: a) FROM t
----
ERROR 0A000: JSON_OBJECTAGG of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_objectagg(b VALUE a WITH UNIQUE) FROM t
----
ERROR 0A000: JSON_OBJECTAGG of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json('{}' WITH UNIQUE KEYS)
----
ERROR 0A000: JSON of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_scalar(1)
----
ERROR 0A000: JSON_SCALAR of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_serialize('{}' RETURNING bytea)
----
ERROR 0A000: JSON_SERIALIZE of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_serialize('{}')
----
ERROR 0A000: JSON_SERIALIZE of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_exists(j, '$.a') FROM t
----
ERROR 0A000: JSON_EXISTS of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_exists(j, '$.a ? (@ > $x)' PASSING 1 AS x ERROR ON ERROR) FROM t
----
ERROR 0A000: JSON_EXISTS of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_value(j, '$.a' RETURNING int DEFAULT 0 ON EMPTY) FROM t
----
ERROR 0A000: JSON_VALUE of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_query(j, '$.a' WITH CONDITIONAL ARRAY WRAPPER EMPTY ARRAY ON ERROR) FROM t
----
ERROR 0A000: JSON_QUERY of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT json_query(j, '$.a' OMIT QUOTES) FROM t
----
ERROR 0A000: JSON_QUERY of SQL/JSON is not supported
POSITION: 8
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT * FROM json_table('[]', '$[*]' COLUMNS (n FOR ORDINALITY, a int PATH '$.a', NESTED PATH '$.b[*]' COLUMNS (b text PATH '$'))) AS x
----
ERROR 0A000: JSON_TABLE of SQL/JSON is not supported
POSITION: 26
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT * FROM json_table('[]', '$[*]' COLUMNS (a int PATH '$.a')) AS x
----
ERROR 0A000: JSON_TABLE of SQL/JSON is not supported
POSITION: 26
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT * FROM t, LATERAL json_table(j, '$[*]' AS p COLUMNS (a int EXISTS))
----
ERROR 0A000: JSON_TABLE of SQL/JSON is not supported
POSITION: 26
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.

SELECT jsonb_path_query('"1"', '$.integer()')
----
ERROR 0A000: the jsonpath method .integer() is not supported
POSITION: 8
HINT: Use .double() or .datetime(), or cast the result in SQL.

SELECT jsonb_path_query('1', '$.string()')
----
ERROR 0A000: the jsonpath method .string() is not supported
POSITION: 8
HINT: Use .double() or .datetime(), or cast the result in SQL.

SELECT jsonb_path_query('1', '$.decimal(4,2)')
----
ERROR 0A000: the jsonpath method .decimal() is not supported
POSITION: 8
HINT: Use .double() or .datetime(), or cast the result in SQL.

SELECT jsonb_path_query('"2020-01-01"', '$.date()')
----
ERROR 0A000: the jsonpath method .date() is not supported
POSITION: 8
HINT: Use .double() or .datetime(), or cast the result in SQL.

SELECT jsonb_path_query('1', '0x10 + 1_0')
----
ERROR 0A000: a hexadecimal literal is not supported
POSITION: 8
HINT: Write the number in plain decimal digits.

SELECT now() AT LOCAL IS NULL
----
ERROR 0A000: AT LOCAL is not supported
POSITION: 14
HINT: Use AT TIME ZONE current_setting('TimeZone').

SELECT timezone(now()) IS NULL
----
ERROR 0A000: function timezone(timestamp with time zone) is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the arguments that it takes.

SELECT any_value(a) FROM t
----
ERROR 0A000: function any_value is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT array_sample(ARRAY[1], 1), array_shuffle(ARRAY[1])
----
ERROR 0A000: function array_sample is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT array_sort(ARRAY[2,1]), array_reverse(ARRAY[1])
----
ERROR 0A000: function array_sort is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT random(1, 1)
----
ERROR 0A000: function random(integer, integer) is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the arguments that it takes.

SELECT date_add(now(), '1 day', 'UTC') IS NULL
----
ERROR 0A000: function date_add is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT count(*) FROM generate_series(now(), now(), '1 day', 'UTC')
----
ERROR 0A000: function generate_series(timestamp with time zone, timestamp with time zone, unknown, unknown) is not supported
POSITION: 22
HINT: The page "Functions" of the manual lists the arguments that it takes.

SELECT to_bin(5), to_oct(9)
----
ERROR 0A000: function to_bin is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT casefold('A')
----
ERROR 0A000: function casefold is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT crc32('a')
----
ERROR 0A000: function crc32 is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT pg_input_is_valid('1', 'int')
----
ERROR 0A000: function pg_input_is_valid is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT jsonb_strip_nulls('[null]', true)
----
ERROR 0A000: function jsonb_strip_nulls(unknown, boolean) is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the arguments that it takes.

SELECT reverse('ab'::bytea)
----
ERROR 0A000: function reverse(bytea) is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the arguments that it takes.

SELECT min('a'::bytea), max(ROW(1, 2))
----
ERROR 0A000: function max(record) is not supported
POSITION: 25
HINT: The page "Functions" of the manual lists the arguments that it takes.

SELECT 'a' COLLATE pg_unicode_fast
----
ERROR 0A000: the collation pg_unicode_fast is not supported
POSITION: 20
HINT: Use pg_c_utf8, or the locale C.UTF-8. They have the same order, but map no letter to several.

CREATE COLLATION c2 (provider = builtin, locale = 'PG_UNICODE_FAST')
----
ERROR 0A000: the collation pg_unicode_fast is not supported
HINT: Use pg_c_utf8, or the locale C.UTF-8. They have the same order, but map no letter to several.

CREATE COLLATION c3 (provider = icu, locale = 'und', rules = '&a < g')
----
ERROR 0A000: RULES of a collation are not supported
HINT: Use the keywords of a locale.

CREATE DATABASE d2 TEMPLATE template0 LOCALE_PROVIDER builtin BUILTIN_LOCALE 'PG_UNICODE_FAST'
----
ERROR 0A000: the collation pg_unicode_fast is not supported
HINT: Use pg_c_utf8, or the locale C.UTF-8. They have the same order, but map no letter to several.

CREATE DATABASE d3 TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en' ICU_RULES '&a < g'
----
ERROR 0A000: ICU_RULES &a < g of a database is not supported
POSITION: 17
HINT: Leave it out.

CREATE TABLE a1 (a text STORAGE EXTERNAL)
----
ERROR 0A000: STORAGE in the definition of a column is not supported
POSITION: 25
HINT: Leave it out: large values are stored apart by themselves.

CREATE TABLE a2 (a text STORAGE DEFAULT COMPRESSION pglz NOT NULL)
----
ERROR 0A000: STORAGE in the definition of a column is not supported
POSITION: 25
HINT: Leave it out: large values are stored apart by themselves.

ALTER TABLE t ADD c text STORAGE MAIN
----
ERROR 0A000: STORAGE in the definition of a column is not supported
POSITION: 26
HINT: Leave it out: large values are stored apart by themselves.

ALTER TABLE t ALTER b SET STATISTICS DEFAULT
----
ERROR 0A000: SET STATISTICS DEFAULT is not supported
POSITION: 38
HINT: Use SET STATISTICS -1, which means the same.

ALTER TABLE t SET ACCESS METHOD DEFAULT
----
ERROR 0A000: SET ACCESS METHOD DEFAULT is not supported
POSITION: 33
HINT: Leave it out: all tables are stored in the same way.

CREATE TABLE a3 (a int4range, r int4range, PRIMARY KEY (a, r WITHOUT OVERLAPS))
----
ERROR 0A000: WITHOUT OVERLAPS is not supported
POSITION: 62
HINT: Use EXCLUDE USING gist (key WITH =, period WITH &&).

CREATE TABLE a4 (a int4range, r int4range, FOREIGN KEY (a, PERIOD r) REFERENCES a3 (a, PERIOD r))
----
ERROR 0A000: PERIOD in a foreign key is not supported
POSITION: 60
HINT: Check the periods in a constraint trigger.

ALTER TABLE a3 ADD UNIQUE (r, a WITHOUT OVERLAPS)
----
ERROR 0A000: WITHOUT OVERLAPS is not supported
POSITION: 33
HINT: Use EXCLUDE USING gist (key WITH =, period WITH &&).

CREATE TABLE a5 (a int CHECK (a > 0) NOT ENFORCED)
----
ERROR 0A000: NOT ENFORCED is not supported
POSITION: 31
HINT: Leave the constraint out.

CREATE TABLE a6 (a int CHECK (a > 0) ENFORCED, b int REFERENCES s ENFORCED, CHECK (a > 1) ENFORCED, FOREIGN KEY (a) REFERENCES s DEFERRABLE ENFORCED)
----
CREATE TABLE

CREATE TABLE a7 (a int REFERENCES s NOT ENFORCED)
----
ERROR 0A000: NOT ENFORCED is not supported
HINT: Leave the constraint out.

ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (a) REFERENCES s NOT ENFORCED
----
ERROR 0A000: NOT ENFORCED is not supported
HINT: Leave the constraint out.

ALTER TABLE t ADD CONSTRAINT g FOREIGN KEY (a) REFERENCES s NOT VALID NOT ENFORCED
----
ERROR 0A000: NOT ENFORCED is not supported
POSITION: 71
HINT: Leave the constraint out.

ALTER TABLE t ADD CONSTRAINT h CHECK (a > 0) NOT VALID NOT ENFORCED
----
ERROR 0A000: NOT ENFORCED is not supported
POSITION: 56
HINT: Leave the constraint out.

ALTER TABLE a6 ALTER CONSTRAINT a6_b_fkey NOT ENFORCED
----
ERROR 0A000: NOT ENFORCED is not supported
HINT: Leave the constraint out.

ALTER TABLE a6 ALTER CONSTRAINT a6_b_fkey ENFORCED
----
ERROR 0A000: ALTER CONSTRAINT ... ENFORCED is not supported
POSITION: 33
HINT: Every foreign key is enforced.

CREATE TABLE a8 (a int CONSTRAINT n NOT NULL, b int, CONSTRAINT m NOT NULL b, c int NOT NULL NO INHERIT)
----
CREATE TABLE

ALTER TABLE a8 ALTER CONSTRAINT n NO INHERIT
----
ERROR 0A000: ALTER CONSTRAINT ... INHERIT is not supported
POSITION: 35
HINT: Leave it out: a partition has all constraints of its parent.

ALTER TABLE a8 ALTER CONSTRAINT n INHERIT
----
ERROR 0A000: ALTER CONSTRAINT ... INHERIT is not supported
POSITION: 35
HINT: Leave it out: a partition has all constraints of its parent.

CREATE TABLE a9 (a int, b int GENERATED ALWAYS AS (a) STORED)
----
CREATE TABLE

ALTER TABLE a9 ALTER b SET EXPRESSION AS (a + 1)
----
ERROR 0A000: SET EXPRESSION is not supported
POSITION: 24
HINT: Drop the column, and add it with the new expression.

CREATE TABLE b3 (a int) WITH (autovacuum_vacuum_max_threshold = 5, vacuum_max_eager_freeze_failure_rate = 0.1)
----
ERROR 0A000: vacuum_max_eager_freeze_failure_rate is not supported
HINT: Leave it out.

INSERT INTO s VALUES (1, 'a') RETURNING old.a, new.a
----
ERROR 0A000: OLD or NEW in RETURNING is not supported
POSITION: 41
HINT: Bare names give the new values. Join the table to itself for the old ones.

UPDATE s SET b = 'b' RETURNING old.*, new
----
ERROR 0A000: OLD or NEW in RETURNING is not supported
POSITION: 32
HINT: Bare names give the new values. Join the table to itself for the old ones.

DELETE FROM s RETURNING WITH (OLD AS o, NEW AS n) o.a
----
ERROR 0A000: RETURNING WITH (OLD, NEW) is not supported
POSITION: 25
HINT: Join the table to itself for the old values.

MERGE INTO s USING t ON s.a = t.a WHEN NOT MATCHED BY SOURCE THEN DELETE
----
ERROR 0A000: WHEN NOT MATCHED BY SOURCE is not supported
POSITION: 40
HINT: Use UPDATE or DELETE with NOT EXISTS.

MERGE INTO s USING t ON s.a = t.a WHEN NOT MATCHED BY TARGET THEN DO NOTHING
----
ERROR 0A000: WHEN NOT MATCHED BY TARGET is not supported
POSITION: 52
HINT: Leave BY TARGET out, which means the same.

MERGE INTO s USING t ON s.a = t.a WHEN MATCHED THEN DELETE RETURNING merge_action(), s.a
----
ERROR 0A000: RETURNING in MERGE is not supported
POSITION: 60
HINT: Use INSERT ... ON CONFLICT ... RETURNING.

WITH m AS (MERGE INTO s USING t ON s.a = t.a WHEN MATCHED THEN DELETE RETURNING s.a) TABLE m
----
ERROR 0A000: MERGE not supported in WITH query
HINT: Run it as a statement of its own.

CREATE VIEW v AS TABLE s
----
CREATE VIEW

MERGE INTO v USING t ON v.a = t.a WHEN MATCHED THEN DELETE
----
ERROR 0A000: MERGE into a view is not supported
POSITION: 12
HINT: Name a table.

ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO PUBLIC
----
ERROR 0A000: ON LARGE OBJECTS is not supported
POSITION: 42
HINT: Use a column of the type bytea.

COPY s FROM STDIN (DEFAULT 'x')
----
ERROR 0A000: the option DEFAULT of COPY is not supported
HINT: Leave it out.

COPY s FROM STDIN (ON_ERROR ignore)
----
ERROR 0A000: the option ON_ERROR of COPY is not supported
HINT: Leave it out.

COPY s FROM STDIN (ON_ERROR ignore, REJECT_LIMIT 1)
----
ERROR 0A000: the option ON_ERROR of COPY is not supported
HINT: Leave it out.

COPY s FROM STDIN (LOG_VERBOSITY verbose)
----
ERROR 0A000: the option LOG_VERBOSITY of COPY is not supported
HINT: Leave it out.

COPY s FROM STDIN (FORMAT csv, FORCE_NULL *, FORCE_NOT_NULL *)
----
ERROR 0A000: FORCE_NULL * is not supported
HINT: List the columns.

EXPLAIN (GENERIC_PLAN) SELECT $1::int
----
ERROR 0A000: the option GENERIC_PLAN of EXPLAIN is not supported
HINT: Leave it out.

EXPLAIN (MEMORY) SELECT 1
----
ERROR 0A000: the option MEMORY of EXPLAIN is not supported
HINT: Leave it out.

EXPLAIN (ANALYZE, SERIALIZE text) SELECT 1
----
ERROR 0A000: the option SERIALIZE of EXPLAIN is not supported
HINT: Leave it out.

VACUUM (BUFFER_USAGE_LIMIT '1MB', PROCESS_MAIN, SKIP_DATABASE_STATS) s
----
ERROR 0A000: the option BUFFER_USAGE_LIMIT of VACUUM is not supported
HINT: Leave it out.

VACUUM (ONLY_DATABASE_STATS)
----
ERROR 0A000: the option ONLY_DATABASE_STATS of VACUUM is not supported
HINT: Leave it out.

ANALYZE ONLY p
----
ERROR 0A000: ONLY or * in VACUUM and ANALYZE is not supported
POSITION: 9
HINT: Name the table alone; its partitions are analyzed with it.

VACUUM ONLY s
----
ERROR 0A000: ONLY or * in VACUUM and ANALYZE is not supported
POSITION: 8
HINT: Name the table alone; its partitions are analyzed with it.

ANALYZE s *
----
ERROR 0A000: ONLY or * in VACUUM and ANALYZE is not supported
POSITION: 9
HINT: Name the table alone; its partitions are analyzed with it.

CREATE PUBLICATION u1 FOR TABLE a9 WITH (publish_generated_columns = stored)
----
ERROR 0A000: publish_generated_columns is not supported
HINT: Leave it out, and let the subscriber compute these columns.

CREATE PUBLICATION u2 FOR TABLE a9 WITH (publish_generated_columns = none)
----
ERROR 0A000: publish_generated_columns is not supported
HINT: Leave it out, and let the subscriber compute these columns.

SET createrole_self_grant = 'set'
----
ERROR 0A000: the setting "createrole_self_grant" is not supported
HINT: Leave it out.

DO $$ DECLARE x s.a%TYPE[]; y s%ROWTYPE[]; BEGIN END $$
----
ERROR 0A000: an array of %TYPE or %ROWTYPE is not supported
HINT: Name the type.
CONTEXT: compilation of PL/pgSQL function "inline_code_block" near line 1

DO $$ DECLARE x oid; BEGIN GET DIAGNOSTICS x = PG_ROUTINE_OID; END $$
----
ERROR 0A000: PG_ROUTINE_OID is not supported
HINT: Cast the routine's name and types to regprocedure.
CONTEXT: compilation of PL/pgSQL function "inline_code_block" near line 1

SELECT 0o17
----
ERROR 0A000: an octal literal is not supported
POSITION: 8
HINT: Write the number in plain decimal digits.

SELECT 0b101
----
ERROR 0A000: a binary literal is not supported
POSITION: 8
HINT: Write the number in plain decimal digits.

SELECT any_value(a) FILTER (WHERE true), 1 FROM t
----
ERROR 0A000: function any_value is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

SELECT any_value(a) OVER () FROM t
----
ERROR 0A000: function any_value is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.

INSERT INTO s VALUES (2) RETURNING new
----
ERROR 0A000: OLD or NEW in RETURNING is not supported
POSITION: 36
HINT: Bare names give the new values. Join the table to itself for the old ones.

CREATE TABLE c1 (a int GENERATED ALWAYS AS (1), b text CHECK (b IS JSON) NOT ENFORCED)
----
ERROR 0A000: NOT ENFORCED is not supported
POSITION: 74
HINT: Leave the constraint out.

CREATE FUNCTION f(j jsonb) RETURNS text RETURN json_value(j, '$' DEFAULT 'x' ON EMPTY)
----
ERROR 0A000: JSON_VALUE of SQL/JSON is not supported
HINT: Use the functions json_build_*, json_agg and jsonb_path_*.
CONTEXT: SQL function "f"

DO $$ BEGIN IF now() AT LOCAL IS NULL THEN END IF; END $$
----
ERROR 0A000: AT LOCAL is not supported
HINT: Use AT TIME ZONE current_setting('TimeZone').
CONTEXT: SQL expression "now() AT LOCAL IS NULL"
PL/pgSQL function inline_code_block line 1 at IF
