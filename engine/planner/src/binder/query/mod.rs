//! Binds queries. This file has set operations, VALUES, TABLE, and the ORDER BY and LIMIT around SELECT.
//!
//! ```text
//!   SELECT     select.rs, column_name.rs (names of output columns), set_calls.rs (set-returning functions)
//!   FROM       from.rs, join.rs, from_function.rs, rows_from.rs, sample.rs, outer_join.rs (whether a row was found)
//!   GROUP BY   grouping.rs (keys and sets), group.rs (references after grouping), aggregate_input.rs
//!   WITH       with.rs, recursion.rs
//!   FOR UPDATE locking.rs
//!   syntax     refuse.rs (extracts the supported clauses, and refuses the others)
//! ```

pub(super) mod aggregate_input;
mod by_keys;
pub(super) mod column_name;
pub(super) mod from;
pub(super) mod from_function;
pub(super) mod group;
mod grouping;
mod join;
mod locking;
mod outer_join;
mod recursion;
pub(super) mod refuse;
mod rows_from;
mod sample;
pub(super) mod select;
pub(super) mod set_calls;
mod view_function;
pub(super) mod with;

use super::Binder;
use super::scope::{QueryLevel, Scope, ScopeColumn, ScopeTable};
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{Expr, SetOperation, SortKey};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value, meter, stack};
use refuse::{QueryClauses, RowLimit, SortBy};
use sqlparser::ast::{self, SetExpr, Spanned};
use sqlparser::tokenizer::Span;

/// The memory of a query's relations, without their columns and expressions.
const QUERY_MEMORY_ESTIMATE_BYTES: usize = 4 * size_of::<Rel>();

impl Binder<'_> {
    /// Binds a query; columns may still be of unknown type.
    pub(super) fn query(&mut self, query: &ast::Query) -> Result<(Query, Vec<String>)> {
        let clauses = self.query_clauses(query)?;
        let visible = self.ctes.len();
        if let Some(with) = clauses.with {
            self.bind_with_clause(with)?;
        }
        meter::count_bytes(QUERY_MEMORY_ESTIMATE_BYTES);
        let bound = stack::with_enough_stack(|| self.query_body(&clauses, query));
        self.ctes.truncate(visible);
        bound
    }

    fn query_body(&mut self, clauses: &QueryClauses<'_>, whole: &ast::Query) -> Result<(Query, Vec<String>)> {
        let is_limited = !matches!(clauses.limit, RowLimit::All);
        let (bound, names) = match clauses.body {
            SetExpr::Select(select) => self.select(select, &clauses.order_by, is_limited)?,
            body => {
                let (bound, names) = self.bind_set_expr(body)?;
                (self.sort_output(bound, &names, &clauses.order_by)?, names)
            }
        };
        // Finding the source position walks the whole query, and only these clauses have errors that need it.
        let span = if clauses.with_ties || !clauses.locks.is_empty() { whole.span() } else { Span::empty() };
        Ok((self.limit_and_lock(bound, clauses, span)?, names))
    }

    pub(super) fn limit_and_lock(&mut self, mut query: Query, clauses: &QueryClauses<'_>, span: Span) -> Result<Query> {
        query.rel = self.apply_limit_offset(query.rel, clauses, span)?;
        if !clauses.locks.is_empty() {
            self.lock(&mut query.rel, clauses, span)?;
        }
        Ok(query)
    }

    /// Everything but SELECT: set operations, VALUES, parentheses, TABLE.
    pub(super) fn bind_set_expr(&mut self, body: &SetExpr) -> Result<(Query, Vec<String>)> {
        match body {
            SetExpr::Select(select) => self.select(select, &[], false),
            SetExpr::Query(query) => self.query(query),
            SetExpr::Values(values) => self.values(values),
            SetExpr::SetOperation { left, op, set_quantifier, right } => {
                let all = match set_quantifier {
                    ast::SetQuantifier::All => true,
                    ast::SetQuantifier::None | ast::SetQuantifier::Distinct => false,
                    _ => {
                        return Err(Error::unsupported(
                            "set operations by name are not supported",
                            "Order the columns.",
                        ));
                    }
                };
                let operation = match op {
                    ast::SetOperator::Union => SetOperation::Union,
                    ast::SetOperator::Except | ast::SetOperator::Minus => SetOperation::Except,
                    ast::SetOperator::Intersect => SetOperation::Intersect,
                };
                let (left, names) = self.bind_set_expr(left)?;
                let (bound, _) = self.bind_set_expr(right)?;
                let query = self.set_operation(operation, all, left, bound, Span::empty());
                Ok((query.map_err(|error| self.locate_error(error, right.span()))?, names))
            }
            SetExpr::Table(table) => self.table_query(table),
            SetExpr::Insert(_) | SetExpr::Update(_) | SetExpr::Delete(_) | SetExpr::Merge(_) => {
                let hint = "Put the change into a WITH query of the whole statement.";
                Err(self.locate_error(
                    Error::unsupported("changing rows inside a query is not supported", hint),
                    body.span(),
                ))
            }
        }
    }

    /// `TABLE t`, which means `SELECT * FROM t`.
    fn table_query(&mut self, table: &ast::Table) -> Result<(Query, Vec<String>)> {
        let ast::Table { table_name, schema_name } = table;
        let parts: Vec<ast::Ident> = schema_name.iter().chain(table_name).cloned().collect();
        let (rel, scope) = self.named_table(&ast::ObjectName::from(parts), None)?;
        let shown = scope.columns.into_iter().filter(|column| !column.hidden);
        let shown = shown.inspect(|column| self.record_column_read(column.col.id));
        let (columns, names) = shown.map(|column| (column.col, column.name)).unzip();
        Ok((Query { rel, columns }, names))
    }

    pub(super) fn set_operation(
        &mut self,
        operation: SetOperation,
        all: bool,
        left: Query,
        right: Query,
        span: Span,
    ) -> Result<Query> {
        let name = match operation {
            SetOperation::Union => "UNION",
            SetOperation::Except => "EXCEPT",
            SetOperation::Intersect => "INTERSECT",
        };
        let (left, right, columns) = self.coerce_set_operands(name, left, right, span)?;
        if !all || operation != SetOperation::Union {
            let inexact = self.nondeterministic_positions(&left.columns, &right.columns, span)?;
            if !inexact.is_empty() {
                return self.set_operation_by_keys((operation, all), [left, right], (columns, &inexact));
            }
        }
        let rel = Rel::SetOp { operation, all, left: Box::new(left), right: Box::new(right), columns: columns.clone() };
        Ok(Query { rel, columns })
    }

    /// Both sides of a set operation with their columns cast to common types, and new columns of those types.
    pub(super) fn coerce_set_operands(
        &mut self,
        name: &str,
        left: Query,
        right: Query,
        span: Span,
    ) -> Result<(Query, Query, Vec<Col>)> {
        if left.columns.len() != right.columns.len() {
            let message = format!("each {name} query must have the same number of columns");
            return self.fail(SqlState::SYNTAX_ERROR, message, span);
        }
        let mut lefts = Vec::with_capacity(left.columns.len());
        let mut rights = Vec::with_capacity(left.columns.len());
        let mut columns = Vec::with_capacity(left.columns.len());
        for (a, b) in left.columns.iter().zip(&right.columns) {
            let (mut both, ty) = self.coerce_to_common_type(vec![a.expr(), b.expr()], name, span)?;
            columns.push(self.new_col(CollationDerivation::of(&both).apply_to_type(&ty)));
            rights.extend(both.pop());
            lefts.extend(both.pop());
        }
        Ok((self.extend_query(left, lefts), self.extend_query(right, rights), columns))
    }

    fn values(&mut self, values: &ast::Values) -> Result<(Query, Vec<String>)> {
        self.levels.push(QueryLevel::new("VALUES"));
        let bound = self.values_rows(values);
        self.levels.pop();
        bound
    }

    fn values_rows(&mut self, values: &ast::Values) -> Result<(Query, Vec<String>)> {
        // Other databases write ROW before each row, or VALUE.
        let ast::Values { explicit_row: _, value_keyword: _, rows: given } = values;
        let mut rows: Vec<Vec<Expr>> = Vec::with_capacity(given.len());
        for ast::Parens { opening_token: _, content, closing_token: _ } in given {
            let mut bound = self.exprs(content)?;
            self.make_each_base_cast_explicit(content, &mut bound)?;
            if rows.first().is_some_and(|first| first.len() != bound.len()) {
                let message = "VALUES lists must all be the same length".to_string();
                let span = content.first().map_or(Span::empty(), |value| value.span());
                return self.fail(SqlState::SYNTAX_ERROR, message, span);
            }
            rows.push(bound);
        }
        let width = rows.first().map_or(0, Vec::len);
        let mut columns = Vec::with_capacity(width);
        let mut cast: Vec<Vec<Expr>> = rows.iter().map(|_| Vec::with_capacity(width)).collect();
        for place in 0..width {
            let column = rows.iter_mut().map(|row| std::mem::replace(&mut row[place], Expr::bool(true))).collect();
            let (column, ty) = self.coerce_to_common_type(column, "VALUES", Span::empty())?;
            columns.push(self.new_col(CollationDerivation::of(&column).apply_to_type(&ty)));
            for (row, value) in cast.iter_mut().zip(column) {
                row.push(value);
            }
        }
        let names = (1..=width).map(|number| format!("column{number}")).collect();
        Ok((Query { rel: Rel::Values { rows: cast, columns: columns.clone() }, columns }, names))
    }

    /// ORDER BY over the result of a set operation: ordinals and names of its columns.
    pub(super) fn sort_output(&mut self, query: Query, names: &[String], keys: &[SortBy<'_>]) -> Result<Query> {
        if keys.is_empty() {
            return Ok(query);
        }
        let columns: Vec<ScopeColumn> = names
            .iter()
            .zip(&query.columns)
            .map(|(name, col)| ScopeColumn { name: name.clone(), col: col.clone(), hidden: false })
            .collect();
        let scope = Scope::of_table(ScopeTable { schema: None, alias: String::new(), columns, row_type: None });
        self.levels.push(QueryLevel::with_scope("ORDER BY", scope));
        let sort = self.output_keys(&query, keys);
        self.levels.pop();
        Ok(Query { rel: Rel::Sort { input: Box::new(query.rel), keys: sort? }, columns: query.columns })
    }

    fn output_keys(&mut self, query: &Query, keys: &[SortBy<'_>]) -> Result<Vec<SortKey>> {
        let mut sort = Vec::with_capacity(keys.len());
        for SortBy { expr, descending, nulls_first } in keys {
            let expr = match self.ordinal(expr, query.columns.len(), "ORDER BY")? {
                Some(place) => query.columns[place].expr(),
                None => self.expr(expr)?,
            };
            sort.push(SortKey { expr, descending: *descending, nulls_first: *nulls_first });
        }
        self.collate_keys(&mut sort)?;
        Ok(sort)
    }

    /// The output column that an integer constant in ORDER BY, GROUP BY or DISTINCT ON means.
    pub(super) fn ordinal(&self, expr: &ast::Expr, columns: usize, clause: &str) -> Result<Option<usize>> {
        let ast::Expr::Value(value) = expr else { return Ok(None) };
        let ast::Value::Number(digits, _) = &value.value else {
            if matches!(value.value, ast::Value::Placeholder(_)) {
                if self.context.literals && clause == "DISTINCT ON" {
                    // The parameter replaces a number that may be an ordinal. Fail, so that the text is planned as it
                    // was written.
                    return self.fail(SqlState::SYNTAX_ERROR, "constant in DISTINCT ON".to_owned(), value.span);
                }
                return Ok(None);
            }
            let message = format!("non-integer constant in {clause}");
            return self.fail(SqlState::SYNTAX_ERROR, message, value.span);
        };
        match digits.parse::<usize>() {
            Ok(place) if (1..=columns).contains(&place) => Ok(Some(place - 1)),
            Ok(_) => {
                let message = format!("{clause} position {digits} is not in select list");
                self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, value.span)
            }
            Err(_) => self.fail(SqlState::SYNTAX_ERROR, format!("non-integer constant in {clause}"), value.span),
        }
    }

    fn apply_limit_offset(&mut self, rel: Rel, clauses: &QueryClauses<'_>, span: Span) -> Result<Rel> {
        let limit = match clauses.limit {
            RowLimit::All => None,
            RowLimit::One => Some(Expr::literal(Value::Int8(1), Type::Int8)),
            RowLimit::Of(limit) => Some(self.bind_row_count_expr(limit, "LIMIT")?),
        };
        let offset = clauses.offset.map(|offset| self.bind_row_count_expr(offset, "OFFSET")).transpose()?;
        if limit.is_none() && offset.is_none() {
            return Ok(rel);
        }
        let ties = if clauses.with_ties { sort_keys(&rel).to_vec() } else { Vec::new() };
        if clauses.with_ties && clauses.order_by.is_empty() {
            let message = "WITH TIES cannot be specified without ORDER BY clause".to_string();
            return self.fail(SqlState::SYNTAX_ERROR, message, span);
        }
        Ok(Rel::Limit { input: Box::new(rel), limit, offset, ties })
    }

    fn bind_row_count_expr(&mut self, expr: &ast::Expr, clause: &'static str) -> Result<Expr> {
        self.levels.push(QueryLevel::new(clause));
        let bound = self.expr(expr);
        self.levels.pop();
        self.coerce(bound?, &Type::Int8, CastKind::Assignment, expr.span())
    }
}

/// The keys that rows are sorted by.
fn sort_keys(rel: &Rel) -> &[SortKey] {
    match rel {
        Rel::Sort { keys, .. } => keys,
        Rel::Extend { input, .. } | Rel::Lock { input, .. } | Rel::Distinct { input, on: Some(_), .. } => {
            sort_keys(input)
        }
        _ => &[],
    }
}
