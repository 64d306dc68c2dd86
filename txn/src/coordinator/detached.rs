//! Ends a detached attempt by bringing its registers to the decision in its record.
//!
//! Only the record decides ([`crate::detached`]), so every ballot carries the same value, and later inquiries find it in
//! the registers.

use super::outcome::Coordinator;
use super::terminate::{AttemptRegisters, commit_id_of};
use crate::Attempt;
use crate::commit::ProposedValue;

impl Coordinator {
    /// Drives the attempt to the outcome in its record, and sends that to all participants. Returns whether all
    /// acknowledged it. May be repeated, also concurrently.
    pub(crate) async fn finish(&self, attempt: Attempt, members: AttemptRegisters<'_>, word: ProposedValue) -> bool {
        if members.participants.is_empty() {
            return true;
        }
        match self.drive_to_outcome(attempt, members, Some(word)).await {
            // A committed attempt's record may already be deleted when it is looked up: by a paused leader, or by a
            // participant that recovery from a lost quorum has set back. A missing record reads as a rollback, so the
            // registers take precedence.
            Some((value, participants)) if value == word || word == ProposedValue::Abort => {
                self.send_outcome_to_all(attempt, participants, commit_id_of(value)).await
            }
            Some((value, _)) => {
                tracing::error!(%attempt, ?word, outcome = ?value, "the registers contradict the record of an attempt");
                false
            }
            None => false,
        }
    }
}
