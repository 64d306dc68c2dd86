-- WITH RECURSIVE.

CREATE TABLE part (id int PRIMARY KEY, parent int, name text); INSERT INTO part VALUES (1, NULL, 'bike'), (2, 1, 'wheel'), (3, 1, 'frame'), (4, 2, 'spoke'), (5, 2, 'rim'), (6, 4, 'nipple')
----
CREATE TABLE
INSERT 0 6

WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 3000) SELECT count(*), sum(i) FROM n
----
count | sum
3000 | 4501500
SELECT 1

WITH RECURSIVE t AS (SELECT id, name AS path, 0 AS depth FROM part WHERE parent IS NULL UNION ALL SELECT p.id, path || '/' || p.name, depth + 1 FROM part p JOIN t ON p.parent = t.id) SELECT * FROM t ORDER BY path
----
id | path | depth
1 | bike | 0
3 | bike/frame | 1
2 | bike/wheel | 1
5 | bike/wheel/rim | 2
4 | bike/wheel/spoke | 2
6 | bike/wheel/spoke/nipple | 3
SELECT 6

WITH RECURSIVE up AS (SELECT * FROM part WHERE id = 6 UNION ALL SELECT p.* FROM up, part p WHERE p.id = up.parent) SELECT name FROM up
----
name
nipple
spoke
wheel
bike
SELECT 4

-- UNION ends a cycle, and LIMIT a recursion without end.

WITH RECURSIVE r(i) AS (VALUES (0), (0), (NULL) UNION SELECT (i + 3) % 5 FROM r) SELECT * FROM r
----
i
0
NULL
3
1
4
2
SELECT 6

WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r) SELECT * FROM r LIMIT 3
----
i
1
2
3
SELECT 3

WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r) (SELECT * FROM r LIMIT 2) UNION ALL (SELECT * FROM r LIMIT 3)
----
i
1
2
1
2
3
SELECT 5

-- For each row of a query around it, and inside another recursion.

SELECT id, (WITH RECURSIVE b AS (SELECT p.id UNION ALL SELECT c.id FROM b JOIN part c ON c.parent = b.id) SELECT count(*) FROM b) FROM part p ORDER BY 1
----
id | count
1 | 6
2 | 4
3 | 1
4 | 2
5 | 1
6 | 1
SELECT 6

SELECT id, (WITH c AS (SELECT p.id * 2 AS x) SELECT a.x + b.x FROM c a, c b) FROM part p WHERE id < 3 ORDER BY 1
----
id | ?column?
1 | 4
2 | 8
SELECT 2

WITH RECURSIVE a(i) AS (SELECT 1 UNION ALL SELECT j + 1 FROM (WITH RECURSIVE b(j) AS (SELECT i FROM a UNION ALL SELECT j + 1 FROM b WHERE j < 2) SELECT * FROM b) s WHERE j < 4) SELECT * FROM a ORDER BY 1
----
i
1
2
3
3
4
4
SELECT 6

-- A query may name a later one, and need not name itself.

WITH RECURSIVE a AS (SELECT x + 1 AS x FROM b), b AS (SELECT 2 AS x UNION SELECT 1 ORDER BY 1 LIMIT 1) SELECT * FROM a
----
x
2
SELECT 1

WITH RECURSIVE r(s) AS (SELECT 'a' UNION ALL SELECT s || 'b' FROM r WHERE length(s) < 3) INSERT INTO part SELECT 10 + length(s), NULL, s FROM r RETURNING id, name
----
id | name
11 | a
12 | ab
13 | abb
INSERT 0 3

WITH RECURSIVE a AS (SELECT * FROM b), b AS (SELECT * FROM a) SELECT * FROM a
----
ERROR 0A000: mutual recursion between WITH items is not implemented
POSITION: 60
HINT: Write one query that names itself.

WITH RECURSIVE r(i) AS (SELECT i FROM r) SELECT * FROM r
----
ERROR 42P19: recursive reference to query "r" needs the form non-recursive-term UNION [ALL] recursive-term
POSITION: 39

WITH RECURSIVE r(i) AS (SELECT i FROM r UNION ALL SELECT 1) SELECT * FROM r
----
ERROR 42P19: recursive reference to query "r" must not appear within its non-recursive term
POSITION: 39

WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT a.i FROM r a, r b) SELECT * FROM r
----
ERROR 42P19: recursive reference to query "r" must not appear more than once
POSITION: 44

WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT id FROM part WHERE id IN (SELECT i FROM r)) SELECT * FROM r
----
ERROR 42P19: recursive reference to query "r" must not appear within a subquery
POSITION: 44

WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT id FROM part LEFT JOIN r ON i = id) SELECT * FROM r
----
ERROR 42P19: recursive reference to query "r" must not appear within an outer join
POSITION: 44

WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT max(i) FROM r) SELECT * FROM r
----
ERROR 42P19: recursive reference to query "r" must not appear in a query with aggregate functions
POSITION: 44

WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i + 0.5 FROM r) SELECT * FROM r
----
ERROR 42804: recursive query "r" column 1 has type integer in non-recursive term but type numeric overall
POSITION: 44
HINT: Cast the output of the non-recursive term to the correct type.

WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i FROM r LIMIT 2) SELECT * FROM r
----
ERROR 0A000: LIMIT in a recursive query is not supported
POSITION: 44
HINT: Put it into the query that reads the rows.
