//! The keys of the catalog in the map, and its first rows.
//!
//! ```text
//!   03 'B' ...                                  backup stores and durable jobs (see `backup::records`)
//!   03 'b' gid                                  a prepared transaction (see `detached`)
//!   03 'c' 'a'                                  the next id (4, BE)
//!   03 'c' 'b' sequence id (4, BE)              state of a sequence
//!   03 'c' 'c' number (4, BE)                   stamp of the last change among some ids (see `cache`)
//!   03 'c' 'd' id (4, BE)                       descriptor
//!   03 'c' 'e' id (4, BE) column (4, BE)        comment on an object (column 0) or a column; earlier releases skip it
//!   03 'c' 'f' id (4, BE)                       record beside a descriptor (see `role`); earlier releases skip it
//!   03 'c' 'n' kind parent (4, BE) name         id of the object of that name (4, BE); so that names are unique
//!   03 'c' 'u' id (4, BE)                       empty; written whenever a definition begins to use the object
//! ```
//! Keys that change without a catalog change sort first. The reads of a large transaction are merged into wide spans,
//! from its first catalog key to its last row, and these must not cover the counters that it advanced itself.

use super::write_change_stamp;
use crate::retry::run_txn_with_retries;
use crate::upgrade::cluster_version_error;
pub use quorate_planner::catalog::NameKind;
use quorate_planner::catalog::{
    DEFAULT_TEMPLATE, Database, DatabaseId, Descriptor, FIRST_USER_OID, POSTGRES_DATABASE, POSTGRES_ROLE,
    PUBLIC_SCHEMA, ROOT_ROLE, Role, RoleRecord, Schema, SchemaId, SequenceId,
};
use quorate_storage::Feature;
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_txn::Client;
use quorate_types::error::{Error, Result, SqlState};

const SQL_CATALOG_PREFIX: u8 = b'c';
pub(super) const STAMP_PREFIX: u8 = b'c';
pub(crate) const DESCRIPTOR_PREFIX: u8 = b'd';
pub(crate) const COMMENT_PREFIX: u8 = b'e';
pub(crate) const RECORD_PREFIX: u8 = b'f';

pub(crate) fn key(kind: u8, id: u32) -> Vec<u8> {
    let mut key = vec![CATALOG_PREFIX, SQL_CATALOG_PREFIX, kind];
    key.extend_from_slice(&id.to_be_bytes());
    key
}

/// The key of a descriptor.
pub fn descriptor_key(id: u32) -> Vec<u8> {
    key(DESCRIPTOR_PREFIX, id)
}

/// The key of a comment on an object (`column` 0) or a column.
pub fn comment_key(id: u32, column: u32) -> Vec<u8> {
    let mut key = key(COMMENT_PREFIX, id);
    key.extend_from_slice(&column.to_be_bytes());
    key
}

/// The key of the record beside a descriptor.
pub fn record_key(id: u32) -> Vec<u8> {
    key(RECORD_PREFIX, id)
}

/// The key that a new dependent of an object writes, so that a concurrent change of the object conflicts with it.
pub fn dependents_conflict_key(id: u32) -> Vec<u8> {
    key(b'u', id)
}

/// The key of the state of a sequence.
pub fn sequence_key(id: SequenceId) -> Vec<u8> {
    key(b'b', id.0)
}

/// The key of a name.
pub fn name_key(kind: NameKind, parent: u32, name: &str) -> Vec<u8> {
    let letter = match kind {
        NameKind::Database => b'd',
        NameKind::Schema => b's',
        NameKind::Relation => b'r',
        NameKind::Type => b't',
        NameKind::Routine => b'f',
        NameKind::Role => b'u',
        NameKind::Collation => b'c',
        NameKind::Extension => b'x',
        NameKind::Publication => b'p',
        NameKind::Statistics => b'e',
    };
    let mut key = vec![CATALOG_PREFIX, SQL_CATALOG_PREFIX, b'n', letter];
    key.extend_from_slice(&parent.to_be_bytes());
    key.extend_from_slice(name.as_bytes());
    key
}

fn next_id_key() -> Vec<u8> {
    vec![CATALOG_PREFIX, SQL_CATALOG_PREFIX, b'a']
}

/// Allocates `count` consecutive ids, and returns the first.
pub async fn allocate_ids(client: &Client, count: u32) -> Result<u32> {
    run_txn_with_retries(client, |txn| {
        Box::pin(async move {
            let first = match txn.get(&next_id_key(), None).await? {
                Some(bytes) => read_id(&bytes)?,
                None => FIRST_USER_OID,
            };
            txn.put(next_id_key(), (first + count).to_be_bytes().to_vec());
            Ok(first)
        })
    })
    .await
}

/// Allocates all ids below `end` that are still free, and returns the first.
pub async fn skip_ids(client: &Client, end: u32) -> Result<u32> {
    run_txn_with_retries(client, |txn| {
        Box::pin(async move {
            let first = txn.get(&next_id_key(), None).await?.map_or(Ok(FIRST_USER_OID), |bytes| read_id(&bytes))?;
            txn.put(next_id_key(), first.max(end).to_be_bytes().to_vec());
            Ok(first)
        })
    })
    .await
}

pub(crate) fn read_id(bytes: &[u8]) -> Result<u32> {
    let bytes = bytes.try_into().map_err(|_| Error::new(SqlState::DATA_CORRUPTED, "the counter of ids is damaged"))?;
    Ok(u32::from_be_bytes(bytes))
}

/// Writes the first catalog, unless there is one: database `postgres` with schema `public`, roles `root` and `postgres`.
#[crate::boxed]
pub async fn bootstrap(client: &Client) -> Result<()> {
    run_txn_with_retries(client, |txn| {
        let client = client.clone();
        Box::pin(async move {
            if txn.get(&descriptor_key(POSTGRES_DATABASE.0), None).await?.is_some() {
                return Ok(());
            }
            let role = |id, name: &str| {
                let record = RoleRecord::of_superuser();
                Descriptor::Role(Role { id, name: name.into(), login: true, superuser: true, verifier: None, record })
            };
            let first = [
                Descriptor::Database(Database {
                    id: POSTGRES_DATABASE,
                    name: "postgres".into(),
                    locale: Default::default(),
                    is_template: false,
                }),
                Descriptor::Schema(Schema {
                    id: PUBLIC_SCHEMA,
                    database: POSTGRES_DATABASE,
                    name: "public".into(),
                    node: None,
                }),
                role(POSTGRES_ROLE, "postgres"),
                role(ROOT_ROLE, "root"),
            ];
            first.iter().try_for_each(|descriptor| put_built_in(&client, txn, descriptor))
        })
    })
    .await
}

/// Creates the empty database `template1`, unless it exists.
#[crate::boxed]
pub async fn create_default_template(client: &Client) -> Result<()> {
    let first = allocate_ids(client, 2).await?;
    run_txn_with_retries(client, |txn| {
        let client = client.clone();
        Box::pin(async move {
            if txn.get(&name_key(NameKind::Database, 0, DEFAULT_TEMPLATE), None).await?.is_some() {
                return Ok(());
            }
            let (id, name) = (DatabaseId(first), DEFAULT_TEMPLATE.into());
            let database = Database { id, name, locale: Default::default(), is_template: true };
            let public = Schema { id: SchemaId(first + 1), database: id, name: "public".into(), node: None };
            put_built_in(&client, txn, &Descriptor::Database(database))?;
            put_built_in(&client, txn, &Descriptor::Schema(public))
        })
    })
    .await
}

/// Writes an object that no statement creates, with its names.
fn put_built_in(client: &Client, txn: &mut quorate_txn::Transaction, descriptor: &Descriptor) -> Result<()> {
    for (kind, parent, name) in names_of(descriptor) {
        txn.put(name_key(kind, parent, &name), descriptor.id().to_be_bytes().to_vec());
    }
    txn.put(descriptor_key(descriptor.id()), encode(client, descriptor)?);
    write_change_stamp(client, txn, descriptor.id());
    Ok(())
}

/// The names that an object takes: of a table, also those of its indexes.
pub fn names_of(descriptor: &Descriptor) -> Vec<(NameKind, u32, String)> {
    descriptor.names().into_iter().map(|(name, _)| (name.kind, name.parent, name.text)).collect()
}

/// The bytes of a descriptor in the newest format that all nodes read.
///
/// # Errors
/// 55000 if that format cannot express it: one unknown descriptor would keep an older node from reading the whole catalog.
pub fn encode(client: &Client, descriptor: &Descriptor) -> Result<Vec<u8>> {
    let mut limited = None;
    // A node that has not yet learned the new version may be rewriting a descriptor that another node wrote in the new
    // format.
    let required = client.version().required();
    if matches!(descriptor, Descriptor::Statistics(_)) && required < Feature::StatisticsObjects.min_version() {
        return Err(version_required_error(descriptor, Feature::StatisticsObjects));
    }
    if required < Feature::IndexOids.min_version() && !descriptor.is_of_version_6() {
        return Err(version_required_error(descriptor, Feature::IndexOids));
    }
    if required < Feature::NewerSchemas.min_version() {
        let limited = limited.insert(descriptor.clone());
        if !limited.limit_to_version_5() {
            return Err(version_required_error(descriptor, Feature::NewerSchemas));
        }
        if required < Feature::ResolvedNames.min_version() && !limited.limit_to_version_4() {
            return Err(version_required_error(descriptor, Feature::ExactKeys));
        }
    }
    let descriptor = limited.as_ref().unwrap_or(descriptor);
    if client.version().has(Feature::TaggedDescriptors) {
        return match descriptor {
            Descriptor::Table(table) => Descriptor::Table(table.without_derived_lists()).to_bytes(),
            other => other.to_bytes(),
        };
    }
    descriptor.to_format1().ok_or_else(|| version_required_error(descriptor, Feature::TaggedDescriptors))
}

fn version_required_error(descriptor: &Descriptor, feature: Feature) -> Error {
    let (noun, name, version) = (descriptor.noun(), descriptor.name().display_name().to_owned(), feature.min_version());
    let message = format!("this definition of {noun} \"{name}\" needs cluster version {version}");
    cluster_version_error(message)
}
