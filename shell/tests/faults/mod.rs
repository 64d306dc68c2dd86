//! Real `quorate start` processes, and what the operating system can do to them.
//!
//! ```text
//!   kill       SIGKILL to the leader, again and again, under a bank
//!   workloads  SIGKILL and SIGSTOP to any server, under workloads of the simulator and their checkers
//!   network    partitions, one-way cuts and loss (iptables, in a network namespace of its own), under the same workloads
//!   proxy      delay, reordering and duplicates (a proxy of our own between the nodes), likewise
//!   member     one disk of three slow (strace), full (tmpfs), or without power (XFS shutdown), likewise
//!   clock      wall clocks that jump, clocks that run twice or half as fast (faketime), likewise
//!   damage     a flipped block and a missing table file on one server of three
//!   disk       one server: a crash at every sync point, failing fsyncs; a full disk; power loss
//!   forgotten  a directory that is put back from a copy, or loses its state
//!   full       rows fill the disk of a server or of the shell, and another file takes the rest
//!   guards     a volume that is not mounted; a node that joins without passwords
//!   certificates   clocks thirty years ahead (faketime), and a kill at each write of a renewal
//!   merges     the ranges of a dropped table
//!   spill      SIGKILL to a server whose sort has spilled to disk
//!   upgrade    servers of an older release replaced one by one, likewise
//!   released   directories that an older release wrote
//! ```
//! A test that needs root or a tool is ignored unless asked for. If it lacks them, it is skipped with a message, and fails in CI.
//!
//! Every test prints a line per workload: what was committed, what was done to it, what came of it. They are shown by
//! `cargo test --workspace --test shell faults -- --include-ignored --nocapture`.

#![allow(clippy::disallowed_methods, reason = "real processes live by the real clock")]

mod certificates;
mod clock;
mod damage;
mod disk;
mod forgotten;
mod full;
mod guards;
mod kill;
mod member;
mod merges;
mod network;
mod proxy;
mod released;
#[cfg(target_os = "linux")]
mod spill;
mod upgrade;
mod workloads;

use quorate_tests::has_prerequisite;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// Whether a program with these arguments succeeds here; reports a skip if not.
fn runs(program: &str, arguments: &[&str]) -> bool {
    let ran = Command::new(program).args(arguments).stdout(Stdio::null()).stderr(Stdio::null()).status();
    has_prerequisite(&format!("`{program} {}`", arguments.join(" ")), ran.is_ok_and(|status| status.success()))
}

/// The program of the release with this commit, in the folder that `QUORATE_RELEASES` names; reports a skip if there is
/// none.
fn program_of(commit: &str) -> Option<PathBuf> {
    let program =
        std::env::var_os("QUORATE_RELEASES").map(|folder| PathBuf::from(folder).join(format!("quorate-{commit}")));
    let program = program.filter(|program| program.exists());
    let name = format!("the program of {commit} in QUORATE_RELEASES; see tests/released/binaries.sh");
    has_prerequisite(&name, program.is_some()).then_some(program?)
}
