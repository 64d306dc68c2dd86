-- Grouping, joins and sorts in columns keep their answers when later batches change the range or the form of a key.
SET column_batch_rows = 8;
CREATE TABLE keyed (id int PRIMARY KEY, rising int, wide bigint, late int, amount numeric, ratio float8, name text, code char(4), token uuid);
INSERT INTO keyed SELECT i, i / 3 * CASE WHEN i > 150 THEN -1 ELSE 1 END,
  CASE WHEN i < 100 THEN i % 4 WHEN i % 2 = 0 THEN 9223372036854775807 - i % 3 ELSE -9223372036854775808 + i % 3 END,
  CASE WHEN i < 120 OR i % 5 > 0 THEN i % 3 END,
  CASE WHEN i < 100 THEN round(i % 3, 1) ELSE round(i % 4, 2) END,
  (ARRAY['0', '-0', 'NaN', '-NaN', '1.5', 'Infinity', NULL]::float8[])[i % 7 + 1],
  CASE WHEN i % 11 > 0 THEN repeat('abcdefgh', i / 14 * (i % 2)) || repeat('é', i % 3) END,
  (ARRAY['', ' ', 'a', 'a  ', ' a', 'abcd', NULL])[i % 7 + 1],
  CASE WHEN i < 60 OR i % 9 > 0 THEN (lpad((i % 3)::text, 16, '0') || lpad((i % 2)::text, 16, '0'))::uuid END
FROM generate_series(1, 200) i
----
SET
CREATE TABLE
INSERT 0 200

-- Quorate only: PostgreSQL has no ranges
ALTER TABLE keyed SPLIT AT VALUES (30), (100)
----
ALTER TABLE

-- Keys that leave their range on both sides, and keys at the ends of bigint.
SELECT count(*), sum(rising * n), min(rising), max(rising) FROM (SELECT rising, count(*) n FROM keyed GROUP BY 1) g
----
count | sum | min | max
68 | 817 | -66 | 50
SELECT 1

SELECT wide, count(*), sum(wide), min(id), max(id) FROM keyed GROUP BY 1 ORDER BY 1
----
wide | count | sum | min | max
-9223372036854775808 | 16 | -147573952589676412928 | 105 | 195
-9223372036854775807 | 17 | -156797324626531188719 | 103 | 199
-9223372036854775806 | 17 | -156797324626531188702 | 101 | 197
0 | 24 | 0 | 4 | 96
1 | 25 | 25 | 1 | 97
2 | 25 | 50 | 2 | 98
3 | 25 | 75 | 3 | 99
9223372036854775805 | 17 | 156797324626531188685 | 104 | 200
9223372036854775806 | 17 | 156797324626531188702 | 100 | 196
9223372036854775807 | 17 | 156797324626531188719 | 102 | 198
SELECT 10

-- The first NULL comes late, and is not the key 0.
SELECT late, count(*), count(late), sum(late) FROM keyed GROUP BY 1 ORDER BY 1
----
late | count | count | sum
0 | 60 | 60 | 0
1 | 62 | 62 | 62
2 | 61 | 61 | 122
NULL | 17 | 0 | NULL
SELECT 4

-- 1.0 equals 1.00, the zeros are equal, and so are all NaNs.
SELECT trim_scale(amount), n FROM (SELECT amount, count(*) n FROM keyed GROUP BY 1) g ORDER BY 1
----
trim_scale | n
0 | 59
1 | 58
2 | 58
3 | 25
SELECT 4

SELECT ratio + 0, n FROM (SELECT ratio, count(*) n FROM keyed GROUP BY 1) g ORDER BY 1
----
?column? | n
0 | 57
1.5 | 29
Infinity | 28
NaN | 58
NULL | 28
SELECT 5

-- Strings grow from one word to more than fit into words. Padding does not count, and the empty string is not NULL.
SELECT count(*), sum(length(name) * n), max(n) FROM (SELECT name, count(*) n FROM keyed GROUP BY 1) g
----
count | sum | max
45 | 5031 | 33
SELECT 1

SELECT '[' || code || ']', count(*) FROM keyed GROUP BY code ORDER BY code
----
?column? | count
[] | 57
[ a] | 29
[a] | 58
[abcd] | 28
NULL | 28
SELECT 5

SELECT token, count(*), count(DISTINCT name), count(DISTINCT ratio), count(DISTINCT amount) FROM keyed GROUP BY 1 ORDER BY 1
----
token | count | count | count | count
00000000-0000-0000-0000-000000000000 | 25 | 1 | 4 | 2
00000000-0000-0000-0000-000000000001 | 25 | 14 | 4 | 3
00000000-0000-0001-0000-000000000000 | 33 | 1 | 4 | 3
00000000-0000-0001-0000-000000000001 | 34 | 15 | 4 | 2
00000000-0000-0002-0000-000000000000 | 34 | 1 | 4 | 2
00000000-0000-0002-0000-000000000001 | 33 | 15 | 4 | 3
NULL | 16 | 8 | 4 | 4
SELECT 7

SELECT count(*) FROM (SELECT DISTINCT late, code, token, ratio, wide FROM keyed) d
----
count
117
SELECT 1

-- The two sides of a join have other widths, scales, lengths and NULLs.
SELECT count(*), sum(a.id * b.id) FROM keyed a JOIN keyed b ON a.wide = b.rising
----
count | sum
273 | 82800
SELECT 1

SELECT count(*), sum(a.id * b.id) FROM keyed a JOIN (SELECT * FROM keyed WHERE id < 9) b ON a.amount = b.amount
----
count | sum
466 | 195351
SELECT 1

SELECT count(*), count(b.id), sum(a.id * b.id) FROM keyed a LEFT JOIN (SELECT * FROM keyed WHERE id < 4) b ON a.name = b.name
----
count | count | sum
200 | 97 | 18221
SELECT 1

SELECT count(*), sum(a.id * b.id) FROM keyed a JOIN keyed b ON a.late = b.late AND a.token = b.token AND a.ratio = b.ratio AND a.code = b.code
----
count | sum
1016 | 8867168
SELECT 1

SELECT count(*), sum(id) FROM keyed a WHERE NOT EXISTS (SELECT FROM keyed b WHERE b.rising = a.late AND b.id < 6)
----
count | sum
78 | 8512
SELECT 1

-- Sums beyond 64 bits are exact, and a sum of doubles reports its overflow.
SELECT sum(wide), sum(wide) FILTER (WHERE wide > 0), sum(wide / 4) FILTER (WHERE wide < 0), sum(2147483647 - late), min(wide), max(wide) FROM keyed
----
sum | sum | sum | sum | min | max
9223372036854775907 | 470391973879593566256 | -115292150460684697566 | 392989507217 | -9223372036854775808 | 9223372036854775807
SELECT 1

SELECT late, sum(ratio), sum(ratio) FILTER (WHERE ratio < 2), avg(id::float8), sum(ratio) FILTER (WHERE id < 0) FROM keyed GROUP BY 1 ORDER BY 1
----
late | sum | sum | avg | sum
0 | NaN | 12 | 94.8 | NULL
1 | NaN | 13.5 | 95.16129032258064 | NULL
2 | NaN | 13.5 | 94.95081967213115 | NULL
NULL | NaN | 4.5 | 160 | NULL
SELECT 4

SELECT sum(1e308::float8 + id) FROM keyed
----
ERROR 22003: value out of range: overflow

-- Grouping sets, also without rows and below a join, whose keys must not filter the rows of the totals.
SELECT late, id % 2, grouping(late, id % 2), count(*), sum(amount), max(rising), count(DISTINCT name) FROM keyed GROUP BY CUBE (1, 2) ORDER BY 3, 1, 2
----
late | ?column? | grouping | count | sum | max | count
0 | 0 | 0 | 30 | 16.00 | 48 | 1
0 | 1 | 0 | 30 | 25.00 | 49 | 14
1 | 0 | 0 | 30 | 28.00 | 49 | 1
1 | 1 | 0 | 32 | 48.00 | 46 | 15
2 | 0 | 0 | 31 | 48.00 | 48 | 1
2 | 1 | 0 | 30 | 60.00 | 49 | 15
NULL | 0 | 0 | 9 | 8.00 | 50 | 3
NULL | 1 | 0 | 8 | 16.00 | 48 | 7
0 | NULL | 1 | 60 | 41.00 | 49 | 14
1 | NULL | 1 | 62 | 76.00 | 49 | 15
2 | NULL | 1 | 61 | 108.00 | 49 | 15
NULL | NULL | 1 | 17 | 24.00 | 50 | 10
NULL | 0 | 2 | 100 | 100.00 | 50 | 3
NULL | 1 | 2 | 100 | 149.00 | 49 | 44
NULL | NULL | 3 | 200 | 249.00 | 50 | 44
SELECT 15

SELECT late, count(*), sum(id), min(rising) FROM keyed GROUP BY GROUPING SETS ((late), (), (late)) ORDER BY 2, 1
----
late | count | sum | min
NULL | 17 | 2720 | -66
NULL | 17 | 2720 | -66
0 | 60 | 5688 | -66
0 | 60 | 5688 | -66
2 | 61 | 5792 | -65
2 | 61 | 5792 | -65
1 | 62 | 5900 | -66
1 | 62 | 5900 | -66
NULL | 200 | 20100 | -66
SELECT 9

SELECT late, count(*), sum(id) FROM keyed WHERE id + rising < -9 GROUP BY ROLLUP (1)
----
late | count | sum
NULL | 0 | NULL
SELECT 1

SELECT g.late, g.n FROM (SELECT late, count(*) n FROM keyed GROUP BY ROLLUP (1)) g JOIN keyed k ON k.id + 0 = g.late ORDER BY 1
----
late | n
1 | 62
2 | 61
SELECT 2

-- Sorts whose keys fit into one word, and one whose keys do not.
SELECT md5(string_agg(id::text, ',')) FROM (SELECT id FROM keyed ORDER BY late DESC, rising, id DESC OFFSET 0) s
----
md5
e11aa37d0bfabac96fe7497b54bd268e
SELECT 1

SELECT md5(string_agg(id::text, ',')) FROM (SELECT id FROM keyed ORDER BY late NULLS FIRST, rising DESC, id OFFSET 0) s
----
md5
5074c22a88a685787af8ca6c13c5cb02
SELECT 1

SELECT md5(string_agg(id::text, ',')) FROM (SELECT id FROM keyed ORDER BY late DESC NULLS LAST, wide, id OFFSET 0) s
----
md5
f66d48f132154147ffc015cef83455ed
SELECT 1

-- Partitions and peers go on from one batch to the next.
SELECT sum(n), sum(r * id), sum(d * id) FROM (
  SELECT id, row_number() OVER w n, rank() OVER w r, dense_rank() OVER w d FROM keyed WINDOW w AS (PARTITION BY late ORDER BY amount, ratio)) w
----
sum | sum | sum
5827 | 558623 | 175489
SELECT 1

-- A long WITH query is kept in batches, and read in columns and in rows; then it outgrows its memory.
CREATE TABLE many AS SELECT i AS id, i % 7 AS kind, 'name ' || i % 13 AS name FROM generate_series(1, 11000) i;
ANALYZE many;
SET column_batch_rows = 500
----
SELECT 11000
ANALYZE
SET

WITH s AS (SELECT * FROM many)
SELECT (SELECT count(*) FROM (SELECT FROM s LIMIT 3) f), (SELECT sum(id) FROM s WHERE kind = 2), (SELECT max(name) FROM s),
  (SELECT sum(r) FROM (SELECT row_number() OVER () * kind r FROM s WHERE id < 7) w) > 0
----
count | sum | max | ?column?
3 | 8646786 | name 9 | t
SELECT 1

SET operator_memory = '100kB';
WITH s AS (SELECT * FROM many) SELECT count(*), sum(a.kind), max(b.name) FROM s a JOIN s b ON a.id = b.id + 1
----
SET
count | sum | max
10999 | 32996 | name 9
SELECT 1
