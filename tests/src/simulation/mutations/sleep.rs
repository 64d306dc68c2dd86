//! Bugs in the waking of sleeping ranges.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "incarnation-ignored",
        what: "followers sleep on under a leader whose node has restarted",
        finder: BugDetector::Test("followers_that_sleep_on_under_a_restarted_leader_are_found"),
    },
    Mutation {
        name: "silence-uncounted",
        what: "a follower that wakes takes its silent leader for alive, and refuses its vote",
        finder: BugDetector::Test("a_follower_that_has_not_counted_the_silence_is_noticed"),
    },
    Mutation {
        name: "sleep-before-entries",
        what: "a follower sleeps although entries are still on their way to it",
        finder: BugDetector::Test("a_follower_that_sleeps_without_its_entries_is_noticed"),
    },
];
