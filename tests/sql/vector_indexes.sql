-- The definitions of vector indexes, and their writers. CHECK TABLE compares each index with its rows.
CREATE TABLE t (id int PRIMARY KEY, kind int)
----

CREATE INDEX ON t USING hnsw (kind)
----

-- Quorate only from here on: PostgreSQL has no pgvector by itself. The errors are those of pgvector 0.8.
CREATE EXTENSION vector; ALTER TABLE t ADD v vector(3), ADD h halfvec(3), ADD free vector, ADD wide vector(2001)
----

CREATE INDEX ON t USING hnsw (v)
----

CREATE INDEX ON t USING hnsw (h vector_l2_ops)
----

CREATE INDEX ON t USING hnsw (free vector_l2_ops)
----

CREATE INDEX ON t USING hnsw (coalesce(v, free) vector_l2_ops)
----

CREATE DOMAIN place AS vector(2); CREATE TABLE d (at place); CREATE INDEX ON d USING ivfflat (at)
----

CREATE INDEX ON t USING ivfflat (wide)
----

CREATE INDEX ON t USING hnsw (v vector_l1_ops)
----

CREATE INDEX ON t USING hnsw ((binary_quantize(v)::bit(3)) bit_hamming_ops)
----

CREATE INDEX ON t USING ivfflat (v, v)
----

CREATE UNIQUE INDEX ON t USING ivfflat (v)
----

CREATE INDEX ON t USING ivfflat (v) WITH (m = 16)
----

CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 101)
----

CREATE INDEX ON t USING hnsw (v vector_l2_ops) WITH (m = 33)
----

INSERT INTO t (id, kind, v, h, free) SELECT i, i % 2, ARRAY[i, i % 5, 1], ARRAY[i % 3, 0, 0], CASE WHEN i % 2 = 0 THEN '[1,2]' ELSE '[1]' END::vector FROM generate_series(1, 30) i
----

CREATE INDEX CONCURRENTLY IF NOT EXISTS near ON t USING ivfflat (v) WITH (lists = 100, cell_size = 8)
----

CREATE INDEX angle ON t USING hnsw (h halfvec_cosine_ops) WITH (ef_construction = 300, m = 16); CREATE INDEX pairs ON t USING hnsw ((free::halfvec(2)) halfvec_ip_ops) WHERE kind = 0; ALTER INDEX angle SET (m = 8); SELECT indexdef FROM pg_indexes WHERE tablename = 't' ORDER BY indexname
----

SELECT amname, count(*), pg_indexam_has_property(a.oid, 'can_order'), min(pg_describe_object(c.tableoid, c.oid, 0)) FROM pg_am a JOIN pg_opclass c ON opcmethod = a.oid WHERE amname IN ('hnsw', 'ivfflat') GROUP BY 1, 3 ORDER BY 1
----

INSERT INTO t (id, kind, free) VALUES (99, 0, '[1,2,3]')
----

-- Rows exchange keys, lose their vectors, leave a predicate, and come back.
UPDATE t SET id = 31 - id; UPDATE t SET v = NULL, h = '[0,0,0]', kind = 1 WHERE id < 5; DELETE FROM t WHERE id > 25; INSERT INTO t (id, v) VALUES (1, '[1,1,1]'), (30, '[2,2,2]') ON CONFLICT (id) DO UPDATE SET v = excluded.v
----

CHECK TABLE t
----

UNDO LAST TRANSACTION
----

REINDEX INDEX CONCURRENTLY near
----

REINDEX TABLE t; SELECT id FROM t ORDER BY v <-> '[7,2,1]' LIMIT 1
----

ALTER TABLE t ALTER v TYPE vector
----

ALTER TABLE t ALTER v TYPE halfvec(3)
----

ALTER TABLE t ALTER v TYPE vector(2) USING subvector(v, 1, 2)
----

CHECK TABLE t
----

-- Each partition has an index of its own; a table that has the same one keeps it.
CREATE TABLE p (LIKE t INCLUDING INDEXES) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (100) TO (200); ALTER TABLE p ATTACH PARTITION t FOR VALUES FROM (0) TO (100); UPDATE p SET id = id + 100 WHERE id < 10; SELECT inhparent::regclass, inhrelid::regclass FROM pg_inherits ORDER BY 1, 2
----

CHECK TABLE p
----

TRUNCATE p1; ALTER TABLE p DROP h; DROP EXTENSION vector CASCADE; SELECT indexname FROM pg_indexes WHERE tablename = 't'
----
