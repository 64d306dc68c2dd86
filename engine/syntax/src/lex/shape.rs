//! The shape of a statement: its text without values, by which statistics group statements.
//!
//! ```text
//!  SELECT bal  FROM acc /* mine */ WHERE id = 42 LIMIT 1  ─►  select bal from acc where id = $1 limit 1
//! ```
//! Unlike a fingerprint, every text has one, and it need not be valid SQL.
//!
//! Invariant: a shape holds no string, and no number but a limit or the ordinal of a column.

use super::lexer::{Lexer, RareToken, Token};
use std::fmt::Write as _;

/// Only this many bytes of a text count for its shape, so that a bulk INSERT stays cheap.
const MAX_SHAPE_INPUT_BYTES: usize = 16 << 10;

/// The shape of one statement.
pub fn statement_shape(sql: &str) -> String {
    let sql = &sql[..sql.floor_char_boundary(MAX_SHAPE_INPUT_BYTES)];
    let lexemes = || {
        let mut lexer = Lexer::new(sql);
        std::iter::from_fn(move || lexer.next())
    };
    let given = sql.contains('$').then(lexemes).into_iter().flatten();
    let given = given.filter(|lexeme| lexeme.token == Token::Placeholder);
    let mut parameters =
        given.filter_map(|lexeme| sql[lexeme.start + 1..lexeme.end].parse::<u32>().ok()).max().map_or(0, u64::from);
    let (mut shape, mut end, mut keeps_integer) = (String::with_capacity(sql.len()), None, false);
    let mut was_kept = false;
    for lexeme in lexemes() {
        let text = &sql[lexeme.start..lexeme.end];
        if end.replace(lexeme.end).is_some_and(|end| end < lexeme.start) {
            shape.push(' ');
        }
        let is_kept = keeps_integer && lexeme.token == Token::Integer;
        match lexeme.token {
            Token::Word => shape.extend(text.chars().map(|letter| letter.to_ascii_lowercase())),
            Token::Quoted | Token::Placeholder | Token::Symbol => shape.push_str(text),
            Token::Other(RareToken::UnicodeName | RareToken::NamedPlaceholder) => shape.push_str(text),
            _ if is_kept => shape.push_str(text),
            _ => {
                parameters += 1;
                // Writing to a string cannot fail.
                write!(shape, "${parameters}").unwrap_or_default();
            }
        }
        keeps_integer =
            text.eq_ignore_ascii_case("limit") || text.eq_ignore_ascii_case("by") || was_kept && text == ",";
        was_kept = is_kept;
    }
    shape
}
