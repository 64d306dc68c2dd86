-- Foreign keys from and to a tree of partitions, while its inner tables come and go
CREATE TABLE a (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE a1 PARTITION OF a FOR VALUES FROM (0) TO (100) PARTITION BY RANGE (id);
CREATE TABLE a11 PARTITION OF a1 FOR VALUES FROM (0) TO (50);
CREATE TABLE a12 PARTITION OF a1 DEFAULT;
CREATE TABLE a2 PARTITION OF a FOR VALUES FROM (100) TO (200);
CREATE TABLE p (k int, a int REFERENCES a) PARTITION BY LIST (k);
CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1,2) PARTITION BY LIST (k);
CREATE TABLE p11 PARTITION OF p1 FOR VALUES IN (1);
INSERT INTO a VALUES (7),(70),(150); INSERT INTO p VALUES (1,7);
CREATE FUNCTION say() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '% % %', TG_TABLE_NAME, TG_WHEN, TG_OP; RETURN NULL; END $$;
CREATE TRIGGER t BEFORE TRUNCATE ON p EXECUTE FUNCTION say();
CREATE TRIGGER t BEFORE TRUNCATE ON p11 EXECUTE FUNCTION say();
CREATE TRIGGER t BEFORE TRUNCATE ON a11 EXECUTE FUNCTION say()
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 3
INSERT 0 1
CREATE FUNCTION
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER

DROP TABLE a11
----
ERROR 2BP01: cannot drop table a11 because other objects depend on it
DETAIL: constraint p_a_fkey on table p depends on table a11
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TABLE a1
----
ERROR 2BP01: cannot drop table a1 because other objects depend on it
DETAIL: constraint p_a_fkey on table p depends on table a1
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TABLE a12
----
ERROR 2BP01: cannot drop table a12 because other objects depend on it
DETAIL: constraint p_a_fkey on table p depends on table a12
HINT: Use DROP ... CASCADE to drop the dependent objects too.

BEGIN; DROP TABLE a11 CASCADE; SELECT conrelid::regclass, conname FROM pg_constraint WHERE contype='f' ORDER BY 1,2; INSERT INTO p VALUES (1,999); ROLLBACK
----
BEGIN
NOTICE: drop cascades to constraint p_a_fkey on table p
DROP TABLE
conrelid | conname
SELECT 0
INSERT 0 1
ROLLBACK

TRUNCATE a11
----
ERROR 0A000: cannot truncate a table referenced in a foreign key constraint
DETAIL: Table "p" references "a11".
HINT: Truncate table "p" at the same time, or use TRUNCATE ... CASCADE.

TRUNCATE a1
----
ERROR 0A000: cannot truncate a table referenced in a foreign key constraint
DETAIL: Table "p" references "a1".
HINT: Truncate table "p" at the same time, or use TRUNCATE ... CASCADE.

TRUNCATE a1, p1
----
ERROR 0A000: cannot truncate a table referenced in a foreign key constraint
DETAIL: Table "p" references "a1".
HINT: Truncate table "p" at the same time, or use TRUNCATE ... CASCADE.

TRUNCATE a1, p11
----
ERROR 0A000: cannot truncate a table referenced in a foreign key constraint
DETAIL: Table "p" references "a1".
HINT: Truncate table "p" at the same time, or use TRUNCATE ... CASCADE.

BEGIN; TRUNCATE a1, p; ROLLBACK
----
BEGIN
NOTICE: a11 BEFORE TRUNCATE
NOTICE: p BEFORE TRUNCATE
NOTICE: p11 BEFORE TRUNCATE
TRUNCATE TABLE
ROLLBACK

-- differs: Quorate announces the cascade after the BEFORE triggers, PostgreSQL before them.
BEGIN; TRUNCATE a11 CASCADE; TABLE p; ROLLBACK
----
BEGIN
NOTICE: a11 BEFORE TRUNCATE
NOTICE: p BEFORE TRUNCATE
NOTICE: p11 BEFORE TRUNCATE
NOTICE: truncate cascades to table "p"
NOTICE: truncate cascades to table "p1"
NOTICE: truncate cascades to table "p11"
TRUNCATE TABLE
k | a
SELECT 0
ROLLBACK
---- PostgreSQL
NOTICE: truncate cascades to table "p"
NOTICE: truncate cascades to table "p1"
NOTICE: truncate cascades to table "p11"
NOTICE: a11 BEFORE TRUNCATE
NOTICE: p BEFORE TRUNCATE
NOTICE: p11 BEFORE TRUNCATE
BEGIN
TRUNCATE TABLE
k | a  [23, 23]
SELECT 0
ROLLBACK

-- differs: Quorate announces the cascade after the BEFORE triggers, PostgreSQL before them.
BEGIN; TRUNCATE a CASCADE; TABLE p; ROLLBACK
----
BEGIN
NOTICE: a11 BEFORE TRUNCATE
NOTICE: p BEFORE TRUNCATE
NOTICE: p11 BEFORE TRUNCATE
NOTICE: truncate cascades to table "p"
NOTICE: truncate cascades to table "p1"
NOTICE: truncate cascades to table "p11"
TRUNCATE TABLE
k | a
SELECT 0
ROLLBACK
---- PostgreSQL
NOTICE: truncate cascades to table "p"
NOTICE: truncate cascades to table "p1"
NOTICE: truncate cascades to table "p11"
NOTICE: a11 BEFORE TRUNCATE
NOTICE: p BEFORE TRUNCATE
NOTICE: p11 BEFORE TRUNCATE
BEGIN
TRUNCATE TABLE
k | a  [23, 23]
SELECT 0
ROLLBACK

BEGIN; TRUNCATE p11; ROLLBACK
----
BEGIN
NOTICE: p11 BEFORE TRUNCATE
TRUNCATE TABLE
ROLLBACK

TRUNCATE ONLY a
----
ERROR 42809: cannot truncate only a partitioned table
POSITION: 15

ALTER TABLE a DETACH PARTITION a1
----
ERROR 23503: update or delete on table "a" violates foreign key constraint "p_a_fkey" on table "p11"
DETAIL: Key (id)=(7) is still referenced from table "p11".

ALTER TABLE a1 DETACH PARTITION a11
----
ERROR 23503: update or delete on table "a" violates foreign key constraint "p_a_fkey" on table "p11"
DETAIL: Key (id)=(7) is still referenced from table "p11".

BEGIN; ALTER TABLE a1 DETACH PARTITION a12; INSERT INTO p VALUES (1,70)
----
BEGIN
ALTER TABLE
ERROR 23503: insert or update on table "p11" violates foreign key constraint "p_a_fkey"
DETAIL: Key (a)=(70) is not present in table "a".

ROLLBACK
----
ROLLBACK

BEGIN; ALTER TABLE p1 DETACH PARTITION p11; DELETE FROM a WHERE id=7
----
BEGIN
ALTER TABLE
ERROR 23503: update or delete on table "a" violates foreign key constraint "p_a_fkey" on table "p11"
DETAIL: Key (id)=(7) is still referenced from table "p11".

ROLLBACK
----
ROLLBACK

BEGIN; ALTER TABLE p1 DETACH PARTITION p11; ALTER TABLE p11 DROP CONSTRAINT p_a_fkey; DELETE FROM a WHERE id=7; ALTER TABLE p1 ATTACH PARTITION p11 FOR VALUES IN (1)
----
BEGIN
ALTER TABLE
ALTER TABLE
DELETE 1
ERROR 23503: insert or update on table "p11" violates foreign key constraint "p_a_fkey"
DETAIL: Key (a)=(7) is not present in table "a".

ROLLBACK
----
ROLLBACK

BEGIN; DROP TABLE p11; DELETE FROM a WHERE id=7; ROLLBACK
----
BEGIN
DROP TABLE
DELETE 1
ROLLBACK

-- An attached table keeps an equal key of its own, under its own name.
CREATE TABLE q (a int, k int, CONSTRAINT own FOREIGN KEY (a) REFERENCES a);
ALTER TABLE p1 ATTACH PARTITION q FOR VALUES IN (2)
----
CREATE TABLE
ALTER TABLE

SELECT conname, conparentid <> 0 FROM pg_constraint WHERE conrelid='q'::regclass AND confrelid='a'::regclass
----
conname | ?column?
own | t
SELECT 1

ALTER TABLE q DROP CONSTRAINT own
----
ERROR 42P16: cannot drop inherited constraint "own" of relation "q"

BEGIN; ALTER TABLE p ALTER CONSTRAINT p_a_fkey DEFERRABLE; SELECT conname, condeferrable FROM pg_constraint WHERE conrelid='q'::regclass AND confrelid='a'::regclass; SET CONSTRAINTS p_a_fkey DEFERRED; INSERT INTO p VALUES (2, 8); ROLLBACK
----
BEGIN
ALTER TABLE
conname | condeferrable
own | t
SELECT 1
SET CONSTRAINTS
INSERT 0 1
ROLLBACK

BEGIN; ALTER TABLE p RENAME CONSTRAINT p_a_fkey TO other; SELECT conname, conparentid <> 0 FROM pg_constraint WHERE conrelid='q'::regclass AND confrelid='a'::regclass; ALTER TABLE p DROP CONSTRAINT other; INSERT INTO q VALUES (999,2); ROLLBACK
----
BEGIN
ALTER TABLE
conname | ?column?
own | t
SELECT 1
ALTER TABLE
INSERT 0 1
ROLLBACK

BEGIN; ALTER TABLE q RENAME CONSTRAINT own TO other
----
BEGIN
ALTER TABLE

ROLLBACK
----
ROLLBACK

BEGIN; ALTER TABLE p1 DETACH PARTITION q; SELECT conname, conparentid <> 0 FROM pg_constraint WHERE conrelid='q'::regclass AND confrelid='a'::regclass; ROLLBACK
----
BEGIN
ALTER TABLE
conname | ?column?
own | f
SELECT 1
ROLLBACK

BEGIN; ALTER TABLE p ADD CONSTRAINT twin FOREIGN KEY (a) REFERENCES a; SELECT conname, conparentid <> 0 FROM pg_constraint WHERE conrelid='q'::regclass AND confrelid='a'::regclass ORDER BY 1; ALTER TABLE p DROP CONSTRAINT p_a_fkey; SELECT conname, conparentid <> 0 FROM pg_constraint WHERE conrelid='q'::regclass AND confrelid='a'::regclass; ROLLBACK
----
BEGIN
ALTER TABLE
conname | ?column?
own | t
twin | t
SELECT 2
ALTER TABLE
conname | ?column?
twin | t
SELECT 1
ROLLBACK

CREATE TABLE r (a int, k int, CONSTRAINT p_a_fkey FOREIGN KEY (k) REFERENCES a);
ALTER TABLE p ATTACH PARTITION r FOR VALUES IN (3)
----
CREATE TABLE
ALTER TABLE

SELECT conname, conparentid <> 0 FROM pg_constraint WHERE conrelid='r'::regclass AND confrelid='a'::regclass ORDER BY 1
----
conname | ?column?
p_a_fkey | f
r_a_fkey | t
SELECT 2

-- A key that is NOT VALID holds a partition only by the rows that have parents there.
CREATE TABLE nv (a int); INSERT INTO nv VALUES (150), (999); ALTER TABLE nv ADD FOREIGN KEY (a) REFERENCES a NOT VALID
----
CREATE TABLE
INSERT 0 2
ALTER TABLE

BEGIN; ALTER TABLE a DETACH PARTITION a2
----
BEGIN
ERROR 23503: update or delete on table "a" violates foreign key constraint "nv_a_fkey" on table "nv"
DETAIL: Key (id)=(150) is still referenced from table "nv".

ROLLBACK
----
ROLLBACK

BEGIN; ALTER TABLE a1 DETACH PARTITION a12; ROLLBACK
----
BEGIN
ALTER TABLE
ROLLBACK

-- A tree that refers to itself
CREATE TABLE s (id int PRIMARY KEY, up int REFERENCES s) PARTITION BY RANGE (id);
CREATE TABLE s1 PARTITION OF s FOR VALUES FROM (0) TO (100) PARTITION BY RANGE (id);
CREATE TABLE s11 PARTITION OF s1 FOR VALUES FROM (0) TO (50);
CREATE TABLE s12 (id int PRIMARY KEY, up int); INSERT INTO s12 VALUES (60, 61), (61, NULL);
ALTER TABLE s1 ATTACH PARTITION s12 FOR VALUES FROM (50) TO (100)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2
ALTER TABLE

INSERT INTO s VALUES (1, NULL), (2, 1)
----
INSERT 0 2

BEGIN; ALTER TABLE s1 DETACH PARTITION s11
----
BEGIN
ERROR 23503: update or delete on table "s" violates foreign key constraint "s_up_fkey" on table "s11"
DETAIL: Key (id)=(1) is still referenced from table "s11".

ROLLBACK
----
ROLLBACK

CREATE TABLE s2 (id int PRIMARY KEY, up int); INSERT INTO s2 VALUES (160, 161), (161, NULL);
ALTER TABLE s ATTACH PARTITION s2 FOR VALUES FROM (100) TO (200)
----
CREATE TABLE
INSERT 0 2
ALTER TABLE

CREATE TABLE s3 (id int PRIMARY KEY, up int REFERENCES s);
ALTER TABLE s ATTACH PARTITION s3 FOR VALUES FROM (200) TO (300)
----
CREATE TABLE
ALTER TABLE

CREATE TABLE a3 (id int PRIMARY KEY); CREATE TABLE to3 (a int REFERENCES a3); INSERT INTO a3 VALUES (201), (202); INSERT INTO to3 VALUES (201);
ALTER TABLE a ATTACH PARTITION a3 FOR VALUES FROM (200) TO (300)
----
CREATE TABLE
CREATE TABLE
INSERT 0 2
INSERT 0 1
ALTER TABLE

DELETE FROM a WHERE id = 201
----
ERROR 23503: update or delete on table "a3" violates foreign key constraint "to3_a_fkey" on table "to3"
DETAIL: Key (id)=(201) is still referenced from table "to3".

TRUNCATE a, p, nv
----
ERROR 0A000: cannot truncate a table referenced in a foreign key constraint
DETAIL: Table "to3" references "a3".
HINT: Truncate table "to3" at the same time, or use TRUNCATE ... CASCADE.

UPDATE a SET id = 5 WHERE id = 201
----
ERROR 23503: update or delete on table "a3" violates foreign key constraint "to3_a_fkey" on table "to3"
DETAIL: Key (id)=(201) is still referenced from table "to3".

-- ONLY leaves out the partitions.
SELECT count(*) FROM (TABLE ONLY a) x
----
count
0
SELECT 1

SELECT count(*) FROM (TABLE ONLY (a)) x
----
count
0
SELECT 1

SELECT count(*) FROM (TABLE a *) x
----
count
5
SELECT 1

SELECT count(*) FROM (TABLE ONLY public.a11 UNION ALL TABLE ONLY a) x
----
count
1
SELECT 1

CREATE VIEW vo AS TABLE ONLY a;
TABLE vo
----
CREATE VIEW
id
SELECT 0

CREATE TABLE ct AS TABLE ONLY a
----
SELECT 0

SELECT count(*) FROM ONLY a
----
count
0
SELECT 1

MERGE INTO ONLY a USING (VALUES (202)) v(i) ON id = i WHEN MATCHED THEN DELETE
----
MERGE 0

DELETE FROM ONLY a
----
DELETE 0

-- REINDEX reaches the partitions, whose indexes stay attached.
CREATE TABLE again (k int, v int) PARTITION BY LIST (k); CREATE TABLE again1 PARTITION OF again DEFAULT PARTITION BY LIST (k);
CREATE TABLE again2 PARTITION OF again1 DEFAULT; CREATE UNIQUE INDEX again_k ON again (k); INSERT INTO again VALUES (1, 1)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE INDEX
INSERT 0 1

-- differs: PostgreSQL cannot reindex a partitioned table in a transaction.
REINDEX TABLE again; REINDEX INDEX again_k; REINDEX TABLE again1; REINDEX TABLE again2;
INSERT INTO again VALUES (1, 2) ON CONFLICT (k) DO UPDATE SET v = excluded.v RETURNING *;
SELECT inhrelid::regclass, inhparent::regclass FROM pg_inherits WHERE inhrelid::regclass::text LIKE 'again%idx' ORDER BY inhrelid::regclass::text
----
REINDEX
REINDEX
REINDEX
REINDEX
k | v
1 | 2
INSERT 0 1
inhrelid | inhparent
again1_k_idx | again_k
again2_k_idx | again1_k_idx
SELECT 2
---- PostgreSQL
ERROR 25001
