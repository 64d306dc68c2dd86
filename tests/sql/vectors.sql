-- The extension `vector`. tests/clients/pgvector compares its functions with those of pgvector.
SELECT '[1]'::vector
----

-- Quorate only from here on: PostgreSQL has no pgvector by itself.
CREATE EXTENSION vector; CREATE TABLE t (id int PRIMARY KEY, v vector(3), h halfvec(3), j jsonb)
----

INSERT INTO t VALUES (1, '[1,2,3]', '[0.1,-0,2.00390625]', '{"a": 1}'), (2, ARRAY[-1, 0, 0.5], ARRAY[1, 2, 3], NULL), (3, NULL, NULL, '[]') RETURNING *
----

INSERT INTO t VALUES (4, '[1,2]')
----

INSERT INTO t VALUES (4, '[1,2,NaN]')
----

UPDATE t SET h = '[70000,0,0]'::vector
----

SELECT '[1,2'::vector
----

SELECT '[1]'::vector(16001)
----

SELECT id, v <-> '[1,2,5]', v <#> h, v <=> v, v <+> '[0,0,0]', v + v, v * v - v, v || h, v::real[] FROM t ORDER BY id
----

SELECT vector_dims(v), vector_norm('[3,4]'), l2_normalize('[3,4]'::halfvec), subvector(v, 2, 9), binary_quantize(v) <~> '001', binary_quantize(v) <%> '011' FROM t WHERE id = 1
----

SELECT avg(v), sum(h), public.avg(h), array_agg(v ORDER BY v) FROM t
----

SELECT '[1e6,1e-5,33554448,1048576.25]'::vector
----

-- The two zeros are one value, also in a key.
CREATE TABLE k (v vector PRIMARY KEY); INSERT INTO k VALUES ('[0]'), ('[1,-1]'), ('[-2]'), ('[1]'), ('[-1e-30]'); SELECT * FROM k ORDER BY v DESC
----

INSERT INTO k VALUES ('[-0]')
----

COPY t FROM STDIN
<<
4	[3,2,1]	[1,1,1]	\N
----

COPY (SELECT * FROM t WHERE id = 4) TO STDOUT
----

-- Leaseholders find the nearest rows, also below a projection, and give the answers of the row operators.
INSERT INTO t SELECT i, ARRAY[i % 7, i % 11, i % 13], ARRAY[i % 5, 1, i], jsonb_build_object('a', i % 2) FROM generate_series(5, 99) i; SET column_batch_rows = 4
----

SELECT id FROM t ORDER BY v <=> '[1,2,3]', id LIMIT 3; SELECT id, j, '[1,1,50]' <-> h AS d FROM t WHERE j ->> 'a' = '1' ORDER BY d, id LIMIT 3; SELECT id, 1 - (v <#> '[1,2,3]') FROM t ORDER BY v <#> '[1,2,3]' DESC LIMIT 2
----

SET column_batch_rows = 0; SELECT id FROM t ORDER BY v <=> '[1,2,3]', id LIMIT 3; SELECT id, j, '[1,1,50]' <-> h AS d FROM t WHERE j ->> 'a' = '1' ORDER BY d, id LIMIT 3; SELECT id, 1 - (v <#> '[1,2,3]') FROM t ORDER BY v <#> '[1,2,3]' DESC LIMIT 2; SET column_batch_rows = 4
----

EXPLAIN (COSTS OFF) SELECT id FROM t ORDER BY v <=> '[1,2,3]' LIMIT 3
----

-- Rows beyond the nearest are dropped before they reach a batch, but not those that tie.
SELECT id, v <+> '[3,3,3]' AS d FROM t ORDER BY d, id DESC LIMIT 6; SELECT id FROM t ORDER BY v <+> '[3,3,3]' NULLS FIRST LIMIT 2
----

-- A row that is not among the first still fails the statement.
SELECT 1 / (id - 90), v <-> '[1,2,3]' AS d FROM t ORDER BY d LIMIT 1
----

SELECT id FROM t ORDER BY v <-> '[1,2]' LIMIT 1
----

-- Rows from before a column have its default.
ALTER TABLE t ADD w vector(1) DEFAULT '[5]'; UPDATE t SET w = '[2]' WHERE id = 70; SELECT id, w <-> '[1]' AS d FROM t ORDER BY d, id LIMIT 2
----

ALTER TABLE t ALTER v TYPE vector(2)
----

ALTER TABLE t ALTER w TYPE halfvec(1); SELECT w, count(*) FROM t GROUP BY w ORDER BY w
----

CREATE INDEX ON t USING hnsw (v vector_cosine_ops) WITH (m = 16)
----

CREATE INDEX ON t USING ivfflat (v)
----

CREATE TABLE s (v sparsevec(3))
----

SELECT to_regtype('sparsevec'), to_regtype('halfvec'), 'l2_distance(vector,vector)'::regprocedure, '<=>(halfvec,halfvec)'::regoperator
----

SELECT castsource::regtype, castcontext, castfunc::regprocedure FROM pg_cast WHERE casttarget = 'vector'::regtype ORDER BY castsource
----

-- A user's overload does not hide the functions of the extension.
CREATE FUNCTION l2_distance(real[], real[]) RETURNS float8 LANGUAGE sql RETURN -1; SELECT l2_distance(v, '[1,2,4]'), l2_distance(h, h), l2_distance(v::real[], '{1}'), l2_norm('[0.1]'::vector) FROM t WHERE id = 1
----

SELECT pg_describe_object('pg_cast'::regclass, oid, 0) FROM pg_cast WHERE castsource = 'vector'::regtype ORDER BY casttarget
----

CREATE VIEW labeled AS SELECT 1 AS vector; CREATE VIEW typed AS SELECT CAST('[1]' AS vector)::text; CREATE VIEW bits AS SELECT B'10' <~> B'11' AS d; DROP EXTENSION vector
----

DROP TABLE k; DROP EXTENSION vector CASCADE; SELECT * FROM t WHERE id = 1; SELECT count(*) FROM pg_proc WHERE proname = 'l1_distance'
----

-- In a schema of its own, definitions name it, and its use needs a right.
CREATE SCHEMA ext; CREATE EXTENSION vector SCHEMA ext; ALTER TABLE t ADD v ext.vector(2); CREATE VIEW mean AS SELECT avg(v) <-> '[1,2]' AS d FROM t; SELECT pg_get_viewdef('mean')
----

CREATE ROLE reader; GRANT SELECT ON t TO reader; SET ROLE reader; SELECT v <-> v FROM t
----
