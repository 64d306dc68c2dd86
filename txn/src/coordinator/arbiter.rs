//! Arbiters: an extra acceptor for commits with two or four participants.
//!
//! ```text
//!   arbiter's key    04 | slot (1)        slot: the attempt's counter, modulo 16
//! ```
//! An arbiter is the group of whatever range holds its key. Sixteen keys, so that they may be split over as many groups; in a
//! new cluster they all lie in the range of the catalog.
//!
//! Without an arbiter, a decision between two participants needs both. With one, any two of the three decide. An
//! arbiter has no writes or reads, so it has no reason to vote no, and a commit does not ask for its vote. Its register
//! is created only when a participant is slow or lost, by a prepare that is always accepted, and starts like that of
//! any acceptor that has accepted nothing. So an arbiter costs a normal commit nothing, but its range must allow for
//! being asked later: see [`crate::participant`] on garbage collection.

use super::outcome::{Coordinator, RegisterAnswer};
use crate::api::{PrepareRequest, RecordKey, Request, TxnMeta};
use crate::commit::needs_arbiter;
use crate::router::Route;
use crate::trace::{RequestPhase, StepRecorder};
use crate::{Attempt, TxnAge, TxnId};
use quorate_storage::keys::ARBITER_PREFIX;
use std::sync::Arc;

/// The number of arbiter keys.
const ARBITER_KEY_COUNT: u64 = 16;

/// The key of the arbiter's record for an attempt.
pub fn arbiter_key(attempt: Attempt) -> Vec<u8> {
    vec![ARBITER_PREFIX, (attempt.counter % ARBITER_KEY_COUNT) as u8]
}

/// Builds the prepare that creates an arbiter's register.
pub(super) fn arbiter_prepare_request(
    part_key: Vec<u8>,
    attempt: Attempt,
    participants: &[Vec<u8>],
    acceptors: &[Vec<u8>],
) -> PrepareRequest {
    let start = TxnAge { read_id: attempt.birth, first: attempt };
    PrepareRequest {
        meta: TxnMeta { attempt, start, read_id: attempt.birth },
        part_key,
        commit_id: TxnId(0),
        writes: Vec::new(),
        reads: Vec::new(),
        participants: participants.to_vec(),
        acceptors: acceptors.to_vec(),
        foreign_reads: false,
        catalog_id: None,
        token: None,
        supersedes: None,
        detached: None,
        siblings: None,
    }
}

impl Coordinator {
    /// The arbiter's key, if these participants need an arbiter and its range is useful. A range that has just lost its
    /// leader is not, nor is a participant's own range.
    pub(crate) async fn choose_arbiter(
        &self,
        attempt: Attempt,
        prepares: &[(Arc<Route>, PrepareRequest)],
    ) -> Option<Vec<u8>> {
        if !needs_arbiter(prepares.len()) {
            return None;
        }
        let part_key = arbiter_key(attempt);
        let route = self.router.locate(&part_key).await.ok()?;
        let taken = prepares.iter().any(|(other, _)| other.descriptor.id == route.descriptor.id);
        let troubled = self.router.has_changed_leader(&route);
        (!taken && !troubled).then_some(part_key)
    }

    /// Like [`Coordinator::send_to_register`] for an arbiter; first creates its register with `enlisting`.
    pub(super) async fn send_to_arbiter(
        &self,
        enlisting: &PrepareRequest,
        make: impl Fn(RecordKey) -> Request,
        story: Option<(RequestPhase, &StepRecorder)>,
    ) -> Option<RegisterAnswer> {
        let record = RecordKey { part_key: enlisting.part_key.clone(), attempt: enlisting.meta.attempt };
        let enlist = |_| Request::CanCommit(enlisting.clone());
        let first = story.map(|(_, recorder)| (RequestPhase::CanCommit, recorder));
        match self.send_to_register(&record, enlist, first).await? {
            RegisterAnswer::Register(_) => self.send_to_register(&record, make, story).await,
            RegisterAnswer::Forgotten => Some(RegisterAnswer::Forgotten),
        }
    }
}
