-- Rights that are withdrawn stay withdrawn for a state of the past.
CREATE ROLE app; CREATE ROLE keeper; GRANT ALL ON SCHEMA public TO PUBLIC;
SET ROLE keeper;
CREATE TABLE revoked AS SELECT 1 AS i; CREATE TABLE dropped AS SELECT 1 AS i; CREATE TABLE secured AS SELECT 1 AS i;
CREATE TABLE person AS SELECT 1 AS id, 'hidden' AS secret;
CREATE TABLE doc AS SELECT * FROM (VALUES ('app'), ('other')) AS doc (who);
CREATE TABLE tenants AS TABLE doc;
CREATE FUNCTION is_shown(who text) RETURNS bool LANGUAGE sql AS 'SELECT true';
ALTER TABLE tenants ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON tenants USING (is_shown(who));
CREATE VIEW granted_later AS TABLE doc; CREATE VIEW narrowed AS TABLE doc; CREATE VIEW invoker AS TABLE doc;
CREATE VIEW barrier AS TABLE doc;
CREATE FUNCTION mended() RETURNS text LANGUAGE sql SECURITY DEFINER AS 'SELECT max(who) FROM public.doc';
CREATE FUNCTION removed() RETURNS text LANGUAGE sql SECURITY DEFINER AS 'SELECT max(who) FROM public.doc';
GRANT SELECT ON revoked, dropped, secured, tenants, narrowed, invoker, barrier TO app;
SET ROLE app;
CREATE VIEW taken_over AS TABLE doc;
CREATE FUNCTION taken() RETURNS text LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN (SELECT max(who) FROM public.doc); END';
RESET ROLE;
CREATE ROLE gone SUPERUSER; SET ROLE gone; CREATE VIEW of_gone AS TABLE doc; GRANT SELECT ON of_gone TO app; RESET ROLE
----
CREATE ROLE
CREATE ROLE
GRANT
SET
SELECT 1
SELECT 1
SELECT 1
SELECT 1
SELECT 2
SELECT 2
CREATE FUNCTION
ALTER TABLE
CREATE POLICY
CREATE VIEW
CREATE VIEW
CREATE VIEW
CREATE VIEW
CREATE FUNCTION
CREATE FUNCTION
GRANT
SET
CREATE VIEW
CREATE FUNCTION
RESET
CREATE ROLE
SET
CREATE VIEW
GRANT
RESET

-- Quorate only from here on: PostgreSQL cannot read a state of the past.
SELECT quorate.last_commit_id() \gset
----

REVOKE SELECT ON revoked FROM app; ALTER TABLE secured ENABLE ROW LEVEL SECURITY
----
REVOKE
ALTER TABLE

DROP TABLE revoked, dropped, secured; DROP FUNCTION removed; DROP OWNED BY gone; DROP ROLE gone;
ALTER TABLE person DROP secret; GRANT SELECT ON person TO app;
CREATE OR REPLACE FUNCTION is_shown(who text) RETURNS bool LANGUAGE sql AS 'SELECT who = current_user';
CREATE OR REPLACE FUNCTION mended() RETURNS text LANGUAGE sql SECURITY DEFINER AS 'SELECT min(who) FROM public.doc';
CREATE OR REPLACE FUNCTION taken() RETURNS text LANGUAGE sql SECURITY DEFINER AS $$ SELECT 'harmless' $$;
ALTER FUNCTION taken OWNER TO postgres;
CREATE OR REPLACE VIEW granted_later AS SELECT * FROM doc WHERE who = current_user; GRANT SELECT ON granted_later TO app;
CREATE OR REPLACE VIEW narrowed AS SELECT * FROM doc WHERE who = current_user;
CREATE OR REPLACE VIEW taken_over AS SELECT 'harmless' AS who;
ALTER VIEW taken_over OWNER TO postgres; GRANT SELECT ON taken_over TO app;
ALTER VIEW invoker SET (security_invoker); ALTER VIEW barrier SET (security_barrier);
SET ROLE app
----
DROP TABLE
DROP FUNCTION
DROP OWNED
DROP ROLE
ALTER TABLE
GRANT
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
ALTER FUNCTION
CREATE VIEW
GRANT
CREATE VIEW
CREATE VIEW
ALTER VIEW
GRANT
ALTER VIEW
ALTER VIEW
SET

-- A dropped object has its last rights and policies; a dropped role lends none.
SELECT * FROM dropped AS OF SYSTEM TIME :id
----
i
1
SELECT 1

SELECT * FROM revoked AS OF SYSTEM TIME :id
----
ERROR 42501: permission denied for table revoked

SELECT * FROM secured AS OF SYSTEM TIME :id
----
ERROR 42501: row-level security of table "secured" has changed since the state that is read
HINT: Read a later state, in a new transaction.

SELECT * FROM of_gone AS OF SYSTEM TIME :id
----
ERROR 42501: permission denied for table doc

BEGIN AS OF SYSTEM TIME :id; DO 'BEGIN PERFORM * FROM revoked; END'
----
BEGIN
ERROR 42501: permission denied for table revoked
CONTEXT: SQL statement "SELECT * FROM revoked"
PL/pgSQL function inline_code_block line 1 at PERFORM

ROLLBACK
----
ROLLBACK

PREPARE same(int) AS SELECT $1; BEGIN AS OF SYSTEM TIME :id; EXECUTE same((SELECT i FROM revoked))
----
PREPARE
BEGIN
ERROR 42501: permission denied for table revoked

ROLLBACK
----
ROLLBACK

SELECT DISTINCT table_name FROM quorate.changes() WHERE table_name IN ('revoked', 'dropped', 'secured')
----
table_name
dropped
SELECT 1

-- A dropped column and a redefined view need the rights of that time too.
SELECT id FROM person AS OF SYSTEM TIME :id
----
id
1
SELECT 1

SELECT person FROM person AS OF SYSTEM TIME :id
----
ERROR 42501: permission denied for table person

SELECT * FROM granted_later AS OF SYSTEM TIME :id
----
ERROR 42501: permission denied for view granted_later

SELECT * FROM narrowed AS OF SYSTEM TIME :id
----
who
app
other
SELECT 2

SELECT * FROM taken_over AS OF SYSTEM TIME :id
----
ERROR 42501: permission denied for table doc

-- Today's options of views, policies and definers hold.
SELECT * FROM invoker AS OF SYSTEM TIME :id
----
ERROR 42501: permission denied for table doc

SELECT * FROM barrier AS OF SYSTEM TIME :id
----
ERROR 42501: view "barrier" has changed since the state that is read
HINT: Read a later state, in a new transaction.

SELECT * FROM tenants AS OF SYSTEM TIME :id
----
ERROR 42501: row-level security of table "tenants" has changed since the state that is read
HINT: Read a later state, in a new transaction.

BEGIN AS OF SYSTEM TIME :id; SELECT mended(), taken(); SELECT removed()
----
BEGIN
mended | taken
app | harmless
SELECT 1
ERROR 42883: function removed has been dropped

ROLLBACK; RESET ROLE
----
ROLLBACK
RESET

-- A change reaches an open transaction with its next statement.
CREATE TABLE open AS SELECT 1 AS i; CREATE VIEW shown AS TABLE doc; CREATE VIEW replaced AS TABLE doc;
CREATE FUNCTION who() RETURNS name LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN current_user; END';
GRANT SELECT ON open, shown, replaced TO app
----
SELECT 1
CREATE VIEW
CREATE VIEW
CREATE FUNCTION
GRANT

b:
SET ROLE app
----
SET

BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE open; SELECT count(*) FROM shown, replaced; SELECT who(); SAVEPOINT s
----
BEGIN
i
1
SELECT 1
count
4
SELECT 1
who
postgres
SELECT 1
SAVEPOINT

a:
ALTER TABLE open ENABLE ROW LEVEL SECURITY
----
ALTER TABLE

b:
TABLE open
----
ERROR 42501: row-level security of table "open" has changed since the state that is read
HINT: Read a later state, in a new transaction.

a:
ALTER VIEW shown SET (security_invoker)
----
ALTER VIEW

b:
ROLLBACK TO s; TABLE shown
----
ROLLBACK
ERROR 42501: permission denied for table doc

a:
ALTER FUNCTION who SECURITY INVOKER
----
ALTER FUNCTION

b:
ROLLBACK TO s; SELECT who()
----
ROLLBACK
who
app
SELECT 1

a:
CREATE OR REPLACE VIEW replaced AS SELECT * FROM doc WHERE false
----
CREATE VIEW

b:
ROLLBACK TO s; TABLE replaced
----
ROLLBACK
ERROR 40001: view "replaced" has changed since the state that is read
HINT: Read a later state, in a new transaction.

-- A definer that has been dropped does not run.
ROLLBACK; CREATE FUNCTION own() RETURNS name LANGUAGE sql SECURITY DEFINER AS 'SELECT current_user'
----
ROLLBACK
CREATE FUNCTION

BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT own()
----
BEGIN
own
app
SELECT 1

a:
DROP FUNCTION own; ALTER TABLE open DISABLE ROW LEVEL SECURITY
----
DROP FUNCTION
ALTER TABLE

b:
SELECT own()
----
ERROR 42883: function own() does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- Changes of its own to the catalog keep no right for a transaction, in routines either, and stay its own.
ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ; CREATE TEMP TABLE scratch AS TABLE open
----
ROLLBACK
BEGIN
SELECT 1

a:
REVOKE SELECT ON open FROM app
----
REVOKE

b:
SAVEPOINT s; CREATE TABLE later AS TABLE scratch; TABLE later;
DO 'BEGIN CREATE TABLE inner_one (i int); INSERT INTO inner_one TABLE later; END';
DO 'BEGIN PERFORM * FROM open; END'
----
SAVEPOINT
SELECT 1
i
1
SELECT 1
DO
ERROR 42501: permission denied for table open
CONTEXT: SQL statement "SELECT * FROM open"
PL/pgSQL function inline_code_block line 1 at PERFORM

ROLLBACK TO s; TABLE scratch; TABLE open
----
ROLLBACK
i
1
SELECT 1
ERROR 42501: permission denied for table open

ROLLBACK
----
ROLLBACK

-- UNDO passes triggers only for the owner.
a:
SET ROLE keeper;
CREATE TABLE ledger (id int PRIMARY KEY, note text); GRANT ALL ON ledger TO app;
CREATE FUNCTION veto() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'append only'; END $$;
CREATE TRIGGER veto BEFORE DELETE ON ledger EXECUTE FUNCTION veto()
----
SET
CREATE TABLE
GRANT
CREATE FUNCTION
CREATE TRIGGER

INSERT INTO ledger VALUES (1)
----
INSERT 0 1

SET ROLE app; UNDO LAST TRANSACTION
----
SET
ERROR 42501: must be owner of table ledger
DETAIL: An undo does not fire the triggers of the table.

SET ROLE app; UPDATE ledger SET note = 'wrong'
----
SET
UPDATE 1

UNDO LAST TRANSACTION
----
UNDO 1

SET ROLE keeper; INSERT INTO ledger VALUES (2)
----
SET
INSERT 0 1

UNDO LAST TRANSACTION; TABLE ledger
----
UNDO 1
id | note
1 | NULL
SELECT 1

-- A copy from history has no access that was withdrawn since, whether the original still exists or not.
RESET ROLE;
CREATE TABLE wage (id int, amount int); INSERT INTO wage VALUES (1, 10), (2, 20); GRANT SELECT, UPDATE (amount), INSERT ON wage TO app;
CREATE POLICY first ON wage USING (id = 1); CREATE POLICY second ON wage USING (id = 2)
----
RESET
CREATE TABLE
INSERT 0 2
GRANT
CREATE POLICY
CREATE POLICY

SELECT quorate.last_commit_id() \gset
----

REVOKE UPDATE, INSERT ON wage FROM app; ALTER TABLE wage ENABLE ROW LEVEL SECURITY; ALTER POLICY second ON wage USING (false)
----
REVOKE
ALTER TABLE
ALTER POLICY

RESTORE TABLE wage AS OF SYSTEM TIME :id AS copy \gset
----
NOTICE: table "wage" is restored with its later security settings
NOTICE: table "copy" is restored without the rights that were revoked since

DROP TABLE wage
----
DROP TABLE

RESTORE TABLE wage AS OF SYSTEM TIME :id \gset
----
NOTICE: table "wage" is restored with its later security settings
NOTICE: table "wage" is restored without the rights that were revoked since

SET ROLE app; TABLE copy; TABLE wage;
SELECT has_table_privilege(name, 'INSERT'), has_any_column_privilege(name, 'UPDATE') FROM unnest('{copy,wage}'::text[]) name
----
SET
id | amount
1 | 10
SELECT 1
id | amount
1 | 10
SELECT 1
has_table_privilege | has_any_column_privilege
f | f
f | f
SELECT 2

-- The feed shows a dropped column only to roles that could read it.
RESET ROLE; CREATE ROLE early; CREATE TABLE pay (id int PRIMARY KEY, secret text); GRANT SELECT ON pay TO early
----
RESET
CREATE ROLE
CREATE TABLE
GRANT

INSERT INTO pay VALUES (1, 'hidden')
----
INSERT 0 1

ALTER TABLE pay DROP secret; GRANT SELECT ON pay TO app
----
ALTER TABLE
GRANT

SET ROLE app; SELECT new FROM quorate.changes(relation => 'pay') WHERE op = 'insert';
SET ROLE early; SELECT new FROM quorate.changes(relation => 'pay') WHERE op = 'insert'; RESET ROLE
----
SET
new
{"id": 1}
SELECT 1
SET
new
{"id": 1, "secret": "hidden"}
SELECT 1
RESET

-- A function counts however far below a policy it is called.
CREATE FUNCTION inmost() RETURNS bool LANGUAGE sql AS 'SELECT true';
CREATE FUNCTION middle() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN inmost(); END';
CREATE FUNCTION outmost() RETURNS bool RETURN middle();
CREATE FUNCTION unrelated() RETURNS bool RETURN true;
ALTER TABLE pay ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON pay USING (outmost())
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
ALTER TABLE
CREATE POLICY

SELECT quorate.last_commit_id() \gset
----

CREATE OR REPLACE FUNCTION unrelated() RETURNS bool RETURN false
----
CREATE FUNCTION

SET ROLE app
----
SET

SELECT * FROM pay AS OF SYSTEM TIME :id
----
id
1
SELECT 1

RESET ROLE; CREATE OR REPLACE FUNCTION inmost() RETURNS bool LANGUAGE sql AS 'SELECT false'; SET ROLE app
----
RESET
CREATE FUNCTION
SET

SELECT * FROM pay AS OF SYSTEM TIME :id
----
ERROR 42501: row-level security of table "pay" has changed since the state that is read
HINT: Read a later state, in a new transaction.

-- The standard body of a definer that could not be bound when it was made does not find its names in the caller's schemas.
RESET ROLE; CREATE SCHEMA later; CREATE SCHEMA own AUTHORIZATION app; GRANT USAGE ON SCHEMA later TO app; SET check_function_bodies = off;
CREATE FUNCTION unbound() RETURNS text SECURITY DEFINER RETURN helper();
CREATE FUNCTION later.helper() RETURNS text RETURN 'of the owner';
SET ROLE app; CREATE FUNCTION own.helper() RETURNS text RETURN 'of the caller';
SET search_path = own, later, public; SELECT unbound()
----
RESET
CREATE SCHEMA
CREATE SCHEMA
GRANT
SET
CREATE FUNCTION
CREATE FUNCTION
SET
CREATE FUNCTION
SET
unbound
of the owner
SELECT 1

-- A policy that asks for a membership or a right gets the answer of today.
RESET ROLE; RESET search_path; RESET check_function_bodies; CREATE ROLE crew; GRANT crew TO app;
CREATE TABLE roster (id int); INSERT INTO roster VALUES (1), (2); GRANT SELECT, UPDATE ON roster TO app;
ALTER TABLE roster ENABLE ROW LEVEL SECURITY;
CREATE POLICY p ON roster USING (id = 1 AND pg_has_role('crew', 'member') OR id = 2 AND has_table_privilege('roster', 'update'))
----
RESET
RESET
RESET
CREATE ROLE
GRANT ROLE
CREATE TABLE
INSERT 0 2
GRANT
ALTER TABLE
CREATE POLICY

SELECT quorate.last_commit_id() \gset
----

REVOKE crew FROM app; REVOKE UPDATE ON roster FROM app; SET ROLE app
----
REVOKE ROLE
REVOKE
SET

SELECT count(*) FROM roster AS OF SYSTEM TIME :id
----
count
0
SELECT 1

-- The views that a policy reads count too, also through a function, and so do the defaults of parameters.
RESET ROLE; CREATE VIEW admitted AS SELECT 1 AS id; GRANT SELECT ON admitted TO app;
CREATE FUNCTION is_admitted(wanted int) RETURNS bool LANGUAGE sql AS 'SELECT wanted IN (TABLE admitted)';
CREATE FUNCTION is_open(answer bool DEFAULT true) RETURNS bool RETURN answer
----
RESET
CREATE VIEW
GRANT
CREATE FUNCTION
CREATE FUNCTION

ALTER POLICY p ON roster USING (id IN (TABLE admitted))
----
ALTER POLICY

SELECT quorate.last_commit_id() \gset
----

CREATE OR REPLACE VIEW admitted AS SELECT 2 AS id; SET ROLE app
----
CREATE VIEW
SET

SELECT * FROM roster AS OF SYSTEM TIME :id
----
ERROR 42501: row-level security of table "roster" has changed since the state that is read
HINT: Read a later state, in a new transaction.

RESET ROLE; ALTER POLICY p ON roster USING (is_admitted(id))
----
RESET
ALTER POLICY

SELECT quorate.last_commit_id() \gset
----

CREATE OR REPLACE VIEW admitted AS SELECT 3 AS id; SET ROLE app
----
CREATE VIEW
SET

SELECT * FROM roster AS OF SYSTEM TIME :id
----
ERROR 42501: row-level security of table "roster" has changed since the state that is read
HINT: Read a later state, in a new transaction.

RESET ROLE; ALTER POLICY p ON roster USING (is_open())
----
RESET
ALTER POLICY

SELECT quorate.last_commit_id() \gset
----

CREATE OR REPLACE FUNCTION is_open(answer bool DEFAULT false) RETURNS bool RETURN answer; SET ROLE app
----
CREATE FUNCTION
SET

SELECT * FROM roster AS OF SYSTEM TIME :id
----
ERROR 42501: row-level security of table "roster" has changed since the state that is read
HINT: Read a later state, in a new transaction.
