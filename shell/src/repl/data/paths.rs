//! Finds the strings of a statement that stand where a query names a table.
//!
//! ```text
//!   SELECT extract(year FROM '2024-03-04'::date) FROM 'a.csv', ('b.csv' b JOIN 'c.json' USING (id))
//!                                                     ^^^^^^^   ^^^^^^^        ^^^^^^^^
//! ```
//! A FROM begins a list of tables only after a SELECT or an UPDATE within the same parentheses.

use crate::repl::lex::{Token, TokenKind, tokenize};

/// First words of the statements that can hold a query.
const QUERY_VERBS: [&str; 14] = [
    "select", "with", "values", "table", "(", "insert", "update", "delete", "merge", "explain", "copy", "declare",
    "prepare", "create",
];
/// Tokens after which TABLE begins a query.
const QUERY_START_WORDS: [&str; 11] =
    ["(", ")", "as", "for", "union", "intersect", "except", "all", "explain", "analyze", "verbose"];
/// Reserved words that end a list of tables.
const CLAUSE_WORDS: [&str; 14] = [
    "where",
    "group",
    "having",
    "window",
    "order",
    "limit",
    "offset",
    "fetch",
    "for",
    "union",
    "intersect",
    "except",
    "returning",
    "do",
];
/// Other reserved words that can follow a table, and so are no alias.
const JOIN_WORDS: [&str; 11] =
    ["join", "inner", "left", "right", "full", "cross", "natural", "on", "using", "tablesample", "with"];

/// A string in the place of a table.
pub(super) struct TablePath {
    pub(super) token: Token,
    pub(super) path: String,
    /// Whether the table may be given an alias, and has none.
    pub(super) needs_alias: bool,
}

/// The part of a statement that the tokens within one pair of parentheses have reached.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Clause {
    Other,
    /// After UPDATE, which may also be the name of a column.
    BeforeSet,
    /// After SELECT, or UPDATE and SET.
    BeforeFrom,
    /// After DELETE or MERGE, whose own table is written, and so is no file.
    BeforeUsing,
    Tables,
}

/// The strings in the places of tables, in order.
pub(super) fn find_table_paths(sql: &str) -> Vec<TablePath> {
    let is_code = |token: &Token| !matches!(token.token, TokenKind::Space | TokenKind::Comment);
    if !may_have_path(sql) || !tokenize(sql).find(is_code).is_some_and(|verb| verb.is(sql, &QUERY_VERBS)) {
        return Vec::new();
    }
    let tokens: Vec<Token> = tokenize(sql).filter(is_code).collect();
    let is = |at: usize, words: &[&str]| tokens.get(at).is_some_and(|token| token.is(sql, words));
    let (mut found, mut outer, mut clause, mut expects_table) = (Vec::new(), Vec::new(), Clause::Other, false);
    for (at, token) in tokens.iter().enumerate() {
        let before = |words: &[&str]| is(at.wrapping_sub(1), words);
        let is_table = std::mem::take(&mut expects_table);
        match token.token {
            // With a point or parentheses after it, a string names a schema or a function.
            TokenKind::Text if is_table && !is(at + 1, &[".", "("]) => {
                let Some(text) = token.text(sql).strip_prefix('\'').and_then(|text| text.strip_suffix('\'')) else {
                    continue;
                };
                let is_name =
                    tokens.get(at + 1).is_some_and(|next| matches!(next.token, TokenKind::Word | TokenKind::Quoted));
                let has_alias = is_name && !is(at + 1, &CLAUSE_WORDS) && !is(at + 1, &JOIN_WORDS);
                found.push(TablePath {
                    token: *token,
                    path: text.replace("''", "'"),
                    needs_alias: !has_alias && !before(&["table"]),
                });
            }
            TokenKind::Symbol if is(at, &["(", "["]) => {
                outer.push(clause);
                (clause, expects_table) = if is_table { (Clause::Tables, true) } else { (Clause::Other, false) };
            }
            TokenKind::Symbol if is(at, &[")", "]"]) => clause = outer.pop().unwrap_or(Clause::Other),
            TokenKind::Symbol => expects_table = clause == Clause::Tables && is(at, &[","]),
            // After a point or AS, even a reserved word is a name.
            TokenKind::Word if before(&["."]) || (before(&["as"]) && clause != Clause::Other) => {}
            TokenKind::Semicolon => clause = Clause::Other,
            TokenKind::Word => match (token.text(sql).to_ascii_lowercase().as_str(), clause) {
                ("select", _) => clause = Clause::BeforeFrom,
                ("update", Clause::Other) if !before(&["on"]) => clause = Clause::BeforeSet,
                ("set", Clause::BeforeSet) => clause = Clause::BeforeFrom,
                ("delete" | "merge", Clause::Other) if is(at + 1, &["from", "into"]) => clause = Clause::BeforeUsing,
                ("from", Clause::BeforeFrom) if !(before(&["distinct"]) && is(at.wrapping_sub(2), &["is", "not"])) => {
                    (clause, expects_table) = (Clause::Tables, true);
                }
                ("using", Clause::BeforeUsing) | ("join", Clause::Tables) => {
                    (clause, expects_table) = (Clause::Tables, true)
                }
                ("table", _) => expects_table = at == 0 || before(&QUERY_START_WORDS) || is(0, &["insert"]),
                ("values" | "with", _) if is_table => clause = Clause::Other,
                (_, Clause::Tables) if is(at, &CLAUSE_WORDS) => clause = Clause::Other,
                _ => {}
            },
            _ => {}
        }
    }
    found.retain(|table| !table.path.is_empty() && !names_query(sql, &tokens, &table.path));
    found
}

/// Whether WITH gives a query this name, which a string may refer to.
fn names_query(sql: &str, tokens: &[Token], name: &str) -> bool {
    tokens.windows(4).any(|it| {
        let has_body =
            it[2].is(sql, &["("]) || (it[2].is(sql, &["as"]) && it[3].is(sql, &["(", "not", "materialized"]));
        has_body
            && it[0].is(sql, &["with", "recursive", ","])
            && it[1].text(sql).trim_matches(['"', '\'']).eq_ignore_ascii_case(name)
    })
}

/// A quick test that spares the INSERTs of a dump a pass of the lexer.
fn may_have_path(sql: &str) -> bool {
    let Some(last_quote) = memchr::memrchr(b'\'', sql.as_bytes()) else { return false };
    let text = &sql.as_bytes()[..last_quote];
    [&b"from"[..], b"using", b"table"].into_iter().any(|word| {
        let mut starts = memchr::memchr2_iter(word[0], word[0].to_ascii_uppercase(), text);
        starts.any(|at| text.get(at..at + word.len()).is_some_and(|found| found.eq_ignore_ascii_case(word)))
    })
}

/// Whether a statement stores its query, as a view does, instead of running it.
pub(super) fn stores_query(sql: &str) -> bool {
    let mut words = tokenize(sql).filter(|token| token.token == TokenKind::Word);
    let is_table = |word: Token| word.is(sql, &["table"]);
    words.next().is_some_and(|verb| verb.is(sql, &["create"]))
        && !words
            .find(|word| !word.is(sql, &["global", "local", "temp", "temporary", "unlogged"]))
            .is_some_and(is_table)
}
