//! The tests that begin with IS, BETWEEN, and CASE.

use super::is_row;
use crate::binder::Binder;
use crate::plan::{CompareOp, Expr};
use quorate_types::Type;
use quorate_types::error::{Error, Result};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn is_null(&mut self, input: &ast::Expr, negated: bool) -> Result<Expr> {
        let input = self.expr(input)?;
        let input = match input {
            // Any type will do for a parameter here, so another use decides it.
            Expr::Parameter { index, ty: Type::Unknown } => {
                self.deciding[index] -= 1;
                input
            }
            input => self.resolve_unknown_to_text(input)?,
        };
        Ok(Expr::IsNull { input: Box::new(input), negated })
    }

    pub(super) fn is_truth(
        &mut self,
        input: &ast::Expr,
        value: Option<bool>,
        negated: bool,
        clause: &str,
    ) -> Result<Expr> {
        let bound = self.expr(input)?;
        let bound = self.coerce_to_boolean(bound, clause, input.span())?;
        Ok(Expr::IsTruth { input: Box::new(bound), value, negated })
    }

    pub(super) fn is_distinct(&mut self, left: &ast::Expr, right: &ast::Expr, negated: bool) -> Result<Expr> {
        let span = Span::union(&left.span(), &right.span());
        if is_row(left) && is_row(right) {
            return self.bind_row_is_distinct(left, right, negated, span);
        }
        let (left, right) = (self.expr(left)?, self.expr(right)?);
        let (left, right) = self.coerce_for_comparison("=", left, right, span)?;
        Ok(Expr::Distinct { left: Box::new(left), right: Box::new(right), negated })
    }

    /// `a BETWEEN b AND c` is `a >= b AND a <= c`; with SYMMETRIC, either bound may be the lower one.
    pub(super) fn between(
        &mut self,
        input: &ast::Expr,
        negated: bool,
        low: &ast::Expr,
        high: &ast::Expr,
    ) -> Result<Expr> {
        let span = input.span();
        let symmetric = symmetric_bound(low);
        if is_row(input) {
            let both = self.row_between(input, (symmetric.unwrap_or(low), high), symmetric.is_some())?;
            return Ok(if negated { Expr::Not(Box::new(both)) } else { both });
        }
        let input = self.expr(input)?;
        let (low, high) = (self.expr(symmetric.unwrap_or(low))?, self.expr(high)?);
        self.fix_parameter_types(&input);
        let mut within = |input: &Expr, low: Expr, high: Expr| {
            let above = self.compare(CompareOp::Ge, input.clone(), low, span)?;
            let below = self.compare(CompareOp::Le, input.clone(), high, span)?;
            Ok::<_, Error>(Expr::And(vec![above, below]))
        };
        let both = |input: &Expr| match symmetric {
            None => within(input, low, high),
            Some(_) => {
                let one_way = within(input, low.clone(), high.clone())?;
                Ok(Expr::Or(vec![one_way, within(input, high, low)?]))
            }
        };
        // PostgreSQL calls a function with effects twice.
        let is_volatile = matches!(&input, Expr::Call { function, .. } if function.is_volatile());
        let both = if is_volatile { both(&input)? } else { Expr::with_shared_value(input, both)? };
        Ok(if negated { Expr::Not(Box::new(both)) } else { both })
    }

    pub(super) fn case(
        &mut self,
        operand: Option<&ast::Expr>,
        conditions: &[ast::CaseWhen],
        otherwise: Option<&ast::Expr>,
        span: Span,
    ) -> Result<Expr> {
        let Some(operand) = operand else { return self.bind_case_branches(None, conditions, otherwise, span) };
        let bound = self.expr(operand)?;
        let bound = self.resolve_unknown_to_text(bound)?;
        self.fix_parameter_types(&bound);
        Expr::with_shared_value(bound, |operand| self.bind_case_branches(Some(operand), conditions, otherwise, span))
    }

    /// CASE, whose conditions are compared with the operand if there is one.
    fn bind_case_branches(
        &mut self,
        operand: Option<&Expr>,
        conditions: &[ast::CaseWhen],
        otherwise: Option<&ast::Expr>,
        span: Span,
    ) -> Result<Expr> {
        let mut tests = Vec::with_capacity(conditions.len());
        let mut results = Vec::with_capacity(conditions.len() + 1);
        for ast::CaseWhen { condition, result } in conditions {
            let test = self.expr(condition)?;
            tests.push(match operand {
                Some(operand) => self.compare(CompareOp::Eq, operand.clone(), test, condition.span())?,
                None => self.coerce_to_boolean(test, "CASE/WHEN", condition.span())?,
            });
            results.push(self.expr(result)?);
        }
        let has_otherwise = otherwise.is_some();
        if let Some(otherwise) = otherwise {
            // ELSE goes first: among types that convert to each other, the result has that of ELSE.
            results.insert(0, self.expr(otherwise)?);
        }
        let (mut results, ty) = self.coerce_to_common_type(results, "CASE", span)?;
        let otherwise = has_otherwise.then(|| Box::new(results.remove(0)));
        Ok(Expr::Case { branches: tests.into_iter().zip(results).collect(), otherwise, ty })
    }
}

/// The first bound of `BETWEEN SYMMETRIC a AND b`.
pub(in crate::binder) fn symmetric_bound(low: &ast::Expr) -> Option<&ast::Expr> {
    match low {
        ast::Expr::Prefixed { prefix, value } if prefix.value.eq_ignore_ascii_case("symmetric") => Some(value),
        _ => None,
    }
}
