-- Cursors of a transaction.
BEGIN; DECLARE c CURSOR FOR SELECT generate_series(1, 5) AS n
----
BEGIN
DECLARE CURSOR

FETCH c
----
n
1
FETCH 1

FETCH 2 FROM c
----
n
2
3
FETCH 2

MOVE FORWARD 1 IN c
----
MOVE 1

FETCH FORWARD ALL FROM c
----
n
5
FETCH 1

FETCH NEXT FROM c
----
n
FETCH 0

CLOSE c
----
CLOSE CURSOR

FETCH c
----
ERROR 34000: cursor "c" does not exist

ROLLBACK
----
ROLLBACK

-- They see the state in which they were declared, and end with the transaction.
CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 3)
----
CREATE TABLE
INSERT 0 3

BEGIN; DECLARE c NO SCROLL CURSOR WITHOUT HOLD FOR SELECT a FROM t ORDER BY a; DELETE FROM t WHERE a = 2; FETCH ALL FROM c
----
BEGIN
DECLARE CURSOR
DELETE 1
a
1
2
3
FETCH 3

DECLARE c CURSOR FOR SELECT 1
----
ERROR 42P03: cursor "c" already exists

ROLLBACK; FETCH c
----
ROLLBACK
ERROR 34000: cursor "c" does not exist

DECLARE c CURSOR FOR SELECT 1
----
ERROR 25P01: DECLARE CURSOR can only be used in transaction blocks

-- Held ones outlive it, if it commits.
DECLARE c CURSOR WITH HOLD FOR SELECT a FROM t ORDER BY a
----
DECLARE CURSOR

FETCH 1 FROM c; COMMIT
----
a
1
FETCH 1
WARNING: there is no transaction in progress
COMMIT

BEGIN; DECLARE d CURSOR WITH HOLD FOR SELECT 1; ROLLBACK
----
BEGIN
DECLARE CURSOR
ROLLBACK

FETCH d
----
ERROR 34000: cursor "d" does not exist

FETCH 5 c
----
a
2
3
FETCH 2

CLOSE ALL
----
CLOSE CURSOR ALL

-- differs: Quorate does not have this, and refuses it with 0A000.
DECLARE c BINARY CURSOR FOR SELECT 1
----
ERROR 0A000: BINARY cursors are not supported
HINT: Leave BINARY out, and ask for binary results when FETCH is bound.
---- PostgreSQL
ERROR 25P01

-- differs: Quorate's error says that the statement is no query; PostgreSQL's is a syntax error.
DECLARE c CURSOR WITH HOLD FOR DELETE FROM t
----
ERROR 42P11: DECLARE CURSOR takes a query
---- PostgreSQL
ERROR 42601
