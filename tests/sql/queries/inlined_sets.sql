-- A stable function in SQL that returns a set stands in FROM as its query.
CREATE TABLE item (id int PRIMARY KEY, shown bool, maker name, price numeric, name varchar(10));
INSERT INTO item SELECT i, i % 2 = 1, CASE WHEN i < 4 THEN 'set_reader' ELSE 'other' END, i * 1.25, 'n' || i FROM generate_series(1, 300) i;
ANALYZE item;
CREATE FUNCTION shown() RETURNS SETOF item LANGUAGE sql STABLE AS 'SELECT * FROM item WHERE shown';
CREATE FUNCTION below(top int) RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT id FROM shown() WHERE id < top ORDER BY id DESC';
CREATE FUNCTION five() RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN 5; END'
----
CREATE TABLE
INSERT 0 300
ANALYZE
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION

EXPLAIN (COSTS OFF) SELECT name FROM shown() WHERE id = 5
----
QUERY PLAN
Project
  ->  Index Scan using item_pkey on item
        Index Cond: (id = 5)
        Filter: shown
EXPLAIN

EXPLAIN (COSTS OFF) SELECT * FROM below(five() + 1)
----
QUERY PLAN
Project
  ->  Index Scan Backward using item_pkey on item
        Index Cond: (id < (five() + 1))
        Filter: shown
EXPLAIN

SELECT s.id, s FROM shown() s WHERE id IN (4, 5)
----
id | s
5 | (5,t,other,6.25,n5)
SELECT 1

-- The rows keep their order, also where the call is numbered or in a select list.
SELECT * FROM below(8);
SELECT array_agg(b), string_agg(b::text, '') FROM below(five() + 3) b;
SELECT * FROM below(8) LIMIT 2;
SELECT * FROM below(4) WITH ORDINALITY;
SELECT below(4)
----
below
7
5
3
1
SELECT 4
array_agg | string_agg
{7,5,3,1} | 7531
SELECT 1
below
7
5
SELECT 2
below | ordinality
3 | 1
1 | 2
SELECT 2
below
3
1
SELECT 2

-- Arguments may be columns, parameters and NULL.
SELECT n, b FROM (VALUES (1), (4), (NULL)) v (n) LEFT JOIN below(n) b ON true ORDER BY n, b;
SELECT n, (SELECT count(*) FROM below(n)), n - 1 IN (SELECT * FROM below(n)) FROM generate_series(3, 4) n;
SELECT * FROM below(4) a FULL JOIN below(6) b ON a = b ORDER BY b;
PREPARE two (int, int) AS SELECT $1, * FROM below($2);
EXECUTE two (9, 2)
----
n | b
1 | NULL
4 | 1
4 | 3
NULL | NULL
SELECT 4
n | count | ?column?
3 | 1 | f
4 | 2 | t
SELECT 2
a | b
1 | 1
3 | 3
NULL | 5
SELECT 3
PREPARE
?column? | below
9 | 1
SELECT 1

CREATE FUNCTION places(n int, word text) RETURNS TABLE (a bigint, b bigint, c bool, d text) LANGUAGE sql IMMUTABLE AS $$
  SELECT sum(n), count(*) OVER (ORDER BY i ROWS n PRECEDING), n = ANY (SELECT n + i - 2), pg_typeof(word)::text
  FROM generate_series(1, 4) i GROUP BY i HAVING i >= n ORDER BY i LIMIT n $$;
SELECT * FROM places(2, 'x'::varchar);
SELECT n, p.* FROM generate_series(1, 2) n, places(n, 'x') p ORDER BY 1, 3;
SELECT * FROM places(five() - 3, 'x')
----
CREATE FUNCTION
a | b | c | d
2 | 1 | t | text
2 | 2 | f | text
SELECT 2
n | a | b | c | d
1 | 1 | 1 | f | text
2 | 2 | 1 | t | text
2 | 2 | 2 | f | text
SELECT 3
a | b | c | d
2 | 1 | t | text
2 | 2 | f | text
SELECT 2

CREATE FUNCTION chain(first int) RETURNS SETOF int LANGUAGE sql STABLE AS $$
  WITH RECURSIVE r (n) AS (SELECT first UNION ALL SELECT n + 1 FROM r WHERE n < 3) SELECT n FROM r $$;
WITH w AS MATERIALIZED (SELECT * FROM chain(2)) SELECT * FROM w a, chain(3) b, w c ORDER BY 1, 3;
SELECT n, c FROM generate_series(2, 3) n, chain(n) c ORDER BY 1, 2
----
CREATE FUNCTION
chain | b | chain
2 | 3 | 2
2 | 3 | 3
3 | 3 | 2
3 | 3 | 3
SELECT 4
n | c
2 | 2
2 | 3
3 | 3
SELECT 3

-- The columns get the declared types.
CREATE DOMAIN small AS int CHECK (VALUE < 4);
CREATE TYPE priced AS (id small, again bigint, price numeric(3, 0), name text);
CREATE FUNCTION priced(top int) RETURNS SETOF priced LANGUAGE sql STABLE AS 'SELECT id, id, price, name FROM item WHERE id <= top ORDER BY id';
CREATE FUNCTION rows() RETURNS SETOF item LANGUAGE sql STABLE AS 'SELECT i FROM item i WHERE id = 1';
CREATE FUNCTION open() RETURNS SETOF record LANGUAGE sql STABLE AS 'SELECT id, id, name FROM item WHERE id = 1';
SELECT *, pg_typeof(id) FROM priced(2);
SELECT * FROM rows();
SELECT * FROM open() AS t (a int, b int, c varchar)
----
CREATE DOMAIN
CREATE TYPE
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
id | again | price | name | pg_typeof
1 | 1 | 1 | n1 | small
2 | 2 | 3 | n2 | small
SELECT 2
id | shown | maker | price | name
1 | t | set_reader | 1.25 | n1
SELECT 1
a | b | c
1 | 1 | n1
SELECT 1

CREATE FUNCTION names() RETURNS TABLE (id int, name text) LANGUAGE sql STABLE BEGIN ATOMIC SELECT id, name FROM item; END;
EXPLAIN (COSTS OFF) SELECT n.name FROM item i JOIN names() n ON n.id = i.id + 1 WHERE i.id = 7
----
CREATE FUNCTION
QUERY PLAN
Project
  ->  Lookup Join using item_pkey on item
        Index Cond: (id = (i.id + 1))
        ->  Index Scan using item_pkey on item i
              Index Cond: (i.id = 7)
EXPLAIN

SELECT * FROM priced(4)
----
ERROR 23514: value for domain small violates check constraint "small_check"

SELECT * FROM open() AS t (a int, b int)
----
ERROR 42P13: return type mismatch in function declared to return record
DETAIL: Final statement returns too many columns.
CONTEXT: SQL function "open" statement 1

-- These stay calls.
-- Quorate only: PostgreSQL would inline the recursive function without end.
-- then on PostgreSQL: CREATE FUNCTION of_volatile() RETURNS SETOF int LANGUAGE sql AS 'SELECT id FROM item'; CREATE FUNCTION of_definer() RETURNS SETOF int LANGUAGE sql STABLE SECURITY DEFINER AS 'SELECT id FROM item WHERE id = 7'; CREATE FUNCTION locking() RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT id FROM item FOR UPDATE'
CREATE FUNCTION of_volatile() RETURNS SETOF int LANGUAGE sql AS 'SELECT id FROM item';
CREATE FUNCTION of_strict(n int) RETURNS SETOF int LANGUAGE sql STABLE STRICT AS 'SELECT 1';
CREATE FUNCTION of_definer() RETURNS SETOF int LANGUAGE sql STABLE SECURITY DEFINER AS 'SELECT id FROM item WHERE id = 7';
CREATE FUNCTION of_setting() RETURNS SETOF text LANGUAGE sql STABLE SET my.word = 'own' AS $$ SELECT current_setting('my.word') $$;
CREATE FUNCTION down(n int) RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT n UNION ALL SELECT d FROM (SELECT n WHERE n > 0) s (m), down(m - 1) d';
CREATE FUNCTION twice(n bigint) RETURNS SETOF bigint LANGUAGE sql STABLE AS 'VALUES (n), (n)';
CREATE FUNCTION locking() RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT id FROM item FOR UPDATE';
CREATE SEQUENCE numbers;
SELECT * FROM of_strict(NULL);
SELECT * FROM of_setting();
SELECT * FROM down(2);
SELECT * FROM twice(nextval('numbers'))
----
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE FUNCTION
CREATE SEQUENCE
of_strict
SELECT 0
of_setting
own
SELECT 1
down
2
1
0
SELECT 3
twice
1
1
SELECT 2

EXPLAIN (COSTS OFF) SELECT * FROM of_volatile() v WHERE v = 1
----
QUERY PLAN
Filter
  Filter: (function = 1)
  ->  Function Scan on of_volatile
EXPLAIN

-- differs: PostgreSQL inlines the function, so it does not notice that a stable function locks rows.
SELECT * FROM locking() LIMIT 1
----
ERROR 0A000: SELECT FOR UPDATE is not allowed in a non-volatile function
HINT: Declare it VOLATILE.
CONTEXT: SQL function "locking" statement 1
---- PostgreSQL
locking  [23]
1
SELECT 1

-- A view depends on the function alone, and a kept plan follows a new body.
CREATE VIEW over_shown AS SELECT id FROM shown() WHERE id < 8;
CREATE TABLE other (n int);
CREATE FUNCTION others() RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT n FROM other';
CREATE VIEW over_other AS SELECT * FROM others();
INSERT INTO other VALUES (1);
PREPARE kept AS TABLE over_other;
EXECUTE kept;
CREATE OR REPLACE FUNCTION others() RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT n + 1 FROM other';
EXECUTE kept
----
CREATE VIEW
CREATE TABLE
CREATE FUNCTION
CREATE VIEW
INSERT 0 1
PREPARE
others
1
SELECT 1
CREATE FUNCTION
others
2
SELECT 1

-- The body is read on the caller's path, and sees no WITH query of the caller.
CREATE SCHEMA first;
CREATE TABLE first.other AS SELECT 10 AS n;
SET search_path = first, public;
EXECUTE kept;
RESET search_path;
WITH other AS (SELECT 20 AS n) TABLE over_other;
DROP TABLE other
----
CREATE SCHEMA
SELECT 1
SET
others
11
SELECT 1
RESET
others
2
SELECT 1
DROP TABLE

EXECUTE kept
----
ERROR 42P01: relation "other" does not exist
CONTEXT: SQL function "others" statement 1

DROP FUNCTION others
----
ERROR 2BP01: cannot drop function others() because other objects depend on it
DETAIL: view over_other depends on function others()
HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- The caller needs EXECUTE and the rights of the body, and is bound by its own policies, also through another's view.
CREATE ROLE set_reader;
GRANT SELECT ON over_shown TO set_reader;
SET ROLE set_reader;
SELECT * FROM of_definer()
----
CREATE ROLE
GRANT
SET
of_definer
7
SELECT 1

TABLE over_shown
----
ERROR 42501: permission denied for table item

RESET ROLE;
GRANT SELECT (id, shown) ON item TO set_reader;
SET ROLE set_reader
----
RESET
GRANT
SET

SELECT id FROM shown() WHERE id = 1
----
ERROR 42501: permission denied for table item

RESET ROLE;
GRANT SELECT ON item TO set_reader;
ALTER TABLE item ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON item USING (maker = current_user);
CREATE FUNCTION told(int) RETURNS bool LANGUAGE plpgsql COST 0.001 AS $$ BEGIN RAISE NOTICE 'saw %', $1; RETURN true; END $$;
CREATE FUNCTION named() RETURNS SETOF int LANGUAGE sql STABLE AS 'WITH w AS MATERIALIZED (SELECT id FROM item) TABLE w';
SELECT count(*) FROM over_shown;
SET ROLE set_reader;
SELECT count(*) FROM over_shown;
SELECT count(*) FROM shown() WHERE told(id);
SELECT count(*) FROM below(100);
SELECT count(*) FROM named()
----
RESET
GRANT
ALTER TABLE
CREATE POLICY
CREATE FUNCTION
CREATE FUNCTION
count
4
SELECT 1
SET
count
2
SELECT 1
count
2
NOTICE: saw 1
NOTICE: saw 3
SELECT 1
count
2
SELECT 1
count
3
SELECT 1

EXPLAIN (COSTS OFF) SELECT name FROM shown() WHERE id = 3
----
QUERY PLAN
Project
  ->  Index Scan using item_pkey on item
        Index Cond: (id = 3)
        Filter: (shown AND (maker = current_user()))
EXPLAIN

RESET ROLE;
REVOKE EXECUTE ON FUNCTION shown FROM PUBLIC;
SET ROLE set_reader
----
RESET
REVOKE
SET

TABLE over_shown
----
ERROR 42501: permission denied for function shown

SELECT * FROM below(4)
----
ERROR 42501: permission denied for function shown

RESET ROLE;
DROP OWNED BY set_reader;
DROP ROLE set_reader
----
RESET
DROP OWNED
DROP ROLE
