//! Tests of this folder fail when the bug that they guard against is planted.

use super::{history, oracle, ranges, reclaim, recovery, sizes, votes};
use quorate_storage::mutation::assert_bug_detected;

#[test]
fn moved_unasked() {
    assert_bug_detected(
        "moved-unasked",
        ranges::an_attempt_that_met_a_split_is_ended_before_its_writes_are_tried_again,
    );
}

#[test]
fn pushed_unasked() {
    let test = ranges::an_attempt_that_was_pushed_too_often_is_ended_before_its_writes_are_tried_again;
    assert_bug_detected("pushed-unasked", test);
}

#[test]
fn recovery_rejuvenates() {
    assert_bug_detected("recovery-rejuvenates", recovery::the_recoveries_of_two_attempts_do_not_wait_for_each_other);
}

#[test]
fn refused_spared() {
    assert_bug_detected("refused-spared", votes::a_circle_of_waits_over_the_votes_of_a_pushed_attempt_ends);
}

#[test]
fn pushed_for_ever() {
    assert_bug_detected("pushed-for-ever", votes::readers_cannot_push_a_commit_in_one_range_for_ever);
}

#[test]
fn aborted_vote_superseded() {
    assert_bug_detected("aborted-vote-superseded", votes::beside_older_leaders_locks_end_with_their_vote);
}

#[test]
fn vote_frees_locks() {
    assert_bug_detected("vote-frees-locks", votes::locks_outlast_an_attempt_that_met_a_split);
}

#[test]
fn stored_locks_live() {
    assert_bug_detected("stored-locks-live", reclaim::locks_that_ended_with_a_detached_vote_stay_lost);
}

#[test]
fn reclaimer_unnoted() {
    assert_bug_detected("reclaimer-unnoted", reclaim::the_next_holder_commits_after_one_that_has_reclaimed);
}

#[test]
fn unwritten_locks_freed_early() {
    assert_bug_detected(
        "unwritten-locks-freed-early",
        reclaim::a_commit_in_flight_keeps_the_locks_that_it_does_not_write,
    );
}

#[test]
fn hold_ignored() {
    assert_bug_detected("hold-ignored", history::a_hold_keeps_changes_until_it_is_older_than_the_limit);
}

#[test]
fn hold_unfenced() {
    assert_bug_detected("hold-unfenced", history::a_hold_keeps_changes_until_it_is_older_than_the_limit);
}

#[test]
fn unanswered_gets_absent() {
    assert_bug_detected("unanswered-gets-absent", sizes::wide_values_come_in_bounded_parts);
}

#[test]
fn begun_round_joined() {
    assert_bug_detected("begun-round-joined", oracle::requests_share_a_round_that_begins_after_they_have_arrived);
}
