//! `quorate console`: a one-time address of a node's console. The node keeps the key for it in its directory while it
//! runs.

use super::CommandContext;
use crate::client::LocalNode;
use crate::exit::{ExitStatus, Failure};
use clap::Args;
use quorate::http::ConsoleKey;
use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  quorate console ./n1
  quorate console ./n1 | xargs xdg-open";

const CONSOLE_KEY_FILE_NAME: &str = "quorate.console";

/// Print an address that logs in to a node's console as root, once.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct ConsoleArgs {
    /// Data directory of a node that runs on this machine
    #[arg(env = "QUORATE_DIR", hide_env = true)]
    dir: PathBuf,
}

pub fn run(context: &CommandContext, ConsoleArgs { dir }: &ConsoleArgs) -> Result<(), Failure> {
    let shown = dir.display();
    if LocalNode::find(dir).is_none_or(|place| place.login.is_some()) {
        return Err(Failure::new(ExitStatus::NoConnection, format!("no node is running in {shown}"))
            .with_hint(format!("Start it with: quorate start {shown}")));
    }
    let key = fs::read_to_string(dir.join(CONSOLE_KEY_FILE_NAME)).ok().and_then(|text| text.parse::<ConsoleKey>().ok());
    let key = key.ok_or_else(|| {
        Failure::new(ExitStatus::Failed, format!("the node in {shown} serves no console to this user"))
            .with_hint("Run this as the owner of the directory, and start the node without --http-addr off.")
    })?;
    writeln!(io::stdout(), "{}", key.login_url())?;
    context.print_progress("It logs in as root, once, within ten minutes.");
    Ok(())
}

/// The file with the key, which only the directory's owner can read. It is removed when this is dropped.
pub(super) struct ConsoleKeyFile(PathBuf);

impl ConsoleKeyFile {
    /// Writes the key file. Without a key, only removes the file that a killed node has left.
    pub(super) fn write(directory: &Path, key: Option<&ConsoleKey>) -> io::Result<ConsoleKeyFile> {
        let file = ConsoleKeyFile(directory.join(CONSOLE_KEY_FILE_NAME));
        file.remove();
        if let Some(key) = key {
            writeln!(fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&file.0)?, "{key}")?;
        }
        Ok(file)
    }

    fn remove(&self) {
        if let Err(error) = fs::remove_file(&self.0) {
            tracing::debug!(%error, "the console's key was not removed");
        }
    }
}

impl Drop for ConsoleKeyFile {
    fn drop(&mut self) {
        self.remove();
    }
}
