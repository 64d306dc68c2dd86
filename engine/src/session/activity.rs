//! Tells the node's monitor what the session does, and counts its statements.
//!
//! ```text
//!   show(text) ─► measure(prepared) ─► attempts, commit ─► measured(result) ─► idle, or idle in transaction
//!                                                              └ rows or COPY data follow: open until they end
//! ```
//! A portal that is suspended counts as a statement that ends there.

use super::statement::execution::Execution;
use super::{Prepared, Session, TransactionStatus};
use crate::error::{Error, SqlState};
use quorate_exec::monitor::{ActivityState, FinishedStatement, SlowStatement, StatementStats};
use quorate_exec::settings::StatementLogLevel;
use quorate_net::runtime::Instant;
use quorate_txn::ObjectLockGate;
use std::sync::Arc;

/// The statement that a session is measuring.
#[derive(Default)]
pub(super) struct StatementMeasurement {
    /// The time at which the current text was shown, until its first statement begins.
    shown: Option<Instant>,
    running: Option<MeasuredStatement>,
    /// The session's statements stay out of all counters.
    is_off: bool,
}

struct MeasuredStatement {
    shape: Arc<StatementStats>,
    began: Instant,
    so_far: FinishedStatement,
    /// Its call has returned, and the client is fetching its rows or sending its data.
    is_open: bool,
    /// The stream of those rows.
    stream: Option<u64>,
}

impl Session {
    /// Keeps the session's statements out of the counters: those of the console would crowd out the ones that it shows.
    #[cfg(feature = "http")]
    pub(crate) fn exclude_from_statistics(&mut self) {
        self.measure.is_off = true;
    }

    /// Notes the connection that the session serves.
    pub(crate) fn set_peer(&self, peer: quorate_exec::monitor::ClientPeer, server: std::net::IpAddr) {
        self.state.activity.set_peer(peer, server);
        self.set_client_address(peer.client.ip());
    }

    /// Shows the text that the session begins to work on, which its statements may not repeat verbatim.
    pub(super) fn publish_query_text(&mut self, text: &str) {
        if self.measure.running.is_some() {
            self.end_open_measurement(Ok(0));
        }
        let now = self.gateway.runtime.now();
        self.state.activity.begin_statement(text, now);
        self.measure.shown = Some(now);
    }

    /// Begins to measure a statement. One that runs another, as EXECUTE does, is replaced by that.
    pub(super) fn begin_measurement(&mut self, prepared: &Prepared) {
        if self.measure.shown.is_none() {
            self.publish_query_text(&prepared.sql);
        }
        if self.settings.derived().log_statement != StatementLogLevel::None {
            self.audit_statement(prepared);
        }
        let Some(began) = self.measure.shown.take().filter(|_| !self.measure.is_off) else { return };
        let text = prepared.statement_text();
        let (role, database) = (self.identity.current_role().0, self.database_id.0);
        let shape = self.gateway.monitor.shapes.stats_for(&prepared.shape, text, role, database);
        self.measure.running = Some(MeasuredStatement {
            shape,
            began,
            so_far: FinishedStatement::default(),
            is_open: false,
            stream: None,
        });
    }

    /// When the running statement began, if it is measured.
    pub(super) fn statement_start_time(&self) -> Option<Instant> {
        self.measure.running.as_ref().map(|running| running.began)
    }

    /// Notes that the running statement uses the tables behind these gates.
    pub(super) fn record_tables_used(&self, gates: &[ObjectLockGate]) {
        if let Some(running) = &self.measure.running {
            running.shape.record_relations(gates.iter().map(|gate| gate.object));
        }
    }

    /// Notes that the running statement is about to be run again.
    pub(super) fn note_retry(&mut self) {
        if let Some(running) = &mut self.measure.running {
            running.so_far.retries += 1;
        }
    }

    /// Notes that the transaction in `last_commit` has just committed.
    pub(super) fn note_commit(&mut self) {
        let Some(last) = self.last_commit.as_ref().filter(|last| last.committed.commit_id.is_some()) else { return };
        if let Some(running) = &mut self.measure.running {
            running.so_far.path = Some(last.committed.path);
        }
        let history = &self.gateway.monitor.history;
        let now = history.now();
        if history.should_sample_commit(now) {
            history.commits.push(last.to_commit_sample(now, self.process_id));
        }
    }

    /// Notes the result of the call that began the statement.
    pub(super) fn record_statement_result(&mut self, result: &Result<Execution, Error>) {
        match result {
            Ok(execution) => self.record_execution_start(execution),
            Err(error) => self.end_measurement(Err(error)),
        }
    }

    /// Ends the measurement of a statement that is over, and leaves that of another open.
    pub(super) fn record_execution_start(&mut self, execution: &Execution) {
        match &mut self.measure.running {
            Some(running) if !execution.is_over() => (running.is_open, running.stream) = (true, execution.stream),
            _ => self.end_measurement(Ok(execution.tag().rows.unwrap_or(0))),
        }
    }

    /// Shows the session as idle, without counting the statement that it has begun.
    pub(super) fn discard_measurement(&mut self) {
        self.measure.running = None;
        self.publish_transaction_state();
    }

    /// Ends the measurement of the open statement, if there is one, with this number of rows.
    pub(super) fn end_open_measurement(&mut self, rows: Result<u64, &Error>) {
        let Some(open) = self.measure.running.as_ref().filter(|running| running.is_open) else { return };
        if let Err(error) = rows {
            // An open statement without a stream of rows is a COPY FROM.
            let level = if open.stream.is_some() { StatementLogLevel::All } else { StatementLogLevel::Mod };
            let shape = open.shape.clone();
            self.audit_error(level, shape.text(), error);
        }
        self.end_measurement(rows);
    }

    /// Ends the measurement of the open statement, if it belongs to this stream.
    pub(super) fn end_stream_measurement(&mut self, stream: u64, rows: Result<u64, &Error>) {
        if self.measure.running.as_ref().is_some_and(|running| running.stream == Some(stream)) {
            self.end_measurement(rows);
        }
    }

    /// Shows the state of the transaction after something other than a statement has changed it, or a text has run none.
    pub(super) fn publish_transaction_state(&mut self) {
        if self.measure.running.is_none() {
            self.measure.shown = None;
            self.end_measurement(Ok(0));
        }
    }

    /// Whether a text is shown of which no statement has run.
    pub(super) fn has_unexecuted_query_text(&self) -> bool {
        self.measure.shown.is_some()
    }

    fn end_measurement(&mut self, rows: Result<u64, &Error>) {
        let state = match self.transaction_status() {
            TransactionStatus::Idle => ActivityState::Idle,
            TransactionStatus::Open => ActivityState::InTransaction,
            TransactionStatus::Failed => ActivityState::Failed,
        };
        let transaction = self.block.as_ref().filter(|block| block.explicit).map(|block| block.now);
        let now = self.gateway.runtime.now();
        let Some(MeasuredStatement { shape, began, so_far, .. }) = self.measure.running.take() else {
            return self.state.activity.mark_idle(state, transaction, now, None);
        };
        let finished = FinishedStatement {
            took: now - began,
            rows: rows.unwrap_or(0),
            lock_wait: self.state.keeper.take_lock_wait(),
            error: rows.err().map(|error| error.sqlstate().unwrap_or(SqlState::INTERNAL_ERROR)),
            ..so_far
        };
        shape.record_execution(&finished);
        self.state.activity.mark_idle(state, transaction, now, Some((shape.query_id(), &finished)));
        if self.settings.derived().slow_after.is_some_and(|limit| finished.took >= limit) {
            self.log_slow_statement(&shape, &finished);
        }
    }

    #[cold]
    fn log_slow_statement(&self, shape: &StatementStats, finished: &FinishedStatement) {
        let last = self.last_commit.as_ref().filter(|_| finished.path.is_some());
        let commit_id = last.and_then(|last| last.committed.commit_id).map(|id| id.0);
        let sqlstate = finished.error.map(|state| state.as_str().to_owned());
        tracing::info!(
            duration_ms = finished.took.as_millis() as u64,
            lock_wait_ms = finished.lock_wait.as_millis() as u64,
            retries = finished.retries,
            rows = finished.rows,
            user = &*self.user,
            database = &*self.database,
            pid = self.process_id,
            commit_id,
            sqlstate = sqlstate.as_deref(),
            query = shape.text(),
            "slow statement"
        );
        let history = &self.gateway.monitor.history;
        history.slow.push(SlowStatement {
            time: history.now(),
            pid: self.process_id,
            user: self.user.to_string(),
            database: self.database.to_string(),
            took: finished.took,
            rows: finished.rows,
            retries: finished.retries,
            lock_wait: finished.lock_wait,
            sqlstate,
            query_id: shape.query_id(),
            query: shape.text().to_owned(),
            commit: commit_id.zip(last).map(|(id, last)| (id, last.recorded_trace())),
        });
    }
}
