-- Clauses of queries that sqlparser lacks, and that ORMs write.
CREATE TABLE sale (id int PRIMARY KEY, shop int, net int, facts jsonb, tags text[]);
INSERT INTO sale VALUES (1, 1, 10, '{"a": 1}', '{x}'), (2, 1, 10, '{"b": 2}', '{y,z}'), (3, 1, 30, '{"a": 1, "b": 2}', '{}'),
(4, 2, 40, NULL, NULL), (5, 2, NULL, '{}', '{z}')
----
CREATE TABLE
INSERT 0 5

-- FETCH takes an expression, and may follow a lock.
SELECT id FROM sale ORDER BY id OFFSET (1) ROWS FETCH FIRST (1 + 1) ROWS ONLY;
SELECT shop FROM sale ORDER BY shop FETCH NEXT (2 - 1) ROW WITH TIES;
SELECT id FROM sale ORDER BY id FOR UPDATE FETCH FIRST ROW ONLY
----
id
2
3
SELECT 2
shop
1
1
1
SELECT 3
id
1
SELECT 1

CREATE VIEW firsts AS SELECT shop FROM sale ORDER BY shop FETCH FIRST (0 + 1) ROWS WITH TIES;
CREATE VIEW pair AS SELECT id FROM sale ORDER BY id FETCH FIRST (1 + 1) ROWS ONLY;
SELECT (SELECT count(*) FROM firsts) AS firsts, (SELECT count(*) FROM pair) AS pair
----
CREATE VIEW
CREATE VIEW
firsts | pair
3 | 2
SELECT 1

SELECT a.id FROM sale a JOIN sale b USING (id) JOIN sale c USING (id) WHERE id = 1 FOR NO KEY UPDATE OF a, b NOWAIT FOR SHARE OF c
----
id
1
SELECT 1

SELECT a.id FROM sale a FOR UPDATE OF a, b
----
ERROR 42P01: relation "b" in FOR UPDATE clause not found in FROM clause
POSITION: 39

-- These words end a select list, and those of other databases are labels.
CREATE TABLE seen (id int PRIMARY KEY, hits int);
INSERT INTO seen SELECT 1, 1 ON CONFLICT DO NOTHING;
INSERT INTO seen SELECT unnest(ARRAY[1, 2]), unnest(ARRAY[5, 6]) ON CONFLICT (id) DO UPDATE SET hits = seen.hits + excluded.hits;
SELECT * FROM seen ORDER BY id
----
CREATE TABLE
INSERT 0 1
INSERT 0 2
id | hits
1 | 6
2 | 6
SELECT 2

SELECT rank() OVER w WINDOW w AS (); SELECT 1 FOR UPDATE; SELECT anti.id xor, semi.id regexp FROM seen anti JOIN seen semi USING (id) ORDER BY 1
----
rank
1
SELECT 1
?column?
1
SELECT 1
xor | regexp
1 | 1
2 | 2
SELECT 2

-- A parameter in the select list has the type of its column.
PREPARE put AS INSERT INTO sale SELECT $1, $2, 0, $3, $4 WHERE NOT EXISTS (SELECT FROM sale WHERE id = 6) LIMIT 1;
SELECT parameter_types FROM pg_prepared_statements WHERE name = 'put'
----
PREPARE
parameter_types
{integer,integer,jsonb,text[]}
SELECT 1

BEGIN; EXECUTE put (6, 3, '{"c": 3}', '{q}'); SELECT facts, tags FROM sale WHERE id = 6; ROLLBACK
----
BEGIN
INSERT 0 1
facts | tags
{"c": 3} | {q}
SELECT 1
ROLLBACK

SELECT count(*) FROM seen a JOIN seen b CROSS JOIN seen c ON a.id = b.id; SELECT tags[id & 1] FROM sale ORDER BY id
----
count
4
SELECT 1
tags
x
NULL
NULL
NULL
z
SELECT 5

-- Grouping sets.
SELECT shop, net, count(*) FROM sale GROUP BY DISTINCT ROLLUP (shop, net), ROLLUP (shop) ORDER BY 1, 2, 3
----
shop | net | count
1 | 10 | 2
1 | 30 | 1
1 | NULL | 3
2 | 40 | 1
2 | NULL | 1
2 | NULL | 2
NULL | NULL | 5
SELECT 7

SELECT shop, net FROM sale GROUP BY DISTINCT (shop, net) ORDER BY 1, 2
----
shop | net
1 | 10
1 | 30
2 | 40
2 | NULL
SELECT 4

SELECT (net + shop) / 20 AS part, count(*) FROM sale GROUP BY CUBE ((net + shop) / 20) ORDER BY 1, 2
----
part | count
0 | 2
1 | 1
2 | 1
NULL | 1
NULL | 5
SELECT 5

SELECT (shop)::text, count(*) FROM sale GROUP BY GROUPING SETS ((shop)::text, GROUPING SETS ((), ROLLUP ((shop)::text))) ORDER BY 1, 2
----
shop | count
1 | 3
1 | 3
2 | 2
2 | 2
NULL | 5
NULL | 5
SELECT 6

-- ANY and ALL take any operator. An empty array decides, and a NULL does not.
SELECT id, facts @> ANY (ARRAY['{"a": 1}', '{"c": 2}']::jsonb[]) AS some, facts ? ALL ('{a,b}') AS every, facts ? ANY (tags || 'a'::text) AS own,
    facts ? ALL (tags) AS tagged, facts ? ANY (ARRAY[NULL, 'b']) AS unknown, facts ? ANY (NULL::text[]) AS none
FROM sale ORDER BY id
----
id | some | every | own | tagged | unknown | none
1 | t | f | t | f | NULL | NULL
2 | f | f | f | f | t | NULL
3 | t | t | t | t | t | NULL
4 | NULL | NULL | NULL | NULL | NULL | NULL
5 | f | f | f | f | NULL | NULL
SELECT 5

SELECT id FROM sale s WHERE tags && ANY (SELECT tags FROM sale o WHERE o.id <> s.id) ORDER BY id
----
id
2
5
SELECT 2

SELECT shop, array_agg(id) @> ALL (SELECT ARRAY[id] FROM seen) AS has, ARRAY[shop] OPERATOR(pg_catalog.<@) ANY (VALUES (ARRAY[2, 3])) AS within
FROM sale GROUP BY shop ORDER BY shop
----
shop | has | within
1 | t | f
2 | f | t
SELECT 2

SELECT 'ab' LIKE ALL (SELECT 'a' || x FROM unnest('{%,_}'::text[]) x) AS every, 'ab' NOT ILIKE ALL (WITH w AS (SELECT 'A%') TABLE w) AS none;
CREATE VIEW unlike AS SELECT id FROM sale WHERE id::text NOT LIKE ALL (SELECT id::text FROM seen); SELECT * FROM unlike ORDER BY id
----
every | none
t | f
SELECT 1
CREATE VIEW
id
3
4
5
SELECT 3

SELECT 1 + ANY (ARRAY[1])
----
ERROR 42809: ANY and ALL need an operator that gives a boolean
POSITION: 8

SELECT facts @> ANY (facts) FROM sale
----
ERROR 42809: op ANY/ALL (array) requires array on right side
POSITION: 22

CREATE TABLE host (address inet CHECK (address <<= ANY ('{10.0.0.0/8,192.168.0.0/16}'))); INSERT INTO host VALUES ('10.1.1.1');
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'host'::regclass
----
CREATE TABLE
INSERT 0 1
pg_get_constraintdef
CHECK ((address <<= ANY ('{10.0.0.0/8,192.168.0.0/16}'::inet[])))
SELECT 1

INSERT INTO host VALUES ('11.1.1.1')
----
ERROR 23514: new row for relation "host" violates check constraint "host_address_check"
DETAIL: Failing row contains (11.1.1.1).

CREATE VIEW keyed AS SELECT id FROM sale WHERE facts ? ANY ('{a,c}') AND tags <@ ALL (SELECT ARRAY['x']); SELECT * FROM keyed ORDER BY id;
SELECT pg_get_viewdef('keyed')
----
CREATE VIEW
id
1
3
SELECT 2
pg_get_viewdef
 SELECT sale.id
   FROM sale
  WHERE ((sale.facts ? ANY ('{a,c}'::text[])) AND (sale.tags <@ ALL ( SELECT ARRAY['x'::text] AS "array")));
SELECT 1

SELECT OPERATOR(pg_catalog.-) 1 + 2 AS minus, '{"a": 1}'::jsonb OPERATOR(pg_catalog.@>) '{}' AS contains
----
minus | contains
-3 | t
SELECT 1

SELECT @> 1
----
ERROR 42883: operator does not exist: @> integer
POSITION: 8

-- EXCLUDE in a frame.
SELECT id, array_agg(id) OVER (ORDER BY id ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING EXCLUDE CURRENT ROW) AS near,
    sum(net) OVER (w RANGE BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING EXCLUDE GROUP) AS others,
    sum(net) OVER (w GROUPS 1 PRECEDING EXCLUDE TIES) AS untied, count(*) OVER (w ROWS 0 PRECEDING EXCLUDE NO OTHERS) AS own,
    first_value(net) OVER x AS first, last_value(net) OVER x AS last, nth_value(net, 2) OVER x AS second
FROM sale WINDOW w AS (PARTITION BY shop ORDER BY net), x AS (ORDER BY net GROUPS BETWEEN CURRENT ROW AND 2 FOLLOWING EXCLUDE GROUP) ORDER BY id
----
id | near | others | untied | own | first | last | second
1 | {2} | 30 | 10 | 1 | 30 | 40 | 40
2 | {1,3} | 30 | 10 | 1 | 30 | 40 | 40
3 | {2,4} | 20 | 50 | 1 | 40 | NULL | NULL
4 | {3,5} | NULL | 40 | 1 | NULL | NULL | NULL
5 | {4} | 40 | 40 | 1 | NULL | NULL | NULL
SELECT 5

-- Long frames, frames that lack the current row, and a view.
CREATE VIEW around AS SELECT i, string_agg(i::text, ',') OVER (ORDER BY i / 7, i ROWS BETWEEN 30 PRECEDING AND 25 FOLLOWING EXCLUDE CURRENT ROW) AS a,
    sum(i) OVER (PARTITION BY i % 2 ORDER BY i / 7 RANGE BETWEEN 9 PRECEDING AND 9 FOLLOWING EXCLUDE TIES) AS b,
    max(i) OVER (ORDER BY i / 7 GROUPS BETWEEN 1 FOLLOWING AND 5 FOLLOWING EXCLUDE TIES) AS c,
    avg(i) FILTER (WHERE i > 9) OVER (ORDER BY i / 7 RANGE UNBOUNDED PRECEDING EXCLUDE GROUP) AS d
FROM generate_series(1, 300) i;
SELECT md5(string_agg(around::text, '' ORDER BY i)), pg_get_viewdef('around') ~ 'EXCLUDE TIES' AS shown FROM around
----
CREATE VIEW
md5 | shown
de22c72c56c4fddd39523d0a06949d74 | t
SELECT 1

-- TABLESAMPLE.
CREATE TABLE many (id int PRIMARY KEY, secret int); INSERT INTO many SELECT i, i FROM generate_series(1, 2000) i;
SELECT (SELECT count(*) FROM many TABLESAMPLE SYSTEM (100)) AS every, (SELECT count(*) FROM many m TABLESAMPLE BERNOULLI (0)) AS none,
    (SELECT count(*) BETWEEN 300 AND 700 FROM many TABLESAMPLE BERNOULLI (25)) AS quarter,
    (SELECT count(*) BETWEEN 400 AND 600 FROM ONLY many AS m (n) TABLESAMPLE BERNOULLI (20 + 5) REPEATABLE (0.5 * 3)) AS seeded
----
CREATE TABLE
INSERT 0 2000
every | none | quarter | seeded
2000 | 0 | t | t
SELECT 1

-- A seed gives one sample, whatever the plan, and another seed one that is unrelated.
SELECT count(*) FILTER (WHERE a.id IS NULL OR b.id IS NULL) AS different FROM many a TABLESAMPLE BERNOULLI (50) REPEATABLE (1)
FULL JOIN many b TABLESAMPLE BERNOULLI (50) REPEATABLE (1) USING (id);
SELECT count(*) BETWEEN 400 AND 600 AS shared FROM many a TABLESAMPLE BERNOULLI (50) REPEATABLE (1)
JOIN many b TABLESAMPLE BERNOULLI (50) REPEATABLE (2) USING (id)
----
different
0
SELECT 1
shared
t
SELECT 1

SELECT count(*) FROM (SELECT FROM many TABLESAMPLE SYSTEM (100) REPEATABLE (random()) OFFSET 1990) s;
SELECT share, n FROM (VALUES (0), (100)) v (share), LATERAL (SELECT count(*) FROM many TABLESAMPLE BERNOULLI (share)) s (n) ORDER BY 1;
SELECT id FROM many TABLESAMPLE SYSTEM (100) WHERE id = 7 FOR UPDATE
----
count
10
SELECT 1
share | n
0 | 0
100 | 2000
SELECT 2
id
7
SELECT 1

CREATE VIEW some_rows AS SELECT id FROM many TABLESAMPLE BERNOULLI (10) REPEATABLE (7); ALTER TABLE many RENAME TO lots;
SELECT count(*) = (SELECT count(*) FROM lots TABLESAMPLE BERNOULLI (10) REPEATABLE (7)) AS same,
    pg_get_viewdef('some_rows') ~* 'TABLESAMPLE bernoulli' AS shown FROM some_rows
----
CREATE VIEW
ALTER TABLE
same | shown
t | t
SELECT 1

CREATE TABLE parted (id int) PARTITION BY HASH (id); CREATE TABLE even PARTITION OF parted (PRIMARY KEY (id)) FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE odd PARTITION OF parted FOR VALUES WITH (MODULUS 2, REMAINDER 1); INSERT INTO parted SELECT id FROM lots;
SELECT count(*) BETWEEN 850 AND 1150 AS half FROM parted TABLESAMPLE BERNOULLI (50) REPEATABLE (1);
SELECT count(*) BETWEEN 400 AND 600 AS half FROM odd TABLESAMPLE BERNOULLI (50) REPEATABLE (1)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2000
half
t
SELECT 1
half
t
SELECT 1

SELECT id FROM lots TABLESAMPLE SYSTEM (101)
----
ERROR 2202H: a sample takes a percentage from 0 to 100

SELECT id FROM lots TABLESAMPLE SYSTEM (NULL)
----
ERROR 2202H: a sample takes a percentage from 0 to 100

SELECT id FROM lots TABLESAMPLE SYSTEM (1) REPEATABLE (NULL)
----
ERROR 2202G: the seed of a sample must not be null

SELECT id FROM lots TABLESAMPLE guess (1)
----
ERROR 42704: tablesample method guess does not exist
POSITION: 33

SELECT id FROM some_rows TABLESAMPLE SYSTEM (1)
----
ERROR 0A000: TABLESAMPLE takes only tables and materialized views
POSITION: 16
HINT: Use WHERE random() < fraction.

WITH lots AS (TABLE lots) SELECT id FROM lots TABLESAMPLE SYSTEM (1)
----
ERROR 0A000: TABLESAMPLE takes only tables and materialized views
POSITION: 42
HINT: Use WHERE random() < fraction.

CREATE ROLE reader; GRANT SELECT (secret) ON lots TO reader; ALTER TABLE lots ENABLE ROW LEVEL SECURITY;
CREATE POLICY few ON lots USING (id <= 3); SET ROLE reader; SELECT secret FROM lots TABLESAMPLE BERNOULLI (100) ORDER BY 1
----
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY
SET
secret
1
2
3
SELECT 3

-- differs: The key of a row decides whether a seed chooses it, so REPEATABLE reads the key.
SELECT secret FROM lots TABLESAMPLE BERNOULLI (100) REPEATABLE (1) ORDER BY 1
----
ERROR 42501: permission denied for table lots
---- PostgreSQL
secret  [23]
1
2
3
SELECT 3

RESET ROLE; DROP OWNED BY reader; DROP ROLE reader
----
RESET
DROP OWNED
DROP ROLE

-- Words that change nothing.
CREATE TABLE plain (a int UNIQUE USING INDEX TABLESPACE pg_default, b text COMPRESSION pglz) USING heap;
CREATE INDEX ON plain (b) TABLESPACE "pg_default" WHERE a > 0; ALTER TABLE plain SET TABLESPACE pg_default
----
CREATE TABLE
CREATE INDEX
ALTER TABLE

BEGIN; SET LOCAL TRANSACTION READ ONLY; SHOW transaction_read_only; COMMIT; SELECT quote_ident('a$b')
----
BEGIN
SET
transaction_read_only
on
SHOW
COMMIT
quote_ident
"a$b"
SELECT 1

CREATE TYPE point2 AS (x int, y int); CREATE TYPE pin AS (at point2); SELECT (p).at.* FROM (SELECT ROW(ROW(1, 2))::pin AS p) s;
SELECT count(*) FROM (ROWS FROM (generate_series(1, 2), generate_series(1, 3)) a CROSS JOIN seen)
----
CREATE TYPE
CREATE TYPE
x | y
1 | 2
SELECT 1
count
6
SELECT 1

DELETE FROM some_rows
----
ERROR 55000: cannot delete from view "some_rows"
DETAIL: Views containing TABLESAMPLE are not automatically updatable.
HINT: Change the tables below it.

CREATE FUNCTION top(int) RETURNS int LANGUAGE sql RETURN $1 + 1; SELECT top(1)
----
CREATE FUNCTION
top
2
SELECT 1

-- differs: The rows of a partition with a key have no row id, and those of the other have no key.
SELECT count(DISTINCT (tableoid, ctid)) FROM parted
----
ERROR 0A000: ctid is not supported where only the partitions of a table have a primary key
POSITION: 34
HINT: Name the partition, or its key.
---- PostgreSQL
count  [20]
2000
SELECT 1

CREATE MATERIALIZED VIEW kept AS TABLE seen; SELECT count(DISTINCT ctid) FROM kept
----
SELECT 2
count
2
SELECT 1

-- The policy of SELECT applies to xmax.
CREATE ROLE writer; GRANT ALL ON seen TO writer; ALTER TABLE seen ENABLE ROW LEVEL SECURITY;
CREATE POLICY blind ON seen USING (false) WITH CHECK (true); SET ROLE writer; INSERT INTO seen VALUES (9) RETURNING xmax
----
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY
SET
ERROR 42501: new row violates row-level security policy for table "seen"

-- Equal rows of a partitioned table without a key are sampled one by one.
CREATE TABLE alike (n int) PARTITION BY LIST (n); CREATE TABLE all_alike PARTITION OF alike DEFAULT; INSERT INTO alike SELECT 1 FROM generate_series(1, 400);
SELECT count(*) BETWEEN 100 AND 300 AS half FROM alike TABLESAMPLE BERNOULLI (50) REPEATABLE (1)
----
CREATE TABLE
CREATE TABLE
INSERT 0 400
half
t
SELECT 1

SELECT n FROM alike TABLESAMPLE SYSTEM (DISTINCT 100)
----
ERROR 42601: tablesample method system is no aggregate
POSITION: 33

-- ALL and DISTINCT before keys that look like their operands.
SELECT count(*) FROM (SELECT FROM sale GROUP BY DISTINCT GROUPING SETS ((shop, net), (net, shop), (shop, shop), shop)) s;
SELECT count(*) FROM (SELECT FROM sale GROUP BY ALL GROUPING SETS (shop, shop)) s;
SELECT count(*) FROM (SELECT FROM sale GROUP BY DISTINCT ~shop) s
----
count
6
SELECT 1
count
4
SELECT 1
count
2
SELECT 1

-- The rows of an INSERT may begin with a parenthesis.
CREATE TABLE taken (n int DEFAULT CASE WHEN 'a' COLLATE "C" NOTNULL THEN 7 END);
INSERT INTO taken (WITH w AS (SELECT 1 AS n) SELECT n FROM w) EXCEPT SELECT 2; INSERT INTO taken ((VALUES (DEFAULT)));
INSERT INTO taken (VALUES (3), (2)) ORDER BY 1 LIMIT 1; INSERT INTO taken (WITH w AS (SELECT 4) TABLE w) LIMIT 1;
CREATE PROCEDURE take() LANGUAGE sql BEGIN ATOMIC INSERT INTO taken (VALUES (5)) UNION SELECT 6; END; CALL take();
SELECT n, sum(n) OVER (ORDER BY n ROWS '0'::int + 1 PRECEDING) AS two, sum(n) OVER (ORDER BY n RANGE '2' PRECEDING EXCLUDE CURRENT ROW) AS before FROM taken ORDER BY n
----
CREATE TABLE
INSERT 0 1
INSERT 0 1
INSERT 0 1
INSERT 0 1
CREATE PROCEDURE
CALL
n | two | before
1 | 1 | NULL
2 | 3 | 1
4 | 6 | 2
5 | 9 | 4
6 | 11 | 9
7 | 13 | 11
SELECT 6

-- Parameters may add a partial index to those that a target certainly means.
CREATE TABLE badge (name text, is_shown bool, rank int); CREATE UNIQUE INDEX ON badge (name) WHERE is_shown; CREATE UNIQUE INDEX ON badge (name) WHERE rank = 1;
INSERT INTO badge VALUES ('a', false, 1);
PREPARE award (int) AS INSERT INTO badge VALUES ('a', true, 1) ON CONFLICT (name) WHERE is_shown AND rank = $1 DO NOTHING; EXECUTE award (1)
----
CREATE TABLE
CREATE INDEX
CREATE INDEX
INSERT 0 1
PREPARE
INSERT 0 0

INSERT INTO badge VALUES ('a', true, 1) ON CONFLICT (name) WHERE is_shown AND rank = 1 DO NOTHING
----
INSERT 0 0

EXECUTE award (2)
----
ERROR 23505: duplicate key value violates unique constraint "badge_name_idx1"
DETAIL: Key (name)=(a) already exists.

-- Of two clauses that lock a table, the stronger one counts, and NOWAIT goes before waiting.
BEGIN; TABLE badge FOR UPDATE FOR KEY SHARE
----
BEGIN
name | is_shown | rank
a | f | 1
SELECT 1

b:
SELECT name FROM badge FOR SHARE NOWAIT FOR KEY SHARE
----
ERROR 55P03: could not obtain lock on row

a:
ROLLBACK
----
ROLLBACK
