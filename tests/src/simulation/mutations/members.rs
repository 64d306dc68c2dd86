//! Bugs in the membership of ranges and of the cluster, and in the placement of ranges.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "dead-majority",
        what: "a range goes over to a majority that is not there",
        finder: BugDetector::Test("members_change_only_once_the_floor_is_in_the_log"),
    },
    Mutation {
        name: "unapplied-change-missed",
        what: "a replica campaigns although a change of members waits behind other entries that it has not applied",
        finder: BugDetector::Test("a_campaign_among_former_members_is_noticed"),
    },
    Mutation {
        name: "interrupted-snapshot-votes",
        what: "a replica whose snapshot was interrupted votes as if it had never had a log",
        finder: BugDetector::Test("a_vote_without_the_position_of_an_interrupted_snapshot_is_noticed"),
    },
    Mutation {
        name: "change-applied-unsaved",
        what: "a leader applies a change of members before its log knows that it is committed",
        finder: BugDetector::Test("a_change_that_is_applied_unsaved_is_noticed"),
    },
    Mutation {
        name: "hold-not-announced",
        what: "a node that holds an upgrade announces the newest version that it knows",
        finder: BugDetector::Test("a_hold_that_is_not_announced_is_noticed"),
    },
    Mutation {
        name: "finalized-by-stale-row",
        what: "an upgrade is finalized by the release row of a node that was taken back",
        finder: BugDetector::Test("finalizing_by_a_stale_row_is_noticed"),
    },
    Mutation {
        name: "majority-consents",
        what: "an init founds a cluster with the consent of a majority of the listed nodes",
        finder: BugDetector::Test("the_consent_of_a_majority_is_noticed"),
    },
    Mutation {
        name: "consent-not-durable",
        what: "a node that restarts has forgotten its consent to a founder",
        finder: BugDetector::Test("a_consent_that_a_crash_takes_back_is_noticed"),
    },
    Mutation {
        name: "lists-not-compared",
        what: "an init takes the consent of a node that has another list of members",
        finder: BugDetector::Test("an_init_with_another_list_is_noticed"),
    },
    Mutation {
        name: "cut-through-writes",
        what: "a busy range is cut between the keys that its transactions write together",
        finder: BugDetector::Test("a_cut_through_writes_is_noticed"),
    },
    Mutation {
        name: "copies-taken-for-moves",
        what: "a new planner takes the copies of a range for the learners of moves, and removes them",
        finder: BugDetector::Test("copies_that_are_taken_for_moves_are_noticed"),
    },
];
