-- pg_dump: schemas
SELECT n.tableoid::regclass AS catalog, n.nspname, n.nspowner, n.nspacl, acldefault('n', n.nspowner) AS acldefault FROM pg_namespace n WHERE n.nspname IN ('public', 'store', 'pg_catalog') ORDER BY n.nspname
----
catalog | nspname | nspowner | nspacl | acldefault
pg_namespace | pg_catalog | 10 | {postgres=UC/postgres,=U/postgres} | {postgres=UC/postgres}
pg_namespace | public | 6171 | {pg_database_owner=UC/pg_database_owner,=U/pg_database_owner} | {pg_database_owner=UC/pg_database_owner}
pg_namespace | store | 10 | NULL | {postgres=UC/postgres}

-- pg_dump: sequences as tables
SELECT last_value, is_called FROM ticket
----
last_value | is_called
100 | f

-- A sequence that was used
SELECT nextval('ticket'), nextval('ticket')
----
nextval | nextval
100 | 105

-- Its value is the last one that was given out
SELECT last_value, log_cnt >= 0 AS log_cnt, is_called FROM public.ticket
----
last_value | log_cnt | is_called
105 | t | t

-- All sequences
SELECT * FROM pg_sequences ORDER BY sequencename
----
schemaname | sequencename | sequenceowner | data_type | start_value | min_value | max_value | increment_by | cycle | cache_size | last_value
public | maker_id_seq | postgres | integer | 1 | 1 | 2147483647 | 1 | f | 1 | NULL
public | ticket | postgres | bigint | 100 | 1 | 9223372036854775807 | 5 | f | 1 | 105
public | watch_id_seq | postgres | bigint | 1 | 1 | 9223372036854775807 | 1 | f | 1 | NULL

-- pg_dump: what depends on what
SELECT classid::regclass, refclassid::regclass, deptype, count(*) FROM pg_depend WHERE objid >= 16384 AND classid <> 'pg_trigger'::regclass AND classid <> 'pg_rewrite'::regclass
  AND objid NOT IN (SELECT oid FROM pg_class WHERE relnamespace = 99) GROUP BY 1, 2, 3 ORDER BY classid::regclass::text, refclassid::regclass::text, deptype
----
classid | refclassid | deptype | count
pg_attrdef | pg_class | a | 32
pg_attrdef | pg_class | n | 1
pg_class | pg_class | a | 3
pg_class | pg_class | i | 1
pg_class | pg_constraint | i | 5
pg_class | pg_namespace | n | 8
pg_constraint | pg_class | a | 79
pg_constraint | pg_class | n | 74
pg_type | pg_class | i | 5
pg_type | pg_type | i | 5

-- pg_dump: defaults
SELECT a.tableoid::regclass AS catalog, a.adnum, pg_catalog.pg_get_expr(adbin, adrelid) AS adsrc FROM pg_catalog.pg_attrdef a WHERE a.adrelid = 'watch'::regclass ORDER BY a.adrelid, a.adnum
----
catalog | adnum | adsrc
pg_attrdef | 4 | 0
pg_attrdef | 6 | 'automatic'::character varying
pg_attrdef | 7 | '{}'::text[]
pg_attrdef | 9 | now()
pg_attrdef | 10 | gen_random_uuid()
pg_attrdef | 12 | '2 years'::interval

-- pg_dump: row types
SELECT t.typname, t.typtype, t.typcategory, t.typrelid::regclass, t.typelem::regtype, t.typarray::regtype, t.typinput, t.typsend, t.oid::regtype FROM pg_type t WHERE t.typnamespace = 'store'::regnamespace ORDER BY t.typname
----
typname | typtype | typcategory | typrelid | typelem | typarray | typinput | typsend | oid
_shelf | b | A | - | store.shelf | - | array_in | array_send | store.shelf[]
shelf | c | C | store.shelf | - | store.shelf[] | record_in | record_send | store.shelf

-- DBeaver: tables of a schema
SELECT c.relname, c.relkind, c.relnatts, c.relchecks, c.relhasindex, c.reltype <> 0 AS typed, d.description, pg_catalog.pg_get_expr(c.relpartbound, c.oid) AS partition_expr, pg_catalog.pg_get_partkeydef(c.oid) AS partition_key
FROM pg_catalog.pg_class c LEFT OUTER JOIN pg_catalog.pg_description d ON d.objoid = c.oid AND d.objsubid = 0 AND d.classoid = 'pg_class'::regclass
WHERE c.relnamespace = 'public'::regnamespace AND c.relkind NOT IN ('i', 'I', 'c') ORDER BY c.relname
----
relname | relkind | relnatts | relchecks | relhasindex | typed | description | partition_expr | partition_key
maker | r | 6 | 0 | t | t | NULL | NULL | NULL
maker_id_seq | S | 3 | 0 | f | f | NULL | NULL | NULL
note | r | 4 | 0 | f | t | NULL | NULL | NULL
rule | r | 40 | 50 | f | t | NULL | NULL | NULL
ticket | S | 3 | 0 | f | f | NULL | NULL | NULL
watch | r | 13 | 4 | t | t | NULL | NULL | NULL
watch_id_seq | S | 3 | 0 | f | f | NULL | NULL | NULL

-- DBeaver: columns with dropped ones
SELECT a.attname, a.attnum, a.attisdropped, a.atttypid::regtype, a.attndims FROM pg_catalog.pg_attribute a WHERE a.attrelid = 'note'::regclass AND a.attnum > 0 ORDER BY a.attnum
----
attname | attnum | attisdropped | atttypid | attndims
a | 1 | f | integer | 0
........pg.dropped.2........ | 2 | t | - | 0
c | 3 | f | text | 0
d | 4 | f | boolean | 0

-- DBeaver: constraints
SELECT c.conname, c.contype, t.relname AS tabrelname, rt.relnamespace::regnamespace AS refnamespace, c.conkey, c.confkey, pg_catalog.pg_get_constraintdef(c.oid) AS definition, c.conindid::regclass
FROM pg_catalog.pg_constraint c INNER JOIN pg_catalog.pg_class t ON t.oid = c.conrelid LEFT OUTER JOIN pg_catalog.pg_class rt ON rt.oid = c.confrelid WHERE c.connamespace IN ('public'::regnamespace, 'store'::regnamespace) ORDER BY c.conname
----
conname | contype | tabrelname | refnamespace | conkey | confkey | definition | conindid
dear_is_sold | c | watch | NULL | {4,9} | NULL | CHECK (((price < (1000)::numeric) OR (sold_at IS NOT NULL))) | -
k01 | c | rule | NULL | {1} | NULL | CHECK (((i > 0) AND (i < 10))) | -
k02 | c | rule | NULL | {1,2} | NULL | CHECK (((i > 0) AND ((i < 10) OR (s = 3)))) | -
k03 | c | rule | NULL | {1} | NULL | CHECK ((NOT (i = 5))) | -
k04 | c | rule | NULL | {7} | NULL | CHECK ((((v)::text = 'a'::text) OR ((v)::text ~~ 'b%'::text))) | -
k05 | c | rule | NULL | {6} | NULL | CHECK ((length(t) > 3)) | -
k06 | c | rule | NULL | {7} | NULL | CHECK ((length((v)::text) > 3)) | -
k07 | c | rule | NULL | {6} | NULL | CHECK ((t = ANY (ARRAY['a'::text, 'b'::text]))) | -
k08 | c | rule | NULL | {7} | NULL | CHECK (((v)::text <> ALL ((ARRAY['a'::character varying, 'b'::character varying])::text[]))) | -
k09 | c | rule | NULL | {1} | NULL | CHECK ((i = ANY (ARRAY[1, 2, 3]))) | -
k10 | c | rule | NULL | {3} | NULL | CHECK ((l = ANY (ARRAY[(1)::bigint, (2)::bigint]))) | -
k11 | c | rule | NULL | {1} | NULL | CHECK ((i = 1)) | -
k12 | c | rule | NULL | {4,1} | NULL | CHECK ((((n * (2)::numeric) + (1)::numeric) > (i)::numeric)) | -
k13 | c | rule | NULL | {4} | NULL | CHECK ((((n + (1)::numeric) * (2)::numeric) > (0)::numeric)) | -
k14 | c | rule | NULL | {1} | NULL | CHECK ((((i + 1) + 2) = 3)) | -
k15 | c | rule | NULL | {1,2} | NULL | CHECK (((i - (s - 2)) = 3)) | -
k16 | c | rule | NULL | {1,6} | NULL | CHECK (
CASE
    WHEN (i > 0) THEN (t = 'x'::text)
    ELSE true
END) | -
k17 | c | rule | NULL | {1} | NULL | CHECK ((
CASE i
    WHEN 1 THEN 'a'::text
    WHEN 2 THEN 'b'::text
    ELSE NULL::text
END IS NOT NULL)) | -
k18 | c | rule | NULL | {6,7} | NULL | CHECK ((COALESCE(t, (v)::text, 'z'::text) <> ''::text)) | -
k19 | c | rule | NULL | {9,10} | NULL | CHECK (((d > '2020-01-01'::date) AND (ts <= '2021-01-01 10:00:00'::timestamp without time zone))) | -
k20 | c | rule | NULL | {12} | NULL | CHECK ((iv < '1 day'::interval)) | -
k21 | c | rule | NULL | {13} | NULL | CHECK (((b IS TRUE) OR (b IS NOT NULL))) | -
k22 | c | rule | NULL | {14} | NULL | CHECK ((a[1] = 3)) | -
k23 | c | rule | NULL | {15} | NULL | CHECK (('x'::text = ANY (ta))) | -
k24 | c | rule | NULL | {16} | NULL | CHECK (((j ->> 'a'::text) = 'b'::text)) | -
k25 | c | rule | NULL | {16} | NULL | CHECK (((((j -> 'a'::text) ->> 'b'::text))::integer > 1)) | -
k26 | c | rule | NULL | {16} | NULL | CHECK ((j @> '{"a": 1}'::jsonb)) | -
k27 | c | rule | NULL | {5} | NULL | CHECK (((f > (0)::double precision) AND (f < (1.5)::double precision))) | -
k28 | c | rule | NULL | {2} | NULL | CHECK ((s > 0)) | -
k29 | c | rule | NULL | {3,1} | NULL | CHECK ((l > i)) | -
k30 | c | rule | NULL | {6} | NULL | CHECK (((t ~ '^a'::text) AND (t !~* 'b'::text))) | -
k31 | c | rule | NULL | {1} | NULL | CHECK ((i IS DISTINCT FROM 3)) | -
k32 | c | rule | NULL | {8} | NULL | CHECK ((c = 'abc'::bpchar)) | -
k33 | c | rule | NULL | {18} | NULL | CHECK ((("Odd" > 1) AND ("Odd" < 9))) | -
k34 | c | rule | NULL | {9} | NULL | CHECK ((EXTRACT(year FROM d) > (2000)::numeric)) | -
k35 | c | rule | NULL | {1,6} | NULL | CHECK (((i)::text = t)) | -
k36 | c | rule | NULL | {6} | NULL | CHECK ((((t)::character varying(3))::text = 'a'::text)) | -
k37 | c | rule | NULL | {1} | NULL | CHECK (((i < 3) OR (i > 4))) | -
k38 | c | rule | NULL | {1} | NULL | CHECK (((- i) < 3)) | -
k39 | c | rule | NULL | {6,7,1} | NULL | CHECK (((t || 'x'::text) = ((v)::text || i))) | -
k40 | c | rule | NULL | {17} | NULL | CHECK ((u <> '00000000-0000-0000-0000-000000000000'::uuid)) | -
k41 | c | rule | NULL | {4} | NULL | CHECK ((round(n, 1) = trunc(n))) | -
k42 | c | rule | NULL | {6} | NULL | CHECK (((SUBSTRING(t FROM 1 FOR 2) = 'ab'::text) AND (TRIM(BOTH FROM t) = t) AND (POSITION(('a'::text) IN (t)) > 0))) | -
k43 | c | rule | NULL | {13} | NULL | CHECK (b) | -
k44 | c | rule | NULL | {13} | NULL | CHECK ((b AND (NOT b))) | -
k45 | c | rule | NULL | {4} | NULL | CHECK ((n > '-1.5'::numeric)) | -
k46 | c | rule | NULL | {11,10} | NULL | CHECK (((tz AT TIME ZONE 'UTC'::text) > ts)) | -
k47 | c | rule | NULL | {7} | NULL | CHECK ((lower((v)::text) = (v)::text)) | -
k48 | c | rule | NULL | {10,12,9} | NULL | CHECK ((((ts + iv) > ts) AND ((d + 1) > d) AND ((d - d) > 3))) | -
k49 | c | rule | NULL | {1,2} | NULL | CHECK (((GREATEST(i, 2) > LEAST((s)::integer, 3)) AND (NULLIF(i, 0) > 0))) | -
k50 | c | rule | NULL | {6,1} | NULL | CHECK ((((t = 'a'::text) AND (i > 1)) OR ((t = 'b'::text) AND (i > 2)))) | -
maker_name_key | u | maker | NULL | {2} | NULL | UNIQUE (name) | maker_name_key
maker_pkey | p | maker | NULL | {1} | NULL | PRIMARY KEY (id) | maker_pkey
shelf_pkey | p | shelf | NULL | {2,1} | NULL | PRIMARY KEY (place, watch_id) | store.shelf_pkey
shelf_watch_id_fkey | f | shelf | public | {1} | {1} | FOREIGN KEY (watch_id) REFERENCES watch(id) | watch_pkey
watch_diameter_check | c | watch | NULL | {5} | NULL | CHECK (((diameter >= 20) AND (diameter <= 60))) | -
watch_maker_id_fkey | f | watch | public | {2} | {1} | FOREIGN KEY (maker_id) REFERENCES maker(id) ON UPDATE RESTRICT ON DELETE CASCADE | maker_pkey
watch_maker_id_reference_key | u | watch | NULL | {2,3} | NULL | UNIQUE (maker_id, reference) | watch_maker_id_reference_key
watch_movement_check | c | watch | NULL | {6} | NULL | CHECK (((movement)::text = ANY ((ARRAY['automatic'::character varying, 'manual'::character varying, 'quartz'::character varying])::text[]))) | -
watch_pkey | p | watch | NULL | {1} | NULL | PRIMARY KEY (id) | watch_pkey
watch_price_check | c | watch | NULL | {4} | NULL | CHECK ((price >= (0)::numeric)) | -

-- pgAdmin: the functions behind a type
SELECT typname, typinput, typoutput, typreceive, typsend, typmodin, typmodout, typanalyze, typsubscript, typlen, typbyval, typalign, typstorage, typcollation FROM pg_type
WHERE typname IN ('int4', 'text', 'varchar', 'numeric', 'timestamptz', '_text', 'jsonb', 'name', 'oidvector', 'interval') ORDER BY typname
----
typname | typinput | typoutput | typreceive | typsend | typmodin | typmodout | typanalyze | typsubscript | typlen | typbyval | typalign | typstorage | typcollation
_text | array_in | array_out | array_recv | array_send | - | - | array_typanalyze | array_subscript_handler | -1 | f | i | x | 100
int4 | int4in | int4out | int4recv | int4send | - | - | - | - | 4 | t | i | p | 0
interval | interval_in | interval_out | interval_recv | interval_send | intervaltypmodin | intervaltypmodout | - | - | 16 | f | d | p | 0
jsonb | jsonb_in | jsonb_out | jsonb_recv | jsonb_send | - | - | - | jsonb_subscript_handler | -1 | f | i | x | 0
name | namein | nameout | namerecv | namesend | - | - | - | raw_array_subscript_handler | 64 | f | c | p | 950
numeric | numeric_in | numeric_out | numeric_recv | numeric_send | numerictypmodin | numerictypmodout | - | - | -1 | f | i | m | 0
oidvector | oidvectorin | oidvectorout | oidvectorrecv | oidvectorsend | - | - | - | array_subscript_handler | -1 | f | i | p | 0
text | textin | textout | textrecv | textsend | - | - | - | - | -1 | f | i | x | 100
timestamptz | timestamptz_in | timestamptz_out | timestamptz_recv | timestamptz_send | timestamptztypmodin | timestamptztypmodout | - | - | 8 | t | d | p | 0
varchar | varcharin | varcharout | varcharrecv | varcharsend | varchartypmodin | varchartypmodout | - | - | -1 | f | i | x | 100

-- Operator classes of indexes
SELECT c.relname, i.indkey, i.indoption, i.indcollation, i.indclass, (SELECT array_agg(o.opcname) FROM pg_opclass o WHERE o.oid = ANY (i.indclass)) AS classes FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid WHERE i.indrelid = 'watch'::regclass ORDER BY 1
----
relname | indkey | indoption | indcollation | indclass | classes
watch_maker_id_reference_key | 2 3 | 0 0 | 0 100 | 1978 3126 | {int4_ops,text_ops}
watch_pkey | 1 | 0 | 0 | 3124 | {int8_ops}
watch_price | 4 3 | 3 0 | 0 100 | 3125 3126 | {numeric_ops,text_ops}

-- information_schema: constraints
SELECT table_name, constraint_type, is_deferrable, initially_deferred, enforced, nulls_distinct, CASE WHEN constraint_name LIKE '%not_null' THEN 'not null' ELSE constraint_name END AS name FROM information_schema.table_constraints WHERE constraint_schema IN ('public', 'store') ORDER BY 1, 2, constraint_name LIKE '%not_null', 7
----
table_name | constraint_type | is_deferrable | initially_deferred | enforced | nulls_distinct | name
maker | CHECK | NO | NO | YES | NULL | not null
maker | CHECK | NO | NO | YES | NULL | not null
maker | CHECK | NO | NO | YES | NULL | not null
maker | PRIMARY KEY | NO | NO | YES | NULL | maker_pkey
maker | UNIQUE | NO | NO | YES | YES | maker_name_key
rule | CHECK | NO | NO | YES | NULL | k01
rule | CHECK | NO | NO | YES | NULL | k02
rule | CHECK | NO | NO | YES | NULL | k03
rule | CHECK | NO | NO | YES | NULL | k04
rule | CHECK | NO | NO | YES | NULL | k05
rule | CHECK | NO | NO | YES | NULL | k06
rule | CHECK | NO | NO | YES | NULL | k07
rule | CHECK | NO | NO | YES | NULL | k08
rule | CHECK | NO | NO | YES | NULL | k09
rule | CHECK | NO | NO | YES | NULL | k10
rule | CHECK | NO | NO | YES | NULL | k11
rule | CHECK | NO | NO | YES | NULL | k12
rule | CHECK | NO | NO | YES | NULL | k13
rule | CHECK | NO | NO | YES | NULL | k14
rule | CHECK | NO | NO | YES | NULL | k15
rule | CHECK | NO | NO | YES | NULL | k16
rule | CHECK | NO | NO | YES | NULL | k17
rule | CHECK | NO | NO | YES | NULL | k18
rule | CHECK | NO | NO | YES | NULL | k19
rule | CHECK | NO | NO | YES | NULL | k20
rule | CHECK | NO | NO | YES | NULL | k21
rule | CHECK | NO | NO | YES | NULL | k22
rule | CHECK | NO | NO | YES | NULL | k23
rule | CHECK | NO | NO | YES | NULL | k24
rule | CHECK | NO | NO | YES | NULL | k25
rule | CHECK | NO | NO | YES | NULL | k26
rule | CHECK | NO | NO | YES | NULL | k27
rule | CHECK | NO | NO | YES | NULL | k28
rule | CHECK | NO | NO | YES | NULL | k29
rule | CHECK | NO | NO | YES | NULL | k30
rule | CHECK | NO | NO | YES | NULL | k31
rule | CHECK | NO | NO | YES | NULL | k32
rule | CHECK | NO | NO | YES | NULL | k33
rule | CHECK | NO | NO | YES | NULL | k34
rule | CHECK | NO | NO | YES | NULL | k35
rule | CHECK | NO | NO | YES | NULL | k36
rule | CHECK | NO | NO | YES | NULL | k37
rule | CHECK | NO | NO | YES | NULL | k38
rule | CHECK | NO | NO | YES | NULL | k39
rule | CHECK | NO | NO | YES | NULL | k40
rule | CHECK | NO | NO | YES | NULL | k41
rule | CHECK | NO | NO | YES | NULL | k42
rule | CHECK | NO | NO | YES | NULL | k43
rule | CHECK | NO | NO | YES | NULL | k44
rule | CHECK | NO | NO | YES | NULL | k45
rule | CHECK | NO | NO | YES | NULL | k46
rule | CHECK | NO | NO | YES | NULL | k47
rule | CHECK | NO | NO | YES | NULL | k48
rule | CHECK | NO | NO | YES | NULL | k49
rule | CHECK | NO | NO | YES | NULL | k50
shelf | CHECK | NO | NO | YES | NULL | not null
shelf | CHECK | NO | NO | YES | NULL | not null
shelf | FOREIGN KEY | NO | NO | YES | NULL | shelf_watch_id_fkey
shelf | PRIMARY KEY | NO | NO | YES | NULL | shelf_pkey
watch | CHECK | NO | NO | YES | NULL | dear_is_sold
watch | CHECK | NO | NO | YES | NULL | watch_diameter_check
watch | CHECK | NO | NO | YES | NULL | watch_movement_check
watch | CHECK | NO | NO | YES | NULL | watch_price_check
watch | CHECK | NO | NO | YES | NULL | not null
watch | CHECK | NO | NO | YES | NULL | not null
watch | CHECK | NO | NO | YES | NULL | not null
watch | FOREIGN KEY | NO | NO | YES | NULL | watch_maker_id_fkey
watch | PRIMARY KEY | NO | NO | YES | NULL | watch_pkey
watch | UNIQUE | NO | NO | YES | YES | watch_maker_id_reference_key

-- information_schema: checks
SELECT constraint_name, check_clause FROM information_schema.check_constraints WHERE constraint_schema = 'public' AND constraint_name NOT LIKE '%not_null' ORDER BY 1
----
constraint_name | check_clause
dear_is_sold | (((price < (1000)::numeric) OR (sold_at IS NOT NULL)))
k01 | (((i > 0) AND (i < 10)))
k02 | (((i > 0) AND ((i < 10) OR (s = 3))))
k03 | ((NOT (i = 5)))
k04 | ((((v)::text = 'a'::text) OR ((v)::text ~~ 'b%'::text)))
k05 | ((length(t) > 3))
k06 | ((length((v)::text) > 3))
k07 | ((t = ANY (ARRAY['a'::text, 'b'::text])))
k08 | (((v)::text <> ALL ((ARRAY['a'::character varying, 'b'::character varying])::text[])))
k09 | ((i = ANY (ARRAY[1, 2, 3])))
k10 | ((l = ANY (ARRAY[(1)::bigint, (2)::bigint])))
k11 | ((i = 1))
k12 | ((((n * (2)::numeric) + (1)::numeric) > (i)::numeric))
k13 | ((((n + (1)::numeric) * (2)::numeric) > (0)::numeric))
k14 | ((((i + 1) + 2) = 3))
k15 | (((i - (s - 2)) = 3))
k16 | (
CASE
    WHEN (i > 0) THEN (t = 'x'::text)
    ELSE true
END)
k17 | ((
CASE i
    WHEN 1 THEN 'a'::text
    WHEN 2 THEN 'b'::text
    ELSE NULL::text
END IS NOT NULL))
k18 | ((COALESCE(t, (v)::text, 'z'::text) <> ''::text))
k19 | (((d > '2020-01-01'::date) AND (ts <= '2021-01-01 10:00:00'::timestamp without time zone)))
k20 | ((iv < '1 day'::interval))
k21 | (((b IS TRUE) OR (b IS NOT NULL)))
k22 | ((a[1] = 3))
k23 | (('x'::text = ANY (ta)))
k24 | (((j ->> 'a'::text) = 'b'::text))
k25 | (((((j -> 'a'::text) ->> 'b'::text))::integer > 1))
k26 | ((j @> '{"a": 1}'::jsonb))
k27 | (((f > (0)::double precision) AND (f < (1.5)::double precision)))
k28 | ((s > 0))
k29 | ((l > i))
k30 | (((t ~ '^a'::text) AND (t !~* 'b'::text)))
k31 | ((i IS DISTINCT FROM 3))
k32 | ((c = 'abc'::bpchar))
k33 | ((("Odd" > 1) AND ("Odd" < 9)))
k34 | ((EXTRACT(year FROM d) > (2000)::numeric))
k35 | (((i)::text = t))
k36 | ((((t)::character varying(3))::text = 'a'::text))
k37 | (((i < 3) OR (i > 4)))
k38 | (((- i) < 3))
k39 | (((t || 'x'::text) = ((v)::text || i)))
k40 | ((u <> '00000000-0000-0000-0000-000000000000'::uuid))
k41 | ((round(n, 1) = trunc(n)))
k42 | (((SUBSTRING(t FROM 1 FOR 2) = 'ab'::text) AND (TRIM(BOTH FROM t) = t) AND (POSITION(('a'::text) IN (t)) > 0)))
k43 | (b)
k44 | ((b AND (NOT b)))
k45 | ((n > '-1.5'::numeric))
k46 | (((tz AT TIME ZONE 'UTC'::text) > ts))
k47 | ((lower((v)::text) = (v)::text))
k48 | ((((ts + iv) > ts) AND ((d + 1) > d) AND ((d - d) > 3)))
k49 | (((GREATEST(i, 2) > LEAST((s)::integer, 3)) AND (NULLIF(i, 0) > 0)))
k50 | ((((t = 'a'::text) AND (i > 1)) OR ((t = 'b'::text) AND (i > 2))))
watch_diameter_check | (((diameter >= 20) AND (diameter <= 60)))
watch_movement_check | (((movement)::text = ANY ((ARRAY['automatic'::character varying, 'manual'::character varying, 'quartz'::character varying])::text[])))
watch_price_check | ((price >= (0)::numeric))

-- information_schema: keys
SELECT constraint_name, table_name, column_name, ordinal_position, position_in_unique_constraint FROM information_schema.key_column_usage WHERE constraint_schema IN ('public', 'store') ORDER BY 1, 4
----
constraint_name | table_name | column_name | ordinal_position | position_in_unique_constraint
maker_name_key | maker | name | 1 | NULL
maker_pkey | maker | id | 1 | NULL
shelf_pkey | shelf | place | 1 | NULL
shelf_pkey | shelf | watch_id | 2 | NULL
shelf_watch_id_fkey | shelf | watch_id | 1 | 1
watch_maker_id_fkey | watch | maker_id | 1 | 1
watch_maker_id_reference_key | watch | maker_id | 1 | NULL
watch_maker_id_reference_key | watch | reference | 2 | NULL
watch_pkey | watch | id | 1 | NULL

-- information_schema: referenced columns
SELECT constraint_name, table_name, column_name FROM information_schema.constraint_column_usage WHERE constraint_schema IN ('public', 'store') ORDER BY 1, 2, 3
----
constraint_name | table_name | column_name
dear_is_sold | watch | price
dear_is_sold | watch | sold_at
k01 | rule | i
k02 | rule | i
k02 | rule | s
k03 | rule | i
k04 | rule | v
k05 | rule | t
k06 | rule | v
k07 | rule | t
k08 | rule | v
k09 | rule | i
k10 | rule | l
k11 | rule | i
k12 | rule | i
k12 | rule | n
k13 | rule | n
k14 | rule | i
k15 | rule | i
k15 | rule | s
k16 | rule | i
k16 | rule | t
k17 | rule | i
k18 | rule | t
k18 | rule | v
k19 | rule | d
k19 | rule | ts
k20 | rule | iv
k21 | rule | b
k22 | rule | a
k23 | rule | ta
k24 | rule | j
k25 | rule | j
k26 | rule | j
k27 | rule | f
k28 | rule | s
k29 | rule | i
k29 | rule | l
k30 | rule | t
k31 | rule | i
k32 | rule | c
k33 | rule | Odd
k34 | rule | d
k35 | rule | i
k35 | rule | t
k36 | rule | t
k37 | rule | i
k38 | rule | i
k39 | rule | i
k39 | rule | t
k39 | rule | v
k40 | rule | u
k41 | rule | n
k42 | rule | t
k43 | rule | b
k44 | rule | b
k45 | rule | n
k46 | rule | ts
k46 | rule | tz
k47 | rule | v
k48 | rule | d
k48 | rule | iv
k48 | rule | ts
k49 | rule | i
k49 | rule | s
k50 | rule | i
k50 | rule | t
maker_name_key | maker | name
maker_pkey | maker | id
shelf_pkey | shelf | place
shelf_pkey | shelf | watch_id
shelf_watch_id_fkey | watch | id
watch_diameter_check | watch | diameter
watch_maker_id_fkey | maker | id
watch_maker_id_reference_key | watch | maker_id
watch_maker_id_reference_key | watch | reference
watch_movement_check | watch | movement
watch_pkey | watch | id
watch_price_check | watch | price

-- information_schema: foreign keys
SELECT constraint_name, unique_constraint_schema, unique_constraint_name, match_option, update_rule, delete_rule FROM information_schema.referential_constraints ORDER BY 1
----
constraint_name | unique_constraint_schema | unique_constraint_name | match_option | update_rule | delete_rule
shelf_watch_id_fkey | public | watch_pkey | NONE | NO ACTION | NO ACTION
watch_maker_id_fkey | public | maker_pkey | NONE | RESTRICT | CASCADE

-- information_schema: every column of a column
SELECT * FROM information_schema.columns WHERE table_schema = 'public' AND table_name IN ('watch', 'note') ORDER BY table_name, ordinal_position
----
table_catalog | table_schema | table_name | column_name | ordinal_position | column_default | is_nullable | data_type | character_maximum_length | character_octet_length | numeric_precision | numeric_precision_radix | numeric_scale | datetime_precision | interval_type | interval_precision | character_set_catalog | character_set_schema | character_set_name | collation_catalog | collation_schema | collation_name | domain_catalog | domain_schema | domain_name | udt_catalog | udt_schema | udt_name | scope_catalog | scope_schema | scope_name | maximum_cardinality | dtd_identifier | is_self_referencing | is_identity | identity_generation | identity_start | identity_increment | identity_maximum | identity_minimum | identity_cycle | is_generated | generation_expression | is_updatable
postgres | public | note | a | 1 | NULL | YES | integer | NULL | NULL | 32 | 2 | 0 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | int4 | NULL | NULL | NULL | NULL | 1 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | note | c | 3 | NULL | YES | text | NULL | oid | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | text | NULL | NULL | NULL | NULL | 3 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | note | d | 4 | NULL | YES | boolean | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | bool | NULL | NULL | NULL | NULL | 4 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | id | 1 | NULL | NO | bigint | NULL | NULL | 64 | 2 | 0 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | int8 | NULL | NULL | NULL | NULL | 1 | NO | YES | BY DEFAULT | 1 | 1 | 9223372036854775807 | 1 | NO | NEVER | NULL | YES
postgres | public | watch | maker_id | 2 | NULL | NO | integer | NULL | NULL | 32 | 2 | 0 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | int4 | NULL | NULL | NULL | NULL | 2 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | reference | 3 | NULL | NO | text | NULL | oid | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | text | NULL | NULL | NULL | NULL | 3 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | price | 4 | 0 | YES | numeric | NULL | NULL | 10 | 10 | 2 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | numeric | NULL | NULL | NULL | NULL | 4 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | diameter | 5 | NULL | YES | smallint | NULL | NULL | 16 | 2 | 0 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | int2 | NULL | NULL | NULL | NULL | 5 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | movement | 6 | 'automatic'::character varying | YES | character varying | 12 | 48 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | varchar | NULL | NULL | NULL | NULL | 6 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | functions | 7 | '{}'::text[] | YES | ARRAY | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | _text | NULL | NULL | NULL | NULL | 7 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | details | 8 | NULL | YES | jsonb | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | jsonb | NULL | NULL | NULL | NULL | 8 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | sold_at | 9 | now() | YES | timestamp with time zone | NULL | NULL | NULL | NULL | NULL | 6 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | timestamptz | NULL | NULL | NULL | NULL | 9 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | serialNo | 10 | gen_random_uuid() | YES | uuid | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | uuid | NULL | NULL | NULL | NULL | 10 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | image | 11 | NULL | YES | bytea | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | bytea | NULL | NULL | NULL | NULL | 11 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | warranty | 12 | '2 years'::interval | YES | interval | NULL | NULL | NULL | NULL | NULL | 6 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | interval | NULL | NULL | NULL | NULL | 12 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES
postgres | public | watch | opens | 13 | NULL | YES | time without time zone | NULL | NULL | NULL | NULL | NULL | 6 | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | postgres | pg_catalog | time | NULL | NULL | NULL | NULL | 13 | NO | NO | NULL | NULL | NULL | NULL | NULL | NO | NEVER | NULL | YES

-- Names of all kinds there and back
SELECT 'watch'::regclass, 'store.shelf'::regclass, 'now'::regproc, 'array_in'::regproc::oid, 750::regproc, 'int4'::regtype, 'maker'::regtype, 'maker[]'::regtype, 'store'::regnamespace, 'postgres'::regrole, to_regclass('nothing'), to_regtype('nothing'), to_regproc('nothing')
----
regclass | regclass | regproc | oid | regproc | regtype | regtype | regtype | regnamespace | regrole | to_regclass | to_regtype | to_regproc
watch | store.shelf | now | 750 | array_in | integer | maker | maker[] | store | postgres | NULL | NULL | NULL

-- Types by their numbers
SELECT format_type(1043, 14), format_type(1043, NULL), format_type(1042, -1), format_type(1042, NULL), format_type(1042, 7), format_type(1700, 655366), format_type(1231, 655366), format_type(1184, 3), format_type(0, NULL), format_type(2275, NULL), format_type(2283, -1), format_type(99999, NULL)
----
format_type | format_type | format_type | format_type | format_type | format_type | format_type | format_type | format_type | format_type | format_type | format_type
character varying(10) | character varying | bpchar | character | character(3) | numeric(10,2) | numeric(10,2)[] | timestamp(3) with time zone | - | cstring | anyelement | ???

-- Keys as arrays
SELECT (information_schema._pg_expandarray(ARRAY[7, 8])).n, (information_schema._pg_expandarray(ARRAY[7, 8])).x
----
n | x
1 | 7
2 | 8

-- Sequences of columns
SELECT pg_get_serial_sequence('maker', 'id'), pg_get_serial_sequence('public.watch', 'id'), pg_get_serial_sequence('watch', 'price')
----
pg_get_serial_sequence | pg_get_serial_sequence | pg_get_serial_sequence
public.maker_id_seq | public.watch_id_seq | NULL

-- Indexes and tables as views
SELECT * FROM pg_indexes WHERE schemaname IN ('public', 'store') ORDER BY indexname
----
schemaname | tablename | indexname | tablespace | indexdef
public | maker | maker_name_key | NULL | CREATE UNIQUE INDEX maker_name_key ON public.maker USING btree (name)
public | maker | maker_pkey | NULL | CREATE UNIQUE INDEX maker_pkey ON public.maker USING btree (id)
store | shelf | shelf_pkey | NULL | CREATE UNIQUE INDEX shelf_pkey ON store.shelf USING btree (place, watch_id)
public | watch | watch_maker_id_reference_key | NULL | CREATE UNIQUE INDEX watch_maker_id_reference_key ON public.watch USING btree (maker_id, reference)
public | watch | watch_pkey | NULL | CREATE UNIQUE INDEX watch_pkey ON public.watch USING btree (id)
public | watch | watch_price | NULL | CREATE INDEX watch_price ON public.watch USING btree (price DESC, reference)

-- Tables as a view
SELECT schemaname, tablename, tableowner, tablespace, hasindexes, hasrules, hastriggers, rowsecurity FROM pg_tables WHERE schemaname IN ('public', 'store') ORDER BY 2
----
schemaname | tablename | tableowner | tablespace | hasindexes | hasrules | hastriggers | rowsecurity
public | maker | postgres | NULL | t | f | t | f
public | note | postgres | NULL | f | f | f | f
public | rule | postgres | NULL | f | f | f | f
store | shelf | postgres | NULL | t | f | t | f
public | watch | postgres | NULL | t | f | t | f

-- pg_dump: types that are arrays by their names
SELECT typname, typname[0] = '_' AND typelem != 0 AND (SELECT typarray FROM pg_type te WHERE oid = pg_type.typelem) = oid AS isarray FROM pg_type WHERE typname IN ('_int4', 'int4', 'name', '_watch') ORDER BY 1
----
typname | isarray
_int4 | t
_watch | t
int4 | f
name | f
