//! From a socket to a session. `admission.rs` takes a client through these steps:
//!
//! ```text
//!   pending.rs    a place among the connections that have not logged in
//!   proxy.rs      on the port for load balancers: the header that names the client
//!   startup.rs    SSLRequest, TLS at once, StartupMessage
//!                   certificate.rs (the one that clients are shown)   client_certificate.rs (those that they show)
//!   access rules  the method by which this client may log in, if there are rules (`quorate_exec::hba`)
//!   password.rs   the exchange of scram.rs; throttle.rs slows down guessing
//!                   secret.rs (in place of rules and passwords, on a private listener)
//! ```
//!
//! Invariant: a client that has not logged in can send only small messages.
//! Invariant: every refusal goes to the audit log.

mod admission;
mod certificate;
mod client_certificate;
mod password;
mod pending;
mod proxy;
mod scram;
mod secret;
mod startup;
mod throttle;

pub(super) use admission::ClientAdmission;
pub use admission::serve_simulated;
pub(crate) use secret::SecretLogin;
#[cfg(feature = "http")]
pub(crate) use {
    certificate::{LoadedCertificate, ServerCertificates},
    pending::MAX_UNCROWDED_CONNECTIONS,
    throttle::FailedLogins,
};
