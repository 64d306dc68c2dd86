//! Two tests for each script of `tests/sql/`; [`quorate_tests::golden`] describes the scripts. The first checks Quorate's answers against
//! the file. The second, which is ignored unless asked for, also compares them with those of a PostgreSQL 15 that it starts.
//!
//! ```text
//!   cargo test --workspace --test golden windows                    the scripts with this in their path
//!   cargo test --workspace --test golden windows -- --ignored       the same scripts beside PostgreSQL
//!   UPDATE_GOLDEN=1 cargo test --workspace --test golden windows    writes the answers into them, and PostgreSQL's if it is installed
//!   LARGE_VALUES=1 cargo test --workspace --test golden             stores all strings apart from their rows
//! ```
//! The setting behind `LARGE_VALUES` takes a transaction ID, so the one answer in `transactions.sql` that shows an ID differs.

use libtest_mimic::{Arguments, Trial};
use quorate_sort::IndirectSort;
use quorate_tests::golden;
use quorate_tests::postgres::{self, PostgresDirectory};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

fn main() -> std::io::Result<ExitCode> {
    let arguments = Arguments::from_args();
    let update = std::env::var_os("UPDATE_GOLDEN").is_some();
    let runs_ignored = !arguments.list && (arguments.ignored || arguments.include_ignored);
    let programs = if runs_ignored { postgres::programs_or_skip() } else { update.then(postgres::programs).flatten() };
    let template = programs.map(|programs| PostgresDirectory::create(&programs, "C.UTF-8"));
    let template = template.transpose().map_err(std::io::Error::other)?.map(Arc::new);

    let mut trials = Vec::new();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("sql");
    for path in scripts(&root)? {
        let name = path.strip_prefix(&root).unwrap_or(&path).display().to_string();
        if update {
            trials.push(trial(name, path, template.clone(), update));
        } else {
            let beside_postgres = trial(format!("{name} beside PostgreSQL"), path.clone(), template.clone(), update);
            let is_slow = std::fs::read_to_string(&path)?.lines().any(|line| line.starts_with("-- Slow: "));
            trials.extend([
                trial(name, path, None, update).with_ignored_flag(is_slow),
                beside_postgres.with_ignored_flag(true),
            ]);
        }
    }
    trials.indirect_sort_by(|a, b| a.name().cmp(b.name()));
    Ok(libtest_mimic::run(&arguments, trials).exit_code())
}

fn trial(name: String, script: PathBuf, template: Option<Arc<PostgresDirectory>>, update: bool) -> Trial {
    Trial::test(name, move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        Ok(runtime.block_on(golden::check(&script, template.as_deref(), update))?)
    })
}

/// The scripts in the folders of `root`. A script outside of them is an error, so that none is overlooked.
fn scripts(root: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for folder in std::fs::read_dir(root)? {
        for script in std::fs::read_dir(folder?.path())? {
            found.push(script?.path());
        }
    }
    Ok(found)
}
