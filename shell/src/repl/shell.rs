//! The state of the shell between statements: its session, settings and terminal.

use super::data::{FileTables, exit_removing};
use super::demo::DemoControl;
use super::meta::target::TargetState;
use super::output::Output;
use super::schema::Schema;
use super::settings::ShellSettings;
use super::variables::Variables;
use crate::client::{Connection, Connector, ErrorKind, PromptStatus, SqlError};
use crate::exit::ExitStatus;
use crate::render::{ErrorLayout, Format, Palette, error_text};
use crate::terminal::Terminal;
use quorate::sql::types::Encoding;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::runtime::Handle;

/// The options with which a shell starts.
#[derive(Clone, Debug)]
pub struct ShellOptions {
    /// Format of results; the default depends on whether they go to a terminal.
    pub format: Option<Format>,
    /// Whether a script goes on after an error.
    pub keep_going: bool,
    /// Whether to leave out tags.
    pub quiet: bool,
    /// Statements to run in each new session (`SET ...`).
    pub setup: Vec<String>,
    /// Whether the session is interactive.
    pub interactive: bool,
}

/// A shell.
pub struct Shell {
    pub(super) runtime: Handle,
    pub(super) connector: Arc<dyn Connector>,
    pub(super) connection: Option<Box<dyn Connection>>,
    /// The database of the session, or of the last one.
    pub(super) database: String,
    pub(super) options: ShellOptions,
    pub(super) settings: ShellSettings,
    pub(super) terminal: Terminal,
    pub(super) output: Output,
    /// The output of the next result only, which `.once` or `\g` has chosen.
    pub(super) next_output: Option<Output>,
    pub(super) demo: Option<Arc<dyn DemoControl>>,
    pub(super) schema: Arc<Mutex<Schema>>,
    /// The last commit's outcome is unknown.
    pub(super) unknown: bool,
    /// The statement that ran last, for `\g`.
    pub(super) last: String,
    /// The first failure of a script that goes on.
    pub(super) failed: Option<ExitStatus>,
    /// Whether a statement runs: then an interrupt cancels it.
    pub(super) running: Arc<AtomicBool>,
    /// How many scripts are open; 0 at the prompt.
    pub(super) depth: usize,
    pub(super) variables: Variables,
    /// Encoding of files that do not declare their own.
    pub(super) encoding: Encoding,
    /// Whether statements are being read from standard input.
    pub(super) script_is_piped: bool,
    /// Pending text for the next prompt: the result of `\e`, or a statement that a backslash command has interrupted.
    pub(super) edited: Option<String>,
    /// The key of pg_dump's `\restrict`, while meta-commands are refused.
    pub(super) restricted: Option<String>,
    /// How many savepoints of `ON_ERROR_ROLLBACK` may be left in the open transaction.
    pub(super) kept_savepoints: usize,
    /// The files that statements have named.
    pub(super) files: FileTables,
    /// The state of `.open` and `.save`.
    pub(super) targets: TargetState,
}

impl Shell {
    /// Creates a shell and connects at once, so that an unreachable target is reported immediately.
    pub fn connect(
        runtime: Handle,
        connector: Arc<dyn Connector>,
        options: ShellOptions,
        terminal: Terminal,
    ) -> Result<Shell, SqlError> {
        let settings = ShellSettings::new(&options, terminal);
        let mut shell = Shell {
            runtime,
            connector,
            connection: None,
            database: String::new(),
            options,
            settings,
            terminal,
            output: Output::stdout(),
            next_output: None,
            demo: None,
            schema: Arc::default(),
            unknown: false,
            last: String::new(),
            failed: None,
            running: Arc::default(),
            depth: 0,
            variables: Variables::default(),
            encoding: Encoding::Utf8,
            script_is_piped: false,
            edited: None,
            restricted: None,
            kept_savepoints: 0,
            files: FileTables::default(),
            targets: TargetState::default(),
        };
        shell.reconnect(None)?;
        Ok(shell)
    }

    /// Attaches the cluster that `\demo` controls.
    #[must_use]
    pub fn with_demo(mut self, demo: Arc<dyn DemoControl>) -> Shell {
        self.demo = Some(demo);
        self
    }

    /// Chooses the encoding of files that do not declare their own.
    pub fn set_encoding(&mut self, encoding: Encoding) {
        self.encoding = encoding;
    }

    /// Connects to `database`, or to that of the target. The old session is closed only once the new one is open.
    pub(super) fn reconnect(&mut self, database: Option<&str>) -> Result<(), SqlError> {
        let runtime = self.runtime.clone();
        let connector = self.connector.clone();
        let mut fresh = runtime.block_on(async {
            tokio::select! {
                fresh = connector.connect(database) => fresh,
                Ok(()) = tokio::signal::ctrl_c() => Err(SqlError::interrupted("interrupted while connecting")),
            }
        })?;
        for statement in &self.options.setup {
            runtime.block_on(crate::client::fetch(fresh.as_mut(), statement))?;
        }
        fresh.database().clone_into(&mut self.database);
        if let Some(mut old) = self.connection.replace(fresh) {
            runtime.block_on(old.close());
        }
        self.unknown = false;
        Ok(())
    }

    /// The session; a new one if the old one was lost.
    pub(super) fn session(&mut self) -> Result<&mut Box<dyn Connection>, SqlError> {
        if self.connection.as_ref().is_none_or(|connection| connection.is_closed()) {
            self.connection = None;
            let database = self.database.clone();
            self.reconnect(Some(&database))?;
            if self.options.interactive || !self.options.quiet {
                self.print_message("The connection was lost; this is a new one. What was not committed is gone.");
            }
        }
        self.connection.as_mut().ok_or_else(|| SqlError::connection_error("there is no connection"))
    }

    /// The transaction status.
    pub(super) fn status(&self) -> PromptStatus {
        match &self.connection {
            _ if self.unknown => PromptStatus::Unknown,
            Some(connection) => connection.status(),
            None => PromptStatus::Idle,
        }
    }

    /// Names for completion. The lock is held only briefly, and no other is taken inside it.
    pub(super) fn schema(&self) -> std::sync::MutexGuard<'_, Schema> {
        self.schema.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Colours of messages.
    pub(super) fn message_palette(&self) -> Palette {
        Palette::new(self.terminal.color_stderr())
    }

    /// Prints a message on standard error.
    pub(super) fn print_message(&mut self, text: &str) {
        self.flush();
        eprintln!("{text}");
    }

    /// Prints a line to the output of results.
    pub(super) fn print_output(&mut self, text: &str) -> Result<(), SqlError> {
        writeln!(self.output, "{text}")
            .and_then(|()| self.output.flush())
            .map_err(|error| SqlError::output_error(&error))
    }

    /// Shows an error, in the layout of the prompt or of scripts.
    pub(super) fn show_error(&mut self, error: &SqlError, place: Option<(&str, usize)>) {
        if error.kind == ErrorKind::Output && error.message.is_empty() {
            return;
        }
        self.flush();
        let layout =
            if self.options.interactive && place.is_none() { ErrorLayout::Shell } else { ErrorLayout::Psql(place) };
        let width = self.terminal.width().unwrap_or(100);
        eprint!("{}", error_text(error, "", layout, self.message_palette(), width));
    }

    pub(super) fn flush(&mut self) {
        if let Err(error) = self.output.flush() {
            tracing::debug!(%error, "output was not flushed");
        }
    }

    /// An interrupt while no statement runs ends the program; for shells without a prompt.
    pub fn watch_interrupts(&self) {
        let running = self.running.clone();
        let scratch = self.files.scratch.clone();
        self.runtime.spawn(async move {
            while tokio::signal::ctrl_c().await.is_ok() {
                if !running.load(Ordering::Acquire) {
                    exit_removing(scratch.as_deref(), i32::from(ExitStatus::Interrupted.code()));
                }
            }
        });
    }

    /// Closes the session gracefully.
    pub fn close(&mut self) {
        self.flush();
        if let output @ Output::Pipe(..) = std::mem::replace(&mut self.output, Output::stdout())
            && let Err(error) = output.close()
        {
            self.show_error(&error, None);
        }
        if let Some(mut connection) = self.connection.take() {
            self.runtime.block_on(connection.close());
        }
    }
}

impl std::fmt::Debug for Shell {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shell").field("options", &self.options).finish_non_exhaustive()
    }
}
