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
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
ALTER TABLE
ALTER TABLE
CREATE VIEW

-- Ranges and defaults do not count. A table that is attached joins its group only if it has had no rows.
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
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE INDEX
COMMENT
ALTER TABLE
CREATE TABLE
SELECT 1
ALTER TABLE
obj_description | count
kept | 1
SELECT 1

TABLE pieces
----
table_name
a_1, a_2, b_1, c_1_old
a_2, b_2, c_2
SELECT 2

-- A table stays in its group through rewrites, DETACH, UNDROP and RESTORE.
INSERT INTO a VALUES (1, 1, 'x'), (2, 1, 'y');
INSERT INTO b VALUES (1, 1), (1, 2);
INSERT INTO c VALUES (1, 1), (2, 1)
----
INSERT 0 2
INSERT 0 2
INSERT 0 2

SELECT quorate.last_commit_id() \gset
----

UPDATE a SET note = 'z' WHERE tenant = 2;
DELETE FROM c WHERE tenant = 2
----
UPDATE 1
DELETE 1

UNDO LAST TRANSACTION
----
UNDO 2

TRUNCATE b_1
----
TRUNCATE TABLE

ALTER TABLE b ALTER id TYPE bigint
----
ALTER TABLE

ALTER TABLE c DETACH PARTITION c_2;
DROP TABLE c_2
----
ALTER TABLE
DROP TABLE

UNDROP TABLE c_2
----
NOTICE: table "c_2" is no longer a partition of "c"
UNDROP TABLE

TABLE pieces
----
table_name
a_1, a_2, b_1, c_1_old
a_2, b_2, c_2
SELECT 2

SELECT table_name, op, key, new FROM quorate.changes(after => :id) WHERE op <> 'alter' AND table_name <> 'c_2' ORDER BY commit_id, table_name, op
----
table_name | op | key | new
a_2 | update | {"id": 1, "tenant": 2} | {"id": 1, "note": "z", "tenant": 2}
a_2 | update | {"id": 1, "tenant": 2} | {"id": 1, "note": "y", "tenant": 2}
b_1 | truncate | NULL | NULL
b_1 | truncate | NULL | NULL
b_2 | insert | {"id": 1, "tenant": 2} | {"id": 1, "tenant": 2}
b_2 | truncate | NULL | NULL
b_rest | truncate | NULL | NULL
SELECT 7

SELECT * FROM b AS OF SYSTEM TIME :id ORDER BY tenant
----
id | tenant
1 | 1
1 | 2
SELECT 2

RESTORE TABLE b_1 AS OF SYSTEM TIME :id AS b_1_then \gset
----
NOTICE: partition "b_1" is restored as a table by itself

SELECT *, (SELECT count(*) FROM c_2) FROM b_1_then
----
id | tenant | count
1 | 1 | 1
SELECT 1

TABLE pieces
----
table_name
a_1, a_2, b_1, c_1_old, b_1_then
a_2, b_2, c_2
SELECT 2

-- Locks and ranges name the table of a key.
BEGIN;
SELECT * FROM b WHERE tenant = 2 FOR UPDATE;
SELECT table_name, key FROM quorate.locks WHERE table_name IS NOT NULL;
SELECT relation::regclass FROM pg_locks WHERE locktype = 'tuple';
ROLLBACK
----
BEGIN
id | tenant
1 | 2
SELECT 1
table_name | key
b_2 | /b_2/b_2_pkey/1/2
SELECT 1
relation
b_2
SELECT 1
ROLLBACK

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
CREATE SCHEMA
CREATE SCHEMA
CREATE SCHEMA
CREATE SCHEMA
CREATE TABLE
CREATE TABLE
CREATE TABLE
SET
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
SET
CREATE TABLE
RESET
ALTER TABLE
ALTER TABLE
table_name
a_1, a_t, u3, u3_2
a_1, b_1, c_1_old, b_1_then, a_4
a_2, a_4, u4
a_2, b_2, c_2
SELECT 4

-- PARTITIONS makes ordinary hash partitions.
CREATE TABLE h_p1 ();
CREATE TABLE h (tenant text, id serial, PRIMARY KEY (tenant, id), CHECK (id > 0)) PARTITION BY HASH (tenant) PARTITIONS 3;
INSERT INTO h VALUES ('ann'), ('bob'), ('cy');
SELECT relname, pg_get_expr(relpartbound, oid), (SELECT count(*) FROM h WHERE tableoid = c.oid),
  (SELECT count(*) FROM pg_constraint WHERE conrelid = c.oid AND contype IN ('p', 'c'))
FROM pg_class c WHERE relispartition AND relkind = 'r' AND relname LIKE 'h%' ORDER BY 1
----
CREATE TABLE
CREATE TABLE
INSERT 0 3
relname | pg_get_expr | count | count
h_p0 | FOR VALUES WITH (modulus 3, remainder 0) | 0 | 2
h_p11 | FOR VALUES WITH (modulus 3, remainder 1) | 2 | 2
h_p2 | FOR VALUES WITH (modulus 3, remainder 2) | 1 | 2
SELECT 3

CREATE TEMP TABLE "T t" (id int) PARTITION BY HASH (id) PARTITIONS 2;
CREATE TABLE a_9 PARTITION OF a FOR VALUES IN (9) PARTITION BY HASH (id) PARTITIONS 2;
SELECT relid::text FROM pg_partition_tree('"T t"') UNION ALL SELECT relid::text FROM pg_partition_tree('a_9')
----
CREATE TABLE
CREATE TABLE
relid
"T t"
"T t_p0"
"T t_p1"
a_9
a_9_p0
a_9_p1
SELECT 6

CREATE TABLE wrong (id int) PARTITION BY LIST (id) PARTITIONS 2
----
ERROR 42P17: PARTITIONS needs PARTITION BY HASH

CREATE TABLE wrong (id int) PARTITION BY HASH (id) PARTITIONS 0
----
ERROR 22023: the number of partitions must be between 1 and 4096

CREATE TABLE wrong (id int) PARTITION BY HASH (id) PARTITIONS 4097
----
ERROR 22023: the number of partitions must be between 1 and 4096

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
CREATE TABLE
CREATE INDEX
CREATE INDEX
ALTER INDEX
ALTER INDEX
start_key
/t/t_pkey/7
/t/t_n/5
/t/t_n/3/0xa06d0001
SELECT 3
ALTER INDEX
ALTER INDEX

ALTER INDEX t_n SPLIT AT VALUES (1, 'a', 2)
----
ERROR 42601: SPLIT AT takes at most 2 values for index "t_n"
POSITION: 13

ALTER INDEX t_tags SPLIT AT VALUES ('{1}')
----
ERROR 0A000: SPLIT AT is not supported for gin indexes
HINT: Their ranges are split by size and load.

ALTER INDEX a_pkey SPLIT AT VALUES (1)
----
ERROR 42809: index "a_pkey" is partitioned
HINT: Name the index of a partition.

ALTER INDEX t SPLIT AT VALUES (1)
----
ERROR 42809: "t" is not an index
POSITION: 13

-- The node of a key: partition keys first, then the rest of the primary key.
SELECT quorate.node_of('t') AS whole, quorate.node_of('t', 8) AS plain, quorate.node_of('b', 2, '1') AS part,
  quorate.node_of('h', 'ann') AS hashed, quorate.node_of('c', 1) AS nested, quorate.node_of('a', 77) AS nowhere
----
whole | plain | part | hashed | nested | nowhere
1 | 1 | 1 | 1 | 1 | NULL
SELECT 1

SELECT quorate.node_of('a')
----
ERROR 22023: a value is needed for each column of the partition key of table "a"

SELECT quorate.node_of('t', 1, 2)
----
ERROR 22023: the key of table "t" has fewer columns than there are values

SELECT quorate.node_of('t', now())
----
ERROR 42804: the key is of type integer, but the value is of type timestamp with time zone

SELECT quorate.node_of('pieces', 1)
----
ERROR 42809: "pieces" is not a table

CREATE ROLE guest;
GRANT SELECT ON b TO guest;
SET ROLE guest;
SELECT quorate.node_of('b', 1)
----
CREATE ROLE
GRANT
SET
node_of
1
SELECT 1

SELECT quorate.node_of('a', 1)
----
ERROR 42501: permission denied for table a

ALTER INDEX t_n SPLIT AT VALUES (1)
----
ERROR 42501: must be owner of index t_n

-- ATTACH truncates nothing. `e_1` joins its group; `e_2` has had a row and `e_3` loses one in the same transaction, so they stay.
RESET ROLE;
CREATE TABLE e (tenant int PRIMARY KEY) PARTITION BY LIST (tenant);
CREATE TABLE e_1 (tenant int PRIMARY KEY);
CREATE TABLE e_2 (tenant int PRIMARY KEY);
CREATE TABLE e_3 (tenant int PRIMARY KEY);
INSERT INTO e_2 VALUES (2);
INSERT INTO e_3 VALUES (3)
----
RESET
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 1

DELETE FROM e_2
----
DELETE 1

SELECT quorate.last_commit_id() \gset
----

DELETE FROM e_3;
ALTER TABLE e ATTACH PARTITION e_1 FOR VALUES IN (1);
ALTER TABLE e ATTACH PARTITION e_2 FOR VALUES IN (2);
ALTER TABLE e ATTACH PARTITION e_3 FOR VALUES IN (3);
INSERT INTO e VALUES (1)
----
DELETE 1
ALTER TABLE
ALTER TABLE
ALTER TABLE
INSERT 0 1

UNDO TRANSACTION :id
----
UNDO 1

SELECT table_name, op, key FROM quorate.changes(after => :id) WHERE op <> 'alter' ORDER BY table_name, op
----
table_name | op | key
e_1 | insert | {"tenant": 1}
e_2 | insert | {"tenant": 2}
e_3 | delete | {"tenant": 3}
SELECT 3
