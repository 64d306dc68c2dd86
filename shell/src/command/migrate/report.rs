//! The list of all that stands in the way of a move, or will not carry over.

use super::super::units::counted;
use crate::exit::Failure;
use crate::render::harmless;
use std::io::{self, Write as _};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    /// The move cannot begin.
    Blocker,
    /// The target will lack something, so the user has to agree.
    Loss,
    /// The user should know it.
    Note,
}

struct Finding {
    level: Level,
    text: String,
    /// Statements that it concerns, or its remedy.
    lines: Vec<String>,
}

#[derive(Default)]
pub(super) struct Report {
    findings: Vec<Finding>,
}

impl Report {
    /// Adds a finding. Findings with the same text share it.
    pub(super) fn add(&mut self, level: Level, text: impl Into<String>, lines: impl IntoIterator<Item = String>) {
        let text = text.into();
        match self.findings.iter_mut().find(|other| other.level == level && other.text == text) {
            Some(finding) => finding.lines.extend(lines),
            None => self.findings.push(Finding { level, text, lines: lines.into_iter().collect() }),
        }
    }

    /// Adds a finding about these things, if there are any.
    pub(super) fn list(&mut self, level: Level, text: &str, things: impl IntoIterator<Item = impl ToString>) {
        let lines: Vec<String> = things.into_iter().map(|thing| thing.to_string()).collect();
        if !lines.is_empty() {
            self.add(level, text, lines);
        }
    }

    pub(super) fn count(&self, level: Level) -> u64 {
        self.findings.iter().filter(|finding| finding.level == level).count() as u64
    }

    /// Such as `1 blocker, 2 losses, 0 notes`.
    pub(super) fn summary(&self) -> String {
        let losses = self.count(Level::Loss);
        let (blockers, notes) =
            (counted(self.count(Level::Blocker), "blocker"), counted(self.count(Level::Note), "note"));
        format!("{blockers}, {losses} {}, {notes}", if losses == 1 { "loss" } else { "losses" })
    }

    /// Prints the findings, the gravest last: that is where a terminal leaves the reader.
    pub(super) fn print(&self) -> Result<(), Failure> {
        for (level, word) in [(Level::Note, "note"), (Level::Loss, "loss"), (Level::Blocker, "blocker")] {
            for finding in self.findings.iter().filter(|finding| finding.level == level) {
                say(&format!("{word}: {}", finding.text))?;
                finding.lines.iter().try_for_each(|line| say(&format!("    {line}")))?;
            }
        }
        Ok(())
    }
}

/// Prints a line of the result, for which a script may wait.
pub(super) fn say(line: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    Ok(writeln!(out, "{}", harmless(line)).and_then(|()| out.flush())?)
}
