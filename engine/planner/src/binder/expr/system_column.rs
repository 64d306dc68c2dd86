//! The columns that PostgreSQL adds to every table, as far as rows have something of their kind.
//!
//! | Column | Is |
//! |---|---|
//! | `tableoid` | the table or partition; pg_dump asks the catalogs for it |
//! | `ctid` | a `tid` made of the primary key; in a table without one, the hidden row id |
//! | `xmax` | in RETURNING of INSERT only: 0 unless ON CONFLICT has updated the row. Elsewhere 0 would claim that it is not locked |
//! | `xmin` | the row's [stamp](crate::catalog::table::row_stamp); in the catalogs their version, for tools that look for changes |

use crate::binder::scope::{ScopeColumn, ScopeTable};
use crate::binder::{Binder, view_origins};
use crate::catalog::access::acl::Rights;
use crate::catalog::table::row_stamp::{XMIN_COLUMN_ID, XMIN_NAME};
use crate::catalog::{CatalogView, ColumnId, Table, TableId, quote_ident, system};
use crate::plan::Expr;
use crate::plan::logical::Col;
use quorate_function::tid;
use quorate_types::error::{Error, Result};
use quorate_types::named::base::tid::TID;
use quorate_types::{Type, Value};
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// The name of the hidden column that RETURNING of INSERT has in its scope.
const HIDDEN_XMAX_NAME: &str = "\0xmax";

impl Binder<'_> {
    /// The system column of this name, if it is one; for a table whose own columns have other names.
    pub(in crate::binder) fn system_column(&self, table: &ScopeTable, name: &str, span: Span) -> Option<Result<Expr>> {
        if !matches!(name, "tableoid" | "xmin" | "xmax" | "cmin" | "cmax" | "ctid") {
            return None;
        }
        let origin = |column: &ScopeColumn| self.facts.get(&column.col.id)?.origin;
        let relation = table.columns.iter().find_map(origin)?.0.0;
        if name == "tableoid" {
            // The value may be a constant, but belongs to the level of its table.
            self.written_columns.borrow_mut().extend(table.columns.first().map(|column| column.col.id));
            let partitioned = self.context.catalog.table(TableId(relation)).filter(|it| it.partitioning.is_some());
            let oid = match partitioned {
                Some(partitioned) => self.partition_oid(partitioned, table),
                None => Ok(Expr::literal(Value::Oid(relation), Type::Oid)),
            };
            return Some(oid.map(|oid| self.null_if_unmatched(table, oid)));
        }
        if name == "xmin" && system::by_oid(relation).is_some() {
            // Every catalog change counts as a new version of all catalog rows.
            let version = self.context.catalog.version() as u32;
            return Some(Ok(self.null_if_unmatched(table, Expr::literal(Value::Oid(version), Type::Xid))));
        }
        if name == XMIN_NAME
            && !self.of_catalog
            && let Some(own) = self.context.catalog.table(TableId(relation))
        {
            if own.non_materialized_view().is_some() || table.row_type.is_some() {
                return None;
            }
            if !own.has_xmin_stamps() {
                return Some(Err(self.locate_error(xmin_unavailable_error(self.context.catalog, own), span)));
            }
            // As in PostgreSQL, rights on single columns do not show it.
            let col = self.col_of(table, own, XMIN_COLUMN_ID)?;
            self.record_column_read(col.id);
            return Some(Ok(col.expr()));
        }
        if name == "xmax"
            && let Some(column) = table.columns.iter().find(|column| column.name == HIDDEN_XMAX_NAME)
        {
            self.note_needs_version_5();
            self.require_row_rights(relation, Rights::SELECT);
            // The policies of SELECT apply, as to any other column.
            table.columns.iter().for_each(|column| self.note_read(column.col.id));
            return Some(Ok(column.col.expr()));
        }
        if name == "ctid"
            && !self.of_catalog
            && let Some(own) = self.context.catalog.table(TableId(relation))
        {
            // Views, subqueries and joins have no such column.
            if own.non_materialized_view().is_some() || table.row_type.is_some() {
                return None;
            }
            let ctid = self.ctid(table, own)?;
            // The rows of such a partition have no row id.
            let is_keyed = |leaf: &Arc<Table>| leaf.has_primary_key();
            if !own.has_primary_key() && self.context.catalog.leaves_of(own).iter().any(is_keyed) {
                let message = "ctid is not supported where only the partitions of a table have a primary key";
                return Some(Err(
                    self.locate_error(Error::unsupported(message, "Name the partition, or its key."), span)
                ));
            }
            return Some(Ok(ctid));
        }
        let hint = match name {
            "xmax" => "It exists only in RETURNING of INSERT, where it is 0 unless the row was updated.",
            XMIN_NAME => "Read it in the statement itself.",
            _ => "Name a row by its primary key; let the application count versions in a column of its own.",
        };
        Some(Err(
            self.locate_error(Error::unsupported(format!("the system column \"{name}\" is not supported"), hint), span)
        ))
    }

    /// Stamps do not count transactions, so `age` of one would be an arbitrary number.
    pub(super) fn refuse_age_of_stamp(&self, argument: &Expr, span: Span) -> Result<()> {
        let is_stamp = |part: &Expr| {
            let Expr::Column { slot, ty: Type::Xid } = part else { return false };
            let origin = self.facts.get(slot).and_then(|facts| facts.origin);
            let mut origins = std::iter::successors(origin, |column| self.origin_behind_view(*column));
            origins.any(|(_, column)| column == XMIN_COLUMN_ID)
        };
        let reads_stamp = *argument.ty() == Type::Xid && argument.any(&mut |part| is_stamp(part));
        let hint = "The xmin of a row is a version, which can only be compared for equality. \
                    Keep the time of a change in a column.";
        self.refuse_if(reads_stamp, "age(xmin) of a row in a user's table", hint, span)
    }

    /// The column that a column of a view shows unchanged.
    fn origin_behind_view(&self, (relation, column): (TableId, ColumnId)) -> Option<(TableId, ColumnId)> {
        let table = self.context.catalog.table(relation)?;
        let origins = view_origins(self.context.catalog, self.context.path, table.non_materialized_view()?).ok()?;
        *origins.get(table.column_position(column)?)?
    }

    /// The column that a scope needs for `xmax` to be found in it.
    pub(in crate::binder) fn xmax_column(&mut self) -> ScopeColumn {
        ScopeColumn { name: HIDDEN_XMAX_NAME.to_owned(), col: self.new_col(Type::Xid), hidden: true }
    }

    /// The column of a scope that stands for a column of its table, even a hidden one.
    fn col_of<'s>(&self, scope: &'s ScopeTable, table: &Table, id: ColumnId) -> Option<&'s Col> {
        let is_own = |col: &&Col| self.facts.get(&col.id).is_some_and(|it| it.origin == Some((table.id, id)));
        scope.columns.iter().map(|column| &column.col).find(is_own)
    }

    /// A `ctid` reveals the key, so it needs the right to read that, and a view that has one depends on the key.
    fn ctid(&self, scope: &ScopeTable, table: &Table) -> Option<Expr> {
        let keys = table.primary.columns.iter().map(|key| self.col_of(scope, table, key.column));
        let cols: Vec<&Col> = keys.collect::<Option<_>>()?;
        cols.iter().for_each(|col| self.record_column_read(col.id));
        let mut key = Vec::from_iter(cols.iter().map(|col| col.expr()));
        if !table.has_primary_key() {
            return key.pop();
        }
        self.note_needs_version_5();
        self.record_note(|notes| notes.by_key.extend(cols.iter().map(|col| col.id)));
        let function = if matches!(&key[..], [only] if only.ty().is_integer()) {
            &tid::CTID_OF_INTEGER_KEY
        } else {
            &tid::CTID_OF_KEY
        };
        Some(Expr::Call { function, args: key, ty: TID.ty() })
    }

    /// The `ctid` of a table without a primary key as a `tid`, if it is compared with one.
    pub(super) fn coerce_row_id_to_tid(&self, expr: Expr, other: &Type) -> Expr {
        let is_row_id = |slot| {
            let (table, column) = self.facts.get(slot)?.origin?;
            Some(self.context.catalog.table(table)?.column(column)?.is_rowid())
        };
        match &expr {
            Expr::Column { slot, ty: Type::Int8 }
                if other.base_type() == Some(&TID) && is_row_id(slot) == Some(true) =>
            {
                Expr::Call { function: &tid::CTID_OF_INTEGER_KEY, args: vec![expr], ty: TID.ty() }
            }
            _ => expr,
        }
    }
}

/// The refusal of `xmin` in a table without stamps.
fn xmin_unavailable_error(catalog: &CatalogView, table: &Table) -> Error {
    let message = format!("{} \"{}\" does not keep the system column \"xmin\"", table.kind(), table.name);
    if table.view.is_some() {
        return Error::unsupported(message, "Read it in the tables that its query names.");
    }
    let root = catalog.ancestors(table).last().map_or(table, |root| root);
    let [schema, name] = [catalog.schema_name(root.schema).unwrap_or_default(), &root.name].map(quote_ident);
    let hint = format!(
        "Run ALTER TABLE {schema}.{name} SET (xmin = on). New tables keep it while the setting default_with_xmin is on."
    );
    Error::unsupported(message, hint)
}
