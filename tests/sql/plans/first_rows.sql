-- The first rows in an order of which an index has only a prefix. Short pages cut the groups of ties at many places.
SET scan_page_rows = 3;
CREATE TABLE sale (id int PRIMARY KEY, buyer int, amount int, price numeric, name text);
CREATE INDEX ON sale (buyer);
CREATE INDEX ON sale (price);
INSERT INTO sale SELECT i, nullif(i * 7 % 40, 39), nullif(i % 11, 0), round((i % 50)::numeric, i % 3), 'n' || i % 9
FROM generate_series(1, 200) i;
CREATE TABLE old_sale (id bigint PRIMARY KEY, buyer smallint, amount int);
CREATE INDEX ON old_sale (buyer NULLS FIRST);
INSERT INTO old_sale SELECT -i, nullif(i % 30, 29), i % 7 FROM generate_series(1, 90) i
----
SET
CREATE TABLE
CREATE INDEX
CREATE INDEX
INSERT 0 200
CREATE TABLE
CREATE INDEX
INSERT 0 90

-- The limit falls inside a group of ties, whose first rows are its last entries in the index.
SELECT id, buyer, amount FROM sale ORDER BY buyer, amount DESC, id DESC LIMIT 7
----
id | buyer | amount
120 | 0 | 10
40 | 0 | 7
160 | 0 | 6
80 | 0 | 3
200 | 0 | 2
143 | 1 | NULL
63 | 1 | 8
SELECT 7

SELECT id, buyer FROM sale ORDER BY buyer DESC, amount % 3 NULLS FIRST, id LIMIT 4 OFFSET 3
----
id | buyer
57 | NULL
137 | NULL
154 | 38
34 | 38
SELECT 4

SELECT id, buyer FROM sale ORDER BY buyer NULLS FIRST, amount, id LIMIT 6
----
id | buyer
177 | NULL
57 | NULL
137 | NULL
17 | NULL
97 | NULL
200 | 0
SELECT 6

-- Equal numbers with different scales tie.
SELECT id, price FROM sale ORDER BY price, id DESC LIMIT 6
----
id | price
200 | 0.00
150 | 0
100 | 0.0
50 | 0.00
151 | 1.0
101 | 1.00
SELECT 6

SELECT array_agg(id ORDER BY id) FROM (SELECT id FROM sale ORDER BY buyer, amount / 20 FETCH FIRST 6 ROWS WITH TIES) s
----
array_agg
{23,40,63,80,103,120,160,183,200}
SELECT 1

PREPARE page(int, int) AS SELECT id FROM sale ORDER BY buyer, amount, id LIMIT $1 OFFSET $2;
EXECUTE page(2, 4);
EXECUTE page(0, 4);
EXECUTE page(NULL, 197)
----
PREPARE
id
120
23
SELECT 2
id
SELECT 0
id
137
17
97
SELECT 3

SELECT DISTINCT ON (buyer) buyer, id FROM sale ORDER BY buyer, amount DESC, id LIMIT 4
----
buyer | id
0 | 120
1 | 143
2 | 86
3 | 109
SELECT 4

SELECT s.id, o.id FROM sale s LEFT JOIN old_sale o ON o.id = -s.id ORDER BY s.buyer, o.amount DESC, s.id LIMIT 7
----
id | id
120 | NULL
160 | NULL
200 | NULL
40 | -40
80 | -80
103 | NULL
143 | NULL
SELECT 7

-- A group comes out only after its last row, and HAVING drops groups after they are counted.
SELECT buyer, count(*), sum(amount), string_agg(name, '' ORDER BY id) FROM sale GROUP BY buyer ORDER BY buyer DESC LIMIT 3
----
buyer | count | sum | string_agg
NULL | 5 | 23 | n8n3n7n2n6
38 | 5 | 20 | n7n2n6n1n5
37 | 5 | 26 | n2n6n1n5n0
SELECT 3

SELECT buyer, sum(amount) FROM sale GROUP BY buyer HAVING sum(amount) > 32 ORDER BY buyer LIMIT 3
----
buyer | sum
SELECT 0

SELECT buyer, amount % 2, count(*) FROM sale GROUP BY 2, 1 ORDER BY 1, 3 DESC, 2 LIMIT 5
----
buyer | ?column? | count
0 | 0 | 3
0 | 1 | 2
1 | 0 | 2
1 | 1 | 2
1 | NULL | 1
SELECT 5

SELECT price::int, count(*) FROM sale GROUP BY price ORDER BY price LIMIT 3
----
price | count
0 | 4
1 | 4
2 | 4
SELECT 3

SELECT DISTINCT buyer, amount / 6 FROM sale ORDER BY 1, 2 DESC LIMIT 5
----
buyer | ?column?
0 | 1
0 | 0
1 | NULL
1 | 1
1 | 0
SELECT 5

SELECT buyer, count(*) FROM sale GROUP BY ROLLUP (buyer) ORDER BY buyer DESC, 2 LIMIT 3
----
buyer | count
NULL | 5
NULL | 200
38 | 5
SELECT 3

-- The branches of a union differ in their types, and in the place of NULLs in their indexes.
CREATE VIEW all_sales AS SELECT id, buyer, amount FROM sale UNION ALL SELECT id, buyer, amount FROM old_sale
----
CREATE VIEW

SELECT id FROM all_sales ORDER BY id LIMIT 4 OFFSET 88
----
id
-2
-1
1
2
SELECT 4

SELECT id, buyer FROM all_sales ORDER BY buyer DESC, id LIMIT 10
----
id | buyer
-89 | NULL
-59 | NULL
-29 | NULL
17 | NULL
57 | NULL
97 | NULL
137 | NULL
177 | NULL
34 | 38
74 | 38
SELECT 10

SELECT id, buyer FROM all_sales ORDER BY buyer NULLS FIRST, amount + id DESC LIMIT 10
----
id | buyer
177 | NULL
137 | NULL
97 | NULL
57 | NULL
17 | NULL
-29 | NULL
-59 | NULL
-89 | NULL
200 | 0
160 | 0
SELECT 10

-- A cast that changes the order keeps the index from giving it.
SELECT id::text FROM sale UNION ALL SELECT name FROM sale ORDER BY 1 LIMIT 4
----
id
1
10
100
101
SELECT 4

-- A condition that stays above the union drops rows after the merge.
SELECT id FROM all_sales WHERE amount = (SELECT max(s.amount) FROM old_sale s WHERE s.id <= all_sales.id) ORDER BY id DESC LIMIT 3
----
id
193
182
171
SELECT 3

-- A key that can fail is not computed for rows that a join drops.
SELECT a.id FROM all_sales a JOIN sale s ON s.id = a.amount ORDER BY a.id, 10 / a.amount LIMIT 8
----
id
-90
-89
-88
-87
-86
-85
-83
-82
SELECT 8

SELECT min(buyer), (SELECT max(id) FROM all_sales) FROM all_sales
----
min | max
0 | 200
SELECT 1

-- A branch with effects runs to its end.
CREATE SEQUENCE ticket;
SELECT id FROM (SELECT id, nextval('ticket') FROM sale UNION ALL SELECT id, 0 FROM old_sale) s ORDER BY id DESC LIMIT 2;
SELECT currval('ticket')
----
CREATE SEQUENCE
id
200
199
SELECT 2
currval
200
SELECT 1

-- Partitions are merged, also if only some of them have the index.
CREATE TABLE part (id int PRIMARY KEY, buyer int, amount int) PARTITION BY RANGE (id);
CREATE TABLE part_1 PARTITION OF part FOR VALUES FROM (1) TO (70);
CREATE TABLE part_2 PARTITION OF part FOR VALUES FROM (70) TO (140);
CREATE TABLE part_3 PARTITION OF part FOR VALUES FROM (140) TO (300);
CREATE INDEX ON part_1 (buyer);
CREATE INDEX ON part_3 (buyer DESC);
INSERT INTO part SELECT id, buyer, amount FROM sale
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE INDEX
CREATE INDEX
INSERT 0 200

SELECT id, buyer FROM part ORDER BY buyer DESC, amount, id LIMIT 8
----
id | buyer
177 | NULL
57 | NULL
137 | NULL
17 | NULL
97 | NULL
34 | 38
114 | 38
194 | 38
SELECT 8

SELECT id FROM part WHERE id < 143 ORDER BY id DESC, amount LIMIT 5
----
id
142
141
140
139
138
SELECT 5

SELECT buyer, count(*) FROM part GROUP BY buyer ORDER BY buyer LIMIT 2
----
buyer | count
0 | 5
1 | 5
SELECT 2

-- The default frame includes the peers, and other frames and `lead` look further ahead.
SELECT id, sum(amount) OVER w, rank() OVER w, count(*) OVER (w GROUPS BETWEEN CURRENT ROW AND 2 FOLLOWING),
  count(*) OVER (w RANGE BETWEEN 1 FOLLOWING AND 3 FOLLOWING), count(*) OVER (w GROUPS UNBOUNDED PRECEDING EXCLUDE TIES)
FROM sale WINDOW w AS (ORDER BY buyer) ORDER BY buyer, id LIMIT 7
----
id | sum | rank | count | count | count
40 | 28 | 1 | 15 | 15 | 1
80 | 28 | 1 | 15 | 15 | 1
120 | 28 | 1 | 15 | 15 | 1
160 | 28 | 1 | 15 | 15 | 1
200 | 28 | 1 | 15 | 15 | 1
23 | 48 | 6 | 15 | 15 | 6
63 | 48 | 6 | 15 | 15 | 6
SELECT 7

SELECT id, lead(id, 20) OVER w, lag(id, -amount) OVER w, last_value(id) OVER (w ROWS BETWEEN 1 PRECEDING AND 9 FOLLOWING),
  nth_value(id, 5) OVER w, lead(id, 198, -1) OVER w
FROM sale WINDOW w AS (ORDER BY id) ORDER BY id LIMIT 5
----
id | lead | lag | last_value | nth_value | lead
1 | 21 | 2 | 10 | NULL | 199
2 | 22 | 4 | 11 | NULL | 200
3 | 23 | 6 | 12 | NULL | -1
4 | 24 | 8 | 13 | NULL | -1
5 | 25 | 10 | 14 | 5 | -1
SELECT 5

-- These need the whole partition.
SELECT id, ntile(100) OVER w, cume_dist() OVER w, round(percent_rank() OVER w * 199),
  count(*) OVER (w ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING)
FROM sale WINDOW w AS (ORDER BY id) ORDER BY id LIMIT 3
----
id | ntile | cume_dist | round | count
1 | 1 | 0.005 | 0 | 200
2 | 1 | 0.01 | 1 | 199
3 | 2 | 0.015 | 2 | 198
SELECT 3

SELECT id, row_number() OVER w, sum(amount) OVER w FROM sale WINDOW w AS (PARTITION BY buyer ORDER BY id) ORDER BY buyer, id LIMIT 7
----
id | row_number | sum
40 | 1 | 7
80 | 2 | 10
120 | 3 | 20
160 | 4 | 26
200 | 5 | 28
23 | 1 | 1
63 | 2 | 9
SELECT 7

-- A limit on the rank keeps the peers of the last row.
SELECT id, r FROM (SELECT id, rank() OVER (ORDER BY buyer) r FROM sale) s WHERE r <= 6 ORDER BY id
----
id | r
23 | 6
40 | 1
63 | 6
80 | 1
103 | 6
120 | 1
143 | 6
160 | 1
183 | 6
200 | 1
SELECT 10

-- One group of ties may be nearly the whole table, and spills like any other input.
SET operator_memory = '1kB';
CREATE TABLE skewed AS SELECT i AS id, CASE WHEN i > 3 THEN 4 ELSE i END AS kind, repeat('x', 50) || i % 60 AS name
FROM generate_series(1, 150) i;
CREATE INDEX ON skewed (kind)
----
SET
SELECT 150
CREATE INDEX

SELECT id FROM skewed ORDER BY kind, name DESC, id LIMIT 4 OFFSET 70
----
id
95
34
94
33
SELECT 4

SELECT kind, right(name, 2), count(DISTINCT id) FROM skewed GROUP BY kind, name ORDER BY kind, name DESC LIMIT 6
----
kind | right | count
1 | x1 | 1
2 | x2 | 1
3 | x3 | 1
4 | x9 | 3
4 | x8 | 3
4 | x7 | 3
SELECT 6

SELECT id, sum(length(name)) OVER (ORDER BY id) FROM sale ORDER BY id LIMIT 3 OFFSET 120
----
id | sum
121 | 242
122 | 244
123 | 246
SELECT 3

RESET operator_memory
----
RESET

-- Rows that a filter of a security barrier hides reach no expression of the order.
CREATE VIEW visible WITH (security_barrier) AS SELECT * FROM part WHERE amount NOT IN (SELECT 5);
SELECT id FROM visible ORDER BY id, 10 / (amount - 5) LIMIT 6
----
CREATE VIEW
id
1
2
3
4
6
7
SELECT 6

-- A hash join whose hashed side is empty still gives the unmatched rows of the other.
CREATE TABLE nothing (buyer int);
SELECT (SELECT count(*) FROM sale JOIN nothing USING (buyer)), (SELECT count(*) FROM sale LEFT JOIN nothing USING (buyer)),
  (SELECT count(*) FROM nothing FULL JOIN sale USING (buyer)),
  (SELECT count(*) FROM sale s WHERE NOT EXISTS (SELECT FROM nothing n WHERE n.buyer = s.amount))
----
CREATE TABLE
count | count | count | count
0 | 200 | 200 | 200
SELECT 1

INSERT INTO nothing VALUES (NULL);
SELECT count(*) FROM sale RIGHT JOIN nothing ON amount = nothing.buyer
----
INSERT 0 1
count
1
SELECT 1

-- A WITH query that writes runs although the join reads none of its rows.
WITH gone AS (DELETE FROM old_sale WHERE id < -10 RETURNING amount) SELECT count(*) FROM gone JOIN nothing ON amount = buyer;
SELECT count(*) FROM old_sale
----
count
0
SELECT 1
count
10
SELECT 1

-- A sort above a query that locks rows lets it lock all of them, and a sort below the locks only those that come out.
a:
BEGIN;
SELECT id FROM (SELECT * FROM sale WHERE id <= 100 FOR UPDATE) s ORDER BY buyer, amount, id LIMIT 1;
SELECT id FROM sale WHERE id > 100 ORDER BY buyer, amount, id LIMIT 2 FOR UPDATE
----
BEGIN
id
80
SELECT 1
id
200
160
SELECT 2

b:
BEGIN;
SELECT id FROM sale ORDER BY buyer, amount, id LIMIT 3 FOR UPDATE SKIP LOCKED;
SELECT count(*) FROM (SELECT FROM sale FOR UPDATE SKIP LOCKED) s;
ROLLBACK
----
BEGIN
id
120
103
183
SELECT 3
count
98
SELECT 1
ROLLBACK

a:
ROLLBACK
----
ROLLBACK

-- The rows of a large temporary table are gone after each way to remove them.
CREATE TEMP TABLE batch (id int PRIMARY KEY) ON COMMIT DELETE ROWS
----
CREATE TABLE

INSERT INTO batch SELECT generate_series(1, 300)
----
INSERT 0 300

SELECT count(*) FROM batch;
INSERT INTO batch SELECT generate_series(1, 300);
TRUNCATE batch;
INSERT INTO batch VALUES (1);
SELECT count(*) FROM batch;
DROP TABLE batch
----
count
0
SELECT 1
INSERT 0 300
TRUNCATE TABLE
INSERT 0 1
count
1
SELECT 1
DROP TABLE
