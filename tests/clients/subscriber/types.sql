-- Tables with every supported type, large values, partitions and unique values. Runs on PostgreSQL and on Quorate, and makes no rows.
CREATE EXTENSION citext;
CREATE EXTENSION hstore;
CREATE EXTENSION ltree;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'glad');
CREATE TYPE pair AS (n int, label text, mood mood);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);

CREATE TABLE plain (
  id int PRIMARY KEY, flag bool, small smallint, big bigint, exact numeric, fixed numeric(10, 2), single real, double float8,
  note text, short varchar(10), padded char(5), bytes bytea, day date, clock time, zoned_clock timetz, moment timestamp,
  instant timestamptz, span interval, token uuid, raw json, doc jsonb, twice bigint GENERATED ALWAYS AS (small * 2) STORED
);
CREATE TABLE special (
  id int PRIMARY KEY, host inet, network cidr, mac macaddr, mac8 macaddr8, price money, page xml, bits bit(4), more_bits varbit,
  words tsvector, search tsquery, title name, object oid, place tid, letter "char", path jsonpath, position pg_lsn, xact xid8,
  of_type regtype, of_class regclass, of_function regproc, of_call regprocedure, of_operator regoperator, of_schema regnamespace,
  of_search regconfig, of_dictionary regdictionary
);
CREATE TABLE ranges (
  id int PRIMARY KEY, i4 int4range, i8 int8range, num numrange, days daterange, moments tsrange, instants tstzrange,
  many_i4 int4multirange, many_i8 int8multirange, many_num nummultirange, many_days datemultirange, many_moments tsmultirange,
  many_instants tstzmultirange
);
CREATE TABLE made (
  id int PRIMARY KEY, mood mood, pair pair, amount positive, caseless citext, map hstore, branch ltree, pattern lquery,
  words ltxtquery, numbers int[], texts text[], moods mood[], pairs pair[], amounts positive[], instants timestamptz[]
);
CREATE TABLE large (id int PRIMARY KEY, n int, body text, bytes bytea);
CREATE TABLE keyless (n int, note text);
ALTER TABLE keyless REPLICA IDENTITY FULL;
CREATE TABLE seat (id int PRIMARY KEY, place int NOT NULL UNIQUE, guest text);
CREATE UNIQUE INDEX seat_guest ON seat (lower(guest));
CREATE TABLE coded (code text NOT NULL, n int);
CREATE UNIQUE INDEX coded_code ON coded (code);
ALTER TABLE coded REPLICA IDENTITY USING INDEX coded_code;
CREATE TABLE parent (id int PRIMARY KEY, n int);
CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
CREATE TABLE event (id int, day date, note text, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
CREATE TABLE event_old PARTITION OF event FOR VALUES FROM (MINVALUE) TO ('2030-01-01');
-- Its columns are in another order than those of its parent.
CREATE TABLE event_new (note text, day date NOT NULL, id int NOT NULL);
ALTER TABLE event ATTACH PARTITION event_new FOR VALUES FROM ('2030-01-01') TO (MAXVALUE);
