//! From relations to operators.
//!
//! `build` takes a relation, the conditions that hold above it, and the requirements of its consumer. It returns an
//! operator with the layout of its rows. Conditions are pushed down as lists of conjuncts over column ids, and become
//! spans, filters or join keys where all their columns are present. Then ids become slots of the layout, or slots of
//! outer rows.
//!
//! Invariant: the rows of a `BuiltNode` satisfy all conjuncts that were passed in.
//! Invariant: a layout holds every wanted column that the relation makes.

use super::OptimizerOptions;
use super::estimate::Estimator;
use super::order::can_stop_early;
use super::rewrite::conjuncts_of;
use super::scan::access::ScanOrder;
use super::scan::reorder_scan_columns;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::{OptimizerRule, RuleSet};
use crate::plan::cost;
use crate::plan::logical::{Col, ColId, Query, Rel, collect_columns, columns_of};
use crate::plan::node::SetOperation;
use crate::plan::{Expr, InitPlan, JoinKind, Node, NodeKind, TableFunction};
use quorate_types::error::{Error, Result};
use quorate_types::stack::StackAllowance;
use quorate_types::{CastKind, Type, Value, meter};
use std::collections::BTreeSet;

/// Maximum nodes of an expression that is merged into another: each step would copy a larger one.
const MAX_MERGED_EXPR_NODES: usize = 64;
/// Rows of joins keep up to this many columns that nothing reads any more.
const MAX_UNUSED_JOIN_COLUMNS: usize = 64;

/// An operator and the columns of its rows.
pub(super) struct BuiltNode {
    pub(super) node: Node,
    pub(super) layout: Vec<ColId>,
    pub(super) order: ScanOrder,
}

impl BuiltNode {
    /// The columns of its rows, in the order of their slots.
    pub(super) fn columns(&self) -> Vec<Col> {
        self.layout.iter().zip(&self.node.types).map(|(id, ty)| Col { id: *id, ty: ty.clone() }).collect()
    }
}

/// The requirements that the operators above place on a relation.
#[derive(Clone, Default)]
pub(super) struct Requirements {
    pub(super) columns: BTreeSet<ColId>,
    /// An order that would save a sort.
    pub(super) order: ScanOrder,
    /// At most so many rows will be read, if they come in the whole of that order.
    pub(super) limit: Option<Expr>,
    /// About so many rows will be read, if they come in that order. Unlike `limit`, it promises nothing.
    pub(super) expected: Option<f64>,
    /// How many of those rows OFFSET drops.
    pub(super) skipped: f64,
    pub(super) saving: ScanSaving,
}

/// The way in which a scan comes to read only the expected rows.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum ScanSaving {
    /// The operators above stop early if the rows have at least the first key of the order.
    #[default]
    OrderPrefix,
    /// An operator in between locks rows or has effects. It sees fewer rows only if a scan has the whole order.
    WholeOrder,
    /// The scan jumps from group to group, which it cannot do under a filter.
    SkipScan,
}

impl Requirements {
    pub(super) fn columns(columns: BTreeSet<ColId>) -> Requirements {
        Requirements { columns, ..Requirements::default() }
    }

    pub(super) fn with_columns_of<'e>(mut self, exprs: impl IntoIterator<Item = &'e Expr>) -> Requirements {
        exprs.into_iter().for_each(|expr| collect_columns(expr, &mut self.columns));
        self
    }
}

/// The state of planning one statement.
pub(super) struct Planner {
    pub(super) options: OptimizerOptions,
    /// The stack that any tree of the statement may take.
    pub(super) room: StackAllowance,
    pub(super) next_col: ColId,
    /// Layouts of the rows outside, the nearest last.
    pub(super) outer: Vec<Vec<ColId>>,
    /// Projections that guards may still add. Each makes the plan deeper, and the stack is reserved only for subqueries.
    pub(super) spare_projections: usize,
    pub(super) init: Vec<InitPlan>,
    pub(super) indexes: super::scan::computed::ExpressionIndexes,
    pub(super) nearest_sorts: Vec<super::scan::nearest::NearestSort>,
    /// The page that the limit which is being planned asks of its sort.
    pub(super) page: Option<super::scan::nearest_page::LimitOffset>,
    /// The page whose rows are being ranked, until the sort below the rank takes it.
    pub(super) page_below_rank: Option<super::scan::nearest_page::LimitOffset>,
    pub(super) splits: crate::plan::partition::PartitionedTables,
    pub(super) cte_queries: Vec<Option<Query>>,
    /// The WITH queries that are not inlined, and have been rewritten.
    pub(super) cte_rewritten: BTreeSet<usize>,
    /// How often each WITH query is referenced.
    pub(super) cte_uses: Vec<usize>,
    /// The relations in the copies of WITH queries that are NOT MATERIALIZED.
    pub(super) copied_relations: usize,
    pub(super) cte_nodes: Vec<Option<Node>>,
    /// The relation that is being rewritten may run more than once.
    pub(super) is_repeated: bool,
    pub(super) estimator: Estimator,
    pub(super) fired: RuleSet,
    /// While planning a filter of which only the first rows are read: the number of rows that it will see.
    pub(super) rows_filtered: Option<f64>,
    /// The passes of dependent joins that are being planned, one inside the other.
    pub(super) open_passes: usize,
    /// The number of times that a leaf of a join has been planned for the rows of the other side.
    pub(super) parameterized_plans: usize,
}

impl Planner {
    pub(super) fn new(next_col: ColId, ctes: Vec<Query>, options: OptimizerOptions, room: StackAllowance) -> Planner {
        let cte_nodes = ctes.iter().map(|_| None).collect();
        Planner {
            options,
            room,
            next_col,
            outer: Vec::new(),
            init: Vec::new(),
            spare_projections: 32,
            indexes: Default::default(),
            nearest_sorts: Vec::new(),
            page: None,
            page_below_rank: None,
            splits: Default::default(),
            cte_queries: ctes.into_iter().map(Some).collect(),
            cte_rewritten: BTreeSet::new(),
            cte_uses: Vec::new(),
            copied_relations: 0,
            cte_nodes,
            is_repeated: false,
            estimator: Estimator::default(),
            fired: RuleSet::default(),
            rows_filtered: None,
            open_passes: 0,
            parameterized_plans: 0,
        }
    }

    pub(super) fn finish(self) -> (Vec<InitPlan>, Vec<Node>) {
        (self.init, self.cte_nodes.into_iter().map(|node| node.unwrap_or_else(placeholder_node)).collect())
    }

    pub(super) fn allows(&self, rule: OptimizerRule) -> bool {
        self.options.optimizer && !self.options.rules_off.has(rule)
    }

    /// Notes for EXPLAIN that a rule has shaped the plan.
    pub(super) fn record_rule_fired(&mut self, rule: OptimizerRule) {
        self.fired = self.fired.with(rule);
    }

    /// Plans something that may not be used: the rules that it fires are returned instead of noted.
    pub(super) fn plan_tentatively<T>(&mut self, plan: impl FnOnce(&mut Planner) -> Result<T>) -> Result<(T, RuleSet)> {
        let before = std::mem::take(&mut self.fired);
        let planned = plan(self)?;
        Ok((planned, std::mem::replace(&mut self.fired, before)))
    }

    /// The number of rows that the operators above will read, if they read only the first ones.
    pub(super) fn expected_rows_read(&self, want: &Requirements) -> Option<f64> {
        want.expected.or_else(|| want.limit.as_ref().map(|limit| self.estimator.limit_rows(limit)))
    }

    pub(super) fn new_col(&mut self) -> ColId {
        self.next_col += 1;
        self.next_col - 1
    }

    /// A query: its columns in order.
    pub(super) fn query(&mut self, query: Query, limit: Option<Expr>) -> Result<BuiltNode> {
        let columns = query.columns.iter().map(|col| col.id).collect();
        let want = Requirements { limit, ..Requirements::columns(columns) };
        let built = self.build(query.rel, Vec::new(), &want)?;
        self.project_to(built, &query.columns)
    }

    /// Rows of exactly these columns, in order.
    pub(super) fn project_to(&mut self, built: BuiltNode, columns: &[Col]) -> Result<BuiltNode> {
        let ids: Vec<ColId> = columns.iter().map(|col| col.id).collect();
        if built.layout == ids {
            return Ok(built);
        }
        // A scan can lay out its values as they are wanted.
        if let NodeKind::Scan(_) = &built.node.kind
            && let Some(built) = reorder_scan_columns(&built, &ids)
        {
            return Ok(built);
        }
        let mut exprs = Vec::with_capacity(columns.len());
        for col in columns {
            exprs.push(self.resolve_slots(col.expr(), &built.layout)?);
        }
        let types = columns.iter().map(|col| col.ty.clone()).collect();
        Ok(self.project(built, exprs, types, ids))
    }

    pub(super) fn project(
        &mut self,
        built: BuiltNode,
        exprs: Vec<Expr>,
        types: Vec<Type>,
        layout: Vec<ColId>,
    ) -> BuiltNode {
        let BuiltNode { mut node, order, .. } = built;
        let mut exprs = exprs;
        if let NodeKind::Project { input, exprs: inner } = &mut node.kind
            && can_merge_projections(&exprs, inner)
        {
            exprs.iter_mut().for_each(|expr| substitute_projection(expr, inner));
            node = std::mem::replace(&mut **input, placeholder_node());
        }
        let rows = node.rows;
        BuiltNode {
            node: Node { kind: NodeKind::Project { input: Box::new(node), exprs }, types, rows },
            layout,
            order,
        }
    }

    /// Replaces column ids by slots, of the current row or of an outer row.
    pub(super) fn resolve_slots(&self, mut expr: Expr, layout: &[ColId]) -> Result<Expr> {
        let mut missing = None;
        expr.transform(&mut |part| {
            let Expr::Column { slot, ty } = part else { return };
            meter::spend_or_unwind(layout.len() / 16);
            if let Some(place) = layout.iter().position(|id| id == slot) {
                *slot = place;
                return;
            }
            let outside =
                self.outer.iter().rev().enumerate().find_map(|(depth, layout)| {
                    layout.iter().position(|id| id == slot).map(|place| (depth + 1, place))
                });
            match outside {
                Some((depth, place)) => *part = Expr::Outer { depth, slot: place, ty: ty.clone() },
                None => missing = Some(*slot),
            }
        });
        match missing {
            None => Ok(expr),
            Some(id) => Err(Error::internal(format!("column {id} is not among the rows at hand"))),
        }
    }

    pub(super) fn resolve_all_slots(&self, exprs: Vec<Expr>, layout: &[ColId]) -> Result<Vec<Expr>> {
        exprs.into_iter().map(|expr| self.resolve_slots(expr, layout)).collect()
    }

    pub(super) fn build(&mut self, rel: Rel, conjuncts: Vec<Expr>, want: &Requirements) -> Result<BuiltNode> {
        meter::spend(conjuncts.len())?;
        meter::count_bytes(want.columns.len() * size_of::<ColId>());
        let built = self.room.descend(|| self.build_relation(rel, conjuncts, want))?;
        meter::count_bytes(built.layout.len() * size_of::<Type>());
        Ok(built)
    }

    /// Drops the columns that are not wanted, if they are many: in a chain of joins, each operator would carry all of those below.
    fn prune_unused_columns(&mut self, built: BuiltNode, want: &Requirements) -> BuiltNode {
        if built.layout.len() <= MAX_UNUSED_JOIN_COLUMNS {
            return built;
        }
        let wanted = built.layout.iter().enumerate().filter(|(_, id)| want.columns.contains(id));
        let (slots, layout): (Vec<usize>, Vec<ColId>) = wanted.map(|(slot, id)| (slot, *id)).unzip();
        if built.layout.len() - layout.len() <= MAX_UNUSED_JOIN_COLUMNS {
            return built;
        }
        let types: Vec<Type> = slots.iter().map(|slot| built.node.types[*slot].clone()).collect();
        let exprs = slots.into_iter().zip(&types).map(|(slot, ty)| Expr::column(slot, ty.clone())).collect();
        self.project(built, exprs, types, layout)
    }

    fn build_relation(&mut self, rel: Rel, conjuncts: Vec<Expr>, want: &Requirements) -> Result<BuiltNode> {
        match rel {
            Rel::Filter { input, predicate } => {
                let mut all = conjuncts_of(predicate);
                // A condition with a subquery is not pushed down, but one with the value of an init plan is.
                if self.options.optimizer && !matches!(*input, Rel::Table { .. }) {
                    all = self.lift_uncorrelated(all)?;
                }
                all.extend(conjuncts);
                if self.options.optimizer || matches!(*input, Rel::Table { lock: Some(_), .. }) {
                    return self.build(*input, all, want);
                }
                let below = Requirements::columns(want.columns.clone()).with_columns_of(&all);
                let built = self.build(*input, Vec::new(), &below)?;
                self.filter(built, all)
            }
            Rel::Table { table, columns, alias, lock, .. } => {
                self.plan_table_scan(self.table_source(table, columns, alias, lock), conjuncts, want)
            }
            Rel::Join { .. } => self.join(rel, conjuncts, want).map(|built| self.prune_unused_columns(built, want)),
            Rel::Extend { input, columns } => self.extend(*input, columns, conjuncts, want),
            Rel::ExtendSet { input, functions } => self.extend_set(*input, functions, conjuncts, want),
            Rel::Aggregate { input, groups, aggregates, sets } => {
                self.aggregate(*input, groups, sets, aggregates, conjuncts, want)
            }
            Rel::Window { input, window, columns } => self.window(*input, window, columns, conjuncts, want),
            Rel::Lock { input, condition } => self.lock(*input, condition, conjuncts, want),
            Rel::Sort { input, keys } => self.sort(*input, keys, conjuncts, want),
            Rel::Limit { input, limit, offset, ties } => self.limit(*input, limit, offset, ties, conjuncts, want),
            Rel::Distinct { input, columns, on } => self.distinct(*input, columns, on, conjuncts, want),
            Rel::SetOp { operation, all, mut left, mut right, columns } => {
                let is_append = operation == SetOperation::Union && all && self.allows(OptimizerRule::UnionPushdown);
                let mut conjuncts = conjuncts;
                if self.allows(OptimizerRule::UnionPushdown) {
                    self.push_into_branches((operation, all), &mut conjuncts, &columns, [&mut *left, &mut *right]);
                }
                if is_append && let Some(below) = self.merge_requirements(&columns, conjuncts.len(), want) {
                    let built = self.merge_branches([*left, *right], &columns, &below)?;
                    return self.filter(built, conjuncts);
                }
                let limit = want.limit.clone().filter(|_| is_append && conjuncts.is_empty() && want.order.is_empty());
                let built = self.set_op(operation, all, *left, *right, columns, limit)?;
                self.filter(built, conjuncts)
            }
            Rel::Recursive { start, step, all, work, columns } => {
                let built = self.recursive(*start, *step, all, &work, &columns)?;
                self.filter(built, conjuncts)
            }
            Rel::WorkTable { name, work, columns } => {
                let built = self.work_table(name, &work, &columns)?;
                self.filter(built, conjuncts)
            }
            Rel::OuterValues { columns, rows } => {
                self.filter(leaf_node(NodeKind::OuterValues, &columns, rows), conjuncts)
            }
            Rel::Virtual { table, columns } => self.virtual_scan(table, &columns, conjuncts, want),
            Rel::Cte { index, name, columns, .. } => {
                let built = self.cte(index, name, columns)?;
                self.filter(built, conjuncts)
            }
            Rel::Function { function, args, ordinality, columns } => {
                let (arguments, mut args) = self.lift_function_args(args)?;
                // As in PostgreSQL, a function that reads no outer row is called once, however often its rows are read.
                let is_outer = |arg: &Expr| arg.any(&mut |part| matches!(part, Expr::Outer { .. }));
                if !self.outer.is_empty() && !args.iter().any(is_outer) {
                    for arg in args.iter_mut().filter(|arg| arg.has_effects()) {
                        *arg = self.add_init_plan_value(arg.clone());
                    }
                }
                let kind = NodeKind::FunctionScan { function, args, ordinality };
                let rows =
                    if matches!(function, TableFunction::Scalar { .. }) { 1.0 } else { cost::DEFAULT_FUNCTION_ROWS };
                let built = match arguments {
                    Some(arguments) => self.build_nested_loop_join(
                        arguments,
                        leaf_node(kind, &columns, rows),
                        JoinKind::Inner,
                        Vec::new(),
                        rows,
                        true,
                    )?,
                    None => leaf_node(kind, &columns, rows),
                };
                self.filter(built, conjuncts)
            }
            Rel::ValueList { mut list, columns } => {
                let (layout, count) = (Vec::from_iter(columns.iter().map(|col| col.id)), list.row_count() as f64);
                list.forms = self.resolve_all_slots(list.forms, &layout)?;
                self.filter(leaf_node(NodeKind::ValueList(list), &columns, count), conjuncts)
            }
            Rel::Values { rows, columns } => {
                let built = self.values(rows, &columns)?;
                self.filter(built, conjuncts)
            }
        }
    }

    /// Like [`Planner::filter`], for rows of which those above may read only the first.
    pub(super) fn filter_with_requirements(
        &mut self,
        built: BuiltNode,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let first = self.expected_rows_read(want).filter(|_| can_stop_early(&built.order, want));
        let before =
            std::mem::replace(&mut self.rows_filtered, first.map(|first| first / cost::DEFAULT_FILTER_SELECTIVITY));
        let filtered = self.filter(built, conjuncts);
        self.rows_filtered = before;
        filtered
    }

    /// Keeps rows that satisfy all conjuncts; subqueries in them become Apply operators first.
    pub(super) fn filter(&mut self, mut built: BuiltNode, conjuncts: Vec<Expr>) -> Result<BuiltNode> {
        // Conditions without subqueries go first.
        let (later, mut first): (Vec<Expr>, Vec<Expr>) = conjuncts.into_iter().partition(has_subquery);
        cost::sort_conditions_by_cost(&mut first);
        // Each of the others sees only the rows that have passed those before it.
        let groups = std::iter::once(self.add_hash_probe(&mut built, first)?);
        for group in groups.chain(later.into_iter().map(|conjunct| vec![conjunct])) {
            if group.is_empty() {
                continue;
            }
            let local: BTreeSet<ColId> = built.layout.iter().copied().collect();
            let share =
                self.estimator.selectivity(group.iter().filter(|it| !columns_of(it).is_disjoint(&local)), &local);
            let mut parts = Vec::with_capacity(group.len());
            for conjunct in group {
                let lifted = self.lift_subqueries(conjunct, &mut built)?;
                parts.push(self.resolve_slots(lifted, &built.layout)?);
            }
            let predicate = Expr::and(parts);
            if let Expr::Literal { value: Value::Bool(true), .. } = predicate {
                continue;
            }
            let rows = (built.node.rows * share).max(1.0);
            meter::count_bytes(built.layout.len() * size_of::<Type>());
            let types = built.node.types.clone();
            built.node = Node { kind: NodeKind::Filter { input: Box::new(built.node), predicate }, types, rows };
        }
        Ok(built)
    }

    fn values(&mut self, rows: Vec<Vec<Expr>>, columns: &[Col]) -> Result<BuiltNode> {
        let count = rows.len() as f64;
        if !rows.iter().flatten().any(has_subquery) {
            let mut slotted = Vec::with_capacity(rows.len());
            for row in rows {
                slotted.push(self.resolve_all_slots(row, &[])?);
            }
            return Ok(leaf_node(NodeKind::Values { rows: slotted.into() }, columns, count));
        }
        // Rows with subqueries in them: each row is a projection of the one empty row.
        let mut inputs = Vec::with_capacity(rows.len());
        for row in rows {
            let mut built = leaf_node(NodeKind::Values { rows: vec![Vec::new()].into() }, &[], 1.0);
            let mut exprs = Vec::with_capacity(row.len());
            for expr in row {
                let lifted = self.lift_subqueries(expr, &mut built)?;
                exprs.push(lifted);
            }
            let exprs = self.resolve_all_slots(exprs, &built.layout)?;
            let types = columns.iter().map(|col| col.ty.clone()).collect();
            inputs.push(self.project(built, exprs, types, columns.iter().map(|col| col.id).collect()).node);
        }
        match inputs.len() {
            1 => Ok(BuiltNode {
                node: inputs.remove(0),
                layout: columns.iter().map(|col| col.id).collect(),
                order: ScanOrder::new(),
            }),
            _ => Ok(leaf_node(NodeKind::Append { inputs, selector: None }, columns, count)),
        }
    }

    fn cte(&mut self, index: usize, name: String, columns: Vec<Col>) -> Result<BuiltNode> {
        if let Some(query) = self.cte_queries.get_mut(index).and_then(Option::take) {
            if !query.free_columns().is_empty() {
                return Err(Error::unsupported(
                    "a volatile or very large WITH query that refers to the query around it cannot be used more than once",
                    "Write it as a subquery at each place.",
                ));
            }
            let mut node = self.plan_without_outer_rows(|planner| planner.query(query, None))?.node;
            self.hoist_constants(&mut node);
            self.cte_nodes[index] = Some(node);
        }
        let rows = self.cte_nodes.get(index).and_then(Option::as_ref).map_or(1.0, |node| node.rows);
        Ok(leaf_node(NodeKind::CteScan { cte: crate::plan::CteId(index), name }, &columns, rows))
    }
}

/// An operator without rows, as a placeholder for one that was moved out.
pub(super) fn placeholder_node() -> Node {
    Node { kind: NodeKind::Values { rows: Vec::new().into() }, types: Vec::new(), rows: 0.0 }
}

/// Whether a projection can be merged with the one below it without computing anything costly or volatile twice.
fn can_merge_projections(exprs: &[Expr], inner: &[Expr]) -> bool {
    let mut uses = vec![0_usize; inner.len()];
    for expr in exprs {
        expr.walk(&mut |part| {
            if let Expr::Column { slot, .. } = part
                && let Some(count) = uses.get_mut(*slot)
            {
                *count += 1;
            }
        });
    }
    let is_free = |expr: &Expr| matches!(expr, Expr::Column { .. } | Expr::Literal { .. } | Expr::Parameter { .. });
    inner.iter().zip(uses).all(|(expr, uses)| {
        is_free(expr) || (uses <= 1 && expr.has_at_most_nodes(MAX_MERGED_EXPR_NODES) && !expr.is_volatile())
    })
}

/// Replaces slots by the expressions of the projection below.
pub(super) fn substitute_projection(expr: &mut Expr, inner: &[Expr]) {
    expr.transform(&mut |part| {
        let Expr::Column { slot, ty } = part else { return };
        let Some(found) = inner.get(*slot) else { return };
        // A subquery's cast from a domain to its base type shows only in the type of the column that reads it.
        let leaves_domain = found.declared_ty().is_domain() && !ty.is_domain();
        *part = match found {
            _ if !leaves_domain => found.clone(),
            Expr::Column { slot, .. } => Expr::column(*slot, ty.clone()),
            _ => Expr::Cast { input: Box::new(found.clone()), to: ty.clone(), kind: CastKind::Explicit },
        };
    });
}

pub(super) fn leaf_node(kind: NodeKind, columns: &[Col], rows: f64) -> BuiltNode {
    BuiltNode {
        node: Node { kind, types: columns.iter().map(|col| col.ty.clone()).collect(), rows },
        layout: columns.iter().map(|col| col.id).collect(),
        order: ScanOrder::new(),
    }
}

/// One row without columns, for expressions that see none.
pub(super) fn single_empty_row() -> BuiltNode {
    leaf_node(NodeKind::Values { rows: vec![Vec::new()].into() }, &[], 1.0)
}
