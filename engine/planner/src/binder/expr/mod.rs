//! Binds expressions. This file has one arm for each form of the syntax tree, and the others do the work.
//!
//! ```text
//!   values      literal.rs, data_type.rs, coerce.rs (casts), collation.rs, system_column.rs
//!   operators   operator.rs, operator_schema.rs, row_ops.rs (rows, IN, ANY, ALL), any_operator.rs, subquery.rs
//!   calls       call.rs, arguments.rs, functions/ (overloads), special.rs (EXTRACT, SUBSTRING, ...)
//!   windows     window.rs, window_frame.rs, within_group.rs
//!   parts       subscript.rs, whole_row.rs, composite.rs
//! ```

mod any_operator;
pub(super) mod arguments;
pub(super) mod call;
pub(super) mod coerce;
pub(super) mod collation;
mod composite;
pub(super) mod data_type;
pub(super) mod functions;
mod literal;
pub(super) mod operator;
pub(super) mod operator_schema;
pub(super) mod row_ops;
mod special;
mod subquery;
pub(super) mod subscript;
mod system_column;
pub(super) mod whole_row;
pub(super) mod window;
mod window_frame;
mod within_group;

use super::Binder;
use super::scope::{self, ident};
use crate::plan::{ArrayMatch, CompareOp, Expr, Operator};
use operator::is_long_chain;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value, meter, stack};
use row_ops::unnest;
use sqlparser::ast::{self, BinaryOperator as B, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// Binds an expression in the current level.
    pub(super) fn expr(&mut self, expr: &ast::Expr) -> Result<Expr> {
        meter::keep(size_of::<Expr>());
        meter::spend(16)?;
        stack::deeper(|| self.form(expr))
    }

    fn form(&mut self, expr: &ast::Expr) -> Result<Expr> {
        use ast::Expr as E;
        match expr {
            E::Identifier(name) => self.identifier(name),
            E::CompoundIdentifier(parts) => self.compound(parts),
            E::CompoundFieldAccess { root, access_chain } => self.subscripts(root, access_chain),
            E::Nested(inner) => self.expr(inner),
            E::Value(value) => self.value(value),
            E::TypedString(typed) => self.typed_string(typed),
            E::Interval(interval) => self.interval(interval),
            E::Cast { kind: ast::CastKind::Cast | ast::CastKind::DoubleColon, expr, data_type, format: None } => {
                self.explicit_cast(expr, data_type)
            }
            E::BinaryOp { left, op, right } => self.binary_op(left, op, right, expr),
            E::UnaryOp { op, expr: input } => self.unary_op(op, input, expr.span()),
            E::IsNull(input) => self.is_null(input, false),
            E::IsNotNull(input) => self.is_null(input, true),
            E::IsTrue(input) => self.is_truth(input, Some(true), false, "IS TRUE"),
            E::IsNotTrue(input) => self.is_truth(input, Some(true), true, "IS NOT TRUE"),
            E::IsFalse(input) => self.is_truth(input, Some(false), false, "IS FALSE"),
            E::IsNotFalse(input) => self.is_truth(input, Some(false), true, "IS NOT FALSE"),
            E::IsUnknown(input) => self.is_truth(input, None, false, "IS UNKNOWN"),
            E::IsNotUnknown(input) => self.is_truth(input, None, true, "IS NOT UNKNOWN"),
            E::IsDistinctFrom(left, right) => self.is_distinct(left, right, false),
            E::IsNotDistinctFrom(left, right) => self.is_distinct(left, right, true),
            E::Between { expr: input, negated, low, high } => self.between(input, *negated, low, high),
            E::Like { negated, any: true, expr: input, pattern, escape_char } => {
                self.like_any(input, pattern, escape_char.as_deref(), false, *negated)
            }
            E::ILike { negated, any: true, expr: input, pattern, escape_char } => {
                self.like_any(input, pattern, escape_char.as_deref(), true, *negated)
            }
            E::Like { negated, any: false, expr: input, pattern, escape_char } => {
                self.like(input, pattern, escape_char.as_deref(), false, *negated)
            }
            E::ILike { negated, any: false, expr: input, pattern, escape_char } => {
                self.like(input, pattern, escape_char.as_deref(), true, *negated)
            }
            E::In { expr: input, target, negated, global: false } => self.in_target(input, target, *negated),
            // SOME is another word for ANY.
            E::AnyOp { left, compare_op, right, is_some: _ } => self.quantified(left, compare_op, right, false),
            E::AllOp { left, compare_op, right } => self.quantified(left, compare_op, right, true),
            E::Case { case_token: _, end_token: _, operand, conditions, else_result } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref(), expr.span())
            }
            E::Exists { subquery, negated } => self.exists(subquery, *negated),
            E::Subquery(query) => self.scalar_subquery(query),
            E::Array(array) => self.array_of(array, None),
            E::Function(function) => self.function(function),
            E::Tuple(_) => self.row(expr),
            E::Collate { expr: input, collation } => self.collate(input, collation),
            E::QualifiedWildcard(name, _) => self.row_of_table(name),
            E::SimilarTo { negated, expr: input, pattern, escape_char } => {
                self.similar(input, pattern, escape_char.as_deref(), *negated)
            }
            E::Prefixed { prefix, value } if let Some(name) = crate::parser::prefix_operator_name(prefix) => {
                self.named_prefix(name, value, prefix.span)
            }
            other => self.special(other),
        }
    }

    fn identifier(&mut self, name: &ast::Ident) -> Result<Expr> {
        let bound = self.bare_column(name).or_else(|error| {
            let goes_before_variables = self.variables.is_some() && error.is(SqlState::UNDEFINED_COLUMN);
            goes_before_variables.then(|| self.named_relation(name)).flatten().ok_or(error)
        });
        let bound = self.or_variable(std::slice::from_ref(name), bound);
        // A few functions of the standard are called without parentheses and arrive as names.
        match bound {
            Err(error) => {
                let call = match name.quote_style {
                    None => self.call_without_parentheses(&ident(name))?,
                    Some(_) => None,
                };
                call.or_else(|| self.named_relation(name)).ok_or(error)
            }
            found => found,
        }
    }

    pub(super) fn compound(&mut self, parts: &[ast::Ident]) -> Result<Expr> {
        let column = self.qualified_column(parts);
        self.or_variable(parts, column)
    }

    /// `table.*` as an argument: the row.
    fn row_of_table(&mut self, name: &ast::ObjectName) -> Result<Expr> {
        if let Some((ty, fields)) = self.variable_fields(name)? {
            return Ok(Expr::Row { fields: fields.into_iter().map(|(_, field)| field).collect(), ty });
        }
        let (schema, table) = self.qualified(name)?;
        let span = scope::name_span(name);
        if let Some(column) = self.function_value(&table).filter(|_| schema.is_none()) {
            self.see_listed(std::slice::from_ref(&column), span);
            self.reads(column.col.id);
            return Ok(column.col.expr());
        }
        self.whole_row(schema.as_deref(), &table, span).ok_or_else(|| self.no_table(schema.as_deref(), &table, span))
    }

    /// `text SIMILAR TO pattern`: a regular expression over the pattern's translation.
    fn similar(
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

    fn binary_op(&mut self, left: &ast::Expr, op: &B, right: &ast::Expr, whole: &ast::Expr) -> Result<Expr> {
        match op {
            B::And => return self.chain(whole, true),
            B::Or => return self.chain(whole, false),
            _ => {}
        }
        if let Some(compare) = compare_op(op).filter(|_| is_row(left)) {
            return self.compare_rows((compare, Some(op)), left, right, whole.span());
        }
        let span = if is_long_chain(left) { right.span() } else { whole.span() };
        if *op == B::Overlaps {
            return self.overlaps(left, right, span);
        }
        let (left, bound) = (self.expr(left)?, self.expr(right)?);
        let left = self.operand_in_schema(op, left, (bound.ty(), Some(right)), span)?;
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
    fn chain(&mut self, whole: &ast::Expr, and: bool) -> Result<Expr> {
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
            parts.push(self.condition(bound, clause, operand.span())?);
        }
        Ok(if and { Expr::And(parts) } else { Expr::Or(parts) })
    }

    pub(super) fn apply_operator(&mut self, op: &B, left: Expr, right: Expr, span: Span) -> Result<Expr> {
        if let Some(op) = compare_op(op) {
            return self.compare(op, left, right, span);
        }
        let is_of_texts = matches!(op, B::Modulo | B::AtAt | B::Custom(_) | B::PGCustomBinaryOperator(_))
            && left.ty().is_string()
            && right.ty().is_string();
        let is_special = |ty: &Type| ty.base_type().is_some() || ty.extension().is_some() || ty.is_row();
        if is_of_texts || is_special(left.ty()) || is_special(right.ty()) {
            let operands = [left.clone(), right.clone()];
            if let Some(call) = self.base_operator(&op.to_string(), &operands, span)? {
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
            B::PGLikeMatch => self.like_of(left, right, None, false, false, span),
            B::PGILikeMatch => self.like_of(left, right, None, true, false, span),
            B::PGNotLikeMatch => self.like_of(left, right, None, false, true, span),
            B::PGNotILikeMatch => self.like_of(left, right, None, true, true, span),
            B::PGStartsWith => self.call("starts_with", vec![left, right], span),
            B::PGCustomBinaryOperator(name) => match name.last().and_then(|symbol| named_operator(symbol)) {
                Some(op) => self.apply_operator(&op, left, right, span),
                None => Err(self.no_operator(&name.join("."), left.ty(), right.ty(), span)),
            },
            other => Err(self.no_operator(&other.to_string(), left.ty(), right.ty(), span)),
        }
    }

    fn unary_op(&mut self, op: &ast::UnaryOperator, input: &ast::Expr, span: Span) -> Result<Expr> {
        use ast::UnaryOperator as U;
        if let (U::Minus, ast::Expr::BinaryOp { left, op: B::PGExp, right }) = (op, input) {
            // A minus binds tighter than a power.
            let (base, exponent) = (self.unary_op(op, left, span)?, self.expr(right)?);
            return self.binary(Operator::Pow, base, exponent, span);
        }
        // A minus belongs to the digits, so that the smallest integer can be written.
        match (op, signed_limit(input)) {
            (U::Minus, Some(1..)) => return Ok(Expr::literal(Value::Int4(i32::MIN), Type::Int4)),
            (U::Minus, Some(negative)) => return Ok(Expr::literal(Value::Int8(-negative), Type::Int8)),
            _ => {}
        }
        let bound = self.expr(input)?;
        if bound.ty().base_type().is_some()
            && let Some(call) = self.base_operator(&op.to_string(), std::slice::from_ref(&bound), span)?
        {
            return Ok(call);
        }
        match op {
            U::Minus => self.negate(bound, span),
            U::Plus if bound.ty().is_number() => Ok(bound),
            U::Not => {
                let condition = self.condition(bound, "NOT", input.span())?;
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
                Err(self.at(error, span))
            }
        }
    }

    fn is_null(&mut self, input: &ast::Expr, negated: bool) -> Result<Expr> {
        let input = self.expr(input)?;
        let input = match input {
            // Any type will do for a parameter here, so another use decides it.
            Expr::Parameter { index, ty: Type::Unknown } => {
                self.deciding[index] -= 1;
                input
            }
            input => self.decided(input)?,
        };
        Ok(Expr::IsNull { input: Box::new(input), negated })
    }

    fn is_truth(&mut self, input: &ast::Expr, value: Option<bool>, negated: bool, clause: &str) -> Result<Expr> {
        let bound = self.expr(input)?;
        let bound = self.condition(bound, clause, input.span())?;
        Ok(Expr::IsTruth { input: Box::new(bound), value, negated })
    }

    fn is_distinct(&mut self, left: &ast::Expr, right: &ast::Expr, negated: bool) -> Result<Expr> {
        let span = Span::union(&left.span(), &right.span());
        if is_row(left) && is_row(right) {
            return self.distinct_rows(left, right, negated, span);
        }
        let (left, right) = (self.expr(left)?, self.expr(right)?);
        let (left, right) = self.comparable("=", left, right, span)?;
        Ok(Expr::Distinct { left: Box::new(left), right: Box::new(right), negated })
    }

    /// `a BETWEEN b AND c` is `a >= b AND a <= c`; with SYMMETRIC, either bound may be the lower one.
    fn between(&mut self, input: &ast::Expr, negated: bool, low: &ast::Expr, high: &ast::Expr) -> Result<Expr> {
        let span = input.span();
        let symmetric = symmetric_bound(low);
        if is_row(input) {
            let both = self.row_between(input, (symmetric.unwrap_or(low), high), symmetric.is_some())?;
            return Ok(if negated { Expr::Not(Box::new(both)) } else { both });
        }
        let input = self.expr(input)?;
        let (low, high) = (self.expr(symmetric.unwrap_or(low))?, self.expr(high)?);
        self.pin(&input);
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
        let both = if is_volatile { both(&input)? } else { Expr::share(input, both)? };
        Ok(if negated { Expr::Not(Box::new(both)) } else { both })
    }

    fn like(
        &mut self,
        input: &ast::Expr,
        pattern: &ast::Expr,
        escape: Option<&ast::Expr>,
        case_insensitive: bool,
        negated: bool,
    ) -> Result<Expr> {
        let span = Span::union(&input.span(), &pattern.span());
        if let Some((array, all)) = quantified_pattern(pattern) {
            let matching = ArrayMatch { regex: false, fold: case_insensitive, negated, all };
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
        self.like_of(input, pattern, escape, case_insensitive, negated, span)
    }

    fn like_of(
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
        let (input, pattern) = self.texts(symbol, input, pattern, span)?;
        Ok(Expr::Like { input: Box::new(input), pattern: Box::new(pattern), escape, case_insensitive, negated })
    }

    fn regex(&mut self, input: Expr, pattern: Expr, case_insensitive: bool, negated: bool, span: Span) -> Result<Expr> {
        let case_insensitive = case_insensitive || input.ty().is_citext();
        let (input, pattern) = self.texts("~", input, pattern, span)?;
        Ok(Expr::Regex { input: Box::new(input), pattern: Box::new(pattern), case_insensitive, negated })
    }

    /// Both sides of LIKE or `~` as text; char(n) keeps its padding as PostgreSQL's does for LIKE.
    fn texts(&mut self, symbol: &str, input: Expr, pattern: Expr, span: Span) -> Result<(Expr, Expr)> {
        if !input.ty().is_string() || !pattern.ty().is_string() {
            return Err(self.no_operator(symbol, input.ty(), pattern.ty(), span));
        }
        self.refuse_inexact(if symbol == "~" { "regular expressions" } else { "LIKE" }, &[&input, &pattern], span)?;
        let input = match input.ty() {
            Type::Char(_) => input,
            _ => self.coerce(input, &Type::Text, CastKind::Implicit, span)?,
        };
        let pattern = self.coerce(pattern, &Type::Text, CastKind::Implicit, span)?;
        Ok((input.uncollated(), pattern.uncollated()))
    }

    fn case(
        &mut self,
        operand: Option<&ast::Expr>,
        conditions: &[ast::CaseWhen],
        otherwise: Option<&ast::Expr>,
        span: Span,
    ) -> Result<Expr> {
        let Some(operand) = operand else { return self.branches(None, conditions, otherwise, span) };
        let bound = self.expr(operand)?;
        let bound = self.decided(bound)?;
        self.pin(&bound);
        Expr::share(bound, |operand| self.branches(Some(operand), conditions, otherwise, span))
    }

    /// CASE, whose conditions are compared with the operand if there is one.
    fn branches(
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
                None => self.condition(test, "CASE/WHEN", condition.span())?,
            });
            results.push(self.expr(result)?);
        }
        let has_otherwise = otherwise.is_some();
        if let Some(otherwise) = otherwise {
            // ELSE goes first: among types that convert to each other, the result has that of ELSE.
            results.insert(0, self.expr(otherwise)?);
        }
        let (mut results, ty) = self.unify(results, "CASE", span)?;
        let otherwise = has_otherwise.then(|| Box::new(results.remove(0)));
        Ok(Expr::Case { branches: tests.into_iter().zip(results).collect(), otherwise, ty })
    }

    /// `ARRAY[...]`; an `element` type comes from a cast around it.
    pub(super) fn array_of(&mut self, array: &ast::Array, element: Option<&Type>) -> Result<Expr> {
        // Without the keyword ARRAY, it is a nested array.
        let ast::Array { elem: given, named: _ } = array;
        let span = Span::union_iter(given.iter().map(|elem| elem.span()));
        let mut elements = Vec::with_capacity(given.len());
        for elem in given {
            elements.push(match elem {
                ast::Expr::Array(inner) => self.array_of(inner, element)?,
                other => self.expr(other)?,
            });
        }
        if let Some(element) = element {
            let cast = |expr: Expr| match expr.ty() {
                Type::Array(_) if element.element().is_none() => {
                    self.coerce(expr, &Type::array_of(element.clone()), CastKind::Explicit, span)
                }
                _ => self.coerce(expr, element, CastKind::Explicit, span),
            };
            let elements = elements.into_iter().map(cast).collect::<Result<Vec<_>>>()?;
            return Ok(Expr::Array { elements, ty: Type::array_of(element.clone()) });
        }
        if elements.is_empty() {
            let error = Error::new(SqlState::INDETERMINATE_DATATYPE, "cannot determine type of empty array")
                .with_hint("Explicitly cast to the desired type, for example ARRAY[]::integer[].");
            return Err(self.at(error, span));
        }
        let (elements, ty) = self.unify(elements, "ARRAY", span)?;
        Ok(Expr::Array { elements, ty: Type::array_of(ty) })
    }
}

/// The array of `LIKE ANY (array)` and `LIKE ALL (array)`, and whether it was ALL.
pub(super) fn quantified_pattern(pattern: &ast::Expr) -> Option<(&ast::Expr, bool)> {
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

/// The first bound of `BETWEEN SYMMETRIC a AND b`.
pub(super) fn symmetric_bound(low: &ast::Expr) -> Option<&ast::Expr> {
    match low {
        ast::Expr::Prefixed { prefix, value } if prefix.value.eq_ignore_ascii_case("symmetric") => Some(value),
        _ => None,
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

/// Whether it is `(a, b)` or `ROW(a, b)`.
pub(super) fn is_row(expr: &ast::Expr) -> bool {
    match unnest(expr) {
        ast::Expr::Tuple(_) => true,
        ast::Expr::Function(function) => {
            let [ast::ObjectNamePart::Identifier(name)] = function.name.0.as_slice() else { return false };
            let has_list = matches!(function.args, ast::FunctionArguments::List(_));
            has_list && name.quote_style.is_none() && name.value.eq_ignore_ascii_case("row")
        }
        _ => false,
    }
}

/// The value of `2147483648` under minuses and parentheses: the one number whose sign decides between int4 and int8.
fn signed_limit(expr: &ast::Expr) -> Option<i64> {
    match expr {
        ast::Expr::Value(literal) => {
            matches!(&literal.value, ast::Value::Number(digits, _) if digits == "2147483648").then_some(1 << 31)
        }
        ast::Expr::Nested(inner) => signed_limit(inner),
        ast::Expr::UnaryOp { op: ast::UnaryOperator::Minus, expr } => signed_limit(expr).map(|value| -value),
        _ => None,
    }
}
