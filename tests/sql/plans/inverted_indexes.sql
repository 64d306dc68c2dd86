CREATE EXTENSION pg_trgm; CREATE EXTENSION btree_gin; CREATE TABLE d (id int PRIMARY KEY, j jsonb, a int[], t text, v tsvector, k int, s varchar(9)[])
----
CREATE EXTENSION
CREATE EXTENSION
CREATE TABLE

CREATE INDEX ON d USING gin (j); CREATE INDEX ON d USING gin (a); CREATE INDEX ON d USING gist (v)
----
CREATE INDEX
CREATE INDEX
CREATE INDEX

INSERT INTO d SELECT i, jsonb_build_object('a', i % 7, 'b', jsonb_build_array('x' || i % 3), 'k' || i % 4, true), ARRAY[i % 5, i % 7], t, to_tsvector(t), i % 9, ARRAY['s' || i % 4] FROM generate_series(1, 150) i, concat('word', i % 20, ' other', i % 7) t; INSERT INTO d VALUES (-1, '{}', '{}', '', '', 0, '{}'), (0, NULL, NULL, NULL, NULL, NULL, NULL)
----
INSERT 0 150
INSERT 0 2

CREATE INDEX ON d USING gin (t gin_trgm_ops); CREATE INDEX ON d USING gin (k, s) WHERE k > 0
----
CREATE INDEX
CREATE INDEX

CREATE INDEX CONCURRENTLY ON d USING gin (to_tsvector('english', t))
----
CREATE INDEX

-- Each search finds the rows that a scan finds, also behind changes of the transaction's own.
CREATE FUNCTION searches() RETURNS TABLE (condition text, hits int, same bool) LANGUAGE plpgsql AS $f$ DECLARE searched int[]; scanned int[]; BEGIN FOREACH condition IN ARRAY ARRAY[$$j @> '{"a": 3, "b": ["x1"]}'$$, $$j ? 'k1' AND j ?| '{k1,z}' AND j ?& '{a}'$$, $$j @> '{}'$$, $$a @> '{3}' OR a && '{6}'$$, $$a <@ '{1,2,3}'$$, $$a = '{1,1}'$$, $$t LIKE '%rd12%'$$, $$t ILIKE '%RD1_ o%'$$, $$t LIKE '%w%'$$, $$t ~ 'ord1[23] other'$$, $$t % 'word12 othr'$$, $$'ord12' <% t$$, $$v @@ 'word1:* & !other3'$$, $$v @@ '!word1'$$, $$v @@ 'word7 <-> other0'$$, $$to_tsvector('english', t) @@ 'word1 | other3'$$, $$k > 6 AND s && '{s1}'$$, $$k IN (1, 2) AND id BETWEEN 9 AND 99$$] LOOP EXECUTE format('SELECT array(SELECT id FROM d WHERE %1$s ORDER BY id), array(SELECT id FROM d WHERE coalesce(%1$s, false) ORDER BY id)', condition) INTO searched, scanned; hits := cardinality(searched); same := searched = scanned; RETURN NEXT; END LOOP; END $f$
----
CREATE FUNCTION

SELECT * FROM searches()
----
condition | hits | same
j @> '{"a": 3, "b": ["x1"]}' | 7 | t
j ? 'k1' AND j ?| '{k1,z}' AND j ?& '{a}' | 38 | t
j @> '{}' | 151 | t
a @> '{3}' OR a && '{6}' | 64 | t
a <@ '{1,2,3}' | 41 | t
a = '{1,1}' | 5 | t
t LIKE '%rd12%' | 7 | t
t ILIKE '%RD1_ o%' | 71 | t
t LIKE '%w%' | 150 | t
t ~ 'ord1[23] other' | 14 | t
t % 'word12 othr' | 150 | t
'ord12' <% t | 7 | t
v @@ 'word1:* & !other3' | 67 | t
v @@ '!word1' | 143 | t
v @@ 'word7 <-> other0' | 2 | t
to_tsvector('english', t) @@ 'word1 | other3' | 29 | t
k > 6 AND s && '{s1}' | 8 | t
k IN (1, 2) AND id BETWEEN 9 AND 99 | 20 | t
SELECT 18

UPDATE d SET id = id + 1000, t = 'word1', a = '{1,1}' WHERE v @@ 'word7'; DELETE FROM d WHERE a @> '{4}'; SELECT bool_and(same) FROM searches()
----
UPDATE 8
DELETE 45
bool_and
t
SELECT 1

-- Quorate only: PostgreSQL has no CHECK TABLE.
CHECK TABLE d
----
object | subject | status | detail
postgres.public.d | rows | ok | rows: 107, indexes: 7, constraints: 0
postgres.public.d | replicas | ok | ranges: 1, replicas: 1
CHECK

SELECT id FROM d WHERE v @@ 'word3' ORDER BY id DESC LIMIT 2 FOR UPDATE SKIP LOCKED
----
id
143
103
SELECT 2

EXPLAIN (COSTS OFF) SELECT id FROM d WHERE j @> '{"a": 3}' OR t LIKE '%123%'
----
QUERY PLAN
Project
  ->  Inverted Index Scan using d_j_idx, d_t_idx on d
        Index Cond: ((j @> '{"a": 3}'::jsonb) OR (t ~~ '%123%'::text))
        Filter: ((j @> '{"a": 3}'::jsonb) OR (t ~~ '%123%'::text))
EXPLAIN

EXPLAIN (COSTS OFF) SELECT id FROM d, to_tsquery('word7') q WHERE v @@ q
----
QUERY PLAN
Project
  ->  Nested Loop
        ->  Function Scan on function
        ->  Inverted Index Scan using d_v_idx on d
              Index Cond: (v @@ function)
              Filter: ts_match_vq(v, function)
EXPLAIN

EXPLAIN (COSTS OFF) SELECT id FROM d WHERE to_tsvector('english', t) @@ plainto_tsquery('word7')
----
QUERY PLAN
Project
  ->  Inverted Index Scan using d_to_tsvector_idx on d
        Index Cond: (to_tsvector('english', t) @@ plainto_tsquery('word7'::text, current_setting('default_text_search_config'::text)))
        Filter: (index_is_exact(plainto_tsquery('word7'::text, current_setting('default_text_search_config'::text))) OR ts_match_vq(to_tsvector('english'::regconfig, t), plainto_tsquery('word7'::text, current_setting('default_text_search_config'::text))))
EXPLAIN

-- Writers of different rows with the same terms do not conflict.
BEGIN; INSERT INTO d (id, v) VALUES (500, 'same')
----
BEGIN
INSERT 0 1

b:
INSERT INTO d (id, v) VALUES (501, 'same')
----
INSERT 0 1

a:
COMMIT; SELECT id FROM d WHERE v @@ 'same'
----
COMMIT
id
500
501
SELECT 2

ALTER TABLE d ALTER t TYPE varchar(40); REINDEX TABLE d; SELECT bool_and(same) FROM searches()
----
ALTER TABLE
REINDEX
bool_and
t
SELECT 1

SELECT indexdef FROM pg_indexes WHERE tablename = 'd' ORDER BY 1
----
indexdef
CREATE INDEX d_a_idx ON public.d USING gin (a)
CREATE INDEX d_j_idx ON public.d USING gin (j)
CREATE INDEX d_k_s_idx ON public.d USING gin (k, s) WHERE (k > 0)
CREATE INDEX d_t_idx ON public.d USING gin (t gin_trgm_ops)
CREATE INDEX d_to_tsvector_idx ON public.d USING gin (to_tsvector('english'::regconfig, (t)::text))
CREATE INDEX d_v_idx ON public.d USING gist (v)
CREATE UNIQUE INDEX d_pkey ON public.d USING btree (id)
SELECT 7

CREATE INDEX ON d USING gin (j array_ops)
----
ERROR 42804: operator class "array_ops" does not accept data type jsonb
POSITION: 30

CREATE UNIQUE INDEX ON d USING gin (a)
----
ERROR 0A000: access method "gin" does not support unique indexes
HINT: Use btree.

CREATE INDEX ON d USING gist (j)
----
ERROR 42704: data type jsonb has no default operator class for access method "gist"
POSITION: 31
HINT: You must specify an operator class for the index or define a default operator class for the data type.

DROP EXTENSION pg_trgm
----
ERROR 2BP01: cannot drop extension pg_trgm because other objects depend on it
DETAIL: index d_t_idx depends on extension pg_trgm
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP EXTENSION pg_trgm, btree_gin CASCADE
----
NOTICE: drop cascades to 2 other objects
DROP EXTENSION

CREATE INDEX ON d USING gin (t)
----
ERROR 42704: data type character varying has no default operator class for access method "gin"
POSITION: 30
HINT: It comes with CREATE EXTENSION btree_gin.
