//! Closed timestamps for local copies: a leader gives them while its range is hardly written (`router/copies.rs` asks for them).
//!
//! Under steady readers the closed timestamp follows the newest one closely, so nearly every writer is pushed. Two rules bound that cost.
//!
//! ```text
//!   rate    a range that takes more than ten writes a second gives no closed timestamps, until it has been quiet for two seconds
//!   pause   a commit that is sent back to its gateway stops closed timestamps for a moment, in which it returns with a new ID
//! ```
//! A push counts as a further write. A writer that outlasts its pauses does not starve: it falls back to three-phase commit, which
//! draws its ID after its votes and cannot be pushed.

use crate::TxnId;
use crate::api::Reply;
use crate::participant::service::Participant;
use quorate_net::runtime::Instant;
use std::sync::Arc;
use std::time::Duration;

/// The rate is limited by a leaky bucket: each write adds this much debt, and the passing time pays it off.
const DEBT_PER_WRITE: Duration = Duration::from_millis(100);
/// The debt up to which closed timestamps are given.
const MAX_DEBT_FOR_CLOSING: Duration = Duration::from_secs(1);
/// The debt beyond which writes are not counted.
const WRITE_DEBT_CAP: Duration = Duration::from_secs(3);
/// How long closed timestamps are declined after a push, beyond the round trips of the commit's next try.
const CLOSING_PAUSE_AFTER_PUSH: Duration = Duration::from_millis(50);
/// Those round trips: the refusal and the next request, the oracle, a refresh, and one to spare.
const COMMIT_RETRY_ROUND_TRIPS: u32 = 4;

/// The recent writes of a range. A write only counts itself; the debt is settled when a closed timestamp is asked for.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::participant) struct WriteRate {
    /// The writes since `settled`.
    writes: u32,
    settled: Option<Instant>,
    debt: Duration,
    paused_until: Option<Instant>,
}

impl WriteRate {
    /// Counts a commit, a vote or a chunk.
    pub fn record_write(&mut self) {
        self.writes = self.writes.saturating_add(1);
    }

    /// Notes that a commit is sent back for an ID that a closed timestamp rules out.
    pub fn record_push(&mut self, now: Instant, round_trip: Duration) {
        self.record_write();
        self.paused_until = Some(now + CLOSING_PAUSE_AFTER_PUSH + COMMIT_RETRY_ROUND_TRIPS * round_trip);
    }

    /// The time for which a leadership that began at `since` declines closed timestamps; zero if it gives one now.
    fn closing_pause(&mut self, since: Instant, now: Instant) -> Duration {
        let paid = now.saturating_duration_since(self.settled.replace(now).unwrap_or(since));
        let owed = self.debt + DEBT_PER_WRITE * std::mem::take(&mut self.writes);
        self.debt = owed.saturating_sub(paid).min(WRITE_DEBT_CAP);
        let pause = self.paused_until.map_or(Duration::ZERO, |until| until.saturating_duration_since(now));
        self.debt.saturating_sub(MAX_DEBT_FOR_CLOSING).max(pause)
    }
}

impl Participant {
    /// Handles a [`crate::api::Request::CloseTimestamp`].
    pub(in crate::participant) async fn close_for_copy(self: &Arc<Self>, generation: u64, at: TxnId) -> Reply {
        let declined = self.state.lock().write_rate.closing_pause(self.since, self.runtime.now());
        if !declined.is_zero() {
            return Reply::NotClosed(declined.max(CLOSING_PAUSE_AFTER_PUSH));
        }
        self.close_timestamp(generation, at, true)
            .await
            .map_or(Reply::NotClosed(CLOSING_PAUSE_AFTER_PUSH), Reply::Closed)
    }
}
