-- Conditions that the planner derives, and several MIN and MAX.

CREATE TABLE cell (a int, b int, name text UNIQUE, PRIMARY KEY (a, b)); INSERT INTO cell SELECT g / 10, g % 10, 'n' || g FROM generate_series(0, 99) g
----

SELECT name FROM cell WHERE (a, b) IN ((1, 2), (3, 4), (5, NULL)) ORDER BY 1
----

EXPLAIN (COSTS OFF) SELECT name FROM cell WHERE (a, b) IN ((1, 2), (3, 4))
----

SELECT count(*) FROM cell x, cell y WHERE (x.a = y.b AND x.b = 1) OR (x.a = y.b AND y.a = 2)
----

SELECT count(*) FROM cell WHERE a = 1 OR (a = 1 AND b = 2)
----

SELECT name FROM cell WHERE name LIKE 'n1_' AND b > 7 ORDER BY 1
----

EXPLAIN (COSTS OFF) SELECT a FROM cell WHERE name LIKE 'n1%'
----

SELECT min(a), max(a), max(name) FROM cell
----

SELECT min(b), max(b) FROM cell WHERE a = 12
----

EXPLAIN (COSTS OFF) SELECT min(b), max(b) FROM cell WHERE a = 2
----

