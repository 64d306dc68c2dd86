//! COPY: a line of FROM STDIN is a row of parameters for an INSERT; TO STDOUT is a query.

use super::insert;
use super::rules::WriteKinds;
use crate::binder::scope::{QueryLevel, Scope, ident};
use crate::binder::{Binder, BoundPlan};
use crate::catalog::Table;
use crate::catalog::access::acl::Rights;
use crate::parser::{CopyFormat, CopySource, CopyStatement};
use crate::plan::logical::{Col, Query, Rel, collect_columns};
use crate::plan::{self, Expr};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;

impl Binder<'_> {
    pub(in crate::binder) fn copy_from(
        &mut self,
        name: &ast::ObjectName,
        columns: &[ast::Ident],
        copy: &CopyStatement,
    ) -> Result<BoundPlan> {
        self.tag = "COPY";
        let table = self.copy_target_table(name)?;
        let places =
            if copy.is_replica && columns.is_empty() { Vec::new() } else { self.copy_columns(&table, columns)? };
        self.secure_copy(&table)?;
        self.require_rights_on_columns(&table, Rights::INSERT, &places);
        let mut row = self.defaults(&table, |place| !places.contains(&place))?;
        let (mut types, mut names) = (Vec::new(), Vec::new());
        for (field, place) in places.iter().enumerate() {
            let column = &table.columns[*place];
            row[*place] = self.add_domain_check(Expr::Parameter { index: field, ty: column.ty.clone() }, &column.ty)?;
            types.push(column.ty.clone());
            names.push(column.name.clone());
        }
        self.check_force_option_columns(&table, &names, &copy.format)?;
        let scope = self.row_scope(&table, &table.name, None);
        let mut rel = Rel::Values { rows: vec![row], columns: scope.cols.clone() };
        if let Some(filter) = &copy.filter {
            self.levels.push(QueryLevel::with_scope("COPY FROM WHERE conditions", Scope::of_table(scope.table)));
            let bound = self.expr(filter).and_then(|bound| self.coerce_to_boolean(bound, "WHERE", filter.span()));
            self.levels.pop();
            let predicate = bound?;
            refuse_columns_computed_later(&table, &scope.cols, &predicate)?;
            rel = Rel::Filter { input: Box::new(rel), predicate };
        }
        let query = Query { rel, columns: scope.cols };
        let rules = if copy.is_replica {
            self.subscription_write_rules(&table, &places)?
        } else {
            self.write_rules(&table, WriteKinds { inserts: true, updates: &[], deletes: false })?
        };
        let insert =
            plan::Insert { source: insert::placeholder_source(), on_conflict: None, rules, returning: None, table };
        Ok(BoundPlan::CopyFrom(Box::new(insert), query, types, names))
    }

    fn copy_columns(&self, table: &Table, columns: &[ast::Ident]) -> Result<Vec<usize>> {
        if columns.is_empty() {
            return Ok(table
                .visible_columns()
                .filter(|(_, column)| !column.generated)
                .map(|(place, _)| place)
                .collect());
        }
        let mut places = Vec::with_capacity(columns.len());
        for column in columns {
            let place = self.target_column(table, &ident(column), column.span)?;
            if table.columns[place].generated {
                let message = format!("column \"{}\" is a generated column", ident(column));
                let error = Error::new(SqlState::INVALID_COLUMN_REFERENCE, message);
                return Err(error.with_detail("Generated columns cannot be used in COPY."));
            }
            if places.contains(&place) {
                let message = format!("column \"{}\" specified more than once", ident(column));
                return self.fail(SqlState::DUPLICATE_COLUMN, message, column.span);
            }
            places.push(place);
        }
        Ok(places)
    }

    /// The columns of FORCE_QUOTE and its relatives must be among those that are copied.
    fn check_force_option_columns(&self, table: &Table, names: &[String], format: &CopyFormat) -> Result<()> {
        let lists = [
            ("FORCE_QUOTE", &format.force_quote),
            ("FORCE_NOT_NULL", &format.force_not_null),
            ("FORCE_NULL", &format.force_null),
        ];
        for (option, list) in lists {
            for column in list {
                self.target_column(table, column, Span::empty())?;
                if !names.contains(column) {
                    let message = format!("{option} column \"{column}\" not referenced by COPY");
                    return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, Span::empty());
                }
            }
        }
        Ok(())
    }

    pub(in crate::binder) fn copy_to(&mut self, source: &CopySource, format: &CopyFormat) -> Result<BoundPlan> {
        self.tag = "COPY";
        match source {
            CopySource::Query(query) => {
                let (query, names) = self.subquery(query)?;
                if let Some(missing) = format.force_quote.iter().find(|column| !names.contains(column)) {
                    let message = format!("column \"{missing}\" does not exist");
                    return self.fail(SqlState::UNDEFINED_COLUMN, message, Span::empty());
                }
                Ok(BoundPlan::CopyTo(query, names))
            }
            CopySource::Table { name, columns } => {
                let table = self.table_named(name)?;
                let places = self.copy_columns(&table, columns)?;
                self.require_rights_on_columns(&table, Rights::SELECT, &places);
                let row = self.row_scope(&table, &table.name, None);
                let shown = places.iter().map(|place| row.cols[*place].clone()).collect();
                let names: Vec<String> = places.iter().map(|place| table.columns[*place].name.clone()).collect();
                self.check_force_option_columns(&table, &names, format)?;
                let alias = table.name.clone();
                let rel =
                    Rel::Table { table, columns: row.cols, alias, lock: None, view: None, has_policy_fence: false };
                Ok(BoundPlan::CopyTo(Query { rel, columns: shown }, names))
            }
        }
    }
}

/// The condition of COPY FROM sees a line before its generated and system columns have values.
fn refuse_columns_computed_later(table: &Table, cols: &[Col], condition: &Expr) -> Result<()> {
    let mut read = BTreeSet::new();
    collect_columns(condition, &mut read);
    let mut used = table.columns.iter().zip(cols).filter(|(_, col)| read.contains(&col.id)).map(|(column, _)| column);
    let Some(column) = used.find(|column| column.generated || column.hidden) else { return Ok(()) };
    let kind = if column.generated { "generated" } else { "system" };
    let name = if column.is_rowid() { "ctid" } else { &column.name };
    let message = format!("{kind} columns are not supported in COPY FROM WHERE conditions");
    let detail = format!("Column \"{name}\" is a {kind} column.");
    Err(Error::new(SqlState::INVALID_COLUMN_REFERENCE, message).with_detail(detail))
}
