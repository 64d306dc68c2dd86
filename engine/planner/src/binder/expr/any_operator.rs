//! ANY and ALL after operators other than comparisons and text patterns, and prefix operators that sqlparser's tree lacks.
//!
//! ```text
//!   a @> ANY (ARRAY[b, c])     a @> b OR a @> c
//!   a @> ANY (array)           true = ANY (SELECT a @> e FROM unnest(coalesce(array, '{NULL}')) e)
//!   a @> ALL (query)           true = ALL (SELECT a @> e FROM query (e))
//! ```
//! Every operator that gives a boolean is strict, so the one NULL makes the result of a NULL array NULL.

use super::named_operator;
use super::row_ops::strip_parentheses;
use crate::binder::Binder;
use crate::plan::logical::{Query, Rel, Subquery, SubqueryKind};
use crate::plan::{CompareOp, Expr, JoinKind, TableFunction};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value};
use sqlparser::ast::{self, BinaryOperator as B, Spanned, UnaryOperator as U};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// `left op ANY (right)`, or ALL, where `right` is bound and `tree` is how it was written.
    fn bind_any_all_array(
        &mut self,
        (left, op, array): (Expr, &B, Expr),
        tree: &ast::Expr,
        all: bool,
        span: Span,
    ) -> Result<Expr> {
        let element = match array.ty() {
            Type::Unknown => self.operator_for_column_types(op, left.ty(), &Type::Unknown, span)?.1,
            ty if let Some(element) = ty.element() => element.clone(),
            _ => {
                let message = "op ANY/ALL (array) requires array on right side".to_owned();
                return self.fail(SqlState::WRONG_OBJECT_TYPE, message, tree.span());
            }
        };
        let left = self.operand_in_schema(op, left, (&element, Some(tree)), span)?;
        let ty = Type::array_of(element.clone());
        let array = self.coerce(array, &ty, CastKind::Implicit, tree.span())?;
        // A chain needs no subquery, so it may stand in a check, and an index can serve it.
        if let Some(elements) = short_array_elements(&array, &element) {
            return Expr::with_shared_value(left, |left| {
                let tests = elements.into_iter().map(|it| self.apply_boolean_operator(op, left.clone(), it, span));
                let mut tests = tests.collect::<Result<Vec<_>>>()?;
                Ok(match tests.len() {
                    1 => tests.remove(0),
                    _ if all => Expr::And(tests),
                    _ => Expr::Or(tests),
                })
            });
        }
        let one_null = Expr::Array { elements: vec![Expr::null(element.clone())], ty: ty.clone() };
        let (args, columns) = (vec![Expr::Coalesce { args: vec![array, one_null], ty }], vec![self.new_col(element)]);
        let function = TableFunction::Elements { name: "unnest", fields: None };
        let rel = Rel::Function { function, args, ordinality: false, columns: columns.clone() };
        self.bind_any_all_subquery((left, op, Query { rel, columns }), all, span)
    }

    /// `left op ANY (right)`, or ALL, over an array or a subquery.
    pub(super) fn bind_any_all(
        &mut self,
        left: Expr,
        op: &B,
        right: &ast::Expr,
        all: bool,
        span: Span,
    ) -> Result<Expr> {
        self.note_needs_version_5();
        let ast::Expr::Subquery(query) = strip_parentheses(right) else {
            let array = self.expr(right)?;
            return self.bind_any_all_array((left, op, array), right, all, span);
        };
        let (query, _) = self.subquery(query)?;
        let [only] = query.columns.as_slice() else {
            return self.fail(SqlState::SYNTAX_ERROR, "subquery must return only one column".to_owned(), span);
        };
        let left = self.operand_in_schema(op, left, (&only.ty, Some(right)), span)?;
        self.bind_any_all_subquery((left, op, query), all, span)
    }

    fn bind_any_all_subquery(
        &mut self,
        (mut left, op, mut query): (Expr, &B, Query),
        all: bool,
        span: Span,
    ) -> Result<Expr> {
        if left.is_volatile() {
            let col = self.new_col(left.collated_ty());
            let rows = vec![vec![std::mem::replace(&mut left, col.expr())]];
            let (once, right) = (Box::new(Rel::Values { rows, columns: vec![col] }), Box::new(query.rel));
            query.rel = Rel::Join { left: once, right, kind: JoinKind::Inner, on: Expr::bool(true), lateral: false };
        }
        let test = self.apply_boolean_operator(op, left, query.columns[0].expr(), span)?;
        let query = self.extend_query(query, vec![test]);
        let kind = SubqueryKind::Quantified { left: vec![Expr::bool(true)], op: CompareOp::Eq, all };
        Ok(Expr::Subquery(Box::new(Subquery { kind, query, ty: Type::Bool })))
    }

    fn apply_boolean_operator(&mut self, op: &B, left: Expr, right: Expr, span: Span) -> Result<Expr> {
        let test = self.apply_operator(&unqualified_operator(op), left, right, span)?;
        if *test.ty() != Type::Bool {
            return self.fail(
                SqlState::WRONG_OBJECT_TYPE,
                "ANY and ALL need an operator that gives a boolean".to_owned(),
                span,
            );
        }
        Ok(test)
    }

    /// An operator over two columns of these types, and the type in which it reads the right one if that is unknown.
    pub(in crate::binder) fn operator_for_column_types(
        &mut self,
        op: &B,
        left: &Type,
        right: &Type,
        span: Span,
    ) -> Result<(Expr, Type)> {
        let (left, right) = (self.new_col(left.clone()).expr(), self.new_col(right.clone()).expr());
        let bound = self.apply_operator(&unqualified_operator(op), left, right.clone(), span)?;
        let mut ty = right.ty().clone();
        bound.walk(&mut |part| match part {
            Expr::Cast { input, to, .. } if **input == right && ty == Type::Unknown => ty = to.clone(),
            _ => {}
        });
        Ok((bound, if ty == Type::Unknown { Type::Text } else { ty }))
    }

    /// `name value`, where `name` is a symbol, with a schema before it if one is written.
    pub(super) fn bind_named_prefix_operator(
        &mut self,
        name: Vec<String>,
        value: &ast::Expr,
        span: Span,
    ) -> Result<Expr> {
        let symbol = name.last().cloned().unwrap_or_default();
        self.operator_schema(&B::PGCustomBinaryOperator(name), span)?;
        let known = [U::Plus, U::Minus, U::BitwiseNot, U::PGAbs, U::PGSquareRoot, U::PGCubeRoot, U::PGPrefixFactorial];
        if let Some(op) = known.iter().find(|op| op.to_string() == symbol) {
            return self.unary_op(op, &ast::Expr::Nested(Box::new(value.clone())), span);
        }
        let operand = self.expr(value)?;
        let call = self.bind_operator_via_function(&symbol, std::slice::from_ref(&operand), span)?;
        call.inspect(|call| self.note_prefix_operator(&symbol, call, span)).ok_or_else(|| {
            let message = format!("operator does not exist: {symbol} {}", operand.ty().sql_name());
            self.locate_error(Error::new(SqlState::UNDEFINED_FUNCTION, message), span)
        })
    }
}

/// An operator without the word OPERATOR and its schema.
fn unqualified_operator(op: &B) -> B {
    match op {
        B::PGCustomBinaryOperator(name) if let Some(symbol) = name.last() => {
            named_operator(symbol).unwrap_or_else(|| B::Custom(symbol.clone()))
        }
        other => other.clone(),
    }
}

/// The elements of an array that is written out, if there are some but not many.
fn short_array_elements(array: &Expr, element: &Type) -> Option<Vec<Expr>> {
    const MAX_EXPANDED_ELEMENTS: usize = 100;
    let elements = match array {
        Expr::Array { elements, .. } if elements.iter().all(|it| it.ty().element().is_none()) => elements.clone(),
        Expr::Literal { value: Value::Array(array), .. } => array
            .values()
            .iter()
            .take(MAX_EXPANDED_ELEMENTS + 1)
            .map(|value| Expr::literal(value.clone(), element.clone()))
            .collect(),
        _ => return None,
    };
    (1..=MAX_EXPANDED_ELEMENTS).contains(&elements.len()).then_some(elements)
}
