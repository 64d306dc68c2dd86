//! Other programs that the shell starts: a command line, the editor, the pager.

use super::output::Output;
use super::shell::Shell;
use crate::client::SqlError;
use crate::render::width;
use std::io::{self, BufRead as _, BufReader, BufWriter, Seek as _, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};
use tempfile::SpooledTempFile;

/// Output that waits for the pager goes to a temporary file beyond this size.
const MAX_PAGER_BUFFER_BYTES: usize = 4 << 20;

impl Shell {
    /// `\! [COMMAND]`
    pub(super) fn system(&mut self, line: &str) -> Result<(), SqlError> {
        self.flush();
        let line = if line.is_empty() { &first_set_env_var(&["SHELL"], "sh") } else { line };
        // The command must not consume the statements on standard input.
        let input = if self.script_is_piped { Stdio::null() } else { Stdio::inherit() };
        run_checked(Command::new("sh").args(["-c", line]).stdin(input), line)
    }

    /// `\e [FILE]`: edits the file or the last statement. The saved text goes to the prompt.
    pub(super) fn edit(&mut self, file: Option<&Path>) -> Result<(), SqlError> {
        if !self.options.interactive || self.depth > 0 {
            return Err(SqlError::usage_error("\\e works at the prompt only"));
        }
        let failed = |error| SqlError::io_action_error("edit", "the statement", &error);
        let mut scratch = tempfile::Builder::new().prefix("quorate-").suffix(".sql").tempfile().map_err(failed)?;
        writeln!(scratch, "{}", self.last).map_err(failed)?;
        // Any save then changes the time, however coarse the file system's clock is.
        scratch.as_file().set_modified(std::time::UNIX_EPOCH).map_err(failed)?;
        let path = file.unwrap_or(scratch.path());
        let saved = || path.metadata().and_then(|file| file.modified()).ok();
        let (editor, before) = (first_set_env_var(&["QUORATE_EDITOR", "VISUAL", "EDITOR"], "vi"), saved());
        run_checked(sh(&format!("{editor} \"$1\"")).arg("sh").arg(path), &editor)?;
        if saved() != before {
            self.edited = Some(std::fs::read_to_string(path).map_err(failed)?.trim().to_owned());
        }
        Ok(())
    }

    /// Collects what `work` writes, and shows it in the pager if it is longer than the screen. The pager starts after
    /// the work, so that reading holds no statement open.
    pub(super) fn with_pager(&mut self, work: impl FnOnce(&mut Shell) -> Result<(), SqlError>) -> Result<(), SqlError> {
        let is_wanted = self.options.interactive && self.settings.pager && self.depth == 0;
        let screen = self.terminal.width().zip(self.terminal.height());
        let Some(screen) = screen.filter(|_| is_wanted && matches!(self.output, Output::Stdout(_))) else {
            return work(self);
        };
        self.output = Output::Spool(BufWriter::new(SpooledTempFile::new(MAX_PAGER_BUFFER_BYTES)));
        let done = work(self);
        let Output::Spool(spool) = std::mem::replace(&mut self.output, Output::stdout()) else { return done };
        // Discard the output of an interrupted statement: it is incomplete, and may be long.
        if done.as_ref().is_err_and(|error| error.sqlstate.as_deref() == Some("57014")) {
            return done;
        }
        done.and(page_or_print(spool, screen).map_err(|error| SqlError::output_error(&error)))
    }
}

fn page_or_print(spool: BufWriter<SpooledTempFile>, screen: (usize, usize)) -> io::Result<()> {
    let mut text = spool.into_inner()?;
    let pager = first_set_env_var(&["QUORATE_PAGER", "PAGER"], "less");
    if pager.is_empty() || fits_on_screen(&mut text, screen)? {
        return print(text);
    }
    let mut file = text.into_file()?;
    file.rewind()?;
    // R shows colours, X leaves the text on the screen, and P says how to go on.
    let status = sh(&pager)
        .env("LESS", first_set_env_var(&["LESS"], "FRXPsSpace shows more, q returns to the prompt"))
        .stdin(file.try_clone()?)
        .status()?;
    let is_missing = matches!(status.code(), Some(126 | 127));
    if is_missing { print(file) } else { Ok(()) }
}

fn print(mut text: impl io::Read + io::Seek) -> io::Result<()> {
    text.rewind()?;
    io::copy(&mut text, &mut io::stdout())?;
    io::stdout().flush()
}

/// Whether the text leaves a line of the screen for the prompt.
fn fits_on_screen(text: &mut SpooledTempFile, (columns, lines): (usize, usize)) -> io::Result<bool> {
    text.rewind()?;
    let mut used = 0;
    for line in BufReader::new(text).split(b'\n').take(lines) {
        let line = String::from_utf8_lossy(&line?).into_owned();
        let mut parts = line.split('\x1b');
        let plain =
            parts.next().into_iter().chain(parts.map(|coloured| coloured.split_once('m').map_or("", |(_, text)| text)));
        used += plain.map(width).sum::<usize>().div_ceil(columns).max(1);
    }
    Ok(used < lines)
}

/// The first of these environment variables that is set.
fn first_set_env_var(names: &[&str], default: &str) -> String {
    names.iter().find_map(|name| std::env::var(name).ok()).unwrap_or_else(|| default.to_owned())
}

/// A command line that starts a full-screen program.
fn sh(line: &str) -> Command {
    let mut command = Command::new("sh");
    // ^C is for the program: without the trap `sh` would end and leave it on the terminal.
    command.arg("-c").arg(format!("trap : INT; {line}"));
    command
}

fn run_checked(command: &mut Command, name: &str) -> Result<(), SqlError> {
    let status = command.status().map_err(|error| SqlError::io_action_error("run", name, &error))?;
    if status.success() { Ok(()) } else { Err(SqlError::usage_error(format!("\"{name}\" ended with {status}"))) }
}
