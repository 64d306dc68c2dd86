-- Statistics, the rules of the optimizer, and plans by class of parameters. The differential tester checks answers.
SET track_counts = off;
CREATE TABLE users (id int PRIMARY KEY, email text UNIQUE, phone text, country int NOT NULL, joined date);
CREATE INDEX ON users (phone);
CREATE INDEX ON users (joined);
CREATE TABLE orders (id int PRIMARY KEY, user_id int NOT NULL, status text NOT NULL, depot int, total int, at int NOT NULL);
CREATE INDEX ON orders (user_id, at);
CREATE INDEX ON orders (status);
CREATE INDEX ON orders (depot);
CREATE INDEX ON orders (at, id);
CREATE TABLE countries (id int PRIMARY KEY, name text);
INSERT INTO countries SELECT i, 'c' || i FROM generate_series(0, 49) i;
INSERT INTO users SELECT i, 'u' || i, CASE WHEN i % 4 > 0 THEN 'p' || i END, i % 50, date '2024-01-01' + i FROM generate_series(1, 200) i;
INSERT INTO orders SELECT i, 1 + i % 10, CASE WHEN i % 200 = 0 THEN 'new' ELSE 'done' END, CASE WHEN i % 300 = 1 THEN 20 ELSE 1 END, i % 97, i / 2
FROM generate_series(1, 1000) i;
SELECT reltuples FROM pg_class WHERE relname = 'orders'
----
SET
CREATE TABLE
CREATE INDEX
CREATE INDEX
CREATE TABLE
CREATE INDEX
CREATE INDEX
CREATE INDEX
CREATE INDEX
CREATE TABLE
INSERT 0 50
INSERT 0 200
INSERT 0 1000
reltuples
-1
SELECT 1

-- A transaction that has written keeps its statistics to itself until it commits.
BEGIN; DELETE FROM countries WHERE id >= 10; ANALYZE countries; SELECT reltuples FROM pg_class WHERE relname = 'countries'
----
BEGIN
DELETE 40
ANALYZE
reltuples
10
SELECT 1

-- differs: PostgreSQL does not roll reltuples back.
ROLLBACK; SELECT reltuples FROM pg_class WHERE relname = 'countries'
----
ROLLBACK
reltuples
-1
SELECT 1
---- PostgreSQL
ROLLBACK
reltuples  [700]
10
SELECT 1

ANALYZE
----
ANALYZE

-- differs: Quorate describes a column of type anyarray as text.
SELECT relname, reltuples FROM pg_class WHERE relname IN ('countries', 'orders', 'users') ORDER BY 1;
SELECT attname, null_frac, n_distinct, correlation > 0.999 AS ordered FROM pg_stats WHERE tablename = 'users' ORDER BY 1;
SELECT most_common_vals, most_common_freqs FROM pg_stats WHERE attname = 'status'
----
relname | reltuples
countries | 50
orders | 1000
users | 200
SELECT 3
attname | null_frac | n_distinct | ordered
country | 0 | -0.25 | f
email | 0 | -1 | f
id | 0 | -1 | t
joined | 0 | -1 | t
phone | 0.25 | -0.75 | f
SELECT 5
most_common_vals | most_common_freqs
{done,new} | {0.995,0.005}
SELECT 1
---- PostgreSQL
relname | reltuples  [19, 700]
countries | 50
orders | 1000
users | 200
SELECT 3
attname | null_frac | n_distinct | ordered  [19, 700, 700, 16]
country | 0 | -0.25 | f
email | 0 | -1 | f
id | 0 | -1 | t
joined | 0 | -1 | t
phone | 0.25 | -0.75 | f
SELECT 5
most_common_vals | most_common_freqs  [2277, 1021]
{done,new} | {0.995,0.005}
SELECT 1

SET track_counts = on; INSERT INTO countries VALUES (50, 'c50'), (51, 'c51')
----
SET
INSERT 0 2

-- Quorate only: PostgreSQL's counters lag behind.
SELECT n_live_tup, pg_stat_get_live_tuples(relid), n_mod_since_analyze, analyze_count FROM pg_stat_user_tables WHERE relname = 'countries'
----
n_live_tup | pg_stat_get_live_tuples | n_mod_since_analyze | analyze_count
52 | 52 | 2 | 1
SELECT 1

-- The rarer value chooses the index, for literals and for parameters.
EXPLAIN SELECT * FROM orders WHERE status = 'new' AND depot = 1
----
QUERY PLAN
Index Scan using orders_status_idx on orders  (rows=5)
  Index Cond: (status = 'new'::text)
  Filter: (depot = 1)
EXPLAIN

EXPLAIN SELECT * FROM orders WHERE status = 'done' AND depot = 20
----
QUERY PLAN
Index Scan using orders_depot_idx on orders  (rows=4)
  Index Cond: (depot = 20)
  Filter: (status = 'done'::text)
EXPLAIN

PREPARE p (text, int) AS SELECT * FROM orders WHERE status = $1 AND depot = $2
----
PREPARE

EXPLAIN EXECUTE p ('new', 1)
----
QUERY PLAN
Index Scan using orders_status_idx on orders  (rows=5)
  Index Cond: (status = $1)
  Filter: (depot = $2)
EXPLAIN

EXPLAIN EXECUTE p ('done', 20)
----
QUERY PLAN
Index Scan using orders_depot_idx on orders  (rows=4)
  Index Cond: (depot = $2)
  Filter: (status = $1)
EXPLAIN

EXPLAIN EXECUTE p ('done', 1)
----
QUERY PLAN
Seq Scan on orders  (rows=991)
  Filter: ((status = $1) AND (depot = $2))
  At Leaseholders: filter (if the scan is long)
EXPLAIN

-- Joins begin where few rows are.
EXPLAIN SELECT o.total FROM orders o, users u, countries c WHERE o.user_id = u.id AND u.country = c.id AND u.email = 'u3'
----
QUERY PLAN
Project  (rows=5)
  ->  Hash Join  (rows=5)
        Hash Cond: (o.user_id = u.id)
        ->  Seq Scan on orders o  (rows=1000)
        ->  Lookup Join using countries_pkey on countries c  (rows=1)
              Index Cond: (c.id = u.country)
              ->  Index Scan using users_email_key on users u  (rows=1)
                    Index Cond: (u.email = 'u3'::text)
EXPLAIN

-- One query for each kind of rule, with its answer.
EXPLAIN SELECT id FROM users WHERE email = 'u3' OR phone = 'p3' OR phone = 'p5' ORDER BY id
----
QUERY PLAN
Sort  (rows=3)
  Sort Key: id
  ->  Append  (rows=3)
        ->  Index Only Scan using users_email_key on users  (rows=1)
              Index Cond: (email = 'u3'::text)
        ->  Project  (rows=1)
              ->  Index Scan using users_phone_idx on users  (rows=1)
                    Index Cond: (phone = 'p3'::text)
                    Filter: ((email = 'u3'::text) IS NOT TRUE)
        ->  Project  (rows=1)
              ->  Index Scan using users_phone_idx on users  (rows=1)
                    Index Cond: (phone = 'p5'::text)
                    Filter: (((email = 'u3'::text) IS NOT TRUE) AND ((phone = 'p3'::text) IS NOT TRUE))
Rules: index_union
EXPLAIN

SELECT id FROM users WHERE email = 'u3' OR phone = 'p3' OR phone = 'p5' ORDER BY id
----
id
3
5
SELECT 2

EXPLAIN SELECT id FROM orders WHERE (at, id) < (100, 201) ORDER BY at DESC, id DESC LIMIT 2
----
QUERY PLAN
Project  (rows=2)
  ->  Limit  (rows=2)
        ->  Index Only Scan Backward using orders_at_id_idx on orders  (rows=201)
              Index Cond: ((at < 100) OR ((at = 100) AND (id < 201)))
              Limit: 2
Rules: keyset
EXPLAIN

SELECT id FROM orders WHERE (at, id) < (100, 201) ORDER BY at DESC, id DESC LIMIT 2
----
id
200
199
SELECT 2

EXPLAIN SELECT id, total FROM orders ORDER BY at DESC, id DESC LIMIT 2 OFFSET 100
----
QUERY PLAN
Project  (rows=2)
  ->  Lookup Join using orders_pkey on orders  (rows=2)
        Index Cond: (id = id)
        ->  Limit  (rows=2)
              ->  Index Only Scan Backward using orders_at_id_idx on orders  (rows=1000)
                    Limit: 102
Rules: late_fetch
EXPLAIN

SELECT id, total FROM orders ORDER BY at DESC, id DESC LIMIT 2 OFFSET 100
----
id | total
900 | 27
899 | 26
SELECT 2

EXPLAIN SELECT DISTINCT status FROM orders ORDER BY 1
----
QUERY PLAN
Sort  (rows=2)
  Sort Key: status
  ->  Unique  (rows=2)
        ->  Index Only Scan using orders_status_idx on orders  (rows=1000)
              Skip: after 1 with the same first 1 of the key
Rules: skip_scan
EXPLAIN

SELECT DISTINCT status FROM orders ORDER BY 1
----
status
done
new
SELECT 2

EXPLAIN SELECT sum(id) FROM (SELECT id, row_number() OVER (PARTITION BY user_id ORDER BY at) AS n FROM orders) s WHERE n <= 2
----
QUERY PLAN
Aggregate  (rows=1)
  ->  Filter  (rows=100)
        Filter: (row_number() OVER (?) <= 2)
        ->  WindowAgg  (rows=1000)
              ->  Index Only Scan using orders_user_id_at_idx on orders  (rows=1000)
                    Skip: after 2 with the same first 1 of the key
Rules: row_number_limit, skip_scan
EXPLAIN

SELECT sum(id) FROM (SELECT id, row_number() OVER (PARTITION BY user_id ORDER BY at) AS n FROM orders) s WHERE n <= 2
----
sum
210
SELECT 1

EXPLAIN SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id ORDER BY o.at DESC, o.id DESC LIMIT 2
----
QUERY PLAN
Project  (rows=2)
  ->  Limit  (rows=2)
        ->  Lookup Join using users_pkey on users u  (rows=1000)
              Index Cond: (u.id = o.user_id)
              ->  Index Scan Backward using orders_at_id_idx on orders o  (rows=1000)
Rules: join_order, ordered_join
EXPLAIN

SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id ORDER BY o.at DESC, o.id DESC LIMIT 2
----
id | email
1000 | u1
999 | u10
SELECT 2

EXPLAIN SELECT count(*) FROM users u JOIN orders o ON o.user_id = u.id WHERE u.id = 4
----
QUERY PLAN
Aggregate  (rows=1)
  ->  Hash Join  (rows=100)
        Hash Cond: (u.id = o.user_id)
        ->  Index Scan using users_pkey on users u  (rows=1)
              Index Cond: (u.id = 4)
        ->  Index Only Scan using orders_user_id_at_idx on orders o  (rows=100)
              Index Cond: (o.user_id = 4)
Rules: derived_equalities
EXPLAIN

SELECT count(*) FROM users u JOIN orders o ON o.user_id = u.id WHERE u.id = 4
----
count
100
SELECT 1

EXPLAIN SELECT id FROM users WHERE joined < date '2024-01-01' + interval '49 hours' ORDER BY joined
----
QUERY PLAN
Index Only Scan using users_joined_idx on users  (rows=2)
  Index Cond: (joined < date_ceil(('2024-01-01'::date + '49:00:00'::interval)))
Rules: date_bounds
EXPLAIN

SELECT id FROM users WHERE joined < date '2024-01-01' + interval '49 hours' ORDER BY joined
----
id
1
2
SELECT 2

EXPLAIN SELECT count(*) FROM users u WHERE country = 5 OR EXISTS (SELECT FROM orders o WHERE o.user_id = u.id AND status = 'new')
----
QUERY PLAN
Aggregate  (rows=1)
  ->  Filter  (rows=63)
        Filter: ((u.country = 5) OR (o.user_id IS NOT NULL))
        ->  Hash Left Join  (rows=200)
              Hash Cond: (u.id = o.user_id)
              ->  Seq Scan on users u  (rows=200)
              ->  HashAggregate  (rows=5)
                    Group Key: o.user_id
                    ->  Index Scan using orders_status_idx on orders o  (rows=5)
                          Index Cond: (o.status = 'new'::text)
Rules: mark_join
EXPLAIN

SELECT count(*) FROM users u WHERE country = 5 OR EXISTS (SELECT FROM orders o WHERE o.user_id = u.id AND status = 'new')
----
count
5
SELECT 1

EXPLAIN SELECT count(*) FROM users u WHERE (SELECT count(*) FROM orders o WHERE o.total = u.id) = 0
----
QUERY PLAN
Aggregate  (rows=1)
  ->  Filter  (rows=1)
        Filter: (COALESCE(count(*), 0) = 0)
        ->  Hash Left Join  (rows=200)
              Hash Cond: (u.id = o.total)
              ->  Index Only Scan using users_email_key on users u  (rows=200)
              ->  HashAggregate  (rows=97)
                    Group Key: o.total
                    ->  Seq Scan on orders o  (rows=1000)
                          At Leaseholders: aggregate
Rules: group_join
EXPLAIN

SELECT count(*) FROM users u WHERE (SELECT count(*) FROM orders o WHERE o.total = u.id) = 0
----
count
104
SELECT 1

EXPLAIN SELECT count(*) FROM users WHERE id NOT IN (SELECT user_id FROM orders)
----
QUERY PLAN
Aggregate  (rows=1)
  ->  Hash Anti Join  (rows=190)
        Hash Cond: (id = user_id)
        ->  Index Only Scan using users_email_key on users  (rows=200)
        ->  Index Only Scan using orders_user_id_at_idx on orders  (rows=1000)
Rules: not_in
EXPLAIN

SELECT count(*) FROM users WHERE id NOT IN (SELECT user_id FROM orders)
----
count
190
SELECT 1

EXPLAIN SELECT count(o.id) FROM orders o LEFT JOIN users u ON u.id = o.user_id
----
QUERY PLAN
Aggregate  (rows=1)
  ->  Index Only Scan using orders_user_id_at_idx on orders o  (rows=1000)
        At Leaseholders: aggregate
Rules: unused_join
EXPLAIN

SELECT count(o.id) FROM orders o LEFT JOIN users u ON u.id = o.user_id
----
count
1000
SELECT 1

-- NULLs are found in an index, and a unique one has many of them.
UPDATE orders SET depot = NULL WHERE id IN (7, 8); UPDATE users SET email = NULL WHERE id IN (7, 8); ANALYZE orders, users
----
UPDATE 2
UPDATE 2
ANALYZE

EXPLAIN SELECT total FROM orders WHERE depot IS NULL ORDER BY id DESC LIMIT 1
----
QUERY PLAN
Project  (rows=1)
  ->  Limit  (rows=1)
        ->  Index Scan Backward using orders_depot_idx on orders  (rows=2)
              Index Cond: (depot IS NULL)
              Limit: 1
EXPLAIN

SELECT total FROM orders WHERE depot IS NULL ORDER BY id DESC LIMIT 1; SELECT id FROM users WHERE email IS NULL ORDER BY id DESC
----
total
8
SELECT 1
id
8
7
SELECT 2

-- A rule can be switched off.
SET optimizer_rules_off = 'index_union, keyset'
----
SET

EXPLAIN SELECT id FROM users WHERE email = 'u3' OR phone = 'p5'
----
QUERY PLAN
Project  (rows=2)
  ->  Seq Scan on users  (rows=2)
        Filter: ((email = 'u3'::text) OR (phone = 'p5'::text))
        At Leaseholders: filter (if the scan is long)
EXPLAIN

RESET optimizer_rules_off
----
RESET

-- A role sees the statistics of the columns that it may read, and none of a table whose rows are hidden from it.
CREATE ROLE clerk; GRANT SELECT (id) ON users TO clerk; GRANT SELECT ON orders TO clerk;
ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY small ON orders USING (total < 5)
----
CREATE ROLE
GRANT
GRANT
ALTER TABLE
CREATE POLICY

-- Quorate only: PostgreSQL has statistics of its catalogs too.
-- then on PostgreSQL: SET ROLE clerk
SET ROLE clerk; SELECT tablename, attname FROM pg_stats
----
SET
tablename | attname
users | id
SELECT 1

ANALYZE users
----
WARNING: skipping "users" --- only table or database owner can analyze it
ANALYZE

-- Nor does an estimate tell it which value is rare.
EXPLAIN SELECT id FROM orders WHERE status = 'new'
----
QUERY PLAN
Project  (rows=150)
  ->  Seq Scan on orders  (rows=150)
        Filter: ((total < 5) AND (status = 'new'::text))
        At Leaseholders: filter (if the scan is long)
EXPLAIN

EXPLAIN SELECT id FROM orders WHERE status = 'done'
----
QUERY PLAN
Project  (rows=150)
  ->  Seq Scan on orders  (rows=150)
        Filter: ((total < 5) AND (status = 'done'::text))
        At Leaseholders: filter (if the scan is long)
EXPLAIN

-- The statistics of rows that TRUNCATE has removed are void.
RESET ROLE; TRUNCATE users
----
RESET
TRUNCATE TABLE

-- differs: PostgreSQL keeps statistics after TRUNCATE.
SELECT count(*) FROM pg_stats WHERE tablename = 'users'
----
count
0
SELECT 1
---- PostgreSQL
count  [20]
5
SELECT 1

-- EXPLAIN names the tables whose size it has guessed. A unique key needs no guess.
CREATE TABLE "Pair" (id int PRIMARY KEY, n int); INSERT INTO "Pair" VALUES (1, 1), (2, 2);
EXPLAIN SELECT * FROM "Pair"; EXPLAIN SELECT * FROM "Pair" WHERE id = 1;
ANALYZE "Pair"; EXPLAIN SELECT * FROM "Pair"
----
CREATE TABLE
INSERT 0 2
QUERY PLAN
Seq Scan on Pair  (rows=1000000)
No Statistics: "Pair" (rows are guesses until ANALYZE)
EXPLAIN
QUERY PLAN
Index Scan using Pair_pkey on Pair  (rows=1)
  Index Cond: (id = 1)
EXPLAIN
ANALYZE
QUERY PLAN
Seq Scan on Pair  (rows=2)
EXPLAIN
