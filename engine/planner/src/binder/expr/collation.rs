//! Collations: their names, the locale of a database, and the sort keys that the binder puts wherever strings are ordered.
//!
//! ```text
//!   a < b, ORDER BY a      sort_key(a) < sort_key(b), ORDER BY sort_key(a)
//!   max(a), greatest(a, b)     sorted_text(max(sort_key(a)))
//! ```
//! Nothing is added where the collation orders by bytes. In a nondeterministic collation equality goes by sort keys too, and what
//! could only compare bytes is refused.

use super::whole_row::{anonymous_row_type, field_at};
use crate::binder::Binder;
use crate::binder::scope::{name_parts, name_span};
use crate::catalog::access::acl::Rights;
use crate::catalog::stored::NameTarget;
use crate::catalog::{Locale, system};
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::{AggregateCall, AggregateFunction, Expr, SortKey};
use quorate_function::syntax;
use quorate_types::collation::HAS_LOCALES;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Collation, Type, stack};
use sqlparser::ast;
use sqlparser::tokenizer::Span;

/// The string of a sort key, as a value of this type.
pub(super) fn from_sort_key(key: Expr, ty: Option<Type>) -> Expr {
    let Some(ty) = ty else { return key };
    let plain = if ty.base().element().is_some() { Type::array_of(Type::Text) } else { Type::Text };
    let text = Expr::Call { function: &syntax::TEXT_OF_SORT_KEY, args: vec![key], ty: plain };
    let text = match ty.base() {
        same if same == text.ty() => text,
        other => Expr::Cast { input: Box::new(text), to: other.clone(), kind: CastKind::Explicit },
    };
    match ty.collation() {
        Some(collation) => text.collate(collation),
        None => text,
    }
}

/// The refusal of something that would compare strings by their bytes.
pub(in crate::binder) fn nondeterministic_collation_error(what: &str) -> Error {
    let message = format!("nondeterministic collations are not supported for {what}");
    Error::unsupported(message, "Give the strings another collation with COLLATE.")
}

pub(in crate::binder) fn check_collation_usable(collation: Collation) -> Result<Collation> {
    if HAS_LOCALES || !collation.is_linguistic() {
        return Ok(collation);
    }
    let message = "the collations of languages are not supported by this build";
    Err(Error::unsupported(message, "Enable the feature \"icu\" of the crate quorate."))
}

fn no_full_case_mapping_error() -> Error {
    let hint = "Use pg_c_utf8, or the locale C.UTF-8. They have the same order, but map no letter to several.";
    Error::unsupported("the collation pg_unicode_fast is not supported", hint)
}

/// The locale of libc that orders as one of the provider `builtin` does. Catalogs show that one, which pg_dump 15 can write.
pub(in crate::binder) fn builtin_locale(name: &str) -> Result<String> {
    match name {
        "C" => Ok(name.to_owned()),
        "C.UTF-8" | "C.UTF8" => Ok("C.UTF-8".to_owned()),
        "PG_UNICODE_FAST" => Err(no_full_case_mapping_error()),
        _ => {
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("invalid locale name \"{name}\" for builtin provider")))
        }
    }
}

/// The locale that the options of CREATE DATABASE ask for.
pub(in crate::binder) fn database_locale(options: &[(String, Option<String>)]) -> Result<Locale> {
    let given = |name: &str| options.iter().find(|(option, _)| option == name).and_then(|(_, value)| value.clone());
    let or_locale = |name: &str| given(name).or_else(|| given("locale")).unwrap_or_default();
    let is_provider = |name: &str| given("locale_provider").is_some_and(|provider| provider.eq_ignore_ascii_case(name));
    let is_icu = is_provider("icu");
    let icu = if is_icu { or_locale("icu_locale") } else { String::new() };
    if is_icu && icu.is_empty() || !is_icu && given("icu_locale").is_some() {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            "ICU_LOCALE goes together with LOCALE_PROVIDER = icu",
        ));
    }
    match (is_provider("builtin"), given("builtin_locale").or_else(|| given("locale"))) {
        (true, Some(name)) => {
            return builtin_locale(&name).map(|name| Locale {
                collate: name.clone(),
                ctype: name,
                ..Locale::default()
            });
        }
        (true, None) => {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "LOCALE or BUILTIN_LOCALE must be specified"));
        }
        (false, _) if given("builtin_locale").is_some() => {
            let message = "BUILTIN_LOCALE cannot be specified unless locale provider is builtin";
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message));
        }
        (false, _) => {}
    }
    let known = |name: &str, collation: Option<Collation>| {
        collation.ok_or_else(|| Error::new(SqlState::WRONG_OBJECT_TYPE, format!("invalid locale name: \"{name}\"")))
    };
    let of_libc = |name: &str| match name.to_lowercase().as_str() {
        "" | "c" | "posix" => Ok(Collation::C),
        _ => known(name, Collation::named(name)),
    };
    let (collate, ctype) = (or_locale("lc_collate"), or_locale("lc_ctype"));
    of_libc(&ctype)?;
    let tag = icu.split('.').next().unwrap_or_default().replace('_', "-");
    let collation = if is_icu { known(&icu, Collation::named(&format!("{tag}-x-icu")))? } else { of_libc(&collate)? };
    let collation = if check_collation_usable(collation)?.is_linguistic() { collation.oid() } else { 0 };
    Ok(Locale { collate, ctype, icu, collation })
}

impl Binder<'_> {
    /// The collation after COLLATE.
    pub(in crate::binder) fn collation(&self, name: &ast::ObjectName) -> Result<Collation> {
        let (catalog, path, span) = (self.context.catalog, self.context.path, name_span(name));
        let mut parts = name_parts(name)?;
        let (bare, schema) = (parts.pop().unwrap_or_default(), parts.pop());
        let found = match (self.stored_target_at(span), schema.as_deref()) {
            (Some(NameTarget::Collation(id)), _) => catalog.user_collation(*id).map(|known| known.collation()),
            _ if self.is_binding_stored_sql() => None,
            (_, None) => catalog.collation_on_path(path, &bare),
            (_, Some(schema)) => {
                let schema = catalog.schema_on_path(path, schema).filter(|schema| *schema != system::PG_CATALOG_ID);
                schema.and_then(|it| {
                    catalog.collation_in(it, &bare).inspect(|_| self.require_schema_rights(it, Rights::USAGE))
                })
            }
        };
        if let Some(found) = found.filter(|found| !found.is_built_in()) {
            self.note_name(span, NameTarget::Collation(found.oid()));
        }
        // Earlier releases found the built-in collations in any schema.
        let found = found.or_else(|| Collation::named(&bare)).ok_or_else(|| match schema {
            Some(schema) if catalog.schema_on_path(path, &schema).is_none() => {
                Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{schema}\" does not exist"))
            }
            _ if bare == "pg_unicode_fast" => no_full_case_mapping_error(),
            _ => {
                let name = schema.map_or(bare.clone(), |schema| format!("{schema}.{bare}"));
                Error::new(
                    SqlState::UNDEFINED_OBJECT,
                    format!("collation \"{name}\" for encoding \"UTF8\" does not exist"),
                )
            }
        });
        if matches!(found, Ok(Collation::C_UTF8)) {
            self.note_needs_version_6();
        }
        found.and_then(check_collation_usable).map_err(|error| self.locate_error(error, span))
    }

    /// The collation after COLLATE for a value of a type. Earlier releases allowed a bytewise one on any type, where it
    /// means nothing and gives `None`.
    pub(in crate::binder) fn collation_for(&self, ty: &Type, name: &ast::ObjectName) -> Result<Option<Collation>> {
        let collation = self.collation(name)?;
        if !ty.is_collatable() && (collation.is_linguistic() || !collation.is_built_in()) {
            let message = format!("collations are not supported by type {}", ty.sql_name());
            return self.fail(SqlState::DATATYPE_MISMATCH, message, name_span(name));
        }
        Ok(ty.is_collatable().then_some(collation))
    }

    /// The type of a column or domain with COLLATE.
    pub(in crate::binder) fn collated_type(&self, ty: Type, name: &ast::ObjectName) -> Result<Type> {
        Ok(match self.collation_for(&ty, name)? {
            Some(collation) => CollationDerivation::Explicit(collation).apply_to_type(&ty),
            None => ty,
        })
    }

    /// `input COLLATE name`
    pub(in crate::binder) fn collate(&mut self, input: &ast::Expr, name: &ast::ObjectName) -> Result<Expr> {
        let input = self.expr(input)?;
        let input = self.resolve_unknown_to_text(input)?;
        Ok(match self.collation_for(input.ty(), name)? {
            Some(collation) => input.collate(collation),
            None => input,
        })
    }

    /// The collation that `default` stands for; any other is itself.
    pub(in crate::binder) fn effective_collation(&self, collation: Collation) -> Collation {
        if collation != Collation::DEFAULT {
            return collation;
        }
        let database = self.context.catalog.database(self.context.path.database);
        database.and_then(|database| Collation::from_oid(database.locale.collation)).unwrap_or(collation)
    }

    /// The collation in which strings are ordered together, unless that is the order of their bytes.
    pub(in crate::binder) fn linguistic_collation_of(
        &self,
        strings: &[&Expr],
        span: Span,
    ) -> Result<Option<Collation>> {
        if !strings.iter().all(|string| string.ty().is_collatable()) {
            return Ok(None);
        }
        let is_name = &mut |part: &Expr| matches!(part, Expr::Column { ty: Type::Name, .. });
        let collation = match CollationDerivation::of(strings.iter().copied()) {
            CollationDerivation::Implicit(collation) | CollationDerivation::Explicit(collation) => collation,
            CollationDerivation::Default if strings.iter().any(|it| *it.ty() == Type::Name || it.any(is_name)) => {
                Collation::C
            }
            CollationDerivation::Default => Collation::DEFAULT,
            // Earlier releases dropped the clauses that order by bytes, and so let them differ.
            _ if !strings.iter().any(|string| self.has_linguistic_collation(string)) => Collation::C,
            CollationDerivation::Mismatch(one, other) => {
                let [one, other] =
                    [one, other].map(|it| self.context.catalog.collation_name(it.oid()).unwrap_or_default().1);
                let message = format!("collation mismatch between explicit collations \"{one}\" and \"{other}\"");
                return self.fail(SqlState::COLLATION_MISMATCH, message, span);
            }
            CollationDerivation::Unclear => {
                let message = "could not determine which collation to use for string comparison";
                let error = Error::new(SqlState::INDETERMINATE_COLLATION, message);
                return Err(
                    self.locate_error(error.with_hint("Use the COLLATE clause to set the collation explicitly."), span)
                );
            }
        };
        Some(self.effective_collation(collation))
            .filter(|collation| collation.is_linguistic())
            .map(check_collation_usable)
            .transpose()
    }

    fn has_linguistic_collation(&self, string: &Expr) -> bool {
        string.any(&mut |part| {
            part.declared_ty().collation().is_some_and(|it| self.effective_collation(it).is_linguistic())
        })
    }

    /// The nondeterministic collation in which strings are compared with each other, if there is one.
    pub(in crate::binder) fn nondeterministic_collation(
        &self,
        strings: &[&Expr],
        span: Span,
    ) -> Result<Option<Collation>> {
        match CollationDerivation::of(strings.iter().copied()) {
            CollationDerivation::Default => Ok(None),
            CollationDerivation::Implicit(it) | CollationDerivation::Explicit(it) => {
                Some(it).filter(|it| !it.is_deterministic()).map(check_collation_usable).transpose()
            }
            _ if !strings.iter().any(|string| has_nondeterministic_collation(string)) => Ok(None),
            // This reports the conflict.
            _ => self.linguistic_collation_of(
                &Vec::from_iter(strings.iter().copied().filter(|it| it.ty().is_collatable())),
                span,
            ),
        }
    }

    /// Fails if strings have a nondeterministic collation.
    pub(in crate::binder) fn refuse_nondeterministic(&self, what: &str, strings: &[&Expr], span: Span) -> Result<()> {
        self.nondeterministic_collation(strings, span)?
            .map_or(Ok(()), |_| Err(self.locate_error(nondeterministic_collation_error(what), span)))
    }

    /// Whether the equality of some values goes by sort keys.
    pub(in crate::binder) fn equality_uses_sort_keys(&self, values: &[&Expr], span: Span) -> Result<bool> {
        Ok(!matches!(self.order_of(values, true, span)?, ValueOrdering::Bytes))
    }

    /// Values of one type, each replaced by one whose bytes decide their equality.
    pub(super) fn equality_keys(&self, values: Vec<Expr>, span: Span) -> Result<Vec<Expr>> {
        Ok(match self.order_of(&Vec::from_iter(&values), true, span)? {
            ValueOrdering::Bytes => values,
            order => values.into_iter().map(|value| order.key(value)).collect(),
        })
    }

    /// The value whose bytes decide which rows belong together.
    pub(in crate::binder) fn equality_key(&self, value: Expr) -> Result<Expr> {
        Ok(match self.order_of(&[&value], true, Span::empty())? {
            ValueOrdering::Bytes => value,
            order => order.key(value),
        })
    }

    /// Applies a nondeterministic collation to the arguments of a function that searches or hashes them, or refuses it.
    pub(super) fn collate_search(&self, name: &str, args: &mut [Expr], span: Span) -> Result<()> {
        let what = match (name.rsplit('.').next().unwrap_or(name), &mut *args) {
            ("array_position" | "array_positions", [array, wanted, ..]) => {
                if self.equality_uses_sort_keys(&[array, wanted], span)? {
                    (*array, *wanted) = self.collate_comparison_operands("=", array.clone(), wanted.clone(), span)?;
                }
                return Ok(());
            }
            ("array_remove" | "array_replace" | "width_bucket", _) => {
                let is_inexact = self.equality_uses_sort_keys(&Vec::from_iter(&*args), span)?;
                return if is_inexact {
                    Err(self.locate_error(nondeterministic_collation_error(name), span))
                } else {
                    Ok(())
                };
            }
            (name @ ("hashtext" | "hashtextextended"), _) => name,
            ("position" | "strpos" | "replace" | "split_part" | "starts_with", _) => "substring searches",
            ("string_to_array" | "string_to_table", _) => "substring searches",
            ("substring", [_, pattern, ..]) if pattern.ty().is_string() => "regular expressions",
            (name, _) if name.starts_with("regexp_") => "regular expressions",
            _ => return Ok(()),
        };
        self.refuse_nondeterministic(what, &Vec::from_iter(&*args), span)
    }

    /// Two values of one type as an operator compares them.
    pub(super) fn collate_comparison_operands(
        &self,
        symbol: &str,
        left: Expr,
        right: Expr,
        span: Span,
    ) -> Result<(Expr, Expr)> {
        let order = self.order_of(&[&left, &right], matches!(symbol, "=" | "<>"), span)?;
        Ok((order.key(left), order.key(right)))
    }

    /// The order of values of one type among each other. With `for_equality`, any order in which the same values are equal.
    fn order_of(&self, values: &[&Expr], for_equality: bool, span: Span) -> Result<ValueOrdering> {
        // Earlier releases sorted and grouped `json` by its text, so that is not refused.
        if let Some(value) = values.iter().find(|value| value.ty().is_incomparable()) {
            let operator = if for_equality { "an equality" } else { "an ordering" };
            let message = format!("could not identify {operator} operator for type {}", value.ty().sql_name());
            return self.fail(SqlState::UNDEFINED_FUNCTION, message, span);
        }
        if !values.iter().all(|value| matches!(value.ty(), Type::Row(_))) {
            if values.iter().any(|value| {
                value.ty().element().unwrap_or(value.ty()).base().is_row() && has_nondeterministic_collation(value)
            }) {
                return Err(self.locate_error(
                    nondeterministic_collation_error("arrays of rows, and rows of different types"),
                    span,
                ));
            }
            let language = if for_equality {
                self.nondeterministic_collation(values, span)
            } else {
                self.linguistic_collation_of(values, span)
            };
            return Ok(language?.map_or(ValueOrdering::Bytes, ValueOrdering::Language));
        }
        if for_equality && !values.iter().any(|value| has_nondeterministic_collation(value)) {
            return Ok(ValueOrdering::Bytes);
        }
        // Only the fields of an anonymous constructor have collations of their own. Any other row is judged by its type
        // alone, so the expression need not be copied for each field.
        let typed = |row: &&Expr| match row {
            Expr::Row { ty, .. } if !ty.is_composite() => fields_of(row),
            _ => fields_of(&Expr::null(row.ty().clone())),
        };
        let (rows, mut orders) = (Vec::from_iter(values.iter().map(typed)), Vec::new());
        for at in 0..rows.iter().map(Vec::len).min().unwrap_or(0) {
            orders.push(stack::recurse_metered(|| {
                self.order_of(&Vec::from_iter(rows.iter().map(|row| &row[at])), for_equality, span)
            })?);
        }
        Ok(if orders.iter().all(|order| matches!(order, ValueOrdering::Bytes)) {
            ValueOrdering::Bytes
        } else {
            ValueOrdering::Fields(orders)
        })
    }

    /// Makes keys sort in the collations of their expressions.
    pub(in crate::binder) fn collate_keys(&self, keys: &mut [SortKey]) -> Result<()> {
        for key in keys {
            let order = self.order_of(&[&key.expr], false, Span::empty())?;
            key.expr = order.key(std::mem::replace(&mut key.expr, Expr::bool(false)));
        }
        Ok(())
    }

    /// Replaces strings of which the least or greatest is wanted by their sort keys; then returns the type of the strings.
    pub(super) fn collate_min_max_args(&self, args: &mut Vec<Expr>, ty: &mut Type, span: Span) -> Result<Option<Type>> {
        let candidates = Vec::from_iter(&*args);
        if !ty.is_collatable() && self.equality_uses_sort_keys(&candidates, span)? {
            return Err(self.locate_error(nondeterministic_collation_error("the least or greatest of rows"), span));
        }
        let Some(language) = self.linguistic_collation_of(&candidates, span)? else { return Ok(None) };
        // A key has no padding: the cast to the candidates' own type brings it back.
        let shared =
            args.first().map(Expr::ty).filter(|first| first.same_base(ty) && args.iter().all(|it| it.ty() == *first));
        let of_strings = CollationDerivation::of(&*args).apply_to_type(shared.unwrap_or(ty));
        *args = std::mem::take(args)
            .into_iter()
            .map(|arg| ValueOrdering::Language(language.deterministic()).key(arg))
            .collect();
        *ty = args.first().map_or(Type::Bytea, |key| key.ty().clone());
        Ok(Some(of_strings))
    }

    /// Applies collations to an aggregate. The result is for [`from_sort_key`].
    pub(super) fn collate_aggregate(&self, call: &mut AggregateCall, span: Span) -> Result<Option<Type>> {
        self.collate_keys(&mut call.order_by)?;
        if !matches!(call.function, AggregateFunction::Min | AggregateFunction::Max) {
            for arg in call.args.iter_mut().filter(|_| call.distinct) {
                if call.function != AggregateFunction::Count && self.equality_uses_sort_keys(&[arg], span)? {
                    let error = nondeterministic_collation_error("DISTINCT in this aggregate");
                    return Err(self.locate_error(error.with_hint("Aggregate the rows of a SELECT DISTINCT."), span));
                }
                *arg = self.equality_key(std::mem::replace(arg, Expr::bool(false)))?;
            }
            return Ok(None);
        }
        self.collate_min_max_args(&mut call.args, &mut call.ty, span)
    }
}

/// Whether a nondeterministic collation occurs anywhere in an expression or its types.
fn has_nondeterministic_collation(value: &Expr) -> bool {
    value.any(&mut |part| part.declared_ty().any_part(&|ty| ty.inexact_collation().is_some()))
}

/// The way in which values are ordered.
enum ValueOrdering {
    Bytes,
    Language(Collation),
    /// The order of rows in which some fields have a language collation.
    Fields(Vec<ValueOrdering>),
}

impl ValueOrdering {
    /// The value that sorts bytewise as this one does in the order.
    fn key(&self, value: Expr) -> Expr {
        let orders = match self {
            ValueOrdering::Bytes => return value.uncollated(),
            ValueOrdering::Language(collation) => return value.uncollated().sort_key(*collation),
            ValueOrdering::Fields(orders) => orders,
        };
        let Ok(key) = Expr::with_shared_value(value, |row| {
            let fields: Vec<Expr> = orders.iter().zip(fields_of(row)).map(|(order, field)| order.key(field)).collect();
            let (left, right) = (Box::new(row.clone()), Box::new(Expr::null(row.ty().clone())));
            let ty = anonymous_row_type(&fields);
            let branch = (Expr::Distinct { left, right, negated: false }, Expr::Row { fields, ty: ty.clone() });
            Ok::<_, std::convert::Infallible>(Expr::Case { branches: vec![branch], otherwise: None, ty })
        });
        key
    }
}

fn fields_of(row: &Expr) -> Vec<Expr> {
    let Type::Row(of) = row.ty() else { return Vec::new() };
    of.fields.iter().enumerate().map(|(at, (_, ty))| field_at(row, at, ty.clone())).collect()
}
