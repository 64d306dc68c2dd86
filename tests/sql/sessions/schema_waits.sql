-- Schema changes beside transactions at READ COMMITTED: they wait where rows would miss them, and go on otherwise.
a:
CREATE TYPE tone AS ENUM ('low');
CREATE TABLE person (id int PRIMARY KEY, name text UNIQUE, age int);
CREATE TABLE visit (id int PRIMARY KEY, person int REFERENCES person, note text, tone tone);
CREATE INDEX visit_note ON visit (note);
CREATE MATERIALIZED VIEW people AS SELECT count(*) FROM person;
INSERT INTO person VALUES (1, 'Ann', 30);
SET lock_timeout = '300ms'
----
CREATE TYPE
CREATE TABLE
CREATE TABLE
CREATE INDEX
SELECT 1
INSERT 0 1
SET

b:
SET default_transaction_isolation = 'read committed'
----
SET

BEGIN; INSERT INTO visit SELECT 1, 1, count FROM people
----
BEGIN
INSERT 0 1

a:
CREATE INDEX ON visit (person)
----
ERROR 55P03: canceling statement due to lock timeout

ALTER TABLE visit ADD COLUMN room int
----
ERROR 55P03: canceling statement due to lock timeout

TRUNCATE visit
----
ERROR 55P03: canceling statement due to lock timeout

DROP TABLE visit
----
ERROR 55P03: canceling statement due to lock timeout

-- The parent of its foreign key may get an index, but must keep its rows where they are.
CREATE INDEX ON person (age)
----
CREATE INDEX

ALTER TABLE person ALTER age TYPE bigint
----
ERROR 55P03: canceling statement due to lock timeout

-- differs: Quorate need not wait for the open transaction.
DROP INDEX CONCURRENTLY visit_note
----
DROP INDEX
---- PostgreSQL
ERROR 55P03

-- differs: Quorate need not wait for the open transaction.
REFRESH MATERIALIZED VIEW people
----
REFRESH MATERIALIZED VIEW
---- PostgreSQL
ERROR 55P03

-- differs: Quorate need not wait for the open transaction.
ALTER TABLE visit RENAME note TO remark
----
ALTER TABLE
---- PostgreSQL
ERROR 55P03

-- differs: Follows from the difference above.
CREATE VIEW remarks AS SELECT remark FROM visit
----
CREATE VIEW
---- PostgreSQL
ERROR 42703

-- differs: Follows from the difference above.
b:
INSERT INTO visit SELECT 2, 1, count FROM people; COMMIT; SELECT * FROM remarks
----
INSERT 0 1
COMMIT
remark
0
1
SELECT 2
---- PostgreSQL
INSERT 0 1
COMMIT
ERROR 42P01

-- An open change holds new writers off, and what they have written elsewhere is not lost by the wait.
a:
BEGIN; ALTER TABLE visit ADD COLUMN room int DEFAULT 7
----
BEGIN
ALTER TABLE

b:
BEGIN; SET LOCAL lock_timeout = '300ms'; UPDATE person SET age = 31; SAVEPOINT s; INSERT INTO visit VALUES (3, 1)
----
BEGIN
SET
UPDATE 1
SAVEPOINT
ERROR 55P03: canceling statement due to lock timeout

a:
COMMIT
----
COMMIT

b:
ROLLBACK TO s; INSERT INTO visit VALUES (3, 1) RETURNING room; COMMIT
----
ROLLBACK
room
7
INSERT 0 1
COMMIT

-- Partitions count from the moment that rows in them are written or locked.
a:
CREATE TABLE click (month int, person int REFERENCES person) PARTITION BY LIST (month);
CREATE TABLE click_1 PARTITION OF click FOR VALUES IN (1);
CREATE TABLE click_2 PARTITION OF click FOR VALUES IN (2);
CREATE TABLE click_3 (LIKE click);
CREATE TABLE click_rest PARTITION OF click DEFAULT
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE

b:
BEGIN; INSERT INTO click VALUES (2, 1); UPDATE click SET person = NULL WHERE month = 2
----
BEGIN
INSERT 0 1
UPDATE 1

a:
ALTER TABLE click ATTACH PARTITION click_3 FOR VALUES IN (3)
----
ALTER TABLE

-- differs: Quorate waits only for writers of the partition that is detached.
TRUNCATE click_1; CREATE INDEX ON click_1 (person); ALTER TABLE click DETACH PARTITION click_1
----
TRUNCATE TABLE
CREATE INDEX
ALTER TABLE
---- PostgreSQL
TRUNCATE TABLE
CREATE INDEX
ERROR 55P03

ALTER TABLE click DETACH PARTITION click_2
----
ERROR 55P03: canceling statement due to lock timeout

CREATE INDEX ON click (person)
----
ERROR 55P03: canceling statement due to lock timeout

b:
INSERT INTO click VALUES (3, 1), (4, 1)
----
INSERT 0 2

a:
CREATE TABLE click_4 PARTITION OF click FOR VALUES IN (4)
----
ERROR 55P03: canceling statement due to lock timeout

b:
COMMIT; SELECT tableoid::regclass, * FROM click ORDER BY month
----
COMMIT
tableoid | month | person
click_2 | 2 | NULL
click_3 | 3 | 1
click_rest | 4 | 1
SELECT 3

-- Transactions with temporary tables share a type, and see the changes of others like any at their level.
a:
BEGIN ISOLATION LEVEL READ COMMITTED; CREATE TEMP TABLE scratch ON COMMIT DROP AS SELECT id, tone FROM visit
----
BEGIN
SELECT 3

b:
BEGIN; CREATE TEMP TABLE scratch ON COMMIT DROP AS SELECT id, tone FROM visit; COMMENT ON TABLE scratch IS 'mine'; SAVEPOINT s
----
BEGIN
SELECT 3
COMMENT
SAVEPOINT

a:
ALTER TABLE person ADD COLUMN town text DEFAULT 'Ulm'; CREATE TABLE late (n int); COMMIT
----
ALTER TABLE
CREATE TABLE
COMMIT

b:
INSERT INTO late VALUES (1); DROP TABLE scratch; ROLLBACK TO s; INSERT INTO person VALUES (2, 'Bo', 5) RETURNING town
----
INSERT 0 1
DROP TABLE
ROLLBACK
town
Ulm
INSERT 0 1

a:
DROP TYPE tone CASCADE
----
ERROR 55P03: canceling statement due to lock timeout

b:
SELECT count(*), obj_description('scratch'::regclass) FROM scratch; SELECT * FROM late; COMMIT
----
count | obj_description
3 | mine
SELECT 1
n
SELECT 0
COMMIT

-- A new constraint of a domain waits for new values, and a copy of a table's columns holds nobody up.
a:
CREATE DOMAIN score AS int; CREATE TABLE game (score score)
----
CREATE DOMAIN
CREATE TABLE

b:
BEGIN; INSERT INTO game VALUES (-1); CREATE TEMP TABLE staged (LIKE late) ON COMMIT DROP
----
BEGIN
INSERT 0 1
CREATE TABLE

a:
ALTER DOMAIN score ADD CHECK (VALUE > 0)
----
ERROR 55P03: canceling statement due to lock timeout

-- differs: Quorate waits for writers of the domain, also with NOT VALID.
ALTER DOMAIN score ADD CHECK (VALUE > 0) NOT VALID
----
ERROR 55P03: canceling statement due to lock timeout
---- PostgreSQL
ALTER DOMAIN

CREATE INDEX ON late (n)
----
CREATE INDEX

b:
COMMIT
----
COMMIT

-- A change does not write back names that it has seen before another change.
a:
BEGIN; SELECT count(*) FROM late
----
BEGIN
count
0
SELECT 1

b:
ALTER INDEX person_age_idx RENAME TO by_age
----
ALTER INDEX

-- differs: Quorate's schema changes conflict with concurrent changes of the same table.
a:
CREATE INDEX ON person (town); COMMIT
----
CREATE INDEX
ERROR 40001: could not serialize access due to read/write dependencies among transactions
DETAIL: Reason: a value read by this transaction was changed by another one.
HINT: The transaction might succeed if retried. Applications that cannot retry may wait for locks instead: SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').
---- PostgreSQL
CREATE INDEX
COMMIT

-- differs: Follows from the difference above.
SELECT indexname FROM pg_indexes WHERE tablename = 'person' ORDER BY 1
----
indexname
by_age
person_name_key
person_pkey
SELECT 3
---- PostgreSQL
indexname  [19]
by_age
person_name_key
person_pkey
person_town_idx
SELECT 4

-- Only a key that does change waits for the writers of children, and a missing row is not locked.
b:
BEGIN; INSERT INTO visit VALUES (4, 2); SELECT FROM person WHERE id = 8 FOR UPDATE; DELETE FROM person WHERE id IN (9, 10)
----
BEGIN
INSERT 0 1
(blank)
SELECT 0
DELETE 0

a:
UPDATE person SET id = 2, name = 'Bo', age = 6 WHERE id = 2
----
UPDATE 1

UPDATE person SET name = 'Bob' WHERE id = 2
----
ERROR 55P03: canceling statement due to lock timeout

INSERT INTO person VALUES (8), (9)
----
INSERT 0 2

b:
COMMIT
----
COMMIT
