//! SELECT: from its clauses to a relation.
//!
//! ```text
//!  FROM ─► WHERE ─► GROUP BY + aggregates ─► HAVING ─► windows ─► set-returning functions ─► select list
//!       ─► DISTINCT ─► ORDER BY                                        (LIMIT: mod.rs)
//! ```

use super::column_name::name_of;
use super::grouping::GroupingContext;
use super::refuse::{SelectClauses, SortBy};
use super::set_calls::{SetReturningCall, apply_srfs, reads_srf, take_needed_srfs};
use crate::binder::Binder;
use crate::binder::expr::whole_row::with_field_collations;
use crate::binder::scope::{QueryLevel, ident, name_parts, name_span};
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{AggregateCall, Expr, SortKey};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, meter};
use sqlparser::ast::{self, SelectItem, Spanned};
use sqlparser::tokenizer::Span;

/// An output column before it has an id.
pub(in crate::binder) struct OutputItem {
    pub(in crate::binder) expr: Expr,
    pub(in crate::binder) name: String,
    /// Whether it casts a domain to its base type, which leaves no node in the expression.
    pub(super) leaves_domain: bool,
}

impl OutputItem {
    fn new(name: String, expr: Expr) -> OutputItem {
        OutputItem { expr, name, leaves_domain: false }
    }
}

/// The calls in the clauses of a SELECT that operators of their own compute.
#[derive(Default)]
struct CollectedCalls {
    aggregates: Vec<(Col, AggregateCall)>,
    sets: Vec<SetReturningCall>,
}

/// A key of ORDER BY or DISTINCT ON.
enum OrderOrDistinctKey {
    /// An output column.
    Item(usize),
    /// Something else over the rows of FROM or of the groups.
    Expr(Expr),
}

/// How the rows of a SELECT are ordered and made distinct.
struct SelectOrdering<'a> {
    /// For each of `order_by`.
    keys: Vec<OrderOrDistinctKey>,
    /// DISTINCT ON.
    on: Vec<OrderOrDistinctKey>,
    order_by: &'a [SortBy<'a>],
    is_distinct: bool,
    is_limited: bool,
}

impl Binder<'_> {
    /// Binds SELECT with the ORDER BY after it; `is_limited` says that a LIMIT follows.
    pub(in crate::binder) fn select(
        &mut self,
        select: &ast::Select,
        order_by: &[SortBy<'_>],
        is_limited: bool,
    ) -> Result<(Query, Vec<String>)> {
        let clauses = self.select_clauses(select)?;
        let first = self.next_col;
        let (rel, scope) = self.bind_from(clauses.from)?;
        self.levels.push(QueryLevel::with_scope("SELECT", scope));
        let bound = self.select_body(&clauses, order_by, rel, is_limited);
        self.levels.pop();
        let (mut query, names) = bound?;
        self.drop_unread_markers(&mut query.rel, first);
        Ok((query, names))
    }

    /// Begins a clause of the current level that takes neither aggregates nor set-returning functions.
    fn enter_clause(&mut self, clause: &'static str) {
        if let Some(level) = self.levels.last_mut() {
            (level.clause, level.aggregates, level.sets) = (clause, None, None);
        }
    }

    /// Binds a clause that may add to the calls that other clauses have gathered.
    fn bind_collecting_calls<T>(
        &mut self,
        clause: &'static str,
        calls: &mut CollectedCalls,
        bind: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        if let Some(level) = self.levels.last_mut() {
            level.clause = clause;
            level.aggregates = (clause != "GROUP BY").then(|| std::mem::take(&mut calls.aggregates));
            level.windows.allowed = matches!(clause, "SELECT" | "ORDER BY" | "DISTINCT ON");
            level.sets = (clause != "HAVING").then(|| std::mem::take(&mut calls.sets));
        }
        let bound = bind(self);
        if let Some(level) = self.levels.last_mut() {
            calls.aggregates.extend(level.aggregates.take().into_iter().flatten());
            level.windows.allowed = false;
            calls.sets.extend(level.sets.take().into_iter().flatten());
        }
        bound
    }

    fn select_body(
        &mut self,
        clauses: &SelectClauses<'_>,
        order_by: &[SortBy<'_>],
        mut rel: Rel,
        is_limited: bool,
    ) -> Result<(Query, Vec<String>)> {
        self.enter_clause("WHERE");
        if let Some(condition) = clauses.selection {
            let bound = self.expr(condition).and_then(|bound| self.clause_condition(bound, "WHERE", condition));
            let predicate = bound.map_err(|error| self.select_list_error(clauses).unwrap_or(error))?;
            rel = Rel::Filter { input: Box::new(rel), predicate };
        }
        let mut calls = CollectedCalls::default();
        self.bind_collecting_calls("WINDOW", &mut calls, |binder| binder.window_clause(clauses.windows))?;
        let mut items =
            self.bind_collecting_calls("SELECT", &mut calls, |binder| binder.bind_select_list(clauses.projection))?;
        let shown_sets = calls.sets.len();
        let mut having = self.bind_collecting_calls("HAVING", &mut calls, |binder| binder.having(clauses.having))?;
        let keys = order_by.iter().map(|key| key.expr);
        let mut keys =
            self.bind_collecting_calls("ORDER BY", &mut calls, |binder| binder.resolve_keys(keys, &items, "ORDER BY"))?;
        let on: &[ast::Expr] = match clauses.distinct {
            Some(ast::Distinct::On(exprs)) => exprs,
            _ => &[],
        };
        let mut on = self.bind_collecting_calls("DISTINCT ON", &mut calls, |binder| {
            binder.resolve_keys(on.iter(), &items, "DISTINCT ON")
        })?;
        let aggregates = std::mem::take(&mut calls.aggregates);
        let shown = GroupingContext { items: &items, aggregates: &aggregates };
        let grouping =
            self.bind_collecting_calls("GROUP BY", &mut calls, |binder| binder.grouping(clauses.group_by, &shown))?;
        let CollectedCalls { aggregates: _, mut sets } = calls;
        let taken =
            |level: &mut QueryLevel| (std::mem::take(&mut level.windows.used), std::mem::take(&mut level.per_group));
        let (mut windows, mut per_group) = self.levels.last_mut().map(taken).unwrap_or_default();
        // Equal calls are one call, which matters if it is a key as well.
        self.refuse_if_auto_parameterized(
            sets.len() > shown_sets || sets.len() > 1 && (grouping.is_some() || !windows.is_empty()),
        )?;
        self.refuse_conditional_srfs(&sets, items.iter().map(|item| &item.expr))?;
        // Calls that are grouped by come before the groups.
        rel = apply_srfs(rel, take_needed_srfs(&mut sets, grouping.iter().flat_map(|grouping| &grouping.keys)));
        if grouping.is_some() || !aggregates.is_empty() || having.is_some() {
            let over: Vec<&mut Expr> = items
                .iter_mut()
                .map(|item| &mut item.expr)
                .chain(having.iter_mut())
                .chain(keys.iter_mut().chain(on.iter_mut()).filter_map(|key| match key {
                    OrderOrDistinctKey::Expr(expr) => Some(expr),
                    OrderOrDistinctKey::Item(_) => None,
                }))
                .chain(sets.iter_mut().flat_map(|(_, _, args)| args.iter_mut()))
                .chain(windows.iter_mut().flat_map(|(window, _)| window.exprs_mut()))
                .collect();
            let per_row = self.levels.last_mut().map(|level| std::mem::take(&mut level.per_row)).unwrap_or_default();
            rel = per_row.into_iter().fold(rel, |rel, value| extend_with_columns(rel, vec![value]));
            rel = self.apply_grouping(rel, grouping.unwrap_or_default(), aggregates, over, &mut per_group)?;
        }
        if let Some(predicate) = having {
            rel = Rel::Filter { input: Box::new(rel), predicate };
        }
        rel = apply_srfs(rel, take_needed_srfs(&mut sets, windows.iter().flat_map(|(window, _)| window.exprs())));
        rel = self.add_window_operators(rel, windows)?;
        let is_distinct = matches!(clauses.distinct, Some(ast::Distinct::Distinct));
        let order = SelectOrdering { keys, on, order_by, is_distinct, is_limited };
        let leaving: Vec<usize> = (0..items.len()).filter(|at| items[*at].leaves_domain).collect();
        let (mut query, names) = self.finish_select(rel, items, sets, order)?;
        for at in leaving {
            let ty = &mut query.columns[at].ty;
            *ty = ty.collation().map_or_else(|| ty.base().clone(), |collation| ty.base().collated(collation));
        }
        Ok((query, names))
    }

    fn having(&mut self, having: Option<&ast::Expr>) -> Result<Option<Expr>> {
        let Some(having) = having else { return Ok(None) };
        let bound = self.expr(having)?;
        self.clause_condition(bound, "HAVING", having).map(Some)
    }

    /// Checks a bound expression as the condition of a clause. Its source position is costly, so it is found only for
    /// an error.
    pub(super) fn clause_condition(&mut self, bound: Expr, clause: &'static str, written: &ast::Expr) -> Result<Expr> {
        let span = if *bound.declared_ty() == Type::Bool { Span::empty() } else { written.span() };
        self.coerce_to_boolean(bound, clause, span)
    }

    /// Fails a statement whose literals were made parameters, if its meaning `depends` on which of them are equal. The session
    /// then plans the text as it was written.
    pub(in crate::binder) fn refuse_if_auto_parameterized(&self, depends: bool) -> Result<()> {
        if depends && self.context.literals && !self.context.parameters.is_empty() {
            return Err(Error::internal("this statement must be planned with its literals"));
        }
        Ok(())
    }

    /// If both WHERE and the select list have errors, PostgreSQL reports that of the select list, which it binds first.
    fn select_list_error(&mut self, clauses: &SelectClauses<'_>) -> Option<Error> {
        let mut calls = CollectedCalls::default();
        self.bind_collecting_calls("WINDOW", &mut calls, |binder| binder.window_clause(clauses.windows)).ok()?;
        self.bind_collecting_calls("SELECT", &mut calls, |binder| binder.bind_select_list(clauses.projection)).err()
    }

    /// The steps after FROM, WHERE and grouping: the output columns, DISTINCT and ORDER BY.
    fn finish_select(
        &mut self,
        mut rel: Rel,
        items: Vec<OutputItem>,
        mut sets: Vec<SetReturningCall>,
        order: SelectOrdering<'_>,
    ) -> Result<(Query, Vec<String>)> {
        let SelectOrdering { keys, on, order_by, is_distinct, is_limited } = order;
        let key_reads_set = |key: &OrderOrDistinctKey| match key {
            OrderOrDistinctKey::Item(place) => reads_srf(&items[*place].expr, &sets),
            OrderOrDistinctKey::Expr(expr) => reads_srf(expr, &sets),
        };
        // DISTINCT ON chooses among the rows before calls multiply them, unless the order depends on these.
        if on.is_empty() || order_by.is_empty() || keys.iter().chain(&on).any(key_reads_set) {
            rel = apply_srfs(rel, std::mem::take(&mut sets));
        }
        let (exprs, names): (Vec<Expr>, Vec<String>) = items.into_iter().map(|item| (item.expr, item.name)).unzip();
        let mut columns = Vec::with_capacity(exprs.len());
        let mut computed = Vec::new();
        for expr in exprs {
            meter::spend_or_unwind(self.levels.len());
            columns.push(match expr {
                // A column from outside is a new one here: an outer join around this query may make it NULL.
                Expr::Column { slot, ty } if !self.is_outer_column(slot) => Col { id: slot, ty },
                expr => {
                    let is_address = self.is_connection_address(&expr);
                    let col = self.add_computed_column(expr, &mut computed);
                    self.addresses.extend(is_address.then_some(col.id));
                    col
                }
            });
        }
        let is_shown =
            |expr: &Expr| expr.as_collate().is_some_and(|(it, _)| columns.iter().any(|col| col.expr() == *it));
        let is_hidden = |key: &OrderOrDistinctKey| matches!(key, OrderOrDistinctKey::Expr(expr) if !is_shown(expr));
        if is_distinct && let Some((_, key)) = keys.iter().zip(order_by).find(|(key, _)| is_hidden(key)) {
            let message = "for SELECT DISTINCT, ORDER BY expressions must appear in select list".to_string();
            return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, key.expr.span());
        }
        let is_key = |id: usize| {
            keys.iter().chain(&on).any(|key| matches!(key, OrderOrDistinctKey::Item(at) if columns[*at].id == id))
        };
        // Volatile expressions, and subqueries under LIMIT, are computed after ORDER BY, only for the rows that come
        // out.
        let waits =
            |expr: &Expr| expr.is_volatile() || is_limited && expr.any(&mut |part| matches!(part, Expr::Subquery(_)));
        let may_wait = !order_by.is_empty() && !is_distinct;
        let (later, mut computed): (Vec<_>, Vec<_>) = computed
            .into_iter()
            .partition(|(col, expr)| may_wait && waits(expr) && !is_key(col.id) || reads_srf(expr, &sets));
        let mut sort = Vec::with_capacity(keys.len());
        for (key, SortBy { expr: _, descending, nulls_first }) in keys.into_iter().zip(order_by) {
            let expr = self.materialize_volatile_key(key.expr(&columns), &mut computed);
            sort.push(SortKey { expr, descending: *descending, nulls_first: *nulls_first });
        }
        let on: Vec<Expr> =
            on.into_iter().map(|key| self.materialize_volatile_key(key.expr(&columns), &mut computed)).collect();
        rel = extend_with_columns(rel, computed);
        if is_distinct {
            rel = self.distinct_rows_of(rel, columns.clone())?;
        }
        if !on.is_empty() {
            self.check_distinct_on(&on, &mut sort, order_by)?;
        }
        self.collate_keys(&mut sort)?;
        if !sort.is_empty() {
            rel = Rel::Sort { input: Box::new(rel), keys: sort };
        }
        if !on.is_empty() {
            let made =
                |col: &&Col| later.iter().all(|(waiting, _)| waiting.id != col.id) && !reads_srf(&col.expr(), &sets);
            let columns = columns.iter().filter(made).cloned().collect();
            let on = on.into_iter().map(|key| self.equality_key(key)).collect::<Result<_>>()?;
            rel = Rel::Distinct { input: Box::new(rel), columns, on: Some(on) };
        }
        Ok((Query { rel: extend_with_columns(apply_srfs(rel, sets), later), columns }, names))
    }

    /// A key that has one value for each row, however often rows are compared.
    fn materialize_volatile_key(&mut self, key: Expr, computed: &mut Vec<(Col, Expr)>) -> Expr {
        if !key.is_volatile() && !key.any(&mut |part| matches!(part, Expr::Subquery(_))) {
            return key;
        }
        match computed.iter().find(|(_, known)| *known == key) {
            Some((col, _)) => col.expr(),
            None => self.add_computed_column(key, computed).expr(),
        }
    }

    /// A new column for an expression.
    pub(in crate::binder) fn add_computed_column(&mut self, expr: Expr, computed: &mut Vec<(Col, Expr)>) -> Col {
        let col =
            self.new_col(with_field_collations(&expr, expr.collation_derivation().apply_to_type(expr.declared_ty())));
        self.note_select_item(col.id, &expr);
        computed.push((col.clone(), expr));
        col
    }

    /// DISTINCT ON needs rows sorted by its expressions first: ORDER BY must begin with them, or they are added.
    fn check_distinct_on(&self, on: &[Expr], sort: &mut Vec<SortKey>, order_by: &[SortBy<'_>]) -> Result<()> {
        // Equal strings are neighbours in the order of any deterministic collation.
        let is_exact = |key: &Expr| self.equality_uses_sort_keys(&[key], Span::empty()).is_ok_and(|by_keys| !by_keys);
        let fits = |key: &Expr| {
            let plain = key.clone().uncollated();
            on.contains(key) || on.contains(&plain) && is_exact(key) && is_exact(&plain)
        };
        if let Some(wrong) = sort.iter().take(on.len()).position(|key| !fits(&key.expr)) {
            let message = "SELECT DISTINCT ON expressions must match initial ORDER BY expressions".to_string();
            return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, order_by[wrong].expr.span());
        }
        for expr in on {
            if sort.iter().all(|key| key.expr != *expr) {
                sort.push(SortKey { expr: expr.clone(), descending: false, nulls_first: false });
            }
        }
        Ok(())
    }

    /// Resolves keys: an ordinal, the name of an output column, or an expression.
    fn resolve_keys<'e>(
        &mut self,
        exprs: impl Iterator<Item = &'e ast::Expr>,
        items: &[OutputItem],
        clause: &'static str,
    ) -> Result<Vec<OrderOrDistinctKey>> {
        let mut keys = Vec::new();
        for expr in exprs {
            if let Some(place) = self.ordinal(expr, items.len(), clause)? {
                keys.push(OrderOrDistinctKey::Item(place));
                continue;
            }
            if let Some(place) = self.output_name(expr, items, clause)? {
                keys.push(OrderOrDistinctKey::Item(place));
                continue;
            }
            let bound = self.expr(expr)?;
            let bound = self.resolve_unknown_to_text(bound)?;
            self.refuse_if_auto_parameterized(bound.is_volatile() && contains_source_literal(&bound))?;
            let leaves_domain = self.is_cast_to_base(expr, &bound)?;
            let alike = items.iter().position(|item| item.expr == bound && item.leaves_domain == leaves_domain);
            keys.push(match alike.or_else(|| items.iter().position(|item| item.expr == bound)) {
                Some(place) => OrderOrDistinctKey::Item(place),
                None => OrderOrDistinctKey::Expr(bound),
            });
        }
        Ok(keys)
    }

    /// The output column that a bare name means.
    fn output_name(&self, expr: &ast::Expr, items: &[OutputItem], clause: &str) -> Result<Option<usize>> {
        let ast::Expr::Identifier(name) = expr else { return Ok(None) };
        let wanted = ident(name);
        meter::spend_or_unwind(items.len() / 4);
        let mut found = items.iter().enumerate().filter(|(_, item)| item.name == wanted);
        let Some((place, first)) = found.next() else { return Ok(None) };
        if found.any(|(_, other)| other.expr != first.expr) {
            let message = format!("{clause} \"{wanted}\" is ambiguous");
            return self.fail(SqlState::AMBIGUOUS_COLUMN, message, name.span);
        }
        Ok(Some(place))
    }

    /// The select list (also of RETURNING).
    pub(in crate::binder) fn bind_select_list(&mut self, projection: &[SelectItem]) -> Result<Vec<OutputItem>> {
        let mut items = Vec::with_capacity(projection.len());
        for item in projection {
            let before = items.len();
            match item {
                SelectItem::UnnamedExpr(ast::Expr::CompoundFieldAccess { root, access_chain })
                    if is_all_fields(access_chain) =>
                {
                    let row = self.subscripts(root, &access_chain[..access_chain.len() - 1])?;
                    let star = access_chain.last().map_or(root.span(), Spanned::span);
                    let fields = self.expand_row_star(row, star, root.span())?;
                    items.extend(fields.into_iter().map(|(name, expr)| OutputItem::new(name, expr)));
                }
                SelectItem::UnnamedExpr(expr) => {
                    let name = name_of(expr).unwrap_or_else(|| "?column?".to_string());
                    items.push(self.bind_select_item(name, expr)?);
                }
                SelectItem::ExprWithAlias { expr, alias } => {
                    items.push(self.bind_select_item(ident(alias), expr)?);
                }
                SelectItem::Wildcard(options) => {
                    self.refuse_wildcard(options)?;
                    self.wildcard(&mut items, options)?;
                }
                SelectItem::QualifiedWildcard(ast::SelectItemQualifiedWildcardKind::ObjectName(name), options) => {
                    self.refuse_wildcard(options)?;
                    self.table_wildcard(name, options.wildcard_token.0.span, &mut items)?;
                }
                other => {
                    let hint = "Use expressions, aliases and *.";
                    return Err(self.locate_error(
                        Error::unsupported("this item is not supported in a select list", hint),
                        other.span(),
                    ));
                }
            }
            meter::count_bytes((items.len() - before) * 2 * size_of::<OutputItem>());
        }
        Ok(items)
    }

    fn bind_select_item(&mut self, name: String, written: &ast::Expr) -> Result<OutputItem> {
        let expr = self.expr(written)?;
        let leaves_domain = self.is_cast_to_base(written, &expr)?;
        Ok(OutputItem { expr, name, leaves_domain })
    }

    fn refuse_wildcard(&self, options: &ast::WildcardAdditionalOptions) -> Result<()> {
        let ast::WildcardAdditionalOptions {
            wildcard_token,
            opt_ilike,
            opt_exclude,
            opt_except,
            opt_replace,
            opt_rename,
            opt_alias,
        } = options;
        let foreign = opt_ilike.is_some()
            || opt_exclude.is_some()
            || opt_except.is_some()
            || opt_replace.is_some()
            || opt_rename.is_some()
            || opt_alias.is_some();
        self.refuse_if(foreign, "this clause after *", "Name the columns.", wildcard_token.0.span)
    }

    fn wildcard(&mut self, items: &mut Vec<OutputItem>, options: &ast::WildcardAdditionalOptions) -> Result<()> {
        let Some(level) = self.levels.last() else { return Ok(()) };
        if level.scope.tables.is_empty() {
            let message = "SELECT * with no tables specified is not valid".to_string();
            return self.fail(SqlState::SYNTAX_ERROR, message, options.wildcard_token.0.span);
        }
        self.note_star_columns(&level.scope.columns, options.wildcard_token.0.span);
        let shown = level.scope.columns.iter().filter(|column| !column.hidden);
        let shown = shown.inspect(|column| self.record_column_read(column.col.id));
        items.extend(shown.map(|column| OutputItem::new(column.name.clone(), column.col.expr())));
        Ok(())
    }

    fn table_wildcard(
        &mut self,
        name: &ast::ObjectName,
        star: sqlparser::tokenizer::Span,
        items: &mut Vec<OutputItem>,
    ) -> Result<()> {
        if let Some((_, fields)) = self.variable_fields(name)? {
            items.extend(fields.into_iter().map(|(name, expr)| OutputItem::new(name, expr)));
            return Ok(());
        }
        let mut parts = name_parts(name)?;
        let table = parts.pop().unwrap_or_default();
        let schema = parts.pop();
        let Some(found) = self.scope_table(schema.as_deref(), &table) else {
            return Err(self.no_table_error(schema.as_deref(), &table, name_span(name)));
        };
        self.note_star_columns(&found.columns, name_span(name).union(&star));
        let shown = found.columns.iter().filter(|column| !column.hidden);
        let shown = shown.inspect(|column| self.record_column_read(column.col.id));
        items.extend(shown.map(|column| OutputItem::new(column.name.clone(), column.col.expr())));
        Ok(())
    }
}

/// Whether an expression contains a literal of the text, as itself or as a parameter.
pub(in crate::binder) fn contains_source_literal(expr: &Expr) -> bool {
    expr.any(&mut |part| matches!(part, Expr::Literal { .. } | Expr::Parameter { .. } | Expr::Subquery(_)))
}

pub(in crate::binder) fn extend_with_columns(rel: Rel, columns: Vec<(Col, Expr)>) -> Rel {
    if columns.is_empty() { rel } else { Rel::Extend { input: Box::new(rel), columns } }
}

impl OrderOrDistinctKey {
    fn expr(self, columns: &[Col]) -> Expr {
        match self {
            OrderOrDistinctKey::Item(place) => columns[place].expr(),
            OrderOrDistinctKey::Expr(expr) => expr,
        }
    }
}

/// `(row).*`, whose star the parser makes a name.
fn is_all_fields(chain: &[ast::AccessExpr]) -> bool {
    matches!(chain.last(), Some(ast::AccessExpr::Dot(ast::Expr::Identifier(name))) if name.value == "*")
}
