//! The extensions that are built in.
//!
//! A function of an extension is declared as `extension.name`. The binder finds it by its bare name in a database that has the
//! extension; elsewhere the name is free for users.

pub(crate) mod citext;
pub(crate) mod crypto;
pub(crate) mod fuzzy;
pub mod hstore;
pub(crate) mod ltree;
pub mod password;
pub mod trigram;
pub(crate) mod unaccent;
pub mod uuid;
pub mod vector;

use std::collections::BTreeMap;
use std::sync::LazyLock;

/// A row of `pg_available_extensions`.
#[derive(Debug, PartialEq, Eq)]
pub struct AvailableExtension {
    pub name: &'static str,
    /// The version that it follows: the one in PostgreSQL 15, if that has the extension.
    pub version: &'static str,
    pub comment: &'static str,
}

const fn available(name: &'static str, version: &'static str, comment: &'static str) -> AvailableExtension {
    AvailableExtension { name, version, comment }
}

/// All extensions, by name.
pub static AVAILABLE_EXTENSIONS: [AvailableExtension; 14] = [
    available("bloom", "1.0", "bloom access method - signature file based index"),
    available("btree_gin", "1.3", "support for indexing common datatypes in GIN"),
    available("btree_gist", "1.7", "support for indexing common datatypes in GiST"),
    available("citext", "1.6", "data type for case-insensitive character strings"),
    available("fuzzystrmatch", "1.1", "determine similarities and distance between strings"),
    available("hstore", "1.8", "data type for storing sets of (key, value) pairs"),
    available("ltree", "1.2", "data type for hierarchical tree-like structures"),
    available("pg_stat_statements", "1.10", "track planning and execution statistics of all SQL statements executed"),
    available("pg_trgm", "1.6", "text similarity measurement and index searching based on trigrams"),
    available("pgcrypto", "1.3", "cryptographic functions"),
    available("plpgsql", "1.0", "PL/pgSQL procedural language"),
    available("unaccent", "1.1", "text search dictionary that removes accents"),
    available("uuid-ossp", "1.1", "generate universally unique identifiers (UUIDs)"),
    available("vector", "0.8.1", "vector data type and ivfflat and hnsw access methods"),
];

/// The extension of this name.
pub fn extension_by_name(name: &str) -> Option<&'static AvailableExtension> {
    AVAILABLE_EXTENSIONS.iter().find(|extension| extension.name == name)
}

/// The extension that has a function of this bare name, and the name under which it is declared.
pub fn extension_of_function(name: &str) -> Option<(&'static AvailableExtension, &'static str)> {
    static FUNCTIONS_BY_BARE_NAME: LazyLock<BTreeMap<&str, (&AvailableExtension, &str)>> = LazyLock::new(|| {
        let of = |declared: &'static str| {
            let (extension, bare) = declared.split_once('.')?;
            Some((bare, (extension_by_name(extension)?, declared)))
        };
        crate::names().filter_map(of).collect()
    });
    FUNCTIONS_BY_BARE_NAME.get(name).copied()
}
