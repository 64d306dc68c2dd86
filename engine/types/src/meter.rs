//! Time and memory of the work on a statement's trees: parsing, binding, optimizing, compiling and printing.
//!
//! ```text
//!   run(work)        the statement's deadline, cancel requests and memory apply to all of `work`
//!     step(n)        counts work; the walkers of the trees call it for each node
//!     keep(bytes)    counts memory, which stays counted until `run` ends
//!     scratch(work)  `work` keeps nothing of what it counts
//!     retain()       the memory counted so far belongs to the result
//! ```
//! These trees are walked, compared and copied by hundreds of functions that cannot fail. So `step` and `keep` return no error:
//! they unwind the stack to `run`, which returns it. That is no panic, and calls no panic hook. Where unwinding is compiled out,
//! and outside of `run`, the work goes on to the next [`spend`], which returns the error.
//!
//! Invariant: work inside `run` changes only what it owns, so it can be abandoned at any step.

use crate::budget::{CHARGE_UNIT_BYTES, MemoryAccount};
use crate::error::{Error, Result};
use crate::interrupt;
use parking_lot::Mutex;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

/// Steps between two checks.
const STEPS_PER_CHECK: usize = 1024;
/// Bytes that count as one step, so that a check comes with each [`CHARGE_UNIT_BYTES`].
const BYTES_PER_STEP: usize = CHARGE_UNIT_BYTES / STEPS_PER_CHECK;
/// A result from this size on stays charged for as long as it lives.
const RETAINED_CHARGE_MIN_BYTES: usize = 2 << 20;

thread_local! {
    /// Steps left before the next check.
    static STEPS_UNTIL_CHECK: Cell<usize> = const { Cell::new(STEPS_PER_CHECK) };
    /// Bytes counted in the innermost [`run`].
    static COUNTED_BYTES: Cell<usize> = const { Cell::new(0) };
    /// The charge for them; `None` outside of `run`.
    static CURRENT_CHARGE: RefCell<Option<MeterCharge>> = const { RefCell::new(None) };
}

/// Bytes that are charged to a session until this is dropped.
#[derive(Debug, Default)]
struct MeterCharge {
    bytes: usize,
    account: Option<Arc<dyn MemoryAccount>>,
}

impl MeterCharge {
    fn set(&mut self, bytes: usize) -> Result<()> {
        if self.account.is_none() && bytes >= CHARGE_UNIT_BYTES {
            self.account = interrupt::current_memory_account();
        }
        let Some(account) = &self.account else { return Ok(()) };
        match bytes.checked_sub(self.bytes) {
            Some(more) => account.charge_for(more, "the text and plan of a statement")?,
            None => account.refund(self.bytes - bytes),
        }
        self.bytes = bytes;
        Ok(())
    }
}

impl Drop for MeterCharge {
    fn drop(&mut self) {
        self.account.iter().for_each(|account| account.refund(self.bytes));
    }
}

/// The memory of a tree that outlives the work on it.
#[derive(Clone, Debug, Default)]
pub struct MemoryFootprint {
    bytes: usize,
    /// The lock is held for one access, inside no other.
    charge: Option<Arc<Mutex<MeterCharge>>>,
}

impl MemoryFootprint {
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether the tree is so large that it stays charged to the session that made it. The holder of smaller ones bounds their sum.
    pub fn is_charged(&self) -> bool {
        self.charge.as_ref().is_some_and(|charge| charge.lock().account.is_some())
    }

    /// Ends the charge, for a holder that bounds its trees by itself.
    pub fn release(&self) {
        self.charge.iter().for_each(|charge| *charge.lock() = MeterCharge::default());
    }
}

/// The payload that unwinds to [`run`].
struct InterruptUnwind(Error);

/// Runs `work` until it ends, or until the statement is cancelled, late or out of memory.
pub fn run<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    let outer = (COUNTED_BYTES.replace(0), CURRENT_CHARGE.replace(Some(MeterCharge::default())));
    let result = interrupt::preserving_stop_flag(|| catch_unwind(AssertUnwindSafe(work)));
    COUNTED_BYTES.set(outer.0);
    CURRENT_CHARGE.set(outer.1);
    result.unwrap_or_else(|payload| match payload.downcast::<InterruptUnwind>() {
        Ok(stopped) => Err(stopped.0),
        Err(panic) => resume_unwind(panic),
    })
}

/// Counts steps; fails if the statement must end.
#[inline]
pub fn spend(steps: usize) -> Result<()> {
    let left = STEPS_UNTIL_CHECK.get();
    if steps < left {
        STEPS_UNTIL_CHECK.set(left - steps);
        return Ok(());
    }
    check(steps)
}

/// Counts steps; unwinds to [`run`] if the statement must end.
#[inline]
pub fn spend_or_unwind(steps: usize) {
    if let Err(error) = spend(steps) {
        stop(error);
    }
}

/// Counts bytes that the work is about to allocate.
#[inline]
pub fn count_bytes(bytes: usize) {
    COUNTED_BYTES.set(COUNTED_BYTES.get().saturating_add(bytes));
    spend_or_unwind(1 + bytes / BYTES_PER_STEP);
}

/// The bytes that the innermost [`run`] has counted.
pub fn counted_bytes() -> usize {
    COUNTED_BYTES.get()
}

/// Runs work whose memory is free again when it ends.
pub fn with_temporary_memory<T>(work: impl FnOnce() -> T) -> T {
    let before = COUNTED_BYTES.get();
    let result = work();
    COUNTED_BYTES.set(before);
    result
}

/// Hands the memory that the innermost [`run`] has counted over to its result.
pub fn take_footprint() -> Result<MemoryFootprint> {
    let bytes = COUNTED_BYTES.get();
    if bytes < RETAINED_CHARGE_MIN_BYTES {
        return Ok(MemoryFootprint { bytes, charge: None });
    }
    check(0)?;
    COUNTED_BYTES.set(0);
    Ok(MemoryFootprint {
        bytes,
        charge: CURRENT_CHARGE
            .with_borrow_mut(|charge| charge.as_mut().map(std::mem::take))
            .map(Mutex::new)
            .map(Arc::new),
    })
}

#[cold]
fn check(steps: usize) -> Result<()> {
    // After a failure the next step checks again: the caller may have been unable to stop.
    STEPS_UNTIL_CHECK.set(0);
    interrupt::check(steps.max(STEPS_PER_CHECK))?;
    CURRENT_CHARGE
        .with_borrow_mut(|charge| charge.as_mut().map_or(Ok(()), |charge| charge.set(COUNTED_BYTES.get())))?;
    STEPS_UNTIL_CHECK.set(STEPS_PER_CHECK);
    Ok(())
}

#[cold]
fn stop(error: Error) {
    if cfg!(panic = "unwind") && !std::thread::panicking() && CURRENT_CHARGE.with_borrow(Option::is_some) {
        resume_unwind(Box::new(InterruptUnwind(error)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::SqlState;
    use crate::interrupt::{Interrupt, InterruptSignals};
    use quorate_base::Clock;
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    const LIMIT: usize = 8 << 20;

    #[derive(Debug, Default)]
    struct Limited(AtomicUsize);

    impl MemoryAccount for Limited {
        fn charge_for(&self, bytes: usize, _purpose: &str) -> Result<()> {
            let add = |used: usize| Some(used + bytes).filter(|sum| *sum <= LIMIT);
            self.0
                .fetch_update(Relaxed, Relaxed, add)
                .map(drop)
                .map_err(|_| Error::new(SqlState::OUT_OF_MEMORY, "full"))
        }

        fn refund(&self, bytes: usize) {
            self.0.fetch_sub(bytes, Relaxed);
        }
    }

    #[tokio::test]
    async fn work_that_cannot_fail_is_stopped_and_its_memory_returned() {
        let (signals, account) = (Arc::new(InterruptSignals::default()), Arc::new(Limited::default()));
        signals.charge_to(account.clone());
        Interrupt::new(Clock::default(), signals.clone(), None).watch_sync(|| {
            let endless = |each: fn()| {
                run::<()>(|| {
                    loop {
                        each()
                    }
                })
                .unwrap_err()
            };
            assert!(endless(|| count_bytes(100)).is(SqlState::OUT_OF_MEMORY));
            assert_eq!(account.0.load(Relaxed), 0);

            let footprint = run(|| {
                (0..100).for_each(|_| with_temporary_memory(|| count_bytes(LIMIT / 2)));
                count_bytes(RETAINED_CHARGE_MIN_BYTES);
                take_footprint()
            });
            assert_eq!(account.0.load(Relaxed), RETAINED_CHARGE_MIN_BYTES);
            drop(footprint);
            assert_eq!(account.0.load(Relaxed), 0);

            signals.requested.store(true, Relaxed);
            assert!(endless(|| spend_or_unwind(1)).is(SqlState::QUERY_CANCELED));
            spend_or_unwind(STEPS_PER_CHECK);
            assert!(spend(1).is_err());
        });
    }
}
