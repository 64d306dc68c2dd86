-- Monitors name functions in branches that are never taken on a primary.
SELECT CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() ELSE false END AS paused,
  CASE WHEN pg_is_in_recovery() THEN txid_snapshot_xmin(txid_current_snapshot()) ELSE 0 END AS oldest,
  CASE WHEN pg_is_in_recovery() THEN (SELECT sum(size) FROM pg_ls_waldir()) END AS bytes,
  CASE WHEN pg_is_in_recovery() THEN (pg_stat_file('none')).size END AS size,
  coalesce('known', pg_walfile_name(pg_current_wal_lsn())) AS file
----
paused | oldest | bytes | size | file
f | 0 | NULL | NULL | known
SELECT 1

SELECT pg_read_file(relname) FROM pg_class WHERE relname = 'none'
----
pg_read_file
SELECT 0

-- differs: the function is refused, when a row reaches it
SELECT CASE WHEN n > 1 THEN pg_walfile_name('0/1') IS NULL END FROM generate_series(1, 2) n
----
ERROR 0A000: function pg_walfile_name is not supported
HINT: The page "Functions" of the manual lists the functions that exist.
---- PostgreSQL
case  [16]
\N
f
SELECT 2

-- differs: the function is refused
SELECT count(*) > 0 FROM pg_ls_waldir()
----
ERROR 0A000: function pg_ls_waldir is not supported
HINT: The page "Functions" of the manual lists the functions that exist.
---- PostgreSQL
?column?  [16]
t
SELECT 1

DO $$ BEGIN RAISE NOTICE '%', CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END; END $$
----
NOTICE: <NULL>
DO

CREATE SCHEMA shop; SET search_path = shop;
CREATE FUNCTION twice(n int) RETURNS int IMMUTABLE RETURN 2 * n;
CREATE TYPE span AS (low numeric(5, 2), high varchar(9) COLLATE "C", tags text[]);
CREATE DOMAIN price AS int CONSTRAINT positive CHECK (twice(VALUE) > 0);
CREATE TABLE item (id serial PRIMARY KEY, cost price, gross int GENERATED ALWAYS AS (cost + id) STORED, CONSTRAINT small CHECK (twice(id) < 99));
CREATE VIEW doubled AS SELECT twice(id) FROM item;
CREATE FUNCTION next_cost() RETURNS bigint RETURN (SELECT twice(max(cost)) + nextval('item_id_seq') FROM item);
CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER priced BEFORE UPDATE OF cost ON item FOR EACH ROW EXECUTE FUNCTION pass();
CREATE ROLE clerk; GRANT USAGE ON SCHEMA shop TO clerk; REVOKE ALL ON FUNCTION next_cost FROM PUBLIC; GRANT EXECUTE ON FUNCTION pass TO clerk
----
CREATE SCHEMA
SET
CREATE FUNCTION
CREATE TYPE
CREATE DOMAIN
CREATE TABLE
CREATE VIEW
CREATE FUNCTION
CREATE FUNCTION
CREATE TRIGGER
CREATE ROLE
GRANT
REVOKE
GRANT

-- A sequence has no last value before its first use.
SELECT pg_sequence_last_value('item_id_seq')
----
pg_sequence_last_value
NULL
SELECT 1

INSERT INTO item (cost) VALUES (1), (2), (3);
SELECT pg_sequence_last_value('item_id_seq'), last_value FROM pg_sequences
----
INSERT 0 3
pg_sequence_last_value | last_value
3 | 3
SELECT 1

SELECT pg_sequence_last_value('item')
----
ERROR 42809: "item" is not a sequence

-- Nothing is near a wraparound.
SELECT age(datfrozenxid) BETWEEN 0 AND 100000, mxid_age(datminmxid), age('0'::xid), mxid_age('0'::xid) FROM pg_database WHERE datname = current_database()
----
?column? | mxid_age | age | mxid_age
t | 0 | 2147483647 | 2147483647
SELECT 1

SELECT relname, age(relfrozenxid) < 100000, age(xmin) >= 0 FROM pg_class WHERE relname IN ('item', 'doubled') ORDER BY 1
----
relname | ?column? | ?column?
doubled | f | t
item | t | t
SELECT 2

SELECT max(age(relfrozenxid)) < 100000, sum(pg_stat_get_numscans(oid)) >= 0 FROM pg_class WHERE relkind = 'r'
----
?column? | ?column?
t | t
SELECT 1

SELECT constraint_name, check_clause FROM information_schema.check_constraints NATURAL JOIN information_schema.domain_constraints
WHERE domain_schema = 'shop'
----
constraint_name | check_clause
positive | ((twice(VALUE) > 0))
SELECT 1

-- A console opens a system view like any other.
SELECT schemaname, definition ~ 'SELECT', pg_get_ruledef(r.oid) ~ 'pg_stat_ssl DO INSTEAD'
FROM pg_views, pg_rewrite r WHERE viewname = 'pg_stat_ssl' AND ev_class = 'pg_stat_ssl'::regclass
----
schemaname | ?column? | ?column?
pg_catalog | t | t
SELECT 1

-- An IDE asks for the objects that have changed since the transaction of its last look.
SELECT txid_current() % 4294967296 AS id \gset
----

SELECT age(xmin) <= age(CAST( :id AS text)::xid) FROM pg_class WHERE relname = 'item'
----
?column?
f
SELECT 1

ALTER TABLE item SET (fillfactor = 90)
----
ALTER TABLE

SELECT age(xmin) <= age(CAST( :id AS text)::xid) FROM pg_class WHERE relname = 'item'
----
?column?
t
SELECT 1

SELECT host(inet_server_addr()), inet_client_addr() = client_addr, client_addr::inet << '127.0.0.0/8', inet_client_port() = client_port,
  inet_server_port() = current_setting('port')::int
FROM pg_stat_activity WHERE pid = pg_backend_pid()
----
host | ?column? | ?column? | ?column? | ?column?
127.0.0.1 | t | t | t | t
SELECT 1

SELECT gss_authenticated, principal, encrypted FROM pg_stat_gssapi WHERE pid = pg_backend_pid()
----
gss_authenticated | principal | encrypted
f | NULL | f
SELECT 1

SELECT archived_count, last_archived_wal, failed_count, confl_lock, pg_last_xact_replay_timestamp(), pg_current_logfile()
FROM pg_stat_archiver, pg_stat_database_conflicts WHERE datname = current_database()
----
archived_count | last_archived_wal | failed_count | confl_lock | pg_last_xact_replay_timestamp | pg_current_logfile
0 | NULL | 0 | 0 | NULL | NULL
SELECT 1

SELECT relname, indexrelname FROM pg_statio_user_indexes UNION ALL SELECT relname, NULL FROM pg_statio_user_sequences ORDER BY 1
----
relname | indexrelname
item | item_pkey
item_id_seq | NULL
SELECT 2

SELECT (SELECT schemaname FROM pg_stat_sys_tables WHERE relname = 'pg_class'), (SELECT relid FROM pg_statio_sys_tables WHERE relname = 'pg_type'),
    (SELECT count(*) FROM pg_stat_all_tables) = (SELECT count(*) FROM pg_stat_sys_tables) + (SELECT count(*) FROM pg_stat_user_tables) AS adds_up
----
schemaname | relid | adds_up
pg_catalog | 1247 | t
SELECT 1

SELECT datname, numbackends, blks_read + blks_hit >= 0 AS is_counted FROM pg_stat_database WHERE datid = 0
----
datname | numbackends | is_counted
NULL | 0 | t
SELECT 1

CREATE EXTENSION citext; CREATE EXTENSION ltree; CREATE DOMAIN email AS citext;
SELECT typname, typinput, typoutput, typreceive, typsend FROM pg_type WHERE typname IN ('citext', 'ltree', 'ltxtquery', 'email') ORDER BY 1;
DROP DOMAIN email; DROP EXTENSION ltree, citext
----
CREATE EXTENSION
CREATE EXTENSION
CREATE DOMAIN
typname | typinput | typoutput | typreceive | typsend
citext | citextin | citextout | citextrecv | citextsend
email | domain_in | citextout | domain_recv | citextsend
ltree | ltree_in | ltree_out | ltree_recv | ltree_send
ltxtquery | ltxtq_in | ltxtq_out | ltxtq_recv | ltxtq_send
SELECT 4
DROP DOMAIN
DROP EXTENSION

CREATE EXTENSION citext; CREATE EXTENSION hstore;
SELECT castsource::regtype::text, casttarget::regtype::text, castfunc::regprocedure, castcontext, castmethod, count(*) AS types
FROM pg_cast c JOIN pg_depend ON (classid, objid, refclassid) = ('pg_cast'::regclass, c.oid, 'pg_type'::regclass)
GROUP BY castsource, casttarget, 3, 4, 5 ORDER BY castsource::regtype::text COLLATE "C", casttarget::regtype::text COLLATE "C";
DROP EXTENSION citext, hstore
----
CREATE EXTENSION
CREATE EXTENSION
castsource | casttarget | castfunc | castcontext | castmethod | types
boolean | citext | citext(boolean) | a | f | 1
character | citext | citext(character) | a | f | 1
character varying | citext | - | a | b | 1
citext | character | - | a | b | 1
citext | character varying | - | i | b | 1
citext | text | - | i | b | 1
hstore | json | hstore_to_json(hstore) | e | f | 1
hstore | jsonb | hstore_to_jsonb(hstore) | e | f | 1
inet | citext | citext(inet) | a | f | 1
text | citext | - | a | b | 1
text[] | hstore | hstore(text[]) | e | f | 1
SELECT 11
DROP EXTENSION

SELECT name, version, schema FROM pg_available_extension_versions() WHERE name = 'plpgsql'
----
name | version | schema
plpgsql | 1.0 | pg_catalog
SELECT 1

SET shared_buffers = '1GB'
----
ERROR 55P02: parameter "shared_buffers" cannot be changed without restarting the server

SET autovacuum = off
----
ERROR 55P02: parameter "autovacuum" cannot be changed now

SELECT udt_name, attribute_name, data_type, character_maximum_length, numeric_scale, collation_name, attribute_udt_name
FROM information_schema.attributes WHERE udt_schema = 'shop' ORDER BY 1, 2
----
udt_name | attribute_name | data_type | character_maximum_length | numeric_scale | collation_name | attribute_udt_name
span | high | character varying | 9 | NULL | C | varchar
span | low | numeric | NULL | 2 | NULL | numeric
span | tags | ARRAY | NULL | NULL | NULL | _text
SELECT 3

SELECT routine_name, grantee, privilege_type, is_grantable
FROM information_schema.routine_privileges WHERE routine_schema = 'shop' ORDER BY 1, 2
----
routine_name | grantee | privilege_type | is_grantable
next_cost | postgres | EXECUTE | YES
pass | PUBLIC | EXECUTE | NO
pass | clerk | EXECUTE | NO
pass | postgres | EXECUTE | YES
twice | PUBLIC | EXECUTE | NO
twice | postgres | EXECUTE | YES
SELECT 6

SELECT routine_name, grantee
FROM information_schema.role_routine_grants WHERE routine_schema = 'shop' ORDER BY 1, 2
----
routine_name | grantee
next_cost | postgres
pass | PUBLIC
pass | clerk
pass | postgres
twice | PUBLIC
twice | postgres
SELECT 6

SELECT udt_name, grantee, privilege_type, is_grantable
FROM information_schema.udt_privileges WHERE udt_schema = 'shop' ORDER BY 1, 2
----
udt_name | grantee | privilege_type | is_grantable
doubled | PUBLIC | TYPE USAGE | NO
doubled | postgres | TYPE USAGE | YES
item | PUBLIC | TYPE USAGE | NO
item | postgres | TYPE USAGE | YES
span | PUBLIC | TYPE USAGE | NO
span | postgres | TYPE USAGE | YES
SELECT 6

SELECT object_name, grantee, object_type
FROM information_schema.usage_privileges WHERE object_schema = 'shop' AND object_type = 'DOMAIN' ORDER BY 1, 2
----
object_name | grantee | object_type
price | PUBLIC | DOMAIN
price | postgres | DOMAIN
SELECT 2

SELECT domain_name, constraint_name
FROM information_schema.domain_constraints WHERE domain_schema = 'shop' ORDER BY 1, 2
----
domain_name | constraint_name
price | positive
SELECT 1

SELECT domain_name, udt_name
FROM information_schema.domain_udt_usage WHERE domain_schema = 'shop' ORDER BY 1, 2
----
domain_name | udt_name
price | int4
SELECT 1

SELECT table_name, column_name, domain_name
FROM information_schema.column_domain_usage WHERE table_schema = 'shop' ORDER BY 1, 2
----
table_name | column_name | domain_name
item | cost | price
SELECT 1

SELECT table_name, column_name, udt_name
FROM information_schema.column_udt_usage WHERE table_schema = 'shop' ORDER BY 1, 2
----
table_name | column_name | udt_name
doubled | twice | int4
item | cost | int4
item | gross | int4
item | id | int4
SELECT 4

SELECT column_name, dependent_column
FROM information_schema.column_column_usage WHERE table_schema = 'shop' ORDER BY 1, 2
----
column_name | dependent_column
cost | gross
id | gross
SELECT 2

SELECT constraint_name, rtrim(specific_name, '0123456789')
FROM information_schema.check_constraint_routine_usage WHERE constraint_schema = 'shop' ORDER BY 1, 2
----
constraint_name | rtrim
positive | twice_
small | twice_
SELECT 2

SELECT table_name, rtrim(specific_name, '0123456789')
FROM information_schema.view_routine_usage WHERE table_schema = 'shop' ORDER BY 1, 2
----
table_name | rtrim
doubled | twice_
SELECT 1

SELECT rtrim(specific_name, '0123456789'), rtrim(routine_name, '0123456789')
FROM information_schema.routine_routine_usage WHERE routine_schema = 'shop' ORDER BY 1, 2
----
rtrim | rtrim
next_cost_ | twice_
SELECT 1

SELECT routine_name, table_name
FROM information_schema.routine_table_usage WHERE routine_schema = 'shop' ORDER BY 1, 2
----
routine_name | table_name
next_cost | item
SELECT 1

SELECT routine_name, column_name
FROM information_schema.routine_column_usage WHERE routine_schema = 'shop' ORDER BY 1, 2
----
routine_name | column_name
next_cost | cost
SELECT 1

SELECT routine_name, sequence_name
FROM information_schema.routine_sequence_usage WHERE routine_schema = 'shop' ORDER BY 1, 2
----
routine_name | sequence_name
next_cost | item_id_seq
SELECT 1

SELECT trigger_name, event_object_column
FROM information_schema.triggered_update_columns WHERE trigger_schema = 'shop' ORDER BY 1, 2
----
trigger_name | event_object_column
priced | cost
SELECT 1

SELECT rtrim(object_name, '0123456789'), dtd_identifier, object_type
FROM information_schema.data_type_privileges WHERE object_schema = 'shop' ORDER BY 1, 2
----
rtrim | dtd_identifier | object_type
doubled | 1 | TABLE
item | 1 | TABLE
item | 2 | TABLE
item | 3 | TABLE
next_cost_ | 0 | ROUTINE
pass_ | 0 | ROUTINE
price | 1 | DOMAIN
span | 1 | USER-DEFINED TYPE
span | 2 | USER-DEFINED TYPE
span | 3 | USER-DEFINED TYPE
twice_ | 0 | ROUTINE
twice_ | 1 | ROUTINE
SELECT 12

-- A role with few rights sees less.
SET ROLE clerk;
SELECT 'attributes', count(*) FROM information_schema.attributes WHERE udt_schema = 'shop'
UNION ALL SELECT 'routine_privileges', count(*) FROM information_schema.routine_privileges WHERE routine_schema = 'shop'
UNION ALL SELECT 'role_routine_grants', count(*) FROM information_schema.role_routine_grants WHERE routine_schema = 'shop'
UNION ALL SELECT 'udt_privileges', count(*) FROM information_schema.udt_privileges WHERE udt_schema = 'shop'
UNION ALL SELECT 'usage_privileges', count(*) FROM information_schema.usage_privileges WHERE object_schema = 'shop'
UNION ALL SELECT 'domain_constraints', count(*) FROM information_schema.domain_constraints WHERE domain_schema = 'shop'
UNION ALL SELECT 'domain_udt_usage', count(*) FROM information_schema.domain_udt_usage WHERE domain_schema = 'shop'
UNION ALL SELECT 'column_domain_usage', count(*) FROM information_schema.column_domain_usage WHERE table_schema = 'shop'
UNION ALL SELECT 'column_udt_usage', count(*) FROM information_schema.column_udt_usage WHERE table_schema = 'shop'
UNION ALL SELECT 'column_column_usage', count(*) FROM information_schema.column_column_usage WHERE table_schema = 'shop'
UNION ALL SELECT 'check_constraint_routine_usage', count(*) FROM information_schema.check_constraint_routine_usage WHERE constraint_schema = 'shop'
UNION ALL SELECT 'view_routine_usage', count(*) FROM information_schema.view_routine_usage WHERE table_schema = 'shop'
UNION ALL SELECT 'routine_routine_usage', count(*) FROM information_schema.routine_routine_usage WHERE routine_schema = 'shop'
UNION ALL SELECT 'routine_table_usage', count(*) FROM information_schema.routine_table_usage WHERE routine_schema = 'shop'
UNION ALL SELECT 'routine_column_usage', count(*) FROM information_schema.routine_column_usage WHERE routine_schema = 'shop'
UNION ALL SELECT 'routine_sequence_usage', count(*) FROM information_schema.routine_sequence_usage WHERE routine_schema = 'shop'
UNION ALL SELECT 'triggered_update_columns', count(*) FROM information_schema.triggered_update_columns WHERE trigger_schema = 'shop'
UNION ALL SELECT 'data_type_privileges', count(*) FROM information_schema.data_type_privileges WHERE object_schema = 'shop' ORDER BY 1
----
SET
?column? | count
attributes | 3
check_constraint_routine_usage | 0
column_column_usage | 0
column_domain_usage | 0
column_udt_usage | 0
data_type_privileges | 7
domain_constraints | 1
domain_udt_usage | 0
role_routine_grants | 1
routine_column_usage | 0
routine_privileges | 3
routine_routine_usage | 0
routine_sequence_usage | 0
routine_table_usage | 0
triggered_update_columns | 0
udt_privileges | 3
usage_privileges | 1
view_routine_usage | 0
SELECT 18

SELECT last_value FROM pg_sequences
----
last_value
NULL
SELECT 1

SELECT pg_sequence_last_value('item_id_seq')
----
ERROR 42501: permission denied for sequence item_id_seq

SHOW data_directory
----
ERROR 42501: must be superuser or have privileges of pg_read_all_settings to examine "data_directory"

SELECT current_setting('data_directory')
----
ERROR 42501: must be superuser or have privileges of pg_read_all_settings to examine "data_directory"

SELECT count(*) FROM pg_ls_tmpdir()
----
ERROR 42501: permission denied for function pg_ls_tmpdir

RESET ROLE; SELECT count(*) FROM pg_ls_tmpdir()
----
RESET
count
0
SELECT 1

-- Quorate only from here on: PostgreSQL has these functions and counters.
-- No definition is stored with a call that would fail.
CREATE VIEW refused AS SELECT CASE WHEN false THEN pg_read_file('x') END
----
ERROR 0A000: function pg_read_file is not supported
POSITION: 52
HINT: The page "Functions" of the manual lists the functions that exist.

CREATE MATERIALIZED VIEW refused AS SELECT CASE WHEN false THEN pg_read_file('x') END
----
ERROR 0A000: function pg_read_file is not supported
HINT: The page "Functions" of the manual lists the functions that exist.

CREATE TABLE refused (t text DEFAULT pg_read_file('x'))
----
ERROR 0A000: function pg_read_file is not supported
HINT: The page "Functions" of the manual lists the functions that exist.

ALTER TABLE item ADD CHECK (id > 0 OR pg_reload_conf())
----
ERROR 0A000: function pg_reload_conf is not supported
POSITION: 39
HINT: The page "Functions" of the manual lists the functions that exist.

ALTER TABLE item ADD words text GENERATED ALWAYS AS (cash_words('1')) STORED
----
ERROR 0A000: function cash_words is not supported
POSITION: 54
HINT: The page "Functions" of the manual lists the functions that exist.

CREATE INDEX ON item (cash_words(id::money))
----
ERROR 0A000: function cash_words is not supported
POSITION: 23
HINT: The page "Functions" of the manual lists the functions that exist.

CREATE POLICY refused ON item USING (pg_reload_conf())
----
ERROR 0A000: function pg_reload_conf is not supported
HINT: The page "Functions" of the manual lists the functions that exist.

CREATE DOMAIN refused AS text CHECK (xml_is_well_formed(VALUE))
----
ERROR 0A000: function xml_is_well_formed is not supported
POSITION: 38
HINT: The page "Functions" of the manual lists the functions that exist.

CREATE TRIGGER refused BEFORE INSERT ON item FOR EACH ROW WHEN (pg_reload_conf()) EXECUTE FUNCTION pass()
----
ERROR 0A000: function pg_reload_conf is not supported
POSITION: 65
HINT: The page "Functions" of the manual lists the functions that exist.

CREATE FUNCTION refused() RETURNS bool RETURN pg_reload_conf()
----
ERROR 0A000: function pg_reload_conf is not supported
HINT: The page "Functions" of the manual lists the functions that exist.
CONTEXT: SQL function "refused"

CREATE FUNCTION refused() RETURNS bool LANGUAGE sql AS 'SELECT pg_reload_conf()'
----
ERROR 0A000: function pg_reload_conf is not supported
HINT: The page "Functions" of the manual lists the functions that exist.
CONTEXT: SQL function "refused"

CREATE FUNCTION refused(b bool DEFAULT pg_reload_conf()) RETURNS bool RETURN b
----
ERROR 0A000: function pg_reload_conf is not supported
HINT: The page "Functions" of the manual lists the functions that exist.

CREATE PUBLICATION refused FOR TABLE item WHERE (xml_is_well_formed('x'))
----
ERROR 0A000: function xml_is_well_formed is not supported
POSITION: 50
HINT: The page "Functions" of the manual lists the functions that exist.

SET track_functions = 'all'; SELECT * FROM pg_stat_user_functions
----
SET
ERROR 0A000: counting the calls of functions is not supported
HINT: Set track_functions to none, and read pg_stat_statements.
