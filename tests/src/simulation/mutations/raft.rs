//! Bugs in Raft groups: elections, images and guards of entries.

use super::{Finder, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "known-image-unanswered",
        what: "an image of what a replica has already is not answered",
        finder: Finder::Test("an_image_of_what_a_replica_has_already_is_answered"),
    },
    Mutation {
        name: "guards-unchecked",
        what: "a commit that arrives twice is applied twice",
        finder: Finder::Test("guards_see_earlier_entries_of_the_same_batch"),
    },
    Mutation {
        name: "probe-repeated",
        what: "a large append is sent again at every reply to a heartbeat",
        finder: Finder::Test("a_repeated_probe_is_noticed"),
    },
    Mutation {
        name: "heartbeats-queued",
        what: "heartbeats wait behind large entries",
        finder: Finder::Test("a_load_over_narrow_links_causes_no_election"),
    },
];
