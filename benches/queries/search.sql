-- Inverted indexes over a million rows of search-schema.sql. The format is described in suite.py; the builds must come first.

-- name: build_words
-- before: drop index if exists note_words
-- check: select count(*) from note where words @@ 'w5000'
create index note_words on note using gin (words);

-- name: build_facts
-- before: drop index if exists note_facts
-- check: select count(*) from note where facts @> '{"owner": 77}'
create index note_facts on note using gin (facts jsonb_path_ops);

-- name: build_trigrams
-- before: drop index if exists note_name
-- check: select count(*) from note where name like '%abc%'
create index note_name on note using gin (name gin_trgm_ops);

-- name: rare_word
select id, name from note where words @@ to_tsquery('simple', 'w20000') order by id;

-- name: rare_and_common_word
select id, name from note where words @@ to_tsquery('simple', 'w1 & w20000') order by id;

-- name: best_of_a_common_word
select id from note where words @@ to_tsquery('simple', 'w100') order by ts_rank(words, to_tsquery('simple', 'w100')) desc, id limit 10;

-- name: json_contains
select id, name from note where facts @> '{"owner": 77, "state": "open"}' order by id;

-- name: like_infix
select id, name from note where name like '%abc%' order by id;
