//! `Program`: a plan in the form in which it is run, made once and shared by executions.
//!
//! A [`ProgramNode`] is a plan node whose inputs are shared (`Arc`), so that an operator can own its part of the plan, and
//! with the layout of keys and rows worked out. `suitability.rs` finds the nodes that run in columns, and `uses.rs` the values
//! that a scan need not parse or fetch.

mod suitability;
mod uses;

pub use suitability::ColumnarSuitability;

use crate::keys::{IndexLayout, ScanLayout};
use crate::layout::{CarriedColumns, CopiedColumns, TableLayout};
use quorate_planner::catalog::{ColumnId, VirtualTable};
use quorate_planner::plan::logical::collect_columns;
use quorate_planner::plan::node::Memoize;
use quorate_planner::plan::partition::PartitionSelector;
use quorate_planner::plan::{
    AggregateCall, ApplyKind, CteId, Delete, Expr, JoinKind, LockRows, Node, NodeKind, Plan, PlanBody,
    RequiredPrivilege, RowMark, Scan, SetOperation, SortKey, TableFunction, Window, WriteRules, actual,
};
use quorate_txn::{CARRIED_COLUMN_BIT, LockMode};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::meter::{self, MemoryFootprint};
use quorate_types::{Type, stack};
use std::collections::BTreeSet;
use std::sync::Arc;
use uses::adapt_scans;

/// A plan ready to run.
#[derive(Debug, quorate_derive::SendSync)]
pub struct Program {
    /// The plan that it was made from.
    pub plan: Arc<Plan>,
    /// The rows: of the query, or what INSERT, UPDATE, DELETE or COPY TO read.
    pub source: Option<Arc<ProgramNode>>,
    /// Subqueries that run before the body.
    pub init: Vec<(ApplyKind, Arc<ProgramNode>)>,
    /// Materialised WITH queries.
    pub ctes: Vec<Arc<ProgramNode>>,
    /// The parts of a statement whose WITH queries change rows.
    pub(crate) parts: Vec<Program>,
    /// The table that is changed.
    pub target: Option<Arc<TableLayout>>,
    pub(crate) calls: CalledRoutines,
    /// Set for a plan for one key.
    pub(crate) point: Option<PointQueryLayout>,
    /// The memory of the plan and of its trees.
    pub footprint: MemoryFootprint,
}

/// The facts that the fused operator of a plan for one key needs beside its trees.
#[derive(Debug)]
pub(crate) struct PointQueryLayout {
    /// See [`PointPlan::is_repeatable`](quorate_planner::plan::point::PointPlan::is_repeatable).
    pub is_repeatable: bool,
    /// See [`parent_index_layouts`].
    pub parents: Vec<IndexLayout>,
}

/// A node of a program.
#[derive(Debug, quorate_derive::SendSync)]
pub struct ProgramNode {
    /// The operation of the node.
    pub step: ProgramOp,
    /// The nodes that supply its input rows.
    pub inputs: Vec<Arc<ProgramNode>>,
    /// Types of the values of its rows.
    pub types: Vec<Type>,
    /// Identifies its node in the plan, for EXPLAIN ANALYZE.
    pub origin: usize,
    pub(crate) suitability: ColumnarSuitability,
}

/// The operation of a node. The variants are those of [`NodeKind`].
#[derive(Debug)]
pub enum ProgramOp {
    /// Rows of a table.
    Scan(Box<Scan>, ScanLayout),
    /// Rows of a system table.
    VirtualScan {
        table: Arc<VirtualTable>,
        /// Positions of the wanted columns.
        columns: Vec<usize>,
        /// Columns that must have one of some values.
        keys: Vec<(usize, Vec<Expr>)>,
    },
    /// Rows of a WITH query.
    CteScan(CteId),
    /// Rows of a function.
    FunctionScan {
        function: TableFunction,
        args: Vec<Expr>,
        /// WITH ORDINALITY: appends a column with the row number.
        ordinality: bool,
    },
    /// The rows of VALUES.
    Values(Arc<Vec<Vec<Expr>>>),
    /// The rows of a bulk INSERT.
    ValueList(quorate_planner::plan::ValueList),
    /// Keeps the rows that satisfy a condition.
    Filter(Expr),
    /// A condition that reads no row: all rows pass, or none is made.
    Gate(Expr),
    /// Computes new values from each row.
    Project(Vec<Expr>),
    /// Set-returning functions of the select list.
    ProjectSet(Vec<(TableFunction, Vec<Expr>)>),
    /// Join by hashing the right input.
    HashJoin {
        /// Which rows come out.
        kind: JoinKind,
        /// Key expressions over the left row.
        left_keys: Vec<Expr>,
        /// Key expressions over the right row.
        right_keys: Vec<Expr>,
        /// A further condition over both rows.
        filter: Option<Expr>,
        /// The hashed side serves later runs of the join too.
        reuse: bool,
    },
    /// Join by trying pairs.
    NestedLoop {
        /// Which rows come out.
        kind: JoinKind,
        /// A condition over both rows.
        filter: Option<Expr>,
        /// The right input sees the left row.
        lateral: bool,
    },
    /// Join by looking rows up.
    LookupJoin {
        /// The table.
        scan: Box<Scan>,
        /// The layout of the table's keys and rows.
        layout: ScanLayout,
        /// Which rows come out.
        kind: JoinKind,
        /// A condition over both rows.
        filter: Option<Expr>,
    },
    /// Rows whose keys equal values from outside: keys over the row, and values.
    Probe(Vec<Expr>, Vec<Expr>),
    Aggregate {
        groups: Vec<Expr>,
        aggregates: Vec<AggregateCall>,
        /// GROUPING SETS.
        sets: Vec<Vec<usize>>,
        /// Values of the keys by which the input is sorted.
        presorted: Vec<Expr>,
    },
    Window {
        window: Window,
        /// Rows whose values are final come out before their partition ends.
        emits_early: bool,
    },
    Sort {
        keys: Vec<SortKey>,
        /// The number of leading keys in whose order the input is.
        presorted: usize,
        limit: Option<Expr>,
    },
    /// Row locks, with the layout of each leaf of each mark. Inputs are the rows, and the subqueries of the recheck.
    LockRows(Arc<LockRows>, Vec<Vec<ScanLayout>>),
    /// LIMIT and OFFSET, and the order of WITH TIES.
    Limit(Option<Expr>, Option<Expr>, Vec<SortKey>),
    /// `DISTINCT` or `DISTINCT ON`.
    Distinct(Option<Vec<Expr>>),
    /// UNION ALL, or partitions.
    Append(Option<Box<PartitionSelector>>),
    MergeAppend(Vec<SortKey>),
    /// UNION, EXCEPT, INTERSECT.
    SetOp(SetOperation, bool),
    /// A subquery per row; inputs are the rows and the subquery. With whether it is correlated, and its guard.
    Apply(ApplyKind, bool, Option<Expr>),
    /// WITH RECURSIVE, and whether it keeps rows that came before; inputs are the two terms.
    Recursive(bool),
    /// The rows of the last round of a recursion, which this value holds.
    WorkTableScan(Expr),
    /// The dependent side of an Apply or a lateral join, with a cache; inputs are its plan for one row, and perhaps a pass.
    Memoize(Box<Memoize>),
    /// The distinct outer values of the running pass.
    OuterValues,
}

impl Program {
    /// Makes a program of a plan.
    pub fn new(plan: Arc<Plan>) -> Result<Program> {
        plan.room.provide(|| meter::run(|| Program::of(plan.clone())))
    }

    fn of(plan: Arc<Plan>) -> Result<Program> {
        let source = match &plan.body {
            PlanBody::Query(node) => Some(node),
            PlanBody::Insert(insert) => Some(&insert.source),
            PlanBody::Update(update) => Some(&update.source),
            PlanBody::Delete(delete) => Some(&delete.source),
            PlanBody::Merge(merge) => Some(&merge.source),
            PlanBody::CopyFrom(copy) => Some(&copy.insert.source),
            PlanBody::CopyTo(copy) => Some(&copy.source),
            PlanBody::Ddl(ddl) => match ddl.as_ref() {
                quorate_planner::plan::Ddl::CreateTable(create) => create.source.as_ref(),
                quorate_planner::plan::Ddl::Refresh { source, .. } => source.as_ref(),
                _ => None,
            },
            _ => None,
        };
        let calls = CalledRoutines::of(&plan);
        let mut source = source.map(ProgramNode::new).transpose()?;
        if let (PlanBody::Delete(delete), Some(tree)) = (&plan.body, source.as_mut().and_then(Arc::get_mut))
            && !calls.may_write()
            && !delete.rules.has_triggers()
        {
            tree.prune_columns_for_delete(delete);
        }
        let carried = CarriedColumns::of_statement(&plan.body);
        if let Some(tree) = source.as_mut().filter(|_| !carried.is_empty()).and_then(Arc::get_mut) {
            tree.skip_carried_columns(&carried);
        }
        let copied = match (&plan.body, source.as_mut().and_then(Arc::get_mut)) {
            (PlanBody::Update(update), Some(ProgramNode { step: ProgramOp::Scan(scan, layout), .. })) => {
                CopiedColumns::of_update(update, scan, layout)
            }
            _ => None,
        };
        let init = plan.init.iter().map(|init| Ok((init.kind.clone(), ProgramNode::new(&init.node)?)));
        let mut init = init.collect::<Result<Vec<_>>>()?;
        let mut ctes = plan.ctes.iter().map(ProgramNode::new).collect::<Result<Vec<_>>>()?;
        source.iter_mut().chain(&mut ctes).chain(init.iter_mut().map(|(_, tree)| tree)).for_each(adapt_scans);
        let target = match &plan.body {
            PlanBody::Insert(insert) => Some(&insert.table),
            PlanBody::Update(update) => Some(&update.table),
            PlanBody::Delete(delete) => Some(&delete.table),
            PlanBody::Merge(merge) => Some(&merge.table),
            PlanBody::CopyFrom(copy) => Some(&copy.insert.table),
            _ => None,
        };
        let target =
            target.map(|table| TableLayout::new(table.clone()).with_large_values_of(|_, it| !carried.is_carried(it)));
        let target = target.map(|layout| Arc::new(layout.with_copied_columns(copied)));
        let point = plan.as_point_plan().filter(|_| calls == CalledRoutines::None).map(|point| PointQueryLayout {
            is_repeatable: point.is_repeatable,
            parents: parent_index_layouts(&plan.body),
        });
        let parts = match &plan.body {
            PlanBody::With(parts) => {
                let mut programs =
                    parts.iter().map(|part| Program::new(part.plan.clone())).collect::<Result<Vec<_>>>()?;
                programs.iter_mut().for_each(|part| part.ctes.clone_from(&ctes));
                programs
            }
            _ => Vec::new(),
        };
        // The trees are copies of the plan's nodes, which take as much again.
        meter::count_bytes(meter::counted_bytes());
        let footprint = meter::take_footprint()?;
        Ok(Program { source, init, ctes, parts, target, calls, point, footprint, plan })
    }

    /// Whether a [`PointQueryRunner`](crate::PointQueryRunner) can run it.
    pub fn is_point_query(&self) -> bool {
        matches!(self.point, Some(PointQueryLayout { is_repeatable: true, .. }))
    }

    /// Fails if a read-only transaction may not run it.
    pub fn check_allowed_read_only(&self) -> Result<()> {
        let Some(verb) = self.plan.write_command_name().or_else(|| self.locking_clause()) else { return Ok(()) };
        let message = format!("cannot execute {verb} in a read-only transaction");
        Err(Error::new(SqlState::READ_ONLY_SQL_TRANSACTION, message))
    }

    /// Whether it is a query that locks no rows and calls no routine that may write.
    pub fn is_read_only(&self) -> bool {
        matches!(self.plan.body, PlanBody::Query(_))
            && !self.calls.may_write()
            && self.check_allowed_read_only().is_ok()
    }

    /// Whether it is a query or a CALL that runs a routine which may write.
    pub fn calls_writing_routine(&self) -> bool {
        match &self.plan.body {
            PlanBody::Query(_) => self.calls.may_write(),
            PlanBody::Explain { options, plan } if options.analyze => {
                matches!(plan.body, PlanBody::Query(_)) && CalledRoutines::of(plan).may_write()
            }
            _ => false,
        }
    }

    /// Whether it runs any stored routine.
    pub fn calls_routine(&self) -> bool {
        self.calls != CalledRoutines::None
    }

    /// The locking clause of the statement as errors name it; `None` if it locks no rows.
    pub(crate) fn locking_clause(&self) -> Option<&'static str> {
        Some(match self.lock()? {
            LockMode::Update => "SELECT FOR UPDATE",
            LockMode::NoKeyUpdate => "SELECT FOR NO KEY UPDATE",
            LockMode::Share => "SELECT FOR SHARE",
            LockMode::KeyShare => "SELECT FOR KEY SHARE",
        })
    }

    /// The strongest lock that its reads take.
    pub fn lock(&self) -> Option<LockMode> {
        let init = self.init.iter().map(|(_, tree)| tree);
        self.source.iter().chain(&self.ctes).chain(init).filter_map(|tree| tree.lock()).max()
    }

    /// Whether it locks rows only when they are asked for, and goes on past those that others have changed by then.
    pub fn locks_lazily(&self) -> bool {
        let init = self.init.iter().map(|(_, tree)| tree);
        self.lock().is_some()
            && self.source.iter().chain(&self.ctes).chain(init).all(|tree| tree.rechecks_changed_rows())
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let trees = (self.source.take(), std::mem::take(&mut self.init), std::mem::take(&mut self.ctes));
        let parts = std::mem::take(&mut self.parts);
        self.plan.room.provide(|| drop((trees, parts)));
    }
}

impl ProgramNode {
    /// Makes a tree of a node and all below it.
    pub fn new(node: &Node) -> Result<Arc<ProgramNode>> {
        meter::count_bytes(size_of::<ProgramNode>() + size_of_val(node.types.as_slice()));
        let (mut inputs, mut below) = (Vec::new(), node.inputs());
        if let NodeKind::LockRows { locking, .. } = &node.kind {
            below.extend(locking.recheck.iter().flat_map(|recheck| &recheck.subqueries));
        }
        for input in below {
            inputs.push(stack::recurse_metered(|| ProgramNode::new(input))?);
        }
        let (step, origin) = (to_program_op(&node.kind)?, actual::node_identity(node));
        let suitability = ColumnarSuitability::of(&step, &inputs, node.rows);
        Ok(Arc::new(ProgramNode { step, inputs, types: node.types.clone(), origin, suitability }))
    }

    /// Keeps the scans of the rows to change from fetching carried values. Only those scans have a lock that prepares a write.
    fn skip_carried_columns(&mut self, carried: &CarriedColumns<'_>) {
        if let ProgramOp::Scan(scan, layout) | ProgramOp::LookupJoin { scan, layout, .. } = &mut self.step
            && scan.lock.or(scan.lock_above).is_some_and(|lock| !lock.must_hold)
            && scan.nearest.is_none()
            && let Some(used) = &mut layout.used
        {
            let is_carried =
                |id: &&u32| scan.table.column(ColumnId(**id)).is_some_and(|column| carried.is_carried(column));
            *used =
                used.iter().copied().chain(used.iter().filter(is_carried).map(|id| id | CARRIED_COLUMN_BIT)).collect();
        }
        self.inputs
            .iter_mut()
            .filter_map(Arc::get_mut)
            .for_each(|input| stack::with_enough_stack(|| input.skip_carried_columns(carried)));
    }

    /// Skips fetching and decoding the columns of a plain scan that a DELETE does not need. They are most of a wide row.
    fn prune_columns_for_delete(&mut self, delete: &Delete) {
        let ProgramOp::Scan(scan, layout) = &mut self.step else { return };
        // The keys that children refer to are among the indexed columns.
        let indexed: Vec<_> = scan.table.all_indexes().flat_map(|index| index.used_columns()).collect();
        // A partition's columns come in the order of its parent, so a slot need not be the column's position.
        let is_indexed = |slot: &usize| indexed.contains(&scan.table.columns[scan.columns[*slot]].id);
        let mut needed: BTreeSet<usize> = (0..layout.width).filter(is_indexed).collect();
        delete.returning.iter().flatten().for_each(|expr| collect_columns(expr, &mut needed));

        let locks_for_write = scan.lock.is_none_or(|lock| !lock.must_hold);
        let is_plain = layout.is_primary && !scan.reverse && scan.limit.is_none() && locks_for_write;
        if is_plain && needed.len() < layout.width {
            layout.projection = Some((0..layout.width).map(|slot| needed.contains(&slot)).collect());
        }

        scan.filter.iter().for_each(|expr| collect_columns(expr, &mut needed));
        layout.row_columns.retain(|(_, slot, _)| needed.contains(slot));
    }

    /// Whether all its locks recheck the rows that have changed.
    fn rechecks_changed_rows(&self) -> bool {
        let own = match &self.step {
            ProgramOp::Scan(scan, _) | ProgramOp::LookupJoin { scan, .. } => scan.lock.is_none(),
            ProgramOp::LockRows(locking, _) => locking.recheck.is_some(),
            _ => true,
        };
        own && self.inputs.iter().all(|input| stack::with_enough_stack(|| input.rechecks_changed_rows()))
    }

    fn lock(&self) -> Option<LockMode> {
        let own = match &self.step {
            ProgramOp::Scan(scan, _) | ProgramOp::LookupJoin { scan, .. } => scan.lock.map(|lock| lock.mode),
            ProgramOp::LockRows(locking, _) => locking.marks.iter().map(|mark| mark.lock.mode).max(),
            _ => None,
        };
        self.inputs.iter().filter_map(|input| stack::with_enough_stack(|| input.lock())).chain(own).max()
    }
}

/// Whether a condition may hold for some rows and not for others.
fn reads_row(condition: &Expr) -> bool {
    condition.is_volatile() || condition.any(&mut |part| matches!(part, Expr::Column { .. }))
}

/// The node without its inputs.
fn to_program_op(kind: &NodeKind) -> Result<ProgramOp> {
    Ok(match kind {
        NodeKind::Scan(scan) => ProgramOp::Scan(scan.clone(), ScanLayout::new(scan)?),
        NodeKind::VirtualScan { table, columns, keys } => {
            ProgramOp::VirtualScan { table: table.clone(), columns: columns.clone(), keys: keys.clone() }
        }
        NodeKind::CteScan { cte, .. } => ProgramOp::CteScan(*cte),
        NodeKind::FunctionScan { function, args, ordinality } => {
            ProgramOp::FunctionScan { function: *function, args: args.clone(), ordinality: *ordinality }
        }
        NodeKind::Values { rows } => ProgramOp::Values(rows.clone()),
        NodeKind::ValueList(list) => ProgramOp::ValueList(list.clone()),
        NodeKind::Filter { predicate, .. } => match reads_row(predicate) {
            true => ProgramOp::Filter(predicate.clone()),
            false => ProgramOp::Gate(predicate.clone()),
        },
        NodeKind::Project { exprs, .. } => ProgramOp::Project(exprs.clone()),
        NodeKind::ProjectSet { functions, .. } => ProgramOp::ProjectSet(functions.clone()),
        NodeKind::HashJoin { kind, left_keys, right_keys, filter, reuse, .. } => ProgramOp::HashJoin {
            reuse: *reuse,
            kind: *kind,
            left_keys: left_keys.clone(),
            right_keys: right_keys.clone(),
            filter: filter.clone(),
        },
        NodeKind::NestedLoop { kind, filter, lateral, .. } => {
            ProgramOp::NestedLoop { kind: *kind, filter: filter.clone(), lateral: *lateral }
        }
        NodeKind::LookupJoin { scan, kind, filter, .. } => {
            let layout = ScanLayout::new(scan)?;
            ProgramOp::LookupJoin { scan: scan.clone(), layout, kind: *kind, filter: filter.clone() }
        }
        NodeKind::Probe { keys, values, .. } => ProgramOp::Probe(keys.clone(), values.clone()),
        NodeKind::Aggregate { groups, aggregates, sets, presorted, .. } => ProgramOp::Aggregate {
            groups: groups.clone(),
            aggregates: aggregates.clone(),
            sets: sets.clone(),
            presorted: presorted.clone(),
        },
        NodeKind::Window { window, emits_early, .. } => {
            ProgramOp::Window { window: window.clone(), emits_early: *emits_early }
        }
        NodeKind::Sort { keys, presorted, limit, .. } => {
            ProgramOp::Sort { keys: keys.clone(), presorted: *presorted, limit: limit.clone() }
        }
        NodeKind::LockRows { locking, .. } => {
            let layouts =
                |mark: &RowMark| mark.leaves.iter().map(|leaf| ScanLayout::new(&leaf.scan)).collect::<Result<_>>();
            ProgramOp::LockRows(locking.clone(), locking.marks.iter().map(layouts).collect::<Result<_>>()?)
        }
        NodeKind::Limit { limit, offset, ties, .. } => ProgramOp::Limit(limit.clone(), offset.clone(), ties.clone()),
        NodeKind::Distinct { on, .. } => ProgramOp::Distinct(on.clone()),
        NodeKind::Append { selector, .. } => ProgramOp::Append(selector.clone()),
        NodeKind::MergeAppend { keys, .. } => ProgramOp::MergeAppend(keys.clone()),
        NodeKind::SetOp { operation, all, .. } => ProgramOp::SetOp(*operation, *all),
        NodeKind::Apply { kind, correlated, guard, .. } => ProgramOp::Apply(kind.clone(), *correlated, guard.clone()),
        NodeKind::Recursive { all, .. } => ProgramOp::Recursive(*all),
        NodeKind::Memoize { memoize, .. } => ProgramOp::Memoize(memoize.clone()),
        NodeKind::OuterValues => ProgramOp::OuterValues,
        NodeKind::WorkTableScan { rows, .. } => ProgramOp::WorkTableScan(rows.clone()),
    })
}

/// The routines that the expressions of a plan call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CalledRoutines {
    #[default]
    None,
    /// Only routines that write nothing.
    Stable,
    /// At least one routine that may write.
    Volatile,
}

impl CalledRoutines {
    pub fn of(plan: &Plan) -> CalledRoutines {
        let call = |need: &RequiredPrivilege| {
            if let RequiredPrivilege::Call { is_volatile } = need { Some(*is_volatile) } else { None }
        };
        match plan.needs.iter().filter_map(call).max() {
            None => CalledRoutines::None,
            Some(false) => CalledRoutines::Stable,
            Some(true) => CalledRoutines::Volatile,
        }
    }

    pub fn may_write(self) -> bool {
        self == CalledRoutines::Volatile
    }
}

/// The rules of an INSERT, UPDATE or DELETE.
pub(crate) fn rules_of(body: &PlanBody) -> Option<&WriteRules> {
    match body {
        PlanBody::Insert(insert) => Some(&insert.rules),
        PlanBody::Update(update) => Some(&update.rules),
        PlanBody::Delete(delete) => Some(&delete.rules),
        _ => None,
    }
}

/// The layouts that the writer of a plan for one key needs to look up parents.
fn parent_index_layouts(body: &PlanBody) -> Vec<IndexLayout> {
    let links =
        rules_of(body).and_then(WriteRules::single_storage_table_rules).into_iter().flat_map(|it| &it.foreign_keys);
    links.map(|link| IndexLayout::new(&link.parent, &link.parent_index)).collect()
}
