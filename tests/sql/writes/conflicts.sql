-- Changes of the catalog beside open transactions: what was written fits the old one only.
CREATE TABLE u (id int PRIMARY KEY, n int); INSERT INTO u VALUES (1, 1)
----
CREATE TABLE
INSERT 0 1

b:
BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO u VALUES (2, 1)
----
BEGIN
INSERT 0 1

-- Quorate only: PostgreSQL would wait for the other session here.
a:
CREATE UNIQUE INDEX ix ON u (n)
----
CREATE INDEX

-- Quorate only: The change above makes the commit fail.
-- then on PostgreSQL: ROLLBACK; CREATE UNIQUE INDEX ix ON u (n)
b:
COMMIT
----
ERROR 40001: could not serialize access because a table was changed
DETAIL: Reason: a table that this transaction has used was changed.
HINT: The transaction might succeed if retried. Applications that cannot retry may wait for locks instead: SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').

BEGIN ISOLATION LEVEL READ COMMITTED; SELECT * FROM u
----
BEGIN
id | n
1 | 1
SELECT 1

-- Quorate only: PostgreSQL would wait for the other session here.
a:
ALTER TABLE u ADD COLUMN z int NOT NULL DEFAULT 7
----
ALTER TABLE

-- Who has written nothing yet goes on.
-- differs: Quorate has added the column meanwhile.
-- then on PostgreSQL: ALTER TABLE u ADD COLUMN z int NOT NULL DEFAULT 7
b:
INSERT INTO u VALUES (2, 2); SELECT * FROM u; COMMIT
----
INSERT 0 1
id | n | z
1 | 1 | 7
2 | 2 | 7
SELECT 2
COMMIT
---- PostgreSQL
INSERT 0 1
id | n  [23, 23]
1 | 1
2 | 2
SELECT 2
COMMIT

-- READ COMMITTED waits for another writer of the same unique key.
a:
BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO u VALUES (3, 3)
----
BEGIN
INSERT 0 1

b:
SET lock_timeout = '20ms'
----
SET

BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO u VALUES (3, 4)
----
BEGIN
ERROR 55P03: canceling statement due to lock timeout

ROLLBACK; BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO u VALUES (4, 3) ON CONFLICT DO NOTHING
----
ROLLBACK
BEGIN
ERROR 55P03: canceling statement due to lock timeout

a:
COMMIT
----
COMMIT

b:
ROLLBACK; BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO u VALUES (4, 3) ON CONFLICT DO NOTHING; COMMIT
----
ROLLBACK
BEGIN
INSERT 0 0
COMMIT

-- A lock timeout counts from the moment that it is set.
a:
BEGIN; UPDATE u SET n = 5 WHERE id = 1
----
BEGIN
UPDATE 1

b:
RESET lock_timeout; BEGIN; SELECT 1; SET LOCAL lock_timeout = '20ms'; UPDATE u SET n = 6 WHERE id = 1
----
RESET
BEGIN
?column?
1
SELECT 1
SET
ERROR 55P03: canceling statement due to lock timeout

ROLLBACK
----
ROLLBACK

a:
ROLLBACK
----
ROLLBACK

-- Only the rows that are returned are locked.
CREATE TABLE job (id int PRIMARY KEY, state text); INSERT INTO job SELECT g, 'new' FROM generate_series(1, 9) g
----
CREATE TABLE
INSERT 0 9

BEGIN; SELECT * FROM job WHERE state = 'new' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED
----
BEGIN
id | state
1 | new
SELECT 1

b:
BEGIN; SELECT * FROM job WHERE state = 'new' ORDER BY id LIMIT 2 FOR UPDATE SKIP LOCKED
----
BEGIN
id | state
2 | new
3 | new
SELECT 2

UPDATE job SET state = 'done' WHERE id = (SELECT id FROM job WHERE state = 'new' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)
----
UPDATE 1

COMMIT
----
COMMIT

a:
COMMIT; SELECT id FROM job WHERE state = 'done'
----
COMMIT
id
2
SELECT 1

-- Any error can be rolled back to a savepoint, and what was written before it stays.
CREATE TABLE s (id int PRIMARY KEY)
----
CREATE TABLE

BEGIN; INSERT INTO s VALUES (1); SAVEPOINT one; INSERT INTO s VALUES (2); SAVEPOINT two; SELECT nosuch
----
BEGIN
INSERT 0 1
SAVEPOINT
INSERT 0 1
SAVEPOINT
ERROR 42703: column "nosuch" does not exist
POSITION: 97

ROLLBACK TO two; SELECT * FROM nosuch
----
ROLLBACK
ERROR 42P01: relation "nosuch" does not exist
POSITION: 32

ROLLBACK TO two; SELEC 1
----
ERROR 42601: syntax error at or near "SELEC"
POSITION: 18
HINT: Did you mean "SELECT"?

ROLLBACK TO one; COPY s FROM STDIN
<<
3
x
----
ROLLBACK
ERROR 22P02: invalid input syntax for type integer: "x"
CONTEXT: COPY s, line 2, column id: "x"

ROLLBACK TO one; INSERT INTO s VALUES (4); COMMIT; SELECT * FROM s
----
ROLLBACK
INSERT 0 1
COMMIT
id
1
4
SELECT 2

BEGIN; INSERT INTO s VALUES (5); SAVEPOINT cockroach_restart; SELECT nosuch
----
BEGIN
INSERT 0 1
SAVEPOINT
ERROR 42703: column "nosuch" does not exist
POSITION: 70

ROLLBACK TO cockroach_restart; INSERT INTO s VALUES (6); COMMIT; SELECT * FROM s
----
ROLLBACK
INSERT 0 1
COMMIT
id
1
4
5
6
SELECT 4

COMMIT AND CHAIN
----
ERROR 25P01: COMMIT AND CHAIN can only be used in transaction blocks

-- Workers of a queue do not disturb each other, whatever it is ordered by, and with an index or without.
CREATE TABLE task (id int PRIMARY KEY, state text, due int); INSERT INTO task SELECT g, 'new', 10 - g FROM generate_series(1, 9) g
----
CREATE TABLE
INSERT 0 9

BEGIN; SELECT id FROM task WHERE state = 'new' ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED
----
BEGIN
id
9
SELECT 1

b:
BEGIN; SELECT id, due FROM task WHERE state = 'new' ORDER BY due LIMIT 2 FOR UPDATE SKIP LOCKED
----
BEGIN
id | due
8 | 2
7 | 3
SELECT 2

a:
UPDATE task SET state = 'done' WHERE id = 9; COMMIT
----
UPDATE 1
COMMIT

-- differs: PostgreSQL's serializable transactions conflict over the rows that they skip.
-- then on PostgreSQL: ROLLBACK; UPDATE task SET state = 'done' WHERE id = 8; SET default_transaction_isolation = 'read committed'
b:
UPDATE task SET state = 'done' WHERE id = 8; COMMIT
----
UPDATE 1
COMMIT
---- PostgreSQL
ERROR 40001

CREATE INDEX ON task (state, due)
----
CREATE INDEX

BEGIN; SELECT id FROM task WHERE state = 'new' ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED
----
BEGIN
id
7
SELECT 1

a:
BEGIN; SELECT id FROM task WHERE state = 'new' ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED; UPDATE task SET state = 'done' WHERE id = 6; COMMIT
----
BEGIN
id
6
SELECT 1
UPDATE 1
COMMIT

b:
UPDATE task SET state = 'done' WHERE id = 7; COMMIT; SELECT id FROM task WHERE state = 'done' ORDER BY id
----
UPDATE 1
COMMIT
id
6
7
8
9
SELECT 4

-- What another worker has done since the transaction began is not done again.
a:
BEGIN; SELECT id FROM task WHERE state = 'new' ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED
----
BEGIN
id
5
SELECT 1

b:
BEGIN; SELECT 1
----
BEGIN
?column?
1
SELECT 1

a:
UPDATE task SET state = 'done' WHERE id = 5; COMMIT
----
UPDATE 1
COMMIT

b:
SELECT id, state FROM task WHERE state = 'new' ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED; ROLLBACK
----
id | state
4 | new
SELECT 1
ROLLBACK

-- Nor does a condition on other tables make a worker lock more than it takes.
a:
CREATE TABLE held (task int PRIMARY KEY); INSERT INTO held VALUES (1), (3); CREATE TABLE work (id int PRIMARY KEY, due int); INSERT INTO work SELECT g, 10 - g FROM generate_series(1, 9) g
----
CREATE TABLE
INSERT 0 2
CREATE TABLE
INSERT 0 9

EXPLAIN (COSTS OFF) SELECT id FROM work WHERE NOT EXISTS (SELECT FROM held WHERE task = id) ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED
----
QUERY PLAN
Project
  ->  Limit
        ->  LockRows
              Locks: work FOR UPDATE SKIP LOCKED
              ->  Sort
                    Sort Key: due
                    ->  Hash Anti Join
                          Hash Cond: (id = task)
                          ->  Seq Scan on work
                          ->  Seq Scan on held
EXPLAIN

BEGIN; SELECT id FROM work WHERE NOT EXISTS (SELECT FROM held WHERE task = id) ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED
----
BEGIN
id
2
SELECT 1

b:
BEGIN; SELECT id FROM work WHERE NOT EXISTS (SELECT FROM held WHERE task = id) ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED
----
BEGIN
id
4
SELECT 1

SELECT id, due * 2 AS twice FROM work w WHERE (SELECT count(*) FROM held WHERE task <> w.id) = 2 ORDER BY due LIMIT 2 FOR UPDATE SKIP LOCKED
----
id | twice
9 | 2
8 | 4
SELECT 2

a:
SELECT work.id FROM work LEFT JOIN held ON task = work.id WHERE task IS NULL ORDER BY due + 0 LIMIT 1 FOR UPDATE OF work SKIP LOCKED
----
id
7
SELECT 1

SELECT id FROM work WHERE id IN (5, 6) LIMIT 1 FOR UPDATE SKIP LOCKED
----
id
5
SELECT 1

b:
SELECT id FROM work WHERE id IN (5, 6) LIMIT 1 FOR UPDATE SKIP LOCKED; COMMIT
----
id
6
SELECT 1
COMMIT

a:
COMMIT
----
COMMIT

-- At READ COMMITTED a row that was written since the transaction began is there for all of it, its COMMIT included.
a:
CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p ON DELETE SET NULL)
----
CREATE TABLE
CREATE TABLE

b:
BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO c VALUES (1, NULL)
----
BEGIN
INSERT 0 1

a:
INSERT INTO p VALUES (7); INSERT INTO c VALUES (3, 7)
----
INSERT 0 1
INSERT 0 1

b:
INSERT INTO c VALUES (2, 7); INSERT INTO c VALUES (3, NULL) ON CONFLICT DO NOTHING; COMMIT
----
INSERT 0 1
INSERT 0 0
COMMIT

-- A savepoint keeps no catalog that others have changed since: the first statement may have been run again after it.
a:
CREATE TABLE moved (id int PRIMARY KEY, n int); INSERT INTO moved SELECT g, g FROM generate_series(1, 3) AS g
----
CREATE TABLE
INSERT 0 3

b:
BEGIN; SAVEPOINT s
----
BEGIN
SAVEPOINT

a:
CREATE INDEX moved_n ON moved (n)
----
CREATE INDEX

UPDATE moved SET n = n + 1 WHERE id = 1
----
UPDATE 1

b:
UPDATE moved SET n = n + 10 WHERE n >= 0; ROLLBACK TO s; INSERT INTO moved VALUES (100, 777); COMMIT
----
UPDATE 3
ROLLBACK
INSERT 0 1
COMMIT

SELECT id FROM moved WHERE n = 777
----
id
100
SELECT 1

-- At READ COMMITTED each statement sees what was committed before it, whatever came before it in its transaction.
BEGIN ISOLATION LEVEL READ COMMITTED; SAVEPOINT s
----
BEGIN
SAVEPOINT

a:
INSERT INTO moved VALUES (9, 9)
----
INSERT 0 1

b:
SELECT id FROM moved WHERE id = 9
----
id
9
SELECT 1

ROLLBACK; BEGIN ISOLATION LEVEL READ COMMITTED; SAVEPOINT s; SELECT 1 / 0
----
ROLLBACK
BEGIN
SAVEPOINT
ERROR 22012: division by zero

a:
INSERT INTO moved VALUES (10, 10)
----
INSERT 0 1

b:
ROLLBACK TO s; SELECT id FROM moved WHERE id = 10; COMMIT
----
ROLLBACK
id
10
SELECT 1
COMMIT

-- A locked row stays as it was when it was locked, whatever its transaction has written by then: what a foreign key changes waits,
-- too.
a:
CREATE TABLE account (id int PRIMARY KEY, balance int, p int REFERENCES p ON DELETE SET NULL); INSERT INTO account VALUES (1, 100, 7), (2, 100, NULL)
----
CREATE TABLE
INSERT 0 2

b:
BEGIN ISOLATION LEVEL READ COMMITTED; SELECT balance FROM account WHERE id = 1 FOR UPDATE; SELECT balance FROM account WHERE balance = 100 AND id > 1 FOR SHARE
----
BEGIN
balance
100
SELECT 1
balance
100
SELECT 1

a:
SET lock_timeout = '20ms'
----
SET

DELETE FROM p WHERE id = 7
----
ERROR 55P03: canceling statement due to lock timeout

b:
UPDATE account SET balance = 90 WHERE id = 1; COMMIT
----
UPDATE 1
COMMIT

a:
DELETE FROM p WHERE id = 7
----
DELETE 1

RESET lock_timeout
----
RESET

b:
BEGIN ISOLATION LEVEL READ COMMITTED; SELECT balance FROM account FOR UPDATE; UPDATE account SET balance = 90 WHERE id = 1; UPDATE account SET balance = 80 WHERE id = 1; COMMIT
----
BEGIN
balance
90
100
SELECT 2
UPDATE 1
UPDATE 1
COMMIT

-- What an error has told is not taken back: the transaction does not begin anew behind its client's back.
a:
CREATE TABLE k (id int PRIMARY KEY, v int); INSERT INTO k VALUES (1, 1)
----
CREATE TABLE
INSERT 0 1

BEGIN; SAVEPOINT s; INSERT INTO k VALUES (1, 2)
----
BEGIN
SAVEPOINT
ERROR 23505: duplicate key value violates unique constraint "k_pkey"
DETAIL: Key (id)=(1) already exists.

b:
DELETE FROM k
----
DELETE 1

a:
ROLLBACK TO s; UPDATE k SET v = 2 WHERE id = 1
----
ROLLBACK
ERROR 40001: could not serialize access due to read/write dependencies among transactions
DETAIL: Reason: a value read by this transaction was changed by another one.
HINT: The transaction might succeed if retried. Applications that cannot retry may wait for locks instead: SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').

ROLLBACK
----
ROLLBACK

-- A worker does not lock the jobs of a queue that is closed to it.
a:
CREATE TABLE lane (id int PRIMARY KEY, is_open bool); INSERT INTO lane VALUES (1, false), (2, true); CREATE TABLE errand (id int PRIMARY KEY, lane int); INSERT INTO errand VALUES (1, 1), (2, 1), (3, 2), (4, NULL)
----
CREATE TABLE
INSERT 0 2
CREATE TABLE
INSERT 0 4

BEGIN; SELECT id FROM errand WHERE lane IS NULL OR lane IN (SELECT id FROM lane WHERE is_open FOR UPDATE SKIP LOCKED) ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED
----
BEGIN
id
3
SELECT 1

SELECT id FROM errand WHERE lane NOT IN (SELECT id FROM lane WHERE NOT is_open) ORDER BY id FOR UPDATE SKIP LOCKED
----
id
3
SELECT 1

b:
SELECT id FROM errand ORDER BY id FOR UPDATE SKIP LOCKED
----
id
1
2
4
SELECT 3

a:
ROLLBACK
----
ROLLBACK
