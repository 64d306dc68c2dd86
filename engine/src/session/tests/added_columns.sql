-- A constant default is kept in the descriptor. Rows that lack the column show it, and a NULL that is written later stays NULL.
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE t (id int PRIMARY KEY, a text);
INSERT INTO t VALUES (1, 'x'), (2, NULL), (3, 'z');
ALTER TABLE t ADD n int DEFAULT 7, ADD m mood NOT NULL DEFAULT 'glad', ADD tags varchar(3)[] DEFAULT '{a,b}', ADD r float8 DEFAULT random() * 0;
SELECT attname, atthasmissing FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum > 2 ORDER BY attnum
----

UPDATE t SET n = NULL WHERE id = 1;
UPDATE t SET a = 'y' WHERE id = 2;
INSERT INTO t (id, n, tags) VALUES (4, NULL, NULL);
ALTER TABLE t ALTER n SET DEFAULT 8, ALTER tags DROP DEFAULT;
INSERT INTO t (id) VALUES (5);
SELECT * FROM t ORDER BY id
----

-- The leaseholders, indexes and constraints see it too.
CREATE TABLE u AS SELECT generate_series(1, 3000) AS id;
ALTER TABLE u ADD n numeric(4, 1) DEFAULT 1.25, ADD s text DEFAULT 'old';
INSERT INTO u VALUES (0, NULL, NULL);
SELECT s, count(*), count(n), sum(n) FROM u GROUP BY s ORDER BY s;
SELECT count(*) FROM u WHERE s = 'old' AND id > 5;
CREATE INDEX ON u (s);
DELETE FROM u WHERE id > 2;
SELECT id FROM u WHERE s = 'old' ORDER BY id
----

ALTER TABLE u ADD k int DEFAULT 0 UNIQUE
----

ALTER TABLE u ADD k int DEFAULT 0 CHECK (k > 0)
----

ALTER TABLE u ADD k int NOT NULL DEFAULT nullif(1, 1)
----

ALTER TABLE u ADD k int DEFAULT 1 / 0
----

-- A new type converts it, and a column of the same name does not inherit it.
ALTER TABLE u ALTER n TYPE text USING nullif(n, id + 0.3) || '!';
ALTER TABLE u DROP s;
ALTER TABLE u ADD s text;
SELECT * FROM u ORDER BY id
----

-- A stable default is computed once.
BEGIN;
ALTER TABLE u ADD at timestamptz DEFAULT now();
SELECT bool_and(at = now()) FROM u;
COMMIT;
----

SELECT count(DISTINCT at), bool_and(at < now()) FROM u
----
