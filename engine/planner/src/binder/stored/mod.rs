//! SQL that the catalog stores ([`StoredSql`]): how an expression is stored, and how any text is bound again.
//!
//! `notes.rs` collects the name references of a new text. `resolve.rs` records them for existing definitions.
//! `additions.rs` has the rules for built-in names that earlier releases lacked.
//!
//! A text is bound in isolation ([`Binder::bind_in_isolation`]): it sees no name of the statement that uses it.
//!
//! In a stored text, a few forms keep the meaning that they had in earlier releases, since indexes, checks and older
//! nodes rely on it. A new text ([`Binder::is_new_text`]) is therefore stored in another form, which earlier releases
//! read the same way, except for the last one. A body in a string always counts as a new text, since its age is
//! unknown.
//!
//! ```text
//!  written                          kept                                   what the written form means in a stored text
//!  e = ANY (ARRAY['a'])             e = ANY (ARRAY['a'::text])             the strings have the type of e
//!  e OPERATOR(pg_catalog.=) 'a'     e::text OPERATOR(pg_catalog.=) 'a'     the schema is ignored
//!  f(g) FROM unnest(a) g(n)         f(g.n) FROM unnest(a) g(n)             g is a row
//!  f(g) FROM one_row_output() g     f(COALESCE(g.*)) FROM ...              g is the first field
//!  'a' LIKE e                       'a'::citext LIKE e                     case matters
//!  c LIKE ANY (a)                   c::bpchar::bpchar LIKE ANY (a)         a char(n) loses its padding
//! ```
//!
//! Invariant: while a stored text is bound, no name is looked for on the search path.

mod additions;
pub(super) mod notes;
pub(super) mod resolve;

use super::Binder;
use super::ddl::table::constraint::parse_expr;
use crate::catalog::stored::{NameRef, NameTarget};
use crate::catalog::{Column, SearchPath, StoredSql, Table};
use crate::parser::{ExpressionTexts, byte_range_of};
use crate::plan::Expr;
use quorate_types::Type;
use quorate_types::error::{Error, Result};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::rc::Rc;

/// How names are resolved.
#[derive(Clone, Debug, Default)]
pub(super) enum NameResolution {
    /// By the search path, for the text of a statement.
    #[default]
    Path,
    /// By the name references of a stored text. A function or type without one is built in.
    Stored(Rc<[NameRef]>),
}

impl NameResolution {
    pub(super) fn of(stored: &StoredSql) -> NameResolution {
        NameResolution::Stored(stored.name_refs().into())
    }

    /// The name reference that begins where `span` does.
    pub(super) fn name_ref_at(&self, span: Span) -> Option<&NameRef> {
        let NameResolution::Stored(places) = self else { return None };
        let start = byte_range_of(span)?.start;
        places.get(places.binary_search_by_key(&start, |place| place.bytes.start).ok()?)
    }
}

/// Binds the tree of an expression as it is bound when it is used.
pub(super) type ExprBindFn<'f, 'a> = &'f dyn Fn(&mut Binder<'a>, &ast::Expr) -> Result<Expr>;

impl<'a> Binder<'a> {
    /// Whether a stored text is being bound.
    pub(super) fn is_binding_stored_sql(&self) -> bool {
        matches!(self.names, NameResolution::Stored(_))
    }

    /// Whether the forms in the table above have PostgreSQL's meanings, and not those of a stored text.
    pub(super) fn is_new_text(&self) -> bool {
        !self.is_binding_stored_sql() && !self.reads_as_stored
    }

    /// The name reference of the current stored text that begins where `span` does.
    pub(super) fn name_ref_at(&self, span: Span) -> Option<&NameRef> {
        self.names.name_ref_at(span)
    }

    /// The meaning that was stored for the name at `span`.
    pub(super) fn stored_target_at(&self, span: Span) -> Option<&NameTarget> {
        self.name_ref_at(span).map(|place| &place.name)
    }

    /// Whether a stored text means a user's type at `span`, even if a built-in one has taken that name since.
    pub(super) fn has_stored_user_type(&self, span: Span) -> bool {
        matches!(self.stored_target_at(span), Some(NameTarget::Type(_)))
    }

    /// The current name of the attribute or column that a stored text means at `span`.
    pub(super) fn stored_attribute_at(&self, span: Span) -> Option<&'a str> {
        let NameTarget::Attribute(holder, id) = self.stored_target_at(span)? else { return None };
        self.context.catalog.attribute_name(*holder, *id)
    }

    /// The current name of the attribute or column that an identifier means, in a stored or a new text.
    pub(super) fn attribute_named(&self, name: &ast::Ident) -> String {
        self.stored_attribute_at(name.span).map_or_else(|| super::scope::ident(name), str::to_owned)
    }

    /// The type that a name in a stored text means. Version 4 recorded no reference for some names: those mean the
    /// oldest type of that name.
    pub(super) fn stored_type(&self, name: &str, span: Span) -> Option<Type> {
        let catalog = self.context.catalog;
        if let Some(NameTarget::Type(oid) | NameTarget::Cast(oid)) = self.stored_target_at(span)
            && let Some(ty) = catalog.type_by_oid(*oid, -1)
        {
            return Some(ty);
        }
        self.extension_type(name).or_else(|| {
            let named = catalog.user_types(self.context.path.database).filter(|known| known.name == name);
            named.min_by_key(|known| known.id).map(|known| known.ty.clone())
        })
    }

    /// The search path for a stored name that has no reference, or whose object is gone, as after UNDROP TABLE. It does
    /// not depend on the session.
    pub(super) fn fallback_search_path(&self) -> SearchPath {
        SearchPath::new(self.context.path.database, vec!["public".to_owned()])
    }

    /// Runs `bind` with these names, with no column or WITH query of the statement in scope, and without taking notes.
    pub(super) fn bind_in_isolation<T>(
        &mut self,
        names: NameResolution,
        bind: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let (levels, ctes) = (std::mem::take(&mut self.levels), std::mem::take(&mut self.ctes));
        let (notes, seen) = (self.notes.take(), self.seen.len());
        let (variables, names) = (self.variables.take(), std::mem::replace(&mut self.names, names));
        let bound = bind(self);
        (self.levels, self.ctes, self.variables, self.names) = (levels, ctes, variables, names);
        self.notes.replace(notes);
        self.seen.truncate(seen);
        // An error's position is in the stored text, and would point at the wrong part of the statement.
        bound.map_err(Error::without_span)
    }

    /// An expression of the statement as the catalog keeps it.
    pub(super) fn make_stored_sql(&mut self, tree: &ast::Expr, bind: ExprBindFn<'_, 'a>) -> Result<StoredSql> {
        let texts = match self.expression_texts.take() {
            Some(texts) => texts,
            None => ExpressionTexts::of(self.context.sql, self.statement_bytes.clone())?,
        };
        let text = self.expression_texts.insert(texts).text(tree)?;
        self.resolved_expr(text, NameResolution::Path, bind)
    }

    /// The text of an expression with the meanings that its names have.
    pub(super) fn resolved_expr(
        &mut self,
        text: &str,
        names: NameResolution,
        bind: ExprBindFn<'_, 'a>,
    ) -> Result<StoredSql> {
        let tree = crate::parser::parse_expr(text).map_err(Error::without_span)?;
        let is_new = matches!(names, NameResolution::Path);
        let notes = self.collect_notes(names, &mut |binder| bind(binder, &tree).map(drop))?;
        let edits = notes.name_spelling_edits(&crate::parser::TokenOutline::of(text));
        if is_new && !edits.is_empty() {
            let spelled = StoredSql::bare(text).edited(edits);
            return self.resolved_expr(spelled.original_text(), NameResolution::Path, bind);
        }
        Ok(self.build_stored_expr(text, &notes))
    }

    /// Binds an expression over a row of `table`, or over no columns. Returns its stored form, and its bound form with
    /// column positions as slots.
    pub(super) fn store_expr(
        &mut self,
        table: Option<&Table>,
        tree: &ast::Expr,
        clause: &'static str,
    ) -> Result<(StoredSql, Expr)> {
        let bound = self.bind_over_row(table, tree, clause)?;
        Ok((self.make_stored_sql(tree, &|binder, tree| binder.bind_over_row(table, tree, clause))?, bound))
    }

    /// Like [`Binder::store_expr`], for a condition; `clause` names it in errors, such as `CHECK`.
    pub(super) fn store_condition(
        &mut self,
        table: &Table,
        tree: &ast::Expr,
        clause: &'static str,
    ) -> Result<(StoredSql, Expr)> {
        let bind = |binder: &mut Binder<'a>, tree: &ast::Expr| {
            let place = if clause == "CHECK" { "check constraints" } else { clause };
            let bound = binder.row_expr(table, tree, place)?;
            binder.coerce_to_boolean(bound, if clause == "CHECK" { clause } else { "WHERE" }, tree.span())
        };
        let bound = bind(self, tree)?;
        Ok((self.make_stored_sql(tree, &bind)?, bound))
    }

    /// The value that an expression gives to a column: its default, or over a row of `table` its generated value.
    pub(super) fn bind_column_value_expr(
        &mut self,
        table: Option<&Table>,
        column: &Column,
        tree: &ast::Expr,
    ) -> Result<Expr> {
        let clause = if table.is_some() { "column generation expressions" } else { "DEFAULT expressions" };
        let value = self.bind_over_row(table, tree, clause)?;
        self.coerce_for_named_column(value, &column.ty, Some(&column.name), Span::empty())
    }

    /// Runs `bind` on the tree of a catalog expression. `table` is the table that stores it.
    pub(super) fn bind_stored_with(
        &mut self,
        table: Option<&Table>,
        stored: &StoredSql,
        bind: impl FnOnce(&mut Self, &ast::Expr) -> Result<Expr>,
    ) -> Result<Expr> {
        let text = stored.with_current_names(self.context.catalog, table);
        let tree = parse_expr(text.original_text())?;
        self.bind_in_isolation(NameResolution::of(&text), |binder| {
            binder.bind_with_execute_check(|binder| bind(binder, &tree))
        })
    }

    /// Binds a catalog expression, with the positions of the columns of `table` as slots.
    pub(super) fn stored_expr(&mut self, table: Option<&Table>, stored: &StoredSql) -> Result<Expr> {
        let mut bound = self.bind_stored_with(table, stored, |binder, tree| {
            binder.bind_over_row(table, tree, "expressions of the catalog")
        })?;
        table.map_or(Ok(()), |table| self.inline_virtual(table, 0, &mut bound)).map(|()| bound)
    }

    /// Like [`Binder::stored_expr`], for a condition.
    pub(super) fn stored_condition(&mut self, table: &Table, stored: &StoredSql) -> Result<Expr> {
        let bound = self.stored_expr(Some(table), stored)?;
        self.coerce_to_boolean(bound, "CHECK", Span::empty())
    }

    /// An expression over a row of `table`, or over no columns. It needs no rights: it is the owner's.
    pub(super) fn bind_over_row(
        &mut self,
        table: Option<&Table>,
        tree: &ast::Expr,
        clause: &'static str,
    ) -> Result<Expr> {
        if let Some(table) = table {
            return self.row_expr(table, tree, clause);
        }
        let of_catalog = std::mem::replace(&mut self.of_catalog, true);
        let bound = self.expr_without_columns(tree, clause);
        self.of_catalog = of_catalog;
        bound
    }
}
