CREATE EXTENSION pg_trgm; CREATE EXTENSION btree_gin; CREATE TABLE d (id int PRIMARY KEY, j jsonb, a int[], t text, v tsvector, k int, s varchar(9)[])
----

CREATE INDEX ON d USING gin (j); CREATE INDEX ON d USING gin (a); CREATE INDEX ON d USING gist (v)
----

INSERT INTO d SELECT i, jsonb_build_object('a', i % 7, 'b', jsonb_build_array('x' || i % 3), 'k' || i % 4, true), ARRAY[i % 5, i % 7], t, to_tsvector(t), i % 9, ARRAY['s' || i % 4] FROM generate_series(1, 150) i, concat('word', i % 20, ' other', i % 7) t; INSERT INTO d VALUES (-1, '{}', '{}', '', '', 0, '{}'), (0, NULL, NULL, NULL, NULL, NULL, NULL)
----

CREATE INDEX ON d USING gin (t gin_trgm_ops); CREATE INDEX ON d USING gin (k, s) WHERE k > 0
----

CREATE INDEX CONCURRENTLY ON d USING gin (to_tsvector('english', t))
----

-- Each search finds the rows that a scan finds, also behind changes of the transaction's own.
CREATE FUNCTION searches() RETURNS TABLE (condition text, found int, same bool) LANGUAGE plpgsql AS $f$ DECLARE searched int[]; scanned int[]; BEGIN FOREACH condition IN ARRAY ARRAY[$$j @> '{"a": 3, "b": ["x1"]}'$$, $$j ? 'k1' AND j ?| '{k1,z}' AND j ?& '{a}'$$, $$j @> '{}'$$, $$a @> '{3}' OR a && '{6}'$$, $$a <@ '{1,2,3}'$$, $$a = '{1,1}'$$, $$t LIKE '%rd12%'$$, $$t ILIKE '%RD1_ o%'$$, $$t LIKE '%w%'$$, $$t ~ 'ord1[23] other'$$, $$t % 'word12 othr'$$, $$'ord12' <% t$$, $$v @@ 'word1:* & !other3'$$, $$v @@ '!word1'$$, $$v @@ 'word7 <-> other0'$$, $$to_tsvector('english', t) @@ 'word1 | other3'$$, $$k > 6 AND s && '{s1}'$$, $$k IN (1, 2) AND id BETWEEN 9 AND 99$$] LOOP EXECUTE format('SELECT array(SELECT id FROM d WHERE %1$s ORDER BY id), array(SELECT id FROM d WHERE coalesce(%1$s, false) ORDER BY id)', condition) INTO searched, scanned; found := cardinality(searched); same := searched = scanned; RETURN NEXT; END LOOP; END $f$
----

SELECT * FROM searches()
----

UPDATE d SET id = id + 1000, t = 'word1', a = '{1,1}' WHERE v @@ 'word7'; DELETE FROM d WHERE a @> '{4}'; SELECT bool_and(same) FROM searches()
----

CHECK TABLE d
----

SELECT id FROM d WHERE v @@ 'word3' ORDER BY id DESC LIMIT 2 FOR UPDATE SKIP LOCKED
----

EXPLAIN (COSTS OFF) SELECT id FROM d WHERE j @> '{"a": 3}' OR t LIKE '%123%'
----

EXPLAIN (COSTS OFF) SELECT id FROM d, to_tsquery('word7') q WHERE v @@ q
----

EXPLAIN (COSTS OFF) SELECT id FROM d WHERE to_tsvector('english', t) @@ plainto_tsquery('word7')
----

-- Writers of different rows with the same terms do not conflict.
BEGIN; INSERT INTO d (id, v) VALUES (500, 'same')
----

b:
INSERT INTO d (id, v) VALUES (501, 'same')
----

a:
COMMIT; SELECT id FROM d WHERE v @@ 'same'
----

ALTER TABLE d ALTER t TYPE varchar(40); REINDEX TABLE d; SELECT bool_and(same) FROM searches()
----

SELECT indexdef FROM pg_indexes WHERE tablename = 'd' ORDER BY 1
----

CREATE INDEX ON d USING gin (j array_ops)
----

CREATE UNIQUE INDEX ON d USING gin (a)
----

CREATE INDEX ON d USING gist (j)
----

DROP EXTENSION pg_trgm
----

DROP EXTENSION pg_trgm, btree_gin CASCADE
----

CREATE INDEX ON d USING gin (t)
----

