-- getTables(null, "public", "%", {"TABLE"})
SELECT NULL AS table_cat, n.nspname AS table_schem, c.relname AS table_name, CASE c.relkind WHEN 'r' THEN 'TABLE' WHEN 'S' THEN 'SEQUENCE' ELSE NULL END AS table_type, d.description AS remarks
FROM pg_catalog.pg_namespace n, pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_description d ON (c.oid = d.objoid AND d.objsubid = 0 AND d.classoid = 'pg_class'::regclass)
WHERE c.relnamespace = n.oid AND n.nspname LIKE 'public' AND c.relname LIKE '%' AND (false OR (c.relkind = 'r' AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'))
ORDER BY table_type, table_schem, table_name
----
table_cat | table_schem | table_name | table_type | remarks
NULL | public | maker | TABLE | NULL
NULL | public | note | TABLE | NULL
NULL | public | rule | TABLE | NULL
NULL | public | watch | TABLE | NULL

-- getColumns(null, "public", "watch", "%")
SELECT * FROM (SELECT n.nspname, c.relname, a.attname, a.atttypid, a.attnotnull OR (t.typtype = 'd' AND t.typnotnull) AS attnotnull, a.atttypmod, a.attlen, t.typtypmod,
  row_number() OVER (PARTITION BY a.attrelid ORDER BY a.attnum) AS attnum, nullif(a.attidentity, '') AS attidentity, nullif(a.attgenerated, '') AS attgenerated,
  pg_catalog.pg_get_expr(def.adbin, def.adrelid) AS adsrc, dsc.description, t.typbasetype, t.typtype
FROM pg_catalog.pg_namespace n JOIN pg_catalog.pg_class c ON (c.relnamespace = n.oid) JOIN pg_catalog.pg_attribute a ON (a.attrelid = c.oid) JOIN pg_catalog.pg_type t ON (a.atttypid = t.oid)
  LEFT JOIN pg_catalog.pg_attrdef def ON (a.attrelid = def.adrelid AND a.attnum = def.adnum) LEFT JOIN pg_catalog.pg_description dsc ON (c.oid = dsc.objoid AND a.attnum = dsc.objsubid)
  LEFT JOIN pg_catalog.pg_class dc ON (dc.oid = dsc.classoid AND dc.relname = 'pg_class') LEFT JOIN pg_catalog.pg_namespace dn ON (dc.relnamespace = dn.oid AND dn.nspname = 'pg_catalog')
WHERE c.relkind IN ('r', 'p', 'v', 'f', 'm') AND a.attnum > 0 AND NOT a.attisdropped AND n.nspname LIKE 'public' AND c.relname LIKE 'watch') c WHERE true AND attname LIKE '%' ORDER BY nspname, c.relname, attnum
----
nspname | relname | attname | atttypid | attnotnull | atttypmod | attlen | typtypmod | attnum | attidentity | attgenerated | adsrc | description | typbasetype | typtype
public | watch | id | 20 | t | -1 | 8 | -1 | 1 | d | NULL | NULL | NULL | 0 | b
public | watch | maker_id | 23 | t | -1 | 4 | -1 | 2 | NULL | NULL | NULL | NULL | 0 | b
public | watch | reference | 25 | t | -1 | -1 | -1 | 3 | NULL | NULL | NULL | NULL | 0 | b
public | watch | price | 1700 | f | oid | -1 | -1 | 4 | NULL | NULL | 0 | NULL | 0 | b
public | watch | diameter | 21 | f | -1 | 2 | -1 | 5 | NULL | NULL | NULL | NULL | 0 | b
public | watch | movement | 1043 | f | 16 | -1 | -1 | 6 | NULL | NULL | 'automatic'::character varying | NULL | 0 | b
public | watch | functions | 1009 | f | -1 | -1 | -1 | 7 | NULL | NULL | '{}'::text[] | NULL | 0 | b
public | watch | details | 3802 | f | -1 | -1 | -1 | 8 | NULL | NULL | NULL | NULL | 0 | b
public | watch | sold_at | 1184 | f | -1 | 8 | -1 | 9 | NULL | NULL | now() | NULL | 0 | b
public | watch | serialNo | 2950 | f | -1 | 16 | -1 | 10 | NULL | NULL | gen_random_uuid() | NULL | 0 | b
public | watch | image | 17 | f | -1 | -1 | -1 | 11 | NULL | NULL | NULL | NULL | 0 | b
public | watch | warranty | 1186 | f | -1 | 16 | -1 | 12 | NULL | NULL | '2 years'::interval | NULL | 0 | b
public | watch | opens | 1083 | f | -1 | 8 | -1 | 13 | NULL | NULL | NULL | NULL | 0 | b

-- The same without window functions
SELECT n.nspname, c.relname, a.attname, a.atttypid, a.attnotnull, a.atttypmod, a.attlen, t.typtypmod, a.attnum, pg_catalog.pg_get_expr(def.adbin, def.adrelid) AS adsrc, t.typbasetype, t.typtype
FROM pg_catalog.pg_namespace n JOIN pg_catalog.pg_class c ON (c.relnamespace = n.oid) JOIN pg_catalog.pg_attribute a ON (a.attrelid = c.oid) JOIN pg_catalog.pg_type t ON (a.atttypid = t.oid)
  LEFT JOIN pg_catalog.pg_attrdef def ON (a.attrelid = def.adrelid AND a.attnum = def.adnum)
WHERE c.relkind IN ('r', 'p', 'v', 'f', 'm') AND a.attnum > 0 AND NOT a.attisdropped AND n.nspname LIKE 'public' AND c.relname LIKE 'note' ORDER BY nspname, c.relname, attnum
----
nspname | relname | attname | atttypid | attnotnull | atttypmod | attlen | typtypmod | attnum | adsrc | typbasetype | typtype
public | note | a | 23 | f | -1 | 4 | -1 | 1 | NULL | 0 | b
public | note | c | 25 | f | -1 | -1 | -1 | 3 | NULL | 0 | b
public | note | d | 16 | f | -1 | 1 | -1 | 4 | NULL | 0 | b

-- getPrimaryKeys(null, "store", "shelf")
SELECT result.table_schem, result.table_name, result.column_name, result.key_seq, result.pk_name FROM (SELECT n.nspname AS table_schem, ct.relname AS table_name, a.attname AS column_name,
  (information_schema._pg_expandarray(i.indkey)).n AS key_seq, ci.relname AS pk_name, information_schema._pg_expandarray(i.indkey) AS keys, a.attnum AS a_attnum
FROM pg_catalog.pg_class ct JOIN pg_catalog.pg_attribute a ON (ct.oid = a.attrelid) JOIN pg_catalog.pg_namespace n ON (ct.relnamespace = n.oid)
  JOIN pg_catalog.pg_index i ON (a.attrelid = i.indrelid) JOIN pg_catalog.pg_class ci ON (ci.oid = i.indexrelid)
WHERE true AND n.nspname = 'store' AND ct.relname = 'shelf' AND i.indisprimary) result WHERE result.a_attnum = (result.keys).x ORDER BY result.table_name, result.pk_name, result.key_seq
----
table_schem | table_name | column_name | key_seq | pk_name
store | shelf | place | 1 | shelf_pkey
store | shelf | watch_id | 2 | shelf_pkey

-- getImportedKeys(null, "public", "watch")
SELECT pkn.nspname AS pktable_schem, pkc.relname AS pktable_name, pka.attname AS pkcolumn_name, fkc.relname AS fktable_name, fka.attname AS fkcolumn_name, pos.n AS key_seq,
  con.confupdtype, con.confdeltype, con.conname AS fk_name, pkic.relname AS pk_name, con.condeferrable, con.condeferred
FROM pg_catalog.pg_namespace pkn, pg_catalog.pg_class pkc, pg_catalog.pg_attribute pka, pg_catalog.pg_namespace fkn, pg_catalog.pg_class fkc, pg_catalog.pg_attribute fka,
  pg_catalog.pg_constraint con, pg_catalog.generate_series(1, 32) pos(n), pg_catalog.pg_class pkic
WHERE pkn.oid = pkc.relnamespace AND pkc.oid = pka.attrelid AND pka.attnum = con.confkey[pos.n] AND con.confrelid = pkc.oid AND fkn.oid = fkc.relnamespace AND fkc.oid = fka.attrelid
  AND fka.attnum = con.conkey[pos.n] AND con.conrelid = fkc.oid AND con.contype = 'f' AND (pkic.relkind = 'i' OR pkic.relkind = 'I') AND pkic.oid = con.conindid
  AND fkn.nspname = 'public' AND fkc.relname = 'watch' ORDER BY pkn.nspname, pkc.relname, con.conname, pos.n
----
pktable_schem | pktable_name | pkcolumn_name | fktable_name | fkcolumn_name | key_seq | confupdtype | confdeltype | fk_name | pk_name | condeferrable | condeferred
public | maker | id | watch | maker_id | 1 | r | c | watch_maker_id_fkey | maker_pkey | f | f

-- getIndexInfo(null, "public", "watch", false, false)
SELECT ct.relname, i.indisunique, ci.relname AS index_name, CASE i.indisclustered WHEN true THEN 1 ELSE CASE am.amname WHEN 'hash' THEN 2 ELSE 3 END END AS type,
  i.indnkeyatts, ci.relpages, pg_catalog.pg_get_expr(i.indpred, i.indrelid) AS filter_condition, i.indkey, i.indoption, pg_catalog.pg_get_indexdef(ci.oid, 1, false) AS first_column
FROM pg_catalog.pg_class ct JOIN pg_catalog.pg_namespace n ON (ct.relnamespace = n.oid) JOIN pg_catalog.pg_index i ON (ct.oid = i.indrelid) JOIN pg_catalog.pg_class ci ON (ci.oid = i.indexrelid)
  JOIN pg_catalog.pg_am am ON (ci.relam = am.oid)
WHERE n.nspname = 'public' AND ct.relname = 'watch' ORDER BY i.indisunique DESC, type, index_name
----
relname | indisunique | index_name | type | indnkeyatts | relpages | filter_condition | indkey | indoption | first_column
watch | t | watch_maker_id_reference_key | 3 | 2 | 1 | NULL | 2 3 | 0 0 | maker_id
watch | t | watch_pkey | 3 | 1 | 1 | NULL | 1 | 0 | id
watch | f | watch_price | 3 | 2 | 1 | NULL | 4 3 | 3 0 | price

-- getTypeInfo()
SELECT t.typname, t.oid FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON (t.typnamespace = n.oid)
WHERE n.nspname != 'pg_toast' AND t.typname IN ('int4', '_int4', 'text', '_text', 'numeric', 'timestamptz', 'bool', 'maker', '_maker')
  AND (t.typrelid = 0 OR (SELECT c.relkind = 'c' FROM pg_catalog.pg_class c WHERE c.oid = t.typrelid)) ORDER BY 1
----
typname | oid
_int4 | 1007
_maker | oid
_text | 1009
bool | 16
int4 | 23
numeric | 1700
text | 25
timestamptz | 1184

-- The type of an array by its name
SELECT typinput = 'pg_catalog.array_in'::regproc AS is_array, typtype, typname, pg_type.oid FROM pg_catalog.pg_type WHERE typname IN ('_int4', 'int4', '_watch') ORDER BY typname
----
is_array | typtype | typname | oid
t | b | _int4 | 1007
t | b | _watch | oid
f | b | int4 | 23

-- getSchemas()
SELECT nspname AS table_schem, NULL AS table_catalog FROM pg_catalog.pg_namespace WHERE nspname <> 'pg_toast' AND nspname !~ '^pg_temp_' AND nspname !~ '^pg_toast_temp_' ORDER BY table_schem
----
table_schem | table_catalog
information_schema | NULL
pg_catalog | NULL
public | NULL
store | NULL
---- Quorate: it has a schema of its own
table_schem | table_catalog
information_schema | NULL
pg_catalog | NULL
public | NULL
quorate | NULL
store | NULL

-- getFunctions(null, "pg_catalog", "lower")
SELECT n.nspname, p.proname, p.prorettype, p.proargtypes, t.typtype, t.typrelid, p.proargnames, p.proargmodes, p.proallargtypes FROM pg_catalog.pg_proc p, pg_catalog.pg_namespace n, pg_catalog.pg_type t
WHERE p.pronamespace = n.oid AND p.prorettype = t.oid AND n.nspname LIKE 'pg_catalog' AND p.proname IN ('now', 'initcap', 'generate_subscripts') ORDER BY 1, 2, p.oid::text
----
nspname | proname | prorettype | proargtypes | typtype | typrelid | proargnames | proargmodes | proallargtypes
pg_catalog | generate_subscripts | 23 | 2277 23 16 | b | 0 | NULL | NULL | NULL
pg_catalog | generate_subscripts | 23 | 2277 23 | b | 0 | NULL | NULL | NULL
pg_catalog | initcap | 25 | 25 | b | 0 | NULL | NULL | NULL
pg_catalog | now | 1184 |  | b | 0 | NULL | NULL | NULL
