-- A view is its query, with the columns that its relations had.
CREATE TABLE item (id int PRIMARY KEY, name text NOT NULL DEFAULT 'new', price numeric(6, 2), shop int); INSERT INTO item VALUES (1, 'pen', 2, 1), (2, 'ink', 15, 1), (3, 'pad', 4, 2)
----
CREATE TABLE
INSERT 0 3

CREATE TABLE shop (shop int PRIMARY KEY, town text); INSERT INTO shop VALUES (1, 'Ulm'), (2, 'Bern')
----
CREATE TABLE
INSERT 0 2

CREATE VIEW cheap AS SELECT * FROM item WHERE price < 10; CREATE VIEW stock (place, worth) AS SELECT town, sum(price) total FROM item NATURAL JOIN shop GROUP BY town ORDER BY total
----
CREATE VIEW
CREATE VIEW

SELECT * FROM cheap ORDER BY id; SELECT * FROM stock
----
id | name | price | shop
1 | pen | 2.00 | 1
3 | pad | 4.00 | 2
SELECT 2
place | worth
Bern | 4.00
Ulm | 17.00
SELECT 2

SELECT c.name, s.town FROM shop s LEFT JOIN cheap c ON c.shop = s.shop AND c.id > 1 ORDER BY 2
----
name | town
pad | Bern
NULL | Ulm
SELECT 2

EXPLAIN (COSTS OFF) SELECT name FROM cheap WHERE id = 1
----
QUERY PLAN
Project
  ->  Index Scan using item_pkey on item cheap
        Index Cond: (cheap.id = 1)
        Filter: (cheap.price < 10)
EXPLAIN

-- differs: Quorate prints the definition in another form with the same meaning.
SELECT pg_get_viewdef('cheap'); SELECT pg_get_viewdef('stock'::regclass, true)
----
pg_get_viewdef
 SELECT item.id,
    item.name,
    item.price,
    item.shop
   FROM item
  WHERE (item.price < (10)::numeric);
SELECT 1
pg_get_viewdef
 SELECT shop.town AS place, sum(item.price) AS worth FROM item NATURAL JOIN shop GROUP BY shop.town ORDER BY 2;
SELECT 1
---- PostgreSQL
pg_get_viewdef  [25]
 SELECT item.id,
    item.name,
    item.price,
    item.shop
   FROM item
  WHERE (item.price < (10)::numeric);
SELECT 1
pg_get_viewdef  [25]
 SELECT shop.town AS place,
    sum(item.price) AS worth
   FROM item
     JOIN shop USING (shop)
  GROUP BY shop.town
  ORDER BY (sum(item.price));
SELECT 1

-- New and renamed columns, and a new name or schema of a table, change nothing.
ALTER TABLE item ADD town text; ALTER TABLE item RENAME price TO cost; CREATE SCHEMA back; ALTER TABLE item RENAME TO article; ALTER TABLE article SET SCHEMA back
----
ALTER TABLE
ALTER TABLE
CREATE SCHEMA
ALTER TABLE
ALTER TABLE

SELECT * FROM cheap ORDER BY id; SELECT * FROM stock
----
id | name | price | shop
1 | pen | 2.00 | 1
3 | pad | 4.00 | 2
SELECT 2
place | worth
Bern | 4.00
Ulm | 17.00
SELECT 2

-- differs: Quorate prints the definition in another form with the same meaning.
SELECT viewname, definition FROM pg_views WHERE schemaname = 'public' ORDER BY 1
----
viewname | definition
cheap |  SELECT item.id,
    item.name,
    item.cost AS price,
    item.shop
   FROM back.article item
  WHERE (item.cost < (10)::numeric);
stock |  SELECT shop.town AS place, sum(item.price) AS worth FROM back.article item(id, name, price, shop, town_1) NATURAL JOIN shop GROUP BY shop.town ORDER BY 2;
SELECT 2
---- PostgreSQL
viewname | definition  [19, 25]
cheap |  SELECT article.id,
    article.name,
    article.cost AS price,
    article.shop
   FROM back.article
  WHERE (article.cost < (10)::numeric);
stock |  SELECT shop.town AS place,
    sum(article.cost) AS worth
   FROM (back.article
     JOIN shop USING (shop))
  GROUP BY shop.town
  ORDER BY (sum(article.cost));
SELECT 2

ALTER TABLE back.article SET SCHEMA public; ALTER TABLE article RENAME TO item; ALTER TABLE item RENAME cost TO price; ALTER TABLE item DROP town
----
ALTER TABLE
ALTER TABLE
ALTER TABLE
ALTER TABLE

-- A view keeps what it reads from being dropped or changed.
DROP TABLE shop
----
ERROR 2BP01: cannot drop table shop because other objects depend on it
DETAIL: view stock depends on table shop
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE item DROP price
----
ERROR 2BP01: cannot drop column price of table item because other objects depend on it
DETAIL: view cheap depends on column price of table item
view stock depends on column price of table item
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE item ALTER price TYPE int
----
ERROR 0A000: cannot alter type of a column used by a view or rule
DETAIL: view cheap depends on column price of table item
HINT: Drop the view, and create it again afterwards.

DROP TABLE cheap
----
ERROR 42809: "cheap" is not a table
POSITION: 12
HINT: Use DROP VIEW to remove a view.

DROP TABLE shop CASCADE; SELECT count(*) FROM pg_class WHERE relname = 'stock'
----
NOTICE: drop cascades to view stock
DROP TABLE
count
0
SELECT 1

-- OR REPLACE may add columns.
CREATE OR REPLACE VIEW cheap AS SELECT id FROM item
----
ERROR 42P16: cannot drop columns from view

CREATE OR REPLACE VIEW cheap AS SELECT id, name, price::int, shop FROM item
----
ERROR 42P16: cannot change data type of view column "price" from numeric(6,2) to integer

CREATE OR REPLACE VIEW cheap AS SELECT *, price * 2 AS twice FROM item WHERE price < 10; ALTER VIEW cheap RENAME name TO label; SELECT * FROM cheap WHERE id = 1
----
CREATE VIEW
ALTER VIEW
id | label | price | shop | twice
1 | pen | 2.00 | 1 | 4.00
SELECT 1

CREATE VIEW one AS SELECT 1 AS n; CREATE VIEW two AS TABLE one; CREATE OR REPLACE VIEW one AS SELECT n FROM two
----
CREATE VIEW
CREATE VIEW
CREATE VIEW

SELECT * FROM one
----
ERROR 42P17: infinite recursion detected in rules for relation "one"

DROP VIEW one CASCADE
----
NOTICE: drop cascades to view two
DROP VIEW

-- differs: Quorate prints the definition in another form with the same meaning.
CREATE RECURSIVE VIEW upto (n) AS VALUES (1) UNION ALL SELECT n + 1 FROM upto WHERE n < 3; CREATE VIEW pair (a, b) AS VALUES (1, 'x'); SELECT * FROM upto, pair; SELECT pg_get_viewdef('pair')
----
CREATE VIEW
CREATE VIEW
n | a | b
1 | 1 | x
2 | 1 | x
3 | 1 | x
SELECT 3
pg_get_viewdef
 SELECT pair.a,
    pair.b
   FROM ( VALUES (1,'x'::text)) pair(a, b);
SELECT 1
---- PostgreSQL
CREATE VIEW
CREATE VIEW
n | a | b  [23, 23, 25]
1 | 1 | x
2 | 1 | x
3 | 1 | x
SELECT 3
pg_get_viewdef  [25]
 SELECT "*VALUES*".column1 AS a,
    "*VALUES*".column2 AS b
   FROM (VALUES (1,'x'::text)) "*VALUES*";
SELECT 1

-- Rows are changed through a view of one table.
ALTER VIEW cheap ALTER label SET DEFAULT 'from view'; INSERT INTO cheap (id, price) VALUES (4, 3) RETURNING *
----
ALTER VIEW
id | label | price | shop | twice
4 | from view | 3.00 | NULL | 6.00
INSERT 0 1

UPDATE cheap SET price = price + 1 WHERE twice > 5 RETURNING id, twice
----
id | twice
3 | 10.00
4 | 8.00
UPDATE 2

INSERT INTO cheap AS c VALUES (1, 'nib', 1) ON CONFLICT (id) DO UPDATE SET label = excluded.label, price = c.twice + excluded.twice RETURNING *
----
id | label | price | shop | twice
1 | nib | 6.00 | 1 | 12.00
INSERT 0 1

DELETE FROM cheap WHERE id IN (2, 4) RETURNING label; SELECT * FROM item ORDER BY id
----
label
from view
DELETE 1
id | name | price | shop
1 | nib | 6.00 | 1
2 | ink | 15.00 | 1
3 | pad | 5.00 | 2
SELECT 3

UPDATE cheap SET twice = 1
----
ERROR 0A000: cannot update column "twice" of view "cheap"
POSITION: 18
DETAIL: View columns that are not columns of their base relation are not updatable.

INSERT INTO cheap VALUES (9, 'x', 1, 1, 2)
----
ERROR 0A000: cannot insert into column "twice" of view "cheap"
POSITION: 41
DETAIL: View columns that are not columns of their base relation are not updatable.

DELETE FROM upto
----
ERROR 55000: cannot delete from view "upto"
DETAIL: Views containing WITH are not automatically updatable.
HINT: Change the tables below it.

TRUNCATE cheap
----
ERROR 42809: "cheap" is not a table
POSITION: 10

CREATE INDEX ON cheap (id)
----
ERROR 42809: cannot create index on relation "cheap"
POSITION: 17

-- CHECK OPTION: LOCAL looks at the view's own condition, CASCADED at those below it too.
CREATE VIEW near AS SELECT id, price, shop FROM cheap WHERE shop = 1 WITH LOCAL CHECK OPTION; INSERT INTO near VALUES (5, 50, 1)
----
CREATE VIEW
INSERT 0 1

UPDATE near SET shop = NULL
----
ERROR 44000: new row violates check option for view "near"
DETAIL: Failing row contains (1, nib, 6.00, null).

ALTER VIEW near SET (check_option = cascaded)
----
ALTER VIEW

INSERT INTO near VALUES (6, 50, 1)
----
ERROR 44000: new row violates check option for view "cheap"
DETAIL: Failing row contains (6, from view, 50.00, 1).

CREATE TABLE open (shop int); INSERT INTO open VALUES (1); CREATE VIEW sold AS SELECT id, twice, price, shop FROM cheap c WHERE EXISTS (SELECT FROM open WHERE open.shop = c.shop AND c.twice > 0) AND shop IN (TABLE open) WITH CHECK OPTION; INSERT INTO sold (id, price, shop) VALUES (8, 1, 1); UPDATE sold SET price = 2 WHERE id = 8; DELETE FROM sold WHERE id = 8
----
CREATE TABLE
INSERT 0 1
CREATE VIEW
INSERT 0 1
UPDATE 1
DELETE 1

INSERT INTO sold (id, price, shop) VALUES (8, 1, 1), (9, 1, 2)
----
ERROR 44000: new row violates check option for view "sold"
DETAIL: Failing row contains (9, from view, 1.00, 2).

UPDATE sold SET price = 0
----
ERROR 44000: new row violates check option for view "sold"
DETAIL: Failing row contains (1, nib, 0.00, 1).

CREATE VIEW sums AS SELECT sum(price) FROM item WITH CHECK OPTION
----
ERROR 0A000: WITH CHECK OPTION is supported only on automatically updatable views
HINT: Views that return aggregate functions are not automatically updatable.

SELECT table_name, check_option, is_updatable FROM information_schema.views WHERE table_schema = 'public' ORDER BY 1; SELECT column_name, is_updatable FROM information_schema.columns WHERE table_name = 'cheap' ORDER BY ordinal_position; SELECT relkind, reloptions FROM pg_class WHERE relname = 'near'
----
table_name | check_option | is_updatable
cheap | NONE | YES
near | CASCADED | YES
pair | NONE | NO
sold | CASCADED | YES
upto | NONE | NO
SELECT 5
column_name | is_updatable
id | YES
label | YES
price | YES
shop | YES
twice | NO
SELECT 5
relkind | reloptions
v | {check_option=cascaded}
SELECT 1

-- The owner needs the rights on the table, and the reader those on the view.
CREATE ROLE views_owner; CREATE ROLE views_reader; GRANT SELECT, UPDATE (price) ON cheap TO views_reader; ALTER VIEW cheap OWNER TO views_owner
----
CREATE ROLE
CREATE ROLE
GRANT
ALTER VIEW

SELECT count(*) FROM cheap
----
ERROR 42501: permission denied for table item

GRANT SELECT ON item TO views_owner; SET ROLE views_reader; SELECT count(*) FROM cheap
----
GRANT
SET
count
2
SELECT 1

SELECT count(*) FROM item
----
ERROR 42501: permission denied for table item

UPDATE cheap SET price = 1
----
ERROR 42501: permission denied for table item

SELECT id FROM cheap FOR UPDATE OF cheap
----
ERROR 42501: permission denied for table item

RESET ROLE; GRANT UPDATE ON item TO views_owner; SET ROLE views_reader; UPDATE cheap SET price = 1 WHERE id = 1; SELECT id FROM cheap WHERE id = 1 FOR UPDATE OF cheap
----
RESET
GRANT
SET
UPDATE 1
id
1
SELECT 1

UPDATE cheap SET label = 'x'
----
ERROR 42501: permission denied for view cheap

UPDATE cheap SET price = (SELECT max(price) FROM item)
----
ERROR 42501: permission denied for table item

RESET ROLE; ALTER VIEW cheap SET (security_invoker); SET ROLE views_reader
----
RESET
ALTER VIEW
SET

SELECT count(*) FROM cheap
----
ERROR 42501: permission denied for table item

RESET ROLE
----
RESET

-- No condition of the reader sees a row that a security barrier hides.
CREATE VIEW fenced WITH (security_barrier) AS SELECT id, price FROM item WHERE name <> 'ink'; SELECT id FROM fenced WHERE 1 / (price - 15) < 1 ORDER BY 1; DELETE FROM fenced WHERE 1 / (price - 15) > 1
----
CREATE VIEW
id
1
3
5
SELECT 3
DELETE 0

-- A materialized view keeps its rows until REFRESH.
CREATE MATERIALIZED VIEW by_shop AS SELECT shop, count(*) AS items FROM item GROUP BY shop WITH NO DATA; CREATE VIEW over AS SELECT * FROM by_shop
----
CREATE MATERIALIZED VIEW
CREATE VIEW

SELECT * FROM over
----
ERROR 55000: materialized view "by_shop" has not been populated
HINT: Use the REFRESH MATERIALIZED VIEW command.

REFRESH MATERIALIZED VIEW by_shop; INSERT INTO item VALUES (7, 'cap', 1, 2); SELECT * FROM by_shop ORDER BY 1
----
REFRESH MATERIALIZED VIEW
INSERT 0 1
shop | items
1 | 3
2 | 1
SELECT 2

REFRESH MATERIALIZED VIEW CONCURRENTLY by_shop
----
ERROR 55000: cannot refresh materialized view "public.by_shop" concurrently
HINT: Create a unique index with no WHERE clause on one or more columns of the materialized view.

CREATE UNIQUE INDEX ON by_shop (shop); REFRESH MATERIALIZED VIEW CONCURRENTLY by_shop; SELECT * FROM by_shop WHERE shop = 2
----
CREATE INDEX
REFRESH MATERIALIZED VIEW
shop | items
2 | 2
SELECT 1

BEGIN; DELETE FROM item; REFRESH MATERIALIZED VIEW by_shop; SELECT count(*) FROM by_shop; ROLLBACK; SELECT count(*) FROM by_shop
----
BEGIN
DELETE 5
REFRESH MATERIALIZED VIEW
count
0
SELECT 1
ROLLBACK
count
2
SELECT 1

DELETE FROM by_shop
----
ERROR 42809: cannot change materialized view "by_shop"
POSITION: 13

SELECT matviewname, hasindexes, ispopulated FROM pg_matviews
----
matviewname | hasindexes | ispopulated
by_shop | t | t
SELECT 1

SELECT DISTINCT r.ev_class::regclass::text FROM pg_depend d JOIN pg_rewrite r ON r.oid = d.objid WHERE d.refobjid = 'item'::regclass ORDER BY 1
----
ev_class
by_shop
cheap
fenced
SELECT 3

DROP MATERIALIZED VIEW by_shop
----
ERROR 2BP01: cannot drop materialized view by_shop because other objects depend on it
DETAIL: view over depends on materialized view by_shop
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TABLE item CASCADE; DROP ROLE views_owner, views_reader
----
NOTICE: drop cascades to 6 other objects
DROP TABLE
DROP ROLE

-- A view that groups by a primary key needs it.
CREATE TABLE a (id int PRIMARY KEY, name varchar(9), at date); CREATE TABLE b (id int, a int, n numeric); CREATE VIEW keyed AS SELECT a.id, name FROM a GROUP BY a.id
----
CREATE TABLE
CREATE TABLE
CREATE VIEW

ALTER TABLE a DROP CONSTRAINT a_pkey
----
ERROR 2BP01: cannot drop constraint a_pkey on table a because other objects depend on it
DETAIL: view keyed depends on index a_pkey
HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- differs: In Quorate the view itself depends on the key, in PostgreSQL its rule.
SELECT refobjid = (SELECT oid FROM pg_constraint WHERE conname = 'a_pkey') AS on_key FROM pg_depend WHERE objid = 'keyed'::regclass AND refclassid = 'pg_constraint'::regclass
----
on_key
t
SELECT 1
---- PostgreSQL
on_key  [16]
SELECT 0

-- Queries are laid out as PostgreSQL lays them out.
CREATE VIEW s1 AS SELECT DISTINCT name, count(*), max(name) AS top, string_agg(DISTINCT name, ',' ORDER BY name DESC) FILTER (WHERE b.n > 0), CASE WHEN sum(b.n) > 1 THEN 'NULL' END AS word FROM a JOIN b USING (id) LEFT JOIN b c ON c.a = a.id AND at > '2020-01-02', generate_series(1, 3) g WHERE name LIKE 'x%' GROUP BY 1 HAVING count(*) > 1 ORDER BY 2 DESC, name LIMIT 5 OFFSET 1
----
CREATE VIEW

CREATE VIEW s2 AS SELECT id, (SELECT max(id) FROM a) + 1 AS next, rank() OVER (PARTITION BY name ORDER BY at ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) FROM a WHERE id IN (SELECT a FROM b) AND NOT EXISTS (SELECT 1 FROM b WHERE b.id = a.id)
----
CREATE VIEW

CREATE VIEW s3 (x, y) AS WITH w AS (SELECT * FROM b) SELECT id, 'one' FROM w UNION ALL SELECT s.id, NULL FROM (SELECT id FROM a) s UNION (SELECT k, v FROM (VALUES (1, 'a')) t (k, v) LIMIT 1) ORDER BY 1
----
CREATE VIEW

CREATE VIEW s4 AS WITH RECURSIVE r (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r WHERE n < 3) SELECT n, u, ARRAY(SELECT id FROM a) FROM r, unnest(ARRAY[n]) u
----
CREATE VIEW

SELECT pg_get_viewdef('s1'); SELECT pg_get_viewdef('s1', true)
----
pg_get_viewdef
 SELECT DISTINCT a.name,
    count(*) AS count,
    max((a.name)::text) AS top,
    string_agg(DISTINCT (a.name)::text, ','::text ORDER BY (a.name)::text DESC) FILTER (WHERE (b.n > (0)::numeric)) AS string_agg,
        CASE
            WHEN (sum(b.n) > (1)::numeric) THEN 'NULL'::text
            ELSE NULL::text
        END AS word
   FROM ((a
     JOIN b USING (id))
     LEFT JOIN b c ON (((c.a = a.id) AND (a.at > '2020-01-02'::date)))),
    generate_series(1, 3) g(g)
  WHERE ((a.name)::text ~~ 'x%'::text)
  GROUP BY a.name
 HAVING (count(*) > 1)
  ORDER BY (count(*)) DESC, a.name
 OFFSET 1
 LIMIT 5;
SELECT 1
pg_get_viewdef
 SELECT DISTINCT a.name,
    count(*) AS count,
    max(a.name::text) AS top,
    string_agg(DISTINCT a.name::text, ','::text ORDER BY (a.name::text) DESC) FILTER (WHERE b.n > 0::numeric) AS string_agg,
        CASE
            WHEN sum(b.n) > 1::numeric THEN 'NULL'::text
            ELSE NULL::text
        END AS word
   FROM a
     JOIN b USING (id)
     LEFT JOIN b c ON c.a = a.id AND a.at > '2020-01-02'::date,
    generate_series(1, 3) g(g)
  WHERE a.name::text ~~ 'x%'::text
  GROUP BY a.name
 HAVING count(*) > 1
  ORDER BY (count(*)) DESC, a.name
 OFFSET 1
 LIMIT 5;
SELECT 1

SELECT pg_get_viewdef('s2'); SELECT pg_get_viewdef('s2', true)
----
pg_get_viewdef
 SELECT a.id,
    (( SELECT max(a_1.id) AS max
           FROM a a_1) + 1) AS next,
    rank() OVER (PARTITION BY a.name ORDER BY a.at ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) AS rank
   FROM a
  WHERE ((a.id IN ( SELECT b.a
           FROM b)) AND (NOT (EXISTS ( SELECT 1
           FROM b
          WHERE (b.id = a.id)))));
SELECT 1
pg_get_viewdef
 SELECT a.id,
    (( SELECT max(a_1.id) AS max
           FROM a a_1)) + 1 AS next,
    rank() OVER (PARTITION BY a.name ORDER BY a.at ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) AS rank
   FROM a
  WHERE (a.id IN ( SELECT b.a
           FROM b)) AND NOT (EXISTS ( SELECT 1
           FROM b
          WHERE b.id = a.id));
SELECT 1

SELECT pg_get_viewdef('s3'); SELECT pg_get_viewdef('s4', true)
----
pg_get_viewdef
 WITH w AS (
         SELECT b.id,
            b.a,
            b.n
           FROM b
        )
(
         SELECT w.id AS x,
            'one'::text AS y
           FROM w
        UNION ALL
         SELECT s.id AS x,
            NULL::text AS y
           FROM ( SELECT a.id
                   FROM a) s
) UNION
( SELECT t.k AS x,
    t.v AS y
   FROM ( VALUES (1,'a'::text)) t(k, v)
 LIMIT 1)
  ORDER BY 1;
SELECT 1
pg_get_viewdef
 WITH RECURSIVE r(n) AS (
         VALUES (1)
        UNION ALL
         SELECT r_1.n + 1
           FROM r r_1
          WHERE r_1.n < 3
        )
 SELECT r.n,
    u.u,
    ARRAY( SELECT a.id
           FROM a) AS "array"
   FROM r,
    LATERAL unnest(ARRAY[r.n]) u(u);
SELECT 1

-- An INSERT cannot store the default of a computed column, also of a view further down.
CREATE TABLE word (id int, spelling text); CREATE VIEW loud AS SELECT id, upper(spelling) AS shout FROM word;
CREATE VIEW loud_id AS SELECT id FROM loud; ALTER VIEW loud ALTER shout SET DEFAULT 'HEY'
----
CREATE TABLE
CREATE VIEW
CREATE VIEW
ALTER VIEW

INSERT INTO loud_id VALUES (1)
----
ERROR 0A000: cannot insert into column "shout" of view "loud"
DETAIL: View columns that are not columns of their base relation are not updatable.

-- The default of a domain is that of a view's column, so it goes before the table's and that of a view further down.
CREATE DOMAIN grade AS int DEFAULT 4; CREATE TABLE mark (id int, grade grade DEFAULT 1); CREATE VIEW graded AS SELECT * FROM mark;
ALTER VIEW graded ALTER grade SET DEFAULT 2; CREATE VIEW regraded AS SELECT * FROM graded; CREATE VIEW ungraded AS SELECT id FROM mark
----
CREATE DOMAIN
CREATE TABLE
CREATE VIEW
ALTER VIEW
CREATE VIEW
CREATE VIEW

INSERT INTO ungraded VALUES (1); INSERT INTO graded VALUES (2); INSERT INTO regraded VALUES (3); INSERT INTO regraded VALUES (4, DEFAULT), (5, 0);
UPDATE regraded SET grade = DEFAULT WHERE id = 5; ALTER DOMAIN grade DROP DEFAULT; INSERT INTO regraded VALUES (6); SELECT * FROM mark ORDER BY id
----
INSERT 0 1
INSERT 0 1
INSERT 0 1
INSERT 0 2
UPDATE 1
ALTER DOMAIN
INSERT 0 1
id | grade
1 | 1
2 | 2
3 | 4
4 | 4
5 | 4
6 | 2
SELECT 6

-- NULL is no default of a domain, nor of one that is made from it.
ALTER DOMAIN grade SET DEFAULT NULL; CREATE DOMAIN rank AS grade; ALTER TABLE mark ADD rank rank DEFAULT 7; CREATE VIEW ranked AS SELECT * FROM mark;
INSERT INTO ranked VALUES (7) RETURNING *; ALTER DOMAIN grade SET DEFAULT CAST(NULL AS int); INSERT INTO ranked VALUES (8) RETURNING *
----
ALTER DOMAIN
CREATE DOMAIN
ALTER TABLE
CREATE VIEW
id | grade | rank
7 | 1 | 7
INSERT 0 1
ALTER DOMAIN
id | grade | rank
8 | 1 | 7
INSERT 0 1

-- Nor is it one of a view's column, unless it needs a conversion. It does not outlast a change of the type.
CREATE TYPE tone AS ENUM ('soft'); CREATE DOMAIN weight AS double precision DEFAULT (NULL::double precision); CREATE DOMAIN span AS bigint DEFAULT NULL::int;
CREATE TABLE parcel (n int DEFAULT 5, tone tone DEFAULT 'soft', weight weight DEFAULT 2, span span DEFAULT 3, tags text[] DEFAULT NULL::text[]);
CREATE VIEW parcels AS SELECT * FROM parcel; ALTER VIEW parcels ALTER n SET DEFAULT NULL; ALTER VIEW parcels ALTER tone SET DEFAULT NULL::tone;
INSERT INTO parcels DEFAULT VALUES RETURNING *
----
CREATE TYPE
CREATE DOMAIN
CREATE DOMAIN
CREATE TABLE
CREATE VIEW
ALTER VIEW
ALTER VIEW
n | tone | weight | span | tags
5 | soft | 2 | NULL | NULL
INSERT 0 1

DROP VIEW parcels; ALTER TABLE parcel ALTER tags TYPE int USING 1, ADD empty int GENERATED ALWAYS AS (NULL) STORED;
SELECT attname, atthasdef FROM pg_attribute WHERE attrelid = 'parcel'::regclass AND attnum > 4 ORDER BY attnum
----
DROP VIEW
ALTER TABLE
attname | atthasdef
tags | f
empty | t
SELECT 2

-- A column that is shown twice takes one value.
CREATE VIEW doubled AS SELECT n, n AS again FROM parcel
----
CREATE VIEW

INSERT INTO doubled (n, again) VALUES (1, 2)
----
ERROR 42601: multiple assignments to same column "n"
POSITION: 25

INSERT INTO doubled (n, again, again) VALUES (1, 2, 3)
----
ERROR 42701: column "again" specified more than once
POSITION: 32

-- NULL as the default of a view's column hides the table's from an UPDATE alone.
CREATE TABLE seven (h int DEFAULT 7); CREATE VIEW of_seven AS TABLE seven; ALTER VIEW of_seven ALTER h SET DEFAULT NULL; INSERT INTO of_seven DEFAULT VALUES RETURNING h; UPDATE of_seven SET h = DEFAULT RETURNING h IS NULL AS is_null
----
CREATE TABLE
CREATE VIEW
ALTER VIEW
h
7
INSERT 0 1
is_null
t
UPDATE 1
