CREATE SCHEMA tools
----
CREATE SCHEMA

CREATE EXTENSION ltree SCHEMA tools
----
CREATE EXTENSION

SET search_path = public, tools
----
SET

SELECT ''::ltree, 'Top.a_1.2'::ltree, nlevel(''), nlevel('a.b'), text2ltree('a.b'), ltree2text('a.b')
----
ltree | ltree | nlevel | nlevel | text2ltree | ltree2text
 | Top.a_1.2 | 0 | 2 | a.b | a.b
SELECT 1

SELECT 'a..b'::ltree
----
ERROR 42601: ltree syntax error at character 3
POSITION: 8

SELECT 'a.'::ltree
----
ERROR 42601: ltree syntax error
POSITION: 8
DETAIL: Unexpected end of input.

SELECT 'a b'::ltree
----
ERROR 42601: ltree syntax error at character 2
POSITION: 8

SELECT nlevel(repeat('x', 1001)::ltree)
----
ERROR 42622: label string is too long
DETAIL: A label has at most 1000 characters.

SELECT nlevel((repeat('x.', 65534) || 'x')::ltree)
----
nlevel
65535
SELECT 1

SELECT nlevel((repeat('x.', 65535) || 'x')::ltree)
----
ERROR 54000: number of ltree items exceeds the maximum allowed (65535)

SELECT q::lquery FROM unnest('{*,"*{0,}","*{,}","*{2}","*{1,}","*{,3}","*{01,3}","a*@%|b.!c{,}","a{1,1}.!b|c@{0,2}"}'::text[]) q
----
q
*
*
*
*{2}
*{1,}
*{,3}
*{1,3}
a%@*|b.!c{,}
a{1}.!b|c@{,2}
SELECT 9

SELECT ''::lquery
----
ERROR 42601: lquery syntax error
POSITION: 8
DETAIL: Unexpected end of input.

SELECT '*{2,1}'::lquery
----
ERROR 42601: lquery syntax error at character 6
POSITION: 8

SELECT '*{}'::lquery
----
ERROR 42601: lquery syntax error at character 3
POSITION: 8

SELECT 'a*b'::lquery
----
ERROR 42601: lquery syntax error at character 3
POSITION: 8

SELECT '*{65536}'::lquery
----
ERROR 54000: lquery syntax error
POSITION: 8
DETAIL: An item takes at most 65535 labels.

SELECT q::ltxtquery FROM unnest('{a,!a,!!a,a&b|c,a|b&c,a|b|c,a|(b|c),"( a*@% | b )&!( c&d )",((a))}'::text[]) q
----
q
a
!a
!( !a )
a & b | c
a | b & c
( a | b ) | c
a | ( b | c )
( a%@* | b ) & !( c & d )
a
SELECT 9

SELECT 'a &'::ltxtquery
----
ERROR 42601: ltxtquery syntax error
POSITION: 8
DETAIL: Unexpected end of input.

SELECT '(a'::ltxtquery
----
ERROR 42601: ltxtquery syntax error
POSITION: 8
DETAIL: Unexpected end of input.

SELECT 'a)'::ltxtquery
----
ERROR 42601: ltxtquery syntax error at character 2
POSITION: 8

SELECT 'a'::lquery = 'a'
----
ERROR 42883: operator does not exist: lquery = unknown
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

CREATE TABLE node (path ltree PRIMARY KEY CHECK (path <@ 'Top'), parent ltree GENERATED ALWAYS AS (subpath(path, 0, -1)) STORED)
----
CREATE TABLE

INSERT INTO node VALUES ('Top'), ('Top.Science'), ('Top.Science.Astronomy'), ('Top.Science_Fiction'), ('Top.Sci'), ('Top.Hobbies.Amateurs_Astronomy'), ('Top.Science.Astronomy.Stars')
----
INSERT 0 7

SELECT * FROM node ORDER BY path
----
path | parent
Top |
Top.Hobbies.Amateurs_Astronomy | Top.Hobbies
Top.Sci | Top
Top.Science | Top
Top.Science.Astronomy | Top.Science
Top.Science.Astronomy.Stars | Top.Science.Astronomy
Top.Science_Fiction | Top
SELECT 7

SELECT path FROM node WHERE path <@ 'Top.Science' AND NOT path @> 'Top.Science.Astronomy.x' OR path @> 'Top.Hobbies' ORDER BY 1
----
path
Top
Top.Science.Astronomy.Stars
SELECT 2

SELECT q, array_agg(path ORDER BY path) FROM unnest(ARRAY['*.Astronomy.*', '*.!Sci*.*{1}', '*.astro%@*', 'Top.Sci|Hobbies.*{,1}', 'Top.!Hobbies{2,}', '*{1}']) q JOIN node ON path ~ q::lquery GROUP BY q ORDER BY q
----
q | array_agg
*.!Sci*.*{1} | {Top.Hobbies.Amateurs_Astronomy,Top.Sci,Top.Science,Top.Science.Astronomy.Stars,Top.Science_Fiction}
*.Astronomy.* | {Top.Science.Astronomy,Top.Science.Astronomy.Stars}
*.astro%@* | {Top.Hobbies.Amateurs_Astronomy,Top.Science.Astronomy}
*{1} | {Top}
Top.!Hobbies{2,} | {Top.Science.Astronomy,Top.Science.Astronomy.Stars}
Top.Sci|Hobbies.*{,1} | {Top.Hobbies.Amateurs_Astronomy,Top.Sci}
SELECT 6

SELECT path, path @ 'astro%*@ & !Stars', path ? '{*.Sci,*.Stars}', path ~ ANY ('{Top,*.Sci}'::lquery[]), path <@ ANY ('{Top.Science}'::ltree[]) FROM node ORDER BY 1
----
path | ?column? | ?column? | ?column? | ?column?
Top | f | f | t | f
Top.Hobbies.Amateurs_Astronomy | t | f | f | f
Top.Sci | f | t | t | f
Top.Science | f | f | f | t
Top.Science.Astronomy | t | f | f | t
Top.Science.Astronomy.Stars | f | t | f | t
Top.Science_Fiction | f | f | f | f
SELECT 7

SELECT 'a'::ltree || 'b.c', 'a'::ltree || ''::text, 'x'::text || 'a'::ltree, subltree('a.b.c', 1, 2), subpath('a.b.c', 1), subpath('a.b.c', -2, 1), subpath('a.b.c', 0, -1), subpath('a.b.c', 1, 0), subpath('a.b.c', 1, 9)
----
?column? | ?column? | ?column? | subltree | subpath | subpath | subpath | subpath | subpath
a.b.c | a | x.a | b | b.c | b | a.b |  | b.c
SELECT 1

SELECT subpath('a.b', 2)
----
ERROR 22023: invalid positions

SELECT subltree('a.b', 1, 0)
----
ERROR 22023: invalid positions

SELECT index('a.b.a.b', 'a.b'), index('a.b.a.b', 'a.b', 1), index('a.b.a.b', 'b', -2), index('a.bb', 'b'), index('a', ''), index('a.b', 'a', -9)
----
index | index | index | index | index | index
0 | 2 | 3 | -1 | -1 | 0
SELECT 1

SELECT lca('a.b.c', 'a.b.d'), lca('a.b', 'a.b'), lca('a', 'b'), lca('', 'a'), lca('a.b.c', 'a.b.c.d', 'a.x.y'), lca('{a.b.c}'::ltree[]), lca('{}'::ltree[])
----
lca | lca | lca | lca | lca | lca | lca
a.b | a |  | NULL | a | a.b | NULL
SELECT 1

SELECT a @> 'a.b.c'::ltree, a <@ 'x'::ltree, 'a'::ltree @> a, a ~ '*.y', a ? '{q,a.*}', a @ 'y', a ?@> 'a.b.c', a ?<@ 'x', a ?~ '*.z', a ?@ 'b | y', a @> '{a.b}'::ltree[], a || 'c'::ltree FROM (SELECT '{a.b,x.y}'::ltree[] a) t
----
?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column? | ?column?
t | t | t | t | t | t | a.b | x.y | NULL | a.b | t | {a.b,x.y,c}
SELECT 1

SELECT '{a,NULL}'::ltree[] @> 'a'::ltree
----
ERROR 22004: array must not contain nulls

SELECT '{{a}}'::ltree[] ~ 'a'
----
ERROR 2202E: array must be one-dimensional

SELECT to_jsonb(n), path::text, path::varchar(3), format('%s', path) FROM node n WHERE path = 'Top.Sci'
----
to_jsonb | path | path | format
{"path": "Top.Sci", "parent": "Top"} | Top.Sci | Top | Top.Sci
SELECT 1

CREATE VIEW deep AS SELECT path || 'x' AS longer, nlevel(path) FROM node WHERE path ~ '*.Stars' AND path @ 'Top'
----
CREATE VIEW

-- Quorate only: PostgreSQL backtracks, and would not end.
SELECT (repeat('a.', 200) || 'a')::ltree ~ (repeat('*.a.', 100) || 'b')::lquery
----
?column?
f
SELECT 1

CREATE VIEW equal AS SELECT path = 'Top' AS top, path IN ('a', 'b') AS listed FROM node
----
CREATE VIEW

-- A dump names the schema of each function and operator.
RESET search_path
----
RESET

SELECT pg_get_viewdef('deep'), (SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'node_path_check'), format_type('tools._lquery'::regtype, NULL)
----
pg_get_viewdef | pg_get_constraintdef | format_type
 SELECT (node.path OPERATOR(tools.||) 'x'::tools.ltree) AS longer,
    tools.nlevel(node.path) AS nlevel
   FROM node
  WHERE ((node.path OPERATOR(tools.~) '*.Stars'::tools.lquery) AND (node.path OPERATOR(tools.@) 'Top'::tools.ltxtquery)); | CHECK ((path OPERATOR(tools.<@) 'Top'::tools.ltree)) | tools.lquery[]
SELECT 1

SELECT * FROM deep WHERE longer OPERATOR(tools.<@) 'Top' AND longer OPERATOR(tools.=) 'Top.Science.Astronomy.Stars.x' AND longer OPERATOR(tools.~) '*'
----
longer | nlevel
Top.Science.Astronomy.Stars.x | 4
SELECT 1

SELECT pg_get_viewdef('equal')
----
pg_get_viewdef
 SELECT (node.path OPERATOR(tools.=) 'Top'::tools.ltree) AS top,
    (node.path OPERATOR(tools.=) ANY (ARRAY['a'::tools.ltree, 'b'::tools.ltree])) AS listed
   FROM node;
SELECT 1

DROP EXTENSION ltree
----
ERROR 2BP01: cannot drop extension ltree because other objects depend on it
DETAIL: column path of table node depends on extension ltree
view equal depends on column path of table node
column parent of table node depends on extension ltree
view deep depends on extension ltree
HINT: Use DROP ... CASCADE to drop the dependent objects too.
