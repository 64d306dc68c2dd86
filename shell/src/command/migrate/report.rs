//! The list of all that stands in the way of a move, or will not carry over.
//!
//! A finding has one of three levels. The lists below have the main findings. A blocker prevents the move:
//!
//! - The source's `wal_level` is not `logical`, it lacks free slots or WAL senders, or it is a standby.
//! - The role at the source lacks a privilege, or row security would hide rows from it.
//! - `pg_dump` is missing or too old.
//! - A table has no replica identity, or its identity contains a generated column.
//! - A row is too large, or would make the copy fail for another reason.
//! - A `HASH` partition key has a type that Quorate hashes differently.
//! - A partition and its parent have owners of whom neither has the other's privileges.
//! - Quorate rejects a statement that restricts access: a `REVOKE ... FROM PUBLIC`, a restrictive policy, or an owner.
//! - A policy or a view mentions, in a string literal, a role that has to be renamed.
//! - A predefined role would give its members more at the target than at the source.
//! - The role at the target is no superuser.
//! - The target database is not empty, or its cluster has not finished an upgrade that the move needs.
//!
//! A loss needs `--accept-losses`:
//!
//! - Quorate rejects a statement of the schema, or the body of a routine.
//! - The source has unlogged tables with rows, foreign tables, large objects, publications or subscriptions.
//! - A password is hashed with MD5, or cannot be read.
//! - The target database exists, and sorts text differently from the source.
//! - The source has the encoding `SQL_ASCII`, or uses `money` in a locale that does not have two decimal places.
//! - A row is too large in its text form, or a table appears to be too large for the target's memory.
//! - A role has to be renamed, or another definition mentions such a role in a string literal.
//! - A column would have other values at the target, or its text would be stemmed, case-converted or sorted otherwise.
//!
//! A note prevents nothing:
//!
//! - The source has materialized views, triggers that are enabled as `REPLICA` or `ALWAYS`, or prepared transactions.
//! - A server setting has another default at the target, or a role needs a review.
//! - The target may have too little disk space, or something would stall the way back.

use super::super::units::pluralize;
use crate::exit::Failure;
use crate::render::sanitize_message;
use std::io::{self, Write as _};

/// The lines for findings on a screen, which has a heading and a verdict too.
const SCREEN_LINES: usize = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ReportLevel {
    /// The move cannot begin.
    Blocker,
    /// The target will lack something, so the user has to agree.
    Loss,
    /// The user should know it.
    Note,
}

impl ReportLevel {
    fn label(self) -> &'static str {
        match self {
            ReportLevel::Blocker => "blocker",
            ReportLevel::Loss => "loss",
            ReportLevel::Note => "note",
        }
    }
}

struct MigrationFinding {
    level: ReportLevel,
    text: String,
    /// Statements that it concerns, or its remedy.
    lines: Vec<String>,
}

#[derive(Default)]
pub(super) struct MigrationReport {
    findings: Vec<MigrationFinding>,
}

impl MigrationReport {
    /// Adds a finding. Findings with the same text share it.
    pub(super) fn add(&mut self, level: ReportLevel, text: impl Into<String>, lines: impl IntoIterator<Item = String>) {
        let text = text.into();
        match self.findings.iter_mut().find(|other| other.level == level && other.text == text) {
            Some(finding) => finding.lines.extend(lines),
            None => self.findings.push(MigrationFinding { level, text, lines: lines.into_iter().collect() }),
        }
    }

    /// Adds a finding about these things, if there are any.
    pub(super) fn add_finding(
        &mut self,
        level: ReportLevel,
        text: &str,
        things: impl IntoIterator<Item = impl ToString>,
    ) {
        let lines: Vec<String> = things.into_iter().map(|thing| thing.to_string()).collect();
        if !lines.is_empty() {
            self.add(level, text, lines);
        }
    }

    pub(super) fn count(&self, level: ReportLevel) -> u64 {
        self.findings.iter().filter(|finding| finding.level == level).count() as u64
    }

    /// Such as `1 blocker, 2 losses, 0 notes`.
    pub(super) fn summary(&self) -> String {
        let losses = self.count(ReportLevel::Loss);
        let (blockers, notes) =
            (pluralize(self.count(ReportLevel::Blocker), "blocker"), pluralize(self.count(ReportLevel::Note), "note"));
        format!("{blockers}, {losses} {}, {notes}", if losses == 1 { "loss" } else { "losses" })
    }

    /// Prints all findings whole.
    pub(super) fn print(&self) -> Result<(), Failure> {
        self.render_lines(usize::MAX).iter().try_for_each(|line| print_result_line(line))
    }

    /// Prints as much as fits a screen.
    pub(super) fn print_one_screen(&self) -> Result<(), Failure> {
        self.render_lines(SCREEN_LINES).iter().try_for_each(|line| print_result_line(line))
    }

    /// The gravest findings get the room first: each its text and one of its lines, then further lines in turns. They
    /// come last, where a terminal leaves the reader.
    fn render_lines(&self, mut room: usize) -> Vec<String> {
        let of = |level| self.findings.iter().filter(move |finding| finding.level == level);
        let mut shown: Vec<(&MigrationFinding, usize)> = Vec::new();
        for finding in [ReportLevel::Blocker, ReportLevel::Loss, ReportLevel::Note].into_iter().flat_map(of) {
            let lines = finding.lines.len().min(1);
            let Some(rest) = room.checked_sub(1 + lines) else { break };
            shown.push((finding, lines));
            room = rest;
        }
        let is_cut = |(finding, lines): &(&MigrationFinding, usize)| *lines < finding.lines.len();
        while room > 0 && shown.iter().any(is_cut) {
            for (_, lines) in shown.iter_mut().filter(|entry| is_cut(entry)).take(room) {
                *lines += 1;
                room -= 1;
            }
        }
        let mut text = Vec::new();
        for level in [ReportLevel::Note, ReportLevel::Loss, ReportLevel::Blocker] {
            for (finding, lines) in shown.iter().filter(|(finding, _)| finding.level == level) {
                text.push(format!("{}: {}", level.label(), finding.text));
                text.extend(finding.lines[..*lines].iter().map(|line| format!("    {line}")));
                if let Some(last) = text.last_mut().filter(|_| *lines < finding.lines.len()) {
                    *last = format!("{last}    (and {} more)", finding.lines.len() - lines);
                }
            }
        }
        match self.findings.len() - shown.len() {
            0 if !shown.iter().any(is_cut) => {}
            0 => text.push("--all shows every line.".to_owned()),
            more => text.push(format!("--all shows every line, and {}.", pluralize(more as u64, "further finding"))),
        }
        text
    }
}

/// Prints a line of the result, for which a script may wait.
pub(super) fn print_result_line(line: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    Ok(writeln!(out, "{}", sanitize_message(line)).and_then(|()| out.flush())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gravest_findings_get_the_room() {
        let mut report = MigrationReport::default();
        report.add_finding(ReportLevel::Note, "n", ["x"]);
        report.add_finding(ReportLevel::Loss, "l", 1..=9);
        report.add_finding(ReportLevel::Blocker, "b", ["y"]);
        let (loss, blocker) = (["loss: l", "    1", "    2    (and 7 more)"], ["blocker: b", "    y"]);
        assert_eq!(
            report.render_lines(5),
            [&loss[..], &blocker, &["--all shows every line, and 1 further finding."]].concat()
        );
        assert_eq!(
            report.render_lines(7),
            [&["note: n", "    x"][..], &loss, &blocker, &["--all shows every line."]].concat()
        );
        assert_eq!(report.render_lines(14), report.render_lines(usize::MAX));
    }
}
