//! Detects whether the standard streams are terminals.

use clap::ValueEnum;
use std::fmt::Display;
use std::io::{IsTerminal, Write};

/// Prints a message on standard error. Write errors (a full disk, a closed pipe) are ignored, so that the work goes on.
pub fn print_message(text: impl Display) {
    drop(writeln!(std::io::stderr(), "{text}"));
}

/// When to use colours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum ColorChoice {
    /// On a terminal, unless NO_COLOR is set.
    #[default]
    Auto,
    /// Also into pipes and files.
    Always,
    /// Not even on a terminal.
    Never,
}

/// The properties of a command's standard streams.
#[derive(Clone, Copy, Debug)]
pub struct Terminal {
    /// Whether standard input is a terminal.
    pub stdin: bool,
    /// Whether standard output is a terminal.
    pub stdout: bool,
    /// Whether standard error is a terminal.
    pub stderr: bool,
    choice: ColorChoice,
}

impl Terminal {
    /// Inspects the streams of this process.
    pub fn detect(choice: ColorChoice) -> Terminal {
        Terminal {
            stdin: std::io::stdin().is_terminal(),
            stdout: std::io::stdout().is_terminal(),
            stderr: std::io::stderr().is_terminal(),
            choice,
        }
    }

    /// Whether results may have colours.
    pub fn color_stdout(&self) -> bool {
        self.color(self.stdout)
    }

    /// Whether messages may have colours.
    pub fn color_stderr(&self) -> bool {
        self.color(self.stderr)
    }

    fn color(&self, terminal: bool) -> bool {
        let set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        match self.choice {
            ColorChoice::Always => true,
            ColorChoice::Never => false,
            ColorChoice::Auto if set("NO_COLOR") => false,
            ColorChoice::Auto if set("CLICOLOR_FORCE") => true,
            ColorChoice::Auto => terminal,
        }
    }

    /// Lines of the terminal; none if results go elsewhere.
    pub fn height(&self) -> Option<usize> {
        terminal_size::terminal_size().filter(|_| self.stdout).map(|(_, height)| usize::from(height.0))
    }

    /// Columns of the terminal; none if results go elsewhere.
    pub fn width(&self) -> Option<usize> {
        let (width, _) = terminal_size::terminal_size().filter(|_| self.stdout)?;
        Some(usize::from(width.0).max(20))
    }
}
