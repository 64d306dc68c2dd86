-- Only an index that PostgreSQL can cluster on is marked, so that it can load the dump.
CREATE TABLE item (id int PRIMARY KEY, code text UNIQUE, tags int[]);
CREATE INDEX item_some ON item (id) WHERE id > 0; CREATE INDEX item_tags ON item USING gin (tags)
----
CREATE TABLE
CREATE INDEX
CREATE INDEX

ALTER TABLE item CLUSTER ON item_some
----
ERROR 0A000: cannot cluster on partial index "item_some"
HINT: Name an ordered index of all rows.

ALTER TABLE item CLUSTER ON item_tags
----
ERROR 0A000: cannot cluster on index "item_tags" because access method does not support clustering
HINT: Name an ordered index of all rows.

-- LIKE does not copy the mark.
ALTER TABLE item CLUSTER ON item_pkey; CREATE TABLE second (LIKE item INCLUDING ALL);
ALTER TABLE item CLUSTER ON item_code_key; CREATE TABLE third (LIKE item INCLUDING ALL);
SELECT indexrelid::regclass FROM pg_index WHERE indisclustered
----
ALTER TABLE
CREATE TABLE
ALTER TABLE
CREATE TABLE
indexrelid
item_code_key
SELECT 1
