//! Running statements: results, footers, timing, cancelling; and whole scripts.

use super::copy::{CopyData, CopyOrigin};
use super::foreign::with_foreign_dump_hint;
use super::keyboard::InterruptListener;
use super::meta;
use super::printer::Printer;
use super::safety::{DestructiveEffect, destructive_effect};
use super::script::{Script, ScriptItem};
use super::shell::Shell;
use super::split::{first_words, is_copy_in, single_source_table};
use super::waiting::WaitingIndicator;
use super::{literal, qualify_with_pg_catalog};
use crate::client::{ErrorKind, ExpectedInput, PromptStatus, ResultReceiver, RowCollector, SqlError, fetch};
use crate::exit::{ExitStatus, Failure};
use crate::render::{Format, ShownRowCount};
use quorate::sql::types::Encoding;
use std::fmt::Write as _;
use std::io::Write;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// Limit of the row count in a confirmation; beyond it the question says "more than".
const MAX_COUNTED_ROWS: usize = 1_000_000;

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
                return Ok(());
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
        let result = self.execute(sql, vertical, &mut copy);
        if result.is_err() && is_copy_in(sql) {
            copy.skip()?;
        }
        let (tag, shown) = result?;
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

    /// A dump names its encoding with `SET client_encoding`. The shell converts the file, so the session stays in
    /// UTF-8.
    fn adopt_client_encoding(&mut self) -> Result<(), SqlError> {
        let name = self.query_rows("SHOW client_encoding")?.rows.into_iter().flatten().flatten().next();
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
        self.session()?;
        if let Err(error) = self.run_to_completion(sql, out, copy) {
            self.note_failure(&error, sql);
            return Err(SqlError { statement: Some(sql.to_owned()), ..with_invisible_char_hint(error, sql) });
        }
        self.unknown = false;
        self.note_change(sql);
        Ok(())
    }

    /// Runs a statement into the output, without a footer; returns its tag and how much was shown.
    pub(super) fn execute(
        &mut self,
        sql: &str,
        vertical: bool,
        copy: &mut CopyData<'_>,
    ) -> Result<(Option<String>, Option<ShownRowCount>), SqlError> {
        let (style, errors) = (self.style(vertical), self.message_palette());
        let mut output = std::mem::replace(&mut self.output, super::output::Output::stdout());
        let mut printer = Printer::new(style, errors, &mut output);
        if style.format == Format::Insert {
            printer.table = self.settings.insert_table.clone().or_else(|| single_source_table(sql));
        }
        let done = self.submit(sql, &mut printer, copy);
        let outcome = (printer.tag.take(), printer.shown.take());
        let flushed = output.flush();
        self.output = output;
        done?;
        flushed.map_err(|error| SqlError::output_error(&error))?;
        Ok(outcome)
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

    /// Writes the footer of a result: row count, tag and time.
    pub(super) fn write_footer(
        &mut self,
        tag: Option<String>,
        shown: Option<ShownRowCount>,
        vertical: bool,
        took: Duration,
    ) -> Result<(), SqlError> {
        let style = self.style(vertical);
        let mut text = match (&tag, shown) {
            (_, Some(shown)) if style.format.is_human_readable() => rows_text(shown, style.format),
            (Some(tag), None) if style.format.is_human_readable() && !self.options.quiet => tag.clone(),
            _ => String::new(),
        };
        if self.settings.timing {
            let space = if text.is_empty() { "" } else { " " };
            write!(text, "{space}({})", duration_text(took)).unwrap_or_default();
        }
        if !self.options.interactive && style.format == Format::Table && shown.is_some() {
            text.push('\n');
        }
        if text.is_empty() { Ok(()) } else { self.print_output(&text) }
    }

    /// Updates the shell's view of the session after an error.
    fn note_failure(&mut self, error: &SqlError, sql: &str) {
        let [verb] = first_words::<1>(sql);
        let committing = matches!(verb.as_str(), "COMMIT" | "END");
        self.unknown |= error.is_ambiguous() || (committing && error.kind == ErrorKind::Connection);
        if error.sqlstate.as_deref() == Some("42P01") {
            self.schema().stale = true;
        }
    }

    fn note_change(&mut self, sql: &str) {
        let [verb] = first_words::<1>(sql);
        if matches!(verb.as_str(), "CREATE" | "ALTER" | "DROP" | "UNDROP" | "RESTORE" | "ROLLBACK" | "COMMIT" | "SET") {
            self.schema().stale = true;
        }
    }

    /// Whether the statement may run. An interactive user must confirm a destructive one.
    pub(super) fn is_confirmed(&mut self, sql: &str) -> bool {
        let asks = self.settings.safe && self.options.interactive && self.depth == 0;
        let Some(danger) = asks.then(|| destructive_effect(sql)).flatten() else { return true };
        let rows = self.count_affected_rows(&danger);
        if rows.as_deref() == Some("0") {
            return true;
        }
        self.flush();
        let answer = InterruptListener::new(&self.runtime)
            .and_then(|mut keyboard| keyboard.line(&danger.question(rows.as_deref())));
        let is_yes = answer.is_ok_and(|answer| matches!(answer.trim(), "y" | "Y" | "yes"));
        if !is_yes {
            self.print_message("Nothing was done.");
        }
        is_yes
    }

    /// The number of rows that the statement would affect; `None` if counting them could have side effects.
    fn count_affected_rows(&mut self, danger: &DestructiveEffect) -> Option<String> {
        let table = danger.table()?;
        if self.status() != PromptStatus::Idle {
            // In a block the count would take part in the transaction, or fail it.
            return None;
        }
        let runtime = self.runtime.clone();
        let connection = self.session().ok()?;
        // Reading a view, or a table with policies, would run code of its owner before the user has agreed to anything.
        let plain = "SELECT 1 FROM pg_class WHERE relkind IN ('r', 'p') AND NOT row_security_active(oid) AND oid =";
        let plain = qualify_with_pg_catalog(&format!("{plain} to_regclass({})", literal(table)));
        runtime.block_on(fetch(connection.as_mut(), &plain)).ok()?.pop()?;
        let sql = format!(
            "SELECT pg_catalog.count(*) FROM (SELECT 1 FROM {table} LIMIT {}) AS counted",
            MAX_COUNTED_ROWS + 1
        );
        let rows = runtime.block_on(fetch(connection.as_mut(), &sql)).ok()?;
        let count: usize = rows.first()?.first()?.as_deref()?.parse().ok()?;
        Some(if count > MAX_COUNTED_ROWS {
            format!("(more than {}) ", with_thousands_separators(MAX_COUNTED_ROWS)).trim_end().to_owned()
        } else {
            with_thousands_separators(count)
        })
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

/// Adds a hint if the statement has an invisible character. Text from web pages and word processors has such
/// characters, which SQL reads as part of a word.
fn with_invisible_char_hint(error: SqlError, sql: &str) -> SqlError {
    let blamed =
        error.span.and_then(|(start, _)| sql.get(start..)?.split_ascii_whitespace().next()).unwrap_or_default();
    match blamed.chars().find(|c| matches!(c, '\u{a0}' | '\u{200b}' | '\u{202f}' | '\u{feff}')) {
        Some(c) => error.with_hint(format!("The text has the invisible character U+{:04X} here.", u32::from(c))),
        None => error,
    }
}

pub(super) fn abandoned_statement_error() -> SqlError {
    let error = SqlError::interrupted("the statement was left while it was running");
    error.with_hint("It may still take effect. The next statement runs in a new session.")
}

fn rows_text(shown: ShownRowCount, format: Format) -> String {
    let noun = if shown.rows == 1 { "row" } else { "rows" };
    let cut = if shown.shown < shown.rows { format!(" ({} shown)", shown.shown) } else { String::new() };
    match format {
        Format::Table => format!("({} {noun})", shown.rows),
        _ => format!("{} {noun}{cut}", with_thousands_separators(shown.rows)),
    }
}

/// A number with commas.
pub(super) fn with_thousands_separators(number: usize) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A time for people: `0.4 ms`, `2.1 ms`, `612 ms`, `1.53 s`, `2 min 5 s`.
pub(super) fn duration_text(time: Duration) -> String {
    let ms = time.as_secs_f64() * 1000.0;
    match ms {
        ..100.0 => format!("{ms:.1} ms"),
        ..1000.0 => format!("{ms:.0} ms"),
        ..60_000.0 => format!("{:.2} s", ms / 1000.0),
        _ => format!("{} min {} s", time.as_secs() / 60, time.as_secs() % 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_times_are_for_people() {
        assert_eq!([0, 999, 1000, 1_234_567].map(with_thousands_separators), ["0", "999", "1,000", "1,234,567"]);
        let text = |ms: f64| duration_text(Duration::from_secs_f64(ms / 1000.0));
        assert_eq!(text(0.42), "0.4 ms");
        assert_eq!(text(612.4), "612 ms");
        assert_eq!(text(1534.0), "1.53 s");
        assert_eq!(text(125_000.0), "2 min 5 s");
    }

    #[test]
    fn cut_results_say_so() {
        assert_eq!(rows_text(ShownRowCount { rows: 5000, shown: 40 }, Format::Box), "5,000 rows (40 shown)");
        assert_eq!(rows_text(ShownRowCount { rows: 1, shown: 1 }, Format::Table), "(1 row)");
    }
}
