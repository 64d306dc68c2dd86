create table c (a text, b text)
----
CREATE TABLE

copy c from stdin with (format csv, delimiter ';', quote '''', escape '\')
<<
'it\'s';'one'
'x\'';'two'
'y
z';
----
COPY 3

copy c to stdout
----
COPY OUT of 2 columns
it's	one
x'	two
y\nz	\N
COPY 3

copy c to stdout with (format csv, force_quote *, header)
----
COPY OUT of 2 columns
a,b
"it's","one"
"x'","two"
"y
z",
COPY 3

copy c to stdout with (format csv, force_quote (b), null 'N')
----
COPY OUT of 2 columns
it's,"one"
x',"two"
"y
z",N
COPY 3

copy c to stdout csv header delimiter '|' quote '%'
----
COPY OUT of 2 columns
a|b
it's|one
x'|two
%y
z%|
COPY 3

truncate c
----
TRUNCATE TABLE

copy c from stdin with (format csv, force_null (a), force_not_null (b))
<<
"",
----
COPY 1

select a is null, b is null from c
----
?column? | ?column?
t | f
SELECT 1

copy c from stdin with (format csv, header match)
<<
b,a
1,2
----
ERROR 22P04: column name mismatch in header line field 1: got "b", expected "a"
CONTEXT: COPY c, line 1: "b,a"

copy c from stdin with (header match)
<<
a	b
1	2
----
COPY 1

copy c (b, a) from stdin (format csv) where b > '5'
<<
4,x
6,y
----
COPY 1

select * from c
----
a | b
NULL |
1 | 2
y | 6
SELECT 3

copy c from stdin (format csv)
<<
1,2
"x
----
ERROR 22P04: unterminated CSV quoted field
CONTEXT: COPY c, line 3: ""x
"

copy c from stdin (format csv)
<<
1,2,3
----
ERROR 22P04: extra data after last expected column
CONTEXT: COPY c, line 1: "1,2,3"

copy c from stdin
<<
1\t2\n\x41	\101
----
COPY 1

select * from c where a like '1%'
----
a | b
1 | 2
1	2
A | A
SELECT 2

copy c from stdin (delimiter 'ab')
----
ERROR 0A000: COPY delimiter must be a single one-byte character

copy c from stdin (quote '"')
----
ERROR 0A000: COPY quote available only in CSV mode

copy c from stdin (format csv, quote '"', delimiter '"')
----
ERROR 22023: COPY delimiter and quote must be different

copy c from stdin (force_null (a))
----
ERROR 0A000: COPY force null available only in CSV mode

copy c to stdout (format csv, force_null (a))
----
ERROR 0A000: COPY force null only available using COPY FROM

copy c from stdin (format csv, force_quote (a))
----
ERROR 0A000: COPY force quote only available using COPY TO

copy c to stdout (header match)
----
ERROR 0A000: cannot use "match" with HEADER in COPY TO

copy c from stdin (format csv, force_null (z))
----
ERROR 42703: column "z" of relation "c" does not exist

copy c from stdin (format xml)
----
ERROR 22023: COPY format "xml" not recognized

copy c from stdin (format csv, format csv)
----
ERROR 42601: conflicting or redundant options

copy c from stdin (what)
----
ERROR 42601: option "what" not recognized

copy c from stdin (format csv, null E'a\nb')
----
ERROR 22023: COPY null representation cannot use newline or carriage return

copy c to stdout where a > '1'
----
ERROR 42601: syntax error at or near "where"
POSITION: 18

drop table c
----
DROP TABLE

create table n (i int, d date)
----
CREATE TABLE

copy n from stdin
<<
1	2020-01-01
x	2020-01-01
----
ERROR 22P02: invalid input syntax for type integer: "x"
CONTEXT: COPY n, line 2, column i: "x"

copy n from stdin (format csv)
<<
1,2020-01-01
2,never
----
ERROR 22007: invalid input syntax for type date: "never"
CONTEXT: COPY n, line 2, column d: "never"

drop table n
----
DROP TABLE
