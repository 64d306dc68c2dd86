//! `TableStore`: a table that holds rows, and the steps that concern it alone.
//!
//! ```text
//!   a new row    row id, stamp ─► generated columns  ···  types, NOT NULL, CHECK ─► values of index expressions
//!   a batch      delete old entries ─► unique keys must be free ─► rows and new entries ─► EXCLUDE ─► events
//! ```
//! A batch is written one index after the other. Its unique keys are checked when all its old ones are gone, so rows of one
//! batch may exchange keys. Rows are in the columns of this table, which may be a partition of the statement's.

use super::constraints::unique::{
    MIN_KEYS_FOR_SPAN_CHECK, are_keys_free, is_taken, locks_new_keys, read_new_keys, waits_for_other_writers,
};
use super::constraints::{deferrable_key, exclusion, foreign_key, presence, violation};
use super::encoding::large_values::PendingWideRows;
use super::{Row, partition};
use crate::catalog::add_partition_dependency;
use crate::change::RowChange;
use crate::eval::{Context, Env};
use crate::key_changes::record_key_changes;
use crate::keys::UniqueKey;
use crate::layout::{NewEntryAction, OldEntryAction, PairBuffer, PartialRow, TableLayout, new_pair_buffer};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::WriteRules;
use quorate_planner::plan::partition::LeafPartition;
use quorate_storage::Feature;
use quorate_txn::{CatalogUseKind, LockMode, LockWait, Transaction, WriteBatch};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt, row};
use std::collections::BTreeSet;

/// Size at which a batch of writes is handed to the transaction.
pub(super) const WRITE_BATCH_FLUSH_BYTES: usize = 1 << 20;

/// Maximum keys that are read ahead of the checks: the transaction's cache of rows must hold them.
const MAX_PREFETCHED_KEYS: usize = 128;

/// A unique key that a change gives to its row.
#[derive(Clone, Copy)]
struct UniqueKeyClaim {
    change: usize,
    /// `None` is the primary index.
    index: Option<usize>,
}

#[derive(Clone, Copy)]
pub(super) struct TableStore<'r> {
    pub layout: &'r TableLayout,
    pub rules: &'r WriteRules,
    /// Set for a partition of the statement's table.
    pub leaf: Option<&'r LeafPartition>,
}

impl TableStore<'_> {
    /// Gives a new row its id, its stamp and its generated values.
    pub fn fill_generated_values(&self, env: &Env, txn: &Transaction, row: &mut Row) -> Result<()> {
        if let Some(stamp) = self.layout.stamp {
            row[stamp] = super::xmin_stamp(txn);
        }
        if let Some(rowid) = self.layout.rowid
            && row[rowid].is_null()
        {
            row[rowid] = Value::Int8(env.facts.sequences.next_rowid(&env.facts.runtime));
        }
        for (place, value) in &self.rules.generated {
            row[*place] = env.with_execute_check_if_new(self.rules.generates, || env.eval(value, row))?;
        }
        Ok(())
    }

    /// Checks the types and NOT NULL of a new row, and that it belongs to this partition.
    pub fn check_columns(&self, env: &Env, row: &[Value]) -> Result<()> {
        let (table, partial) = (&self.layout.table, PartialRow::of(self.layout, row));
        for (place, (column, value)) in table.columns.iter().zip(row).enumerate() {
            if partial.is_some_and(|partial| partial.is_copied(place)) {
                continue;
            }
            if value.is_null() && !column.nullable && !column.is_virtual {
                return Err(violation::not_null_error(env, table, &column.name, row));
            }
            if !row::round_trips_as(value, &column.ty) && !row::is_unread(value) {
                return Err(violation::wrong_type_error(env, table, column, value));
            }
        }
        if self.accepts_row(env, row)? { Ok(()) } else { Err(violation::partition_constraint_error(env, table, row)) }
    }

    /// Whether the row routes to this partition. True if the table is not a partition.
    pub fn accepts_row(&self, env: &Env, row: &[Value]) -> Result<bool> {
        if self.is_sole() {
            Ok(true)
        } else {
            partition::routes_to_partition(env, self.layout.table.id, &self.rules.above, row)
        }
    }

    /// See [`LeafPartition::is_sole`].
    pub fn is_sole(&self) -> bool {
        matches!(self.leaf, Some(LeafPartition { is_sole: true, .. }))
    }

    /// Writes changes whose new rows are checked and have their index values, and queues their events. On an error,
    /// `place` is the position of the change that caused it.
    pub async fn write(&self, context: &mut Context<'_>, changes: &mut [RowChange], place: &mut usize) -> Result<()> {
        super::refuse_newer_values(context.client, &self.layout.table, changes.iter().map(|it| it.row().as_slice()))?;
        if context.env.nesting.retries_steps {
            return super::copy_steps::write(self, context, changes, place).await;
        }
        let (layout, rules) = (self.layout, self.rules);
        if layout.table.partition_of.is_some() && !self.is_sole() {
            box_in_place(|| {
                add_partition_dependency(context.txn, &context.env.facts.catalog, &layout.table, CatalogUseKind::Write)
            })
            .await?;
        }
        if rules.locks_changed_keys && context.txn.should_lock_before_write() {
            box_in_place(|| self.lock_changed_keys(context.txn, changes)).await?;
        }
        if !rules.indexes.is_empty() {
            for change in changes.iter_mut() {
                if let RowChange::Update { old, .. } | RowChange::Delete(old) = change {
                    layout.compute_index_values(context.env, &rules.indexes, old)?;
                }
            }
        }
        let moves =
            |it: &RowChange| matches!(it, RowChange::Update { old, new } if !layout.has_same_keys(None, old, new));
        if changes.iter().any(moves) && context.client.version().has(Feature::LockRules) {
            box_in_place(|| record_key_changes(context.txn, &layout.primary, changes)).await?;
        }
        let claims = self.remove_old_entries(context.txn, changes).await?;
        if !rules.foreign_keys.is_empty() && context.client.is_geo_distributed() {
            box_in_place(|| self.read_keys_and_parents(context, &claims, changes)).await?;
        }
        let taken = match &claims[..] {
            [] => None,
            [(claim, key)] if !key.is_prefix => is_taken(context.txn, &key.key).await?.then_some(*claim),
            _ => box_in_place(|| first_duplicate_claim(context.txn, claims)).await?,
        };
        if let Some(UniqueKeyClaim { change, index }) = taken {
            if let Some(secondary) = index.filter(|_| context.txn.has_firm_locks())
                && let Some(unique) = layout.index(index).unique_key(changes[change].row())
            {
                box_in_place(|| presence::await_duplicate_writer(context.txn, layout, secondary, unique)).await?;
            }
            *place = change;
            let key = layout.index(index).values(changes[change].row());
            return Err(violation::unique_error(context.env, &layout.table, layout.descriptor(index), &key));
        }
        self.write_new_entries(context, changes).await?;
        for index in 0..layout.secondary.len() {
            if !layout.secondary[index].exclusion.is_empty() {
                box_in_place(|| exclusion::check_written_entries(context, *self, (index, changes), place)).await?;
            }
        }
        self.count_written(context.env, changes);
        let links = if context.env.settings.derived().is_replica { &[] } else { rules.foreign_keys.as_slice() };
        if !rules.indexes.is_empty() {
            changes.iter_mut().for_each(|change| change.truncate(layout.table.columns.len()));
        }
        for place in 0..layout.secondary.len() {
            if layout.secondary[place].deferrable && layout.secondary[place].unique {
                box_in_place(|| deferrable_key::queue_uniqueness_checks(context, layout, place, changes)).await?;
            }
        }
        for link in links {
            foreign_key::check_written_children(context, layout, link, changes).await?;
        }
        Ok(())
    }

    /// Counts written rows for monitoring and statistics.
    pub fn count_written(&self, env: &Env, changes: &[RowChange]) {
        env.facts.job.add_rows_written(changes.len());
        env.facts.state.activity.count_written_rows(self.layout.table.id.0, changes);
        if env.settings.derived().refreshes_statistics {
            env.facts.state.statistics.record_changes(&self.layout.table, changes);
        }
    }

    /// Reads in one wave the keys and parents that the checks will ask for one after the other. Those that need locks are left to them.
    async fn read_keys_and_parents(
        &self,
        context: &mut Context<'_>,
        claims: &[(UniqueKeyClaim, UniqueKey)],
        changes: &[RowChange],
    ) -> Result<()> {
        let links = &self.rules.foreign_keys;
        let is_many = claims.len() + links.len() * changes.len() > MAX_PREFETCHED_KEYS;
        if is_many || waits_for_other_writers(context.txn) || context.env.settings.derived().is_replica {
            return Ok(());
        }
        let unique = claims.iter().filter(|(_, key)| !key.is_prefix).map(|(_, key)| key.key.clone());
        let parents = links.iter().flat_map(|link| foreign_key::parent_keys(context.env, link, changes));
        let keys = Vec::from_iter(BTreeSet::from_iter(unique.chain(parents)));
        context.txn.read_ahead(&keys, None).await?;
        Ok(())
    }

    /// Takes the strongest lock on the rows that lose a key. Those that keep theirs do not wait for the writers of their children.
    async fn lock_changed_keys(&self, txn: &mut Transaction, changes: &[RowChange]) -> Result<()> {
        let table = &self.layout.table;
        let unique = table.all_indexes().filter(|index| index.identifies_rows());
        let places: Vec<usize> = unique.flat_map(|index| table.key_positions(index)).collect();
        let losing = changes.iter().filter(|change| !change.leaves_unchanged(&places)).filter_map(RowChange::before);
        let keys = Vec::from_iter(losing.map(|old| self.layout.primary.row_key(old)));
        txn.get_presence(&keys, Some((LockMode::Update, LockWait::Wait)), &None).await?;
        Ok(())
    }

    /// Deletes the entries that no longer belong to their rows; returns the new unique keys that have to be looked up.
    async fn remove_old_entries(
        &self,
        txn: &mut Transaction,
        changes: &[RowChange],
    ) -> Result<Vec<(UniqueKeyClaim, UniqueKey)>> {
        let layout = self.layout;
        let (mut writes, mut claims) = (PendingWrites::of(changes), Vec::new());
        let (mut before, mut after) = (PairBuffer::default(), PairBuffer::default());
        for index in layout.indexes() {
            let (first, is_checked) = (claims.len(), layout.needs_uniqueness_check(index));
            for (place, change) in changes.iter().enumerate() {
                if change.before().is_some() {
                    interrupt::spend_and_yield(8).await?;
                }
                let entry = layout.old_entry_action(index, change, &mut before, &mut after);
                if entry == OldEntryAction::Stays {
                    continue;
                }
                if entry == OldEntryAction::Goes && writes.push(txn, &before.0, None) {
                    writes.flush(txn).await?;
                }
                let key = change.after().filter(|_| is_checked).and_then(|new| layout.index(index).unique_key(new));
                claims.extend(key.map(|key| (UniqueKeyClaim { change: place, index }, key)));
            }
            writes.flush(txn).await?;
            if claims.len() - first >= MIN_KEYS_FOR_SPAN_CHECK && !locks_new_keys(txn) {
                let keys: Vec<&UniqueKey> = claims[first..].iter().map(|(_, key)| key).collect();
                if box_in_place(|| are_keys_free(txn, &keys)).await? {
                    claims.truncate(first);
                }
            }
        }
        Ok(claims)
    }

    /// Writes the new rows, and their missing index entries.
    async fn write_new_entries(&self, context: &mut Context<'_>, changes: &[RowChange]) -> Result<()> {
        let layout = self.layout;
        let (mut writes, mut before, mut after) =
            (PendingWrites::of(changes), PairBuffer::default(), new_pair_buffer());
        for index in layout.indexes() {
            if let Some(place) = index.filter(|_| !layout.index(index).is_ordered()) {
                box_in_place(|| self.update_unordered_index(context, place, changes)).await?;
                continue;
            }
            let (txn, client) = (&mut *context.txn, context.client);
            let mut wide = PendingWideRows::default();
            for change in changes {
                if change.after().is_none() {
                    continue;
                }
                interrupt::spend_and_yield(8).await?;
                let entry = layout.new_entry_action(client, index, change, &mut before, &mut after)?;
                if entry == NewEntryAction::Wide {
                    wide.push(change, std::mem::take(&mut after));
                    if wide.bytes > WRITE_BATCH_FLUSH_BYTES {
                        box_in_place(|| wide.write(txn, client, layout)).await?;
                    }
                } else if entry == NewEntryAction::Plain && writes.push(txn, &after.0, Some(&after.1)) {
                    writes.flush(txn).await?;
                }
            }
            writes.flush(txn).await?;
            if wide.bytes > 0 {
                box_in_place(|| wide.write(txn, client, layout)).await?;
            }
        }
        Ok(())
    }

    /// Brings an inverted or a vector index up to date with the changes.
    async fn update_unordered_index(
        &self,
        context: &mut Context<'_>,
        place: usize,
        changes: &[RowChange],
    ) -> Result<()> {
        let Some(space) = &self.layout.secondary[place].space else {
            return super::encoding::inverted::write(context.txn, self.layout, place, changes).await;
        };
        let count = super::encoding::notes::write(context.txn, self.layout, (place, space), changes).await?;
        context.env.facts.state.notes.record_written_notes(space, count);
        Ok(())
    }
}

/// Pending writes. Those of a single row go straight to the transaction, others as a batch.
struct PendingWrites {
    batch: Option<WriteBatch>,
    is_pending: bool,
}

impl PendingWrites {
    fn of(changes: &[RowChange]) -> PendingWrites {
        PendingWrites { batch: (changes.len() > 1).then(WriteBatch::default), is_pending: false }
    }

    /// Returns whether it is time to flush.
    fn push(&mut self, txn: &mut Transaction, key: &[u8], value: Option<&[u8]>) -> bool {
        self.is_pending = true;
        match &mut self.batch {
            Some(batch) => batch.push(key, value),
            None => txn.write(key, value),
        }
        self.batch.as_ref().is_some_and(|batch| batch.size() > WRITE_BATCH_FLUSH_BYTES)
    }

    async fn flush(&mut self, txn: &mut Transaction) -> Result<()> {
        if !std::mem::take(&mut self.is_pending) {
            return Ok(());
        }
        match &mut self.batch {
            Some(batch) => flush(txn, batch, 0).await,
            None => Ok(txn.spill_if_needed().await?),
        }
    }
}

/// Hands the batch to the transaction if it has more than `kept` bytes.
pub(super) async fn flush(txn: &mut Transaction, batch: &mut WriteBatch, kept: usize) -> Result<()> {
    if batch.size() > kept {
        txn.write_all(batch).await?;
    }
    Ok(())
}

/// The first claim, in the order of the rows, whose key is in the table or belongs to an earlier row.
async fn first_duplicate_claim(
    txn: &mut Transaction,
    mut claims: Vec<(UniqueKeyClaim, UniqueKey)>,
) -> Result<Option<UniqueKeyClaim>> {
    #[expect(clippy::disallowed_methods, reason = "a hot sort")]
    claims.sort_by_key(|(claim, _)| claim.change);
    let (claims, keys): (Vec<UniqueKeyClaim>, Vec<UniqueKey>) = claims.into_iter().unzip();
    let present = read_new_keys(txn, &keys).await?;
    let (mut seen, several) = (BTreeSet::new(), keys.len() > 1);
    let taken = keys.iter().zip(present).position(|(key, present)| present.is_some() || several && !seen.insert(key));
    Ok(taken.and_then(|at| claims.into_iter().nth(at)))
}
