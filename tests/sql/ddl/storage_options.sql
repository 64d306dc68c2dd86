-- Storage options change nothing, and are kept for dumps.
CREATE TABLE item (id int PRIMARY KEY WITH (fillfactor = 90) UNIQUE WITH (fillfactor = 91) DEFERRABLE, code text, tags text[],
    CONSTRAINT coded UNIQUE (code) INCLUDE (id) WITH (fillfactor = 60, deduplicate_items = off) USING INDEX TABLESPACE pg_default)
WITH (fillfactor = 70, autovacuum_enabled = false, autovacuum_vacuum_scale_factor = '0.05', user_catalog_table, toast.autovacuum_enabled = off);
CREATE INDEX tagged ON item USING gin (tags) WITH (fastupdate = on, gin_pending_list_limit = 128) WHERE id > 0;
CREATE MATERIALIZED VIEW ids WITH (fillfactor = 50) AS SELECT id FROM item;
CREATE TABLE copied (n) WITH (vacuum_truncate) AS (SELECT (id) AS id FROM item ORDER BY id DESC);
CREATE VIEW options AS SELECT relname, reloptions FROM pg_class WHERE relnamespace = 'public'::regnamespace AND reloptions IS NOT NULL ORDER BY 1;
TABLE options
----
CREATE TABLE
CREATE INDEX
SELECT 0
SELECT 0
CREATE VIEW
relname | reloptions
coded | {fillfactor=60,deduplicate_items=off}
copied | {vacuum_truncate=true}
ids | {fillfactor=50}
item | {fillfactor=70,autovacuum_enabled=false,autovacuum_vacuum_scale_factor=0.05,user_catalog_table=true}
item_id_key | {fillfactor=91}
item_pkey | {fillfactor=90}
tagged | {fastupdate=on,gin_pending_list_limit=128}
SELECT 7

SELECT pg_get_indexdef('tagged'::regclass), pg_get_indexdef('coded'::regclass), pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'coded'
----
pg_get_indexdef | pg_get_indexdef | pg_get_constraintdef
CREATE INDEX tagged ON public.item USING gin (tags) WITH (fastupdate='on', gin_pending_list_limit='128') WHERE (id > 0) | CREATE UNIQUE INDEX coded ON public.item USING btree (code) INCLUDE (id) WITH (fillfactor='60', deduplicate_items=off) | UNIQUE (code) INCLUDE (id)
SELECT 1

ALTER TABLE item SET (fillfactor = 80, parallel_workers = 2), RESET (user_catalog_table, autovacuum_vacuum_scale_factor),
    ADD CONSTRAINT alone EXCLUDE (code WITH =) WITH (fillfactor = 40) WHERE (id > 5);
ALTER INDEX tagged SET (fastupdate = off), RESET (gin_pending_list_limit); ALTER INDEX item_pkey SET (fillfactor = 95);
ALTER MATERIALIZED VIEW ids RESET (fillfactor); TABLE options; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'alone'
----
ALTER TABLE
ALTER INDEX
ALTER INDEX
ALTER MATERIALIZED VIEW
relname | reloptions
alone | {fillfactor=40}
coded | {fillfactor=60,deduplicate_items=off}
copied | {vacuum_truncate=true}
item | {autovacuum_enabled=false,fillfactor=80,parallel_workers=2}
item_id_key | {fillfactor=91}
item_pkey | {fillfactor=95}
tagged | {fastupdate=off}
SELECT 7
pg_get_constraintdef
EXCLUDE USING btree (code WITH =) WITH (fillfactor='40') WHERE ((id > 5))
SELECT 1

-- They last through statements that build the table or its indexes anew, and LIKE copies those of indexes.
INSERT INTO item VALUES (1, 'a'); TRUNCATE item; ALTER TABLE item ALTER code TYPE varchar(9); REINDEX TABLE item;
CREATE TABLE alike (LIKE item INCLUDING ALL); TABLE options
----
INSERT 0 1
TRUNCATE TABLE
ALTER TABLE
REINDEX
CREATE TABLE
relname | reloptions
alike_code_excl | {fillfactor=40}
alike_code_id_key | {fillfactor=60,deduplicate_items=off}
alike_id_key | {fillfactor=91}
alike_pkey | {fillfactor=95}
alike_tags_idx | {fastupdate=off}
alone | {fillfactor=40}
coded | {fillfactor=60,deduplicate_items=off}
copied | {vacuum_truncate=true}
item | {autovacuum_enabled=false,fillfactor=80,parallel_workers=2}
item_id_key | {fillfactor=91}
item_pkey | {fillfactor=95}
tagged | {fastupdate=off}
SELECT 12

ALTER TABLE item SET (speed = 1)
----
ERROR 22023: unrecognized parameter "speed"

-- differs: Earlier releases took any value, and any known option for any object. Those that PostgreSQL refuses are left out.
ALTER TABLE copied SET (fillfactor = 5, deduplicate_items); SELECT reloptions FROM options WHERE relname = 'copied'
----
NOTICE: parameter "fillfactor" cannot be 5 here, skipping
NOTICE: parameter "deduplicate_items" cannot be true here, skipping
ALTER TABLE
reloptions
{vacuum_truncate=true}
SELECT 1
---- PostgreSQL
ERROR 22023

CREATE TABLE parted (k int, v int) PARTITION BY LIST (k); CREATE TABLE one PARTITION OF parted FOR VALUES IN (1) WITH (fillfactor = 30);
CREATE INDEX parted_v ON parted (v) WITH (fillfactor = 20); INSERT INTO parted SELECT 1, i FROM generate_series(1, 100) i;
SELECT * FROM options WHERE relname ~ '^(one|parted)'
----
CREATE TABLE
CREATE TABLE
CREATE INDEX
INSERT 0 100
relname | reloptions
one | {fillfactor=30}
one_v_idx | {fillfactor=20}
parted_v | {fillfactor=20}
SELECT 3

-- REINDEX CONCURRENTLY keeps the name, the constraint, the comment and the place in a partitioned index.
CREATE TABLE seat (id int PRIMARY KEY, label text UNIQUE); CREATE INDEX lowered ON seat (lower(label)) WHERE id > 0;
CREATE TABLE ticket (label text REFERENCES seat (label)); INSERT INTO seat SELECT i, 'S' || i FROM generate_series(1, 100) i;
COMMENT ON INDEX lowered IS 'for searches'; COMMENT ON CONSTRAINT seat_label_key ON seat IS 'once';
CREATE TABLE earlier AS SELECT 'lowered'::regclass::oid AS id
----
CREATE TABLE
CREATE INDEX
CREATE TABLE
INSERT 0 100
COMMENT
COMMENT
SELECT 1

REINDEX TABLE CONCURRENTLY seat
----
REINDEX

REINDEX (CONCURRENTLY) INDEX parted_v
----
REINDEX

SELECT indexrelid::regclass, indisvalid, obj_description(indexrelid, 'pg_class') AS comment, indexrelid IN (TABLE earlier) AS is_old,
    (SELECT obj_description(oid, 'pg_constraint') FROM pg_constraint WHERE conindid = indexrelid AND contype = 'u') AS of_constraint,
    (SELECT inhparent::regclass FROM pg_inherits WHERE inhrelid = indexrelid) AS parent
FROM pg_index WHERE indrelid IN ('seat'::regclass, 'one'::regclass, 'parted'::regclass) ORDER BY indexrelid::regclass::text;
SELECT id FROM seat WHERE lower(label) = 's7' AND id > 0; SELECT count(*) FROM parted WHERE v < 5; INSERT INTO ticket VALUES ('S9')
----
indexrelid | indisvalid | comment | is_old | of_constraint | parent
lowered | t | for searches | f | NULL | NULL
one_v_idx | t | NULL | f | NULL | parted_v
parted_v | t | NULL | f | NULL | NULL
seat_label_key | t | NULL | f | once | NULL
seat_pkey | t | NULL | f | NULL | NULL
SELECT 5
id
7
SELECT 1
count
4
SELECT 1
INSERT 0 1

-- Quorate only: CHECK TABLE compares the entries of indexes with the rows.
CHECK TABLE seat, one
----
object | subject | status | detail
postgres.public.seat | rows | ok | rows: 100, indexes: 3, constraints: 0
postgres.public.one | rows | ok | rows: 100, indexes: 2, constraints: 0
postgres.public.seat | replicas | ok | ranges: 1, replicas: 1
postgres.public.one | replicas | ok | ranges: 1, replicas: 1
CHECK

INSERT INTO seat VALUES (0, 'S1')
----
ERROR 23505: duplicate key value violates unique constraint "seat_label_key"
DETAIL: Key (label)=(S1) already exists.

INSERT INTO ticket VALUES ('none')
----
ERROR 23503: insert or update on table "ticket" violates foreign key constraint "ticket_label_fkey"
DETAIL: Key (label)=(none) is not present in table "seat".

BEGIN; REINDEX INDEX CONCURRENTLY lowered
----
BEGIN
ERROR 25001: REINDEX CONCURRENTLY cannot run inside a transaction block

ROLLBACK
----
ROLLBACK

DO $$ BEGIN REINDEX INDEX CONCURRENTLY lowered; END $$
----
ERROR 25001: REINDEX CONCURRENTLY cannot run inside a transaction block
CONTEXT: SQL statement "REINDEX INDEX CONCURRENTLY lowered"
PL/pgSQL function inline_code_block line 1 at SQL statement

REINDEX INDEX CONCURRENTLY alone
----
ERROR 0A000: index "alone" cannot be rebuilt concurrently
HINT: Leave CONCURRENTLY out.

-- A key that replaces a dropped one gets its name.
CREATE TABLE vote (id serial PRIMARY KEY, who int CHECK (who > 0), what int); ALTER TABLE vote DROP id, ADD PRIMARY KEY (who, what);
ALTER TABLE vote DROP CONSTRAINT vote_who_check, ADD CHECK (who > 1); SELECT conname FROM pg_constraint WHERE conrelid = 'vote'::regclass ORDER BY 1
----
CREATE TABLE
ALTER TABLE
ALTER TABLE
conname
vote_pkey
vote_who_check
SELECT 2

-- The hidden key of a table takes no name away.
ALTER TABLE ticket ADD rowid int DEFAULT 7; ALTER TABLE one SET (fillfactor = 31); ALTER TABLE parted RENAME v TO rowid; SELECT rowid, * FROM ticket; SELECT sum(rowid) FROM parted
----
ALTER TABLE
ALTER TABLE
ALTER TABLE
rowid | label | rowid
7 | S9 | 7
SELECT 1
sum
5050
SELECT 1

-- Objects of the kinds that cannot be created do not exist.
DROP EVENT TRIGGER IF EXISTS audit; DROP PUBLICATION IF EXISTS a, b CASCADE; DROP FOREIGN TABLE IF EXISTS far; DROP SERVER IF EXISTS far;
DROP PROCEDURAL LANGUAGE IF EXISTS plperl; DROP TEXT SEARCH CONFIGURATION IF EXISTS public.own
----
NOTICE: event trigger "audit" does not exist, skipping
DROP EVENT TRIGGER
NOTICE: publication "a" does not exist, skipping
NOTICE: publication "b" does not exist, skipping
DROP PUBLICATION
NOTICE: foreign table "far" does not exist, skipping
DROP FOREIGN TABLE
NOTICE: server "far" does not exist, skipping
DROP SERVER
NOTICE: language "plperl" does not exist, skipping
DROP LANGUAGE
NOTICE: text search configuration "public.own" does not exist, skipping
DROP TEXT SEARCH CONFIGURATION

SET client_min_messages = warning; CREATE TYPE mood AS ENUM ('calm'); DROP RULE IF EXISTS keep ON seat; DROP CAST IF EXISTS (varchar AS mood);
DROP OPERATOR IF EXISTS public.=== (int, int), - (NONE, missing); DROP OPERATOR CLASS IF EXISTS own USING btree;
DROP USER MAPPING IF EXISTS FOR CURRENT_USER SERVER far; DROP TRANSFORM IF EXISTS FOR mood LANGUAGE sql; RESET client_min_messages
----
SET
CREATE TYPE
DROP RULE
DROP CAST
DROP OPERATOR
DROP OPERATOR CLASS
DROP USER MAPPING
DROP TRANSFORM
RESET

DROP FOREIGN TABLE IF EXISTS seat
----
ERROR 42809: "seat" is not a foreign table
POSITION: 30

-- differs: Built-in objects exist, and cannot be dropped.
DROP OPERATOR IF EXISTS + (int, int)
----
ERROR 0A000: DROP OPERATOR is not supported
HINT: The object may be a built-in one.
---- PostgreSQL
ERROR 2BP01

-- More forms of definitions.
CREATE DOMAIN word text CONSTRAINT given DEFAULT 'x' NOT NULL COLLATE "C"; ALTER DOMAIN word SET DEFAULT 1 ISNULL;
CREATE TABLE late (label nchar varying(5), CHECK (label > '') NOT VALID);
ALTER TABLE late ADD FOREIGN KEY (label) REFERENCES seat (label) NOT VALID DEFERRABLE;
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'late'::regclass ORDER BY 1
----
CREATE DOMAIN
ALTER DOMAIN
CREATE TABLE
ALTER TABLE
pg_get_constraintdef
CHECK (((label)::text > ''::text))
FOREIGN KEY (label) REFERENCES seat(label) DEFERRABLE NOT VALID
SELECT 2

WITH wanted AS (SELECT 1 AS id) MERGE INTO copied USING wanted JOIN seat USING (id) ON false WHEN NOT MATCHED THEN INSERT DEFAULT VALUES;
SELECT count(*) FROM copied
----
MERGE 1
count
1
SELECT 1

-- An object that is not built in does not exist, even if its name or its types are like those of one.
SET client_min_messages = warning; DROP CAST IF EXISTS (varchar AS uuid); DROP OPERATOR CLASS IF EXISTS own_ops USING btree;
DROP TEXT SEARCH CONFIGURATION IF EXISTS public.english; DROP OPERATOR IF EXISTS || (text, int), !!! (NONE, int); RESET client_min_messages
----
SET
DROP CAST
DROP OPERATOR CLASS
DROP TEXT SEARCH CONFIGURATION
DROP OPERATOR
RESET

-- differs: Built-in objects exist, and cannot be dropped.
DROP CAST IF EXISTS (int AS bigint)
----
ERROR 0A000: DROP CAST is not supported
HINT: The object may be a built-in one.
---- PostgreSQL
ERROR 2BP01

CREATE INDEX ON copied (n); REINDEX (CONCURRENTLY 0, VERBOSE 'off') TABLE copied
----
CREATE INDEX
REINDEX

-- Quorate only: There are no rules.
CREATE RULE quiet AS ON DELETE TO copied DO INSTEAD NOTHING
----
ERROR 0A000: CREATE RULE is not supported
POSITION: 1
HINT: The manual's page on SQL lists the statements that Quorate has.
