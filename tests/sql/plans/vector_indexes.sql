-- The definitions of vector indexes, and their writers. CHECK TABLE compares each index with its rows.
CREATE TABLE t (id int PRIMARY KEY, kind int)
----
CREATE TABLE

CREATE INDEX ON t USING hnsw (kind)
----
ERROR 42704: access method "hnsw" does not exist
POSITION: 17
HINT: It comes with CREATE EXTENSION vector.

-- Quorate only from here on: PostgreSQL has no pgvector by itself. The errors are those of pgvector 0.8.
CREATE EXTENSION vector; ALTER TABLE t ADD v vector(3), ADD h halfvec(3), ADD free vector, ADD wide vector(2001)
----
CREATE EXTENSION
ALTER TABLE

CREATE INDEX ON t USING hnsw (v)
----
ERROR 42704: data type vector has no default operator class for access method "hnsw"
POSITION: 31
HINT: You must specify an operator class for the index or define a default operator class for the data type.

CREATE INDEX ON t USING hnsw (h vector_l2_ops)
----
ERROR 42804: operator class "vector_l2_ops" does not accept data type halfvec
POSITION: 31

CREATE INDEX ON t USING hnsw (free vector_l2_ops)
----
ERROR 22023: column does not have dimensions
HINT: Declare them, as in vector(384), or index a cast to such a type.

CREATE INDEX ON t USING hnsw (coalesce(v, free) vector_l2_ops)
----
ERROR 22023: column does not have dimensions
HINT: Declare them, as in vector(384), or index a cast to such a type.

CREATE DOMAIN place AS vector(2); CREATE TABLE d (at place); CREATE INDEX ON d USING ivfflat (at)
----
CREATE DOMAIN
CREATE TABLE
ERROR 22023: column does not have dimensions
HINT: Declare them, as in vector(384), or index a cast to such a type.

CREATE INDEX ON t USING ivfflat (wide)
----
ERROR 54000: column cannot have more than 2000 dimensions for ivfflat index

CREATE INDEX ON t USING hnsw (v vector_l1_ops)
----
ERROR 0A000: operator class "vector_l1_ops" is not supported
POSITION: 31
HINT: Leave the index out: ORDER BY <+> with LIMIT finds the exact nearest rows without one.

CREATE INDEX ON t USING hnsw ((binary_quantize(v)::bit(3)) bit_hamming_ops)
----
ERROR 0A000: operator class "bit_hamming_ops" is not supported
POSITION: 32
HINT: Index the vectors themselves, which the index quantizes, or leave it out for an exact search.

CREATE INDEX ON t USING ivfflat (v, v)
----
ERROR 0A000: access method "ivfflat" does not support multicolumn indexes
HINT: A vector index has one key, and only finds the nearest rows.

CREATE UNIQUE INDEX ON t USING ivfflat (v)
----
ERROR 0A000: access method "ivfflat" does not support unique indexes
HINT: A vector index has one key, and only finds the nearest rows.

CREATE INDEX ON t USING ivfflat (v) WITH (m = 16)
----
ERROR 22023: unrecognized parameter "m"

CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 101)
----
ERROR 22023: value 101 out of bounds for option "m"
DETAIL: Valid values are between "2" and "100".

CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 33)
----
ERROR 22023: ef_construction must be greater than or equal to 2 * m

INSERT INTO t (id, kind, v, h, free) SELECT i, i % 2, ARRAY[i, i % 5, 1], ARRAY[i % 3, 0, 0], CASE WHEN i % 2 = 0 THEN '[1,2]' ELSE '[1]' END::vector FROM generate_series(1, 30) i
----
INSERT 0 30

CREATE INDEX CONCURRENTLY IF NOT EXISTS near ON t USING ivfflat (v) WITH (lists = 100, cell_size = 8)
----
CREATE INDEX

CREATE INDEX angle ON t USING hnsw (h halfvec_cosine_ops) WITH (ef_construction = 300, m = 16); CREATE INDEX pairs ON t USING hnsw ((free::halfvec(2)) halfvec_ip_ops) WHERE kind = 0; ALTER INDEX angle SET (m = 8); SELECT indexdef FROM pg_indexes WHERE tablename = 't' ORDER BY indexname
----
CREATE INDEX
CREATE INDEX
ALTER INDEX
indexdef
CREATE INDEX angle ON public.t USING hnsw (h halfvec_cosine_ops) WITH (ef_construction='300', m='8')
CREATE INDEX near ON public.t USING ivfflat (v) WITH (lists='100', cell_size='8')
CREATE INDEX pairs ON public.t USING hnsw (((free)::halfvec(2)) halfvec_ip_ops) WHERE (kind = 0)
CREATE UNIQUE INDEX t_pkey ON public.t USING btree (id)
SELECT 4

SELECT amname, count(*), pg_indexam_has_property(a.oid, 'can_order'), min(pg_describe_object(c.tableoid, c.oid, 0)) FROM pg_am a JOIN pg_opclass c ON opcmethod = a.oid WHERE amname IN ('hnsw', 'ivfflat') GROUP BY 1, 3 ORDER BY 1
----
amname | count | pg_indexam_has_property | min
hnsw | 6 | f | operator class halfvec_cosine_ops for access method hnsw
ivfflat | 6 | f | operator class halfvec_cosine_ops for access method ivfflat
SELECT 2

INSERT INTO t (id, kind, free) VALUES (99, 0, '[1,2,3]')
----
ERROR 22000: expected 2 dimensions, not 3

-- Rows exchange keys, lose their vectors, leave a predicate, and come back.
UPDATE t SET id = 31 - id; UPDATE t SET v = NULL, h = '[0,0,0]', kind = 1 WHERE id < 5; DELETE FROM t WHERE id > 25; INSERT INTO t (id, v) VALUES (1, '[1,1,1]'), (30, '[2,2,2]') ON CONFLICT (id) DO UPDATE SET v = excluded.v
----
UPDATE 30
UPDATE 4
DELETE 5
INSERT 0 2

CHECK TABLE t
----
object | subject | status | detail
postgres.public.t | rows | ok | rows: 26, indexes: 4, constraints: 0
postgres.public.t | replicas | ok | ranges: 1, replicas: 1
CHECK

UNDO LAST TRANSACTION
----
UNDO 30

REINDEX INDEX CONCURRENTLY near
----
REINDEX

REINDEX TABLE t; SELECT id FROM t ORDER BY v <-> '[7,2,1]' LIMIT 1
----
REINDEX
id
7
SELECT 1

ALTER TABLE t ALTER v TYPE vector
----
ERROR 22023: column does not have dimensions
HINT: Declare them, as in vector(384), or index a cast to such a type.

ALTER TABLE t ALTER v TYPE halfvec(3)
----
ERROR 42704: data type halfvec has no default operator class for access method "ivfflat"
HINT: You must specify an operator class for the index or define a default operator class for the data type.

ALTER TABLE t ALTER v TYPE vector(2) USING subvector(v, 1, 2)
----
ALTER TABLE

CHECK TABLE t
----
object | subject | status | detail
postgres.public.t | rows | ok | rows: 30, indexes: 4, constraints: 0
postgres.public.t | replicas | ok | ranges: 1, replicas: 1
CHECK

-- Each partition has an index of its own; a table that has the same one keeps it.
CREATE TABLE p (LIKE t INCLUDING INDEXES) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (100) TO (200); ALTER TABLE p ATTACH PARTITION t FOR VALUES FROM (0) TO (100); UPDATE p SET id = id + 100 WHERE id < 10; SELECT inhparent::regclass, inhrelid::regclass FROM pg_inherits ORDER BY 1, 2
----
CREATE TABLE
CREATE TABLE
ALTER TABLE
UPDATE 9
inhparent | inhrelid
p | t
p | p1
p_pkey | t_pkey
p_pkey | p1_pkey
p_v_idx | near
p_v_idx | p1_v_idx
p_h_idx | angle
p_h_idx | p1_h_idx
p_free_idx | pairs
p_free_idx | p1_free_idx
SELECT 10

CHECK TABLE p
----
object | subject | status | detail
postgres.public.t | rows | ok | rows: 21, indexes: 4, constraints: 0
postgres.public.p1 | rows | ok | rows: 9, indexes: 4, constraints: 0
postgres.public.t | replicas | ok | ranges: 1, replicas: 1
postgres.public.p1 | replicas | ok | ranges: 1, replicas: 1
CHECK

TRUNCATE p1; ALTER TABLE p DROP h; DROP EXTENSION vector CASCADE; SELECT indexname FROM pg_indexes WHERE tablename = 't'
----
TRUNCATE TABLE
ALTER TABLE
NOTICE: drop cascades to 3 other objects
DROP EXTENSION
indexname
t_pkey
SELECT 1
