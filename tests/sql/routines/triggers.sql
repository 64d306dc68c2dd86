-- The order of firing, and what each trigger sees.
CREATE TABLE stock (id int PRIMARY KEY, amount int NOT NULL, twice int GENERATED ALWAYS AS (amount * 2) STORED);
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE '% % % % %: % -> %', TG_NAME, TG_WHEN, TG_LEVEL, TG_OP, TG_TABLE_NAME, OLD, NEW;
    RETURN coalesce(NEW, OLD);
END $$;
CREATE TRIGGER a BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON stock EXECUTE FUNCTION tell();
CREATE TRIGGER b BEFORE INSERT OR UPDATE OR DELETE ON stock FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER c AFTER INSERT OR UPDATE OR DELETE ON stock FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER d AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON stock EXECUTE FUNCTION tell();
INSERT INTO stock VALUES (1, 10), (2, 20)
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER
NOTICE: a BEFORE STATEMENT INSERT stock: <NULL> -> <NULL>
NOTICE: b BEFORE ROW INSERT stock: <NULL> -> (1,10,)
NOTICE: b BEFORE ROW INSERT stock: <NULL> -> (2,20,)
NOTICE: c AFTER ROW INSERT stock: <NULL> -> (1,10,20)
NOTICE: c AFTER ROW INSERT stock: <NULL> -> (2,20,40)
NOTICE: d AFTER STATEMENT INSERT stock: <NULL> -> <NULL>
INSERT 0 2

INSERT INTO stock VALUES (1, 1), (3, 30) ON CONFLICT (id) DO UPDATE SET amount = stock.amount + excluded.amount
----
NOTICE: a BEFORE STATEMENT INSERT stock: <NULL> -> <NULL>
NOTICE: a BEFORE STATEMENT UPDATE stock: <NULL> -> <NULL>
NOTICE: b BEFORE ROW INSERT stock: <NULL> -> (1,1,)
NOTICE: b BEFORE ROW UPDATE stock: (1,10,20) -> (1,11,)
NOTICE: b BEFORE ROW INSERT stock: <NULL> -> (3,30,)
NOTICE: c AFTER ROW UPDATE stock: (1,10,20) -> (1,11,22)
NOTICE: c AFTER ROW INSERT stock: <NULL> -> (3,30,60)
NOTICE: d AFTER STATEMENT UPDATE stock: <NULL> -> <NULL>
NOTICE: d AFTER STATEMENT INSERT stock: <NULL> -> <NULL>
INSERT 0 2

MERGE INTO stock USING (VALUES (3), (4)) AS given (id) ON stock.id = given.id WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (id, 0)
----
NOTICE: a BEFORE STATEMENT INSERT stock: <NULL> -> <NULL>
NOTICE: a BEFORE STATEMENT DELETE stock: <NULL> -> <NULL>
NOTICE: b BEFORE ROW DELETE stock: (3,30,60) -> <NULL>
NOTICE: b BEFORE ROW INSERT stock: <NULL> -> (4,0,)
NOTICE: c AFTER ROW DELETE stock: (3,30,60) -> <NULL>
NOTICE: c AFTER ROW INSERT stock: <NULL> -> (4,0,0)
NOTICE: d AFTER STATEMENT DELETE stock: <NULL> -> <NULL>
NOTICE: d AFTER STATEMENT INSERT stock: <NULL> -> <NULL>
MERGE 2

DELETE FROM stock WHERE false; TRUNCATE stock
----
NOTICE: a BEFORE STATEMENT DELETE stock: <NULL> -> <NULL>
NOTICE: d AFTER STATEMENT DELETE stock: <NULL> -> <NULL>
DELETE 0
NOTICE: a BEFORE STATEMENT TRUNCATE stock: <NULL> -> <NULL>
NOTICE: d AFTER STATEMENT TRUNCATE stock: <NULL> -> <NULL>
TRUNCATE TABLE

COPY stock (id, amount) FROM STDIN<<
1	10
----
NOTICE: a BEFORE STATEMENT INSERT stock: <NULL> -> <NULL>
NOTICE: b BEFORE ROW INSERT stock: <NULL> -> (1,10,)
NOTICE: c AFTER ROW INSERT stock: <NULL> -> (1,10,20)
NOTICE: d AFTER STATEMENT INSERT stock: <NULL> -> <NULL>
COPY 1

ALTER TABLE stock DISABLE TRIGGER USER; ALTER TABLE stock ENABLE REPLICA TRIGGER c; UPDATE stock SET amount = 11;
SET session_replication_role = replica; UPDATE stock SET amount = 12; RESET session_replication_role
----
ALTER TABLE
ALTER TABLE
UPDATE 1
SET
NOTICE: c AFTER ROW UPDATE stock: (1,11,22) -> (1,12,24)
UPDATE 1
RESET

-- A BEFORE trigger changes a row or skips it, and sees the rows before its own.
CREATE FUNCTION capped() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.amount < 0 THEN RETURN NULL; END IF;
    NEW.amount := least(coalesce(NEW.amount, (SELECT count(*) FROM stock)), TG_ARGV[0]::int);
    RETURN NEW;
END $$;
CREATE TRIGGER cap BEFORE INSERT OR UPDATE OF amount ON stock FOR EACH ROW EXECUTE FUNCTION capped(100);
INSERT INTO stock VALUES (2, 500), (3, -1), (4, NULL), (5, NULL) RETURNING *
----
CREATE FUNCTION
CREATE TRIGGER
id | amount | twice
2 | 100 | 200
4 | 2 | 4
5 | 3 | 6
INSERT 0 3

-- WHEN, and transition tables.
CREATE TABLE audit (what text);
CREATE FUNCTION summed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO audit SELECT sum(n.amount - o.amount) FROM newer n JOIN older o USING (id);
    RETURN NULL;
END $$;
CREATE TRIGGER sums AFTER UPDATE ON stock REFERENCING OLD TABLE older NEW TABLE newer EXECUTE FUNCTION summed();
CREATE TRIGGER grown AFTER UPDATE ON stock FOR EACH ROW WHEN (NEW.amount > OLD.amount + 5) EXECUTE FUNCTION tell();
UPDATE stock SET amount = amount * 2; TABLE audit
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
CREATE TRIGGER
NOTICE: grown AFTER ROW UPDATE stock: (1,12,24) -> (1,24,48)
UPDATE 4
what
17
SELECT 1

ALTER TABLE stock RENAME id TO number; ALTER TABLE stock RENAME number TO id; ALTER TRIGGER grown ON stock RENAME TO risen;
SELECT tgtype, tgenabled, pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = 'stock'::regclass ORDER BY tgname
----
ALTER TABLE
ALTER TABLE
ALTER TRIGGER
tgtype | tgenabled | pg_get_triggerdef
62 | D | CREATE TRIGGER a BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON public.stock FOR EACH STATEMENT EXECUTE FUNCTION tell()
31 | D | CREATE TRIGGER b BEFORE INSERT OR DELETE OR UPDATE ON public.stock FOR EACH ROW EXECUTE FUNCTION tell()
29 | R | CREATE TRIGGER c AFTER INSERT OR DELETE OR UPDATE ON public.stock FOR EACH ROW EXECUTE FUNCTION tell()
23 | O | CREATE TRIGGER cap BEFORE INSERT OR UPDATE OF amount ON public.stock FOR EACH ROW EXECUTE FUNCTION capped('100')
60 | D | CREATE TRIGGER d AFTER INSERT OR DELETE OR UPDATE OR TRUNCATE ON public.stock FOR EACH STATEMENT EXECUTE FUNCTION tell()
17 | O | CREATE TRIGGER risen AFTER UPDATE ON public.stock FOR EACH ROW WHEN ((new.amount > (old.amount + 5))) EXECUTE FUNCTION tell()
16 | O | CREATE TRIGGER sums AFTER UPDATE ON public.stock REFERENCING OLD TABLE AS older NEW TABLE AS newer FOR EACH STATEMENT EXECUTE FUNCTION summed()
SELECT 7

SELECT trigger_name, event_manipulation, action_order, action_condition FROM information_schema.triggers WHERE trigger_name > 'd' ORDER BY 1, 2
----
trigger_name | event_manipulation | action_order | action_condition
risen | UPDATE | 2 | (new.amount > (old.amount + 5))
sums | UPDATE | 2 | NULL
SELECT 2

DROP FUNCTION summed
----
ERROR 2BP01: cannot drop function summed() because other objects depend on it
DETAIL: trigger sums on table stock depends on function summed()
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP FUNCTION summed CASCADE
----
NOTICE: drop cascades to trigger sums on table stock
DROP FUNCTION

-- Cascades fire the triggers of the child.
CREATE TABLE part (id int PRIMARY KEY, stock int REFERENCES stock ON DELETE CASCADE); INSERT INTO part VALUES (1, 1), (2, 2);
CREATE TRIGGER gone AFTER DELETE ON part FOR EACH ROW EXECUTE FUNCTION tell(); DELETE FROM stock WHERE id = 1
----
CREATE TABLE
INSERT 0 2
CREATE TRIGGER
NOTICE: gone AFTER ROW DELETE part: (1,1) -> <NULL>
DELETE 1

-- A deferred trigger judges the end of the transaction.
CREATE TABLE entry (amount int);
CREATE FUNCTION balanced() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF (SELECT sum(amount) FROM entry) <> 0 THEN RAISE check_violation USING MESSAGE = 'out of balance'; END IF;
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER balance AFTER INSERT ON entry INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION balanced()
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER

BEGIN; INSERT INTO entry VALUES (5); INSERT INTO entry VALUES (-5); COMMIT
----
BEGIN
INSERT 0 1
INSERT 0 1
COMMIT

BEGIN; INSERT INTO entry VALUES (1); COMMIT
----
BEGIN
INSERT 0 1
ERROR 23514: out of balance
CONTEXT: PL/pgSQL function balanced() line 3 at RAISE

BEGIN; INSERT INTO entry VALUES (1); SET CONSTRAINTS balance IMMEDIATE
----
BEGIN
INSERT 0 1
ERROR 23514: out of balance
CONTEXT: PL/pgSQL function balanced() line 3 at RAISE

ROLLBACK; SELECT count(*) FROM entry
----
ROLLBACK
count
2
SELECT 1

-- INSTEAD OF.
CREATE VIEW overview AS SELECT stock.id, amount, count(part.id) AS parts FROM stock LEFT JOIN part ON part.stock = stock.id GROUP BY 1;
CREATE FUNCTION through() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'INSERT' THEN INSERT INTO stock VALUES (NEW.id, NEW.amount); NEW.parts := 0;
    ELSIF TG_OP = 'UPDATE' THEN UPDATE stock SET amount = NEW.amount WHERE id = OLD.id;
    ELSIF OLD.parts > 0 THEN RETURN NULL;
    ELSE DELETE FROM stock WHERE id = OLD.id;
    END IF;
    RETURN coalesce(NEW, OLD);
END $$;
CREATE TRIGGER through INSTEAD OF INSERT OR UPDATE OR DELETE ON overview FOR EACH ROW EXECUTE FUNCTION through();
INSERT INTO overview VALUES (9, 9) RETURNING *; UPDATE overview SET amount = 1 WHERE parts = 1; DELETE FROM overview; TABLE overview
----
CREATE VIEW
CREATE FUNCTION
CREATE TRIGGER
id | amount | parts
9 | 9 | 0
INSERT 0 1
UPDATE 1
DELETE 3
id | amount | parts
2 | 1 | 1
SELECT 1

-- A trigger of a partitioned table fires in its partitions.
CREATE TABLE reading (day int, amount int) PARTITION BY RANGE (day); CREATE TABLE early PARTITION OF reading FOR VALUES FROM (0) TO (10);
CREATE TRIGGER b BEFORE INSERT ON reading FOR EACH ROW EXECUTE FUNCTION tell(); CREATE TRIGGER d AFTER INSERT ON reading EXECUTE FUNCTION tell();
INSERT INTO reading VALUES (1, 1)
----
CREATE TABLE
CREATE TABLE
CREATE TRIGGER
CREATE TRIGGER
NOTICE: b BEFORE ROW INSERT early: <NULL> -> (1,1)
NOTICE: d AFTER STATEMENT INSERT reading: <NULL> -> <NULL>
INSERT 0 1

-- A trigger may write its own table, but not a row that its statement is about to change.
CREATE TABLE chain (id int PRIMARY KEY, depth int DEFAULT pg_trigger_depth());
CREATE FUNCTION linked() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE' THEN UPDATE chain SET depth = -1; RETURN OLD; END IF;
    IF NEW.id < 3 THEN INSERT INTO chain VALUES (NEW.id + 1); END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER link BEFORE INSERT OR DELETE ON chain FOR EACH ROW EXECUTE FUNCTION linked(); INSERT INTO chain VALUES (1); TABLE chain ORDER BY id
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
INSERT 0 1
id | depth
1 | 0
2 | 1
3 | 2
SELECT 3

DELETE FROM chain
----
ERROR 27000: tuple to be deleted was already modified by an operation triggered by the current command
HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

CREATE TRIGGER bad BEFORE INSERT ON chain FOR EACH ROW WHEN (OLD.id > 0) EXECUTE FUNCTION tell()
----
ERROR 42P17: INSERT trigger's WHEN condition cannot reference OLD values

SELECT tell()
----
ERROR 0A000: trigger functions can only be called as triggers
POSITION: 8

-- A BEFORE UPDATE trigger fires in the old partition, and may decide the new one.
CREATE TABLE late PARTITION OF reading DEFAULT;
CREATE FUNCTION delayed() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.day := NEW.day + 20; RETURN NEW; END';
CREATE TRIGGER delay BEFORE UPDATE ON reading FOR EACH ROW EXECUTE FUNCTION delayed();
UPDATE reading SET amount = 2 RETURNING *; UPDATE reading SET amount = 3 RETURNING *; TABLE late
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
day | amount
21 | 2
NOTICE: b BEFORE ROW INSERT late: <NULL> -> (21,2)
UPDATE 1
day | amount
41 | 3
UPDATE 1
day | amount
41 | 3
SELECT 1

CREATE TRIGGER quiet BEFORE UPDATE ON entry FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
CREATE TRIGGER told AFTER UPDATE ON entry FOR EACH ROW WHEN (OLD.* IS DISTINCT FROM NEW) EXECUTE FUNCTION tell();
UPDATE entry SET amount = 5; SELECT pg_get_triggerdef(oid, true) FROM pg_trigger WHERE tgname IN ('quiet', 'told') ORDER BY 1
----
CREATE TRIGGER
CREATE TRIGGER
NOTICE: told AFTER ROW UPDATE entry: (-5) -> (5)
UPDATE 1
pg_get_triggerdef
CREATE TRIGGER quiet BEFORE UPDATE ON entry FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()
CREATE TRIGGER told AFTER UPDATE ON entry FOR EACH ROW WHEN (old.* IS DISTINCT FROM new.*) EXECUTE FUNCTION tell()
SELECT 2
