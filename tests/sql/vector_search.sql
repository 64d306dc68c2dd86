-- Searches of vector indexes: which queries use one, and that they lose no row. vector_indexes.sql has their definitions.
-- Quorate only from here on: PostgreSQL has no pgvector by itself.
CREATE EXTENSION vector;
CREATE TABLE kind (id int PRIMARY KEY, name text);
INSERT INTO kind SELECT i, 'kind ' || i FROM generate_series(0, 19) i;
CREATE TABLE item (id int PRIMARY KEY, kind int, note text, v vector(3));
INSERT INTO item SELECT i, i % 20, 'n' || i % 7, ARRAY[i * 37 % 101, i * 53 % 103 - 50, i * 71 % 107] FROM generate_series(1, 200) i;
INSERT INTO item VALUES (201, 1, NULL, NULL), (202, 1, NULL, '[0,0,0]')
----

CREATE INDEX item_l2 ON item USING hnsw (v vector_l2_ops) WITH (cell_size = 32)
----

CREATE INDEX item_cosine ON item USING ivfflat (v vector_cosine_ops) WITH (cell_size = 32)
----

-- The settings of pgvector are checked.
SELECT name, setting, min_val, max_val, enumvals FROM pg_settings WHERE name ~ '^(hnsw|ivfflat)\.' ORDER BY 1
----

SET hnsw.ef_search = 1001
----

SET hnsw.iterative_scan = strict_order; SET ivfflat.max_probes = 100; SET hnsw.max_scan_tuples = 1; SET enable_seqscan = off
----

EXPLAIN (COSTS OFF) SELECT id, v <-> '[50,0,50]' AS distance FROM item WHERE note = 'n1' ORDER BY distance LIMIT 3 OFFSET 1
----

SELECT id, v <-> '[50,0,50]' AS distance FROM item WHERE note = 'n1' ORDER BY distance LIMIT 3 OFFSET 1
----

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

SELECT id FROM item ORDER BY v <-> '[1,2]' LIMIT 1
----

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

-- A transaction finds its own rows at once, and not those that it has deleted or moved. The plan serves all parameters.
PREPARE near(vector, int) AS SELECT id FROM item ORDER BY v <-> $1, id LIMIT $2; RESET ivfflat.probes
----

EXECUTE near('[50,0,50]', 3)
----

BEGIN;
DELETE FROM item WHERE id = (SELECT id FROM item ORDER BY v <-> '[50,0,50]' LIMIT 1);
UPDATE item SET v = '[500,0,0]' WHERE id = (SELECT id FROM item ORDER BY v <-> '[50,0,50]' LIMIT 1);
INSERT INTO item VALUES (300, 0, NULL, '[50,0,51]');
EXECUTE near('[50,0,50]', 2);
EXECUTE near('[400,0,0]', 1)
----

b:
SET enable_seqscan = off; SELECT id FROM item ORDER BY v <-> '[50,0,50]' LIMIT 2
----

a:
COMMIT
----

b:
SELECT id FROM item ORDER BY v <-> '[50,0,50]' LIMIT 2
----

-- A further key decides between equal vectors.
a:
INSERT INTO item SELECT i, 0, NULL, '[70,70,70]' FROM generate_series(420, 401, -1) i; EXECUTE near('[70,70,70]', 2)
----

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

SELECT name, (c).* FROM (VALUES
  ('partial', $$SELECT v FROM mixed WHERE model = 1 ORDER BY v::halfvec(3) <#> '[1,2,3]' LIMIT 3$$),
  ('outside', $$SELECT v FROM mixed WHERE model < 2 ORDER BY v::halfvec(3) <#> '[1,2,3]' LIMIT 3$$),
  ('subvector', $$SELECT model, v FROM mixed ORDER BY subvector(v, 1, 2)::vector(2) <-> '[1,2]', model LIMIT 3$$),
  ('partitions', $$SELECT id FROM part ORDER BY v <-> '[9,9,9]', id LIMIT 6 OFFSET 2$$)
) q (name, query), LATERAL (SELECT compared(query) OFFSET 0) r (c)
----

EXPLAIN (COSTS OFF) SELECT model FROM mixed ORDER BY subvector(v, 1, 2)::vector(2) <-> '[1,2]' LIMIT 1
----

-- Row security and the rights to columns hold, also where a policy or a condition runs above the scan.
CREATE ROLE searcher;
GRANT SELECT (id, kind, v) ON item TO searcher;
GRANT SELECT ON kind TO searcher;
ALTER TABLE item ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON item USING (kind = 4);
SET ROLE searcher
----

SELECT * FROM compared($$SELECT id FROM item ORDER BY v <-> '[9,9,9]', id LIMIT 8$$)
----

SELECT * FROM compared($$SELECT id FROM item WHERE 1 / (kind - 5) < 0 ORDER BY v <-> '[9,9,9]', id LIMIT 20$$)
----

SELECT note FROM item ORDER BY v <-> '[9,9,9]' LIMIT 1
----

RESET ROLE; ALTER POLICY own ON item USING (kind IN (SELECT id FROM kind WHERE name LIKE 'kind 1_')); SET ROLE searcher
----

SELECT * FROM compared($$SELECT id, kind FROM item ORDER BY v <-> '[9,9,9]', id LIMIT 8$$)
----

-- A hidden row raises no error.
SELECT id FROM item WHERE kind = 4 ORDER BY v <-> '[1,2]' LIMIT 1
----

-- By its price, a small table is searched exactly.
RESET ROLE; RESET enable_seqscan; ANALYZE item
----

EXPLAIN (COSTS OFF) SELECT id FROM item ORDER BY v <-> '[9,9,9]' LIMIT 1
----

SELECT indexrelname, idx_scan > 0 AS used FROM pg_stat_user_indexes WHERE indexrelname IN ('item_l2', 'item_cosine') ORDER BY 1
----
