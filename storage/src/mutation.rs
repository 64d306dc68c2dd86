//! Deliberate bugs that the simulator must find, or it proves nothing.
//!
//! Code that enforces a safety rule asks here whether to skip it. The answer is `false` at compile time unless the
//! feature `mutations` is on, which only tests turn on. Then one bug at a time can be planted by name in the current
//! thread's simulation. The tests crate lists the bugs and the test that finds each.

#[cfg(any(test, feature = "mutations"))]
std::thread_local! {
    static PLANTED_BUG: std::cell::Cell<&'static str> = const { std::cell::Cell::new("") };
}

/// Whether this bug is planted in the current thread's simulation.
#[cfg(any(test, feature = "mutations"))]
#[inline]
pub fn planted(name: &str) -> bool {
    PLANTED_BUG.get() == name
}

/// Whether this bug is planted: never, in a build that is not for tests.
#[cfg(not(any(test, feature = "mutations")))]
#[inline]
pub const fn planted(_: &str) -> bool {
    false
}

/// Plants a bug in the current thread's simulation from now on; the empty name plants none.
#[cfg(any(test, feature = "mutations"))]
pub fn plant(name: &'static str) {
    PLANTED_BUG.set(name);
}

/// Runs `test`, which passes on its own, with the bug planted. A `#[tokio::test]` is such a function too, if it has one thread.
///
/// # Panics
/// If the test passes despite the bug.
#[cfg(any(test, feature = "mutations"))]
pub fn assert_bug_detected(name: &'static str, test: fn()) {
    plant(name);
    let failed = std::panic::catch_unwind(test).is_err();
    plant("");
    assert!(failed, "the test passes although {name} is planted");
}
