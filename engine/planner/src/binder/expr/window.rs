//! Window functions: calls with OVER, the WINDOW clause, and the operators that compute them.
//!
//! ```text
//!   groups, HAVING ─► keys and arguments as columns ─► Sort ─► Window ─► Sort ─► Window ... ─► select list
//! ```
//! Calls with the same PARTITION BY and ORDER BY share a sort and an operator.

use super::call::CallParts;
use crate::binder::Binder;
use crate::binder::query::select::extend_with_columns;
use crate::binder::routine::AggregateFinalizer;
use crate::binder::scope::ident;
use crate::plan::logical::{Col, ColId, Rel};
use crate::plan::window::{FrameSpec, WindowCall, WindowFunction};
use crate::plan::{AggregateFunction, Expr, SortKey, Window};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, can_cast, interrupt};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

/// The windows of one query level.
#[derive(Debug, Default)]
pub(in crate::binder) struct QueryWindows {
    /// Whether the clause that is being bound may call window functions.
    pub(in crate::binder) allowed: bool,
    named: Vec<(String, BoundWindowSpec)>,
    /// The calls so far, each window with the columns of its calls.
    pub(in crate::binder) used: Vec<(Window, Vec<Col>)>,
}

impl QueryWindows {
    /// Whether a column is the value of a call.
    pub(in crate::binder) fn produces_column(&self, id: ColId) -> bool {
        self.used.iter().flat_map(|(_, columns)| columns).any(|col| col.id == id)
    }
}

/// The contents of the parentheses after OVER.
#[derive(Clone, Debug, Default)]
struct BoundWindowSpec {
    partition: Vec<Expr>,
    order: Vec<SortKey>,
    frame: Option<FrameSpec>,
}

impl Binder<'_> {
    /// Binds a call that has OVER or WITHIN GROUP, or needs one; `None` for all others.
    pub(super) fn call_with_clause(&mut self, function: &ast::Function, call: &CallParts<'_>) -> Result<Option<Expr>> {
        let name = &call.name;
        let is_ordered_set = AggregateFunction::by_name(name).is_some_and(AggregateFunction::is_ordered_set);
        let message = match (&function.over, function.within_group.as_slice()) {
            (None, []) if is_ordered_set => format!("WITHIN GROUP is required for ordered-set aggregate {name}"),
            (None, []) if WindowFunction::named(name).is_some() => {
                format!("window function {name} requires an OVER clause")
            }
            (None, []) => return Ok(None),
            (None, keys) => return self.within_group(call, keys).map(Some),
            (Some(over), []) if !is_ordered_set => return self.window_call(call, over).map(Some),
            (Some(_), _) => {
                let message = format!("OVER is not supported for ordered-set aggregate {name}");
                return Err(
                    self.locate_error(Error::unsupported(message, "Compute it with GROUP BY, and join."), call.span)
                );
            }
        };
        self.fail(SqlState::WRONG_OBJECT_TYPE, message, call.span)
    }

    /// Binds the WINDOW clause of the current level.
    pub(in crate::binder) fn window_clause(&mut self, definitions: &[ast::NamedWindowDefinition]) -> Result<()> {
        for ast::NamedWindowDefinition(name, definition) in definitions {
            interrupt::spend(definitions.len())?;
            if self.named_window(name).is_ok() {
                return self.fail(
                    SqlState::WINDOWING_ERROR,
                    format!("window \"{}\" is already defined", ident(name)),
                    name.span,
                );
            }
            let specification = match definition {
                ast::NamedWindowExpr::NamedWindow(other) => self.named_window(other)?,
                ast::NamedWindowExpr::WindowSpec(specification) => self.bind_window_spec(specification)?,
            };
            if let Some(level) = self.levels.last_mut() {
                level.windows.named.push((ident(name), specification));
            }
        }
        Ok(())
    }

    fn named_window(&self, name: &ast::Ident) -> Result<BoundWindowSpec> {
        let wanted = ident(name);
        match self.levels.last().and_then(|level| level.windows.named.iter().find(|(known, _)| *known == wanted)) {
            Some((_, specification)) => Ok(specification.clone()),
            None => self.fail(SqlState::UNDEFINED_OBJECT, format!("window \"{wanted}\" does not exist"), name.span),
        }
    }

    fn bind_window_spec(&mut self, specification: &ast::WindowSpec) -> Result<BoundWindowSpec> {
        let ast::WindowSpec { window_name, partition_by, order_by, window_frame } = specification;
        let (exclusion, partition_by) = super::window_frame::exclusion_and_keys(partition_by);
        let mut bound = BoundWindowSpec::default();
        if let Some(name) = window_name {
            bound = self.named_window(name)?;
            let conflicts = [
                (!partition_by.is_empty(), "cannot override PARTITION BY clause of"),
                (!order_by.is_empty() && !bound.order.is_empty(), "cannot override ORDER BY clause of"),
                (bound.frame.is_some(), "cannot copy the frame clause of"),
            ];
            if let Some((_, conflict)) = conflicts.iter().find(|(present, _)| *present) {
                return self.fail(
                    SqlState::WINDOWING_ERROR,
                    format!("{conflict} window \"{}\"", ident(name)),
                    name.span,
                );
            }
        }
        for key in partition_by {
            bound.partition.push(self.bind_sort_expr(key)?);
        }
        for key in self.sort_by(order_by)? {
            let expr = self.bind_sort_expr(key.expr)?;
            bound.order.push(SortKey { expr, descending: key.descending, nulls_first: key.nulls_first });
        }
        bound.frame = window_frame.as_ref().map(|frame| self.frame(frame, &bound.order, exclusion)).transpose()?;
        Ok(bound)
    }

    /// Binds an expression that rows are sorted by.
    pub(super) fn bind_sort_expr(&mut self, expr: &ast::Expr) -> Result<Expr> {
        let bound = self.expr(expr)?;
        let bound = self.resolve_unknown_to_text(bound)?;
        if !bound.ty().is_orderable() {
            let message = format!("could not identify an ordering operator for type {}", bound.ty().sql_name());
            return self.fail(SqlState::UNDEFINED_FUNCTION, message, expr.span());
        }
        Ok(bound)
    }

    fn window_call(&mut self, call: &CallParts<'_>, over: &ast::WindowType) -> Result<Expr> {
        let clause = self.current_clause_name();
        let Some(level) = self.levels.last_mut().filter(|level| level.windows.allowed) else {
            return self.fail(
                SqlState::WINDOWING_ERROR,
                format!("window functions are not allowed in {clause}"),
                call.span,
            );
        };
        (level.windows.allowed, level.clause) = (false, "a window function call");
        let mut finish = AggregateFinalizer::default();
        let bound = self.window_function(call, &mut finish).and_then(|function| match over {
            ast::WindowType::NamedWindow(name) => Ok((function, self.named_window(name)?)),
            ast::WindowType::WindowSpec(specification) => Ok((function, self.bind_window_spec(specification)?)),
        });
        if let Some(level) = self.levels.last_mut() {
            (level.windows.allowed, level.clause) = (true, clause);
        }
        let ((mut function, args, mut ty), BoundWindowSpec { partition, mut order, frame }) = bound?;
        self.collate_keys(&mut order)?;
        let partition = partition.into_iter().map(|key| self.equality_key(key)).collect::<Result<_>>()?;
        let mut of_strings = None;
        if let WindowFunction::Aggregate(aggregate) = &mut function {
            of_strings = self.collate_aggregate(aggregate, call.span)?;
            ty = aggregate.ty.clone();
        }
        let span = call.span;
        let call = WindowCall { function, args, frame: frame.unwrap_or_default(), ty };
        let value = self.register_window_call(Window { partition, order, calls: Vec::new() }, call)?;
        self.apply_final_function(super::collation::from_sort_key(value, of_strings), finish, span)
    }

    /// The column of a call, which joins those of the same window.
    fn register_window_call(&mut self, window: Window, call: WindowCall) -> Result<Expr> {
        let col =
            self.new_col(crate::plan::analysis::collation::CollationDerivation::of(&call.args).apply_to_type(&call.ty));
        let level = self.levels.last_mut().ok_or_else(|| Error::internal("a window function outside of a query"))?;
        let used = &mut level.windows.used;
        let is_same = |(known, _): &(Window, _)| known.partition == window.partition && known.order == window.order;
        let place = used.iter().position(is_same).unwrap_or(used.len());
        if place == used.len() {
            used.push((window, Vec::new()));
        }
        let (window, columns) = &mut used[place];
        interrupt::spend(place + columns.len())?;
        if let Some(known) = window.calls.iter().position(|known| *known == call) {
            return Ok(columns[known].expr());
        }
        window.calls.push(call);
        columns.push(col.clone());
        Ok(col.expr())
    }

    /// The function of a call with OVER, its arguments and its type. A user's aggregate also sets `finish`.
    fn window_function(
        &mut self,
        call: &CallParts<'_>,
        finish: &mut AggregateFinalizer,
    ) -> Result<(WindowFunction, Vec<Expr>, Type)> {
        let hint = "Aggregate in a subquery.";
        self.refuse_if(call.distinct, "DISTINCT in a window function", hint, call.span)?;
        self.refuse_if(!call.order_by.is_empty(), "aggregate ORDER BY in a window function", hint, call.span)?;
        let built_in = AggregateFunction::by_name(&call.name).filter(|it| *it != AggregateFunction::Grouping);
        let aggregate = match self.bind_user_aggregate(call)? {
            Some((bound, own)) => {
                *finish = own;
                Some(bound)
            }
            None => built_in.map(|function| self.aggregate_call(function, call)).transpose()?,
        };
        if let Some(mut bound) = aggregate {
            self.refuse_srf_in_window(&bound.args, call.span)?;
            // Arguments are computed before the window, and must not fail for rows that FILTER leaves out.
            if let Some(filter) = bound.filter.as_ref().filter(|filter| !filter.is_volatile()) {
                for arg in bound.args.iter_mut().filter(|arg| !is_leaf_expr(arg)) {
                    *arg = Expr::Case {
                        ty: arg.ty().clone(),
                        branches: vec![(filter.clone(), arg.clone())],
                        otherwise: None,
                    };
                }
            }
            let ty = bound.ty.clone();
            return Ok((WindowFunction::Aggregate(Box::new(bound)), Vec::new(), ty));
        }
        let args = self.args(call)?;
        self.refuse_srf_in_window(&args, call.span)?;
        let Some(function) = WindowFunction::named(&call.name) else {
            if super::functions::table_function(&call.name).is_none() {
                self.call(&call.name, args, call.span)?;
            }
            let message =
                format!("OVER specified, but {} is not a window function nor an aggregate function", call.name);
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, call.span);
        };
        self.refuse_if(
            call.filter.is_some(),
            "FILTER for a window function that is no aggregate",
            "Leave it out.",
            call.span,
        )?;
        let (args, ty) = self.window_arguments(&function, args, call.span)?;
        Ok((function, args, ty))
    }

    fn refuse_srf_in_window(&self, args: &[Expr], span: Span) -> Result<()> {
        self.refuse_if(
            self.any_reads_srf(args),
            "a set-returning function in a window function",
            "Call it in FROM.",
            span,
        )
    }

    /// The arguments cast to the types that the function takes, and the type of its result.
    fn window_arguments(
        &mut self,
        function: &WindowFunction,
        args: Vec<Expr>,
        span: Span,
    ) -> Result<(Vec<Expr>, Type)> {
        use WindowFunction as W;
        let types: Vec<Type> = args.iter().map(|arg| arg.ty().clone()).collect();
        let counts =
            |ty: &Type| matches!(ty, Type::Unknown | Type::Int4) || can_cast(ty, &Type::Int4, CastKind::Implicit);
        let own = |ty: &Type| if *ty == Type::Unknown { Type::Text } else { ty.without_modifiers() };
        let (takes, ty) = match (function, types.as_slice()) {
            (W::RowNumber | W::Rank | W::DenseRank, []) => (Vec::new(), Type::Int8),
            (W::PercentRank | W::CumeDist, []) => (Vec::new(), Type::Float8),
            (W::Ntile, [count]) if counts(count) => (vec![Type::Int4], Type::Int4),
            (W::Lag | W::Lead | W::FirstValue | W::LastValue, [value]) => (vec![own(value)], own(value)),
            (W::Lag | W::Lead | W::NthValue, [value, count]) if counts(count) => {
                (vec![own(value), Type::Int4], own(value))
            }
            (W::Lag | W::Lead, [value, count, default])
                if counts(count)
                    && let Ok(ty) = quorate_types::common_type(&[value.clone(), default.clone()], function.name()) =>
            {
                (vec![own(&ty), Type::Int4, own(&ty)], own(&ty))
            }
            _ => return Err(self.no_function_error(function.name(), &types, span)),
        };
        let cast = args.into_iter().zip(&takes).map(|(arg, ty)| self.coerce(arg, ty, CastKind::Implicit, span));
        Ok((cast.collect::<Result<_>>()?, ty))
    }

    /// The rows with the values of all windows.
    pub(in crate::binder) fn add_window_operators(
        &mut self,
        rel: Rel,
        mut windows: Vec<(Window, Vec<Col>)>,
    ) -> Result<Rel> {
        let mut computed: Vec<(Col, Expr)> = Vec::new();
        for expr in windows.iter_mut().flat_map(|(window, _)| window.exprs_mut()).filter(|expr| !is_leaf_expr(expr)) {
            interrupt::spend(computed.len())?;
            *expr = match computed.iter().find(|(_, known)| known == expr) {
                Some((col, _)) => col.expr(),
                None => self.add_computed_column(expr.clone(), &mut computed).expr(),
            };
        }
        let mut rel = extend_with_columns(rel, computed);
        // Without ORDER BY, rows come in the order of the first window that has one, as they mostly do in PostgreSQL.
        for (window, columns) in windows.into_iter().rev() {
            let partition =
                window.partition.iter().map(|key| SortKey { expr: key.clone(), descending: false, nulls_first: false });
            let keys: Vec<SortKey> = partition.chain(window.order.iter().cloned()).collect();
            if !keys.is_empty() {
                rel = Rel::Sort { input: Box::new(rel), keys };
            }
            rel = Rel::Window { input: Box::new(rel), window, columns };
        }
        Ok(rel)
    }
}

fn is_leaf_expr(expr: &Expr) -> bool {
    matches!(expr, Expr::Column { .. } | Expr::Literal { .. } | Expr::Parameter { .. })
}
