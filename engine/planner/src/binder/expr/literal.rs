//! Literals: numbers, strings, typed strings such as `DATE '2020-01-01'`, intervals, parameters.

use crate::binder::Binder;
use crate::plan::Expr;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, IntervalFields, Type, Value};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

/// Highest parameter number.
const MAX_PARAMETERS: usize = 65_535;

impl Binder<'_> {
    pub(in crate::binder) fn value(&mut self, value: &ast::ValueWithSpan) -> Result<Expr> {
        use ast::Value as V;
        let span = value.span;
        match &value.value {
            V::Number(digits, _) => match self.number(digits) {
                Ok((value, ty)) => Ok(Expr::literal(value, ty)),
                Err(error) => Err(self.locate_error(error, span)),
            },
            V::SingleQuotedString(text) | V::EscapedStringLiteral(text) | V::UnicodeStringLiteral(text) => {
                Ok(self.bind_string_constant(text, span))
            }
            V::NationalStringLiteral(text) => Ok(Expr::literal(Value::Bpchar(text.as_str().into()), Type::BPCHAR)),
            V::DollarQuotedString(text) => Ok(self.bind_string_constant(&text.value, span)),
            V::SingleQuotedByteStringLiteral(digits) => self.bit_string('b', digits, span),
            V::HexStringLiteral(digits) => self.bit_string('x', digits, span),
            V::Boolean(value) => Ok(Expr::bool(*value)),
            V::Null => Ok(Expr::null(Type::Unknown)),
            V::Placeholder(name) => self.parameter(name, span),
            _ => Err(self.locate_error(
                Error::unsupported("this form of literal is not supported", "Use a quoted string with a cast."),
                span,
            )),
        }
    }

    /// `B'101'` and `X'1f'`.
    fn bit_string(&mut self, prefix: char, digits: &str, span: Span) -> Result<Expr> {
        let text = Expr::literal(format!("{prefix}{digits}").into(), Type::Unknown);
        self.coerce(text, &quorate_types::named::base::bit::BIT.ty(), CastKind::Explicit, span)
    }

    /// An integer of the smallest of int4, int8, numeric that holds it; with a point or exponent, numeric.
    pub(in crate::binder) fn number(&self, digits: &str) -> Result<(Value, Type)> {
        if let Ok(value) = digits.parse::<i32>() {
            return Ok((Value::Int4(value), Type::Int4));
        }
        if let Ok(value) = digits.parse::<i64>() {
            return Ok((Value::Int8(value), Type::Int8));
        }
        Ok((Value::parse(digits, &Type::NUMERIC, &self.types)?, Type::NUMERIC))
    }

    pub(in crate::binder) fn parameter(&mut self, name: &str, span: Span) -> Result<Expr> {
        let number = name.strip_prefix('$').and_then(|digits| digits.parse::<usize>().ok());
        let Some(number) =
            number.filter(|number| (1..=MAX_PARAMETERS).contains(number) && self.use_positional_parameter(*number))
        else {
            return self.fail(SqlState::UNDEFINED_PARAMETER, format!("there is no parameter {name}"), span);
        };
        if self.parameters.len() < number {
            self.parameters.resize(number, None);
        }
        if self.deciding.len() < number {
            self.deciding.resize(number, 0);
        }
        self.deciding[number - 1] += 1;
        let ty = self.parameters[number - 1].clone().unwrap_or(Type::Unknown);
        Ok(Expr::Parameter { index: number - 1, ty })
    }

    /// `DATE '2020-01-01'`.
    pub(super) fn typed_string(&mut self, typed: &ast::TypedString) -> Result<Expr> {
        // {d '2020-01-01'} means DATE '2020-01-01'.
        let ast::TypedString { data_type, value, uses_odbc_syntax: _ } = typed;
        let ty = self.data_type(data_type)?;
        let text = self.value(value)?;
        self.coerce(text, &ty, CastKind::Explicit, value.span)
    }

    /// `INTERVAL '1 day'`, `INTERVAL '1' DAY`.
    pub(in crate::binder) fn interval(&mut self, interval: &ast::Interval) -> Result<Expr> {
        let ast::Interval { value, leading_field, leading_precision, last_field, fractional_seconds_precision } =
            interval;
        let span = value.span();
        let refused =
            || Error::unsupported("this form of interval literal is not supported", "Write INTERVAL '1 day 02:03:04'.");
        let text = self.expr(value)?;
        if !matches!(text, Expr::Literal { ty: Type::Unknown, .. } | Expr::Parameter { .. }) {
            return Err(self.locate_error(refused(), span));
        }
        // The parser puts the digits of `INTERVAL '...' SECOND(3)` into the leading precision.
        let digits = fractional_seconds_precision.or(*leading_precision);
        let digits = digits.map(|digits| digits.min(6) as u8);
        let name = |field: &ast::DateTimeField| field.to_string().to_lowercase();
        let fields = match (leading_field, digits) {
            (None, digits) => digits.map(IntervalFields::digits_only),
            (Some(first), digits) => {
                let last = last_field.as_ref().map(name);
                match IntervalFields::between(&name(first), last.as_deref(), digits) {
                    Some(fields) => Some(fields),
                    None => {
                        return self.fail(
                            SqlState::SYNTAX_ERROR,
                            "syntax error in the fields of INTERVAL".into(),
                            span,
                        );
                    }
                }
            }
        };
        self.coerce(text, &Type::Interval(fields), CastKind::Explicit, span)
    }

    /// Casts an expression of the tree: `CAST(x AS t)`, `x::t`.
    pub(super) fn explicit_cast(&mut self, expr: &ast::Expr, data_type: &ast::DataType) -> Result<Expr> {
        let ty = self.data_type(data_type)?;
        // The type of `ARRAY[...]::t[]` reaches the elements, so that an empty array has a type.
        if let (ast::Expr::Array(array), Type::Array(element)) = (expr, ty.base()) {
            let array = self.array_of(array, Some(element))?;
            return if *ty.base() == ty { Ok(array) } else { self.add_domain_check(array, &ty) };
        }
        // The vectors of the catalog count their elements from 0, as their text form does when it is read.
        if let (ast::Expr::Array(array), Type::Oidvector | Type::Int2vector) = (expr, &ty) {
            let args = vec![self.array_of(array, ty.element())?, Expr::literal(Value::text(" "), Type::Text)];
            let text = self.call("array_to_string", args, expr.span())?;
            return self.coerce(text, &ty, CastKind::Explicit, expr.span());
        }
        let input = self.expr(expr)?;
        self.coerce(input, &ty, CastKind::Explicit, expr.span())
    }
}
