//! Slows down password guessing.
//!
//! Attempts from one address as one role take turns. The first failures cost nothing; from then on, turns are further and
//! further apart, up to some seconds, however many connections are open. A login that succeeds ends that.

use lru::LruCache;
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::time::Duration;
use tokio::time::Instant;

/// The number of failures that cause no delay.
const MAX_UNDELAYED_FAILURES: u32 = 3;
/// The pause between two turns after the next failure; it doubles with each further one.
const INITIAL_LOGIN_DELAY: Duration = Duration::from_millis(250);
/// The longest pause between two turns.
const MAX_LOGIN_DELAY: Duration = Duration::from_secs(8);
/// Maximum number of remembered pairs of address and role.
const MAX_TRACKED_LOGIN_SOURCES: NonZeroUsize = NonZeroUsize::MIN.saturating_add(9_999);

/// Recent failed logins.
pub(crate) struct FailedLogins {
    runtime: Runtime,
    /// Held for moments only.
    failed: Mutex<LruCache<(IpAddr, String), LoginFailureRecord>>,
}

struct LoginFailureRecord {
    failures: u32,
    /// The next turn that is free.
    turn: Instant,
}

impl FailedLogins {
    pub(crate) fn new(runtime: Runtime) -> FailedLogins {
        FailedLogins { runtime, failed: Mutex::new(LruCache::new(MAX_TRACKED_LOGIN_SOURCES)) }
    }

    /// Waits for the turn of an attempt.
    pub(crate) async fn throttle_attempt(&self, from: IpAddr, role: &str) {
        let now = self.runtime.now();
        let turn = match self.failed.lock().get_mut(&key(from, role)) {
            Some(failed) if failed.failures >= MAX_UNDELAYED_FAILURES => {
                let turn = failed.turn.max(now);
                failed.turn = turn + login_delay(failed.failures);
                turn
            }
            _ => return,
        };
        self.runtime.sleep_until(turn).await;
    }

    /// Records a wrong password.
    pub(crate) fn record_failure(&self, from: IpAddr, role: &str) {
        let now = self.runtime.now();
        let mut all = self.failed.lock();
        let failed = all.get_or_insert_mut(key(from, role), || LoginFailureRecord { failures: 0, turn: now });
        failed.failures = failed.failures.saturating_add(1);
        failed.turn = failed.turn.max(now + login_delay(failed.failures));
    }

    /// Records a successful login.
    pub(crate) fn record_success(&self, from: IpAddr, role: &str) {
        self.failed.lock().pop(&key(from, role));
    }
}

/// The key of an attempt. Real role names are short, so a longer name need not be kept in full.
fn key(from: IpAddr, role: &str) -> (IpAddr, String) {
    (from, role.chars().take(64).collect())
}

fn login_delay(failures: u32) -> Duration {
    match failures.checked_sub(MAX_UNDELAYED_FAILURES) {
        None => Duration::ZERO,
        Some(more) => INITIAL_LOGIN_DELAY.saturating_mul(1 << more.min(16)).min(MAX_LOGIN_DELAY),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FROM: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));

    /// Milliseconds until the turn of an attempt comes.
    async fn wait(attempts: &FailedLogins, role: &str) -> u128 {
        let begin = attempts.runtime.now();
        attempts.throttle_attempt(FROM, role).await;
        (attempts.runtime.now() - begin).as_millis()
    }

    #[tokio::test(start_paused = true)]
    async fn failures_cost_time_and_a_success_ends_that() {
        let attempts = FailedLogins::new(Runtime::seeded(1));
        let mut waits = Vec::new();
        for _ in 0..11 {
            waits.push(wait(&attempts, "ann").await);
            attempts.record_failure(FROM, "ann");
        }
        assert_eq!(waits, [0, 0, 0, 250, 500, 1_000, 2_000, 4_000, 8_000, 8_000, 8_000]);
        assert_eq!(wait(&attempts, "bob").await, 0, "another role");
        attempts.record_success(FROM, "ann");
        assert_eq!(wait(&attempts, "ann").await, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_at_once_take_turns() {
        let attempts = FailedLogins::new(Runtime::seeded(1));
        for _ in 0..4 {
            attempts.record_failure(FROM, "ann");
        }
        let all = [(); 3].map(|()| wait(&attempts, "ann"));
        let mut waits = futures::future::join_all(all).await;
        waits.sort_unstable();
        assert_eq!(waits, [500, 1_000, 1_500]);
    }
}
