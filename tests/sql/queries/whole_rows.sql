-- A row that an outer join has found is not NULL, though all of its columns may be.
CREATE TABLE author (id int PRIMARY KEY, nickname text); CREATE TABLE post (id int PRIMARY KEY, author int);
CREATE TABLE note (body text); CREATE VIEW nick AS SELECT nickname FROM author WHERE id = 2;
INSERT INTO author VALUES (1, 'kim'), (2, NULL); INSERT INTO post VALUES (1, 1), (2, 2), (3, NULL); INSERT INTO note VALUES (NULL)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE VIEW
INSERT 0 2
INSERT 0 3
INSERT 0 1

SELECT p.id, row_to_json(a), a IS NULL AS all_null FROM post p LEFT JOIN LATERAL (SELECT nickname FROM author WHERE id = p.author) a ON true ORDER BY 1;
SELECT p.id, to_json(n) AS note, to_json(v) AS nick FROM post p LEFT JOIN note n ON p.id = 1 LEFT JOIN nick v ON p.id = 2 ORDER BY 1;
WITH w AS (TABLE note) SELECT count(w.*) AS w, count(p.*) AS p FROM w FULL JOIN post p ON p.author = length(w.body);
SELECT p.id, to_json(u) FROM unnest('{NULL}'::note[]) u RIGHT JOIN post p ON p.id = 3 ORDER BY 1
----
id | row_to_json | all_null
1 | {"nickname":"kim"} | f
2 | {"nickname":null} | t
3 | NULL | t
SELECT 3
id | note | nick
1 | {"body":null} | NULL
2 | NULL | {"nickname":null}
3 | NULL | NULL
SELECT 3
w | p
1 | 3
SELECT 1
id | to_json
1 | NULL
2 | NULL
3 | {"body":null}
SELECT 3

-- Each of several nested joins counts.
SELECT p.id, to_json(n) AS outer_side, to_json(m) AS inner_side
FROM post p LEFT JOIN ((TABLE note) n LEFT JOIN (TABLE note) m ON false) ON p.id < 3 ORDER BY 1;
SELECT p.id, (SELECT to_json(n)) FROM post p LEFT JOIN (TABLE note) n ON p.id = 1 JOIN author a ON to_json(n) IS NOT NULL ORDER BY 1;
SELECT n, count(*) FROM post p LEFT JOIN (TABLE note) n ON p.id = 1 GROUP BY n ORDER BY 2;
SELECT p.id, a.tableoid::regclass FROM post p LEFT JOIN author a ON a.id = p.author ORDER BY 1
----
id | outer_side | inner_side
1 | {"body":null} | NULL
2 | {"body":null} | NULL
3 | NULL | NULL
SELECT 3
id | to_json
1 | {"body":null}
1 | {"body":null}
SELECT 2
n | count
() | 1
NULL | 2
SELECT 2
id | tableoid
1 | author
2 | author
3 | NULL
SELECT 3

CREATE VIEW with_note AS SELECT p.id, to_json(n) AS note FROM post p LEFT JOIN (TABLE note) n ON p.id = 1;
SELECT * FROM with_note ORDER BY 1;
UPDATE author SET nickname = to_json(n)::text FROM post p LEFT JOIN (TABLE note) n ON p.id = 1 WHERE p.id = author.id AND p.id = 1 RETURNING nickname
----
CREATE VIEW
id | note
1 | {"body":null}
2 | NULL
3 | NULL
SELECT 3
nickname
{"body":null}
UPDATE 1

-- A marker that nothing reads leaves no trace in the plan.
EXPLAIN SELECT a.nickname FROM post p LEFT JOIN (TABLE author) a ON a.id = p.author WHERE p.id = 1
----
QUERY PLAN
Project  (rows=1)
  ->  Lookup Left Join using author_pkey on author  (rows=1)
        Index Cond: (id = p.author)
        ->  Index Scan using post_pkey on post p  (rows=1)
              Index Cond: (p.id = 1)
No Statistics: author, post (rows are guesses until ANALYZE)
EXPLAIN

-- In a composite value NULL equals NULL; in rows that are written out it is unknown.
CREATE TYPE place AS (town text, floor int);
CREATE TABLE office (id int PRIMARY KEY, at place NOT NULL); CREATE TABLE closed (at place);
INSERT INTO office VALUES (1, '(Oslo,2)'), (2, '(Bern,)'), (3, '(Riga,)'); INSERT INTO closed VALUES ('(Bern,)')
----
CREATE TYPE
CREATE TABLE
CREATE TABLE
INSERT 0 3
INSERT 0 1

SELECT id, at IN (SELECT at FROM closed) AS listed, at NOT IN (SELECT at FROM closed) AS other, at IS NOT NULL AS whole FROM office ORDER BY 1;
SELECT id FROM office WHERE at IS NOT NULL;
SELECT id FROM office WHERE at = ANY (array_fill('(Bern,)'::place, '{30}'))
----
id | listed | other | whole
1 | f | t | t
2 | t | f | f
3 | f | t | f
SELECT 3
id
1
SELECT 1
id
2
SELECT 1

SELECT x.id, x = y AS composite, ROW(x.*) = ROW(y.*) AS written, (x.*, 1) <> (y.*, 1) AS listed, ROW(x.*) IS DISTINCT FROM ROW(y.*) AS differs,
  ROW(x.*) IN (ROW(y.*), ROW(9, '9')) AS among, ROW(x.*) IN (TABLE post) AS in_query, ROW(x.*) >= (SELECT 3, 1) AS later
FROM post x JOIN post y USING (id) ORDER BY 1
----
id | composite | written | listed | differs | among | in_query | later
1 | t | t | f | f | t | t | f
2 | t | t | f | f | t | t | f
3 | t | NULL | NULL | f | NULL | NULL | NULL
SELECT 3

CREATE FUNCTION half() RETURNS record LANGUAGE sql AS 'SELECT 1, NULL::int';
SELECT half() = half() AS of_calls, ((1, NULL::int)) = ((1, NULL::int)) AS enclosed, (1, NULL::int) = ANY (ARRAY[(1, NULL::int)]) AS element,
  (1, 2) BETWEEN (1, NULL) AND (3, 4) AS between, (2, 2) NOT BETWEEN SYMMETRIC (3, 4) AND (1, NULL) AS symmetric
----
CREATE FUNCTION
of_calls | enclosed | element | between | symmetric
t | NULL | t | NULL | f
SELECT 1

-- A column that a subquery shows twice is two keys.
SELECT a, b, count(*), grouping(a, b) FROM (SELECT author AS a, author AS b FROM post WHERE id < 3) s GROUP BY ROLLUP (a, b) ORDER BY 1, 2, 4;
CREATE VIEW twice AS SELECT id AS a, id AS b FROM post WHERE id = 1;
SELECT a, b FROM twice GROUP BY GROUPING SETS (a, b) ORDER BY 1;
WITH w AS (SELECT id AS a, id AS b FROM post WHERE id = 1) SELECT a, b FROM w GROUP BY GROUPING SETS (a, b) ORDER BY 1
----
a | b | count | grouping
1 | 1 | 1 | 0
1 | NULL | 1 | 1
2 | 2 | 1 | 0
2 | NULL | 1 | 1
NULL | NULL | 2 | 3
SELECT 5
CREATE VIEW
a | b
1 | NULL
NULL | 1
SELECT 2
a | b
1 | NULL
NULL | 1
SELECT 2

-- Rows that are made of JSON satisfy their domains.
CREATE DOMAIN age AS int NOT NULL CHECK (VALUE >= 0); CREATE TYPE person AS (age age, ages age[]);
SELECT * FROM json_to_record('{"a": 4}') AS r (a age);
SELECT * FROM jsonb_populate_recordset(NULL::person, '[{"age": 1, "ages": [2]}]')
----
CREATE DOMAIN
CREATE TYPE
a
4
SELECT 1
age | ages
1 | {2}
SELECT 1

SELECT * FROM json_to_record('{"a": -4}') AS r (a age)
----
ERROR 23514: value for domain age violates check constraint "age_check"

SELECT * FROM jsonb_to_recordset('[{"a": 1}, {}]') AS r (a age)
----
ERROR 23502: domain age does not allow null values

SELECT json_populate_record(NULL::person, '{"age": 1, "ages": [-2]}')
----
ERROR 23514: value for domain age violates check constraint "age_check"

SELECT jsonb_populate_recordset(NULL::person, '[{"age": -1}]')
----
ERROR 23514: value for domain age violates check constraint "age_check"

-- Tables of two schemas that share a name are found or missed apart.
CREATE SCHEMA past; CREATE TABLE past.author (id int PRIMARY KEY); INSERT INTO past.author VALUES (2);
SELECT public.author.id, public.author.tableoid::regclass AS own, to_json(past.author.*) AS old
FROM public.author LEFT JOIN past.author USING (id) ORDER BY 1
----
CREATE SCHEMA
CREATE TABLE
INSERT 0 1
id | own | old
1 | author | NULL
2 | author | {"id":2}
SELECT 2

-- A row with a star may begin an item of the select list, and so a condition of PL/pgSQL.
CREATE TABLE noted (a int, b int); INSERT INTO noted VALUES (1, NULL);
CREATE FUNCTION if_changed() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN IF OLD.* IS DISTINCT FROM NEW.* THEN RETURN NEW; END IF; RETURN NULL; END';
CREATE TRIGGER if_changed BEFORE UPDATE ON noted FOR EACH ROW EXECUTE FUNCTION if_changed();
UPDATE noted SET a = 1; UPDATE noted SET a = 2; SELECT x.* IS NULL AS empty, x.* = y.* AS same FROM noted x, noted y
----
CREATE TABLE
INSERT 0 1
CREATE FUNCTION
CREATE TRIGGER
UPDATE 0
UPDATE 1
empty | same
f | t
SELECT 1

-- The alias of a function with one value a row means that value, also in a view.
SELECT to_jsonb(g) AS bare, to_jsonb(g.*) AS starred, sum(g) OVER () FROM generate_series(1, 2) g(n);
SELECT to_jsonb(g) FROM generate_series(1, 1) WITH ORDINALITY g(n); SELECT to_jsonb(g) FROM (SELECT n FROM generate_series(1, 1) g(n)) g
----
bare | starred | sum
1 | 1 | 3
2 | 2 | 3
SELECT 2
to_jsonb
{"n": 1, "ordinality": 1}
SELECT 1
to_jsonb
{"n": 1}
SELECT 1

-- differs: Quorate prints the definition in another form with the same meaning.
CREATE VIEW function_values AS SELECT q.g, (SELECT to_jsonb(e) FROM jsonb_array_elements('[1]') e) AS nearest, starred
FROM (SELECT g, to_jsonb(g.*) AS starred FROM generate_series(3, 3) g(n)) q, jsonb_array_elements('[2]') e;
TABLE function_values; SELECT pg_get_viewdef('function_values')
----
CREATE VIEW
g | nearest | starred
3 | 1 | 3
SELECT 1
pg_get_viewdef
 SELECT q.g,
    ( SELECT to_jsonb(e_1.value) AS to_jsonb
           FROM jsonb_array_elements('[1]') e_1(value)) AS nearest,
    q.starred
   FROM ( SELECT g.n AS g,
            to_jsonb(g.n) AS starred
           FROM generate_series(3, 3) g(n)) q,
    jsonb_array_elements('[2]') e(value);
SELECT 1
---- PostgreSQL
CREATE VIEW
g | nearest | starred  [23, 3802, 3802]
3 | 1 | 3
SELECT 1
pg_get_viewdef  [25]
 SELECT q.g,
    ( SELECT to_jsonb(e_1.value) AS to_jsonb
           FROM jsonb_array_elements('[1]'::jsonb) e_1(value)) AS nearest,
    q.starred
   FROM ( SELECT g.n AS g,
            to_jsonb(g.n) AS starred
           FROM generate_series(3, 3) g(n)) q,
    jsonb_array_elements('[2]'::jsonb) e(value);
SELECT 1

-- A function in FROM takes a whole row. It is shown as LATERAL if it was written so, or reads a relation beside it.
CREATE VIEW beside_rows AS SELECT j, one, (SELECT max(h) FROM generate_series(1, x.a) h) FROM noted x, to_jsonb(x.*) j, LATERAL abs(1) one;
TABLE beside_rows; SELECT pg_get_viewdef('beside_rows')
----
CREATE VIEW
j | one | max
{"a": 2, "b": null} | 1 | 2
SELECT 1
pg_get_viewdef
 SELECT j.j,
    one.one,
    ( SELECT max(h.h) AS max
           FROM generate_series(1, x.a) h(h)) AS max
   FROM noted x,
    LATERAL to_jsonb(x.*) j(j),
    LATERAL abs(1) one(one);
SELECT 1

-- The label that a value gets does not touch the next word.
CREATE VIEW tight AS SELECT(g)FROM generate_series(1, 1) g(n); CREATE VIEW tight_cast AS SELECT g::varchar(3)FROM generate_series(1, 1) g(n);
TABLE tight; TABLE tight_cast
----
CREATE VIEW
CREATE VIEW
g
1
SELECT 1
g
1
SELECT 1

-- The alias of a function whose only output is a row stands for that row.
CREATE TYPE two_sides AS (x int, y int); CREATE FUNCTION sides() RETURNS TABLE (x two_sides) LANGUAGE sql AS 'SELECT 1, 2';
SELECT to_json(g), (g).y FROM sides() g; CREATE VIEW of_sides AS SELECT to_json(g), (g).y, g::text FROM sides() g; TABLE of_sides;
DO $$BEGIN EXECUTE 'CREATE OR REPLACE VIEW of_sides AS' || pg_get_viewdef('of_sides'); END$$; TABLE of_sides
----
CREATE TYPE
CREATE FUNCTION
to_json | y
{"x":1,"y":2} | 2
SELECT 1
CREATE VIEW
to_json | y | g
{"x":1,"y":2} | 2 | (1,2)
SELECT 1
DO
to_json | y | g
{"x":1,"y":2} | 2 | (1,2)
SELECT 1

-- A subquery has its own names, also under the alias of a table inside it. A function has the type that it returns.
CREATE TABLE duo (a int, b int); INSERT INTO duo VALUES (1, 2); CREATE FUNCTION duos() RETURNS SETOF duo LANGUAGE sql AS 'SELECT 1, 2'
----
CREATE TABLE
INSERT 0 1
CREATE FUNCTION

SELECT to_json(duo), (duo).z, pg_typeof(duo) FROM (SELECT a AS z, b FROM duo) duo
----
to_json | z | pg_typeof
{"z":1,"b":2} | 1 | record
SELECT 1

SELECT to_json(r), pg_typeof(r) FROM duos() r
----
to_json | pg_typeof
{"a":1,"b":2} | duo
SELECT 1

SELECT to_json(r), pg_typeof(r) FROM (SELECT a AS z, b FROM duos() r) r
----
to_json | pg_typeof
{"z":1,"b":2} | record
SELECT 1

SELECT (d).a, (d).b, to_json(d) FROM duo d(b, a)
----
a | b | to_json
2 | 1 | {"a":1,"b":2}
SELECT 1

CREATE VIEW duo_fields AS SELECT (r).a, (o).a AS counted, (d).z FROM duos() r, duos() WITH ORDINALITY o LEFT JOIN duo d(z) ON true; CREATE VIEW duo_star AS SELECT (r).* FROM duos() r; ALTER TABLE duo RENAME a TO renamed
----
CREATE VIEW
CREATE VIEW
ALTER TABLE

TABLE duo_fields; TABLE duo_star
----
a | counted | z
1 | 1 | 1
SELECT 1
a | b
1 | 2
SELECT 1

-- A view or join does not take the row type of what is inside it.
-- differs: In Quorate column aliases turn a function's row into a record with those names; stored texts of 0.3.0 rely on it.
CREATE VIEW duo_named AS SELECT renamed AS x, b AS y FROM duos() r; SELECT to_json(r) FROM duo_named r; SELECT to_json(duo) FROM (duo CROSS JOIN (SELECT) q) duo(x); SELECT to_json(r), pg_typeof(r), (r).x FROM duos() r(x)
----
CREATE VIEW
to_json
{"x":1,"y":2}
SELECT 1
to_json
{"x":1,"b":2}
SELECT 1
to_json | pg_typeof | x
{"x":1,"b":2} | record | 1
SELECT 1
---- PostgreSQL
CREATE VIEW
to_json  [114]
{"x":1,"y":2}
SELECT 1
to_json  [114]
{"x":1,"b":2}
SELECT 1
to_json | pg_typeof | x  [114, 2206, 23]
{"renamed":1,"b":2} | duo | 1
SELECT 1

SELECT (d.*).b, ((d)).b FROM duo d(b, renamed)
----
b | b
1 | 1
SELECT 1

SELECT (s).a FROM (SELECT 1 AS a, 2 AS a) s
----
ERROR 42702: column reference "a" is ambiguous
POSITION: 12

-- A field of a relation's row is stored as its column.
CREATE TABLE swapped (a int CHECK ((swapped).a < 2), b int); CREATE VIEW swapped_fields AS SELECT (swapped).a, ((swapped.*)).b FROM swapped; ALTER TABLE swapped RENAME a TO z; ALTER TABLE swapped RENAME b TO a; ALTER TABLE swapped RENAME z TO b; INSERT INTO swapped VALUES (1, 2)
----
CREATE TABLE
CREATE VIEW
ALTER TABLE
ALTER TABLE
ALTER TABLE
INSERT 0 1

TABLE swapped_fields; SELECT pg_get_viewdef('swapped_fields', true), pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'swapped'::regclass
----
a | b
1 | 2
SELECT 1
pg_get_viewdef | pg_get_constraintdef
 SELECT swapped.b AS a,
    swapped.a AS b
   FROM swapped; | CHECK ((b < 2))
SELECT 1

-- Looked up together, as pg_dump does, a row type and its array are each found once.
SELECT typname FROM pg_type WHERE oid IN ('duo'::regtype, 'duo[]'::regtype) ORDER BY 1
----
typname
_duo
duo
SELECT 2

-- The type of a whole row stays the same when its columns change.
CREATE TABLE member (id int PRIMARY KEY, name text); INSERT INTO member VALUES (1, 'a');
PREPARE whole (int) AS SELECT m, ARRAY[m] AS list, ROW(m) AS nested FROM member m WHERE id = $1; PREPARE spread AS TABLE member; EXECUTE whole (1)
----
CREATE TABLE
INSERT 0 1
PREPARE
PREPARE
m | list | nested
(1,a) | {"(1,a)"} | ("(1,a)")
SELECT 1

ALTER TABLE member ADD is_open bool DEFAULT true; EXECUTE whole (1)
----
ALTER TABLE
m | list | nested
(1,a,t) | {"(1,a,t)"} | ("(1,a,t)")
SELECT 1

ALTER TABLE member DROP name; EXECUTE whole (1)
----
ALTER TABLE
m | list | nested
(1,t) | {"(1,t)"} | ("(1,t)")
SELECT 1

EXECUTE spread
----
ERROR 0A000: cached plan must not change result type
