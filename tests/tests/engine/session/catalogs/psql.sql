-- \d
SELECT n.nspname, c.relname, CASE c.relkind WHEN 'r' THEN 'table' WHEN 'v' THEN 'view' WHEN 'i' THEN 'index' WHEN 'S' THEN 'sequence' END AS type, pg_catalog.pg_get_userbyid(c.relowner) AS owner
FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace LEFT JOIN pg_catalog.pg_am am ON am.oid = c.relam
WHERE c.relkind IN ('r', 'p', 'v', 'm', 'S', 'f', '') AND n.nspname <> 'pg_catalog' AND n.nspname !~ '^pg_toast' AND n.nspname <> 'information_schema'
  AND pg_catalog.pg_table_is_visible(c.oid)
ORDER BY 1, 2
----
nspname | relname | type | owner
public | maker | table | postgres
public | maker_id_seq | sequence | postgres
public | note | table | postgres
public | rule | table | postgres
public | ticket | sequence | postgres
public | watch | table | postgres
public | watch_id_seq | sequence | postgres

-- \d watch: which relation
SELECT c.oid, n.nspname, c.relname FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.relname OPERATOR(pg_catalog.~) '^(watch)$' COLLATE pg_catalog.default AND pg_catalog.pg_table_is_visible(c.oid) ORDER BY 2, 3
----
oid | nspname | relname
oid | public | watch

-- \d watch: the relation
SELECT c.relchecks, c.relkind, c.relhasindex, c.relhasrules, c.relhastriggers, c.relrowsecurity, c.relforcerowsecurity, false AS relhasoids,
  c.relispartition, '', c.reltablespace, CASE WHEN c.reloftype = 0 THEN '' ELSE c.reloftype::pg_catalog.regtype::pg_catalog.text END,
  c.relpersistence, c.relreplident, am.amname
FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_class tc ON (c.reltoastrelid = tc.oid) LEFT JOIN pg_catalog.pg_am am ON (c.relam = am.oid)
WHERE c.oid = '{watch}'
----
relchecks | relkind | relhasindex | relhasrules | relhastriggers | relrowsecurity | relforcerowsecurity | relhasoids | relispartition | ?column? | reltablespace | reloftype | relpersistence | relreplident | amname
4 | r | t | f | t | f | f | f | f |  | 0 |  | p | d | heap

-- \d+ watch: columns
SELECT a.attname, pg_catalog.format_type(a.atttypid, a.atttypmod),
  (SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid, true) FROM pg_catalog.pg_attrdef d WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum AND a.atthasdef) AS value,
  a.attnotnull,
  (SELECT c.collname FROM pg_catalog.pg_collation c, pg_catalog.pg_type t WHERE c.oid = a.attcollation AND t.oid = a.atttypid AND a.attcollation <> t.typcollation) AS attcollation,
  a.attidentity, a.attgenerated, a.attstorage, a.attcompression AS attcompression, CASE WHEN a.attstattarget = -1 THEN NULL ELSE a.attstattarget END AS attstattarget,
  pg_catalog.col_description(a.attrelid, a.attnum)
FROM pg_catalog.pg_attribute a WHERE a.attrelid = '{watch}' AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum
----
attname | format_type | value | attnotnull | attcollation | attidentity | attgenerated | attstorage | attcompression | attstattarget | col_description
id | bigint | NULL | t | NULL | d |  | p |  | NULL | NULL
maker_id | integer | NULL | t | NULL |  |  | p |  | NULL | NULL
reference | text | NULL | t | NULL |  |  | x |  | NULL | NULL
price | numeric(10,2) | 0 | f | NULL |  |  | m |  | NULL | NULL
diameter | smallint | NULL | f | NULL |  |  | p |  | NULL | NULL
movement | character varying(12) | 'automatic'::character varying | f | NULL |  |  | x |  | NULL | NULL
functions | text[] | '{}'::text[] | f | NULL |  |  | x |  | NULL | NULL
details | jsonb | NULL | f | NULL |  |  | x |  | NULL | NULL
sold_at | timestamp with time zone | now() | f | NULL |  |  | p |  | NULL | NULL
serialNo | uuid | gen_random_uuid() | f | NULL |  |  | p |  | NULL | NULL
image | bytea | NULL | f | NULL |  |  | x |  | NULL | NULL
warranty | interval | '2 years'::interval | f | NULL |  |  | p |  | NULL | NULL
opens | time without time zone | NULL | f | NULL |  |  | p |  | NULL | NULL

-- \d maker: columns
SELECT a.attname, pg_catalog.format_type(a.atttypid, a.atttypmod),
  (SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid, true) FROM pg_catalog.pg_attrdef d WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum AND a.atthasdef) AS value,
  a.attnotnull FROM pg_catalog.pg_attribute a WHERE a.attrelid = '{maker}' AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum
----
attname | format_type | value | attnotnull
id | integer | nextval('maker_id_seq'::regclass) | t
name | character varying(40) | NULL | t
founded | date | '1900-01-01'::date | f
country | character(2) | 'CH'::bpchar | f
rating | real | '-1'::integer | f
active | boolean | true | t

-- \d watch: indexes
SELECT c2.relname, i.indisprimary, i.indisunique, i.indisclustered, i.indisvalid, pg_catalog.pg_get_indexdef(i.indexrelid, 0, true),
  pg_catalog.pg_get_constraintdef(con.oid, true), contype, condeferrable, condeferred, i.indisreplident, c2.reltablespace
FROM pg_catalog.pg_class c, pg_catalog.pg_class c2, pg_catalog.pg_index i
  LEFT JOIN pg_catalog.pg_constraint con ON (conrelid = i.indrelid AND conindid = i.indexrelid AND contype IN ('p', 'u', 'x'))
WHERE c.oid = '{watch}' AND c.oid = i.indrelid AND i.indexrelid = c2.oid ORDER BY i.indisprimary DESC, c2.relname
----
relname | indisprimary | indisunique | indisclustered | indisvalid | pg_get_indexdef | pg_get_constraintdef | contype | condeferrable | condeferred | indisreplident | reltablespace
watch_pkey | t | t | f | t | CREATE UNIQUE INDEX watch_pkey ON watch USING btree (id) | PRIMARY KEY (id) | p | f | f | f | 0
watch_maker_id_reference_key | f | t | f | t | CREATE UNIQUE INDEX watch_maker_id_reference_key ON watch USING btree (maker_id, reference) | UNIQUE (maker_id, reference) | u | f | f | f | 0
watch_price | f | f | f | t | CREATE INDEX watch_price ON watch USING btree (price DESC, reference) | NULL | NULL | NULL | NULL | f | 0

-- \d watch: checks
SELECT r.conname, pg_catalog.pg_get_constraintdef(r.oid, true) FROM pg_catalog.pg_constraint r WHERE r.conrelid = '{watch}' AND r.contype = 'c' ORDER BY 1
----
conname | pg_get_constraintdef
dear_is_sold | CHECK (price < 1000::numeric OR sold_at IS NOT NULL)
watch_diameter_check | CHECK (diameter >= 20 AND diameter <= 60)
watch_movement_check | CHECK (movement::text = ANY (ARRAY['automatic'::character varying, 'manual'::character varying, 'quartz'::character varying]::text[]))
watch_price_check | CHECK (price >= 0::numeric)

-- \d watch: foreign keys
SELECT true AS sametable, conname, pg_catalog.pg_get_constraintdef(r.oid, true) AS condef, conrelid::pg_catalog.regclass AS ontable
FROM pg_catalog.pg_constraint r WHERE r.conrelid = '{watch}' AND r.contype = 'f' AND conparentid = 0 ORDER BY conname
----
sametable | conname | condef | ontable
t | watch_maker_id_fkey | FOREIGN KEY (maker_id) REFERENCES maker(id) ON UPDATE RESTRICT ON DELETE CASCADE | watch

-- \d watch: referenced by
SELECT conname, conrelid::pg_catalog.regclass AS ontable, pg_catalog.pg_get_constraintdef(oid, true) AS condef FROM pg_catalog.pg_constraint c
WHERE confrelid IN (SELECT pg_catalog.pg_partition_ancestors('{watch}') UNION ALL VALUES ('{watch}'::pg_catalog.regclass)) AND contype = 'f' AND conparentid = 0 ORDER BY conname
----
conname | ontable | condef
shelf_watch_id_fkey | store.shelf | FOREIGN KEY (watch_id) REFERENCES watch(id)

-- \d ticket
SELECT pg_catalog.format_type(seqtypid, NULL) AS type, seqstart, seqmin, seqmax, seqincrement, CASE WHEN seqcycle THEN 'yes' ELSE 'no' END AS cycles, seqcache
FROM pg_catalog.pg_sequence WHERE seqrelid = '{ticket}'
----
type | seqstart | seqmin | seqmax | seqincrement | cycles | seqcache
bigint | 100 | 1 | 9223372036854775807 | 5 | no | 1

-- \d maker_id_seq: owned by
SELECT pg_catalog.quote_ident(nspname) || '.' || pg_catalog.quote_ident(relname) || '.' || pg_catalog.quote_ident(attname) AS owner, d.deptype
FROM pg_catalog.pg_class c INNER JOIN pg_catalog.pg_depend d ON c.oid = d.refobjid INNER JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  INNER JOIN pg_catalog.pg_attribute a ON (a.attrelid = c.oid AND a.attnum = d.refobjsubid)
WHERE d.classid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.objid = '{maker_id_seq}' AND d.deptype IN ('a', 'i')
----
owner | deptype
public.maker.id | a

-- \dt+ store.*
SELECT n.nspname, c.relname, pg_catalog.pg_get_userbyid(c.relowner) AS owner, CASE c.relpersistence WHEN 'p' THEN 'permanent' END AS persistence, am.amname,
  pg_catalog.obj_description(c.oid, 'pg_class') AS description
FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace LEFT JOIN pg_catalog.pg_am am ON am.oid = c.relam
WHERE c.relkind IN ('r', 'p', 's', '') AND n.nspname OPERATOR(pg_catalog.~) '^(store)$' COLLATE pg_catalog.default ORDER BY 1, 2
----
nspname | relname | owner | persistence | amname | description
store | shelf | postgres | permanent | heap | NULL

-- \di
SELECT n.nspname, c.relname, c2.relname AS table FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = c.oid LEFT JOIN pg_catalog.pg_class c2 ON i.indrelid = c2.oid
WHERE c.relkind IN ('i', 'I', '') AND n.nspname <> 'pg_catalog' AND n.nspname !~ '^pg_toast' AND n.nspname <> 'information_schema' AND pg_catalog.pg_table_is_visible(c.oid)
ORDER BY 1, 2
----
nspname | relname | table
public | maker_name_key | maker
public | maker_pkey | maker
public | watch_maker_id_reference_key | watch
public | watch_pkey | watch
public | watch_price | watch

-- \l
SELECT d.datname, pg_catalog.pg_get_userbyid(d.datdba) AS owner, pg_catalog.pg_encoding_to_char(d.encoding) AS encoding, d.daticulocale,
  CASE d.datlocprovider WHEN 'c' THEN 'libc' WHEN 'i' THEN 'icu' END AS provider
FROM pg_catalog.pg_database d WHERE d.datname = 'postgres' ORDER BY 1
----
datname | owner | encoding | daticulocale | provider
postgres | postgres | UTF8 | NULL | libc

-- \dn+
SELECT n.nspname, pg_catalog.pg_get_userbyid(n.nspowner) AS owner, pg_catalog.array_to_string(n.nspacl, ' ') AS access, pg_catalog.obj_description(n.oid, 'pg_namespace') AS description
FROM pg_catalog.pg_namespace n WHERE n.nspname !~ '^pg_' AND n.nspname <> 'information_schema' ORDER BY 1
----
nspname | owner | access | description
public | pg_database_owner | pg_database_owner=UC/pg_database_owner =U/pg_database_owner | standard public schema
store | postgres | NULL | NULL
---- Quorate: it has a schema of its own
nspname | owner | access | description
public | pg_database_owner | pg_database_owner=UC/pg_database_owner =U/pg_database_owner | standard public schema
quorate | postgres | postgres=UC/postgres =U/postgres | NULL
store | postgres | NULL | NULL

-- \dT pg_catalog.*int*
SELECT pg_catalog.format_type(t.oid, NULL) AS name, pg_catalog.obj_description(t.oid, 'pg_type') AS description
FROM pg_catalog.pg_type t LEFT JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
WHERE (t.typrelid = 0 OR (SELECT c.relkind = 'c' FROM pg_catalog.pg_class c WHERE c.oid = t.typrelid))
  AND NOT EXISTS (SELECT 1 FROM pg_catalog.pg_type el WHERE el.oid = t.typelem AND el.typarray = t.oid)
  AND t.typname IN ('int4', 'int8', 'text', 'varchar', 'bpchar', 'numeric', 'timestamptz', 'jsonb', 'uuid', 'interval', 'oid') ORDER BY 1
----
name | description
bigint | ~18 digit integer, 8-byte storage
character | char(length), blank-padded string, fixed storage length
character varying | varchar(length), non-blank-padded string, variable storage length
integer | -2 billion to 2 billion integer, 4-byte storage
interval | @ <number> <units>, time interval
jsonb | Binary JSON
numeric | numeric(precision, decimal), arbitrary precision number
oid | object identifier(oid), maximum 4 billion
text | variable-length string, no limit specified
timestamp with time zone | date and time with time zone
uuid | UUID datatype

-- \df+ lower, now, substr
SELECT p.proname, pg_catalog.pg_get_function_result(p.oid) AS result, pg_catalog.pg_get_function_arguments(p.oid) AS arguments,
  CASE p.prokind WHEN 'a' THEN 'agg' WHEN 'w' THEN 'window' WHEN 'p' THEN 'proc' ELSE 'func' END AS type,
  p.provolatile, p.proparallel, pg_catalog.pg_get_userbyid(p.proowner) AS owner, l.lanname, p.prosrc, pg_catalog.obj_description(p.oid, 'pg_proc') AS description
FROM pg_catalog.pg_proc p LEFT JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace LEFT JOIN pg_catalog.pg_language l ON l.oid = p.prolang
WHERE p.proname IN ('now', 'substr', 'generate_subscripts', 'array_length', 'current_database') AND n.nspname = 'pg_catalog' ORDER BY 1, 2, 3
----
proname | result | arguments | type | provolatile | proparallel | owner | lanname | prosrc | description
array_length | integer | anyarray, integer | func | i | s | postgres | internal | array_length | array length
current_database | name |  | func | s | s | postgres | internal | current_database | name of the current database
generate_subscripts | SETOF integer | anyarray, integer | func | i | s | postgres | internal | generate_subscripts_nodir | array subscripts generator
generate_subscripts | SETOF integer | anyarray, integer, boolean | func | i | s | postgres | internal | generate_subscripts | array subscripts generator
now | timestamp with time zone |  | func | s | s | postgres | internal | now | current transaction time
substr | bytea | bytea, integer | func | i | s | postgres | internal | bytea_substr_no_len | extract portion of string
substr | bytea | bytea, integer, integer | func | i | s | postgres | internal | bytea_substr | extract portion of string
substr | text | text, integer | func | i | s | postgres | internal | text_substr_no_len | extract portion of string
substr | text | text, integer, integer | func | i | s | postgres | internal | text_substr | extract portion of string

-- \dp
SELECT n.nspname, c.relname, pg_catalog.array_to_string(c.relacl, E'\n') AS access,
  pg_catalog.array_to_string(ARRAY(SELECT attname || E':\n  ' || pg_catalog.array_to_string(attacl, E'\n  ') FROM pg_catalog.pg_attribute a WHERE attrelid = c.oid AND NOT attisdropped AND attacl IS NOT NULL), E'\n') AS columns
FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'v', 'm', 'S', 'f', 'p') AND n.nspname !~ '^pg_' AND pg_catalog.pg_table_is_visible(c.oid) AND n.nspname = 'public' ORDER BY 1, 2
----
nspname | relname | access | columns
public | maker | NULL |
public | maker_id_seq | NULL |
public | note | NULL |
public | rule | NULL |
public | ticket | NULL |
public | watch | NULL |
public | watch_id_seq | NULL |

-- \du postgres
SELECT r.rolname, r.rolsuper, r.rolinherit, r.rolcreaterole, r.rolcreatedb, r.rolcanlogin, r.rolconnlimit, r.rolvaliduntil,
  ARRAY(SELECT b.rolname FROM pg_catalog.pg_auth_members m JOIN pg_catalog.pg_roles b ON (m.roleid = b.oid) WHERE m.member = r.oid) AS memberof, r.rolreplication, r.rolbypassrls
FROM pg_catalog.pg_roles r WHERE r.rolname OPERATOR(pg_catalog.~) '^(postgres)$' COLLATE pg_catalog.default ORDER BY 1
----
rolname | rolsuper | rolinherit | rolcreaterole | rolcreatedb | rolcanlogin | rolconnlimit | rolvaliduntil | memberof | rolreplication | rolbypassrls
postgres | t | t | t | t | t | -1 | NULL | {} | t | t

-- \dC int4 to numbers
SELECT pg_catalog.format_type(castsource, NULL) AS source, pg_catalog.format_type(casttarget, NULL) AS target,
  CASE WHEN c.castmethod = 'b' THEN '(binary coercible)' WHEN c.castmethod = 'i' THEN '(with inout)' ELSE p.proname END AS function,
  CASE WHEN c.castcontext = 'e' THEN 'no' WHEN c.castcontext = 'a' THEN 'in assignment' ELSE 'yes' END AS implicit
FROM pg_catalog.pg_cast c LEFT JOIN pg_catalog.pg_proc p ON c.castfunc = p.oid
WHERE c.castsource = 'int4'::regtype AND c.casttarget IN ('int8'::regtype, 'int2'::regtype, 'numeric'::regtype, 'bool'::regtype, 'float8'::regtype) ORDER BY 1, 2
----
source | target | function | implicit
integer | bigint | int8 | yes
integer | boolean | bool | no
integer | double precision | float8 | yes
integer | numeric | numeric | yes
integer | smallint | int2 | in assignment

-- \do || and =
SELECT o.oprname, CASE WHEN o.oprkind = 'l' THEN NULL ELSE pg_catalog.format_type(o.oprleft, NULL) END AS left, pg_catalog.format_type(o.oprright, NULL) AS right,
  pg_catalog.format_type(o.oprresult, NULL) AS result, o.oprcode::pg_catalog.regproc AS function,
  coalesce(pg_catalog.obj_description(o.oid, 'pg_operator'), pg_catalog.obj_description(o.oprcode, 'pg_proc')) AS description
FROM pg_catalog.pg_operator o WHERE o.oprname IN ('=', '||') AND o.oprleft IN ('text'::regtype, 'int4'::regtype) ORDER BY 1, 2, 3
----
oprname | left | right | result | function | description
= | integer | bigint | boolean | int48eq | equal
= | integer | integer | boolean | int4eq | equal
= | integer | smallint | boolean | int42eq | equal
= | text | name | boolean | texteqname | equal
= | text | text | boolean | texteq | equal
|| | text | anynonarray | text | textanycat | concatenate
|| | text | text | text | textcat | concatenate

-- \dA, \dL, \dO, \db
SELECT 'am' AS kind, amname AS name FROM pg_catalog.pg_am WHERE amname IN ('heap', 'btree') UNION ALL SELECT 'language', lanname FROM pg_catalog.pg_language WHERE lanname IN ('internal', 'sql')
UNION ALL SELECT 'collation', collname FROM pg_catalog.pg_collation WHERE collname IN ('default', 'C', 'POSIX') UNION ALL SELECT 'tablespace', spcname FROM pg_catalog.pg_tablespace ORDER BY 1, 2
----
kind | name
am | btree
am | heap
collation | C
collation | POSIX
collation | default
language | internal
language | sql
tablespace | pg_default
tablespace | pg_global

-- \sf now
SELECT pg_catalog.pg_get_functiondef('now'::pg_catalog.regproc::pg_catalog.oid)
----
pg_get_functiondef
 LANGUAGE internal
 RETURNS timestamp with time zone
 STABLE PARALLEL SAFE STRICT
AS $function$now$function$
CREATE OR REPLACE FUNCTION pg_catalog.now()

-- Tab completion of tables after "wa"
SELECT c.relname, NULL::pg_catalog.text FROM pg_catalog.pg_class c WHERE c.relkind IN ('r', 'p') AND (c.relname) LIKE 'wa%' AND pg_catalog.pg_table_is_visible(c.oid) AND c.relnamespace <> (SELECT oid FROM pg_catalog.pg_namespace WHERE nspname = 'pg_catalog')
UNION ALL
SELECT NULL::pg_catalog.text, n.nspname FROM pg_catalog.pg_namespace n WHERE n.nspname LIKE 'wa%' AND n.nspname NOT LIKE E'pg\\_%' LIMIT 1000
----
relname | text
watch | NULL

-- Tab completion of columns
SELECT attname FROM pg_catalog.pg_attribute a, pg_catalog.pg_class c WHERE c.oid = a.attrelid AND a.attnum > 0 AND NOT a.attisdropped AND (attname) LIKE 'mo%' AND (c.relname) = 'watch' AND pg_catalog.pg_table_is_visible(c.oid) LIMIT 1000
----
attname
movement
