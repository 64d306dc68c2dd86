CREATE TABLE t (a int PRIMARY KEY, b text); INSERT INTO t SELECT n, 'v' || n FROM generate_series(1, 5) AS n
----
CREATE TABLE
INSERT 0 5

-- Every direction.
BEGIN; DECLARE c SCROLL CURSOR FOR SELECT a FROM t ORDER BY a; FETCH LAST c; FETCH PRIOR c; FETCH BACKWARD 2 c; FETCH 0 c
----
BEGIN
DECLARE CURSOR
a
5
FETCH 1
a
4
FETCH 1
a
3
2
FETCH 2
a
2
FETCH 1

FETCH ABSOLUTE -2 c; FETCH RELATIVE -2 c; FETCH RELATIVE 9 c; FETCH -1 c; MOVE BACKWARD ALL c; FETCH FIRST c; MOVE ABSOLUTE 0 c; MOVE ALL c
----
a
4
FETCH 1
a
2
FETCH 1
a
FETCH 0
a
5
FETCH 1
MOVE 4
a
1
FETCH 1
MOVE 0
MOVE 5

DECLARE f NO SCROLL CURSOR FOR SELECT a FROM t ORDER BY a; FETCH ABSOLUTE 3 f; SELECT name, is_scrollable, is_holdable FROM pg_cursors ORDER BY name
----
DECLARE CURSOR
a
3
FETCH 1
name | is_scrollable | is_holdable
c | t | f
f | f | f
SELECT 2

FETCH PRIOR f
----
ERROR 55000: cursor can only scan forward
HINT: Declare it with SCROLL option to enable backward scan.

-- Without SCROLL, a cursor goes back until it has read many rows.
-- differs: Quorate can go back in any query for some rows; PostgreSQL not in this one.
ROLLBACK; BEGIN; DECLARE c CURSOR FOR SELECT generate_series(1, 5000) AS n; MOVE 10 c; FETCH PRIOR c; MOVE 4000 c; FETCH c; FETCH PRIOR c
----
ROLLBACK
BEGIN
DECLARE CURSOR
MOVE 10
n
9
FETCH 1
MOVE 4000
n
4010
FETCH 1
ERROR 55000: cursor can only scan forward
HINT: Declare it with SCROLL option to enable backward scan.
---- PostgreSQL
ROLLBACK
BEGIN
DECLARE CURSOR
MOVE 10
ERROR 55000

-- Rows are computed when they are fetched.
ROLLBACK; CREATE SEQUENCE s
----
ROLLBACK
CREATE SEQUENCE

BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT nextval('s'), 10 / (a - 4) AS part FROM t ORDER BY a; FETCH 2 c; SELECT currval('s')
----
BEGIN
DECLARE CURSOR
nextval | part
1 | -3
2 | -5
FETCH 2
currval
2
SELECT 1

COMMIT
----
ERROR 22012: division by zero

FETCH c
----
ERROR 34000: cursor "c" does not exist

-- ROLLBACK TO ends the cursors that came after the savepoint, and moves no other.
BEGIN; DECLARE c CURSOR FOR SELECT a FROM t ORDER BY a; SAVEPOINT p; FETCH c; DECLARE d CURSOR FOR SELECT 1; ROLLBACK TO p; FETCH c; FETCH d
----
BEGIN
DECLARE CURSOR
SAVEPOINT
a
1
FETCH 1
DECLARE CURSOR
ROLLBACK
a
2
FETCH 1
ERROR 34000: cursor "d" does not exist

-- WHERE CURRENT OF needs no key among the columns.
ROLLBACK; BEGIN; DECLARE c CURSOR FOR SELECT b FROM t WHERE a > 1 ORDER BY a DESC FOR UPDATE; FETCH c
----
ROLLBACK
BEGIN
DECLARE CURSOR
b
v5
FETCH 1

UPDATE t SET b = 'changed' WHERE CURRENT OF c RETURNING *; MOVE 2 c; DELETE FROM t WHERE CURRENT OF c RETURNING a
----
a | b
5 | changed
UPDATE 1
MOVE 2
a
3
DELETE 1

MOVE ALL c; DELETE FROM t WHERE CURRENT OF c
----
MOVE 1
ERROR 24000: cursor "c" is not positioned on a row

ROLLBACK; BEGIN; DECLARE c CURSOR FOR SELECT count(*) FROM t; FETCH c; DELETE FROM t WHERE CURRENT OF c
----
ROLLBACK
BEGIN
DECLARE CURSOR
count
5
FETCH 1
ERROR 24000: cursor "c" is not a simply updatable scan of table "t"

ROLLBACK; DELETE FROM t WHERE CURRENT OF c
----
ROLLBACK
ERROR 34000: cursor "c" does not exist

CREATE TABLE twins (n int); INSERT INTO twins VALUES (1), (1)
----
CREATE TABLE
INSERT 0 2

BEGIN; DECLARE c CURSOR FOR SELECT n FROM twins; FETCH c; UPDATE twins SET n = 2 WHERE CURRENT OF c; SELECT n FROM twins ORDER BY n; COMMIT
----
BEGIN
DECLARE CURSOR
n
1
FETCH 1
UPDATE 1
n
1
2
SELECT 2
COMMIT

-- Prepared statements are listed.
PREPARE lookup (int) AS SELECT b FROM t WHERE a = $1
----
PREPARE

SELECT name, statement, parameter_types, from_sql FROM pg_prepared_statements
----
name | statement | parameter_types | from_sql
lookup | PREPARE lookup (int) AS SELECT b FROM t WHERE a = $1 | {integer} | t
SELECT 1
