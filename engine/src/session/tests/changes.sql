-- WITH queries that change rows, MERGE, and subqueries in SET and RETURNING.

CREATE TABLE bin (id int PRIMARY KEY, n int CHECK (n >= 0)); CREATE TABLE tag (id serial, bin int REFERENCES bin, note text DEFAULT 'none'); INSERT INTO bin VALUES (1, 10), (2, 20), (3, 30)
----

WITH gone AS (DELETE FROM bin WHERE id = 3 RETURNING *) SELECT *, (SELECT count(*) FROM bin) FROM gone
----

WITH new AS (INSERT INTO bin VALUES (4, 40) ON CONFLICT DO NOTHING RETURNING id) SELECT id FROM new UNION ALL SELECT id FROM bin WHERE id = 4
----

WITH new AS (INSERT INTO bin VALUES (5, 50) RETURNING id) INSERT INTO tag (bin) VALUES ((SELECT id FROM new)) RETURNING *
----

-- A part that is not read runs all the same, and foreign keys wait for it.

WITH parent AS (INSERT INTO bin VALUES (6, 60)) INSERT INTO tag (bin) VALUES (6)
----

WITH a AS (UPDATE bin SET n = n + 1 WHERE id < 3 RETURNING id) UPDATE bin SET n = n + 100 WHERE id IN (SELECT id + 2 FROM a UNION SELECT 1) RETURNING *
----

WITH a AS (INSERT INTO bin VALUES (7, 0) RETURNING id) INSERT INTO bin SELECT id, 1 FROM a
----

WITH a AS (UPDATE bin SET n = n + 1 RETURNING id) SELECT 1 AS one FROM a LIMIT 0
----

SELECT * FROM bin ORDER BY id
----

-- Earlier writes of the transaction are seen, however many they are.

BEGIN; INSERT INTO bin SELECT g, 1 FROM generate_series(100, 2099) g; UPDATE bin SET n = 2 WHERE id = 100
----

WITH d AS (DELETE FROM bin WHERE id >= 100 RETURNING n) SELECT sum(n), (SELECT sum(n) FROM bin WHERE id >= 100) AS seen FROM d
----

SELECT count(*) FROM bin
----

ROLLBACK
----

WITH a AS (DELETE FROM tag) SELECT * FROM a
----

SELECT * FROM (WITH a AS (DELETE FROM tag RETURNING id) SELECT * FROM a) s
----

BEGIN READ ONLY; WITH a AS (DELETE FROM tag) SELECT 1
----

ROLLBACK
----

UPDATE bin SET n = 0 WHERE id = 5 RETURNING n, (SELECT n FROM bin b WHERE b.id = bin.id) AS before
----

UPDATE tag SET (bin, note) = (SELECT id, 'n' || n FROM bin WHERE id = tag.bin - 1) RETURNING bin, note
----

UPDATE tag SET (bin, note) = ROW(1, DEFAULT) WHERE id = 1 RETURNING *
----

UPDATE tag SET (bin, note) = (SELECT id, 'x' FROM bin)
----

INSERT INTO bin VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET n = (SELECT max(n) FROM bin) RETURNING n
----

-- MERGE takes the first clause that applies.

MERGE INTO bin b USING (VALUES (2, 0), (4, 5), (6, NULL), (8, 8), (9, -1)) s(id, n) ON b.id = s.id WHEN MATCHED AND s.n = 0 THEN DELETE WHEN MATCHED AND s.n IS NULL THEN DO NOTHING WHEN MATCHED THEN UPDATE SET n = (SELECT 100 / s.n) WHEN NOT MATCHED AND n > 0 THEN INSERT VALUES (id, n)
----

SELECT * FROM bin ORDER BY id
----

WITH s AS (SELECT id FROM bin) MERGE INTO tag USING s ON tag.bin = s.id WHEN NOT MATCHED AND id > 5 THEN INSERT (bin) VALUES (s.id) WHEN MATCHED THEN UPDATE SET (bin, note) = (SELECT s.id, 'seen')
----

SELECT max(id), array_agg(bin || note ORDER BY bin) FROM tag
----

MERGE INTO bin USING (VALUES (1), (1)) s(id) ON bin.id = s.id WHEN MATCHED THEN UPDATE SET n = 1
----

MERGE INTO bin USING (VALUES (20), (20)) s(id) ON bin.id = s.id WHEN NOT MATCHED THEN INSERT VALUES (s.id)
----

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN MATCHED THEN UPDATE SET n = -1
----

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN MATCHED THEN DELETE
----

MERGE INTO bin USING tag ON bin.id = tag.bin WHEN MATCHED THEN DO NOTHING WHEN MATCHED THEN DELETE
----

-- Each action needs its right.

CREATE ROLE queries_clerk; GRANT SELECT, UPDATE ON bin TO queries_clerk; SET ROLE queries_clerk
----

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN MATCHED THEN UPDATE SET n = 1
----

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN NOT MATCHED THEN INSERT VALUES (1)
----

MERGE INTO bin USING (VALUES (1)) s(id) ON bin.id = s.id WHEN MATCHED AND false THEN DELETE
----

WITH a AS (DELETE FROM bin WHERE false) SELECT 1
----

RESET ROLE; DROP OWNED BY queries_clerk; DROP ROLE queries_clerk
----

