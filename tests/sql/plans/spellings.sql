-- A condition reaches its index however it is spelled.
CREATE TABLE page (id int PRIMARY KEY, n int, path text, price numeric);
INSERT INTO page SELECT i, i % 300, 'u_' || i % 100 || '.' || i, i FROM generate_series(1, 900) i;
INSERT INTO page VALUES (-1, 0, 'a\b', 1.00), (-2, 0, 'ab', 0), (-3, 0, 'a%b', 0), (-4, 0, 'a', 0), (-5, 0, 'ba', 0);
CREATE INDEX ON page (path);
CREATE INDEX ON page (n, path);
ANALYZE page
----
CREATE TABLE
INSERT 0 900
INSERT 0 5
CREATE INDEX
CREATE INDEX
ANALYZE

-- An escaped wildcard belongs to the prefix.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT id FROM page WHERE path LIKE 'u!_77.' || '%' ESCAPE '!'
----
QUERY PLAN
Project
  ->  Index Only Scan using page_path_idx on page
        Index Cond: ((path >= 'u_77.'::text) AND (path < 'u_77/'::text))
        Filter: (path ~~ ('u!_77.'::text || '%'::text))
EXPLAIN

SELECT count(*) FROM page WHERE path LIKE 'u!_77.' || '%' ESCAPE '!'
----
count
9
SELECT 1

-- With another escape, or none, a backslash is an ordinary character.
SELECT (SELECT array_agg(path) FROM page WHERE path LIKE 'a\b%' ESCAPE '!'), (SELECT array_agg(path) FROM page WHERE path LIKE 'a\b%' ESCAPE ''),
(SELECT array_agg(path) FROM page WHERE path LIKE 'a\b%' ESCAPE '\'), (SELECT array_agg(path) FROM page WHERE path LIKE 'a%%_' ESCAPE '%')
----
array_agg | array_agg | array_agg | array_agg
{"a\\b"} | {"a\\b"} | {ab} | {a%b}
SELECT 1

SELECT count(*) FROM page WHERE path LIKE 'zz%' ESCAPE '!!'
----
ERROR 22025: invalid escape string
HINT: Escape string must be empty or one character.

-- An anchored regular expression has a prefix up to its first optional character, unless it has alternatives.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT id FROM page WHERE path ~ '^u_77\.1?'
----
QUERY PLAN
Project
  ->  Index Only Scan using page_path_idx on page
        Index Cond: ((path >= 'u_77.'::text) AND (path < 'u_77/'::text))
        Filter: (path ~ '^u_77\.1?'::text)
EXPLAIN

SELECT (SELECT count(*) FROM page WHERE path ~ '^ab?'), (SELECT count(*) FROM page WHERE path ~ '^ab{0,1}'),
(SELECT count(*) FROM page WHERE path ~ '^ab(?#none)*'), (SELECT count(*) FROM page WHERE path ~ '^ab|ba'),
(SELECT count(*) FROM page WHERE path ~ '^a\w'), (SELECT count(*) FROM page WHERE path ~ '^a\\b'), (SELECT count(*) FROM page WHERE path ^@ 'a%')
----
count | count | count | count | count | count | count
4 | 4 | 4 | 2 | 1 | 1 | 1
SELECT 1

-- The plan for one prefix does not serve another.
PREPARE below(text, text) AS SELECT count(*) FROM page WHERE path = $1 OR path LIKE $1 || '.%' ESCAPE $2
----
PREPARE

EXECUTE below('u_7', '_')
----
count
0
SELECT 1

EXECUTE below('u!_7', '!')
----
count
9
SELECT 1

EXECUTE below('u!_8', '!')
----
count
9
SELECT 1

EXECUTE below('a', '!')
----
count
1
SELECT 1

EXECUTE below('%', '!')
----
count
900
SELECT 1

-- Alternatives with prefixes are spans of one index, and overlapping ones repeat no row.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT id FROM page WHERE path = 'u_77' OR path LIKE 'u\_77.%'
----
QUERY PLAN
Append
  ->  Index Only Scan using page_path_idx on page
        Index Cond: (path = 'u_77'::text)
  ->  Project
        ->  Index Only Scan using page_path_idx on page
              Index Cond: ((path >= 'u_77.'::text) AND (path < 'u_77/'::text))
              Filter: ((path ~~ 'u\_77.%'::text) AND ((path = 'u_77'::text) IS NOT TRUE))
EXPLAIN

SELECT count(*) FROM page WHERE path = 'u_77.77' OR path LIKE 'u\_77.%' OR path LIKE 'u\_77.1%' OR path LIKE 'u\_77.%9'
----
count
9
SELECT 1

-- A long OR has a span for each alternative, or a scan for those of each index.
SELECT count(*) FROM page WHERE (n = 1 AND path = 'u_1.1') OR (n = 2 AND path = 'u_2.2') OR (n = 3 AND path = 'u_3.3') OR (n = 4 AND path = 'u_4.4') OR (n = 5 AND path = 'u_5.5') OR (n = 6 AND path = 'u_6.6') OR (n = 7 AND path = 'u_7.7') OR (n = 8 AND path = 'u_8.8') OR (n = 9 AND path = 'u_9.9') OR (n = 10 AND path = 'u_10.10') OR (n = 11 AND path = 'u_11.11') OR (n = 12 AND path = 'u_12.12') OR (n = 13 AND path = 'u_13.13') OR (n = 14 AND path = 'u_14.14') OR (n = 15 AND path = 'u_15.15') OR (n = 16 AND path = 'u_16.16') OR (n = 17 AND path = 'u_17.17') OR (n = 18 AND path = 'u_18.18') OR (n = 19 AND path = 'u_19.19') OR (n = 20 AND path = 'u_20.20') OR (n = 21 AND path = 'u_21.21') OR (n = 22 AND path = 'u_22.22') OR (n = 23 AND path = 'u_23.23') OR (n = 24 AND path = 'u_24.24') OR (n = 25 AND path = 'u_25.25') OR (n = 26 AND path = 'u_26.26') OR (n = 27 AND path = 'u_27.27') OR (n = 28 AND path = 'u_28.28') OR (n = 29 AND path = 'u_29.29') OR (n = 30 AND path = 'u_30.30') OR (n = 31 AND path = 'u_31.31') OR (n = 32 AND path = 'u_32.32') OR (n = 33 AND path = 'u_33.33') OR (n = 34 AND path = 'u_34.34') OR (n = 35 AND path = 'u_35.35') OR (n = 36 AND path = 'u_36.36') OR (n = 37 AND path = 'u_37.37') OR (n = 38 AND path = 'u_38.38') OR (n = 39 AND path = 'u_39.39') OR (n = 40 AND path = 'u_40.40')
----
count
40
SELECT 1

-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT id FROM page WHERE id = 1 OR n = 1 OR id = 2 OR n = 2 OR id = 3 OR n = 3 OR id = 4 OR n = 4 OR id = 5 OR n = 5 OR id = 6 OR n = 6 OR id = 7 OR n = 7 OR id = 8 OR n = 8 OR id = 9 OR n = 9 OR id = 10 OR n = 10
----
QUERY PLAN
Append
  ->  Index Scan using page_pkey on page
        Index Cond: ((id = 1) OR (id = 2) OR ... 8 more)
  ->  Index Only Scan using page_n_path_idx on page
        Index Cond: ((n = 1) OR (n = 2) OR ... 8 more)
        Filter: (((id = 1) OR (id = 2) OR (id = 3) OR (id = 4) OR (id = 5) OR (id = 6) OR (id = 7) OR (id = 8) OR (id = 9) OR (id = 10)) IS NOT TRUE)
EXPLAIN

SELECT count(*) FROM page WHERE id = 1 OR n = 1 OR id = 2 OR n = 2 OR id = 3 OR n = 3 OR id = 4 OR n = 4 OR id = 5 OR n = 5 OR id = 6 OR n = 6 OR id = 7 OR n = 7 OR id = 8 OR n = 8 OR id = 9 OR n = 9 OR id = 10 OR n = 10
----
count
30
SELECT 1

-- Conditions go into the branches of all set operations.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT * FROM (SELECT id, n FROM page UNION SELECT id, n + 1 FROM page EXCEPT SELECT id, 7 FROM page) s WHERE id = 7
----
QUERY PLAN
SetOp Except
  ->  SetOp Union
        ->  Index Scan using page_pkey on page
              Index Cond: (id = 7)
        ->  Project
              ->  Index Scan using page_pkey on page
                    Index Cond: (id = 7)
  ->  Project
        ->  Index Scan using page_pkey on page
              Index Cond: (id = 7)
EXPLAIN

SELECT * FROM (SELECT id, n FROM page UNION SELECT id, n + 1 FROM page EXCEPT SELECT id, 7 FROM page) s WHERE id = 7
----
id | n
7 | 8
SELECT 1

-- A condition stays above if it can tell equal rows apart, or if it would fail on a row that the operation removes.
SELECT * FROM (SELECT price FROM page WHERE id = 1 EXCEPT SELECT price FROM page WHERE id = -1) s WHERE price::text = '1'
----
price
SELECT 0

-- differs: PostgreSQL tests the condition in the branches of INTERSECT
SELECT * FROM (SELECT n FROM page INTERSECT SELECT id FROM page) s WHERE 10 / n > 4 ORDER BY 1
----
n
1
2
SELECT 2
---- PostgreSQL
ERROR 22012

SELECT * FROM (SELECT n FROM page EXCEPT SELECT 0) s WHERE 10 / n > 4 ORDER BY 1
----
n
1
2
SELECT 2

-- A subquery that reads no row is a key for groups too.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT * FROM (SELECT n, count(*) FROM page GROUP BY n) s WHERE n = (SELECT min(id) + 12 FROM page)
----
QUERY PLAN
HashAggregate
  Group Key: n
  ->  Index Only Scan using page_n_path_idx on page
        Index Cond: (n = (InitPlan 1))
        At Leaseholders: aggregate (if the scan is long)
InitPlan 1
  ->  Project
        ->  Aggregate
              ->  Limit
                    ->  Index Scan using page_pkey on page
                          Limit: 1
EXPLAIN

-- NOT MATERIALIZED gives each reference a plan of its own.
-- Quorate only: its own plan
EXPLAIN (COSTS OFF) WITH p AS NOT MATERIALIZED (SELECT * FROM page) SELECT a.path, b.path FROM p a, p b WHERE a.id = 5 AND b.id = 9
----
QUERY PLAN
Project
  ->  Nested Loop
        ->  Index Scan using page_pkey on page
              Index Cond: (id = 5)
        ->  Index Scan using page_pkey on page
              Index Cond: (id = 9)
EXPLAIN

-- A volatile or changing query runs once all the same, and so does one that it reads.
CREATE SEQUENCE calls;
WITH v AS (SELECT nextval('calls') AS n), w AS NOT MATERIALIZED (SELECT n FROM v), x AS NOT MATERIALIZED (SELECT nextval('calls') % 1 AS n)
SELECT a.n = b.n, c.n + d.n FROM w a, w b, x c, x d
----
CREATE SEQUENCE
?column? | ?column?
t | 0
SELECT 1

SELECT currval('calls')
----
currval
2
SELECT 1

WITH gone AS NOT MATERIALIZED (DELETE FROM page WHERE id < -3 RETURNING id), seen AS NOT MATERIALIZED (SELECT * FROM gone)
SELECT (SELECT count(*) FROM gone), (SELECT min(id) FROM seen), (SELECT max(id) FROM seen)
----
count | min | max
2 | -5 | -4
SELECT 1

-- The values of the parameters decide which optional filters apply.
PREPARE search(int, text) AS SELECT count(*) FROM page WHERE ($1 IS NULL OR n = $1) AND path = coalesce($2, path)
----
PREPARE

-- Quorate only: its own plan
EXPLAIN (COSTS OFF) EXECUTE search(7, NULL)
----
QUERY PLAN
Aggregate
  ->  Index Only Scan using page_n_path_idx on page
        Index Cond: (n = $1)
        Filter: (path = COALESCE(path))
        At Leaseholders: filter, aggregate (if the scan is long)
EXPLAIN

EXECUTE search(7, NULL)
----
count
3
SELECT 1

EXECUTE search(NULL, 'u_7.7')
----
count
1
SELECT 1

EXECUTE search(NULL, NULL)
----
count
903
SELECT 1

EXECUTE search(8, 'u_7.7')
----
count
0
SELECT 1

-- A computed column of a view reaches an index on its expression.
CREATE INDEX ON page (upper(path));
CREATE VIEW loud AS SELECT id, upper(path) AS path FROM page
----
CREATE INDEX
CREATE VIEW

-- Quorate only: its own plan
EXPLAIN (COSTS OFF) SELECT id FROM loud WHERE path LIKE 'U\_77.%'
----
QUERY PLAN
Project
  ->  Index Scan using page_upper_idx on page loud
        Index Cond: ((upper(path) >= 'U_77.'::text) AND (upper(path) < 'U_77/'::text))
        Filter: (upper(loud.path) ~~ 'U\_77.%'::text)
EXPLAIN

-- A condition that rejects the NULLs of one side makes a FULL JOIN one of a single direction.
SELECT a.id, b.id FROM page a FULL JOIN page b ON b.id = a.id + 2 WHERE a.id BETWEEN 898 AND 899 ORDER BY 1
----
id | id
898 | 900
899 | NULL
SELECT 2

SELECT a.id, b.id FROM page a FULL JOIN page b ON b.id = a.id + 2 WHERE b.id BETWEEN 2 AND 3 ORDER BY 2
----
id | id
NULL | 2
1 | 3
SELECT 2

SELECT count(*) FROM page WHERE NOT (id > 3)
----
count
6
SELECT 1
