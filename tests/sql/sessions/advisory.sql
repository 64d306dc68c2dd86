-- The lock of a session counts its calls, and outlasts a rollback.
BEGIN; SELECT pg_advisory_lock(1), pg_try_advisory_lock(1); ROLLBACK
----
BEGIN
pg_advisory_lock | pg_try_advisory_lock
 | t
SELECT 1
ROLLBACK

b:
SELECT pg_try_advisory_lock(1) AS same, pg_try_advisory_lock_shared(1) AS shared, pg_try_advisory_xact_lock(0, 1) AS pair
----
same | shared | pair
f | f | t
SELECT 1

SELECT pg_advisory_unlock(1)
----
pg_advisory_unlock
f
WARNING: you don't own a lock of type ExclusiveLock
SELECT 1

SET lock_timeout = '50ms'
----
SET

SELECT pg_advisory_lock(1)
----
ERROR 55P03: canceling statement due to lock timeout

RESET lock_timeout
----
RESET

a:
SELECT pg_advisory_unlock(1)
----
pg_advisory_unlock
t
SELECT 1

b:
SELECT pg_try_advisory_xact_lock(1)
----
pg_try_advisory_xact_lock
f
SELECT 1

-- A shared lock stays when the exclusive one goes.
a:
SELECT pg_advisory_lock_shared(1), pg_advisory_unlock(1)
----
pg_advisory_lock_shared | pg_advisory_unlock
 | t
SELECT 1

b:
SELECT pg_try_advisory_xact_lock(1) AS exclusive, pg_try_advisory_xact_lock_shared(1) AS shared
----
exclusive | shared
f | t
SELECT 1

a:
DISCARD ALL
----
DISCARD ALL

b:
SELECT pg_try_advisory_xact_lock(1)
----
pg_try_advisory_xact_lock
t
SELECT 1

-- The locks of a transaction end with it, or with ROLLBACK TO.
a:
BEGIN; SELECT pg_advisory_xact_lock(2); SAVEPOINT s; SELECT pg_advisory_xact_lock(3); ROLLBACK TO s; SELECT pg_advisory_unlock(2)
----
BEGIN
pg_advisory_xact_lock
(blank)
SELECT 1
SAVEPOINT
pg_advisory_xact_lock
(blank)
SELECT 1
ROLLBACK
pg_advisory_unlock
f
WARNING: you don't own a lock of type ExclusiveLock
SELECT 1

b:
SELECT pg_try_advisory_xact_lock(2) AS before, pg_try_advisory_xact_lock(3) AS after
----
before | after
f | t
SELECT 1

-- differs: Quorate cannot prepare a transaction that holds advisory locks.
-- then on PostgreSQL: ROLLBACK PREPARED 'locked'
a:
PREPARE TRANSACTION 'locked'
----
ERROR 0A000: cannot PREPARE a transaction that holds advisory locks or has locked a table against others
HINT: COMMIT it instead, or lock rows.
---- PostgreSQL
PREPARE TRANSACTION

b:
SELECT pg_try_advisory_xact_lock(2)
----
pg_try_advisory_xact_lock
t
SELECT 1

-- LIMIT keeps the rows behind it from being locked.
CREATE TABLE job (id int PRIMARY KEY); INSERT INTO job SELECT generate_series(1, 5)
----
CREATE TABLE
INSERT 0 5

SELECT id FROM job WHERE pg_try_advisory_lock(id) LIMIT 2
----
id
1
2
SELECT 2

a:
SELECT id FROM job WHERE pg_try_advisory_lock(id) LIMIT 2
----
id
3
4
SELECT 2

SELECT pg_advisory_unlock_all()
----
pg_advisory_unlock_all
(blank)
SELECT 1

-- After a grant, the transaction sees what the former holder has committed.
BEGIN; SELECT 1 AS begun
----
BEGIN
begun
1
SELECT 1

b:
INSERT INTO job VALUES (6); SELECT pg_advisory_unlock_all()
----
INSERT 0 1
pg_advisory_unlock_all
(blank)
SELECT 1

-- differs: PostgreSQL keeps the snapshot that it took before the lock was granted.
a:
SELECT pg_advisory_xact_lock(1); SELECT max(id) FROM job; COMMIT
----
pg_advisory_xact_lock
(blank)
SELECT 1
max
6
SELECT 1
COMMIT
---- PostgreSQL
pg_advisory_xact_lock  [2278]
(blank)
SELECT 1
max  [23]
5
SELECT 1
COMMIT

-- Transactions have IDs of their own.
BEGIN; SELECT txid_current_if_assigned() AS none, txid_current() = txid_current() AS same; COMMIT
----
BEGIN
none | same
NULL | t
SELECT 1
COMMIT

-- A snapshot is taken before the first query, at a level that has one.
BEGIN; SET TRANSACTION SNAPSHOT 'nonsense'
----
BEGIN
ERROR 22023: invalid snapshot identifier: "nonsense"

ROLLBACK; BEGIN; SELECT 1; SET TRANSACTION SNAPSHOT '00000000-00000001-1'
----
ROLLBACK
BEGIN
?column?
1
SELECT 1
ERROR 25001: SET TRANSACTION SNAPSHOT must be called before any query

ROLLBACK; BEGIN ISOLATION LEVEL READ COMMITTED; SET TRANSACTION SNAPSHOT '00000000-00000001-1'
----
ROLLBACK
BEGIN
ERROR 0A000: a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ

ROLLBACK
----
ROLLBACK

-- A restart that is rolled back costs a sequence no values.
CREATE TABLE numbered (id serial); INSERT INTO numbered DEFAULT VALUES
----
CREATE TABLE
INSERT 0 1

BEGIN; TRUNCATE numbered RESTART IDENTITY; ROLLBACK; INSERT INTO numbered DEFAULT VALUES RETURNING id
----
BEGIN
TRUNCATE TABLE
ROLLBACK
id
2
INSERT 0 1

-- The result of a function that returns void can be cast to text.
SELECT pg_advisory_xact_lock(77)::text = '' AS empty, length(pg_sleep(0)::varchar)
----
empty | length
t | 0
SELECT 1

SELECT pg_sleep(0)::int
----
ERROR 42846: cannot cast type void to integer
POSITION: 8
