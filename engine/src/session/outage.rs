//! Waits that a cancel request or `statement_timeout` ends only during an outage.
//!
//! A commit, and the cleanup after a statement, must finish if they can, however late. Without a majority they cannot.
//!
//! ```text
//!   stopped ─► a short grace ─► probe the voters ─ a majority answers ─► wait on, and probe again
//!                                                └ none does ──────────► stop waiting
//! ```
//! Invariant: a commit that is no longer awaited goes on in a task, and its client gets 40003.

use super::{CancelHandle, Session};
use crate::error::{Error, SqlState};
use futures::future::{Either, select};
use quorate_net::runtime::Instant;
use quorate_txn::Client;
use quorate_txn::router::RangeFilter;
use std::pin::pin;
use std::time::Duration;

/// How long work may go on after its statement was stopped, before the first probe. Most of it is done by then.
const STOP_GRACE: Duration = Duration::from_millis(50);
/// The pause between two probes that have found a majority.
const PROBE_INTERVAL: Duration = Duration::from_millis(250);

/// Watches for the stop of a statement during an outage. A node without a network has no outages, and no watch.
pub(super) struct OutageWatch(Option<WatchedStatement>);

struct WatchedStatement {
    cancel: CancelHandle,
    client: Client,
    deadline: Option<Instant>,
}

impl WatchedStatement {
    /// Returns the reason of the stop, once `ranges` lack a majority.
    async fn await_stop_in_outage(&self, ranges: impl Fn() -> RangeFilter) -> Error {
        let runtime = self.client.router().runtime();
        let reason = self.cancel.wait_for_stop(runtime, self.deadline).await;
        runtime.sleep(STOP_GRACE).await;
        while !self.client.is_stalled_by_outage(ranges()).await {
            runtime.sleep(PROBE_INTERVAL).await;
        }
        self.cancel.note_outage();
        reason
    }
}

impl OutageWatch {
    /// Awaits a commit that needs `ranges`. The error is the reason why the caller must leave it to a task.
    pub(super) async fn await_commit<F: Future + Unpin>(
        &self,
        commit: &mut F,
        ranges: impl Fn() -> RangeFilter,
    ) -> Result<F::Output, Error> {
        let Some(statement) = &self.0 else { return Ok(commit.await) };
        match select(commit, pin!(statement.await_stop_in_outage(ranges))).await {
            Either::Left((result, _)) => Ok(result),
            Either::Right((reason, _)) => Err(reason),
        }
    }

    /// Runs work that may be dropped, unless the statement is stopped during an outage.
    pub(super) async fn run<T, E: Into<Error>>(
        &self,
        mut work: impl Future<Output = Result<T, E>> + Unpin,
    ) -> Result<T, Error> {
        // One probe serves all further steps of the statement, or their delays would add up.
        if let Some(statement) = self.0.as_ref().filter(|statement| statement.cancel.has_met_outage()) {
            let result = futures::future::poll_immediate(work).await;
            return result.ok_or_else(|| statement.cancel.stop_reason())?.map_err(Into::into);
        }
        self.await_commit(&mut work, || RangeFilter::ALL).await?.map_err(Into::into)
    }
}

impl Session {
    pub(super) fn outage_watch(&self) -> OutageWatch {
        let client = &self.gateway.client;
        OutageWatch(client.is_networked().then(|| WatchedStatement {
            cancel: self.cancel.clone(),
            client: client.clone(),
            deadline: self.deadline.at(),
        }))
    }

    /// Releases the named locks that no claim needs. After a stop during an outage, that goes on in the background.
    pub(super) async fn release_unneeded_locks(&self) {
        if !self.state.keeper.has_no_unneeded_locks() {
            self.release_unneeded_locks_slow_path().await;
        }
    }

    #[crate::boxed]
    async fn release_unneeded_locks_slow_path(&self) {
        let release = pin!(async {
            self.state.release_unneeded_locks().await;
            Ok::<(), Error>(())
        });
        if let Err(reason) = self.outage_watch().run(release).await {
            tracing::debug!(%reason, "the release of named locks is not awaited");
        }
    }
}

/// Adds to an error 40003 that its commit was left to a task for this `reason`.
pub(super) fn with_handover_detail(error: Error, reason: Error) -> Error {
    let detail = "The statement was stopped while a range that it needs had no majority. It may still take effect.";
    error.with_detail(detail).with_source(reason)
}

/// Whether the outcome of a commit is unknown because its client has asked not to wait for it.
pub(crate) fn is_handed_over_commit(error: &Error) -> bool {
    let reason = std::error::Error::source(error).and_then(|source| source.downcast_ref::<Error>());
    error.is_ambiguous()
        && reason.is_some_and(|reason| reason.is(SqlState::QUERY_CANCELED) || reason.is(SqlState::ADMIN_SHUTDOWN))
}
