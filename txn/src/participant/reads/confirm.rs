//! Decides whether a read may be served: under the bound of the lease, or after a round that confirms the leadership.
//! One round runs at a time, shared by all waiting reads; each also asks for the next bound.

use crate::api::Reply;
use crate::participant::admit::Blocker;
use crate::participant::service::{EarlyReply, Participant};
use crate::{Attempt, TxnId};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::oneshot;

/// The round in progress, and the reads that wait for the next one.
#[derive(Debug, Default)]
pub(in crate::participant) struct ConfirmationRounds {
    running: bool,
    next: Vec<WaitingRead>,
}

/// A read that waits for a round, with the ID at which it reads.
type WaitingRead = (TxnId, oneshot::Sender<bool>);

impl ConfirmationRounds {
    /// Drops all waiting reads.
    pub fn abandon(&mut self) {
        self.next.clear();
    }
}

impl Participant {
    /// Whether a read at `at` is allowed without a round.
    pub(super) fn has_read_permission_now(&self, view: &ReplicaView, at: TxnId) -> bool {
        self.lease.record_read(at.0);
        at.0 <= self.lease.bound()
            || at.0 <= self.confirmed.load(Ordering::Acquire)
            || view.descriptor.only_voter() == Some(self.node)
            || planted("read-unconfirmed")
    }

    /// Waits until a read at `at` is allowed.
    pub(in crate::participant) async fn await_read_permission(
        self: &Arc<Self>,
        view: &ReplicaView,
        at: TxnId,
    ) -> Result<(), EarlyReply> {
        if self.has_read_permission_now(view, at) {
            return Ok(());
        }
        let confirmed = {
            let mut state = self.state.lock();
            let (sender, receiver) = oneshot::channel();
            state.confirm.next.push((at, sender));
            if !std::mem::replace(&mut state.confirm.running, true) {
                self.runtime.spawn(self.clone().run_rounds());
            }
            receiver
        };
        match confirmed.await {
            Ok(true) => Ok(()),
            Ok(false) | Err(_) => Err(self.not_leader_reply(false)),
        }
    }

    /// Waits until this leadership is confirmed by a round that begins now: what is applied here then is the newest state.
    pub(in crate::participant) async fn confirm_leadership(&self) -> Result<(), EarlyReply> {
        let confirmed = self.store.confirm_leadership(self.range, self.term).await;
        if confirmed { Ok(()) } else { Err(self.not_leader_reply(false)) }
    }

    /// The reply that refuses an attempt without a record here. An earlier copy of the request may have been accepted
    /// and its record collected since; in that case the reply is not a refusal.
    pub(in crate::participant) fn confirmed_refusal(&self, attempt: Attempt, halt: EarlyReply) -> EarlyReply {
        match self.state.lock().check_attempt_floor(attempt) {
            Err(Blocker::Forgotten) => Box::new(Reply::Forgotten),
            _ => halt,
        }
    }

    async fn run_rounds(self: Arc<Self>) {
        while let Some((waiting, at)) = self.next_round() {
            let confirmed = self.store.confirm_leadership(self.range, self.term).await;
            if confirmed {
                self.confirmed.fetch_max(at.0, Ordering::AcqRel);
            }
            for (_, sender) in waiting {
                if sender.send(confirmed).is_err() {
                    tracing::trace!("a read went away while its leadership was confirmed");
                }
            }
        }
    }

    /// The waiting reads, and the greatest ID known to be handed out before the round starts.
    fn next_round(&self) -> Option<(Vec<WaitingRead>, TxnId)> {
        let mut state = self.state.lock();
        let waiting = std::mem::take(&mut state.confirm.next);
        if waiting.is_empty() {
            state.confirm.running = false;
            return None;
        }
        let at = waiting.iter().map(|(at, _)| *at).fold(state.max_seen, TxnId::max);
        Some((waiting, at))
    }
}
