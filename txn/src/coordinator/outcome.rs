//! Steps shared by coordinator and terminator: sending to registers, refreshing reads, distributing the outcome.

use super::pause::CommitPause;
use super::timeout::{VoteTimeout, VoteTimeoutBackoff};
use crate::api::{ParticipantRegister, RecordKey, RegisterState, Reply, Request, TxnMeta};
use crate::commit::has_many_participants;
use crate::error::{Error, Result, RetryReason};
use crate::oracle::OracleClient;
use crate::router::{Route, Router, SendOutcome, split_into_waves};
use crate::trace::{RequestPhase, StepRecorder};
use crate::{Attempt, ReadSpan, TxnId, TxnStatus};
use futures::future::{FutureExt, join_all, try_join_all};
use quorate_net::{Backoff, Runtime};
use quorate_storage::Feature;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Longest pause between two tries to tell a participant the outcome.
const MAX_OUTCOME_RETRY_PAUSE: Duration = Duration::from_secs(2);
/// Maximum tries to send a participant the outcome; after that the participant learns it by its own recovery.
const MAX_OUTCOME_SEND_TRIES: usize = 100;

/// Why an attempt was aborted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AbortReason {
    /// Run the transaction again; all its values may differ.
    Conflict(RetryReason),
    /// A range was split or moved meanwhile: regroup the same writes by range and commit them as a new attempt.
    Moved,
    /// The commit ID was too low for a read timestamp, or for the holder of a key: commit the same writes as a new
    /// attempt, above this ID. The new attempt takes over the votes of this one.
    Pushed {
        /// The greatest ID met.
        above: TxnId,
    },
    /// The commit replaces too much data for one entry: commit the same writes in chunks, as a new attempt.
    TooMuch,
    /// The votes did not arrive in time: commit the same writes as a new attempt, which waits longer.
    Slow,
    /// A disk has filled up while the rows were written; see [`Error::DiskFull`].
    DiskFull(String),
    /// The attempt needs versions that are garbage collected.
    TooOld {
        /// Where the history that is kept begins.
        floor: TxnId,
    },
}

/// A participant's answer about its register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum RegisterAnswer {
    /// The register's current state.
    Register(ParticipantRegister),
    /// There is no register and never will be. This differs from NONE, which may become PREPARED.
    Forgotten,
}

/// Drives commits and recoveries from one node. Cheap to clone.
#[derive(Clone, Debug, quorate_derive::SendSync)]
pub struct Coordinator {
    pub(super) router: Arc<Router>,
    pub(super) oracle: OracleClient,
    pub(super) pause: Arc<CommitPause>,
    pub(super) misses: Arc<VoteTimeoutBackoff>,
}

impl Coordinator {
    /// A coordinator that sends through `router`.
    pub fn new(router: Arc<Router>, oracle: OracleClient) -> Coordinator {
        Coordinator { router, oracle, pause: Arc::default(), misses: Arc::default() }
    }

    /// The time-out for the votes of an attempt that writes this many keys.
    pub fn timeout(&self, keys: usize) -> VoteTimeout {
        self.misses.timeout(keys)
    }

    /// The switch that pauses a commit of this gateway, for demos and tests.
    pub fn commit_pause(&self) -> &CommitPause {
        &self.pause
    }

    /// The router that it sends through.
    pub fn router(&self) -> &Arc<Router> {
        &self.router
    }

    /// The oracle that it asks.
    pub fn oracle(&self) -> &OracleClient {
        &self.oracle
    }

    pub(super) fn runtime(&self) -> &Runtime {
        self.router.runtime()
    }

    /// Moves the validity of reads from `from` to `to`. `Ok(false)`: something was overwritten in between.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when a range is away; [`Error::TooOld`] when its history is collected.
    pub async fn refresh(
        &self,
        meta: TxnMeta,
        spans: Vec<ReadSpan>,
        from: TxnId,
        to: TxnId,
        prepared: bool,
    ) -> Result<bool> {
        let mut left = spans;
        while !left.is_empty() {
            let parts = group_by_range(self.router.split_by_range(std::mem::take(&mut left)).await?);
            for wave in split_into_waves(parts) {
                let make = |place: usize| Request::Refresh { meta, spans: wave[place].1.clone(), from, to, prepared };
                let shared = self.router.batch_calls_by_node(wave.iter().map(|(route, _)| &**route).enumerate(), make);
                let (wave, shared) = (&wave, &shared);
                // Returns the unchecked spans. An overwritten read is `Err(None)`, which ends the wait for the other ranges.
                let refresh_part = |place: usize| async move {
                    let (route, spans) = &wave[place];
                    match shared.send(place, route, || make(place)).await.answer {
                        SendOutcome::Reply(Reply::Ok) => Ok(Vec::new()),
                        SendOutcome::Reply(Reply::Unfinished { spans }) => Ok(spans),
                        SendOutcome::Reply(Reply::ReadInvalid { .. }) => Err(None),
                        SendOutcome::Reply(Reply::TooOld { floor }) => {
                            Err(Some(Error::TooOld { read_id: from, floor }))
                        }
                        SendOutcome::Reply(other) => Err(Some(unexpected_reply_error(&other))),
                        SendOutcome::Moved => Ok(spans.clone()),
                        SendOutcome::Unavailable => Err(Some(Error::Unavailable(Some(route.descriptor.id)))),
                    }
                };
                match try_join_all((0..wave.len()).map(refresh_part)).await {
                    Ok(unchecked) => left.extend(unchecked.into_iter().flatten()),
                    Err(None) => return Ok(false),
                    Err(Some(error)) => return Err(error),
                }
            }
        }
        Ok(true)
    }

    /// Sends a request to a register; `None` if the range cannot be reached or answered something else.
    pub(super) async fn send_to_register(
        &self,
        record: &RecordKey,
        make: impl Fn(RecordKey) -> Request,
        story: Option<(RequestPhase, &StepRecorder)>,
    ) -> Option<RegisterAnswer> {
        let at = story.map(|(_, recorder)| recorder.now()).unwrap_or_default();
        let (range, delivery) = self.router.deliver_to_key(&record.part_key, || make(record.clone())).await.ok()?;
        if let Some((phase, recorder)) = story {
            recorder.record_answer(at, phase, (range, &record.part_key), &delivery);
        }
        match delivery.answer {
            SendOutcome::Reply(Reply::Register(register)) => Some(RegisterAnswer::Register(register)),
            SendOutcome::Reply(Reply::Committed { commit_id, .. }) => {
                Some(RegisterAnswer::Register(minimal_register(RegisterState::Committed, commit_id)))
            }
            SendOutcome::Reply(Reply::Aborted) => {
                Some(RegisterAnswer::Register(minimal_register(RegisterState::Aborted, TxnId(0))))
            }
            SendOutcome::Reply(Reply::Forgotten) => Some(RegisterAnswer::Forgotten),
            SendOutcome::Reply(other) => {
                tracing::warn!(attempt = %record.attempt, reply = ?other, "a register answered something else");
                None
            }
            SendOutcome::Moved | SendOutcome::Unavailable => None,
        }
    }

    /// Sends the outcome to every participant in the background, until each has acknowledged it.
    pub fn spawn_outcome_delivery(&self, attempt: Attempt, participants: Vec<Vec<u8>>, commit_id: Option<TxnId>) {
        let coordinator = self.clone();
        let spreading = async move {
            coordinator.send_outcome_to_all(attempt, participants, commit_id).await;
        };
        self.router.tasks().spawn(spreading);
    }

    /// Sends the outcome to every participant. Returns whether all acknowledged it.
    pub(super) async fn send_outcome_to_all(
        &self,
        attempt: Attempt,
        mut participants: Vec<Vec<u8>>,
        commit_id: Option<TxnId>,
    ) -> bool {
        let in_waves = has_many_participants(participants.len()) && self.router.version().has(Feature::LargeWrites);
        let mut routes = Vec::with_capacity(participants.len());
        for part_key in &participants {
            // With few participants, none should wait for the lookup of another's range.
            let locating = self.router.locate(part_key);
            let Some(Ok(route)) = (if in_waves { Some(locating.await) } else { locating.now_or_never() }) else {
                break;
            };
            routes.push(route);
        }
        if in_waves || self.router.benefits_from_batching(routes.iter().map(Arc::as_ref)) {
            let request =
                |part_key: &Vec<u8>| outcome_request(RecordKey { part_key: part_key.clone(), attempt }, commit_id);
            let requests: Vec<_> = routes.into_iter().zip(participants.iter().map(request)).collect();
            let mut replies = Box::pin(self.router.send_many(requests)).await.into_iter();
            participants.retain(|_| !matches!(replies.next(), Some(Some(Reply::Register(_)))));
        }
        let tell = |part_key| self.send_outcome(RecordKey { part_key, attempt }, commit_id);
        join_all(participants.into_iter().map(tell)).await.into_iter().all(|told| told)
    }

    async fn send_outcome(&self, record: RecordKey, commit_id: Option<TxnId>) -> bool {
        let mut backoff = Backoff::new(Duration::from_millis(20), MAX_OUTCOME_RETRY_PAUSE);
        let make = || outcome_request(record.clone(), commit_id);
        for _ in 0..MAX_OUTCOME_SEND_TRIES {
            match self.router.send_to_key(&record.part_key, make).await {
                Ok(Reply::Failed(text)) => {
                    tracing::error!(attempt = %record.attempt, text, "a participant refused the outcome");
                }
                Ok(_) => return true,
                Err(_) => {}
            }
            backoff.wait(self.runtime()).await;
        }
        false
    }

    /// Returns which of these records are finished in their ranges; see [`Request::Ended`].
    pub(crate) async fn query_finished_records(&self, records: Vec<RecordKey>) -> Vec<bool> {
        let mut ended = vec![false; records.len()];
        let mut parts = Vec::with_capacity(records.len());
        for (at, record) in records.into_iter().enumerate() {
            if let Ok(route) = self.router.locate(&record.part_key).await {
                parts.push((route, (at, record)));
            }
        }
        let ask = |(route, asked): (Arc<Route>, Vec<(usize, RecordKey)>)| async move {
            let make = || Request::Ended { records: asked.iter().map(|(_, record)| record.clone()).collect() };
            match self.router.send(&route, make).await.answer {
                SendOutcome::Reply(Reply::Ended(answers)) => asked.iter().map(|(at, _)| *at).zip(answers).collect(),
                _ => Vec::new(),
            }
        };
        for (at, answer) in join_all(group_by_range(parts).into_iter().map(ask)).await.into_iter().flatten() {
            ended[at] = answer;
        }
        ended
    }

    /// The final outcome of a one-range attempt: `Some(C)` if it was committed; `None` if it was not and never will be.
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when the range cannot be reached.
    pub async fn settle_one_range_attempt(&self, record: RecordKey) -> Result<Option<TxnId>> {
        match self.outcome(record).await? {
            TxnStatus::Committed(commit_id) => Ok(Some(commit_id)),
            TxnStatus::Aborted => Ok(None),
            TxnStatus::Expired => Err(Error::Ambiguous),
        }
    }
}

fn outcome_request(record: RecordKey, commit_id: Option<TxnId>) -> Request {
    match commit_id {
        Some(commit_id) => Request::DoCommit { record, commit_id },
        None => Request::DoAbort { record },
    }
}

/// Joins the parts that go to the same range; order of ranges is kept.
fn group_by_range<T>(parts: Vec<(Arc<Route>, T)>) -> Vec<(Arc<Route>, Vec<T>)> {
    let mut groups: Vec<(Arc<Route>, Vec<T>)> = Vec::new();
    let mut places = BTreeMap::new();
    for (route, part) in parts {
        let count = groups.len();
        match groups.get_mut(*places.entry(route.descriptor.id).or_insert(count)) {
            Some((_, members)) => members.push(part),
            None => groups.push((route, vec![part])),
        }
    }
    groups
}

/// An answer that does not fit its request: the participant failed, or is of another release.
pub(crate) fn unexpected_reply_error(reply: &Reply) -> Error {
    match reply {
        Reply::Failed(text) => Error::Stopped(text.clone()),
        other => Error::Stopped(format!("a range gave an answer that does not fit: {other:?}")),
    }
}

/// A register of which only the state and the commit ID are known.
pub(super) fn minimal_register(state: RegisterState, commit_id: TxnId) -> ParticipantRegister {
    ParticipantRegister {
        state,
        promised: crate::Ballot::default(),
        accepted: crate::Ballot::default(),
        commit_id,
        min_commit_id: TxnId(0),
        participants: Vec::new(),
        acceptors: Vec::new(),
        foreign_reads: false,
        catalog_id: TxnId(u64::MAX),
        detached: false,
        reads: Box::default(),
        read_id: TxnId(0),
        start: crate::TxnAge::default(),
        index: 0,
    }
}
