//! How long a statement keeps its slot while it waits.
//!
//! A wait that lasts much longer than usual has another cause than load, such as a lock or a dead node. What is usual depends on the
//! machines and on the statements, so it is measured. With fixed times, every slot of a slow cluster would expire, and none of its
//! transactions would be delayed.

use super::Wait;
use std::time::Duration;

/// The least times for which a slot is kept in a wait for work, and in a request for a lock.
const LEAST_FOR_WORK: Duration = Duration::from_millis(50);
const LEAST_FOR_LOCK: Duration = Duration::from_millis(5);
/// The longest time in any wait.
const LONGEST: Duration = Duration::from_millis(250);
/// The bounds of the time in which a transaction takes slots.
const FOR_TRANSACTION: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(5));
/// The number of waits that the average roughly covers.
const WINDOW: u32 = 32;

#[derive(Debug, Default)]
pub(super) struct Patience {
    /// The moving average of the waits for work.
    usual: Duration,
}

impl Patience {
    /// Notes a wait for work that has ended.
    pub fn note(&mut self, wait: Duration) {
        self.usual = ((WINDOW - 1) * self.usual + wait.min(LONGEST)) / WINDOW;
    }

    pub fn in_wait(&self, wait: Wait) -> Duration {
        match wait {
            Wait::Work => (4 * self.usual).clamp(LEAST_FOR_WORK, LONGEST),
            Wait::Lock => (2 * self.usual).clamp(LEAST_FOR_LOCK, LONGEST),
            Wait::Idle => Duration::ZERO,
        }
    }

    /// The time in which a transaction takes slots. Without a limit, a few that never end could keep all new ones out.
    pub fn with_transaction(&self) -> Duration {
        (50 * self.usual).clamp(FOR_TRANSACTION.0, FOR_TRANSACTION.1)
    }
}
