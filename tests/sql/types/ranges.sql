-- Integers and dates are brought to the form [); other bounds stay as they were written.
SELECT '[1,3]'::int4range, '(1,2)'::int8range, ' ( "1.50" , 2 ] '::numrange, '(2024-02-28,2024-02-29]'::daterange, '[,]'::int4range, 'EMPTY'::tsrange, '[-infinity,infinity]'::daterange
----
int4range | int8range | numrange | daterange | int4range | tsrange | daterange
[1,4) | empty | (1.50,2] | [2024-02-29,2024-03-01) | (,) | empty | [-infinity,infinity]
SELECT 1

SELECT int4range(1, 5, '(]'), numrange(1.0, NULL), daterange(NULL, NULL, '[]'), tsrange('2024-01-01', '2024-01-02 12:30'), numrange(2, 2), numrange(2, 2, '[]')
----
int4range | numrange | daterange | tsrange | numrange | numrange
[2,6) | [1.0,) | (,) | ["2024-01-01 00:00:00","2024-01-02 12:30:00") | empty | [2,2]
SELECT 1

SELECT '[2,1]'::int4range
----
ERROR 22000: range lower bound must be less than or equal to range upper bound
POSITION: 8

SELECT '[1,2'::int4range
----
ERROR 22P02: malformed range literal: "[1,2"
POSITION: 8
DETAIL: The text ends within a bound.

SELECT '[1,2,3]'::int4range
----
ERROR 22P02: malformed range literal: "[1,2,3]"
POSITION: 8
DETAIL: A range has only two bounds.

SELECT '[1,2) x'::int4range
----
ERROR 22P02: malformed range literal: "[1,2) x"
POSITION: 8
DETAIL: Text follows the range.

SELECT '[1,2147483647]'::int4range
----
ERROR 22003: integer out of range
POSITION: 8

SELECT int4range(1, 2, '[[')
----
ERROR 42601: invalid range bound flags
HINT: Write one of [), [], (] and ().

SELECT int4range(1, 2, NULL)
----
ERROR 22000: range constructor flags argument must not be null

-- A multirange is sorted and merged.
SELECT '{[5,7), empty, [1,2], (2,4)}'::int4multirange, ' { } '::nummultirange, nummultirange(numrange(1, 2), numrange(2, 3, '()')), int4multirange(), int4multirange(NULL::int4range), int4multirange(VARIADIC ARRAY[int4range(1, 3), int4range(2, 9)]), multirange(int8range(1, 2)), 'empty'::daterange::datemultirange
----
int4multirange | nummultirange | nummultirange | int4multirange | int4multirange | int4multirange | multirange | datemultirange
{[1,4),[5,7)} | {} | {[1,2),(2,3)} | {} | NULL | {[1,9)} | {[1,2)} | {}
SELECT 1

SELECT '{[1,2),}'::int4multirange
----
ERROR 22P02: malformed multirange literal: "{[1,2),}"
POSITION: 8
DETAIL: A range begins with [ or (.

SELECT int4multirange(int4range(1, 2), NULL)
----
ERROR 22004: multirange values cannot contain null members

-- Properties. infinity is a bound, and a string without a type stays text.
CREATE TABLE r (id int PRIMARY KEY, a numrange); INSERT INTO r VALUES (1, 'empty'), (2, '(,2)'), (3, '[1,2]'), (4, '(2,3.0)'), (5, '[2,2]'), (6, '[3,)'), (7, '(,)'), (8, NULL), (9, '[1.00,Infinity]')
----
CREATE TABLE
INSERT 0 9

SELECT a, lower(a), upper(a), isempty(a), lower_inc(a), upper_inc(a), lower_inf(a), upper_inf(a), a IS NULL, a IS NOT NULL, lower('A') FROM r ORDER BY a
----
a | lower | upper | isempty | lower_inc | upper_inc | lower_inf | upper_inf | ?column? | ?column? | lower
empty | NULL | NULL | t | f | f | f | f | f | t | a
(,2) | NULL | 2 | f | f | f | t | f | f | t | a
(,) | NULL | NULL | f | f | f | t | t | f | t | a
[1,2] | 1 | 2 | f | t | t | f | f | f | t | a
[1.00,Infinity] | 1.00 | Infinity | f | t | t | f | f | f | t | a
[2,2] | 2 | 2 | f | t | t | f | f | f | t | a
(2,3.0) | 2 | 3.0 | f | f | f | f | f | f | t | a
[3,) | 3 | NULL | f | t | f | f | t | f | t | a
NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | t | f | a
SELECT 9

-- Each operator between all pairs, and the same answers from multiranges.
SELECT x.id, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a && y.a) AS overlap, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a @> y.a) AS contain, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a << y.a) AS below, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a &< y.a) AS not_right, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a &> y.a) AS not_left, string_agg(y.id::text, '' ORDER BY y.id) FILTER (WHERE x.a -|- y.a) AS adjacent FROM r x, r y GROUP BY 1 ORDER BY 1
----
id | overlap | contain | below | not_right | not_left | adjacent
1 | NULL | 1 | NULL | NULL | NULL | NULL
2 | 2379 | 12 | 456 | 2345679 | 27 | 5
3 | 23579 | 135 | 46 | 345679 | 2379 | 4
4 | 479 | 14 | 6 | 4679 | 234579 | 356
5 | 3579 | 15 | 46 | 345679 | 23579 | 24
6 | 679 | 16 | NULL | 67 | 2345679 | 4
7 | 2345679 | 12345679 | NULL | 67 | 27 | NULL
8 | NULL | NULL | NULL | NULL | NULL | NULL
9 | 2345679 | 13459 | NULL | 679 | 2379 | NULL
SELECT 9

SELECT count(*) FROM r x, r y WHERE (x.a && y.a, x.a <@ y.a, x.a >> y.a, x.a -|- y.a, x.a < y.a) = (multirange(x.a) && y.a, x.a <@ multirange(y.a), multirange(x.a) >> multirange(y.a), x.a -|- multirange(y.a), multirange(x.a) < multirange(y.a))
----
count
64
SELECT 1

SELECT id, a @> 2.0, 3.0 <@ a, a @> '[1,2)', a * '[1.5,2.5)', range_merge(a, '[5,6)'), multirange(a) - '{[1.5,1.6), [2,2.5]}', multirange(a) + '{[2,3]}', multirange(a) * '{[0,1], [2,9)}' FROM r ORDER BY id
----
id | ?column? | ?column? | ?column? | ?column? | range_merge | ?column? | ?column? | ?column?
1 | f | f | f | empty | [5,6) | {} | {[2,3]} | {}
2 | f | f | t | [1.5,2) | (,6) | {(,1.5),[1.6,2)} | {(,3]} | {[0,1]}
3 | t | f | t | [1.5,2] | [1,6) | {[1,1.5),[1.6,2)} | {[1,3]} | {[1,1],[2,2]}
4 | f | f | f | (2,2.5) | (2,6) | {(2.5,3.0)} | {[2,3]} | {(2,3.0)}
5 | t | f | f | [2,2] | [2,6) | {} | {[2,3]} | {[2,2]}
6 | f | t | f | empty | [3,) | {[3,)} | {[2,)} | {[3,9)}
7 | t | t | t | [1.5,2.5) | (,) | {(,1.5),[1.6,2),(2.5,)} | {(,)} | {[0,1],[2,9)}
8 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL
9 | t | t | t | [1.5,2.5) | [1.00,Infinity] | {[1.00,1.5),[1.6,2),(2.5,Infinity]} | {[1.00,Infinity]} | {[1.00,1],[2,9)}
SELECT 9

SELECT int4range(1, 3) + '[3,5)', int4range(1, 9) - '[5,)', int4range(1, 9) - '(,)', 'empty' + int4range(1, 2)
----
?column? | ?column? | ?column? | ?column?
[1,5) | [1,5) | empty | [1,2)
SELECT 1

SELECT int4range(1, 2) + int4range(3, 4)
----
ERROR 22000: result of range union would not be contiguous

SELECT int4range(1, 9) - int4range(3, 4)
----
ERROR 22000: result of range difference would not be contiguous

SELECT int8range(1, 9) @> 3
----
ERROR 42883: operator does not exist: int8range @> integer
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

SELECT int4range(1, 9) && int8range(1, 9)
----
ERROR 42883: operator does not exist: int4range && int8range
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

SELECT m, m @> 4, m @> 5, m @> int4range(5, 7), m @> '{[1,2), [8,9)}', m && int4range(3, 5), m -|- int4range(3, 5), range_merge(m), upper(m), m IS NULL FROM (VALUES ('{[1,3), [5,9)}'::int4multirange), ('{}')) v (m)
----
m | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | range_merge | upper | ?column?
{[1,3),[5,9)} | f | t | t | t | f | f | [1,9) | 9 | f
{} | f | f | f | f | f | f | empty | NULL | f
SELECT 2

SELECT * FROM unnest('{[1,3), [5,)}'::int4multirange) WITH ORDINALITY
----
unnest | ordinality
[1,3) | 1
[5,) | 2
SELECT 2

PREPARE holds AS SELECT id FROM r WHERE a @> $1 AND a @> $2::numeric ORDER BY id; SELECT parameter_types FROM pg_prepared_statements WHERE name = 'holds'; EXECUTE holds('[1,1.5)', 2)
----
PREPARE
parameter_types
{numrange,numeric}
SELECT 1
id
3
7
9
SELECT 3

-- Aggregates.
SELECT range_agg(a), range_intersect_agg(a), range_agg(multirange(a)), range_intersect_agg(multirange(a)), range_agg(a) FILTER (WHERE false) FROM r WHERE id IN (3, 4, 8)
----
range_agg | range_intersect_agg | range_agg | range_intersect_agg | range_agg
{[1,3.0)} | empty | {[1,3.0)} | {} | NULL
SELECT 1

SELECT id, range_agg(a) OVER (ORDER BY id ROWS 1 PRECEDING) FROM r ORDER BY id
----
id | range_agg
1 | {}
2 | {(,2)}
3 | {(,2]}
4 | {[1,3.0)}
5 | {[2,3.0)}
6 | {[2,2],[3,)}
7 | {(,)}
8 | {(,)}
9 | {[1.00,Infinity]}
SELECT 9

-- Keys hold equal ranges once, whatever their scale, and rows keep the scale.
CREATE TABLE k (a numrange PRIMARY KEY, m int4multirange UNIQUE, list daterange[]); CREATE INDEX ON k (m DESC, list); INSERT INTO k VALUES ('[1.50,2)', '{}', '{"[2024-01-01,)",empty,NULL}'), ('empty', '{[1,2), [4,5)}', '{}'), ('(,1)', '{[1,2)}', NULL); SELECT * FROM k ORDER BY a; SELECT m FROM k WHERE m > '{}' ORDER BY m DESC
----
CREATE TABLE
CREATE INDEX
INSERT 0 3
a | m | list
empty | {[1,2),[4,5)} | {}
(,1) | {[1,2)} | NULL
[1.50,2) | {} | {"[2024-01-01,)",empty,NULL}
SELECT 3
m
{[1,2),[4,5)}
{[1,2)}
SELECT 2

INSERT INTO k VALUES ('[1.5,2.0)')
----
ERROR 23505: duplicate key value violates unique constraint "k_pkey"
DETAIL: Key (a)=([1.5,2.0)) already exists.

SELECT r.id, k.a FROM r JOIN k USING (a) UNION SELECT 1, 'empty'
----
id | a
1 | empty
SELECT 1

-- In JSON, in rows and in arrays a range is its text.
SELECT to_json(k), to_jsonb(m), json_build_object(a, ARRAY[m]), k, list[1] FROM k ORDER BY a
----
to_json | to_jsonb | json_build_object | k | list
{"a":"empty","m":"{[1,2),[4,5)}","list":[]} | "{[1,2),[4,5)}" | {"empty" : ["{[1,2),[4,5)}"]} | (empty,"{[1,2),[4,5)}",{}) | NULL
{"a":"(,1)","m":"{[1,2)}","list":null} | "{[1,2)}" | {"(,1)" : ["{[1,2)}"]} | ("(,1)","{[1,2)}",) | NULL
{"a":"[1.50,2)","m":"{}","list":["[2024-01-01,)","empty",null]} | "{}" | {"[1.50,2)" : ["{}"]} | ("[1.50,2)",{},"{""[2024-01-01,)"",empty,NULL}") | [2024-01-01,)
SELECT 3

SELECT * FROM jsonb_populate_record(NULL::k, '{"a": "[1,2]", "m": "{[1,2]}", "list": ["empty"]}')
----
a | m | list
[1,2] | {[1,3)} | {empty}
SELECT 1

-- A constant in a definition keeps the zone in which it was written.
SET TimeZone = 'Asia/Tokyo'; CREATE TABLE stay (during tstzrange DEFAULT '[2024-01-01,2024-01-02)' CHECK (during <@ '[2024-01-01,)')); SET TimeZone = 'UTC'; INSERT INTO stay DEFAULT VALUES RETURNING during; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'stay'::regclass
----
SET
CREATE TABLE
SET
during
["2023-12-31 15:00:00+00","2024-01-01 15:00:00+00")
INSERT 0 1
pg_get_constraintdef
CHECK ((during <@ '["2023-12-31 15:00:00+00",)'::tstzrange))
SELECT 1

CREATE DOMAIN span AS int4range CHECK (NOT isempty(VALUE)); SELECT '[1,5)'::span @> 2, '[1,5)'::span * '[2,9)', upper('[1,5)'::span)
----
CREATE DOMAIN
?column? | ?column? | upper
t | [2,5) | 5
SELECT 1

SELECT 'empty'::span
----
ERROR 23514: value for domain span violates check constraint "span_check"

-- Polymorphic routines.
CREATE FUNCTION width(anyrange) RETURNS anyelement LANGUAGE sql AS 'SELECT upper($1) - lower($1)'; CREATE FUNCTION hull(m anymultirange) RETURNS anyrange LANGUAGE plpgsql AS 'BEGIN RETURN range_merge(m); END'; CREATE FUNCTION within(anycompatible, anycompatiblerange) RETURNS bool LANGUAGE sql AS 'SELECT $1 <@ $2'; SELECT width(numrange(1, 2.5)), hull('{[1,2), [4,5)}'::int8multirange), within(2, numrange(1, 3))
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
width | hull | within
1.5 | [1,5) | t
SELECT 1

SELECT within(2.5, int4range(1, 3))
----
ERROR 42883: function within(numeric, int4range) does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

CREATE FUNCTION guess(anyelement) RETURNS anyrange LANGUAGE sql AS 'SELECT NULL'
----
ERROR 42P13: cannot determine result data type
DETAIL: A result of type anyrange requires an input whose type determines it.

-- Drivers find the types in the catalog.
SELECT rngtypid::regtype, rngsubtype::regtype, rngmultitypid::regtype, typtype, typcategory, typarray FROM pg_range JOIN pg_type t ON t.oid = rngtypid ORDER BY rngtypid
----
rngtypid | rngsubtype | rngmultitypid | typtype | typcategory | typarray
int4range | integer | int4multirange | r | R | 3905
numrange | numeric | nummultirange | r | R | 3907
tsrange | timestamp without time zone | tsmultirange | r | R | 3909
tstzrange | timestamp with time zone | tstzmultirange | r | R | 3911
daterange | date | datemultirange | r | R | 3913
int8range | bigint | int8multirange | r | R | 3927
SELECT 6

-- The text of a range depends on settings, so it cannot be stored as a key.
CREATE TABLE shown (r tstzrange, t text GENERATED ALWAYS AS (r::text) STORED)
----
ERROR 42P17: generation expression is not immutable
POSITION: 62

-- An overlap is searched for from either side.
SELECT n, m && int4range(n, n + 2) AS with_range, int4multirange(int4range(n, n + 1), int4range(n + 10, NULL)) && m AS with_multirange FROM (VALUES ('{[1,2),[4,6),[9,11)}'::int4multirange)) v(m), generate_series(-1, 11) n
----
n | with_range | with_multirange
-1 | f | t
0 | t | t
1 | t | t
2 | f | f
3 | t | f
4 | t | t
5 | t | t
6 | f | f
7 | f | f
8 | t | f
9 | t | t
10 | t | t
11 | f | f
SELECT 13
