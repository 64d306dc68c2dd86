-- A collation that ignores case, beside statistics, indexes, routines and later changes of tables.
CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
----
CREATE COLLATION

CREATE TABLE big (id int PRIMARY KEY, w varchar(20) COLLATE ci, p text)
----
CREATE TABLE

INSERT INTO big SELECT i, CASE WHEN i % 3 = 0 THEN 'K' ELSE 'k' END || i % 500, 'k' || i % 700 FROM generate_series(1, 3000) i
----
INSERT 0 3000

CREATE TABLE small (w text COLLATE ci PRIMARY KEY, n int)
----
CREATE TABLE

INSERT INTO small SELECT 'K' || i, i FROM generate_series(1, 20) i
----
INSERT 0 20

ANALYZE
----
ANALYZE

SELECT count(*), count(DISTINCT w) FROM big WHERE w IN ('K1', 'K2') OR w = 'K3'
----
count | count
18 | 3
SELECT 1

SELECT count(*), sum(c) FROM (SELECT w, count(*) c FROM big GROUP BY w) t
----
count | sum
500 | 3000
SELECT 1

SELECT count(*) FROM big JOIN small USING (w)
----
count
120
SELECT 1

CREATE INDEX ON big (w, id)
----
CREATE INDEX

CREATE INDEX ON big (p) INCLUDE (w)
----
CREATE INDEX

ANALYZE
----
ANALYZE

SELECT count(*) FROM big JOIN small USING (w) WHERE n < 3
----
count
12
SELECT 1

SELECT count(*) FROM big b JOIN small s ON s.w = b.p WHERE id < 50
----
count
20
SELECT 1

SELECT count(*) FROM big b JOIN small s ON s.w = b.p COLLATE "C"
----
count
0
SELECT 1

SELECT count(*) FROM big b JOIN small s ON s.w COLLATE "C" = b.w WHERE n < 3
----
count
4
SELECT 1

SELECT count(*) FROM (SELECT DISTINCT w FROM big) t
----
count
500
SELECT 1

SELECT count(*) FROM (SELECT DISTINCT w COLLATE "C" FROM big) t
----
count
1000
SELECT 1

SELECT count(*) FROM (SELECT w FROM big GROUP BY w COLLATE ci, w) t
----
count
500
SELECT 1

SELECT id FROM big WHERE w = 'K7' ORDER BY id DESC LIMIT 3
----
id
2507
2007
1507
SELECT 3

SELECT id FROM big WHERE (w, id) > ('K7', 2000) ORDER BY w, id LIMIT 4
----
id
2007
2507
70
570
SELECT 4

SELECT lower(min(w)), lower(max(w)) FROM big
----
lower | lower
k0 | k99
SELECT 1

SELECT count(*) FROM big WHERE w = ANY ((SELECT array_agg(w) FROM small WHERE n < 3)::text[])
----
count
12
SELECT 1

SELECT count(*) FROM small s WHERE NOT EXISTS (SELECT FROM big WHERE w = s.w AND id % 3 = 1)
----
count
0
SELECT 1

SELECT sum((SELECT count(*) FROM big WHERE w COLLATE "C" = b.w)) FROM big b WHERE id IN (1, 501, 1001)
----
sum
10
SELECT 1

SELECT lower(w) FROM small FULL JOIN (VALUES ('k1')) v (w) USING (w) WHERE w = 'k1' OR w = 'k2' ORDER BY 1
----
lower
k1
k2
SELECT 2

SELECT count(*) FROM (SELECT lag(w) OVER (ORDER BY n) l FROM small) t WHERE l = 'k1'
----
count
1
SELECT 1

SELECT count(*) FROM (VALUES ('a' COLLATE ci), ('b')) v (x) WHERE x = 'B'
----
count
1
SELECT 1

SELECT count(*) FROM small a, small b WHERE a = ROW(lower(b.w), b.n)::small
----
count
20
SELECT 1

SELECT count(*) FROM small WHERE CASE WHEN n > 0 THEN w END = 'k1' AND concat(w) = 'k1' AND substring(w FROM 1) = 'k1' AND trim(w) = 'k1' AND w::char(5) = 'k1' AND ARRAY[w] = '{k1}' AND ARRAY(SELECT w) = '{k1}' AND format('%s', w) = 'k1'
----
count
1
SELECT 1

SELECT count(*) FROM small WHERE to_jsonb(w) #>> '{}' = 'k1'
----
count
0
SELECT 1

SELECT string_agg(w, '') = 'k1', (array_agg(w))[1] = 'k1', percentile_disc(0.5) WITHIN GROUP (ORDER BY w) = 'k1' FROM small WHERE n = 1
----
?column? | ?column? | ?column?
t | t | t
SELECT 1

PREPARE q (text) AS SELECT n FROM small WHERE w = $1
----
PREPARE

EXECUTE q ('k5')
----
n
5
SELECT 1

CREATE FUNCTION tr() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE r record; v small.w%TYPE := NEW.w; BEGIN SELECT * INTO r FROM small WHERE n = 1; RAISE INFO '% % % %', NEW.w = 'k2', NEW IS DISTINCT FROM OLD, r.w = 'k1', v = 'k2'; NEW.n := NEW.n + (NEW.w = 'K2')::int + 10 * (r.w = 'k1')::int + 100 * (v = 'K2')::int; RETURN NEW; END $$
----
CREATE FUNCTION

CREATE TRIGGER tr BEFORE UPDATE ON small FOR EACH ROW WHEN (OLD.w = NEW.w) EXECUTE FUNCTION tr()
----
CREATE TRIGGER

UPDATE small SET w = lower(w) WHERE w = 'k2' RETURNING *, w = 'K2'
----
w | n | ?column?
k2 | 113 | t
INFO: t f t t
UPDATE 1

DROP TRIGGER tr ON small
----
DROP TRIGGER

INSERT INTO small VALUES ('k3', 0) ON CONFLICT (w) DO UPDATE SET n = 99 WHERE excluded.w = 'K3' RETURNING *
----
w | n
K3 | 99
INSERT 0 1

CREATE FUNCTION all_small() RETURNS SETOF small LANGUAGE sql STABLE AS 'SELECT * FROM small'
----
CREATE FUNCTION

CREATE FUNCTION words() RETURNS TABLE (w text) LANGUAGE sql STABLE AS 'SELECT w FROM small'
----
CREATE FUNCTION

CREATE FUNCTION one() RETURNS text LANGUAGE sql STABLE AS $$SELECT 'K' COLLATE ci$$
----
CREATE FUNCTION

CREATE FUNCTION std(a text) RETURNS bool RETURN a = 'k1'
----
CREATE FUNCTION

SELECT (SELECT count(*) FROM all_small() WHERE w = 'k1'), (SELECT count(*) FROM words() WHERE w = 'k1'), one() = 'k', (SELECT count(*) FROM small WHERE std(w))
----
count | count | ?column? | count
1 | 0 | f | 0
SELECT 1

CREATE TABLE child (w text COLLATE ci REFERENCES small, c text COLLATE ci CHECK (c IN ('yes', 'no')), g bool GENERATED ALWAYS AS (c = 'YES') STORED)
----
CREATE TABLE

CREATE UNIQUE INDEX ON child (w) WHERE c = 'yes'
----
CREATE INDEX

CREATE UNIQUE INDEX ON child ((w || c))
----
CREATE INDEX

INSERT INTO child VALUES ('k1', 'YES'), ('K1', 'No') RETURNING *
----
w | c | g
k1 | YES | t
K1 | No | f
INSERT 0 2

INSERT INTO child VALUES ('K1', 'yes')
----
ERROR 23505: duplicate key value violates unique constraint "child_w_idx"
DETAIL: Key (w)=(K1) already exists.

INSERT INTO child VALUES ('k1', 'NO')
----
ERROR 23505: duplicate key value violates unique constraint "child_expr_idx"
DETAIL: Key ((w || c))=(k1NO) already exists.

INSERT INTO child VALUES ('K1', 'Yes') ON CONFLICT (w) WHERE c = 'yes' DO NOTHING
----
INSERT 0 0

DELETE FROM small WHERE n = 1
----
ERROR 23503: update or delete on table "small" violates foreign key constraint "child_w_fkey" on table "child"
DETAIL: Key (w)=(K1) is still referenced from table "child".

CREATE TABLE two (w text COLLATE ci)
----
CREATE TABLE

CREATE UNIQUE INDEX ON two (w COLLATE "C")
----
CREATE INDEX

INSERT INTO two VALUES ('a'), ('A')
----
INSERT 0 2

SELECT count(*) FROM two WHERE w = 'a'
----
count
2
SELECT 1

-- differs: an index that tells more strings apart than its column does identifies no parent here.
CREATE TABLE bad (w text REFERENCES two (w))
----
ERROR 42830: there is no unique constraint matching given keys for referenced table "two"
POSITION: 37
---- PostgreSQL
CREATE TABLE

CREATE UNIQUE INDEX CONCURRENTLY ON two (w)
----
ERROR 23505: could not create unique index "two_w_idx1"
DETAIL: Key (w)=(A) is duplicated.

CREATE TABLE adopt (w text COLLATE ci NOT NULL)
----
CREATE TABLE

CREATE UNIQUE INDEX ai ON adopt (w)
----
CREATE INDEX

ALTER TABLE adopt ADD PRIMARY KEY USING INDEX ai
----
ALTER TABLE

INSERT INTO adopt VALUES ('a'), ('A')
----
ERROR 23505: duplicate key value violates unique constraint "ai"
DETAIL: Key (w)=(A) already exists.

ALTER TABLE adopt DROP CONSTRAINT ai
----
ALTER TABLE

ALTER TABLE big ALTER p TYPE text COLLATE ci
----
ALTER TABLE

SELECT count(*) FROM big WHERE p = 'K1'
----
count
5
SELECT 1

ALTER TABLE big ALTER w TYPE varchar(30)
----
ALTER TABLE

SELECT count(*) FROM big WHERE w = 'K1'
----
count
2
SELECT 1

ALTER TABLE small ALTER w TYPE varchar(30) COLLATE ci
----
ALTER TABLE

REINDEX TABLE CONCURRENTLY small
----
REINDEX

INSERT INTO small VALUES ('k9')
----
ERROR 23505: duplicate key value violates unique constraint "small_pkey"
DETAIL: Key (w)=(k9) already exists.

CREATE MATERIALIZED VIEW mv AS SELECT w, n FROM small
----
SELECT 20

CREATE UNIQUE INDEX ON mv (w)
----
CREATE INDEX

UPDATE small SET w = 'k8' WHERE n = 8
----
UPDATE 1

REFRESH MATERIALIZED VIEW CONCURRENTLY mv
----
REFRESH MATERIALIZED VIEW

SELECT n FROM mv WHERE w = 'K8'
----
n
8
SELECT 1

CREATE VIEW grouped AS SELECT w, n, count(*) FROM small GROUP BY w
----
CREATE VIEW

ALTER TABLE small DROP CONSTRAINT small_pkey
----
ERROR 2BP01: cannot drop constraint small_pkey on table small because other objects depend on it
DETAIL: constraint child_w_fkey on table child depends on index small_pkey
view grouped depends on index small_pkey
HINT: Use DROP ... CASCADE to drop the dependent objects too.

SELECT pg_get_viewdef('grouped')
----
pg_get_viewdef
 SELECT small.w,
    small.n,
    count(*) AS count
   FROM small
  GROUP BY small.w;
SELECT 1

CREATE TYPE pair AS (a text COLLATE ci)
----
CREATE TYPE

SELECT ROW('a')::pair = ROW('A')::pair, ROW('a')::pair IN (ROW('A')::pair, ROW('b')::pair), (ROW('a')::pair).a = 'A'
----
?column? | ?column? | ?column?
t | t | t
SELECT 1

SELECT count(*) FROM (SELECT unnest(ARRAY[w]) AS e FROM small) t WHERE e = 'k4'
----
count
1
SELECT 1

WITH gone AS (DELETE FROM two RETURNING w) SELECT count(*) FROM gone WHERE w = 'a'
----
count
2
SELECT 1

SELECT w, w = 'K4' FROM (VALUES ('k4')) v (w) JOIN small USING (w)
----
w | ?column?
k4 | f
SELECT 1

SELECT count(*) FROM (VALUES (1)) v LEFT JOIN (SELECT w || '' AS e FROM small) s ON true WHERE e = 'k4'
----
count
1
SELECT 1

SELECT count(*) FROM small, unnest(ARRAY[w], ARRAY[n]) WITH ORDINALITY u (e) WHERE e = 'k4'
----
count
1
SELECT 1

-- COLLATE in the target of ON CONFLICT chooses among the indexes.
CREATE TABLE login (w text COLLATE ci UNIQUE); INSERT INTO login VALUES ('a')
----
CREATE TABLE
INSERT 0 1

INSERT INTO login VALUES ('A') ON CONFLICT (w COLLATE "C") DO NOTHING
----
ERROR 42P10: there is no unique or exclusion constraint matching the ON CONFLICT specification
POSITION: 45

CREATE UNIQUE INDEX ON login (w COLLATE "C"); INSERT INTO login VALUES ('A') ON CONFLICT (w COLLATE ci) DO NOTHING
----
CREATE INDEX
INSERT 0 0

INSERT INTO login VALUES ('A') ON CONFLICT (w COLLATE "C") DO NOTHING
----
ERROR 23505: duplicate key value violates unique constraint "login_w_key"
DETAIL: Key (w)=(A) already exists.

CREATE VIEW logins AS SELECT w FROM login; CREATE OR REPLACE VIEW logins AS SELECT w, 1 AS n FROM login
----
CREATE VIEW
CREATE VIEW

CREATE OR REPLACE VIEW logins AS SELECT w COLLATE "C" AS w, 1 AS n FROM login
----
ERROR 42P16: cannot change collation of view column "w"

-- differs: the hash of the bytes would tell equal strings apart.
SELECT hashtext(w) = hashtext(upper(w)) FROM login
----
ERROR 0A000: nondeterministic collations are not supported for hashtext
POSITION: 8
HINT: Give the strings another collation with COLLATE.
---- PostgreSQL
?column?  [16]
t
SELECT 1
