//! Binds expressions. This file has one arm for each form of the syntax tree, and the others do the work.
//!
//! ```text
//!   values      literal.rs, data_type.rs, coerce.rs (casts), collation.rs, system_column.rs, address.rs
//!   operators   written_operator.rs (symbols), operator.rs (types), operator_schema.rs, pattern.rs (LIKE, ~)
//!   tests       conditional.rs (IS, BETWEEN, CASE), row_ops.rs (rows, IN, ANY, ALL), any_operator.rs, subquery.rs
//!   calls       call.rs, arguments.rs, aggregate_level.rs, functions/ (overloads), special.rs (EXTRACT, SUBSTRING, ...)
//!   windows     window.rs, window_frame.rs, within_group.rs
//!   parts       subscript.rs, whole_row.rs, composite.rs
//!   versions    newer.rs (the additions of PostgreSQL 16 to 18)
//! ```

mod address;
mod aggregate_level;
mod any_operator;
pub(super) mod arguments;
pub(super) mod call;
pub(super) mod coerce;
pub(super) mod collation;
mod composite;
mod conditional;
pub(super) mod data_type;
pub(super) mod functions;
mod literal;
pub(super) mod newer;
pub(super) mod operator;
pub(super) mod operator_schema;
mod pattern;
mod refused;
pub(super) mod row_ops;
mod special;
mod subquery;
pub(super) mod subscript;
mod system_column;
pub(super) mod whole_row;
pub(super) mod window;
mod window_frame;
pub(super) mod within_group;
mod written_operator;

pub(super) use conditional::symmetric_bound;
pub(super) use pattern::quantified_pattern;
use written_operator::{compare_op, named_operator};

use super::Binder;
use super::scope::{self, ident};
use crate::plan::Expr;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, meter, stack};
use row_ops::strip_parentheses;
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// Binds an expression in the current level.
    pub(super) fn expr(&mut self, expr: &ast::Expr) -> Result<Expr> {
        meter::count_bytes(size_of::<Expr>());
        meter::spend(16)?;
        let bound = stack::with_enough_stack(|| self.bind_expr_by_kind(expr));
        if bound.is_ok() && self.is_noting_extension_members() {
            self.note_predicate(expr);
        }
        bound
    }

    fn bind_expr_by_kind(&mut self, expr: &ast::Expr) -> Result<Expr> {
        use ast::Expr as E;
        match expr {
            E::Identifier(name) => self.identifier(name),
            E::CompoundIdentifier(parts) => self.bind_compound_identifier(parts),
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
            E::IsJson { expr: input, kind, unique_keys, negated } => {
                self.is_json(input, newer::JsonTest::new(*kind, *unique_keys), *negated)
            }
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
                self.bind_named_prefix_operator(name, value, prefix.span)
            }
            other => self.bind_keyword_function(other),
        }
    }

    fn identifier(&mut self, name: &ast::Ident) -> Result<Expr> {
        let bound = self.bare_column(name).or_else(|error| {
            let goes_before_variables = self.variables.is_some() && error.is(SqlState::UNDEFINED_COLUMN);
            goes_before_variables.then(|| self.bind_relation_as_value(name)).flatten().ok_or(error)
        });
        let bound = self.resolve_variable_or_column(std::slice::from_ref(name), bound);
        // A few functions of the standard are called without parentheses and arrive as names.
        match bound {
            Err(error) => {
                let call = match name.quote_style {
                    None => self.call_without_parentheses(&ident(name))?,
                    Some(_) => None,
                };
                call.or_else(|| self.bind_relation_as_value(name)).ok_or_else(|| match ident(name).as_str() {
                    "system_user" if name.quote_style.is_none() && error.is(SqlState::UNDEFINED_COLUMN) => self
                        .locate_error(
                            Error::unsupported("SYSTEM_USER is not supported", "Use SESSION_USER."),
                            name.span,
                        ),
                    _ => error,
                })
            }
            found => found,
        }
    }

    pub(super) fn bind_compound_identifier(&mut self, parts: &[ast::Ident]) -> Result<Expr> {
        let column = self.qualified_column(parts);
        self.resolve_variable_or_column(parts, column)
    }

    /// `table.*` as an argument: the row.
    fn row_of_table(&mut self, name: &ast::ObjectName) -> Result<Expr> {
        if let Some((ty, fields)) = self.variable_fields(name)? {
            return Ok(Expr::Row { fields: fields.into_iter().map(|(_, field)| field).collect(), ty });
        }
        let (schema, table) = self.split_qualified_name(name)?;
        let span = scope::name_span(name);
        if let Some(column) = self.function_value(&table).filter(|_| schema.is_none()) {
            self.note_row_star_columns(std::slice::from_ref(&column), span);
            self.record_column_read(column.col.id);
            return Ok(column.col.expr());
        }
        self.whole_row(schema.as_deref(), &table, span)
            .ok_or_else(|| self.no_table_error(schema.as_deref(), &table, span))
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
            return Err(self.locate_error(error, span));
        }
        self.make_base_casts_explicit(given, &mut elements)?;
        let (elements, ty) = self.coerce_to_common_type(elements, "ARRAY", span)?;
        Ok(Expr::Array { elements, ty: Type::array_of(ty) })
    }
}

/// Whether it is `(a, b)` or `ROW_COST(a, b)`.
pub(super) fn is_row(expr: &ast::Expr) -> bool {
    match strip_parentheses(expr) {
        ast::Expr::Tuple(_) => true,
        ast::Expr::Function(function) => {
            let [ast::ObjectNamePart::Identifier(name)] = function.name.0.as_slice() else { return false };
            let has_list = matches!(function.args, ast::FunctionArguments::List(_));
            has_list && name.quote_style.is_none() && name.value.eq_ignore_ascii_case("row")
        }
        _ => false,
    }
}
