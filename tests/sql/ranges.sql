-- Integers and dates are brought to the form [); other bounds stay as they were written.
SELECT '[1,3]'::int4range, '(1,2)'::int8range, ' ( "1.50" , 2 ] '::numrange, '(2024-02-28,2024-02-29]'::daterange, '[,]'::int4range, 'EMPTY'::tsrange, '[-infinity,infinity]'::daterange
----

SELECT int4range(1, 5, '(]'), numrange(1.0, NULL), daterange(NULL, NULL, '[]'), tsrange('2024-01-01', '2024-01-02 12:30'), numrange(2, 2), numrange(2, 2, '[]')
----

SELECT '[2,1]'::int4range
----

SELECT '[1,2'::int4range
----

SELECT '[1,2,3]'::int4range
----

SELECT '[1,2) x'::int4range
----

SELECT '[1,2147483647]'::int4range
----

SELECT int4range(1, 2, '[[')
----

SELECT int4range(1, 2, NULL)
----

-- A multirange is sorted and merged.
SELECT '{[5,7), empty, [1,2], (2,4)}'::int4multirange, ' { } '::nummultirange, nummultirange(numrange(1, 2), numrange(2, 3, '()')), int4multirange(), int4multirange(NULL::int4range), int4multirange(VARIADIC ARRAY[int4range(1, 3), int4range(2, 9)]), multirange(int8range(1, 2)), 'empty'::daterange::datemultirange
----

SELECT '{[1,2),}'::int4multirange
----

SELECT int4multirange(int4range(1, 2), NULL)
----

-- Properties. infinity is a bound, and a string without a type stays text.
CREATE TABLE r (id int PRIMARY KEY, a numrange); INSERT INTO r VALUES (1, 'empty'), (2, '(,2)'), (3, '[1,2]'), (4, '(2,3.0)'), (5, '[2,2]'), (6, '[3,)'), (7, '(,)'), (8, NULL), (9, '[1.00,Infinity]')
----

SELECT a, lower(a), upper(a), isempty(a), lower_inc(a), upper_inc(a), lower_inf(a), upper_inf(a), a IS NULL, a IS NOT NULL, lower('A') FROM r ORDER BY a
----

-- Each operator between all pairs, and the same answers from multiranges.
SELECT x.id, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a && y.a) AS overlap, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a @> y.a) AS contain, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a << y.a) AS below, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a &< y.a) AS not_right, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a &> y.a) AS not_left, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a -|- y.a) AS adjacent FROM r x, r y GROUP BY 1 ORDER BY 1
----

SELECT count(*) FROM r x, r y WHERE (x.a && y.a, x.a <@ y.a, x.a >> y.a, x.a -|- y.a, x.a < y.a) = (multirange(x.a) && y.a, x.a <@ multirange(y.a), multirange(x.a) >> multirange(y.a), x.a -|- multirange(y.a), multirange(x.a) < multirange(y.a))
----

SELECT id, a @> 2.0, 3.0 <@ a, a @> '[1,2)', a * '[1.5,2.5)', range_merge(a, '[5,6)'), multirange(a) - '{[1.5,1.6), [2,2.5]}', multirange(a) + '{[2,3]}', multirange(a) * '{[0,1], [2,9)}' FROM r ORDER BY id
----

SELECT int4range(1, 3) + '[3,5)', int4range(1, 9) - '[5,)', int4range(1, 9) - '(,)', 'empty' + int4range(1, 2)
----

SELECT int4range(1, 2) + int4range(3, 4)
----

SELECT int4range(1, 9) - int4range(3, 4)
----

SELECT int8range(1, 9) @> 3
----

SELECT int4range(1, 9) && int8range(1, 9)
----

SELECT m, m @> 4, m @> 5, m @> int4range(5, 7), m @> '{[1,2), [8,9)}', m && int4range(3, 5), m -|- int4range(3, 5), range_merge(m), upper(m), m IS NULL FROM (VALUES ('{[1,3), [5,9)}'::int4multirange), ('{}')) v (m)
----

SELECT * FROM unnest('{[1,3), [5,)}'::int4multirange) WITH ORDINALITY
----

PREPARE holds AS SELECT id FROM r WHERE a @> $1 AND a @> $2::numeric ORDER BY id; SELECT parameter_types FROM pg_prepared_statements WHERE name = 'holds'; EXECUTE holds('[1,1.5)', 2)
----

-- Aggregates.
SELECT range_agg(a), range_intersect_agg(a), range_agg(multirange(a)), range_intersect_agg(multirange(a)), range_agg(a) FILTER (WHERE false) FROM r WHERE id IN (3, 4, 8)
----

SELECT id, range_agg(a) OVER (ORDER BY id ROWS 1 PRECEDING) FROM r ORDER BY id
----

-- Keys hold equal ranges once, whatever their scale, and rows keep the scale.
CREATE TABLE k (a numrange PRIMARY KEY, m int4multirange UNIQUE, list daterange[]); CREATE INDEX ON k (m DESC, list); INSERT INTO k VALUES ('[1.50,2)', '{}', '{"[2024-01-01,)",empty,NULL}'), ('empty', '{[1,2), [4,5)}', '{}'), ('(,1)', '{[1,2)}', NULL); SELECT * FROM k ORDER BY a; SELECT m FROM k WHERE m > '{}' ORDER BY m DESC
----

INSERT INTO k VALUES ('[1.5,2.0)')
----

SELECT r.id, k.a FROM r JOIN k USING (a) UNION SELECT 1, 'empty'
----

-- In JSON, in rows and in arrays a range is its text.
SELECT to_json(k), to_jsonb(m), json_build_object(a, ARRAY[m]), k, list[1] FROM k ORDER BY a
----

SELECT * FROM jsonb_populate_record(NULL::k, '{"a": "[1,2]", "m": "{[1,2]}", "list": ["empty"]}')
----

-- A constant in a definition keeps the zone in which it was written.
SET TimeZone = 'Asia/Tokyo'; CREATE TABLE stay (during tstzrange DEFAULT '[2024-01-01,2024-01-02)' CHECK (during <@ '[2024-01-01,)')); SET TimeZone = 'UTC'; INSERT INTO stay DEFAULT VALUES RETURNING during; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'stay'::regclass
----

CREATE DOMAIN span AS int4range CHECK (NOT isempty(VALUE)); SELECT '[1,5)'::span @> 2, '[1,5)'::span * '[2,9)', upper('[1,5)'::span)
----

SELECT 'empty'::span
----

-- Polymorphic routines.
CREATE FUNCTION width(anyrange) RETURNS anyelement LANGUAGE sql AS 'SELECT upper($1) - lower($1)'; CREATE FUNCTION hull(m anymultirange) RETURNS anyrange LANGUAGE plpgsql AS 'BEGIN RETURN range_merge(m); END'; CREATE FUNCTION within(anycompatible, anycompatiblerange) RETURNS bool LANGUAGE sql AS 'SELECT $1 <@ $2'; SELECT width(numrange(1, 2.5)), hull('{[1,2), [4,5)}'::int8multirange), within(2, numrange(1, 3))
----

SELECT within(2.5, int4range(1, 3))
----

CREATE FUNCTION guess(anyelement) RETURNS anyrange LANGUAGE sql AS 'SELECT NULL'
----

-- Drivers find the types in the catalog.
SELECT rngtypid::regtype, rngsubtype::regtype, rngmultitypid::regtype, typtype, typcategory, typarray FROM pg_range JOIN pg_type t ON t.oid = rngtypid ORDER BY rngtypid
----
