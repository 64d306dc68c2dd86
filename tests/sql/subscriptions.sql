-- Subscriptions that never contact their source. engine/src/server/tests/subscription.rs has those that do.
CREATE ROLE boss SUPERUSER LOGIN; CREATE ROLE clerk
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p, p WITH (connect = false)
----

-- Quorate only: the message quotes no part of the string
CREATE SUBSCRIPTION s CONNECTION 'nonsense' PUBLICATION p WITH (connect = false)
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, enabled)
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (slot_name = NONE)
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (slot_name = NONE, enabled = false, create_slot = true)
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, connect = false)
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = maybe)
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, refresh = false)
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, slot_name = 'No')
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, synchronous_commit = soon)
----

SELECT 1; CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, disable_on_error)
----

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false)
----

SELECT subname, subenabled, subbinary, substream, subtwophasestate, subdisableonerr, subconninfo, subslotname,
    subsynccommit, subpublications, subskiplsn FROM pg_subscription
----

SELECT subname, pid, received_lsn, (SELECT count(*) FROM pg_subscription_rel) FROM pg_stat_subscription
----

-- Publications.
ALTER SUBSCRIPTION s REFRESH PUBLICATION
----

ALTER SUBSCRIPTION s SET PUBLICATION q
----

ALTER SUBSCRIPTION s ADD PUBLICATION p WITH (refresh = false)
----

ALTER SUBSCRIPTION s DROP PUBLICATION q WITH (refresh = false)
----

ALTER SUBSCRIPTION s DROP PUBLICATION p WITH (refresh = false)
----

ALTER SUBSCRIPTION s ADD PUBLICATION q, "R" WITH (refresh = false); ALTER SUBSCRIPTION s DROP PUBLICATION p WITH (refresh = false)
----

-- Options.
ALTER SUBSCRIPTION s SET (enabled = true)
----

ALTER SUBSCRIPTION s SKIP (lsn = '0/0')
----

ALTER SUBSCRIPTION s SET (binary = false, synchronous_commit = local, disable_on_error = off); ALTER SUBSCRIPTION s SKIP (lsn = '1/2A')
----

SELECT subdisableonerr, subsynccommit, subpublications, subskiplsn FROM pg_subscription
----

-- The statements are part of their transaction.
BEGIN; ALTER SUBSCRIPTION s RENAME TO r; SAVEPOINT a; ALTER SUBSCRIPTION r ENABLE; SELECT subname, subenabled FROM pg_subscription
----

ALTER SUBSCRIPTION r SET (slot_name = NONE)
----

ROLLBACK TO a; SELECT subname, subenabled FROM pg_subscription
----

DROP SUBSCRIPTION r
----

ROLLBACK; SELECT subname FROM pg_subscription
----

BEGIN READ ONLY; ALTER SUBSCRIPTION s DISABLE
----

ROLLBACK
----

-- Rights and owners.
SET ROLE clerk; CREATE SUBSCRIPTION t CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false)
----

SET ROLE clerk; ALTER SUBSCRIPTION s DISABLE
----

BEGIN; SET LOCAL ROLE clerk; SELECT subname FROM pg_subscription; COMMIT
----

-- differs: the column is NULL instead of forbidden
SET LOCAL ROLE clerk; SELECT subconninfo FROM pg_subscription
----

ALTER SUBSCRIPTION s OWNER TO clerk
----

ALTER SUBSCRIPTION s OWNER TO boss
----

DROP OWNED BY boss; DROP ROLE boss
----

REASSIGN OWNED BY boss TO clerk
----

REASSIGN OWNED BY boss TO CURRENT_USER; DROP ROLE boss
----

-- differs: the password is not shown
ALTER SUBSCRIPTION s CONNECTION 'dbname=shop password=hush'; SELECT subconninfo FROM pg_subscription
----

-- Quorate only: PostgreSQL's error quotes the string
ALTER SUBSCRIPTION s 'password=hush'
----

-- Quorate only: streaming of open transactions is not supported
ALTER SUBSCRIPTION s SET (streaming = on)
----

ALTER SUBSCRIPTION s SET (slot_name = NONE); ALTER SUBSCRIPTION s ENABLE
----

ALTER SUBSCRIPTION s SET (slot_name = NONE); DROP SUBSCRIPTION s
----

DROP SUBSCRIPTION s
----

DROP SUBSCRIPTION IF EXISTS s
----
