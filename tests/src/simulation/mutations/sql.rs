//! Bugs in the catalog, indexes, constraints and notifications.

use super::{Finder, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "inverted-unready-unwritten",
        what: "writers leave out an inverted index that is being built",
        finder: Finder::Seed { workload: "search", seed: 3, within: None },
    },
    Mutation {
        name: "deferred-key-unread",
        what: "the check of a deferred key need not hold at the commit",
        finder: Finder::Seed { workload: "deferred", seed: 97, within: None },
    },
    Mutation {
        name: "notify-skips",
        what: "a node goes on from the newest commit that it has heard of, not from the end of the notifications that it has read",
        finder: Finder::Seed { workload: "notify", seed: 1, within: Some(10) },
    },
    Mutation {
        name: "descriptor-unrelied",
        what: "a change of a table undoes another one that came first",
        finder: Finder::Test("a_change_of_a_table_keeps_the_one_that_it_waited_for"),
    },
    Mutation {
        name: "catalog-unchecked",
        what: "what was planned before a change of the catalog is committed after it",
        finder: Finder::Seed { workload: "schema", seed: 36, within: Some(200) },
    },
    Mutation {
        name: "statement-text-copied",
        what: "each statement allocates once more",
        finder: Finder::Test("a_planted_allocation_fails_the_comparison"),
    },
];
