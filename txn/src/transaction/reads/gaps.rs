//! Saves reads of absent keys: a miss may bring back how far the keys behind it are absent too (`participant/reads/gaps.rs`).
//!
//! ```text
//!   insert   order 7, line 1        is read first, and is absent; the reply says so of all later lines of order 7
//!   insert   order 7, lines 2..10   absent without a request
//! ```
//! A gap costs the leader two seeks, and its read timestamp may push a writer. So a transaction asks for one only after it has written, and only
//! where it is likely to use it:
//!
//! ```text
//!   streak   its misses in an index ascend, and differ in their last bytes only: two misses at another node, many at its own
//!   habit    the node's transactions have lately used the gaps of this index at other nodes: at the first miss
//! ```
//! The gap reaches no further than the keys that differ in as many last bytes. The transaction does not depend on it as a whole: each
//! key is still noted as read, and validated at the commit. A read that locks uses no gap, since it has to wait for the key's writer.
//!
//! Invariant: a gap is empty at one S, and is forgotten with it.

use super::read_set::InlineKey;
use crate::TxnId;
use crate::api::{MAX_GAPS, Read, ReadResult};
use crate::lock::is_of_table;
use crate::router::Route;
use crate::transaction::handle::Transaction;
use crate::transaction::request::ReadReply;
use crate::transaction::writes::batch::common_prefix;
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, Span};
use std::collections::BTreeMap;

/// The first bytes of a key, which name its index.
const INDEX_BYTES: usize = 9;
/// The most last bytes in which the keys of a streak differ: those of an integer of 32 bits.
const MAX_TAIL: usize = 5;
/// The misses after which a gap pays at this node's own leader. A transaction with fewer writes is not tracked there.
const LOCAL_STREAK: u64 = 16;
/// Each unused gap doubles the misses that the next one waits for, up to this many times.
const MAX_DOUBLINGS: u32 = 8;
/// The unused gaps in a row that end a habit.
const CREDIT: u8 = 8;
/// Maximum number of habits; one more clears them.
const MAX_HABITS: usize = 4_096;

/// The streaks of a transaction, one for each of a few indexes.
#[derive(Debug, Default)]
pub(in crate::transaction) struct MissStreaks {
    read_id: TxnId,
    streaks: Vec<Streak>,
}

/// The latest misses of a transaction in one index.
#[derive(Debug, Default)]
struct Streak {
    last: InlineKey,
    /// The misses in a row that have ascended, since the last gap.
    misses: u64,
    doublings: u32,
    gap: Option<Span>,
    /// The most last bytes in which a key that was found in the gap differs from its first; zero while the gap is unused.
    used_tail: usize,
    is_remote: bool,
}

/// The indexes whose gaps at other nodes have lately saved requests.
#[derive(Debug, Default)]
pub(in crate::transaction) struct UsefulGaps(BTreeMap<InlineKey, Habit>);

#[derive(Clone, Copy, Debug)]
struct Habit {
    tail: usize,
    credit: u8,
}

fn index_of(key: &[u8]) -> &[u8] {
    &key[..key.len().saturating_sub(1).min(INDEX_BYTES)]
}

impl Streak {
    fn is_of(&self, key: &[u8]) -> bool {
        index_of(&self.last) == index_of(key)
    }

    /// The number of last bytes in which `key` differs from the last miss, if it continues the streak.
    fn tail_of(&self, key: &[u8]) -> Option<usize> {
        Some(key.len() - common_prefix(&self.last, key)).filter(|tail| *self.last < *key && *tail <= MAX_TAIL)
    }

    fn is_due(&self, is_remote: bool) -> bool {
        self.used_tail > 0 || self.misses >= (if is_remote { 1 } else { LOCAL_STREAK }) << self.doublings
    }

    fn missed(&mut self, key: &[u8], gap: Option<Span>, is_remote: bool) {
        self.misses = if self.tail_of(key).is_some() && gap.is_none() { self.misses + 1 } else { 1 };
        self.last = InlineKey::from_slice(key);
        if gap.is_some() {
            self.doublings = if self.used_tail > 0 { 1 } else { MAX_DOUBLINGS.min(self.doublings + 1) };
            (self.gap, self.used_tail, self.is_remote) = (gap, 0, is_remote);
        }
    }
}

impl MissStreaks {
    fn streak(&self, key: &[u8], read_id: TxnId) -> Option<&Streak> {
        self.streaks.iter().find(|streak| self.read_id == read_id && streak.is_of(key))
    }

    /// The streak of the index of `key`, which is begun if there is none.
    fn streak_mut(&mut self, key: &[u8], read_id: TxnId) -> &mut Streak {
        if std::mem::replace(&mut self.read_id, read_id) != read_id {
            self.streaks.clear();
        }
        let at = self.streaks.iter().position(|streak| streak.is_of(key)).unwrap_or_else(|| {
            if self.streaks.len() == MAX_GAPS {
                // Evict a single scattered key if there is one, and a real streak only otherwise.
                let is_single = |streak: &Streak| streak.misses == 1 && streak.gap.is_none();
                self.streaks.remove(self.streaks.iter().position(is_single).unwrap_or(0));
            }
            self.streaks.push(Streak::default());
            self.streaks.len() - 1
        });
        &mut self.streaks[at]
    }
}

impl UsefulGaps {
    fn tail(&self, key: &[u8]) -> Option<usize> {
        self.0.get(index_of(key)).map(|habit| habit.tail)
    }

    fn got_gap(&mut self, key: &[u8]) {
        match self.0.get_mut(index_of(key)) {
            Some(Habit { credit: 1, .. }) => drop(self.0.remove(index_of(key))),
            Some(habit) => habit.credit -= 1,
            None => {}
        }
    }

    fn used_gap(&mut self, key: &[u8], tail: usize) {
        if self.0.len() == MAX_HABITS {
            self.0.clear();
        }
        self.0.insert(InlineKey::from_slice(index_of(key)), Habit { tail, credit: CREDIT });
    }
}

impl Transaction {
    /// Whether a gap shows that nothing is stored under `key` at S.
    pub(super) fn is_in_gap(&mut self, key: &[u8]) -> bool {
        if self.gaps.read_id != self.read_id && !planted("gap-kept-at-new-id") {
            return false;
        }
        for streak in &mut self.gaps.streaks {
            let Some(gap) = streak.gap.as_ref().filter(|gap| gap.contains(key)) else { continue };
            let tail = gap.start.len() - common_prefix(&gap.start, key);
            if tail > streak.used_tail {
                streak.used_tail = tail;
                if streak.is_remote {
                    self.client.shared.habits.lock().used_gap(key, tail);
                }
            }
            return true;
        }
        false
    }

    /// Whether another node leads the range; `None` if the transaction does not track its misses there.
    pub(in crate::transaction) fn tracks_misses(&self, route: &Route) -> Option<bool> {
        let writes = self.overlay.mark();
        let is_remote = writes > 0 && self.client.is_networked() && !self.client.router().is_local(route.descriptor.id);
        ((is_remote || writes >= LOCAL_STREAK) && self.client.version().has(Feature::Gaps)).then_some(is_remote)
    }

    /// The gaps to ask for with these reads without locks: at most one for each index, behind its last key.
    pub(in crate::transaction) fn wanted_gaps(&self, route: &Route, reads: &[Read]) -> Vec<Span> {
        let mut wanted: Vec<Span> = Vec::new();
        let Some(is_remote) = self.tracks_misses(route).filter(|_| reads.len() <= MAX_GAPS) else { return wanted };
        for read in reads {
            let Read::Get { key } = read else { continue };
            let Some(gap) = self.wanted_gap(route, key, is_remote) else { continue };
            wanted.retain(|other| index_of(&other.start) != index_of(key));
            wanted.push(gap);
        }
        wanted
    }

    /// The gap to ask for with a read of `key`, in a range where the transaction tracks its misses.
    pub(in crate::transaction) fn wanted_gap(&self, route: &Route, key: &[u8], is_remote: bool) -> Option<Span> {
        let streak = self.gaps.streak(key, self.read_id).filter(|streak| streak.is_due(is_remote));
        let habit = if is_remote { self.client.shared.habits.lock().tail(key) } else { None };
        let tail = streak.and_then(|streak| streak.tail_of(key)).max(habit)?;
        let shared = key.len().saturating_sub(tail).max(index_of(key).len());
        Span::new(key, Span::prefix(&key[..shared]).end).intersect(&route.descriptor.span)
    }

    /// Notes the misses in a range's answer to reads of `keys` without locks, and takes the gaps that came with it.
    pub(super) fn note_misses<'k>(
        &mut self,
        route: &Route,
        keys: impl Iterator<Item = &'k [u8]>,
        rows: &mut ReadReply,
    ) {
        let is_miss = |result: &ReadResult| matches!(result, ReadResult::Value(None));
        if rows.results.len() > MAX_GAPS || !rows.results.iter().any(is_miss) {
            return;
        }
        let Some(is_remote) = self.tracks_misses(route) else { return };
        for (key, _) in keys.zip(&rows.results).filter(|(_, result)| is_miss(result)) {
            let gap = rows.gaps.iter().position(|gap| gap.start == key).map(|at| rows.gaps.swap_remove(at));
            self.note_miss(key, gap, is_remote);
        }
    }

    /// Notes that `key` is absent, in a range where the transaction tracks its misses.
    pub(in crate::transaction) fn note_miss(&mut self, key: &[u8], gap: Option<Span>, is_remote: bool) {
        if !is_of_table(key) {
            return;
        }
        if is_remote && gap.is_some() {
            self.client.shared.habits.lock().got_gap(key);
        }
        self.gaps.streak_mut(key, self.read_id).missed(key, gap, is_remote);
    }
}
