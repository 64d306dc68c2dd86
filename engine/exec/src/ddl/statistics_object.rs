//! Writes the objects of CREATE STATISTICS.

use super::definition::to_stored_form;
use super::writer::CatalogWriter;
use quorate_planner::catalog::{Descriptor, StatisticsObject, TableId};
use quorate_planner::plan::changes::ddl::LikeClauseParts;
use quorate_types::error::Result;

/// Creates an object that has no id, or replaces the one that has it. Returns the id.
pub async fn put_statistics_object(writer: &mut CatalogWriter<'_, '_>, object: &StatisticsObject) -> Result<u32> {
    let mut object = object.clone();
    if object.id == 0 {
        (object.schema, object.id) = (writer.resolve_or_create_schema(object.schema).await?, writer.id().await?);
        writer.lock_dependency(object.table.0).await?;
        for text in &mut object.expressions {
            *text = to_stored_form(writer, text).await?;
        }
    }
    let id = object.id;
    writer.put(Descriptor::Statistics(object)).await.map(|()| id)
}

/// Gives a new table the objects that LIKE has copied.
pub async fn add_like_statistics(
    writer: &mut CatalogWriter<'_, '_>,
    table: TableId,
    copied: &LikeClauseParts,
) -> Result<()> {
    let schema = writer.table(table)?.schema;
    for (object, comment) in &copied.statistics {
        let id = put_statistics_object(writer, &StatisticsObject { schema, table, ..object.clone() }).await?;
        if comment.is_some() {
            writer.set_comment(id, 0, comment.as_deref());
        }
    }
    Ok(())
}
