//! Pauses a commit between its votes and its outcome, so that a demo or a test can watch recovery.
//!
//! ```text
//!   arm ─► the next commit over several ranges: votes ─► paused ─► release ─► PreCommit (three-phase), outcome (FAST)
//!                                                           └► the node dies: the participants recover it
//! ```
//! Pausing decides nothing, so it is as safe as a slow node. The participants get keep-alive requests from the
//! coordinator, and wait.

use super::outcome::Coordinator;
use crate::Attempt;
use crate::api::{RecordKey, Request};
use crate::timing::PAUSED_HEARTBEAT_INTERVAL;
use futures::future::join_all;
use tokio::sync::watch;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum CommitPauseState {
    #[default]
    Off,
    Armed,
    Paused(Attempt),
}

/// Pauses the next commit over several ranges of this gateway between its votes and its outcome.
#[derive(Debug, Default)]
pub struct CommitPause {
    stage: watch::Sender<CommitPauseState>,
}

impl CommitPause {
    /// The next commit will be paused.
    pub fn arm(&self) {
        self.stage.send_replace(CommitPauseState::Armed);
    }

    /// Resumes the paused commit, and disarms the pause.
    pub fn release(&self) {
        self.stage.send_replace(CommitPauseState::Off);
    }

    /// The attempt that is paused, as soon as one is; `None` if the pause is released before.
    pub async fn wait_until_paused(&self) -> Option<Attempt> {
        let mut stage = self.stage.subscribe();
        loop {
            match *stage.borrow_and_update() {
                CommitPauseState::Paused(attempt) => return Some(attempt),
                CommitPauseState::Off => return None,
                CommitPauseState::Armed => {}
            }
            stage.changed().await.ok()?;
        }
    }

    pub(super) fn is_armed(&self) -> bool {
        *self.stage.borrow() == CommitPauseState::Armed
    }

    /// Called when `attempt` has all its votes. Waits if the pause is armed.
    async fn wait_if_armed(&self, attempt: Attempt) {
        if !self.is_armed() {
            return;
        }
        let taken = self.stage.send_if_modified(|stage| {
            let armed = *stage == CommitPauseState::Armed;
            if armed {
                *stage = CommitPauseState::Paused(attempt);
            }
            armed
        });
        let mut stage = self.stage.subscribe();
        while taken && *stage.borrow_and_update() == CommitPauseState::Paused(attempt) {
            if stage.changed().await.is_err() {
                return;
            }
        }
    }
}

impl Coordinator {
    /// All participants have voted: here a commit may be paused.
    pub(super) async fn pause_if_armed(&self, attempt: Attempt, participants: &[Vec<u8>]) {
        let passing = self.pause.wait_if_armed(attempt);
        tokio::pin!(passing);
        while self.runtime().timeout(PAUSED_HEARTBEAT_INTERVAL, &mut passing).await.is_none() {
            let tell = |part_key: &Vec<u8>| {
                let record = RecordKey { part_key: part_key.clone(), attempt };
                // A keep-alive: Settle changes no vote.
                async move { self.router.send_to_key(&record.part_key, || Request::Settle { record: record.clone() }).await }
            };
            for lost in join_all(participants.iter().map(tell)).await.into_iter().filter_map(Result::err) {
                tracing::debug!(%attempt, %lost, "a participant does not know that its coordinator lives");
            }
        }
    }
}
