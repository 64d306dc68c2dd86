-- A deferred foreign key is checked at the commit, from both sides.
CREATE TABLE author (id int PRIMARY KEY); CREATE TABLE book (id int PRIMARY KEY, author int REFERENCES author DEFERRABLE INITIALLY DEFERRED)
----
CREATE TABLE
CREATE TABLE

BEGIN; INSERT INTO book VALUES (1, 1); INSERT INTO author VALUES (1); COMMIT
----
BEGIN
INSERT 0 1
INSERT 0 1
COMMIT

BEGIN; INSERT INTO book VALUES (2, 2)
----
BEGIN
INSERT 0 1

COMMIT
----
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(2) is not present in table "author".

INSERT INTO book VALUES (2, 2)
----
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(2) is not present in table "author".

BEGIN; DELETE FROM author; INSERT INTO author VALUES (1); COMMIT
----
BEGIN
DELETE 1
INSERT 0 1
COMMIT

BEGIN; DELETE FROM author
----
BEGIN
DELETE 1

COMMIT
----
ERROR 23503: update or delete on table "author" violates foreign key constraint "book_author_fkey" on table "book"
DETAIL: Key (id)=(1) is still referenced from table "book".

-- Only the last state of a row counts, whatever its primary key is by then.
BEGIN; INSERT INTO book VALUES (3, 7), (4, 8); UPDATE book SET author = 1 WHERE id = 3; DELETE FROM book WHERE id = 4; COMMIT
----
BEGIN
INSERT 0 2
UPDATE 1
DELETE 1
COMMIT

BEGIN; INSERT INTO book VALUES (5, 7); UPDATE book SET id = 6 WHERE id = 5; COMMIT
----
BEGIN
INSERT 0 1
UPDATE 1
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(7) is not present in table "author".

BEGIN; INSERT INTO book VALUES (5, 7), (6, 7); DELETE FROM book WHERE id = 5; COMMIT
----
BEGIN
INSERT 0 2
DELETE 1
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(7) is not present in table "author".

SELECT * FROM book ORDER BY id
----
id | author
1 | 1
3 | 1
SELECT 2

-- More keys than may wait unseen.
BEGIN; INSERT INTO book SELECT n, n FROM generate_series(100, 5100) n; INSERT INTO author SELECT generate_series(100, 5099); COMMIT
----
BEGIN
INSERT 0 5001
INSERT 0 5000
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(5100) is not present in table "author".

BEGIN; INSERT INTO book SELECT n, n FROM generate_series(100, 5100) n; INSERT INTO author SELECT generate_series(100, 5100); SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK
----
BEGIN
INSERT 0 5001
INSERT 0 5001
SET CONSTRAINTS
ROLLBACK

-- SET CONSTRAINTS, which a savepoint takes back together with the checks that it has run.
BEGIN; INSERT INTO book VALUES (9, 9); SAVEPOINT s; SET CONSTRAINTS book_author_fkey IMMEDIATE
----
BEGIN
INSERT 0 1
SAVEPOINT
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(9) is not present in table "author".

ROLLBACK TO s; INSERT INTO author VALUES (9); SET CONSTRAINTS public.book_author_fkey IMMEDIATE; INSERT INTO book VALUES (10, 10)
----
ROLLBACK
INSERT 0 1
SET CONSTRAINTS
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(10) is not present in table "author".

ROLLBACK TO s; INSERT INTO book VALUES (10, 1); COMMIT
----
ROLLBACK
INSERT 0 1
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(9) is not present in table "author".

BEGIN; SAVEPOINT s; INSERT INTO book VALUES (9, 9); ROLLBACK TO s; COMMIT
----
BEGIN
SAVEPOINT
INSERT 0 1
ROLLBACK
COMMIT

BEGIN; SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS book_author_fkey DEFERRED; INSERT INTO book VALUES (9, 9); SET CONSTRAINTS book_pkey IMMEDIATE; ROLLBACK
----
BEGIN
SET CONSTRAINTS
SET CONSTRAINTS
INSERT 0 1
SET CONSTRAINTS
ROLLBACK

BEGIN; SET CONSTRAINTS book_pkey DEFERRED
----
BEGIN
ERROR 42809: constraint "book_pkey" is not deferrable

ROLLBACK; BEGIN; SET CONSTRAINTS nothing DEFERRED
----
ROLLBACK
BEGIN
ERROR 42704: constraint "nothing" does not exist

ROLLBACK
----
ROLLBACK

SET CONSTRAINTS ALL IMMEDIATE
----
WARNING: SET CONSTRAINTS can only be used in transaction blocks
SET CONSTRAINTS

BEGIN; INSERT INTO book VALUES (9, 9); ALTER TABLE book ALTER author TYPE bigint
----
BEGIN
INSERT 0 1
ERROR 55006: cannot ALTER TABLE "book" because it has pending trigger events
HINT: Run SET CONSTRAINTS ALL IMMEDIATE first.

ROLLBACK
----
ROLLBACK

-- ALTER CONSTRAINT; actions and RESTRICT are never deferred.
ALTER TABLE book ALTER CONSTRAINT book_author_fkey DEFERRABLE
----
ALTER TABLE

BEGIN; INSERT INTO book VALUES (9, 9)
----
BEGIN
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(9) is not present in table "author".

ROLLBACK; BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO book VALUES (9, 9); ROLLBACK
----
ROLLBACK
BEGIN
SET CONSTRAINTS
INSERT 0 1
ROLLBACK

ALTER TABLE book ALTER CONSTRAINT book_pkey DEFERRABLE
----
ERROR 42809: constraint "book_pkey" of relation "book" is not a foreign key constraint
POSITION: 35

CREATE TABLE shelf (id int PRIMARY KEY); CREATE TABLE item (a int REFERENCES shelf ON DELETE CASCADE INITIALLY DEFERRED, b int REFERENCES shelf ON DELETE RESTRICT INITIALLY DEFERRED); INSERT INTO shelf VALUES (1), (2); INSERT INTO item VALUES (1, NULL), (NULL, 2)
----
CREATE TABLE
CREATE TABLE
INSERT 0 2
INSERT 0 2

BEGIN; DELETE FROM shelf WHERE id = 1; SELECT * FROM item; DELETE FROM shelf
----
BEGIN
DELETE 1
a | b
NULL | 2
SELECT 1
ERROR 23503: update or delete on table "shelf" violates foreign key constraint "item_b_fkey" on table "item"
DETAIL: Key (id)=(2) is still referenced from table "item".

ROLLBACK
----
ROLLBACK

-- Deferrable keys: rows may share one for a while.
CREATE TABLE seat (no int PRIMARY KEY DEFERRABLE, guest text UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO seat VALUES (1, 'a'), (2, 'b'), (3, NULL), (4, NULL)
----
CREATE TABLE
INSERT 0 4

UPDATE seat SET no = no + 1
----
UPDATE 4

INSERT INTO seat VALUES (2, 'z')
----
ERROR 23505: duplicate key value violates unique constraint "seat_pkey"
DETAIL: Key (no)=(2) already exists.

INSERT INTO seat VALUES (NULL, 'z')
----
ERROR 23502: null value in column "no" of relation "seat" violates not-null constraint
DETAIL: Failing row contains (null, z).

BEGIN; UPDATE seat SET guest = 'b' WHERE no = 2; SELECT no FROM seat WHERE guest = 'b' ORDER BY no; UPDATE seat SET guest = 'a' WHERE no = 3; COMMIT
----
BEGIN
UPDATE 1
no
2
3
SELECT 2
UPDATE 1
COMMIT

BEGIN; UPDATE seat SET guest = 'b'
----
BEGIN
UPDATE 4

COMMIT
----
ERROR 23505: duplicate key value violates unique constraint "seat_guest_key"
DETAIL: Key (guest)=(b) already exists.

BEGIN; SET CONSTRAINTS seat_pkey DEFERRED; INSERT INTO seat VALUES (2, 'c'); SELECT guest FROM seat WHERE no = 2 ORDER BY 1; DELETE FROM seat WHERE guest = 'b'; COMMIT
----
BEGIN
SET CONSTRAINTS
INSERT 0 1
guest
b
c
SELECT 2
DELETE 1
COMMIT

INSERT INTO seat SELECT 100 + n % 3000 FROM generate_series(0, 3000) n
----
ERROR 23505: duplicate key value violates unique constraint "seat_pkey"
DETAIL: Key (no)=(100) already exists.

INSERT INTO seat VALUES (2) ON CONFLICT DO NOTHING
----
ERROR 55000: ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters

CREATE TABLE ticket (seat int REFERENCES seat)
----
ERROR 55000: cannot use a deferrable primary key for referenced table "seat"
POSITION: 42

ALTER TABLE seat ADD PRIMARY KEY (guest)
----
ERROR 42P16: multiple primary keys for table "seat" are not allowed
POSITION: 35

SELECT conname, contype, condeferrable, condeferred, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid IN ('seat'::regclass, 'book'::regclass) ORDER BY 1
----
conname | contype | condeferrable | condeferred | pg_get_constraintdef
book_author_fkey | f | t | f | FOREIGN KEY (author) REFERENCES author(id) DEFERRABLE
book_pkey | p | f | f | PRIMARY KEY (id)
seat_guest_key | u | t | t | UNIQUE (guest) DEFERRABLE INITIALLY DEFERRED
seat_pkey | p | t | f | PRIMARY KEY (no) DEFERRABLE
SELECT 4

SELECT indisprimary, indimmediate FROM pg_index WHERE indrelid = 'seat'::regclass ORDER BY 1
----
indisprimary | indimmediate
f | f
t | f
SELECT 2

ALTER TABLE seat DROP CONSTRAINT seat_pkey; INSERT INTO seat VALUES (2); ALTER TABLE seat ADD PRIMARY KEY (no) DEFERRABLE
----
ALTER TABLE
INSERT 0 1
ERROR 23505: could not create unique index "seat_pkey"
DETAIL: Key (no)=(2) is duplicated.

CREATE TABLE wrong (a int UNIQUE NOT DEFERRABLE INITIALLY DEFERRED)
----
ERROR 42601: constraint declared INITIALLY DEFERRED must be DEFERRABLE

-- MATCH FULL.
CREATE TABLE cell (x int, y int, PRIMARY KEY (x, y)); CREATE TABLE piece (x int, y int, FOREIGN KEY (x, y) REFERENCES cell MATCH FULL DEFERRABLE); INSERT INTO cell VALUES (1, 1); INSERT INTO piece VALUES (1, 1), (NULL, NULL)
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 2

INSERT INTO piece VALUES (1, NULL)
----
ERROR 23503: insert or update on table "piece" violates foreign key constraint "piece_x_y_fkey"
DETAIL: MATCH FULL does not allow mixing of null and nonnull key values.

BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO piece VALUES (1, NULL); UPDATE piece SET y = 1 WHERE x = 1; COMMIT
----
BEGIN
SET CONSTRAINTS
INSERT 0 1
UPDATE 2
COMMIT

SELECT confmatchtype, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'piece'::regclass
----
confmatchtype | pg_get_constraintdef
f | FOREIGN KEY (x, y) REFERENCES cell(x, y) MATCH FULL DEFERRABLE
SELECT 1

-- Superusers suspend foreign keys, by table or by session.
ALTER TABLE piece DISABLE TRIGGER ALL; INSERT INTO piece VALUES (7, 7); DELETE FROM cell
----
ALTER TABLE
INSERT 0 1
ERROR 23503: update or delete on table "cell" violates foreign key constraint "piece_x_y_fkey" on table "piece"
DETAIL: Key (x, y)=(1, 1) is still referenced from table "piece".

ALTER TABLE piece DISABLE TRIGGER ALL; ALTER TABLE cell DISABLE TRIGGER ALL; INSERT INTO piece VALUES (7, 7); DELETE FROM cell; ALTER TABLE piece ENABLE TRIGGER ALL; ALTER TABLE cell ENABLE TRIGGER ALL
----
ALTER TABLE
ALTER TABLE
INSERT 0 1
DELETE 1
ALTER TABLE
ALTER TABLE

INSERT INTO piece VALUES (8, 8)
----
ERROR 23503: insert or update on table "piece" violates foreign key constraint "piece_x_y_fkey"
DETAIL: Key (x, y)=(8, 8) is not present in table "cell".

SET session_replication_role = replica; INSERT INTO piece VALUES (8, 8); DELETE FROM shelf; SELECT count(*) FROM item; RESET session_replication_role
----
SET
INSERT 0 1
DELETE 2
count
2
SELECT 1
RESET

ALTER TABLE piece DISABLE TRIGGER USER; ALTER TABLE piece DISABLE TRIGGER missing
----
ALTER TABLE
ERROR 42704: trigger "missing" for table "piece" does not exist
POSITION: 75

BEGIN; CREATE ROLE writer_clerk; ALTER TABLE piece OWNER TO writer_clerk; SET ROLE writer_clerk; SAVEPOINT s; ALTER TABLE piece DISABLE TRIGGER ALL
----
BEGIN
CREATE ROLE
ALTER TABLE
SET
SAVEPOINT
ERROR 42501: permission denied: the foreign keys of "piece" are system triggers
HINT: Only superusers suspend foreign keys. Make them DEFERRABLE, and defer them.

ROLLBACK TO s; SET session_replication_role = replica
----
ROLLBACK
ERROR 42501: permission denied to set parameter "session_replication_role"

ROLLBACK TO s; SELECT set_config('session_replication_role', 'REPLICA', true)
----
ROLLBACK
ERROR 42501: permission denied to set parameter "session_replication_role"

ROLLBACK TO s; ALTER ROLE writer_clerk SET session_replication_role = replica
----
ROLLBACK
ERROR 42501: permission denied to set parameter "session_replication_role"

ROLLBACK
----
ROLLBACK

-- Errors show only the columns that the role may read.
BEGIN; CREATE ROLE writer_clerk; CREATE TABLE staff (id int PRIMARY KEY, name text NOT NULL, pay int UNIQUE, boss int REFERENCES staff); INSERT INTO staff VALUES (1, 'a', 91000, NULL), (2, 'b', 50, 1); GRANT SELECT (name), UPDATE, DELETE ON staff TO writer_clerk; SET ROLE writer_clerk; SAVEPOINT s; UPDATE staff SET name = NULL WHERE name = 'a'
----
BEGIN
CREATE ROLE
CREATE TABLE
INSERT 0 2
GRANT
SET
SAVEPOINT
ERROR 23502: null value in column "name" of relation "staff" violates not-null constraint
DETAIL: Failing row contains (name) = (null).

ROLLBACK TO s; UPDATE staff SET pay = 1
----
ROLLBACK
ERROR 23505: duplicate key value violates unique constraint "staff_pay_key"

ROLLBACK TO s; UPDATE staff SET boss = 9
----
ROLLBACK
ERROR 23503: insert or update on table "staff" violates foreign key constraint "staff_boss_fkey"
DETAIL: Key is not present in table "staff".

ROLLBACK TO s; DELETE FROM staff WHERE name = 'a'
----
ROLLBACK
ERROR 23503: update or delete on table "staff" violates foreign key constraint "staff_boss_fkey" on table "staff"
DETAIL: Key is still referenced from table "staff".

ROLLBACK
----
ROLLBACK

-- An integer may refer to a number with a fraction.
CREATE TABLE rate (n numeric(4, 1) PRIMARY KEY); CREATE TABLE loan (n int REFERENCES rate ON DELETE CASCADE); CREATE INDEX ON loan (n); INSERT INTO rate VALUES (2), (1.5); INSERT INTO loan VALUES (2); DELETE FROM rate WHERE n = 1.5; SELECT * FROM loan; DELETE FROM rate; SELECT * FROM loan
----
CREATE TABLE
CREATE TABLE
CREATE INDEX
INSERT 0 2
INSERT 0 1
DELETE 1
n
2
SELECT 1
DELETE 1
n
SELECT 0

INSERT INTO loan VALUES (100000)
----
ERROR 23503: insert or update on table "loan" violates foreign key constraint "loan_n_fkey"
DETAIL: Key (n)=(100000) is not present in table "rate".

-- At READ COMMITTED the check sees what others have committed by then.
BEGIN ISOLATION LEVEL READ COMMITTED; SET CONSTRAINTS ALL DEFERRED; INSERT INTO book VALUES (20, 20); INSERT INTO seat VALUES (20, 'late')
----
BEGIN
SET CONSTRAINTS
INSERT 0 1
INSERT 0 1

-- Quorate only: PostgreSQL would wait for the other writer of the deferred key.
b:
INSERT INTO author VALUES (20); INSERT INTO seat VALUES (21, 'late')
----
INSERT 0 1
INSERT 0 1

-- differs: Follows from the difference above.
a:
SET CONSTRAINTS book_author_fkey IMMEDIATE
----
SET CONSTRAINTS
---- PostgreSQL
ERROR 23503

-- differs: Follows from the difference above.
COMMIT
----
ERROR 23505: duplicate key value violates unique constraint "seat_guest_key"
DETAIL: Key (guest)=(late) already exists.
---- PostgreSQL
ROLLBACK

-- PREPARE TRANSACTION checks too.
BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO book VALUES (30, 30); PREPARE TRANSACTION 'orphan'
----
BEGIN
SET CONSTRAINTS
INSERT 0 1
ERROR 23503: insert or update on table "book" violates foreign key constraint "book_author_fkey"
DETAIL: Key (author)=(30) is not present in table "author".

-- SET CONSTRAINTS holds for a key whose index is built anew, and REINDEX need not wait for the checks of other constraints.
CREATE TABLE bench (id int PRIMARY KEY, place int UNIQUE DEFERRABLE, beside int REFERENCES bench INITIALLY DEFERRED)
----
CREATE TABLE

BEGIN; SET CONSTRAINTS bench_place_key DEFERRED; TRUNCATE bench; INSERT INTO bench VALUES (1, 1, 3), (2, 1, 3); UPDATE bench SET place = id;
REINDEX TABLE bench; INSERT INTO bench VALUES (3, 1, 1); UPDATE bench SET place = id; COMMIT
----
BEGIN
SET CONSTRAINTS
TRUNCATE TABLE
INSERT 0 2
UPDATE 2
REINDEX
INSERT 0 1
UPDATE 3
COMMIT

BEGIN; SET CONSTRAINTS bench_place_key DEFERRED; UPDATE bench SET place = 1; REINDEX TABLE bench
----
BEGIN
SET CONSTRAINTS
UPDATE 3
ERROR 23505: could not create unique index "bench_place_key"
DETAIL: Key (place)=(1) is duplicated.

ROLLBACK; BEGIN; SET CONSTRAINTS bench_place_key DEFERRED; REINDEX TABLE bench; UPDATE bench SET place = 1; COMMIT
----
ROLLBACK
BEGIN
SET CONSTRAINTS
REINDEX
UPDATE 3
ERROR 23505: duplicate key value violates unique constraint "bench_place_key"
DETAIL: Key (place)=(1) already exists.
