//! The first nine bytes of every key of a table: the space of user tables, the table's storage ID, the index.
//!
//! ```text
//!   10  00 00 40 07  index 16392 ...     a table by itself: the storage ID is its OID
//!   10  9c 51 e0 2a  index 16401 ...     a group: `orders_7`,
//!   10  9c 51 e0 2a  index 16402 ...              its second index,
//!   10  9c 51 e0 2a  index 16460 ...              and `stock_7`
//! ```
//! The tables of a group share one storage ID, so their keys are neighbours. No two indexes have the same ID.

use quorate_base::keys::{Span, USER_PREFIX};

/// Length of a prefix.
const PREFIX_LENGTH: usize = 9;
/// Set in the storage ID of a group, and in no table's OID.
const TABLE_GROUP_ID_BIT: u32 = 1 << 31;

/// Makes and reads the prefixes of keys.
#[derive(Clone, Copy, Debug)]
pub struct TableKeyPrefix;

impl TableKeyPrefix {
    /// The prefix of all keys of an index.
    pub fn prefix(storage: u32, index: u32) -> Vec<u8> {
        let mut key = Vec::with_capacity(PREFIX_LENGTH + 23);
        key.push(USER_PREFIX);
        key.extend_from_slice(&storage.to_be_bytes());
        key.extend_from_slice(&index.to_be_bytes());
        key
    }

    /// All keys of an index.
    pub fn span(storage: u32, index: u32) -> Span {
        Span::prefix(&TableKeyPrefix::prefix(storage, index))
    }

    /// All keys with a storage ID: those of one table, or of its whole group.
    pub fn table_span(storage: u32) -> Span {
        Span::prefix(&TableKeyPrefix::prefix(storage, 0)[..PREFIX_LENGTH - 4])
    }

    /// Storage ID and index of a key, and the bytes of its columns; `None` if it is not a table's key.
    pub fn parse(key: &[u8]) -> Option<(u32, u32, &[u8])> {
        let (space, rest) = key.split_first()?;
        let (storage, rest) = rest.split_first_chunk::<4>()?;
        let (index, columns) = rest.split_first_chunk::<4>()?;
        (*space == USER_PREFIX).then_some((u32::from_be_bytes(*storage), u32::from_be_bytes(*index), columns))
    }

    /// The storage ID of the group whose definition has this hash.
    pub fn group_id(hash: u64) -> u32 {
        hash as u32 | TABLE_GROUP_ID_BIT
    }

    /// Whether a storage ID is that of a group.
    pub fn is_group(storage: u32) -> bool {
        storage & TABLE_GROUP_ID_BIT != 0
    }
}

/// The start and the end of the keys of the group that holds `key`; `None` outside groups. The start belongs to the group.
pub fn group_span(key: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
    let storage = u32::from_be_bytes(*key.strip_prefix(&[USER_PREFIX])?.first_chunk()?);
    let Span { start, end } = TableKeyPrefix::is_group(storage).then(|| TableKeyPrefix::table_span(storage))?;
    Some((start, end))
}
