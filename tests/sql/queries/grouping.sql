-- Which expressions are keys of GROUP BY, and when set-returning functions multiply the rows.

CREATE TABLE till (id int PRIMARY KEY, town text, day date, tags text[], share real); INSERT INTO till VALUES (1, 'Ulm', '2030-01-05', '{a}', 4.7), (2, 'Ulm', '2030-02-06', '{x,y}', 3.1), (3, 'Graz', '2030-02-07', '{p,q}', 2)
----
CREATE TABLE
INSERT 0 3

SELECT to_char(day, 'MM'), day, count(*) FROM till GROUP BY ROLLUP (to_char(day, 'MM'), day) ORDER BY 1, 2
----
to_char | day | count
01 | 2030-01-05 | 1
01 | NULL | 1
02 | 2030-02-06 | 1
02 | 2030-02-07 | 1
02 | NULL | 2
NULL | NULL | 3
SELECT 6

SELECT id % 2 AS odd, (id % 2) + 1 AS next, id FROM till GROUP BY ROLLUP (1, id) ORDER BY 1, 3
----
odd | next | id
0 | 1 | 2
0 | 1 | NULL
1 | 2 | 1
1 | 2 | 3
1 | 2 | NULL
NULL | NULL | NULL
SELECT 6

SELECT id, town, day FROM till WHERE id = 1 GROUP BY GROUPING SETS ((id, day), (id)) ORDER BY day
----
id | town | day
1 | Ulm | 2030-01-05
1 | Ulm | NULL
SELECT 2

SELECT id, town FROM till GROUP BY ROLLUP (id)
----
ERROR 42803: column "till.town" must appear in the GROUP BY clause or be used in an aggregate function
POSITION: 12

SELECT town, id % 2 AS odd, count(*) FROM till GROUP BY GROUPING SETS (ROLLUP (town), CUBE (id % 2)) ORDER BY 1, 2
----
town | odd | count
Graz | NULL | 1
Ulm | NULL | 2
NULL | 0 | 1
NULL | 1 | 2
NULL | NULL | 3
NULL | NULL | 3
SELECT 6

SELECT town AS a, town AS b, count(*) FROM till GROUP BY a, ROLLUP (b) ORDER BY 1, 2
----
a | b | count
Graz | Graz | 1
Graz | NULL | 1
Ulm | Ulm | 2
Ulm | NULL | 2
SELECT 4

SELECT id, count(*) FROM till LEFT JOIN (SELECT 2::bigint AS id) b USING (id) GROUP BY till.id ORDER BY 1
----
id | count
1 | 1
2 | 1
3 | 1
SELECT 3

SELECT DISTINCT ON (town) town, unnest(tags) FROM till ORDER BY town, day DESC
----
town | unnest
Graz | p
Graz | q
Ulm | x
Ulm | y
SELECT 4

SELECT DISTINCT ON ((SELECT town)) id FROM till ORDER BY (SELECT town), id
----
id
3
1
SELECT 2

SELECT unnest(string_to_array(unnest(ARRAY['a,b', 'c']), ','))
----
unnest
a
b
c
SELECT 3

SELECT generate_series(1, generate_series(1, 2)) AS a, generate_series(5, 6) AS b
----
a | b
1 | 5
1 | 6
2 | 6
SELECT 3

SELECT unnest(tags), count(*) FROM till GROUP BY unnest(tags) ORDER BY 1
----
unnest | count
a | 1
p | 1
q | 1
x | 1
y | 1
SELECT 5

SELECT id FROM till ORDER BY unnest(tags) DESC
----
id
2
2
3
3
1
SELECT 5

SELECT CASE WHEN id > 1 THEN unnest(tags) END FROM till
----
ERROR 0A000: set-returning functions are not allowed in CASE or COALESCE
HINT: You might be able to move the set-returning function into a LATERAL FROM item.

SELECT coalesce(unnest(tags), '') FROM till
----
ERROR 0A000: set-returning functions are not allowed in CASE or COALESCE
HINT: You might be able to move the set-returning function into a LATERAL FROM item.

-- Types and names.

SELECT count(*) FROM till WHERE share IN (4.7, 3.1)
----
count
2
SELECT 1

SELECT substr('abc', 2), '{1}'::int[], (SELECT 1 AS one UNION SELECT 1), (VALUES (1))
----
substr | int4 | one | column1
bc | {1} | 1 | 1
SELECT 1

INSERT INTO public.till (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET share = public.till.id RETURNING public.till.share
----
share
1
INSERT 0 1

UPDATE till SET town = NULL FROM till
----
ERROR 42712: table name "till" specified more than once
POSITION: 8

DELETE FROM till USING (SELECT 1) till
----
ERROR 42712: table name "till" specified more than once
POSITION: 13

-- ROWS FROM.

SELECT * FROM ROWS FROM (generate_series(1, 2), unnest(ARRAY['a', 'b', 'c'], ARRAY[true]), generate_series(5, 8)) WITH ORDINALITY AS z(a, b, c)
----
a | b | c | generate_series | ordinality
1 | a | t | 5 | 1
2 | b | NULL | 6 | 2
NULL | c | NULL | 7 | 3
NULL | NULL | NULL | 8 | 4
SELECT 4

SELECT id, z.* FROM till, ROWS FROM (unnest(tags), generate_series(1, id)) z WHERE id > 1 ORDER BY 1, 3
----
id | unnest | generate_series
2 | x | 1
2 | y | 2
3 | p | 1
3 | q | 2
3 | NULL | 3
SELECT 5

SELECT 1 AS one, rows FROM (VALUES (2)) v(rows)
----
one | rows
1 | 2
SELECT 1

SELECT sum(count(*)) OVER (PARTITION BY generate_series(1, 2)), generate_series(1, 2) AS g FROM till GROUP BY g ORDER BY g
----
sum | g
3 | 1
3 | 2
SELECT 2
