//! Sends the data of `COPY ... FROM STDIN` from a script, a file or standard input to the connection.
//!
//! Invariant: a COPY whose data cannot be read to their end is given up, so that no part of them is kept.
//! Invariant: the data in a script are consumed even if their COPY fails; they never run as statements.

use super::keyboard::InterruptListener;
use super::lex::{TokenKind, tokenize};
use super::run::{abandoned_statement_error, interruptible};
use super::script::Script;
use super::shell::Shell;
use super::source::LineSource;
use super::waiting::WaitingIndicator;
use crate::client::{ExpectedInput, Notice, ResultReceiver, SqlError};
use crate::render::notice_text;
use quorate::sql::types::Encoding;

/// Data are sent in pieces of about this size.
const CHUNK_BYTES: usize = 256 << 10;

/// A data file whose rows the shell converts for COPY.
pub(super) trait RowSource {
    /// Reads a line or a record, and appends the row that it completes; false at the end.
    fn read_row(&mut self, out: &mut Vec<u8>) -> Result<bool, SqlError>;
}

/// The lines that a COPY reads.
pub(super) struct CopyData<'a> {
    origin: CopyOrigin<'a>,
    lines: usize,
    ended: bool,
}

pub(super) enum CopyOrigin<'a> {
    /// The lines after the statement, up to `\.`.
    Script(&'a mut Script),
    /// All that is left of a file.
    File(LineSource),
    /// A data file, which shows its own progress.
    Rows(&'a mut dyn RowSource),
    /// Typed, or piped into a shell that has its statements from elsewhere.
    StandardInput,
}

impl<'a> CopyData<'a> {
    pub(super) fn new(origin: CopyOrigin<'a>) -> CopyData<'a> {
        CopyData { origin, lines: 0, ended: false }
    }

    /// The data of a statement that stands in this script.
    pub(super) fn from_script(script: &'a mut Script) -> CopyData<'a> {
        CopyData::new(if script.has_inline_copy_data() {
            CopyOrigin::Script(script)
        } else {
            CopyOrigin::StandardInput
        })
    }

    /// Skips the remaining data lines of a failed COPY in a script.
    pub(super) fn skip(&mut self) -> Result<(), SqlError> {
        while let (CopyOrigin::Script(script), false) = (&mut self.origin, self.ended) {
            self.ended = script.copy_line(Encoding::Utf8)?.is_empty();
        }
        Ok(())
    }

    /// Replaces `piece` by the next lines.
    fn read_chunk(
        &mut self,
        encoding: Encoding,
        keyboard: &mut InterruptListener,
        piece: &mut Vec<u8>,
    ) -> Result<(), SqlError> {
        piece.clear();
        let mut line = Vec::new();
        while piece.len() < CHUNK_BYTES && !self.ended {
            let mut has_row = false;
            match &mut self.origin {
                CopyOrigin::Script(script) => line = script.copy_line(encoding)?,
                CopyOrigin::File(source) => source.read_line(encoding, &mut line)?,
                CopyOrigin::Rows(rows) => has_row = rows.read_row(piece)?,
                CopyOrigin::StandardInput => match keyboard.line(">> ")? {
                    end if end.trim_end() == "\\." => line.clear(),
                    row => line = row.into_bytes(),
                },
            }
            self.ended = line.is_empty() && !has_row;
            self.lines += usize::from(!self.ended);
            piece.extend_from_slice(&line);
        }
        keyboard.check()
    }
}

impl Shell {
    /// Feeds the COPY that `sql` has begun, and ends it.
    pub(super) fn copy_in(
        &mut self,
        sql: &str,
        out: &mut dyn ResultReceiver,
        data: &mut CopyData<'_>,
    ) -> Result<(), SqlError> {
        let shows_waiting = self.options.interactive && self.terminal.stderr;
        let begin_waiting = |shell: &Shell, is_shown: bool| {
            let watched = shell.connection.as_deref().filter(|_| is_shown);
            watched.map(|connection| WaitingIndicator::begin(&shell.runtime, &shell.connector, connection))
        };
        let is_file = matches!(data.origin, CopyOrigin::Script(_) | CopyOrigin::File(_));
        let _sending = begin_waiting(self, shows_waiting && is_file);
        let sent = self.send(sql, data);
        let _committing = begin_waiting(self, self.shows_file_progress() && matches!(data.origin, CopyOrigin::Rows(_)));
        let Some(connection) = self.connection.as_mut() else { return sent };
        if let Err(error) = sent {
            // Ignore the server's answer, which only repeats the reason.
            drop(self.runtime.block_on(connection.copy_fail(&error.message)));
            return Err(error);
        }
        match self.runtime.block_on(interruptible(connection.canceller(), connection.copy_done(out))).transpose()? {
            Some(ExpectedInput::Done) => Ok(()),
            Some(ExpectedInput::CopyIn) => {
                self.runtime.block_on(connection.copy_fail("a second COPY in one statement"))
            }
            None => {
                self.connection = None;
                Err(abandoned_statement_error())
            }
        }
    }

    fn send(&mut self, sql: &str, data: &mut CopyData<'_>) -> Result<(), SqlError> {
        let mut keyboard = InterruptListener::new(&self.runtime)?;
        match data.origin {
            CopyOrigin::StandardInput if self.terminal.stdin => {
                self.print_message("Type one row per line. End with \\. on a line of its own.")
            }
            CopyOrigin::StandardInput if self.script_is_piped => {
                let error =
                    SqlError::usage_error("standard input holds the statements, so it has no data for this COPY");
                return Err(error.with_hint("Pass the statements with -e or -f."));
            }
            CopyOrigin::StandardInput => data.origin = CopyOrigin::File(LineSource::standard_input()),
            _ => {}
        }
        // With an ENCODING option the database converts the bytes.
        let encoding = if specifies_encoding(sql) { Encoding::Utf8 } else { self.encoding };
        let connection = self.connection.as_mut().ok_or_else(|| SqlError::connection_error("no connection"))?;
        let mut piece = Vec::new();
        while !data.ended {
            data.read_chunk(encoding, &mut keyboard, &mut piece)?;
            let Some(sent) = self.runtime.block_on(interruptible(connection.canceller(), connection.copy_data(&piece)))
            else {
                self.connection = None;
                return Err(abandoned_statement_error());
            };
            sent?;
        }
        Ok(())
    }

    /// Warns after `COPY 0`, unless the data were meant to be empty.
    pub(super) fn warn_of_no_rows(&mut self, data: &CopyData<'_>) {
        let (message, hint) = match (data.lines, &data.origin) {
            _ if !data.ended => return,
            (0, CopyOrigin::Script(script)) if script.lacks_end_marker => (
                "no rows were copied: the script ends after the COPY".to_owned(),
                "In a script the data follow the statement. \\copy ... FROM pstdin reads standard input.",
            ),
            (0, _) => return,
            (lines, _) => (
                format!("no rows were copied from {lines} {}", if lines == 1 { "line" } else { "lines" }),
                "A header line is not a row, and WHERE leaves rows out.",
            ),
        };
        self.warn(message, hint);
    }

    pub(super) fn warn(&mut self, message: String, hint: &str) {
        let warning = Notice { severity: "WARNING".to_owned(), message, detail: None, hint: Some(hint.to_owned()) };
        self.print_message(notice_text(&warning, self.message_palette()).trim_end());
    }
}

fn specifies_encoding(sql: &str) -> bool {
    let words: Vec<_> =
        tokenize(sql).filter(|piece| !matches!(piece.token, TokenKind::Space | TokenKind::Comment)).collect();
    words.windows(2).any(|pair| pair[0].is(sql, &["encoding"]) && pair[1].token == TokenKind::Text)
}
