-- Long arrays in variables are changed in place. The results are those of the expressions.
CREATE FUNCTION long() RETURNS int[] LANGUAGE sql AS 'SELECT array_agg(i) FROM generate_series(1, 16) i';
CREATE SEQUENCE numbers;
CREATE FUNCTION counted() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN nextval('numbers'); END $$;
CREATE TYPE inside AS (list text[], n int);
CREATE TYPE outside AS (a int[], part inside);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE DOMAIN short AS int[] CHECK (cardinality(VALUE) < 18)
----
CREATE FUNCTION
CREATE SEQUENCE
CREATE FUNCTION
CREATE TYPE
CREATE TYPE
CREATE DOMAIN
CREATE DOMAIN

CREATE FUNCTION spellings() RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE a int[] := long(); big bigint := 7;
BEGIN
  a := a || 17; a := array_append(a, 18); a := a || NULL::int; a := coalesce(a, '{}') || 19; a := a || big; RETURN NEXT a;
  a := long(); a := 0 || a; a := array_prepend(-1, a); RETURN NEXT a;
  a := long(); a := a || ARRAY[17, 18]; a := array_cat(a, '[5:5]={19}'); a := a || '{}'::int[]; a := a || NULL::int[]; RETURN NEXT a;
  a := long(); a := a || a; RETURN NEXT a;
  a := long(); a[2] := 0; a[19] := 19; a[-1] := -1; a[a[1]] := a[19]; a := a || 20; a := 5 || a; RETURN NEXT a;
  a := long(); a[15:18] := '{0,0,0,0,0}'; a[-1:1] := ARRAY[7, 8, 9]; a[3:4] := NULL; a[:0] := '{5,6}'; RETURN NEXT a;
  a := ARRAY[long(), long()]; a[2][3] := 0; a := a || long(); a := a || ARRAY[long()]; RETURN NEXT array_dims(a) || a[2:3][2:4]::text;
END $$;
SELECT spellings()
----
CREATE FUNCTION
spellings
{1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,NULL,19,7}
{-1,0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16}
{1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19}
{1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16}
[-1:21]={5,-1,NULL,19,0,3,4,5,6,7,8,9,10,11,12,13,14,15,16,NULL,NULL,19,20}
[-1:18]={5,6,9,2,3,4,5,6,7,8,9,10,11,12,13,14,0,0,0,0}
[1:4][1:16]{{2,0,4},{2,3,4}}
SELECT 7

-- A copy does not change with its original, nor does the array of a loop, an argument or a row that was returned.
CREATE FUNCTION longer(a int[]) RETURNS int LANGUAGE plpgsql AS $$ BEGIN a := a || 0; a[1] := 0; RETURN cardinality(a); END $$;
CREATE FUNCTION copies() RETURNS SETOF int[] LANGUAGE plpgsql AS $$
DECLARE a int[] := long(); b int[] := a; x int;
BEGIN
  a[1] := 0; RETURN NEXT a; a[2] := 0; RETURN NEXT b;
  FOREACH x IN ARRAY b LOOP b[x + 1] := -x; END LOOP; RETURN NEXT b;
  a := a || longer(a); RETURN NEXT a;
END $$;
SELECT copies()
----
CREATE FUNCTION
CREATE FUNCTION
copies
{0,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16}
{1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16}
{1,-1,-2,-3,-4,-5,-6,-7,-8,-9,-10,-11,-12,-13,-14,-15,-16}
{0,0,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17}
SELECT 4

CREATE FUNCTION fields() RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE r outside := ROW(long(), ROW(long()::text[], 1)); before outside := r; any_row record;
BEGIN
  r.a := r.a || 17; r.a[1] := 0; r.part.list[2] := 'x'; r.part.list := (r.part).list || 'y'::text; r.part.n := 2;
  RETURN NEXT r::text; RETURN NEXT before::text;
  SELECT long() AS a, 1 AS n INTO any_row; any_row.a := array_append(any_row.a, any_row.n); any_row.a[1] := 5; RETURN NEXT any_row::text;
END $$;
SELECT fields()
----
CREATE FUNCTION
fields
("{0,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17}","(""{1,x,3,4,5,6,7,8,9,10,11,12,13,14,15,16,y}"",2)")
("{1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16}","(""{1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16}"",1)")
("{5,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,1}",1)
SELECT 3

-- New elements get the declared type. A failed assignment keeps the old value, and evaluates its operands once.
CREATE FUNCTION failures() RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE a int[] := long(); m int[] := ARRAY[long(), long()]; v varchar(2)[] := long(); n numeric(3, 1)[] := long();
  p positive[] := long(); s short := long();
BEGIN
  v := v || 'ab  '::text; n := n || 1.26; n[1] := 2.34; p := p || 17::positive; s := s || 17;
  FOR way IN 1..11 LOOP
    BEGIN
      CASE way
        WHEN 1 THEN a := a || counted() / 0;
        WHEN 2 THEN a := a || 5000000000;
        WHEN 3 THEN a[NULL] := 1;
        WHEN 4 THEN a[1][1] := counted();
        WHEN 5 THEN a[1:3] := ARRAY[counted()];
        WHEN 6 THEN m := m || counted();
        WHEN 7 THEN m := m || ARRAY[counted()];
        WHEN 8 THEN m[3][1] := counted();
        WHEN 9 THEN v := v || ARRAY['a', 'abc']::varchar[];
        WHEN 10 THEN p[2] := 0;
        ELSE s := s || 18;
      END CASE;
    EXCEPTION WHEN OTHERS THEN RETURN NEXT way || ' ' || SQLSTATE;
    END;
  END LOOP;
  RETURN NEXT concat_ws(' ', a, array_dims(m), v[16:], n[1], n[17], p[1:2], cardinality(s), currval('numbers'));
END $$;
SELECT failures()
----
CREATE FUNCTION
failures
1 22012
2 22003
3 22004
4 2202E
5 2202E
6 22000
7 2202E
8 2202E
9 22001
10 23514
11 23514
{1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16} [1:2][1:16] {16,ab} 2.3 1.3 {1,2} 17 6
SELECT 12

-- A trigger's array, and one that outlasts a COMMIT.
CREATE TABLE tagged (id int PRIMARY KEY, tags int[]);
CREATE FUNCTION tag() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN NEW.tags := NEW.tags || counted(); NEW.tags[1] := cardinality(OLD.tags); RETURN NEW; END $$;
CREATE TRIGGER tag BEFORE INSERT OR UPDATE ON tagged FOR EACH ROW EXECUTE FUNCTION tag();
INSERT INTO tagged VALUES (1, long()), (2, long());
UPDATE tagged SET id = id WHERE id = 1;
SELECT * FROM tagged ORDER BY id
----
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
INSERT 0 2
UPDATE 1
id | tags
1 | {17,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,7,9}
2 | {NULL,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,8}
SELECT 2

DO $$ DECLARE a int[] := long(); BEGIN FOR i IN 1..3 LOOP a := a || i; COMMIT; END LOOP; RAISE NOTICE '%', a; END $$
----
NOTICE: {1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,1,2,3}
DO

-- A chain of steps into a document copies only its end.
SELECT j -> 'a' -> 1 ->> 'b', j -> 'a' -> -2 -> 0 -> -1, j -> 'a' -> '1', j -> 'a' -> 1 -> 0, j -> 'a' -> NULL::int, j -> 'x' -> 0,
  j -> 'a' -> 0 -> 1, j -> 'a' ->> 2, NULL::jsonb -> 'a' -> 0
FROM (VALUES ('{"a": [7, {"b": "c"}]}'::jsonb)) v (j)
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column?
c | 7 | NULL | NULL | NULL | NULL | NULL | NULL | NULL
SELECT 1

-- Subscripts end before the largest integer.
DO $$ DECLARE a int[] := array_fill(0, '{16}', '{2147483630}'); BEGIN
  FOR i IN 1..2 LOOP a := a || i; RAISE NOTICE '%', array_upper(a, 1); END LOOP; END $$
----
NOTICE: 2147483646
ERROR 54000: array lower bound is too large: 2147483630
CONTEXT: PL/pgSQL function inline_code_block line 2 at assignment

SELECT '[2147483646:2147483646]={1}'::int[] || '{2}'::int[]
----
ERROR 54000: array lower bound is too large: 2147483646
