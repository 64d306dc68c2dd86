//! SPLIT AT and UNSPLIT, of the rows of a table or the entries of an index.

use crate::binder::scope::name_span;
use crate::binder::{Binder, BoundPlan};
use crate::catalog::{Index, Relation, Table};
use crate::plan::Ddl;
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;

impl Binder<'_> {
    /// Each row has the values of a key, or of its first columns.
    pub(in crate::binder) fn split_at(
        &mut self,
        (name, is_index): (&ast::ObjectName, bool),
        rows: &[Vec<ast::Expr>],
        unpins: bool,
    ) -> Result<BoundPlan> {
        self.tag = if is_index { "ALTER INDEX" } else { "ALTER TABLE" };
        let (table, named) = if is_index {
            self.owned_index(name).map(|(table, index)| (table, Some(index)))?
        } else {
            (self.table_named(name)?, None)
        };
        self.require_relation_ddl(&Relation::Table(table.clone()), false);
        let index = named.and_then(|id| table.index(id)).unwrap_or(&table.primary);
        if is_index && table.partitioning.is_some() {
            let error = Error::new(SqlState::WRONG_OBJECT_TYPE, format!("index \"{}\" is partitioned", index.name));
            return Err(error.with_hint("Name the index of a partition."));
        }
        if !index.method.is_ordered() {
            let message = format!("SPLIT AT is not supported for {} indexes", index.method.name());
            return Err(Error::unsupported(message, "Their ranges are split by size and load."));
        }
        let (types, mut bound) = (self.key_types(&table, index)?, Vec::with_capacity(rows.len()));
        for row in rows {
            if row.len() > types.len() {
                let (kind, own) = if is_index { ("index", &index.name) } else { ("table", &table.name) };
                let message = format!("SPLIT AT takes at most {} values for {kind} \"{own}\"", types.len());
                return self.fail(SqlState::SYNTAX_ERROR, message, name_span(name));
            }
            let mut values = Vec::with_capacity(row.len());
            for (value, ty) in row.iter().zip(&types) {
                let expr = self.expr_without_columns(value, "SPLIT AT")?;
                values.push(self.coerce_for_assignment(expr, ty, value)?);
            }
            bound.push(values);
        }
        Ok(BoundPlan::Ddl(Box::new(Ddl::SplitAt { table, index: named, rows: bound, unpins }), None))
    }

    fn key_types(&self, table: &Table, index: &Index) -> Result<Vec<Type>> {
        let bound =
            if index.is_computed() { crate::binder::bind_indexes(self.context.catalog, table)? } else { Vec::new() };
        let mut computed = bound.iter().filter(|bound| bound.id == index.id).flat_map(|bound| &bound.keys);
        let types = index.columns.iter().map_while(|key| match table.column(key.column) {
            Some(column) => Some(column.ty.clone()),
            None => computed.next().map(|expr| expr.ty().clone()),
        });
        Ok(types.collect())
    }
}
