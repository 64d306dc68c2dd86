-- Collations, domains and the names of fields on their way through a query.
CREATE DOMAIN word AS text COLLATE "de-x-icu"; CREATE TABLE phrase (w word, c text COLLATE "de-x-icu", t text);
INSERT INTO phrase VALUES ('Zug', 'Zug', 'Zug'), ('alt', 'alt', 'alt'); CREATE VIEW plain AS SELECT t AS w, t AS c FROM phrase
----
CREATE DOMAIN
CREATE TABLE
INSERT 0 2
CREATE VIEW

-- The column of USING has the collation of the side that it shows.
SELECT (SELECT min(c) FROM phrase JOIN plain USING (c)) AS first, (SELECT min(c) FROM plain JOIN phrase USING (c)) AS second,
  (SELECT min(w) FROM phrase JOIN plain USING (w)) AS converted, (SELECT min(w) FROM phrase LEFT JOIN plain USING (w)) AS "left",
  (SELECT min(c) FROM plain RIGHT JOIN phrase USING (c)) AS "right", (SELECT min(w) FROM plain FULL JOIN phrase USING (w)) AS "full"
----
first | second | converted | left | right | full
alt | Zug | Zug | alt | alt | alt
SELECT 1

WITH changed AS (UPDATE phrase SET t = t RETURNING c || '' AS c) SELECT min(c) FROM changed
----
min
alt
SELECT 1

-- A cast to the base type leaves a domain.
CREATE DOMAIN positive AS int CHECK (VALUE > 0); CREATE TABLE counted (n positive); INSERT INTO counted VALUES (1);
CREATE FUNCTION minus(x anyelement) RETURNS anyelement LANGUAGE plpgsql AS 'BEGIN RETURN -x; END';
CREATE VIEW negated AS SELECT minus(n::int) FROM counted; TABLE negated
----
CREATE DOMAIN
CREATE TABLE
INSERT 0 1
CREATE FUNCTION
CREATE VIEW
minus
-1
SELECT 1

SELECT pg_typeof(n::int) AS bare, pg_typeof(ARRAY[n::int]) AS list, pg_typeof(coalesce(n::int, n)) AS mixed, pg_typeof(coalesce(n, n)) AS kept,
  pg_typeof(+n) AS signed, (SELECT pg_typeof(x) FROM (VALUES (n::int)) v (x)) AS listed, minus(coalesce(n::int)) FROM counted
----
bare | list | mixed | kept | signed | listed | minus
integer | integer[] | integer | positive | integer | integer | -1
SELECT 1

SELECT minus(n) FROM counted
----
ERROR 23514: value for domain positive violates check constraint "positive_check"
CONTEXT: PL/pgSQL function minus(anyelement) line 1 at RETURN

SELECT coalesce(w::text, w::text) FROM phrase ORDER BY 1
----
coalesce
alt
Zug
SELECT 2

-- A record keeps the names and types of its fields.
CREATE FUNCTION summary() RETURNS record LANGUAGE plpgsql AS $$ DECLARE r record; BEGIN SELECT 1 AS id, 'ann'::text AS name INTO r; RETURN r; END $$;
CREATE FUNCTION pair() RETURNS record LANGUAGE sql SET search_path = public AS 'SELECT 1 AS a, 2 AS b';
CREATE FUNCTION listed() RETURNS SETOF record LANGUAGE plpgsql AS 'BEGIN RETURN QUERY TABLE counted; RETURN NEXT summary(); END';
CREATE FUNCTION name_of() RETURNS text LANGUAGE plpgsql AS 'DECLARE r record := summary(); BEGIN RETURN r.name; END';
SELECT to_json(summary()), to_jsonb(ARRAY[pair()]), name_of(), (SELECT jsonb_agg(r) FROM (SELECT summary() AS r FROM phrase) s)
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
to_json | to_jsonb | name_of | jsonb_agg
{"id":1,"name":"ann"} | [{"a": 1, "b": 2}] | ann | [{"id": 1, "name": "ann"}, {"id": 1, "name": "ann"}]
SELECT 1

SELECT to_json(pair()) FROM phrase
----
to_json
{"a":1,"b":2}
{"a":1,"b":2}
SELECT 2

-- Spellings of types in strings.
SELECT to_regtype(name) FROM unnest(ARRAY['PG_CATALOG . "numeric"(5,2)', '"pg_catalog"."timestamptz"[]', 'int ARRAY[3]', 'public . "positive"[3]', 'float(3)',
  'interval day to second(2)', 'national character varying(3)', '"pg_catalog"."anyelement"', 'TRIGGER', 'postgres.pg_catalog.int4', '"INT4"']) name
----
to_regtype
numeric
timestamp with time zone[]
integer[]
positive[]
real
interval
character varying
anyelement
trigger
integer
NULL
SELECT 11

CREATE FUNCTION "a(b"(numeric, positive) RETURNS int RETURN 1;
SELECT to_regprocedure('"a(b"(numeric(5,2), "public"."positive")'), '"pg_catalog".+(numeric(5,2), "numeric")'::regoperator
----
CREATE FUNCTION
to_regprocedure | regoperator
"a(b"(numeric,positive) | +(numeric,numeric)
SELECT 1

-- differs: PostgreSQL 15 takes two names of one column for one key, and returns rows that fail HAVING; version 18 answers as Quorate does
SELECT x, y, count(*) FROM (SELECT g AS x, g AS y FROM generate_series(1, 2) g) s GROUP BY CUBE (x, y) HAVING y IS NULL ORDER BY 1, 2
----
x | y | count
1 | NULL | 1
2 | NULL | 1
NULL | NULL | 2
SELECT 3
---- PostgreSQL
x | y | count  [23, 23, 20]
\N | \N | 2
\N | 1 | 1
\N | 2 | 1
SELECT 3

-- A definition shows where an operator or a function takes a value of a domain as its base type.
CREATE DOMAIN amount AS numeric(9, 2); CREATE DOMAIN code AS varchar(8); CREATE DOMAIN label AS text;
CREATE TABLE priced (a amount, b amount, c code, w label, CHECK (a < 1000), CHECK (-a < b), CHECK (abs(a) IN (1, 2)), CHECK (coalesce(a, b) > 0),
    CHECK (coalesce(a, 1) > 0), CHECK (c <> ''), CHECK (lower(w) = w), CHECK (w IN ('x', 'y')), CHECK (a IS NOT NULL), CHECK (num_nulls(a, w) < 2));
CREATE INDEX by_word ON priced (lower(w));
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'priced'::regclass ORDER BY pg_get_constraintdef(oid) COLLATE "C";
SELECT pg_get_indexdef('by_word'::regclass)
----
CREATE DOMAIN
CREATE DOMAIN
CREATE DOMAIN
CREATE TABLE
CREATE INDEX
pg_get_constraintdef
CHECK (((- (a)::numeric) < (b)::numeric))
CHECK (((COALESCE(a, b))::numeric > (0)::numeric))
CHECK (((a)::numeric < (1000)::numeric))
CHECK (((c)::text <> ''::text))
CHECK (((w)::text = ANY (ARRAY['x'::text, 'y'::text])))
CHECK ((COALESCE((a)::numeric, (1)::numeric) > (0)::numeric))
CHECK ((a IS NOT NULL))
CHECK ((abs((a)::numeric) = ANY (ARRAY[(1)::numeric, (2)::numeric])))
CHECK ((lower((w)::text) = (w)::text))
CHECK ((num_nulls(a, w) < 2))
SELECT 10
pg_get_indexdef
CREATE INDEX by_word ON public.priced USING btree (lower((w)::text))
SELECT 1

-- A cast that is written, as in a dump, is shown once. A polymorphic routine gets the domain itself.
CREATE FUNCTION type_of(anyelement) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT pg_typeof($1)::text';
CREATE TABLE reloaded (a amount, w label, CONSTRAINT c1 CHECK (a::numeric < 1000), CONSTRAINT c2 CHECK (lower(w::text) = w::text),
    CONSTRAINT c3 CHECK (type_of(w) = 'label'), CONSTRAINT c4 CHECK (type_of(w::text) = 'text'), CONSTRAINT c5 CHECK (trim(w) <> ''));
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'reloaded'::regclass ORDER BY conname
----
CREATE FUNCTION
CREATE TABLE
pg_get_constraintdef
CHECK (((a)::numeric < (1000)::numeric))
CHECK ((lower((w)::text) = (w)::text))
CHECK ((type_of(w) = 'label'::text))
CHECK ((type_of((w)::text) = 'text'::text))
CHECK ((TRIM(BOTH FROM w) <> ''::text))
SELECT 5
