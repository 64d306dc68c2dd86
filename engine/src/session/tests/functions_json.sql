CREATE TYPE place AS (x int, y int); CREATE TABLE item (id int PRIMARY KEY, sizes int[], at place, note jsonb)
----

SELECT * FROM json_populate_record(NULL::item, '{"id": 1, "sizes": [[1], [2]], "at": {"y": 2}, "note": {"a": null}, "more": 0}')
----

SELECT jsonb_populate_record(ROW(1, 2)::place, '{"y": "7"}'), (json_populate_record(NULL::place, '{"x": 3}')).x
----

SELECT * FROM jsonb_populate_recordset(ROW(1, 2)::place, '[{"x": 5}, {"y": null}]') WITH ORDINALITY
----

SELECT * FROM json_populate_record(NULL::record, '{"a": "{1,2}"}') AS r (a int[], b text)
----

INSERT INTO item (id, sizes) SELECT * FROM json_to_record('{"id": 2, "sizes": 42}') AS r (id int, sizes int[])
----

SELECT * FROM jsonb_to_recordset('[{"a": [[1], 2]}]') AS r (a int[])
----

SELECT * FROM jsonb_to_recordset('[{"a": 1}, {"a": null, "b": "x"}]') AS r (a int, b json)
----

SELECT * FROM json_to_record('{}')
----

SELECT * FROM unnest(ARRAY[ROW(1, 2)::place, NULL]), coalesce(NULL, 3) AS c, array_fill(1, ARRAY[2]) AS f
----

SELECT * FROM unnest(ARRAY[1, 2], ARRAY['a']) AS u (n, t)
----

SELECT jsonb_build_object(ARRAY[1, 2], 'v')
----

SELECT json_object_agg(ROW(1), 2)
----

SELECT json_build_object(true, 1, timestamp '2020-01-01', 2), jsonb_object('{a,1,b,NULL}'), jsonb_set('{"bb": [1]}', '{a}', '2'), jsonb_insert('{"a": [1]}', '{a,-1}', '2', true), '{"a": [1, 2]}'::jsonb #- '{a,0}'
----

-- Long arrays are compared by sorting.
SELECT a @> b, a && b, b <@ a || 41, to_jsonb(a) @> to_jsonb(b), to_jsonb(a || 41) @> to_jsonb(b) FROM (SELECT array_agg(g) AS a, array_agg(g + 1) AS b FROM generate_series(1, 40) g) s
----

-- A silent path keeps the items before an error.
SELECT jsonb_path_query_first('[{"n": 4}, {"m": 5}]', 'strict $[*].n', '{}', true), jsonb_path_query_array('[1, "a", 2]', '$[*].abs()', silent => true)
----

SELECT jsonb_path_query('["2024-02-29", "12:30:00", "12:30:00+02", "2024-02-29T12:30:00", "2024-02-29 12:30:00-03:30"]', '$[*].datetime()'), jsonb_path_query('["2024-02-29", "12:30:00", "12:30:00+02"]', '$.datetime().type()')
----

SELECT jsonb_path_query_array('["10.03.2017", "09.03.2017"]', '$[*] ? (@.datetime("dd.mm.yyyy") >= "2017-03-10 00:00:00".datetime())'), '$.datetime("HH24")'::jsonpath
----

SELECT jsonb_path_query('"2024-02-29 x"', '$.datetime()')
----

SELECT jsonb_path_match('"2024-02-29"', '$.datetime() < "2024-03-01 00:00:00+01".datetime()')
----

SELECT jsonb_path_match_tz('"2024-02-29"', '$.datetime() < "2024-03-01 00:00:00+01".datetime()')
----

SELECT word, catcode, barelabel FROM pg_get_keywords() WHERE word IN ('select', 'year') ORDER BY 1
----

