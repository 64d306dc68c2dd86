//! The names of more than 63 bytes that earlier releases stored. A statement's names are cut unless they are among these, so such
//! objects stay reachable.

use super::{CatalogLookup, CatalogView, SharedDescriptor};
use crate::parser::truncate_long_names;
use quorate_types::Type;
use quorate_types::identifier::MAX_NAME_BYTES;
use std::borrow::Cow;
use std::hash::{DefaultHasher, Hash, Hasher};

impl CatalogView {
    /// A text with its long names cut, and those names.
    pub fn truncate_long_names<'t>(&self, sql: &'t str) -> (Cow<'t, str>, Vec<String>) {
        truncate_long_names(sql, |name| {
            self.trace_lookup(|| CatalogLookup::Everything);
            let hash = hash_of(name);
            self.long_names.range((hash, 0)..=(hash, u32::MAX)).next().is_some()
        })
    }
}

/// The entries for all long strings of a descriptor, so that no kind of name is missed. Some are no names, but bodies of routines;
/// only their hashes are kept.
pub(super) fn long_name_entries(descriptor: &SharedDescriptor) -> Vec<(u64, u32)> {
    let mut entries = Vec::new();
    let mut add =
        |name: &String| entries.extend((name.len() > MAX_NAME_BYTES).then(|| (hash_of(name), descriptor.id())));
    descriptor.visit(&mut |part| match part.downcast_ref::<Type>() {
        Some(Type::Row(row)) => row.fields.iter().for_each(|(name, _)| add(name)),
        _ => part.downcast_ref::<String>().into_iter().for_each(&mut add),
    });
    entries
}

fn hash_of(name: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    name.hash(&mut hasher);
    hasher.finish()
}
