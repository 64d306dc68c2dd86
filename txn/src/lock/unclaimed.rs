//! A leader's evidence for the locks of its predecessor, which their holders may still reclaim.
//!
//! ```text
//!   from the log   the grants that the predecessor had not revoked
//!   from itself    the keys that were locked or written since, with the mode and the transaction
//! ```
//! The evidence is closed when it outgrows its limit, or when no holder can be left. Closing it only refuses claims.
//!
//! Invariant: while it is open, it has every use of a key since the predecessor's end.

use super::GrantId;
use crate::api::{LockClaim, LockExtent, LockMode};
use crate::{Attempt, TxnAge, TxnId};
use bincode::{Decode, Encode};
use quorate_storage::mutation::planted;
use quorate_storage::{RangeId, Span};
use std::collections::BTreeMap;

/// Maximum bytes of the evidence: about 50,000 short keys.
const MAX_EVIDENCE_BYTES: usize = 8 << 20;
/// The memory of a key beside its bytes and its uses.
const KEY_OVERHEAD_BYTES: usize = 80;
/// The number of uses of one key after which each counts for all its extents, since every further one searches them.
const MAX_USES_PER_KEY: usize = 64;
/// Maximum number of spans, which a claim searches for each of its keys.
const MAX_EVIDENCE_SPANS: usize = 64;

/// The grants that a leader has not revoked, as its log states them.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LiveGrants {
    /// The leader's most recent grant at that time. All its later ones are live.
    pub newest: GrantId,
    /// The live ones among the earlier grants, and among those that it has taken over.
    pub held: Vec<GrantId>,
}

impl LiveGrants {
    /// The range of that leader.
    pub fn range(&self) -> RangeId {
        self.newest.range
    }

    fn contains(&self, grant: GrantId) -> bool {
        let is_own = (grant.range, grant.term) == (self.newest.range, self.newest.term);
        is_own && grant.number > self.newest.number || self.held.contains(&grant)
    }
}

/// A lock on a key, or a write, which counts as the lock that it would need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LockOrWrite {
    mode: LockMode,
    extent: LockExtent,
    /// The first attempt of the transaction, if it was only one.
    by: Option<Attempt>,
}

impl LockOrWrite {
    /// A use by the transaction of this age.
    pub fn new(by: TxnAge, mode: LockMode, extent: LockExtent) -> LockOrWrite {
        LockOrWrite { mode, extent, by: Some(by.first) }
    }

    fn conflicts(self, claimed: LockOrWrite) -> bool {
        self.by != claimed.by && self.mode.conflicts(claimed.mode) && self.extent.overlaps(claimed.extent)
    }
}

#[derive(Debug, Encode, Decode)]
struct ReclaimEvidenceState {
    grants: LiveGrants,
    /// The first floor after the predecessor. Its holders began at or below it.
    floor: TxnId,
    keys: BTreeMap<Vec<u8>, Vec<LockOrWrite>>,
    spans: Vec<(Span, LockOrWrite)>,
    bytes: usize,
}

/// The evidence; by default it is closed.
#[derive(Debug, Default, Encode, Decode)]
pub struct ReclaimEvidence(Option<Box<ReclaimEvidenceState>>);

impl ReclaimEvidence {
    /// The evidence of a leader that has served nothing yet.
    pub fn new(grants: LiveGrants, floor: TxnId) -> ReclaimEvidence {
        let bytes = size_of_val(grants.held.as_slice());
        ReclaimEvidence(Some(Box::new(ReclaimEvidenceState {
            grants,
            floor,
            keys: BTreeMap::new(),
            spans: Vec::new(),
            bytes,
        })))
    }

    /// Whether a claim may still succeed.
    pub fn is_open(&self) -> bool {
        self.0.is_some()
    }

    /// Whether a claim may come, if the oldest open transaction began at this ID.
    pub fn may_expect_claim(&self, oldest: Option<TxnId>) -> bool {
        self.0.as_ref().zip(oldest).is_some_and(|(evidence, oldest)| oldest <= evidence.floor)
    }

    /// Refuses all further claims, and frees the memory.
    pub fn close(&mut self) {
        self.0 = None;
    }

    /// An estimate of its memory.
    pub fn bytes(&self) -> usize {
        self.0.as_ref().map_or(0, |evidence| evidence.bytes)
    }

    /// Notes a use of `key`.
    pub fn record_key_use(&mut self, key: &[u8], mut used: LockOrWrite) {
        let Some(evidence) = &mut self.0 else { return };
        let uses = evidence.keys.entry(key.to_vec()).or_insert_with(|| {
            evidence.bytes += key.len() + KEY_OVERHEAD_BYTES;
            Vec::with_capacity(1)
        });
        if uses.len() >= MAX_USES_PER_KEY {
            used.extent = LockExtent::WHOLE;
        }
        if let Some(alike) = uses.iter_mut().find(|known| (known.mode, known.extent) == (used.mode, used.extent)) {
            alike.by.take_if(|by| Some(*by) != used.by);
        } else {
            uses.push(used);
            evidence.bytes += size_of::<LockOrWrite>();
        }
        self.0.take_if(|evidence| evidence.bytes > MAX_EVIDENCE_BYTES);
    }

    /// Notes a use of any keys of `span`.
    pub fn record_span_use(&mut self, span: &Span, used: LockOrWrite) {
        let Some(evidence) = &mut self.0 else { return };
        if let Some(key) = span.single_key() {
            return self.record_key_use(key, used);
        }
        evidence.bytes += span.start.len() + span.end.len() + size_of::<(Span, LockOrWrite)>();
        evidence.spans.push((span.clone(), used));
        self.0.take_if(|evidence| evidence.spans.len() > MAX_EVIDENCE_SPANS);
    }

    /// Whether the claimed locks were held until the predecessor's end, and would have stopped nothing since.
    pub fn validates_claim(&self, claim: &LockClaim) -> bool {
        let Some(evidence) = &self.0 else { return false };
        let is_contested = claim.locks.iter().any(|lock| {
            let claimed = LockOrWrite::new(claim.start, lock.mode, lock.terms.extent);
            let around = evidence.spans.iter().filter(|(span, _)| span.contains(&lock.key)).map(|(_, used)| used);
            evidence.keys.get(&lock.key).into_iter().flatten().chain(around).any(|used| used.conflicts(claimed))
        });
        evidence.grants.contains(claim.holding.grant) && (!is_contested || planted("claim-ignores-rivals"))
    }
}
