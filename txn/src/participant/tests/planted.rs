//! Tests of this folder fail when the bug that they guard against is planted.

use super::{changes, collect, large, leases, locks, one, pipeline, reserve, vacancies};
use quorate_storage::mutation::assert_noticed;

#[test]
fn replay_refused() {
    assert_noticed("replay-refused", one::a_commit_shows_from_its_id_on_and_is_never_done_twice);
}

#[test]
fn grant_ignored() {
    assert_noticed("grant-ignored", leases::a_deposed_leader_reads_under_its_bound_and_the_next_one_writes_above);
}

#[test]
fn changes_unpromised() {
    assert_noticed("changes-unpromised", changes::no_commit_lands_in_an_interval_that_was_read);
}

#[test]
fn changes_fenced_at_end() {
    assert_noticed("changes-fenced-at-end", changes::an_interval_that_begins_before_a_discard_is_too_old);
}

#[test]
fn discard_unfenced() {
    assert_noticed("discard-unfenced", changes::an_interval_that_begins_before_a_discard_is_too_old);
}

#[test]
fn changes_miss_intents() {
    assert_noticed("changes-miss-intents", large::the_read_of_changes_has_what_is_decided_and_not_resolved);
}

#[test]
fn attempts_unfenced() {
    assert_noticed("attempts-unfenced", collect::a_record_goes_and_is_never_made_again);
}

#[test]
fn records_collected_unasked() {
    assert_noticed("records-collected-unasked", collect::a_commit_over_several_ranges_is_forgotten_once_all_have_it);
}

#[test]
fn fill_id_unloaded() {
    assert_noticed("fill-id-unloaded", reserve::a_new_leader_hides_aborted_rows_and_undoes_them);
}

#[test]
fn read_unconfirmed() {
    assert_noticed("read-unconfirmed", one::a_leader_that_is_cut_off_answers_what_is_confirmed_and_nothing_newer);
}

#[test]
fn grant_unchecked() {
    assert_noticed("grant-unchecked", locks::a_lock_that_came_and_went_is_not_told);
}

#[test]
fn speculation_unchecked() {
    assert_noticed("speculation-unchecked", pipeline::nothing_is_committed_on_top_of_what_was_lost);
}

#[test]
fn deletion_unpromised() {
    assert_noticed("deletion-unpromised", one::no_commit_lands_below_the_deletion_of_an_absent_key);
}

#[test]
fn drawn_below_read_id() {
    assert_noticed("drawn-below-read-id", one::an_id_that_the_leader_draws_is_above_s);
}

#[test]
fn invalid_read_unsettled() {
    assert_noticed("invalid-read-unsettled", one::a_refused_commit_stays_refused_when_its_columns_change_back);
}

#[test]
fn vacancies_backdated() {
    assert_noticed("vacancies-backdated", vacancies::scans_find_the_keys_of_their_id);
}

#[test]
fn vacancy_cut_late() {
    assert_noticed("vacancy-cut-late", vacancies::scans_find_the_keys_of_their_id);
}
