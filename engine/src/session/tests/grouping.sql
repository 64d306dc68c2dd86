-- Which expressions are keys of GROUP BY, and when set-returning functions multiply the rows.

CREATE TABLE till (id int PRIMARY KEY, town text, day date, tags text[], share real); INSERT INTO till VALUES (1, 'Ulm', '2030-01-05', '{a}', 4.7), (2, 'Ulm', '2030-02-06', '{x,y}', 3.1), (3, 'Graz', '2030-02-07', '{p,q}', 2)
----

SELECT to_char(day, 'MM'), day, count(*) FROM till GROUP BY ROLLUP (to_char(day, 'MM'), day) ORDER BY 1, 2
----

SELECT id % 2 AS odd, (id % 2) + 1 AS next, id FROM till GROUP BY ROLLUP (1, id) ORDER BY 1, 3
----

SELECT id, town, day FROM till WHERE id = 1 GROUP BY GROUPING SETS ((id, day), (id)) ORDER BY day
----

SELECT id, town FROM till GROUP BY ROLLUP (id)
----

SELECT town, id % 2 AS odd, count(*) FROM till GROUP BY GROUPING SETS (ROLLUP (town), CUBE (id % 2)) ORDER BY 1, 2
----

SELECT town AS a, town AS b, count(*) FROM till GROUP BY a, ROLLUP (b) ORDER BY 1, 2
----

SELECT id, count(*) FROM till LEFT JOIN (SELECT 2::bigint AS id) b USING (id) GROUP BY till.id ORDER BY 1
----

SELECT DISTINCT ON (town) town, unnest(tags) FROM till ORDER BY town, day DESC
----

SELECT DISTINCT ON ((SELECT town)) id FROM till ORDER BY (SELECT town), id
----

SELECT unnest(string_to_array(unnest(ARRAY['a,b', 'c']), ','))
----

SELECT generate_series(1, generate_series(1, 2)) AS a, generate_series(5, 6) AS b
----

SELECT unnest(tags), count(*) FROM till GROUP BY unnest(tags) ORDER BY 1
----

SELECT id FROM till ORDER BY unnest(tags) DESC
----

SELECT CASE WHEN id > 1 THEN unnest(tags) END FROM till
----

SELECT coalesce(unnest(tags), '') FROM till
----

-- Types and names.

SELECT count(*) FROM till WHERE share IN (4.7, 3.1)
----

SELECT substr('abc', 2), '{1}'::int[], (SELECT 1 AS one UNION SELECT 1), (VALUES (1))
----

INSERT INTO public.till (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET share = public.till.id RETURNING public.till.share
----

UPDATE till SET town = NULL FROM till
----

DELETE FROM till USING (SELECT 1) till
----

