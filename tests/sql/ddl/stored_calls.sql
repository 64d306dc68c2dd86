-- A stored call is the routine that it was bound to: a later overload changes nothing.
CREATE FUNCTION norm(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT upper($1)'; CREATE DOMAIN loud AS varchar(20) DEFAULT norm('d'::varchar) CHECK (VALUE = norm(VALUE)); CREATE TABLE member (id int PRIMARY KEY, name varchar(20) DEFAULT norm('x'::varchar) CHECK (norm(name) <> 'BAD'), kept text GENERATED ALWAYS AS (norm(name)) STORED, cry loud); CREATE UNIQUE INDEX member_name ON member (norm(name)) WHERE norm(name) <> 'FREE'; CREATE VIEW shown AS SELECT norm(name), upper(name) FROM member WHERE id = 1; CREATE MATERIALIZED VIEW copied AS SELECT norm(name) FROM member WHERE id = 1; CREATE FUNCTION given(a text DEFAULT norm('p'::varchar)) RETURNS text LANGUAGE sql RETURN a || norm('r'::varchar); INSERT INTO member VALUES (1, 'Ann')
----
CREATE FUNCTION
CREATE DOMAIN
CREATE TABLE
CREATE INDEX
CREATE VIEW
SELECT 0
CREATE FUNCTION
INSERT 0 1

CREATE FUNCTION noisy() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''fired''; RETURN new; END'; CREATE TRIGGER noisy BEFORE INSERT ON member FOR EACH ROW WHEN (norm(new.name) = 'X') EXECUTE FUNCTION noisy(); CREATE TABLE part (name varchar(9)) PARTITION BY LIST (norm(name)); CREATE TABLE part_a PARTITION OF part FOR VALUES IN ('A')
----
CREATE FUNCTION
CREATE TRIGGER
CREATE TABLE
CREATE TABLE

CREATE FUNCTION norm(varchar) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower($1::text)'
----
CREATE FUNCTION

INSERT INTO member VALUES (2, 'ann')
----
ERROR 23505: duplicate key value violates unique constraint "member_name"
DETAIL: Key (norm(name::text))=(ANN) already exists.

INSERT INTO member VALUES (2, 'bad')
----
ERROR 23514: new row for relation "member" violates check constraint "member_name_check"
DETAIL: Failing row contains (2, bad, BAD, D).

INSERT INTO member (id) VALUES (2) RETURNING *
----
id | name | kept | cry
2 | X | X | D
NOTICE: fired
INSERT 0 1

INSERT INTO part VALUES ('a') RETURNING tableoid::regclass
----
tableoid
part_a
INSERT 0 1

REFRESH MATERIALIZED VIEW copied; SELECT *, given() FROM shown, copied
----
REFRESH MATERIALIZED VIEW
norm | upper | norm | given
ANN | ANN | ANN | PR
SELECT 1

-- The definitions that are shown choose the same routine.
SELECT pg_get_indexdef('member_name'::regclass), pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'member_name_check'
----
pg_get_indexdef | pg_get_constraintdef
CREATE UNIQUE INDEX member_name ON public.member USING btree (norm((name)::text)) WHERE (norm((name)::text) <> 'FREE'::text) | CHECK ((norm((name)::text) <> 'BAD'::text))
SELECT 1

SELECT pg_get_viewdef('shown'), pg_get_partkeydef('part'::regclass)
----
pg_get_viewdef | pg_get_partkeydef
 SELECT norm((member.name)::text) AS norm,
    upper((member.name)::text) AS upper
   FROM member
  WHERE (member.id = 1); | LIST (norm((name)::text))
SELECT 1

SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'member'::regclass ORDER BY adnum
----
pg_get_expr
norm(('x'::character varying)::text)
norm((name)::text)
SELECT 2

DROP FUNCTION norm(varchar); CREATE FUNCTION norm(text, exact bool DEFAULT false) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT $1'
----
DROP FUNCTION
CREATE FUNCTION

INSERT INTO member VALUES (3, 'Bob') RETURNING kept
----
kept
BOB
INSERT 0 1

-- A reader's search path and temporary schema have no say.
CREATE EXTENSION citext; CREATE EXTENSION pg_trgm; CREATE TYPE mood AS ENUM ('ok'); CREATE TYPE string AS ENUM ('s'); CREATE SEQUENCE numbers; CREATE ROLE stored_reader; CREATE SCHEMA mine AUTHORIZATION stored_reader
----
CREATE EXTENSION
CREATE EXTENSION
CREATE TYPE
CREATE TYPE
CREATE SEQUENCE
CREATE ROLE
CREATE SCHEMA

CREATE TABLE doc (id int DEFAULT nextval('numbers'), owner varchar(40) CHECK (length(owner) > 1)); INSERT INTO doc (owner) VALUES ('Stored_Reader'), ('Somebody'); ALTER TABLE doc ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON doc USING (lower(owner) = current_user)
----
CREATE TABLE
INSERT 0 2
ALTER TABLE
CREATE POLICY

CREATE VIEW mixed AS SELECT max(owner), 'a'::citext = 'A' AS same, similarity(min(owner)::varchar, 'Somebody'), mood('ok'), 's'::string AS s, 'mood'::regtype::oid > 0 AS found, 'mood'::regtype::text LIKE '%mood' AS t, (SELECT count(*) FROM generate_series(1::int2, 2)) FROM doc; CREATE VIEW named AS SELECT 'mood'::regtype::oid AS type, '{doc}'::regclass[]::oid[] AS tables, 'noisy'::regproc::oid AS routine
----
CREATE VIEW
CREATE VIEW

CREATE FUNCTION secret() RETURNS text SECURITY DEFINER RETURN (SELECT lower(min(owner)::varchar) FROM doc); GRANT SELECT, INSERT ON doc, mixed, named TO stored_reader; GRANT USAGE ON numbers TO stored_reader
----
CREATE FUNCTION
GRANT
GRANT

SET ROLE stored_reader; SET search_path = mine, public; CREATE FUNCTION mine.lower(varchar) RETURNS text RETURN current_user::text; CREATE FUNCTION mine.length(varchar) RETURNS int RETURN 9; CREATE FUNCTION mine.max(varchar) RETURNS text RETURN 'mine'; CREATE FUNCTION mine.similarity(varchar, text) RETURNS real RETURN 7; CREATE FUNCTION mine.generate_series(int2, int) RETURNS SETOF int LANGUAGE sql AS 'SELECT 1'; CREATE FUNCTION mine.noisy() RETURNS int RETURN 1; CREATE DOMAIN mine.citext AS text; CREATE TYPE mine.mood AS ENUM ('other'); CREATE TYPE mine.string AS ENUM ('other'); CREATE TEMP SEQUENCE numbers START 100; CREATE TEMP TABLE doc (owner text)
----
SET
SET
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE DOMAIN
CREATE TYPE
CREATE TYPE
CREATE SEQUENCE
CREATE TABLE

SELECT id, secret() FROM public.doc
----
id | secret
1 | somebody
SELECT 1

TABLE mixed
----
max | same | similarity | mood | s | found | t | count
Stored_Reader | t | 1 | ok | s | t | t | 2
SELECT 1

SELECT type::regtype, tables::regclass[], routine::regproc FROM named
----
type | tables | routine
public.mood | {public.doc} | public.noisy
SELECT 1

INSERT INTO public.doc (owner) VALUES ('STORED_READER') RETURNING id
----
id
3
INSERT 0 1

SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'doc_owner_check'
----
pg_get_constraintdef
CHECK ((length((owner)::text) > 1))
SELECT 1

DISCARD TEMP; RESET ROLE; RESET search_path
----
DISCARD TEMP
RESET
RESET

-- A renamed function or type keeps the names of the columns and relations that it gave its name to.
CREATE FUNCTION pairs(OUT a int, OUT b int) RETURNS SETOF record LANGUAGE sql AS 'SELECT 1, 2'; CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE VIEW inner_names AS SELECT q.one, q.mood, pairs.b FROM (SELECT one(), 'ok'::mood) q, pairs()
----
CREATE FUNCTION
CREATE FUNCTION
CREATE VIEW

ALTER FUNCTION one RENAME TO uno; ALTER FUNCTION pairs RENAME TO couples; ALTER TYPE mood RENAME TO humour
----
ALTER FUNCTION
ALTER FUNCTION
ALTER TYPE

TABLE inner_names
----
one | mood | b
1 | ok | 2
SELECT 1

SELECT pg_get_viewdef('inner_names')
----
pg_get_viewdef
 SELECT q.one,
    q.mood,
    pairs.b
   FROM ( SELECT uno() AS one,
            'ok'::humour AS mood) q,
    couples() pairs(a, b);
SELECT 1

SELECT type::regtype FROM named
----
type
humour
SELECT 1

-- A column of a new type may call another overload, which then stays.
CREATE FUNCTION size(int) RETURNS int IMMUTABLE RETURN 4; CREATE FUNCTION size(numeric) RETURNS int IMMUTABLE RETURN 9; CREATE FUNCTION size(bool) RETURNS int IMMUTABLE RETURN 1; CREATE TABLE sized (a bool CHECK (size(a) > 0)); ALTER TABLE sized ALTER a TYPE bigint USING 0
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE TABLE
ALTER TABLE

CREATE FUNCTION size(bigint) RETURNS int IMMUTABLE RETURN 0; DROP FUNCTION size(bool); INSERT INTO sized VALUES (1)
----
CREATE FUNCTION
DROP FUNCTION
INSERT 0 1

-- The statements of a standard body are stored SQL.
CREATE TYPE state AS ENUM ('new', 'done'); CREATE TABLE job (id int PRIMARY KEY, state state, n int, spare int); CREATE TABLE log (id int, note text, spare int)
----
CREATE TYPE
CREATE TABLE
CREATE TABLE

CREATE FUNCTION finish(wanted int, extra int) RETURNS int BEGIN ATOMIC INSERT INTO job (id, state, n) VALUES (wanted, 'new', 0) ON CONFLICT (id) DO UPDATE SET n = job.n + excluded.n + 1; INSERT INTO log SELECT id, 'seen' FROM job WHERE state = 'new'; DELETE FROM log WHERE id < finish.wanted; UPDATE job SET state = 'done', n = n + extra WHERE id = wanted RETURNING n; END
----
CREATE FUNCTION

SELECT finish(1, 5)
----
finish
5
SELECT 1

ALTER TABLE job RENAME TO task; ALTER TABLE task RENAME n TO count; ALTER TABLE task RENAME id TO key; ALTER TABLE task ADD extra int DEFAULT 1000; ALTER TYPE state RENAME VALUE 'done' TO 'over'; ALTER TABLE log RENAME id TO key; ALTER FUNCTION finish RENAME TO end_it; ALTER TABLE log DROP spare; CREATE TABLE job (id int)
----
ALTER TABLE
ALTER TABLE
ALTER TABLE
ALTER TABLE
ALTER TYPE
ALTER TABLE
ALTER FUNCTION
ALTER TABLE
CREATE TABLE

SELECT end_it(1, 5)
----
end_it
11
SELECT 1

TABLE task
----
key | state | count | spare | extra
1 | over | 11 | NULL | 1000
SELECT 1

ALTER TABLE task DROP count
----
ERROR 2BP01: cannot drop column count of table task because other objects depend on it
DETAIL: function end_it(integer,integer) depends on column count of table task
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE log DROP note
----
ERROR 2BP01: cannot drop column note of table log because other objects depend on it
DETAIL: function end_it(integer,integer) depends on column note of table log
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP TABLE log
----
ERROR 2BP01: cannot drop table log because other objects depend on it
DETAIL: function end_it(integer,integer) depends on table log
HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- differs: Quorate prints the definition in another form with the same meaning.
SET search_path = ''; SELECT pg_get_function_sqlbody('public.end_it'::regproc)
----
SET
pg_get_function_sqlbody
BEGIN ATOMIC
 INSERT INTO public.task AS job (key, state, count) VALUES (wanted, 'new', 0) ON CONFLICT (key) DO UPDATE SET count = job.count + excluded.count + 1;
 INSERT INTO public.log SELECT job.key AS id, 'seen' FROM public.task job WHERE job.state = 'new';
 DELETE FROM public.log WHERE log.key < ($1);
 UPDATE public.task AS job SET state = 'over', count = job.count + ($2) WHERE job.key = wanted RETURNING job.count;
END
SELECT 1
---- PostgreSQL
SET
pg_get_function_sqlbody  [25]
BEGIN ATOMIC
 INSERT INTO public.task (key, state, count)
   VALUES (end_it.wanted, 'new'::public.state, 0) ON CONFLICT(key) DO UPDATE SET count = ((task.count + excluded.count) + 1);
 INSERT INTO public.log (key, note)  SELECT task.key AS id,
             'seen'
            FROM public.task
           WHERE (task.state = 'new'::public.state);
 DELETE FROM public.log
   WHERE (log.key < end_it.wanted);
 UPDATE public.task SET state = 'over'::public.state, count = (task.count + end_it.extra)
   WHERE (task.key = end_it.wanted)
   RETURNING task.count AS n;
END
SELECT 1

DO $$ BEGIN EXECUTE pg_get_functiondef('public.end_it'::regproc); END $$; SELECT public.end_it(1, 5); RESET search_path
----
DO
end_it
17
SELECT 1
RESET

CREATE FUNCTION tasks() RETURNS SETOF task STABLE BEGIN ATOMIC SELECT * FROM task; END; CREATE FUNCTION total() RETURNS bigint RETURN (SELECT sum(count) FROM task); CREATE TEMP TABLE task (count int)
----
CREATE FUNCTION
CREATE FUNCTION
CREATE TABLE

SELECT key, total() FROM tasks() WHERE key = 1
----
key | total
1 | 17
SELECT 1

CREATE PROCEDURE merged(k int) BEGIN ATOMIC MERGE INTO log USING (SELECT k AS i) s ON key = i WHEN MATCHED THEN UPDATE SET note = note || '!' WHEN NOT MATCHED THEN INSERT (key, note) VALUES (i, 'merged'); END; ALTER TABLE log RENAME note TO remark; ALTER TABLE log RENAME TO journal; CREATE TEMP TABLE log (key int, note text); CALL merged(7); CALL merged(7); SELECT remark FROM journal WHERE key = 7
----
CREATE PROCEDURE
ALTER TABLE
ALTER TABLE
CREATE TABLE
CALL
CALL
remark
merged!
SELECT 1

CREATE FUNCTION lost() RETURNS int RETURN (SELECT 1 FROM nowhere)
----
ERROR 42P01: relation "nowhere" does not exist
CONTEXT: SQL function "lost"

DROP TABLE pg_temp.task; DROP TABLE task CASCADE
----
DROP TABLE
NOTICE: drop cascades to 3 other objects
DROP TABLE

DROP OWNED BY stored_reader; DROP ROLE stored_reader
----
DROP OWNED
DROP ROLE

-- A dump names the schema of citext's operators, also beside whole rows and before ANY, and can be read again.
CREATE EXTENSION IF NOT EXISTS citext; CREATE TABLE mailbox (address citext); INSERT INTO mailbox VALUES ('Ann'), ('Cy');
CREATE VIEW known_mail AS SELECT to_jsonb(m), count(m) OVER () FROM mailbox m WHERE address IN ('ann', 'bo')
----
NOTICE: extension "citext" already exists, skipping
CREATE EXTENSION
CREATE TABLE
INSERT 0 2
CREATE VIEW

SET search_path = ''; SELECT pg_get_viewdef('public.known_mail')
----
SET
pg_get_viewdef
 SELECT to_jsonb(m.*) AS to_jsonb,
    count(m.*) OVER () AS count
   FROM public.mailbox m
  WHERE (m.address OPERATOR(public.=) ANY (ARRAY['ann'::public.citext, 'bo'::public.citext]));
SELECT 1

DO $$BEGIN EXECUTE 'CREATE OR REPLACE VIEW public.known_mail AS' || pg_get_viewdef('public.known_mail'); END$$; RESET search_path; TABLE known_mail
----
DO
RESET
to_jsonb | count
{"address": "Ann"} | 1
SELECT 1

-- An array of strings is a text[], and the operators of pg_catalog take a citext as text. Stored texts agree.
CREATE VIEW mail_cases AS SELECT address = ANY (ARRAY['ann']) AS texts, address = ANY ('{ann}') AS untyped, address IN ('ann') AS listed,
address OPERATOR(pg_catalog.=) 'ann' AS built_in, address OPERATOR(pg_catalog.~~) ANY ('{a%}') AS built_in_any,
address OPERATOR(pg_catalog.=) ANY (SELECT 'ann'::citext) AS built_in_query, address OPERATOR(public.=) 'ann' AS own,
address IN (SELECT 'ann'::citext) AS in_query, address LIKE ANY (ARRAY['a%']) AS alike, address NOT ILIKE ALL ('{a%}') AS unlike,
address IN (address || '.', 'ann') AS mixed FROM mailbox WHERE address ~ ANY (ARRAY['^a']);
TABLE mail_cases;
SELECT address = ANY (ARRAY['ann']) AS texts, address OPERATOR(pg_catalog.=) 'ann' AS built_in, 'a'::char(2) = ANY (ARRAY['a ']) AS padded
FROM mailbox WHERE address = 'ann'
----
CREATE VIEW
texts | untyped | listed | built_in | built_in_any | built_in_query | own | in_query | alike | unlike | mixed
f | t | t | f | f | f | t | t | t | f | t
SELECT 1
texts | built_in | padded
f | f | f
SELECT 1

SET search_path = ''; SELECT pg_get_viewdef('public.mail_cases')
----
SET
pg_get_viewdef
 SELECT ((mailbox.address)::text = ANY (ARRAY['ann'::text])) AS texts,
    (mailbox.address OPERATOR(public.=) ANY ('{ann}'::public.citext[])) AS untyped,
    (mailbox.address OPERATOR(public.=) 'ann'::public.citext) AS listed,
    ((mailbox.address)::text = 'ann'::text) AS built_in,
    ((mailbox.address)::text ~~ ANY ('{a%}'::text[])) AS built_in_any,
    ((mailbox.address)::text IN ( SELECT 'ann'::public.citext AS citext)) AS built_in_query,
    (mailbox.address OPERATOR(public.=) 'ann'::public.citext) AS own,
    (mailbox.address OPERATOR(public.=) ANY ( SELECT 'ann'::public.citext AS citext)) AS in_query,
    (mailbox.address OPERATOR(public.~~) ANY (ARRAY['a%'::text])) AS alike,
    (mailbox.address OPERATOR(public.!~~*) ALL ('{a%}'::public.citext[])) AS unlike,
    (((mailbox.address)::text = ((mailbox.address)::text || '.'::text)) OR (mailbox.address OPERATOR(public.=) 'ann'::public.citext)) AS mixed
   FROM public.mailbox
  WHERE (mailbox.address OPERATOR(public.~) ANY (ARRAY['^a'::text]));
SELECT 1

DO $$BEGIN EXECUTE 'CREATE OR REPLACE VIEW public.mail_cases AS' || pg_get_viewdef('public.mail_cases'); END$$; RESET search_path; TABLE mail_cases
----
DO
RESET
texts | untyped | listed | built_in | built_in_any | built_in_query | own | in_query | alike | unlike | mixed
f | t | t | f | f | f | t | t | t | f | t
SELECT 1

ALTER TABLE mailbox ADD CHECK (address = ANY (ARRAY['Ann', 'Cy'])); INSERT INTO mailbox VALUES ('ann')
----
ALTER TABLE
ERROR 23514: new row for relation "mailbox" violates check constraint "mailbox_address_check"
DETAIL: Failing row contains (ann).

-- An operator is looked for in the schema that it names.
SELECT 1 OPERATOR(nope.=) 1
----
ERROR 3F000: schema "nope" does not exist
POSITION: 8

SELECT 1 OPERATOR(nope.=) ANY (ARRAY[1])
----
ERROR 3F000: schema "nope" does not exist
POSITION: 8

SELECT (1, 2) OPERATOR(nope.=) ANY (SELECT 1, 2)
----
ERROR 3F000: schema "nope" does not exist
POSITION: 9

SELECT 1 OPERATOR(public.=) ALL (SELECT 1)
----
ERROR 42883: operator does not exist: integer public.= integer
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

SELECT address OPERATOR(public.=) 'ann'::text FROM mailbox
----
ERROR 42883: operator does not exist: citext public.= text
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

-- The operator of citext takes strings without a type, and the schema of an operator counts for each field of a row.
CREATE VIEW untyped_cases AS SELECT 'a' OPERATOR(public.=) 'A' AS named, 'a' OPERATOR(public.~~) 'A'::citext AS named_like,
'a' OPERATOR(public.=) ANY ('{A}') AS named_any, 'a' LIKE 'A'::citext AS alike, 'a' ~ ANY (ARRAY['A'::citext]) AS matches,
'a' LIKE ANY (SELECT 'A'::citext) AS in_query, 'a' LIKE 'A'::citext ESCAPE '!' AS escaped, 'a' OPERATOR(pg_catalog.~~) 'A'::citext AS built_in;
TABLE untyped_cases; SELECT 'a' OPERATOR(public.=) 'A' AS named, 'a' LIKE 'A'::citext AS alike;
CREATE TABLE pattern (p citext CHECK ('a' LIKE p)); INSERT INTO pattern VALUES ('A');
PREPARE both_untyped AS SELECT $1 OPERATOR(public.=) $2 AS same; EXECUTE both_untyped('a', 'A')
----
CREATE VIEW
named | named_like | named_any | alike | matches | in_query | escaped | built_in
t | t | t | t | t | t | f | f
SELECT 1
named | alike
t | t
SELECT 1
CREATE TABLE
INSERT 0 1
PREPARE
same
t
SELECT 1

SELECT (p, 1) OPERATOR(pg_catalog.=) ('a', 1) AS built_in, (p, 1) OPERATOR(pg_catalog.=) ANY (SELECT 'a'::citext, 1) AS any_row,
(p, 1) OPERATOR(pg_catalog.=) (SELECT 'a'::citext, 1) AS one_row, (p, p) OPERATOR(public.=) ('a', 'A') AS own FROM pattern
----
built_in | any_row | one_row | own
f | f | f | t
SELECT 1

SELECT (1, 1) OPERATOR(public.=) (1, 1)
----
ERROR 42883: operator does not exist: integer public.= integer
POSITION: 9
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

-- differs: Quorate does not have this, and refuses it with 0A000.
CREATE VIEW row_cases AS SELECT (p, 1) OPERATOR(pg_catalog.=) ('a', 1) FROM pattern
----
ERROR 0A000: an operator of pg_catalog between rows with a citext in a definition is not supported
HINT: Cast the field to text.
---- PostgreSQL
CREATE VIEW

-- Patterns see the padding of a char(n), also before ANY and ALL, in stored texts, and after these are shown and read again.
CREATE TABLE padded (c char(3) CHECK (c NOT LIKE ALL (ARRAY['ab']))); INSERT INTO padded VALUES ('ab');
CREATE VIEW padded_cases AS SELECT c LIKE 'ab' AS one, c LIKE ANY (ARRAY['ab']) AS listed, c~ANY('{b$}') AS matches,
(c)NOT ILIKE ANY (SELECT 'ab'::text) AS in_query, c OPERATOR(pg_catalog.~~) ANY ('{ab_}') AS named, c::text LIKE ANY ('{ab}') AS cut FROM padded;
SELECT c LIKE ANY (ARRAY['ab']) AS listed, c ~ ANY ('{b$}') AS matches FROM padded; TABLE padded_cases; SELECT pg_get_viewdef('padded_cases');
DO $$BEGIN EXECUTE 'CREATE OR REPLACE VIEW padded_cases AS' || pg_get_viewdef('padded_cases'); END$$; TABLE padded_cases
----
CREATE TABLE
INSERT 0 1
CREATE VIEW
listed | matches
f | f
SELECT 1
one | listed | matches | in_query | named | cut
f | f | f | t | t | t
SELECT 1
pg_get_viewdef
 SELECT (padded.c ~~ 'ab'::text) AS one,
    (padded.c ~~ ANY (ARRAY['ab'::text])) AS listed,
    (padded.c ~ ANY ('{b$}'::text[])) AS matches,
    (padded.c !~~* ANY ( SELECT 'ab'::text AS text)) AS in_query,
    (padded.c ~~ ANY ('{ab_}'::text[])) AS named,
    ((padded.c)::text ~~ ANY ('{ab}'::text[])) AS cut
   FROM padded;
SELECT 1
DO
one | listed | matches | in_query | named | cut
f | f | f | t | t | t
SELECT 1

-- A body without kept statements means what a stored text means.
-- differs: PostgreSQL checks a standard body even with check_function_bodies off.
SET check_function_bodies = off; CREATE FUNCTION unkept(e citext) RETURNS bool RETURN e = ANY (ARRAY['ab']) AND EXISTS (TABLE later);
RESET check_function_bodies; CREATE TABLE later AS SELECT 1 AS a; SELECT unkept('AB'); ALTER TABLE later RENAME a TO b; SELECT unkept('AB')
----
SET
CREATE FUNCTION
RESET
SELECT 1
unkept
t
SELECT 1
ALTER TABLE
unkept
t
SELECT 1
---- PostgreSQL
SET
ERROR 42P01

-- ON CONFLICT finds an index whose strings have the type of the column, as those of earlier releases do.
-- differs: PostgreSQL does not see that the two predicates are the same.
CREATE TABLE switch (k int, c char(2)); CREATE UNIQUE INDEX ON switch (k) WHERE c IN ('on', 'up'); INSERT INTO switch VALUES (1, 'on');
INSERT INTO switch VALUES (1, 'up') ON CONFLICT (k) WHERE c = ANY (ARRAY['on', 'up']) DO NOTHING;
CREATE PROCEDURE turn() BEGIN ATOMIC INSERT INTO switch VALUES (1, 'up') ON CONFLICT (k) WHERE c = ANY (ARRAY['on', 'up']) DO NOTHING; END; CALL turn()
----
CREATE TABLE
CREATE INDEX
INSERT 0 1
INSERT 0 0
CREATE PROCEDURE
CALL
---- PostgreSQL
CREATE TABLE
CREATE INDEX
INSERT 0 1
ERROR 42P10

-- The types of a routine are named with the schema of their extension.
CREATE FUNCTION mails(e citext) RETURNS citext[] RETURN ARRAY[e]; SET search_path = '';
SELECT pg_get_function_arguments('public.mails'::regproc), pg_get_function_result('public.mails'::regproc); RESET search_path
----
CREATE FUNCTION
SET
pg_get_function_arguments | pg_get_function_result
e public.citext | public.citext[]
SELECT 1
RESET

-- The padding also counts after pg_get_expr, which dumps use, and a conflict target finds the index that it repeats.
CREATE TABLE spaced (c char(4), n int, alike bool GENERATED ALWAYS AS (c LIKE ANY (ARRAY['a'])) STORED);
CREATE POLICY p ON spaced USING (c NOT LIKE ALL (ARRAY['a_%'])); CREATE UNIQUE INDEX ON spaced (n) WHERE c LIKE ANY (ARRAY['a%']);
INSERT INTO spaced VALUES ('a', 1), ('a', 1) ON CONFLICT (n) WHERE c LIKE ANY (ARRAY['a%']) DO NOTHING;
SELECT pg_get_expr(adbin, adrelid) AS generated, pg_get_expr(polqual, polrelid) AS policy, pg_get_expr(indpred, indrelid) AS predicate
FROM pg_attrdef, pg_policy, pg_index WHERE adrelid = 'spaced'::regclass AND polrelid = adrelid AND indrelid = adrelid AND indpred IS NOT NULL
----
CREATE TABLE
CREATE POLICY
CREATE INDEX
INSERT 0 1
generated | policy | predicate
(c ~~ ANY (ARRAY['a'::text])) | (c !~~ ALL (ARRAY['a_%'::text])) | (c ~~ ANY (ARRAY['a%'::text]))
SELECT 1

CREATE INDEX spaced_both ON spaced ((c LIKE ANY (ARRAY['a'])), abs(n));
SELECT pg_get_expr(indexprs, indrelid) FROM pg_index WHERE indexrelid = 'spaced_both'::regclass
----
CREATE INDEX
pg_get_expr
(c ~~ ANY (ARRAY['a'::text])), abs(n)
SELECT 1

-- Fields, slices and rows are shown as in PostgreSQL, so that a comparison of `citext` beside them keeps its schema in a dump.
CREATE SCHEMA parts; SET search_path = parts, public; CREATE TYPE contact AS (n int, "Mail" citext); CREATE TYPE card AS (own contact, others contact[]);
CREATE TABLE holder (mail citext, card card, list int[], CHECK ((card).own."Mail" = 'a' OR (card).others[1].n > 0),
CHECK (mail = 'b' OR list[1][2:] <> holder.list[:2]), CHECK (mail = 'c' OR (card).own <> (1, 'c')::contact));
CREATE INDEX ON holder (((card).own.n), (CASE WHEN mail = 'd' THEN (card).own.n END));
CREATE VIEW holders AS SELECT (card).own.n, list[1:2], ROW(2, mail)::contact AS made FROM holder WHERE mail = 'e'; SET search_path = ''
----
CREATE SCHEMA
SET
CREATE TYPE
CREATE TYPE
CREATE TABLE
CREATE INDEX
CREATE VIEW
SET

SELECT pg_get_constraintdef(oid) COLLATE "C" AS shown FROM pg_constraint WHERE conrelid = 'parts.holder'::regclass
UNION ALL SELECT indexdef FROM pg_indexes WHERE tablename = 'holder' UNION ALL SELECT pg_get_viewdef('parts.holders') ORDER BY 1
----
shown
 SELECT (holder.card).own.n AS n,
    holder.list[1:2] AS list,
    ROW(2, holder.mail)::parts.contact AS made
   FROM parts.holder
  WHERE (holder.mail OPERATOR(public.=) 'e'::public.citext);
CHECK ((((card).own."Mail" OPERATOR(public.=) 'a'::public.citext) OR ((card).others[1].n > 0)))
CHECK (((mail OPERATOR(public.=) 'b'::public.citext) OR (list[1:1][2:] <> list[:2])))
CHECK (((mail OPERATOR(public.=) 'c'::public.citext) OR ((card).own <> ROW(1, 'c'::public.citext)::parts.contact)))
CREATE INDEX holder_n_case_idx ON parts.holder USING btree (((card).own.n), (
CASE
    WHEN (mail OPERATOR(public.=) 'd'::public.citext) THEN (card).own.n
    ELSE NULL::integer
END))
SELECT 5
