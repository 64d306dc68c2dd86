//! The arguments of the functions that [`HistoryCall`] carries out.

use super::session::{refuse_in_read_only, request_cluster_call};
use crate::cluster::call::{ClusterCall, HistoryCall, SlotCall};
use crate::eval::SessionFunctionCall;
use crate::history::id_of;
use quorate_pgclient::replication::Lsn;
use quorate_txn::TxnId;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::named::base::lsn;
use std::time::Duration;

/// The default of `quorate.wait_for_changes`.
const DEFAULT_WAIT_TIMEOUT: Duration = Duration::from_secs(1);

fn id(call: &SessionFunctionCall<'_>, place: usize) -> Result<Option<TxnId>> {
    call.args.get(place).map_or(Ok(None), id_of)
}

fn request_history_change(call: &SessionFunctionCall<'_>, wanted: HistoryCall, function: &str) -> Result<Value> {
    refuse_in_read_only(call, function)?;
    request_cluster_call(call, ClusterCall::History(wanted), function)
}

pub fn create_cursor(call: &SessionFunctionCall<'_>) -> Result<Value> {
    request_history_change(
        call,
        HistoryCall::CreateCursor(call.text(0).to_owned(), id(call, 1)?),
        "create_cursor(name)",
    )
}

pub fn advance_cursor(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let wanted = HistoryCall::AdvanceCursor(call.text(0).to_owned(), id(call, 1)?.unwrap_or_default());
    request_history_change(call, wanted, "advance_cursor(name, upto)")
}

pub fn drop_cursor(call: &SessionFunctionCall<'_>) -> Result<Value> {
    request_history_change(call, HistoryCall::DropCursor(call.text(0).to_owned()), "drop_cursor(name)")
}

pub fn wait_for_changes(call: &SessionFunctionCall<'_>) -> Result<Value> {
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
    request_cluster_call(
        call,
        ClusterCall::History(HistoryCall::Wait(after, timeout, relation)),
        "wait_for_changes(after)",
    )
}

/// Slots are changed apart from the caller's transaction, which may be read-only.
fn request_slot_call(call: &SessionFunctionCall<'_>, wanted: SlotCall) -> Result<Value> {
    request_cluster_call(call, ClusterCall::History(HistoryCall::Slot(wanted)), "a function of replication")
}

pub fn create_slot(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let (name, plugin) = (call.text(0).to_owned(), call.text(1).to_owned());
    let [is_temporary, is_two_phase] = [2, 3].map(|place| call.optional_arg(place).is_some_and(Value::is_true));
    request_slot_call(call, SlotCall::Create { name, plugin, is_temporary, is_two_phase })
}

pub fn drop_slot(call: &SessionFunctionCall<'_>) -> Result<Value> {
    request_slot_call(call, SlotCall::Drop(call.text(0).to_owned()))
}

pub fn advance_slot(call: &SessionFunctionCall<'_>) -> Result<Value> {
    request_slot_call(
        call,
        SlotCall::Advance(call.text(0).to_owned(), Lsn(call.optional_arg(1).map_or(0, lsn::stored_lsn))),
    )
}

pub fn current_position(call: &SessionFunctionCall<'_>) -> Result<Value> {
    request_slot_call(call, SlotCall::NewestPosition)
}
