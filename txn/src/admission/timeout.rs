//! How long a statement keeps its slot while it waits.
//!
//! A wait that lasts much longer than usual has another cause than load, such as a lock or a dead node. What is usual depends on the
//! machines and on the statements, so it is measured. With fixed times, every slot of a slow cluster would expire, and none of its
//! transactions would be delayed.

use super::WaitReason;
use std::time::Duration;

/// The least times for which a slot is kept in a wait for work, and in a request for a lock.
const MIN_SLOT_HOLD_IN_WORK_WAIT: Duration = Duration::from_millis(50);
const MIN_SLOT_HOLD_IN_LOCK_WAIT: Duration = Duration::from_millis(5);
/// The longest time in any wait.
const MAX_SLOT_HOLD_IN_WAIT: Duration = Duration::from_millis(250);
/// The bounds of the time in which a transaction takes slots.
const TXN_SLOT_PERIOD_BOUNDS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(5));
/// The number of waits that the average roughly covers.
const WAIT_AVERAGE_SAMPLES: u32 = 32;

#[derive(Debug, Default)]
pub(super) struct AdmissionTimeout {
    /// The moving average of the waits for work.
    usual: Duration,
}

impl AdmissionTimeout {
    /// Notes a wait for work that has ended.
    pub fn record_wait(&mut self, wait: Duration) {
        self.usual = ((WAIT_AVERAGE_SAMPLES - 1) * self.usual + wait.min(MAX_SLOT_HOLD_IN_WAIT)) / WAIT_AVERAGE_SAMPLES;
    }

    pub fn slot_hold_time(&self, wait: WaitReason) -> Duration {
        match wait {
            WaitReason::Work => (4 * self.usual).clamp(MIN_SLOT_HOLD_IN_WORK_WAIT, MAX_SLOT_HOLD_IN_WAIT),
            WaitReason::Lock => (2 * self.usual).clamp(MIN_SLOT_HOLD_IN_LOCK_WAIT, MAX_SLOT_HOLD_IN_WAIT),
            WaitReason::Idle => Duration::ZERO,
        }
    }

    /// The time in which a transaction takes slots. Without a limit, a few that never end could keep all new ones out.
    pub fn transaction_slot_period(&self) -> Duration {
        (50 * self.usual).clamp(TXN_SLOT_PERIOD_BOUNDS.0, TXN_SLOT_PERIOD_BOUNDS.1)
    }
}
