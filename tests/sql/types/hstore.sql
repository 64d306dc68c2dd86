SELECT 'a=>1'::hstore
----
ERROR 42704: type "hstore" does not exist
POSITION: 16

CREATE EXTENSION hstore
----
CREATE EXTENSION

SELECT t::hstore FROM unnest(ARRAY['', ' ', 'a=>b', ' bb => 1 , a=>NULL,', 'a=>"NULL", b=>nUll', 'a=>1, a=>2', '"a\"b"=>"c\\d"', 'a\ b=>c\,d', 'a,b=>c=>d', '""=>""', 'a=>,b', 'é=>ü, ab=>1']) t
----
t
(blank)
(blank)
"a"=>"b"
"a"=>NULL, "bb"=>"1"
"a"=>"NULL", "b"=>NULL
"a"=>"1"
"a\"b"=>"c\\d"
"a b"=>"c,d"
"a,b"=>"c=>d"
""=>""
"a"=>",b"
"ab"=>"1", "é"=>"ü"
SELECT 12

-- differs: PostgreSQL 15 has no SQLSTATE for these; later versions give 42601.
SELECT 'a=>'::hstore
----
ERROR 42601: syntax error in hstore: unexpected end of string
POSITION: 8
---- PostgreSQL
ERROR XX000

-- differs: PostgreSQL 15 has no SQLSTATE for these; later versions give 42601.
SELECT 'a=>b c=>d'::hstore
----
ERROR 42601: syntax error in hstore, near "c" at position 5
POSITION: 8
---- PostgreSQL
ERROR XX000

-- differs: PostgreSQL 15 has no SQLSTATE for these; later versions give 42601.
SELECT '"a=>b'::hstore
----
ERROR 42601: syntax error in hstore: unexpected end of string
POSITION: 8
---- PostgreSQL
ERROR XX000

SELECT h -> 'a', h -> 'n', h -> 'x', h -> ARRAY['b', NULL, 'a'], h -> '{{a,x},{b,n}}'::text[], h['b'], h[1], h[NULL] FROM (SELECT 'a=>1, b=>2, n=>NULL'::hstore h) t
----
?column? | ?column? | ?column? | ?column? | ?column? | h | h | h
1 | NULL | NULL | {2,NULL,1} | {{1,NULL},{2,NULL}} | 2 | NULL | NULL
SELECT 1

SELECT h ? 'n', h ? 'x', h ?| ARRAY['x', 'a'], h ?| '{}', h ?& ARRAY['a', NULL], h ?& '{a,x}', h ?& '{}', defined(h, 'n'), exist(h, 'n') FROM (SELECT 'a=>1, n=>NULL'::hstore h) t
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | defined | exist
t | f | t | f | t | f | t | f | t
SELECT 1

SELECT h @> 'a=>1', h @> 'n=>NULL', h @> 'a=>NULL', h @> '', h <@ 'a=>1, n=>NULL, z=>1', 'a=>2' <@ h FROM (SELECT 'a=>1, n=>NULL'::hstore h) t
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column?
t | t | f | t | t | f
SELECT 1

-- A string without a type after the minus is a map.
SELECT h - 'a'::text, h - ARRAY['a', NULL, 'b'], h - 'a=>1, b=>3, n=>NULL', h || 'a=>9, cc=>3', delete(h, 'a'), slice(h, '{n,a,x,a}') FROM (SELECT 'a=>1, b=>2, n=>NULL'::hstore h) t
----
?column? | ?column? | ?column? | ?column? | delete | slice
"b"=>"2", "n"=>NULL | "n"=>NULL | "b"=>"2" | "a"=>"9", "b"=>"2", "n"=>NULL, "cc"=>"3" | "b"=>"2", "n"=>NULL | "a"=>"1", "n"=>NULL
SELECT 1

SELECT akeys(h), avals(h), %% h, %# h, hstore_to_array(h), hstore_to_matrix(h) FROM (VALUES ('bb=>1, c=>NULL'::hstore), ('')) t (h)
----
akeys | avals | ?column? | ?column? | hstore_to_array | hstore_to_matrix
{c,bb} | {NULL,1} | {c,NULL,bb,1} | {{c,NULL},{bb,1}} | {c,NULL,bb,1} | {{c,NULL},{bb,1}}
{} | {} | {} | {} | {} | {}
SELECT 2

SELECT * FROM each('bb=>1, c=>NULL')
----
key | value
c | NULL
bb | 1
SELECT 2

SELECT skeys(h), svals(h), (each(h)).value FROM (SELECT 'bb=>1, c=>NULL'::hstore h) t
----
skeys | svals | value
c | NULL | NULL
bb | 1 | 1
SELECT 2

SELECT hstore('a', NULL), hstore(NULL, 'a'), hstore(ARRAY['a', '1', 'a', '2']), hstore(ARRAY[['a', '1'], ['b', NULL]]), hstore(ARRAY['a', 'b'], ARRAY['1', NULL]), hstore(ARRAY['a'], NULL), hstore('a=>1'), ARRAY['a', 'b']::hstore, '{}'::text[]::hstore
----
hstore | hstore | hstore | hstore | hstore | hstore | hstore | array | hstore
"a"=>NULL | NULL | "a"=>"1" | "a"=>"1", "b"=>NULL | "a"=>"1", "b"=>NULL | "a"=>NULL | "a"=>"1" | "a"=>"b" |
SELECT 1

SELECT hstore(ARRAY['a'])
----
ERROR 2202E: array must have even number of elements

SELECT hstore(ARRAY[['a', 'b', 'c']])
----
ERROR 2202E: array must have two columns

SELECT hstore(ARRAY[NULL, 'a'])
----
ERROR 22004: null value not allowed for hstore key

SELECT hstore(ARRAY['a'], ARRAY['1', '2'])
----
ERROR 2202E: arrays must have same bounds

SELECT h::json, h::jsonb, hstore_to_json_loose(h), hstore_to_jsonb_loose(h) FROM (SELECT 'a=>t, b=>1.50, c=>007, d=>NULL, "e\""=>1e3, f=>" 1", g=>-'::hstore h) t
----
h | h | hstore_to_json_loose | hstore_to_jsonb_loose
{"a": "t", "b": "1.50", "c": "007", "d": null, "f": " 1", "g": "-", "e\"": "1e3"} | {"a": "t", "b": "1.50", "c": "007", "d": null, "f": " 1", "g": "-", "e\"": "1e3"} | {"a": true, "b": 1.50, "c": "007", "d": null, "f": " 1", "g": "-", "e\"": 1e3} | {"a": true, "b": 1.50, "c": "007", "d": null, "f": " 1", "g": "-", "e\"": 1000}
SELECT 1

SELECT to_json(t), to_jsonb(t), json_build_array(h), jsonb_agg(h) OVER () FROM (SELECT 'a=>1'::hstore h, ARRAY['b=>NULL'::hstore] list) t
----
to_json | to_jsonb | json_build_array | jsonb_agg
{"h":{"a": "1"},"list":[{"b": null}]} | {"h": {"a": "1"}, "list": [{"b": null}]} | [{"a": "1"}] | [{"a": "1"}]
SELECT 1

CREATE DOMAIN positive AS int CHECK (VALUE > 0)
----
CREATE DOMAIN

CREATE TYPE part AS (n positive, name varchar(3), tags text[], more hstore)
----
CREATE TYPE

SELECT hstore(ROW(1, true, NULL)), hstore(NULL::part), hstore((1, 'a', '{x,y}', 'k=>v')::part)
----
hstore | hstore | hstore
"f1"=>"1", "f2"=>"t", "f3"=>NULL | "n"=>NULL, "more"=>NULL, "name"=>NULL, "tags"=>NULL | "n"=>"1", "more"=>"\"k\"=>\"v\"", "name"=>"a", "tags"=>"{x,y}"
SELECT 1

SELECT populate_record(NULL::part, 'n=>2, tags=>"{a}", other=>1'), (1, 'a', NULL, NULL)::part #= 'name=>NULL, more=>"k=>v"', populate_record(NULL::part, NULL) IS NULL
----
populate_record | ?column? | ?column?
(2,,{a},) | (1,,,"""k""=>""v""") | t
SELECT 1

SELECT * FROM populate_record(NULL::part, 'n=>2, name=>x')
----
n | name | tags | more
2 | x | NULL | NULL
SELECT 1

SELECT populate_record(NULL::part, 'n=>0')
----
ERROR 23514: value for domain positive violates check constraint "positive_check"

SELECT populate_record(NULL::part, 'name=>long')
----
ERROR 22001: value too long for type character varying(3)

CREATE TABLE item (id int PRIMARY KEY, h hstore DEFAULT '' CHECK (NOT h ? 'bad'), list hstore[], UNIQUE (h))
----
CREATE TABLE

INSERT INTO item VALUES (1, 'b=>1', '{"a=>1",NULL}'), (2, 'a=>NULL', NULL), (3, 'a=>""', ARRAY['x=>"y z"'::hstore]), (4, '', '{}'), (5, NULL, NULL), (6, 'a=>b', NULL), (7, 'ab=>""', NULL), (8, 'a=>1, b=>1', NULL)
----
INSERT 0 8

-- The stored bytes sort as PostgreSQL's values do.
SELECT * FROM item ORDER BY h
----
id | h | list
4 |  | {}
3 | "a"=>"" | {"\"x\"=>\"y z\""}
2 | "a"=>NULL | NULL
8 | "a"=>"1", "b"=>"1" | NULL
6 | "a"=>"b" | NULL
7 | "ab"=>"" | NULL
1 | "b"=>"1" | {"\"a\"=>\"1\"",NULL}
5 | NULL | NULL
SELECT 8

INSERT INTO item VALUES (9, 'b=>1, a=>1')
----
ERROR 23505: duplicate key value violates unique constraint "item_h_key"
DETAIL: Key (h)=("a"=>"1", "b"=>"1") already exists.

UPDATE item SET h['k'] = id, h['a'] = NULL WHERE id IN (5, 6) RETURNING h
----
h
"a"=>NULL, "k"=>"5"
"a"=>NULL, "k"=>"6"
UPDATE 2

UPDATE item SET h[NULL] = 'x'
----
ERROR 22004: hstore subscript in assignment must not be null

UPDATE item SET h['bad'] = 'x'
----
ERROR 23514: new row for relation "item" violates check constraint "item_h_check"
DETAIL: Failing row contains (1, "b"=>"1", "bad"=>"x", {"\"a\"=>\"1\"",NULL}).

SELECT h['a']['b'] FROM item
----
ERROR 0A000: hstore allows only one subscript
POSITION: 8
HINT: Write h['key'].

SELECT id, hstore(item) -> 'id', h #<# 'b=>1', h #>=# 'b=>1' FROM item WHERE h = 'b=>1' OR h IN ('', 'x=>1') ORDER BY 1
----
id | ?column? | ?column? | ?column?
1 | 1 | f | t
4 | 4 | t | f
SELECT 2

SELECT id FROM item WHERE h < 'b=>1'
----
ERROR 42883: operator does not exist: hstore < unknown
POSITION: 27
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

CREATE INDEX item_k ON item ((h -> 'k'))
----
CREATE INDEX

CREATE VIEW keyed AS SELECT id, h || 'z=>1' AS more, h -> 'a' AS a, h['k'] AS k, akeys(h - 'a=>1') AS keys, %% h AS flat FROM item WHERE h ?| '{a,k}'
----
CREATE VIEW

SELECT pg_get_viewdef('keyed'), pg_get_indexdef('item_k'::regclass), (SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'item_h_check')
----
pg_get_viewdef | pg_get_indexdef | pg_get_constraintdef
 SELECT item.id,
    (item.h || '"z"=>"1"'::hstore) AS more,
    (item.h -> 'a'::text) AS a,
    item.h['k'::text] AS k,
    akeys((item.h - '"a"=>"1"'::hstore)) AS keys,
    (%% item.h) AS flat
   FROM item
  WHERE (item.h ?| '{a,k}'::text[]); | CREATE INDEX item_k ON public.item USING btree (((h -> 'k'::text))) | CHECK ((NOT (h ? 'bad'::text)))
SELECT 1

SELECT * FROM keyed ORDER BY 1
----
id | more | a | k | keys | flat
2 | "a"=>NULL, "z"=>"1" | NULL | NULL | {a} | {a,NULL}
3 | "a"=>"", "z"=>"1" |  | NULL | {a} | {a,""}
5 | "a"=>NULL, "k"=>"5", "z"=>"1" | NULL | 5 | {a,k} | {a,NULL,k,5}
6 | "a"=>NULL, "k"=>"6", "z"=>"1" | NULL | 6 | {a,k} | {a,NULL,k,6}
8 | "a"=>"1", "b"=>"1", "z"=>"1" | 1 | NULL | {b} | {a,1,b,1}
SELECT 5

SELECT typname, typtype, typcategory, typlen, typalign, typcollation, format_type(typarray, NULL), typnamespace::regnamespace FROM pg_type WHERE oid = to_regtype('hstore')
----
typname | typtype | typcategory | typlen | typalign | typcollation | format_type | typnamespace
hstore | b | U | -1 | i | 0 | hstore[] | public
SELECT 1

SELECT column_name, data_type, udt_schema, udt_name, column_default FROM information_schema.columns WHERE table_name = 'item' ORDER BY ordinal_position
----
column_name | data_type | udt_schema | udt_name | column_default
id | integer | pg_catalog | int4 | NULL
h | USER-DEFINED | public | hstore | ''::hstore
list | ARRAY | public | _hstore | NULL
SELECT 3

CREATE FUNCTION changed(old item, new item) RETURNS hstore LANGUAGE plpgsql AS $$ DECLARE d hstore := hstore(new) - hstore(old); BEGIN d['by'] := 'me'; RETURN d - 'list'::text; END $$
----
CREATE FUNCTION

SELECT changed(a, b) FROM item a, item b WHERE a.id = 1 AND b.id = 2
----
changed
"h"=>"\"a\"=>NULL", "by"=>"me", "id"=>"2"
SELECT 1

CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW := NEW #= hstore('id', (NEW.id + 100)::text); NEW.h := hstore(NEW.*) - ARRAY['h', 'list']; RETURN NEW; END $$
----
CREATE FUNCTION

CREATE TRIGGER audit BEFORE INSERT ON item FOR EACH ROW EXECUTE FUNCTION audit()
----
CREATE TRIGGER

INSERT INTO item (id) VALUES (1) RETURNING *
----
id | h | list
101 | "id"=>"101" | NULL
INSERT 0 1

DROP EXTENSION hstore
----
ERROR 2BP01: cannot drop extension hstore because other objects depend on it
DETAIL: column more of composite type part depends on extension hstore
column h of table item depends on extension hstore
column list of table item depends on extension hstore
view keyed depends on extension hstore
function changed(item,item) depends on extension hstore
HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- Columns, routines and views go with the extension.
DROP EXTENSION hstore CASCADE
----
NOTICE: drop cascades to 5 other objects
DROP EXTENSION

SELECT *, to_regproc('changed') IS NULL, to_regclass('keyed') IS NULL FROM item WHERE id = 1
----
id | ?column? | ?column?
1 | t | t
SELECT 1
