-- An assignment to a field or an element checks the domains around it.
CREATE TYPE pair AS (a int, b int);
CREATE DOMAIN ord AS pair CHECK ((VALUE).a <= (VALUE).b);
CREATE DOMAIN pos AS int CHECK (VALUE > 0);
CREATE DOMAIN nn AS int NOT NULL;
CREATE DOMAIN sorted AS int[] CHECK (VALUE[1] <= VALUE[2]);
CREATE DOMAIN short AS int[] CHECK (cardinality(VALUE) < 22);
CREATE TYPE holder AS (o ord, p pos, s sorted, ps pos[]);
CREATE TYPE strict AS (n nn, m int)
----
CREATE TYPE
CREATE DOMAIN
CREATE DOMAIN
CREATE DOMAIN
CREATE DOMAIN
CREATE DOMAIN
CREATE TYPE
CREATE TYPE

DO $$ DECLARE x ord := (1,2); BEGIN x.a := 5; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x ord := (1,2); BEGIN x.a := 5; EXCEPTION WHEN check_violation THEN RAISE NOTICE '%', x; END $$
----
NOTICE: (1,2)
DO

DO $$ DECLARE x ord := (1,2); BEGIN SELECT 5 INTO x.a; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at SQL statement

DO $$ DECLARE x ord := (1,2); BEGIN SELECT 5, 4 INTO x; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at SQL statement

DO $$ DECLARE x ord := (1,2); BEGIN FOR x IN SELECT 5, 4 LOOP RAISE NOTICE '%', x; END LOOP; END $$
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at FOR over SELECT rows

DO $$ DECLARE x ord := (1,2); BEGIN FOREACH x.a IN ARRAY ARRAY[1,7] LOOP RAISE NOTICE '%', x; END LOOP; END $$
----
NOTICE: (1,2)
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at FOREACH over array

DO $$ DECLARE x ord; BEGIN x.a := 5; RAISE NOTICE '%', x; x.b := 1; END $$
----
NOTICE: (5,)
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x sorted := '{1,2}'; BEGIN x[1] := 5; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain sorted violates check constraint "sorted_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x sorted := '{1,2}'; BEGIN x[1:1] := '{5}'; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain sorted violates check constraint "sorted_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x sorted := array_fill(1, '{20}'); BEGIN x[1] := 5; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain sorted violates check constraint "sorted_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x short := array_fill(1, '{20}'); BEGIN x := x || 1; x := x || 1; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain short violates check constraint "short_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x pos[] := '{1,2}'; BEGIN x[1] := -5; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain pos violates check constraint "pos_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x pos[] := array_fill(1, '{20}'); BEGIN x[1] := -5; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain pos violates check constraint "pos_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x ord[] := ARRAY[(1,2)::ord]; BEGIN x[1].a := 5; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE x ord[] := array_fill((1,2)::ord, '{20}'); BEGIN x[1].a := 5; RAISE NOTICE '%', x; END $$
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h holder := ((1,2),1,'{1,2}','{1}'); BEGIN h.p := -1; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain pos violates check constraint "pos_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h holder := ((1,2),1,'{1,2}','{1}'); BEGIN h.o.a := 5; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h holder := ((1,2),1,'{1,2}','{1}'); BEGIN h.s[1] := 5; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain sorted violates check constraint "sorted_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h holder := ((1,2),1,'{1,2}','{1}'); BEGIN h.ps[1] := -5; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain pos violates check constraint "pos_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h record := ((1,2),1,'{1,2}','{1}')::holder; BEGIN h.p := -1; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain pos violates check constraint "pos_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h record := ((1,2),1,'{1,2}','{1}')::holder; BEGIN h.s[1] := 5; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain sorted violates check constraint "sorted_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h record := ((1,2),1,'{1,2}','{1}')::holder; BEGIN h.o.a := 5; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h record := ((1,2),1,'{1,2}','{1}')::holder; BEGIN h.ps[1] := -5; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain pos violates check constraint "pos_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h record; BEGIN SELECT 1::pos AS p, '{1,2}'::sorted AS s INTO h; h.p := -1; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain pos violates check constraint "pos_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h record; BEGIN SELECT 1::pos AS p, '{1,2}'::sorted AS s INTO h; h.s[1] := 7; RAISE NOTICE '%', h; END $$
----
ERROR 23514: value for domain sorted violates check constraint "sorted_check"
CONTEXT: PL/pgSQL function inline_code_block line 1 at assignment

DO $$ DECLARE h record := (1,2)::ord; BEGIN h.a := 5; RAISE NOTICE '%', h; END $$
----
NOTICE: (5,2)
DO

CREATE TABLE t (p pos, o ord, s sorted);
CREATE FUNCTION tr() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.p = 1 THEN NEW.p := -1; ELSIF NEW.p = 2 THEN NEW.o.a := 9; ELSE NEW.s[1] := 9; END IF; RETURN NEW; END $$;
CREATE TRIGGER tr BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION tr()
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER

INSERT INTO t VALUES (1, (1,2), '{1,2}')
----
ERROR 23514: value for domain pos violates check constraint "pos_check"
CONTEXT: PL/pgSQL function tr() line 1 at assignment

INSERT INTO t VALUES (2, (1,2), '{1,2}')
----
ERROR 23514: value for domain ord violates check constraint "ord_check"
CONTEXT: PL/pgSQL function tr() line 1 at assignment

INSERT INTO t VALUES (3, (1,2), '{1,2}')
----
ERROR 23514: value for domain sorted violates check constraint "sorted_check"
CONTEXT: PL/pgSQL function tr() line 1 at assignment

-- A parameter of type record has the fields of its argument.
-- differs: PostgreSQL cannot take %TYPE of a record.
-- then on PostgreSQL: CREATE FUNCTION geta(r record) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN r.a; END'; CREATE FUNCTION getf(r record) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN r.f1; END'; CREATE FUNCTION seta(r record) RETURNS record LANGUAGE plpgsql AS 'BEGIN r.a := 9; RETURN r; END'; CREATE FUNCTION outr(i int, OUT r record) LANGUAGE plpgsql AS 'BEGIN SELECT 1 AS a INTO r; r.a := i; END'; CREATE PROCEDURE pr(INOUT r record) LANGUAGE plpgsql AS 'BEGIN r.a := r.a + 1; END'; CREATE FUNCTION rs(i int, r record) RETURNS SETOF text LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT $2.a::text; RETURN NEXT to_jsonb(r); END'
CREATE FUNCTION geta(r record) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN r.a; END $$;
CREATE FUNCTION getf(r record) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN r.f1; END $$;
CREATE FUNCTION seta(r record) RETURNS record LANGUAGE plpgsql AS $$ BEGIN r.a := 9; RETURN r; END $$;
CREATE FUNCTION rea(r record) RETURNS text LANGUAGE plpgsql AS $$ DECLARE q record := r; z r%TYPE; BEGIN SELECT 'x' AS z INTO r; z := r; RETURN z.z || q.a || geta(q) || to_json(q); END $$;
CREATE FUNCTION outr(i int, OUT r record) LANGUAGE plpgsql AS $$ BEGIN SELECT 1 AS a INTO r; r.a := i; END $$;
CREATE PROCEDURE pr(INOUT r record) LANGUAGE plpgsql AS $$ BEGIN r.a := r.a + 1; END $$;
CREATE FUNCTION rs(i int, r record) RETURNS SETOF text LANGUAGE plpgsql AS $$ BEGIN RETURN QUERY SELECT $2.a::text; RETURN NEXT to_jsonb(r); END $$;
SELECT geta((1,2)::pair), geta((3,4)::ord), getf(row('a'::text,2)), getf(row(1.5,2))
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE PROCEDURE
CREATE FUNCTION
geta | geta | getf | getf
1 | 3 | a | 1.5
SELECT 1
---- PostgreSQL
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
ERROR 42601

SELECT geta(x) FROM (VALUES ('u', 1), (NULL, 2)) x(a, b)
----
geta
u
NULL
SELECT 2

SELECT geta(row(1,2))
----
ERROR 42703: record "r" has no field "a"
CONTEXT: SQL expression "r.a"
PL/pgSQL function geta(record) line 1 at RETURN

SELECT geta(NULL)
----
ERROR 55000: record "r" is not assigned yet
DETAIL: The tuple structure of a not-yet-assigned record is indeterminate.
CONTEXT: SQL expression "r.a"
PL/pgSQL function geta(record) line 1 at RETURN

SELECT geta(NULL::pair)
----
geta
NULL
SELECT 1

SELECT seta((1,2)::pair)
----
seta
(9,2)
SELECT 1

-- differs: The function with %TYPE does not exist in PostgreSQL.
SELECT rea((1,2)::pair)
----
rea
x11{"a":1,"b":2}
SELECT 1
---- PostgreSQL
ERROR 42883

SELECT outr(4)
----
outr
(4)
SELECT 1

SELECT * FROM rs(1, (1,2)::pair)
----
rs
1
{"a": 1, "b": 2}
SELECT 2

-- differs: PostgreSQL does not pass a named row type to an INOUT record.
CALL pr((1,2)::pair)
----
r
(2,2)
CALL
---- PostgreSQL
ERROR 42804

-- The fields of a returned record can also be read by their numbers, as in earlier releases.
-- differs: PostgreSQL knows these fields only by their names.
CREATE FUNCTION mk() RETURNS record LANGUAGE sql AS 'SELECT 1, 2';
SELECT getf(mk())
----
CREATE FUNCTION
getf
1
SELECT 1
---- PostgreSQL
CREATE FUNCTION
ERROR 42703

CREATE FUNCTION whole() RETURNS record LANGUAGE plpgsql AS 'BEGIN RETURN (1, 2)::pair; END'
----
CREATE FUNCTION

-- differs: PostgreSQL knows these fields only by their names.
CREATE FUNCTION renumber() RETURNS int LANGUAGE plpgsql AS 'DECLARE r record := whole(); BEGIN r.f2 := 5; RETURN r.a + (r).f1 + r.f2; END';
SELECT renumber()
----
CREATE FUNCTION
renumber
7
SELECT 1
---- PostgreSQL
CREATE FUNCTION
ERROR 42703

-- A column comes before a field's number.
-- differs: PostgreSQL looks in the variable first, and fails there.
CREATE FUNCTION hidden() RETURNS int LANGUAGE plpgsql AS 'DECLARE r record := whole(); BEGIN RETURN (SELECT r.f1 FROM (SELECT 9 AS f1) r); END';
SELECT hidden()
----
CREATE FUNCTION
hidden
9
SELECT 1
---- PostgreSQL
CREATE FUNCTION
ERROR 42703
