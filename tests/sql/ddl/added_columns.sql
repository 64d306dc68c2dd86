-- A constant default is kept in the descriptor. Rows that lack the column show it, and a NULL that is written later stays NULL.
-- differs: A volatile default makes PostgreSQL store the other defaults in the rows too.
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE t (id int PRIMARY KEY, a text);
INSERT INTO t VALUES (1, 'x'), (2, NULL), (3, 'z');
ALTER TABLE t ADD n int DEFAULT 7, ADD m mood NOT NULL DEFAULT 'glad', ADD tags varchar(3)[] DEFAULT '{a,b}', ADD r float8 DEFAULT random() * 0;
SELECT attname, atthasmissing FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum > 2 ORDER BY attnum
----
CREATE TYPE
CREATE TABLE
INSERT 0 3
ALTER TABLE
attname | atthasmissing
n | t
m | t
tags | t
r | f
SELECT 4
---- PostgreSQL
CREATE TYPE
CREATE TABLE
INSERT 0 3
ALTER TABLE
attname | atthasmissing  [19, 16]
n | f
m | f
tags | f
r | f
SELECT 4

UPDATE t SET n = NULL WHERE id = 1;
UPDATE t SET a = 'y' WHERE id = 2;
INSERT INTO t (id, n, tags) VALUES (4, NULL, NULL);
ALTER TABLE t ALTER n SET DEFAULT 8, ALTER tags DROP DEFAULT;
INSERT INTO t (id) VALUES (5);
SELECT * FROM t ORDER BY id
----
UPDATE 1
UPDATE 1
INSERT 0 1
ALTER TABLE
INSERT 0 1
id | a | n | m | tags | r
1 | x | NULL | glad | {a,b} | 0
2 | y | 7 | glad | {a,b} | 0
3 | z | 7 | glad | {a,b} | 0
4 | NULL | NULL | glad | NULL | 0
5 | NULL | 8 | glad | NULL | 0
SELECT 5

-- The leaseholders, indexes and constraints see it too.
CREATE TABLE u AS SELECT generate_series(1, 3000) AS id;
ALTER TABLE u ADD n numeric(4, 1) DEFAULT 1.25, ADD s text DEFAULT 'old';
INSERT INTO u VALUES (0, NULL, NULL);
SELECT s, count(*), count(n), sum(n) FROM u GROUP BY s ORDER BY s;
SELECT count(*) FROM u WHERE s = 'old' AND id > 5;
CREATE INDEX ON u (s);
DELETE FROM u WHERE id > 2;
SELECT id FROM u WHERE s = 'old' ORDER BY id
----
SELECT 3000
ALTER TABLE
INSERT 0 1
s | count | count | sum
old | 3000 | 3000 | 3900.0
NULL | 1 | 0 | NULL
SELECT 2
count
2995
SELECT 1
CREATE INDEX
DELETE 2998
id
1
2
SELECT 2

ALTER TABLE u ADD k int DEFAULT 0 UNIQUE
----
ERROR 23505: could not create unique index "u_k_key"
DETAIL: Key (k)=(0) is duplicated.

ALTER TABLE u ADD k int DEFAULT 0 CHECK (k > 0)
----
ERROR 23514: check constraint "u_k_check" of relation "u" is violated by some row

ALTER TABLE u ADD k int NOT NULL DEFAULT nullif(1, 1)
----
ERROR 23502: column "k" of relation "u" contains null values

ALTER TABLE u ADD k int DEFAULT 1 / 0
----
ERROR 22012: division by zero

-- A new type converts it, and a column of the same name does not inherit it.
ALTER TABLE u ALTER n TYPE text USING nullif(n, id + 0.3) || '!';
ALTER TABLE u DROP s;
ALTER TABLE u ADD s text;
SELECT * FROM u ORDER BY id
----
ALTER TABLE
ALTER TABLE
ALTER TABLE
id | n | s
0 | NULL | NULL
1 | NULL | NULL
2 | 1.3! | NULL
SELECT 3

-- A stable default is computed once.
BEGIN;
ALTER TABLE u ADD at timestamptz DEFAULT now();
SELECT bool_and(at = now()) FROM u;
COMMIT;
----
BEGIN
ALTER TABLE
bool_and
t
SELECT 1
COMMIT

SELECT count(DISTINCT at), bool_and(at < now()) FROM u
----
count | bool_and
1 | t
SELECT 1

-- A stable routine is called once, whatever the number of rows. A volatile one is called for each.
CREATE TABLE tenancy (k int); INSERT INTO tenancy VALUES (1), (2);
CREATE FUNCTION tenants() RETURNS bigint STABLE LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'asked'; RETURN (SELECT count(*) FROM tenancy); END$$;
ALTER TABLE tenancy ADD once bigint DEFAULT tenants()
----
CREATE TABLE
INSERT 0 2
CREATE FUNCTION
NOTICE: asked
ALTER TABLE

ALTER FUNCTION tenants VOLATILE; ALTER TABLE tenancy ADD twice bigint DEFAULT tenants(); TABLE tenancy ORDER BY k
----
ALTER FUNCTION
NOTICE: asked
NOTICE: asked
ALTER TABLE
k | once | twice
1 | 2 | 2
2 | 2 | 2
SELECT 2

-- A serial column of a partitioned table numbers the rows of all partitions from one sequence.
CREATE TABLE visit (day int) PARTITION BY RANGE (day); CREATE TABLE visit1 PARTITION OF visit FOR VALUES FROM (0) TO (10);
CREATE TABLE visit2 PARTITION OF visit DEFAULT PARTITION BY LIST (day); CREATE TABLE visit3 PARTITION OF visit2 DEFAULT;
INSERT INTO visit VALUES (1), (2), (20)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 3

ALTER TABLE visit ADD id serial, ADD other bigserial, ADD UNIQUE (day, id); INSERT INTO visit VALUES (3); INSERT INTO visit3 VALUES (30);
TABLE visit ORDER BY id
----
ALTER TABLE
INSERT 0 1
INSERT 0 1
day | id | other
1 | 1 | 1
2 | 2 | 2
20 | 3 | 3
3 | 4 | 4
30 | 5 | 5
SELECT 5

SELECT adrelid::regclass::text, pg_get_expr(adbin, adrelid), attnotnull, pg_get_serial_sequence(adrelid::regclass::text, 'id')
FROM pg_attrdef JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum WHERE attname = 'id' AND adrelid::regclass::text ~ '^visit' ORDER BY 1
----
adrelid | pg_get_expr | attnotnull | pg_get_serial_sequence
visit | nextval('visit_id_seq'::regclass) | t | public.visit_id_seq
visit1 | nextval('visit_id_seq'::regclass) | t | NULL
visit2 | nextval('visit_id_seq'::regclass) | t | NULL
visit3 | nextval('visit_id_seq'::regclass) | t | NULL
SELECT 4

ALTER TABLE visit DROP id; SELECT relname FROM pg_class WHERE relkind = 'S' AND relname ~ '^visit'
----
ALTER TABLE
relname
visit_other_seq
SELECT 1
