//! The query of a new view as the catalog keeps it.
//!
//! ```text
//!   written   SELECT * FROM t WHERE b > 'today'
//!   kept      SELECT t.a, t.b FROM t WHERE t.b > 'today'::date       with places for t, t.a and t.b
//! ```
//! With `*` spelled out and columns named with their relation, the text stays right when a table gets another column.

use super::super::Binder;
use super::super::scope::{Scope, ScopeColumn, name_span};
use super::super::stored::Notes;
use super::with_query;
use crate::catalog::stored::{Name, Place, Source};
use crate::catalog::{ColumnId, Stored, quote_ident};
use crate::parser::{Outline, Places};
use crate::plan::logical::ColId;
use quorate_types::error::Result;
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::collections::BTreeMap;
use std::ops::Range;

impl Binder<'_> {
    /// The text of a query with the meanings of its names.
    pub(super) fn keep_query(&mut self, sql: &str) -> Result<Stored> {
        let bind = &mut |binder: &mut Self, text: &str| with_query(text, |tree, _| binder.subquery(tree).map(drop));
        let typed = self.with_types(sql.to_owned(), bind)?;
        let (_, notes) = self.noted(&typed, bind)?;
        let edits = in_order(&typed, notes.spelled);
        let text = Stored::bare(typed).edited(edits).written().to_owned();
        let (_, notes) = self.noted(&text, bind)?;
        let places = places(&text, &notes);
        Ok(Stored::new(text, places))
    }

    /// Notes the relation that a name in FROM means.
    pub(in crate::binder) fn note_source(&self, name: &ast::ObjectName, relation: u32, scope: &Scope) {
        let mut notes = self.notes.borrow_mut();
        let (Some(notes), Some(table)) = (notes.as_mut(), scope.tables.first()) else { return };
        let id_of = |column: &ScopeColumn| Some(self.facts.get(&column.col.id)?.origin?.1);
        let shown = || table.columns.iter().filter(|column| !column.hidden);
        let columns = shown().filter_map(|column| Some((id_of(column)?, column.name.clone()))).collect();
        let cols = shown().filter_map(|column| Some((column.col.id, id_of(column)?))).collect();
        let (alias, schema) = (table.alias.clone(), table.schema.clone());
        notes.sources.push((
            name_span(name),
            Source { relation, alias, schema, columns, read: Vec::new(), by_key: false },
            cols,
        ));
    }

    /// Notes that a column is named at `span`.
    pub(in crate::binder) fn see(&mut self, col: ColId, name: &str, span: Span) {
        self.seen.push((col, span));
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            notes.fields.extend((!notes.derived.contains(&col)).then_some((col, span)));
            notes.spelled.extend(self.with_relation(col, name).map(|spelled| (span, spelled)));
        }
    }

    /// Notes the columns of a subquery in FROM.
    pub(in crate::binder) fn note_derived(&self, columns: &[ScopeColumn]) {
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            notes.derived.extend(columns.iter().map(|column| column.col.id));
        }
    }

    /// Notes the columns that the `*` at `span` stands for, unless one of them has no name of its own.
    pub(in crate::binder) fn see_all(&self, columns: &[ScopeColumn], span: Span) {
        let mut notes = self.notes.borrow_mut();
        let Some(notes) = notes.as_mut() else { return };
        let is_unique = |name: &str| {
            let all = self.levels.last().into_iter().flat_map(|level| &level.scope.columns);
            all.filter(|column| column.name == name && !column.hidden).count() == 1
        };
        let spell = |column: &ScopeColumn| {
            let bare = || is_unique(&column.name).then(|| quote_ident(&column.name));
            self.with_relation(column.col.id, &column.name).or_else(bare)
        };
        let spelled: Option<Vec<String>> = columns.iter().filter(|column| !column.hidden).map(spell).collect();
        let spelled = spelled.filter(|names| !names.is_empty());
        notes.spelled.extend(spelled.map(|names| (span, names.join(",\n    "))));
    }

    /// `relation.name`, if that means the column here.
    fn with_relation(&self, col: ColId, name: &str) -> Option<String> {
        let named = |column: &&ScopeColumn| column.name == name && !column.hidden;
        let mut tables = self.levels.iter().rev().flat_map(|level| &level.scope.tables);
        let table = tables.find(|table| table.columns.iter().filter(named).map(|column| column.col.id).eq([col]))?;
        let is_found = self.scope_table(None, &table.alias).is_some_and(|found| std::ptr::eq(found, table));
        (is_found && !table.alias.is_empty()).then(|| format!("{}.{}", quote_ident(&table.alias), quote_ident(name)))
    }
}

/// The edits that spell names out, in order and each once.
fn in_order(text: &str, spelled: Vec<(Span, String)>) -> Vec<(Range<usize>, String)> {
    let places = Places::new(text);
    let edit = |(span, spelled): (Span, String)| {
        let (start, end) = places.span(span)?;
        // `SELECT*FROM t` has no spaces to keep the words apart.
        let touches = |byte: Option<&u8>| if byte.is_some_and(u8::is_ascii_alphanumeric) { " " } else { "" };
        let bytes = text.as_bytes();
        Some((start..end, format!("{}{spelled}{}", touches(bytes[..start].last()), touches(bytes.get(end)))))
    };
    let mut edits: Vec<_> = spelled.into_iter().filter_map(edit).collect();
    edits.sort_by_key(|(bytes, _)| bytes.start);
    edits.dedup_by(|next, first| next.0.start < first.0.end);
    edits
}

/// The places of a text that was bound.
fn places(text: &str, notes: &Notes) -> Vec<Place> {
    let (of_text, outline) = (Places::new(text), Outline::of(text));
    let bytes_of = |span: Span| of_text.span(span).map(|(start, end)| start..end);
    // A part of a query may have been bound twice: its relations are told apart by where they stand.
    let mut sources: BTreeMap<usize, (Range<usize>, Source)> = BTreeMap::new();
    let mut origins: BTreeMap<ColId, (usize, ColumnId)> = BTreeMap::new();
    for (span, source, cols) in &notes.sources {
        // A function that stands for a system view is no name of it.
        let Some(bytes) = bytes_of(*span).filter(|bytes| !outline.is(outline.at_byte(bytes.end), "(")) else {
            continue;
        };
        origins.extend(cols.iter().map(|(col, id)| (*col, (bytes.start, *id))));
        let (_, known) = sources.entry(bytes.start).or_insert_with(|| (bytes, source.clone()));
        known.by_key = cols.iter().any(|(col, _)| notes.by_key.contains(col));
        known.read = cols.iter().filter(|(col, _)| notes.read.contains(col)).map(|(_, id)| *id).collect();
    }
    let starts: Vec<usize> = sources.keys().copied().collect();
    let fields = notes.fields.iter().filter_map(|(col, span)| {
        let ((start, id), bytes) = (origins.get(col)?, bytes_of(*span)?);
        let is_qualified = outline.is(outline.at_byte(bytes.start) + 1, ".");
        // The alias of a join hides those of its relations.
        let is_own = outline.name(outline.at_byte(bytes.start)).as_ref() == Some(&sources.get(start)?.1.alias);
        (is_qualified && is_own).then_some(Place { bytes, name: Name::Field(starts.binary_search(start).ok()?, *id) })
    });
    let mut places: Vec<Place> = fields.chain(notes.type_places(text)).collect();
    places.extend(sources.into_values().map(|(bytes, source)| Place { bytes, name: Name::Source(source) }));
    places
}
