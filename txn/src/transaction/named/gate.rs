//! Gates: locks that many statements need and few transactions conflict with, such as those of tables.
//!
//! ```text
//!   pass    a note in the memory of the own node, unless the gate is marked there
//!   close   lock the gate's name ─► mark the gate on all nodes ─► wait until the transactions inside have ended
//!   marked  wait for the lock of the name ─► remove the mark ─► pass
//! ```
//! So opening a gate takes no message: a mark that has outlived its lock costs one statement one request. A node that
//! has just started has missed all marks, and treats every gate as marked until it has found that none is closed.
//!
//! A schema change closes a gate to READ COMMITTED alone: see `change`.
//!
//! Invariant: on a node that has answered, every transaction is either waited for or meets the mark.

use super::change::{SchemaChangeMark, SchemaChangeMarks, StatementPlan};
use super::hold::NamedLock;
use super::{LockScope, LockSharing, NamedLockRequest, key};
use crate::Attempt;
use crate::api::LockWait;
use crate::bulletin::BroadcastMessage;
use crate::detached::DetachedStage;
use crate::error::{Error, Result, RetryReason};
use crate::history::holds::PREPARED;
use crate::inspect::{OpenTransactionEntry, OpenTransactions};
use crate::lock::LockOwner;
use crate::transaction::Transaction;
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::Backoff;
use quorate_storage::{Feature, Span};
use smallvec::SmallVec;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// The name that every transaction locks in shared mode when it closes a gate.
pub(super) const ANY: &[u8] = b"G";
/// The pauses between two polls of the transactions inside a gate.
pub(super) const PAUSES: Backoff = Backoff::new(Duration::from_millis(1), Duration::from_millis(25));

/// Up to so many gates are looked for one by one among those that were passed.
const FEW_GATES: usize = 64;

/// One of the gates of an object. A transaction that passes it passes those of the lower levels too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Gate {
    pub object: u32,
    pub level: u8,
}

/// The gates that a transaction has passed.
pub(crate) type PassedGates = SmallVec<[Gate; 4]>;

impl Gate {
    pub(super) fn name(self) -> Vec<u8> {
        [&b"g"[..], &self.object.to_be_bytes(), &[self.level]].concat()
    }

    pub(super) fn is_among(self, passed: &[Gate]) -> bool {
        passed.iter().any(|passed| passed.object == self.object && passed.level >= self.level)
    }

    pub(super) fn and_lower(self) -> impl Iterator<Item = Gate> {
        (0..=self.level).map(move |level| Gate { level, ..self })
    }
}

/// The gates that are marked as closed on a node.
#[derive(Debug)]
pub(crate) struct ClosedGates {
    pub(super) open: Arc<OpenTransactions>,
    /// Held for moments, before the mutex of `open`.
    pub(super) marks: Mutex<GateMarks>,
}

#[derive(Debug, Default)]
pub(super) struct GateMarks {
    /// The marked gates, each with the serial number of its latest marking.
    marked: BTreeMap<Gate, u64>,
    markings: u64,
    /// The node has seen a moment without closed gates, so it has missed no mark.
    complete: bool,
    /// The gates that the node has marked as a precaution, until `complete`.
    suspected: BTreeSet<Gate>,
    pub changes: SchemaChangeMarks,
}

/// The reason why a transaction cannot pass.
enum Stop {
    /// A lock has marked the gate, with this number.
    Lock(Gate, u64),
    /// A schema change has marked the gate.
    Change(Gate, SchemaChangeMark),
}

/// The result of a wait for the transactions inside a gate.
pub(super) struct DrainOutcome {
    pub all_answered: bool,
    pub has_waited: bool,
}

impl GateMarks {
    fn mark(&mut self, gate: Gate) {
        self.markings += 1;
        self.marked.insert(gate, self.markings);
    }
}

impl ClosedGates {
    pub fn new(open: Arc<OpenTransactions>) -> ClosedGates {
        ClosedGates { open, marks: Mutex::default() }
    }

    /// Marks a gate, and returns the transactions inside.
    pub fn close(&self, gate: Gate) -> Vec<Attempt> {
        self.marks.lock().mark(gate);
        self.open.passed(|passed, _| gate.is_among(passed))
    }

    /// Lets a transaction pass all of `gates` or none. `own` are the gates whose names it has locked itself.
    fn enter(
        &self,
        marks: &GateMarks,
        listed: OpenTransactionEntry,
        gates: &[Gate],
        own: &[Gate],
        plan: Option<StatementPlan<'_>>,
    ) -> Option<Stop> {
        self.open.passes(listed, |passed| {
            if !marks.marked.is_empty() {
                let all = gates.iter().flat_map(|gate| gate.and_lower());
                let mut new = all.filter(|gate| !gate.is_among(passed) && !own.contains(gate));
                if let Some(mark) = new.find_map(|gate| Some(Stop::Lock(gate, *marks.marked.get(&gate)?))) {
                    return Some(mark);
                }
            }
            if let Some(plan) = plan
                && let Some((gate, change)) = marks.changes.first_in_the_way(plan, gates, passed)
            {
                return Some(Stop::Change(gate, change));
            }
            add_gates(passed, gates);
            None
        })
    }
}

/// A statement may have a gate for each of thousands of partitions, which must not be compared in pairs.
fn add_gates(passed: &mut PassedGates, gates: &[Gate]) {
    if gates.len() > FEW_GATES {
        let known = BTreeSet::from_iter(passed.iter().copied());
        let is_new = |gate: &&Gate| known.range(**gate..).next().is_none_or(|next| next.object != gate.object);
        return passed.extend(gates.iter().filter(is_new).copied());
    }
    for gate in gates {
        if !gate.is_among(passed) {
            passed.push(*gate);
        }
    }
}

impl Transaction {
    pub(super) fn gates(&self) -> &ClosedGates {
        &self.client.server().bulletin.gates
    }

    /// Passes the gates if that takes no request.
    pub fn passes_at_once(&self, gates: &[Gate]) -> bool {
        let marks = self.gates().marks.lock();
        (marks.complete || !self.client.version().has(Feature::NamedLocks))
            && self.gates().enter(&marks, self.listed, gates, &[], self.plan(self.catalog.id, &[])).is_none()
    }

    /// Passes the gates once they are open. Returns whether one was marked, in which case S may predate changes made
    /// while it was closed.
    ///
    /// # Errors
    /// [`Error::LockNotAvailable`] if `wait` says not to wait; [`Error::RestartStatement`] if a schema change has outdated the
    /// statement, which must have declared its dependencies; otherwise as [`Transaction::claim`].
    #[crate::boxed]
    pub async fn pass(&self, gates: &[Gate], wait: LockWait) -> Result<bool> {
        self.complete_marks(gates).await?;
        let (mut own, mut turn, mut was_marked) = (Vec::new(), None::<Arc<NamedLock>>, false);
        let (mut holds_in, mut changing) = (self.catalog.id, Vec::new());
        loop {
            let plan = self.plan(holds_in, &changing);
            let stopped = self.gates().enter(&self.gates().marks.lock(), self.listed, gates, &own, plan);
            if let Some(turn) = turn.take() {
                turn.release().await;
            }
            let (gate, marking) = match stopped {
                None => return Ok(was_marked),
                Some(Stop::Lock(gate, marking)) => (gate, marking),
                Some(Stop::Change(gate, _)) if self.ignores_change(gate) => {
                    changing.push(gate);
                    continue;
                }
                Some(Stop::Change(gate, change)) => {
                    (holds_in, turn) = self.await_change(gate, change, wait).await?;
                    continue;
                }
            };
            if self.keeper()?.barrier().is_some_and(|holds| holds.admits_owner(&gate.name())) {
                own.push(gate);
                continue;
            }
            self.keeper()?.needs_fresh_read();
            was_marked = true;
            if self.keeper()?.claims(&gate.name()) {
                self.lock_name(gate.name(), LockSharing::Exclusive, wait).await?;
                own.push(gate);
                continue;
            }
            turn = Some(self.await_turn(gate.name(), wait).await?);
            let mut marks = self.gates().marks.lock();
            if marks.marked.get(&gate) == Some(&marking) {
                marks.marked.remove(&gate);
            }
        }
    }

    /// The gates that the transaction has passed.
    pub fn passed_gates(&self) -> Vec<Gate> {
        self.gates().open.passes(self.listed, |passed| Some(passed.to_vec())).unwrap_or_default()
    }

    /// Waits until no other session holds a name.
    ///
    /// # Errors
    /// As [`Transaction::claim`].
    #[crate::boxed]
    pub async fn await_name(&self, name: Vec<u8>) -> Result<()> {
        if !self.keeper()?.claims(&name) {
            self.await_turn(name, LockWait::Wait).await?.release().await;
        }
        Ok(())
    }

    pub(super) async fn await_turn(&self, name: Vec<u8>, wait: LockWait) -> Result<Arc<NamedLock>> {
        let hold = NamedLock::new(&self.client, key(b'l', &name), self.read_id);
        let _waiting = self.link_with(self.keeper()?.clone(), LockOwner { attempt: hold.attempt, start: self.start });
        let granted = self.in_time(hold.lock(LockSharing::Exclusive, wait, self.start, self.read_id)).await?;
        if granted { Ok(hold) } else { Err(Error::LockNotAvailable { key: name }) }
    }

    /// Makes up for the marks that the node may have missed before it started.
    async fn complete_marks(&self, gates: &[Gate]) -> Result<()> {
        if self.gates().marks.lock().complete || !self.client.version().has(Feature::NamedLocks) {
            return Ok(());
        }
        let any = NamedLock::new(&self.client, key(b'l', ANY), self.read_id);
        let none_closed = any.lock(LockSharing::Exclusive, LockWait::NoWait, self.start, self.read_id).await?;
        any.release().await;
        let mut marks = self.gates().marks.lock();
        marks.complete |= none_closed;
        for gate in gates.iter().flat_map(|gate| gate.and_lower()) {
            if !marks.complete && marks.suspected.insert(gate) {
                marks.mark(gate);
            }
        }
        Ok(())
    }

    /// Locks a name until the transaction ends.
    ///
    /// # Errors
    /// As [`Transaction::pass`].
    pub async fn lock_name(&self, name: Vec<u8>, sharing: LockSharing, wait: LockWait) -> Result<()> {
        let claim = NamedLockRequest { name, sharing, scope: LockScope::Transaction };
        if self.claim(&claim, wait).await? { Ok(()) } else { Err(Error::LockNotAvailable { key: claim.name }) }
    }

    /// Closes a gate to other transactions until this one ends, and waits for those inside. Returns whether all nodes have
    /// answered; the transactions of a silent one are neither waited for nor kept out.
    ///
    /// # Errors
    /// As [`Transaction::pass`].
    #[crate::boxed]
    pub async fn close_gate(&self, gate: Gate, sharing: LockSharing, wait: LockWait) -> Result<bool> {
        self.lock_name(ANY.to_vec(), LockSharing::Shared, LockWait::Wait).await?;
        self.lock_name(gate.name(), sharing, wait).await?;
        Ok(self.in_time(self.drain(gate, BroadcastMessage::Close, wait)).await?.all_answered)
    }

    /// Lets the transaction close gates without waiting for the prepared transactions inside.
    pub fn ignore_prepared(&mut self) {
        self.named.ignores_prepared = true;
    }

    /// The prepared transactions inside a gate. They cannot fail any more, so schema changes wait for those of every level.
    async fn detached_inside(&self, gate: Gate) -> Result<Vec<Attempt>> {
        let records = self.client.all_detached(&Span::prefix(&PREPARED)).await?.into_iter().map(|(_, record)| record);
        let undecided = records.filter(|record| !matches!(record.stage, DetachedStage::Committing(_)));
        Ok(undecided.filter(|record| gate.is_among(&record.gates)).map(|record| record.attempt).collect())
    }

    /// Broadcasts a mark repeatedly until no other transaction is inside the gate.
    pub(super) async fn drain(
        &self,
        gate: Gate,
        post: fn(Gate) -> BroadcastMessage,
        wait: LockWait,
    ) -> Result<DrainOutcome> {
        let waiting = self.link_with(self.keeper()?.clone(), LockOwner { attempt: self.attempt, start: self.start });
        let (mut pauses, mut has_waited) = (PAUSES, false);
        loop {
            let (mut inside, all_answered) = self.client.post(&post(gate)).await;
            inside.retain(|other| *other != self.attempt);
            // A transaction writes its record before it leaves its node, so in this order none is missed.
            if inside.is_empty() && self.has_lock_rules() && !self.named.ignores_prepared {
                inside = self.detached_inside(gate).await?;
            }
            if inside.is_empty() {
                return Ok(DrainOutcome { all_answered, has_waited });
            }
            if wait != LockWait::Wait {
                return Err(Error::LockNotAvailable { key: gate.name() });
            }
            if let Some(circle) = waiting.waits_for(inside) {
                return Err(Error::Retry(RetryReason::Deadlock { circle }));
            }
            has_waited = true;
            pauses.wait(self.client.router().runtime()).await;
        }
    }
}
