-- Stored SQL keeps the text that was written.
CREATE TABLE note (id int, body text DEFAULT 'x''''y' NOT NULL CHECK (body <> ''''''), escaped text GENERATED ALWAYS AS (replace(body, '''', '''''')) STORED, path text DEFAULT 'C:\''x', more text DEFAULT E'a\\''b\n' || $q$'$$'$q$, list int[] DEFAULT ARRAY[]::int[], minus int DEFAULT - - 1 /* one */ CHECK (minus OPERATOR(pg_catalog.=) ANY (ARRAY[1])))
----
CREATE TABLE

INSERT INTO note (id) VALUES (1) RETURNING body, escaped, path, to_json(more), list, minus
----
body | escaped | path | to_json | list | minus
x''y | x''''y | C:\'x | "a\\'b\n'$$'" | {} | 1
INSERT 0 1

INSERT INTO note (id, body) VALUES (3, '''''')
----
ERROR 23514: new row for relation "note" violates check constraint "note_body_check"
DETAIL: Failing row contains (3, '', '''', C:\'x, a\'b
'$$', {}, 1).

CREATE UNIQUE INDEX ON note (((body || '''''') COLLATE "C") DESC) WHERE body <> 'x''''y'; INSERT INTO note (id) VALUES (2)
----
CREATE INDEX
INSERT 0 1

CREATE DOMAIN quoted AS text DEFAULT '''''' || 'a' NOT NULL CHECK (VALUE <> '''''b'); CREATE FUNCTION quoted_of(a text = '''''c') RETURNS text RETURN a || ''''''; CREATE TABLE of_domain (a quoted); INSERT INTO of_domain DEFAULT VALUES RETURNING a, quoted_of()
----
CREATE DOMAIN
CREATE FUNCTION
CREATE TABLE
a | quoted_of
''a | ''c''
INSERT 0 1

-- Keywords that PostgreSQL allows as names.
CREATE TABLE plan (interval int CHECK (interval > 7), trim int CHECK (trim - 1 > 0), exists bool CHECK (NOT exists), struct int GENERATED ALWAYS AS (interval - trim) STORED); INSERT INTO plan VALUES (30, 5, false)
----
CREATE TABLE
INSERT 0 1

SELECT interval, interval + 1, interval '1 day' AS day, struct, trim FROM plan WHERE interval > 7 ORDER BY interval
----
interval | ?column? | day | struct | trim
30 | 31 | 1 day | 25 | 5
SELECT 1

-- Labels follow a rename wherever they stand; a text that is spelled like one does not.
CREATE TYPE size AS ENUM ('s', 'm'); CREATE TYPE pack AS (size size, name text); CREATE TABLE shirt (size size DEFAULT E'm', pack pack DEFAULT '(m,m)', made pack DEFAULT ROW('m', 'm'), packs pack[] DEFAULT '{"(m,m)"}', name text DEFAULT 'm', twin size GENERATED ALWAYS AS ('m') STORED, CHECK (size IN ('s', $$m$$) AND name = 'm'))
----
CREATE TYPE
CREATE TYPE
CREATE TABLE

CREATE VIEW sizes AS SELECT size, name FROM shirt UNION SELECT 'm', 'm'; CREATE VIEW listed AS VALUES ('m', 'm'), ('s'::size, 's')
----
CREATE VIEW
CREATE VIEW

ALTER TYPE size RENAME VALUE 'm' TO 'medium'
----
ALTER TYPE

TABLE sizes
----
size | name
medium | m
SELECT 1

TABLE listed
----
column1 | column2
medium | m
s | s
SELECT 2

INSERT INTO shirt DEFAULT VALUES RETURNING *
----
size | pack | made | packs | name | twin
medium | (medium,m) | (medium,m) | {"(medium,m)"} | m | medium
INSERT 0 1

-- differs: Quorate prints the definition in another form with the same meaning.
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'shirt'::regclass ORDER BY adnum
----
pg_get_expr
'medium'::size
'(medium,m)'::pack
ROW('medium', 'm')
'{"(medium,m)"}'::pack[]
'm'::text
'medium'::size
SELECT 6
---- PostgreSQL
pg_get_expr  [25]
'medium'::size
'(medium,m)'::pack
ROW('medium'::size, 'm'::text)
'{"(medium,m)"}'::pack[]
'm'::text
'medium'::size
SELECT 6

CREATE TABLE sale (size size, pack pack) PARTITION BY LIST (size); CREATE TABLE sale_s PARTITION OF sale FOR VALUES IN ('s') PARTITION BY LIST (((pack).size)); ALTER TYPE size RENAME VALUE 's' TO 'small'
----
CREATE TABLE
CREATE TABLE
ALTER TYPE

ALTER TYPE size ADD VALUE 'l'
----
ALTER TYPE

CREATE TABLE sale_l PARTITION OF sale FOR VALUES IN ('l'); CREATE TABLE sale_sl PARTITION OF sale_s FOR VALUES IN ('l'); ALTER TYPE pack RENAME ATTRIBUTE size TO fit; INSERT INTO sale VALUES ('l', NULL), ('small', '(l,x)') RETURNING tableoid::regclass
----
CREATE TABLE
CREATE TABLE
ALTER TYPE
tableoid
sale_l
sale_sl
INSERT 0 2

SELECT pg_get_expr(relpartbound, oid), pg_get_partkeydef(oid) FROM pg_class WHERE relname = 'sale_s'
----
pg_get_expr | pg_get_partkeydef
FOR VALUES IN ('small') | LIST (((pack).fit))
SELECT 1

-- Attributes.
CREATE TYPE place AS (city text, zip int); CREATE TABLE guest (id int, home place DEFAULT ROW('Bern', 3000) CHECK ((home).zip > 0), other place DEFAULT '(Thun,3600)'); CREATE INDEX guest_zip ON guest (((home).zip)); CREATE VIEW zips AS SELECT q.zip FROM (SELECT (home).zip FROM guest) q UNION ALL SELECT r.zip FROM (SELECT (other).* FROM guest) r; CREATE VIEW homes AS SELECT (home).* FROM guest UNION SELECT 'Zug', 6300
----
CREATE TYPE
CREATE TABLE
CREATE INDEX
CREATE VIEW
CREATE VIEW

ALTER TYPE place RENAME ATTRIBUTE zip TO code; ALTER TYPE place RENAME ATTRIBUTE city TO zip; ALTER TYPE place ADD ATTRIBUTE land text
----
ALTER TYPE
ALTER TYPE
ALTER TYPE

INSERT INTO guest (id) VALUES (1) RETURNING *
----
id | home | other
1 | (Bern,3000,) | (Thun,3600,)
INSERT 0 1

INSERT INTO guest VALUES (2, '(Chur,0,)')
----
ERROR 23514: new row for relation "guest" violates check constraint "guest_home_check"
DETAIL: Failing row contains (2, (Chur,0,), (Thun,3600,)).

SELECT * FROM zips ORDER BY 1
----
zip
3000
3600
SELECT 2

SELECT * FROM homes ORDER BY 1
----
city | zip
Bern | 3000
Zug | 6300
SELECT 2

-- differs: Quorate prints the definition in another form with the same meaning.
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'guest'::regclass ORDER BY adnum
----
pg_get_expr
ROW('Bern', 3000, NULL)
'(Thun,3600,)'::place
SELECT 2
---- PostgreSQL
pg_get_expr  [25]
ROW('Bern'::text, 3000, NULL)
'(Thun,3600,)'::place
SELECT 2

DO $$ BEGIN EXECUTE 'CREATE VIEW homes2 AS ' || pg_get_viewdef('homes'); EXECUTE 'CREATE VIEW zips2 AS ' || pg_get_viewdef('zips'); EXECUTE 'CREATE TABLE guest2 (home place DEFAULT ' || (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'guest'::regclass AND adnum = 2) || ')'; END $$; SELECT * FROM homes2, zips2 ORDER BY 1, 3
----
DO
city | zip | zip
Bern | 3000 | 3000
Bern | 3000 | 3600
Zug | 6300 | 3000
Zug | 6300 | 3600
SELECT 4

CREATE TYPE triple AS (a int, b int, c int); CREATE FUNCTION triple_of() RETURNS triple LANGUAGE sql AS $$ SELECT json_populate_record(NULL::triple, '{"a": 1, "b": 2, "c": 3}') $$; CREATE VIEW middle AS SELECT (triple_of()).b
----
CREATE TYPE
CREATE FUNCTION
CREATE VIEW

ALTER TYPE triple DROP ATTRIBUTE b
----
ERROR 2BP01: cannot drop column b of composite type triple because other objects depend on it
DETAIL: view middle depends on column b of composite type triple
HINT: Drop the dependent objects first.

ALTER TYPE triple DROP ATTRIBUTE a; TABLE middle
----
ALTER TYPE
b
2
SELECT 1

CREATE TYPE couple AS (a int); CREATE TABLE couples (one couple, many couple[]); CREATE PROCEDURE assign(k int) BEGIN ATOMIC INSERT INTO couples (one.a, many[ k ].a) VALUES (1, 2); UPDATE couples SET one.a = 3, many[2].a = 4; END; ALTER TYPE couple RENAME ATTRIBUTE a TO b; CALL assign(1); TABLE couples
----
CREATE TYPE
CREATE TABLE
CREATE PROCEDURE
ALTER TYPE
CALL
one | many
(3) | {(2),(4)}
SELECT 1

-- The columns of a function in FROM.
CREATE TABLE item (id int, price int, spare int); INSERT INTO item VALUES (1, 5, 0); CREATE FUNCTION items() RETURNS SETOF item LANGUAGE sql STABLE AS 'TABLE item'; CREATE VIEW prices AS SELECT price FROM items()
----
CREATE TABLE
INSERT 0 1
CREATE FUNCTION
CREATE VIEW

ALTER TABLE item RENAME price TO cost; ALTER TABLE item RENAME spare TO price; ALTER TABLE item DROP id
----
ALTER TABLE
ALTER TABLE
ALTER TABLE

TABLE prices
----
price
5
SELECT 1

-- differs: Quorate prints the definition in another form with the same meaning.
SELECT pg_get_viewdef('prices')
----
pg_get_viewdef
 SELECT items.cost AS price
   FROM items() items(cost, price);
SELECT 1
---- PostgreSQL
pg_get_viewdef  [25]
 SELECT items.price
   FROM items() items(price, spare);
SELECT 1

ALTER TABLE item DROP cost
----
ERROR 2BP01: cannot drop column cost of table item because other objects depend on it
DETAIL: view prices depends on column cost of table item
HINT: Use DROP ... CASCADE to drop the dependent objects too.

CREATE VIEW joined AS SELECT cost FROM items() JOIN items() b USING (cost); ALTER TABLE item RENAME cost TO amount; TABLE joined
----
CREATE VIEW
ALTER TABLE
cost
5
SELECT 1

-- A whole row has today's columns; ROW(t.*) lists those that it had.
CREATE TABLE thing (id int PRIMARY KEY, old_name int, spare int); INSERT INTO thing VALUES (1, 2, 0); CREATE VIEW export AS SELECT to_jsonb(thing) AS doc, (thing).old_name, thing AS whole FROM thing GROUP BY id; CREATE TABLE pair (a int, b int); INSERT INTO pair VALUES (1, 2); CREATE VIEW rows_of AS SELECT ROW(pair.*)::text AS listed, pair::text AS whole FROM pair
----
CREATE TABLE
INSERT 0 1
CREATE VIEW
CREATE TABLE
INSERT 0 1
CREATE VIEW

ALTER TABLE thing ADD later int DEFAULT 3; ALTER TABLE thing RENAME old_name TO new_name; ALTER TABLE thing DROP spare; ALTER TABLE pair ADD c int DEFAULT 3
----
ALTER TABLE
ALTER TABLE
ALTER TABLE
ALTER TABLE

SELECT * FROM export, rows_of
----
doc | old_name | whole | listed | whole
{"id": 1, "later": 3, "new_name": 2} | 2 | (1,2,3) | (1,2) | (1,2,3)
SELECT 1

ALTER TABLE thing DROP new_name
----
ERROR 2BP01: cannot drop column new_name of table thing because other objects depend on it
DETAIL: view export depends on column new_name of table thing
HINT: Use DROP ... CASCADE to drop the dependent objects too.

CREATE ROLE stored_guest; CREATE TABLE secret (id int CHECK (to_jsonb(secret) ->> 'id' <> '0')); INSERT INTO secret VALUES (1), (2); ALTER TABLE secret ENABLE ROW LEVEL SECURITY; CREATE POLICY open ON secret USING (NOT to_jsonb(secret) @> '{"hidden": true}'); GRANT SELECT ON secret TO stored_guest
----
CREATE ROLE
CREATE TABLE
INSERT 0 2
ALTER TABLE
CREATE POLICY
GRANT

ALTER TABLE secret ADD hidden bool; ALTER TABLE secret RENAME TO vault; UPDATE vault SET hidden = id = 2; SET ROLE stored_guest; SELECT id FROM vault; RESET ROLE
----
ALTER TABLE
ALTER TABLE
UPDATE 2
SET
id
1
SELECT 1
RESET

INSERT INTO vault VALUES (0)
----
ERROR 23514: new row for relation "vault" violates check constraint "secret_id_check"
DETAIL: Failing row contains (0, null).

DO $$ BEGIN EXECUTE 'CREATE POLICY again ON vault USING (' || (SELECT qual FROM pg_policies WHERE policyname = 'open') || ')'; END $$
----
DO

DROP OWNED BY stored_guest; DROP ROLE stored_guest
----
DROP OWNED
DROP ROLE

-- Constants that depend on the session are fixed in any notation.
SET TimeZone = 'Asia/Tokyo'; SET DateStyle = 'ISO, DMY'; CREATE VIEW moments AS SELECT timestamptz '2020-01-01 09:00' AS a, CAST($$02/03/2020$$ AS date) AS b, '09:00' :: timetz AS c, interval '-1 2:00' AS d; SET TimeZone = 'UTC'; SET DateStyle = 'ISO, MDY'; SET IntervalStyle = sql_standard
----
SET
SET
CREATE VIEW
SET
SET
SET

TABLE moments
----
a | b | c | d
2020-01-01 00:00:00+00 | 2020-03-02 | 09:00:00+09 | +0-0 -1 +2:00:00
SELECT 1

-- A star among the fields of a row is spelled out, so that a check and a dump keep their meaning when a column is added.
CREATE TABLE seat (place int, CONSTRAINT free CHECK (ROW(seat.*)::text <> '(1)')); ALTER TABLE seat ADD price int;
SELECT pg_get_viewdef('rows_of') ~ 'pair.a, pair.b' AS is_spelled
----
CREATE TABLE
ALTER TABLE
is_spelled
t
SELECT 1

INSERT INTO seat VALUES (1, 5)
----
ERROR 23514: new row for relation "seat" violates check constraint "free"
DETAIL: Failing row contains (1, 5).
