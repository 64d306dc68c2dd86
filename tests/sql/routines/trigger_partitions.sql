-- An inherited trigger has a state of its own in each partition.
CREATE TABLE visit (id int, note text) PARTITION BY RANGE (id);
CREATE TABLE visit_a PARTITION OF visit FOR VALUES FROM (0) TO (10);
CREATE TABLE visit_b PARTITION OF visit FOR VALUES FROM (10) TO (30) PARTITION BY RANGE (id);
CREATE TABLE visit_c PARTITION OF visit_b FOR VALUES FROM (10) TO (20);
CREATE TABLE visit_d PARTITION OF visit_b FOR VALUES FROM (20) TO (30);
CREATE FUNCTION sign() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note := concat(NEW.note, TG_NAME); RETURN NEW; END';
CREATE TRIGGER x BEFORE INSERT ON visit FOR EACH ROW EXECUTE FUNCTION sign();
CREATE TRIGGER y BEFORE INSERT ON visit_b FOR EACH ROW EXECUTE FUNCTION sign();
CREATE FUNCTION fired() RETURNS text BEGIN ATOMIC
    WITH new AS (INSERT INTO visit VALUES (0, '-'), (10, '-'), (20, '-') RETURNING *) SELECT string_agg(note, ' ' ORDER BY id) FROM new;
END;
SELECT fired()
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
CREATE TRIGGER
CREATE FUNCTION
fired
-x -xy -xy
SELECT 1

ALTER TABLE visit_c DISABLE TRIGGER ALL; SELECT fired(); INSERT INTO visit_c VALUES (11, '-') RETURNING note
----
ALTER TABLE
fired
-x - -xy
SELECT 1
note
-
INSERT 0 1

ALTER TABLE visit_c ENABLE TRIGGER y; ALTER TABLE visit_a DISABLE TRIGGER USER; SELECT fired()
----
ALTER TABLE
ALTER TABLE
fired
- -y -xy
SELECT 1

-- Tools see the partitions whose state differs from their parent's.
SELECT t.tgrelid::regclass, t.tgenabled, relhastriggers, pg_get_triggerdef(t.oid)
FROM pg_trigger t JOIN pg_trigger above ON above.oid = t.tgparentid JOIN pg_class c ON c.oid = t.tgrelid
WHERE t.tgenabled <> above.tgenabled ORDER BY relname
----
tgrelid | tgenabled | relhastriggers | pg_get_triggerdef
visit_a | D | t | CREATE TRIGGER x BEFORE INSERT ON public.visit_a FOR EACH ROW EXECUTE FUNCTION sign()
visit_c | D | t | CREATE TRIGGER x BEFORE INSERT ON public.visit_c FOR EACH ROW EXECUTE FUNCTION sign()
SELECT 2

-- A change of a partitioned table reaches all below it, unless it says ONLY. It spares the triggers that are defined below.
ALTER TABLE visit ENABLE TRIGGER x; SELECT fired(); ALTER TABLE visit_b DISABLE TRIGGER x; SELECT fired()
----
ALTER TABLE
fired
-x -xy -xy
SELECT 1
ALTER TABLE
fired
-x -y -y
SELECT 1

ALTER TABLE ONLY visit_b ENABLE TRIGGER x; SELECT fired(); ALTER TABLE visit ENABLE TRIGGER ALL; ALTER TABLE ONLY visit DISABLE TRIGGER x; SELECT fired()
----
ALTER TABLE
fired
-x -y -y
SELECT 1
ALTER TABLE
ALTER TABLE
fired
-x -xy -xy
SELECT 1

ALTER TABLE visit DISABLE TRIGGER ALL; SELECT fired(); ALTER TABLE visit_d ENABLE REPLICA TRIGGER x; SET session_replication_role = replica; SELECT fired(); RESET session_replication_role
----
ALTER TABLE
fired
- -y -y
SELECT 1
ALTER TABLE
SET
fired
- - -x
SELECT 1
RESET

-- A partition that is attached again has the states of its parent.
ALTER TABLE visit DETACH PARTITION visit_b; ALTER TABLE visit ENABLE TRIGGER x; ALTER TABLE visit_c DISABLE TRIGGER y;
ALTER TABLE visit ATTACH PARTITION visit_b FOR VALUES FROM (10) TO (30); SELECT fired()
----
ALTER TABLE
ALTER TABLE
ALTER TABLE
ALTER TABLE
fired
-x -x -xy
SELECT 1

-- The state follows a trigger that is renamed, and ends with one that is replaced or dropped.
ALTER TABLE visit_a DISABLE TRIGGER x; ALTER TRIGGER x ON visit RENAME TO w; SELECT fired();
CREATE OR REPLACE TRIGGER w BEFORE INSERT ON visit FOR EACH ROW EXECUTE FUNCTION sign(); SELECT fired()
----
ALTER TABLE
ALTER TRIGGER
fired
- -w -wy
SELECT 1
CREATE TRIGGER
fired
-w -w -wy
SELECT 1

ALTER TABLE visit_a DISABLE TRIGGER w; DROP TRIGGER w ON visit; SELECT count(*) FROM pg_trigger WHERE tgrelid = 'visit_a'::regclass;
CREATE TRIGGER w BEFORE INSERT ON visit FOR EACH ROW EXECUTE FUNCTION sign(); SELECT fired()
----
ALTER TABLE
DROP TRIGGER
count
0
SELECT 1
CREATE TRIGGER
fired
-w -w -wy
SELECT 1

ALTER TABLE visit_a DISABLE TRIGGER y
----
ERROR 42704: trigger "y" for table "visit_a" does not exist
POSITION: 37

CREATE ROLE visitor; GRANT ALL ON visit, visit_a TO visitor; SET ROLE visitor
----
CREATE ROLE
GRANT
SET

ALTER TABLE visit_a DISABLE TRIGGER w
----
ERROR 42501: must be owner of table visit_a
