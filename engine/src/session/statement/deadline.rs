//! The deadline of a statement: `statement_timeout` from its parsing to its last row sent.
//!
//! ```text
//!    a text          begins before it is parsed, and again after each of its statements
//!    Parse, Bind     begin it for the Execute that follows, if that has arrived with them
//!    Execute, FETCH  of a running portal or cursor have a deadline of their own
//! ```
//! The time between the fetches of an embedded program does not count: see `RowStream::left`.
//!
//! Invariant: a statement whose changes are committed is not stopped while its rows are sent.

use crate::error::{Error, SqlState};
use crate::session::Session;
use crate::session::cancel::{run_with_cancel_and_timeout, with_cancel_reason};
use futures::TryFutureExt as _;
use quorate_net::runtime::{Instant, Runtime};
use quorate_planner::catalog::CatalogView;
use quorate_planner::parser::{self, Statement};
use quorate_types::interrupt::Interrupt;
use std::sync::Arc;
use std::time::Duration;

#[derive(Default)]
pub(in crate::session) struct Deadline {
    at: Option<Instant>,
    /// The listener has begun the statement with an earlier message.
    is_held: bool,
}

impl Deadline {
    pub(in crate::session) fn at(&self) -> Option<Instant> {
        self.at
    }

    fn remaining_time(&self, runtime: &Runtime) -> Option<Duration> {
        Some(self.at?.saturating_duration_since(runtime.now()))
    }
}

impl Session {
    /// The current catalog, unless the statement is cancelled or takes too long.
    #[crate::boxed]
    pub(crate) async fn catalog_for_statement(&self) -> Result<Arc<CatalogView>, Error> {
        let view = self.run_stoppable(self.current_catalog()).await;
        if view.as_ref().is_err_and(|error| error.is(SqlState::QUERY_CANCELED)) {
            self.gateway.read_catalog_in_background();
        }
        view
    }

    /// Awaits work of the statement that may be dropped, unless it is cancelled or takes too long.
    pub(in crate::session) async fn run_stoppable<T, E: Into<Error>>(
        &self,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<T, Error> {
        let work = std::pin::pin!(work.map_err(Into::into));
        run_with_cancel_and_timeout(&self.cancel, &self.gateway.runtime, &mut self.time_left(), work).await
    }

    /// Begins a statement, and clears any older cancel request.
    pub(super) fn begin_statement(&mut self) {
        if !self.deadline.is_held {
            self.cancel.reset();
            self.renew_deadline();
        }
    }

    /// Begins a statement that several messages share, unless one has begun.
    pub(crate) fn begin_shared_statement(&mut self) {
        self.begin_statement();
        self.deadline.is_held = true;
    }

    /// Ends the shared statement, so that the next message begins another.
    pub(crate) fn end_shared_statement(&mut self) {
        self.deadline.is_held = false;
    }

    pub(in crate::session) fn renew_deadline(&mut self) {
        let timeout = self.settings.derived().statement_timeout;
        if timeout > 0 || self.deadline.at.is_some() {
            self.deadline.at = (timeout > 0).then(|| self.gateway.runtime.now() + Duration::from_millis(timeout));
            self.cancel.set_send_deadline(self.deadline.at.map(|at| (self.gateway.runtime.clone(), at)));
        }
    }

    pub(crate) fn time_left(&self) -> Option<Duration> {
        self.deadline.remaining_time(&self.gateway.runtime)
    }

    /// Runs work of the statement that does not wait, unless it is cancelled or takes too long.
    pub(crate) fn run_interruptible<T>(&self, work: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        self.interrupt().watch_sync(work).map_err(|error| with_cancel_reason(error, &self.cancel))
    }

    pub(super) fn interrupt(&self) -> Interrupt {
        Interrupt::new(self.gateway.runtime.clock(), self.cancel.signals(), self.deadline.at)
    }

    pub(in crate::session) fn parse(&self, sql: &str) -> Result<Vec<Statement>, Error> {
        self.run_interruptible(|| parser::parse(sql))
    }
}
