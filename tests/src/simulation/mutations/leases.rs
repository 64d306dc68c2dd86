//! Bugs in leases, floors and the oracle.

use super::{Finder, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "floor-ignored",
        what: "a new leader forgets what its predecessor promised",
        finder: Finder::Seed { workload: "skew", seed: 18, within: Some(200) },
    },
    Mutation {
        name: "oracle-unconfirmed",
        what: "an oracle answers that leads no more",
        finder: Finder::Seed { workload: "bank", seed: 5, within: Some(200) },
    },
    Mutation {
        name: "witness-unasked",
        what: "an oracle answers that leads no more, and the replica that knows so is not asked",
        finder: Finder::Seed { workload: "bank", seed: 24, within: Some(200) },
    },
    Mutation {
        name: "read-unconfirmed",
        what: "a leader promises reads that leads no more",
        finder: Finder::Seed { workload: "counter", seed: 60, within: Some(2_000) },
    },
    Mutation {
        name: "limit-unwritten",
        what: "a new oracle hands out IDs before it has reserved them",
        finder: Finder::Seed { workload: "bank", seed: 1, within: Some(200) },
    },
    Mutation {
        name: "grant-ignored",
        what: "a new leader does not ask what its voters granted to others",
        finder: Finder::Seed { workload: "counter", seed: 0, within: Some(4_000) },
    },
    Mutation {
        name: "grant-unpersisted",
        what: "a voter that was restarted has forgotten what it granted",
        finder: Finder::Seed { workload: "counter", seed: 0, within: None },
    },
    Mutation {
        name: "lease-kept-over-split",
        what: "a leader reads under its bound while a split is under way",
        finder: Finder::Seed { workload: "skew", seed: 0, within: None },
    },
    Mutation {
        name: "lease-kept-over-change",
        what: "a leader reads under its bound while the members change",
        finder: Finder::Seed { workload: "counter", seed: 0, within: None },
    },
];
