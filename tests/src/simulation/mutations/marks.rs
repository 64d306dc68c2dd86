//! Bugs in finding a node that has lost what it had acknowledged.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "counter-only",
        what: "marks are compared by their counts, which a copy reaches by starting often",
        finder: BugDetector::Test("a_plain_counter_is_noticed"),
    },
    Mutation {
        name: "vote-before-mark",
        what: "a node that starts votes before the members have told what they remember of it",
        finder: BugDetector::Test("a_vote_before_the_marks_is_noticed"),
    },
    Mutation {
        name: "late-mark-ignored",
        what: "a new life is trusted although a late envelope has raised the mark that it was asked for",
        finder: BugDetector::Test("marks_need_each_of_their_rules"),
    },
    Mutation {
        name: "witness-overwritten",
        what: "a node that knows better goes on beside a copy that has voted",
        finder: BugDetector::Test("a_witness_that_goes_on_is_noticed"),
    },
];
