//! Tests that need a tool or a privilege: without it they are skipped on a user's machine, and fail in CI.

use std::io::Write;

/// Reports that the calling test does nothing, because of a missing prerequisite.
///
/// # Panics
/// If `QUORATE_SKIP_NOTHING` is set, as it is by `.ci/run`.
pub fn skip(reason: &str) {
    assert!(std::env::var_os("QUORATE_SKIP_NOTHING").is_none(), "a prerequisite is missing: {reason}");
    // The harness would hide `eprintln!` in a test that passes.
    writeln!(std::io::stderr(), "skipped: {reason}").unwrap_or_default();
}
