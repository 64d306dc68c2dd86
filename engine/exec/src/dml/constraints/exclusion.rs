//! EXCLUDE constraints.
//!
//! ```text
//!   lock    the extent of its interval in its group; above READ COMMITTED, a first attempt only implies this lock
//!   write   the row's entry: its group (the keys under `=`), the term of one more key, the row ─► all keys
//!   scan    the windows of that group in which a clashing entry can lie, and apply the operators to what is there
//! ```
//! An ordered index has only `=`, so there the window is the group. Two writers never write the same entry. They conflict
//! because each has read the place of the other's, and the commit validates these reads at every isolation level.
//! The locks only make the later writer wait and see the earlier one's entry, instead of failing at its commit.
//!
//! A window reaches up to 16 times the length of the longer interval. At SERIALIZABLE, two writers within that distance
//! can conflict although their rows do not clash. A bulk write locks its whole group instead of extents. A write counts
//! as bulk if its statement has 64 rows or more, or if its transaction has already written 256 rows of the group.
//!
//! Invariant: if two rows clash, the entry of each lies in a window of the other.
//! Invariant: if an entry makes the reads for another invalid at READ COMMITTED, their writers take conflicting locks.
//! That includes a writer that deletes.

use super::unique::{MIN_KEYS_FOR_SPAN_CHECK, waits_for_other_writers};
use super::violation;
use crate::catalog::read_filter;
use crate::change::RowChange;
use crate::dml::Row;
use crate::dml::events::{can_defer_all_checks, queue_entry_check};
use crate::dml::store::TableStore;
use crate::eval::{Context, Env};
use crate::function::key_types;
use crate::keys::IndexLayout;
use crate::layout::TableLayout;
use crate::state::events::{CheckCause, KeyCheck};
use quorate_function::inverted::intervals::{self, CoveredInterval, LEVEL_PREFIX_BYTES};
use quorate_planner::catalog::{ExclusionOperator, Index, Table};
use quorate_planner::plan::BoundIndex;
use quorate_storage::Span;
use quorate_storage::keys::prefix_end;
use quorate_storage::mutation::planted;
use quorate_txn::{Isolation, LockExtent, LockMode, LockWait, Page, Scan, Transaction, UsedColumns};
use quorate_types::error::Result;
use quorate_types::{Type, Value, interrupt, row};
use std::collections::{BTreeMap, BTreeSet};

/// Entries whose windows are read at a time.
const ENTRIES_PER_READ: usize = 64;
/// Entries that are checked together, so that the levels of their groups are looked up once.
const ENTRIES_PER_CHECK_BATCH: usize = 4_096;
/// Spans of one request, and the entries that it asks of each.
const SPANS_PER_REQUEST: usize = 1_024;
const ENTRIES_PER_SPAN_PAGE: u64 = 64;

/// The entry of a row in the index of a constraint.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::dml) struct ExclusionEntry {
    key: Vec<u8>,
    /// The first bytes of the key, which all entries that it can clash with have too.
    group: Vec<u8>,
    /// The values of all keys of the index.
    values: Row,
}

/// The stored entries that count against one of a list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ConflictScope {
    /// All, since the list is not written.
    All,
    /// All but itself.
    Others,
    /// All but itself and the later ones of the list, so that the error is that of writing them one by one.
    Earlier,
}

/// How a check reads.
#[derive(Clone, Copy)]
struct CheckReadMode {
    lock: Option<(LockMode, LockWait)>,
    /// No other transaction writes the index, or the result need not last.
    looks_only: bool,
}

impl CheckReadMode {
    const UNLOCKED_PEEK: CheckReadMode = CheckReadMode { lock: None, looks_only: true };

    /// A lock on a newer entry than the statement has seen makes it start again.
    fn for_writer(txn: &Transaction) -> CheckReadMode {
        let lock = waits_for_other_writers(txn).then_some((LockMode::KeyShare, LockWait::Wait));
        CheckReadMode { lock, looks_only: planted("exclusion-unread") }
    }

    /// The first page of each span. The commit depends on the `used` columns of each, or on all if none are given.
    async fn read_first_pages(
        self,
        txn: &mut Transaction,
        spans: &[Span],
        used: &[UsedColumns],
        limit: u64,
    ) -> Result<Vec<Page>> {
        let CheckReadMode { lock, looks_only } = self;
        let scan = |span: &Span| Scan { limit: Some(limit), lock, looks_only, ..Scan::all(span.clone()) };
        interrupt::spend_and_yield(32 * spans.len()).await?;
        let pages = txn.scan_many(&Vec::from_iter(spans.iter().map(scan)), &None).await?;
        for (at, (span, page)) in spans.iter().zip(&pages).enumerate().filter(|_| !looks_only) {
            let end = page.resume.as_ref().map_or(&span.end, |rest| &rest.start);
            txn.require_valid_at_commit(Span::new(span.start.clone(), end.clone()), used.get(at).unwrap_or(&None));
        }
        Ok(pages)
    }
}

/// One constraint of a table.
pub struct ExclusionConstraint<'l> {
    index: &'l IndexLayout,
    primary: &'l IndexLayout,
    /// The keys in the value of an entry: id, position and type.
    fields: Vec<(u32, usize, Type)>,
}

/// A row that breaks a constraint: its position in a list, its key, and the key of the other row.
pub struct ExclusionViolation {
    pub at: usize,
    pub own: Row,
    pub other: Row,
}

fn key_with_value(prefix: &[u8], value: &Value) -> Vec<u8> {
    let mut key = prefix.to_vec();
    row::encode_key(&mut key, value, false);
    key
}

impl<'l> ExclusionConstraint<'l> {
    /// The constraint of the secondary index at position `place`, if it has one.
    pub fn of(layout: &'l TableLayout, place: usize, bound: &[BoundIndex]) -> Option<ExclusionConstraint<'l>> {
        let (index, id) = (&layout.secondary[place], layout.table.indexes[place].id);
        if index.exclusion.is_empty() {
            return None;
        }
        let mut computed = bound.iter().filter(|it| it.id == id).flat_map(|it| &it.keys);
        let types = index.columns.iter().map(|key| match key.place < layout.table.columns.len() {
            true => key.ty.clone(),
            false => computed.next().map_or(Type::Unknown, |key| key.ty().clone()),
        });
        Some(ExclusionConstraint::new(index, &layout.primary, types))
    }

    fn new(
        index: &'l IndexLayout,
        primary: &'l IndexLayout,
        types: impl Iterator<Item = Type>,
    ) -> ExclusionConstraint<'l> {
        ExclusionConstraint { index, primary, fields: types.enumerate().map(|(at, ty)| (at as u32, at, ty)).collect() }
    }

    /// The entry of a row that has its computed values, unless it is in no group.
    pub(in crate::dml) fn entry(&self, row: &[Value]) -> Option<ExclusionEntry> {
        let (mut pair, values) = (Default::default(), self.index.values(row));
        let has_entry = match self.index.is_inverted() {
            true => self.index.encode_grouped_entry(&mut pair, self.primary, row),
            false => !values.iter().any(Value::is_null) && self.index.encode_entry_into(&mut pair, self.primary, row),
        };
        has_entry.then(|| self.entry_at(pair.0, values))
    }

    fn entry_at(&self, key: Vec<u8>, values: Row) -> ExclusionEntry {
        let group = match &self.index.grouping {
            Some(grouping) => self.index.group_key(grouping.equal.iter().map(|at| &values[*at])),
            None => self.index.prefix_key(&values),
        };
        ExclusionEntry { key, group, values }
    }

    /// The keys of a stored entry. In an ordered index they equal those of any other entry of its group.
    fn stored_values(&self, stored: &[u8], in_group: &Row) -> Result<Row> {
        if !self.index.is_inverted() {
            return Ok(in_group.clone());
        }
        let mut values = vec![Value::Null; self.fields.len()];
        row::decode_row(stored, &self.fields, &mut values).map(|()| values)
    }

    /// The group of a row that has its computed values, its extent there, and its keys; `None` if it can clash with no other.
    pub(in crate::dml) fn group_and_extent(&self, row: &[Value]) -> Option<(Vec<u8>, LockExtent, Row)> {
        let entry = self.entry(row)?;
        let extent = if self.has_intervals() { self.extent(&entry)? } else { LockExtent::WHOLE };
        Some((entry.group, extent, entry.values))
    }

    /// Whether two rows of one group exclude each other.
    pub(in crate::dml) fn rows_conflict(&self, one: &Row, other: &Row) -> Result<bool> {
        for (at, clash) in self.index.exclusion.iter().enumerate().filter(|_| self.index.is_inverted()) {
            let holds = match (&one[at], &other[at], clash) {
                (Value::Null, ..) | (_, Value::Null, _) => false,
                (one, other, ExclusionOperator::Equal) => one == other,
                (one, other, ExclusionOperator::Unequal) => one != other,
                (one, other, ExclusionOperator::Overlapping) => intervals::overlap(self.index.classes[at], one, other)?,
                (one, other, ExclusionOperator::Adjacent) => intervals::are_adjacent(one, other),
            };
            if !holds {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The position of the key whose terms order a group, with its operator.
    fn ordering_key(&self) -> Option<(usize, ExclusionOperator)> {
        self.index.grouping.as_ref()?.ordering.map(|at| (at, self.index.exclusion[at]))
    }

    fn has_intervals(&self) -> bool {
        self.ordering_key().is_some_and(|(_, clash)| clash != ExclusionOperator::Unequal)
    }

    fn interval(&self, entry: &ExclusionEntry) -> Option<CoveredInterval> {
        let (at, _) = self.ordering_key().filter(|_| self.has_intervals())?;
        CoveredInterval::of(self.index.classes[at], &entry.values[at])
    }

    /// The spans that hold all entries that can clash with one.
    fn conflict_spans(&self, entry: &ExclusionEntry) -> Vec<Span> {
        let group = &entry.group;
        match self.ordering_key() {
            _ if entry.values.iter().any(Value::is_null) => Vec::new(),
            None => vec![Span::prefix(group)],
            Some((at, ExclusionOperator::Unequal)) => {
                let own = key_with_value(group, &entry.values[at]);
                vec![Span::new(group.clone(), own.clone()), Span::new(prefix_end(&own), prefix_end(group))]
            }
            Some(_) => {
                let windows = self.interval(entry).into_iter().flat_map(CoveredInterval::overlap_term_ranges);
                let span =
                    |(first, last)| Span::new(key_with_value(group, &first), prefix_end(&key_with_value(group, &last)));
                windows.map(span).collect()
            }
        }
    }

    fn extent(&self, entry: &ExclusionEntry) -> Option<LockExtent> {
        let (at, clash) = self.ordering_key().filter(|_| self.has_intervals())?;
        let (low, high) =
            intervals::extent(self.index.classes[at], &entry.values[at], clash == ExclusionOperator::Adjacent)?;
        Some(LockExtent { low, high })
    }

    /// The filter for the entries in the windows of one that can clash with it.
    fn conflict_filter(&self, txn: &Transaction, entry: &ExclusionEntry) -> UsedColumns {
        let (at, clash) = self.ordering_key()?;
        let (field, _, ty) = &self.fields[at];
        let extent = self.extent(entry)?;
        txn.columns_for_filter(&read_filter::overlap_filter(
            (*field, ty),
            self.index.classes[at],
            clash == ExclusionOperator::Adjacent,
            extent,
        ))
    }

    /// Waits for the writers of the entries that may clash with these. Many entries lock their whole groups.
    async fn lock<'e>(&self, txn: &mut Transaction, entries: impl Iterator<Item = &'e ExclusionEntry>) -> Result<()> {
        let entries = Vec::from_iter(entries);
        if !txn.supports_lock_rules() {
            return self.lock_blocks(txn, &entries).await;
        }
        // All writers lock in one order, so that single statements do not wait for each other in a circle.
        let mut locks = BTreeSet::new();
        for entry in &entries {
            interrupt::spend_and_yield(8).await?;
            let extent = if self.has_intervals() && entries.len() < MIN_KEYS_FOR_SPAN_CHECK {
                self.extent(entry)
            } else {
                Some(LockExtent::WHOLE)
            };
            locks.extend(extent.map(|extent| (&entry.group, extent)));
        }
        for run in Vec::from_iter(locks).chunk_by(|one, next| one.1 == next.1) {
            let groups = Vec::from_iter(run.iter().map(|(group, _)| group.to_vec()));
            txn.take_guard_locks(&groups, run[0].1).await?;
        }
        Ok(())
    }

    /// Like [`ExclusionConstraint::lock`], beside nodes that know no extents: locks blocks around each interval, from the top down.
    async fn lock_blocks(&self, txn: &mut Transaction, entries: &[&ExclusionEntry]) -> Result<()> {
        if !waits_for_other_writers(txn) {
            return Ok(());
        }
        let mut locks = BTreeMap::new();
        let mut want = |key: Vec<u8>, is_own: bool| *locks.entry(key).or_insert(is_own) |= is_own;
        for entry in entries {
            interrupt::spend_and_yield(32).await?;
            match self.interval(entry) {
                None if self.has_intervals() => {}
                Some(interval) if entries.len() < MIN_KEYS_FOR_SPAN_CHECK => {
                    want(entry.group.clone(), false);
                    interval
                        .lock_blocks()
                        .for_each(|(block, is_own)| want(key_with_value(&entry.group, &block), is_own));
                }
                _ => want(entry.group.clone(), true),
            }
        }
        let locks = Vec::from_iter(locks);
        for run in locks.chunk_by(|one, next| one.1 == next.1) {
            let mode = if run[0].1 { LockMode::NoKeyUpdate } else { LockMode::Share };
            txn.get_many(run.iter().map(|(key, _)| key.clone()).collect(), Some((mode, LockWait::Wait))).await?;
        }
        Ok(())
    }

    /// The first bytes of the levels that have entries in the groups of `entries`. Most levels are empty, and a load
    /// would read each of them for every row.
    async fn occupied_levels(
        &self,
        txn: &mut Transaction,
        entries: &[ExclusionEntry],
        reading: CheckReadMode,
    ) -> Result<BTreeSet<Vec<u8>>> {
        let groups = BTreeSet::from_iter(entries.iter().map(|entry| &entry.group));
        let whole = |group: &Vec<u8>| (group.len(), Span::new(group.clone(), key_with_value(group, &Value::Null)));
        let (mut open, mut levels) = (Vec::from_iter(groups.into_iter().map(whole)), BTreeSet::new());
        while !open.is_empty() {
            let (lengths, spans): (Vec<usize>, Vec<Span>) =
                open.drain(open.len().saturating_sub(SPANS_PER_REQUEST)..).unzip();
            for (length, page) in lengths.into_iter().zip(reading.read_first_pages(txn, &spans, &[], 1).await?) {
                let level = page.pairs.first().and_then(|(key, _)| key.get(..length + LEVEL_PREFIX_BYTES));
                let rest = page.resume.map(|rest| Span { start: level.map_or(rest.start, prefix_end), end: rest.end });
                open.extend(rest.filter(|rest| rest.start < rest.end).map(|rest| (length, rest)));
                levels.extend(level.map(<[u8]>::to_vec));
            }
        }
        Ok(levels)
    }

    /// The entries that clash with a stored one, by position, each with the keys of such a one. Unless `are_all_wanted`,
    /// the search may end after the first.
    async fn find_conflicts(
        &self,
        txn: &mut Transaction,
        entries: &[ExclusionEntry],
        (rivals, reading): (ConflictScope, CheckReadMode),
        are_all_wanted: bool,
    ) -> Result<BTreeMap<usize, Row>> {
        let is_bulk = entries.len() >= MIN_KEYS_FOR_SPAN_CHECK && self.has_intervals();
        let levels = if is_bulk { Some(self.occupied_levels(txn, entries, reading).await?) } else { None };
        let places = BTreeMap::from_iter(entries.iter().enumerate().map(|(at, entry)| (entry.key.as_slice(), at)));
        let is_rival = |at: usize, key: &[u8]| match rivals {
            ConflictScope::All => true,
            ConflictScope::Others => key != entries[at].key,
            ConflictScope::Earlier => places.get(key).is_none_or(|other| *other < at),
        };
        let is_filtered = entries.len() < MIN_KEYS_FOR_SPAN_CHECK && txn.isolation() != Isolation::Serializable;
        let filters =
            Vec::from_iter(entries.iter().take_while(|_| is_filtered).map(|entry| self.conflict_filter(txn, entry)));
        let mut found = BTreeMap::new();
        for first in (0..entries.len()).step_by(ENTRIES_PER_READ) {
            let mut open = Vec::new();
            for (at, entry) in entries.iter().enumerate().skip(first).take(ENTRIES_PER_READ) {
                let level = ..entry.group.len() + LEVEL_PREFIX_BYTES;
                let is_used = |span: &Span| levels.as_ref().is_none_or(|levels| levels.contains(&span.start[level]));
                open.extend(self.conflict_spans(entry).into_iter().filter(is_used).map(|span| (at, span)));
            }
            while !open.is_empty() {
                let (owners, spans): (Vec<usize>, Vec<Span>) = open.drain(..open.len().min(SPANS_PER_REQUEST)).unzip();
                let used = Vec::from_iter(owners.iter().filter_map(|at| filters.get(*at).cloned()));
                for (at, page) in
                    owners.into_iter().zip(reading.read_first_pages(txn, &spans, &used, ENTRIES_PER_SPAN_PAGE).await?)
                {
                    interrupt::spend_and_yield(8 * page.pairs.len()).await?;
                    for (_, stored) in page.pairs.iter().filter(|(key, _)| is_rival(at, key)) {
                        let other = self.stored_values(stored, &entries[at].values)?;
                        if self.rows_conflict(&entries[at].values, &other)? {
                            found.entry(at).or_insert(other);
                            break;
                        }
                    }
                    open.extend(page.resume.map(|rest| (at, rest)));
                }
                open.retain(|(at, _)| !found.contains_key(at));
            }
            if !are_all_wanted && !found.is_empty() {
                break;
            }
        }
        Ok(found)
    }

    /// The first of the entries that clashes with a stored one.
    async fn first_violation(
        &self,
        txn: &mut Transaction,
        entries: &[ExclusionEntry],
        how: (ConflictScope, CheckReadMode),
    ) -> Result<Option<ExclusionViolation>> {
        let first = self.find_conflicts(txn, entries, how, false).await?.pop_first();
        Ok(first.map(|(at, other)| ExclusionViolation { at, own: entries[at].values.clone(), other }))
    }

    /// The rows that break the constraint among some whose entries are stored. The result may be stale at the commit.
    /// Unless `are_all_wanted`, the search may end after the first.
    pub async fn find_violations(
        &self,
        txn: &mut Transaction,
        rows: &[Row],
        are_all_wanted: bool,
    ) -> Result<Vec<ExclusionViolation>> {
        let mut breaches = Vec::new();
        for (number, rows) in rows.chunks(ENTRIES_PER_CHECK_BATCH).enumerate() {
            interrupt::spend_and_yield(8 * rows.len()).await?;
            let listed = rows
                .iter()
                .zip(number * ENTRIES_PER_CHECK_BATCH..)
                .filter_map(|(row, at)| Some((at, self.entry(row)?)));
            let (places, entries): (Vec<usize>, Vec<ExclusionEntry>) = listed.unzip();
            let found = self
                .find_conflicts(txn, &entries, (ConflictScope::Others, CheckReadMode::UNLOCKED_PEEK), are_all_wanted)
                .await?;
            let breach = |(at, other): (usize, Row)| ExclusionViolation {
                at: places[at],
                own: entries[at].values.clone(),
                other,
            };
            breaches.extend(found.into_iter().map(breach));
            if !are_all_wanted && !breaches.is_empty() {
                break;
            }
        }
        Ok(breaches)
    }

    /// For ON CONFLICT: the positions of the unwritten entries that clash with a stored one.
    pub(in crate::dml) async fn conflicting_positions(
        &self,
        txn: &mut Transaction,
        entries: &[ExclusionEntry],
    ) -> Result<BTreeSet<usize>> {
        let (mark, mut reading) = (txn.mark(), CheckReadMode::for_writer(txn));
        // The rows that are written get their own check. At READ COMMITTED, the skipped ones depend on nothing.
        reading.looks_only |= txn.has_firm_locks();
        let mut taken = BTreeSet::new();
        while taken.len() < entries.len() {
            let places = Vec::from_iter((0..entries.len()).filter(|at| !taken.contains(at)));
            let rest = Vec::from_iter(places.iter().map(|at| entries[*at].clone()));
            self.lock(txn, rest.iter()).await?;
            let found = self.find_conflicts(txn, &rest, (ConflictScope::All, reading), true).await;
            // Skipped rows must not stay locked, also after a restart. The others are locked and checked again.
            let unlocks = txn.has_firm_locks() && !found.as_ref().is_ok_and(BTreeMap::is_empty);
            if unlocks {
                txn.unlock_since(mark).await;
            }
            taken.extend(found?.into_keys().map(|at| places[at]));
            if !unlocks {
                break;
            }
        }
        Ok(taken)
    }

    /// Whether an entry clashes with one of those that are about to be written.
    pub(in crate::dml) fn conflicts_with_pending(
        &self,
        pending: &PendingEntries,
        entry: &ExclusionEntry,
    ) -> Result<bool> {
        for (_, other) in self.conflict_spans(entry).into_iter().flat_map(|span| pending.0.range(span.start..span.end))
        {
            interrupt::spend(8)?;
            if self.rows_conflict(&entry.values, other)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Entries that are not written yet, of any constraints.
#[derive(Default)]
pub(in crate::dml) struct PendingEntries(BTreeMap<Vec<u8>, Row>);

impl PendingEntries {
    pub fn add(&mut self, entry: &ExclusionEntry) {
        self.0.insert(entry.key.clone(), entry.values.clone());
    }
}

/// Checks the entries that changes have written into the index at position `place`, or queues their checks if it is
/// deferrable. On an error, `blamed` is the position of the change that caused it.
pub(in crate::dml) async fn check_written_entries(
    context: &mut Context<'_>,
    store: TableStore<'_>,
    (place, changes): (usize, &[RowChange]),
    blamed: &mut usize,
) -> Result<()> {
    let (layout, index) = (store.layout, &store.layout.table.indexes[place]);
    let Some(exclusion) = ExclusionConstraint::of(layout, place, &store.rules.indexes) else { return Ok(()) };
    let (mut removed, mut added, mut origins) = (Vec::new(), Vec::new(), Vec::new());
    for (at, change) in changes.iter().enumerate() {
        interrupt::spend_and_yield(8).await?;
        let [old, new] = [change.before(), change.after()].map(|row| exclusion.entry(row?));
        if old != new {
            removed.extend(old);
            origins.extend(new.as_ref().map(|_| at));
            added.extend(new);
        }
    }
    let (env, reading) = (&mut *context.env, CheckReadMode::for_writer(context.txn));
    let is_deferrable = index.deferral.is_deferrable();
    let all_wait = is_deferrable && can_defer_all_checks(env, added.len());
    exclusion.lock(context.txn, removed.iter().chain(added.iter().filter(|_| !all_wait))).await?;
    if !is_deferrable {
        let Some(breach) = exclusion.first_violation(context.txn, &added, (ConflictScope::Earlier, reading)).await?
        else {
            return Ok(());
        };
        *blamed = origins[breach.at];
        return Err(violation::exclusion_error(env, &layout.table, index, &breach));
    }
    // With many entries, only those that clash now are queued.
    let clashing = match all_wait {
        true => None,
        false => Some(exclusion.find_conflicts(context.txn, &added, (ConflictScope::Others, reading), true).await?),
    };
    for (at, ExclusionEntry { key, values, group: _ }) in added.into_iter().enumerate() {
        if clashing.as_ref().is_none_or(|clashing| clashing.contains_key(&at)) {
            queue_entry_check(env, origins[at], (&layout.table, index), values, CheckCause::Exclusion(key))?;
        }
    }
    Ok(())
}

/// Fails if the entry of one of the checks still exists, and clashes with another.
pub(in crate::dml) async fn verify_exclusion(
    txn: &mut Transaction,
    env: &mut Env,
    (table, index): (&Table, &Index),
    checks: &[&KeyCheck],
) -> Result<()> {
    let [layout, primary] = [index, &table.primary].map(|index| IndexLayout::new(table, index));
    let exclusion =
        ExclusionConstraint::new(&layout, &primary, key_types(&env.facts.catalog, table, index).into_iter());
    for checks in checks.chunks(ENTRIES_PER_CHECK_BATCH) {
        let written = checks.iter().filter_map(|check| match &check.cause {
            CheckCause::Exclusion(key) => Some((key.clone(), &check.values)),
            _ => None,
        });
        let (keys, written): (Vec<Vec<u8>>, Vec<&Row>) = written.unzip();
        let (stored, mut entries) = (txn.peek_many(&keys, &None).await?, Vec::new());
        for ((key, written), stored) in keys.into_iter().zip(written).zip(stored) {
            let values = stored.map(|stored| exclusion.stored_values(&stored, written)).transpose()?;
            entries.extend(values.map(|values| exclusion.entry_at(key, values)));
        }
        exclusion.lock(txn, entries.iter()).await?;
        let how = (ConflictScope::Earlier, CheckReadMode::for_writer(txn));
        if let Some(breach) = exclusion.first_violation(txn, &entries, how).await? {
            return Err(violation::exclusion_error(env, table, index, &breach));
        }
    }
    Ok(())
}
