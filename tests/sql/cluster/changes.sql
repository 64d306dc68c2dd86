-- WITH queries that change rows, MERGE, and subqueries in SET and RETURNING.

CREATE TABLE bin (id int PRIMARY KEY, n int CHECK (n >= 0)); CREATE TABLE tag (id serial, bin int REFERENCES bin, note text DEFAULT 'none'); INSERT INTO bin VALUES (1, 10), (2, 20), (3, 30)
----
CREATE TABLE
CREATE TABLE
INSERT 0 3

WITH gone AS (DELETE FROM bin WHERE id = 3 RETURNING *) SELECT *, (SELECT count(*) FROM bin) FROM gone
----
id | n | count
3 | 30 | 3
SELECT 1

WITH new AS (INSERT INTO bin VALUES (4, 40) ON CONFLICT DO NOTHING RETURNING id) SELECT id FROM new UNION ALL SELECT id FROM bin WHERE id = 4
----
id
4
SELECT 1

WITH new AS (INSERT INTO bin VALUES (5, 50) RETURNING id) INSERT INTO tag (bin) VALUES ((SELECT id FROM new)) RETURNING *
----
id | bin | note
1 | 5 | none
INSERT 0 1

-- A part that is not read runs all the same, and foreign keys wait for it.

WITH parent AS (INSERT INTO bin VALUES (6, 60)) INSERT INTO tag (bin) VALUES (6)
----
INSERT 0 1

WITH a AS (UPDATE bin SET n = n + 1 WHERE id < 3 RETURNING id) UPDATE bin SET n = n + 100 WHERE id IN (SELECT id + 2 FROM a UNION SELECT 1) RETURNING *
----
id | n
4 | 140
UPDATE 1

WITH a AS (INSERT INTO bin VALUES (7, 0) RETURNING id) INSERT INTO bin SELECT id, 1 FROM a
----
ERROR 23505: duplicate key value violates unique constraint "bin_pkey"
DETAIL: Key (id)=(7) already exists.

WITH a AS (UPDATE bin SET n = n + 1 RETURNING id) SELECT 1 AS one FROM a LIMIT 0
----
one
SELECT 0

SELECT * FROM bin ORDER BY id
----
id | n
1 | 12
2 | 22
4 | 141
5 | 51
6 | 61
SELECT 5

-- Earlier writes of the transaction are seen, however many they are.

BEGIN; INSERT INTO bin SELECT g, 1 FROM generate_series(100, 2099) g; UPDATE bin SET n = 2 WHERE id = 100
----
BEGIN
INSERT 0 2000
UPDATE 1

WITH d AS (DELETE FROM bin WHERE id >= 100 RETURNING n) SELECT sum(n), (SELECT sum(n) FROM bin WHERE id >= 100) AS seen FROM d
----
sum | seen
2001 | 2001
SELECT 1

SELECT count(*) FROM bin
----
count
5
SELECT 1

ROLLBACK
----
ROLLBACK

WITH a AS (DELETE FROM tag) SELECT * FROM a
----
ERROR 0A000: WITH query "a" does not have a RETURNING clause
POSITION: 43
HINT: Add RETURNING to it.

SELECT * FROM (WITH a AS (DELETE FROM tag RETURNING id) SELECT * FROM a) s
----
ERROR 0A000: WITH clause containing a data-modifying statement must be at the top level
POSITION: 21
HINT: Move it to the start of the statement.

BEGIN READ ONLY; WITH a AS (DELETE FROM tag) SELECT 1
----
BEGIN
ERROR 25006: cannot execute DELETE in a read-only transaction

ROLLBACK
----
ROLLBACK

UPDATE bin SET n = 0 WHERE id = 5 RETURNING n, (SELECT n FROM bin b WHERE b.id = bin.id) AS before
----
n | before
0 | 51
UPDATE 1

UPDATE tag SET (bin, note) = (SELECT id, 'n' || n FROM bin WHERE id = tag.bin - 1) RETURNING bin, note
----
bin | note
4 | n141
5 | n0
UPDATE 2

UPDATE tag SET (bin, note) = ROW(1, DEFAULT) WHERE id = 1 RETURNING *
----
id | bin | note
1 | 1 | none
UPDATE 1

UPDATE tag SET (bin, note) = (SELECT id, 'x' FROM bin)
----
ERROR 21000: more than one row returned by a subquery used as an expression

INSERT INTO bin VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET n = (SELECT max(n) FROM bin) RETURNING n
----
n
141
INSERT 0 1

-- MERGE takes the first clause that applies.

MERGE INTO bin b USING (VALUES (2, 0), (4, 5), (6, NULL), (8, 8), (9, -1)) s(id, n) ON b.id = s.id WHEN MATCHED AND s.n = 0 THEN DELETE WHEN MATCHED AND s.n IS NULL THEN DO NOTHING WHEN MATCHED THEN UPDATE SET n = (SELECT 100 / s.n) WHEN NOT MATCHED AND n > 0 THEN INSERT VALUES (id, n)
----
MERGE 3

SELECT * FROM bin ORDER BY id
----
id | n
1 | 141
4 | 20
5 | 0
6 | 61
8 | 8
SELECT 5

WITH s AS (SELECT id FROM bin) MERGE INTO tag USING s ON tag.bin = s.id WHEN NOT MATCHED AND id > 5 THEN INSERT (bin) VALUES (s.id) WHEN MATCHED THEN UPDATE SET (bin, note) = (SELECT s.id, 'seen')
----
MERGE 4

SELECT max(id), array_agg(bin || note ORDER BY bin) FROM tag
----
max | array_agg
4 | {1seen,5seen,6none,8none}
SELECT 1

MERGE INTO bin USING (VALUES (1), (1)) s(id) ON bin.id = s.id WHEN MATCHED THEN UPDATE SET n = 1
----
ERROR 21000: MERGE command cannot affect row a second time
HINT: Ensure that not more than one source row matches any one target row.

MERGE INTO bin USING (VALUES (20), (20)) s(id) ON bin.id = s.id WHEN NOT MATCHED THEN INSERT VALUES (s.id)
----
ERROR 23505: duplicate key value violates unique constraint "bin_pkey"
DETAIL: Key (id)=(20) already exists.

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN MATCHED THEN UPDATE SET n = -1
----
ERROR 23514: new row for relation "bin" violates check constraint "bin_n_check"
DETAIL: Failing row contains (1, -1).

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN MATCHED THEN DELETE
----
ERROR 23503: update or delete on table "bin" violates foreign key constraint "tag_bin_fkey" on table "tag"
DETAIL: Key (id)=(1) is still referenced from table "tag".

MERGE INTO bin USING tag ON bin.id = tag.bin WHEN MATCHED THEN DO NOTHING WHEN MATCHED THEN DELETE
----
ERROR 42601: unreachable WHEN clause specified after unconditional WHEN clause
POSITION: 75

-- Each action needs its right.

CREATE ROLE queries_clerk; GRANT SELECT, UPDATE ON bin TO queries_clerk; SET ROLE queries_clerk
----
CREATE ROLE
GRANT
SET

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN MATCHED THEN UPDATE SET n = 1
----
MERGE 1

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN NOT MATCHED THEN INSERT VALUES (1)
----
ERROR 42501: permission denied for table bin

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN MATCHED AND false THEN DELETE
----
ERROR 42501: permission denied for table bin

WITH a AS (DELETE FROM bin WHERE false) SELECT 1
----
ERROR 42501: permission denied for table bin

RESET ROLE; DROP OWNED BY queries_clerk; DROP ROLE queries_clerk
----
RESET
DROP OWNED
DROP ROLE

-- Subqueries in DO UPDATE read the row, and the tables as they were.

INSERT INTO bin VALUES (30, 1), (1, 2), (4, 3) ON CONFLICT (id) DO UPDATE SET n = (SELECT count(*) + excluded.n FROM bin b WHERE b.id >= bin.id) WHERE bin.id IN (SELECT bin FROM tag) RETURNING *
----
id | n
30 | 1
1 | 7
INSERT 0 2

WITH v AS (SELECT 5 AS n), up AS (INSERT INTO bin VALUES (1, 0), (4, 0) ON CONFLICT (id) DO UPDATE SET (id, n) = (SELECT bin.id, v.n FROM v) RETURNING n) SELECT sum(up.n * v.n) FROM up, v
----
sum
50
SELECT 1

CREATE TABLE ticket (id int GENERATED ALWAYS AS IDENTITY, n int DEFAULT 7)
----
CREATE TABLE

MERGE INTO ticket USING (VALUES (50), (51)) a(id) JOIN (VALUES (50), (51)) b(id) ON a.id = b.id ON ticket.id = a.id WHEN NOT MATCHED AND a.id = 50 THEN INSERT DEFAULT VALUES WHEN NOT MATCHED THEN INSERT (id) OVERRIDING SYSTEM VALUE VALUES (b.id)
----
MERGE 2

INSERT INTO ticket (n) VALUES (generate_series(1, 2) * 10)
----
INSERT 0 2

SELECT * FROM ticket ORDER BY id
----
id | n
1 | 7
2 | 10
3 | 20
51 | 7
SELECT 4

-- Parts of columns as targets.

CREATE TYPE spot AS (x int, marks int[]); CREATE DOMAIN few AS int[] CHECK (cardinality(VALUE) = 2); CREATE TABLE map (id int, a int[], s spot, many spot[], j jsonb, f few)
----
CREATE TYPE
CREATE DOMAIN
CREATE TABLE

INSERT INTO map (id, a[2], a[3], s.x, s.marks[1], many[1].x, j['it''s'], f[1], f[2]) VALUES (1, 5, 6, 7, 8, 9, '1', 1, 2) RETURNING *
----
id | a | s | many | j | f
1 | [2:3]={5,6} | (7,{8}) | {"(9,)"} | {"it's": 1} | {1,2}
INSERT 0 1

INSERT INTO map (a[1:2], id) SELECT ARRAY[1, 2], 2 RETURNING a
----
a
{1,2}
INSERT 0 1

WITH u AS (UPDATE map SET s.marks[2] = 3, many[1].marks[1] = 4, s.x = (s).x + 1, (a[2], id) = (0, 3), a[3] = 1 WHERE id = 1 RETURNING *) SELECT * FROM u
----
id | a | s | many | j | f
3 | [2:3]={0,1} | (8,"{8,3}") | {"(9,{4})"} | {"it's": 1} | {1,2}
SELECT 1

UPDATE map SET f[3] = 1 WHERE id = 3
----
ERROR 23514: value for domain few violates check constraint "few_check"

UPDATE map SET s.y = 1
----
ERROR 42703: cannot assign to field "y" because there is no such column in data type spot
POSITION: 22

UPDATE map SET a = '{}', a[1] = 1
----
ERROR 42601: multiple assignments to same column "a"
POSITION: 26

INSERT INTO map (a, a[1]) VALUES ('{}', 1)
----
ERROR 42701: column "a" specified more than once
POSITION: 21
