//! The pieces of a transaction's [record](crate::Transaction::record_operation): versions that only a read of changes shows.
//!
//! ```text
//!   written    k·0·tag -> mark | entries           beside the key k, which the transaction writes too
//!
//!   Data       k·0·tag -> 90 | tombstone           a search for changes finds the key here
//!   History    k·0·tag·!90 -> mark | entries       under the tombstone's own ID
//!              k·0·tag·!40 -> mark | entries       of an earlier commit; its tombstone was overwritten
//! ```
//! A piece travels as an ordinary write, so it is committed, recovered and moved as rows are. Every other read takes it for a
//! tombstone, and it is collected as one.
//!
//! Invariant: a piece is never written in place by a large commit, so no undo meets one.

/// The first bytes of a piece. No other value begins so.
pub const PIECE_VALUE_MAGIC: &[u8] = b"\xff\xff\xff\xff\x02piece";
/// The last bytes of its key.
const PIECE_KEY_SUFFIX: &[u8] = b"\xffpiece";
/// The bytes by which its key is longer than the key that it lies beside.
pub const SUFFIX_BYTES: usize = size_of::<u32>() + PIECE_KEY_SUFFIX.len();

/// The number of the first piece with the [notes](crate::Transaction::write_note) of a key. Those of a record have lower ones.
pub const FIRST_NOTE_PIECE_NUMBER: u32 = 1 << 31;

/// The key of a piece beside `neighbour`.
pub fn key(neighbour: &[u8], number: u32) -> Vec<u8> {
    [neighbour, &number.to_be_bytes(), PIECE_KEY_SUFFIX].concat()
}

/// Whether a key has the form of a piece's. That of a row may have it too, so the answer must not decide what a read returns.
pub fn looks_like_piece_key(key: &[u8]) -> bool {
    key.len() > SUFFIX_BYTES && key.ends_with(PIECE_KEY_SUFFIX)
}

/// The key that a piece lies beside; any other key as it is. A split at the key of a piece would part it from its neighbour.
pub fn base_key(key: &[u8]) -> &[u8] {
    if looks_like_piece_key(key) { &key[..key.len() - SUFFIX_BYTES] } else { key }
}

/// Whether the piece with this key holds notes.
pub fn holds_notes(key: &[u8]) -> bool {
    key[base_key(key).len()..]
        .first_chunk()
        .is_some_and(|number| u32::from_be_bytes(*number) >= FIRST_NOTE_PIECE_NUMBER)
}

/// Whether a written value is a piece.
#[inline]
pub fn is_piece(value: &[u8]) -> bool {
    matches!(value, [0xff, ..]) && value.starts_with(PIECE_VALUE_MAGIC)
}
