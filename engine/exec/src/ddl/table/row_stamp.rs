//! The option `xmin` of a table, which adds and drops the column of its [stamps](quorate_planner::catalog::table::row_stamp).

use crate::ddl::drop;
use crate::ddl::writer::CatalogWriter;
use crate::dml::xmin_stamp;
use crate::upgrade::cluster_version_error;
use quorate_planner::catalog::table::row_stamp::{XMIN_COLUMN_ID, XMIN_NAME};
use quorate_planner::catalog::{ObjectAddress, Table, TableId};
use quorate_storage::Feature;
use quorate_types::error::{Error, Result, SqlState};

/// Gives a table stamps or takes them away, and writes no row.
pub async fn set(writer: &mut CatalogWriter<'_, '_>, id: TableId, is_wanted: bool) -> Result<()> {
    let table = writer.table(id)?;
    match (table.has_xmin_stamps(), is_wanted) {
        (false, true) => {
            let mut table = Table::clone(&table);
            add(writer, &mut table)?;
            writer.put_table(table).await
        }
        (true, false) => {
            let dropped = drop::drop_objects(writer, &[ObjectAddress::column(id.0, XMIN_COLUMN_ID)], false).await;
            // The usual hint names CASCADE, which an option does not have.
            dropped.map_err(|error| match error.sqlstate() {
                Some(SqlState::DEPENDENT_OBJECTS_STILL_EXIST) => error.with_hint("Drop those objects first."),
                _ => error,
            })
        }
        _ => Ok(()),
    }
}

/// Adds the column. Old rows read as written by this transaction: with a constant, a row that was changed while the option was
/// off would have the `xmin` that it had before.
pub fn add(writer: &CatalogWriter<'_, '_>, table: &mut Table) -> Result<()> {
    if !writer.context.client.version().has(Feature::RowStamps) {
        let message = format!("the option xmin needs cluster version {}", Feature::RowStamps.min_version());
        return Err(cluster_version_error(message));
    }
    // An earlier release may have given the id to another column.
    if table.next_column >= XMIN_COLUMN_ID.0 {
        let message = format!("table \"{}\" has had too many columns for the option xmin", table.name);
        return Err(Error::new(SqlState::TOO_MANY_COLUMNS, message));
    }
    table.add_xmin_stamps(&xmin_stamp(writer.context.txn));
    refuse_column_that_hides_stamps(table)
}

/// Fails if a table has both stamps and a column of their name, which a query would read in their place.
pub fn refuse_column_that_hides_stamps(table: &Table) -> Result<()> {
    if !table.has_xmin_stamps() || table.position_of_name(XMIN_NAME).is_none() {
        return Ok(());
    }
    let message = format!("column name \"{XMIN_NAME}\" conflicts with a system column name");
    let hint = "Give the column another name, or leave the table without the option xmin.";
    Err(Error::new(SqlState::DUPLICATE_COLUMN, message).with_hint(hint))
}
