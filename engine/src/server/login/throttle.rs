//! Slows down password guessing.
//!
//! After three failures, the attempts of one address as one role queue up, and sixteen of them are judged each second.
//! No turn is booked ahead: a client that disconnects leaves the queue, so a wait depends only on the clients that are
//! there. A login that succeeds, or a minute without a failure, ends the queueing.
//!
//! Invariant: an attempt waits before it is judged. If right passwords passed at once, a guesser could hang up instead
//! of waiting.
//! Invariant: no attempt is refused for the length of the queue, since that would lock the role out.

use lru::LruCache;
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use quorate_types::identifier::truncate_name;
use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The number of failures that cause no delay.
const MAX_UNDELAYED_FAILURES: u32 = 3;
/// The length of one turn in the queue.
const TURN_INTERVAL: Duration = Duration::from_millis(63);
/// How long the failures of a source count after its last one.
const FAILURE_TTL: Duration = Duration::from_secs(60);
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
    expires: Instant,
    /// The end of the last turn, locked during each. Tokio's mutex is fair, and forgets a waiter that is dropped.
    queue: Arc<tokio::sync::Mutex<Instant>>,
}

impl FailedLogins {
    pub(crate) fn new(runtime: Runtime) -> FailedLogins {
        FailedLogins { runtime, failed: Mutex::new(LruCache::new(MAX_TRACKED_LOGIN_SOURCES)) }
    }

    /// Waits for the turn of an attempt. Dropping the future gives up the place in the queue.
    pub(crate) async fn throttle_attempt(&self, from: IpAddr, role: &str) {
        let arrival = self.runtime.now();
        let queue = match self.failed.lock().get(&key(from, role)) {
            Some(record) if record.failures >= MAX_UNDELAYED_FAILURES && arrival < record.expires => {
                record.queue.clone()
            }
            _ => return,
        };
        // A turn is counted from the planned end of the last one, so that late wake-ups on a busy node do not add up.
        let mut last_turn = queue.lock().await;
        let turn = arrival.max(*last_turn) + TURN_INTERVAL;
        self.runtime.sleep_until(turn).await;
        *last_turn = turn;
    }

    /// Records a wrong password.
    pub(crate) fn record_failure(&self, from: IpAddr, role: &str) {
        let now = self.runtime.now();
        let mut failed = self.failed.lock();
        let first = || LoginFailureRecord { failures: 0, expires: now, queue: Arc::new(now.into()) };
        let record = failed.get_or_insert_mut(key(from, role), first);
        record.failures = if now < record.expires { record.failures.saturating_add(1) } else { 1 };
        record.expires = now + FAILURE_TTL;
    }

    /// Records a successful login. The queue stays, because a second one beside it would double the rate of guesses.
    pub(crate) fn record_success(&self, from: IpAddr, role: &str) {
        if let Some(record) = self.failed.lock().peek_mut(&key(from, role)) {
            record.failures = 0;
        }
    }
}

/// The key of an attempt. The catalog finds a role under any longer name that begins with its own, so those share it.
fn key(from: IpAddr, role: &str) -> (IpAddr, String) {
    (from, truncate_name(role).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::future::join_all;

    const FROM: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));
    const TURN: u128 = TURN_INTERVAL.as_millis();

    /// Milliseconds until the turn of an attempt comes.
    async fn wait(attempts: &FailedLogins, role: &str) -> u128 {
        let begin = attempts.runtime.now();
        attempts.throttle_attempt(FROM, role).await;
        (attempts.runtime.now() - begin).as_millis()
    }

    fn after_three_failures() -> FailedLogins {
        let attempts = FailedLogins::new(Runtime::seeded(1));
        for _ in 0..3 {
            attempts.record_failure(FROM, "ann");
        }
        attempts
    }

    #[tokio::test(start_paused = true)]
    async fn failures_cost_time_and_a_success_ends_that() {
        let attempts = FailedLogins::new(Runtime::seeded(1));
        let mut waits = Vec::new();
        for _ in 0..5 {
            waits.push(wait(&attempts, "ann").await);
            attempts.record_failure(FROM, "ann");
        }
        assert_eq!(waits, [0, 0, 0, TURN, TURN]);
        assert_eq!(wait(&attempts, "bob").await, 0, "another role");
        attempts.record_success(FROM, "ann");
        assert_eq!(wait(&attempts, "ann").await, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn the_names_of_one_role_share_their_failures() {
        let attempts = FailedLogins::new(Runtime::seeded(1));
        let role = "r".repeat(63);
        for suffix in ["a", "b", "c"] {
            attempts.record_failure(FROM, &format!("{role}{suffix}"));
        }
        assert_eq!(wait(&attempts, &role).await, TURN);
    }

    #[tokio::test(start_paused = true)]
    async fn a_quiet_minute_ends_the_delay() {
        let attempts = after_three_failures();
        attempts.runtime.sleep(FAILURE_TTL).await;
        assert_eq!(wait(&attempts, "ann").await, 0);
        attempts.record_failure(FROM, "ann");
        assert_eq!(wait(&attempts, "ann").await, 0, "the count begins again");
    }

    #[tokio::test(start_paused = true)]
    async fn an_attempt_behind_32_others_waits_little_more_than_two_seconds() {
        let attempts = after_three_failures();
        let mut waits = join_all((0..33).map(|_| wait(&attempts, "ann"))).await;
        waits.sort_unstable();
        assert_eq!(waits, (1..=33).map(|place| place * TURN).collect::<Vec<_>>());
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_that_were_given_up_cost_others_nothing() {
        let attempts = after_three_failures();
        let impatient = || attempts.runtime.timeout(Duration::from_millis(10), wait(&attempts, "ann"));
        assert!(join_all((0..1_000).map(|_| impatient())).await.iter().all(Option::is_none));
        assert_eq!(wait(&attempts, "ann").await, TURN);
    }
}
