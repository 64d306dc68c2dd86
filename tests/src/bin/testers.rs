//! `simulate`, `differ` and the benchmark `embedded` in one program, which acts as the one by whose name it is called.
//!
//! A release build optimizes the whole database again for each program, for about ten minutes of one core. `.ci/release`
//! therefore builds only this one beside `quorate`. It has the system's allocator, which the benchmark needs.

#[path = "../../../benches/benches/embedded.rs"]
mod embedded;

use std::path::PathBuf;
use std::process::ExitCode;

fn main() -> ExitCode {
    let called = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    match called.file_name().and_then(|name| name.to_str()) {
        Some("simulate") => quorate_tests::simulation::command::main(),
        Some("differ") => quorate_tests::differ::command::main(),
        Some("embedded") => {
            embedded::main();
            ExitCode::SUCCESS
        }
        _ => {
            eprintln!("testers: call this through a link that is named simulate, differ or embedded");
            ExitCode::from(2)
        }
    }
}
