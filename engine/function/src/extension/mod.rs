//! The extensions that are built in.
//!
//! A function of an extension is declared as `extension.name`. The binder finds it by its bare name in a database that has the
//! extension; elsewhere the name is free for users.

pub(crate) mod citext;
pub(crate) mod crypto;
pub mod trigram;
pub(crate) mod unaccent;
pub mod uuid;

/// A row of `pg_available_extensions`.
#[derive(Debug, PartialEq, Eq)]
pub struct Available {
    pub name: &'static str,
    /// The version in PostgreSQL 15 that it follows.
    pub version: &'static str,
    pub comment: &'static str,
}

const fn available(name: &'static str, version: &'static str, comment: &'static str) -> Available {
    Available { name, version, comment }
}

/// All extensions, by name.
pub static AVAILABLE: [Available; 8] = [
    available("btree_gin", "1.3", "support for indexing common datatypes in GIN"),
    available("citext", "1.6", "data type for case-insensitive character strings"),
    available("pg_stat_statements", "1.10", "track planning and execution statistics of all SQL statements executed"),
    available("pg_trgm", "1.6", "text similarity measurement and index searching based on trigrams"),
    available("pgcrypto", "1.3", "cryptographic functions"),
    available("plpgsql", "1.0", "PL/pgSQL procedural language"),
    available("unaccent", "1.1", "text search dictionary that removes accents"),
    available("uuid-ossp", "1.1", "generate universally unique identifiers (UUIDs)"),
];

/// The extension of this name.
pub fn named(name: &str) -> Option<&'static Available> {
    AVAILABLE.iter().find(|extension| extension.name == name)
}

/// The extension that has a function of this bare name, and the name under which it is declared.
pub fn declaring(name: &str) -> Option<(&'static Available, &'static str)> {
    AVAILABLE.iter().find_map(|extension| {
        let signatures = crate::signatures(&format!("{}.{name}", extension.name))?;
        Some((extension, signatures.first()?.name))
    })
}
