-- Addresses sort by family, network, length and host, in queries and in indexes.
CREATE TABLE n (a inet PRIMARY KEY, c cidr); INSERT INTO n VALUES ('10.1.2.3/8', '10'), ('10.0.0.1', '192.168.1'), ('10.1.0.0/16', '10.1/16'), ('9.255.0.1/24', '1.2.3.4'), ('::ffff:1.2.3.4', '2001:db8::/32'), ('2001:db8::1/64', NULL); SELECT a, a::text, c, abbrev(c), a::cidr FROM n ORDER BY n.a
----
CREATE TABLE
INSERT 0 6
a | a | c | abbrev | a
9.255.0.1/24 | 9.255.0.1/24 | 1.2.3.4/32 | 1.2.3.4/32 | 9.255.0.0/24
10.1.2.3/8 | 10.1.2.3/8 | 10.0.0.0/8 | 10/8 | 10.0.0.0/8
10.0.0.1 | 10.0.0.1/32 | 192.168.1.0/24 | 192.168.1/24 | 10.0.0.1/32
10.1.0.0/16 | 10.1.0.0/16 | 10.1.0.0/16 | 10.1/16 | 10.1.0.0/16
::ffff:1.2.3.4 | ::ffff:1.2.3.4/128 | 2001:db8::/32 | 2001:db8/32 | ::ffff:1.2.3.4/128
2001:db8::1/64 | 2001:db8::1/64 | NULL | NULL | 2001:db8::/64
SELECT 6

SELECT host(a), masklen(a), family(a), network(a), broadcast(a), netmask(a), hostmask(a), set_masklen(a, 12), ~a, a + 256 FROM n WHERE a >= '10.1.0.0/16' ORDER BY a
----
host | masklen | family | network | broadcast | netmask | hostmask | set_masklen | ?column? | ?column?
10.1.0.0 | 16 | 4 | 10.1.0.0/16 | 10.1.255.255/16 | 255.255.0.0 | 0.0.255.255 | 10.1.0.0/12 | 245.254.255.255/16 | 10.1.1.0/16
::ffff:1.2.3.4 | 128 | 6 | ::ffff:1.2.3.4/128 | ::ffff:1.2.3.4 | ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff | :: | ::ffff:1.2.3.4/12 | ffff:ffff:ffff:ffff:ffff:0:fefd:fcfb | ::ffff:1.2.4.4
2001:db8::1 | 64 | 6 | 2001:db8::/64 | 2001:db8::ffff:ffff:ffff:ffff/64 | ffff:ffff:ffff:ffff:: | ::ffff:ffff:ffff:ffff | 2001:db8::1/12 | dffe:f247:ffff:ffff:ffff:ffff:ffff:fffe/64 | 2001:db8::101/64
SELECT 3

SELECT a, a << '10.0.0.0/8', a <<= '10.0.0.0/8', c >> a, c >>= '10.1.0.0/16', a && c FROM n ORDER BY a
----
a | ?column? | ?column? | ?column? | ?column? | ?column?
9.255.0.1/24 | f | f | f | f | f
10.1.2.3/8 | f | t | f | t | t
10.0.0.1 | t | t | f | f | f
10.1.0.0/16 | t | t | f | t | t
::ffff:1.2.3.4 | f | f | f | f | f
2001:db8::1/64 | f | f | NULL | NULL | NULL
SELECT 6

SELECT inet '10.0.1.0' - inet '10.0.0.1', inet '10.1.2.3' & '255.255.0.0', inet_merge('10.1.0.0/16', '10.3.0.0/16'), to_json(ARRAY[inet '::1']), max(a), min(c) FROM n
----
?column? | ?column? | inet_merge | to_json | max | min
255 | 10.1.0.0 | 10.0.0.0/14 | ["::1"] | 2001:db8::1/64 | 1.2.3.4
SELECT 1

SELECT '10.1.2.3/8'::cidr
----
ERROR 22P02: invalid cidr value: "10.1.2.3/8"
POSITION: 8
DETAIL: Value has bits set to right of mask.

SELECT '10.1.2'::inet
----
ERROR 22P02: invalid input syntax for type inet: "10.1.2"
POSITION: 8

SELECT inet '255.255.255.255' + 1
----
ERROR 22003: result is out of range

-- Bit strings.
CREATE TABLE b (f bit(4), v varbit(6), one bit); INSERT INTO b VALUES (B'1010', '10', '1'), (X'f', B'011011', B'0'); SELECT f & B'0110', f | '0001', f # f, ~f, f << 1, f >> 2, f || v, length(v), substring(v FROM 2 FOR 2), position(B'11' IN v), get_bit(f, 1), set_bit(f, 1, 0), f::int FROM b ORDER BY v
----
CREATE TABLE
INSERT 0 2
?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | length | substring | position | get_bit | set_bit | f
0110 | 1111 | 0000 | 0000 | 1110 | 0011 | 1111011011 | 6 | 11 | 2 | 1 | 1011 | 15
0010 | 1011 | 0000 | 0101 | 0100 | 0010 | 101010 | 2 | 0 | 0 | 0 | 1010 | 10
SELECT 2

SELECT 5::bit(4), (-1)::bit(3), '101'::bit(5), '101'::varbit(2), B'101'::bit, x'ff'::int, B'10' = B'10'::varbit
----
bit | bit | bit | varbit | bit | int4 | ?column?
0101 | 111 | 10100 | 10 | 1 | 255 | t
SELECT 1

INSERT INTO b (f) VALUES ('101')
----
ERROR 22026: bit string length 3 does not match type bit(4)

INSERT INTO b (v) VALUES (B'1010101')
----
ERROR 22001: bit string too long for type bit varying(6)
POSITION: 27

SELECT '12'::varbit
----
ERROR 22P02: "2" is not a valid binary digit
POSITION: 8

-- Times with a zone sort by their time in UTC.
SET TimeZone = 'Asia/Kolkata'; CREATE TABLE z (t timetz PRIMARY KEY, r time(1) with time zone); INSERT INTO z VALUES ('12:00+02', '01:02:03.46-00:30'), ('11:00 UTC', '24:00+01'), ('12:00', time '08:00'); SELECT *, t + interval '13 hours', date '2024-01-01' + t, t AT TIME ZONE 'UTC', t::time, extract(timezone FROM t), extract(hour FROM t) FROM z ORDER BY z.t
----
SET
CREATE TABLE
INSERT 0 3
t | r | ?column? | ?column? | timezone | t | extract | extract
12:00:00+05:30 | 08:00:00+05:30 | 01:00:00+05:30 | 2024-01-01 12:00:00+05:30 | 06:30:00+00 | 12:00:00 | 19800 | 12
12:00:00+02 | 01:02:03.5-00:30 | 01:00:00+02 | 2024-01-01 15:30:00+05:30 | 10:00:00+00 | 12:00:00 | 7200 | 12
11:00:00+00 | 24:00:00+01 | 00:00:00+00 | 2024-01-01 16:30:00+05:30 | 11:00:00+00 | 11:00:00 | 0 | 11
SELECT 3

SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid IN ('n'::regclass, 'b'::regclass, 'z'::regclass) AND attnum > 0 ORDER BY attrelid, attnum; SELECT pg_typeof(current_time)
----
format_type
inet
cidr
bit(4)
bit varying(6)
bit(1)
time with time zone
time(1) with time zone
SELECT 7
pg_typeof
time with time zone
SELECT 1

-- Names of types and functions.
SELECT 'abs(int4)'::regprocedure, 'pg_catalog.now()'::regprocedure::oid, to_regprocedure('abs(text)'), 'numeric(8,2)'::regtype, 'timestamp(6) without time zone'::regtype, to_regtype('VARCHAR(40)[]'), 'char'::regtype, '"char"'::regtype
----
regprocedure | oid | to_regprocedure | regtype | regtype | to_regtype | regtype | regtype
abs(integer) | 1299 | NULL | numeric | timestamp without time zone | character varying[] | character | "char"
SELECT 1

-- differs: Quorate does not have this, and refuses it with 0A000.
SELECT '(1,2)'::point
----
ERROR 0A000: type point is not supported
POSITION: 17
HINT: Supported are smallint, integer, bigint, numeric, real, double precision, boolean, text, varchar, char, bytea, date, time, timestamp, timestamptz, interval, uuid, json, jsonb, inet, cidr, bit, tsvector, tsquery, macaddr, money, xml, ranges, enums, domains, composite types, and arrays of these.
---- PostgreSQL
point  [600]
(1,2)
SELECT 1

-- pg_lsn is a number of 64 bits that is written in two halves.
SELECT '16/b374d848'::pg_lsn AS lsn, '0/10'::pg_lsn < '1/0' AS less, '1/0'::pg_lsn - '0/FF'::pg_lsn AS distance, pg_wal_lsn_diff('0/0', 'FFFFFFFF/FFFFFFFF'),
    '0/FFFFFFFF'::pg_lsn + 1 AS plus, 1.5 + '0/1'::pg_lsn AS rounded, 'FFFFFFFF/0'::pg_lsn - 16::bigint AS minus, '{0/1,A/B}'::pg_lsn[] AS list
----
lsn | less | distance | pg_wal_lsn_diff | plus | rounded | minus | list
16/B374D848 | t | 4294967041 | -18446744073709551615 | 1/0 | 0/3 | FFFFFFFE/FFFFFFF0 | {0/1,A/B}
SELECT 1

CREATE TABLE progress (at pg_lsn PRIMARY KEY, writer xid8); INSERT INTO progress VALUES ('A/0', '18446744073709551615'), ('9/FF', '10'), ('10/0', '9');
SELECT min(at), max(at), min(writer), max(writer), array_agg(at ORDER BY writer) FROM progress WHERE at >= '9/FF'
----
CREATE TABLE
INSERT 0 3
min | max | min | max | array_agg
9/FF | 10/0 | 9 | 18446744073709551615 | {10/0,9/FF,A/0}
SELECT 1

SELECT '0/'::pg_lsn
----
ERROR 22P02: invalid input syntax for type pg_lsn: "0/"
POSITION: 8

SELECT '123456789/0'::pg_lsn
----
ERROR 22P02: invalid input syntax for type pg_lsn: "123456789/0"
POSITION: 8

SELECT '0/1'::pg_lsn - 2
----
ERROR 22023: pg_lsn out of range

SELECT 'FFFFFFFF/FFFFFFFF'::pg_lsn + 1
----
ERROR 22023: pg_lsn out of range

SELECT '0/1'::pg_lsn + 'NaN'::numeric
----
ERROR 0A000: a pg_lsn cannot be moved by NaN or infinity

-- The ID of a transaction fits where an xid8 is expected.
INSERT INTO progress VALUES ('0/0', pg_current_xact_id());
SELECT writer = pg_current_xact_id() AS own, pg_typeof(CASE WHEN false THEN '0'::xid8 ELSE pg_current_xact_id() END), '4294967297'::xid8::xid FROM progress WHERE at = '0/0'
----
INSERT 0 1
own | pg_typeof | xid
t | xid8 | 1
SELECT 1
