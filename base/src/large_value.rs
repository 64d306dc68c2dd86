//! Large values, which are stored apart from the versions of their row.
//!
//! ```text
//!   written         k -> | reference 7 | views=0 | "100 kB" |       an envelope: its head, and an attached value
//!   written later   k -> | reference 7 | views=1 |                  the head alone keeps the value
//!
//!   Data            k -> 90 | reference 7 | views=1 |
//!   History     k·!40 ->    | reference 7 | views=0 |
//!   Values        k·7 -> "100 kB"
//! ```
//! A row is one key in buffers, locks and intents. The batch that makes it a version moves the attached values to
//! [`Keyspace::Values`](crate::Keyspace::Values). They lie under the row's escaped key, as its history does, so no split can
//! separate them from it. A reader attaches the values that it needs again. `storage/FORMAT.md` has the bytes.
//!
//! Invariant: the value of a reference never changes, so any replica that has it may answer.
//! Invariant: a write refers only to values that are attached to it, or that the version which it replaces refers to. So a value
//! that one version has given up is needed by no later one.

use crate::keys::escape_with_suffix;
use bincode::{Decode, Encode};
use bytes::Buf;

/// The first bytes of an envelope. No row, index entry or record of a vector index begins so.
const ENVELOPE_MAGIC: [u8; 5] = [0xff, 0xff, 0xff, 0xff, 1];
const REFERENCE_BYTES: usize = 16;

/// Names a large value of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LargeValueRef {
    pub column: u32,
    /// The bytes of the value.
    pub length: u32,
    /// A random number that tells the value from the others which this column of this row has had.
    pub token: u64,
}

impl LargeValueRef {
    /// The value's key in [`Keyspace::Values`](crate::Keyspace::Values).
    pub fn key(self, row_key: &[u8]) -> Vec<u8> {
        escape_with_suffix(row_key, &self.to_bytes())
    }

    fn to_bytes(self) -> [u8; REFERENCE_BYTES] {
        (u128::from(self.column) << 96 | u128::from(self.length) << 64 | u128::from(self.token)).to_be_bytes()
    }

    fn from_bytes(bytes: &[u8; REFERENCE_BYTES]) -> LargeValueRef {
        let bits = u128::from_be_bytes(*bytes);
        LargeValueRef { column: (bits >> 96) as u32, length: (bits >> 64) as u32, token: bits as u64 }
    }
}

/// A reference, with its value if that is attached.
pub type LargeValue<'a> = (LargeValueRef, Option<&'a [u8]>);

/// A row that has large values.
#[derive(Clone, Copy, Debug)]
pub struct LargeRow<'a> {
    /// The envelope without attached values, as a version stores it.
    pub head: &'a [u8],
    /// The row without the columns that have references.
    pub inline: &'a [u8],
    references: &'a [[u8; REFERENCE_BYTES]],
    attached: &'a [u8],
}

impl<'a> LargeRow<'a> {
    /// `None` for any other value.
    #[inline]
    pub fn parse(value: &'a [u8]) -> Option<LargeRow<'a>> {
        if let [0xff, ..] = value { LargeRow::parse_envelope(value) } else { None }
    }

    fn parse_envelope(value: &'a [u8]) -> Option<LargeRow<'a>> {
        let mut rest = value.strip_prefix(&ENVELOPE_MAGIC)?;
        let count = rest.try_get_u32().ok()? as usize;
        let inline_bytes = rest.try_get_u32().ok()? as usize;
        let (references, _) = rest.split_off(..count.checked_mul(REFERENCE_BYTES)?)?.as_chunks();
        let inline = rest.split_off(..inline_bytes)?;
        let envelope = LargeRow { head: &value[..value.len() - rest.len()], inline, references, attached: rest };
        let ascends = envelope.references().is_sorted_by(|one, next| one.column < next.column);
        let attached_bytes: usize = envelope.attached().map(|(_, value)| size_of::<u32>() + value.len()).sum();
        (count > 0 && ascends && attached_bytes == rest.len()).then_some(envelope)
    }

    /// Builds an envelope of at least one value. Their columns must ascend.
    pub fn encode(inline: &[u8], values: &[LargeValue<'_>]) -> Vec<u8> {
        let value_bytes =
            |(_, value): &LargeValue<'_>| REFERENCE_BYTES + size_of::<u32>() + value.map_or(0, <[u8]>::len);
        let counts = [values.len(), inline.len()].map(|count| (count as u32).to_be_bytes());
        let mut out = [&ENVELOPE_MAGIC, counts.as_flattened()].concat();
        out.reserve_exact(inline.len() + values.iter().map(value_bytes).sum::<usize>());
        out.extend(values.iter().flat_map(|(reference, _)| reference.to_bytes()));
        out.extend_from_slice(inline);
        for (reference, value) in values {
            if let Some(value) = value {
                out.extend_from_slice(&reference.column.to_be_bytes());
                out.extend_from_slice(value);
            }
        }
        out
    }

    /// The references, ascending by column.
    pub fn references(self) -> impl Iterator<Item = LargeValueRef> {
        self.references.iter().map(LargeValueRef::from_bytes)
    }

    /// The references, each with its value if that is attached.
    pub fn values(self) -> impl Iterator<Item = LargeValue<'a>> {
        let mut rest = self.attached;
        let mut take = move |reference: LargeValueRef| {
            rest = rest.strip_prefix(&reference.column.to_be_bytes())?;
            rest.split_off(..reference.length as usize)
        };
        self.references().map(move |reference| (reference, take(reference)))
    }

    /// The values that are attached.
    pub fn attached(self) -> impl Iterator<Item = (LargeValueRef, &'a [u8])> {
        self.values().filter_map(|(reference, value)| Some((reference, value?)))
    }

    /// The references whose values are not attached.
    pub fn unattached(self) -> impl Iterator<Item = LargeValueRef> {
        self.values().filter_map(|(reference, value)| value.is_none().then_some(reference))
    }

    /// A copy with the further values that `find` has. It is asked for each of [`LargeRow::unattached`] in turn.
    pub fn with_values<V: AsRef<[u8]>>(self, find: impl FnMut(LargeValueRef) -> Option<V>) -> Vec<u8> {
        let found = Vec::from_iter(self.unattached().map(find));
        let mut found = found.iter().map(|value| value.as_ref().map(AsRef::as_ref));
        let values = self.values().map(|(reference, value)| (reference, value.or_else(|| found.next()?)));
        LargeRow::encode(self.inline, &Vec::from_iter(values))
    }
}

/// The part of any written value that its version stores.
#[inline]
pub fn head(value: &[u8]) -> &[u8] {
    LargeRow::parse(value).map_or(value, |envelope| envelope.head)
}

/// The references of any value.
pub fn references(value: &[u8]) -> impl Iterator<Item = LargeValueRef> {
    LargeRow::parse(value).into_iter().flat_map(LargeRow::references)
}
