//! The bytes of one version.
//!
//! ```text
//!  Data value      ID (8, BE) | kind (1) | bytes          newest version of the key
//!  History value                kind (1) | bytes          older version, its ID in the key
//!  kind            0 tombstone (no bytes follow), 1 value
//! ```
//! The ID comes first so that a guard can compare it without the value, and move the rest to History when the next version
//! replaces it ([`quorate_storage::GuardCondition::Moves`]).

use super::piece;
use crate::TxnId;
use bytes::{Buf, Bytes};
use quorate_storage::sorted::BlockBuilder;
use quorate_storage::{Error, keys};

/// Length of the ID in front of a Data value.
pub(super) const ID_LEN: usize = 8;
const KIND_TOMBSTONE: u8 = 0;
const KIND_VALUE: u8 = 1;

/// One committed version of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    /// The commit ID of the transaction that wrote it.
    pub id: TxnId,
    /// Its value; `None`: the key was deleted.
    pub value: Option<Bytes>,
}

/// The Data value of a version.
pub fn encode_newest(id: TxnId, value: Option<&[u8]>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(ID_LEN + 1 + value.map_or(0, <[u8]>::len));
    bytes.extend_from_slice(&id.0.to_be_bytes());
    match value {
        None => bytes.push(KIND_TOMBSTONE),
        Some(value) => {
            bytes.push(KIND_VALUE);
            bytes.extend_from_slice(value);
        }
    }
    bytes
}

/// Adds a row of [`quorate_storage::range::NewVersions`], which may replace versions up to `limit`.
pub fn push_row(rows: &mut BlockBuilder, key: &[u8], limit: u64, value: Option<&[u8]>) {
    let kind = if value.is_some() { KIND_VALUE } else { KIND_TOMBSTONE };
    rows.push(key, &[&limit.to_be_bytes(), &[kind], value.unwrap_or_default()]);
}

/// Whether these bytes have the form of a Data value.
pub fn is_version(stored: &[u8]) -> bool {
    matches!(stored.get(ID_LEN..), Some([KIND_TOMBSTONE] | [KIND_VALUE, ..]))
}

/// Reads a Data value; the version's value shares its bytes.
#[inline]
pub fn decode_newest(stored: &Bytes) -> Result<Version, Error> {
    into_newest(stored.clone())
}

/// Like `decode_newest`, but consumes the bytes instead of taking a second reference.
#[inline]
pub(super) fn into_newest(stored: Bytes) -> Result<Version, Error> {
    Ok(Version { id: newest_id(&stored)?, value: decode_kind(stored, ID_LEN)? })
}

/// The ID and the value in a Data value; `None`: a tombstone.
#[inline]
pub(super) fn split_newest(stored: &[u8]) -> Result<(TxnId, Option<&[u8]>), Error> {
    match stored.split_first_chunk::<ID_LEN>() {
        Some((id, [KIND_VALUE, value @ ..])) => Ok((TxnId(u64::from_be_bytes(*id)), Some(value))),
        Some((id, [KIND_TOMBSTONE])) => Ok((TxnId(u64::from_be_bytes(*id)), None)),
        _ => Err(damaged_version_error("version")),
    }
}

/// The ID of a Data value.
pub fn newest_id(stored: &[u8]) -> Result<TxnId, Error> {
    let id = stored.first_chunk::<ID_LEN>().ok_or_else(|| damaged_version_error("version"))?;
    Ok(TxnId(u64::from_be_bytes(*id)))
}

/// The value of a History entry; `None`: a tombstone, or a [piece].
pub fn decode_history(stored: &Bytes) -> Result<Option<Bytes>, Error> {
    Ok(decode_change(stored)?.filter(|value| !piece::is_piece(value)))
}

/// Like [`decode_history`], but a piece has its value.
pub(super) fn decode_change(stored: &Bytes) -> Result<Option<Bytes>, Error> {
    decode_kind(stored.clone(), 0)
}

/// The History entry of a value.
pub(super) fn encode_history(value: &[u8]) -> Vec<u8> {
    [&[KIND_VALUE], value].concat()
}

/// Whether a History entry is a piece.
pub(super) fn holds_piece(stored: &[u8]) -> bool {
    stored.strip_prefix(&[KIND_VALUE]).is_some_and(piece::is_piece)
}

/// The key of an older version in [`quorate_storage::Keyspace::History`].
pub fn history_key(key: &[u8], id: TxnId) -> Vec<u8> {
    let mut out = Vec::new();
    keys::set_history_key(&mut out, key, id.0);
    out
}

/// The ID in a History key.
pub fn history_id(engine_key: &[u8]) -> Result<TxnId, Error> {
    let id = engine_key.last_chunk::<ID_LEN>().ok_or_else(|| damaged_version_error("history key"))?;
    Ok(TxnId(!u64::from_be_bytes(*id)))
}

#[inline]
fn decode_kind(mut stored: Bytes, at: usize) -> Result<Option<Bytes>, Error> {
    match stored.get(at) {
        Some(&KIND_TOMBSTONE) if stored.len() == at + 1 => Ok(None),
        Some(&KIND_VALUE) => {
            stored.advance(at + 1);
            Ok(Some(stored))
        }
        _ => Err(damaged_version_error("version")),
    }
}

pub(super) fn damaged_version_error(what: &str) -> Error {
    Error::Damaged(format!("a {what} is malformed"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn layout_is_id_kind_bytes() {
        assert_eq!(encode_newest(TxnId(258), Some(b"ab")), [0, 0, 0, 0, 0, 0, 1, 2, 1, b'a', b'b']);
        assert_eq!(encode_newest(TxnId(1), None), [0, 0, 0, 0, 0, 0, 0, 1, 0]);
        assert_eq!(history_key(&[5, 0], TxnId(1))[..5], [5, 0, 0xff, 0, 1]);
        assert!(history_key(b"k", TxnId(9)) < history_key(b"k", TxnId(8)), "newest first");
    }

    proptest! {
        #[test]
        fn any_stored_bytes_decode_or_are_refused(bytes: Vec<u8>) {
            let stored = Bytes::from(bytes.clone());
            if let Ok(version) = decode_newest(&stored) {
                prop_assert_eq!(encode_newest(version.id, version.value.as_deref()), bytes);
            }
        }
    }
}
