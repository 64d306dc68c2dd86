//! The right side of a merge: the range is sealed, then offered to its left neighbour (`absorb.rs`) until that has taken it.
//!
//! ```text
//!   right   small, not pinned ─► asks ─────────────► stands still: no locks, no intents ─► Seal ─► offers ─────────► destroyed
//!   left                          raises its floors, and is not sealed for a while                  fresh ID, Absorb
//! ```
//! Nothing is lost if the left side fails to follow through: whichever range holds the keys before a sealed one absorbs
//! it eventually, and inherits floors that are high enough. Every leader of a sealed range offers it, and serves
//! nothing else. Its keys are unavailable from the seal to the absorption.
//!
//! A range is small if its content with old versions fits into `MAX_CONTENT_BYTES` and into a quarter of `range_size`.
//!
//! Invariant: a sealed range has no intents, and no floor of collection above that of its left neighbour.

use super::pins::PinnedBoundaries;
use crate::api::{MergeOffer, MergeProposal, Reply, Request};
use crate::mvcc::EntryBatch;
use crate::participant::propose::{EntryApplyOutcome, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::GcFloors;
use quorate_storage::keys::USER_PREFIX;
use quorate_storage::range::AdminAction;
use quorate_storage::range::merge::{self, MAX_CONTENT_BYTES, SealedRange, UNFLUSHED_FLAG_SUFFIX};
use quorate_storage::store::{ReplicaView, StoreEvent};
use quorate_storage::{Engine, Error, Feature, Keyspace, Op, invariant};
use std::sync::Arc;
use std::time::Duration;

/// How long the left neighbour may take to agree, and this range to become idle.
const MERGE_AGREEMENT_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause before a sealed range is offered again.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The conditions under which a range may be merged into its left neighbour.
#[derive(Clone, Copy, Debug)]
pub struct MergeConditions {
    /// The size at which ranges are split. A range that is not empty is merged only if the result has at most half of it.
    pub range_size: u64,
    /// Whether a pinned boundary may be removed.
    pub overrides_pin: bool,
}

/// The outcome of a try to merge a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MergeOutcome {
    /// The range is sealed. It was absorbed too, unless this leadership has ended.
    Yes,
    /// One of the two ranges is busy.
    Later,
    /// The range is small enough, but its first key is pinned.
    Pinned,
    /// No merge is possible while both ranges stay as they are.
    No,
}

impl Participant {
    /// Merges this range into its left neighbour. The work continues if the caller is cancelled.
    #[crate::boxed]
    pub async fn merge(self: &Arc<Self>, rule: MergeConditions) -> MergeOutcome {
        if std::mem::replace(&mut self.state.lock().leaving, true) {
            return MergeOutcome::Later;
        }
        let this = self.clone();
        let merging = async move {
            let merged = this.try_merge(rule).await;
            this.state.lock().leaving = false;
            merged.unwrap_or(MergeOutcome::Later)
        };
        self.runtime.spawn(merging).await.unwrap_or(MergeOutcome::Later)
    }

    async fn try_merge(self: &Arc<Self>, rule: MergeConditions) -> Result<MergeOutcome, EarlyReply> {
        let Some(view) = self.serving_view().filter(|_| self.store.version().has(Feature::Merges)) else {
            return Ok(MergeOutcome::Later);
        };
        let key = view.descriptor.span.start.clone();
        if key.as_slice() <= [USER_PREFIX].as_slice() {
            return Ok(MergeOutcome::No);
        }
        if !self.is_idle_for_merge()? {
            return Ok(MergeOutcome::Later);
        }
        let Some(bytes) = self.size_if_mergeable(&view, rule).await? else { return Ok(MergeOutcome::No) };
        let pins = self.pinned_boundaries()?;
        if pins.contains_boundary(&key) && !rule.overrides_pin {
            return Ok(MergeOutcome::Pinned);
        }
        let floors = self.state.lock().floors;
        let room = (bytes > 0).then(|| (rule.range_size / 2).saturating_sub(bytes));
        let proposal = MergeProposal { key: key.clone(), room, history: floors.history, attempts: floors.attempts };
        match self
            .runtime
            .timeout(MERGE_AGREEMENT_TIMEOUT, self.send_to_left_neighbour(&key, &Request::MayAbsorb(proposal)))
            .await
        {
            Some(Some(Reply::Ok)) => {}
            Some(Some(Reply::Declined)) => return Ok(MergeOutcome::No),
            _ => return Ok(MergeOutcome::Later),
        }
        if !self.seal(&view, rule, &pins, floors).await? {
            return Ok(MergeOutcome::Later);
        }
        self.clone().offer_until_absorbed().await;
        Ok(MergeOutcome::Yes)
    }

    /// Whether no transaction holds anything here, and no merge with the right neighbour is in progress.
    fn is_idle_for_merge(&self) -> Result<bool, EarlyReply> {
        let (is_unflushed, now) = (self.has_merge_flag(UNFLUSHED_FLAG_SUFFIX)?, self.runtime.now());
        let state = self.state.lock();
        let is_expecting = state.expects_until.is_some_and(|until| now < until);
        Ok(!is_unflushed && !is_expecting && state.intents.is_empty() && state.locks.is_empty())
    }

    /// The bytes of the range's versions; `None` if it holds too much to be merged.
    async fn size_if_mergeable(&self, view: &ReplicaView, rule: MergeConditions) -> Result<Option<u64>, EarlyReply> {
        let span = view.descriptor.span.clone();
        let content = self
            .read_off_runtime(move |engine| merge::read_span_content(engine.view().as_ref(), &span, MAX_CONTENT_BYTES));
        let size = |op: &Op| match op {
            Op::Put { keyspace, key, value } if Keyspace::ROW_KEYSPACES.contains(keyspace) => {
                (key.len() + value.len()) as u64
            }
            _ => 0,
        };
        let bytes = content.await?.map(|content| content.iter().map(size).sum());
        Ok(bytes.filter(|bytes| *bytes <= rule.range_size / 4))
    }

    /// Seals the range, if it is still as it was when the left neighbour agreed to `floors`.
    async fn seal(
        self: &Arc<Self>,
        view: &ReplicaView,
        rule: MergeConditions,
        pins: &PinnedBoundaries,
        floors: GcFloors,
    ) -> Result<bool, EarlyReply> {
        let still =
            self.runtime.timeout(MERGE_AGREEMENT_TIMEOUT, self.latch_range_for_split(&view.descriptor.span.end)).await;
        let Some(latched) = still.transpose()? else { return Ok(false) };
        if self.state.lock().raising != floors
            || !self.is_idle_for_merge()?
            || self.size_if_mergeable(view, rule).await?.is_none()
        {
            return Ok(false);
        }
        let mut batch = EntryBatch::default();
        pins.guard_unchanged(self.range, &mut batch);
        let entry = PendingEntry::new(view.descriptor.generation, batch);
        // Before the proposal: the new generation is published before this task learns of it.
        self.set_ready(false);
        let entry = PendingEntry { admin: Some(AdminAction::Seal), latched: Some(latched), ..entry };
        let applied =
            self.propose(entry, |state| invariant!(state.intents.is_empty(), "a sealed range has intents")).await;
        // After an unknown outcome the participant has stopped.
        let is_sealed = matches!(applied, Ok(EntryApplyOutcome::Yes(_)));
        self.set_ready(!is_sealed);
        Ok(is_sealed)
    }

    /// Offers the sealed range until it is absorbed, or this leadership ends.
    pub(in crate::participant) async fn offer_until_absorbed(self: Arc<Self>) {
        let range = self.range;
        let read = move |engine: &dyn Engine| {
            let view = engine.view();
            let Some(sealed) = SealedRange::read(view.as_ref(), range)? else { return Ok(None) };
            let content = merge::read_span_content(view.as_ref(), &sealed.span, usize::MAX)?;
            Ok(content.map(|content| MergeOffer { sealed, content }))
        };
        let Ok(Some(offer)) = self.read_off_runtime(read).await else { return };
        let (key, request) = (offer.sealed.span.start.clone(), Request::Absorb(offer));
        while !self.is_stopped() {
            let reply = self.send_to_left_neighbour(&key, &request).await;
            if reply == Some(Reply::Ok) && self.store.try_send(StoreEvent::Absorbed { range }) {
                return;
            }
            tracing::debug!(%range, ?reply, "a sealed range will be offered again");
            self.runtime.sleep(RETRY_PAUSE).await;
        }
    }

    async fn send_to_left_neighbour(&self, key: &[u8], request: &Request) -> Option<Reply> {
        self.merge_rpc_client()?.ask_below(key, request).await
    }

    /// Runs a long read of the engine outside of the async tasks.
    pub(super) async fn read_off_runtime<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Engine) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, EarlyReply> {
        let engine = self.engine.clone();
        let read = self.runtime.run_blocking(move || read(engine.as_ref())).await;
        read.ok_or_else(|| Box::new(Reply::NotReady))?.map_err(|error| self.on_engine_error(error))
    }

    /// Whether the range has one of the floors of [`merge`].
    pub(in crate::participant) fn has_merge_flag(&self, suffix: &[u8]) -> Result<bool, EarlyReply> {
        merge::has_floor_flag(self.engine.as_ref(), self.range, suffix).map_err(|error| self.on_engine_error(error))
    }
}
