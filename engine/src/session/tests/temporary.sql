-- A temporary table hides a permanent one, for its session alone
a:
CREATE TABLE t (a int); INSERT INTO t VALUES (0)
----

SELECT a FROM t
----

CREATE TEMP TABLE t (id serial PRIMARY KEY, a int); INSERT INTO t (a) VALUES (1)
----

SELECT a FROM t
----

SELECT relpersistence, relnamespace = pg_my_temp_schema() AS own FROM pg_class WHERE relname IN ('t', 't_pkey', 't_id_seq') ORDER BY 1
----

b:
SELECT a FROM t
----

SELECT * FROM pg_temp.t
----

a:
CREATE VIEW v AS SELECT a FROM pg_temp.t; SELECT * FROM v
----

CREATE TABLE child (id int REFERENCES t)
----

CREATE TEMP TABLE public.u (a int)
----

ALTER TABLE t SET SCHEMA public
----

BEGIN; INSERT INTO t (a) VALUES (2); PREPARE TRANSACTION 'p'
----

-- DISCARD TEMP is undone with its transaction
BEGIN; DISCARD TEMP; SELECT a FROM t; ROLLBACK; SELECT a FROM t
----

DISCARD TEMP
----

SELECT a FROM t
----

-- ON COMMIT
CREATE TEMP TABLE emptied (a int UNIQUE) ON COMMIT DELETE ROWS
----

BEGIN; INSERT INTO emptied VALUES (1); SELECT count(*) FROM emptied; COMMIT; INSERT INTO emptied VALUES (1)
----

SELECT count(*) FROM emptied
----

BEGIN; CREATE TEMP TABLE dropped ON COMMIT DROP AS SELECT 7 AS a; SELECT a FROM dropped; COMMIT; SELECT to_regclass('dropped')
----

CREATE TABLE kept (a int) ON COMMIT DROP
----

-- The schema is made again after a rollback
b:
BEGIN; CREATE TEMP SEQUENCE s; ROLLBACK; CREATE TEMP SEQUENCE s START 5; SELECT nextval('s')
----

-- The right is TEMPORARY on the database
CREATE ROLE guest; SET ROLE guest; CREATE TEMP TABLE own (a int); CREATE INDEX ON own (a); INSERT INTO pg_temp.own VALUES (1); RESET ROLE
----

REVOKE TEMPORARY ON DATABASE postgres FROM PUBLIC; SET ROLE guest; CREATE TEMP TABLE more (a int)
----

-- UNLOGGED is only shown
CREATE UNLOGGED TABLE fast (a int); SELECT relpersistence FROM pg_class WHERE relname = 'fast'; ALTER TABLE fast SET LOGGED; SELECT relpersistence FROM pg_class WHERE relname = 'fast'
----

CREATE DATABASE other
----

DROP DATABASE other WITH (FORCE)
----
