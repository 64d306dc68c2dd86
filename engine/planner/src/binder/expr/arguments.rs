//! Arguments other than plain positional ones: named arguments, and `VARIADIC array`.

use super::functions::{self, OverloadChoice};
use crate::binder::{Binder, scope};
use crate::plan::Expr;
use quorate_function::syntax;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::borrow::Cow;

/// The name and value of `name => value`.
pub(in crate::binder) fn as_named_argument(arg: &ast::FunctionArg) -> Option<(String, &ast::Expr)> {
    use ast::{FunctionArg, FunctionArgExpr};
    match arg {
        FunctionArg::Named { name, arg: FunctionArgExpr::Expr(expr), operator: _ }
        | FunctionArg::ExprNamed { name: ast::Expr::Identifier(name), arg: FunctionArgExpr::Expr(expr), operator: _ } => {
            Some((scope::ident(name), expr))
        }
        _ => None,
    }
}

/// The value of an argument without a name; `t.*` is a row.
pub(in crate::binder) fn as_positional_argument(arg: &ast::FunctionArg) -> Option<Cow<'_, ast::Expr>> {
    match arg {
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => Some(Cow::Borrowed(expr)),
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::QualifiedWildcard(name)) => {
            let star = ast::helpers::attached_token::AttachedToken::empty();
            Some(Cow::Owned(ast::Expr::QualifiedWildcard(name.clone(), star)))
        }
        _ => None,
    }
}

impl Binder<'_> {
    /// Binds the arguments of a call, in the order of its parameters. The last ones have the `names`.
    pub(in crate::binder) fn arguments(
        &mut self,
        function: &str,
        args: &[&ast::Expr],
        names: &[String],
        span: Span,
    ) -> Result<Vec<Expr>> {
        let mut bound = Vec::with_capacity(args.len());
        for (place, arg) in args.iter().enumerate() {
            bound.push(match arg {
                ast::Expr::Prefixed { prefix, value } if prefix.value.eq_ignore_ascii_case("variadic") => {
                    self.bind_variadic_argument(function, value, place + 1 == args.len())?
                }
                // The standard writes the form as a bare word.
                ast::Expr::Identifier(form) if (function, place) == ("normalize", 1) && is_normal_form(form) => {
                    Expr::literal(Value::text(form.value.as_str()), Type::Text)
                }
                _ => self.expr(arg)?,
            });
        }
        if matches!(function, "pg_typeof" | "coalesce") {
            self.make_base_casts_explicit(args.iter().copied(), &mut bound)?;
        } else if function == "grouping" || function.ends_with("populate_record") {
            self.make_each_base_cast_explicit(args.iter().copied(), &mut bound)?;
        }
        if names.is_empty() { Ok(bound) } else { self.reorder_named_arguments(function, bound, names, span) }
    }

    fn bind_variadic_argument(&mut self, function: &str, array: &ast::Expr, is_last: bool) -> Result<Expr> {
        if !is_last {
            return self.fail(
                SqlState::SYNTAX_ERROR,
                "VARIADIC must come before the last argument".into(),
                array.span(),
            );
        }
        let value = match self.expr(array)? {
            value if *value.ty() == Type::Unknown => {
                self.coerce(value, &Type::array_of(Type::Text), CastKind::Implicit, array.span())?
            }
            value => value,
        };
        let Some(element) = value.ty().element() else {
            return self.fail(SqlState::DATATYPE_MISMATCH, "VARIADIC argument must be an array".into(), array.span());
        };
        if !functions::scalar_signatures(function).unwrap_or_default().iter().any(|signature| signature.variadic) {
            let message = format!("function {function} does not take VARIADIC");
            return self.fail(SqlState::UNDEFINED_FUNCTION, message, array.span());
        }
        Ok(Expr::Call { function: &syntax::VARIADIC, ty: Type::array_of(element.clone()), args: vec![value] })
    }

    /// Parameters that were left out before others have their defaults.
    fn reorder_named_arguments(
        &mut self,
        function: &str,
        mut args: Vec<Expr>,
        names: &[String],
        span: Span,
    ) -> Result<Vec<Expr>> {
        let types: Vec<Type> = args.iter().map(|arg| arg.ty().clone()).collect();
        if let Some((_, twice)) = names.iter().enumerate().find(|(at, name)| names[..*at].contains(name)) {
            return self.fail(SqlState::SYNTAX_ERROR, format!("argument name \"{twice}\" used more than once"), span);
        }
        let mut named: Vec<(&String, Expr)> = names.iter().zip(args.split_off(args.len() - names.len())).collect();
        for (name, default) in functions::parameter_names(function).unwrap_or_default().into_iter().skip(args.len()) {
            match (named.iter().position(|(known, _)| *known == name), default) {
                (Some(at), _) => args.push(named.remove(at).1),
                (None, Some(default)) if !named.is_empty() => {
                    let value = if default == "NULL" { Value::Null } else { Value::text(default) };
                    args.push(Expr::literal(value, Type::Unknown))
                }
                (None, _) => break,
            }
        }
        if named.is_empty() { Ok(args) } else { Err(self.no_function_error(function, &types, span)) }
    }

    /// The signature for these arguments, and the arguments cast to it; `None` if no signature fits.
    pub(in crate::binder) fn resolve_call(
        &mut self,
        name: &str,
        args: &mut Vec<Expr>,
        span: Span,
    ) -> Result<Option<OverloadChoice>> {
        // JDBC sends the result of `{? = call f(?)}` as one more argument, of this type.
        args.retain(|arg| !matches!(arg, Expr::Parameter { ty: Type::Void, .. }));
        *args = self.address_arguments(std::mem::take(args), name);
        let name = self.case_insensitive_variant(name, args, span)?;
        let spread = |arg: &Expr| arg.ty().element().filter(|_| arg.is_variadic()).cloned();
        let types: Vec<Type> = args.iter().map(|arg| spread(arg).unwrap_or_else(|| arg.ty().clone())).collect();
        let choice = functions::scalar_signatures(name).and_then(|found| functions::choose(found, &types));
        let is_spread = args.last().is_some_and(Expr::is_variadic);
        let choice = choice.filter(|choice| (!is_spread || choice.takes_variadic) && self.allows_function_call(name));
        let Some(choice) = choice else { return Ok(None) };
        self.require_function_use(name, &choice.args);
        self.note_built_in(&choice);
        self.note_extension_call(name, span);
        self.note_extension_call_casts(name, &types, &choice.args, span);
        *args = self.cast_args(&choice, std::mem::take(args), span)?;
        self.collate_search(name, args, span)?;
        if let Some(setting) = choice.function.setting() {
            args.push(self.call("current_setting", vec![Expr::literal(setting.into(), Type::Text)], span)?);
        }
        Ok(Some(choice))
    }

    /// The error for a function that PostgreSQL has and Quorate has not.
    pub(in crate::binder) fn missing_builtin_error(&self, name: &str, span: Span) -> Option<Error> {
        if let Some((extension, _)) = quorate_function::extension::extension_of_function(name) {
            let error = Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {name} does not exist"));
            let hint = format!("It comes with CREATE EXTENSION {}.", crate::catalog::quote_ident(extension.name));
            return Some(self.locate_error(error.with_hint(hint), span));
        }
        if quorate_function::is_sql_json(name) {
            return Some(self.locate_error(super::newer::sql_json_unsupported_error(name), span));
        }
        // These are syntax in PostgreSQL, and so not among its functions.
        let is_of_xml = matches!(name, "xmlconcat" | "xmlforest" | "xmlparse");
        (is_of_xml || quorate_function::is_in_postgres(name))
            .then(|| self.locate_error(quorate_function::unsupported_function_error(name), span))
    }
}

fn is_normal_form(word: &ast::Ident) -> bool {
    word.quote_style.is_none()
        && ["nfc", "nfd", "nfkc", "nfkd"].iter().any(|form| form.eq_ignore_ascii_case(&word.value))
}
