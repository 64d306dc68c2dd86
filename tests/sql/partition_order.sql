-- Ranges of text follow the collation of their key.
CREATE TABLE person (name text COLLATE "en-x-icu" PRIMARY KEY) PARTITION BY RANGE (name);
CREATE TABLE a_l PARTITION OF person FOR VALUES FROM (MINVALUE) TO ('m');
CREATE TABLE m_r PARTITION OF person FOR VALUES FROM ('m') TO ('S');
CREATE TABLE s_z PARTITION OF person FOR VALUES FROM ('S') TO (MAXVALUE);
INSERT INTO person VALUES ('Zoe'), ('ann'), ('Émile'), ('Mia'), ('s'), ('tom');
SELECT tableoid::regclass, name FROM person ORDER BY name COLLATE "C"
----

INSERT INTO a_l VALUES ('Zack')
----

-- No partition is left out that has a wanted row, in whichever order the condition compares.
SELECT (SELECT count(*) FROM person WHERE name = 'Zoe') AS equal,
       (SELECT count(*) FROM person WHERE name IN ('Émile', 'tom')) AS listed,
       (SELECT count(*) FROM person WHERE name = ANY ('{Zoe,ann}'::text[])) AS in_array,
       (SELECT count(*) FROM person WHERE name > 'n') AS above,
       (SELECT count(*) FROM person WHERE name COLLATE "C" < 'a') AS by_bytes,
       (SELECT count(*) FROM person WHERE name LIKE 'Z%') AS prefix,
       (SELECT count(*) FROM (VALUES ('Zoe'), ('Mia')) v (n) JOIN person ON name = n) AS joined
----

-- Quorate only: PostgreSQL writes plans in another form.
EXPLAIN (COSTS OFF) SELECT * FROM person WHERE name = 'Zoe' OR name < 'b'
----

-- A key may have another order than its column.
CREATE TABLE code (name varchar COLLATE "en-x-icu") PARTITION BY RANGE (name COLLATE "C");
CREATE TABLE capitals PARTITION OF code FOR VALUES FROM ('A') TO ('a');
INSERT INTO code VALUES ('Zoe');
SELECT pg_get_partkeydef('code'::regclass), pg_get_partkeydef('person'::regclass), count(*) FROM code WHERE name > 'b'
----

CREATE TABLE pair (n int, name text) PARTITION BY RANGE (n, name COLLATE "en-x-icu");
CREATE TABLE low PARTITION OF pair FOR VALUES FROM (1, 'a') TO (1, 'm');
CREATE TABLE rest PARTITION OF pair DEFAULT;
INSERT INTO pair VALUES (1, 'Bo'), (1, 'Zoe');
SELECT tableoid::regclass, name FROM pair WHERE n = 1 ORDER BY name
----
