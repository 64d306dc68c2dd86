//! Admission control: a gateway delays new transactions while enough of its statements are running.
//!
//! ```text
//!   new transaction ─► is the gateway crowded? ── no ──────────────────────────────► runs
//!                        │ more transactions are open than it has slots               ▲
//!                        └─► is a slot free? ── no ─► queue, in order of arrival ─────┘ with a slot
//! ```
//! The limit is on running work, not on open transactions. Otherwise waiters for a lock could fill every slot while the transaction
//! that would release it stood in the queue. So an admitted transaction never waits here again: its statements take slots without
//! asking, beyond the limit if need be, and give them up while they wait for something that more load does not slow down.
//!
//! | file | job |
//! |---|---|
//! | `slots.rs` | the slots and the queue, as plain data |
//! | `ticket.rs` | one transaction: its wait for a slot, and when it has one |
//! | `wait.rs` | the kinds of waits |
//! | `timeout.rs` | how long a statement keeps its slot in each |
//!
//! Invariant: every slot expires, so the queue moves whatever the admitted transactions wait for.
//! Invariant: a gateway that is not crowded takes no lock and reads no clock here.

mod slots;
mod ticket;
mod timeout;
mod wait;

pub use slots::AdmissionTotals;
pub use ticket::AdmissionTicket;
pub use wait::{WaitReason, with_wait_reason};

use parking_lot::Mutex;
use quorate_net::Runtime;
use slots::AdmissionSlots;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// The default number of slots for each processor. A statement computes for a small part of a round trip, so it takes this many to
/// keep a processor busy on a local network.
pub const SLOTS_PER_PROCESSOR: usize = 16;

/// How often expired slots are passed on while transactions wait.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_millis(2);

/// The admission control of one gateway.
#[derive(Debug)]
pub struct AdmissionControl {
    runtime: Runtime,
    limit: AtomicUsize,
    /// The number of tickets.
    open: AtomicUsize,
    /// Held for one change; no other lock is taken inside.
    slots: Mutex<AdmissionSlots>,
}

impl AdmissionControl {
    /// Admits everything until it is given a limit.
    pub(crate) fn new(runtime: Runtime) -> AdmissionControl {
        AdmissionControl {
            runtime,
            limit: AtomicUsize::new(usize::MAX),
            open: AtomicUsize::new(0),
            slots: Mutex::default(),
        }
    }

    /// Sets the number of slots; `None` admits every transaction at once.
    pub fn set_limit(&self, limit: Option<NonZero<usize>>) {
        self.limit.store(limit.map_or(usize::MAX, NonZero::get), Ordering::Relaxed);
    }

    fn limit(&self) -> usize {
        self.limit.load(Ordering::Relaxed)
    }

    /// Whether there may be more running statements than slots.
    #[inline]
    pub fn may_be_saturated(&self) -> bool {
        self.open.load(Ordering::Relaxed) > self.limit.load(Ordering::Relaxed)
    }

    /// The sessions whose transactions stand in the queue, from its head on.
    pub fn delayed_sessions(&self) -> Vec<i32> {
        self.slots.lock().queued_sessions()
    }

    /// The counters since the start of the node.
    pub fn totals(&self) -> AdmissionTotals {
        self.slots.lock().totals
    }

    /// Passes expired slots on, until the queue is empty.
    async fn check_expiry(self: Arc<Self>) {
        loop {
            self.runtime.sleep(EXPIRY_CHECK_INTERVAL).await;
            let mut slots = self.slots.lock();
            slots.expire(self.limit(), self.runtime.now());
            slots.is_checked = slots.has_queue();
            if !slots.is_checked {
                return;
            }
        }
    }
}
