//! The candidates for a place in a statement.

use super::catalog::{Kind, all_columns, objects, schema_prefixes, setting_values};
use super::files::paths_in_string;
use super::keywords::{BRANCH_WORDS, CONNECTIVES, KEYWORDS, SUCCESSORS, VERBS, is_keyword};
use super::scope::{Source, Statement, Word};
use super::{Candidate, Choice, significant_words, words};
use crate::repl::lex::TokenKind;
use crate::repl::schema::Schema;

/// Offers the candidates for the word between the texts `before` and `after`.
pub(super) fn offer(choice: &mut Choice<'_>, before: &str, after: &str, catalog: &Schema) {
    let is_end = |word: &Word<'_>| word.kind == TokenKind::Semicolon;
    let mut all = significant_words(before).rsplit(is_end).next().unwrap_or_default().to_vec();
    let cursor = all.len();
    all.push(Word { kind: TokenKind::Space, text: "" });
    all.extend(significant_words(after).into_iter().take_while(|word| !is_end(word)));
    let statement = Statement::new(all, catalog);

    let is_qualified = statement.follows(cursor, 1, ".") && cursor >= 2;
    let (at, qualifier) = if is_qualified { (cursor - 2, statement.name(cursor - 2)) } else { (cursor, None) };
    Place { statement, at, qualifier }.offer(choice);
}

/// The name that is being completed.
struct Place<'a> {
    statement: Statement<'a>,
    /// The position of its first word.
    at: usize,
    /// The schema, table or alias before its dot.
    qualifier: Option<String>,
}

impl Place<'_> {
    fn follows(&self, distance: usize, list: &str) -> bool {
        self.statement.follows(self.at, distance, list)
    }

    fn offer(&self, choice: &mut Choice<'_>) {
        let statement = &self.statement;
        let kind = self.expected_kind();
        if choice.typed.starts_with('\'') {
            if kind == Some(Kind::Table) {
                choice.offer(&|typed| paths_in_string(typed));
            }
        } else if self.at == 0 || self.at == 1 && self.follows(1, "EXPLAIN") {
            choice.offer_once_begun(&|_| words(VERBS, "keyword"));
        } else if self.follows(1, ":") && !self.follows(2, ":") {
            choice
                .offer(&|_| statement.catalog.variables.iter().map(|name| Candidate::word(name, "variable")).collect());
        } else if statement.is(0, "SET") && self.follows(1, "= TO") && kind.is_none() {
            choice.offer(&|_| setting_values(statement.catalog, &statement.name(self.at - 2).unwrap_or_default()));
        } else if let Some(kind) = kind {
            self.offer_objects(choice, kind);
        } else if let Some((_, next)) = SUCCESSORS.iter().find(|(previous, _)| self.follows(1, previous)) {
            choice.offer(&|_| words(next, "keyword"));
            // ALTER TABLE may leave out the word COLUMN.
            self.offer_expressions(choice);
        } else if self.follows_operand() {
            if (0..self.at).any(|at| statement.is(at, "CASE MERGE")) {
                choice.offer_with_next(&|_| words(BRANCH_WORDS, "keyword"));
            }
            choice.offer_once_begun(&|_| words(CONNECTIVES, "keyword"));
        } else {
            self.offer_expressions(choice);
        }
        if self.qualifier.is_none() {
            choice.offer_once_begun(&|_| words(KEYWORDS, "keyword"));
        }
    }

    /// The kind of object that the words before the place ask for.
    fn expected_kind(&self) -> Option<Kind> {
        let statement = &self.statement;
        let at = self.at;
        let level = statement.levels(at).into_iter().next()?;
        let is_cast = self.follows(1, ":") && self.follows(2, ":")
            || self.follows(1, "AS") && statement.follows(level.start, 2, "CAST");
        let is_table = statement.source_positions(level.clone()).contains(&at)
            || self.follows(1, "REFERENCES")
            || at == 1 && self.follows(1, "ANALYZE LOCK TRUNCATE VACUUM");
        let is_setting = self.follows(1, "SET RESET SHOW LOCAL SESSION")
            && (statement.is(0, "SET RESET SHOW")
                || statement.is(1, "SYSTEM ROLE USER DATABASE") && statement.is(0, "ALTER"));
        let is_role = self.follows(1, "TO FROM") && (statement.is(0, "GRANT REVOKE") || self.follows(2, "OWNER"));
        let cases = [
            (is_cast, Kind::Type),
            (is_table, Kind::Table),
            (self.follows(1, "ROLE") && statement.is(0, "SET"), Kind::Role),
            (is_setting, Kind::Setting),
            (is_role && !statement.is(0, "SELECT WITH"), Kind::Role),
            (self.follows(1, "CALL"), Kind::Function),
            (self.follows(2, "search_path"), Kind::Schema),
        ];
        cases.into_iter().find(|(applies, _)| *applies).map(|(_, kind)| kind).or_else(|| self.kind_in_ddl())
    }

    /// The kind of object that a definition asks for.
    fn kind_in_ddl(&self) -> Option<Kind> {
        let statement = &self.statement;
        let at = self.at;
        let is_query = (0..at).any(|word| statement.is(word, "SELECT WHERE")) && !statement.is(0, "GRANT REVOKE");
        if is_query || !statement.is(0, "CREATE ALTER DROP GRANT REVOKE COMMENT REFRESH") {
            return None;
        }
        let begins_column = self.follows(2, "ADD")
            || self.follows(2, "COLUMN") && self.follows(3, "ADD")
            || self.follows(2, "( ,") && statement.levels(at).len() == 2 && statement.is(0, "CREATE");
        if self.follows(1, "RETURNS") || begins_column && !self.follows(1, "COLUMN CONSTRAINT FOREIGN PRIMARY") {
            return Some(Kind::Type);
        }
        let keyword = (0..at).rfind(|word| !statement.is(*word, "IF EXISTS CONCURRENTLY"))?;
        Kind::named(statement.words[keyword].text)
    }

    /// Whether a complete name or value stands before the place, so that only a keyword can follow.
    fn follows_operand(&self) -> bool {
        let previous = self.statement.words[self.at - 1];
        match previous.kind {
            _ if self.qualifier.is_some() => false,
            TokenKind::Word => !is_keyword(previous.text) || self.follows(1, "NULL TRUE FALSE END ASC DESC"),
            TokenKind::Symbol if previous.text == "*" => self.follows(2, "SELECT , ."),
            // The parenthesis of DISTINCT ON is followed by an expression.
            TokenKind::Symbol => previous.text == ")" && !self.is_in_distinct_on(),
            _ => true,
        }
    }

    fn is_in_distinct_on(&self) -> bool {
        self.statement
            .levels(self.at - 1)
            .first()
            .is_some_and(|level| self.statement.follows(level.start, 3, "DISTINCT"))
    }

    fn offer_objects(&self, choice: &mut Choice<'_>, kind: Kind) {
        let statement = &self.statement;
        let qualifier = self.qualifier.as_deref();
        if kind == Kind::Setting {
            // The dot is part of the name of a setting.
            let prefix = qualifier.map(|group| format!("{group}.")).unwrap_or_default();
            let rest = |setting: Candidate| Some(Candidate::word(setting.name.strip_prefix(&prefix)?, setting.label));
            return choice.offer(&|typed| {
                let of_grammar = words(if prefix.is_empty() { "NODES RANGES ROLE TRANSACTION" } else { "" }, "keyword");
                objects(statement.catalog, kind, None, typed).into_iter().filter_map(rest).chain(of_grammar).collect()
            });
        }
        if kind == Kind::Table && qualifier.is_none() {
            let names = || statement.common_tables().into_iter().filter_map(|at| statement.name(at));
            choice.offer_with_next(&|_| names().map(|name| Candidate::name(name, "query")).collect());
        }
        choice.offer(&|typed| objects(statement.catalog, kind, qualifier, typed));
        if qualifier.is_none() && !matches!(kind, Kind::Schema | Kind::Role | Kind::Database) {
            choice.offer(&|typed| schema_prefixes(statement.catalog, typed));
        }
        if kind == Kind::Table && self.follows(1, "FROM JOIN LATERAL ,") {
            choice.offer_once_begun(&|typed| self.calls(typed));
        }
    }

    fn offer_expressions(&self, choice: &mut Choice<'_>) {
        let (statement, levels) = (&self.statement, self.statement.levels(self.at));
        let sources: Vec<Source> = levels.iter().flat_map(|level| statement.sources(level.clone())).collect();
        let columns =
            |names: &[String]| names.iter().map(|name| Candidate::name(name.clone(), "column")).collect::<Vec<_>>();
        if let Some(qualifier) = &self.qualifier {
            let inserted = sources.first().filter(|_| qualifier == "excluded");
            return match sources.iter().find(|source| source.name == *qualifier).or(inserted) {
                Some(source) => choice.offer(&|_| columns(&source.columns)),
                None => choice.offer(&|typed| self.calls(typed)),
            };
        }
        // ORDER BY and GROUP BY also see the names of the result.
        if statement.top_level(levels[0].start..self.at).into_iter().any(|at| statement.is(at, "ORDER GROUP")) {
            choice.offer_with_next(&|_| columns(&statement.output_columns(levels[0].clone())));
        }
        choice.offer(&|_| sources.iter().flat_map(|source| columns(&source.columns)).collect());
        let with_dot = |alias: Candidate| Candidate { text: alias.text + ".", ..alias };
        let named = || sources.iter().filter(|source| !source.name.is_empty());
        choice.offer(&|_| named().map(|source| with_dot(Candidate::name(source.name.clone(), "table"))).collect());
        if !statement.is(0, "BEGIN START SHOW SET ROLLBACK COMMIT DROP") {
            choice.offer_once_begun(&|typed| words(KEYWORDS, "keyword").into_iter().chain(self.calls(typed)).collect());
            choice.offer_once_begun(&|typed| schema_prefixes(statement.catalog, typed));
        }
        // The FROM is yet to be typed. This query is the dearest, so it comes last.
        if sources.is_empty() && statement.is(0, "SELECT WITH") {
            choice.offer_once_begun(&|_| columns(&all_columns(statement.catalog)));
        }
    }

    /// The functions, each with its opening parenthesis.
    fn calls(&self, typed: &str) -> Vec<Candidate> {
        let functions = objects(self.statement.catalog, Kind::Function, self.qualifier.as_deref(), typed);
        functions.into_iter().map(|function| Candidate { text: function.text + "(", ..function }).collect()
    }
}
