//! The memory of a text's tokens and syntax trees, which is charged before they are made.

use super::lexer::{Lexer, Token};
use quorate_types::meter;
use sqlparser::ast::{Join, OrderByExpr, Query, Select, SelectItem, SetExpr, Statement, TableWithJoins};

/// Bytes charged for one name, constant or operator.
const WORD_BYTES: usize = 256;
/// Bytes charged for a comma or parenthesis.
const MARK_BYTES: usize = 16;
/// Shorter texts are charged by their length, without being scanned.
const SHORT_TEXT_BYTES: usize = 16 << 10;
/// The capacity of a `Vec` after its first push.
const MIN_ITEMS: usize = 4;
const QUERY_BYTES: usize = size_of::<Query>() + size_of::<SetExpr>();
/// Keywords that begin large nodes of the tree, with the bytes charged for each.
const CLAUSES: [(&str, usize); 9] = [
    ("select", QUERY_BYTES + size_of::<Select>() + MIN_ITEMS * size_of::<SelectItem>()),
    ("table", QUERY_BYTES + size_of::<Select>() + MIN_ITEMS * size_of::<TableWithJoins>()),
    ("values", QUERY_BYTES),
    ("from", MIN_ITEMS * size_of::<TableWithJoins>()),
    ("join", 2 * size_of::<Join>()),
    ("order", MIN_ITEMS * size_of::<OrderByExpr>()),
    ("insert", size_of::<Statement>()),
    ("update", size_of::<Statement>()),
    ("delete", size_of::<Statement>()),
];

pub(crate) fn charge(sql: &str) {
    if sql.len() <= SHORT_TEXT_BYTES {
        return meter::keep(sql.len() * WORD_BYTES / 8);
    }
    for lexeme in Lexer::new(sql) {
        let text = &sql.as_bytes()[lexeme.start..lexeme.end];
        let is_mark = lexeme.token == Token::Symbol && matches!(text, b"," | b"(" | b")");
        let clause = CLAUSES.iter().find(|(word, _)| text.eq_ignore_ascii_case(word.as_bytes()));
        meter::keep(text.len() + clause.map_or(if is_mark { MARK_BYTES } else { WORD_BYTES }, |(_, bytes)| *bytes));
    }
}
