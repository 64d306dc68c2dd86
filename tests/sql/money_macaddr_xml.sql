-- money is written as in the C locale, and rounds to cents.
SELECT '1,234.565'::money, '($1.5)'::money, '$ -1'::money, '7-'::money, 12::money, 1.005::money, '-92233720368547758.08'::money, '$1,000,000'::money::numeric
----

SELECT '92233720368547758.08'::money
----

SELECT '1 euro'::money
----

CREATE TABLE price (m money PRIMARY KEY); INSERT INTO price VALUES (3), (-0.05), ('$1,000.10'); SELECT m, m + '1', m - m, m * 2, 0.5 * m, m / 2, m / 2.0, m / '2', to_json(m) FROM price ORDER BY m; SELECT sum(m), min(m), max(m) FROM price WHERE m > '-1'
----

SELECT m / 0 FROM price
----

SELECT m + 1 FROM price
----

-- Hardware addresses.
SELECT '08-00-2B-01-02-3'::macaddr, '0800.2b01.0203'::macaddr, '08002b:010203'::macaddr8, '0800.2b01.0203.0405'::macaddr8, '08:00:2b:ff:fe:01:02:03'::macaddr8::macaddr
----

SELECT trunc(a), ~a, a & 'ff:00:ff:00:ff:00', a | '01:01:01:01:01:01', macaddr8_set7bit(a), trunc(a::macaddr8), a < '08002b010204' FROM (VALUES ('08002b010203'::macaddr)) v (a)
----

SELECT '08:00:2b:01:02'::macaddr
----

SELECT '08:00:2b:01:02:300'::macaddr
----

SELECT '08:00-2b:01:02:03:04:05'::macaddr8
----

SELECT '08:00:2b:01:02:03:04:05'::macaddr8::macaddr
----

-- xml is checked and kept. Entities are not expanded.
CREATE TABLE page (x xml); INSERT INTO page VALUES ('text <a b="&lt;"/><!-- c --><b><![CDATA[<&]]></b>'), (''), ('<?xml version="1.0" encoding="UTF-8"?><a/>'), ('<?xml version="1.0" standalone="yes"?><p:a/>'), ('<!DOCTYPE a [<!ENTITY e "x">]><a>&e;&#65;</a>'); SELECT x, x::text, to_json(x) FROM page
----

SELECT '<a><b></a></b>'::xml
----

SELECT '<a>'::xml
----

SELECT '</a>'::xml
----

SELECT '<a b="1" b="2"/>'::xml
----

SELECT '<a>&e;</a>'::xml
----

SELECT 'a & b'::xml
----

SELECT '<!DOCTYPE a><a/><a/>'::xml
----

SELECT x = x FROM page
----

CREATE INDEX ON page (x)
----
