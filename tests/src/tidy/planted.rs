//! Every bug that the code can plant is listed, and has a finder that exists.

use super::{Finding, crate_folders, sources};
use crate::simulation::{BugDetector, Mutation};
use crate::workload;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

const TABLE: &str = "tests/src/simulation/mutations";

/// The name and the text of a file.
type Source = (PathBuf, String);

/// The mismatches between `bugs` and the sources below `root`.
///
/// # Errors
/// A file cannot be read.
pub fn unfound(root: &Path, bugs: &[Mutation]) -> std::io::Result<Vec<Finding>> {
    let mut files = Vec::new();
    for folder in crate_folders().flat_map(|folder| ["src", "tests"].map(|part| root.join(folder).join(part))) {
        for file in if folder.is_dir() { sources(&folder)? } else { Vec::new() } {
            let name = file.strip_prefix(root).unwrap_or(&file).to_path_buf();
            files.push((name, fs::read_to_string(&file)?));
        }
    }
    files.retain(|(file, _)| !file.starts_with(TABLE));
    let mut found = Vec::new();
    for (file, text) in files.iter().filter(|(file, _)| !file.starts_with("tests")) {
        for (at, line) in text.lines().enumerate() {
            let asked = line.split("planted(\"").skip(1).filter_map(|rest| rest.split('"').next());
            for name in asked.filter(|name| bugs.iter().all(|bug| bug.name != *name)) {
                let message = format!("{name} is not listed in {TABLE}: give it a test or a seed, or remove it");
                found.push(Finding { file: file.clone(), line: at + 1, message });
            }
        }
    }
    let mut naming: BTreeMap<&str, Vec<&Source>> = bugs.iter().map(|bug| (bug.name, Vec::new())).collect();
    for file in &files {
        for quoted in file.1.split('"') {
            naming.entry(quoted).and_modify(|files| files.push(file));
        }
    }
    for (at, bug) in bugs.iter().enumerate() {
        let twice = bugs[..at].iter().any(|other| other.name == bug.name).then(|| "is listed twice".to_owned());
        if let Some(flaw) = twice.or_else(|| flaw(bug, &naming[bug.name], &files)) {
            found.push(Finding { file: TABLE.into(), line: 1, message: format!("{} {flaw}", bug.name) });
        }
    }
    Ok(found)
}

/// `naming` are those of the `files` that have the name of the bug in quotes.
fn flaw(bug: &Mutation, naming: &[&Source], files: &[Source]) -> Option<String> {
    if !naming.iter().any(|(file, text)| !file.starts_with("tests") && text.contains("planted(")) {
        return Some("is asked for nowhere in the code".to_owned());
    }
    match bug.finder {
        BugDetector::Seed { workload, .. } => {
            (!workload::NAMES.contains(&workload)).then(|| format!("has the unknown workload {workload}"))
        }
        BugDetector::Test(test) => {
            let signature = format!("fn {test}()");
            let exists = naming.iter().copied().chain(files).any(|(_, text)| text.contains(&signature));
            // A model plants the bug for the test that runs it.
            let plants = naming.iter().any(|(file, text)| text.contains(test) || file.starts_with("tests/models"));
            (!exists || !plants).then(|| format!("is planted by no test named {test}"))
        }
    }
}
