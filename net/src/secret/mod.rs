//! Calls between programs that share a secret, and need no certificate for it.
//!
//! ```text
//!   caller                                               callee (the UDP socket of a node, ALPN quorate-secret/1)
//!     TLS 1.3; any certificate is accepted           ◄─►
//!     HMAC(secret, "caller" ‖ K) for each secret     ──►  looks for one of its own secrets
//!                                                    ◄──  HMAC(that secret, "callee" ‖ K), or nothing
//!     request                                        ──►  SharedSecretServer::respond
//!                                                    ◄──  answer
//! ```
//! K is keying material exported from the TLS session (RFC 8446, 7.5). A party in the middle has two sessions with different
//! K, so it cannot pass a proof on. A proof does let its receiver test guesses, which is why secrets must be long.
//!
//! | file | job |
//! |---|---|
//! | `file.rs` | the file of secrets |
//! | `exchange.rs` | both sides of one call |
//! | `listener.rs` | the socket of a node that has no certificate yet |
//!
//! Invariant: a secret is never sent, and no key that outlasts a connection is derived from it.
//! Invariant: a request is neither sent nor read before the other side has proved a secret.

mod exchange;
mod file;
mod listener;

use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;

pub use exchange::{SharedSecretAcceptor, SharedSecretCaller};
pub use file::{SecretError, SecretFile};
pub use listener::SharedSecretListener;

/// The protocol name of these calls in TLS.
pub const SECRET_PROTOCOL: &[u8] = b"quorate-secret/1";

/// Makes calls: [`SharedSecretCaller`], or a simulated network.
#[async_trait]
pub trait SharedSecretClient: Send + Sync + 'static {
    /// Asks the program at `HOST:PORT`, and waits at most for `deadline` once the request is sent. A name is looked up for
    /// each call.
    async fn call(&self, name: &str, request: Bytes, deadline: Duration) -> Result<Bytes, CallError>;
}

/// Answers the callers that have proved a secret. Requests may arrive twice, late, or out of order.
#[async_trait]
pub trait SharedSecretServer: Send + Sync + 'static {
    /// The answer; `None` if there is none now.
    async fn respond(&self, request: Bytes) -> Option<Bytes>;
}

/// Why a call has no answer. Each message follows the callee's name.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The name has no address now.
    #[error("cannot be looked up")]
    Unresolved,
    /// The request may have been executed.
    #[error("does not answer")]
    Silent,
    /// The callee has none of the caller's secrets.
    #[error("has another secret")]
    OtherSecret,
    /// The callee has closed the connection, for this reason.
    #[error("refuses: {0}")]
    Refused(String),
    /// The caller's own file or socket does not work.
    #[error("cannot be asked: {0}")]
    Local(String),
}
