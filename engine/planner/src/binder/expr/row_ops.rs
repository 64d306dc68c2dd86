//! Rows and lists: `(a, b) = (c, d)`, IN, ANY and ALL.

use super::{compare_op, is_row, named_operator};
use crate::binder::Binder;
use crate::plan::logical::{Query, Subquery, SubqueryKind, columns_of};
use crate::plan::{CompareOp, Expr, PatternArrayMatch};
use quorate_function::syntax;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, common_type};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::borrow::Cow;

/// A comparison of rows, and its operator if one was written, which may name a schema.
type RowComparisonOp<'o> = (CompareOp, Option<&'o ast::BinaryOperator>);

impl Binder<'_> {
    /// `(a, b)` or `ROW_COST(a, b)` as a value.
    pub(in crate::binder) fn row(&mut self, row: &ast::Expr) -> Result<Expr> {
        let ast::Expr::Tuple(written) = strip_parentheses(row) else { return self.expr(row) };
        let mut span = Span::empty();
        self.record_note(|_| span = Span::union_iter(written.iter().map(Spanned::span)));
        let fields = self.value_fields(written)?;
        self.row_of_values(fields, crate::binder::stored::notes::RowParentheses::Around(span))
    }

    /// The fields of a row that is made as a value, from which a field may be taken again with its type.
    pub(super) fn value_fields<'e>(&mut self, written: impl IntoIterator<Item = &'e ast::Expr>) -> Result<Vec<Expr>> {
        let mut fields = Vec::new();
        for field in written {
            let mut spread = self.expand_row_fields([field])?;
            self.make_base_casts_explicit([field], &mut spread)?;
            fields.append(&mut spread);
        }
        Ok(fields)
    }

    /// The fields of a row, where `t.*` stands for those of `t`.
    pub(super) fn expand_row_fields<'e>(
        &mut self,
        written: impl IntoIterator<Item = &'e ast::Expr>,
    ) -> Result<Vec<Expr>> {
        let mut fields = Vec::new();
        for field in written {
            match field {
                ast::Expr::QualifiedWildcard(name, _) => fields.extend(self.expand_star_in_row(name, field)?),
                other => fields.push(self.expr(other)?),
            }
        }
        Ok(fields)
    }

    /// The fields of `(a, b)` or `ROW_COST(a, b)`. Any other expression is its only field.
    pub(super) fn row_parts(&mut self, row: &ast::Expr) -> Result<Vec<Expr>> {
        match strip_parentheses(row) {
            ast::Expr::Tuple(fields) => self.expand_row_fields(fields),
            ast::Expr::Function(call) if is_row(row) => {
                let call = self.call_parts(call)?;
                self.expand_row_fields(call.args.iter().map(Cow::as_ref))
            }
            other => Ok(vec![self.expr(other)?]),
        }
    }

    /// `(a, b) op (c, d)`: equality by parts; the others by the first part that differs.
    pub(super) fn compare_rows(
        &mut self,
        (op, written): RowComparisonOp<'_>,
        left: &ast::Expr,
        right: &ast::Expr,
        span: Span,
    ) -> Result<Expr> {
        if let ast::Expr::Subquery(query) = strip_parentheses(right) {
            return self.compare_row_with_query((op, written), left, query, span);
        }
        if !is_row(right) {
            // The row of a table, perhaps.
            let (left, right) = (self.row(left)?, self.expr(right)?);
            let left = self.field_in_schema(written, left, right.ty(), span)?;
            return self.compare(op, left, right, span);
        }
        Ok(row_comparison(op, self.bind_field_pairs((op, written), left, right, span)?))
    }

    /// The parts of two rows side by side, in the types that they are compared in.
    fn bind_field_pairs(
        &mut self,
        op: RowComparisonOp<'_>,
        left: &ast::Expr,
        right: &ast::Expr,
        span: Span,
    ) -> Result<Vec<(Expr, Expr)>> {
        let (left, right) = (self.row_parts(left)?, self.row_parts(right)?);
        if left.len() != right.len() {
            return self.fail(SqlState::SYNTAX_ERROR, "unequal number of entries in row expressions".into(), span);
        }
        if left.is_empty() {
            return self.fail(SqlState::FEATURE_NOT_SUPPORTED, "cannot compare rows of zero length".into(), span);
        }
        left.into_iter().zip(right).map(|(left, right)| self.coerce_field_pair(op, left, right, span)).collect()
    }

    fn coerce_field_pair(
        &mut self,
        (op, written): RowComparisonOp<'_>,
        left: Expr,
        right: Expr,
        span: Span,
    ) -> Result<(Expr, Expr)> {
        let left = self.field_in_schema(written, left, right.ty(), span)?;
        self.coerce_for_comparison(op.symbol(), left, right, span)
    }

    /// `(a, b) op (SELECT c, d ...)`: the subquery has one row at most; of none, the result is NULL.
    fn compare_row_with_query(
        &mut self,
        (op, written): RowComparisonOp<'_>,
        left: &ast::Expr,
        query: &ast::Query,
        span: Span,
    ) -> Result<Expr> {
        let (query, _) = self.subquery(query)?;
        let left = self.row_parts(left)?;
        let (left, query) = self.coerce_with_subquery_columns(left, (op, written), query, span)?;
        let fields = query.columns.iter().map(|col| col.expr()).collect();
        let query = self.extend_query(query, vec![Expr::Row { fields, ty: Type::Record }]);
        let right = Subquery { kind: SubqueryKind::Scalar, query, ty: Type::Record };
        let left = Expr::Row { fields: left, ty: Type::Record };
        Ok(Expr::compare(op, left, Expr::Subquery(Box::new(right))))
    }

    /// `(a, b) BETWEEN [SYMMETRIC] low AND high`
    pub(super) fn row_between(
        &mut self,
        row: &ast::Expr,
        (low, high): (&ast::Expr, &ast::Expr),
        symmetric: bool,
    ) -> Result<Expr> {
        let span = row.span();
        let mut within = |low, high| {
            let above = self.compare_rows((CompareOp::Ge, None), row, low, span)?;
            Ok::<_, Error>(Expr::And(vec![above, self.compare_rows((CompareOp::Le, None), row, high, span)?]))
        };
        let one_way = within(low, high)?;
        Ok(if symmetric { Expr::Or(vec![one_way, within(high, low)?]) } else { one_way })
    }

    /// `(a, b) IS [NOT] DISTINCT FROM (c, d)`
    pub(super) fn bind_row_is_distinct(
        &mut self,
        left: &ast::Expr,
        right: &ast::Expr,
        negated: bool,
        span: Span,
    ) -> Result<Expr> {
        let pairs = self.bind_field_pairs((CompareOp::Eq, None), left, right, span)?;
        let distinct = |(left, right)| Expr::Distinct { left: Box::new(left), right: Box::new(right), negated };
        let mut parts: Vec<Expr> = pairs.into_iter().map(distinct).collect();
        Ok(match parts.len() {
            1 => parts.remove(0),
            _ if negated => Expr::And(parts),
            _ => Expr::Or(parts),
        })
    }

    pub(in crate::binder) fn exprs<'e>(&mut self, exprs: impl IntoIterator<Item = &'e ast::Expr>) -> Result<Vec<Expr>> {
        exprs.into_iter().map(|expr| self.expr(expr)).collect()
    }

    pub(super) fn in_target(&mut self, input: &ast::Expr, target: &ast::InTarget, negated: bool) -> Result<Expr> {
        match target {
            ast::InTarget::List(list) => self.in_list(input, list, negated),
            ast::InTarget::Subquery(query) => {
                let op = if negated { CompareOp::Ne } else { CompareOp::Eq };
                self.quantified_subquery(input, None, op, negated, query)
            }
            _ => Err(Error::unsupported("this form of IN is not supported", "Use IN (list) or IN (SELECT ...).")),
        }
    }

    fn in_list(&mut self, input: &ast::Expr, list: &[ast::Expr], negated: bool) -> Result<Expr> {
        let span = input.span();
        if is_row(input) {
            return self.in_rows(input, list, negated, span);
        }
        let (bound, candidates) = (self.expr(input)?, self.exprs(list)?);
        self.bind_membership_test(bound, (candidates, list), negated, true, span)
    }

    /// `x = ANY (ARRAY[a, b])` is a list, too. `array` is the whole right side.
    fn in_array(
        &mut self,
        input: &ast::Expr,
        op: &ast::BinaryOperator,
        array: &ast::Expr,
        list: &[ast::Expr],
    ) -> Result<Expr> {
        let span = input.span();
        let (bound, mut candidates) = (self.expr(input)?, self.exprs(list)?);
        let is_untyped = candidates.iter().all(|candidate| *candidate.ty() == Type::Unknown);
        if is_untyped && has_non_bytewise_equality(bound.ty()) && self.is_new_text() {
            // An array of strings is a `text[]`, whatever it is compared with.
            self.record_note(|notes| notes.casts.text_strings.extend(list.first().map(Spanned::span)));
            candidates = candidates
                .into_iter()
                .map(|candidate| self.resolve_unknown_to_text(candidate))
                .collect::<Result<_>>()?;
        }
        let element = candidates.iter().map(Expr::ty).find(|ty| **ty != Type::Unknown).unwrap_or(&Type::Text);
        let bound = self.operand_in_schema(op, bound, (element, Some(array)), span)?;
        self.bind_membership_test(bound, (candidates, list), false, false, span)
    }

    /// Whether a value is among the candidates, which were bound from `list`. `is_in`: it was written as IN, and not as an array.
    fn bind_membership_test(
        &mut self,
        bound: Expr,
        (mut candidates, list): (Vec<Expr>, &[ast::Expr]),
        negated: bool,
        is_in: bool,
        span: Span,
    ) -> Result<Expr> {
        if candidates.len() == 1 {
            let op = if negated { CompareOp::Ne } else { CompareOp::Eq };
            return self.compare(op, bound, candidates.remove(0), span);
        }
        if is_in {
            self.unify_constants(&bound, &mut candidates, list)?;
            if !has_common_comparison_type(bound.ty(), &candidates) {
                return self.equals_any(bound, candidates, negated, span);
            }
        }
        let types: Vec<Type> = candidates.iter().map(|expr| expr.ty().clone()).collect();
        let common = common_type(&types, "IN").ok().filter(|_| types.iter().any(|ty| *ty != Type::Unknown));
        let ty = match &common {
            Some(common) => super::operator::comparison_type(bound.ty(), common),
            None => super::operator::comparison_type(bound.ty(), &Type::Unknown),
        };
        let Some(ty) = ty else {
            let other = types.iter().find(|ty| super::operator::comparison_type(bound.ty(), ty).is_none());
            return Err(self.no_operator_error("=", bound.ty(), other.unwrap_or(&Type::Unknown), span));
        };
        let bound = self.coerce(bound, &ty, CastKind::Implicit, span)?;
        let mut values = Vec::with_capacity(candidates.len());
        for (candidate, source) in candidates.into_iter().zip(list) {
            values.push(self.coerce(candidate, &ty, CastKind::Implicit, source.span())?);
        }
        values.push(bound);
        let mut list = self.equality_keys(values, span)?;
        let input = Box::new(list.pop().ok_or_else(|| Error::internal("IN has lost its left side"))?);
        Ok(Expr::InList { input, list, negated })
    }

    /// Gives two or more constants of an IN list the type that they have in common with its left side, as PostgreSQL does.
    pub(in crate::binder) fn unify_constants(
        &mut self,
        left: &Expr,
        candidates: &mut [Expr],
        list: &[ast::Expr],
    ) -> Result<()> {
        let constants: Vec<_> = candidates.iter_mut().zip(list).filter(|(it, _)| columns_of(it).is_empty()).collect();
        let types: Vec<Type> =
            [left].into_iter().chain(constants.iter().map(|it| &*it.0)).map(|it| it.ty().clone()).collect();
        if constants.len() < 2 || left.ty().is_row() || types.iter().all(|ty| *ty == Type::Unknown) {
            return Ok(());
        }
        let Ok(common) = common_type(&types, "IN").map(|ty| ty.without_modifiers()) else { return Ok(()) };
        for (constant, source) in constants {
            let given = std::mem::replace(constant, Expr::bool(false));
            *constant = self.coerce(given, &common, CastKind::Implicit, source.span())?;
        }
        Ok(())
    }

    /// IN as one comparison for each candidate, each in a type of its own.
    fn equals_any(&mut self, left: Expr, candidates: Vec<Expr>, negated: bool, span: Span) -> Result<Expr> {
        self.fix_parameter_types(&left);
        let found = Expr::with_shared_value(left, |left| {
            let tests =
                candidates.into_iter().map(|candidate| self.compare(CompareOp::Eq, left.clone(), candidate, span));
            tests.collect::<Result<_>>().map(Expr::Or)
        })?;
        Ok(if negated { Expr::Not(Box::new(found)) } else { found })
    }

    /// `(a, b) IN ((1, 2), (3, 4))`.
    fn in_rows(&mut self, row: &ast::Expr, list: &[ast::Expr], negated: bool, span: Span) -> Result<Expr> {
        let mut any = Vec::with_capacity(list.len());
        for candidate in list {
            any.push(self.compare_rows((CompareOp::Eq, None), row, candidate, span)?);
        }
        let found = if any.len() == 1 { any.remove(0) } else { Expr::Or(any) };
        Ok(if negated { Expr::Not(Box::new(found)) } else { found })
    }

    /// `x op ANY (...)`, `x op ALL (...)`, over an array or a subquery.
    pub(in crate::binder) fn quantified(
        &mut self,
        left: &ast::Expr,
        written: &ast::BinaryOperator,
        right: &ast::Expr,
        all: bool,
    ) -> Result<Expr> {
        let span = left.span();
        let Some(op) = compare_op(written) else {
            let Some(matching) = array_match(written, all) else {
                let left = self.expr(left)?;
                return self.bind_any_all(left, written, right, all, span);
            };
            return self.match_array(left, (written, matching), right, span);
        };
        if let ast::Expr::Subquery(query) = strip_parentheses(right) {
            return self.quantified_subquery(left, Some((written, right)), op, all, query);
        }
        if let (ast::Expr::Array(list), CompareOp::Eq, false) = (strip_parentheses(right), op, all)
            && !list.elem.is_empty()
            && !list.elem.iter().any(|elem| matches!(elem, ast::Expr::Array(_)))
        {
            return self.in_array(left, written, right, &list.elem);
        }
        let left = self.expr(left)?;
        let array = self.expr(strip_parentheses(right))?;
        let left =
            self.operand_in_schema(written, left, (array.ty().element().unwrap_or(array.ty()), Some(right)), span)?;
        let element = match array.ty() {
            Type::Unknown => left.ty().without_modifiers(),
            ty => match ty.element() {
                Some(element) => element.clone(),
                None => {
                    let message = "op ANY/ALL (array) requires array on right side".to_string();
                    return self.fail(SqlState::WRONG_OBJECT_TYPE, message, right.span());
                }
            },
        };
        let Some(ty) = super::operator::comparison_type(left.ty(), &element) else {
            return Err(self.no_operator_error(op.symbol(), left.ty(), &element, span));
        };
        let left = self.coerce(left, &ty, CastKind::Implicit, span)?;
        let array = self.coerce(array, &Type::array_of(ty), CastKind::Implicit, right.span())?;
        let (left, array) = self.collate_comparison_operands(op.symbol(), left, array, span)?;
        Ok(Expr::Quantified { op, left: Box::new(left), array: Box::new(array), all })
    }

    /// `text LIKE ANY (array)`.
    pub(super) fn like_any(
        &mut self,
        input: &ast::Expr,
        array: &ast::Expr,
        escape: Option<&ast::Expr>,
        fold: bool,
        negated: bool,
    ) -> Result<Expr> {
        self.refuse_if(escape.is_some(), "ESCAPE beside ANY", "Write \\ before the character.", array.span())?;
        let span = input.span();
        let matching = PatternArrayMatch { regex: false, fold, negated, all: false };
        self.match_array(input, (&ast::BinaryOperator::PGLikeMatch, matching), array, span)
    }

    /// A text matched against each pattern of an array, or of a subquery.
    pub(super) fn match_array(
        &mut self,
        left: &ast::Expr,
        (op, matching): (&ast::BinaryOperator, PatternArrayMatch),
        array: &ast::Expr,
        span: Span,
    ) -> Result<Expr> {
        let input = self.expr(left)?;
        if !input.ty().is_string()
            && input.ty().base_type().is_some()
            && array_match(op, matching.all) == Some(matching)
        {
            return self.bind_any_all(input, op, array, matching.all, span);
        }
        let patterns = match strip_parentheses(array) {
            ast::Expr::Subquery(query) => self.array_subquery(query)?,
            other => self.expr(other)?,
        };
        if !input.ty().is_string() || patterns.ty().element().is_some_and(|element| !element.is_string()) {
            return Err(self.no_operator_error("~~", input.ty(), patterns.ty(), span));
        }
        if *patterns.ty() != Type::Unknown && patterns.ty().element().is_none() {
            let message = "op ANY/ALL (array) requires array on right side".to_string();
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, array.span());
        }
        let input =
            self.operand_in_schema(op, input, (patterns.ty().element().unwrap_or(&Type::Unknown), Some(array)), span)?;
        self.refuse_nondeterministic(
            if matching.regex { "regular expressions" } else { "LIKE" },
            &[&input, &patterns],
            span,
        )?;
        let matching = PatternArrayMatch { fold: matching.fold || input.ty().is_citext(), ..matching };
        let input = match input.ty() {
            Type::Char(_) if keeps_padding(left) => strip_padding_casts(input.uncollated()),
            Type::Char(_) if self.is_new_text() => {
                self.record_note(|notes| notes.casts.padded.push(strip_parentheses(array).span()));
                strip_padding_casts(input.uncollated())
            }
            _ => self.coerce(input, &Type::Text, CastKind::Implicit, span)?,
        };
        let patterns = self.coerce(patterns, &Type::array_of(Type::Text), CastKind::Implicit, array.span())?;
        Ok(Expr::Call {
            function: &syntax::MATCH_PATTERN_ARRAY,
            args: [input, patterns]
                .into_iter()
                .chain([matching.regex, matching.fold, matching.negated, matching.all].map(Expr::bool))
                .collect(),
            ty: Type::Bool,
        })
    }

    /// `written` is the operator before ANY or ALL, and the tree after it.
    fn quantified_subquery(
        &mut self,
        left: &ast::Expr,
        written: Option<(&ast::BinaryOperator, &ast::Expr)>,
        op: CompareOp,
        all: bool,
        query: &ast::Query,
    ) -> Result<Expr> {
        // If both sides have errors, that of the subquery is reported.
        let (query, _) = self.subquery(query)?;
        let span = left.span();
        let (left, of_fields) = match (written, query.columns.as_slice()) {
            (Some((written, right)), [only]) if !is_row(left) => {
                let bound = self.expr(left)?;
                (vec![self.operand_in_schema(written, bound, (&only.ty, Some(right)), span)?], None)
            }
            _ => (self.row_parts(left)?, written.map(|(written, _)| written)),
        };
        let (left, query) = self.coerce_with_subquery_columns(left, (op, of_fields), query, span)?;
        let kind = SubqueryKind::Quantified { left, op, all };
        Ok(Expr::Subquery(Box::new(Subquery { kind, query, ty: Type::Bool })))
    }

    /// Casts values and the columns of the subquery that they are compared with to common types.
    fn coerce_with_subquery_columns(
        &mut self,
        left: Vec<Expr>,
        op: RowComparisonOp<'_>,
        query: Query,
        span: Span,
    ) -> Result<(Vec<Expr>, Query)> {
        if query.columns.len() != left.len() {
            let what = if query.columns.len() > left.len() { "many" } else { "few" };
            return self.fail(SqlState::SYNTAX_ERROR, format!("subquery has too {what} columns"), span);
        }
        let mut casts = Vec::with_capacity(left.len());
        for (left, col) in left.into_iter().zip(query.columns.clone()) {
            casts.push(self.coerce_field_pair(op, left, col.expr(), span)?);
        }
        let (left, right): (Vec<Expr>, Vec<Expr>) = casts.into_iter().unzip();
        Ok((left, self.extend_query(query, right)))
    }
}

/// Whether all candidates can be compared with `left` in one type, which changes no result.
fn has_common_comparison_type(left: &Type, candidates: &[Expr]) -> bool {
    if *left == Type::Unknown {
        return common_type(&Vec::from_iter(candidates.iter().map(|it| it.ty().clone())), "IN").is_ok();
    }
    let mut types = candidates.iter().map(|candidate| super::operator::comparison_type(left, candidate.ty()));
    let is_exact = |ty: &Option<Type>| ty.as_ref().is_some_and(|ty| ty.is_integer() || matches!(ty, Type::Numeric(_)));
    let first = types.next().flatten();
    types.all(|ty| ty == first || is_exact(&ty) && is_exact(&first))
}

/// Whether strings of this type can be equal although they differ as `text`.
pub(in crate::binder) fn has_non_bytewise_equality(ty: &Type) -> bool {
    ty.is_citext() || matches!(ty.base(), Type::Char(_))
}

/// Whether an operand ends in `::bpchar::bpchar`, the marker in a stored text for patterns that see the padding. A
/// single cast cannot be the marker: texts of earlier releases use it for the value without the padding.
pub(in crate::binder) fn keeps_padding(operand: &ast::Expr) -> bool {
    fn strip_bpchar_cast(expr: &ast::Expr) -> Option<&ast::Expr> {
        let ast::Expr::Cast { kind: _, expr: input, data_type, format: _ } = expr else { return None };
        (data_type.to_string() == "bpchar").then_some(&**input)
    }
    strip_bpchar_cast(operand).and_then(strip_bpchar_cast).is_some()
}

/// A `char(n)` without its casts to `bpchar`, so that a statement and the index that it repeats have equal expressions.
fn strip_padding_casts(mut operand: Expr) -> Expr {
    while let Expr::Cast { input, to: Type::Char(None), .. } = &operand
        && matches!(input.ty(), Type::Char(_))
    {
        operand = Expr::clone(input);
    }
    operand
}

/// The matching that an operator of patterns means.
pub(super) fn array_match(op: &ast::BinaryOperator, all: bool) -> Option<PatternArrayMatch> {
    use ast::BinaryOperator as B;
    let (regex, fold, negated) = match op {
        B::PGRegexMatch => (true, false, false),
        B::PGRegexIMatch => (true, true, false),
        B::PGRegexNotMatch => (true, false, true),
        B::PGRegexNotIMatch => (true, true, true),
        B::PGLikeMatch => (false, false, false),
        B::PGILikeMatch => (false, true, false),
        B::PGNotLikeMatch => (false, false, true),
        B::PGNotILikeMatch => (false, true, true),
        B::PGCustomBinaryOperator(name) => return array_match(&named_operator(name.last()?)?, all),
        _ => return None,
    };
    Some(PatternArrayMatch { regex, fold, negated, all })
}

fn row_comparison(op: CompareOp, pairs: Vec<(Expr, Expr)>) -> Expr {
    match op {
        CompareOp::Eq => Expr::and(pairs.into_iter().map(|(l, r)| Expr::compare(CompareOp::Eq, l, r)).collect()),
        CompareOp::Ne => {
            let parts: Vec<Expr> = pairs.into_iter().map(|(l, r)| Expr::compare(CompareOp::Ne, l, r)).collect();
            if parts.len() == 1 { Expr::and(parts) } else { Expr::Or(parts) }
        }
        _ if pairs.len() == 1 => Expr::and(pairs.into_iter().map(|(l, r)| Expr::compare(op, l, r)).collect()),
        _ => {
            // The first parts alone follow from the whole, and an index can serve them: (a, b) > (1, 2) has a >= 1.
            let or_equal = if matches!(op, CompareOp::Lt | CompareOp::Le) { CompareOp::Le } else { CompareOp::Ge };
            let first = pairs.first().filter(|(left, right)| is_cheap_to_repeat(left) && is_cheap_to_repeat(right));
            let mut parts: Vec<Expr> =
                first.map(|(left, right)| Expr::compare(or_equal, left.clone(), right.clone())).into_iter().collect();
            let (left, right) = pairs.into_iter().unzip();
            let row = |fields| Expr::Row { fields, ty: Type::Record };
            parts.push(Expr::compare(op, row(left), row(right)));
            Expr::and(parts)
        }
    }
}

/// Whether reading a value twice costs nothing and changes nothing.
fn is_cheap_to_repeat(expr: &Expr) -> bool {
    matches!(expr, Expr::Column { .. } | Expr::Literal { .. } | Expr::Parameter { .. })
}

pub(in crate::binder) fn strip_parentheses(expr: &ast::Expr) -> &ast::Expr {
    match expr {
        ast::Expr::Nested(inner) => strip_parentheses(inner),
        other => other,
    }
}
