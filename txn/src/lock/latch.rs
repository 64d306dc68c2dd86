//! Latches: writes that are being evaluated or proposed, held from evaluation until apply.
//!
//! ```text
//!   key    latch: being evaluated      proposed: 41, 42, 43       engine: 40
//! ```
//! If others wait for a row, its latch is replaced by the proposed version. Readers see no difference. The next writer
//! is evaluated on top of that version, and its entry follows in the log with a guard that holds only if the earlier
//! entry was applied.
//!
//! A commit of many keys latches them as one sorted block, which keeps its latches until the entry is applied.

use super::{OwnAttempts, Reservation};
use crate::api::Write;
use crate::{Attempt, TxnId};
use bytes::Bytes;
use quorate_storage::Span;
use quorate_storage::sorted::KeyBounds;
use std::collections::BTreeMap;

/// The fewest keys that a commit latches as one block.
pub const MIN_BLOCK_LATCH_KEYS: usize = 256;
/// The fewest rows of one range that a commit writes as one block.
pub(crate) const MIN_BLOCK_COMMIT_KEYS: usize = 512;
/// Beside so many blocks, commits latch their keys one by one, since every lookup searches each block.
const MAX_BLOCK_LATCHES: usize = 4;

/// A write in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Latch {
    pub attempt: Attempt,
    /// Its versions will carry at least this ID: readers below pass.
    pub at: TxnId,
    /// The latch is only a claim, with no write in flight: the attempt was refused because of a read timestamp, and the
    /// transaction's next attempt, with a higher ID, will take the key over.
    pub claim: bool,
}

impl Latch {
    fn is_claim_of(&self, attempt: Option<Attempt>) -> bool {
        self.claim && Some(self.attempt) == attempt
    }
}

/// A version whose entry is in the log and not applied yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedVersion {
    /// The attempt that wrote it.
    pub attempt: Attempt,
    /// Its commit ID.
    pub id: TxnId,
    /// The Data value that the engine will hold.
    pub stored: Bytes,
}

/// A proposed version that has replaced its latch.
#[derive(Debug)]
struct InFlightVersion {
    version: ProposedVersion,
    /// Number of the latch.
    number: u64,
    /// The entry's result is known. It stays listed as long as an older one does, so that the newest in the list is
    /// never older than the engine's version.
    over: bool,
}

/// Latched keys. A request takes all its latches at once or none, so that it never waits while holding some.
#[derive(Debug, Default)]
pub struct LatchTable {
    /// Each latch with its serial number.
    held: BTreeMap<Vec<u8>, (Latch, u64)>,
    /// Oldest first; no list is empty.
    proposed: BTreeMap<Vec<u8>, Vec<InFlightVersion>>,
    /// Keys that are being reserved, or committed many at once, under the latch of their record.
    blocks: Vec<(Vec<u8>, Reservation, Latch)>,
    /// The number of latches ever taken.
    taken: u64,
}

impl LatchTable {
    /// Whether a write of `key` is in flight.
    pub fn is_held(&self, key: &[u8]) -> bool {
        self.is_latched(key) || self.proposed.contains_key(key)
    }

    /// Whether `key` is latched: the newest version may be about to be replaced.
    pub fn is_latched(&self, key: &[u8]) -> bool {
        self.latch_of(key).is_some()
    }

    fn latch_of(&self, key: &[u8]) -> Option<&Latch> {
        let in_block = || self.blocks.iter().find_map(|(_, keys, latch)| keys.contains(key).then_some(latch));
        self.held.get(key).map(|(latch, _)| latch).or_else(in_block)
    }

    /// Latches `keys`, which the caller has seen free, for as long as it holds the latch of `record`.
    pub fn latch_block(&mut self, record: Vec<u8>, keys: Reservation, latch: Latch) {
        self.blocks.push((record, keys, latch));
    }

    /// Whether a commit of so many keys should latch them as one block, which costs no work for each.
    pub fn prefers_block(&self, keys: usize) -> bool {
        keys >= MIN_BLOCK_LATCH_KEYS && self.blocks.len() < MAX_BLOCK_LATCHES
    }

    /// Whether a block was taken with the latch of `record`.
    pub fn has_block(&self, record: &[u8]) -> bool {
        self.blocks.iter().any(|(of, ..)| of == record)
    }

    /// Unlatches the block that was taken with the latch of `record`, if there is one.
    pub fn release_block(&mut self, record: &[u8]) -> Option<Reservation> {
        let place = self.blocks.iter().position(|(of, ..)| of == record)?;
        Some(self.blocks.remove(place).1)
    }

    /// The newest version of `key` that is not applied yet.
    pub fn newest_proposed(&self, key: &[u8]) -> Option<&ProposedVersion> {
        self.proposed.get(key)?.last().map(|newest| &newest.version)
    }

    /// The newest versions that are not applied yet, of the keys that are to be written.
    pub fn proposed_versions_for(&self, writes: &[Write]) -> BTreeMap<Vec<u8>, Bytes> {
        let newest = |write: &Write| Some((write.key.clone(), self.newest_proposed(&write.key)?.stored.clone()));
        if self.proposed.is_empty() { BTreeMap::new() } else { writes.iter().filter_map(newest).collect() }
    }

    /// Whether the next attempt after `before` finds `key` latched, other than by a claim for it.
    pub fn is_latched_except_by_claim(&self, key: &[u8], before: Option<Attempt>) -> bool {
        self.latch_of(key).is_some_and(|latch| !latch.is_claim_of(before)) || self.proposed.contains_key(key)
    }

    /// Whether nothing is latched.
    pub fn is_empty(&self) -> bool {
        self.held.is_empty() && self.proposed.is_empty()
    }

    /// Whether a read of `key` at `at` must wait.
    pub fn blocks_key(&self, key: &[u8], at: TxnId) -> bool {
        self.latch_of(key).is_some_and(|latch| latch.at <= at)
            || self.proposed.get(key).is_some_and(|versions| versions[0].version.id <= at)
    }

    /// A key of `span` that blocks a read at `at`. Ignores the latches of `own` attempts.
    pub fn blocks_span(&self, span: &Span, at: TxnId, own: OwnAttempts) -> Option<&[u8]> {
        let mut blocks = self.blocks.iter().filter(|(.., latch)| latch.at <= at && !own.contains(&latch.attempt));
        if let Some(key) = blocks.find_map(|(_, keys, _)| keys.within(span).next()) {
            return Some(key);
        }
        let mut latched = self.held.range::<[u8], _>(super::bounds(span));
        let found = latched.find(|(_, (latch, _))| latch.at <= at && !own.contains(&latch.attempt));
        let foreign = |one: &InFlightVersion| one.version.id <= at && !own.contains(&one.version.attempt);
        let mut proposed = self.proposed.range::<[u8], _>(super::bounds(span));
        let found = found.map(|(key, _)| key);
        found.or_else(|| Some(proposed.find(|(_, versions)| versions.iter().any(foreign))?.0)).map(Vec::as_slice)
    }

    /// The keys of `span` with a write in flight, each with the least ID that it may get. A block is given by its extent.
    pub fn in_flight(&self, span: &Span) -> impl Iterator<Item = (Span, TxnId)> {
        let held = self.held.range::<[u8], _>(super::bounds(span)).map(|(key, (latch, _))| (key, latch.at));
        let proposed = self.proposed.iter().map(|(key, versions)| (key, versions[0].version.id));
        let blocks = self.blocks.iter().map(|(_, keys, latch)| (keys.span(), latch.at));
        held.chain(proposed).map(|(key, at)| (Span::point(key), at)).chain(blocks)
    }

    /// Latches `key`, which the caller has seen free, or claimed for it.
    pub fn take(&mut self, key: Vec<u8>, latch: Latch) {
        let before = self.held.insert(key, (latch, self.taken));
        self.taken += 1;
        let free = before.is_none_or(|(before, _)| before.claim);
        assert!(free, "latches are taken under the mutex under which the key was seen free");
    }

    /// Drops the claim of `attempt` on `key`. Returns whether it still existed.
    pub fn release_claim(&mut self, key: &[u8], attempt: Attempt) -> bool {
        let there = self.held.get(key).is_some_and(|(latch, _)| latch.is_claim_of(Some(attempt)));
        if there {
            self.held.remove(key);
        }
        there
    }

    /// How many latches were ever taken.
    pub fn total_acquired(&self) -> u64 {
        self.taken
    }

    /// Whether all of the first `count` latches ever taken are released.
    pub fn are_released(&self, count: u64) -> bool {
        let proposed = self.proposed.values().flatten().map(|one| &one.number);
        self.held.values().map(|(_, number)| number).chain(proposed).all(|number| *number >= count)
    }

    /// Replaces the latch of `key` by the version that was proposed under it.
    pub fn replace_with_proposed(&mut self, key: &[u8], version: ProposedVersion) {
        if let Some((key, (_, number))) = self.held.remove_entry(key) {
            self.proposed.entry(key).or_default().push(InFlightVersion { version, number, over: false });
        }
    }

    /// Unlatches `key`, or forgets the version that replaced its latch; `proposed` is that version's attempt.
    pub fn release(&mut self, key: &[u8], proposed: Option<Attempt>) {
        let versions = self.proposed.get_mut(key);
        let own = versions.and_then(|versions| versions.iter_mut().find(|one| Some(one.version.attempt) == proposed));
        let Some(own) = own else {
            self.held.remove(key);
            return;
        };
        own.over = true;
        if let Some(versions) = self.proposed.get_mut(key) {
            let over = versions.iter().take_while(|one| one.over).count();
            versions.drain(..over);
            if versions.is_empty() {
                self.proposed.remove(key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposed_version_is_a_latch_for_all_but_the_next_writer() {
        let attempt = |counter| Attempt { counter, ..Attempt::default() };
        let mut latches = LatchTable::default();
        let take = |latches: &mut LatchTable, id| {
            latches.take(b"k".to_vec(), Latch { attempt: attempt(id), at: TxnId(id), claim: false });
        };
        let propose = |latches: &mut LatchTable, id| {
            latches.replace_with_proposed(
                b"k",
                ProposedVersion { attempt: attempt(id), id: TxnId(id), stored: Bytes::new() },
            );
        };
        take(&mut latches, 7);
        propose(&mut latches, 7);
        assert!(latches.is_held(b"k") && latches.is_latched_except_by_claim(b"k", None) && !latches.is_latched(b"k"));
        take(&mut latches, 9);
        propose(&mut latches, 9);
        take(&mut latches, 12);
        assert_eq!(latches.newest_proposed(b"k").map(|version| version.id), Some(TxnId(9)));
        let span = Span::point(b"k");
        let seen = |latches: &LatchTable, at| {
            let by_span = latches.blocks_span(&span, TxnId(at), [attempt(0); 2]).is_some();
            assert_eq!(by_span, latches.blocks_key(b"k", TxnId(at)));
            by_span
        };
        assert!(!seen(&latches, 6) && seen(&latches, 7));
        latches.release(b"k", Some(attempt(7)));
        assert!(!seen(&latches, 8) && seen(&latches, 9));
        assert!(latches.are_released(1) && !latches.are_released(2));
        latches.release(b"k", None);
        take(&mut latches, 12);
        propose(&mut latches, 12);
        latches.release(b"k", Some(attempt(12)));
        assert_eq!(
            latches.newest_proposed(b"k").map(|version| version.id),
            Some(TxnId(12)),
            "an older one is under way"
        );
        latches.release(b"k", Some(attempt(9)));
        assert!(latches.is_empty() && latches.are_released(4));
    }
}
