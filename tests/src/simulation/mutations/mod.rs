//! The bugs that can be planted ([`quorate_storage::mutation`]), and what finds each. Every area has a file.
//!
//! To add a bug, ask `planted("name")` at the line that guards against it, and list the name in the file of its area.
//! Prefer [`BugDetector::Test`]: a seed is lost whenever the schedule of requests changes, and `simulate --pin` must find
//! another.

mod commit;
mod disk;
mod health;
mod history;
mod large;
mod leases;
mod locks;
mod marks;
mod members;
mod merges;
mod pin;
mod raft;
mod ranges;
mod reads;
mod sleep;
mod sql;
mod vectors;

pub use pin::PinnedSeed;

const AREAS: &[&[Mutation]] = &[
    commit::BUGS,
    disk::BUGS,
    health::BUGS,
    history::BUGS,
    large::BUGS,
    leases::BUGS,
    locks::BUGS,
    marks::BUGS,
    members::BUGS,
    merges::BUGS,
    raft::BUGS,
    ranges::BUGS,
    reads::BUGS,
    sleep::BUGS,
    sql::BUGS,
    vectors::BUGS,
];

/// A bug, and what finds it.
#[derive(Clone, Copy, Debug)]
pub struct Mutation {
    /// The name that the code passes to `planted`.
    pub name: &'static str,
    /// The wrong behaviour, in words.
    pub what: &'static str,
    /// The check that notices the bug.
    pub finder: BugDetector,
}

/// The check that notices a planted bug.
#[derive(Clone, Copy, Debug)]
pub enum BugDetector {
    /// A simulated run on 5 nodes, with 300 transactions and all faults.
    Seed {
        /// The name of the workload.
        workload: &'static str,
        /// A seed whose run ends with a violation.
        seed: u64,
        /// The length of a run of seeds that always includes one that finds the bug; `None` if that has not been
        /// measured.
        within: Option<u64>,
    },
    /// The test function of this name, which plants the bug and asserts that the outcome differs.
    Test(&'static str),
}

/// Every bug that can be planted.
pub fn mutations() -> impl Iterator<Item = &'static Mutation> {
    AREAS.iter().copied().flatten()
}
