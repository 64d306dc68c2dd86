//! `template1`, the database that CREATE DATABASE copies by default. It is stored once a session opens or changes it.

use super::access::acl::ObjectClass;
use super::access::rights::DATABASE_OWNER_ROLE;
use super::{CatalogView, Database, Locale, NameKind, Ownership};

/// The name of the default template.
pub const DEFAULT_TEMPLATE: &str = "template1";

impl CatalogView {
    /// Whether this is the default template, and has nothing that a new empty database would lack.
    pub fn is_blank_template(&self, database: &Database) -> bool {
        let (id, is_default) = (database.id, database.name == DEFAULT_TEMPLATE && database.is_template);
        let Some(public) = self.id_named(NameKind::Schema, id.0, "public").filter(|_| is_default) else { return false };
        let is_changed = |known: &Ownership| known.acl.is_some() || known.owner != DATABASE_OWNER_ROLE;
        database.locale == Locale::default()
            && self.schemas(id).all(|schema| schema.id.0 == public || schema.node.is_some())
            && self.child_objects(public).next().is_none()
            && self.ids_in(NameKind::Extension, id.0).chain(self.ids_in(NameKind::Publication, id.0)).next().is_none()
            && !self.ownership(ObjectClass::Schema, public).is_some_and(|known| is_changed(known))
            && self.comment(public, 0).is_none()
            && self.roles().flat_map(|role| &role.record.defaults).all(|default| default.database != id)
    }
}
