//! Collations: their names, the locale of a database, and the sort keys that the binder puts wherever strings are ordered.
//!
//! ```text
//!   a < b, ORDER BY a      sort_key(a) < sort_key(b), ORDER BY sort_key(a)
//!   max(a), greatest(a, b)     sorted_text(max(sort_key(a)))
//! ```
//! Nothing is added where the collation orders by bytes.

use super::Binder;
use super::scope::{name_parts, name_span};
use crate::catalog::Locale;
use crate::plan::collation::Derivation;
use crate::plan::{AggregateCall, AggregateFunction, Expr, SortKey};
use quorate_function::syntax;
use quorate_types::collation::HAS_LOCALES;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Collation, Type};
use sqlparser::ast;
use sqlparser::tokenizer::Span;

/// The string of a sort key, as a value of this type.
pub(super) fn from_sort_key(key: Expr, ty: Option<Type>) -> Expr {
    let Some(ty) = ty else { return key };
    let text = Expr::Call { function: &syntax::SORTED_TEXT, args: vec![key], ty: Type::Text };
    let text = match ty.base() {
        Type::Text => text,
        other => Expr::Cast { input: Box::new(text), to: other.clone(), kind: CastKind::Explicit },
    };
    match ty.collation() {
        Some(collation) => text.collate(collation),
        None => text,
    }
}

fn usable(collation: Collation) -> Result<Collation> {
    if HAS_LOCALES || !collation.is_linguistic() {
        return Ok(collation);
    }
    let message = format!("collation \"{}\" is not supported by this build", collation.name());
    Err(Error::unsupported(message, "Enable the feature \"icu\" of the crate quorate."))
}

/// The locale that the options of CREATE DATABASE ask for.
pub(super) fn database_locale(options: &[(String, Option<String>)]) -> Result<Locale> {
    let given = |name: &str| options.iter().find(|(option, _)| option == name).and_then(|(_, value)| value.clone());
    let or_locale = |name: &str| given(name).or_else(|| given("locale")).unwrap_or_default();
    let is_icu = given("locale_provider").is_some_and(|provider| provider.eq_ignore_ascii_case("icu"));
    let icu = if is_icu { or_locale("icu_locale") } else { String::new() };
    if is_icu && icu.is_empty() || !is_icu && given("icu_locale").is_some() {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            "ICU_LOCALE goes together with LOCALE_PROVIDER = icu",
        ));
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
    let collation = if usable(collation)?.is_linguistic() { collation.oid() } else { 0 };
    Ok(Locale { collate, ctype, icu, collation })
}

impl Binder<'_> {
    /// The collation after COLLATE.
    pub(super) fn collation(&self, name: &ast::ObjectName) -> Result<Collation> {
        let bare = name_parts(name)?.pop().unwrap_or_default();
        let missing = format!("collation \"{bare}\" for encoding \"UTF8\" does not exist");
        let found = Collation::named(&bare).ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, missing));
        found.and_then(usable).map_err(|error| self.at(error, name_span(name)))
    }

    /// The same for a value of a type. Earlier releases let every type have a bytewise one, which means nothing: `None`.
    pub(super) fn collation_for(&self, ty: &Type, name: &ast::ObjectName) -> Result<Option<Collation>> {
        let collation = self.collation(name)?;
        if !ty.is_collatable() && collation.is_linguistic() {
            let message = format!("collations are not supported by type {}", ty.sql_name());
            return self.fail(SqlState::DATATYPE_MISMATCH, message, name_span(name));
        }
        Ok(ty.is_collatable().then_some(collation))
    }

    /// The type of a column or domain with COLLATE.
    pub(super) fn collated_type(&self, ty: Type, name: &ast::ObjectName) -> Result<Type> {
        Ok(match self.collation_for(&ty, name)? {
            Some(collation) => Derivation::Explicit(collation).carried_by(&ty),
            None => ty,
        })
    }

    /// `input COLLATE name`
    pub(super) fn collate(&mut self, input: &ast::Expr, name: &ast::ObjectName) -> Result<Expr> {
        let input = self.expr(input)?;
        let input = self.decided(input)?;
        Ok(match self.collation_for(input.ty(), name)? {
            Some(collation) => input.collate(collation),
            None => input,
        })
    }

    /// The collation that `default` stands for; any other is itself.
    pub(super) fn effective(&self, collation: Collation) -> Collation {
        if collation != Collation::DEFAULT {
            return collation;
        }
        let database = self.context.catalog.database(self.context.path.database);
        database.and_then(|database| Collation::from_oid(database.locale.collation)).unwrap_or(collation)
    }

    /// The collation in which strings are ordered together, unless that is the order of their bytes.
    pub(super) fn language_of(&self, strings: &[&Expr], span: Span) -> Result<Option<Collation>> {
        if !strings.iter().all(|string| string.ty().is_collatable()) {
            return Ok(None);
        }
        let is_name = &mut |part: &Expr| matches!(part, Expr::Column { ty: Type::Name, .. });
        let collation = match Derivation::of(strings.iter().copied()) {
            Derivation::Implicit(collation) | Derivation::Explicit(collation) => collation,
            Derivation::Default if strings.iter().any(|it| *it.ty() == Type::Name || it.any(is_name)) => Collation::C,
            Derivation::Default => Collation::DEFAULT,
            // Earlier releases dropped the clauses that order by bytes, and so let them differ.
            _ if !strings.iter().any(|string| self.names_language(string)) => Collation::C,
            Derivation::Mismatch(one, other) => {
                let (one, other) = (one.name(), other.name());
                let message = format!("collation mismatch between explicit collations \"{one}\" and \"{other}\"");
                return self.fail(SqlState::COLLATION_MISMATCH, message, span);
            }
            Derivation::Unclear => {
                let message = "could not determine which collation to use for string comparison";
                let error = Error::new(SqlState::INDETERMINATE_COLLATION, message);
                return Err(self.at(error.with_hint("Use the COLLATE clause to set the collation explicitly."), span));
            }
        };
        Some(self.effective(collation)).filter(|collation| collation.is_linguistic()).map(usable).transpose()
    }

    fn names_language(&self, string: &Expr) -> bool {
        string.any(&mut |part| part.declared_ty().collation().is_some_and(|it| self.effective(it).is_linguistic()))
    }

    /// Two values of one type as an operator compares them.
    pub(super) fn compared(&self, symbol: &str, left: Expr, right: Expr, span: Span) -> Result<(Expr, Expr)> {
        let language = if matches!(symbol, "=" | "<>") { None } else { self.language_of(&[&left, &right], span)? };
        Ok((keyed(left, language), keyed(right, language)))
    }

    /// Makes keys sort in the collations of their expressions.
    pub(super) fn collate_keys(&self, keys: &mut [SortKey]) -> Result<()> {
        for key in keys {
            let language = self.language_of(&[&key.expr], Span::empty())?;
            key.expr = keyed(std::mem::replace(&mut key.expr, Expr::bool(false)), language);
        }
        Ok(())
    }

    /// Replaces strings of which the least or greatest is wanted by their sort keys; then returns the type of the strings.
    pub(super) fn collate_candidates(&self, args: &mut Vec<Expr>, ty: &mut Type, span: Span) -> Result<Option<Type>> {
        let Some(language) = self.language_of(&Vec::from_iter(&*args), span)?.filter(|_| ty.is_string()) else {
            return Ok(None);
        };
        let derivation = Derivation::of(&*args);
        *args = std::mem::take(args).into_iter().map(|arg| keyed(arg, Some(language))).collect();
        Ok(Some(derivation.carried_by(&std::mem::replace(ty, Type::Bytea))))
    }

    /// Applies collations to an aggregate. The result is for [`from_sort_key`].
    pub(super) fn collate_aggregate(&self, call: &mut AggregateCall, span: Span) -> Result<Option<Type>> {
        self.collate_keys(&mut call.order_by)?;
        if !matches!(call.function, AggregateFunction::Min | AggregateFunction::Max) {
            return Ok(None);
        }
        self.collate_candidates(&mut call.args, &mut call.ty, span)
    }
}

fn keyed(value: Expr, language: Option<Collation>) -> Expr {
    match language {
        Some(collation) => value.uncollated().sort_key(collation),
        None => value.uncollated(),
    }
}
