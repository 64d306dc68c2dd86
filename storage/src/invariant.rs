//! Assertions of the invariants that the heads of modules state.
//!
//! | thread | the condition | a breach |
//! |---|---|---|
//! | of a simulation ([`enable_checks`]), in any build | is evaluated | is recorded, and the node goes on as a release would |
//! | any other, in a debug build | is evaluated | panics |
//! | any other, in a release build | is skipped, for one load of a thread-local flag | |
//!
//! A simulation records a breach because a panic would only end one task, or stop a store, which the run takes for a crash.
//!
//! A condition has no effects, and no bytes from a disk, a peer or a client can make it false: those get an error.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::panic::Location;

/// Maximum breaches that are kept. One bug usually breaks its invariant again and again.
const MAX_RECORDED_VIOLATIONS: usize = 8;

std::thread_local! {
    static CHECKS_ENABLED: Cell<bool> = const { Cell::new(false) };
    static VIOLATIONS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Asserts an invariant, as [the module](mod@crate::invariant) describes. The message says what has gone wrong.
#[macro_export]
macro_rules! invariant {
    ($condition:expr, $($message:tt)+) => {
        if $crate::invariant::is_checked() {
            let holds: bool = $condition;
            if !holds {
                $crate::invariant::report_violation(format_args!($($message)+));
            }
        }
    };
}

/// Whether this thread checks invariants.
#[inline]
pub fn is_checked() -> bool {
    cfg!(debug_assertions) || CHECKS_ENABLED.get()
}

/// Makes this thread check invariants from now on, and record their breaches.
pub fn enable_checks() {
    CHECKS_ENABLED.set(true);
}

/// The breaches that this thread has recorded since the last call, each with its place in the source.
pub fn take_violations() -> Vec<String> {
    VIOLATIONS.take()
}

#[doc(hidden)]
#[cold]
#[track_caller]
pub fn report_violation(message: fmt::Arguments<'_>) {
    let breach = format!("an invariant is broken at {}: {message}", Location::caller());
    assert!(CHECKS_ENABLED.get(), "{breach}");
    VIOLATIONS.with_borrow_mut(|breaches| {
        if breaches.len() < MAX_RECORDED_VIOLATIONS && !breaches.contains(&breach) {
            breaches.push(breach);
        }
    });
}
