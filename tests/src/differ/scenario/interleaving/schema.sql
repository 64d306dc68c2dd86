CREATE TABLE item (id int PRIMARY KEY, kind int, n int);
CREATE INDEX ON item (kind);
CREATE TABLE kind (id int PRIMARY KEY, n int);

CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, n int);
CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent);
CREATE TABLE indexed_child (id int PRIMARY KEY, parent int REFERENCES parent);
CREATE INDEX ON indexed_child (parent);
CREATE TABLE part (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
CREATE TABLE indexed_part (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
CREATE INDEX ON indexed_part (parent);

CREATE TABLE stay (id int PRIMARY KEY, nights int4range, EXCLUDE USING gist (nights WITH &&));

CREATE TABLE series (id int PRIMARY KEY);
INSERT INTO series VALUES (1), (2);
CREATE TABLE bill (id int PRIMARY KEY, series int, number int);
CREATE TABLE account (id int PRIMARY KEY, balance int);

-- Only the lock keeps two bills from one number. A series without a row has an advisory lock.
CREATE PROCEDURE issue(new_id int, of_series int) LANGUAGE plpgsql AS $$ BEGIN
  IF of_series <= 2 THEN PERFORM FROM series WHERE id = of_series FOR UPDATE; ELSE PERFORM pg_advisory_xact_lock(of_series); END IF;
  -- REPEATABLE READ keeps its snapshot, so it could repeat a number.
  IF current_setting('transaction_isolation') <> 'repeatable read' THEN
    INSERT INTO bill SELECT new_id, of_series, coalesce(max(number), 0) + 1 FROM bill WHERE series = of_series;
  END IF;
END $$;

CREATE PROCEDURE pay(payer int, payee int) LANGUAGE plpgsql AS $$ DECLARE had int; BEGIN
  SELECT balance INTO had FROM account WHERE id = payer FOR NO KEY UPDATE;
  UPDATE account SET balance = had - 1 WHERE id = payer;
  UPDATE account SET balance = balance + 1 WHERE id = payee;
END $$;

CREATE FUNCTION first_rows(query text, wanted int) RETURNS SETOF item LANGUAGE plpgsql AS $$ DECLARE c refcursor; r item; BEGIN
  OPEN c FOR EXECUTE query;
  FOR i IN 1..wanted LOOP FETCH c INTO r; EXIT WHEN NOT FOUND; RETURN NEXT r; END LOOP;
  CLOSE c;
END $$;

CREATE PROCEDURE refill() LANGUAGE plpgsql AS $$ BEGIN
  DELETE FROM item; DELETE FROM kind; DELETE FROM child; DELETE FROM indexed_child; DELETE FROM parent;
  DELETE FROM part; DELETE FROM indexed_part; DELETE FROM stay; DELETE FROM bill; DELETE FROM account;
  INSERT INTO item VALUES (1, 1, 0), (2, 2, 1), (3, 1, 2), (4, 3, 1);
  INSERT INTO kind VALUES (1, 0), (2, 1);
  INSERT INTO parent VALUES (1, 1, 0), (2, 2, 0), (3, 3, 0);
  INSERT INTO stay VALUES (1, '[10,15)'), (2, '[30,35)');
  INSERT INTO account VALUES (1, 0), (2, 0), (3, 0);
END $$;

CREATE VIEW children AS TABLE child UNION ALL TABLE indexed_child UNION ALL TABLE part UNION ALL TABLE indexed_part;

CREATE VIEW contents (line) AS
  SELECT 'item ' || x::text FROM item x
  UNION ALL SELECT 'kind ' || x::text FROM kind x
  UNION ALL SELECT 'parent ' || x::text FROM parent x
  UNION ALL SELECT 'child ' || x::text FROM children x
  UNION ALL SELECT 'stay ' || x::text FROM stay x
  UNION ALL SELECT 'bill ' || x::text FROM bill x
  UNION ALL SELECT 'account ' || x::text FROM account x;

-- The sums keep the planner from relying on the constraints that are being checked.
CREATE VIEW violations (line) AS
  SELECT 'a child has no parent' FROM children WHERE parent + 0 NOT IN (SELECT id + 0 FROM parent)
  UNION ALL SELECT 'two parents have one code' FROM parent GROUP BY code + 0 * n HAVING count(*) > 1
  UNION ALL SELECT 'two stays overlap' FROM stay a, stay b WHERE a.id < b.id AND NOT isempty(a.nights * b.nights)
  UNION ALL SELECT 'two bills have one number' FROM bill GROUP BY series, number HAVING count(*) > 1
  UNION ALL SELECT 'an update of a balance is lost' FROM account HAVING sum(balance) <> 0;
