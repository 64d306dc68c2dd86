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
            // The record of a commit may be gone when a paused leader looks for it, or a participant that a recovery from a lost
            // quorum has taken back in time. Its absence reads as a rollback, but the registers know better.
            Some((value, participants)) if value == word || word == Value::Abort => {
                self.tell_all(attempt, participants, commit_id_of(value)).await
            }
            Some((value, _)) => {
                tracing::error!(%attempt, ?word, outcome = ?value, "the registers contradict the record of an attempt");
                false
            }
            None => false,
        }
    }
}
