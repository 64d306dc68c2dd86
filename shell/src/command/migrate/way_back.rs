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
use super::sql::{PUBLISHABLE, RANGES_IN_A_LANGUAGE, RELATIONS, RelationName, identifier, only};
use super::state::{MigrationState, StateFact};
use super::stop::StopSignal;
use super::target::TargetDatabase;
use crate::client::SqlError;
use crate::render::quoted;
use crate::repl::{TokenKind, literal, pieces};
use quorate_pgclient::Error;
use std::collections::{BTreeMap, BTreeSet};

/// The publication at the target, and the subscription and the schema at the source.
const NAME: &str = "quorate_back";

/// Adds the tables whose changes would stall the way back.
pub(super) async fn check(
    source: &mut SourceDatabase,
    tables: &BTreeSet<RelationName>,
    level: ReportLevel,
    report: &mut MigrationReport,
) -> Result<(), Error> {
    let stalls = |why: &str| format!("a way back would stall {why}");
    if source.session.row("SELECT current_setting('is_superuser')").await? != ["on"] {
        let found = without_equality(source).await?.into_iter().filter(|(table, _)| tables.contains(table));
        let text =
            stalls("at these tables, whose rows PostgreSQL cannot compare; give them a key, or finish as a superuser");
        report.list(level, &text, found.map(|(table, ty)| format!("{table}: {ty}")));
    }
    let condition = "c.relreplident = 'f' AND EXISTS (SELECT FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid \
        WHERE i.indrelid = c.oid AND i.indisprimary AND a.attnum = ANY (i.indkey) AND a.attgenerated <> '')";
    let found: BTreeSet<RelationName> = source.session.names(condition).await?;
    let text = stalls("at these tables, whose key is generated; choose another with REPLICA IDENTITY USING INDEX");
    report.list(level, &text, found.intersection(tables));
    let text = stalls("at routines that need a search path; type this at the source");
    report.list(level, &text, routines_without_path(source, tables).await?);
    Ok(())
}

/// The tables without a key, each with a type in its columns that has no equality.
async fn without_equality(source: &mut SourceDatabase) -> Result<Vec<(RelationName, String)>, Error> {
    let sql = format!(
        "WITH RECURSIVE parts (whole, part) AS (SELECT oid, typbasetype FROM pg_type WHERE typtype = 'd' \
           UNION ALL SELECT oid, typelem FROM pg_type WHERE typcategory = 'A' AND typtype <> 'd' \
           UNION ALL SELECT t.oid, atttypid FROM pg_type t JOIN pg_attribute ON attrelid = t.typrelid WHERE attnum > 0), \
         held (schema, name, id) AS (SELECT n.nspname, c.relname, c.reltype FROM {RELATIONS} AND {PUBLISHABLE} \
             AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate AND (indisprimary OR indisreplident)) \
           UNION SELECT schema, name, part FROM held JOIN parts ON whole = id) \
         SELECT schema, name, id::regtype FROM held JOIN pg_type t ON t.oid = id WHERE typtype = 'b' AND typcategory <> 'A' \
         AND NOT EXISTS (SELECT FROM pg_opclass o JOIN pg_am m ON m.oid = opcmethod WHERE opcdefault AND amname IN ('btree', 'hash') \
           AND (opcintype = id OR (id, opcintype) IN (\
             SELECT castsource, casttarget FROM pg_cast WHERE castmethod = 'b' AND castcontext = 'i'))) ORDER BY 1, 2"
    );
    Ok(source
        .session
        .rows(&sql)
        .await?
        .into_iter()
        .map(|[schema, name, ty]| (RelationName::new(schema, name), ty))
        .collect())
}

/// A statement for each routine that a write to a table calls, and that names an object of a user without its schema.
async fn routines_without_path(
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
         JOIN pg_proc p ON p.oid = d.refobjid, {RELATIONS} AND c.oid = owner"
    );
    let mut called = source.session.rows::<4>(&sql).await?;
    called.retain(|[_, _, schema, table]| tables.contains(&RelationName::new(schema.clone(), table.clone())));
    if called.is_empty() {
        return Ok(Vec::new());
    }
    let needy = needing_path(source).await?;
    let remedy = |[routine, _, schema, table]: [String; 4]| {
        let path = if schema == "public" { schema.clone() } else { format!("{}, public", quoted(&schema)) };
        format!("ALTER FUNCTION {routine} SET search_path = {path};  -- for {}", RelationName::new(schema, table))
    };
    Ok(called.into_iter().filter(|[_, name, ..]| needy.contains(name)).map(remedy).collect())
}

/// The names of the routines that set no search path although their bodies, or those that they call, rely on one.
async fn needing_path(source: &mut SourceDatabase) -> Result<BTreeSet<String>, Error> {
    let sql = "WITH named (name, is_own) AS (SELECT proname, oid >= 16384 FROM pg_proc UNION ALL \
          SELECT typname, oid >= 16384 FROM pg_type) SELECT name FROM named GROUP BY name HAVING bool_and(is_own)";
    let own: BTreeSet<String> = source.session.rows(sql).await?.into_iter().map(|[name]| name).collect();
    let sql = "SELECT proname, coalesce(pg_get_function_sqlbody(p.oid), prosrc) FROM pg_proc p JOIN pg_language l ON l.oid = prolang \
        WHERE p.oid >= 16384 AND lanname IN ('sql', 'plpgsql') AND strpos(concat(proconfig), 'search_path=') = 0";
    let (mut open, mut callers) = (Vec::new(), BTreeMap::<String, Vec<String>>::new());
    for [routine, body] in source.session.rows(sql).await? {
        let words = pieces(&body).filter(|piece| !matches!(piece.token, TokenKind::Space | TokenKind::Comment));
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
) -> Result<(), StopSignal> {
    // Slots belong to the whole cluster, so the name tells the database.
    let sql = "SELECT CASE WHEN datname ~ '^[a-z0-9_]{1,40}$' THEN datname::text ELSE oid::text END \
        FROM pg_database WHERE datname = current_database()";
    let [database] = target.row(sql).await?;
    let slot = format!("{NAME}_{database}");
    state.add(target, StateFact::WayBack, [slot.clone()]).await?;
    let present: BTreeSet<RelationName> = target.names("c.relkind = 'p'").await?;
    let wholes = &source.session.names::<BTreeSet<RelationName>>(RANGES_IN_A_LANGUAGE).await? & &present;
    let list = if tables.is_empty() { String::new() } else { format!(" FOR TABLE {}", only(tables.union(&wholes))) };
    let with = if wholes.is_empty() { "" } else { " WITH (publish_via_partition_root)" };
    target.run(&format!("CREATE PUBLICATION {NAME}{list}{with}")).await?;
    Ok(target.run(&format!("SELECT pg_create_logical_replication_slot({}, 'pgoutput')", literal(&slot))).await?)
}

/// Removes a way back that was made before a release: it would return the rows that still come from the source.
pub(super) async fn undo(target: &mut TargetDatabase, state: &mut MigrationState) -> Result<(), SqlError> {
    let Some(slot) = state.get(StateFact::WayBack).filter(|_| !state.has(StateFact::Released)) else { return Ok(()) };
    let sql = format!(
        "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots \
         WHERE slot_name = {} AND database = current_database()",
        literal(slot)
    );
    target.run(&sql).await?;
    target.run(&format!("DROP PUBLICATION IF EXISTS {NAME}")).await?;
    state.forget(target, StateFact::WayBack).await
}

/// Makes the source ready for the way back, if there is one, and returns the advice for the user.
pub(super) async fn prepare_source(
    source: &mut SourceDatabase,
    state: &MigrationState,
) -> Result<Option<String>, Error> {
    let Some(slot) = state.get(StateFact::WayBack) else { return Ok(None) };
    if source.session.row("SELECT current_setting('is_superuser')").await? == ["on"] {
        for ty in BTreeSet::from_iter(without_equality(source).await?.into_iter().map(|(_, ty)| ty)) {
            source.session.run(&equality_for(&ty)).await?;
        }
    }
    let sql = format!(
        "SELECT to_regnamespace('{NAME}') IS NOT NULL, EXISTS (SELECT FROM pg_class WHERE relrowsecurity AND relforcerowsecurity)"
    );
    let [has_operators, binds_owners] = source.session.row(&sql).await?;
    let more = if binds_owners == "t" && source.version >= 16 { ", run_as_owner" } else { "" };
    let operators = match has_operators == "t" {
        true => format!(
            "\nThe source's schema {NAME} compares the rows of tables without a key. Drop it after the subscription."
        ),
        false => String::new(),
    };
    Ok(Some(format!(
        "The target keeps its changes for the way back. Type this at the source, with the target's URL:\n    \
         CREATE SUBSCRIPTION {NAME} CONNECTION '...' PUBLICATION {NAME}\n        \
         WITH (copy_data = false, create_slot = false, slot_name = {}{more});{operators}",
        literal(slot)
    )))
}

/// The statements that make two values of a type equal if their texts are.
fn equality_for(ty: &str) -> String {
    let class = identifier(ty);
    format!(
        "CREATE SCHEMA IF NOT EXISTS {NAME}; \
         CREATE FUNCTION {NAME}.same({ty}, {ty}) RETURNS bool IMMUTABLE STRICT RETURN $1::text = $2::text; \
         CREATE FUNCTION {NAME}.hash({ty}) RETURNS int IMMUTABLE STRICT RETURN hashtext($1::text); \
         CREATE OPERATOR {NAME}.= (FUNCTION = {NAME}.same, LEFTARG = {ty}, RIGHTARG = {ty}); \
         CREATE OPERATOR CLASS {NAME}.{class} DEFAULT FOR TYPE {ty} USING hash AS OPERATOR 1 {NAME}.=, FUNCTION 1 {NAME}.hash({ty})"
    )
}
