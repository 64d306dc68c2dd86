//! The commands, one module each.

mod advertise;
pub mod backup;
pub mod bench;
pub mod changes;
pub mod cluster;
pub mod completions;
pub mod console;
pub mod demo;
mod founding;
pub mod import;
mod local;
pub mod manpages;
pub(crate) mod migrate;
mod playground;
mod ports;
mod relay;
mod signals;
pub mod sql;
pub mod start;
mod target;
mod units;
pub mod version;
mod web;

use crate::cli::GlobalFlags;
use crate::exit::{ExitStatus, Failure};
use crate::terminal::Terminal;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use tokio::runtime::Runtime;

/// The context that all commands share.
#[derive(Clone, Debug)]
pub struct CommandContext {
    /// Flags of all commands.
    pub global: GlobalFlags,
    /// Which standard streams are terminals.
    pub terminal: Terminal,
}

impl CommandContext {
    /// Prints a progress message on standard error, unless `--quiet` is given.
    pub fn print_progress(&self, line: &str) {
        if !self.global.quiet {
            eprintln!("{line}");
        }
    }

    /// A bar on standard error, hidden unless that is a terminal.
    fn progress_bar(&self, label: &str) -> ProgressBar {
        let is_seen = self.terminal.stderr && !self.global.quiet;
        let target = if is_seen { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let style = ProgressStyle::with_template(&format!("{label}  {{bar:30}}  {{elapsed}}  {{msg}}"));
        ProgressBar::with_draw_target(Some(1), target)
            .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
    }
}

/// The async runtime of this process.
fn runtime() -> Result<Runtime, Failure> {
    tokio::runtime::Builder::new_multi_thread()
        // An idle thread keeps its free memory.
        .thread_keep_alive(std::time::Duration::from_secs(1))
        .enable_all()
        .build()
        .map_err(|error| Failure::new(ExitStatus::Failed, format!("cannot start threads: {error}")))
}

/// An environment variable that is set and not empty.
fn non_empty_env_var(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
