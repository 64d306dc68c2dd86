//! The memory of a text's tokens and syntax trees, which is charged before they are made.

use super::lexer::{Lexer, Token};
use quorate_types::meter;
use sqlparser::ast::{Join, OrderByExpr, Query, Select, SelectItem, SetExpr, Statement, TableWithJoins};

/// Bytes charged for one name, constant or operator.
const CHARGED_BYTES_PER_WORD: usize = 256;
/// Bytes charged for a comma or parenthesis.
const CHARGED_BYTES_PER_PUNCTUATION: usize = 16;
/// Shorter texts are charged by their length, without being scanned.
const MAX_UNSCANNED_TEXT_BYTES: usize = 16 << 10;
/// The capacity of a `Vec` after its first push.
const MIN_VEC_CAPACITY: usize = 4;
const QUERY_NODE_BYTES: usize = size_of::<Query>() + size_of::<SetExpr>();
/// Keywords that begin large nodes of the tree, with the bytes charged for each.
const CHARGED_BYTES_BY_KEYWORD: [(&str, usize); 9] = [
    ("select", QUERY_NODE_BYTES + size_of::<Select>() + MIN_VEC_CAPACITY * size_of::<SelectItem>()),
    ("table", QUERY_NODE_BYTES + size_of::<Select>() + MIN_VEC_CAPACITY * size_of::<TableWithJoins>()),
    ("values", QUERY_NODE_BYTES),
    ("from", MIN_VEC_CAPACITY * size_of::<TableWithJoins>()),
    ("join", 2 * size_of::<Join>()),
    ("order", MIN_VEC_CAPACITY * size_of::<OrderByExpr>()),
    ("insert", size_of::<Statement>()),
    ("update", size_of::<Statement>()),
    ("delete", size_of::<Statement>()),
];

pub(crate) fn charge_parse_memory(sql: &str) {
    if sql.len() <= MAX_UNSCANNED_TEXT_BYTES {
        return meter::count_bytes(sql.len() * CHARGED_BYTES_PER_WORD / 8);
    }
    for lexeme in Lexer::new(sql) {
        let text = &sql.as_bytes()[lexeme.start..lexeme.end];
        let is_mark = lexeme.token == Token::Symbol && matches!(text, b"," | b"(" | b")");
        let clause = CHARGED_BYTES_BY_KEYWORD.iter().find(|(word, _)| text.eq_ignore_ascii_case(word.as_bytes()));
        meter::count_bytes(
            text.len()
                + clause.map_or(
                    if is_mark { CHARGED_BYTES_PER_PUNCTUATION } else { CHARGED_BYTES_PER_WORD },
                    |(_, bytes)| *bytes,
                ),
        );
    }
}
