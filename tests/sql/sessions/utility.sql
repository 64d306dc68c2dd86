-- SELECT INTO makes a table.
SELECT 1 AS a, 'x' AS b INTO made
----
SELECT 1

SELECT * FROM made
----
a | b
1 | x
SELECT 1

SELECT a INTO made_too FROM made UNION ALL SELECT 2
----
SELECT 2

SELECT count(*) FROM made_too
----
count
2
SELECT 1

SELECT 1 INTO made
----
ERROR 42P07: relation "made" already exists
POSITION: 15

-- What dumps and frameworks make sure of.
CREATE EXTENSION IF NOT EXISTS plpgsql
----
NOTICE: extension "plpgsql" already exists, skipping
CREATE EXTENSION

CREATE EXTENSION plpgsql
----
ERROR 42710: extension "plpgsql" already exists
POSITION: 18

CREATE EXTENSION postgis
----
ERROR 0A000: extension "postgis" is not supported
POSITION: 18
HINT: These extensions are built in: bloom, btree_gin, btree_gist, citext, fuzzystrmatch, hstore, ltree, pg_stat_statements, pg_trgm, pgcrypto, plpgsql, unaccent, uuid-ossp, vector.

-- Plans as JSON, and of prepared statements.
EXPLAIN (VERBOSE, FORMAT JSON) SELECT 1
----
QUERY PLAN
[
  {
    "Plan": {
      "Node Type": "Project",
      "Startup Cost": 0.00,
      "Total Cost": 0.04,
      "Plan Rows": 1,
      "Plan Width": 4,
      "Output": ["1"],
      "Plans": [
        {
          "Node Type": "Result",
          "Startup Cost": 0.00,
          "Total Cost": 0.02,
          "Plan Rows": 1,
          "Plan Width": 0
        }
      ]
    }
  }
]
EXPLAIN

PREPARE by_a AS SELECT b FROM made WHERE a = $1
----
PREPARE

EXPLAIN (COSTS OFF) EXECUTE by_a(1)
----
QUERY PLAN
Project
  ->  Seq Scan on made
        Filter: (a = $1)
        At Leaseholders: filter (if the scan is long)
EXPLAIN

EXPLAIN (VERBOSE, COSTS OFF, FORMAT JSON) EXECUTE by_a(1)
----
QUERY PLAN
[
  {
    "Plan": {
      "Node Type": "Project",
      "Output": ["b"],
      "Plans": [
        {
          "Node Type": "Seq Scan",
          "Relation Name": "made",
          "Alias": "made",
          "Filter": "(a = $1)",
          "At Leaseholders": "filter (if the scan is long)"
        }
      ]
    }
  }
]
EXPLAIN

EXPLAIN (COSTS OFF, FORMAT JSON) SELECT m.a, (SELECT max(a) FROM made) FROM made AS m LEFT JOIN made_too AS t ON t.a = m.a ORDER BY m.a
----
QUERY PLAN
[
  {
    "Plan": {
      "Node Type": "Sort",
      "Sort Key": ["m.a"],
      "Plans": [
        {
          "Node Type": "Project",
          "Plans": [
            {
              "Node Type": "Hash Join",
              "Join Type": "Left",
              "Hash Cond": "(m.a = t.a)",
              "Plans": [
                {
                  "Node Type": "Seq Scan",
                  "Relation Name": "made",
                  "Alias": "m"
                },
                {
                  "Node Type": "Seq Scan",
                  "Relation Name": "made_too",
                  "Alias": "t"
                }
              ]
            }
          ]
        },
        {
          "Node Type": "InitPlan 1",
          "Plans": [
            {
              "Node Type": "Aggregate",
              "Plans": [
                {
                  "Node Type": "Seq Scan",
                  "Relation Name": "made",
                  "Alias": "made",
                  "Filter": "(a IS NOT NULL)",
                  "At Leaseholders": "filter, aggregate"
                }
              ]
            }
          ]
        }
      ]
    }
  }
]
EXPLAIN

EXPLAIN EXECUTE none(1)
----
ERROR 26000: prepared statement "none" does not exist

EXPLAIN (FORMAT nix) SELECT 1
----
ERROR 22023: unrecognized value for EXPLAIN option "format": "nix"

-- Parameters without values.
SELECT 1, $1
----
ERROR 42P02: there is no parameter $1
POSITION: 11

PREPARE undecided AS SELECT $1 IS NULL
----
ERROR 42P18: could not determine data type of parameter $1

PREPARE gap AS SELECT $2::int
----
ERROR 42P18: could not determine data type of parameter $1

-- differs: Quorate infers the type of the parameter from its later use.
PREPARE decided AS SELECT a FROM made WHERE $1 IS NULL OR a = $1; EXECUTE decided(NULL); EXECUTE decided(2)
----
PREPARE
a
1
SELECT 1
a
SELECT 0
---- PostgreSQL
ERROR 42P08

-- Locks of tables.
LOCK TABLE made IN ACCESS SHARE MODE
----
ERROR 25P01: LOCK TABLE can only be used in transaction blocks

BEGIN; LOCK made IN ROW EXCLUSIVE MODE
----
BEGIN
LOCK TABLE

b:
SET lock_timeout = '20ms'; INSERT INTO made VALUES (5, 'y')
----
SET
INSERT 0 1

ALTER TABLE made ADD c int
----
ERROR 55P03: canceling statement due to lock timeout

DROP TABLE made
----
ERROR 55P03: canceling statement due to lock timeout

a:
COMMIT
----
COMMIT

b:
ALTER TABLE made ADD c int
----
ALTER TABLE

a:
BEGIN; LOCK TABLE made
----
BEGIN
LOCK TABLE

ROLLBACK; CREATE ROLE logger; GRANT INSERT ON made TO logger
----
ROLLBACK
CREATE ROLE
GRANT

BEGIN; SET ROLE logger; LOCK made IN ROW EXCLUSIVE MODE; LOCK made IN SHARE MODE
----
BEGIN
SET
LOCK TABLE
ERROR 42501: permission denied for table made

ROLLBACK; BEGIN; CREATE VIEW made_seen AS SELECT * FROM made; ALTER VIEW made_seen OWNER TO logger; LOCK made_seen
----
ROLLBACK
BEGIN
CREATE VIEW
ALTER VIEW
ERROR 42501: permission denied for table made

ROLLBACK; BEGIN; CREATE VIEW made_seen WITH (security_invoker) AS SELECT * FROM made; GRANT ALL ON made_seen TO logger; SET ROLE logger; LOCK made_seen
----
ROLLBACK
BEGIN
CREATE VIEW
GRANT
SET
ERROR 42501: permission denied for table made

ROLLBACK; BEGIN; LOCK TABLE made, none IN ACCESS SHARE MODE
----
ROLLBACK
BEGIN
ERROR 42P01: relation "none" does not exist
POSITION: 35

ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; LOCK TABLE made, made_too IN ACCESS SHARE MODE NOWAIT; COMMIT
----
ROLLBACK
BEGIN
LOCK TABLE
COMMIT

-- Listings need no rights, and no search path.
-- Quorate only: PostgreSQL has no SHOW TABLES or SHOW DATABASES.
CREATE SCHEMA "it's" AUTHORIZATION logger; SET ROLE logger; SET search_path = "it's";
CREATE TABLE t (id serial); CREATE VIEW v AS TABLE t; INSERT INTO t VALUES (1), (2); ANALYZE t;
SET search_path = ''; SHOW TABLES FROM "it's"; SHOW DATABASES
----
CREATE SCHEMA
SET
SET
CREATE TABLE
CREATE VIEW
INSERT 0 2
ANALYZE
SET
schema_name | table_name | type | owner | estimated_row_count
it's | t | table | logger | 2
it's | t_id_seq | sequence | logger | NULL
it's | v | view | logger | NULL
SELECT 3
database_name | owner
postgres | postgres
SELECT 1

-- Quorate only: PostgreSQL has no SHOW TABLES or SHOW DATABASES.
SHOW TABLES FROM nowhere
----
ERROR 3F000: schema "nowhere" does not exist
