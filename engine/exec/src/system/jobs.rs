//! The rows of `quorate.jobs` (SHOW JOBS): the statements that other sessions are running, on all nodes that answer,
//! and the durable jobs.
//!
//! Invariant: a role without `pg_read_all_stats` sees only the sessions of users whose rights it has.

use crate::Row;
use crate::backup::records;
use crate::cluster::{ClusterTableColumns, number_value};
use crate::eval::SessionInfo;
use quorate_sort::IndirectSort;
use quorate_storage::NodeId;
use quorate_txn::Client;
use quorate_txn::jobs::{JobStatus, StageUnit};
use quorate_types::error::Result;
use quorate_types::{Interval, Value};
use std::cmp::Reverse;

/// The rows: the durable jobs, then the statements, each with the oldest first.
pub async fn rows(client: &Client, facts: &SessionInfo) -> Result<Vec<Row>> {
    let is_own = |user: &str| facts.catalog.role_named(user).is_some_and(|role| facts.actor.has_privileges_of(role.id));
    let mut jobs = client.jobs().await;
    jobs.retain(|(_, job)| {
        job.session != facts.process_id && (facts.actor.can_see_other_sessions() || is_own(&job.user))
    });
    jobs.indirect_sort_by_key(|(_, job)| Reverse(job.elapsed));
    let layout = ClusterTableColumns::of("jobs");
    let mut durable = records::jobs(client).await?;
    durable.retain(|(job, _)| facts.actor.can_see_other_sessions() || is_own(&job.user));
    let now = facts.runtime.wall_clock_micros();
    let durable = durable.into_iter().map(|(job, heartbeat)| records::job_row(&layout, now, job, heartbeat));
    Ok(durable.chain(jobs.into_iter().map(|(node, job)| row(&layout, node, job))).collect())
}

fn row(layout: &ClusterTableColumns, node: NodeId, job: JobStatus) -> Row {
    let micros = i64::try_from(job.elapsed.as_millis() * 1_000).unwrap_or(i64::MAX);
    let unit = job.stage.map(|stage| match stage.unit {
        StageUnit::Ranges => "ranges",
        StageUnit::Writes => "writes",
    });
    layout.row([
        ("node_id", number_value(node.0)),
        ("session", job.session.into()),
        ("user_name", job.user.into()),
        ("state", Value::text(if job.committing { "committing" } else { "running" })),
        ("elapsed", Interval::new(0, 0, micros).into()),
        ("rows_read", number_value(job.rows_read)),
        ("rows_written", number_value(job.rows_written)),
        ("done", job.stage.map(|stage| number_value(stage.done)).into()),
        ("total", job.stage.map(|stage| number_value(stage.total)).into()),
        ("unit", unit.into()),
        ("statement", job.statement.into()),
        ("job_id", Value::Null),
        ("error", Value::Null),
    ])
}
