//! The deadlock detector. It runs on the leader of r2 and keeps its state only in memory.

use super::graph::{WaitEdge, find_victims};
use crate::Attempt;
use crate::lock::WaitTicket;
use crate::service::{RangeService, ServiceAnswer, kind};
use crate::timing::LOCK_WAIT_REPORT_TTL;
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_net::runtime::Instant;
use quorate_storage::mutation::planted;
use quorate_storage::{NodeId, ORACLE_RANGE, RangeId, Role, StoreHandle};
use std::collections::{BTreeMap, BTreeSet};

/// All waits for volatile locks in the ranges that a node leads.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct WaitReport {
    /// The node.
    pub node: NodeId,
    /// The node's lock waits.
    pub waits: Vec<WaitEdge>,
}

/// A lock request to refuse as the victim of a deadlock.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DeadlockVictim {
    /// The range.
    pub range: RangeId,
    /// The request.
    pub ticket: WaitTicket,
    /// The cycle, starting with the requester: each waited for the next, the last for the first.
    pub circle: Vec<Attempt>,
}

/// Finds deadlocks while this node leads r2.
#[derive(Debug)]
pub struct DeadlockDetector {
    store: StoreHandle,
    runtime: Runtime,
    /// Each node's last report, and its time. Locked while one report is processed.
    told: Mutex<BTreeMap<NodeId, (Instant, Vec<WaitEdge>)>>,
}

impl RangeService for DeadlockDetector {
    const RANGE: RangeId = ORACLE_RANGE;
    const KIND: u16 = kind::MSG_LOCK_WAIT_REPORT;
    type Request = WaitReport;
    type Reply = Vec<DeadlockVictim>;

    async fn serve(&self, report: &WaitReport) -> ServiceAnswer<Vec<DeadlockVictim>> {
        match self.store.view(ORACLE_RANGE).map(|view| view.role) {
            Some(Role::Leader) => ServiceAnswer::Done(self.process_report(report)),
            Some(Role::Candidate) => ServiceAnswer::NotReady,
            Some(Role::Follower(leader)) => ServiceAnswer::NotLeader(leader),
            None => ServiceAnswer::NotLeader(None),
        }
    }
}

impl DeadlockDetector {
    /// A detector without reports.
    pub(crate) fn new(store: StoreHandle, runtime: Runtime) -> DeadlockDetector {
        DeadlockDetector { store, runtime, told: Mutex::default() }
    }

    /// Processes a report. Returns the requests that the reporting node must refuse.
    fn process_report(&self, report: &WaitReport) -> Vec<DeadlockVictim> {
        let now = self.runtime.now();
        let mut told = self.told.lock();
        if planted("waits-of-others-unseen") {
            told.clear();
        }
        told.retain(|node, (at, _)| *node != report.node && now.saturating_duration_since(*at) < LOCK_WAIT_REPORT_TTL);
        if report.waits.is_empty() {
            return Vec::new();
        }
        told.insert(report.node, (now, report.waits.clone()));
        let all: Vec<WaitEdge> = told.values().flat_map(|(_, waits)| waits).copied().collect();
        drop(told);
        let mut refused = Vec::new();
        for circle in find_victims(&all) {
            let circle: Vec<Attempt> = circle.iter().map(|owner| owner.attempt).collect();
            tracing::info!(victim = %circle[0], others = circle.len() - 1, "transactions waited for each other");
            let own = report.waits.iter().filter(|wait| wait.waiter.attempt == circle[0]);
            let requests: BTreeSet<(RangeId, WaitTicket)> = own.map(|wait| (wait.range, wait.ticket)).collect();
            refused.extend(requests.into_iter().map(|(range, ticket)| DeadlockVictim {
                range,
                ticket,
                circle: circle.clone(),
            }));
        }
        refused
    }
}
