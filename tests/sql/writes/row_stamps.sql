-- `xmin` as the version of a row, as Entity Framework uses it against lost updates.

SET default_with_xmin = on
----
SET

CREATE TABLE doc (id int PRIMARY KEY, title text, body text, owner int); CREATE TABLE seen (id int, version xid)
----
CREATE TABLE
CREATE TABLE

-- Tells the rows whose versions have changed since its last call.
CREATE FUNCTION changed(source regclass) RETURNS int[] LANGUAGE plpgsql AS $$ DECLARE ids int[]; BEGIN EXECUTE format('SELECT array_agg(id ORDER BY id) FROM %s t WHERE NOT EXISTS (SELECT FROM seen s WHERE s.id = t.id AND s.version = t.xmin)', source) INTO ids; DELETE FROM seen; EXECUTE format('INSERT INTO seen SELECT id, xmin FROM %s', source); RETURN ids; END $$
----
CREATE FUNCTION

INSERT INTO doc VALUES (1, 'a', repeat('x', 100000)) RETURNING xmin \gset
----

SELECT id, pg_typeof(xmin), xmin::text::bigint = :id FROM doc
----
id | pg_typeof | ?column?
1 | xid | t
SELECT 1

UPDATE doc SET title = 'b' WHERE id = 1 AND xmin::text::bigint = :id
----
UPDATE 1

UPDATE doc SET title = 'stale' WHERE id = 1 AND xmin::text::bigint = :id
----
UPDATE 0

DELETE FROM doc WHERE id = 1 AND xmin::text::bigint = :id
----
DELETE 0

UPDATE doc SET owner = NULL WHERE id = 1 RETURNING xmin \gset
----

SELECT title, length(body) FROM doc WHERE xmin::text::bigint = :id
----
title | length
b | 100000
SELECT 1

INSERT INTO doc (id) VALUES (2), (3), (4), (5), (6)
----
INSERT 0 5

SELECT changed('doc')
----
changed
{1,2,3,4,5,6}
SELECT 1

-- An update that changes no value makes a version, and a lock makes none.
UPDATE doc SET title = title WHERE id IN (1, 2); SELECT id FROM doc WHERE id = 3 FOR UPDATE
----
UPDATE 2
id
3
SELECT 1

SELECT changed('doc')
----
changed
{1,2}
SELECT 1

DELETE FROM doc WHERE id = 3; INSERT INTO doc VALUES (3)
----
DELETE 1
INSERT 0 1

INSERT INTO doc VALUES (4) ON CONFLICT (id) DO UPDATE SET owner = 1; INSERT INTO doc VALUES (5) ON CONFLICT DO NOTHING
----
INSERT 0 1
INSERT 0 0

MERGE INTO doc USING (VALUES (6), (7)) given (id) ON doc.id = given.id WHEN MATCHED THEN UPDATE SET owner = 2 WHEN NOT MATCHED THEN INSERT VALUES (given.id)
----
MERGE 2

BEGIN; UPDATE doc SET title = 'undone'; ROLLBACK
----
BEGIN
UPDATE 7
ROLLBACK

SELECT changed('doc')
----
changed
{3,4,6,7}
SELECT 1

-- Referential actions and triggers write versions too.
CREATE TABLE person (id int PRIMARY KEY); INSERT INTO person VALUES (1), (2); ALTER TABLE doc ADD FOREIGN KEY (owner) REFERENCES person ON DELETE SET NULL ON UPDATE CASCADE
----
CREATE TABLE
INSERT 0 2
ALTER TABLE

DELETE FROM person WHERE id = 1; UPDATE person SET id = 3
----
DELETE 1
UPDATE 1

CREATE FUNCTION retitle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.title := upper(NEW.title); RETURN NEW; END $$; CREATE TRIGGER retitle BEFORE UPDATE ON doc FOR EACH ROW EXECUTE FUNCTION retitle(); UPDATE doc SET title = 'c' WHERE id = 2 RETURNING doc
----
CREATE FUNCTION
CREATE TRIGGER
doc
(2,C,,)
UPDATE 1

SELECT changed('doc')
----
changed
{2,4,6}
SELECT 1

-- Later DDL keeps the versions, unless it converts the rows.
ALTER TABLE doc ADD late int DEFAULT 7, DROP body; CREATE INDEX ON doc (title); ALTER TABLE doc DROP CONSTRAINT doc_pkey; ALTER TABLE doc ADD PRIMARY KEY (id)
----
ALTER TABLE
CREATE INDEX
ALTER TABLE
ALTER TABLE

SELECT changed('doc')
----
changed
NULL
SELECT 1

ALTER TABLE doc ALTER late TYPE text USING late * 2
----
ALTER TABLE

SELECT changed('doc')
----
changed
{1,2,3,4,5,6,7}
SELECT 1

SELECT attname, attnum FROM pg_attribute WHERE attrelid = 'doc'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY 2
----
attname | attnum
id | 1
title | 2
owner | 4
late | 5
SELECT 4

-- A table without a key, made by a query and filled by COPY.
CREATE TABLE copied AS SELECT 1 AS id
----
SELECT 1

COPY copied FROM STDIN
<<
2
----
COPY 1

SELECT count(DISTINCT xmin::text), changed('copied') FROM copied
----
count | changed
2 | {1,2}
SELECT 1

UPDATE copied SET id = id WHERE id = 2
----
UPDATE 1

SELECT changed('copied')
----
changed
{2}
SELECT 1

-- Partitions, one of which has its columns in another order.
CREATE TABLE event (id int, kind int) PARTITION BY LIST (kind); CREATE TABLE event1 PARTITION OF event FOR VALUES IN (1); SET default_with_xmin = off; CREATE TABLE event2 (kind int, id int); INSERT INTO event2 VALUES (2, 2), (2, 3); ALTER TABLE event ATTACH PARTITION event2 FOR VALUES IN (2); SET default_with_xmin = on
----
CREATE TABLE
CREATE TABLE
SET
CREATE TABLE
INSERT 0 2
ALTER TABLE
SET

INSERT INTO event VALUES (1, 1)
----
INSERT 0 1

SELECT changed('event')
----
changed
{1,2,3}
SELECT 1

UPDATE event SET kind = 1 WHERE id = 2
----
UPDATE 1

SELECT changed('event')
----
changed
{2}
SELECT 1

UPDATE event SET id = id WHERE kind = 2
----
UPDATE 1

SELECT changed('event')
----
changed
{3}
SELECT 1

-- A view shows it only as a column of its own, which cannot be written.
CREATE VIEW plain AS SELECT id FROM doc; CREATE VIEW versioned AS SELECT id, title, xmin AS version FROM doc
----
CREATE VIEW
CREATE VIEW

SELECT xmin FROM plain
----
ERROR 42703: column "xmin" does not exist
POSITION: 8

SELECT xmin FROM (SELECT * FROM doc) d
----
ERROR 42703: column "xmin" does not exist
POSITION: 8

UPDATE versioned SET version = '5'
----
ERROR 0A000: cannot update column "version" of view "versioned"
POSITION: 22
DETAIL: View columns that are not columns of their base relation are not updatable.

UPDATE versioned SET title = 'd' WHERE id = 3 RETURNING version \gset
----

SELECT d.id, e.xmin IS NULL FROM doc d LEFT JOIN event e ON false WHERE d.xmin::text::bigint = :id
----
id | ?column?
3 | t
SELECT 1

-- Rights on other columns do not show it.
CREATE ROLE clerk; GRANT SELECT (id), INSERT ON doc TO clerk; SET ROLE clerk
----
CREATE ROLE
GRANT
SET

SELECT count(xmin) FROM doc
----
ERROR 42501: permission denied for table doc

INSERT INTO doc (id) VALUES (8) RETURNING xmin
----
ERROR 42501: permission denied for table doc

RESET ROLE; GRANT SELECT (xmin) ON doc TO clerk; SET ROLE clerk
----
RESET
GRANT
SET

INSERT INTO doc (id) VALUES (8) RETURNING id, xmin IS NULL AS lacks
----
id | lacks
8 | f
INSERT 0 1

SELECT attname, attnum, attacl IS NULL AS plain, has_column_privilege(attrelid, attnum, 'SELECT') AS by_number,
  has_column_privilege('doc', 'xmin', 'SELECT') AS by_name
FROM pg_attribute WHERE attrelid = 'doc'::regclass AND attname = 'xmin'
----
attname | attnum | plain | by_number | by_name
xmin | -2 | f | t | t
SELECT 1

-- The right on it is none on "any column".
RESET ROLE; DELETE FROM doc WHERE id = 8; REVOKE SELECT (id) ON doc FROM clerk; SET ROLE clerk
----
RESET
DELETE 1
REVOKE
SET

SELECT count(*) FROM doc
----
ERROR 42501: permission denied for table doc

RESET ROLE
----
RESET

-- Quorate only from here on: PostgreSQL has no such option
RESET default_with_xmin
----
RESET

UPDATE event SET kind = 2 WHERE id = 2 RETURNING xmin \gset
----

SELECT id FROM event2 WHERE xmin::text::bigint = :id
----
id
2
SELECT 1

CREATE TABLE old (id int PRIMARY KEY); INSERT INTO old VALUES (1), (2)
----
CREATE TABLE
INSERT 0 2

SELECT xmin FROM old
----
ERROR 0A000: table "old" does not keep the system column "xmin"
POSITION: 8
HINT: Run ALTER TABLE public.old SET (xmin = on). New tables keep it while the setting default_with_xmin is on.

ALTER TABLE old SET (xmin = on, fillfactor = 50)
----
ALTER TABLE

SELECT reloptions, changed('old') FROM pg_class WHERE relname = 'old'
----
reloptions | changed
{fillfactor=50,xmin=on} | {1,2}
SELECT 1

UPDATE old SET id = id WHERE id = 1
----
UPDATE 1

SELECT changed('old')
----
changed
{1}
SELECT 1

-- A row that changes while the option is off does not get its former version back.
ALTER TABLE old RESET (xmin); UPDATE old SET id = id WHERE id = 2
----
ALTER TABLE
UPDATE 1

ALTER TABLE old SET (xmin)
----
ALTER TABLE

SELECT changed('old')
----
changed
{2}
SELECT 1

-- An undo makes versions, and these do not keep it from undoing an earlier transaction.
UPDATE doc SET title = 'e' WHERE id = 1
----
UPDATE 1

SELECT quorate.last_commit_id() \gset
----

UPDATE doc SET title = 'f' WHERE id = 1
----
UPDATE 1

UNDO LAST TRANSACTION
----
UNDO 1

UNDO TRANSACTION :id
----
UNDO 1

SELECT title FROM doc WHERE id = 1
----
title
b
SELECT 1

ALTER TABLE old SET (xmin = sometimes)
----
ERROR 22023: invalid value for boolean option "xmin": sometimes

ALTER TABLE doc RESET (xmin)
----
ERROR 2BP01: cannot drop column xmin of table doc because other objects depend on it
DETAIL: view versioned depends on column xmin of table doc
HINT: Drop those objects first.

ALTER TABLE event1 RESET (xmin)
----
ERROR 42P16: partition "event1" has the option xmin of its parent
HINT: Change it in "event".

ALTER TABLE ONLY event RESET (xmin)
----
ERROR 42P16: column must be changed in the partitions too
HINT: Leave ONLY out.

ALTER TABLE event SET (xmin = off)
----
ALTER TABLE

SELECT xmin FROM event1
----
ERROR 0A000: table "event1" does not keep the system column "xmin"
POSITION: 8
HINT: Run ALTER TABLE public.event SET (xmin = on). New tables keep it while the setting default_with_xmin is on.

CREATE TABLE event3 (id int, kind int) WITH (xmin); ALTER TABLE event ATTACH PARTITION event3 DEFAULT
----
CREATE TABLE
NOTICE: "event3" loses the option xmin, which "event" does not have
ALTER TABLE

ALTER TABLE event SET (xmin)
----
ALTER TABLE

SELECT relname, reloptions FROM pg_class WHERE relname LIKE 'event%' AND relkind IN ('r', 'p') ORDER BY 1
----
relname | reloptions
event | {xmin=on}
event1 | {xmin=on}
event2 | {xmin=on}
event3 | {xmin=on}
SELECT 4

ALTER TABLE old ADD CHECK (xmin <> '0')
----
ERROR 0A000: the system column "xmin" is not supported
POSITION: 28
HINT: Read it in the statement itself.

CREATE MATERIALIZED VIEW kept WITH (xmin) AS SELECT 1
----
ERROR 22023: unrecognized parameter "xmin"

-- No column may hide the stamps.
ALTER TABLE old ADD xmin int
----
ERROR 42701: column name "xmin" conflicts with a system column name
HINT: Give the column another name, or leave the table without the option xmin.

ALTER TABLE old RENAME id TO xmin
----
ERROR 42701: column name "xmin" conflicts with a system column name
HINT: Give the column another name, or leave the table without the option xmin.

CREATE TABLE extent (xmin real, xmax real) WITH (xmin)
----
ERROR 42701: column name "xmin" conflicts with a system column name
HINT: Give the column another name, or leave the table without the option xmin.

CREATE TABLE extent (xmin real, xmax real) WITH (xmin = off)
----
CREATE TABLE

ALTER TABLE extent SET (xmin)
----
ERROR 42701: column name "xmin" conflicts with a system column name
HINT: Give the column another name, or leave the table without the option xmin.

-- A stamp has no age, and no value before its row is written.
SELECT count(*) FROM old WHERE age(xmin) < 1000
----
ERROR 0A000: age(xmin) of a row in a user's table is not supported
POSITION: 32
HINT: The xmin of a row is a version, which can only be compared for equality. Keep the time of a change in a column.

SELECT age(version) FROM (SELECT version FROM versioned) v
----
ERROR 0A000: age(xmin) of a row in a user's table is not supported
POSITION: 8
HINT: The xmin of a row is a version, which can only be compared for equality. Keep the time of a change in a column.

COPY old (id) FROM STDIN WHERE xmin <> '0'
<<
100
----
ERROR 42P10: system columns are not supported in COPY FROM WHERE conditions
DETAIL: Column "xmin" is a system column.
