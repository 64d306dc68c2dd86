-- The objects of CREATE STATISTICS, and other statements that change no result.
CREATE SCHEMA app; CREATE TABLE message (team int, channel int, body text, extra json); CREATE VIEW seen AS SELECT 1 AS team;
CREATE VIEW objects AS SELECT pg_get_statisticsobjdef(oid) AS definition, stxkeys, stxkind, stxstattarget, pg_get_expr(stxexprs, stxrelid) AS computed,
  pg_statistics_obj_is_visible(oid) AS visible, obj_description(oid, 'pg_statistic_ext') AS comment FROM pg_statistic_ext
----
CREATE SCHEMA
CREATE TABLE
CREATE VIEW
CREATE VIEW

-- differs: a notice says that plans do not use it
CREATE STATISTICS place ON channel, team FROM message
----
NOTICE: statistics object "place" is only recorded: plans do not use it
CREATE STATISTICS
---- PostgreSQL
CREATE STATISTICS

SET client_min_messages = warning; CREATE STATISTICS IF NOT EXISTS place ON team, body FROM message;
CREATE STATISTICS app.words (mcv, ndistinct) ON lower(body), (team + 1), (channel) FROM message; CREATE STATISTICS size ON length(body) FROM message;
ALTER STATISTICS place SET STATISTICS 500; ALTER STATISTICS size SET STATISTICS 0; COMMENT ON STATISTICS place IS 'where'; SELECT * FROM objects ORDER BY 1
----
SET
CREATE STATISTICS
CREATE STATISTICS
CREATE STATISTICS
ALTER STATISTICS
ALTER STATISTICS
COMMENT
definition | stxkeys | stxkind | stxstattarget | computed | visible | comment
CREATE STATISTICS app.words (ndistinct, mcv) ON channel, lower(body), (team + 1) FROM message | 2 | {d,m,e} | -1 | lower(body), (team + 1) | f | NULL
CREATE STATISTICS public.place ON team, channel FROM message | 1 2 | {d,f,m} | 500 | NULL | t | where
CREATE STATISTICS public.size ON length(body) FROM message |  | {e} | 0 | length(body) | t | NULL
SELECT 3

SELECT pg_get_statisticsobjdef_columns(oid), pg_get_statisticsobjdef_expressions(oid), pg_get_statisticsobjdef(0) FROM pg_statistic_ext ORDER BY stxname
----
pg_get_statisticsobjdef_columns | pg_get_statisticsobjdef_expressions | pg_get_statisticsobjdef
team, channel | NULL | NULL
length(body) | {length(body)} | NULL
channel, lower(body), (team + 1) | {lower(body),"(team + 1)"} | NULL
SELECT 3

CREATE STATISTICS place ON team, body FROM message
----
ERROR 42710: statistics object "place" already exists

CREATE STATISTICS s ON team FROM message
----
ERROR 42P17: extended statistics require at least 2 columns

CREATE STATISTICS s ON team, team FROM message
----
ERROR 42701: duplicate column name in statistics definition

CREATE STATISTICS s ON team, missing FROM message
----
ERROR 42703: column "missing" does not exist
POSITION: 30

CREATE STATISTICS s ON team, extra FROM message
----
ERROR 0A000: a value of type json in multivariate statistics is not supported
POSITION: 30
HINT: Use values that have an order.

CREATE STATISTICS s (other) ON team, body FROM message
----
ERROR 42601: unrecognized statistics kind "other"

CREATE STATISTICS s (mcv) ON (team + 1) FROM message
----
ERROR 0A000: when building statistics on a single expression, statistics kinds may not be specified
HINT: Leave the kinds out.

CREATE STATISTICS s ON team, (team + 1) FROM seen
----
ERROR 42809: cannot define statistics for relation "seen"
POSITION: 46

ALTER STATISTICS missing SET STATISTICS 1
----
ERROR 42704: statistics object "missing" does not exist

ALTER STATISTICS place SET STATISTICS -2
----
ERROR 22023: statistics target -2 is too low

-- They follow renames, are copied by LIKE, and go with their columns and tables.
ALTER TABLE message RENAME body TO content; ALTER TABLE message ALTER team TYPE bigint; ALTER STATISTICS app.words RENAME TO terms;
ALTER STATISTICS size SET SCHEMA app; CREATE TABLE archive (id int, LIKE message INCLUDING ALL); SELECT definition, stxkeys, comment FROM objects ORDER BY 1
----
ALTER TABLE
ALTER TABLE
ALTER STATISTICS
ALTER STATISTICS
CREATE TABLE
definition | stxkeys | comment
CREATE STATISTICS app.size ON length(content) FROM message |  | NULL
CREATE STATISTICS app.terms (ndistinct, mcv) ON channel, lower(content), (team + 1) FROM message | 2 | NULL
CREATE STATISTICS public.archive_channel_expr_expr_stat (ndistinct, mcv) ON channel, lower(content), (team + 1) FROM archive | 3 | NULL
CREATE STATISTICS public.archive_expr_stat ON length(content) FROM archive |  | NULL
CREATE STATISTICS public.archive_team_channel_stat ON team, channel FROM archive | 2 3 | where
CREATE STATISTICS public.place ON team, channel FROM message | 1 2 | where
SELECT 6

ALTER TABLE archive ALTER content TYPE int USING 1
----
ERROR 42883: function lower(integer) does not exist
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

ALTER TABLE message DROP content; DROP TABLE archive; SELECT definition FROM objects
----
ALTER TABLE
DROP TABLE
definition
CREATE STATISTICS public.place ON team, channel FROM message
SELECT 1

CREATE TEMP TABLE draft (a int, b int); CREATE STATISTICS drafts ON a, b FROM draft; DROP STATISTICS drafts; DROP STATISTICS IF EXISTS drafts, nowhere.s
----
CREATE TABLE
CREATE STATISTICS
DROP STATISTICS
DROP STATISTICS

CREATE STATISTICS public.drafts ON a, b FROM draft; ALTER STATISTICS public.drafts SET STATISTICS 5; DROP STATISTICS public.drafts
----
CREATE STATISTICS
ALTER STATISTICS
DROP STATISTICS

-- Rights.
CREATE INDEX by_team ON message (team, (channel + 1)); CREATE INDEX few ON message (team) WHERE team > 0; INSERT INTO message VALUES (1, 2);
CREATE ROLE guest; GRANT CREATE ON SCHEMA public TO guest; SET ROLE guest
----
CREATE INDEX
CREATE INDEX
INSERT 0 1
CREATE ROLE
GRANT
SET

CREATE STATISTICS s ON team, channel FROM message
----
ERROR 42501: must be owner of table message

ALTER STATISTICS place SET STATISTICS 1
----
ERROR 42501: must be owner of statistics object place

DROP STATISTICS place
----
ERROR 42501: must be owner of statistics object place

CLUSTER message USING by_team
----
ERROR 42501: must be owner of table message

CHECKPOINT
----
ERROR 42501: must be superuser or have privileges of pg_checkpoint to do CHECKPOINT

REINDEX SCHEMA public
----
ERROR 42501: must be owner of schema public

RESET ROLE; ALTER STATISTICS place OWNER TO guest; GRANT pg_checkpoint TO guest; SET ROLE guest; CHECKPOINT; DROP STATISTICS place; RESET ROLE
----
RESET
ALTER STATISTICS
GRANT ROLE
SET
CHECKPOINT
DROP STATISTICS
RESET

-- CLUSTER, REINDEX and the like check their names.
CLUSTER message USING by_team; CLUSTER by_team ON message; CLUSTER (VERBOSE off) message; ALTER TABLE message CLUSTER ON by_team;
ALTER TABLE message SET WITHOUT CLUSTER; ALTER INDEX by_team ALTER COLUMN 2 SET STATISTICS 100; ALTER INDEX by_team SET TABLESPACE pg_default;
CREATE SEQUENCE ticket; ALTER SEQUENCE ticket SET LOGGED
----
CLUSTER
CLUSTER
CLUSTER
ALTER TABLE
ALTER TABLE
ALTER INDEX
ALTER INDEX
CREATE SEQUENCE
ALTER SEQUENCE

ALTER INDEX by_team SET TABLESPACE "pg_default"; REINDEX (TABLESPACE pg_default) INDEX by_team; REINDEX (VERBOSE off, TABLESPACE "pg_default") TABLE message
----
ALTER INDEX
REINDEX
REINDEX

-- The index that CLUSTER names is marked, also after it is rebuilt. A copy of the table has no mark.
CREATE VIEW marked AS SELECT string_agg(indexrelid::regclass::text, ' ') AS name FROM pg_index WHERE indisclustered;
TABLE marked; CLUSTER message USING by_team; TABLE marked; CREATE TABLE draft (LIKE message INCLUDING INDEXES)
----
CREATE VIEW
name
NULL
SELECT 1
CLUSTER
name
by_team
SELECT 1
CREATE TABLE

REINDEX INDEX CONCURRENTLY by_team
----
REINDEX

TABLE marked; ALTER TABLE message SET WITHOUT CLUSTER; TABLE marked; DROP TABLE draft; DROP VIEW marked
----
name
by_team
SELECT 1
ALTER TABLE
name
NULL
SELECT 1
DROP TABLE
DROP VIEW

BEGIN READ ONLY; CHECKPOINT; COMMIT
----
BEGIN
CHECKPOINT
COMMIT

CLUSTER
----
CLUSTER

CLUSTER message USING missing
----
ERROR 42704: index "missing" for table "message" does not exist

CLUSTER message USING few
----
ERROR 0A000: cannot cluster on partial index "few"
HINT: Name an ordered index of all rows.

CLUSTER seen
----
ERROR 42809: "seen" is not a table or materialized view
POSITION: 9

ALTER TABLE message CLUSTER ON seen
----
ERROR 42809: "seen" is not an index for table "message"

ALTER INDEX by_team ALTER COLUMN 1 SET STATISTICS 100
----
ERROR 0A000: cannot alter statistics on a non-expression column of index "by_team"
HINT: Alter statistics on table column instead.

REINDEX SCHEMA missing
----
ERROR 3F000: schema "missing" does not exist

REINDEX DATABASE other
----
ERROR 0A000: can only reindex the currently open database
HINT: Connect to it.

SELECT 1; REINDEX SCHEMA public
----
?column?
1
SELECT 1
ERROR 25001: REINDEX SCHEMA cannot run inside a transaction block

REINDEX SCHEMA public
----
REINDEX

REINDEX SYSTEM postgres
----
REINDEX

REINDEX DATABASE postgres
----
REINDEX

-- vacuumdb and reindexdb name the system tables one by one.
VACUUM (ANALYZE) pg_catalog.pg_default_acl
----
VACUUM

ANALYZE pg_class, message; REINDEX TABLE information_schema.sql_implementation_info
----
ANALYZE
REINDEX

SET enable_seqscan = off; SELECT team, channel FROM message WHERE team = 1
----
SET
team | channel
1 | 2
SELECT 1

-- differs: a notice says what was not done
RESET client_min_messages; CHECKPOINT; CLUSTER message USING by_team
----
RESET
NOTICE: no checkpoint is taken: commits are already durable, and each node shortens its log by itself
CHECKPOINT
NOTICE: no rows are moved: a table is always stored in the order of its primary key
CLUSTER
---- PostgreSQL
RESET
CHECKPOINT
CLUSTER
