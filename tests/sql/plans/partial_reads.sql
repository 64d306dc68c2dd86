-- Operators on the text of stored documents.
CREATE TABLE d (id serial PRIMARY KEY, j jsonb); INSERT INTO d (j) VALUES ('{"a": {"b": [1, 2.50, {"c": "x"}], "z": null}, "b": "s", "q\"\\": {"a": 1}, "é": "long enough ]} \" to \\", "0": 5}'), ('[{"a": 1, "b": {"k": 2}}, {"a": 3, "x": 0}, "a", [4, "b"], null, -0]'), ('"a"'), ('3.0'), ('null'), ('{}'), ('[]'), ('{"a": "l\nm", "ab": true, "": [[]]}'), (NULL)
----
CREATE TABLE
INSERT 0 9

SELECT j -> 'a', j ->> 'a', j -> 0, j ->> -1, j ->> '0', j -> 'a' -> 'b' ->> 1 FROM d ORDER BY id
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column?
{"b": [1, 2.50, {"c": "x"}], "z": null} | {"b": [1, 2.50, {"c": "x"}], "z": null} | NULL | NULL | 5 | 2.50
NULL | NULL | {"a": 1, "b": {"k": 2}} | 0 | NULL | NULL
NULL | NULL | "a" | a | NULL | NULL
NULL | NULL | 3.0 | 3.0 | NULL | NULL
NULL | NULL | null | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
"l\nm" | l
m | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
SELECT 9

SELECT j -> 'b' -> 0, j -> 'q"\' ->> 'a', j ->> 'é', j -> '', j -> -9, j #> '{a,b,-1}' FROM d ORDER BY id
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column?
"s" | 1 | long enough ]} " to \ | NULL | NULL | {"c": "x"}
NULL | NULL | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
NULL | NULL | NULL | [[]] | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
SELECT 9

SELECT j #>> '{a,z}', j #>> '{}', j #> '{0}', j #> '{a,NULL}', j['a']['b'][2], jsonb_extract_path(j, '3') = '[4,"b"]' FROM d ORDER BY id
----
?column? | ?column? | ?column? | ?column? | j | ?column?
NULL | {"0": 5, "a": {"b": [1, 2.50, {"c": "x"}], "z": null}, "b": "s", "é": "long enough ]} \" to \\", "q\"\\": {"a": 1}} | 5 | NULL | {"c": "x"} | NULL
NULL | [{"a": 1, "b": {"k": 2}}, {"a": 3, "x": 0}, "a", [4, "b"], null, 0] | {"a": 1, "b": {"k": 2}} | NULL | NULL | t
NULL | a | NULL | NULL | NULL | NULL
NULL | 3.0 | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
NULL | {} | NULL | NULL | NULL | NULL
NULL | [] | NULL | NULL | NULL | NULL
NULL | {"": [[]], "a": "l\nm", "ab": true} | NULL | NULL | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
SELECT 9

SELECT jsonb_extract_path_text(j, 'b'), jsonb_typeof(j), j ? 'a', j ?| '{b,ab}', j ?& '{a,b,NULL}', j ?| '{1,2,3,4,5,6,7,8,b}' FROM d ORDER BY id
----
jsonb_extract_path_text | jsonb_typeof | ?column? | ?column? | ?column? | ?column?
s | object | t | t | t | t
NULL | array | t | f | f | f
NULL | string | t | f | f | f
NULL | number | f | f | f | f
NULL | null | f | f | f | f
NULL | object | f | f | f | f
NULL | array | f | f | f | f
NULL | object | t | t | f | f
NULL | NULL | NULL | NULL | NULL | NULL
SELECT 9

SELECT j @> '{"a": {"b": [2.5, {}]}}', j @> '[{"a": 3}, ["b"], null]', j @> '"a"', '3' <@ j, j @> '[4]', j @> '{}' FROM d ORDER BY id
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column?
t | f | f | f | f | t
f | t | t | f | f | f
f | f | t | f | f | f
f | f | f | t | f | f
f | f | f | f | f | f
f | f | f | f | f | t
f | f | f | f | f | f
f | f | f | f | f | t
NULL | NULL | NULL | NULL | NULL | NULL
SELECT 9

SELECT j @> '{"a": "l\nm"}', j @> j, j @? '$.a ? (@ > 2)', j @@ '$.a.b.size() == 3', j @? 'strict $.a.z', j @? '$.*.a' FROM d ORDER BY id
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column?
f | t | f | t | t | t
f | t | t | f | NULL | f
f | t | f | f | NULL | f
f | t | f | f | NULL | f
f | t | f | f | NULL | f
f | t | f | f | NULL | f
f | t | f | f | NULL | f
t | t | f | f | NULL | f
NULL | NULL | NULL | NULL | NULL | NULL
SELECT 9

SELECT j @? '$.**.c', j @? '$.keyvalue() ? (@.key == "ab")', jsonb_path_query_array(j, '$ ? (@.a == 1).b'), jsonb_path_query_array(j, '$[*] ? (@.a > 1)'), jsonb_path_query_first(j, '$.a ? (exists (@.z))'), jsonb_path_query_first(j, '$.a.b[$."0" - 3]', silent => true) FROM d ORDER BY id
----
?column? | ?column? | jsonb_path_query_array | jsonb_path_query_array | jsonb_path_query_first | jsonb_path_query_first
t | f | [] | [] | {"b": [1, 2.50, {"c": "x"}], "z": null} | {"c": "x"}
f | NULL | [{"k": 2}] | [{"a": 3, "x": 0}] | NULL | NULL
f | NULL | [] | [] | NULL | NULL
f | NULL | [] | [] | NULL | NULL
f | NULL | [] | [] | NULL | NULL
f | f | [] | [] | NULL | NULL
f | f | [] | [] | NULL | NULL
f | t | [] | [] | NULL | NULL
NULL | NULL | NULL | NULL | NULL | NULL
SELECT 9

-- A document that is also used whole is a tree by then.
SELECT id, j = '3', j || '1' FROM d WHERE j ->> 0 IS NOT NULL ORDER BY j
----
id | ?column? | ?column?
3 | f | ["a", 1]
4 | t | [3.0, 1]
2 | f | [{"a": 1, "b": {"k": 2}}, {"a": 3, "x": 0}, "a", [4, "b"], null, 0, 1]
SELECT 3

SELECT a.id, b.id, a.j ->> 0, b.j -> 'a' FROM d a JOIN d b ON a.j -> 2 = b.j OR a.id = b.id + 7 ORDER BY 1
----
id | id | ?column? | ?column?
2 | 3 | {"a": 1, "b": {"k": 2}} | NULL
8 | 1 | NULL | {"b": [1, 2.50, {"c": "x"}], "z": null}
9 | 2 | NULL | NULL
SELECT 3

SET column_batch_rows = 2; SELECT a.j ->> 0, count(b.j -> 'a') FROM d a LEFT JOIN d b ON a.id = b.id % 5 GROUP BY 1 ORDER BY 1; RESET column_batch_rows
----
SET
?column? | count
3.0 | 0
a | 1
{"a": 1, "b": {"k": 2}} | 0
NULL | 1
SELECT 4
RESET

UPDATE d SET id = -id WHERE j @> '{"ab": true}' RETURNING j - 'a'
----
?column?
{"": [[]], "ab": true}
UPDATE 1

ALTER TABLE d ADD k jsonb DEFAULT '{"a": [7]}'; SELECT DISTINCT k -> 'a' ->> 0 FROM d WHERE k ? 'a'
----
ALTER TABLE
?column?
7
SELECT 1

-- Searches that read no rows, and their neighbours that must.
CREATE TABLE s (g text, id int, v tsvector, a text[], n int, PRIMARY KEY (g, id)); CREATE INDEX ON s USING gin (v); CREATE INDEX ON s USING gin (a); INSERT INTO s SELECT 'g' || i % 2, i, format('w%s:1 all:2A', i % 3)::tsvector, ARRAY['t' || i % 4, repeat('x', 300) || i], i FROM generate_series(1, 12) i; INSERT INTO s VALUES ('g', 0)
----
CREATE TABLE
CREATE INDEX
CREATE INDEX
INSERT 0 12
INSERT 0 1

SELECT (SELECT count(*) FROM s WHERE v @@ 'w1 | w2'), (SELECT count(*) FROM s WHERE v @@ 'all & !w1'), (SELECT count(*) FROM s WHERE v @@ 'all:B'), (SELECT count(*) FROM s WHERE v @@ 'all <-> w1'), (SELECT count(*) FROM s WHERE v @@ 'all' AND n > 9), (SELECT count(*) FROM s WHERE v @@ 'all' AND g = 'g1'), (SELECT count(*) FROM s WHERE v @@ 'w1' AND a && '{t0,t1}'), (SELECT count(*) FROM s WHERE v @@ 'w1' AND a @> '{}'), (SELECT count(*) FROM s WHERE a @> '{t1,NULL}'), (SELECT count(*) FROM s WHERE a @> ARRAY[repeat('x', 300) || 1])
----
count | count | count | count | count | count | count | count | count | count
8 | 8 | 0 | 0 | 3 | 6 | 2 | 4 | 0 | 1
SELECT 1

BEGIN; DELETE FROM s WHERE id = 4; UPDATE s SET v = 'w1' WHERE id = 0; SELECT id, g FROM s WHERE v @@ 'w1' ORDER BY g DESC, id DESC; ROLLBACK
----
BEGIN
DELETE 1
UPDATE 1
id | g
7 | g1
1 | g1
10 | g0
0 | g
SELECT 4
ROLLBACK

CREATE ROLE reader; GRANT SELECT ON s TO reader; ALTER TABLE s ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON s USING (n < 5); SET ROLE reader; SELECT count(*) FROM s WHERE v @@ 'all'; RESET ROLE
----
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY
SET
count
4
SELECT 1
RESET

-- Such a count conflicts with the deletion of a row that it has counted.
a:
BEGIN; SELECT count(*) FROM s WHERE v @@ 'w1'; INSERT INTO d (id) VALUES (99)
----
BEGIN
count
4
SELECT 1
INSERT 0 1

b:
BEGIN; SELECT count(*) FROM d; DELETE FROM s WHERE id = 1; COMMIT
----
BEGIN
count
9
SELECT 1
DELETE 1
COMMIT

a:
COMMIT
----
ERROR 40001: could not serialize access due to read/write dependencies among transactions
DETAIL: Reason: a value read by this transaction was changed by another one.
HINT: The transaction might succeed if retried. Applications that cannot retry may wait for locks instead: SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').

-- A system view that is narrowed to one schema keeps the foreign keys from others.
CREATE SCHEMA other; CREATE TABLE other.child (d int REFERENCES d); SELECT constraint_name FROM information_schema.constraint_column_usage WHERE table_schema = 'public' AND table_name = 'd' ORDER BY 1; SELECT conname FROM pg_constraint WHERE confrelid = 'd'::regclass
----
CREATE SCHEMA
CREATE TABLE
constraint_name
child_d_fkey
d_pkey
SELECT 2
conname
child_d_fkey
SELECT 1
