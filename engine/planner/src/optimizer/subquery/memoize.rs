//! The choice of how often a correlated subquery or a lateral side runs.
//!
//! ```text
//!   for each outer row                 the plan as it is written
//!   for each distinct outer value      that plan below a Memoize
//!   once for all outer values          a Memoize that also has a pass (`dependent`), which fills it in advance
//! ```
//! The Apply or the join above gets the same rows in each case. So the check for one row, the NULLs of IN and the guards stay
//! where they are. A pass also meets rows that no outer row asks for; if it fails, the plan for one row decides.
//!
//! A subquery also runs for each row if it reads a system table or a table without statistics, or if it is nested in
//! another that runs for each row or value. It gets no pass if the outer rows are locked or come from a volatile
//! function, since a pass reads them ahead. Nor does it get one where LIMIT or EXISTS could stop a set-returning
//! function or a WITH query before its end.
//!
//! Invariant: a subquery that locks, is volatile or calls a routine runs for each row.

use super::dependent::{Decorrelation, can_push_through};
use crate::optimizer::build::{BuiltNode, Planner};
use crate::plan::choices::{OptimizerRule, RuleSet};
use crate::plan::cost;
use crate::plan::logical::{Col, Query, Rel, SubqueryKind, subqueries_of};
use crate::plan::node::Memoize;
use crate::plan::{Expr, Node, NodeKind, TableFunction};
use quorate_types::error::Result;
use quorate_types::stack::StackAllowance;

/// Fewer outer rows are not worth a second plan.
const MIN_RUNS_TO_SHARE: f64 = 8.0;
/// Maximum nesting of passes. Each level plans its subquery twice.
const MAX_NESTED_PASSES: usize = 3;
/// Maximum relations of a subquery that gets a pass: the rewriting takes quadratic time, and makes the plan deeper.
const MAX_RELATIONS_PER_PASS: usize = 64;
/// The cost of finding the rows of an outer row in the cache.
const CACHE_LOOKUP_COST: f64 = 150.0;
/// The cost of caching an outer value, or a row for it.
const CACHE_INSERT_COST: f64 = 150.0;
/// The extra cost of a read that is sent alone rather than in a batch: its request, its admission and its iterators.
const REQUEST_COST: f64 = 4_000.0;
/// The cost of a run that reads one primary key, apart from that of its row. The executor reads the keys of many runs together.
const KEY_RUN_COST: f64 = 200.0;
/// The share of the present cost that another way must stay below, since its estimates are less sure.
const REQUIRED_COST_RATIO: f64 = 0.7;

/// A subquery whose runs may be shared among outer rows.
pub(in crate::optimizer) struct ShareableSubquery {
    pub query: Query,
    /// The expected outer rows.
    pub runs: f64,
    /// Only the existence of a row matters.
    pub one_is_enough: bool,
}

/// A planned pass.
struct DecorrelatedPass {
    node: Node,
    conditions: Vec<Expr>,
    rules: RuleSet,
}

impl Planner {
    /// Whether `runs` runs of a correlated relation may be shared, and statistics can estimate the cost.
    pub(in crate::optimizer) fn can_share_runs(&self, rel: &Rel, runs: f64) -> bool {
        // Inside another subquery, the cache would be rebuilt for each outer row.
        let is_allowed =
            (self.allows(OptimizerRule::Memoize) || self.allows(OptimizerRule::DependentJoin)) && self.outer.is_empty();
        if !is_allowed || runs < MIN_RUNS_TO_SHARE || !self.estimator.has_statistics() {
            return false;
        }
        let mut fits = true;
        rel.walk(&mut |rel| {
            fits &= match rel {
                Rel::Table { table, lock, .. } => lock.is_none() && self.estimator.profile(table).statistics.is_some(),
                Rel::Virtual { .. } | Rel::Function { function: TableFunction::Changes, .. } => false,
                _ => true,
            };
            rel.visit_own_exprs(&mut |expr| fits &= is_repeatable_with_operands(expr));
        });
        fits
    }

    /// The cheapest way to the rows of `per_row` for the rows of `outer` that pass the `guard`.
    pub(in crate::optimizer) fn plan_shared_runs(
        &mut self,
        subquery: ShareableSubquery,
        per_row: Node,
        outer: &mut BuiltNode,
        guard: &[Expr],
    ) -> Result<Node> {
        let ShareableSubquery { query, runs, one_is_enough } = subquery;
        let slot_of = |id| outer.layout.iter().position(|known| *known == id);
        let Some(keys) = query.free_columns().into_iter().map(slot_of).collect::<Option<Vec<usize>>>() else {
            return Ok(per_row);
        };
        let col = |slot: &usize| Col { id: outer.layout[*slot], ty: outer.node.types[*slot].clone() };
        let columns: Vec<Col> = keys.iter().map(col).collect();
        let distinct = self.estimator.estimate_groups(&columns.iter().map(Col::expr).collect::<Vec<_>>(), runs);
        let rows = if one_is_enough { 1.0 } else { per_row.rows.max(1.0) };
        let begin = run_startup_cost(&per_row);
        let rerun = if reads_one_primary_key(&per_row) { KEY_RUN_COST } else { begin };
        let each = |runs: f64| rerun + cost::node_cost(&per_row, runs).of_fraction(rows / per_row.rows.max(1.0));
        let kept = runs * CACHE_LOOKUP_COST + distinct * CACHE_INSERT_COST * (1.0 + rows);
        let (mut least, mut memoizes) = (runs * each(runs), false);
        if self.allows(OptimizerRule::Memoize) && kept + distinct * each(distinct) < REQUIRED_COST_RATIO * least {
            (least, memoizes) = (kept + distinct * each(distinct), true);
        }
        // A pass reads outer rows ahead, which a LIMIT or a cursor may never ask for.
        if kept < REQUIRED_COST_RATIO * least
            && self.can_decorrelate(&query.rel, one_is_enough)
            && !has_effects(&mut outer.node)
        {
            let values = distinct.min(Memoize::MAX_OUTER_ROWS_PER_PASS as f64);
            let (inits, ctes) = (self.init.len(), self.cte_nodes.iter().flatten().count());
            let DecorrelatedPass { node, conditions, rules } =
                self.plan_decorrelated_pass(query, &columns, values, one_is_enough)?;
            let cost =
                kept + distinct / values * (begin + cost::node_cost(&node, 1.0).all + node.rows * cost::ROW_COST);
            if cost < REQUIRED_COST_RATIO * least {
                self.fired = self.fired.union(rules).with(OptimizerRule::DependentJoin);
                // A later part of a guard may rely on an earlier one to keep it from failing.
                let known = guard.iter().take_while(|part| part.is_safe_at_run_time()).cloned();
                let condition = self.resolve_slots(Expr::and(known.chain(conditions).collect()), &outer.layout)?;
                return Ok(memoize_node(per_row, Some(node), Memoize { keys, condition, cost }));
            }
            // A WITH query that only the pass has planned may own some of the new init plans.
            if ctes == self.cte_nodes.iter().flatten().count() {
                self.init.truncate(inits);
            }
        }
        if !memoizes {
            return Ok(per_row);
        }
        self.record_rule_fired(OptimizerRule::Memoize);
        Ok(memoize_node(per_row, None, Memoize { keys, condition: Expr::bool(true), cost: least }))
    }

    /// Whether a pass is safe. It reads its sources to their end, but a run may rely on stopping early in a series or a
    /// recursion, whose size no statistics give.
    fn can_decorrelate(&self, rel: &Rel, one_is_enough: bool) -> bool {
        let (mut size, mut stops_early, mut may_be_endless) = (0, one_is_enough, false);
        rel.walk(&mut |rel| {
            size += 1;
            stops_early |= matches!(rel, Rel::Limit { limit: Some(_), .. });
            may_be_endless |=
                matches!(rel, Rel::Function { .. } | Rel::ExtendSet { .. } | Rel::Recursive { .. } | Rel::Cte { .. });
        });
        let fits =
            self.open_passes < MAX_NESTED_PASSES && size <= MAX_RELATIONS_PER_PASS && !(stops_early && may_be_endless);
        fits && self.allows(OptimizerRule::DependentJoin) && can_push_through(rel)
    }

    /// Plans a query for so many distinct `values` of the `outer` columns at once.
    fn plan_decorrelated_pass(
        &mut self,
        mut query: Query,
        outer: &[Col],
        values: f64,
        one_is_enough: bool,
    ) -> Result<DecorrelatedPass> {
        // The rows of a lateral side may have columns that only its own operators read.
        let mut known = query.rel.visible_columns();
        known.extend(outer.iter().map(|col| col.id));
        let unread = query.columns.iter().filter(|col| !known.contains(&col.id));
        let columns: Vec<(Col, Expr)> = unread.map(|col| (col.clone(), Expr::null(col.ty.clone()))).collect();
        if !columns.is_empty() {
            query.rel = Rel::Extend { input: Box::new(query.rel), columns };
        }
        if one_is_enough {
            query.columns.clear();
        }
        let rows_filtered = self.rows_filtered.take();
        self.open_passes += 1;
        let planned = self.room.plus(StackAllowance::new(2, 2 * MAX_RELATIONS_PER_PASS)).provide(|| {
            let (query, conditions) = Decorrelation::new(self, outer, values).run(query, one_is_enough);
            let (built, rules) = self.plan_tentatively(|planner| planner.query(query, None))?;
            Ok(DecorrelatedPass { node: built.node, conditions, rules })
        });
        self.open_passes -= 1;
        self.rows_filtered = rows_filtered;
        planned
    }
}

fn memoize_node(per_row: Node, pass: Option<Node>, memoize: Memoize) -> Node {
    let (types, rows) = (per_row.types.clone(), per_row.rows);
    let kind = NodeKind::Memoize { input: Box::new(per_row), pass: pass.map(Box::new), memoize: Box::new(memoize) };
    Node { kind, types, rows }
}

/// The cost of each run of a plan, apart from that of its rows.
pub(in crate::optimizer) fn run_startup_cost(node: &Node) -> f64 {
    cost::RERUN_COST + REQUEST_COST * min_requests_per_run(node)
}

/// Whether a plan is the scan of one primary key, perhaps below a projection.
fn reads_one_primary_key(node: &Node) -> bool {
    let leaf = if let NodeKind::Project { input, .. } = &node.kind { input } else { node };
    matches!(&leaf.kind, NodeKind::Scan(scan) if scan.sole_primary_key().is_some())
}

/// The reads of tables that each run of a plan sends at least. Hashed relations serve all runs.
fn min_requests_per_run(node: &Node) -> f64 {
    match &node.kind {
        NodeKind::Probe { .. } => 0.0,
        NodeKind::HashJoin { left, reuse: true, .. } => min_requests_per_run(left),
        NodeKind::Scan(_) => 1.0,
        NodeKind::LookupJoin { left, .. } => 1.0 + min_requests_per_run(left),
        _ => node.inputs().into_iter().map(min_requests_per_run).sum(),
    }
}

/// Whether an expression may be evaluated more or less often than the text says. The relations of subqueries are not entered.
fn is_repeatable_with_operands(expr: &Expr) -> bool {
    let mut all = expr.is_repeatable();
    subqueries_of(expr, &mut |subquery| {
        if let SubqueryKind::Quantified { left, .. } = &subquery.kind {
            all &= left.iter().all(Expr::is_repeatable);
        }
    });
    all
}

/// Whether producing more rows than are read has side effects. UPDATE and DELETE read all rows that they lock.
fn has_effects(node: &mut Node) -> bool {
    let own = match &node.kind {
        NodeKind::Scan(scan) | NodeKind::LookupJoin { scan, .. } => scan.lock.is_some_and(|lock| lock.must_hold),
        NodeKind::LockRows { locking, .. } => locking.marks.iter().any(|mark| mark.lock.must_hold),
        NodeKind::FunctionScan { args, .. } => args.iter().any(Expr::is_volatile),
        NodeKind::ProjectSet { functions, .. } => functions.iter().flat_map(|(_, args)| args).any(Expr::is_volatile),
        NodeKind::Values { rows } => rows.iter().flatten().any(Expr::is_volatile),
        _ => false,
    };
    own || node.row_exprs_mut().iter().any(|expr| expr.is_volatile()) || node.inputs_mut().into_iter().any(has_effects)
}
