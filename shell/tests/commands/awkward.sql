-- What a dump can get wrong: names, a cycle of foreign keys, sequences, values that look like syntax.
CREATE SCHEMA "S 1";
CREATE SEQUENCE down AS smallint INCREMENT -2 MINVALUE -50 MAXVALUE 7 START 3 CYCLE;
CREATE TABLE nothing ();
INSERT INTO nothing DEFAULT VALUES;
CREATE TABLE a (id serial PRIMARY KEY, gone int, other bigint, note text, f float8, d date, b bytea, j jsonb, tags text[]);
ALTER TABLE a DROP gone;
CREATE TABLE "S 1"."select" (
    "I""d" bigint GENERATED ALWAYS AS IDENTITY (START 10 INCREMENT 5),
    a int REFERENCES a ON DELETE CASCADE,
    "n;
\q" numeric(8, 2) NOT NULL DEFAULT nextval('down'),
    code varchar(5) DEFAULT 'it''s' CHECK (code <> ''),
    UNIQUE NULLS NOT DISTINCT (code, a)
);
CREATE UNIQUE INDEX by_id ON "S 1"."select" ("I""d");
CREATE INDEX ON a (d DESC, f);
INSERT INTO a VALUES (DEFAULT, 10, E'é\t''\r\n\\.\n\\q', 0.1::float8 + 0.2, '2024-02-01', '\x00ff', '{"a": "\\"}', '{"a,b",NULL}');
INSERT INTO a (note, f) VALUES ('', 'NaN');
INSERT INTO "S 1"."select" (a) VALUES (1);
ALTER TABLE a ADD FOREIGN KEY (other) REFERENCES "S 1"."select" ("I""d");
ALTER TABLE a ADD CONSTRAINT late CHECK (id > 1) NOT VALID;
COMMENT ON COLUMN a.id IS E'it''s;\n\\q';
COMMENT ON CONSTRAINT late ON a IS 'from now on';
CREATE TABLE versioned (id int PRIMARY KEY) PARTITION BY HASH (id) WITH (xmin);
CREATE TABLE versioned_0 PARTITION OF versioned FOR VALUES WITH (MODULUS 1, REMAINDER 0) WITH (fillfactor = 70);
CREATE VIEW versions AS SELECT v.id, v.xmin AS version FROM versioned v;
