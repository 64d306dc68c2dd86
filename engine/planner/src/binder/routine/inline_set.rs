//! A function in SQL that returns the rows of one query is replaced by that query in FROM, so that the conditions around it reach
//! its tables and their indexes.
//!
//! ```text
//!   SELECT * FROM shown_items() WHERE id = 5     becomes     SELECT * FROM (SELECT * FROM item WHERE shown) WHERE id = 5
//! ```
//! The calls are replaced in the finished tree, and each body has a binder of its own. So the body is bound as the call would bind
//! it: on the search path of the session, with the rights and policies of the current role, also below a view. Stored SQL and FOR
//! UPDATE know the function only. The conditions are PostgreSQL's; a body that does not bind is left to the call, which reports it.
//!
//! A call also stays a call if it has WITH ORDINALITY, is recursive, or is part of CREATE TABLE AS or a materialized
//! view. So does one whose arguments have a subquery or a volatile function, or refer to other tables of a join while
//! the body has a WITH clause.

use super::super::{BindContext, Binder, view};
use super::variables::VisibleVariables;
use crate::catalog::routine::Language;
use crate::parser::{self, Statement, StatementKind};
use crate::plan::bound::BoundPlan;
use crate::plan::logical::{Col, ColId, Query, Rel, Subquery, SubqueryKind};
use crate::plan::walk::{inputs_and_exprs_mut, queries_mut, rels_mut};
use crate::plan::{Expr, RequiredPrivilege, RoutineCall, TableFunction, Volatility};
use quorate_types::error::Result;
use quorate_types::stack::StackAllowance;
use quorate_types::{CastKind, Type, interrupt, stack};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::collections::{BTreeMap, BTreeSet};

/// Limits on the calls that are tried in one statement, and on nested bodies. Further calls are not inlined.
const MAX_INLINE_ATTEMPTS: usize = 200;
const MAX_INLINE_DEPTH: usize = 8;
/// Maximum nodes of an argument, which is copied to each of its uses.
const MAX_ARGUMENT_NODES: usize = 64;

/// The state of inlining in one statement.
#[derive(Default)]
struct InliningState {
    /// The functions whose bodies are being bound.
    open: Vec<u32>,
    tried: usize,
    /// The tables of the bodies that have policies, by their first columns.
    guarded: BTreeSet<ColId>,
}

impl Binder<'_> {
    /// Replaces the calls of a statement. Returns the tables that their bodies have put behind policies.
    pub(in crate::binder) fn inline_set_functions(&mut self, bound: &mut BoundPlan) -> Result<BTreeSet<ColId>> {
        let mut inlining = InliningState::default();
        // The query of a definition may run with other rights than those that it is bound with.
        if self.calls_routines() && !matches!(bound, BoundPlan::Ddl(..)) {
            self.inline_in_statement(bound, 0, &mut inlining)?;
        }
        Ok(inlining.guarded)
    }

    fn calls_routines(&self) -> bool {
        self.needs.borrow().iter().any(|need| matches!(need, RequiredPrivilege::Call { .. }))
    }

    /// Replaces the calls in a statement, and in the WITH queries from `first_cte` on.
    fn inline_in_statement(
        &mut self,
        bound: &mut BoundPlan,
        first_cte: usize,
        inlining: &mut InliningState,
    ) -> Result<()> {
        for place in first_cte..self.cte_queries.len() {
            let empty = Rel::Values { rows: Vec::new(), columns: Vec::new() };
            let mut rel = std::mem::replace(&mut self.cte_queries[place].rel, empty);
            self.inline_in_subtree(&mut rel, inlining)?;
            self.cte_queries[place].rel = rel;
        }
        queries_mut(bound, &mut |query| self.inline_in_subtree(&mut query.rel, inlining))
    }

    fn inline_in_subtree(&mut self, rel: &mut Rel, inlining: &mut InliningState) -> Result<()> {
        // A function may always read the items to its left. If it does not, its query can be joined in any order.
        rels_mut(rel, &mut |rel| {
            if let Rel::Join { right, lateral: lateral @ true, .. } = rel
                && let Some((_, args)) = as_inlinable_call(right)
            {
                *lateral = args.iter().any(reads_row);
            }
            Ok(())
        })?;
        rels_mut(rel, &mut |rel| self.inline_call(rel, inlining))
    }

    fn inline_call(&mut self, rel: &mut Rel, inlining: &mut InliningState) -> Result<()> {
        let (Some((call, args)), Rel::Function { columns, .. }) = (as_inlinable_call(rel), &*rel) else {
            return Ok(());
        };
        if inlining.tried >= MAX_INLINE_ATTEMPTS
            || inlining.open.len() >= MAX_INLINE_DEPTH
            || inlining.open.contains(&call.routine.id)
        {
            return Ok(());
        }
        interrupt::spend(call.routine.body.len())?;
        inlining.tried += 1;
        inlining.open.push(call.routine.id);
        let body = stack::with_enough_stack(|| self.instantiate_body(call, args, columns, inlining));
        inlining.open.pop();
        if let Some(body) = body {
            *rel = body;
        }
        Ok(())
    }

    /// The body applied to the arguments, under the ids of the call's columns. The statement changes only if this
    /// succeeds.
    fn instantiate_body(
        &mut self,
        call: &RoutineCall,
        args: &[Expr],
        columns: &[Col],
        inlining: &mut InliningState,
    ) -> Option<Rel> {
        let code = call.code(self.context.catalog).ok()?;
        let [sql] = code.sql.as_slice() else { return None };
        let statement = parser::parse(&sql.text).ok()?.pop().filter(is_query)?;
        let types: Vec<Option<Type>> = call.given_types().into_iter().map(Some).collect();
        let variables = VisibleVariables::in_body(call, &code, 0);
        // The bodies that such a body calls in turn would be bound on its path instead of the session's.
        if variables.home_path(self.context.catalog).is_some() {
            return None;
        }
        let context = BindContext { sql: &sql.text, parameters: &types, literals: false, ..self.context };
        let (first_col, first_cte, mut ctes) =
            (self.next_col, self.cte_queries.len(), std::mem::take(&mut self.cte_queries));
        let outer_guarded = std::mem::take(&mut inlining.guarded);
        let (inner, rel) =
            view::with_view_stack(context, statement.room.max(context.catalog.stored_expr_stack()), |mut inner| {
                ctes.truncate(first_cte);
                inlining.guarded.clear();
                inner.enter_body(&variables);
                (inner.next_col, inner.cte_queries) = (first_col, std::mem::take(&mut ctes));
                let query = inner.body_query(&statement, first_cte, inlining);
                let rel =
                    query.and_then(|query| inner.coerce_to_call_result(query, call, columns, &mut inlining.guarded));
                let rel = rel.and_then(|rel| inner.substitute_arguments(rel, first_cte, args));
                ctes = std::mem::take(&mut inner.cte_queries);
                let room = inner.views.max_room;
                ((inner, rel), room)
            });
        let guarded = std::mem::replace(&mut inlining.guarded, outer_guarded);
        ctes.truncate(if rel.is_some() { ctes.len() } else { first_cte });
        self.cte_queries = ctes;
        let rel = rel?;
        inlining.guarded.extend(guarded);
        // The statement's own stack has room for an ordinary query in addition.
        let own = if statement.room > StackAllowance::new(8, 64) { statement.room } else { StackAllowance::default() };
        self.views.max_room = self.views.max_room.max(own.plus(inner.views.max_room));
        self.next_col = inner.next_col;
        self.facts.extend(inner.facts);
        self.needs.borrow_mut().add_inlined_body_privileges(inner.needs.into_inner());
        Some(rel)
    }

    /// The query of a body, behind its policies and with the bodies that it calls in turn.
    fn body_query(&mut self, statement: &Statement, first_cte: usize, inlining: &mut InliningState) -> Option<Query> {
        let mut bound = self.statement(statement).ok()?;
        // A call refuses to lock rows.
        let mut locks = false;
        let mut look =
            |query: &Query| query.rel.walk(&mut |rel| locks |= matches!(rel, Rel::Table { lock: Some(_), .. }));
        bound.visit_queries(&mut look);
        self.cte_queries[first_cte..].iter().for_each(look);
        if locks || !matches!(bound, BoundPlan::Query(_)) {
            return None;
        }
        inlining.guarded = self.guard_with_policies(&mut bound, first_cte).ok()?;
        self.inline_in_statement(&mut bound, first_cte, inlining).ok()?;
        if let BoundPlan::Query(query) = bound { Some(query) } else { None }
    }

    /// The rows of a query as those of the call. A column that needs no cast takes the call's id, as if it were a view's.
    fn coerce_to_call_result(
        &mut self,
        query: Query,
        call: &RoutineCall,
        wanted: &[Col],
        guarded: &mut BTreeSet<ColId>,
    ) -> Option<Rel> {
        let Query { mut rel, columns } = query;
        let is_row = |ty: &Type| matches!(ty.base(), Type::Row(_) | Type::Record);
        let is_whole_row = is_row(&call.result) && matches!(columns.as_slice(), [only] if is_row(&only.ty));
        if columns.len() != wanted.len() || is_whole_row {
            return None;
        }
        let (mut ids, mut computed) = (BTreeMap::new(), Vec::new());
        for (own, wanted) in columns.iter().zip(wanted) {
            if own.ty == wanted.ty && !ids.contains_key(&own.id) {
                ids.insert(own.id, wanted.id);
            } else {
                computed.push((
                    wanted.clone(),
                    self.coerce_for_named_column(own.expr(), &wanted.ty, None, Span::empty()).ok()?,
                ));
            }
        }
        if !computed.is_empty() {
            rel = Rel::Extend { input: Box::new(rel), columns: computed };
        }
        let new = |id| ids.get(&id).copied().unwrap_or(id);
        rel.renumber(&new);
        *guarded = guarded.iter().copied().map(new).collect();
        Some(rel)
    }

    /// Substitutes the arguments for the parameters; `None` if an argument is not allowed where its parameter is.
    fn substitute_arguments(&mut self, mut rel: Rel, first_cte: usize, args: &[Expr]) -> Option<Rel> {
        // The rows of a WITH query are kept for the whole statement.
        if self.cte_queries.len() > first_cte && args.iter().any(reads_row) {
            return None;
        }
        let (mut ctes, mut fits) = (self.cte_queries.split_off(first_cte), true);
        for tree in ctes.iter_mut().map(|query| &mut query.rel).chain([&mut rel]) {
            let mut substitute = |rel: &mut Rel| {
                let takes_columns = !matches!(rel, Rel::Window { .. });
                let takes_subqueries = matches!(rel, Rel::Filter { .. } | Rel::Extend { .. } | Rel::Limit { .. });
                for expr in inputs_and_exprs_mut(rel).1 {
                    replace_parameters(expr, &mut |index, ty| {
                        let arg = &args[index];
                        fits &= (takes_columns || !reads_row(arg)) && (takes_subqueries || !arg.calls_routine());
                        self.argument_for_use(arg, ty)
                    });
                }
                Ok(())
            };
            rels_mut(tree, &mut substitute).ok()?;
        }
        self.cte_queries.extend(ctes);
        fits.then_some(rel)
    }

    /// An argument at one use. One that calls a routine becomes a subquery, which is not evaluated for each row of the body.
    fn argument_for_use(&mut self, arg: &Expr, ty: &Type) -> Expr {
        let value = match arg.declared_ty() == ty {
            true => arg.clone(),
            false => Expr::Cast { input: Box::new(arg.clone()), to: ty.clone(), kind: CastKind::Explicit },
        };
        if !value.calls_routine() {
            return value;
        }
        let columns = vec![self.new_col(ty.clone())];
        let query = Query { rel: Rel::Values { rows: vec![vec![value]], columns: columns.clone() }, columns };
        Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Scalar, query, ty: ty.clone() }))
    }
}

/// The call that a relation is, with its arguments, if its query can stand for it.
fn as_inlinable_call(rel: &Rel) -> Option<(&RoutineCall, &[Expr])> {
    let Rel::Function { function: TableFunction::Elements { .. }, args, ordinality: false, .. } = rel else {
        return None;
    };
    let [Expr::Routine { call, args, .. }] = args.as_slice() else { return None };
    (is_inlinable(call) && args.iter().all(may_be_copied)).then_some((&**call, args.as_slice()))
}

fn reads_row(arg: &Expr) -> bool {
    arg.any(&mut |part| matches!(part, Expr::Column { .. }))
}

/// Whether a call is nothing but the rows of its body.
fn is_inlinable(call: &RoutineCall) -> bool {
    let routine = &*call.routine;
    let has_columns = match &call.result {
        Type::Row(_) => true,
        other => !matches!(other.base(), Type::Row(_) | Type::Record | Type::Void),
    };
    routine.language == Language::Sql
        && routine.returns_set
        && routine.volatility != Volatility::Volatile
        && !routine.is_strict
        && !routine.is_definer
        && routine.settings.is_empty()
        && has_columns
}

fn is_query(statement: &Statement) -> bool {
    statement.as_of.is_none()
        && matches!(&statement.kind, StatementKind::Sql(sql) if matches!(**sql, ast::Statement::Query(_)))
}

/// Whether an argument may be evaluated any number of times.
fn may_be_copied(arg: &Expr) -> bool {
    let (mut nodes, mut has_subquery) = (0, false);
    arg.walk(&mut |part| {
        nodes += 1;
        has_subquery |= matches!(part, Expr::Subquery(_));
    });
    nodes <= MAX_ARGUMENT_NODES && !has_subquery && arg.volatility() != Volatility::Volatile
}

/// Replaces the parameters of an expression, but not those in the queries of its subqueries.
fn replace_parameters(expr: &mut Expr, value: &mut dyn FnMut(usize, &Type) -> Expr) {
    expr.transform(&mut |part| match part {
        Expr::Parameter { index, ty } => *part = value(*index, ty),
        Expr::Subquery(subquery) => {
            if let SubqueryKind::Quantified { left, .. } = &mut subquery.kind {
                left.iter_mut().for_each(|left| replace_parameters(left, value));
            }
        }
        _ => {}
    });
}
