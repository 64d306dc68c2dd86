//! The relations and columns that `pg_class` and `pg_attribute` list, for the functions that take a name or an OID from
//! there.
//!
//! These are more than a statement can name: an index and a sequence have columns too, and a composite type has a row
//! in `pg_class`.
//!
//! Invariant: a function finds a relation or a column only through this file, so it knows all that the two tables list.

use super::{CatalogView, ColumnId, NameKind, Relation, SchemaId, SearchPath, UserType, parse_qualified, system};
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// A row of `pg_class`.
#[derive(Clone, Debug)]
pub enum ListedRelation {
    Relation(Relation),
    Composite(Arc<UserType>),
}

impl ListedRelation {
    /// The OID in `pg_class`.
    pub fn oid(&self) -> u32 {
        match self {
            ListedRelation::Relation(relation) => relation.oid(),
            ListedRelation::Composite(composite) => composite.class_oid().unwrap_or_default(),
        }
    }

    /// The name, without the schema.
    pub fn name(&self) -> &str {
        match self {
            ListedRelation::Relation(relation) => relation.name(),
            ListedRelation::Composite(composite) => &composite.name,
        }
    }

    /// The name of the column with this id.
    pub fn column_name(&self, id: ColumnId) -> Option<&str> {
        self.columns().into_iter().find(|(own, _)| *own == id).map(|(_, name)| name)
    }

    /// The id of the column of this name, or 42703.
    pub fn column_named(&self, name: &str) -> Result<ColumnId> {
        let found = self.columns().into_iter().find(|(_, own)| *own == name).map(|(id, _)| id);
        found.ok_or_else(|| {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", self.name());
            Error::new(SqlState::UNDEFINED_COLUMN, message)
        })
    }

    fn columns(&self) -> Vec<(ColumnId, &str)> {
        let names: Vec<&str> = match self {
            ListedRelation::Relation(Relation::Table(table)) => {
                let listed = table.columns.iter().filter(|column| !column.hidden || column.is_xmin_stamp());
                return listed.map(|column| (column.id, column.name.as_str())).collect();
            }
            ListedRelation::Relation(Relation::Index(table, id)) => {
                table.index(*id).map(|index| table.index_attribute_names(index)).unwrap_or_default()
            }
            ListedRelation::Relation(Relation::Sequence(_)) => system::SEQUENCE_COLUMNS.map(|(name, _)| name).to_vec(),
            ListedRelation::Relation(Relation::Virtual(table)) => table.columns.iter().map(|(name, _)| *name).collect(),
            ListedRelation::Composite(composite) => {
                composite.attributes().unwrap_or_default().iter().map(|(name, _)| name.as_str()).collect()
            }
        };
        (1..).map(ColumnId).zip(names).collect()
    }
}

impl CatalogView {
    /// The row of `pg_class` with this OID.
    pub fn listed_relation(&self, oid: u32) -> Option<ListedRelation> {
        let composite = || self.composite_of_class(oid).cloned().map(ListedRelation::Composite);
        self.relation(oid).map(ListedRelation::Relation).or_else(composite)
    }

    /// The row of `pg_class` that a name means on a search path.
    pub(super) fn resolve_listed(&self, path: &SearchPath, schema: Option<&str>, name: &str) -> Option<ListedRelation> {
        let within = |schema: SchemaId| {
            let composite = || self.user_type(self.id_named(NameKind::Type, schema.0, name)?)?.class_oid();
            self.relation_in(schema, name).map(ListedRelation::Relation).or_else(|| self.listed_relation(composite()?))
        };
        match schema {
            Some(schema) => within(self.schema_on_path(path, schema)?),
            None => self.path_schemas(path, true).into_iter().find_map(within),
        }
    }

    /// The row of `pg_class` that a string such as `app."Order"` names, or 42P01.
    pub fn listed_relation_named(&self, path: &SearchPath, text: &str) -> Result<ListedRelation> {
        let found = match parse_qualified(text).as_deref() {
            Some([name]) => self.resolve_listed(path, None, name),
            Some(parts @ [database, _, _]) if self.database(path.database).is_none_or(|own| own.name != *database) => {
                return Err(cross_database_error(parts));
            }
            Some([schema, name] | [_, schema, name]) => self.resolve_listed(path, Some(schema), name),
            _ => None,
        };
        found.ok_or_else(|| Error::new(SqlState::UNDEFINED_TABLE, format!("relation \"{text}\" does not exist")))
    }
}

pub(super) fn cross_database_error(parts: &[String]) -> Error {
    let message = format!("cross-database references are not implemented: \"{}\"", parts.join("."));
    Error::new(SqlState::FEATURE_NOT_SUPPORTED, message)
}
