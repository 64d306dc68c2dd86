-- Ranges of text follow the collation of their key.
CREATE TABLE person (name text COLLATE "en-x-icu" PRIMARY KEY) PARTITION BY RANGE (name);
CREATE TABLE a_l PARTITION OF person FOR VALUES FROM (MINVALUE) TO ('m');
CREATE TABLE m_r PARTITION OF person FOR VALUES FROM ('m') TO ('S');
CREATE TABLE s_z PARTITION OF person FOR VALUES FROM ('S') TO (MAXVALUE);
INSERT INTO person VALUES ('Zoe'), ('ann'), ('Émile'), ('Mia'), ('s'), ('tom');
SELECT tableoid::regclass, name FROM person ORDER BY name COLLATE "C"
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 6
tableoid | name
m_r | Mia
s_z | Zoe
a_l | ann
m_r | s
s_z | tom
a_l | Émile
SELECT 6

INSERT INTO a_l VALUES ('Zack')
----
ERROR 23514: new row for relation "a_l" violates partition constraint
DETAIL: Failing row contains (Zack).

-- No partition is left out that has a wanted row, in whichever order the condition compares.
SELECT (SELECT count(*) FROM person WHERE name = 'Zoe') AS equal,
       (SELECT count(*) FROM person WHERE name IN ('Émile', 'tom')) AS listed,
       (SELECT count(*) FROM person WHERE name = ANY ('{Zoe,ann}'::text[])) AS in_array,
       (SELECT count(*) FROM person WHERE name > 'n') AS above,
       (SELECT count(*) FROM person WHERE name COLLATE "C" < 'a') AS by_bytes,
       (SELECT count(*) FROM person WHERE name LIKE 'Z%') AS prefix,
       (SELECT count(*) FROM (VALUES ('Zoe'), ('Mia')) v (n) JOIN person ON name = n) AS joined
----
equal | listed | in_array | above | by_bytes | prefix | joined
1 | 2 | 2 | 3 | 2 | 1 | 2
SELECT 1

-- Quorate only: PostgreSQL writes plans in another form.
EXPLAIN (COSTS OFF) SELECT * FROM person WHERE name = 'Zoe' OR name < 'b'
----
QUERY PLAN
Append
  ->  Seq Scan on a_l
        Filter: ((name = 'Zoe'::text) OR (sort_key(name, '14623'::oid) < sort_key('b'::text, '14623'::oid)))
  ->  Filter
        Filter: ((('\x4301050105006d'::bytea <= sort_key('Zoe'::text, '14623'::oid)) AND ('\x4f010501dc0053'::bytea > sort_key('Zoe'::text, '14623'::oid))) OR ('\x4301050105006d'::bytea < sort_key('b'::text, '14623'::oid)))
        ->  Seq Scan on m_r
              Filter: ((name = 'Zoe'::text) OR (sort_key(name, '14623'::oid) < sort_key('b'::text, '14623'::oid)))
  ->  Filter
        Filter: (('\x4f010501dc0053'::bytea <= sort_key('Zoe'::text, '14623'::oid)) OR ('\x4f010501dc0053'::bytea < sort_key('b'::text, '14623'::oid)))
        ->  Seq Scan on s_z
              Filter: ((name = 'Zoe'::text) OR (sort_key(name, '14623'::oid) < sort_key('b'::text, '14623'::oid)))
EXPLAIN

-- A key may have another order than its column.
CREATE TABLE code (name varchar COLLATE "en-x-icu") PARTITION BY RANGE (name COLLATE "C");
CREATE TABLE capitals PARTITION OF code FOR VALUES FROM ('A') TO ('a');
INSERT INTO code VALUES ('Zoe');
SELECT pg_get_partkeydef('code'::regclass), pg_get_partkeydef('person'::regclass), count(*) FROM code WHERE name > 'b'
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
pg_get_partkeydef | pg_get_partkeydef | count
RANGE (name COLLATE "C") | RANGE (name) | 1
SELECT 1

CREATE TABLE pair (n int, name text) PARTITION BY RANGE (n, name COLLATE "en-x-icu");
CREATE TABLE low PARTITION OF pair FOR VALUES FROM (1, 'a') TO (1, 'm');
CREATE TABLE rest PARTITION OF pair DEFAULT;
INSERT INTO pair VALUES (1, 'Bo'), (1, 'Zoe');
SELECT tableoid::regclass, name FROM pair WHERE n = 1 ORDER BY name
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2
tableoid | name
low | Bo
rest | Zoe
SELECT 2

-- An index of a partition is attached whatever the directions of its keys. Order, arbiters and foreign keys follow its own.
CREATE TABLE turn (a int, b int, v int) PARTITION BY RANGE (a);
CREATE TABLE turn_1 PARTITION OF turn FOR VALUES FROM (1) TO (2);
CREATE TABLE turn_2 PARTITION OF turn FOR VALUES FROM (2) TO (3);
CREATE UNIQUE INDEX turn_down ON turn_1 (a, b DESC);
CREATE UNIQUE INDEX turn_key ON turn (a, b);
CREATE TABLE turn_3 (LIKE turn);
CREATE UNIQUE INDEX turn_nulls ON turn_3 (a DESC, b NULLS FIRST);
ALTER TABLE turn ATTACH PARTITION turn_3 FOR VALUES FROM (3) TO (4);
SELECT relid::text FROM pg_partition_tree('turn_key') ORDER BY 1
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE INDEX
CREATE INDEX
CREATE TABLE
CREATE INDEX
ALTER TABLE
relid
turn_2_a_b_idx
turn_down
turn_key
turn_nulls
SELECT 4

INSERT INTO turn SELECT a, b, 0 FROM generate_series(1, 3) a, unnest(ARRAY[2, NULL, 1]) b;
INSERT INTO turn VALUES (1, 2, 0), (3, 1, 0) ON CONFLICT (a, b) DO UPDATE SET v = 1;
SELECT * FROM turn WHERE a <> 2 ORDER BY a, b;
SELECT b FROM turn WHERE a = 1 ORDER BY b LIMIT 1
----
INSERT 0 9
INSERT 0 2
a | b | v
1 | 1 | 0
1 | 2 | 1
1 | NULL | 0
3 | 1 | 1
3 | 2 | 0
3 | NULL | 0
SELECT 6
b
1
SELECT 1

CREATE TABLE turn_user (a int, b int, FOREIGN KEY (a, b) REFERENCES turn (a, b) ON DELETE CASCADE);
INSERT INTO turn_user VALUES (1, 1), (2, 1), (3, 2);
DELETE FROM turn WHERE b = 1;
TABLE turn_user
----
CREATE TABLE
INSERT 0 3
DELETE 3
a | b
3 | 2
SELECT 1
