-- Short results go from their stored form straight to the client.

CREATE TABLE item (id int PRIMARY KEY, gone text, shelf int, name text, code varchar(5), padded char(4), price numeric, tags text[], doc jsonb); CREATE INDEX ON item (shelf)
----
CREATE TABLE
CREATE INDEX

INSERT INTO item VALUES (1, 'x', 1, 'Straße', 'ab', 'c', 1.50, '{a,NULL}', '{"b": 1, "a": 2}'), (2, 'x', 1, '', NULL, NULL, 'NaN', NULL, NULL), (3, NULL, 2, repeat('large ', 50000), 'z', 'z', 0, '{}', '1')
----
INSERT 0 3

-- Old rows lack the new column, and a new row holds an explicit NULL there.
ALTER TABLE item DROP gone, ADD late text DEFAULT 'as before'; INSERT INTO item (id, shelf, late) VALUES (4, 1, NULL), (5, 1, 'own')
----
ALTER TABLE
INSERT 0 2

SELECT * FROM item WHERE shelf = 1
----
id | shelf | name | code | padded | price | tags | doc | late
1 | 1 | Straße | ab | c    | 1.50 | {a,NULL} | {"a": 2, "b": 1} | as before
2 | 1 |  | NULL | NULL | NaN | NULL | NULL | as before
4 | 1 | NULL | NULL | NULL | NULL | NULL | NULL | NULL
5 | 1 | NULL | NULL | NULL | NULL | NULL | NULL | own
SELECT 4

SELECT late, doc, id, name FROM item WHERE id >= 1 AND id < 3
----
late | doc | id | name
as before | {"a": 2, "b": 1} | 1 | Straße
as before | NULL | 2 |
SELECT 2

SELECT late, code FROM item ORDER BY id DESC LIMIT 2
----
late | code
own | NULL
NULL | NULL
SELECT 2

SELECT FROM item WHERE id < 3
----
(blank)
(blank)
(blank)
SELECT 2

SELECT name FROM item WHERE shelf = 9
----
name
SELECT 0

BEGIN; UPDATE item SET name = 'own write' WHERE id = 2; DELETE FROM item WHERE id = 1; SELECT id, name FROM item WHERE shelf = 1; ROLLBACK
----
BEGIN
UPDATE 1
DELETE 1
id | name
2 | own write
4 | NULL
5 | NULL
SELECT 3
ROLLBACK

-- A result of several pages is decoded as before.
SET scan_page_rows = 2; SELECT id, late FROM item WHERE shelf = 1; RESET scan_page_rows
----
SET
id | late
1 | as before
2 | as before
4 | NULL
5 | own
SELECT 4
RESET
