//! LIKE, SIMILAR TO and the operators of regular expressions.

use crate::binder::Binder;
use crate::plan::{Expr, PatternArrayMatch};
use quorate_types::error::Result;
use quorate_types::{CastKind, Type};
use sqlparser::ast::{self, BinaryOperator as B, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn like(
        &mut self,
        input: &ast::Expr,
        pattern: &ast::Expr,
        escape: Option<&ast::Expr>,
        case_insensitive: bool,
        negated: bool,
    ) -> Result<Expr> {
        let span = Span::union(&input.span(), &pattern.span());
        if let Some((array, all)) = quantified_pattern(pattern) {
            let matching = PatternArrayMatch { regex: false, fold: case_insensitive, negated, all };
            return self.match_array(input, (&B::PGLikeMatch, matching), array, span);
        }
        let (mut input, pattern) = (self.expr(input)?, self.expr(pattern)?);
        // With ESCAPE the pattern is a `text`.
        if escape.is_none() {
            input = self.operand_in_schema(&B::PGLikeMatch, input, (pattern.ty(), None), span)?;
        }
        let escape = match escape {
            Some(escape) => {
                let bound = self.expr(escape)?;
                Some(Box::new(self.coerce(bound, &Type::Text, CastKind::Implicit, escape.span())?))
            }
            None => None,
        };
        self.build_like(input, pattern, escape, case_insensitive, negated, span)
    }

    pub(super) fn build_like(
        &mut self,
        input: Expr,
        pattern: Expr,
        escape: Option<Box<Expr>>,
        case_insensitive: bool,
        negated: bool,
        span: Span,
    ) -> Result<Expr> {
        let case_insensitive = case_insensitive || input.ty().is_citext();
        let symbol = if case_insensitive { "~~*" } else { "~~" };
        let (input, pattern) = self.coerce_pattern_operands(symbol, input, pattern, span)?;
        Ok(Expr::Like { input: Box::new(input), pattern: Box::new(pattern), escape, case_insensitive, negated })
    }

    /// `text SIMILAR TO pattern`: a regular expression over the pattern's translation.
    pub(super) fn similar(
        &mut self,
        input: &ast::Expr,
        pattern: &ast::Expr,
        escape: Option<&ast::Expr>,
        negated: bool,
    ) -> Result<Expr> {
        let span = Span::union(&input.span(), &pattern.span());
        let (input, mut pattern) = (self.expr(input)?, vec![self.expr(pattern)?]);
        if let Some(escape) = escape {
            pattern.push(self.expr(escape)?);
        }
        let pattern = self.call("similar_to_escape", pattern, span)?;
        self.regex(input, pattern, false, negated, span)
    }

    pub(super) fn regex(
        &mut self,
        input: Expr,
        pattern: Expr,
        case_insensitive: bool,
        negated: bool,
        span: Span,
    ) -> Result<Expr> {
        let case_insensitive = case_insensitive || input.ty().is_citext();
        let (input, pattern) = self.coerce_pattern_operands("~", input, pattern, span)?;
        Ok(Expr::Regex { input: Box::new(input), pattern: Box::new(pattern), case_insensitive, negated })
    }

    /// Both sides of LIKE or `~` as text; char(n) keeps its padding as PostgreSQL's does for LIKE.
    pub(super) fn coerce_pattern_operands(
        &mut self,
        symbol: &str,
        input: Expr,
        pattern: Expr,
        span: Span,
    ) -> Result<(Expr, Expr)> {
        if !input.ty().is_string() || !pattern.ty().is_string() {
            return Err(self.no_operator_error(symbol, input.ty(), pattern.ty(), span));
        }
        self.refuse_nondeterministic(
            if symbol == "~" { "regular expressions" } else { "LIKE" },
            &[&input, &pattern],
            span,
        )?;
        let input = match input.ty() {
            Type::Char(_) => input,
            _ => self.coerce(input, &Type::Text, CastKind::Implicit, span)?,
        };
        let pattern = self.coerce(pattern, &Type::Text, CastKind::Implicit, span)?;
        Ok((input.uncollated(), pattern.uncollated()))
    }
}

/// The array of `LIKE ANY (array)` and `LIKE ALL (array)`, and whether it was ALL.
pub(in crate::binder) fn quantified_pattern(pattern: &ast::Expr) -> Option<(&ast::Expr, bool)> {
    let ast::Expr::Function(function) = pattern else { return None };
    let name = function.name.to_string();
    let all = name.eq_ignore_ascii_case("all");
    match &function.args {
        ast::FunctionArguments::List(list) if all || name.eq_ignore_ascii_case("any") => match list.args.as_slice() {
            [ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(array))] => Some((array, all)),
            _ => None,
        },
        _ => None,
    }
}
