-- A temporary table hides a permanent one, for its session alone
a:
CREATE TABLE t (a int); INSERT INTO t VALUES (0)
----
CREATE TABLE
INSERT 0 1

SELECT a FROM t
----
a
0
SELECT 1

CREATE TEMP TABLE t (id serial PRIMARY KEY, a int); INSERT INTO t (a) VALUES (1)
----
CREATE TABLE
INSERT 0 1

SELECT a FROM t
----
a
1
SELECT 1

SELECT relpersistence, relnamespace = pg_my_temp_schema() AS own FROM pg_class WHERE relname IN ('t', 't_pkey', 't_id_seq') ORDER BY 1
----
relpersistence | own
p | f
t | t
t | t
t | t
SELECT 4

b:
SELECT a FROM t
----
a
0
SELECT 1

SELECT * FROM pg_temp.t
----
ERROR 42P01: relation "pg_temp.t" does not exist
POSITION: 15

a:
CREATE VIEW v AS SELECT a FROM pg_temp.t; SELECT * FROM v
----
NOTICE: view "v" will be a temporary view
CREATE VIEW
a
1
SELECT 1

CREATE TABLE child (id int REFERENCES t)
----
ERROR 42P16: constraints on permanent tables may reference only permanent tables

CREATE TEMP TABLE public.u (a int)
----
ERROR 42P16: cannot create temporary relation in non-temporary schema
POSITION: 19

ALTER TABLE t SET SCHEMA public
----
ERROR 0A000: cannot move objects into or out of temporary schemas
HINT: Use CREATE TABLE ... AS.

BEGIN; INSERT INTO t (a) VALUES (2); PREPARE TRANSACTION 'p'
----
BEGIN
INSERT 0 1
ERROR 0A000: cannot PREPARE a transaction that has operated on temporary objects
HINT: COMMIT it instead.

-- DISCARD TEMP is undone with its transaction
BEGIN; DISCARD TEMP; SELECT a FROM t; ROLLBACK; SELECT a FROM t
----
BEGIN
DISCARD TEMP
a
0
SELECT 1
ROLLBACK
a
1
SELECT 1

DISCARD TEMP
----
DISCARD TEMP

SELECT a FROM t
----
a
0
SELECT 1

-- ON COMMIT
CREATE TEMP TABLE emptied (a int UNIQUE) ON COMMIT DELETE ROWS
----
CREATE TABLE

BEGIN; INSERT INTO emptied VALUES (1); SELECT count(*) FROM emptied; COMMIT; INSERT INTO emptied VALUES (1)
----
BEGIN
INSERT 0 1
count
1
SELECT 1
COMMIT
INSERT 0 1

SELECT count(*) FROM emptied
----
count
0
SELECT 1

BEGIN; CREATE TEMP TABLE dropped ON COMMIT DROP AS SELECT 7 AS a; SELECT a FROM dropped; COMMIT; SELECT to_regclass('dropped')
----
BEGIN
SELECT 1
a
7
SELECT 1
COMMIT
to_regclass
NULL
SELECT 1

CREATE TABLE kept (a int) ON COMMIT DROP
----
ERROR 42P16: ON COMMIT can only be used on temporary tables

-- The schema is made again after a rollback
b:
BEGIN; CREATE TEMP SEQUENCE s; ROLLBACK; CREATE TEMP SEQUENCE s START 5; SELECT nextval('s')
----
BEGIN
CREATE SEQUENCE
ROLLBACK
CREATE SEQUENCE
nextval
5
SELECT 1

-- The right is TEMPORARY on the database
CREATE ROLE guest; SET ROLE guest; CREATE TEMP TABLE own (a int); CREATE INDEX ON own (a); INSERT INTO pg_temp.own VALUES (1); RESET ROLE
----
CREATE ROLE
SET
CREATE TABLE
CREATE INDEX
INSERT 0 1
RESET

REVOKE TEMPORARY ON DATABASE postgres FROM PUBLIC; SET ROLE guest; CREATE TEMP TABLE more (a int)
----
REVOKE
SET
ERROR 42501: permission denied for database postgres

-- UNLOGGED is only shown
CREATE UNLOGGED TABLE fast (a int); SELECT relpersistence FROM pg_class WHERE relname = 'fast'; ALTER TABLE fast SET LOGGED; SELECT relpersistence FROM pg_class WHERE relname = 'fast'
----
CREATE TABLE
relpersistence
u
SELECT 1
ALTER TABLE
relpersistence
p
SELECT 1

CREATE DATABASE other
----
CREATE DATABASE

DROP DATABASE other WITH (FORCE)
----
DROP DATABASE
