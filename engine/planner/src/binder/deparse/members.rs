//! The functions and operators of extensions in a statement that is shown as it was written. Where the search path lacks an
//! extension's schema, as that of a dump does, PostgreSQL finds them only with it.
//!
//! ```text
//!   kept                   shown
//!   similarity(a, b)       public.similarity(a, b)
//!   a OPERATOR(old.%) b    a OPERATOR(new.%) b, after the schema was renamed
//!   u + v <-> w            ((((u) OPERATOR(public.+) (v))) OPERATOR(public.<->) (w))
//! ```
//! All operators with a schema have one precedence, hence the parentheses. The text is bound to learn which names are meant.
//!
//! Only an operator can have a schema, so IN, BETWEEN and SIMILAR TO are shown as their operators, and LIKE on a
//! `citext` as ILIKE. IS DISTINCT FROM, NULLIF and `CASE x WHEN` are never qualified, as in PostgreSQL.

use crate::binder::expr::operator::comparison_type;
use crate::binder::expr::operator_schema::{comparison_extension, is_citext_operator};
use crate::binder::stored::NameResolution;
use crate::binder::view::with_view_stack;
use crate::binder::{BindContext, Binder};
use crate::catalog::StoredSql;
use crate::catalog::spelling::TextEdits;
use crate::catalog::system::PG_CATALOG;
use crate::parser::{TokenOutline, byte_range_of, parse_expr, stack_allowance_for};
use crate::plan::Expr;
use quorate_sort::IndirectSort;
use quorate_types::error::Result;
use quorate_types::{Type, meter};
use sqlparser::ast::{self, BinaryOperator, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::BTreeMap;
use std::ops::Range;

/// The most keywords, types and parentheses that are looked for before and behind the span of an operand, which leaves them out.
pub(super) const MAX_TOKENS_AROUND_OPERAND: usize = 32;

/// The text of `context` with those schemas; unchanged if `bind` fails on it.
pub(in crate::binder) fn qualify_extension_members<'a>(
    context: BindContext<'a>,
    bind: &dyn Fn(&mut Binder<'a>) -> Result<()>,
) -> String {
    let BindContext { catalog, path, sql, .. } = context;
    let has_operator = || sql.to_ascii_lowercase().contains("operator");
    if catalog
        .extensions(path.database)
        .all(|it| catalog.extension_qualifier(path, &it.name).is_empty() && !has_operator())
    {
        return sql.to_owned();
    }
    let notes = meter::run(|| {
        with_view_stack(context, stack_allowance_for(sql).max(catalog.stored_expr_stack()), |mut binder| {
            (binder.views.only_defines, binder.reads_as_stored) = (true, true);
            let notes = binder.collect_notes(NameResolution::Path, &mut |binder| {
                binder.record_note(|notes| notes.members = Some(BTreeMap::new()));
                bind(binder)
            });
            (notes, binder.views.max_room)
        })
    });
    let members = notes.ok().and_then(|notes| notes.members).unwrap_or_default();
    let mut edits: TextEdits = members.into_values().flatten().collect();
    edits.indirect_sort_by_key(|(bytes, _)| (bytes.start, bytes.end));
    StoredSql::bare(sql).edited(edits).original_text().to_owned()
}

impl Binder<'_> {
    /// Whether a text is being bound by [`qualify_extension_members`].
    pub(in crate::binder) fn is_noting_extension_members(&self) -> bool {
        self.notes.borrow().as_ref().is_some_and(|notes| notes.members.is_some())
    }

    /// Notes a call of the function that is declared as `extension.name`, if `span` is that name without the extension's schema.
    pub(in crate::binder) fn note_extension_call(&self, declared: &str, span: Span) {
        if !self.is_noting_extension_members() {
            return;
        }
        let Some((extension, name)) = declared.split_once('.') else { return };
        self.note_extension_member(extension, |outline, schema| {
            let at = outline.token_index_at_byte(byte_range_of(span)?.start);
            // The schema of the built-in function does not keep a `citext` from its own form here, as it does in PostgreSQL.
            let last = if outline.is_word_at(at, PG_CATALOG) && outline.is_word_at(at + 1, ".") { at + 2 } else { at };
            let is_call = outline.name(last)? == name && outline.is_word_at(last + 1, "(");
            is_call.then(|| vec![(outline.bytes(at..last + 1), format!("{schema}{}", outline.token_text(last)))])
        });
    }

    /// Notes the casts of the arguments of such a call, if a user's overload in the extension's schema could take them as they are.
    pub(in crate::binder) fn note_extension_call_casts(
        &self,
        declared: &str,
        given: &[Type],
        wanted: &[Option<Type>],
        span: Span,
    ) {
        let BindContext { catalog, path, .. } = self.context;
        let Some((extension, name)) = declared.split_once('.').filter(|_| self.is_noting_extension_members()) else {
            return;
        };
        let schema = catalog.extension(path.database, extension).and_then(|it| catalog.schema_name(it.schema));
        if catalog.routines_named(path, schema, name).is_empty() {
            return;
        }
        // The functions of `citext` are declared with `text`.
        let mut own = catalog.extension_routines(path.database, name).into_iter();
        let own = own.find(|it| extension == "citext" && it.parameters.len() == given.len());
        let own = own.map(|own| Vec::from_iter(own.parameters.iter().map(|it| catalog.declared_type(it.ty))));
        for (place, (given, wanted)) in given.iter().zip(own.as_deref().unwrap_or(wanted)).enumerate() {
            let Some(ty) = wanted.as_ref().filter(|it| !it.same_base(given) && **it != Type::Record) else { continue };
            self.note_edits(|outline| {
                let open = outline.token_index_at_byte(byte_range_of(span)?.end);
                outline.name(open.checked_sub(1)?).filter(|written| written == name)?;
                let Range { start, end } = outline.bytes(outline.argument_ranges(open).get(place)?.clone());
                Some(vec![(end..end, format!(")::{}", self.type_sql_name(ty))), (start..start, "(".to_owned())])
            });
        }
    }

    /// Notes the prefix operator at `span`, if its call is of an extension's function.
    pub(in crate::binder) fn note_prefix_operator(&self, symbol: &str, call: &Expr, span: Span) {
        let Expr::Call { function, .. } = call else { return };
        let Some((extension, _)) = function.name().split_once('.').filter(|_| self.is_noting_extension_members())
        else {
            return;
        };
        let BindContext { catalog, path, .. } = self.context;
        self.note_edits(|outline| {
            let (bytes, schema) = (byte_range_of(span)?, catalog.extension_schema(path.database, extension)?);
            let at = outline.token_index_at_byte(bytes.start);
            let end = match outline.is_word_at(at, "operator") {
                true => outline.pieces.get(outline.closing_paren_index(at + 1))?.bytes.end,
                false if catalog.extension_qualifier(path, extension).is_empty() => return None,
                false => bytes.end,
            };
            Some(vec![(bytes.start..end, format!("OPERATOR({schema}.{symbol})"))])
        });
    }

    /// Notes the schema that is written in a comparison of rows. All their fields have their operators there, so the first one tells.
    pub(in crate::binder) fn note_row_operator(&self, op: &BinaryOperator, trees: [&ast::Expr; 2], bound: &Expr) {
        let BinaryOperator::PGCustomBinaryOperator(parts) = op else { return };
        if self.is_noting_extension_members()
            && matches!(parts.as_slice(), [schema, _] if !schema.trim_matches('"').eq_ignore_ascii_case(PG_CATALOG))
        {
            let mut first = None;
            bound.walk(&mut |part| first = first.or(comparison_extension(part.ty())));
            if let Some(extension) = first {
                self.note_operator_schema(extension, trees);
            }
        }
    }

    /// Notes ASC or DESC in place of the `USING OPERATOR(schema.op)` behind a sort key, which means no more than that.
    pub(in crate::binder) fn note_sort_operator(&self, key: &ast::Expr, descending: bool) {
        self.note_edits(|outline| {
            let is_clause = |at: &usize| {
                outline.is_word_at(*at, "using")
                    && outline.is_word_at(at + 1, "operator")
                    && outline.is_word_at(at + 4, ".")
            };
            let behind = outline.token_index_at_byte(byte_range_of(key.span())?.end);
            let at = (behind..outline.pieces.len())
                .filter(is_clause)
                .find(|at| operand_before(outline, key, *at).is_some())?;
            let word = if descending { "DESC" } else { "ASC" };
            (outline.name(at + 3)? != PG_CATALOG)
                .then(|| vec![(outline.bytes(at..outline.closing_paren_index(at + 2) + 1), word.to_owned())])
        });
    }

    /// Applies an operator to the bound forms of two trees, and notes it if it is an extension's.
    pub(in crate::binder) fn apply_and_note_operator(
        &mut self,
        op: &BinaryOperator,
        trees: [&ast::Expr; 2],
        left: Expr,
        right: Expr,
        span: Span,
    ) -> Result<Expr> {
        let symbol = match op {
            BinaryOperator::PGCustomBinaryOperator(parts) => parts.last().cloned().unwrap_or_default(),
            other => other.to_string(),
        };
        let compared = extension_of_comparison(&symbol, left.ty(), right.ty());
        let bound = self.apply_operator(op, left, right, span)?;
        let called = match &bound {
            Expr::Call { function, .. } => function.name().split_once('.').map(|(extension, _)| extension),
            _ => None,
        };
        if let Some(extension) = compared.or(called) {
            if matches!(op, BinaryOperator::PGCustomBinaryOperator(parts) if parts.len() > 1) {
                self.note_operator_schema(extension, trees);
            }
            self.note_extension_member(extension, |outline, schema| {
                let [left, right] = operand_byte_ranges(outline, &symbol, trees)?;
                Some(vec![
                    (left.end..right.start, format!(") OPERATOR({schema}{symbol}) (")),
                    (left.start..left.start, "((".to_owned()),
                    (right.end..right.end, "))".to_owned()),
                ])
            });
        }
        Ok(bound)
    }

    /// Notes the edits for a member of an extension that the path does not find. The first of them replaces the member's name.
    fn note_extension_member(&self, extension: &str, edits: impl FnOnce(&TokenOutline<'_>, &str) -> Option<TextEdits>) {
        let schema = self.context.catalog.extension_qualifier(self.context.path, extension);
        if schema.is_empty() {
            return;
        }
        self.note_edits(|outline| edits(outline, &schema));
    }

    /// Notes the current name of the schema in the `OPERATOR(schema.op)` between two trees.
    fn note_operator_schema(&self, extension: &str, trees: [&ast::Expr; 2]) {
        self.note_edits(|outline| {
            let schema = self.context.catalog.extension_schema(self.context.path.database, extension)?;
            let at = tokens_between_operands(outline, trees)?
                .find(|at| outline.is_word_at(*at, "operator") && outline.is_word_at(at + 3, "."))?;
            Some(vec![(outline.bytes(at + 2..at + 3), schema)])
        });
    }

    fn note_edits(&self, edits: impl FnOnce(&TokenOutline<'_>) -> Option<TextEdits>) {
        meter::spend_or_unwind(self.context.sql.len() / 16);
        let Some(edits) = edits(&TokenOutline::of(self.context.sql)) else { return };
        let place = edits.first().map_or(0, |(bytes, _)| bytes.start);
        self.record_note(|notes| drop(notes.members.get_or_insert_default().insert(place, edits)));
    }
}

/// The extension that has this comparison or pattern match.
pub(super) fn extension_of_comparison(symbol: &str, left: &Type, right: &Type) -> Option<&'static str> {
    match symbol {
        _ if is_citext_operator(symbol, left, right) => Some("citext"),
        "=" | "<>" | "<" | "<=" | ">" | ">=" => comparison_extension(&comparison_type(left, right)?),
        _ => None,
    }
}

/// The pieces between the spans of two operands.
fn tokens_between_operands(outline: &TokenOutline<'_>, [left, right]: [&ast::Expr; 2]) -> Option<Range<usize>> {
    Some(
        outline.token_index_at_byte(byte_range_of(left.span())?.end)
            ..outline.token_index_at_byte(byte_range_of(right.span())?.start),
    )
}

/// The bytes of the two operands; `None` if the operator has a schema already.
fn operand_byte_ranges(
    outline: &TokenOutline<'_>,
    symbol: &str,
    [left, right]: [&ast::Expr; 2],
) -> Option<[Range<usize>; 2]> {
    let is_symbol = |at: &usize| {
        let rest = &outline.text[outline.pieces[*at].bytes.start..];
        rest.starts_with(symbol) || symbol == "<>" && rest.starts_with("!=")
    };
    let at = tokens_between_operands(outline, [left, right])?
        .filter(is_symbol)
        .min_by_key(|at| outline.pieces[*at].depth)?;
    let behind = outline.token_index_at_byte(outline.pieces[at].bytes.start + symbol.len());
    Some([operand_before(outline, left, at)?, operand_from(outline, right, behind)?])
}

/// The shortest text that ends before the piece `end` and parses to this tree.
pub(super) fn operand_before(outline: &TokenOutline<'_>, tree: &ast::Expr, end: usize) -> Option<Range<usize>> {
    let (depth, within) =
        (outline.pieces.get(end)?.depth, outline.token_index_at_byte(byte_range_of(tree.span())?.start));
    let firsts =
        (0..end.min(within + 1)).rev().filter(|at| outline.pieces[*at].depth == depth).take(MAX_TOKENS_AROUND_OPERAND);
    firsts.map(|first| outline.bytes(first..end)).find(|bytes| parses_to_tree(outline, tree, bytes))
}

/// The shortest text that begins with the piece `first` and parses to this tree.
pub(super) fn operand_from(outline: &TokenOutline<'_>, tree: &ast::Expr, first: usize) -> Option<Range<usize>> {
    let (depth, behind) =
        (outline.pieces.get(first)?.depth, outline.token_index_at_byte(byte_range_of(tree.span())?.end));
    let lasts = (behind.max(first + 1) - 1..outline.pieces.len()).filter(|at| outline.pieces[*at].depth == depth);
    lasts
        .take(MAX_TOKENS_AROUND_OPERAND)
        .map(|last| outline.bytes(first..last + 1))
        .find(|bytes| parses_to_tree(outline, tree, bytes))
}

fn parses_to_tree(outline: &TokenOutline<'_>, tree: &ast::Expr, bytes: &Range<usize>) -> bool {
    meter::spend_or_unwind(bytes.len() / 4);
    outline.text.get(bytes.clone()).is_some_and(|text| parse_expr(text).is_ok_and(|parsed| parsed == *tree))
}
