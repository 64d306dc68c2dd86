//! How the transaction of a commit token ended; see [`crate::token`].
//!
//! ```text
//!   attempt := the first ─► Settle at the anchor ─ undecided ─► terminate
//!       ▲                     │ ABORTED     │ COMMITTED(C)          │
//!       │                     ▼             ▼                       └─► as decided
//!       └─ a newer one ◄─ CloseToken      committed(C)
//!                             └─ closed: aborted
//! ```
//!
//! Invariant: the outcome is never guessed: if the deciding ranges do not answer, the call fails.

use super::outcome::{Coordinator, RegisterAnswer};
use crate::api::{RecordKey, RegisterState, Reply, Request};
use crate::commit::ProposedValue;
use crate::coordinator::unexpected_reply_error;
use crate::error::{Error, Result};
use crate::{CommitToken, TxnStatus};
use quorate_storage::mutation::planted;

impl Coordinator {
    /// Returns how the transaction of `token` ended. An undecided attempt is terminated first, so the answer is final.
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when the deciding ranges cannot be reached.
    pub async fn status(&self, token: &CommitToken) -> Result<TxnStatus> {
        let anchor = RecordKey { part_key: token.anchor.clone(), attempt: token.first };
        let mut newest = token.first;
        loop {
            let status = self.outcome(RecordKey { attempt: newest, ..anchor.clone() }).await?;
            if status != TxnStatus::Aborted || planted("token-open") {
                return Ok(status);
            }
            let close = || Request::CloseToken { record: anchor.clone(), aborted: newest };
            newest = match self.router.send_to_key(&anchor.part_key, close).await {
                Ok(Reply::Token(None)) => return Ok(TxnStatus::Aborted),
                Ok(Reply::Token(Some(newer))) => newer,
                Ok(Reply::Forgotten) => return Ok(TxnStatus::Expired),
                Ok(other) => return Err(unexpected_reply_error(&other)),
                Err(_) => return Err(Error::Ambiguous),
            };
        }
    }

    /// The final outcome of one attempt, of which `record` is a participant's record.
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when the deciding ranges cannot be reached.
    pub(super) async fn outcome(&self, record: RecordKey) -> Result<TxnStatus> {
        let register = match self.send_to_register(&record, |record| Request::Settle { record }, None).await {
            Some(RegisterAnswer::Register(register)) => register,
            Some(RegisterAnswer::Forgotten) => return Ok(TxnStatus::Expired),
            None => return Err(Error::Ambiguous),
        };
        match register.state {
            RegisterState::Committed => Ok(TxnStatus::Committed(register.commit_id)),
            RegisterState::Aborted => Ok(TxnStatus::Aborted),
            _ => match self.terminate(record.attempt, &[record.part_key], &[]).await {
                Some(ProposedValue::Commit(commit_id)) => Ok(TxnStatus::Committed(commit_id)),
                Some(ProposedValue::Abort) => Ok(TxnStatus::Aborted),
                None => Err(Error::Ambiguous),
            },
        }
    }
}
