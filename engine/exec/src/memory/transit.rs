//! Memory for data in transit: long messages, the input of COPY, and output that a client has not read yet.
//!
//! These charges count against the node's limit from their first byte, since a free MiB for each connection would add
//! up to several times the limit. Input can wait in its socket, so it is admitted only while it leaves room for the
//! statements that it starts. Its *weight* estimates their memory, and counts for this decision alone.
//!
//! ```text
//!   its weight is at most 1/8 of the unclaimed memory      admitted at once
//!   otherwise it queues, and when it is the first:
//!     the input of others weighs less than its share       admitted, if it fits
//!     after `TURN_TIMEOUT`                                 admitted if it fits; else it queues again
//! ```
//! The memory may belong to statements that wait for a lock. So sessions that may hold locks have a queue of their own,
//! with twice the share, and fail after one turn. The others fail after `WAIT_TIMEOUT`.
//!
//! Output exists before it is charged, so it may overdraw the limit, which then holds back all other large work. A
//! statement fails only if its rows would take the data in transit beyond `MAX_OVERDRAFT_FACTOR` times the limit.
//!
//! Invariant: input waits for all of its bytes at once, so two half-read messages never wait for each other.

use super::{ACCOUNTING_UNIT_BYTES, QueryMemory, SessionMemory};
use quorate_net::Runtime;
use quorate_types::budget::MAX_VALUE_BYTES;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::Mutex;

/// The first waiter of a queue looks at the account this often, so that releasing memory has to wake no task.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// How long the first waiter keeps the others waiting.
const TURN_TIMEOUT: Duration = Duration::from_secs(1);
/// A wait must end, because idle sessions may keep their memory for ever.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// Input is light if the unclaimed memory is this many times its weight.
const MIN_ROOM_FACTOR: usize = 8;
/// The text of a `bytea` takes twice the memory of its value.
const MAX_OVERDRAFT_FACTOR: usize = 2;

/// The data in transit of a session, or of all sessions of a node.
#[derive(Debug, Default)]
pub(super) struct TransitTotals {
    bytes: AtomicUsize,
    weight: AtomicUsize,
}

impl TransitTotals {
    pub(super) fn bytes(&self) -> usize {
        self.bytes.load(Relaxed)
    }

    fn weight(&self) -> usize {
        self.weight.load(Relaxed)
    }
}

/// The sessions that wait for memory. The first of a queue holds its mutex, which is fair, for one turn and inside no
/// other lock.
#[derive(Debug, Default)]
pub(super) struct TransitQueues {
    without_locks: Mutex<()>,
    with_locks: Mutex<()>,
}

/// The memory that some input needs.
#[derive(Clone, Copy, Debug, Default)]
pub struct TransitSize {
    /// The bytes to charge.
    pub bytes: usize,
    /// An estimate of the bytes that its statement will take in all.
    pub weight: usize,
}

impl QueryMemory {
    /// The bytes that are left beside the statements and so many bytes in transit.
    fn free_bytes(&self, in_transit: usize) -> usize {
        let steps = self.limit.load(Relaxed).saturating_sub(self.used.load(Relaxed));
        steps.saturating_mul(ACCOUNTING_UNIT_BYTES).saturating_sub(in_transit)
    }

    /// The limit, in bytes.
    pub fn limit_bytes(&self) -> usize {
        self.limit.load(Relaxed).saturating_mul(ACCOUNTING_UNIT_BYTES)
    }

    /// Whether a session waits for memory, or only the last quarter is left.
    pub fn is_short(&self) -> bool {
        self.queues.without_locks.try_lock().is_err()
            || self.queues.with_locks.try_lock().is_err()
            || self.free_bytes(self.transit.bytes()) < self.operator_budget()
    }
}

impl SessionMemory {
    /// An empty charge for data in transit; `purpose` completes "out of memory for ...".
    pub fn reserve_transit(self: &Arc<Self>, purpose: &'static str) -> TransitCharge {
        TransitCharge { session: self.clone(), purpose, size: TransitSize::default() }
    }

    /// Charges output that exists already, even beyond the limit.
    pub fn charge_output(self: &Arc<Self>, bytes: usize) -> TransitCharge {
        let mut charge = self.reserve_transit("unsent rows");
        charge.set(TransitSize { bytes, weight: 0 });
        charge
    }

    /// Checks that a statement may produce so many bytes of output. One that has committed must not fail for the output
    /// of others.
    pub fn check_output(&self, bytes: usize, has_committed: bool) -> Result<()> {
        if bytes > MAX_VALUE_BYTES {
            let error = Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "a row of the result is too large");
            return Err(error.with_detail("A row may take at most 1 GiB."));
        }
        let others = if has_committed { 0 } else { self.node.transit.bytes() };
        if bytes + others <= self.node.limit_bytes().saturating_mul(MAX_OVERDRAFT_FACTOR) {
            return Ok(());
        }
        Err(self.transit_error("unsent rows", bytes))
    }

    /// The bytes that count against the node's limit for this session.
    fn counted_bytes(&self) -> usize {
        self.bytes.load(Relaxed) / ACCOUNTING_UNIT_BYTES * ACCOUNTING_UNIT_BYTES + self.transit.bytes()
    }

    fn transit_error(&self, purpose: &str, more_bytes: usize) -> Error {
        let own = self.counted_bytes();
        let others = (self.node.used() as usize).saturating_sub(own) / ACCOUNTING_UNIT_BYTES;
        self.node
            .out_of_memory_error(purpose, (own + more_bytes).div_ceil(ACCOUNTING_UNIT_BYTES), others)
            .with_hint("Send or read less data at a time, or start the node with a larger --query-memory.")
    }
}

/// Memory for data in transit, until it is dropped.
#[derive(Debug)]
pub struct TransitCharge {
    session: Arc<SessionMemory>,
    purpose: &'static str,
    size: TransitSize,
}

impl TransitCharge {
    /// The bytes that it holds.
    pub fn bytes(&self) -> usize {
        self.size.bytes
    }

    /// Releases all of it.
    pub fn clear(&mut self) {
        self.set(TransitSize::default());
    }

    /// Grows to `bytes` without waiting, unless it has as many. If that fails with 53200, it changes nothing.
    pub fn grow_to(&mut self, bytes: usize) -> Result<()> {
        if bytes <= self.size.bytes || self.try_set(TransitSize { bytes, weight: self.size.weight.max(bytes) }) {
            return Ok(());
        }
        Err(self.session.transit_error(self.purpose, bytes - self.size.bytes))
    }

    /// Like `grow_to`, for a holder that can do without: it gets nothing while the input of others fills their share.
    pub fn try_grow_to(&mut self, bytes: usize) -> bool {
        bytes <= self.size.bytes
            || self.weight_of_others() < self.session.node.operator_budget()
                && self.try_set(TransitSize { bytes, weight: bytes })
    }

    /// Waits until an empty charge is admitted with this size. Fails with 53200, at once if it can never fit.
    pub async fn wait_for(&mut self, size: TransitSize, may_hold_locks: bool, runtime: &Runtime) -> Result<()> {
        let node = self.session.node.clone();
        if self.session.counted_bytes() + size.bytes > node.limit_bytes() {
            return Err(self.session.transit_error(self.purpose, size.bytes));
        }
        if self.is_light(size) && self.try_set(size) {
            return Ok(());
        }
        let queue = if may_hold_locks { &node.queues.with_locks } else { &node.queues.without_locks };
        let share = node.operator_budget() * if may_hold_locks { 2 } else { 1 };
        let deadline = runtime.now() + WAIT_TIMEOUT;
        loop {
            let _first = queue.lock().await;
            if self.take_turn(size, share, runtime).await {
                return Ok(());
            }
            if may_hold_locks || runtime.now() >= deadline {
                return Err(self.session.transit_error(self.purpose, size.bytes));
            }
        }
    }

    /// Waits as the first of a queue. Returns whether the charge was admitted.
    async fn take_turn(&mut self, size: TransitSize, share: usize, runtime: &Runtime) -> bool {
        let end = runtime.now() + TURN_TIMEOUT;
        while runtime.now() < end {
            if (self.weight_of_others() < share || self.is_light(size)) && self.try_set(size) {
                return true;
            }
            runtime.sleep(POLL_INTERVAL).await;
        }
        self.try_set(size)
    }

    fn is_light(&self, size: TransitSize) -> bool {
        let node = &self.session.node;
        size.weight <= node.free_bytes(node.transit.weight().max(node.transit.bytes())) / MIN_ROOM_FACTOR
    }

    fn weight_of_others(&self) -> usize {
        self.session.node.transit.weight().saturating_sub(self.session.transit.weight())
    }

    /// Takes a larger size, if that fits.
    fn try_set(&mut self, size: TransitSize) -> bool {
        let node = &self.session.node;
        let more = size.bytes.saturating_sub(self.size.bytes);
        let add = |in_transit: usize| (more <= node.free_bytes(in_transit)).then(|| in_transit + more);
        if node.transit.bytes.fetch_update(Relaxed, Relaxed, add).is_err() {
            return false;
        }
        self.session.transit.bytes.fetch_add(more, Relaxed);
        self.size.bytes += more;
        self.set(size);
        true
    }

    fn set(&mut self, size: TransitSize) {
        for totals in [&self.session.transit, &self.session.node.transit] {
            adjust(&totals.bytes, self.size.bytes, size.bytes);
            adjust(&totals.weight, self.size.weight, size.weight);
        }
        self.size = size;
    }
}

impl Drop for TransitCharge {
    fn drop(&mut self) {
        self.clear();
    }
}

/// Replaces one term of a sum. All threads share the sum, so it is written only if it changes.
fn adjust(sum: &AtomicUsize, old: usize, new: usize) {
    if new != old {
        sum.fetch_add(new.wrapping_sub(old), Relaxed);
    }
}
