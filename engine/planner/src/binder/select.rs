//! SELECT: from its clauses to a relation.
//!
//! ```text
//!  FROM ─► WHERE ─► GROUP BY + aggregates ─► HAVING ─► set-returning functions ─► select list
//!       ─► DISTINCT ─► ORDER BY                                        (LIMIT and locks: query.rs)
//! ```

use super::Binder;
use super::column_name::name_of;
use super::grouping::Shown;
use super::refuse::{SelectClauses, SortBy};
use super::scope::{Level, ident, name_parts, name_span};
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{Expr, SortKey};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, SelectItem, Spanned};

/// An output column before it has an id.
pub(super) struct Item {
    pub(super) expr: Expr,
    pub(super) name: String,
}

/// What ORDER BY or DISTINCT ON sorts by.
enum Key {
    /// An output column.
    Item(usize),
    /// Something else over the rows of FROM or of the groups.
    Expr(Expr),
}

/// How the rows of a SELECT are ordered and made distinct.
struct Order<'a> {
    /// For each of `order_by`.
    keys: Vec<Key>,
    /// DISTINCT ON.
    on: Vec<Key>,
    order_by: &'a [SortBy<'a>],
    is_distinct: bool,
    is_limited: bool,
}

impl Binder<'_> {
    /// Binds SELECT with the ORDER BY after it; `is_limited` says that a LIMIT follows.
    pub(super) fn select(
        &mut self,
        select: &ast::Select,
        order_by: &[SortBy<'_>],
        is_limited: bool,
    ) -> Result<(Query, Vec<String>)> {
        let clauses = self.select_clauses(select)?;
        let (rel, scope) = self.bind_from(clauses.from)?;
        self.levels.push(Level::with_scope("SELECT", scope));
        let bound = self.select_body(&clauses, order_by, rel, is_limited);
        self.levels.pop();
        bound
    }

    fn in_clause(&mut self, clause: &'static str, grouped: bool) {
        if let Some(level) = self.levels.last_mut() {
            level.clause = clause;
            if grouped && level.aggregates.is_none() {
                level.aggregates = Some(Vec::new());
            }
            level.sets = None;
        }
    }

    fn select_body(
        &mut self,
        clauses: &SelectClauses<'_>,
        order_by: &[SortBy<'_>],
        mut rel: Rel,
        is_limited: bool,
    ) -> Result<(Query, Vec<String>)> {
        self.in_clause("WHERE", false);
        if let Some(condition) = clauses.selection {
            let bound = self.expr(condition).and_then(|bound| self.condition(bound, "WHERE", condition.span()));
            let predicate = bound.map_err(|error| self.error_of_items(clauses.projection).unwrap_or(error))?;
            rel = Rel::Filter { input: Box::new(rel), predicate };
        }
        self.in_clause("SELECT", true);
        if let Some(level) = self.levels.last_mut() {
            level.sets = Some(Vec::new());
        }
        let mut items = self.items(clauses.projection)?;
        let sets = self.levels.last_mut().and_then(|level| level.sets.take()).unwrap_or_default();
        self.in_clause("HAVING", true);
        let mut having = match clauses.having {
            Some(having) => {
                let bound = self.expr(having)?;
                Some(self.condition(bound, "HAVING", having.span())?)
            }
            None => None,
        };
        self.in_clause("ORDER BY", true);
        let mut keys = self.keys(order_by.iter().map(|key| key.expr), &items, "ORDER BY")?;
        let on_exprs: &[ast::Expr] = match clauses.distinct {
            Some(ast::Distinct::On(exprs)) => exprs,
            _ => &[],
        };
        let mut on = self.keys(on_exprs.iter(), &items, "DISTINCT ON")?;
        let aggregates = self.levels.last_mut().and_then(|level| level.aggregates.take()).unwrap_or_default();
        self.in_clause("GROUP BY", false);
        let grouping = self.grouping(clauses.group_by, &Shown { items: &items, aggregates: &aggregates })?;
        let is_key = |id: usize| {
            let mut keys = grouping.iter().flat_map(|grouping| &grouping.keys);
            keys.any(|key| key.any(&mut |part| matches!(part, Expr::Column { slot, .. } if *slot == id)))
        };
        // What is grouped by is there before the groups are.
        let (before, mut sets): (Vec<_>, Vec<_>) = sets.into_iter().partition(|(col, ..)| is_key(col.id));
        if !before.is_empty() {
            rel = Rel::ExtendSet { input: Box::new(rel), functions: before };
        }
        if grouping.is_some() || !aggregates.is_empty() || having.is_some() {
            let over: Vec<&mut Expr> = items
                .iter_mut()
                .map(|item| &mut item.expr)
                .chain(having.iter_mut())
                .chain(keys.iter_mut().chain(on.iter_mut()).filter_map(|key| match key {
                    Key::Expr(expr) => Some(expr),
                    Key::Item(_) => None,
                }))
                .chain(sets.iter_mut().flat_map(|(_, _, args)| args.iter_mut()))
                .collect();
            rel = self.grouped(rel, grouping.unwrap_or_default(), aggregates, over)?;
        }
        if let Some(predicate) = having {
            rel = Rel::Filter { input: Box::new(rel), predicate };
        }
        if !sets.is_empty() {
            rel = Rel::ExtendSet { input: Box::new(rel), functions: sets };
        }
        let is_distinct = matches!(clauses.distinct, Some(ast::Distinct::Distinct));
        let order = Order { keys, on, order_by, is_distinct, is_limited };
        self.finish_select(rel, items, order)
    }

    /// Of a mistake in WHERE and one in the select list, PostgreSQL tells the latter, which it reads first.
    fn error_of_items(&mut self, projection: &[SelectItem]) -> Option<Error> {
        self.in_clause("SELECT", true);
        if let Some(level) = self.levels.last_mut() {
            level.sets = Some(Vec::new());
        }
        self.items(projection).err()
    }

    /// What comes after FROM, WHERE and the groups: the output columns, DISTINCT and ORDER BY.
    fn finish_select(&mut self, mut rel: Rel, items: Vec<Item>, order: Order<'_>) -> Result<(Query, Vec<String>)> {
        let Order { keys, on, order_by, is_distinct, is_limited } = order;
        let (exprs, names): (Vec<Expr>, Vec<String>) = items.into_iter().map(|item| (item.expr, item.name)).unzip();
        let mut columns = Vec::with_capacity(exprs.len());
        let mut computed = Vec::new();
        for expr in exprs {
            columns.push(match expr {
                // A column from outside is a new one here: an outer join around this query may make it NULL.
                Expr::Column { slot, ty } if !self.is_outside(slot) => Col { id: slot, ty },
                expr => self.computed(expr, &mut computed),
            });
        }
        if is_distinct && let Some((_, key)) = keys.iter().zip(order_by).find(|(key, _)| matches!(key, Key::Expr(_))) {
            let message = "for SELECT DISTINCT, ORDER BY expressions must appear in select list".to_string();
            return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, key.expr.span());
        }
        let is_key =
            |id: usize| keys.iter().chain(&on).any(|key| matches!(key, Key::Item(at) if columns[*at].id == id));
        // What changes something or is costly is done for the rows that come out: after ORDER BY, and under LIMIT.
        let waits =
            |expr: &Expr| expr.is_volatile() || is_limited && expr.any(&mut |part| matches!(part, Expr::Subquery(_)));
        let may_wait = !order_by.is_empty() && !is_distinct;
        let (later, mut computed): (Vec<_>, Vec<_>) =
            computed.into_iter().partition(|(col, expr)| may_wait && waits(expr) && !is_key(col.id));
        let mut sort = Vec::with_capacity(keys.len());
        for (key, SortBy { expr: _, descending, nulls_first }) in keys.into_iter().zip(order_by) {
            let expr = match key.expr(&columns) {
                // A volatile key has one value for each row, however often rows are compared.
                expr if expr.is_volatile() => self.computed(expr, &mut computed).expr(),
                expr => expr,
            };
            sort.push(SortKey { expr, descending: *descending, nulls_first: *nulls_first });
        }
        rel = extended(rel, computed);
        if is_distinct {
            rel = Rel::Distinct { input: Box::new(rel), columns: columns.clone(), on: None };
        }
        let on: Vec<Expr> = on.into_iter().map(|key| key.expr(&columns)).collect();
        if !on.is_empty() {
            self.check_distinct_on(&on, &mut sort, order_by)?;
        }
        if !sort.is_empty() {
            rel = Rel::Sort { input: Box::new(rel), keys: sort };
        }
        if !on.is_empty() {
            let made = |col: &&Col| later.iter().all(|(waiting, _)| waiting.id != col.id);
            let columns = columns.iter().filter(made).cloned().collect();
            rel = Rel::Distinct { input: Box::new(rel), columns, on: Some(on) };
        }
        Ok((Query { rel: extended(rel, later), columns }, names))
    }

    /// A new column for an expression.
    fn computed(&mut self, expr: Expr, computed: &mut Vec<(Col, Expr)>) -> Col {
        let col = self.new_col(expr.ty().clone());
        computed.push((col.clone(), expr));
        col
    }

    /// DISTINCT ON needs rows sorted by its expressions first: ORDER BY must begin with them, or they are added.
    fn check_distinct_on(&self, on: &[Expr], sort: &mut Vec<SortKey>, order_by: &[SortBy<'_>]) -> Result<()> {
        if let Some(wrong) = sort.iter().take(on.len()).position(|key| !on.contains(&key.expr)) {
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
    fn keys<'e>(
        &mut self,
        exprs: impl Iterator<Item = &'e ast::Expr>,
        items: &[Item],
        clause: &'static str,
    ) -> Result<Vec<Key>> {
        let mut keys = Vec::new();
        for expr in exprs {
            if let Some(place) = self.ordinal(expr, items.len(), clause)? {
                keys.push(Key::Item(place));
                continue;
            }
            if let Some(place) = self.output_name(expr, items, clause)? {
                keys.push(Key::Item(place));
                continue;
            }
            let bound = self.expr(expr)?;
            let bound = self.decided(bound)?;
            keys.push(match items.iter().position(|item| item.expr == bound) {
                Some(place) => Key::Item(place),
                None => Key::Expr(bound),
            });
        }
        Ok(keys)
    }

    /// The output column that a bare name means.
    fn output_name(&self, expr: &ast::Expr, items: &[Item], clause: &str) -> Result<Option<usize>> {
        let ast::Expr::Identifier(name) = expr else { return Ok(None) };
        let wanted = ident(name);
        let mut found = items.iter().enumerate().filter(|(_, item)| item.name == wanted);
        let Some((place, first)) = found.next() else { return Ok(None) };
        if found.any(|(_, other)| other.expr != first.expr) {
            let message = format!("{clause} \"{wanted}\" is ambiguous");
            return self.fail(SqlState::AMBIGUOUS_COLUMN, message, name.span);
        }
        Ok(Some(place))
    }

    /// The select list (also of RETURNING).
    pub(super) fn items(&mut self, projection: &[SelectItem]) -> Result<Vec<Item>> {
        let mut items = Vec::with_capacity(projection.len());
        for item in projection {
            match item {
                SelectItem::UnnamedExpr(ast::Expr::CompoundFieldAccess { root, access_chain })
                    if is_all_fields(access_chain) =>
                {
                    let row = self.subscripts(root, &access_chain[..access_chain.len() - 1])?;
                    let fields = self.row_fields_of(row, root.span())?;
                    items.extend(fields.into_iter().map(|(name, expr)| Item { expr, name }));
                }
                SelectItem::UnnamedExpr(expr) => {
                    let name = name_of(expr).unwrap_or_else(|| "?column?".to_string());
                    items.push(Item { expr: self.expr(expr)?, name });
                }
                SelectItem::ExprWithAlias { expr, alias } => {
                    items.push(Item { expr: self.expr(expr)?, name: ident(alias) });
                }
                SelectItem::Wildcard(options) => {
                    self.refuse_wildcard(options)?;
                    self.wildcard(&mut items, options)?;
                }
                SelectItem::QualifiedWildcard(ast::SelectItemQualifiedWildcardKind::ObjectName(name), options) => {
                    self.refuse_wildcard(options)?;
                    self.table_wildcard(name, &mut items)?;
                }
                other => {
                    let hint = "Use expressions, aliases and *.";
                    return Err(
                        self.at(Error::unsupported("this item is not supported in a select list", hint), other.span())
                    );
                }
            }
        }
        Ok(items)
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
        self.refuse(foreign, "this clause after *", "Name the columns.", wildcard_token.0.span)
    }

    fn wildcard(&mut self, items: &mut Vec<Item>, options: &ast::WildcardAdditionalOptions) -> Result<()> {
        let Some(level) = self.levels.last() else { return Ok(()) };
        if level.scope.tables.is_empty() {
            let message = "SELECT * with no tables specified is not valid".to_string();
            return self.fail(SqlState::SYNTAX_ERROR, message, options.wildcard_token.0.span);
        }
        let shown = level.scope.columns.iter().filter(|column| !column.hidden);
        let shown = shown.inspect(|column| self.reads(column.col.id));
        items.extend(shown.map(|column| Item { expr: column.col.expr(), name: column.name.clone() }));
        Ok(())
    }

    fn table_wildcard(&mut self, name: &ast::ObjectName, items: &mut Vec<Item>) -> Result<()> {
        let mut parts = name_parts(name)?;
        let table = parts.pop().unwrap_or_default();
        let schema = parts.pop();
        let Some(found) = self.scope_table(schema.as_deref(), &table) else {
            return Err(self.no_table(schema.as_deref(), &table, name_span(name)));
        };
        let shown = found.columns.iter().filter(|column| !column.hidden);
        let shown = shown.inspect(|column| self.reads(column.col.id));
        items.extend(shown.map(|column| Item { expr: column.col.expr(), name: column.name.clone() }));
        Ok(())
    }
}

fn extended(rel: Rel, columns: Vec<(Col, Expr)>) -> Rel {
    if columns.is_empty() { rel } else { Rel::Extend { input: Box::new(rel), columns } }
}

impl Key {
    fn expr(self, columns: &[Col]) -> Expr {
        match self {
            Key::Item(place) => columns[place].expr(),
            Key::Expr(expr) => expr,
        }
    }
}

/// `(row).*`, whose star the parser makes a name.
fn is_all_fields(chain: &[ast::AccessExpr]) -> bool {
    matches!(chain.last(), Some(ast::AccessExpr::Dot(ast::Expr::Identifier(name))) if name.value == "*")
}
