-- Quorate only from here on: PostgreSQL 15 lacks these limits. The answers are those of PostgreSQL 18.
CREATE ROLE helpdesk CREATEROLE; CREATE ROLE finance; CREATE ROLE clerk;
CREATE TABLE pay (n int); ALTER TABLE pay OWNER TO finance;
ALTER ROLE helpdesk SET createrole_needs_admin = true; SET SESSION AUTHORIZATION helpdesk
----

GRANT finance TO helpdesk
----

GRANT pg_read_all_data TO helpdesk
----

ALTER ROLE finance PASSWORD 'mine'
----

ALTER ROLE finance SET work_mem = '1MB'
----

ALTER ROLE finance RENAME TO mine
----

DROP ROLE clerk
----

COMMENT ON ROLE clerk IS 'mine'
----

CREATE ROLE spy IN ROLE finance
----

CREATE ROLE founder CREATEDB
----

ALTER ROLE helpdesk RESET createrole_needs_admin
----

-- The creator manages a new role without having its rights, and passes its limit on.
ALTER ROLE helpdesk RESET ALL; CREATE ROLE deputy CREATEROLE; ALTER ROLE deputy LOGIN; ALTER ROLE deputy RESET ALL;
SELECT rolconfig, pg_has_role(oid, 'MEMBER') AS member, pg_has_role(oid, 'USAGE') AS usage, pg_has_role(oid, 'SET') AS set
FROM pg_roles WHERE rolname = 'deputy'
----

GRANT deputy TO helpdesk; SET ROLE deputy
----

GRANT finance TO deputy
----

-- It keeps the admin option when it takes its own grant back.
RESET ROLE; REVOKE deputy FROM helpdesk; SELECT pg_has_role('deputy', 'SET'); DROP ROLE deputy
----

RESET SESSION AUTHORIZATION; GRANT finance TO clerk WITH INHERIT FALSE; SET SESSION AUTHORIZATION clerk
----

TABLE pay
----

SET ROLE finance; TABLE pay
----

RESET SESSION AUTHORIZATION; GRANT finance TO clerk WITH INHERIT TRUE, SET FALSE; SET SESSION AUTHORIZATION clerk; TABLE pay
----

SET ROLE finance
----

RESET SESSION AUTHORIZATION; REVOKE INHERIT OPTION FOR finance FROM clerk; SELECT has_table_privilege('clerk', 'pay', 'SELECT')
----
