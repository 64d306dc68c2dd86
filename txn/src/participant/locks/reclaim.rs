//! Lets a transaction take its row locks back after their leader was lost, if the next one can prove that they had no rival.
//!
//! Unchanged rows are no proof: a rival may have held the lock meanwhile, and written elsewhere. There are three places for it:
//!
//! | the rival was served by | the evidence |
//! |---|---|
//! | the old leader, after it had given the holder up | it logs GRANTS without that holder before it frees the locks. A deposed leader cannot, and frees none |
//! | a leader in between | each leader replaces GRANTS in the entry of its floor, or deletes it if it logs no revocations |
//! | the new leader | it notes the keys that it locks or writes ([`ReclaimEvidence`]), and passes that on in a hand-over or a split |
//!
//! ```text
//!   leader 1   GRANTS: all of term 1 ── grants g to T ── ✕
//!   leader 2                                               reads GRANTS, writes its own ── Reclaim(g, keys) ─► grants h to T
//! ```
//! The locks get a new grant, since the old leader may still run and add locks under the old one. A reclaimed lock counts as a use of
//! its key, so it refuses a rival whom that leader has served later.
//!
//! A release needs no entry if the holder's gateway has ended the attempt. Locks that a leader has only from a detached vote are not
//! live in its GRANTS, since it frees them with that vote while their transaction may go on.
//!
//! A claim is refused if the range has been merged since the loss, or if the evidence has outgrown its limit. The
//! evidence that survives a hand-over or a split is smaller than a leader's own: it covers about 6,000 keys instead of
//! 50,000.
//!
//! Invariant: a grant whose locks this leader has taken away is not live in GRANTS.
//! Invariant: one entry at a time rewrites GRANTS.

use super::handover::MAX_TRANSFERRED_LOCK_BYTES;
use super::prepared_locks::PreparedLocks;
use crate::api::{ClaimedLock, LockClaim, Reply};
use crate::lock::{GrantId, LiveGrants, LockOrWrite, LockOwner, LockSpec, ReclaimEvidence, TransferredLocks};
use crate::mvcc::EntryBatch;
use crate::participant::admit::Blocker;
use crate::participant::propose::{LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::ParticipantState;
use crate::timing::GATEWAY_LIVENESS_TIMEOUT;
use crate::{Attempt, TxnId};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Feature, Keyspace, RangeId, Span, codec, invariant, keys};
use std::sync::Arc;
use std::time::Duration;

/// The key, in this range's part of [`Keyspace::Local`], of the [`LiveGrants`] of the last leader that has served.
const LIVE_GRANTS_SUFFIX: &[u8] = b"floor/grants";
/// The key that stores an [`ReclaimEvidence`] between two leaders, with the range that it is meant for.
const RECLAIM_EVIDENCE_SUFFIX: &[u8] = b"floor/unclaimed";
/// The latch of [`LIVE_GRANTS_SUFFIX`]. Like those of records, it is no user key.
const GRANTS_LATCH_KEY: &[u8] = b"\0grants";
/// The pause before a revocation is proposed again.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// The reason why a leader takes locks away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::participant) enum RevocationReason {
    SilentGateway,
    /// The commit for which some locks were passed on early has failed. It still holds its latches.
    FailedCommit,
}

impl Participant {
    /// Takes over the evidence for the predecessor's locks, and replaces it in the first entry by this leader's GRANTS. A predecessor that
    /// has `handed_over` its locks leaves only the evidence that it had inherited itself.
    pub(in crate::participant) fn inherit_reclaim_evidence(
        &self,
        (handed_over, prepared): (&[TransferredLocks], &[PreparedLocks]),
        floor: TxnId,
        batch: &mut EntryBatch,
    ) -> Result<(), Error> {
        let logs_revocations = self.store.version().has(Feature::ReclaimedLocks);
        let [grants, passed] =
            [LIVE_GRANTS_SUFFIX, RECLAIM_EVIDENCE_SUFFIX].map(|suffix| keys::local_key(self.range, suffix));
        let mut unclaimed = ReclaimEvidence::default();
        // The right half of a split has copies of both values, which name the left half unless they are meant for it.
        if let Some(stored) = self.engine.get(Keyspace::Local, &grants)? {
            let live: LiveGrants = codec::decode(&stored)?;
            if live.range() == self.range && handed_over.is_empty() {
                unclaimed = ReclaimEvidence::new(live, floor);
            }
            if !logs_revocations {
                batch.delete(Keyspace::Local, grants);
            }
        }
        if let Some(stored) = self.engine.get(Keyspace::Local, &passed)? {
            let (range, evidence): (RangeId, ReclaimEvidence) = codec::decode(&stored)?;
            if range == self.range {
                unclaimed = evidence;
            }
            batch.delete(Keyspace::Local, passed);
        }
        if logs_revocations {
            let stored = prepared.iter().filter(|_| planted("stored-locks-live"));
            let locks = handed_over.iter().chain(stored.filter_map(|prepared| prepared.locks.as_ref()));
            let newest = GrantId { range: self.range, term: self.term, number: 0 };
            self.put_grants(&LiveGrants { newest, held: locks.map(TransferredLocks::grant).collect() }, batch);
        }
        let mut state = self.state.lock();
        (state.unclaimed, state.logs_revocations) = (unclaimed, logs_revocations);
        Ok(())
    }

    fn put_grants(&self, grants: &LiveGrants, batch: &mut EntryBatch) {
        batch.put(Keyspace::Local, keys::local_key(self.range, LIVE_GRANTS_SUFFIX), codec::encode(grants));
    }

    /// Adds to an absorption the revocation of the grants that the absorbed range may have lost.
    pub(in crate::participant) fn revoke_shared_grants(&self, batch: &mut EntryBatch) {
        let state = self.state.lock();
        invariant!(state.frozen && !state.is_revoking(), "two entries rewrite the live grants");
        if state.logs_revocations {
            let shared: Vec<Attempt> = state.locks.shared_attempts().collect();
            self.put_grants(&state.live_grants(&shared), batch);
        }
    }

    /// Adds the write that leaves the evidence to the next leader of `range`, if a claim may still come. The range must stay frozen.
    pub(super) fn store_reclaim_evidence(&self, range: RangeId, batch: &mut EntryBatch) {
        let state = self.state.lock();
        if state.unclaimed.may_expect_claim(self.gateways.oldest_live_read_id())
            && state.unclaimed.bytes() <= MAX_TRANSFERRED_LOCK_BYTES
        {
            let packed = codec::encode(&(range, &state.unclaimed));
            batch.put(Keyspace::Local, keys::local_key(self.range, RECLAIM_EVIDENCE_SUFFIX), packed);
        }
    }

    /// Adds the removal of the stored evidence, which no successor has taken.
    pub(super) fn delete_reclaim_evidence(&self, batch: &mut EntryBatch) {
        batch.delete(Keyspace::Local, keys::local_key(self.range, RECLAIM_EVIDENCE_SUFFIX));
    }

    /// Closes the evidence once all live gateways have had time to tell that their transactions are younger than this leadership.
    pub(in crate::participant) fn expire_reclaim_evidence(&self, state: &mut ParticipantState, age: Duration) {
        if state.unclaimed.is_open()
            && age >= GATEWAY_LIVENESS_TIMEOUT
            && !state.unclaimed.may_expect_claim(self.gateways.oldest_live_read_id())
        {
            state.unclaimed.close();
        }
    }

    /// Frees the locks of these attempts once the log says so. Returns then, or when this leadership has ended.
    pub(in crate::participant) async fn revoke(self: Arc<Self>, attempts: Vec<Attempt>, reason: RevocationReason) {
        while !self.is_stopped() && self.try_revoke(&attempts, reason).await.is_err() {
            self.runtime.sleep(RETRY_PAUSE).await;
        }
    }

    async fn try_revoke(self: &Arc<Self>, attempts: &[Attempt], reason: RevocationReason) -> Result<(), EarlyReply> {
        let view = self.store.view(self.range).ok_or_else(|| self.not_leader_reply(false))?;
        let admitted = self.admit(&view, Attempt::default(), |state| state.admit_revocation(attempts, reason)).await?;
        let Some((grants, revoked)) = admitted else { return Ok(()) };
        let latched = Some(LatchGuard::new(self, GRANTS_LATCH_KEY.to_vec(), Vec::new()));
        let mut batch = EntryBatch::default();
        self.put_grants(&grants, &mut batch);
        let entry = PendingEntry { latched, ..PendingEntry::new(view.descriptor.generation, batch) };
        self.propose(entry, move |state| revoked.into_iter().for_each(|attempt| state.unlock(attempt))).await.map(drop)
    }

    /// Handles a [`crate::api::Request::Reclaim`].
    pub(in crate::participant) async fn reclaim(
        self: &Arc<Self>,
        view: &ReplicaView,
        claim: LockClaim,
    ) -> Result<Reply, EarlyReply> {
        let attempt = claim.holding.owner;
        self.gateways.record_contact(attempt);
        // A deposed leader would not know the rivals.
        self.confirm_leadership().await?;
        let reclaiming = self.admit(view, attempt, |state| {
            state.check_not_frozen()?;
            let grant = state.reclaim(&claim);
            self.register_for_housekeeping(state);
            Ok(grant)
        });
        let grant = reclaiming.await?;
        self.current_view(view.descriptor.generation)?;
        let grant = grant.ok_or_else(|| Box::new(Reply::LocksLost))?;
        if let Some(voter) = claim.detached {
            self.store_reclaimed_locks(view, voter, attempt).await?;
        }
        tracing::debug!(range = %self.range, %attempt, locks = claim.locks.len(), "locks reclaimed");
        Ok(Reply::Reclaimed(grant))
    }
}

impl ParticipantState {
    /// Whether the entry of a revocation is in flight.
    pub fn is_revoking(&self) -> bool {
        self.latches.is_held(GRANTS_LATCH_KEY)
    }

    /// Latches GRANTS, and returns its new value with those of the attempts that have locks. `None` if no entry is needed.
    fn admit_revocation(
        &mut self,
        attempts: &[Attempt],
        reason: RevocationReason,
    ) -> Result<Option<(LiveGrants, Vec<Attempt>)>, Blocker> {
        let holders = Vec::from_iter(attempts.iter().copied().filter(|it| self.locks.grant_of(*it).is_some()));
        if holders.is_empty() || !self.logs_revocations || planted("revocation-unlogged") {
            holders.into_iter().for_each(|attempt| self.unlock(attempt));
            return Ok(None);
        }
        // A frozen range is still waiting for the latches of a failed commit.
        if reason != RevocationReason::FailedCommit {
            self.check_not_frozen()?;
        }
        self.admit_record(Attempt::default(), GRANTS_LATCH_KEY)?;
        Ok(Some((self.live_grants(&holders), holders)))
    }

    /// The value of GRANTS after these attempts have lost their locks.
    fn live_grants(&self, revoked: &[Attempt]) -> LiveGrants {
        self.locks.live_grants(&Vec::from_iter(self.pinned.released_attempts().chain(revoked.iter().copied())))
    }

    /// Grants the claimed locks if the evidence allows it.
    fn reclaim(&mut self, claim: &LockClaim) -> Option<GrantId> {
        if !self.unclaimed.validates_claim(claim) {
            return None;
        }
        let (owner, ticket) = (LockOwner { attempt: claim.holding.owner, start: claim.start }, self.issue_ticket());
        for &ClaimedLock { ref key, mode, terms, order } in &claim.locks {
            let lock = LockSpec { mode, terms };
            // A holder that was taken over, or has only just been granted the key, is not among the uses.
            if !self.locks.request(key, owner, lock, order, ticket) {
                self.remove_waiter(ticket);
                return None;
            }
            self.unclaimed.record_key_use(key, LockOrWrite::new(claim.start, mode, terms.extent));
            // The refresh at this ID may have come first, and found no lock to note.
            if claim.commit_id > TxnId(0) && !planted("reclaimer-unnoted") {
                self.former.record_holder(&Span::point(key), lock, claim.commit_id, owner.attempt);
            }
        }
        self.record_seen_id(claim.commit_id);
        Some(self.locks.get_or_issue_grant(owner))
    }
}
