-- The extension `vector`. tests/clients/pgvector compares its functions with those of pgvector.
SELECT '[1]'::vector
----
ERROR 42704: type "vector" does not exist
POSITION: 15

-- Quorate only from here on: PostgreSQL has no pgvector by itself.
CREATE EXTENSION vector; CREATE TABLE t (id int PRIMARY KEY, v vector(3), h halfvec(3), j jsonb)
----
CREATE EXTENSION
CREATE TABLE

INSERT INTO t VALUES (1, '[1,2,3]', '[0.1,-0,2.00390625]', '{"a": 1}'), (2, ARRAY[-1, 0, 0.5], ARRAY[1, 2, 3], NULL), (3, NULL, NULL, '[]') RETURNING *
----
id | v | h | j
1 | [1,2,3] | [0.099975586,0,2.0039062] | {"a": 1}
2 | [-1,0,0.5] | [1,2,3] | NULL
3 | NULL | NULL | []
INSERT 0 3

INSERT INTO t VALUES (4, '[1,2]')
----
ERROR 22000: expected 3 dimensions, not 2

INSERT INTO t VALUES (4, '[1,2,NaN]')
----
ERROR 22000: NaN not allowed in vector
POSITION: 26

UPDATE t SET h = '[70000,0,0]'::vector
----
ERROR 22003: "70000" is out of range for type halfvec

SELECT '[1,2'::vector
----
ERROR 22P02: invalid input syntax for type vector: "[1,2"
POSITION: 8

SELECT '[1]'::vector(16001)
----
ERROR 22023: dimensions for type vector cannot exceed 16000

SELECT id, v <-> '[1,2,5]', v <#> h, v <=> v, v <+> '[0,0,0]', v + v, v * v - v, v || h, v::real[] FROM t ORDER BY id
----
id | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | v
1 | 2 | -6.1116943359375 | 0 | 6 | [2,4,6] | [0,2,6] | [1,2,3,0.099975586,0,2.0039062] | {1,2,3}
2 | 5.315072906367325 | -0.5 | 0 | 1.5 | [-2,0,1] | [2,0,-0.25] | [-1,0,0.5,1,2,3] | {-1,0,0.5}
3 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL
SELECT 3

SELECT vector_dims(v), vector_norm('[3,4]'), l2_normalize('[3,4]'::halfvec), subvector(v, 2, 9), binary_quantize(v) <~> '001', binary_quantize(v) <%> '011' FROM t WHERE id = 1
----
vector_dims | vector_norm | l2_normalize | subvector | ?column? | ?column?
3 | 5 | [0.60009766,0.7998047] | [2,3] | 2 | 0.33333333333333337
SELECT 1

SELECT avg(v), sum(h), public.avg(h), array_agg(v ORDER BY v) FROM t
----
avg | sum | avg | array_agg
[0,1,1.75] | [1.0996094,2,5.0039062] | [0.5498047,1,2.5019531] | {"[-1,0,0.5]","[1,2,3]",NULL}
SELECT 1

SELECT '[1e6,1e-5,33554448,1048576.25]'::vector
----
vector
[1e+06,1e-05,3.3554448e+07,1.0485762e+06]
SELECT 1

-- The two zeros are one value, also in a key.
CREATE TABLE k (v vector PRIMARY KEY); INSERT INTO k VALUES ('[0]'), ('[1,-1]'), ('[-2]'), ('[1]'), ('[-1e-30]'); SELECT * FROM k ORDER BY v DESC
----
CREATE TABLE
INSERT 0 5
v
[1,-1]
[1]
[0]
[-1e-30]
[-2]
SELECT 5

INSERT INTO k VALUES ('[-0]')
----
ERROR 23505: duplicate key value violates unique constraint "k_pkey"
DETAIL: Key (v)=([0]) already exists.

COPY t FROM STDIN
<<
4	[3,2,1]	[1,1,1]	\N
----
COPY 1

COPY (SELECT * FROM t WHERE id = 4) TO STDOUT
----
COPY OUT of 4 columns
4	[3,2,1]	[1,1,1]	\N
COPY 1

-- Leaseholders find the nearest rows, also below a projection, and give the answers of the row operators.
INSERT INTO t SELECT i, ARRAY[i % 7, i % 11, i % 13], ARRAY[i % 5, 1, i], jsonb_build_object('a', i % 2) FROM generate_series(5, 99) i; SET column_batch_rows = 4
----
INSERT 0 95
SET

SELECT id FROM t ORDER BY v <=> '[1,2,3]', id LIMIT 3; SELECT id, j, '[1,1,50]' <-> h AS d FROM t WHERE j ->> 'a' = '1' ORDER BY d, id LIMIT 3; SELECT id, 1 - (v <#> '[1,2,3]') FROM t ORDER BY v <#> '[1,2,3]' DESC LIMIT 2
----
id
1
59
58
SELECT 3
id | j | d
51 | {"a": 1} | 1
47 | {"a": 1} | 3.1622776601683795
49 | {"a": 1} | 3.1622776601683795
SELECT 3
id | ?column?
3 | NULL
2 | 1.5
SELECT 2

SET column_batch_rows = 0; SELECT id FROM t ORDER BY v <=> '[1,2,3]', id LIMIT 3; SELECT id, j, '[1,1,50]' <-> h AS d FROM t WHERE j ->> 'a' = '1' ORDER BY d, id LIMIT 3; SELECT id, 1 - (v <#> '[1,2,3]') FROM t ORDER BY v <#> '[1,2,3]' DESC LIMIT 2; SET column_batch_rows = 4
----
SET
id
1
59
58
SELECT 3
id | j | d
51 | {"a": 1} | 1
47 | {"a": 1} | 3.1622776601683795
49 | {"a": 1} | 3.1622776601683795
SELECT 3
id | ?column?
3 | NULL
2 | 1.5
SELECT 2
SET

EXPLAIN (COSTS OFF) SELECT id FROM t ORDER BY v <=> '[1,2,3]' LIMIT 3
----
QUERY PLAN
Project
  ->  Limit
        ->  Top-N Sort
              Sort Key: (v <=> '[1,2,3]'::vector)
              ->  Seq Scan on t
EXPLAIN

-- Rows beyond the nearest are dropped before they reach a batch, but not those that tie.
SELECT id, v <+> '[3,3,3]' AS d FROM t ORDER BY d, id DESC LIMIT 6; SELECT id FROM t ORDER BY v <+> '[3,3,3]' NULLS FIRST LIMIT 2
----
id | d
80 | 1
81 | 2
94 | 3
68 | 3
16 | 3
4 | 3
SELECT 6
id
3
80
SELECT 2

-- A row that is not among the first still fails the statement.
SELECT 1 / (id - 90), v <-> '[1,2,3]' AS d FROM t ORDER BY d LIMIT 1
----
ERROR 22012: division by zero

SELECT id FROM t ORDER BY v <-> '[1,2]' LIMIT 1
----
ERROR 22000: different vector dimensions 3 and 2

-- Rows from before a column have its default.
ALTER TABLE t ADD w vector(1) DEFAULT '[5]'; UPDATE t SET w = '[2]' WHERE id = 70; SELECT id, w <-> '[1]' AS d FROM t ORDER BY d, id LIMIT 2
----
ALTER TABLE
UPDATE 1
id | d
70 | 1
1 | 4
SELECT 2

ALTER TABLE t ALTER v TYPE vector(2)
----
ERROR 22000: expected 2 dimensions, not 3

ALTER TABLE t ALTER w TYPE halfvec(1); SELECT w, count(*) FROM t GROUP BY w ORDER BY w
----
ALTER TABLE
w | count
[2] | 1
[5] | 98
SELECT 2

CREATE TABLE s (v sparsevec(3))
----
ERROR 0A000: type sparsevec is not supported
POSITION: 19
HINT: Use vector or halfvec.

SELECT to_regtype('sparsevec'), to_regtype('halfvec'), 'l2_distance(vector,vector)'::regprocedure, '<=>(halfvec,halfvec)'::regoperator
----
to_regtype | to_regtype | regprocedure | regoperator
NULL | halfvec | l2_distance(vector,vector) | <=>(halfvec,halfvec)
SELECT 1

SELECT castsource::regtype, castcontext, castfunc::regprocedure FROM pg_cast WHERE casttarget = 'vector'::regtype ORDER BY castsource
----
castsource | castcontext | castfunc
integer[] | a | array_to_vector(integer[],integer,boolean)
real[] | a | array_to_vector(real[],integer,boolean)
double precision[] | a | array_to_vector(double precision[],integer,boolean)
numeric[] | a | array_to_vector(numeric[],integer,boolean)
vector | i | vector(vector,integer,boolean)
halfvec | a | halfvec_to_vector(halfvec,integer,boolean)
SELECT 6

-- A user's overload does not hide the functions of the extension.
CREATE FUNCTION l2_distance(real[], real[]) RETURNS float8 LANGUAGE sql RETURN -1; SELECT l2_distance(v, '[1,2,4]'), l2_distance(h, h), l2_distance(v::real[], '{1}'), l2_norm('[0.1]'::vector) FROM t WHERE id = 1
----
CREATE FUNCTION
l2_distance | l2_distance | l2_distance | l2_norm
1 | 0 | -1 | 0.10000000149011612
SELECT 1

CREATE FUNCTION l2_distance(anyelement, anyelement) RETURNS float8 LANGUAGE sql AS 'SELECT -2';
CREATE FUNCTION hamming_distance(anyelement, anyelement) RETURNS float8 LANGUAGE sql AS 'SELECT -2';
CREATE SCHEMA later; CREATE FUNCTION later.l2_distance(vector, vector) RETURNS float8 RETURN -3; SET LOCAL search_path = public, later;
SELECT l2_distance(v, v), l2_distance(1, 1), hamming_distance(B'10', B'11') FROM t WHERE id = 1;
DROP FUNCTION l2_distance(anyelement, anyelement), hamming_distance(anyelement, anyelement), later.l2_distance; DROP SCHEMA later
----
CREATE FUNCTION
CREATE FUNCTION
CREATE SCHEMA
CREATE FUNCTION
SET
l2_distance | l2_distance | hamming_distance
0 | -2 | 1
SELECT 1
DROP FUNCTION
DROP SCHEMA

CREATE FUNCTION l2_distance(vector, vector) RETURNS float8 RETURN -1
----
ERROR 42723: function "l2_distance" already exists with same argument types

SELECT pg_describe_object('pg_cast'::regclass, oid, 0) FROM pg_cast WHERE castsource = 'vector'::regtype ORDER BY casttarget
----
pg_describe_object
cast from vector to real[]
cast from vector to vector
cast from vector to halfvec
SELECT 3

CREATE VIEW labeled AS SELECT 1 AS vector; CREATE VIEW typed AS SELECT CAST('[1]' AS vector)::text; CREATE VIEW bits AS SELECT B'10' <~> B'11' AS d; DROP EXTENSION vector
----
CREATE VIEW
CREATE VIEW
CREATE VIEW
ERROR 2BP01: cannot drop extension vector because other objects depend on it
DETAIL: column v of table t depends on extension vector
column h of table t depends on extension vector
column w of table t depends on extension vector
column v of table k depends on extension vector
view typed depends on extension vector
view bits depends on extension vector
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TABLE k; DROP EXTENSION vector CASCADE; SELECT * FROM t WHERE id = 1; SELECT count(*) FROM pg_proc WHERE proname = 'l1_distance'
----
DROP TABLE
NOTICE: drop cascades to 3 other objects
DROP EXTENSION
id | j
1 | {"a": 1}
SELECT 1
count
0
SELECT 1

-- In a schema of its own, definitions name it, and its use needs a right.
CREATE SCHEMA ext; CREATE EXTENSION vector SCHEMA ext; ALTER TABLE t ADD v ext.vector(2); CREATE VIEW mean AS SELECT avg(v) <-> '[1,2]'::vector(2) AS d FROM t; SELECT pg_get_viewdef('mean')
----
CREATE SCHEMA
CREATE EXTENSION
ALTER TABLE
CREATE VIEW
pg_get_viewdef
 SELECT (ext.avg(t.v) OPERATOR(ext.<->) '[1,2]'::ext.vector(2)) AS d
   FROM t;
SELECT 1

CREATE ROLE reader; GRANT SELECT ON t TO reader; SET ROLE reader; SELECT v <-> v FROM t
----
CREATE ROLE
GRANT
SET
ERROR 42501: permission denied for schema ext
