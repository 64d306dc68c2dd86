-- Plans for one key give the answers, errors and rows of the plain operators, and an UPDATE keeps the columns that it copies as bytes.
CREATE TABLE item (id int PRIMARY KEY, code text UNIQUE, gone text, n int NOT NULL CHECK (n >= 0), note text, pad char(3),
  price numeric(6, 2), doc jsonb, twice int GENERATED ALWAYS AS (2 * n) STORED);
CREATE INDEX ON item (lower(note)) WHERE n > 10;
INSERT INTO item VALUES (1, 'a', 'x', 10, 'One', 'p', 1.5, '{"k": 1}'), (2, 'b', 'y', 20, 'Two', NULL, 2, NULL);
ALTER TABLE item DROP gone, ADD added int DEFAULT 7;
CREATE TABLE head (id int PRIMARY KEY);
CREATE TABLE line (id numeric PRIMARY KEY, head int REFERENCES head ON DELETE CASCADE, what text);
CREATE INDEX ON line (head);
INSERT INTO head VALUES (1); INSERT INTO line VALUES (1.50, 1, 'old');
CREATE TABLE stock (w int, id int, count int CHECK (count >= 0), name text NOT NULL, PRIMARY KEY (w, id)) PARTITION BY LIST (w);
CREATE TABLE stock_1 PARTITION OF stock FOR VALUES IN (1); CREATE TABLE stock_2 PARTITION OF stock FOR VALUES IN (2);
INSERT INTO stock VALUES (1, 1, 5, 'first'), (2, 1, 6, 'second')
----
CREATE TABLE
CREATE INDEX
INSERT 0 2
ALTER TABLE
CREATE TABLE
CREATE TABLE
CREATE INDEX
INSERT 0 1
INSERT 0 1
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2

-- `outcome` runs a statement, describes its result and the rows that it has added (+) and removed (-), and takes it back.
CREATE VIEW stored AS SELECT item::text AS r FROM item UNION ALL SELECT line::text FROM line UNION ALL SELECT stock::text FROM stock
  UNION ALL SELECT 'by code ' || id FROM item WHERE code = 'c' UNION ALL SELECT 'by note ' || id FROM item WHERE lower(note) = 'one' AND n > 10;
CREATE FUNCTION outcome(statement text, rules_off text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE before text[] := ARRAY(TABLE stored); returned record; count int; result text := ''; detail text;
BEGIN
  PERFORM set_config('optimizer_rules_off', rules_off, true);
  IF statement ~ '^SELECT|RETURNING' THEN
    EXECUTE statement INTO returned USING 1;
    GET DIAGNOSTICS count = ROW_COUNT;
    IF count > 0 THEN result := ' ' || returned::text; END IF;
  ELSE
    EXECUTE statement USING 1;
    GET DIAGNOSTICS count = ROW_COUNT;
  END IF;
  result := concat_ws(' ', count || result, (SELECT string_agg('+' || r, ' ' ORDER BY r) FROM stored WHERE r <> ALL (before)),
    (SELECT string_agg('-' || r, ' ' ORDER BY r) FROM unnest(before) r WHERE r NOT IN (TABLE stored)));
  RAISE 'take it back';
EXCEPTION
  WHEN raise_exception THEN RETURN result;
  WHEN OTHERS THEN GET STACKED DIAGNOSTICS detail = PG_EXCEPTION_DETAIL; RETURN trim(SQLSTATE || ' ' || detail);
END $$
----
CREATE VIEW
CREATE FUNCTION

CREATE TABLE cases (at int, statement text);
INSERT INTO cases VALUES
  (1, $q$SELECT * FROM item WHERE id = 1$q$),
  (2, $q$SELECT note, n + 1 FROM item WHERE id = 2 AND n > 0 LIMIT 1$q$),
  (3, $q$SELECT note FROM item WHERE id = 2 AND n < 0 FOR UPDATE$q$),
  (4, $q$SELECT note FROM item WHERE id = 9 FOR SHARE$q$),
  (5, $q$SELECT note FROM item WHERE id = $1 LIMIT $1 - 1$q$),
  (6, $q$SELECT 1 / (n - 10) FROM item WHERE id = 1$q$),
  (7, $q$SELECT id FROM item WHERE code = 'b'$q$),
  (8, $q$SELECT note FROM item WHERE code = 'a' AND n = 10 FOR UPDATE$q$),
  (9, $q$SELECT doc ->> 'k', doc FROM item WHERE id = 1 AND doc ? 'k'$q$),
  (10, $q$INSERT INTO item (id, code, n) VALUES (3, 'c', 30) RETURNING twice, added$q$),
  (11, $q$INSERT INTO item (id, n) VALUES (3, 30)$q$),
  (12, $q$INSERT INTO item (id, n) VALUES (1, 30)$q$),
  (13, $q$INSERT INTO item (id, code, n) VALUES (3, 'a', 30)$q$),
  (14, $q$INSERT INTO item (id, n) VALUES (3, NULL)$q$),
  (15, $q$INSERT INTO item (id, n) VALUES (3, 30) RETURNING 1 / (n - 30)$q$),
  (16, $q$UPDATE item SET n = n + 1 WHERE id = 1 RETURNING twice$q$),
  (17, $q$UPDATE item SET note = NULL, added = NULL WHERE id = 1$q$),
  (18, $q$UPDATE item SET note = 'Other' WHERE code = 'b' AND n = 20$q$),
  (19, $q$UPDATE item SET code = 'c' WHERE id = 1$q$),
  (20, $q$UPDATE item SET code = 'b' WHERE id = 1$q$),
  (21, $q$UPDATE item SET n = -1 WHERE id = 1$q$),
  (22, $q$UPDATE item SET n = NULL WHERE id = 2$q$),
  (23, $q$UPDATE item SET n = 0 WHERE id = 9$q$),
  (24, $q$DELETE FROM item WHERE id = 2 RETURNING price$q$),
  (25, $q$DELETE FROM item WHERE code = 'a'$q$),
  (26, $q$INSERT INTO line VALUES (2.50, 1, 'new')$q$),
  (27, $q$INSERT INTO line VALUES (2.50, NULL, 'new')$q$),
  (28, $q$INSERT INTO line VALUES (2.50, 7, 'new')$q$),
  (29, $q$UPDATE line SET what = 'newer' WHERE id = 1.5$q$),
  (30, $q$UPDATE line SET head = 7 WHERE id = 1.5$q$),
  (31, $q$UPDATE item SET n = n + 1 WHERE n > 0$q$),
  (32, $q$UPDATE item SET id = 5 WHERE id = 1$q$),
  (33, $q$INSERT INTO item (id, n) VALUES (1, 0) ON CONFLICT DO NOTHING$q$),
  (34, $q$SELECT id FROM item WHERE id = 1 FOR UPDATE SKIP LOCKED$q$),
  (35, $q$DELETE FROM head WHERE id = 1$q$),
  (36, $q$SELECT name FROM stock WHERE w = $1 AND id = 1 FOR UPDATE$q$),
  (37, $q$INSERT INTO stock VALUES ($1, 2, 0, 'third')$q$),
  (38, $q$INSERT INTO stock VALUES ($1, 1, 0, 'third')$q$),
  (39, $q$UPDATE stock SET count = count - 1 WHERE w = $1 AND id = 1$q$),
  (40, $q$UPDATE stock SET count = -1 WHERE w = $1 AND id = 1$q$),
  (41, $q$DELETE FROM stock WHERE w = $1 AND id = 1$q$)
----
CREATE TABLE
INSERT 0 41

CREATE TABLE unfused AS SELECT at, outcome(statement, 'point_plan') FROM cases; TABLE unfused ORDER BY at
----
SELECT 41
at | outcome
1 | 1 (1,a,10,One,"p  ",1.50,"{""k"": 1}",20,7)
2 | 1 (Two,21)
3 | 0
4 | 0
5 | 0
6 | 22012
7 | 1 (2)
8 | 1 (One)
9 | 1 (1,"{""k"": 1}")
10 | 1 (60,7) +(3,c,30,,,,,60,7) +by code 3
11 | 1 +(3,,30,,,,,60,7)
12 | 23505 Key (id)=(1) already exists.
13 | 23505 Key (code)=(a) already exists.
14 | 23502 Failing row contains (3, null, null, null, null, null, null, null, 7).
15 | 22012
16 | 1 (22) +(1,a,11,One,"p  ",1.50,"{""k"": 1}",22,7) +by note 1 -(1,a,10,One,"p  ",1.50,"{""k"": 1}",20,7)
17 | 1 +(1,a,10,,"p  ",1.50,"{""k"": 1}",20,) -(1,a,10,One,"p  ",1.50,"{""k"": 1}",20,7)
18 | 1 +(2,b,20,Other,,2.00,,40,7) -(2,b,20,Two,,2.00,,40,7)
19 | 1 +(1,c,10,One,"p  ",1.50,"{""k"": 1}",20,7) +by code 1 -(1,a,10,One,"p  ",1.50,"{""k"": 1}",20,7)
20 | 23505 Key (code)=(b) already exists.
21 | 23514 Failing row contains (1, a, -1, One, p  , 1.50, {"k": 1}, -2, 7).
22 | 23502 Failing row contains (2, b, null, Two, null, 2.00, null, null, 7).
23 | 0
24 | 1 (2.00) -(2,b,20,Two,,2.00,,40,7)
25 | 1 -(1,a,10,One,"p  ",1.50,"{""k"": 1}",20,7)
26 | 1 +(2.50,1,new)
27 | 1 +(2.50,,new)
28 | 23503 Key (head)=(7) is not present in table "head".
29 | 1 +(1.50,1,newer) -(1.50,1,old)
30 | 23503 Key (head)=(7) is not present in table "head".
31 | 2 +(1,a,11,One,"p  ",1.50,"{""k"": 1}",22,7) +(2,b,21,Two,,2.00,,42,7) +by note 1 -(1,a,10,One,"p  ",1.50,"{""k"": 1}",20,7) -(2,b,20,Two,,2.00,,40,7)
32 | 1 +(5,a,10,One,"p  ",1.50,"{""k"": 1}",20,7) -(1,a,10,One,"p  ",1.50,"{""k"": 1}",20,7)
33 | 0
34 | 1 (1)
35 | 1 -(1.50,1,old)
36 | 1 (first)
37 | 1 +(1,2,0,third)
38 | 23505 Key (w, id)=(1, 1) already exists.
39 | 1 +(1,1,4,first) -(1,1,5,first)
40 | 23514 Failing row contains (1, 1, -1, first).
41 | 1 -(1,1,5,first)
SELECT 41

SELECT at, outcome(statement, '') FROM cases EXCEPT TABLE unfused
----
at | outcome
SELECT 0

BEGIN ISOLATION LEVEL READ COMMITTED; SELECT at, outcome(statement, '') FROM cases EXCEPT TABLE unfused; COMMIT
----
BEGIN
at | outcome
SELECT 0
COMMIT

BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT at, outcome(statement, '') FROM cases EXCEPT TABLE unfused; COMMIT
----
BEGIN
at | outcome
SELECT 0
COMMIT

-- Statements of the session itself, which meet their own writes.
BEGIN; INSERT INTO item (id, code, n, note) VALUES (3, 'c', 30, 'Three'); UPDATE item SET n = n + 1 WHERE id = 3;
UPDATE item SET code = 'd' WHERE code = 'c' RETURNING note; SELECT n, twice FROM item WHERE code = 'd'; DELETE FROM item WHERE id = 3;
SELECT n FROM item WHERE id = 3; COMMIT
----
BEGIN
INSERT 0 1
UPDATE 1
note
Three
UPDATE 1
n | twice
31 | 62
SELECT 1
DELETE 1
n
SELECT 0
COMMIT

-- A statement that is refused draws one value of its sequence, like any other.
CREATE TABLE ticket (id serial PRIMARY KEY, name text UNIQUE); INSERT INTO ticket (name) VALUES ('a') RETURNING id
----
CREATE TABLE
id
1
INSERT 0 1

DO $$ BEGIN INSERT INTO ticket (name) VALUES ('a'); EXCEPTION WHEN unique_violation THEN END $$
----
DO

INSERT INTO ticket (name) VALUES ('b') RETURNING id
----
id
3
INSERT 0 1

-- A row with copied columns may grow until its values are stored apart, and shrink again.
UPDATE item SET doc = to_jsonb(repeat('x', 20000)) WHERE id = 1; UPDATE item SET pad = 'q' WHERE id = 1;
SELECT length(doc::text), pad, price, added FROM item WHERE id = 1; UPDATE item SET doc = '1' WHERE id = 1;
SELECT item::text FROM item WHERE id = 1
----
UPDATE 1
UPDATE 1
length | pad | price | added
20002 | q   | 1.50 | 7
SELECT 1
UPDATE 1
item
(1,a,10,One,"q  ",1.50,1,20,7)
SELECT 1

-- Copied columns keep their values after a change of their type, and beside a document that the filter searches.
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE kept (id int PRIMARY KEY, raw bytea, mood mood, small int2, name varchar(3), doc jsonb, n int);
INSERT INTO kept VALUES (1, '\x01', 'glad', -5, 'abc', '{"k": 1}', 0), (2, NULL, NULL, NULL, NULL, '{"k": 2}', 0);
ALTER TABLE kept ALTER small TYPE int8, ALTER name TYPE text;
UPDATE kept SET n = 1 WHERE doc ->> 'k' = '1' RETURNING doc || '{"l": 2}' AS more;
UPDATE kept SET n = 2 WHERE id = 2 AND doc ? 'k'; TABLE kept ORDER BY id
----
CREATE TYPE
CREATE TABLE
INSERT 0 2
ALTER TABLE
more
{"k": 1, "l": 2}
UPDATE 1
UPDATE 1
id | raw | mood | small | name | doc | n
1 | \x01 | glad | -5 | abc | {"k": 1} | 1
2 | NULL | NULL | NULL | NULL | {"k": 2} | 2
SELECT 2

-- The only untouched columns are of types that cannot carry the stored row.
UPDATE kept SET small = NULL, name = 'longer', doc = NULL, n = n + 1 WHERE id = 1; SELECT * FROM kept WHERE id = 1
----
UPDATE 1
id | raw | mood | small | name | doc | n
1 | \x01 | glad | NULL | longer | NULL | 2
SELECT 1

-- Quorate only from here on: the rule shows in EXPLAIN.
CREATE FUNCTION is_fused(statement text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE plan text;
BEGIN
  EXECUTE 'EXPLAIN (VERBOSE, FORMAT JSON) ' || statement INTO plan USING 1;
  RETURN plan LIKE '%"Rules": %point_plan%';
END $$;
SELECT array_agg(at ORDER BY at) AS left_to_operators FROM cases WHERE statement !~ 'stock' AND NOT is_fused(statement)
----
CREATE FUNCTION
left_to_operators
{31,32,33,34,35}
SELECT 1

EXPLAIN (VERBOSE) UPDATE stock SET count = 0 WHERE w = 2 AND id = 1
----
QUERY PLAN
Update on stock
  ->  Index Scan using stock_2_pkey on stock_2  (rows=1)
        Index Cond: ((w = 2) AND (id = 1))
        Lock: FOR NO KEY UPDATE
Rules: point_plan
EXPLAIN

-- The rule steps aside for triggers and policies, and can be switched off.
CREATE FUNCTION same() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$;
CREATE TRIGGER same BEFORE UPDATE ON ticket FOR EACH ROW EXECUTE FUNCTION same();
SELECT is_fused($q$INSERT INTO ticket (name) VALUES ('c')$q$) AS insert, is_fused($q$UPDATE ticket SET name = 'c' WHERE id = 1$q$) AS update
----
CREATE FUNCTION
CREATE TRIGGER
insert | update
t | f
SELECT 1

CREATE ROLE clerk; GRANT SELECT ON head, line TO clerk; ALTER TABLE line ENABLE ROW LEVEL SECURITY; CREATE POLICY old ON line USING (what = 'old')
----
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY

SET ROLE clerk; SELECT is_fused('SELECT * FROM head WHERE id = 1') AS head, is_fused('SELECT * FROM line WHERE id = 1.5') AS line
----
SET
head | line
t | f
SELECT 1

SET optimizer_rules_off = 'point_plan'; SELECT is_fused('SELECT * FROM head WHERE id = 1')
----
SET
is_fused
f
SELECT 1
