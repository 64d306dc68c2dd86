-- `ctid` and `xmax`, as programs use them.

CREATE TABLE line (id int PRIMARY KEY, n int); INSERT INTO line SELECT id, abs(id) % 3 FROM generate_series(-2, 6) id; INSERT INTO line VALUES (32766, 0), (32767, 1)
----
CREATE TABLE
INSERT 0 9
INSERT 0 2

CREATE TABLE word (spelling text, weight numeric, n int, PRIMARY KEY (spelling, weight)); INSERT INTO word SELECT 'w' || n % 4, n * 0.50, n % 3 FROM generate_series(1, 12) n
----
CREATE TABLE
INSERT 0 12

CREATE TABLE visit (n int); INSERT INTO visit VALUES (1), (1), (2)
----
CREATE TABLE
INSERT 0 3

SELECT '(3,7)'::tid, '(3,7)'::tid < '(10,1)', ARRAY['(4294967295,65535)'::tid], min(place) FROM unnest('{"(2,1)","(1,9)"}'::tid[]) place
----
tid | ?column? | array | min
(3,7) | t | {"(4294967295,65535)"} | (1,9)
SELECT 1

SELECT $$'(3,7)'$$::tid
----
tid
(3,7)
SELECT 1

SELECT '(3,65536)'::tid
----
ERROR 22P02: invalid input syntax for type tid: "(3,65536)"
POSITION: 8

-- Readers cut a table into slices that share their ends. Each row is in one of them, whatever its key.
SELECT (SELECT count(*) FROM line WHERE ctid BETWEEN '(0,0)'::tid AND '(1,0)'::tid) + (SELECT count(*) FROM line WHERE ctid BETWEEN '(1,0)'::tid AND '(4294967295,0)'::tid) AS line,
  (SELECT count(*) FROM word WHERE ctid BETWEEN '(0,0)'::tid AND '(1,0)'::tid) + (SELECT count(*) FROM word WHERE ctid BETWEEN '(1,0)'::tid AND '(4294967295,0)'::tid) AS word,
  (SELECT count(*) FROM visit WHERE ctid BETWEEN '(0,0)'::tid AND '(1,0)'::tid) + (SELECT count(*) FROM visit WHERE ctid BETWEEN '(1,0)'::tid AND '(4294967295,0)'::tid) AS visit
----
line | word | visit
11 | 12 | 3
SELECT 1

-- A tid names its row also after a trip through text.
SELECT (SELECT count(*) FROM line a JOIN line b ON a.ctid = b.ctid::text::tid AND a.id = b.id) AS line, (SELECT count(*) FROM word a JOIN word b ON a.ctid = b.ctid::text::tid) AS word
----
line | word
11 | 12
SELECT 1

SELECT count(*) FROM word WHERE ctid IN ('(7,7)', '(0,0)') OR ctid = ANY ('{"(9,1)",NULL}')
----
count
0
SELECT 1

SELECT count(*) FROM line WHERE ctid = '(4000000000,1)'
----
count
0
SELECT 1

SELECT line.ctid FROM visit LEFT JOIN line ON false WHERE visit.n = 2
----
ctid
NULL
SELECT 1

-- Work in portions, and the removal of duplicates.
DELETE FROM word WHERE ctid IN (SELECT ctid FROM word WHERE n = 0 ORDER BY weight LIMIT 1) RETURNING *
----
spelling | weight | n
w3 | 1.50 | 0
DELETE 1

UPDATE word SET n = 7 WHERE ctid = ANY (ARRAY(SELECT ctid FROM word WHERE n = 1 ORDER BY weight LIMIT 1 FOR UPDATE SKIP LOCKED)) RETURNING *
----
spelling | weight | n
w1 | 0.50 | 7
UPDATE 1

DELETE FROM line WHERE ctid = (SELECT ctid FROM line ORDER BY id LIMIT 1) RETURNING *
----
id | n
-2 | 2
DELETE 1

DELETE FROM word WHERE ctid NOT IN (SELECT min(ctid) FROM word GROUP BY n)
----
DELETE 7

DELETE FROM line a USING line b WHERE a.n = b.n AND a.ctid > b.ctid
----
DELETE 7

CREATE TABLE shaped (a int[] PRIMARY KEY); INSERT INTO shaped VALUES ('{1}'), ('[2:2]={1}'); SELECT count(DISTINCT ctid) FROM shaped
----
CREATE TABLE
INSERT 0 2
count
2
SELECT 1

SELECT ctid FROM line, word
----
ERROR 42702: column reference "ctid" is ambiguous
POSITION: 8

CREATE VIEW places AS SELECT ctid AS place FROM shaped; CREATE TABLE loose (a int); CREATE VIEW row_ids AS SELECT ctid AS place FROM loose
----
CREATE VIEW
CREATE TABLE
CREATE VIEW

-- Quorate only: the type of a ctid depends on whether its table has a key
ALTER TABLE shaped DROP CONSTRAINT shaped_pkey
----
ERROR 2BP01: cannot drop constraint shaped_pkey on table shaped because other objects depend on it
DETAIL: view places depends on index shaped_pkey
HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- Quorate only: the view would reveal the key
ALTER TABLE loose ADD PRIMARY KEY (a); SELECT * FROM row_ids
----
ALTER TABLE
ERROR 0A000: view "row_ids" shows the ctid of a table that has got a primary key since
HINT: Drop the view, and create it again.

CREATE VIEW lines AS SELECT * FROM line
----
CREATE VIEW

SELECT ctid FROM lines
----
ERROR 42703: column "ctid" does not exist
POSITION: 8

SELECT ctid FROM (SELECT * FROM line) inner_query
----
ERROR 42703: column "ctid" does not exist
POSITION: 8

-- differs: a ctid is made of the key, and is no position
INSERT INTO line VALUES (-7, 0), (32767, 0), (40000, 0) RETURNING id, ctid
----
id | ctid
-7 | (0,0,39)
32767 | (1,1)
40000 | (1,7234)
INSERT 0 3
---- PostgreSQL
id | ctid  [23, 27]
-7 | (0,12)
32767 | (0,13)
40000 | (0,14)
INSERT 0 3

-- Quorate only: plans
EXPLAIN (COSTS OFF) SELECT * FROM line WHERE ctid = '(0,5)'
----
QUERY PLAN
Index Scan using line_pkey on line
  Index Cond: (id = key_of('(0,5)'::tid))
EXPLAIN

-- Quorate only: plans
EXPLAIN (COSTS OFF) DELETE FROM word WHERE ctid = ANY (ARRAY(SELECT ctid FROM word WHERE n = 1 LIMIT 3))
----
QUERY PLAN
Delete on word
  ->  Project
        ->  Lookup Join using word_pkey on word
              Index Cond: ((spelling = key_of(ctid(spelling, weight), 0, 2)) AND (weight = key_of(ctid(spelling, weight), 1, 2)))
              Lock: FOR UPDATE
              ->  Unique
                    ->  Project
                          ->  Limit
                                ->  Project
                                      ->  Seq Scan on word
                                            Filter: (n = 1)
                                            Limit: 3
                                            At Leaseholders: filter (if the scan is long)
EXPLAIN

-- Quorate only: plans
EXPLAIN (COSTS OFF) SELECT n FROM word WHERE ctid BETWEEN '(5,0)' AND '(9,0)'
----
QUERY PLAN
Project
  ->  Filter
        Filter: ('(5,0)'::tid < '(0,1)'::tid)
        ->  Seq Scan on word
              Filter: ((ctid(spelling, weight) >= '(5,0)'::tid) AND (ctid(spelling, weight) <= '(9,0)'::tid))
EXPLAIN

-- Quorate only: a client has kept the first six bytes of a long tid
SELECT '(4294967295,32768)'::tid
----
ERROR 0A000: this tid was cut short
POSITION: 8
HINT: The table's primary key does not fit into six bytes. Name the row by that key.

INSERT INTO line VALUES (40000, 5), (40001, 5) ON CONFLICT (id) DO UPDATE SET n = excluded.n RETURNING line, xmax = 0 AS is_new, (SELECT xmax::text <> '0') AS is_old
----
line | is_new | is_old
(40000,5) | f | t
(40001,5) | t | f
INSERT 0 2

INSERT INTO visit VALUES (9) RETURNING *, xmax
----
n | xmax
9 | 0
INSERT 0 1

DELETE FROM line USING unnest(ARRAY[40001]) AS gone WHERE id = gone AND (SELECT ctid) IS NOT NULL
----
DELETE 1

-- differs: 0 would claim that the row is not locked
SELECT count(xmax) FROM line
----
ERROR 0A000: the system column "xmax" is not supported
POSITION: 14
HINT: It exists only in RETURNING of INSERT, where it is 0 unless the row was updated.
---- PostgreSQL
count  [20]
6
SELECT 1

CREATE ROLE counter; GRANT SELECT (n) ON word TO counter; SET ROLE counter
----
CREATE ROLE
GRANT
SET

SELECT ctid FROM word
----
ERROR 42501: permission denied for table word
