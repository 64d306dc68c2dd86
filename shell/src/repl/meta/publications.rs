//! Publications and replica identities in `.dump`, `.schema` and `\d`.

/// The replica identity of the table `c`; NULL for the default, and for an index that is gone.
macro_rules! identity {
    () => {
        "CASE c.relreplident WHEN 'f' THEN 'FULL' WHEN 'n' THEN 'NOTHING' WHEN 'i' THEN \
         (SELECT 'USING INDEX ' || quote_ident(k.relname) FROM pg_index JOIN pg_class k ON k.oid = indexrelid \
         WHERE indrelid = c.oid AND indisreplident) END"
    };
}

/// The column list and the row filter of the entry `r`.
macro_rules! entry_clauses {
    () => {
        "concat(' (' || (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute \
         WHERE attrelid = r.prrelid AND attnum = ANY (r.prattrs)) || ')', \
         ' WHERE (' || pg_get_expr(r.prqual, r.prrelid) || ')')"
    };
}

/// Each table with the statement that sets its replica identity.
pub(super) const REPLICA_IDENTITIES_QUERY: &str = concat!(
    "SELECT name, format('ALTER TABLE %s REPLICA IDENTITY %s', name, kind) FROM (SELECT c.oid::regclass::text AS name, ",
    identity!(),
    " AS kind FROM pg_class c WHERE c.relkind IN ('r', 'p', 'm') AND c.relreplident <> 'd') s WHERE kind IS NOT NULL ORDER BY 1"
);

/// The statements that create all publications.
pub(super) const CREATE_PUBLICATIONS_QUERY: &str = concat!(
    "SELECT statement FROM (SELECT pubname, 1 AS turn, concat('CREATE PUBLICATION ', quote_ident(pubname), \
       CASE WHEN puballtables THEN ' FOR ALL TABLES' END, ' WITH (publish = ', quote_literal(concat_ws(', ', \
       CASE WHEN pubinsert THEN 'insert' END, CASE WHEN pubupdate THEN 'update' END, CASE WHEN pubdelete THEN 'delete' END, \
       CASE WHEN pubtruncate THEN 'truncate' END)), CASE WHEN pubviaroot THEN ', publish_via_partition_root' END, ')') AS statement \
       FROM pg_publication \
     UNION ALL SELECT pubname, 2, format('ALTER PUBLICATION %I ADD TABLES IN SCHEMA %s', pubname, pnnspid::regnamespace::text) \
       FROM pg_publication p JOIN pg_publication_namespace ON pnpubid = p.oid \
     UNION ALL SELECT pubname, 3, format('ALTER PUBLICATION %I ADD TABLE %s', pubname, r.prrelid::regclass::text) || ",
    entry_clauses!(),
    " FROM pg_publication p JOIN pg_publication_rel r ON r.prpubid = p.oid \
     UNION ALL SELECT pubname, 4, format('COMMENT ON PUBLICATION %I IS %L', pubname, description) \
       FROM pg_publication p JOIN pg_description ON objoid = p.oid AND classoid = 'pg_publication'::regclass \
     ) s ORDER BY pubname, turn, statement"
);

/// The titles of `\d` with the queries of their lines, for the table with this OID as a literal.
pub(super) fn describe_sections(oid: &str) -> [(&'static str, String); 2] {
    let (identity, clauses) = (identity!(), entry_clauses!());
    [
        (
            "Publications:",
            format!(
                "SELECT quote_ident(pubname) || {clauses} FROM pg_publication p JOIN pg_class c ON c.oid = {oid}::oid \
                 LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = c.oid \
                 WHERE pg_relation_is_publishable(c.oid) AND (puballtables OR r.oid IS NOT NULL \
                 OR c.relnamespace IN (SELECT pnnspid FROM pg_publication_namespace WHERE pnpubid = p.oid)) ORDER BY 1"
            ),
        ),
        (
            "Replica identity:",
            format!(
                "SELECT kind FROM (SELECT {identity} AS kind FROM pg_class c \
                 WHERE c.oid = {oid}::oid AND c.oid >= 16384 AND c.relkind IN ('r', 'p')) s WHERE kind IS NOT NULL"
            ),
        ),
    ]
}
