//! A client of PostgreSQL's protocol, version 3, for the shell, subscriptions and benchmarks. Libraries of the kind
//! cannot replicate, and bring sockets and timers that the simulator cannot replace.
//!
//! ```text
//!   conninfo ─► config ─► dial ─► tls ─► login ─► client ─► channel
//!   the string  servers   bytes          password queries   messages
//!               in turn                           and COPY
//! ```
//! `certificate` has the certificate that the client shows. `replication` has the messages that travel inside the COPY
//! of a replication connection.
//!
//! Invariant: no error, and no text made for display, holds a password or a key.
//! Invariant: nothing that a server sends causes a panic, or an allocation beyond the caller's limit.
//! Invariant: connections come from a [`SocketDialer`], and time from a [`quorate_net::Runtime`].

mod certificate;
mod channel;
mod client;
mod config;
mod conninfo;
mod dial;
mod error;
mod login;
pub mod replication;
#[cfg(test)]
mod tests;
mod tls;

pub use channel::{FieldDescription, Frame, MessageBody, MessageChannel, Row};
pub use client::Client;
pub use config::{Config, ConnectionDefaults};
pub use conninfo::{Conninfo, EnvReader, is_conninfo, without_password};
pub use dial::{ByteStream, SocketDialer, TcpDialer};
pub use error::{Error, ErrorKind};
pub use tls::channel_binding_hash;
