//! Tests that need a tool or a privilege. They are marked `#[ignore]`, so that the result of `cargo test` does not depend on what is
//! installed. When they are asked for and it is missing, they are skipped on a user's machine, and fail in CI.

use std::io::Write;

/// Returns `is_met`, and reports that the calling test does nothing if the prerequisite is missing.
///
/// # Panics
/// If the calling test is not ignored, whether or not the prerequisite is met.
/// If it is missing and `QUORATE_SKIP_NOTHING` is set, as it is by `.ci/run`.
#[must_use]
pub fn has_prerequisite(name: &str, is_met: bool) -> bool {
    let is_asked_for = std::env::args_os().any(|argument| argument == "--ignored" || argument == "--include-ignored");
    assert!(is_asked_for, "a test that needs {name} must be marked #[ignore]");
    if !is_met {
        assert!(std::env::var_os("QUORATE_SKIP_NOTHING").is_none(), "a prerequisite is missing: {name}");
        // The harness would hide `eprintln!` in a test that passes.
        writeln!(std::io::stderr(), "skipped: the test needs {name}").unwrap_or_default();
    }
    is_met
}
