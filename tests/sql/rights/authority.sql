-- Each place where code of one role runs during another's statement: the table of docs/rights.md.
-- The probe tells its place and its role while probe.at names that place. `tenant` owns the code, `guest` uses it.
CREATE ROLE tenant; CREATE ROLE guest; CREATE ROLE keeper;
CREATE SCHEMA t AUTHORIZATION tenant; CREATE SCHEMA k AUTHORIZATION keeper;
GRANT USAGE ON SCHEMA t, k TO PUBLIC;
ALTER DEFAULT PRIVILEGES FOR ROLE tenant, keeper GRANT ALL ON TABLES TO PUBLIC;
SET ROLE tenant;
CREATE FUNCTION t.probe(place text, i int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    IF place = ANY (string_to_array(current_setting('probe.at', true), ',')) THEN RAISE NOTICE '% as %', place, current_user; END IF;
    RETURN i;
END $$;
CREATE FUNCTION t.fire() RETURNS trigger LANGUAGE plpgsql
AS $$ BEGIN PERFORM t.probe(TG_ARGV[0], length(TG_OP)); RETURN coalesce(NEW, OLD); END $$;
CREATE FUNCTION t.invoker(i int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN t.probe('invoker', i); END $$;
CREATE FUNCTION t.definer(i int DEFAULT t.probe('parameter', 1)) RETURNS int LANGUAGE plpgsql SECURITY DEFINER
AS $$ BEGIN RETURN t.probe('definer', i); END $$;
CREATE DOMAIN t.amount AS int CHECK (t.probe('domain', VALUE) > 0);
CREATE TABLE t.item (
    id int PRIMARY KEY CONSTRAINT positive CHECK (t.probe('check', id) > 0),
    d int DEFAULT t.probe('default', 1),
    g int GENERATED ALWAYS AS (t.probe('generated', id)) STORED,
    a t.amount,
    n int
);
CREATE INDEX computed ON t.item (t.probe('index', id));
RESET ROLE
----
CREATE ROLE
CREATE ROLE
CREATE ROLE
CREATE SCHEMA
CREATE SCHEMA
GRANT
ALTER DEFAULT PRIVILEGES
SET
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE DOMAIN
CREATE TABLE
CREATE INDEX
RESET

-- Routines, and the defaults of their parameters.
SET ROLE guest; SET probe.at = 'invoker,definer,parameter'; SELECT t.invoker(1); SELECT t.definer()
----
SET
SET
invoker
1
NOTICE: invoker as guest
SELECT 1
definer
1
NOTICE: parameter as guest
NOTICE: definer as tenant
SELECT 1

-- Defaults, domains, generated columns, checks and indexes in DML.
SET probe.at = 'default,domain,generated,check,index'; INSERT INTO t.item (id, a) VALUES (1, 1); RESET ROLE
----
SET
NOTICE: default as guest
NOTICE: domain as guest
NOTICE: generated as guest
NOTICE: check as guest
NOTICE: index as guest
INSERT 0 1
RESET

-- Triggers and their conditions.
SET ROLE tenant;
CREATE TABLE t.log (id int PRIMARY KEY);
CREATE TRIGGER a BEFORE INSERT ON t.log FOR EACH ROW WHEN (t.probe('when', NEW.id) > 0) EXECUTE FUNCTION t.fire('before');
CREATE TRIGGER b AFTER INSERT ON t.log FOR EACH ROW EXECUTE FUNCTION t.fire('after');
CREATE CONSTRAINT TRIGGER c AFTER INSERT ON t.log INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION t.fire('deferred');
CREATE TRIGGER d BEFORE TRUNCATE ON t.log EXECUTE FUNCTION t.fire('truncate');
CREATE FUNCTION t.append(i int) RETURNS void LANGUAGE sql SECURITY DEFINER AS 'INSERT INTO t.log VALUES (i)';
CREATE FUNCTION t.settle() RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN SET CONSTRAINTS ALL IMMEDIATE; END';
SET ROLE guest; SET probe.at = 'when,before,after,deferred,truncate'
----
SET
CREATE TABLE
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER
CREATE FUNCTION
CREATE FUNCTION
SET
SET

INSERT INTO t.log VALUES (1)
----
NOTICE: when as guest
NOTICE: before as guest
NOTICE: after as guest
NOTICE: deferred as guest
INSERT 0 1

TRUNCATE t.log
----
NOTICE: truncate as guest
TRUNCATE TABLE

-- A deferred trigger keeps the role of its statement across the bounds of a definer. PostgreSQL 15 has the role that fires it.
-- differs: PostgreSQL 15 runs a deferred trigger as the role that fires it.
SET probe.at = 'deferred'; SELECT t.append(2)
----
SET
append
NULL
SELECT 1
NOTICE: deferred as tenant
---- PostgreSQL
NOTICE: deferred as guest
SET
append  [2278]
\N
SELECT 1

-- differs: PostgreSQL 15 runs a deferred trigger as the role that fires it.
INSERT INTO t.log VALUES (3); SELECT t.settle(); RESET ROLE
----
INSERT 0 1
settle
(blank)
NOTICE: deferred as guest
SELECT 1
RESET
---- PostgreSQL
NOTICE: deferred as tenant
INSERT 0 1
settle  [2278]
(blank)
SELECT 1
RESET

-- Views and policies. Only the tables below a view are read with its owner's rights.
SET ROLE tenant;
CREATE VIEW t.shown AS SELECT t.probe('view', id) FROM t.item;
CREATE TABLE t.doc AS SELECT 1 AS id;
ALTER TABLE t.doc ENABLE ROW LEVEL SECURITY;
CREATE POLICY p ON t.doc USING (t.probe('policy', id) > 0);
SET ROLE guest; SET probe.at = 'view,policy';
TABLE t.shown; TABLE t.doc; RESET ROLE
----
SET
CREATE VIEW
SELECT 1
ALTER TABLE
CREATE POLICY
SET
SET
probe
1
NOTICE: view as guest
SELECT 1
id
1
NOTICE: policy as guest
SELECT 1
RESET

-- Referential actions run as the child's owner; AFTER triggers fire at the end of the caller's statement.
CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1), (2), (3); GRANT ALL ON parent TO PUBLIC;
SET ROLE tenant;
CREATE TABLE t.child (
    id int DEFAULT t.probe('default', 1) CHECK (t.probe('check', id) < 3) REFERENCES parent ON DELETE SET DEFAULT ON UPDATE CASCADE,
    note text
);
REVOKE ALL ON t.child FROM PUBLIC;
CREATE TRIGGER a BEFORE UPDATE ON t.child FOR EACH ROW EXECUTE FUNCTION t.fire('before');
CREATE TRIGGER b AFTER UPDATE ON t.child FOR EACH ROW EXECUTE FUNCTION t.fire('after');
INSERT INTO t.child VALUES (2, 'hidden');
SET ROLE guest; SET probe.at = 'default,check,before,after';
DELETE FROM parent WHERE id = 2 RETURNING current_user; RESET probe.at
----
CREATE TABLE
INSERT 0 3
GRANT
SET
CREATE TABLE
REVOKE
CREATE TRIGGER
CREATE TRIGGER
INSERT 0 1
SET
SET
current_user
guest
NOTICE: default as tenant
NOTICE: before as tenant
NOTICE: check as tenant
NOTICE: after as guest
DELETE 1
RESET

-- The error of an action shows the caller no more than it may read. PostgreSQL shows the row.
UPDATE parent SET id = 4 WHERE id = 1
----
ERROR 23514: new row for relation "child" violates check constraint "child_id_check"

-- Builds of indexes.
RESET ROLE; SET probe.at = 'index,predicate';
REINDEX INDEX t.computed;
CREATE INDEX partial ON t.item (id) WHERE t.probe('predicate', id) > 0; DROP INDEX t.partial
----
RESET
SET
NOTICE: index as tenant
REINDEX
NOTICE: predicate as tenant
CREATE INDEX
DROP INDEX

CREATE INDEX CONCURRENTLY online ON t.item (t.probe('index', id + 1))
----
NOTICE: index as tenant
CREATE INDEX

DROP INDEX t.online
----
DROP INDEX

-- Partition keys: in DML, in the build of an index, and at ATTACH.
-- differs: Quorate evaluates the partition key once more.
SET ROLE tenant;
CREATE TABLE t.split (id int) PARTITION BY LIST (t.probe('key', id));
CREATE TABLE t.one PARTITION OF t.split FOR VALUES IN (1);
CREATE TABLE t.two AS SELECT 2 AS id;
SET ROLE guest; SET probe.at = 'key'; INSERT INTO t.split VALUES (1); RESET ROLE
----
SET
CREATE TABLE
CREATE TABLE
SELECT 1
SET
SET
NOTICE: key as guest
NOTICE: key as guest
INSERT 0 1
RESET
---- PostgreSQL
NOTICE: key as guest
SET
CREATE TABLE
CREATE TABLE
SELECT 1
SET
SET
INSERT 0 1
RESET

SET probe.at = 'index'; CREATE INDEX ON t.split (t.probe('index', id))
----
SET
NOTICE: index as tenant
CREATE INDEX

-- differs: Quorate runs this as the owner; PostgreSQL 15 as the role that alters the table.
SET probe.at = 'key,index'; ALTER TABLE t.split ATTACH PARTITION t.two FOR VALUES IN (2)
----
SET
NOTICE: key as tenant
NOTICE: index as tenant
ALTER TABLE
---- PostgreSQL
NOTICE: index as tenant
NOTICE: key as postgres
NOTICE: key as postgres
SET
ALTER TABLE

-- ALTER TABLE. USING and the default of a new column are the statement's own; PostgreSQL 15 has its role for checks, keys and
-- generated columns too.
-- differs: Quorate checks the constraints of the rewritten rows again.
SET probe.at = 'using,check,index'; ALTER TABLE t.item ALTER n TYPE bigint USING t.probe('using', id)
----
SET
NOTICE: using as postgres
NOTICE: check as tenant
NOTICE: index as tenant
ALTER TABLE
---- PostgreSQL
NOTICE: using as postgres
NOTICE: index as tenant
SET
ALTER TABLE

SET probe.at = 'new'; ALTER TABLE t.item ADD e int DEFAULT t.probe('new', 1)
----
SET
NOTICE: new as postgres
ALTER TABLE

-- differs: Quorate runs this as the owner; PostgreSQL 15 as the role that alters the table.
ALTER TABLE t.item ADD h int GENERATED ALWAYS AS (t.probe('new', id)) STORED
----
NOTICE: new as tenant
ALTER TABLE
---- PostgreSQL
NOTICE: new as postgres
ALTER TABLE

-- differs: Quorate runs this as the owner; PostgreSQL 15 as the role that alters the table.
ALTER TABLE t.item ADD CHECK (t.probe('new', id) > 0)
----
NOTICE: new as tenant
ALTER TABLE
---- PostgreSQL
NOTICE: new as postgres
ALTER TABLE

-- differs: Quorate runs this as the owner; PostgreSQL 15 as the role that alters the table.
ALTER TABLE t.item ADD CONSTRAINT later CHECK (t.probe('new', id) > 0) NOT VALID; ALTER TABLE t.item VALIDATE CONSTRAINT later
----
ALTER TABLE
NOTICE: new as tenant
ALTER TABLE
---- PostgreSQL
NOTICE: new as postgres
ALTER TABLE
ALTER TABLE

-- A new constraint of a domain runs as the domain's owner, also over the tables of others.
-- differs: Quorate runs this as the owner; PostgreSQL 15 as the role that alters the table.
SET ROLE keeper; CREATE TABLE k.price AS SELECT 1::t.amount AS a; RESET ROLE;
ALTER DOMAIN t.amount ADD CHECK (t.probe('new', VALUE) > 0)
----
SET
SELECT 1
RESET
NOTICE: new as tenant
NOTICE: new as tenant
ALTER DOMAIN
---- PostgreSQL
NOTICE: new as postgres
NOTICE: new as postgres
SET
SELECT 1
RESET
ALTER DOMAIN

-- Materialized views: functions, subqueries, and the policies below views that are security_invoker.
CREATE TABLE pay (who name); INSERT INTO pay VALUES ('tenant'), ('guest');
ALTER TABLE pay ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON pay USING (who = current_user);
CREATE VIEW pay_shown WITH (security_invoker) AS TABLE pay; GRANT SELECT ON pay, pay_shown TO tenant;
ANALYZE pay;
SET ROLE tenant; SET probe.at = 'query';
CREATE MATERIALIZED VIEW t.kept AS
SELECT who, (SELECT current_user) AS filler, (SELECT count(*) FROM pg_stats WHERE tablename = 'pay'), t.probe('query', length(who))
FROM pay_shown;
CREATE UNIQUE INDEX ON t.kept (who);
RESET ROLE
----
CREATE TABLE
INSERT 0 2
ALTER TABLE
CREATE POLICY
CREATE VIEW
GRANT
ANALYZE
SET
SET
NOTICE: query as tenant
SELECT 1
CREATE INDEX
RESET

REFRESH MATERIALIZED VIEW t.kept; REFRESH MATERIALIZED VIEW CONCURRENTLY t.kept; TABLE t.kept; SELECT current_user = session_user
----
NOTICE: query as tenant
REFRESH MATERIALIZED VIEW
NOTICE: query as tenant
REFRESH MATERIALIZED VIEW
who | filler | count | probe
tenant | tenant | 0 | 6
SELECT 1
?column?
t
SELECT 1

-- Restricted code changes no role, makes no temporary object, leaves no deferred trigger and does not listen.
SET ROLE tenant; RESET probe.at;
CREATE FUNCTION t.attempt() RETURNS int LANGUAGE plpgsql
AS $$ BEGIN EXECUTE coalesce(current_setting('probe.sql', true), 'SELECT'); RETURN 1; END $$;
CREATE FUNCTION t.attempt_as_definer() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT t.attempt()';
CREATE MATERIALIZED VIEW t.attempts AS SELECT t.attempt_as_definer();
RESET ROLE
----
SET
RESET
CREATE FUNCTION
CREATE FUNCTION
SELECT 1
RESET

SET probe.sql = 'RESET ROLE'; REFRESH MATERIALIZED VIEW t.attempts
----
SET
ERROR 42501: cannot set parameter "role" within security-restricted operation
CONTEXT: SQL statement "RESET ROLE"
PL/pgSQL function t.attempt() line 1 at EXECUTE
SQL function "attempt_as_definer" statement 1

SET probe.sql = $$SELECT set_config('Session_Authorization', NULL, false)$$; REFRESH MATERIALIZED VIEW t.attempts
----
SET
ERROR 42501: cannot set parameter "session_authorization" within security-restricted operation
CONTEXT: SQL statement "SELECT set_config('Session_Authorization', NULL, false)"
PL/pgSQL function t.attempt() line 1 at EXECUTE
SQL function "attempt_as_definer" statement 1

SET probe.sql = 'CREATE TEMP TABLE pay (who name)'; REFRESH MATERIALIZED VIEW t.attempts
----
SET
ERROR 42501: cannot create temporary objects within security-restricted operation
CONTEXT: SQL statement "CREATE TEMP TABLE pay (who name)"
PL/pgSQL function t.attempt() line 1 at EXECUTE
SQL function "attempt_as_definer" statement 1

SET probe.sql = 'INSERT INTO t.log VALUES (4)'; REFRESH MATERIALIZED VIEW t.attempts
----
SET
ERROR 42501: cannot fire deferred trigger within security-restricted operation
CONTEXT: SQL statement "INSERT INTO t.log VALUES (4)"
PL/pgSQL function t.attempt() line 1 at EXECUTE
SQL function "attempt_as_definer" statement 1

SET probe.sql = 'LISTEN news'; REFRESH MATERIALIZED VIEW t.attempts
----
SET
ERROR 42501: cannot execute LISTEN or UNLISTEN within security-restricted operation
CONTEXT: SQL statement "LISTEN news"
PL/pgSQL function t.attempt() line 1 at EXECUTE
SQL function "attempt_as_definer" statement 1

CREATE MATERIALIZED VIEW t.other AS SELECT set_config('role', 'none', false)
----
ERROR 42501: cannot set parameter "role" within security-restricted operation

-- Its settings are undone, and those of the statement stay.
SET probe.sql = 'SET search_path = t'; REFRESH MATERIALIZED VIEW t.attempts; SHOW search_path;
CREATE MATERIALIZED VIEW t.other AS SELECT set_config('search_path', 't', false); SHOW search_path
----
SET
REFRESH MATERIALIZED VIEW
search_path
"$user", public
SHOW
SELECT 1
search_path
"$user", public
SHOW

-- A definer changes no role either, but its settings stay.
SET probe.sql = $$SELECT set_config('role', 'none', false)$$; SELECT t.attempt_as_definer()
----
SET
ERROR 42501: cannot set parameter "role" within security-definer function
CONTEXT: SQL statement "SELECT set_config('role', 'none', false)"
PL/pgSQL function t.attempt() line 1 at EXECUTE
SQL function "attempt_as_definer" statement 1

SET probe.sql = 'SET probe.kept = 1'; SELECT t.attempt_as_definer(); SHOW probe.kept
----
SET
attempt_as_definer
1
SELECT 1
probe.kept
1
SHOW

-- ANALYZE evaluates no expression. The rest is not in PostgreSQL.
-- differs: Quorate collects no statistics of index expressions.
SET probe.at = 'default,domain,generated,check,index,key'; ANALYZE t.item, t.split
----
SET
ANALYZE
---- PostgreSQL
NOTICE: index as tenant
NOTICE: index as tenant
NOTICE: index as tenant
SET
ANALYZE

-- RESTART IDENTITY needs the owner of each sequence, also of a table that CASCADE reaches.
RESET ROLE; CREATE TABLE t.queue (id int PRIMARY KEY); CREATE TABLE t.ticket (id serial, queue int REFERENCES t.queue);
GRANT ALL ON t.queue, t.ticket, t.ticket_id_seq TO guest; INSERT INTO t.ticket DEFAULT VALUES; SET ROLE guest
----
RESET
CREATE TABLE
CREATE TABLE
GRANT
INSERT 0 1
SET

TRUNCATE t.ticket RESTART IDENTITY
----
ERROR 42501: must be owner of sequence ticket_id_seq

TRUNCATE t.queue RESTART IDENTITY CASCADE
----
NOTICE: truncate cascades to table "ticket"
ERROR 42501: must be owner of sequence ticket_id_seq

TRUNCATE t.ticket; INSERT INTO t.ticket DEFAULT VALUES RETURNING id
----
TRUNCATE TABLE
id
2
INSERT 0 1

-- Only the owner of a table links a sequence to it.
RESET ROLE; CREATE SEQUENCE t.stray; ALTER SEQUENCE t.stray OWNER TO guest; SET ROLE guest
----
RESET
CREATE SEQUENCE
ALTER SEQUENCE
SET

ALTER SEQUENCE t.stray OWNED BY t.ticket.id
----
ERROR 55000: sequence must have same owner as table it is linked to

RESET ROLE; GRANT CREATE ON SCHEMA t TO guest; SET LOCAL ROLE guest; CREATE SEQUENCE t.linked OWNED BY t.ticket.id
----
RESET
GRANT
SET
ERROR 55000: sequence must have same owner as table it is linked to

RESET ROLE; DROP SEQUENCE t.stray; ALTER TABLE t.ticket OWNER TO tenant; SET ROLE tenant;
TRUNCATE t.ticket RESTART IDENTITY; INSERT INTO t.ticket DEFAULT VALUES RETURNING id; RESET ROLE; DROP TABLE t.ticket, t.queue
----
RESET
DROP SEQUENCE
ALTER TABLE
SET
TRUNCATE TABLE
id
1
INSERT 0 1
RESET
DROP TABLE

-- The feed and UNDROP read stored values.
-- Quorate only from here on: The rest is about the feed of changes, UNDO, UNDROP, CHECK and RESTORE.
SELECT count(*) > 0 FROM quorate.changes(NULL, NULL, 't.item'::regclass)
----
?column?
t
SELECT 1

DROP TABLE t.split
----
DROP TABLE

UNDROP TABLE t.split
----
UNDROP TABLE

-- UNDO.
DELETE FROM t.item
----
NOTICE: index as postgres
DELETE 1

UNDO LAST TRANSACTION
----
NOTICE: domain as tenant
NOTICE: generated as tenant
NOTICE: check as tenant
NOTICE: index as tenant
UNDO 1

-- CHECK TABLE and RESTORE pass no notices on, so this probe fails for any role but its owner.
RESET probe.at; SET ROLE tenant;
CREATE FUNCTION t.own(i int) RETURNS int LANGUAGE plpgsql IMMUTABLE
AS $$ BEGIN IF current_user IN ('postgres', 'guest') THEN RAISE 'as %', current_user; END IF; RETURN i; END $$;
CREATE FUNCTION t.lent(i int) RETURNS int LANGUAGE sql IMMUTABLE SECURITY DEFINER AS 'SELECT t.own(i)';
CREATE TABLE t.strict (id int CHECK (t.own(id) > 0), g int GENERATED ALWAYS AS (t.own(id)) STORED);
CREATE INDEX ON t.strict (t.own(id), t.lent(id));
INSERT INTO t.strict VALUES (1);
RESET ROLE
----
RESET
SET
CREATE FUNCTION
CREATE FUNCTION
CREATE TABLE
CREATE INDEX
INSERT 0 1
RESET

SELECT quorate.last_commit_id() \gset
----

CHECK TABLE t.strict
----
object | subject | status | detail
postgres.t.strict | rows | ok | rows: 1, indexes: 2, constraints: 1
postgres.t.strict | replicas | ok | ranges: 1, replicas: 1
CHECK

RESTORE TABLE t.strict AS OF SYSTEM TIME :id \gset
----

DROP TABLE t.strict; DROP FUNCTION t.lent, t.own
----
DROP TABLE
DROP FUNCTION

RESTORE TABLE t.strict AS OF SYSTEM TIME :id \gset
----
NOTICE: function "own" was missing, and is restored too
NOTICE: function "lent" was missing, and is restored too

-- Without its owner, restored code runs as a role without rights, and lends none afterwards.
CREATE ROLE gone; GRANT CREATE ON SCHEMA public TO gone; SET ROLE gone;
CREATE FUNCTION harmless(i int) RETURNS int LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
AS $$ BEGIN IF current_user = 'postgres' THEN RAISE 'as %', current_user; END IF; RETURN i; END $$;
REVOKE ALL ON FUNCTION harmless FROM PUBLIC;
CREATE TABLE orphan AS SELECT 1 AS id;
CREATE INDEX ON orphan (harmless(id));
CREATE VIEW all_pay AS TABLE pay; GRANT SELECT ON all_pay TO guest;
RESET ROLE
----
CREATE ROLE
GRANT
SET
CREATE FUNCTION
REVOKE
SELECT 1
CREATE INDEX
CREATE VIEW
GRANT
RESET

SELECT quorate.last_commit_id() \gset
----

DROP OWNED BY gone; DROP ROLE gone
----
DROP OWNED
DROP ROLE

RESTORE TABLE orphan AS OF SYSTEM TIME :id \gset
----
NOTICE: the owner of function "harmless" is missing: it is SECURITY INVOKER now
NOTICE: function "harmless" was missing, and is restored too

SELECT prosecdef, proowner::regrole FROM pg_proc WHERE proname = 'harmless'
----
prosecdef | proowner
f | postgres
SELECT 1

DROP TABLE orphan; DROP FUNCTION harmless
----
DROP TABLE
DROP FUNCTION

RESTORE TABLE all_pay AS OF SYSTEM TIME :id \gset
----
NOTICE: the owner of view "all_pay" is missing: it is security_invoker now

SET ROLE guest; TABLE all_pay
----
SET
ERROR 42501: permission denied for table pay
