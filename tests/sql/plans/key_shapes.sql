-- Values that differ have different keys, and equal ones lie in the same partition.
CREATE TABLE grid (cells int[] PRIMARY KEY, id int);
INSERT INTO grid VALUES ('{1,2,3,4}', 1), ('{{1,2},{3,4}}', 2), ('[0:3]={1,2,3,4}', 3), ('{{1},{2},{3},{4}}', 4), ('{}', 5),
    ('[2:2][1:4]={{1,2,3,4}}', 6), ('{1,2,3,4,NULL}', 7), ('[2:3][0:1]={{1,2},{3,4}}', 8);
CREATE UNIQUE INDEX ON grid (id DESC, cells DESC);
SELECT * FROM grid ORDER BY cells
----
CREATE TABLE
INSERT 0 8
CREATE INDEX
cells | id
{} | 5
[0:3]={1,2,3,4} | 3
{1,2,3,4} | 1
[2:2][1:4]={{1,2,3,4}} | 6
{{1,2},{3,4}} | 2
[2:3][0:1]={{1,2},{3,4}} | 8
{{1},{2},{3},{4}} | 4
{1,2,3,4,NULL} | 7
SELECT 8

SELECT id FROM grid WHERE cells = '{{1,2},{3,4}}';
SELECT array_agg(id ORDER BY id) FROM grid WHERE cells > '{1,2,3,4}';
SELECT id FROM grid WHERE id < 3 ORDER BY id DESC;
UPDATE grid SET cells = '[5:8]={1,2,3,4}' WHERE id = 1 RETURNING cells
----
id
2
SELECT 1
array_agg
{2,4,6,7,8}
SELECT 1
id
2
1
SELECT 2
cells
[5:8]={1,2,3,4}
UPDATE 1

INSERT INTO grid VALUES ('{{1,2},{3,4}}', 9)
----
ERROR 23505: duplicate key value violates unique constraint "grid_pkey"
DETAIL: Key (cells)=({{1,2},{3,4}}) already exists.

CREATE TABLE mark (cells int[] REFERENCES grid); INSERT INTO mark VALUES ('{1,2,3,4}')
----
CREATE TABLE
ERROR 23503: insert or update on table "mark" violates foreign key constraint "mark_cells_fkey"
DETAIL: Key (cells)=({1,2,3,4}) is not present in table "grid".

-- Inside a composite value, and as the value of an expression.
CREATE TYPE plot AS (name text, cells int[]);
CREATE TABLE land (id int, plot plot UNIQUE);
CREATE UNIQUE INDEX ON land (((plot).cells));
INSERT INTO land SELECT id, ROW('a', cells)::plot FROM grid;
SELECT id FROM land WHERE (plot).cells = '[0:3]={1,2,3,4}'
----
CREATE TYPE
CREATE TABLE
CREATE INDEX
INSERT 0 8
id
3
SELECT 1

CREATE TABLE by_list (cells int[]) PARTITION BY LIST (cells);
CREATE TABLE by_list_flat PARTITION OF by_list FOR VALUES IN ('{1,2,3,4}');
CREATE TABLE by_list_square PARTITION OF by_list FOR VALUES IN ('{{1,2},{3,4}}');
CREATE TABLE by_list_rest PARTITION OF by_list DEFAULT;
INSERT INTO by_list VALUES ('{1,2,3,4}'), ('{{1,2},{3,4}}'), ('[0:3]={1,2,3,4}');
SELECT tableoid::regclass, cells FROM by_list ORDER BY cells;
SELECT count(*) FROM by_list WHERE cells = '[0:3]={1,2,3,4}'
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 3
tableoid | cells
by_list_rest | [0:3]={1,2,3,4}
by_list_flat | {1,2,3,4}
by_list_square | {{1,2},{3,4}}
SELECT 3
count
1
SELECT 1

CREATE EXTENSION citext;
CREATE TABLE member (email citext PRIMARY KEY) PARTITION BY HASH (email);
CREATE TABLE member_0 PARTITION OF member FOR VALUES WITH (MODULUS 3, REMAINDER 0);
CREATE TABLE member_1 PARTITION OF member FOR VALUES WITH (MODULUS 3, REMAINDER 1);
CREATE TABLE member_2 PARTITION OF member FOR VALUES WITH (MODULUS 3, REMAINDER 2);
INSERT INTO member SELECT 'User' || g || '@Example.org' FROM generate_series(1, 9) g;
INSERT INTO member SELECT 'user' || g || '@example.org' FROM generate_series(1, 9) g ON CONFLICT DO NOTHING;
SELECT tableoid::regclass, email FROM member WHERE email IN ('user1@example.org', 'USER2@example.org', 'user3@example.org') ORDER BY 2
----
CREATE EXTENSION
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 9
INSERT 0 0
tableoid | email
member_2 | User1@Example.org
member_1 | User2@Example.org
member_1 | User3@Example.org
SELECT 3

-- A sort that spills keeps NULLs apart from arrays and composite values.
CREATE TABLE track AS
SELECT CASE g % 3 WHEN 0 THEN '{1}'::int[] WHEN 1 THEN '{}' END AS marks, CASE g % 3 WHEN 0 THEN '(a,{})'::plot WHEN 1 THEN '(,{2})' END AS at
FROM generate_series(1, 3000) g;
SET operator_memory = '64kB';
SELECT marks, min(place) FROM (SELECT marks, row_number() OVER (ORDER BY marks DESC NULLS LAST) AS place FROM track) s GROUP BY 1 ORDER BY 2;
SELECT at, min(place) FROM (SELECT at, row_number() OVER (ORDER BY at NULLS FIRST) AS place FROM track) s GROUP BY 1 ORDER BY 2
----
SELECT 3000
SET
marks | min
{1} | 1
{} | 1001
NULL | 2001
SELECT 3
at | min
NULL | 1
(a,{}) | 1001
(,{2}) | 2001
SELECT 3

-- The index of a partitioned table cannot become a constraint, since those of its partitions would not follow.
CREATE UNIQUE INDEX by_list_cells ON by_list (cells); ALTER TABLE by_list ADD UNIQUE USING INDEX by_list_cells
----
CREATE INDEX
ERROR 0A000: ADD CONSTRAINT ... USING INDEX on a partitioned table is not supported
POSITION: 98
HINT: Add the constraint with its columns.
