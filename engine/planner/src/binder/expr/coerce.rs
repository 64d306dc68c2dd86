//! Casts that the binder adds: to the type that an operator, function, column or clause asks for.
//!
//! A literal of unknown type is read as the type asked for, at once if its meaning depends on nothing but its text. A
//! parameter of unknown type takes the type. A parameter that stands for a number of the text may be read as a wider
//! number. Everything else gets a `Cast`, unless the bytes are the same.

use crate::binder::Binder;
use crate::binder::scope::{QueryLevel, name_parts};
use crate::catalog::codec::version4::knows_type;
use crate::plan::Expr;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{
    CastKind, Category, IntervalFields, Type, Value, can_cast, cast, common_type, is_binary_coercible,
};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// Casts to `to` by the rules of `kind`; 42846 if there is no such cast.
    pub(in crate::binder) fn coerce(&mut self, expr: Expr, to: &Type, kind: CastKind, span: Span) -> Result<Expr> {
        // Parameters, outer joins and rows from JSON have the type of a domain without a check, so each stored value gets one.
        let is_trusted = match expr {
            Expr::Checked { .. } => true,
            Expr::Parameter { .. } => false,
            _ => kind != CastKind::Assignment,
        };
        if !to.has_domain() || is_trusted && expr.declared_ty() == to {
            return self.coerce_unchecked(expr, to.base(), kind, span);
        }
        let value = self.coerce_unchecked(expr, to.base(), kind, span)?;
        self.add_domain_check(value, to)
    }

    /// Like [`Self::coerce`], without checking the constraints of domains.
    pub(super) fn coerce_unchecked(&mut self, expr: Expr, to: &Type, kind: CastKind, span: Span) -> Result<Expr> {
        let expr = match expr {
            Expr::Parameter { index, ty } => {
                self.refuse_if_auto_parameterized(ty == Type::Unknown && parsing_depends_on_typmod(to))?;
                self.coerce_parameter(index, ty, to)
            }
            Expr::Row { fields, ty }
                if let Type::Row(row) = to
                    && to.is_composite()
                    && !ty.is_composite() =>
            {
                return self.cast_row_to_composite(fields, row, kind, span);
            }
            other if *other.ty() == Type::Unknown && *to != Type::Unknown => self.note_literal_type(other, to, kind),
            other => other,
        };
        if expr.ty() == to || *to == Type::Unknown {
            return Ok(expr);
        }
        if let Expr::Literal { value: Value::Null, .. } = expr {
            return Ok(Expr::null(to.clone()));
        }
        let from = expr.ty().clone();
        if kind != CastKind::Explicit && is_binary_coercible(&from, to) && from.category() == to.category() {
            return Ok(expr);
        }
        if from != Type::Unknown && !can_cast(&from, to, kind) {
            let message = format!("cannot cast type {} to {}", from.sql_name(), to.sql_name());
            return self.fail(SqlState::CANNOT_COERCE, message, span);
        }
        if let (Expr::Literal { value, .. }, Type::Regclass) = (&expr, to) {
            self.require_named_relation(value.as_str().unwrap_or_default());
        }
        if let Expr::Literal { value, ty } = &expr
            && is_foldable(value, ty, to)
        {
            match cast(value, ty, to, kind, &self.types) {
                Ok(folded) => return Ok(Expr::literal(folded, to.clone())),
                // A cast of a typed value fails only where it is evaluated: a CASE may guard it.
                Err(_) if kind == CastKind::Explicit && *ty != Type::Unknown => {}
                Err(error) => return Err(self.locate_error(error, span)),
            }
        }
        // These casts have one meaning. A dump writes them out, and a query must still find the index that has one.
        let is_plain = to.is_number() || *to == Type::Text || to.category() == Category::DateTime;
        Ok(Expr::Cast { input: Box::new(expr), to: to.clone(), kind: if is_plain { CastKind::Explicit } else { kind } })
    }

    /// Whether a value of a domain is written as a cast to its base. That changes no value, so `bound` still has the domain.
    pub(in crate::binder) fn is_cast_to_base(&mut self, written: &ast::Expr, bound: &Expr) -> Result<bool> {
        match crate::binder::deparse::strip_parentheses(written) {
            ast::Expr::Cast { kind: _, expr: _, data_type, format: _ } if bound.declared_ty().is_domain() => {
                Ok(!self.data_type(data_type)?.is_domain())
            }
            // `int4(n)`, unless a routine has that name.
            ast::Expr::Function(call) if bound.declared_ty().is_domain() && !matches!(bound, Expr::Routine { .. }) => {
                let named = name_parts(&call.name)?.last().and_then(|name| Type::by_name(name));
                Ok(named.is_some_and(|ty| ty.same_base(bound.ty())))
            }
            _ => Ok(false),
        }
    }

    /// Makes the casts to base types among some operands explicit, if the operands would otherwise pass their domain on to a
    /// result. Elsewhere such a cast leaves no node, so that `lower(a::text)` and `lower(a)` are the same key of an index.
    pub(in crate::binder) fn make_base_casts_explicit<'e>(
        &mut self,
        written: impl IntoIterator<Item = &'e ast::Expr>,
        bound: &mut [Expr],
    ) -> Result<()> {
        if bound.windows(2).any(|pair| pair[0].declared_ty() != pair[1].declared_ty()) {
            return Ok(());
        }
        for (written, value) in written.into_iter().zip(bound) {
            if self.is_cast_to_base(written, value)? {
                *value = without_domain(std::mem::replace(value, Expr::bool(false)));
            }
        }
        Ok(())
    }

    /// Like [`Self::make_base_casts_explicit`], for operands that do not share a type.
    pub(in crate::binder) fn make_each_base_cast_explicit<'e>(
        &mut self,
        written: impl IntoIterator<Item = &'e ast::Expr>,
        bound: &mut [Expr],
    ) -> Result<()> {
        let mut pairs = written.into_iter().zip(bound);
        pairs.try_for_each(|(written, value)| self.make_base_casts_explicit([written], std::slice::from_mut(value)))
    }

    /// An untyped parameter takes the wanted type, without modifiers. One that stands for a numeric literal is widened.
    fn coerce_parameter(&mut self, index: usize, ty: Type, to: &Type) -> Expr {
        let current = self.parameters[index].clone();
        let ty = current.clone().unwrap_or(ty);
        let wanted = to.without_modifiers();
        let takes = match (&current, &wanted) {
            (None, Type::Unknown) => false,
            (None, _) => true,
            (Some(number), wanted) => {
                self.context.literals && !self.pinned.contains(&index) && is_widening_cast(number, wanted)
            }
        };
        if !takes {
            return Expr::Parameter { index, ty };
        }
        // char(n) pads on its own; the parameter itself has no length.
        self.parameters[index] = Some(wanted.clone());
        self.pinned.insert(index);
        Expr::Parameter { index, ty: wanted }
    }

    /// Fixes the types of the parameters in an expression that is about to be used twice.
    pub(in crate::binder) fn fix_parameter_types(&mut self, expr: &Expr) {
        let mut indexes = Vec::new();
        expr.walk(&mut |part| {
            if let Expr::Parameter { index, .. } = part {
                indexes.push(*index);
            }
        });
        self.pinned.extend(indexes);
    }

    /// The value of a column of type `to`: assignment cast; 42804 without column name.
    pub(in crate::binder) fn coerce_for_assignment(
        &mut self,
        expr: Expr,
        to: &Type,
        source: &ast::Expr,
    ) -> Result<Expr> {
        self.coerce_for_named_column(expr, to, None, source.span())
    }

    /// Like [`Binder::coerce_for_assignment`], naming the column in the message.
    pub(in crate::binder) fn coerce_for_named_column(
        &mut self,
        expr: Expr,
        to: &Type,
        column: Option<&str>,
        span: Span,
    ) -> Result<Expr> {
        let expr = self.coerce_address_for_type(expr, to);
        let from = expr.ty().clone();
        if from != Type::Unknown && !from.same_base(to) && !can_cast(&from, to, CastKind::Assignment) {
            let what = match column {
                Some(column) => format!("column \"{column}\" is of type {}", to.sql_name()),
                None => format!("the target is of type {}", to.sql_name()),
            };
            let message = format!("{what} but expression is of type {}", from.sql_name());
            let error = Error::new(SqlState::DATATYPE_MISMATCH, message)
                .with_hint("You will need to rewrite or cast the expression.");
            return Err(self.locate_error(error, span));
        }
        self.coerce(expr, to, CastKind::Assignment, span)
    }

    /// A condition: boolean, or 42804 naming the clause.
    pub(in crate::binder) fn coerce_to_boolean(&mut self, expr: Expr, clause: &str, span: Span) -> Result<Expr> {
        if *expr.ty() != Type::Bool && *expr.ty() != Type::Unknown {
            let message = format!("argument of {clause} must be type boolean, not type {}", expr.ty().sql_name());
            return self.fail(SqlState::DATATYPE_MISMATCH, message, span);
        }
        self.coerce(expr, &Type::Bool, CastKind::Implicit, span)
    }

    /// Casts all to the type they have in common.
    pub(in crate::binder) fn coerce_to_common_type(
        &mut self,
        exprs: Vec<Expr>,
        context: &str,
        span: Span,
    ) -> Result<(Vec<Expr>, Type)> {
        // Values of one domain keep that domain, except in CASE, which may add a NULL.
        if let Some(domain) = exprs.first().map(|first| first.declared_ty().clone()).filter(|ty| ty.base() != ty)
            && context != "CASE"
            && exprs.iter().all(|expr| *expr.declared_ty() == domain && !matches!(expr, Expr::Parameter { .. }))
        {
            return Ok((exprs, domain));
        }
        let exprs = self.coerce_addresses_in_list(exprs);
        let types: Vec<Type> = exprs.iter().map(|expr| expr.ty().clone()).collect();
        let common = common_type(&types, context).map_err(|error| self.locate_error(error, span))?;
        let cast = |expr| self.coerce(expr, &common, CastKind::Implicit, span);
        let exprs = exprs.into_iter().map(cast).collect::<Result<Vec<_>>>()?;
        Ok((exprs, common))
    }

    /// A literal or parameter whose type is still unknown becomes text.
    pub(in crate::binder) fn resolve_unknown_to_text(&mut self, expr: Expr) -> Result<Expr> {
        if *expr.ty() != Type::Unknown {
            return Ok(expr);
        }
        self.coerce(expr, &Type::Text, CastKind::Implicit, Span::empty())
    }

    /// The clause being bound, for messages.
    pub(in crate::binder) fn current_clause_name(&self) -> &'static str {
        self.levels.last().map_or("SELECT", |level: &QueryLevel| level.clause)
    }
}

/// A value of a domain as one of its base type.
pub(in crate::binder) fn without_domain(value: Expr) -> Expr {
    if !value.declared_ty().is_domain() {
        return value;
    }
    Expr::Cast { to: value.ty().clone(), input: Box::new(value), kind: CastKind::Explicit }
}

fn is_widening_cast(from: &Type, to: &Type) -> bool {
    match from {
        Type::Int4 => matches!(to, Type::Int8 | Type::Numeric(_) | Type::Float8),
        Type::Int8 => matches!(to, Type::Numeric(_)),
        _ => false,
    }
}

/// Whether the cast of a constant gives the same value in every session and at all times.
pub(in crate::binder) fn is_foldable(value: &Value, from: &Type, to: &Type) -> bool {
    let to = to.base();
    match to {
        Type::Timestamptz(_) | Type::Time(_) | Type::Row(_) => false,
        _ if [from, to].iter().any(|ty| ty.base_type().is_some_and(|base| base.needs_session)) => false,
        Type::Named(_) if to.is_oid() && from.is_string() => true,
        // A user's type may have the name of a later built-in one.
        Type::Regtype if from.is_string() => {
            value.as_str().and_then(Type::by_spelling).is_some_and(|it| knows_type(&it))
        }
        Type::Array(element) => is_foldable(value, from, element),
        _ if to.is_oid() && !from.is_number() => *to == Type::Oid || *to == Type::Regtype,
        _ if to.is_oid() => *to == Type::Oid,
        // Words such as today, and orders of day and month, depend on the session.
        Type::Date | Type::Timestamp(_) if from.is_string() => value.as_str().is_some_and(is_iso_date),
        Type::Date | Type::Timestamp(_) => !matches!(from, Type::Timestamptz(_)),
        // A sign in front may count for all fields.
        Type::Interval(_) if from.is_string() => !value.as_str().is_some_and(|text| text.contains('-')),
        _ if to.is_string() => !text_depends_on_settings(from),
        _ => !(matches!(from, Type::Timestamptz(_) | Type::Json) || from.is_oid() && *from != Type::Oid),
    }
}

/// Whether the meaning of a text depends on the type's modifier, which a parameter lacks: as an `interval day`, `'5'`
/// is five days.
fn parsing_depends_on_typmod(ty: &Type) -> bool {
    matches!(ty, Type::Interval(Some(fields)) if *fields != IntervalFields::digits_only(fields.digits()))
}

/// Whether the text of a value of the type depends on settings of the session.
fn text_depends_on_settings(ty: &Type) -> bool {
    match ty.base() {
        Type::Array(element) => text_depends_on_settings(element),
        Type::Bytea | Type::Float4 | Type::Float8 | Type::Interval(_) | Type::Record | Type::Row(_) => true,
        Type::Date | Type::Timestamp(_) | Type::Timestamptz(_) | Type::Json => true,
        ty => ty.is_oid() && *ty != Type::Oid,
    }
}

fn is_iso_date(text: &str) -> bool {
    let bytes = text.as_bytes();
    bytes.len() >= 10
        && bytes[..4].iter().all(u8::is_ascii_digit)
        && bytes[4] == b'-'
        && bytes[7] == b'-'
        && !text.contains(|c: char| c.is_ascii_alphabetic() && c != 'T')
}
