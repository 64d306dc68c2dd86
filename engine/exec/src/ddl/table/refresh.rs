//! REFRESH MATERIALIZED VIEW.
//!
//! A plain refresh writes the rows under new index ids, as TRUNCATE and INSERT would. CONCURRENTLY replaces them in place and
//! leaves the definition as it is, so plans and open transactions that read the view stay valid. Readers never wait for
//! either.

use super::create;
use crate::change::RowChange;
use crate::ddl::backfill::build::{self, TablePager};
use crate::ddl::writer::CatalogWriter;
use crate::dml::TableWriter;
use crate::layout::TableLayout;
use quorate_planner::binder::bind_indexes;
use quorate_planner::catalog::{Table, TableId};
use quorate_planner::plan::WriteRules;
use quorate_types::error::Result;
use std::sync::Arc;

/// Replaces the rows of a materialized view by those of the statement's query, or by none.
pub async fn refresh(writer: &mut CatalogWriter<'_, '_>, id: TableId, in_place: bool, with_data: bool) -> Result<()> {
    let before = writer.table(id)?;
    if in_place {
        writer.lock_table_descriptor(id).await?;
        delete_rows(writer, before).await?;
    } else {
        let mut table = Table::clone(&before);
        if let Some(view) = &mut table.view {
            Arc::make_mut(view).unpopulated = !with_data;
        }
        build::renew_index_ids(writer, &mut table).await?;
        writer.put_table(table).await?;
    }
    if with_data {
        create::fill_from_query(writer, id).await?;
    }
    Ok(())
}

/// Reads all rows, so of two refreshes that have not waited for each other only one commits.
async fn delete_rows(writer: &mut CatalogWriter<'_, '_>, table: Arc<Table>) -> Result<()> {
    let layout = Arc::new(TableLayout::new(table.clone()));
    let rules =
        WriteRules { indexes: bind_indexes(&writer.view, &table)?, ..WriteRules::without_constraints(table.clone()) };
    let (mut rows, mut table_writer) = (TablePager::new(writer, &layout), TableWriter::new(layout.clone(), &rules));
    while let Some(page) = rows.next(writer).await? {
        let mut changes: Vec<RowChange> = page.into_iter().map(RowChange::Delete).collect();
        table_writer.apply(writer.context, &mut changes).await?;
    }
    Ok(())
}
