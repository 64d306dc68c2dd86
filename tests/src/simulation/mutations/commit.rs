//! Bugs in the commit paths, recovery and the collection of records.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "handover-forgets-locks",
        what: "a commit that was left to a task succeeds without the advisory lock that its session has released",
        finder: BugDetector::Test("a_commit_in_the_background_needs_its_advisory_lock"),
    },
    Mutation {
        name: "silence-taken-for-work",
        what: "a leader that never answers counts as busy, so a commit waits through the whole outage",
        finder: BugDetector::Test("a_commit_on_an_isolated_gateway_gives_up"),
    },
    Mutation {
        name: "superseded-unasked",
        what: "an attempt on path FAST is superseded because of silence",
        finder: BugDetector::Seed { workload: "bank", seed: 30, within: Some(200) },
    },
    Mutation {
        name: "token-open",
        what: "a client is told that its commit was aborted, while its gateway may try again",
        finder: BugDetector::Seed { workload: "bank", seed: 122, within: Some(200) },
    },
    Mutation {
        name: "decided-without-quorum",
        what: "recovery decides without a quorum",
        finder: BugDetector::Seed { workload: "index", seed: 9, within: Some(200) },
    },
    Mutation {
        name: "fence-ignored",
        what: "a register takes proposals below the ballot that it promised",
        finder: BugDetector::Test("needs_its_quorums_ballots_and_fences"),
    },
    Mutation {
        name: "replay-refused",
        what: "a commit that arrives again is refused instead of answered with its outcome",
        finder: BugDetector::Test("a_commit_shows_from_its_id_on_and_is_never_done_twice"),
    },
    Mutation {
        name: "pushed-unasked",
        what: "a commit that was refused as too low is taken for aborted, though a copy may get a higher ID",
        finder: BugDetector::Test("an_attempt_that_was_pushed_too_often_is_ended_before_its_writes_are_tried_again"),
    },
    Mutation {
        name: "pushed-for-ever",
        what: "a commit in one range never falls back to three phases, so that readers keep it from ending",
        finder: BugDetector::Test("readers_cannot_push_a_commit_in_one_range_for_ever"),
    },
    Mutation {
        name: "base-unchecked",
        what: "a write does not ask whether its row has changed since it was read",
        finder: BugDetector::Seed { workload: "unique", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "commit-unrefreshed",
        what: "a commit over several ranges does not ask whether its reads still hold",
        finder: BugDetector::Seed { workload: "list-append", seed: 17, within: Some(200) },
    },
    Mutation {
        name: "arbiter-refuses",
        what: "an arbiter that was not needed before refuses the attempt",
        finder: BugDetector::Test("asks_an_arbiter_late_as_long_as_it_can_be_asked"),
    },
    Mutation {
        name: "proposal-trusted",
        what: "readers pass below the ID that a terminator proposed, though a lower one may still be chosen",
        finder: BugDetector::Test("lets_no_reader_pass_below_a_proposal_that_an_arbiter_can_undo"),
    },
    Mutation {
        name: "arbiters-unfenced",
        what: "a commit is forgotten while its arbiter could still be asked about it",
        finder: BugDetector::Seed { workload: "bank", seed: 4, within: Some(200) },
    },
    Mutation {
        name: "detached-terminated",
        what: "silence ends a transaction that was prepared under a name",
        finder: BugDetector::Seed { workload: "prepared", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "refused-spared",
        what: "the votes of a pushed attempt are not recovered while its gateway holds locks, so that commits wait for ever",
        finder: BugDetector::Test("a_circle_of_waits_over_the_votes_of_a_pushed_attempt_ends"),
    },
    Mutation {
        name: "recovery-rejuvenates",
        what: "recovery acts under another age than the coordinator did, so that two of them wait for each other",
        finder: BugDetector::Test("the_recoveries_of_two_attempts_do_not_wait_for_each_other"),
    },
    Mutation {
        name: "fast-aborted-unasked",
        what: "a coordinator of one-round commit that misses a vote aborts without asking the registers",
        finder: BugDetector::Seed { workload: "bank", seed: 30, within: Some(200) },
    },
    Mutation {
        name: "fast-decided-without-all",
        what: "recovery of one-round commit decides though a participant did not answer",
        finder: BugDetector::Test("is_decided_by_all_registers_together"),
    },
    Mutation {
        name: "attempts-unfenced",
        what: "records are made again for attempts that are forgotten",
        finder: BugDetector::Test("a_record_goes_and_is_never_made_again"),
    },
    Mutation {
        name: "records-collected-unasked",
        what: "a commit is forgotten before all participants know it",
        finder: BugDetector::Test("a_commit_over_several_ranges_is_forgotten_once_all_have_it"),
    },
    Mutation {
        name: "early-commit-unseen",
        what: "a request passes the intent of an early commit without taking it for a version",
        finder: BugDetector::Test("early_commits_that_readers_miss_are_noticed"),
    },
    Mutation {
        name: "early-commit-unnoted",
        what: "an early commit is missing from the recent writes",
        finder: BugDetector::Test("early_commits_that_readers_miss_are_noticed"),
    },
    Mutation {
        name: "early-commit-unguarded",
        what: "a write on top of an early commit does not ask whether the intent is gone",
        finder: BugDetector::Test("a_write_that_overtakes_a_resolution_is_noticed"),
    },
    Mutation {
        name: "atomic-marker-unread",
        what: "an atomic commit leaves its marker to a guard of one range",
        finder: BugDetector::Test("torn_atomic_commits_are_noticed"),
    },
    Mutation {
        name: "atomic-on-top",
        what: "an atomic commit is evaluated on top of an entry that may fail",
        finder: BugDetector::Test("torn_atomic_commits_are_noticed"),
    },
    Mutation {
        name: "atomic-among-voters",
        what: "the store takes an atomic proposal for ranges with other voters",
        finder: BugDetector::Test("torn_atomic_commits_are_noticed"),
    },
    Mutation {
        name: "drawn-below-read-id",
        what: "a leader draws a commit ID that is not above the S of a blind write",
        finder: BugDetector::Test("drawn_below_read_id"),
    },
    Mutation {
        name: "invalid-read-unsettled",
        what: "a late copy of a refused commit draws an ID at which its reads are valid again",
        finder: BugDetector::Test("invalid_read_unsettled"),
    },
    Mutation {
        name: "postponed-locks-untaken",
        what: "a call commits without the postponed lock of a row that it has not written",
        finder: BugDetector::Test("a_call_waits_for_a_row_that_it_locks_and_does_not_write"),
    },
    Mutation {
        name: "postponed-lock-weakened",
        what: "a write that stands in for FOR UPDATE passes a lock FOR KEY SHARE",
        finder: BugDetector::Test("a_write_stands_in_for_the_whole_strength_of_a_lock"),
    },
    Mutation {
        name: "prefetched-row-unlocked",
        what: "a loop neither takes nor postpones the lock of a row that it has prefetched",
        finder: BugDetector::Test("a_loop_waits_for_a_prefetched_row_that_it_locks"),
    },
    Mutation {
        name: "postponed-locks-dropped",
        what: "a block commits although the statement that took its postponed locks was cancelled",
        finder: BugDetector::Test("a_block_does_not_commit_without_its_postponed_locks"),
    },
];
