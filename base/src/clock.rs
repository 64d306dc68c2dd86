//! The monotonic clock of a node, for code that reads the time but neither waits nor spawns.
//!
//! Every clock follows tokio's, which a simulation pauses and advances. That of a simulated process may also drift from it.
//! The `Runtime` of `quorate-net` hands out the clock of its node.

use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
pub use tokio::time::Instant;

/// The clock of a node. Clones show the same time, and the default is tokio's clock itself.
#[derive(Clone, Debug, Default)]
pub struct Clock(Option<DriftingClock>);

impl Clock {
    /// The current time.
    #[must_use]
    pub fn now(&self) -> Instant {
        self.0.as_ref().map_or_else(Instant::now, DriftingClock::now)
    }

    /// The time on tokio's clock that `duration` on this one takes.
    #[must_use]
    pub fn real_duration(&self, duration: Duration) -> Duration {
        match self.0.as_ref().map(|clock| clock.drift().rate) {
            None | Some(1.0) => duration,
            Some(rate) => duration.div_f64(rate),
        }
    }

    /// The time on tokio's clock at which this one shows `deadline`.
    #[must_use]
    pub fn real_deadline(&self, deadline: Instant) -> Instant {
        self.0.as_ref().map_or(deadline, |clock| clock.drift().real_time_at(deadline))
    }
}

impl From<DriftingClock> for Clock {
    fn from(clock: DriftingClock) -> Clock {
        Clock(Some(clock))
    }
}

/// A clock whose rate a simulation can change. Clones are handles on the same one.
#[derive(Clone, Debug)]
pub struct DriftingClock(Arc<Mutex<Drift>>);

impl DriftingClock {
    /// Starts a clock that agrees with tokio's.
    #[must_use]
    pub fn start() -> DriftingClock {
        let now = Instant::now();
        DriftingClock(Arc::new(Mutex::new(Drift { since: now, shown: now, rate: 1.0 })))
    }

    /// From now on the clock runs `rate` times as fast as tokio's.
    pub fn set_rate(&self, rate: f64) {
        let now = Instant::now();
        let mut drift = self.0.lock();
        *drift = Drift { since: now, shown: drift.shown_at(now), rate };
    }

    fn now(&self) -> Instant {
        self.drift().shown_at(Instant::now())
    }

    fn drift(&self) -> Drift {
        *self.0.lock()
    }
}

/// The clock showed `shown` when tokio's showed `since`, and has run at `rate` ever after.
#[derive(Clone, Copy, Debug)]
struct Drift {
    since: Instant,
    shown: Instant,
    rate: f64,
}

impl Drift {
    fn shown_at(self, real_time: Instant) -> Instant {
        self.shown + real_time.saturating_duration_since(self.since).mul_f64(self.rate)
    }

    fn real_time_at(self, shown: Instant) -> Instant {
        self.since + shown.saturating_duration_since(self.shown).div_f64(self.rate)
    }
}
