//! Bugs in large commits.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "overwritten-unguarded",
        what: "a large transaction writes over a key that it had found free",
        finder: BugDetector::Test("a_load_conflicts_with_writers_of_its_keys_only"),
    },
    Mutation {
        name: "overwritten-undone",
        what: "a large transaction forgets what it has read of the keys whose writes it has undone",
        finder: BugDetector::Test("a_load_conflicts_with_writers_of_its_keys_only"),
    },
    Mutation {
        name: "block-on-top",
        what: "a block of rows is applied although the write that one of them builds on is lost",
        finder: BugDetector::Test("a_block_that_overtakes_a_resolution_is_noticed"),
    },
    Mutation {
        name: "committed-unseen",
        what: "reads pass what a large transaction has committed until it is resolved",
        finder: BugDetector::Seed { workload: "large", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "aborted-rows-seen",
        what: "reads take rows of an aborted large commit for versions until they are undone",
        finder: BugDetector::Seed { workload: "large", seed: 0, within: Some(1_000) },
    },
    Mutation {
        name: "fill-id-unloaded",
        what: "a new leader does not undo the rows of an aborted large commit",
        finder: BugDetector::Test("a_new_leader_hides_aborted_rows_and_undoes_them"),
    },
    Mutation {
        name: "span-holds-its-ends",
        what: "a reserved span blocks only its first and its last key",
        finder: BugDetector::Test("a_span_hides_its_rows_until_the_commit"),
    },
    Mutation {
        name: "span-skipped",
        what: "SKIP LOCKED reads the undecided rows of a reserved span",
        finder: BugDetector::Test("a_span_hides_its_rows_until_the_commit"),
    },
    Mutation {
        name: "span-undone-in-part",
        what: "an abort undoes only the first rows of a reserved span",
        finder: BugDetector::Test("a_new_leader_finds_the_aborted_rows_of_a_span"),
    },
    Mutation {
        name: "span-admitted-by-first-key",
        what: "a span is reserved over the intents and locks of others",
        finder: BugDetector::Test("a_span_waits_for_intents_inside_it_and_yields_to_locks"),
    },
    Mutation {
        name: "intents-in-span-unseen",
        what: "reads pass the committed intents in a reserved span",
        finder: BugDetector::Test("intents_in_a_span_are_read_and_resolved_without_being_listed"),
    },
    Mutation {
        name: "span-reserved-twice",
        what: "a part of a span replaces a late copy of the whole",
        finder: BugDetector::Test("a_part_of_a_span_does_not_replace_the_whole"),
    },
    Mutation {
        name: "unfilled-recovered",
        what: "recovery commits an attempt whose rows are not all written",
        finder: BugDetector::Seed { workload: "large", seed: 20, within: Some(1_000) },
    },
    Mutation {
        name: "committed-unnoted",
        what: "a refresh finds nothing changed where a large transaction was committed",
        finder: BugDetector::Seed { workload: "large", seed: 9, within: Some(200) },
    },
];
