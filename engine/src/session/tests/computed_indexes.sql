-- A unique index on an expression, for some rows only.
CREATE TABLE member (id int PRIMARY KEY, mail varchar(40), state varchar(10), score int, data jsonb); INSERT INTO member VALUES (1, 'Ann@x', 'open', 5, '{"k": "a"}'), (2, 'ann@x', 'gone', NULL, '{"k": "b"}'), (3, 'Bob@x', 'open', 0, NULL), (4, NULL, 'open', 9, NULL)
----

CREATE UNIQUE INDEX ON member (lower(mail))
----

CREATE UNIQUE INDEX member_mail ON member (lower(mail)) WHERE state = 'open'
----

INSERT INTO member VALUES (5, 'ANN@x', 'open')
----

UPDATE member SET state = 'open' WHERE id = 2
----

UPDATE member SET state = CASE id WHEN 1 THEN 'gone' ELSE 'open' END WHERE id < 3
----

SELECT id FROM member WHERE lower(mail) = 'ann@x' AND state = 'open'
----

SELECT id FROM member WHERE lower(mail) = 'ann@x' AND state = 'gone'
----

SELECT id FROM member WHERE lower(mail) = 'ann@x' ORDER BY id
----

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE lower(mail) = 'ann@x' AND state IN ('open')
----

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE lower(mail) = 'ann@x' AND state IN ('open', 'gone')
----

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE state = 'open' ORDER BY lower(mail) LIMIT 1
----

SELECT id, lower(mail) FROM member WHERE state = 'open' ORDER BY 2 DESC LIMIT 2
----

-- The values of parameters decide whether a partial index serves.
PREPARE by_mail(text, text) AS SELECT id FROM member WHERE lower(mail) = $1 AND state = $2
----

EXPLAIN (COSTS OFF) EXECUTE by_mail('ann@x', 'open')
----

EXECUTE by_mail('ann@x', 'open'); EXECUTE by_mail('ann@x', 'gone')
----

-- As the target of ON CONFLICT.
INSERT INTO member VALUES (5, 'BOB@x', 'open', 1) ON CONFLICT (lower(mail)) WHERE state = 'open' DO UPDATE SET score = member.score + excluded.score RETURNING *
----

INSERT INTO member VALUES (5, 'BOB@x', 'gone'), (6, 'BOB@x', 'open') ON CONFLICT ((lower(mail)) text_ops) WHERE state = 'open' AND score > 0 DO NOTHING RETURNING id
----

INSERT INTO member VALUES (7, 'bob@X', 'open') ON CONFLICT DO NOTHING
----

INSERT INTO member VALUES (7, 'c', 'open') ON CONFLICT (lower(mail)) DO NOTHING
----

INSERT INTO member VALUES (7, 'c', 'open') ON CONFLICT (upper(mail)) WHERE state = 'open' DO NOTHING
----

-- The predicate guards the expression, and ranges imply wider ones.
CREATE INDEX member_share ON member ((100 / score)) WHERE score > 0; INSERT INTO member VALUES (8, 'd', 'gone', 0); UPDATE member SET score = 50 WHERE id = 8
----

SELECT id FROM member WHERE score >= 9 AND 100 / score < 12 ORDER BY id
----

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE score >= 9 AND 100 / score = 2
----

CREATE INDEX CONCURRENTLY member_k ON member ((data ->> 'k'))
----

SELECT id FROM member WHERE data ->> 'k' = 'b'; SELECT id FROM member WHERE data ->> 'other' = 'b'
----

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE data ->> 'k' = 'b'
----

DELETE FROM member WHERE id = 2; SELECT id FROM member WHERE data ->> 'k' >= 'a'
----

-- The place of NULLs.
CREATE INDEX member_top ON member (score DESC NULLS LAST); CREATE INDEX member_first ON member (mail NULLS FIRST)
----

EXPLAIN (COSTS OFF) SELECT id FROM member ORDER BY score DESC NULLS LAST LIMIT 2
----

SELECT score FROM member ORDER BY score DESC NULLS LAST LIMIT 9; SELECT score FROM member ORDER BY score NULLS FIRST LIMIT 2; SELECT score FROM member ORDER BY score DESC LIMIT 2
----

SELECT score FROM member WHERE score < 9 ORDER BY 1; SELECT score FROM member WHERE score > 5 ORDER BY 1; SELECT mail FROM member WHERE mail < 'Bob' ORDER BY 1; SELECT max(score), min(mail) FROM member
----

-- INCLUDE spares the rows; the beginning of a pattern bounds a scan.
CREATE TABLE city (id int PRIMARY KEY, name varchar(20), people int, area float8, UNIQUE (name) INCLUDE (people, area)); INSERT INTO city VALUES (1, 'Bonn', 330, 1.5), (2, 'Bern', 130, 2), (3, 'Bo', NULL, 3), (4, 'Bp', 1, 4); UPDATE city SET people = 331 WHERE id = 1
----

EXPLAIN (COSTS OFF) SELECT id, people FROM city WHERE name = 'Bonn'
----

SELECT id, people FROM city WHERE name = 'Bonn'; SELECT area FROM city WHERE name = 'Bonn'
----

EXPLAIN (COSTS OFF) SELECT id FROM city WHERE name::text LIKE 'Bo%'
----

SELECT name FROM city WHERE name LIKE 'Bo%' ORDER BY 1; SELECT name FROM city WHERE name LIKE 'B_nn'; SELECT name FROM city WHERE name LIKE '%n' ORDER BY 1
----

INSERT INTO city VALUES (9, 'Bern', 7) ON CONFLICT (name) DO UPDATE SET people = 7 RETURNING id
----

CREATE TABLE street (city varchar(20) REFERENCES city (name) ON UPDATE CASCADE); CREATE INDEX ON street (city) INCLUDE (city); INSERT INTO street VALUES ('Bern'); UPDATE city SET name = 'Berne' WHERE id = 2; SELECT * FROM street
----

CREATE INDEX city_like ON city (name varchar_pattern_ops); CREATE INDEX ON city USING hash (people); CREATE INDEX ON city USING brin (area, id) WITH (pages_per_range = 4)
----

-- Definitions follow renames and new types.
ALTER TABLE member RENAME mail TO address; ALTER TABLE member ALTER score TYPE bigint
----

SELECT id FROM member WHERE lower(address) = 'bob@x' AND state = 'open'; SELECT id FROM member WHERE score > 0 AND 100 / score = 2
----

SELECT indexdef FROM pg_indexes WHERE tablename IN ('member', 'city') ORDER BY indexname
----

SELECT c.relname, a.amname, indnatts, indnkeyatts, indkey, indoption, pg_get_expr(indexprs, indrelid), pg_get_expr(indpred, indrelid, true), pg_get_indexdef(indexrelid, 1, true) FROM pg_index JOIN pg_class c ON c.oid = indexrelid JOIN pg_am a ON a.oid = relam WHERE indrelid IN ('member'::regclass, 'city'::regclass) ORDER BY 1
----

SELECT attname, atttypid::regtype FROM pg_attribute WHERE attrelid IN ('member_mail'::regclass, 'city_name_people_area_key'::regclass) ORDER BY 1
----

ALTER TABLE member ALTER address TYPE int USING 1
----

ALTER TABLE member DROP state, DROP data; SELECT indexname FROM pg_indexes WHERE tablename = 'member' ORDER BY 1
----

-- Refusals.
CREATE INDEX ON member ((score + random()))
----

CREATE INDEX ON member (id) WHERE now() > '2000-01-01'
----

CREATE INDEX ON member ((sum(score)))
----

CREATE UNIQUE INDEX ON member USING hash (id)
----

CREATE INDEX ON member (id text_pattern_ops)
----

CREATE TABLE tag (id int, name text); CREATE UNIQUE INDEX tag_some ON tag (id) WHERE id > 0; CREATE UNIQUE INDEX tag_id ON tag (id); CREATE UNIQUE INDEX tag_name ON tag (name); INSERT INTO tag VALUES (1, 'a')
----

-- USING INDEX.
ALTER TABLE tag ADD UNIQUE USING INDEX tag_some
----

ALTER TABLE tag ADD CONSTRAINT tag_pkey PRIMARY KEY USING INDEX tag_id, ADD UNIQUE USING INDEX tag_name
----

SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'tag'::regclass ORDER BY 1; SELECT name FROM tag WHERE id = 1
----

ALTER TABLE tag DROP CONSTRAINT tag_pkey; CREATE TABLE label (tag int REFERENCES tag (id))
----
