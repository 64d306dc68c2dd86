-- How often volatile functions run, and for which rows.

CREATE TABLE task (id int PRIMARY KEY, kind int); INSERT INTO task SELECT g, g % 3 FROM generate_series(1, 40) g; CREATE SEQUENCE n
----
CREATE TABLE
INSERT 0 40
CREATE SEQUENCE

-- After ORDER BY, and for no more rows than LIMIT and OFFSET need.

SELECT id, nextval('n') FROM task ORDER BY id DESC LIMIT 2
----
id | nextval
40 | 1
39 | 2
SELECT 2

SELECT id, nextval('n') FROM task ORDER BY kind, id OFFSET 1 LIMIT 2
----
id | nextval
6 | 4
9 | 5
SELECT 2

SELECT id, nextval('n') FROM task WHERE id > 5 LIMIT 2
----
id | nextval
6 | 6
7 | 7
SELECT 2

SELECT DISTINCT ON (kind) kind, nextval('n') FROM task ORDER BY kind
----
kind | nextval
0 | 8
1 | 9
2 | 10
SELECT 3

SELECT kind, nextval('n') FROM task GROUP BY kind ORDER BY kind DESC
----
kind | nextval
2 | 11
1 | 12
0 | 13
SELECT 3

SELECT nextval('n')
----
nextval
14
SELECT 1

-- A key of ORDER BY needs its value before.

SELECT id, nextval('n') AS at FROM task WHERE id < 4 ORDER BY at DESC
----
id | at
3 | 17
2 | 16
1 | 15
SELECT 3

-- Conditions do not go below DISTINCT, groups or set operations with them.

SELECT kind FROM (SELECT DISTINCT kind FROM task) k WHERE nextval('n') > 0 ORDER BY kind
----
kind
0
1
2
SELECT 3

SELECT kind FROM (SELECT kind, count(*) FROM task GROUP BY kind) k WHERE nextval('n') > 0 ORDER BY kind
----
kind
0
1
2
SELECT 3

SELECT nextval('n')
----
nextval
24
SELECT 1

-- What is not read runs as well, in a subquery and in WITH; not under EXISTS.

SELECT count(*) FROM (SELECT nextval('n') FROM task) t
----
count
40
SELECT 1

SELECT nextval('n')
----
nextval
65
SELECT 1

WITH w AS (SELECT id, nextval('n') AS at FROM task WHERE id < 5) SELECT id, at - 111 AS at FROM w WHERE id = 3
----
id | at
3 | -43
SELECT 1

SELECT nextval('n') WHERE EXISTS (SELECT nextval('n') FROM task)
----
nextval
70
SELECT 1

-- In aggregates: for the rows that FILTER lets through.

SELECT count(nextval('n')), count(nextval('n')) FILTER (WHERE id < 4) FROM task WHERE id < 11
----
count | count
10 | 3
SELECT 1

SELECT nextval('n')
----
nextval
84
SELECT 1

-- Once in each comparison of rows.

SELECT (nextval('n'), 1) < (0, 2), nextval('n')
----
?column? | nextval
f | 86
SELECT 1

-- Subqueries of the select list wait for LIMIT, too: this one would fail for other rows.

SELECT id, (SELECT 10 / (t.id - 1) FROM task x WHERE x.id = 1) FROM task t ORDER BY id DESC LIMIT 1
----
id | ?column?
40 | 0
SELECT 1
