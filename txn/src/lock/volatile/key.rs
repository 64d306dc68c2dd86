//! The key of the lock table. A search compares some thirty keys, and their first bytes, as a number, decide nearly all of these.
//!
//! Invariant: keys sort as their bytes do, so the table can be searched with a slice too.

use std::borrow::Borrow;

/// A key that compares quickly.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LockKey {
    /// The first bytes, padded with zeros.
    head: u128,
    bytes: Box<[u8]>,
}

impl LockKey {
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

impl From<Vec<u8>> for LockKey {
    fn from(bytes: Vec<u8>) -> LockKey {
        let mut head = [0; size_of::<u128>()];
        let length = bytes.len().min(head.len());
        head[..length].copy_from_slice(&bytes[..length]);
        LockKey { head: u128::from_be_bytes(head), bytes: bytes.into() }
    }
}

impl Borrow<[u8]> for LockKey {
    fn borrow(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn sorts_like_its_bytes(shared in vec(0u8..2, 0..20), one in vec(0u8..2, 0..4), other in vec(0u8..2, 0..4)) {
            let [one, other] = [one, other].map(|end| [&shared[..], &end].concat());
            prop_assert_eq!(LockKey::from(one.clone()).cmp(&LockKey::from(other.clone())), one.cmp(&other));
        }
    }
}
