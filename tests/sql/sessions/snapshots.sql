-- A statement and its stable functions see the writes that were made before it began; a volatile function sees all.
SET scan_page_rows = 3;
CREATE TABLE share (id int PRIMARY KEY, fund int, part int, tags int[]);
CREATE INDEX ON share (part); CREATE INDEX ON share USING gin (tags);
INSERT INTO share SELECT i, 1, 1, '{1}' FROM generate_series(1, 8) i;
CREATE FUNCTION total(f int) RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN (SELECT sum(part) FROM share WHERE fund = f); END';
CREATE FUNCTION total_now(f int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN total(f); END';
CREATE FUNCTION tagged(t int) RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN (SELECT count(*) FROM share WHERE tags @> ARRAY[t]); END';
CREATE VIEW parts AS SELECT array_agg(part ORDER BY id) FROM share
----
SET
CREATE TABLE
CREATE INDEX
CREATE INDEX
INSERT 0 8
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE VIEW

BEGIN; UPDATE share SET part = total(fund) RETURNING total(fund); TABLE parts; ROLLBACK
----
BEGIN
total
8
8
8
8
8
8
8
8
UPDATE 8
array_agg
{8,8,8,8,8,8,8,8}
SELECT 1
ROLLBACK

BEGIN; UPDATE share SET part = total_now(fund); TABLE parts; ROLLBACK
----
BEGIN
UPDATE 8
array_agg
{8,15,29,57,113,225,449,897}
SELECT 1
ROLLBACK

BEGIN; UPDATE share SET part = 2 RETURNING total(fund), total_now(fund); ROLLBACK
----
BEGIN
total | total_now
8 | 9
8 | 10
8 | 11
8 | 12
8 | 13
8 | 14
8 | 15
8 | 16
UPDATE 8
ROLLBACK

BEGIN; DELETE FROM share WHERE total(fund) = 8; ROLLBACK
----
BEGIN
DELETE 8
ROLLBACK

BEGIN; DELETE FROM share WHERE total_now(fund) > 3; ROLLBACK
----
BEGIN
DELETE 5
ROLLBACK

BEGIN; DELETE FROM share WHERE id IN (1, 2, 3, 4) AND total_now(fund) > 6; ROLLBACK
----
BEGIN
DELETE 2
ROLLBACK

BEGIN; DELETE FROM share WHERE id < 4 RETURNING total_now(fund); ROLLBACK
----
BEGIN
total_now
7
6
5
DELETE 3
ROLLBACK

BEGIN; UPDATE share SET part = (SELECT total_now(fund)) WHERE id < 5; TABLE parts; ROLLBACK
----
BEGIN
UPDATE 4
array_agg
{8,15,29,57,1,1,1,1}
SELECT 1
ROLLBACK

BEGIN; UPDATE share SET tags = '{2}', part = tagged(fund); TABLE parts; ROLLBACK
----
BEGIN
UPDATE 8
array_agg
{8,8,8,8,8,8,8,8}
SELECT 1
ROLLBACK

-- Rows move ahead in the index that is scanned, and a table is copied into itself.
BEGIN; UPDATE share SET part = part + 1 WHERE part BETWEEN 1 AND 3;
INSERT INTO share SELECT id + 8, fund, total(fund) FROM share; TABLE parts; ROLLBACK
----
BEGIN
UPDATE 8
INSERT 0 8
array_agg
{2,2,2,2,2,2,2,2,16,16,16,16,16,16,16,16}
SELECT 1
ROLLBACK

BEGIN; INSERT INTO share SELECT id + 8, fund, 1 FROM share WHERE id < 4 RETURNING total_now(fund); ROLLBACK
----
BEGIN
total_now
9
10
11
INSERT 0 3
ROLLBACK

BEGIN; INSERT INTO share SELECT i, 1, 0 FROM generate_series(5, 10) i
ON CONFLICT (id) DO UPDATE SET part = total(share.fund) + (SELECT max(part) FROM share s WHERE s.id < share.id); TABLE parts; ROLLBACK
----
BEGIN
INSERT 0 6
array_agg
{1,1,1,1,9,9,9,9,0,0}
SELECT 1
ROLLBACK

BEGIN; MERGE INTO share USING generate_series(5, 10) g ON id = g
WHEN MATCHED THEN UPDATE SET part = total(fund) WHEN NOT MATCHED THEN INSERT VALUES (g, 1, total(g / g)); TABLE parts; ROLLBACK
----
BEGIN
MERGE 6
array_agg
{1,1,1,1,8,8,8,8,8,8}
SELECT 1
ROLLBACK

BEGIN; MERGE INTO share USING generate_series(9, 11) g ON id = g WHEN NOT MATCHED THEN INSERT VALUES (g, 1, total_now(1));
WITH made AS (INSERT INTO share VALUES (12, 1, total_now(1)), (13, 1, total_now(1)) RETURNING id) SELECT count(*), total(1), total_now(1) FROM made;
TABLE parts; ROLLBACK
----
BEGIN
MERGE 3
count | total | total_now
2 | 64 | 256
SELECT 1
array_agg
{1,1,1,1,1,1,1,1,8,16,32,64,128}
SELECT 1
ROLLBACK

-- A join gives each row several times, in different batches.
BEGIN; UPDATE share SET part = part + 1 FROM generate_series(1, 24) g WHERE id = g % 8 + 1; TABLE parts;
DELETE FROM share USING generate_series(1, 24) g WHERE id = g % 4 + 1; ROLLBACK
----
BEGIN
UPDATE 8
array_agg
{2,2,2,2,2,2,2,2}
SELECT 1
DELETE 4
ROLLBACK

MERGE INTO share USING generate_series(1, 9) g ON id = g % 8 WHEN MATCHED THEN UPDATE SET part = 0
----
ERROR 21000: MERGE command cannot affect row a second time
HINT: Ensure that not more than one source row matches any one target row.

-- One expression of a volatile function has one snapshot, and an exception block does not disturb that of the statement around it.
CREATE FUNCTION raise_all() RETURNS int LANGUAGE sql AS 'UPDATE share SET part = part + 1; SELECT 0';
CREATE FUNCTION around() RETURNS int[] LANGUAGE plpgsql AS $$
DECLARE seen int[] := ARRAY[total(1), raise_all(), total(1)];
BEGIN RETURN seen || total(1); END $$;
CREATE FUNCTION in_vain() RETURNS int LANGUAGE plpgsql AS $$
BEGIN INSERT INTO share SELECT i, 1, 1 FROM generate_series(100, 500) i; DELETE FROM share; RAISE 'no';
EXCEPTION WHEN OTHERS THEN RETURN 0; END $$
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION

BEGIN; SELECT around(); ROLLBACK
----
BEGIN
around
{8,0,8,16}
SELECT 1
ROLLBACK

BEGIN; SELECT array_agg(part + raise_all()), total(1) FROM share; ROLLBACK
----
BEGIN
array_agg | total
{1,1,1,1,1,1,1,1} | 8
SELECT 1
ROLLBACK

BEGIN; UPDATE share SET part = 2 WHERE id > 4; UPDATE share SET part = total(fund) + in_vain(); TABLE parts; ROLLBACK
----
BEGIN
UPDATE 4
UPDATE 8
array_agg
{12,12,12,12,12,12,12,12}
SELECT 1
ROLLBACK

BEGIN; CREATE TABLE copy AS SELECT part + raise_all() AS part, total(fund) FROM share; SELECT DISTINCT * FROM copy; ROLLBACK
----
BEGIN
SELECT 8
part | total
1 | 8
SELECT 1
ROLLBACK

-- A stable function finds its rows through an index that is younger than its statement.
BEGIN; CREATE FUNCTION add_index() RETURNS int LANGUAGE plpgsql AS 'BEGIN CREATE INDEX ON share (fund, part); RETURN 1; END';
SELECT total(add_index()); ROLLBACK
----
BEGIN
CREATE FUNCTION
total
8
SELECT 1
ROLLBACK

-- Cursors, with writes of later statements and of their functions.
BEGIN; DECLARE c CURSOR FOR SELECT part, total(fund), total_now(fund) FROM share WHERE id < 6 ORDER BY id; SELECT raise_all(); FETCH 1 c;
SAVEPOINT s; DELETE FROM share WHERE id > 1; FETCH 2 c; ROLLBACK TO s; FETCH ALL c; ROLLBACK
----
BEGIN
DECLARE CURSOR
raise_all
0
SELECT 1
part | total | total_now
1 | 8 | 16
FETCH 1
SAVEPOINT
DELETE 7
part | total | total_now
1 | 8 | 2
1 | 8 | 2
FETCH 2
ROLLBACK
part | total | total_now
1 | 8 | 16
1 | 8 | 16
FETCH 2
ROLLBACK

BEGIN; DECLARE c CURSOR FOR SELECT id FROM share ORDER BY id FOR UPDATE; UPDATE share SET part = 0 WHERE id > 2; FETCH ALL c; ROLLBACK
----
BEGIN
DECLARE CURSOR
UPDATE 6
id
1
2
FETCH 2
ROLLBACK

-- The same for rows that it has locked already. A change that was undone does not count.
BEGIN; DECLARE c CURSOR FOR SELECT id FROM share ORDER BY id FOR UPDATE; FETCH 1 c; SAVEPOINT s; UPDATE share SET part = 0; ROLLBACK TO s;
UPDATE share SET part = 0 WHERE id = 2; DELETE FROM share WHERE id > 3; FETCH 2 c; ROLLBACK
----
BEGIN
DECLARE CURSOR
id
1
FETCH 1
SAVEPOINT
UPDATE 8
ROLLBACK
UPDATE 1
DELETE 5
id
3
FETCH 1
ROLLBACK

-- Triggers of each volatility.
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql STABLE AS 'BEGIN NEW.part := (SELECT count(*) FROM share); RETURN NEW; END';
CREATE TRIGGER stamp BEFORE INSERT ON share FOR EACH ROW EXECUTE FUNCTION stamp()
----
CREATE FUNCTION
CREATE TRIGGER

BEGIN; INSERT INTO share SELECT id + 8 FROM share WHERE id < 6; TABLE parts; ROLLBACK
----
BEGIN
INSERT 0 5
array_agg
{1,1,1,1,1,1,1,1,8,8,8,8,8}
SELECT 1
ROLLBACK

BEGIN; ALTER FUNCTION stamp VOLATILE; INSERT INTO share SELECT id + 8 FROM share WHERE id < 6; TABLE parts; ROLLBACK
----
BEGIN
ALTER FUNCTION
INSERT 0 5
array_agg
{1,1,1,1,1,1,1,1,8,9,10,11,12}
SELECT 1
ROLLBACK

DROP TRIGGER stamp ON share;
CREATE FUNCTION add_one() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO share VALUES (9, 1, 1); RETURN NULL; END';
CREATE FUNCTION touch_last() RETURNS trigger LANGUAGE plpgsql
AS 'BEGIN IF OLD.id = 1 THEN UPDATE share SET fund = 2 WHERE id = TG_ARGV[0]::int; END IF; RETURN coalesce(NEW, OLD); END'
----
DROP TRIGGER
CREATE FUNCTION
CREATE FUNCTION

BEGIN; CREATE TRIGGER t BEFORE UPDATE ON share EXECUTE FUNCTION add_one(); UPDATE share SET part = 5; TABLE parts; ROLLBACK
----
BEGIN
CREATE TRIGGER
UPDATE 8
array_agg
{5,5,5,5,5,5,5,5,1}
SELECT 1
ROLLBACK

CREATE TRIGGER t BEFORE UPDATE OF part OR DELETE ON share FOR EACH ROW EXECUTE FUNCTION touch_last(8)
----
CREATE TRIGGER

UPDATE share SET part = 0
----
ERROR 27000: tuple to be updated was already modified by an operation triggered by the current command
HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

DELETE FROM share
----
ERROR 27000: tuple to be deleted was already modified by an operation triggered by the current command
HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

MERGE INTO share USING generate_series(1, 8) g ON id = g WHEN MATCHED THEN DELETE
----
ERROR 27000: tuple to be updated or deleted was already modified by an operation triggered by the current command
HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

WITH one AS (UPDATE share SET part = 0 WHERE id = 1 RETURNING id) UPDATE share SET part = 3 FROM one WHERE share.id = 8
----
ERROR 27000: tuple to be updated was already modified by an operation triggered by the current command
HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

-- A change that is not read runs after the main statement, and so does one that only such a change reads.
BEGIN; WITH one AS (UPDATE share SET part = 0 WHERE id = 1 RETURNING id), two AS (DELETE FROM share WHERE id IN (SELECT id + 1 FROM one))
UPDATE share SET part = 3 WHERE id = 8; SELECT id, fund, part FROM share ORDER BY id; ROLLBACK
----
BEGIN
UPDATE 1
id | fund | part
1 | 1 | 0
3 | 1 | 1
4 | 1 | 1
5 | 1 | 1
6 | 1 | 1
7 | 1 | 1
8 | 2 | 3
SELECT 7
ROLLBACK

DROP TRIGGER t ON share
----
DROP TRIGGER

UPDATE share SET part = raise_all()
----
ERROR 27000: tuple to be updated was already modified by an operation triggered by the current command
HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

-- Policies and constraints.
CREATE ROLE snapshot_member; GRANT ALL ON share, parts TO snapshot_member;
CREATE FUNCTION members() RETURNS int LANGUAGE sql STABLE SECURITY DEFINER AS 'SELECT count(*) FROM share';
ALTER TABLE share ENABLE ROW LEVEL SECURITY; CREATE POLICY whole ON share USING (members() + id - id = 8);
ALTER TABLE share ADD CHECK (total(fund) <= 8)
----
CREATE ROLE
GRANT
CREATE FUNCTION
ALTER TABLE
CREATE POLICY
ALTER TABLE

BEGIN; SET ROLE snapshot_member; DELETE FROM share; ROLLBACK
----
BEGIN
SET
DELETE 8
ROLLBACK

BEGIN; SET ROLE snapshot_member; INSERT INTO share SELECT id + 8, 1, 1 FROM share; ROLLBACK
----
BEGIN
SET
INSERT 0 8
ROLLBACK

DROP OWNED BY snapshot_member; DROP ROLE snapshot_member
----
DROP OWNED
DROP ROLE

-- Many rows: writes in sorted blocks, and scans at the leaseholders.
SET scan_page_rows = 0;
CREATE TABLE many (id int PRIMARY KEY, n int); CREATE INDEX ON many (n); INSERT INTO many SELECT i, i FROM generate_series(1, 3000) i;
CREATE FUNCTION sum_of_many(int) RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN (SELECT sum(n) FROM many); END'
----
SET
CREATE TABLE
CREATE INDEX
INSERT 0 3000
CREATE FUNCTION

UPDATE many SET n = CASE WHEN id % 1000 = 0 THEN sum_of_many(id) ELSE n + 1 END WHERE n > 0; INSERT INTO many SELECT id + 3000, n FROM many WHERE n % 2 = 0;
UPDATE many SET n = CASE WHEN many.id % 1000 = 0 THEN sum_of_many(many.id) ELSE other.n END FROM many other WHERE other.id = many.id - 1;
SELECT count(*), sum(n), max(n) FROM many
----
UPDATE 3000
INSERT 0 1503
UPDATE 3005
count | sum | max
4503 | 231802475 | 33758997
SELECT 1
