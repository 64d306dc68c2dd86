//! The tables of the schema `quorate` whose rows come from the cluster. `cluster` formats the rows.

use crate::Row;
use crate::cluster::{
    ClusterTableColumns, ClusterWarning, commit_rows, in_doubt_rows, lock_rows, node_rows, range_rows, setting_rows,
    text, token_rows,
};
use crate::eval::Env;
use crate::monitor::{MonitorRequest, SessionStatus};
use crate::monitor_call::collect_node_lists;
use quorate_planner::catalog::RoleId;
use quorate_txn::Attempt;
use quorate_txn::inspect::CurrentStatement;
use quorate_types::error::{Error, Result};
use std::collections::{BTreeMap, BTreeSet};

/// The rows of a table of the schema `quorate`.
///
/// # Errors
/// Those of the cluster; 0A000 for a table without rows of its own.
pub async fn rows(name: &str, env: &mut Env) -> Result<Vec<Row>> {
    let facts = env.facts.clone();
    let (cluster, viewer) = (facts.cluster.as_ref(), facts.key_redactor());
    match name {
        "nodes" => node_rows(cluster).await,
        "ranges" => range_rows(cluster, viewer, None).await,
        "cluster_settings" => setting_rows(cluster).await,
        "warnings" => {
            let layout = ClusterTableColumns::of("warnings");
            let row = |it: ClusterWarning| layout.row([("kind", text(it.kind)), ("message", text(it.message))]);
            Ok(cluster.warnings().await?.into_iter().map(row).collect())
        }
        "join_tokens" => token_rows(cluster).await,
        "locks" => {
            let all = cluster.inspect().await?;
            let sessions = all.iter().flat_map(|(_, shown)| &shown.sessions);
            let sessions: BTreeMap<Attempt, &CurrentStatement> = sessions.map(|work| (work.attempt, work)).collect();
            let own = if viewer.actor.can_see_other_sessions() { None } else { Some(visible_session_pids(env).await) };
            Ok(all.iter().flat_map(|(_, shown)| lock_rows(shown, viewer, &sessions, own.as_ref())).collect())
        }
        "in_doubt" => {
            let named = cluster.prepared().await?.into_iter().map(|txn| (txn.attempt, txn.gid)).collect();
            let shown = cluster.inspect().await?;
            Ok(shown.iter().flat_map(|(_, shown)| in_doubt_rows(shown, viewer, &named)).collect())
        }
        "commits" => Ok(cluster.inspect().await?.into_iter().flat_map(commit_rows).collect()),
        _ => Err(Error::internal(format!("the system table \"quorate.{name}\" has no rows"))),
    }
}

/// The process ids of the sessions of roles whose rights the current role has.
async fn visible_session_pids(env: &mut Env) -> BTreeSet<i32> {
    let sessions = collect_node_lists::<SessionStatus>(env, MonitorRequest::Sessions)
        .await
        .into_iter()
        .map(|(_, session)| session);
    sessions
        .filter(|session| env.facts.actor.has_privileges_of(RoleId(session.role)))
        .map(|session| session.pid)
        .collect()
}
