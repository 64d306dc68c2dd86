-- `xmin` as the version of a row, as Entity Framework uses it against lost updates.

SET default_with_xmin = on
----

CREATE TABLE doc (id int PRIMARY KEY, title text, body text, owner int); CREATE TABLE seen (id int, version xid)
----

-- Tells the rows whose versions have changed since its last call.
CREATE FUNCTION changed(source regclass) RETURNS int[] LANGUAGE plpgsql AS $$ DECLARE ids int[]; BEGIN EXECUTE format('SELECT array_agg(id ORDER BY id) FROM %s t WHERE NOT EXISTS (SELECT FROM seen s WHERE s.id = t.id AND s.version = t.xmin)', source) INTO ids; DELETE FROM seen; EXECUTE format('INSERT INTO seen SELECT id, xmin FROM %s', source); RETURN ids; END $$
----

INSERT INTO doc VALUES (1, 'a', repeat('x', 100000)) RETURNING xmin AS first \gset
----

SELECT *, pg_typeof(xmin), xmin = ':first' FROM (SELECT id, title, xmin FROM doc) d WHERE false UNION ALL SELECT id, title, '0', pg_typeof(xmin), xmin = ':first' FROM doc
----

UPDATE doc SET title = 'b' WHERE id = 1 AND xmin = ':first' RETURNING xmin AS second \gset
----

UPDATE doc SET title = 'stale' WHERE id = 1 AND xmin = ':first'
----

DELETE FROM doc WHERE id = 1 AND xmin = ':first'
----

SELECT title, length(body) FROM doc WHERE xmin = ':second'
----

INSERT INTO doc (id) VALUES (2), (3), (4), (5), (6)
----

SELECT changed('doc')
----

-- An update that changes no value makes a version, and a lock makes none.
UPDATE doc SET title = title WHERE id IN (1, 2); SELECT id FROM doc WHERE id = 3 FOR UPDATE
----

SELECT changed('doc')
----

DELETE FROM doc WHERE id = 3; INSERT INTO doc VALUES (3)
----

INSERT INTO doc VALUES (4) ON CONFLICT (id) DO UPDATE SET owner = 1; INSERT INTO doc VALUES (5) ON CONFLICT DO NOTHING
----

MERGE INTO doc USING (VALUES (6), (7)) given (id) ON doc.id = given.id WHEN MATCHED THEN UPDATE SET owner = 2 WHEN NOT MATCHED THEN INSERT VALUES (given.id)
----

BEGIN; UPDATE doc SET title = 'undone'; ROLLBACK
----

SELECT changed('doc')
----

-- Referential actions and triggers write versions too.
CREATE TABLE person (id int PRIMARY KEY); INSERT INTO person VALUES (1), (2); ALTER TABLE doc ADD FOREIGN KEY (owner) REFERENCES person ON DELETE SET NULL ON UPDATE CASCADE
----

DELETE FROM person WHERE id = 1; UPDATE person SET id = 3
----

CREATE FUNCTION retitle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.title := upper(NEW.title); RETURN NEW; END $$; CREATE TRIGGER retitle BEFORE UPDATE ON doc FOR EACH ROW EXECUTE FUNCTION retitle(); UPDATE doc SET title = 'c' WHERE id = 2 RETURNING doc
----

SELECT changed('doc')
----

-- Later DDL keeps the versions, unless it converts the rows.
ALTER TABLE doc ADD late int DEFAULT 7, DROP body; CREATE INDEX ON doc (title); ALTER TABLE doc DROP CONSTRAINT doc_pkey; ALTER TABLE doc ADD PRIMARY KEY (id)
----

SELECT changed('doc')
----

ALTER TABLE doc ALTER late TYPE text USING late * 2
----

SELECT changed('doc')
----

SELECT attname, attnum FROM pg_attribute WHERE attrelid = 'doc'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY 2
----

-- A table without a key, made by a query and filled by COPY.
CREATE TABLE copied AS SELECT 1 AS id
----

COPY copied FROM STDIN
<<
2
----

SELECT count(DISTINCT xmin::text), changed('copied') FROM copied
----

UPDATE copied SET id = id WHERE id = 2
----

SELECT changed('copied')
----

-- Partitions, one of which has its columns in another order.
CREATE TABLE event (id int, kind int) PARTITION BY LIST (kind); CREATE TABLE event1 PARTITION OF event FOR VALUES IN (1); SET default_with_xmin = off; CREATE TABLE event2 (kind int, id int); INSERT INTO event2 VALUES (2, 2), (2, 3); ALTER TABLE event ATTACH PARTITION event2 FOR VALUES IN (2); SET default_with_xmin = on
----

INSERT INTO event VALUES (1, 1) RETURNING xmin AS routed \gset
----

SELECT id, changed('event') FROM event1 WHERE xmin = ':routed'
----

UPDATE event SET kind = 1 WHERE id = 2 RETURNING xmin AS moved \gset
----

SELECT id, changed('event') FROM event WHERE xmin = ':moved'
----

UPDATE event SET id = id WHERE kind = 2
----

SELECT changed('event')
----

-- A view shows it only as a column of its own, which cannot be written.
CREATE VIEW plain AS SELECT id FROM doc; CREATE VIEW versioned AS SELECT id, title, xmin AS version FROM doc
----

SELECT xmin FROM plain
----

SELECT xmin FROM (SELECT * FROM doc) d
----

UPDATE versioned SET version = '5'
----

UPDATE versioned SET title = 'd' WHERE id = 3 RETURNING version AS through \gset
----

SELECT d.id, e.xmin IS NULL FROM doc d LEFT JOIN event e ON false WHERE d.xmin = ':through'
----

UPDATE doc SET xmin = '5'
----

-- Rights on single columns do not show it.
CREATE ROLE clerk; GRANT SELECT (id), INSERT ON doc TO clerk; SET ROLE clerk
----

SELECT count(xmin) FROM doc
----

INSERT INTO doc (id) VALUES (8) RETURNING xmin
----

RESET ROLE
----

-- Quorate only from here on: PostgreSQL has no such option
RESET default_with_xmin
----

CREATE TABLE old (id int PRIMARY KEY); INSERT INTO old VALUES (1), (2)
----

SELECT xmin FROM old
----

ALTER TABLE old SET (xmin = on, fillfactor = 50)
----

SELECT reloptions, changed('old') FROM pg_class WHERE relname = 'old'
----

UPDATE old SET id = id WHERE id = 1
----

SELECT changed('old')
----

-- A row that changes while the option is off does not get its former version back.
ALTER TABLE old RESET (xmin); UPDATE old SET id = id WHERE id = 2
----

ALTER TABLE old SET (xmin)
----

SELECT changed('old')
----

ALTER TABLE old SET (xmin = sometimes)
----

ALTER TABLE doc RESET (xmin)
----

ALTER TABLE event1 RESET (xmin)
----

ALTER TABLE ONLY event RESET (xmin)
----

ALTER TABLE event SET (xmin = off)
----

SELECT xmin FROM event1
----

CREATE TABLE event3 (id int, kind int) WITH (xmin); ALTER TABLE event ATTACH PARTITION event3 DEFAULT
----

ALTER TABLE event SET (xmin)
----

SELECT relname, reloptions FROM pg_class WHERE relname LIKE 'event%' AND relkind IN ('r', 'p') ORDER BY 1
----

ALTER TABLE old ADD CHECK (xmin <> '0')
----

CREATE MATERIALIZED VIEW kept WITH (xmin) AS SELECT 1
----
