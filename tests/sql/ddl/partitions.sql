-- Rows go to the partition that their key leads to.
CREATE TABLE sale (day date NOT NULL, id int, shop text DEFAULT 'x', amount int CHECK (amount > 0), PRIMARY KEY (day, id)) PARTITION BY RANGE (day);
CREATE TABLE sale_25 PARTITION OF sale FOR VALUES FROM ('2025-01-01') TO ('2026-01-01');
CREATE TABLE sale_26 PARTITION OF sale (amount NOT NULL, UNIQUE (shop, id)) FOR VALUES FROM ('2026-01-01') TO ('2027-01-01')
----
CREATE TABLE
CREATE TABLE
CREATE TABLE

INSERT INTO sale VALUES ('2026-03-01', 1, 'a', 10), ('2025-03-01', 2, 'b', 20), ('2026-01-01', 3, DEFAULT, 30) RETURNING tableoid::regclass, *
----
tableoid | day | id | shop | amount
sale_26 | 2026-03-01 | 1 | a | 10
sale_25 | 2025-03-01 | 2 | b | 20
sale_26 | 2026-01-01 | 3 | x | 30
INSERT 0 3

INSERT INTO sale VALUES ('2024-01-01', 4, 'a', 1)
----
ERROR 23514: no partition of relation "sale" found for row
DETAIL: Partition key of the failing row contains (day) = (2024-01-01).

INSERT INTO sale_25 VALUES ('2026-01-01', 4, 'a', 1)
----
ERROR 23514: new row for relation "sale_25" violates partition constraint
DETAIL: Failing row contains (2026-01-01, 4, a, 1).

INSERT INTO sale VALUES ('2025-03-01', 2, 'a', 1)
----
ERROR 23505: duplicate key value violates unique constraint "sale_25_pkey"
DETAIL: Key (day, id)=(2025-03-01, 2) already exists.

INSERT INTO sale VALUES ('2025-03-01', 5, 'a', 0)
----
ERROR 23514: new row for relation "sale_25" violates check constraint "sale_amount_check"
DETAIL: Failing row contains (2025-03-01, 5, a, 0).

INSERT INTO sale VALUES ('2026-03-01', 5, 'a', NULL)
----
ERROR 23502: null value in column "amount" of relation "sale_26" violates not-null constraint
DETAIL: Failing row contains (2026-03-01, 5, a, null).

CREATE TABLE sale_bad PARTITION OF sale FOR VALUES FROM ('2025-06-01') TO (MAXVALUE)
----
ERROR 42P17: partition "sale_bad" would overlap partition "sale_25"

CREATE TABLE sale_bad PARTITION OF sale FOR VALUES FROM ('2030-01-01') TO ('2030-01-01')
----
ERROR 42P17: empty range bound specified for partition "sale_bad"

CREATE TABLE sale_bad PARTITION OF sale FOR VALUES IN ('2030-01-01')
----
ERROR 42P16: invalid bound specification for a range partition

CREATE UNIQUE INDEX ON sale (id)
----
ERROR 0A000: unique constraint on partitioned table must include all partitioning columns
DETAIL: "sale_id_idx" lacks a part of the partition key of table "sale".
HINT: Add the columns of the key, which cannot be expressions.

-- An update moves a row; ON CONFLICT and MERGE find it where it is.
UPDATE sale SET day = day - 365 WHERE id = 1 RETURNING tableoid::regclass, *
----
tableoid | day | id | shop | amount
sale_25 | 2025-03-01 | 1 | a | 10
UPDATE 1

UPDATE sale_25 SET day = '2026-05-05'
----
ERROR 23514: new row for relation "sale_25" violates partition constraint
DETAIL: Failing row contains (2026-05-05, 1, a, 10).

INSERT INTO sale VALUES ('2025-03-01', 1, 'c', 5), ('2026-02-02', 6, 'c', 6), ('2025-03-01', 2, 'c', 7) ON CONFLICT (day, id) DO UPDATE SET amount = sale.amount + excluded.amount RETURNING *
----
day | id | shop | amount
2025-03-01 | 1 | a | 15
2026-02-02 | 6 | c | 6
2025-03-01 | 2 | b | 27
INSERT 0 3

INSERT INTO sale VALUES ('2025-03-01', 1, 'c', 5), ('2026-02-03', 7, 'c', 6) ON CONFLICT DO NOTHING RETURNING id
----
id
7
INSERT 0 1

MERGE INTO sale USING (VALUES (6), (7), (8)) v (id) ON sale.id = v.id WHEN MATCHED AND v.id = 6 THEN DELETE WHEN MATCHED THEN UPDATE SET day = '2025-12-31' WHEN NOT MATCHED THEN INSERT VALUES ('2026-08-08', v.id, 'm', 8)
----
MERGE 3

SELECT tableoid::regclass, * FROM sale ORDER BY day DESC, id DESC
----
tableoid | day | id | shop | amount
sale_26 | 2026-08-08 | 8 | m | 8
sale_26 | 2026-01-01 | 3 | x | 30
sale_25 | 2025-12-31 | 7 | c | 6
sale_25 | 2025-03-01 | 2 | b | 27
sale_25 | 2025-03-01 | 1 | a | 15
SELECT 5

SELECT count(*) FROM ONLY sale;
SELECT min(day), max(day), count(*) FROM sale;
SELECT id FROM sale ORDER BY day, id LIMIT 2 FOR UPDATE
----
count
0
SELECT 1
min | max | count
2025-03-01 | 2026-08-08 | 5
SELECT 1
id
1
2
SELECT 2

SELECT v.id, amount FROM (VALUES (date '2025-03-01', 2), ('2026-08-08', 8), ('2020-01-01', 1)) v (day, id) LEFT JOIN sale USING (day, id) ORDER BY 1
----
id | amount
1 | NULL
2 | 27
8 | 8
SELECT 3

WITH gone AS (DELETE FROM sale WHERE id = 8 RETURNING *) INSERT INTO sale SELECT day - 365, id, shop, amount FROM gone RETURNING tableoid::regclass
----
tableoid
sale_25
INSERT 0 1

-- A table with its columns in another order is attached, and gets the indexes of its parent.
CREATE INDEX sale_shop ON sale (lower(shop));
CREATE TABLE rest (amount int, gone int, shop text, id int NOT NULL, day date NOT NULL);
ALTER TABLE rest DROP gone;
INSERT INTO rest VALUES (1, 'r', 9, '2020-02-02'), (2, 's', 10, '2025-02-02')
----
CREATE INDEX
CREATE TABLE
ALTER TABLE
INSERT 0 2

ALTER TABLE sale ATTACH PARTITION rest DEFAULT
----
ERROR 42804: child table is missing constraint "sale_amount_check"

ALTER TABLE rest ADD CONSTRAINT sale_amount_check CHECK (amount > 0)
----
ALTER TABLE

ALTER TABLE sale ATTACH PARTITION rest DEFAULT
----
ERROR 23514: partition constraint of relation "rest" is violated by some row

DELETE FROM rest WHERE id = 10;
ALTER TABLE sale ATTACH PARTITION rest DEFAULT
----
DELETE 1
ALTER TABLE

INSERT INTO sale VALUES ('2020-02-02', 9, 'q', 4) ON CONFLICT (day, id) DO UPDATE SET shop = sale.shop || excluded.shop WHERE excluded.amount = 4 RETURNING *;
UPDATE sale SET day = '2019-01-01' WHERE id = 3;
SELECT * FROM rest ORDER BY id
----
day | id | shop | amount
2020-02-02 | 9 | rq | 1
INSERT 0 1
UPDATE 1
amount | shop | id | day
30 | x | 3 | 2019-01-01
1 | rq | 9 | 2020-02-02
SELECT 2

CREATE TABLE sale_20 PARTITION OF sale FOR VALUES FROM ('2020-01-01') TO ('2021-01-01')
----
ERROR 23514: updated partition constraint for default partition "rest" would be violated by some row

SELECT relname, relkind, relispartition, pg_get_expr(relpartbound, oid), pg_get_partkeydef(oid) FROM pg_class WHERE relname ~ '^(sale|rest)' ORDER BY 1
----
relname | relkind | relispartition | pg_get_expr | pg_get_partkeydef
rest | r | t | DEFAULT | NULL
rest_lower_idx | i | t | NULL | NULL
rest_pkey | i | t | NULL | NULL
sale | p | f | NULL | RANGE (day)
sale_25 | r | t | FOR VALUES FROM ('2025-01-01') TO ('2026-01-01') | NULL
sale_25_lower_idx | i | t | NULL | NULL
sale_25_pkey | i | t | NULL | NULL
sale_26 | r | t | FOR VALUES FROM ('2026-01-01') TO ('2027-01-01') | NULL
sale_26_lower_idx | i | t | NULL | NULL
sale_26_pkey | i | t | NULL | NULL
sale_26_shop_id_key | i | f | NULL | NULL
sale_pkey | I | f | NULL | NULL
sale_shop | I | f | NULL | NULL
SELECT 13

SELECT * FROM pg_partition_tree('sale');
SELECT inhrelid::regclass::text, inhparent::regclass FROM pg_inherits ORDER BY 1;
SELECT pg_get_partition_constraintdef('sale_25'::regclass), pg_partition_root('rest'), pg_get_indexdef('sale_shop'::regclass)
----
relid | parentrelid | isleaf | level
sale | NULL | f | 0
sale_25 | sale | t | 1
sale_26 | sale | t | 1
rest | sale | t | 1
SELECT 4
inhrelid | inhparent
rest | sale
rest_lower_idx | sale_shop
rest_pkey | sale_pkey
sale_25 | sale
sale_25_lower_idx | sale_shop
sale_25_pkey | sale_pkey
sale_26 | sale
sale_26_lower_idx | sale_shop
sale_26_pkey | sale_pkey
SELECT 9
pg_get_partition_constraintdef | pg_partition_root | pg_get_indexdef
((day IS NOT NULL) AND (day >= '2025-01-01'::date) AND (day < '2026-01-01'::date)) | sale | CREATE INDEX sale_shop ON ONLY public.sale USING btree (lower(shop))
SELECT 1

-- Partitions keep the columns, indexes and constraints of their parent.
ALTER TABLE sale ADD note text DEFAULT 'n' NOT NULL, ADD CONSTRAINT small CHECK (amount < 100), ALTER amount TYPE bigint;
ALTER TABLE sale RENAME note TO remark;
SELECT remark, pg_typeof(amount) FROM rest LIMIT 1
----
ALTER TABLE
ALTER TABLE
remark | pg_typeof
n | bigint
SELECT 1

UPDATE rest SET amount = 100
----
ERROR 23514: new row for relation "rest" violates check constraint "small"
DETAIL: Failing row contains (100, x, 3, 2019-01-01, n).

ALTER TABLE rest DROP CONSTRAINT small
----
ERROR 42P16: cannot drop inherited constraint "small" of relation "rest"

ALTER TABLE rest DROP remark
----
ERROR 42P16: cannot drop inherited column "remark"

ALTER TABLE rest ADD more int
----
ERROR 42809: cannot add column to a partition

ALTER TABLE sale DROP day
----
ERROR 42P16: cannot drop column "day" because it is part of the partition key of relation "sale"

DROP INDEX rest_lower_idx
----
ERROR 2BP01: cannot drop index rest_lower_idx because index sale_shop requires it
HINT: You can drop index sale_shop instead.

ALTER TABLE sale DROP remark, DROP CONSTRAINT small;
DROP INDEX sale_shop;
SELECT * FROM rest ORDER BY id;
SELECT indexname FROM pg_indexes WHERE tablename = 'rest'
----
ALTER TABLE
DROP INDEX
amount | shop | id | day
30 | x | 3 | 2019-01-01
1 | rq | 9 | 2020-02-02
SELECT 2
indexname
rest_pkey
SELECT 1

-- Foreign keys point to partitioned tables, and lead from them.
CREATE TABLE refund (day date, id int, FOREIGN KEY (day, id) REFERENCES sale ON DELETE CASCADE ON UPDATE CASCADE);
INSERT INTO refund VALUES ('2025-03-01', 1), ('2025-03-01', 2), ('2020-02-02', 9)
----
CREATE TABLE
INSERT 0 3

INSERT INTO refund VALUES ('2026-03-01', 2)
----
ERROR 23503: insert or update on table "refund" violates foreign key constraint "refund_day_id_fkey"
DETAIL: Key (day, id)=(2026-03-01, 2) is not present in table "sale".

UPDATE sale SET day = '2026-06-06' WHERE id = 1;
DELETE FROM rest WHERE id = 9;
SELECT * FROM refund ORDER BY id
----
UPDATE 1
DELETE 1
day | id
2026-06-06 | 1
2025-03-01 | 2
SELECT 2

TRUNCATE sale_25
----
ERROR 0A000: cannot truncate a table referenced in a foreign key constraint
DETAIL: Table "refund" references "sale_25".
HINT: Truncate table "refund" at the same time, or use TRUNCATE ... CASCADE.

CREATE TABLE shop (name text PRIMARY KEY);
INSERT INTO shop SELECT DISTINCT shop FROM sale;
ALTER TABLE sale ADD FOREIGN KEY (shop) REFERENCES shop ON DELETE CASCADE;
DELETE FROM shop WHERE name = 'b';
SELECT * FROM refund
----
CREATE TABLE
INSERT 0 5
ALTER TABLE
DELETE 1
day | id
2026-06-06 | 1
SELECT 1

INSERT INTO sale VALUES ('2025-01-01', 20, 'none', 1)
----
ERROR 23503: insert or update on table "sale_25" violates foreign key constraint "sale_shop_fkey"
DETAIL: Key (shop)=(none) is not present in table "shop".

ALTER TABLE sale DETACH PARTITION sale_25;
INSERT INTO sale_25 VALUES ('2040-01-01', 1, 'a', 1);
SELECT id FROM sale ORDER BY 1
----
ALTER TABLE
INSERT 0 1
id
1
3
SELECT 2

DROP TABLE refund;
DROP TABLE rest;
TRUNCATE sale;
SELECT count(*) FROM sale_26;
DROP TABLE sale;
SELECT relname FROM pg_class WHERE relname ~ '^sale' ORDER BY 1
----
DROP TABLE
DROP TABLE
TRUNCATE TABLE
count
0
SELECT 1
DROP TABLE
relname
sale_25
sale_25_pkey
SELECT 2

-- Lists, hashes and expressions, on two levels and without a primary key.
CREATE TABLE log (kind text, n int) PARTITION BY LIST (lower(kind));
CREATE TABLE log_a PARTITION OF log FOR VALUES IN ('a', NULL);
CREATE TABLE log_b PARTITION OF log FOR VALUES IN ('b', 'c') PARTITION BY HASH (n);
CREATE TABLE log_b0 PARTITION OF log_b (PRIMARY KEY (n)) FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE log_b1 PARTITION OF log_b FOR VALUES WITH (MODULUS 2, REMAINDER 1)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE

INSERT INTO log SELECT (ARRAY['A', 'b', 'C', NULL])[n % 4 + 1], n FROM generate_series(1, 12) n;
INSERT INTO log SELECT 'a', n FROM log WHERE n < 3;
SELECT tableoid::regclass::text, array_agg(n ORDER BY n) FROM log GROUP BY 1 ORDER BY 1
----
INSERT 0 12
INSERT 0 2
tableoid | array_agg
log_a | {1,2,3,4,7,8,11,12}
log_b0 | {1,2}
log_b1 | {5,6,9,10}
SELECT 3

UPDATE log SET n = n + 100 WHERE n % 3 <> 0;
DELETE FROM log WHERE n IN (3, 101);
SELECT tableoid::regclass::text, array_agg(n ORDER BY n) FROM log GROUP BY 1 ORDER BY 1
----
UPDATE 10
DELETE 3
tableoid | array_agg
log_a | {12,102,104,107,108,111}
log_b0 | {102}
log_b1 | {6,9,105,110}
SELECT 3

SELECT count(*) FROM log WHERE lower(kind) IS NULL;
SELECT n FROM log WHERE lower(kind) = ANY ('{c,d}') AND n IN (6, 102, 7) ORDER BY 1
----
count
2
SELECT 1
n
6
102
SELECT 2

CREATE TABLE log_b2 PARTITION OF log_b FOR VALUES WITH (MODULUS 4, REMAINDER 2)
----
ERROR 42P17: partition "log_b2" would overlap partition "log_b0"

CREATE TABLE log_b2 PARTITION OF log_b FOR VALUES WITH (MODULUS 3, REMAINDER 2)
----
ERROR 42P17: every hash partition modulus must be a factor of the next larger modulus

ALTER TABLE log_b ATTACH PARTITION log FOR VALUES WITH (MODULUS 2, REMAINDER 1)
----
ERROR 42P07: circular inheritance not allowed

-- The hash is PostgreSQL's, so that its dumps load.
CREATE TABLE spread (a bigint, b text, c uuid, d numeric, e timestamp, f float8, g char(3)) PARTITION BY HASH (a, b, c, d, e, f, g);
CREATE TABLE spread_0 PARTITION OF spread FOR VALUES WITH (MODULUS 3, REMAINDER 0);
CREATE TABLE spread_1 PARTITION OF spread FOR VALUES WITH (MODULUS 3, REMAINDER 1);
CREATE TABLE spread_2 PARTITION OF spread FOR VALUES WITH (MODULUS 3, REMAINDER 2)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE

INSERT INTO spread SELECT (n - 15) * 3000000000, repeat('é', n), md5(n::text)::uuid, (n - 9) * 10.0 ^ (n % 13 - 8), '1999-12-20'::timestamp + n * interval '25 h', n / 4.0 - 1, n FROM generate_series(0, 30) n;
SELECT string_agg(right(tableoid::regclass::text, 1), '' ORDER BY a) FROM spread
----
INSERT 0 31
string_agg
0220212222010022202120021111211
SELECT 1

-- An index ON ONLY is valid once each partition has attached one.
CREATE TABLE grid (x int, y int) PARTITION BY RANGE (x, y);
CREATE TABLE low PARTITION OF grid FOR VALUES FROM (MINVALUE, MINVALUE) TO (1, 5);
CREATE TABLE high PARTITION OF grid FOR VALUES FROM (1, 5) TO (2, MAXVALUE);
INSERT INTO grid VALUES (1, 4), (1, 5), (2, 99), (-7, 9);
SELECT tableoid::regclass, * FROM grid WHERE x >= 1 ORDER BY 2, 3
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 4
tableoid | x | y
low | 1 | 4
high | 1 | 5
high | 2 | 99
SELECT 3

CREATE INDEX grid_y ON ONLY grid (y);
CREATE INDEX low_y ON low (y);
CREATE INDEX high_x ON high (x);
ALTER INDEX grid_y ATTACH PARTITION low_y;
SELECT indisvalid FROM pg_index WHERE indexrelid = 'grid_y'::regclass
----
CREATE INDEX
CREATE INDEX
CREATE INDEX
ALTER INDEX
indisvalid
f
SELECT 1

ALTER INDEX grid_y ATTACH PARTITION high_x
----
ERROR 42P17: cannot attach index "high_x" as a partition of index "grid_y"
DETAIL: The index definitions do not match.

CREATE INDEX high_y ON high (y);
ALTER INDEX grid_y ATTACH PARTITION high_y;
SELECT indisvalid FROM pg_index WHERE indexrelid = 'grid_y'::regclass
----
CREATE INDEX
ALTER INDEX
indisvalid
t
SELECT 1

ALTER TABLE grid ADD PRIMARY KEY (x, y);
UPDATE grid SET y = 6 WHERE y = 4;
SELECT * FROM high ORDER BY 1, 2;
ALTER TABLE grid DROP CONSTRAINT grid_pkey;
INSERT INTO grid SELECT * FROM grid;
SELECT count(*) FROM grid WHERE x = 1
----
ALTER TABLE
UPDATE 1
x | y
1 | 5
1 | 6
2 | 99
SELECT 3
ALTER TABLE
INSERT 0 4
count
4
SELECT 1

-- The whole key selects its partition. A part of it prunes them when the plan runs.
EXPLAIN (COSTS OFF) SELECT * FROM log WHERE lower(kind) = 'b' AND n = 5
----
QUERY PLAN
Seq Scan on log_b1
  Filter: ((n = 5) AND (lower(kind) = 'b'::text))
  At Leaseholders: filter (if the scan is long)
EXPLAIN

PREPARE of_x (int) AS SELECT y FROM grid WHERE x = $1;
EXPLAIN (COSTS OFF) EXECUTE of_x (2);
EXECUTE of_x (2);
EXECUTE of_x (-7)
----
PREPARE
QUERY PLAN
Append
  Subplans Removed: 1
  ->  Filter
        Filter: ((1 <= $1) AND (2 >= $1))
        ->  Index Scan using high_x on high
              Index Cond: (x = $1)
EXPLAIN
y
99
99
SELECT 2
y
9
9
SELECT 2

-- COPY routes its rows, and a row trigger fires in every partition, also in a later one.
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '% % %', TG_OP, TG_TABLE_NAME, NEW; RETURN NEW; END $$;
CREATE TRIGGER tell AFTER INSERT ON grid FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TABLE beyond PARTITION OF grid DEFAULT
----
CREATE FUNCTION
CREATE TRIGGER
CREATE TABLE

COPY grid FROM STDIN (FORMAT csv)
<<
0,0
9,9
----
NOTICE: INSERT low (0,0)
NOTICE: INSERT beyond (9,9)
COPY 2

-- A name that a statement drops is free for a column that it adds.
CREATE TABLE twice (a int, b int) PARTITION BY LIST (a);
CREATE TABLE twice_1 PARTITION OF twice FOR VALUES IN (1);
ALTER TABLE twice DROP b, ADD b text DEFAULT 'new';
INSERT INTO twice VALUES (1);
SELECT * FROM twice_1
----
CREATE TABLE
CREATE TABLE
ALTER TABLE
INSERT 0 1
a | b
1 | new
SELECT 1

-- SET CONSTRAINTS reaches the parts of a key.
CREATE TABLE seat (n int UNIQUE DEFERRABLE, guest int) PARTITION BY RANGE (n);
CREATE TABLE seat_all PARTITION OF seat (guest UNIQUE) DEFAULT;
SET CONSTRAINTS seat_n_key DEFERRED;
INSERT INTO seat VALUES (1, 1), (1, 2);
DELETE FROM seat WHERE guest = 2
----
CREATE TABLE
CREATE TABLE
SET CONSTRAINTS
INSERT 0 2
DELETE 1

INSERT INTO seat VALUES (2, 1)
----
ERROR 23505: duplicate key value violates unique constraint "seat_all_guest_key"
DETAIL: Key (guest)=(1) already exists.

-- A row trigger takes its name in all partitions; a statement trigger does not.
CREATE TABLE tour (id int) PARTITION BY LIST (id); CREATE TABLE tour_1 PARTITION OF tour FOR VALUES IN (1); CREATE TABLE tour_2 (id int);
CREATE TRIGGER above AFTER INSERT ON tour FOR EACH ROW EXECUTE FUNCTION tell(); CREATE TRIGGER above AFTER INSERT ON tour_2 EXECUTE FUNCTION tell();
CREATE TRIGGER below AFTER INSERT ON tour_1 FOR EACH ROW EXECUTE FUNCTION tell(); CREATE TRIGGER below AFTER INSERT ON tour EXECUTE FUNCTION tell()
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER
CREATE TRIGGER

CREATE TRIGGER above AFTER INSERT ON tour_1 FOR EACH ROW EXECUTE FUNCTION tell()
----
ERROR 42710: trigger "above" for relation "tour_1" already exists

-- differs: PostgreSQL replaces the partition's own trigger; Quorate refuses to.
CREATE OR REPLACE TRIGGER below AFTER INSERT ON tour FOR EACH ROW EXECUTE FUNCTION tell()
----
ERROR 42710: trigger "below" for relation "tour_1" already exists
---- PostgreSQL
CREATE TRIGGER

-- differs: Follows from the difference above.
ALTER TRIGGER below ON tour_1 RENAME TO above
----
ERROR 42710: trigger "above" for relation "tour_1" already exists
---- PostgreSQL
ERROR XX000

ALTER TABLE tour ATTACH PARTITION tour_2 FOR VALUES IN (2)
----
ERROR 42710: trigger "above" for relation "tour_2" already exists

-- A row that is not for the named table is refused before a trigger of one of its partitions could leave it out.
CREATE TABLE tier (k int) PARTITION BY LIST (k); CREATE TABLE tier1 PARTITION OF tier FOR VALUES IN (1) PARTITION BY LIST (k);
CREATE TABLE tier11 PARTITION OF tier1 DEFAULT; CREATE FUNCTION leave_out() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER leave_out BEFORE INSERT ON tier1 FOR EACH ROW EXECUTE FUNCTION leave_out()
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER

INSERT INTO tier1 VALUES (2)
----
ERROR 23514: new row for relation "tier1" violates partition constraint
DETAIL: Failing row contains (2).

-- The triggers and the row security of a partitioned table are its owner's, whoever owns the partitions. Their columns are not.
CREATE ROLE tier_owner; ALTER TABLE tier1 OWNER TO tier_owner; SET ROLE tier_owner
----
CREATE ROLE
ALTER TABLE
SET

ALTER TABLE tier1 DISABLE TRIGGER ALL, DISABLE TRIGGER leave_out, ENABLE ROW LEVEL SECURITY
----
ALTER TABLE

ALTER TABLE tier1 ENABLE TRIGGER leave_out, ADD CHECK (k > 0)
----
ERROR 42501: must be owner of table tier11

RESET ROLE
----
RESET
