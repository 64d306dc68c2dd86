//! `quorate completions`: the script with which a shell completes commands and flags.

use crate::exit::Failure;
use clap::Args;
use clap_complete::Shell;
use std::io::{self, Write as _};

const EXAMPLES: &str = "\
Examples:
  quorate completions bash > ~/.local/share/bash-completion/completions/quorate
  quorate completions fish > ~/.config/fish/completions/quorate.fish";

/// Print the completions for a shell.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct CompletionsArgs {
    /// The shell that will read them
    shell: Shell,
}

pub fn run(args: &CompletionsArgs) -> Result<(), Failure> {
    // The library panics when a write fails, as to a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut crate::cli::command(), "quorate", &mut script);
    Ok(io::stdout().write_all(&script)?)
}
