-- Subscriptions that never contact their source. tests/tests/engine/server/subscription.rs has those that do.
CREATE ROLE boss SUPERUSER LOGIN; CREATE ROLE clerk
----
CREATE ROLE
CREATE ROLE

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p, p WITH (connect = false)
----
ERROR 42710: publication name "p" used more than once

-- Quorate only: the message quotes no part of the string
CREATE SUBSCRIPTION s CONNECTION 'nonsense' PUBLICATION p WITH (connect = false)
----
ERROR 42601: invalid connection string syntax: a keyword lacks its "="; a value with spaces needs single quotes

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, enabled)
----
ERROR 42601: connect = false and enabled = true are mutually exclusive options

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (slot_name = NONE)
----
ERROR 42601: subscription with slot_name = NONE must also set enabled = false

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (slot_name = NONE, enabled = false, create_slot = true)
----
ERROR 42601: slot_name = NONE and create_slot = true are mutually exclusive options

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, connect = false)
----
ERROR 42601: conflicting or redundant options

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = maybe)
----
ERROR 42601: connect requires a Boolean value

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, refresh = false)
----
ERROR 42601: unrecognized subscription parameter: "refresh"

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, slot_name = 'No')
----
ERROR 42602: replication slot name "No" contains invalid character
HINT: Replication slot names may only contain lower case letters, numbers, and the underscore character.

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, synchronous_commit = soon)
----
ERROR 22023: invalid value for parameter "synchronous_commit": "soon"
HINT: Available values: local, remote_write, remote_apply, on, off.

SELECT 1; CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p
----
?column?
1
SELECT 1
ERROR 25001: CREATE SUBSCRIPTION ... WITH (create_slot = true) cannot run inside a transaction block

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false, disable_on_error)
----
WARNING: tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to subscribe the tables
CREATE SUBSCRIPTION

CREATE SUBSCRIPTION s CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false)
----
ERROR 42710: subscription "s" already exists

SELECT subname, subenabled, subbinary, substream, subtwophasestate, subdisableonerr, subconninfo, subslotname,
    subsynccommit, subpublications, subskiplsn FROM pg_subscription
----
subname | subenabled | subbinary | substream | subtwophasestate | subdisableonerr | subconninfo | subslotname | subsynccommit | subpublications | subskiplsn
s | f | f | f | d | t | dbname=shop | s | off | {p} | 0/0
SELECT 1

SELECT subname, pid, received_lsn, (SELECT count(*) FROM pg_subscription_rel) FROM pg_stat_subscription
----
subname | pid | received_lsn | count
s | NULL | NULL | 0
SELECT 1

-- Publications.
ALTER SUBSCRIPTION s REFRESH PUBLICATION
----
ERROR 55000: ALTER SUBSCRIPTION ... REFRESH is not allowed for disabled subscriptions
HINT: Enable it first. A list of publications can be changed WITH (refresh = false).

ALTER SUBSCRIPTION s SET PUBLICATION q
----
ERROR 55000: ALTER SUBSCRIPTION with refresh is not allowed for disabled subscriptions
HINT: Enable it first. A list of publications can be changed WITH (refresh = false).

ALTER SUBSCRIPTION s ADD PUBLICATION p WITH (refresh = false)
----
ERROR 42710: publication "p" is already in subscription "s"

ALTER SUBSCRIPTION s DROP PUBLICATION q WITH (refresh = false)
----
ERROR 42P17: publication "q" is not in subscription "s"

ALTER SUBSCRIPTION s DROP PUBLICATION p WITH (refresh = false)
----
ERROR 42P17: cannot drop all the publications from a subscription

ALTER SUBSCRIPTION s ADD PUBLICATION q, "R" WITH (refresh = false); ALTER SUBSCRIPTION s DROP PUBLICATION p WITH (refresh = false)
----
ALTER SUBSCRIPTION
ALTER SUBSCRIPTION

-- Options.
ALTER SUBSCRIPTION s SET (enabled = true)
----
ERROR 42601: unrecognized subscription parameter: "enabled"

ALTER SUBSCRIPTION s SKIP (lsn = '0/0')
----
ERROR 22023: invalid WAL location (LSN): 0/0

ALTER SUBSCRIPTION s SET (binary = false, synchronous_commit = local, disable_on_error = off); ALTER SUBSCRIPTION s SKIP (lsn = '1/2A')
----
ALTER SUBSCRIPTION
ALTER SUBSCRIPTION

SELECT subdisableonerr, subsynccommit, subpublications, subskiplsn FROM pg_subscription
----
subdisableonerr | subsynccommit | subpublications | subskiplsn
f | local | {q,R} | 1/2A
SELECT 1

-- The statements are part of their transaction.
BEGIN; ALTER SUBSCRIPTION s RENAME TO r; SAVEPOINT a; ALTER SUBSCRIPTION r ENABLE; SELECT subname, subenabled FROM pg_subscription
----
BEGIN
ALTER SUBSCRIPTION
SAVEPOINT
ALTER SUBSCRIPTION
subname | subenabled
r | t
SELECT 1

ALTER SUBSCRIPTION r SET (slot_name = NONE)
----
ERROR 55000: cannot set slot_name = NONE for enabled subscription

ROLLBACK TO a; SELECT subname, subenabled FROM pg_subscription
----
ROLLBACK
subname | subenabled
r | f
SELECT 1

DROP SUBSCRIPTION r
----
ERROR 25001: DROP SUBSCRIPTION cannot run inside a transaction block

ROLLBACK; SELECT subname FROM pg_subscription
----
ROLLBACK
subname
s
SELECT 1

BEGIN READ ONLY; ALTER SUBSCRIPTION s DISABLE
----
BEGIN
ERROR 25006: cannot execute ALTER SUBSCRIPTION in a read-only transaction

ROLLBACK
----
ROLLBACK

-- Rights and owners.
SET ROLE clerk; CREATE SUBSCRIPTION t CONNECTION 'dbname=shop' PUBLICATION p WITH (connect = false)
----
SET
ERROR 42501: must be superuser to create subscriptions

SET ROLE clerk; ALTER SUBSCRIPTION s DISABLE
----
SET
ERROR 42501: must be owner of subscription s

BEGIN; SET LOCAL ROLE clerk; SELECT subname FROM pg_subscription; COMMIT
----
BEGIN
SET
subname
s
SELECT 1
COMMIT

-- differs: the column is NULL instead of forbidden
SET LOCAL ROLE clerk; SELECT subconninfo FROM pg_subscription
----
SET
subconninfo
NULL
SELECT 1
---- PostgreSQL
SET
ERROR 42501

ALTER SUBSCRIPTION s OWNER TO clerk
----
ERROR 42501: permission denied to change owner of subscription "s"
HINT: The owner of a subscription must be a superuser.

ALTER SUBSCRIPTION s OWNER TO boss
----
ALTER SUBSCRIPTION

DROP OWNED BY boss; DROP ROLE boss
----
DROP OWNED
ERROR 2BP01: role "boss" cannot be dropped because some objects depend on it
DETAIL: owner of subscription s

REASSIGN OWNED BY boss TO clerk
----
ERROR 42501: permission denied to change owner of subscription "s"
HINT: The owner of a subscription must be a superuser.

REASSIGN OWNED BY boss TO CURRENT_USER; DROP ROLE boss
----
REASSIGN OWNED
DROP ROLE

-- differs: the password is not shown
ALTER SUBSCRIPTION s CONNECTION 'dbname=shop password=hush'; SELECT subconninfo FROM pg_subscription
----
ALTER SUBSCRIPTION
subconninfo
dbname=shop
SELECT 1
---- PostgreSQL
ALTER SUBSCRIPTION
subconninfo  [25]
dbname=shop password=hush
SELECT 1

-- Quorate only: PostgreSQL's error quotes the string
ALTER SUBSCRIPTION s 'password=hush'
----
ERROR 42601: syntax error in a statement on a subscription
POSITION: 22

-- Quorate only: streaming of open transactions is not supported
ALTER SUBSCRIPTION s SET (streaming = on)
----
ERROR 0A000: streaming of open transactions is not supported
HINT: Leave the option out: a transaction of any size is applied once the source has committed it.

ALTER SUBSCRIPTION s SET (slot_name = NONE); ALTER SUBSCRIPTION s ENABLE
----
ALTER SUBSCRIPTION
ERROR 55000: cannot enable subscription that does not have a slot name

ALTER SUBSCRIPTION s SET (slot_name = NONE); DROP SUBSCRIPTION s
----
ALTER SUBSCRIPTION
DROP SUBSCRIPTION

DROP SUBSCRIPTION s
----
ERROR 42704: subscription "s" does not exist

DROP SUBSCRIPTION IF EXISTS s
----
NOTICE: subscription "s" does not exist, skipping
DROP SUBSCRIPTION
