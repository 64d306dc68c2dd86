-- Correlated subqueries as dependent joins. `answer` shows each distinct row with its count, or the SQLSTATE; the answers are
-- PostgreSQL's. `joined` also tells whether the plan has a dependent join, and whether a run for each row answers otherwise.
-- then on PostgreSQL: CREATE OR REPLACE FUNCTION joined(query text) RETURNS text RETURN answer(query)
SET track_counts = off;
CREATE TABLE a (id int PRIMARY KEY, x int, y int, n numeric, j json);
CREATE TABLE b (id int PRIMARY KEY, x int, v int, t text);
CREATE TABLE c (id int PRIMARY KEY, v int);
INSERT INTO a SELECT i, nullif(i % 5, 4), i % 2, CASE i % 3 WHEN 0 THEN 1.0 WHEN 1 THEN 1.00 END, json_build_object('k', i % 2)
FROM generate_series(1, 120) i;
INSERT INTO b VALUES (1, 1, 10, 'p'), (2, 1, 10, 'q'), (3, 1, 30, 'r'), (4, 2, 20, 's'), (5, 2, NULL, 't'), (6, NULL, 40, 'u'), (7, 3, 0, 'v'), (8, 9, 0, 'w');
INSERT INTO c VALUES (1, 10), (2, 20), (3, 50), (4, NULL);
ANALYZE a, b, c;
CREATE FUNCTION answer(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE rows text;
BEGIN
  EXECUTE format('SELECT string_agg(r || ''*'' || n, '' '' ORDER BY r) FROM (SELECT q::text AS r, count(*) AS n FROM (%s) q GROUP BY 1) g', query) INTO rows;
  RETURN rows;
EXCEPTION WHEN OTHERS THEN RETURN SQLSTATE;
END $$;
CREATE FUNCTION joined(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE line text; way text := 'per row: '; alone text; cached text; rows text;
BEGIN
  SET optimizer_rules_off = 'dependent_join, memoize';
  alone := answer(query);
  SET optimizer_rules_off = 'dependent_join';
  cached := answer(query);
  SET optimizer_rules_off = 'group_join, mark_join, memoize';
  FOR line IN EXECUTE 'EXPLAIN ' || query LOOP
    IF line LIKE '%Dependent Join%' THEN way := ''; END IF;
  END LOOP;
  rows := answer(query);
  RETURN way || rows || CASE WHEN (rows, rows) = (alone, cached) THEN '' ELSE ' BUT ' || alone || ' AND ' || cached END;
END $$
----
SET
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 120
INSERT 0 8
INSERT 0 4
ANALYZE
CREATE FUNCTION
CREATE FUNCTION

-- Inequalities and OR. An aggregate without rows counts 0, and has a row that HAVING can drop.
SELECT joined($$SELECT x, (SELECT count(*) FROM b WHERE b.x < a.x) FROM a$$)
----
joined
(,0)*24 (0,0)*24 (1,0)*24 (2,3)*24 (3,5)*24
SELECT 1

SELECT joined($$SELECT x, y, (SELECT sum(v) FROM b WHERE b.x = a.x OR b.id = a.y) FROM a$$)
----
joined
(,0,)*12 (,1,10)*12 (0,0,)*12 (0,1,10)*12 (1,0,50)*12 (1,1,50)*12 (2,0,20)*12 (2,1,30)*12 (3,0,0)*12 (3,1,10)*12
SELECT 1

SELECT joined($$SELECT x, (SELECT row(count(v), regr_count(v, id), max(t), coalesce(min(v), -a.x))::text FROM b WHERE b.x = a.x) FROM a$$)
----
joined
(,"(0,0,,)")*24 (0,"(0,0,,0)")*24 (1,"(3,3,r,10)")*24 (2,"(1,1,t,20)")*24 (3,"(1,1,v,0)")*24
SELECT 1

SELECT joined($$SELECT x, (SELECT count(*) + 1 FROM b WHERE b.x = a.x HAVING count(*) < 3) FROM a$$)
----
joined
(,1)*24 (0,1)*24 (1,)*24 (2,3)*24 (3,2)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT count(*) FROM b WHERE b.x IS NOT DISTINCT FROM a.x) FROM a$$)
----
joined
(,1)*24 (0,0)*24 (1,3)*24 (2,2)*24 (3,1)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT sum(v * a.x) FILTER (WHERE b.id > a.x) FROM b) FROM a$$)
----
joined
(,)*24 (0,0)*24 (1,100)*24 (2,180)*24 (3,180)*24
SELECT 1

-- EXISTS, IN and ALL as values, with their NULLs.
SELECT joined($$SELECT x, y = 1 OR EXISTS (SELECT FROM b WHERE b.x > a.x AND b.v > 10) FROM a$$)
----
joined
(,f)*12 (,t)*12 (0,t)*24 (1,t)*24 (2,f)*12 (2,t)*12 (3,f)*12 (3,t)*12
SELECT 1

SELECT joined($$SELECT x, 10 IN (SELECT v FROM b WHERE b.x = a.x), 10 NOT IN (SELECT v FROM b WHERE b.x = a.x) FROM a$$)
----
joined
(,f,t)*24 (0,f,t)*24 (1,t,f)*24 (2,,)*24 (3,f,t)*24
SELECT 1

SELECT joined($$SELECT x, 25 > ALL (SELECT v FROM b WHERE b.x = a.x), (x, 10) = ANY (SELECT b.x, v FROM b WHERE b.id > a.x) FROM a$$)
----
joined
(,t,f)*24 (0,t,f)*24 (1,f,t)*24 (2,,)*24 (3,t,f)*24
SELECT 1

SELECT joined($$SELECT x FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.x = a.x GROUP BY v HAVING count(*) > a.y + 1)$$)
----
joined
()*24 (0)*24 (1)*12 (2)*24 (3)*24
SELECT 1

-- Groups and DISTINCT, also of outer values.
SELECT joined($$SELECT x, s.* FROM a, LATERAL (SELECT v, count(*) + a.x FROM b WHERE b.x <= a.x GROUP BY v) s$$)
----
joined
(1,10,3)*24 (1,30,2)*24 (2,,3)*24 (2,10,4)*24 (2,20,3)*24 (2,30,3)*24 (3,,4)*24 (3,0,4)*24 (3,10,5)*24 (3,20,4)*24 (3,30,4)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT count(*) FROM (SELECT FROM b WHERE b.x <= a.x GROUP BY a.x, b.x) s) FROM a$$)
----
joined
(,0)*24 (0,0)*24 (1,1)*24 (2,2)*24 (3,3)*24
SELECT 1

SELECT joined($$SELECT s.* FROM a, LATERAL (SELECT DISTINCT a.x, v FROM b WHERE b.x = a.x) s$$)
----
joined
(1,10)*24 (1,30)*24 (2,)*24 (2,20)*24 (3,0)*24
SELECT 1

SELECT joined($$SELECT x, s.* FROM a, LATERAL (SELECT DISTINCT ON (v) v, t FROM b WHERE b.x <= a.x ORDER BY v, t DESC) s$$)
----
joined
(1,10,q)*24 (1,30,r)*24 (2,,t)*24 (2,10,q)*24 (2,20,s)*24 (2,30,r)*24 (3,,t)*24 (3,0,v)*24 (3,10,q)*24 (3,20,s)*24 (3,30,r)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT count(*) FROM (SELECT v FROM b WHERE b.x = a.x GROUP BY ROLLUP (v)) s) FROM a$$)
----
joined
(,1)*24 (0,1)*24 (1,3)*24 (2,3)*24 (3,2)*24
SELECT 1

-- Limits and orders hold for each outer value.
SELECT joined($$SELECT x, (SELECT t FROM b WHERE b.x <= a.x ORDER BY v DESC, t LIMIT 1) FROM a$$)
----
joined
(,)*24 (0,)*24 (1,r)*24 (2,t)*24 (3,t)*24
SELECT 1

SELECT joined($$SELECT x, s.t FROM a LEFT JOIN LATERAL (SELECT t FROM b WHERE b.x <= a.x ORDER BY t DESC LIMIT 2 OFFSET 1) s ON s.t <> 'q'$$)
----
joined
(,)*24 (0,)*24 (1,p)*24 (2,r)*24 (2,s)*24 (3,s)*24 (3,t)*24
SELECT 1

SELECT joined($$SELECT x, ARRAY(SELECT v FROM b WHERE b.x <= a.x ORDER BY v FETCH FIRST 1 ROW WITH TIES) FROM a$$)
----
joined
(,{})*24 (0,{})*24 (1,"{10,10}")*24 (2,"{10,10}")*24 (3,{0})*24
SELECT 1

SELECT joined($$SELECT x, ARRAY(SELECT v FROM b WHERE b.x <= a.x ORDER BY v OFFSET 1 FETCH FIRST 0 ROWS WITH TIES) FROM a$$)
----
joined
(,{})*24 (0,{})*24 (1,{})*24 (2,{})*24 (3,{})*24
SELECT 1

SELECT joined($$SELECT x, ARRAY(SELECT t FROM b WHERE b.id > a.y + 5 ORDER BY t DESC LIMIT a.x) FROM a$$)
----
joined
(,"{w,v,u}")*12 (,"{w,v}")*12 (0,{})*24 (1,{w})*24 (2,"{w,v}")*24 (3,"{w,v,u}")*12 (3,"{w,v}")*12
SELECT 1

SELECT joined($$SELECT x, (SELECT string_agg(t, '') FROM (SELECT t FROM b WHERE b.x <= a.x ORDER BY t DESC) s) FROM a$$)
----
joined
(,)*24 (0,)*24 (1,rqp)*24 (2,tsrqp)*24 (3,vtsrqp)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT t FROM (SELECT * FROM b ORDER BY t DESC OFFSET 0) s WHERE s.x = a.x LIMIT 1) FROM a$$)
----
joined
(,)*24 (0,)*24 (1,r)*24 (2,t)*24 (3,v)*24
SELECT 1

-- Windows.
SELECT joined($$SELECT x, s.* FROM a, LATERAL (SELECT t, rank() OVER (ORDER BY v), count(*) OVER () FROM b WHERE b.x = a.x) s$$)
----
joined
(1,p,1,3)*24 (1,q,1,3)*24 (1,r,3,3)*24 (2,s,1,2)*24 (2,t,2,2)*24 (3,v,1,1)*24
SELECT 1

SELECT joined($$SELECT x, ARRAY(SELECT lag(id, 1, a.x) OVER (PARTITION BY b.x ORDER BY id) FROM b WHERE id < 6 ORDER BY id) FROM a$$)
----
joined
(,"{NULL,1,2,NULL,4}")*24 (0,"{0,1,2,0,4}")*24 (1,"{1,1,2,1,4}")*24 (2,"{2,1,2,2,4}")*24 (3,"{3,1,2,3,4}")*24
SELECT 1

-- Set operations, with one dependent side or two.
SELECT joined($$SELECT x, ARRAY(SELECT v FROM b WHERE b.x = a.x UNION SELECT v FROM c WHERE c.id = a.x ORDER BY 1) FROM a$$)
----
joined
(,{})*24 (0,{})*24 (1,"{10,30}")*24 (2,"{20,NULL}")*24 (3,"{0,50}")*24
SELECT 1

SELECT joined($$SELECT x, ARRAY(SELECT v FROM c EXCEPT SELECT v FROM b WHERE b.x <= a.x ORDER BY 1) FROM a$$)
----
joined
(,"{10,20,50,NULL}")*24 (0,"{10,20,50,NULL}")*24 (1,"{20,50,NULL}")*24 (2,{50})*24 (3,{50})*24
SELECT 1

SELECT joined($$SELECT x, ARRAY(SELECT v FROM b WHERE b.x <= a.x INTERSECT ALL SELECT v FROM b WHERE b.id > a.x ORDER BY 1) FROM a$$)
----
joined
(,{})*24 (0,{})*24 (1,"{10,30}")*24 (2,"{20,30,NULL}")*24 (3,"{0,20,NULL}")*24
SELECT 1

SELECT joined($$SELECT x, (SELECT v FROM c WHERE c.id = a.x UNION ALL SELECT a.x LIMIT 1) FROM a$$)
----
joined
(,)*24 (0,0)*24 (1,10)*24 (2,20)*24 (3,50)*24
SELECT 1

-- Outer joins.
SELECT joined($$SELECT x, s.* FROM a, LATERAL (SELECT c.id, b.t FROM c LEFT JOIN b ON b.v = c.v AND b.x = a.x WHERE c.id < 3) s$$)
----
joined
(,1,)*24 (,2,)*24 (0,1,)*24 (0,2,)*24 (1,1,p)*24 (1,1,q)*24 (1,2,)*24 (2,1,)*24 (2,2,s)*24 (3,1,)*24 (3,2,)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT row(count(*), count(s.v))::text FROM (SELECT v FROM b WHERE b.x <= a.x) s RIGHT JOIN c USING (v)) FROM a$$)
----
joined
(,"(4,0)")*24 (0,"(4,0)")*24 (1,"(5,2)")*24 (2,"(5,3)")*24 (3,"(5,3)")*24
SELECT 1

SELECT joined($$SELECT x, (SELECT row(count(*), count(s.v), count(c.id), a.x)::text FROM (SELECT v FROM b WHERE b.x = a.x) s FULL JOIN c ON c.v = s.v GROUP BY a.x) FROM a$$)
----
joined
(,"(4,0,4,)")*24 (0,"(4,0,4,0)")*24 (1,"(6,3,5,1)")*24 (2,"(5,1,4,2)")*24 (3,"(5,1,4,3)")*24
SELECT 1

-- Two levels, functions and WITH queries.
SELECT joined($$SELECT x, (SELECT sum((SELECT count(*) FROM c WHERE c.v > b.v AND c.id <> a.x)) FROM b WHERE b.x <= a.x) FROM a$$)
----
joined
(,)*24 (0,)*24 (1,5)*24 (2,4)*24 (3,4)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT count(*) FROM b WHERE EXISTS (SELECT FROM c WHERE c.v = b.v AND c.id <= a.x)) FROM a$$)
----
joined
(,0)*24 (0,0)*24 (1,2)*24 (2,3)*24 (3,3)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT sum(s.v) FROM b, LATERAL (SELECT c.v FROM c WHERE c.v > b.v + a.x ORDER BY 1 LIMIT 1) s WHERE b.x = a.x) FROM a$$)
----
joined
(,)*24 (0,)*24 (1,90)*24 (2,50)*24 (3,10)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT sum(v) FROM generate_series(1, a.x) g JOIN c ON c.id = g) FROM a$$)
----
joined
(,)*24 (0,)*24 (1,10)*24 (2,30)*24 (3,80)*24
SELECT 1

SELECT joined($$WITH w AS MATERIALIZED (SELECT * FROM b) SELECT x, (SELECT max(t) FROM w WHERE w.x < a.x) FROM a$$)
----
joined
(,)*24 (0,)*24 (1,)*24 (2,r)*24 (3,t)*24
SELECT 1

-- Outer values that are equal but not the same, and those without an equality.
SELECT joined($$SELECT n::text, (SELECT max(a.n * v)::text FROM c) FROM a$$)
----
joined
(,)*40 (1.0,50.0)*40 (1.00,50.00)*40
SELECT 1

SELECT joined($$SELECT y, (SELECT count(*) FROM b WHERE b.id % 3 = (a.j ->> 'k')::int) FROM a$$)
----
joined
(0,2)*60 (1,3)*60
SELECT 1

-- Errors come only from the rows that reach the subquery, and from the rows that it reads for them.
SELECT joined($$SELECT x, (SELECT t FROM b WHERE b.x = a.x) FROM a$$)
----
joined
21000
SELECT 1

SELECT joined($$SELECT x, CASE WHEN x = 3 THEN (SELECT t FROM b WHERE b.x = a.x) END FROM a$$)
----
joined
(,)*24 (0,)*24 (1,)*24 (2,)*24 (3,v)*24
SELECT 1

SELECT joined($$SELECT x, CASE WHEN x <> 0 THEN (SELECT sum(v / a.x) FROM b) END FROM a$$)
----
joined
(,)*24 (0,)*24 (1,110)*24 (2,55)*24 (3,35)*24
SELECT 1

SELECT joined($$SELECT x, (SELECT sum(v / a.x) FROM b) FROM a$$)
----
joined
22012
SELECT 1

SELECT joined($$SELECT x, EXISTS (SELECT 1 FROM b WHERE b.x >= a.x AND b.id < 8 GROUP BY b.x HAVING count(*) > 1) FROM a$$)
----
joined
(,f)*24 (0,t)*24 (1,t)*24 (2,t)*24 (3,f)*24
SELECT 1

SELECT joined($$SELECT x, ARRAY(SELECT t FROM b WHERE b.x = a.x ORDER BY t LIMIT a.x - 1) FROM a$$)
----
joined
2201W
SELECT 1

SELECT joined($$SELECT x, CASE WHEN current_user <> '' AND x <> 0 THEN (SELECT sum(v / a.x) FROM b) END FROM a$$)
----
joined
(,)*24 (0,)*24 (1,110)*24 (2,55)*24 (3,35)*24
SELECT 1

-- A pass would not stop early, so these run for each row.
-- Quorate only: PostgreSQL would compute the whole series first.
SELECT joined($$SELECT y, (SELECT g FROM generate_series(1, 1e15::int8) g WHERE g > a.y LIMIT 1) FROM a$$)
----
joined
per row: (0,1)*60 (1,2)*60
SELECT 1

-- Volatile and locking subqueries run for each row, and volatile outer rows are not read ahead.
-- differs: `joined` reports Quorate's plan here.
CREATE SEQUENCE s;
SELECT count(DISTINCT (SELECT max(nextval('s')) FROM c WHERE c.id = a.y + 1)) FROM a;
SELECT joined($$SELECT y, (SELECT v FROM c WHERE c.id > a.y ORDER BY id LIMIT 1 FOR UPDATE) FROM a$$);
SELECT joined($$SELECT y, (SELECT count(*) FROM c WHERE c.id > r.y) FROM (SELECT y FROM a WHERE random() < 2 OFFSET 0) r$$)
----
CREATE SEQUENCE
count
120
SELECT 1
joined
per row: (0,10)*60 (1,20)*60
SELECT 1
joined
per row: (0,4)*60 (1,3)*60
SELECT 1
---- PostgreSQL
CREATE SEQUENCE
count  [20]
120
SELECT 1
joined  [25]
(0,10)*60 (1,20)*60
SELECT 1
joined  [25]
(0,4)*60 (1,3)*60
SELECT 1

SET optimizer_rules_off = 'dependent_join';
EXPLAIN SELECT (SELECT count(*) FROM b WHERE b.x < a.x) FROM a;
RESET optimizer_rules_off
----
SET
QUERY PLAN
Project  (rows=120)
  ->  SubPlan per row  (rows=120)
        ->  Seq Scan on a  (rows=120)
        ->  Memoize  (rows=1)
              Cache Key: x
              ->  Aggregate  (rows=1)
                    ->  Seq Scan on b  (rows=2)
                          Filter: (x < x)
                          At Leaseholders: filter, aggregate (if the scan is long)
Rules: memoize
EXPLAIN
RESET

CREATE TABLE o (id int PRIMARY KEY, x int, r int);
INSERT INTO o SELECT i, i % 3000 FROM generate_series(1, 4000) i;
ANALYZE o
----
CREATE TABLE
INSERT 0 4000
ANALYZE

-- An error of an outer row that was read ahead waits for its turn.
BEGIN;
DECLARE ahead CURSOR FOR SELECT z, (SELECT count(*) FROM b WHERE b.id < s.x) FROM (SELECT id % 3 AS x, 1 / (id - 3900) AS z FROM o OFFSET 0) s;
FETCH 2 ahead
----
BEGIN
DECLARE CURSOR
z | count
0 | 0
0 | 1
FETCH 2

MOVE ALL ahead
----
ERROR 22012: division by zero

ROLLBACK
----
ROLLBACK

-- UPDATE sees the rows as they were.
UPDATE o SET r = id;
UPDATE o SET r = (SELECT sum(r) FROM (SELECT p.r FROM o p WHERE p.x = o.x UNION SELECT 0) u);
SELECT sum(r) FROM o
----
UPDATE 4000
UPDATE 4000
sum
12003000
SELECT 1
