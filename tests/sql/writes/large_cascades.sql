-- Cascades to so many children that a statement outside a block takes no locks. It reads no child whose indexes need only its keys.
-- Slow: each case needs more than four thousand rows.
CREATE TABLE p (id bigint PRIMARY KEY);
CREATE TABLE c (name text, n int, p int REFERENCES p ON DELETE CASCADE, note text, PRIMARY KEY (name, n));
CREATE INDEX ON c (p);
CREATE UNIQUE INDEX by_sum ON c ((p + n), name DESC) INCLUDE (p) WHERE n > 10;
CREATE TABLE toy (name text, n int, FOREIGN KEY (name, n) REFERENCES c ON DELETE CASCADE);
CREATE TABLE debt (name text, n int, FOREIGN KEY (name, n) REFERENCES c);
CREATE PUBLICATION children FOR TABLE c;
CREATE PROCEDURE fill() LANGUAGE sql AS $$
  INSERT INTO p SELECT generate_series(0, 9) ON CONFLICT DO NOTHING;
  INSERT INTO c SELECT 'c' || n, n, n % 10, 'note ' || n FROM generate_series(1, 4700) n ON CONFLICT DO NOTHING $$;
CALL fill();
INSERT INTO toy VALUES ('c8', 8), ('c9', 9);
INSERT INTO debt VALUES ('c4000', 4000)
----
CREATE TABLE
CREATE TABLE
CREATE INDEX
CREATE INDEX
CREATE TABLE
CREATE TABLE
CREATE PUBLICATION
CREATE PROCEDURE
CALL
INSERT 0 2
INSERT 0 1

-- The keys of the children reach the next level.
DELETE FROM p WHERE id < 9
----
ERROR 23503: update or delete on table "c" violates foreign key constraint "debt_name_n_fkey" on table "debt"
DETAIL: Key (name, n)=(c4000, 4000) is still referenced from table "debt".

DELETE FROM debt
----
DELETE 1

-- Children that are parents too are locked, so the inserter of a grandchild is waited for, and commits.
b:
BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO toy VALUES ('c998', 998)
----
BEGIN
INSERT 0 1

a:
SET lock_timeout = '100ms'
----
SET

DELETE FROM p WHERE id < 9
----
ERROR 55P03: canceling statement due to lock timeout

DELETE FROM c
----
ERROR 55P03: canceling statement due to lock timeout

b:
COMMIT
----
COMMIT

a:
RESET lock_timeout
----
RESET

DELETE FROM p WHERE id < 9
----
DELETE 9

SELECT * FROM toy; DROP TABLE toy, debt; CALL fill()
----
name | n
c9 | 9
SELECT 1
DROP TABLE
CALL

-- Now no child is read.
DELETE FROM p WHERE id < 9
----
DELETE 9

-- No entry is left behind: one would be counted, or stop the insertion of its row.
SET enable_seqscan = off;
SELECT count(*), min(p) FROM c WHERE p >= 0;
CALL fill();
SELECT count(*) FROM c WHERE n > 10 AND p + n > 0
----
SET
count | min
470 | 9
SELECT 1
CALL
count
4690
SELECT 1

-- An index of a further column needs the rows.
DROP PUBLICATION children; CREATE UNIQUE INDEX by_note ON c (note)
----
DROP PUBLICATION
CREATE INDEX

DELETE FROM p WHERE id < 9
----
DELETE 9

SELECT count(*) FROM c WHERE note > ''; CALL fill(); DROP INDEX by_note
----
count
470
SELECT 1
CALL
DROP INDEX

-- A block locks them, and can take the deletion back.
BEGIN; SAVEPOINT s; DELETE FROM p WHERE id < 9; SELECT count(*) FROM c WHERE p >= 0; ROLLBACK TO s; SELECT count(*) FROM c WHERE p >= 0; COMMIT
----
BEGIN
SAVEPOINT
DELETE 9
count
470
SELECT 1
ROLLBACK
count
4700
SELECT 1
COMMIT

-- Triggers see whole rows.
CREATE TABLE seen (notes bigint);
CREATE FUNCTION count_notes() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO seen SELECT count(note) FROM gone; RETURN NULL; END $$;
CREATE TRIGGER counting AFTER DELETE ON c REFERENCING OLD TABLE AS gone EXECUTE FUNCTION count_notes()
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER

DELETE FROM p WHERE id < 9
----
DELETE 9

SELECT * FROM seen; DROP TRIGGER counting ON c; CALL fill()
----
notes
4230
SELECT 1
DROP TRIGGER
CALL

-- Policies do not hold a cascade back.
CREATE ROLE clerk; GRANT ALL ON p, c TO clerk; ALTER TABLE c ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON c USING (note = 'note 1'); SET ROLE clerk
----
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY
SET

DELETE FROM p WHERE id < 9
----
DELETE 9

RESET ROLE; SELECT count(*) FROM c
----
RESET
count
470
SELECT 1

-- A table that refers to itself, with a child that the statement has deleted already.
CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree ON DELETE CASCADE);
CREATE INDEX ON tree (up);
INSERT INTO tree SELECT n, CASE WHEN n < 2 THEN NULL WHEN n < 4200 THEN 0 WHEN n < 4300 THEN n - 100 ELSE 1 END FROM generate_series(0, 4309) n
----
CREATE TABLE
CREATE INDEX
INSERT 0 4310

DELETE FROM tree WHERE id IN (0, 7)
----
DELETE 2

SELECT count(*), min(id) FROM tree WHERE up >= 0
----
count | min
10 | 4300
SELECT 1

-- The parent's 1.0 does not tell that its children have 1.00, which this index tells apart.
CREATE TABLE amount (id numeric PRIMARY KEY);
CREATE TABLE payment (id int PRIMARY KEY, amount numeric REFERENCES amount ON DELETE CASCADE);
CREATE INDEX ON payment (amount);
CREATE INDEX ON payment (scale(amount));
CREATE TABLE share (id int PRIMARY KEY, amount numeric REFERENCES amount ON DELETE CASCADE) PARTITION BY HASH (id);
CREATE TABLE share0 PARTITION OF share FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE share1 PARTITION OF share FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO amount VALUES (1.0);
INSERT INTO payment SELECT generate_series(1, 4200), 1.00;
INSERT INTO share SELECT generate_series(1, 10), 1
----
CREATE TABLE
CREATE TABLE
CREATE INDEX
CREATE INDEX
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 4200
INSERT 0 10

DELETE FROM amount
----
DELETE 1

SELECT count(*) FROM payment WHERE scale(amount) = 2; SELECT count(*) FROM share
----
count
0
SELECT 1
count
0
SELECT 1

-- A cascade without locks does not pass the lock of a child, and spares the child that has left meanwhile.
CALL fill()
----
CALL

b:
BEGIN; UPDATE c SET p = 9 WHERE name = 'c21' AND n = 21
----
BEGIN
UPDATE 1

a:
SET lock_timeout = '100ms'
----
SET

DELETE FROM p WHERE id < 9
----
ERROR 55P03: canceling statement due to lock timeout

b:
COMMIT
----
COMMIT

a:
DELETE FROM p WHERE id < 9
----
DELETE 9

SELECT count(*) FROM c
----
count
471
SELECT 1
