//! The way back: a publication and a slot at the target, to which the source subscribes after the switch.
//!
//! One row that PostgreSQL cannot apply stalls all tables, so each known cause is removed or named beforehand:
//!
//! | cause | remedy |
//! |---|---|
//! | a table without a key is searched by all columns, and `json` has no equality | an operator class at the source |
//! | the sides put a text into different partitions | such a table is published as a whole, and the source chooses |
//! | row security binds the table's owner, as whom PostgreSQL 16 applies | `run_as_owner` in the subscription |
//! | a subscriber's search path is empty; a generated key is not sent | named |

use super::dump::unquoted;
use super::report::{MigrationReport, ReportLevel};
use super::source::SourceDatabase;
use super::sql::{
    COLLATED_PARTITION_CONDITION, PUBLISHABLE_CONDITION, RelationName, USER_RELATIONS_SQL, only_tables_sql,
    quote_identifier,
};
use super::state::{MigrationState, MigrationStateKey};
use super::stop::MigrationStop;
use super::target::TargetDatabase;
use crate::client::SqlError;
use crate::render::quoted;
use crate::repl::{TokenKind, literal, tokenize};
use quorate_pgclient::Error;
use std::collections::{BTreeMap, BTreeSet};

/// The publication at the target, and the subscription and the schema at the source.
const FAILBACK_OBJECT_NAME: &str = "quorate_back";

/// Adds the tables whose changes would stall the way back.
pub(super) async fn check(
    source: &mut SourceDatabase,
    tables: &BTreeSet<RelationName>,
    level: ReportLevel,
    report: &mut MigrationReport,
) -> Result<(), Error> {
    let stalls = |why: &str| format!("a way back would stall {why}");
    if source.session.row("SELECT current_setting('is_superuser')").await? != ["on"] {
        let found =
            keyless_tables_without_equality(source).await?.into_iter().filter(|(table, _)| tables.contains(table));
        let text =
            stalls("at these tables, whose rows PostgreSQL cannot compare; give them a key, or finish as a superuser");
        report.add_finding(level, &text, found.map(|(table, ty)| format!("{table}: {ty}")));
    }
    let condition = "c.relreplident = 'f' AND EXISTS (SELECT FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid \
        WHERE i.indrelid = c.oid AND i.indisprimary AND a.attnum = ANY (i.indkey) AND a.attgenerated <> '')";
    let found: BTreeSet<RelationName> = source.session.query_relation_names(condition).await?;
    let text = stalls("at these tables, whose key is generated; choose another with REPLICA IDENTITY USING INDEX");
    report.add_finding(level, &text, found.intersection(tables));
    let text = stalls("at routines that need a search path; type this at the source");
    report.add_finding(level, &text, search_path_fix_statements(source, tables).await?);
    Ok(())
}

/// The tables without a key, each with a type in its columns that has no equality.
async fn keyless_tables_without_equality(source: &mut SourceDatabase) -> Result<Vec<(RelationName, String)>, Error> {
    let sql = format!(
        "WITH RECURSIVE parts (whole, part) AS (SELECT oid, typbasetype FROM pg_type WHERE typtype = 'd' \
           UNION ALL SELECT oid, typelem FROM pg_type WHERE typcategory = 'A' AND typtype <> 'd' \
           UNION ALL SELECT t.oid, atttypid FROM pg_type t JOIN pg_attribute ON attrelid = t.typrelid WHERE attnum > 0), \
         held (schema, name, id) AS (SELECT n.nspname, c.relname, c.reltype FROM {USER_RELATIONS_SQL} AND {PUBLISHABLE_CONDITION} \
             AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate AND (indisprimary OR indisreplident)) \
           UNION SELECT schema, name, part FROM held JOIN parts ON whole = id) \
         SELECT schema, name, id::regtype FROM held JOIN pg_type t ON t.oid = id WHERE typtype = 'b' AND typcategory <> 'A' \
         AND NOT EXISTS (SELECT FROM pg_opclass o JOIN pg_am m ON m.oid = opcmethod WHERE opcdefault AND amname IN ('btree', 'hash') \
           AND (opcintype = id OR (id, opcintype) IN (\
             SELECT castsource, casttarget FROM pg_cast WHERE castmethod = 'b' AND castcontext = 'i'))) ORDER BY 1, 2"
    );
    Ok(source
        .session
        .query_rows(&sql)
        .await?
        .into_iter()
        .map(|[schema, name, ty]| (RelationName::new(schema, name), ty))
        .collect())
}

/// A statement for each routine that a write to a table calls, and that names an object of a user without its schema.
async fn search_path_fix_statements(
    source: &mut SourceDatabase,
    tables: &BTreeSet<RelationName>,
) -> Result<Vec<String>, Error> {
    let sql = format!(
        "SELECT DISTINCT p.oid::regprocedure, p.proname, n.nspname, c.relname \
         FROM (SELECT 'pg_constraint'::regclass, oid, conrelid FROM pg_constraint \
           UNION ALL SELECT 'pg_constraint'::regclass, k.oid, attrelid FROM pg_constraint k JOIN pg_attribute ON atttypid = contypid \
             WHERE contypid <> 0 \
           UNION ALL SELECT 'pg_class'::regclass, indexrelid, indrelid FROM pg_index \
           UNION ALL SELECT 'pg_trigger'::regclass, oid, tgrelid FROM pg_trigger WHERE tgenabled IN ('A', 'R') \
           UNION ALL SELECT 'pg_attrdef'::regclass, f.oid, adrelid FROM pg_attrdef f \
             JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> '') code (class, id, owner) \
         JOIN pg_depend d ON (d.classid, d.objid, d.refclassid) = (class, id, 'pg_proc'::regclass) \
         JOIN pg_proc p ON p.oid = d.refobjid, {USER_RELATIONS_SQL} AND c.oid = owner"
    );
    let mut called = source.session.query_rows::<4>(&sql).await?;
    called.retain(|[_, _, schema, table]| tables.contains(&RelationName::new(schema.clone(), table.clone())));
    if called.is_empty() {
        return Ok(Vec::new());
    }
    let needy = routines_needing_search_path(source).await?;
    let remedy = |[routine, _, schema, table]: [String; 4]| {
        let path = if schema == "public" { schema.clone() } else { format!("{}, public", quoted(&schema)) };
        format!("ALTER FUNCTION {routine} SET search_path = {path};  -- for {}", RelationName::new(schema, table))
    };
    Ok(called.into_iter().filter(|[_, name, ..]| needy.contains(name)).map(remedy).collect())
}

/// The names of the routines that set no search path although their bodies, or those that they call, rely on one.
async fn routines_needing_search_path(source: &mut SourceDatabase) -> Result<BTreeSet<String>, Error> {
    let sql = "WITH named (name, is_own) AS (SELECT proname, oid >= 16384 FROM pg_proc UNION ALL \
          SELECT typname, oid >= 16384 FROM pg_type) SELECT name FROM named GROUP BY name HAVING bool_and(is_own)";
    let own: BTreeSet<String> = source.session.query_rows(sql).await?.into_iter().map(|[name]| name).collect();
    let sql = "SELECT proname, coalesce(pg_get_function_sqlbody(p.oid), prosrc) FROM pg_proc p JOIN pg_language l ON l.oid = prolang \
        WHERE p.oid >= 16384 AND lanname IN ('sql', 'plpgsql') AND strpos(concat(proconfig), 'search_path=') = 0";
    let (mut open, mut callers) = (Vec::new(), BTreeMap::<String, Vec<String>>::new());
    for [routine, body] in source.session.query_rows(sql).await? {
        let words = tokenize(&body).filter(|piece| !matches!(piece.token, TokenKind::Space | TokenKind::Comment));
        let words = Vec::from_iter([""].into_iter().chain(words.map(|piece| piece.text(&body))).chain([""]));
        for window in words.windows(3) {
            let (before, name, is_call) = (window[0].to_ascii_lowercase(), unquoted(window[1]), window[2] == "(");
            let is_object =
                is_call || window[2] != "." && [":", "from", "join", "into", "update"].contains(&before.as_str());
            match before.as_str() {
                _ if !is_object || !own.contains(&name) => {}
                "." => callers.entry(name).or_default().push(routine.clone()),
                _ => open.push(routine.clone()),
            }
        }
    }
    let mut needy = BTreeSet::new();
    while let Some(routine) = open.pop() {
        open.extend(callers.remove(&routine).unwrap_or_default());
        needy.insert(routine);
    }
    Ok(needy)
}

/// Makes the publication and the slot, which begins behind the last row from the source and before the first write of an
/// application.
pub(super) async fn open(
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<(), MigrationStop> {
    // Slots belong to the whole cluster, so the name tells the database.
    let sql = "SELECT CASE WHEN datname ~ '^[a-z0-9_]{1,40}$' THEN datname::text ELSE oid::text END \
        FROM pg_database WHERE datname = current_database()";
    let [database] = target.row(sql).await?;
    let slot = format!("{FAILBACK_OBJECT_NAME}_{database}");
    state.add(target, MigrationStateKey::WayBack, [slot.clone()]).await?;
    let present: BTreeSet<RelationName> = target.query_relation_names("c.relkind = 'p'").await?;
    let wholes =
        &source.session.query_relation_names::<BTreeSet<RelationName>>(COLLATED_PARTITION_CONDITION).await? & &present;
    let list = if tables.is_empty() {
        String::new()
    } else {
        format!(" FOR TABLE {}", only_tables_sql(tables.union(&wholes)))
    };
    let with = if wholes.is_empty() { "" } else { " WITH (publish_via_partition_root)" };
    target.run(&format!("CREATE PUBLICATION {FAILBACK_OBJECT_NAME}{list}{with}")).await?;
    Ok(target.run(&format!("SELECT pg_create_logical_replication_slot({}, 'pgoutput')", literal(&slot))).await?)
}

/// Removes a way back that was made before a release: it would return the rows that still come from the source.
pub(super) async fn remove_failback(target: &mut TargetDatabase, state: &mut MigrationState) -> Result<(), SqlError> {
    let Some(slot) = state.get(MigrationStateKey::WayBack).filter(|_| !state.has(MigrationStateKey::Released)) else {
        return Ok(());
    };
    let sql = format!(
        "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots \
         WHERE slot_name = {} AND database = current_database()",
        literal(slot)
    );
    target.run(&sql).await?;
    target.run(&format!("DROP PUBLICATION IF EXISTS {FAILBACK_OBJECT_NAME}")).await?;
    state.remove_entries(target, MigrationStateKey::WayBack).await
}

/// Makes the source ready for the way back, if there is one, and returns the advice for the user.
pub(super) async fn prepare_source_for_failback(
    source: &mut SourceDatabase,
    state: &MigrationState,
) -> Result<Option<String>, Error> {
    let Some(slot) = state.get(MigrationStateKey::WayBack) else { return Ok(None) };
    if source.session.row("SELECT current_setting('is_superuser')").await? == ["on"] {
        for ty in BTreeSet::from_iter(keyless_tables_without_equality(source).await?.into_iter().map(|(_, ty)| ty)) {
            source.session.run(&text_equality_ddl(&ty)).await?;
        }
    }
    let sql = format!(
        "SELECT to_regnamespace('{FAILBACK_OBJECT_NAME}') IS NOT NULL, EXISTS (SELECT FROM pg_class WHERE relrowsecurity AND relforcerowsecurity)"
    );
    let [has_operators, binds_owners] = source.session.row(&sql).await?;
    let more = if binds_owners == "t" && source.version >= 16 { ", run_as_owner" } else { "" };
    let operators = match has_operators == "t" {
        true => format!(
            "\nThe source's schema {FAILBACK_OBJECT_NAME} compares the rows of tables without a key. Drop it after the subscription."
        ),
        false => String::new(),
    };
    Ok(Some(format!(
        "The target keeps its changes for the way back. Type this at the source, with the target's URL:\n    \
         CREATE SUBSCRIPTION {FAILBACK_OBJECT_NAME} CONNECTION '...' PUBLICATION {FAILBACK_OBJECT_NAME}\n        \
         WITH (copy_data = false, create_slot = false, slot_name = {}{more});{operators}",
        literal(slot)
    )))
}

/// The statements that make two values of a type equal if their texts are.
fn text_equality_ddl(ty: &str) -> String {
    let class = quote_identifier(ty);
    format!(
        "CREATE SCHEMA IF NOT EXISTS {FAILBACK_OBJECT_NAME}; \
         CREATE FUNCTION {FAILBACK_OBJECT_NAME}.same({ty}, {ty}) RETURNS bool IMMUTABLE STRICT RETURN $1::text = $2::text; \
         CREATE FUNCTION {FAILBACK_OBJECT_NAME}.hash({ty}) RETURNS int IMMUTABLE STRICT RETURN hashtext($1::text); \
         CREATE OPERATOR {FAILBACK_OBJECT_NAME}.= (FUNCTION = {FAILBACK_OBJECT_NAME}.same, LEFTARG = {ty}, RIGHTARG = {ty}); \
         CREATE OPERATOR CLASS {FAILBACK_OBJECT_NAME}.{class} DEFAULT FOR TYPE {ty} USING hash AS OPERATOR 1 {FAILBACK_OBJECT_NAME}.=, FUNCTION 1 {FAILBACK_OBJECT_NAME}.hash({ty})"
    )
}
