//! The target of a shell, which `.open` replaces and `.save` and `.backup` copy.

use super::super::CommandContext;
use super::super::backup::CopySource;
use super::super::target::OpenedTarget;
use crate::client::{Connector, SqlError, TargetAddress, TargetControl};
use crate::exit::{ExitStatus, Failure};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::runtime::Runtime;

/// Owns the open target of a shell.
pub(in crate::command) struct ShellTarget {
    context: CommandContext,
    runtime: Arc<Runtime>,
    /// Only the shell's thread takes the lock.
    present: Mutex<OpenedTarget>,
}

impl ShellTarget {
    pub(in crate::command) fn new(
        context: &CommandContext,
        runtime: Arc<Runtime>,
        mut opened: OpenedTarget,
    ) -> ShellTarget {
        opened.admit_visitors(&runtime);
        ShellTarget { context: context.clone(), runtime, present: Mutex::new(opened) }
    }

    pub(super) fn present(&self) -> MutexGuard<'_, OpenedTarget> {
        self.present.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn copy(&self, work: &dyn Fn(&CopySource<'_>) -> Result<String, Failure>) -> Result<String, SqlError> {
        let present = self.present();
        let connector = present.connector.as_ref();
        let is_remote = present.is_remote;
        work(&CopySource { context: &self.context, runtime: &self.runtime, connector, is_remote })
            .map_err(to_shell_error)
    }
}

impl TargetControl for ShellTarget {
    fn open(
        &self,
        address: &TargetAddress,
        start_session: &mut dyn FnMut(Arc<dyn Connector>) -> Result<(), SqlError>,
    ) -> Result<String, SqlError> {
        let mut present = self.present();
        // This process holds the lock of its present directory, so it cannot open that a second time.
        if let TargetAddress::Directory(path) = address
            && present.directory.is_some()
            && present.directory == path.canonicalize().ok()
        {
            return start_session(present.connector.clone()).map(|()| format!("{} is open already", path.display()));
        }
        let mut other = OpenedTarget::open(&self.runtime, address).map_err(to_shell_error)?;
        let started = start_session(other.connector.clone());
        if started.is_ok() {
            other.admit_visitors(&self.runtime);
            std::mem::swap(&mut *present, &mut other);
        }
        let closed = other.close(&self.runtime).map_err(to_shell_error);
        started.and(closed).map(|()| present.greeting.clone())
    }

    fn save(&self, directory: &Path) -> Result<String, SqlError> {
        self.copy(&|source| source.save(directory))
    }

    fn back_up(&self, directory: &Path) -> Result<String, SqlError> {
        self.copy(&|source| source.back_up(directory))
    }

    fn is_temporary(&self) -> bool {
        let present = self.present();
        !present.is_remote && present.directory.is_none()
    }
}

fn to_shell_error(failure: Failure) -> SqlError {
    let error = match failure.exit {
        ExitStatus::Interrupted => SqlError::interrupted(&failure.message),
        _ => SqlError::usage_error(failure.message),
    };
    SqlError { hint: failure.hint, ..error }
}
