//! Bugs in the merging of ranges.

use super::{BugDetector, Mutation};

const IN_TRANSACTIONS: BugDetector = BugDetector::Test("planted_bugs_of_merges_are_noticed");

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "absorbed-twice",
        what: "a range that was absorbed is absorbed again after a split at its first key",
        finder: BugDetector::Test("a_second_absorption_is_noticed"),
    },
    Mutation {
        name: "absorbed-over-replica",
        what: "a range absorbs keys while the replica that held them is still being deleted",
        finder: BugDetector::Test("absorbing_before_the_replica_is_destroyed_is_noticed"),
    },
    Mutation {
        name: "split-before-flush",
        what: "a merged range splits before all its members have flushed the merge",
        finder: BugDetector::Test("a_split_before_the_flush_is_noticed"),
    },
    Mutation {
        name: "range-id-reused",
        what: "a split is tried again with the id of a range that has been made and absorbed meanwhile",
        finder: IN_TRANSACTIONS,
    },
    Mutation {
        name: "merge-floor-low",
        what: "a merged range takes writes below the read timestamps of the range that it has absorbed",
        finder: IN_TRANSACTIONS,
    },
    Mutation {
        name: "recent-kept",
        what: "a merged range validates reads of its new keys by its own recent writes",
        finder: IN_TRANSACTIONS,
    },
    Mutation {
        name: "merge-history-kept",
        what: "a merged range serves reads of a past that the absorbed range has collected",
        finder: IN_TRANSACTIONS,
    },
    Mutation {
        name: "merge-locks-kept",
        what: "a merged range vouches for locks that the absorbed range had lost",
        finder: IN_TRANSACTIONS,
    },
];
