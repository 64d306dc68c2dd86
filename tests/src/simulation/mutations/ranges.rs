//! Bugs in the boundaries of ranges.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "split-unpersisted",
        what: "a crash undoes a split that was told",
        finder: BugDetector::Test("a_split_that_a_crash_undid_is_applied_again_without_a_leader"),
    },
    Mutation {
        name: "generation-unchecked",
        what: "commands are applied that were meant for the range before its split",
        finder: BugDetector::Test("a_split_gives_both_sides_and_inherits_floors"),
    },
    Mutation {
        name: "moved-unasked",
        what: "an attempt that met a range which has moved is taken for aborted, though copies of its prepare are under way",
        finder: BugDetector::Test("an_attempt_that_met_a_split_is_ended_before_its_writes_are_tried_again"),
    },
];
