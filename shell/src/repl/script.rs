//! Statements from a file, a pipe or an argument, one after the other, as they arrive.

mod conditionals;

use super::foreign::detect_dump_source;
use super::source::LineSource;
use super::split::{
    QueryBufferEffect, is_blank, is_copy_in, is_meta, leading_blank_len, split_command, split_first_statement,
};
use super::variables::Variables;
use crate::client::SqlError;
pub(super) use conditionals::CONDITIONAL_COMMANDS;
use conditionals::Conditionals;
use quorate::sql::types::Encoding;
use std::path::{Path, PathBuf};

/// One item of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScriptItem {
    /// A statement.
    Statement {
        /// The SQL text, including the semicolon, after variables have been substituted.
        sql: String,
        /// The line on which it begins, from 1.
        line: usize,
        /// Whether to show its result one value per line.
        vertical: bool,
    },
    /// A meta-command.
    Meta {
        /// Its text, from the backslash or dot on.
        text: String,
        /// The unfinished statement before it, as in `SELECT 1 \watch`.
        statement: Option<String>,
        /// The line on which both begin, from 1.
        line: usize,
    },
}

/// Text with statements in it.
pub struct Script {
    /// How errors name it; none for an argument of the command line.
    pub name: Option<String>,
    /// Whether it is read from standard input, which then has no data for anything else.
    pub(super) is_standard_input: bool,
    /// Whether it has ended in the data of a COPY, without `\.`.
    pub(super) lacks_end_marker: bool,
    /// The other database system that wrote this script as a dump, if any.
    pub(super) dumped_by: Option<&'static str>,
    /// The directory of its file, for `\ir`; empty if it has none.
    pub(super) directory: PathBuf,
    pub(super) conditionals: Conditionals,
    source: LineSource,
    /// Text that was read and is not a complete statement yet.
    pending: String,
    /// The start of a statement that a command has interrupted: its end in `pending`, and its text with the values that
    /// variables had before the command.
    head: Option<(usize, String)>,
    /// Whether the script was typed at the prompt, so that more text may follow its end.
    is_typed: bool,
    /// The line on which `pending` begins.
    line: usize,
    /// Lines of COPY data since `pending` last grew.
    data_lines: usize,
    ended: bool,
}

impl Script {
    fn new(name: Option<String>, source: LineSource) -> Script {
        Script {
            name,
            is_standard_input: false,
            lacks_end_marker: false,
            dumped_by: None,
            directory: PathBuf::new(),
            conditionals: Conditionals::default(),
            source,
            pending: String::new(),
            head: None,
            is_typed: false,
            line: 1,
            data_lines: 0,
            ended: false,
        }
    }

    /// The text of a file.
    pub fn open(path: &Path) -> Result<Script, SqlError> {
        let script = Script::new(Some(path.display().to_string()), LineSource::open(path)?);
        // Absolute, since `\cd` may follow.
        let mut directory = std::path::absolute(path).unwrap_or_default();
        directory.pop();
        Ok(Script { directory, ..script })
    }

    /// A script on standard input.
    pub fn standard_input() -> Script {
        Script { is_standard_input: true, ..Script::new(Some("<stdin>".to_owned()), LineSource::standard_input()) }
    }

    /// The text of an argument.
    pub fn of_argument(text: &str) -> Script {
        Script::new(None, LineSource::of_text(text))
    }

    /// The text that was typed at the prompt. A statement that it leaves interrupted does not run.
    pub(super) fn typed(text: &str) -> Script {
        Script { is_typed: true, ..Script::of_argument(text) }
    }

    /// The statement that a command has interrupted, as far as it was read.
    pub(super) fn into_interrupted_statement(self) -> Option<String> {
        self.head.map(|(_, text)| text)
    }

    /// The statement that the running command has interrupted.
    pub(super) fn interrupted_statement(&self) -> Option<&str> {
        self.head.as_ref().map(|(_, text)| text.as_str())
    }

    /// `\r`
    pub(super) fn discard_interrupted_statement(&mut self) {
        if let Some((end, _)) = self.head.take() {
            self.advance(end);
        }
    }

    /// Refuses psql's `\\` in a command that has interrupted a statement: the SQL after it would be lost.
    pub(super) fn reject_command_separator(&self, command: &str) -> Result<(), SqlError> {
        let goes_on = !command.starts_with("\\!") && command.split('\'').step_by(2).any(|bare| bare.contains("\\\\"));
        if self.head.is_some() && goes_on {
            return Err(SqlError::usage_error("\\\\ does not end a command").with_hint("Go on in the next line."));
        }
        Ok(())
    }

    /// Called when a backslash command in the middle of a statement fails. Keeps the statement from running as if a
    /// mistyped `\r` or `\if` were not there.
    pub(super) fn poison_pending_statement(&mut self) {
        if self.is_typed {
            // The rest of what was typed is dropped, so the start alone must not return to the prompt.
            self.head = None;
        } else if let Some((_, text)) = &mut self.head {
            // Append a syntax error, which also fails an open transaction.
            text.push_str("\n\\");
        }
    }

    /// The next statement or meta-command; `None` at the end. The last statement needs no semicolon.
    pub(super) fn next_input(
        &mut self,
        encoding: Encoding,
        variables: &Variables,
    ) -> Result<Option<ScriptItem>, SqlError> {
        if self.conditionals.is_skipping() {
            self.skip_to_command(encoding)
        } else {
            self.read_item(encoding, variables)
        }
    }

    /// Drops the SQL of a skipped branch, up to the next command. A statement that began before the branch stays.
    fn skip_to_command(&mut self, encoding: Encoding) -> Result<Option<ScriptItem>, SqlError> {
        // Set the unfinished statement aside.
        let (first_line, head) = (self.line, self.head.take());
        let written = head.as_ref().map_or(String::new(), |(end, _)| self.pending[..*end].to_owned());
        self.advance(written.len());
        let last_line = self.line;

        let command = loop {
            match self.read_item(encoding, &Variables::default())? {
                Some(ScriptItem::Meta { text, line, .. }) => break ScriptItem::Meta { text, line, statement: None },
                Some(ScriptItem::Statement { sql, .. }) if is_copy_in(&sql) => self.skip_copy_data()?,
                Some(ScriptItem::Statement { .. }) => {}
                None => return Ok(None),
            }
        };
        self.discard_interrupted_statement();

        // Put it back, with an empty line for each skipped one, so that its errors name the right line.
        if head.is_some() {
            let gap = if self.line > last_line { "\n".repeat(self.line - last_line) } else { " ".to_owned() };
            self.pending.insert_str(0, &(written + &gap));
            (self.line, self.head) = (first_line, head);
        }
        Ok(Some(command))
    }

    /// Passes over the data of a COPY in a skipped branch.
    pub(super) fn skip_copy_data(&mut self) -> Result<(), SqlError> {
        while !self.copy_line(Encoding::Utf8)?.is_empty() {}
        Ok(())
    }

    fn read_item(&mut self, encoding: Encoding, variables: &Variables) -> Result<Option<ScriptItem>, SqlError> {
        let mut look = true;
        loop {
            if let Some(input) = look.then(|| self.take(variables)).flatten() {
                return Ok(Some(input));
            }
            if self.ended {
                return Ok(self.take_last(variables));
            }
            self.line += std::mem::take(&mut self.data_lines);
            let (line, fresh) = (self.source.text_line(encoding)?, is_blank(&self.pending));
            self.ended = line.is_empty();
            if fresh {
                // Otherwise each line of a long run of comments would scan all those before it.
                self.advance(self.pending.len());
            }
            if self.line == 1 && self.pending.is_empty() && self.name.is_some() {
                self.dumped_by = self.dumped_by.or(detect_dump_source(&line));
            }
            // Files that were joined have a byte-order mark each.
            self.pending.push_str(if fresh { line.trim_start_matches('\u{feff}') } else { &line });
            // Split again only if the new line may end a statement.
            look = fresh || line.contains([';', '\\']) || self.ended;
        }
    }

    /// The number of the line that is read next.
    pub(super) fn next_line(&self) -> usize {
        self.line + count_newlines(&self.pending)
    }

    /// Whether the data of a COPY are the next lines. An argument without more lines leaves them to standard input.
    pub(super) fn has_inline_copy_data(&mut self) -> bool {
        self.name.is_some() || !self.source.peek_bytes().trim_ascii().is_empty()
    }

    /// A line of COPY data; empty after `\.` or at the end. The rest of the statement's own line runs afterwards.
    pub(super) fn copy_line(&mut self, encoding: Encoding) -> Result<Vec<u8>, SqlError> {
        let line = self.source.line(encoding)?;
        self.data_lines += 1;
        self.lacks_end_marker = line.is_empty();
        let is_end = matches!(&line[..], b"\\." | b"\\.\n" | b"\\.\r" | b"\\.\r\n");
        Ok(if is_end { Vec::new() } else { line })
    }

    fn take(&mut self, variables: &Variables) -> Option<ScriptItem> {
        let blank = leading_blank_len(&self.pending);
        if is_meta(&self.pending[blank..]) {
            return Some(self.take_meta(blank, None));
        }
        let cut = split_first_statement(&self.pending)?;
        let (used, end) = (self.pending.len() - cut.rest.len(), cut.skipped + cut.sql.len());
        let (command, vertical) = (cut.command, cut.vertical);
        let sql = self.interpolated_statement(end, variables);
        Some(match command {
            Some(QueryBufferEffect::Takes) => self.take_meta(used, Some(sql)),
            Some(QueryBufferEffect::Interrupts) => {
                self.head = Some((end, sql));
                let line = self.line + count_newlines(&self.pending[..used]);
                let (text, command_end) = self.command_at(used);
                self.pending.drain(used..command_end);
                ScriptItem::Meta { text, line, statement: None }
            }
            None => {
                let line = self.line + count_newlines(&self.pending[..blank]);
                self.advance(used);
                ScriptItem::Statement { sql, line, vertical }
            }
        })
    }

    /// The statement in `pending` up to `end`, with the values of variables.
    fn interpolated_statement(&mut self, end: usize, variables: &Variables) -> String {
        let (start, head) = self.head.take().unwrap_or_else(|| (leading_blank_len(&self.pending), String::new()));
        head + &variables.interpolate(self.pending.get(start..end).unwrap_or_default())
    }

    fn take_meta(&mut self, start: usize, statement: Option<String>) -> ScriptItem {
        let line = self.line + count_newlines(&self.pending[..leading_blank_len(&self.pending)]);
        let (text, end) = self.command_at(start);
        self.advance(end);
        ScriptItem::Meta { text, line, statement }
    }

    fn take_last(&mut self, variables: &Variables) -> Option<ScriptItem> {
        if is_blank(&self.pending) {
            self.pending.clear();
            return None;
        }
        if let Some(input) = self.take(variables) {
            return Some(input);
        }
        // A script that ends inside of `\if` was cut short, and its last statement may lack a WHERE.
        if self.is_typed && self.head.is_some() || self.conditionals.is_open() {
            return None;
        }
        let line = self.line + count_newlines(&self.pending[..leading_blank_len(&self.pending)]);
        let sql = self.interpolated_statement(self.pending.trim_end().len(), variables);
        self.pending.clear();
        Some(ScriptItem::Statement { sql, line, vertical: false })
    }

    /// The text of the command that begins at `start` in `pending`, and its end.
    fn command_at(&self, start: usize) -> (String, usize) {
        let (command, rest) = split_command(&self.pending[start..], self.conditionals.is_open());
        (command.trim().to_owned(), self.pending.len() - rest.len())
    }

    fn advance(&mut self, bytes: usize) {
        self.line += count_newlines(&self.pending[..bytes]);
        self.pending.drain(..bytes);
    }
}

fn count_newlines(text: &str) -> usize {
    text.matches(['\n', '\r']).count() - text.matches("\r\n").count()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inputs(text: &'static str) -> Vec<ScriptItem> {
        let mut script = Script::of_argument(text);
        std::iter::from_fn(|| next(&mut script)).collect()
    }

    fn next(script: &mut Script) -> Option<ScriptItem> {
        script.next_input(Encoding::Utf8, &Variables::default()).unwrap()
    }

    fn statement(sql: &str, line: usize) -> ScriptItem {
        ScriptItem::Statement { sql: sql.to_owned(), line, vertical: false }
    }

    fn meta(text: &str, line: usize) -> ScriptItem {
        ScriptItem::Meta { text: text.to_owned(), line, statement: None }
    }

    #[test]
    fn statements_and_commands_know_their_lines() {
        let text = "-- head\n\\x\nselect 1; select\n 'a;\n\\d';\n\\d t\n\n.tables\nselect 3";
        assert_eq!(
            inputs(text),
            vec![
                meta("\\x", 2),
                statement("select 1;", 3),
                statement("select\n 'a;\n\\d';", 3),
                meta("\\d t", 6),
                meta(".tables", 8),
                statement("select 3", 9),
            ]
        );
    }

    #[test]
    fn ends_without_semicolon_or_newline() {
        assert_eq!(inputs("\\q"), vec![meta("\\q", 1)]);
        assert_eq!(inputs("select 1 -- end"), vec![statement("select 1 -- end", 1)]);
        assert_eq!(inputs("-- nothing\n  "), vec![]);
        assert_eq!(inputs("select 'open;"), vec![statement("select 'open;", 1)]);
    }

    #[test]
    fn copy_data_follow_their_statement() {
        let text = "copy t from stdin;\n1\ta;b\n\\N\tc\n\\.\nselect 1;";
        let mut script = Script::of_argument(text);
        assert_eq!(next(&mut script), Some(statement("copy t from stdin;", 1)));
        let lines = [(); 3].map(|()| String::from_utf8(script.copy_line(Encoding::Utf8).unwrap()).unwrap());
        assert_eq!(lines, ["1\ta;b\n", "\\N\tc\n", ""]);
        assert_eq!(next(&mut script), Some(statement("select 1;", 5)));
    }
}
