//! The tests of the crates in `engine/`, through their interfaces.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

mod backup;
mod database;
mod exec;
mod function;
mod http;
mod node;
mod planner;
mod server;
mod session;
mod support;
mod syntax;
