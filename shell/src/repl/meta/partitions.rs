//! Partitions and policies in `.dump`, `.schema` and `\d`.
//!
//! A dump creates each partition as a table of its own, and attaches it after its rows and indexes.

/// Each partitioned table with its clause of CREATE TABLE.
pub(super) const PARTITION_KEYS_QUERY: &str =
    "SELECT partrelid::regclass::text, ' PARTITION BY ' || pg_get_partkeydef(partrelid) FROM pg_partitioned_table";

/// Each partition with its parent, and the statement that attaches it.
pub(super) const ATTACH_PARTITIONS_QUERY: &str = "SELECT inhparent::regclass::text, inhrelid::regclass::text, \
    format('ALTER TABLE %s ATTACH PARTITION %s %s', inhparent::regclass::text, inhrelid::regclass::text, \
    pg_get_expr(c.relpartbound, c.oid)) FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid \
    WHERE c.relkind IN ('r', 'p') ORDER BY 3";

/// The clauses of the policy `p` that follow its name and table.
macro_rules! policy_clauses {
    () => {
        "concat(CASE WHEN NOT p.polpermissive THEN ' AS RESTRICTIVE' END, \
         ' FOR ' || CASE p.polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' END, \
         ' TO ' || (SELECT string_agg(quote_ident(rolname), ', ' ORDER BY rolname) FROM pg_roles WHERE oid = ANY (p.polroles)), \
         ' USING (' || pg_get_expr(p.polqual, p.polrelid) || ')', \
         ' WITH CHECK (' || pg_get_expr(p.polwithcheck, p.polrelid) || ')')"
    };
}

/// Each table with a statement of its row security.
pub(super) const POLICIES_QUERY: &str = concat!(
    "SELECT name, statement FROM (SELECT 1 AS turn, polrelid::regclass::text AS name, \
     format('CREATE POLICY %I ON %s', polname, polrelid::regclass::text) || ",
    policy_clauses!(),
    " AS statement FROM pg_policy p \
     UNION ALL SELECT 2, polrelid::regclass::text, \
       format('COMMENT ON POLICY %I ON %s IS %L', polname, polrelid::regclass::text, description) \
       FROM pg_policy p JOIN pg_description ON objoid = p.oid AND classoid = 'pg_policy'::regclass \
     UNION ALL SELECT 3, oid::regclass::text, format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oid::regclass::text) \
       FROM pg_class WHERE relrowsecurity \
     UNION ALL SELECT 3, oid::regclass::text, format('ALTER TABLE %s FORCE ROW LEVEL SECURITY', oid::regclass::text) \
       FROM pg_class WHERE relforcerowsecurity) s ORDER BY turn, statement"
);

/// The titles of `\d` with the queries of their lines, for the table with this OID as a literal.
pub(super) fn describe_sections(oid: &str) -> [(&'static str, String); 5] {
    let bound = "|| ' ' || pg_get_expr(c.relpartbound, c.oid) FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid";
    [
        (
            "Partition of:",
            format!("SELECT inhparent::regclass::text {bound} WHERE inhrelid = {oid}::oid AND relkind IN ('r', 'p')"),
        ),
        (
            "Partition key:",
            format!("SELECT pg_get_partkeydef(partrelid) FROM pg_partitioned_table WHERE partrelid = {oid}::oid"),
        ),
        (
            "Partitions:",
            format!(
                "SELECT inhrelid::regclass::text {bound} WHERE inhparent = {oid}::oid AND relkind IN ('r', 'p') ORDER BY 1"
            ),
        ),
        (
            "Row security:",
            format!(
                "SELECT CASE WHEN relforcerowsecurity THEN 'enabled, for the owner too' ELSE 'enabled' END \
                 FROM pg_class WHERE oid = {oid}::oid AND relrowsecurity"
            ),
        ),
        (
            "Policies:",
            format!(
                "SELECT quote_ident(polname) || {} FROM pg_policy p WHERE polrelid = {oid}::oid ORDER BY 1",
                policy_clauses!()
            ),
        ),
    ]
}
