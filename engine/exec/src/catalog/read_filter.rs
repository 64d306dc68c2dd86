//! Filters by which a constraint depends on only some rows of a span that it has read. Leaders apply them at the commit.
//!
//! ```text
//!   KEYS      length in bytes, the key's columns, hashes in ascending order    rows that have one of some keys
//!   OVERLAP   field, type OID, is a network, counts touching, extent           entries of an exclusion constraint
//! ```
//! Filters cross the network and are stored with votes, so their form and hash must stay.
//!
//! Invariant: a row that could break the constraint passes.

use quorate_function::inverted::{TermOpClass, intervals};
use quorate_planner::catalog::codec::DescriptorField;
use quorate_txn::LockExtent;
use quorate_types::{Type, Value, row};
use std::collections::BTreeSet;

const KEYS_FILTER_TAG: u32 = 0;
const OVERLAP_FILTER_TAG: u32 = 1;

/// The columns of a key, as tagged fields. Each has its id, the type that it is stored as, and a type with the collation that decides
/// which strings are equal, unless their bytes do.
type KeyColumns = Vec<(u32, (Type, Option<Type>))>;

/// The filter for rows that have one of `keys`. Each column comes with its id, its type, and the type whose collation compares it.
pub fn keys_filter(columns: &[(u32, &Type, &Type)], keys: &[Vec<Value>]) -> Vec<u32> {
    let described = |(id, ty, compared): &(u32, &Type, &Type)| {
        // The labels of an enum would only make the filter longer.
        let stored = if ty.base().labels().is_some() { ty.stored() } else { ty.base() };
        (*id, (stored.clone(), compared.inexact_collation().map(|collation| Type::Text.collated(collation))))
    };
    let (columns, mut bytes): (KeyColumns, _) = (columns.iter().map(described).collect(), Vec::new());
    columns.write(&mut bytes);
    let mut filter = vec![KEYS_FILTER_TAG, bytes.len() as u32];
    filter.extend(bytes.chunks(4).map(|word| word.iter().rev().fold(0, |sum, byte| sum << 8 | u32::from(*byte))));
    filter.extend(BTreeSet::from_iter(keys.iter().map(|key| hash(&columns, key))));
    filter
}

/// The filter for entries in which the [extent](intervals::extent) of a field overlaps `extent`.
pub fn overlap_filter((field, ty): (u32, &Type), class: TermOpClass, touching: bool, extent: LockExtent) -> Vec<u32> {
    let head =
        [OVERLAP_FILTER_TAG, field, ty.base().oid(), u32::from(class == TermOpClass::Network), u32::from(touching)];
    head.into_iter().chain(extent.to_column_words()).collect()
}

/// Whether a stored value passes a filter; `None` if either cannot be read.
pub(super) fn matches_filter(stored: &[u8], filter: &[u32]) -> Option<bool> {
    match *filter {
        [KEYS_FILTER_TAG, length, ref rest @ ..] => {
            let (words, hashes) = rest.split_at_checked(length.div_ceil(4) as usize)?;
            let bytes = Vec::from_iter(words.iter().flat_map(|word| word.to_le_bytes()).take(length as usize));
            let columns = KeyColumns::read(&bytes).ok()?;
            let key: Vec<Value> =
                columns.iter().map(|(id, (ty, _))| field_of(stored, *id, ty.clone())).collect::<Option<_>>()?;
            Some(hashes.binary_search(&hash(&columns, &key)).is_ok())
        }
        [OVERLAP_FILTER_TAG, field, oid, is_network, touching, ref extent @ ..] => {
            let class = if is_network == 1 { TermOpClass::Network } else { TermOpClass::Range };
            let value = field_of(stored, field, Type::from_oid(oid, -1)?).filter(|value| !value.is_null())?;
            let (low, high) = intervals::extent(class, &value, touching == 1)?;
            Some(LockExtent { low, high }.overlaps(LockExtent::from_column_words(extent)))
        }
        _ => None,
    }
}

fn field_of(stored: &[u8], id: u32, ty: Type) -> Option<Value> {
    let mut values = [Value::Null];
    row::decode_row(stored, &[(id, 0, ty)], &mut values).ok()?;
    values.into_iter().next()
}

/// FNV-1a of the values as a key, in which equal values have equal bytes.
fn hash(columns: &KeyColumns, values: &[Value]) -> u32 {
    let mut key = Vec::new();
    for ((_, (_, compared)), value) in columns.iter().zip(values) {
        let sort_key = compared.as_ref().and_then(Type::inexact_collation).map(|collation| collation.key(value));
        row::encode_key(&mut key, sort_key.as_ref().unwrap_or(value), false);
    }
    key.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}
