//! The conditions that the stored rows of a table must meet, bound for CHECK TABLE.

use super::{BindContext, Binder};
use crate::catalog::{CatalogView, DatabaseId, SearchPath, Table};
use crate::plan::{Expr, TableCheck};
use quorate_types::error::Result;

/// The validated CHECK constraints of a table, and the places and values of its generated columns. The value of a column of a
/// domain is its own, cast to the domain.
pub fn bind_row_rules(catalog: &CatalogView, table: &Table) -> Result<(Vec<TableCheck>, Vec<(usize, Expr)>)> {
    let database = catalog.schema(table.schema).map_or(DatabaseId::default(), |schema| schema.database);
    let path = SearchPath::new(database, Vec::new());
    let context = BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: None };
    let mut binder = Binder::new(context);
    let mut checks = binder.checks(table)?;
    checks.retain(|bound| !table.checks.iter().any(|check| check.name == bound.name && !check.validated));
    let mut values = binder.generated_values(table)?;
    for (place, column) in table.columns.iter().enumerate().filter(|(_, column)| column.ty.has_domain()) {
        values.push((place, binder.checked_as_stored(Expr::column(place, column.ty.clone()), &column.ty)?));
    }
    Ok((checks, values))
}
