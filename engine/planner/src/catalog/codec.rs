//! How descriptors are stored: bincode of the structs, with a version byte; a type is its OID and modifier.
//!
//! Nodes of earlier releases read the same bytes, so the structs never change their shape. What they cannot say is told by
//! CHECK constraints that only later releases take apart ([`Table::with_carriers`]):
//!
//! ```text
//!   quorate.nulls_not_distinct(2, 3)     the unique indexes over the columns 2, 3
//!   quorate.on_delete_sets(16390, 2)     the foreign key 16390, and the columns that ON DELETE changes
//!   quorate.closed(0)                    writes to the table wait
//! ```
//! An earlier release knows no such functions and refuses to write to the table, rather than breaking its rules.
//!
//! What roles and owners are besides is kept in a [`Record`] under a key of its own, which earlier releases do not read.

use super::descriptor::{
    Check, Column, ColumnId, Database, ForeignKey, ForeignKeyRule, Index, IndexColumn, IndexId, Reference, RoleId,
    Schema, SchemaId, Sequence, Table, TableId,
};
use super::role::{Ownership, Role, RoleRecord};
use bincode::config::{self, Configuration, Limit, LittleEndian, Varint};
use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use quorate_types::error::{Error, Result, SqlState};

/// Version of the encoding, the first byte of every stored descriptor.
const VERSION: u8 = 1;

/// A descriptor is at most this long; decoding allocates no more.
const MAX_BYTES: usize = 16 << 20;

impl Encode for Index {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let Index { id, name, columns, unique, constraint, ready, nulls_equal: _ } = self;
        (id, name, columns, unique, constraint, ready).encode(encoder)
    }
}

impl<C> Decode<C> for Index {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Index, DecodeError> {
        type Stored = (IndexId, String, Vec<IndexColumn>, bool, bool, bool);
        let (id, name, columns, unique, constraint, ready) = Stored::decode(decoder)?;
        Ok(Index { id, name, columns, unique, constraint, ready, nulls_equal: false })
    }
}

bincode::impl_borrow_decode!(Index);

impl Encode for ForeignKey {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let ForeignKey { id, name, columns, parent, parent_columns, on_delete, on_update, validated, delete_sets: _ } =
            self;
        (id, name, columns, parent, parent_columns, on_delete, on_update, validated).encode(encoder)
    }
}

impl<C> Decode<C> for ForeignKey {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<ForeignKey, DecodeError> {
        type Stored = (u32, String, Vec<ColumnId>, TableId, Vec<ColumnId>, ForeignKeyRule, ForeignKeyRule, bool);
        let (id, name, columns, parent, parent_columns, on_delete, on_update, validated) = Stored::decode(decoder)?;
        let delete_sets = Vec::new();
        Ok(ForeignKey { id, name, columns, parent, parent_columns, on_delete, on_update, validated, delete_sets })
    }
}

bincode::impl_borrow_decode!(ForeignKey);

impl Encode for Role {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let Role { id, name, login, superuser, verifier, record: _ } = self;
        (id, name, login, superuser, verifier).encode(encoder)
    }
}

impl<C> Decode<C> for Role {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Role, DecodeError> {
        let (id, name, login, superuser, verifier) = <(RoleId, String, bool, bool, Option<String>)>::decode(decoder)?;
        Ok(Role { id, name, login, superuser, verifier, record: RoleRecord::unwritten(superuser) })
    }
}

bincode::impl_borrow_decode!(Role);

/// The parts of a table that are stored, but for its name.
type StoredTable = (Vec<Column>, u32, Index, Vec<Index>, Vec<Check>, Vec<ForeignKey>, Vec<Reference>);

impl Encode for Table {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let Table {
            id,
            schema,
            name,
            columns,
            next_column,
            primary,
            indexes,
            checks,
            foreign_keys,
            referenced_by,
            closed: _,
        } = self;
        (id, schema, name).encode(encoder)?;
        (columns, next_column, primary, indexes, checks, foreign_keys, referenced_by).encode(encoder)
    }
}

impl<C> Decode<C> for Table {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Table, DecodeError> {
        let (id, schema, name) = <(TableId, SchemaId, String)>::decode(decoder)?;
        let (columns, next_column, primary, indexes, checks, foreign_keys, referenced_by) =
            StoredTable::decode(decoder)?;
        Ok(Table {
            id,
            schema,
            name,
            columns,
            next_column,
            primary,
            indexes,
            checks,
            foreign_keys,
            referenced_by,
            closed: false,
        })
    }
}

bincode::impl_borrow_decode!(Table);

const NULLS_EQUAL: &str = "quorate.nulls_not_distinct";
const DELETE_SETS: &str = "quorate.on_delete_sets";
const CLOSED: &str = "quorate.closed";

fn carrier(name: &str, function: &str, arguments: impl Iterator<Item = u32>) -> Check {
    let arguments: Vec<String> = arguments.map(|argument| argument.to_string()).collect();
    let expression = format!("{function}({})", arguments.join(", "));
    Check { id: 0, name: name.to_owned(), expression, validated: true }
}

/// The arguments, if the check is a carrier of this kind.
fn carried(check: &Check, function: &str) -> Option<Vec<u32>> {
    let arguments = check.expression.strip_prefix(function)?.strip_prefix('(')?.strip_suffix(')')?;
    arguments.split(", ").map(|argument| argument.parse().ok()).collect()
}

impl Table {
    /// The table as it is stored: with the carriers of what the format has no place for.
    fn with_carriers(&self) -> Table {
        let mut table = self.clone();
        for index in self.indexes.iter().filter(|index| index.nulls_equal) {
            let columns = index.columns.iter().map(|key| key.column.0);
            table.checks.push(carrier(&index.name, NULLS_EQUAL, columns));
        }
        for key in self.foreign_keys.iter().filter(|key| !key.delete_sets.is_empty()) {
            let arguments = std::iter::once(key.id).chain(key.delete_sets.iter().map(|column| column.0));
            table.checks.push(carrier(&key.name, DELETE_SETS, arguments));
        }
        if self.closed {
            table.checks.push(carrier("closed", CLOSED, std::iter::once(0)));
        }
        table
    }

    fn needs_carriers(&self) -> bool {
        self.closed
            || self.indexes.iter().any(|index| index.nulls_equal)
            || self.foreign_keys.iter().any(|key| !key.delete_sets.is_empty())
    }

    /// Undoes [`Table::with_carriers`].
    fn take_carriers(&mut self) {
        let Table { checks, indexes, foreign_keys, closed, .. } = self;
        checks.retain(|check| {
            if carried(check, CLOSED).is_some() {
                *closed = true;
                return false;
            }
            if let Some(columns) = carried(check, NULLS_EQUAL) {
                let is_meant = |index: &&mut Index| index.columns.iter().map(|key| key.column.0).eq(columns.clone());
                indexes.iter_mut().filter(is_meant).for_each(|index| index.nulls_equal = true);
                return false;
            }
            if let Some(arguments) = carried(check, DELETE_SETS) {
                if let Some(key) = foreign_keys.iter_mut().find(|key| arguments.first() == Some(&key.id)) {
                    key.delete_sets = arguments[1..].iter().copied().map(ColumnId).collect();
                }
                return false;
            }
            true
        });
    }
}

/// Any descriptor, as stored in a row of the catalog.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Descriptor {
    /// A database.
    Database(Database),
    /// A schema.
    Schema(Schema),
    /// A table with its indexes and constraints.
    Table(Table),
    /// A sequence.
    Sequence(Sequence),
    /// A role.
    Role(Role),
}

fn configuration() -> Configuration<LittleEndian, Varint, Limit<MAX_BYTES>> {
    config::standard().with_limit::<MAX_BYTES>()
}

impl Descriptor {
    /// The stored bytes.
    pub fn to_bytes(&self) -> Result<Vec<u8>> {
        let mut bytes = vec![VERSION];
        let with_carriers = match self {
            Descriptor::Table(table) if table.needs_carriers() => Some(Descriptor::Table(table.with_carriers())),
            _ => None,
        };
        let encoded = bincode::encode_to_vec(with_carriers.as_ref().unwrap_or(self), configuration())
            .map_err(|error| Error::internal("a catalog descriptor is too large").with_source(error))?;
        bytes.extend_from_slice(&encoded);
        Ok(bytes)
    }

    /// Reads stored bytes; XX001 if they are none of ours.
    pub fn from_bytes(bytes: &[u8]) -> Result<Descriptor> {
        let damaged = || Error::new(SqlState::DATA_CORRUPTED, "a catalog descriptor is damaged");
        let (version, rest) = bytes.split_first().ok_or_else(damaged)?;
        if *version != VERSION {
            return Err(Error::new(
                SqlState::DATA_CORRUPTED,
                format!("a catalog descriptor has format {version}, this release reads {VERSION}"),
            ));
        }
        let (mut descriptor, read) =
            bincode::decode_from_slice(rest, configuration()).map_err(|error| damaged().with_source(error))?;
        if let Descriptor::Table(table) = &mut descriptor {
            table.take_carriers();
        }
        if read == rest.len() { Ok(descriptor) } else { Err(damaged()) }
    }

    /// The object's id.
    pub fn id(&self) -> u32 {
        match self {
            Descriptor::Database(database) => database.id.0,
            Descriptor::Schema(schema) => schema.id.0,
            Descriptor::Table(table) => table.id.0,
            Descriptor::Sequence(sequence) => sequence.id.0,
            Descriptor::Role(role) => role.id.0,
        }
    }
}

/// What is kept beside the descriptor of an object.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Record {
    /// Of a role.
    Role(RoleRecord),
    /// Of everything else.
    Object(Ownership),
}

impl Record {
    /// The stored bytes.
    pub fn to_bytes(&self) -> Result<Vec<u8>> {
        let mut bytes = vec![VERSION];
        let encoded = bincode::encode_to_vec(self, configuration())
            .map_err(|error| Error::internal("a record of rights is too large").with_source(error))?;
        bytes.extend_from_slice(&encoded);
        Ok(bytes)
    }

    /// Reads stored bytes; XX001 if they are none of ours.
    pub fn from_bytes(bytes: &[u8]) -> Result<Record> {
        let damaged = || Error::new(SqlState::DATA_CORRUPTED, "a record of rights is damaged");
        let rest = bytes.strip_prefix(&[VERSION]).ok_or_else(damaged)?;
        match bincode::decode_from_slice(rest, configuration()) {
            Ok((record, read)) if read == rest.len() => Ok(record),
            Ok(_) => Err(damaged()),
            Err(error) => Err(damaged().with_source(error)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table() -> Table {
        let column = |id| IndexColumn { column: ColumnId(id), descending: false };
        let index = |id, name: &str, columns: &[u32], nulls_equal| Index {
            id: IndexId(id),
            name: name.into(),
            columns: columns.iter().copied().map(column).collect(),
            unique: true,
            constraint: true,
            ready: true,
            nulls_equal,
        };
        Table {
            id: TableId(20_000),
            schema: SchemaId(2_200),
            name: "seat".into(),
            columns: Vec::new(),
            next_column: 4,
            primary: index(20_001, "seat_pkey", &[1], false),
            indexes: vec![index(20_002, "seat_a_b_key", &[2, 3], true), index(20_003, "seat_b_key", &[3], false)],
            checks: vec![Check { id: 20_004, name: "positive".into(), expression: "a > 0".into(), validated: true }],
            foreign_keys: vec![ForeignKey {
                id: 20_005,
                name: "seat_a_fkey".into(),
                columns: vec![ColumnId(2), ColumnId(3)],
                parent: TableId(20_000),
                parent_columns: vec![ColumnId(2), ColumnId(3)],
                on_delete: ForeignKeyRule::SetNull,
                on_update: ForeignKeyRule::NoAction,
                validated: true,
                delete_sets: vec![ColumnId(3)],
            }],
            referenced_by: Vec::new(),
            closed: true,
        }
    }

    #[test]
    fn what_the_format_has_no_place_for_survives() {
        let descriptor = Descriptor::Table(table());
        assert_eq!(Descriptor::from_bytes(&descriptor.to_bytes().unwrap()).unwrap(), descriptor);
    }

    #[test]
    fn a_role_reads_as_in_earlier_releases() {
        let role = Role {
            id: RoleId(20_010),
            name: "app".into(),
            login: true,
            superuser: false,
            verifier: None,
            record: RoleRecord { connection_limit: 3, ..RoleRecord::default() },
        };
        let bytes = Descriptor::Role(role.clone()).to_bytes().unwrap();
        // As 0.1.0 has written it.
        assert_eq!(bytes, [1, 4, 251, 0x2a, 0x4e, 3, b'a', b'p', b'p', 1, 0, 0]);
        let Descriptor::Role(read) = Descriptor::from_bytes(&bytes).unwrap() else { panic!() };
        assert_eq!(read, Role { record: RoleRecord::unwritten(false), ..role.clone() });
        let record = Record::Role(role.record);
        assert_eq!(Record::from_bytes(&record.to_bytes().unwrap()).unwrap(), record);
    }

    #[test]
    fn earlier_releases_read_it_as_checks_that_they_cannot_bind() {
        let bytes = Descriptor::Table(table()).to_bytes().unwrap();
        let (stored, _): (Descriptor, usize) = bincode::decode_from_slice(&bytes[1..], configuration()).unwrap();
        let Descriptor::Table(stored) = stored else { panic!() };
        let expressions: Vec<&str> = stored.checks.iter().map(|check| check.expression.as_str()).collect();
        assert_eq!(
            expressions,
            ["a > 0", "quorate.nulls_not_distinct(2, 3)", "quorate.on_delete_sets(20005, 3)", "quorate.closed(0)"]
        );
    }
}
