//! LIKE, IN, BETWEEN and ANY for [`super::members`]. Their syntax has no place for a schema, so they are shown as operators.
//!
//! ```text
//!   kept                   shown
//!   c LIKE p               ((c) ILIKE (p))
//!   c IN (a, b)            ((c) OPERATOR(public.=) ANY (ARRAY[(a), (b)]::public.citext[]))
//!   c BETWEEN a AND b      ((c) OPERATOR(public.>=) (a) AND (c) OPERATOR(public.<=) (b))
//!   t % ANY (a)            ((t) OPERATOR(public.%) ANY (a))
//! ```
//! The LIKE of a `citext` is the ILIKE of a `text`, which needs no schema and keeps its ESCAPE.

use super::members::{MAX_TOKENS_AROUND_OPERAND, extension_of_comparison, operand_before, operand_from};
use super::quantified::QuantifiedComparison;
use super::strip_parentheses;
use crate::binder::Binder;
use crate::binder::expr::operator::comparison_type;
use crate::binder::expr::operator_schema::comparison_extension;
use crate::binder::expr::{is_row, symmetric_bound};
use crate::catalog::StoredSql;
use crate::parser::{TokenOutline, byte_range_of};
use quorate_sort::IndirectSort;
use quorate_types::{Type, common_type, meter};
use sqlparser::ast::{self, Expr as E, Spanned};
use std::ops::Range;

/// How many times longer a predicate that repeats its operands may become. Nested ones double at each level.
const MAX_TEXT_GROWTH_FACTOR: usize = 64;

/// The operators that a predicate stands for, with the schemas that they need.
enum PredicateForm<'e> {
    /// The words or the operator before a pattern, and the function that the pattern goes through.
    Match { operator: String, function: Option<&'static str>, pattern: &'e E, escape: Option<&'e E> },
    /// An operator with ANY or ALL.
    Quantified(String),
    /// An operator with ANY or ALL, and the type of the array that the list becomes.
    List(String, String),
    /// For each item of a list an operator, and the type in which it is compared.
    Chain { items: Vec<(String, String)>, negated: bool },
    /// For each way round the operators of the two comparisons.
    Between { bounds: [&'e E; 2], ways: Vec<[String; 2]>, negated: bool },
}

impl Binder<'_> {
    /// Notes the text of a bound expression, if it is a predicate with an operator that the path does not find.
    #[cold]
    pub(in crate::binder) fn note_predicate(&mut self, whole: &E) {
        // The operands are bound again for their types, and their own predicates are noted already.
        let notes = self.notes.take();
        let found = self.predicate_form(whole);
        self.notes.replace(notes);
        if let Some((left, form)) = found {
            meter::spend_or_unwind(self.context.sql.len() / 16);
            self.note_predicate_edit(&TokenOutline::of(self.context.sql), left, form);
        }
    }

    /// The left operand and the form; `None` for all that can stay as it was written.
    fn predicate_form<'e>(&mut self, whole: &'e E) -> Option<(&'e E, PredicateForm<'e>)> {
        if let Some(QuantifiedComparison { left, symbol, word, right }) = QuantifiedComparison::of(whole) {
            return Some((left, self.quantified_form(left, &symbol, word, right)?));
        }
        match whole {
            E::Like { negated, any: false, expr: left, pattern, escape_char } => {
                let ty = self.operand_type(left)?;
                self.qualified_operator("~~", &ty, &Type::Text).filter(|_| ty.is_citext())?;
                let operator = if *negated { "NOT ILIKE" } else { "ILIKE" }.to_owned();
                Some((left, PredicateForm::Match { operator, function: None, pattern, escape: escape_char.as_deref() }))
            }
            E::SimilarTo { negated, expr: left, pattern, escape_char } => {
                let ty = self.operand_type(left)?;
                let operator = self.qualified_operator(if *negated { "!~" } else { "~" }, &ty, &Type::Text)?;
                let function = Some("pg_catalog.similar_to_escape");
                Some((left, PredicateForm::Match { operator, function, pattern, escape: escape_char.as_deref() }))
            }
            E::In { expr: left, target, negated, global: _ } => {
                let (symbol, word) = if *negated { ("<>", "ALL") } else { ("=", "ANY") };
                let form = match target {
                    ast::InTarget::List(list) => self.list_form(left, (symbol, word), list, *negated)?,
                    ast::InTarget::Subquery(query) => {
                        let types = (self.operand_type(left)?, self.column_type(query)?);
                        PredicateForm::Quantified(format!(
                            "{} {word}",
                            self.qualified_operator(symbol, &types.0, &types.1)?
                        ))
                    }
                    _ => return None,
                };
                Some((left, form))
            }
            E::Between { expr: left, negated, low, high } => {
                let bounds = [symmetric_bound(low).unwrap_or(low), high];
                let (ty, first, second) =
                    (self.operand_type(left)?, self.operand_type(bounds[0])?, self.operand_type(bounds[1])?);
                self.qualified_operator(">=", &ty, &first).or_else(|| self.qualified_operator(">=", &ty, &second))?;
                let way = |to_first, to_second| {
                    [self.deparse_comparison(to_first, &ty, &first), self.deparse_comparison(to_second, &ty, &second)]
                };
                let ways = [way(">=", "<=")].into_iter().chain(symmetric_bound(low).map(|_| way("<=", ">="))).collect();
                Some((left, PredicateForm::Between { bounds, ways, negated: *negated }))
            }
            _ => None,
        }
    }

    fn quantified_form(&mut self, left: &E, symbol: &str, word: &str, right: &E) -> Option<PredicateForm<'static>> {
        let element = match strip_parentheses(right) {
            E::Subquery(query) => self.column_type(query)?,
            array => self.operand_type(array)?.element().cloned().unwrap_or(Type::Unknown),
        };
        let left = self.operand_type(left)?;
        Some(PredicateForm::Quantified(format!("{} {word}", self.qualified_operator(symbol, &left, &element)?)))
    }

    fn list_form(
        &mut self,
        left: &E,
        (symbol, word): (&str, &str),
        list: &[E],
        negated: bool,
    ) -> Option<PredicateForm<'static>> {
        let left = self.expr(left).ok().filter(|_| !is_row(left))?;
        let mut items = self.exprs(list).ok()?;
        self.unify_constants(&left, &mut items, list).ok()?;
        let given: Vec<Type> = items.iter().map(|item| item.ty().clone()).collect();
        // An untyped left side is compared with all items in the type that they have in common.
        let common = common_type(&given, "IN").ok().filter(|_| *left.ty() == Type::Unknown);
        let compared = |ty| comparison_type(left.ty(), common.as_ref().unwrap_or(ty));
        let types: Vec<Type> = given.iter().map(compared).collect::<Option<_>>()?;
        let of_extension = types.iter().find(|ty| comparison_extension(ty).is_some())?;
        let operator = self.qualified_operator(symbol, of_extension, of_extension)?;
        if types.iter().all(|ty| ty == of_extension) {
            return Some(PredicateForm::List(
                format!("{operator} {word}"),
                format!("{}[]", self.type_sql_name(of_extension)),
            ));
        }
        let items = types.iter().map(|ty| (self.deparse_comparison(symbol, ty, ty), self.type_sql_name(ty))).collect();
        Some(PredicateForm::Chain { items, negated })
    }

    /// The type of an operand that is not a row.
    fn operand_type(&mut self, operand: &E) -> Option<Type> {
        self.expr(operand).ok().filter(|_| !is_row(operand)).map(|bound| bound.ty().clone())
    }

    fn column_type(&mut self, query: &ast::Query) -> Option<Type> {
        Some(self.subquery(query).ok()?.0.columns.first()?.ty.clone())
    }

    /// `OPERATOR(schema.symbol)`, if the operator between these types needs a schema.
    fn qualified_operator(&self, symbol: &str, left: &Type, right: &Type) -> Option<String> {
        let called = || Some(self.operator_function(symbol, &[left.clone(), right.clone()])?.split_once('.')?.0);
        let extension = extension_of_comparison(symbol, left, right).or_else(called);
        Some(self.deparse_symbol(symbol.to_owned(), extension)).filter(|shown| shown != symbol)
    }

    fn deparse_comparison(&self, symbol: &str, left: &Type, right: &Type) -> String {
        self.deparse_symbol(symbol.to_owned(), extension_of_comparison(symbol, left, right))
    }

    /// Notes one edit for the whole predicate, in place of those within its operands.
    fn note_predicate_edit(&self, outline: &TokenOutline<'_>, left: &E, form: PredicateForm<'_>) -> Option<()> {
        const PREDICATE_KEYWORDS: [&str; 9] =
            ["not", "like", "ilike", "similar", "to", "in", "between", "symmetric", "asymmetric"];
        let is_word = |at: usize| PREDICATE_KEYWORDS.iter().any(|word| outline.is_word_at(at, word));
        let is_symbol = |at: usize| outline.token_text(at).starts_with(|it| "+-*/<>=~!@#%^&|?".contains(it));
        let behind = outline.token_index_at_byte(byte_range_of(left.span())?.end);
        let mut places = (behind..behind + MAX_TOKENS_AROUND_OPERAND).filter(|at| is_word(*at) || is_symbol(*at));
        let (at, left) = places.find_map(|at| Some((at, operand_before(outline, left, at)?)))?;
        let next = (at..outline.pieces.len()).find(|at| !is_word(*at))?;
        let open = || (at..outline.pieces.len()).find(|at| outline.is_word_at(*at, "("));
        // ESCAPE or AND stands between two operands.
        let after =
            |first: &Range<usize>, tree| operand_from(outline, tree, outline.token_index_at_byte(first.end) + 1);
        // A stored ANY has no schema and is edited each time, so parentheses must not pile up from one dump to the next.
        let is_group =
            |open: usize, close: usize| outline.is_word_at(open, "(") && outline.closing_paren_index(open) == close;
        let enclosed = |bytes: &Range<usize>| {
            let text = self.text_with_edits(bytes);
            if is_group(outline.token_index_at_byte(bytes.start), outline.token_index_at_byte(bytes.end) - 1) {
                text
            } else {
                format!("({text})")
            }
        };
        let tested = enclosed(&left);
        let within_limit =
            |bytes: usize, end: usize| (bytes <= MAX_TEXT_GROWTH_FACTOR * (end - left.start)).then_some(end);
        let (end, text) = match form {
            PredicateForm::Match { operator, function, pattern, escape } => {
                let pattern = operand_from(outline, pattern, next)?;
                let escape = match escape {
                    Some(escape) => Some(after(&pattern, escape)?),
                    None => None,
                };
                let parts: Vec<String> = [&pattern].into_iter().chain(&escape).map(enclosed).collect();
                let right = function.map_or_else(|| parts.join(" ESCAPE "), |it| format!("{it}({})", parts.join(", ")));
                (escape.unwrap_or(pattern).end, format!("{tested} {operator} {right}"))
            }
            PredicateForm::Quantified(operator) => {
                let right = outline.bytes(open()?..outline.closing_paren_index(open()?) + 1);
                (right.end, format!("{tested} {operator} {}", self.text_with_edits(&right)))
            }
            PredicateForm::List(operator, ty) => {
                let items = outline.argument_ranges(open()?).into_iter().map(|item| enclosed(&outline.bytes(item)));
                let text = format!("{tested} {operator} (ARRAY[{}]::{ty})", Vec::from_iter(items).join(", "));
                (outline.pieces[outline.closing_paren_index(open()?)].bytes.end, text)
            }
            PredicateForm::Chain { items, negated } => {
                let end = within_limit(
                    items.len() * tested.len(),
                    outline.pieces[outline.closing_paren_index(open()?)].bytes.end,
                )?;
                let tests = outline.argument_ranges(open()?).into_iter().zip(items).map(|(item, (operator, ty))| {
                    format!("{tested} {operator} {}::{ty}", enclosed(&outline.bytes(item)))
                });
                (end, Vec::from_iter(tests).join(if negated { " AND " } else { " OR " }))
            }
            PredicateForm::Between { bounds, ways, negated } => {
                let first = operand_from(outline, bounds[0], next)?;
                let second = after(&first, bounds[1])?;
                let (end, first, second) = (second.end, enclosed(&first), enclosed(&second));
                let end = within_limit(ways.len() * (2 * tested.len() + first.len() + second.len()), end)?;
                let tests = ways.iter().map(|[to_first, to_second]| {
                    format!("{tested} {to_first} {first} AND {tested} {to_second} {second}")
                });
                let text = Vec::from_iter(tests).join(" OR ");
                (end, if negated { format!("NOT ({text})") } else { text })
            }
        };
        let is_enclosed = outline
            .token_index_at_byte(left.start)
            .checked_sub(1)
            .is_some_and(|it| is_group(it, outline.token_index_at_byte(end)));
        let text = if is_enclosed { text } else { format!("({text})") };
        self.record_note(|notes| {
            let members = notes.members.get_or_insert_default();
            members.retain(|place, _| !(left.start..end).contains(place));
            members.insert(outline.pieces[at].bytes.start, vec![(left.start..end, text)]);
        });
        Some(())
    }

    /// A part of the text with the edits that are noted within it.
    fn text_with_edits(&self, bytes: &Range<usize>) -> String {
        let mut edits = Vec::new();
        self.record_note(|notes| {
            let within = notes.members.iter().flat_map(|members| members.range(bytes.clone())).flat_map(|(_, it)| it);
            let moved = |at: usize| at.saturating_sub(bytes.start);
            edits.extend(within.map(|(place, text)| (moved(place.start)..moved(place.end), text.clone())));
        });
        edits.indirect_sort_by_key(|(place, _)| (place.start, place.end));
        StoredSql::bare(self.context.sql.get(bytes.clone()).unwrap_or_default())
            .edited(edits)
            .original_text()
            .to_owned()
    }
}
