-- The lock of a session counts its calls, and outlasts a rollback.
BEGIN; SELECT pg_advisory_lock(1), pg_try_advisory_lock(1); ROLLBACK
----

b:
SELECT pg_try_advisory_lock(1) AS same, pg_try_advisory_lock_shared(1) AS shared, pg_try_advisory_xact_lock(0, 1) AS pair
----

SELECT pg_advisory_unlock(1)
----

SET lock_timeout = '50ms'
----

SELECT pg_advisory_lock(1)
----

a:
SELECT pg_advisory_unlock(1)
----

b:
SELECT pg_try_advisory_xact_lock(1)
----

-- A shared lock stays when the exclusive one goes.
a:
SELECT pg_advisory_lock_shared(1), pg_advisory_unlock(1)
----

b:
SELECT pg_try_advisory_xact_lock(1) AS exclusive, pg_try_advisory_xact_lock_shared(1) AS shared
----

a:
DISCARD ALL
----

b:
SELECT pg_try_advisory_xact_lock(1)
----

-- The locks of a transaction end with it, or with ROLLBACK TO.
a:
BEGIN; SELECT pg_advisory_xact_lock(2); SAVEPOINT s; SELECT pg_advisory_xact_lock(3); ROLLBACK TO s; SELECT pg_advisory_unlock(2)
----

b:
SELECT pg_try_advisory_xact_lock(2) AS before, pg_try_advisory_xact_lock(3) AS after
----

a:
PREPARE TRANSACTION 'locked'
----

b:
SELECT pg_try_advisory_xact_lock(2)
----

-- LIMIT keeps the rows behind it from being locked.
CREATE TABLE job (id int PRIMARY KEY); INSERT INTO job SELECT generate_series(1, 5)
----

SELECT id FROM job WHERE pg_try_advisory_lock(id) LIMIT 2
----

a:
SELECT id FROM job WHERE pg_try_advisory_lock(id) LIMIT 2
----

SELECT pg_advisory_unlock_all()
----

-- After a grant, the transaction sees what the former holder has committed.
BEGIN; SELECT 1 AS begun
----

b:
INSERT INTO job VALUES (6); SELECT pg_advisory_unlock_all()
----

a:
SELECT pg_advisory_xact_lock(1); SELECT max(id) FROM job; COMMIT
----

-- Transactions have IDs of their own.
BEGIN; SELECT txid_current_if_assigned() AS none, txid_current() = txid_current() AS same; COMMIT
----

-- A snapshot is taken before the first query, at a level that has one.
BEGIN; SET TRANSACTION SNAPSHOT 'nonsense'
----

ROLLBACK; BEGIN; SELECT 1; SET TRANSACTION SNAPSHOT '00000000-00000001-1'
----

ROLLBACK; BEGIN ISOLATION LEVEL READ COMMITTED; SET TRANSACTION SNAPSHOT '00000000-00000001-1'
----

ROLLBACK
----

-- A restart that is rolled back costs a sequence no values.
CREATE TABLE numbered (id serial); INSERT INTO numbered DEFAULT VALUES
----

BEGIN; TRUNCATE numbered RESTART IDENTITY; ROLLBACK; INSERT INTO numbered DEFAULT VALUES RETURNING id
----

