//! Waiting for a ticket.

use super::service::{Halt, Participant};
use super::state::Signal;
use crate::admission::{Wait, waiting};
use crate::api::Reply;
use crate::lock::Ticket;
use tokio::sync::oneshot;

/// A request in a queue; dropping it takes the request out.
pub(super) struct Waiting<'a> {
    participant: &'a Participant,
    ticket: Ticket,
    receiver: oneshot::Receiver<Signal>,
}

impl<'a> Waiting<'a> {
    pub fn new(participant: &'a Participant, (ticket, receiver): (Ticket, oneshot::Receiver<Signal>)) -> Waiting<'a> {
        Waiting { participant, ticket, receiver }
    }

    /// Waits until the ticket is woken. A lock is then granted; after any other wait the caller must check again.
    pub async fn woken(mut self) -> Result<(), Halt> {
        let signal = waiting(&mut self.receiver, || Wait::Idle).await;
        self.outcome(signal)
    }

    fn outcome(&self, signal: Result<Signal, oneshot::error::RecvError>) -> Result<(), Halt> {
        match signal {
            Ok(Signal::Go) => Ok(()),
            Ok(Signal::Unlocked) => Err(Box::new(Reply::Aborted)),
            Ok(Signal::Deadlock(circle)) => Err(Box::new(Reply::Deadlock { circle })),
            Err(_) => Err(self.participant.not_leader(false)),
        }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.participant.state.lock().forget(self.ticket);
    }
}
