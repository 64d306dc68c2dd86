//! The rows of `quorate.holds`: all that keeps history beyond the retention.
//!
//! | kind | listed | name |
//! |---|---|---|
//! | `cursor`, `slot`, `backup` | always | its own |
//! | `transaction` | once it is older than the retention | the `application_name` of its session |
//! | `prepared transaction` | likewise | its identifier |
//!
//! Invariant: of another role's session, a role sees no more than in `pg_stat_activity`.

use super::SystemTableQuery;
use super::monitor::may_see_role_activity;
use crate::Row;
use crate::clock::wall_to_pg;
use crate::cluster::{ClusterTableColumns, number_value};
use crate::eval::Context;
use crate::history::descriptors_span;
use crate::monitor_call::transaction_holds;
use quorate_storage::Span;
use quorate_storage::keys::{END_PREFIX, USER_PREFIX};
use quorate_txn::history::holds;
use quorate_txn::{Client, TxnId};
use quorate_types::Value;
use quorate_types::error::Result;
use std::time::Duration;

const TRANSACTION_KIND: &str = "transaction";
const PREPARED_KIND: &str = "prepared transaction";

#[derive(Default)]
struct HoldRow {
    kind: String,
    name: Option<String>,
    id: TxnId,
    /// The time would tell when another role's transaction began.
    hides_time: bool,
    state: &'static str,
    blocked_by: Option<String>,
    node: Option<u64>,
    pid: Option<i32>,
    user: Option<String>,
    database: Option<String>,
}

pub(super) async fn rows(asked: &SystemTableQuery<'_>, context: &mut Context<'_>) -> Result<Vec<Row>> {
    let mut all = named_holds(context).await?;

    // The readers of a feed often look up their cursor, which must not cost a call to every node.
    let is_wanted = |kind: &str| asked.values_of("kind").is_none_or(|kinds| kinds.contains(&Value::text(kind)));
    if is_wanted(TRANSACTION_KIND) || is_wanted(PREPARED_KIND) {
        let floor = context.client.retention_floor().await?;
        if floor > TxnId(0) {
            all.extend(open_transactions(context, floor).await);
            all.extend(prepared_transactions(context, floor).await?);
        }
    }

    let layout = ClusterTableColumns::of("holds");
    let mut rows = Vec::with_capacity(all.len());
    for hold in all {
        let time = if hold.hides_time { Value::Null } else { time_value(context.client, hold.id).await? };
        rows.push(layout.row([
            ("kind", hold.kind.into()),
            ("name", hold.name.into()),
            ("commit_id", number_value(hold.id.0)),
            ("time", time),
            ("state", hold.state.into()),
            ("blocked_by", hold.blocked_by.into()),
            ("node_id", hold.node.map(number_value).into()),
            ("pid", hold.pid.into()),
            ("user_name", hold.user.into()),
            ("database", hold.database.into()),
        ]));
    }
    Ok(rows)
}

async fn time_value(client: &Client, id: TxnId) -> Result<Value> {
    let marks = client.time_marks(TxnId(id.0.saturating_sub(1)), id, Duration::ZERO).await?;
    Ok(marks.time_of(id).map(|time| Value::Timestamptz(wall_to_pg(time))).into())
}

fn state_name(is_lost: bool) -> &'static str {
    if is_lost { "lost" } else { "active" }
}

/// The holds that are stored under a name.
async fn named_holds(context: &mut Context<'_>) -> Result<Vec<HoldRow>> {
    let holds = holds::list(context.txn).await?;
    if holds.is_empty() {
        return Ok(Vec::new());
    }
    let cluster = context.env.facts.cluster.clone();
    let spans = [descriptors_span(), Span::new([USER_PREFIX], [END_PREFIX])];
    let blocker = match context.client.frontier(&spans, context.txn.read_id()).await?.prepared {
        Some(attempt) => cluster.prepared().await?.into_iter().find(|txn| txn.attempt == attempt).map(|txn| txn.gid),
        None => None,
    };
    let row = |hold: holds::RetentionHold| {
        let (kind, name) = hold.name.split_once(':').unwrap_or(("", hold.name.as_str()));
        HoldRow {
            kind: kind.to_owned(),
            name: Some(name.to_owned()),
            id: hold.id,
            state: state_name(hold.lost),
            blocked_by: blocker.clone(),
            ..HoldRow::default()
        }
    };
    Ok(holds.into_iter().map(row).collect())
}

/// The transactions that began below `floor`, and the oldest one of each silent node.
async fn open_transactions(context: &mut Context<'_>, floor: TxnId) -> Vec<HoldRow> {
    let holds = transaction_holds(context.env, floor).await;
    let env = &*context.env;
    let transaction = |node, id, state| HoldRow {
        kind: TRANSACTION_KIND.to_owned(),
        id,
        hides_time: !env.facts.actor.can_see_other_sessions(),
        state,
        node: Some(node),
        ..HoldRow::default()
    };

    let mut rows = Vec::new();
    for (node, hold) in &holds {
        let row = transaction(*node, hold.id, state_name(hold.is_lost));
        rows.push(match &hold.owner {
            Some(owner) => HoldRow {
                name: Some(owner.application.clone()),
                hides_time: !may_see_role_activity(env, owner.role),
                pid: Some(owner.pid),
                user: owner.role_name(&env.facts.rights).map(str::to_owned),
                database: owner.database_name(&env.facts.rights).map(str::to_owned),
                ..row
            },
            None => row,
        });
    }

    for (node, id) in context.client.participants().silent_readers() {
        if id < floor && holds.iter().all(|(answering, _)| *answering != node.0) {
            rows.push(transaction(node.0, id, "unreachable"));
        }
    }
    rows
}

/// The prepared transactions that began below `floor`. `pg_prepared_xacts` shows their owners to every role.
async fn prepared_transactions(context: &mut Context<'_>, floor: TxnId) -> Result<Vec<HoldRow>> {
    let prepared = context.env.facts.cluster.clone().prepared().await?;
    let old = prepared.into_iter().filter(|txn| txn.attempt.birth < floor);
    let rows = old.map(|txn| HoldRow {
        kind: PREPARED_KIND.to_owned(),
        name: Some(txn.gid),
        id: txn.attempt.birth,
        state: state_name(false),
        user: Some(txn.about.owner),
        database: Some(txn.about.database),
        ..HoldRow::default()
    });
    Ok(rows.collect())
}
