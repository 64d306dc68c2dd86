-- A DELETE comes back with what its cascades took.
CREATE TABLE customer (id serial PRIMARY KEY, name text UNIQUE NOT NULL)
----

CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customer ON DELETE CASCADE, total numeric(6,2))
----

INSERT INTO customer (name) VALUES ('Ann'), ('Bob')
----

INSERT INTO orders VALUES (1, 1, 10), (2, 2, 20)
----

DELETE FROM customer
----

SELECT table_name, op, key, old, new FROM quorate.changes(quorate.last_commit_id() - 1)
----

UNDO LAST TRANSACTION
----

SELECT name, total FROM customer JOIN orders ON customer = customer.id ORDER BY 1
----

-- Rows may have exchanged unique keys, and changed their primary keys.
BEGIN; UPDATE customer SET name = 'x' WHERE id = 1; UPDATE customer SET name = 'Ann' WHERE id = 2; UPDATE customer SET name = 'Bob' WHERE id = 1; UPDATE orders SET id = id + 10; COMMIT
----

UNDO TRANSACTION quorate.last_commit_id()
----

SELECT customer.id, orders.id FROM customer JOIN orders ON customer = customer.id WHERE name = 'Ann'
----

-- An undo makes no rows follow, and breaks no constraint.
INSERT INTO customer VALUES (3, 'Cy')
----

b:
INSERT INTO orders VALUES (3, 3, 30)
----

a:
UNDO LAST TRANSACTION
----

-- Rows that were changed since.
UPDATE orders SET total = 0
----

BEGIN; UPDATE orders SET total = 5 WHERE id = 2
----

SAVEPOINT s; UNDO LAST TRANSACTION
----

ROLLBACK TO s; UNDO LAST TRANSACTION SKIP CHANGED; COMMIT
----

SELECT id, total FROM orders ORDER BY id
----

UNDO TRANSACTION NULL
----

UNDO TRANSACTION -1
----

BEGIN READ ONLY; UNDO LAST TRANSACTION
----

ROLLBACK
----

-- Changes of definitions, and rows that enter the catalog with their table.
CREATE TABLE plain AS SELECT 1 AS a, '"\u0000"'::json AS j
----

ALTER TABLE plain ADD b int DEFAULT 7
----

ALTER TABLE plain ALTER a TYPE text
----

ALTER TABLE plain RENAME TO bare
----

TRUNCATE bare
----

SELECT table_name, op, new - 'columns' FROM quorate.changes(relation => 'bare')
----

SELECT quorate.changes()
----

-- Rights are today's; tables that a role cannot read whole are left out.
CREATE ROLE clerk; GRANT SELECT, DELETE ON orders, customer TO clerk; GRANT SELECT (a) ON bare TO clerk; ALTER TABLE customer ENABLE ROW LEVEL SECURITY
----

SET ROLE clerk
----

SELECT DISTINCT table_name FROM quorate.changes()
----

SELECT op FROM quorate.changes(relation => 'customer')
----

SELECT op FROM quorate.changes(relation => 'bare')
----

DELETE FROM orders WHERE id = 3
----

UNDO LAST TRANSACTION
----

SELECT quorate.create_cursor('mine')
----

RESET ROLE
----

-- UNDROP, beside a new table of the same name.
COMMENT ON TABLE customer IS 'people'; CREATE VIEW names AS SELECT name FROM customer
----

DROP TABLE orders
----

DROP TABLE customer CASCADE
----

CREATE TABLE customer (id serial PRIMARY KEY)
----

UNDROP TABLE customer
----

SET ROLE clerk; UNDROP TABLE orders
----

RESET ROLE; UNDROP TABLE customer AS former
----

UNDROP TABLE orders
----

UNDROP TABLE orders
----

INSERT INTO former (name) VALUES ('Di') RETURNING id > 3
----

INSERT INTO former (name) VALUES ('Ann')
----

INSERT INTO orders VALUES (9, 99, 0)
----

SELECT obj_description('former'::regclass), has_table_privilege('clerk', 'former', 'DELETE'), relrowsecurity, (SELECT count(*) FROM orders) FROM pg_class WHERE relname = 'former'
----

SELECT relname FROM pg_class WHERE relname ~ '^(former|customer)' ORDER BY 1
----

-- The schema may be a new one.
CREATE SCHEMA s; CREATE TABLE s.t AS SELECT 1 AS a
----

DROP SCHEMA s CASCADE
----

CREATE SCHEMA s; UNDROP TABLE s.t; SELECT * FROM s.t
----

-- Partitions.
CREATE TABLE event (day int PRIMARY KEY, what text) PARTITION BY RANGE (day); CREATE TABLE early PARTITION OF event FOR VALUES FROM (0) TO (10); CREATE TABLE late PARTITION OF event DEFAULT
----

INSERT INTO event VALUES (1, 'a'), (20, 'b')
----

UPDATE event SET day = 21 - day
----

UNDO LAST TRANSACTION
----

SELECT table_name, op, key, new->>'partition_of' FROM quorate.changes(relation => 'event')
----

DROP TABLE event
----

UNDROP TABLE event
----

SELECT tableoid::regclass, * FROM event ORDER BY day
----

DROP TABLE early
----

UNDROP TABLE early
----

ALTER TABLE event ATTACH PARTITION early FOR VALUES FROM (0) TO (10)
----

SELECT count(*) FROM event
----

-- The rows that a trigger wrote are undone, and it does not fire again.
CREATE TABLE audit (n int); CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (1); RETURN NULL; END'; CREATE TRIGGER noted AFTER INSERT OR DELETE ON s.t FOR EACH ROW EXECUTE FUNCTION noted()
----

DELETE FROM s.t
----

UNDO LAST TRANSACTION; SELECT count(*) FROM audit
----

DROP TABLE s.t; DROP FUNCTION noted
----

UNDROP TABLE s.t
----

-- Cursors move with their transaction, and only forward.
SELECT quorate.create_cursor('c') > 0
----

SELECT quorate.create_cursor('c')
----

SELECT quorate.create_cursor('')
----

SELECT quorate.advance_cursor('c', 1) = commit_id, kind, name, state FROM quorate.holds
----

BEGIN; SELECT quorate.drop_cursor('c'); ROLLBACK
----

SELECT quorate.drop_cursor('c')
----

SELECT quorate.advance_cursor('c', 1)
----

