//! Turns the entries of a scan into its rows: fetches, decodes, filters and locks them.
//!
//! A row that was locked after it passed the filter is read again, since its newest version may differ.

use super::{PageEntries, PendingRowKeys, fetch, lock_request, points, prefilter};
use crate::Row;
use crate::eval::Context;
use crate::keys::ScanLayout;
use bytes::Bytes;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{Expr, LockSpec, Scan};
use quorate_txn::{LockMode, UsedColumns};
use quorate_types::Value;
use quorate_types::error::Result;

/// Whether the filter must see what the statement has done with the rows before.
pub(super) fn filters_row_by_row(scan: &Scan, context: &Context<'_>) -> bool {
    context.env.calls_row_by_row() && scan.filter.as_ref().is_some_and(Expr::has_effects)
}

pub(super) async fn passes_filter(scan: &Scan, row: &[Value], context: &mut Context<'_>) -> Result<bool> {
    match &scan.filter {
        Some(filter) => context.holds(filter, row).await,
        None => Ok(true),
    }
}

/// The row in `value`, which was read with the lock of the scan, if it passes the filter.
pub(super) async fn decode_and_filter_row(
    scan: &Scan,
    layout: &ScanLayout,
    (key, value): (&[u8], &[u8]),
    context: &mut Context<'_>,
) -> Result<Option<Row>> {
    let row = layout.decode_lazily(value)?;
    if !passes_filter(scan, &row, context).await? {
        return Ok(None);
    }
    if hold_row_lock(scan, key, context)? { Ok(Some(layout.parse_lazy_documents(row)?)) } else { Ok(None) }
}

/// Like [`decode_and_filter_row`], of a row that passed the filter before it was locked. The filter is not asked twice about the
/// same row.
async fn refilter_locked_row(
    scan: &Scan,
    layout: &ScanLayout,
    (key, value): (&[u8], &[u8]),
    context: &mut Context<'_>,
) -> Result<Option<Row>> {
    // Any other scan has recorded its first read, so S can have moved only if the row is unchanged.
    let may_differ = scan.skips_locked() && has_snapshot_advanced(context);
    if may_differ || has_snapshot_advanced(context) && !scan.filter.as_ref().is_some_and(Expr::is_volatile) {
        return decode_and_filter_row(scan, layout, (key, value), context).await;
    }
    hold_row_lock(scan, key, context)?.then(|| layout.parse_lazy_documents(layout.decode_lazily(value)?)).transpose()
}

/// Holds a row for FOR UPDATE or another row lock. False if a later statement of the transaction has changed it, so
/// that it is left out.
pub(in crate::operator) fn hold_row_lock(scan: &Scan, key: &[u8], context: &mut Context<'_>) -> Result<bool> {
    let Some(lock @ LockSpec { must_hold: true, .. }) = scan.lock else { return Ok(true) };
    if let Some(snapshot) = context.env.snapshot
        && let Some(position) = context.txn.written_since(key, snapshot)?
        && (context.program.target.is_none() || context.env.nesting.is_inner_write(position))
    {
        return Ok(false);
    }
    context.txn.require_locked_row_valid(key, &lock_protected_columns(scan, lock.mode));
    Ok(true)
}

/// The columns that other transactions may not change while the row is locked in this mode.
fn lock_protected_columns(scan: &Scan, mode: LockMode) -> UsedColumns {
    (mode == LockMode::KeyShare).then(|| scan.table.key_columns().into())
}

/// Whether the next rows are locked: a lock that only prepares a write is up to the transaction.
pub(in crate::operator) fn locks_rows(scan: &Scan, context: &Context<'_>) -> bool {
    scan.lock.is_some_and(|lock| lock.must_hold || context.txn.should_lock_before_write())
}

/// Whether S has moved since the statement began, so that a row which it has only looked at may have changed.
pub(in crate::operator) fn has_snapshot_advanced(context: &mut Context<'_>) -> bool {
    context.env.snapshot.map(|it| context.txn.resolve_snapshot(it).read_id()) != Some(context.reader().read_id())
}

/// Takes the next part of `pairs`, and returns the row of each entry in it: decoded or fetched, filtered, locked.
pub(in crate::operator) async fn entry_rows(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: &mut PageEntries,
    context: &mut Context<'_>,
) -> Result<Vec<Option<Row>>> {
    let mut rows = Vec::with_capacity(pairs.len());
    if let Some(parts) = &layout.covering {
        for (key, suffix) in pairs {
            let row = layout.decode_entry(parts, &key, &suffix)?;
            rows.push(passes_filter(scan, &row, context).await?.then_some(row));
        }
        return Ok(rows);
    }
    if let Some(values) = fetch::fetch_rows_now(scan, layout, pairs, context)? {
        for value in values {
            let row = layout.decode_lazily(&value.ok_or_else(fetch::dangling_entry_error)?)?;
            rows.push(if passes_filter(scan, &row, context).await? {
                Some(layout.parse_lazy_documents(row)?)
            } else {
                None
            });
        }
        return Ok(rows);
    }
    let locks = locks_rows(scan, context);
    let mut stored = stored_pairs(scan, layout, pairs, locks && scan.filter.is_none(), context).await?;
    let is_read_again = locks && scan.filter.is_some();
    if is_read_again {
        let (mut places, mut keys) = (Vec::new(), Vec::new());
        for (place, pair) in stored.iter_mut().enumerate() {
            if let Some((key, value)) = pair.take()
                && passes_filter(scan, &layout.decode_lazily(&value)?, context).await?
            {
                places.push(place);
                keys.push(key.to_vec());
            }
        }
        let values = context.reader().get_many_columns(&keys, lock_request(scan.lock), &layout.used).await?;
        for ((place, key), value) in places.into_iter().zip(keys).zip(values) {
            stored[place] = value.map(|value| (Bytes::from(key), value));
        }
    }
    for pair in stored {
        rows.push(match pair {
            Some((key, value)) if is_read_again => refilter_locked_row(scan, layout, (&key, &value), context).await?,
            Some((key, value)) => decode_and_filter_row(scan, layout, (&key, &value), context).await?,
            None => None,
        });
    }
    Ok(rows)
}

/// The keys and values of the rows that index entries belong to; locked, if they are not in the entries and `locks` says so.
/// Takes the next part of the entries, and returns one slot for each, with `None` for a skipped or dropped row.
pub(super) async fn stored_pairs(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: &mut PageEntries,
    locks: bool,
    context: &mut Context<'_>,
) -> Result<Vec<Option<(Bytes, Bytes)>>> {
    if layout.is_primary || pairs.len() == 0 {
        return Ok(std::mem::take(pairs).map(Some).collect());
    }
    let keys = pairs.as_slice().iter().map(|(_, entry)| layout.row_key(entry)).collect::<Result<Vec<_>>>()?;
    let is_sifted = !locks && prefilter::should_prefilter(scan, context);
    let mut values = match locks {
        true => context.get_rows(&keys, lock_request(scan.lock), &layout.used).await?,
        false if !is_sifted => points::read_unlocked(scan, &keys, &layout.used, context).await?,
        false if scan.skips_locked() => {
            context.reader().without_large_values().peek_many_partial(&keys, &layout.used).await?
        }
        false => context.reader().without_large_values().get_many_partial(&keys, None, &layout.used).await?,
    };
    if values.contains(&None) && !scan.skips_locked() {
        return Err(fetch::dangling_entry_error());
    }
    if is_sifted && values.iter().flatten().any(|row| prefilter::needs_large_values(layout, row)) {
        box_in_place(|| prefilter::load_part(scan, layout, &keys, &mut values, context)).await?;
    }
    pairs.take(values.len()).for_each(drop);
    Ok(keys.into_iter().zip(values).map(|(key, value)| value.map(|value| (Bytes::from(key), value))).collect())
}

/// Keys of the rows that pass the filter.
pub(super) async fn keys_passing_filter(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: Vec<(Bytes, Bytes)>,
    context: &mut Context<'_>,
) -> Result<Vec<Vec<u8>>> {
    let mut keys = Vec::new();
    for (key, value) in pairs {
        if passes_filter(scan, &layout.decode_lazily(&value)?, context).await? {
            keys.push(key.to_vec());
        }
    }
    Ok(keys)
}

/// Locks the rows of the next part of `keys`, and no more than `most`; returns those that still pass the filter.
pub(super) async fn lock_rows(
    scan: &Scan,
    layout: &ScanLayout,
    keys: &mut PendingRowKeys,
    most: usize,
    context: &mut Context<'_>,
) -> Result<Vec<Row>> {
    let next = &keys.as_slice()[..most.min(keys.len())];
    let values = context.reader().get_many_partial(next, lock_request(scan.lock), &layout.used).await?;
    let mut rows = Vec::with_capacity(values.len());
    for (key, value) in keys.take(values.len()).zip(values) {
        let Some(value) = value else { continue };
        rows.extend(refilter_locked_row(scan, layout, (&key, &value), context).await?);
    }
    Ok(rows)
}

/// Like [`lock_rows`], for all parts of `keys`.
pub(super) async fn lock_all_rows(
    scan: &Scan,
    layout: &ScanLayout,
    keys: Vec<Vec<u8>>,
    context: &mut Context<'_>,
) -> Result<Vec<Row>> {
    let mut keys = keys.into_iter();
    let mut rows = Vec::new();
    while keys.len() > 0 {
        rows.extend(lock_rows(scan, layout, &mut keys, usize::MAX, context).await?);
    }
    Ok(rows)
}
