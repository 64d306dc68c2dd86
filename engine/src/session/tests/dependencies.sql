-- DROP follows the graph of dependencies
CREATE SCHEMA s; CREATE TABLE s.p (id serial PRIMARY KEY, u int UNIQUE, i int GENERATED ALWAYS AS IDENTITY, CHECK (u > id)); CREATE TABLE c (a int REFERENCES s.p, b int REFERENCES s.p (u), n int DEFAULT nextval('s.p_id_seq')); CREATE VIEW v AS SELECT u FROM s.p; CREATE VIEW w AS SELECT * FROM v
----

DROP TABLE s.p
----

DROP SEQUENCE s.p_i_seq
----

ALTER TABLE s.p DROP CONSTRAINT p_pkey
----

ALTER TABLE s.p DROP COLUMN u
----

ALTER TABLE s.p ALTER u TYPE bigint
----

-- A sequence keeps its OID, by which defaults name it
ALTER SEQUENCE s.p_id_seq RESTART WITH 5; INSERT INTO c DEFAULT VALUES RETURNING n
----

ALTER TABLE s.p DROP COLUMN id CASCADE
----

DROP SCHEMA s CASCADE
----

-- DROP OWNED takes a schema with the role's objects in it
CREATE ROLE tenant; CREATE SCHEMA own AUTHORIZATION tenant; SET ROLE tenant; CREATE TYPE own.e AS ENUM ('x'); CREATE TABLE own.t (id serial, e own.e); RESET ROLE; DROP OWNED BY tenant; SELECT to_regnamespace('own')
----

-- Privileges on a column go with it
CREATE TABLE staff (name text, pay int); GRANT SELECT (name) ON staff TO tenant; ALTER TABLE staff DROP COLUMN name; SET ROLE tenant; SELECT count(*) FROM staff
----

-- Names as the catalog reads and writes them
CREATE TABLE k ("time" int, v varchar(5) DEFAULT NULL); CREATE INDEX ki ON k ("time"); SELECT pg_get_indexdef('postgres.public.ki'::regclass), pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'k'::regclass
----

SELECT to_regclass('other.public.k')
----

SELECT name, abbrev, utc_offset, is_dst FROM pg_timezone_names WHERE name = 'Asia/Tokyo'
----

