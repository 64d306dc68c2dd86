//! The PostgreSQL listener: clients of the wire protocol, version 3, talk to sessions.
//!
//! ```text
//!  Listener ── accept ──► task per connection (hosting.rs: the threads that poll it)
//!                           login/      from a socket (socket.rs: plain or TLS) to a session; first_password.rs
//!                           registry    bounds of sessions; descriptors.rs: that of open files
//!                           connection  one message after the other:
//!                              Query                      simple.rs     Session::simple, a sink that writes messages
//!                                                         replication/  its commands, with replication=database
//!                              Parse Bind Describe        extended.rs   statements and portals by name
//!                              Execute Close Sync Flush   early_start.rs   the portals that are opened as cursors
//!                              FunctionCall               function_call.rs
//!                              CopyData CopyDone CopyFail copy.rs       while COPY FROM STDIN wants data
//!  second connection: CancelRequest ──► gateway ──► the session, here or on another node
//!
//!  bytes in  ─► input/ (frames) ─► frontend.rs (borrowed messages) ─► params.rs (values)
//!  bytes out ◄─ output.rs (one buffer) ◄─ backend.rs (messages), encode.rs (values)   encoding.rs: both ways
//! ```
//!
//! Messages are read from one buffer and written into another; the second goes to the socket in one call, when the client
//! waits for it (Sync, Flush, the end of a simple query, an error) or when it has grown large.
//!
//! Clients of a loopback listener are trusted, unless it or the cluster requires passwords. On other addresses every client
//! needs a password, and other machines TLS; access rules in the format of `pg_hba.conf` narrow that.
//! A private listener, as that of [`crate::Database::serve`], admits only clients that know one of its own secrets.
//!
//! Invariant: bytes of a client never panic. Beyond a small buffer each way, their memory is charged to the session.
//! Invariant: a connection that panics ends alone.
//! Invariant: this module never runs a statement by itself; [`crate::session::Session`] does.

mod backend;
mod connection;
mod copy;
mod descriptors;
mod disconnect;
mod early_start;
mod encode;
mod encoding;
mod extended;
mod first_password;
mod frontend;
mod function_call;
mod hosting;
mod input;
mod listener;
mod login;
mod options;
mod output;
mod params;
mod portal;
mod registry;
mod replication;
mod simple;
mod socket;

#[doc(hidden)]
pub use descriptors::raise_file_limit;
pub use listener::Listener;
pub(crate) use login::SecretLogin;
#[doc(hidden)]
pub use login::serve_simulated;
#[cfg(feature = "http")]
pub(crate) use login::{FailedLogins, LoadedCertificate, MAX_UNCROWDED_CONNECTIONS, ServerCertificates};
pub use options::{CertificateFiles, ClientAuthorityFiles, ProxyOptions, ServerOptions};

#[cfg(test)]
mod tests;
