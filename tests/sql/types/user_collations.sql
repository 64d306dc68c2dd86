CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
----
CREATE COLLATION

CREATE COLLATION ci (locale = 'C')
----
ERROR 42710: collation "ci" already exists

CREATE COLLATION IF NOT EXISTS ci (locale = 'C')
----
NOTICE: collation "ci" already exists, skipping
CREATE COLLATION

CREATE SCHEMA tools
----
CREATE SCHEMA

CREATE COLLATION tools.plain (provider = icu, locale = '@colStrength=primary', deterministic = false)
----
CREATE COLLATION

CREATE COLLATION numbers (provider = 'icu', locale = 'en-u-kn-true')
----
CREATE COLLATION

CREATE COLLATION phone (provider = icu, locale = 'de@collation=phonebook')
----
CREATE COLLATION

CREATE COLLATION capitals (provider = icu, locale = 'en-u-kf-upper')
----
CREATE COLLATION

CREATE COLLATION loose (provider = icu, locale = 'und-u-ka-shifted-ks-level1-kc', deterministic = off)
----
CREATE COLLATION

CREATE COLLATION bytes (lc_collate = "C", lc_ctype = 'POSIX')
----
CREATE COLLATION

CREATE COLLATION swedish FROM "sv-x-icu"
----
CREATE COLLATION

CREATE COLLATION ci2 FROM ci
----
CREATE COLLATION

CREATE COLLATION bad FROM "default"
----
ERROR 42P17: collation "default" cannot be copied

CREATE COLLATION bad FROM missing
----
ERROR 42704: collation "missing" for encoding "UTF8" does not exist
POSITION: 27

CREATE COLLATION bad (provider = icu)
----
ERROR 42P17: parameter "locale" must be specified

CREATE COLLATION bad (lc_collate = 'C')
----
ERROR 42P17: parameter "lc_ctype" must be specified

CREATE COLLATION bad (locale = 'C', lc_ctype = 'C')
----
ERROR 42601: conflicting or redundant options

CREATE COLLATION bad (locale = 'C', deterministic = false)
----
ERROR 0A000: a collation of libc must be deterministic
HINT: Use provider = icu.

CREATE COLLATION bad (locale = 'nowhere')
----
ERROR 22023: could not create locale "nowhere"
HINT: Write it like en_US.UTF-8, or use provider = icu.

CREATE COLLATION bad (provider = other, locale = 'C')
----
ERROR 42P17: unrecognized collation provider: other

CREATE COLLATION bad (colour = 'red')
----
ERROR 42601: collation attribute "colour" not recognized

SELECT collname, collnamespace::regnamespace, collprovider, collisdeterministic, collencoding, collcollate, collctype, colliculocale, pg_collation_is_visible(oid) FROM pg_collation WHERE oid >= 16384 ORDER BY 1
----
collname | collnamespace | collprovider | collisdeterministic | collencoding | collcollate | collctype | colliculocale | pg_collation_is_visible
bytes | public | c | t | 6 | C | POSIX | NULL | t
capitals | public | i | t | -1 | NULL | NULL | en-u-kf-upper | t
ci | public | i | f | -1 | NULL | NULL | und-u-ks-level2 | t
ci2 | public | i | f | -1 | NULL | NULL | und-u-ks-level2 | t
loose | public | i | f | -1 | NULL | NULL | und-u-ka-shifted-ks-level1-kc | t
numbers | public | i | t | -1 | NULL | NULL | en-u-kn-true | t
phone | public | i | t | -1 | NULL | NULL | de@collation=phonebook | t
plain | tools | i | f | -1 | NULL | NULL | @colStrength=primary | f
swedish | public | i | t | -1 | NULL | NULL | sv | t
SELECT 9

SELECT array_agg(w ORDER BY w COLLATE numbers), array_agg(w ORDER BY w COLLATE phone), array_agg(w ORDER BY w COLLATE capitals), array_agg(w ORDER BY w COLLATE swedish), array_agg(w ORDER BY w COLLATE bytes) FROM unnest('{a10,a9,A9,äz,af,z}'::text[]) w
----
array_agg | array_agg | array_agg | array_agg | array_agg
{a9,A9,a10,af,äz,z} | {a10,a9,A9,äz,af,z} | {a10,A9,a9,af,äz,z} | {a10,a9,A9,af,z,äz} | {A9,a10,a9,af,z,äz}
SELECT 1

SELECT 'a' = 'A' COLLATE ci, 'a' = 'á' COLLATE ci, 'a' = 'Á' COLLATE tools.plain, 'a-b' = 'á b' COLLATE loose, 'a' = 'A' COLLATE loose, 'a01' = 'a1' COLLATE numbers, U&'\00E4' = U&'a\0308' COLLATE ci, '' = U&'\200B' COLLATE ci, 'a ' = 'A' COLLATE ci, 'a'::char(3) = 'A'::char(2) COLLATE ci
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column?
t | f | t | t | f | f | t | t | f | t
SELECT 1

SELECT 1 COLLATE bytes
----
ERROR 42804: collations are not supported by type integer
POSITION: 18

SELECT 'a' COLLATE plain
----
ERROR 42704: collation "plain" for encoding "UTF8" does not exist
POSITION: 20

-- Equality in expressions, joins, groups, windows and set operations.
CREATE TABLE word (id int PRIMARY KEY, w text COLLATE ci, plain text, other varchar(9) COLLATE swedish, list text[] COLLATE ci)
----
CREATE TABLE

INSERT INTO word VALUES (1, 'ABC', 'abc', 'x', '{A,b}'), (2, 'abc', 'ABC', 'x', '{a,B}'), (3, 'Def', 'DEF', 'x', '{c}'), (4, NULL, NULL, NULL, NULL), (5, 'ghi', 'x', 'x', '{C,NULL}')
----
INSERT 0 5

SELECT id, w = 'aBc', w <> 'aBc', w <= 'aBc', w IN ('DEF', 'x'), w NOT IN ('DEF', 'GHI'), w = ANY ('{DEF,x}'), w <> ALL (ARRAY['DEF']), w IS DISTINCT FROM 'DEF', nullif(w, 'DEF'), CASE w WHEN 'DEF' THEN 1 END, w || 'x' = 'DEFX', w COLLATE "C" = 'abc', w = plain, w BETWEEN 'DEF' AND 'def' FROM word ORDER BY id
----
id | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | nullif | case | ?column? | ?column? | ?column? | ?column?
1 | t | f | t | f | t | f | t | t | ABC | NULL | f | f | t | f
2 | t | f | t | f | t | f | t | t | abc | NULL | f | t | t | f
3 | f | t | f | t | f | t | f | f | NULL | 1 | t | f | t | t
4 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | t | NULL | NULL | NULL | NULL | NULL | NULL
5 | f | t | f | f | f | f | t | t | ghi | NULL | f | f | f | f
SELECT 5

SELECT id, list = '{a,b}', list @> '{C}', list && '{B}', list <@ '{A,B}', 'B' = ANY (list), array_position(list, 'B'), (w, 1) = ('DEF', 1), (w, 1) IN (('DEF', 1), ('x', 2)), ROW(w) IS DISTINCT FROM ROW('DEF'::text) FROM word ORDER BY id
----
id | ?column? | ?column? | ?column? | ?column? | ?column? | array_position | ?column? | ?column? | ?column?
1 | t | f | t | t | t | 2 | f | f | t
2 | t | f | t | t | t | 2 | f | f | t
3 | f | t | f | f | f | NULL | t | t | f
4 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | t
5 | f | t | f | f | NULL | NULL | f | f | t
SELECT 5

SELECT id FROM word WHERE w = other
----
ERROR 42P22: could not determine which collation to use for string comparison
POSITION: 27
HINT: Use the COLLATE clause to set the collation explicitly.

SELECT id FROM word WHERE w COLLATE ci = plain COLLATE "C"
----
ERROR 42P21: collation mismatch between explicit collations "ci" and "C"
POSITION: 27

SELECT id FROM word WHERE w = 'abc' AND w = 'ABC' AND w COLLATE "C" <> 'abc'
----
id
1
SELECT 1

SELECT a.id, b.id FROM word a JOIN word b USING (w) WHERE a.w = 'abc' ORDER BY 1, 2
----
id | id
1 | 1
1 | 2
2 | 1
2 | 2
SELECT 4

SELECT a.id, b.id FROM word a FULL JOIN word b ON a.w = b.plain ORDER BY 1, 2
----
id | id
1 | 1
1 | 2
2 | 1
2 | 2
3 | 3
4 | NULL
5 | NULL
NULL | 4
NULL | 5
SELECT 9

SELECT id, w IN (SELECT plain FROM word WHERE id = 3), plain NOT IN (SELECT w FROM word WHERE id = 3), EXISTS (SELECT FROM word b WHERE b.w = a.w AND b.id <> a.id), (SELECT count(*) FROM word b WHERE b.w = a.plain), (w, 1) = (SELECT 'DEF', 1) FROM word a ORDER BY id
----
id | ?column? | ?column? | exists | count | ?column?
1 | f | t | t | 2 | f
2 | f | t | t | 2 | f
3 | t | f | f | 1 | t
4 | NULL | NULL | f | 0 | NULL
5 | f | t | f | 0 | f
SELECT 5

SELECT lower(w), count(*), (SELECT count(*) FROM word b WHERE b.plain = a.w) FROM word a GROUP BY w HAVING w <> 'GHI' ORDER BY w
----
lower | count | count
abc | 2 | 2
def | 1 | 1
SELECT 2

SELECT lower(w), lower(list::text), grouping(w, list), count(*) FROM word GROUP BY ROLLUP (w, list) ORDER BY 3, 1, 2
----
lower | lower | grouping | count
abc | {a,b} | 0 | 2
def | {c} | 0 | 1
ghi | {c,null} | 0 | 1
NULL | NULL | 0 | 1
abc | NULL | 1 | 2
def | NULL | 1 | 1
ghi | NULL | 1 | 1
NULL | NULL | 1 | 1
NULL | NULL | 3 | 5
SELECT 9

SELECT count(*) FROM word GROUP BY plain COLLATE ci ORDER BY 1
----
count
1
1
1
2
SELECT 4

SELECT count(*) FROM word GROUP BY w COLLATE "C" ORDER BY 1
----
count
1
1
1
1
1
SELECT 5

SELECT count(*) FROM word GROUP BY w || 'x' ORDER BY 1
----
count
1
1
1
2
SELECT 4

SELECT count(DISTINCT w), count(DISTINCT list), count(DISTINCT (w, 1)), count(DISTINCT w COLLATE "C"), lower(min(w)), max(w), greatest(max(w), 'H'), dense_rank('b') WITHIN GROUP (ORDER BY w) FROM word
----
count | count | count | count | lower | max | greatest | dense_rank
3 | 3 | 4 | 4 | abc | ghi | H | 2
SELECT 1

SELECT lower(w) FROM (SELECT DISTINCT w FROM word ORDER BY w DESC) t
----
lower
NULL
ghi
def
abc
SELECT 4

SELECT count(*) FROM (SELECT DISTINCT ROW(w), other FROM word) t
----
count
4
SELECT 1

SELECT count(*) FROM (SELECT DISTINCT w FROM word) t WHERE w COLLATE "C" IN ('abc', 'ABC')
----
count
1
SELECT 1

SELECT DISTINCT ON (w) id FROM word ORDER BY w, id DESC
----
id
2
3
5
4
SELECT 4

SELECT DISTINCT ON (w) id FROM word ORDER BY w COLLATE "C"
----
ERROR 42P10: SELECT DISTINCT ON expressions must match initial ORDER BY expressions
POSITION: 46

SELECT id FROM word ORDER BY w, id DESC
----
id
2
1
3
5
4
SELECT 5

SELECT count(*) FROM (SELECT id FROM word ORDER BY w FETCH FIRST ROW WITH TIES) t
----
count
2
SELECT 1

SELECT id, count(*) OVER (PARTITION BY w), rank() OVER (ORDER BY w), sum(id) OVER (ORDER BY w) FROM word ORDER BY id
----
id | count | rank | sum
1 | 2 | 1 | 3
2 | 2 | 1 | 3
3 | 1 | 3 | 6
4 | 1 | 5 | 15
5 | 1 | 4 | 11
SELECT 5

SELECT lower(w) FROM (SELECT w FROM word UNION SELECT plain FROM word) t ORDER BY 1
----
lower
abc
def
ghi
x
NULL
SELECT 5

SELECT lower(w) FROM (SELECT w FROM word INTERSECT SELECT plain FROM word) t ORDER BY 1
----
lower
abc
def
NULL
SELECT 3

SELECT w FROM word EXCEPT SELECT plain FROM word
----
w
ghi
SELECT 1

-- differs: Quorate has one SQLSTATE for all conflicts of the collations of columns.
SELECT w FROM word UNION SELECT other FROM word
----
ERROR 42P22: could not determine which collation to use for string comparison
POSITION: 26
HINT: Use the COLLATE clause to set the collation explicitly.
---- PostgreSQL
ERROR 42P21

WITH t AS MATERIALIZED (SELECT w FROM word UNION ALL SELECT 'DEF') SELECT count(*) FROM t WHERE w = 'def'
----
count
2
SELECT 1

SELECT count(*) FROM word, unnest(list) e WHERE e = 'c'
----
count
2
SELECT 1

SELECT count(*) FROM word WHERE list[1] = 'c' AND (word).w <> 'DEF' AND coalesce(w, '') = 'GHI' AND (SELECT w) = 'GHI' AND w::varchar = 'GHI'
----
count
1
SELECT 1

SELECT count(*) FROM word WHERE w LIKE 'a%'
----
ERROR 0A000: nondeterministic collations are not supported for LIKE
POSITION: 33
HINT: Give the strings another collation with COLLATE.

SELECT count(*) FROM word WHERE w ~ 'a'
----
ERROR 0A000: nondeterministic collations are not supported for regular expressions
POSITION: 33
HINT: Give the strings another collation with COLLATE.

SELECT count(*) FROM word WHERE plain ILIKE ANY (list)
----
ERROR 0A000: nondeterministic collations are not supported for LIKE
POSITION: 33
HINT: Give the strings another collation with COLLATE.

SELECT position('a' IN w) FROM word
----
ERROR 0A000: nondeterministic collations are not supported for substring searches
POSITION: 17
HINT: Give the strings another collation with COLLATE.

SELECT replace(w, 'a', 'b') FROM word
----
ERROR 0A000: nondeterministic collations are not supported for substring searches
POSITION: 8
HINT: Give the strings another collation with COLLATE.

SELECT count(*) FROM word WHERE w COLLATE "C" LIKE 'a%'
----
count
1
SELECT 1

-- differs: Quorate refuses this in a nondeterministic collation.
SELECT w FROM word INTERSECT ALL SELECT plain FROM word WHERE false
----
ERROR 0A000: nondeterministic collations are not supported for INTERSECT ALL and EXCEPT ALL
POSITION: 34
HINT: Give the strings another collation with COLLATE.
---- PostgreSQL
w  [25]
SELECT 0

-- differs: Quorate refuses this in a nondeterministic collation.
SELECT cardinality(array_agg(DISTINCT w)) FROM word
----
ERROR 0A000: nondeterministic collations are not supported for DISTINCT in this aggregate
POSITION: 20
HINT: Aggregate the rows of a SELECT DISTINCT.
---- PostgreSQL
cardinality  [23]
4
SELECT 1

-- differs: Quorate refuses this in a nondeterministic collation.
SELECT array_remove(list, 'A') FROM word WHERE id = 2
----
ERROR 0A000: nondeterministic collations are not supported for array_remove
POSITION: 8
HINT: Give the strings another collation with COLLATE.
---- PostgreSQL
array_remove  [1009]
{B}
SELECT 1

-- differs: Quorate refuses this in a nondeterministic collation.
WITH RECURSIVE t AS (SELECT w FROM word WHERE id = 1 UNION SELECT lower(w) FROM t) SELECT * FROM t
----
ERROR 0A000: nondeterministic collations are not supported for a recursive UNION without ALL
POSITION: 60
HINT: Give the strings another collation with COLLATE.
---- PostgreSQL
w  [25]
ABC
SELECT 1

CREATE FUNCTION same(a text, b text) RETURNS bool LANGUAGE sql AS 'SELECT a = b'
----
CREATE FUNCTION

CREATE FUNCTION same_too(a text) RETURNS bool LANGUAGE plpgsql AS $$ DECLARE b text := 'DEF'; BEGIN RETURN a = b; END $$
----
CREATE FUNCTION

SELECT same(w, 'DEF'), same(plain, 'def'), same_too(w), same_too(w COLLATE "C"), same(w COLLATE "C", 'DEF') FROM word WHERE id = 3
----
same | same | same_too | same_too | same
t | f | t | f | f
SELECT 1

-- Indexes, keys and foreign keys.
CREATE UNIQUE INDEX ON word (w)
----
ERROR 23505: could not create unique index "word_w_idx"
DETAIL: Key (w)=(abc) is duplicated.

CREATE INDEX ON word (w text_pattern_ops)
----
ERROR 0A000: nondeterministic collations are not supported for the operator classes of patterns
POSITION: 17
HINT: Give the strings another collation with COLLATE.

CREATE INDEX word_w ON word (w DESC)
----
CREATE INDEX

CREATE INDEX word_plain ON word USING hash (plain COLLATE tools.plain)
----
CREATE INDEX

SELECT (SELECT count(*) FROM word WHERE w = 'aBC'), (SELECT count(*) FROM word WHERE w COLLATE "C" = 'abc'), (SELECT count(*) FROM word WHERE w IN ('aBC', 'Abc', 'GHI')), (SELECT count(*) FROM word WHERE w > 'abc'), (SELECT count(*) FROM word WHERE plain = 'abc'), (SELECT count(*) FROM word WHERE plain COLLATE tools.plain = 'äbc')
----
count | count | count | count | count | count
2 | 1 | 3 | 2 | 1 | 2
SELECT 1

CREATE TABLE account (name varchar(20) COLLATE ci PRIMARY KEY, mail text UNIQUE COLLATE ci, visits int DEFAULT 0)
----
CREATE TABLE

INSERT INTO account VALUES ('Ann', 'Ann@x'), ('Bob', NULL), ('Cy', NULL)
----
INSERT 0 3

INSERT INTO account VALUES ('ANN', NULL)
----
ERROR 23505: duplicate key value violates unique constraint "account_pkey"
DETAIL: Key (name)=(ANN) already exists.

INSERT INTO account VALUES ('x', 'm'), ('y', 'M')
----
ERROR 23505: duplicate key value violates unique constraint "account_mail_key"
DETAIL: Key (mail)=(M) already exists.

UPDATE account SET mail = 'ANN@X' WHERE name = 'bob'
----
ERROR 23505: duplicate key value violates unique constraint "account_mail_key"
DETAIL: Key (mail)=(ANN@X) already exists.

UPDATE account SET mail = 'ANN@X' WHERE name = 'ann' RETURNING *
----
name | mail | visits
Ann | ANN@X | 0
UPDATE 1

INSERT INTO account VALUES ('aNN'), ('Dee') ON CONFLICT (name) DO UPDATE SET visits = account.visits + 1 RETURNING *
----
name | mail | visits
Ann | ANN@X | 1
Dee | NULL | 0
INSERT 0 2

INSERT INTO account VALUES ('e'), ('E') ON CONFLICT (name) DO UPDATE SET visits = 1
----
ERROR 21000: ON CONFLICT DO UPDATE command cannot affect row a second time
HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

INSERT INTO account VALUES ('e', NULL), ('E', NULL), ('f', 'ann@x') ON CONFLICT DO NOTHING RETURNING name
----
name
e
INSERT 0 1

MERGE INTO account USING (VALUES ('BOB')) v (n) ON name = n WHEN MATCHED THEN UPDATE SET visits = 7 WHEN NOT MATCHED THEN INSERT VALUES (n)
----
MERGE 1

SELECT name, visits, count(*) FROM account GROUP BY name ORDER BY name
----
name | visits | count
Ann | 1 | 1
Bob | 7 | 1
Cy | 0 | 1
Dee | 0 | 1
e | 0 | 1
SELECT 5

CREATE TABLE post (author text COLLATE ci REFERENCES account ON UPDATE CASCADE ON DELETE CASCADE)
----
CREATE TABLE

CREATE INDEX ON post (author)
----
CREATE INDEX

CREATE TABLE badge (owner text PRIMARY KEY REFERENCES account)
----
CREATE TABLE

INSERT INTO post VALUES ('ANN'), ('ann'), ('bob')
----
INSERT 0 3

INSERT INTO post VALUES ('änn')
----
ERROR 23503: insert or update on table "post" violates foreign key constraint "post_author_fkey"
DETAIL: Key (author)=(änn) is not present in table "account".

INSERT INTO badge VALUES ('CY')
----
INSERT 0 1

DELETE FROM account WHERE name = 'cy'
----
ERROR 23503: update or delete on table "account" violates foreign key constraint "badge_owner_fkey" on table "badge"
DETAIL: Key (name)=(Cy) is still referenced from table "badge".

UPDATE account SET name = 'cY' WHERE name = 'cy'
----
UPDATE 1

UPDATE account SET name = 'Anna' WHERE name = 'ann'
----
UPDATE 1

DELETE FROM account WHERE name = 'BOB'
----
DELETE 1

SELECT author, visits FROM post JOIN account ON name = author
----
author | visits
Anna | 1
Anna | 1
SELECT 2

-- Quorate only: PostgreSQL changes the column, and checks its foreign keys again.
ALTER TABLE account ALTER name TYPE varchar(20) COLLATE "C"
----
ERROR 0A000: a change of the nondeterministic collation of a referenced column is not supported
POSITION: 27
HINT: Drop the foreign key, and add it again afterwards.

CREATE TABLE late (a text UNIQUE, b text COLLATE ci, UNIQUE (b) DEFERRABLE INITIALLY DEFERRED)
----
CREATE TABLE

INSERT INTO late VALUES ('a', 'x'), ('A', 'X')
----
ERROR 23505: duplicate key value violates unique constraint "late_b_key"
DETAIL: Key (b)=(x) already exists.

INSERT INTO late VALUES ('a', 'x'), ('A', 'y')
----
INSERT 0 2

ALTER TABLE late ALTER a TYPE text COLLATE ci
----
ERROR 23505: could not create unique index "late_a_key"
DETAIL: Key (a)=(A) is duplicated.

DELETE FROM late WHERE b = 'Y'
----
DELETE 1

ALTER TABLE late ALTER a TYPE text COLLATE ci
----
ALTER TABLE

ALTER TABLE late ADD PRIMARY KEY (a), ADD c text UNIQUE COLLATE ci
----
ALTER TABLE

INSERT INTO late VALUES ('A')
----
ERROR 23505: duplicate key value violates unique constraint "late_a_key"
DETAIL: Key (a)=(A) already exists.

INSERT INTO late VALUES ('b', NULL, 'c'), ('c', NULL, 'C')
----
ERROR 23505: duplicate key value violates unique constraint "late_c_key"
DETAIL: Key (c)=(C) already exists.

CREATE TABLE copied (LIKE account INCLUDING ALL)
----
CREATE TABLE

INSERT INTO copied VALUES ('a'), ('A')
----
ERROR 23505: duplicate key value violates unique constraint "copied_pkey"
DETAIL: Key (name)=(A) already exists.

CREATE TABLE made AS SELECT w FROM word
----
SELECT 5

SELECT count(*) FROM made WHERE w = 'aBc'
----
count
2
SELECT 1

CREATE DOMAIN mail AS text COLLATE ci CHECK (VALUE <> 'ROOT')
----
CREATE DOMAIN

SELECT 'root'::mail
----
mail
root
SELECT 1

CREATE TABLE parted (k int, m mail, PRIMARY KEY (k, m)) PARTITION BY LIST (k)
----
CREATE TABLE

CREATE TABLE parted_1 PARTITION OF parted DEFAULT
----
CREATE TABLE

INSERT INTO parted VALUES (1, 'a'), (1, 'A')
----
ERROR 23505: duplicate key value violates unique constraint "parted_1_pkey"
DETAIL: Key (k, m)=(1, A) already exists.

-- differs: Quorate refuses this in a nondeterministic collation.
CREATE TABLE by_word (w text COLLATE ci) PARTITION BY LIST (w)
----
ERROR 0A000: nondeterministic collations are not supported for partition keys
POSITION: 61
HINT: Give the strings another collation with COLLATE.
---- PostgreSQL
CREATE TABLE

-- Names, dependencies and rights.
CREATE VIEW sorted AS SELECT plain COLLATE tools.plain AS p, nullif(w, 'x') FROM word WHERE w IN ('ABC', 'b') AND w = ANY ('{abc}') AND w = 'abc' ORDER BY plain COLLATE numbers
----
CREATE VIEW

ALTER COLLATION numbers RENAME TO natural_order
----
ALTER COLLATION

ALTER COLLATION natural_order SET SCHEMA tools
----
ALTER COLLATION

ALTER COLLATION ci2 RENAME TO ci
----
ERROR 42710: collation "ci" already exists

ALTER COLLATION ci REFRESH VERSION
----
NOTICE: version has not changed
ALTER COLLATION

COMMENT ON COLLATION ci IS 'ignores case'
----
COMMENT

SELECT pg_get_viewdef('sorted'), pg_get_indexdef('word_plain'::regclass), obj_description((SELECT oid FROM pg_collation WHERE collname = 'ci'), 'pg_collation')
----
pg_get_viewdef | pg_get_indexdef | obj_description
 SELECT (word.plain COLLATE tools.plain) AS p,
    NULLIF(word.w, 'x'::text) AS "nullif"
   FROM word
  WHERE ((word.w = ANY (ARRAY['ABC'::text, 'b'::text])) AND (word.w = ANY ('{abc}'::text[])) AND (word.w = 'abc'::text))
  ORDER BY (word.plain COLLATE tools.natural_order); | CREATE INDEX word_plain ON public.word USING hash (plain COLLATE tools.plain) | ignores case
SELECT 1

SELECT p FROM sorted WHERE p = 'ÄBC'
----
p
abc
ABC
SELECT 2

SELECT table_name, column_name, collation_schema, collation_name FROM information_schema.columns WHERE table_name IN ('sorted', 'parted') ORDER BY 1, 2
----
table_name | column_name | collation_schema | collation_name
parted | k | NULL | NULL
parted | m | public | ci
sorted | nullif | public | ci
sorted | p | tools | plain
SELECT 4

CREATE ROLE clerk
----
CREATE ROLE

ALTER COLLATION phone OWNER TO clerk
----
ALTER COLLATION

DROP ROLE clerk
----
ERROR 2BP01: role "clerk" cannot be dropped because some objects depend on it
DETAIL: owner of collation phone

SET ROLE clerk
----
SET

CREATE COLLATION mine FROM "C"
----
ERROR 42501: permission denied for schema public

DROP COLLATION ci2
----
ERROR 42501: must be owner of collation ci2

ALTER COLLATION ci2 RENAME TO x
----
ERROR 42501: must be owner of collation ci2

COMMENT ON COLLATION ci2 IS 'x'
----
ERROR 42501: must be owner of collation ci2

DROP COLLATION "C"
----
ERROR 42501: collation "C" is part of the database system
POSITION: 16

DROP COLLATION phone
----
DROP COLLATION

RESET ROLE
----
RESET

DROP ROLE clerk
----
DROP ROLE

DROP COLLATION IF EXISTS missing, nowhere.x, ci2
----
NOTICE: collation "missing" does not exist, skipping
NOTICE: schema "nowhere" does not exist, skipping
DROP COLLATION

DROP COLLATION tools.natural_order
----
ERROR 2BP01: cannot drop collation natural_order because other objects depend on it
DETAIL: view sorted depends on collation natural_order
HINT: Use DROP ... CASCADE to drop the dependent objects too.

DROP COLLATION swedish CASCADE
----
NOTICE: drop cascades to column other of table word
DROP COLLATION

DROP SCHEMA tools CASCADE
----
NOTICE: drop cascades to 4 other objects
DROP SCHEMA

SELECT *, to_regclass('sorted'), to_regclass('word_plain') FROM word WHERE id = 1
----
id | w | plain | list | to_regclass | to_regclass
1 | ABC | abc | {A,b} | NULL | NULL
SELECT 1
