//! Rewrites of logical trees that make better plans possible.
//!
//! * A WITH query that is used once becomes part of the query (unless it must run once, in a place that runs often).
//!   One that is NOT MATERIALIZED, or reads rows outside, is copied to each place.
//! * A condition `EXISTS (...)` or `x IN (SELECT ...)` becomes a semi join, `NOT EXISTS` an anti join, when the
//!   subquery's references to the outside are conditions of its own WHERE. So does `NOT IN`, if neither side has NULLs.
//!   A volatile expression that belongs to each outer row keeps the subquery as it is.
//! * LEFT JOIN becomes INNER where a condition above fails for rows without partner.

use super::build::Planner;
use super::fold::{fold, fold_condition};
use crate::plan::analysis::implication::cast_preserves_values;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::bound::BoundPlan;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Query, Rel, Subquery, SubqueryKind, columns_of};
use crate::plan::{CompareOp, Expr, JoinKind, Operator};
use quorate_types::Type;
use quorate_types::stack::recurse_metered;
use std::collections::{BTreeMap, BTreeSet};

/// Columns of a statement beyond which WITH queries are not copied: copies of copies grow exponentially.
const MAX_COLUMNS_FOR_CTE_COPY: ColId = 100_000;
/// Relations of all copies for NOT MATERIALIZED, beyond which queries are materialized: copies may make one huge join.
const MAX_COPIED_RELATIONS: usize = 512;

/// The parts of a conjunction.
pub(super) fn conjuncts_of(predicate: Expr) -> Vec<Expr> {
    match predicate {
        Expr::And(parts) => parts.into_iter().flat_map(conjuncts_of).collect(),
        Expr::Literal { value: quorate_types::Value::Bool(true), .. } => Vec::new(),
        other => vec![other],
    }
}

impl Planner {
    pub(super) fn rewrite(&mut self, query: Query) -> Query {
        Query { rel: self.rewrite_rel(query.rel), columns: query.columns }
    }

    /// Counts how often each WITH query is named by the statement and by the other WITH queries.
    pub(super) fn count_cte_uses(&mut self, bound: &BoundPlan) {
        let mut uses = vec![0; self.cte_queries.len()];
        if !uses.is_empty() {
            bound.visit_queries(&mut |query| count_ctes(&query.rel, &mut uses));
            self.cte_queries.iter().flatten().for_each(|query| count_ctes(&query.rel, &mut uses));
        }
        self.cte_uses = uses;
    }

    fn rewrite_rel(&mut self, rel: Rel) -> Rel {
        self.room.descend(|| self.rewrite_top_operator(rel))
    }

    fn rewrite_top_operator(&mut self, rel: Rel) -> Rel {
        let rel = match rel {
            Rel::Cte { index, name, columns, outer, shape: _, may_copy } => {
                return self.inline_cte(index, name, columns, &outer, may_copy);
            }
            Rel::Filter { input, predicate } => {
                let input = self.rewrite_rel(*input);
                let mut predicate = self.rewrite_expr(predicate);
                fold_condition(&mut predicate);
                return match self.options.optimizer {
                    true => {
                        let predicate = self.add_derived_conditions(predicate);
                        self.convert_to_semi_joins(input, predicate)
                    }
                    false => Rel::Filter { input: Box::new(input), predicate },
                };
            }
            other => other,
        };
        self.rewrite_inputs(rel)
    }

    fn rewrite_inputs(&mut self, rel: Rel) -> Rel {
        let mut rel = rel;
        match &mut rel {
            Rel::Extend { input, columns } => {
                self.rewrite_rel_in_place(input);
                columns.iter_mut().for_each(|(_, expr)| self.rewrite_expr_in_place(expr));
            }
            Rel::ExtendSet { input, functions } => {
                self.rewrite_rel_in_place(input);
                functions.iter_mut().flat_map(|(_, _, args)| args).for_each(|arg| self.rewrite_expr_in_place(arg));
            }
            Rel::Limit { input, limit, offset, .. } => {
                self.rewrite_rel_in_place(input);
                limit.iter_mut().chain(offset).for_each(|count| self.rewrite_expr_in_place(count));
            }
            Rel::Distinct { input, .. } | Rel::Lock { input, .. } | Rel::Window { input, .. } => {
                self.rewrite_rel_in_place(input)
            }
            Rel::Function { args, .. } => args.iter_mut().for_each(|arg| self.rewrite_expr_in_place(arg)),
            Rel::Sort { input, keys } => {
                self.rewrite_rel_in_place(input);
                keys.iter_mut().for_each(|key| self.rewrite_expr_in_place(&mut key.expr));
            }
            Rel::Aggregate { input, groups, aggregates, .. } => {
                self.rewrite_rel_in_place(input);
                groups.iter_mut().for_each(|(_, expr)| self.rewrite_expr_in_place(expr));
                for (_, call) in aggregates {
                    call.args.iter_mut().chain(&mut call.filter).for_each(|expr| self.rewrite_expr_in_place(expr));
                    let keys = call.order_by.iter_mut().filter(|key| has_subquery(&key.expr));
                    keys.for_each(|key| self.rewrite_expr_in_place(&mut key.expr));
                }
            }
            Rel::Join { left, right, on, lateral, .. } => {
                self.rewrite_rel_in_place(left);
                self.with_repeated_flag(*lateral, |planner| planner.rewrite_rel_in_place(right));
                self.rewrite_expr_in_place(on);
                fold_condition(on);
                *on = self.add_derived_conditions(std::mem::replace(on, Expr::bool(true)));
            }
            Rel::SetOp { left, right, .. } => {
                self.rewrite_rel_in_place(&mut left.rel);
                self.rewrite_rel_in_place(&mut right.rel);
            }
            Rel::Recursive { start, step, .. } => {
                self.rewrite_rel_in_place(&mut start.rel);
                self.with_repeated_flag(true, |planner| planner.rewrite_rel_in_place(&mut step.rel));
            }
            Rel::Values { rows, .. } => {
                rows.iter_mut().flatten().for_each(|expr| self.rewrite_expr_in_place(expr));
            }
            Rel::ValueList { list, .. } => list.forms.iter_mut().for_each(|form| self.rewrite_expr_in_place(form)),
            Rel::Filter { .. }
            | Rel::Table { .. }
            | Rel::Virtual { .. }
            | Rel::Cte { .. }
            | Rel::WorkTable { .. }
            | Rel::OuterValues { .. } => {}
        }
        rel
    }

    /// The condition in the forms that indexes and joins can serve.
    fn add_derived_conditions(&mut self, mut condition: Expr) -> Expr {
        if self.allows(OptimizerRule::DateBounds) && super::dates::compare_as_dates(&mut condition) {
            self.record_rule_fired(OptimizerRule::DateBounds);
        }
        self.rewrite_ctid_comparisons(&mut condition);
        if !self.allows(OptimizerRule::CommonTerms) {
            return condition;
        }
        let (condition, derived) = super::derive::add_derived_conditions(condition);
        if derived {
            self.record_rule_fired(OptimizerRule::CommonTerms);
        }
        condition
    }

    fn rewrite_ctid_comparisons(&mut self, condition: &mut Expr) -> bool {
        let found = self.allows(OptimizerRule::TidKeys) && super::tids::rewrite_ctid_conditions(condition);
        if found {
            self.record_rule_fired(OptimizerRule::TidKeys);
        }
        found
    }

    /// Makes joins of the conditions that are EXISTS or IN.
    fn convert_to_semi_joins(&mut self, input: Rel, predicate: Expr) -> Rel {
        let mut rel = input;
        let mut rest = Vec::new();
        for conjunct in conjuncts_of(predicate) {
            let (rule, joined) = match conjunct {
                Expr::Subquery(subquery)
                    if self.allows(OptimizerRule::NotIn) && is_null_free_not_in(&subquery, &rel) =>
                {
                    (OptimizerRule::NotIn, as_anti_join(*subquery))
                }
                other if self.allows(OptimizerRule::SemiJoin) => (OptimizerRule::SemiJoin, as_semi_join(other)),
                other => (OptimizerRule::SemiJoin, Err(other)),
            };
            match joined {
                Ok((mut query, mut on, kind)) => {
                    self.record_rule_fired(rule);
                    if self.rewrite_ctid_comparisons(&mut on) {
                        query = super::tids::add_ctid_key_columns(query, &mut on, &mut || self.new_col());
                    }
                    rel = Rel::Join { left: Box::new(rel), right: Box::new(query), kind, on, lateral: false };
                }
                Err(conjunct) => rest.push(conjunct),
            }
        }
        match rest.is_empty() {
            true => rel,
            false => Rel::Filter { input: Box::new(rel), predicate: Expr::and(rest) },
        }
    }

    /// Rewrites a part of the query that, if `is_repeated`, runs for each row or round of the part around it.
    pub(super) fn with_repeated_flag<T>(&mut self, is_repeated: bool, rewrite: impl FnOnce(&mut Planner) -> T) -> T {
        let before = self.is_repeated;
        self.is_repeated |= is_repeated;
        let rewritten = rewrite(self);
        self.is_repeated = before;
        rewritten
    }

    fn rewrite_rel_in_place(&mut self, rel: &mut Rel) {
        let taken = std::mem::replace(rel, placeholder_rel());
        *rel = self.rewrite_rel(taken);
    }

    fn rewrite_expr_in_place(&mut self, expr: &mut Expr) {
        expr.transform(&mut |part| {
            if let Expr::Subquery(subquery) = part {
                let is_correlated = !self.cte_uses.is_empty() && !subquery.query.free_columns().is_empty();
                self.with_repeated_flag(is_correlated, |planner| planner.rewrite_rel_in_place(&mut subquery.query.rel));
                if let SubqueryKind::Quantified { left, .. } = &mut subquery.kind {
                    left.iter_mut().for_each(|left| self.rewrite_expr_in_place(left));
                }
            }
            fold(part);
        });
    }

    fn rewrite_expr(&mut self, mut expr: Expr) -> Expr {
        self.rewrite_expr_in_place(&mut expr);
        expr
    }

    /// Inlines a WITH query that is used once, or a copy of it.
    fn inline_cte(
        &mut self,
        index: usize,
        name: String,
        columns: Vec<Col>,
        outer: &[(ColId, Col)],
        may_copy: bool,
    ) -> Rel {
        let ids: BTreeMap<ColId, ColId> =
            outer.iter().filter(|(id, col)| *id != col.id).map(|(id, col)| (*id, col.id)).collect();
        let once = self.cte_uses.get(index) == Some(&1);
        let may_move =
            |query: &Option<Query>| self.options.optimizer && !(self.is_repeated && query.iter().any(must_materialize));
        let taken = match self.cte_queries.get_mut(index) {
            Some(query) if once && (may_move(query) || is_correlated(query)) => query.take(),
            _ => None,
        };
        let Some(mut query) = taken else {
            // The query is materialized, so it is rewritten in place, at its first use.
            if self.cte_rewritten.insert(index)
                && let Some(mut query) = self.cte_queries.get_mut(index).and_then(Option::take)
            {
                query.rel = self.rewrite_rel(query.rel);
                self.cte_queries[index] = Some(query);
            }
            return match self.copy_cte(index, ids, may_copy) {
                Some(copy) => rename_output_columns(copy, columns),
                None => Rel::Cte { index, name, columns, outer: Vec::new(), shape: None, may_copy },
            };
        };
        if !ids.is_empty() {
            query.renumber(&|id| ids.get(&id).copied().unwrap_or(id));
        }
        rename_output_columns(Query { rel: self.rewrite_rel(query.rel), columns: query.columns }, columns)
    }

    /// A copy with new columns of a WITH query that asks for one, or that reads rows outside, so that its rows cannot
    /// be kept for the whole statement. `ids` has the columns outside that the reference knows by other ids than the
    /// query.
    fn copy_cte(&mut self, index: usize, mut ids: BTreeMap<ColId, ColId>, is_asked: bool) -> Option<Query> {
        let must_copy = is_correlated(self.cte_queries.get(index)?);
        let query = self.cte_queries[index].as_ref()?;
        let mut copied = self.copied_relations;
        let is_wanted = is_asked && self.allows(OptimizerRule::InlineWith) && !must_materialize(query) && {
            query.rel.walk(&mut |_| copied += 1);
            copied <= MAX_COPIED_RELATIONS
        };
        if !(must_copy || is_wanted) || query.rel.is_volatile() || self.next_col > MAX_COLUMNS_FOR_CTE_COPY {
            return None;
        }
        let mut copy = query.clone();
        if !must_copy {
            self.copied_relations = copied;
            self.record_rule_fired(OptimizerRule::InlineWith);
        }
        let made = copy.rel.produced_with_subqueries();
        ids.extend(made.into_iter().map(|id| (id, self.new_col())));
        copy.renumber(&|id| ids.get(&id).copied().unwrap_or(id));
        Some(copy)
    }
}

/// The rows of a query under the columns of a reference to it.
fn rename_output_columns(query: Query, columns: Vec<Col>) -> Rel {
    let columns = columns.into_iter().zip(query.columns).map(|(col, from)| (col, from.expr())).collect();
    Rel::Extend { input: Box::new(query.rel), columns }
}

/// Whether a WITH query is MATERIALIZED, volatile, or locks rows.
fn must_materialize(query: &Query) -> bool {
    let mut found = matches!(query.rel, Rel::Limit { limit: None, offset: None, .. });
    query.rel.walk(&mut |rel| found |= matches!(rel, Rel::Table { lock: Some(_), .. }));
    found
}

fn is_correlated(query: &Option<Query>) -> bool {
    query.as_ref().is_some_and(|query| !query.free_columns().is_empty())
}

fn placeholder_rel() -> Rel {
    Rel::Values { rows: Vec::new(), columns: Vec::new() }
}

fn count_ctes(rel: &Rel, uses: &mut [usize]) {
    rel.walk(&mut |part| {
        if let Rel::Cte { index, .. } = part
            && let Some(count) = uses.get_mut(*index)
        {
            *count += 1;
        }
    });
}

/// Whether it is NOT IN over the rows of `input`, with no NULL on either side.
fn is_null_free_not_in(subquery: &Subquery, input: &Rel) -> bool {
    let SubqueryKind::Quantified { left, op: CompareOp::Ne, all: true } = &subquery.kind else { return false };
    let Query { rel, columns } = &subquery.query;
    left.iter().all(|value| is_never_null(value, input)) && columns.iter().all(|col| is_never_null(&col.expr(), rel))
}

/// Whether an expression is a column that has a value in every row of a relation, and no NULL inside that.
fn is_never_null(expr: &Expr, rel: &Rel) -> bool {
    let id = match expr {
        Expr::Column { slot, .. } if !matches!(expr.ty(), Type::Record | Type::Row(_)) => *slot,
        Expr::Cast { input, to, .. } => return cast_preserves_values(input.ty(), to) && is_never_null(input, rel),
        _ => return false,
    };
    match rel {
        Rel::Table { table, columns, .. } => {
            columns.iter().zip(&table.columns).any(|(col, column)| col.id == id && !column.nullable)
        }
        Rel::Filter { input, predicate } => {
            let conjuncts =
                if let Expr::And(parts) = predicate { parts.as_slice() } else { std::slice::from_ref(predicate) };
            conjuncts.iter().any(|conjunct| rejects_null(conjunct, &BTreeSet::from([id]))) || is_never_null(expr, input)
        }
        Rel::Extend { input, columns } => is_never_null(
            columns.iter().find(|(col, _)| col.id == id).map_or(expr, |(_, definition)| definition),
            input,
        ),
        Rel::Sort { input, .. } | Rel::Lock { input, .. } | Rel::Limit { input, .. } | Rel::Distinct { input, .. } => {
            is_never_null(expr, input)
        }
        Rel::Join { left, right, kind, .. } => {
            !matches!(kind, JoinKind::Right | JoinKind::Full) && is_never_null(expr, left)
                || matches!(kind, JoinKind::Inner | JoinKind::Right) && is_never_null(expr, right)
        }
        _ => false,
    }
}

fn as_anti_join(Subquery { kind, query, ty }: Subquery) -> Result<SemiJoin, Expr> {
    let left: &[Expr] = if let SubqueryKind::Quantified { left, .. } = &kind { left } else { &[] };
    let pairs = left.iter().zip(&query.columns);
    let equal = pairs.map(|(left, right)| Expr::compare(CompareOp::Eq, left.clone(), right.expr())).collect();
    try_semi_join_parts(query, equal, JoinKind::Anti).map_err(|query| rebuild_subquery_expr(kind, query, ty))
}

type SemiJoin = (Rel, Expr, JoinKind);

fn as_semi_join(conjunct: Expr) -> Result<SemiJoin, Expr> {
    match conjunct {
        Expr::Subquery(subquery) => match *subquery {
            Subquery { kind: SubqueryKind::Exists, query, ty } => {
                try_semi_join_parts(query, Vec::new(), JoinKind::Semi)
                    .map_err(|query| rebuild_subquery_expr(SubqueryKind::Exists, query, ty))
            }
            Subquery { kind: SubqueryKind::Quantified { left, op: CompareOp::Eq, all: false }, query, ty } => {
                let equal = left
                    .iter()
                    .zip(&query.columns)
                    .map(|(left, right)| Expr::compare(CompareOp::Eq, left.clone(), right.expr()))
                    .collect();
                try_semi_join_parts(query, equal, JoinKind::Semi).map_err(|query| {
                    rebuild_subquery_expr(SubqueryKind::Quantified { left, op: CompareOp::Eq, all: false }, query, ty)
                })
            }
            other => Err(Expr::Subquery(Box::new(other))),
        },
        Expr::Not(inner) => match *inner {
            Expr::Subquery(subquery) => match *subquery {
                Subquery { kind: SubqueryKind::Exists, query, ty } => {
                    try_semi_join_parts(query, Vec::new(), JoinKind::Anti)
                        .map_err(|query| Expr::Not(Box::new(rebuild_subquery_expr(SubqueryKind::Exists, query, ty))))
                }
                other => Err(Expr::Not(Box::new(Expr::Subquery(Box::new(other))))),
            },
            other => Err(Expr::Not(Box::new(other))),
        },
        other => Err(other),
    }
}

fn rebuild_subquery_expr(kind: SubqueryKind, query: Query, ty: Type) -> Expr {
    Expr::Subquery(Box::new(Subquery { kind, query, ty }))
}

/// The right side and condition of a semi or anti join, if all references to the outside are in the top conditions.
fn try_semi_join_parts(query: Query, mut on: Vec<Expr>, kind: JoinKind) -> Result<SemiJoin, Query> {
    // A join would read all rows of an EXISTS that is the same for every outer row; the first decides it.
    let is_correlated = !query.free_columns().is_empty();
    let has_effects = on.iter().any(Expr::has_effects) || is_correlated && query.rel.has_effects();
    if on.is_empty() && !is_correlated || has_effects || !can_become_join(&query) || on.iter().any(has_subquery) {
        return Err(query);
    }
    let (rel, pulled) = pull_correlated_conditions(query.rel);
    on.extend(pulled);
    Ok((rel, Expr::and(on), kind))
}

fn can_become_join(query: &Query) -> bool {
    let free = query.free_columns();
    let mut rel = &query.rel;
    // Computed columns and orders above the conditions are harmless; limits and groups are not.
    while let Rel::Extend { input, columns } = rel {
        if columns.iter().any(|(_, expr)| !columns_of(expr).is_disjoint(&free) || has_subquery(expr)) {
            return false;
        }
        rel = input;
    }
    let Rel::Filter { input, predicate } = rel else {
        return free.is_empty() && !matches!(rel, Rel::Limit { .. }) || query.free_columns().is_empty();
    };
    if query.columns.iter().any(|col| free.contains(&col.id)) {
        return false;
    }
    let refers = |expr: &Expr| !columns_of(expr).is_disjoint(&free) && has_subquery(expr);
    let nested = conjuncts_of(predicate.clone()).iter().any(refers);
    !nested && input.free_columns().is_disjoint(&free)
}

/// Takes the conditions with references to the outside off the tree.
fn pull_correlated_conditions(rel: Rel) -> (Rel, Vec<Expr>) {
    let free = rel.free_columns();
    match rel {
        Rel::Extend { input, columns } => {
            let (input, pulled) = pull_correlated_conditions(*input);
            (Rel::Extend { input: Box::new(input), columns }, pulled)
        }
        Rel::Filter { input, predicate } => {
            let (pulled, kept): (Vec<Expr>, Vec<Expr>) =
                conjuncts_of(predicate).into_iter().partition(|conjunct| !columns_of(conjunct).is_disjoint(&free));
            let rel = match kept.is_empty() {
                true => *input,
                false => Rel::Filter { input, predicate: Expr::and(kept) },
            };
            (rel, pulled)
        }
        other => (other, Vec::new()),
    }
}

/// Whether a condition cannot be true when all columns of `columns` are NULL.
pub(super) fn rejects_null(conjunct: &Expr, columns: &BTreeSet<ColId>) -> bool {
    match conjunct {
        Expr::Compare { left, right, .. } => {
            is_null_if_columns_null(left, columns) || is_null_if_columns_null(right, columns)
        }
        Expr::InList { input, .. } | Expr::Like { input, .. } | Expr::Regex { input, .. } => {
            is_null_if_columns_null(input, columns)
        }
        Expr::IsNull { input, negated: true } => is_null_if_columns_null(input, columns),
        Expr::Column { slot, .. } => columns.contains(slot),
        Expr::And(parts) => recurse_metered(|| parts.iter().any(|part| rejects_null(part, columns))),
        Expr::Or(parts) => recurse_metered(|| parts.iter().all(|part| rejects_null(part, columns))),
        // `NULL <> ALL ('{}')` is true.
        Expr::Quantified { left, all: false, .. } => is_null_if_columns_null(left, columns),
        _ => false,
    }
}

/// Whether an expression is NULL when these columns are.
fn is_null_if_columns_null(expr: &Expr, columns: &BTreeSet<ColId>) -> bool {
    match expr {
        Expr::Column { slot, .. } => columns.contains(slot),
        Expr::Cast { input, .. } | Expr::Negate { input, .. } => is_null_if_columns_null(input, columns),
        // An array takes NULL as an element.
        Expr::Binary { op: Operator::ArrayCat | Operator::ArrayAppend | Operator::ArrayPrepend, .. } => false,
        Expr::Binary { left, right, .. } => {
            is_null_if_columns_null(left, columns) || is_null_if_columns_null(right, columns)
        }
        Expr::Call { function, args, .. } => {
            function.is_strict() && args.iter().any(|arg| is_null_if_columns_null(arg, columns))
        }
        _ => false,
    }
}
