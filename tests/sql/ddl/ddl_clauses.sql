-- NULLS NOT DISTINCT
CREATE TABLE seat (r int, p int, UNIQUE NULLS NOT DISTINCT (r, p)); INSERT INTO seat VALUES (3, NULL), (NULL, NULL)
----
CREATE TABLE
INSERT 0 2

INSERT INTO seat VALUES (3, NULL)
----
ERROR 23505: duplicate key value violates unique constraint "seat_r_p_key"
DETAIL: Key (r, p)=(3, null) already exists.

INSERT INTO seat VALUES (4, NULL), (4, NULL)
----
ERROR 23505: duplicate key value violates unique constraint "seat_r_p_key"
DETAIL: Key (r, p)=(4, null) already exists.

INSERT INTO seat VALUES (3, NULL), (4, NULL), (4, NULL) ON CONFLICT (r, p) DO NOTHING; INSERT INTO seat VALUES (3, NULL) ON CONFLICT (r, p) DO UPDATE SET r = 30 RETURNING r
----
INSERT 0 1
r
30
INSERT 0 1

UPDATE seat SET r = 4 WHERE r = 30
----
ERROR 23505: duplicate key value violates unique constraint "seat_r_p_key"
DETAIL: Key (r, p)=(4, null) already exists.

UPDATE seat SET r = 3 WHERE r = 30; DELETE FROM seat WHERE r = 3; INSERT INTO seat VALUES (3, NULL); SELECT count(*) FROM seat
----
UPDATE 1
DELETE 1
INSERT 0 1
count
3
SELECT 1

CREATE TABLE bench (a int); INSERT INTO bench VALUES (NULL), (NULL)
----
CREATE TABLE
INSERT 0 2

CREATE UNIQUE INDEX ON bench (a) NULLS NOT DISTINCT
----
ERROR 23505: could not create unique index "bench_a_idx"
DETAIL: Key (a)=(null) is duplicated.

-- Children that lose their parent get defaults, or NULL in some columns.
CREATE TABLE up (id int PRIMARY KEY); CREATE TABLE kid (id int, up int DEFAULT 9 REFERENCES up ON DELETE SET DEFAULT ON UPDATE SET DEFAULT); INSERT INTO up VALUES (1), (2), (9); INSERT INTO kid VALUES (1, 1), (2, 2); DELETE FROM up WHERE id = 1; UPDATE up SET id = 3 WHERE id = 2; SELECT * FROM kid ORDER BY id
----
CREATE TABLE
CREATE TABLE
INSERT 0 3
INSERT 0 2
DELETE 1
UPDATE 1
id | up
1 | 9
2 | 9
SELECT 2

DELETE FROM up WHERE id = 9
----
ERROR 23503: update or delete on table "up" violates foreign key constraint "kid_up_fkey" on table "kid"
DETAIL: Key (id)=(9) is still referenced from table "kid".

CREATE TABLE pair (a int, b int, PRIMARY KEY (a, b)); CREATE TABLE half (a int, b int, FOREIGN KEY (a, b) REFERENCES pair ON DELETE SET NULL (b)); INSERT INTO pair VALUES (1, 2); INSERT INTO half VALUES (1, 2); DELETE FROM pair; SELECT * FROM half; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'half'::regclass
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 1
DELETE 1
a | b
1 | NULL
SELECT 1
pg_get_constraintdef
FOREIGN KEY (a, b) REFERENCES pair(a, b) ON DELETE SET NULL (b)
SELECT 1

-- Names of constraints and indexes.
CREATE TABLE n (id int PRIMARY KEY UNIQUE, b int UNIQUE UNIQUE, UNIQUE (b)); ALTER TABLE n ADD UNIQUE (b), ADD FOREIGN KEY (b) REFERENCES n, ADD FOREIGN KEY (b) REFERENCES n; CREATE INDEX ON n (id, id); SELECT conname FROM pg_constraint WHERE conrelid = 'n'::regclass UNION ALL SELECT indexname FROM pg_indexes WHERE tablename = 'n' AND indexname LIKE '%idx' ORDER BY 1
----
CREATE TABLE
ALTER TABLE
CREATE INDEX
conname
n_b_fkey
n_b_fkey1
n_b_key
n_b_key1
n_id_id1_idx
n_pkey
SELECT 6

-- Expressions of ALTER COLUMN ... TYPE see the row as it was; actions come in PostgreSQL's order.
CREATE TABLE swap (id int, f1 int, f2 text); INSERT INTO swap VALUES (1, 4, 'four'); ALTER TABLE swap ALTER f1 TYPE text USING f2 || '!', ALTER f2 TYPE bigint USING f1 * 100; SELECT * FROM swap
----
CREATE TABLE
INSERT 0 1
ALTER TABLE
id | f1 | f2
1 | four! | 400
SELECT 1

ALTER TABLE swap ADD CHECK (later > 0), ADD later int DEFAULT 5 UNIQUE; ALTER TABLE swap ADD up int REFERENCES up CHECK (up < 9); SELECT conname FROM pg_constraint WHERE conrelid = 'swap'::regclass ORDER BY 1
----
ALTER TABLE
ALTER TABLE
conname
swap_later_check
swap_later_key
swap_up_check
swap_up_fkey
SELECT 4

CREATE TABLE old (a int); INSERT INTO old VALUES (1); ALTER TABLE old ADD CONSTRAINT large CHECK (a > 5) NOT VALID
----
CREATE TABLE
INSERT 0 1
ALTER TABLE

ALTER TABLE old VALIDATE CONSTRAINT large
----
ERROR 23514: check constraint "large" of relation "old" is violated by some row

UPDATE old SET a = 6; ALTER TABLE old VALIDATE CONSTRAINT large; SELECT convalidated FROM pg_constraint WHERE conname = 'large'
----
UPDATE 1
ALTER TABLE
convalidated
t
SELECT 1

-- CREATE TABLE AS
CREATE TABLE made (x) AS SELECT 8 AS a WHERE 1 = (SELECT 1); SELECT * FROM made; CREATE TABLE empty AS SELECT 8 AS a WITH NO DATA; SELECT * FROM empty
----
SELECT 1
x
8
SELECT 1
CREATE TABLE AS
a
SELECT 0

-- READ ONLY ends with the savepoint that it was set after.
BEGIN; SAVEPOINT s; SET TRANSACTION READ ONLY; ROLLBACK TO s; SHOW transaction_read_only; SET TRANSACTION READ ONLY; RELEASE s; SHOW transaction_read_only; ROLLBACK
----
BEGIN
SAVEPOINT
SET
ROLLBACK
transaction_read_only
off
SHOW
SET
RELEASE
transaction_read_only
off
SHOW
ROLLBACK

-- DROP ... CASCADE says what else went.
CREATE SCHEMA box; CREATE TABLE box.t (a int PRIMARY KEY); CREATE SEQUENCE box.s; CREATE TABLE outside (a int REFERENCES box.t, b int DEFAULT nextval('box.s'))
----
CREATE SCHEMA
CREATE TABLE
CREATE SEQUENCE
CREATE TABLE

DROP SCHEMA box
----
ERROR 2BP01: cannot drop schema box because other objects depend on it
DETAIL: table box.t depends on schema box
constraint outside_a_fkey on table outside depends on table box.t
sequence box.s depends on schema box
default value for column b of table outside depends on sequence box.s
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP SCHEMA box CASCADE
----
NOTICE: drop cascades to 4 other objects
DROP SCHEMA

-- What is not carried out is refused.
CREATE TABLE no (a int AUTOINCREMENT)
----
ERROR 42601: syntax error at or near "AUTOINCREMENT"
POSITION: 24

-- differs: Quorate refuses the clause with 0A000; PostgreSQL has another error.
CREATE TABLE no (a int) WITHOUT ROWID
----
ERROR 0A000: STRICT or WITHOUT ROWID in CREATE TABLE is not supported
POSITION: 14
HINT: PostgreSQL has no such clause either.
---- PostgreSQL
ERROR 42601

-- differs: Quorate refuses the clause with 0A000; PostgreSQL has another error.
CREATE TABLE no (a int) TABLESPACE fast
----
ERROR 0A000: tablespace "fast" is not supported
POSITION: 14
HINT: There is one place for data: leave TABLESPACE out.
---- PostgreSQL
ERROR 42704

CREATE TABLE no (a text COLLATE "xx_YY")
----
ERROR 42704: collation "xx_YY" for encoding "UTF8" does not exist
POSITION: 33

CREATE INDEX ON made USING spgist (x)
----
ERROR 42704: data type integer has no default operator class for access method "spgist"
POSITION: 36
HINT: You must specify an operator class for the index or define a default operator class for the data type.

ALTER TABLE made OWNER TO nobody
----
ERROR 42704: role "nobody" does not exist

-- Quorate only: PostgreSQL would create the database.
CREATE DATABASE no CONNECTION LIMIT 3
----
ERROR 0A000: CONNECTION LIMIT 3 of a database is not supported
POSITION: 17
HINT: Leave it out.

-- differs: Quorate refuses the clause with 0A000; PostgreSQL has another error.
CREATE DATABASE no ENCODING 'LATIN1'
----
ERROR 0A000: ENCODING LATIN1 of a database is not supported
POSITION: 17
HINT: Use UTF8.
---- PostgreSQL
ERROR 22023

-- Storage hints mean nothing here, and are accepted.
CREATE UNLOGGED TABLE fast (a int) WITH (fillfactor = 70); ALTER TABLE fast ALTER a SET STATISTICS 100, SET (fillfactor = 80)
----
CREATE TABLE
ALTER TABLE

CREATE INDEX CONCURRENTLY fast_a ON fast (a) WITH (fillfactor = 70)
----
CREATE INDEX

ALTER TABLE fast CLUSTER ON fast_a
----
ALTER TABLE

DROP INDEX CONCURRENTLY fast_a
----
DROP INDEX
