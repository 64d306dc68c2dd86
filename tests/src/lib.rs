//! Whole-system tests.
//!
//! ```text
//!   tests/tidy.rs       the rules of the house: arrows between modules, heads, banned words
//!   tests/golden.rs     the scripts of sql/, on Quorate and on PostgreSQL
//!     golden            reads, runs and compares them; `postgres` starts the server, and `wire` is the client
//!   tests/engine/       the crates of `engine/`, each through its interface
//!   tests/loads.rs      loads, index builds and restores with little memory
//!   tests/bank.rs       nodes in one process, real time: a bank under crashes and restarts
//!   models/             a crate of its own: the commit protocol, every state of it
//!   tests/simulated/    the whole cluster in one thread under virtual time, from seeds
//!     simulation        worlds, networks, disks, faults: how a run is made
//!     workload          what clients do, and what must hold
//!     checker           what judges a run; `simulation` itself watches every register of every replica
//!   bin/simulate.rs     the same as a command: any seeds, workloads and faults; `.ci/release` gives it fresh seeds
//!   tests/costs/        allocations and instructions of typical statements, against recorded numbers
//!     reads             counts the rows that a plan reads, here and on PostgreSQL
//!   tests/differ.rs     random statements that must have the same answer in every way that there is to find it
//!     differ            generates, runs and compares them; `differ` runs any seeds, and against PostgreSQL
//! ```
//! Bugs can be planted in the code (in the dev profile, or with the feature `mutations`); `simulation::mutations` lists
//! them with a seed or a test that finds each, and the tests check that it does. [`pitfalls`] tells which bugs of other
//! systems are covered.
//!
//! Tests that start real processes live beside the binary, in `shell/tests`; `faults` there plays these workloads too.

pub mod checker;
pub mod cluster;
pub mod differ;
pub mod golden;
pub mod pitfalls;
pub mod postgres;
mod prerequisite;
pub mod reads;
pub mod seeds;
pub mod simulation;
pub mod tidy;
mod wire;
pub mod workload;

pub use prerequisite::has_prerequisite;

/// Runs the examples of the manual as doc tests.
#[cfg(doctest)]
#[doc = include_str!("../../docs/embedding.md")]
pub struct Embedding;

#[cfg(doctest)]
#[doc = include_str!("../../docs/changes.md")]
pub struct Changes;

/// Makes a cluster store even short strings apart from their rows, which must change no answer.
const ALL_VALUES_LARGE: &str = "SELECT quorate.set_cluster_setting('inline_row_size', '0')";
