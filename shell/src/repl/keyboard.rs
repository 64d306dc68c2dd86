//! The keyboard outside of the line editor: ^C, answers to questions, typed rows.

use crate::client::SqlError;
use futures::FutureExt as _;
use std::io;
use std::os::fd::AsFd as _;
use tokio::net::unix::pipe::Receiver;
use tokio::runtime::Handle;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Notices every ^C from its creation on.
pub(super) struct InterruptListener {
    runtime: Handle,
    interrupts: Signal,
}

impl InterruptListener {
    pub(super) fn new(runtime: &Handle) -> Result<InterruptListener, SqlError> {
        let _inside = runtime.enter();
        let interrupts =
            signal(SignalKind::interrupt()).map_err(|error| SqlError::io_action_error("watch for", "^C", &error))?;
        Ok(InterruptListener { runtime: runtime.clone(), interrupts })
    }

    /// Fails if ^C was pressed.
    pub(super) fn check(&mut self) -> Result<(), SqlError> {
        self.interrupts.recv().now_or_never().map_or(Ok(()), |_| Err(interrupted_error()))
    }

    /// Waits for `work`, unless ^C comes first.
    pub(super) fn wait<T>(&mut self, work: impl Future<Output = T>) -> Result<T, SqlError> {
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                _ = self.interrupts.recv() => Err(interrupted_error()),
                done = work => Ok(done),
            }
        })
    }

    /// Shows a prompt and reads a line; empty after ^D.
    pub(super) fn line(&mut self, prompt: &str) -> Result<String, SqlError> {
        eprint!("{prompt}");
        // A read would be restarted after ^C. A terminal becomes readable when a line is complete, so wait for that
        // first.
        let typed = self.wait(async {
            Receiver::from_owned_fd_unchecked(io::stdin().as_fd().try_clone_to_owned()?)?.readable().await?;
            let mut line = String::new();
            io::stdin().read_line(&mut line).map(|_| line)
        });
        if !matches!(&typed, Ok(Ok(line)) if line.ends_with('\n')) {
            eprintln!();
        }
        typed?.map_err(|error| SqlError::io_action_error("read", "the terminal", &error))
    }
}

fn interrupted_error() -> SqlError {
    SqlError::interrupted("canceled by user request")
}
