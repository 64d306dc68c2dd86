-- Searches of vector indexes: which queries use one, and that they lose no row. vector_indexes.sql has their definitions.
-- Quorate only from here on: PostgreSQL has no pgvector by itself.
CREATE EXTENSION vector;
CREATE TABLE kind (id int PRIMARY KEY, name text);
INSERT INTO kind SELECT i, 'kind ' || i FROM generate_series(0, 19) i;
CREATE TABLE item (id int PRIMARY KEY, kind int, note text, v vector(3));
INSERT INTO item SELECT i, i % 20, 'n' || i % 7, ARRAY[i * 37 % 101, i * 53 % 103 - 50, i * 71 % 107] FROM generate_series(1, 200) i;
INSERT INTO item VALUES (201, 1, NULL, NULL), (202, 1, NULL, '[0,0,0]')
----
CREATE EXTENSION
CREATE TABLE
INSERT 0 20
CREATE TABLE
INSERT 0 200
INSERT 0 2

CREATE INDEX item_l2 ON item USING hnsw (v vector_l2_ops) WITH (cell_size = 32)
----
CREATE INDEX

CREATE INDEX item_cosine ON item USING ivfflat (v vector_cosine_ops) WITH (cell_size = 32)
----
CREATE INDEX

-- The settings of pgvector are checked.
SELECT name, setting, min_val, max_val, enumvals FROM pg_settings WHERE name ~ '^(hnsw|ivfflat)\.' ORDER BY 1
----
name | setting | min_val | max_val | enumvals
hnsw.ef_search | 40 | 1 | 1000 | NULL
hnsw.iterative_scan | off | NULL | NULL | {off,relaxed_order,strict_order}
hnsw.max_scan_tuples | 20000 | 1 | 2147483647 | NULL
hnsw.scan_mem_multiplier | 1 | 1 | 1000 | NULL
ivfflat.iterative_scan | off | NULL | NULL | {off,relaxed_order}
ivfflat.max_probes | 32768 | 1 | 32768 | NULL
ivfflat.probes | 1 | 1 | 32768 | NULL
SELECT 7

SET hnsw.ef_search = 1001
----
ERROR 22023: 1001 is outside the valid range for parameter "hnsw.ef_search" (1 .. 1000)

SET hnsw.iterative_scan = strict_order; SET ivfflat.max_probes = 100; SET hnsw.max_scan_tuples = 1; SET enable_seqscan = off
----
SET
SET
SET
SET

EXPLAIN (COSTS OFF) SELECT id, v <-> '[50,0,50]' AS distance FROM item WHERE note = 'n1' ORDER BY distance LIMIT 3 OFFSET 1
----
QUERY PLAN
Sort
  Sort Key: (v <-> '[50,0,50]'::vector)
  ->  Limit
        ->  Limit
              ->  Project
                    ->  Vector Index Scan using item_l2 on item
                          Order By: (v <-> '[50,0,50]'::vector)
                          Filter: (note = 'n1'::text)
EXPLAIN

SELECT id, v <-> '[50,0,50]' AS distance FROM item WHERE note = 'n1' ORDER BY distance LIMIT 3 OFFSET 1
----
id | distance
141 | 20.12461179749811
1 | 24.879710609249457
127 | 25.41653005427767
SELECT 3

-- With all cells open, the answer is the exact one. `compared` also says whether the plan has the index.
SET ivfflat.probes = 32768;
CREATE FUNCTION compared(query text, OUT indexed bool, OUT exact bool, OUT count int) LANGUAGE plpgsql AS $$
DECLARE line text; found text[]; expected text[]; rows text := format('SELECT ARRAY(SELECT r::text FROM (%s) r)', query);
BEGIN
  indexed := false;
  FOR line IN EXECUTE 'EXPLAIN ' || query LOOP indexed := indexed OR line LIKE '%Vector Index Scan%'; END LOOP;
  EXECUTE rows INTO found;
  SET enable_indexscan = off;
  EXECUTE rows INTO expected;
  RESET enable_indexscan;
  exact := found = expected;
  count := cardinality(found);
END $$
----
SET
CREATE FUNCTION

-- The shapes that libraries send.
SELECT name, (c).* FROM (VALUES
  ('plain', $$SELECT id FROM item ORDER BY v <-> '[9,9,9]', id LIMIT 5$$),
  ('commuted', $$SELECT id FROM item ORDER BY '[9,9,9]' <=> v, id LIMIT 5$$),
  ('cast', $$SELECT id, v <=> CAST('[9,9,9]'::text AS vector(3)) FROM item ORDER BY 2 LIMIT 5 OFFSET 40$$),
  ('join', $$SELECT i.id, k.name, v <=> '[9,9,9]' d FROM item i JOIN kind k ON k.id = i.kind WHERE i.kind = 3 ORDER BY d LIMIT 4$$),
  ('join that drops', $$SELECT i.id FROM kind k JOIN item i ON k.id = i.kind WHERE k.name <> 'kind 3' ORDER BY v <-> '[9,9,9]', 1 LIMIT 30$$),
  ('left join', $$SELECT i.id, k.name FROM item i LEFT JOIN kind k ON k.id = i.id ORDER BY v <-> '[9,9,9]', 1 LIMIT 5$$),
  ('exists', $$SELECT id FROM item WHERE EXISTS (SELECT FROM kind WHERE kind.id = item.kind + 5) ORDER BY v <-> '[9,9,9]', 1 LIMIT 5$$),
  ('with', $$WITH d AS (SELECT id, v <-> '[9,9,9]' AS d FROM item) SELECT * FROM d WHERE d > 30 ORDER BY d, id LIMIT 5$$),
  ('materialized', $$WITH d AS MATERIALIZED (SELECT id, v <-> '[9,9,9]' AS d FROM item ORDER BY 2, 1 LIMIT 9) SELECT * FROM d WHERE d < 30$$),
  ('subquery', $$SELECT id FROM item WHERE id <> 7 ORDER BY v <-> (SELECT v FROM item WHERE id = 7), id LIMIT 5$$),
  ('constant row', $$SELECT id FROM item, (SELECT '[9,9,9]'::vector AS q) p ORDER BY v <-> q, id LIMIT 5$$),
  ('ranks', $$SELECT id, rank() OVER (ORDER BY v <=> '[9,9,9]') FROM item ORDER BY v <=> '[9,9,9]' LIMIT 5$$),
  ('numbers', $$SELECT id, row_number() OVER (ORDER BY v <=> '[9,9,9]') n FROM item ORDER BY n LIMIT 5 OFFSET 1$$),
  ('lateral', $$SELECT a.id, b.id FROM item a, LATERAL (SELECT id FROM item WHERE kind <> a.kind ORDER BY v <-> a.v, id LIMIT 2) b WHERE a.id < 4$$),
  ('correlated', $$SELECT (SELECT id FROM item WHERE kind = a.kind + 1 ORDER BY v <-> a.v, id LIMIT 1) FROM item a WHERE a.id < 4$$)
) q (name, query), LATERAL (SELECT compared(query) OFFSET 0) r (c)
----
name | indexed | exact | count
plain | t | t | 5
commuted | t | t | 5
cast | t | t | 5
join | t | t | 4
join that drops | t | t | 30
left join | t | t | 5
exists | t | t | 5
with | t | t | 5
materialized | t | t | 9
subquery | t | t | 5
constant row | t | t | 5
ranks | t | t | 5
numbers | t | t | 5
lateral | t | t | 6
correlated | t | t | 3
SELECT 15

-- Nothing cuts a result short. Rows without a distance come last.
SELECT name, (c).* FROM (VALUES
  ('rare', $$SELECT id FROM item WHERE id % 50 = 0 ORDER BY v <-> '[9,9,9]', id LIMIT 5$$),
  ('dropped above', $$SELECT id FROM item WHERE (SELECT id % 50) = 1 ORDER BY v <-> '[9,9,9]', id LIMIT 5$$),
  ('NaN and NULL', $$SELECT id FROM item WHERE kind = 1 ORDER BY v <=> '[9,9,9]' LIMIT 12$$),
  ('NULL query', $$SELECT id FROM item ORDER BY v <-> (SELECT v FROM item WHERE id = 201), id LIMIT 3$$),
  ('zero query', $$SELECT id FROM item ORDER BY v <=> '[0,0,0]', id LIMIT 3$$),
  ('NULL limit', $$SELECT id FROM item ORDER BY v <-> '[9,9,9]', id LIMIT (SELECT NULL::int)$$)
) q (name, query), LATERAL (SELECT compared(query) OFFSET 0) r (c)
----
name | indexed | exact | count
rare | t | t | 4
dropped above | t | t | 5
NaN and NULL | t | t | 12
NULL query | t | t | 3
zero query | t | t | 3
NULL limit | t | t | 202
SELECT 6

SELECT id FROM item ORDER BY v <-> '[1,2]' LIMIT 1
----
ERROR 22000: different vector dimensions 3 and 2

-- These are searched exactly.
SELECT name, (c).indexed FROM (VALUES
  ('no limit', $$SELECT id FROM item WHERE id < 3 ORDER BY v <-> '[9,9,9]'$$),
  ('descending', $$SELECT id FROM item ORDER BY v <-> '[9,9,9]' DESC LIMIT 1$$),
  ('other distance', $$SELECT id FROM item ORDER BY v <#> '[9,9,9]' LIMIT 1$$),
  ('with ties', $$SELECT id FROM item ORDER BY v <-> '[9,9,9]' FETCH FIRST 1 ROW WITH TIES$$),
  ('locking', $$SELECT id FROM item ORDER BY v <-> '[9,9,9]' LIMIT 1 FOR UPDATE$$),
  ('few keys', $$SELECT id FROM item WHERE id IN (1, 2, 3) ORDER BY v <-> '[9,9,9]' LIMIT 1$$),
  ('two rows', $$SELECT a.id FROM item a JOIN item b ON b.id = a.id + 1 ORDER BY a.v <-> b.v LIMIT 1$$),
  ('nullable side', $$SELECT k.id FROM kind k LEFT JOIN item i ON i.id = k.id ORDER BY v <-> '[9,9,9]' LIMIT 1$$),
  ('other ranks', $$SELECT id, rank() OVER (ORDER BY v <=> '[9,9,9]') FROM item ORDER BY v <=> '[9,0,9]' LIMIT 1$$),
  ('fenced', $$WITH m AS MATERIALIZED (SELECT * FROM item) SELECT id FROM m ORDER BY v <-> '[9,9,9]' LIMIT 1$$)
) q (name, query), LATERAL (SELECT compared(query) OFFSET 0) r (c)
----
name | indexed
no limit | f
descending | f
other distance | f
with ties | f
locking | f
few keys | f
two rows | f
nullable side | f
other ranks | f
fenced | f
SELECT 10

-- A transaction finds its own rows at once, and not those that it has deleted or moved. The plan serves all parameters.
PREPARE near(vector, int) AS SELECT id FROM item ORDER BY v <-> $1, id LIMIT $2; RESET ivfflat.probes
----
PREPARE
RESET

EXECUTE near('[50,0,50]', 3)
----
id
67
168
34
SELECT 3

BEGIN;
DELETE FROM item WHERE id = (SELECT id FROM item ORDER BY v <-> '[50,0,50]' LIMIT 1);
UPDATE item SET v = '[500,0,0]' WHERE id = (SELECT id FROM item ORDER BY v <-> '[50,0,50]' LIMIT 1);
INSERT INTO item VALUES (300, 0, NULL, '[50,0,51]');
EXECUTE near('[50,0,50]', 2);
EXECUTE near('[400,0,0]', 1)
----
BEGIN
DELETE 1
UPDATE 1
INSERT 0 1
id
300
34
SELECT 2
id
168
SELECT 1

b:
SET enable_seqscan = off; SELECT id FROM item ORDER BY v <-> '[50,0,50]' LIMIT 2
----
SET
id
67
168
SELECT 2

a:
COMMIT
----
COMMIT

b:
SELECT id FROM item ORDER BY v <-> '[50,0,50]' LIMIT 2
----
id
300
34
SELECT 2

-- A further key decides between equal vectors.
a:
INSERT INTO item SELECT i, 0, NULL, '[70,70,70]' FROM generate_series(420, 401, -1) i; EXECUTE near('[70,70,70]', 2)
----
INSERT 0 20
id
401
402
SELECT 2

-- Expressions, partial indexes and partitions.
SET ivfflat.probes = 32768;
CREATE TABLE mixed (model int, v vector);
INSERT INTO mixed SELECT 1, v FROM item WHERE id <= 30 UNION ALL SELECT 2, subvector(v, 1, 2) FROM item WHERE id <= 30;
CREATE INDEX ON mixed USING hnsw ((v::halfvec(3)) halfvec_ip_ops) WHERE model = 1;
CREATE INDEX ON mixed USING hnsw ((subvector(v, 1, 2)::vector(2)) vector_l2_ops);
CREATE TABLE part (id int, v vector(3)) PARTITION BY HASH (id);
CREATE TABLE part0 PARTITION OF part FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE part1 PARTITION OF part FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE INDEX ON part USING hnsw (v vector_l2_ops);
INSERT INTO part SELECT id, v FROM item WHERE id <= 40
----
SET
CREATE TABLE
INSERT 0 60
CREATE INDEX
CREATE INDEX
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE INDEX
INSERT 0 40

SELECT name, (c).* FROM (VALUES
  ('partial', $$SELECT v FROM mixed WHERE model = 1 ORDER BY v::halfvec(3) <#> '[1,2,3]' LIMIT 3$$),
  ('outside', $$SELECT v FROM mixed WHERE model < 2 ORDER BY v::halfvec(3) <#> '[1,2,3]' LIMIT 3$$),
  ('subvector', $$SELECT model, v FROM mixed ORDER BY subvector(v, 1, 2)::vector(2) <-> '[1,2]', model LIMIT 3$$),
  ('partitions', $$SELECT id FROM part ORDER BY v <-> '[9,9,9]', id LIMIT 6 OFFSET 2$$)
) q (name, query), LATERAL (SELECT compared(query) OFFSET 0) r (c)
----
name | indexed | exact | count
partial | t | t | 3
outside | f | t | 3
subvector | t | t | 3
partitions | t | t | 6
SELECT 4

EXPLAIN (COSTS OFF) SELECT model FROM mixed ORDER BY subvector(v, 1, 2)::vector(2) <-> '[1,2]' LIMIT 1
----
QUERY PLAN
Project
  ->  Limit
        ->  Top-N Sort
              Sort Key: ((vector.subvector(v, 1, 2))::vector(2) <-> '[1,2]'::vector)
              ->  Limit
                    ->  Vector Index Scan using mixed_subvector_idx on mixed
                          Order By: ((vector.subvector(v, 1, 2))::vector(2) <-> '[1,2]'::vector)
EXPLAIN

-- Row security and the rights to columns hold, also where a policy or a condition runs above the scan.
CREATE ROLE searcher;
GRANT SELECT (id, kind, v) ON item TO searcher;
GRANT SELECT ON kind TO searcher;
ALTER TABLE item ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON item USING (kind = 4);
SET ROLE searcher
----
CREATE ROLE
GRANT
GRANT
ALTER TABLE
CREATE POLICY
SET

SELECT * FROM compared($$SELECT id FROM item ORDER BY v <-> '[9,9,9]', id LIMIT 8$$)
----
indexed | exact | count
t | t | 8
SELECT 1

SELECT * FROM compared($$SELECT id FROM item WHERE 1 / (kind - 5) < 0 ORDER BY v <-> '[9,9,9]', id LIMIT 20$$)
----
indexed | exact | count
t | t | 10
SELECT 1

SELECT note FROM item ORDER BY v <-> '[9,9,9]' LIMIT 1
----
ERROR 42501: permission denied for table item

RESET ROLE; ALTER POLICY own ON item USING (kind IN (SELECT id FROM kind WHERE name LIKE 'kind 1_')); SET ROLE searcher
----
RESET
ALTER POLICY
SET

SELECT * FROM compared($$SELECT id, kind FROM item ORDER BY v <-> '[9,9,9]', id LIMIT 8$$)
----
indexed | exact | count
t | t | 8
SELECT 1

-- A hidden row raises no error.
SELECT id FROM item WHERE kind = 4 ORDER BY v <-> '[1,2]' LIMIT 1
----
id
SELECT 0

-- Estimates take every tenant for an average one, so the scan counts: only the large tenant is searched through the index.
RESET ROLE; RESET enable_seqscan; RESET ivfflat.probes;
CREATE TABLE doc (id int PRIMARY KEY, tenant int, v vector(2));
INSERT INTO doc SELECT i, greatest(0, i - 900), ARRAY[i % 30, i / 30] FROM generate_series(1, 1000) i;
CREATE INDEX ON doc (tenant);
CREATE INDEX ON doc USING hnsw (v vector_l2_ops);
ALTER TABLE doc ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON doc USING (tenant IN (3, current_setting('app.tenant')::int));
GRANT SELECT ON doc TO searcher;
ANALYZE doc;
CREATE FUNCTION nearest_of(tenant int) RETURNS int[] LANGUAGE plpgsql AS $$
BEGIN
  PERFORM set_config('app.tenant', tenant::text, true);
  RETURN ARRAY(SELECT id FROM doc ORDER BY v <-> '[3.1,30]' LIMIT 2);
END $$;
SET ROLE searcher
----
RESET
RESET
RESET
CREATE TABLE
INSERT 0 1000
CREATE INDEX
CREATE INDEX
ALTER TABLE
CREATE POLICY
GRANT
ANALYZE
CREATE FUNCTION
SET

SELECT nearest_of(0)
----
nearest_of
{903,873}
SELECT 1

SELECT indexrelname, idx_scan > 0 AS used FROM pg_stat_user_indexes WHERE indexrelname IN ('doc_tenant_idx', 'doc_v_idx') ORDER BY 1
----
indexrelname | used
doc_tenant_idx | f
doc_v_idx | t
SELECT 2

SELECT tenant, nearest_of(tenant) FROM unnest(ARRAY[7, 999]) tenant
----
tenant | nearest_of
7 | {903,907}
999 | {903}
SELECT 2

SELECT indexrelname, idx_scan > 0 AS used FROM pg_stat_user_indexes WHERE indexrelname IN ('doc_tenant_idx', 'doc_v_idx') ORDER BY 1
----
indexrelname | used
doc_tenant_idx | t
doc_v_idx | t
SELECT 2

-- By its price, a small table is searched exactly.
RESET ROLE; ANALYZE item
----
RESET
ANALYZE

EXPLAIN (COSTS OFF) SELECT id FROM item ORDER BY v <-> '[9,9,9]' LIMIT 1
----
QUERY PLAN
Project
  ->  Limit
        ->  Top-N Sort
              Sort Key: (v <-> '[9,9,9]'::vector)
              ->  Seq Scan on item
EXPLAIN

SELECT indexrelname, idx_scan > 0 AS used FROM pg_stat_user_indexes WHERE indexrelname IN ('item_l2', 'item_cosine') ORDER BY 1
----
indexrelname | used
item_cosine | t
item_l2 | t
SELECT 2

-- Pages show each row once, also where a search with little effort misses rows, and where rows have the same distance.
CREATE TABLE paged (id int PRIMARY KEY, v vector(16));
INSERT INTO paged SELECT i, ARRAY(SELECT hashtext(i / 3 || ' ' || d) % 100 FROM generate_series(1, 16) d) FROM generate_series(1, 3000) i
----
CREATE TABLE
INSERT 0 3000

CREATE INDEX ON paged USING hnsw (v vector_l2_ops)
----
CREATE INDEX

SET enable_seqscan = off; SET hnsw.ef_search = 1;
SELECT count(*), count(DISTINCT (q.id, found.id)) FROM paged q, generate_series(0, 40, 10) page,
  LATERAL (SELECT id FROM paged ORDER BY v <-> q.v LIMIT 10 OFFSET page) found WHERE q.id % 300 = 0;
SELECT count(*), count(DISTINCT (q.id, found.id)) FROM paged q, generate_series(0, 40, 10) page,
  LATERAL (SELECT id FROM paged ORDER BY v <-> q.v, id DESC LIMIT 10 OFFSET page) found WHERE q.id % 300 = 0
----
SET
SET
count | count
500 | 500
SELECT 1
count | count
500 | 500
SELECT 1

-- Also with a rank by distance, and over partitions, of which one has no index.
CREATE TABLE spread (id int PRIMARY KEY, v vector(16)) PARTITION BY HASH (id);
CREATE TABLE spread_0 PARTITION OF spread FOR VALUES WITH (MODULUS 3, REMAINDER 0);
CREATE TABLE spread_1 PARTITION OF spread FOR VALUES WITH (MODULUS 3, REMAINDER 1);
CREATE TABLE spread_2 PARTITION OF spread FOR VALUES WITH (MODULUS 3, REMAINDER 2);
INSERT INTO spread TABLE paged
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 3000

CREATE INDEX ON spread_0 USING hnsw (v vector_l2_ops)
----
CREATE INDEX

CREATE INDEX ON spread_1 USING hnsw (v vector_l2_ops)
----
CREATE INDEX

EXPLAIN (COSTS OFF) SELECT id FROM spread ORDER BY v <-> (SELECT v FROM paged WHERE id = 1) LIMIT 10 OFFSET 10
----
QUERY PLAN
Project
  ->  Sort
        Sort Key: (v <-> (InitPlan 1))
        ->  Limit
              ->  Limit
                    ->  Project
                          ->  Merge Append
                                Sort Key: (v <-> (InitPlan 1))
                                ->  Vector Index Scan using spread_0_v_idx on spread_0
                                      Order By: (v <-> (InitPlan 1))
                                ->  Vector Index Scan using spread_1_v_idx on spread_1
                                      Order By: (v <-> (InitPlan 1))
                                ->  Top-N Sort
                                      Sort Key: (v <-> (InitPlan 1))
                                      ->  Seq Scan on spread_2
InitPlan 1
  ->  Index Scan using paged_pkey on paged
        Index Cond: (id = 1)
EXPLAIN

SELECT count(*), count(DISTINCT (q.id, found.id)) FROM paged q, generate_series(0, 40, 10) page,
  LATERAL (SELECT id FROM spread ORDER BY v <-> q.v LIMIT 10 OFFSET page) found WHERE q.id % 300 = 0;
SELECT count(*), count(DISTINCT (q.id, found.id)) FROM paged q, generate_series(0, 40, 10) page,
  LATERAL (SELECT id FROM spread ORDER BY v <-> q.v, id DESC LIMIT 10 OFFSET page) found WHERE q.id % 300 = 0;
SELECT count(*), count(DISTINCT (q.id, found.id)), bool_and((place - 1) / 10 * 10 = page) FROM paged q, generate_series(0, 40, 10) page,
  LATERAL (SELECT id, row_number() OVER (ORDER BY v <-> q.v) place FROM paged ORDER BY place LIMIT 10 OFFSET page) found WHERE q.id % 300 = 0
----
count | count
500 | 500
SELECT 1
count | count
500 | 500
SELECT 1
count | count | bool_and
500 | 500 | t
SELECT 1

PREPARE page(int) AS SELECT id FROM paged ORDER BY v <-> (SELECT v FROM paged WHERE id = 1) LIMIT 10 OFFSET $1; EXECUTE page(-1)
----
PREPARE
ERROR 2201X: OFFSET must not be negative

-- A subquery in a further sort key sees all rows that tie with the last one. Three rows have each vector.
SELECT count(*), count(DISTINCT (q.id, found.id)) FROM paged q, generate_series(0, 40, 10) page,
  LATERAL (SELECT id FROM paged p ORDER BY v <-> q.v, (SELECT max(o.id) FROM paged o WHERE o.id = p.id) DESC LIMIT 10 OFFSET page) found
WHERE q.id % 300 = 0
----
count | count
500 | 500
SELECT 1
