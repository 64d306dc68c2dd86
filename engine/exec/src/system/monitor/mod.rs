//! The system tables whose rows all nodes are asked for.
//!
//! ```text
//!   sessions.rs   pg_stat_activity, pg_stat_ssl, pg_stat_gssapi, pg_stat_replication, pg_locks
//!   counters.rs   pg_stat_statements, pg_stat_database, pg_stat_user_tables, pg_stat_user_indexes, pg_stat_wal
//!   progress.rs   pg_stat_progress_*
//!   absent.rs     pg_stat_archiver, pg_stat_bgwriter, ...: the counters of work that is never done
//!   history.rs    quorate.events, slow_statements, recent_commits, commit_steps, heat, metrics, scrubs, memory, work
//! ```
//! Invariant: a role without `pg_read_all_stats` sees the texts of no other role's statements.

mod absent;
mod counters;
mod history;
pub(super) mod progress;
mod sessions;

use super::{SystemQuery, SystemRows};
use crate::Row;
use crate::eval::{Context, Env};
use crate::monitor::{HIDDEN, MonitorRequest};
use crate::monitor_call::waits::ClusterWaits;
use crate::monitor_call::{ask, ask_all, tallies};
use futures::future::BoxFuture;
use quorate_planner::catalog::{RoleId, system};
use quorate_types::Value;
use quorate_types::error::Result;
use std::collections::BTreeMap;
use std::time::Duration;

/// The rows of the table, if it is one of these.
pub fn rows<'a>(asked: &'a SystemQuery<'_>, context: &'a mut Context<'_>) -> BoxFuture<'a, Result<Option<Vec<Row>>>> {
    Box::pin(async move {
        Ok(match (asked.table.schema, asked.table.name) {
            (system::PG_CATALOG_ID, "pg_stat_user_functions" | "pg_stat_xact_user_functions") => {
                Some(absent::functions(context.env)?)
            }
            (system::PG_CATALOG_ID, _) => of_postgresql(asked, context.env).await,
            (system::QUORATE_ID, _) => of_quorate(asked, context.env).await,
            _ => None,
        })
    })
}

async fn of_postgresql(asked: &SystemQuery<'_>, env: &mut Env) -> Option<Vec<Row>> {
    Some(match asked.table.name {
        "pg_stat_activity" => {
            let wants_waits = asked.wants("wait_event") || asked.wants("wait_event_type");
            let waits = if wants_waits { Some(ClusterWaits::ask(env).await) } else { None };
            let asks_delays = wants_waits && env.facts.state.client.version().has(quorate_storage::Feature::Health);
            let delayed = if asks_delays { ask_all(env, MonitorRequest::Delayed).await } else { Vec::new() };
            let all = ask_all(env, MonitorRequest::Sessions).await;
            filled(asked, env, (all, waits, delayed.into_iter().collect()), sessions::activity)
        }
        "pg_stat_ssl" => {
            let all = ask_all(env, MonitorRequest::Sessions).await;
            filled(asked, env, all, sessions::ssl)
        }
        "pg_stat_gssapi" => {
            let all = ask_all(env, MonitorRequest::Sessions).await;
            filled(asked, env, all, sessions::gssapi)
        }
        "pg_stat_progress_create_index" | "pg_stat_progress_copy" | "pg_stat_progress_analyze" => {
            listed(asked, env, MonitorRequest::Progress, progress::command).await
        }
        "pg_stat_wal" => {
            let all = ask(env, MonitorRequest::Work).await;
            filled(asked, env, all, counters::log)
        }
        "pg_stat_archiver" => filled(asked, env, (), absent::archiver),
        "pg_stat_bgwriter" | "pg_stat_recovery_prefetch" => filled(asked, env, (), absent::zeros),
        "pg_stat_database_conflicts" => filled(asked, env, (), absent::conflicts),
        "pg_stat_replication" if env.facts.state.client.version().has(quorate_storage::Feature::Replication) => {
            let all = (ask_all(env, MonitorRequest::Slots).await, ask_all(env, MonitorRequest::Sessions).await);
            filled(asked, env, all, sessions::replication)
        }
        "pg_locks" => {
            let waits = ClusterWaits::ask(env).await;
            filled(asked, env, waits, sessions::locks)
        }
        "pg_stat_statements" => {
            let all = ask_all(env, MonitorRequest::Shapes).await;
            filled(asked, env, all, counters::statements)
        }
        "pg_stat_database" => {
            let wants_blocks = asked.wants("blks_read") || asked.wants("blks_hit");
            let work = if wants_blocks { ask(env, MonitorRequest::Work).await } else { Vec::new() };
            let all = (tallies(env).await, ask_all(env, MonitorRequest::Sessions).await, work);
            filled(asked, env, all, counters::databases)
        }
        name @ ("pg_stat_user_tables" | "pg_stat_all_tables" | "pg_stat_user_indexes" | "pg_stat_all_indexes") => {
            let tally = tallies(env).await.remove(&env.facts.database_id.0).unwrap_or_default();
            filled(asked, env, tally, if name.ends_with("tables") { counters::tables } else { counters::indexes })
        }
        _ => return None,
    })
}

async fn of_quorate(asked: &SystemQuery<'_>, env: &mut Env) -> Option<Vec<Row>> {
    Some(match asked.table.name {
        "events" => listed(asked, env, MonitorRequest::Events, history::event).await,
        "slow_statements" => listed(asked, env, MonitorRequest::Slow, history::slow_statement).await,
        "recent_commits" => listed(asked, env, MonitorRequest::Commits, history::commit).await,
        "commit_steps" => listed(asked, env, MonitorRequest::Commits, history::commit_steps).await,
        "memory" => {
            let all = ask(env, MonitorRequest::Memory).await;
            filled(asked, env, all, history::memory)
        }
        "scrubs" => {
            let all = ask(env, MonitorRequest::Scrubs).await;
            filled(asked, env, all, history::scrubs)
        }
        "work" => {
            let all = ask(env, MonitorRequest::Work).await;
            filled(asked, env, all, history::work)
        }
        "heat" => {
            let (cluster, every_key) = (env.facts.cluster.clone(), crate::cluster::every_key());
            // The view needs no quorum, so without one it lacks only the ranges.
            let ranges = if asked.wants("range_id") { cluster.ranges(&every_key).await.ok() } else { None };
            let all = ask_all(env, MonitorRequest::Heat).await;
            filled(asked, env, (all, ranges.unwrap_or_default()), history::heat)
        }
        "metrics" => listed(asked, env, MonitorRequest::Samples, history::sample).await,
        _ => return None,
    })
}

fn filled<T>(asked: &SystemQuery<'_>, env: &Env, answers: T, fill: fn(&mut SystemRows<'_>, T)) -> Vec<Row> {
    let mut rows = SystemRows::new(asked, env, BTreeMap::new());
    fill(&mut rows, answers);
    rows.rows
}

/// The rows that `add` makes of each entry of the nodes' lists.
async fn listed<T: bincode::Decode<()>>(
    asked: &SystemQuery<'_>,
    env: &mut Env,
    question: MonitorRequest,
    add: fn(&mut SystemRows<'_>, Value, T),
) -> Vec<Row> {
    let entries = ask_all::<T>(env, question).await;
    let mut rows = SystemRows::new(asked, env, BTreeMap::new());
    entries.into_iter().for_each(|(node, entry)| add(&mut rows, number(node), entry));
    rows.rows
}

/// Whether the current role may see what `role` runs.
fn may_see(env: &Env, role: u32) -> bool {
    env.facts.actor.sees_others() || env.facts.actor.holds(RoleId(role))
}

fn number(number: u64) -> Value {
    Value::Int8(i64::try_from(number).unwrap_or(i64::MAX))
}

fn milliseconds(duration: Duration) -> Value {
    Value::Float8(duration.as_micros() as f64 / 1_000.0)
}
