//! ON CONFLICT. DO UPDATE decides row by row, since a row may meet one that the statement has just written; the keys for these
//! decisions are read and locked ahead, many at a time.

use super::super::keys::UniqueKey;
use super::super::memory::HASHED;
use super::super::run::Context;
use super::layout::TableLayout;
use super::unique::{depend_on, find_keys, read_keys, waits};
use super::writer::{Change, TableWriter};
use super::{Row, foreign_key};
use quorate_net::runtime::boxed;
use quorate_planner::plan::dml::ConflictUpdate;
use quorate_planner::plan::{CteId, OnConflict};
use quorate_txn::api::{LockMode, LockWait};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;

/// Rows of DO UPDATE whose keys are read at a time.
const READ_AHEAD: usize = 256;

/// Writes a batch of new rows as the clause says, and leaves in `changes` those that were written.
pub async fn apply(
    context: &mut Context<'_>,
    writer: &mut TableWriter<'_>,
    clause: &OnConflict,
    changes: &mut Vec<Change>,
    touched: &mut BTreeSet<Vec<u8>>,
) -> Result<()> {
    if writer.rules.has_triggers_before() {
        // The statement gives one row at a time.
        let mut kept = Vec::with_capacity(changes.len());
        for mut change in std::mem::take(changes) {
            if writer.before_row(context, &mut change).await? {
                kept.push(change);
            }
        }
        *changes = kept;
    }
    writer.prepare(context, changes)?;
    let rules = writer.rules;
    if !rules.policies.is_empty() {
        // A row that is not written must not learn of a conflict either.
        Box::pin(super::check_option::must_pass(context, rules, changes)).await?;
    }
    let (layout, proposed) = (writer.layout.clone(), std::mem::take(changes));
    let Some(update) = &clause.update else {
        *changes = without_conflicts(context, &layout, clause, proposed).await?;
        return writer.write(context, changes).await;
    };
    let (count, mut proposed) = (proposed.len(), proposed.into_iter());
    for place in 0..count {
        if place % READ_AHEAD == 0 && proposed.len() > 1 {
            let next = &proposed.as_slice()[..proposed.len().min(READ_AHEAD)];
            boxed(|| read_ahead(context, writer, clause, update.lock, next)).await?;
        }
        let Some(row) = proposed.next().map(Change::into_row) else { break };
        let mut change = match existing_row(context, &layout, clause, update, &row).await? {
            None => [Change::Insert(row)],
            Some(old) => {
                if !rules.policies.is_empty() {
                    Box::pin(super::check_option::must_pass_existing(context, rules, &old)).await?;
                }
                if let Some((named, leaf)) = writer.named.filter(|(named, _)| !named.policies.is_empty()) {
                    let row = super::partition::from_leaf(leaf, &named.table, old.clone());
                    Box::pin(super::check_option::must_pass_existing(context, named, &row)).await?;
                }
                let Some(new) = updated(context, &layout, update, (&old, row), touched).await? else { continue };
                let mut change = [Change::Update { old, new }];
                if !writer.before_row(context, &mut change[0]).await? {
                    continue;
                }
                writer.prepare(context, &mut change)?;
                change
            }
        };
        writer.write(context, &mut change).await?;
        touch(context, touched, layout.primary.row_key(change[0].row()))?;
        changes.extend(change);
    }
    Ok(())
}

/// Reads the keys that writing `proposed` rows one by one will ask for, with the same locks, so that the transaction knows them.
async fn read_ahead(
    context: &mut Context<'_>,
    writer: &TableWriter<'_>,
    clause: &OnConflict,
    row_lock: LockMode,
    proposed: &[Change],
) -> Result<()> {
    let (layout, links) = (&writer.layout, &writer.rules.foreign_keys);
    context.txn.expect_reads(2 * proposed.len() * (1 + layout.secondary.len() + links.len()));
    let (mut rows, mut keys, mut arbiters) = (Vec::new(), Vec::new(), Vec::new());
    for index in layout.indexes().filter(|index| layout.checks_keys(*index)) {
        let is_arbiter = clause.arbiters.as_ref().is_none_or(|ids| ids.contains(&layout.descriptor(index).id));
        let unique = proposed.iter().filter_map(|change| layout.index(index).unique_key(change.row()));
        for UniqueKey { key, .. } in unique.filter(|key| !key.is_prefix) {
            if is_arbiter && index.is_none() {
                rows.push(key);
            } else {
                keys.push(key);
                arbiters.push(index.filter(|_| is_arbiter));
            }
        }
    }
    let key_lock = waits(context.txn).then_some((LockMode::NoKeyUpdate, LockWait::Wait));
    for (entry, index) in context.txn.read_ahead(&keys, key_lock).await?.into_iter().zip(arbiters) {
        if let (Some(entry), Some(_)) = (entry, index) {
            rows.push(layout.index(index).row_key_of(&layout.primary.prefix, &entry)?);
        }
    }
    rows.sort_unstable();
    rows.dedup();
    context.txn.read_ahead(&rows, Some((row_lock, LockWait::Wait))).await?;
    for link in links.iter() {
        foreign_key::read_parents_ahead(context, link, proposed).await?;
    }
    Ok(())
}

/// The keys of a prepared row in the arbiters, each with the place of its index.
fn arbiter_keys(layout: &TableLayout, clause: &OnConflict, row: &Row) -> Vec<(Option<usize>, UniqueKey)> {
    let arbiters = layout
        .indexes()
        .filter(|index| clause.arbiters.as_ref().is_none_or(|ids| ids.contains(&layout.descriptor(*index).id)));
    let checked = arbiters.filter(|index| layout.checks_keys(*index));
    checked.filter_map(|index| Some((index, layout.index(index).unique_key(row)?))).collect()
}

/// DO NOTHING: the rows whose keys (of the arbiter) are free.
async fn without_conflicts(
    context: &mut Context<'_>,
    layout: &TableLayout,
    on_conflict: &OnConflict,
    rows: Vec<Change>,
) -> Result<Vec<Change>> {
    let mut keys = Vec::with_capacity(rows.len());
    let mut owners = Vec::with_capacity(rows.len());
    for (place, row) in rows.iter().enumerate() {
        for (_, key) in arbiter_keys(layout, on_conflict, row.row()) {
            keys.push(key);
            owners.push(place);
        }
    }
    let present = free_or_not(context, &keys).await?;
    let mut conflicting = vec![false; rows.len()];
    for (place, present) in owners.iter().zip(present) {
        conflicting[*place] |= present;
    }
    // Rows are taken in order; a row that conflicts with an earlier one of the statement is left out too.
    let mut taken: BTreeSet<&UniqueKey> = BTreeSet::new();
    let mut start = 0;
    for (place, conflicting) in conflicting.iter_mut().enumerate() {
        let end = start + owners[start..].iter().take_while(|owner| **owner == place).count();
        let own = &keys[start..end];
        *conflicting |= own.iter().any(|key| taken.contains(key));
        if !*conflicting {
            taken.extend(own);
        }
        start = end;
    }
    Ok(rows.into_iter().zip(conflicting).filter(|(_, conflicting)| !conflicting).map(|(row, _)| row).collect())
}

/// Whether each key is there. Only those that are free are locked, if any: a row that is there stays as it is, and others may
/// change it.
async fn free_or_not(context: &mut Context<'_>, keys: &[UniqueKey]) -> Result<Vec<bool>> {
    if !waits(context.txn) {
        return Ok(read_keys(context.txn, keys).await?.iter().map(Option::is_some).collect());
    }
    let mut present: Vec<bool> = find_keys(context.txn, keys, None).await?.iter().map(Option::is_some).collect();
    let free: Vec<usize> = (0..keys.len()).filter(|at| !present[*at]).collect();
    let wanted: Vec<UniqueKey> = free.iter().map(|at| keys[*at].clone()).collect();
    for (at, found) in free.into_iter().zip(read_keys(context.txn, &wanted).await?) {
        present[at] = found.is_some();
    }
    Ok(present)
}

/// DO UPDATE: the new row for an existing one that is in the way of `proposed`, unless WHERE leaves it alone.
async fn updated(
    context: &mut Context<'_>,
    layout: &TableLayout,
    update: &ConflictUpdate,
    (existing, proposed): (&Row, Row),
    touched: &BTreeSet<Vec<u8>>,
) -> Result<Option<Row>> {
    let row_key = layout.primary.row_key(existing);
    if touched.contains(&row_key) {
        return Err(Error::new(
            SqlState::CARDINALITY_VIOLATION,
            "ON CONFLICT DO UPDATE command cannot affect row a second time",
        )
        .with_hint(
            "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.",
        ));
    }
    let mut both = existing.clone();
    both.extend(proposed);
    let read = match (&update.query, &update.filter) {
        (Some((cte, _)), _) => queried(context, *cte, both).await?,
        (None, Some(filter)) => context.holds(filter, &both).await?.then_some(both),
        (None, None) => Some(both),
    };
    let Some(read) = read else {
        // No write makes sure that the row stays as it is.
        depend_on(context.txn, &row_key);
        return Ok(None);
    };
    let mut new = existing.clone();
    for (place, expr) in &update.set {
        new[*place] = context.evaluate(std::slice::from_ref(expr), &read).await?.pop().unwrap_or_default();
    }
    Ok(Some(new))
}

/// The row of the query of DO UPDATE, which does not see the statement's own writes.
async fn queried(context: &mut Context<'_>, cte: CteId, both: Row) -> Result<Option<Row>> {
    let tree = context.program.ctes.get(cte.0).ok_or_else(|| Error::internal("DO UPDATE has lost its query"))?;
    context.env.outer.push(both);
    context.txn.read_frozen(context.env.frozen.as_ref());
    let rows = context.collect(tree).await;
    context.txn.read_frozen(None);
    context.env.outer.pop();
    Ok(rows?.pop())
}

/// Remembers until the end of the statement that it has affected a row.
fn touch(context: &mut Context<'_>, touched: &mut BTreeSet<Vec<u8>>, key: Vec<u8>) -> Result<()> {
    let bytes = HASHED + key.len();
    if touched.insert(key) { context.env.memory.grow(bytes) } else { Ok(()) }
}

/// The row in the way of `row`, locked.
async fn existing_row(
    context: &mut Context<'_>,
    layout: &TableLayout,
    clause: &OnConflict,
    update: &ConflictUpdate,
    row: &Row,
) -> Result<Option<Row>> {
    for (index, key) in arbiter_keys(layout, clause, row) {
        let row_key = match index {
            None => key.key,
            Some(_) => {
                let Some(entry) = read_keys(context.txn, std::slice::from_ref(&key)).await?.pop().flatten() else {
                    continue;
                };
                layout.index(index).row_key_of(&layout.primary.prefix, &entry)?
            }
        };
        let found = context.txn.get(&row_key, Some((update.lock, LockWait::Wait))).await?;
        if let Some(value) = found {
            return layout.decode(&value).map(Some);
        }
    }
    Ok(None)
}
