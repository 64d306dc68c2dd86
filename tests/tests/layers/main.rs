//! The tests of the crates in `engine/`, through their interfaces.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

mod exec;
mod function;
mod planner;
mod syntax;
