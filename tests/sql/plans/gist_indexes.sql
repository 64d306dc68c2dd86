-- USING gist, spgist and bloom. PostgreSQL's answers show that no search misses a row.

CREATE EXTENSION btree_gist; CREATE EXTENSION ltree; CREATE EXTENSION hstore
----
CREATE EXTENSION
CREATE EXTENSION
CREATE EXTENSION

CREATE TABLE t (id int PRIMARY KEY, room int, r int4range, n numrange, m datemultirange, net cidr, p ltree, ps ltree[], h hstore);
INSERT INTO t SELECT g, g % 3, int4range(g * 37 % 500 - 250, g * 37 % 500 - 250 + (2 ^ (g % 13))::int - 1),
  numrange(nullif(g % 50, 7) / 4.0 - 5, nullif(g % 50, 9) / 4.0 - 5 + g % 4, '(]'),
  datemultirange(daterange(date '2024-01-01' + g, date '2024-01-01' + g + g % 5), daterange(date '2024-03-01' + g, date '2024-03-01' + g + g % 2)),
  set_masklen(CASE WHEN g % 4 = 0 THEN cidr '2001::' + g ELSE cidr '10.0.0.0' + g * 1021 END::cidr, CASE WHEN g % 4 = 0 THEN 128 ELSE 32 END - g % 23),
  subpath(('a.' || g % 3 || '.' || repeat('x', 250) || '.' || g % 5 || '.' || g % 2)::ltree, 0, 1 + g % 5),
  ARRAY['a.' || g % 7, 'b.' || g % 11]::ltree[], hstore('k' || g % 5, nullif(g % 3, 0)::text) || hstore('j' || g % 2, '')
FROM generate_series(1, 300) g;
CREATE INDEX ON t USING gist (room, r) INCLUDE (n); CREATE INDEX ON t USING spgist (n); CREATE INDEX ON t USING gist (m);
CREATE INDEX ON t USING gist (net inet_ops); CREATE INDEX ON t USING gist (p); CREATE INDEX ON t USING gist (ps); CREATE INDEX ON t USING gin (h);
UPDATE t SET r = int4range(lower(r), upper(r) + 1), room = 1 WHERE id % 10 = 0
----
CREATE TABLE
INSERT 0 300
CREATE INDEX
CREATE INDEX
CREATE INDEX
CREATE INDEX
CREATE INDEX
CREATE INDEX
CREATE INDEX
UPDATE 30

SELECT $$r && '[15,17)'$$ AS test, count(*), sum(id) FROM t WHERE r && '[15,17)'
UNION ALL SELECT $$r @> 16$$ AS test, count(*), sum(id) FROM t WHERE r @> 16
UNION ALL SELECT $$r @> '[0,256)'::int4range$$ AS test, count(*), sum(id) FROM t WHERE r @> '[0,256)'::int4range
UNION ALL SELECT $$r @> 'empty'::int4range$$ AS test, count(*), sum(id) FROM t WHERE r @> 'empty'::int4range
UNION ALL SELECT $$r <@ '[-16,240)'$$ AS test, count(*), sum(id) FROM t WHERE r <@ '[-16,240)'
UNION ALL SELECT $$r = 'empty'$$ AS test, count(*), sum(id) FROM t WHERE r = 'empty'
UNION ALL SELECT $$r -|- '[9,20)'$$ AS test, count(*), sum(id) FROM t WHERE r -|- '[9,20)'
UNION ALL SELECT $$r << '[0,1)'$$ AS test, count(*), sum(id) FROM t WHERE r << '[0,1)'
UNION ALL SELECT $$r &> '[200,201)'$$ AS test, count(*), sum(id) FROM t WHERE r &> '[200,201)'
UNION ALL SELECT $$room = 1 AND r && '[15,17)'$$ AS test, count(*), sum(id) FROM t WHERE room = 1 AND r && '[15,17)'
UNION ALL SELECT $$room = 1 AND r <@ '[0,9)'$$ AS test, count(*), sum(id) FROM t WHERE room = 1 AND r <@ '[0,9)'
UNION ALL SELECT $$room IN (0, 2) AND 16 <@ r$$ AS test, count(*), sum(id) FROM t WHERE room IN (0, 2) AND 16 <@ r
----
test | count | sum
r && '[15,17)' | 80 | 12501
r @> 16 | 78 | 12279
r @> '[0,256)'::int4range | 53 | 10089
r @> 'empty'::int4range | 300 | 45150
r <@ '[-16,240)' | 94 | 16176
r = 'empty' | 21 | 3198
r -|- '[9,20)' | 1 | 210
r << '[0,1)' | 63 | 7575
r &> '[200,201)' | 31 | 5142
room = 1 AND r && '[15,17)' | 36 | 5327
room = 1 AND r <@ '[0,9)' | 10 | 1735
room IN (0, 2) AND 16 <@ r | 43 | 6971
SELECT 12

SELECT $$n && '(1,1.25)'$$ AS test, count(*), sum(id) FROM t WHERE n && '(1,1.25)'
UNION ALL SELECT $$n @> 1.250$$ AS test, count(*), sum(id) FROM t WHERE n @> 1.250
UNION ALL SELECT $$n <@ '(,0]'$$ AS test, count(*), sum(id) FROM t WHERE n <@ '(,0]'
UNION ALL SELECT $$m && '[2024-03-05,2024-03-06)'::daterange$$ AS test, count(*), sum(id) FROM t WHERE m && '[2024-03-05,2024-03-06)'::daterange
UNION ALL SELECT $$m @> date '2024-02-02'$$ AS test, count(*), sum(id) FROM t WHERE m @> date '2024-02-02'
UNION ALL SELECT $$m <@ '{[2024-01-01,2024-04-01)}'::datemultirange$$ AS test, count(*), sum(id) FROM t WHERE m <@ '{[2024-01-01,2024-04-01)}'::datemultirange
----
test | count | sum
n && '(1,1.25)' | 42 | 6012
n @> 1.250 | 42 | 6012
n <@ '(,0]' | 129 | 18639
m && '[2024-03-05,2024-03-06)'::daterange | 2 | 127
m @> date '2024-02-02' | 2 | 61
m <@ '{[2024-01-01,2024-04-01)}'::datemultirange | 81 | 6495
SELECT 6

SELECT $$net && '10.1.0.0/17'$$ AS test, count(*), sum(id) FROM t WHERE net && '10.1.0.0/17'
UNION ALL SELECT $$net >>= '10.0.7.250'$$ AS test, count(*), sum(id) FROM t WHERE net >>= '10.0.7.250'
UNION ALL SELECT $$net << '10.0.0.0/14'$$ AS test, count(*), sum(id) FROM t WHERE net << '10.0.0.0/14'
UNION ALL SELECT $$net <<= '2001::/120'$$ AS test, count(*), sum(id) FROM t WHERE net <<= '2001::/120'
UNION ALL SELECT $$net = '10.0.0.0/10'$$ AS test, count(*), sum(id) FROM t WHERE net = '10.0.0.0/10'
----
test | count | sum
net && '10.1.0.0/17' | 67 | 8731
net >>= '10.0.7.250' | 56 | 7584
net << '10.0.0.0/14' | 151 | 19111
net <<= '2001::/120' | 24 | 2904
net = '10.0.0.0/10' | 10 | 1600
SELECT 5

SELECT $$p <@ 'a.1'$$ AS test, count(*), sum(id) FROM t WHERE p <@ 'a.1'
UNION ALL SELECT $$p @> ('a.1.' || repeat('x', 250) || '.4.0')::ltree$$ AS test, count(*), sum(id) FROM t WHERE p @> ('a.1.' || repeat('x', 250) || '.4.0')::ltree
UNION ALL SELECT $$p <@ ('a.1.' || repeat('x', 250) || '.4')::ltree$$ AS test, count(*), sum(id) FROM t WHERE p <@ ('a.1.' || repeat('x', 250) || '.4')::ltree
UNION ALL SELECT $$p ~ 'a.2.*{2}'$$ AS test, count(*), sum(id) FROM t WHERE p ~ 'a.2.*{2}'
UNION ALL SELECT $$p ~ '*.3'$$ AS test, count(*), sum(id) FROM t WHERE p ~ '*.3'
UNION ALL SELECT $$ps @> 'a.3.z'::ltree$$ AS test, count(*), sum(id) FROM t WHERE ps @> 'a.3.z'::ltree
UNION ALL SELECT $$ps <@ 'b.10'::ltree$$ AS test, count(*), sum(id) FROM t WHERE ps <@ 'b.10'::ltree
----
test | count | sum
p <@ 'a.1' | 80 | 11900
p @> ('a.1.' || repeat('x', 250) || '.4.0')::ltree | 110 | 16400
p <@ ('a.1.' || repeat('x', 250) || '.4')::ltree | 20 | 2930
p ~ 'a.2.*{2}' | 20 | 3010
p ~ '*.3' | 60 | 9030
ps @> 'a.3.z'::ltree | 43 | 6450
ps <@ 'b.10'::ltree | 27 | 4131
SELECT 7

SELECT $$h @> 'k1=>2'$$ AS test, count(*), sum(id) FROM t WHERE h @> 'k1=>2'
UNION ALL SELECT $$h @> 'k1=>NULL, j0=>""'$$ AS test, count(*), sum(id) FROM t WHERE h @> 'k1=>NULL, j0=>""'
UNION ALL SELECT $$h @> ''$$ AS test, count(*), sum(id) FROM t WHERE h @> ''
UNION ALL SELECT $$h ? 'k4'$$ AS test, count(*), sum(id) FROM t WHERE h ? 'k4'
UNION ALL SELECT $$h ?| '{k1,k2,NULL}'$$ AS test, count(*), sum(id) FROM t WHERE h ?| '{k1,k2,NULL}'
UNION ALL SELECT $$h ?& '{k1,j1}'$$ AS test, count(*), sum(id) FROM t WHERE h ?& '{k1,j1}'
----
test | count | sum
h @> 'k1=>2' | 20 | 3070
h @> 'k1=>NULL, j0=>""' | 10 | 1410
h @> '' | 300 | 45150
h ? 'k4' | 60 | 9090
h ?| '{k1,k2,NULL}' | 120 | 17880
h ?& '{k1,j1}' | 30 | 4380
SELECT 6

-- One room at one time is one search, also for each row of a join.
EXPLAIN (COSTS OFF) SELECT b.id FROM t a JOIN t b ON b.room = a.room AND b.r && a.r WHERE a.id = 5
----
QUERY PLAN
Project
  ->  Nested Loop
        ->  Index Scan using t_pkey on t a
              Index Cond: (a.id = 5)
        ->  Inverted Index Scan using t_room_r_n_idx on t b
              Index Cond: ((room = a.room) AND (r && a.r))
              Filter: ((b.room = a.room) AND range_overlaps(b.r, a.r))
EXPLAIN

EXPLAIN (COSTS OFF) SELECT id FROM t WHERE n @> 1.5 OR m @> date '2024-02-02' OR net >>= '10.0.7.250' OR p <@ 'a.1' OR ps <@ 'b.10'::ltree OR h ? 'k4'
----
QUERY PLAN
Project
  ->  Inverted Index Scan using t_h_idx, t_m_idx, t_n_idx, t_net_idx, t_p_idx, t_ps_idx on t
        Index Cond: ((n @> 1.5) OR (m @> '2024-02-02'::date) OR (net @> '10.0.7.250'::inet) OR (p <@ 'a.1'::ltree) OR (ps <@ 'b.10'::ltree) OR (h ?| 'k4'::text))
        Filter: (range_contains_elem(n, 1.5) OR range_contains_elem(m, '2024-02-02'::date) OR network_supeq(net, '10.0.7.250'::inet) OR ltree.ltree_risparent(p, 'a.1'::ltree) OR ltree._ltree_risparent(ps, 'b.10'::ltree) OR hstore.exist(h, 'k4'::text))
EXPLAIN

CREATE INDEX ON t USING bloom (room)
----
ERROR 42704: access method "bloom" does not exist
POSITION: 17
HINT: It comes with CREATE EXTENSION bloom.

CREATE EXTENSION bloom; CREATE INDEX blooming ON t USING bloom (room, id); SELECT count(*) FROM t WHERE room = 2
----
CREATE EXTENSION
CREATE INDEX
count
90
SELECT 1

SELECT amname, pg_get_indexdef(c.oid) FROM pg_class c JOIN pg_am a ON a.oid = relam JOIN pg_index ON indexrelid = c.oid
WHERE indrelid = 't'::regclass ORDER BY 2
----
amname | pg_get_indexdef
bloom | CREATE INDEX blooming ON public.t USING bloom (room, id)
gin | CREATE INDEX t_h_idx ON public.t USING gin (h)
gist | CREATE INDEX t_m_idx ON public.t USING gist (m)
spgist | CREATE INDEX t_n_idx ON public.t USING spgist (n)
gist | CREATE INDEX t_net_idx ON public.t USING gist (net inet_ops)
gist | CREATE INDEX t_p_idx ON public.t USING gist (p)
gist | CREATE INDEX t_ps_idx ON public.t USING gist (ps)
gist | CREATE INDEX t_room_r_n_idx ON public.t USING gist (room, r) INCLUDE (n)
btree | CREATE UNIQUE INDEX t_pkey ON public.t USING btree (id)
SELECT 9

CREATE INDEX ON t USING spgist (r, n)
----
ERROR 0A000: access method "spgist" does not support multicolumn indexes
HINT: Use btree.

CREATE UNIQUE INDEX ON t USING gist (r)
----
ERROR 0A000: access method "gist" does not support unique indexes
HINT: Use btree.

CREATE INDEX ON t USING gin (r)
----
ERROR 42704: data type int4range has no default operator class for access method "gin"
POSITION: 30
HINT: You must specify an operator class for the index or define a default operator class for the data type.

DROP EXTENSION bloom
----
ERROR 2BP01: cannot drop extension bloom because other objects depend on it
DETAIL: index blooming depends on extension bloom
HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- Quorate only: PostgreSQL has no CHECK TABLE.
CHECK TABLE t
----
object | subject | status | detail
postgres.public.t | rows | ok | rows: 300, indexes: 9, constraints: 0
postgres.public.t | replicas | ok | ranges: 1, replicas: 1
CHECK
