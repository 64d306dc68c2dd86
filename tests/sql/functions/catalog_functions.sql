-- Functions and settings that tools ask for when they start.

CREATE SCHEMA app; CREATE DOMAIN code AS varchar(4); CREATE TYPE pair AS (a int, b int); CREATE TABLE app.place (id serial PRIMARY KEY, c code, price numeric(6, 2) CONSTRAINT positive CHECK (price > 0), at time(3)); CREATE VIEW places AS TABLE app.place; CREATE POLICY all_rows ON app.place USING (true); CREATE FUNCTION twice(int) RETURNS int RETURN $1 * 2
----
CREATE SCHEMA
CREATE DOMAIN
CREATE TYPE
CREATE TABLE
CREATE VIEW
CREATE POLICY
CREATE FUNCTION

SELECT attname, type::regtype, information_schema._pg_char_max_length(type, modifier) AS length, information_schema._pg_char_octet_length(type, modifier) AS octets,
  information_schema._pg_numeric_precision(type, modifier) AS precision, information_schema._pg_numeric_precision_radix(type, modifier) AS radix,
  information_schema._pg_numeric_scale(type, modifier) AS scale, information_schema._pg_datetime_precision(type, modifier) AS digits
FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid, LATERAL (SELECT information_schema._pg_truetypid(a.*, t.*), information_schema._pg_truetypmod(a.*, t.*)) own (type, modifier)
WHERE attrelid = 'app.place'::regclass AND attnum > 0 ORDER BY attnum
----
attname | type | length | octets | precision | radix | scale | digits
id | integer | NULL | NULL | 32 | 2 | 0 | NULL
c | character varying | 4 | 16 | NULL | NULL | NULL | NULL
price | numeric | NULL | NULL | 6 | 10 | 2 | NULL
at | time without time zone | NULL | NULL | NULL | NULL | NULL | 3
SELECT 4

SELECT information_schema._pg_truetypid(1, 2)
----
ERROR 42883: the arguments must be rows of pg_attribute and pg_type

SELECT pg_describe_object(class::regclass, id, part) FROM (VALUES ('pg_class', 'app.place'::regclass::oid, 0), ('pg_class', 'app.place'::regclass, 2), ('pg_class', 'app.place_id_seq'::regclass, 0),
  ('pg_class', 'app.place_pkey'::regclass, 0), ('pg_type', 'code'::regtype, 0), ('pg_type', 'int8[]'::regtype, 0), ('pg_proc', 'twice'::regproc, 0), ('pg_namespace', 'app'::regnamespace, 0),
  ('pg_class', (SELECT typrelid FROM pg_type WHERE typname = 'pair'), 1), ('pg_constraint', (SELECT oid FROM pg_constraint WHERE conname = 'positive'), 0), ('pg_policy', (SELECT oid FROM pg_policy), 0),
  ('pg_attrdef', (SELECT oid FROM pg_attrdef), 0), ('pg_rewrite', (SELECT oid FROM pg_rewrite WHERE ev_class = 'places'::regclass), 0), ('pg_extension', (SELECT oid FROM pg_extension), 0),
  ('pg_opclass', (SELECT min(oid) FROM pg_opclass WHERE opcname = 'int4_ops'), 0), ('pg_class', 1, 0), ('pg_class', 'app.place'::regclass, 9)) address (class, id, part)
----
pg_describe_object
table app.place
column c of table app.place
sequence app.place_id_seq
index app.place_pkey
type code
type bigint[]
function twice(integer)
schema app
column a of composite type pair
constraint positive on table app.place
policy all_rows on table app.place
default value for column id of table app.place
rule _RETURN on view places
extension plpgsql
operator class int4_ops for access method btree
NULL
NULL
SELECT 17

SELECT * FROM pg_available_extensions() WHERE name = 'plpgsql'
----
name | default_version | comment
plpgsql | 1.0 | PL/pgSQL procedural language
SELECT 1

SELECT '"pg_catalog"."varchar"'::regtype, '"pg_catalog"._int4'::regtype, to_regtype('"pg_catalog".nothing')
----
regtype | regtype | to_regtype
character varying | integer[] | NULL
SELECT 1

CREATE ROLE guest
----
CREATE ROLE

SELECT has_parameter_privilege('work_mem', 'set') AS own, has_parameter_privilege('guest', 'work_mem', 'set, alter system') AS other
----
own | other
t | f
SELECT 1

SELECT has_parameter_privilege('work_mem', 'select')
----
ERROR 22023: unrecognized privilege type: "select"

BEGIN READ ONLY DEFERRABLE; SELECT current_setting('transaction_deferrable'); COMMIT AND CHAIN; SHOW transaction_deferrable; COMMIT; SHOW transaction_deferrable
----
BEGIN
current_setting
on
SELECT 1
COMMIT
transaction_deferrable
on
SHOW
COMMIT
transaction_deferrable
off
SHOW

SET SESSION CHARACTERISTICS AS TRANSACTION DEFERRABLE
----
SET

BEGIN; SHOW transaction_deferrable; SET transaction_deferrable = off; SHOW transaction_deferrable; COMMIT
----
BEGIN
transaction_deferrable
on
SHOW
SET
transaction_deferrable
off
SHOW
COMMIT

-- differs: every dump of pg_dump 17 and 18 begins with it
SET transaction_timeout = 0
----
SET
---- PostgreSQL
ERROR 42704

-- differs: only 0 is supported
SET transaction_timeout = '1s'
----
ERROR 0A000: value "1s" of parameter "transaction_timeout" is not supported
HINT: Supported: 0.
---- PostgreSQL
ERROR 42704

BEGIN ISOLATION LEVEL READ UNCOMMITTED; COMMIT AND CHAIN; SELECT current_setting('transaction_isolation'); COMMIT
----
BEGIN
COMMIT
current_setting
read uncommitted
SELECT 1
COMMIT

SET default_transaction_isolation = 'read uncommitted'
----
SET

BEGIN; SHOW transaction_isolation; COMMIT
----
BEGIN
transaction_isolation
read uncommitted
SHOW
COMMIT

SELECT '-(NONE,int4)'::regoperator, '+(int4, int8)'::regoperator::oid, 96::regoperator, 1::regoperator
----
regoperator | oid | regoperator | regoperator
-(NONE,integer) | 692 | =(integer,integer) | 1
SELECT 1

SELECT maptokentype, mapseqno, mapdict::regdictionary FROM pg_ts_config_map WHERE mapcfg = 'russian'::regconfig AND maptokentype IN (1, 2, 3, 12) ORDER BY 1
----
maptokentype | mapseqno | mapdict
1 | 1 | english_stem
2 | 1 | russian_stem
3 | 1 | simple
SELECT 3

SELECT information_schema._pg_index_position('app.place_pkey'::regclass, 1::int2) AS key, information_schema._pg_index_position('app.place_pkey'::regclass, 2::int2) AS other, (SELECT count(*) FROM pg_stat_wal_receiver)
----
key | other | count
1 | NULL | 0
SELECT 1

-- The origins of a view's columns.
CREATE VIEW prices AS SELECT price, price * 2 AS twice, id FROM app.place; SELECT origin[1]::oid::regclass, origin[2] FROM pg_rewrite, regexp_matches(ev_action::text, ':resorigtbl (\d+) :resorigcol (\d+)', 'g') origin WHERE ev_class = 'prices'::regclass
----
CREATE VIEW
origin | origin
app.place | 3
- | 0
app.place | 1
SELECT 3

CREATE TABLE host (address inet); CREATE INDEX by_address ON host (address cidr_ops); SELECT pg_get_indexdef('by_address'::regclass)
----
CREATE TABLE
CREATE INDEX
pg_get_indexdef
CREATE INDEX by_address ON public.host USING btree (address cidr_ops)
SELECT 1

-- Drivers send the predicate of a partial index with a parameter.
CREATE TABLE tag (name text, kind text, uses int DEFAULT 1); CREATE UNIQUE INDEX ON tag (name) WHERE kind = 'a'; CREATE UNIQUE INDEX ON tag (name) WHERE kind = 'b'; PREPARE note (text, text) AS INSERT INTO tag VALUES ('x', $1) ON CONFLICT (name) WHERE kind = $2 DO UPDATE SET uses = tag.uses + 1 RETURNING *
----
CREATE TABLE
CREATE INDEX
CREATE INDEX
PREPARE

EXECUTE note ('a', 'a'); EXECUTE note ('b', 'b'); EXECUTE note ('a', 'a')
----
name | kind | uses
x | a | 1
INSERT 0 1
name | kind | uses
x | b | 1
INSERT 0 1
name | kind | uses
x | a | 2
INSERT 0 1

EXECUTE note ('a', 'b')
----
ERROR 23505: duplicate key value violates unique constraint "tag_name_idx"
DETAIL: Key (name)=(x) already exists.

EXECUTE note ('c', 'c')
----
ERROR 42P10: there is no unique or exclusion constraint matching the ON CONFLICT specification

SELECT pg_describe_object(1259, 1259, 0), pg_describe_object(1259, 1259, 2), pg_describe_object(1259, 'tag'::regclass, -1), pg_describe_object(2617, 96, 0)
----
pg_describe_object | pg_describe_object | pg_describe_object | pg_describe_object
table pg_class | column relname of table pg_class | column ctid of table tag | operator =(integer,integer)
SELECT 1

SET transaction_deferrable = DEFAULT
----
SET
