-- Replication slots in SQL. Their streams are tested in tests/tests/engine/server/replication.rs.
SELECT slot_name, lsn <= pg_current_wal_lsn() AS is_past FROM pg_create_logical_replication_slot('first', 'pgoutput')
----
slot_name | is_past
first | t
SELECT 1

owner:
SELECT (pg_create_logical_replication_slot('passing', 'pgoutput', temporary => true)).slot_name
----
slot_name
passing
SELECT 1

SELECT slot_name, plugin, slot_type, database = current_database() AS is_here, temporary, active, active_pid = pg_backend_pid() AS is_own,
    wal_status, two_phase, restart_lsn <= confirmed_flush_lsn AS is_ordered FROM pg_replication_slots ORDER BY 1
----
slot_name | plugin | slot_type | is_here | temporary | active | is_own | wal_status | two_phase | is_ordered
first | pgoutput | logical | t | f | f | NULL | reserved | f | t
passing | pgoutput | logical | t | t | t | t | reserved | f | t
SELECT 2

-- PostgreSQL drops the temporary slots of a session at any error, so the errors are those of another.
other:
SELECT pg_create_logical_replication_slot('first', 'pgoutput')
----
ERROR 42710: replication slot "first" already exists

SELECT pg_create_logical_replication_slot('First', 'pgoutput')
----
ERROR 42602: replication slot name "First" contains invalid character
HINT: The name of a slot consists of lower case letters, digits and underscores.

SELECT pg_create_logical_replication_slot('', 'pgoutput')
----
ERROR 42602: replication slot name "" is too short

-- Quorate only: PostgreSQL has prepared transactions in the stream
SELECT pg_create_logical_replication_slot('other', 'pgoutput', false, true)
----
ERROR 0A000: two_phase is not supported
HINT: A prepared transaction is sent when it commits.

-- Quorate only: PostgreSQL loads plugins
SELECT pg_create_logical_replication_slot('other', 'test_decoding')
----
ERROR 0A000: output plugin "test_decoding" is not supported
HINT: Use pgoutput, or `quorate changes` for JSON.

-- A slot moves forward only.
CREATE TABLE t (a int)
----
CREATE TABLE

SELECT end_lsn > (SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'passing') AS has_moved,
    end_lsn <= pg_current_wal_lsn() AS is_past FROM pg_replication_slot_advance('first', 'FFFF/0')
----
has_moved | is_past
t | t
SELECT 1

-- Quorate only: PostgreSQL does not release a slot after a caught error
DO $$ BEGIN PERFORM pg_replication_slot_advance('first', '0/1'); EXCEPTION WHEN OTHERS THEN RAISE NOTICE '%', SQLSTATE; END $$
----
NOTICE: 55000
DO

-- Quorate only: PostgreSQL has no SQLSTATE for it
SELECT pg_replication_slot_advance('first', '0/0')
----
ERROR 22023: invalid target WAL LSN

-- Slots are no part of a transaction.
BEGIN; INSERT INTO t VALUES (1); SELECT pg_create_logical_replication_slot('late', 'pgoutput')
----
BEGIN
INSERT 0 1
ERROR 25001: cannot create logical replication slot in transaction that has performed writes

ROLLBACK; BEGIN READ ONLY; SELECT pg_drop_replication_slot('first'); ROLLBACK; SELECT slot_name FROM pg_replication_slots
----
ROLLBACK
BEGIN
pg_drop_replication_slot
(blank)
SELECT 1
ROLLBACK
slot_name
passing
SELECT 1

SELECT pg_drop_replication_slot('first')
----
ERROR 42704: replication slot "first" does not exist

-- A temporary slot belongs to its session, whatever that does with its advisory locks.
owner:
SELECT pg_advisory_unlock_all()
----
pg_advisory_unlock_all
(blank)
SELECT 1

other:
DO $$ BEGIN PERFORM pg_drop_replication_slot('passing'); EXCEPTION WHEN OTHERS THEN RAISE NOTICE '%', SQLSTATE; END $$
----
NOTICE: 55006
DO

CREATE ROLE reader; SET ROLE reader; SELECT count(*) FROM pg_replication_slots
----
CREATE ROLE
SET
count
1
SELECT 1

SELECT pg_create_logical_replication_slot('mine', 'pgoutput')
----
ERROR 42501: must be superuser or replication role to use replication slots

SELECT pg_drop_replication_slot('passing')
----
ERROR 42501: must be superuser or replication role to use replication slots

SELECT pg_replication_slot_advance('passing', pg_current_wal_lsn())
----
ERROR 42501: must be superuser or replication role to use replication slots

SELECT pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn(), (SELECT count(*) FROM pg_stat_replication)
----
pg_last_wal_receive_lsn | pg_last_wal_replay_lsn | count
NULL | NULL | 0
SELECT 1
