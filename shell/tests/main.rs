//! The command `quorate` as real processes: the shell, servers, their tools, and faults of the operating system.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

mod access;
mod audit;
mod backup;
mod bench;
mod bench_command;
mod bench_data;
mod bench_run;
mod certificates;
mod commands;
mod demo;
mod faults;
mod files;
mod forming;
mod habits;
mod import;
mod manual;
mod migrate;
mod nodes;
mod operating;
#[cfg(target_os = "linux")]
mod prompt;
#[cfg(target_os = "linux")]
mod safety;
mod scale;
#[cfg(target_os = "linux")]
mod screen;
mod server;
mod sql;
mod support;
mod tutorial;
mod visits;
