-- Values of more than 8 kB lie apart from their rows, which changes no answer.
CREATE TABLE page (id int PRIMARY KEY, views int NOT NULL CHECK (views < 100), body text, doc jsonb, tags int[]);
CREATE INDEX ON page USING gin (doc jsonb_path_ops);
CREATE INDEX ON page (left(body, 2)) WHERE body <> '';
INSERT INTO page SELECT id, 0, repeat(id::text, 9000), jsonb_build_object('id', id, 'pad', repeat('p', 9000)),
  array_fill(id, ARRAY[5000]) FROM generate_series(1, 3) id
----
CREATE TABLE
CREATE INDEX
CREATE INDEX
INSERT 0 3

UPDATE page SET views = views + 1;
SELECT id, views FROM page WHERE doc @> '{"id": 2}' AND left(body, 2) = '22' AND body <> ''
----
UPDATE 3
id | views
2 | 1
SELECT 1

-- A refused row is shown with the values that the statement has not read.
UPDATE page SET views = 100 WHERE id = 1
----
ERROR 23514: new row for relation "page" violates check constraint "page_views_check"
DETAIL: Failing row contains (1, 100, 1111111111111111111111111111111111111111111111111111111111111111..., {"id": 1, "pad": "pppppppppppppppppppppppppppppppppppppppppppppp..., {1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1...).

UPDATE page SET views = NULL WHERE id = 1
----
ERROR 23502: null value in column "views" of relation "page" violates not-null constraint
DETAIL: Failing row contains (1, null, 1111111111111111111111111111111111111111111111111111111111111111..., {"id": 1, "pad": "pppppppppppppppppppppppppppppppppppppppppppppp..., {1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1...).

-- Own writes keep values that are not stored yet, and a savepoint brings references back.
BEGIN;
UPDATE page SET body = repeat('a', 9001) WHERE id = 1;
UPDATE page SET views = 2;
SAVEPOINT s;
UPDATE page SET body = NULL, doc = '{}';
ROLLBACK TO s;
UPDATE page SET views = 3;
COMMIT;
SELECT id, views, length(body), left(body, 3), md5(doc::text), cardinality(tags) FROM page ORDER BY id
----
BEGIN
UPDATE 1
UPDATE 3
SAVEPOINT
UPDATE 3
ROLLBACK
UPDATE 3
COMMIT
id | views | length | left | md5 | cardinality
1 | 3 | 9001 | aaa | 0726ec9cc72fe4170a2c1521c6dadefe | 5000
2 | 3 | 9000 | 222 | 371e853d3a53afb7d6b07b3dee97da18 | 5000
3 | 3 | 9000 | 333 | 5bffc732f7d82c691e84d3ae9439850e | 5000
SELECT 3

-- Values follow a new key, and may change their column.
UPDATE page SET id = id + 10 WHERE id = 2;
UPDATE page SET body = doc->>'pad', doc = to_jsonb(body) WHERE id = 3;
SELECT id, views, length(body), left(body, 3), md5(doc::text), cardinality(tags) FROM page ORDER BY id
----
UPDATE 1
UPDATE 1
id | views | length | left | md5 | cardinality
1 | 3 | 9001 | aaa | 0726ec9cc72fe4170a2c1521c6dadefe | 5000
3 | 3 | 9000 | ppp | 9824d02c81c76af34ed5f93906c0da1c | 5000
12 | 3 | 9000 | 222 | 371e853d3a53afb7d6b07b3dee97da18 | 5000
SELECT 3

-- The table is read as the target and as a source.
UPDATE page SET body = other.body FROM page other WHERE other.id = 12 AND page.id = 1;
UPDATE page SET views = (SELECT count(*) FROM page other WHERE other.body = page.body);
SELECT id, views, length(body), left(body, 3), md5(doc::text), cardinality(tags) FROM page ORDER BY id
----
UPDATE 1
UPDATE 3
id | views | length | left | md5 | cardinality
1 | 2 | 9000 | 222 | 0726ec9cc72fe4170a2c1521c6dadefe | 5000
3 | 1 | 9000 | ppp | 9824d02c81c76af34ed5f93906c0da1c | 5000
12 | 2 | 9000 | 222 | 371e853d3a53afb7d6b07b3dee97da18 | 5000
SELECT 3

INSERT INTO page VALUES (1, 7, 'short') ON CONFLICT (id) DO UPDATE SET views = excluded.views RETURNING length(body)
----
length
9000
INSERT 0 1

-- A row moves to a partition with other column numbers.
CREATE TABLE post (id int, kind int, body text) PARTITION BY LIST (kind);
CREATE TABLE post1 PARTITION OF post FOR VALUES IN (1);
CREATE TABLE post2 (body text CHECK (length(body) > 10), kind int, id int);
ALTER TABLE post ATTACH PARTITION post2 FOR VALUES IN (2);
INSERT INTO post SELECT id, 1, body FROM page;
UPDATE post SET kind = 2 WHERE id > 1;
UPDATE post SET id = -id;
SELECT id, kind, md5(body) FROM post ORDER BY id
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
ALTER TABLE
INSERT 0 3
UPDATE 2
UPDATE 3
id | kind | md5
-12 | 2 | 48579d9ee798e5f5f44c0fe056cad70f
-3 | 2 | 81fa16e3cd13204f4c4d8b17593278e0
-1 | 1 | 48579d9ee798e5f5f44c0fe056cad70f
SELECT 3

ALTER TABLE page DROP tags;
ALTER TABLE page ADD tags int[];
UPDATE page SET views = 8
----
ALTER TABLE
ALTER TABLE
UPDATE 3

ALTER TABLE page ALTER views TYPE numeric;
SELECT id, views, length(body), left(body, 3), md5(doc::text), cardinality(tags) FROM page ORDER BY id
----
ALTER TABLE
id | views | length | left | md5 | cardinality
1 | 8 | 9000 | 222 | 0726ec9cc72fe4170a2c1521c6dadefe | NULL
3 | 8 | 9000 | ppp | 9824d02c81c76af34ed5f93906c0da1c | NULL
12 | 8 | 9000 | 222 | 371e853d3a53afb7d6b07b3dee97da18 | NULL
SELECT 3

-- Quorate only from here on: the past
UPDATE page SET views = 9 WHERE id = 1
----
UPDATE 1

SELECT quorate.last_commit_id() \gset
----

UPDATE page SET body = repeat('z', 9000) WHERE id = 1
----
UPDATE 1

SELECT left(old->>'body', 3), left(new->>'body', 3), old->'doc' = new->'doc' FROM quorate.changes( :id)
----
left | left | ?column?
222 | zzz | t
SELECT 1

SELECT left(body, 3) FROM page AS OF SYSTEM TIME :id WHERE id = 1
----
left
222
SELECT 1

-- The first undo writes the old value under a new reference, and the second still finds its row unchanged.
UNDO TRANSACTION quorate.last_commit_id()
----
UNDO 1

UNDO TRANSACTION :id
----
UNDO 1

SELECT id, views, length(body), left(body, 3), md5(doc::text), cardinality(tags) FROM page ORDER BY id
----
id | views | length | left | md5 | cardinality
1 | 8 | 9000 | 222 | 0726ec9cc72fe4170a2c1521c6dadefe | NULL
3 | 8 | 9000 | ppp | 9824d02c81c76af34ed5f93906c0da1c | NULL
12 | 8 | 9000 | 222 | 371e853d3a53afb7d6b07b3dee97da18 | NULL
SELECT 3

CHECK TABLE page
----
object | subject | status | detail
postgres.public.page | rows | ok | rows: 3, indexes: 3, constraints: 1
postgres.public.page | replicas | ok | ranges: 1, replicas: 1
CHECK
