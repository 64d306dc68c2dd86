//! The read of one key of a unique index as a plain call, for the fused operator (`point.rs`). `None` says that it declines.
//!
//! A plain call cannot release a lock. So it locks at once only where the scan would keep the lock whatever the row holds. Elsewhere it
//! looks at the row first, and leaves one that is absent or fails the filter to the scan.

use super::{hold_row_lock, lock_request, locks_rows, points};
use crate::Row;
use crate::eval::{Context, Env};
use crate::key_spans::set_point_key;
use crate::keys::ScanLayout;
use bytes::Bytes;
use quorate_planner::plan::{Expr, LockSpec, Scan};
use quorate_txn::{Isolation, UsedColumns};

/// The outcome of [`read_key`].
#[derive(Clone, Copy)]
pub struct KeyRead {
    /// Whether the index was searched. A NULL finds nothing without that.
    is_searched: bool,
    /// Whether the index has the key.
    is_stored: bool,
    /// Whether its row comes out of the scan.
    pub has_row: bool,
}

impl KeyRead {
    /// Counts the read for monitoring. Call it once the statement cannot decline any more.
    pub fn record_stats(self, scan: &Scan, env: &Env) {
        env.facts.state.activity.count_scans(scan, usize::from(self.is_searched), usize::from(self.is_stored));
    }
}

/// Whether the value of a LIMIT surely lets a first row pass.
pub fn allows_row(limit: Option<&Expr>, env: &Env) -> bool {
    limit.is_none_or(|limit| {
        env.eval_borrowed(limit, &[]).is_ok_and(|count| count.as_i64().is_none_or(|count| count > 0))
    })
}

/// Reads the row of a scan into `row`. `key` is a buffer.
pub fn read_key(
    scan: &Scan,
    layout: &ScanLayout,
    key: &mut Vec<u8>,
    row: &mut Row,
    context: &mut Context<'_>,
) -> Option<KeyRead> {
    if !allows_row(scan.limit.as_ref(), context.env) {
        return None;
    }
    if !set_point_key(key, &layout.index, scan.spans.first()?, context.env).ok()? {
        return Some(KeyRead { is_searched: false, is_stored: false, has_row: false });
    }
    if layout.is_primary {
        return read_row(scan, layout, (key, must_read_before_lock(scan, context)?), row, context);
    }
    if scan.lock.is_some() && !locks_rows(scan, context) {
        return None;
    }
    let Some(entry) = get(key, None, &None, context)? else { return Some(KEY_NOT_FOUND) };
    if let Some(parts) = &layout.covering {
        *row = layout.decode_entry(parts, key, &entry).ok()?;
        return Some(KeyRead { is_stored: true, has_row: passes_filter(scan, row, context.env)?, ..KEY_NOT_FOUND });
    }
    let looks_first = scan.lock.is_some() && scan.filter.is_some();
    read_row(scan, layout, (&layout.row_key(&entry).ok()?, looks_first), row, context).filter(|read| read.is_stored)
}

const KEY_NOT_FOUND: KeyRead = KeyRead { is_searched: true, is_stored: false, has_row: false };

/// Whether a read by primary key must look at its row before it locks. Above READ COMMITTED it declines instead: after a look, S
/// could no longer move past the holder of the lock.
fn must_read_before_lock(scan: &Scan, context: &Context<'_>) -> Option<bool> {
    match context.txn.isolation() {
        _ if points::needs_only_one_read(scan, context) => Some(false),
        Isolation::Serializable if points::is_only_read_of_txn(context) => Some(false),
        Isolation::ReadCommitted => Some(true),
        Isolation::Serializable | Isolation::Snapshot => None,
    }
}

fn read_row(
    scan: &Scan,
    layout: &ScanLayout,
    (key, looks_first): (&[u8], bool),
    row: &mut Row,
    context: &mut Context<'_>,
) -> Option<KeyRead> {
    let Some(value) = get(key, scan.lock.filter(|_| !looks_first), &layout.used, context)? else {
        return (!looks_first).then_some(KEY_NOT_FOUND);
    };
    layout.lazy().decode_into(&value, row).ok()?;
    if !passes_filter(scan, row, context.env)? {
        return (!looks_first).then_some(KeyRead { is_stored: true, ..KEY_NOT_FOUND });
    }
    if looks_first && get(key, scan.lock, &layout.used, context)? != Some(value) {
        return None;
    }
    let has_row = hold_row_lock(scan, key, context).ok()?;
    if layout.unparsed.is_some() {
        *row = layout.parse_lazy_documents(std::mem::take(row)).ok()?;
    }
    Some(KeyRead { is_stored: true, has_row, ..KEY_NOT_FOUND })
}

fn passes_filter(scan: &Scan, row: &Row, env: &Env) -> Option<bool> {
    scan.filter.as_ref().map_or(Some(true), |filter| env.holds(filter, row).ok())
}

fn get(key: &[u8], lock: Option<LockSpec>, columns: &UsedColumns, context: &mut Context<'_>) -> Option<Option<Bytes>> {
    context.reader().get_now(key, lock_request(lock), columns).ok()?
}
