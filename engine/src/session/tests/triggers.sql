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

INSERT INTO stock VALUES (1, 1), (3, 30) ON CONFLICT (id) DO UPDATE SET amount = stock.amount + excluded.amount
----

MERGE INTO stock USING (VALUES (3), (4)) AS given (id) ON stock.id = given.id WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (id, 0)
----

DELETE FROM stock WHERE false; TRUNCATE stock
----

COPY stock (id, amount) FROM STDIN<<
1	10
----

ALTER TABLE stock DISABLE TRIGGER USER; ALTER TABLE stock ENABLE REPLICA TRIGGER c; UPDATE stock SET amount = 11;
SET session_replication_role = replica; UPDATE stock SET amount = 12; RESET session_replication_role
----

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

ALTER TABLE stock RENAME id TO number; ALTER TABLE stock RENAME number TO id; ALTER TRIGGER grown ON stock RENAME TO risen;
SELECT tgtype, tgenabled, pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = 'stock'::regclass ORDER BY tgname
----

SELECT trigger_name, event_manipulation, action_order, action_condition FROM information_schema.triggers WHERE trigger_name > 'd' ORDER BY 1, 2
----

DROP FUNCTION summed
----

DROP FUNCTION summed CASCADE
----

-- Cascades fire the triggers of the child.
CREATE TABLE part (id int PRIMARY KEY, stock int REFERENCES stock ON DELETE CASCADE); INSERT INTO part VALUES (1, 1), (2, 2);
CREATE TRIGGER gone AFTER DELETE ON part FOR EACH ROW EXECUTE FUNCTION tell(); DELETE FROM stock WHERE id = 1
----

-- A deferred trigger judges the end of the transaction.
CREATE TABLE entry (amount int);
CREATE FUNCTION balanced() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF (SELECT sum(amount) FROM entry) <> 0 THEN RAISE check_violation USING MESSAGE = 'out of balance'; END IF;
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER balance AFTER INSERT ON entry INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION balanced()
----

BEGIN; INSERT INTO entry VALUES (5); INSERT INTO entry VALUES (-5); COMMIT
----

BEGIN; INSERT INTO entry VALUES (1); COMMIT
----

BEGIN; INSERT INTO entry VALUES (1); SET CONSTRAINTS balance IMMEDIATE
----

ROLLBACK; SELECT count(*) FROM entry
----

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

-- A trigger of a partitioned table fires in its partitions.
CREATE TABLE reading (day int, amount int) PARTITION BY RANGE (day); CREATE TABLE early PARTITION OF reading FOR VALUES FROM (0) TO (10);
CREATE TRIGGER b BEFORE INSERT ON reading FOR EACH ROW EXECUTE FUNCTION tell(); CREATE TRIGGER d AFTER INSERT ON reading EXECUTE FUNCTION tell();
INSERT INTO reading VALUES (1, 1)
----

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

DELETE FROM chain
----

CREATE TRIGGER bad BEFORE INSERT ON chain FOR EACH ROW WHEN (OLD.id > 0) EXECUTE FUNCTION tell()
----

SELECT tell()
----

-- A BEFORE UPDATE trigger fires in the old partition, and may decide the new one.
CREATE TABLE late PARTITION OF reading DEFAULT;
CREATE FUNCTION delayed() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.day := NEW.day + 20; RETURN NEW; END';
CREATE TRIGGER delay BEFORE UPDATE ON reading FOR EACH ROW EXECUTE FUNCTION delayed();
UPDATE reading SET amount = 2 RETURNING *; UPDATE reading SET amount = 3 RETURNING *; TABLE late
----

CREATE TRIGGER quiet BEFORE UPDATE ON entry FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
CREATE TRIGGER told AFTER UPDATE ON entry FOR EACH ROW WHEN (OLD.* IS DISTINCT FROM NEW) EXECUTE FUNCTION tell();
UPDATE entry SET amount = 5; SELECT pg_get_triggerdef(oid, true) FROM pg_trigger WHERE tgname IN ('quiet', 'told') ORDER BY 1
----
