//! `ReuseClock`: tells whether an item that a full cache has missed would have been kept until its next use.
//!
//! The clock counts the bytes of the items that scans ask for, and each item is stamped with it. If less than the cache's
//! capacity lies between two uses, the item fits beside all that was used meanwhile. An item that is used again soon does
//! not count again, so a small table that is scanned all the time does not keep others out.

use parking_lot::Mutex;

/// A use counts only if the clock has advanced by the capacity divided by this since the item last counted.
const RECOUNT_DIVISOR: u64 = 4;

pub(super) struct ReuseClock {
    slot_count: usize,
    state: Mutex<ClockState>,
}

#[derive(Default)]
struct ClockState {
    now: u64,
    /// The hash of the last item in each slot, and its stamp. Allocated by the first use, since most caches never fill.
    slots: Vec<(u64, u64)>,
}

impl ReuseClock {
    pub(super) fn new(slot_count: usize) -> ReuseClock {
        ReuseClock { slot_count: slot_count.max(1), state: Mutex::default() }
    }

    /// Records a use of the item with this hash, and returns whether its last use was at most `capacity` bytes ago.
    pub(super) fn record_use(&self, hash: u64, bytes: u64, capacity: u64) -> bool {
        let ClockState { now, slots } = &mut *self.state.lock();
        slots.resize(self.slot_count, (0, 0));
        let slot = &mut slots[hash as usize % self.slot_count];
        let distance = if slot.0 == hash { *now - slot.1 } else { u64::MAX };
        if distance >= capacity / RECOUNT_DIVISOR {
            *slot = (hash, *now);
            *now += bytes;
        }
        distance <= capacity
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of `items`, of one byte each, that a cache of 100 bytes would admit in one pass over them.
    fn admitted(clock: &ReuseClock, items: std::ops::Range<u64>) -> usize {
        items.filter(|item| clock.record_use(*item, 1, 100)).count()
    }

    #[test]
    fn a_repeated_scan_is_admitted_only_if_it_fits() {
        let clock = ReuseClock::new(1_000);
        assert_eq!([(); 3].map(|()| admitted(&clock, 1..120)), [0, 0, 0]);
        assert_eq!([(); 3].map(|()| admitted(&clock, 200..290)), [0, 90, 90]);
    }

    #[test]
    fn a_small_table_that_is_scanned_often_keeps_no_other_out() {
        let clock = ReuseClock::new(1_000);
        admitted(&clock, 1..70);
        (0..50).for_each(|_| assert!(admitted(&clock, 500..520) <= 20));
        assert_eq!(admitted(&clock, 1..70), 69);
    }
}
