-- Columns that a query shows but does not make: what comes from outside is NULL for rows without partner, as all others.

CREATE TABLE depot (id int PRIMARY KEY, town text); CREATE TABLE van (depot int, load int); INSERT INTO depot VALUES (1, 'Bergen'), (2, 'Porto'), (3, 'Lviv'); INSERT INTO van VALUES (1, 10), (1, 20), (3, 30), (9, 90)
----
CREATE TABLE
CREATE TABLE
INSERT 0 3
INSERT 0 4

SELECT d.id, l.town, l.id AS other, l.twice FROM depot d LEFT JOIN LATERAL (SELECT d.town, d.id, d.id * 2 AS twice WHERE d.id > 2) l ON true ORDER BY 1
----
id | town | other | twice
1 | NULL | NULL | NULL
2 | NULL | NULL | NULL
3 | Lviv | 3 | 6
SELECT 3

SELECT d.id, l.* FROM depot d LEFT JOIN LATERAL (SELECT d.*, v.load FROM van v WHERE v.depot = d.id) l ON l.load < 25 ORDER BY 1, 4
----
id | id | town | load
1 | 1 | Bergen | 10
1 | 1 | Bergen | 20
2 | NULL | NULL | NULL
3 | NULL | NULL | NULL
SELECT 4

-- As a group, in an aggregate, in a condition, and through a second join.

SELECT l.town, count(*), count(l.town) FROM depot d LEFT JOIN LATERAL (SELECT d.town WHERE d.id > 2) l ON true GROUP BY l.town ORDER BY 1
----
town | count | count
Lviv | 1 | 1
NULL | 2 | 0
SELECT 2

SELECT d.id FROM depot d LEFT JOIN LATERAL (SELECT d.town WHERE d.id > 2) l ON true WHERE l.town IS NULL ORDER BY 1
----
id
1
2
SELECT 2

SELECT d.id, m.seen FROM depot d LEFT JOIN LATERAL (SELECT d.id AS a WHERE d.id > 1) l ON true LEFT JOIN LATERAL (SELECT l.a AS seen WHERE d.id < 3) m ON true ORDER BY 1
----
id | seen
1 | NULL
2 | 2
3 | NULL
SELECT 3

-- The same in subqueries of the select list, on either side of a join.

SELECT id, (SELECT x.town FROM (SELECT 1) one LEFT JOIN (SELECT d.town) x ON d.id > 2) AS left_join, (SELECT x.town FROM (SELECT d.town WHERE d.id > 2) x FULL JOIN (SELECT 1) one ON true) AS full_join FROM depot d ORDER BY id
----
id | left_join | full_join
1 | NULL | NULL
2 | NULL | NULL
3 | Lviv | Lviv
SELECT 3

SELECT id, (SELECT d.id + count(*) FROM van v WHERE v.depot = d.id GROUP BY d.id) FROM depot d ORDER BY id
----
id | ?column?
1 | 3
2 | NULL
3 | 4
SELECT 3

-- ON may hold subqueries that read the right side, or both.

SELECT d.id, v.load FROM depot d LEFT JOIN van v ON d.id IN (SELECT x.id FROM depot x WHERE x.id = v.depot) ORDER BY 1, 2
----
id | load
1 | 10
1 | 20
2 | NULL
3 | 30
SELECT 4

SELECT d.id, v.load FROM depot d RIGHT JOIN van v ON EXISTS (SELECT 1 FROM depot x WHERE x.id = v.depot AND x.id = d.id) ORDER BY 2
----
id | load
1 | 10
1 | 20
3 | 30
NULL | 90
SELECT 4

SELECT d.id, v.load FROM depot d FULL JOIN van v ON d.id = v.depot AND EXISTS (SELECT 1 FROM van w WHERE w.load > v.load + 15) ORDER BY 1, 2
----
id | load
1 | 10
1 | 20
2 | NULL
3 | 30
NULL | 90
SELECT 5

-- differs: Quorate does not have this, and refuses it with 0A000.
SELECT d.id, v.load FROM depot d FULL JOIN van v ON d.id = v.depot AND EXISTS (SELECT 1 FROM van w WHERE w.load > v.load + d.id)
----
ERROR 0A000: FULL JOIN with a subquery that reads both sides is not supported
HINT: Compare columns of both sides, and put the subquery on one side.
---- PostgreSQL
id | load  [23, 23]
1 | 10
1 | 20
2 | \N
3 | 30
\N | 90
SELECT 5
