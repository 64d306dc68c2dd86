//! Routines and triggers in lists and dumps. A dump has triggers after the rows, so that loading does not fire them.

use super::definitions::query_text_rows;
use super::describe::{Listing, USER_SCHEMA_CONDITION};
use super::literal;
use crate::client::SqlError;
use crate::repl::qualify_with_pg_catalog;
use crate::repl::shell::Shell;
use std::collections::BTreeMap;

/// A body may name tables and routines that come later.
pub(super) const DISABLE_BODY_CHECKS_SQL: &str = "SET check_function_bodies = off";

/// Selects the statements that follow the rows in a dump, each with its relation or routine. The state of a trigger is set in a
/// partitioned table before it is set in the partitions.
pub(super) const POST_DATA_QUERY: &str = "SELECT name, statement FROM ( \
    SELECT 1 AS turn, tgrelid::regclass::text AS name, pg_get_triggerdef(oid, true) AS statement FROM pg_trigger \
      WHERE NOT tgisinternal AND tgparentid = 0 \
    UNION ALL SELECT 2 + (SELECT count(*) FROM pg_partition_ancestors(t.tgrelid)), t.tgrelid::regclass::text, \
      format('ALTER TABLE %s %s TRIGGER %I', t.tgrelid::regclass::text, CASE t.tgenabled WHEN 'D' THEN 'DISABLE' \
        WHEN 'R' THEN 'ENABLE REPLICA' WHEN 'A' THEN 'ENABLE ALWAYS' ELSE 'ENABLE' END, t.tgname) \
      FROM pg_trigger t LEFT JOIN pg_trigger above ON above.oid = t.tgparentid WHERE t.tgenabled <> coalesce(above.tgenabled, 'O') \
    UNION ALL SELECT 3, t.tgrelid::regclass::text, \
      format('COMMENT ON TRIGGER %I ON %s IS %L', t.tgname, t.tgrelid::regclass::text, d.description) \
      FROM pg_description d JOIN pg_trigger t ON t.oid = d.objoid WHERE d.classoid = 'pg_trigger'::regclass \
    UNION ALL SELECT 3, objoid::regprocedure::text, format('COMMENT ON ROUTINE %s IS %L', objoid::regprocedure::text, description) \
      FROM pg_description WHERE classoid = 'pg_proc'::regclass AND objoid >= 16384) parts ORDER BY turn, statement";

/// The CREATE of the routine `p`. The server writes none for an aggregate.
pub(super) const CREATE_ROUTINE_SQL: &str = "COALESCE((SELECT format('CREATE AGGREGATE %s.%I(%s) (%s)', p.pronamespace::regnamespace, p.proname, \
      COALESCE(NULLIF(pg_get_function_arguments(p.oid), ''), '*'), concat_ws(', ', \
        'SFUNC = ' || aggtransfn::text, 'STYPE = ' || format_type(aggtranstype, NULL), 'INITCOND = ' || quote_literal(agginitval), \
        'FINALFUNC = ' || NULLIF(aggfinalfn::text, '-'), CASE WHEN aggfinalextra THEN 'FINALFUNC_EXTRA' END, \
        'FINALFUNC_MODIFY = ' || CASE aggfinalmodify WHEN 's' THEN 'SHAREABLE' WHEN 'w' THEN 'READ_WRITE' END, \
        'COMBINEFUNC = ' || NULLIF(aggcombinefn::text, '-'), 'SSPACE = ' || NULLIF(aggtransspace, 0), \
        'PARALLEL = ' || CASE p.proparallel WHEN 's' THEN 'SAFE' WHEN 'r' THEN 'RESTRICTED' END)) \
    FROM pg_aggregate WHERE p.prokind = 'a' AND aggfnoid = p.oid), pg_get_functiondef(p.oid))";

/// The CREATE of each routine, by its signature.
pub(super) fn create_statements(shell: &mut Shell) -> Result<BTreeMap<String, String>, SqlError> {
    let sql = format!(
        "SELECT p.oid::regprocedure, {CREATE_ROUTINE_SQL} FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace \
         WHERE p.oid >= 16384 AND {USER_SCHEMA_CONDITION} AND n.nspname !~ '^pg_'"
    );
    Ok(query_text_rows(shell, &sql)?.into_iter().map(|[name, create]| (name, create.trim_end().to_owned())).collect())
}

/// Each table with the function of one of its triggers.
pub(super) fn trigger_functions(shell: &mut Shell) -> Result<Vec<[String; 2]>, SqlError> {
    query_text_rows(shell, "SELECT tgrelid::regclass, tgfoid::regprocedure FROM pg_trigger WHERE NOT tgisinternal")
}

/// `\df`: the routines whose names fit.
pub(super) fn list(shell: &mut Shell, listing: &Listing<'_>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT n.nspname AS schema, p.proname AS name, pg_get_function_arguments(p.oid) AS arguments, \
                pg_get_function_result(p.oid) AS result, CASE p.prokind WHEN 'p' THEN 'procedure' WHEN 'a' THEN 'aggregate' ELSE 'function' END AS kind \
         FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace WHERE {} ORDER BY 1, 2, 3",
        listing.condition("p.proname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

/// The query of a line for each trigger of a relation.
pub(super) fn triggers_query(oid: &str) -> String {
    format!(
        "SELECT regexp_replace(pg_get_triggerdef(oid, true), '^CREATE (CONSTRAINT )?TRIGGER ', '') || \
                CASE tgenabled WHEN 'D' THEN ' (disabled)' WHEN 'R' THEN ' (on replicas)' WHEN 'A' THEN ' (always)' ELSE '' END \
         FROM pg_trigger WHERE tgrelid = {}::oid AND NOT tgisinternal ORDER BY tgname",
        literal(oid)
    )
}
