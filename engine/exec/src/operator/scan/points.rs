//! Reads by primary key that lock only the rows that they return.
//!
//! ```text
//!   one key     lock and read in one request; release the lock if the row fails the filter
//!   many keys   look at the rows; lock those that pass, and check them again
//! ```
//! Below SERIALIZABLE, a statement does not wait for a row that is missing from its snapshot, or fails the filter there.
//! SERIALIZABLE validates its reads. So it waits for a single row whatever that holds, and locks a missing key: either spares
//! it a conflict.

use super::{decode_and_filter_row, hold_row_lock, lock_request, passes_filter};
use crate::Row;
use crate::eval::Context;
use crate::keys::ScanLayout;
use crate::program::CalledRoutines;
use bytes::Bytes;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::Scan;
use quorate_txn::{Error as TxnError, Isolation, LockWait, UsedColumns};
use quorate_types::error::Result;
use std::time::Duration;

/// How long NOWAIT tries to read a row whose lock was refused, since the row may be absent or fail the filter.
const NOWAIT_READ_TIMEOUT: Duration = Duration::from_millis(250);

/// Takes a row, with the position of its key.
type KeyedRowSink<'s> = &'s mut (dyn FnMut(usize, Row) + Send);

/// Whether one read with the scan's lock is all that its keys need.
pub fn needs_only_one_read(scan: &Scan, context: &Context<'_>) -> bool {
    match scan.lock {
        Some(_) => scan.filter.is_none() && matches!(context.txn.isolation(), Isolation::Serializable),
        None => scan.lock_above.is_none() || !scan.skips_locked(),
    }
}

/// The values of the first of `keys`, as many as a part holds, without the scan's lock.
pub async fn read_unlocked(
    scan: &Scan,
    keys: &[Vec<u8>],
    columns: &UsedColumns,
    context: &mut Context<'_>,
) -> Result<Vec<Option<Bytes>>> {
    match scan.skips_locked() {
        true => Ok(context.reader().peek_many_partial(keys, columns).await?),
        false => context.get_rows(keys, None, columns).await,
    }
}

/// The row of `key`, if it passes the filter.
pub async fn read_one(scan: &Scan, layout: &ScanLayout, key: Vec<u8>, context: &mut Context<'_>) -> Result<Vec<Row>> {
    let mut rows = Vec::new();
    let found = match lock_then_filter(scan, layout, &key, &mut rows, context).await? {
        Some(found) => found,
        None => Box::pin(read_next_keys(scan, layout, &[key], &mut |_, row| rows.push(row), context)).await?.stored,
    };
    context.env.facts.state.activity.count_scans(scan, 1, found);
    Ok(rows)
}

/// Locks a row before it is known to pass, and adds it to `rows` if it does. Returns the number of stored rows, or `None` if
/// the row must be looked at first.
async fn lock_then_filter(
    scan: &Scan,
    layout: &ScanLayout,
    key: &[u8],
    rows: &mut Vec<Row>,
    context: &mut Context<'_>,
) -> Result<Option<usize>> {
    // The lock goes first only where it spares a conflict, or where the filter cannot tell.
    let is_pure = scan.filter.as_ref().is_none_or(|filter| !filter.is_volatile() && !filter.calls_routine());
    let is_serializable = matches!(context.txn.isolation(), Isolation::Serializable);
    let Some(lock) = scan.lock.filter(|_| is_pure || is_serializable) else { return Ok(None) };
    let wait = if lock.wait == LockWait::Wait && !is_serializable { LockWait::NoWait } else { lock.wait };
    let mark = context.txn.mark();
    let read = context.reader().get_columns(key, Some((lock.mode, wait)), &layout.used).await;
    let value = match read {
        Err(refusal @ TxnError::LockNotAvailable { .. }) => {
            let is_final = lock.wait == LockWait::NoWait && !context.txn.is_readable(key, NOWAIT_READ_TIMEOUT).await?;
            return if is_final { Err(refusal.into()) } else { Ok(None) };
        }
        value => value?,
    };
    let Some(value) = value else {
        if !is_serializable {
            context.txn.unlock_since(mark).await;
        }
        return Ok(Some(0));
    };
    context.count_entries(1);
    let locked = context.txn.mark();
    if !is_pure {
        // A routine in the filter may lock this very row.
        context.txn.forget_locked_rows();
    }
    match decode_and_filter_row(scan, layout, (key, &value), context).await? {
        Some(row) => rows.push(row),
        None if is_only_read_of_txn(context) => {}
        None => context.txn.unlock_key(key, mark, locked).await,
    }
    Ok(Some(1))
}

/// Whether the transaction consists of one scan, so that its end releases the locks at once.
pub fn is_only_read_of_txn(context: &Context<'_>) -> bool {
    let (env, program) = (&*context.env, context.program);
    let is_one_scan = program.init.is_empty()
        && program.ctes.is_empty()
        && program.source.as_ref().is_some_and(|source| source.inputs.is_empty());
    is_one_scan && env.is_alone && env.nesting.depth == 0 && env.nesting.calls == CalledRoutines::None
}

/// The extent of a part that was read.
pub struct ReadExtent {
    pub keys: usize,
    /// The number of those keys that have a row.
    pub stored: usize,
}

/// Reads the first of `keys`, as many as a part holds, and gives the rows that pass the filter to `sink`, in order.
pub async fn read_next_keys(
    scan: &Scan,
    layout: &ScanLayout,
    keys: &[Vec<u8>],
    sink: KeyedRowSink<'_>,
    context: &mut Context<'_>,
) -> Result<ReadExtent> {
    let is_plain = needs_only_one_read(scan, context);
    let values = match is_plain {
        true => context.get_rows(keys, lock_request(scan.lock), &layout.used).await?,
        false => context.reader().peek_many_partial(keys, &layout.used).await?,
    };
    let keys = &keys[..values.len()];
    let part = ReadExtent { keys: keys.len(), stored: values.iter().flatten().count() };
    context.count_entries(part.stored);
    if !is_plain && scan.lock.is_some() {
        return box_in_place(|| lock_passing_rows(scan, layout, (keys, values), sink, context)).await.map(|()| part);
    }
    for (at, value) in values.into_iter().enumerate() {
        if let Some(value) = value
            && let Some(row) = decode_and_filter_row(scan, layout, (&keys[at], &value), context).await?
        {
            sink(at, row);
        }
    }
    Ok(part)
}

/// Locks those of the rows that were looked at which pass the filter, and gives `sink` the ones that still do.
async fn lock_passing_rows(
    scan: &Scan,
    layout: &ScanLayout,
    (keys, seen): (&[Vec<u8>], Vec<Option<Bytes>>),
    sink: KeyedRowSink<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    let is_validated = !scan.skips_locked() && context.txn.isolation() != Isolation::ReadCommitted;
    if is_validated && scan.filter.as_ref().is_some_and(|filter| filter.is_volatile()) {
        // The filter may move S, which must not pass a change of the rows that it drops.
        context.reader().get_presence(keys, None, &layout.used).await?;
    }
    let (mut places, mut passing, mut dropped) = (Vec::new(), Vec::new(), Vec::new());
    for (at, value) in seen.iter().enumerate() {
        if let Some(value) = value
            && (scan.filter.is_none() || passes_filter(scan, &layout.decode_row(value)?, context).await?)
        {
            places.push(at);
            passing.push(keys[at].clone());
        } else if is_validated {
            dropped.push(keys[at].clone());
        }
    }
    // Only the dropped rows enter the read set before the wait, so S may move past the holders of the others.
    context.reader().get_presence(&dropped, None, &layout.used).await?;
    let locked = context.reader().get_many_columns(&passing, lock_request(scan.lock), &layout.used).await?;
    for (at, value) in places.into_iter().zip(locked) {
        let Some(stored) = &value else { continue };
        let row = layout.decode_row(stored)?;
        if (value == seen[at] || passes_filter(scan, &row, context).await?) && hold_row_lock(scan, &keys[at], context)?
        {
            sink(at, row);
        }
    }
    Ok(())
}
