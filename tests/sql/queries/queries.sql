CREATE TABLE o (id int PRIMARY KEY, customer int, total numeric(10,2), day date); CREATE TABLE c (id int PRIMARY KEY, name text)
----
CREATE TABLE
CREATE TABLE

INSERT INTO c VALUES (1, 'Ann'), (2, 'Bob'), (3, 'Cy'); INSERT INTO o VALUES (1, 1, 10, '2024-01-01'), (2, 1, 20.50, '2024-01-02'), (3, 2, 5, '2024-01-02'), (4, NULL, 7, NULL)
----
INSERT 0 3
INSERT 0 4

SELECT c.name, o.total FROM c JOIN o ON o.customer = c.id ORDER BY o.id
----
name | total
Ann | 10.00
Ann | 20.50
Bob | 5.00
SELECT 3

SELECT c.name, count(o.id), sum(o.total) FROM c LEFT JOIN o ON o.customer = c.id GROUP BY c.name ORDER BY 1
----
name | count | sum
Ann | 2 | 30.50
Bob | 1 | 5.00
Cy | 0 | NULL
SELECT 3

SELECT c.name, sum(total) FROM c, o WHERE customer = c.id GROUP BY c.name HAVING sum(total) > 6
----
name | sum
Ann | 30.50
SELECT 1

SELECT name FROM c WHERE EXISTS (SELECT 1 FROM o WHERE o.customer = c.id AND o.total > 15)
----
name
Ann
SELECT 1

SELECT name FROM c WHERE id NOT IN (SELECT customer FROM o WHERE customer IS NOT NULL)
----
name
Cy
SELECT 1

SELECT name, (SELECT max(total) FROM o WHERE o.customer = c.id) AS best FROM c ORDER BY name
----
name | best
Ann | 20.50
Bob | 5.00
Cy | NULL
SELECT 3

SELECT id FROM o WHERE total > (SELECT avg(total) FROM o)
----
id
2
SELECT 1

SELECT DISTINCT day FROM o ORDER BY day DESC
----
day
NULL
2024-01-02
2024-01-01
SELECT 3

SELECT id FROM o UNION SELECT id FROM c ORDER BY id LIMIT 2 OFFSET 1
----
id
2
3
SELECT 2

SELECT id FROM o EXCEPT SELECT id FROM c
----
id
4
SELECT 1

WITH big AS (SELECT * FROM o WHERE total > 6) SELECT count(*) FROM big b1, big b2
----
count
9
SELECT 1

SELECT count(DISTINCT day), string_agg(id::text, ',' ORDER BY id DESC), array_agg(total) FILTER (WHERE total > 6) FROM o
----
count | string_agg | array_agg
2 | 4,3,2,1 | {10.00,20.50,7.00}
SELECT 1

SELECT o.id, c.* FROM o RIGHT JOIN c ON c.id = o.customer AND o.total > 15 ORDER BY c.id
----
id | id | name
2 | 1 | Ann
NULL | 2 | Bob
NULL | 3 | Cy
SELECT 3

SELECT CASE WHEN total > 15 THEN 'much' WHEN total IS NULL THEN 'none' ELSE 'little' END, coalesce(customer, -1) FROM o ORDER BY id
----
case | coalesce
little | 1
much | 1
little | 2
little | -1
SELECT 4

SELECT i, j FROM generate_series(1, 2) AS i, LATERAL generate_series(1, i) AS j
----
i | j
1 | 1
2 | 1
2 | 2
SELECT 3

SELECT 'abc' LIKE 'a%', 'abc' ~ '^b', substring('hello' from 2 for 3), position('l' in 'hello'), date_trunc('month', timestamp '2024-05-17 10:00:00'), extract(year from date '2024-05-17')
----
?column? | ?column? | substring | position | date_trunc | extract
t | f | ell | 3 | 2024-05-01 00:00:00 | 2024
SELECT 1

SELECT 5 / 2, 5 % 2, 5.0 / 2, 2 ^ 10, -7 / 2, 1::float8 / 3, round(2.567, 1), 10::bigint * 3
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column? | round | ?column?
2 | 1 | 2.5000000000000000 | 1024 | -3 | 0.3333333333333333 | 2.6 | 30
SELECT 1

SELECT array[1,2,3], (array[1,2,3])[2], 2 = ANY (array[1,2]), unnest(array['a','b'])
----
array | array | ?column? | unnest
{1,2,3} | 2 | t | a
{1,2,3} | 2 | t | b
SELECT 2

UPDATE o SET total = total + 1 FROM c WHERE c.id = o.customer AND c.name = 'Ann' RETURNING o.id, o.total, c.name
----
id | total | name
1 | 11.00 | Ann
2 | 21.50 | Ann
UPDATE 2

DELETE FROM o USING c WHERE c.id = o.customer AND c.name = 'Bob'
----
DELETE 1

SELECT id FROM o ORDER BY total DESC NULLS LAST LIMIT 2
----
id
2
1
SELECT 2

SELECT max(id), min(id) FROM o
----
max | min
4 | 1
SELECT 1

VALUES (1, 'a'), (2, 'b')
----
column1 | column2
1 | a
2 | b
SELECT 2

-- A column may be selected twice.
CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 30), (2, 20), (3, 10); SELECT v, id, v FROM t WHERE id = 1
----
CREATE TABLE
INSERT 0 3
v | id | v
30 | 1 | 30
SELECT 1

-- The first rows of one order are not those of another inside of it.
SELECT * FROM (SELECT id, v FROM t ORDER BY v) AS s ORDER BY id LIMIT 1; SELECT max(id) FROM (SELECT id, v FROM t ORDER BY v DESC) AS s
----
id | v
1 | 30
SELECT 1
max
3
SELECT 1

SELECT * FROM (SELECT id, v FROM t ORDER BY v LIMIT 2) AS s ORDER BY id; SELECT min(id) FROM (SELECT id, v FROM t ORDER BY v LIMIT 2) AS s
----
id | v
2 | 20
3 | 10
SELECT 2
min
2
SELECT 1

EXPLAIN (COSTS OFF) SELECT * FROM (SELECT id, v FROM t ORDER BY v LIMIT 1 FOR UPDATE) AS s ORDER BY id
----
QUERY PLAN
Sort
  Sort Key: id
  ->  Limit
        ->  LockRows
              Locks: t FOR UPDATE
              ->  Top-N Sort
                    Sort Key: v
                    ->  Seq Scan on t
EXPLAIN

-- Conditions that are true for the NULLs of a row without partner.
SELECT t.id, b.id FROM t LEFT JOIN t AS b ON b.id = t.id + 1 WHERE b.v <> ALL ('{}'::int[]) ORDER BY t.id
----
id | id
1 | 2
2 | 3
3 | NULL
SELECT 3

SELECT t.id, b.id FROM t LEFT JOIN t AS b ON b.id = t.id + 1 WHERE array[1] || b.v = '{1,NULL}' ORDER BY t.id
----
id | id
3 | NULL
SELECT 1

-- A function in FROM may read the left side, but only of INNER and LEFT JOIN; one that does not goes with any.
SELECT a, b FROM (VALUES (1), (5)) AS t (a) RIGHT JOIN generate_series(1, 2) AS b ON b = a ORDER BY b
----
a | b
1 | 1
NULL | 2
SELECT 2

SELECT a, b FROM (VALUES (1), (5)) AS t (a) FULL JOIN generate_series(1, 2) AS b ON b = a ORDER BY a, b
----
a | b
1 | 1
5 | NULL
NULL | 2
SELECT 3

SELECT a, b FROM (VALUES (1), (5)) AS t (a) RIGHT JOIN generate_series(1, a) AS b ON b = a
----
ERROR 42P10: invalid reference to FROM-clause entry
POSITION: 56
DETAIL: The combining JOIN type must be INNER or LEFT for a LATERAL reference.

-- Parentheses around a whole query add to its clauses: it is sorted before it is limited.
(SELECT g FROM generate_series(1, 10) AS g LIMIT 3) ORDER BY g DESC
----
g
10
9
8
SELECT 3

((SELECT g FROM generate_series(1, 10) AS g OFFSET 3)) ORDER BY g DESC LIMIT 2
----
g
7
6
SELECT 2

(WITH a AS (SELECT 1 AS x) SELECT * FROM a) ORDER BY x LIMIT 1
----
x
1
SELECT 1

(SELECT 1 ORDER BY 1) ORDER BY 1
----
ERROR 42601: multiple ORDER BY clauses not allowed
POSITION: 2

(SELECT 1 LIMIT 1) LIMIT 1
----
ERROR 42601: multiple LIMIT clauses not allowed
POSITION: 2

(SELECT 1 OFFSET 1) OFFSET 1
----
ERROR 42601: multiple OFFSET clauses not allowed
POSITION: 2

WITH a AS (SELECT 1) (WITH b AS (SELECT 1) SELECT * FROM b)
----
ERROR 42601: multiple WITH clauses not allowed
POSITION: 1

-- A subquery sees what a group has one value of.
SELECT v FROM t GROUP BY v HAVING EXISTS (SELECT 1 FROM t AS u WHERE u.id = t.id)
----
ERROR 42803: subquery uses ungrouped column "t.id" from outer query
POSITION: 77

SELECT 1 FROM t HAVING 1 < ANY (SELECT t.id)
----
ERROR 42803: subquery uses ungrouped column "t.id" from outer query
POSITION: 40

-- A column of USING has the type that both sides have in common.
SELECT pg_typeof(a), a FROM (SELECT 1::int4) AS l (a) JOIN (SELECT 1::int8) AS r (a) USING (a)
----
pg_typeof | a
bigint | 1
SELECT 1

SELECT pg_typeof(a), a FROM (SELECT 1::int4) AS l (a) LEFT JOIN (SELECT 2::numeric) AS r (a) USING (a)
----
pg_typeof | a
numeric | 1
SELECT 1

SELECT 1 FROM (SELECT 1) AS l (a) JOIN (SELECT 'x'::text) AS r (a) USING (a)
----
ERROR 42804: JOIN/USING types integer and text cannot be matched
POSITION: 41

-- Of types that go into each other, CASE has that of ELSE.
SELECT pg_typeof(CASE WHEN true THEN 'a'::text ELSE 'b'::varchar END), pg_typeof(CASE WHEN true THEN 'a'::varchar ELSE 'b'::text END), pg_typeof(CASE WHEN true THEN 'a'::varchar WHEN false THEN 'b'::text END)
----
pg_typeof | pg_typeof | pg_typeof
character varying | text | character varying
SELECT 1

-- The first operand of a set operation may stand in any number of parentheses.
SELECT 1 >= ALL (((WITH a AS (SELECT 1) SELECT * FROM a) INTERSECT (SELECT 1)) UNION ALL (SELECT 1))
----
?column?
t
SELECT 1

-- Of two errors, that of the subquery is told.
SELECT 1 WHERE nothing = ANY (SELECT a FROM (SELECT 1 AS a) q HAVING true)
----
ERROR 42803: column "q.a" must appear in the GROUP BY clause or be used in an aggregate function
POSITION: 38

-- What is compared with a subquery may be a key of GROUP BY.
SELECT -a NOT IN (SELECT 0) AS c FROM (VALUES (1), (2)) v (a) GROUP BY -a ORDER BY c
----
c
t
t
SELECT 2

-- A lateral item sees all that stands to its left, wherever it stands itself; others next to it do not.
SELECT c.id, x.twice, y.more FROM c JOIN (o CROSS JOIN LATERAL (SELECT c.id * 2 AS twice) x) ON o.customer = c.id, o AS other JOIN LATERAL (SELECT c.id + other.id AS more) y ON other.id = 1 ORDER BY 1, 2, 3
----
id | twice | more
1 | 2 | 2
1 | 2 | 2
SELECT 2

SELECT 1 FROM c JOIN (o CROSS JOIN (SELECT c.id) x) ON true
----
ERROR 42P01: missing FROM-clause entry for table "c"
POSITION: 44

SELECT 1 FROM c RIGHT JOIN (o CROSS JOIN LATERAL (SELECT c.id) x) ON true
----
ERROR 42P10: invalid reference to FROM-clause entry
POSITION: 29
DETAIL: The combining JOIN type must be INNER or LEFT for a LATERAL reference.

-- Types are matched before operators are looked for.
SELECT 1 FROM (SELECT '1'::json AS j, 1 AS a) x NATURAL JOIN (SELECT '1'::json AS j, '{}'::text[] AS a) y
----
ERROR 42804: JOIN/USING types integer and text[] cannot be matched
POSITION: 63

-- Of two mistakes the one in the select list is told.
SELECT nothing FROM c WHERE nowhere = 1
----
ERROR 42703: column "nothing" does not exist
POSITION: 8
