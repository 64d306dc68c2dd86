//! The conditions that the stored rows of a table must meet, bound for CHECK TABLE and for restored rows.

use crate::binder::partition::with_standalone_binder;
use crate::catalog::{CatalogView, Table};
use crate::plan::{DomainValueRule, Expr, TableCheck};
use quorate_types::error::Result;

/// The validated CHECK constraints of a table, and the positions and expressions of its generated columns. For a column
/// of a domain, the expression is the column itself, cast to the domain.
pub fn bind_row_rules(catalog: &CatalogView, table: &Table) -> Result<(Vec<TableCheck>, Vec<(usize, Expr)>)> {
    with_standalone_binder(catalog, table, |binder| {
        let mut checks = binder.bind_table_checks(table)?;
        checks.retain(|bound| !table.checks.iter().any(|check| check.name == bound.name && !check.validated));
        let mut values = binder.generated_values(table)?;
        for (place, column) in table.columns.iter().enumerate().filter(|(_, column)| column.ty.has_domain()) {
            values
                .push((place, binder.add_validated_domain_check(Expr::column(place, column.ty.clone()), &column.ty)?));
        }
        Ok((checks, values))
    })
}

/// The validated constraints of one domain, for the values of the column at position `place`.
pub fn bind_domain_rules(
    catalog: &CatalogView,
    table: &Table,
    place: usize,
    domain: u32,
) -> Result<Vec<DomainValueRule>> {
    with_standalone_binder(catalog, table, |binder| binder.stored_value_rules(&table.columns[place].ty, domain))
}

/// The value of the column at position `place` over a stored row.
pub fn bind_column_value(catalog: &CatalogView, table: &Table, place: usize) -> Result<Expr> {
    let mut value = Expr::column(place, table.columns[place].ty.clone());
    with_standalone_binder(catalog, table, |binder| binder.inline_virtual(table, 0, &mut value)).map(|()| value)
}
