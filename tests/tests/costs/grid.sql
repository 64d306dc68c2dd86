-- The tables and views of grid.txt. Each statement ends a line with a semicolon.
CREATE TABLE person (id int PRIMARY KEY, mail text NOT NULL UNIQUE);
INSERT INTO person SELECT i, 'p' || i FROM generate_series(0, 1999) i;
CREATE TABLE member (tenant int PRIMARY KEY, name text NOT NULL);
INSERT INTO member VALUES (0, 'grid_reader'), (1, 'grid_reader'), (2, 'other');

CREATE TABLE item (id int PRIMARY KEY, owner int NOT NULL, code text NOT NULL, seen int NOT NULL, tenant int NOT NULL);
INSERT INTO item SELECT i, i * 7919 % 2000, 'c_' || i % 1000 || '.' || i, i * 31 % 10007, i % 3 FROM generate_series(1, 10000) i;
CREATE INDEX ON item (owner);
CREATE INDEX ON item (code);
CREATE INDEX ON item (seen);
CREATE TABLE note (item int PRIMARY KEY, weight int NOT NULL);
INSERT INTO note SELECT i, i % 9 FROM generate_series(1, 10000) i;

CREATE TABLE old_item (LIKE item INCLUDING ALL);
INSERT INTO old_item SELECT -id, owner, code, -seen, tenant FROM item;
CREATE TABLE wide_item (LIKE item INCLUDING ALL);
ALTER TABLE wide_item ALTER id TYPE bigint, ALTER owner TYPE bigint, ALTER code TYPE varchar(40), ALTER seen TYPE bigint;
INSERT INTO wide_item SELECT * FROM old_item;

CREATE TABLE hashed_item (LIKE item INCLUDING ALL) PARTITION BY HASH (id);
CREATE TABLE hashed_0 PARTITION OF hashed_item FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE hashed_1 PARTITION OF hashed_item FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO hashed_item SELECT * FROM item;
CREATE TABLE ranged_item (LIKE item INCLUDING ALL) PARTITION BY RANGE (id);
CREATE TABLE ranged_0 PARTITION OF ranged_item FOR VALUES FROM (0) TO (5000);
CREATE TABLE ranged_1 PARTITION OF ranged_item FOR VALUES FROM (5000) TO (20000);
INSERT INTO ranged_item SELECT * FROM item;

CREATE TABLE tenant_item (LIKE item INCLUDING ALL);
INSERT INTO tenant_item SELECT * FROM item;
ALTER TABLE tenant_item ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON tenant_item USING (tenant < 2);
CREATE TABLE member_item (LIKE item INCLUDING ALL);
INSERT INTO member_item SELECT * FROM item;
ALTER TABLE member_item ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON member_item USING (tenant IN (SELECT tenant FROM member WHERE name = current_user));

CREATE VIEW item_view AS SELECT id, owner, code, seen, tenant + 1 AS tenant FROM item WHERE tenant < 2;
CREATE VIEW all_items AS SELECT * FROM item UNION ALL SELECT * FROM old_item;

CREATE ROLE grid_reader;
GRANT SELECT ON ALL TABLES IN SCHEMA public TO grid_reader;
ANALYZE;
