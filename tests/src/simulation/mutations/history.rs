//! Bugs in backups, the feed of changes, holds and subscriptions.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "backup-skips-new-index",
        what: "a layer leaves out the rows that an index has when it enters the catalog",
        finder: BugDetector::Test("an_incremental_backup_restores_the_last_state"),
    },
    Mutation {
        name: "backup-skips-deletions",
        what: "a layer leaves out deletions, so deleted rows return",
        finder: BugDetector::Test("an_incremental_backup_restores_the_last_state"),
    },
    Mutation {
        name: "restore-counters-stale",
        what: "a sequence is restored as it was at the ID, behind a row that has its value",
        finder: BugDetector::Test("a_restored_sequence_goes_on_above_its_rows"),
    },
    Mutation {
        name: "restore-takes-oldest",
        what: "of the versions of a key in one layer, a restore keeps the oldest",
        finder: BugDetector::Test("an_incremental_backup_restores_the_last_state"),
    },
    Mutation {
        name: "changes-unrecorded",
        what: "a read of changes is not recorded, and a commit lands inside its interval",
        finder: BugDetector::Test("no_commit_lands_in_an_interval_that_was_read"),
    },
    Mutation {
        name: "changes-fenced-at-end",
        what: "a read of changes compares the history floor with the end of its interval",
        finder: BugDetector::Test("an_interval_that_begins_before_a_discard_is_too_old"),
    },
    Mutation {
        name: "changes-miss-intents",
        what: "a read of changes overlooks committed intents",
        finder: BugDetector::Test("the_read_of_changes_has_what_is_decided_and_not_resolved"),
    },
    Mutation {
        name: "new-index-unread",
        what: "the feed leaves out the rows that a table has when it enters the catalog",
        finder: BugDetector::Test("the_feed_gives_the_rows_that_a_table_is_created_with"),
    },
    Mutation {
        name: "shared-value-collected",
        what: "a large value is collected with a version although a newer one refers to it",
        finder: BugDetector::Test("a_value_goes_with_the_last_version_that_refers_to_it"),
    },
    Mutation {
        name: "undo-frees-kept-value",
        what: "the undo of a large commit deletes a large value of the version that it restores",
        finder: BugDetector::Test("an_undo_deletes_only_the_values_that_its_rows_brought"),
    },
    Mutation {
        name: "intent-value-unseen",
        what: "a large value is missing until its committed intent is resolved",
        finder: BugDetector::Test("a_value_is_found_in_its_intent_and_afterwards"),
    },
    Mutation {
        name: "hold-ignored",
        what: "the horizon passes holds",
        finder: BugDetector::Test("a_hold_keeps_changes_until_it_is_older_than_the_limit"),
    },
    Mutation {
        name: "hold-unfenced",
        what: "a hold is made below the horizon",
        finder: BugDetector::Test("a_hold_keeps_changes_until_it_is_older_than_the_limit"),
    },
    Mutation {
        name: "silent-reads-forgotten",
        what: "the transactions of a silent gateway lose their history together with their locks",
        finder: BugDetector::Test("a_long_read_outlasts_a_cut_of_its_gateway"),
    },
    Mutation {
        name: "read-end-unannounced",
        what: "a gateway falls silent when its last transaction ends, which then keeps its history",
        finder: BugDetector::Test("the_end_of_a_long_read_reaches_every_node"),
    },
    Mutation {
        name: "freed-above-horizon",
        what: "a dropped table is freed while UNDROP or a read of the past may need it",
        finder: BugDetector::Test("a_table_that_was_dropped_within_the_retention_keeps_its_rows"),
    },
    Mutation {
        name: "discard-unfenced",
        what: "a span is discarded before the history floor has risen",
        finder: BugDetector::Test("an_interval_that_begins_before_a_discard_is_too_old"),
    },
    Mutation {
        name: "record-dropped",
        what: "a commit lacks the record of its operations, so the stream has their net changes in the order of the keys",
        finder: BugDetector::Test("the_workload_notices_operations_that_are_lost"),
    },
    Mutation {
        name: "subscription-confirms-unstored",
        what: "a subscription confirms what it has received, and loses it in a crash",
        finder: BugDetector::Seed { workload: "subscription", seed: 42, within: None },
    },
    Mutation {
        name: "subscription-repeats-copied",
        what: "a subscription applies the commits that the first copy of a table holds already",
        finder: BugDetector::Seed { workload: "subscription", seed: 2, within: None },
    },
    Mutation {
        name: "subscription-retries-unknown",
        what: "a subscription repeats a commit whose outcome is unknown, without reading its position again",
        finder: BugDetector::Test("a_subscription_applies_a_commit_of_unknown_outcome_once"),
    },
    Mutation {
        name: "retention-by-wall-clock",
        what: "a wall clock that jumps ahead makes history old enough to be collected",
        finder: BugDetector::Test("a_retention_by_the_wall_clock_is_noticed"),
    },
    Mutation {
        name: "clock-jump-unrecorded",
        what: "the oracle records no step when its wall clock jumps, so times name other states",
        finder: BugDetector::Test("an_unrecorded_jump_is_noticed"),
    },
];
