//! A global observer, which sees every batch before it is written and every message before it leaves.
//!
//! ```text
//!   batch   ─► registers     one attempt has one outcome, decided by a quorum, for ever          (finality, agreement)
//!           ─► replicas      a batch carries the position that covers it; commits lie above the
//!                            floor; for each key one range, the newest                           (atomicity, coverage)
//!           ─► collected     only garbage is deleted                                             (retention)
//!   message ─► messages      acknowledged is durable; raft-committed is durable on a quorum;
//!                            removed replicas are silent; no ID is given out twice               (durability)
//! ```
//! The final state would reveal most of these violations too, but not their time and cause, and not those that happen
//! to do no harm. Read timestamps need no observer: the witness compares every read with the final state.

mod collected;
mod messages;
mod registers;
mod replicas;

use self::collected::CollectedWrites;
use self::registers::ObservedRegisters;
use self::replicas::ObservedReplicas;
use super::ClusterState;
use super::trace::Trace;
pub use messages::MessageObserver;
use parking_lot::Mutex;
use quorate_storage::Op;
use quorate_storage::engine::MemoryEngine;

/// Maximum number of findings of one part.
const MAX_FINDINGS: usize = 20;

/// Observes the writes to the engines of a world.
#[derive(Debug)]
pub struct ClusterObserver {
    trace: Trace,
    registers: Mutex<ObservedRegisters>,
    replicas: Mutex<ObservedReplicas>,
    collected: Mutex<CollectedWrites>,
}

impl ClusterObserver {
    /// An observer that has seen nothing yet, and tells the story of every register.
    #[must_use]
    pub fn new(trace: Trace) -> ClusterObserver {
        ClusterObserver { trace, registers: Mutex::default(), replicas: Mutex::default(), collected: Mutex::default() }
    }

    /// Node `node` is about to write a batch.
    pub fn writes(&self, node: u64, ops: &[Op]) {
        for change in self.registers.lock().writes(ops) {
            self.trace.note(|| format!("n{node}        register {change}"));
        }
        let mut replicas = self.replicas.lock();
        // A discard comes ahead of its applied position, and is repeated after a crash.
        if !self.collected.lock().is_discard(node, ops, &replicas) {
            replicas.writes(node, ops);
        }
        self.collected.lock().writes(node, ops, &replicas, &self.registers.lock());
    }

    /// How many ranges were absorbed.
    #[must_use]
    pub fn merges(&self) -> usize {
        self.replicas.lock().absorbed.len()
    }

    /// Adds the collected versions and decisions to the final state.
    pub fn complete(&self, state: &mut ClusterState) {
        self.collected.lock().complete(state);
    }

    /// Node `node` has crashed and lost its engine's unpersisted writes; `engine` is the remainder.
    pub fn crashed(&self, node: u64, engine: &MemoryEngine) {
        self.replicas.lock().crashed(node, engine);
    }

    /// Describes each violation of the rules above.
    #[must_use]
    pub fn take(&self) -> Vec<String> {
        let mut findings = self.registers.lock().take();
        findings.extend(self.replicas.lock().take());
        findings.extend(self.collected.lock().take());
        findings
    }
}
