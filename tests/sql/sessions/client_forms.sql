-- Forms that drivers and tools send, and that few write by hand.

CREATE TABLE pair (a int, b int, PRIMARY KEY (b, a)); INSERT INTO pair VALUES (1, 2), (3, 4)
----
CREATE TABLE
INSERT 0 2

SELECT (VALUES (7)), (TABLE pair LIMIT 0)
----
ERROR 42601: subquery must return only one column

SELECT (VALUES (7)) + 1 AS sum, (VALUES (2), (1) ORDER BY 1 LIMIT 1) AS least, ARRAY(VALUES (1), (2)) AS both
----
sum | least | both
8 | 1 | {1,2}
SELECT 1

SELECT (VALUES (1), (2))
----
ERROR 21000: more than one row returned by a subquery used as an expression

SELECT a FROM pair WHERE a = ANY (VALUES (1), (2)) OR a IN (VALUES (5)) OR EXISTS (VALUES (1)) AND b > ALL (VALUES (3))
----
a
1
3
SELECT 2

SELECT x FROM (VALUES (1), (2)) t(x) ORDER BY x
----
x
1
2
SELECT 2

CREATE TABLE words (values int); INSERT INTO words (values) VALUES (1); SELECT (values) FROM words
----
CREATE TABLE
INSERT 0 1
values
1
SELECT 1

SELECT a FROM pair WHERE a OPERATOR(pg_catalog.=) ANY (ARRAY[1, 2]) OR b OPERATOR(pg_catalog.>=) ALL ('{4}') ORDER BY a
----
a
1
3
SELECT 2

SELECT (information_schema._pg_expandarray(indkey)).n, information_schema._pg_expandarray(indkey) AS key FROM pg_index WHERE indrelid = 'pair'::regclass
----
n | key
1 | (2,1)
2 | (1,2)
SELECT 2

SELECT (keys.key).x AS column, (keys.key).n AS place FROM (SELECT information_schema._pg_expandarray(indkey) AS key FROM pg_index WHERE indrelid = 'pair'::regclass) keys
----
column | place
2 | 1
1 | 2
SELECT 2

SELECT * FROM information_schema._pg_expandarray(ARRAY['a', 'b'])
----
x | n
a | 1
b | 2
SELECT 2

SELECT (json_each('{"a": 1, "b": [2]}')).*
----
key | value
a | 1
b | [2]
SELECT 2

SELECT name, setting FROM pg_show_all_settings() WHERE name = 'bytea_output'
----
name | setting
bytea_output | hex
SELECT 1

SELECT s.name FROM pg_show_all_settings() s WHERE s.name = 'DateStyle'
----
name
DateStyle
SELECT 1

SELECT rolname, rolpassword FROM pg_authid WHERE rolname = 'postgres' UNION ALL SELECT rolname, rolpassword FROM pg_roles WHERE rolname = 'postgres'
----
rolname | rolpassword
postgres | NULL
postgres | ********
SELECT 2

SELECT usename, passwd FROM pg_shadow WHERE usename = 'postgres' UNION ALL SELECT usename, passwd FROM pg_user WHERE usename = 'postgres'
----
usename | passwd
postgres | NULL
postgres | ********
SELECT 2

SELECT proname FROM pg_proc WHERE pronamespace NOT IN (SELECT oid FROM pg_namespace)
----
proname
SELECT 0

-- A vector is cast as an array, and regtype names pseudo-types.
SELECT '23 25'::oidvector::regtype[]::text[] AS types, 'pg_catalog.trigger'::regtype AS pseudo
----
types | pseudo
[0:1]={integer,text} | trigger
SELECT 1
