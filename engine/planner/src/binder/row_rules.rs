//! The conditions that the stored rows of a table must meet, bound for CHECK TABLE.

use super::{BindContext, Binder};
use crate::catalog::{CatalogView, DatabaseId, SearchPath, Table};
use crate::plan::{Expr, TableCheck};
use quorate_types::error::Result;

/// The validated CHECK constraints of a table, and the places and values of its generated columns.
pub fn bind_row_rules(catalog: &CatalogView, table: &Table) -> Result<(Vec<TableCheck>, Vec<(usize, Expr)>)> {
    let database = catalog.schema(table.schema).map_or(DatabaseId::default(), |schema| schema.database);
    let path = SearchPath::new(database, Vec::new());
    let context = BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: None };
    let mut binder = Binder::new(context);
    let mut checks = binder.checks(table)?;
    checks.retain(|bound| !table.checks.iter().any(|check| check.name == bound.name && !check.validated));
    Ok((checks, binder.generated_values(table)?))
}
