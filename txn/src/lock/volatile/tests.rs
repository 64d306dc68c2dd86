//! The lock table alone: its queues, modes, releases and transfers.

use super::*;
use crate::TxnId;
use LockMode::{KeyShare, NoKeyUpdate, Share, Update};

/// The key of a named lock, whose queue is fair.
const NAME: &[u8] = &[quorate_storage::keys::NAMED_LOCK_PREFIX];

/// The transaction of this age (smaller is older).
fn txn(age: u64) -> LockOwner {
    let attempt = Attempt { gateway: 1, incarnation: 1, counter: age, birth: TxnId(1) };
    LockOwner { attempt, start: TxnAge { read_id: TxnId(age), first: attempt } }
}

#[test]
fn a_queue_is_served_by_age() {
    let mut locks = LockTable::default();
    assert!(locks.request(b"k", txn(1), Update, 0, WaitTicket(1)));
    assert!(!locks.request(b"k", txn(3), Update, 0, WaitTicket(3)));
    assert!(!locks.request(b"k", txn(2), Update, 0, WaitTicket(2)));
    assert_eq!(locks.release(txn(1).attempt), [WakeReason::Granted(WaitTicket(2))]);
    assert_eq!(locks.release(txn(2).attempt), [WakeReason::Granted(WaitTicket(3))]);
    assert_eq!(locks.release(txn(3).attempt), []);
    assert!(locks.is_empty() && locks.keys.is_empty() && locks.waiting.is_empty());
}

#[test]
fn some_locks_are_released_before_the_others() {
    let mut locks = LockTable::default();
    for (ticket, key) in [b"a", b"b", b"c"].into_iter().enumerate() {
        assert!(locks.request(key, txn(1), Update, 0, WaitTicket(ticket as u64)));
        assert!(!locks.request(key, txn(2), Update, 0, WaitTicket(10 + ticket as u64)));
    }
    assert_eq!(
        locks.release_keys(txn(1).attempt, &[b"b".to_vec(), b"d".to_vec()]),
        [WakeReason::Granted(WaitTicket(11))]
    );
    assert_eq!(
        locks.release(txn(1).attempt),
        [WakeReason::Granted(WaitTicket(10)), WakeReason::Granted(WaitTicket(12))]
    );
    locks.release(txn(2).attempt);
    assert!(locks.is_empty() && locks.keys.is_empty());
}

#[test]
fn sharers_enter_together_and_do_not_overtake_an_older_updater() {
    let mut locks = LockTable::default();
    assert!(locks.request(NAME, txn(2), Share, 0, WaitTicket(2)));
    assert!(locks.request(NAME, txn(4), Share, 0, WaitTicket(4)));
    assert!(!locks.request(NAME, txn(3), Update, 0, WaitTicket(3)));
    assert!(!locks.request(NAME, txn(5), Share, 0, WaitTicket(5)), "behind the older updater");
    assert!(locks.request(NAME, txn(1), Share, 0, WaitTicket(1)), "older than the updater");
    for sharer in [1, 2] {
        assert_eq!(locks.release(txn(sharer).attempt), []);
    }
    assert_eq!(locks.release(txn(4).attempt), [WakeReason::Granted(WaitTicket(3))]);
    assert_eq!(locks.release(txn(3).attempt), [WakeReason::Granted(WaitTicket(5))]);
}

#[test]
fn everybody_waits_for_the_one_before_and_the_first_for_holders() {
    let mut locks = LockTable::default();
    let waits = |locks: &LockTable| -> Vec<(u64, u64)> {
        locks.wait_edges().map(|(ticket, _, holder)| (ticket.0, holder.counter)).collect()
    };
    assert!(locks.request(NAME, txn(1), Share, 0, WaitTicket(1)));
    assert!(locks.request(NAME, txn(2), Share, 0, WaitTicket(2)));
    assert!(locks.request(b"b", txn(9), Update, 0, WaitTicket(9)));
    assert_eq!(waits(&locks), []);
    assert!(!locks.request(NAME, txn(1), Update, 0, WaitTicket(3)));
    assert!(!locks.request(NAME, txn(4), Share, 0, WaitTicket(4)));
    assert_eq!(waits(&locks), [(3, 2), (4, 1)], "own locks are in nobody's way");
    assert_eq!(locks.release(txn(2).attempt), [WakeReason::Granted(WaitTicket(3))]);
    assert_eq!(waits(&locks), [(4, 1)]);
}

#[test]
fn a_later_attempt_finds_its_row_locks_and_not_its_named_ones() {
    let (mut locks, start) = (LockTable::default(), txn(1).start);
    let [first, named, voter] = [1, 2, 3].map(|counter| LockOwner { start, ..txn(counter) });
    assert!(locks.request(NAME, named, Update, 0, WaitTicket(1)));
    assert_eq!(locks.locking_attempt_of(voter), voter.attempt);
    assert!(locks.request(b"k", first, Update, 0, WaitTicket(2)));
    assert_eq!(locks.locking_attempt_of(voter), first.attempt);
}

#[test]
fn a_cancelled_waiter_makes_way() {
    let mut locks = LockTable::default();
    assert!(locks.request(NAME, txn(3), Share, 0, WaitTicket(3)));
    assert!(!locks.request(NAME, txn(1), Update, 0, WaitTicket(1)));
    assert!(!locks.request(NAME, txn(2), Share, 0, WaitTicket(2)));
    assert!(locks.would_wait(NAME, txn(4), Share));
    assert_eq!(locks.cancel(WaitTicket(1)), [WakeReason::Granted(WaitTicket(2))]);
    assert!(!locks.would_wait(NAME, txn(4), Share));
    assert_eq!(locks.cancel(WaitTicket(1)), []);
}

#[test]
fn a_row_waits_only_for_conflicting_holders() {
    let mut locks = LockTable::default();
    assert!(locks.request(b"k", txn(2), KeyShare, 1, WaitTicket(1)));
    assert!(!locks.request(b"k", txn(1), Update, 1, WaitTicket(2)));
    assert!(locks.request(b"k", txn(2), NoKeyUpdate, 2, WaitTicket(3)));
    assert!(!locks.request(b"k", txn(3), Share, 1, WaitTicket(4)));
    assert!(locks.wait_edges().all(|(_, _, holder)| holder == txn(2).attempt));
    assert_eq!(locks.release_taken(txn(2).attempt, 2, &[b"k"]), [WakeReason::Granted(WaitTicket(4))]);
}

#[test]
fn modes_exclude_each_other_as_in_postgresql() {
    let modes = [KeyShare, Share, NoKeyUpdate, Update];
    let waits = |held: LockMode| modes.map(|wanted| u8::from(held.conflicts(wanted)));
    assert_eq!(modes.map(waits), [[0, 0, 0, 1], [0, 0, 1, 1], [0, 1, 1, 1], [1, 1, 1, 1]]);
}

#[test]
fn what_was_locked_since_is_given_back_and_what_was_there_before_stays() {
    let mut locks = LockTable::default();
    assert!(locks.request(b"a", txn(1), Share, 1, WaitTicket(1)));
    assert!(locks.request(b"a", txn(1), Update, 2, WaitTicket(2)));
    assert!(locks.request(b"b", txn(1), Update, 3, WaitTicket(3)));
    assert!(locks.request(b"c", txn(1), Update, 4, WaitTicket(4)));
    let grant = locks.grant_of(txn(1).attempt);
    for (ticket, key) in [(5, b"a"), (6, b"b"), (7, b"c")] {
        assert!(!locks.request(key, txn(2), Share, 1, WaitTicket(ticket)));
    }
    let woken = [WakeReason::Granted(WaitTicket(5)), WakeReason::Granted(WaitTicket(6))];
    assert_eq!(locks.release_since(txn(1).attempt, 1, 3), woken, "the last was locked again");
    assert!(locks.would_wait(b"a", txn(3), Update) && !locks.would_wait(b"a", txn(3), Share));
    assert_eq!(locks.grant_of(txn(1).attempt), grant, "nothing was lost");
}

#[test]
fn a_late_release_spares_a_row_that_was_locked_again() {
    let mut locks = LockTable::default();
    assert!(
        locks.request(b"k", txn(1), Update, 1, WaitTicket(1)) && locks.request(b"k", txn(1), Update, 2, WaitTicket(2))
    );
    locks.release_since(txn(1).attempt, 0, 1);
    assert!(locks.would_wait(b"k", txn(2), Share));
}

#[test]
fn locks_travel_under_their_name_and_a_cut_leaves_each_side_its_own() {
    let mut left = LockTable::of(RangeId(4), 7);
    for key in [b"a", b"m"] {
        assert!(left.request(key, txn(1), Update, 1, WaitTicket(1)));
    }
    assert!(left.request(b"b", txn(2), Share, 1, WaitTicket(2)));
    assert!(!left.request(b"a", txn(3), Update, 1, WaitTicket(3)));
    let mut right = LockTable::of(RangeId(9), 6);
    right.unpack(left.pack(b"m"));
    left.drop_keys_from(b"m");
    let holdings = [1, 2].map(|age| {
        let owner = txn(age).attempt;
        HeldLocks { owner, grant: left.grant_of(owner).unwrap() }
    });
    for table in [&left, &right] {
        assert!(holdings.iter().all(|holding| table.still_holds(holding)));
    }
    assert!(left.would_wait(b"a", txn(9), Share) && !left.would_wait(b"m", txn(9), Share));
    assert!(right.would_wait(b"m", txn(9), Share) && !right.would_wait(b"a", txn(9), Share));
    assert!(left.wait_edges().next().is_none(), "whoever waited comes again");
    right.release(txn(1).attempt);
    assert!(right.request(b"m", txn(1), Update, 1, WaitTicket(4)));
    assert!(!right.still_holds(&holdings[0]), "a late request gets another name");
}
