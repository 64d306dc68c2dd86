//! The collations that users have made, and how the names of all collations are found.
//!
//! Types, keys of indexes and plans hold a copy of a collation's rules, which never change.

use super::access::acl::ObjectClass;
use super::codec::tagged;
use super::{
    CatalogObject, CatalogView, DatabaseId, Dependency, DependencyKind, FIRST_USER_OID, NameKind, ObjectAddress,
    ObjectName, SchemaId, SearchPath, quote_ident, system,
};
use quorate_types::collation::CollationRules;
use quorate_types::named::NamedKind;
use quorate_types::{Collation, Type};
use std::sync::Arc;

/// The result of CREATE COLLATION.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserCollation {
    /// The OID in `pg_collation`; 0 in a plan, because the executor assigns it.
    pub id: u32,
    pub schema: SchemaId,
    pub name: String,
    /// The locale as it was written, if the provider is ICU.
    pub icu: Option<String>,
    /// `lc_collate` and `lc_ctype`, if the provider is libc.
    pub libc: Option<(String, String)>,
    /// The number of its [`CollationRules`].
    pub rules: u64,
}

tagged! { struct UserCollation { 1 id, 2 schema, 3 name, 4 icu, 5 libc, 6 rules } }

impl UserCollation {
    /// The collation as types and plans hold it.
    pub fn collation(&self) -> Collation {
        Collation::defined(self.id, CollationRules(self.rules))
    }
}

impl CatalogObject for UserCollation {
    fn id(&self) -> u32 {
        self.id
    }

    fn noun(&self) -> &'static str {
        "collation"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Collation)
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Collation, self.schema.0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.schema, self.name) = (SchemaId(name.parent), name.text);
    }
}

impl ObjectAddress {
    /// The edge to the collation with this OID, if a user has made it.
    pub fn uses_collation(self, oid: u32) -> Option<Dependency> {
        (oid >= FIRST_USER_OID).then(|| self.uses(ObjectAddress::whole(oid), DependencyKind::Normal))
    }

    /// The edge to the collation that a type or its elements have besides that of their domain.
    pub fn uses_collation_of(self, ty: &Type) -> Option<Dependency> {
        match (ty, ty.form()) {
            (_, Some(NamedKind::Collated(_, collation))) => self.uses_collation(collation.oid()),
            (Type::Array(element), _) => self.uses_collation_of(element),
            _ => None,
        }
    }
}

impl CatalogView {
    /// The collation with this OID, if a user has made it.
    pub fn user_collation(&self, oid: u32) -> Option<&Arc<UserCollation>> {
        self.get(oid)
    }

    /// The collations that users have made in a database.
    pub fn user_collations(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<UserCollation>> {
        self.all::<UserCollation>().filter(move |it| self.is_schema_in_database(it.schema, database))
    }

    /// The collation of this name in a schema. Other spellings of the built-in names do not count.
    pub fn collation_in(&self, schema: SchemaId, name: &str) -> Option<Collation> {
        if schema == system::PG_CATALOG_ID {
            return Collation::named(name).filter(|found| found.name() == name);
        }
        Some(self.user_collation(self.id_named(NameKind::Collation, schema.0, name)?)?.collation())
    }

    /// The collation that a bare name means on a search path, whose temporary schema is never searched.
    pub fn collation_on_path(&self, path: &SearchPath, name: &str) -> Option<Collation> {
        let mut schemas = self.path_schemas(path, true).into_iter().filter(|schema| !self.is_temporary(*schema));
        schemas.find_map(|schema| self.collation_in(schema, name))
    }

    /// The schema and the name of any collation.
    pub fn collation_name(&self, oid: u32) -> Option<(SchemaId, &str)> {
        match self.user_collation(oid) {
            Some(known) => Some((known.schema, &known.name)),
            None => Collation::from_oid(oid).map(|known| (system::PG_CATALOG_ID, known.name())),
        }
    }

    /// Whether the bare name of a collation finds it; `None` if it does not exist.
    pub fn is_collation_visible(&self, path: &SearchPath, oid: u32) -> Option<bool> {
        let (_, name) = self.collation_name(oid)?;
        Some(self.collation_on_path(path, name).is_some_and(|found| found.oid() == oid))
    }

    /// A collation as SQL. One that a user has made gets its schema, unless `path` finds it without.
    pub fn collation_sql_name(&self, path: Option<&SearchPath>, oid: u32) -> Option<String> {
        let (schema, name) = self.collation_name(oid)?;
        let is_bare = path.map_or(oid < FIRST_USER_OID, |path| self.is_collation_visible(path, oid) == Some(true));
        let name = quote_ident(name);
        Some(if is_bare { name } else { format!("{}.{name}", quote_ident(self.schema_name(schema)?)) })
    }
}
