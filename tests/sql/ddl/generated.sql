-- A generated column is computed by every write of its row.
CREATE TABLE box (id int PRIMARY KEY, area int GENERATED ALWAYS AS (w * h) STORED UNIQUE CHECK (area < 100), w int, h int DEFAULT 2); INSERT INTO box VALUES (1, DEFAULT, 3, 4) RETURNING *; INSERT INTO box (id, w) SELECT 2, 5 RETURNING *
----
CREATE TABLE
id | area | w | h
1 | 12 | 3 | 4
INSERT 0 1
id | area | w | h
2 | 10 | 5 | 2
INSERT 0 1

UPDATE box SET w = 1 WHERE id = 1 RETURNING area; SELECT id FROM box WHERE area = 4
----
area
4
UPDATE 1
id
1
SELECT 1

INSERT INTO box (id, w) VALUES (2, 7) ON CONFLICT (id) DO UPDATE SET h = excluded.area RETURNING *
----
id | area | w | h
2 | 70 | 5 | 14
INSERT 0 1

UPDATE box SET w = 1, h = 4
----
ERROR 23505: duplicate key value violates unique constraint "box_area_key"
DETAIL: Key (area)=(4) already exists.

UPDATE box SET h = 100
----
ERROR 23514: new row for relation "box" violates check constraint "box_area_check"
DETAIL: Failing row contains (1, 100, 1, 100).

INSERT INTO box VALUES (3, 1, 1, 1)
----
ERROR 428C9: cannot insert a non-DEFAULT value into column "area"
DETAIL: Column "area" is a generated column.

UPDATE box SET area = 1
----
ERROR 428C9: column "area" can only be updated to DEFAULT
DETAIL: Column "area" is a generated column.

COPY box (area) FROM STDIN
----
ERROR 42P10: column "area" is a generated column
DETAIL: Generated columns cannot be used in COPY.

ALTER TABLE box ADD edge int GENERATED ALWAYS AS (2 * (w + h)) STORED; ALTER TABLE box RENAME w TO width; SELECT * FROM box ORDER BY id
----
ALTER TABLE
ALTER TABLE
id | area | width | h | edge
1 | 4 | 1 | 4 | 10
2 | 70 | 5 | 14 | 38
SELECT 2

SELECT column_name, column_default, is_generated, generation_expression FROM information_schema.columns WHERE table_name = 'box' ORDER BY ordinal_position
----
column_name | column_default | is_generated | generation_expression
id | NULL | NEVER | NULL
area | NULL | ALWAYS | (width * h)
width | NULL | NEVER | NULL
h | 2 | NEVER | NULL
edge | NULL | ALWAYS | (2 * (width + h))
SELECT 5

ALTER TABLE box ALTER h TYPE bigint
----
ERROR 0A000: cannot alter type of a column used by a generated column
DETAIL: Column "h" is used by generated column "area".

ALTER TABLE box DROP h
----
ERROR 2BP01: cannot drop column h of table box because other objects depend on it
DETAIL: column area of table box depends on column h of table box
column edge of table box depends on column h of table box
HINT: Use DROP ... CASCADE to drop the dependent objects too.

ALTER TABLE box ALTER edge SET DEFAULT 1
----
ERROR 42601: column "edge" of relation "box" is a generated column
POSITION: 23

ALTER TABLE box ALTER edge DROP EXPRESSION; UPDATE box SET edge = 0; ALTER TABLE box DROP h CASCADE; SELECT * FROM box ORDER BY id
----
ALTER TABLE
UPDATE 2
NOTICE: drop cascades to column area of table box
ALTER TABLE
id | width | edge
1 | 1 | 0
2 | 5 | 0
SELECT 2

CREATE TABLE bad (a float GENERATED ALWAYS AS (random()) STORED)
----
ERROR 42P17: generation expression is not immutable
POSITION: 48

CREATE TABLE bad (a int GENERATED ALWAYS AS (1) STORED, b int GENERATED ALWAYS AS (a) STORED)
----
ERROR 42P17: cannot use generated column "a" in column generation expression
POSITION: 84
DETAIL: A generated column cannot reference another generated column.

CREATE TABLE bad (a int, b int GENERATED ALWAYS AS (a) STORED REFERENCES box ON DELETE SET NULL)
----
ERROR 42601: invalid ON DELETE action for foreign key constraint containing generated column

-- A rename rewrites no default and no check.
CREATE SEQUENCE ticket; CREATE TABLE line (n int DEFAULT nextval('ticket') CHECK (line.n > 0)); ALTER SEQUENCE ticket RENAME TO stub; ALTER TABLE line RENAME n TO "No."; ALTER TABLE line RENAME TO queue; INSERT INTO queue DEFAULT VALUES RETURNING *
----
CREATE SEQUENCE
CREATE TABLE
ALTER SEQUENCE
ALTER TABLE
ALTER TABLE
No.
1
INSERT 0 1

SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'queue'::regclass; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'queue'::regclass
----
pg_get_expr
nextval('stub'::regclass)
SELECT 1
pg_get_constraintdef
CHECK (("No." > 0))
SELECT 1

-- A new type: USING sees a column that goes, a default keeps its value, an identity widens, a key to the table itself holds.
CREATE TABLE fee (euros int, cents int, code int DEFAULT '042'); INSERT INTO fee VALUES (1, 25); ALTER TABLE fee DROP cents, ALTER euros TYPE numeric(5, 2) USING euros + cents / 100.0, ALTER code TYPE text; INSERT INTO fee DEFAULT VALUES; SELECT * FROM fee ORDER BY 1
----
CREATE TABLE
INSERT 0 1
ALTER TABLE
INSERT 0 1
euros | code
1.25 | 42
NULL | 42
SELECT 2

CREATE TABLE small (id smallint GENERATED ALWAYS AS IDENTITY (START 32767)); INSERT INTO small DEFAULT VALUES; ALTER TABLE small ALTER id TYPE int; INSERT INTO small DEFAULT VALUES RETURNING id
----
CREATE TABLE
INSERT 0 1
ALTER TABLE
id
32768
INSERT 0 1

CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree); INSERT INTO tree VALUES (1, NULL), (2, 1); ALTER TABLE tree ALTER id TYPE text, ALTER up TYPE text
----
CREATE TABLE
INSERT 0 2
ALTER TABLE

ALTER TABLE tree ALTER id TYPE text USING id || '!'
----
ERROR 23503: insert or update on table "tree" violates foreign key constraint "tree_up_fkey"
DETAIL: Key (up)=(1) is not present in table "tree".

ALTER TABLE fee ALTER code TYPE varchar(9) COLLATE "C"
----
ALTER TABLE

-- LIKE copies columns, and what INCLUDING names.
CREATE TABLE model (gone int, id int GENERATED ALWAYS AS IDENTITY (START 5) PRIMARY KEY, n int DEFAULT 3 CONSTRAINT low CHECK (n < 9) UNIQUE, twice int GENERATED ALWAYS AS (n * 2) STORED); ALTER TABLE model DROP gone; CREATE INDEX ON model (twice DESC, n); COMMENT ON COLUMN model.n IS 'a number'
----
CREATE TABLE
ALTER TABLE
CREATE INDEX
COMMENT

CREATE TABLE twin (before text, LIKE model INCLUDING ALL, after int REFERENCES twin); INSERT INTO twin DEFAULT VALUES RETURNING *; SELECT indexdef FROM pg_indexes WHERE tablename = 'twin' ORDER BY 1; SELECT col_description('twin'::regclass, 3)
----
CREATE TABLE
before | id | n | twice | after
NULL | 5 | 3 | 6 | NULL
INSERT 0 1
indexdef
CREATE INDEX twin_twice_n_idx ON public.twin USING btree (twice DESC, n)
CREATE UNIQUE INDEX twin_n_key ON public.twin USING btree (n)
CREATE UNIQUE INDEX twin_pkey ON public.twin USING btree (id)
SELECT 3
col_description
a number
SELECT 1

INSERT INTO twin (n) VALUES (9)
----
ERROR 23514: new row for relation "twin" violates check constraint "low"
DETAIL: Failing row contains (null, 6, 9, 18, null).

CREATE TABLE bare (LIKE model INCLUDING ALL EXCLUDING IDENTITY EXCLUDING GENERATED); INSERT INTO bare (id, twice) VALUES (1, 1) RETURNING *
----
CREATE TABLE
id | n | twice
1 | 3 | 1
INSERT 0 1

INSERT INTO bare DEFAULT VALUES
----
ERROR 23502: null value in column "id" of relation "bare" violates not-null constraint
DETAIL: Failing row contains (null, 3, null).

CREATE TABLE bad (n int, LIKE model)
----
ERROR 42701: column "n" specified more than once
POSITION: 31

CREATE TABLE bad (k int PRIMARY KEY, LIKE model INCLUDING INDEXES)
----
ERROR 42P16: multiple primary keys for table "bad" are not allowed
POSITION: 43

-- The statements inside CREATE SCHEMA find its objects.
CREATE SCHEMA app CREATE VIEW v AS SELECT n FROM t CREATE TABLE t (n serial) CREATE INDEX ON t (n) GRANT SELECT ON v TO PUBLIC; INSERT INTO app.v DEFAULT VALUES RETURNING *
----
CREATE SCHEMA
n
1
INSERT 0 1

-- An action counts on the keys and identities that others of its statement make.
CREATE TABLE late (id int NOT NULL, up int); ALTER TABLE late ADD FOREIGN KEY (up) REFERENCES late, ADD PRIMARY KEY (id), ALTER id ADD GENERATED ALWAYS AS IDENTITY, ALTER id SET INCREMENT 5; INSERT INTO late (up) VALUES (1), (1) RETURNING id
----
CREATE TABLE
ALTER TABLE
id
1
6
INSERT 0 2

SELECT * FROM (VALUES ('ab'::varchar(2)), ('longer')) AS v
----
column1
ab
longer
SELECT 2

CREATE TYPE pair AS (a int, b text); CREATE TABLE pairs (LIKE pair); INSERT INTO pairs VALUES (1, 'x') RETURNING *
----
CREATE TYPE
CREATE TABLE
a | b
1 | x
INSERT 0 1

-- ActiveRecord asks so whether a function takes a type.
SELECT count(*) FROM pg_proc WHERE proname = 'lower' AND proargtypes = ARRAY['text'::regtype]::oidvector
----
count
1
SELECT 1

-- A column counts as read even if the function that gets it ignores it.
CREATE FUNCTION deaf(n int) RETURNS int IMMUTABLE LANGUAGE sql RETURN 55;
CREATE FUNCTION passes() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TABLE told (a int, b int GENERATED ALWAYS AS (deaf(a)) STORED)
----
CREATE FUNCTION
CREATE FUNCTION
CREATE TABLE

ALTER TABLE told ADD c int GENERATED ALWAYS AS (deaf(b)) STORED
----
ERROR 42P17: cannot use generated column "b" in column generation expression
POSITION: 49
DETAIL: A generated column cannot reference another generated column.

CREATE TRIGGER early BEFORE UPDATE ON told FOR EACH ROW WHEN (deaf(NEW.b) > 0) EXECUTE FUNCTION passes()
----
ERROR 42P17: BEFORE trigger's WHEN condition cannot reference NEW generated columns

SELECT deaf(a) FROM told GROUP BY b
----
ERROR 42803: column "told.a" must appear in the GROUP BY clause or be used in an aggregate function
POSITION: 13

-- A set among the arguments is not put under the CASE of an inlined function.
CREATE FUNCTION twice(n int) RETURNS int STRICT IMMUTABLE LANGUAGE sql RETURN n * 2; SELECT twice(generate_series(1, 2))
----
CREATE FUNCTION
twice
2
4
SELECT 2

-- The default of a view is a value like any other.
CREATE TABLE side (len int, area int GENERATED ALWAYS AS (len * len) STORED); CREATE VIEW sides AS SELECT * FROM side;
ALTER VIEW sides ALTER area SET DEFAULT 3
----
CREATE TABLE
CREATE VIEW
ALTER VIEW

INSERT INTO sides (len) VALUES (2)
----
ERROR 428C9: cannot insert a non-DEFAULT value into column "area"
DETAIL: Column "area" is a generated column.

-- The condition of COPY runs before generated columns are computed.
COPY side (len) FROM STDIN WHERE area > 0
<<
3
----
ERROR 42P10: generated columns are not supported in COPY FROM WHERE conditions
DETAIL: Column "area" is a generated column.

COPY side (len) FROM STDIN WHERE side IS NOT NULL
<<
3
----
ERROR 42P10: generated columns are not supported in COPY FROM WHERE conditions
DETAIL: Column "area" is a generated column.

COPY side (len) FROM STDIN WHERE len > 3
<<
3
4
----
COPY 1

TABLE side
----
len | area
4 | 16
SELECT 1
