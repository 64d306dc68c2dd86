SELECT similarity('a', 'b')
----
ERROR 42883: function similarity does not exist
POSITION: 8
HINT: It comes with CREATE EXTENSION pg_trgm.

CREATE EXTENSION postgis
----
ERROR 0A000: extension "postgis" is not supported
POSITION: 18
HINT: These extensions are built in: bloom, btree_gin, btree_gist, citext, fuzzystrmatch, hstore, ltree, pg_stat_statements, pg_trgm, pgcrypto, plpgsql, unaccent, uuid-ossp, vector.

CREATE SCHEMA tools; CREATE EXTENSION pg_trgm SCHEMA tools; CREATE EXTENSION citext; CREATE EXTENSION "uuid-ossp"; CREATE EXTENSION unaccent; CREATE EXTENSION pgcrypto; CREATE EXTENSION IF NOT EXISTS plpgsql
----
CREATE SCHEMA
CREATE EXTENSION
CREATE EXTENSION
CREATE EXTENSION
CREATE EXTENSION
CREATE EXTENSION
NOTICE: extension "plpgsql" already exists, skipping
CREATE EXTENSION

CREATE EXTENSION citext
----
ERROR 42710: extension "citext" already exists
POSITION: 18

SELECT extname, extversion, extnamespace::regnamespace FROM pg_extension ORDER BY 1
----
extname | extversion | extnamespace
citext | 1.6 | public
pg_trgm | 1.6 | tools
pgcrypto | 1.3 | public
plpgsql | 1.0 | pg_catalog
unaccent | 1.1 | public
uuid-ossp | 1.1 | public
SELECT 6

-- Quorate only: PostgreSQL has more extensions.
SELECT name FROM pg_available_extensions WHERE installed_version IS NULL
----
name
bloom
btree_gin
btree_gist
fuzzystrmatch
hstore
ltree
pg_stat_statements
vector
SELECT 8

SELECT tools.similarity('word', 'two words'), tools.word_similarity('word', 'two words'), 'word' OPERATOR(tools.%) 'words', tools.show_trgm('Cat')
----
similarity | word_similarity | ?column? | show_trgm
0.36363637 | 0.8 | t | {"  c"," ca","at ",cat}
SELECT 1

SELECT unaccent('Hôtel Æß'), digest('a', 'sha1'), hmac('a', 'k', 'md5'), length(gen_random_bytes(5)), uuid_generate_v5(uuid_ns_url(), 'x')
----
unaccent | digest | hmac | length | uuid_generate_v5
Hotel AEss | \x86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 | \xddcf3d210049e7135f61affae73731cd | 5 | 4cd605e7-afa2-5360-b5b9-c5e9fb5c76f4
SELECT 1

-- differs: Quorate finds the names of an extension even if its schema is not on the search path.
SELECT set_limit(0.9); SELECT show_limit(), 'word' % 'words'
----
set_limit
0.9
SELECT 1
show_limit | ?column?
0.9 | f
SELECT 1
---- PostgreSQL
ERROR 42883

-- Quorate only: PostgreSQL has this function, and its answer is random.
SELECT pgp_sym_encrypt('a', 'b') IS NULL
----
ERROR 0A000: function pgp_sym_encrypt is not supported
POSITION: 8
HINT: Encrypt in the application.

CREATE TABLE person (mail citext PRIMARY KEY); INSERT INTO person VALUES ('Ann@X.org'), ('bob@x.org'), ('Zed')
----
CREATE TABLE
INSERT 0 3

INSERT INTO person VALUES ('ANN@x.ORG')
----
ERROR 23505: duplicate key value violates unique constraint "person_pkey"
DETAIL: Key (mail)=(ANN@x.ORG) already exists.

SELECT mail, mail = 'ann@x.org', mail LIKE '%@X%', replace(mail, 'x', 'y'), length(mail), to_json(mail) FROM person ORDER BY mail
----
mail | ?column? | ?column? | replace | length | to_json
Ann@X.org | t | t | Ann@y.org | 9 | "Ann@X.org"
bob@x.org | f | t | bob@y.org | 9 | "bob@x.org"
Zed | f | f | Zed | 3 | "Zed"
SELECT 3

DROP EXTENSION citext
----
ERROR 2BP01: cannot drop extension citext because other objects depend on it
DETAIL: column mail of table person depends on extension citext
HINT: Use DROP ... CASCADE to drop the dependent objects too.

CREATE ROLE guest; SET ROLE guest; CREATE EXTENSION btree_gin
----
CREATE ROLE
SET
ERROR 42501: permission denied for database postgres

-- The names of an extension need USAGE on its schema, except in definitions that another role has made.
CREATE SCHEMA locked; CREATE EXTENSION hstore SCHEMA locked; CREATE EXTENSION fuzzystrmatch SCHEMA locked;
CREATE TABLE note (body text CHECK (locked.soundex(body) <> 'Z000'), tags locked.hstore DEFAULT 'a=>1');
CREATE VIEW sound AS SELECT locked.soundex(body), tags OPERATOR(locked.->) 'a' AS a FROM note;
CREATE ROLE guest; GRANT ALL ON note, sound TO guest; ALTER TABLE note OWNER TO guest; GRANT CREATE ON SCHEMA public TO guest; SET ROLE guest
----
CREATE SCHEMA
CREATE EXTENSION
CREATE EXTENSION
CREATE TABLE
CREATE VIEW
CREATE ROLE
GRANT
ALTER TABLE
GRANT
SET

INSERT INTO note VALUES ('Ann') RETURNING tags['a']; SELECT * FROM sound
----
tags
1
INSERT 0 1
soundex | a
A500 | 1
SELECT 1

SELECT locked.soundex('Ann')
----
ERROR 42501: permission denied for schema locked

SELECT * FROM note, locked.skeys(tags)
----
ERROR 42501: permission denied for schema locked

SELECT tools.set_limit(0.5)
----
ERROR 42501: permission denied for schema tools

CREATE INDEX ON note USING gin (body tools.gin_trgm_ops)
----
ERROR 42501: permission denied for schema tools

-- differs: PostgreSQL does not find a bare name in such a schema.
SELECT soundex('Ann')
----
ERROR 42501: permission denied for schema locked
---- PostgreSQL
ERROR 42883

-- differs: as above.
SELECT tags -> 'a' FROM note
----
ERROR 42501: permission denied for schema locked
---- PostgreSQL
ERROR 42883

-- differs: as above.
SELECT NULL::hstore
----
ERROR 42501: permission denied for schema locked
---- PostgreSQL
ERROR 42704

RESET ROLE; GRANT USAGE ON SCHEMA locked TO guest; SET ROLE guest; SELECT locked.soundex('Ann'); RESET ROLE
----
RESET
GRANT
SET
soundex
A500
SELECT 1
RESET

-- The name of an extension is no schema.
SELECT fuzzystrmatch.soundex('Ann')
----
ERROR 3F000: schema "fuzzystrmatch" does not exist
POSITION: 8

SELECT "ltree.nlevel"('a.b')
----
ERROR 42883: function ltree.nlevel(unknown) does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- Each kind of stored SQL depends on the extensions that it names.
DROP TABLE note CASCADE
----
NOTICE: drop cascades to view sound
DROP TABLE

CREATE TABLE word (w text); CREATE POLICY sounds ON word USING (locked.soundex(w) = 'A500');
CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER sounds BEFORE INSERT ON word FOR EACH ROW WHEN (locked.soundex(NEW.w) = 'A500') EXECUTE FUNCTION pass();
CREATE TABLE by_sound (w text) PARTITION BY LIST (locked.soundex(w));
CREATE FUNCTION in_body(w text) RETURNS text RETURN locked.soundex(w);
CREATE FUNCTION in_default(w text DEFAULT locked.soundex('a')) RETURNS text RETURN w
----
CREATE TABLE
CREATE POLICY
CREATE FUNCTION
CREATE TRIGGER
CREATE TABLE
CREATE FUNCTION
CREATE FUNCTION

DROP EXTENSION fuzzystrmatch CASCADE
----
NOTICE: drop cascades to 5 other objects
DROP EXTENSION

INSERT INTO word VALUES ('Ann');
SELECT to_regclass('by_sound'), (SELECT count(*) FROM pg_policy), (SELECT count(*) FROM pg_proc WHERE proname IN ('in_body', 'in_default'))
----
INSERT 0 1
to_regclass | count | count
NULL | 0 | 0
SELECT 1

-- A body that is shown off the extensions' path names their schema, keeps its precedence, and can be read again.
CREATE SCHEMA bodies; SET search_path = public, tools;
CREATE FUNCTION bodies.alike(a text, b citext) RETURNS text RETURN concat((a || 'x') % 'wordx', b != 'WORD', 1 - similarity(a, a) + (a <-> CAST(a AS text)) * 2)
----
CREATE SCHEMA
SET
CREATE FUNCTION

-- differs: the body is shown as it was written
SET search_path = ''; SELECT pg_get_function_sqlbody('bodies.alike'::regproc)
----
SET
pg_get_function_sqlbody
RETURN concat((((a || 'x')) OPERATOR(tools.%) ('wordx')), ((b) OPERATOR(public.<>) ('WORD')), 1 - tools.similarity(a, a) + (((a) OPERATOR(tools.<->) (CAST(a AS text)))) * 2)
SELECT 1
---- PostgreSQL
SET
pg_get_function_sqlbody  [25]
RETURN concat(((a || 'x'::text) OPERATOR(tools.%) 'wordx'::text), (b OPERATOR(public.<>) 'WORD'::public.citext), (((1)::double precision - tools.similarity(a, a)) + ((a OPERATOR(tools.<->) a) * (2)::double precision)))
SELECT 1

DO $$BEGIN EXECUTE pg_get_functiondef('bodies.alike'::regproc); END$$; SET search_path = public, tools; SELECT bodies.alike('word', 'word')
----
DO
SET
alike
tf0
SELECT 1

-- IN, LIKE, BETWEEN and ANY have no place for a schema, and become operators. The same text comes back from a second dump.
CREATE FUNCTION bodies.tests(t text, c citext) RETURNS bool[] BEGIN ATOMIC
  SELECT ARRAY[c IN ('WORD', 'x'), c NOT IN (SELECT 'WORD'::citext), c LIKE 'W!ORD' ESCAPE '!', c NOT SIMILAR TO 'W%',
    c BETWEEN SYMMETRIC 'X' AND 'W', c = ANY ('{WORD}'), t % ANY (ARRAY['words']), t IN ('WORD', 'x'), c IN (u, 'WORD'),
    'WORD' IN (c, t)]
  FROM (VALUES ('x')) v (u);
END;
CREATE VIEW bodies.extremes AS SELECT max(c), public.min(c) FROM (VALUES ('a'::citext), ('B')) v (c)
----
CREATE FUNCTION
CREATE VIEW

-- differs: the body is shown as it was written
SET search_path = ''; SELECT pg_get_function_sqlbody('bodies.tests'::regproc)
----
SET
pg_get_function_sqlbody
BEGIN ATOMIC
 SELECT ARRAY[((c) OPERATOR(public.=) ANY (ARRAY[('WORD'), ('x')]::public.citext[])), ((c) OPERATOR(public.<>) ALL (SELECT 'WORD'::public.citext)), ((c) ILIKE ('W!ORD') ESCAPE ('!')), ((c) OPERATOR(public.!~) pg_catalog.similar_to_escape(('W%'))),
    ((c) OPERATOR(public.>=) ('X') AND (c) OPERATOR(public.<=) ('W') OR (c) OPERATOR(public.<=) ('X') AND (c) OPERATOR(public.>=) ('W')), ((c) OPERATOR(public.=) ANY ('{WORD}')), ((t) OPERATOR(tools.%) ANY (ARRAY['words'])), t IN ('WORD', 'x'), ((c) = (v.u)::text OR (c) OPERATOR(public.=) ('WORD')::public.citext),
    'WORD' IN (c, t)]
  FROM (VALUES ('x')) v (u);
END
SELECT 1
---- PostgreSQL
SET
pg_get_function_sqlbody  [25]
BEGIN ATOMIC
 SELECT ARRAY[(tests.c OPERATOR(public.=) ANY (ARRAY['WORD'::public.citext, 'x'::public.citext])), (NOT (tests.c OPERATOR(public.=) ANY ( SELECT 'WORD'::public.citext AS citext))), (tests.c OPERATOR(public.~~) like_escape('W!ORD'::text, '!'::text)), (tests.c OPERATOR(public.!~) similar_to_escape('W%'::text)), (((tests.c OPERATOR(public.>=) 'X'::public.citext) AND (tests.c OPERATOR(public.<=) 'W'::public.citext)) OR ((tests.c OPERATOR(public.>=) 'W'::public.citext) AND (tests.c OPERATOR(public.<=) 'X'::public.citext))), (tests.c OPERATOR(public.=) ANY ('{WORD}'::public.citext[])), (tests.t OPERATOR(tools.%) ANY (ARRAY['words'::text])), (tests.t = ANY (ARRAY['WORD'::text, 'x'::text])), (((tests.c)::text = v.u) OR (tests.c OPERATOR(public.=) 'WORD'::public.citext)), ('WORD'::text = ANY (ARRAY[(tests.c)::text, tests.t]))] AS "array"
    FROM ( VALUES ('x'::text)) v(u);
END
SELECT 1

DO $$DECLARE shown text := pg_get_functiondef('bodies.tests'::regproc);
BEGIN EXECUTE shown; ASSERT shown = pg_get_functiondef('bodies.tests'::regproc); END$$;
SET pg_trgm.similarity_threshold = 0.3;
SELECT bodies.tests('word', 'word'), *, pg_get_viewdef('bodies.extremes') ~ 'public.max.*public.min' AS named FROM bodies.extremes;
SET search_path = public, tools
----
DO
SET
tests | max | min | named
{t,f,t,f,t,t,t,f,t,f} | B | a | t
SELECT 1
SET

-- A user's function of the same name does not hide the extension's aggregate.
CREATE FUNCTION public.max(bool) RETURNS bool RETURN $1;
SELECT public.max(c), public.max(true) FROM (VALUES ('a'::citext), ('B')) v (c);
DROP FUNCTION public.max(bool)
----
CREATE FUNCTION
max | max
B | t
SELECT 1
DROP FUNCTION

-- differs: the functions of extensions have no rights of their own
REVOKE EXECUTE ON FUNCTION similarity(text, text) FROM PUBLIC
----
ERROR 0A000: function similarity is part of extension "pg_trgm", and cannot be changed
POSITION: 28
HINT: Every role with USAGE on the extension's schema may call it. DROP EXTENSION removes it.
---- PostgreSQL
REVOKE

-- differs: the functions of extensions have no comments
COMMENT ON FUNCTION similarity IS 'near'
----
ERROR 0A000: function similarity is part of extension "pg_trgm", and cannot be changed
POSITION: 21
HINT: Every role with USAGE on the extension's schema may call it. DROP EXTENSION removes it.
---- PostgreSQL
COMMENT

DROP FUNCTION IF EXISTS similarity(date)
----
NOTICE: function similarity(date) does not exist, skipping
DROP FUNCTION

-- Definitions keep their extension's functions when another schema takes the old name, with a function of its own.
CREATE TABLE bodies.spelled (a text CHECK (tools.similarity(a, 'x') < 1), b real DEFAULT tools.similarity('a', 'b'),
  c text CHECK (similarity(c, 'x') < 1), d citext CHECK (d LIKE 'A#%%' ESCAPE '#' AND a OPERATOR(tools.<->) 'x' > 0));
CREATE VIEW bodies.near AS SELECT a OPERATOR(tools.<->) 'x' AS far, tools.show_trgm(a) FROM (SELECT 'a'::text AS a) v, tools.similarity(a, a) s;
CREATE FUNCTION bodies.far(a text) RETURNS real RETURN (a OPERATOR(tools.<->) 'x') + tools.similarity(a, 'x');
ALTER SCHEMA tools RENAME TO "Kit"; CREATE SCHEMA tools; SET search_path = tools, "Kit", public;
CREATE FUNCTION tools.similarity(text, text) RETURNS real IMMUTABLE RETURN 0;
ALTER TABLE bodies.spelled ALTER a TYPE varchar, ALTER c TYPE varchar
----
CREATE TABLE
CREATE VIEW
CREATE FUNCTION
ALTER SCHEMA
CREATE SCHEMA
SET
CREATE FUNCTION
ALTER TABLE

INSERT INTO bodies.spelled (c) VALUES ('x')
----
ERROR 23514: new row for relation "spelled" violates check constraint "spelled_c_check"
DETAIL: Failing row contains (null, 0, x, null).

INSERT INTO bodies.spelled (a, d) VALUES ('x', 'a%')
----
ERROR 23514: new row for relation "spelled" violates check constraint "spelled_a_check"
DETAIL: Failing row contains (x, 0, null, a%).

SET search_path = '';
SELECT conname, pg_get_constraintdef(oid) ~ '"Kit".similarity|(ILIKE|OPERATOR\(public.~~\)).*"Kit".<->' AS named
FROM pg_constraint WHERE conrelid = 'bodies.spelled'::regclass AND contype = 'c' ORDER BY 1;
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'bodies.spelled'::regclass;
SELECT pg_get_viewdef('bodies.near');
SELECT pg_get_function_sqlbody('bodies.far'::regproc) ~ '"Kit".<->.*"Kit".similarity' AS named
----
SET
conname | named
spelled_a_check | t
spelled_c_check | t
spelled_check | t
SELECT 3
pg_get_expr
"Kit".similarity('a'::text, 'b'::text)
SELECT 1
pg_get_viewdef
 SELECT (v.a OPERATOR("Kit".<->) 'x'::text) AS far,
    "Kit".show_trgm(v.a) AS show_trgm
   FROM ( SELECT 'a'::text AS a) v,
    LATERAL "Kit".similarity(v.a, v.a) s(s);
SELECT 1
named
t
SELECT 1

-- An alias is no call.
CREATE VIEW bodies.aliased AS WITH a AS (SELECT 1), similarity(n) AS (SELECT 2) SELECT n FROM similarity;
DO $$BEGIN EXECUTE 'CREATE OR REPLACE VIEW bodies.aliased AS ' || pg_get_viewdef('bodies.aliased'); END$$
----
CREATE VIEW
DO

-- A new type gives a check its own operators, not those that a dump shows.
CREATE TABLE bodies.retyped (c public.citext CHECK (c IN ('A', 'B') AND c SIMILAR TO '%'));
ALTER TABLE bodies.retyped ALTER c TYPE text
----
CREATE TABLE
ALTER TABLE

-- differs: PostgreSQL lets the overload take over
CREATE TABLE bodies.taken (c text CHECK ("Kit".show_trgm(c) <> '{}'));
CREATE FUNCTION "Kit".show_trgm(int) RETURNS text[] IMMUTABLE RETURN ARRAY['taken'];
ALTER TABLE bodies.taken ALTER c TYPE int USING 1
----
CREATE TABLE
CREATE FUNCTION
ERROR 42725: function "show_trgm" would replace that of an extension in a check constraint or index
POSITION: 188
HINT: Drop the constraint or index, and add it again afterwards.
---- PostgreSQL
CREATE TABLE
CREATE FUNCTION
ALTER TABLE

-- A check keeps the function of citext beside a user's of that name, and a trigger's condition names the schema too.
SET search_path = public;
CREATE TABLE bodies.searched (c citext, n int, CHECK (strpos(c, 'B'::citext) > n));
CREATE FUNCTION strpos(date, date) RETURNS int IMMUTABLE RETURN 0;
ALTER TABLE bodies.searched ALTER n TYPE bigint;
CREATE FUNCTION bodies.pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN new; END';
CREATE TRIGGER pass BEFORE INSERT ON bodies.searched FOR EACH ROW WHEN (new.c SIMILAR TO 'b%') EXECUTE FUNCTION bodies.pass();
SET search_path = '';
SELECT pg_get_constraintdef(c.oid) ~ 'public.strpos' AS in_check, pg_get_triggerdef(t.oid) ~ 'OPERATOR.public.~' AS in_trigger
FROM pg_constraint c, pg_trigger t WHERE conname = 'searched_check' AND tgname = 'pass'
----
SET
CREATE TABLE
CREATE FUNCTION
ALTER TABLE
CREATE FUNCTION
CREATE TRIGGER
SET
in_check | in_trigger
t | t
SELECT 1
