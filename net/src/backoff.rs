//! Pauses between retries: a step that doubles up to a limit, and jitter so that competing retries drift apart.

use crate::Runtime;
use std::time::Duration;

/// Exponential back-off. A constant describes a policy; each retry loop advances its own copy.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    step: Duration,
    limit: Duration,
}

impl Backoff {
    /// Steps of `first`, twice that, and so on up to `limit`.
    pub const fn new(first: Duration, limit: Duration) -> Backoff {
        Backoff { step: first, limit }
    }

    /// The current step, without jitter.
    pub fn current_step(self) -> Duration {
        self.step
    }

    /// The state after that many more failures.
    #[must_use]
    pub fn after_failures(self, failures: u32) -> Backoff {
        Backoff { step: self.step.saturating_mul(2u32.saturating_pow(failures)).min(self.limit), ..self }
    }

    /// A pause between zero and the step. Spreads conflicting transactions as widely as possible.
    pub fn full_jitter(self, random: u64) -> Duration {
        Duration::from_micros(random % self.micros().saturating_add(1))
    }

    /// A pause between half of the step and the step. For retries that cannot succeed at once.
    pub fn half_jitter(self, random: u64) -> Duration {
        let half = (self.micros() / 2).max(1);
        Duration::from_micros(half + random % half)
    }

    /// Sleeps for [`Backoff::half_jitter`], then doubles the step.
    pub async fn wait(&mut self, runtime: &Runtime) {
        runtime.sleep(self.half_jitter(runtime.random_u64())).await;
        *self = self.after_failures(1);
    }

    fn micros(self) -> u64 {
        u64::try_from(self.step.as_micros()).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKOFF: Backoff = Backoff::new(Duration::from_millis(1), Duration::from_millis(100));

    #[test]
    fn steps_double_up_to_the_limit() {
        let steps = [0, 1, 6, 7, u32::MAX].map(|failures| BACKOFF.after_failures(failures).current_step().as_millis());
        assert_eq!(steps, [1, 2, 64, 100, 100]);
    }

    #[test]
    fn jitter_stays_within_the_step() {
        assert_eq!([0, 1000, 1001].map(|random| BACKOFF.full_jitter(random).as_micros()), [0, 1000, 0]);
        assert_eq!([0, 499, 500].map(|random| BACKOFF.half_jitter(random).as_micros()), [500, 999, 500]);
    }
}
