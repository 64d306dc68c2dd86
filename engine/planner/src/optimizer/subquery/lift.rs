//! Subqueries in expressions become operators.
//!
//! ```text
//!  depends on nothing outside      run once before everything: InitPlan, read by Expr::Init
//!  x = ANY (subquery)              Apply; run once if it depends on nothing outside
//!  depends on the row              Apply: run for each row, which it sees as Expr::Outer; or less often (`decorrelate`, `memoize`)
//! ```
//! The conditions under which CASE, COALESCE, AND and OR reach a subquery are its guard. An Apply runs only for rows that pass
//! it. An init plan obeys the part of the guard that reads no row; an error of its data is raised where its value is read.

use super::memoize::ShareableSubquery;
use crate::optimizer::build::{BuiltNode, Planner, placeholder_node, single_empty_row};
use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{Subquery, SubqueryKind, subqueries_of};
use crate::plan::{ApplyKind, Expr, InitPlan, Node, NodeKind};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, Value, meter};

/// A guard of more conditions becomes a column, so that a long CASE does not repeat all of them for each branch.
const MAX_INLINE_GUARD_CONDITIONS: usize = 16;

impl Planner {
    /// The expression with its subqueries replaced by init plans, and by columns of Apply operators over `built`.
    pub(in crate::optimizer) fn lift_subqueries(&mut self, mut expr: Expr, built: &mut BuiltNode) -> Result<Expr> {
        self.lift_under_guard(&mut expr, &[], Some(built))?;
        Ok(expr)
    }

    /// Conditions with all subqueries that depend on nothing as init plans: an index can serve their values.
    pub(in crate::optimizer) fn lift_uncorrelated(&mut self, mut conjuncts: Vec<Expr>) -> Result<Vec<Expr>> {
        for conjunct in &mut conjuncts {
            let mut guards_effect = false;
            conjunct.walk(&mut |part| {
                if matches!(part, Expr::Case { .. } | Expr::Coalesce { .. } | Expr::And(_) | Expr::Or(_)) {
                    subqueries_of(part, &mut |subquery| guards_effect |= subquery.query.rel.is_volatile());
                }
            });
            if !guards_effect && !needs_apply(conjunct) {
                self.lift_under_guard(conjunct, &[], None)?;
            }
        }
        Ok(conjuncts)
    }

    /// Lifts the subqueries of an expression that is evaluated only where all of `guard` is true. Without `rows`, they must
    /// depend on nothing.
    pub(in crate::optimizer) fn lift_under_guard(
        &mut self,
        expr: &mut Expr,
        guard: &[Expr],
        rows: Option<&mut BuiltNode>,
    ) -> Result<()> {
        if !has_subquery(expr) {
            return Ok(());
        }
        self.room.descend(|| self.lift_parts(expr, guard, rows))
    }

    fn lift_parts(&mut self, expr: &mut Expr, guard: &[Expr], mut rows: Option<&mut BuiltNode>) -> Result<()> {
        match expr {
            Expr::Subquery(_) => {
                if let Expr::Subquery(subquery) = std::mem::replace(expr, Expr::bool(true)) {
                    *expr = self.lift_one(*subquery, guard, rows)?;
                }
                Ok(())
            }
            Expr::And(parts) => {
                self.lift_conditional_branches(tests_without_results(parts), |part| is_not(part, false), guard, rows)
            }
            Expr::Or(parts) => {
                self.lift_conditional_branches(tests_without_results(parts), |part| is_not(part, true), guard, rows)
            }
            Expr::Coalesce { args, .. } => {
                self.lift_conditional_branches(tests_without_results(args), is_null, guard, rows)
            }
            Expr::Case { branches, otherwise, .. } => {
                let branches = branches.iter_mut().map(|(condition, result)| (condition, Some(result)));
                let steps = branches.chain(otherwise.iter_mut().map(|result| (&mut **result, None))).collect();
                self.lift_conditional_branches(steps, |condition| is_not(condition, true), guard, rows)
            }
            Expr::Share { value, body } => {
                self.lift_under_guard(value, guard, rows.as_deref_mut())?;
                // Guards are evaluated apart from the expression, where the shared value is not available.
                if let Some(built) = rows.as_deref_mut().filter(|_| has_subquery(body)) {
                    self.make_column(value, guard, built)?;
                    substitute_shared_value(body, value);
                }
                self.lift_under_guard(body, guard, rows)
            }
            _ => {
                let mut lifted = Ok(());
                expr.children_mut(&mut |child| {
                    if lifted.is_ok() {
                        lifted = self.lift_under_guard(child, guard, rows.as_deref_mut());
                    }
                });
                lifted
            }
        }
    }

    /// Lifts tests, each of which is reached if `goes_on` held for those before, and the results that they select.
    fn lift_conditional_branches(
        &mut self,
        mut steps: Vec<(&mut Expr, Option<&mut Expr>)>,
        goes_on: fn(Expr) -> Expr,
        guard: &[Expr],
        mut rows: Option<&mut BuiltNode>,
    ) -> Result<()> {
        let is_plain = |(test, result): &mut (&mut Expr, Option<&mut Expr>)| {
            !has_subquery(test) && !result.as_deref().is_some_and(has_subquery)
        };
        while steps.pop_if(is_plain).is_some() {}
        let (mut guard, count) = (guard.to_vec(), steps.len());
        let mut is_guarded = true;
        for (at, (test, result)) in steps.into_iter().enumerate() {
            meter::spend(1 + guard.len())?;
            is_guarded &= self.spare_projections > 1 || rows.is_none();
            if !is_guarded {
                // The rest of a very long expression runs its subqueries for every row.
                for part in [Some(test), result].into_iter().flatten() {
                    self.lift_under_guard(part, &[], rows.as_deref_mut())?;
                }
                continue;
            }
            self.lift_under_guard(test, &guard, rows.as_deref_mut())?;
            // The guard and the expression must see the same value.
            if let Some(built) =
                rows.as_deref_mut().filter(|_| test.is_volatile() && (at + 1 < count || result.is_some()))
            {
                self.make_column(test, &guard, built)?;
            }
            if let Some(result) = result {
                guard.push(Expr::IsTruth { input: Box::new(test.clone()), value: Some(true), negated: false });
                self.lift_under_guard(result, &guard, rows.as_deref_mut())?;
                guard.pop();
            }
            guard.push(goes_on(test.clone()));
            if guard.len() > MAX_INLINE_GUARD_CONDITIONS {
                let mut all = Expr::And(std::mem::take(&mut guard));
                if let Some(built) = rows.as_deref_mut() {
                    self.make_column(&mut all, &[], built)?;
                    guard.push(all);
                }
            }
        }
        Ok(())
    }

    /// Replaces an expression by a new column of `built`, which is NULL for rows that fail the guard.
    fn make_column(&mut self, expr: &mut Expr, guard: &[Expr], built: &mut BuiltNode) -> Result<()> {
        self.spare_projections = self.spare_projections.saturating_sub(1);
        let (id, ty) = (self.new_col(), expr.ty().clone());
        let mut value = std::mem::replace(expr, Expr::column(id, ty.clone()));
        if !guard.is_empty() {
            value = Expr::Case { branches: vec![(Expr::and(guard.to_vec()), value)], otherwise: None, ty: ty.clone() };
        }
        let kept = built.node.types.iter().enumerate().map(|(slot, ty)| Expr::column(slot, ty.clone()));
        let exprs = kept.chain([self.resolve_slots(value, &built.layout)?]).collect();
        append_column_operator(built, id, ty, |input| NodeKind::Project { input, exprs });
        Ok(())
    }

    fn lift_one(&mut self, subquery: Subquery, guard: &[Expr], mut rows: Option<&mut BuiltNode>) -> Result<Expr> {
        let Subquery { kind, query, ty } = subquery;
        self.spare_projections += 2;
        let correlated = !query.free_columns().is_empty();
        let kind = match kind {
            SubqueryKind::Scalar => ApplyKind::Scalar,
            SubqueryKind::Exists => ApplyKind::Exists,
            SubqueryKind::Array => ApplyKind::Array,
            SubqueryKind::Quantified { mut left, op, all } => {
                left.iter_mut().try_for_each(|expr| self.lift_under_guard(expr, guard, rows.as_deref_mut()))?;
                let layout = rows.as_deref().map_or(&[][..], |built| &built.layout);
                ApplyKind::Quantified { left: self.resolve_all_slots(left, layout)?, op, all }
            }
        };
        // One row is enough to decide EXISTS.
        let limit = matches!(kind, ApplyKind::Exists).then(|| Expr::literal(Value::Int8(1), Type::Int8));
        let per_row = correlated || matches!(kind, ApplyKind::Quantified { .. });
        // Inside another subquery, an Apply would run again for each outer row.
        let is_lazy = self.outer.is_empty() && !guard.iter().all(Expr::is_same_for_all_rows);
        let Some(built) = rows.filter(|_| per_row || is_lazy) else {
            if per_row {
                return Err(Error::unsupported("a correlated subquery is not supported here", "Join instead."));
            }
            let mut node = self.plan_without_outer_rows(|planner| planner.query(query, limit))?.node;
            self.hoist_constants(&mut node);
            self.init.push(InitPlan { kind, node: gate_init_plan(node, guard), ty: ty.clone() });
            return Ok(Expr::Init { index: self.init.len() - 1, ty });
        };
        let pass = if correlated { self.as_grouped_subquery(&kind, &query, built) } else { None };
        let runs = self.rows_filtered.map_or(built.node.rows, |rows| rows.min(built.node.rows));
        let shareable = (correlated && self.can_share_runs(&query.rel, runs)).then(|| ShareableSubquery {
            query: query.clone(),
            runs,
            one_is_enough: limit.is_some(),
        });
        let (subquery, rules) = self.plan_tentatively(|planner| {
            if !correlated {
                return planner.plan_without_outer_rows(|planner| planner.query(query, limit));
            }
            planner.outer.push(built.layout.clone());
            let subquery = planner.query(query, limit);
            planner.outer.pop();
            subquery
        })?;
        if let Some(pass) = pass
            && let Some(value) = self.join_grouped_subquery(pass, &subquery.node, built)?
        {
            return Ok(value);
        }
        self.fired = self.fired.union(rules);
        let subquery = Box::new(match shareable {
            Some(shareable) => self.plan_shared_runs(shareable, subquery.node, built, guard)?,
            None => subquery.node,
        });
        let guard =
            (!guard.is_empty()).then(|| self.resolve_slots(Expr::and(guard.to_vec()), &built.layout)).transpose()?;
        let id = self.new_col();
        append_column_operator(built, id, ty.clone(), |input| NodeKind::Apply {
            input,
            subquery,
            kind,
            correlated,
            guard,
        });
        Ok(Expr::column(id, ty))
    }

    /// Plans something that sees no rows outside.
    pub(in crate::optimizer) fn plan_without_outer_rows<T>(&mut self, plan: impl FnOnce(&mut Planner) -> T) -> T {
        let outer = std::mem::take(&mut self.outer);
        let planned = plan(self);
        self.outer = outer;
        planned
    }

    /// An expression that sees no row: its subqueries are init plans.
    pub(in crate::optimizer) fn lift_in_rowless_expr(&mut self, expr: Option<Expr>) -> Result<Option<Expr>> {
        let Some(mut expr) = expr else { return Ok(None) };
        self.lift_under_guard(&mut expr, &[], None)?;
        self.resolve_slots(expr, &[]).map(Some)
    }

    /// Lifts the arguments of a function in FROM. If their subqueries need an Apply, also returns its one row, which
    /// they see as an outer row.
    pub(in crate::optimizer) fn lift_function_args(
        &mut self,
        mut args: Vec<Expr>,
    ) -> Result<(Option<BuiltNode>, Vec<Expr>)> {
        let mut row = args.iter().any(needs_apply).then(single_empty_row);
        args.iter_mut().try_for_each(|arg| self.lift_under_guard(arg, &[], row.as_mut()))?;
        let depth = self.outer.len();
        self.outer.extend(row.iter().map(|built| built.layout.clone()));
        let args = self.resolve_all_slots(args, &[]);
        self.outer.truncate(depth);
        Ok((row, args?))
    }
}

/// Whether a subquery of the expression cannot be an init plan.
fn needs_apply(expr: &Expr) -> bool {
    let mut found = false;
    subqueries_of(expr, &mut |subquery| {
        found = found
            || matches!(subquery.kind, SubqueryKind::Quantified { .. })
            || !subquery.query.free_columns().is_empty();
    });
    found
}

/// Puts an operator over `built` that adds one column.
fn append_column_operator(built: &mut BuiltNode, id: usize, ty: Type, kind: impl FnOnce(Box<Node>) -> NodeKind) {
    let input = std::mem::replace(&mut built.node, placeholder_node());
    meter::count_bytes(size_of_val(input.types.as_slice()));
    let (types, rows) = (input.types.iter().cloned().chain([ty]).collect(), input.rows);
    built.node = Node { kind: kind(Box::new(input)), types, rows };
    built.layout.push(id);
}

/// The rows of an init plan, or none if the conditions of the guard fail that are known before the first row.
fn gate_init_plan(node: Node, guard: &[Expr]) -> Node {
    // A later condition may rely on an earlier one to keep it from failing.
    let known: Vec<Expr> = guard.iter().take_while(|condition| condition.is_same_for_all_rows()).cloned().collect();
    if known.is_empty() {
        return node;
    }
    let (types, rows) = (node.types.clone(), node.rows);
    Node { kind: NodeKind::Filter { input: Box::new(node), predicate: Expr::and(known) }, types, rows }
}

fn tests_without_results(tests: &mut [Expr]) -> Vec<(&mut Expr, Option<&mut Expr>)> {
    tests.iter_mut().map(|test| (test, None)).collect()
}

fn is_not(condition: Expr, value: bool) -> Expr {
    Expr::IsTruth { input: Box::new(condition), value: Some(value), negated: true }
}

/// Unlike IS NULL, this is false for a row of NULLs.
fn is_null(value: Expr) -> Expr {
    let null = Expr::null(value.ty().clone());
    Expr::Distinct { left: Box::new(value), right: Box::new(null), negated: true }
}

/// Substitutes `value` wherever the body of an [`Expr::Share`] reads it.
fn substitute_shared_value(expr: &mut Expr, value: &Expr) {
    match expr {
        Expr::Shared { .. } => *expr = value.clone(),
        Expr::Share { value: inner, .. } => substitute_shared_value(inner, value),
        _ => expr.children_mut(&mut |child| substitute_shared_value(child, value)),
    }
}
