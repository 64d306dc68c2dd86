-- DROP follows the graph of dependencies
CREATE SCHEMA s; CREATE TABLE s.p (id serial PRIMARY KEY, u int UNIQUE, i int GENERATED ALWAYS AS IDENTITY, CHECK (u > id)); CREATE TABLE c (a int REFERENCES s.p, b int REFERENCES s.p (u), n int DEFAULT nextval('s.p_id_seq')); CREATE VIEW v AS SELECT u FROM s.p; CREATE VIEW w AS SELECT * FROM v
----
CREATE SCHEMA
CREATE TABLE
CREATE TABLE
CREATE VIEW
CREATE VIEW

DROP TABLE s.p
----
ERROR 2BP01: cannot drop table s.p because other objects depend on it
DETAIL: default value for column n of table c depends on sequence s.p_id_seq
constraint c_a_fkey on table c depends on table s.p
constraint c_b_fkey on table c depends on table s.p
view v depends on table s.p
view w depends on view v
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP SEQUENCE s.p_i_seq
----
ERROR 2BP01: cannot drop sequence s.p_i_seq because column i of table s.p requires it
HINT: You can drop column i of table s.p instead.

ALTER TABLE s.p DROP CONSTRAINT p_pkey
----
ERROR 2BP01: cannot drop constraint p_pkey on table s.p because other objects depend on it
DETAIL: constraint c_a_fkey on table c depends on index s.p_pkey
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE s.p DROP COLUMN u
----
ERROR 2BP01: cannot drop column u of table s.p because other objects depend on it
DETAIL: constraint c_b_fkey on table c depends on column u of table s.p
view v depends on column u of table s.p
view w depends on view v
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE s.p ALTER u TYPE bigint
----
ERROR 0A000: cannot alter type of a column used by a view or rule
DETAIL: view v depends on column u of table s.p
HINT: Drop the view, and create it again afterwards.

-- A sequence keeps its OID, by which defaults name it
ALTER SEQUENCE s.p_id_seq RESTART WITH 5; INSERT INTO c DEFAULT VALUES RETURNING n
----
ALTER SEQUENCE
n
5
INSERT 0 1

ALTER TABLE s.p DROP COLUMN id CASCADE
----
NOTICE: drop cascades to 2 other objects
ALTER TABLE

DROP SCHEMA s CASCADE
----
NOTICE: drop cascades to 4 other objects
DROP SCHEMA

-- DROP OWNED takes a schema with the role's objects in it
CREATE ROLE tenant; CREATE SCHEMA own AUTHORIZATION tenant; SET ROLE tenant; CREATE TYPE own.e AS ENUM ('x'); CREATE TABLE own.t (id serial, e own.e); RESET ROLE; DROP OWNED BY tenant; SELECT to_regnamespace('own')
----
CREATE ROLE
CREATE SCHEMA
SET
CREATE TYPE
CREATE TABLE
RESET
DROP OWNED
to_regnamespace
NULL
SELECT 1

-- Privileges on a column go with it
CREATE TABLE staff (name text, pay int); GRANT SELECT (name) ON staff TO tenant; ALTER TABLE staff DROP COLUMN name; SET ROLE tenant; SELECT count(*) FROM staff
----
CREATE TABLE
GRANT
ALTER TABLE
SET
ERROR 42501: permission denied for table staff

-- Names as the catalog reads and writes them
CREATE TABLE k ("time" int, v varchar(5) DEFAULT NULL); CREATE INDEX ki ON k ("time"); SELECT pg_get_indexdef('postgres.public.ki'::regclass), pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'k'::regclass
----
CREATE TABLE
CREATE INDEX
pg_get_indexdef | pg_get_expr
CREATE INDEX ki ON public.k USING btree ("time") | NULL::character varying
SELECT 1

SELECT to_regclass('other.public.k')
----
ERROR 0A000: cross-database references are not implemented: "other.public.k"

SELECT name, abbrev, utc_offset, is_dst FROM pg_timezone_names WHERE name = 'Asia/Tokyo'
----
name | abbrev | utc_offset | is_dst
Asia/Tokyo | JST | 09:00:00 | f
SELECT 1

-- A foreign key needs the last unique index over its parent's columns.
CREATE TABLE twice (id int PRIMARY KEY, up int REFERENCES twice (id)); CREATE UNIQUE INDEX twice_again ON twice (id)
----
CREATE TABLE
CREATE INDEX

-- differs: PostgreSQL ties a foreign key to the index that served it first.
ALTER TABLE twice DROP CONSTRAINT twice_pkey
----
ALTER TABLE
---- PostgreSQL
ERROR 2BP01

-- Quorate only from here on: PostgreSQL still has the primary key.
INSERT INTO twice VALUES (1, 2)
----
ERROR 23503: insert or update on table "twice" violates foreign key constraint "twice_up_fkey"
DETAIL: Key (up)=(2) is not present in table "twice".

DROP INDEX twice_again
----
ERROR 2BP01: cannot drop index twice_again because other objects depend on it
DETAIL: constraint twice_up_fkey on table twice depends on index twice_again
HINT: Use DROP ... CASCADE to drop the dependent objects too.
