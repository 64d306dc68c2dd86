//! The participant's fields, and the dispatch of a request to its evaluation.

use super::batcher::ProposalBatcher;
use super::boundaries::absorb::MergeRpcClient;
use super::gateways::GatewayTracker;
use super::locks::handover::LockArguments;
use super::reads::read::RefreshRequest;
use super::state::ParticipantState;
use crate::ValueComparator;
use crate::api::{
    LockOptions, MAX_KEY_GAPS_PER_REQUEST, RangeRequest, Read, ReadChanges, RecordKey, Reply, Request, TxnMeta,
};
use crate::columns::{OpaqueComparator, ReadSpan};
use crate::commit::RegisterMessage;
use crate::lock::{LockTable, Reservation};
use crate::oracle::CommitIds;
use crate::record::ImmutableRecordPart;
use crate::reduce::Reducer;
use crate::usage::UsageMeter;
use crate::{TxnId, mvcc};
use async_trait::async_trait;
use futures::future::{BoxFuture, FutureExt};
use parking_lot::Mutex;
use quorate_net::runtime::{Instant, Runtime, box_in_place};
use quorate_storage::keys::MAX_KEY_BYTES;
use quorate_storage::sorted::KeyBounds;
use quorate_storage::store::{Lease, ReplicaView};
use quorate_storage::{Engine, Error, NodeId, RangeId, Role, Span, StoreHandle};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use tokio::sync::Notify;

/// The recovery operations that a participant needs; the coordinator implements them.
#[async_trait]
pub trait AttemptResolver: Send + Sync {
    /// Drives an attempt to its outcome and tells all participants. Returns after one try, successful or not; it will
    /// be asked again.
    async fn terminate(&self, record: RecordKey, plan: ImmutableRecordPart) -> RecoveryOutcome;

    /// Which of these records of committed attempts are known to be decided, without intents, or forgotten.
    async fn ended(&self, records: Vec<RecordKey>) -> Vec<bool>;

    /// Raises the horizon ([`crate::history::holds`]) towards `wanted` and returns it; `None` if that cannot be done now.
    async fn raise_horizon(&self, wanted: TxnId) -> Option<TxnId>;
}

/// The result of one try to recover an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryOutcome {
    /// The outcome is being distributed, or could not be learned: try again soon.
    Perhaps,
    /// It stays prepared until its client has decided: there is no hurry.
    Detached,
}

/// The oracle operations that a participant needs; the oracle's client implements them.
#[async_trait]
pub trait IdSource: Send + Sync {
    /// The largest ID handed out at some moment after the call; `None` if the oracle cannot be reached now.
    async fn newest_id(&self) -> Option<TxnId>;
    /// A commit ID above `above`, which was handed out; `None` if the oracle cannot be reached now.
    async fn commit_ids(&self, above: TxnId) -> Option<CommitIds>;

    /// Makes every ID handed out later larger than `above`; `false` if the oracle cannot be reached now.
    async fn advance_to(&self, above: TxnId) -> bool;
}

/// The participants' links to the rest of the node. Weak, because the rest holds the participants.
#[derive(Default)]
pub(super) struct ParticipantDependencies {
    pub resolver: OnceLock<Weak<dyn AttemptResolver>>,
    pub ids: OnceLock<Weak<dyn IdSource>>,
    pub neighbours: OnceLock<Weak<dyn MergeRpcClient>>,
    pub compare: OnceLock<Arc<dyn ValueComparator>>,
    pub reduce: OnceLock<Arc<dyn Reducer>>,
    /// Notified when a request begins to wait for a lock.
    pub waiting: Notify,
    /// The greatest horizon that this node has learned of.
    pub horizon: AtomicU64,
    /// The leaderships, by range and term, that hold locks or intents. Held for one change or copy, also inside [`ParticipantState`]'s mutex.
    pub watched: Mutex<std::collections::BTreeSet<(RangeId, u64)>>,
    /// Held for one addition.
    pub heat: Mutex<crate::heat::KeyAccessSample>,
    /// See [`ParticipantDependencies::round_trip`]; in microseconds.
    pub round_trip: AtomicU64,
    /// The requests that the participants have accepted.
    pub requests: AtomicU64,
    /// The requests for ranges that have come from other nodes, whether or not this one leads them.
    pub remote_requests: AtomicU64,
}

impl ParticipantDependencies {
    /// The round trip to the farthest node; zero on a local network.
    pub fn round_trip(&self) -> Duration {
        Duration::from_micros(self.round_trip.load(Ordering::Relaxed))
    }

    /// Compares values by column.
    pub fn comparator(&self) -> &dyn ValueComparator {
        self.compare.get().map_or(&OpaqueComparator, |compare| compare.as_ref())
    }
}

impl std::fmt::Debug for ParticipantDependencies {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Seams").field("connected", &self.ids.get().is_some()).finish()
    }
}

/// A reply that ends the evaluation early.
pub(super) type EarlyReply = Box<Reply>;

/// The shared components from which a [`Participant`] is built.
#[derive(Clone, Debug)]
pub(super) struct ParticipantComponents {
    pub node: NodeId,
    pub engine: Arc<dyn Engine>,
    pub store: StoreHandle,
    pub runtime: Runtime,
    pub gateways: Arc<GatewayTracker>,
    pub batcher: Arc<ProposalBatcher>,
    pub seams: Arc<ParticipantDependencies>,
}

/// The leaseholder's side of transactions, for one range and one term.
#[derive(Debug, quorate_derive::SendSync)]
pub struct Participant {
    pub(super) node: NodeId,
    pub(super) range: RangeId,
    pub(super) term: u64,
    pub(super) engine: Arc<dyn Engine>,
    pub(super) store: StoreHandle,
    pub(super) runtime: Runtime,
    pub(super) gateways: Arc<GatewayTracker>,
    /// The node's batcher, shared by all its participants.
    pub(super) batcher: Arc<ProposalBatcher>,
    pub(super) seams: Arc<ParticipantDependencies>,
    /// The bound that a quorum has granted to this leadership.
    pub(super) lease: Arc<Lease>,
    /// Greatest ID known to be handed out when a round started that confirmed this leadership.
    pub(super) confirmed: AtomicU64,
    /// Versions that only reads below this ID see may be gone from the engine.
    pub(super) collected: AtomicU64,
    ready: AtomicBool,
    stopped: AtomicBool,
    /// When this leadership began.
    pub(super) since: Instant,
    /// Locked for a count or a copy.
    pub(super) meter: Mutex<UsageMeter>,
    /// Notified when a request waits to write a key that a decided attempt holds.
    pub(super) wanted: Notify,
    /// See [`ParticipantState`] for what it guards and how long it is held.
    pub(super) state: Mutex<ParticipantState>,
}

impl Participant {
    pub(super) fn new(parts: ParticipantComponents, range: RangeId, lease: Arc<Lease>) -> Participant {
        let ParticipantComponents { node, engine, store, runtime, gateways, batcher, seams } = parts;
        let since = runtime.now();
        let mut state = ParticipantState::new();
        state.locks = LockTable::of(range, lease.term());
        Participant {
            node,
            range,
            term: lease.term(),
            engine,
            store,
            runtime,
            gateways,
            batcher,
            seams,
            lease,
            confirmed: AtomicU64::new(0),
            collected: AtomicU64::new(0),
            ready: AtomicBool::new(false),
            stopped: AtomicBool::new(false),
            since,
            meter: Mutex::default(),
            wanted: Notify::new(),
            state: Mutex::new(state),
        }
    }

    /// The reply to a failure of the engine. It also stops this leader, so that a replica with intact data can take
    /// over.
    pub(super) fn on_engine_error(&self, error: Error) -> EarlyReply {
        // Not `step_down`: the caller may hold the mutex.
        self.stopped.store(true, Ordering::Release);
        self.store.read_failed(self.range, error);
        Box::new(Reply::NotLeader { leader: None, maybe_applied: false })
    }

    /// The term of this leadership.
    pub fn term(&self) -> u64 {
        self.term
    }

    /// Whether it serves requests.
    pub fn is_ready(&self) -> bool {
        self.ready.load(Ordering::Acquire) && !self.is_stopped()
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Acquire)
    }

    pub(super) fn set_ready(&self, is_ready: bool) {
        self.ready.store(is_ready, Ordering::Release);
    }

    /// Ends the term: no more requests are answered, and waiting ones fail.
    pub fn step_down(&self) {
        self.stopped.store(true, Ordering::Release);
        self.state.lock().stop();
    }

    /// Answers one request.
    pub fn handle(self: &Arc<Self>, request: RangeRequest) -> BoxFuture<'_, Reply> {
        quorate_net::runtime::box_in_place(|| {
            self.evaluate(request).map(|reply| self.note_push(reply.unwrap_or_else(|halt| *halt)))
        })
    }

    /// Checks and counts a request; returns the view under which it is evaluated.
    pub(super) fn accept(&self, request: &RangeRequest) -> Result<ReplicaView, EarlyReply> {
        self.check(request).inspect(|_| self.count_request(&request.request))
    }

    /// Like [`Participant::accept`], without the count.
    pub(super) fn check(&self, request: &RangeRequest) -> Result<ReplicaView, EarlyReply> {
        let view = self.ready_view(request.generation)?;
        if !is_well_formed(&request.request) {
            return Err(malformed_request_reply());
        }
        if !covers(&view, &request.request) {
            return Err(self.epoch_mismatch(&view));
        }
        Ok(view)
    }

    /// Like [`Participant::current_view`], for a new request: the leadership must be ready too.
    pub(super) fn ready_view(&self, generation: u64) -> Result<ReplicaView, EarlyReply> {
        let view = self.current_view(generation)?;
        if !self.is_ready() {
            return Err(Box::new(if self.is_stopped() { *self.not_leader_reply(false) } else { Reply::NotReady }));
        }
        Ok(view)
    }

    async fn evaluate(self: &Arc<Self>, request: RangeRequest) -> Result<Reply, EarlyReply> {
        let view = self.accept(&request)?;
        match request.request {
            Request::Read { meta, reads, lock: None, .. } => {
                let results = self.read(&view, meta, &reads).await?;
                Ok(Reply::Rows { results, newest: None, drawn: None, speculated: None })
            }
            Request::ReadWithGaps { meta, reads, gaps } => {
                box_in_place(|| self.read_with_gaps(&view, meta, &reads, gaps)).await
            }
            Request::CloseTimestamp { meta, .. } => {
                Ok(box_in_place(|| self.close_for_copy(request.generation, meta.read_id)).await)
            }
            Request::Read { meta, reads, lock: Some(lock), speculative } => {
                self.gateways.record_contact(meta.attempt);
                let locking = LockArguments {
                    meta,
                    reads,
                    lock,
                    speculative,
                    terms: LockOptions::DEFAULT_OPTIONS,
                    order: 0,
                    held: None,
                };
                self.read_locked(&view, locking).await.map(|(reply, ..)| reply)
            }
            Request::Lock { meta, reads, lock, speculative, order, held } => {
                self.gateways.record_contact(meta.attempt);
                self.lock(
                    &view,
                    LockArguments { meta, reads, lock, speculative, terms: LockOptions::DEFAULT_OPTIONS, order, held },
                )
                .await
            }
            Request::LockWith { meta, reads, lock, terms, order, held } => {
                self.gateways.record_contact(meta.attempt);
                self.lock(&view, LockArguments { meta, reads, lock, speculative: false, terms, order, held }).await
            }
            Request::Reduce { meta, span, program } => box_in_place(|| self.reduce(&view, meta, span, &program)).await,
            Request::Refresh { meta, spans, from, to, prepared } => {
                let refresh = RefreshRequest { meta, spans: &spans, from, to, prepared };
                self.refresh(&view, refresh).await
            }
            Request::Unlock { attempt } => self.unlock(&view, attempt, None).await,
            Request::UnlockSince { attempt, after, up_to } => self.unlock(&view, attempt, Some((after, up_to))).await,
            Request::Holds { holding, .. } => self.handle_holds(&holding).await,
            Request::KeepAlive(record) => {
                self.postpone_recovery(&record);
                Ok(Reply::Ok)
            }
            // Box the futures that propose, so that the future of a read, the common case, stays small.
            Request::CommitOne(prepare) => box_in_place(|| self.commit_one(&view, prepare, None)).await,
            Request::CommitOneHolding(prepare, holding) => {
                box_in_place(|| self.commit_one(&view, prepare, Some(&holding))).await
            }
            Request::Reclaim(claim) => box_in_place(|| self.reclaim(&view, claim)).await,
            Request::CanCommit(prepare) => box_in_place(|| self.handle_can_commit(&view, prepare)).await,
            Request::PrepareFast(prepare) => box_in_place(|| self.prepare_fast(&view, prepare, None)).await,
            Request::PrepareFastHolding(prepare, holding) => {
                box_in_place(|| self.prepare_fast(&view, prepare, Some(&holding))).await
            }
            Request::Spill(prepare) => box_in_place(|| self.write_intent_chunk(&view, prepare)).await,
            Request::Reserve(prepare, keys) => {
                box_in_place(|| self.reserve(&view, prepare, Reservation::Keys(keys))).await
            }
            Request::ReserveSpan(prepare, span) => {
                box_in_place(|| self.reserve(&view, prepare, Reservation::Span(span))).await
            }
            Request::Fill(record, versions) => box_in_place(|| self.write_reserved_rows(&view, record, versions)).await,
            Request::Split { key, right } => box_in_place(|| self.split(&view, key, right, false)).await,
            Request::Pin { key, right } => box_in_place(|| self.split(&view, key, right, true)).await,
            Request::Unpin { key } if key == view.descriptor.span.start => {
                box_in_place(|| self.set_pin(&view, false)).await
            }
            Request::Unpin { .. } => Ok(Reply::Ok),
            Request::MayAbsorb(proposal) => box_in_place(|| self.handle_may_absorb(&view, proposal)).await,
            Request::Absorb(offer) => box_in_place(|| self.absorb(&view, offer)).await,
            Request::LargeValues(read_id, wanted) => box_in_place(|| self.large_values(&view, read_id, wanted)).await,
            Request::Changes(read) => box_in_place(|| self.handle_changes(&view, read)).await,
            Request::Frontier { spans, upto } => Ok(self.handle_frontier(&spans, upto)),
            Request::Discard { span, floor } => box_in_place(|| self.discard(&view, span, floor)).await,
            Request::Ended { records } => self.handle_ended(&records).await,
            Request::CloseToken { record, aborted } => box_in_place(|| self.close_token(&view, &record, aborted)).await,
            other => match register_message(other) {
                Some((record, message)) => box_in_place(|| self.transition(&view, &record, message)).await,
                None => Err(malformed_request_reply()),
            },
        }
    }

    /// The published view, if this leadership still serves requests of `generation`.
    pub(super) fn current_view(&self, generation: u64) -> Result<ReplicaView, EarlyReply> {
        let Some(view) = self.store.view(self.range) else {
            return Err(self.not_leader_reply(false));
        };
        if view.term != self.term || view.role != Role::Leader || self.is_stopped() {
            return Err(self.not_leader_reply(false));
        }
        if view.descriptor.generation != generation {
            return Err(self.epoch_mismatch(&view));
        }
        Ok(view)
    }

    pub(super) fn not_leader_reply(&self, maybe_applied: bool) -> EarlyReply {
        let leader = match self.store.view(self.range).map(|view| view.role) {
            Some(Role::Follower(leader)) => leader,
            _ => None,
        };
        Box::new(Reply::NotLeader { leader, maybe_applied })
    }

    /// This range's descriptor and that of its neighbour on the right, if it is here.
    pub(super) fn epoch_mismatch(&self, view: &ReplicaView) -> EarlyReply {
        let mut descriptors = vec![(*view.descriptor).clone()];
        descriptors.extend(self.store.view_holding(&view.descriptor.span.end).map(|next| (*next.descriptor).clone()));
        Box::new(Reply::EpochMismatch { descriptors })
    }
}

fn malformed_request_reply() -> EarlyReply {
    Box::new(Reply::Failed("a malformed request".into()))
}

/// The record that a request is for, and the message to its register.
fn register_message(request: Request) -> Option<(RecordKey, RegisterMessage)> {
    Some(match request {
        Request::Inquire { record, ballot } => (record, RegisterMessage::Inquire { ballot }),
        Request::PreCommit { record, ballot, commit_id } => (record, RegisterMessage::PreCommit { ballot, commit_id }),
        Request::PreAbort { record, ballot } => (record, RegisterMessage::PreAbort { ballot }),
        Request::DoCommit { record, commit_id } => (record, RegisterMessage::DoCommit { commit_id }),
        Request::DoAbort { record } => (record, RegisterMessage::DoAbort),
        Request::Settle { record } => (record, RegisterMessage::Settle),
        _ => return None,
    })
}

/// Whether keys have a length that engines accept, spans are not inverted, and writes ascend without duplicates.
fn is_well_formed(request: &Request) -> bool {
    // The end of a span may be the key of a piece plus one byte.
    let fits = |key: &[u8]| key.len() <= MAX_KEY_BYTES + mvcc::piece::SUFFIX_BYTES + 1;
    let span_ok = |span: &Span| span.start <= span.end && fits(&span.start) && fits(&span.end);
    let spans_ok = |reads: &[ReadSpan]| reads.iter().all(|read| span_ok(&read.span));
    let read_ok = |read: &Read| match read {
        Read::Get { key } => fits(key),
        Read::Scan { span, .. } => span_ok(span),
    };
    match request {
        Request::Read { reads, .. } | Request::Lock { reads, .. } | Request::LockWith { reads, .. } => {
            reads.iter().all(read_ok)
        }
        Request::ReadWithGaps { reads, gaps, .. } => {
            reads.len().max(gaps.len()) <= MAX_KEY_GAPS_PER_REQUEST
                && reads.iter().all(read_ok)
                && gaps.iter().all(span_ok)
        }
        Request::Reduce { span, .. } => span_ok(span),
        Request::LargeValues(_, wanted) => wanted.iter().all(|(key, _)| fits(key)),
        Request::Changes(ReadChanges { spans, .. }) | Request::Frontier { spans, .. } => spans.iter().all(span_ok),
        Request::Discard { span, .. } => span_ok(span),
        Request::Refresh { spans, .. } => spans_ok(spans),
        Request::Reserve(prepare, keys) => {
            prepare.writes.is_empty()
                && prepare.supersedes.is_none()
                && fits(&prepare.part_key)
                && keys.keys().all(fits)
        }
        Request::ReserveSpan(prepare, span) => {
            prepare.writes.is_empty()
                && prepare.supersedes.is_none()
                && span.is_valid()
                && [&prepare.part_key, &span.first, &span.last].into_iter().all(|key| fits(key))
        }
        Request::Fill(record, versions) => {
            fits(&record.part_key) && versions.rows.pairs().all(|(key, row)| fits(key) && mvcc::is_version(row))
        }
        Request::CommitOne(prepare) | Request::CommitOneHolding(prepare, _) if prepare.supersedes.is_some() => false,
        Request::CommitOne(prepare)
        | Request::CommitOneHolding(prepare, _)
        | Request::CanCommit(prepare)
        | Request::PrepareFast(prepare)
        | Request::PrepareFastHolding(prepare, _)
        | Request::Spill(prepare) => {
            prepare.supersedes != Some(prepare.meta.attempt)
                && spans_ok(&prepare.reads)
                && fits(&prepare.part_key)
                && prepare.writes.iter().all(|write| fits(&write.key))
                && prepare.writes.is_sorted_by(|before, after| before.key < after.key)
        }
        Request::Inquire { record, .. }
        | Request::PreCommit { record, .. }
        | Request::PreAbort { record, .. }
        | Request::DoCommit { record, .. }
        | Request::DoAbort { record }
        | Request::Settle { record }
        | Request::KeepAlive(record)
        | Request::CloseToken { record, .. } => fits(&record.part_key),
        Request::Reclaim(claim) => claim.locks.iter().all(|lock| fits(&lock.key)),
        Request::Ended { records } => records.iter().all(|record| fits(&record.part_key)),
        Request::Split { key, .. } | Request::Holds { key, .. } => fits(key),
        Request::Pin { key, .. } | Request::Unpin { key } => fits(key),
        Request::MayAbsorb(proposal) => fits(&proposal.key),
        Request::Absorb(offer) => span_ok(&offer.sealed.span) && offer.is_well_formed(),
        Request::Unlock { .. } | Request::UnlockSince { .. } | Request::CloseTimestamp { .. } => true,
    }
}

/// Whether the range holds every key that the request names.
fn covers(view: &ReplicaView, request: &Request) -> bool {
    let range = &view.descriptor.span;
    let holds = |read: &Read| match read {
        Read::Get { key } => range.contains(key),
        Read::Scan { span, .. } => range.covers(span),
    };
    match request {
        Request::Read { reads, .. } | Request::Lock { reads, .. } | Request::LockWith { reads, .. } => {
            reads.iter().all(holds)
        }
        Request::ReadWithGaps { reads, gaps, .. } => {
            reads.iter().all(holds) && gaps.iter().all(|gap| range.covers(gap))
        }
        Request::Reduce { span, .. } => range.covers(span),
        Request::LargeValues(_, wanted) => wanted.iter().all(|(key, _)| range.contains(key)),
        Request::Changes(ReadChanges { spans, .. }) | Request::Frontier { spans, .. } => {
            spans.iter().all(|span| range.covers(span))
        }
        Request::Discard { span, .. } => range.covers(span),
        Request::Refresh { spans, .. } => spans.iter().all(|read| range.covers(&read.span)),
        Request::Unlock { .. } | Request::UnlockSince { .. } | Request::CloseTimestamp { .. } => true,
        Request::CommitOne(prepare)
        | Request::CommitOneHolding(prepare, _)
        | Request::CanCommit(prepare)
        | Request::PrepareFast(prepare)
        | Request::PrepareFastHolding(prepare, _)
        | Request::Spill(prepare) => {
            range.contains(&prepare.part_key)
                && prepare.writes.iter().all(|write| range.contains(&write.key))
                && prepare.reads.iter().all(|read| read.is_definition_read() || range.covers(&read.span))
        }
        Request::Inquire { record, .. }
        | Request::PreCommit { record, .. }
        | Request::PreAbort { record, .. }
        | Request::DoCommit { record, .. }
        | Request::DoAbort { record }
        | Request::Settle { record }
        | Request::KeepAlive(record)
        | Request::CloseToken { record, .. } => range.contains(&record.part_key),
        Request::Reclaim(claim) => claim.locks.iter().all(|lock| range.contains(&lock.key)),
        Request::Split { key, .. } | Request::Holds { key, .. } => range.contains(key),
        Request::Pin { key, .. } | Request::Unpin { key } => range.contains(key),
        Request::MayAbsorb(proposal) => range.start < proposal.key && proposal.key <= range.end,
        Request::Absorb(offer) => range.start < offer.sealed.span.start && offer.sealed.span.start <= range.end,
        Request::Reserve(prepare, keys) => range.contains(&prepare.part_key) && range.covers(&keys.span()),
        Request::ReserveSpan(prepare, span) => {
            [&prepare.part_key, &span.first, &span.last].into_iter().all(|key| range.contains(key))
        }
        Request::Fill(record, versions) => range.contains(&record.part_key) && range.covers(&versions.rows.span()),
        Request::Ended { records } => records.iter().all(|record| range.contains(&record.part_key)),
    }
}

impl TxnMeta {
    /// The owner of the volatile locks that this transaction takes.
    pub(super) fn owner(&self) -> crate::lock::LockOwner {
        crate::lock::LockOwner { attempt: self.attempt, start: self.start }
    }
}
