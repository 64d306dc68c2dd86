//! The arguments of the functions that [`HistoryCall`] carries out.

use super::session::{ask_cluster, refuse_in_read_only};
use crate::cluster::call::{ClusterCall, HistoryCall, SlotCall};
use crate::eval::HostedCall;
use crate::history::id_of;
use quorate_pgclient::replication::Lsn;
use quorate_txn::TxnId;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::named::base::lsn;
use std::time::Duration;

/// The default of `quorate.wait_for_changes`.
const DEFAULT_WAIT_TIMEOUT: Duration = Duration::from_secs(1);

fn id(call: &HostedCall<'_>, place: usize) -> Result<Option<TxnId>> {
    call.args.get(place).map_or(Ok(None), id_of)
}

fn change(call: &HostedCall<'_>, wanted: HistoryCall, function: &str) -> Result<Value> {
    refuse_in_read_only(call, function)?;
    ask_cluster(call, ClusterCall::History(wanted), function)
}

pub fn create_cursor(call: &HostedCall<'_>) -> Result<Value> {
    change(call, HistoryCall::CreateCursor(call.text(0).to_owned(), id(call, 1)?), "create_cursor(name)")
}

pub fn advance_cursor(call: &HostedCall<'_>) -> Result<Value> {
    let wanted = HistoryCall::AdvanceCursor(call.text(0).to_owned(), id(call, 1)?.unwrap_or_default());
    change(call, wanted, "advance_cursor(name, upto)")
}

pub fn drop_cursor(call: &HostedCall<'_>) -> Result<Value> {
    change(call, HistoryCall::DropCursor(call.text(0).to_owned()), "drop_cursor(name)")
}

pub fn wait_for_changes(call: &HostedCall<'_>) -> Result<Value> {
    let Some(after) = id(call, 0)? else { return Ok(Value::Null) };
    let timeout = match call.args.get(1) {
        Some(Value::Interval(time)) => {
            let days = i64::from(time.months) * 30 + i64::from(time.days);
            let micros = days.saturating_mul(86_400_000_000).saturating_add(time.micros);
            Duration::from_micros(u64::try_from(micros).unwrap_or(0))
        }
        _ => DEFAULT_WAIT_TIMEOUT,
    };
    let relation = call.args.get(2).and_then(Value::as_i64).map(|oid| u32::try_from(oid).unwrap_or(0));
    ask_cluster(call, ClusterCall::History(HistoryCall::Wait(after, timeout, relation)), "wait_for_changes(after)")
}

/// Slots are changed apart from the caller's transaction, which may be read-only.
fn of_slots(call: &HostedCall<'_>, wanted: SlotCall) -> Result<Value> {
    ask_cluster(call, ClusterCall::History(HistoryCall::Slot(wanted)), "a function of replication")
}

pub fn create_slot(call: &HostedCall<'_>) -> Result<Value> {
    let (name, plugin) = (call.text(0).to_owned(), call.text(1).to_owned());
    let [is_temporary, is_two_phase] = [2, 3].map(|place| call.given(place).is_some_and(Value::is_true));
    of_slots(call, SlotCall::Create { name, plugin, is_temporary, is_two_phase })
}

pub fn drop_slot(call: &HostedCall<'_>) -> Result<Value> {
    of_slots(call, SlotCall::Drop(call.text(0).to_owned()))
}

pub fn advance_slot(call: &HostedCall<'_>) -> Result<Value> {
    of_slots(call, SlotCall::Advance(call.text(0).to_owned(), Lsn(call.given(1).map_or(0, lsn::position))))
}

pub fn current_position(call: &HostedCall<'_>) -> Result<Value> {
    of_slots(call, SlotCall::NewestPosition)
}
