//! Bugs in leases, floors and the oracle.

use super::{Finder, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "floor-ignored",
        what: "a new leader forgets what its predecessor promised",
        finder: Finder::Seed { workload: "skew", seed: 25, within: Some(200) },
    },
    Mutation {
        name: "oracle-unconfirmed",
        what: "an oracle answers that leads no more",
        finder: Finder::Seed { workload: "bank", seed: 5, within: Some(200) },
    },
    Mutation {
        name: "witness-unasked",
        what: "an oracle answers that leads no more, and the replica that knows so is not asked",
        finder: Finder::Seed { workload: "bank", seed: 46, within: Some(200) },
    },
    Mutation {
        name: "begun-round-joined",
        what: "the oracle confirms a request by a voter's answer from before it arrived",
        finder: Finder::Test("begun_round_joined"),
    },
    Mutation {
        name: "read-unconfirmed",
        what: "a leader promises reads that leads no more",
        finder: Finder::Test("a_leader_that_is_cut_off_answers_what_is_confirmed_and_nothing_newer"),
    },
    Mutation {
        name: "limit-unwritten",
        what: "a new oracle hands out IDs before it has reserved them",
        finder: Finder::Seed { workload: "bank", seed: 1, within: Some(200) },
    },
    Mutation {
        name: "grant-ignored",
        what: "a new leader does not ask what its voters granted to others",
        finder: Finder::Test("a_deposed_leader_reads_under_its_bound_and_the_next_one_writes_above"),
    },
    Mutation {
        name: "grant-unpersisted",
        what: "a voter that was restarted has forgotten what it granted",
        finder: Finder::Test("a_voter_that_was_restarted_tells_of_what_it_may_have_granted"),
    },
    Mutation {
        name: "lease-kept-over-split",
        what: "a leader reads under its bound while a split is under way",
        finder: Finder::Test("a_split_takes_the_bound_away_until_its_leader_has_applied_it"),
    },
    Mutation {
        name: "lease-kept-over-change",
        what: "a leader reads under its bound while the members change",
        finder: Finder::Test("a_change_of_members_takes_the_bound_away_until_its_leader_has_applied_it"),
    },
    Mutation {
        name: "witness-of-any-term",
        what: "the oracle chooses the S of a first request without a majority in its term",
        finder: Finder::Test("a_deposed_oracle_gives_no_s_to_a_gateway_that_has_voted_since"),
    },
];
