-- Quorate only from here on: Groups, PARTITIONS, SPLIT AT and quorate.node_of are about ranges.
-- Partitions with equal bounds are neighbours, in whatever order they are created. A cut before each of the first shows it.
CREATE TABLE a (tenant int, id int, note text, PRIMARY KEY (tenant, id)) PARTITION BY LIST (tenant);
CREATE TABLE a_1 PARTITION OF a FOR VALUES IN (1, 3);
CREATE TABLE a_2 PARTITION OF a FOR VALUES IN (2);
CREATE TABLE b (id int, tenant bigint, PRIMARY KEY (id, tenant)) PARTITION BY LIST (tenant);
CREATE TABLE b_2 PARTITION OF b FOR VALUES IN (2);
CREATE TABLE b_1 PARTITION OF b FOR VALUES IN (3, 1);
ALTER TABLE a_1 SPLIT AT VALUES (0);
ALTER TABLE a_2 SPLIT AT VALUES (0);
CREATE VIEW pieces AS SELECT r.table_name FROM quorate.ranges r WHERE r.start_key LIKE '/a\_%' ORDER BY 1
----

-- Ranges and defaults do not count. A table that is attached joins its group only if it has no rows.
CREATE TABLE b_rest PARTITION OF b DEFAULT;
CREATE TABLE c (tenant int, day int) PARTITION BY LIST (tenant);
CREATE TABLE c_1 PARTITION OF c FOR VALUES IN (1, 3) PARTITION BY RANGE (day);
CREATE TABLE c_1_old PARTITION OF c_1 FOR VALUES FROM (0) TO (9);
CREATE TABLE c_2 (LIKE c);
CREATE INDEX c_2_day ON c_2 (day);
COMMENT ON INDEX c_2_day IS 'kept';
ALTER TABLE c ATTACH PARTITION c_2 FOR VALUES IN (2);
CREATE TABLE d (tenant int) PARTITION BY LIST (tenant);
CREATE TABLE d_2 AS SELECT 2 AS tenant;
ALTER TABLE d ATTACH PARTITION d_2 FOR VALUES IN (2);
SELECT obj_description('c_2_day'::regclass), (SELECT count(*) FROM d)
----

TABLE pieces
----

-- A table stays in its group through rewrites, DETACH, UNDROP and RESTORE.
INSERT INTO a VALUES (1, 1, 'x'), (2, 1, 'y');
INSERT INTO b VALUES (1, 1), (1, 2);
INSERT INTO c VALUES (1, 1), (2, 1)
----

SELECT quorate.last_commit_id() \gset
----

UPDATE a SET note = 'z' WHERE tenant = 2;
DELETE FROM c WHERE tenant = 2
----

UNDO TRANSACTION
----

TRUNCATE b_1
----

ALTER TABLE b ALTER id TYPE bigint
----

ALTER TABLE c DETACH PARTITION c_2;
DROP TABLE c_2
----

UNDROP TABLE c_2
----

TABLE pieces
----

SELECT table_name, op, key, new FROM quorate.changes(:id) WHERE op <> 'alter' AND table_name <> 'c_2' ORDER BY commit_id, table_name, op
----

SELECT * FROM b AS OF SYSTEM TIME :id ORDER BY tenant
----

RESTORE TABLE b_1 AS OF SYSTEM TIME :id AS b_1_then \gset
----

SELECT *, (SELECT count(*) FROM c_2) FROM b_1_then
----

TABLE pieces
----

-- Locks and ranges name the table of a key.
BEGIN;
SELECT * FROM b WHERE tenant = 2 FOR UPDATE;
SELECT table_name, key FROM quorate.locks WHERE table_name IS NOT NULL;
SELECT relation::regclass FROM pg_locks WHERE locktype = 'tuple';
ROLLBACK
----

-- Schemas are groups from the third that has a table of the same name, or as the setting says.
CREATE SCHEMA s1; CREATE SCHEMA s2; CREATE SCHEMA s3; CREATE SCHEMA s4;
CREATE TABLE s1.a_t (id int PRIMARY KEY); CREATE TABLE s2.a_t (id int PRIMARY KEY); CREATE TABLE s3.a_t (id int PRIMARY KEY);
SET group_by_schema = on;
CREATE TABLE s4.a_4 (id int PRIMARY KEY);
CREATE TABLE s3.u3 (day int) PARTITION BY LIST (day);
CREATE TABLE u3_2 PARTITION OF s3.u3 FOR VALUES IN (2);
CREATE TABLE s4.u4 (); CREATE TABLE public.alone ();
SET group_by_schema = off;
CREATE TABLE s4.a_t (id int PRIMARY KEY);
RESET group_by_schema;
ALTER TABLE s3.a_t SPLIT AT VALUES (0);
ALTER TABLE s4.a_4 SPLIT AT VALUES (0);
TABLE pieces
----

-- PARTITIONS makes ordinary hash partitions.
CREATE TABLE h_p1 ();
CREATE TABLE h (tenant text, id serial, PRIMARY KEY (tenant, id), CHECK (id > 0)) PARTITION BY HASH (tenant) PARTITIONS 3;
INSERT INTO h VALUES ('ann'), ('bob'), ('cy');
SELECT relname, pg_get_expr(relpartbound, oid), (SELECT count(*) FROM h WHERE tableoid = c.oid),
  (SELECT count(*) FROM pg_constraint WHERE conrelid = c.oid AND contype IN ('p', 'c'))
FROM pg_class c WHERE relispartition AND relkind = 'r' AND relname LIKE 'h%' ORDER BY 1
----

CREATE TEMP TABLE "T t" (id int) PARTITION BY HASH (id) PARTITIONS 2;
CREATE TABLE a_9 PARTITION OF a FOR VALUES IN (9) PARTITION BY HASH (id) PARTITIONS 2;
SELECT relid::text FROM pg_partition_tree('"T t"') UNION ALL SELECT relid::text FROM pg_partition_tree('a_9')
----

CREATE TABLE wrong (id int) PARTITION BY LIST (id) PARTITIONS 2
----

CREATE TABLE wrong (id int) PARTITION BY HASH (id) PARTITIONS 0
----

CREATE TABLE wrong (id int) PARTITION BY HASH (id) PARTITIONS 4097
----

-- Indexes are split by their own keys.
CREATE TABLE t (id int PRIMARY KEY, name text, n int, tags int[]);
CREATE INDEX t_n ON t (n DESC, lower(name));
CREATE INDEX t_tags ON t USING gin (tags);
ALTER INDEX t_n SPLIT AT VALUES (5), (3, 'm');
ALTER INDEX t_pkey SPLIT AT VALUES ('7');
SELECT start_key FROM quorate.ranges WHERE start_key LIKE '/t/%';
ALTER INDEX t_n UNSPLIT AT VALUES (5);
ALTER INDEX t_n UNSPLIT ALL
----

ALTER INDEX t_n SPLIT AT VALUES (1, 'a', 2)
----

ALTER INDEX t_tags SPLIT AT VALUES ('{1}')
----

ALTER INDEX a_pkey SPLIT AT VALUES (1)
----

ALTER INDEX t SPLIT AT VALUES (1)
----

-- The node of a key: partition keys first, then the rest of the primary key.
SELECT quorate.node_of('t') AS whole, quorate.node_of('t', 8) AS plain, quorate.node_of('b', 2, '1') AS part,
  quorate.node_of('h', 'ann') AS hashed, quorate.node_of('c', 1) AS nested, quorate.node_of('a', 77) AS nowhere
----

SELECT quorate.node_of('a')
----

SELECT quorate.node_of('t', 1, 2)
----

SELECT quorate.node_of('t', now())
----

SELECT quorate.node_of('pieces', 1)
----

CREATE ROLE guest;
GRANT SELECT ON b TO guest;
SET ROLE guest;
SELECT quorate.node_of('b', 1)
----

SELECT quorate.node_of('a', 1)
----

ALTER INDEX t_n SPLIT AT VALUES (1)
----
