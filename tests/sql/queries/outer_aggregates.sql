-- An aggregate belongs to the innermost query whose columns its arguments read; if they read none, to the one it stands in.

CREATE TABLE trip (boat text, people int); CREATE TABLE seat (n int); INSERT INTO trip VALUES ('ferry', 30), ('ferry', 80), ('canoe', 2); INSERT INTO seat VALUES (1), (2)
----
CREATE TABLE
CREATE TABLE
INSERT 0 3
INSERT 0 2

SELECT (SELECT sum(t.people) FROM seat LIMIT 1) FROM trip t
----
sum
112
SELECT 1

SELECT (SELECT sum(n) FROM seat), (SELECT count(*) FROM seat), (SELECT sum(t.people + n) FROM seat) FROM trip t ORDER BY 3
----
sum | count | sum
3 | 2 | 7
3 | 2 | 63
3 | 2 | 163
SELECT 3

SELECT boat, (SELECT count(*) FROM trip o WHERE o.people > min(t.people)) AS more FROM trip t GROUP BY boat ORDER BY 1
----
boat | more
canoe | 2
ferry | 1
SELECT 2

SELECT boat, (SELECT (SELECT max(t.people) - max(s.n) FROM seat LIMIT 1) FROM seat s) FROM trip t GROUP BY boat ORDER BY 1
----
boat | ?column?
canoe | 0
ferry | 78
SELECT 2

SELECT boat FROM trip t GROUP BY boat HAVING EXISTS (SELECT 1 FROM seat WHERE sum(t.people) > 100) ORDER BY (SELECT sum(t.people) FROM seat LIMIT 1)
----
boat
ferry
SELECT 1

-- FILTER, DISTINCT and ORDER BY count as arguments.

SELECT (SELECT max(t.people) FILTER (WHERE t.people < 80) FROM seat LIMIT 1), (SELECT string_agg(DISTINCT t.boat, '+' ORDER BY t.boat) FROM seat LIMIT 1) FROM trip t
----
max | string_agg
30 | canoe+ferry
SELECT 1

SELECT (SELECT max(t.people) FILTER (WHERE n = 1) FROM seat) FROM trip t ORDER BY 1
----
max
2
30
80
SELECT 3

-- Where the query that it belongs to has no place for it, it is an error.

SELECT 1 FROM trip t WHERE (SELECT sum(t.people) FROM seat) > 1
----
ERROR 42803: aggregate functions are not allowed in WHERE
POSITION: 36

SELECT 1 FROM trip t JOIN seat s ON (SELECT sum(t.people) FROM seat) > 1
----
ERROR 42803: aggregate functions are not allowed in JOIN conditions
POSITION: 45

SELECT * FROM trip t, LATERAL (SELECT sum(t.people) FROM seat) x
----
ERROR 42803: aggregate functions are not allowed in FROM
POSITION: 39

SELECT * FROM generate_series(1, count(*))
----
ERROR 42803: aggregate functions are not allowed in functions in FROM
POSITION: 34

UPDATE trip t SET people = (SELECT sum(t.people) FROM seat)
----
ERROR 42803: aggregate functions are not allowed in UPDATE
POSITION: 36

SELECT sum((SELECT max(t.people) FROM seat)) FROM trip t
----
ERROR 42803: aggregate function calls cannot be nested
POSITION: 8

SELECT boat, (SELECT t.people) FROM trip t GROUP BY boat
----
ERROR 42803: subquery uses ungrouped column "t.people" from outer query
POSITION: 22

SELECT array_agg(DISTINCT boat ORDER BY people) FROM trip
----
ERROR 42P10: in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list
POSITION: 8

SELECT sum(generate_series(1, 3))
----
ERROR 0A000: aggregate function calls cannot contain set-returning function calls
POSITION: 8
