-- Conditions follow the names of their columns.
CREATE TABLE r (a int CHECK (a > 0), b int, CHECK (r.b < length('a b') OR a = 9)); ALTER TABLE r RENAME COLUMN a TO "C"
----
CREATE TABLE
ALTER TABLE

INSERT INTO r VALUES (1, 2)
----
INSERT 0 1

INSERT INTO r VALUES (0, 2)
----
ERROR 23514: new row for relation "r" violates check constraint "r_a_check"
DETAIL: Failing row contains (0, 2).

ALTER TABLE r RENAME TO s; ALTER TABLE s RENAME COLUMN b TO length
----
ALTER TABLE
ALTER TABLE

INSERT INTO s VALUES (1, 3)
----
ERROR 23514: new row for relation "s" violates check constraint "r_check"
DETAIL: Failing row contains (1, 3).

INSERT INTO s VALUES (9, 3)
----
INSERT 0 1

CREATE TABLE d (id int, kind text CHECK (kind IN ('note', 'name')), name text, "unit price" int CHECK ("unit price" > 0))
----
CREATE TABLE

ALTER TABLE d DROP COLUMN name; ALTER TABLE d DROP COLUMN "unit price"
----
ALTER TABLE
ALTER TABLE

INSERT INTO d VALUES (1, 'note')
----
INSERT 0 1

INSERT INTO d VALUES (1, 'other')
----
ERROR 23514: new row for relation "d" violates check constraint "d_kind_check"
DETAIL: Failing row contains (1, other).

-- The sequence of a serial column is found whatever the search path is.
CREATE SCHEMA elsewhere; CREATE TABLE n (id serial, a int); SET search_path = elsewhere; INSERT INTO public.n (a) VALUES (1) RETURNING id; RESET search_path
----
CREATE SCHEMA
CREATE TABLE
SET
id
1
INSERT 0 1
RESET

-- A new type must leave the constraints true.
CREATE TABLE k (id int PRIMARY KEY); CREATE TABLE c (id int PRIMARY KEY, k int NOT NULL REFERENCES k CHECK (k < 10)); INSERT INTO k VALUES (1), (2); INSERT INTO c VALUES (1, 1)
----
CREATE TABLE
CREATE TABLE
INSERT 0 2
INSERT 0 1

ALTER TABLE c ALTER COLUMN k TYPE int USING NULL
----
ERROR 23502: column "k" of relation "c" contains null values

ALTER TABLE c ALTER COLUMN k TYPE int USING k + 10
----
ERROR 23514: check constraint "c_k_check" of relation "c" is violated by some row

ALTER TABLE c ALTER COLUMN k TYPE int USING k + 2
----
ERROR 23503: insert or update on table "c" violates foreign key constraint "c_k_fkey"
DETAIL: Key (k)=(3) is not present in table "k".

ALTER TABLE c ALTER COLUMN k TYPE text
----
ERROR 42883: operator does not exist: text < integer
POSITION: 28
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

ALTER TABLE k ALTER COLUMN id TYPE bigint USING id + 1
----
ERROR 23503: update or delete on table "k" violates foreign key constraint "c_k_fkey" on table "c"
DETAIL: Key (id)=(1) is still referenced from table "c".

ALTER TABLE k ALTER COLUMN id TYPE bigint; ALTER TABLE c ALTER COLUMN k TYPE bigint USING k + 1; SELECT * FROM c
----
ALTER TABLE
ALTER TABLE
id | k
1 | 2
SELECT 1

ALTER TABLE c ADD CHECK (k % 2 = 0) NOT VALID; ALTER TABLE c ALTER COLUMN k TYPE int USING k - 1; SELECT * FROM c
----
ALTER TABLE
ALTER TABLE
id | k
1 | 1
SELECT 1

CREATE TABLE e (k int REFERENCES k); ALTER TABLE e ALTER COLUMN k TYPE text
----
CREATE TABLE
ERROR 42804: foreign key constraint "e_k_fkey" cannot be implemented
POSITION: 65
DETAIL: Its columns and those that it refers to would be of incompatible types.

-- Actions of one statement build on each other.
CREATE TABLE i (id int PRIMARY KEY, a int, b int); INSERT INTO i VALUES (1, 1, 1), (2, 2, 1); ALTER TABLE i DROP COLUMN a
----
CREATE TABLE
INSERT 0 2
ALTER TABLE

ALTER TABLE i ADD COLUMN c int, ADD CONSTRAINT i_c_key UNIQUE (c), ADD CHECK (c < 5); INSERT INTO i VALUES (3, 1, 4)
----
ALTER TABLE
INSERT 0 1

INSERT INTO i VALUES (4, 2, 4)
----
ERROR 23505: duplicate key value violates unique constraint "i_c_key"
DETAIL: Key (c)=(4) already exists.

INSERT INTO i VALUES (4, 2, 5)
----
ERROR 23514: new row for relation "i" violates check constraint "i_c_check"
DETAIL: Failing row contains (4, 2, 5).

CREATE TABLE j (a int, b int); INSERT INTO j VALUES (1, 1), (2, 1)
----
CREATE TABLE
INSERT 0 2

ALTER TABLE j ADD COLUMN c int DEFAULT 7, ADD CONSTRAINT seven CHECK (c = 7), ADD PRIMARY KEY (a), ADD CHECK (b > 1)
----
ERROR 23514: check constraint "j_b_check" of relation "j" is violated by some row

ALTER TABLE j DROP COLUMN b, ADD COLUMN b text DEFAULT 'x', ADD CHECK (b = 'x'), ADD PRIMARY KEY (a, b); SELECT * FROM j ORDER BY a
----
ALTER TABLE
a | b
1 | x
2 | x
SELECT 2

-- Rows that exist are numbered.
ALTER TABLE j ADD COLUMN s serial, ADD UNIQUE (s), ADD COLUMN t smallint GENERATED ALWAYS AS IDENTITY (START WITH 5 INCREMENT BY -5 MINVALUE -100 MAXVALUE 5); INSERT INTO j (a) VALUES (3); SELECT * FROM j ORDER BY a
----
ALTER TABLE
INSERT 0 1
a | b | s | t
1 | x | 1 | 5
2 | x | 2 | 0
3 | x | 3 | -5
SELECT 3

-- A sequence goes on where the transaction that made it stopped.
BEGIN; CREATE TABLE q (id serial, a int); INSERT INTO q (a) VALUES (1); ALTER TABLE q ADD COLUMN s serial; INSERT INTO q (a) VALUES (2); COMMIT
----
BEGIN
CREATE TABLE
INSERT 0 1
ALTER TABLE
INSERT 0 1
COMMIT

INSERT INTO q (a) SELECT generate_series(3, 100); SELECT count(DISTINCT id), count(DISTINCT s), max(s) < 200 FROM q
----
INSERT 0 98
count | count | ?column?
100 | 100 | t
SELECT 1

-- Identity columns have values of their own, and no default that is shown.
CREATE TABLE ident (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, v int, w int GENERATED BY DEFAULT AS IDENTITY (START WITH 7)); INSERT INTO ident (v) VALUES (1), (2); INSERT INTO ident (v, w) VALUES (3, 9); SELECT * FROM ident ORDER BY id
----
CREATE TABLE
INSERT 0 2
INSERT 0 1
id | v | w
1 | 1 | 7
2 | 2 | 8
3 | 3 | 9
SELECT 3

INSERT INTO ident (id) VALUES (1)
----
ERROR 428C9: cannot insert a non-DEFAULT value into column "id"
POSITION: 32
DETAIL: Column "id" is an identity column defined as GENERATED ALWAYS.
HINT: Use OVERRIDING SYSTEM VALUE to override.

ALTER TABLE ident ALTER id DROP DEFAULT
----
ERROR 42601: column "id" of relation "ident" is an identity column
POSITION: 25

SELECT column_name, column_default, is_identity FROM information_schema.columns WHERE table_name = 'ident' ORDER BY ordinal_position
----
column_name | column_default | is_identity
id | NULL | YES
v | NULL | NO
w | NULL | YES
SELECT 3

-- A sequence that begins anew does so at once, and only if the transaction commits.
BEGIN; TRUNCATE ident RESTART IDENTITY; INSERT INTO ident (v) VALUES (1) RETURNING id; ROLLBACK; INSERT INTO ident (v) VALUES (4) RETURNING id
----
BEGIN
TRUNCATE TABLE
id
1
INSERT 0 1
ROLLBACK
id
4
INSERT 0 1

BEGIN; TRUNCATE ident RESTART IDENTITY; INSERT INTO ident (v) VALUES (1) RETURNING id; COMMIT; INSERT INTO ident (v) SELECT generate_series(2, 200); SELECT count(DISTINCT id), max(id) FROM ident
----
BEGIN
TRUNCATE TABLE
id
1
INSERT 0 1
COMMIT
INSERT 0 199
count | max
200 | 200
SELECT 1

BEGIN; TRUNCATE ident RESTART IDENTITY; TRUNCATE ident RESTART IDENTITY; DROP TABLE ident; COMMIT
----
BEGIN
TRUNCATE TABLE
TRUNCATE TABLE
DROP TABLE
COMMIT

ALTER SEQUENCE s RESTART
----
ERROR 42809: "s" is not a sequence
POSITION: 16

-- A constraint is replaced by another of its name.
CREATE TABLE elder (id int PRIMARY KEY); CREATE TABLE younger (id int, p int, CONSTRAINT c_id PRIMARY KEY (id), CONSTRAINT c_p UNIQUE (p), CONSTRAINT c_f FOREIGN KEY (p) REFERENCES elder)
----
CREATE TABLE
CREATE TABLE

ALTER TABLE younger DROP CONSTRAINT c_f, ADD CONSTRAINT c_f FOREIGN KEY (p) REFERENCES elder ON DELETE CASCADE, DROP CONSTRAINT c_p, ADD CONSTRAINT c_p UNIQUE (p, id), DROP CONSTRAINT c_id, ADD CONSTRAINT c_id PRIMARY KEY (p)
----
ALTER TABLE

INSERT INTO elder VALUES (1); INSERT INTO younger VALUES (1, 1); DELETE FROM elder; SELECT * FROM younger
----
INSERT 0 1
INSERT 0 1
DELETE 1
id | p
SELECT 0

-- A default has to fit its column.
CREATE TABLE fits (a text DEFAULT 'none', b text DEFAULT 'none')
----
CREATE TABLE

ALTER TABLE fits ALTER a TYPE int USING length(a)
----
ERROR 42804: default for column "a" cannot be cast automatically to type integer
POSITION: 24

ALTER TABLE fits ALTER b DROP DEFAULT, ALTER b TYPE int USING length(b), ALTER b SET DEFAULT 4; INSERT INTO fits DEFAULT VALUES; SELECT * FROM fits
----
ALTER TABLE
INSERT 0 1
a | b
none | 4
SELECT 1
