//! Bugs in locks, and reads under locks.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "locks-lost-at-hand-over",
        what: "locks are lost when a leadership is handed over, and their transactions commit",
        finder: BugDetector::Seed { workload: "mutex", seed: 8, within: Some(200) },
    },
    Mutation {
        name: "locks-lost-at-split",
        what: "a split drops the locks of a range, and their transactions commit",
        finder: BugDetector::Seed { workload: "mutex", seed: 13, within: Some(200) },
    },
    Mutation {
        name: "aborted-vote-superseded",
        what: "a pushed transaction commits although recovery has aborted the vote with which an older leader frees its row locks",
        finder: BugDetector::Test("beside_older_leaders_locks_end_with_their_vote"),
    },
    Mutation {
        name: "vote-frees-locks",
        what: "a rival gets a row lock between two attempts of its holder to commit",
        finder: BugDetector::Test("locks_outlast_an_attempt_that_met_a_split"),
    },
    Mutation {
        name: "former-holder-forgotten",
        what: "the next holder of a row lock commits below the former one",
        finder: BugDetector::Test("the_next_holder_of_a_row_commits_after_the_former"),
    },
    Mutation {
        name: "revocation-unlogged",
        what: "a holder reclaims a lock that the crashed leader had given to a rival",
        finder: BugDetector::Test("a_holder_that_the_old_leader_has_given_up_cannot_reclaim"),
    },
    Mutation {
        name: "claim-ignores-rivals",
        what: "a holder reclaims a lock that the new leader has given to a rival",
        finder: BugDetector::Test("a_rival_at_the_new_leader_ends_the_claim"),
    },
    Mutation {
        name: "unwritten-locks-freed-early",
        what: "a commit in flight passes on a lock that it would reclaim if its entry were lost",
        finder: BugDetector::Test("a_commit_in_flight_keeps_the_locks_that_it_does_not_write"),
    },
    Mutation {
        name: "stored-locks-live",
        what: "a transaction reclaims a row lock that a rival has held after its detached vote was aborted",
        finder: BugDetector::Test("locks_that_ended_with_a_detached_vote_stay_lost"),
    },
    Mutation {
        name: "reclaimer-unnoted",
        what: "the next holder of a row lock commits below one that has reclaimed it",
        finder: BugDetector::Test("the_next_holder_commits_after_one_that_has_reclaimed"),
    },
    Mutation {
        name: "prepared-locks-unstored",
        what: "the row locks of a prepared transaction are lost with their leader",
        finder: BugDetector::Test("a_prepared_transaction_keeps_its_locks_over_a_crash"),
    },
    Mutation {
        name: "prepared-gates-unstored",
        what: "table locks and schema changes pass a prepared transaction",
        finder: BugDetector::Test("table_locks_and_schema_changes_wait_for_a_prepared_transaction"),
    },
    Mutation {
        name: "implied-lock-unchecked",
        what: "a child is committed although a transaction at READ COMMITTED has locked its parent",
        finder: BugDetector::Test("a_stricter_writer_yields_to_the_deleter_of_its_parent"),
    },
    Mutation {
        name: "filter-passes-nothing",
        what: "the deleter of a parent overlooks a new child in a table without an index",
        finder: BugDetector::Test("the_deleter_of_a_parent_minds_only_its_own_children"),
    },
    Mutation {
        name: "passed-deletion-unseen",
        what: "an inserter misses a deletion that passed its lock and was applied before the lock was confirmed",
        finder: BugDetector::Test("passed_deletion_unseen"),
    },
    Mutation {
        name: "grant-unchecked",
        what: "a lock is told that was lost while its request waited",
        finder: BugDetector::Test("a_lock_that_came_and_went_is_not_told"),
    },
    Mutation {
        name: "named-locks-unasked",
        what: "a commit does not ask for the advisory and table locks of its session",
        finder: BugDetector::Test("a_holder_that_is_paused_past_the_takeover_cannot_commit"),
    },
    Mutation {
        name: "lock-rows-unread",
        what: "the lock of a session is granted again after its leader has crashed",
        finder: BugDetector::Test("a_lock_of_a_session_outlives_the_leader_that_granted_it"),
    },
    Mutation {
        name: "upgrade-unmended",
        what: "a session that waits for a stronger lock does not get its lost one back, which hides a deadlock",
        finder: BugDetector::Test("a_deadlock_of_two_upgrades_is_found_after_their_locks_were_lost"),
    },
    Mutation {
        name: "speculation-unchecked",
        what: "a row that was read before it was applied is written whether it was ever applied or not",
        finder: BugDetector::Test("nothing_is_committed_on_top_of_what_was_lost"),
    },
    Mutation {
        name: "speculation-unconfirmed",
        what: "a statement that has changed nothing is told before what it read is applied",
        finder: BugDetector::Test("a_closure_that_writes_nothing_returns_only_what_was_committed"),
    },
    Mutation {
        name: "waits-of-others-unseen",
        what: "deadlocks over several nodes are not found",
        finder: BugDetector::Seed { workload: "bank", seed: 80536, within: Some(200) },
    },
    Mutation {
        name: "late-locks",
        what: "late requests lock for transactions that are over",
        finder: BugDetector::Seed { workload: "list-append", seed: 38, within: Some(200) },
    },
    Mutation {
        name: "lock-unrefreshed",
        what: "a lock that is granted on a newer state moves S there, whatever was read before",
        finder: BugDetector::Seed { workload: "skew", seed: 61, within: Some(200) },
    },
];
