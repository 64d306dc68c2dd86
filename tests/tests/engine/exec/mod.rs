//! The crate `quorate-exec`. The few tests that need its private items are in that crate.

mod copy_binary;
mod copy_text;
mod memory;
mod monitor;
mod operators;
mod password;
mod publish;
mod pushdown;
mod scan_prices;
mod segments;
mod settings;
