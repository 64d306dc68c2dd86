//! The statements that Quorate refuses, grouped by cause: one that only lacks a refused object counts towards that object's.

use super::super::units::pluralize;
use super::dump::SchemaStatement;
use super::report::{MigrationReport, ReportLevel};
use crate::client::SqlError;
use crate::repl::{Token, TokenKind, tokenize};
use std::collections::BTreeMap;

/// Statements that only describe an object, and so fail along with it.
const DEPENDENT_STATEMENT_PREFIXES: [&str; 3] = ["COMMENT ON ", "GRANT ", "REVOKE "];
/// Objects whose names have no schema. The first qualified name in their statements is that of their table.
const TABLE_OBJECT_PREFIXES: [&str; 4] =
    ["CREATE TRIGGER ", "CREATE CONSTRAINT TRIGGER ", "CREATE POLICY ", "CREATE RULE "];

struct RefusalCause {
    message: String,
    refused: Vec<String>,
    dependents: Vec<String>,
}

#[derive(Default)]
pub(super) struct RefusedStatements {
    causes: Vec<RefusalCause>,
    /// The objects that were not created, by their names in the dump, each with the position of its cause.
    lost: BTreeMap<String, usize>,
}

impl RefusedStatements {
    /// `follows_refused`: whether the statement before was refused too. A dump names an object's owner right after it has
    /// created the object.
    pub(super) fn add(
        &mut self,
        statement: &SchemaStatement,
        error: &SqlError,
        follows_refused: bool,
        report: &mut MigrationReport,
    ) {
        let (sql, names) = (statement.sql.as_str(), qualified_names(&statement.sql));
        let is_missing = matches!(error.sqlstate.as_deref(), Some("42P01" | "42704" | "42883" | "3F000"));
        let created = created_object_name(sql, names.first().copied());
        let cause_of = |name: &&str| self.lost.get(*name).copied();
        let of_subject = names.first().filter(|name| created.as_deref() != Some(**name)).and_then(cause_of);
        let is_gone = of_subject.is_some() || is_missing && !self.causes.is_empty();
        if statement.sets_owner() && (follows_refused || is_gone) || is_gone && is_comment_or_grant(sql) {
            return;
        }
        let lacks_subject = of_subject.is_some() || is_missing && !sql.starts_with("CREATE POLICY ");
        if !lacks_subject && restricts_privileges(statement) {
            let text =
                "without these refused statements, roles could do more than at the source; undo or replace them there";
            return report.add(
                ReportLevel::Blocker,
                text,
                [format!("{}: {}", statement.display_prefix(), error.message)],
            );
        }
        let cause = match of_subject.or_else(|| names.iter().filter(|_| is_missing).find_map(cause_of)) {
            Some(cause) => {
                self.causes[cause].dependents.push(format!("and so: {}", statement.display_prefix()));
                cause
            }
            None => {
                let cause = self.cause_index_for(&error.message);
                self.causes[cause].refused.push(statement.display_prefix());
                cause
            }
        };
        self.lost.extend(created.map(|name| (name, cause)));
    }

    fn cause_index_for(&mut self, message: &str) -> usize {
        self.causes.iter().position(|cause| cause.message == message).unwrap_or_else(|| {
            self.causes.push(RefusalCause { message: message.to_owned(), refused: Vec::new(), dependents: Vec::new() });
            self.causes.len() - 1
        })
    }

    /// Adds the causes, those with the most statements first.
    pub(super) fn add_to_report(self, report: &mut MigrationReport) {
        let weight = |cause: &RefusalCause| std::cmp::Reverse(cause.refused.len() + cause.dependents.len());
        let causes = BTreeMap::from_iter(self.causes.into_iter().enumerate().map(|(at, it)| ((weight(&it), at), it)));
        for RefusalCause { message, refused, dependents } in causes.into_values() {
            let text = match dependents.len() {
                0 => format!("refused: {message}"),
                count => format!("refused: {message}; {} cannot run", pluralize(count as u64, "further statement")),
            };
            report.add(ReportLevel::Loss, text, refused.into_iter().chain(dependents));
        }
    }
}

/// The names with a schema in a statement, and its short strings, which may be those of sequences.
fn qualified_names(sql: &str) -> Vec<&str> {
    let all: Vec<Token> = tokenize(sql).collect();
    let is_name = |piece: &Token| matches!(piece.token, TokenKind::Word | TokenKind::Quoted);
    let qualified = all.windows(3).filter(|it| is_name(&it[0]) && it[1].text(sql) == "." && is_name(&it[2]));
    let strings = all.iter().filter_map(|piece| piece.text(sql).strip_prefix('\'')?.strip_suffix('\''));
    qualified.map(|it| &sql[it[0].start..it[2].end]).chain(strings).collect()
}

/// The name under which later statements know the object that this one creates. `first` is its first qualified name.
fn created_object_name(sql: &str, first: Option<&str>) -> Option<String> {
    let first = first.filter(|_| !TABLE_OBJECT_PREFIXES.iter().any(|start| sql.starts_with(start)))?;
    let mut words = tokenize(sql).filter(|piece| piece.token != TokenKind::Space).map(|piece| piece.text(sql));
    let is_index = sql.starts_with("CREATE INDEX ") || sql.starts_with("CREATE UNIQUE INDEX ");
    if sql.starts_with("CREATE ") && !is_index {
        return Some(first.to_owned());
    }
    // An index, also that of a constraint, has the schema of its table.
    words.find(|word| *word == if is_index { "INDEX" } else { "CONSTRAINT" })?;
    Some(format!("{}.{}", tokenize(first).next()?.text(first), words.next()?))
}

/// Whether the statement takes rights away. An object without its owner would have a superuser's.
fn restricts_privileges(statement: &SchemaStatement) -> bool {
    let sql = &statement.sql;
    sql.ends_with(" FROM PUBLIC;")
        || sql.ends_with(" ROW LEVEL SECURITY;")
        || sql.starts_with("CREATE POLICY ") && sql.contains(" AS RESTRICTIVE ")
        || statement.sets_owner()
}

fn is_comment_or_grant(sql: &str) -> bool {
    let is_membership = sql.starts_with("GRANT ") && !sql.contains(" ON ");
    !is_membership && DEPENDENT_STATEMENT_PREFIXES.iter().any(|start| sql.starts_with(start))
}
