//! Bugs in Raft groups: elections, images and guards of entries.

use super::{Finder, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "known-image-unanswered",
        what: "an image of what a replica has already is not answered",
        finder: Finder::Seed { workload: "set", seed: 0, within: Some(20_000) },
    },
    Mutation {
        name: "guards-unchecked",
        what: "a commit that arrives twice is applied twice",
        finder: Finder::Seed { workload: "list-append", seed: 377, within: Some(4_000) },
    },
];
