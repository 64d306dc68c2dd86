//! The tests of whole clusters within one process, and the rules of the house. [`quorate_tests`] describes them.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

mod bank;
mod differ;
mod distance;
mod loads;
mod released;
mod sessions;
mod simulated;
mod tidy;
mod tools;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
