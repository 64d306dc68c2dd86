//! Running statements: results, footers, timing, cancelling; and whole scripts.

mod savepoint;

use super::copy::{CopyData, CopyOrigin};
use super::foreign::with_foreign_dump_hint;
use super::hints::with_hints;
use super::meta;
use super::script::{Script, ScriptItem};
use super::shell::Shell;
use super::split::{first_words, is_copy_in};
use super::waiting::WaitingIndicator;
use crate::client::{ColumnType, ErrorKind, ExpectedInput, ResultReceiver, RowCollector, SqlError};
use crate::exit::{ExitStatus, Failure};
use crate::render::Format;
use quorate::sql::types::Encoding;
use std::sync::atomic::Ordering;
use tokio::time::Instant;

/// Why a script or a shell ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopReason {
    /// It was asked to (`\q`).
    Quit,
    /// An error that the user has seen.
    Failed(ExitStatus),
}

impl Shell {
    /// Runs all of a script.
    ///
    /// # Errors
    /// The first failure, already told; with `keep_going` at the end.
    pub fn run_script(&mut self, script: &mut Script) -> Result<(), StopReason> {
        self.script_is_piped |= script.is_standard_input;
        self.depth += 1;
        let done = self.run_inputs(script);
        self.depth -= 1;
        done
    }

    fn run_inputs(&mut self, script: &mut Script) -> Result<(), StopReason> {
        let name = script.name.clone();
        let place = |line| name.as_deref().map(|name| (name, line));
        loop {
            let input = script.next_input(self.encoding, &self.variables).map_err(|error| {
                self.show_error(&error, place(script.next_line()));
                StopReason::Failed(ExitStatus::Failed)
            })?;
            let Some(input @ (ScriptItem::Meta { line, .. } | ScriptItem::Statement { line, .. })) = input else {
                if !script.conditionals.is_open() {
                    return Ok(());
                }
                let error = SqlError::usage_error("the script ends before the \\endif of an \\if");
                return self.handle_script_error(&error, place(script.next_line()));
            };
            match self.run_item(input, script) {
                Ok(None) => {}
                Ok(Some(stop)) => return Err(stop),
                Err(error) => {
                    let error = match script.dumped_by.filter(|_| error.kind == ErrorKind::Statement) {
                        Some(database) => with_foreign_dump_hint(database, error),
                        None => error,
                    };
                    self.handle_script_error(&error, place(line))?;
                }
            }
        }
    }

    /// Runs a statement or a meta-command of a script; `Some` if that ends the script.
    pub(super) fn run_item(&mut self, input: ScriptItem, script: &mut Script) -> Result<Option<StopReason>, SqlError> {
        match input {
            ScriptItem::Meta { text, statement, .. } => {
                if let Some(sql) = statement {
                    self.last = sql;
                }
                let done = script.reject_command_separator(&text).and_then(|()| meta::run(self, &text, script));
                done.inspect_err(|_| script.poison_pending_statement())
            }
            ScriptItem::Statement { sql, .. } if sql == ";" => Ok(None),
            ScriptItem::Statement { sql, vertical, .. } => {
                if !self.is_confirmed(&sql) {
                    return Ok(Some(StopReason::Failed(ExitStatus::Interrupted)));
                }
                sql.clone_into(&mut self.last);
                self.with_pager(|shell| shell.run_statement(&sql, vertical, CopyData::from_script(script)))
                    .map(|()| None)
            }
        }
    }

    /// Handles an error in a script: ends the script, unless it runs with `keep_going`.
    fn handle_script_error(&mut self, error: &SqlError, place: Option<(&str, usize)>) -> Result<(), StopReason> {
        self.show_error(error, place);
        let exit = error.exit();
        let go_on = self.options.keep_going && error.kind == ErrorKind::Statement && exit != ExitStatus::Interrupted;
        if !go_on {
            return Err(StopReason::Failed(exit));
        }
        self.failed.get_or_insert(ExitStatus::Failed);
        Ok(())
    }

    /// The failure of a script that went on after errors, if there were any.
    pub fn outcome(&self) -> Result<(), Failure> {
        self.failed.map_or(Ok(()), |exit| Err(Failure::already_reported(exit)))
    }

    /// Runs one statement and shows its results.
    pub(super) fn run_statement(&mut self, sql: &str, vertical: bool, mut copy: CopyData<'_>) -> Result<(), SqlError> {
        let started = Instant::now();
        let is_redirected = self.next_output.is_some();
        let (mut tag, mut shown) = (None, None);
        let result = self.with_next_output(&mut |shell| {
            (tag, shown) = shell.execute(sql, vertical, &mut copy)?;
            // The count of rows goes with the rows. Tags and times stay on the screen.
            if is_redirected && shown.is_some() {
                shell.write_footer(tag.take(), shown.take(), vertical, started.elapsed())?;
            }
            Ok(())
        });
        if result.is_err() && is_copy_in(sql) {
            copy.skip()?;
        }
        result?;
        if tag.as_deref() == Some("COPY 0") {
            self.warn_of_no_rows(&copy);
        }
        let words = first_words(sql);
        if words == ["SET", "CLIENT_ENCODING"] {
            self.adopt_client_encoding()?;
        }
        // After COPY TO STDOUT the tag would become a line of the data.
        let is_data = words[0] == "COPY" && !is_copy_in(sql) && !(self.terminal.stdout && self.output.is_stdout());
        if is_data { Ok(()) } else { self.write_footer(tag, shown, vertical, started.elapsed()) }
    }

    /// Runs and shows a statement that is not part of a script.
    pub(super) fn show(&mut self, sql: &str, vertical: bool) -> Result<(), SqlError> {
        self.run_statement(sql, vertical, CopyData::new(CopyOrigin::StandardInput))
    }

    /// Runs a statement and keeps its result.
    pub(super) fn query_rows(&mut self, sql: &str) -> Result<RowCollector, SqlError> {
        let mut rows = RowCollector::default();
        self.submit(sql, &mut rows, &mut CopyData::new(CopyOrigin::StandardInput)).map(|()| rows)
    }

    /// Runs a statement and returns its first value that is not NULL.
    pub(super) fn query_value(&mut self, sql: &str) -> Result<Option<String>, SqlError> {
        Ok(self.query_rows(sql)?.rows.into_iter().flatten().flatten().next())
    }

    /// A dump names its encoding with `SET client_encoding`. The shell converts the file, so the session stays in
    /// UTF-8.
    fn adopt_client_encoding(&mut self) -> Result<(), SqlError> {
        let name = self.query_value("SHOW client_encoding")?;
        self.encoding = name.as_deref().and_then(Encoding::parse).unwrap_or_default();
        self.query_rows("SET client_encoding = 'UTF8'").map(drop)
    }

    /// Runs a statement into `out`, and notes what it changes for the shell.
    pub(super) fn submit(
        &mut self,
        sql: &str,
        out: &mut dyn ResultReceiver,
        copy: &mut CopyData<'_>,
    ) -> Result<(), SqlError> {
        self.send_statement(sql, &mut |shell, sql| shell.run_to_completion(sql, out, copy))?;
        self.unknown = false;
        self.note_change(sql);
        Ok(())
    }

    /// The columns that a statement would return. It does not run.
    pub(super) fn describe_result(&mut self, sql: &str) -> Result<Vec<ColumnType>, SqlError> {
        let (runtime, mut columns) = (self.runtime.clone(), Vec::new());
        self.send_statement(sql, &mut |shell, sql| {
            let session = shell.session()?;
            let Some(described) = runtime.block_on(interruptible(session.canceller(), session.describe(sql))) else {
                shell.connection = None;
                return Err(abandoned_statement_error());
            };
            described.map(|described| columns = described)
        })?;
        Ok(columns)
    }

    /// Calls `send` with the statement as the server is to see it, and adds the statement and hints to an error.
    fn send_statement(
        &mut self,
        sql: &str,
        send: &mut dyn FnMut(&mut Shell, &str) -> Result<(), SqlError>,
    ) -> Result<(), SqlError> {
        self.session()?;
        let sent =
            self.with_file_tables(sql, &mut |shell, sql| shell.with_error_rollback(sql, &mut |shell| send(shell, sql)));
        sent.map_err(|error| {
            self.note_failure(&error, sql);
            SqlError { statement: Some(sql.to_owned()), ..with_hints(error, sql) }
        })
    }

    /// Runs the statement to its end. An interrupt cancels it, and a second one abandons it.
    fn run_to_completion(
        &mut self,
        sql: &str,
        out: &mut dyn ResultReceiver,
        copy: &mut CopyData<'_>,
    ) -> Result<(), SqlError> {
        let runtime = self.runtime.clone();
        // Rows of other formats may be on the screen before the statement ends.
        let grid = matches!(self.settings.format, Format::Box | Format::Table);
        let shows_waiting = self.options.interactive && self.terminal.stderr && grid;
        let Some(connection) = self.connection.as_mut() else {
            return Err(SqlError::connection_error("no connection"));
        };
        let canceller = connection.canceller();
        self.running.store(true, Ordering::Release);
        let waiting = shows_waiting.then(|| WaitingIndicator::begin(&runtime, &self.connector, connection.as_ref()));
        let result = runtime.block_on(interruptible(canceller, connection.run(sql, out)));
        drop(waiting);
        self.running.store(false, Ordering::Release);
        match result {
            None => {
                self.connection = None;
                Err(abandoned_statement_error())
            }
            Some(Ok(ExpectedInput::CopyIn)) => self.copy_in(sql, out, copy),
            Some(done) => done.map(|_| ()),
        }
    }

    /// Updates the shell's view of the session after an error.
    fn note_failure(&mut self, error: &SqlError, sql: &str) {
        let [verb] = first_words::<1>(sql);
        let committing = matches!(verb.as_str(), "COMMIT" | "END");
        self.unknown |= error.is_ambiguous() || (committing && error.kind == ErrorKind::Connection);
    }
}

/// Waits for `work`. The first interrupt cancels it, and the second abandons it (`None`).
///
/// A separate task handles the interrupts, because `work` may compute for long without yielding.
pub(super) async fn interruptible<T>(
    canceller: crate::client::Canceller,
    work: impl Future<Output = Result<T, SqlError>>,
) -> Option<Result<T, SqlError>> {
    let (leave, left) = tokio::sync::oneshot::channel();
    let interrupts = tokio::spawn(async move {
        if tokio::signal::ctrl_c().await.is_ok() {
            canceller.cancel().await;
            if tokio::signal::ctrl_c().await.is_ok() && leave.send(()).is_err() {
                tracing::debug!("the statement ended before it was left");
            }
        }
    });
    let done = tokio::select! {
        done = work => Some(done),
        Ok(()) = left => None,
    };
    interrupts.abort();
    done
}

pub(super) fn abandoned_statement_error() -> SqlError {
    let error = SqlError::interrupted("the statement was left while it was running");
    error.with_hint("It may still take effect. The next statement runs in a new session.")
}
