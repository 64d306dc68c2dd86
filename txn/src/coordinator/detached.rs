//! Ends a detached attempt by bringing its registers to the decision in its record.
//!
//! Only the record decides ([`crate::detached`]), so every ballot carries the same value, and later inquiries find it in
//! the registers.

use super::outcome::Coordinator;
use super::terminate::{Members, commit_id_of};
use crate::Attempt;
use crate::commit::Value;

impl Coordinator {
    /// Brings the attempt to what its record says, and tells all participants; whether all have acknowledged it. It may be
    /// tried again, by several at once.
    pub(crate) async fn finish(&self, attempt: Attempt, members: Members<'_>, word: Value) -> bool {
        if members.participants.is_empty() {
            return true;
        }
        match self.drive(attempt, members, Some(word)).await {
            Some((value, participants)) if value == word => {
                self.tell_all(attempt, participants, commit_id_of(word)).await
            }
            // A paused leader may look for the record of a commit after that has gone, and take its absence for a rollback.
            Some((Value::Commit(_), _)) if word == Value::Abort => true,
            Some((value, _)) => {
                tracing::error!(%attempt, ?word, outcome = ?value, "the registers contradict the record of an attempt");
                false
            }
            None => false,
        }
    }
}
