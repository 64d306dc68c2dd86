SELECT width_bucket(5.35, 0.024, 10.06, 5), width_bucket(9::float8, 10, 0, 5), width_bucket(10, 0, 10, 5), width_bucket(-1, 0, 10, 5), width_bucket(3, ARRAY[1, 3, 5])
----

SELECT width_bucket(1, 2, 2, 3)
----

SELECT trim_scale(1.500), min_scale(1.500), trim_scale(0.00), scale('NaN'::numeric), gcd(1.5, 0.25), lcm(4, 6), lcm(0, 0), gcd(-4::int8, 6)
----

SELECT gcd('-2147483648'::int, 0)
----

SELECT sind(30), cosd(60), tand(45), cotd(90), sind(-210), cosd(180), asind(0.5), acosd(0.5), acosd(-1), atand(1), atan2d(1, 0), sinh(0), acosh(1), cot(0)
----

SELECT acosh(0)
----

SELECT pg_size_pretty(10239::int8), pg_size_pretty(10485247::int8), pg_size_pretty(10485248::int8), pg_size_pretty(-1e18), pg_size_bytes('1.5 GB'), pg_size_bytes('12')
----

SELECT 2 ^ 0.5, 1.0001 ^ 10000.5, ln(1e-400), 1e40 / 3, 9999999999999999999999999999999999999999 / 7
----

-- Aggregates.
SELECT stddev_pop(x), var_pop(x), stddev(x) FROM (VALUES (5::numeric)) AS v (x)
----

SELECT stddev(x), variance(x), stddev(x * y), stddev_pop(x * y * 1e9), bit_xor(y), string_agg('\x01'::bytea, '\x00') FROM (VALUES (7, 1), (7, 2), (7, 7)) AS v (x, y)
----

SELECT corr(y, x), covar_pop(y, x), covar_samp(y, x), regr_slope(y, x), regr_intercept(y, x), regr_r2(y, x), regr_count(y, x), regr_avgx(y, x), regr_sxy(y, x) FROM (VALUES (1, 2), (2, 4), (3, 9), (NULL, 1)) AS v (x, y)
----

SELECT sum(x) FROM (VALUES (1e308::float8), (1e308)) AS v (x)
----

SELECT array_agg(a) FROM (VALUES ('{}'::text[]), ('{}')) AS v (a)
----

SELECT ARRAY(SELECT a FROM (VALUES (NULL), ('{1}'::int[])) AS v (a))
----

SELECT array_agg(a), string_agg(NULL, ',') FROM (VALUES ('{1,2}'::int[]), ('{3,4}')) AS v (a)
----

-- Dates and times.
SELECT interval 'P00010203T040506', interval 'PT040506', interval 'P0001-02-03T04:05:06'
----

SET IntervalStyle = sql_standard; SELECT interval '-2 hours 30 minutes', interval '-1 2:03:04', interval '-1 day +2 hours'
----

RESET IntervalStyle; SET TimeZone = 'UTC'
----

SELECT make_timestamptz(2025, 6, 1, 12, 0, 0, '+02:00'), make_timestamptz(2025, 6, 1, 12, 0, 0, '-05'), make_timestamptz(2025, 6, 1, 12, 0, 0, 'Asia/Calcutta')
----

SELECT make_time(24, 30, 0)
----

SELECT make_interval(secs => 'NaN')
----

SELECT timestamptz '2013-06-01 12:00 MSK', timestamptz '2005-06-01 12:00 MSK', timestamptz '2020-06-01 12:00 MSK', timestamp '2010-06-01 12:00' AT TIME ZONE 'VET'
----

