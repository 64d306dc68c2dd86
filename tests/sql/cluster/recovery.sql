-- The hints of these errors have IDs, which background commits shift.
CREATE FUNCTION tried(sql text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE detail text; BEGIN EXECUTE sql; RETURN 'done';
EXCEPTION WHEN OTHERS THEN GET STACKED DIAGNOSTICS detail = PG_EXCEPTION_DETAIL; RETURN SQLSTATE || ' ' || detail; END $$
----
CREATE FUNCTION

-- RESTORE replaces the rows of no table but the one that has the name now.
CREATE TABLE sale (id int PRIMARY KEY); INSERT INTO sale VALUES (1)
----
CREATE TABLE
INSERT 0 1

-- Quorate only from here on: PostgreSQL has no RESTORE, UNDO or UNDROP.
SELECT quorate.last_commit_id() \gset
----

ALTER TABLE sale RENAME TO archive; INSERT INTO archive VALUES (3); CREATE TABLE sale (id int PRIMARY KEY)
----
ALTER TABLE
INSERT 0 1
CREATE TABLE

RESTORE TABLE sale AS OF SYSTEM TIME :id \gset
----
ERROR 55000: the table that was called "sale" at that time is public.archive now
HINT: Restore a copy with AS. To replace the rows of that table, give the name that it has now.

TABLE archive
----
id
1
3
SELECT 2

RESTORE TABLE archive AS OF SYSTEM TIME :id \gset
----

TABLE archive
----
id
1
SELECT 1

-- Rows meet the bounds of all tables above, and the constraints that are newer than they.
CREATE TABLE top (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE mid PARTITION OF top DEFAULT PARTITION BY RANGE (id);
CREATE TABLE leaf PARTITION OF mid DEFAULT; INSERT INTO top VALUES (1), (15)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2

SELECT quorate.last_commit_id() \gset
----

DELETE FROM top; CREATE TABLE teens PARTITION OF top FOR VALUES FROM (10) TO (20)
----
DELETE 2
CREATE TABLE

RESTORE TABLE leaf AS OF SYSTEM TIME :id \gset
----
ERROR 23514: the former rows of table "leaf" break a constraint of today
DETAIL: partition constraint of relation "leaf" is violated by some row
HINT: Restore the whole database under another name, and copy the rows from there.

DROP TABLE teens; CREATE TABLE twenties PARTITION OF top FOR VALUES FROM (20) TO (30)
----
DROP TABLE
CREATE TABLE

RESTORE TABLE leaf AS OF SYSTEM TIME :id \gset
----

TABLE top ORDER BY 1
----
id
1
15
SELECT 2

CREATE DOMAIN amount AS int; CREATE TABLE bill (id int PRIMARY KEY, due amount[], note text); INSERT INTO bill VALUES (1, '{-5}')
----
CREATE DOMAIN
CREATE TABLE
INSERT 0 1

SELECT quorate.last_commit_id() \gset
----

DELETE FROM bill; ALTER TABLE bill ALTER note SET NOT NULL
----
DELETE 1
ALTER TABLE

RESTORE TABLE bill AS OF SYSTEM TIME :id \gset
----
ERROR 23502: the former rows of table "bill" break a constraint of today
DETAIL: column "note" of relation "bill" contains null values
HINT: Restore the whole database under another name, and copy the rows from there.

ALTER TABLE bill ALTER note DROP NOT NULL, ADD CONSTRAINT late CHECK (id > 1)
----
ALTER TABLE

RESTORE TABLE bill AS OF SYSTEM TIME :id \gset
----
ERROR 23514: the former rows of table "bill" break a constraint of today
DETAIL: check constraint "late" of relation "bill" is violated by some row
HINT: Restore the whole database under another name, and copy the rows from there.

ALTER TABLE bill DROP CONSTRAINT late, ADD CHECK (id > 0); ALTER DOMAIN amount ADD CONSTRAINT plus CHECK (VALUE > 0)
----
ALTER TABLE
ALTER DOMAIN

RESTORE TABLE bill AS OF SYSTEM TIME :id \gset
----
ERROR 23514: the former rows of table "bill" break a constraint of today
DETAIL: value for domain amount violates check constraint "plus"
HINT: Restore the whole database under another name, and copy the rows from there.

RESTORE TABLE bill AS OF SYSTEM TIME :id AS old_bill \gset
----
ERROR 23514: the former rows of table "old_bill" break a constraint of today
DETAIL: value for domain amount violates check constraint "plus"
HINT: Restore the whole database under another name, and copy the rows from there.

ALTER DOMAIN amount DROP CONSTRAINT plus
----
ALTER DOMAIN

RESTORE TABLE bill AS OF SYSTEM TIME :id \gset
----

DROP TABLE bill; ALTER DOMAIN amount ADD CONSTRAINT plus CHECK (VALUE > 0)
----
DROP TABLE
ALTER DOMAIN

SELECT tried('UNDROP TABLE bill')
----
tried
23514 value for domain amount violates check constraint "plus"
SELECT 1

ALTER DOMAIN amount DROP CONSTRAINT plus; ALTER DOMAIN amount SET NOT NULL; UNDROP TABLE bill; TABLE bill
----
ALTER DOMAIN
ALTER DOMAIN
UNDROP TABLE
id | due | note
1 | {-5} | NULL
SELECT 1

-- A composite value follows renames of attributes, but no drop, even if the type then looks as after renames.
CREATE TYPE pay AS (gross int, net int); CREATE TABLE slip (id int PRIMARY KEY, p pay); INSERT INTO slip VALUES (1, (100, 70))
----
CREATE TYPE
CREATE TABLE
INSERT 0 1

SELECT quorate.last_commit_id() \gset
----

DROP TABLE slip; ALTER TYPE pay RENAME ATTRIBUTE net TO paid; ALTER TYPE pay ADD ATTRIBUTE tax int
----
DROP TABLE
ALTER TYPE
ALTER TYPE

UNDROP TABLE slip; SELECT (p).* FROM slip
----
UNDROP TABLE
gross | paid | tax
100 | 70 | NULL
SELECT 1

DROP TABLE slip
----
DROP TABLE

ALTER TYPE pay DROP ATTRIBUTE paid, DROP ATTRIBUTE tax, ADD ATTRIBUTE bonus int, ADD ATTRIBUTE fee int
----
ALTER TYPE

SELECT tried('UNDROP TABLE slip')
----
tried
55000 It needs type pay, which has other attributes now.
SELECT 1

RESTORE TABLE slip AS OF SYSTEM TIME :id \gset
----
ERROR 42804: type "pay" is defined differently here
DETAIL: An object that is restored uses it.
HINT: Restore the whole database under another name, and copy the rows from there.

CREATE TABLE pair (a int, b int); CREATE TABLE holder (p pair); INSERT INTO holder VALUES ((1, 2))
----
CREATE TABLE
CREATE TABLE
INSERT 0 1

ALTER TABLE pair DROP a, ADD c int
----
ERROR 0A000: cannot alter type pair in this way because column "holder.p" uses it
HINT: Fields can be renamed, and added unless the column is in an index.

DROP TABLE holder
----
DROP TABLE

ALTER TABLE pair DROP a, ADD c int; SELECT tried('UNDROP TABLE holder')
----
ALTER TABLE
tried
55000 It has values of type pair, which has other attributes now.
SELECT 1

-- The keys that an index has computed hold all fields.
CREATE TYPE box AS (a int); CREATE FUNCTION boxed(a int) RETURNS box IMMUTABLE LANGUAGE plpgsql AS 'DECLARE b box; BEGIN b.a = a; RETURN b; END';
CREATE TABLE crate (id int); CREATE INDEX by_box ON crate (boxed(id))
----
CREATE TYPE
CREATE FUNCTION
CREATE TABLE
CREATE INDEX

ALTER TYPE box ADD ATTRIBUTE b int
----
ERROR 0A000: cannot alter type box in this way because index "by_box" uses it
HINT: Drop the index first, and create it again afterwards.

DROP TABLE crate
----
DROP TABLE

ALTER TYPE box ADD ATTRIBUTE b int; SELECT tried('UNDROP TABLE crate')
----
ALTER TYPE
tried
55000 It has values of type box, which has other attributes now.
SELECT 1

-- A column's new sequence passes the values of the old one.
CREATE TABLE queue (id serial PRIMARY KEY); INSERT INTO queue DEFAULT VALUES
----
CREATE TABLE
INSERT 0 1

SELECT quorate.last_commit_id() \gset
----

DROP SEQUENCE queue_id_seq CASCADE; ALTER TABLE queue ALTER id ADD GENERATED BY DEFAULT AS IDENTITY
----
NOTICE: drop cascades to default value for column id of table queue
DROP SEQUENCE
ALTER TABLE

RESTORE TABLE queue AS OF SYSTEM TIME :id \gset
----

INSERT INTO queue DEFAULT VALUES RETURNING id > 1
----
?column?
t
INSERT 0 1

-- A copy has today's enum, a sequence of its own, and no foreign key.
CREATE TYPE state AS ENUM ('open'); CREATE TABLE client (id int PRIMARY KEY); INSERT INTO client VALUES (1);
CREATE TABLE ticket (id serial, s state, client int REFERENCES client ON DELETE CASCADE); CREATE INDEX ON ticket (id) WHERE s = 'open'::state
----
CREATE TYPE
CREATE TABLE
INSERT 0 1
CREATE TABLE
CREATE INDEX

INSERT INTO ticket (s, client) VALUES ('open', 1), ('open', 1)
----
INSERT 0 2

SELECT quorate.last_commit_id() \gset
----

ALTER TYPE state RENAME VALUE 'open' TO 'due'; ALTER TYPE state ADD VALUE 'paid'
----
ALTER TYPE
ALTER TYPE

RESTORE TABLE ticket AS OF SYSTEM TIME :id AS old_ticket \gset
----
NOTICE: foreign key "ticket_client_fkey" of table "old_ticket" was not restored

DELETE FROM client; SELECT setval('ticket_id_seq', 500); TABLE old_ticket ORDER BY id
----
DELETE 1
setval
500
SELECT 1
id | s | client
1 | due | 1
2 | due | 1
SELECT 2

DROP TABLE ticket
----
DROP TABLE

RESTORE TABLE ticket AS OF SYSTEM TIME :id \gset
----
WARNING: foreign key "ticket_client_fkey" of table "ticket" is NOT VALID now

INSERT INTO ticket (s) VALUES ('paid') RETURNING id
----
id
501
INSERT 0 1

-- UNDROP forgets the roles that are gone.
CREATE ROLE auditor; CREATE ROLE clerk; CREATE TABLE wage (id int);
CREATE POLICY audit ON wage TO auditor USING (true); CREATE POLICY both_roles ON wage TO auditor, clerk USING (true)
----
CREATE ROLE
CREATE ROLE
CREATE TABLE
CREATE POLICY
CREATE POLICY

DROP TABLE wage; DROP ROLE auditor
----
DROP TABLE
DROP ROLE

UNDROP TABLE wage; SELECT policyname, roles FROM pg_policies
----
NOTICE: policy "audit" is not restored: its roles have been dropped
UNDROP TABLE
policyname | roles
both_roles | {clerk}
SELECT 1

-- No table comes back without a table that its policy reads.
CREATE TABLE team (id int PRIMARY KEY); CREATE TABLE member (team int REFERENCES team); INSERT INTO team VALUES (1), (2); INSERT INTO member VALUES (1);
GRANT SELECT ON team, member TO clerk; ALTER TABLE team ENABLE ROW LEVEL SECURITY; CREATE POLICY open ON team USING (true);
CREATE POLICY own ON team AS RESTRICTIVE USING (id IN (SELECT team FROM member))
----
CREATE TABLE
CREATE TABLE
INSERT 0 2
INSERT 0 1
GRANT
ALTER TABLE
CREATE POLICY
CREATE POLICY

DROP TABLE team, member
----
DROP TABLE

SELECT tried('UNDROP TABLE team'); UNDROP TABLE member; UNDROP TABLE team; CREATE POLICY known ON member FOR INSERT WITH CHECK (team IN (TABLE team))
----
tried
55000 It needs table member, which is gone.
SELECT 1
NOTICE: foreign key "member_team_fkey" is not restored: the key that it referred to is not available
UNDROP TABLE
NOTICE: foreign key "member_team_fkey" is restored as NOT VALID
UNDROP TABLE
CREATE POLICY

DROP TABLE team, member
----
DROP TABLE

-- Tables whose policies read each other return together, with the foreign keys between them.
UNDROP TABLE member; SET ROLE clerk; TABLE team; RESET ROLE; SELECT policyname FROM pg_policies WHERE tablename IN ('team', 'member') ORDER BY 1
----
NOTICE: table team is restored too
UNDROP TABLE
SET
id
1
SELECT 1
RESET
policyname
known
open
own
SELECT 3

DELETE FROM team
----
ERROR 23503: update or delete on table "team" violates foreign key constraint "member_team_fkey" on table "member"
DETAIL: Key (id)=(1) is still referenced from table "member".

-- So do the views and routines between them, with their rights. A view beside the circle follows.
CREATE TABLE banned (id int PRIMARY KEY); CREATE TABLE doc (id serial PRIMARY KEY); INSERT INTO banned VALUES (1); INSERT INTO doc VALUES (DEFAULT), (DEFAULT);
CREATE VIEW docs AS TABLE doc; CREATE VIEW outer_docs AS TABLE docs; GRANT SELECT ON banned, doc TO clerk;
CREATE FUNCTION is_doc(i int) RETURNS bool SECURITY DEFINER RETURN i IN (TABLE docs); REVOKE ALL ON FUNCTION is_doc FROM PUBLIC; GRANT ALL ON FUNCTION is_doc TO clerk;
ALTER TABLE banned ENABLE ROW LEVEL SECURITY; CREATE POLICY real ON banned USING (is_doc(id));
ALTER TABLE doc ENABLE ROW LEVEL SECURITY; CREATE POLICY allowed ON doc USING (id NOT IN (TABLE banned))
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 2
CREATE VIEW
CREATE VIEW
GRANT
CREATE FUNCTION
REVOKE
GRANT
ALTER TABLE
CREATE POLICY
ALTER TABLE
CREATE POLICY

DROP TABLE banned, doc CASCADE
----
NOTICE: drop cascades to 3 other objects
DROP TABLE

UNDROP TABLE doc; SET ROLE clerk; TABLE doc; RESET ROLE; SELECT proacl FROM pg_proc WHERE proname = 'is_doc'
----
NOTICE: table banned is restored too
NOTICE: view docs is restored too
NOTICE: function is_doc(integer) is restored too
NOTICE: view outer_docs is restored too
UNDROP TABLE
SET
id
2
SELECT 1
RESET
proacl
{postgres=X/postgres,clerk=X/postgres}
SELECT 1

-- Names that are taken stop it, unless the table gets another name.
DROP TABLE banned, doc CASCADE; CREATE TABLE banned (id int PRIMARY KEY); CREATE FUNCTION is_doc(i int) RETURNS bool RETURN false
----
NOTICE: drop cascades to 3 other objects
DROP TABLE
CREATE TABLE
CREATE FUNCTION

UNDROP TABLE doc
----
ERROR 42P07: relation "banned" already exists
DETAIL: Table "doc" can only return with the dropped table "banned".
HINT: Rename the existing one, or let UNDROP TABLE doc AS name choose another name for it.

UNDROP TABLE doc AS old_doc; SET ROLE clerk; TABLE old_doc; RESET ROLE; SELECT tablename, qual FROM pg_policies WHERE policyname IN ('real', 'allowed') ORDER BY 1
----
NOTICE: table banned is restored too, as "banned1"
NOTICE: view docs is restored too
NOTICE: function is_doc(integer) is restored too, as "is_doc1"
NOTICE: view outer_docs was dropped with the table and is not restored
UNDROP TABLE
SET
id
2
SELECT 1
RESET
tablename | qual
banned1 | is_doc1(id)
old_doc | (old_doc.id NOT IN (TABLE banned1 banned))
SELECT 2

-- Each member needs its owner, its schema, and all that it uses outside of the circle.
CREATE SCHEMA east; CREATE SCHEMA west; CREATE TABLE east.t (id int PRIMARY KEY); CREATE TABLE west.t (id int PRIMARY KEY); CREATE TABLE pole (id int);
CREATE POLICY p ON east.t USING (id IN (TABLE west.t)); CREATE POLICY p ON west.t USING (id IN (TABLE east.t) AND id IN (TABLE pole));
ALTER TABLE east.t OWNER TO clerk; GRANT ALL ON SCHEMA east TO clerk
----
CREATE SCHEMA
CREATE SCHEMA
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE POLICY
CREATE POLICY
ALTER TABLE
GRANT

DROP TABLE east.t, west.t, pole; DROP SCHEMA west
----
DROP TABLE
DROP SCHEMA

SET ROLE clerk; UNDROP TABLE east.t
----
SET
ERROR 42501: must be owner of table t
DETAIL: Table "t" can only return with table t of schema west.

RESET ROLE; SELECT tried('UNDROP TABLE east.t'); CREATE SCHEMA west; SELECT tried('UNDROP TABLE east.t')
----
RESET
tried
55000 It needs schema west, which is gone.
SELECT 1
CREATE SCHEMA
tried
55000 It needs table pole, which is gone.
SELECT 1

UNDROP TABLE pole; UNDROP TABLE east.t; ALTER TABLE west.t OWNER TO clerk; SELECT schemaname, indexname FROM pg_indexes WHERE tablename = 't' AND schemaname IN ('east', 'west') ORDER BY 1
----
UNDROP TABLE
NOTICE: table t of schema west is restored too
UNDROP TABLE
ALTER TABLE
schemaname | indexname
east | t_pkey
west | t_pkey
SELECT 2

DROP TABLE east.t, west.t
----
DROP TABLE

SET ROLE clerk; UNDROP TABLE east.t
----
SET
ERROR 42501: permission denied for schema west
DETAIL: Table "t" can only return with table t of schema west.

-- A view of a circle does not pass to another owner, for whom it would show other rows.
RESET ROLE; CREATE ROLE viewer; CREATE TABLE mirror (id int); CREATE VIEW image AS TABLE mirror; ALTER VIEW image OWNER TO viewer;
CREATE POLICY p ON mirror USING (id IN (TABLE image))
----
RESET
CREATE ROLE
CREATE TABLE
CREATE VIEW
ALTER VIEW
CREATE POLICY

DROP TABLE mirror CASCADE; DROP ROLE viewer
----
NOTICE: drop cascades to view image
DROP TABLE
DROP ROLE

SELECT tried('UNDROP TABLE mirror')
----
tried
55000 Its owner is gone.
SELECT 1

-- A table that went later is no member: it has changed since.
CREATE TABLE hen (id int); CREATE TABLE egg (id int); CREATE POLICY p ON hen USING (id IN (TABLE egg)); CREATE POLICY p ON egg USING (id IN (TABLE hen))
----
CREATE TABLE
CREATE TABLE
CREATE POLICY
CREATE POLICY

DROP TABLE hen CASCADE
----
NOTICE: drop cascades to policy p on table egg
DROP TABLE

ALTER TABLE egg ADD size int; INSERT INTO egg VALUES (1, 2)
----
ALTER TABLE
INSERT 0 1

DROP TABLE egg
----
DROP TABLE

SELECT tried('UNDROP TABLE hen'); UNDROP TABLE egg; UNDROP TABLE hen; TABLE egg
----
tried
55000 It needs table egg, which is gone.
SELECT 1
UNDROP TABLE
NOTICE: policy p on table egg was dropped with the table and is not restored
UNDROP TABLE
id | size
1 | 2
SELECT 1

-- A partition in a circle returns with its table.
CREATE TABLE zone (id int) PARTITION BY LIST (id); CREATE TABLE zone1 PARTITION OF zone FOR VALUES IN (1); CREATE TABLE zone2 PARTITION OF zone FOR VALUES IN (2);
CREATE TABLE gate (id int); INSERT INTO zone VALUES (1), (2); CREATE POLICY p ON zone USING (id IN (TABLE gate)); CREATE POLICY p ON gate USING (id IN (TABLE zone1))
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2
CREATE POLICY
CREATE POLICY

DROP TABLE zone, gate
----
DROP TABLE

-- But not one that has been back meanwhile, and may have other rows.
UNDROP TABLE zone2; INSERT INTO zone2 VALUES (3)
----
NOTICE: table "zone2" is no longer a partition of "zone"
UNDROP TABLE
INSERT 0 1

DROP TABLE zone2
----
DROP TABLE

UNDROP TABLE gate; SELECT tableoid::regclass, * FROM zone; UNDROP TABLE zone2
----
NOTICE: table zone is restored too
NOTICE: partition "zone2" of "zone" is not restored
UNDROP TABLE
tableoid | id
zone1 | 1
SELECT 1
UNDROP TABLE

-- The row type of a member follows a type inside it, unless keys hold its values.
CREATE TYPE span AS (low int); CREATE TABLE core (s span); CREATE TABLE husk (c core); CREATE POLICY p ON core USING (EXISTS (TABLE husk));
INSERT INTO husk VALUES (ROW(ROW(1)))
----
CREATE TYPE
CREATE TABLE
CREATE TABLE
CREATE POLICY
INSERT 0 1

DROP TABLE core, husk
----
DROP TABLE

ALTER TYPE span ADD ATTRIBUTE high int; UNDROP TABLE husk; SELECT ((c).s).* FROM husk; CREATE INDEX ON husk (c)
----
ALTER TYPE
NOTICE: table core is restored too
UNDROP TABLE
low | high
1 | NULL
SELECT 1
CREATE INDEX

DROP TABLE core, husk
----
DROP TABLE

ALTER TYPE span ADD ATTRIBUTE step int; SET LOCAL client_min_messages = warning; SELECT left(tried('UNDROP TABLE core'), 5), left(tried('UNDROP TABLE husk'), 5)
----
ALTER TYPE
SET
left | left
0A000 | 0A000
SELECT 1

-- Foreign keys and views return with the last table that they need, for a role that could have made them.
CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int REFERENCES parent); INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1);
CREATE VIEW joined AS SELECT id FROM parent JOIN child USING (id); CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM joined; GRANT SELECT ON joined TO clerk
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 1
CREATE VIEW
SELECT 1
GRANT

DROP TABLE parent, child CASCADE
----
NOTICE: drop cascades to 2 other objects
DROP TABLE

UNDROP TABLE child
----
NOTICE: foreign key "child_id_fkey" is not restored: the key that it referred to is not available
NOTICE: view joined was dropped with the table and is not restored
NOTICE: materialized view counted was dropped with the table and is not restored
UNDROP TABLE

UNDROP TABLE parent
----
NOTICE: foreign key "child_id_fkey" is restored as NOT VALID
NOTICE: view joined is restored too
NOTICE: materialized view counted is restored too
UNDROP TABLE

SET ROLE clerk; TABLE joined; RESET ROLE; TABLE counted; INSERT INTO child VALUES (2)
----
SET
id
1
SELECT 1
RESET
count
1
SELECT 1
ERROR 23503: insert or update on table "child" violates foreign key constraint "child_id_fkey"
DETAIL: Key (id)=(2) is not present in table "parent".

DROP MATERIALIZED VIEW counted; DROP VIEW joined; DROP TABLE child
----
DROP MATERIALIZED VIEW
DROP VIEW
DROP TABLE

DROP TABLE parent
----
DROP TABLE

UNDROP TABLE child; UNDROP TABLE parent
----
NOTICE: foreign key "child_id_fkey" is not restored: the key that it referred to is not available
NOTICE: view joined was dropped with the table and is not restored
NOTICE: materialized view counted was dropped with the table and is not restored
UNDROP TABLE
NOTICE: foreign key "child_id_fkey" is restored as NOT VALID
UNDROP TABLE

ALTER TABLE child DROP CONSTRAINT child_id_fkey; DROP TABLE parent
----
ALTER TABLE
DROP TABLE

UNDROP TABLE parent
----
NOTICE: foreign key "child_id_fkey" is restored as NOT VALID
UNDROP TABLE

CREATE VIEW joined AS SELECT child.id FROM parent, child; DROP TABLE parent CASCADE
----
CREATE VIEW
NOTICE: drop cascades to 2 other objects
DROP TABLE

ALTER TABLE child ALTER id TYPE text; UNDROP TABLE parent
----
ALTER TABLE
NOTICE: constraint child_id_fkey on table child was dropped with the table and is not restored
UNDROP TABLE

CREATE VIEW ids AS TABLE parent; ALTER TABLE parent OWNER TO clerk; GRANT CREATE ON SCHEMA public TO clerk
----
CREATE VIEW
ALTER TABLE
GRANT

SET ROLE clerk; DROP TABLE parent CASCADE
----
SET
NOTICE: drop cascades to view ids
DROP TABLE

UNDROP TABLE parent; RESET ROLE
----
NOTICE: view ids was dropped with the table and is not restored
UNDROP TABLE
RESET

CREATE TABLE kid (id int REFERENCES parent ON DELETE CASCADE); CREATE POLICY known ON kid USING (id IN (SELECT w.id FROM wage w)); INSERT INTO kid VALUES (1)
----
CREATE TABLE
CREATE POLICY
INSERT 0 1

DROP TABLE kid
----
DROP TABLE

ALTER TABLE wage ALTER id TYPE text; SELECT tried('UNDROP TABLE kid')
----
ALTER TABLE
tried
55000 It needs column id of table wage, which has another type now.
SELECT 1

ALTER TABLE wage ALTER id TYPE bigint USING 0; UNDROP TABLE kid AS old_kid; DELETE FROM parent; TABLE old_kid
----
ALTER TABLE
NOTICE: foreign key "kid_id_fkey" is not restored: the table has another name
UNDROP TABLE
DELETE 1
id
1
SELECT 1

CREATE MATERIALIZED VIEW seen AS SELECT wage.id FROM wage, old_kid; CREATE UNIQUE INDEX ON seen (id); INSERT INTO wage VALUES (1)
----
SELECT 0
CREATE INDEX
INSERT 0 1

BEGIN; REFRESH MATERIALIZED VIEW CONCURRENTLY seen; DROP TABLE old_kid CASCADE; COMMIT
----
BEGIN
REFRESH MATERIALIZED VIEW
NOTICE: drop cascades to materialized view seen
DROP TABLE
COMMIT

SET client_min_messages = warning; UNDROP TABLE old_kid; RESET client_min_messages; SELECT to_regclass('seen')
----
SET
UNDROP TABLE
RESET
to_regclass
NULL
SELECT 1

-- A dump keeps the cast of an array of domains.
CREATE TABLE tuple (a amount, b int[], CHECK (ARRAY[a]::int[] <> b)); SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'tuple'::regclass
----
CREATE TABLE
pg_get_constraintdef
CHECK ((ARRAY[(a)::integer] <> b))
SELECT 1

-- An index from a dump has the casts written out that its queries leave out.
CREATE TABLE lot (price float8, count int8, code char(3)); CREATE UNIQUE INDEX ON lot ((price * count::float8), (code::text || '!'))
----
CREATE TABLE
CREATE INDEX

INSERT INTO lot VALUES (2, 3, 'a'), (3, 2, 'a') ON CONFLICT ((price * count), (code || '!')) DO NOTHING
----
INSERT 0 1

-- SKIP CHANGED tears no row apart whose key has changed.
CREATE TABLE item (id int PRIMARY KEY, n int); INSERT INTO item VALUES (1, 0), (5, 0)
----
CREATE TABLE
INSERT 0 2

UPDATE item SET id = 2 WHERE id = 1
----
UPDATE 1

BEGIN; UPDATE item SET n = 1 WHERE id = 2; SELECT tried('UNDO LAST TRANSACTION SKIP CHANGED'); ROLLBACK
----
BEGIN
UPDATE 1
tried
55000 It took rows out and put rows in. Skipping one of them could leave a row under both keys, or under none.
SELECT 1
ROLLBACK

BEGIN; INSERT INTO item VALUES (1, 9); SELECT tried('UNDO LAST TRANSACTION SKIP CHANGED'); ROLLBACK
----
BEGIN
INSERT 0 1
tried
55000 It took rows out and put rows in. Skipping one of them could leave a row under both keys, or under none.
SELECT 1
ROLLBACK

-- The feed has a partition for as long as it is one, at any depth.
CREATE TABLE event (id int PRIMARY KEY) PARTITION BY RANGE (id); GRANT SELECT ON event TO clerk;
CREATE TABLE low (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE lowest PARTITION OF low DEFAULT
----
CREATE TABLE
GRANT
CREATE TABLE
CREATE TABLE

SELECT quorate.last_commit_id() \gset
----

INSERT INTO low VALUES (1)
----
INSERT 0 1

ALTER TABLE event ATTACH PARTITION low FOR VALUES FROM (0) TO (10)
----
ALTER TABLE

INSERT INTO event VALUES (2)
----
INSERT 0 1

ALTER TABLE event DETACH PARTITION low
----
ALTER TABLE

INSERT INTO low VALUES (3)
----
INSERT 0 1

SELECT table_name, op, key FROM quorate.changes( :id, relation => 'event')
----
table_name | op | key
lowest | create | NULL
lowest | insert | {"id": 1}
lowest | insert | {"id": 2}
lowest | drop | NULL
SELECT 4

SET ROLE clerk; SELECT table_name, op, key FROM quorate.changes( :id); RESET ROLE
----
SET
table_name | op | key
lowest | create | NULL
lowest | insert | {"id": 1}
lowest | insert | {"id": 2}
lowest | drop | NULL
SELECT 4
RESET

-- A new label changes the definition; another name of a label or of an attribute changes the rows.
CREATE TYPE tone AS ENUM ('low'); CREATE TYPE note AS (t tone); CREATE TABLE song (id int PRIMARY KEY, t tone, n note); INSERT INTO song VALUES (1, 'low', ROW('low'))
----
CREATE TYPE
CREATE TYPE
CREATE TABLE
INSERT 0 1

SELECT quorate.last_commit_id() \gset
----

ALTER TYPE tone ADD VALUE 'high'
----
ALTER TYPE

ALTER TYPE tone RENAME VALUE 'low' TO 'deep'
----
ALTER TYPE

ALTER TYPE note RENAME ATTRIBUTE t TO pitch
----
ALTER TYPE

SELECT op, coalesce(new #> '{columns,1,labels}', new) FROM quorate.changes( :id)
----
op | coalesce
alter | ["low", "high"]
alter | ["deep", "high"]
truncate | NULL
insert | {"n": {"t": "deep"}, "t": "deep", "id": 1}
truncate | NULL
insert | {"n": {"pitch": "deep"}, "t": "deep", "id": 1}
SELECT 6

-- No table gets a name before another has left it.
CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); CREATE TABLE c (id int PRIMARY KEY); INSERT INTO b VALUES (1)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 1

SELECT quorate.last_commit_id() \gset
----

BEGIN; DROP TABLE c; ALTER TABLE b RENAME TO c; ALTER TABLE a RENAME TO b; CREATE TABLE a (); COMMIT
----
BEGIN
DROP TABLE
ALTER TABLE
ALTER TABLE
CREATE TABLE
COMMIT

BEGIN; ALTER TABLE c RENAME TO d; ALTER TABLE b RENAME TO c; ALTER TABLE d RENAME TO b; COMMIT
----
BEGIN
ALTER TABLE
ALTER TABLE
ALTER TABLE
COMMIT

SELECT op, old ->> 'name' AS old, coalesce(new ->> 'name', table_name) AS name FROM quorate.changes( :id)
----
op | old | name
drop | c | c
alter | b | c
alter | a | b
create | NULL | a
drop | b | b
alter | c | b
create | NULL | c
SELECT 7

-- Another spelling of a key is another key.
CREATE EXTENSION citext; CREATE TABLE person (name citext PRIMARY KEY); INSERT INTO person VALUES ('ann')
----
CREATE EXTENSION
CREATE TABLE
INSERT 0 1

SELECT quorate.last_commit_id() \gset
----

UPDATE person SET name = 'Ann'
----
UPDATE 1

SELECT table_name, op, key FROM quorate.changes( :id)
----
table_name | op | key
person | delete | {"name": "ann"}
person | insert | {"name": "Ann"}
SELECT 2

-- A foreign key among tables that return together is not valid if a partition that it refers to stays out.
CREATE TABLE ward (id int PRIMARY KEY, next int REFERENCES ward) PARTITION BY LIST (id);
CREATE TABLE ward1 PARTITION OF ward FOR VALUES IN (1); CREATE TABLE ward2 PARTITION OF ward FOR VALUES IN (2);
CREATE TABLE door (id int REFERENCES ward); INSERT INTO ward VALUES (2, NULL), (1, 2); INSERT INTO door VALUES (1), (2);
CREATE POLICY p ON ward USING (id IN (TABLE door)); CREATE POLICY p ON door USING (id IN (SELECT id FROM ward))
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2
INSERT 0 2
CREATE POLICY
CREATE POLICY

DROP TABLE ward, door
----
DROP TABLE

UNDROP TABLE ward2
----
NOTICE: table "ward2" is no longer a partition of "ward"
NOTICE: foreign key "ward_next_fkey" is not restored: the key that it referred to is not available
UNDROP TABLE

UNDROP TABLE door; SELECT conrelid::regclass::text, convalidated FROM pg_constraint WHERE confrelid = 'ward'::regclass ORDER BY 1
----
NOTICE: table ward is restored too
NOTICE: partition "ward2" of "ward" is not restored
NOTICE: foreign key "door_id_fkey" is restored as NOT VALID
NOTICE: foreign key "ward_next_fkey" is restored as NOT VALID
NOTICE: foreign key "ward_next_fkey" is restored as NOT VALID
NOTICE: foreign key "ward_next_fkey" is restored as NOT VALID
UNDROP TABLE
conrelid | convalidated
door | f
ward | f
ward1 | f
ward2 | f
SELECT 4

ALTER TABLE door VALIDATE CONSTRAINT door_id_fkey
----
ERROR 23503: insert or update on table "door" violates foreign key constraint "door_id_fkey"
DETAIL: Key (id)=(2) is not present in table "ward".
