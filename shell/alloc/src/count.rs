//! Counts the bytes that are allocated, which mimalloc does only in its debug builds.
//!
//! A block may be freed by another thread than its own, so single counters wrap, and only their sum has a meaning. An
//! atomic addition for each block would cost a statement a percent. So the first threads, which serve the statements,
//! get counters of their own.

use std::cell::Cell;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// The number of counters that one thread writes, and of those that the later threads share.
const EXCLUSIVE_COUNTER_COUNT: usize = 192;
const SHARED_COUNTER_COUNT: usize = 64;
const UNASSIGNED_INDEX: usize = usize::MAX;

#[repr(align(128))]
struct Counter(AtomicUsize);

static COUNTERS: [Counter; EXCLUSIVE_COUNTER_COUNT + SHARED_COUNTER_COUNT] =
    [const { Counter(AtomicUsize::new(0)) }; EXCLUSIVE_COUNTER_COUNT + SHARED_COUNTER_COUNT];
static REGISTERED_THREAD_COUNT: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// The thread's place in [`COUNTERS`].
    static COUNTER_INDEX: Cell<usize> = const { Cell::new(UNASSIGNED_INDEX) };
}

/// Counts a block that changes its size; one that does not exist has none.
#[inline]
pub(super) fn record_resize(from: usize, to: usize) {
    let bytes = to.wrapping_sub(from);
    match COUNTERS[..EXCLUSIVE_COUNTER_COUNT].get(COUNTER_INDEX.get()) {
        Some(Counter(own)) => own.store(own.load(Relaxed).wrapping_add(bytes), Relaxed),
        None => add_atomically(bytes),
    }
}

#[inline(never)]
fn add_atomically(bytes: usize) {
    if COUNTER_INDEX.get() == UNASSIGNED_INDEX {
        let number = REGISTERED_THREAD_COUNT.fetch_add(1, Relaxed);
        COUNTER_INDEX.set(if number < EXCLUSIVE_COUNTER_COUNT {
            number
        } else {
            EXCLUSIVE_COUNTER_COUNT + number % SHARED_COUNTER_COUNT
        });
    }
    COUNTERS[COUNTER_INDEX.get()].0.fetch_add(bytes, Relaxed);
}

/// The bytes that are allocated and not freed.
pub fn bytes_in_use() -> u64 {
    let sum = COUNTERS.iter().fold(0, |sum: usize, counter| sum.wrapping_add(counter.0.load(Relaxed)));
    // The counters are not read at one moment, so the sum may fall below zero.
    sum.cast_signed().max(0) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(clippy::disallowed_methods, reason = "it needs more threads than there are counters")]
    fn blocks_count_whichever_thread_frees_them() {
        // Far more than the other tests allocate meanwhile.
        const BLOCK: usize = 1 << 30;
        let threads = 2 * (EXCLUSIVE_COUNTER_COUNT + SHARED_COUNTER_COUNT);
        for number in 0..threads {
            let count = move || if number % 4 == 3 { record_resize(BLOCK, 0) } else { record_resize(0, BLOCK) };
            std::thread::spawn(count).join().unwrap();
        }
        assert_eq!((bytes_in_use() as usize + BLOCK / 2) / BLOCK, threads / 2);
    }
}
