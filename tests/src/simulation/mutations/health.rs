//! Bugs in the treatment of sick nodes and cut links. They cost progress, not results.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "cut-link-kept",
        what: "nodes send over a cut link, although a third node reaches both ends",
        finder: BugDetector::Test("nodes_that_keep_to_a_cut_link_are_noticed"),
    },
    Mutation {
        name: "sick-leader-kept",
        what: "followers wait for a sick leader that cannot hand over",
        finder: BugDetector::Test("followers_that_wait_for_a_sick_leader_are_noticed"),
    },
    Mutation {
        name: "hung-node-reached",
        what: "a node whose disk hangs still takes requests",
        finder: BugDetector::Test("requests_that_wait_at_a_hung_node_are_noticed"),
    },
    Mutation {
        name: "sick-like-all",
        what: "a node is found sick although the others are as slow",
        finder: BugDetector::Test("a_node_that_is_as_slow_as_most_is_not_sick"),
    },
];
