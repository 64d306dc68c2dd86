-- Lateral sides whose equalities become keys of joins.

CREATE TABLE x (n int, k int, arr int[])
----
CREATE TABLE

CREATE TABLE y (n int, k int)
----
CREATE TABLE

CREATE TABLE z (n int PRIMARY KEY, k int)
----
CREATE TABLE

INSERT INTO x VALUES (0, 1, '{1,2}'), (1, 1, '{2}'), (2, NULL, '{}'), (NULL, 2, NULL), (2, 3, '{3,3}')
----
INSERT 0 5

INSERT INTO y VALUES (1, 1), (2, 1), (2, 2), (NULL, 3), (3, NULL)
----
INSERT 0 5

INSERT INTO z VALUES (1, 2), (2, 2), (3, 1)
----
INSERT 0 3

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (VALUES (x.n)) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
5 | 9 | 7 | 5 | 9
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y LEFT JOIN LATERAL (VALUES (x.n)) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
25 | 25 | 35 | 5 | 9
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (VALUES (x.n + 1)) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
5 | 6 | 4 | 5 | 11
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y, LATERAL (VALUES (x.n + 1)) v (m) WHERE y.n = v.m
----
count | sum | sum | count | sum
5 | 6 | 4 | 5 | 11
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT x.n) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
5 | 9 | 7 | 5 | 9
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM y, x, LATERAL (SELECT x.n) v (m) WHERE v.m = y.n AND x.k = y.k
----
count | sum | sum | count | sum
1 | 1 | 1 | 1 | 1
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT x.n + y.k) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
3 | 1 | 4 | 3 | 5
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x CROSS JOIN y LEFT JOIN LATERAL (SELECT x.n + y.k) v (m) ON true WHERE y.n = v.m
----
count | sum | sum | count | sum
3 | 1 | 4 | 3 | 5
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT 1) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
5 | 5 | 5 | 5 | 5
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x CROSS JOIN y LEFT JOIN LATERAL (SELECT 1) v (m) ON v.m = x.k
----
count | sum | sum | count | sum
25 | 25 | 35 | 10 | 10
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT y.n) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
20 | 20 | 20 | 20 | 40
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x LEFT JOIN y ON x.k = y.k JOIN LATERAL (SELECT y.n) v (m) ON v.m = y.n
----
count | sum | sum | count | sum
5 | 2 | 6 | 5 | 8
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT x.n WHERE x.k = 1) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
1 | 1 | 1 | 1 | 1
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x LEFT JOIN (y JOIN LATERAL (SELECT x.n WHERE x.k = 1) v (m) ON y.n = v.m) ON x.k = y.k
----
count | sum | sum | count | sum
5 | 5 | 1 | 1 | 1
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT 2 / x.n WHERE x.n <> 0) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
4 | 6 | 5 | 4 | 6
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y, LATERAL (SELECT 2 / x.n WHERE x.n <> 0) v (m), z WHERE z.n = v.m AND v.m = y.k
----
count | sum | sum | count | sum
5 | 9 | 6 | 5 | 6
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (VALUES (x.n), (x.k)) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
10 | 12 | 12 | 10 | 18
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x CROSS JOIN y LEFT JOIN LATERAL (VALUES (x.n), (x.k)) v (m) ON true WHERE coalesce(v.m, 1) = y.n
----
count | sum | sum | count | sum
12 | 14 | 14 | 10 | 18
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL unnest(x.arr) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
7 | 6 | 7 | 7 | 15
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM z, x, y, LATERAL unnest(x.arr) v (m) WHERE z.n = v.m AND x.n < y.n
----
count | sum | sum | count | sum
13 | 7 | 11 | 13 | 24
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL generate_series(1, 2) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
15 | 15 | 20 | 15 | 25
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y LEFT JOIN LATERAL generate_series(1, 2) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
25 | 25 | 35 | 15 | 25
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL generate_series(1, y.n) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
20 | 20 | 20 | 20 | 40
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y, LATERAL generate_series(1, y.n) v (m) WHERE y.n = v.m
----
count | sum | sum | count | sum
20 | 20 | 20 | 20 | 40
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT z.k FROM z WHERE z.n = x.n) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
6 | 10 | 9 | 6 | 12
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM y, x, LATERAL (SELECT z.k FROM z WHERE z.n = x.n) v (m) WHERE v.m = y.n AND x.k = y.k
----
count | sum | sum | count | sum
1 | 1 | 1 | 1 | 2
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT x.n FROM z) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
15 | 27 | 21 | 15 | 27
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x CROSS JOIN y LEFT JOIN LATERAL (SELECT x.n FROM z) v (m) ON true WHERE y.n = v.m
----
count | sum | sum | count | sum
15 | 27 | 21 | 15 | 27
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT z.n + x.n FROM z WHERE z.k = y.k) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
2 | 1 | 4 | 2 | 4
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x CROSS JOIN y LEFT JOIN LATERAL (SELECT z.n + x.n FROM z WHERE z.k = y.k) v (m) ON v.m = x.k
----
count | sum | sum | count | sum
25 | 25 | 35 | 2 | 4
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT w.m FROM z JOIN LATERAL (SELECT x.n) w (m) ON z.n = w.m) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
5 | 9 | 7 | 5 | 9
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x LEFT JOIN y ON x.k = y.k JOIN LATERAL (SELECT w.m FROM z JOIN LATERAL (SELECT x.n) w (m) ON z.n = w.m) v (m) ON v.m = y.n
----
count | sum | sum | count | sum
1 | 1 | 1 | 1 | 1
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT w.m FROM z LEFT JOIN LATERAL (SELECT x.n) w (m) ON z.n = w.m) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
5 | 9 | 7 | 5 | 9
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x LEFT JOIN (y JOIN LATERAL (SELECT w.m FROM z LEFT JOIN LATERAL (SELECT x.n) w (m) ON z.n = w.m) v (m) ON y.n = v.m) ON x.k = y.k
----
count | sum | sum | count | sum
5 | 5 | 1 | 1 | 1
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT coalesce(x.n, 1)) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
6 | 9 | 8 | 6 | 10
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y, LATERAL (SELECT coalesce(x.n, 1)) v (m), z WHERE z.n = v.m AND v.m = y.k
----
count | sum | sum | count | sum
6 | 6 | 8 | 6 | 8
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT m FROM (SELECT x.n + 1 AS m) q WHERE m > 1) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
4 | 6 | 3 | 4 | 10
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x CROSS JOIN y LEFT JOIN LATERAL (SELECT m FROM (SELECT x.n + 1 AS m) q WHERE m > 1) v (m) ON true WHERE coalesce(v.m, 1) = y.n
----
count | sum | sum | count | sum
6 | 6 | 5 | 4 | 10
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT (SELECT max(n) FROM z WHERE z.k = x.k)) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
4 | 1 | 3 | 4 | 10
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM z, x, y, LATERAL (SELECT (SELECT max(n) FROM z WHERE z.k = x.k)) v (m) WHERE z.n = v.m AND x.n < y.n
----
count | sum | sum | count | sum
7 | 3 | 7 | 7 | 21
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT z.n FROM z, z z2 WHERE z.k = z2.n AND z2.k = x.k) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
4 | NULL | 4 | 4 | 8
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y LEFT JOIN LATERAL (SELECT z.n FROM z, z z2 WHERE z.k = z2.n AND z2.k = x.k) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
25 | 25 | 35 | 4 | 8
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT max(z.n) FROM z WHERE z.k = x.k) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
4 | 1 | 3 | 4 | 10
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y, LATERAL (SELECT max(z.n) FROM z WHERE z.k = x.k) v (m) WHERE y.n = v.m
----
count | sum | sum | count | sum
4 | 1 | 3 | 4 | 10
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM x, y JOIN LATERAL (SELECT z.n FROM z WHERE z.k >= x.k ORDER BY 1 LIMIT 1) v (m) ON y.n = v.m
----
count | sum | sum | count | sum
3 | 1 | 3 | 3 | 3
SELECT 1

SELECT count(*), sum(x.n), sum(y.k), count(v.m), sum(v.m) FROM y, x, LATERAL (SELECT z.n FROM z WHERE z.k >= x.k ORDER BY 1 LIMIT 1) v (m) WHERE v.m = y.n AND x.k = y.k
----
count | sum | sum | count | sum
2 | 1 | 2 | 2 | 2
SELECT 1
