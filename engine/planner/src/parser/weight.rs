//! The memory of a text's tokens and syntax trees, which is charged before they are made.

use super::lexer::{Lexer, Token};
use quorate_types::meter;

/// The share of one name, constant or operator.
const WORD_BYTES: usize = 256;
/// The share of a comma or parenthesis.
const MARK_BYTES: usize = 16;
/// Shorter texts are judged by their length.
const SHORT: usize = 16 << 10;

pub(super) fn charge(sql: &str) {
    if sql.len() <= SHORT {
        return meter::keep(sql.len() * WORD_BYTES / 8);
    }
    let mut lexer = Lexer::new(sql);
    while let Some(lexeme) = lexer.next() {
        let text = &sql.as_bytes()[lexeme.start..lexeme.end];
        let is_mark = lexeme.token == Token::Symbol && matches!(text, b"," | b"(" | b")");
        meter::keep(text.len() + if is_mark { MARK_BYTES } else { WORD_BYTES });
    }
}
