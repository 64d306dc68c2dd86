//! Names of objects of any kind: RENAME TO, SET SCHEMA, and their descriptions in messages.

use super::writer::CatalogWriter;
use crate::system::ObjectDescriber;
use quorate_planner::catalog::{Descriptor, ObjectAddress, ObjectName, SchemaId};
use quorate_types::error::Result;

/// RENAME TO.
pub async fn rename(writer: &mut CatalogWriter<'_, '_>, id: u32, name: &str) -> Result<()> {
    change_name(writer, id, |old| ObjectName { text: name.to_owned(), ..old }).await
}

/// SET SCHEMA. The sequences of a table's columns move with it.
pub async fn set_schema(writer: &mut CatalogWriter<'_, '_>, id: u32, schema: SchemaId) -> Result<()> {
    let sequences: Vec<u32> = writer.view.sequences_owned_by(id).map(|sequence| sequence.id.0).collect();
    for id in std::iter::once(id).chain(sequences) {
        change_name(writer, id, |old| ObjectName { parent: schema.0, ..old }).await?;
    }
    Ok(())
}

async fn change_name(
    writer: &mut CatalogWriter<'_, '_>,
    id: u32,
    new: impl FnOnce(ObjectName) -> ObjectName,
) -> Result<()> {
    let change = |descriptor: &mut Descriptor| {
        let name = new(descriptor.name());
        descriptor.set_name(name);
    };
    writer.update_descriptor(id, change).await
}

impl CatalogWriter<'_, '_> {
    pub fn describer(&self) -> ObjectDescriber<'_> {
        ObjectDescriber { view: &self.view, env: self.context.env }
    }

    /// The kind and name of a relation or of an object with a descriptor, such as `table app.t`.
    pub fn describe(&self, id: u32) -> String {
        self.describer().describe_by_id(id)
    }

    /// The kind and name of any object or part, such as `constraint positive on table t`.
    pub fn describe_object(&self, object: ObjectAddress) -> String {
        self.describer().describe_object(object)
    }
}
