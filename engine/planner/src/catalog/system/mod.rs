//! System tables: names, OIDs and columns. Their rows are made by the executor when they are read.
//!
//! Invariant: columns are those of PostgreSQL 15, in its order, so that `SELECT *` and drivers find what they expect.
//! Invariant: each system relation of PostgreSQL 15 is listed or refused by name.

mod cluster;
mod facts;
mod information_schema;
mod pg_catalog;
mod refused;

use super::descriptor::POSTGRES_ROLE;
use super::{Membership, Role, RoleId, RoleRecord, SchemaId, Sequence, SequenceId};
use quorate_types::Type;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

pub use facts::{
    TypeStorageInfo, argument_types, btree_class, collations, description, equal_operator, extension_of_member,
    fixed_rows, fixed_value, function_name, function_schema, functions_named, has_operator, io_function, member_rows,
    members_named, operator_of, pseudo_type, pseudo_type_name, same_type_operator, type_storage_info,
};
pub use refused::unsupported_relation_error;

/// Name of the schema of PostgreSQL's own tables.
pub const PG_CATALOG: &str = "pg_catalog";
/// The id of `pg_catalog`.
pub const PG_CATALOG_ID: SchemaId = SchemaId(11);
/// Name of the standard's schema.
pub const INFORMATION_SCHEMA: &str = "information_schema";
/// The id of `information_schema`.
pub const INFORMATION_SCHEMA_ID: SchemaId = SchemaId(12_499);
/// Name of the schema of our own tables.
pub const QUORATE_SCHEMA: &str = "quorate";
/// The id of the schema `quorate`.
pub const QUORATE_SCHEMA_ID: SchemaId = SchemaId(12_799);

/// OID of `pg_namespace`, by which others refer to schemas.
pub const PG_NAMESPACE_OID: u32 = 2_615;
/// OID of `plpgsql`, the one extension that tools expect in every database. The schema `quorate` is listed as its member, so that
/// pg_dump leaves it out.
pub const PLPGSQL_OID: u32 = 12_798;
/// OID of the language `plpgsql`.
pub const PLPGSQL_LANGUAGE_OID: u32 = 13_800;
/// The rows of `pg_tablespace`. All tables are in the first.
pub const TABLESPACES: [(u32, &str); 2] = [(1_663, "pg_default"), (1_664, "pg_global")];
/// The role that stands for the owner of the current database. It owns the schema `public`.
pub const DATABASE_OWNER_OID: u32 = 6_171;

/// PostgreSQL's predefined roles, by id. `pg_monitor` is a member of those whose names say what it may read.
const PREDEFINED_ROLES: [(u32, &str); 13] = [
    (3_373, "pg_monitor"),
    (3_374, "pg_read_all_settings"),
    (3_375, "pg_read_all_stats"),
    (3_377, "pg_stat_scan_tables"),
    (4_200, "pg_signal_backend"),
    (4_544, "pg_checkpoint"),
    (4_569, "pg_read_server_files"),
    (4_570, "pg_write_server_files"),
    (4_571, "pg_execute_server_program"),
    (DATABASE_OWNER_OID, "pg_database_owner"),
    (6_181, "pg_read_all_data"),
    (6_182, "pg_write_all_data"),
    (super::access::rights::MAINTAIN_ROLE.0, "pg_maintain"),
];

/// The roles that every cluster has.
pub fn roles() -> impl Iterator<Item = Role> {
    let membership = |id| Membership::new(RoleId(id), POSTGRES_ROLE);
    PREDEFINED_ROLES.iter().map(move |(id, name)| {
        let member_of = if *name == "pg_monitor" { [3_374, 3_375, 3_377].map(membership).to_vec() } else { Vec::new() };
        let record = RoleRecord { member_of, ..RoleRecord::default() };
        Role { id: RoleId(*id), name: (*name).to_owned(), login: false, superuser: false, verifier: None, record }
    })
}

const SCHEMAS: [(SchemaId, &str); 3] =
    [(PG_CATALOG_ID, PG_CATALOG), (INFORMATION_SCHEMA_ID, INFORMATION_SCHEMA), (QUORATE_SCHEMA_ID, QUORATE_SCHEMA)];

/// A system table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VirtualTable {
    /// The table's id in `pg_class`.
    pub oid: u32,
    /// The table's schema.
    pub schema: SchemaId,
    /// The table's name.
    pub name: &'static str,
    /// Whether PostgreSQL has a view of this name rather than a table.
    pub is_view: bool,
    /// Names and types of its columns.
    pub columns: Vec<(&'static str, Type)>,
}

impl VirtualTable {
    /// The sequence whose state this is.
    pub fn sequence(&self) -> Option<SequenceId> {
        schema_name(self.schema).is_none().then_some(SequenceId(self.oid))
    }
}

/// The columns of `SELECT * FROM a_sequence`.
pub const SEQUENCE_COLUMNS: [(&str, Type); 3] =
    [("last_value", Type::Int8), ("log_cnt", Type::Int8), ("is_called", Type::Bool)];

/// A sequence as a table of one row.
pub fn sequence_table(sequence: &Sequence) -> VirtualTable {
    let columns = SEQUENCE_COLUMNS.to_vec();
    VirtualTable { oid: sequence.id.0, schema: sequence.schema, name: "sequence", is_view: false, columns }
}

/// The id of a row type is derived from its relation's, and is above all ids that objects are given.
const ROW_TYPE_OID_BITS: u32 = 0x4000_0000;
const ROW_ARRAY_TYPE_OID_BITS: u32 = 0x6000_0000;

/// The OID of the type of a relation's rows.
pub fn row_type(relation: u32) -> u32 {
    ROW_TYPE_OID_BITS | relation
}

/// The OID of the type of arrays of a relation's rows.
pub fn row_array_type(relation: u32) -> u32 {
    ROW_ARRAY_TYPE_OID_BITS | relation
}

/// The relation to whose rows a type belongs, and whether it is the type of arrays of them.
pub fn relation_of_type(ty: u32) -> Option<(u32, bool)> {
    match ty & 0xe000_0000 {
        ROW_TYPE_OID_BITS => Some((ty & !ROW_TYPE_OID_BITS, false)),
        ROW_ARRAY_TYPE_OID_BITS => Some((ty & !ROW_ARRAY_TYPE_OID_BITS, true)),
        _ => None,
    }
}

struct SystemTableRegistry {
    by_name: BTreeMap<(SchemaId, &'static str), Arc<VirtualTable>>,
    by_oid: BTreeMap<u32, Arc<VirtualTable>>,
}

static REGISTRY: LazyLock<SystemTableRegistry> = LazyLock::new(|| {
    let lists = [
        (PG_CATALOG_ID, pg_catalog::TABLES),
        (INFORMATION_SCHEMA_ID, information_schema::TABLES),
        (QUORATE_SCHEMA_ID, cluster::TABLES),
    ];
    let mut registry = SystemTableRegistry { by_name: BTreeMap::new(), by_oid: BTreeMap::new() };
    for (schema, lines) in lists {
        debug_assert_eq!(lines.iter().find(|line| read(schema, line).is_none()), None, "a line is unreadable");
        for table in lines.iter().filter_map(|line| read(schema, line)).map(Arc::new) {
            registry.by_oid.insert(table.oid, table.clone());
            registry.by_name.insert((schema, table.name), table);
        }
    }
    registry
});

/// Reads `name oid kind column:type ...`.
fn read(schema: SchemaId, line: &'static str) -> Option<VirtualTable> {
    let mut words = line.split_ascii_whitespace();
    let name = words.next()?;
    let oid = words.next()?.parse().ok()?;
    let is_view = words.next()? == "v";
    let column = |word: &'static str| {
        let (name, ty) = word.split_once(':')?;
        Some((name, Type::by_name(ty)?))
    };
    Some(VirtualTable { oid, schema, name, is_view, columns: words.map(column).collect::<Option<Vec<_>>>()? })
}

/// The id of a system schema.
pub fn schema_id(name: &str) -> Option<SchemaId> {
    SCHEMAS.iter().find(|(_, schema)| *schema == name).map(|(id, _)| *id)
}

/// The name of a system schema.
pub fn schema_name(id: SchemaId) -> Option<&'static str> {
    SCHEMAS.iter().find(|(schema, _)| *schema == id).map(|(_, name)| *name)
}

/// All system schemas.
pub fn schemas() -> &'static [(SchemaId, &'static str)] {
    &SCHEMAS
}

/// All system tables, by id.
pub fn tables() -> impl Iterator<Item = &'static Arc<VirtualTable>> {
    REGISTRY.by_oid.values()
}

/// The system table with this id.
pub fn by_oid(oid: u32) -> Option<Arc<VirtualTable>> {
    REGISTRY.by_oid.get(&oid).cloned()
}

/// The system table of this name.
pub fn by_name(schema: SchemaId, name: &str) -> Option<Arc<VirtualTable>> {
    REGISTRY
        .by_name
        .range((schema, name)..)
        .next()
        .filter(|((id, found), _)| *id == schema && *found == name)
        .map(|(_, table)| table.clone())
}

/// Names of the tables of a system schema.
pub fn names_of(schema: SchemaId) -> impl Iterator<Item = &'static str> {
    REGISTRY.by_name.keys().filter(move |(id, _)| *id == schema).map(|(_, name)| *name)
}
