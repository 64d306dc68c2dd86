-- Open cursors beside the later statements of their transaction: WHERE CURRENT OF, and DDL.
CREATE TABLE step (place int PRIMARY KEY, name text); INSERT INTO step VALUES (1, 'wash'), (2, 'dry'), (3, 'fold')
----
CREATE TABLE
INSERT 0 3

-- CURRENT OF follows its row to a new key, although another row has taken the old one.
BEGIN; DECLARE c CURSOR FOR SELECT name FROM step ORDER BY place FOR UPDATE; MOVE 2 c; UPDATE step SET place = place - 1; UPDATE step SET name = upper(name) WHERE CURRENT OF c RETURNING *
----
BEGIN
DECLARE CURSOR
MOVE 2
UPDATE 3
place | name
1 | DRY
UPDATE 1

UPDATE step SET place = 10 WHERE CURRENT OF c; UPDATE step SET place = 1 WHERE place = 2; UPDATE step SET place = place + 1 WHERE CURRENT OF c RETURNING *
----
UPDATE 1
UPDATE 1
place | name
11 | DRY
UPDATE 1

-- A move that is rolled back does not count.
SAVEPOINT s; UPDATE step SET place = 20 WHERE CURRENT OF c; ROLLBACK TO s; DELETE FROM step WHERE CURRENT OF c RETURNING *
----
SAVEPOINT
UPDATE 1
ROLLBACK
place | name
11 | DRY
DELETE 1

-- A deleted row stays deleted, whichever row gets its key.
INSERT INTO step VALUES (11, 'iron'); DELETE FROM step WHERE CURRENT OF c; ROLLBACK
----
INSERT 0 1
DELETE 0
ROLLBACK

-- The row of a cursor without a lock may have moved before it was fetched.
BEGIN; DECLARE c CURSOR FOR SELECT name FROM step WHERE name = 'dry'; UPDATE step SET place = place - 1; FETCH c; DELETE FROM step WHERE CURRENT OF c RETURNING *; ROLLBACK
----
BEGIN
DECLARE CURSOR
UPDATE 3
name
dry
FETCH 1
place | name
1 | dry
DELETE 1
ROLLBACK

CREATE TABLE price (shop text, amount numeric, note text, PRIMARY KEY (shop, amount)) PARTITION BY LIST (shop); CREATE TABLE price_a PARTITION OF price FOR VALUES IN ('a'); CREATE TABLE price_b PARTITION OF price FOR VALUES IN ('b'); INSERT INTO price VALUES ('a', 1.50, 'first'), ('b', 2.50, 'second')
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2

-- A row is followed within its partition, and lost when it leaves that.
BEGIN; DECLARE c CURSOR FOR SELECT note FROM price ORDER BY shop DESC FOR UPDATE; MOVE c; UPDATE price SET amount = amount + 1; UPDATE price SET shop = 'a' WHERE CURRENT OF c RETURNING *; DELETE FROM price WHERE CURRENT OF c; ROLLBACK
----
BEGIN
DECLARE CURSOR
MOVE 1
UPDATE 2
shop | amount | note
a | 3.50 | second
UPDATE 1
DELETE 0
ROLLBACK

-- A statement may name a partition of the cursor's table.
BEGIN; DECLARE c CURSOR FOR SELECT note FROM price ORDER BY shop FOR UPDATE; MOVE c; DELETE FROM price_b WHERE CURRENT OF c; DELETE FROM price_a WHERE CURRENT OF c RETURNING note; ROLLBACK
----
BEGIN
DECLARE CURSOR
MOVE 1
DELETE 0
note
first
DELETE 1
ROLLBACK

-- In a routine: a loop over a cursor, a cursor in a variable, and the client's cursor.
BEGIN; DO $$ DECLARE c CURSOR FOR SELECT * FROM step FOR UPDATE; BEGIN FOR r IN c LOOP UPDATE step SET place = r.place * 10 WHERE CURRENT OF c; END LOOP; END $$; SELECT * FROM step ORDER BY place
----
BEGIN
DO
place | name
10 | wash
20 | dry
30 | fold
SELECT 3

DO $$ DECLARE c refcursor; r record; BEGIN OPEN c FOR SELECT name FROM step WHERE place = 20; FETCH c INTO r; DELETE FROM step WHERE CURRENT OF c; CLOSE c; END $$; SELECT * FROM step ORDER BY place
----
DO
place | name
10 | wash
30 | fold
SELECT 2

CREATE FUNCTION shout(c refcursor) RETURNS text LANGUAGE plpgsql AS $$ DECLARE said text; BEGIN UPDATE step SET name = upper(name) WHERE CURRENT OF c RETURNING name INTO said; RETURN said; END $$; DECLARE mine CURSOR FOR SELECT place FROM step ORDER BY place FOR UPDATE; MOVE 2 mine; SELECT shout('mine'); CLOSE mine
----
CREATE FUNCTION
DECLARE CURSOR
MOVE 2
shout
FOLD
SELECT 1
CLOSE CURSOR

-- The client can use a routine's cursor too, whose rows show no keys.
DO $$ DECLARE c refcursor := 'theirs'; BEGIN OPEN c FOR SELECT name FROM step WHERE place = 10; END $$; FETCH theirs; DELETE FROM step WHERE CURRENT OF theirs RETURNING *
----
DO
name
wash
FETCH 1
place | name
10 | wash
DELETE 1

MOVE theirs; SELECT shout('theirs')
----
MOVE 0
ERROR 24000: cursor "theirs" is not positioned on a row
CONTEXT: SQL statement "UPDATE step SET name = upper(name) WHERE CURRENT OF c RETURNING name"
PL/pgSQL function shout(refcursor) line 1 at SQL statement

ROLLBACK; DO $$ DECLARE c refcursor := 'unknown'; BEGIN DELETE FROM step WHERE CURRENT OF c; END $$
----
ROLLBACK
ERROR 34000: cursor "unknown" does not exist
CONTEXT: SQL statement "DELETE FROM step WHERE CURRENT OF c"
PL/pgSQL function inline_code_block line 1 at SQL statement

-- DDL must not change a table that a locking cursor reads.
CREATE INDEX by_name ON step (name); CREATE TABLE owner (id int PRIMARY KEY); ALTER TABLE step ADD owner int REFERENCES owner; CREATE MATERIALIZED VIEW names AS SELECT name FROM step
----
CREATE INDEX
CREATE TABLE
ALTER TABLE
SELECT 3

BEGIN; DECLARE c CURSOR FOR SELECT place FROM step ORDER BY place FOR UPDATE; DECLARE d CURSOR FOR SELECT * FROM names, price FOR SHARE OF price; FETCH c; SAVEPOINT s; TRUNCATE step
----
BEGIN
DECLARE CURSOR
DECLARE CURSOR
place
1
FETCH 1
SAVEPOINT
ERROR 55006: cannot TRUNCATE TABLE "step" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; TRUNCATE owner CASCADE
----
ROLLBACK
NOTICE: truncate cascades to table "step"
ERROR 55006: cannot drop or rewrite "step" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; DROP TABLE step CASCADE
----
ROLLBACK
NOTICE: drop cascades to materialized view names
ERROR 55006: cannot drop or rewrite "step" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; DROP SCHEMA public CASCADE
----
ROLLBACK
NOTICE: drop cascades to 4 other objects
ERROR 55006: cannot drop or rewrite "step" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; ALTER TABLE step ADD n int
----
ROLLBACK
ERROR 55006: cannot ALTER TABLE "step" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; CREATE INDEX ON step (owner)
----
ROLLBACK
ERROR 55006: cannot CREATE INDEX "step" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; REFRESH MATERIALIZED VIEW names
----
ROLLBACK
ERROR 55006: cannot REFRESH MATERIALIZED VIEW "names" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; DO $$ BEGIN TRUNCATE step; END $$
----
ROLLBACK
ERROR 55006: cannot TRUNCATE TABLE "step" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.
CONTEXT: SQL statement "TRUNCATE step"
PL/pgSQL function inline_code_block line 1 at SQL statement

-- New names and the loss of an index do no harm, nor does a change of another table.
ROLLBACK TO s; DROP INDEX by_name; ALTER TABLE step RENAME name TO title; ALTER TABLE step RENAME TO task; ALTER TABLE owner ADD n int; FETCH ALL c
----
ROLLBACK
DROP INDEX
ALTER TABLE
ALTER TABLE
ALTER TABLE
place
2
3
FETCH 2

CLOSE c; TRUNCATE task; ROLLBACK
----
CLOSE CURSOR
TRUNCATE TABLE
ROLLBACK

-- A cursor uses the partitions that it reads.
BEGIN; DECLARE c CURSOR FOR SELECT note FROM price WHERE shop = 'a' FOR UPDATE; TRUNCATE price_b; SAVEPOINT s; TRUNCATE price_a
----
BEGIN
DECLARE CURSOR
TRUNCATE TABLE
SAVEPOINT
ERROR 55006: cannot TRUNCATE TABLE "price_a" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; ALTER TABLE price ADD n int
----
ROLLBACK
ERROR 55006: cannot ALTER TABLE "price_a" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; CREATE INDEX ON price (note)
----
ROLLBACK
ERROR 55006: cannot CREATE INDEX "price_a" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; ALTER TABLE price DISABLE TRIGGER USER
----
ROLLBACK
ALTER TABLE

ROLLBACK TO s; CREATE TABLE price_c PARTITION OF price FOR VALUES IN ('c'); ALTER TABLE price DETACH PARTITION price_a; FETCH c; ROLLBACK
----
ROLLBACK
CREATE TABLE
ALTER TABLE
note
first
FETCH 1
ROLLBACK

-- So do the cursors and loops of routines, until they are closed or left.
BEGIN; DO $$ DECLARE c refcursor := 'c'; BEGIN OPEN c FOR SELECT * FROM price FOR UPDATE; END $$; SAVEPOINT s; TRUNCATE price
----
BEGIN
DO
SAVEPOINT
ERROR 55006: cannot TRUNCATE TABLE "price_a" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.

ROLLBACK TO s; DO $$ DECLARE c refcursor := 'c'; BEGIN CLOSE c; TRUNCATE price; END $$; ROLLBACK
----
ROLLBACK
DO
ROLLBACK

DO $$ DECLARE r record; BEGIN FOR r IN SELECT * FROM price FOR UPDATE LOOP TRUNCATE price; END LOOP; END $$
----
ERROR 55006: cannot TRUNCATE TABLE "price_a" because it is being used by active queries in this session
HINT: Close the cursor or the portal first.
CONTEXT: SQL statement "TRUNCATE price"
PL/pgSQL function inline_code_block line 1 at SQL statement

BEGIN; DO $$ DECLARE r record; BEGIN <<whole>> LOOP FOR r IN SELECT * FROM price FOR UPDATE LOOP EXIT whole; END LOOP; END LOOP; BEGIN FOR r IN SELECT * FROM price FOR UPDATE LOOP RAISE 'stop'; END LOOP; EXCEPTION WHEN OTHERS THEN TRUNCATE price; END; END $$; ROLLBACK
----
BEGIN
DO
ROLLBACK

-- A cursor ends before ON COMMIT, and one that is held uses no table.
BEGIN; CREATE TEMP TABLE brief ON COMMIT DROP AS SELECT 1 AS n; DECLARE c CURSOR FOR TABLE brief; DECLARE held CURSOR WITH HOLD FOR SELECT note FROM price ORDER BY note; COMMIT
----
BEGIN
SELECT 1
DECLARE CURSOR
DECLARE CURSOR
COMMIT

DROP TABLE price; FETCH ALL held
----
DROP TABLE
note
first
second
FETCH 2

-- A cursor that locks nothing keeps its rows beside any DDL, but CURRENT OF does not take a new row for its own.
-- Quorate only from here on: PostgreSQL refuses the DDL
BEGIN; CREATE TABLE plain (id int PRIMARY KEY); INSERT INTO plain VALUES (1), (2); DECLARE c CURSOR FOR TABLE plain; FETCH c; TRUNCATE plain; INSERT INTO plain VALUES (2); FETCH c; DELETE FROM plain WHERE CURRENT OF c
----
BEGIN
CREATE TABLE
INSERT 0 2
DECLARE CURSOR
id
1
FETCH 1
TRUNCATE TABLE
INSERT 0 1
id
2
FETCH 1
ERROR 24000: table "plain" was truncated or rewritten after cursor "c" was opened

ROLLBACK; CREATE TABLE wanted AS SELECT 'a' AS name UNION SELECT 'b'; DO $$ DECLARE r record; BEGIN FOR r IN SELECT name FROM wanted ORDER BY 1 LOOP EXECUTE format('ALTER TABLE wanted ADD %I int', r.name); END LOOP; END $$; SELECT * FROM wanted ORDER BY 1
----
ROLLBACK
SELECT 2
DO
name | a | b
a | NULL | NULL
b | NULL | NULL
SELECT 2
