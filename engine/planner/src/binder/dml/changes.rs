//! Data-modifying WITH queries, and RETURNING with subqueries, which is rewritten as a query over one:
//!
//! ```text
//!   DELETE FROM t RETURNING (SELECT f(t.a))      WITH d AS (DELETE FROM t RETURNING a) SELECT (SELECT f(d.a)) FROM d
//! ```

use crate::binder::query::group::visit_columns_read;
use crate::binder::{Binder, BoundPlan};
use crate::plan::Expr;
use crate::plan::logical::{Col, Query, Rel};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, SetExpr};
use std::collections::BTreeMap;

/// The changes of rows that a statement makes beside its main part.
#[derive(Default)]
pub(in crate::binder) struct DataModifyingCtes {
    /// Whether the next WITH clause is the top-level one, the only one that may modify data.
    pub(in crate::binder) allowed: bool,
    /// The bound changes, each with its index among the WITH queries.
    bound: Vec<(usize, BoundPlan)>,
    /// A RETURNING with subqueries: the columns that the change returns instead, and the expressions over them.
    returning: Option<(Vec<Col>, Vec<Expr>)>,
}

/// The data-modifying statement under a WITH, as in `WITH ... INSERT`.
pub(in crate::binder) fn data_modifying_statement(query: &ast::Query) -> Option<&ast::Statement> {
    match &*query.body {
        SetExpr::Insert(statement)
        | SetExpr::Update(statement)
        | SetExpr::Delete(statement)
        | SetExpr::Merge(statement) => Some(statement),
        _ => None,
    }
}

impl Binder<'_> {
    /// Binds the change of rows that is the body of `query`.
    pub(in crate::binder) fn bind_dml_under_with(
        &mut self,
        query: &ast::Query,
        statement: &ast::Statement,
    ) -> Result<BoundPlan> {
        let visible = self.ctes.len();
        if let Some(with) = self.query_clauses(query)?.with {
            if with.recursive && matches!(statement, ast::Statement::Merge(_)) {
                return Err(Error::new(SqlState::SYNTAX_ERROR, "WITH RECURSIVE is not supported for MERGE statement"));
            }
            self.bind_with_clause(with)?;
        }
        let bound = self.bind_sql_statement(statement);
        self.ctes.truncate(visible);
        bound
    }

    /// Binds a WITH query that changes rows. Returns the rows of its RETURNING and their names, if it has one.
    pub(in crate::binder) fn bind_data_modifying_cte(
        &mut self,
        query: &ast::Query,
        statement: &ast::Statement,
    ) -> Result<Option<(Query, Vec<String>)>> {
        if matches!(statement, ast::Statement::Merge(_)) {
            return Err(Error::unsupported("MERGE not supported in WITH query", "Run it as a statement of its own."));
        }
        let tag = self.tag;
        let bound = self.bind_dml_under_with(query, statement);
        self.tag = tag;
        let result = self.result.take();
        let bound = bound.inspect_err(|_| self.changes.returning = None)?;
        let rows = self.add_dml_part(bound, result.iter().flatten().map(|column| column.ty.clone()).collect());
        Ok(result.map(|columns| (rows, columns.into_iter().map(|column| column.name).collect())))
    }

    /// Makes a change a part of the statement; returns its rows, which have these types.
    fn add_dml_part(&mut self, change: BoundPlan, types: Vec<quorate_types::Type>) -> Query {
        let (columns, exprs) = self.changes.returning.take().unwrap_or_else(|| {
            let columns: Vec<Col> = types.into_iter().map(|ty| self.new_col(ty)).collect();
            let exprs = columns.iter().map(Col::expr).collect();
            (columns, exprs)
        });
        // The change only reserves an index here. The executor fills in its rows.
        let index = self.cte_queries.len();
        self.cte_queries
            .push(Query { rel: Rel::Values { rows: Vec::new(), columns: Vec::new() }, columns: Vec::new() });
        self.changes.bound.push((index, change));
        let name = format!("change {}", index + 1);
        let rel = Rel::Cte { index, name, columns: columns.clone(), outer: Vec::new(), shape: None, may_copy: false };
        self.extend_query(Query { rel, columns }, exprs)
    }

    /// The expressions that the change itself computes for RETURNING: only the columns that they read, if they have subqueries.
    pub(super) fn returning_exprs_of_dml(&mut self, exprs: Vec<Expr>) -> Vec<Expr> {
        if !exprs.iter().any(|expr| expr.any(&mut |part| matches!(part, Expr::Subquery(_)))) {
            return exprs;
        }
        let mut read = BTreeMap::new();
        for expr in &exprs {
            visit_columns_read(expr, &mut |id, ty| drop(read.insert(id, Col { id, ty: ty.clone() })));
        }
        let columns: Vec<Col> = read.into_values().collect();
        let returned = columns.iter().map(Col::expr).collect();
        self.changes.returning = Some((columns, exprs));
        returned
    }

    /// The whole statement of which `main` is the main part.
    pub(in crate::binder) fn attach_dml_parts(&mut self, mut main: BoundPlan) -> BoundPlan {
        if self.changes.returning.is_some() {
            main = BoundPlan::Query(self.add_dml_part(main, Vec::new()));
        }
        match std::mem::take(&mut self.changes.bound) {
            changes if changes.is_empty() => main,
            changes => BoundPlan::With(Box::new(main), changes),
        }
    }
}
