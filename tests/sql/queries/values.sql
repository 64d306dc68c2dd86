create table list (id int primary key, v int[], w text[][], t text)
----
CREATE TABLE

insert into list values (1, '{7,8}', '{{a,b},{c,d}}', 'x'), (2, null, null, 'y'), (3, '[0:1]={5,6}', '{}', null)
----
INSERT 0 3

update list set v[2] = 9, v[4] = 1 where id = 1
----
UPDATE 1

update list set v[3] = 4 where id = 2
----
UPDATE 1

update list set v[-1] = 4 where id = 3
----
UPDATE 1

select id, v, v[1], v[2:3], array_dims(v) from list order by id
----
id | v | v | v | array_dims
1 | {7,9,NULL,1} | 7 | {9,NULL} | [1:4]
2 | [3:3]={4} | NULL | {4} | [3:3]
3 | [-1:1]={4,5,6} | 6 | {} | [-1:1]
SELECT 3

update list set v[1:2] = array[20, 30] where id = 1
----
UPDATE 1

update list set v[1] = v[2], t = 'z' where id = 1 returning v, t
----
v | t
{30,30,NULL,1} | z
UPDATE 1

update list set v['a'] = 1
----
ERROR 22P02: invalid input syntax for type integer: "a"
POSITION: 19

update list set t[1] = 'a'
----
ERROR 42804: cannot subscript type text because it does not support subscripting
POSITION: 24

select v from list order by v nulls first
----
v
[3:3]={4}
[-1:1]={4,5,6}
{30,30,NULL,1}
SELECT 3

create table doc (id int, j jsonb, k json)
----
CREATE TABLE

insert into doc values (1, '{"a":{"b":[1,2]}}', '{"z":1, "a":2,"z":3}'), (2, null, null)
----
INSERT 0 2

update doc set j['a']['b'][1] = '5', j['c'] = '"new"' where id = 1
----
UPDATE 1

update doc set j['x'][2] = '1' where id = 2
----
UPDATE 1

select id, j, k, k -> 'z', j['a']['b'][1] from doc order by id
----
id | j | k | ?column? | j
1 | {"a": {"b": [1, 5]}, "c": "new"} | {"z":1, "a":2,"z":3} | 3 | 5
2 | {"x": [null, null, 1]} | NULL | NULL | NULL
SELECT 2

update doc set k['a'] = '1'
----
ERROR 42804: cannot subscript type json because it does not support subscripting
POSITION: 25

create table whole (n int, s text)
----
CREATE TABLE

insert into whole values (6, 'u'), (7, null)
----
INSERT 0 2

select row_to_json(whole), whole, (whole).n, to_jsonb(whole) from whole order by n
----
row_to_json | whole | n | to_jsonb
{"n":6,"s":"u"} | (6,u) | 6 | {"n": 6, "s": "u"}
{"n":7,"s":null} | (7,) | 7 | {"n": 7, "s": null}
SELECT 2

select (whole).* from whole order by n
----
n | s
6 | u
7 | NULL
SELECT 2

select json_agg(w order by w.n desc), count(w), count(w.s) from whole w
----
json_agg | count | count
[{"n":7,"s":null}, 
 {"n":6,"s":"u"}] | 2 | 1
SELECT 1

select w from whole w where w is not null
----
w
(6,u)
SELECT 1

select w.n, d from whole w left join doc d on d.id = w.n - 5 order by 1
----
n | d
6 | (1,"{""a"": {""b"": [1, 5]}, ""c"": ""new""}","{""z"":1, ""a"":2,""z"":3}")
7 | (2,"{""x"": [null, null, 1]}",)
SELECT 2

select n from whole order by whole desc
----
n
7
6
SELECT 2

create table copied as select whole from whole
----
SELECT 2

select jsonb_each_text(to_jsonb(w)) from whole w
----
jsonb_each_text
(n,6)
(s,u)
(n,7)
(s,)
SELECT 4

select k, v from whole w, jsonb_each_text(to_jsonb(w)) e(k, v) order by w.n, k
----
k | v
n | 6
s | u
n | 7
s | NULL
SELECT 4

create sequence s
----
CREATE SEQUENCE

select nextval('s')
----
nextval
1
SELECT 1

select setval('s', 40)
----
setval
40
SELECT 1

select lastval(), currval('s')
----
lastval | currval
40 | 40
SELECT 1

set timezone to '-03:30'
----
SET

show timezone
----
TimeZone
-03:30
SHOW

set time zone interval '+02:00' hour to minute
----
SET

show timezone
----
TimeZone
<+02>-02
SHOW

set time zone 3
----
SET

show timezone
----
TimeZone
<+03>-03
SHOW

select '2019-04-02'::timestamptz, '2019-04-02 08:30 GMT+3'::timestamptz
----
timestamptz | timestamptz
2019-04-02 00:00:00+03 | 2019-04-02 14:30:00+03
SELECT 1

reset timezone
----
RESET

set datestyle = 'german'
----
SET

show datestyle
----
DateStyle
German, DMY
SHOW

set datestyle = 'sql, dmy'
----
SET

show datestyle
----
DateStyle
SQL, DMY
SHOW

select date '2019-04-02', timestamptz '2019-04-02 08:30'
----
date | timestamptz
02/04/2019 | 02/04/2019 08:30:00 UTC
SELECT 1

set datestyle = 'iso, german'
----
ERROR 22023: invalid value for parameter "DateStyle": "iso, german"
DETAIL: Conflicting "datestyle" specifications.

set datestyle = 'x'
----
ERROR 22023: invalid value for parameter "DateStyle": "x"
DETAIL: Unrecognized key word: "x".

reset datestyle
----
RESET

set intervalstyle = 'iso_8601'
----
SET

select interval '1 day 2 hours'
----
interval
P1DT2H
SELECT 1

set intervalstyle = 'x'
----
ERROR 22023: invalid value for parameter "IntervalStyle": "x"
HINT: Available values: postgres, postgres_verbose, sql_standard, iso_8601.

reset intervalstyle
----
RESET

set extra_float_digits = 0
----
SET

select 0.1::float8 + 0.7::float8
----
?column?
0.8
SELECT 1

set extra_float_digits = 4
----
ERROR 22023: 4 is outside the valid range for parameter "extra_float_digits" (-15 .. 3)

reset extra_float_digits
----
RESET
