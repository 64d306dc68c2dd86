-- A unique index on an expression, for some rows only.
CREATE TABLE member (id int PRIMARY KEY, mail varchar(40), state varchar(10), score int, data jsonb); INSERT INTO member VALUES (1, 'Ann@x', 'open', 5, '{"k": "a"}'), (2, 'ann@x', 'gone', NULL, '{"k": "b"}'), (3, 'Bob@x', 'open', 0, NULL), (4, NULL, 'open', 9, NULL)
----
CREATE TABLE
INSERT 0 4

CREATE UNIQUE INDEX ON member (lower(mail))
----
ERROR 23505: could not create unique index "member_lower_idx"
DETAIL: Key (lower(mail::text))=(ann@x) is duplicated.

CREATE UNIQUE INDEX member_mail ON member (lower(mail)) WHERE state = 'open'
----
CREATE INDEX

INSERT INTO member VALUES (5, 'ANN@x', 'open')
----
ERROR 23505: duplicate key value violates unique constraint "member_mail"
DETAIL: Key (lower(mail::text))=(ann@x) already exists.

UPDATE member SET state = 'open' WHERE id = 2
----
ERROR 23505: duplicate key value violates unique constraint "member_mail"
DETAIL: Key (lower(mail::text))=(ann@x) already exists.

UPDATE member SET state = CASE id WHEN 1 THEN 'gone' ELSE 'open' END WHERE id < 3
----
UPDATE 2

SELECT id FROM member WHERE lower(mail) = 'ann@x' AND state = 'open'
----
id
2
SELECT 1

SELECT id FROM member WHERE lower(mail) = 'ann@x' AND state = 'gone'
----
id
1
SELECT 1

SELECT id FROM member WHERE lower(mail) = 'ann@x' ORDER BY id
----
id
1
2
SELECT 2

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE lower(mail) = 'ann@x' AND state IN ('open')
----
QUERY PLAN
Index Scan using member_mail on member
  Index Cond: (lower(mail) = 'ann@x'::text)
EXPLAIN

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE lower(mail) = 'ann@x' AND state IN ('open', 'gone')
----
QUERY PLAN
Project
  ->  Seq Scan on member
        Filter: ((state IN ('open'::character varying, 'gone'::character varying)) AND (lower(mail) = 'ann@x'::text))
        At Leaseholders: filter (if the scan is long)
EXPLAIN

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE state = 'open' ORDER BY lower(mail) LIMIT 1
----
QUERY PLAN
Project
  ->  Limit
        ->  Index Scan using member_mail on member
              Limit: 1
EXPLAIN

SELECT id, lower(mail) FROM member WHERE state = 'open' ORDER BY 2 DESC LIMIT 2
----
id | lower
4 | NULL
3 | bob@x
SELECT 2

-- The values of parameters decide whether a partial index serves.
PREPARE by_mail(text, text) AS SELECT id FROM member WHERE lower(mail) = $1 AND state = $2
----
PREPARE

EXPLAIN (COSTS OFF) EXECUTE by_mail('ann@x', 'open')
----
QUERY PLAN
Index Scan using member_mail on member
  Index Cond: (lower(mail) = $1)
EXPLAIN

EXECUTE by_mail('ann@x', 'open'); EXECUTE by_mail('ann@x', 'gone')
----
id
2
SELECT 1
id
1
SELECT 1

-- As the target of ON CONFLICT.
INSERT INTO member VALUES (5, 'BOB@x', 'open', 1) ON CONFLICT (lower(mail)) WHERE state = 'open' DO UPDATE SET score = member.score + excluded.score RETURNING *
----
id | mail | state | score | data
3 | Bob@x | open | 1 | NULL
INSERT 0 1

INSERT INTO member VALUES (5, 'BOB@x', 'gone'), (6, 'BOB@x', 'open') ON CONFLICT ((lower(mail)) text_ops) WHERE state = 'open' AND score > 0 DO NOTHING RETURNING id
----
id
5
INSERT 0 1

INSERT INTO member VALUES (7, 'bob@X', 'open') ON CONFLICT DO NOTHING
----
INSERT 0 0

INSERT INTO member VALUES (7, 'c', 'open') ON CONFLICT (lower(mail)) DO NOTHING
----
ERROR 42P10: there is no unique or exclusion constraint matching the ON CONFLICT specification
POSITION: 57

INSERT INTO member VALUES (7, 'c', 'open') ON CONFLICT (upper(mail)) WHERE state = 'open' DO NOTHING
----
ERROR 42P10: there is no unique or exclusion constraint matching the ON CONFLICT specification
POSITION: 57

-- The predicate guards the expression, and ranges imply wider ones.
CREATE INDEX member_share ON member ((100 / score)) WHERE score > 0; INSERT INTO member VALUES (8, 'd', 'gone', 0); UPDATE member SET score = 50 WHERE id = 8
----
CREATE INDEX
INSERT 0 1
UPDATE 1

SELECT id FROM member WHERE score >= 9 AND 100 / score < 12 ORDER BY id
----
id
4
8
SELECT 2

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE score >= 9 AND 100 / score = 2
----
QUERY PLAN
Project
  ->  Index Scan using member_share on member
        Index Cond: (100 / score = 2)
        Filter: (score >= 9)
EXPLAIN

CREATE INDEX CONCURRENTLY member_k ON member ((data ->> 'k'))
----
CREATE INDEX

SELECT id FROM member WHERE data ->> 'k' = 'b'; SELECT id FROM member WHERE data ->> 'other' = 'b'
----
id
2
SELECT 1
id
SELECT 0

EXPLAIN (COSTS OFF) SELECT id FROM member WHERE data ->> 'k' = 'b'
----
QUERY PLAN
Index Scan using member_k on member
  Index Cond: (data ->> 'k' = 'b'::text)
EXPLAIN

DELETE FROM member WHERE id = 2; SELECT id FROM member WHERE data ->> 'k' >= 'a'
----
DELETE 1
id
1
SELECT 1

-- The place of NULLs.
CREATE INDEX member_top ON member (score DESC NULLS LAST); CREATE INDEX member_first ON member (mail NULLS FIRST)
----
CREATE INDEX
CREATE INDEX

EXPLAIN (COSTS OFF) SELECT id FROM member ORDER BY score DESC NULLS LAST LIMIT 2
----
QUERY PLAN
Project
  ->  Limit
        ->  Index Scan using member_top on member
              Limit: 2
EXPLAIN

SELECT score FROM member ORDER BY score DESC NULLS LAST LIMIT 9; SELECT score FROM member ORDER BY score NULLS FIRST LIMIT 2; SELECT score FROM member ORDER BY score DESC LIMIT 2
----
score
50
9
5
1
NULL
SELECT 5
score
NULL
1
SELECT 2
score
NULL
50
SELECT 2

SELECT score FROM member WHERE score < 9 ORDER BY 1; SELECT score FROM member WHERE score > 5 ORDER BY 1; SELECT mail FROM member WHERE mail < 'Bob' ORDER BY 1; SELECT max(score), min(mail) FROM member
----
score
1
5
SELECT 2
score
9
50
SELECT 2
mail
Ann@x
BOB@x
SELECT 2
max | min
50 | Ann@x
SELECT 1

-- INCLUDE spares the rows; the beginning of a pattern bounds a scan.
CREATE TABLE city (id int PRIMARY KEY, name varchar(20), people int, area float8, UNIQUE (name) INCLUDE (people, area)); INSERT INTO city VALUES (1, 'Bonn', 330, 1.5), (2, 'Bern', 130, 2), (3, 'Bo', NULL, 3), (4, 'Bp', 1, 4); UPDATE city SET people = 331 WHERE id = 1
----
CREATE TABLE
INSERT 0 4
UPDATE 1

EXPLAIN (COSTS OFF) SELECT id, people FROM city WHERE name = 'Bonn'
----
QUERY PLAN
Index Only Scan using city_name_people_area_key on city
  Index Cond: (name = 'Bonn'::character varying)
EXPLAIN

SELECT id, people FROM city WHERE name = 'Bonn'; SELECT area FROM city WHERE name = 'Bonn'
----
id | people
1 | 331
SELECT 1
area
1.5
SELECT 1

EXPLAIN (COSTS OFF) SELECT id FROM city WHERE name::text LIKE 'Bo%'
----
QUERY PLAN
Project
  ->  Index Only Scan using city_name_people_area_key on city
        Index Cond: ((name >= 'Bo'::text) AND (name < 'Bp'::text))
        Filter: ((name)::text ~~ 'Bo%'::text)
        At Leaseholders: filter (if the scan is long)
EXPLAIN

SELECT name FROM city WHERE name LIKE 'Bo%' ORDER BY 1; SELECT name FROM city WHERE name LIKE 'B_nn'; SELECT name FROM city WHERE name LIKE '%n' ORDER BY 1
----
name
Bo
Bonn
SELECT 2
name
Bonn
SELECT 1
name
Bern
Bonn
SELECT 2

INSERT INTO city VALUES (9, 'Bern', 7) ON CONFLICT (name) DO UPDATE SET people = 7 RETURNING id
----
id
2
INSERT 0 1

CREATE TABLE street (city varchar(20) REFERENCES city (name) ON UPDATE CASCADE); CREATE INDEX ON street (city) INCLUDE (city); INSERT INTO street VALUES ('Bern'); UPDATE city SET name = 'Berne' WHERE id = 2; SELECT * FROM street
----
CREATE TABLE
CREATE INDEX
INSERT 0 1
UPDATE 1
city
Berne
SELECT 1

CREATE INDEX city_like ON city (name varchar_pattern_ops); CREATE INDEX ON city USING hash (people); CREATE INDEX ON city USING brin (area, id) WITH (pages_per_range = 4)
----
CREATE INDEX
CREATE INDEX
CREATE INDEX

-- Definitions follow renames and new types.
ALTER TABLE member RENAME mail TO address; ALTER TABLE member ALTER score TYPE bigint
----
ALTER TABLE
ALTER TABLE

SELECT id FROM member WHERE lower(address) = 'bob@x' AND state = 'open'; SELECT id FROM member WHERE score > 0 AND 100 / score = 2
----
id
3
SELECT 1
id
8
SELECT 1

SELECT indexdef FROM pg_indexes WHERE tablename IN ('member', 'city') ORDER BY indexname
----
indexdef
CREATE INDEX city_area_id_idx ON public.city USING brin (area, id) WITH (pages_per_range='4')
CREATE INDEX city_like ON public.city USING btree (name varchar_pattern_ops)
CREATE UNIQUE INDEX city_name_people_area_key ON public.city USING btree (name) INCLUDE (people, area)
CREATE INDEX city_people_idx ON public.city USING hash (people)
CREATE UNIQUE INDEX city_pkey ON public.city USING btree (id)
CREATE INDEX member_first ON public.member USING btree (address NULLS FIRST)
CREATE INDEX member_k ON public.member USING btree (((data ->> 'k'::text)))
CREATE UNIQUE INDEX member_mail ON public.member USING btree (lower((address)::text)) WHERE ((state)::text = 'open'::text)
CREATE UNIQUE INDEX member_pkey ON public.member USING btree (id)
CREATE INDEX member_share ON public.member USING btree (((100 / score))) WHERE (score > 0)
CREATE INDEX member_top ON public.member USING btree (score DESC NULLS LAST)
SELECT 11

SELECT c.relname, a.amname, indnatts, indnkeyatts, indkey, indoption, pg_get_expr(indexprs, indrelid), pg_get_expr(indpred, indrelid, true), pg_get_indexdef(indexrelid, 1, true) FROM pg_index JOIN pg_class c ON c.oid = indexrelid JOIN pg_am a ON a.oid = relam WHERE indrelid IN ('member'::regclass, 'city'::regclass) ORDER BY 1
----
relname | amname | indnatts | indnkeyatts | indkey | indoption | pg_get_expr | pg_get_expr | pg_get_indexdef
city_area_id_idx | brin | 2 | 2 | 4 1 | 0 0 | NULL | NULL | area
city_like | btree | 1 | 1 | 2 | 0 | NULL | NULL | name
city_name_people_area_key | btree | 3 | 1 | 2 3 4 | 0 | NULL | NULL | name
city_people_idx | hash | 1 | 1 | 3 | 0 | NULL | NULL | people
city_pkey | btree | 1 | 1 | 1 | 0 | NULL | NULL | id
member_first | btree | 1 | 1 | 2 | 2 | NULL | NULL | address
member_k | btree | 1 | 1 | 0 | 0 | (data ->> 'k'::text) | NULL | (data ->> 'k'::text)
member_mail | btree | 1 | 1 | 0 | 0 | lower((address)::text) | state::text = 'open'::text | lower(address::text)
member_pkey | btree | 1 | 1 | 1 | 0 | NULL | NULL | id
member_share | btree | 1 | 1 | 0 | 0 | (100 / score) | score > 0 | (100 / score)
member_top | btree | 1 | 1 | 4 | 1 | NULL | NULL | score
SELECT 11

SELECT attname, atttypid::regtype FROM pg_attribute WHERE attrelid IN ('member_mail'::regclass, 'city_name_people_area_key'::regclass) ORDER BY 1
----
attname | atttypid
area | double precision
lower | text
name | character varying
people | integer
SELECT 4

ALTER TABLE member ALTER address TYPE int USING 1
----
ERROR 23505: could not create unique index "member_mail"
DETAIL: Key (lower(address::text))=(1) is duplicated.

ALTER TABLE member DROP state, DROP data; SELECT indexname FROM pg_indexes WHERE tablename = 'member' ORDER BY 1
----
ALTER TABLE
indexname
member_first
member_pkey
member_share
member_top
SELECT 4

CREATE TABLE fare (id int PRIMARY KEY, zone int, price numeric(4, 1)); CREATE INDEX ON fare (zone) INCLUDE (price); INSERT INTO fare VALUES (1, 2, 3.5); ALTER TABLE fare ALTER price TYPE numeric; SELECT price FROM fare WHERE zone = 2
----
CREATE TABLE
CREATE INDEX
INSERT 0 1
ALTER TABLE
price
3.5
SELECT 1

-- Refusals.
CREATE INDEX ON member ((score + random()))
----
ERROR 42P17: functions in index expression must be marked IMMUTABLE
POSITION: 26

CREATE INDEX ON member (id) WHERE now() > '2000-01-01'
----
ERROR 42P17: functions in index predicate must be marked IMMUTABLE
POSITION: 35

CREATE INDEX ON member ((sum(score)))
----
ERROR 42803: aggregate functions are not allowed in index expressions
POSITION: 26

CREATE UNIQUE INDEX ON member USING hash (id)
----
ERROR 0A000: access method "hash" does not support unique indexes
HINT: Use btree.

CREATE INDEX ON member (id text_pattern_ops)
----
ERROR 42804: operator class "text_pattern_ops" does not accept data type integer
POSITION: 25

CREATE TABLE tag (id int, name text); CREATE UNIQUE INDEX tag_some ON tag (id) WHERE id > 0; CREATE UNIQUE INDEX tag_id ON tag (id); CREATE UNIQUE INDEX tag_name ON tag (name); INSERT INTO tag VALUES (1, 'a')
----
CREATE TABLE
CREATE INDEX
CREATE INDEX
CREATE INDEX
INSERT 0 1

-- USING INDEX.
ALTER TABLE tag ADD UNIQUE USING INDEX tag_some
----
ERROR 42809: "tag_some" is a partial index
POSITION: 40
DETAIL: Cannot create a primary key or unique constraint using such an index.

ALTER TABLE tag ADD CONSTRAINT tag_pkey PRIMARY KEY USING INDEX tag_id, ADD UNIQUE USING INDEX tag_name
----
NOTICE: ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index "tag_id" to "tag_pkey"
ALTER TABLE

SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'tag'::regclass ORDER BY 1; SELECT name FROM tag WHERE id = 1
----
conname | pg_get_constraintdef
tag_name | UNIQUE (name)
tag_pkey | PRIMARY KEY (id)
SELECT 2
name
a
SELECT 1

ALTER TABLE tag DROP CONSTRAINT tag_pkey; CREATE TABLE label (tag int REFERENCES tag (id))
----
ALTER TABLE
ERROR 42830: there is no unique constraint matching given keys for referenced table "tag"
POSITION: 82
