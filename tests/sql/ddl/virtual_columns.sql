-- Virtual generated columns. The answers are those of PostgreSQL 18, apart from the wording of errors and of the row filter.
-- Quorate only from here on: PostgreSQL 15 has only stored ones
CREATE TABLE clip (id int PRIMARY KEY, minutes int, hours int GENERATED ALWAYS AS ((minutes / 60)),
    pace numeric(5, 1) GENERATED ALWAYS AS (600.0 / minutes) VIRTUAL, twice int GENERATED ALWAYS AS (minutes * 2) STORED)
----
CREATE TABLE

INSERT INTO clip VALUES (1, 130), (2, 20), (3, NULL) RETURNING *, clip
----
id | minutes | hours | pace | twice | clip
1 | 130 | 2 | 4.6 | 260 | (1,130,2,4.6,260)
2 | 20 | 0 | 30.0 | 40 | (2,20,0,30.0,40)
3 | NULL | NULL | NULL | NULL | (3,,,,)
INSERT 0 3

INSERT INTO clip (id, hours) VALUES (4, 1)
----
ERROR 428C9: cannot insert a non-DEFAULT value into column "hours"
DETAIL: Column "hours" is a generated column.

UPDATE clip SET hours = 1
----
ERROR 428C9: column "hours" can only be updated to DEFAULT
DETAIL: Column "hours" is a generated column.

SELECT attname, attgenerated, pg_get_expr(adbin, adrelid), is_generated FROM pg_attribute JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
    JOIN information_schema.columns ON (table_name, column_name) = ('clip', attname) WHERE attrelid = 'clip'::regclass ORDER BY attnum
----
attname | attgenerated | pg_get_expr | is_generated
hours | v | (minutes / 60) | ALWAYS
pace | v | (600.0 / (minutes)::numeric) | ALWAYS
twice | s | (minutes * 2) | ALWAYS
SELECT 3

-- An expression fails only when its column is read.
INSERT INTO clip VALUES (4, 0)
----
INSERT 0 1

SELECT pace FROM clip
----
ERROR 22012: division by zero

SELECT id, hours FROM clip ORDER BY id
----
id | hours
1 | 2
2 | 0
3 | NULL
4 | 0
SELECT 4

SELECT id, pace FROM clip WHERE minutes > 0 ORDER BY pace
----
id | pace
1 | 4.6
2 | 30.0
SELECT 2

UPDATE clip SET minutes = 0, hours = DEFAULT WHERE id = 4 RETURNING hours
----
hours
0
UPDATE 1

DELETE FROM clip WHERE hours = 0 AND id = 4 RETURNING id, hours
----
id | hours
4 | 0
DELETE 1

-- Every way to read a table computes them.
SELECT hours, count(*) FROM clip GROUP BY hours ORDER BY hours
----
hours | count
0 | 1
2 | 1
NULL | 1
SELECT 3

SELECT id, hours, to_jsonb(clip) FROM clip GROUP BY id ORDER BY id
----
id | hours | to_jsonb
1 | 2 | {"id": 1, "pace": 4.6, "hours": 2, "twice": 260, "minutes": 130}
2 | 0 | {"id": 2, "pace": 30.0, "hours": 0, "twice": 40, "minutes": 20}
3 | NULL | {"id": 3, "pace": null, "hours": null, "twice": null, "minutes": null}
SELECT 3

SELECT n, c.hours, (SELECT max(hours) + c.hours FROM clip), n IN (SELECT hours FROM clip) FROM generate_series(0, 2) n
    LEFT JOIN clip c ON c.id = n ORDER BY n
----
n | hours | ?column? | ?column?
0 | NULL | NULL | t
1 | 2 | 4 | NULL
2 | 0 | 2 | t
SELECT 3

WITH own AS MATERIALIZED (SELECT hours FROM clip) TABLE own UNION SELECT hours + 10 FROM clip ORDER BY 1
----
hours
0
2
10
12
NULL
SELECT 5

SELECT id, hours, sum(hours) OVER (ORDER BY id) FROM clip TABLESAMPLE bernoulli (100) ORDER BY id
----
id | hours | sum
1 | 2 | 2
2 | 0 | 2
3 | NULL | 2
SELECT 3

SELECT hours FROM clip WHERE hours > 1 FOR UPDATE
----
hours
2
SELECT 1

CREATE FUNCTION long_clips() RETURNS SETOF clip LANGUAGE sql STABLE AS 'SELECT * FROM clip WHERE hours > 1';
SELECT id, hours FROM long_clips()
----
CREATE FUNCTION
id | hours
1 | 2
SELECT 1

CREATE MATERIALIZED VIEW kept AS SELECT id, hours FROM clip; CREATE TABLE copied AS TABLE clip;
SELECT id, kept.hours, copied.pace FROM kept JOIN copied USING (id) ORDER BY id; DROP MATERIALIZED VIEW kept
----
SELECT 3
SELECT 3
id | hours | pace
1 | 2 | 4.6
2 | 0 | 30.0
3 | NULL | NULL
SELECT 3
DROP MATERIALIZED VIEW

-- Changes read the old and the new row.
UPDATE clip SET minutes = hours * 100 + (SELECT clip.hours) WHERE hours > 1 RETURNING minutes, hours, (SELECT hours + 1)
----
minutes | hours | ?column?
202 | 3 | 4
UPDATE 1

INSERT INTO clip VALUES (2, 240) ON CONFLICT (id) DO UPDATE SET minutes = excluded.hours * 100 + clip.pace WHERE excluded.hours > clip.hours
    RETURNING minutes, hours
----
minutes | hours
430 | 7
INSERT 0 1

INSERT INTO clip VALUES (2, 60) ON CONFLICT (id) DO UPDATE SET minutes = (SELECT excluded.hours * 100 + clip.hours) RETURNING minutes
----
minutes
107
INSERT 0 1

MERGE INTO clip USING (VALUES (1), (5)) new (id) ON clip.id = new.id WHEN MATCHED AND hours = 3 THEN UPDATE SET minutes = hours * 61
    WHEN NOT MATCHED THEN INSERT VALUES (new.id, 60)
----
MERGE 2

WITH gone AS (DELETE FROM clip WHERE id = 5 RETURNING hours) SELECT * FROM gone
----
hours
1
SELECT 1

CREATE VIEW long_clip AS SELECT id, minutes, hours FROM clip WHERE hours > 1 WITH CHECK OPTION;
CREATE VIEW longer_clip AS SELECT id, minutes FROM clip WHERE hours > (SELECT 2) WITH CHECK OPTION
----
CREATE VIEW
CREATE VIEW

UPDATE long_clip SET minutes = minutes + hours RETURNING *
----
id | minutes | hours
1 | 186 | 3
UPDATE 1

UPDATE long_clip SET minutes = 1
----
ERROR 44000: new row violates check option for view "long_clip"
DETAIL: Failing row contains (1, 1, virtual, virtual, 2).

UPDATE longer_clip SET minutes = minutes + 1 RETURNING *
----
id | minutes
1 | 187
UPDATE 1

INSERT INTO longer_clip VALUES (6, 120)
----
ERROR 44000: new row violates check option for view "longer_clip"
DETAIL: Failing row contains (6, 120, virtual, virtual, 240).

DROP VIEW long_clip, longer_clip
----
DROP VIEW

-- COPY leaves them out.
COPY clip FROM STDIN
<<
7	420
----
COPY 1

COPY clip TO STDOUT
----
COPY OUT of 2 columns
1	187
2	107
3	\N
7	420
COPY 4

COPY clip (hours) TO STDOUT
----
ERROR 42P10: column "hours" is a generated column
DETAIL: Generated columns cannot be used in COPY.

COPY (SELECT hours FROM clip WHERE id = 7) TO STDOUT
----
COPY OUT of 1 columns
7
COPY 1

-- Constraints
ALTER TABLE clip ADD CHECK (hours < 7)
----
ERROR 23514: check constraint "clip_hours_check" of relation "clip" is violated by some row

ALTER TABLE clip ADD CHECK (hours < 8)
----
ALTER TABLE

INSERT INTO clip VALUES (8, 480)
----
ERROR 23514: new row for relation "clip" violates check constraint "clip_hours_check"
DETAIL: Failing row contains (8, 480, virtual, virtual, 960).

ALTER TABLE clip ALTER hours SET NOT NULL
----
ERROR 23502: column "hours" of relation "clip" contains null values

DELETE FROM clip WHERE id = 3; ALTER TABLE clip ALTER hours SET NOT NULL
----
DELETE 1
ALTER TABLE

UPDATE clip SET minutes = NULL WHERE id = 7
----
ERROR 23502: null value in column "hours" of relation "clip" violates not-null constraint
DETAIL: Failing row contains (7, null, virtual, virtual, null).

ALTER TABLE clip ADD nothing int GENERATED ALWAYS AS (nullif(id, 7)) NOT NULL
----
ERROR 23502: column "nothing" of relation "clip" contains null values

ALTER TABLE clip ADD label text GENERATED ALWAYS AS ('clip ' || id) NOT NULL; SELECT label FROM clip ORDER BY id
----
ALTER TABLE
label
clip 1
clip 2
clip 7
SELECT 3

CREATE INDEX ON clip (hours)
----
ERROR 0A000: indexes on virtual generated columns are not supported
HINT: Make the column STORED.

CREATE INDEX ON clip (id) WHERE hours > 0
----
ERROR 0A000: indexes on virtual generated columns are not supported
HINT: Make the column STORED.

ALTER TABLE clip ADD UNIQUE (hours)
----
ERROR 0A000: keys on virtual generated columns are not supported
HINT: Make the column STORED.

ALTER TABLE clip ADD FOREIGN KEY (hours) REFERENCES clip
----
ERROR 0A000: foreign key constraints on virtual generated columns are not supported
HINT: Make the column STORED.

CREATE TABLE keyed (a int, b int GENERATED ALWAYS AS (a) PRIMARY KEY)
----
ERROR 0A000: keys on virtual generated columns are not supported
HINT: Make the column STORED.

-- ALTER and LIKE
ALTER TABLE clip ALTER hours DROP EXPRESSION
----
ERROR 0A000: DROP EXPRESSION of a virtual generated column is not supported
POSITION: 24
HINT: Add an ordinary column, and fill it with UPDATE.

ALTER TABLE clip ALTER minutes TYPE bigint
----
ERROR 0A000: cannot alter type of a column used by a generated column
DETAIL: Column "minutes" is used by generated column "hours".

ALTER TABLE clip ALTER hours TYPE date
----
ERROR 42804: default for column "hours" cannot be cast automatically to type date
POSITION: 24

ALTER TABLE clip ALTER hours TYPE numeric(3, 1), ALTER pace TYPE int; ALTER TABLE clip RENAME minutes TO length; SELECT * FROM clip ORDER BY id
----
ALTER TABLE
ALTER TABLE
id | length | hours | pace | twice | label
1 | 187 | 3.0 | 3 | 374 | clip 1
2 | 107 | 1.0 | 6 | 214 | clip 2
7 | 420 | 7.0 | 1 | 840 | clip 7
SELECT 3

ALTER TABLE copied ADD half numeric GENERATED ALWAYS AS (id * 0.2) CHECK (half > 0)
----
ALTER TABLE

ALTER TABLE copied ALTER half TYPE int
----
ERROR 23514: check constraint "copied_half_check" of relation "copied" is violated by some row

ALTER TABLE clip DROP length
----
ERROR 2BP01: cannot drop column length of table clip because other objects depend on it
DETAIL: column hours of table clip depends on column length of table clip
column pace of table clip depends on column length of table clip
column twice of table clip depends on column length of table clip
HINT: Use DROP ... CASCADE to drop the dependent objects too.

CREATE TABLE alike (first int, LIKE clip INCLUDING GENERATED); CREATE TABLE unlike (LIKE clip);
INSERT INTO alike (id, length) VALUES (1, 60) RETURNING *; INSERT INTO unlike VALUES (1, 60, 5, 5, 5, 'five') RETURNING *
----
CREATE TABLE
CREATE TABLE
first | id | length | hours | pace | twice | label
NULL | 1 | 60 | 1.0 | 10 | 120 | clip 1
INSERT 0 1
id | length | hours | pace | twice | label
1 | 60 | 5.0 | 5 | 5 | five
INSERT 0 1

-- No code of the owner runs for a reader.
CREATE FUNCTION own(int) RETURNS int IMMUTABLE RETURN 1; CREATE DOMAIN positive AS int CHECK (own(VALUE) > 0)
----
CREATE FUNCTION
CREATE DOMAIN

CREATE TABLE wrong (a int, b int GENERATED ALWAYS AS (own(a)))
----
ERROR 0A000: virtual generated column "b" cannot use a user-defined function
POSITION: 55
HINT: Make the column STORED.

CREATE TABLE wrong (a int, b int GENERATED ALWAYS AS (a::positive))
----
ERROR 0A000: virtual generated column "b" cannot use a user-defined type
POSITION: 55
HINT: Make the column STORED.

CREATE TABLE wrong (a int, b positive GENERATED ALWAYS AS (a))
----
ERROR 0A000: virtual generated column "b" cannot use a user-defined type
POSITION: 60
HINT: Make the column STORED.

ALTER TABLE clip ALTER pace TYPE positive
----
ERROR 0A000: virtual generated column "pace" cannot use a user-defined type
HINT: Make the column STORED.

CREATE TABLE wrong (a int, b int GENERATED ALWAYS AS (a), c int GENERATED ALWAYS AS (b))
----
ERROR 42P17: cannot use generated column "b" in column generation expression
POSITION: 86
DETAIL: A generated column cannot reference another generated column.

-- The functions of triggers see NULL and cannot set them. Conditions see the values.
CREATE TABLE pair (a int, b int GENERATED ALWAYS AS (a * 2)); CREATE TABLE log (n serial, entry text);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN INSERT INTO log (entry) VALUES (concat_ws(' ', TG_WHEN, OLD, NEW)); NEW.b := 7; RETURN NEW; END $$;
CREATE TRIGGER early BEFORE INSERT OR UPDATE ON pair FOR EACH ROW EXECUTE FUNCTION note();
CREATE TRIGGER late AFTER UPDATE OF b ON pair FOR EACH ROW WHEN (NEW.b = OLD.b + 2) EXECUTE FUNCTION note()
----
CREATE TABLE
CREATE TABLE
CREATE FUNCTION
CREATE TRIGGER
CREATE TRIGGER

INSERT INTO pair VALUES (1); UPDATE pair SET a = 2; UPDATE pair SET a = 5 RETURNING b; SELECT entry FROM log ORDER BY n
----
INSERT 0 1
UPDATE 1
b
10
UPDATE 1
entry
BEFORE (1,)
BEFORE (1,) (2,)
AFTER (1,) (2,)
BEFORE (2,) (5,)
SELECT 4

-- Partitions
CREATE TABLE reading (day int, value int, high bool GENERATED ALWAYS AS (value > 10) NOT NULL) PARTITION BY LIST (day);
CREATE TABLE reading_1 PARTITION OF reading FOR VALUES IN (1);
CREATE TABLE reading_2 (high bool GENERATED ALWAYS AS (value > 10) NOT NULL, value int, day int);
ALTER TABLE reading ATTACH PARTITION reading_2 FOR VALUES IN (2);
ALTER TABLE reading ADD next int GENERATED ALWAYS AS (day + 1)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
ALTER TABLE
ALTER TABLE

INSERT INTO reading VALUES (1, 11), (2, 2); UPDATE reading SET day = 2 WHERE high RETURNING *; SELECT * FROM reading_2 ORDER BY value
----
INSERT 0 2
day | value | high | next
2 | 11 | t | 3
UPDATE 1
high | value | day | next
f | 2 | 2 | 3
t | 11 | 2 | 3
SELECT 2

INSERT INTO reading VALUES (2, NULL)
----
ERROR 23502: null value in column "high" of relation "reading_2" violates not-null constraint
DETAIL: Failing row contains (virtual, null, 2, virtual).

CREATE TABLE reading_3 (day int, value int, high bool GENERATED ALWAYS AS (value > 10) STORED NOT NULL, next int GENERATED ALWAYS AS (day + 1));
ALTER TABLE reading ATTACH PARTITION reading_3 DEFAULT
----
CREATE TABLE
ERROR 42804: column "high" must be virtual in both tables, or in neither

CREATE TABLE wrong (a int, b int GENERATED ALWAYS AS (a)) PARTITION BY LIST (b)
----
ERROR 42P17: cannot use generated column in partition key

-- Rights and policies go by the virtual column, not by its inputs.
CREATE ROLE reader; GRANT SELECT (id, hours), INSERT ON clip TO reader; ALTER TABLE clip ENABLE ROW LEVEL SECURITY;
CREATE POLICY short ON clip USING (hours < 5) WITH CHECK (hours < (SELECT 2)); SET ROLE reader
----
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY
SET

SELECT id, hours FROM clip ORDER BY id
----
id | hours
1 | 3.0
2 | 1.0
SELECT 2

SELECT length FROM clip
----
ERROR 42501: permission denied for table clip

INSERT INTO clip VALUES (9, 60)
----
INSERT 0 1

INSERT INTO clip VALUES (10, 120)
----
ERROR 42501: new row violates row-level security policy for table "clip"

RESET ROLE
----
RESET

-- A publication may filter on them, and does not send them.
CREATE PUBLICATION listed FOR TABLE clip (id, hours)
----
ERROR 42P10: cannot use generated column "hours" in publication column list
POSITION: 47

CREATE PUBLICATION filtered FOR TABLE clip WHERE (hours > 1); SELECT rowfilter FROM pg_publication_tables
----
CREATE PUBLICATION
rowfilter
(hours > (1)::numeric)
SELECT 1

-- PostgreSQL lacks this statement.
CHECK TABLE clip
----
object | subject | status | detail
postgres.public.clip | rows | ok | rows: 4, indexes: 1, constraints: 3
postgres.public.clip | replicas | ok | ranges: 1, replicas: 1
CHECK
