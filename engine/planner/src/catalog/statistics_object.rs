//! The objects of CREATE STATISTICS. They are kept for the catalogs and for dumps: nothing is collected for them, and no plan
//! uses them.
//!
//! An object on a temporary table is itself temporary, and is found whichever schema qualifies its name. UNDROP TABLE
//! does not bring an object back.

use super::access::acl::ObjectClass;
use super::codec::tagged;
use super::depend::uses_of_sql;
use super::{
    CatalogObject, CatalogView, ColumnId, DatabaseId, Dependency, DependencyKind, NameKind, ObjectAddress, ObjectName,
    SchemaId, SearchPath, StoredSql, TableId,
};
use std::sync::Arc;

/// The kinds of statistics, each with its letter in `pg_statistic_ext`.
pub const STATISTICS_KINDS: [(char, &str); 3] = [('d', "ndistinct"), ('f', "dependencies"), ('m', "mcv")];

/// The result of CREATE STATISTICS.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatisticsObject {
    /// The OID in `pg_statistic_ext`; 0 in a plan that creates it.
    pub id: u32,
    pub schema: SchemaId,
    pub name: String,
    pub table: TableId,
    /// The plain columns, in ascending order.
    pub columns: Vec<ColumnId>,
    pub expressions: Vec<StoredSql>,
    /// The letters of its [`STATISTICS_KINDS`], in their order.
    pub kinds: String,
    /// The number after SET STATISTICS; `None` is the default.
    pub target: Option<u16>,
}

tagged! {
    struct StatisticsObject { 1 id, 2 schema, 3 name, 4 table, 5 columns, 6 expressions, 7 kinds, 8 target }
}

impl CatalogObject for StatisticsObject {
    fn id(&self) -> u32 {
        self.id
    }

    fn noun(&self) -> &'static str {
        ObjectClass::Statistics.name()
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Statistics)
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Statistics, self.schema.0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.schema, self.name) = (SchemaId(name.parent), name.text);
    }

    fn uses(&self, _catalog: &CatalogView) -> Vec<Dependency> {
        let own = ObjectAddress::whole(self.id);
        let columns = self.columns.iter().copied().chain(self.expressions.iter().flat_map(StoredSql::columns));
        let parts = columns.map(|column| ObjectAddress::column(self.table.0, column));
        let whole = self.columns.is_empty().then(|| ObjectAddress::whole(self.table.0));
        let of_table = parts.chain(whole).map(|used| own.uses(used, DependencyKind::Auto));
        of_table.chain(self.expressions.iter().flat_map(|text| uses_of_sql(own, text))).collect()
    }
}

impl CatalogView {
    /// The statistics objects of a database.
    pub fn statistics_objects(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<StatisticsObject>> {
        self.all::<StatisticsObject>().filter(move |it| self.is_schema_in_database(it.schema, database))
    }

    /// The statistics objects of a table, the oldest first.
    pub fn statistics_objects_of(&self, table: TableId) -> impl Iterator<Item = &Arc<StatisticsObject>> {
        let users =
            std::collections::BTreeSet::from_iter(self.users_of(ObjectAddress::whole(table.0)).map(|it| it.user.id));
        users.into_iter().filter_map(|id| self.get::<StatisticsObject>(id)).filter(move |it| it.table == table)
    }

    /// The statistics object of this name in a schema.
    pub fn statistics_object_in(&self, schema: SchemaId, name: &str) -> Option<&Arc<StatisticsObject>> {
        self.get(self.id_named(NameKind::Statistics, schema.0, name)?)
    }

    /// The statistics object that a bare name means on a search path.
    pub fn statistics_object_on_path(&self, path: &SearchPath, name: &str) -> Option<&Arc<StatisticsObject>> {
        self.path_schemas(path, true).into_iter().find_map(|schema| self.statistics_object_in(schema, name))
    }
}
