CREATE TABLE t (a int PRIMARY KEY, b text); INSERT INTO t SELECT n, 'v' || n FROM generate_series(1, 5) AS n
----

-- Every direction.
BEGIN; DECLARE c SCROLL CURSOR FOR SELECT a FROM t ORDER BY a; FETCH LAST c; FETCH PRIOR c; FETCH BACKWARD 2 c; FETCH 0 c
----

FETCH ABSOLUTE -2 c; FETCH RELATIVE -2 c; FETCH RELATIVE 9 c; FETCH -1 c; MOVE BACKWARD ALL c; FETCH FIRST c; MOVE ABSOLUTE 0 c; MOVE ALL c
----

DECLARE f NO SCROLL CURSOR FOR SELECT a FROM t ORDER BY a; FETCH ABSOLUTE 3 f; SELECT name, is_scrollable, is_holdable FROM pg_cursors
----

FETCH PRIOR f
----

-- Without SCROLL, a cursor goes back until it has read many rows.
ROLLBACK; BEGIN; DECLARE c CURSOR FOR SELECT generate_series(1, 5000) AS n; MOVE 10 c; FETCH PRIOR c; MOVE 4000 c; FETCH c; FETCH PRIOR c
----

-- Rows are computed when they are fetched.
ROLLBACK; CREATE SEQUENCE s
----

BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT nextval('s'), 10 / (a - 4) AS part FROM t ORDER BY a; FETCH 2 c; SELECT currval('s')
----

COMMIT
----

FETCH c
----

-- ROLLBACK TO ends the cursors that came after the savepoint, and moves no other.
BEGIN; DECLARE c CURSOR FOR SELECT a FROM t ORDER BY a; SAVEPOINT p; FETCH c; DECLARE d CURSOR FOR SELECT 1; ROLLBACK TO p; FETCH c; FETCH d
----

-- WHERE CURRENT OF needs no key among the columns.
ROLLBACK; BEGIN; DECLARE c CURSOR FOR SELECT b FROM t WHERE a > 1 ORDER BY a DESC FOR UPDATE; FETCH c
----

UPDATE t SET b = 'changed' WHERE CURRENT OF c RETURNING *; MOVE 2 c; DELETE FROM t WHERE CURRENT OF c RETURNING a
----

MOVE ALL c; DELETE FROM t WHERE CURRENT OF c
----

ROLLBACK; BEGIN; DECLARE c CURSOR FOR SELECT count(*) FROM t; FETCH c; DELETE FROM t WHERE CURRENT OF c
----

ROLLBACK; DELETE FROM t WHERE CURRENT OF c
----

CREATE TABLE twins (n int); INSERT INTO twins VALUES (1), (1)
----

BEGIN; DECLARE c CURSOR FOR SELECT n FROM twins; FETCH c; UPDATE twins SET n = 2 WHERE CURRENT OF c; SELECT n FROM twins ORDER BY n; COMMIT
----

-- Prepared statements are listed.
PREPARE lookup (int) AS SELECT b FROM t WHERE a = $1
----

SELECT name, statement, parameter_types, from_sql FROM pg_prepared_statements
----

