-- Publications, with column lists and row filters.
CREATE SCHEMA sales;
CREATE TABLE item (id int PRIMARY KEY, name text, price numeric, doubled numeric GENERATED ALWAYS AS (price * 2) STORED);
CREATE TABLE sales.bill (id int PRIMARY KEY, day date, region varchar(8));
CREATE TABLE sales.line (id int PRIMARY KEY);
CREATE UNLOGGED TABLE scratch (id int PRIMARY KEY);
CREATE VIEW entries AS SELECT pubname, prrelid::regclass::text AS rel, prattrs, pg_get_expr(prqual, prrelid) AS filter
    FROM pg_publication p JOIN pg_publication_rel r ON prpubid = p.oid ORDER BY 1, 2;
CREATE VIEW sent AS SELECT * FROM pg_publication_tables ORDER BY 1, 2, 3;
CREATE PUBLICATION everything FOR ALL TABLES;
CREATE PUBLICATION nothing WITH (publish = '');
CREATE PUBLICATION chosen FOR TABLE ONLY item (name, id) WHERE (price > 10 AND name LIKE 'a%'), sales.bill * WHERE (region = 'north' OR id IN (1, 2))
    WITH (publish = 'Insert, "truncate"');
CREATE PUBLICATION of_sales FOR TABLES IN SCHEMA sales, sales, TABLE sales.bill WHERE (day > '2020-01-01'), item, ONLY (item)
    WITH (publish_via_partition_root)
----

SELECT pubname, puballtables, pubinsert, pubupdate, pubdelete, pubtruncate, pubviaroot FROM pg_publication ORDER BY 1
----

TABLE entries
----

SELECT pubname, pnnspid::regnamespace FROM pg_publication p JOIN pg_publication_namespace ON pnpubid = p.oid
----

-- A table that comes with its schema has no filter.
TABLE sent
----

SELECT relid::regclass, attrs, pg_get_expr(qual, relid) FROM pg_get_publication_tables('chosen') ORDER BY relid
----

SELECT * FROM pg_get_publication_tables('missing')
----

SELECT pg_relation_is_publishable('item'), pg_relation_is_publishable('scratch'), pg_relation_is_publishable('sent'),
    pg_relation_is_publishable('item_pkey'), pg_relation_is_publishable('pg_class'), pg_relation_is_publishable(1)
----

-- The queries of a subscriber.
SELECT DISTINCT (CASE WHEN (array_length(gpt.attrs, 1) = c.relnatts) THEN NULL ELSE gpt.attrs END)
FROM pg_publication p, LATERAL pg_get_publication_tables(p.pubname) gpt, pg_class c
WHERE gpt.relid = 'item'::regclass AND c.oid = gpt.relid AND p.pubname IN ('chosen', 'everything') ORDER BY 1
----

SELECT a.attnum, a.attname, a.atttypid, a.attnum = ANY(i.indkey)
FROM pg_catalog.pg_attribute a LEFT JOIN pg_catalog.pg_index i ON (i.indexrelid = pg_get_replica_identity_index('item'::regclass::oid))
WHERE a.attnum > 0::pg_catalog.int2 AND NOT a.attisdropped AND a.attgenerated = '' AND a.attrelid = 'item'::regclass ORDER BY a.attnum
----

SELECT DISTINCT t.schemaname, t.tablename, t.attnames FROM pg_catalog.pg_publication_tables t WHERE t.pubname IN ('chosen') ORDER BY 1, 2
----

-- Refusals.
CREATE PUBLICATION chosen
----

CREATE PUBLICATION wrong FOR item
----

CREATE PUBLICATION wrong FOR TABLE missing
----

CREATE PUBLICATION wrong FOR TABLE scratch
----

CREATE PUBLICATION wrong FOR TABLE sent
----

CREATE PUBLICATION wrong FOR TABLE pg_class
----

CREATE PUBLICATION wrong FOR TABLE item_pkey
----

CREATE TEMPORARY TABLE own (id int); CREATE PUBLICATION wrong FOR TABLE own
----

CREATE PUBLICATION wrong FOR TABLES IN SCHEMA missing
----

CREATE PUBLICATION wrong FOR TABLES IN SCHEMA pg_catalog
----

CREATE PUBLICATION wrong FOR TABLES IN SCHEMA sales WHERE (true)
----

CREATE PUBLICATION wrong FOR TABLES IN SCHEMA sales, TABLE item (id)
----

CREATE PUBLICATION wrong FOR TABLE item (id, id)
----

CREATE PUBLICATION wrong FOR TABLE item (id, missing)
----

CREATE PUBLICATION wrong FOR TABLE item (id, doubled)
----

CREATE PUBLICATION wrong FOR TABLE item (id), item
----

CREATE PUBLICATION wrong FOR TABLE item, item WHERE (id > 0)
----

CREATE PUBLICATION wrong WITH (publish = 'insert, merge')
----

CREATE PUBLICATION wrong WITH (publish = 'insert', publish = 'delete')
----

CREATE PUBLICATION wrong WITH (publish_via_partition_root = 'perhaps')
----

CREATE PUBLICATION wrong WITH (speed = 1)
----

-- A filter depends on its row alone, and runs no code of a user.
CREATE FUNCTION is_cheap(numeric) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT $1 < 5';
CREATE TYPE mood AS ENUM ('low', 'high'); CREATE DOMAIN amount AS int; CREATE EXTENSION pg_trgm;
CREATE TABLE typed (id int PRIMARY KEY, mood mood, moods mood[], amount amount)
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (is_cheap(price))
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (similarity(name, 'a') > 0.5)
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (price > random())
----

CREATE PUBLICATION wrong FOR TABLE sales.bill WHERE (day > current_date)
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (id IN (SELECT 1))
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (max(id) > 1)
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (item IS NOT NULL)
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (id::amount > 1)
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (tableoid > 1)
----

-- Quorate only: PostgreSQL accepts the name of an object, and makes the entry depend on it.
CREATE PUBLICATION wrong FOR TABLE item WHERE (id = 'typed'::regclass)
----

CREATE PUBLICATION wrong FOR TABLE item WHERE (price)
----

CREATE PUBLICATION wrong FOR TABLE typed WHERE (mood = 'low')
----

CREATE PUBLICATION wrong FOR TABLE typed WHERE (moods IS NULL)
----

CREATE PUBLICATION wrong FOR TABLE typed WHERE (amount > 1)
----

-- ALTER PUBLICATION.
ALTER PUBLICATION nothing ADD TABLE item WHERE (item.id > 1), TABLES IN SCHEMA CURRENT_SCHEMA;
ALTER PUBLICATION nothing SET (publish = 'insert');
ALTER PUBLICATION nothing RENAME TO something;
COMMENT ON PUBLICATION something IS 'for reports';
SELECT pubname, pubinsert, pubupdate, obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname LIKE '%thing' ORDER BY 1
----

ALTER PUBLICATION something ADD TABLE item
----

ALTER PUBLICATION something ADD TABLES IN SCHEMA public
----

ALTER PUBLICATION something ADD TABLE typed (id)
----

ALTER PUBLICATION chosen ADD TABLES IN SCHEMA sales
----

ALTER PUBLICATION something DROP TABLE typed
----

ALTER PUBLICATION something DROP TABLES IN SCHEMA sales
----

ALTER PUBLICATION something DROP TABLE item WHERE (id > 1)
----

ALTER PUBLICATION something RENAME TO chosen
----

ALTER PUBLICATION everything ADD TABLE item
----

ALTER PUBLICATION missing SET (publish = '')
----

-- SET replaces tables and schemas alike.
ALTER PUBLICATION something SET TABLE typed (id, mood), sales.line; ALTER PUBLICATION something DROP TABLE sales.line;
SELECT * FROM sent WHERE pubname = 'something'
----

BEGIN; ALTER PUBLICATION something SET TABLES IN SCHEMA sales; DROP PUBLICATION chosen; ROLLBACK; TABLE entries
----

-- Entries follow renames, and keep their columns.
ALTER TABLE item RENAME price TO cost; ALTER TABLE item RENAME name TO title; ALTER TABLE item RENAME TO article;
SELECT * FROM sent WHERE pubname IN ('chosen', 'something')
----

SELECT pg_describe_object(classid, objid, objsubid), pg_describe_object(refclassid, refobjid, refobjsubid), deptype FROM pg_depend
WHERE classid = 'pg_publication_namespace'::regclass OR objid IN (SELECT oid FROM pg_publication_rel WHERE prrelid = 'typed'::regclass) ORDER BY 1, 2
----

ALTER TABLE typed DROP COLUMN mood
----

ALTER TABLE sales.bill DROP COLUMN region
----

ALTER TABLE sales.bill ALTER region TYPE text
----

ALTER TABLE article ALTER title TYPE varchar
----

ALTER TABLE typed SET UNLOGGED
----

ALTER TABLE typed DROP COLUMN mood CASCADE
----

DROP TABLE article; TRUNCATE sales.bill; TABLE entries
----

DROP SCHEMA sales CASCADE
----

SELECT (SELECT count(*) FROM pg_publication_rel) AS tables, (SELECT count(*) FROM pg_publication_namespace) AS schemas
----

DROP PUBLICATION chosen, missing
----

DROP PUBLICATION IF EXISTS chosen, missing, of_sales, something, everything CASCADE; DROP TABLE typed
----

-- Partitions are sent under their own names, or under that of the highest table in the publication.
CREATE TABLE event (id int PRIMARY KEY, kind text) PARTITION BY RANGE (id);
CREATE TABLE event_low PARTITION OF event FOR VALUES FROM (0) TO (10);
CREATE TABLE event_high PARTITION OF event FOR VALUES FROM (10) TO (30) PARTITION BY RANGE (id);
CREATE TABLE event_teen PARTITION OF event_high FOR VALUES FROM (10) TO (20);
CREATE TABLE vacant (id int PRIMARY KEY) PARTITION BY HASH (id);
CREATE PUBLICATION leaves FOR TABLE event, vacant, event_low WHERE (id > 5);
CREATE PUBLICATION roots FOR TABLE event WHERE (id > 1), vacant, event_low WHERE (id > 5) WITH (publish_via_partition_root = on);
CREATE PUBLICATION middle FOR TABLE event_high (id), event_low WITH (publish_via_partition_root = true);
CREATE PUBLICATION all_leaves FOR ALL TABLES;
CREATE PUBLICATION all_roots FOR ALL TABLES WITH (publish_via_partition_root = 1);
TABLE sent
----

ALTER PUBLICATION leaves SET TABLE event WHERE (id > 1)
----

ALTER PUBLICATION middle SET (publish_via_partition_root = false)
----

ALTER TABLE event DROP COLUMN kind; ALTER TABLE event DETACH PARTITION event_low; SELECT * FROM sent WHERE pubname = 'roots'
----

DROP PUBLICATION leaves, roots, middle, all_leaves, all_roots; DROP TABLE event, event_low, vacant
----

-- Replica identities.
CREATE TABLE part (id int PRIMARY KEY, code text NOT NULL, serial_no int NOT NULL CONSTRAINT later UNIQUE DEFERRABLE, note text UNIQUE);
CREATE UNIQUE INDEX coded ON part (code); CREATE INDEX loose ON part (code);
CREATE UNIQUE INDEX lowered ON part (lower(code)); CREATE UNIQUE INDEX some_codes ON part (code) WHERE id > 0;
CREATE TABLE log (at int, line text);
CREATE VIEW identities AS SELECT relname, relreplident, pg_get_replica_identity_index(c.oid)::text AS index,
    ARRAY(SELECT indexrelid::regclass::text FROM pg_index WHERE indrelid = c.oid AND indisreplident) AS marked
    FROM pg_class c WHERE relname IN ('part', 'log', 'twin') ORDER BY 1;
TABLE identities
----

ALTER TABLE part REPLICA IDENTITY USING INDEX coded; ALTER TABLE log REPLICA IDENTITY FULL; TABLE identities
----

-- The mark stays with the index, and no copy gets it.
ALTER INDEX coded RENAME TO by_code; TRUNCATE part; ALTER TABLE part ALTER id TYPE bigint; REINDEX INDEX by_code;
CREATE TABLE twin (LIKE part INCLUDING ALL); TABLE identities
----

REINDEX INDEX CONCURRENTLY by_code
----

TABLE identities
----

ALTER TABLE part ALTER code DROP NOT NULL
----

ALTER TABLE part REPLICA IDENTITY USING INDEX loose
----

ALTER TABLE part REPLICA IDENTITY USING INDEX later
----

ALTER TABLE part REPLICA IDENTITY USING INDEX lowered
----

ALTER TABLE part REPLICA IDENTITY USING INDEX some_codes
----

ALTER TABLE part REPLICA IDENTITY USING INDEX part_note_key
----

ALTER TABLE part REPLICA IDENTITY USING INDEX twin_pkey
----

ALTER TABLE part REPLICA IDENTITY USING INDEX missing
----

DROP INDEX by_code; ALTER TABLE twin REPLICA IDENTITY NOTHING;
ALTER TABLE log REPLICA IDENTITY USING INDEX timed, ALTER at SET NOT NULL, ADD CONSTRAINT timed UNIQUE (at); TABLE identities
----

ALTER TABLE log REPLICA IDENTITY DEFAULT; ALTER TABLE part REPLICA IDENTITY DEFAULT;
CREATE PUBLICATION inserts FOR TABLE log, twin, part (code) WITH (publish = 'insert'); TABLE identities
----

-- differs: a table whose rows a publication could not name has the identity FULL.
ALTER PUBLICATION inserts SET (publish = 'insert, update'); TABLE identities
----

-- differs: so the write is not refused.
UPDATE log SET line = ''
----

ALTER PUBLICATION inserts SET TABLE part (code, id); TABLE identities
----

-- Rights.
CREATE ROLE ann; CREATE ROLE bob; ALTER TABLE log OWNER TO ann; GRANT bob TO ann; SET ROLE ann
----

CREATE PUBLICATION anns
----

RESET ROLE; DO $$ BEGIN EXECUTE format('GRANT CREATE ON DATABASE %I TO ann', current_database()); END $$; SET ROLE ann
----

CREATE PUBLICATION anns FOR ALL TABLES
----

CREATE PUBLICATION anns FOR TABLES IN SCHEMA public
----

CREATE PUBLICATION anns FOR TABLE log, part
----

CREATE PUBLICATION anns FOR TABLE log WITH (publish = 'insert'); SELECT pubname, pubowner::regrole FROM pg_publication WHERE pubname = 'anns'
----

ALTER PUBLICATION anns ADD TABLE part
----

ALTER PUBLICATION anns SET TABLES IN SCHEMA public
----

ALTER PUBLICATION inserts ADD TABLE log
----

ALTER PUBLICATION inserts RENAME TO mine
----

ALTER PUBLICATION inserts OWNER TO ann
----

COMMENT ON PUBLICATION inserts IS 'mine'
----

DROP PUBLICATION IF EXISTS inserts
----

-- A new owner needs CREATE on the database.
ALTER PUBLICATION anns OWNER TO bob
----

RESET ROLE; ALTER PUBLICATION anns OWNER TO bob
----

DROP ROLE bob
----

REASSIGN OWNED BY bob TO ann; DROP ROLE bob; DROP OWNED BY ann; DROP ROLE ann; SELECT pubname FROM pg_publication
----

DROP TABLE part
----

-- Quorate only: UNDROP. Subscribers have kept the rows, so the table does not return to its publications.
UNDROP TABLE part; TABLE entries
----
