//! Waiting for a ticket.

use super::service::{EarlyReply, Participant};
use super::state::WakeSignal;
use crate::admission::{WaitReason, with_wait_reason};
use crate::api::Reply;
use crate::lock::WaitTicket;
use tokio::sync::oneshot;

/// A request in a queue; dropping it takes the request out.
pub(super) struct QueuedRequest<'a> {
    participant: &'a Participant,
    ticket: WaitTicket,
    receiver: oneshot::Receiver<WakeSignal>,
}

impl<'a> QueuedRequest<'a> {
    pub fn new(
        participant: &'a Participant,
        (ticket, receiver): (WaitTicket, oneshot::Receiver<WakeSignal>),
    ) -> QueuedRequest<'a> {
        QueuedRequest { participant, ticket, receiver }
    }

    /// Waits until the ticket is woken. A lock is then granted; after any other wait the caller must check again.
    pub async fn await_wakeup(mut self) -> Result<(), EarlyReply> {
        let signal = with_wait_reason(&mut self.receiver, || WaitReason::Idle).await;
        self.outcome(signal)
    }

    fn outcome(&self, signal: Result<WakeSignal, oneshot::error::RecvError>) -> Result<(), EarlyReply> {
        match signal {
            Ok(WakeSignal::Go) => Ok(()),
            Ok(WakeSignal::Unlocked) => Err(Box::new(Reply::Aborted)),
            Ok(WakeSignal::Deadlock(circle)) => Err(Box::new(Reply::Deadlock { circle })),
            Err(_) => Err(self.participant.not_leader_reply(false)),
        }
    }
}

impl Drop for QueuedRequest<'_> {
    fn drop(&mut self) {
        self.participant.state.lock().remove_waiter(self.ticket);
    }
}
