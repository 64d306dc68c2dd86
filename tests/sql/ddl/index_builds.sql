-- Beyond its first page, the build of an index takes columns from the leaseholders.
-- Slow: each index needs more than a thousand rows.
CREATE TABLE t (gone int, name text, n int, amount numeric, code char(4), tags int[], PRIMARY KEY (name, n));
INSERT INTO t SELECT 0, 'Row ' || n % 7, n, CASE WHEN n % 5 > 0 THEN round(n / 100, n % 3) END, 'c' || n % 9, ARRAY[n % 4]
FROM generate_series(1, 1500) n;
ALTER TABLE t DROP gone, ADD added int DEFAULT 7;
UPDATE t SET added = NULL WHERE n > 1490;
SET enable_seqscan = off
----
CREATE TABLE
INSERT 0 1500
ALTER TABLE
UPDATE 10
SET

CREATE INDEX ON t (amount DESC) INCLUDE (code)
----
CREATE INDEX

CREATE INDEX CONCURRENTLY ON t (added)
----
CREATE INDEX

CREATE UNIQUE INDEX ON t (n) WHERE code = 'c3'
----
CREATE INDEX

CREATE INDEX ON t (scale(amount), lower(name))
----
CREATE INDEX

CREATE INDEX ON t USING gin (tags)
----
CREATE INDEX

CREATE INDEX ON t (name COLLATE "en-x-icu", code)
----
CREATE INDEX

-- The only duplicate lies behind the first page.
CREATE UNIQUE INDEX twice ON t ((n % 1491)) WHERE name = 'Row 6'
----
ERROR 23505: could not create unique index "twice"
DETAIL: Key ((n % 1491))=(6) is duplicated.

SELECT count(*), sum(amount), max(code) FROM t WHERE amount > 3;
SELECT count(*) FROM t WHERE added = 7;
SELECT count(*) FROM t WHERE added IS NULL;
SELECT count(*) FROM t WHERE n > 0 AND code = 'c3';
SELECT count(*) FROM t WHERE scale(amount) = 2 AND lower(name) = 'row 6';
SELECT count(*) FROM t WHERE tags @> '{3}';
SELECT count(*) FROM t WHERE name COLLATE "en-x-icu" > 'row 5'
----
count | sum | max
880 | 7920.00 | c8
SELECT 1
count
1490
SELECT 1
count
10
SELECT 1
count
167
SELECT 1
count
56
SELECT 1
count
375
SELECT 1
count
428
SELECT 1

-- In a block, the leaseholders know neither the own writes nor a new default.
BEGIN;
DELETE FROM t WHERE name = 'Row 6' AND n > 1400;
UPDATE t SET code = 'new' WHERE name = 'Row 6' AND n < 100;
ALTER TABLE t ADD late int DEFAULT 3;
CREATE INDEX ON t (late, code);
SELECT count(*), count(*) FILTER (WHERE code = 'new') FROM t WHERE late = 3;
COMMIT
----
BEGIN
DELETE 14
UPDATE 14
ALTER TABLE
CREATE INDEX
count | count
1486 | 14
SELECT 1
COMMIT

-- Each partition has its own order of columns.
CREATE TABLE whole (id int, k int) PARTITION BY LIST ((id > 0));
CREATE TABLE part (k int, id int);
ALTER TABLE whole ATTACH PARTITION part DEFAULT;
INSERT INTO whole SELECT n, -n FROM generate_series(1, 1200) n
----
CREATE TABLE
CREATE TABLE
ALTER TABLE
INSERT 0 1200

CREATE INDEX ON whole (k)
----
CREATE INDEX

SELECT count(*), min(id) FROM whole WHERE k < -1100
----
count | min
100 | 1101
SELECT 1

-- Each row finds its entries again, so none is left.
DELETE FROM t;
SELECT count(*) FROM t WHERE amount > 0;
SELECT count(*) FROM t WHERE scale(amount) >= 0;
SELECT count(*) FROM t WHERE late = 3
----
DELETE 1486
count
0
SELECT 1
count
0
SELECT 1
count
0
SELECT 1
