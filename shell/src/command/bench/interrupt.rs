//! SIGINT, SIGTERM and SIGHUP, which a benchmark catches so that it can stop its nodes and remove their files.

use crate::exit::{ExitStatus, Failure};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// Whether the user has asked the command to end.
pub(super) struct Interrupt(CancellationToken);

impl Interrupt {
    /// Catches the signals from now on. The caller must be in a runtime.
    pub fn listen() -> Result<Interrupt, Failure> {
        let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        // Nodes outlive a hangup, so a closed terminal would leave them behind.
        let hangup = if is_hangup_fatal() { Some(signal(SignalKind::hangup())?) } else { None };
        let token = CancellationToken::new();
        let cancels = token.clone();
        tokio::spawn(async move {
            tokio::select! {
                _ = interrupt.recv() => cancels.cancel(),
                _ = terminate.recv() => cancels.cancel(),
                Some(()) = async { hangup?.recv().await } => cancels.cancel(),
            }
        });
        Ok(Interrupt(token))
    }

    pub fn has_come(&self) -> bool {
        self.0.is_cancelled()
    }

    pub async fn wait(&self) {
        self.0.cancelled().await;
    }

    /// Does `work`, or drops it and fails at an interrupt.
    pub async fn guard<T>(&self, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        self.0.run_until_cancelled(work).await.unwrap_or_else(|| Err(Interrupt::failure()))
    }

    pub fn failure() -> Failure {
        Failure::already_reported(ExitStatus::Interrupted)
    }
}

/// Whether SIGHUP is known to end this process. Under `nohup` it is ignored, which a handler would undo.
fn is_hangup_fatal() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    // SIGHUP has the lowest bit of the mask.
    ignored.is_some_and(|mask| mask & 1 == 0)
}
