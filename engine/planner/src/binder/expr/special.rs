//! Functions that the standard spells with words: EXTRACT, SUBSTRING, TRIM, POSITION, OVERLAY, AT TIME ZONE and so on.

use crate::binder::Binder;
use crate::plan::Expr;
use quorate_types::error::{Error, Result};
use quorate_types::{Type, Value};
use sqlparser::ast::{self, Spanned};

impl Binder<'_> {
    /// The forms that `Binder::expr` does not know itself.
    pub(in crate::binder) fn bind_keyword_function(&mut self, expr: &ast::Expr) -> Result<Expr> {
        use ast::Expr as E;
        let span = expr.span();
        match expr {
            // A comma instead of FROM means the same.
            E::Extract { field, syntax: _, expr: input } => {
                let field = match field {
                    ast::DateTimeField::Custom(name) => name.value.to_lowercase(),
                    known => known.to_string().to_lowercase(),
                };
                let field = Expr::literal(Value::text(field), Type::Unknown);
                let input = self.expr(input)?;
                self.call("extract", vec![field, input], span)
            }
            E::Ceil { expr: input, field: ast::CeilFloorKind::DateTimeField(ast::DateTimeField::NoDateTime) } => {
                self.bind_call_by_name("ceil", &[input], span)
            }
            E::Floor { expr: input, field: ast::CeilFloorKind::DateTimeField(ast::DateTimeField::NoDateTime) } => {
                self.bind_call_by_name("floor", &[input], span)
            }
            E::Position { expr: part, r#in: whole } => self.bind_call_by_name("position", &[whole, part], span),
            // SUBSTR, and commas instead of FROM and FOR, mean the same.
            E::Substring { expr: input, substring_from, substring_for, special: _, shorthand: _ } => {
                self.substring(input, substring_from.as_deref(), substring_for.as_deref(), span)
            }
            E::Trim { trim_where, trim_what, expr: input, trim_characters } => {
                let name = match trim_where {
                    None | Some(ast::TrimWhereField::Both) => "btrim",
                    Some(ast::TrimWhereField::Leading) => "ltrim",
                    Some(ast::TrimWhereField::Trailing) => "rtrim",
                };
                let mut args: Vec<&ast::Expr> = vec![input];
                args.extend(trim_what.as_deref());
                args.extend(trim_characters.iter().flatten());
                self.bind_call_by_name(name, &args, span)
            }
            E::Overlay { expr: input, overlay_what, overlay_from, overlay_for } => {
                let mut args: Vec<&ast::Expr> = vec![input, overlay_what, overlay_from];
                args.extend(overlay_for.as_deref());
                self.bind_call_by_name("overlay", &args, span)
            }
            E::IsNormalized { expr: input, form, negated } => {
                let form = form.iter().map(|form| Expr::literal(Value::text(form.to_string()), Type::Text));
                let args = [self.expr(input)?].into_iter().chain(form).collect();
                let holds = self.call("is_normalized", args, span)?;
                Ok(if *negated { Expr::Not(Box::new(holds)) } else { holds })
            }
            E::AtTimeZone { timestamp, time_zone } => self.bind_call_by_name("timezone", &[time_zone, timestamp], span),
            _ => Err(self.locate_error(
                Error::unsupported("this form of expression is not supported", "Use plain functions and operators."),
                span,
            )),
        }
    }

    fn bind_call_by_name(&mut self, name: &str, args: &[&ast::Expr], span: sqlparser::tokenizer::Span) -> Result<Expr> {
        let mut bound = Vec::with_capacity(args.len());
        for arg in args {
            bound.push(self.expr(arg)?);
        }
        self.call(name, bound, span)
    }

    /// `SUBSTRING(x FROM a FOR b)`; without FROM it begins at the first character.
    fn substring(
        &mut self,
        input: &ast::Expr,
        from: Option<&ast::Expr>,
        length: Option<&ast::Expr>,
        span: sqlparser::tokenizer::Span,
    ) -> Result<Expr> {
        let mut args = vec![self.expr(input)?];
        args.push(match from {
            Some(from) => self.expr(from)?,
            None => Expr::literal(Value::Int4(1), Type::Int4),
        });
        if let Some(length) = length {
            args.push(self.expr(length)?);
        }
        self.call("substring", args, span)
    }
}
