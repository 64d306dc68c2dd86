-- Clauses that applications send beside the usual ones.

CREATE TABLE fish (name text, size int); CREATE TABLE pond (name text, depth int); INSERT INTO fish VALUES ('carp', 60), ('pike', 90), ('tench', 60), ('bass', 40); INSERT INTO pond VALUES ('pike', 4), ('carp', 2), ('eel', 3)
----
CREATE TABLE
CREATE TABLE
INSERT 0 4
INSERT 0 3

TABLE fish ORDER BY name LIMIT 2
----
name | size
bass | 40
carp | 60
SELECT 2

(TABLE pond) UNION ALL (TABLE pond) ORDER BY 1, 2 LIMIT 3
----
name | depth
carp | 2
carp | 2
eel | 3
SELECT 3

SELECT name FROM fish ORDER BY size USING >, name USING <
----
name
pike
carp
tench
bass
SELECT 4

SELECT name FROM fish ORDER BY size USING =
----
ERROR 42809: operator = is not a valid ordering operator
POSITION: 32
HINT: Use ASC, DESC, USING < or USING >.

SELECT name, size FROM fish ORDER BY size FETCH FIRST 2 ROWS WITH TIES
----
name | size
bass | 40
carp | 60
tench | 60
SELECT 3

SELECT name FROM fish ORDER BY size DESC OFFSET 1 FETCH NEXT ROW WITH TIES
----
name
carp
tench
SELECT 2

SELECT name FROM fish FETCH FIRST 2 ROWS WITH TIES
----
ERROR 42601: WITH TIES cannot be specified without ORDER BY clause
POSITION: 1

SELECT shared.name, depth FROM fish JOIN pond USING (name) AS shared ORDER BY shared.name
----
name | depth
carp | 2
pike | 4
SELECT 2

SELECT shared.size FROM fish JOIN pond USING (name) AS shared
----
ERROR 42703: column shared.size does not exist
POSITION: 8

SELECT name FROM fish WHERE (size, name) > (60, 'carp') ORDER BY size, name LIMIT 2
----
name
tench
pike
SELECT 2

SELECT (SELECT count(*) FROM (SELECT FROM fish) f), EXISTS (SELECT FROM pond WHERE depth > 3)
----
count | exists
4 | t
SELECT 1

WITH a AS (SELECT 1), a AS (SELECT 2) SELECT * FROM a
----
ERROR 42712: WITH query name "a" specified more than once
POSITION: 23

SELECT extract('year' FROM date '2024-02-29'), current_timestamp(0) = date_trunc('second', current_timestamp) OR true
----
extract | ?column?
2024 | t
SELECT 1

-- WITH before statements that change rows, as queues use it.

WITH next AS (SELECT name FROM pond WHERE depth > 2 ORDER BY depth LIMIT 1 FOR UPDATE SKIP LOCKED) UPDATE pond SET depth = 0 FROM next WHERE next.name = pond.name RETURNING pond.name, depth
----
name | depth
eel | 0
UPDATE 1

WITH s AS (SELECT name, count(*) AS n FROM pond GROUP BY name), t AS (SELECT max(n) AS n FROM s) INSERT INTO pond SELECT name || '2', t.n FROM s, t WHERE s.name = 'eel' RETURNING *
----
name | depth
eel2 | 1
INSERT 0 1

WITH deep AS (SELECT max(depth) AS d FROM pond) DELETE FROM pond USING deep WHERE depth = d
----
DELETE 1

-- Several groupings of the same rows: a key that a set lacks is NULL, and grouping() tells it from a NULL of the rows.

SELECT name, size, count(*), grouping(name, size) FROM fish GROUP BY ROLLUP (size, name) HAVING size > 50 OR size IS NULL ORDER BY 4, 2, 1
----
name | size | count | grouping
carp | 60 | 1 | 0
tench | 60 | 1 | 0
pike | 90 | 1 | 0
NULL | 60 | 2 | 2
NULL | 90 | 1 | 2
NULL | NULL | 4 | 3
SELECT 6

SELECT size > 50 AS big, left(name, 1) AS letter, sum(size) FROM fish GROUP BY GROUPING SETS ((1), (2), ()) ORDER BY 1, 2
----
big | letter | sum
f | NULL | 40
t | NULL | 210
NULL | b | 40
NULL | c | 60
NULL | p | 90
NULL | t | 60
NULL | NULL | 250
SELECT 7

SELECT name, count(*) FROM fish WHERE false GROUP BY CUBE (name)
----
name | count
NULL | 0
SELECT 1

SELECT * FROM (SELECT size, count(*) FROM fish GROUP BY CUBE (size)) f WHERE size IS NULL
----
size | count
NULL | 4
SELECT 1

SELECT name, size FROM fish GROUP BY (name, size) ORDER BY 1 LIMIT 1
----
name | size
bass | 40
SELECT 1

SELECT grouping(size) FROM fish GROUP BY name
----
ERROR 42803: arguments to GROUPING must be grouping expressions of the associated query level

SELECT rank() OVER (ORDER BY size) FROM fish
----
rank
1
2
2
4
SELECT 4

SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY size) FROM fish
----
percentile_cont
60
SELECT 1
