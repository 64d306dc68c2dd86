SELECT width_bucket(5.35, 0.024, 10.06, 5), width_bucket(9::float8, 10, 0, 5), width_bucket(10, 0, 10, 5), width_bucket(-1, 0, 10, 5), width_bucket(3, ARRAY[1, 3, 5])
----
width_bucket | width_bucket | width_bucket | width_bucket | width_bucket
3 | 1 | 6 | 0 | 2
SELECT 1

SELECT width_bucket(1, 2, 2, 3)
----
ERROR 2201G: lower bound cannot equal upper bound

SELECT trim_scale(1.500), min_scale(1.500), trim_scale(0.00), scale('NaN'::numeric), gcd(1.5, 0.25), lcm(4, 6), lcm(0, 0), gcd(-4::int8, 6)
----
trim_scale | min_scale | trim_scale | scale | gcd | lcm | lcm | gcd
1.5 | 1 | 0 | NULL | 0.25 | 12 | 0 | 2
SELECT 1

SELECT gcd(-2147483648, 0)
----
ERROR 22003: integer out of range

SELECT gcd('-2147483648'::int, 0)
----
ERROR 22003: integer out of range

SELECT sind(30), cosd(60), tand(45), cotd(90), sind(-210), cosd(180), asind(0.5), acosd(0.5), acosd(-1), atand(1), atan2d(1, 0), sinh(0), acosh(1), cot(0)
----
sind | cosd | tand | cotd | sind | cosd | asind | acosd | acosd | atand | atan2d | sinh | acosh | cot
0.5 | 0.5 | 1 | 0 | 0.5 | -1 | 30 | 60 | 180 | 45 | 90 | 0 | 0 | Infinity
SELECT 1

SELECT acosh(0)
----
ERROR 22003: input is out of range

SELECT pg_size_pretty(10239::int8), pg_size_pretty(10485247::int8), pg_size_pretty(10485248::int8), pg_size_pretty(-1e18), pg_size_bytes('1.5 GB'), pg_size_bytes('12')
----
pg_size_pretty | pg_size_pretty | pg_size_pretty | pg_size_pretty | pg_size_bytes | pg_size_bytes
10239 bytes | 10239 kB | 10 MB | -888 PB | 1610612736 | 12
SELECT 1

SELECT 2 ^ 0.5, 1.0001 ^ 10000.5, ln(1e-400), 1e40 / 3, 9999999999999999999999999999999999999999 / 7
----
?column? | ?column? | ln | ?column? | ?column?
1.4142135623730950 | 2.7182818307240536 | -921.0340371976182736071965818737456830404405954515091904133311603870290438709409920943988820358393193367871136169144994533638101860331227026665149476395126757931628833302218723375199579304932794113574021235861510930515384653464889150792879546986174669897616973097460620195737259757565918477617600888420406856699201475233605058832274227097286491342088045921865486263648549380299142779073385446716840722578 | 3333333333333333333333333333333333333333 | 1428571428571428571428571428571428571428
SELECT 1

-- Aggregates.
SELECT stddev_pop(x), var_pop(x), stddev(x) FROM (VALUES (5::numeric)) AS v (x)
----
stddev_pop | var_pop | stddev
0 | 0 | NULL
SELECT 1

SELECT stddev(x), variance(x), stddev(x * y), stddev_pop(x * y * 1e9), bit_xor(y), string_agg('\x01'::bytea, '\x00') FROM (VALUES (7, 1), (7, 2), (7, 7)) AS v (x, y)
----
stddev | variance | stddev | stddev_pop | bit_xor | string_agg
0 | 0 | 22.5018517756502283 | 18372685039 | 4 | \x0100010001
SELECT 1

SELECT corr(y, x), covar_pop(y, x), covar_samp(y, x), regr_slope(y, x), regr_intercept(y, x), regr_r2(y, x), regr_count(y, x), regr_avgx(y, x), regr_sxy(y, x) FROM (VALUES (1, 2), (2, 4), (3, 9), (NULL, 1)) AS v (x, y)
----
corr | covar_pop | covar_samp | regr_slope | regr_intercept | regr_r2 | regr_count | regr_avgx | regr_sxy
0.9707253433941511 | 2.3333333333333335 | 3.5 | 3.5 | -2 | 0.9423076923076923 | 3 | 2 | 7
SELECT 1

SELECT sum(x) FROM (VALUES (1e308::float8), (1e308)) AS v (x)
----
ERROR 22003: value out of range: overflow

SELECT array_agg(a) FROM (VALUES ('{}'::text[]), ('{}')) AS v (a)
----
ERROR 2202E: cannot accumulate empty arrays

SELECT ARRAY(SELECT a FROM (VALUES (NULL), ('{1}'::int[])) AS v (a))
----
ERROR 22004: cannot accumulate null arrays

SELECT array_agg(a), string_agg(NULL, ',') FROM (VALUES ('{1,2}'::int[]), ('{3,4}')) AS v (a)
----
array_agg | string_agg
{{1,2},{3,4}} | NULL
SELECT 1

-- Dates and times.
SELECT interval 'P00010203T040506', interval 'PT040506', interval 'P0001-02-03T04:05:06'
----
interval | interval | interval
1 year 2 mons 3 days 04:05:06 | 04:05:06 | 1 year 2 mons 3 days 04:05:06
SELECT 1

SET IntervalStyle = sql_standard; SELECT interval '-2 hours 30 minutes', interval '-1 2:03:04', interval '-1 day +2 hours'
----
SET
interval | interval | interval
-2:30:00 | -1 2:03:04 | +0-0 -1 +2:00:00
SELECT 1

RESET IntervalStyle; SET TimeZone = 'UTC'
----
RESET
SET

SELECT make_timestamptz(2025, 6, 1, 12, 0, 0, '+02:00'), make_timestamptz(2025, 6, 1, 12, 0, 0, '-05'), make_timestamptz(2025, 6, 1, 12, 0, 0, 'Asia/Calcutta')
----
make_timestamptz | make_timestamptz | make_timestamptz
2025-06-01 10:00:00+00 | 2025-06-01 17:00:00+00 | 2025-06-01 06:30:00+00
SELECT 1

SELECT make_time(24, 30, 0)
----
ERROR 22008: time field value out of range: 24:30:00

SELECT make_interval(secs => 'NaN')
----
ERROR 22008: interval out of range

SELECT timestamptz '2013-06-01 12:00 MSK', timestamptz '2005-06-01 12:00 MSK', timestamptz '2020-06-01 12:00 MSK', timestamp '2010-06-01 12:00' AT TIME ZONE 'VET'
----
timestamptz | timestamptz | timestamptz | timezone
2013-06-01 08:00:00+00 | 2005-06-01 09:00:00+00 | 2020-06-01 09:00:00+00 | 2010-06-01 16:30:00+00
SELECT 1
