//! Operators as they are written: which symbol stands for which operation. `operator.rs` finds the types.

use super::is_row;
use super::operator::is_long_chain;
use crate::binder::Binder;
use crate::plan::{CompareOp, Expr, Operator};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use sqlparser::ast::{self, BinaryOperator as B, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn binary_op(&mut self, left: &ast::Expr, op: &B, right: &ast::Expr, whole: &ast::Expr) -> Result<Expr> {
        match op {
            B::And => return self.bind_and_or_chain(whole, true),
            B::Or => return self.bind_and_or_chain(whole, false),
            _ => {}
        }
        if let Some(compare) = compare_op(op).filter(|_| is_row(left)) {
            let bound = self.compare_rows((compare, Some(op)), left, right, whole.span())?;
            self.note_row_operator(op, [left, right], &bound);
            return Ok(bound);
        }
        let span = if is_long_chain(left) { right.span() } else { whole.span() };
        if *op == B::Overlaps {
            return self.overlaps(left, right, span);
        }
        let trees = [left, right];
        let (left, bound) = (self.expr(left)?, self.expr(right)?);
        let left = self.operand_in_schema(op, left, (bound.ty(), Some(right)), span)?;
        if self.is_noting_extension_members() {
            return self.apply_and_note_operator(op, trees, left, bound, span);
        }
        self.apply_operator(op, left, bound, span)
    }

    /// `(start, end) OVERLAPS (start, end)`; an end may be a length.
    fn overlaps(&mut self, left: &ast::Expr, right: &ast::Expr, span: Span) -> Result<Expr> {
        let mut args = Vec::with_capacity(4);
        for (side, name) in [(left, "left"), (right, "right")] {
            let fields = self.row_parts(side)?;
            if fields.len() != 2 {
                let message = format!("wrong number of parameters on {name} side of OVERLAPS expression");
                return self.fail(SqlState::SYNTAX_ERROR, message, side.span());
            }
            args.extend(fields);
        }
        self.call("overlaps", args, span)
    }

    /// Operators of jsonb that are functions by another name.
    fn json_operator(&mut self, op: &B, left: Expr, right: Expr, span: Span) -> Result<Expr> {
        let silent = |left: Expr, right: Expr| {
            let variables = Expr::literal(Value::text("{}"), Type::Unknown);
            vec![left, right, variables, Expr::bool(true)]
        };
        match op {
            B::Minus => self.call("jsonb_delete", vec![left, right], span),
            B::HashMinus => self.call("jsonb_delete_path", vec![left, right], span),
            B::QuestionPipe => self.call("jsonb_exists_any", vec![left, right], span),
            B::QuestionAnd => self.call("jsonb_exists_all", vec![left, right], span),
            // These give NULL where the functions fail.
            B::AtQuestion => self.call("jsonb_path_exists", silent(left, right), span),
            _ => self.call("jsonb_path_match", silent(left, right), span),
        }
    }

    /// AND or OR over all operands of a chain; the chain is as deep as it is long, so no recursion.
    fn bind_and_or_chain(&mut self, whole: &ast::Expr, and: bool) -> Result<Expr> {
        let mut operands = Vec::new();
        let mut rest = whole;
        let own = if and { B::And } else { B::Or };
        while let ast::Expr::BinaryOp { left, op, right } = rest
            && *op == own
        {
            operands.push(&**right);
            rest = left;
        }
        operands.push(rest);
        let clause = if and { "AND" } else { "OR" };
        let mut parts = Vec::with_capacity(operands.len());
        for operand in operands.into_iter().rev() {
            let bound = self.expr(operand)?;
            parts.push(self.coerce_to_boolean(bound, clause, operand.span())?);
        }
        Ok(if and { Expr::And(parts) } else { Expr::Or(parts) })
    }

    pub(in crate::binder) fn apply_operator(&mut self, op: &B, left: Expr, right: Expr, span: Span) -> Result<Expr> {
        if let Some(op) = compare_op(op) {
            return self.compare(op, left, right, span);
        }
        let (left, right) = (self.address_operand(left, op), self.address_operand(right, op));
        let is_of_texts = matches!(op, B::Modulo | B::AtAt | B::Custom(_) | B::PGCustomBinaryOperator(_))
            && left.ty().is_string()
            && right.ty().is_string();
        let is_special = |ty: &Type| ty.base_type().is_some() || ty.extension().is_some() || ty.is_row();
        if is_of_texts || is_special(left.ty()) || is_special(right.ty()) {
            let operands = [left.clone(), right.clone()];
            if let Some(call) = self.bind_operator_via_function(&op.to_string(), &operands, span)? {
                return Ok(call);
            }
        }
        let is_json = matches!(op, B::HashMinus | B::QuestionPipe | B::QuestionAnd | B::AtQuestion | B::AtAt);
        if *left.ty() == Type::Jsonb && (is_json || *op == B::Minus) {
            return self.json_operator(op, left, right, span);
        }
        if let Some(op) = operator(op) {
            return self.binary(op, left, right, span);
        }
        match op {
            B::PGRegexMatch => self.regex(left, right, false, false, span),
            B::PGRegexIMatch => self.regex(left, right, true, false, span),
            B::PGRegexNotMatch => self.regex(left, right, false, true, span),
            B::PGRegexNotIMatch => self.regex(left, right, true, true, span),
            B::PGLikeMatch => self.build_like(left, right, None, false, false, span),
            B::PGILikeMatch => self.build_like(left, right, None, true, false, span),
            B::PGNotLikeMatch => self.build_like(left, right, None, false, true, span),
            B::PGNotILikeMatch => self.build_like(left, right, None, true, true, span),
            B::PGStartsWith => self.call("starts_with", vec![left, right], span),
            B::PGCustomBinaryOperator(name) => match name.last().and_then(|symbol| named_operator(symbol)) {
                Some(op) => self.apply_operator(&op, left, right, span),
                None => Err(self.no_operator_error(&name.join("."), left.ty(), right.ty(), span)),
            },
            other => Err(self.no_operator_error(&other.to_string(), left.ty(), right.ty(), span)),
        }
    }

    pub(super) fn unary_op(&mut self, op: &ast::UnaryOperator, input: &ast::Expr, span: Span) -> Result<Expr> {
        use ast::UnaryOperator as U;
        if let (U::Minus, ast::Expr::BinaryOp { left, op: B::PGExp, right }) = (op, input) {
            // A minus binds tighter than a power.
            let (base, exponent) = (self.unary_op(op, left, span)?, self.expr(right)?);
            return self.binary(Operator::Pow, base, exponent, span);
        }
        // A minus belongs to the digits, so that the smallest integer can be written.
        match (op, int4_boundary_literal(input)) {
            (U::Minus, Some(1..)) => return Ok(Expr::literal(Value::Int4(i32::MIN), Type::Int4)),
            (U::Minus, Some(negative)) => return Ok(Expr::literal(Value::Int8(-negative), Type::Int8)),
            _ => {}
        }
        let bound = self.expr(input)?;
        if bound.ty().base_type().is_some()
            && let Some(call) = self.bind_operator_via_function(&op.to_string(), std::slice::from_ref(&bound), span)?
        {
            return Ok(call);
        }
        match op {
            U::Minus => self.negate(bound, span),
            U::Plus if bound.ty().is_number() => Ok(super::coerce::without_domain(bound)),
            U::Not => {
                let condition = self.coerce_to_boolean(bound, "NOT", input.span())?;
                Ok(Expr::Not(Box::new(condition)))
            }
            U::BitwiseNot if bound.ty().is_integer() => {
                let ones = Expr::literal(Value::Int2(-1), Type::Int2);
                self.binary(Operator::BitXor, bound, ones, span)
            }
            U::PGAbs => self.call("abs", vec![bound], span),
            U::PGSquareRoot => self.call("sqrt", vec![bound], span),
            U::PGCubeRoot => self.call("cbrt", vec![bound], span),
            other => {
                let message = format!("operator does not exist: {other} {}", bound.ty().sql_name());
                let error = Error::new(SqlState::UNDEFINED_FUNCTION, message).with_hint(
                    "No operator matches the given name and argument type. You might need to add an explicit type cast.",
                );
                Err(self.locate_error(error, span))
            }
        }
    }
}

pub(super) fn compare_op(op: &B) -> Option<CompareOp> {
    match op {
        B::Eq => Some(CompareOp::Eq),
        B::NotEq => Some(CompareOp::Ne),
        B::Lt => Some(CompareOp::Lt),
        B::LtEq => Some(CompareOp::Le),
        B::Gt => Some(CompareOp::Gt),
        B::GtEq => Some(CompareOp::Ge),
        B::PGCustomBinaryOperator(name) => name
            .last()
            .and_then(|symbol| named_operator(symbol))
            .and_then(|op| if matches!(op, B::PGCustomBinaryOperator(_)) { None } else { compare_op(&op) }),
        _ => None,
    }
}

fn operator(op: &B) -> Option<Operator> {
    Some(match op {
        B::Plus => Operator::Add,
        B::Minus => Operator::Sub,
        B::Multiply => Operator::Mul,
        B::Divide => Operator::Div,
        B::Modulo => Operator::Rem,
        B::PGExp => Operator::Pow,
        B::BitwiseAnd => Operator::BitAnd,
        B::BitwiseOr => Operator::BitOr,
        B::PGBitwiseXor => Operator::BitXor,
        B::PGBitwiseShiftLeft => Operator::ShiftLeft,
        B::PGBitwiseShiftRight => Operator::ShiftRight,
        B::StringConcat => Operator::Concat,
        B::AtArrow => Operator::Contains,
        B::ArrowAt => Operator::ContainedBy,
        B::PGOverlap => Operator::Overlaps,
        B::Arrow => Operator::JsonGet,
        B::LongArrow => Operator::JsonGetText,
        B::HashArrow => Operator::JsonGetPath,
        B::HashLongArrow => Operator::JsonGetPathText,
        B::Question => Operator::JsonExists,
        _ => return None,
    })
}

/// The operator inside `OPERATOR(pg_catalog.~)`.
pub(super) fn named_operator(symbol: &str) -> Option<B> {
    Some(match symbol {
        "=" => B::Eq,
        "<>" | "!=" => B::NotEq,
        "<" => B::Lt,
        "<=" => B::LtEq,
        ">" => B::Gt,
        ">=" => B::GtEq,
        "+" => B::Plus,
        "-" => B::Minus,
        "*" => B::Multiply,
        "/" => B::Divide,
        "%" => B::Modulo,
        "||" => B::StringConcat,
        "~" => B::PGRegexMatch,
        "~*" => B::PGRegexIMatch,
        "!~" => B::PGRegexNotMatch,
        "!~*" => B::PGRegexNotIMatch,
        "~~" => B::PGLikeMatch,
        "~~*" => B::PGILikeMatch,
        "!~~" => B::PGNotLikeMatch,
        "!~~*" => B::PGNotILikeMatch,
        "^" => B::PGExp,
        "&" => B::BitwiseAnd,
        "|" => B::BitwiseOr,
        "#" => B::PGBitwiseXor,
        "<<" => B::PGBitwiseShiftLeft,
        ">>" => B::PGBitwiseShiftRight,
        "@>" => B::AtArrow,
        "<@" => B::ArrowAt,
        "&&" => B::PGOverlap,
        "->" => B::Arrow,
        "->>" => B::LongArrow,
        "#>" => B::HashArrow,
        "#>>" => B::HashLongArrow,
        "#-" => B::HashMinus,
        "?" => B::Question,
        "?|" => B::QuestionPipe,
        "?&" => B::QuestionAnd,
        "@?" => B::AtQuestion,
        "@@" => B::AtAt,
        "^@" => B::PGStartsWith,
        _ => return None,
    })
}

/// The value of `2147483648` under minuses and parentheses: the one number whose sign decides between int4 and int8.
fn int4_boundary_literal(expr: &ast::Expr) -> Option<i64> {
    match expr {
        ast::Expr::Value(literal) => {
            matches!(&literal.value, ast::Value::Number(digits, _) if digits == "2147483648").then_some(1 << 31)
        }
        ast::Expr::Nested(inner) => int4_boundary_literal(inner),
        ast::Expr::UnaryOp { op: ast::UnaryOperator::Minus, expr } => int4_boundary_literal(expr).map(|value| -value),
        _ => None,
    }
}
