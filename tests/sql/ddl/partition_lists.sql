-- A table does not store its partitions and the foreign keys that point to it. Each commit makes the node put them together again.
CREATE TABLE shop (id int PRIMARY KEY);
INSERT INTO shop VALUES (1), (2), (3);
CREATE TABLE sale (id int, shop int REFERENCES shop ON DELETE CASCADE) PARTITION BY RANGE (id);
CREATE VIEW bounds AS SELECT string_agg(relname || ' ' || pg_get_expr(relpartbound, oid), '; ' ORDER BY relname) FROM pg_class WHERE relispartition
----
CREATE TABLE
INSERT 0 3
CREATE TABLE
CREATE VIEW

CREATE TABLE middle PARTITION OF sale FOR VALUES FROM (10) TO (20)
----
CREATE TABLE

CREATE TABLE rest PARTITION OF sale DEFAULT
----
CREATE TABLE

-- The next partitions are read without their neighbours.
DO $$ BEGIN FOR i IN 1..20 LOOP EXECUTE format('CREATE TABLE filler_%s ()', i); END LOOP; END $$
----
DO

CREATE TABLE high PARTITION OF sale FOR VALUES FROM (20) TO (30) PARTITION BY HASH (id);
CREATE TABLE even PARTITION OF high FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE odd_3 PARTITION OF high FOR VALUES WITH (MODULUS 4, REMAINDER 3);
CREATE TABLE odd_1 PARTITION OF high FOR VALUES WITH (MODULUS 4, REMAINDER 1)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE

CREATE TABLE low PARTITION OF sale FOR VALUES FROM (MINVALUE) TO (5)
----
CREATE TABLE

CREATE TABLE wrong PARTITION OF sale FOR VALUES FROM (5) TO (11)
----
ERROR 42P17: partition "wrong" would overlap partition "middle"

CREATE TABLE wrong PARTITION OF sale FOR VALUES FROM (29) TO (40)
----
ERROR 42P17: partition "wrong" would overlap partition "high"

INSERT INTO sale SELECT i, i % 3 + 1 FROM generate_series(0, 31) i;
SELECT tableoid::regclass::text, array_agg(id ORDER BY id) FROM sale GROUP BY 1 ORDER BY 1
----
INSERT 0 32
tableoid | array_agg
even | {23,25,26,27,28}
low | {0,1,2,3,4}
middle | {10,11,12,13,14,15,16,17,18,19}
odd_1 | {20,21}
odd_3 | {22,24,29}
rest | {5,6,7,8,9,30,31}
SELECT 6

ALTER TABLE sale DETACH PARTITION middle
----
ALTER TABLE

TABLE bounds;
SELECT count(*) FROM sale
----
string_agg
even FOR VALUES WITH (modulus 2, remainder 0); high FOR VALUES FROM (20) TO (30); low FOR VALUES FROM (MINVALUE) TO (5); odd_1 FOR VALUES WITH (modulus 4, remainder 1); odd_3 FOR VALUES WITH (modulus 4, remainder 3); rest DEFAULT
SELECT 1
count
22
SELECT 1

ALTER TABLE sale ATTACH PARTITION middle FOR VALUES FROM (10) TO (20);
DROP TABLE low
----
ALTER TABLE
DROP TABLE

TABLE bounds;
DELETE FROM shop WHERE id = 1;
SELECT count(*) FROM sale
----
string_agg
even FOR VALUES WITH (modulus 2, remainder 0); high FOR VALUES FROM (20) TO (30); middle FOR VALUES FROM (10) TO (20); odd_1 FOR VALUES WITH (modulus 4, remainder 1); odd_3 FOR VALUES WITH (modulus 4, remainder 3); rest DEFAULT
SELECT 1
DELETE 1
count
18
SELECT 1

-- A suspended reference stays so when the other end is read again, and a new one is in force.
ALTER TABLE shop DISABLE TRIGGER ALL
----
ALTER TABLE

CREATE TABLE clerk (shop int REFERENCES shop ON DELETE CASCADE)
----
CREATE TABLE

INSERT INTO clerk VALUES (2);
DELETE FROM shop WHERE id = 2;
SELECT (SELECT count(*) FROM sale), (SELECT count(*) FROM clerk)
----
INSERT 0 1
DELETE 1
count | count
18 | 0
SELECT 1

-- A partition that is rolled back leaves no trace.
BEGIN;
CREATE TABLE undone PARTITION OF sale FOR VALUES FROM (40) TO (50);
ROLLBACK;
INSERT INTO sale VALUES (45, 3) RETURNING tableoid::regclass
----
BEGIN
CREATE TABLE
ROLLBACK
tableoid
rest
INSERT 0 1

-- Changes in several transactions compare a stored descriptor with that of their plan.
INSERT INTO shop SELECT generate_series(10, 2100)
----
INSERT 0 2091

CREATE INDEX CONCURRENTLY ON shop ((id + 1))
----
CREATE INDEX

ALTER TABLE shop ADD CHECK (id > 0)
----
ALTER TABLE

DROP TABLE sale
----
DROP TABLE

-- Quorate only from here on: PostgreSQL has no UNDROP.
UNDROP TABLE sale
----
NOTICE: foreign key "sale_shop_fkey" is restored as NOT VALID
NOTICE: foreign key "sale_shop_fkey" is restored as NOT VALID
NOTICE: foreign key "sale_shop_fkey" is restored as NOT VALID
NOTICE: foreign key "sale_shop_fkey" is restored as NOT VALID
NOTICE: foreign key "sale_shop_fkey" is restored as NOT VALID
NOTICE: foreign key "sale_shop_fkey" is restored as NOT VALID
NOTICE: foreign key "sale_shop_fkey" is restored as NOT VALID
UNDROP TABLE

SELECT count(*), count(DISTINCT tableoid) FROM sale
----
count | count
19 | 5
SELECT 1
