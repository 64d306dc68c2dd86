//! Tests of this folder fail when the bug that they guard against is planted.

use super::{changes, collect, large, large_values, leases, locks, one, pipeline, reserve, tombstones};
use quorate_storage::mutation::assert_bug_detected;

#[test]
fn replay_refused() {
    assert_bug_detected("replay-refused", one::a_commit_shows_from_its_id_on_and_is_never_done_twice);
}

#[test]
fn grant_ignored() {
    assert_bug_detected("grant-ignored", leases::a_deposed_leader_reads_under_its_bound_and_the_next_one_writes_above);
}

#[test]
fn changes_unrecorded() {
    assert_bug_detected("changes-unrecorded", changes::no_commit_lands_in_an_interval_that_was_read);
}

#[test]
fn changes_fenced_at_end() {
    assert_bug_detected("changes-fenced-at-end", changes::an_interval_that_begins_before_a_discard_is_too_old);
}

#[test]
fn discard_unfenced() {
    assert_bug_detected("discard-unfenced", changes::an_interval_that_begins_before_a_discard_is_too_old);
}

#[test]
fn changes_miss_intents() {
    assert_bug_detected("changes-miss-intents", large::the_read_of_changes_has_what_is_decided_and_not_resolved);
}

#[test]
fn attempts_unfenced() {
    assert_bug_detected("attempts-unfenced", collect::a_record_goes_and_is_never_made_again);
}

#[test]
fn records_collected_unasked() {
    assert_bug_detected(
        "records-collected-unasked",
        collect::a_commit_over_several_ranges_is_forgotten_once_all_have_it,
    );
}

#[test]
fn fill_id_unloaded() {
    assert_bug_detected("fill-id-unloaded", reserve::a_new_leader_hides_aborted_rows_and_undoes_them);
}

#[test]
fn read_unconfirmed() {
    assert_bug_detected("read-unconfirmed", one::a_leader_that_is_cut_off_answers_what_is_confirmed_and_nothing_newer);
}

#[test]
fn passed_deletion_unseen() {
    assert_bug_detected("passed-deletion-unseen", locks::an_inserter_reads_again_after_a_deletion_has_passed_its_lock);
}

#[test]
fn grant_unchecked() {
    assert_bug_detected("grant-unchecked", locks::a_lock_that_came_and_went_is_not_told);
}

#[test]
fn speculation_unchecked() {
    assert_bug_detected("speculation-unchecked", pipeline::nothing_is_committed_on_top_of_what_was_lost);
}

#[test]
fn deletion_unrecorded() {
    assert_bug_detected("deletion-unrecorded", one::no_commit_lands_below_the_deletion_of_an_absent_key);
}

#[test]
fn drawn_below_read_id() {
    assert_bug_detected("drawn-below-read-id", one::an_id_that_the_leader_draws_is_above_s);
}

#[test]
fn invalid_read_unsettled() {
    assert_bug_detected("invalid-read-unsettled", one::a_refused_commit_stays_refused_when_its_columns_change_back);
}

#[test]
fn dead_span_uncut() {
    assert_bug_detected("dead-span-uncut", tombstones::scans_find_the_keys_of_their_id);
}

#[test]
fn lock_skips_deletions() {
    assert_bug_detected("lock-skips-deletions", tombstones::a_locking_scan_is_as_new_as_the_deletions_in_its_own_span);
}

#[test]
fn span_holds_its_ends() {
    assert_bug_detected("span-holds-its-ends", reserve::a_span_hides_its_rows_until_the_commit);
}

#[test]
fn span_skipped() {
    assert_bug_detected("span-skipped", reserve::a_span_hides_its_rows_until_the_commit);
}

#[test]
fn span_undone_in_part() {
    assert_bug_detected("span-undone-in-part", reserve::a_new_leader_finds_the_aborted_rows_of_a_span);
}

#[test]
fn span_admitted_by_first_key() {
    assert_bug_detected("span-admitted-by-first-key", reserve::a_span_waits_for_intents_inside_it_and_yields_to_locks);
}

#[test]
fn intents_in_span_unseen() {
    assert_bug_detected(
        "intents-in-span-unseen",
        reserve::intents_in_a_span_are_read_and_resolved_without_being_listed,
    );
}

#[test]
fn shared_value_collected() {
    assert_bug_detected("shared-value-collected", large_values::a_value_goes_with_the_last_version_that_refers_to_it);
}

#[test]
fn undo_frees_kept_value() {
    assert_bug_detected("undo-frees-kept-value", large_values::an_undo_deletes_only_the_values_that_its_rows_brought);
}

#[test]
fn intent_value_unseen() {
    assert_bug_detected("intent-value-unseen", large_values::a_value_is_found_in_its_intent_and_afterwards);
}

#[test]
fn span_reserved_twice() {
    assert_bug_detected("span-reserved-twice", reserve::a_part_of_a_span_does_not_replace_the_whole);
}
