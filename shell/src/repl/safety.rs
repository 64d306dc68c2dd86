//! Detects destructive statements, which an interactive user must confirm.

use super::footer::with_thousands_separators;
use super::keyboard::InterruptListener;
use super::lex::{Token, TokenKind, tokenize};
use super::shell::Shell;
use super::{literal, qualify_with_pg_catalog};
use crate::client::{PromptStatus, fetch};

/// Limit of the row count in a confirmation; beyond it the question says "more than".
const MAX_COUNTED_ROWS: usize = 1_000_000;

impl Shell {
    /// Whether the statement may run. An interactive user must confirm a destructive one.
    pub(super) fn is_confirmed(&mut self, sql: &str) -> bool {
        let asks = self.settings.safe && self.options.interactive && self.depth == 0;
        let Some(danger) = asks.then(|| destructive_effect(sql)).flatten() else { return true };
        let rows = self.count_affected_rows(&danger);
        if rows.as_deref() == Some("0") {
            return true;
        }
        self.flush();
        let answer = InterruptListener::new(&self.runtime)
            .and_then(|mut keyboard| keyboard.line(&danger.question(rows.as_deref())));
        let is_yes = answer.is_ok_and(|answer| matches!(answer.trim(), "y" | "Y" | "yes"));
        if !is_yes {
            self.print_message("Nothing was done.");
        }
        is_yes
    }

    /// The number of rows that the statement would affect; `None` if counting them could have side effects.
    fn count_affected_rows(&mut self, danger: &DestructiveEffect) -> Option<String> {
        let table = danger.table()?;
        if self.status() != PromptStatus::Idle {
            // In a block the count would take part in the transaction, or fail it.
            return None;
        }
        let runtime = self.runtime.clone();
        let connection = self.session().ok()?;
        // Reading a view, or a table with policies, would run code of its owner before the user has agreed to anything.
        let plain = "SELECT 1 FROM pg_class WHERE relkind IN ('r', 'p') AND NOT row_security_active(oid) AND oid =";
        let plain = qualify_with_pg_catalog(&format!("{plain} to_regclass({})", literal(table)));
        runtime.block_on(fetch(connection.as_mut(), &plain)).ok()?.pop()?;
        let sql = format!(
            "SELECT pg_catalog.count(*) FROM (SELECT 1 FROM {table} LIMIT {}) AS counted",
            MAX_COUNTED_ROWS + 1
        );
        let rows = runtime.block_on(fetch(connection.as_mut(), &sql)).ok()?;
        let count: usize = rows.first()?.first()?.as_deref()?.parse().ok()?;
        Some(if count > MAX_COUNTED_ROWS {
            format!("(more than {}) ", with_thousands_separators(MAX_COUNTED_ROWS)).trim_end().to_owned()
        } else {
            with_thousands_separators(count)
        })
    }
}

/// The data that a statement would destroy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DestructiveEffect {
    /// All rows of a table, by DELETE or TRUNCATE.
    DeletesAll(String),
    /// All rows of a table are changed.
    UpdatesAll(String),
    /// A table and its rows.
    DropsTable(String),
    /// A schema or a database: its kind and name.
    DropsAll(&'static str, String),
}

impl DestructiveEffect {
    /// The table whose rows are concerned.
    pub fn table(&self) -> Option<&str> {
        match self {
            DestructiveEffect::DeletesAll(table)
            | DestructiveEffect::UpdatesAll(table)
            | DestructiveEffect::DropsTable(table) => Some(table),
            DestructiveEffect::DropsAll(..) => None,
        }
    }

    /// The question; `rows` is what is known about their number, such as `100,000`.
    pub fn question(&self, rows: Option<&str>) -> String {
        let rows = rows.map(|rows| format!("{rows} ")).unwrap_or_default();
        let what = match self {
            DestructiveEffect::DeletesAll(table) => format!("This deletes all {rows}rows of {table}."),
            DestructiveEffect::UpdatesAll(table) => format!("This changes all {rows}rows of {table}."),
            DestructiveEffect::DropsTable(table) if rows.is_empty() => format!("This drops the table {table}."),
            DestructiveEffect::DropsTable(table) => format!("This drops the table {table} with its {rows}rows."),
            DestructiveEffect::DropsAll(kind, name) => format!("This drops the {kind} {name} and all that is in it."),
        };
        format!("{what} Go on? [y/N] ")
    }
}

/// The danger of a statement, if it has one.
pub fn destructive_effect(sql: &str) -> Option<DestructiveEffect> {
    let words: Vec<Token> = tokenize(sql)
        .filter(|piece| matches!(piece.token, TokenKind::Word | TokenKind::Quoted | TokenKind::Symbol))
        .collect();
    let word = |at: usize| words.get(at).map(|piece| piece.text(sql).to_uppercase()).unwrap_or_default();
    let has_where =
        words.iter().any(|piece| piece.token == TokenKind::Word && piece.text(sql).eq_ignore_ascii_case("where"));
    let after = |mut at: usize, skip: &[&str]| {
        while skip.contains(&word(at).as_str()) {
            at += 1;
        }
        name(&words, at, sql)
    };
    match (word(0).as_str(), word(1).as_str()) {
        ("DELETE", "FROM") if !has_where => Some(DestructiveEffect::DeletesAll(after(2, &["ONLY"])?)),
        ("UPDATE", _) if !has_where => Some(DestructiveEffect::UpdatesAll(after(1, &["ONLY"])?)),
        ("TRUNCATE", _) => Some(DestructiveEffect::DeletesAll(after(1, &["TABLE", "ONLY"])?)),
        ("DROP", "TABLE") => Some(DestructiveEffect::DropsTable(after(2, &["IF", "EXISTS"])?)),
        ("DROP", "SCHEMA") => Some(DestructiveEffect::DropsAll("schema", after(2, &["IF", "EXISTS"])?)),
        ("DROP", "DATABASE") => Some(DestructiveEffect::DropsAll("database", after(2, &["IF", "EXISTS"])?)),
        _ => None,
    }
}

/// A name with its qualification, as written.
pub(super) fn name(words: &[Token], at: usize, sql: &str) -> Option<String> {
    let is_name = |at: usize| words.get(at).is_some_and(|piece| piece.token != TokenKind::Symbol);
    if !is_name(at) {
        return None;
    }
    let mut last = at;
    while words.get(last + 1).is_some_and(|piece| piece.text(sql) == ".") && is_name(last + 2) {
        last += 2;
    }
    Some(words[at..=last].iter().map(|piece| piece.text(sql)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_destroys_all_is_found() {
        let table = |name: &str| name.to_owned();
        assert_eq!(destructive_effect("delete from accounts;"), Some(DestructiveEffect::DeletesAll(table("accounts"))));
        assert_eq!(
            destructive_effect("DELETE FROM only public.\"Acc\" -- where\n;"),
            Some(DestructiveEffect::DeletesAll(table("public.\"Acc\"")))
        );
        assert_eq!(destructive_effect("update t set a = 'where'"), Some(DestructiveEffect::UpdatesAll(table("t"))));
        assert_eq!(destructive_effect("truncate table t, u"), Some(DestructiveEffect::DeletesAll(table("t"))));
        assert_eq!(destructive_effect("drop table if exists t"), Some(DestructiveEffect::DropsTable(table("t"))));
        assert_eq!(
            destructive_effect("drop database bank"),
            Some(DestructiveEffect::DropsAll("database", table("bank")))
        );
    }

    #[test]
    fn what_is_meant_runs_unasked() {
        for sql in
            ["delete from t where a = 1", "update t set a = 1 where b", "select 1", "drop index i", "drop table", ""]
        {
            assert_eq!(destructive_effect(sql), None, "{sql}");
        }
    }

    #[test]
    fn questions_name_rows_if_they_are_known() {
        let danger = DestructiveEffect::DeletesAll("t".to_owned());
        assert_eq!(danger.question(Some("100,000")), "This deletes all 100,000 rows of t. Go on? [y/N] ");
        assert_eq!(danger.question(None), "This deletes all rows of t. Go on? [y/N] ");
    }
}
