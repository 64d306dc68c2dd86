-- Rows that follow their parents: ON DELETE and ON UPDATE.
CREATE TABLE chain (id int PRIMARY KEY, up int REFERENCES chain ON DELETE CASCADE); CREATE INDEX ON chain (up)
----
CREATE TABLE
CREATE INDEX

INSERT INTO chain SELECT g, nullif(g - 1, 0) FROM generate_series(1, 500) AS g; DELETE FROM chain WHERE id = 1; SELECT count(*) FROM chain
----
INSERT 0 500
DELETE 1
count
0
SELECT 1

-- A row may take over the key that another one had.
CREATE TABLE up (id int PRIMARY KEY); CREATE TABLE down (id int PRIMARY KEY, up int REFERENCES up ON UPDATE CASCADE); CREATE TABLE firm (up int REFERENCES up)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE

INSERT INTO up VALUES (2), (3); INSERT INTO down VALUES (20, 2), (30, 3); INSERT INTO firm VALUES (2)
----
INSERT 0 2
INSERT 0 2
INSERT 0 1

UPDATE up SET id = id - 1
----
UPDATE 2

-- differs: Quorate checks a unique key at the end of the statement, PostgreSQL after each row.
INSERT INTO up VALUES (4); UPDATE up SET id = CASE id WHEN 2 THEN 4 ELSE 2 END WHERE id IN (2, 4); SELECT * FROM down ORDER BY id
----
INSERT 0 1
UPDATE 2
id | up
20 | 1
30 | 4
SELECT 2
---- PostgreSQL
INSERT 0 1
ERROR 23505

-- differs: Follows from the difference above.
DELETE FROM firm; UPDATE up SET id = id - 1; SELECT * FROM down ORDER BY id
----
DELETE 1
UPDATE 3
id | up
20 | 0
30 | 3
SELECT 2
---- PostgreSQL
DELETE 1
UPDATE 2
id | up  [23, 23]
20 | 0
30 | 1
SELECT 2

-- Rows that follow must satisfy the constraints of their table.
CREATE TABLE other (id int PRIMARY KEY); INSERT INTO other VALUES (1), (2)
----
CREATE TABLE
INSERT 0 2

CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1), (2)
----
CREATE TABLE
INSERT 0 2

CREATE TABLE checked (id int PRIMARY KEY, p int REFERENCES p ON DELETE SET NULL ON UPDATE CASCADE CHECK (p < 5), q int, CHECK (p IS NOT NULL OR q > 0)); INSERT INTO checked VALUES (1, 1, 0)
----
CREATE TABLE
INSERT 0 1

DELETE FROM p WHERE id = 1
----
ERROR 23514: new row for relation "checked" violates check constraint "checked_check"
DETAIL: Failing row contains (1, null, 0).

UPDATE p SET id = 7 WHERE id = 1
----
ERROR 23514: new row for relation "checked" violates check constraint "checked_p_check"
DETAIL: Failing row contains (1, 7, 0).

UPDATE checked SET q = 1; DELETE FROM p WHERE id = 1; SELECT * FROM checked
----
UPDATE 1
DELETE 1
id | p | q
1 | NULL | 1
SELECT 1

CREATE TABLE two (id int PRIMARY KEY, x int NOT NULL REFERENCES p ON DELETE SET NULL ON UPDATE CASCADE REFERENCES other); INSERT INTO two VALUES (1, 2)
----
CREATE TABLE
INSERT 0 1

UPDATE p SET id = 3 WHERE id = 2
----
ERROR 23503: insert or update on table "two" violates foreign key constraint "two_x_fkey1"
DETAIL: Key (x)=(3) is not present in table "other".

DELETE FROM p WHERE id = 2
----
ERROR 23502: null value in column "x" of relation "two" violates not-null constraint
DETAIL: Failing row contains (1, null).

UPDATE p SET id = 1 WHERE id = 2; SELECT * FROM two
----
UPDATE 1
id | x
1 | 1
SELECT 1

-- Two ways lead to one row; what must hold, must hold in the end.
CREATE TABLE tenant (id int PRIMARY KEY)
----
CREATE TABLE

CREATE TABLE post (tenant int REFERENCES tenant ON DELETE CASCADE ON UPDATE CASCADE, id int, author int, PRIMARY KEY (tenant, id))
----
CREATE TABLE

CREATE TABLE author (tenant int REFERENCES tenant ON DELETE CASCADE ON UPDATE CASCADE, id int, PRIMARY KEY (tenant, id))
----
CREATE TABLE

ALTER TABLE post ADD FOREIGN KEY (tenant, author) REFERENCES author
----
ALTER TABLE

INSERT INTO tenant VALUES (1), (2); INSERT INTO author VALUES (1, 10), (2, 10); INSERT INTO post VALUES (1, 100, 10), (2, 100, 10)
----
INSERT 0 2
INSERT 0 2
INSERT 0 2

-- differs: Quorate checks a unique key at the end of the statement, PostgreSQL after each row.
UPDATE tenant SET id = id + 1; SELECT * FROM post ORDER BY tenant
----
UPDATE 2
tenant | id | author
2 | 100 | 10
3 | 100 | 10
SELECT 2
---- PostgreSQL
ERROR 23505

-- differs: Follows from the difference above.
DELETE FROM tenant WHERE id = 3; SELECT * FROM post; SELECT * FROM author
----
DELETE 1
tenant | id | author
2 | 100 | 10
SELECT 1
tenant | id
2 | 10
SELECT 1
---- PostgreSQL
DELETE 0
tenant | id | author  [23, 23, 23]
1 | 100 | 10
2 | 100 | 10
SELECT 2
tenant | id  [23, 23]
1 | 10
2 | 10
SELECT 2

-- A value that the child's type cannot hold has no children, and no parent.
CREATE TABLE big (id bigint PRIMARY KEY); CREATE TABLE small (id int PRIMARY KEY, big int REFERENCES big ON UPDATE CASCADE); INSERT INTO big VALUES (3000000000), (1); INSERT INTO small VALUES (1, 1)
----
CREATE TABLE
CREATE TABLE
INSERT 0 2
INSERT 0 1

DELETE FROM big WHERE id = 3000000000
----
DELETE 1

UPDATE big SET id = 3000000000
----
ERROR 22003: integer out of range

CREATE TABLE wide (id bigint, small int REFERENCES small, FOREIGN KEY (id) REFERENCES small); INSERT INTO wide VALUES (3000000000, 1)
----
CREATE TABLE
ERROR 23503: insert or update on table "wide" violates foreign key constraint "wide_id_fkey"
DETAIL: Key (id)=(3000000000) is not present in table "small".

-- A key that changes only its form is passed on too.
CREATE TABLE rate (k numeric PRIMARY KEY); CREATE TABLE rated (k numeric REFERENCES rate ON UPDATE CASCADE);
INSERT INTO rate VALUES (1.0); INSERT INTO rated VALUES (1.0); UPDATE rate SET k = 1.00; TABLE rated
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 1
UPDATE 1
k
1.00
SELECT 1

-- Default names leave those free that PostgreSQL gives to the partitions of a parent when it loads a dump.
CREATE TABLE cut (k int PRIMARY KEY) PARTITION BY LIST (k); CREATE TABLE cut1 PARTITION OF cut DEFAULT; CREATE TABLE twice (k int REFERENCES cut);
ALTER TABLE twice ADD FOREIGN KEY (k) REFERENCES cut; SELECT conname FROM pg_constraint WHERE conrelid = 'twice'::regclass AND conparentid = 0 ORDER BY 1
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
ALTER TABLE
conname
twice_k_fkey
twice_k_fkey2
SELECT 2

-- Of two keys on one column the older acts first, also if its children have a trigger that makes it go parent by parent.
CREATE TABLE host (k int PRIMARY KEY); CREATE TABLE guest (id int, k int REFERENCES host ON DELETE SET NULL);
ALTER TABLE guest ADD FOREIGN KEY (k) REFERENCES host ON DELETE CASCADE;
CREATE FUNCTION let_pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER let_pass BEFORE UPDATE ON guest FOR EACH ROW EXECUTE FUNCTION let_pass();
INSERT INTO host VALUES (1), (2), (3); INSERT INTO guest VALUES (1, 1), (2, 2), (3, 3); DELETE FROM host; TABLE guest ORDER BY id
----
CREATE TABLE
CREATE TABLE
ALTER TABLE
CREATE FUNCTION
CREATE TRIGGER
INSERT 0 3
INSERT 0 3
DELETE 3
id | k
1 | NULL
2 | NULL
3 | NULL
SELECT 3

-- A partition spends none of these on a key that it inherits.
CREATE TABLE slice (k int REFERENCES cut) PARTITION BY LIST (k); CREATE TABLE slice1 PARTITION OF slice DEFAULT;
ALTER TABLE slice1 ADD FOREIGN KEY (k) REFERENCES host; SELECT conname FROM pg_constraint WHERE conrelid = 'slice1'::regclass AND conparentid = 0
----
CREATE TABLE
CREATE TABLE
ALTER TABLE
conname
slice1_k_fkey
SELECT 1

-- A trigger cannot give a child back the key that is gone.
CREATE TABLE lodger (k int REFERENCES host ON DELETE SET NULL); INSERT INTO host VALUES (7); INSERT INTO lodger VALUES (7);
CREATE FUNCTION stay() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN OLD; END';
CREATE TRIGGER stay BEFORE UPDATE ON lodger FOR EACH ROW EXECUTE FUNCTION stay()
----
CREATE TABLE
INSERT 0 1
INSERT 0 1
CREATE FUNCTION
CREATE TRIGGER

-- differs: PostgreSQL leaves a child without its parent.
DELETE FROM host
----
ERROR 23503: update or delete on table "host" violates foreign key constraint "lodger_k_fkey" on table "lodger"
DETAIL: Key (k)=(7) is still referenced from table "lodger".
---- PostgreSQL
DELETE 1

-- Nor can rounding.
CREATE TABLE gauge (k numeric PRIMARY KEY); CREATE TABLE reading (k numeric(5, 1) REFERENCES gauge ON UPDATE CASCADE DEFERRABLE);
INSERT INTO gauge VALUES (1); INSERT INTO reading VALUES (1)
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 1

-- differs: PostgreSQL leaves a child without its parent.
UPDATE gauge SET k = 1.01
----
ERROR 23503: update or delete on table "gauge" violates foreign key constraint "reading_k_fkey" on table "reading"
DETAIL: Key (k)=(1) is still referenced from table "reading".
---- PostgreSQL
UPDATE 1

-- A key that changes only its form leaves no check behind, which would be in the way of DDL.
BEGIN; SET CONSTRAINTS ALL DEFERRED; UPDATE gauge SET k = 1.00; ALTER TABLE gauge ADD unit text; COMMIT
----
BEGIN
SET CONSTRAINTS
UPDATE 1
ALTER TABLE
COMMIT

-- DISABLE TRIGGER ALL reaches the foreign keys of partitions, on both sides.
CREATE TABLE off_parent (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE off_parent_1 PARTITION OF off_parent DEFAULT;
CREATE TABLE off_child (id int, parent int REFERENCES off_parent) PARTITION BY RANGE (id); CREATE TABLE off_child_1 PARTITION OF off_child DEFAULT;
ALTER TABLE off_child DISABLE TRIGGER ALL; INSERT INTO off_child VALUES (1, 9); ALTER TABLE off_child ENABLE TRIGGER ALL; INSERT INTO off_parent VALUES (9);
ALTER TABLE off_parent DISABLE TRIGGER ALL; DELETE FROM off_parent_1; ALTER TABLE off_parent ENABLE TRIGGER ALL
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
ALTER TABLE
INSERT 0 1
ALTER TABLE
INSERT 0 1
ALTER TABLE
DELETE 1
ALTER TABLE

INSERT INTO off_child VALUES (2, 8)
----
ERROR 23503: insert or update on table "off_child_1" violates foreign key constraint "off_child_parent_fkey"
DETAIL: Key (parent)=(8) is not present in table "off_parent".

ALTER TABLE ONLY off_child DISABLE TRIGGER ALL; INSERT INTO off_child VALUES (2, 8)
----
ALTER TABLE
ERROR 23503: insert or update on table "off_child_1" violates foreign key constraint "off_child_parent_fkey"
DETAIL: Key (parent)=(8) is not present in table "off_parent".
