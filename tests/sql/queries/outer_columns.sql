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

-- The outer columns that a WITH query reads count as read where the query is named. They must be grouped.

CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false); CREATE TABLE crew (id int PRIMARY KEY, name text, nick text COLLATE ci, age int); INSERT INTO crew VALUES (1, 'Ada', 'ace', 30), (2, 'Bo', 'ACE', 40), (3, 'Cy', 'cub', 30)
----
CREATE COLLATION
CREATE TABLE
INSERT 0 3

SELECT sum(1), (WITH w AS (SELECT c.name) SELECT * FROM w) FROM crew c
----
ERROR 42803: subquery uses ungrouped column "c.name" from outer query
POSITION: 35

SELECT age FROM crew c GROUP BY age HAVING EXISTS (WITH w AS (SELECT c.name), v AS (SELECT * FROM w) SELECT * FROM v)
----
ERROR 42803: subquery uses ungrouped column "c.name" from outer query
POSITION: 70

SELECT age FROM crew c GROUP BY age ORDER BY (WITH RECURSIVE w (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM w WHERE n < c.id) SELECT max(n) FROM w)
----
ERROR 42803: subquery uses ungrouped column "c.id" from outer query
POSITION: 121

SELECT (WITH w AS (SELECT c.name) SELECT * FROM w) FROM crew c GROUP BY ROLLUP (id)
----
ERROR 42803: subquery uses ungrouped column "c.name" from outer query
POSITION: 27

SELECT (WITH w AS (SELECT sum(c.age)) SELECT * FROM w) FROM crew c GROUP BY 1
----
ERROR 42803: aggregate functions are not allowed in GROUP BY
POSITION: 77

-- Keys, and the columns that a primary key determines.

SELECT id, (WITH w AS (SELECT c.name), v AS (SELECT * FROM w) SELECT x.name || y.name FROM v x, v y) FROM crew c GROUP BY id ORDER BY 1
----
id | ?column?
1 | AdaAda
2 | BoBo
3 | CyCy
SELECT 3

SELECT (WITH w AS (SELECT c AS whole) SELECT whole::text FROM w) FROM crew c GROUP BY id ORDER BY 1
----
whole
(1,Ada,ace,30)
(2,Bo,ACE,40)
(3,Cy,cub,30)
SELECT 3

SELECT (WITH w AS (SELECT c.age) SELECT * FROM w) AS got, count(*) FROM crew c GROUP BY ROLLUP (age) ORDER BY 1
----
got | count
30 | 2
40 | 1
NULL | 3
SELECT 3

SELECT (WITH w AS (SELECT c.nick) SELECT lower(nick) FROM w), count(*) FROM crew c GROUP BY nick ORDER BY 2
----
lower | count
cub | 1
ace | 2
SELECT 2

SELECT (WITH w AS (SELECT c.nick), v AS MATERIALIZED (SELECT * FROM w) SELECT lower(x.nick || y.nick) FROM v x, v y), count(*) FROM crew c GROUP BY ROLLUP (nick) ORDER BY 2
----
lower | count
cubcub | 1
aceace | 2
NULL | 3
SELECT 3

SELECT (WITH w AS (SELECT id) SELECT * FROM w) AS got FROM crew a JOIN crew b USING (id) GROUP BY a.id ORDER BY 1
----
got
1
2
3
SELECT 3

SELECT (WITH w AS (SELECT c.age) SELECT * FROM w) AS got FROM crew c GROUP BY 1 ORDER BY 1
----
got
30
40
SELECT 2

SELECT (WITH w AS (SELECT sum(c.age)) SELECT * FROM w) AS got FROM crew c
----
got
100
SELECT 1

-- They decide the level of an aggregate if the WITH query is a part of its argument.

SELECT sum((WITH w AS (SELECT sum(c.age)) SELECT * FROM w)) FROM crew c
----
ERROR 42803: aggregate function calls cannot be nested
POSITION: 8

SELECT (SELECT sum((WITH w AS (SELECT c.age), v AS (SELECT * FROM w) SELECT * FROM v))) FROM crew c
----
sum
100
SELECT 1

SELECT (SELECT sum(c.age + (WITH w AS (SELECT d.age) SELECT * FROM w)) FROM crew d) FROM crew c ORDER BY 1
----
sum
190
190
220
SELECT 3

SELECT (WITH w AS (SELECT c.age) SELECT sum((SELECT * FROM w))) FROM crew c ORDER BY 1
----
sum
30
30
40
SELECT 3

SELECT (WITH w AS (SELECT c.age) SELECT sum((WITH v AS (SELECT * FROM w) SELECT * FROM v))) FROM crew c ORDER BY 1
----
sum
30
30
40
SELECT 3

SELECT (SELECT (WITH w AS (SELECT d.age) SELECT sum(c.id + (SELECT * FROM w))) FROM crew d LIMIT 1) FROM crew c
----
ERROR 0A000: outer-level aggregate cannot use a nested CTE
POSITION: 49
HINT: Move the WITH query into the aggregate's argument.

SELECT (WITH w AS (SELECT max(c.age)) SELECT sum((SELECT * FROM w))) FROM crew c
----
sum
40
SELECT 1

SELECT (WITH w AS (SELECT max(c.age)) SELECT sum(c.id + (SELECT * FROM w))) FROM crew c
----
ERROR 0A000: outer-level aggregate cannot use a nested CTE
POSITION: 46
HINT: Move the WITH query into the aggregate's argument.

SELECT array_agg(id ORDER BY (WITH w AS (SELECT -c.id) SELECT * FROM w)) FROM crew c
----
array_agg
{3,2,1}
SELECT 1

SELECT array_agg(DISTINCT (WITH w AS (SELECT c.age) SELECT * FROM w)) FROM crew c
----
array_agg
{30,40}
SELECT 1

-- Frames and joins.

SELECT count(*) OVER (ROWS (WITH w AS (SELECT c.id) SELECT * FROM w) PRECEDING) FROM crew c
----
ERROR 42P10: a frame offset must not contain variables
POSITION: 29

SELECT * FROM crew c RIGHT JOIN LATERAL (WITH w AS (SELECT c.id) SELECT * FROM w) l ON true
----
ERROR 42P10: invalid reference to FROM-clause entry
POSITION: 42
DETAIL: The combining JOIN type must be INNER or LEFT for a LATERAL reference.

SELECT c.id, l.n FROM crew c, (crew d JOIN LATERAL (WITH w AS (SELECT c.age AS n) SELECT * FROM w) l ON d.id = 1) ORDER BY 1
----
id | n
1 | 30
2 | 40
3 | 30
SELECT 3

SELECT c.id, g FROM crew c, abs((WITH w AS (SELECT c.age) SELECT * FROM w)) g ORDER BY 1
----
id | g
1 | 30
2 | 40
3 | 30
SELECT 3

-- Changes of rows, views and inlined functions.

UPDATE crew c SET age = (WITH w AS (SELECT c.age + 0) SELECT * FROM w) WHERE id = 1 RETURNING (WITH w AS (SELECT c.name) SELECT * FROM w) AS got
----
got
Ada
UPDATE 1

UPDATE crew c SET age = c.age FROM crew d WHERE c.id = 1 AND d.id = 2 RETURNING (WITH w AS (SELECT d.name) SELECT * FROM w) AS got
----
got
Bo
UPDATE 1

INSERT INTO crew AS c VALUES (4, 'Di') RETURNING (WITH w AS (SELECT c.name) SELECT * FROM w) AS got
----
got
Di
INSERT 0 1

INSERT INTO crew AS c VALUES (4, 'Ed') ON CONFLICT (id) DO UPDATE SET name = (WITH w AS (SELECT c.name || excluded.name) SELECT * FROM w) RETURNING name
----
name
DiEd
INSERT 0 1

DELETE FROM crew c WHERE id = 4 RETURNING (WITH w AS (SELECT c.name) SELECT * FROM w) AS got
----
got
DiEd
DELETE 1

CREATE VIEW young AS SELECT id, name, (WITH w AS (SELECT c.age + 1) SELECT * FROM w) AS next FROM crew c WHERE (WITH w AS (SELECT c.age) SELECT * FROM w) < 35
----
CREATE VIEW

UPDATE young SET name = name WHERE id < 3 RETURNING *
----
id | name | next
1 | Ada | 31
UPDATE 1

CREATE FUNCTION aged(int) RETURNS TABLE (id int, name text) STABLE LANGUAGE sql AS 'SELECT id, name FROM crew c WHERE (WITH w AS (SELECT c.id * 10) SELECT * FROM w) > $1'
----
CREATE FUNCTION

SELECT * FROM aged(15) ORDER BY 1
----
id | name
2 | Bo
3 | Cy
SELECT 2

-- An aggregate belongs to the query whose columns its text names, even if no value depends on them.

SELECT (SELECT sum((WITH w AS (SELECT c.age) SELECT 1))) FROM crew c
----
sum
3
SELECT 1

SELECT (SELECT count(*) FILTER (WHERE EXISTS (SELECT c.*))) FROM crew c
----
count
3
SELECT 1

SELECT (SELECT count(c.tableoid)) FROM crew c
----
count
3
SELECT 1

SELECT (SELECT cume_dist(30) WITHIN GROUP (ORDER BY c.age) + percent_rank(40) WITHIN GROUP (ORDER BY c.id * 20) * 3) AS got FROM crew c
----
got
1.75
SELECT 1

-- A subquery that is written twice is recognized by what its WITH queries compute.

SELECT (WITH w AS (SELECT c.age) SELECT * FROM w) + 1 AS got, count(*) FROM crew c GROUP BY (WITH w AS (SELECT age) SELECT * FROM w) ORDER BY 1
----
got | count
31 | 2
41 | 1
SELECT 2

SELECT EXISTS (WITH w AS (SELECT c.age), v AS (SELECT * FROM w WHERE age > 35) SELECT FROM v), count(*) FROM crew c GROUP BY EXISTS (WITH w AS (SELECT c.age), v AS (SELECT * FROM w WHERE age > 35) SELECT FROM v) ORDER BY 1
----
exists | count
f | 2
t | 1
SELECT 2

SELECT DISTINCT (SELECT (WITH w AS (SELECT d.age + c.age) SELECT * FROM w) FROM crew d WHERE d.id = 1) AS got FROM crew c ORDER BY (SELECT (WITH w AS (SELECT d.age + c.age) SELECT * FROM w) FROM crew d WHERE d.id = 1) DESC
----
got
70
60
SELECT 2

SELECT sum((WITH w AS (SELECT c.age + c.id AS n) SELECT n FROM w)), sum((WITH w AS (SELECT c.age - c.id AS n) SELECT n FROM w)), sum((WITH w AS (SELECT c.id - c.age AS n) SELECT n FROM w)) FROM crew c
----
sum | sum | sum
106 | 94 | -94
SELECT 1

SELECT sum((WITH w AS (SELECT c.age AS n) SELECT n FROM w)), sum((WITH w AS (SELECT c.id AS n) SELECT n FROM w)) FROM crew c
----
sum | sum
100 | 6
SELECT 1

SELECT sum((WITH w AS (SELECT 1 AS n), v AS (TABLE w) TABLE v)), sum((WITH w AS (SELECT 2 AS n), v AS (TABLE w) TABLE v)) FROM crew c
----
sum | sum
3 | 6
SELECT 1

-- A column of JOIN ... USING is grouped if its sides are, also in a subquery and through several joins.

SELECT (SELECT id) AS got, count(*) FROM crew a FULL JOIN (VALUES (3), (4)) b (id) USING (id) GROUP BY a.id, b.id HAVING EXISTS (SELECT WHERE id > 2) ORDER BY 1
----
got | count
3 | 1
4 | 1
SELECT 2

SELECT id, (SELECT id * 2) AS twice FROM crew a FULL JOIN (VALUES (4)) b (id) USING (id) FULL JOIN (VALUES (5::int8)) c (id) USING (id) GROUP BY a.id, b.id, c.id ORDER BY 1
----
id | twice
1 | 2
2 | 4
3 | 6
4 | 8
5 | 10
SELECT 5

SELECT (SELECT id) FROM crew a FULL JOIN (VALUES (4)) b (id) USING (id) GROUP BY b.id
----
ERROR 42803: subquery uses ungrouped column "a.id" from outer query

SELECT DISTINCT ON ((SELECT id % 2)) a.id FROM crew a LEFT JOIN (VALUES (1::int8)) b (id) USING (id) GROUP BY a.id ORDER BY (SELECT id % 2), a.id
----
id
2
1
SELECT 2

-- The arguments before WITHIN GROUP do not decide the level, and have one value for each group of it.

SELECT (SELECT rank(c.id) WITHIN GROUP (ORDER BY 1)), (SELECT percentile_disc(c.id / 4.0) WITHIN GROUP (ORDER BY 7)) FROM crew c ORDER BY c.id
----
rank | percentile_disc
1 | 7
2 | 7
2 | 7
SELECT 3

SELECT age, (SELECT rank(c.age) WITHIN GROUP (ORDER BY c.id * 20)) FROM crew c GROUP BY age ORDER BY 1
----
age | rank
30 | 2
40 | 1
SELECT 2

SELECT (SELECT rank(c.age) WITHIN GROUP (ORDER BY c.id)) FROM crew c
----
ERROR 42803: column "c.age" must appear in the GROUP BY clause or be used in an aggregate function
POSITION: 21

SELECT (SELECT rank(d.id) WITHIN GROUP (ORDER BY c.id) FROM crew d) FROM crew c
----
ERROR 42803: outer-level aggregate cannot contain a lower-level variable in its direct arguments
POSITION: 16

SELECT 2 AS two, rank(2) WITHIN GROUP (ORDER BY id) FROM crew GROUP BY ROLLUP (1) ORDER BY 1
----
two | rank
2 | 2
NULL | 2
SELECT 2

-- differs: Quorate does not have this, and refuses it with 0A000.
SELECT rank(age) WITHIN GROUP (ORDER BY id) FROM crew GROUP BY ROLLUP (age) ORDER BY 1
----
ERROR 0A000: a key of grouping sets before WITHIN GROUP is not supported
HINT: Write one query for each set, and UNION ALL.
---- PostgreSQL
rank  [20]
2
3
4
SELECT 3

-- ORDER BY after a subquery is the aggregate's in a call, and the subquery's elsewhere.

SELECT array_agg((SELECT c.name) ORDER BY id DESC), json_agg ( ((VALUES (c.age))) ORDER BY age DESC) AS ages FROM crew c
----
array_agg | ages
{Cy,Bo,Ada} | [40, 30, 30]
SELECT 1

SELECT 3 = ANY ((SELECT id FROM crew) ORDER BY id LIMIT 2) AS a, 3 IN ((SELECT id FROM crew) ORDER BY id DESC LIMIT 1) AS b,
       ARRAY((SELECT id FROM crew) ORDER BY id DESC), abs(((SELECT id FROM crew) ORDER BY id DESC LIMIT 1))
----
a | b | array | abs
f | t | {3,2,1} | 3
SELECT 1

-- differs: PostgreSQL needs a second pair of parentheses.
SELECT abs((SELECT id FROM crew) ORDER BY id DESC LIMIT 1)
----
abs
3
SELECT 1
---- PostgreSQL
ERROR 42601
