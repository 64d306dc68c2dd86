//! Checks that a source still has the history that was applied here.
//!
//! A source that goes back to an older copy keeps its identifier and its slots, and uses positions a second time. Once it has
//! written past the subscription, a stream from there would leave its new commits out. Its slot is behind the subscription
//! then, as it also is after a mere crash. So the stream begins earlier, and must repeat the stored [`AppliedStreamTail`].
//!
//! Invariant: nothing is confirmed until it has, since a slot that has moved would hide the difference from the next attempt.

use super::inbox::StreamEvent;
use super::source::{RECREATE_SUBSCRIPTION_HINT, unusable_source_error};
use crate::error::{Error, Result};
use quorate_exec::subscription::{AppliedStreamTail, CommitFingerprint, Subscription, SubscriptionPosition};
use quorate_pgclient::replication::Lsn;
use ring::digest::{Context, SHA256};

const DIVERGED_HISTORY_MESSAGE: &str = "the source has another history than the one that was applied here";

/// A digest that is stored, and so is the same in every release.
pub(super) struct StableDigest(Context);

impl Default for StableDigest {
    fn default() -> StableDigest {
        StableDigest(Context::new(&SHA256))
    }
}

impl StableDigest {
    pub(super) fn add(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    pub(super) fn finish(self) -> u64 {
        self.0.finish().as_ref().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes))
    }
}

/// The trail that leads to a position. Other publications have another stream, of which nothing is known yet.
pub(super) fn applied_tail_of(position: &SubscriptionPosition, subscription: &Subscription) -> AppliedStreamTail {
    let mut digest = StableDigest::default();
    digest.add(subscription.publications.join("\0").as_bytes());
    let publications = digest.finish();
    let stored = position.trail.filter(|trail| trail.publications == publications);
    stored.unwrap_or(AppliedStreamTail { publications, from: position.applied, commit: None })
}

/// The part of a stream that has been applied before.
pub(super) struct AppliedPrefix {
    pub from: Lsn,
    pub until: Lsn,
    /// The commit at `from`, until it has come.
    expected: Option<CommitFingerprint>,
}

impl AppliedPrefix {
    /// The part of the trail that a slot at `confirmed` can send again, if any.
    pub(super) fn of(
        position: &SubscriptionPosition,
        subscription: &Subscription,
        confirmed: Lsn,
    ) -> Option<AppliedPrefix> {
        let trail = applied_tail_of(position, subscription);
        let (from, until) = (confirmed.max(Lsn(trail.from)), Lsn(position.applied));
        (from < until).then_some(AppliedPrefix { from, until, expected: trail.commit.filter(|_| from.0 == trail.from) })
    }

    /// Checks the next event, and returns whether it is the first one behind the replay.
    pub(super) fn verify_until_past_replay(&mut self, event: &StreamEvent) -> Result<bool> {
        match event {
            StreamEvent::Commit { commit, fingerprint, .. } if *commit < self.until => match self.expected.take() {
                Some(expected) if *commit == self.from && expected.matches(*fingerprint) => Ok(false),
                _ => Err(diverged_history_error(format!("Its commit at {commit} is not one that it has sent before."))),
            },
            StreamEvent::Change { commit: at, .. } | StreamEvent::Idle(at) if *at < self.until => Ok(false),
            _ if self.expected.is_some() => {
                Err(diverged_history_error(format!("It no longer has the commit at {}.", self.from)))
            }
            _ => Ok(true),
        }
    }
}

fn diverged_history_error(detail: String) -> Error {
    unusable_source_error(DIVERGED_HISTORY_MESSAGE.to_owned()).with_detail(detail).with_hint(RECREATE_SUBSCRIPTION_HINT)
}

/// Whether a replay has ended with this error.
pub(super) fn is_divergence(error: &Error) -> bool {
    error.message() == DIVERGED_HISTORY_MESSAGE
}
