//! Bugs in vector indexes.

use super::{BugDetector, Mutation};

pub(super) const BUGS: &[Mutation] = &[
    Mutation {
        name: "build-note-last",
        what: "the notes of a build come after those of later writers",
        finder: BugDetector::Test("the_last_note_of_a_row_has_its_vector"),
    },
    Mutation {
        name: "note-removal-last",
        what: "rows that exchange their keys lose their entries in a vector index",
        finder: BugDetector::Test("the_last_note_of_a_row_has_its_vector"),
    },
    Mutation {
        name: "note-outrun",
        what: "S moves over changes of a row that cancel each other, and the row's note keeps its lower stamp",
        finder: BugDetector::Test("a_note_is_not_outrun_by_changes_that_cancel_each_other"),
    },
    Mutation {
        name: "worker-keeps-cursor",
        what: "the worker of a vector index goes on after its last note, and passes over one that commits late",
        finder: BugDetector::Test("a_note_that_commits_late_is_filed_before_the_next_of_its_row"),
    },
    Mutation {
        name: "head-unwritten",
        what: "a batch of the worker that splits no cell leaves the head as it was",
        finder: BugDetector::Test("cells_split_and_dissolve_without_losing_a_row"),
    },
    Mutation {
        name: "home-unmoved",
        what: "a row that moves to another cell keeps its old home",
        finder: BugDetector::Test("cells_split_and_dissolve_without_losing_a_row"),
    },
    Mutation {
        name: "tail-removal-lost",
        what: "an entry that leaves the base of a cell stays in it",
        finder: BugDetector::Test("cells_split_and_dissolve_without_losing_a_row"),
    },
    Mutation {
        name: "notes-unsearched",
        what: "a search misses the rows that the worker has not filed",
        finder: BugDetector::Test("a_search_reads_the_notes_and_the_cells_of_its_snapshot"),
    },
    Mutation {
        name: "centroids-ahead",
        what: "a search takes centroids from the cache that are newer than its head",
        finder: BugDetector::Test("a_search_reads_the_notes_and_the_cells_of_its_snapshot"),
    },
    Mutation {
        name: "walk-keeps-moved-id",
        what: "a search goes on with its old cells after a lock has moved S",
        finder: BugDetector::Test("a_search_begins_again_when_a_lock_moves_its_snapshot"),
    },
    Mutation {
        name: "search-ends-with-cells",
        what: "a search ends with the last cell, without the rows that have no distance",
        finder: BugDetector::Test("the_exact_scan_brings_the_rest_of_a_search_once"),
    },
    Mutation {
        name: "exact-scan-repeats-rows",
        what: "the exact scan returns the rows that the search has returned before it",
        finder: BugDetector::Test("the_exact_scan_brings_the_rest_of_a_search_once"),
    },
];
