//! Finds the state of a moment in the past. The oracle measures ages itself, so the asker's clock does not matter.

use super::allocator::IdRequest;
use super::leadership::TermWitness;
use super::service::OracleService;
use super::timeline::{Timeline, UnknownTime};
use crate::TxnId;
use crate::service::{RangeService, ServiceAnswer, kind};
use bincode::{Decode, Encode};
use quorate_storage::mutation::planted;
use quorate_storage::{NodeId, ORACLE_RANGE, RangeId};

/// A moment in the past, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PastMoment {
    /// A wall time, since 1970.
    At(u64),
    /// An age as a user means it, which includes the time for which the cluster was down.
    Ago(u64),
    /// An age in running time: at least so much real time has passed since. Deletions are decided by this.
    RunningAge(u64),
}

/// The state of the cluster at a [`PastMoment`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PastState {
    /// The largest ID that had been handed out.
    pub id: TxnId,
    /// The wall time that names this state, unless the clock was set since.
    pub time: Option<u64>,
}

#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct PastRequest {
    pub moment: PastMoment,
    /// See [`IdRequest::asker`].
    pub asker: Option<NodeId>,
}

#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct PastReply {
    pub state: Result<PastState, UnknownTime>,
    /// A check of leadership that the asker must complete before it uses this answer.
    pub witness: Option<TermWitness>,
}

/// Answers [`PastRequest`]s while this node leads the oracle. Known since `Feature::Outages`.
#[derive(Debug)]
pub struct PastService(pub OracleService);

impl RangeService for PastService {
    const RANGE: RangeId = ORACLE_RANGE;
    const KIND: u16 = kind::MSG_PAST_STATE;
    type Request = PastRequest;
    type Reply = PastReply;

    async fn serve(&self, request: &PastRequest) -> ServiceAnswer<PastReply> {
        let oracle = &self.0;
        let term = oracle.shared.peers.store.view(ORACLE_RANGE).map_or(0, |view| view.term);
        let present =
            match oracle.serve(&IdRequest { confirm: true, asker: request.asker, ..IdRequest::default() }).await {
                ServiceAnswer::Done(present) => present,
                ServiceAnswer::NotLeader(leader) => return ServiceAnswer::NotLeader(leader),
                ServiceAnswer::NotReady => return ServiceAnswer::NotReady,
            };
        // The request proves the version, which this node may not have heard of yet.
        let state =
            oracle.timeline(term, true).and_then(|it| oracle.state_at(request.moment, &it, term, present.read_id));
        state
            .map_or(ServiceAnswer::NotReady, |state| ServiceAnswer::Done(PastReply { state, witness: present.witness }))
    }
}

impl OracleService {
    /// The state at a moment, if `newest` is the largest ID so far. `None` if the term is over or a read fails.
    pub(super) fn state_at(
        &self,
        moment: PastMoment,
        timeline: &Timeline,
        term: u64,
        newest: TxnId,
    ) -> Option<Result<PastState, UnknownTime>> {
        let running_time = match moment {
            PastMoment::At(wall) => timeline.running_time_at(wall),
            PastMoment::Ago(age) => timeline.running_time_before(age),
            PastMoment::RunningAge(age) if planted("retention-by-wall-clock") => timeline.running_time_before(age),
            PastMoment::RunningAge(age) => Ok(timeline.running_now().saturating_sub(age)),
        };
        let running_time = match running_time {
            Ok(time) => time,
            Err(unknown) => return Some(Err(unknown)),
        };
        let id = self.newest_at(running_time, term, newest)?;
        let wall = match moment {
            PastMoment::At(wall) => wall,
            PastMoment::Ago(age) | PastMoment::RunningAge(age) => timeline.wall_now().saturating_sub(age),
        };
        let time = (timeline.running_time_at(wall) == Ok(running_time)).then_some(wall);
        Some(if id > TxnId(0) { Ok(PastState { id, time }) } else { Err(UnknownTime::Forgotten) })
    }
}
