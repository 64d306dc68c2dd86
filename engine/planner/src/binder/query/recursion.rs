//! A query of WITH RECURSIVE that names itself: `start UNION [ALL] step`.
//!
//! Only `step` may do so, once, and where more rows of the last round cannot mean fewer rows of this one.

use super::refuse::{QueryClauses, RowLimit};
use super::with::{CteBinding, CteDefinition};
use crate::binder::Binder;
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{JoinKind, SetOperation};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{SetExpr, SetOperator, SetQuantifier, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;

const IN_SUBQUERY_MESSAGE: &str = "must not appear within a subquery";

impl Binder<'_> {
    /// Binds a query of WITH RECURSIVE, whose name has the index `place` among those in scope. It need not refer to
    /// itself.
    pub(super) fn recursive_query(
        &mut self,
        place: usize,
        definition: &CteDefinition<'_>,
    ) -> Result<(Query, Vec<String>)> {
        let CteDefinition { alias, query, is_materialized: _ } = definition;
        let clauses = self.query_clauses(query)?;
        let SetExpr::SetOperation {
            left,
            op: SetOperator::Union,
            set_quantifier: quantifier @ (SetQuantifier::All | SetQuantifier::Distinct | SetQuantifier::None),
            right,
        } = clauses.body
        else {
            self.ctes[place].meaning =
                CteBinding::Forbidden("needs the form non-recursive-term UNION [ALL] recursive-term");
            return self.subquery(query);
        };
        self.ctes[place].meaning = CteBinding::Forbidden(IN_SUBQUERY_MESSAGE);
        if let Some(with) = clauses.with {
            self.bind_with_clause(with)?;
        }
        self.ctes[place].meaning = CteBinding::Forbidden("must not appear within its non-recursive term");
        let (start, names) = self.bind_set_expr(left)?;
        let mut columns = self.cte_columns(alias, &start, names.clone())?;
        columns.iter_mut().filter(|(_, ty)| *ty == Type::Unknown).for_each(|(_, ty)| *ty = Type::Text);
        let work = self.new_col(Type::Record);
        self.ctes[place].columns = columns;
        self.ctes[place].meaning = CteBinding::WorkTable(work.clone(), 0);
        let (step, _) = self.bind_set_expr(right)?;
        let (all, span) = (*quantifier == SetQuantifier::All, right.span());
        match std::mem::replace(&mut self.ctes[place].meaning, CteBinding::Forbidden(IN_SUBQUERY_MESSAGE)) {
            CteBinding::WorkTable(_, 0) => {
                let union = self.set_operation(SetOperation::Union, all, start, step, span)?;
                let union = self.sort_output(union, &names, &clauses.order_by)?;
                Ok((self.limit_and_lock(union, &clauses, span)?, names))
            }
            CteBinding::WorkTable(_, 1) => {
                self.refuse_in_recursion(&clauses, span)?;
                let mut search = SelfReferenceSearch { work: &work, ctes: &self.cte_queries, seen: BTreeSet::new() };
                if let Err(reason) = search.find_self_reference(&step.rel).unwrap_or(Err(IN_SUBQUERY_MESSAGE)) {
                    return self.fail_invalid_recursion(&alias.name, reason, span);
                }
                Ok((self.build_recursive_union(&alias.name, start, step, all, work, span)?, names))
            }
            _ => self.fail_invalid_recursion(&alias.name, "must not appear more than once", span),
        }
    }

    pub(super) fn fail_invalid_recursion<T>(&self, name: &str, reason: &str, span: Span) -> Result<T> {
        self.fail(SqlState::INVALID_RECURSION, format!("recursive reference to query \"{name}\" {reason}"), span)
    }

    fn refuse_in_recursion(&self, clauses: &QueryClauses<'_>, span: Span) -> Result<()> {
        let hint = "Put it into the query that reads the rows.";
        self.refuse_if(!clauses.order_by.is_empty(), "ORDER BY in a recursive query", hint, span)?;
        self.refuse_if(clauses.offset.is_some(), "OFFSET in a recursive query", hint, span)?;
        self.refuse_if(!matches!(clauses.limit, RowLimit::All), "LIMIT in a recursive query", hint, span)?;
        self.refuse_if(!clauses.locks.is_empty(), "FOR UPDATE/SHARE in a recursive query", hint, span)
    }

    /// The union of both terms, which must keep the types of the first: the second was bound for those.
    fn build_recursive_union(
        &mut self,
        name: &str,
        start: Query,
        step: Query,
        all: bool,
        work: Col,
        span: Span,
    ) -> Result<Query> {
        let start = self.resolve_unknown_columns(start);
        let types: Vec<Type> = start.columns.iter().map(|col| col.ty.clone()).collect();
        let (start, step, columns) = self.coerce_set_operands("UNION", start, step, span)?;
        if let Some(at) = types.iter().zip(&columns).position(|(ty, col)| *ty != col.ty) {
            let (number, own, common) = (at + 1, &types[at], &columns[at].ty);
            let message = format!(
                "recursive query \"{name}\" column {number} has type {own} in non-recursive term but type {common} overall"
            );
            let error = Error::new(SqlState::DATATYPE_MISMATCH, message);
            return Err(self.locate_error(
                error.with_hint("Cast the output of the non-recursive term to the correct type."),
                span,
            ));
        }
        if !all && !self.nondeterministic_positions(&start.columns, &step.columns, span)?.is_empty() {
            let error =
                crate::binder::expr::collation::nondeterministic_collation_error("a recursive UNION without ALL");
            return Err(self.locate_error(error, span));
        }
        let rel = Rel::Recursive { start: Box::new(start), step: Box::new(step), all, work, columns: columns.clone() };
        Ok(Query { rel, columns })
    }
}

/// A search for the reference of a recursion to itself, through FROM and the WITH queries named there.
struct SelfReferenceSearch<'a> {
    work: &'a Col,
    ctes: &'a [Query],
    seen: BTreeSet<usize>,
}

impl SelfReferenceSearch<'_> {
    /// `None` if the reference is not in this subtree. Otherwise whether it is allowed there, or why not.
    fn find_self_reference(&mut self, rel: &Rel) -> Option<Result<(), &'static str>> {
        match rel {
            Rel::WorkTable { work, .. } => return (work == self.work).then_some(Ok(())),
            Rel::Cte { index, .. } => {
                let ctes = self.ctes;
                let query = ctes.get(*index).filter(|_| self.seen.insert(*index))?;
                return self.find_self_reference(&query.rel);
            }
            _ => {}
        }
        let (mut found, mut side) = (None, 0);
        rel.visit_inputs(&mut |input| {
            if found.is_none() {
                found = self
                    .find_self_reference(input)
                    .map(|allowed| allowed.and(forbidden_reference_reason(rel, input, side).map_or(Ok(()), Err)));
            }
            side += 1;
        });
        found
    }
}

/// The reason why the reference is not allowed in `input`, which is side 0 or 1 of `rel`.
fn forbidden_reference_reason(rel: &Rel, input: &Rel, side: usize) -> Option<&'static str> {
    match (rel, side) {
        (Rel::Join { kind: JoinKind::Full, .. }, _)
        | (Rel::Join { kind: JoinKind::Right, .. }, 0)
        | (Rel::Join { kind: JoinKind::Left, .. }, 1) => Some("must not appear within an outer join"),
        (Rel::SetOp { operation: SetOperation::Intersect, all: true, .. }, _) => {
            Some("must not appear within INTERSECT")
        }
        (Rel::SetOp { operation: SetOperation::Except, all, .. }, _) if *all || side == 1 => {
            Some("must not appear within EXCEPT")
        }
        (Rel::Aggregate { aggregates, .. }, _) if !aggregates.is_empty() && joins_work_table(input) => {
            Some("must not appear in a query with aggregate functions")
        }
        _ => None,
    }
}

fn joins_work_table(rel: &Rel) -> bool {
    match rel {
        Rel::WorkTable { .. } => true,
        Rel::Filter { input, .. } => joins_work_table(input),
        Rel::Join { left, right, .. } => joins_work_table(left) || joins_work_table(right),
        _ => false,
    }
}
