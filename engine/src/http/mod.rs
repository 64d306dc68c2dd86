//! The HTTP listener of a node: health checks and metrics for machines, and the console for people.
//!
//! ```text
//!   listener.rs ── connection ──► routes.rs ──► probes.rs    /livez  /healthz  /readyz  /metrics
//!   plain or TLS                  Host, Origin  logins.rs    passwords, one-time addresses (ticket.rs), cookies
//!    slots.rs: limit                             console/     pages, each made of SQL that runs as the visitor's role
//!    certificate.rs: also without a majority
//! ```
//! |                   | loopback listener | other listener |
//! |---|---|---|
//! | health checks     | open              | open, also without TLS |
//! | metrics           | open              | password of a member of `pg_monitor`; TLS from other machines |
//! | console           | login             | login; TLS from other machines |
//!
//! The cluster's access rules apply wherever a visitor names a role; `logins.rs` says how.
//!
//! Invariant: the console shows a role nothing that it may not read in SQL.
//! Invariant: a GET changes nothing; a POST needs our origin and, but for the login, the token of the visitor's pages.
//! Invariant: pages load nothing from elsewhere, and hold no inline script.

mod audit;
mod certificate;
mod console;
mod listener;
mod logins;
mod probes;
mod routes;
mod slots;
mod ticket;

#[doc(hidden)]
pub use console::{Demo, DemoAction, DemoNode, DemoState, Workload, chart};
pub use listener::HttpListener;
pub use ticket::ConsoleKey;
