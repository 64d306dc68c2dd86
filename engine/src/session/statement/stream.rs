//! Streams: statements whose rows the client has not all fetched yet.
//!
//! ```text
//!   execute ─► first rows ─► fetch ─► fetch ───────────────────────► done
//!                                       │ another statement is about to change definitions, or to move S
//!                                       └─► all other rows, at once ─► fetch ─► done
//! ```
//! A stream has its own snapshot of the transaction's writes. Before DDL, and before the transaction catches up with other
//! commits, its remaining rows are read into memory; a stream that is too large for that ends with an error. One that locks its
//! rows as they are fetched is not read ahead, since it would take them all from other workers.
//!
//! Invariant: a stream reads nothing that a later statement has written.

use crate::error::{Error, SqlState};
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::{Execution, Row, Session};
use parking_lot::Mutex;
use quorate_exec::{PlanRun, RunOutcome};
use quorate_planner::catalog::TableId;
use quorate_storage::Feature;
use quorate_txn::Isolation;
use std::sync::Arc;
use std::time::Duration;

/// A running statement. Its transaction owns it, and ends it.
pub(in crate::session) struct RowStream {
    pub(in crate::session) run: Box<PlanRun>,
    /// The remaining `statement_timeout`; the time between an embedded program's fetches does not count.
    left: Option<Duration>,
    /// Rows that were read before they were asked for.
    ahead: Vec<Row>,
    /// The stream's result, if it ended while it was read ahead.
    end: Option<Result<(), Error>>,
    /// For a cursor or portal: the tables that it reads.
    pub(in crate::session) tables: Option<Arc<[TableId]>>,
}

impl Session {
    /// Keeps a run to be continued later, and returns its number.
    pub(super) fn register_stream(&mut self, run: Box<PlanRun>, left: Option<Duration>) -> u64 {
        self.streams += 1;
        self.put_stream(self.streams, RowStream { run, left, ahead: Vec::new(), end: None, tables: None });
        self.streams
    }

    /// As [`Session::register_stream`], for a cursor that has not begun. It computes up to `first_rows` rows now, while
    /// a conflict can still restart the statement that opens it.
    pub(in crate::session) async fn register_cursor_stream(
        &mut self,
        mut run: Box<PlanRun>,
        tables: Option<Arc<[TableId]>>,
        first_rows: usize,
    ) -> Result<u64, Error> {
        let mut ahead = Vec::new();
        let mut is_over = self.prefetch_locked_rows(&mut run, &mut ahead).await?;
        if first_rows > 0 && ahead.is_empty() && !is_over {
            run.set_cursor_fetch_count(first_rows);
            match self.pull_rows(&mut run).await? {
                RunOutcome::Rows(rows) => ahead = rows,
                RunOutcome::Done => is_over = true,
            }
        }
        self.streams += 1;
        self.put_stream(self.streams, RowStream { run, left: None, ahead, end: is_over.then_some(Ok(())), tables });
        Ok(self.streams)
    }

    /// At READ COMMITTED a query restarts if it has to lock a row that others have changed, which is impossible once
    /// its client has seen rows. So unless it can go on past such a row, it takes its locks first, as far as the rows fit
    /// in memory. Returns whether it reached its end. From here on, the statements of its routines restart alone.
    #[crate::boxed]
    pub(super) async fn prefetch_locked_rows(&mut self, run: &mut PlanRun, rows: &mut Vec<Row>) -> Result<bool, Error> {
        let begins_anew = self.block.as_ref().is_some_and(|block| block.isolation == Isolation::ReadCommitted);
        if begins_anew {
            run.enable_step_retries();
        }
        if !begins_anew || run.program().lock().is_none() || self.locks_lazily(run) {
            return Ok(false);
        }
        while let RunOutcome::Rows(more) = self.pull_rows(run).await? {
            // An idle cursor must leave memory for the statements of others.
            let memory = &mut run.env_mut().memory;
            let fits = memory.charge_rows(&more).is_ok() && !memory.is_cache_budget_full();
            rows.extend(more);
            if !fits {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn locks_lazily(&self, run: &PlanRun) -> bool {
        self.gateway.client.version().has(Feature::LockRules) && run.program().locks_lazily()
    }

    /// Tells the query of a cursor that `count` more rows are about to be fetched.
    pub(super) fn hint_fetch_count(&mut self, number: u64, count: usize) {
        if let Some(stream) = self.block.as_mut().and_then(|block| block.streams.get_mut(&number)).map(Mutex::get_mut) {
            stream.run.set_cursor_fetch_count(count.saturating_sub(stream.ahead.len()));
        }
    }

    /// A stream, if its transaction is still open; [`Session::put_stream`] puts it back.
    pub(super) fn take_stream(&mut self, number: u64) -> Option<RowStream> {
        self.block.as_mut()?.streams.remove(&number).map(Mutex::into_inner)
    }

    pub(super) fn put_stream(&mut self, number: u64, stream: RowStream) {
        if let Some(block) = &mut self.block {
            block.streams.insert(number, Mutex::new(stream));
        }
    }

    /// Gives the stream of an execution the running statement's remaining time, however long its rows took to send.
    pub(crate) fn sync_stream_deadline(&mut self, execution: &Execution) {
        let Some(number) = execution.stream else { return };
        let left = self.time_left();
        if let Some(stream) = self.block.as_mut().and_then(|block| block.streams.get_mut(&number)) {
            stream.get_mut().left = left;
        }
    }

    /// The next rows of a stream.
    pub(super) async fn next_rows(&mut self, stream: &mut RowStream) -> Result<RunOutcome, Error> {
        if !stream.ahead.is_empty() {
            return Ok(RunOutcome::Rows(std::mem::take(&mut stream.ahead)));
        }
        match stream.end.take() {
            Some(end) => end.map(|()| RunOutcome::Done),
            None => self.pull_stream(stream).await,
        }
    }

    /// Gives the open transaction the present `lock_timeout`, for a fetch, which begins no statement there.
    pub(in crate::session) fn sync_lock_timeout(&mut self) {
        let limit = self.lock_timeout();
        if let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut()) {
            txn.set_lock_timeout(limit);
        }
    }

    async fn pull_stream(&mut self, stream: &mut RowStream) -> Result<RunOutcome, Error> {
        if let Some(view) = self.block.as_ref().and_then(|block| block.view.as_ref()) {
            stream.run.resume(&self.settings, view);
        }
        self.sync_lock_timeout();
        let (cancel, runtime) = (self.cancel.clone(), self.gateway.runtime.clone());
        let pulling = std::pin::pin!(self.pull_rows(&mut stream.run));
        run_with_cancel_and_timeout(&cancel, &runtime, &mut stream.left, pulling).await
    }

    /// Reads the streams to their ends: what they read is about to change. A stream's error is returned by its next fetch.
    pub(in crate::session) async fn materialize_streams(&mut self) {
        if self.block.as_ref().is_some_and(|block| !block.streams.is_empty()) {
            self.read_streams().await;
        }
    }

    #[crate::boxed]
    async fn read_streams(&mut self) {
        let Some(block) = &mut self.block else { return };
        let mut streams = std::mem::take(&mut block.streams);
        for stream in streams.values_mut().map(Mutex::get_mut) {
            if self.locks_lazily(&stream.run) {
                continue;
            }
            while stream.end.is_none() {
                match self.pull_stream(stream).await {
                    Ok(RunOutcome::Rows(rows)) => match stream.run.env_mut().memory.charge_rows(&rows) {
                        Ok(()) => stream.ahead.extend(rows),
                        Err(_) => stream.end = Some(Err(read_ahead_limit_error())),
                    },
                    Ok(RunOutcome::Done) => stream.end = Some(Ok(())),
                    Err(error) => stream.end = Some(Err(error)),
                }
            }
        }
        if let Some(block) = &mut self.block {
            block.streams = streams;
        }
    }
}

fn read_ahead_limit_error() -> Error {
    Error::new(SqlState::OUT_OF_MEMORY, "the rest of the rows does not fit in memory")
        .with_detail(
            "Another statement of the transaction ran while they were being fetched, so they had to be read first.",
        )
        .with_hint("Fetch all rows before the next statement, or run that in another session.")
}
