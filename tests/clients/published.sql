-- The tables that the consumers of logical replication follow; writes.sql changes them.
CREATE TYPE mood AS ENUM ('sad', 'fine');
CREATE DOMAIN percent AS int CHECK (VALUE BETWEEN 0 AND 100);
CREATE TABLE typed (
    id int PRIMARY KEY, big bigint, flag bool, price numeric(8, 2), ratio float8, name varchar(20), note text, blob bytea, day date,
    at timestamptz, local timestamp(3), span interval, token uuid, doc jsonb, tags text[], mood mood, share percent, net inet,
    during int4range, doubled int GENERATED ALWAYS AS (id * 2) STORED
);
CREATE TABLE customer (id int PRIMARY KEY, name text, country text, secret text);
CREATE TABLE log (at int, line text);
ALTER TABLE log REPLICA IDENTITY FULL;
CREATE TABLE part (code text NOT NULL CONSTRAINT coded UNIQUE, stock int);
ALTER TABLE part REPLICA IDENTITY USING INDEX coded;
CREATE TABLE event (id int PRIMARY KEY, kind text) PARTITION BY RANGE (id);
CREATE TABLE event_low PARTITION OF event FOR VALUES FROM (0) TO (10);
CREATE TABLE event_high (kind text, id int PRIMARY KEY);
ALTER TABLE event ATTACH PARTITION event_high DEFAULT;
CREATE TABLE private (id int PRIMARY KEY);
CREATE PUBLICATION shop FOR TABLE typed, customer (id, name, country) WHERE (id < 100), log, part, event WITH (publish_via_partition_root);
