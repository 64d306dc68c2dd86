-- ALTER COLUMN TYPE: the constants and conversions of checks and indexes keep the types that they had.
CREATE TABLE load (kg numeric DEFAULT '1.5' CHECK (kg > '0.5') CONSTRAINT half CHECK (kg / 2 <> 1.5));
CREATE UNIQUE INDEX halves ON load ((kg / 2)) WHERE kg < '7.5';
ALTER TABLE load ALTER kg TYPE int;
INSERT INTO load VALUES (DEFAULT), (4), (5) RETURNING kg;
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'load'::regclass ORDER BY conname;
SELECT pg_get_indexdef('halves'::regclass)
----
CREATE TABLE
CREATE INDEX
ALTER TABLE
kg
2
4
5
INSERT 0 3
pg_get_constraintdef
CHECK ((((kg)::numeric / (2)::numeric) <> 1.5))
CHECK (((kg)::numeric > 0.5))
SELECT 2
pg_get_indexdef
CREATE UNIQUE INDEX halves ON public.load USING btree ((((kg)::numeric / (2)::numeric))) WHERE ((kg)::numeric < 7.5)
SELECT 1

INSERT INTO load VALUES (3)
----
ERROR 23514: new row for relation "load" violates check constraint "half"
DETAIL: Failing row contains (3).

CREATE TABLE lot (n text CHECK (n <> '050'))
----
CREATE TABLE

ALTER TABLE lot ALTER n TYPE int USING n::int
----
ERROR 42883: operator does not exist: integer <> text
POSITION: 23
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

CREATE TABLE code (n varchar(5) CHECK (n NOT IN ('7', '050')));
ALTER TABLE code ALTER n TYPE int USING n::int;
INSERT INTO code VALUES (50)
----
CREATE TABLE
ALTER TABLE
INSERT 0 1

INSERT INTO code VALUES (7)
----
ERROR 23514: new row for relation "code" violates check constraint "code_n_check"
DETAIL: Failing row contains (7).

SET timezone = 'Asia/Tokyo';
CREATE TYPE tone AS ENUM ('low', 'high');
CREATE TABLE shift (id int, at timestamp CONSTRAINT noon CHECK (at > '2030-01-01 12:00'), tone tone CHECK (tone > 'low')) PARTITION BY LIST (id);
CREATE TABLE shift_1 PARTITION OF shift FOR VALUES IN (1);
ALTER TABLE shift ALTER at TYPE date;
SELECT conrelid::regclass, pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'noon' ORDER BY 1
----
SET
CREATE TYPE
CREATE TABLE
CREATE TABLE
ALTER TABLE
conrelid | pg_get_constraintdef
shift | CHECK ((at > '2030-01-01 12:00:00'::timestamp without time zone))
shift_1 | CHECK ((at > '2030-01-01 12:00:00'::timestamp without time zone))
SELECT 2

ALTER TABLE shift ALTER tone TYPE text
----
ERROR 42883: operator does not exist: text > tone
POSITION: 25
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.
