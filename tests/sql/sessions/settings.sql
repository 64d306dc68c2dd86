-- Numbers have units and bounds.
SET work_mem = '1.5MB'; SHOW work_mem
----
SET
work_mem
1536kB
SHOW

SET statement_timeout = '1.5s'; SHOW statement_timeout; RESET statement_timeout
----
SET
statement_timeout
1500ms
SHOW
RESET

SET seq_page_cost = '1e3'; SHOW seq_page_cost
----
SET
seq_page_cost
1000
SHOW

SET work_mem = 'abc'
----
ERROR 22023: invalid value for parameter "work_mem": "abc"

SET work_mem = '1kB'
----
ERROR 22023: 1 kB is outside the valid range for parameter "work_mem" (64 .. 2147483647)

SET work_mem = '10 parsecs'
----
ERROR 22023: invalid value for parameter "work_mem": "10 parsecs"
HINT: Valid units for this parameter are "B", "kB", "MB", "GB", and "TB".

SET work_mem = '100TB'
----
ERROR 22023: invalid value for parameter "work_mem": "100TB"
HINT: Value exceeds integer range.

SET statement_timeout = -1
----
ERROR 22023: -1 ms is outside the valid range for parameter "statement_timeout" (0 .. 2147483647)

SET geqo_effort = 11
----
ERROR 22023: 11 is outside the valid range for parameter "geqo_effort" (1 .. 10)

SET geqo_seed = 2
----
ERROR 22023: 2 is outside the valid range for parameter "geqo_seed" (0 .. 1)

-- Words.
SET constraint_exclusion = true; SHOW constraint_exclusion
----
SET
constraint_exclusion
on
SHOW

SET constraint_exclusion = 'nix'
----
ERROR 22023: invalid value for parameter "constraint_exclusion": "nix"
HINT: Available values: partition, on, off.

SET geqo = maybe
----
ERROR 22023: parameter "geqo" requires a Boolean value

-- What would change results is refused unless it is true here.
SET transform_null_equals = off
----
SET

-- differs: Quorate does not have this, and refuses it with 0A000.
SET transform_null_equals = on
----
ERROR 0A000: value "on" of parameter "transform_null_equals" is not supported
HINT: Supported: off.
---- PostgreSQL
SET

SET session_replication_role = replica; RESET session_replication_role
----
SET
RESET

-- What cannot be changed.
SET server_version = '1'
----
ERROR 55P02: parameter "server_version" cannot be changed

SET max_connections = 5
----
ERROR 55P02: parameter "max_connections" cannot be changed without restarting the server

RESET max_connections
----
ERROR 55P02: parameter "max_connections" cannot be changed without restarting the server

-- Names of the application.
SET app.tenant = '7'
----
SET

SELECT current_setting('app.tenant'), current_setting('app.none', true), current_setting('none', true)
----
current_setting | current_setting | current_setting
7 | NULL | NULL
SELECT 1

SELECT current_setting('app.none')
----
ERROR 42704: unrecognized configuration parameter "app.none"

SHOW app.none
----
ERROR 42704: unrecognized configuration parameter "app.none"

RESET app.tenant; SHOW app.tenant
----
RESET
app.tenant
(blank)
SHOW

SET "app.x y" = 1
----
ERROR 42602: invalid configuration parameter name "app.x y"
DETAIL: Custom parameter names must be two or more simple identifiers separated by dots.

SET app.tenant = 'a', 'b'
----
ERROR 22023: SET app.tenant takes only one argument

SET tenant = 1
----
ERROR 42704: unrecognized configuration parameter "tenant"

-- Roles.
SET ROLE NONE; SHOW ROLE
----
SET
role
none
SHOW

SET ROLE postgres; SHOW ROLE; RESET ROLE; SHOW ROLE
----
SET
role
postgres
SHOW
RESET
role
none
SHOW

SET ROLE nobody
----
ERROR 22023: role "nobody" does not exist

-- differs: PostgreSQL has no role root.
SET ROLE root
----
SET
---- PostgreSQL
ERROR 22023

SET SESSION AUTHORIZATION DEFAULT
----
SET

SET SESSION AUTHORIZATION 'postgres'
----
SET

-- A transaction undoes what it has set, also one of several statements in a text.
SET statement_timeout = '7s'; SELECT 1 / 0
----
SET
ERROR 22012: division by zero

SHOW statement_timeout
----
statement_timeout
0
SHOW

SET LOCAL statement_timeout = '9s'; SHOW statement_timeout
----
SET
statement_timeout
9s
SHOW

SHOW statement_timeout
----
statement_timeout
0
SHOW

SELECT set_config('statement_timeout', '8s', true); SHOW statement_timeout
----
set_config
8s
SELECT 1
statement_timeout
8s
SHOW

SHOW statement_timeout
----
statement_timeout
0
SHOW

SELECT set_config('statement_timeout', '8s', true)
----
set_config
8s
SELECT 1

SHOW statement_timeout
----
statement_timeout
0
SHOW

SELECT set_config('statement_timeout', '6s', false), 1 / (n - 1) FROM generate_series(1, 2) AS n
----
ERROR 22012: division by zero

SHOW statement_timeout
----
statement_timeout
0
SHOW

SET LOCAL statement_timeout = '9s'
----
WARNING: SET LOCAL can only be used in transaction blocks
SET

SHOW statement_timeout
----
statement_timeout
0
SHOW

BEGIN; SET statement_timeout = '1s'; SAVEPOINT a; SET statement_timeout = '2s'; SET LOCAL app.x = 'y'
----
BEGIN
SET
SAVEPOINT
SET
SET

ROLLBACK TO a; SHOW statement_timeout
----
ROLLBACK
statement_timeout
1s
SHOW

-- differs: PostgreSQL keeps an empty custom setting after the rollback.
SELECT current_setting('app.x', true)
----
current_setting
NULL
SELECT 1
---- PostgreSQL
current_setting  [25]
(blank)
SELECT 1

COMMIT; SHOW statement_timeout
----
COMMIT
statement_timeout
1s
SHOW

RESET ALL; SHOW statement_timeout
----
RESET
statement_timeout
0
SHOW

-- The open transaction's own.
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT current_setting('transaction_isolation'), current_setting('transaction_read_only'); COMMIT
----
BEGIN
current_setting | current_setting
repeatable read | on
SELECT 1
COMMIT

SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SHOW transaction_isolation
----
SET
transaction_isolation
read committed
SHOW

SET transaction_isolation = 'nix'
----
ERROR 22023: invalid value for parameter "transaction_isolation": "nix"
HINT: Available values: serializable, repeatable read, read committed, read uncommitted.

-- The catalog counts in base units.
-- Quorate only: The answer has the minor version of the server.
SET work_mem = '8MB'; SELECT name, setting, unit, vartype, context, source, min_val, max_val, boot_val, reset_val FROM pg_settings WHERE name IN ('work_mem', 'server_version_num')
----
SET
name | setting | unit | vartype | context | source | min_val | max_val | boot_val | reset_val
server_version_num | 150013 | NULL | integer | internal | default | 150013 | 150013 | 150013 | 150013
work_mem | 8192 | kB | integer | user | session | 64 | 2147483647 | 4096 | 4096
SELECT 2

SELECT enumvals FROM pg_settings WHERE name = 'constraint_exclusion'
----
enumvals
{partition,on,off}
SELECT 1

-- Messages below client_min_messages are not sent.
DROP TABLE IF EXISTS none
----
NOTICE: table "none" does not exist, skipping
DROP TABLE

SET client_min_messages = warning; DROP TABLE IF EXISTS none
----
SET
DROP TABLE

ROLLBACK
----
WARNING: there is no transaction in progress
ROLLBACK

SET client_min_messages = error
----
SET

ROLLBACK
----
ROLLBACK

RESET client_min_messages
----
RESET

-- Statements that refuse company.
VACUUM; SELECT 1
----
ERROR 25001: VACUUM cannot run inside a transaction block

BEGIN; VACUUM
----
BEGIN
ERROR 25001: VACUUM cannot run inside a transaction block

ROLLBACK; DISCARD ALL
----
ROLLBACK
ERROR 25001: DISCARD ALL cannot run inside a transaction block

ROLLBACK
----
WARNING: there is no transaction in progress
ROLLBACK

VACUUM
----
VACUUM

DISCARD ALL
----
DISCARD ALL

-- A BEGIN inside a block sets its modes.
BEGIN; BEGIN READ ONLY; SHOW transaction_read_only; ROLLBACK
----
BEGIN
WARNING: there is already a transaction in progress
BEGIN
transaction_read_only
on
SHOW
ROLLBACK

-- The times of keep-alive probes take units, and are shown in plain seconds.
SET tcp_keepalives_idle = '2min'; SET tcp_keepalives_interval = 15; SHOW tcp_keepalives_idle; SHOW tcp_keepalives_interval
----
SET
SET
tcp_keepalives_idle
120
SHOW
tcp_keepalives_interval
15
SHOW
