//! Bugs in the membership of ranges and of the cluster.

use super::{Finder, Mutation};

pub(super) const BUGS: &[Mutation] = &[Mutation {
    name: "dead-majority",
    what: "a range goes over to a majority that is not there",
    finder: Finder::Seed { workload: "set", seed: 0, within: None },
}];
