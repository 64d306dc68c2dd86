-- NOT NULL as a constraint. The answers are those of PostgreSQL 18, apart from catalogs, comments, IF EXISTS and some errors.
-- Quorate only from here on: PostgreSQL 15 has neither the syntax nor the names
CREATE TABLE item (id int CONSTRAINT item_known NOT NULL, name text, size int NOT NULL NO INHERIT, price int, note text,
    CONSTRAINT item_named NOT NULL name); INSERT INTO item VALUES (1, 'a', 1, NULL, NULL)
----
CREATE TABLE
INSERT 0 1

INSERT INTO item VALUES (2, NULL, 1)
----
ERROR 23502: null value in column "name" of relation "item" violates not-null constraint
DETAIL: Failing row contains (2, null, 1, null, null).

ALTER TABLE item ADD NOT NULL price
----
ERROR 23502: column "price" of relation "item" contains null values

ALTER TABLE item ADD NOT NULL nothing
----
ERROR 42703: column "nothing" of relation "item" does not exist
POSITION: 31

ALTER TABLE item ADD CONSTRAINT item_priced NOT NULL price NOT VALID, ADD NOT NULL note NOT VALID
----
ALTER TABLE

-- New rows are checked, and plans still find the old ones.
INSERT INTO item VALUES (2, 'b', 1, NULL, 'x')
----
ERROR 23502: null value in column "price" of relation "item" violates not-null constraint
DETAIL: Failing row contains (2, b, 1, null, x).

UPDATE item SET size = 2
----
ERROR 23502: null value in column "price" of relation "item" violates not-null constraint
DETAIL: Failing row contains (1, a, 2, null, null).

SELECT count(*), count(price), count(*) FILTER (WHERE price IS NULL) FROM item WHERE price IS NULL
----
count | count | count
1 | 0 | 1
SELECT 1

-- Catalogs show such a constraint as a check until it is valid, and then as PostgreSQL 15 shows NOT NULL.
SELECT conname, contype, convalidated, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'item'::regclass ORDER BY 1
----
conname | contype | convalidated | pg_get_constraintdef
item_note_not_null | c | f | CHECK ((note IS NOT NULL)) NOT VALID
item_priced | c | f | CHECK ((price IS NOT NULL)) NOT VALID
SELECT 2

ALTER TABLE item VALIDATE CONSTRAINT item_priced
----
ERROR 23502: column "price" of relation "item" contains null values

ALTER TABLE item ADD CONSTRAINT item_priced NOT NULL size
----
ERROR 42710: constraint "item_priced" for relation "item" already exists
POSITION: 33

CREATE TABLE alike (LIKE item INCLUDING ALL); SELECT count(*) FROM pg_attribute WHERE attrelid = 'alike'::regclass AND attnum > 0 AND attnotnull
----
CREATE TABLE
count
5
SELECT 1

ALTER TABLE item RENAME CONSTRAINT item_priced TO has_price; ALTER TABLE item RENAME price TO cost; ALTER TABLE item ALTER cost TYPE bigint
----
ALTER TABLE
ALTER TABLE
ALTER TABLE

UPDATE item SET cost = 1, note = ''; ALTER TABLE item VALIDATE CONSTRAINT has_price; ALTER TABLE item VALIDATE CONSTRAINT has_price;
ALTER TABLE item ALTER note SET NOT NULL
----
UPDATE 1
ALTER TABLE
ALTER TABLE
ALTER TABLE

SELECT (SELECT count(*) FROM pg_constraint WHERE conrelid = attrelid AND contype = 'c'), bool_and(attnotnull) FROM pg_attribute
    WHERE attrelid = 'item'::regclass AND attnum > 0 GROUP BY attrelid
----
count | bool_and
0 | t
SELECT 1

-- A valid one keeps its name, and answers to the one that PostgreSQL would choose.
ALTER TABLE item RENAME CONSTRAINT item_named TO has_name;
ALTER TABLE item DROP CONSTRAINT has_price, DROP CONSTRAINT IF EXISTS has_name, DROP CONSTRAINT item_note_not_null
----
ALTER TABLE
ALTER TABLE

COMMENT ON CONSTRAINT item_known ON item IS 'nowhere to show'
----
ERROR 0A000: a comment on a NOT NULL constraint is not supported
POSITION: 23
HINT: Comment on the column.

ALTER TABLE item ADD PRIMARY KEY (id); ALTER TABLE item DROP CONSTRAINT item_known
----
ALTER TABLE
ERROR 42P16: column "id" is in a primary key
POSITION: 73

-- Migrations for PostgreSQL 15 drop a check of this name after SET NOT NULL, perhaps twice.
ALTER TABLE item DROP CONSTRAINT IF EXISTS item_size_not_null
----
NOTICE: constraint "item_size_not_null" of relation "item" does not exist, skipping
ALTER TABLE

SELECT attname FROM pg_attribute WHERE attrelid = 'item'::regclass AND attnum > 0 AND attnotnull ORDER BY attnum
----
attname
id
size
SELECT 2

ALTER TABLE item DROP CONSTRAINT item_size_not_null; ALTER TABLE item ADD NOT NULL cost NOT VALID; ALTER TABLE item ALTER cost DROP NOT NULL;
INSERT INTO item (id) VALUES (2)
----
ALTER TABLE
ALTER TABLE
ALTER TABLE
INSERT 0 1

-- A row of NULLs is not NULL.
CREATE TYPE pair AS (a int, b int); CREATE TABLE holder (value pair); ALTER TABLE holder ADD NOT NULL value NOT VALID;
INSERT INTO holder VALUES (ROW(NULL, 1))
----
CREATE TYPE
CREATE TABLE
ALTER TABLE
INSERT 0 1

INSERT INTO holder VALUES (NULL)
----
ERROR 23502: null value in column "value" of relation "holder" violates not-null constraint
DETAIL: Failing row contains (null).

-- Partitions get it, also those that come later.
CREATE TABLE event (day int, kind text) PARTITION BY LIST (day); CREATE TABLE event_1 PARTITION OF event FOR VALUES IN (1);
INSERT INTO event VALUES (1, NULL); ALTER TABLE event ADD CONSTRAINT has_kind NOT NULL kind NOT VALID;
CREATE TABLE event_2 PARTITION OF event FOR VALUES IN (2); CREATE TABLE event_3 (kind text, day int)
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
ALTER TABLE
CREATE TABLE
CREATE TABLE

INSERT INTO event VALUES (1, NULL)
----
ERROR 23502: null value in column "kind" of relation "event_1" violates not-null constraint
DETAIL: Failing row contains (1, null).

INSERT INTO event_2 VALUES (2, NULL)
----
ERROR 23502: null value in column "kind" of relation "event_2" violates not-null constraint
DETAIL: Failing row contains (2, null).

ALTER TABLE event ATTACH PARTITION event_3 FOR VALUES IN (3)
----
ERROR 42804: column "kind" in child table must be marked NOT NULL

ALTER TABLE event_3 ADD CONSTRAINT own_kind NOT NULL kind NOT VALID; ALTER TABLE event ATTACH PARTITION event_3 FOR VALUES IN (3)
----
ALTER TABLE
ALTER TABLE

ALTER TABLE event_1 DROP CONSTRAINT has_kind
----
ERROR 42P16: column "kind" is marked NOT NULL in parent table

ALTER TABLE event_2 ALTER kind DROP NOT NULL
----
ERROR 42P16: column "kind" is marked NOT NULL in parent table

ALTER TABLE event VALIDATE CONSTRAINT has_kind
----
ERROR 23502: column "kind" of relation "event_1" contains null values

UPDATE event SET kind = 'a'; ALTER TABLE event VALIDATE CONSTRAINT has_kind; ALTER TABLE event ADD NOT NULL day
----
UPDATE 1
ALTER TABLE
ALTER TABLE

SELECT attrelid::regclass::text, bool_and(attnotnull) FROM pg_attribute JOIN pg_partition_tree('event') ON relid = attrelid WHERE attnum > 0
    GROUP BY 1 ORDER BY 1
----
attrelid | bool_and
event | t
event_1 | t
event_2 | t
event_3 | t
SELECT 4

ALTER TABLE event DROP CONSTRAINT has_kind; INSERT INTO event VALUES (1, NULL), (2, NULL), (3, NULL)
----
ALTER TABLE
INSERT 0 3
