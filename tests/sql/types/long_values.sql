-- Long VALUES lists of INSERT, whose constants are bound without trees. They must act as short lists do.
-- Blanks make a text long: too long for a fingerprint, too.
SELECT repeat(' ', 17000) \gset
----

CREATE TABLE t (id int PRIMARY KEY, small smallint, price numeric(5, 2), name varchar(5) DEFAULT 'none', is_new bool)
----
CREATE TABLE

-- Each value gets its own assignment cast.
INSERT INTO t VALUES (1.5, -32768, 1.005, 'it''s', true), (-2147483648, '7', -1, 12, 'no'), (3, 2.5, NULL, DEFAULT, NULL),
    (4e0, NULL, '2', 'abcde   ', false), (5, -0, -.5, E'a\\b', 't'), (6, 1::int8, '1.239'::numeric(4, 3), 'abcdefg'::varchar(3), NULL::bool) :id;
----
INSERT 0 6

SELECT * FROM t ORDER BY id
----
id | small | price | name | is_new
-2147483648 | 7 | -1.00 | 12 | f
2 | -32768 | 1.01 | it's | t
3 | 3 | NULL | none | NULL
4 | NULL | 2.00 | abcde | f
5 | 0 | -0.50 | a\b | t
6 | 1 | 1.24 | abc | NULL
SELECT 6

-- Errors have their positions, and the first wrong row counts.
INSERT INTO t (id, small) VALUES (10, 1), (11, 'x'), (12, 99999) :id;
----
ERROR 22P02: invalid input syntax for type smallint: "x"
POSITION: 48

INSERT INTO t (id, small) VALUES (10, 1), (11, 99999) :id;
----
ERROR 22003: smallint out of range
POSITION: 48

INSERT INTO t (id, small) VALUES (10, 1), (11, -99999) :id;
----
ERROR 22003: smallint out of range
POSITION: 49

INSERT INTO t (id, name) VALUES (10, 'a'), (11, 'abcdef') :id;
----
ERROR 22001: value too long for type character varying(5)
POSITION: 49

INSERT INTO t (id, is_new) VALUES (10, true), (11, 1) :id;
----
ERROR 42804: column "is_new" is of type boolean but expression is of type integer
POSITION: 52
HINT: You will need to rewrite or cast the expression.

INSERT INTO t (id, small) VALUES (10, 1), (11, '1'::text) :id;
----
ERROR 42804: column "small" is of type smallint but expression is of type text
POSITION: 48
HINT: You will need to rewrite or cast the expression.

INSERT INTO t (id, small) VALUES (10, 1), (11, 1::nothing) :id;
----
ERROR 42704: type "nothing" does not exist
POSITION: 51

INSERT INTO t (id, small) VALUES (10, 1), (11) :id;
----
ERROR 42601: VALUES lists must all be the same length
POSITION: 44

INSERT INTO t (id) VALUES (10, 1), (11, 1) :id;
----
ERROR 42601: INSERT has more expressions than target columns
POSITION: 32

INSERT INTO t (id, small) VALUES (10), (11) :id;
----
ERROR 42601: INSERT has more target columns than expressions
POSITION: 20

INSERT INTO t (id) VALUES (10), (NULL) :id;
----
ERROR 23502: null value in column "id" of relation "t" violates not-null constraint
DETAIL: Failing row contains (null, null, null, none, null).

INSERT INTO t (id) VALUES (10), (10) :id;
----
ERROR 23505: duplicate key value violates unique constraint "t_pkey"
DETAIL: Key (id)=(10) already exists.

INSERT INTO t (id) VALUES (10), ($1) :id;
----
ERROR 42P02: there is no parameter $1
POSITION: 34

-- ON CONFLICT and RETURNING follow the rows.
INSERT INTO t (id, small) VALUES (3, 30), (7, 70) ON CONFLICT (id) DO UPDATE SET small = t.small + excluded.small RETURNING id, small, name :id;
----
id | small | name
3 | 33 | none
7 | 70 | none
INSERT 0 2

-- The list is one of several statements.
BEGIN; INSERT INTO t (id, name) VALUES (8, ';'), (9, DEFAULT) RETURNING name :id; ROLLBACK
----
BEGIN
name
;
none
INSERT 0 2
ROLLBACK

-- Defaults and calls are evaluated for each row, and identity columns keep their rules.
CREATE TABLE made (id int GENERATED ALWAYS AS IDENTITY, n serial, at timestamptz, token uuid, twice int GENERATED ALWAYS AS (2 * n) STORED)
----
CREATE TABLE

INSERT INTO made VALUES (DEFAULT, DEFAULT, now(), gen_random_uuid()), (DEFAULT, 10, CURRENT_TIMESTAMP, gen_random_uuid()),
    (default, default, 'now', gen_random_uuid()) RETURNING id, n, at = now(), twice :id;
----
id | n | ?column? | twice
1 | 1 | t | 2
2 | 10 | t | 20
3 | 2 | t | 4
INSERT 0 3

SELECT count(DISTINCT token) FROM made
----
count
3
SELECT 1

INSERT INTO made (id) VALUES (DEFAULT), (7) :id;
----
ERROR 428C9: cannot insert a non-DEFAULT value into column "id"
POSITION: 42
DETAIL: Column "id" is an identity column defined as GENERATED ALWAYS.
HINT: Use OVERRIDING SYSTEM VALUE to override.

INSERT INTO made (id) OVERRIDING SYSTEM VALUE VALUES (DEFAULT), (7) RETURNING id :id;
----
id
4
7
INSERT 0 2

INSERT INTO made (id) OVERRIDING USER VALUE VALUES (8), (9) RETURNING id :id;
----
id
5
6
INSERT 0 2

INSERT INTO made (twice) VALUES (DEFAULT), (2) :id;
----
ERROR 428C9: cannot insert a non-DEFAULT value into column "twice"
DETAIL: Column "twice" is a generated column.

-- Some literals depend on the session, and others of the same column do not.
SET datestyle = 'ISO, DMY'; SET timezone = 'Europe/Paris'
----
SET
SET

CREATE DOMAIN positive AS int NOT NULL CHECK (VALUE > 0);
CREATE TABLE dated (day date, at timestamptz, n positive DEFAULT 1, relation regclass, list int[])
----
CREATE DOMAIN
CREATE TABLE

INSERT INTO dated (day, at, n) VALUES ('2020-01-02', '2020-01-02 03:00', '2'), ('01/02/2020', '2020-06-01'::date, DEFAULT) RETURNING day, at, n :id;
----
day | at | n
2020-01-02 | 2020-01-02 03:00:00+01 | 2
2020-02-01 | 2020-06-01 00:00:00+02 | 1
INSERT 0 2

INSERT INTO dated (n) VALUES (1), (0) :id;
----
ERROR 23514: value for domain positive violates check constraint "positive_check"

INSERT INTO dated (n) VALUES (1), (NULL) :id;
----
ERROR 23502: domain positive does not allow null values

INSERT INTO dated (relation, list[2]) VALUES ('t', 1), ('made', 2) RETURNING relation, list :id;
----
relation | list
t | [2:2]={1}
made | [2:2]={2}
INSERT 0 2

-- Parameters, as drivers send them.
CREATE FUNCTION load(rows text) RETURNS SETOF t LANGUAGE plpgsql AS $$ BEGIN
    RETURN QUERY EXECUTE 'INSERT INTO t (id, price, name) VALUES ' || rows || ' RETURNING *' || repeat(' ', 2000)
        USING 20, 21.4, '1.005'::text, 'abcdefg'::text;
END $$
----
CREATE FUNCTION

SELECT * FROM load('($1, $2, $1), ($2, $3::numeric, $4::varchar(2))')
----
id | small | price | name | is_new
20 | NULL | 21.40 | 20 | NULL
21 | NULL | 1.01 | ab | NULL
SELECT 2

DO $$ BEGIN PERFORM load('(30, 1, $3), (31, 1, $4)'); EXCEPTION WHEN others THEN RAISE NOTICE '%', SQLSTATE; END $$
----
NOTICE: 22001
DO

-- Views, policies, triggers and partitions see each row.
CREATE TABLE parted (id int, note text) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (1000);
CREATE TABLE high PARTITION OF parted FOR VALUES FROM (1000) TO (5000);
CREATE VIEW noted AS SELECT note, id FROM parted WHERE note <> '' WITH CHECK OPTION;
CREATE FUNCTION count_rows() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note := NEW.note || (SELECT count(*) FROM low); RETURN NEW; END';
CREATE TRIGGER count_rows BEFORE INSERT ON low FOR EACH ROW EXECUTE FUNCTION count_rows();
CREATE ROLE clerk; GRANT INSERT (id) ON parted TO clerk;
ALTER TABLE parted ENABLE ROW LEVEL SECURITY; CREATE POLICY even ON parted WITH CHECK (id % 2 = 0)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE VIEW
CREATE FUNCTION
CREATE TRIGGER
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY

INSERT INTO noted VALUES ('a', 1), ('b', 1001), ('c', 2) RETURNING * :id;
----
note | id
a0 | 1
b | 1001
c1 | 2
INSERT 0 3

INSERT INTO noted VALUES ('a', 1002), ('', 1003) :id;
----
ERROR 44000: new row violates check option for view "noted"
DETAIL: Failing row contains (1003, ).

INSERT INTO parted VALUES (1004, 'one'), (1004, 'partition') :id;
----
INSERT 0 2

INSERT INTO parted VALUES (1), (5000) :id;
----
ERROR 23514: no partition of relation "parted" found for row
DETAIL: Partition key of the failing row contains (id) = (5000).

SET ROLE clerk
----
SET

INSERT INTO parted VALUES (1006), (1007) :id;
----
ERROR 42501: new row violates row-level security policy for table "parted"

INSERT INTO parted VALUES (1006, NULL), (1008, NULL) :id;
----
ERROR 42501: permission denied for table parted

RESET ROLE
----
RESET

-- More rows than a batch holds.
DO $$ BEGIN
    EXECUTE 'INSERT INTO parted VALUES ' || (SELECT string_agg(format('(%s, %L)', n, n), ',') FROM generate_series(2000, 4499) n);
END $$
----
DO

SELECT count(*), sum(id), sum(note::int) FROM high WHERE id >= 2000
----
count | sum | sum
2500 | 8123750 | 8123750
SELECT 1

-- A stored body follows the renaming of each type in its list.
CREATE TYPE mood AS ENUM ('good', 'bad'); CREATE TABLE moods (m mood, note text)
----
CREATE TYPE
CREATE TABLE

CREATE FUNCTION fill() RETURNS void BEGIN ATOMIC INSERT INTO moods VALUES ('good'::mood, 'a'), :id ('bad'::mood, DEFAULT); END
----
CREATE FUNCTION

ALTER TYPE mood RENAME TO temper
----
ALTER TYPE

SELECT fill() IS NULL AS is_null
----
is_null
t
SELECT 1

SELECT * FROM moods ORDER BY m
----
m | note
good | a
bad | NULL
SELECT 2
