//! Queries in the form of `pg_get_viewdef`, so that a dump is unchanged by a round trip through PostgreSQL.
//!
//! Each SELECT binds its FROM again, so that `tree` learns the types of its expressions. A clause that has no form here is an
//! error, and the caller shows the text as it was written.

use super::layout::{LayoutBuilder, LayoutPart};
use super::tree::DeparseTree;
use super::{print, without_form};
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
struct Item {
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
        let part = self.shown_query(query, OutputColumns { names: Some(names), ..OutputColumns::VISIBLE })?;
        Ok(print::write(&LayoutBuilder(vec![part]).into_tree(false), pretty))
    }

    pub(super) fn shown_query(&mut self, query: &ast::Query, output: OutputColumns<'_>) -> Result<LayoutPart> {
        let (clauses, visible, mut out) = (self.query_clauses(query)?, self.ctes.len(), LayoutBuilder::default());
        if !clauses.locks.is_empty() || clauses.with_ties {
            return Err(without_form());
        }
        let (bound, names) = self.subquery(query)?;
        let types: Vec<Type> = bound.columns.into_iter().map(|col| col.ty).collect();
        if let Some(with) = clauses.with {
            self.shown_with(with, clauses.body, &mut out)?;
        }
        match clauses.body {
            SetExpr::Select(select) => {
                self.shown_select(&self.select_clauses(select)?, &clauses.order_by, output, &mut out)?
            }
            body => {
                self.shown_set(body, OutputColumns { types: output.types.or(Some(&types)), ..output }, &mut out)?;
                self.shown_order(&clauses.order_by, &mut out, |binder, key| {
                    let place = binder.place_of_key(key, names.iter())?.ok_or_else(without_form)?;
                    Ok(DeparseTree::Word((place + 1).to_string()))
                })?;
            }
        }
        self.shown_limit(&clauses, &mut out)?;
        self.ctes.truncate(visible);
        Ok(LayoutPart::Nested(out.0))
    }

    fn shown_with(&mut self, with: &ast::With, body: &SetExpr, out: &mut LayoutBuilder) -> Result<()> {
        let first = self.ctes.len();
        self.with(with)?;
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
            out.separate(place, ", ");
            out.text(format!("{}{} AS ", quote_ident(&alias.name), column_list(&alias.columns)));
            out.text(cte.materialized.map_or("(".to_owned(), |materialized| format!("{materialized} (")));
            out.push(LayoutPart::Line(0));
            let later =
                if with.recursive { Vec::new() } else { self.ctes.split_off((first + place).min(self.ctes.len())) };
            out.push(self.shown_query(&cte.query, OutputColumns::VISIBLE)?);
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
    fn shown_set(&mut self, body: &SetExpr, output: OutputColumns<'_>, out: &mut LayoutBuilder) -> Result<()> {
        match self.without_parentheses(body)? {
            SetExpr::Select(select) => {
                let mut inner = LayoutBuilder::default();
                self.shown_select(&self.select_clauses(select)?, &[], output, &mut inner)?;
                out.push(LayoutPart::Nested(inner.0));
            }
            SetExpr::Query(query) => {
                out.text("(");
                out.push(self.shown_query(query, output)?);
                out.text(")");
            }
            SetExpr::Values(values) => self.shown_values(values, output, out)?,
            SetExpr::SetOperation { left, op, set_quantifier, right } => {
                let own = (*op, *set_quantifier == ast::SetQuantifier::All);
                if self.operation_of(left)?.is_some_and(|other| other != own) {
                    out.text("(");
                    self.shown_side(left, output, out)?;
                    out.text(") ");
                } else {
                    self.shown_set(left, output, out)?;
                    out.push(LayoutPart::Line(0));
                }
                out.text(format!("{op} {}", if own.1 { "ALL " } else { "" }));
                let output = OutputColumns { is_visible: false, ..output };
                if self.operation_of(right)?.is_some() {
                    out.text("(");
                    self.shown_side(right, output, out)?;
                    out.text(")");
                } else {
                    out.push(LayoutPart::Line(0));
                    self.shown_set(right, output, out)?;
                }
            }
            _ => return Err(without_form()),
        }
        Ok(())
    }

    /// A set operation inside the parentheses of another.
    fn shown_side(&mut self, side: &SetExpr, output: OutputColumns<'_>, out: &mut LayoutBuilder) -> Result<()> {
        out.indent();
        out.push(LayoutPart::Line(0));
        self.shown_set(side, output, out)?;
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

    fn shown_values(&mut self, values: &ast::Values, output: OutputColumns<'_>, out: &mut LayoutBuilder) -> Result<()> {
        self.in_shown_level(QueryLevel::new("VALUES"), Vec::new(), |binder| {
            out.text(" VALUES ");
            for (place, row) in values.rows.iter().enumerate() {
                out.separate(place, ", ");
                out.text("(");
                for (place, value) in row.content.iter().enumerate() {
                    out.separate(place, ",");
                    out.push(LayoutPart::Expr(binder.shown_output(value, output, place)?));
                }
                out.text(")");
            }
            Ok(())
        })
    }

    /// The value of a column of a query. A literal takes its type from the context.
    fn shown_output(&mut self, expr: &ast::Expr, output: OutputColumns<'_>, place: usize) -> Result<DeparseTree> {
        let shown = self.shown(expr)?;
        let ty = output.types.and_then(|types| types.get(place)).filter(|_| shown.1 == Type::Unknown);
        Ok(self.as_type(shown, ty.unwrap_or(&Type::Unknown)))
    }

    /// Runs `show` in a query level that takes all kinds of calls; `aliases` are its relations, and the names to show them by.
    fn in_shown_level(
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

    fn shown_select(
        &mut self,
        select: &SelectClauses<'_>,
        order_by: &[SortBy<'_>],
        output: OutputColumns<'_>,
        out: &mut LayoutBuilder,
    ) -> Result<()> {
        if !select.windows.is_empty() {
            return Err(without_form());
        }
        let (_, scope) = self.bind_from(select.from)?;
        let aliases = self.unique_names(&scope)?;
        self.in_shown_level(QueryLevel::with_scope("SELECT", scope), aliases, |binder| {
            let items =
                select.projection.iter().enumerate().map(|(place, item)| binder.shown_item(item, output, place));
            let items = items.collect::<Result<Vec<Item>>>()?;
            out.indent();
            out.text(" SELECT");
            match select.distinct {
                Some(ast::Distinct::Distinct) => out.text(" DISTINCT"),
                Some(ast::Distinct::On(keys)) => {
                    out.text(" DISTINCT ON (");
                    binder.shown_keys(keys, &items, false, out)?;
                    out.text(")");
                }
                Some(ast::Distinct::All) | None => {}
            }
            select_list(&items, output, out);
            binder.shown_from(select.from, out)?;
            if let Some(condition) = select.selection {
                out.clause(" WHERE ", 1);
                out.push(LayoutPart::Expr(binder.shown_condition(condition)?));
            }
            if !select.group_by.is_empty() {
                out.clause(" GROUP BY ", 1);
                binder.shown_keys(select.group_by, &items, true, out)?;
            }
            if let Some(condition) = select.having {
                out.clause(" HAVING ", 0);
                out.push(LayoutPart::Expr(binder.shown_condition(condition)?));
            }
            binder.shown_order(order_by, out, |binder, key| binder.shown_key(key, &items, false))
        })
    }

    fn shown_item(&mut self, item: &SelectItem, output: OutputColumns<'_>, place: usize) -> Result<Item> {
        let (expr, name) = match item {
            SelectItem::UnnamedExpr(expr) => (expr, name_of(expr).unwrap_or_else(|| "?column?".to_owned())),
            SelectItem::ExprWithAlias { expr, alias } => (expr, ident(alias)),
            _ => return Err(without_form()),
        };
        Ok(Item { tree: self.shown_output(expr, output, place)?, name })
    }

    /// The item that a key names by its position or its name.
    fn place_of_key<'n>(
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
    fn shown_key(&mut self, key: &ast::Expr, items: &[Item], groups: bool) -> Result<DeparseTree> {
        let is_input =
            |name: &ast::Ident| self.levels.last().is_some_and(|level| level.scope.names_column(&ident(name)));
        let place = match key {
            // In GROUP BY, parentheses make a grouping set rather than a row.
            ast::Expr::Tuple(_) if groups => return Err(without_form()),
            ast::Expr::Identifier(name) if groups && is_input(name) => None,
            _ => self.place_of_key(key, items.iter().map(|item| &item.name))?,
        };
        let Some(place) = place else { return self.shown_output(key, OutputColumns::default(), 0) };
        Ok(match &items[place].tree {
            // These would be read as a position, or as the name of another item.
            DeparseTree::Constant { .. } => DeparseTree::Word((place + 1).to_string()),
            DeparseTree::Word(word) if !word.contains('.') && *word != quote_ident(&items[place].name) => {
                DeparseTree::Word((place + 1).to_string())
            }
            tree => tree.clone(),
        })
    }

    fn shown_keys(&mut self, keys: &[ast::Expr], items: &[Item], groups: bool, out: &mut LayoutBuilder) -> Result<()> {
        for (place, key) in keys.iter().enumerate() {
            out.separate(place, ", ");
            out.push(LayoutPart::Key(self.shown_key(key, items, groups)?));
        }
        Ok(())
    }

    fn shown_order(
        &mut self,
        keys: &[SortBy<'_>],
        out: &mut LayoutBuilder,
        show: impl FnMut(&mut Self, &ast::Expr) -> Result<DeparseTree>,
    ) -> Result<()> {
        if !keys.is_empty() {
            out.clause(" ORDER BY ", 1);
        }
        self.shown_sorting(keys, out, show)
    }

    /// Keys with their directions.
    pub(super) fn shown_sorting(
        &mut self,
        keys: &[SortBy<'_>],
        out: &mut LayoutBuilder,
        mut show: impl FnMut(&mut Self, &ast::Expr) -> Result<DeparseTree>,
    ) -> Result<()> {
        for (place, SortBy { expr, descending, nulls_first }) in keys.iter().enumerate() {
            out.separate(place, ", ");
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

    fn shown_limit(&mut self, clauses: &QueryClauses<'_>, out: &mut LayoutBuilder) -> Result<()> {
        if let Some(offset) = clauses.offset {
            out.clause(" OFFSET ", 0);
            out.push(LayoutPart::Expr(self.shown_loose(offset)?));
        }
        match clauses.limit {
            RowLimit::All => {}
            RowLimit::One => out.clause(" LIMIT 1", 0),
            RowLimit::Of(limit) => {
                out.clause(" LIMIT ", 0);
                out.push(LayoutPart::Expr(self.shown_loose(limit)?));
            }
        }
        Ok(())
    }
}

fn select_list(items: &[Item], output: OutputColumns<'_>, out: &mut LayoutBuilder) {
    out.text(if items.is_empty() { "" } else { " " });
    for (place, Item { tree, name }) in items.iter().enumerate() {
        let name = quote_ident(output.names.and_then(|names| names.get(place)).unwrap_or(name));
        let is_named = match tree {
            DeparseTree::Word(word) => {
                word.strip_suffix(&name).is_some_and(|before| before.is_empty() || before.ends_with('.'))
            }
            _ => !output.is_visible && name == "\"?column?\"",
        };
        let label = if is_named { String::new() } else { format!(" AS {name}") };
        out.item(place, LayoutBuilder(vec![LayoutPart::Expr(tree.clone()), LayoutPart::Text(label)]));
    }
}

/// `(a, b)`; nothing for no names.
pub(super) fn column_list(names: &[String]) -> String {
    let names: Vec<String> = names.iter().map(|name| quote_ident(name)).collect();
    if names.is_empty() { String::new() } else { format!("({})", names.join(", ")) }
}
