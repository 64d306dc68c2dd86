//! The tests of the crates in `engine/`, through their interfaces.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

mod backup;
mod database;
mod http;
mod node;
mod server;
mod session;
mod support;
