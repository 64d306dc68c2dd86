//! SQL for the catalog to keep ([`Stored`]): how its names are noted when it is written, and how it is bound again.
//!
//! A text is bound in isolation ([`Binder::apart`]): it sees no name of the statement that uses it.

use super::Binder;
use super::constraint::parse_expr;
use crate::catalog::definition::{depends_on_session, strings};
use crate::catalog::stored::{Name, Place, Source};
use crate::catalog::{ColumnId, Stored, Table};
use crate::parser::Places;
use crate::plan::Expr;
use crate::plan::logical::ColId;
use quorate_types::Type;
use quorate_types::error::Result;
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;

/// The names and constants that were met while a text was bound.
#[derive(Debug, Default)]
pub(super) struct Notes {
    /// Columns, and where they were named.
    pub(super) columns: Vec<(ColId, Span)>,
    /// Those of them that are named as columns of a relation in FROM, not of a subquery.
    pub(super) fields: Vec<(ColId, Span)>,
    /// The columns that subqueries in FROM have passed on.
    pub(super) derived: BTreeSet<ColId>,
    /// The columns that are read, by name or otherwise.
    pub(super) read: BTreeSet<ColId>,
    /// The columns that are shown because their table's primary key is grouped by.
    pub(super) by_key: BTreeSet<ColId>,
    /// Relations in FROM: where they are named, and the ids of their columns.
    pub(super) sources: Vec<(Span, Source, Vec<(ColId, ColumnId)>)>,
    /// Names and stars, spelled out with their relations.
    pub(super) spelled: Vec<(Span, String)>,
    /// Types that users made, and where they were named.
    types: Vec<(u32, Span)>,
    /// The same of functions.
    routines: Vec<(u32, Span)>,
    /// Strings that were read as a type whose input depends on the session.
    constants: Vec<(String, Type)>,
    /// Strings that were read as labels of an enum, each with its meaning.
    labels: Vec<(String, Name)>,
    /// The places of those strings.
    label_places: Vec<Place>,
}

impl Notes {
    /// The places of the types, functions and labels in the text that was bound.
    pub(super) fn type_places(&self, text: &str) -> impl Iterator<Item = Place> {
        let places = Places::new(text);
        let types = self.types.iter().map(|(oid, span)| (Name::Type(*oid), span));
        types
            .chain(self.routines.iter().map(|(id, span)| (Name::Routine(*id), span)))
            .filter_map(move |(name, span)| {
                let (start, end) = places.span(*span)?;
                Some(Place { bytes: start..end, name })
            })
            .chain(self.label_places.iter().cloned())
    }
}

/// Binds a text as it will be bound when it is used.
pub(super) type Bind<'f, 'a, T> = &'f mut dyn FnMut(&mut Binder<'a>, &str) -> Result<T>;

impl<'a> Binder<'a> {
    /// Notes that a type that a user made is named at `span`.
    pub(super) fn note_type(&self, span: Span, oid: u32) {
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            notes.types.push((oid, span));
        }
    }

    /// The same of a function.
    pub(super) fn note_routine(&self, span: Span, id: u32) {
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            notes.routines.push((id, span));
        }
    }

    /// Notes that a string is read as a value of a type.
    pub(super) fn note_constant(&self, text: &str, ty: &Type) {
        if let Some(notes) = self.notes.borrow_mut().as_mut().filter(|_| depends_on_session(ty)) {
            notes.constants.push((text.to_owned(), ty.clone()));
        }
    }

    /// Notes that a string is read as `value`, if that is of an enum or an array of one.
    pub(super) fn note_labels(&self, text: &str, value: &quorate_types::Value, ty: &Type) {
        if let Some(notes) = self.notes.borrow_mut().as_mut().filter(|_| ty.element().unwrap_or(ty).labels().is_some())
        {
            let mut row = Vec::new();
            quorate_types::row::encode_row([(0, value)], &mut row);
            notes.labels.push((text.to_owned(), Name::Labels(ty.oid(), row)));
        }
    }

    /// The places of the labels in a text, so that they follow ALTER TYPE ... RENAME VALUE.
    fn label_places<T>(&mut self, text: &str, labels: &[(String, Name)], bind: Bind<'_, 'a, T>) -> Vec<Place> {
        let (all, mut places) = (if labels.is_empty() { Vec::new() } else { strings(text) }, Vec::new());
        for (bytes, string) in &all {
            let mut meanings = labels.iter().filter(|(label, _)| label == string).map(|(_, name)| name);
            let Some(first) = meanings.clone().next() else { continue };
            let meaning = if all.iter().filter(|(_, other)| other == string).count() == 1 {
                Some(first)
            } else {
                // The same string may stand elsewhere as a text, or as a label of another enum: a wrong label here tells which.
                let probe = format!("{}'{{\u{1}}}'{}", &text[..bytes.start], &text[bytes.end..]);
                let ctes = self.cte_queries.len();
                let error = self.apart(|binder| bind(binder, &probe)).err();
                self.cte_queries.truncate(ctes);
                error.and_then(|error| meanings.find(|name| self.is_blamed(name, error.message())))
            };
            places.extend(meaning.map(|name| Place { bytes: bytes.clone(), name: name.clone() }));
        }
        places
    }

    /// Whether a message refuses a value for the enum of these labels.
    fn is_blamed(&self, labels: &Name, message: &str) -> bool {
        let Name::Labels(oid, _) = labels else { return false };
        let ty = self.context.catalog.type_by_oid(*oid, -1);
        ty.is_some_and(|ty| message.contains(&format!("enum {}:", ty.element().unwrap_or(&ty).base())))
    }

    /// Runs `bind` with no column and no WITH query of the statement in sight, and notes nothing of it.
    pub(super) fn apart<T>(&mut self, bind: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let (levels, ctes) = (std::mem::take(&mut self.levels), std::mem::take(&mut self.ctes));
        let (notes, seen) = (self.notes.take(), self.seen.len());
        let variables = self.variables.take();
        let bound = bind(self);
        (self.levels, self.ctes, self.variables) = (levels, ctes, variables);
        self.notes.replace(notes);
        self.seen.truncate(seen);
        bound
    }

    /// Binds a text and tells the names in it.
    pub(super) fn noted<T>(&mut self, text: &str, bind: Bind<'_, 'a, T>) -> Result<(T, Notes)> {
        self.apart(|binder| {
            let (first, ctes) = (binder.seen.len(), binder.cte_queries.len());
            binder.notes.replace(Some(Notes::default()));
            let bound = bind(binder, text);
            binder.cte_queries.truncate(ctes);
            let bound = bound?;
            let notes = binder.notes.take().unwrap_or_default();
            let label_places = binder.label_places(text, &notes.labels, bind);
            Ok((bound, Notes { columns: binder.seen.split_off(first), label_places, ..notes }))
        })
    }

    /// The text with a type behind each string whose meaning depends on the session: `nextval('numbers'::regclass)`. The
    /// executor finds these and fixes them ([`Stored::settled`]).
    pub(super) fn with_types<T>(&mut self, text: String, bind: Bind<'_, 'a, T>) -> Result<String> {
        let wanted = self.noted(&text, bind)?.1.constants;
        let mut typed = text;
        for (bytes, value) in strings(&typed).into_iter().rev() {
            for (_, ty) in wanted.iter().filter(|(constant, _)| *constant == value) {
                let cast = format!("::{ty}");
                if typed[bytes.end..].get(..cast.len()).is_some_and(|next| next.eq_ignore_ascii_case(&cast)) {
                    break;
                }
                let mut candidate = typed.clone();
                candidate.insert_str(bytes.end, &cast);
                // The same string may stand elsewhere as another type. Then the cast makes one constant more.
                let count = |constants: &[(String, Type)]| {
                    constants.iter().filter(|(constant, other)| *constant == value && other == ty).count()
                };
                if self.noted(&candidate, bind).is_ok_and(|(_, notes)| count(&notes.constants) <= count(&wanted)) {
                    typed = candidate;
                    break;
                }
            }
        }
        Ok(typed)
    }

    /// An expression as the catalog keeps it; `bind` gives its text the meaning that it has when it is used.
    pub(super) fn store(&mut self, tree: &ast::Expr, bind: Bind<'_, 'a, Expr>) -> Result<Stored> {
        let text = self.with_types(tree.to_string(), bind)?;
        let (_, notes) = self.noted(&text, bind)?;
        let of_text = Places::new(&text);
        let columns = notes.columns.iter().filter_map(|(col, span)| {
            let ((_, column), (start, end)) = (self.facts.get(col)?.origin?, of_text.span(*span)?);
            Some(Place { bytes: start..end, name: Name::Column(column) })
        });
        let places = columns.chain(notes.type_places(&text)).collect();
        Ok(Stored::new(text, places))
    }

    /// An expression over a row of `table`, or over no columns: for the catalog, and bound with places as slots.
    pub(super) fn store_expr(
        &mut self,
        table: Option<&Table>,
        tree: &ast::Expr,
        clause: &'static str,
    ) -> Result<(Stored, Expr)> {
        let bound = self.over(table, tree, clause)?;
        let stored = self.store(tree, &mut |binder, text| binder.over(table, &parse_expr(text)?, clause))?;
        Ok((stored, bound))
    }

    /// The same of a condition; `clause` names it in errors, such as `CHECK`.
    pub(super) fn store_condition(
        &mut self,
        table: &Table,
        tree: &ast::Expr,
        clause: &'static str,
    ) -> Result<(Stored, Expr)> {
        let bind = |binder: &mut Binder<'a>, tree: &ast::Expr| {
            let place = if clause == "CHECK" { "check constraints" } else { clause };
            let bound = binder.row_expr(table, tree, place)?;
            binder.condition(bound, if clause == "CHECK" { clause } else { "WHERE" }, tree.span())
        };
        let bound = bind(self, tree)?;
        Ok((self.store(tree, &mut |binder, text| bind(binder, &parse_expr(text)?))?, bound))
    }

    /// Binds an expression of the catalog, with the places of the columns of `table` as slots.
    pub(super) fn stored_expr(&mut self, table: Option<&Table>, stored: &Stored) -> Result<Expr> {
        let tree = parse_expr(&stored.sql(self.context.catalog, table))?;
        self.apart(|binder| binder.over(table, &tree, "expressions of the catalog"))
    }

    /// The same of a condition.
    pub(super) fn stored_condition(&mut self, table: &Table, stored: &Stored) -> Result<Expr> {
        let bound = self.stored_expr(Some(table), stored)?;
        self.condition(bound, "CHECK", Span::empty())
    }

    /// An expression over a row of `table`, or over no columns. It needs no rights: it is the owner's.
    pub(super) fn over(&mut self, table: Option<&Table>, tree: &ast::Expr, clause: &'static str) -> Result<Expr> {
        if let Some(table) = table {
            return self.row_expr(table, tree, clause);
        }
        let of_catalog = std::mem::replace(&mut self.of_catalog, true);
        let bound = self.expr_without_columns(tree, clause);
        self.of_catalog = of_catalog;
        bound
    }
}
