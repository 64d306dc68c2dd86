//! Bugs in backups, the feed of changes and holds.

use super::{Finder, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "backup-skips-new-index",
        what: "a layer leaves out the rows that an index has when it enters the catalog",
        finder: Finder::Seed { workload: "backup", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "backup-skips-deletions",
        what: "a layer leaves out deletions, so deleted rows return",
        finder: Finder::Seed { workload: "backup", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "restore-counters-stale",
        what: "a sequence is restored as it was at the ID, behind a row that has its value",
        finder: Finder::Seed { workload: "backup", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "restore-takes-oldest",
        what: "of the versions of a key in one layer, a restore keeps the oldest",
        finder: Finder::Seed { workload: "backup", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "changes-unpromised",
        what: "a read of changes leaves no promise, and a commit lands inside its interval",
        finder: Finder::Seed { workload: "changes", seed: 0, within: None },
    },
    Mutation {
        name: "changes-fenced-at-end",
        what: "a read of changes compares the history floor with the end of its interval",
        finder: Finder::Seed { workload: "changes", seed: 0, within: None },
    },
    Mutation {
        name: "changes-miss-intents",
        what: "a read of changes overlooks committed intents",
        finder: Finder::Seed { workload: "changes", seed: 0, within: None },
    },
    Mutation {
        name: "new-index-unread",
        what: "the feed leaves out the rows that a table has when it enters the catalog",
        finder: Finder::Seed { workload: "changes", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "hold-ignored",
        what: "the horizon passes holds",
        finder: Finder::Seed { workload: "changes", seed: 0, within: Some(200) },
    },
    Mutation {
        name: "hold-unfenced",
        what: "a hold is made below the horizon",
        finder: Finder::Seed { workload: "changes", seed: 0, within: None },
    },
    Mutation {
        name: "freed-above-horizon",
        what: "a dropped table is freed while UNDROP or a read of the past may need it",
        finder: Finder::Seed { workload: "changes", seed: 0, within: None },
    },
    Mutation {
        name: "discard-unfenced",
        what: "a span is discarded before the history floor has risen",
        finder: Finder::Seed { workload: "changes", seed: 0, within: Some(200) },
    },
];
