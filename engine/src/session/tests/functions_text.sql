-- Digests, bytes and encodings.
SELECT encode(sha224('a'), 'hex'), encode(sha256('a'), 'base64'), length(sha384('a')), length(sha512('')), md5('a'::bytea)
----

SELECT hashtext(''), hashtext('migrations'), hashtext('a rather longer key: ä'), hashtextextended('abc', 0), hashtextextended('abcdefghijklm', -7)
----

SELECT get_byte('\x01ff'::bytea, 1), get_bit('\x0102'::bytea, 9), set_byte('\x0102'::bytea, 0, 257), set_bit('\x00'::bytea, 7, 1), bit_count('\xff01'::bytea)
----

SELECT get_byte('\x01'::bytea, 1)
----

SELECT set_bit('\x01'::bytea, 0, 2)
----

SELECT overlay('\x010203'::bytea PLACING '\xff' FROM 2 FOR 0), position('\x03'::bytea IN '\x010203'::bytea), btrim('\x000100'::bytea, '\x00'), substr('\x010203'::bytea, 0, 3)
----

SELECT convert_to('5 €', 'WIN1252'), convert_from('\xe4', 'LATIN1'), convert('\xe4', 'latin1', 'utf8'), pg_encoding_to_char(8), pg_char_to_encoding('utf-8')
----

SELECT convert_to('€', 'LATIN1')
----

SELECT convert_from('\xff', 'UTF8')
----

SELECT decode('a\000b', 'escape'), encode('\x00ff5c41', 'escape'), length(encode(repeat('a', 114)::bytea, 'base64'))
----

SET bytea_output = escape; SELECT '\x00ff5c41'::bytea, ARRAY['\x0a'::bytea], '\x7f'::bytea::text
----

RESET bytea_output
----

-- Formats, names and Unicode.
SELECT format('[%*s] [%-*s] [%*s] [%3$*1$s]', 6, 'ab', 3, 'c', -3, 'd'), format('%2$s %s %1$I %%', 'A', 'b', 'c'), format('%L %5L|', NULL, 1)
----

SELECT format('%0$s', 1)
----

SELECT format('%d', 1)
----

SELECT quote_literal(42), quote_literal(true), quote_nullable(NULL::int), quote_literal('a\''b')
----

SELECT parse_ident(' "A ""b""" . Schema.t$1'), parse_ident('f.g(int)', strict => false)
----

SELECT parse_ident('a..b')
----

SELECT length(normalize(U&'a\0308')), length(normalize('ä', NFD)), normalize('ﬁ', NFKC), U&'a\0308' IS NORMALIZED, 'ä' IS NOT NFD NORMALIZED
----

SELECT unistr('d\0061t\+000061 \u00e4 \\ \D83D\DE00')
----

SELECT substring('häuser', 2, 3), left('häuser', -2), right('häuser', 2), lpad('ab', 5, 'xy'), rpad('abc', 2), rpad('a', 3, ''), split_part('a,b,c', ',', -1), split_part('abc', '', 1), translate('12345', '143', 'ax'), overlay('abcd' PLACING 'X' FROM 2 FOR 2), reverse('äb')
----

SELECT string_to_array('aäc', NULL), string_to_array('a,,b', ',', ''), string_to_array('', ',')
----

-- Look-around, back references and long texts are searched in steps that can be cancelled.
SELECT repeat('ab ', 2000) ~ '.*x(?!y)', 'abcabc' ~ '^(\w+)\1$', 'aA' ~* '(a)\1', substring('price: 42 EUR' FROM '(?<=: )\d+(?= EUR)'), regexp_replace('1234567', '(?<=\d)(?=(\d{3})+$)', ',', 'g')
----

SELECT regexp_match('say the the end', '\m(\w+) \1\M'), regexp_matches('abab', '(?<!b)(a)(b)', 'g'), regexp_match('aaa', '(?=a)a+?'), regexp_match('ab', '(?=a)(a|ab)')
----

SELECT regexp_count(repeat('ab1', 3000), '([a-z]{1,50}){1,50}(\d)'), regexp_match(repeat('x', 9000) || 'ab1', '([a-c]{1,250})(\d{1,99})')
----

SELECT '555-1234' SIMILAR TO '\d{3}-\d{4}', 'ddd-dddd' SIMILAR TO '\d{3}-\d{4}', 'a%' SIMILAR TO 'a\%'
----

-- VARIADIC and names.
SELECT concat_ws('-', VARIADIC ARRAY[1, NULL, 3]), format('%s/%s', VARIADIC ARRAY['a', 'b']), concat(VARIADIC NULL::int[]), num_nulls(VARIADIC ARRAY[1, NULL]), json_build_object(VARIADIC ARRAY['a', '1']), jsonb_extract_path('{"a": {"b": 1}}', VARIADIC '{a,b}')
----

SELECT concat(VARIADIC 1)
----

SELECT lower(VARIADIC ARRAY['a'])
----

SELECT * FROM jsonb_path_query(target => '[1, 2]', silent => true, path => '$[*]')
----

SELECT make_date(day => 1, day => 2, year => 3)
----

SELECT lower(word => 'A')
----

-- A function of PostgreSQL that is missing here differs from a misspelled one.
SELECT xpath('/a', '<a/>')
----

SELECT lowr('A')
----

