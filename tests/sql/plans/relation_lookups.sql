-- A union, a nested join or groups are looked up for the few rows of the other side.
CREATE TABLE buyer (id int PRIMARY KEY, mail text NOT NULL UNIQUE, friend int);
INSERT INTO buyer SELECT i, 'b' || i, nullif(i % 3, 0) * i FROM generate_series(0, 499) i;
CREATE TABLE sale (id int PRIMARY KEY, buyer int, payer int, amount int NOT NULL);
INSERT INTO sale SELECT i, nullif(i % 400, 0), i * 7 % 500, i % 7 FROM generate_series(1, 1600) i;
CREATE INDEX ON sale (buyer);
CREATE INDEX ON sale (payer);
CREATE TABLE old_sale (id int PRIMARY KEY, buyer bigint, amount int NOT NULL);
INSERT INTO old_sale SELECT -id, buyer, amount + 1 FROM sale;
CREATE INDEX ON old_sale (buyer);
CREATE TABLE parcel (sale int PRIMARY KEY, weight int NOT NULL);
INSERT INTO parcel SELECT id, id % 9 FROM sale;
ANALYZE
----
CREATE TABLE
INSERT 0 500
CREATE TABLE
INSERT 0 1600
CREATE INDEX
CREATE INDEX
CREATE TABLE
INSERT 0 1600
CREATE INDEX
CREATE TABLE
INSERT 0 1600
ANALYZE

-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT amount FROM buyer b JOIN (SELECT buyer, amount FROM sale UNION ALL SELECT buyer, amount FROM old_sale) s ON s.buyer = b.id WHERE mail = 'b7'
----
QUERY PLAN
Project
  ->  Nested Loop
        ->  Index Only Scan using buyer_mail_key on buyer b
              Index Cond: (b.mail = 'b7'::text)
        ->  Append
              ->  Project
                    ->  Index Scan using sale_buyer_idx on sale
                          Index Cond: (buyer = (b.id)::bigint)
              ->  Index Scan using old_sale_buyer_idx on old_sale
                    Index Cond: (buyer = (b.id)::bigint)
EXPLAIN

SELECT count(*), sum(amount) FROM buyer b JOIN (SELECT buyer, amount FROM sale UNION ALL SELECT buyer, amount FROM old_sale) s ON s.buyer = b.id WHERE mail = 'b7'
----
count | sum
8 | 16
SELECT 1

-- A NULL key and a key without rows find nothing, yet a LEFT or an anti join returns their rows.
SELECT mail, count(s.buyer) FROM buyer b LEFT JOIN (SELECT buyer, amount FROM sale UNION ALL SELECT buyer, amount FROM old_sale) s ON s.buyer = b.friend
WHERE mail IN ('b6', 'b7', 'b401') GROUP BY 1 ORDER BY 1
----
mail | count
b401 | 0
b6 | 0
b7 | 8
SELECT 3

SELECT mail FROM buyer b WHERE mail IN ('b6', 'b7', 'b401')
AND NOT EXISTS (SELECT FROM sale s JOIN parcel p ON p.sale = s.id WHERE s.buyer = b.friend) ORDER BY 1
----
mail
b401
b6
SELECT 2

-- One row decides a semi join.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT id FROM buyer b WHERE mail = 'b7' AND EXISTS (SELECT FROM sale s JOIN parcel p ON p.sale = s.id WHERE s.buyer = b.id)
----
QUERY PLAN
Nested Loop Semi Join
  ->  Index Only Scan using buyer_mail_key on buyer b
        Index Cond: (b.mail = 'b7'::text)
  ->  Limit
        ->  Lookup Join using parcel_pkey on parcel p
              Index Cond: (p.sale = s.id)
              ->  Index Only Scan using sale_buyer_idx on sale s
                    Index Cond: (s.buyer = b.id)
EXPLAIN

-- ON restricts the partners, and WHERE the joined rows.
SELECT mail, weight FROM buyer b LEFT JOIN (sale s JOIN parcel p ON p.sale = s.id) ON s.buyer = b.id AND weight > b.id
WHERE mail IN ('b5', 'b8') ORDER BY 1, 2
----
mail | weight
b5 | 8
b8 | NULL
SELECT 2

SELECT mail, weight FROM buyer b LEFT JOIN (sale s JOIN parcel p ON p.sale = s.id) ON s.buyer = b.id
WHERE mail IN ('b5', 'b450') AND coalesce(weight, 9) > 4 ORDER BY 1, 2
----
mail | weight
b450 | NULL
b5 | 5
b5 | 8
SELECT 3

-- A condition of the join that can fail meets only the rows that the relation returns.
SELECT count(*) FROM buyer b
JOIN (SELECT buyer, amount FROM sale WHERE amount::text::numeric::int <> 0 UNION ALL SELECT buyer, amount FROM old_sale) s
ON s.buyer = b.id AND b.id / s.amount > 0 WHERE mail = 'b7'
----
count
7
SELECT 1

-- A key does not pass a LIMIT.
SELECT s.id FROM buyer b JOIN (SELECT * FROM sale ORDER BY id LIMIT 500) s ON s.buyer = b.id WHERE mail = 'b7' ORDER BY 1
----
id
7
407
SELECT 2

-- Groups, the first rows of DISTINCT ON and partitions of a window are looked up by their keys, and by nothing else.
SELECT total FROM buyer b JOIN (SELECT buyer, sum(amount) AS total FROM sale GROUP BY 1) s ON s.buyer = b.id WHERE mail = 'b7'
----
total
6
SELECT 1

SELECT s.id FROM buyer b JOIN (SELECT DISTINCT ON (buyer) * FROM sale ORDER BY buyer, id DESC) s ON s.buyer = b.id WHERE mail = 'b7'
----
id
1207
SELECT 1

SELECT s.id FROM buyer b JOIN (SELECT DISTINCT ON (buyer) * FROM sale ORDER BY buyer, id DESC) s ON s.payer = b.id
WHERE mail = 'b7' ORDER BY 1
----
id
1501
SELECT 1

SELECT s.id, place FROM buyer b JOIN (SELECT *, rank() OVER (PARTITION BY buyer ORDER BY id) AS place FROM sale) s ON s.buyer = b.id
WHERE mail = 'b7' ORDER BY 1
----
id | place
7 | 1
407 | 2
807 | 3
1207 | 4
SELECT 4

SELECT s.id, place FROM buyer b JOIN (SELECT *, rank() OVER (PARTITION BY buyer ORDER BY id) AS place FROM sale) s ON s.payer = b.id
WHERE mail = 'b7' ORDER BY 1
----
id | place
1 | 1
501 | 2
1001 | 3
1501 | 4
SELECT 4

-- All plans of a relation share its init plans.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT amount FROM buyer b
JOIN (SELECT buyer, amount FROM sale WHERE amount < (SELECT avg(weight) FROM parcel)::int UNION ALL SELECT buyer, amount FROM old_sale) s
ON s.buyer = b.id WHERE mail = 'b7'
----
QUERY PLAN
Project
  ->  Nested Loop
        ->  Index Only Scan using buyer_mail_key on buyer b
              Index Cond: (b.mail = 'b7'::text)
        ->  Append
              ->  Project
                    ->  Index Scan using sale_buyer_idx on sale
                          Index Cond: (buyer = (b.id)::bigint)
                          Filter: (amount < ((InitPlan 1))::integer)
              ->  Index Scan using old_sale_buyer_idx on old_sale
                    Index Cond: (buyer = (b.id)::bigint)
InitPlan 1
  ->  Aggregate
        ->  Seq Scan on parcel
              At Leaseholders: aggregate
EXPLAIN

-- A volatile relation runs once.
CREATE SEQUENCE calls;
SELECT count(*) FROM buyer b JOIN (SELECT buyer, nextval('calls') FROM sale UNION ALL SELECT buyer, 0 FROM old_sale) s ON s.buyer = b.id
WHERE mail IN ('b7', 'b8')
----
CREATE SEQUENCE
count
16
SELECT 1

SELECT currval('calls')
----
currval
1600
SELECT 1

-- A change does not meet the rows that it has written.
INSERT INTO sale SELECT 2000 + row_number() OVER (), 9, 0, amount FROM buyer b JOIN (SELECT buyer, amount FROM sale UNION ALL SELECT buyer, amount FROM old_sale) s
ON s.buyer = b.id WHERE mail IN ('b8', 'b9')
----
INSERT 0 16

-- Each alternative of a join's condition has its index, and a row that meets both comes once.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT s.id FROM buyer b JOIN sale s ON s.buyer = b.id OR s.payer = b.id WHERE mail = 'b250'
----
QUERY PLAN
Project
  ->  Nested Loop
        ->  Index Only Scan using buyer_mail_key on buyer b
              Index Cond: (b.mail = 'b250'::text)
        ->  Append
              ->  Index Scan using sale_buyer_idx on sale s
                    Index Cond: (s.buyer = b.id)
              ->  Index Scan using sale_payer_idx on sale s
                    Index Cond: (s.payer = b.id)
                    Filter: ((s.buyer = b.id) IS NOT TRUE)
EXPLAIN

SELECT s.id FROM buyer b JOIN sale s ON s.buyer = b.id OR s.payer = b.id WHERE mail = 'b250' ORDER BY 1
----
id
250
650
750
1050
1250
1450
SELECT 6

-- Two small tables together give a key.
CREATE TABLE balance (day int, buyer int, amount int, PRIMARY KEY (day, buyer));
INSERT INTO balance SELECT d, b, d + b FROM generate_series(0, 3) d, generate_series(0, 499) b;
ANALYZE balance
----
CREATE TABLE
INSERT 0 2000
ANALYZE

-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT sum(x.amount) FROM balance x JOIN parcel p ON p.weight = x.day JOIN buyer b ON b.id = x.buyer
WHERE p.sale BETWEEN 1 AND 3 AND mail = 'b7'
----
QUERY PLAN
Aggregate
  ->  Lookup Join using balance_pkey on balance x
        Index Cond: ((x.day = p.weight) AND (x.buyer = b.id))
        ->  Nested Loop
              ->  Index Scan using parcel_pkey on parcel p
                    Index Cond: ((p.sale >= 1) AND (p.sale <= 3))
              ->  Index Only Scan using buyer_mail_key on buyer b
                    Index Cond: (b.mail = 'b7'::text)
EXPLAIN

-- Only leakproof conditions pass a policy: `10 / amount` never meets a row that it hides.
CREATE ROLE clerk;
GRANT SELECT ON buyer, sale, old_sale, parcel TO clerk;
ALTER TABLE sale ENABLE ROW LEVEL SECURITY;
CREATE POLICY paid ON sale USING (amount IN (SELECT weight FROM parcel WHERE parcel.sale BETWEEN 1 AND 8));
CREATE VIEW closed WITH (security_barrier) AS SELECT * FROM old_sale WHERE amount::text <> '1';
GRANT SELECT ON closed TO clerk;
SET ROLE clerk
----
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY
CREATE VIEW
GRANT
SET

-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT s.id FROM buyer b JOIN sale s ON s.buyer = b.id AND 10 / s.amount > 0 WHERE mail = 'b7'
----
QUERY PLAN
Project
  ->  Nested Loop
        ->  Index Only Scan using buyer_mail_key on buyer b
              Index Cond: (b.mail = 'b7'::text)
        ->  Filter
              Filter: ((10 / s.amount) > 0)
              ->  Hash Join
                    Hash Cond: (weight = s.amount)
                    ->  Unique
                          ->  Index Scan using parcel_pkey on parcel
                                Index Cond: ((sale >= 1) AND (sale <= 8))
                    ->  Index Scan using sale_buyer_idx on sale s
                          Index Cond: (s.buyer = b.id)
EXPLAIN

SELECT s.id FROM buyer b JOIN sale s ON s.buyer = b.id AND 10 / s.amount > 0 WHERE mail = 'b7' ORDER BY 1
----
id
407
807
1207
SELECT 3

SELECT count(*) FROM (SELECT buyer, amount FROM sale UNION ALL SELECT buyer, amount FROM old_sale) s WHERE buyer = 7 AND 10 / amount > 0
----
count
7
SELECT 1

SELECT s.id FROM buyer b JOIN closed s ON s.buyer = b.id AND 10 / (s.amount - 1) > 0 WHERE mail = 'b7' ORDER BY 1
----
id
-1207
-807
-407
SELECT 3

-- The fence of a WITH query stays closed, also over a table with policies.
RESET ROLE;
WITH w AS (SELECT * FROM sale WHERE nextval('calls') > 0) SELECT count(*) FROM w WHERE id = 1;
SELECT currval('calls')
----
RESET
count
1
SELECT 1
currval
3216
SELECT 1
