//! Conditions on the rows of a table that may have subqueries, as policies do. One is kept as the query
//! `SELECT 1 FROM table WHERE condition`, and bound like that of a view.

use super::super::Binder;
use super::super::scope::{QueryLevel, Scope, ScopeColumn, ScopeTable};
use super::super::stored::NameResolution;
use super::{view_for_rights_check, with_parsed_query};
use crate::binder::deparse::view as text;
use crate::catalog::stored::{NameRef, NameTarget};
use crate::catalog::{CatalogView, Column, SearchPath, StoredSql, Table, TableId, View, quote_ident};
use crate::parser::TokenOutline;
use crate::plan::Expr;
use crate::plan::logical::{Col, ColId};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, SetExpr};
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// A stored condition with the current names, as a session with this search path would write it.
pub fn condition_text(catalog: &CatalogView, path: &SearchPath, table: &Table, kept: &StoredSql) -> Option<String> {
    // The table cannot get an alias, as a relation in a view does when it is renamed.
    let own = |place: &NameRef| {
        let id = match place.name {
            NameTarget::Field(0, id) => id,
            NameTarget::OwnRow => return Some((place.bytes.clone(), quote_ident(&table.name))),
            _ => return None,
        };
        Some((place.bytes.clone(), format!("{}.{}", quote_ident(&table.name), quote_ident(&table.column(id)?.name))))
    };
    let kept = kept.edited(kept.name_refs().iter().filter_map(own));
    let mut places = kept.name_refs().to_vec();
    if let Some(NameRef { name: NameTarget::Source(source), .. }) = places.first_mut() {
        source.alias.clone_from(&table.name);
        source.columns = table.visible_columns().map(|(_, column)| (column.id, column.name.clone())).collect();
    }
    let column = Column::new("?column?", Type::Int4);
    let (query, names) = (StoredSql::new(kept.original_text().to_owned(), places), vec![column.name.clone()]);
    let view = Some(Arc::new(View { query, names, ..View::default() }));
    let sql = text::text_with_current_names(catalog, path, &Table { view, columns: vec![column], ..Table::default() })?;
    let outline = TokenOutline::of(&sql);
    let at = (0..outline.pieces.len()).find(|at| outline.is_word_at(*at, "("))?;
    Some(sql[outline.pieces[at].bytes.start..].to_owned())
}

impl Binder<'_> {
    /// A condition in parentheses as the catalog keeps it.
    pub(in crate::binder) fn store_policy_condition(&mut self, table: &Table, condition: &str) -> Result<StoredSql> {
        let schema = quote_ident(self.context.catalog.schema_name(table.schema).unwrap_or_default());
        let outer = self.needs.take();
        self.views.only_defines = true;
        let kept = self.store_query(&format!("SELECT 1 FROM {schema}.{} WHERE {condition}", quote_ident(&table.name)));
        let mut inner = self.needs.replace(outer);
        inner.remove_row_privileges();
        self.needs.borrow_mut().add_all(&inner, false);
        if !self.parameters.is_empty() {
            return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
        }
        kept
    }

    /// Binds a kept condition over the columns of its table, which need no rights. `finish` runs with the stack that it takes.
    pub(in crate::binder) fn bind_policy_condition(
        &mut self,
        table: &Table,
        columns: &[Col],
        kept: &StoredSql,
        finish: &mut dyn FnMut(&mut Self, &mut Expr) -> Result<()>,
    ) -> Result<Expr> {
        quorate_types::interrupt::spend(kept.original_text().len())?;
        let source = kept.sources().next().ok_or_else(|| Error::internal("a condition has lost its table"))?;
        let named = source.columns.iter().filter_map(|(id, name)| {
            Some(ScopeColumn {
                name: name.clone(),
                col: columns.get(table.column_position(*id)?)?.clone(),
                hidden: false,
            })
        });
        let mut own = Scope::of_table(ScopeTable {
            schema: source.schema.clone(),
            alias: source.alias.clone(),
            columns: named.collect(),
            row_type: None,
        });
        if let Some(relation) = self.context.catalog.relation(table.id.0) {
            let shown = table.visible_columns().filter_map(|(place, _)| columns.get(place).cloned());
            self.add_whole_row(&mut own.tables[0], &relation, shown);
        }
        let facts: Vec<_> = columns.iter().filter_map(|col| self.facts.remove_entry(&col.id)).collect();
        let outer_room = self.views.room;
        let bound = with_parsed_query(kept.original_text(), |tree, room| {
            self.reserve_stack(room)?;
            let mut bound =
                self.bind_in_isolation(NameResolution::of(kept), |binder| binder.bind_where_of_query(tree, own))?;
            finish(self, &mut bound).map(|()| bound)
        });
        self.views.room = outer_room;
        self.facts.extend(facts);
        bound
    }

    fn bind_where_of_query(&mut self, tree: &ast::Query, table: Scope) -> Result<Expr> {
        let selection = if let SetExpr::Select(select) = &*tree.body { select.selection.as_ref() } else { None };
        let selection = selection.ok_or_else(|| Error::internal("a kept query has lost its condition"))?;
        self.levels.push(QueryLevel::with_scope("policy expressions", table));
        let bound = self.expr(selection)?;
        self.coerce_to_boolean(bound, "POLICY", Span::empty())
    }

    /// For a column that the query of a view makes, the view whose owner reads it: `Some(None)` if the current role does.
    pub(in crate::binder) fn view_reading_column(&self, column: ColId) -> Option<Option<TableId>> {
        let copy = self.views.copies.iter().find(|(copy, _)| copy.contains(&column));
        let column = copy.map_or(column, |(_, shift)| column - shift);
        let mut around = self.views.expanded.iter().filter(|it| it.made.contains(&column)).map(|it| &*it.view);
        let innermost = around.next()?;
        // A materialized view is filled as its owner.
        Some(
            view_for_rights_check(innermost)
                .or_else(|| around.find(|view| view.non_materialized_view().is_none()).map(|view| view.id)),
        )
    }

    /// The view whose owner changes the table of a statement; `None` if the current role does.
    pub(in crate::binder) fn view_writing_table(&self, table: &Table) -> Option<TableId> {
        self.target_view_of(table).and_then(|written| self.view_reading_column(written.first_column()?)?)
    }
}
