-- CREATE TABLE ... AS EXECUTE.
PREPARE upto (int) AS SELECT i FROM generate_series(1, $1) i; CREATE TABLE counted (n) AS EXECUTE upto (1 + 1)
----
PREPARE
SELECT 2

-- differs: The tag is that of CREATE TABLE AS with a query and WITH NO DATA.
CREATE TEMP TABLE hollow AS EXECUTE upto (5) WITH NO DATA; SELECT (SELECT sum(n) FROM counted), (SELECT count(i) FROM hollow)
----
CREATE TABLE AS
sum | count
3 | 0
SELECT 1
---- PostgreSQL
SELECT 0
sum | count  [20, 20]
3 | 0
SELECT 1

PREPARE wipe AS DELETE FROM counted; CREATE TABLE wiped AS EXECUTE wipe
----
PREPARE
ERROR 42809: prepared statement is not a SELECT

-- Tools read the estimates of a plan in each format.
CREATE FUNCTION plan(options text, query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE line text; whole text := '';
BEGIN
    FOR line IN EXECUTE format('EXPLAIN (%s) %s', options, query) LOOP whole := whole || line; END LOOP;
    RETURN whole;
END $$;
SELECT plan('COSTS', 'SELECT * FROM counted ORDER BY n') ~ '^\w+  \(cost=[\d.]+\.\.[\d.]+ rows=\d+ width=4\)' AS text,
    (plan('FORMAT JSON', 'UPDATE counted SET n = 0')::jsonb #>> '{0,Plan,Total Cost}')::float > 0 AS json,
    plan('COSTS OFF, FORMAT JSON', 'TABLE counted') !~ 'Cost' AS without
----
CREATE FUNCTION
text | json | without
t | t | t
SELECT 1

-- Quorate only: The plans are Quorate's own.
EXPLAIN (FORMAT XML, VERBOSE, COSTS OFF) SELECT n < 1 FROM counted ORDER BY n
----
QUERY PLAN
<explain xmlns="http://www.postgresql.org/2009/explain">
  <Query>
    <Plan>
      <Node-Type>Project</Node-Type>
      <Output>
        <Item>(n &lt; 1)</Item>
      </Output>
      <Plans>
        <Plan>
          <Node-Type>Sort</Node-Type>
          <Sort-Key>
            <Item>n</Item>
          </Sort-Key>
          <Plans>
            <Plan>
              <Node-Type>Project</Node-Type>
              <Output>
                <Item>n</Item>
                <Item>(n &lt; 1)</Item>
              </Output>
              <Plans>
                <Plan>
                  <Node-Type>Seq Scan</Node-Type>
                  <Relation-Name>counted</Relation-Name>
                  <Alias>counted</Alias>
                </Plan>
              </Plans>
            </Plan>
          </Plans>
        </Plan>
      </Plans>
    </Plan>
  </Query>
</explain>
EXPLAIN

BEGIN; SET LOCAL enable_hashjoin = off; EXPLAIN (FORMAT YAML, VERBOSE, SETTINGS, COSTS OFF) SELECT n < 1 FROM counted ORDER BY n;
EXPLAIN (SETTINGS) TABLE counted; COMMIT
----
BEGIN
SET
QUERY PLAN
- Plan: 
    Node Type: "Project"
    Output: 
      - "(n < 1)"
    Plans: 
      - Node Type: "Sort"
        Sort Key: 
          - "n"
        Plans: 
          - Node Type: "Project"
            Output: 
              - "n"
              - "(n < 1)"
            Plans: 
              - Node Type: "Seq Scan"
                Relation Name: "counted"
                Alias: "counted"
  Settings: 
    enable_hashjoin: "off"
EXPLAIN
QUERY PLAN
Seq Scan on counted  (rows=1000000)
No Statistics: counted (rows are guesses until ANALYZE)
Settings: enable_hashjoin = 'off'
EXPLAIN
COMMIT

EXPLAIN (ANALYZE, BUFFERS true, WAL, COSTS false, TIMING OFF, SUMMARY OFF) SELECT 1
----
QUERY PLAN
Project (actual rows=1 loops=1)
  ->  Result (actual rows=1 loops=1)
EXPLAIN

EXPLAIN (WAL) SELECT 1
----
ERROR 22023: EXPLAIN option WAL requires ANALYZE

EXPLAIN (COSTS maybe) SELECT 1
----
ERROR 42601: costs requires a Boolean value

-- Quorate only: A definition has no operators to measure.
EXPLAIN ANALYZE CREATE TABLE measured AS SELECT 1
----
ERROR 0A000: EXPLAIN ANALYZE of a definition is not supported
HINT: Explain the query alone.

-- A routine can measure a statement, which then runs.
CREATE TABLE tally (n int); INSERT INTO tally VALUES (1), (2), (3);
CREATE FUNCTION measured(sql text) RETURNS json LANGUAGE plpgsql AS $$
DECLARE plan json; BEGIN EXECUTE 'EXPLAIN (ANALYZE, FORMAT JSON) ' || sql INTO plan USING 1; RETURN plan -> 0; END $$
----
CREATE TABLE
INSERT 0 3
CREATE FUNCTION

SELECT plan -> 'Plan' ->> 'Actual Rows' AS found, json_typeof(plan -> 'Execution Time') FROM measured('SELECT * FROM tally WHERE n > $1') plan
----
found | json_typeof
2 | number
SELECT 1

SELECT measured('UPDATE tally SET n = n + 10') IS NOT NULL; SELECT sum(n) FROM tally
----
?column?
t
SELECT 1
sum
36
SELECT 1

DO $$ DECLARE line text; last text; step int := 100; BEGIN
  EXPLAIN ANALYZE UPDATE tally SET n = n + step INTO line;
  FOR line IN EXPLAIN ANALYZE DELETE FROM tally WHERE n = 111 LOOP last := line; END LOOP;
  RAISE NOTICE '% %', split_part(last, ':', 1), (SELECT sum(n) FROM tally);
END $$
----
NOTICE: Execution Time 225
DO

BEGIN READ ONLY; SELECT measured('DELETE FROM tally')
----
BEGIN
ERROR 25006: cannot execute DELETE in a read-only transaction
CONTEXT: SQL statement "EXPLAIN (ANALYZE, FORMAT JSON) DELETE FROM tally"
PL/pgSQL function measured(text) line 2 at EXECUTE

ROLLBACK; CREATE ROLE onlooker; SET ROLE onlooker
----
ROLLBACK
CREATE ROLE
SET

SELECT measured('TABLE tally')
----
ERROR 42501: permission denied for table tally
CONTEXT: SQL statement "EXPLAIN (ANALYZE, FORMAT JSON) TABLE tally"
PL/pgSQL function measured(text) line 2 at EXECUTE

RESET ROLE; ALTER FUNCTION measured STABLE
----
RESET
ALTER FUNCTION

SELECT measured('DELETE FROM tally')
----
ERROR 0A000: DELETE is not allowed in a non-volatile function
HINT: Declare it VOLATILE.
CONTEXT: SQL statement "EXPLAIN (ANALYZE, FORMAT JSON) DELETE FROM tally"
PL/pgSQL function measured(text) line 2 at EXECUTE
