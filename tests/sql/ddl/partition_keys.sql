-- A statement that gives the whole partition key runs a copy of its plan for that partition. `s_2` has another order of columns.
CREATE TABLE s (w int, id int, n int CHECK (n < 100), twice int GENERATED ALWAYS AS (2 * n) STORED, PRIMARY KEY (w, id)) PARTITION BY LIST (w);
CREATE TABLE s_1 PARTITION OF s FOR VALUES IN (1);
CREATE TABLE s_2 (n int CONSTRAINT s_n_check CHECK (n < 100), id int NOT NULL, twice int GENERATED ALWAYS AS (2 * n) STORED, w int NOT NULL);
ALTER TABLE s ATTACH PARTITION s_2 FOR VALUES IN (2);
CREATE TABLE s_3 PARTITION OF s FOR VALUES IN (3) PARTITION BY HASH (id);
CREATE TABLE s_3a PARTITION OF s_3 FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE s_3b PARTITION OF s_3 FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE INDEX ON s ((n + 1));
CREATE TABLE line (w int, id int, FOREIGN KEY (w, id) REFERENCES s ON DELETE CASCADE ON UPDATE CASCADE) PARTITION BY LIST (w);
CREATE TABLE line_1 PARTITION OF line FOR VALUES IN (1);
CREATE TABLE line_rest PARTITION OF line DEFAULT;
PREPARE put (bigint, int, int) AS INSERT INTO s VALUES ($1, $2, $3) ON CONFLICT (w, id) DO UPDATE SET n = s.n + excluded.n RETURNING *;
PREPARE move (int, int, int) AS UPDATE s SET id = $3, n = n + 1 WHERE w = $1 AND id = $2 RETURNING tableoid::regclass, *;
PREPARE pair (int, int) AS SELECT s.w, s.id, line.w, line.id FROM s, line WHERE s.w = $1 AND line.w = $2 ORDER BY 2, 4;
PREPARE first (int) AS SELECT w, id FROM s WHERE w = $1 ORDER BY id LIMIT 1 FOR UPDATE
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
ALTER TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE INDEX
CREATE TABLE
CREATE TABLE
CREATE TABLE
PREPARE
PREPARE
PREPARE
PREPARE

EXECUTE put (1, 1, 1); EXECUTE put (2, 1, 2); EXECUTE put (3, 1, 3); EXECUTE put (3, 3, 4);
EXECUTE put (1, 1, 10); EXECUTE put (2, 1, 10); EXECUTE put (3, 3, 10);
INSERT INTO line SELECT w, id FROM s
----
w | id | n | twice
1 | 1 | 1 | 2
INSERT 0 1
w | id | n | twice
2 | 1 | 2 | 4
INSERT 0 1
w | id | n | twice
3 | 1 | 3 | 6
INSERT 0 1
w | id | n | twice
3 | 3 | 4 | 8
INSERT 0 1
w | id | n | twice
1 | 1 | 11 | 22
INSERT 0 1
w | id | n | twice
2 | 1 | 12 | 24
INSERT 0 1
w | id | n | twice
3 | 3 | 14 | 28
INSERT 0 1
INSERT 0 4

EXECUTE put (4, 1, 1)
----
ERROR 23514: no partition of relation "s" found for row
DETAIL: Partition key of the failing row contains (w) = (4).

EXECUTE put (4294967297, 1, 1)
----
ERROR 22003: integer out of range

EXECUTE put (1, 1, 99)
----
ERROR 23514: new row for relation "s_1" violates check constraint "s_n_check"
DETAIL: Failing row contains (1, 1, 110, 220).

INSERT INTO s VALUES (1, 1, 1)
----
ERROR 23505: duplicate key value violates unique constraint "s_1_pkey"
DETAIL: Key (w, id)=(1, 1) already exists.

-- Foreign keys follow, also where a row moves to another partition below the chosen one.
EXECUTE move (1, 1, 5); EXECUTE move (2, 1, 6); EXECUTE move (3, 1, 7); EXECUTE move (4, 1, 1); EXECUTE move (NULL, 1, 1);
SELECT * FROM line ORDER BY w, id
----
tableoid | w | id | n | twice
s_1 | 1 | 5 | 12 | 24
UPDATE 1
tableoid | w | id | n | twice
s_2 | 2 | 6 | 13 | 26
UPDATE 1
tableoid | w | id | n | twice
s_3b | 3 | 7 | 4 | 8
UPDATE 1
tableoid | w | id | n | twice
UPDATE 0
tableoid | w | id | n | twice
UPDATE 0
w | id
1 | 5
2 | 6
3 | 3
3 | 7
SELECT 4

-- A copy serves only the partitions that it was made for.
EXECUTE pair (1, 1); EXECUTE pair (1, 2); EXECUTE pair (2, 1); EXECUTE pair (1, 1); EXECUTE first (2); EXECUTE first (3);
SELECT a.id, b.id FROM s a, s b WHERE a.w = 1 AND b.w = 2 FOR UPDATE;
SELECT id FROM s WHERE w = 1 UNION ALL SELECT id FROM s WHERE w = 2;
SELECT k, (SELECT max(id) FROM s WHERE w = k) FROM generate_series(1, 4) k
----
w | id | w | id
1 | 5 | 1 | 5
SELECT 1
w | id | w | id
1 | 5 | 2 | 6
SELECT 1
w | id | w | id
2 | 6 | 1 | 5
SELECT 1
w | id | w | id
1 | 5 | 1 | 5
SELECT 1
w | id
2 | 6
SELECT 1
w | id
3 | 3
SELECT 1
id | id
5 | 6
SELECT 1
id
5
6
SELECT 2
k | max
1 | 5
2 | 6
3 | 7
4 | NULL
SELECT 4

UPDATE s SET w = 2 WHERE w = 1 AND id = 5 RETURNING tableoid::regclass, id;
DELETE FROM s WHERE w = 3 AND id = 3;
SELECT * FROM line ORDER BY w, id
----
tableoid | id
s_2 | 5
UPDATE 1
DELETE 1
w | id
2 | 5
2 | 6
3 | 7
SELECT 3

-- Triggers and policies are those of the table that is named. Routines take the same way.
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '% % %', TG_TABLE_NAME, TG_LEVEL, NEW; RETURN NEW; END $$;
CREATE TRIGGER each_statement AFTER INSERT ON s EXECUTE FUNCTION tell();
CREATE TRIGGER each_row AFTER UPDATE ON s FOR EACH ROW EXECUTE FUNCTION tell();
DO $$ BEGIN FOR k IN 1..3 LOOP INSERT INTO s VALUES (k, 9, 0); UPDATE s SET n = k WHERE w = k AND id = 9; END LOOP; END $$
----
CREATE FUNCTION
CREATE TRIGGER
CREATE TRIGGER
NOTICE: s STATEMENT <NULL>
NOTICE: s_1 ROW (1,9,1,2)
NOTICE: s STATEMENT <NULL>
NOTICE: s_2 ROW (2,9,4,2)
NOTICE: s STATEMENT <NULL>
NOTICE: s_3b ROW (3,9,3,6)
DO

CREATE ROLE tenant;
GRANT SELECT, INSERT, UPDATE ON s TO tenant;
ALTER TABLE s ENABLE ROW LEVEL SECURITY;
CREATE POLICY small ON s USING (n < 3);
SET ROLE tenant;
SELECT id FROM s WHERE w = 2;
UPDATE s SET n = 2 WHERE w = 1 AND id = 9
----
CREATE ROLE
GRANT
ALTER TABLE
CREATE POLICY
SET
id
9
SELECT 1
NOTICE: s_1 ROW (1,9,2,4)
UPDATE 1

UPDATE s SET n = 3 WHERE w = 1 AND id = 9
----
ERROR 42501: new row violates row-level security policy for table "s"

DELETE FROM s WHERE w = 1 AND id = 9
----
ERROR 42501: permission denied for table s

-- A value is routed as it is stored.
RESET ROLE;
CREATE TABLE v (name varchar(2), code char(3)) PARTITION BY LIST (name);
CREATE TABLE v_ab PARTITION OF v FOR VALUES IN ('ab') PARTITION BY LIST (code);
CREATE TABLE v_ab_x PARTITION OF v_ab FOR VALUES IN ('x');
CREATE TABLE v_ab_rest PARTITION OF v_ab DEFAULT;
CREATE TABLE v_rest PARTITION OF v DEFAULT;
INSERT INTO v VALUES ('ab  ', 'x ') RETURNING tableoid::regclass;
INSERT INTO v VALUES (NULL, 'x') RETURNING tableoid::regclass;
SELECT count(*) FROM v WHERE name = 'ab' AND code = 'x    ';
SELECT count(*) FROM v WHERE name = 'ab  '
----
RESET
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
tableoid
v_ab_x
INSERT 0 1
tableoid
v_rest
INSERT 0 1
count
1
SELECT 1
count
0
SELECT 1

INSERT INTO v VALUES ('abc', 'x')
----
ERROR 22001: value too long for type character varying(2)

-- One reference gives only the key of the second level, and another that of the first.
CREATE TABLE two (a int, b int, v int, PRIMARY KEY (a, b)) PARTITION BY LIST (a);
CREATE TABLE two_1 PARTITION OF two FOR VALUES IN (1) PARTITION BY LIST (b);
CREATE TABLE two_2 PARTITION OF two FOR VALUES IN (2) PARTITION BY LIST (b);
CREATE TABLE two_11 PARTITION OF two_1 FOR VALUES IN (1);
CREATE TABLE two_12 PARTITION OF two_1 FOR VALUES IN (2);
CREATE TABLE two_21 PARTITION OF two_2 FOR VALUES IN (1);
CREATE TABLE two_22 PARTITION OF two_2 FOR VALUES IN (2);
INSERT INTO two VALUES (1, 1, 10), (2, 1, 20)
----
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
CREATE TABLE
INSERT 0 2

SELECT x.v FROM two x, two y WHERE x.b = 1 AND y.a = 1 AND y.b = 1 AND x.v > y.v FOR UPDATE OF x
----
v
20
SELECT 1

UPDATE two x SET v = x.v + y.v FROM two y WHERE x.b = 1 AND y.a = 1 AND y.b = 1
----
UPDATE 2

UPDATE two SET v = v + (SELECT v FROM two WHERE a = 1 AND b = 1) WHERE b = 1
----
UPDATE 2

DELETE FROM two WHERE b = 1 AND v > (SELECT v FROM two WHERE a = 1 AND b = 1)
----
DELETE 1

SELECT a, v FROM two
----
a | v
1 | 40
SELECT 1

-- Quorate only: a partition generates its key, so the key of the statement does not decide. PostgreSQL 15 stores the misplaced row.
CREATE TABLE doubled (k int, v int) PARTITION BY LIST (k);
CREATE TABLE doubled_2 (k int GENERATED ALWAYS AS (2 * v) STORED, v int);
ALTER TABLE doubled ATTACH PARTITION doubled_2 FOR VALUES IN (2);
INSERT INTO doubled VALUES (2, 1)
----
CREATE TABLE
CREATE TABLE
ALTER TABLE
INSERT 0 1

-- Quorate only: as above.
INSERT INTO doubled VALUES (2, 5)
----
ERROR 23514: new row for relation "doubled_2" violates partition constraint
DETAIL: Failing row contains (10, 5).

-- Quorate only: nor does an update move such a row.
UPDATE doubled SET v = 3 WHERE k = 2
----
ERROR 23514: new row for relation "doubled_2" violates partition constraint
DETAIL: Failing row contains (6, 3).

-- Quorate only: PARTITIONS. Its names avoid those of types, and of the table's own keys.
CREATE TYPE named_p0 AS ENUM ('x');
CREATE TABLE named (k int CONSTRAINT named_p1 PRIMARY KEY) PARTITION BY HASH (k) PARTITIONS 2
----
CREATE TYPE
CREATE TABLE
