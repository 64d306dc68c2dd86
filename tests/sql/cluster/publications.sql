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
CREATE SCHEMA
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE VIEW
CREATE VIEW
CREATE PUBLICATION
CREATE PUBLICATION
CREATE PUBLICATION
CREATE PUBLICATION

SELECT pubname, puballtables, pubinsert, pubupdate, pubdelete, pubtruncate, pubviaroot FROM pg_publication ORDER BY 1
----
pubname | puballtables | pubinsert | pubupdate | pubdelete | pubtruncate | pubviaroot
chosen | f | t | f | f | t | f
everything | t | t | t | t | t | f
nothing | f | f | f | f | f | f
of_sales | f | t | t | t | t | t
SELECT 4

TABLE entries
----
pubname | rel | prattrs | filter
chosen | item | 1 2 | ((price > (10)::numeric) AND (name ~~ 'a%'::text))
chosen | sales.bill | NULL | (((region)::text = 'north'::text) OR (id = ANY (ARRAY[1, 2])))
of_sales | item | NULL | NULL
of_sales | sales.bill | NULL | (day > '2020-01-01'::date)
SELECT 4

SELECT pubname, pnnspid::regnamespace FROM pg_publication p JOIN pg_publication_namespace ON pnpubid = p.oid
----
pubname | pnnspid
of_sales | sales
SELECT 1

-- A table that comes with its schema has no filter.
TABLE sent
----
pubname | schemaname | tablename | attnames | rowfilter
chosen | public | item | {id,name} | ((price > (10)::numeric) AND (name ~~ 'a%'::text))
chosen | sales | bill | {id,day,region} | (((region)::text = 'north'::text) OR (id = ANY (ARRAY[1, 2])))
everything | public | item | {id,name,price,doubled} | NULL
everything | sales | bill | {id,day,region} | NULL
everything | sales | line | {id} | NULL
of_sales | public | item | {id,name,price,doubled} | NULL
of_sales | sales | bill | {id,day,region} | NULL
of_sales | sales | line | {id} | NULL
SELECT 8

SELECT relid::regclass, attrs, pg_get_expr(qual, relid) FROM pg_get_publication_tables('chosen') ORDER BY relid
----
relid | attrs | pg_get_expr
item | 1 2 | ((price > (10)::numeric) AND (name ~~ 'a%'::text))
sales.bill | NULL | (((region)::text = 'north'::text) OR (id = ANY (ARRAY[1, 2])))
SELECT 2

SELECT * FROM pg_get_publication_tables('missing')
----
ERROR 42704: publication "missing" does not exist

SELECT pg_relation_is_publishable('item'), pg_relation_is_publishable('scratch'), pg_relation_is_publishable('sent'),
    pg_relation_is_publishable('item_pkey'), pg_relation_is_publishable('pg_class'), pg_relation_is_publishable(1)
----
pg_relation_is_publishable | pg_relation_is_publishable | pg_relation_is_publishable | pg_relation_is_publishable | pg_relation_is_publishable | pg_relation_is_publishable
t | f | f | f | f | NULL
SELECT 1

-- The queries of a subscriber.
SELECT DISTINCT (CASE WHEN (array_length(gpt.attrs, 1) = c.relnatts) THEN NULL ELSE gpt.attrs END)
FROM pg_publication p, LATERAL pg_get_publication_tables(p.pubname) gpt, pg_class c
WHERE gpt.relid = 'item'::regclass AND c.oid = gpt.relid AND p.pubname IN ('chosen', 'everything') ORDER BY 1
----
attrs
1 2
NULL
SELECT 2

SELECT a.attnum, a.attname, a.atttypid, a.attnum = ANY(i.indkey)
FROM pg_catalog.pg_attribute a LEFT JOIN pg_catalog.pg_index i ON (i.indexrelid = pg_get_replica_identity_index('item'::regclass::oid))
WHERE a.attnum > 0::pg_catalog.int2 AND NOT a.attisdropped AND a.attgenerated = '' AND a.attrelid = 'item'::regclass ORDER BY a.attnum
----
attnum | attname | atttypid | ?column?
1 | id | 23 | t
2 | name | 25 | f
3 | price | 1700 | f
SELECT 3

SELECT DISTINCT t.schemaname, t.tablename, t.attnames FROM pg_catalog.pg_publication_tables t WHERE t.pubname IN ('chosen') ORDER BY 1, 2
----
schemaname | tablename | attnames
public | item | {id,name}
sales | bill | {id,day,region}
SELECT 2

-- Refusals.
CREATE PUBLICATION chosen
----
ERROR 42710: publication "chosen" already exists

CREATE PUBLICATION wrong FOR item
----
ERROR 42601: invalid publication object list
HINT: Begin it with TABLE or TABLES IN SCHEMA.

CREATE PUBLICATION wrong FOR TABLE missing
----
ERROR 42P01: relation "missing" does not exist
POSITION: 36

CREATE PUBLICATION wrong FOR TABLE scratch
----
ERROR 22023: cannot add relation "scratch" to publication
POSITION: 36
DETAIL: This operation is not supported for unlogged tables.

CREATE PUBLICATION wrong FOR TABLE sent
----
ERROR 22023: cannot add relation "sent" to publication
POSITION: 36
DETAIL: This operation is not supported for views.

CREATE PUBLICATION wrong FOR TABLE pg_class
----
ERROR 22023: cannot add relation "pg_class" to publication
POSITION: 36
DETAIL: This operation is not supported for system tables.

CREATE PUBLICATION wrong FOR TABLE item_pkey
----
ERROR 42809: "item_pkey" is an index
POSITION: 36

CREATE TEMPORARY TABLE own (id int); CREATE PUBLICATION wrong FOR TABLE own
----
CREATE TABLE
ERROR 22023: cannot add relation "own" to publication
POSITION: 73
DETAIL: This operation is not supported for temporary tables.

CREATE PUBLICATION wrong FOR TABLES IN SCHEMA missing
----
ERROR 3F000: schema "missing" does not exist

CREATE PUBLICATION wrong FOR TABLES IN SCHEMA pg_catalog
----
ERROR 22023: cannot add schema "pg_catalog" to publication
DETAIL: This operation is not supported for system and temporary schemas.

CREATE PUBLICATION wrong FOR TABLES IN SCHEMA sales WHERE (true)
----
ERROR 42601: syntax error at or near "WHERE"
POSITION: 53

CREATE PUBLICATION wrong FOR TABLES IN SCHEMA sales, TABLE item (id)
----
ERROR 22023: cannot use column list for relation "item" in publication "wrong"
DETAIL: A publication with FOR TABLES IN SCHEMA can have no column lists.

CREATE PUBLICATION wrong FOR TABLE item (id, id)
----
ERROR 42710: duplicate column "id" in publication column list
POSITION: 46

CREATE PUBLICATION wrong FOR TABLE item (id, missing)
----
ERROR 42703: column "missing" of relation "item" does not exist
POSITION: 46

CREATE PUBLICATION wrong FOR TABLE item (id, doubled)
----
ERROR 42P10: cannot use generated column "doubled" in publication column list
POSITION: 46

CREATE PUBLICATION wrong FOR TABLE item (id), item
----
ERROR 42710: conflicting or redundant column lists for table "item"
POSITION: 47

CREATE PUBLICATION wrong FOR TABLE item, item WHERE (id > 0)
----
ERROR 42710: conflicting or redundant WHERE clauses for table "item"
POSITION: 42

CREATE PUBLICATION wrong WITH (publish = 'insert, merge')
----
ERROR 42601: unrecognized value for publication option "publish": "merge"

CREATE PUBLICATION wrong WITH (publish = 'insert', publish = 'delete')
----
ERROR 42601: conflicting or redundant options

CREATE PUBLICATION wrong WITH (publish_via_partition_root = 'perhaps')
----
ERROR 42601: publish_via_partition_root requires a Boolean value

CREATE PUBLICATION wrong WITH (speed = 1)
----
ERROR 42601: unrecognized publication parameter: "speed"

-- A filter depends on its row alone, and runs no code of a user.
CREATE FUNCTION is_cheap(numeric) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT $1 < 5';
CREATE TYPE mood AS ENUM ('low', 'high'); CREATE DOMAIN amount AS int; CREATE EXTENSION pg_trgm;
CREATE TABLE typed (id int PRIMARY KEY, mood mood, moods mood[], amount amount)
----
CREATE FUNCTION
CREATE TYPE
CREATE DOMAIN
CREATE EXTENSION
CREATE TABLE

CREATE PUBLICATION wrong FOR TABLE item WHERE (is_cheap(price))
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 48
DETAIL: Functions, types and collations of users and extensions are not allowed, nor are names of objects.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE item WHERE (similarity(name, 'a') > 0.5)
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 48
DETAIL: Functions, types and collations of users and extensions are not allowed, nor are names of objects.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE item WHERE (price > random())
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 48
DETAIL: Only immutable functions are allowed.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE sales.bill WHERE (day > current_date)
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 54
DETAIL: Only immutable functions are allowed.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE item WHERE (id IN (SELECT 1))
----
ERROR 0A000: subqueries are not supported here
HINT: Query first, and pass the value; or use UPDATE ... FROM.

CREATE PUBLICATION wrong FOR TABLE item WHERE (max(id) > 1)
----
ERROR 42803: aggregate functions are not allowed in publication WHERE expressions
POSITION: 48

CREATE PUBLICATION wrong FOR TABLE item WHERE (item IS NOT NULL)
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 48
DETAIL: Functions, types and collations of users and extensions are not allowed, nor are names of objects.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE item WHERE (id::amount > 1)
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 48
DETAIL: Functions, types and collations of users and extensions are not allowed, nor are names of objects.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE item WHERE (tableoid > 1)
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 48
DETAIL: System columns are not allowed.
HINT: Filter on a column that holds the answer.

-- Quorate only: PostgreSQL accepts the name of an object, and makes the entry depend on it.
CREATE PUBLICATION wrong FOR TABLE item WHERE (id = 'typed'::regclass)
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 48
DETAIL: Functions, types and collations of users and extensions are not allowed, nor are names of objects.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE item WHERE (price)
----
ERROR 42804: argument of WHERE must be type boolean, not type numeric
POSITION: 48

CREATE PUBLICATION wrong FOR TABLE typed WHERE (mood = 'low')
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 49
DETAIL: Functions, types and collations of users and extensions are not allowed, nor are names of objects.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE typed WHERE (moods IS NULL)
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 49
DETAIL: Functions, types and collations of users and extensions are not allowed, nor are names of objects.
HINT: Filter on a column that holds the answer.

CREATE PUBLICATION wrong FOR TABLE typed WHERE (amount > 1)
----
ERROR 0A000: invalid publication WHERE expression
POSITION: 49
DETAIL: Functions, types and collations of users and extensions are not allowed, nor are names of objects.
HINT: Filter on a column that holds the answer.

-- ALTER PUBLICATION.
ALTER PUBLICATION nothing ADD TABLE item WHERE (item.id > 1), TABLES IN SCHEMA CURRENT_SCHEMA;
ALTER PUBLICATION nothing SET (publish = 'insert');
ALTER PUBLICATION nothing RENAME TO something;
COMMENT ON PUBLICATION something IS 'for reports';
SELECT pubname, pubinsert, pubupdate, obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname LIKE '%thing' ORDER BY 1
----
ALTER PUBLICATION
ALTER PUBLICATION
ALTER PUBLICATION
COMMENT
pubname | pubinsert | pubupdate | obj_description
everything | t | t | NULL
something | t | f | for reports
SELECT 2

ALTER PUBLICATION something ADD TABLE item
----
ERROR 42710: relation "item" is already member of publication "something"

ALTER PUBLICATION something ADD TABLES IN SCHEMA public
----
ERROR 42710: schema "public" is already member of publication "something"

ALTER PUBLICATION something ADD TABLE typed (id)
----
ERROR 22023: cannot use column list for relation "typed" in publication "something"
DETAIL: A publication with FOR TABLES IN SCHEMA can have no column lists.

ALTER PUBLICATION chosen ADD TABLES IN SCHEMA sales
----
ERROR 22023: cannot use column list for relation "item" in publication "chosen"
DETAIL: A publication with FOR TABLES IN SCHEMA can have no column lists.

ALTER PUBLICATION something DROP TABLE typed
----
ERROR 42704: relation "typed" is not part of the publication

ALTER PUBLICATION something DROP TABLES IN SCHEMA sales
----
ERROR 42704: tables from schema "sales" are not part of the publication

ALTER PUBLICATION something DROP TABLE item WHERE (id > 1)
----
ERROR 42601: a table is removed from a publication without a column list or a WHERE clause

ALTER PUBLICATION something RENAME TO chosen
----
ERROR 42710: publication "chosen" already exists

ALTER PUBLICATION everything ADD TABLE item
----
ERROR 55000: publication "everything" is defined as FOR ALL TABLES
DETAIL: It has no list of tables and schemas that could be changed.

ALTER PUBLICATION missing SET (publish = '')
----
ERROR 42704: publication "missing" does not exist

-- SET replaces tables and schemas alike.
ALTER PUBLICATION something SET TABLE typed (id, mood), sales.line; ALTER PUBLICATION something DROP TABLE sales.line;
SELECT * FROM sent WHERE pubname = 'something'
----
ALTER PUBLICATION
ALTER PUBLICATION
pubname | schemaname | tablename | attnames | rowfilter
something | public | typed | {id,mood} | NULL
SELECT 1

BEGIN; ALTER PUBLICATION something SET TABLES IN SCHEMA sales; DROP PUBLICATION chosen; ROLLBACK; TABLE entries
----
BEGIN
ALTER PUBLICATION
DROP PUBLICATION
ROLLBACK
pubname | rel | prattrs | filter
chosen | item | 1 2 | ((price > (10)::numeric) AND (name ~~ 'a%'::text))
chosen | sales.bill | NULL | (((region)::text = 'north'::text) OR (id = ANY (ARRAY[1, 2])))
of_sales | item | NULL | NULL
of_sales | sales.bill | NULL | (day > '2020-01-01'::date)
something | typed | 1 2 | NULL
SELECT 5

-- Entries follow renames, and keep their columns.
ALTER TABLE item RENAME price TO cost; ALTER TABLE item RENAME name TO title; ALTER TABLE item RENAME TO article;
SELECT * FROM sent WHERE pubname IN ('chosen', 'something')
----
ALTER TABLE
ALTER TABLE
ALTER TABLE
pubname | schemaname | tablename | attnames | rowfilter
chosen | public | article | {id,title} | ((cost > (10)::numeric) AND (title ~~ 'a%'::text))
chosen | sales | bill | {id,day,region} | (((region)::text = 'north'::text) OR (id = ANY (ARRAY[1, 2])))
something | public | typed | {id,mood} | NULL
SELECT 3

SELECT pg_describe_object(classid, objid, objsubid), pg_describe_object(refclassid, refobjid, refobjsubid), deptype FROM pg_depend
WHERE classid = 'pg_publication_namespace'::regclass OR objid IN (SELECT oid FROM pg_publication_rel WHERE prrelid = 'typed'::regclass) ORDER BY 1, 2
----
pg_describe_object | pg_describe_object | deptype
publication of schema sales in publication of_sales | publication of_sales | a
publication of schema sales in publication of_sales | schema sales | a
publication of table typed in publication something | column id of table typed | n
publication of table typed in publication something | column mood of table typed | n
publication of table typed in publication something | publication something | a
publication of table typed in publication something | table typed | a
SELECT 6

ALTER TABLE typed DROP COLUMN mood
----
ERROR 2BP01: cannot drop column mood of table typed because other objects depend on it
DETAIL: publication of table typed in publication something depends on column mood of table typed
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE sales.bill DROP COLUMN region
----
ERROR 2BP01: cannot drop column region of table sales.bill because other objects depend on it
DETAIL: publication of table sales.bill in publication chosen depends on column region of table sales.bill
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE sales.bill ALTER region TYPE text
----
ERROR 0A000: cannot alter type of a column used by a publication
DETAIL: publication of table sales.bill in publication chosen depends on column region of table sales.bill
HINT: Take the table out of the publication, and add it again in the same transaction.

ALTER TABLE article ALTER title TYPE varchar
----
ERROR 0A000: cannot alter type of a column used by a publication
DETAIL: publication of table article in publication chosen depends on column title of table article
HINT: Take the table out of the publication, and add it again in the same transaction.

ALTER TABLE typed SET UNLOGGED
----
ERROR 55000: cannot change table "typed" to unlogged because it is part of a publication
DETAIL: Unlogged relations cannot be replicated.

ALTER TABLE typed DROP COLUMN mood CASCADE
----
NOTICE: drop cascades to publication of table typed in publication something
ALTER TABLE

DROP TABLE article; TRUNCATE sales.bill; TABLE entries
----
DROP TABLE
TRUNCATE TABLE
pubname | rel | prattrs | filter
chosen | sales.bill | NULL | (((region)::text = 'north'::text) OR (id = ANY (ARRAY[1, 2])))
of_sales | sales.bill | NULL | (day > '2020-01-01'::date)
SELECT 2

DROP SCHEMA sales CASCADE
----
NOTICE: drop cascades to 2 other objects
DROP SCHEMA

SELECT (SELECT count(*) FROM pg_publication_rel) AS tables, (SELECT count(*) FROM pg_publication_namespace) AS schemas
----
tables | schemas
0 | 0
SELECT 1

DROP PUBLICATION chosen, missing
----
ERROR 42704: publication "missing" does not exist

DROP PUBLICATION IF EXISTS chosen, missing, of_sales, something, everything CASCADE; DROP TABLE typed
----
NOTICE: publication "missing" does not exist, skipping
DROP PUBLICATION
DROP TABLE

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
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE PUBLICATION
CREATE PUBLICATION
CREATE PUBLICATION
CREATE PUBLICATION
CREATE PUBLICATION
pubname | schemaname | tablename | attnames | rowfilter
all_leaves | public | event_low | {id,kind} | NULL
all_leaves | public | event_teen | {id,kind} | NULL
all_roots | public | event | {id,kind} | NULL
all_roots | public | vacant | {id} | NULL
leaves | public | event_low | {id,kind} | (id > 5)
leaves | public | event_teen | {id,kind} | NULL
middle | public | event_high | {id} | NULL
middle | public | event_low | {id,kind} | NULL
roots | public | event | {id,kind} | (id > 1)
roots | public | vacant | {id} | NULL
SELECT 10

ALTER PUBLICATION leaves SET TABLE event WHERE (id > 1)
----
ERROR 22023: cannot use WHERE clause for relation "event" in publication "leaves"
DETAIL: The table is partitioned, and publish_via_partition_root is false.

ALTER PUBLICATION middle SET (publish_via_partition_root = false)
----
ERROR 22023: cannot use column list for relation "event_high" in publication "middle"
DETAIL: The table is partitioned, and publish_via_partition_root is false.

ALTER TABLE event DROP COLUMN kind; ALTER TABLE event DETACH PARTITION event_low; SELECT * FROM sent WHERE pubname = 'roots'
----
ALTER TABLE
ALTER TABLE
pubname | schemaname | tablename | attnames | rowfilter
roots | public | event | {id} | (id > 1)
roots | public | event_low | {id} | (id > 5)
roots | public | vacant | {id} | NULL
SELECT 3

DROP PUBLICATION leaves, roots, middle, all_leaves, all_roots; DROP TABLE event, event_low, vacant
----
DROP PUBLICATION
DROP TABLE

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
CREATE TABLE
CREATE INDEX
CREATE INDEX
CREATE INDEX
CREATE INDEX
CREATE TABLE
CREATE VIEW
relname | relreplident | index | marked
log | d | NULL | {}
part | d | part_pkey | {}
SELECT 2

ALTER TABLE part REPLICA IDENTITY USING INDEX coded; ALTER TABLE log REPLICA IDENTITY FULL; TABLE identities
----
ALTER TABLE
ALTER TABLE
relname | relreplident | index | marked
log | f | NULL | {}
part | i | coded | {coded}
SELECT 2

-- The mark stays with the index, and no copy gets it.
ALTER INDEX coded RENAME TO by_code; TRUNCATE part; ALTER TABLE part ALTER id TYPE bigint; REINDEX INDEX by_code;
CREATE TABLE twin (LIKE part INCLUDING ALL); TABLE identities
----
ALTER INDEX
TRUNCATE TABLE
ALTER TABLE
REINDEX
CREATE TABLE
relname | relreplident | index | marked
log | f | NULL | {}
part | i | by_code | {by_code}
twin | d | twin_pkey | {}
SELECT 3

REINDEX INDEX CONCURRENTLY by_code
----
REINDEX

TABLE identities
----
relname | relreplident | index | marked
log | f | NULL | {}
part | i | by_code | {by_code}
twin | d | twin_pkey | {}
SELECT 3

ALTER TABLE part ALTER code DROP NOT NULL
----
ERROR 42P16: column "code" is in index used as replica identity
POSITION: 24

ALTER TABLE part REPLICA IDENTITY USING INDEX loose
----
ERROR 42809: cannot use non-unique index "loose" as replica identity
POSITION: 47

ALTER TABLE part REPLICA IDENTITY USING INDEX later
----
ERROR 0A000: cannot use non-immediate index "later" as replica identity
POSITION: 47

ALTER TABLE part REPLICA IDENTITY USING INDEX lowered
----
ERROR 0A000: cannot use expression index "lowered" as replica identity
POSITION: 47

ALTER TABLE part REPLICA IDENTITY USING INDEX some_codes
----
ERROR 0A000: cannot use partial index "some_codes" as replica identity
POSITION: 47

ALTER TABLE part REPLICA IDENTITY USING INDEX part_note_key
----
ERROR 42809: index "part_note_key" cannot be used as replica identity because column "note" is nullable
POSITION: 47

ALTER TABLE part REPLICA IDENTITY USING INDEX twin_pkey
----
ERROR 42809: "twin_pkey" is not an index for table "part"
POSITION: 47

ALTER TABLE part REPLICA IDENTITY USING INDEX missing
----
ERROR 42704: index "missing" for table "part" does not exist
POSITION: 47

DROP INDEX by_code; ALTER TABLE twin REPLICA IDENTITY NOTHING;
ALTER TABLE log REPLICA IDENTITY USING INDEX timed, ALTER at SET NOT NULL, ADD CONSTRAINT timed UNIQUE (at); TABLE identities
----
DROP INDEX
ALTER TABLE
ALTER TABLE
relname | relreplident | index | marked
log | i | timed | {timed}
part | i | NULL | {}
twin | n | NULL | {}
SELECT 3

ALTER TABLE log REPLICA IDENTITY DEFAULT; ALTER TABLE part REPLICA IDENTITY DEFAULT;
CREATE PUBLICATION inserts FOR TABLE log, twin, part (code) WITH (publish = 'insert'); TABLE identities
----
ALTER TABLE
ALTER TABLE
CREATE PUBLICATION
relname | relreplident | index | marked
log | d | NULL | {}
part | d | part_pkey | {}
twin | n | NULL | {}
SELECT 3

-- differs: a table whose rows a publication could not name has the identity FULL.
ALTER PUBLICATION inserts SET (publish = 'insert, update'); TABLE identities
----
ALTER PUBLICATION
relname | relreplident | index | marked
log | f | NULL | {}
part | f | NULL | {}
twin | f | NULL | {}
SELECT 3
---- PostgreSQL
ALTER PUBLICATION
relname | relreplident | index | marked  [19, 18, 25, 1009]
log | d | \N | {}
part | d | part_pkey | {}
twin | n | \N | {}
SELECT 3

-- differs: so the write is not refused.
UPDATE log SET line = ''
----
UPDATE 0
---- PostgreSQL
ERROR 55000

ALTER PUBLICATION inserts SET TABLE part (code, id); TABLE identities
----
ALTER PUBLICATION
relname | relreplident | index | marked
log | d | NULL | {}
part | d | part_pkey | {}
twin | n | NULL | {}
SELECT 3

-- Rights.
CREATE ROLE ann; CREATE ROLE bob; ALTER TABLE log OWNER TO ann; GRANT bob TO ann; SET ROLE ann
----
CREATE ROLE
CREATE ROLE
ALTER TABLE
GRANT ROLE
SET

CREATE PUBLICATION anns
----
ERROR 42501: permission denied for database postgres

RESET ROLE; DO $$ BEGIN EXECUTE format('GRANT CREATE ON DATABASE %I TO ann', current_database()); END $$; SET ROLE ann
----
RESET
DO
SET

CREATE PUBLICATION anns FOR ALL TABLES
----
ERROR 42501: must be superuser to create FOR ALL TABLES publication

CREATE PUBLICATION anns FOR TABLES IN SCHEMA public
----
ERROR 42501: must be superuser to create FOR TABLES IN SCHEMA publication

CREATE PUBLICATION anns FOR TABLE log, part
----
ERROR 42501: must be owner of table part

CREATE PUBLICATION anns FOR TABLE log WITH (publish = 'insert'); SELECT pubname, pubowner::regrole FROM pg_publication WHERE pubname = 'anns'
----
CREATE PUBLICATION
pubname | pubowner
anns | ann
SELECT 1

ALTER PUBLICATION anns ADD TABLE part
----
ERROR 42501: must be owner of table part

ALTER PUBLICATION anns SET TABLES IN SCHEMA public
----
ERROR 42501: must be superuser to add or set schemas

ALTER PUBLICATION inserts ADD TABLE log
----
ERROR 42501: must be owner of publication inserts

ALTER PUBLICATION inserts RENAME TO mine
----
ERROR 42501: must be owner of publication inserts

ALTER PUBLICATION inserts OWNER TO ann
----
ERROR 42501: must be owner of publication inserts

COMMENT ON PUBLICATION inserts IS 'mine'
----
ERROR 42501: must be owner of publication inserts

DROP PUBLICATION IF EXISTS inserts
----
ERROR 42501: must be owner of publication inserts

-- A new owner needs CREATE on the database.
ALTER PUBLICATION anns OWNER TO bob
----
ERROR 42501: permission denied for database postgres

RESET ROLE; ALTER PUBLICATION anns OWNER TO bob
----
RESET
ALTER PUBLICATION

DROP ROLE bob
----
ERROR 2BP01: role "bob" cannot be dropped because some objects depend on it
DETAIL: owner of publication anns

REASSIGN OWNED BY bob TO ann; DROP ROLE bob; DROP OWNED BY ann; DROP ROLE ann; SELECT pubname FROM pg_publication
----
REASSIGN OWNED
DROP ROLE
DROP OWNED
DROP ROLE
pubname
inserts
SELECT 1

DROP TABLE part
----
DROP TABLE

-- Quorate only: UNDROP. Subscribers have kept the rows, so the table does not return to its publications.
UNDROP TABLE part; TABLE entries
----
NOTICE: publication of table part in publication inserts was dropped with the table and is not restored
UNDROP TABLE
pubname | rel | prattrs | filter
SELECT 0
