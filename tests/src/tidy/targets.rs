//! Every test belongs to a target that cargo runs.
//!
//! To save build time, manifests turn off the targets that would be empty, and the search for integration tests. A test
//! that is added there later would never run. Only the unit tests of a library with `test = false` do, since `.ci/run` asks for them.

use super::{Finding, sources};
use std::fs;
use std::path::Path;

/// The languages of the code blocks that rustdoc does not run.
const NOT_RUST: [&str; 3] = ["text", "sql", "toml"];

pub(super) fn check_targets(root: &Path, folder: &str, found: &mut Vec<Finding>) -> std::io::Result<()> {
    let folder = root.join(folder);
    let Ok(manifest) = fs::read_to_string(folder.join("Cargo.toml")) else { return Ok(()) };
    let library: Vec<&str> =
        manifest.lines().skip_while(|line| *line != "[lib]").take_while(|line| !line.is_empty()).collect();
    let mut report = |file: &Path, line: usize, remedy: &str| {
        let file = file.strip_prefix(root).unwrap_or(file).to_path_buf();
        found.push(Finding { file, line, message: format!("cargo does not run this: {remedy}") });
    };
    for file in sources(&folder.join("src"))? {
        let text = fs::read_to_string(&file)?;
        if library.contains(&"doctest = false")
            && let Some(line) = first_example(&text)
        {
            report(&file, line, "remove `doctest = false` from the manifest, or mark the block as `text`");
        }
    }
    if manifest.contains("autotests = false") {
        let main = fs::read_to_string(folder.join("tests/main.rs"))?;
        for entry in fs::read_dir(folder.join("tests"))? {
            let path = entry?.path();
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            let is_code = path.extension().is_some_and(|it| it == "rs") || path.is_dir() && !sources(&path)?.is_empty();
            let is_target = name == "main" || manifest.contains(&format!("[[test]]\nname = \"{name}\""));
            if is_code && !is_target && !main.contains(&format!("mod {name};")) {
                report(&path, 1, "declare it as a module in the `main.rs` beside it");
            }
        }
    }
    Ok(())
}

/// The line at which the first block of Rust in a documentation comment begins.
fn first_example(text: &str) -> Option<usize> {
    let fences = text.lines().zip(1..).filter_map(|(line, number)| {
        let comment = ["///", "//!"].iter().find_map(|marker| line.trim_start().strip_prefix(marker))?;
        Some((comment.trim_start().strip_prefix("```")?, number))
    });
    fences.step_by(2).find(|(language, _)| !NOT_RUST.contains(language)).map(|(_, number)| number)
}
