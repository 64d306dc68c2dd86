//! Deferrable UNIQUE and PRIMARY KEY constraints.
//!
//! Their entries end in the row's own key, as those of a plain index do, so duplicates can stand side by side for a while. Two
//! transactions that insert the same key therefore write different entries, and only the check sets them against each other:
//! it reads all entries of the key, and that read must hold at the commit.

use super::super::Env;
use super::super::keys::IndexLayout;
use super::super::run::Context;
use super::events::{Cause, Check, check_later};
use super::layout::TableLayout;
use super::unique::waits;
use super::writer::Change;
use super::{Row, violation};
use quorate_planner::catalog::{Index, Table};
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_txn::{LockMode, LockWait, Scan, Transaction};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};

/// Queues a check for each new key of the index at `place`; of many keys, for those that are duplicates by now.
pub(super) async fn entries_written(
    context: &mut Context<'_>,
    layout: &TableLayout,
    place: usize,
    changes: &[Change],
) -> Result<()> {
    let (index, entries) = (&layout.table.indexes[place], &layout.secondary[place]);
    let places: Vec<usize> = entries.columns.iter().map(|column| column.place).collect();
    let all_wait = context.env.events.has_room(changes.len()) && context.env.facts.deferred.has_room(changes.len());
    for row in changes.iter().filter(|change| !change.keeps(&places)).filter_map(Change::after) {
        let values: Row = places.iter().map(|place| row[*place].clone()).collect();
        let may_collide = index.nulls_equal || !values.iter().any(Value::is_null);
        if may_collide && (all_wait || is_duplicate(context.txn, entries, &values).await?) {
            let (table, constraint, deferral) = (layout.table.id, index.id.0, index.deferral);
            check_later(context.env, Check { table, constraint, deferral, values, cause: Cause::Entry })?;
        }
    }
    Ok(())
}

/// Fails if two rows have one of the keys.
pub(super) async fn verify(
    txn: &mut Transaction,
    env: &mut Env,
    (table, index): (&Table, &Index),
    checks: &[&Check],
) -> Result<()> {
    let entries = IndexLayout::new(table, index);
    for check in checks {
        if is_duplicate(txn, &entries, &check.values).await? {
            return Err(violation::unique(env, table, index, &check.values));
        }
    }
    Ok(())
}

async fn is_duplicate(txn: &mut Transaction, entries: &IndexLayout, values: &[Value]) -> Result<bool> {
    interrupt::turn(32).await?;
    let (key, waits) = (entries.prefix_key(values), waits(txn));
    if waits {
        // No entry has this very key. Its lock makes the later of two writers wait, and then see the other's entry.
        txn.get(&key, Some((LockMode::NoKeyUpdate, LockWait::Wait))).await?;
    }
    let (span, looks_only) = (Span::prefix(&key), planted("deferred-key-unread"));
    if !looks_only {
        txn.must_stay_valid(span.clone(), &None);
    }
    let lock = waits.then_some((LockMode::KeyShare, LockWait::Wait));
    Ok(txn.scan(Scan { limit: Some(2), lock, looks_only, ..Scan::all(span) }).await?.pairs.len() > 1)
}
