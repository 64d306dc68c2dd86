//! Bugs in Raft groups: elections, snapshots and guards of entries.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "known-snapshot-unanswered",
        what: "a snapshot of what a replica has already is not answered",
        finder: BugDetector::Test("a_snapshot_of_what_a_replica_has_already_is_answered"),
    },
    Mutation {
        name: "guards-unchecked",
        what: "a commit that arrives twice is applied twice",
        finder: BugDetector::Test("guards_see_earlier_entries_of_the_same_batch"),
    },
    Mutation {
        name: "probe-repeated",
        what: "a large append is sent again at every reply to a heartbeat",
        finder: BugDetector::Test("a_repeated_probe_is_noticed"),
    },
    Mutation {
        name: "heartbeats-queued",
        what: "heartbeats wait behind large entries",
        finder: BugDetector::Test("a_load_over_narrow_links_causes_no_election"),
    },
];
