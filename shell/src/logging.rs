//! Writes the libraries' log lines to standard error, and chooses their level and format.
//!
//! Invariant: an event is one line, and holds no control character of a name or a message.

use crate::terminal::Terminal;
use quorate::node::{AUDIT_TARGET, count_lost_log_line};
use std::io::{Result, Write, stderr};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, Targets};
use tracing_subscriber::fmt::format::{DefaultFields, FormatFields, Writer};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _};

/// Lines for people, or one JSON object per line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum LogFormat {
    /// Text on a terminal, JSON otherwise.
    #[default]
    Auto,
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

/// Libraries whose INFO lines are about their internals, which is noise in a node's log.
const NOISY_LIBRARIES: [&str; 6] = ["fjall", "lsm_tree", "raft", "quinn", "quinn_proto", "rustls"];
/// Hides the warning about a torn end of the Raft log, which every crash leaves. The store detects real damage itself.
const RAFT_ENGINE_LOG_FILTER: &str = "raft_engine=error";

/// A writer to standard error that counts errors in place of returning them. If the log's disk is full, lines are lost;
/// otherwise the subscriber would panic in the middle of a task.
struct LossyStderrWriter {
    is_json: bool,
}

impl Write for LossyStderrWriter {
    /// Writes one whole line.
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        let written = if self.is_json {
            // JSON lets some control characters stand in its strings.
            let line = escape_controls(String::from_utf8_lossy(bytes).trim_end_matches('\n')) + "\n";
            stderr().write_all(line.as_bytes())
        } else {
            stderr().write_all(bytes)
        };
        if written.is_err() {
            count_lost_log_line();
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> Result<()> {
        // Standard error has no buffer.
        Ok(())
    }
}

/// The message and the fields of a line of text, without control characters.
struct EscapedFields;

impl<'writer> FormatFields<'writer> for EscapedFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'writer>, fields: R) -> std::fmt::Result {
        let mut text = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut text), fields)?;
        writer.write_str(&escape_controls(&text))
    }
}

/// Writes the characters that end a line, control a terminal or reverse its text as JSON's escapes.
fn escape_controls(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len() + 1);
    for letter in text.chars() {
        if letter.is_control() || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}') {
            escaped.push_str(&format!("\\u{:04x}", u32::from(letter)));
        } else {
            escaped.push(letter);
        }
    }
    escaped
}

/// A filter for `level` and above, which passes only warnings or errors of the noisy libraries.
fn filter_of(level: &str) -> EnvFilter {
    let text = match level {
        "info" => NOISY_LIBRARIES
            .iter()
            .fold(format!("{level},{RAFT_ENGINE_LOG_FILTER}"), |text, target| format!("{text},{target}=warn")),
        // At other levels nothing is hidden: they are quiet already, or were chosen to find a fault.
        _ => level.to_owned(),
    };
    EnvFilter::new(text)
}

/// Sends log lines to standard error, filtered by `QUORATE_LOG` if it is set, else at `default` and above. The audit
/// log of a server passes any filter; that of a database inside another command is filtered like other lines.
pub fn start(default: &str, filter: Option<&str>, is_server: bool, format: LogFormat, terminal: &Terminal) {
    let filter = match filter {
        Some(text) => EnvFilter::new(text),
        None => filter_of(default),
    };
    let audit_level = if is_server { LevelFilter::INFO } else { LevelFilter::OFF };
    let filter = filter.or(Targets::new().with_target(AUDIT_TARGET, audit_level));
    let is_json = match format {
        LogFormat::Auto => !terminal.stderr,
        LogFormat::Text => false,
        LogFormat::Json => true,
    };
    let lines = tracing_subscriber::fmt::layer().with_writer(move || LossyStderrWriter { is_json });
    let lines = if is_json {
        lines.json().boxed()
    } else {
        lines.with_ansi(terminal.color_stderr()).with_target(false).fmt_fields(EscapedFields).boxed()
    };
    // A subscriber that is set already (a test in the same process) stays.
    let set = tracing_subscriber::registry().with(lines.with_filter(filter)).try_init();
    if let Err(error) = set {
        tracing::debug!(%error, "logging was set up before");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn libraries_are_quiet_at_info_only() {
        let shown = filter_of("info").to_string();
        assert!(
            shown.contains("info") && shown.contains("fjall=warn") && shown.contains("raft_engine=error"),
            "{shown}"
        );
        assert_eq!(filter_of("debug").to_string(), "debug");
        assert_eq!(filter_of("error").to_string(), "error");
    }
}
