//! Bugs in reads, read timestamps and refreshes.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "reduction-unnoted",
        what: "a scan that the leaseholders aggregate does not enter the read set",
        finder: BugDetector::Seed { workload: "skew", seed: 1, within: Some(200) },
    },
    Mutation {
        name: "own-writes-reduced",
        what: "the leaseholders also aggregate the rows that the transaction has written",
        finder: BugDetector::Test("a_piece_over_an_own_write_is_noticed"),
    },
    Mutation {
        name: "page-at-own-write-unnoted",
        what: "the page that a reduced scan reads at an own write does not enter the read set",
        finder: BugDetector::Test("a_page_that_is_left_out_of_the_read_set_is_noticed"),
    },
    Mutation {
        name: "unanswered-gets-absent",
        what: "the keys for which a reply has no room are taken for absent",
        finder: BugDetector::Test("wide_values_come_in_bounded_parts"),
    },
    Mutation {
        name: "batch-unnoted",
        what: "of the spans that one request reads, only the first enters the read set",
        finder: BugDetector::Seed { workload: "batch", seed: 1, within: None },
    },
    Mutation {
        name: "batch-ends-at-border",
        what: "a span that is read with others ends where its first range does",
        finder: BugDetector::Seed { workload: "batch", seed: 1, within: None },
    },
    Mutation {
        name: "deletion-unrecorded",
        what: "a deletion of what is not there lets an earlier version come after it",
        finder: BugDetector::Test("no_commit_lands_below_the_deletion_of_an_absent_key"),
    },
    Mutation {
        name: "read-unrecorded",
        what: "reads are not recorded in the timestamp cache",
        finder: BugDetector::Seed { workload: "list-append", seed: 15, within: Some(200) },
    },
    Mutation {
        name: "refresh-unchecked",
        what: "a refresh finds nothing changed",
        finder: BugDetector::Seed { workload: "list-append", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "intents-unseen",
        what: "reads pass prepared writes",
        finder: BugDetector::Seed { workload: "list-append", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "columns-unseen",
        what: "a read is held to be valid whichever columns were changed",
        finder: BugDetector::Seed { workload: "list-append", seed: 1, within: Some(200) },
    },
    Mutation {
        name: "latches-unseen",
        what: "reads pass writes under way",
        finder: BugDetector::Seed { workload: "counter", seed: 1, within: Some(200) },
    },
    Mutation {
        name: "intents-unloaded",
        what: "a new leader does not know the intents of its predecessor",
        finder: BugDetector::Seed { workload: "bank", seed: 7, within: Some(200) },
    },
    Mutation {
        name: "deletions-unseen",
        what: "a refresh finds no rows that were deleted",
        finder: BugDetector::Seed { workload: "index", seed: 8, within: Some(200) },
    },
    Mutation {
        name: "dead-span-uncut",
        what: "scans seek over deleted keys that were written again",
        finder: BugDetector::Test("scans_find_the_keys_of_their_id"),
    },
    Mutation {
        name: "dead-span-backdated",
        what: "scans seek over keys that were deleted after their ID",
        finder: BugDetector::Test("an_older_scan_pays_for_the_deletions_since_its_id"),
    },
    Mutation {
        name: "dead-span-after-view",
        what: "a scan seeks over keys that were deleted after it began",
        finder: BugDetector::Test("a_scan_keeps_the_rows_of_its_view"),
    },
    Mutation {
        name: "stale-segment",
        what: "a scan takes the cached columns of a table file that a compaction has replaced",
        finder: BugDetector::Test("runs_and_cached_columns_have_the_rows_of_a_map"),
    },
    Mutation {
        name: "aborted-tombstones-skipped",
        what: "scans seek over the deletions of an aborted large commit",
        finder: BugDetector::Test("a_run_of_aborted_deletions_hides_no_row"),
    },
    Mutation {
        name: "refresh-skips-deletions",
        what: "a refresh seeks over the deletions in its interval",
        finder: BugDetector::Test("a_refresh_finds_a_run_of_deletions_and_skips_earlier_ones"),
    },
    Mutation {
        name: "lock-skips-deletions",
        what: "a locking scan does not report the deletions since its S",
        finder: BugDetector::Test("a_locking_scan_is_as_new_as_the_deletions_in_its_own_span"),
    },
    Mutation {
        name: "history-unfenced",
        what: "reads pass below what is collected",
        finder: BugDetector::Seed { workload: "bank", seed: 8, within: Some(200) },
    },
    Mutation {
        name: "gap-kept-at-new-id",
        what: "keys that were absent at an earlier S are taken for absent at the new one",
        finder: BugDetector::Test("a_gap_that_is_kept_is_noticed"),
    },
    Mutation {
        name: "gap-passes-intent",
        what: "a gap includes keys whose writes may still commit at or below S",
        finder: BugDetector::Test("a_gap_ends_at_a_write_that_may_commit_below_it"),
    },
    Mutation {
        name: "plain-lock-overtaken",
        what: "a lock that needs no waiting returns a version above S as the row at S",
        finder: BugDetector::Test("a_plain_lock_on_a_newer_version_is_noticed"),
    },
    Mutation {
        name: "block-unnoted",
        what: "the keys of a commit that were latched as one block count as unchanged in later refreshes",
        finder: BugDetector::Test("a_block_that_is_not_noted_is_noticed"),
    },
    Mutation {
        name: "copy-unclosed",
        what: "a replica is read under a closed timestamp below S",
        finder: BugDetector::Test("a_copy_shows_a_price_that_was_acknowledged"),
    },
    Mutation {
        name: "copy-unrefreshed",
        what: "the reads of a local copy are not refreshed",
        finder: BugDetector::Test("the_reads_of_a_copy_are_refreshed"),
    },
    Mutation {
        name: "copy-ignores-locks",
        what: "a local copy refreshes reads that hold or imply locks",
        finder: BugDetector::Test("the_leader_checks_the_locks_that_reads_of_a_copy_imply"),
    },
    Mutation {
        name: "snapshot-follows-read-id",
        what: "a scan at READ COMMITTED goes on at the S that a statement inside it has moved to",
        finder: BugDetector::Test("a_snapshot_that_follows_the_read_id_is_noticed"),
    },
    Mutation {
        name: "plan-unconfirmed",
        what: "a statement reads at an S whose catalog is not that of its plan",
        finder: BugDetector::Test("a_plan_counts_only_with_the_catalog_of_its_s"),
    },
    Mutation {
        name: "deferred-start-unfixed",
        what: "a statement reads at the ID that only names its attempt",
        finder: BugDetector::Test("a_statement_whose_first_request_goes_elsewhere_asks_the_oracle"),
    },
    Mutation {
        name: "follower-reads-early",
        what: "a follower reads before it has applied what the closed timestamp names",
        finder: BugDetector::Test("a_replica_that_lags_leaves_the_read_to_its_leader"),
    },
    Mutation {
        name: "busy-keys-unlisted",
        what: "a follower reads keys whose writes were in flight when the timestamp was closed",
        finder: BugDetector::Test("a_write_in_flight_is_read_at_the_leader"),
    },
    Mutation {
        name: "range-unclosed",
        what: "commits land below a closed timestamp",
        finder: BugDetector::Test("no_commit_lands_below_a_closed_timestamp"),
    },
    Mutation {
        name: "stale-below-session",
        what: "a stale read misses a commit of its own session",
        finder: BugDetector::Test("a_session_reads_its_own_writes_however_stale_it_allows"),
    },
    Mutation {
        name: "follower-reads-collected",
        what: "a follower reads below what is collected",
        finder: BugDetector::Test("a_replica_does_not_read_what_is_collected"),
    },
    Mutation {
        name: "local-change-unannounced",
        what: "a follower relies on a history floor that has risen since it was read",
        finder: BugDetector::Test("a_replica_does_not_read_what_is_collected"),
    },
];
