//! Names of more than 63 bytes, which PostgreSQL cuts.
//!
//! They are cut in the text, before it is parsed, and only in texts of clients and in the bodies of routines. The parser cuts
//! nothing, because the SQL that earlier releases stored may hold longer names.

use super::lexer::{Lexer, RareToken, Token, begins_word};
use super::tokens::tokenize;
use quorate_types::identifier::{MAX_NAME_BYTES, truncate_name};
use sqlparser::tokenizer::{Token as Decoded, Word};
use std::borrow::Cow;

/// The text with each long name cut, unless `is_kept` holds for it, and the names that were cut. Blanks take the place of the lost
/// bytes, so that positions stay.
pub fn truncate_long_names(sql: &str, is_kept: impl Fn(&str) -> bool) -> (Cow<'_, str>, Vec<String>) {
    let (mut text, mut names) = (Cow::Borrowed(sql), Vec::new());
    // A long word covers a whole block of half its length. This spares most long texts a pass of the lexer.
    let is_word = |block: &[u8]| block.iter().all(|byte| begins_word(*byte) || byte.is_ascii_digit() || *byte == b'$');
    if !sql.as_bytes().chunks_exact(MAX_NAME_BYTES.div_ceil(2)).any(is_word) && !sql.contains('"') {
        return (text, names);
    }
    for lexeme in Lexer::new(sql).filter(|lexeme| lexeme.end - lexeme.start > MAX_NAME_BYTES) {
        let is_name = matches!(lexeme.token, Token::Word | Token::Quoted | Token::Other(RareToken::UnicodeName));
        let decoded = is_name.then(|| tokenize(&sql[lexeme.start..lexeme.end]).ok()?.pop()).flatten();
        let Some(Decoded::Word(Word { value, quote_style, .. })) = decoded.map(|it| it.token) else { continue };
        let name = if quote_style.is_some() { value } else { value.to_lowercase() };
        if name.len() <= MAX_NAME_BYTES || is_kept(&name) {
            continue;
        }
        let mut short = match quote_style {
            Some(_) => format!("\"{}\"", truncate_name(&name).replace('"', "\"\"")),
            None => truncate_name(&name).to_owned(),
        };
        let Some(lost) = (lexeme.end - lexeme.start).checked_sub(short.len()) else { continue };
        short.extend(std::iter::repeat_n(' ', lost));
        text.to_mut().replace_range(lexeme.start..lexeme.end, &short);
        names.push(name);
    }
    (text, names)
}
