-- A view is its query, with the columns that its relations had.
CREATE TABLE item (id int PRIMARY KEY, name text NOT NULL DEFAULT 'new', price numeric(6, 2), shop int); INSERT INTO item VALUES (1, 'pen', 2, 1), (2, 'ink', 15, 1), (3, 'pad', 4, 2)
----

CREATE TABLE shop (shop int PRIMARY KEY, town text); INSERT INTO shop VALUES (1, 'Ulm'), (2, 'Bern')
----

CREATE VIEW cheap AS SELECT * FROM item WHERE price < 10; CREATE VIEW stock (place, worth) AS SELECT town, sum(price) total FROM item NATURAL JOIN shop GROUP BY town ORDER BY total
----

SELECT * FROM cheap ORDER BY id; SELECT * FROM stock
----

SELECT c.name, s.town FROM shop s LEFT JOIN cheap c ON c.shop = s.shop AND c.id > 1 ORDER BY 2
----

EXPLAIN (COSTS OFF) SELECT name FROM cheap WHERE id = 1
----

SELECT pg_get_viewdef('cheap'); SELECT pg_get_viewdef('stock'::regclass, true)
----

-- New and renamed columns, and a new name or schema of a table, change nothing.
ALTER TABLE item ADD town text; ALTER TABLE item RENAME price TO cost; CREATE SCHEMA back; ALTER TABLE item RENAME TO article; ALTER TABLE article SET SCHEMA back
----

SELECT * FROM cheap ORDER BY id; SELECT * FROM stock
----

SELECT viewname, definition FROM pg_views WHERE schemaname = 'public' ORDER BY 1
----

ALTER TABLE back.article SET SCHEMA public; ALTER TABLE article RENAME TO item; ALTER TABLE item RENAME cost TO price; ALTER TABLE item DROP town
----

-- A view keeps what it reads from being dropped or changed.
DROP TABLE shop
----

ALTER TABLE item DROP price
----

ALTER TABLE item ALTER price TYPE int
----

DROP TABLE cheap
----

DROP TABLE shop CASCADE; SELECT count(*) FROM pg_class WHERE relname = 'stock'
----

-- OR REPLACE may add columns.
CREATE OR REPLACE VIEW cheap AS SELECT id FROM item
----

CREATE OR REPLACE VIEW cheap AS SELECT id, name, price::int, shop FROM item
----

CREATE OR REPLACE VIEW cheap AS SELECT *, price * 2 AS twice FROM item WHERE price < 10; ALTER VIEW cheap RENAME name TO label; SELECT * FROM cheap WHERE id = 1
----

CREATE VIEW one AS SELECT 1 AS n; CREATE VIEW two AS TABLE one; CREATE OR REPLACE VIEW one AS SELECT n FROM two
----

SELECT * FROM one
----

DROP VIEW one CASCADE
----

CREATE RECURSIVE VIEW upto (n) AS VALUES (1) UNION ALL SELECT n + 1 FROM upto WHERE n < 3; CREATE VIEW pair (a, b) AS VALUES (1, 'x'); SELECT * FROM upto, pair; SELECT pg_get_viewdef('pair')
----

-- Rows are changed through a view of one table.
ALTER VIEW cheap ALTER label SET DEFAULT 'from view'; INSERT INTO cheap (id, price) VALUES (4, 3) RETURNING *
----

UPDATE cheap SET price = price + 1 WHERE twice > 5 RETURNING id, twice
----

INSERT INTO cheap AS c VALUES (1, 'nib', 1) ON CONFLICT (id) DO UPDATE SET label = excluded.label, price = c.twice + excluded.twice RETURNING *
----

DELETE FROM cheap WHERE id IN (2, 4) RETURNING label; SELECT * FROM item ORDER BY id
----

UPDATE cheap SET twice = 1
----

INSERT INTO cheap VALUES (9, 'x', 1, 1, 2)
----

DELETE FROM upto
----

TRUNCATE cheap
----

CREATE INDEX ON cheap (id)
----

-- CHECK OPTION: LOCAL looks at the view's own condition, CASCADED at those below it too.
CREATE VIEW near AS SELECT id, price, shop FROM cheap WHERE shop = 1 WITH LOCAL CHECK OPTION; INSERT INTO near VALUES (5, 50, 1)
----

UPDATE near SET shop = NULL
----

ALTER VIEW near SET (check_option = cascaded)
----

INSERT INTO near VALUES (6, 50, 1)
----

CREATE TABLE open (shop int); INSERT INTO open VALUES (1); CREATE VIEW sold AS SELECT id, twice, price, shop FROM cheap c WHERE EXISTS (SELECT FROM open WHERE open.shop = c.shop AND c.twice > 0) AND shop IN (TABLE open) WITH CHECK OPTION; INSERT INTO sold (id, price, shop) VALUES (8, 1, 1); UPDATE sold SET price = 2 WHERE id = 8; DELETE FROM sold WHERE id = 8
----

INSERT INTO sold (id, price, shop) VALUES (8, 1, 1), (9, 1, 2)
----

UPDATE sold SET price = 0
----

CREATE VIEW sums AS SELECT sum(price) FROM item WITH CHECK OPTION
----

SELECT table_name, check_option, is_updatable FROM information_schema.views WHERE table_schema = 'public' ORDER BY 1; SELECT column_name, is_updatable FROM information_schema.columns WHERE table_name = 'cheap' ORDER BY ordinal_position; SELECT relkind, reloptions FROM pg_class WHERE relname = 'near'
----

-- The owner needs the rights on the table, and the reader those on the view.
CREATE ROLE views_owner; CREATE ROLE views_reader; GRANT SELECT, UPDATE (price) ON cheap TO views_reader; ALTER VIEW cheap OWNER TO views_owner
----

SELECT count(*) FROM cheap
----

GRANT SELECT ON item TO views_owner; SET ROLE views_reader; SELECT count(*) FROM cheap
----

SELECT count(*) FROM item
----

UPDATE cheap SET price = 1
----

SELECT id FROM cheap FOR UPDATE OF cheap
----

RESET ROLE; GRANT UPDATE ON item TO views_owner; SET ROLE views_reader; UPDATE cheap SET price = 1 WHERE id = 1; SELECT id FROM cheap WHERE id = 1 FOR UPDATE OF cheap
----

UPDATE cheap SET label = 'x'
----

UPDATE cheap SET price = (SELECT max(price) FROM item)
----

RESET ROLE; ALTER VIEW cheap SET (security_invoker); SET ROLE views_reader
----

SELECT count(*) FROM cheap
----

RESET ROLE
----

-- No condition of the reader sees a row that a security barrier hides.
CREATE VIEW fenced WITH (security_barrier) AS SELECT id, price FROM item WHERE name <> 'ink'; SELECT id FROM fenced WHERE 1 / (price - 15) < 1 ORDER BY 1; DELETE FROM fenced WHERE 1 / (price - 15) > 1
----

-- A materialized view keeps its rows until REFRESH.
CREATE MATERIALIZED VIEW by_shop AS SELECT shop, count(*) AS items FROM item GROUP BY shop WITH NO DATA; CREATE VIEW over AS SELECT * FROM by_shop
----

SELECT * FROM over
----

REFRESH MATERIALIZED VIEW by_shop; INSERT INTO item VALUES (7, 'cap', 1, 2); SELECT * FROM by_shop ORDER BY 1
----

REFRESH MATERIALIZED VIEW CONCURRENTLY by_shop
----

CREATE UNIQUE INDEX ON by_shop (shop); REFRESH MATERIALIZED VIEW CONCURRENTLY by_shop; SELECT * FROM by_shop WHERE shop = 2
----

BEGIN; DELETE FROM item; REFRESH MATERIALIZED VIEW by_shop; SELECT count(*) FROM by_shop; ROLLBACK; SELECT count(*) FROM by_shop
----

DELETE FROM by_shop
----

SELECT matviewname, hasindexes, ispopulated FROM pg_matviews
----

SELECT DISTINCT r.ev_class::regclass::text FROM pg_depend d JOIN pg_rewrite r ON r.oid = d.objid WHERE d.refobjid = 'item'::regclass ORDER BY 1
----

DROP MATERIALIZED VIEW by_shop
----

DROP TABLE item CASCADE; DROP ROLE views_owner, views_reader
----

-- A view that groups by a primary key needs it.
CREATE TABLE a (id int PRIMARY KEY, name varchar(9), at date); CREATE TABLE b (id int, a int, n numeric); CREATE VIEW keyed AS SELECT a.id, name FROM a GROUP BY a.id
----

ALTER TABLE a DROP CONSTRAINT a_pkey
----

-- Queries are laid out as PostgreSQL lays them out.
CREATE VIEW s1 AS SELECT DISTINCT name, count(*), max(name) AS top, string_agg(DISTINCT name, ',' ORDER BY name DESC) FILTER (WHERE b.n > 0), CASE WHEN sum(b.n) > 1 THEN 'NULL' END AS word FROM a JOIN b USING (id) LEFT JOIN b c ON c.a = a.id AND at > '2020-01-02', generate_series(1, 3) g WHERE name LIKE 'x%' GROUP BY 1 HAVING count(*) > 1 ORDER BY 2 DESC, name LIMIT 5 OFFSET 1
----

CREATE VIEW s2 AS SELECT id, (SELECT max(id) FROM a) + 1 AS next, rank() OVER (PARTITION BY name ORDER BY at ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) FROM a WHERE id IN (SELECT a FROM b) AND NOT EXISTS (SELECT 1 FROM b WHERE b.id = a.id)
----

CREATE VIEW s3 (x, y) AS WITH w AS (SELECT * FROM b) SELECT id, 'one' FROM w UNION ALL SELECT s.id, NULL FROM (SELECT id FROM a) s UNION (SELECT k, v FROM (VALUES (1, 'a')) t (k, v) LIMIT 1) ORDER BY 1
----

CREATE VIEW s4 AS WITH RECURSIVE r (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r WHERE n < 3) SELECT n, u, ARRAY(SELECT id FROM a) FROM r, unnest(ARRAY[n]) u
----

SELECT pg_get_viewdef('s1'); SELECT pg_get_viewdef('s1', true)
----

SELECT pg_get_viewdef('s2'); SELECT pg_get_viewdef('s2', true)
----

SELECT pg_get_viewdef('s3'); SELECT pg_get_viewdef('s4', true)
----

