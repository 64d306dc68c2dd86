-- Window functions and WITHIN GROUP.

CREATE TABLE run (id int PRIMARY KEY, team text, laps int, day date); INSERT INTO run VALUES (1, 'a', 3, '2030-01-01'), (2, 'a', 3, '2030-01-02'), (3, 'a', 7, '2030-01-05'), (4, 'b', NULL, '2030-01-31'), (5, 'b', 4, NULL), (6, NULL, 9, '2030-03-01')
----
CREATE TABLE
INSERT 0 6

SELECT id, row_number() OVER (ORDER BY id DESC), rank() OVER w, dense_rank() OVER w, percent_rank() OVER w, cume_dist() OVER w, ntile(4) OVER (ORDER BY id) FROM run WINDOW w AS (PARTITION BY team ORDER BY laps) ORDER BY id
----
id | row_number | rank | dense_rank | percent_rank | cume_dist | ntile
1 | 6 | 1 | 1 | 0 | 0.6666666666666666 | 1
2 | 5 | 1 | 1 | 0 | 0.6666666666666666 | 1
3 | 4 | 3 | 2 | 1 | 1 | 2
4 | 3 | 2 | 2 | 1 | 1 | 2
5 | 2 | 1 | 1 | 0 | 0.5 | 3
6 | 1 | 1 | 1 | 0 | 1 | 4
SELECT 6

SELECT id, lag(laps) OVER w, lead(laps, 2, 0.5) OVER w, lag(id, laps) OVER w, first_value(laps) OVER f, last_value(laps) OVER f, nth_value(laps, 2) OVER f FROM run WINDOW w AS (ORDER BY id), f AS (w ROWS BETWEEN 1 FOLLOWING AND 2 FOLLOWING) ORDER BY id
----
id | lag | lead | lag | first_value | last_value | nth_value
1 | NULL | 7 | NULL | 3 | 7 | 7
2 | 3 | NULL | NULL | 7 | NULL | NULL
3 | 3 | 4 | NULL | NULL | 4 | 4
4 | 7 | 9 | NULL | 4 | 9 | 9
5 | NULL | 0.5 | 1 | 9 | 9 | NULL
6 | 4 | 0.5 | NULL | NULL | NULL | NULL
SELECT 6

SELECT id, sum(laps) OVER (), sum(laps) OVER (ORDER BY team), avg(21 / (laps - 4)) FILTER (WHERE laps <> 4) OVER (ORDER BY id), string_agg(team, '') OVER (ORDER BY id ROWS 2 PRECEDING) FROM run ORDER BY id
----
id | sum | sum | avg | string_agg
1 | 26 | 13 | -21.0000000000000000 | a
2 | 26 | 13 | -21.0000000000000000 | aa
3 | 26 | 13 | -11.6666666666666667 | aaa
4 | 26 | 17 | -11.6666666666666667 | aab
5 | 26 | 17 | -11.6666666666666667 | abb
6 | 26 | 26 | -7.7500000000000000 | bb
SELECT 6

SELECT id, sum(id) OVER (ORDER BY laps RANGE BETWEEN 1 PRECEDING AND 2 FOLLOWING), sum(id) OVER (ORDER BY laps DESC RANGE BETWEEN 2 PRECEDING AND 1 PRECEDING), sum(id) OVER (ORDER BY laps NULLS FIRST GROUPS BETWEEN 1 PRECEDING AND 1 FOLLOWING), sum(id) OVER (ORDER BY day RANGE '3 days' PRECEDING) FROM run ORDER BY id
----
id | sum | sum | sum | sum
1 | 8 | 5 | 12 | 1
2 | 8 | 5 | 12 | 3
3 | 9 | 6 | 14 | 5
4 | 4 | 4 | 7 | 4
5 | 8 | NULL | 11 | 5
6 | 6 | NULL | 9 | 6
SELECT 6

SELECT x, count(*) OVER (ORDER BY x RANGE BETWEEN CURRENT ROW AND 9223372036854775807 FOLLOWING) FROM (VALUES (-5::bigint), (9223372036854775806), (9223372036854775807)) v(x)
----
x | count
-5 | 1
9223372036854775806 | 2
9223372036854775807 | 1
SELECT 3

SELECT x, count(*) OVER (ORDER BY x RANGE BETWEEN 'inf'::float8 PRECEDING AND 1 FOLLOWING) FROM (VALUES ('-inf'::float8), (1), ('inf'), ('nan')) v(x)
----
x | count
-Infinity | 1
1 | 2
Infinity | 3
NaN | 1
SELECT 4

-- Long frames that move.

SELECT sum(a), sum(b), sum(c), round(sum(d), 3) FROM (SELECT sum(g) OVER w a, min(g * 7 % 101) OVER (ORDER BY g ROWS 40 PRECEDING) b, count(*) OVER (ORDER BY g / 3 GROUPS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING) c, var_pop(g) OVER w d FROM generate_series(1, 5000) g WINDOW w AS (ORDER BY g ROWS BETWEEN 1500 PRECEDING AND 20 FOLLOWING)) s
----
sum | sum | sum | round
13950050710 | 4734 | 12507499 | 772346483.333
SELECT 1

SELECT count(*), sum(n) FROM (SELECT row_number() OVER (PARTITION BY g / 700 ORDER BY g) n FROM generate_series(1, 5000) g) s
----
count | sum
5000 | 1721901
SELECT 1

-- Windows come after groups and before DISTINCT, LIMIT and the conditions of a query around them.

SELECT team, sum(laps), sum(sum(laps)) OVER (ORDER BY team) FROM run GROUP BY team HAVING count(*) > 1 ORDER BY rank() OVER (ORDER BY sum(laps))
----
team | sum | sum
b | 4 | 17
a | 13 | 13
SELECT 2

SELECT DISTINCT team, count(*) OVER (PARTITION BY team) FROM run ORDER BY 1 LIMIT 2
----
team | count
a | 3
b | 2
SELECT 2

SELECT id, count(*) OVER () FROM run ORDER BY id LIMIT 1
----
id | count
1 | 6
SELECT 1

SELECT id, n FROM (SELECT *, row_number() OVER (PARTITION BY team ORDER BY id) n FROM run) r WHERE team = 'a' AND id > 1 ORDER BY id
----
id | n
2 | 2
3 | 3
SELECT 2

SELECT id, (SELECT sum(r.id) OVER (ROWS r.id PRECEDING) FROM run LIMIT 1) FROM run r WHERE id < 3 ORDER BY id
----
id | sum
1 | 1
2 | 2
SELECT 2

SELECT * FROM run WHERE rank() OVER () = 1
----
ERROR 42P20: window functions are not allowed in WHERE
POSITION: 25

SELECT rank() OVER () FROM run GROUP BY 1
----
ERROR 42P20: window functions are not allowed in GROUP BY
POSITION: 41

SELECT sum(rank() OVER ()) FROM run
----
ERROR 42803: aggregate function calls cannot contain window function calls
POSITION: 8

SELECT rank() OVER (ORDER BY laps) FROM run GROUP BY team
----
ERROR 42803: column "run.laps" must appear in the GROUP BY clause or be used in an aggregate function
POSITION: 30

SELECT rank() FROM run
----
ERROR 42809: window function rank requires an OVER clause
POSITION: 8

SELECT lower(team) OVER () FROM run
----
ERROR 42809: OVER specified, but lower is not a window function nor an aggregate function
POSITION: 8

SELECT rank() OVER nowhere FROM run
----
ERROR 42704: window "nowhere" does not exist
POSITION: 20

SELECT count(*) OVER (ROWS -1 PRECEDING) FROM run
----
ERROR 22013: frame starting offset must not be negative or NaN

SELECT count(*) OVER (ROWS id PRECEDING) FROM run
----
ERROR 42P10: a frame offset must not contain variables
POSITION: 28

SELECT count(*) OVER (ORDER BY team RANGE 1 PRECEDING) FROM run
----
ERROR 0A000: RANGE with offset PRECEDING/FOLLOWING is not supported for column type text
HINT: Use ROWS or GROUPS.

SELECT count(*) OVER (GROUPS 1 PRECEDING) FROM run
----
ERROR 42P20: GROUPS mode requires an ORDER BY clause

SELECT ntile(0) OVER () FROM run
----
ERROR 22014: argument of ntile must be greater than zero

SELECT rank() OVER () FROM run FOR UPDATE
----
ERROR 0A000: FOR UPDATE is not allowed with window functions
POSITION: 1

-- WITHIN GROUP.

SELECT team, percentile_cont(0.75) WITHIN GROUP (ORDER BY laps), percentile_disc(ARRAY[0, 0.5, NULL]) WITHIN GROUP (ORDER BY laps DESC), mode() WITHIN GROUP (ORDER BY laps) FILTER (WHERE id < 6) FROM run GROUP BY team ORDER BY team
----
team | percentile_cont | percentile_disc | mode
a | 5 | {7,3,NULL} | 3
b | 4 | {4,4,NULL} | 4
NULL | 9 | {9,9,NULL} | NULL
SELECT 3

SELECT rank(7) WITHIN GROUP (ORDER BY laps), dense_rank(7) WITHIN GROUP (ORDER BY laps), percent_rank(7) WITHIN GROUP (ORDER BY laps DESC), cume_dist('a', 3) WITHIN GROUP (ORDER BY team NULLS FIRST, laps) FROM run
----
rank | dense_rank | percent_rank | cume_dist
4 | 3 | 0.3333333333333333 | 0.5714285714285714
SELECT 1

SELECT rank(1) WITHIN GROUP (ORDER BY laps), percent_rank(1) WITHIN GROUP (ORDER BY laps), mode() WITHIN GROUP (ORDER BY laps) FROM run WHERE false
----
rank | percent_rank | mode
1 | 0 | NULL
SELECT 1

SELECT rank(id) WITHIN GROUP (ORDER BY laps) FROM run
----
ERROR 42803: column "run.id" must appear in the GROUP BY clause or be used in an aggregate function
POSITION: 13

SELECT percentile_cont(2) WITHIN GROUP (ORDER BY laps) FROM run
----
ERROR 22003: percentile value 2 is not between 0 and 1

SELECT sum() WITHIN GROUP (ORDER BY laps) FROM run
----
ERROR 42809: sum is not an ordered-set aggregate, so it cannot have WITHIN GROUP
POSITION: 8

SELECT x, count(*) OVER (ORDER BY x RANGE BETWEEN 'inf'::numeric PRECEDING AND 'inf'::numeric PRECEDING) FROM (VALUES ('-inf'::numeric), (1), ('inf'), ('nan')) v(x)
----
x | count
-Infinity | 1
1 | 1
Infinity | 3
NaN | 1
SELECT 4
