-- Statements that are large enough for sorted batches, rows in place, and changes without locks.
CREATE TABLE big (id int PRIMARY KEY, n int, u int, t text);
----
CREATE TABLE

INSERT INTO big SELECT i * 7919 % 12007, i % 100, NULLIF(i, 5), repeat('x', 80) FROM generate_series(1, 12000) i;
----
INSERT 0 12000

CREATE INDEX ON big (n);
----
CREATE INDEX

CREATE UNIQUE INDEX ON big (u);
----
CREATE INDEX

-- A duplicate within a batch, in an earlier batch, and in the table.
INSERT INTO big (id) SELECT 20000 + least(i, 499) FROM generate_series(1, 500) i;
----
ERROR 23505: duplicate key value violates unique constraint "big_pkey"
DETAIL: Key (id)=(20499) already exists.

INSERT INTO big (id) SELECT 20000 + i % 2999 FROM generate_series(1, 3000) i;
----
ERROR 23505: duplicate key value violates unique constraint "big_pkey"
DETAIL: Key (id)=(20001) already exists.

INSERT INTO big (id, u) SELECT 20000 + i, 12500 - i FROM generate_series(1, 500) i;
----
ERROR 23505: duplicate key value violates unique constraint "big_u_idx"
DETAIL: Key (u)=(12000) already exists.

-- Page by page; through the index that it changes; over a unique key.
UPDATE big SET n = n + 1;
----
UPDATE 12000

UPDATE big SET n = n + 30 WHERE n > 60;
----
UPDATE 4800

UPDATE big SET u = -u WHERE id < 1000;
----
UPDATE 997

DELETE FROM big WHERE id % 2 = 0;
----
DELETE 6000

-- A failure in a late page undoes the earlier ones.
UPDATE big SET n = 1 / (id - 11001);
----
ERROR 22012: division by zero

SELECT count(*), sum(id), sum(n), sum(u) FROM big;
----
count | sum | sum | sum
6000 | 36022974 | 374958 | 29979204
SELECT 1

SELECT (SELECT sum(n) FROM big WHERE n >= 0) AS by_n, (SELECT sum(u) FROM big WHERE u > -20000) AS by_u;
----
by_n | by_u
374958 | 29979204
SELECT 1

-- A new table and an old one in a transaction that changes the catalog.
BEGIN;
----
BEGIN

CREATE TABLE twice AS SELECT id + i * 20000 AS id, t FROM big, generate_series(0, 1) i;
----
SELECT 12000

ALTER TABLE twice ADD PRIMARY KEY (id);
----
ALTER TABLE

DELETE FROM big WHERE id < 100;
----
DELETE 50

COMMIT;
----
COMMIT

SELECT count(*), sum(id), (SELECT count(*) FROM big) AS rest FROM twice;
----
count | sum | rest
12000 | 192045948 | 5950
SELECT 1
