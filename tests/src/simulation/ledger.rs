//! The processors of the simulated nodes. Virtual time passes only while tasks wait, so work is free unless it is charged here.
//!
//! ```text
//!   statement, message        charged as they happen ─┐                      ┌─► deliveries and statements wait for it
//!                                                     ├─► the node's backlog ┤
//!   request, entry, fsync     read from counters ─────┘                      └─► the busy time, by which it splits for load
//! ```
//! Each node has one processor. A busy node takes its messages late and several at a time, so it batches as a real one does.
//!
//! The prices are a least-squares fit to nine real nodes of an optimized build on two shared cores, without pauses and less their idle
//! cost: each node's CPU time against its metrics, under reads, updates and new orders in seven layouts. A request from another node
//! always brings two messages, so its price was fixed at that of a read in a profile. An fsync stands for a whole turn of the Raft
//! loop and the applier.
//!
//! | the ledger over the real CPU time | reads | updates | new orders, plain | partitioned |
//! |---|---|---|---|---|
//! | of all nodes | 0.85 to 1.05 | 0.75 to 1.0 | 0.9 | 0.93 to 0.99 |
//! | of the busiest node | 0.94 to 1.42 | 1.03 to 1.07 | 1.0 | 1.25 to 1.52 |
//!
//! A single node is off by 14 % in the median. A node that serves many others is charged too much, since real messages share datagrams.
//! Nodes that share cores lose their caches: a node alone answers a read in a third of a statement's price. So compare capacities
//! with each other, not with a machine's.
//!
//! Invariant: a node without an account waits for nothing, so the ledger changes no other run.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The resolution of virtual time. A shorter backlog is done within the present tick.
const TICK: Duration = Duration::from_millis(1);

/// A unit of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WorkUnit {
    /// A statement, at its gateway.
    Statement,
    /// A request that a leader evaluates.
    Request,
    /// A message, call or answer, at its sender and again at its receiver.
    Message,
    /// A Raft entry, on each replica.
    Entry,
    Fsync,
}

impl WorkUnit {
    pub(super) const ALL: [WorkUnit; 5] =
        [WorkUnit::Statement, WorkUnit::Request, WorkUnit::Message, WorkUnit::Entry, WorkUnit::Fsync];

    /// The CPU time of a unit; see the head of this file.
    fn price(self) -> Duration {
        Duration::from_micros(match self {
            WorkUnit::Statement => 130,
            WorkUnit::Request => 10,
            WorkUnit::Message => 10,
            WorkUnit::Entry => 20,
            WorkUnit::Fsync => 500,
        })
    }
}

/// Reads the totals of the units that a node or its disk counts.
pub(super) type UnitCounters = Box<dyn Fn() -> [(WorkUnit, u64); 3] + Send>;

/// The units that a node was charged, in the order of `WorkUnit::ALL`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChargedUnits(pub [u64; 5]);

impl ChargedUnits {
    /// The CPU time of this work on a real node.
    #[must_use]
    pub fn cost(&self) -> Duration {
        WorkUnit::ALL.iter().zip(self.0).map(|(unit, count)| unit.price().mul_f64(count as f64)).sum()
    }
}

struct Account {
    bill: ChargedUnits,
    /// How many times slower the processor is than a real one.
    slowdown: u32,
    /// The moment at which the processor has done all that was charged.
    idle_at: Instant,
    counters: UnitCounters,
    /// The last reading of the counters.
    read: [(WorkUnit, u64); 3],
}

impl Account {
    fn charge(&mut self, unit: WorkUnit, count: u64) {
        self.bill.0[unit as usize] += count;
        self.idle_at = self.idle_at.max(Instant::now()) + (unit.price() * self.slowdown).mul_f64(count as f64);
    }

    fn read_counters(&mut self) {
        let now = (self.counters)();
        for ((unit, total), (_, before)) in now.into_iter().zip(std::mem::replace(&mut self.read, now)) {
            self.charge(unit, total - before);
        }
    }
}

/// The accounts of the nodes. Clones are handles on the same ones.
#[derive(Clone, Default)]
pub(super) struct WorkLedger(Arc<Mutex<BTreeMap<u64, Account>>>);

impl WorkLedger {
    /// Charges a node from now on. A processor that is `slowdown` times slower than a real one is busy with that much less work,
    /// which makes the simulation that much cheaper.
    pub(super) fn open(&self, node: u64, slowdown: u32, counters: UnitCounters) {
        let account =
            Account { bill: ChargedUnits::default(), slowdown, idle_at: Instant::now(), read: counters(), counters };
        self.0.lock().insert(node, account);
    }

    /// Ends the charges of a node, and returns their sum.
    pub(super) fn close(&self, node: u64) -> ChargedUnits {
        let Some(mut account) = self.0.lock().remove(&node) else { return ChargedUnits::default() };
        account.read_counters();
        account.bill
    }

    /// Charges a node for one unit. Returns the moment at which it is done, if that is after the present tick.
    pub(super) fn charge(&self, node: u64, unit: WorkUnit) -> Option<Instant> {
        let mut accounts = self.0.lock();
        let account = accounts.get_mut(&node)?;
        account.read_counters();
        account.charge(unit, 1);
        account.idle_at.checked_sub(TICK).filter(|done| *done >= Instant::now())
    }

    /// Charges a node for one unit, and waits until its processor has got to it.
    pub(super) async fn work(&self, node: u64, unit: WorkUnit) {
        if let Some(done) = self.charge(node, unit) {
            sleep_until(done).await;
        }
    }

    /// The time for which the processor of a node has been busy, without its backlog; `None` if the node has no account.
    pub(super) fn busy_time(&self, node: u64) -> Option<Duration> {
        let mut accounts = self.0.lock();
        let account = accounts.get_mut(&node)?;
        account.read_counters();
        let backlog = account.idle_at.saturating_duration_since(Instant::now());
        Some((account.bill.cost() * account.slowdown).saturating_sub(backlog))
    }
}
