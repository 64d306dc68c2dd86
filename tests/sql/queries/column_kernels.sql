-- Conditions and arithmetic in columns, at the edges of their types. 130 rows cross two borders of the 64 bits of a mask.
SET column_batch_rows = 130;
CREATE TABLE edge (id int PRIMARY KEY, small smallint, n int, wide bigint, amount numeric(9, 2), ratio float8, day date, flag char(1),
  mark text, way char(12), note text, ok bool);
INSERT INTO edge SELECT i, (i - 65) * 500, nullif(i % 9 - 4, 3),
  (ARRAY[-9223372036854775808, -2147483649, -2147483648, 0, 2147483647, 2147483648, 9223372036854775807])[i % 7 + 1],
  CASE WHEN i NOT IN (64, 65, 128) THEN (i - 65) / 4.0 END,
  (ARRAY['0', '-0', 'NaN', '-NaN', '1.5', '-1.5', 'Infinity', '-Infinity', '5e-324', '1e308', NULL]::float8[])[i % 11 + 1],
  CASE i WHEN 1 THEN '-infinity' WHEN 130 THEN 'infinity' ELSE date '2000-01-01' + (i - 65) END,
  (ARRAY['A', 'N', 'R'])[i % 3 + 1], (ARRAY['', 'ab', 'a', 'é', NULL])[i % 5 + 1],
  (ARRAY['MAIL', 'MAIL BOX', 'MAIL BOXES', 'MAIL BOXED', '', NULL])[i % 6 + 1],
  (ARRAY['spe', 'cial', 'special requests', '', 'requests special', '100% é_x', NULL])[i % 7 + 1], nullif(i % 3, 2) = 1
FROM generate_series(1, 130) i
----
SET
CREATE TABLE
INSERT 0 130

-- A constant between two values of the column's scale, on both sides of zero.
SELECT
  sum(CASE WHEN amount < -0.251 THEN id WHEN NOT (amount < -0.251) THEN 10000 END),
  sum(CASE WHEN amount <= -0.25 THEN id WHEN NOT (amount <= -0.25) THEN 10000 END),
  sum(CASE WHEN amount > -0.249 THEN id WHEN NOT (amount > -0.249) THEN 10000 END),
  sum(CASE WHEN amount >= 0.251 THEN id WHEN NOT (amount >= 0.251) THEN 10000 END),
  sum(CASE WHEN amount = 0.251 THEN id WHEN NOT (amount = 0.251) THEN 10000 END),
  sum(CASE WHEN amount <> 0.251 THEN id WHEN NOT (amount <> 0.251) THEN 10000 END),
  sum(CASE WHEN amount = 1 THEN id WHEN NOT (amount = 1) THEN 10000 END),
  sum(CASE WHEN 0.25 < amount THEN id WHEN NOT (0.25 < amount) THEN 10000 END),
  sum(CASE WHEN n < -0.5 THEN id WHEN NOT (n < -0.5) THEN 10000 END),
  sum(CASE WHEN n >= 0.5 THEN id WHEN NOT (n >= 0.5) THEN 10000 END)
FROM edge
----
sum | sum | sum | sum | sum | sum | sum | sum | sum | sum
642016 | 642016 | 636242 | 646176 | 1270000 | 8258 | 1260069 | 646176 | 573870 | 742723
SELECT 1

-- The ends of bigint and of date, and a timestamp within a day.
SELECT
  sum(CASE WHEN wide < -9223372036854775807 THEN id WHEN NOT (wide < -9223372036854775807) THEN 10000 END),
  sum(CASE WHEN wide <= 9223372036854775807 THEN id WHEN NOT (wide <= 9223372036854775807) THEN 10000 END),
  sum(CASE WHEN wide > 9223372036854775806 THEN id WHEN NOT (wide > 9223372036854775806) THEN 10000 END),
  sum(CASE WHEN wide < amount THEN id WHEN NOT (wide < amount) THEN 10000 END),
  sum(CASE WHEN day < timestamp '1999-12-31 12:00' THEN id WHEN NOT (day < timestamp '1999-12-31 12:00') THEN 10000 END),
  sum(CASE WHEN day > timestamp '1999-12-31 12:00' THEN id WHEN NOT (day > timestamp '1999-12-31 12:00') THEN 10000 END),
  sum(CASE WHEN day = timestamp '1999-12-31 12:00' THEN id WHEN NOT (day = timestamp '1999-12-31 12:00') THEN 10000 END),
  sum(CASE WHEN day = timestamp 'infinity' THEN id WHEN NOT (day = timestamp 'infinity') THEN 10000 END),
  sum(CASE WHEN day <= timestamp '-infinity' THEN id WHEN NOT (day <= timestamp '-infinity') THEN 10000 END)
FROM edge
----
sum | sum | sum | sum | sum | sum | sum | sum | sum
1121197 | 8515 | 1121179 | 644366 | 662080 | 646435 | 1300000 | 1290130 | 1290001
SELECT 1

-- The zeros are equal. NaN equals itself, and is greater than infinity.
SELECT
  sum(CASE WHEN ratio = 0 THEN id WHEN NOT (ratio = 0) THEN 10000 END),
  sum(CASE WHEN ratio < 0 THEN id WHEN NOT (ratio < 0) THEN 10000 END),
  sum(CASE WHEN ratio = 'NaN' THEN id WHEN NOT (ratio = 'NaN') THEN 10000 END),
  sum(CASE WHEN ratio > 'Infinity' THEN id WHEN NOT (ratio > 'Infinity') THEN 10000 END),
  sum(CASE WHEN ratio <= '-Infinity' THEN id WHEN NOT (ratio <= '-Infinity') THEN 10000 END),
  sum(CASE WHEN ratio = ratio THEN id WHEN NOT (ratio = ratio) THEN 10000 END),
  sum(CASE WHEN ratio > -ratio THEN id WHEN NOT (ratio > -ratio) THEN 10000 END),
  sum(CASE WHEN ratio >= n THEN id WHEN NOT (ratio >= n) THEN 10000 END)
FROM edge
----
sum | sum | sum | sum | sum | sum | sum | sum
961464 | 951596 | 951512 | 951512 | 1070810 | 7800 | 713228 | 314849
SELECT 1

-- Strings of one byte, of other lengths that add up to as many, and with a common word at their start.
SELECT
  sum(CASE WHEN flag = 'A' THEN id WHEN NOT (flag = 'A') THEN 10000 END),
  sum(CASE WHEN flag = 'AN' THEN id WHEN NOT (flag = 'AN') THEN 10000 END),
  sum(CASE WHEN flag = '' THEN id WHEN NOT (flag = '') THEN 10000 END),
  sum(CASE WHEN flag IN ('A', 'R ', 'x') THEN id WHEN NOT (flag IN ('A', 'R ', 'x')) THEN 10000 END),
  sum(CASE WHEN mark = '' THEN id WHEN NOT (mark = '') THEN 10000 END),
  sum(CASE WHEN mark <> 'a' THEN id WHEN NOT (mark <> 'a') THEN 10000 END),
  sum(CASE WHEN mark IN ('é', '') THEN id WHEN NOT (mark IN ('é', '')) THEN 10000 END),
  sum(CASE WHEN way = 'MAIL  ' THEN id WHEN NOT (way = 'MAIL  ') THEN 10000 END),
  sum(CASE WHEN way = 'MAIL BOX' THEN id WHEN NOT (way = 'MAIL BOX') THEN 10000 END),
  sum(CASE WHEN way = 'MAIL BOXES' THEN id WHEN NOT (way = 'MAIL BOXES') THEN 10000 END),
  sum(CASE WHEN way NOT IN ('', 'MAIL BOXED') THEN id WHEN NOT (way NOT IN ('', 'MAIL BOXED')) THEN 10000 END)
FROM edge
----
sum | sum | sum | sum | sum | sum | sum | sum | sum | sum | sum
872838 | 1300000 | 1300000 | 445633 | 781755 | 265109 | 523458 | 881386 | 871408 | 871430 | 444224
SELECT 1

SELECT mark, count(*) FROM edge WHERE id IN (5, 6, 7, 10, 11, 12) OR id > 129 GROUP BY 1 ORDER BY 1
----
mark | count
 | 3
a | 2
ab | 2
SELECT 3

-- A match does not span two rows. A pattern sees the padding.
SELECT
  sum(CASE WHEN note LIKE '%special%' THEN id WHEN NOT (note LIKE '%special%') THEN 10000 END),
  sum(CASE WHEN note NOT LIKE '%special%requests%' THEN id WHEN NOT (note NOT LIKE '%special%requests%') THEN 10000 END),
  sum(CASE WHEN note LIKE 'spe%' THEN id WHEN NOT (note LIKE 'spe%') THEN 10000 END),
  sum(CASE WHEN note LIKE '%cial' THEN id WHEN NOT (note LIKE '%cial') THEN 10000 END),
  sum(CASE WHEN note LIKE '%\%%' THEN id WHEN NOT (note LIKE '%\%%') THEN 10000 END),
  sum(CASE WHEN note LIKE '%é\__' THEN id WHEN NOT (note LIKE '%é\__') THEN 10000 END),
  sum(CASE WHEN note ILIKE '%SPECIAL' THEN id WHEN NOT (note ILIKE '%SPECIAL') THEN 10000 END),
  sum(CASE WHEN note LIKE '' THEN id WHEN NOT (note LIKE '') THEN 10000 END),
  sum(CASE WHEN way LIKE 'MAIL  %' THEN id WHEN NOT (way LIKE 'MAIL  %') THEN 10000 END),
  sum(CASE WHEN way LIKE '%BOX' THEN id WHEN NOT (way LIKE '%BOX') THEN 10000 END),
  sum(CASE WHEN way LIKE '% ' THEN id WHEN NOT (way LIKE '% ') THEN 10000 END),
  sum(CASE WHEN note LIKE '100!% é%' ESCAPE '!' THEN id WHEN NOT (note LIKE '100!% é%' ESCAPE '!') THEN 10000 END)
FROM edge
----
sum | sum | sum | sum | sum | sum | sum | sum | sum | sum | sum | sum
742508 | 196101 | 752432 | 742489 | 941161 | 941161 | 931273 | 931254 | 881386 | 1090000 | 7150 | 941161
SELECT 1

-- Three truth values, also under NOT.
SELECT
  sum(CASE WHEN n > 0 AND amount > 0 THEN id WHEN NOT (n > 0 AND amount > 0) THEN 10000 END),
  sum(CASE WHEN n > 0 OR amount > 0 THEN id WHEN NOT (n > 0 OR amount > 0) THEN 10000 END),
  sum(CASE WHEN ok AND n < 0 THEN id WHEN NOT (ok AND n < 0) THEN 10000 END),
  sum(CASE WHEN NOT ok OR mark = 'a' THEN id WHEN NOT (NOT ok OR mark = 'a') THEN 10000 END),
  sum(CASE WHEN n IN (1, -4, NULL) THEN id WHEN NOT (n IN (1, -4, NULL)) THEN 10000 END),
  sum(CASE WHEN n NOT IN (1, -4) THEN id WHEN NOT (n NOT IN (1, -4)) THEN 10000 END),
  sum(CASE WHEN n IN (id % 5, small) THEN id WHEN NOT (n IN (id % 5, small)) THEN 10000 END),
  sum(CASE WHEN amount IS NULL THEN id WHEN NOT (amount IS NULL) THEN 10000 END),
  sum(CASE WHEN n BETWEEN -1 AND 1 AND (ok OR ratio > 0) AND flag <> 'N' THEN id WHEN NOT (n BETWEEN -1 AND 1 AND (ok OR ratio > 0) AND flag <> 'N') THEN 10000 END)
FROM edge
----
sum | sum | sum | sum | sum | sum | sum | sum | sum
1022023 | 356942 | 860960 | 263999 | 1834 | 285764 | 1070644 | 1270257 | 1060914
SELECT 1

SELECT id, n > 0 OR amount > 0, n > 0 AND amount > 0, coalesce(amount, n, 0) FROM edge WHERE id % 64 < 3 ORDER BY id
----
id | ?column? | ?column? | coalesce
1 | f | f | -16.00
2 | f | f | -15.75
64 | NULL | f | -3
65 | NULL | f | -2
66 | t | f | 0.25
128 | NULL | f | -2
129 | t | f | 16.00
130 | t | f | 16.25
SELECT 8

-- A condition protects those after it.
SELECT count(*) FROM edge WHERE (n = 0 OR 12 / n > 3) AND CASE WHEN n <> 0 THEN 12 % n = 0 ELSE true END
----
count
43
SELECT 1

-- Factors on both sides of 32 bits, and results at the ends of their types.
SELECT sum(wide * wide), sum(wide * -2147483648), sum(wide * amount), sum(1 - amount) FROM edge WHERE id % 7 BETWEEN 1 AND 5
----
sum | sum | sum | sum
345876451382054092838 | 4611686100031766528 | 59055800315.00 | 99.25
SELECT 1

SELECT min(wide + 0), max(wide - 0), sum(wide + 0.5), sum(wide * 1.5), max(small + 267::smallint), min(small - 768::smallint) FROM edge
----
min | max | sum | sum | max | min
-9223372036854775808 | 9223372036854775807 | -2147483639.0 | -3221225556.0 | 32767 | -32768
SELECT 1

SELECT max(wide + 1) FROM edge
----
ERROR 22003: bigint out of range

SELECT min(wide - 1) FROM edge
----
ERROR 22003: bigint out of range

SELECT min(0 - wide) FROM edge
----
ERROR 22003: bigint out of range

SELECT max(wide * 2) FROM edge
----
ERROR 22003: bigint out of range

SELECT max(small + 268::smallint) FROM edge
----
ERROR 22003: smallint out of range

SELECT min(small - 769::smallint) FROM edge
----
ERROR 22003: smallint out of range

-- Doubles pass NaN and infinity on, and fail where finite operands leave the range.
SELECT min(n * 2.5::float8 + 1), max(n / 4::float8 - id), max(ratio + 1), min(ratio - 1) FROM edge
----
min | max | max | min
-9 | -1.75 | NaN | -Infinity
SELECT 1

SELECT max(ratio * 10) FROM edge
----
ERROR 22003: value out of range: overflow

SELECT max(ratio * 0.1::float8) FROM edge WHERE ratio BETWEEN 0 AND 2
----
ERROR 22003: value out of range: underflow

SELECT max(ratio / 10) FROM edge WHERE ratio BETWEEN 0 AND 2
----
ERROR 22003: value out of range: underflow

SELECT max(1 / ratio) FROM edge WHERE ratio = 0
----
ERROR 22012: division by zero

-- Numbers that a client gets straight from stored rows.
CREATE TABLE printed (id int PRIMARY KEY, wide bigint, amount numeric);
INSERT INTO printed VALUES (-1, -9223372036854775808, -9.223372036854775808), (0, 0, 0.00), (1, 10, -0.05), (2, NULL, 1e-19), (3, 7, 1e19);
SELECT * FROM printed ORDER BY id
----
CREATE TABLE
INSERT 0 5
id | wide | amount
-1 | -9223372036854775808 | -9.223372036854775808
0 | 0 | 0.00
1 | 10 | -0.05
2 | NULL | 0.0000000000000000001
3 | 7 | 10000000000000000000
SELECT 5

-- Sorts of rows abbreviate their first key: ties in eight bytes, NULLs beside the ends of bigint, and padding.
SET column_batch_rows = 0;
SELECT md5(string_agg(id::text, ',' ORDER BY way, id DESC)), md5(string_agg(id::text, ',' ORDER BY wide + nullif(n, 0) * 0 DESC, id)),
  md5(string_agg(id::text, ',' ORDER BY wide + nullif(n, 0) * 0 NULLS FIRST, id)), md5(string_agg(id::text, ',' ORDER BY note DESC NULLS LAST, id))
FROM edge
----
SET
md5 | md5 | md5 | md5
6b846a72122c7d2c8916f6589e002ad7 | 850e64a414d9f86d537a192547cbf406 | 3354acafeb2b1f1a04006b7b84723a6b | 22f62f41e9c7eb1d8af76b41551dbbdc
SELECT 1
