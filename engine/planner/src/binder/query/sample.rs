//! TABLESAMPLE, as a filter over the table. There are no pages, so SYSTEM chooses single rows, as BERNOULLI does.
//!
//! With REPEATABLE, a hash of the seed and the row's key decides, so the sample depends neither on the plan nor on the node.

use super::from::FromSource;
use crate::binder::Binder;
use crate::binder::expr::arguments::as_positional_argument;
use crate::binder::routine::sorted_argument::move_order_by_into_argument;
use crate::binder::scope::{QueryLevel, name_parts};
use crate::catalog::{Column, Table};
use crate::parser::SampledTable;
use crate::plan::logical::{Col, Rel};
use crate::plan::{CompareOp, Expr};
use quorate_function::syntax::{IN_SAMPLE, SAMPLE_FRACTION};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, can_cast};
use sqlparser::ast::{self, Spanned, TableFactor};

impl Binder<'_> {
    /// Binds a table with TABLESAMPLE; `None` for any other item of FROM.
    pub(super) fn bind_tablesample(&mut self, factor: &TableFactor) -> Result<Option<FromSource>> {
        let Some(SampledTable { plain, name, method, seed }) = SampledTable::of(factor) else { return Ok(None) };
        self.note_needs_version_5();
        let (rel, scope) = self.bind_table_factor(&plain, None)?;
        let (table, columns) = match underlying_table(&rel) {
            Some((table, columns)) if self.is_named_directly(name, table)? => (table, columns),
            _ => {
                let message = "TABLESAMPLE takes only tables and materialized views";
                return Err(
                    self.locate_error(Error::unsupported(message, "Use WHERE random() < fraction."), plain.span())
                );
            }
        };
        let fraction = self.bind_sample_fraction(method)?;
        let predicate = match seed {
            None => {
                let random = self.call("random", Vec::new(), name.span())?;
                Expr::compare(CompareOp::Lt, random, fraction)
            }
            Some(seed) => {
                let mut args = vec![fraction, self.sample_argument(seed, "REPEATABLE")?];
                for (column, col) in row_identity_columns(table).map(|(place, column)| (column, &columns[place])) {
                    // The seeds for which a row is chosen tell its key.
                    if !column.hidden {
                        self.record_column_read(col.id);
                    }
                    args.push(col.expr());
                }
                Expr::Call { function: &IN_SAMPLE, args, ty: Type::Bool }
            }
        };
        Ok(Some((Rel::Filter { input: Box::new(rel), predicate }, scope)))
    }

    /// Whether an item names this table, and no view or WITH query that stands for it.
    fn is_named_directly(&self, name: &ast::ObjectName, table: &Table) -> Result<bool> {
        // A stored text was checked when it was new.
        if self.is_binding_stored_sql() {
            return Ok(true);
        }
        Ok(table.non_materialized_view().is_none()
            && self.find_relation(name)?.is_some_and(|found| found.oid() == table.id.0))
    }

    /// The share of the rows that `method (percentage)` asks for.
    fn bind_sample_fraction(&mut self, method: &ast::Function) -> Result<Expr> {
        let (parts, span) = (name_parts(&method.name)?, method.name.span());
        let name = parts.join(".");
        if !["system", "bernoulli"].contains(&name.strip_prefix("pg_catalog.").unwrap_or(&name)) {
            return self.fail(SqlState::UNDEFINED_OBJECT, format!("tablesample method {name} does not exist"), span);
        }
        let plain = move_order_by_into_argument(method);
        let percentage = match &plain.as_ref().unwrap_or(method).args {
            ast::FunctionArguments::List(list) if list.duplicate_treatment.is_some() || !list.clauses.is_empty() => {
                return self.fail(SqlState::SYNTAX_ERROR, format!("tablesample method {name} is no aggregate"), span);
            }
            ast::FunctionArguments::List(list) if let [only] = list.args.as_slice() => as_positional_argument(only),
            _ => None,
        };
        let Some(percentage) = percentage else {
            let message = format!("tablesample method {name} takes one argument");
            return self.fail(SqlState::INVALID_TABLESAMPLE_ARGUMENT, message, span);
        };
        let args = vec![self.sample_argument(&percentage, "TABLESAMPLE")?];
        Ok(Expr::Call { function: &SAMPLE_FRACTION, args, ty: Type::Float8 })
    }

    /// A number that is computed once for all rows.
    fn sample_argument(&mut self, written: &ast::Expr, clause: &'static str) -> Result<Expr> {
        self.levels.push(QueryLevel::new("functions in FROM"));
        let bound = self.expr(written);
        self.levels.pop();
        let (bound, span) = (bound?, written.span());
        let ty = bound.ty();
        if !matches!(ty, Type::Unknown | Type::Float8) && !can_cast(ty, &Type::Float8, CastKind::Assignment) {
            let message = format!("argument of {clause} must be a number, not type {}", ty.sql_name());
            return self.fail(SqlState::DATATYPE_MISMATCH, message, span);
        }
        let bound = self.coerce(bound, &Type::Float8, CastKind::Assignment, span)?;
        Ok(if bound.is_volatile() || bound.has_effects() { self.wrap_in_subquery(bound) } else { bound })
    }
}

/// The table that a name in FROM reads. ONLY puts a filter over a partitioned one.
fn underlying_table(rel: &Rel) -> Option<(&Table, &[Col])> {
    match rel {
        Rel::Table { table, columns, .. } => Some((table, columns)),
        Rel::Filter { input, .. } | Rel::Extend { input, .. } => underlying_table(input),
        _ => None,
    }
}

/// The columns that tell rows apart. In a partitioned table without a key, a partition has either row ids or a key of its own, so
/// all columns count.
fn row_identity_columns(table: &Table) -> impl Iterator<Item = (usize, &Column)> {
    let all_count = table.partitioning.is_some() && table.rowid_position().is_some();
    table
        .columns
        .iter()
        .enumerate()
        .filter(|(_, column)| !column.is_xmin_stamp())
        .filter(move |(_, column)| all_count || table.primary.columns.iter().any(|key| key.column == column.id))
}
