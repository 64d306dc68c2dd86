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

-- A transaction that has written keeps its statistics to itself until it commits.
BEGIN; DELETE FROM countries WHERE id >= 10; ANALYZE countries; SELECT reltuples FROM pg_class WHERE relname = 'countries'
----

b:
SET track_counts = off; SELECT reltuples FROM pg_class WHERE relname = 'countries'
----

a:
ROLLBACK; SELECT reltuples FROM pg_class WHERE relname = 'countries'
----

ANALYZE
----

SELECT relname, reltuples FROM pg_class WHERE relname IN ('countries', 'orders', 'users') ORDER BY 1;
SELECT attname, null_frac, n_distinct, correlation > 0.999 AS ordered FROM pg_stats WHERE tablename = 'users' ORDER BY 1;
SELECT most_common_vals, most_common_freqs FROM pg_stats WHERE attname = 'status'
----

INSERT INTO countries VALUES (50, 'c50'), (51, 'c51')
----

SELECT n_live_tup, pg_stat_get_live_tuples(relid), n_mod_since_analyze, analyze_count FROM pg_stat_user_tables WHERE relname = 'countries'
----

ANALYZE users (nothing)
----

-- The rarer value chooses the index, for literals and for parameters.
EXPLAIN SELECT * FROM orders WHERE status = 'new' AND depot = 1
----

EXPLAIN SELECT * FROM orders WHERE status = 'done' AND depot = 20
----

PREPARE p (text, int) AS SELECT * FROM orders WHERE status = $1 AND depot = $2
----

EXPLAIN EXECUTE p ('new', 1)
----

EXPLAIN EXECUTE p ('done', 20)
----

EXPLAIN EXECUTE p ('done', 1)
----

-- Joins begin where few rows are.
EXPLAIN SELECT o.total FROM orders o, users u, countries c WHERE o.user_id = u.id AND u.country = c.id AND u.email = 'u3'
----

-- One query for each kind of rule, with its answer.
EXPLAIN SELECT id FROM users WHERE email = 'u3' OR phone = 'p3' OR phone = 'p5' ORDER BY id
----

SELECT id FROM users WHERE email = 'u3' OR phone = 'p3' OR phone = 'p5' ORDER BY id
----

EXPLAIN SELECT id FROM orders WHERE (at, id) < (100, 201) ORDER BY at DESC, id DESC LIMIT 2
----

SELECT id FROM orders WHERE (at, id) < (100, 201) ORDER BY at DESC, id DESC LIMIT 2
----

EXPLAIN SELECT id, total FROM orders ORDER BY at DESC, id DESC LIMIT 2 OFFSET 100
----

SELECT id, total FROM orders ORDER BY at DESC, id DESC LIMIT 2 OFFSET 100
----

EXPLAIN SELECT DISTINCT status FROM orders ORDER BY 1
----

SELECT DISTINCT status FROM orders ORDER BY 1
----

EXPLAIN SELECT sum(id) FROM (SELECT id, row_number() OVER (PARTITION BY user_id ORDER BY at) AS n FROM orders) s WHERE n <= 2
----

SELECT sum(id) FROM (SELECT id, row_number() OVER (PARTITION BY user_id ORDER BY at) AS n FROM orders) s WHERE n <= 2
----

EXPLAIN SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id ORDER BY o.at DESC, o.id DESC LIMIT 2
----

SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id ORDER BY o.at DESC, o.id DESC LIMIT 2
----

EXPLAIN SELECT count(*) FROM users u JOIN orders o ON o.user_id = u.id WHERE u.id = 4
----

SELECT count(*) FROM users u JOIN orders o ON o.user_id = u.id WHERE u.id = 4
----

EXPLAIN SELECT id FROM users WHERE joined < date '2024-01-01' + interval '49 hours' ORDER BY joined
----

SELECT id FROM users WHERE joined < date '2024-01-01' + interval '49 hours' ORDER BY joined
----

EXPLAIN SELECT count(*) FROM users u WHERE country = 5 OR EXISTS (SELECT FROM orders o WHERE o.user_id = u.id AND status = 'new')
----

SELECT count(*) FROM users u WHERE country = 5 OR EXISTS (SELECT FROM orders o WHERE o.user_id = u.id AND status = 'new')
----

EXPLAIN SELECT count(*) FROM users u WHERE (SELECT count(*) FROM orders o WHERE o.total = u.id) = 0
----

SELECT count(*) FROM users u WHERE (SELECT count(*) FROM orders o WHERE o.total = u.id) = 0
----

EXPLAIN SELECT count(*) FROM users WHERE id NOT IN (SELECT user_id FROM orders)
----

SELECT count(*) FROM users WHERE id NOT IN (SELECT user_id FROM orders)
----

EXPLAIN SELECT count(o.id) FROM orders o LEFT JOIN users u ON u.id = o.user_id
----

SELECT count(o.id) FROM orders o LEFT JOIN users u ON u.id = o.user_id
----

-- A rule can be switched off.
SET optimizer_rules_off = 'index_union, keyset'
----

EXPLAIN SELECT id FROM users WHERE email = 'u3' OR phone = 'p5'
----

RESET optimizer_rules_off
----

-- A role sees the statistics of the columns that it may read, and none of a table whose rows are hidden from it.
CREATE ROLE clerk; GRANT SELECT (id) ON users TO clerk; GRANT SELECT ON orders TO clerk;
ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY small ON orders USING (total < 5)
----

SET ROLE clerk; SELECT tablename, attname FROM pg_stats
----

ANALYZE users
----

-- Nor does an estimate tell it which value is rare.
EXPLAIN SELECT id FROM orders WHERE status = 'new'
----

EXPLAIN SELECT id FROM orders WHERE status = 'done'
----

-- The statistics of rows that TRUNCATE has removed are void.
RESET ROLE; TRUNCATE users
----

SELECT count(*) FROM pg_stats WHERE tablename = 'users'
----

