-- Names in defaults and checks mean what they meant when they were written.
CREATE SCHEMA a; CREATE SCHEMA b; CREATE SEQUENCE a.n START 100; CREATE SEQUENCE b.n START 900; SET search_path = a, public
----
CREATE SCHEMA
CREATE SCHEMA
CREATE SEQUENCE
CREATE SEQUENCE
SET

CREATE TABLE t (id int DEFAULT nextval('n'), v text DEFAULT 'x', CHECK (id <> currval('n') OR v = 'n'))
----
CREATE TABLE

SET search_path = b, a, public; INSERT INTO t (v) VALUES ('n') RETURNING id
----
SET
id
100
INSERT 0 1

ALTER SEQUENCE a.n RENAME TO m; ALTER SCHEMA a RENAME TO c; SET search_path = b, public; INSERT INTO c.t (v) VALUES ('n') RETURNING id
----
ALTER SEQUENCE
ALTER SCHEMA
SET
id
101
INSERT 0 1

INSERT INTO c.t (v) VALUES ('y')
----
ERROR 23514: new row for relation "t" violates check constraint "t_check"
DETAIL: Failing row contains (102, y).

-- They are shown as the session would write them.
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'c.t'::regclass AND adnum = 1; SET search_path = c; SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 't'::regclass AND adnum = 1; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 't'::regclass; RESET search_path
----
pg_get_expr
nextval('c.m'::regclass)
SELECT 1
SET
pg_get_expr
nextval('m'::regclass)
SELECT 1
pg_get_constraintdef
CHECK (((id <> currval('m'::regclass)) OR (v = 'n'::text)))
SELECT 1
RESET

-- What they name is not dropped from under them.
DROP SEQUENCE c.m
----
ERROR 2BP01: cannot drop sequence c.m because other objects depend on it
DETAIL: default value for column id of table c.t depends on sequence c.m
constraint t_check on table c.t depends on sequence c.m
HINT: Use DROP ... CASCADE to drop the dependent objects too.

CREATE SCHEMA d; ALTER SEQUENCE c.m SET SCHEMA d
----
CREATE SCHEMA
ALTER SEQUENCE

DROP SCHEMA d
----
ERROR 2BP01: cannot drop schema d because other objects depend on it
DETAIL: sequence d.m depends on schema d
default value for column id of table c.t depends on sequence d.m
constraint t_check on table c.t depends on sequence d.m
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP SCHEMA d CASCADE; INSERT INTO c.t (v) VALUES ('z') RETURNING id
----
NOTICE: drop cascades to 3 other objects
DROP SCHEMA
id
NULL
INSERT 0 1

CREATE TABLE own (id serial, x int); CREATE TABLE borrows (id int DEFAULT nextval('own_id_seq'))
----
CREATE TABLE
CREATE TABLE

ALTER TABLE own DROP COLUMN id
----
ERROR 2BP01: cannot drop column id of table own because other objects depend on it
DETAIL: default value for column id of table borrows depends on sequence own_id_seq
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TABLE own CASCADE; INSERT INTO borrows DEFAULT VALUES RETURNING id
----
NOTICE: drop cascades to default value for column id of table borrows
DROP TABLE
id
NULL
INSERT 0 1

CREATE TABLE bad (a int DEFAULT nextval('nothing'))
----
ERROR 42P01: relation "nothing" does not exist

-- Words and zones are read once.
SET timezone = 'Europe/Vienna'; CREATE TABLE times (a timestamptz DEFAULT '2020-01-01 10:00', b text DEFAULT '2020-01-01 10:00', CHECK (a < '2021-01-01' OR b = '2021-01-01')); RESET timezone; INSERT INTO times DEFAULT VALUES RETURNING a, b; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'times'::regclass
----
SET
CREATE TABLE
RESET
a | b
2020-01-01 09:00:00+00 | 2020-01-01 10:00
INSERT 0 1
pg_get_constraintdef
CHECK (((a < '2020-12-31 23:00:00+00'::timestamp with time zone) OR (b = '2021-01-01'::text)))
SELECT 1

-- A foreign key follows its table.
CREATE TABLE parents (id int PRIMARY KEY); CREATE TABLE children (p int REFERENCES parents); ALTER TABLE parents SET SCHEMA c; ALTER TABLE c.parents RENAME TO folks; ALTER TABLE c.folks RENAME id TO number; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'children'::regclass
----
CREATE TABLE
CREATE TABLE
ALTER TABLE
ALTER TABLE
ALTER TABLE
pg_get_constraintdef
FOREIGN KEY (p) REFERENCES c.folks(number)
SELECT 1

-- A prepared statement never shows new values under old names.
CREATE TABLE p (a int, b text); INSERT INTO p VALUES (1, 'x'); PREPARE s AS SELECT * FROM p; PREPARE w AS SELECT a FROM p WHERE b = $1; ALTER TABLE p DROP b; ALTER TABLE p ADD c text DEFAULT 'y'
----
CREATE TABLE
INSERT 0 1
PREPARE
PREPARE
ALTER TABLE
ALTER TABLE

EXECUTE s
----
ERROR 0A000: cached plan must not change result type

ALTER TABLE p RENAME c TO b; EXECUTE s; EXECUTE w('y')
----
ALTER TABLE
a | b
1 | y
SELECT 1
a
1
SELECT 1

ALTER TABLE p RENAME b TO x; ALTER TABLE p RENAME a TO b; ALTER TABLE p RENAME x TO a
----
ALTER TABLE
ALTER TABLE
ALTER TABLE

EXECUTE s
----
ERROR 0A000: cached plan must not change result type

-- Comments stay with what they are about.
COMMENT ON TABLE p IS 'things'; COMMENT ON COLUMN p.a IS 'a thing'; CREATE INDEX p_a ON p (a); COMMENT ON INDEX p_a IS 'by a'; TRUNCATE p; ALTER TABLE p RENAME TO q; SELECT objoid::regclass, objsubid, description FROM pg_description WHERE objoid > 16383 ORDER BY 3
----
COMMENT
COMMENT
CREATE INDEX
COMMENT
TRUNCATE TABLE
ALTER TABLE
objoid | objsubid | description
q | 3 | a thing
p_a | 0 | by a
q | 0 | things
SELECT 3

DROP INDEX p_a; COMMENT ON TABLE q IS NULL; ALTER TABLE q DROP a; SELECT count(*) FROM pg_description WHERE objoid > 16383
----
DROP INDEX
COMMENT
ALTER TABLE
count
0
SELECT 1
