-- Users' routines beside the functions of extensions, and the schemas of both.
CREATE SCHEMA early; CREATE SCHEMA late; CREATE SCHEMA kit; SET search_path = early, kit, late;
CREATE FUNCTION kit.show_trgm(text) RETURNS int RETURN 1
----
CREATE SCHEMA
CREATE SCHEMA
CREATE SCHEMA
SET
CREATE FUNCTION

-- A signature exists once in a schema, whichever comes first.
CREATE EXTENSION pg_trgm SCHEMA kit
----
ERROR 42723: function "show_trgm" already exists with same argument types

DROP FUNCTION kit.show_trgm(text); CREATE EXTENSION pg_trgm SCHEMA kit; CREATE EXTENSION citext SCHEMA kit; CREATE EXTENSION hstore SCHEMA kit;
CREATE EXTENSION ltree SCHEMA kit; CREATE TABLE t (a text, v varchar, c citext, h hstore, l ltree); INSERT INTO t VALUES ('a', 'a', 'a', 'k=>1', 'x.y')
----
DROP FUNCTION
CREATE EXTENSION
CREATE EXTENSION
CREATE EXTENSION
CREATE EXTENSION
CREATE TABLE
INSERT 0 1

CREATE FUNCTION kit.similarity(text, text) RETURNS real RETURN -1
----
ERROR 42723: function "similarity" already exists with same argument types

CREATE PROCEDURE kit.set_limit(real) LANGUAGE sql AS ''
----
ERROR 42723: function "set_limit" already exists with same argument types

CREATE FUNCTION kit.strpos(citext, citext) RETURNS int RETURN -1
----
ERROR 42723: function "strpos" already exists with same argument types

CREATE FUNCTION kit.regexp_match(citext, citext, text) RETURNS int RETURN -1
----
ERROR 42723: function "regexp_match" already exists with same argument types

CREATE FUNCTION first(citext, citext) RETURNS citext RETURN $1; CREATE AGGREGATE kit.max(citext) (sfunc = first, stype = citext)
----
CREATE FUNCTION
ERROR 42723: function "max" already exists with same argument types

-- differs: a procedure is refused as a duplicate
CREATE OR REPLACE PROCEDURE kit.set_limit(real) LANGUAGE sql AS ''
----
ERROR 42723: function "set_limit" already exists with same argument types
---- PostgreSQL
ERROR 42809

-- Only a superuser may replace one.
BEGIN; CREATE OR REPLACE FUNCTION kit.similarity(text, text) RETURNS real RETURN -1; SELECT similarity(a, a), kit.similarity(a, a) FROM t
----
BEGIN
CREATE FUNCTION
similarity | similarity
-1 | -1
SELECT 1

ROLLBACK; BEGIN; CREATE ROLE overloader; GRANT ALL ON SCHEMA kit TO overloader; SET LOCAL ROLE overloader;
CREATE OR REPLACE FUNCTION kit.similarity(text, text) RETURNS real RETURN -1
----
ROLLBACK
BEGIN
CREATE ROLE
GRANT
SET
ERROR 42501: must be superuser to replace a function of an extension

ROLLBACK; CREATE FUNCTION late.similarity(text, text) RETURNS real RETURN -1; CREATE FUNCTION kit.other(text, text) RETURNS real RETURN -1
----
ROLLBACK
CREATE FUNCTION
CREATE FUNCTION

ALTER FUNCTION late.similarity(text, text) SET SCHEMA kit
----
ERROR 42723: function similarity(text,text) already exists in schema "kit"

ALTER FUNCTION kit.other RENAME TO similarity
----
ERROR 42723: function kit.similarity(text,text) already exists in schema "kit"

-- The path decides between identical signatures.
CREATE FUNCTION late.strpos(citext, citext) RETURNS int RETURN -1; CREATE FUNCTION late.set_limit(real) RETURNS real RETURN -1;
CREATE VIEW own AS SELECT late.similarity(a, a) FROM t;
SELECT similarity(a, a), similarity(v, 'a'), late.similarity(a, a), strpos(c, 'A'::citext), set_limit(0.5) FROM t;
SELECT pg_get_viewdef('own') ~ 'late.similarity' AS named; DROP VIEW own
----
CREATE FUNCTION
CREATE FUNCTION
CREATE VIEW
similarity | similarity | similarity | strpos | set_limit
1 | 1 | -1 | 1 | 0.5
SELECT 1
named
t
SELECT 1
DROP VIEW

BEGIN; SET LOCAL search_path = late, kit, early; SELECT similarity(a, a), kit.similarity(a, a), strpos(c, 'A'::citext) FROM t;
SET LOCAL search_path = late, early; SELECT similarity(a, a) FROM t; COMMIT; DROP FUNCTION late.similarity(text, text)
----
BEGIN
SET
similarity | similarity | strpos
-1 | 1 | -1
SELECT 1
SET
similarity
-1
SELECT 1
COMMIT
DROP FUNCTION

-- The types decide between all others, in the extension's schema and in an earlier one.
CREATE FUNCTION kit.similarity(anyelement, anyelement) RETURNS real LANGUAGE sql AS 'SELECT -1';
CREATE FUNCTION early.similarity(bpchar, bpchar) RETURNS real RETURN -2;
CREATE FUNCTION kit.similarity(VARIADIC text[]) RETURNS real RETURN -3;
CREATE FUNCTION kit.word_similarity(varchar, varchar) RETURNS real IMMUTABLE RETURN -4;
SELECT similarity(a, a), kit.similarity(a, a), similarity(v, v), similarity('a', 'a'), similarity(1, 1), similarity(a::char, a::char),
  similarity(a, a, a), word_similarity(a, a), word_similarity('a', 'a'), word_similarity(v, v), word_similarity(v, 'a') FROM t;
SELECT * FROM similarity('a', 'a')
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
similarity | similarity | similarity | similarity | similarity | similarity | similarity | word_similarity | word_similarity | word_similarity | word_similarity
1 | 1 | 1 | 1 | -1 | -2 | -3 | 1 | 1 | -4 | -4
SELECT 1
similarity
1
SELECT 1

-- A literal has the type of the other argument, unless a candidate takes a string.
CREATE FUNCTION kit.ltree_isparent(ltree, float8) RETURNS bool RETURN NULL::bool; SELECT ltree_isparent(l, 'x.y.z') FROM t;
CREATE VIEW laid_out AS SELECT ltree_isparent(l, 'x.y.z') FROM t;
CREATE FUNCTION written(l ltree, c citext) RETURNS text RETURN concat(ltree_isparent(l, 'x.y.z'), strpos(c, 'A'), regexp_match(c, 'A'));
CREATE FUNCTION kit.ltree_isparent(ltree, text) RETURNS bool RETURN false; SELECT ltree_isparent(l, 'x.y.z') FROM t
----
CREATE FUNCTION
ltree_isparent
t
SELECT 1
CREATE VIEW
CREATE FUNCTION
CREATE FUNCTION
ltree_isparent
f
SELECT 1

-- Definitions that are older than an overload keep the extension's function through a dump.
CREATE FUNCTION kit.strpos(citext, text) RETURNS int RETURN -1; CREATE FUNCTION kit.regexp_match(citext, text) RETURNS text[] RETURN ARRAY['own'];
SET search_path = '';
DO $$BEGIN EXECUTE pg_get_functiondef('early.written'::regproc); EXECUTE 'CREATE OR REPLACE VIEW early.laid_out AS ' || pg_get_viewdef('early.laid_out'); END$$;
SET search_path = early, kit, late; SELECT written(l, c), laid_out.* FROM t, laid_out; DROP FUNCTION kit.regexp_match(citext, text)
----
CREATE FUNCTION
CREATE FUNCTION
SET
DO
SET
written | ltree_isparent
t1{a} | t
SELECT 1
DROP FUNCTION

CREATE FUNCTION early.strict_word_similarity(text, varchar) RETURNS real RETURN -1; SELECT strict_word_similarity(a, v), strict_word_similarity(v, a) FROM t
----
CREATE FUNCTION
strict_word_similarity | strict_word_similarity
-1 | 1
SELECT 1

CREATE FUNCTION kit.show_trgm(text, int DEFAULT 0) RETURNS int RETURN -1; SELECT show_trgm('a')
----
CREATE FUNCTION
ERROR 42725: function show_trgm(unknown) is not unique
POSITION: 82
HINT: Could not choose a best candidate function. You might need to add explicit type casts.

-- differs: a dump calls a later overload in the extension's schema that takes exactly the types of the arguments
CREATE VIEW exact AS SELECT similarity_dist(v, v) FROM t; CREATE FUNCTION kit.similarity_dist(varchar, varchar) RETURNS real RETURN -1;
SELECT * FROM exact; DO $$BEGIN EXECUTE 'CREATE OR REPLACE VIEW exact AS ' || pg_get_viewdef('exact'); END$$; SELECT * FROM exact
----
CREATE VIEW
CREATE FUNCTION
similarity_dist
0
SELECT 1
DO
similarity_dist
-1
SELECT 1
---- PostgreSQL
CREATE VIEW
CREATE FUNCTION
similarity_dist  [700]
0
SELECT 1
DO
similarity_dist  [700]
0
SELECT 1

-- A definition that is older than the extension keeps the user's function.
CREATE FUNCTION late.soundex(varchar) RETURNS text IMMUTABLE RETURN 'own'; CREATE VIEW sound AS SELECT soundex(a) FROM t;
CREATE EXTENSION fuzzystrmatch SCHEMA kit;
DO $$BEGIN EXECUTE 'CREATE OR REPLACE VIEW sound AS ' || pg_get_viewdef('sound'); END$$; SELECT soundex(a), sound.* FROM t, sound
----
CREATE FUNCTION
CREATE VIEW
CREATE EXTENSION
DO
soundex | soundex
A000 | own
SELECT 1

-- The functions that search a citext are found in its schema.
SELECT kit.regexp_match(c, 'A'::citext), kit.regexp_match('a', 'A'), kit.regexp_match(c, 'A', 'c'), kit.regexp_replace(c, 'A', 'b'),
  kit.regexp_replace('aa', 'A', 'b', 'g'), kit.regexp_split_to_array('bab', 'A'), kit.regexp_matches(c, 'A'), kit.regexp_split_to_table('bab', 'A'),
  kit.strpos(c, 'A'::citext), kit.replace(c, 'A', 'b'), kit.split_part('bac', 'A', 2), kit.translate(c, 'A', 'b') FROM t;
SELECT * FROM kit.regexp_matches('a', 'A'), kit.regexp_match('a', 'A')
----
regexp_match | regexp_match | regexp_match | regexp_replace | regexp_replace | regexp_split_to_array | regexp_matches | regexp_split_to_table | strpos | replace | split_part | translate
{a} | {a} | NULL | b | bb | {b,b} | {a} | b | 1 | b | c | b
{a} | {a} | NULL | b | bb | {b,b} | NULL | b | 1 | b | c | b
SELECT 2
regexp_matches | regexp_match
{a} | {a}
SELECT 1

SELECT kit.regexp_match(a, 'A') FROM t
----
ERROR 42883: function kit.regexp_match(text, unknown) does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

SELECT late.regexp_match(c, 'A') FROM t
----
ERROR 42883: function late.regexp_match(citext, unknown) does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- Each way to write the schema follows its renaming.
CREATE VIEW searched AS SELECT kit.regexp_match('a', 'A'), m FROM kit.regexp_matches('a', 'A') m;
CREATE FUNCTION prefixed(h hstore) RETURNS text[] RETURN (OPERATOR(kit.%%) h) || (%% h);
CREATE FUNCTION paired(c citext) RETURNS bool[] RETURN ARRAY[(c, c) OPERATOR(kit.=) ('A', 'A'), ROW('B', c) OPERATOR(kit.>) (SELECT c, c)];
CREATE FUNCTION sorted() RETURNS text RETURN (SELECT array_agg(c ORDER BY c USING OPERATOR(kit.>))::text
  FROM (SELECT c FROM (VALUES ('a'::citext), ('B'), ('c')) v (c) ORDER BY c::citext USING OPERATOR(kit.<) NULLS LAST LIMIT 2) s);
ALTER SCHEMA kit RENAME TO "Tools"; SET search_path = ''
----
CREATE VIEW
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
ALTER SCHEMA
SET

DO $$DECLARE name regproc; shown text; BEGIN
  FOREACH name IN ARRAY '{early.prefixed,early.paired,early.sorted,early.written}'::regproc[] LOOP
    shown := pg_get_functiondef(name); ASSERT shown !~ 'kit', shown;
    EXECUTE shown; ASSERT shown = pg_get_functiondef(name), shown;
  END LOOP;
  EXECUTE 'CREATE OR REPLACE VIEW early.searched AS ' || pg_get_viewdef('early.searched');
END$$;
SELECT early.prefixed(h), early.paired(c), early.sorted(), searched.* FROM early.t, early.searched
----
DO
prefixed | paired | sorted | regexp_match | m
{k,1,k,1} | {t,t} | {B,a} | {a} | {a}
SELECT 1

-- Quorate only: the bodies are shown as they were written.
SELECT pg_get_function_sqlbody(oid) FROM pg_proc WHERE proname IN ('prefixed', 'paired', 'sorted', 'written') ORDER BY proname;
SELECT pg_get_viewdef('early.searched')
----
pg_get_function_sqlbody
RETURN ARRAY[(c, c) OPERATOR("Tools".=) ('A', 'A'), ROW('B'::"Tools".citext, c) OPERATOR("Tools".>) (SELECT c, c)]
RETURN (OPERATOR("Tools".%%) h) || (OPERATOR("Tools".%%) h)
RETURN (SELECT array_agg(s.c ORDER BY s.c DESC)::text
  FROM (SELECT v.c FROM (VALUES ('a'::"Tools".citext), ('B'), ('c')) v (c) ORDER BY v.c::"Tools".citext ASC NULLS LAST LIMIT 2) s)
RETURN concat("Tools".ltree_isparent(l, ('x.y.z')::"Tools".ltree), "Tools".strpos(c, ('A')::"Tools".citext), "Tools".regexp_match(c, ('A')::"Tools".citext))
SELECT 4
pg_get_viewdef
 SELECT "Tools".regexp_match('a'::"Tools".citext, 'A'), m.m FROM "Tools".regexp_matches('a'::"Tools".citext, 'A') m;
SELECT 1
