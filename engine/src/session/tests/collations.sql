CREATE TABLE word (id serial PRIMARY KEY, de text COLLATE "de-x-icu", sv varchar(9) COLLATE "sv_SE.utf8", plain text); INSERT INTO word (de, sv, plain) SELECT w, w, w FROM unnest('{Äpfel,apfel,Zebra,birne}'::text[]) w
----
CREATE TABLE
INSERT 0 4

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

SELECT column_name, collation_name FROM information_schema.columns WHERE table_name = 'word'
----
column_name | collation_name
id | NULL
de | C
sv | sv_SE.utf8
plain | NULL
SELECT 4

CREATE DATABASE english LOCALE 'en_US.UTF-8' TEMPLATE template0
----
CREATE DATABASE

SELECT datcollate, datctype FROM pg_database WHERE datname = 'english'
----
datcollate | datctype
en_US.UTF-8 | en_US.UTF-8
SELECT 1

CREATE DATABASE lost LOCALE 'xx_YY'
----
ERROR 42809: invalid locale name: "xx_YY"
