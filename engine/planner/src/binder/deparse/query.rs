//! Queries in the form of `pg_get_viewdef`, so that a dump is unchanged by a round trip through PostgreSQL.
//!
//! Each SELECT binds its FROM again, so that `tree` learns the types of its expressions. A clause that has no form here is an
//! error, and the caller shows the text as it was written.

use super::layout::{LayoutBuilder, LayoutPart};
use super::tree::DeparseTree;
use super::{not_deparsable_error, print};
use crate::binder::Binder;
use crate::binder::query::column_name::name_of;
use crate::binder::query::refuse::{QueryClauses, RowLimit, SelectClauses, SortBy};
use crate::binder::scope::{QueryLevel, ident};
use crate::catalog::quote_ident;
use quorate_types::Type;
use quorate_types::error::Result;
use sqlparser::ast::{self, SelectItem, SetExpr};

/// The columns of a query as its context sees them.
#[derive(Clone, Copy, Default)]
pub(super) struct OutputColumns<'o> {
    /// The names that all its SELECTs show.
    names: Option<&'o [String]>,
    /// The types that a set operation gives to literals.
    types: Option<&'o [Type]>,
    /// Its names can be referred to.
    is_visible: bool,
}

impl OutputColumns<'_> {
    /// The output of a subquery in FROM or WITH.
    pub(super) const VISIBLE: OutputColumns<'static> = OutputColumns { names: None, types: None, is_visible: true };
}

/// An item of a select list.
struct DeparsedSelectItem {
    tree: DeparseTree,
    name: String,
}

impl Binder<'_> {
    /// The text of a query whose columns have these names.
    pub(in crate::binder) fn query_text(
        &mut self,
        query: &ast::Query,
        names: &[String],
        pretty: bool,
    ) -> Result<String> {
        let part = self.deparse_query(query, OutputColumns { names: Some(names), ..OutputColumns::VISIBLE })?;
        Ok(print::write(&LayoutBuilder(vec![part]).into_tree(false), pretty))
    }

    pub(super) fn deparse_query(&mut self, query: &ast::Query, output: OutputColumns<'_>) -> Result<LayoutPart> {
        let (clauses, visible, mut out) = (self.query_clauses(query)?, self.ctes.len(), LayoutBuilder::default());
        if !clauses.locks.is_empty() || clauses.with_ties {
            return Err(not_deparsable_error());
        }
        let (bound, names) = self.subquery(query)?;
        let types: Vec<Type> = bound.columns.into_iter().map(|col| col.ty).collect();
        if let Some(with) = clauses.with {
            self.deparse_with(with, clauses.body, &mut out)?;
        }
        match clauses.body {
            SetExpr::Select(select) => {
                self.deparse_select(&self.select_clauses(select)?, &clauses.order_by, output, &mut out)?
            }
            body => {
                self.deparse_set_expr(
                    body,
                    OutputColumns { types: output.types.or(Some(&types)), ..output },
                    &mut out,
                )?;
                self.deparse_order(&clauses.order_by, &mut out, |binder, key| {
                    let place = binder.item_position_of_key(key, names.iter())?.ok_or_else(not_deparsable_error)?;
                    Ok(DeparseTree::Word((place + 1).to_string()))
                })?;
            }
        }
        self.deparse_limit(&clauses, &mut out)?;
        self.ctes.truncate(visible);
        Ok(LayoutPart::Nested(out.0))
    }

    fn deparse_with(&mut self, with: &ast::With, body: &SetExpr, out: &mut LayoutBuilder) -> Result<()> {
        let first = self.ctes.len();
        self.bind_with_clause(with)?;
        // The relations of the main query have the first choice of names.
        let mut taken = Vec::new();
        if let SetExpr::Select(select) = body {
            let (_, scope) = self.bind_from(&select.from)?;
            taken.extend(self.unique_names(&scope)?.into_iter().map(|(_, shown)| (String::new(), shown)));
        }
        self.shown_aliases.push(taken);
        out.indent();
        out.text(if with.recursive { " WITH RECURSIVE " } else { " WITH " });
        for (place, cte) in with.cte_tables.iter().enumerate() {
            let alias = self.alias(&cte.alias)?;
            out.push_separator(place, ", ");
            out.text(format!("{}{} AS ", quote_ident(&alias.name), column_list(&alias.columns)));
            out.text(cte.materialized.map_or("(".to_owned(), |materialized| format!("{materialized} (")));
            out.push(LayoutPart::Line(0));
            let later =
                if with.recursive { Vec::new() } else { self.ctes.split_off((first + place).min(self.ctes.len())) };
            out.push(self.deparse_query(&cte.query, OutputColumns::VISIBLE)?);
            self.ctes.extend(later);
            out.push(LayoutPart::Line(0));
            out.text(")");
        }
        self.shown_aliases.pop();
        out.outdent();
        out.push(LayoutPart::Line(0));
        Ok(())
    }

    /// VALUES, a set operation, or one of its sides.
    fn deparse_set_expr(&mut self, body: &SetExpr, output: OutputColumns<'_>, out: &mut LayoutBuilder) -> Result<()> {
        match self.without_parentheses(body)? {
            SetExpr::Select(select) => {
                let mut inner = LayoutBuilder::default();
                self.deparse_select(&self.select_clauses(select)?, &[], output, &mut inner)?;
                out.push(LayoutPart::Nested(inner.0));
            }
            SetExpr::Query(query) => {
                out.text("(");
                out.push(self.deparse_query(query, output)?);
                out.text(")");
            }
            SetExpr::Values(values) => self.deparse_values(values, output, out)?,
            SetExpr::SetOperation { left, op, set_quantifier, right } => {
                let own = (*op, *set_quantifier == ast::SetQuantifier::All);
                if self.operation_of(left)?.is_some_and(|other| other != own) {
                    out.text("(");
                    self.deparse_set_operand(left, output, out)?;
                    out.text(") ");
                } else {
                    self.deparse_set_expr(left, output, out)?;
                    out.push(LayoutPart::Line(0));
                }
                out.text(format!("{op} {}", if own.1 { "ALL " } else { "" }));
                let output = OutputColumns { is_visible: false, ..output };
                if self.operation_of(right)?.is_some() {
                    out.text("(");
                    self.deparse_set_operand(right, output, out)?;
                    out.text(")");
                } else {
                    out.push(LayoutPart::Line(0));
                    self.deparse_set_expr(right, output, out)?;
                }
            }
            _ => return Err(not_deparsable_error()),
        }
        Ok(())
    }

    /// A set operation inside the parentheses of another.
    fn deparse_set_operand(
        &mut self,
        side: &SetExpr,
        output: OutputColumns<'_>,
        out: &mut LayoutBuilder,
    ) -> Result<()> {
        out.indent();
        out.push(LayoutPart::Line(0));
        self.deparse_set_expr(side, output, out)?;
        out.outdent();
        out.push(LayoutPart::Line(0));
        Ok(())
    }

    fn operation_of(&self, body: &SetExpr) -> Result<Option<(ast::SetOperator, bool)>> {
        Ok(match self.without_parentheses(body)? {
            SetExpr::SetOperation { left: _, op, set_quantifier, right: _ } => {
                Some((*op, *set_quantifier == ast::SetQuantifier::All))
            }
            _ => None,
        })
    }

    /// The body without the parentheses that hold no clause of their own.
    fn without_parentheses<'b>(&self, body: &'b SetExpr) -> Result<&'b SetExpr> {
        let SetExpr::Query(query) = body else { return Ok(body) };
        let QueryClauses { with, body: inner, order_by, limit, with_ties: _, offset, locks } =
            self.query_clauses(query)?;
        let is_plain = with.is_none()
            && order_by.is_empty()
            && matches!(limit, RowLimit::All)
            && offset.is_none()
            && locks.is_empty();
        if is_plain { self.without_parentheses(inner) } else { Ok(body) }
    }

    fn deparse_values(
        &mut self,
        values: &ast::Values,
        output: OutputColumns<'_>,
        out: &mut LayoutBuilder,
    ) -> Result<()> {
        self.in_deparse_level(QueryLevel::new("VALUES"), Vec::new(), |binder| {
            out.text(" VALUES ");
            for (place, row) in values.rows.iter().enumerate() {
                out.push_separator(place, ", ");
                out.text("(");
                for (place, value) in row.content.iter().enumerate() {
                    out.push_separator(place, ",");
                    out.push(LayoutPart::Expr(binder.deparse_output(value, output, place)?));
                }
                out.text(")");
            }
            Ok(())
        })
    }

    /// The value of a column of a query. A literal takes its type from the context.
    fn deparse_output(&mut self, expr: &ast::Expr, output: OutputColumns<'_>, place: usize) -> Result<DeparseTree> {
        let shown = self.deparse_expr(expr)?;
        let ty = output.types.and_then(|types| types.get(place)).filter(|_| shown.1 == Type::Unknown);
        Ok(self.coerce_tree(shown, ty.unwrap_or(&Type::Unknown)))
    }

    /// Runs `show` in a query level that takes all kinds of calls; `aliases` are its relations, and the names to show them by.
    fn in_deparse_level(
        &mut self,
        mut level: QueryLevel,
        aliases: Vec<(String, String)>,
        show: impl FnOnce(&mut Self) -> Result<()>,
    ) -> Result<()> {
        (level.aggregates, level.sets, level.windows.allowed) = (Some(Vec::new()), Some(Vec::new()), true);
        self.levels.push(level);
        self.shown_aliases.push(aliases);
        let shown = show(self);
        self.shown_aliases.pop();
        self.levels.pop();
        shown
    }

    fn deparse_select(
        &mut self,
        select: &SelectClauses<'_>,
        order_by: &[SortBy<'_>],
        output: OutputColumns<'_>,
        out: &mut LayoutBuilder,
    ) -> Result<()> {
        if !select.windows.is_empty() {
            return Err(not_deparsable_error());
        }
        let (_, scope) = self.bind_from(select.from)?;
        let aliases = self.unique_names(&scope)?;
        self.in_deparse_level(QueryLevel::with_scope("SELECT", scope), aliases, |binder| {
            let items =
                select.projection.iter().enumerate().map(|(place, item)| binder.deparse_item(item, output, place));
            let items = items.collect::<Result<Vec<DeparsedSelectItem>>>()?;
            out.indent();
            out.text(" SELECT");
            match select.distinct {
                Some(ast::Distinct::Distinct) => out.text(" DISTINCT"),
                Some(ast::Distinct::On(keys)) => {
                    out.text(" DISTINCT ON (");
                    binder.deparse_keys(keys, &items, false, out)?;
                    out.text(")");
                }
                Some(ast::Distinct::All) | None => {}
            }
            select_list(&items, output, out);
            binder.deparse_from(select.from, out)?;
            if let Some(condition) = select.selection {
                out.begin_clause(" WHERE ", 1);
                out.push(LayoutPart::Expr(binder.deparse_condition(condition)?));
            }
            if !select.group_by.is_empty() {
                out.begin_clause(" GROUP BY ", 1);
                binder.deparse_keys(select.group_by, &items, true, out)?;
            }
            if let Some(condition) = select.having {
                out.begin_clause(" HAVING ", 0);
                out.push(LayoutPart::Expr(binder.deparse_condition(condition)?));
            }
            binder.deparse_order(order_by, out, |binder, key| binder.deparse_key(key, &items, false))
        })
    }

    fn deparse_item(
        &mut self,
        item: &SelectItem,
        output: OutputColumns<'_>,
        place: usize,
    ) -> Result<DeparsedSelectItem> {
        let (expr, name) = match item {
            SelectItem::UnnamedExpr(expr) => (expr, name_of(expr).unwrap_or_else(|| "?column?".to_owned())),
            SelectItem::ExprWithAlias { expr, alias } => (expr, ident(alias)),
            _ => return Err(not_deparsable_error()),
        };
        Ok(DeparsedSelectItem { tree: self.deparse_output(expr, output, place)?, name })
    }

    /// The item that a key names by its position or its name.
    fn item_position_of_key<'n>(
        &self,
        key: &ast::Expr,
        mut names: impl ExactSizeIterator<Item = &'n String>,
    ) -> Result<Option<usize>> {
        match key {
            ast::Expr::Identifier(name) => Ok(names.position(|known| *known == ident(name))),
            other => self.ordinal(other, names.len(), "ORDER BY"),
        }
    }

    /// The expression that a key stands for. In GROUP BY, a column of FROM takes precedence over an item of the same
    /// name.
    fn deparse_key(&mut self, key: &ast::Expr, items: &[DeparsedSelectItem], groups: bool) -> Result<DeparseTree> {
        let is_input =
            |name: &ast::Ident| self.levels.last().is_some_and(|level| level.scope.names_column(&ident(name)));
        let place = match key {
            // In GROUP BY, parentheses make a grouping set rather than a row.
            ast::Expr::Tuple(_) if groups => return Err(not_deparsable_error()),
            ast::Expr::Identifier(name) if groups && is_input(name) => None,
            _ => self.item_position_of_key(key, items.iter().map(|item| &item.name))?,
        };
        let Some(place) = place else { return self.deparse_output(key, OutputColumns::default(), 0) };
        Ok(match &items[place].tree {
            // These would be read as a position, or as the name of another item.
            DeparseTree::Constant { .. } => DeparseTree::Word((place + 1).to_string()),
            DeparseTree::Word(word) if !word.contains('.') && *word != quote_ident(&items[place].name) => {
                DeparseTree::Word((place + 1).to_string())
            }
            tree => tree.clone(),
        })
    }

    fn deparse_keys(
        &mut self,
        keys: &[ast::Expr],
        items: &[DeparsedSelectItem],
        groups: bool,
        out: &mut LayoutBuilder,
    ) -> Result<()> {
        for (place, key) in keys.iter().enumerate() {
            out.push_separator(place, ", ");
            out.push(LayoutPart::Key(self.deparse_key(key, items, groups)?));
        }
        Ok(())
    }

    fn deparse_order(
        &mut self,
        keys: &[SortBy<'_>],
        out: &mut LayoutBuilder,
        show: impl FnMut(&mut Self, &ast::Expr) -> Result<DeparseTree>,
    ) -> Result<()> {
        if !keys.is_empty() {
            out.begin_clause(" ORDER BY ", 1);
        }
        self.deparse_sort_keys(keys, out, show)
    }

    /// Keys with their directions.
    pub(super) fn deparse_sort_keys(
        &mut self,
        keys: &[SortBy<'_>],
        out: &mut LayoutBuilder,
        mut show: impl FnMut(&mut Self, &ast::Expr) -> Result<DeparseTree>,
    ) -> Result<()> {
        for (place, SortBy { expr, descending, nulls_first }) in keys.iter().enumerate() {
            out.push_separator(place, ", ");
            out.push(LayoutPart::Key(show(self, expr)?));
            out.text(match (descending, nulls_first) {
                (false, false) => "",
                (false, true) => " NULLS FIRST",
                (true, true) => " DESC",
                (true, false) => " DESC NULLS LAST",
            });
        }
        Ok(())
    }

    fn deparse_limit(&mut self, clauses: &QueryClauses<'_>, out: &mut LayoutBuilder) -> Result<()> {
        if let Some(offset) = clauses.offset {
            out.begin_clause(" OFFSET ", 0);
            out.push(LayoutPart::Expr(self.deparse_untyped(offset)?));
        }
        match clauses.limit {
            RowLimit::All => {}
            RowLimit::One => out.begin_clause(" LIMIT 1", 0),
            RowLimit::Of(limit) => {
                out.begin_clause(" LIMIT ", 0);
                out.push(LayoutPart::Expr(self.deparse_untyped(limit)?));
            }
        }
        Ok(())
    }
}

fn select_list(items: &[DeparsedSelectItem], output: OutputColumns<'_>, out: &mut LayoutBuilder) {
    out.text(if items.is_empty() { "" } else { " " });
    for (place, DeparsedSelectItem { tree, name }) in items.iter().enumerate() {
        let name = quote_ident(output.names.and_then(|names| names.get(place)).unwrap_or(name));
        let is_named = match tree {
            DeparseTree::Word(word) => {
                word.strip_suffix(&name).is_some_and(|before| before.is_empty() || before.ends_with('.'))
            }
            _ => !output.is_visible && name == "\"?column?\"",
        };
        let label = if is_named { String::new() } else { format!(" AS {name}") };
        out.push_item(place, LayoutBuilder(vec![LayoutPart::Expr(tree.clone()), LayoutPart::Text(label)]));
    }
}

/// `(a, b)`; nothing for no names.
pub(super) fn column_list(names: &[String]) -> String {
    let names: Vec<String> = names.iter().map(|name| quote_ident(name)).collect();
    if names.is_empty() { String::new() } else { format!("({})", names.join(", ")) }
}
