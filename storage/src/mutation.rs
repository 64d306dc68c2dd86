//! Deliberate bugs that the simulator must find, or it proves nothing.
//!
//! Code that enforces a safety rule asks here whether to skip it. The answer is `false` at compile time unless [`CAN_PLANT`] holds.
//! Then one bug at a time can be planted by name in the current thread's simulation. The tests crate lists the bugs and the test
//! that finds each.

/// Whether this build can plant bugs. No published crate turns on either feature, so an installed command and an embedder's
/// program cannot. The workspace turns on `debug-mutations`, which leaves its release builds without them too.
pub const CAN_PLANT: bool = cfg!(any(test, feature = "mutations", all(feature = "debug-mutations", debug_assertions)));

std::thread_local! {
    static PLANTED_BUG: std::cell::Cell<&'static str> = const { std::cell::Cell::new("") };
}

/// Whether this bug is planted in the current thread's simulation.
#[inline]
pub fn planted(name: &str) -> bool {
    CAN_PLANT && PLANTED_BUG.get() == name
}

/// Plants a bug in the current thread's simulation from now on; the empty name plants none.
///
/// # Panics
/// If a bug is named, and this build cannot plant it.
pub fn plant(name: &'static str) {
    assert!(CAN_PLANT || name.is_empty(), "this build cannot plant {name}; add --features mutations");
    PLANTED_BUG.set(name);
}

/// Runs `test`, which passes on its own, with the bug planted. A `#[tokio::test]` is such a function too, if it has one thread.
///
/// # Panics
/// If the test passes despite the bug.
pub fn assert_bug_detected(name: &'static str, test: fn()) {
    plant(name);
    let failed = std::panic::catch_unwind(test).is_err();
    plant("");
    assert!(failed, "the test passes although {name} is planted");
}
