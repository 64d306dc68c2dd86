-- An index keeps its OID, and all that refers to it, when its entries are written anew.

CREATE TABLE job (id int PRIMARY KEY, code text CONSTRAINT one_code UNIQUE, state int, note int); CREATE INDEX by_state ON job (state);
CREATE TABLE step (job text REFERENCES job (code)); CREATE MATERIALIZED VIEW idle AS SELECT id FROM job; CREATE INDEX by_idle ON idle (id);
CREATE TABLE loose (id int NOT NULL, n int); CREATE UNIQUE INDEX loose_id ON loose (id); CREATE UNIQUE INDEX loose_n ON loose (n);
CREATE TABLE orders (tenant int, id int) PARTITION BY LIST (tenant); CREATE INDEX orders_id ON orders (id);
CREATE TABLE orders0 PARTITION OF orders FOR VALUES IN (0); CREATE TABLE orders1 (tenant int, id int); CREATE INDEX by_id ON orders1 (id);
COMMENT ON INDEX by_state IS 'states'; COMMENT ON CONSTRAINT one_code ON job IS 'codes'; COMMENT ON INDEX loose_id IS 'ids';
CREATE VIEW watched AS SELECT 'by_id'::regclass AS attached, 'by_state'::regclass AS plain, 'loose_id'::regclass AS adopted
----
CREATE TABLE
CREATE INDEX
CREATE TABLE
SELECT 0
CREATE INDEX
CREATE TABLE
CREATE INDEX
CREATE INDEX
CREATE TABLE
CREATE INDEX
CREATE TABLE
CREATE TABLE
CREATE INDEX
COMMENT
COMMENT
COMMENT
CREATE VIEW

-- The view shows each fact about the indexes that has changed since it was noted.
CREATE VIEW facts AS
  SELECT i.indexrelid::regclass AS index, concat_ws(' ', c.oid, obj_description(c.oid, 'pg_class'), pg_get_indexdef(c.oid, 1, true),
    (SELECT count(*) FROM pg_attribute WHERE attrelid = c.oid), (SELECT count(*) FROM pg_stat_user_indexes WHERE indexrelid = c.oid)) AS fact
  FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid WHERE relnamespace = 'public'::regnamespace
  UNION ALL SELECT conindid, concat_ws(' ', oid, obj_description(oid, 'pg_constraint'), pg_get_constraintdef(oid), pg_describe_object(tableoid, oid, 0))
  FROM pg_constraint WHERE connamespace = 'public'::regnamespace
  UNION ALL SELECT inhrelid, inhparent::text FROM pg_inherits JOIN pg_index ON indexrelid = inhrelid;
CREATE TABLE noted AS TABLE facts; CREATE VIEW changed AS TABLE noted EXCEPT TABLE facts
----
CREATE VIEW
SELECT 13
CREATE VIEW

TRUNCATE job, step, orders, loose; TRUNCATE job CASCADE; REFRESH MATERIALIZED VIEW idle; TABLE changed
----
TRUNCATE TABLE
NOTICE: truncate cascades to table "step"
TRUNCATE TABLE
REFRESH MATERIALIZED VIEW
index | fact
SELECT 0

INSERT INTO job VALUES (1, 'a', 1, 1); ALTER TABLE job ALTER note TYPE text; REINDEX TABLE job; REINDEX INDEX by_idle; TABLE changed
----
INSERT 0 1
ALTER TABLE
REINDEX
REINDEX
index | fact
SELECT 0

ALTER TABLE orders ATTACH PARTITION orders1 FOR VALUES IN (1); TABLE changed
----
ALTER TABLE
index | fact
SELECT 0

ALTER TABLE loose ADD CONSTRAINT loose_key PRIMARY KEY USING INDEX loose_id; ALTER TABLE loose ADD UNIQUE USING INDEX loose_n DEFERRABLE; TABLE changed
----
NOTICE: ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index "loose_id" to "loose_key"
ALTER TABLE
ALTER TABLE
index | fact
SELECT 0

ALTER INDEX by_id RENAME TO orders1_id; ALTER INDEX by_state RENAME TO job_state; TABLE watched
----
ALTER INDEX
ALTER INDEX
attached | plain | adopted
orders1_id | job_state | loose_key
SELECT 1

SELECT relid::text FROM pg_partition_tree('orders_id') ORDER BY 1
----
relid
orders0_id_idx
orders1_id
orders_id
SELECT 3

-- A copy has OIDs of its own.
CREATE TABLE copied (LIKE job INCLUDING ALL); TABLE changed;
SELECT count(*) - count(DISTINCT oid) AS shared, count(obj_description(oid, 'pg_class')) AS comments FROM pg_class WHERE relnamespace = 'public'::regnamespace
----
CREATE TABLE
index | fact
SELECT 0
shared | comments
0 | 3
SELECT 1

-- The dependencies hold.
DROP INDEX job_state
----
ERROR 2BP01: cannot drop index job_state because other objects depend on it
DETAIL: view watched depends on index job_state
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP INDEX orders1_id
----
ERROR 2BP01: cannot drop index orders1_id because index orders_id requires it
HINT: You can drop index orders_id instead.

ALTER TABLE job DROP CONSTRAINT one_code
----
ERROR 2BP01: cannot drop constraint one_code on table job because other objects depend on it
DETAIL: constraint step_job_fkey on table step depends on index one_code
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE job DROP CONSTRAINT job_pkey; ALTER TABLE job DROP CONSTRAINT one_code CASCADE; DROP INDEX by_idle; SELECT count(*) FROM changed
----
ALTER TABLE
NOTICE: drop cascades to constraint step_job_fkey on table step
ALTER TABLE
DROP INDEX
count
6
SELECT 1

-- Only this way gives an index a new OID.
TRUNCATE copied; DELETE FROM noted; INSERT INTO noted TABLE facts
----
TRUNCATE TABLE
DELETE 13
INSERT 0 15

REINDEX INDEX CONCURRENTLY copied_state_idx
----
REINDEX

SELECT count(*), obj_description('copied_state_idx'::regclass, 'pg_class') FROM changed
----
count | obj_description
1 | states
SELECT 1

ALTER TABLE job DROP state CASCADE; SELECT indexname FROM pg_indexes WHERE tablename = 'job'
----
NOTICE: drop cascades to view watched
ALTER TABLE
indexname
SELECT 0

-- Quorate only from here on: PostgreSQL keeps no history.
CREATE TABLE kept (id int PRIMARY KEY, n int UNIQUE); CREATE TABLE upkeep AS SELECT 'kept_pkey'::regclass AS key, 'kept_n_key'::regclass AS other;
COMMENT ON INDEX kept_n_key IS 'numbers'; TRUNCATE kept; INSERT INTO kept VALUES (1, 1)
----
CREATE TABLE
SELECT 1
COMMENT
TRUNCATE TABLE
INSERT 0 1

DROP TABLE kept
----
DROP TABLE

UNDROP TABLE kept
----
UNDROP TABLE

SELECT *, obj_description(other, 'pg_class'), (SELECT id FROM kept WHERE n = 1) FROM upkeep
----
key | other | obj_description | id
kept_pkey | kept_n_key | numbers | 1
SELECT 1
