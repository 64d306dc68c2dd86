-- Django, inspectdb: tables
SELECT c.relname, CASE WHEN c.relispartition THEN 'p' WHEN c.relkind IN ('m', 'v') THEN 'v' ELSE 't' END, obj_description(c.oid, 'pg_class')
FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('f', 'm', 'p', 'r', 'v') AND n.nspname NOT IN ('pg_catalog', 'pg_toast') AND pg_catalog.pg_table_is_visible(c.oid)
----
relname | case | obj_description
maker | t | NULL
note | t | NULL
rule | t | NULL
watch | t | NULL

-- Django, inspectdb: columns
SELECT a.attname AS column_name, NOT (a.attnotnull OR (t.typtype = 'd' AND t.typnotnull)) AS is_nullable, pg_get_expr(ad.adbin, ad.adrelid) AS column_default,
  CASE WHEN collname = 'default' THEN NULL ELSE collname END AS collation, a.attidentity != '' AS is_autofield, col_description(a.attrelid, a.attnum) AS column_comment
FROM pg_attribute a LEFT JOIN pg_attrdef ad ON a.attrelid = ad.adrelid AND a.attnum = ad.adnum LEFT JOIN pg_collation co ON a.attcollation = co.oid
  JOIN pg_type t ON a.atttypid = t.oid JOIN pg_class c ON a.attrelid = c.oid JOIN pg_namespace n ON c.relnamespace = n.oid
WHERE c.relkind IN ('f', 'm', 'p', 'r', 'v') AND c.relname = 'watch' AND n.nspname NOT IN ('pg_catalog', 'pg_toast') AND pg_catalog.pg_table_is_visible(c.oid)
----
column_name | is_nullable | column_default | collation | is_autofield | column_comment
cmax | f | NULL | NULL | f | NULL
cmin | f | NULL | NULL | f | NULL
ctid | f | NULL | NULL | f | NULL
details | t | NULL | NULL | f | NULL
diameter | t | NULL | NULL | f | NULL
functions | t | '{}'::text[] | NULL | f | NULL
id | f | NULL | NULL | t | NULL
image | t | NULL | NULL | f | NULL
maker_id | f | NULL | NULL | f | NULL
movement | t | 'automatic'::character varying | NULL | f | NULL
opens | t | NULL | NULL | f | NULL
price | t | 0 | NULL | f | NULL
reference | f | NULL | NULL | f | NULL
serialNo | t | gen_random_uuid() | NULL | f | NULL
sold_at | t | now() | NULL | f | NULL
tableoid | f | NULL | NULL | f | NULL
warranty | t | '2 years'::interval | NULL | f | NULL
xmax | f | NULL | NULL | f | NULL
xmin | f | NULL | NULL | f | NULL
---- Quorate: rows have no ctid, xmin and the like
column_name | is_nullable | column_default | collation | is_autofield | column_comment
details | t | NULL | NULL | f | NULL
diameter | t | NULL | NULL | f | NULL
functions | t | '{}'::text[] | NULL | f | NULL
id | f | NULL | NULL | t | NULL
image | t | NULL | NULL | f | NULL
maker_id | f | NULL | NULL | f | NULL
movement | t | 'automatic'::character varying | NULL | f | NULL
opens | t | NULL | NULL | f | NULL
price | t | 0 | NULL | f | NULL
reference | f | NULL | NULL | f | NULL
serialNo | t | gen_random_uuid() | NULL | f | NULL
sold_at | t | now() | NULL | f | NULL
warranty | t | '2 years'::interval | NULL | f | NULL

-- Django: sequences of a table
SELECT s.relname AS sequence_name, a.attname AS colname FROM pg_class s JOIN pg_depend d ON d.objid = s.oid AND d.classid = 'pg_class'::regclass AND d.refclassid = 'pg_class'::regclass
  JOIN pg_attribute a ON d.refobjid = a.attrelid AND d.refobjsubid = a.attnum JOIN pg_class tbl ON tbl.oid = d.refobjid AND tbl.relname = 'maker' AND pg_catalog.pg_table_is_visible(tbl.oid)
WHERE s.relkind = 'S'
----
sequence_name | colname
maker_id_seq | id

-- Django: constraints of a table
SELECT c.conname, array(SELECT attname FROM unnest(c.conkey) WITH ORDINALITY cols(colid, arridx) JOIN pg_attribute AS ca ON cols.colid = ca.attnum WHERE ca.attrelid = c.conrelid ORDER BY cols.arridx) AS columns,
  c.contype, (SELECT fkc.relname || '.' || fka.attname FROM pg_attribute AS fka JOIN pg_class AS fkc ON fka.attrelid = fkc.oid WHERE fka.attrelid = c.confrelid AND fka.attnum = c.confkey[1]) AS target, cl.reloptions
FROM pg_constraint AS c JOIN pg_class AS cl ON c.conrelid = cl.oid WHERE cl.relname = 'watch' AND pg_catalog.pg_table_is_visible(cl.oid) ORDER BY c.conname
----
conname | columns | contype | target | reloptions
dear_is_sold | {price,sold_at} | c | NULL | NULL
watch_diameter_check | {diameter} | c | NULL | NULL
watch_maker_id_fkey | {maker_id} | f | maker.id | NULL
watch_maker_id_reference_key | {maker_id,reference} | u | NULL | NULL
watch_movement_check | {movement} | c | NULL | NULL
watch_pkey | {id} | p | NULL | NULL
watch_price_check | {price} | c | NULL | NULL

-- Django: indexes of a table
SELECT indexname, array_agg(attname ORDER BY arridx) AS attnames, indisunique, indisprimary, array_agg(ordering ORDER BY arridx) AS orders, amname, exprdef, s2.attoptions
FROM (SELECT c2.relname AS indexname, idx.*, attr.attname, am.amname, CASE WHEN idx.indexprs IS NOT NULL THEN pg_get_indexdef(idx.indexrelid) END AS exprdef,
    CASE am.amname WHEN 'btree' THEN CASE (option & 1) WHEN 1 THEN 'DESC' ELSE 'ASC' END END AS ordering, c2.reloptions AS attoptions
  FROM (SELECT * FROM pg_index i, unnest(i.indkey, i.indoption) WITH ORDINALITY koi(key, option, arridx)) idx
    LEFT JOIN pg_class c ON idx.indrelid = c.oid LEFT JOIN pg_class c2 ON idx.indexrelid = c2.oid LEFT JOIN pg_am am ON c2.relam = am.oid
    LEFT JOIN pg_attribute attr ON attr.attrelid = c.oid AND attr.attnum = idx.key
  WHERE c.relname = 'watch' AND pg_catalog.pg_table_is_visible(c.oid)) s2
GROUP BY indexname, indisunique, indisprimary, amname, exprdef, attoptions ORDER BY 1
----
indexname | attnames | indisunique | indisprimary | orders | amname | exprdef | attoptions
watch_maker_id_reference_key | {maker_id,reference} | t | f | {ASC,ASC} | btree | NULL | NULL
watch_pkey | {id} | t | t | {ASC} | btree | NULL | NULL
watch_price | {price,reference} | f | f | {DESC,ASC} | btree | NULL | NULL

-- Rails, schema dumper: columns
SELECT a.attname, format_type(a.atttypid, a.atttypmod), pg_get_expr(d.adbin, d.adrelid), a.attnotnull, a.atttypid, a.atttypmod, c.collname, col_description(a.attrelid, a.attnum) AS comment,
  attidentity AS identity, attgenerated AS attgenerated
FROM pg_attribute a LEFT JOIN pg_attrdef d ON a.attrelid = d.adrelid AND a.attnum = d.adnum LEFT JOIN pg_type t ON a.atttypid = t.oid LEFT JOIN pg_collation c ON a.attcollation = c.oid AND a.attcollation <> t.typcollation
WHERE a.attrelid = '"maker"'::regclass AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum
----
attname | format_type | pg_get_expr | attnotnull | atttypid | atttypmod | collname | comment | identity | attgenerated
id | integer | nextval('maker_id_seq'::regclass) | t | 23 | -1 | NULL | NULL |  |
name | character varying(40) | NULL | t | 1043 | 44 | NULL | NULL |  |
founded | date | '1900-01-01'::date | f | 1082 | -1 | NULL | NULL |  |
country | character(2) | 'CH'::bpchar | f | 1042 | 6 | NULL | NULL |  |
rating | real | '-1'::integer | f | 700 | -1 | NULL | NULL |  |
active | boolean | true | t | 16 | -1 | NULL | NULL |  |

-- Rails, schema dumper: indexes
SELECT DISTINCT i.relname, d.indisunique, d.indkey, pg_get_indexdef(d.indexrelid), pg_catalog.obj_description(i.oid, 'pg_class') AS comment, d.indisvalid
FROM pg_class t INNER JOIN pg_index d ON t.oid = d.indrelid INNER JOIN pg_class i ON d.indexrelid = i.oid LEFT JOIN pg_namespace n ON n.oid = t.relnamespace
WHERE i.relkind IN ('i', 'I') AND d.indisprimary = 'f' AND t.relname = 'watch' AND n.nspname = ANY (current_schemas(false)) ORDER BY i.relname
----
relname | indisunique | indkey | pg_get_indexdef | comment | indisvalid
watch_maker_id_reference_key | t | 2 3 | CREATE UNIQUE INDEX watch_maker_id_reference_key ON public.watch USING btree (maker_id, reference) | NULL | t
watch_price | f | 4 3 | CREATE INDEX watch_price ON public.watch USING btree (price DESC, reference) | NULL | t

-- Rails, schema dumper: foreign keys and checks
SELECT t2.oid::regclass::text AS to_table, a1.attname AS column, a2.attname AS primary_key, c.conname AS name, c.confupdtype AS on_update, c.confdeltype AS on_delete, c.convalidated AS valid, c.condeferrable, c.conkey, c.confkey
FROM pg_constraint c JOIN pg_class t1 ON c.conrelid = t1.oid JOIN pg_class t2 ON c.confrelid = t2.oid JOIN pg_attribute a1 ON a1.attnum = c.conkey[1] AND a1.attrelid = t1.oid
  JOIN pg_attribute a2 ON a2.attnum = c.confkey[1] AND a2.attrelid = t2.oid JOIN pg_namespace t3 ON c.connamespace = t3.oid
WHERE c.contype = 'f' AND t1.relname = 'watch' AND t3.nspname = ANY (current_schemas(false)) ORDER BY c.conname
----
to_table | column | primary_key | name | on_update | on_delete | valid | condeferrable | conkey | confkey
maker | maker_id | id | watch_maker_id_fkey | r | c | t | f | {2} | {1}

-- Rails: checks
SELECT conname, pg_get_constraintdef(c.oid, true) AS constraintdef, c.convalidated AS valid FROM pg_constraint c JOIN pg_class t ON c.conrelid = t.oid JOIN pg_namespace n ON n.oid = c.connamespace
WHERE c.contype = 'c' AND t.relname = 'watch' AND n.nspname = ANY (current_schemas(false)) ORDER BY 1
----
conname | constraintdef | valid
dear_is_sold | CHECK (price < 1000::numeric OR sold_at IS NOT NULL) | t
watch_diameter_check | CHECK (diameter >= 20 AND diameter <= 60) | t
watch_movement_check | CHECK (movement::text = ANY (ARRAY['automatic'::character varying, 'manual'::character varying, 'quartz'::character varying]::text[])) | t
watch_price_check | CHECK (price >= 0::numeric) | t

-- Rails: the types that it knows
SELECT t.oid, t.typname, t.typelem, t.typdelim, t.typinput, r.rngsubtype, t.typtype, t.typbasetype FROM pg_type AS t LEFT JOIN pg_range AS r ON oid = rngtypid
WHERE t.typname IN ('int2', 'int4', 'int8', 'oid', 'float4', 'float8', 'numeric', 'bool', 'date', 'time', 'timestamp', 'timestamptz', 'bytea', 'json', 'jsonb', 'uuid', 'text', 'varchar', 'bpchar', 'char', 'name', 'interval') ORDER BY t.typname
----
oid | typname | typelem | typdelim | typinput | rngsubtype | typtype | typbasetype
16 | bool | 0 | , | boolin | NULL | b | 0
1042 | bpchar | 0 | , | bpcharin | NULL | b | 0
17 | bytea | 0 | , | byteain | NULL | b | 0
18 | char | 0 | , | charin | NULL | b | 0
1082 | date | 0 | , | date_in | NULL | b | 0
700 | float4 | 0 | , | float4in | NULL | b | 0
701 | float8 | 0 | , | float8in | NULL | b | 0
21 | int2 | 0 | , | int2in | NULL | b | 0
23 | int4 | 0 | , | int4in | NULL | b | 0
20 | int8 | 0 | , | int8in | NULL | b | 0
1186 | interval | 0 | , | interval_in | NULL | b | 0
114 | json | 0 | , | json_in | NULL | b | 0
3802 | jsonb | 0 | , | jsonb_in | NULL | b | 0
19 | name | 18 | , | namein | NULL | b | 0
1700 | numeric | 0 | , | numeric_in | NULL | b | 0
26 | oid | 0 | , | oidin | NULL | b | 0
25 | text | 0 | , | textin | NULL | b | 0
1083 | time | 0 | , | time_in | NULL | b | 0
1114 | timestamp | 0 | , | timestamp_in | NULL | b | 0
1184 | timestamptz | 0 | , | timestamptz_in | NULL | b | 0
2950 | uuid | 0 | , | uuid_in | NULL | b | 0
1043 | varchar | 0 | , | varcharin | NULL | b | 0

-- Rails: the primary key
SELECT a.attname FROM (SELECT indrelid, indkey, generate_subscripts(indkey, 1) idx FROM pg_index WHERE indrelid = '"store"."shelf"'::regclass AND indisprimary) i
JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[i.idx] ORDER BY i.idx
----
attname
place
watch_id

-- SQLAlchemy: columns with the options of identities
SELECT pg_catalog.pg_attribute.attname AS name, pg_catalog.format_type(pg_catalog.pg_attribute.atttypid, pg_catalog.pg_attribute.atttypmod) AS format_type,
  (SELECT pg_catalog.pg_get_expr(pg_catalog.pg_attrdef.adbin, pg_catalog.pg_attrdef.adrelid) FROM pg_catalog.pg_attrdef WHERE pg_catalog.pg_attrdef.adrelid = pg_catalog.pg_attribute.attrelid AND pg_catalog.pg_attrdef.adnum = pg_catalog.pg_attribute.attnum) AS "default",
  (SELECT pg_catalog.pg_sequence.seqstart || '/' || pg_catalog.pg_sequence.seqcache FROM pg_catalog.pg_sequence
   WHERE pg_catalog.pg_attribute.attidentity != '' AND pg_catalog.pg_sequence.seqrelid = CAST(CAST(pg_catalog.pg_get_serial_sequence(CAST(CAST(pg_catalog.pg_attribute.attrelid AS REGCLASS) AS TEXT), pg_catalog.pg_attribute.attname) AS REGCLASS) AS OID)) AS identity_options
FROM pg_catalog.pg_class LEFT OUTER JOIN pg_catalog.pg_attribute ON pg_catalog.pg_class.oid = pg_catalog.pg_attribute.attrelid AND pg_catalog.pg_attribute.attnum > 0 AND NOT pg_catalog.pg_attribute.attisdropped
WHERE pg_catalog.pg_class.relname IN ('watch', 'note') ORDER BY pg_catalog.pg_class.relname, pg_catalog.pg_attribute.attnum
----
name | format_type | default | identity_options
a | integer | NULL | NULL
c | text | NULL | NULL
d | boolean | NULL | NULL
id | bigint | NULL | 1/1
maker_id | integer | NULL | NULL
reference | text | NULL | NULL
price | numeric(10,2) | 0 | NULL
diameter | smallint | NULL | NULL
movement | character varying(12) | 'automatic'::character varying | NULL
functions | text[] | '{}'::text[] | NULL
details | jsonb | NULL | NULL
sold_at | timestamp with time zone | now() | NULL
serialNo | uuid | gen_random_uuid() | NULL
image | bytea | NULL | NULL
warranty | interval | '2 years'::interval | NULL
opens | time without time zone | NULL | NULL

-- SQLAlchemy: unique constraints
SELECT con.conname, array_agg(CAST(a.attname AS TEXT) ORDER BY con.ord) AS cols FROM (SELECT c.conname, c.conrelid, unnest(i.indkey) AS attnum, generate_subscripts(i.indkey, 1) AS ord
  FROM pg_catalog.pg_constraint c JOIN pg_catalog.pg_index i ON c.conindid = i.indexrelid WHERE c.contype = 'u' AND c.conrelid = '{watch}') con
JOIN pg_catalog.pg_attribute a ON a.attnum = con.attnum AND a.attrelid = con.conrelid GROUP BY con.conname ORDER BY con.conname
----
conname | cols
watch_maker_id_reference_key | {maker_id,reference}

-- Prisma: columns
SELECT oid.namespace, info.table_name, info.column_name, format_type(att.atttypid, att.atttypmod) AS formatted_type, info.numeric_precision, info.numeric_scale, info.numeric_precision_radix,
  info.datetime_precision, info.data_type, info.udt_schema AS type_schema_name, info.udt_name AS full_data_type, pg_get_expr(attdef.adbin, attdef.adrelid) AS column_default, info.is_nullable, info.is_identity, info.character_maximum_length
FROM information_schema.columns info JOIN pg_attribute att ON att.attname = info.column_name
  JOIN (SELECT pg_class.oid, relname, pg_namespace.nspname AS namespace FROM pg_class JOIN pg_namespace ON pg_namespace.oid = pg_class.relnamespace AND pg_namespace.nspname = 'public' WHERE reltype > 0) AS oid
    ON oid.oid = att.attrelid AND relname = info.table_name AND namespace = info.table_schema
  LEFT JOIN pg_attrdef attdef ON attdef.adrelid = att.attrelid AND attdef.adnum = att.attnum
WHERE table_schema = 'public' AND table_name = 'maker' ORDER BY namespace, table_name, ordinal_position
----
namespace | table_name | column_name | formatted_type | numeric_precision | numeric_scale | numeric_precision_radix | datetime_precision | data_type | type_schema_name | full_data_type | column_default | is_nullable | is_identity | character_maximum_length
public | maker | id | integer | 32 | 0 | 2 | NULL | integer | pg_catalog | int4 | nextval('maker_id_seq'::regclass) | NO | NO | NULL
public | maker | name | character varying(40) | NULL | NULL | NULL | NULL | character varying | pg_catalog | varchar | NULL | NO | NO | 40
public | maker | founded | date | NULL | NULL | NULL | 0 | date | pg_catalog | date | '1900-01-01'::date | YES | NO | NULL
public | maker | country | character(2) | NULL | NULL | NULL | NULL | character | pg_catalog | bpchar | 'CH'::bpchar | YES | NO | 2
public | maker | rating | real | 24 | NULL | 2 | NULL | real | pg_catalog | float4 | '-1'::integer | YES | NO | NULL
public | maker | active | boolean | NULL | NULL | NULL | NULL | boolean | pg_catalog | bool | true | NO | NO | NULL

-- Hibernate, sequences
SELECT sequence_schema, sequence_name, start_value, minimum_value, maximum_value, increment FROM information_schema.sequences ORDER BY sequence_name
----
sequence_schema | sequence_name | start_value | minimum_value | maximum_value | increment
public | maker_id_seq | 1 | 1 | 2147483647 | 1
public | ticket | 100 | 1 | 9223372036854775807 | 5

-- Sequelize: columns
SELECT pk.constraint_type AS "Constraint", c.column_name AS "Field", c.column_default AS "Default", c.is_nullable AS "Null",
  (CASE WHEN c.udt_name = 'hstore' THEN c.udt_name ELSE c.data_type END) || (CASE WHEN c.character_maximum_length IS NOT NULL THEN '(' || c.character_maximum_length || ')' ELSE '' END) AS "Type"
FROM information_schema.columns c LEFT JOIN (SELECT tc.table_schema, tc.table_name, cu.column_name, tc.constraint_type FROM information_schema.table_constraints tc
  JOIN information_schema.key_column_usage cu ON tc.table_schema = cu.table_schema AND tc.table_name = cu.table_name AND tc.constraint_name = cu.constraint_name AND tc.constraint_type = 'PRIMARY KEY') pk
  ON pk.table_schema = c.table_schema AND pk.table_name = c.table_name AND pk.column_name = c.column_name
WHERE c.table_name = 'maker' AND c.table_schema = 'public' ORDER BY c.ordinal_position
----
Constraint | Field | Default | Null | Type
PRIMARY KEY | id | nextval('maker_id_seq'::regclass) | NO | integer
NULL | name | NULL | NO | character varying(40)
NULL | founded | '1900-01-01'::date | YES | date
NULL | country | 'CH'::bpchar | YES | character(2)
NULL | rating | '-1'::integer | YES | real
NULL | active | true | NO | boolean

-- Grafana: tables and columns of the query builder
SELECT quote_ident(table_name) AS "table" FROM information_schema.tables WHERE quote_ident(table_schema) NOT IN ('information_schema', 'pg_catalog', '_timescaledb_cache') AND table_type = 'BASE TABLE' AND quote_ident(table_schema) IN (SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END FROM generate_series(array_lower(string_to_array(current_setting('search_path'), ','), 1), array_upper(string_to_array(current_setting('search_path'), ','), 1)) AS i, string_to_array(current_setting('search_path'), ',') s) ORDER BY 1
----
table
maker
note
rule
watch

-- Grafana: time columns
SELECT quote_ident(column_name) AS "column", data_type AS "type" FROM information_schema.columns WHERE quote_ident(table_name) = 'watch' AND data_type IN ('timestamp without time zone', 'timestamp with time zone', 'bigint', 'integer', 'double precision', 'real') ORDER BY 1
----
column | type
id | bigint
maker_id | integer
sold_at | timestamp with time zone
