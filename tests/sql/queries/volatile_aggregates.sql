-- A sort key that repeats a volatile argument has the value of the argument. Rows that the filter drops draw no value.

CREATE SEQUENCE drawn; CREATE FUNCTION draw() RETURNS int8 LANGUAGE plpgsql AS $$BEGIN RETURN nextval('drawn') * 7 % 10; END$$
----
CREATE SEQUENCE
CREATE FUNCTION

SELECT percentile_disc(ARRAY[0, 1]) WITHIN GROUP (ORDER BY nextval('drawn') * 7 % 10) FROM generate_series(1, 5)
----
percentile_disc
{1,8}
SELECT 1

SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY draw()) FILTER (WHERE n > 2) FROM generate_series(1, 5) n
----
percentile_cont
6
SELECT 1

SELECT array_agg(DISTINCT nextval('drawn') * 7 % 10) FROM generate_series(1, 5)
----
array_agg
{0,1,3,4,7}
SELECT 1

SELECT string_agg(draw()::text, ',' ORDER BY draw()::text DESC) FROM generate_series(1, 5)
----
string_agg
9,8,6,5,2
SELECT 1

SELECT array_agg((SELECT draw() + n) ORDER BY (SELECT draw() + n)) FROM generate_series(1, 5) n
----
array_agg
{2,4,6,8,10}
SELECT 1

SELECT rank(5) WITHIN GROUP (ORDER BY nextval('drawn') * 7 % 10) FROM generate_series(1, 5)
----
rank
2
SELECT 1

SELECT currval('drawn')
----
currval
28
SELECT 1

SELECT dense_rank(5) WITHIN GROUP (ORDER BY draw() / 2 * 2), cume_dist(2) WITHIN GROUP (ORDER BY n) FILTER (WHERE random() < 2) FROM generate_series(1, 10) n
----
dense_rank | cume_dist
4 | 0.2727272727272727
SELECT 1

SELECT array_agg(DISTINCT CASE n % 2 WHEN 0 THEN draw() ELSE -draw() END) FROM generate_series(1, 4) n
----
array_agg
{-7,-3,0,4}
SELECT 1

SELECT sum((SELECT draw() + n)), sum((SELECT draw() + n)) FROM generate_series(1, 1) n
----
sum | sum
2 | 9
SELECT 1

SELECT array_agg(nextval('drawn') + 100 ORDER BY nextval('drawn') + 100 DESC) FROM generate_series(1, 3)
----
array_agg
{147,146,145}
SELECT 1

SELECT DISTINCT rank(-1) WITHIN GROUP (ORDER BY draw()) AS low, rank(10) WITHIN GROUP (ORDER BY draw()) AS high FROM generate_series(1, 3)
ORDER BY rank(10) WITHIN GROUP (ORDER BY draw())
----
low | high
1 | 4
SELECT 1

SELECT setval('drawn', 1);
SELECT rank(0) WITHIN GROUP (ORDER BY nextval('drawn')), rank(9) WITHIN GROUP (ORDER BY nextval('drawn')) FROM generate_series(1, 3);
SELECT currval('drawn')
----
setval
1
SELECT 1
rank | rank
1 | 4
SELECT 1
currval
7
SELECT 1
