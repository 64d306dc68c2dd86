-- Changes of the catalog beside an open transaction: it is ended only by changes of what it has used.
a:
CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL);
INSERT INTO account VALUES (1, 100), (2, 100);
CREATE TABLE other (id INT PRIMARY KEY);
----
CREATE TABLE
INSERT 0 2
CREATE TABLE

a:
BEGIN;
UPDATE account SET balance = 90 WHERE id = 1;
----
BEGIN
UPDATE 1

b:
CREATE TABLE another (id INT PRIMARY KEY, account INT);
CREATE INDEX ON other (id);
TRUNCATE other;
CREATE ROLE somebody;
CREATE SCHEMA elsewhere;
DROP TABLE other;
----
CREATE TABLE
CREATE INDEX
TRUNCATE TABLE
CREATE ROLE
CREATE SCHEMA
DROP TABLE

a:
UPDATE account SET balance = 110 WHERE id = 2;
COMMIT;
SELECT * FROM account ORDER BY id;
----
UPDATE 1
COMMIT
id | balance
1 | 90
2 | 110
SELECT 2

-- The same at the other levels.
a:
BEGIN ISOLATION LEVEL READ COMMITTED;
UPDATE account SET balance = 80 WHERE id = 1;
----
BEGIN
UPDATE 1

b:
DROP SCHEMA elsewhere;
----
DROP SCHEMA

a:
INSERT INTO another VALUES (1, 1);
----
INSERT 0 1

b:
DROP ROLE somebody;
----
DROP ROLE

a:
COMMIT;
----
COMMIT

a:
BEGIN ISOLATION LEVEL REPEATABLE READ;
UPDATE account SET balance = 70 WHERE id = 1;
----
BEGIN
UPDATE 1

b:
ALTER TABLE another ADD COLUMN note TEXT;
----
ALTER TABLE

a:
COMMIT;
SELECT * FROM account ORDER BY id;
----
COMMIT
id | balance
1 | 70
2 | 110
SELECT 2

-- A new column of a table that was written to.
a:
BEGIN;
UPDATE account SET balance = 0 WHERE id = 1;
----
BEGIN
UPDATE 1

-- Quorate only: PostgreSQL would wait for the other session here.
b:
ALTER TABLE account ADD COLUMN owner TEXT;
----
ALTER TABLE

-- Quorate only: The change above makes the commit fail.
-- then on PostgreSQL: ROLLBACK; ALTER TABLE account ADD COLUMN owner TEXT
a:
COMMIT;
----
ERROR 40001: could not serialize access because a table was changed
DETAIL: Reason: a table that this transaction has used was changed.
HINT: The transaction might succeed if retried. Applications that cannot retry may wait for locks instead: SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').

-- READ COMMITTED sees a change with its next statement, and is waited for once it has written.
a:
BEGIN ISOLATION LEVEL READ COMMITTED;
SELECT * FROM account WHERE id = 1;
----
BEGIN
id | balance | owner
1 | 70 | NULL
SELECT 1

-- Quorate only: PostgreSQL would wait for the other session here.
b:
ALTER TABLE account DROP COLUMN owner;
----
ALTER TABLE

-- differs: Quorate has dropped the column meanwhile.
-- then on PostgreSQL: ROLLBACK; ALTER TABLE account DROP COLUMN owner; COMMIT; BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE account SET balance = 60 WHERE id = 1
a:
SELECT * FROM account WHERE id = 1;
UPDATE account SET balance = 60 WHERE id = 1;
----
id | balance
1 | 70
SELECT 1
UPDATE 1
---- PostgreSQL
id | balance | owner  [23, 23, 25]
1 | 70 | \N
SELECT 1
UPDATE 1

b:
SET LOCAL lock_timeout = '300ms'; ALTER TABLE account ADD CONSTRAINT low CHECK (balance < 1000);
----
SET
ERROR 55P03: canceling statement due to lock timeout

a:
ROLLBACK;
----
ROLLBACK

-- A foreign key to a table whose row is deleted meanwhile.
a:
BEGIN;
DELETE FROM account WHERE id = 2;
----
BEGIN
DELETE 1

-- Quorate only: PostgreSQL would wait for the other session here.
b:
CREATE TABLE card (id INT PRIMARY KEY, account INT REFERENCES account);
INSERT INTO card VALUES (1, 2);
----
CREATE TABLE
INSERT 0 1

-- Quorate only: The change above makes the commit fail.
-- then on PostgreSQL: ROLLBACK; CREATE TABLE card (id INT PRIMARY KEY, account INT REFERENCES account); INSERT INTO card VALUES (1, 2)
a:
COMMIT;
----
ERROR 40001: could not serialize access because a table was changed
DETAIL: Reason: a table that this transaction has used was changed.
HINT: The transaction might succeed if retried. Applications that cannot retry may wait for locks instead: SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').

-- Two that change the catalog: a table in a schema that goes.
a:
CREATE SCHEMA short;
----
CREATE SCHEMA

a:
BEGIN;
CREATE TABLE short.lived (id INT);
----
BEGIN
CREATE TABLE

-- Quorate only: PostgreSQL would wait for the other session here.
b:
DROP SCHEMA short;
----
DROP SCHEMA

-- Quorate only: The change above makes the commit fail.
-- then on PostgreSQL: ROLLBACK; DROP SCHEMA short
a:
COMMIT;
----
ERROR 40001: could not serialize access due to read/write dependencies among transactions
DETAIL: Reason: a value read by this transaction was changed by another one.
HINT: The transaction might succeed if retried. Applications that cannot retry may wait for locks instead: SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').

-- READ COMMITTED locks the keys that it finds free, against writers of every level. A row that is in the way of ON CONFLICT DO
-- NOTHING is not locked.
a:
CREATE TABLE tag (id INT PRIMARY KEY, n INT);
INSERT INTO tag VALUES (1, 1);
----
CREATE TABLE
INSERT 0 1

a:
BEGIN ISOLATION LEVEL READ COMMITTED;
INSERT INTO tag VALUES (1, 2), (2, 2) ON CONFLICT DO NOTHING;
----
BEGIN
INSERT 0 1

b:
UPDATE tag SET n = 3 WHERE id = 1;
----
UPDATE 1

b:
SET lock_timeout = '20ms';
----
SET

b:
INSERT INTO tag VALUES (2, 4);
----
ERROR 55P03: canceling statement due to lock timeout

a:
ROLLBACK;
----
ROLLBACK

b:
INSERT INTO tag VALUES (2, 4);
----
INSERT 0 1
