-- differs: Quorate knows libc's names of locales whether they are installed or not.
-- then on PostgreSQL: CREATE TABLE word (id serial PRIMARY KEY, de text COLLATE "de-x-icu", sv varchar(9) COLLATE "sv-x-icu", plain text); INSERT INTO word (de, sv, plain) SELECT w, w, w FROM unnest('{Äpfel,apfel,Zebra,birne}'::text[]) w
CREATE TABLE word (id serial PRIMARY KEY, de text COLLATE "de-x-icu", sv varchar(9) COLLATE "sv_SE.utf8", plain text); INSERT INTO word (de, sv, plain) SELECT w, w, w FROM unnest('{Äpfel,apfel,Zebra,birne}'::text[]) w
----
CREATE TABLE
INSERT 0 4
---- PostgreSQL
ERROR 42704

SELECT array_agg(de ORDER BY de), array_agg(sv ORDER BY sv), array_agg(plain ORDER BY plain), array_agg(plain ORDER BY plain COLLATE "en-x-icu" DESC), max(de), max(sv) FROM word
----
array_agg | array_agg | array_agg | array_agg | max | max
{apfel,Äpfel,birne,Zebra} | {apfel,birne,Zebra,Äpfel} | {Zebra,apfel,birne,Äpfel} | {Zebra,birne,Äpfel,apfel} | Zebra | Äpfel
SELECT 1

SELECT x, x < 'b', x > ANY ('{B}'), rank() OVER (ORDER BY x) FROM (SELECT de || '!' AS x FROM word) s ORDER BY x
----
x | ?column? | ?column? | rank
apfel! | t | f | 1
Äpfel! | t | f | 2
birne! | f | t | 3
Zebra! | f | t | 4
SELECT 4

SELECT de < sv FROM word
----
ERROR 42P22: could not determine which collation to use for string comparison
POSITION: 8
HINT: Use the COLLATE clause to set the collation explicitly.

SELECT 1 COLLATE "de-x-icu"
----
ERROR 42804: collations are not supported by type integer
POSITION: 18

SELECT 'a' COLLATE "xx"
----
ERROR 42704: collation "xx" for encoding "UTF8" does not exist
POSITION: 20

-- An index in a collation serves its order, its ranges and equality, but no prefix.
CREATE INDEX ON word (de); CREATE INDEX ON word (plain COLLATE "sv-x-icu" DESC)
----
CREATE INDEX
CREATE INDEX

EXPLAIN (COSTS OFF) SELECT de FROM word WHERE de > 'b' ORDER BY de
----
QUERY PLAN
Index Scan using word_de_idx on word
  Index Cond: (de > sort_key('b'::text, '14266'::oid))
EXPLAIN

SELECT array(SELECT de FROM word WHERE de > 'b' ORDER BY de), array(SELECT id FROM word WHERE de = 'apfel'), array(SELECT de FROM word WHERE de LIKE 'Ä%'), array(SELECT plain FROM word ORDER BY plain COLLATE "sv-x-icu" LIMIT 2), array(SELECT plain FROM word WHERE plain > 'b' ORDER BY plain)
----
array | array | array | array | array
{birne,Zebra} | {2} | {Äpfel} | {apfel,birne} | {birne,Äpfel}
SELECT 1

ALTER TABLE word ALTER de TYPE text COLLATE "C"; SELECT de FROM word WHERE de > 'b' ORDER BY de
----
ALTER TABLE
de
birne
Äpfel
SELECT 2

-- differs: Follows from the difference above.
SELECT column_name, collation_name FROM information_schema.columns WHERE table_name = 'word'
----
column_name | collation_name
id | NULL
de | C
sv | sv_SE.utf8
plain | NULL
SELECT 4
---- PostgreSQL
column_name | collation_name  [19, 19]
de | C
id | \N
plain | \N
sv | sv-x-icu
SELECT 4

-- Quorate only: PostgreSQL's answer depends on the locales that are installed.
CREATE DATABASE english LOCALE 'en_US.UTF-8' TEMPLATE template0
----
CREATE DATABASE

-- Quorate only: PostgreSQL's answer depends on the locales that are installed.
SELECT datcollate, datctype FROM pg_database WHERE datname = 'english'
----
datcollate | datctype
en_US.UTF-8 | en_US.UTF-8
SELECT 1

CREATE DATABASE lost LOCALE 'xx_YY'
----
ERROR 42809: invalid locale name: "xx_YY"

-- The collation of arguments reaches into routines, and out of functions that return rows.
CREATE TABLE book (title text COLLATE "en-x-icu", tags text[] COLLATE "en-x-icu", shelf char(3) COLLATE "en-x-icu");
INSERT INTO book VALUES ('apple Zoo', '{art,Zen}', 'a'), ('Bee', '{Birds}', 'B');
CREATE FUNCTION inlined(a text, b text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT least(a, b)';
CREATE FUNCTION queried(a text) RETURNS SETOF text LANGUAGE sql AS $$ SELECT w FROM (VALUES (a), ('Az')) v (w) ORDER BY w LIMIT 1 $$;
CREATE FUNCTION declared(a text) RETURNS bool LANGUAGE plpgsql AS $$ DECLARE b text := 'a'; c text := 'B'; BEGIN RETURN b < c; END $$;
SELECT inlined(title, 'Mango'), inlined(title COLLATE "C", 'Mango'), queried(title), declared(title), declared('x') FROM book ORDER BY title;
SELECT q FROM book, queried(title) q ORDER BY q;
SELECT tag FROM book, unnest(tags) tag ORDER BY tag;
SELECT a FROM book, unnest(tags, '{1}'::int[]) u (a, b) ORDER BY a;
SELECT regexp_split_to_table(title, ' ') FROM book ORDER BY 1;
SELECT l FROM book, lower(title) x, concat(title) l ORDER BY l;
SELECT min(tags), max(tags), octet_length(max(shelf)), max(greatest(tags, '{b}')) FROM book
----
CREATE TABLE
INSERT 0 2
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
inlined | inlined | queried | declared | declared
apple Zoo | Mango | apple Zoo | t | f
Bee | Bee | Az | t | f
SELECT 2
q
apple Zoo
Az
SELECT 2
tag
art
Birds
Zen
SELECT 3
a
art
Birds
Zen
SELECT 3
regexp_split_to_table
apple
Bee
Zoo
SELECT 3
l
apple Zoo
Bee
SELECT 2
min | max | octet_length | max
{art,Zen} | {Birds} | 3 | {Birds}
SELECT 1

-- Rows are ordered in the collations of their fields.
SELECT title FROM book b ORDER BY b;
SELECT title FROM book ORDER BY (1, (title, 2)) DESC;
SELECT a.title, a < b FROM book a LEFT JOIN book b ON a.title = 'apple Zoo' AND b.title = 'Bee' ORDER BY b NULLS FIRST
----
title
apple Zoo
Bee
SELECT 2
title
Bee
apple Zoo
SELECT 2
title | ?column?
Bee | NULL
apple Zoo | t
SELECT 2

-- A variable that is declared with a collation keeps it.
CREATE FUNCTION bytewise(a text) RETURNS bool LANGUAGE plpgsql AS $$ DECLARE b text COLLATE "C" := a; BEGIN RETURN b < 'B'; END $$;
SELECT bytewise('a' COLLATE "en-x-icu")
----
CREATE FUNCTION
bytewise
f
SELECT 1
