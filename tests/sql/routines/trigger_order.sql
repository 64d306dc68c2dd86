-- Triggers, checks and cascades take their turns as in PostgreSQL.
CREATE FUNCTION say() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '% % % % depth % % %', TG_TABLE_NAME, TG_WHEN, TG_LEVEL, TG_OP, pg_trigger_depth(), OLD, NEW; RETURN coalesce(NEW, OLD); END $$
----
CREATE FUNCTION

-- A trigger of an earlier row, or with an early name, makes a foreign key hold.
CREATE TABLE account (id int PRIMARY KEY); CREATE TABLE entry (account int REFERENCES account);
CREATE FUNCTION open_next() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO account VALUES (NEW.account + TG_ARGV[0]::int) ON CONFLICT DO NOTHING; RETURN NULL; END $$;
CREATE TRIGGER open_next AFTER INSERT ON entry FOR EACH ROW EXECUTE FUNCTION open_next(1);
INSERT INTO account VALUES (1); INSERT INTO entry VALUES (1), (2), (3)
----
CREATE TABLE
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
INSERT 0 1
INSERT 0 3

INSERT INTO entry VALUES (5), (4)
----
ERROR 23503: insert or update on table "entry" violates foreign key constraint "entry_account_fkey"
DETAIL: Key (account)=(5) is not present in table "account".

CREATE TRIGGER "Open" AFTER INSERT ON entry FOR EACH ROW EXECUTE FUNCTION open_next(0); INSERT INTO entry VALUES (20), (10)
----
CREATE TRIGGER
INSERT 0 2

-- Deferred checks and triggers keep their order.
CREATE TABLE signup (account int); CREATE TABLE event (account int REFERENCES account INITIALLY DEFERRED);
CREATE CONSTRAINT TRIGGER open_own AFTER INSERT ON signup INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION open_next(0)
----
CREATE TABLE
CREATE TABLE
CREATE TRIGGER

BEGIN; INSERT INTO signup VALUES (30); INSERT INTO event VALUES (30); COMMIT
----
BEGIN
INSERT 0 1
INSERT 0 1
COMMIT

BEGIN; INSERT INTO event VALUES (40); INSERT INTO signup VALUES (40); COMMIT
----
BEGIN
INSERT 0 1
INSERT 0 1
ERROR 23503: insert or update on table "event" violates foreign key constraint "event_account_fkey"
DETAIL: Key (account)=(40) is not present in table "account".

TABLE event
----
account
30
SELECT 1

-- A chain of cascades is one statement to its statement triggers.
CREATE TABLE node (id int PRIMARY KEY, up int REFERENCES node ON DELETE CASCADE ON UPDATE CASCADE); INSERT INTO node VALUES (1, NULL), (2, 1), (3, 2), (4, 1);
CREATE TRIGGER a BEFORE DELETE OR UPDATE ON node EXECUTE FUNCTION say(); CREATE TRIGGER b AFTER DELETE OR UPDATE ON node EXECUTE FUNCTION say();
CREATE TRIGGER c BEFORE DELETE OR UPDATE ON node FOR EACH ROW EXECUTE FUNCTION say(); CREATE TRIGGER d AFTER DELETE OR UPDATE ON node FOR EACH ROW EXECUTE FUNCTION say();
UPDATE node SET id = id + 10
----
CREATE TABLE
INSERT 0 4
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER
NOTICE: node BEFORE STATEMENT UPDATE depth 1 <NULL> <NULL>
NOTICE: node BEFORE ROW UPDATE depth 1 (1,) (11,)
NOTICE: node BEFORE ROW UPDATE depth 1 (2,1) (12,1)
NOTICE: node BEFORE ROW UPDATE depth 1 (3,2) (13,2)
NOTICE: node BEFORE ROW UPDATE depth 1 (4,1) (14,1)
NOTICE: node BEFORE ROW UPDATE depth 2 (12,1) (12,11)
NOTICE: node BEFORE ROW UPDATE depth 2 (14,1) (14,11)
NOTICE: node AFTER ROW UPDATE depth 1 (1,) (11,)
NOTICE: node BEFORE ROW UPDATE depth 2 (13,2) (13,12)
NOTICE: node AFTER ROW UPDATE depth 1 (2,1) (12,1)
NOTICE: node AFTER ROW UPDATE depth 1 (3,2) (13,2)
NOTICE: node AFTER ROW UPDATE depth 1 (4,1) (14,1)
NOTICE: node AFTER ROW UPDATE depth 1 (12,1) (12,11)
NOTICE: node AFTER ROW UPDATE depth 1 (14,1) (14,11)
NOTICE: node AFTER ROW UPDATE depth 1 (13,2) (13,12)
NOTICE: node AFTER STATEMENT UPDATE depth 1 <NULL> <NULL>
UPDATE 4

DELETE FROM node WHERE id = 11
----
NOTICE: node BEFORE STATEMENT DELETE depth 1 <NULL> <NULL>
NOTICE: node BEFORE ROW DELETE depth 1 (11,) <NULL>
NOTICE: node BEFORE ROW DELETE depth 2 (12,11) <NULL>
NOTICE: node BEFORE ROW DELETE depth 2 (14,11) <NULL>
NOTICE: node AFTER ROW DELETE depth 1 (11,) <NULL>
NOTICE: node BEFORE ROW DELETE depth 2 (13,12) <NULL>
NOTICE: node AFTER ROW DELETE depth 1 (12,11) <NULL>
NOTICE: node AFTER ROW DELETE depth 1 (14,11) <NULL>
NOTICE: node AFTER ROW DELETE depth 1 (13,12) <NULL>
NOTICE: node AFTER STATEMENT DELETE depth 1 <NULL> <NULL>
DELETE 1

-- A row that follows two parents changes its key twice, and its own children follow both times.
CREATE TABLE place (id int PRIMARY KEY); INSERT INTO place VALUES (1), (2);
CREATE TABLE road (a int REFERENCES place ON UPDATE CASCADE, b int REFERENCES place ON UPDATE CASCADE, PRIMARY KEY (a, b)); INSERT INTO road VALUES (1, 2), (2, 1);
CREATE TABLE sign (a int, b int, FOREIGN KEY (a, b) REFERENCES road ON UPDATE CASCADE); INSERT INTO sign VALUES (1, 2), (2, 1);
UPDATE place SET id = id + 10; SELECT * FROM sign ORDER BY 1
----
CREATE TABLE
INSERT 0 2
CREATE TABLE
INSERT 0 2
CREATE TABLE
INSERT 0 2
UPDATE 2
a | b
11 | 12
12 | 11
SELECT 2

CREATE TRIGGER d AFTER UPDATE ON road FOR EACH ROW EXECUTE FUNCTION say(); UPDATE place SET id = id + 10; SELECT * FROM sign ORDER BY 1
----
CREATE TRIGGER
NOTICE: road AFTER ROW UPDATE depth 1 (11,12) (21,12)
NOTICE: road AFTER ROW UPDATE depth 1 (12,11) (12,21)
NOTICE: road AFTER ROW UPDATE depth 1 (12,21) (22,21)
NOTICE: road AFTER ROW UPDATE depth 1 (21,12) (21,22)
UPDATE 2
a | b
21 | 22
22 | 21
SELECT 2

-- The trigger of one child changes the child of a later parent.
CREATE TABLE box (id int PRIMARY KEY); INSERT INTO box VALUES (1), (2), (3);
CREATE TABLE item (box int REFERENCES box ON DELETE CASCADE, n int); INSERT INTO item VALUES (1, 0), (2, 0);
CREATE FUNCTION save() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN UPDATE item SET box = 3, n = n + 1 WHERE box = 2; RETURN OLD; END $$;
CREATE TRIGGER save BEFORE DELETE ON item FOR EACH ROW EXECUTE FUNCTION save(); DELETE FROM box WHERE id < 3; TABLE item
----
CREATE TABLE
INSERT 0 3
CREATE TABLE
INSERT 0 2
CREATE FUNCTION
CREATE TRIGGER
DELETE 2
box | n
3 | 1
SELECT 1

-- Rows that a trigger keeps in a partition keep their children, and a key that it changes takes them along.
CREATE TABLE split (id int PRIMARY KEY, v int) PARTITION BY RANGE (id); CREATE TABLE split_1 PARTITION OF split FOR VALUES FROM (0) TO (10); CREATE TABLE split_2 PARTITION OF split DEFAULT;
CREATE TABLE leaf (id int REFERENCES split ON DELETE CASCADE ON UPDATE CASCADE); INSERT INTO split VALUES (1, 0), (2, 0); INSERT INTO leaf VALUES (1), (2);
CREATE FUNCTION meddle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.id := NEW.id + NEW.v; RETURN CASE WHEN TG_OP <> 'DELETE' THEN NEW END; END $$;
CREATE TRIGGER meddle BEFORE DELETE OR UPDATE ON split FOR EACH ROW EXECUTE FUNCTION meddle();
DELETE FROM split; UPDATE split SET v = 3 WHERE id = 1; UPDATE split SET v = 30 WHERE id = 2; SELECT * FROM leaf ORDER BY 1
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2
INSERT 0 2
CREATE FUNCTION
CREATE TRIGGER
DELETE 0
UPDATE 1
UPDATE 0
id
2
4
SELECT 2

CREATE TRIGGER more BEFORE INSERT ON split FOR EACH ROW EXECUTE FUNCTION meddle()
----
CREATE TRIGGER

INSERT INTO split VALUES (5, 10)
----
ERROR 0A000: moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported
DETAIL: Before executing trigger "more", the row was to be in partition "split_1".
HINT: Compute the key in the statement, or in a default.

INSERT INTO split_1 VALUES (5, 10)
----
ERROR 0A000: moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported
DETAIL: Before executing trigger "more", the row was to be in partition "split_1".
HINT: Compute the key in the statement, or in a default.

INSERT INTO split_1 VALUES (2, 0) ON CONFLICT (id) DO UPDATE SET id = 50
----
ERROR 0A000: invalid ON UPDATE specification
DETAIL: The result tuple would appear in a different partition than the original tuple.
HINT: Move the row with an UPDATE.

-- DO UPDATE with a subquery, in a partition whose columns have another order
CREATE TABLE sum (k int PRIMARY KEY, v int, g int GENERATED ALWAYS AS (v * 2) STORED) PARTITION BY LIST (k); CREATE TABLE sum_1 (g int GENERATED ALWAYS AS (v * 2) STORED, v int, k int NOT NULL); ALTER TABLE sum ATTACH PARTITION sum_1 DEFAULT
----
CREATE TABLE
CREATE TABLE
ALTER TABLE

INSERT INTO sum VALUES (1, 1), (2, 2); INSERT INTO sum VALUES (1, 5), (3, 3) ON CONFLICT (k) DO UPDATE SET v = excluded.g + (SELECT max(v) FROM sum) RETURNING *
----
INSERT 0 2
k | v | g
1 | 12 | 24
3 | 3 | 6
INSERT 0 2

-- A generated column that follows a cascade has its own foreign key checked.
CREATE TABLE twice (n int PRIMARY KEY); INSERT INTO twice VALUES (6);
CREATE TABLE half (box int REFERENCES box ON UPDATE CASCADE, n int GENERATED ALWAYS AS (box * 2) STORED REFERENCES twice); INSERT INTO half VALUES (3); DROP TABLE item
----
CREATE TABLE
INSERT 0 1
CREATE TABLE
INSERT 0 1
DROP TABLE

UPDATE box SET id = 4
----
ERROR 23503: insert or update on table "half" violates foreign key constraint "half_n_fkey"
DETAIL: Key (n)=(8) is not present in table "twice".

-- The first row that is refused gives the error.
CREATE TABLE strict (id int PRIMARY KEY, n int NOT NULL)
----
CREATE TABLE

INSERT INTO strict VALUES (1, 1), (1, 1), (2, NULL)
----
ERROR 23505: duplicate key value violates unique constraint "strict_pkey"
DETAIL: Key (id)=(1) already exists.

INSERT INTO strict VALUES (2, NULL), (1, 1), (1, 1)
----
ERROR 23502: null value in column "n" of relation "strict" violates not-null constraint
DETAIL: Failing row contains (2, null).

-- INSTEAD OF triggers are reached through other views.
CREATE TABLE base (id int, t text); CREATE VIEW once AS SELECT DISTINCT id, t FROM base; ALTER VIEW once ALTER t SET DEFAULT 'low'
----
CREATE TABLE
CREATE VIEW
ALTER VIEW

CREATE FUNCTION put() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN DELETE FROM base WHERE id = OLD.id; INSERT INTO base SELECT NEW.id, NEW.t WHERE TG_OP <> 'DELETE'; RETURN coalesce(NEW, OLD); END $$;
CREATE TRIGGER put INSTEAD OF INSERT OR UPDATE OR DELETE ON once FOR EACH ROW EXECUTE FUNCTION put(); CREATE TRIGGER a BEFORE INSERT OR UPDATE OR DELETE ON once EXECUTE FUNCTION say();
CREATE VIEW middle AS SELECT t AS text, id AS n, upper(t) AS loud FROM once WHERE id < 10 WITH CHECK OPTION; CREATE VIEW api AS SELECT * FROM middle WHERE n IN (SELECT id FROM once) OR n > 0;
CREATE TRIGGER a BEFORE INSERT ON api EXECUTE FUNCTION say();
INSERT INTO api (n) VALUES (1), (2) RETURNING *; INSERT INTO once VALUES (20, 'hidden')
----
CREATE FUNCTION
CREATE TRIGGER
CREATE TRIGGER
CREATE VIEW
CREATE VIEW
CREATE TRIGGER
text | n | loud
low | 1 | LOW
low | 2 | LOW
NOTICE: once BEFORE STATEMENT INSERT depth 1 <NULL> <NULL>
INSERT 0 2
NOTICE: once BEFORE STATEMENT INSERT depth 1 <NULL> <NULL>
INSERT 0 1

INSERT INTO api VALUES ('x', 11)
----
NOTICE: once BEFORE STATEMENT INSERT depth 1 <NULL> <NULL>
ERROR 44000: new row violates check option for view "middle"
DETAIL: Failing row contains (11, x).

UPDATE api SET text = loud || n WHERE n <> 2 RETURNING *
----
text | n | loud
LOW1 | 1 | LOW1
NOTICE: once BEFORE STATEMENT UPDATE depth 1 <NULL> <NULL>
UPDATE 1

UPDATE api SET n = 12
----
NOTICE: once BEFORE STATEMENT UPDATE depth 1 <NULL> <NULL>
ERROR 44000: new row violates check option for view "middle"
DETAIL: Failing row contains (12, low).

DELETE FROM api USING (VALUES (2), (20)) v(i) WHERE n = i RETURNING *; SELECT * FROM base ORDER BY 1
----
text | n | loud | i
low | 2 | LOW | 2
NOTICE: once BEFORE STATEMENT DELETE depth 1 <NULL> <NULL>
DELETE 1
id | t
1 | LOW1
20 | hidden
SELECT 2

UPDATE api SET loud = 'x'
----
ERROR 0A000: cannot update column "loud" of view "api"
POSITION: 16
DETAIL: View columns that are not columns of their base relation are not updatable.

SELECT table_name, is_updatable FROM information_schema.views WHERE table_name IN ('api', 'once') ORDER BY 1
----
table_name | is_updatable
api | NO
once | NO
SELECT 2

COPY once (id) FROM stdin
<<
5
----
NOTICE: once BEFORE STATEMENT INSERT depth 1 <NULL> <NULL>
COPY 1

COPY api FROM stdin
<<
----
ERROR 42809: cannot copy to view "api"
HINT: To enable copying to a view, provide an INSTEAD OF INSERT trigger.

SELECT * FROM base ORDER BY 1
----
id | t
1 | LOW1
5 | low
20 | hidden
SELECT 3

-- A trigger cannot change the table of its statement, but may make others.
CREATE TABLE visit (mon int PRIMARY KEY) PARTITION BY LIST (mon); CREATE TABLE visit_0 PARTITION OF visit FOR VALUES IN (0); CREATE TABLE visit_rest PARTITION OF visit DEFAULT PARTITION BY LIST (mon); CREATE TABLE visit_last PARTITION OF visit_rest DEFAULT;
CREATE FUNCTION run() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN EXECUTE current_setting('my.sql'); RETURN NEW; END $$;
CREATE TRIGGER run BEFORE INSERT ON visit FOR EACH ROW EXECUTE FUNCTION run();
SET my.sql = 'CREATE TABLE visit_1 PARTITION OF visit FOR VALUES IN (1)'
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
SET

INSERT INTO visit VALUES (1)
----
ERROR 55006: cannot change "visit" because it is being used by active queries in this session

INSERT INTO visit_0 VALUES (0);
SET my.sql = 'CREATE TABLE visit_2 PARTITION OF visit_rest FOR VALUES IN (2)'
----
INSERT 0 1
SET

INSERT INTO visit VALUES (2)
----
ERROR 55006: cannot change "visit_rest" because it is being used by active queries in this session

SET my.sql = 'ALTER TABLE visit DETACH PARTITION visit_1'
----
SET

INSERT INTO visit VALUES (1)
----
ERROR 55006: cannot change "visit" because it is being used by active queries in this session

SET my.sql = 'ALTER TABLE visit ADD CHECK (mon < 3)'
----
SET

INSERT INTO visit VALUES (3)
----
ERROR 55006: cannot change "visit" because it is being used by active queries in this session

SET my.sql = 'CREATE TABLE remark (mon int REFERENCES visit)'; INSERT INTO visit VALUES (3)
----
SET
INSERT 0 1

-- The triggers that SET CONSTRAINTS fires run under its setting: their own events do not wait.
CREATE TABLE relay (id int);
CREATE TABLE relayed (id int, depth int);
CREATE FUNCTION relay() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
  INSERT INTO relayed VALUES (NEW.id, pg_trigger_depth());
  INSERT INTO relay SELECT NEW.id + 1 WHERE NEW.id % 2 = 1;
  RETURN NULL;
END$$;
CREATE CONSTRAINT TRIGGER relay AFTER INSERT ON relay INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION relay()
----
CREATE TABLE
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER

BEGIN; INSERT INTO relay VALUES (1); SET CONSTRAINTS ALL IMMEDIATE; COMMIT;
INSERT INTO relay VALUES (3)
----
BEGIN
INSERT 0 1
SET CONSTRAINTS
COMMIT
INSERT 0 1

SELECT id, depth FROM relayed ORDER BY id
----
id | depth
1 | 1
2 | 2
3 | 1
4 | 1
SELECT 4

-- Deferred checks keep neither a rename nor REINDEX from running.
CREATE TABLE late (id int PRIMARY KEY, up int REFERENCES late INITIALLY DEFERRED); CREATE INDEX ON late (up)
----
CREATE TABLE
CREATE INDEX

BEGIN; INSERT INTO late VALUES (1, 2); ALTER TABLE late RENAME CONSTRAINT late_up_fkey TO climbs;
REINDEX TABLE late; COMMIT
----
BEGIN
INSERT 0 1
ALTER TABLE
REINDEX
ERROR 23503: insert or update on table "late" violates foreign key constraint "climbs"
DETAIL: Key (up)=(2) is not present in table "late".

-- A trigger that leaves a row as it is has not moved it.
CREATE TABLE halves (k int) PARTITION BY LIST (k); CREATE TABLE one_half PARTITION OF halves FOR VALUES IN (1);
CREATE FUNCTION as_it_is() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER as_it_is BEFORE INSERT ON halves FOR EACH ROW EXECUTE FUNCTION as_it_is(); INSERT INTO one_half VALUES (2)
----
CREATE TABLE
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
ERROR 23514: new row for relation "one_half" violates partition constraint
DETAIL: Failing row contains (2).

-- A statement begins once, also if only its cascade sets the column of a statement trigger.
CREATE TABLE branch (id int PRIMARY KEY, parent int REFERENCES branch ON UPDATE CASCADE); INSERT INTO branch VALUES (1, NULL), (2, 1);
CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE '% %', TG_WHEN, TG_OP; RETURN NULL; END$$;
CREATE TRIGGER first BEFORE UPDATE OF parent ON branch EXECUTE FUNCTION announce();
CREATE TRIGGER last AFTER UPDATE OF parent ON branch EXECUTE FUNCTION announce();
UPDATE branch SET id = 3 WHERE id = 1; UPDATE branch SET parent = NULL
----
CREATE TABLE
INSERT 0 2
CREATE FUNCTION
CREATE TRIGGER
CREATE TRIGGER
NOTICE: AFTER UPDATE
UPDATE 1
NOTICE: BEFORE UPDATE
NOTICE: AFTER UPDATE
UPDATE 2
