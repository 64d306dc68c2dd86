//! The tables, aliases and columns that a place in an unfinished statement can name.
//!
//! ```text
//!   WITH c AS (SELECT id, a + 1 AS b FROM t) SELECT ▌ FROM c, (SELECT * FROM u) s      c: id, b     s: those of u
//! ```
//! No parser accepts half a statement, so this reads words and parentheses only.

use super::catalog::table_columns;
use super::files::file_source;
use super::keywords::has_word;
use crate::repl::lex::TokenKind;
use crate::repl::schema::Schema;
use std::cell::Cell;
use std::ops::Range;

/// The most sources that are resolved for one completion. Common table expressions may refer to themselves.
const MAX_SOURCES: usize = 100;
/// Words that a table follows.
const SOURCE_WORDS: &str = "FROM JOIN UPDATE INTO USING TABLE COPY";
/// Words that end a list of tables.
const CLAUSE_WORDS: &str = "WHERE GROUP HAVING WINDOW ORDER LIMIT OFFSET FETCH FOR SET RETURNING VALUES SELECT WHEN";
/// Other words that are neither a table nor an alias.
const RESERVED_WORDS: &str =
    "AND AS CROSS DEFAULT DO END EXCEPT FULL INNER INTERSECT LEFT NATURAL NULL ON OR RIGHT UNION WITH";

/// A token that is neither space nor a comment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Word<'a> {
    pub kind: TokenKind,
    pub text: &'a str,
}

/// A table, subquery or function in a statement.
pub(super) struct Source {
    /// The alias, or else the name of the table, file or function.
    pub name: String,
    pub columns: Vec<String>,
}

/// The words of one statement. An empty word stands for the one that is being completed.
pub(super) struct Statement<'a> {
    pub words: Vec<Word<'a>>,
    pub catalog: &'a Schema,
    resolved: Cell<usize>,
}

impl<'a> Statement<'a> {
    pub(super) fn new(words: Vec<Word<'a>>, catalog: &'a Schema) -> Statement<'a> {
        Statement { words, catalog, resolved: Cell::new(0) }
    }

    /// Whether the word at `at` is in a list of words.
    pub(super) fn is(&self, at: usize, list: &str) -> bool {
        self.words.get(at).is_some_and(|word| has_word(list, word.text))
    }

    /// Whether the word that stands `distance` before `at` is in a list of words.
    pub(super) fn follows(&self, at: usize, distance: usize, list: &str) -> bool {
        at.checked_sub(distance).is_some_and(|before| self.is(before, list))
    }

    /// The word at `at` as the catalog would have it, if it can be a name.
    pub(super) fn name(&self, at: usize) -> Option<String> {
        let Word { kind, text } = *self.words.get(at)?;
        match kind {
            TokenKind::Quoted => Some(text.strip_prefix('"')?.strip_suffix('"')?.replace("\"\"", "\"")),
            TokenKind::Word
                if ![SOURCE_WORDS, CLAUSE_WORDS, RESERVED_WORDS].iter().any(|list| has_word(list, text)) =>
            {
                Some(text.to_ascii_lowercase())
            }
            _ => None,
        }
    }

    /// The words inside the parenthesis that opens at `open`.
    fn inside(&self, open: usize) -> Range<usize> {
        let mut depth = 0;
        let closes = |at: &usize| {
            depth += isize::from(self.words[*at].text == "(") - isize::from(self.words[*at].text == ")");
            depth == 0
        };
        open + 1..(open..self.words.len()).find(closes).unwrap_or(self.words.len())
    }

    /// The position after a word, or after the whole parenthesis that it opens.
    fn next(&self, at: usize) -> usize {
        if self.is(at, "(") { self.inside(at).end + 1 } else { at + 1 }
    }

    /// The positions in a range that are not inside a further parenthesis.
    pub(super) fn top_level(&self, range: Range<usize>) -> Vec<usize> {
        std::iter::successors(Some(range.start), |at| Some(self.next(*at))).take_while(|at| *at < range.end).collect()
    }

    /// The parts of the statement that enclose `at`, innermost first: parentheses, or their branches of a UNION.
    pub(super) fn levels(&self, at: usize) -> Vec<Range<usize>> {
        let mut open = Vec::new();
        for before in 0..at {
            match self.words[before].text {
                "(" => open.push(before),
                ")" => drop(open.pop()),
                _ => {}
            }
        }
        let branch = |mut range: Range<usize>| {
            for word in
                self.top_level(range.clone()).into_iter().filter(|word| self.is(*word, "UNION INTERSECT EXCEPT"))
            {
                range = if word < at { word + 1..range.end } else { range.start..range.end.min(word) };
            }
            range
        };
        let ranges = open.into_iter().rev().take(MAX_SOURCES).map(|open| self.inside(open));
        ranges.chain(std::iter::once(0..self.words.len())).map(branch).collect()
    }

    /// The positions in a range at which a table is expected.
    pub(super) fn source_positions(&self, range: Range<usize>) -> Vec<usize> {
        // Functions such as `extract` have a FROM too.
        if self.follows(range.start, 2, "extract substring trim overlay") {
            return Vec::new();
        }
        let (mut positions, mut is_in_list) = (Vec::new(), false);
        for at in self.top_level(range) {
            // These words have other uses too, and ON names the table of an index, a trigger or a right.
            let is_other_use = self.is(at, "FROM") && (self.follows(at, 1, "DISTINCT") || self.is(0, "COPY REVOKE"))
                || self.is(at, "UPDATE") && self.follows(at, 1, "DO FOR ON KEY THEN")
                || self.is(at, "USING") && !self.is(0, "DELETE MERGE");
            let is_on_table = self.is(at, "ON")
                && self.is(0, "CREATE GRANT REVOKE")
                && !is_in_list
                && !self.is(at + 1, "DELETE UPDATE");
            if self.is(at, SOURCE_WORDS) && !is_other_use || is_on_table || is_in_list && self.is(at, ",") {
                positions.extend((at + 1..).find(|at| !self.is(*at, "ONLY LATERAL IF NOT EXISTS")));
                is_in_list = true;
            } else if self.is(at, CLAUSE_WORDS) || self.is(at, "ADD ALTER DROP CONFLICT") {
                is_in_list = false;
            }
        }
        positions
    }

    /// The sources that a range names itself.
    pub(super) fn sources(&self, range: Range<usize>) -> Vec<Source> {
        let mut sources = Vec::new();
        for at in self.source_positions(range) {
            if self.resolved.replace(self.resolved.get() + 1) < MAX_SOURCES {
                sources.extend(self.source(at));
            }
        }
        sources
    }

    /// Reads `name`, `schema.name`, `'file'`, `function(...)` or `(query)`, with an alias and its list of columns.
    fn source(&self, start: usize) -> Option<Source> {
        let mut last = start;
        while self.is(last + 1, ".") {
            last += 2;
        }
        let mut source = match self.words.get(last)? {
            Word { kind: TokenKind::Text, text } => file_source(text)?,
            Word { text: "(", .. } => Source { name: String::new(), columns: self.output_columns(self.inside(last)) },
            _ => Source { name: self.name(last)?, columns: self.columns_of_name(start, last) },
        };
        let mut after = self.next(last);
        // The arguments of a function, or the columns of an INSERT.
        if self.is(after, "(") {
            after = self.next(after);
        }
        after += usize::from(self.is(after, "AS"));
        if let Some(alias) = self.name(after) {
            self.rename_columns(after + 1, &mut source.columns);
            source.name = alias;
        }
        Some(source)
    }

    /// The columns of the common table expression or the table that the words from `first` to `last` name.
    fn columns_of_name(&self, first: usize, last: usize) -> Vec<String> {
        if first == last
            && let Some(definition) = self.common_table_named(last)
        {
            return self.common_table_columns(definition);
        }
        table_columns(self.catalog, &self.words[first..=last].iter().map(|word| word.text).collect::<String>())
    }

    /// Replaces the first columns by the names in the parenthesis at `open`, if there is one.
    fn rename_columns(&self, open: usize, columns: &mut Vec<String>) {
        if self.is(open, "(") {
            let starts = self.top_level(self.inside(open)).into_iter().filter(|at| self.follows(*at, 1, "( ,"));
            let names: Vec<String> = starts.filter_map(|at| self.name(at)).collect();
            columns.splice(..names.len().min(columns.len()), names);
        }
    }

    /// The positions of the names that WITH defines.
    pub(super) fn common_tables(&self) -> Vec<usize> {
        let is_defined =
            |at: &usize| self.follows(*at, 1, "WITH RECURSIVE ,") && self.common_table_query(*at).is_some();
        (0..self.words.len()).filter(is_defined).collect()
    }

    /// The definition of the name at `at`. Inside its own query the name means a table, unless it is RECURSIVE.
    fn common_table_named(&self, at: usize) -> Option<usize> {
        let is_recursive = (0..at).any(|word| self.is(word, "RECURSIVE"));
        let is_visible =
            |name: usize| is_recursive || self.common_table_query(name).is_some_and(|query| query.end <= at);
        self.common_tables().into_iter().rfind(|name| self.name(*name) == self.name(at) && is_visible(*name))
    }

    /// The query of `name [(columns)] AS [[NOT] MATERIALIZED] (query)`.
    fn common_table_query(&self, name: usize) -> Option<Range<usize>> {
        self.name(name)?;
        let keyword = if self.is(name + 1, "(") { self.next(name + 1) } else { name + 1 };
        let open = (keyword + 1..).find(|at| !self.is(*at, "NOT MATERIALIZED"))?;
        (self.is(keyword, "AS") && self.is(open, "(")).then(|| self.inside(open))
    }

    fn common_table_columns(&self, name: usize) -> Vec<String> {
        let mut columns = self.common_table_query(name).map(|query| self.output_columns(query)).unwrap_or_default();
        self.rename_columns(name + 1, &mut columns);
        columns
    }

    /// The names of the columns that a query returns, as far as they are evident.
    pub(super) fn output_columns(&self, query: Range<usize>) -> Vec<String> {
        let mut words = self.top_level(query.clone());
        let end = words.iter().copied().find(|at| self.is(*at, "UNION INTERSECT EXCEPT")).unwrap_or(query.end);
        words.retain(|at| *at < end);
        let all_of = |qualifier: Option<String>| {
            let sources = self.sources(query.start..end).into_iter();
            let named = sources.filter(|source| qualifier.as_ref().is_none_or(|name| *name == source.name));
            named.flat_map(|source| source.columns).collect()
        };
        let Some(list) = words.iter().rposition(|at| self.is(*at, "SELECT RETURNING")) else { return all_of(None) };
        let ends_list =
            |at: &usize| self.is(*at, "FROM INTO WHERE GROUP ORDER LIMIT") && !self.follows(*at, 1, "DISTINCT");
        let items = words[list + 1..].split(ends_list).next().unwrap_or_default();

        let mut columns = Vec::new();
        for item in items.split(|at| self.is(*at, ",")) {
            match *item {
                [.., table, dot, star] if self.is(dot, ".") && self.is(star, "*") => {
                    columns.extend(all_of(self.name(table)))
                }
                [.., star] if self.is(star, "*") => columns.extend(all_of(None)),
                [.., column, _, colon, _] if self.is(colon, ":") => columns.extend(self.name(column)),
                [.., function, open] if self.is(open, "(") => columns.extend(self.name(function)),
                [.., last] if !self.follows(last, 1, "+ - / % | = < >") => columns.extend(self.name(last)),
                _ => {}
            }
        }
        columns
    }
}
