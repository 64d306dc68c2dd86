-- Values sort by the places of their labels, in queries and in indexes.
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy'); CREATE TABLE p (id int PRIMARY KEY, m mood NOT NULL DEFAULT 'ok', ms mood[] DEFAULT '{sad}'); CREATE UNIQUE INDEX ON p (m)
----
CREATE TYPE
CREATE TABLE
CREATE INDEX

INSERT INTO p VALUES (1, 'happy', '{ok,NULL,sad}'), (2, 'sad', ARRAY['happy'::mood]), (3, DEFAULT, DEFAULT); SELECT * FROM p ORDER BY m
----
INSERT 0 3
id | m | ms
2 | sad | {happy}
3 | ok | {sad}
1 | happy | {ok,NULL,sad}
SELECT 3

SELECT id FROM p WHERE m > 'sad' ORDER BY m DESC; SELECT id FROM p WHERE m IN ('sad', 'happy') AND 'ok' = ANY (ms); SELECT min(m), max(m), count(*) FROM p WHERE id + 0 > 0 AND m <> 'ok'
----
id
1
3
SELECT 2
id
1
SELECT 1
min | max | count
sad | happy | 2
SELECT 1

-- Every way out shows the label.
SELECT m::text AS t, concat(m, '!') AS c, m || '?' AS o, format('%s %L', m, ms) AS f, to_json(p) AS j, to_jsonb(ms) AS b, array_to_string(ms, '+') AS s, ROW(m, ms) AS r, ms::text[] AS a, pg_typeof(m) FROM p WHERE id = 1
----
t | c | o | f | j | b | s | r | a | pg_typeof
happy | happy! | happy? | happy '{ok,NULL,sad}' | {"id":1,"m":"happy","ms":["ok",null,"sad"]} | ["ok", null, "sad"] | ok+sad | (happy,"{ok,NULL,sad}") | {ok,NULL,sad} | mood
SELECT 1

SELECT array_agg(m ORDER BY m), json_agg(m ORDER BY m), jsonb_object_agg(m, ms), string_agg(m::text, ',' ORDER BY m) FROM p; SELECT unnest(ms), json_build_object(m, m), json_build_array(ms[1]) FROM p WHERE id = 2
----
array_agg | json_agg | jsonb_object_agg | string_agg
{sad,ok,happy} | ["sad", "ok", "happy"] | {"ok": ["sad"], "sad": ["happy"], "happy": ["ok", null, "sad"]} | sad,ok,happy
SELECT 1
unnest | json_build_object | json_build_array
happy | {"sad" : "sad"} | ["happy"]
SELECT 1

COPY (SELECT * FROM p ORDER BY id) TO STDOUT
----
COPY OUT of 3 columns
1	happy	{ok,NULL,sad}
2	sad	{happy}
3	ok	{sad}
COPY 3

INSERT INTO p VALUES (4, 'sad')
----
ERROR 23505: duplicate key value violates unique constraint "p_m_idx"
DETAIL: Key (m)=(sad) already exists.

INSERT INTO p VALUES (4, NULL, '{happy}')
----
ERROR 23502: null value in column "m" of relation "p" violates not-null constraint
DETAIL: Failing row contains (4, null, {happy}).

SELECT enum_first(NULL::mood), enum_last(NULL::mood), enum_range(NULL::mood), enum_range('ok'::mood, NULL), enum_range('happy'::mood, 'sad')
----
enum_first | enum_last | enum_range | enum_range | enum_range
sad | happy | {sad,ok,happy} | {ok,happy} | {}
SELECT 1

-- No other type stands for it.
SELECT 'angry'::mood
----
ERROR 22P02: invalid input value for enum mood: "angry"
POSITION: 8

SELECT m = 'ok'::text FROM p
----
ERROR 42883: operator does not exist: mood = text
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

INSERT INTO p VALUES (5, 'ok'::text)
----
ERROR 42804: column "m" is of type mood but expression is of type text
POSITION: 26
HINT: You will need to rewrite or cast the expression.

SELECT m::bytea FROM p
----
ERROR 42846: cannot cast type mood to bytea
POSITION: 8

SELECT length(m) FROM p
----
ERROR 42883: function length(mood) does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- New and renamed labels rewrite no row, and reach statements that were prepared before.
PREPARE find (mood) AS SELECT id, m FROM p WHERE m >= $1 ORDER BY m; ALTER TYPE mood ADD VALUE 'meh' BEFORE 'ok'; ALTER TYPE mood ADD VALUE 'great'; ALTER TYPE mood ADD VALUE IF NOT EXISTS 'great'
----
PREPARE
ALTER TYPE
ALTER TYPE
NOTICE: enum label "great" already exists, skipping
ALTER TYPE

INSERT INTO p VALUES (4, 'meh'); ALTER TYPE mood RENAME VALUE 'happy' TO 'glad'; EXECUTE find ('meh')
----
INSERT 0 1
ALTER TYPE
id | m
4 | meh
3 | ok
1 | glad
SELECT 3

SELECT enumlabel, enumsortorder FROM pg_enum WHERE enumtypid = 'mood'::regtype ORDER BY 2
----
enumlabel | enumsortorder
sad | 1
meh | 1.5
ok | 2
glad | 3
great | 4
SELECT 5

ALTER TYPE mood ADD VALUE 'ok'
----
ERROR 42710: enum label "ok" already exists

ALTER TYPE mood ADD VALUE 'new' AFTER 'none'
----
ERROR 22023: "none" is not an existing enum label

BEGIN; ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'; SELECT m FROM p WHERE id = 2; ROLLBACK; SELECT m FROM p WHERE id = 2
----
BEGIN
ALTER TYPE
m
blue
SELECT 1
ROLLBACK
m
sad
SELECT 1

-- Defaults and checks follow a renamed label, type and schema.
CREATE TABLE c (m mood DEFAULT 'ok' CHECK (m <> 'sad'::mood), t text CHECK (t <> 'sad' OR m = 'ok')); ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'; ALTER TYPE mood RENAME VALUE 'sad' TO 'low'; CREATE SCHEMA s; ALTER TYPE mood SET SCHEMA s; ALTER TYPE s.mood RENAME TO "Mood"
----
CREATE TABLE
ALTER TYPE
ALTER TYPE
CREATE SCHEMA
ALTER TYPE
ALTER TYPE

INSERT INTO c (t) VALUES ('sad') RETURNING *; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'c'::regclass ORDER BY 1
----
m | t
fine | sad
INSERT 0 1
pg_get_constraintdef
CHECK (((t <> 'sad'::text) OR (m = 'fine'::s."Mood")))
CHECK ((m <> 'low'::s."Mood"))
SELECT 2

SELECT column_name, column_default, data_type, udt_schema, udt_name FROM information_schema.columns WHERE table_name = 'p' ORDER BY ordinal_position
----
column_name | column_default | data_type | udt_schema | udt_name
id | NULL | integer | pg_catalog | int4
m | 'fine'::s."Mood" | USER-DEFINED | s | Mood
ms | '{low}'::s."Mood"[] | ARRAY | s | _Mood
SELECT 3

SELECT format_type(atttypid, atttypmod), pg_type_is_visible(atttypid) FROM pg_attribute WHERE attrelid = 'p'::regclass AND attnum > 0 ORDER BY attnum
----
format_type | pg_type_is_visible
integer | t
s."Mood" | f
s."Mood"[] | f
SELECT 3

-- Types and tables share their names.
CREATE TYPE p AS ENUM ()
----
ERROR 42710: type "p" already exists

CREATE TABLE s."Mood" (a int)
----
ERROR 42710: type "Mood" already exists

DROP TYPE p
----
ERROR 2BP01: cannot drop type p because table p requires it
POSITION: 11

-- A column can change between text and an enum.
CREATE TYPE size AS ENUM ('S', 'L'); CREATE TABLE shirt (s text PRIMARY KEY); INSERT INTO shirt VALUES ('L'), ('S'); ALTER TABLE shirt ALTER s TYPE size USING s::size; CREATE TABLE sale (s size REFERENCES shirt); INSERT INTO sale VALUES ('L'); SELECT * FROM shirt ORDER BY 1
----
CREATE TYPE
CREATE TABLE
INSERT 0 2
ALTER TABLE
CREATE TABLE
INSERT 0 1
s
S
L
SELECT 2

DELETE FROM shirt
----
ERROR 23503: update or delete on table "shirt" violates foreign key constraint "sale_s_fkey" on table "sale"
DETAIL: Key (s)=(L) is still referenced from table "sale".

-- Rights.
CREATE ROLE types_ann; GRANT CREATE ON SCHEMA public TO types_ann; REVOKE USAGE ON TYPE size FROM PUBLIC; COMMENT ON TYPE size IS 'Of shirts'; SET ROLE types_ann
----
CREATE ROLE
GRANT
REVOKE
COMMENT
SET

CREATE TABLE mine (s size)
----
ERROR 42501: permission denied for type size

ALTER TYPE size ADD VALUE 'M'
----
ERROR 42501: must be owner of type size

DROP TYPE size
----
ERROR 42501: must be owner of type size

-- differs: Quorate has no type aclitem, and describes its arrays as text[].
RESET ROLE; ALTER TYPE size OWNER TO types_ann; SELECT typowner::regrole, typacl, obj_description(oid, 'pg_type'), has_type_privilege('types_ann', 'size', 'USAGE') FROM pg_type WHERE typname = 'size'
----
RESET
ALTER TYPE
typowner | typacl | obj_description | has_type_privilege
types_ann | {types_ann=U/types_ann} | Of shirts | t
SELECT 1
---- PostgreSQL
RESET
ALTER TYPE
typowner | typacl | obj_description | has_type_privilege  [4096, 1034, 25, 16]
types_ann | {types_ann=U/types_ann} | Of shirts | t
SELECT 1

-- Columns depend on their types.
DROP TYPE size
----
ERROR 2BP01: cannot drop type size because other objects depend on it
DETAIL: column s of table shirt depends on type size
column s of table sale depends on type size
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP OWNED BY types_ann CASCADE; DROP ROLE types_ann; DROP TABLE c; DROP SCHEMA s CASCADE; SELECT * FROM p ORDER BY 1; DROP TYPE IF EXISTS size
----
NOTICE: drop cascades to 2 other objects
DROP OWNED
DROP ROLE
DROP TABLE
NOTICE: drop cascades to 3 other objects
DROP SCHEMA
id
1
2
3
4
SELECT 4
NOTICE: type "size" does not exist, skipping
DROP TYPE
