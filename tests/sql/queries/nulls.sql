-- What NULL and FALSE settle is settled before anything can overflow, and cheap conditions come first.

CREATE TABLE big (a int, b int); INSERT INTO big VALUES (2147483600, 0)
----
CREATE TABLE
INSERT 0 1

SELECT count(*) FROM big WHERE NOT (NULL BETWEEN 5 AND a * 3) OR a BETWEEN NULL AND a * 3 OR NULL IN (a * 3, 5)
----
count
0
SELECT 1

SELECT count(*) FROM big WHERE a * 3 > 0 AND NULL
----
count
0
SELECT 1

SELECT count(*) FROM big WHERE a * 3 > 0 AND false OR NULL = a * 3 OR (a, NULL) = (a, a * 3) OR NULL + a * 3 > 0
----
count
0
SELECT 1

SELECT count(*) FROM big WHERE a * 3 > 0 OR true
----
count
1
SELECT 1

SELECT NULL BETWEEN 2 AND 1, 1 BETWEEN NULL AND 0, NULL AND false, NULL OR true, nullif(NULL, a * 3), coalesce(NULL, 1, a * 3), upper(NULL) IS NULL FROM big
----
?column? | ?column? | ?column? | ?column? | nullif | coalesce | ?column?
NULL | f | f | t | NULL | 1 | t
SELECT 1

SELECT a FROM big WHERE a / b > 1 AND b <> 0
----
a
SELECT 0

SELECT a FROM big WHERE a * 3 > 0
----
ERROR 22003: integer out of range

-- Rows: the first pair that is not equal decides, and nothing behind it is computed.

SELECT (1, NULL) < (2, a * 3), (NULL, 1) < (1, a * 3), (1, 2) <= (1, 2), (2, 1) > (1, NULL), (1, NULL) >= (1, 1) FROM big
----
?column? | ?column? | ?column? | ?column? | ?column?
t | NULL | t | t | NULL
SELECT 1

SELECT (1, 2) < ANY (SELECT 1, 3), (1, 2) > ALL (SELECT 1, 3), (1, 2) = (SELECT 1, 2), (1, 2) = (SELECT 1, 2 WHERE false)
----
?column? | ?column? | ?column? | ?column?
t | f | t | NULL
SELECT 1

SELECT (1, 2) = (SELECT * FROM (VALUES (1, 2), (1, 2)) v)
----
ERROR 21000: more than one row returned by a subquery used as an expression

SELECT (1, NULL) IS DISTINCT FROM (1, NULL), (1, 2.5) IS NOT DISTINCT FROM (1, 2), ROW(a, b) = ROW(a, 0) FROM big
----
?column? | ?column? | ?column?
f | f | t
SELECT 1

SELECT (1, 2) = 1
----
ERROR 42883: operator does not exist: record = integer
POSITION: 9
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

SELECT ROW() = ROW()
----
ERROR 0A000: cannot compare rows of zero length
POSITION: 8
