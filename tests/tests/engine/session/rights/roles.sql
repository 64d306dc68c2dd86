-- What a role is.
CREATE ROLE q_ann LOGIN CREATEDB CONNECTION LIMIT 5 VALID UNTIL '2030-01-02 03:04:05+00'
----

CREATE USER q_bob NOINHERIT CREATEROLE; CREATE GROUP q_crew ROLE q_bob ADMIN q_ann
----

SELECT rolname, rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication, rolbypassrls, rolconnlimit, rolpassword, rolvaliduntil AT TIME ZONE 'UTC' AS until FROM pg_authid WHERE rolname IN ('q_ann', 'q_bob', 'q_crew') ORDER BY 1
----
rolname | rolsuper | rolinherit | rolcreaterole | rolcreatedb | rolcanlogin | rolreplication | rolbypassrls | rolconnlimit | rolpassword | until
q_ann | f | t | f | t | t | f | f | 5 | NULL | 2030-01-02 03:04:05
q_bob | f | f | t | f | t | f | f | -1 | NULL | NULL
q_crew | f | t | f | f | f | f | f | -1 | NULL | NULL

SELECT r.rolname AS role, m.rolname AS member, g.rolname AS grantor, admin_option FROM pg_auth_members JOIN pg_roles r ON r.oid = roleid JOIN pg_roles m ON m.oid = member JOIN pg_roles g ON g.oid = grantor ORDER BY 1, 2
----
role | member | grantor | admin_option
pg_read_all_settings | pg_monitor | postgres | f
pg_read_all_stats | pg_monitor | postgres | f
pg_stat_scan_tables | pg_monitor | postgres | f
q_crew | q_ann | postgres | t
q_crew | q_bob | postgres | f

SELECT groname, array_length(grolist, 1) AS members FROM pg_group WHERE groname IN ('q_ann', 'q_bob', 'q_crew') ORDER BY 1
----
groname | members
q_crew | 2

-- Names and options that are refused.
CREATE ROLE q_ann
----
ERROR 42710: role "q_ann" already exists

CREATE ROLE pg_q
----
ERROR 42939: role name "pg_q" is reserved
DETAIL: Role names starting with "pg_" are reserved.

CREATE ROLE public
----
ERROR 42939: role name "public" is reserved

CREATE ROLE none
----
ERROR 42939: role name "none" is reserved

CREATE ROLE current_user
----
ERROR 42939: CURRENT_USER cannot be used as a role name here

CREATE ROLE q_z LOGIN NOLOGIN
----
ERROR 42601: conflicting or redundant options

CREATE ROLE q_z NOTHINGMUCH
----
ERROR 42601: unrecognized role option "nothingmuch"

CREATE ROLE q_z CONNECTION LIMIT -2
----
ERROR 22023: invalid connection limit: -2

CREATE ROLE q_z VALID UNTIL 'soon'
----
ERROR 22007: invalid input syntax for type timestamp with time zone: "soon"

CREATE ROLE q_z IN ROLE q_nobody
----
ERROR 42704: role "q_nobody" does not exist

ALTER ROLE q_nobody LOGIN
----
ERROR 42704: role "q_nobody" does not exist

ALTER ROLE pg_monitor LOGIN
----
ERROR 42939: role name "pg_monitor" is reserved
DETAIL: Cannot alter reserved roles.

ALTER ROLE q_nobody RENAME TO q_z
----
ERROR 42704: role "q_nobody" does not exist

ALTER ROLE q_ann RENAME TO q_bob
----
ERROR 42710: role "q_bob" already exists

DROP ROLE q_nobody
----
ERROR 42704: role "q_nobody" does not exist

DROP ROLE IF EXISTS q_nobody
----
NOTICE: role "q_nobody" does not exist, skipping

DROP ROLE current_user
----
ERROR 22023: cannot use special role specifier in DROP ROLE

DROP USER postgres
----
ERROR 55006: current user cannot be dropped

-- Members.
GRANT q_crew TO q_bob
----
NOTICE: role "q_bob" is already a member of role "q_crew"

GRANT q_crew TO q_crew
----
ERROR 0LP01: role "q_crew" is a member of role "q_crew"

GRANT q_bob TO q_crew
----
ERROR 0LP01: role "q_bob" is a member of role "q_crew"

GRANT q_nobody TO q_bob
----
ERROR 42704: role "q_nobody" does not exist

GRANT q_crew TO public
----
ERROR 42704: role "public" does not exist

GRANT pg_database_owner TO q_bob
----
ERROR XX000: role "pg_database_owner" cannot have explicit members
---- Quorate: XX000 means a mistake of the server
ERROR 0A000: role "pg_database_owner" cannot have explicit members

REVOKE ADMIN OPTION FOR q_crew FROM q_ann
----

REVOKE q_crew FROM q_ann; REVOKE q_crew FROM q_ann
----
WARNING: role "q_ann" is not a member of role "q_crew"

ALTER GROUP q_crew ADD USER q_ann; ALTER GROUP q_crew DROP USER q_ann
----

SELECT pg_has_role('q_bob', 'q_crew', 'MEMBER') AS member, pg_has_role('q_bob', 'q_crew', 'USAGE') AS usage, pg_has_role('q_bob', 'q_crew', 'MEMBER WITH ADMIN OPTION') AS admin, pg_has_role('q_crew', 'usage') AS own
----
member | usage | admin | own
t | f | f | t

SELECT pg_has_role('q_nobody', 'q_crew', 'MEMBER')
----
ERROR 42704: role "q_nobody" does not exist

SELECT pg_has_role('q_bob', 'q_crew', 'SOMETIMES')
----
ERROR 22023: unrecognized privilege type: "SOMETIMES"

-- What sessions begin with.
ALTER ROLE q_ann SET search_path = app, "Public"; ALTER ROLE q_ann SET statement_timeout = 5000; ALTER ROLE q_ann IN DATABASE {database} SET timezone TO 'UTC'; ALTER ROLE q_ann SET DateStyle TO DEFAULT
----

SELECT rolname, setdatabase <> 0 AS of_database, setconfig FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole ORDER BY 1, 2
----
rolname | of_database | setconfig
q_ann | f | {"search_path=app, \"Public\"",statement_timeout=5000}
q_ann | t | {TimeZone=UTC}

SELECT rolconfig FROM pg_roles WHERE rolname = 'q_ann'
----
rolconfig
{"search_path=app, \"Public\"",statement_timeout=5000}

ALTER ROLE q_ann RESET search_path; ALTER ROLE q_ann IN DATABASE {database} RESET ALL
----

SELECT rolname, setdatabase <> 0 AS of_database, setconfig FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole ORDER BY 1, 2
----
rolname | of_database | setconfig
q_ann | f | {statement_timeout=5000}

ALTER ROLE q_ann SET nothing = 1
----
ERROR 42704: unrecognized configuration parameter "nothing"

ALTER ROLE q_ann SET work_mem = 'much'
----
ERROR 22023: invalid value for parameter "work_mem": "much"

ALTER ROLE q_ann IN DATABASE q_nothing SET work_mem = '1MB'
----
ERROR 3D000: database "q_nothing" does not exist

-- Rights, and who has granted them.
CREATE TABLE t (a int PRIMARY KEY, b int); CREATE SEQUENCE s; CREATE SCHEMA app
----

SELECT relacl FROM pg_class WHERE relname = 't'
----
relacl
NULL

GRANT SELECT, INSERT ON t TO q_ann WITH GRANT OPTION; GRANT UPDATE (b), SELECT (a) ON t TO q_bob; GRANT ALL ON SEQUENCE s TO q_ann; GRANT USAGE ON SCHEMA app TO PUBLIC
----

SELECT relname, relacl FROM pg_class WHERE relname IN ('t', 's') ORDER BY 1
----
relname | relacl
s | {postgres=rwU/postgres,q_ann=rwU/postgres}
t | {postgres=arwdDxt/postgres,q_ann=a*r*/postgres}

SELECT attname, attacl FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum > 0 ORDER BY 1
----
attname | attacl
a | {q_bob=r/postgres}
b | {q_bob=w/postgres}

SELECT nspname, nspacl FROM pg_namespace WHERE nspname IN ('app', 'public') ORDER BY 1
----
nspname | nspacl
app | {postgres=UC/postgres,=U/postgres}
public | {pg_database_owner=UC/pg_database_owner,=U/pg_database_owner}

SELECT grantor::regrole, grantee::regrole, privilege_type, is_grantable FROM pg_class, aclexplode(relacl) WHERE relname = 't' ORDER BY 2, 3
----
grantor | grantee | privilege_type | is_grantable
postgres | postgres | DELETE | f
postgres | postgres | INSERT | f
postgres | postgres | REFERENCES | f
postgres | postgres | SELECT | f
postgres | postgres | TRIGGER | f
postgres | postgres | TRUNCATE | f
postgres | postgres | UPDATE | f
postgres | q_ann | INSERT | t
postgres | q_ann | SELECT | t

SET SESSION AUTHORIZATION q_ann
----

SELECT current_user, session_user, current_setting('is_superuser') AS super, current_setting('role') AS role
----
current_user | session_user | super | role
q_ann | q_ann | off | none

GRANT SELECT ON t TO q_bob; GRANT ALL ON t TO q_bob
----

GRANT UPDATE, SELECT ON t TO q_crew
----
WARNING: not all privileges were granted for "t"

GRANT UPDATE ON t TO q_crew
----
WARNING: no privileges were granted for "t"

GRANT CREATE ON SCHEMA app TO q_bob
----
WARNING: no privileges were granted for "app"

GRANT SELECT ON t TO PUBLIC WITH GRANT OPTION
----
ERROR 0LP01: grant options can only be granted to roles

SELECT has_table_privilege('t', 'select') AS a, has_table_privilege('t', 'update, insert') AS b, has_table_privilege('t', 'SELECT WITH GRANT OPTION') AS c, has_table_privilege('q_bob', 't', 'DELETE') AS d, has_column_privilege('q_bob', 't', 'b', 'UPDATE') AS e, has_any_column_privilege('q_bob', 't', 'UPDATE') AS f, has_schema_privilege('app', 'CREATE') AS g, has_sequence_privilege('s', 'USAGE') AS h, has_database_privilege(current_database(), 'CONNECT') AS i
----
a | b | c | d | e | f | g | h | i
t | t | t | f | t | t | f | t | t

SELECT has_table_privilege('nothing', 'select')
----
ERROR 42P01: relation "nothing" does not exist

SELECT has_table_privilege('t', 'usage')
----
ERROR 22023: unrecognized privilege type: "usage"

SELECT has_table_privilege(1::oid, 'select') AS a, has_table_privilege('q_nobody', 't', 'select') AS b
----
ERROR 42704: role "q_nobody" does not exist

RESET SESSION AUTHORIZATION
----

SELECT relacl FROM pg_class WHERE relname = 't'
----
relacl
{postgres=arwdDxt/postgres,q_ann=a*r*/postgres,q_bob=ar/q_ann,q_crew=r/q_ann}

SELECT grantor, grantee, privilege_type, is_grantable, with_hierarchy FROM information_schema.table_privileges WHERE table_name = 't' ORDER BY 2, 1, 3
----
grantor | grantee | privilege_type | is_grantable | with_hierarchy
postgres | postgres | DELETE | YES | NO
postgres | postgres | INSERT | YES | NO
postgres | postgres | REFERENCES | YES | NO
postgres | postgres | SELECT | YES | YES
postgres | postgres | TRIGGER | YES | NO
postgres | postgres | TRUNCATE | YES | NO
postgres | postgres | UPDATE | YES | NO
postgres | q_ann | INSERT | YES | NO
postgres | q_ann | SELECT | YES | YES
q_ann | q_bob | INSERT | NO | NO
q_ann | q_bob | SELECT | NO | YES
q_ann | q_crew | SELECT | NO | YES

SELECT grantor, grantee, column_name, privilege_type, is_grantable FROM information_schema.column_privileges WHERE table_name = 't' AND grantee = 'q_bob' ORDER BY 2, 1, 3, 4
----
grantor | grantee | column_name | privilege_type | is_grantable
postgres | q_bob | a | SELECT | NO
postgres | q_bob | b | UPDATE | NO
q_ann | q_bob | a | INSERT | NO
q_ann | q_bob | a | SELECT | NO
q_ann | q_bob | b | INSERT | NO
q_ann | q_bob | b | SELECT | NO

REVOKE SELECT ON t FROM q_ann
----
ERROR 2BP01: dependent privileges exist
HINT: Use CASCADE to revoke them too.

REVOKE GRANT OPTION FOR SELECT ON t FROM q_ann CASCADE
----

SELECT relacl FROM pg_class WHERE relname = 't'
----
relacl
{postgres=arwdDxt/postgres,q_ann=a*r/postgres,q_bob=a/q_ann}

REVOKE ALL ON t FROM q_ann, q_bob CASCADE
----

SELECT relacl, (SELECT count(attacl) FROM pg_attribute WHERE attrelid = c.oid) AS columns FROM pg_class c WHERE relname = 't'
----
relacl | columns
{postgres=arwdDxt/postgres} | 0

REVOKE ALL ON t FROM postgres
----

SELECT relacl FROM pg_class WHERE relname = 't'
----
relacl
{}

GRANT ALL ON t TO postgres
----

-- Rights that there are not.
GRANT CONNECT ON t TO q_ann
----
ERROR 0LP01: invalid privilege type CONNECT for relation

GRANT USAGE ON t TO q_ann
----
ERROR 0LP01: invalid privilege type USAGE for table

GRANT DELETE ON SEQUENCE s TO q_ann
----
ERROR 0LP01: invalid privilege type DELETE for sequence

GRANT DELETE ON s TO q_ann
----
WARNING: sequence "s" only supports USAGE, SELECT, and UPDATE privileges

GRANT LOVE ON t TO q_ann
----
ERROR 42601: unrecognized privilege type "love"

GRANT SELECT (nothing) ON t TO q_ann
----
ERROR 42703: column "nothing" of relation "t" does not exist

GRANT DELETE (a) ON t TO q_ann
----
ERROR 0LP01: invalid privilege type DELETE for column

GRANT SELECT (a) ON SEQUENCE s TO q_ann
----
ERROR 0LP01: column privileges are only valid for relations

GRANT SELECT ON nothing TO q_ann
----
ERROR 42P01: relation "nothing" does not exist

GRANT SELECT ON t TO q_nobody
----
ERROR 42704: role "q_nobody" does not exist

GRANT SELECT ON SEQUENCE t TO q_ann
----
ERROR 42809: "t" is not a sequence

GRANT SELECT ON t_pkey TO q_ann
----
ERROR 42809: "t_pkey" is an index

GRANT USAGE ON SCHEMA nothing TO q_ann
----
ERROR 3F000: schema "nothing" does not exist

GRANT CONNECT ON DATABASE nothing TO q_ann
----
ERROR 3D000: database "nothing" does not exist

GRANT SELECT ON t TO q_ann GRANTED BY q_bob
----
ERROR 0A000: grantor must be current user

GRANT SELECT ON ALL TABLES IN SCHEMA public TO q_ann; GRANT USAGE ON ALL SEQUENCES IN SCHEMA public TO q_ann; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA public TO q_ann
----

SELECT relname, relacl FROM pg_class WHERE relname IN ('t', 's') ORDER BY 1
----
relname | relacl
s | {postgres=rwU/postgres,q_ann=rwU/postgres}
t | {postgres=arwdDxt/postgres,q_ann=r/postgres}

-- Rights on what is still to be made.
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO q_ann; ALTER DEFAULT PRIVILEGES IN SCHEMA app GRANT INSERT ON TABLES TO q_bob; ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC; ALTER DEFAULT PRIVILEGES FOR ROLE q_ann GRANT USAGE ON SEQUENCES TO PUBLIC
----

SELECT defaclrole::regrole, defaclnamespace::regnamespace, defaclobjtype, defaclacl FROM pg_default_acl ORDER BY 1, 2, 3
----
defaclrole | defaclnamespace | defaclobjtype | defaclacl
postgres | - | f | {postgres=X/postgres}
postgres | - | r | {postgres=arwdDxt/postgres,q_ann=r/postgres}
postgres | app | r | {q_bob=a/postgres}
q_ann | - | S | {=U/q_ann,q_ann=rwU/q_ann}

CREATE TABLE app.made (a int); CREATE TABLE made (a int)
----

SELECT relnamespace::regnamespace, relacl FROM pg_class WHERE relname = 'made' ORDER BY 1
----
relnamespace | relacl
public | {postgres=arwdDxt/postgres,q_ann=r/postgres}
app | {postgres=arwdDxt/postgres,q_ann=r/postgres,q_bob=a/postgres}

ALTER DEFAULT PRIVILEGES REVOKE SELECT ON TABLES FROM q_ann; ALTER DEFAULT PRIVILEGES IN SCHEMA app REVOKE ALL ON TABLES FROM q_bob; ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO PUBLIC
----

SELECT defaclrole::regrole, defaclnamespace::regnamespace, defaclobjtype, defaclacl FROM pg_default_acl ORDER BY 1, 2, 3
----
defaclrole | defaclnamespace | defaclobjtype | defaclacl
q_ann | - | S | {=U/q_ann,q_ann=rwU/q_ann}

ALTER DEFAULT PRIVILEGES IN SCHEMA app GRANT USAGE ON SCHEMAS TO q_ann
----
ERROR 0LP01: cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS

-- Owners.
ALTER TABLE t OWNER TO q_ann
----

SELECT tableowner FROM pg_tables WHERE tablename = 't'
----
tableowner
q_ann

SELECT relname, relowner::regrole, relacl FROM pg_class WHERE relname IN ('t', 't_pkey') ORDER BY 1
----
relname | relowner | relacl
t | q_ann | {q_ann=arwdDxt/q_ann}
t_pkey | q_ann | NULL

ALTER TABLE t OWNER TO q_nobody
----
ERROR 42704: role "q_nobody" does not exist

ALTER INDEX t_pkey OWNER TO q_bob
----
WARNING: cannot change owner of index "t_pkey"

CREATE TABLE numbered (id serial)
----

ALTER SEQUENCE numbered_id_seq OWNER TO q_bob
----
ERROR 0A000: cannot change owner of sequence "numbered_id_seq"
DETAIL: Sequence "numbered_id_seq" is linked to table "numbered".

ALTER TABLE numbered OWNER TO q_bob
----

SELECT relname, relowner::regrole FROM pg_class WHERE relname LIKE 'numbered%' ORDER BY 1
----
relname | relowner
numbered | q_bob
numbered_id_seq | q_bob

CREATE SCHEMA AUTHORIZATION q_bob; ALTER SCHEMA app OWNER TO q_ann
----

SELECT nspname, nspowner::regrole FROM pg_namespace WHERE nspname IN ('app', 'q_bob') ORDER BY 1
----
nspname | nspowner
app | q_ann
q_bob | q_bob

DROP ROLE q_ann
----
ERROR 2BP01: role "q_ann" cannot be dropped because some objects depend on it
DETAIL: owner of table t
privileges for sequence s
owner of schema app
owner of default privileges on new sequences belonging to role q_ann
privileges for table app.made
privileges for table made

REASSIGN OWNED BY postgres TO q_bob
----
ERROR 2BP01: cannot reassign ownership of objects owned by role postgres because they are required by the database system

DROP OWNED BY postgres
----
ERROR 2BP01: cannot drop objects owned by role postgres because they are required by the database system

REASSIGN OWNED BY q_ann TO q_bob
----

DROP ROLE q_ann
----
ERROR 2BP01: role "q_ann" cannot be dropped because some objects depend on it
DETAIL: privileges for sequence s
owner of default privileges on new sequences belonging to role q_ann
privileges for table app.made
privileges for table made

DROP OWNED BY q_ann; DROP ROLE q_ann
----

DROP OWNED BY q_bob
----
ERROR 2BP01: cannot drop desired object(s) because other objects depend on them
DETAIL: table app.made depends on schema app
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP OWNED BY q_bob CASCADE
----
NOTICE: drop cascades to table app.made

SELECT relname FROM pg_class WHERE relname IN ('t', 'made', 'numbered', 's') ORDER BY 1
----
relname
made
s

DROP ROLE q_bob, q_crew
----

-- SET ROLE.
CREATE ROLE q_ann; CREATE ROLE q_crew; GRANT q_crew TO q_ann
----

BEGIN; SET LOCAL ROLE q_ann; SELECT current_user, session_user, current_setting('role') AS role; ROLLBACK; SELECT current_user
----
current_user | session_user | role
q_ann | postgres | q_ann
current_user
postgres

SET SESSION AUTHORIZATION q_ann; SET ROLE q_crew; SELECT current_user, session_user; RESET ROLE; SELECT current_user
----
current_user | session_user
q_crew | q_ann
current_user
q_ann

SET ROLE postgres
----
ERROR 42501: permission denied to set role "postgres"

SET SESSION AUTHORIZATION q_crew; SELECT current_user; RESET ALL; SELECT current_user
----
current_user
q_crew
current_user
q_crew

DISCARD ALL
----

SELECT current_user, session_user
----
current_user | session_user
postgres | postgres

DROP ROLE q_ann, q_crew
----

-- What was said of a schema goes with it.
CREATE SCHEMA gone; ALTER DEFAULT PRIVILEGES IN SCHEMA gone GRANT SELECT ON TABLES TO PUBLIC; DROP SCHEMA gone; SELECT count(*) FROM pg_default_acl
----
count
0
