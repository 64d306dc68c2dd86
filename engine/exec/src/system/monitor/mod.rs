//! The system tables whose rows all nodes are asked for.
//!
//! ```text
//!   sessions.rs   pg_stat_activity, pg_stat_ssl, pg_stat_gssapi, pg_stat_replication, pg_locks
//!   counters.rs   pg_stat_statements, pg_stat_database, pg_stat_user_tables, pg_stat_user_indexes, pg_stat_wal
//!   progress.rs   pg_stat_progress_*
//!   zero_counters.rs     pg_stat_archiver, pg_stat_bgwriter, ...: the counters of work that is never done
//!   history.rs    quorate.events, slow_statements, recent_commits, commit_steps, heat, metrics, scrubs, memory, work
//! ```
//! Invariant: a role without `pg_read_all_stats` sees the texts of no other role's statements.

mod counters;
mod history;
pub(super) mod progress;
mod sessions;
mod zero_counters;

use super::{SystemRows, SystemTableQuery};
use crate::Row;
use crate::eval::{Context, Env};
use crate::monitor::{INSUFFICIENT_PRIVILEGE_TEXT, MonitorRequest};
use crate::monitor_call::waits::ClusterWaits;
use crate::monitor_call::{collect_node_lists, database_counters, query_all_nodes, transaction_holds};
use futures::future::BoxFuture;
use quorate_planner::catalog::{RoleId, system};
use quorate_txn::TxnId;
use quorate_types::Value;
use quorate_types::error::Result;
use std::collections::BTreeMap;
use std::time::Duration;

/// The rows of the table, if it is one of these.
pub fn rows<'a>(
    asked: &'a SystemTableQuery<'_>,
    context: &'a mut Context<'_>,
) -> BoxFuture<'a, Result<Option<Vec<Row>>>> {
    Box::pin(async move {
        Ok(match (asked.table.schema, asked.table.name) {
            (system::PG_CATALOG_ID, "pg_stat_user_functions" | "pg_stat_xact_user_functions") => {
                Some(zero_counters::function_stats_rows(context.env)?)
            }
            (system::PG_CATALOG_ID, _) => pg_catalog_rows(asked, context.env).await,
            (system::QUORATE_SCHEMA_ID, _) => quorate_schema_rows(asked, context.env).await,
            _ => None,
        })
    })
}

async fn pg_catalog_rows(asked: &SystemTableQuery<'_>, env: &mut Env) -> Option<Vec<Row>> {
    Some(match asked.table.name {
        "pg_stat_activity" => {
            let wants_waits = asked.reads_column("wait_event") || asked.reads_column("wait_event_type");
            let waits = if wants_waits { Some(ClusterWaits::collect_from_nodes(env).await) } else { None };
            let asks_delays = wants_waits && env.facts.state.client.version().has(quorate_storage::Feature::Health);
            let delayed = if asks_delays { collect_node_lists(env, MonitorRequest::Delayed).await } else { Vec::new() };
            let all = collect_node_lists(env, MonitorRequest::Sessions).await;
            let wants_holds = asked.reads_column("backend_xmin");
            let holds = if wants_holds { transaction_holds(env, TxnId(u64::MAX)).await } else { Vec::new() };
            rows_from_replies(asked, env, (all, waits, delayed.into_iter().collect(), holds), sessions::fill_activity)
        }
        "pg_stat_ssl" => {
            let all = collect_node_lists(env, MonitorRequest::Sessions).await;
            rows_from_replies(asked, env, all, sessions::fill_ssl)
        }
        "pg_stat_gssapi" => {
            let all = collect_node_lists(env, MonitorRequest::Sessions).await;
            rows_from_replies(asked, env, all, sessions::fill_gssapi)
        }
        "pg_stat_progress_create_index" | "pg_stat_progress_copy" | "pg_stat_progress_analyze" => {
            rows_from_node_lists(asked, env, MonitorRequest::Progress, progress::add_progress_row).await
        }
        "pg_stat_wal" => {
            let all = query_all_nodes(env, MonitorRequest::Work).await;
            rows_from_replies(asked, env, all, counters::fill_wal_stats)
        }
        "pg_stat_archiver" => rows_from_replies(asked, env, (), zero_counters::fill_archiver_stats),
        "pg_stat_bgwriter" | "pg_stat_recovery_prefetch" => {
            rows_from_replies(asked, env, (), zero_counters::fill_zero_counters)
        }
        "pg_stat_database_conflicts" => rows_from_replies(asked, env, (), zero_counters::fill_recovery_conflicts),
        "pg_stat_replication" if env.facts.state.client.version().has(quorate_storage::Feature::Replication) => {
            let all = (
                collect_node_lists(env, MonitorRequest::Slots).await,
                collect_node_lists(env, MonitorRequest::Sessions).await,
            );
            rows_from_replies(asked, env, all, sessions::fill_replication)
        }
        "pg_locks" => {
            let waits = ClusterWaits::collect_from_nodes(env).await;
            rows_from_replies(asked, env, waits, sessions::fill_locks)
        }
        "pg_stat_statements" => {
            let all = collect_node_lists(env, MonitorRequest::Shapes).await;
            rows_from_replies(asked, env, all, counters::fill_statement_stats)
        }
        "pg_stat_database" => {
            let wants_blocks = asked.reads_column("blks_read") || asked.reads_column("blks_hit");
            let work = if wants_blocks { query_all_nodes(env, MonitorRequest::Work).await } else { Vec::new() };
            let all = (database_counters(env).await, collect_node_lists(env, MonitorRequest::Sessions).await, work);
            rows_from_replies(asked, env, all, counters::fill_database_stats)
        }
        name @ ("pg_stat_user_tables" | "pg_stat_all_tables" | "pg_stat_user_indexes" | "pg_stat_all_indexes") => {
            let tally = database_counters(env).await.remove(&env.facts.database_id.0).unwrap_or_default();
            rows_from_replies(
                asked,
                env,
                tally,
                if name.ends_with("tables") { counters::fill_table_stats } else { counters::fill_index_stats },
            )
        }
        _ => return None,
    })
}

async fn quorate_schema_rows(asked: &SystemTableQuery<'_>, env: &mut Env) -> Option<Vec<Row>> {
    Some(match asked.table.name {
        "events" => rows_from_node_lists(asked, env, MonitorRequest::Events, history::add_event_row).await,
        "slow_statements" => {
            rows_from_node_lists(asked, env, MonitorRequest::Slow, history::add_slow_statement_row).await
        }
        "recent_commits" => rows_from_node_lists(asked, env, MonitorRequest::Commits, history::commit).await,
        "commit_steps" => {
            rows_from_node_lists(asked, env, MonitorRequest::Commits, history::add_commit_step_rows).await
        }
        "memory" => {
            let all = query_all_nodes(env, MonitorRequest::Memory).await;
            rows_from_replies(asked, env, all, history::fill_memory_usage)
        }
        "scrubs" => {
            let all = query_all_nodes(env, MonitorRequest::Scrubs).await;
            rows_from_replies(asked, env, all, history::fill_scrubs)
        }
        "work" => {
            let all = query_all_nodes(env, MonitorRequest::Work).await;
            rows_from_replies(asked, env, all, history::fill_node_counters)
        }
        "heat" => {
            let (cluster, every_key) = (env.facts.cluster.clone(), crate::cluster::full_key_span());
            // The view needs no quorum, so without one it lacks only the ranges.
            let ranges = if asked.reads_column("range_id") { cluster.ranges(&every_key).await.ok() } else { None };
            let all = collect_node_lists(env, MonitorRequest::Heat).await;
            rows_from_replies(asked, env, (all, ranges.unwrap_or_default()), history::fill_heat_map)
        }
        "metrics" => rows_from_node_lists(asked, env, MonitorRequest::Samples, history::add_metric_sample_row).await,
        _ => return None,
    })
}

fn rows_from_replies<T>(
    asked: &SystemTableQuery<'_>,
    env: &Env,
    answers: T,
    fill: fn(&mut SystemRows<'_>, T),
) -> Vec<Row> {
    let mut rows = SystemRows::new(asked, env, BTreeMap::new());
    fill(&mut rows, answers);
    rows.rows
}

/// The rows that `add` makes of each entry of the nodes' lists.
async fn rows_from_node_lists<T: bincode::Decode<()>>(
    asked: &SystemTableQuery<'_>,
    env: &mut Env,
    question: MonitorRequest,
    add: fn(&mut SystemRows<'_>, Value, T),
) -> Vec<Row> {
    let entries = collect_node_lists::<T>(env, question).await;
    let mut rows = SystemRows::new(asked, env, BTreeMap::new());
    entries.into_iter().for_each(|(node, entry)| add(&mut rows, number_value(node), entry));
    rows.rows
}

/// Whether the current role may see what `role` runs.
pub(super) fn may_see_role_activity(env: &Env, role: u32) -> bool {
    env.facts.actor.can_see_other_sessions() || env.facts.actor.has_privileges_of(RoleId(role))
}

fn number_value(number: u64) -> Value {
    Value::Int8(i64::try_from(number).unwrap_or(i64::MAX))
}

fn milliseconds(duration: Duration) -> Value {
    Value::Float8(duration.as_micros() as f64 / 1_000.0)
}
