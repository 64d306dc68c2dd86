-- A generated column is computed by every write of its row.
CREATE TABLE box (id int PRIMARY KEY, area int GENERATED ALWAYS AS (w * h) STORED UNIQUE CHECK (area < 100), w int, h int DEFAULT 2); INSERT INTO box VALUES (1, DEFAULT, 3, 4) RETURNING *; INSERT INTO box (id, w) SELECT 2, 5 RETURNING *
----

UPDATE box SET w = 1 WHERE id = 1 RETURNING area; SELECT id FROM box WHERE area = 4
----

INSERT INTO box (id, w) VALUES (2, 7) ON CONFLICT (id) DO UPDATE SET h = excluded.area RETURNING *
----

UPDATE box SET w = 1, h = 4
----

UPDATE box SET h = 100
----

INSERT INTO box VALUES (3, 1, 1, 1)
----

UPDATE box SET area = 1
----

COPY box (area) FROM STDIN
----

ALTER TABLE box ADD edge int GENERATED ALWAYS AS (2 * (w + h)) STORED; ALTER TABLE box RENAME w TO width; SELECT * FROM box ORDER BY id
----

SELECT column_name, column_default, is_generated, generation_expression FROM information_schema.columns WHERE table_name = 'box' ORDER BY ordinal_position
----

ALTER TABLE box ALTER h TYPE bigint
----

ALTER TABLE box DROP h
----

ALTER TABLE box ALTER edge SET DEFAULT 1
----

ALTER TABLE box ALTER edge DROP EXPRESSION; UPDATE box SET edge = 0; ALTER TABLE box DROP h CASCADE; SELECT * FROM box ORDER BY id
----

CREATE TABLE bad (a float GENERATED ALWAYS AS (random()) STORED)
----

CREATE TABLE bad (a int GENERATED ALWAYS AS (1) STORED, b int GENERATED ALWAYS AS (a) STORED)
----

CREATE TABLE bad (a int, b int GENERATED ALWAYS AS (a) STORED REFERENCES box ON DELETE SET NULL)
----

-- A rename rewrites no default and no check.
CREATE SEQUENCE ticket; CREATE TABLE line (n int DEFAULT nextval('ticket') CHECK (line.n > 0)); ALTER SEQUENCE ticket RENAME TO stub; ALTER TABLE line RENAME n TO "No."; ALTER TABLE line RENAME TO queue; INSERT INTO queue DEFAULT VALUES RETURNING *
----

SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'queue'::regclass; SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'queue'::regclass
----

-- A new type: USING sees a column that goes, a default keeps its value, an identity widens, a key to the table itself holds.
CREATE TABLE fee (euros int, cents int, code int DEFAULT '042'); INSERT INTO fee VALUES (1, 25); ALTER TABLE fee DROP cents, ALTER euros TYPE numeric(5, 2) USING euros + cents / 100.0, ALTER code TYPE text; INSERT INTO fee DEFAULT VALUES; SELECT * FROM fee ORDER BY 1
----

CREATE TABLE small (id smallint GENERATED ALWAYS AS IDENTITY (START 32767)); INSERT INTO small DEFAULT VALUES; ALTER TABLE small ALTER id TYPE int; INSERT INTO small DEFAULT VALUES RETURNING id
----

CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree); INSERT INTO tree VALUES (1, NULL), (2, 1); ALTER TABLE tree ALTER id TYPE text, ALTER up TYPE text
----

ALTER TABLE tree ALTER id TYPE text USING id || '!'
----

ALTER TABLE fee ALTER code TYPE varchar(9) COLLATE "C"
----

-- LIKE copies columns, and what INCLUDING names.
CREATE TABLE model (gone int, id int GENERATED ALWAYS AS IDENTITY (START 5) PRIMARY KEY, n int DEFAULT 3 CONSTRAINT low CHECK (n < 9) UNIQUE, twice int GENERATED ALWAYS AS (n * 2) STORED); ALTER TABLE model DROP gone; CREATE INDEX ON model (twice DESC, n); COMMENT ON COLUMN model.n IS 'a number'
----

CREATE TABLE twin (before text, LIKE model INCLUDING ALL, after int REFERENCES twin); INSERT INTO twin DEFAULT VALUES RETURNING *; SELECT indexdef FROM pg_indexes WHERE tablename = 'twin' ORDER BY 1; SELECT col_description('twin'::regclass, 3)
----

INSERT INTO twin (n) VALUES (9)
----

CREATE TABLE bare (LIKE model INCLUDING ALL EXCLUDING IDENTITY EXCLUDING GENERATED); INSERT INTO bare (id, twice) VALUES (1, 1) RETURNING *
----

INSERT INTO bare DEFAULT VALUES
----

CREATE TABLE bad (n int, LIKE model)
----

CREATE TABLE bad (k int PRIMARY KEY, LIKE model INCLUDING INDEXES)
----

-- The statements inside CREATE SCHEMA find its objects.
CREATE SCHEMA app CREATE VIEW v AS SELECT n FROM t CREATE TABLE t (n serial) CREATE INDEX ON t (n) GRANT SELECT ON v TO PUBLIC; INSERT INTO app.v DEFAULT VALUES RETURNING *
----

-- An action counts on the keys and identities that others of its statement make.
CREATE TABLE late (id int NOT NULL, up int); ALTER TABLE late ADD FOREIGN KEY (up) REFERENCES late, ADD PRIMARY KEY (id), ALTER id ADD GENERATED ALWAYS AS IDENTITY, ALTER id SET INCREMENT 5; INSERT INTO late (up) VALUES (1), (1) RETURNING id
----

SELECT * FROM (VALUES ('ab'::varchar(2)), ('longer')) AS v
----

CREATE TYPE pair AS (a int, b text); CREATE TABLE pairs (LIKE pair); INSERT INTO pairs VALUES (1, 'x') RETURNING *
----

-- ActiveRecord asks so whether a function takes a type.
SELECT count(*) FROM pg_proc WHERE proname = 'lower' AND proargtypes = ARRAY['text'::regtype]::oidvector
----

