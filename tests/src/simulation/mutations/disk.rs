//! Bugs in the log, the engine and what a crash leaves of them.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "fsync-skipped",
        what: "log entries are acknowledged before they are durable",
        finder: BugDetector::Seed { workload: "list-append", seed: 1, within: Some(200) },
    },
    Mutation {
        name: "ahead-of-fsync",
        what: "acknowledgements leave with what leaders say while entries that belong together are waited for",
        finder: BugDetector::Seed { workload: "list-append", seed: 3, within: Some(200) },
    },
    Mutation {
        name: "denied-append-dropped",
        what: "a turn that may not wait for the disk goes on as if its append were durable",
        finder: BugDetector::Test("denied_append_dropped"),
    },
    Mutation {
        name: "applied-apart",
        what: "the applied index is written before the state, not with it",
        finder: BugDetector::Seed { workload: "bank", seed: 1, within: Some(200) },
    },
    Mutation {
        name: "checkpoint-unpersisted",
        what: "the log is truncated though the state is not durable",
        finder: BugDetector::Seed { workload: "bank", seed: 1, within: Some(200) },
    },
    Mutation {
        name: "fsync-failure-ignored",
        what: "a failed fsync is taken for a good one",
        finder: BugDetector::Test("a_follower_whose_fsync_fails_acknowledges_nothing"),
    },
    Mutation {
        name: "table-dropped",
        what: "a damaged table is dropped under the replicas that use it",
        finder: BugDetector::Test("a_dropped_table_is_noticed"),
    },
    Mutation {
        name: "damaged-votes",
        what: "a damaged replica is emptied, and votes under its old id",
        finder: BugDetector::Test("a_vote_from_an_emptied_replica_is_noticed"),
    },
    Mutation {
        name: "full-disk-takes-writes",
        what: "gateways commit new rows although the disks of their replicas are full",
        finder: BugDetector::Test("writes_to_full_disks_are_noticed"),
    },
    Mutation {
        name: "former-replicas-checked",
        what: "a gateway judges the room of a range by replicas that have moved since",
        finder: BugDetector::Test("a_check_of_former_replicas_is_noticed"),
    },
];
