-- A domain computes as its base type, and checks each value that comes into it.
CREATE DOMAIN positive AS int CHECK (VALUE > 0); CREATE DOMAIN code AS varchar(3) DEFAULT 'abc' NOT NULL CONSTRAINT lower CHECK (VALUE = lower(VALUE)); CREATE DOMAIN small AS positive CHECK (VALUE BETWEEN 1 AND 9); CREATE TABLE t (id positive PRIMARY KEY, c code, s small[])
----
CREATE DOMAIN
CREATE DOMAIN
CREATE DOMAIN
CREATE TABLE

-- differs: Quorate describes the aggregated array by the domain's base type.
INSERT INTO t (id, s) VALUES (1, '{1,2}'), (2, ARRAY[3]); SELECT id + 1, upper(c), s[1] * 2, pg_typeof(id), pg_typeof(id + 1), pg_typeof(s), -1 = ANY (s), to_json(t) FROM t WHERE id > -5 ORDER BY id; SELECT sum(id), max(c), array_agg(id ORDER BY id) FROM t
----
INSERT 0 2
?column? | upper | ?column? | pg_typeof | pg_typeof | pg_typeof | ?column? | to_json
2 | ABC | 2 | positive | integer | small[] | f | {"id":1,"c":"abc","s":[1,2]}
3 | ABC | 6 | positive | integer | small[] | f | {"id":2,"c":"abc","s":[3]}
SELECT 2
sum | max | array_agg
3 | abc | {1,2}
SELECT 1
---- PostgreSQL
INSERT 0 2
?column? | upper | ?column? | pg_typeof | pg_typeof | pg_typeof | ?column? | to_json  [23, 25, 23, 2206, 2206, 2206, 16, 114]
2 | ABC | 2 | positive | integer | small[] | f | {"id":1,"c":"abc","s":[1,2]}
3 | ABC | 6 | positive | integer | small[] | f | {"id":2,"c":"abc","s":[3]}
SELECT 2
sum | max | array_agg  [20, 25, 0]
3 | abc | {1,2}
SELECT 1

INSERT INTO t VALUES (0)
----
ERROR 23514: value for domain positive violates check constraint "positive_check"

INSERT INTO t VALUES (3, NULL)
----
ERROR 23502: domain code does not allow null values

INSERT INTO t VALUES (3, 'ABC')
----
ERROR 23514: value for domain code violates check constraint "lower"

INSERT INTO t VALUES (3, 'abcd')
----
ERROR 22001: value too long for type character varying(3)

INSERT INTO t SELECT 3, 'a', '{5,10}'
----
ERROR 23514: value for domain small violates check constraint "small_check"

UPDATE t SET id = id - 1
----
ERROR 23514: value for domain positive violates check constraint "positive_check"

UPDATE t SET s[2] = 0
----
ERROR 23514: value for domain small violates check constraint "positive_check"

SELECT 'abcd'::code, NULL::positive, 5::small, positive(3)
----
code | positive | small | positive
abc | NULL | 5 | 3
SELECT 1

SELECT NULL::code
----
ERROR 23502: domain code does not allow null values

SELECT (-1)::small
----
ERROR 23514: value for domain small violates check constraint "positive_check"

PREPARE given (positive) AS SELECT $1; EXECUTE given (0)
----
PREPARE
ERROR 23514: value for domain positive violates check constraint "positive_check"

-- A new constraint is checked against the stored values, unless it is NOT VALID.
-- differs: PostgreSQL cannot check a domain whose arrays are stored in a table.
ALTER DOMAIN positive ADD CONSTRAINT odd CHECK (VALUE % 2 = 1)
----
ERROR 23514: column "id" of table "t" contains values that violate the new constraint
---- PostgreSQL
ERROR 0A000

ALTER DOMAIN positive ADD CONSTRAINT odd CHECK (VALUE % 2 = 1) NOT VALID; ALTER DOMAIN positive RENAME CONSTRAINT odd TO uneven
----
ALTER DOMAIN
ALTER DOMAIN

INSERT INTO t VALUES (4)
----
ERROR 23514: value for domain positive violates check constraint "uneven"

-- differs: PostgreSQL cannot check a domain whose arrays are stored in a table.
ALTER DOMAIN positive VALIDATE CONSTRAINT uneven
----
ERROR 23514: column "id" of table "t" contains values that violate the new constraint
---- PostgreSQL
ERROR 0A000

-- differs: Quorate prints the definition in another form with the same meaning.
SELECT conname, pg_get_constraintdef(oid), contypid::regtype FROM pg_constraint WHERE contypid IN ('positive'::regtype, 'code'::regtype, 'small'::regtype) ORDER BY conname COLLATE "C"
----
conname | pg_get_constraintdef | contypid
lower | CHECK (((VALUE)::text = lower((VALUE)::text))) | code
positive_check | CHECK ((VALUE > 0)) | positive
small_check | CHECK (((VALUE >= 1) AND (VALUE <= 9))) | small
uneven | CHECK (((VALUE % 2) = 1)) NOT VALID | positive
SELECT 4
---- PostgreSQL
conname | pg_get_constraintdef | contypid  [19, 25, 2206]
lower | CHECK (((VALUE)::text = lower((VALUE)::text))) | code
positive_check | CHECK ((VALUE > 0)) | positive
small_check | CHECK ((((VALUE)::integer >= 1) AND ((VALUE)::integer <= 9))) | small
uneven | CHECK (((VALUE % 2) = 1)) NOT VALID | positive
SELECT 4

ALTER DOMAIN positive DROP CONSTRAINT uneven; ALTER DOMAIN code SET DEFAULT 'x'; ALTER TABLE t ADD d code, ADD n positive; INSERT INTO t VALUES (4); SELECT * FROM t ORDER BY id
----
ALTER DOMAIN
ALTER DOMAIN
ALTER TABLE
INSERT 0 1
id | c | s | d | n
1 | abc | {1,2} | x | NULL
2 | abc | {3} | x | NULL
4 | x | NULL | x | NULL
SELECT 3

-- differs: PostgreSQL cannot check a domain whose arrays are stored in a table.
ALTER DOMAIN positive SET NOT NULL
----
ERROR 23502: column "n" of table "t" contains null values
---- PostgreSQL
ERROR 0A000

ALTER DOMAIN code DROP DEFAULT; ALTER TABLE t ADD e code
----
ALTER DOMAIN
ERROR 23502: domain code does not allow null values

CREATE TABLE u (a int REFERENCES t); INSERT INTO u VALUES (1), (NULL); ALTER TABLE u ALTER a TYPE small; SELECT * FROM u JOIN t ON a = id
----
CREATE TABLE
INSERT 0 2
ALTER TABLE
a | id | c | s | d | n
1 | 1 | abc | {1,2} | x | NULL
SELECT 1

SELECT typname, typtype, typcategory, format_type(typbasetype, typtypmod), typnotnull, typlen FROM pg_type WHERE typname IN ('code', 'small') ORDER BY 1; SELECT column_name, data_type, domain_name, udt_name, is_nullable, character_maximum_length FROM information_schema.columns WHERE table_name = 't' ORDER BY ordinal_position
----
typname | typtype | typcategory | format_type | typnotnull | typlen
code | d | S | character varying(3) | t | -1
small | d | N | positive | f | 4
SELECT 2
column_name | data_type | domain_name | udt_name | is_nullable | character_maximum_length
id | integer | positive | int4 | NO | NULL
c | character varying | code | varchar | NO | 3
s | ARRAY | NULL | _small | YES | NULL
d | character varying | code | varchar | NO | 3
n | integer | positive | int4 | YES | NULL
SELECT 5

DROP DOMAIN small
----
ERROR 2BP01: cannot drop type small because other objects depend on it
DETAIL: column s of table t depends on type small
column a of table u depends on type small
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP DOMAIN int4
----
ERROR 42809: "int4" is not a domain
POSITION: 13

-- Composite types.
CREATE TYPE side AS ENUM ('left', 'right'); CREATE TYPE spot AS (x positive, side side, note text); CREATE TABLE s (id int PRIMARY KEY, at spot, path spot[]); CREATE INDEX ON s (id, path)
----
CREATE TYPE
CREATE TYPE
CREATE TABLE
CREATE INDEX

INSERT INTO s VALUES (1, ROW(1, 'right', 'a b'), ARRAY[(2, 'left', NULL)::spot]), (2, '(1,left,"say ""hi""")', '{"(3,right,)"}'), (3, NULL, NULL); SELECT *, (at).side, path[1].x, to_json(at), to_jsonb(path) FROM s ORDER BY at
----
INSERT 0 3
id | at | path | side | x | to_json | to_jsonb
2 | (1,left,"say ""hi""") | {"(3,right,)"} | left | 3 | {"x":1,"side":"left","note":"say \"hi\""} | [{"x": 3, "note": null, "side": "right"}]
1 | (1,right,"a b") | {"(2,left,)"} | right | 2 | {"x":1,"side":"right","note":"a b"} | [{"x": 2, "note": null, "side": "left"}]
3 | NULL | NULL | NULL | NULL | NULL | NULL
SELECT 3

SELECT (at).* FROM s WHERE at = ROW(1, 'right', 'a b')::spot; SELECT id FROM s WHERE at < '(1,right,)'::spot AND at IS NOT NULL
----
x | side | note
1 | right | a b
SELECT 1
id
1
2
SELECT 2

INSERT INTO s VALUES (4, '(0,left,)')
----
ERROR 23514: value for domain positive violates check constraint "positive_check"

INSERT INTO s VALUES (4, ROW(1, 'left'))
----
ERROR 42846: cannot cast type record to spot
POSITION: 26
DETAIL: Input has too few columns.

SELECT '(1,left,a,b)'::spot
----
ERROR 22P02: malformed record literal: "(1,left,a,b)"
DETAIL: Too many columns.

UPDATE s SET at.x = 7, at.note = 'new' WHERE id > 1 RETURNING at
----
at
(7,left,new)
(7,,new)
UPDATE 2

INSERT INTO s (id, at.side, at.x) VALUES (4, 'left', 2) RETURNING at
----
at
(2,left,)
INSERT 0 1

UPDATE s SET at.x = -1
----
ERROR 23514: value for domain positive violates check constraint "positive_check"

UPDATE s SET at.y = 1
----
ERROR 42703: cannot assign to field "y" because there is no such column in data type spot
POSITION: 21

-- Stored values get NULL for a new attribute.
DROP INDEX s_id_path_idx; ALTER TYPE spot ADD ATTRIBUTE z int; ALTER TYPE spot RENAME ATTRIBUTE note TO remark; ALTER TYPE side RENAME VALUE 'left' TO 'port'; SELECT at, to_json(path), at = (1, 'right', 'a b', NULL)::spot FROM s WHERE id = 1
----
DROP INDEX
ALTER TYPE
ALTER TYPE
ALTER TYPE
at | to_json | ?column?
(1,right,"a b",) | [{"x":2,"side":"port","remark":null,"z":null}] | t
SELECT 1

ALTER TYPE spot ALTER ATTRIBUTE z TYPE text
----
ERROR 0A000: cannot alter type "spot" because column "s.at" uses it
HINT: Make a new type, and convert the column with ALTER COLUMN ... TYPE ... USING.

ALTER TYPE spot ADD ATTRIBUTE inner_one spot[]
----
ERROR 42P16: composite type spot cannot be made a member of itself

SELECT relkind, attname, atttypid::regtype FROM pg_type t JOIN pg_class c ON c.oid = typrelid JOIN pg_attribute ON attrelid = c.oid WHERE typname = 'spot' ORDER BY attnum
----
relkind | attname | atttypid
c | x | positive
c | side | side
c | remark | text
c | z | integer
SELECT 4

-- The rows of a table are a composite type.
CREATE TABLE pair (a int, b text); CREATE TABLE log (old pair); INSERT INTO pair VALUES (1, 'x'); INSERT INTO log SELECT p FROM pair p; ALTER TABLE pair ADD c int; SELECT old, (old).b, pg_typeof(old), '(2,y,3)'::pair FROM log
----
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 1
ALTER TABLE
old | b | pg_typeof | pair
(1,x,) | x | pair | (2,y,3)
SELECT 1

DROP TABLE pair
----
ERROR 2BP01: cannot drop table pair because other objects depend on it
DETAIL: column old of table log depends on table pair
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TYPE spot CASCADE; CREATE TYPE three AS (a side, b int, c side); DROP TYPE side CASCADE; SELECT to_json(ROW(1)::three)
----
NOTICE: drop cascades to 2 other objects
DROP TYPE
CREATE TYPE
NOTICE: drop cascades to 2 other objects
DROP TYPE
to_json
{"b":1}
SELECT 1

-- Rows that follow their parents keep to their domains.
CREATE DOMAIN badge AS int NOT NULL CHECK (VALUE > 0); CREATE TABLE issued (id int PRIMARY KEY); CREATE TABLE worn (id badge REFERENCES issued ON DELETE SET NULL ON UPDATE CASCADE); INSERT INTO issued VALUES (1); INSERT INTO worn VALUES (1)
----
CREATE DOMAIN
CREATE TABLE
CREATE TABLE
INSERT 0 1
INSERT 0 1

DELETE FROM issued
----
ERROR 23502: domain badge does not allow null values

UPDATE issued SET id = -1
----
ERROR 23514: value for domain badge violates check constraint "badge_check"

UPDATE issued SET id = 2; SELECT id FROM worn
----
UPDATE 1
id
2
SELECT 1

-- A cast to the base type leaves the domain.
CREATE VIEW plain_badge AS SELECT id::int FROM worn; SELECT pg_typeof(id), pg_get_viewdef('plain_badge') ~ 'integer' AS kept FROM plain_badge
----
CREATE VIEW
pg_typeof | kept
integer | t
SELECT 1

CREATE TYPE from_to AS (low int, high int); CREATE DOMAIN ascending AS from_to CHECK ((VALUE).low < (VALUE).high);
SELECT json_populate_record(NULL::ascending, '{"low": 2, "high": 1}')
----
CREATE TYPE
CREATE DOMAIN
ERROR 23514: value for domain ascending violates check constraint "ascending_check"

-- DEFAULT NULL overrides the default of a domain, so a dump has to show it.
CREATE DOMAIN five AS int DEFAULT 5; CREATE TABLE overridden (a five DEFAULT NULL, b int DEFAULT NULL);
SELECT adnum, pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'overridden'::regclass
----
CREATE DOMAIN
CREATE TABLE
adnum | pg_get_expr
1 | NULL::integer
SELECT 1

CREATE VIEW badges AS SELECT id, ARRAY[id] AS list FROM worn; SELECT pg_get_viewdef('badges') ~ '::' AS has_cast;
CREATE OR REPLACE VIEW badges AS SELECT -1 AS id, ARRAY[id] AS list FROM worn
----
CREATE VIEW
has_cast
f
SELECT 1
ERROR 42P16: cannot change data type of view column "id" from badge to integer

-- A default does not keep the domain that its column has left.
CREATE DOMAIN short_word AS text NOT NULL; CREATE TABLE left_domain (a short_word DEFAULT NULL, b short_word DEFAULT 'x');
ALTER TABLE left_domain ALTER a TYPE text, ALTER b TYPE varchar; DROP DOMAIN short_word; INSERT INTO left_domain DEFAULT VALUES RETURNING *
----
CREATE DOMAIN
CREATE TABLE
ALTER TABLE
DROP DOMAIN
a | b
NULL | x
INSERT 0 1

-- A function for a domain goes before the built-in one for its base, but not in a view that was there first.
CREATE DOMAIN offset_value AS int; CREATE TABLE shifted (v offset_value); INSERT INTO shifted VALUES (-1);
CREATE VIEW shifted_before AS SELECT abs(v) FROM shifted; CREATE FUNCTION abs(offset_value) RETURNS int IMMUTABLE RETURN 8;
CREATE VIEW shifted_after AS SELECT abs(v) FROM shifted;
SELECT abs(v) AS own, abs(v + 0) AS built_in, (TABLE shifted_before) AS older, (TABLE shifted_after) AS newer FROM shifted
----
CREATE DOMAIN
CREATE TABLE
INSERT 0 1
CREATE VIEW
CREATE FUNCTION
CREATE VIEW
own | built_in | older | newer
8 | 1 | 1 | 8
SELECT 1

-- A cast to the base leaves the domain behind, for built-in functions and others alike.
CREATE FUNCTION sign(v offset_value) RETURNS float8 IMMUTABLE LANGUAGE sql AS 'SELECT 10 * sign(v::int)';
CREATE FUNCTION kind_of(offset_value) RETURNS text RETURN 'domain'; CREATE FUNCTION kind_of(int) RETURNS text RETURN 'base';
SELECT sign(v), abs(v::int), abs(-v) AS negated, kind_of(v) AS plain, kind_of(CAST(v AS int)) AS cast FROM shifted
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
sign | abs | negated | plain | cast
-10 | 1 | 1 | domain | base
SELECT 1

-- A check that is bound again for another column's new type keeps the built-in function.
CREATE TABLE shifted_pair (v offset_value, n int, CHECK (pg_catalog.abs(v) < n));
ALTER TABLE shifted_pair ALTER n TYPE bigint; INSERT INTO shifted_pair VALUES (1, 2)
----
CREATE TABLE
ALTER TABLE
INSERT 0 1
