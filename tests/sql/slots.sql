-- Replication slots in SQL. Their streams are tested in engine/src/server/tests/replication.rs.
SELECT slot_name, lsn <= pg_current_wal_lsn() AS is_past FROM pg_create_logical_replication_slot('first', 'pgoutput')
----

owner:
SELECT (pg_create_logical_replication_slot('passing', 'pgoutput', temporary => true)).slot_name
----

SELECT slot_name, plugin, slot_type, database = current_database() AS is_here, temporary, active, active_pid = pg_backend_pid() AS is_own,
    wal_status, two_phase, restart_lsn <= confirmed_flush_lsn AS is_ordered FROM pg_replication_slots ORDER BY 1
----

-- PostgreSQL drops the temporary slots of a session at any error, so the errors are those of another.
other:
SELECT pg_create_logical_replication_slot('first', 'pgoutput')
----

SELECT pg_create_logical_replication_slot('First', 'pgoutput')
----

SELECT pg_create_logical_replication_slot('', 'pgoutput')
----

-- Quorate only: PostgreSQL has prepared transactions in the stream
SELECT pg_create_logical_replication_slot('other', 'pgoutput', false, true)
----

-- Quorate only: PostgreSQL loads plugins
SELECT pg_create_logical_replication_slot('other', 'test_decoding')
----

-- A slot moves forward only.
CREATE TABLE t (a int)
----

SELECT end_lsn > (SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'passing') AS has_moved,
    end_lsn <= pg_current_wal_lsn() AS is_past FROM pg_replication_slot_advance('first', 'FFFF/0')
----

-- Quorate only: PostgreSQL does not release a slot after a caught error
DO $$ BEGIN PERFORM pg_replication_slot_advance('first', '0/1'); EXCEPTION WHEN OTHERS THEN RAISE NOTICE '%', SQLSTATE; END $$
----

-- Quorate only: PostgreSQL has no SQLSTATE for it
SELECT pg_replication_slot_advance('first', '0/0')
----

-- Slots are no part of a transaction.
BEGIN; INSERT INTO t VALUES (1); SELECT pg_create_logical_replication_slot('late', 'pgoutput')
----

ROLLBACK; BEGIN READ ONLY; SELECT pg_drop_replication_slot('first'); ROLLBACK; SELECT slot_name FROM pg_replication_slots
----

SELECT pg_drop_replication_slot('first')
----

-- A temporary slot belongs to its session, whatever that does with its advisory locks.
owner:
SELECT pg_advisory_unlock_all()
----

other:
DO $$ BEGIN PERFORM pg_drop_replication_slot('passing'); EXCEPTION WHEN OTHERS THEN RAISE NOTICE '%', SQLSTATE; END $$
----

CREATE ROLE reader; SET ROLE reader; SELECT count(*) FROM pg_replication_slots
----

SELECT pg_create_logical_replication_slot('mine', 'pgoutput')
----

SELECT pg_drop_replication_slot('passing')
----

SELECT pg_replication_slot_advance('passing', pg_current_wal_lsn())
----

SELECT pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn(), (SELECT count(*) FROM pg_stat_replication)
----
