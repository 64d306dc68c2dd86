//! Finds new seeds for planted bugs. After a change in the schedule of requests, many pinned seeds no longer find
//! theirs.

use super::{BugDetector, Mutation};
use crate::simulation::fault::FaultKind;
use crate::simulation::{RunPlan, run};
use std::io;
use std::path::Path;

/// The result of a search for a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PinnedSeed {
    /// The pinned seed still finds the bug.
    Holds(u64),
    /// This other seed does.
    Moved(u64),
    /// No seed that was tried does.
    Lost,
    /// This seed ends with violations even without the bug.
    Violated(u64, Vec<String>),
}

impl Mutation {
    /// Tries the pinned seed, and then the `most` that follow it. `None` for a bug that a test finds.
    ///
    /// # Errors
    /// A runtime cannot be made.
    pub fn search(&self, most: u64) -> io::Result<Option<PinnedSeed>> {
        let BugDetector::Seed { workload, seed: pinned, .. } = self.finder else { return Ok(None) };
        for seed in pinned..=pinned.saturating_add(most) {
            let plan = RunPlan::of(seed, workload, 5, 300, &FaultKind::ALL);
            if run(&RunPlan { mutation: self.name, ..plan.clone() })?.violations.is_empty() {
                continue;
            }
            return Ok(Some(match run(&plan)?.violations {
                violations if !violations.is_empty() => PinnedSeed::Violated(seed, violations),
                _ if seed == pinned => PinnedSeed::Holds(seed),
                _ => PinnedSeed::Moved(seed),
            }));
        }
        Ok(Some(PinnedSeed::Lost))
    }

    /// Writes `seed` into this bug's entry, in whichever source file of `folder` has it.
    ///
    /// # Errors
    /// No file has the entry, or it cannot be written.
    pub fn pin(&self, folder: &Path, seed: u64) -> io::Result<()> {
        for entry in std::fs::read_dir(folder)? {
            let file = entry?.path();
            if let Some(text) = with_seed(&std::fs::read_to_string(&file)?, self.name, seed) {
                return std::fs::write(file, text);
            }
        }
        Err(io::Error::other(format!("{} does not list {}", folder.display(), self.name)))
    }
}

fn with_seed(source: &str, name: &str, seed: u64) -> Option<String> {
    const FIELD: &str = " seed: ";
    let entry = source.find(&format!("name: \"{name}\","))?;
    let start = entry + source[entry..].find(FIELD)? + FIELD.len();
    let end = start + source[start..].find(',')?;
    Some(format!("{}{seed}{}", &source[..start], &source[end..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_seed_of_the_named_bug_is_replaced() {
        let entry = |name, seed| format!("name: \"{name}\",\nfinder: Seed {{ seed: {seed}, within: None }},\n");
        let source = entry("lost-twice", "1") + &entry("lost", "80_165");
        assert_eq!(with_seed(&source, "lost", 7), Some(entry("lost-twice", "1") + &entry("lost", "7")));
        assert_eq!(with_seed(&source, "other", 7), None);
    }
}
