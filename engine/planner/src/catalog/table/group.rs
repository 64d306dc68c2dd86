//! Groups: tables whose keys are neighbours, so that the rows of one tenant fit into one range.
//!
//! ```text
//!   orders   LIST (tenant) ─┬─ orders_1   IN (1) ──┐ one group
//!                           └─ orders_2   IN (2) ──│──┐ another
//!   stock    LIST (tenant) ─┬─ stock_1    IN (1) ──┘  │
//!                           └─ stock_2    IN (2) ─────┘
//! ```
//! The keys of a table begin with its storage ID and the ID of an index. The storage ID is the table's OID, or the number of
//! its group. That number is a hash of the group's definition, so groups need no record, no counter and no lock. Two groups with
//! the same hash merely lie together, since no two indexes have the same ID.
//!
//! The hash has 31 bits, so about two pairs among 100,000 groups share one. Neither the number of groups nor that of
//! their tables has a limit.
//!
//! Invariant: an index keeps its storage ID for life. A table that joins a group gets new index IDs.

use crate::catalog::codec::tagged;
use crate::catalog::{CatalogView, DatabaseId, IndexId, PartitionBound, SchemaId, Table, TableId};
use quorate_function::partition::hash_of_key;
use quorate_types::row::TableKeyPrefix;
use quorate_types::{Type, Value};
use std::sync::Arc;

/// The number of other schemas in which a table's name must occur for its schema to count as a tenant's.
const MIN_OTHER_TENANT_SCHEMAS: usize = 2;

/// The number of a group. It is no OID, so it is not stored as a `u32`, which RESTORE would renumber.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TableGroup(u64);
tagged! { wrapper TableGroup }

impl TableGroup {
    /// The group of the tables in a tenant's schema.
    pub fn of_schema(schema: SchemaId) -> TableGroup {
        TableGroup::defined_by(&[Value::Oid(schema.0)])
    }

    fn defined_by(definition: &[Value]) -> TableGroup {
        TableGroup(TableKeyPrefix::group_id(hash_of_key(definition)).into())
    }
}

impl Table {
    /// The number with which its keys begin.
    pub fn storage_id(&self) -> u32 {
        self.group.map_or(self.id.0, |TableGroup(number)| TableKeyPrefix::group_id(number))
    }

    /// The prefix of the keys of one of its indexes.
    pub fn key_prefix(&self, index: IndexId) -> Vec<u8> {
        TableKeyPrefix::prefix(self.storage_id(), index.0)
    }
}

impl CatalogView {
    /// The table of the keys that begin with these IDs. In a group, it is found only while it has that index.
    pub fn table_of_keys(&self, storage: u32, index: u32) -> Option<&Arc<Table>> {
        if TableKeyPrefix::is_group(storage) { self.table_of_any_index(index) } else { self.table(TableId(storage)) }
    }

    /// Whether several other schemas have a table of this name, as they do when each tenant has one.
    pub fn is_name_in_several_schemas(&self, database: DatabaseId, name: &str) -> bool {
        let schemas = self.schemas(database).filter(|schema| schema.node.is_none() && schema.name != "public");
        schemas.filter_map(|schema| self.relation_in(schema.id, name)).nth(MIN_OTHER_TENANT_SCHEMAS - 1).is_some()
    }

    /// The group that the lists and hashes above a partition define, in `database`. Ranges do not count, since the newest
    /// rows of all tables would meet in one group. Nor do defaults, which hold any number of tenants.
    pub fn group_from_partition_bounds(&self, partition: &Table, database: DatabaseId) -> Option<TableGroup> {
        let mut definition = Vec::new();
        for table in std::iter::once(partition).chain(self.ancestors(partition).map(Arc::as_ref)) {
            let Some((partitioning, bound)) = self.bound_of(table) else { continue };
            match bound {
                PartitionBound::List(values) => {
                    let mut keys = Vec::from_iter(values.iter().map(crate::catalog::BoundDatum::key));
                    keys.sort_unstable();
                    definition.push(Value::bytea(keys.concat().as_slice()));
                }
                PartitionBound::Hash { modulus, remainder } => {
                    definition.extend([modulus, remainder].map(|number| Value::Int8(number.cast_signed())));
                }
                PartitionBound::Range(..) | PartitionBound::Default => continue,
            }
            definition.extend(partitioning.keys.iter().map(|key| Value::Oid(type_family_oid(&key.ty))));
        }
        let is_grouped = !definition.is_empty();
        definition.push(Value::Oid(database.0));
        is_grouped.then(|| TableGroup::defined_by(&definition))
    }
}

/// One OID for all types whose equal values go to the same partition. It is a built-in one, which a restore keeps.
fn type_family_oid(ty: &Type) -> u32 {
    match ty.stored() {
        ty if ty.is_integer() => Type::Int8.oid(),
        ty if ty.is_string() => Type::Text.oid(),
        Type::Array(_) | Type::Row(_) => 0,
        ty => ty.oid(),
    }
}
