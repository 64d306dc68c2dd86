//! The steps of a story, and their form in a script.
//!
//! ```text
//!   BEGIN;                                  a statement of the first session
//!   /* 2 */ DELETE FROM t1;                 of the second
//!   /* Quorate */ SHOW NODES;               a statement that PostgreSQL lacks, and that changes no row
//!   -- check rows                           a check, with its argument if it has one
//!   PORTAL p AS SELECT 1;                   Parse, Bind and Sync
//!   PORTAL p FETCH 2;                       Execute for so many rows, or for all if that is 0
//!   PORTAL p FETCH 2 AS SELECT 1;           both, without a Sync between them
//! ```
//! A script of one session without portals also runs in `psql`, which passes over the checks.

use std::fmt;

/// A comparison of more than one statement's answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// Tables and materialized views hold the same rows on both sides.
    Rows,
    /// Views show the same rows on both sides.
    Views,
    /// CHECK TABLE finds nothing.
    Consistency,
    /// Quorate's dump, loaded into PostgreSQL, gives PostgreSQL's own dump and rows.
    Dump,
    /// A restored database, and a restored copy of each table, have the same rows.
    Backup,
    /// The changes since the start of the story, applied in order, give the rows.
    Feed,
    /// Quorate runs the statement of the argument, and takes it back with UNDO.
    Undo,
    /// Quorate drops all tables, runs the statements of the argument, and brings the tables back. This ends a story.
    Undrop,
    /// Compares nothing: PostgreSQL stores its rows anew, in the order of the argument.
    Reorder,
    /// Quorate's tables get vector indexes, which must agree with their rows; or they lose them.
    Vectors,
    /// Both sides have sent the same by logical replication. The argument is the seed of the next publications.
    Stream,
    /// Compares nothing: Quorate's sessions switch off the rules of the optimizer that the argument lists.
    RulesOff,
}

const CHECKS: [(&str, Check); 12] = [
    ("rows", Check::Rows),
    ("views", Check::Views),
    ("consistency", Check::Consistency),
    ("dump", Check::Dump),
    ("backup", Check::Backup),
    ("feed", Check::Feed),
    ("undo", Check::Undo),
    ("undrop", Check::Undrop),
    ("reorder", Check::Reorder),
    ("vectors", Check::Vectors),
    ("stream", Check::Stream),
    ("rules-off", Check::RulesOff),
];

/// One step of a story.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// A statement for both sides, in session 0 or 1. The data of a COPY follows it after a line break.
    Both(usize, String),
    /// A statement for Quorate alone.
    Own(String),
    /// A check and its argument.
    Check(Check, String),
}

impl Step {
    /// Reads a line of a script or a text of the rules, in which `\n` is a line break; `None` if it is empty or a
    /// comment.
    pub(super) fn parse(line: &str) -> Option<Step> {
        let line = line.trim().trim_end_matches(';').replace("\\n", "\n");
        if let Some(check) = line.strip_prefix("-- check ") {
            let (name, argument) = check.split_once(' ').unwrap_or((check, ""));
            return CHECKS.iter().find(|it| it.0 == name).map(|it| Step::Check(it.1, argument.to_owned()));
        }
        if let Some(sql) = line.strip_prefix("/* Quorate */ ") {
            return Some(Step::Own(sql.to_owned()));
        }
        let (session, sql) = line.strip_prefix("/* 2 */ ").map_or((0, &line[..]), |sql| (1, sql));
        (!sql.is_empty() && !sql.starts_with("--")).then(|| Step::Both(session, sql.to_owned()))
    }

    /// Reads a script, which has a step on each line.
    pub fn script(text: &str) -> Vec<Step> {
        let mut lines = text.lines();
        let mut steps = Vec::new();
        while let Some(line) = lines.next() {
            let mut text = line.trim_end().trim_end_matches(';').to_owned();
            if text.contains(" FROM STDIN") && !text.starts_with("--") {
                text.extend(lines.by_ref().take_while(|line| *line != "\\.").map(|line| format!("\n{line}")));
            }
            steps.extend(Step::parse(&text));
        }
        steps
    }

    pub(super) fn rows() -> Step {
        Step::Check(Check::Rows, String::new())
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Both(session, sql) => {
                f.write_str(["", "/* 2 */ "][*session])?;
                match sql.split_once('\n') {
                    Some((copy, data)) => write!(f, "{copy};\n{data}\n\\."),
                    None => write!(f, "{sql};"),
                }
            }
            Step::Own(sql) => write!(f, "/* Quorate */ {sql};"),
            Step::Check(check, argument) => {
                let name = CHECKS.iter().find(|it| it.1 == *check).map_or("", |it| it.0);
                f.write_str(format!("-- check {name} {argument}").trim_end())
            }
        }
    }
}

/// The messages of the extended protocol that a step sends.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PortalStep<'a> {
    pub name: &'a str,
    /// The statement to bind.
    pub sql: Option<&'a str>,
    /// The limit of the Execute, if there is one.
    pub max_rows: Option<i32>,
}

impl PortalStep<'_> {
    /// Reads the text of a step; `None` for a statement of SQL.
    pub(super) fn parse(text: &str) -> Option<PortalStep<'_>> {
        let text = text.strip_prefix("PORTAL ")?;
        let (head, sql) = text.split_once(" AS ").map_or((text, None), |(head, sql)| (head, Some(sql)));
        let (name, rows) = head.split_once(" FETCH ").unwrap_or((head, ""));
        Some(PortalStep { name, sql, max_rows: rows.parse().ok() })
    }
}

/// Whether a statement begins with one of these words.
pub(super) fn begins(sql: &str, words: &[&str]) -> bool {
    words.iter().any(|word| sql.starts_with(word))
}

/// Whether a session is in a transaction block after a statement.
pub(super) fn is_open_after(was_open: bool, sql: &str) -> bool {
    begins(sql, &["BEGIN", "START TRANSACTION"]) || was_open && !["COMMIT", "ROLLBACK"].contains(&sql)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_portal_is_bound_or_executed_or_both() {
        let step = |sql, max_rows| Some(PortalStep { name: "p", sql, max_rows });
        assert_eq!(PortalStep::parse("PORTAL p AS SELECT 1 AS a"), step(Some("SELECT 1 AS a"), None));
        assert_eq!(PortalStep::parse("PORTAL p FETCH 0"), step(None, Some(0)));
        assert_eq!(PortalStep::parse("PORTAL p FETCH 2 AS TABLE t"), step(Some("TABLE t"), Some(2)));
        assert_eq!(PortalStep::parse("FETCH 2 FROM p"), None);
    }

    #[test]
    fn a_printed_story_is_read_back() {
        let steps = [
            Step::Both(0, "COPY t FROM STDIN CSV\n1,2\n3,4".into()),
            Step::Both(1, "SELECT 1".into()),
            Step::Own("SHOW NODES".into()),
            Step::Check(Check::Undo, "DELETE FROM t".into()),
            Step::rows(),
        ];
        let text: String = steps.iter().map(|step| format!("{step}\n-- a comment\n")).collect();
        assert_eq!(Step::script(&text), steps);
    }
}
