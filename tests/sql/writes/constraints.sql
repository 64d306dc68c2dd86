CREATE TABLE p (a int, b int, name text UNIQUE, PRIMARY KEY (a, b))
----
CREATE TABLE

CREATE TABLE c (id serial PRIMARY KEY, a int, b int, n int CHECK (n > 0), FOREIGN KEY (a, b) REFERENCES p (a, b))
----
CREATE TABLE

INSERT INTO p VALUES (1, 1, 'x'), (1, 2, 'y'), (2, 1, NULL), (2, 2, NULL)
----
INSERT 0 4

INSERT INTO c (a, b, n) VALUES (1, 1, 5), (1, NULL, 6) RETURNING id
----
id
1
2
INSERT 0 2

INSERT INTO c (a, b, n) VALUES (9, 9, 1)
----
ERROR 23503: insert or update on table "c" violates foreign key constraint "c_a_b_fkey"
DETAIL: Key (a, b)=(9, 9) is not present in table "p".

INSERT INTO c (a, b, n) VALUES (1, 1, -1)
----
ERROR 23514: new row for relation "c" violates check constraint "c_n_check"
DETAIL: Failing row contains (4, 1, 1, -1).

INSERT INTO p VALUES (3, 3, 'x')
----
ERROR 23505: duplicate key value violates unique constraint "p_name_key"
DETAIL: Key (name)=(x) already exists.

DELETE FROM p WHERE a = 1 AND b = 1
----
ERROR 23503: update or delete on table "p" violates foreign key constraint "c_a_b_fkey" on table "c"
DETAIL: Key (a, b)=(1, 1) is still referenced from table "c".

UPDATE p SET b = 7 WHERE a = 1 AND b = 1
----
ERROR 23503: update or delete on table "p" violates foreign key constraint "c_a_b_fkey" on table "c"
DETAIL: Key (a, b)=(1, 1) is still referenced from table "c".

DELETE FROM p WHERE a = 1 AND b = 2
----
DELETE 1

UPDATE c SET a = 2, b = 2 WHERE id = 1
----
UPDATE 1

DELETE FROM p WHERE a = 1
----
DELETE 1

-- Upsert.
INSERT INTO p VALUES (2, 1, 'new') ON CONFLICT DO NOTHING
----
INSERT 0 0

INSERT INTO p VALUES (2, 1, 'new'), (5, 5, 'five') ON CONFLICT (a, b) DO UPDATE SET name = excluded.name RETURNING *
----
a | b | name
2 | 1 | new
5 | 5 | five
INSERT 0 2

INSERT INTO p VALUES (8, 8, 'five') ON CONFLICT (name) DO UPDATE SET a = p.a + 10
----
INSERT 0 1

SELECT * FROM p ORDER BY a, b
----
a | b | name
2 | 1 | new
2 | 2 | NULL
15 | 5 | five
SELECT 3

-- A row that DO UPDATE has left as it is may be met again; one that it has changed may not.
CREATE TABLE high (id int PRIMARY KEY, v int); INSERT INTO high VALUES (1, 5)
----
CREATE TABLE
INSERT 0 1

INSERT INTO high VALUES (1, 3), (1, 9) ON CONFLICT (id) DO UPDATE SET v = excluded.v WHERE high.v < excluded.v RETURNING v
----
v
9
INSERT 0 1

INSERT INTO high VALUES (1, 10), (1, 2) ON CONFLICT (id) DO UPDATE SET v = excluded.v WHERE high.v < excluded.v
----
ERROR 21000: ON CONFLICT DO UPDATE command cannot affect row a second time
HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

-- Cascades.
CREATE TABLE g (id int PRIMARY KEY); CREATE TABLE h (id int PRIMARY KEY, g int REFERENCES g ON DELETE CASCADE ON UPDATE CASCADE); CREATE TABLE i (id int PRIMARY KEY, h int REFERENCES h ON DELETE SET NULL)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE

INSERT INTO g VALUES (1), (2); INSERT INTO h VALUES (10, 1), (20, 2); INSERT INTO i VALUES (100, 10), (200, 20)
----
INSERT 0 2
INSERT 0 2
INSERT 0 2

UPDATE g SET id = 3 WHERE id = 2
----
UPDATE 1

DELETE FROM g WHERE id = 1
----
DELETE 1

SELECT h.id, h.g, i.id, i.h FROM h FULL JOIN i ON i.h = h.id ORDER BY i.id
----
id | g | id | h
NULL | NULL | 100 | NULL
20 | 3 | 200 | 20
SELECT 2

DROP TABLE g
----
ERROR 2BP01: cannot drop table g because other objects depend on it
DETAIL: constraint h_g_fkey on table h depends on table g
HINT: Use DROP ... CASCADE to drop the dependent objects too.

TRUNCATE g
----
ERROR 0A000: cannot truncate a table referenced in a foreign key constraint
DETAIL: Table "h" references "g".
HINT: Truncate table "h" at the same time, or use TRUNCATE ... CASCADE.

TRUNCATE g CASCADE
----
NOTICE: truncate cascades to table "h"
NOTICE: truncate cascades to table "i"
TRUNCATE TABLE

SELECT count(*) FROM i
----
count
0
SELECT 1

DROP TABLE g CASCADE
----
NOTICE: drop cascades to constraint h_g_fkey on table h
DROP TABLE

-- A row may come before its parent in the same table.
CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree)
----
CREATE TABLE

INSERT INTO tree VALUES (1, 2), (2, NULL) ON CONFLICT (id) DO UPDATE SET up = excluded.up
----
INSERT 0 2

INSERT INTO tree VALUES (1, 3), (3, NULL) ON CONFLICT (id) DO UPDATE SET up = excluded.up
----
INSERT 0 2

INSERT INTO tree VALUES (1, 4), (5, NULL) ON CONFLICT (id) DO UPDATE SET up = excluded.up
----
ERROR 23503: insert or update on table "tree" violates foreign key constraint "tree_up_fkey"
DETAIL: Key (up)=(4) is not present in table "tree".

DELETE FROM tree; INSERT INTO tree SELECT g, nullif(g + 1, 2001) FROM generate_series(1, 2000) AS g
----
DELETE 3
INSERT 0 2000

INSERT INTO tree SELECT g, g + 1 FROM generate_series(2001, 4000) AS g
----
ERROR 23503: insert or update on table "tree" violates foreign key constraint "tree_up_fkey"
DETAIL: Key (up)=(4001) is not present in table "tree".

-- The name of a check has the column that it names, also if no value is read.
CREATE FUNCTION always(int) RETURNS bool IMMUTABLE RETURN true; CREATE TABLE unread (n int, CHECK (always(n)));
SELECT conname FROM pg_constraint WHERE conrelid = 'unread'::regclass
----
CREATE FUNCTION
CREATE TABLE
conname
unread_n_check
SELECT 1

-- A check that names no column has no list of columns.
CREATE TABLE idle (a int, CONSTRAINT always CHECK (true), CONSTRAINT positive CHECK (a > 0)); SELECT conname, conkey FROM pg_constraint WHERE conrelid = 'idle'::regclass ORDER BY 1
----
CREATE TABLE
conname | conkey
always | NULL
positive | {1}
SELECT 2

-- A whole row is shown by the name of its table, so that the definition can be read again.
-- differs: Quorate prints the definition in another form with the same meaning.
CREATE TABLE "Idle" (a int, CHECK ("Idle" IS NOT NULL)); SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = '"Idle"'::regclass AND contype = 'c'
----
CREATE TABLE
pg_get_constraintdef
CHECK (("Idle" IS NOT NULL))
SELECT 1
---- PostgreSQL
CREATE TABLE
pg_get_constraintdef  [25]
CHECK (("Idle".* IS NOT NULL))
SELECT 1
