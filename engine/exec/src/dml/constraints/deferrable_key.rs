//! Deferrable UNIQUE and PRIMARY KEY constraints.
//!
//! Their entries end in the row's primary key, like those of a non-unique index, so duplicates can coexist for a while.
//! Two transactions that insert the same key therefore write different entries, and only the check makes them conflict:
//! it reads all entries of the key, and the commit validates that read.

use super::unique::{first_entries, waits_for_other_writers};
use super::{presence, violation};
use crate::change::RowChange;
use crate::dml::Row;
use crate::dml::events::{can_defer_all_checks, queue_entry_check};
use crate::eval::{Context, Env};
use crate::keys::{IndexLayout, UniqueKey};
use crate::layout::TableLayout;
use crate::state::events::{CheckCause, KeyCheck};
use quorate_planner::catalog::{Index, Table};
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_txn::{LockExtent, LockMode, LockWait, Scan, Transaction};
use quorate_types::Value;
use quorate_types::error::Result;

/// Queues a check for each new key of the index at position `place`. With many keys, queues only those that are
/// duplicates now.
pub(in crate::dml) async fn queue_uniqueness_checks(
    context: &mut Context<'_>,
    layout: &TableLayout,
    place: usize,
    changes: &[RowChange],
) -> Result<()> {
    let (index, entries) = (&layout.table.indexes[place], &layout.secondary[place]);
    let places: Vec<usize> = entries.columns.iter().map(|column| column.place).collect();
    let all_wait = can_defer_all_checks(context.env, changes.len());
    let mut keys = Vec::new();
    for (at, change) in changes.iter().enumerate() {
        let Some(row) = change.after().filter(|_| !change.leaves_unchanged(&places)) else { continue };
        let values: Row = places.iter().map(|place| row[*place].clone()).collect();
        if index.nulls_equal || !values.iter().any(Value::is_null) {
            keys.push((at, values));
        }
    }
    let queued = if all_wait {
        vec![true; keys.len()]
    } else {
        let prefixes = keys.iter().map(|(_, values)| entries.prefix_key(values)).collect();
        find_duplicate_flags(context.txn, prefixes).await?
    };
    for ((at, values), _) in keys.into_iter().zip(queued).filter(|(_, is_queued)| *is_queued) {
        queue_entry_check(context.env, at, (&layout.table, index), values, CheckCause::Entry)?;
    }
    Ok(())
}

/// Fails if two rows have one of the keys.
pub(in crate::dml) async fn verify_unique(
    txn: &mut Transaction,
    env: &mut Env,
    (table, index): (&Table, &Index),
    checks: &[&KeyCheck],
) -> Result<()> {
    let entries = IndexLayout::new(table, index);
    let prefixes = checks.iter().map(|check| entries.prefix_key(&check.values)).collect();
    let Some(at) = find_duplicate_flags(txn, prefixes).await?.into_iter().position(|is_duplicate| is_duplicate) else {
        return Ok(());
    };
    if txn.has_firm_locks() {
        let unique = UniqueKey { key: entries.prefix_key(&checks[at].values), is_prefix: true, is_of_row: false };
        let found = first_entries(txn, vec![Scan { limit: Some(2), ..Scan::all(Span::prefix(&unique.key)) }]).await?;
        let primary = IndexLayout::new(table, &table.primary);
        let rows = found
            .iter()
            .flatten()
            .map(|entry| entries.row_key_of(&primary.prefix, entry))
            .collect::<Result<Vec<_>>>()?;
        presence::await_writers(txn, &rows, &[&unique]).await?;
    }
    Err(violation::unique_error(env, table, index, &checks[at].values))
}

/// Whether several entries begin with each of the keys.
async fn find_duplicate_flags(txn: &mut Transaction, keys: Vec<Vec<u8>>) -> Result<Vec<bool>> {
    let (waits, looks_only) = (waits_for_other_writers(txn), planted("deferred-key-unread"));
    // The later of two writers waits here, and then sees the other's entry.
    txn.take_guard_locks(&keys, LockExtent::WHOLE).await?;
    let lock = waits.then_some((LockMode::KeyShare, LockWait::Wait));
    let mut scans = Vec::with_capacity(keys.len());
    for key in keys {
        if !looks_only {
            txn.require_valid_at_commit(Span::prefix(&key), &None);
        }
        scans.push(Scan { limit: Some(2), lock, looks_only, ..Scan::all(Span::prefix(&key)) });
    }
    Ok(first_entries(txn, scans).await?.iter().map(|entries| entries.len() > 1).collect())
}
