CREATE TYPE place AS (x int, y int); CREATE TABLE item (id int PRIMARY KEY, sizes int[], at place, note jsonb)
----
CREATE TYPE
CREATE TABLE

SELECT * FROM json_populate_record(NULL::item, '{"id": 1, "sizes": [[1], [2]], "at": {"y": 2}, "note": {"a": null}, "more": 0}')
----
id | sizes | at | note
1 | {{1},{2}} | (,2) | {"a": null}
SELECT 1

SELECT jsonb_populate_record(ROW(1, 2)::place, '{"y": "7"}'), (json_populate_record(NULL::place, '{"x": 3}')).x
----
jsonb_populate_record | x
(1,7) | 3
SELECT 1

SELECT * FROM jsonb_populate_recordset(ROW(1, 2)::place, '[{"x": 5}, {"y": null}]') WITH ORDINALITY
----
x | y | ordinality
5 | 2 | 1
1 | NULL | 2
SELECT 2

SELECT * FROM json_populate_record(NULL::record, '{"a": "{1,2}"}') AS r (a int[], b text)
----
a | b
{1,2} | NULL
SELECT 1

INSERT INTO item (id, sizes) SELECT * FROM json_to_record('{"id": 2, "sizes": 42}') AS r (id int, sizes int[])
----
ERROR 22P02: expected JSON array

SELECT * FROM jsonb_to_recordset('[{"a": [[1], 2]}]') AS r (a int[])
----
ERROR 22P02: expected JSON array

SELECT * FROM jsonb_to_recordset('[{"a": 1}, {"a": null, "b": "x"}]') AS r (a int, b json)
----
a | b
1 | NULL
NULL | "x"
SELECT 2

SELECT * FROM json_to_record('{}')
----
ERROR 42601: a column definition list is required for functions returning "record"
POSITION: 15

SELECT * FROM unnest(ARRAY[ROW(1, 2)::place, NULL]), coalesce(NULL, 3) AS c, array_fill(1, ARRAY[2]) AS f
----
x | y | c | f
1 | 2 | 3 | {1,1}
NULL | NULL | 3 | {1,1}
SELECT 2

SELECT * FROM unnest(ARRAY[1, 2], ARRAY['a']) AS u (n, t)
----
n | t
1 | a
2 | NULL
SELECT 2

SELECT jsonb_build_object(ARRAY[1, 2], 'v')
----
ERROR 22023: key value must be scalar, not array, composite, or json

SELECT json_object_agg(ROW(1), 2)
----
ERROR 22023: key value must be scalar, not array, composite, or json

SELECT json_build_object(true, 1, timestamp '2020-01-01', 2), jsonb_object('{a,1,b,NULL}'), jsonb_set('{"bb": [1]}', '{a}', '2'), jsonb_insert('{"a": [1]}', '{a,-1}', '2', true), '{"a": [1, 2]}'::jsonb #- '{a,0}'
----
json_build_object | jsonb_object | jsonb_set | jsonb_insert | ?column?
{"true" : 1, "2020-01-01T00:00:00" : 2} | {"a": "1", "b": null} | {"a": 2, "bb": [1]} | {"a": [1, 2]} | {"a": [2]}
SELECT 1

-- Long arrays are compared by sorting.
SELECT a @> b, a && b, b <@ (a || 41), to_jsonb(a) @> to_jsonb(b), to_jsonb(a || 41) @> to_jsonb(b) FROM (SELECT array_agg(g) AS a, array_agg(g + 1) AS b FROM generate_series(1, 40) g) s
----
?column? | ?column? | ?column? | ?column? | ?column?
f | t | t | f | t
SELECT 1

-- A silent path keeps the items before an error.
SELECT jsonb_path_query_first('[{"n": 4}, {"m": 5}]', 'strict $[*].n', '{}', true), jsonb_path_query_array('[1, "a", 2]', '$[*].abs()', silent => true)
----
jsonb_path_query_first | jsonb_path_query_array
4 | [1]
SELECT 1

SELECT jsonb_path_query('["2024-02-29", "12:30:00", "12:30:00+02", "2024-02-29T12:30:00", "2024-02-29 12:30:00-03:30"]', '$[*].datetime()'), jsonb_path_query('["2024-02-29", "12:30:00", "12:30:00+02"]', '$.datetime().type()')
----
jsonb_path_query | jsonb_path_query
"2024-02-29" | "date"
"12:30:00" | "time without time zone"
"12:30:00+02:00" | "time with time zone"
"2024-02-29T12:30:00" | NULL
"2024-02-29T12:30:00-03:30" | NULL
SELECT 5

SELECT jsonb_path_query_array('["10.03.2017", "09.03.2017"]', '$[*] ? (@.datetime("dd.mm.yyyy") >= "2017-03-10 00:00:00".datetime())'), '$.datetime("HH24")'::jsonpath
----
jsonb_path_query_array | jsonpath
["10.03.2017"] | $.datetime("HH24")
SELECT 1

SELECT jsonb_path_query('"2024-02-29 x"', '$.datetime()')
----
ERROR 22031: datetime format is not recognized: "2024-02-29 x"
HINT: Use a datetime template argument to specify the input data format.

SELECT jsonb_path_match('"2024-02-29"', '$.datetime() < "2024-03-01 00:00:00+01".datetime()')
----
ERROR 0A000: cannot convert value from date to timestamp with time zone without time zone usage
HINT: Use *_tz() function for time zone support.

SELECT jsonb_path_match_tz('"2024-02-29"', '$.datetime() < "2024-03-01 00:00:00+01".datetime()')
----
jsonb_path_match_tz
t
SELECT 1

SELECT word, catcode, barelabel FROM pg_get_keywords() WHERE word IN ('select', 'year') ORDER BY 1
----
word | catcode | barelabel
select | R | t
year | U | f
SELECT 2
