-- Documents, queries and their results. The answers are those of PostgreSQL 15.
SELECT to_tsvector('The universities'' foo-bar, e.g. at http://example.com/a?b=1 or me@x.org: 3.14 v1.2.3 <b>x</b>')
----
to_tsvector
'/a?b=1':10 '3.14':13 'bar':5 'e.g':6 'example.com':9 'example.com/a?b=1':8 'foo':4 'foo-bar':3 'me@x.org':12 'univers':2 'v1.2.3':14 'x':15
SELECT 1

SELECT to_tsvector('german', 'Die Häuser wechseln'), to_tsvector('russian', 'Книги and cats'), to_tsvector('simple', 'The Cats')
----
to_tsvector | to_tsvector | to_tsvector
'haus':2 'wechseln':3 | 'cat':3 'книг':1 | 'cats':2 'the':1
SELECT 1

SELECT to_tsquery('fat & (rats | !cats:*AB)'), plainto_tsquery('the fat rats'), phraseto_tsquery('cats and the rats'), websearch_to_tsquery('"sad cat" or rat -dog')
----
to_tsquery | plainto_tsquery | phraseto_tsquery | websearch_to_tsquery
'fat' & ( 'rat' | !'cat':*AB ) | 'fat' & 'rat' | 'cat' <3> 'rat' | 'sad' <-> 'cat' | 'rat' & !'dog'
SELECT 1

SELECT to_tsquery('fat rats')
----
ERROR 42601: syntax error in tsquery: "fat rats"

SELECT to_tsvector('klingon', 'x')
----
ERROR 42704: text search configuration "klingon" does not exist
POSITION: 8

SELECT setweight('a:1 b:2', 'A') || 'a:1 c'::tsvector, strip('a:1'), ts_delete('a b'::tsvector, 'a'), querytree('a & !b'), 'b <-> c'::tsquery < 'a <-> bb'
----
?column? | strip | ts_delete | querytree | ?column?
'a':1A,3 'b':2A 'c' | 'a' | 'b' | 'a' | t
SELECT 1

SELECT jsonb_to_tsvector('english', '{"a": "fat cats", "b": [1, "dogs"]}', '["string", "numeric"]')
----
jsonb_to_tsvector
'1':4 'cat':2 'dog':6 'fat':1
SELECT 1

SELECT q, v @@ q, ts_rank(v, q), ts_rank_cd(v, q) FROM to_tsvector('a fat cat sat on a fat mat') v, unnest('{fat & cat, fat <-> mat, cat <-> fat, ca:*, cat:A}'::tsquery[]) q
----
q | ?column? | ts_rank | ts_rank_cd
'fat' & 'cat' | t | 0.18490733 | 0.125
'fat' <-> 'mat' | t | 0.17594725 | 0.1
'cat' <-> 'fat' | f | 0.18490733 | 0
'ca':* | t | 0.06079271 | 0.1
'cat':A | f | 0.06079271 | 0
SELECT 5

SELECT ts_headline('The ferries leave at nine, and come back at night', to_tsquery('ferry & nine'), 'StartSel=[, StopSel=], MaxWords=5, MinWords=2')
----
ts_headline
[ferries] leave at [nine]
SELECT 1

SET default_text_search_config = 'simple'; SELECT to_tsvector('The cats'), 'the cats' @@ 'cat'; RESET default_text_search_config
----
SET
to_tsvector | ?column?
'cats':2 'the':1 | f
SELECT 1
RESET

-- The built-in trigger; ctid names the rows of a table without a primary key.
CREATE TABLE mail (title text, body text, words tsvector); CREATE TRIGGER fill BEFORE INSERT OR UPDATE ON mail FOR EACH ROW EXECUTE FUNCTION tsvector_update_trigger(words, 'pg_catalog.english', title, body)
----
CREATE TABLE
CREATE TRIGGER

INSERT INTO mail VALUES ('Fat cats', NULL), ('A rat', 'running'), ('A rat', 'running'); DELETE FROM mail WHERE ctid NOT IN (SELECT min(ctid) FROM mail GROUP BY title); SELECT words FROM mail ORDER BY title
----
INSERT 0 3
DELETE 1
words
'rat':2 'run':3
'cat':2 'fat':1
SELECT 2

SELECT pg_get_triggerdef(oid) FROM pg_trigger
----
pg_get_triggerdef
CREATE TRIGGER fill BEFORE INSERT OR UPDATE ON public.mail FOR EACH ROW EXECUTE FUNCTION tsvector_update_trigger('words', 'pg_catalog.english', 'title', 'body')
SELECT 1
