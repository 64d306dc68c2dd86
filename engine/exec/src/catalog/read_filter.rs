//! Filters by which a constraint depends on only some rows of a span that it has read. Leaders apply them at the commit.
//!
//! ```text
//!   KEYS      count, {column id, type OID} ..., hashes in ascending order      rows that have one of some keys
//!   OVERLAP   field, type OID, is a network, counts touching, extent           entries of an exclusion constraint
//! ```
//! Filters cross the network and are stored with votes, so their form and hash must stay.
//!
//! Invariant: a row that could break the constraint passes.

use quorate_function::inverted::{Class, intervals};
use quorate_txn::Extent;
use quorate_types::{Type, Value, row};
use std::collections::BTreeSet;

const KEYS: u32 = 0;
const OVERLAP: u32 = 1;

/// The filter for rows that have one of `keys` in these columns. It ignores a column whose type a leader cannot know by its OID.
pub fn with_keys(columns: &[(u32, &Type)], keys: &[Vec<Value>]) -> Option<Vec<u32>> {
    let plain = |at: usize| columns[at].1.base();
    let used = Vec::from_iter((0..columns.len()).filter(|at| !plain(*at).has_named()));
    let mut filter = vec![KEYS, used.len() as u32];
    filter.extend(used.iter().flat_map(|at| [columns[*at].0, plain(*at).oid()]));
    filter.extend(BTreeSet::from_iter(keys.iter().map(|key| hash(used.iter().map(|at| &key[*at])))));
    (!used.is_empty()).then_some(filter)
}

/// The filter for entries in which the [extent](intervals::extent) of a field overlaps `extent`.
pub fn overlapping((field, ty): (u32, &Type), class: Class, touching: bool, extent: Extent) -> Vec<u32> {
    let head = [OVERLAP, field, ty.base().oid(), u32::from(class == Class::Network), u32::from(touching)];
    head.into_iter().chain(extent.to_words()).collect()
}

/// Whether a stored value passes a filter; `None` if either cannot be read.
pub(super) fn passes(stored: &[u8], filter: &[u32]) -> Option<bool> {
    match *filter {
        [KEYS, count, ref rest @ ..] => {
            let (columns, hashes) = rest.split_at_checked(2 * count as usize)?;
            let key: Vec<Value> =
                columns.chunks_exact(2).map(|it| field_of(stored, it[0], it[1])).collect::<Option<_>>()?;
            Some(hashes.binary_search(&hash(key.iter())).is_ok())
        }
        [OVERLAP, field, oid, is_network, touching, ref extent @ ..] => {
            let class = if is_network == 1 { Class::Network } else { Class::Range };
            let value = field_of(stored, field, oid).filter(|value| !value.is_null())?;
            let (low, high) = intervals::extent(class, &value, touching == 1)?;
            Some(Extent { low, high }.overlaps(Extent::from_words(extent)))
        }
        _ => None,
    }
}

fn field_of(stored: &[u8], id: u32, oid: u32) -> Option<Value> {
    let mut values = [Value::Null];
    row::decode_row(stored, &[(id, 0, Type::from_oid(oid, -1)?)], &mut values).ok()?;
    values.into_iter().next()
}

/// FNV-1a of the values as a key, in which equal values have equal bytes.
fn hash<'v>(values: impl Iterator<Item = &'v Value>) -> u32 {
    let mut key = Vec::new();
    values.for_each(|value| row::encode_key(&mut key, value, false));
    key.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}
