//! Applies the stream: as many whole transactions as have arrived in one commit, or one large transaction piece by piece.
//!
//! Whole transactions stay in memory until they are committed, so a conflict costs no new connection. If one of several
//! cannot be applied, they are applied one by one: the subscription then stops right before the one that needs a repair.

use super::inbox::{StreamEvent, StreamInbox};
use super::replay::{AppliedPrefix, applied_tail_of};
use super::source::PartialReplicaIdentity;
use super::worker::{SubscriptionWorker, is_transient};
use crate::error::{Error, Result, SqlState};
use crate::session::{ChangeApplier, StreamedChange};
use quorate_exec::subscription::SubscriptionPosition;
use quorate_net::Backoff;
use quorate_pgclient::Client;
use quorate_pgclient::replication::{Change, Lsn, Relation};
use quorate_planner::catalog::{CatalogView, TableId};
use quorate_storage::mutation::planted;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

/// The least pause between two commits that only move the position. If the source is this cluster, each of them moves the
/// source's position too.
const MIN_IDLE_COMMIT_INTERVAL: Duration = Duration::from_millis(500);
/// Attempts at a commit that meets conflicts, and the pauses between them.
const MAX_ATTEMPTS: u32 = 10;
const COMMIT_RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_millis(5), Duration::from_secs(1));

impl SubscriptionWorker<'_> {
    /// Follows the stream until something fails.
    pub(super) async fn apply_stream(
        &mut self,
        client: Client,
        replay: Option<AppliedPrefix>,
        keys: BTreeMap<u32, PartialReplicaIdentity>,
    ) -> Result<Infallible> {
        let (inbox, job) = (StreamInbox::new(Lsn(self.position.applied)), self.job);
        let mut stream = StreamApplier {
            worker: self,
            inbox: &inbox,
            applier: ChangeApplier::default(),
            described: BTreeMap::new(),
            keys,
        };
        tokio::select! {
            biased;
            failed = inbox.receive(client, replay, job) => failed,
            failed = stream.run() => failed,
        }
    }
}

struct StreamApplier<'s, 'j> {
    worker: &'s mut SubscriptionWorker<'j>,
    inbox: &'s StreamInbox,
    applier: ChangeApplier,
    /// The description of each table that the applier has.
    described: BTreeMap<u32, Arc<Relation>>,
    /// The keys that the source did not send whole when the stream began, by the OIDs of their tables.
    keys: BTreeMap<u32, PartialReplicaIdentity>,
}

impl StreamApplier<'_, '_> {
    async fn run(&mut self) -> Result<Infallible> {
        let (runtime, inbox) = (self.worker.job.runtime.clone(), self.inbox);
        let (mut idle_at, mut due, newest) = (Lsn(0), runtime.now(), self.worker.newest);
        loop {
            let is_behind = idle_at.0 > self.worker.position.applied;
            if is_behind && runtime.now() >= due {
                self.commit_retrying(&[StreamEvent::Idle(idle_at)]).await?;
                due = runtime.now() + MIN_IDLE_COMMIT_INTERVAL;
                continue;
            }
            let events = tokio::select! {
                biased;
                events = inbox.take(false) => events,
                () = runtime.sleep_until(due), if is_behind => continue,
            };
            match events.as_slice() {
                [StreamEvent::Idle(position)] => {
                    idle_at = *position;
                    // An earlier error may lie in the very next commit, unless the source has none.
                    if idle_at >= newest {
                        self.worker.record_progress();
                    }
                }
                [.., last] if last.end_lsn().is_some() => self.commit_complete_transactions(&events).await?,
                _ => self.commit_large_transaction(events).await?,
            }
        }
    }

    async fn commit_complete_transactions(&mut self, events: &[StreamEvent]) -> Result<()> {
        match self.commit_retrying(events).await {
            Err(error) if !is_transient(&error) => {
                for transaction in events.split_inclusive(|event| event.end_lsn().is_some()) {
                    self.commit_retrying(transaction)
                        .await
                        .map_err(|error| with_commit_position(error, first_commit_lsn(transaction)))?;
                }
                Ok(())
            }
            outcome => outcome,
        }
    }

    async fn commit_retrying(&mut self, events: &[StreamEvent]) -> Result<()> {
        let (mut pauses, mut attempt) = (COMMIT_RETRY_BACKOFF, 0);
        loop {
            attempt += 1;
            let committed = async {
                let view = self.worker.begin().await?;
                let changes = self.apply(events, &view).await?;
                self.commit(events, changes).await
            };
            let Err(error) = committed.await else { return Ok(()) };
            self.worker.session.roll_back_if_open().await;
            let is_refused = error.is_retryable() || error.is_ambiguous() && planted("subscription-retries-unknown");
            if !is_refused || error.is(SqlState::ADMIN_SHUTDOWN) || attempt == MAX_ATTEMPTS {
                return Err(error);
            }
            pauses.wait(&self.worker.job.runtime).await;
        }
    }

    /// Applies a transaction that does not fit into the queue. After a conflict, the source has to send it again.
    async fn commit_large_transaction(&mut self, mut piece: Vec<StreamEvent>) -> Result<()> {
        let (commit, mut changes) = (first_commit_lsn(&piece), 0);
        let committed = async {
            let view = self.worker.begin().await?;
            loop {
                changes += self.apply(&piece, &view).await?;
                if piece.last().and_then(StreamEvent::end_lsn).is_some() {
                    return self.commit(&piece, changes).await;
                }
                // The heartbeat shares this task, and neither side need ever wait.
                tokio::task::yield_now().await;
                piece = self.inbox.take(true).await;
            }
        };
        committed.await.map_err(|error| with_commit_position(error, commit))
    }

    /// Passes the changes that are wanted to the applier, and returns their number.
    async fn apply(&mut self, events: &[StreamEvent], view: &CatalogView) -> Result<u64> {
        let (mut pending, mut count) = (Vec::with_capacity(events.len()), 0);
        for event in events {
            let StreamEvent::Change { commit, change, tables } = event else { continue };
            let (mut change, mut is_wanted) = (change.clone(), false);
            for relation in tables {
                let Some(table) = self.target_table(relation, *commit, view)? else {
                    if let Change::Truncate { relations, .. } = &mut change {
                        relations.retain(|id| *id != relation.id);
                    }
                    continue;
                };
                is_wanted = true;
                if !self.described.get(&relation.id).is_some_and(|known| Arc::ptr_eq(known, relation)) {
                    self.flush(&mut pending).await?;
                    let unsent =
                        self.keys.get(&relation.id).map(|key| key.missing_columns(relation)).unwrap_or_default();
                    self.applier.register_relation(Relation::clone(relation), unsent, table);
                    self.described.insert(relation.id, relation.clone());
                }
            }
            if is_wanted {
                count += 1;
                pending.push(StreamedChange { commit: *commit, change });
            }
        }
        self.flush(&mut pending).await.map(|()| count)
    }

    async fn flush(&mut self, pending: &mut Vec<StreamedChange>) -> Result<()> {
        if !pending.is_empty() {
            self.worker.session.apply(&mut self.applier, pending).await?;
            pending.clear();
        }
        Ok(())
    }

    /// The table that takes a change of this commit; `None` if the change is there already, or is not wanted.
    fn target_table(&self, relation: &Relation, commit: Lsn, view: &CatalogView) -> Result<Option<TableId>> {
        let SubscriptionWorker { subscription, position, members, .. } = &*self.worker;
        if commit.0 < position.applied || subscription.skip == Some(commit.0) {
            return Ok(None);
        }
        let name = || format!("{}.{}", relation.schema, relation.name);
        let is_copied = |copied_at| commit.0 < copied_at && !planted("subscription-repeats-copied");
        match members.get(&relation.id) {
            Some(member) if member.copied_at.is_some_and(is_copied) => Ok(None),
            Some(member) if view.table(member.table).is_some() => Ok(Some(member.table)),
            Some(_) => {
                let message = format!("logical replication target relation \"{}\" does not exist", name());
                Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(
                    "Create the table or take it out of the publication, \
                                and run ALTER SUBSCRIPTION ... REFRESH PUBLICATION.",
                ))
            }
            None if commit.0 < subscription.refreshed => Ok(None),
            None => {
                let message = format!("table \"{}\" is published, but is not part of the subscription", name());
                Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(
                    "Create the table if it is missing, and run ALTER SUBSCRIPTION ... REFRESH PUBLICATION.",
                ))
            }
        }
    }

    /// Commits at the end of the last event.
    async fn commit(&mut self, events: &[StreamEvent], changes: u64) -> Result<()> {
        let worker = &mut *self.worker;
        let applied = events.last().and_then(StreamEvent::end_lsn).unwrap_or_default().0.max(worker.position.applied);
        let (skip, moves) = (worker.subscription.skip, applied > worker.position.applied);
        let mut trail = applied_tail_of(&worker.position, &worker.subscription);
        for event in events {
            if let StreamEvent::Commit { commit, fingerprint, .. } = event {
                (trail.from, trail.commit) = (commit.0, Some(*fingerprint));
            }
        }
        worker.commit(SubscriptionPosition { applied, trail: Some(trail), ..worker.position.clone() }).await?;
        self.inbox.confirm(Lsn(applied));
        if let Some(skip) = skip.filter(|_| worker.subscription.skip.is_none()).map(Lsn) {
            let was_found =
                events.iter().any(|event| matches!(event, StreamEvent::Commit { commit, .. } if *commit == skip));
            let outcome = if was_found { "a transaction was skipped" } else { "no transaction to skip commits there" };
            tracing::warn!(subscription = worker.subscription.name, position = %skip, "{outcome}");
        }
        worker.job.update_progress(|heartbeat| heartbeat.rows_written += changes);
        if moves {
            worker.record_progress();
        }
        Ok(())
    }
}

/// The position of the commit to which the first event belongs.
fn first_commit_lsn(events: &[StreamEvent]) -> Option<Lsn> {
    match events.first()? {
        StreamEvent::Change { commit, .. } | StreamEvent::Commit { commit, .. } => Some(*commit),
        StreamEvent::Idle(_) => None,
    }
}

fn with_commit_position(error: Error, commit: Option<Lsn>) -> Error {
    match commit {
        Some(commit) => error.with_context(format!("source transaction finished at {commit}")),
        None => error,
    }
}
