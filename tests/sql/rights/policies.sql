-- Policies bind the roles that they name, once row security is enabled.
CREATE ROLE ann;
CREATE ROLE bob;
CREATE ROLE keeper;
CREATE ROLE auditor BYPASSRLS;
GRANT ALL ON SCHEMA public TO PUBLIC;
SET ROLE keeper;
CREATE TABLE doc (id int PRIMARY KEY, author text DEFAULT current_user, body text, n int CHECK (n >= 0));
CREATE TABLE share (doc int, reader text);
GRANT ALL ON doc, share TO PUBLIC;
INSERT INTO doc VALUES (1, 'ann', 'one', 1), (2, 'bob', 'secret', 0), (3, 'bob', 'three', 3);
INSERT INTO share VALUES (3, 'ann');
ALTER TABLE doc ENABLE ROW LEVEL SECURITY
----
CREATE ROLE
CREATE ROLE
CREATE ROLE
CREATE ROLE
GRANT
SET
CREATE TABLE
CREATE TABLE
GRANT
INSERT 0 3
INSERT 0 1
ALTER TABLE

SELECT count(*) FROM doc;
SET ROLE ann;
SELECT count(*), row_security_active('doc') FROM doc
----
count
3
SELECT 1
SET
count | row_security_active
0 | t
SELECT 1

CREATE POLICY own ON doc USING (true)
----
ERROR 42501: must be owner of table doc

SET ROLE keeper;
CREATE POLICY own ON doc USING (author = current_user);
SET ROLE ann
----
SET
CREATE POLICY
SET

SELECT id FROM doc ORDER BY 1
----
id
1
SELECT 1

SET ROLE bob
----
SET

SELECT id FROM doc ORDER BY 1
----
id
2
3
SELECT 2

RESET ROLE;
SET ROLE auditor
----
RESET
SET

SELECT id FROM doc ORDER BY 1
----
id
1
2
3
SELECT 3

-- No condition that can fail meets a hidden row, and no error shows one.
SET ROLE ann;
SELECT id FROM doc WHERE 1 / n = 1;
SELECT x.id FROM (SELECT id, 1 / n AS q FROM doc) x WHERE q = 1;
SELECT id FROM doc WHERE id = 2 AND body::int = 1;
SELECT count(*) FROM share JOIN doc ON 1 / n = 1;
UPDATE doc SET body = body WHERE 1 / n = 1;
DELETE FROM doc WHERE 1 / n = 7
----
SET
id
1
SELECT 1
id
1
SELECT 1
id
SELECT 0
count
1
SELECT 1
UPDATE 1
DELETE 0

INSERT INTO doc VALUES (2, DEFAULT, '', 1)
----
ERROR 23505: duplicate key value violates unique constraint "doc_pkey"

UPDATE doc SET n = -1
----
ERROR 23514: new row for relation "doc" violates check constraint "doc_n_check"

COPY doc TO STDOUT
----
COPY OUT of 4 columns
1	ann	one	1
COPY 1

-- New rows must pass too.
INSERT INTO doc VALUES (4, 'bob', '', 1)
----
ERROR 42501: new row violates row-level security policy for table "doc"

UPDATE doc SET author = 'bob'
----
ERROR 42501: new row violates row-level security policy for table "doc"

INSERT INTO doc VALUES (2, DEFAULT, '', 1) ON CONFLICT (id) DO UPDATE SET author = current_user
----
ERROR 42501: new row violates row-level security policy (USING expression) for table "doc"

INSERT INTO doc VALUES (2, DEFAULT, '', 1), (4, DEFAULT, 'four', 4) ON CONFLICT DO NOTHING RETURNING id
----
id
4
INSERT 0 1

-- Permissive policies add rows, restrictive ones take them away. Subqueries run with the reader's rights.
SET ROLE keeper;
CREATE POLICY shared ON doc FOR SELECT TO ann USING (EXISTS (SELECT FROM share WHERE share.doc = doc.id AND reader = current_user));
CREATE POLICY small ON doc AS RESTRICTIVE FOR UPDATE USING (n < 4) WITH CHECK (n < 3);
SET ROLE ann;
SELECT id FROM doc WHERE 3 / n >= 0 ORDER BY 1;
SELECT id FROM doc ORDER BY 1 FOR UPDATE;
UPDATE doc SET n = 2 RETURNING id
----
SET
CREATE POLICY
CREATE POLICY
SET
id
1
3
4
SELECT 3
id
1
SELECT 1
id
1
UPDATE 1

UPDATE doc SET n = 3
----
ERROR 42501: new row violates row-level security policy "small" for table "doc"

MERGE INTO doc USING (VALUES (3)) v (id) ON doc.id = v.id WHEN MATCHED THEN DELETE
----
ERROR 42501: target row violates row-level security policy (USING expression) for table "doc"

SET ROLE keeper;
REVOKE SELECT ON share FROM PUBLIC;
SET ROLE ann;
SELECT id FROM doc
----
SET
REVOKE
SET
ERROR 42501: permission denied for table share

SET ROLE keeper;
GRANT SELECT ON share TO PUBLIC;
ALTER TABLE doc RENAME author TO writer;
ALTER TABLE doc RENAME TO paper;
ALTER POLICY small ON paper TO bob, ann;
SELECT policyname, permissive, roles, cmd, qual, with_check FROM pg_policies WHERE policyname <> 'shared' ORDER BY 1
----
SET
GRANT
ALTER TABLE
ALTER TABLE
ALTER POLICY
policyname | permissive | roles | cmd | qual | with_check
own | PERMISSIVE | {public} | ALL | (writer = CURRENT_USER) | NULL
small | RESTRICTIVE | {ann,bob} | UPDATE | (n < 4) | (n < 3)
SELECT 2

ALTER TABLE paper DROP writer
----
ERROR 2BP01: cannot drop column writer of table paper because other objects depend on it
DETAIL: policy own on table paper depends on column writer of table paper
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TABLE share
----
ERROR 2BP01: cannot drop table share because other objects depend on it
DETAIL: policy shared on table paper depends on table share
HINT: Use DROP ... CASCADE to drop the dependent objects too.

RESET ROLE
----
RESET

DROP ROLE bob
----
ERROR 2BP01: role "bob" cannot be dropped because some objects depend on it
DETAIL: target of policy small on table paper

-- A view reads as its owner, unless it is told otherwise.
SET ROLE bob;
CREATE VIEW of_bob AS SELECT id, n FROM paper;
CREATE VIEW of_reader WITH (security_invoker) AS SELECT id FROM paper;
GRANT ALL ON of_bob, of_reader TO ann;
SET ROLE ann;
SELECT * FROM of_bob ORDER BY 1;
SELECT * FROM of_reader ORDER BY 1;
UPDATE of_bob SET n = 1 RETURNING id
----
SET
CREATE VIEW
CREATE VIEW
GRANT
SET
id | n
1 | 2
4 | 4
SELECT 2
id
1
3
4
SELECT 3
id
1
UPDATE 1

INSERT INTO of_bob VALUES (9, 1)
----
INSERT 0 1

SET row_security = off;
SELECT * FROM paper
----
SET
ERROR 42501: query would be affected by row-level security policy for table "paper"

RESET row_security;
SET ROLE keeper;
ALTER TABLE paper FORCE ROW LEVEL SECURITY;
SELECT count(*) FROM paper
----
RESET
SET
ALTER TABLE
count
0
SELECT 1

CREATE POLICY again ON paper USING (id IN (SELECT id FROM paper))
----
CREATE POLICY

SELECT * FROM paper
----
ERROR 42P17: infinite recursion detected in policy for relation "paper"

DROP POLICY IF EXISTS again ON paper;
DROP POLICY IF EXISTS again ON paper
----
DROP POLICY
NOTICE: policy "again" for relation "paper" does not exist, skipping
DROP POLICY

CREATE POLICY bad ON paper FOR INSERT USING (true)
----
ERROR 42601: only WITH CHECK expression allowed for INSERT

-- The policies of a partitioned table hold for all its partitions.
CREATE TABLE note (tenant text, n int, PRIMARY KEY (tenant, n)) PARTITION BY RANGE (n);
CREATE TABLE note_all PARTITION OF note DEFAULT;
INSERT INTO note VALUES ('x', 1), ('y', 0);
ALTER TABLE note ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY of_tenant ON note USING (tenant = current_setting('app.tenant')) WITH CHECK (tenant IN (SELECT current_setting('app.tenant')));
SET app.tenant = 'x';
SELECT * FROM note WHERE 1 / n = 1;
INSERT INTO note VALUES ('x', 1) ON CONFLICT (tenant, n) DO UPDATE SET n = 2 RETURNING *
----
CREATE TABLE
CREATE TABLE
INSERT 0 2
ALTER TABLE
CREATE POLICY
SET
tenant | n
x | 1
SELECT 1
tenant | n
x | 2
INSERT 0 1

INSERT INTO note VALUES ('y', 5)
----
ERROR 42501: new row violates row-level security policy for table "note"

-- Other ways to read: routines, statistics, the past and its changes.
RESET ROLE;
CREATE FUNCTION notes() RETURNS bigint LANGUAGE plpgsql AS $$ DECLARE tenant text = 'x'; BEGIN RETURN (SELECT count(*) FROM note); END $$;
CREATE FUNCTION all_notes() RETURNS bigint LANGUAGE sql SECURITY DEFINER AS 'SELECT count(*) FROM note';
CREATE FUNCTION leak(text) RETURNS bool LANGUAGE plpgsql IMMUTABLE COST 1 AS $$ BEGIN RAISE NOTICE 'saw %', $1; RETURN true; END $$
----
RESET
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION

ANALYZE note
----
ANALYZE

SELECT notes(), count(*) FROM pg_stats WHERE tablename = 'note';
SET ROLE keeper
----
notes | count
2 | 2
SELECT 1
SET

SELECT notes(), all_notes(), count(*) FROM pg_stats WHERE tablename = 'note';
SELECT n FROM note WHERE leak(tenant)
----
notes | all_notes | count
1 | 2 | 0
SELECT 1
n
2
NOTICE: saw x
SELECT 1

-- Quorate only: PostgreSQL has no AS OF SYSTEM TIME.
SELECT * FROM note AS OF SYSTEM TIME '-1us'
----
tenant | n
x | 2
SELECT 1

-- Quorate only: PostgreSQL has no schema `quorate`.
SELECT count(*) FROM quorate.changes(relation => 'note')
----
ERROR 42501: the changes of table "note" would be affected by row-level security

-- Quorate only: PostgreSQL has no schema `quorate`.
SELECT count(*) FROM quorate.changes(relation => 'paper')
----
ERROR 42501: the changes of table "paper" would be affected by row-level security

RESET ROLE;
DROP OWNED BY ann, bob;
SELECT polname FROM pg_policy ORDER BY 1;
DROP OWNED BY keeper;
DROP ROLE ann, bob, keeper, auditor
----
RESET
DROP OWNED
polname
of_tenant
own
SELECT 2
DROP OWNED
DROP ROLE

-- Without a permissive policy the restrictive ones are not read, so one that reads its own table is no error.
RESET ROLE; CREATE ROLE shut_out; CREATE TABLE shut (k int); INSERT INTO shut VALUES (1); GRANT ALL ON shut TO shut_out;
ALTER TABLE shut ENABLE ROW LEVEL SECURITY; CREATE POLICY only_known ON shut AS RESTRICTIVE USING (k IN (SELECT k FROM shut));
SET ROLE shut_out; TABLE shut
----
RESET
CREATE ROLE
CREATE TABLE
INSERT 0 1
GRANT
ALTER TABLE
CREATE POLICY
SET
k
SELECT 0

INSERT INTO shut VALUES (1)
----
ERROR 42501: new row violates row-level security policy for table "shut"

RESET ROLE
----
RESET

-- Views with the same text are different expressions if their owners see different rows.

CREATE TABLE twins (n int); INSERT INTO twins VALUES (1), (2), (3); ALTER TABLE twins ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON twins USING (n = 1); GRANT SELECT ON twins TO shut_out
----
CREATE TABLE
INSERT 0 3
ALTER TABLE
CREATE POLICY
GRANT

CREATE VIEW all_twins AS TABLE twins; CREATE VIEW few_twins AS TABLE twins; ALTER VIEW few_twins OWNER TO shut_out
----
CREATE VIEW
CREATE VIEW
ALTER VIEW

SELECT sum((SELECT count(*) FROM all_twins)), sum((SELECT count(*) FROM few_twins))
----
sum | sum
3 | 1
SELECT 1

SELECT sum((WITH w AS (TABLE all_twins) SELECT count(*) FROM w)), sum((WITH w AS (TABLE few_twins) SELECT count(*) FROM w))
----
sum | sum
3 | 1
SELECT 1
