//! Notes: records what names and strings resolve to while a text is bound, and builds the [`StoredSql`] from that.
//!
//! A string gets its type far from where it is written, and a bound expression has no source position. So while notes
//! are taken, each string carries the number of its note after a NUL, which no text can contain. Its coercion removes
//! the number.

use super::NameResolution;
use crate::binder::Binder;
use crate::catalog::definition::{depends_on_session, is_object_name_type};
use crate::catalog::spelling::TextEdits;
use crate::catalog::stored::{FromRelation, NameRef, NameTarget, SyntaxVersion, quote_string_literal};
use crate::catalog::user_type::defining_descriptor_id;
use crate::catalog::{ColumnId, StoredSql, quote_ident};
use crate::parser::{TokenOutline, byte_range_of};
use crate::plan::Expr;
use crate::plan::logical::ColId;
use quorate_sort::IndirectSort;
use quorate_types::error::Result;
use quorate_types::{CastKind, Type, Value};
use sqlparser::tokenizer::Span;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The names and constants that were met while a text was bound.
#[derive(Debug, Default)]
pub(in crate::binder) struct BindingNotes {
    /// Columns, and where they were named.
    pub(in crate::binder) columns: Vec<(ColId, Span)>,
    /// The subset of `columns` that are named as columns of a relation in FROM, not of a subquery.
    pub(in crate::binder) fields: Vec<(ColId, Span)>,
    /// The columns that subqueries in FROM have passed on.
    pub(in crate::binder) derived: BTreeSet<ColId>,
    /// The columns that are read, by name or by a star.
    pub(in crate::binder) read: BTreeSet<ColId>,
    /// The columns that are shown because their table's primary key is grouped by, or that make up a `ctid`.
    pub(in crate::binder) by_key: BTreeSet<ColId>,
    /// Relations in FROM: where they are named, and the ids of their columns.
    pub(in crate::binder) sources: Vec<(Span, FromRelation, Vec<(ColId, ColumnId)>)>,
    /// Names and stars, spelled out with their relations.
    pub(in crate::binder) spelled: Vec<(Span, String)>,
    /// The alias and the name of each `(alias).name` that means a column.
    pub(in crate::binder) columns_as_fields: Vec<(Span, Span)>,
    /// The stars among the fields of rows: where their relations are named, and their columns spelled out.
    pub(in crate::binder) listed: Vec<(Span, String)>,
    /// The columns of functions in FROM that are called like attributes of their rows.
    pub(in crate::binder) attributes: BTreeMap<ColId, (u32, ColumnId)>,
    /// For each such function: a span, whether that is of its alias or of its name, and the names of its columns.
    pub(in crate::binder) column_lists: Vec<(Span, bool, Vec<String>)>,
    /// The names of routines in FROM that have no alias.
    pub(in crate::binder) unaliased: Vec<Span>,
    /// The relations that statements change, and where they are named.
    pub(in crate::binder) targets: Vec<(u32, Span)>,
    /// The names of whole rows.
    pub(in crate::binder) rows: Vec<Span>,
    /// The aliases that stand for the values of functions in FROM.
    pub(in crate::binder) values: Vec<(Span, String)>,
    /// The names of the whole rows that are arguments of functions in FROM.
    pub(in crate::binder) rows_in_from: Vec<Span>,
    pub(in crate::binder) casts: ImpliedCasts,
    /// The columns of `old` and `new` in the condition of a trigger.
    pub(in crate::binder) trigger_rows: BTreeSet<ColId>,
    /// The newest built-in type, function or syntax that the text uses.
    pub(super) addition: SyntaxVersion,
    /// Attributes that are meant by their positions.
    positional: BTreeSet<(u32, ColumnId)>,
    /// All other names.
    pub(in crate::binder) named: Vec<(Span, NameTarget)>,
    /// While a text is bound to be shown: the edits that give the members of extensions their schemas, by the places of those.
    pub(in crate::binder) members: Option<BTreeMap<usize, TextEdits>>,
    /// Types whose names are keywords of other dialects, which sqlparser gives no span.
    keyword_types: BTreeMap<String, u32>,
    strings: Vec<StringNote>,
    /// The strings that are items of a select list, by their columns.
    items: BTreeMap<ColId, usize>,
    /// The row constructors, and the composite types of those that were cast, with their numbers of fields.
    made_rows: Vec<RowNote>,
    cast_rows: Vec<(RowParentheses, u32, usize)>,
}

/// The casts that a new text implies and a stored text does not, which are therefore written out.
#[derive(Clone, Debug, Default)]
pub(in crate::binder) struct ImpliedCasts {
    /// The strings that make their array a `text[]`.
    pub(in crate::binder) text_strings: Vec<Span>,
    /// The right operands of each `OPERATOR(pg_catalog.op)` that takes a `citext` as `text`.
    pub(in crate::binder) text_operators: Vec<Span>,
    /// The patterns after ANY or ALL that a `char(n)` is matched against with its padding.
    pub(in crate::binder) padded: Vec<Span>,
    /// The strings that an operator takes as `citext`, with the name of that type.
    citext_strings: Vec<(Span, String)>,
}

/// The parentheses of a row: those after the word ROW, or those around its fields.
#[derive(Clone, Copy, Debug)]
pub(in crate::binder) enum RowParentheses {
    After(Span),
    Around(Span),
}

impl RowParentheses {
    /// The piece that closes a row of `count` fields.
    fn closing_token(self, outline: &TokenOutline<'_>, count: usize) -> Option<usize> {
        let fields = match self {
            RowParentheses::After(word) => {
                return Some(outline.closing_paren_index(outline.token_index_at_byte(byte_range_of(word)?.end)));
            }
            RowParentheses::Around(fields) => byte_range_of(fields).filter(|_| count > 1)?,
        };
        let mut opening =
            (0..outline.token_index_at_byte(fields.start)).rev().filter(|at| outline.is_word_at(*at, "("));
        let holds_all = |at: &usize| outline.pieces[outline.closing_paren_index(*at)].bytes.start >= fields.end;
        opening
            .find(|at| holds_all(at) && outline.argument_ranges(*at).len() == count)
            .map(|at| outline.closing_paren_index(at))
    }
}

#[derive(Debug)]
struct RowNote {
    place: RowParentheses,
    fields: Vec<Expr>,
    /// For each field that is a string, the number of its note.
    strings: Vec<Option<usize>>,
}

#[derive(Debug)]
struct StringNote {
    span: Span,
    text: String,
    /// The type that it is read as, if its meaning could change, and whether the text asks for that.
    read_as: Option<(Type, bool)>,
}

/// The edits that turn `OPERATOR(pg_catalog.=) ANY` into `= ANY`, the only form that nodes of cluster version 4 read.
pub(in crate::binder) fn unqualify_operator_edits(outline: &TokenOutline<'_>) -> TextEdits {
    let edit = |at: usize| {
        let close = outline.closing_paren_index(at + 1);
        let first = if outline.is_word_at(at + 3, ".") { at + 4 } else { at + 2 };
        let is_quantified = ["any", "some", "all"].iter().any(|word| outline.is_word_at(close + 1, word));
        let is_symbol = first < close && (first..close).all(|at| outline.name(at).is_none());
        (is_quantified && is_symbol)
            .then(|| (outline.bytes(at..close + 1), format!(" {} ", &outline.text[outline.bytes(first..close)])))
    };
    (0..outline.pieces.len())
        .filter(|at| outline.is_word_at(*at, "operator") && outline.is_word_at(at + 1, "("))
        .filter_map(edit)
        .collect()
}

/// The edits that turn `t.*` into `(t.*)`, for nodes of cluster version 4. With `only_cast`, only in `t.*::text`.
pub(in crate::binder) fn parenthesize_star_edits(
    outline: &TokenOutline<'_>,
    rows: &[Span],
    only_cast: bool,
) -> TextEdits {
    let edits = |name: Range<usize>| {
        let dot = outline.token_index_at_byte(name.end);
        let is_meant = outline.is_word_at(dot, ".")
            && outline.is_word_at(dot + 1, "*")
            && (!only_cast || outline.is_word_at(dot + 2, ":"));
        let end = outline.pieces.get(dot + 1).filter(|_| is_meant)?.bytes.end;
        Some([(name.start..name.start, "(".to_owned()), (end..end, ")".to_owned())])
    };
    rows.iter().filter_map(|span| edits(byte_range_of(*span)?)).flatten().collect()
}

/// The end of the operand before `LIKE ANY (patterns)`, or before another operator of patterns with ANY or ALL.
fn end_of_pattern_operand(outline: &TokenOutline<'_>, patterns: Span) -> Option<usize> {
    let is_among = |at: usize, words: &[&str]| words.iter().any(|word| outline.is_keyword(at, word));
    let mut before = (0..=outline.token_index_at_byte(byte_range_of(patterns)?.start)).rev();
    let last =
        before.find(|at| is_among(*at, &["any", "some", "all"]) && outline.is_word_at(at + 1, "("))?.checked_sub(1)?;
    let operand = if outline.is_word_at(last, ")") {
        (0..last).rev().find(|at| outline.is_keyword(*at, "operator"))?.checked_sub(1)?
    } else {
        let is_symbol = |at: usize| outline.token_text(at).chars().all(|it| "!~*".contains(it));
        (0..last).rev().find(|at| !is_symbol(*at) && !is_among(*at, &["not"]))?
    };
    Some(outline.pieces.get(operand)?.bytes.end)
}

/// The edit that gives the function which is named at `span` its name as an alias.
pub(in crate::binder) fn implicit_alias_edit(outline: &TokenOutline<'_>, span: Span) -> Option<(Range<usize>, String)> {
    let open = outline.token_index_at_byte(byte_range_of(span)?.end);
    let close = outline.closing_paren_index(open);
    let last = if outline.is_word_at(close + 1, "with") && outline.is_word_at(close + 2, "ordinality") {
        close + 2
    } else {
        close
    };
    let end = outline.pieces.get(last)?.bytes.end;
    Some((end..end, format!(" {}", quote_ident(&outline.name(open.checked_sub(1)?)?))))
}

/// The number of the note that a string carries.
fn string_note_number(expr: &Expr) -> Option<usize> {
    let Expr::Literal { value, ty: Type::Unknown } = expr else { return None };
    value.as_str()?.rsplit_once('\0')?.1.parse().ok()
}

/// Whether a string of this type may come to mean another value, or none.
fn meaning_can_change(ty: &Type, is_folded: bool) -> bool {
    let element = ty.element().unwrap_or(ty).base();
    let needs_session = matches!(element, Type::Interval(_)) || element.base_type().is_some_and(|it| it.needs_session);
    element.labels().is_some()
        || element.is_composite()
        || !is_folded && (depends_on_session(element) || is_object_name_type(element) || needs_session)
}

impl Binder<'_> {
    /// Takes a note, if a text is being bound for the catalog.
    pub(in crate::binder) fn record_note(&self, take: impl FnOnce(&mut BindingNotes)) {
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            take(notes);
        }
    }

    /// Notes the meaning of the name at `span`.
    pub(in crate::binder) fn note_name(&self, span: Span, name: NameTarget) {
        self.record_note(|notes| notes.named.push((span, name)));
    }

    /// Notes that a type of the catalog is named at `span`.
    pub(in crate::binder) fn note_type(&self, name: &str, span: Span, ty: &Type) {
        self.record_note(|notes| match byte_range_of(span) {
            Some(_) => notes.named.push((span, NameTarget::Type(ty.oid()))),
            None => drop(notes.keyword_types.insert(name.to_owned(), ty.oid())),
        });
    }

    /// The composite type or relation that defines a row, and the ids of its attributes; `None` unless notes are taken.
    pub(in crate::binder) fn attributes_to_note(&self, row: &Type) -> Option<(u32, Vec<ColumnId>)> {
        let holder = defining_descriptor_id(row.base().oid())
            .filter(|_| row.base().is_composite() && self.notes.borrow().is_some())?;
        Some((holder, self.context.catalog.attributes_of(holder).into_iter().map(|(id, _)| id).collect()))
    }

    /// Notes that the attribute at position `place` of a row is named at `span`.
    pub(in crate::binder) fn note_attribute(&self, row: &Type, place: usize, span: Span) {
        if let Some((holder, ids)) = self.attributes_to_note(row)
            && let Some(id) = ids.get(place)
        {
            self.note_name(span, NameTarget::Attribute(holder, *id));
        }
    }

    /// Notes that the first `count` attributes of a row are meant by their positions.
    pub(in crate::binder) fn note_positional(&self, row: &Type, count: usize) {
        if let Some((holder, ids)) = self.attributes_to_note(row) {
            self.record_note(|notes| notes.positional.extend(ids.into_iter().take(count).map(|id| (holder, id))));
        }
    }

    /// A string constant of the text, whose type is not known yet.
    pub(in crate::binder) fn bind_string_constant(&self, written: &str, span: Span) -> Expr {
        let today = self.stored_target_at(span).and_then(|name| name.current_string_value(self.context.catalog));
        let text = today.as_deref().unwrap_or(written);
        let value = match self.notes.borrow_mut().as_mut() {
            None => Value::text(text),
            Some(notes) => {
                notes.strings.push(StringNote { span, text: text.to_owned(), read_as: None });
                Value::text(format!("{text}\0{}", notes.strings.len() - 1))
            }
        };
        Expr::literal(value, Type::Unknown)
    }

    /// Notes that an operator takes this value, if it is a string of the text, as the type `citext`.
    pub(in crate::binder) fn note_citext(&self, value: &Expr, citext: &Type) {
        self.record_note(|notes| {
            let string = string_note_number(value).and_then(|number| notes.strings.get(number));
            let name = self.context.catalog.type_sql_name(Some(self.context.path), citext);
            notes.casts.citext_strings.extend(string.map(|string| (string.span, name)));
        });
    }

    /// Notes that an item of a select list becomes this column.
    pub(in crate::binder) fn note_select_item(&self, column: ColId, item: &Expr) {
        self.record_note(|notes| notes.items.extend(string_note_number(item).map(|number| (column, number))));
    }

    /// Notes the type that a value of unknown type is read as, and returns the value without its number.
    pub(in crate::binder) fn note_literal_type(&self, value: Expr, ty: &Type, kind: CastKind) -> Expr {
        let mut noted = None;
        self.record_note(|notes| {
            let of_item = if let Expr::Column { slot, .. } = &value { notes.items.get(slot).copied() } else { None };
            noted = string_note_number(&value)
                .or(of_item)
                .and_then(|number| Some((number, notes.strings.get(number)?.text.clone())));
        });
        let Some((number, text)) = noted else { return value };
        let (text, is_item) = (Value::text(text), matches!(value, Expr::Column { .. }));
        self.note_string_type(number, &text, ty, is_item || kind == CastKind::Explicit);
        if is_item { value } else { Expr::literal(text, Type::Unknown) }
    }

    fn note_string_type(&self, number: usize, text: &Value, ty: &Type, is_written: bool) {
        self.note_constant(text, ty);
        if meaning_can_change(ty, crate::binder::expr::coerce::is_foldable(text, &Type::Unknown, ty)) {
            self.record_note(|notes| {
                notes.strings[number].read_as.get_or_insert((ty.clone(), is_written));
            });
            self.note_nested(ty);
        }
    }

    fn note_nested(&self, ty: &Type) {
        let element = ty.element().unwrap_or(ty).base();
        if let Type::Row(row) = element {
            self.note_positional(element, row.fields.len());
            row.fields.iter().for_each(|(_, field)| self.note_nested(field));
        }
    }

    /// `ROW_COST(...)` of these fields. Its strings are of the type `text`, until it is cast to a composite type.
    pub(in crate::binder) fn row_of_values(&mut self, fields: Vec<Expr>, place: RowParentheses) -> Result<Expr> {
        let strings: Vec<_> = fields.iter().filter(|_| self.notes.borrow().is_some()).map(string_note_number).collect();
        let fields = fields.into_iter().map(|field| self.resolve_unknown_to_text(field)).collect::<Result<Vec<_>>>()?;
        self.record_note(|notes| notes.made_rows.push(RowNote { place, fields: fields.clone(), strings }));
        Ok(Expr::Row { ty: crate::binder::expr::whole_row::anonymous_row_type(&fields), fields })
    }

    /// Notes that a ROW with these fields is cast to a composite type.
    pub(in crate::binder) fn note_row_cast(&self, fields: &[Expr], to: &Type) {
        self.note_positional(to, fields.len());
        let mut numbers = Vec::new();
        self.record_note(|notes| {
            let Some(at) = notes.made_rows.iter().rposition(|known| known.fields == fields) else { return };
            let RowNote { place, strings, .. } = notes.made_rows.remove(at);
            notes.cast_rows.extend(defining_descriptor_id(to.oid()).map(|holder| (place, holder, fields.len())));
            numbers = strings;
        });
        let Type::Row(row) = to else { return };
        for ((number, field), (_, ty)) in numbers.into_iter().zip(fields).zip(&row.fields) {
            if let (Some(number), Expr::Literal { value, .. }) = (number, field) {
                self.note_string_type(number, value, ty.base(), false);
            }
        }
    }

    /// Runs `bind` by itself with these names, and returns its notes.
    pub(in crate::binder) fn collect_notes(
        &mut self,
        names: NameResolution,
        bind: &mut dyn FnMut(&mut Self) -> Result<()>,
    ) -> Result<BindingNotes> {
        self.bind_in_isolation(names, |binder| {
            let (first, ctes) = (binder.seen.len(), binder.cte_queries.len());
            binder.notes.replace(Some(Box::default()));
            let bound = bind(binder);
            binder.cte_queries.truncate(ctes);
            let notes = binder.notes.take().unwrap_or_default();
            bound.map(|()| BindingNotes { columns: binder.seen.split_off(first), ..*notes })
        })
    }

    /// The stored form of an expression over the row of a table or the rows of a trigger, with its name references.
    pub(super) fn build_stored_expr(&self, text: &str, notes: &BindingNotes) -> StoredSql {
        let outline = TokenOutline::of(text);
        // The names of a trigger's rows stay.
        let is_of_trigger = |col: &ColId| notes.trigger_rows.contains(col);
        let columns = notes.columns.iter().filter_map(|(col, span)| {
            let ((_, column), bytes) = (self.facts.get(col)?.origin?, byte_range_of(*span)?);
            let bytes = if is_of_trigger(col) { outline.last_token_in(&bytes)? } else { bytes };
            Some(NameRef { bytes, name: NameTarget::Column(column) })
        });
        let rows = notes.rows.iter().filter(|_| notes.trigger_rows.is_empty());
        let rows = rows.filter_map(|span| Some(NameRef { bytes: byte_range_of(*span)?, name: NameTarget::OwnRow }));
        let edits =
            unqualify_operator_edits(&outline).into_iter().chain(parenthesize_star_edits(&outline, &notes.rows, true));
        notes.build_stored_sql(&outline, columns.chain(rows).collect(), edits.collect())
    }
}

impl BindingNotes {
    /// The edits that add names, in order and each once. The names get their references when the text is bound again.
    /// `ROW_COST(t.*)` becomes `ROW_COST(t.a, t.b)`, so that it keeps its fields when the table gets another column.
    pub(in crate::binder) fn name_spelling_edits(&self, outline: &TokenOutline<'_>) -> TextEdits {
        let edit = |(name, columns): &(Span, String)| {
            let name = byte_range_of(*name)?;
            let dot = outline.token_index_at_byte(name.end);
            let star = outline
                .pieces
                .get(dot + 1)
                .filter(|_| outline.is_word_at(dot, ".") && outline.is_word_at(dot + 1, "*"))?;
            Some((name.start..star.bytes.end, columns.clone()))
        };
        let mut edits: TextEdits = self.listed.iter().filter_map(edit).collect();
        let column = |(alias, name): &(Span, Span)| {
            let (alias, name) = (byte_range_of(*alias)?, byte_range_of(*name)?);
            let closed = (outline.token_index_at_byte(alias.end)..outline.token_index_at_byte(name.start))
                .filter(|at| outline.is_word_at(*at, ")"));
            Some([(alias.end..name.start, ".".to_owned()), (name.end..name.end, ")".repeat(closed.count()))])
        };
        edits.extend(self.columns_as_fields.iter().filter_map(column).flatten());
        let cast = |(span, ty): &(Span, String)| byte_range_of(*span).map(|it| (it.end..it.end, format!("::{ty}")));
        edits.extend(self.casts.citext_strings.iter().filter_map(cast));
        edits.indirect_sort_by_key(|(bytes, _)| bytes.start);
        edits.dedup();
        edits
    }

    /// The edits that write the casts to built-in types. An operand of the type `citext` or `char(n)` is never the result of an
    /// operator, so the cast needs no parentheses.
    fn explicit_cast_edits(&self, outline: &TokenOutline<'_>) -> TextEdits {
        let end_of_left = |right: &Span| {
            let mut before = (0..outline.token_index_at_byte(byte_range_of(*right)?.start)).rev();
            let operator = before.find(|at| outline.is_keyword(*at, "operator") && outline.is_word_at(at + 1, "("))?;
            Some(outline.pieces.get(operator.checked_sub(1)?)?.bytes.end)
        };
        let strings = self.casts.text_strings.iter().filter_map(|span| Some(byte_range_of(*span)?.end));
        let texts = strings.chain(self.casts.text_operators.iter().filter_map(end_of_left)).map(|end| (end, "::text"));
        let padded = self.casts.padded.iter().filter_map(|patterns| end_of_pattern_operand(outline, *patterns));
        let casts = texts.chain(padded.map(|end| (end, "::bpchar::bpchar")));
        casts.map(|(end, cast)| (end..end, cast.to_owned())).collect()
    }

    /// Builds the stored text from the references in `places` and those common to all texts, after applying `edits` and
    /// the edits that these references need.
    pub(in crate::binder) fn build_stored_sql(
        &self,
        outline: &TokenOutline<'_>,
        mut places: Vec<NameRef>,
        mut edits: TextEdits,
    ) -> StoredSql {
        places.extend(
            self.named
                .iter()
                .filter_map(|(span, name)| Some(NameRef { bytes: byte_range_of(*span)?, name: name.clone() })),
        );
        let mut positional = self.positional.clone();
        positional
            .extend(self.attributes.iter().filter(|(col, _)| self.read.contains(col)).map(|(_, attribute)| *attribute));
        for at in (0..outline.pieces.len()).filter(|_| !self.keyword_types.is_empty()) {
            let is_cast = outline.is_preceded_by(at, "as") && matches!(outline.token_text(at + 1), ")" | "[");
            let is_type = is_cast || outline.is_preceded_by(at, ":") && outline.is_preceded_by(at - 1, ":");
            if let Some((name, oid)) =
                outline.name(at).filter(|_| is_type).and_then(|it| self.keyword_types.get_key_value(&it))
            {
                places.push(NameRef { bytes: outline.bytes(at..at + 1), name: NameTarget::Type(*oid) });
                edits.push((outline.bytes(at..at + 1), format!("\"{name}\"")));
            }
        }
        for (place, holder, count) in &self.cast_rows {
            let end = place.closing_token(outline, *count).map(|at| outline.bytes(at..at + 1));
            places.extend(end.map(|bytes| NameRef { bytes, name: NameTarget::RowEnd(*holder, *count) }));
        }
        let mut seen = BTreeSet::new();
        for StringNote { span, text, read_as } in &self.strings {
            let (Some(bytes), Some((ty, is_written))) = (byte_range_of(*span), read_as) else { continue };
            if !seen.insert(bytes.start) {
                continue;
            }
            // A word before the string must not become its prefix.
            let touches = outline.text.get(..bytes.start).is_some_and(|it| it.ends_with(char::is_alphanumeric));
            edits.extend(touches.then(|| (bytes.start..bytes.start, " ".to_owned())));
            edits.push((bytes.clone(), quote_string_literal(text)));
            // Bare text finds the names of relations by their type.
            if !is_written && depends_on_session(ty) {
                edits.push((bytes.end..bytes.end, format!("::{ty}")));
            }
            places.push(NameRef { bytes, name: NameTarget::Unsettled(ty.clone()) });
        }
        edits.extend(self.explicit_cast_edits(outline));
        edits.extend(self.unaliased.iter().filter_map(|span| implicit_alias_edit(outline, *span)));
        places.retain(|place| outline.text.get(place.bytes.clone()).is_some());
        edits.indirect_sort_by_key(|(bytes, _)| (bytes.start, bytes.end));
        edits.dedup();
        let stored = StoredSql::new(outline.text.to_owned(), places)
            .with_positional_attributes(positional.into_iter().collect());
        stored.with_syntax_version(self.addition).edited(edits)
    }
}
