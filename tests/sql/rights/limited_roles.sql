-- Quorate only from here on: PostgreSQL 15 lacks these limits.
CREATE ROLE helpdesk CREATEROLE; CREATE ROLE finance; CREATE ROLE clerk;
CREATE TABLE pay (n int); ALTER TABLE pay OWNER TO finance;
ALTER ROLE helpdesk SET createrole_needs_admin = true; SET SESSION AUTHORIZATION helpdesk
----
CREATE ROLE
CREATE ROLE
CREATE ROLE
CREATE TABLE
ALTER TABLE
ALTER ROLE
SET

GRANT finance TO helpdesk
----
ERROR 42501: must have admin option on role "finance"

GRANT pg_read_all_data TO helpdesk
----
ERROR 42501: must have admin option on role "pg_read_all_data"

ALTER ROLE finance PASSWORD 'mine'
----
ERROR 42501: permission denied

ALTER ROLE finance SET work_mem = '1MB'
----
ERROR 42501: permission denied

ALTER ROLE finance RENAME TO mine
----
ERROR 42501: permission denied to rename role

DROP ROLE clerk
----
ERROR 42501: permission denied to drop role

COMMENT ON ROLE clerk IS 'mine'
----
ERROR 42501: must have admin option on the role

CREATE ROLE spy IN ROLE finance
----
ERROR 42501: must have admin option on role "finance"

CREATE ROLE founder CREATEDB
----
ERROR 42501: must have CREATEDB to change the createdb attribute

ALTER ROLE helpdesk RESET createrole_needs_admin
----
ERROR 42501: permission denied to set parameter "createrole_needs_admin"

-- The creator manages a new role without having its rights, and passes its limit on.
ALTER ROLE helpdesk RESET ALL; CREATE ROLE deputy CREATEROLE; ALTER ROLE deputy LOGIN; ALTER ROLE deputy RESET ALL;
SELECT rolconfig, pg_has_role(oid, 'MEMBER') AS member, pg_has_role(oid, 'USAGE') AS usage, pg_has_role(oid, 'SET') AS set
FROM pg_roles WHERE rolname = 'deputy'
----
ALTER ROLE
CREATE ROLE
ALTER ROLE
ALTER ROLE
rolconfig | member | usage | set
{createrole_needs_admin=on} | t | f | f
SELECT 1

GRANT deputy TO helpdesk; SET ROLE deputy
----
GRANT ROLE
SET

GRANT finance TO deputy
----
ERROR 42501: must have admin option on role "finance"

-- It keeps the admin option when it takes its own grant back.
RESET ROLE; REVOKE deputy FROM helpdesk; SELECT pg_has_role('deputy', 'SET'); DROP ROLE deputy
----
RESET
REVOKE ROLE
pg_has_role
f
SELECT 1
DROP ROLE

RESET SESSION AUTHORIZATION; GRANT finance TO clerk WITH INHERIT FALSE; SET SESSION AUTHORIZATION clerk
----
RESET
GRANT ROLE
SET

TABLE pay
----
ERROR 42501: permission denied for table pay

SET ROLE finance; TABLE pay
----
SET
n
SELECT 0

RESET SESSION AUTHORIZATION; GRANT finance TO clerk WITH INHERIT TRUE, SET FALSE; SET SESSION AUTHORIZATION clerk; TABLE pay
----
RESET
GRANT ROLE
SET
n
SELECT 0

SET ROLE finance
----
ERROR 42501: permission denied to set role "finance"

RESET SESSION AUTHORIZATION; REVOKE INHERIT OPTION FOR finance FROM clerk; SELECT has_table_privilege('clerk', 'pay', 'SELECT')
----
RESET
REVOKE ROLE
has_table_privilege
f
SELECT 1
