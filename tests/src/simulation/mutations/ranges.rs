//! Bugs in the boundaries of ranges.

use super::{Finder, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "split-unpersisted",
        what: "a crash undoes a split that was told",
        finder: Finder::Seed { workload: "skew", seed: 0, within: Some(10_000) },
    },
    Mutation {
        name: "generation-unchecked",
        what: "commands are applied that were meant for the range before its split",
        finder: Finder::Seed { workload: "tpcc", seed: 60_437, within: Some(1_000) },
    },
    Mutation {
        name: "moved-unasked",
        what: "an attempt that met a range which has moved is taken for aborted, though copies of its prepare are under way",
        finder: Finder::Seed { workload: "skew", seed: 0, within: None },
    },
];
