//! Names of objects of any kind: RENAME TO, SET SCHEMA, and their descriptions in messages.

use super::writer::Writer;
use quorate_planner::catalog::{
    ColumnId, Descriptor, IndexId, Name, Object, Part, SchemaId, Shared, TableId, quote_ident,
};
use quorate_types::ObjectKind;
use quorate_types::error::Result;

/// RENAME TO.
pub async fn rename(writer: &mut Writer<'_, '_>, id: u32, name: &str) -> Result<()> {
    change_name(writer, id, |old| Name { text: name.to_owned(), ..old }).await
}

/// SET SCHEMA. The sequences of a table's columns move with it.
pub async fn set_schema(writer: &mut Writer<'_, '_>, id: u32, schema: SchemaId) -> Result<()> {
    let sequences: Vec<u32> = writer.view.sequences_owned_by(id).map(|sequence| sequence.id.0).collect();
    for id in std::iter::once(id).chain(sequences) {
        change_name(writer, id, |old| Name { parent: schema.0, ..old }).await?;
    }
    Ok(())
}

async fn change_name(writer: &mut Writer<'_, '_>, id: u32, new: impl FnOnce(Name) -> Name) -> Result<()> {
    let change = |descriptor: &mut Descriptor| {
        let name = new(descriptor.name());
        descriptor.set_name(name);
    };
    writer.change(id, change).await
}

impl Writer<'_, '_> {
    /// The kind and name of a relation or of an object with a descriptor, such as `table app.t`.
    pub fn describe(&self, id: u32) -> String {
        if let Some(routine) = self.view.routine(id) {
            return format!("function {}", self.view.routine_signature(&self.context.env.facts.search_path, routine));
        }
        if let Some((table, trigger)) = self.view.trigger(id) {
            return format!("trigger {} on {}", trigger.name, self.describe(table.id.0));
        }
        let names = self.context.env.types.names.as_ref();
        let visible = |kind| names.and_then(|names| names.name_of(kind, id));
        match (self.view.relation(id), self.view.descriptor(id)) {
            (Some(relation), _) => {
                let name = visible(ObjectKind::Relation).unwrap_or_else(|| quote_ident(relation.name()));
                format!("{} {name}", relation.kind())
            }
            (None, Some(other)) => {
                let name = other.schema().and_then(|_| visible(ObjectKind::Type));
                format!("{} {}", other.noun(), name.unwrap_or_else(|| other.name().text))
            }
            (None, None) => format!("object {id}"),
        }
    }

    /// The kind and name of any object or part, such as `constraint positive on table t`.
    pub fn describe_object(&self, object: Object) -> String {
        match object.part {
            Part::Column(column) => self.describe_column(object.id, column),
            Part::Default(column) => format!("default value for {}", self.describe_column(object.id, column)),
            Part::Whole => self.describe_constraint(object.id).unwrap_or_else(|| self.describe(object.id)),
        }
    }

    fn describe_column(&self, id: u32, column: ColumnId) -> String {
        if let Some(composite) = self.view.user_type(id).and_then(|it| it.as_table()) {
            let name = composite.column(column).map_or("", |it| &it.name);
            return format!("column {name} of composite {}", self.describe(id));
        }
        let name = self.view.table(TableId(id)).and_then(|table| table.column(column));
        format!("column {} of {}", name.map_or_else(|| column.to_string(), |it| it.name.clone()), self.describe(id))
    }

    fn describe_constraint(&self, id: u32) -> Option<String> {
        if let Some(policy) = super::policy::describe(self, id) {
            return Some(policy);
        }
        let holder = self.view.holder(id)?;
        let of_index = match holder {
            Shared::Table(table) => table.index(IndexId(id)).filter(|index| index.constraint),
            _ => None,
        };
        let of_others = || holder.constraints().into_iter().find(|(own, _)| *own == id).map(|(_, name)| name);
        let name = of_index.map(|index| index.name.as_str()).or_else(of_others)?;
        Some(format!("constraint {name} on {}", self.describe(holder.id())))
    }
}
