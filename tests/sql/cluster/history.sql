-- A DELETE comes back with what its cascades took.
CREATE TABLE customer (id serial PRIMARY KEY, name text UNIQUE NOT NULL)
----
CREATE TABLE

CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customer ON DELETE CASCADE, total numeric(6,2))
----
CREATE TABLE

INSERT INTO customer (name) VALUES ('Ann'), ('Bob')
----
INSERT 0 2

INSERT INTO orders VALUES (1, 1, 10), (2, 2, 20)
----
INSERT 0 2

DELETE FROM customer
----
DELETE 2

-- Quorate only from here on: PostgreSQL has no UNDO, UNDROP or feed of changes.
SELECT table_name, op, key, old, new FROM quorate.changes(quorate.last_commit_id() - 1)
----
table_name | op | key | old | new
customer | delete | {"id": 1} | {"id": 1, "name": "Ann"} | NULL
customer | delete | {"id": 2} | {"id": 2, "name": "Bob"} | NULL
orders | delete | {"id": 1} | {"id": 1, "total": 10.00, "customer": 1} | NULL
orders | delete | {"id": 2} | {"id": 2, "total": 20.00, "customer": 2} | NULL
SELECT 4

UNDO LAST TRANSACTION
----
UNDO 4

SELECT name, total FROM customer JOIN orders ON customer = customer.id ORDER BY 1
----
name | total
Ann | 10.00
Bob | 20.00
SELECT 2

-- Rows may have exchanged unique keys, and changed their primary keys.
BEGIN; UPDATE customer SET name = 'x' WHERE id = 1; UPDATE customer SET name = 'Ann' WHERE id = 2; UPDATE customer SET name = 'Bob' WHERE id = 1; UPDATE orders SET id = id + 10; COMMIT
----
BEGIN
UPDATE 1
UPDATE 1
UPDATE 1
UPDATE 2
COMMIT

UNDO TRANSACTION quorate.last_commit_id()
----
UNDO 6

SELECT customer.id, orders.id FROM customer JOIN orders ON customer = customer.id WHERE name = 'Ann'
----
id | id
1 | 1
SELECT 1

-- An undo makes no rows follow, and breaks no constraint.
INSERT INTO customer VALUES (3, 'Cy')
----
INSERT 0 1

b:
INSERT INTO orders VALUES (3, 3, 30)
----
INSERT 0 1

a:
UNDO LAST TRANSACTION
----
ERROR 23503: update or delete on table "customer" violates foreign key constraint "orders_customer_fkey" on table "orders"
DETAIL: Key (id)=(3) is still referenced from table "orders".

-- Rows that were changed since. The message is left out here and below: it has an ID, which background commits shift.
UPDATE orders SET total = 0
----
UPDATE 3

BEGIN; UPDATE orders SET total = 5 WHERE id = 2
----
BEGIN
UPDATE 1

DO $$ DECLARE d text; BEGIN UNDO LAST TRANSACTION; EXCEPTION WHEN OTHERS THEN GET STACKED DIAGNOSTICS d = PG_EXCEPTION_DETAIL; RAISE NOTICE '% %', SQLSTATE, d; END $$
----
NOTICE: 55000 Row /orders/orders_pkey/2 was changed by this transaction.
DO

UNDO LAST TRANSACTION SKIP CHANGED; COMMIT
----
NOTICE: 1 row was changed since, and stays as it is
UNDO 2
COMMIT

SELECT id, total FROM orders ORDER BY id
----
id | total
1 | 10.00
2 | 5.00
3 | 30.00
SELECT 3

UNDO TRANSACTION NULL
----
ERROR 22004: the ID of the transaction to undo is NULL

UNDO TRANSACTION -1
----
ERROR 22023: -1 is not a transaction ID

BEGIN READ ONLY; UNDO LAST TRANSACTION
----
BEGIN
ERROR 25006: cannot execute UNDO in a read-only transaction

ROLLBACK
----
ROLLBACK

-- Changes of definitions, and rows that enter the catalog with their table.
CREATE TABLE plain AS SELECT 1 AS a, '"\u0000"'::json AS j
----
SELECT 1

ALTER TABLE plain ADD b int DEFAULT 7
----
ALTER TABLE

ALTER TABLE plain ALTER a TYPE text
----
ALTER TABLE

ALTER TABLE plain RENAME TO bare
----
ALTER TABLE

TRUNCATE bare
----
TRUNCATE TABLE

SELECT table_name, op, new - 'columns' FROM quorate.changes(relation => 'bare')
----
table_name | op | ?column?
plain | create | {"key": ["rowid"], "name": "plain", "schema": "public", "partition_of": null}
plain | insert | {"a": 1, "j": "\"\\u0000\""}
plain | alter | {"key": ["rowid"], "fill": {"b": 7}, "name": "plain", "schema": "public", "partition_of": null}
plain | alter | {"key": ["rowid"], "name": "plain", "schema": "public", "partition_of": null}
plain | truncate | NULL
plain | insert | {"a": "1", "b": 7, "j": "\"\\u0000\""}
bare | alter | {"key": ["rowid"], "name": "bare", "schema": "public", "partition_of": null}
bare | truncate | NULL
SELECT 8

SELECT quorate.changes()
----
ERROR 0A000: quorate.changes is not supported here
HINT: Call it alone in FROM.

-- Rights are today's; tables that a role cannot read whole are left out.
CREATE ROLE clerk; GRANT SELECT, DELETE ON orders, customer TO clerk; GRANT SELECT (a) ON bare TO clerk; ALTER TABLE customer ENABLE ROW LEVEL SECURITY
----
CREATE ROLE
GRANT
GRANT
ALTER TABLE

SET ROLE clerk
----
SET

SELECT DISTINCT table_name FROM quorate.changes()
----
table_name
orders
SELECT 1

SELECT op FROM quorate.changes(relation => 'customer')
----
ERROR 42501: the changes of table "customer" would be affected by row-level security

SELECT op FROM quorate.changes(relation => 'bare')
----
ERROR 42501: permission denied for table bare

DELETE FROM orders WHERE id = 3
----
DELETE 1

UNDO LAST TRANSACTION
----
ERROR 42501: permission denied for table orders

SELECT quorate.create_cursor('mine')
----
ERROR 42501: permission denied to change cursors
DETAIL: A cursor keeps the history of the whole cluster, which needs the attribute REPLICATION.

RESET ROLE
----
RESET

-- UNDROP, beside a new table of the same name.
COMMENT ON TABLE customer IS 'people'; CREATE VIEW names AS SELECT name FROM customer
----
COMMENT
CREATE VIEW

DROP TABLE orders
----
DROP TABLE

DROP TABLE customer CASCADE
----
NOTICE: drop cascades to view names
DROP TABLE

CREATE TABLE customer (id serial PRIMARY KEY)
----
CREATE TABLE

UNDROP TABLE customer
----
ERROR 42P07: relation "customer" already exists
HINT: Give the table another name: UNDROP TABLE customer AS name.

SET ROLE clerk; UNDROP TABLE orders
----
SET
ERROR 42501: must be owner of table orders

RESET ROLE; UNDROP TABLE customer AS former
----
RESET
NOTICE: view names was dropped with the table and is not restored
UNDROP TABLE

UNDROP TABLE orders
----
NOTICE: foreign key "orders_customer_fkey" is restored as NOT VALID
UNDROP TABLE

UNDROP TABLE orders
----
ERROR 42P01: there is no dropped table "orders"
HINT: A dropped table is kept for as long as the cluster setting retention says.

INSERT INTO former (name) VALUES ('Di') RETURNING id > 3
----
?column?
t
INSERT 0 1

INSERT INTO former (name) VALUES ('Ann')
----
ERROR 23505: duplicate key value violates unique constraint "customer_name_key"
DETAIL: Key (name)=(Ann) already exists.

INSERT INTO orders VALUES (9, 99, 0)
----
ERROR 23503: insert or update on table "orders" violates foreign key constraint "orders_customer_fkey"
DETAIL: Key (customer)=(99) is not present in table "former".

SELECT obj_description('former'::regclass), has_table_privilege('clerk', 'former', 'DELETE'), relrowsecurity, (SELECT count(*) FROM orders) FROM pg_class WHERE relname = 'former'
----
obj_description | has_table_privilege | relrowsecurity | count
people | t | t | 2
SELECT 1

SELECT relname FROM pg_class WHERE relname ~ '^(former|customer)' ORDER BY 1
----
relname
customer
customer_id_seq
customer_name_key
customer_pkey
former
former_id_seq
former_pkey
SELECT 7

-- The schema may be a new one.
CREATE SCHEMA s; CREATE TABLE s.t AS SELECT 1 AS a
----
CREATE SCHEMA
SELECT 1

DROP SCHEMA s CASCADE
----
NOTICE: drop cascades to table s.t
DROP SCHEMA

CREATE SCHEMA s; UNDROP TABLE s.t; SELECT * FROM s.t
----
CREATE SCHEMA
UNDROP TABLE
a
1
SELECT 1

-- Partitions.
CREATE TABLE event (day int PRIMARY KEY, what text) PARTITION BY RANGE (day); CREATE TABLE early PARTITION OF event FOR VALUES FROM (0) TO (10); CREATE TABLE late PARTITION OF event DEFAULT
----
CREATE TABLE
CREATE TABLE
CREATE TABLE

INSERT INTO event VALUES (1, 'a'), (20, 'b')
----
INSERT 0 2

UPDATE event SET day = 21 - day
----
UPDATE 2

UNDO LAST TRANSACTION
----
UNDO 2

SELECT table_name, op, key, new->>'partition_of' FROM quorate.changes(relation => 'event')
----
table_name | op | key | ?column?
early | create | NULL | event
late | create | NULL | event
early | insert | {"day": 1} | NULL
late | insert | {"day": 20} | NULL
early | update | {"day": 1} | NULL
late | update | {"day": 20} | NULL
early | update | {"day": 1} | NULL
late | update | {"day": 20} | NULL
SELECT 8

DROP TABLE event
----
DROP TABLE

UNDROP TABLE event
----
UNDROP TABLE

SELECT tableoid::regclass, * FROM event ORDER BY day
----
tableoid | day | what
early | 1 | a
late | 20 | b
SELECT 2

DROP TABLE early
----
DROP TABLE

UNDROP TABLE early
----
NOTICE: table "early" is no longer a partition of "event"
UNDROP TABLE

ALTER TABLE event ATTACH PARTITION early FOR VALUES FROM (0) TO (10)
----
ALTER TABLE

SELECT count(*) FROM event
----
count
2
SELECT 1

-- The rows that a trigger wrote are undone, and it does not fire again.
CREATE TABLE audit (n int); CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (1); RETURN NULL; END'; CREATE TRIGGER noted AFTER INSERT OR DELETE ON s.t FOR EACH ROW EXECUTE FUNCTION noted()
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER

DELETE FROM s.t
----
DELETE 1

UNDO LAST TRANSACTION; SELECT count(*) FROM audit
----
UNDO 2
count
0
SELECT 1

DROP TABLE s.t; DROP FUNCTION noted
----
DROP TABLE
DROP FUNCTION

DO $$ DECLARE d text; BEGIN UNDROP TABLE s.t; EXCEPTION WHEN OTHERS THEN GET STACKED DIAGNOSTICS d = PG_EXCEPTION_DETAIL; RAISE NOTICE '% %', SQLSTATE, d; END $$
----
NOTICE: 55000 It needs function noted(), which is gone.
DO

-- Cursors move with their transaction, and only forward.
SELECT quorate.create_cursor('c') > 0
----
?column?
t
SELECT 1

SELECT quorate.create_cursor('c')
----
ERROR 42710: cursor "c" already exists

SELECT quorate.create_cursor('')
----
ERROR 42602: the name of a cursor has 1 to 63 bytes

SELECT quorate.advance_cursor('c', 1) = commit_id, kind, name, state FROM quorate.holds
----
?column? | kind | name | state
t | cursor | c | active
SELECT 1

BEGIN; SELECT quorate.drop_cursor('c'); ROLLBACK
----
BEGIN
drop_cursor
(blank)
SELECT 1
ROLLBACK

SELECT quorate.drop_cursor('c')
----
drop_cursor
(blank)
SELECT 1

SELECT quorate.advance_cursor('c', 1)
----
ERROR 42704: cursor "c" does not exist
HINT: quorate.holds lists the cursors of the feed.
