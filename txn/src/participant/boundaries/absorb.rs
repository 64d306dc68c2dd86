//! The left side of a merge: it takes over the keys of a sealed range (`seal.rs`), as a new leader of them would.
//!
//! | state of the sealed range | its replacement |
//! |---|---|
//! | read timestamps | a floor at an ID drawn after the seal; every bound that was ever granted there has been handed out by then |
//! | recent writes | a note that anything in its span may have changed up to that ID |
//! | floors of collection | raised before the seal, when this range may still decline |
//! | locks that it had lost | the locks of the same grants are given up here too, and none of its keys can be reclaimed |
//!
//! Afterwards the leader asks all members whether the entry is durable in their engines, and then lets the range split again.

use crate::api::{LockExtent, LockMode, MergeOffer, MergeProposal, Reply, Request};
use crate::lock::LockOrWrite;
use crate::mvcc::EntryBatch;
use crate::participant::propose::{EntryApplyOutcome, PendingEntry};
use crate::participant::registry::Participants;
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::start::COMMIT_FLOOR_SUFFIX;
use crate::participant::state::{GcFloors, ParticipantState};
use crate::{TxnAge, TxnId};
use async_trait::async_trait;
use quorate_net::Backoff;
use quorate_storage::mutation::planted;
use quorate_storage::range::AdminAction;
use quorate_storage::range::merge::UNFLUSHED_FLAG_SUFFIX;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Engine, Keyspace, NodeId, RangeId, Span, keys};
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// How long a range that has agreed to absorb its neighbour declines to be sealed itself. This only keeps sealed ranges
/// from queueing.
const MERGE_AGREEMENT_TTL: Duration = Duration::from_secs(3);
/// Pauses before the members are asked for a flush. The first lets the next absorption share it.
const FLUSH_REQUEST_BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));

/// The calls that a merge makes to other ranges and nodes; the router implements them.
#[async_trait]
pub(crate) trait MergeRpcClient: Send + Sync {
    /// The reply of the range that holds the keys just below `key`; `None` if it cannot be reached now.
    async fn ask_below(&self, key: &[u8], request: &Request) -> Option<Reply>;

    /// Whether `node` holds `range` durably in `generation` or a later one; it flushes its engine if need be.
    async fn has_flushed(&self, node: NodeId, range: RangeId, generation: u64) -> bool;
}

impl Participant {
    /// Handles a [`crate::api::Request::MayAbsorb`].
    pub(in crate::participant) async fn handle_may_absorb(
        self: &Arc<Self>,
        view: &ReplicaView,
        proposal: MergeProposal,
    ) -> Result<Reply, EarlyReply> {
        let span = view.descriptor.span.clone();
        if span.end != proposal.key {
            return Ok(Reply::Busy);
        }
        let size = move |engine: &dyn Engine| {
            let sampled = |keyspace| engine.sample(keyspace, &span.in_keyspace(keyspace));
            Keyspace::ROW_KEYSPACES
                .into_iter()
                .map(|keyspace| Ok(sampled(keyspace)?.iter().map(|it| it.bytes).sum::<u64>()))
                .sum()
        };
        if let Some(room) = proposal.room
            && self.read_off_runtime::<u64>(size).await? > room
        {
            return Ok(Reply::Declined);
        }
        // The new generation would force a large commit to start over.
        if self.has_large_transaction() {
            return Ok(Reply::Busy);
        }
        let floors = GcFloors { history: proposal.history, attempts: proposal.attempts };
        if !planted("merge-history-kept") && self.raise_gc_floors(view, floors).await.is_err() {
            return Ok(Reply::Busy);
        }
        let until = self.runtime.now() + MERGE_AGREEMENT_TTL;
        let mut state = self.state.lock();
        if state.leaving || state.locks.shared_attempts().next().is_some() {
            return Ok(Reply::Busy);
        }
        state.expects_until = Some(until);
        Ok(Reply::Ok)
    }

    /// Handles a [`crate::api::Request::Absorb`].
    pub(in crate::participant) async fn absorb(
        self: &Arc<Self>,
        view: &ReplicaView,
        offer: MergeOffer,
    ) -> Result<Reply, EarlyReply> {
        let MergeOffer { sealed, content } = offer;
        if sealed.was_absorbed(self.engine.view().as_ref(), self.range).map_err(|error| self.on_engine_error(error))? {
            return Ok(Reply::Ok);
        }
        let ids = self.seams.ids.get().and_then(Weak::upgrade).ok_or_else(|| Box::new(Reply::NotReady))?;
        let fresh = ids.newest_id().await.ok_or_else(|| Box::new(Reply::NotReady))?;
        let latched = self.latch_range_for_split(&view.descriptor.span.end).await?;
        let floor = fresh.max(self.state.lock().floor);
        let mut batch = EntryBatch { guards: Vec::new(), ops: content };
        batch.put(Keyspace::Local, keys::local_key(self.range, COMMIT_FLOOR_SUFFIX), floor.0.to_be_bytes().to_vec());
        self.revoke_shared_grants(&mut batch);
        let (span, generation) = (sealed.span.clone(), view.descriptor.absorb(&sealed).generation);
        let entry = PendingEntry::new(view.descriptor.generation, batch);
        let entry = PendingEntry { admin: Some(AdminAction::Absorb(sealed)), latched: Some(latched), ..entry };
        let this = self.clone();
        let applied = move |state: &mut ParticipantState| {
            state.adopt_absorbed_span(span, floor);
            this.runtime.spawn(this.clone().await_flush(generation));
        };
        match self.propose(entry, applied).await? {
            EntryApplyOutcome::Yes(_) => Ok(Reply::Ok),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    /// Clears [`UNFLUSHED_FLAG_SUFFIX`] once every member holds the range durably in `generation`. A member that is added later begins
    /// with a snapshot of that generation.
    pub(in crate::participant) async fn await_flush(self: Arc<Self>, generation: u64) {
        let (mut flushed, mut backoff) = (BTreeSet::new(), FLUSH_REQUEST_BACKOFF);
        loop {
            backoff.wait(&self.runtime).await;
            let (Ok(view), Some(neighbours)) = (self.current_view(generation), self.merge_rpc_client()) else { return };
            let members = view.descriptor.replicas.iter().map(|member| (member.node, member.replica));
            let missing: Vec<_> = members.filter(|member| !flushed.contains(member)).collect();
            let asked = missing.iter().map(|(node, _)| neighbours.has_flushed(*node, self.range, generation));
            let answers = futures::future::join_all(asked).await;
            flushed.extend(missing.iter().zip(&answers).filter(|(_, yes)| **yes).map(|(member, _)| *member));
            if answers.contains(&false) {
                continue;
            }
            let mut batch = EntryBatch::default();
            batch.delete(Keyspace::Local, keys::local_key(self.range, UNFLUSHED_FLAG_SUFFIX));
            if self.propose(PendingEntry::new(generation, batch), |_| {}).await.is_ok() {
                return;
            }
        }
    }

    pub(in crate::participant) fn merge_rpc_client(&self) -> Option<Arc<dyn MergeRpcClient>> {
        self.seams.neighbours.get()?.upgrade()
    }
}

impl ParticipantState {
    /// Takes over the keys of `span`, which were neither read nor written above `floor`.
    fn adopt_absorbed_span(&mut self, span: Span, floor: TxnId) {
        if !planted("merge-floor-low") {
            self.floor = self.floor.max(floor);
            self.record_seen_id(floor);
        }
        // The absorbed range may have had rivals of a grant that both halves of a split knew.
        self.unclaimed.record_span_use(&span, LockOrWrite::new(TxnAge::default(), LockMode::Update, LockExtent::WHOLE));
        if !planted("recent-kept") {
            self.recent.record_span_write(span, floor);
        }
        let shared: Vec<_> = self.locks.shared_attempts().filter(|_| !planted("merge-locks-kept")).collect();
        shared.into_iter().for_each(|attempt| self.unlock(attempt));
        self.expects_until = None;
    }
}

impl Participants {
    /// Gives the ranges a way to call their neighbours and members. Without it, none is merged.
    pub(crate) fn set_merge_rpc_client(&self, neighbours: Weak<dyn MergeRpcClient>) {
        if self.parts.seams.neighbours.set(neighbours).is_err() {
            tracing::warn!("participants have a router already");
        }
    }

    /// Makes this node's replica of `range` durable, if it has reached `generation`. Returns whether it has.
    pub(crate) async fn flush(&self, range: RangeId, generation: u64) -> bool {
        if self.parts.store.view(range).is_none_or(|view| view.descriptor.generation < generation) {
            return false;
        }
        let engine = self.parts.engine.clone();
        let flush = async {
            let persisted = self.parts.runtime.run_blocking(move || engine.persist()).await;
            persisted.is_some_and(|persisted| persisted.map_err(|error| self.parts.store.fail(error)).is_ok())
        };
        self.flushes.run_or_join_flush(flush).await
    }
}
