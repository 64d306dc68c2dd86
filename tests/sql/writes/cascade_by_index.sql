-- Cascades that take their children from the entries of an index.
CREATE TABLE p (a int, b int, PRIMARY KEY (a, b));
CREATE TABLE c (id int PRIMARY KEY, a int, b int, note text, FOREIGN KEY (a, b) REFERENCES p ON DELETE RESTRICT ON UPDATE CASCADE);
CREATE INDEX twice ON c (a, a);
INSERT INTO p VALUES (1, 1), (1, 2), (1, 3);
INSERT INTO c VALUES (1, 1, 1, 'x'), (2, 1, NULL, 'y')
----
CREATE TABLE
CREATE TABLE
CREATE INDEX
INSERT 0 3
INSERT 0 2

-- An index that repeats a column also lists the children of other keys.
MERGE INTO p USING (VALUES (1), (2)) v (b) ON p.b = v.b WHEN MATCHED AND v.b = 2 THEN DELETE WHEN MATCHED THEN UPDATE SET b = 10
----
MERGE 2

-- The columns of the index have another order and direction, and its entries hold further values.
DROP INDEX twice; CREATE INDEX ON c (b DESC, a) INCLUDE (note)
----
DROP INDEX
CREATE INDEX

MERGE INTO p USING (VALUES (10), (3)) v (b) ON p.b = v.b WHEN MATCHED AND v.b = 3 THEN DELETE WHEN MATCHED THEN UPDATE SET b = 20
----
MERGE 2

SELECT * FROM c ORDER BY id
----
id | a | b | note
1 | 1 | 20 | x
2 | 1 | NULL | y
SELECT 2

-- The transaction's own children count, in partitions with other columns and with keys of another type.
CREATE TABLE owner (id numeric PRIMARY KEY);
CREATE TABLE thing (id int, owner int REFERENCES owner ON DELETE CASCADE) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF thing FOR VALUES FROM (0) TO (50);
CREATE TABLE high (owner int, id int);
ALTER TABLE thing ATTACH PARTITION high FOR VALUES FROM (50) TO (200);
CREATE INDEX ON thing (owner);
INSERT INTO owner VALUES (0), (1.0), (1.5), (2);
INSERT INTO thing SELECT n, n % 3 FROM generate_series(0, 98) n
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
ALTER TABLE
CREATE INDEX
INSERT 0 4
INSERT 0 99

BEGIN; UPDATE thing SET owner = 2 WHERE id = 1; UPDATE thing SET owner = 1 WHERE id = 98; INSERT INTO thing VALUES (100, 0);
DELETE FROM owner WHERE id < 2; COMMIT
----
BEGIN
UPDATE 1
UPDATE 1
INSERT 0 1
DELETE 3
COMMIT

SELECT owner, count(*), min(id), max(id) FROM thing GROUP BY owner
----
owner | count | min | max
2 | 33 | 1 | 95
SELECT 1
