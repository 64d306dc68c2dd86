//! The waits that only a gateway knows of, as edges for the deadlock detector.
//!
//! A session waits as one attempt but holds locks as several, so each of the others counts as waiting for that one. A
//! transaction that closes a gate waits for those inside, which no range knows; if the detector picks it as a victim,
//! the refusal comes back here.

use super::SessionLocks;
use crate::deadlock::{DeadlockVictim, WaitEdge};
use crate::inspect::LockContentionReport;
use crate::lock::{LockOwner, WaitTicket};
use crate::transaction::Transaction;
use crate::{Attempt, TxnAge};
use parking_lot::Mutex;
use quorate_storage::RangeId;
use std::collections::BTreeMap;
use tokio::sync::Notify;

/// The range id under which these waits are reported; no range has it.
const GATEWAY_WAITS_RANGE_ID: RangeId = RangeId(0);

/// The sessions of a node that hold named locks and wait.
#[derive(Debug, Default)]
pub(crate) struct WaitingLockHolders {
    /// The last ticket, and the waits by ticket. Held for moments, before the mutex of a keeper.
    all: Mutex<(u64, BTreeMap<u64, SessionWait>)>,
    begins: Notify,
}

#[derive(Debug)]
struct SessionWait {
    waiter: LockOwner,
    transaction: Attempt,
    keeper: SessionLocks,
    /// The transactions inside a gate.
    inside: Vec<Attempt>,
    refused: Option<Vec<Attempt>>,
}

/// A wait in progress; dropping this ends it.
pub(in crate::transaction) struct WaitGuard<'a> {
    links: &'a WaitingLockHolders,
    ticket: u64,
}

impl WaitingLockHolders {
    /// Returns when a wait has begun since the last call.
    pub async fn await_new_wait(&self) {
        self.begins.notified().await;
    }

    pub fn wait_edges(&self) -> Vec<WaitEdge> {
        let mut waits = Vec::new();
        for (ticket, link) in &self.all.lock().1 {
            let wait = |waiter, holder| WaitEdge {
                range: GATEWAY_WAITS_RANGE_ID,
                ticket: WaitTicket(*ticket),
                waiter,
                holder,
            };
            waits.extend(link.inside.iter().map(|holder| wait(link.waiter, *holder)));
            let others = link.keeper.attempts().into_iter().chain([link.transaction]);
            // The holding attempts have no request to refuse, so they count as the oldest, which is never the victim.
            let oldest = |attempt| LockOwner { attempt, start: TxnAge::default() };
            let others = others.filter(|other| *other != link.waiter.attempt);
            waits.extend(others.map(|other| wait(oldest(other), link.waiter.attempt)));
        }
        waits
    }

    /// Adds the waits at gates, and gives each waiting attempt the session of its transaction.
    pub fn add_waits(&self, all: &mut LockContentionReport) {
        for link in self.all.lock().1.values() {
            all.waits.extend(link.inside.iter().map(|holder| (link.waiter.attempt, *holder)));
            let session = all.sessions.iter().find(|(attempt, _)| *attempt == link.transaction).map(|known| known.1);
            all.sessions.extend(session.map(|session| (link.waiter.attempt, session)));
        }
    }

    pub fn refuse_deadlock_victims(&self, refusals: &[DeadlockVictim]) {
        let mut all = self.all.lock();
        for refusal in refusals.iter().filter(|refusal| refusal.range == GATEWAY_WAITS_RANGE_ID) {
            if let Some(link) = all.1.get_mut(&refusal.ticket.0) {
                link.refused = Some(refusal.circle.clone());
            }
        }
    }
}

impl WaitGuard<'_> {
    /// Notes the transactions that are waited for now. Returns the deadlock that this wait is the victim of, if there is one.
    pub fn update_blockers(&self, inside: Vec<Attempt>) -> Option<Vec<Attempt>> {
        let mut all = self.links.all.lock();
        let link = all.1.get_mut(&self.ticket)?;
        link.inside = inside;
        link.refused.take()
    }
}

impl Drop for WaitGuard<'_> {
    fn drop(&mut self) {
        self.links.all.lock().1.remove(&self.ticket);
    }
}

impl Transaction {
    /// Announces that its session may wait as `waiter`; `None` if the session holds no named lock.
    pub(in crate::transaction) fn register_session_wait(&self, waiter: LockOwner) -> Option<WaitGuard<'_>> {
        let keeper = self.named.keeper.as_ref().filter(|keeper| keeper.holds_any())?.clone();
        Some(self.register_wait_for_session(keeper, waiter))
    }

    pub(super) fn register_wait_for_session(&self, keeper: SessionLocks, waiter: LockOwner) -> WaitGuard<'_> {
        let links = &self.client.shared.links;
        let mut all = links.all.lock();
        all.0 += 1;
        let ticket = all.0;
        all.1.insert(
            ticket,
            SessionWait { waiter, transaction: self.attempt, keeper, inside: Vec::new(), refused: None },
        );
        links.begins.notify_one();
        WaitGuard { links, ticket }
    }
}
