CREATE TABLE word (id serial PRIMARY KEY, de text COLLATE "de-x-icu", sv varchar(9) COLLATE "sv_SE.utf8", plain text); INSERT INTO word (de, sv, plain) SELECT w, w, w FROM unnest('{Äpfel,apfel,Zebra,birne}'::text[]) w
----

SELECT array_agg(de ORDER BY de), array_agg(sv ORDER BY sv), array_agg(plain ORDER BY plain), array_agg(plain ORDER BY plain COLLATE "en-x-icu" DESC), max(de), max(sv) FROM word
----

SELECT x, x < 'b', x > ANY ('{B}'), rank() OVER (ORDER BY x) FROM (SELECT de || '!' AS x FROM word) s ORDER BY x
----

SELECT de < sv FROM word
----

SELECT 1 COLLATE "de-x-icu"
----

SELECT 'a' COLLATE "xx"
----

-- An index in a collation serves its order, its ranges and equality, but no prefix.
CREATE INDEX ON word (de); CREATE INDEX ON word (plain COLLATE "sv-x-icu" DESC)
----

EXPLAIN (COSTS OFF) SELECT de FROM word WHERE de > 'b' ORDER BY de
----

SELECT array(SELECT de FROM word WHERE de > 'b' ORDER BY de), array(SELECT id FROM word WHERE de = 'apfel'), array(SELECT de FROM word WHERE de LIKE 'Ä%'), array(SELECT plain FROM word ORDER BY plain COLLATE "sv-x-icu" LIMIT 2), array(SELECT plain FROM word WHERE plain > 'b' ORDER BY plain)
----

ALTER TABLE word ALTER de TYPE text COLLATE "C"; SELECT de FROM word WHERE de > 'b' ORDER BY de
----

SELECT column_name, collation_name FROM information_schema.columns WHERE table_name = 'word'
----

CREATE DATABASE english LOCALE 'en_US.UTF-8' TEMPLATE template0
----

SELECT datcollate, datctype FROM pg_database WHERE datname = 'english'
----

CREATE DATABASE lost LOCALE 'xx_YY'
----

