//! Row locks: a row is locked when the statement returns or changes it.
//!
//! ```text
//!   Limit ── LockRows ── Sort ── Join ── Scan      in general: the rows carry their keys up to LockRows
//!   Limit ── Scan with Lock                        where no operator drops or reorders the scan's rows
//! ```
//! The second form saves a request, and reads the newest version of a row in the first place. Only the first can recheck a
//! changed row (`recheck.rs`), so a query that is fetched bit by bit has that one.
//!
//! Invariant: both forms lock the same rows.

use super::build::{BuiltNode, Planner, Requirements, ScanSaving};
use super::scan::access;
use crate::catalog::Table;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{Col, ColId, Rel, collect_columns, columns_of, renumber};
use crate::plan::partition::RouteStep;
use crate::plan::{Expr, JoinKind, LockRows, LockSpec, Node, NodeKind, RowMark, RowMarkPartition, Scan};
use quorate_base::LockWait;
use quorate_types::error::{Error, Result};
use quorate_types::meter;
use quorate_types::stack::recurse_metered;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A table of FROM that has a lock.
struct LockMarkedTable {
    table: Arc<Table>,
    columns: Vec<Col>,
    alias: String,
    lock: LockSpec,
}

impl LockMarkedTable {
    /// The ids of the columns of the table itself, or of one of its partitions.
    fn ids_of(&self, table: &Table) -> Vec<Option<ColId>> {
        if table.id == self.table.id {
            return self.columns.iter().map(|col| Some(col.id)).collect();
        }
        meter::spend_or_unwind(table.columns.len());
        table.column_positions_in(&self.table).into_iter().map(|place| Some(self.columns[place?].id)).collect()
    }
}

impl Planner {
    pub(super) fn lock(
        &mut self,
        mut input: Rel,
        condition: Option<Expr>,
        mut conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let mut tables = Vec::new();
        marked_tables(&input, &mut tables);
        if tables.is_empty() {
            return self.build(input, conjuncts, want);
        }
        let skips = tables.iter().any(|marked| marked.lock.wait == LockWait::SkipLocked);
        let limit = want.limit.clone().filter(|_| !skips && !self.options.meets_own_writes);
        let mut below = Requirements { limit, expected: self.expected_rows_read(want), skipped: 0.0, ..want.clone() }
            .with_columns_of(&condition);
        // A sort above the locks reads all rows, and so locks them, unless they have its whole order.
        if !want.order.is_empty() {
            below.saving = ScanSaving::WholeOrder;
        }
        let mut carried = self.columns_needed_for_lock(&tables, (&input, &conjuncts), want);
        let is_lazy = self.options.is_cursor || skips && want.limit.is_none();
        let may_push = tables.len() == 1 && condition.is_none() && !self.options.is_cursor;
        // A scan that locks by itself need not decode the carried columns.
        if may_push
            && !carried.is_subset(&below.columns)
            && is_single_table_read(&input)
            && !conjuncts.iter().any(has_subquery)
        {
            let (mut built, rules) =
                self.plan_tentatively(|planner| planner.build(input.clone(), conjuncts.clone(), &below))?;
            if push_locks_into_scans(&mut built, want, is_lazy) {
                self.fired = self.fired.union(rules);
                return Ok(without_partial_order(built, want));
            }
        }
        let mut recheck = None;
        if is_lazy && condition.is_none() {
            let mut needed = want.columns.clone();
            recheck = Some(self.collect_recheck_steps(&mut input, &mut conjuncts, &mut needed)?);
            let locked = tables.iter().flat_map(|marked| &marked.columns).map(|col| col.id);
            carried.extend(locked.filter(|id| needed.contains(id)));
            below.columns.extend(needed);
        }
        below.columns.extend(&carried);
        let is_ordered = matches!(input, Rel::Sort { .. });
        let mut built = without_partial_order(self.build(input, conjuncts, &below)?, want);
        if may_push && push_locks_into_scans(&mut built, want, is_lazy) {
            return Ok(built);
        }
        let locking = Arc::new(LockRows {
            marks: tables.iter().map(|marked| self.row_mark(marked, &carried, &built.layout)).collect::<Result<_>>()?,
            condition: condition.map(|condition| self.resolve_slots(condition, &built.layout)).transpose()?,
            limit: want.limit.clone().filter(|_| has_order(&built, want)),
            is_ordered,
            recheck: recheck.map(|steps| self.build_recheck_plan(steps, &built.layout)).transpose()?,
        });
        let (types, rows) = (built.node.types.clone(), built.node.rows);
        built.node = Node { kind: NodeKind::LockRows { input: Box::new(built.node), locking }, types, rows };
        Ok(built)
    }

    /// The columns that `LockRows` needs: those that find a stored row, and with SKIP LOCKED all that the query reads of it.
    fn columns_needed_for_lock(
        &self,
        tables: &[LockMarkedTable],
        (input, conjuncts): (&Rel, &[Expr]),
        want: &Requirements,
    ) -> BTreeSet<ColId> {
        let (mut carried, mut compared) = (BTreeSet::new(), Vec::new());
        for marked in tables {
            let mut open = vec![&marked.table];
            while let Some(table) = open.pop() {
                let (ids, mut places) = (marked.ids_of(table), table.key_positions(&table.primary));
                if let Some((split, partitions)) = self.splits.get(&table.id).map(|known| &**known) {
                    places.extend(split.keys.iter().flat_map(columns_of));
                    open.extend(partitions);
                }
                carried.extend(places.into_iter().filter_map(|place| ids[place]));
            }
            if marked.lock.wait == LockWait::SkipLocked {
                compared.extend(marked.columns.iter().map(|col| col.id));
            }
        }
        if !compared.is_empty() {
            let mut read = Requirements::columns(want.columns.clone()).with_columns_of(conjuncts).columns;
            input.walk(&mut |rel| rel.visit_own_exprs(&mut |expr| collect_columns(expr, &mut read)));
            carried.extend(compared.into_iter().filter(|id| read.contains(id)));
        }
        carried
    }

    fn row_mark(&self, marked: &LockMarkedTable, carried: &BTreeSet<ColId>, layout: &[ColId]) -> Result<RowMark> {
        let slot_of = |id: ColId| carried.get(&id).and_then(|id| layout.iter().position(|known| known == id));
        let key = marked.table.key_positions(&marked.table.primary);
        let witness =
            key.first().and_then(|place| slot_of(marked.columns[*place].id)).ok_or_else(missing_lock_key_error)?;
        let mut leaves = Vec::new();
        let route = self.route_of(&marked.table, marked, &slot_of, &mut leaves)?;
        Ok(RowMark { alias: marked.alias.clone(), lock: marked.lock, witness, route, leaves })
    }

    /// The way from `table` to the tables that store its rows, which are added to `leaves`.
    fn route_of(
        &self,
        table: &Arc<Table>,
        marked: &LockMarkedTable,
        slot_of: &dyn Fn(ColId) -> Option<usize>,
        leaves: &mut Vec<RowMarkPartition>,
    ) -> Result<RouteStep> {
        let slots: Vec<Option<usize>> = marked.ids_of(table).into_iter().map(|id| slot_of(id?)).collect();
        if let Some((split, partitions)) = self.splits.get(&table.id).map(|known| &**known) {
            let mut split = split.clone();
            split.keys.iter_mut().for_each(|key| renumber(key, &|place| slots[place].unwrap_or(place)));
            let routes =
                partitions.iter().map(|table| recurse_metered(|| self.route_of(table, marked, slot_of, leaves)));
            return Ok(RouteStep::Split(split, routes.collect::<Result<_>>()?));
        }
        let key = table.key_positions(&table.primary);
        let others = (0..slots.len()).filter(|place| slots[*place].is_some() && !key.contains(place));
        let columns: Vec<usize> = key.iter().copied().chain(others).collect();
        let slots =
            columns.iter().map(|place| slots[*place].ok_or_else(missing_lock_key_error)).collect::<Result<_>>()?;
        meter::count_bytes(size_of::<RowMarkPartition>() + 2 * size_of_val(columns.as_slice()));
        leaves.push(RowMarkPartition { scan: read_by_key(table, columns, marked.lock), slots });
        Ok(RouteStep::Leaf(leaves.len() - 1))
    }
}

fn missing_lock_key_error() -> Error {
    Error::internal("the key of a row to lock is not at hand")
}

fn read_by_key(table: &Arc<Table>, columns: Vec<usize>, lock: LockSpec) -> Scan {
    Scan {
        table: table.clone(),
        index: table.primary.id,
        spans: Vec::new(),
        columns,
        filter: None,
        reverse: false,
        ordered: false,
        limit: None,
        fetch: false,
        lock: Some(lock),
        lock_above: None,
        is_point: true,
        alias: None,
        skip: None,
        search: None,
        nearest: None,
        cost: 0.0,
        table_rows: None,
    }
}

/// Collects the tables with a lock that no `Rel::Lock` in `rel` takes.
fn marked_tables(rel: &Rel, found: &mut Vec<LockMarkedTable>) {
    match rel {
        Rel::Table { table, columns, alias, lock: Some(lock), .. } => {
            found.push(LockMarkedTable {
                table: table.clone(),
                columns: columns.clone(),
                alias: alias.clone(),
                lock: *lock,
            });
        }
        Rel::Lock { .. } => {}
        _ => rel.visit_inputs(&mut |input| marked_tables(input, found)),
    }
}

/// Whether a relation reads one table and makes no init plan, so that it can be planned twice.
fn is_single_table_read(rel: &Rel) -> bool {
    let mut plain = matches!(rel, Rel::Table { .. } | Rel::Filter { .. } | Rel::Extend { .. } | Rel::Sort { .. });
    rel.visit_own_exprs(&mut |expr| plain = plain && !has_subquery(expr));
    rel.visit_inputs(&mut |input| plain = plain && is_single_table_read(input));
    plain
}

fn has_order(built: &BuiltNode, want: &Requirements) -> bool {
    want.order.is_empty() || access::satisfies_order(&built.order, &want.order)
}

fn without_partial_order(mut built: BuiltNode, want: &Requirements) -> BuiltNode {
    if !has_order(&built, want) {
        built.order.clear();
    }
    built
}

/// Leaves the locks to the scans, if those can lock exactly the wanted rows.
fn push_locks_into_scans(built: &mut BuiltNode, want: &Requirements, is_lazy: bool) -> bool {
    let reads_all = want.limit.is_none() && want.expected.is_none() || !has_order(built, want);
    let limit = want.limit.as_ref().filter(|_| !reads_all);
    let mut scans = Vec::new();
    if !passes_all_scanned_rows(&mut built.node, reads_all, &mut scans) {
        return false;
    }
    let stops_in_time = reads_all && !is_lazy || matches!(&scans[..], [only] if only.is_point || limit.is_some());
    if !stops_in_time {
        return false;
    }
    for scan in scans {
        scan.lock = scan.lock_above.take();
        scan.fetch |= scan.index != scan.table.primary.id;
        scan.limit = limit.cloned();
    }
    true
}

/// Whether each row of the marked table's scans comes out of `node`. Unless there is only one row, they must keep their order,
/// and come exactly once if the nodes above may stop early. Collects these scans.
fn passes_all_scanned_rows<'n>(node: &'n mut Node, reads_all: bool, scans: &mut Vec<&'n mut Scan>) -> bool {
    let (mut open, mut needs_point) = (vec![node], false);
    while let Some(node) = open.pop() {
        needs_point |= !reads_all && matches!(node.kind, NodeKind::HashJoin { .. } | NodeKind::LookupJoin { .. });
        match &mut node.kind {
            NodeKind::Scan(scan) => scans.push(scan),
            NodeKind::Project { input, .. } => open.push(input),
            NodeKind::Filter { input, predicate } => {
                if predicate.is_volatile() || !columns_of(predicate).is_empty() {
                    return false;
                }
                open.push(input);
            }
            NodeKind::Append { inputs, .. } => open.extend(inputs),
            NodeKind::Sort { input, .. } => {
                needs_point = true;
                open.push(input);
            }
            NodeKind::HashJoin { left, kind: JoinKind::Left, .. } => open.push(left),
            // A look-up reads ahead, which only a change can afford: a cursor may not fetch all its rows.
            NodeKind::LookupJoin { left, scan, kind, filter } => match (scan.lock_above, *kind, filter) {
                (Some(LockSpec { must_hold: false, .. }), JoinKind::Inner | JoinKind::Left, None) if !needs_point => {
                    scans.push(scan)
                }
                (None, JoinKind::Left, _) => open.push(left),
                _ => return false,
            },
            _ => return false,
        }
    }
    scans.iter().all(|scan| scan.lock_above.is_some())
        && (!needs_point || matches!(&scans[..], [only] if only.is_point))
}
