-- The objects that exist, as more rules: each row has the name of a rule and one of its templates.
WITH rel AS (
    SELECT oid, oid::regclass::text AS name, relkind, relispartition FROM pg_class
    WHERE oid >= 16384 AND NOT pg_is_other_temp_schema(relnamespace) AND relname !~ '^stream_'
), col AS (
    SELECT rel.oid, rel.name AS rel, relkind, attnum, attname::text AS name, format_type(atttypid, NULL) AS type,
        attname NOT IN ('id', 'serial_number') AND attgenerated = '' AS is_free, attnotnull, attgenerated <> '' AS is_generated,
        CASE WHEN base.typtype = 'e' THEN 'enum' WHEN base.typtype = 'c' THEN 'composite' WHEN base.typcategory = 'S' THEN 'text'
            WHEN base.typname IN ('int2', 'int4', 'int8') THEN 'integer' ELSE ltrim(base.typname, '_') END AS class
    FROM rel JOIN pg_attribute ON attrelid = rel.oid JOIN pg_type AS own ON own.oid = atttypid
        JOIN pg_type AS base ON base.oid = coalesce(nullif(own.typbasetype, 0), own.oid)
    WHERE attnum > 0 AND NOT attisdropped AND attname <> 'serial_number' AND relkind IN ('r', 'p', 'v', 'm', 'c')
), typ AS (
    SELECT oid, oid::regtype::text AS name, typtype, typbasetype, typrelid FROM pg_type
    WHERE oid >= 16384 AND (typtype IN ('e', 'd') OR typrelid IN (SELECT oid FROM rel WHERE relkind = 'c'))
), routine AS (
    SELECT oid::regprocedure::text AS signature, split_part(oid::regprocedure::text, '(', 1) AS name,
        CASE WHEN prokind = 'p' THEN 'procedure' WHEN prorettype = 'trigger'::regtype THEN 'trigger function'
            WHEN proretset THEN 'set function' WHEN proname !~ '[0-9]$' THEN 'overload'
            WHEN provolatile = 'i' THEN 'immutable function' WHEN provolatile = 's' THEN 'stable function'
            ELSE 'volatile function' END AS class
    FROM pg_proc WHERE oid >= 16384 AND prolang <> 13 AND proname ~ '[0-9]$|^(lower|length|abs)$'
), key AS (
    SELECT rel.name AS rel, string_agg(col.name, ', ' ORDER BY attnum) AS columns
    FROM pg_index JOIN rel ON rel.oid = indrelid JOIN col ON col.oid = indrelid AND attnum = ANY (indkey)
    WHERE indisunique AND indimmediate AND indexprs IS NULL AND indpred IS NULL GROUP BY indexrelid, rel.name
), facts (name, template) AS (
    SELECT 'relation', name FROM rel WHERE relkind IN ('r', 'p', 'v', 'm') AND NOT relispartition
    UNION ALL SELECT 'table', name FROM rel WHERE relkind IN ('r', 'p') AND NOT relispartition
    UNION ALL SELECT 'plain table', name FROM rel WHERE relkind = 'r' AND NOT relispartition
    UNION ALL SELECT 'unpartitioned ' || name, name FROM rel WHERE relkind = 'r'
    UNION ALL SELECT 'partition', name FROM rel WHERE relkind IN ('r', 'p') AND relispartition
    UNION ALL SELECT CASE relkind WHEN 'p' THEN 'partitioned table' WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' END, name FROM rel
    UNION ALL SELECT 'sequence', name FROM rel WHERE relkind = 'S' AND name ~ '[0-9]$' AND name !~ '_seq'
    UNION ALL SELECT 'partition of ' || inhparent::regclass, name FROM pg_inherits JOIN rel ON oid = inhrelid
    UNION ALL SELECT 'bound of ' || name, '{' || CASE WHEN partstrat = 'r' THEN 'range bound' WHEN partstrat = 'h' THEN 'hash bound'
        ELSE 'list bound' END || '}' FROM pg_partitioned_table JOIN rel ON oid = partrelid
    UNION ALL SELECT 'partition key of ' || rel, name FROM pg_partitioned_table JOIN col ON oid = partrelid AND attnum = partattrs[0]
    UNION ALL SELECT 'column of ' || rel, name FROM col WHERE is_free
    UNION ALL SELECT 'generated column of ' || rel, name FROM col WHERE is_generated
    UNION ALL SELECT 'number of ' || rel, name FROM col WHERE is_free AND class = 'integer'
    UNION ALL SELECT CASE class WHEN 'integer' THEN 'integer of ' WHEN 'text' THEN 'text of ' WHEN 'enum' THEN 'enum of '
        WHEN 'composite' THEN 'composite of ' WHEN 'int4' THEN 'array of ' WHEN 'jsonb' THEN 'document of '
        WHEN 'numeric' THEN 'decimal of ' WHEN 'date' THEN 'date of ' END || rel, name FROM col
    UNION ALL SELECT 'type of ' || rel || '.' || name, type FROM col
    UNION ALL SELECT 'columns of ' || rel, string_agg(name, ', ' ORDER BY attnum) FROM col WHERE is_free GROUP BY rel
    UNION ALL SELECT 'values of ' || rel, string_agg('{constant of ' || type || '}', ', ' ORDER BY attnum) FROM col WHERE is_free GROUP BY rel
    UNION ALL SELECT 'reversed columns of ' || rel, string_agg(name || ' ' || type || CASE WHEN attnotnull THEN ' NOT NULL' ELSE '' END, ', '
        ORDER BY attnum DESC) FROM col GROUP BY rel
    UNION ALL SELECT 'key of ' || rel, columns FROM key
    UNION ALL SELECT 'total order of ' || name,
        CASE WHEN (name, 'id') IN (TABLE key) THEN 'id' ELSE 'id, x::text COLLATE "C"' END FROM rel
    UNION ALL SELECT 'parent', rel FROM key WHERE columns = 'id' AND rel IN (SELECT name FROM rel WHERE relkind <> 'm')
    UNION ALL SELECT 'parent of ' || name, confrelid::regclass::text FROM pg_constraint JOIN rel ON rel.oid = conrelid
        WHERE contype = 'f' AND conparentid = 0
    UNION ALL SELECT 'index', name FROM rel WHERE relkind IN ('i', 'I') AND NOT relispartition
        AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = rel.oid AND contype <> 'f') AND name !~ 'pg_toast'
    UNION ALL SELECT kind || name, conname::text FROM pg_constraint JOIN rel ON rel.oid = conrelid,
        unnest(ARRAY['constraint of ', CASE contype WHEN 'f' THEN 'foreign key of ' END, CASE WHEN NOT convalidated THEN 'unchecked of ' END]) AS kind
        WHERE conparentid = 0 AND conislocal AND contype <> 't'
    UNION ALL SELECT 'trigger of ' || name, tgname::text FROM pg_trigger JOIN rel ON rel.oid = tgrelid WHERE NOT tgisinternal AND tgparentid = 0
    UNION ALL SELECT 'policy of ' || name, polname::text FROM pg_policy JOIN rel ON rel.oid = polrelid
    UNION ALL SELECT kind, name FROM typ, unnest(ARRAY['user type', CASE typtype WHEN 'e' THEN 'enum' WHEN 'd' THEN 'domain' ELSE 'composite' END]) AS kind
    UNION ALL SELECT kind || name, quote_literal(enumlabel) FROM pg_enum JOIN typ ON typ.oid = enumtypid, unnest(ARRAY['label of ', 'constant of ']) AS kind
    UNION ALL SELECT 'constant of ' || name, '{constant of ' || format_type(typbasetype, NULL) || '}' FROM typ WHERE typtype = 'd'
    UNION ALL SELECT 'constant of ' || rel, 'ROW(' || string_agg('{constant of ' || type || '}', ', ' ORDER BY attnum) || ')::' || rel
        FROM col WHERE relkind = 'c' GROUP BY rel
    UNION ALL SELECT 'constraint of ' || name, conname::text FROM pg_constraint JOIN typ ON typ.oid = contypid
    UNION ALL SELECT class, name FROM routine
    UNION ALL SELECT kind, signature FROM routine, unnest(ARRAY['routine', 'signature of ' || name]) AS kind
    UNION ALL SELECT 'schema', nspname::text FROM pg_namespace WHERE oid >= 16384 AND nspname !~ '^pg_'
    UNION ALL SELECT 'extension', extname::text FROM pg_extension WHERE oid >= 16384
    UNION ALL SELECT 'text extension', extname::text FROM pg_extension WHERE extname = 'citext'
    UNION ALL SELECT 'collation', collname::text FROM pg_collation WHERE oid >= 16384
    UNION ALL SELECT 'publication', pubname::text FROM pg_publication WHERE pubname !~ '^stream_'
)
SELECT name, template FROM facts WHERE name IS NOT NULL ORDER BY name COLLATE "C", template COLLATE "C"
