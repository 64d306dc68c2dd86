-- A deferred foreign key is checked at the commit, from both sides.
CREATE TABLE author (id int PRIMARY KEY); CREATE TABLE book (id int PRIMARY KEY, author int REFERENCES author DEFERRABLE INITIALLY DEFERRED)
----

BEGIN; INSERT INTO book VALUES (1, 1); INSERT INTO author VALUES (1); COMMIT
----

BEGIN; INSERT INTO book VALUES (2, 2)
----

COMMIT
----

INSERT INTO book VALUES (2, 2)
----

BEGIN; DELETE FROM author; INSERT INTO author VALUES (1); COMMIT
----

BEGIN; DELETE FROM author
----

COMMIT
----

-- Only the last state of a row counts, whatever its primary key is by then.
BEGIN; INSERT INTO book VALUES (3, 7), (4, 8); UPDATE book SET author = 1 WHERE id = 3; DELETE FROM book WHERE id = 4; COMMIT
----

BEGIN; INSERT INTO book VALUES (5, 7); UPDATE book SET id = 6 WHERE id = 5; COMMIT
----

BEGIN; INSERT INTO book VALUES (5, 7), (6, 7); DELETE FROM book WHERE id = 5; COMMIT
----

SELECT * FROM book ORDER BY id
----

-- More keys than may wait unseen.
BEGIN; INSERT INTO book SELECT n, n FROM generate_series(100, 5100) n; INSERT INTO author SELECT generate_series(100, 5099); COMMIT
----

BEGIN; INSERT INTO book SELECT n, n FROM generate_series(100, 5100) n; INSERT INTO author SELECT generate_series(100, 5100); SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK
----

-- SET CONSTRAINTS, which a savepoint takes back together with the checks that it has run.
BEGIN; INSERT INTO book VALUES (9, 9); SAVEPOINT s; SET CONSTRAINTS book_author_fkey IMMEDIATE
----

ROLLBACK TO s; INSERT INTO author VALUES (9); SET CONSTRAINTS public.book_author_fkey IMMEDIATE; INSERT INTO book VALUES (10, 10)
----

ROLLBACK TO s; INSERT INTO book VALUES (10, 1); COMMIT
----

BEGIN; SAVEPOINT s; INSERT INTO book VALUES (9, 9); ROLLBACK TO s; COMMIT
----

BEGIN; SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS book_author_fkey DEFERRED; INSERT INTO book VALUES (9, 9); SET CONSTRAINTS book_pkey IMMEDIATE; ROLLBACK
----

BEGIN; SET CONSTRAINTS book_pkey DEFERRED
----

ROLLBACK; BEGIN; SET CONSTRAINTS nothing DEFERRED
----

ROLLBACK
----

SET CONSTRAINTS ALL IMMEDIATE
----

BEGIN; INSERT INTO book VALUES (9, 9); ALTER TABLE book ALTER author TYPE bigint
----

ROLLBACK
----

-- ALTER CONSTRAINT; actions and RESTRICT are never deferred.
ALTER TABLE book ALTER CONSTRAINT book_author_fkey DEFERRABLE
----

BEGIN; INSERT INTO book VALUES (9, 9)
----

ROLLBACK; BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO book VALUES (9, 9); ROLLBACK
----

ALTER TABLE book ALTER CONSTRAINT book_pkey DEFERRABLE
----

CREATE TABLE shelf (id int PRIMARY KEY); CREATE TABLE item (a int REFERENCES shelf ON DELETE CASCADE INITIALLY DEFERRED, b int REFERENCES shelf ON DELETE RESTRICT INITIALLY DEFERRED); INSERT INTO shelf VALUES (1), (2); INSERT INTO item VALUES (1, NULL), (NULL, 2)
----

BEGIN; DELETE FROM shelf WHERE id = 1; SELECT * FROM item; DELETE FROM shelf
----

ROLLBACK
----

-- Deferrable keys: rows may share one for a while.
CREATE TABLE seat (no int PRIMARY KEY DEFERRABLE, guest text UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO seat VALUES (1, 'a'), (2, 'b'), (3, NULL), (4, NULL)
----

UPDATE seat SET no = no + 1
----

INSERT INTO seat VALUES (2, 'z')
----

INSERT INTO seat VALUES (NULL, 'z')
----

BEGIN; UPDATE seat SET guest = 'b' WHERE no = 2; SELECT no FROM seat WHERE guest = 'b' ORDER BY no; UPDATE seat SET guest = 'a' WHERE no = 3; COMMIT
----

BEGIN; UPDATE seat SET guest = 'b'
----

COMMIT
----

BEGIN; SET CONSTRAINTS seat_pkey DEFERRED; INSERT INTO seat VALUES (2, 'c'); SELECT guest FROM seat WHERE no = 2 ORDER BY 1; DELETE FROM seat WHERE guest = 'b'; COMMIT
----

INSERT INTO seat SELECT 100 + n % 3000 FROM generate_series(0, 3000) n
----

INSERT INTO seat VALUES (2) ON CONFLICT DO NOTHING
----

CREATE TABLE ticket (seat int REFERENCES seat)
----

ALTER TABLE seat ADD PRIMARY KEY (guest)
----

SELECT conname, contype, condeferrable, condeferred, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid IN ('seat'::regclass, 'book'::regclass) ORDER BY 1
----

SELECT indisprimary, indimmediate FROM pg_index WHERE indrelid = 'seat'::regclass ORDER BY 1
----

ALTER TABLE seat DROP CONSTRAINT seat_pkey; INSERT INTO seat VALUES (2); ALTER TABLE seat ADD PRIMARY KEY (no) DEFERRABLE
----

CREATE TABLE wrong (a int UNIQUE NOT DEFERRABLE INITIALLY DEFERRED)
----

-- MATCH FULL.
CREATE TABLE cell (x int, y int, PRIMARY KEY (x, y)); CREATE TABLE piece (x int, y int, FOREIGN KEY (x, y) REFERENCES cell MATCH FULL DEFERRABLE); INSERT INTO cell VALUES (1, 1); INSERT INTO piece VALUES (1, 1), (NULL, NULL)
----

INSERT INTO piece VALUES (1, NULL)
----

BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO piece VALUES (1, NULL); UPDATE piece SET y = 1 WHERE x = 1; COMMIT
----

SELECT confmatchtype, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'piece'::regclass
----

-- Superusers suspend foreign keys, by table or by session.
ALTER TABLE piece DISABLE TRIGGER ALL; INSERT INTO piece VALUES (7, 7); DELETE FROM cell
----

ALTER TABLE piece DISABLE TRIGGER ALL; ALTER TABLE cell DISABLE TRIGGER ALL; INSERT INTO piece VALUES (7, 7); DELETE FROM cell; ALTER TABLE piece ENABLE TRIGGER ALL; ALTER TABLE cell ENABLE TRIGGER ALL
----

INSERT INTO piece VALUES (8, 8)
----

SET session_replication_role = replica; INSERT INTO piece VALUES (8, 8); DELETE FROM shelf; SELECT count(*) FROM item; RESET session_replication_role
----

ALTER TABLE piece DISABLE TRIGGER USER; ALTER TABLE piece DISABLE TRIGGER missing
----

BEGIN; CREATE ROLE writer_clerk; ALTER TABLE piece OWNER TO writer_clerk; SET ROLE writer_clerk; SAVEPOINT s; ALTER TABLE piece DISABLE TRIGGER ALL
----

ROLLBACK TO s; SET session_replication_role = replica
----

ROLLBACK TO s; SELECT set_config('session_replication_role', 'REPLICA', true)
----

ROLLBACK TO s; ALTER ROLE writer_clerk SET session_replication_role = replica
----

ROLLBACK
----

-- Errors show only the columns that the role may read.
BEGIN; CREATE ROLE writer_clerk; CREATE TABLE staff (id int PRIMARY KEY, name text NOT NULL, pay int UNIQUE, boss int REFERENCES staff); INSERT INTO staff VALUES (1, 'a', 91000, NULL), (2, 'b', 50, 1); GRANT SELECT (name), UPDATE, DELETE ON staff TO writer_clerk; SET ROLE writer_clerk; SAVEPOINT s; UPDATE staff SET name = NULL WHERE name = 'a'
----

ROLLBACK TO s; UPDATE staff SET pay = 1
----

ROLLBACK TO s; UPDATE staff SET boss = 9
----

ROLLBACK TO s; DELETE FROM staff WHERE name = 'a'
----

ROLLBACK
----

-- An integer may refer to a number with a fraction.
CREATE TABLE rate (n numeric(4, 1) PRIMARY KEY); CREATE TABLE loan (n int REFERENCES rate ON DELETE CASCADE); CREATE INDEX ON loan (n); INSERT INTO rate VALUES (2), (1.5); INSERT INTO loan VALUES (2); DELETE FROM rate WHERE n = 1.5; SELECT * FROM loan; DELETE FROM rate; SELECT * FROM loan
----

INSERT INTO loan VALUES (100000)
----

-- At READ COMMITTED the check sees what others have committed by then.
BEGIN ISOLATION LEVEL READ COMMITTED; SET CONSTRAINTS ALL DEFERRED; INSERT INTO book VALUES (20, 20); INSERT INTO seat VALUES (20, 'late')
----

b:
INSERT INTO author VALUES (20); INSERT INTO seat VALUES (21, 'late')
----

a:
SET CONSTRAINTS book_author_fkey IMMEDIATE
----

COMMIT
----

-- PREPARE TRANSACTION checks too.
BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO book VALUES (30, 30); PREPARE TRANSACTION 'orphan'
----
