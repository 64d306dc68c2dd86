-- Digests, bytes and encodings.
SELECT encode(sha224('a'), 'hex'), encode(sha256('a'), 'base64'), length(sha384('a')), length(sha512('')), md5('a'::bytea)
----
encode | encode | length | length | md5
abd37534c7d9a2efb9465de931cd7055ffdb8879563ae98078d6d6d5 | ypeBEsobvcr6wjGzmiPcTaeG7/gUfE5yuYB3ha/uSLs= | 48 | 64 | 0cc175b9c0f1b6a831c399e269772661
SELECT 1

SELECT hashtext(''), hashtext('migrations'), hashtext('a rather longer key: ä'), hashtextextended('abc', 0), hashtextextended('abcdefghijklm', -7)
----
hashtext | hashtext | hashtext | hashtextextended | hashtextextended
-1477818771 | 331260518 | 1508955126 | -6747756470228489321 | -1749882020453869955
SELECT 1

SELECT get_byte('\x01ff'::bytea, 1), get_bit('\x0102'::bytea, 9), set_byte('\x0102'::bytea, 0, 257), set_bit('\x00'::bytea, 7, 1), bit_count('\xff01'::bytea)
----
get_byte | get_bit | set_byte | set_bit | bit_count
255 | 1 | \x0102 | \x80 | 9
SELECT 1

SELECT get_byte('\x01'::bytea, 1)
----
ERROR 2202E: index 1 out of valid range, 0..0

SELECT set_bit('\x01'::bytea, 0, 2)
----
ERROR 22023: new bit must be 0 or 1

SELECT overlay('\x010203'::bytea PLACING '\xff' FROM 2 FOR 0), position('\x03'::bytea IN '\x010203'::bytea), btrim('\x000100'::bytea, '\x00'), substr('\x010203'::bytea, 0, 3)
----
overlay | position | btrim | substr
\x01ff0203 | 3 | \x01 | \x0102
SELECT 1

SELECT convert_to('5 €', 'WIN1252'), convert_from('\xe4', 'LATIN1'), convert('\xe4', 'latin1', 'utf8'), pg_encoding_to_char(8), pg_char_to_encoding('utf-8')
----
convert_to | convert_from | convert | pg_encoding_to_char | pg_char_to_encoding
\x352080 | ä | \xc3a4 | LATIN1 | 6
SELECT 1

SELECT convert_to('€', 'LATIN1')
----
ERROR 22P05: character with byte sequence 0xe2 0x82 0xac in encoding "UTF8" has no equivalent in encoding "LATIN1"

SELECT convert_from('\xff', 'UTF8')
----
ERROR 22021: invalid byte sequence for encoding "UTF8": 0xff

SELECT decode('a\000b', 'escape'), encode('\x00ff5c41', 'escape'), length(encode(repeat('a', 114)::bytea, 'base64'))
----
decode | encode | length
\x610062 | \000\377\\A | 154
SELECT 1

SET bytea_output = escape; SELECT '\x00ff5c41'::bytea, ARRAY['\x0a'::bytea], '\x7f'::bytea::text
----
SET
bytea | array | text
\000\377\\A | {"\\012"} | \177
SELECT 1

RESET bytea_output
----
RESET

-- Formats, names and Unicode.
SELECT format('[%*s] [%-*s] [%*s] [%3$*1$s]', 6, 'ab', 3, 'c', -3, 'd'), format('%2$s %s %1$I %%', 'A', 'b', 'c'), format('%L %5L|', NULL, 1)
----
format | format | format
[    ab] [c  ] [d  ] [     3] | b c "A" % | NULL   '1'|
SELECT 1

SELECT format('%0$s', 1)
----
ERROR 22023: format specifies argument 0, but arguments are numbered from 1

SELECT format('%d', 1)
----
ERROR 22023: unrecognized format() type specifier "d"

SELECT quote_literal(42), quote_literal(true), quote_nullable(NULL::int), quote_literal('a\''b')
----
quote_literal | quote_literal | quote_nullable | quote_literal
'42' | 'true' | NULL | E'a\\''b'
SELECT 1

SELECT parse_ident(' "A ""b""" . Schema.t$1'), parse_ident('f.g(int)', strict => false)
----
parse_ident | parse_ident
{"A \"b\"",schema,t$1} | {f,g}
SELECT 1

SELECT parse_ident('a..b')
----
ERROR 22023: string is not a valid identifier: "a..b"

SELECT length(normalize(U&'a\0308')), length(normalize('ä', NFD)), normalize('ﬁ', NFKC), U&'a\0308' IS NORMALIZED, 'ä' IS NOT NFD NORMALIZED
----
length | length | normalize | is_normalized | ?column?
1 | 2 | fi | f | t
SELECT 1

SELECT unistr('d\0061t\+000061 \u00e4 \\ \D83D\DE00')
----
unistr
data ä \ 😀
SELECT 1

SELECT substring('häuser', 2, 3), left('häuser', -2), right('häuser', 2), lpad('ab', 5, 'xy'), rpad('abc', 2), rpad('a', 3, ''), split_part('a,b,c', ',', -1), split_part('abc', '', 1), translate('12345', '143', 'ax'), overlay('abcd' PLACING 'X' FROM 2 FOR 2), reverse('äb')
----
substring | left | right | lpad | rpad | rpad | split_part | split_part | translate | overlay | reverse
äus | häus | er | xyxab | ab | a | c | abc | a2x5 | aXd | bä
SELECT 1

SELECT string_to_array('aäc', NULL), string_to_array('a,,b', ',', ''), string_to_array('', ',')
----
string_to_array | string_to_array | string_to_array
{a,ä,c} | {a,NULL,b} | {}
SELECT 1

-- Look-around, back references and long texts are searched in steps that can be cancelled.
SELECT repeat('ab ', 2000) ~ '.*x(?!y)', 'abcabc' ~ '^(\w+)\1$', 'aA' ~* '(a)\1', substring('price: 42 EUR' FROM '(?<=: )\d+(?= EUR)'), regexp_replace('1234567', '(?<=\d)(?=(\d{3})+$)', ',', 'g')
----
?column? | ?column? | ?column? | substring | regexp_replace
f | t | t | 42 | 1,234,567
SELECT 1

SELECT regexp_match('say the the end', '\m(\w+) \1\M'), regexp_matches('abab', '(?<!b)(a)(b)', 'g'), regexp_match('aaa', '(?=a)a+?'), regexp_match('ab', '(?=a)(a|ab)')
----
regexp_match | regexp_matches | regexp_match | regexp_match
{the} | {a,b} | {a} | {ab}
SELECT 1

SELECT regexp_count(repeat('ab1', 3000), '([a-z]{1,50}){1,50}(\d)'), regexp_match(repeat('x', 9000) || 'ab1', '([a-c]{1,250})(\d{1,99})')
----
regexp_count | regexp_match
3000 | {ab,1}
SELECT 1

SELECT '555-1234' SIMILAR TO '\d{3}-\d{4}', 'ddd-dddd' SIMILAR TO '\d{3}-\d{4}', 'a%' SIMILAR TO 'a\%'
----
?column? | ?column? | ?column?
t | f | t
SELECT 1

-- VARIADIC and names.
SELECT concat_ws('-', VARIADIC ARRAY[1, NULL, 3]), format('%s/%s', VARIADIC ARRAY['a', 'b']), concat(VARIADIC NULL::int[]), num_nulls(VARIADIC ARRAY[1, NULL]), json_build_object(VARIADIC ARRAY['a', '1']), jsonb_extract_path('{"a": {"b": 1}}', VARIADIC '{a,b}')
----
concat_ws | format | concat | num_nulls | json_build_object | jsonb_extract_path
1-3 | a/b | NULL | 1 | {"a" : "1"} | 1
SELECT 1

SELECT concat(VARIADIC 1)
----
ERROR 42804: VARIADIC argument must be an array
POSITION: 24

SELECT lower(VARIADIC ARRAY['a'])
----
ERROR 42883: function lower does not take VARIADIC
POSITION: 29

SELECT * FROM jsonb_path_query(target => '[1, 2]', silent => true, path => '$[*]')
----
jsonb_path_query
1
2
SELECT 2

SELECT make_date(day => 1, day => 2, year => 3)
----
ERROR 42601: argument name "day" used more than once
POSITION: 8

SELECT lower(word => 'A')
----
ERROR 42883: function lower(unknown) does not exist
POSITION: 8
HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- A function of PostgreSQL that is missing here differs from a misspelled one.
-- differs: Quorate does not have this, and refuses it with 0A000.
SELECT xpath('/a', '<a/>')
----
ERROR 0A000: function xpath is not supported
HINT: The page "Functions" of the manual lists the functions that exist.
---- PostgreSQL
xpath  [143]
{<a/>}
SELECT 1

SELECT lowr('A')
----
ERROR 42883: function lowr(unknown) does not exist
POSITION: 8
HINT: Did you mean "lower"?
