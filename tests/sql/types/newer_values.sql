-- Expressions and values of PostgreSQL 16 to 18. The answers are those of 18, apart from the wording of errors.
-- Quorate only from here on: PostgreSQL 15 lacks them
SELECT doc, doc IS JSON AS value, doc IS JSON SCALAR AS scalar, doc IS JSON ARRAY AS list, doc IS NOT JSON OBJECT WITHOUT UNIQUE KEYS AS other,
    doc IS JSON VALUE WITH UNIQUE AS distinct_keys
FROM (VALUES (' 1 '), ('null'), ('[1, "a"]'), ('{"a": "a", "b": {"a": 1}}'), ('[{"a": {}, "\u0061" : 2}]'), ('"\u0000"'), ('"\ud800"'), ('{a}'), ('1 2'),
    (''), (NULL)) given (doc)
----
doc | value | scalar | list | other | distinct_keys
 1  | t | t | f | t | t
null | t | t | f | t | t
[1, "a"] | t | f | t | t | t
{"a": "a", "b": {"a": 1}} | t | f | f | f | t
[{"a": {}, "\u0061" : 2}] | t | f | t | t | f
"\u0000" | t | t | f | t | f
"\ud800" | t | t | f | t | f
{a} | f | f | f | t | f
1 2 | f | f | f | t | f
 | f | f | f | t | f
NULL | NULL | NULL | NULL | NULL | NULL
SELECT 11

SELECT '{"a": 1, "a": 2}'::json IS JSON WITH UNIQUE KEYS, '{"a": 1, "a": 2}'::jsonb IS JSON OBJECT WITH UNIQUE KEYS, '[]'::bytea IS JSON ARRAY,
    '1'::char(3) IS JSON, NOT '[' || ']' IS JSON
----
?column? | ?column? | ?column? | ?column? | ?column?
f | t | t | t | f
SELECT 1

SELECT 1 IS JSON
----
ERROR 42804: cannot use type integer in IS JSON predicate
POSITION: 8

SELECT '\xff'::bytea IS JSON
----
ERROR 22021: invalid byte sequence for encoding "UTF8": 0xff

CREATE TABLE message (body varchar CHECK (body IS JSON OBJECT WITH UNIQUE KEYS), is_plain bool GENERATED ALWAYS AS (body IS NOT JSON));
CREATE VIEW listed AS SELECT body FROM message WHERE body::jsonb IS JSON ARRAY OR body IS NOT JSON SCALAR;
SELECT pg_get_constraintdef(oid), pg_get_expr(conbin, conrelid, true), pg_get_viewdef('listed') ~ 'NOT \(\(.*body\)::text IS JSON SCALAR'
    FROM pg_constraint WHERE conrelid = 'message'::regclass
----
CREATE TABLE
CREATE VIEW
pg_get_constraintdef | pg_get_expr | ?column?
CHECK (((body)::text IS JSON OBJECT WITH UNIQUE KEYS)) | body::text IS JSON OBJECT WITH UNIQUE KEYS | t
SELECT 1

INSERT INTO message VALUES ('[]')
----
ERROR 23514: new row for relation "message" violates check constraint "message_body_check"
DETAIL: Failing row contains ([], virtual).

-- UUIDs of version 7 ascend, and begin with the milliseconds since 1970.
SELECT substr(uuidv4()::text, 15, 1), substr(uuidv7()::text, 15, 1), substr(uuidv7()::text, 20, 1) IN ('8', '9', 'a', 'b'), uuidv7(NULL)
----
substr | substr | ?column? | uuidv7
4 | 7 | t | NULL
SELECT 1

SELECT bool_and(id > before) FROM (SELECT id, lag(id) OVER (ORDER BY n) AS before FROM (SELECT n, uuidv7() AS id FROM generate_series(1, 500) n) made) pairs
----
bool_and
t
SELECT 1

SELECT round((('x' || left(replace(uuidv7(shift => '-10 days')::text, '-', ''), 12))::bit(48)::bigint / 1000 - extract(epoch FROM now())) / 86400)
----
round
-10
SELECT 1

SELECT uuidv7('-1000 years')
----
ERROR 22008: timestamp out of range for UUID version 7

SELECT uuidv7('infinity')
----
ERROR 22008: timestamp out of range for UUID version 7

-- The examples of RFC 9562, the last time of version 7, and variants without a version.
SELECT uuid_extract_version(id) AS version, uuid_extract_timestamp(id) AS at
FROM unnest('{c232ab00-9414-11ec-b3c8-9f6bdeced846, 017f22e2-79b0-7cc3-98c4-dc0c0c07398f, 919108f7-52d1-4320-9bac-f847db4148a8,
    ffffffff-ffff-7fff-bfff-ffffffffffff, 11111111-1111-1111-1111-111111111111, ffffffff-ffff-ffff-ffff-ffffffffffff, NULL}'::uuid[]) id
----
version | at
1 | 2022-02-22 19:22:22+00
7 | 2022-02-22 19:22:22+00
4 | NULL
7 | 10889-08-02 05:31:50.655+00
NULL | NULL
NULL | NULL
NULL | NULL
SELECT 7

SELECT uuid_extract_timestamp(uuidv7()) BETWEEN now() - interval '1 minute' AND now() + interval '1 minute' AS is_recent
----
is_recent
t
SELECT 1

-- pg_c_utf8 and the provider builtin order by code points.
CREATE COLLATION points (provider = builtin, locale = 'C.UTF-8'); CREATE TABLE word (a text COLLATE pg_catalog.pg_c_utf8 UNIQUE, b text COLLATE points);
INSERT INTO word VALUES ('é', 'é'), ('Z', 'Z'), ('a', 'a');
SELECT string_agg(upper(a), '' ORDER BY a), string_agg(b, '' ORDER BY b) FROM word
----
CREATE COLLATION
CREATE TABLE
INSERT 0 3
string_agg | string_agg
ZAÉ | Zaé
SELECT 1

CREATE DATABASE by_points TEMPLATE template0 LOCALE_PROVIDER builtin LOCALE 'C' BUILTIN_LOCALE 'C.UTF-8'
----
CREATE DATABASE

CREATE DATABASE wrong TEMPLATE template0 LOCALE_PROVIDER builtin
----
ERROR 22023: LOCALE or BUILTIN_LOCALE must be specified

CREATE DATABASE wrong TEMPLATE template0 LOCALE_PROVIDER builtin BUILTIN_LOCALE 'de'
----
ERROR 42809: invalid locale name "de" for builtin provider

CREATE DATABASE wrong TEMPLATE template0 BUILTIN_LOCALE 'C'
----
ERROR 42P17: BUILTIN_LOCALE cannot be specified unless locale provider is builtin

-- Labels of ltree
CREATE EXTENSION ltree; CREATE TABLE shelf (path ltree PRIMARY KEY); CREATE INDEX ON shelf USING gist (path);
INSERT INTO shelf VALUES ('books.sci-fi'), ('books.sci'), ('books.sci.old'), ('books.sci_fi'), ('-');
SELECT path, path ~ 'books.sci-*' AS by_pattern, path @ 'sci-fi | -' AS by_word, path <@ 'books.sci' AS below FROM shelf ORDER BY path
----
CREATE EXTENSION
CREATE TABLE
CREATE INDEX
INSERT 0 5
path | by_pattern | by_word | below
- | f | t | f
books.sci | f | f | t
books.sci.old | f | f | t
books.sci-fi | t | t | f
books.sci_fi | f | f | f
SELECT 5

SELECT path, '!a-b|-.*'::lquery, 'a-b&!-'::ltxtquery, nlevel(repeat('x', 1000)::ltree) FROM shelf WHERE path ~ 'books.sci-fi.*'
----
path | lquery | ltxtquery | nlevel
books.sci-fi | !a-b|-.* | a-b & !- | 1
SELECT 1

-- Infinite intervals
CREATE TABLE plan (keep interval PRIMARY KEY, days interval day); CREATE INDEX ON plan (days DESC);
INSERT INTO plan SELECT it, it FROM unnest('{+Infinity, -infinity, 1 day 1 hour, 178956970 years 7 mons 2147483647 days}'::interval[]) it;
SELECT keep, days, isfinite(keep), keep > '1000 years' FROM plan ORDER BY keep
----
CREATE TABLE
CREATE INDEX
INSERT 0 4
keep | days | isfinite | ?column?
-infinity | -infinity | f | f
1 day 01:00:00 | 1 day | t | f
178956970 years 7 mons 2147483647 days | 178956970 years 7 mons 2147483647 days | t | t
infinity | infinity | f | t
SELECT 4

SELECT keep FROM plan WHERE keep = 'infinity' UNION ALL SELECT min(days) FROM plan
----
keep
infinity
-infinity
SELECT 2

INSERT INTO plan VALUES (' infinity ')
----
ERROR 23505: duplicate key value violates unique constraint "plan_pkey"
DETAIL: Key (keep)=(infinity) already exists.

SELECT -it, it + '1 day', it + it, it * -2, it / 0.5, justify_interval(it), date_trunc('day', it), to_char(it, 'HH'), it::interval(2), to_json(it),
    extract(epoch FROM it), extract(hour FROM it), extract(month FROM it) FROM (VALUES (interval 'infinity'), ('-infinity')) given (it)
----
?column? | ?column? | ?column? | ?column? | ?column? | justify_interval | date_trunc | to_char | it | to_json | extract | extract | extract
-infinity | infinity | infinity | -infinity | infinity | infinity | infinity | NULL | infinity | "infinity" | Infinity | Infinity | NULL
infinity | -infinity | -infinity | infinity | -infinity | -infinity | -infinity | NULL | -infinity | "-infinity" | -Infinity | -Infinity | NULL
SELECT 2

SELECT interval '-1 day' * 'infinity', date '2020-01-01' + interval 'infinity', timestamptz '2020-01-01' - interval 'infinity',
    timestamp 'infinity' - '2020-01-01', timestamp '-infinity' - 'infinity', age(timestamp 'infinity')
----
?column? | ?column? | ?column? | ?column? | ?column? | age
-infinity | infinity | -infinity | infinity | -infinity | -infinity
SELECT 1

SELECT sum(it), avg(it), max(it) FROM unnest('{infinity, 1 day}'::interval[]) it
----
sum | avg | max
infinity | infinity | infinity
SELECT 1

SELECT at, count(*) OVER (ORDER BY at RANGE BETWEEN 'infinity' PRECEDING AND 'infinity' PRECEDING),
    count(*) OVER (ORDER BY at RANGE BETWEEN 'infinity' FOLLOWING AND 'infinity' FOLLOWING)
FROM unnest('{-infinity, 2020-01-01, infinity}'::timestamp[]) at ORDER BY at
----
at | count | count
-infinity | 1 | 3
2020-01-01 00:00:00 | 1 | 1
infinity | 3 | 1
SELECT 3

SELECT interval 'infinity' - 'infinity'
----
ERROR 22008: interval out of range

SELECT interval 'infinity' * 0
----
ERROR 22008: interval out of range

SELECT timestamp 'infinity' - interval 'infinity'
----
ERROR 22008: timestamp out of range

SELECT timestamp 'infinity' - timestamp 'infinity'
----
ERROR 22008: interval out of range

SELECT time '1:00' + interval 'infinity'
----
ERROR 22008: an infinite interval has no time of day

SELECT timetz '1:00' - interval 'infinity'
----
ERROR 22008: an infinite interval has no time of day

SELECT interval 'infinity'::time
----
ERROR 22008: an infinite interval has no time of day

SELECT date_bin('infinity', now(), now())
----
ERROR 22008: timestamps cannot be binned into infinite intervals

SELECT generate_series(now(), now(), 'infinity')
----
ERROR 22023: step size cannot be infinite

SELECT interval 'infinity ago'
----
ERROR 22007: invalid input syntax for type interval: "infinity ago"
POSITION: 17

-- Unlike in PostgreSQL 18, the greatest fields remain a finite interval, since earlier releases could store them.
SELECT it, isfinite(it), it < 'infinity' FROM (VALUES (interval '178956970 years 7 mons 2147483647 days 9223372036854775807 microseconds')) given (it)
----
it | isfinite | ?column?
178956970 years 7 mons 2147483647 days 2562047788:00:54.775807 | t | t
SELECT 1

-- Unlike there too, a user's function keeps a name that it could have had in an earlier release.
CREATE FUNCTION uuidv7() RETURNS uuid RETURN uuid '00000000-0000-7000-8000-000000000000'; SELECT uuidv7(), pg_catalog.uuidv7() <> uuidv7()
----
CREATE FUNCTION
uuidv7 | ?column?
00000000-0000-7000-8000-000000000000 | t
SELECT 1
