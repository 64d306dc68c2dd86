-- money is written as in the C locale, and rounds to cents.
SELECT '1,234.565'::money, '($1.5)'::money, '$ -1'::money, '7-'::money, 12::money, 1.005::money, '-92233720368547758.08'::money, '$1,000,000'::money::numeric
----
money | money | money | money | money | money | money | numeric
$1,234.57 | -$1.50 | -$1.00 | -$7.00 | $12.00 | $1.01 | -$92,233,720,368,547,758.08 | 1000000.00
SELECT 1

SELECT '92233720368547758.08'::money
----
ERROR 22003: value "92233720368547758.08" is out of range for type money
POSITION: 8

SELECT '1 euro'::money
----
ERROR 22P02: invalid input syntax for type money: "1 euro"
POSITION: 8

CREATE TABLE price (m money PRIMARY KEY); INSERT INTO price VALUES (3), (-0.05), ('$1,000.10'); SELECT m, m + '1', m - m, m * 2, 0.5 * m, m / 2, m / 2.0, m / '2', to_json(m) FROM price ORDER BY m; SELECT sum(m), min(m), max(m) FROM price WHERE m > '-1'
----
CREATE TABLE
INSERT 0 3
m | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | to_json
-$0.05 | $0.95 | $0.00 | -$0.10 | -$0.02 | -$0.02 | -$0.02 | -0.025 | "-$0.05"
$3.00 | $4.00 | $0.00 | $6.00 | $1.50 | $1.50 | $1.50 | 1.5 | "$3.00"
$1,000.10 | $1,001.10 | $0.00 | $2,000.20 | $500.05 | $500.05 | $500.05 | 500.05 | "$1,000.10"
SELECT 3
sum | min | max
$1,003.05 | -$0.05 | $1,000.10
SELECT 1

SELECT m / 0 FROM price
----
ERROR 22012: division by zero

SELECT m + 1 FROM price
----
ERROR 42883: operator does not exist: money + integer
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

-- Hardware addresses.
SELECT '08-00-2B-01-02-3'::macaddr, '0800.2b01.0203'::macaddr, '08002b:010203'::macaddr8, '0800.2b01.0203.0405'::macaddr8, '08:00:2b:ff:fe:01:02:03'::macaddr8::macaddr
----
macaddr | macaddr | macaddr8 | macaddr8 | macaddr
08:00:2b:01:02:03 | 08:00:2b:01:02:03 | 08:00:2b:ff:fe:01:02:03 | 08:00:2b:01:02:03:04:05 | 08:00:2b:01:02:03
SELECT 1

SELECT trunc(a), ~a, a & 'ff:00:ff:00:ff:00', a | '01:01:01:01:01:01', macaddr8_set7bit(a), trunc(a::macaddr8), a < '08002b010204' FROM (VALUES ('08002b010203'::macaddr)) v (a)
----
trunc | ?column? | ?column? | ?column? | macaddr8_set7bit | trunc | ?column?
08:00:2b:00:00:00 | f7:ff:d4:fe:fd:fc | 08:00:2b:00:02:00 | 09:01:2b:01:03:03 | 0a:00:2b:ff:fe:01:02:03 | 08:00:2b:00:00:00:00:00 | t
SELECT 1

SELECT '08:00:2b:01:02'::macaddr
----
ERROR 22P02: invalid input syntax for type macaddr: "08:00:2b:01:02"
POSITION: 8

SELECT '08:00:2b:01:02:300'::macaddr
----
ERROR 22003: invalid octet value in "macaddr" value: "08:00:2b:01:02:300"
POSITION: 8

SELECT '08:00-2b:01:02:03:04:05'::macaddr8
----
ERROR 22P02: invalid input syntax for type macaddr8: "08:00-2b:01:02:03:04:05"
POSITION: 8

SELECT '08:00:2b:01:02:03:04:05'::macaddr8::macaddr
----
ERROR 22003: macaddr8 data out of range to convert to macaddr
HINT: Only an address of the form xx:xx:xx:ff:fe:xx:xx:xx has a short form.

-- xml is checked and kept. Entities are not expanded.
CREATE TABLE page (x xml); INSERT INTO page VALUES ('text <a b="&lt;"/><!-- c --><b><![CDATA[<&]]></b>'), (''), ('<?xml version="1.0" encoding="UTF-8"?><a/>'), ('<?xml version="1.0" standalone="yes"?><p:a/>'), ('<!DOCTYPE a [<!ENTITY e "x">]><a>&e;&#65;</a>'); SELECT x, x::text, to_json(x) FROM page
----
CREATE TABLE
INSERT 0 5
x | x | to_json
text <a b="&lt;"/><!-- c --><b><![CDATA[<&]]></b> | text <a b="&lt;"/><!-- c --><b><![CDATA[<&]]></b> | "text <a b=\"&lt;\"/><!-- c --><b><![CDATA[<&]]></b>"
 |  | ""
<a/> | <?xml version="1.0" encoding="UTF-8"?><a/> | "<a/>"
<?xml version="1.0" standalone="yes"?><p:a/> | <?xml version="1.0" standalone="yes"?><p:a/> | "<?xml version=\"1.0\" standalone=\"yes\"?><p:a/>"
<!DOCTYPE a [<!ENTITY e "x">]><a>&e;&#65;</a> | <!DOCTYPE a [<!ENTITY e "x">]><a>&e;&#65;</a> | "<!DOCTYPE a [<!ENTITY e \"x\">]><a>&e;&#65;</a>"
SELECT 5

SELECT '<a><b></a></b>'::xml
----
ERROR 2200N: invalid XML content
POSITION: 8
DETAIL: The end tag "a" does not match a start tag.

SELECT '<a>'::xml
----
ERROR 2200N: invalid XML content
POSITION: 8
DETAIL: The element "a" is not closed.

SELECT '</a>'::xml
----
ERROR 2200N: invalid XML content
POSITION: 8
DETAIL: The end tag "a" does not match a start tag.

SELECT '<a b="1" b="2"/>'::xml
----
ERROR 2200N: invalid XML content
POSITION: 8
DETAIL: The attribute "b" is given twice.

SELECT '<a>&e;</a>'::xml
----
ERROR 2200N: invalid XML content
POSITION: 8
DETAIL: The entity "e" is not declared.

SELECT 'a & b'::xml
----
ERROR 2200N: invalid XML content
POSITION: 8
DETAIL: An ampersand must begin a reference, such as &amp;.

SELECT '<!DOCTYPE a><a/><a/>'::xml
----
ERROR 2200N: invalid XML content
POSITION: 8
DETAIL: The text is not well-formed: unknown token at 1:17.

SELECT x = x FROM page
----
ERROR 42883: operator does not exist: xml = xml
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

CREATE INDEX ON page (x)
----
ERROR 42704: data type xml has no default operator class for access method "btree"
POSITION: 23

-- differs: Quorate has no XML functions, and refuses them with 0A000.
SELECT xmlconcat('<a/>'::xml, '<b/>'::xml)
----
ERROR 0A000: function xmlconcat is not supported
POSITION: 8
HINT: The page "Functions" of the manual lists the functions that exist.
---- PostgreSQL
xmlconcat  [142]
<a/><b/>
SELECT 1

-- xml has neither equality nor an order.
SELECT x FROM page ORDER BY x
----
ERROR 42883: could not identify an ordering operator for type xml

SELECT count(*) FROM page GROUP BY x
----
ERROR 42883: could not identify an equality operator for type xml

SELECT DISTINCT ARRAY[x] FROM page
----
ERROR 42883: could not identify an equality operator for type xml[]

SELECT x FROM page UNION SELECT x FROM page
----
ERROR 42883: could not identify an equality operator for type xml
POSITION: 26

CREATE TABLE pages (x xml) PARTITION BY HASH (x)
----
ERROR 42704: data type xml has no default operator class for access method "btree"
POSITION: 47

SELECT '&#xFFFD;&#65533;'::xml AS characters; SELECT '&#xD800;'::xml
----
characters
&#xFFFD;&#65533;
SELECT 1
ERROR 2200N: invalid XML content
POSITION: 54
DETAIL: A reference has the number of no character.

SELECT (repeat('<a>', 1001) || repeat('</a>', 1001))::xml
----
ERROR 2200N: invalid XML content
DETAIL: Elements are nested more than 1000 levels deep.

-- differs: a type that a user has made keeps its name from the releases without the built-in one
CREATE SCHEMA older; CREATE DOMAIN older.money AS numeric(6, 2); SET search_path = older; SELECT 1.5::money AS own, 1.5::pg_catalog.money AS built_in
----
CREATE SCHEMA
CREATE DOMAIN
SET
own | built_in
1.50 | $1.50
SELECT 1
---- PostgreSQL
CREATE SCHEMA
CREATE DOMAIN
SET
own | built_in  [790, 790]
$1.50 | $1.50
SELECT 1

-- differs: so does a function, and the name means the same wherever it stands
CREATE FUNCTION int4range(int, int) RETURNS text RETURN 'own'; CREATE VIEW both_kinds AS SELECT money(7) AS own, pg_catalog.money(7) AS built_in; SELECT *, int4range(1, 2), 'money'::regtype, 'pg_catalog.money'::regtype FROM both_kinds
----
CREATE FUNCTION
CREATE VIEW
own | built_in | int4range | regtype | regtype
7.00 | $7.00 | own | older.money | money
SELECT 1
---- PostgreSQL
CREATE FUNCTION
CREATE VIEW
own | built_in | int4range | regtype | regtype  [790, 790, 3904, 2206, 2206]
$7.00 | $7.00 | [1,2) | money | money
SELECT 1

-- A path that names pg_catalog first keeps them out, and a temporary type never hides a built-in one.
CREATE DOMAIN pg_temp.money AS int; SET search_path = pg_catalog, older, pg_temp; SELECT 1.5::money, money(7), int4range(1, 2); SET search_path = public, pg_temp; SELECT 1.5::money
----
CREATE DOMAIN
SET
money | money | int4range
$1.50 | $7.00 | [1,2)
SELECT 1
SET
money
$1.50
SELECT 1
