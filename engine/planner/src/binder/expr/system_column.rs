//! The columns that PostgreSQL adds to every table. Programs ask the catalogs for `tableoid` (pg_dump) and `xmin` (tools
//! that look for changes). In a table without a primary key, `ctid` is the hidden row id. Otherwise rows have no
//! physical position or transaction that could be shown.

use crate::binder::Binder;
use crate::binder::scope::ScopeTable;
use crate::catalog::{TableId, system};
use crate::plan::Expr;
use quorate_types::error::{Error, Result};
use quorate_types::{Type, Value};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// The system column of this name, if it is one; for a table whose own columns have other names.
    pub(in crate::binder) fn system_column(&self, table: &ScopeTable, name: &str, span: Span) -> Option<Result<Expr>> {
        if !matches!(name, "tableoid" | "xmin" | "xmax" | "cmin" | "cmax" | "ctid") {
            return None;
        }
        let origin = |column: &crate::binder::scope::ScopeColumn| self.facts.get(&column.col.id)?.origin;
        let relation = table.columns.iter().find_map(origin)?.0.0;
        if name == "tableoid" {
            let partitioned = self.context.catalog.table(TableId(relation)).filter(|it| it.partitioning.is_some());
            let oid = match partitioned {
                Some(partitioned) => self.partition_oid(partitioned, table),
                None => Ok(Expr::literal(Value::Oid(relation), Type::Oid)),
            };
            return Some(oid.map(|oid| self.where_found(table, oid)));
        }
        if name == "xmin" && system::by_oid(relation).is_some() {
            // Every catalog change counts as a new version of all catalog rows.
            let version = self.context.catalog.version() as u32;
            return Some(Ok(self.where_found(table, Expr::literal(Value::Oid(version), Type::Xid))));
        }
        if name == "ctid"
            && !self.of_catalog
            && let Some(number) =
                table.columns.iter().find(|column| column.hidden && !column.name.is_empty() && origin(column).is_some())
            && self.context.catalog.table(TableId(relation)).is_some_and(|it| it.view.is_none())
        {
            self.reads(number.col.id);
            return Some(Ok(number.col.expr()));
        }
        let hint = "Name a row by its primary key; let the application count versions in a column of its own.";
        Some(Err(self.at(Error::unsupported(format!("the system column \"{name}\" is not supported"), hint), span)))
    }
}
