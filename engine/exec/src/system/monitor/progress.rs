//! The views `pg_stat_progress_*`. Their columns about blocks are NULL.
//!
//! Invariant: of another role's command, a role without `pg_read_all_stats` sees only the session and the database.

use super::{may_see_role_activity, number_value};
use crate::monitor::{CommandProgress, ProgressCommand, ProgressPhase};
use crate::system::{SystemRows, oid, text};
use quorate_planner::catalog::DatabaseId;
use quorate_types::Value;

/// Adds the command, if it belongs to the view.
pub fn add_progress_row(rows: &mut SystemRows<'_>, _node: Value, progress: CommandProgress) {
    let (view, mut values) = match progress.command {
        ProgressCommand::CreateIndex => index_build_progress(&progress, "CREATE INDEX"),
        ProgressCommand::CreateIndexConcurrently => index_build_progress(&progress, "CREATE INDEX CONCURRENTLY"),
        ProgressCommand::ReindexConcurrently => index_build_progress(&progress, "REINDEX CONCURRENTLY"),
        ProgressCommand::CopyFrom => copy_progress(&progress, "COPY FROM"),
        ProgressCommand::CopyTo => copy_progress(&progress, "COPY TO"),
        ProgressCommand::Analyze => analyze_progress(&progress),
    };
    if view != rows.name() {
        return;
    }
    values.push(("relid", oid(progress.relation)));
    if !may_see_role_activity(rows.env, progress.role) {
        values.clear();
    }
    let database = rows.env.facts.catalog.database(DatabaseId(progress.database));
    let name = database.map(|database| database.name.as_str());
    values.extend([("pid", progress.pid.into()), ("datid", oid(progress.database)), ("datname", name.into())]);
    rows.push_variable_columns(&values);
}

/// The name of a view, and the values of its own columns.
type ProgressViewRow = (&'static str, Vec<(&'static str, Value)>);

fn index_build_progress(progress: &CommandProgress, command: &str) -> ProgressViewRow {
    let phase = match progress.phase {
        ProgressPhase::Waiting => "waiting for writers before build",
        ProgressPhase::Scanning => "building index: scanning table",
        ProgressPhase::Finishing => "building index: loading tuples in tree",
    };
    let values = vec![
        ("index_relid", oid(progress.index)),
        ("command", text(command)),
        ("phase", text(phase)),
        ("tuples_done", number_value(progress.rows)),
    ];
    ("pg_stat_progress_create_index", values)
}

fn copy_progress(progress: &CommandProgress, command: &str) -> ProgressViewRow {
    let values = vec![
        ("command", text(command)),
        ("type", text("PIPE")),
        ("bytes_processed", number_value(progress.bytes)),
        // As in PostgreSQL, 0 means that the size is unknown.
        ("bytes_total", number_value(0)),
        ("tuples_processed", number_value(progress.rows)),
        ("tuples_excluded", number_value(progress.excluded)),
    ];
    ("pg_stat_progress_copy", values)
}

fn analyze_progress(progress: &CommandProgress) -> ProgressViewRow {
    let phase =
        if progress.phase == ProgressPhase::Finishing { "computing statistics" } else { "acquiring sample rows" };
    ("pg_stat_progress_analyze", vec![("phase", text(phase))])
}

/// Adds a BACKUP of `user`. Its `ranges`, those done and all, stand in the columns of tablespaces.
pub fn add_backup_progress_row(
    rows: &mut SystemRows<'_>,
    user: &str,
    session: Option<i32>,
    ranges: Option<(u64, u64)>,
) {
    let role = rows.env.facts.catalog.role_named(user).map_or(0, |role| role.id.0);
    if !may_see_role_activity(rows.env, role) {
        return rows.push([("pid", session.into())]);
    }
    rows.push([
        ("pid", session.into()),
        ("phase", text(if ranges.is_some() { "streaming database files" } else { "initializing" })),
        ("tablespaces_streamed", ranges.map(|(done, _)| number_value(done)).into()),
        ("tablespaces_total", ranges.map(|(_, total)| number_value(total)).into()),
    ]);
}
