//! `LockRows`: locks the stored rows that its input rows were made of, and no more of them than the nodes above read.
//!
//! The input has read a row without a lock, so another transaction may have changed it since:
//!
//! ```text
//!   READ COMMITTED    the statement starts again, unless the plan has a recheck, as that of a cursor has
//!   REPEATABLE READ   40001
//!   SERIALIZABLE      the input runs again at a newer S if no row has come out yet, and 40001 otherwise
//! ```
//! A recheck follows a row to its new primary key (`key_changes.rs`).
//!
//! The reads of SKIP LOCKED do not keep S from moving. The input runs again for the first row that has changed; later ones are
//! skipped as if they were still locked, since busy workers would otherwise never get ahead of each other.
//!
//! As in PostgreSQL, the rows that OFFSET skips stay locked, and so do rows that no longer match after a wait. A
//! recheck fails with 40001 if the row has moved to another partition, unless SKIP LOCKED skips it. It takes a delete
//! and an insert of the same key by one transaction for an update.
//!
//! Invariant: a row that comes out was computed from the values that its stored rows have under their locks.

use super::recheck::{find_moved_rows, recheck, refresh_row_values};
use super::scan::{has_snapshot_advanced, hold_row_lock, lock_request, locks_rows};
use super::subquery::is_repeatable;
use super::{BATCH_ROWS, Operator};
use crate::Row;
use crate::catalog::add_partition_dependency;
use crate::eval::{Context, Env};
use crate::key_changes::{KeyHistoryPosition, RowMoveEvent};
use crate::keys::ScanLayout;
use crate::program::{ProgramNode, ProgramOp};
use bytes::Bytes;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::partition::RouteStep;
use quorate_planner::plan::{LockRows, PlanBody, RowMark, RowMarkPartition};
use quorate_txn::{CatalogUseKind, Error as TxnError, LockWait, RetryReason, StatementSnapshot};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, interrupt, stack};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A caller that may stop at any row gets one more locked at once for every so many that it has taken.
const FETCHED_ROWS_PER_EXTRA_LOCK: u64 = 8;
/// Runs of the input at most. Each keeps the locks of those before, so the second usually succeeds.
const MAX_INPUT_ATTEMPTS: usize = 16;
/// Requests that are sent one after the other for the sake of ORDER BY. Later ones go to all ranges at once.
const MAX_SEQUENTIAL_LOCK_REQUESTS: usize = 1_024;

/// The rows to lock at once for a caller that has `taken` some, and may stop at any row.
pub(super) fn lazy_lock_batch_size(taken: u64) -> u64 {
    (taken / FETCHED_ROWS_PER_EXTRA_LOCK).max(1)
}

/// State of `LockRows`.
pub struct LockOperator {
    tree: Arc<ProgramNode>,
    input: Operator,
    /// Rows of the input that are not locked yet.
    rest: std::vec::IntoIter<Row>,
    /// The rows that the nodes above read at first.
    wanted: Option<u64>,
    returned: u64,
    /// The requests that may still be spent on keeping the order.
    in_order: usize,
    /// The partitions whose gates are passed.
    entered: BTreeSet<u32>,
    /// The last lock has failed, because S could not move past a change of a row that was read.
    is_outdated: bool,
    /// This run of the input has given a row that was skipped for its newer version.
    has_skipped_newer: bool,
    has_begun: bool,
    /// The rows that have come out beyond those that a cursor has asked for: for OFFSET, or for an operator above that needs many.
    overdrawn: u64,
    /// Whether a changed row is rechecked.
    rechecks: bool,
    /// The snapshot of the locks once they have met such a row. The input keeps its own.
    lock_snapshot: Option<StatementSnapshot>,
    /// For the rows that are being locked: the slots that have got newer values.
    changed: BTreeMap<usize, BTreeSet<usize>>,
}

/// Stored rows of one table or partition that are locked together.
#[derive(Default)]
struct LockGroup {
    leaf: usize,
    keys: Vec<Vec<u8>>,
    /// For each key, the positions of the input rows that were made of it.
    rows: Vec<Vec<usize>>,
    /// For each key, the moment at which its row has moved there; empty for the keys that the input has read.
    arrivals: Vec<KeyHistoryPosition>,
}

impl LockOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> LockOperator {
        LockOperator {
            input: Operator::new(&tree.inputs[0]),
            tree,
            rest: Default::default(),
            wanted: None,
            returned: 0,
            in_order: 0,
            entered: BTreeSet::new(),
            is_outdated: false,
            has_skipped_newer: false,
            has_begun: false,
            overdrawn: 0,
            rechecks: false,
            lock_snapshot: None,
            changed: BTreeMap::new(),
        }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.wanted = Some(rows as u64);
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::LockRows(locking, layouts) = &tree.step else { return Ok(None) };
        if std::mem::replace(&mut self.has_begun, true) {
            return self.next_locked(locking, layouts, false, context).await;
        }
        if let Some(limit) = &locking.limit {
            self.wanted = context.env.eval_borrowed(limit, &[])?.as_i64().map(|limit| limit.max(0) as u64);
        }
        let is_query = matches!(context.program.plan.body, PlanBody::Query(_));
        self.rechecks = locking.recheck.is_some() && is_query && context.txn.has_firm_locks();
        self.in_order = if locking.is_ordered { MAX_SEQUENTIAL_LOCK_REQUESTS } else { 0 };
        let input = &tree.inputs[0];
        let mut runs = if is_repeatable(input) && !caches_rows_across_runs(input) { MAX_INPUT_ATTEMPTS } else { 1 };
        loop {
            let stops_at_newer = runs == MAX_INPUT_ATTEMPTS;
            runs -= 1;
            if let Some(wanted) = self.wanted.or(context.env.asked_rows) {
                self.input.set_limit_hint(usize::try_from(wanted).unwrap_or(BATCH_ROWS));
            }
            let saved = if runs > 0 { context.txn.save_reads() } else { None };
            match (self.next_locked(locking, layouts, stops_at_newer, context).await, saved) {
                (Err(_), Some(saved)) if self.is_outdated => context.txn.restore_reads_and_advance(saved).await?,
                // A worker must not find its queue empty because the jobs have changed.
                (Ok(None), _) if runs > 0 && self.has_skipped_newer => {}
                (rows, _) => return rows,
            }
            (self.input, self.rest) = (Operator::new(input), Default::default());
            (self.is_outdated, self.has_skipped_newer) = (false, false);
        }
    }

    /// The next rows of this run of the input. With `stops_at_newer`, the run ends at a row that has changed.
    async fn next_locked(
        &mut self,
        locking: &LockRows,
        layouts: &[Vec<ScanLayout>],
        stops_at_newer: bool,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Row>>> {
        loop {
            if self.rest.len() == 0 {
                let Some(batch) = self.input.next(context).await? else { return Ok(None) };
                self.rest = batch.into_iter();
            }
            let most = self.batch_size(locking, context);
            let mut rows: Vec<Option<Row>> =
                self.rest.by_ref().take(most.min(BATCH_ROWS as u64) as usize).map(Some).collect();
            for (mark, layouts) in locking.marks.iter().zip(layouts) {
                for mut group in self.group_rows_to_lock(locking, (mark, layouts), &rows, context).await? {
                    let (leaf, layout) = (&mark.leaves[group.leaf], &layouts[group.leaf]);
                    while !group.keys.is_empty() {
                        group = self.lock(leaf, layout, &group, &mut rows, context).await?;
                    }
                }
            }
            if stops_at_newer && self.has_skipped_newer {
                return Ok(None);
            }
            for (at, changed) in std::mem::take(&mut self.changed) {
                if let (Some(steps), Some(row)) = (&locking.recheck, rows[at].take()) {
                    rows[at] = box_in_place(|| recheck((steps, &self.tree.inputs[1..]), row, changed, context)).await?;
                }
            }
            let rows: Vec<Row> = rows.into_iter().flatten().collect();
            self.count(rows.len() as u64, context.env);
            if !rows.is_empty() {
                return Ok(Some(rows));
            }
        }
    }

    /// The most rows to lock at once.
    fn batch_size(&self, locking: &LockRows, context: &Context<'_>) -> u64 {
        let asked =
            context.env.asked_rows.map(|asked| if asked > 0 { asked } else { lazy_lock_batch_size(self.overdrawn) });
        let most = match self.wanted {
            Some(wanted) if wanted > self.returned => wanted - self.returned,
            Some(wanted) => lazy_lock_batch_size(self.returned - wanted),
            None if asked.is_none() && context.env.row_by_row && locking.marks[0].lock.must_hold => {
                lazy_lock_batch_size(self.returned)
            }
            None => u64::MAX,
        };
        asked.map_or(most, |asked| asked.min(most))
    }

    fn count(&mut self, rows: u64, env: &mut Env) {
        self.returned += rows;
        if let Some(asked) = &mut env.asked_rows {
            self.overdrawn = if *asked > 0 { 0 } else { self.overdrawn + rows };
            *asked = asked.saturating_sub(rows);
        }
    }

    /// The stored rows of a marked table that `rows` need locked, in the order of the requests.
    async fn group_rows_to_lock(
        &mut self,
        locking: &LockRows,
        (mark, layouts): (&RowMark, &[ScanLayout]),
        rows: &[Option<Row>],
        context: &mut Context<'_>,
    ) -> Result<Vec<LockGroup>> {
        let (mut groups, mut last_range) = (Vec::<LockGroup>::new(), None);
        let (mut of_leaf, mut of_key) = (BTreeMap::new(), BTreeMap::<Vec<u8>, (usize, usize)>::new());
        for (at, row) in rows.iter().enumerate() {
            interrupt::spend_and_yield(1).await?;
            let Some(row) = row.as_ref().filter(|row| !row[mark.witness].is_null()) else { continue };
            if let Some(condition) = &locking.condition
                && !context.holds(condition, row).await?
            {
                continue;
            }
            let leaf = leaf_of(&mark.route, row, context.env)?;
            if !locks_rows(&mark.leaves[leaf].scan, context) {
                break;
            }
            let key = key_of(&mark.leaves[leaf], &layouts[leaf], row);
            if let Some(&(group, place)) = of_key.get(&key) {
                groups[group].rows[place].push(at);
                continue;
            }
            // A range locks its keys in order, but several ranges are asked at once.
            if self.in_order > 0 && mark.lock.wait == LockWait::Wait {
                let range = (leaf, context.client.router().locate(&key).await?.descriptor.id);
                if last_range.replace(range) != Some(range) {
                    self.in_order -= 1;
                    of_leaf.clear();
                }
            }
            let group = *of_leaf.entry(leaf).or_insert_with(|| {
                groups.push(LockGroup { leaf, ..LockGroup::default() });
                groups.len() - 1
            });
            of_key.insert(key.clone(), (group, groups[group].keys.len()));
            groups[group].keys.push(key);
            groups[group].rows.push(vec![at]);
        }
        Ok(groups)
    }

    /// Locks a group, and takes those out of `rows` that must not come out. Returns the rows that have moved to other keys.
    async fn lock(
        &mut self,
        leaf: &RowMarkPartition,
        layout: &ScanLayout,
        group: &LockGroup,
        rows: &mut [Option<Row>],
        context: &mut Context<'_>,
    ) -> Result<LockGroup> {
        let scan = &leaf.scan;
        if scan.table.partition_of.is_some() && !context.env.is_cursor_fetch() && self.entered.insert(scan.table.id.0) {
            add_partition_dependency(context.txn, &context.env.facts.catalog, &scan.table, CatalogUseKind::Lock)
                .await?;
        }
        let (mut done, mut moved) = (0, LockGroup::default());
        while done < group.keys.len() {
            let values = self.lock_next_keys(leaf, layout, &group.keys[done..], context).await?;
            // SKIP LOCKED does not tell a key that has lost its row from a locked one. Only a cursor is open long enough to care.
            let may_have_moved = scan.skips_locked() && context.env.asked_rows.is_some() && values.contains(&None);
            if let (true, Some(snapshot)) = (self.rechecks && may_have_moved, context.env.snapshot) {
                self.lock_snapshot = Some(context.txn.renew_snapshot(snapshot).await?);
            }
            let mut departures = match self.lock_snapshot {
                Some(now) => {
                    box_in_place(|| group.find_row_moves(leaf, done, (&values, now), context)).await?.into_iter()
                }
                None => Default::default(),
            };
            let may_differ = self.lock_snapshot.is_some() || scan.skips_locked() && has_snapshot_advanced(context);
            for value in values {
                let (key, places) = (&group.keys[done], &group.rows[done]);
                done += 1;
                let value = match departures.next().flatten() {
                    None => value,
                    Some((moment, RowMoveEvent::Moved(to))) => {
                        moved.keys.push(to);
                        moved.rows.push(places.clone());
                        moved.arrivals.push(moment);
                        continue;
                    }
                    Some((_, RowMoveEvent::LeftPartition)) if !scan.skips_locked() => {
                        return Err(moved_partition_error());
                    }
                    Some((_, RowMoveEvent::LeftPartition | RowMoveEvent::Deleted)) => None,
                };
                let is_held = value.is_some() && hold_row_lock(scan, key, context)?;
                for at in places {
                    let changed = match (&value, &mut rows[*at]) {
                        (Some(value), Some(row)) if may_differ => refresh_row_values(leaf, layout, value, row)?,
                        _ => Vec::new(),
                    };
                    let is_skipped = !changed.is_empty() && !self.rechecks;
                    self.has_skipped_newer |= is_skipped;
                    if is_skipped || !is_held {
                        rows[*at] = None;
                    } else if !changed.is_empty() {
                        self.changed.entry(*at).or_default().extend(changed);
                    }
                }
            }
        }
        Ok(moved)
    }

    /// Locks the first of `keys`, and returns their values. With a recheck, it goes on at a newer S if one has changed.
    async fn lock_next_keys(
        &mut self,
        leaf: &RowMarkPartition,
        layout: &ScanLayout,
        keys: &[Vec<u8>],
        context: &mut Context<'_>,
    ) -> Result<Vec<Option<Bytes>>> {
        loop {
            let snapshot = self.lock_snapshot.or(context.env.snapshot);
            let values =
                context.reader_at(snapshot).get_many_partial(keys, lock_request(leaf.scan.lock), &layout.used).await;
            let (Err(TxnError::RestartStatement), Some(snapshot), true) = (&values, snapshot, self.rechecks) else {
                self.is_outdated = matches!(values, Err(TxnError::Retry(RetryReason::ReadConflict)));
                return Ok(values?);
            };
            self.lock_snapshot = Some(context.txn.renew_snapshot(snapshot).await?);
        }
    }
}

impl LockGroup {
    /// The departures up to `now` of the rows from `first` on, for whose keys a locking read has given `values`.
    async fn find_row_moves(
        &self,
        leaf: &RowMarkPartition,
        first: usize,
        (values, now): (&[Option<Bytes>], StatementSnapshot),
        context: &mut Context<'_>,
    ) -> Result<Vec<Option<(KeyHistoryPosition, RowMoveEvent)>>> {
        let read =
            KeyHistoryPosition::after(context.txn.resolve_snapshot(context.env.snapshot.unwrap_or(now)).read_id());
        let row = |at: usize| (self.keys[at].as_slice(), self.arrivals.get(at).copied().unwrap_or(read));
        let rows = Vec::from_iter((first..first + values.len()).map(row));
        find_moved_rows(leaf, &rows, (values, now.read_id()), context).await
    }
}

fn moved_partition_error() -> Error {
    let message = "tuple to be locked was already moved to another partition due to concurrent update";
    Error::new(SqlState::SERIALIZATION_FAILURE, message)
}

fn leaf_of(mut route: &RouteStep, row: &[Value], env: &Env) -> Result<usize> {
    loop {
        match route {
            RouteStep::Leaf(leaf) => return Ok(*leaf),
            RouteStep::Split(split, ways) => {
                // A stored row must be found without the right to call the functions of its key.
                let key = env.with_execute_check_if_new(false, || env.eval_all(&split.keys, row))?;
                let way = split.partitioning.route(&key).and_then(|place| ways.get(place));
                route = way.ok_or_else(|| Error::internal("a row to lock is in no partition"))?;
            }
        }
    }
}

fn key_of(leaf: &RowMarkPartition, layout: &ScanLayout, row: &[Value]) -> Vec<u8> {
    let values: Row = leaf.slots[..layout.index.columns.len()].iter().map(|slot| row[*slot].clone()).collect();
    layout.index.prefix_key(&values)
}

/// Whether rows that a tree reads outlive its operators, so that a second run would not read them again.
fn caches_rows_across_runs(tree: &ProgramNode) -> bool {
    matches!(tree.step, ProgramOp::CteScan(_) | ProgramOp::Probe(..) | ProgramOp::HashJoin { reuse: true, .. })
        || tree.inputs.iter().any(|input| stack::with_enough_stack(|| caches_rows_across_runs(input)))
}
