//! Writes the libraries' log lines to standard error, and chooses their level and format.

use crate::terminal::Terminal;
use std::io::{Result, Stderr, Write};
use tracing_subscriber::EnvFilter;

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

/// A writer to standard error that ignores errors. If the log's disk is full, lines are lost; otherwise the subscriber
/// would panic in the middle of a task.
struct LossyStderrWriter(Stderr);

impl Write for LossyStderrWriter {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        Ok(self.0.write(bytes).unwrap_or(bytes.len()))
    }

    fn flush(&mut self) -> Result<()> {
        // Standard error has no buffer.
        Ok(())
    }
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

/// Sends log lines to standard error, filtered by `QUORATE_LOG` if it is set, else at `default` and above.
pub fn start(default: &str, filter: Option<&str>, format: LogFormat, terminal: &Terminal) {
    let filter = match filter {
        Some(text) => EnvFilter::new(text),
        None => filter_of(default),
    };
    let builder =
        tracing_subscriber::fmt().with_env_filter(filter).with_writer(|| LossyStderrWriter(std::io::stderr()));
    let json = match format {
        LogFormat::Auto => !terminal.stderr,
        LogFormat::Text => false,
        LogFormat::Json => true,
    };
    // A subscriber that is set already (a test in the same process) stays.
    let set = if json {
        builder.json().try_init()
    } else {
        builder.with_ansi(terminal.color_stderr()).with_target(false).try_init()
    };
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
