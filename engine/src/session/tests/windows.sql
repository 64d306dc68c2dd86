-- Window functions and WITHIN GROUP.

CREATE TABLE run (id int PRIMARY KEY, team text, laps int, day date); INSERT INTO run VALUES (1, 'a', 3, '2030-01-01'), (2, 'a', 3, '2030-01-02'), (3, 'a', 7, '2030-01-05'), (4, 'b', NULL, '2030-01-31'), (5, 'b', 4, NULL), (6, NULL, 9, '2030-03-01')
----

SELECT id, row_number() OVER (ORDER BY id DESC), rank() OVER w, dense_rank() OVER w, percent_rank() OVER w, cume_dist() OVER w, ntile(4) OVER (ORDER BY id) FROM run WINDOW w AS (PARTITION BY team ORDER BY laps) ORDER BY id
----

SELECT id, lag(laps) OVER w, lead(laps, 2, 0.5) OVER w, lag(id, laps) OVER w, first_value(laps) OVER f, last_value(laps) OVER f, nth_value(laps, 2) OVER f FROM run WINDOW w AS (ORDER BY id), f AS (w ROWS BETWEEN 1 FOLLOWING AND 2 FOLLOWING) ORDER BY id
----

SELECT id, sum(laps) OVER (), sum(laps) OVER (ORDER BY team), avg(21 / (laps - 4)) FILTER (WHERE laps <> 4) OVER (ORDER BY id), string_agg(team, '') OVER (ORDER BY id ROWS 2 PRECEDING) FROM run ORDER BY id
----

SELECT id, sum(id) OVER (ORDER BY laps RANGE BETWEEN 1 PRECEDING AND 2 FOLLOWING), sum(id) OVER (ORDER BY laps DESC RANGE BETWEEN 2 PRECEDING AND 1 PRECEDING), sum(id) OVER (ORDER BY laps NULLS FIRST GROUPS BETWEEN 1 PRECEDING AND 1 FOLLOWING), sum(id) OVER (ORDER BY day RANGE '3 days' PRECEDING) FROM run ORDER BY id
----

SELECT x, count(*) OVER (ORDER BY x RANGE BETWEEN CURRENT ROW AND 9223372036854775807 FOLLOWING) FROM (VALUES (-5::bigint), (9223372036854775806), (9223372036854775807)) v(x)
----

SELECT x, count(*) OVER (ORDER BY x RANGE BETWEEN 'inf'::float8 PRECEDING AND 1 FOLLOWING) FROM (VALUES ('-inf'::float8), (1), ('inf'), ('nan')) v(x)
----

-- Long frames that move.

SELECT sum(a), sum(b), sum(c), round(sum(d), 3) FROM (SELECT sum(g) OVER w a, min(g * 7 % 101) OVER (ORDER BY g ROWS 40 PRECEDING) b, count(*) OVER (ORDER BY g / 3 GROUPS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING) c, var_pop(g) OVER w d FROM generate_series(1, 5000) g WINDOW w AS (ORDER BY g ROWS BETWEEN 1500 PRECEDING AND 20 FOLLOWING)) s
----

SELECT count(*), sum(n) FROM (SELECT row_number() OVER (PARTITION BY g / 700 ORDER BY g) n FROM generate_series(1, 5000) g) s
----

-- Windows come after groups and before DISTINCT, LIMIT and the conditions of a query around them.

SELECT team, sum(laps), sum(sum(laps)) OVER (ORDER BY team) FROM run GROUP BY team HAVING count(*) > 1 ORDER BY rank() OVER (ORDER BY sum(laps))
----

SELECT DISTINCT team, count(*) OVER (PARTITION BY team) FROM run ORDER BY 1 LIMIT 2
----

SELECT id, count(*) OVER () FROM run ORDER BY id LIMIT 1
----

SELECT id, n FROM (SELECT *, row_number() OVER (PARTITION BY team ORDER BY id) n FROM run) r WHERE team = 'a' AND id > 1 ORDER BY id
----

SELECT id, (SELECT sum(r.id) OVER (ROWS r.id PRECEDING) FROM run LIMIT 1) FROM run r WHERE id < 3 ORDER BY id
----

SELECT * FROM run WHERE rank() OVER () = 1
----

SELECT rank() OVER () FROM run GROUP BY 1
----

SELECT sum(rank() OVER ()) FROM run
----

SELECT rank() OVER (ORDER BY laps) FROM run GROUP BY team
----

SELECT rank() FROM run
----

SELECT lower(team) OVER () FROM run
----

SELECT rank() OVER nowhere FROM run
----

SELECT count(*) OVER (ROWS -1 PRECEDING) FROM run
----

SELECT count(*) OVER (ROWS id PRECEDING) FROM run
----

SELECT count(*) OVER (ORDER BY team RANGE 1 PRECEDING) FROM run
----

SELECT count(*) OVER (GROUPS 1 PRECEDING) FROM run
----

SELECT ntile(0) OVER () FROM run
----

SELECT rank() OVER () FROM run FOR UPDATE
----

-- WITHIN GROUP.

SELECT team, percentile_cont(0.75) WITHIN GROUP (ORDER BY laps), percentile_disc(ARRAY[0, 0.5, NULL]) WITHIN GROUP (ORDER BY laps DESC), mode() WITHIN GROUP (ORDER BY laps) FILTER (WHERE id < 6) FROM run GROUP BY team ORDER BY team
----

SELECT rank(7) WITHIN GROUP (ORDER BY laps), dense_rank(7) WITHIN GROUP (ORDER BY laps), percent_rank(7) WITHIN GROUP (ORDER BY laps DESC), cume_dist('a', 3) WITHIN GROUP (ORDER BY team NULLS FIRST, laps) FROM run
----

SELECT rank(1) WITHIN GROUP (ORDER BY laps), percent_rank(1) WITHIN GROUP (ORDER BY laps), mode() WITHIN GROUP (ORDER BY laps) FROM run WHERE false
----

SELECT rank(id) WITHIN GROUP (ORDER BY laps) FROM run
----

SELECT percentile_cont(2) WITHIN GROUP (ORDER BY laps) FROM run
----

SELECT sum() WITHIN GROUP (ORDER BY laps) FROM run
----

