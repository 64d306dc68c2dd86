//! The SQL functions of replication slots, and `pg_replication_slots`.

use super::begin_latest_read;
use super::slots::{self, OUTPUT_PLUGIN, SlotSession, commit_end_lsn, newest_position};
use crate::Row;
use crate::cluster::call::SlotCall;
use crate::eval::Context;
use crate::monitor::{ActiveSlotStatus, MonitorRequest};
use crate::monitor_call::collect_node_lists;
use quorate_pgclient::replication::Lsn;
use quorate_storage::Feature;
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::lsn;

impl SlotCall {
    pub(super) async fn perform(&self, context: &mut Context<'_>) -> Result<Value> {
        let facts = context.env.facts.clone();
        let placed = |name: &str, position: Lsn| Value::Record(vec![name.into(), lsn::value(position.0)].into());
        match self {
            SlotCall::Create { name, plugin, is_temporary, is_two_phase } => {
                let user = SlotSession::of(&facts)?;
                if *is_two_phase {
                    return Err(slots::two_phase_unsupported_error());
                }
                if context.txn.has_writes() {
                    let message = "cannot create logical replication slot in transaction that has performed writes";
                    return Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
                }
                Ok(placed(name, commit_end_lsn(user.create(name, plugin, *is_temporary).await?)))
            }
            SlotCall::Drop(name) => SlotSession::of(&facts)?.remove(name, false).await.map(|()| Value::text("")),
            SlotCall::Advance(name, to) => Ok(placed(name, SlotSession::of(&facts)?.advance(name, *to).await?)),
            SlotCall::NewestPosition => Ok(lsn::value(newest_position(context.client).await?.0)),
        }
    }
}

/// The rows of `pg_replication_slots`, with the columns in their order. Slots are no part of a transaction's snapshot.
pub async fn slot_rows(context: &mut Context<'_>) -> Result<Vec<Row>> {
    if !context.client.version().has(Feature::Replication) {
        return Ok(Vec::new());
    }
    let slots = slots::list(&mut begin_latest_read(context.client).await?).await?;
    let uses = if slots.is_empty() {
        Vec::new()
    } else {
        collect_node_lists::<ActiveSlotStatus>(context.env, MonitorRequest::Slots).await
    };
    let (catalog, mut rows) = (&context.env.facts.rights, Vec::new());
    for slot in slots {
        let user = uses.iter().map(|(_, user)| user).find(|user| user.name == slot.name);
        let stored = slot.position.map(|id| commit_end_lsn(id).0);
        // A stream stores what its consumer has confirmed only now and then.
        let flushed = user.and_then(|user| user.stream).map_or(0, |stream| stream.flushed);
        let confirmed = stored.map(|stored| stored.max(commit_end_lsn(slots::commit_before(Lsn(flushed))).0));
        rows.push(vec![
            slot.name.as_str().into(),
            OUTPUT_PLUGIN.into(),
            "logical".into(),
            Value::Oid(slot.database.0),
            catalog.database(slot.database).map(|database| database.name.as_str()).into(),
            slot.is_temporary.into(),
            user.is_some().into(),
            user.map(|user| user.pid).into(),
            Value::Null,
            Value::Null,
            stored.map_or(Value::Null, lsn::value),
            confirmed.map_or(Value::Null, lsn::value),
            if stored.is_some() { "reserved" } else { "lost" }.into(),
            Value::Null,
            false.into(),
        ]);
    }
    Ok(rows)
}
