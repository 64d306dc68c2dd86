//! Converts the query of a new view, or a statement of a routine, to its stored form.
//!
//! ```text
//!   written   SELECT * FROM t WHERE b > 'today'
//!   kept      SELECT t.a, t.b FROM t WHERE t.b > 'today'::date       with name references for t, t.a and t.b
//! ```
//! With `*` spelled out and columns named with their relation, the text stays right when a table gets another column.

use super::super::Binder;
use super::super::scope::{Scope, ScopeColumn, name_span};
use super::super::stored::NameResolution;
use super::with_parsed_query;
use crate::binder::deparse::view::name_of_item;
use crate::binder::query::refuse::FromAlias;
use crate::binder::stored::notes::{
    BindingNotes, implicit_alias_edit, parenthesize_star_edits, unqualify_operator_edits,
};
use crate::catalog::spelling::TextEdits;
use crate::catalog::stored::{FromRelation, NameRef, NameTarget};
use crate::catalog::table::row_stamp::XMIN_COLUMN_ID;
use crate::catalog::{ColumnId, StoredSql, Table, TableId, quote_ident};
use crate::parser::{TokenOutline, byte_range_of};
use crate::plan::logical::ColId;
use quorate_sort::IndirectSort;
use quorate_types::Type;
use quorate_types::error::Result;
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

impl<'a> Binder<'a> {
    /// The text of a query with the meanings of its names.
    pub(super) fn store_query(&mut self, sql: &str) -> Result<StoredSql> {
        self.store_statement(sql, NameResolution::Path, &Binder::bind_query_text)
    }

    /// A stored query with its name references recomputed.
    pub(in crate::binder) fn resolve_stored_query_again(&mut self, kept: &StoredSql) -> Result<StoredSql> {
        self.store_statement(kept.original_text(), NameResolution::of(kept), &Binder::bind_query_text)
    }

    fn bind_query_text(&mut self, text: &str) -> Result<()> {
        with_parsed_query(text, |tree, _| self.subquery(tree).map(drop))
    }

    /// The text of a statement with the meanings that `bind` gives its names. A new text is spelled out first.
    pub(in crate::binder) fn store_statement(
        &mut self,
        sql: &str,
        names: NameResolution,
        bind: &dyn Fn(&mut Self, &str) -> Result<()>,
    ) -> Result<StoredSql> {
        let mut text = sql.to_owned();
        if matches!(names, NameResolution::Path) {
            let notes = self.collect_notes(NameResolution::Path, &mut |binder| bind(binder, sql))?;
            let outline = TokenOutline::of(sql);
            let mut edits = column_list_edits(&outline, &notes);
            edits.extend(notes.name_spelling_edits(&outline));
            edits.extend(function_label_edits(&outline, &notes));
            edits.extend(sorted_name_edits(sql, notes.spelled));
            edits.indirect_sort_by_key(|(bytes, _)| (bytes.start, bytes.end));
            edits.dedup();
            StoredSql::bare(sql).edited(edits).original_text().clone_into(&mut text);
        }
        let notes = self.collect_notes(names, &mut |binder| bind(binder, &text))?;
        let outline = TokenOutline::of(&text);
        let (mut places, mut edits) = target_name_refs(&outline, &notes);
        edits.extend(unqualify_operator_edits(&outline));
        edits.extend(parenthesize_star_edits(&outline, &notes.rows_in_from, false));
        places.extend(self.attribute_name_refs(&outline, &notes));
        places.extend(source_name_refs(&outline, &notes));
        Ok(notes.build_stored_sql(&outline, places, edits))
    }

    /// The name references for the columns of functions in FROM, and for those of the relations that are changed.
    fn attribute_name_refs(&self, outline: &TokenOutline<'_>, notes: &BindingNotes) -> Vec<NameRef> {
        let of_sources: BTreeSet<ColId> =
            notes.sources.iter().flat_map(|(.., cols)| cols).map(|(col, _)| *col).collect();
        let of_target = |col: &ColId| {
            let (table, id) = self.facts.get(col).filter(|_| !of_sources.contains(col))?.origin?;
            notes.targets.iter().any(|(target, _)| *target == table.0).then_some((table.0, id))
        };
        let place = |(col, span): &(ColId, Span)| {
            let (holder, id) = notes.attributes.get(col).copied().or_else(|| of_target(col))?;
            let bytes = outline.last_token_in(&byte_range_of(*span)?)?;
            // A list of names after an alias hides those of the attributes.
            let is_own = outline.name(outline.token_index_at_byte(bytes.start)).as_deref()
                == self.context.catalog.attribute_name(holder, id);
            is_own.then_some(NameRef { bytes, name: NameTarget::Attribute(holder, id) })
        };
        notes.fields.iter().filter_map(place).collect()
    }

    /// Notes the columns of a function in FROM whose rows are of a composite type.
    pub(in crate::binder) fn note_function_columns(
        &self,
        row: &Type,
        columns: &[ScopeColumn],
        alias: Option<&FromAlias>,
        span: Span,
    ) {
        let Some((holder, ids)) = self.attributes_to_note(row) else { return };
        let listed = alias.map_or(0, |alias| alias.columns.len());
        self.note_positional(row, listed);
        let names = columns.iter().take(ids.len()).map(|column| quote_ident(&column.name)).collect();
        self.record_note(|notes| {
            notes.column_lists.extend((listed == 0).then_some((
                alias.map_or(span, |it| it.span),
                alias.is_some(),
                names,
            )))
        });
        let named = columns.iter().zip(ids).skip(listed).map(|(column, id)| (column.col.id, (holder, id)));
        self.record_note(|notes| notes.attributes.extend(named));
    }

    /// The current name of the column of a changed table that is named at `span`.
    pub(in crate::binder) fn current_target_column_name<'n>(&self, table: &Table, name: &'n str, span: Span) -> &'n str
    where
        'a: 'n,
    {
        let name = self.stored_attribute_at(span).unwrap_or(name);
        self.record_note(|notes| {
            let table = self.named_target_relation(table);
            let column = table.position_of_name(name).map(|place| table.columns[place].id);
            notes.named.extend(column.map(|id| (span, NameTarget::Attribute(table.id.0, id))));
        });
        name
    }

    /// Notes the columns that an INSERT without a list of them gives values for.
    pub(in crate::binder) fn note_unnamed_columns(&self, table: &Table, named: &[ast::ObjectName], given: usize) {
        let TableId(id) = self.named_target_relation(table).id;
        if named.is_empty() && self.notes.borrow().is_some() {
            let row = self.context.catalog.relation(id).and_then(|relation| relation.row_type());
            row.iter().for_each(|row| self.note_positional(row, given));
        }
    }

    /// Notes the relation that a name in FROM means.
    pub(in crate::binder) fn note_source(&self, name: &ast::ObjectName, relation: u32, scope: &Scope) {
        let mut notes = self.notes.borrow_mut();
        let (Some(notes), Some(table)) = (notes.as_mut(), scope.tables.first()) else { return };
        let id_of = |column: &ScopeColumn| Some(self.facts.get(&column.col.id)?.origin?.1);
        let shown = table.columns.iter().filter(|column| !column.hidden);
        let columns = shown.filter_map(|column| Some((id_of(column)?, column.name.clone()))).collect();
        // A query that reads `xmin` depends on it, as on any other column.
        let readable = table.columns.iter().filter(|column| !column.hidden || id_of(column) == Some(XMIN_COLUMN_ID));
        let cols = readable.filter_map(|column| Some((column.col.id, id_of(column)?))).collect();
        let (alias, schema) = (table.alias.clone(), table.schema.clone());
        notes.sources.push((
            name_span(name),
            FromRelation { relation, alias, schema, columns, read: Vec::new(), by_key: false },
            cols,
        ));
    }

    /// Notes that a column is named at `span`.
    pub(in crate::binder) fn note_column_ref(&mut self, col: ColId, name: &str, span: Span) {
        self.seen.push((col, span));
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            notes.fields.extend((!notes.derived.contains(&col)).then_some((col, span)));
            // The keys of ON CONFLICT see no alias.
            notes.spelled.extend(
                self.qualified_column_name(col, name).filter(|_| !self.of_catalog).map(|spelled| (span, spelled)),
            );
        }
    }

    /// Notes the columns of a subquery in FROM.
    pub(in crate::binder) fn note_derived(&self, columns: &[ScopeColumn]) {
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            notes.derived.extend(columns.iter().map(|column| column.col.id));
        }
    }

    /// Notes the columns that the `*` at `span` stands for.
    pub(in crate::binder) fn note_star_columns(&self, columns: &[ScopeColumn], span: Span) {
        self.record_note(|notes| {
            notes.spelled.extend(self.star_column_names(columns).map(|names| (span, names.join(",\n    "))))
        });
    }

    /// Notes the columns that a star among the fields of a row stands for. Only the name before the star has a span.
    pub(in crate::binder) fn note_row_star_columns(&self, columns: &[ScopeColumn], name: Span) {
        self.record_note(|notes| {
            notes.listed.extend(self.star_column_names(columns).map(|names| (name, names.join(", "))))
        });
    }

    /// The names of the columns that a star stands for, unless one of them has no name of its own.
    fn star_column_names(&self, columns: &[ScopeColumn]) -> Option<Vec<String>> {
        let is_unique = |name: &str| {
            let all = self.levels.last().into_iter().flat_map(|level| &level.scope.columns);
            all.filter(|column| column.name == name && !column.hidden).count() == 1
        };
        let spell = |column: &ScopeColumn| {
            let bare = || is_unique(&column.name).then(|| quote_ident(&column.name));
            self.qualified_column_name(column.col.id, &column.name).or_else(bare)
        };
        let spelled: Option<Vec<String>> = columns.iter().filter(|column| !column.hidden).map(spell).collect();
        spelled.filter(|names| !names.is_empty())
    }

    /// `relation.name`, if that means the column here.
    fn qualified_column_name(&self, col: ColId, name: &str) -> Option<String> {
        let named = |column: &&ScopeColumn| column.name == name && !column.hidden;
        let mut tables = self.levels.iter().rev().flat_map(|level| &level.scope.tables);
        let table = tables.find(|table| table.columns.iter().filter(named).map(|column| column.col.id).eq([col]))?;
        let is_found = self.scope_table(None, &table.alias).is_some_and(|found| std::ptr::eq(found, table));
        (is_found && !table.alias.is_empty()).then(|| format!("{}.{}", quote_ident(&table.alias), quote_ident(name)))
    }
}

/// The edits that spell names out, in order and each once.
fn sorted_name_edits(text: &str, spelled: Vec<(Span, String)>) -> Vec<(Range<usize>, String)> {
    let edit = |(span, spelled): (Span, String)| {
        let Range { start, end } = byte_range_of(span).filter(|bytes| text.get(bytes.clone()).is_some())?;
        // The parser's second attempt reads TABLE as `SELECT * FROM`, whose star then has the span of that word.
        let is_table = text[start..end].eq_ignore_ascii_case("table");
        let spelled = if is_table { format!("SELECT {spelled} FROM") } else { spelled };
        // `SELECT*FROM t` has no spaces to keep the words apart.
        let touches = |byte: Option<&u8>| if byte.is_some_and(u8::is_ascii_alphanumeric) { " " } else { "" };
        let bytes = text.as_bytes();
        Some((start..end, format!("{}{spelled}{}", touches(bytes[..start].last()), touches(bytes.get(end)))))
    };
    let mut edits: Vec<_> = spelled.into_iter().filter_map(edit).collect();
    edits.indirect_sort_by_key(|(bytes, _)| bytes.start);
    edits.dedup_by(|next, first| next.0.start < first.0.end);
    edits
}

/// The edits that preserve the names of items named after a function's alias, since the alias is spelled out as its
/// column.
fn function_label_edits(outline: &TokenOutline<'_>, notes: &BindingNotes) -> TextEdits {
    let edit = |(span, alias): &(Span, String)| {
        let at = outline.token_index_at_byte(byte_range_of(*span)?.start);
        let selects = (0..at).rev().filter(|select| outline.is_keyword(*select, "select"));
        let item = outline
            .bytes(selects.flat_map(|select| outline.select_item_ranges(select)).find(|item| item.contains(&at))?);
        let (name, has_label) = name_of_item(&outline.text[item.clone()]);
        (name.as_ref() == Some(alias) && !has_label)
            .then(|| (item.end..item.end, format!(" AS {}", quote_ident(alias))))
    };
    notes.values.iter().filter_map(edit).collect()
}

/// In a query that joins by the names of columns, the edits that list those of each function in FROM after its alias.
fn column_list_edits(outline: &TokenOutline<'_>, notes: &BindingNotes) -> TextEdits {
    let joins = |at: usize| {
        outline.is_keyword(at, "natural") || outline.is_keyword(at, "using") && outline.is_word_at(at + 1, "(")
    };
    let edit = |(span, is_alias, names): &(Span, bool, Vec<String>)| {
        let (bytes, alias) = match is_alias {
            true => byte_range_of(*span).map(|alias| (alias.end..alias.end, String::new()))?,
            false => implicit_alias_edit(outline, *span).filter(|_| notes.unaliased.contains(span))?,
        };
        Some((bytes, format!("{alias}({})", names.join(", "))))
    };
    let is_needed = !notes.column_lists.is_empty() && (0..outline.pieces.len()).any(joins);
    notes.column_lists.iter().filter(|(.., names)| is_needed && !names.is_empty()).filter_map(edit).collect()
}

/// The name references for the relations that a statement changes. One without an alias gets its name as an alias,
/// which a rename leaves alone.
fn target_name_refs(outline: &TokenOutline<'_>, notes: &BindingNotes) -> (Vec<NameRef>, TextEdits) {
    let (mut places, mut edits) = (Vec::new(), TextEdits::new());
    for (id, bytes) in notes.targets.iter().filter_map(|(id, span)| Some((*id, byte_range_of(*span)?))) {
        let next = outline.token_index_at_byte(bytes.end);
        let clauses =
            ["set", "where", "using", "returning", "values", "select", "default", "overriding", "with", "table"];
        let has_none = outline.name(next).is_none() && !outline.is_word_at(next, "*")
            || clauses.iter().any(|it| outline.is_word_at(next, it));
        let alias = outline
            .name(next - 1)
            .filter(|_| has_none && !outline.is_preceded_by(outline.token_index_at_byte(bytes.start), "("));
        let with_alias = |alias: &String| format!("{} AS {}", &outline.text[bytes.clone()], quote_ident(alias));
        edits.extend(alias.iter().map(|alias| (bytes.clone(), with_alias(alias))));
        places.push(NameRef { bytes, name: NameTarget::Target(id, alias) });
    }
    (places, edits)
}

/// The name references for the relations in FROM and their columns.
fn source_name_refs(outline: &TokenOutline<'_>, notes: &BindingNotes) -> Vec<NameRef> {
    // A part of a query may have been bound twice, so its relations are identified by their position in the text.
    let mut sources: BTreeMap<usize, (Range<usize>, FromRelation)> = BTreeMap::new();
    let mut origins: BTreeMap<ColId, (usize, ColumnId)> = BTreeMap::new();
    for (span, source, cols) in &notes.sources {
        // A function that stands for a system view is not a name of that view.
        let Some(bytes) =
            byte_range_of(*span).filter(|bytes| !outline.is_word_at(outline.token_index_at_byte(bytes.end), "("))
        else {
            continue;
        };
        origins.extend(cols.iter().map(|(col, id)| (*col, (bytes.start, *id))));
        let (_, known) = sources.entry(bytes.start).or_insert_with(|| (bytes, source.clone()));
        known.by_key = cols.iter().any(|(col, _)| notes.by_key.contains(col));
        known.read = cols.iter().filter(|(col, _)| notes.read.contains(col)).map(|(_, id)| *id).collect();
    }
    let starts: Vec<usize> = sources.keys().copied().collect();
    let fields = notes.fields.iter().filter_map(|(col, span)| {
        let ((start, id), bytes) = (origins.get(col)?, byte_range_of(*span)?);
        let is_qualified = outline.is_word_at(outline.token_index_at_byte(bytes.start) + 1, ".");
        // The alias of a join hides those of its relations.
        let is_own =
            outline.name(outline.token_index_at_byte(bytes.start)).as_ref() == Some(&sources.get(start)?.1.alias);
        (is_qualified && is_own)
            .then_some(NameRef { bytes, name: NameTarget::Field(starts.binary_search(start).ok()?, *id) })
    });
    let mut places: Vec<NameRef> = fields.collect();
    // The table of a policy cannot get an alias, so its whole row is shown under the current name.
    let is_first = |bytes: &Range<usize>| {
        let named = outline.last_token_in(bytes).and_then(|last| outline.name(outline.token_index_at_byte(last.start)));
        let mut called = sources.values().enumerate().filter(|(_, (_, source))| Some(&source.alias) == named.as_ref());
        called.next().is_some_and(|(number, _)| number == 0) && called.next().is_none()
    };
    let rows = notes.rows.iter().filter_map(|span| byte_range_of(*span)).filter(is_first);
    places.extend(rows.map(|bytes| NameRef { bytes, name: NameTarget::OwnRow }));
    places.extend(sources.into_values().map(|(bytes, source)| NameRef { bytes, name: NameTarget::Source(source) }));
    places
}
