-- Operators, numbers and strings end where they do in PostgreSQL.
SELECT 1>-1, 2<>-2, 3>=-3, 2*/* between */3, 3>/**/1
----
?column? | ?column? | ?column? | ?column? | ?column?
t | t | t | 6 | t
SELECT 1

SELECT 3days
----
ERROR 42601: trailing junk after numeric literal at or near "3days"
POSITION: 8

-- differs: Quorate accepts these tokens without spaces, as its earlier releases did.
SELECT 1 WHERE 1=1and 2!=-2
----
?column?
1
SELECT 1
---- PostgreSQL
ERROR 42601

SELECT 'one '
  'text', E'\xc3\xa9', U&'d!0061t' UESCAPE '!'
----
?column? | ?column? | ?column?
one text | é | dat
SELECT 1

SELECT pg_typeof(N'x'), N'a ' = N'a', length(N'ab '::varchar)
----
pg_typeof | ?column? | length
character | t | 2
SELECT 1

SELECT 'a'like'b', 'a' NOT LIKE SOME (ARRAY['b'])
----
?column? | ?column?
f | t
SELECT 1

SELECT 1 ISNULL, NULL ISNULL, ~1 + 1, true = 'a' ~ 'a'
----
?column? | ?column? | ?column? | ?column?
f | t | -3 | t
SELECT 1

SELECT substring('abc' SIMILAR '#"a#"%' ESCAPE '#'), substring('abc' FOR 1 FROM 2)
----
substring | substring
a | b
SELECT 1

-- A word is a keyword only where the grammar has it.
SELECT x.similar, set, a[1] = 2, top FROM (SELECT 1 AS similar, 2 AS set, ARRAY[2] a, 3 top) x, (SELECT) format
----
similar | set | ?column? | top
1 | 2 | t | 3
SELECT 1

-- differs: Quorate names the first column after the type, as its earlier releases did.
SELECT t.*::text, 1 = ANY ((VALUES (1)) UNION (VALUES (2)) ORDER BY 1 LIMIT 1) FROM (VALUES (1, 2)) t
----
text | ?column?
(1,2) | t
SELECT 1
---- PostgreSQL
t | ?column?  [25, 16]
(1,2) | t
SELECT 1

CREATE TABLE t (a int); INSERT INTO t (VALUES (1)); INSERT INTO t TABLE t; INSERT INTO t (TABLE ONLY t)
----
CREATE TABLE
INSERT 0 1
INSERT 0 1
INSERT 0 2

-- Valid statements that cannot be read are refused as not supported.
-- differs: Quorate does not have this, and refuses it with 0A000.
SELECT xmlelement(name a)
----
ERROR 0A000: the syntax at or near "a" is not supported
POSITION: 24
HINT: The statement is valid in PostgreSQL, but Quorate lacks this form of it.
---- PostgreSQL
xmlelement  [142]
<a/>
SELECT 1

SELECT a, count(*) FROM (VALUES (1)) v (a) GROUP BY GROUPING SETS (a, GROUPING SETS (())) ORDER BY a
----
a | count
1 | 1
NULL | 1
SELECT 2

-- The forms that need a second attempt work in any statement that holds an expression.
CREATE TABLE ranked (n int, word text); INSERT INTO ranked VALUES (1, 'a'), (1, 'b'), (2, 'c'); ALTER TABLE ranked ENABLE ROW LEVEL SECURITY;
CREATE POLICY best ON ranked USING (n IN (SELECT k FROM generate_series(1, 2) k ORDER BY k FETCH FIRST ROW WITH TIES));
CREATE FUNCTION padded(word NCHAR(3) DEFAULT 'x'::NATIONAL CHAR(2)) RETURNS NCHAR RETURN word;
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'fired for %', NEW.word; RETURN NEW; END $$;
CREATE TRIGGER told BEFORE INSERT ON ranked FOR EACH ROW WHEN (NEW.word::NCHAR(1) = padded()) EXECUTE FUNCTION tell();
CREATE PROCEDURE rank_word(word text) LANGUAGE sql AS 'INSERT INTO ranked VALUES (1, word)'; CALL rank_word('xy'::NCHAR(2)); CALL rank_word('y');
CREATE ROLE ranker; GRANT SELECT ON ranked TO ranker; SET ROLE ranker; SELECT word FROM ranked ORDER BY 1; RESET ROLE
----
CREATE TABLE
INSERT 0 3
ALTER TABLE
CREATE POLICY
CREATE FUNCTION
CREATE FUNCTION
CREATE TRIGGER
CREATE PROCEDURE
NOTICE: fired for xy
CALL
CALL
CREATE ROLE
GRANT
SET
word
a
b
xy
y
SELECT 4
RESET

-- Quorate only: PARTITIONS is its own clause.
CREATE TABLE spread (id int PRIMARY KEY, doubled int GENERATED ALWAYS AS (id * 2) VIRTUAL) PARTITION BY HASH (id) PARTITIONS 2;
INSERT INTO spread VALUES (21); TABLE spread
----
CREATE TABLE
INSERT 0 1
id | doubled
21 | 42
SELECT 1

CREATE FUNCTION has_ranks() RETURNS bool RETURN EXISTS (TABLE ONLY ranked); ALTER TABLE ranked RENAME word TO label;
DO $$ DECLARE short NATIONAL CHARACTER VARYING (2) := 'ab'; BEGIN RAISE NOTICE '% % %', has_ranks(), pg_typeof(short), 'ab'::NCHAR; END $$
----
CREATE FUNCTION
ALTER TABLE
NOTICE: t character varying a
DO
