//! How long a statement keeps its slot while it waits.
//!
//! A wait that lasts much longer than usual has another cause than load, such as a lock or a dead node. What is usual depends on the
//! machines and on the statements, so it is measured. With fixed times, every slot of a slow cluster would expire, and none of its
//! transactions would be delayed.

use super::WaitReason;
use std::time::Duration;

/// The least times for which a slot is kept in a wait for work, and in a request for a lock.
const MIN_FOR_WORK: Duration = Duration::from_millis(50);
const MIN_FOR_LOCK: Duration = Duration::from_millis(5);
/// The longest time in any wait.
const MAX_WAIT: Duration = Duration::from_millis(250);
/// The bounds of the time in which a transaction takes slots.
const FOR_TRANSACTION: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(5));
/// The number of waits that the average roughly covers.
const AVERAGE_WINDOW: u32 = 32;

#[derive(Debug, Default)]
pub(super) struct AdmissionTimeout {
    /// The moving average of the waits for work.
    usual: Duration,
}

impl AdmissionTimeout {
    /// Notes a wait for work that has ended.
    pub fn note(&mut self, wait: Duration) {
        self.usual = ((AVERAGE_WINDOW - 1) * self.usual + wait.min(MAX_WAIT)) / AVERAGE_WINDOW;
    }

    pub fn in_wait(&self, wait: WaitReason) -> Duration {
        match wait {
            WaitReason::Work => (4 * self.usual).clamp(MIN_FOR_WORK, MAX_WAIT),
            WaitReason::Lock => (2 * self.usual).clamp(MIN_FOR_LOCK, MAX_WAIT),
            WaitReason::Idle => Duration::ZERO,
        }
    }

    /// The time in which a transaction takes slots. Without a limit, a few that never end could keep all new ones out.
    pub fn with_transaction(&self) -> Duration {
        (50 * self.usual).clamp(FOR_TRANSACTION.0, FOR_TRANSACTION.1)
    }
}
