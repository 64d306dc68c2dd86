-- Conditions that the planner derives, and several MIN and MAX.

CREATE TABLE cell (a int, b int, name text UNIQUE, PRIMARY KEY (a, b)); INSERT INTO cell SELECT g / 10, g % 10, 'n' || g FROM generate_series(0, 99) g
----
CREATE TABLE
INSERT 0 100

SELECT name FROM cell WHERE (a, b) IN ((1, 2), (3, 4), (5, NULL)) ORDER BY 1
----
name
n12
n34
SELECT 2

EXPLAIN (COSTS OFF) SELECT name FROM cell WHERE (a, b) IN ((1, 2), (3, 4))
----
QUERY PLAN
Project
  ->  Index Scan using cell_pkey on cell
        Index Cond: (((a = 1) AND (b = 2)) OR ((a = 3) AND (b = 4)))
        Filter: ((a IN (1, 3)) AND (b IN (2, 4)))
EXPLAIN

SELECT count(*) FROM cell x, cell y WHERE (x.a = y.b AND x.b = 1) OR (x.a = y.b AND y.a = 2)
----
count
190
SELECT 1

SELECT count(*) FROM cell WHERE a = 1 OR (a = 1 AND b = 2)
----
count
10
SELECT 1

SELECT name FROM cell WHERE name LIKE 'n1_' AND b > 7 ORDER BY 1
----
name
n18
n19
SELECT 2

EXPLAIN (COSTS OFF) SELECT a FROM cell WHERE name LIKE 'n1%'
----
QUERY PLAN
Project
  ->  Index Only Scan using cell_name_key on cell
        Index Cond: ((name >= 'n1'::text) AND (name < 'n2'::text))
        Filter: (name ~~ 'n1%'::text)
        At Leaseholders: filter (if the scan is long)
EXPLAIN

SELECT min(a), max(a), max(name) FROM cell
----
min | max | max
0 | 9 | n99
SELECT 1

SELECT min(b), max(b) FROM cell WHERE a = 12
----
min | max
NULL | NULL
SELECT 1

EXPLAIN (COSTS OFF) SELECT min(b), max(b) FROM cell WHERE a = 2
----
QUERY PLAN
Nested Loop
  ->  Aggregate
        ->  Limit
              ->  Index Scan using cell_pkey on cell
                    Index Cond: (a = 2)
                    Limit: 1
  ->  Aggregate
        ->  Limit
              ->  Index Scan Backward using cell_pkey on cell
                    Index Cond: (a = 2)
                    Limit: 1
EXPLAIN
