//! Background work: recovery of silent attempts, release of locks whose gateway is gone.
//!
//! Timers start recovery and release volatile locks; they decide nothing. Only ranges with locks or intents are visited, whether
//! or not their Raft group sleeps.
//!
//! Invariant: a participant with locks or intents is watched.

use crate::api::{RecordKey, RegisterState};
use crate::deadlock::WaitEdge;
use crate::inspect::{InDoubtAttempt, LockEntry, MAX_REPORTED_ENTRIES, NodeTxnReport};
use crate::lock::IntentHolder;
use crate::mvcc::piece;
use crate::participant::locks::reclaim::RevocationReason;
use crate::participant::service::{Participant, RecoveryOutcome};
use crate::participant::state::ParticipantState;
use crate::timing::{PENDING_RECOVERY_TIMEOUT, PREPARED_RECOVERY_TIMEOUT, PROPOSED_RECOVERY_TIMEOUT};
use quorate_net::runtime::Instant;
use quorate_storage::mutation::planted;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The pause between two checks of a detached attempt's record. It decides nothing.
const DETACHED_CHECK_INTERVAL: Duration = Duration::from_secs(5);

impl Participant {
    /// To be called whenever locks or intents may have been added.
    pub(in crate::participant) fn register_for_housekeeping(&self, state: &mut ParticipantState) {
        let is_empty = state.locks.is_empty() && state.intents.is_empty();
        if !state.is_watched && !is_empty {
            state.is_watched = true;
            self.seams.watched.lock().insert((self.range, self.term));
        }
    }

    /// Checks once for abandoned locks, attempts and intents.
    pub(in crate::participant) fn tick(self: &Arc<Self>) {
        if !self.is_ready() {
            return;
        }
        let now = self.runtime.now();
        let mut state = self.state.lock();
        if !state.locks.is_empty() {
            self.free_abandoned(&mut state);
        }
        if state.intents.is_empty() {
            if state.locks.is_empty() {
                state.is_watched = false;
                self.seams.watched.lock().remove(&(self.range, self.term));
            }
            return;
        }
        // An earlier leader or a cancelled request may have left decided intents unresolved.
        let decided = state.intents.holders().filter(|holder| holder.state.is_decided());
        let decided: Vec<RecordKey> = decided.map(|holder| holder.record.clone()).collect();
        let undecided = state.intents.holders().filter(|holder| !holder.state.is_decided());
        let due: Vec<RecordKey> = undecided
            .filter(|holder| !state.terminating.contains(&holder.record))
            .filter(|holder| {
                let news = state.news[&holder.record];
                news <= now && self.is_recovery_due(holder, now.saturating_duration_since(news))
            })
            .map(|holder| holder.record.clone())
            .collect();
        for record in due {
            state.terminating.insert(record.clone());
            self.runtime.spawn(self.clone().start_recovery(record, now));
        }
        drop(state);
        for record in decided {
            self.spawn_resolution(&record);
        }
    }

    /// Releases the locks of attempts that have ended, and revokes those of silent gateways.
    fn free_abandoned(self: &Arc<Self>, state: &mut ParticipantState) {
        let gone = state.locks.attempts().filter(|it| !self.gateways.is_alive(*it) && !state.pinned.contains(*it));
        let (ended, silent): (Vec<_>, Vec<_>) = gone.partition(|attempt| self.gateways.has_ended(*attempt));
        ended.into_iter().for_each(|attempt| state.unlock(attempt));
        if !silent.is_empty() && !state.is_revoking() {
            self.runtime.spawn(self.clone().revoke(silent, RevocationReason::SilentGateway));
        }
    }

    /// Adds to `all` the waits for volatile locks in this range.
    pub(in crate::participant) fn collect_wait_edges(&self, all: &mut Vec<WaitEdge>) {
        let (range, state) = (self.range, self.state.lock());
        all.extend(state.locks.wait_edges().map(|(ticket, waiter, holder)| WaitEdge { range, ticket, waiter, holder }));
    }

    /// Adds this range's locks and undecided attempts to `all`.
    pub(in crate::participant) fn inspect(&self, all: &mut NodeTxnReport) {
        let (range, now) = (self.range, self.runtime.now());
        let state = self.state.lock();
        let room = MAX_REPORTED_ENTRIES.saturating_sub(all.locks.len());
        // A decided holder blocks requests only briefly.
        let undecided = || state.intents.holders().filter(|holder| !holder.state.is_decided());
        let intents = undecided().flat_map(|holder| {
            let lock = |key: &[u8]| (key.to_vec(), None, holder.record.attempt, true);
            holder.keys.iter().filter(|key| !piece::looks_like_piece_key(key)).map(lock)
        });
        let volatile =
            state.locks.list().map(|(key, mode, attempt, granted)| (key.to_vec(), Some(mode), attempt, granted));
        let waiting = state.waiting_for_intents().map(|(key, attempt)| (key.clone(), None, attempt, false));
        let locks = intents.chain(volatile).chain(waiting).take(room);
        all.locks.extend(locks.map(|(key, mode, attempt, granted)| LockEntry { range, key, mode, attempt, granted }));
        if all.locks.len() >= MAX_REPORTED_ENTRIES {
            // List contended locks first, so that a truncated list still explains every wait.
            let contended: BTreeSet<&[u8]> = state.locks.list_contended().map(|(key, ..)| key).collect();
            all.locks.retain(|lock| lock.mode.is_none() || !contended.contains(lock.key.as_slice()));
            for (key, mode, attempt, granted) in state.locks.list_contended().take(MAX_REPORTED_ENTRIES) {
                all.locks.push(LockEntry { range, key: key.to_vec(), mode: Some(mode), attempt, granted });
            }
        }
        let room = MAX_REPORTED_ENTRIES.saturating_sub(all.in_doubt.len());
        all.in_doubt.extend(undecided().take(room).map(|holder| InDoubtAttempt {
            range,
            record: holder.record.clone(),
            state: holder.state,
            commit_id: holder.commit_id,
            keys: holder.keys.len() as u64,
            silence: state.news.get(&holder.record).map_or(Duration::ZERO, |news| now.saturating_duration_since(*news)),
            recovering: state.terminating.contains(&holder.record),
        }));
    }

    fn is_recovery_due(&self, holder: &IntentHolder, silence: Duration) -> bool {
        let attempt = holder.record.attempt;
        let limit = match holder.state {
            RegisterState::Pending if self.gateways.is_attempt_running(attempt) => return false,
            RegisterState::Pending => PENDING_RECOVERY_TIMEOUT,
            RegisterState::Prepared => PREPARED_RECOVERY_TIMEOUT + self.jitter(PREPARED_RECOVERY_TIMEOUT / 2),
            _ => PROPOSED_RECOVERY_TIMEOUT + self.jitter(PROPOSED_RECOVERY_TIMEOUT / 2),
        };
        silence >= limit
    }

    fn jitter(&self, most: Duration) -> Duration {
        most.mul_f64((self.runtime.random_u64() % 1024) as f64 / 1024.0)
    }

    /// Starts recovery of an attempt that seems abandoned.
    async fn start_recovery(self: Arc<Self>, record: RecordKey, began: Instant) {
        let ended = self.terminate(&record).await;
        let mut state = self.state.lock();
        state.terminating.remove(&record);
        // The next try counts from here.
        let pause = if ended == RecoveryOutcome::Detached { DETACHED_CHECK_INTERVAL } else { Duration::ZERO };
        let now = self.runtime.now().max(began) + pause;
        if let Some(news) = state.news.get_mut(&record) {
            *news = now;
        }
    }

    async fn terminate(&self, record: &RecordKey) -> RecoveryOutcome {
        let Some(resolver) = self.seams.resolver.get().and_then(std::sync::Weak::upgrade) else {
            return RecoveryOutcome::Perhaps;
        };
        let mut plan = match self.read_record_plan(record) {
            Ok(plan) => plan,
            Err(error) => {
                tracing::error!(range = %self.range, attempt = %record.attempt, %error, "cannot recover");
                return RecoveryOutcome::Perhaps;
            }
        };
        // Recovery could only abort such an attempt, which is often a long one, and its gateway reports it as active.
        // Votes on path FAST, which has no acceptors, are never spared: see `admit::WaitPolicy`.
        let is_spared = plan.foreign_reads && (!plan.acceptors.is_empty() || planted("refused-spared"));
        if is_spared && plan.detached.is_none() && self.gateways.is_listed_active(record.attempt) {
            return RecoveryOutcome::Perhaps;
        }
        if plan.participants.is_empty() {
            // The attempt was still writing chunks, so no other range can have decided it.
            plan.participants = vec![record.part_key.clone()];
            plan.acceptors = plan.participants.clone();
        }
        if plan.detached.is_none() {
            tracing::info!(range = %self.range, attempt = %record.attempt, "recovering a silent transaction");
        }
        resolver.terminate(record.clone(), plan).await
    }
}
