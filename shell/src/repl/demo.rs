//! The shell's interface to the cluster of `\demo`.

use crate::client::SqlError;
use async_trait::async_trait;

/// The result of a `\demo` command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DemoReply {
    /// The message for the user.
    pub text: String,
    /// Whether the node of the shell's session is gone.
    pub session_lost: bool,
}

/// Stops and restarts the demo's nodes.
#[async_trait]
pub trait DemoControl: Send + Sync {
    /// Runs the words after `\demo` as a command.
    async fn control(&self, words: &[&str]) -> Result<DemoReply, SqlError>;
}
