//! The views `pg_stat_progress_*`. Their columns about blocks are NULL.
//!
//! Invariant: of another role's command, a role without `pg_read_all_stats` sees only the session and the database.

use super::{may_see, number};
use crate::monitor::{CommandProgress, ProgressCommand, ProgressPhase};
use crate::system::{SystemRows, oid, text};
use quorate_planner::catalog::DatabaseId;
use quorate_types::Value;

/// Adds the command, if it belongs to the view.
pub fn command(rows: &mut SystemRows<'_>, _node: Value, progress: CommandProgress) {
    let (view, mut values) = match progress.command {
        ProgressCommand::CreateIndex => index(&progress, "CREATE INDEX"),
        ProgressCommand::CreateIndexConcurrently => index(&progress, "CREATE INDEX CONCURRENTLY"),
        ProgressCommand::ReindexConcurrently => index(&progress, "REINDEX CONCURRENTLY"),
        ProgressCommand::CopyFrom => copy(&progress, "COPY FROM"),
        ProgressCommand::CopyTo => copy(&progress, "COPY TO"),
        ProgressCommand::Analyze => analysis(&progress),
    };
    if view != rows.name() {
        return;
    }
    values.push(("relid", oid(progress.relation)));
    if !may_see(rows.env, progress.role) {
        values.clear();
    }
    let database = rows.env.facts.catalog.database(DatabaseId(progress.database));
    let name = database.map(|database| database.name.as_str());
    values.extend([("pid", progress.pid.into()), ("datid", oid(progress.database)), ("datname", name.into())]);
    rows.push_all(&values);
}

/// The name of a view, and the values of its own columns.
type Shown = (&'static str, Vec<(&'static str, Value)>);

fn index(progress: &CommandProgress, command: &str) -> Shown {
    let phase = match progress.phase {
        ProgressPhase::Waiting => "waiting for writers before build",
        ProgressPhase::Scanning => "building index: scanning table",
        ProgressPhase::Finishing => "building index: loading tuples in tree",
    };
    let values = vec![
        ("index_relid", oid(progress.index)),
        ("command", text(command)),
        ("phase", text(phase)),
        ("tuples_done", number(progress.rows)),
    ];
    ("pg_stat_progress_create_index", values)
}

fn copy(progress: &CommandProgress, command: &str) -> Shown {
    let values = vec![
        ("command", text(command)),
        ("type", text("PIPE")),
        ("bytes_processed", number(progress.bytes)),
        // As in PostgreSQL, 0 means that the size is unknown.
        ("bytes_total", number(0)),
        ("tuples_processed", number(progress.rows)),
        ("tuples_excluded", number(progress.excluded)),
    ];
    ("pg_stat_progress_copy", values)
}

fn analysis(progress: &CommandProgress) -> Shown {
    let phase =
        if progress.phase == ProgressPhase::Finishing { "computing statistics" } else { "acquiring sample rows" };
    ("pg_stat_progress_analyze", vec![("phase", text(phase))])
}

/// Adds a BACKUP of `user`. Its `ranges`, those done and all, stand in the columns of tablespaces.
pub fn backup(rows: &mut SystemRows<'_>, user: &str, session: Option<i32>, ranges: Option<(u64, u64)>) {
    let role = rows.env.facts.catalog.role_named(user).map_or(0, |role| role.id.0);
    if !may_see(rows.env, role) {
        return rows.push([("pid", session.into())]);
    }
    rows.push([
        ("pid", session.into()),
        ("phase", text(if ranges.is_some() { "streaming database files" } else { "initializing" })),
        ("tablespaces_streamed", ranges.map(|(done, _)| number(done)).into()),
        ("tablespaces_total", ranges.map(|(_, total)| number(total)).into()),
    ]);
}
