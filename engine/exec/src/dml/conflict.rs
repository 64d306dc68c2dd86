//! ON CONFLICT: a step between admitting rows and storing them. DO UPDATE decides row by row, since a row may meet one that the
//! statement has just written; the keys for these decisions are read and locked ahead, many at a time.

use super::Row;
use super::constraints::exclusion::{ExclusionConstraint, ExclusionEntry, PendingEntries};
use super::constraints::unique::{add_read_dependency, find_keys, read_keys, waits_for_other_writers};
use super::constraints::{foreign_key, presence};
use super::partition::{self, RoutedChange};
use super::store::TableStore;
use super::writer::{TableWriter, postpone_row_error};
use crate::change::RowChange;
use crate::eval::Context;
use crate::keys::UniqueKey;
use crate::memory::HASH_ROW_OVERHEAD;
use bytes::Bytes;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::changes::dml::ConflictUpdate;
use quorate_planner::plan::security::PolicyEvent;
use quorate_planner::plan::{CteId, Expr, OnConflict};
use quorate_txn::api::{LockMode, LockWait};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Rows of DO UPDATE whose keys are read at a time.
const READ_AHEAD_ROWS: usize = 256;

/// Like [`TableWriter::apply`], for new rows that are written as the clause says. `touched` has the keys of the rows
/// that the statement has written. Afterwards, an updated row is only good for the expressions of `returning`.
pub async fn apply(
    context: &mut Context<'_>,
    writer: &mut TableWriter<'_>,
    clause: &OnConflict,
    returning: &[Expr],
    changes: &mut [RowChange],
    touched: &mut BTreeSet<Vec<u8>>,
) -> Result<()> {
    writer.is_upsert = true;
    // A trigger sees the outcome of the rows before its own.
    let (step, since) = (if writer.rules.has_triggers_before() { 1 } else { changes.len() }, context.txn.snapshot());
    while writer.first < changes.len() {
        let (first, mut end, mut refusal) = (writer.first, writer.first, None);
        while end < first + step && refusal.is_none() {
            match writer.admit_change(context, changes, end, since).await {
                Ok(()) => end += 1,
                Err(error) => refusal = Some(postpone_row_error(error)?),
            }
        }
        match &clause.update {
            None => do_nothing(context, writer, clause, &mut changes[..end]).await?,
            Some(update) => {
                do_update(context, writer, (clause, update), returning, &mut changes[..end], touched).await?
            }
        }
        refusal.map_or(Ok(()), Err)?;
    }
    Ok(())
}

/// The admitted row at `at`, with the index of its partition. If there are partitions, `routed` has the copies from
/// `first` on.
fn admitted_row_at<'c>(
    changes: &'c [RowChange],
    (routed, first): (&'c [RoutedChange], usize),
    at: usize,
) -> (usize, &'c Row) {
    routed.get(at - first).map_or((0, changes[at].row()), |copy| (copy.leaf, copy.change.row()))
}

/// Writes those of the admitted rows whose keys are free. They move to the front, and the others count as skipped.
async fn do_nothing(
    context: &mut Context<'_>,
    writer: &mut TableWriter<'_>,
    clause: &OnConflict,
    changes: &mut [RowChange],
) -> Result<()> {
    let (first, mut keys, mut owners) = (writer.first, Vec::new(), Vec::new());
    let (layout, rules, mut excluded) = (writer.layout.clone(), writer.rules, ExclusionArbiters::default());
    for at in first..changes.len() {
        let (leaf, row) = admitted_row_at(changes, (&writer.routed, first), at);
        let store = partition::partition_store(&layout, rules, leaf);
        excluded.propose((leaf, store), clause, at, row);
        for (index, key) in arbiter_keys(store, clause, row) {
            keys.push(key);
            owners.push((at, store.layout, index));
        }
    }
    let entries = read_existing_entries(context, &keys).await?;
    if context.txn.has_firm_locks() && entries.iter().any(Option::is_some) {
        let (mut rows, mut taken) = (Vec::new(), Vec::new());
        for ((key, entry), (_, layout, index)) in keys.iter().zip(&entries).zip(&owners) {
            let Some(entry) = entry else { continue };
            rows.push(presence::row_key_of_unique_entry(layout, *index, key, entry)?);
            taken.push(key);
        }
        box_in_place(|| presence::await_writers(context.txn, &rows, &taken)).await?;
    }
    if !excluded.arbiters.is_empty() {
        box_in_place(|| excluded.read(context)).await?;
    }
    // Rows are taken in order; a row that conflicts with an earlier one of the statement is left out too.
    let (mut taken, mut own, mut end) = (BTreeSet::new(), 0..0, first);
    for at in first..changes.len() {
        own = own.end..own.end + owners[own.end..].iter().take_while(|owner| owner.0 == at).count();
        if own.clone().any(|key| entries[key].is_some() || taken.contains(&keys[key])) || !excluded.try_admit_row(at)? {
            continue;
        }
        taken.extend(&keys[own.clone()]);
        changes.swap(end, at);
        if !writer.routed.is_empty() {
            writer.routed.swap(end - first, at - first);
            writer.routed[end - first].origin = end;
        }
        end += 1;
    }
    writer.routed.truncate(end - first);
    writer.flush(context, changes, end).await?;
    writer.skipped.extend(end..changes.len());
    writer.first = changes.len();
    Ok(())
}

/// The exclusion constraints that are arbiters of DO NOTHING, and the rows that they keep out.
#[derive(Default)]
struct ExclusionArbiters<'s> {
    /// By partition and index.
    arbiters: BTreeMap<(usize, usize), ProposedEntries<'s>>,
    /// The entries of each row, as an arbiter and a position among its entries.
    entries: BTreeMap<usize, Vec<((usize, usize), usize)>>,
    /// The rows that clash with a stored one.
    refused: BTreeSet<usize>,
    pending: PendingEntries,
}

/// The entries that are proposed for a constraint, and the positions of their rows.
struct ProposedEntries<'s> {
    exclusion: ExclusionConstraint<'s>,
    entries: Vec<ExclusionEntry>,
    rows: Vec<usize>,
}

impl<'s> ExclusionArbiters<'s> {
    fn propose(&mut self, (leaf, store): (usize, TableStore<'s>), clause: &OnConflict, at: usize, row: &Row) {
        for (place, index) in store.layout.secondary.iter().enumerate() {
            let Some(exclusion) = ExclusionConstraint::of(store.layout, place, &store.rules.indexes) else { continue };
            let is_meant = !index.deferrable && is_arbiter(store, clause, Some(place));
            let Some(entry) = exclusion.entry(row).filter(|_| is_meant) else { continue };
            let new = ProposedEntries { exclusion, entries: Vec::new(), rows: Vec::new() };
            let proposed = self.arbiters.entry((leaf, place)).or_insert(new);
            self.entries.entry(at).or_default().push(((leaf, place), proposed.entries.len()));
            proposed.entries.push(entry);
            proposed.rows.push(at);
        }
    }

    async fn read(&mut self, context: &mut Context<'_>) -> Result<()> {
        for ProposedEntries { exclusion, entries, rows } in self.arbiters.values() {
            self.refused
                .extend(exclusion.conflicting_positions(context.txn, entries).await?.into_iter().map(|at| rows[at]));
        }
        Ok(())
    }

    /// Whether a row clashes with no stored one, and with none that was admitted before.
    fn try_admit_row(&mut self, at: usize) -> Result<bool> {
        if self.refused.contains(&at) {
            return Ok(false);
        }
        let Some(own) = self.entries.get(&at) else { return Ok(true) };
        let own = || {
            own.iter().map(|(arbiter, at)| (&self.arbiters[arbiter].exclusion, &self.arbiters[arbiter].entries[*at]))
        };
        for (exclusion, entry) in own() {
            if exclusion.conflicts_with_pending(&self.pending, entry)? {
                return Ok(false);
            }
        }
        own().for_each(|(_, entry)| self.pending.add(entry));
        Ok(true)
    }
}

/// Writes each admitted row, or updates the row that it conflicts with.
async fn do_update(
    context: &mut Context<'_>,
    writer: &mut TableWriter<'_>,
    (clause, update): (&OnConflict, &ConflictUpdate),
    returning: &[Expr],
    changes: &mut [RowChange],
    touched: &mut BTreeSet<Vec<u8>>,
) -> Result<()> {
    let (layout, rules, first) = (writer.layout.clone(), writer.rules, writer.first);
    let mut copies = std::mem::take(&mut writer.routed).into_iter();
    for at in first..changes.len() {
        if (at - first) % READ_AHEAD_ROWS == 0 && changes.len() - at > 1 {
            let rows = (&*changes, copies.as_slice(), at..changes.len().min(at + READ_AHEAD_ROWS));
            box_in_place(|| read_ahead(context, writer, (clause, update.lock), rows)).await?;
        }
        let (leaf, proposed) = admitted_row_at(changes, (copies.as_slice(), at), at);
        let store = partition::partition_store(&layout, rules, leaf);
        let (existing, copy) = (lock_conflicting_row(context, store, clause, update, proposed).await?, copies.next());
        if let Some((key, mut old)) = existing {
            let since = context.txn.snapshot();
            if let Some(leaf) = store.leaf {
                old = partition::to_ancestor_row(&layout.table, &leaf.places, old);
            }
            if !rules.policies.is_empty() {
                box_in_place(|| writer.conditions.enforce_policies(context, rules, PolicyEvent::Conflict, &old))
                    .await?;
            }
            let Some(new) = compute_updated_row(context, update, (&key, &old, changes[at].row()), touched).await?
            else {
                writer.skip(context, changes, at).await?;
                continue;
            };
            changes[at] = RowChange::Update { old, new };
            writer.admit_change(context, changes, at, since).await?;
        } else {
            writer.routed.extend(copy);
        }
        if writer.first == at {
            let key = store.layout.primary.row_key(admitted_row_at(changes, (&writer.routed, at), at).1);
            mark_row_affected(context, touched, key)?;
            writer.flush(context, changes, at + 1).await?;
        }
        drop_unreturned_values(&mut changes[at], returning);
    }
    Ok(())
}

/// Frees the values of an update that RETURNING does not read. A batch of narrow rows may conflict with very wide ones.
fn drop_unreturned_values(change: &mut RowChange, returning: &[Expr]) {
    let RowChange::Update { old, new } = change else { return };
    old.clear();
    for (place, value) in new.iter_mut().enumerate() {
        let is_it = &mut |part: &Expr| matches!(part, Expr::Column { slot, .. } if *slot == place);
        if !returning.iter().any(|expr| expr.any(is_it)) {
            *value = Value::Null;
        }
    }
}

/// Prefetches the keys that writing the admitted rows one by one will read, with the same locks.
async fn read_ahead(
    context: &mut Context<'_>,
    writer: &TableWriter<'_>,
    (clause, row_lock): (&OnConflict, LockMode),
    (changes, routed, places): (&[RowChange], &[RoutedChange], Range<usize>),
) -> Result<()> {
    let (mut partitions, first) = (BTreeMap::<usize, Vec<&Row>>::new(), places.start);
    for at in places {
        let (leaf, row) = admitted_row_at(changes, (routed, first), at);
        partitions.entry(leaf).or_default().push(row);
    }
    let keys_of = |store: TableStore<'_>| 1 + store.layout.secondary.len() + store.rules.foreign_keys.len();
    let store = |leaf: &usize| partition::partition_store(&writer.layout, writer.rules, *leaf);
    let count: usize = partitions.iter().map(|(leaf, rows)| rows.len() * keys_of(store(leaf))).sum();
    context.txn.expect_reads(2 * count);
    for (leaf, rows) in &partitions {
        read_keys_ahead(context, store(leaf), (clause, row_lock), rows).await?;
    }
    Ok(())
}

async fn read_keys_ahead(
    context: &mut Context<'_>,
    store: TableStore<'_>,
    (clause, row_lock): (&OnConflict, LockMode),
    proposed: &[&Row],
) -> Result<()> {
    let layout = store.layout;
    let (mut rows, mut keys, mut arbiters) = (Vec::new(), Vec::new(), Vec::new());
    for index in layout.indexes().filter(|index| layout.needs_uniqueness_check(*index)) {
        let is_arbiter = is_arbiter(store, clause, index);
        let unique = proposed.iter().filter_map(|row| layout.index(index).unique_key(row));
        for UniqueKey { key, .. } in unique.filter(|key| !key.is_prefix) {
            if is_arbiter && index.is_none() {
                rows.push(key);
            } else {
                keys.push(key);
                arbiters.push(index.filter(|_| is_arbiter));
            }
        }
    }
    let (entries, mut free) = (context.txn.read_ahead(&keys, None).await?, Vec::new());
    for ((entry, index), key) in entries.into_iter().zip(arbiters).zip(keys) {
        match (entry, index) {
            (Some(entry), Some(_)) if !entry.is_empty() => {
                rows.push(layout.index(index).row_key_of(&layout.primary.prefix, &entry)?)
            }
            (Some(_), _) => {}
            (None, _) => free.push(key),
        }
    }
    if waits_for_other_writers(context.txn) {
        context.txn.for_insert().read_ahead(&free, Some((LockMode::NoKeyUpdate, LockWait::Wait))).await?;
    }
    rows.sort_unstable();
    rows.dedup();
    context.txn.read_ahead(&rows, Some((row_lock, LockWait::Wait))).await?;
    for link in &store.rules.foreign_keys {
        foreign_key::prefetch_parents(context, link, proposed).await?;
    }
    Ok(())
}

/// Whether the index at this position is an arbiter of the clause. In a partition, that is its part of a named index.
fn is_arbiter(store: TableStore<'_>, clause: &OnConflict, index: Option<usize>) -> bool {
    let (Some(named), own) = (&clause.arbiters, store.layout.descriptor(index).id) else { return true };
    let Some(leaf) = store.leaf else { return named.contains(&own) };
    leaf.indexes.iter().any(|(whole, part)| *part == own && named.contains(whole))
}

/// The keys of an admitted row in the arbiters, each with the position of its index.
fn arbiter_keys(store: TableStore<'_>, clause: &OnConflict, row: &Row) -> Vec<(Option<usize>, UniqueKey)> {
    let layout = store.layout;
    let arbiters =
        layout.indexes().filter(|index| layout.needs_uniqueness_check(*index) && is_arbiter(store, clause, *index));
    arbiters.filter_map(|index| Some((index, layout.index(index).unique_key(row)?))).collect()
}

/// The value of each key that exists. Keys that are taken are not locked: a transaction that holds a row must be able
/// to change its key while this statement skips the row or waits for it.
async fn read_existing_entries(context: &mut Context<'_>, keys: &[UniqueKey]) -> Result<Vec<Option<Bytes>>> {
    if !waits_for_other_writers(context.txn) {
        return read_keys(context.txn, keys).await;
    }
    let mut entries = find_keys(context.txn, keys, None).await?;
    let free: Vec<usize> = (0..keys.len()).filter(|at| entries[*at].is_none()).collect();
    let wanted: Vec<UniqueKey> = free.iter().map(|at| keys[*at].clone()).collect();
    for (at, found) in free.into_iter().zip(read_keys(context.txn, &wanted).await?) {
        entries[at] = found;
    }
    Ok(entries)
}

/// DO UPDATE: the new version of the row that conflicts with `proposed`, unless WHERE excludes it.
async fn compute_updated_row(
    context: &mut Context<'_>,
    update: &ConflictUpdate,
    (row_key, existing, proposed): (&[u8], &Row, &Row),
    touched: &BTreeSet<Vec<u8>>,
) -> Result<Option<Row>> {
    // An earlier part of WITH belongs to the statement too; its triggers and functions do not.
    let written = context.env.snapshot.map(|start| context.txn.written_since(row_key, start)).transpose()?.flatten();
    if touched.contains(row_key) || written.is_some_and(|position| !context.env.nesting.is_inner_write(position)) {
        return Err(Error::new(
            SqlState::CARDINALITY_VIOLATION,
            "ON CONFLICT DO UPDATE command cannot affect row a second time",
        )
        .with_hint(
            "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.",
        ));
    }
    let both = [existing.as_slice(), &proposed[..existing.len()]].concat();
    let read = match (&update.query, &update.filter) {
        (Some((cte, _)), _) => run_update_query(context, *cte, both).await?,
        (None, Some(filter)) => context.holds(filter, &both).await?.then_some(both),
        (None, None) => Some(both),
    };
    let Some(read) = read else {
        // The row is not written, so the commit must validate the read.
        add_read_dependency(context.txn, row_key);
        return Ok(None);
    };
    let mut new = existing.clone();
    for (place, expr) in &update.set {
        new[*place] = context.value(expr, &read).await?;
    }
    Ok(Some(new))
}

/// The row of the query of DO UPDATE, which does not see the statement's own writes.
async fn run_update_query(context: &mut Context<'_>, cte: CteId, both: Row) -> Result<Option<Row>> {
    let tree = context.program.ctes.get(cte.0).ok_or_else(|| Error::internal("DO UPDATE has lost its query"))?;
    context.env.outer.push(both);
    let rows = context.collect(tree).await;
    context.env.outer.pop();
    Ok(rows?.pop())
}

/// Remembers until the end of the statement that it has affected a row.
fn mark_row_affected(context: &mut Context<'_>, touched: &mut BTreeSet<Vec<u8>>, key: Vec<u8>) -> Result<()> {
    let bytes = HASH_ROW_OVERHEAD + key.len();
    if touched.insert(key) { context.env.memory.grow(bytes) } else { Ok(()) }
}

/// Finds and locks the row that conflicts with `row`, and returns it with its key.
async fn lock_conflicting_row(
    context: &mut Context<'_>,
    store: TableStore<'_>,
    clause: &OnConflict,
    update: &ConflictUpdate,
    row: &Row,
) -> Result<Option<(Vec<u8>, Row)>> {
    let layout = store.layout;
    for (index, key) in arbiter_keys(store, clause, row) {
        let row_key = match index {
            None => key.key.clone(),
            Some(_) => {
                let Some(entry) = read_existing_entries(context, std::slice::from_ref(&key)).await?.pop().flatten()
                else {
                    continue;
                };
                layout.index(index).row_key_of(&layout.primary.prefix, &entry)?
            }
        };
        let mark = context.txn.mark();
        let found =
            context.txn.with_large_values_of(&layout.loaded).get(&row_key, Some((update.lock, LockWait::Wait))).await;
        // A row that has given up the key during the wait is no longer in the way.
        if matches!(found, Err(quorate_txn::Error::RestartStatement))
            && index.is_some()
            && !key.is_prefix
            && context.txn.has_firm_locks()
            && presence::newest_values(context.txn, &[key.key]).await? == [None]
        {
            context.txn.unlock_since(mark).await;
        }
        if let Some(value) = found? {
            return Ok(Some((row_key, layout.decode(&value)?)));
        }
    }
    Ok(None)
}
