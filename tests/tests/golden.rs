//! One test for each script of `tests/sql/`; [`quorate_tests::golden`] describes them.
//!
//! ```text
//!   cargo test --workspace --test golden windows                    the scripts with this in their name
//!   UPDATE_GOLDEN=1 cargo test --workspace --test golden windows    writes the answers into them
//! ```

use libtest_mimic::{Arguments, Trial};
use quorate_tests::{golden, postgres};
use std::path::Path;
use std::process::ExitCode;

fn main() -> std::io::Result<ExitCode> {
    let (programs, update) = (postgres::programs_or_skip(), std::env::var_os("UPDATE_GOLDEN").is_some());
    let mut trials = Vec::new();
    for entry in std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("sql"))? {
        let (path, programs) = (entry?.path(), programs.clone());
        let name = path.file_name().unwrap_or_default().display().to_string();
        trials.push(Trial::test(name, move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            Ok(runtime.block_on(golden::check(&path, programs.as_deref(), update))?)
        }));
    }
    trials.sort_by(|a, b| a.name().cmp(b.name()));
    Ok(libtest_mimic::run(&Arguments::from_args(), trials).exit_code())
}
