-- Documents, queries and their results. The answers are those of PostgreSQL 15.
SELECT to_tsvector('The universities'' foo-bar, e.g. at http://example.com/a?b=1 or me@x.org: 3.14 v1.2.3 <b>x</b>')
----

SELECT to_tsvector('german', 'Die Häuser wechseln'), to_tsvector('russian', 'Книги and cats'), to_tsvector('simple', 'The Cats')
----

SELECT to_tsquery('fat & (rats | !cats:*AB)'), plainto_tsquery('the fat rats'), phraseto_tsquery('cats and the rats'), websearch_to_tsquery('"sad cat" or rat -dog')
----

SELECT to_tsquery('fat rats')
----

SELECT to_tsvector('klingon', 'x')
----

SELECT setweight('a:1 b:2', 'A') || 'a:1 c'::tsvector, strip('a:1'), ts_delete('a b'::tsvector, 'a'), querytree('a & !b'), 'b <-> c'::tsquery < 'a <-> bb'
----

SELECT jsonb_to_tsvector('english', '{"a": "fat cats", "b": [1, "dogs"]}', '["string", "numeric"]')
----

SELECT q, v @@ q, ts_rank(v, q), ts_rank_cd(v, q) FROM to_tsvector('a fat cat sat on a fat mat') v, unnest('{fat & cat, fat <-> mat, cat <-> fat, ca:*, cat:A}'::tsquery[]) q
----

SELECT ts_headline('The ferries leave at nine, and come back at night', to_tsquery('ferry & nine'), 'StartSel=[, StopSel=], MaxWords=5, MinWords=2')
----

SET default_text_search_config = 'simple'; SELECT to_tsvector('The cats'), 'the cats' @@ 'cat'; RESET default_text_search_config
----

-- The built-in trigger; ctid names the rows of a table without a primary key.
CREATE TABLE mail (title text, body text, words tsvector); CREATE TRIGGER fill BEFORE INSERT OR UPDATE ON mail FOR EACH ROW EXECUTE FUNCTION tsvector_update_trigger(words, 'pg_catalog.english', title, body)
----

INSERT INTO mail VALUES ('Fat cats', NULL), ('A rat', 'running'), ('A rat', 'running'); DELETE FROM mail WHERE ctid NOT IN (SELECT min(ctid) FROM mail GROUP BY title); SELECT words FROM mail ORDER BY title
----

SELECT pg_get_triggerdef(oid) FROM pg_trigger
----

