//! The arguments of meta-commands.

use crate::client::SqlError;
use crate::repl::lex::{TokenKind, tokenize};
use crate::repl::variables::Variables;
use std::path::PathBuf;

/// Cuts at white space and puts variables in. Single quotes group and are removed; double quotes group and stay, as
/// they are part of a name.
pub(super) fn split_arguments(text: &str, variables: &Variables) -> Vec<String> {
    let (mut words, mut rest) = (Vec::new(), text.trim_start());
    while !rest.is_empty() {
        let word;
        (word, rest) = first_word(rest, variables);
        words.push(word);
    }
    words
}

/// The word at the start of `rest`, and what follows it. A quote that is not closed is an ordinary character.
fn first_word<'a>(mut rest: &'a str, variables: &Variables) -> (String, &'a str) {
    let mut word = String::new();
    while let Some(first) = rest.chars().next().filter(|first| !first.is_whitespace()) {
        let (text, length) = match (first, tokenize(rest).next()) {
            ('\'', Some(piece)) if piece.token == TokenKind::Text => {
                (rest[1..piece.end - 1].replace("''", "'"), piece.end)
            }
            ('"', Some(piece)) if piece.token == TokenKind::Quoted => (piece.text(rest).to_owned(), piece.end),
            _ => variables.expand_reference(rest).unwrap_or_else(|| (first.to_string(), first.len_utf8())),
        };
        word.push_str(&text);
        rest = &rest[length..];
    }
    (word, rest.trim_start())
}

/// A word as the name of a file; `~/` is the home directory.
pub(in crate::repl) fn path(word: &str) -> PathBuf {
    let word = unquoted(word);
    word.strip_prefix("~/").and_then(|below| Some(std::env::home_dir()?.join(below))).unwrap_or_else(|| word.into())
}

/// A word without the double quotes around it.
pub(super) fn unquoted(word: &str) -> &str {
    word.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(word)
}

/// A word that is to stand in a statement as a table: `name` or `schema.name`, quoted or not.
pub(super) fn table_name(word: &str) -> Result<String, SqlError> {
    let is_name = |token| matches!(token, TokenKind::Word | TokenKind::Quoted);
    match tokenize(word).collect::<Vec<_>>()[..] {
        [name] if is_name(name.token) => Ok(word.to_owned()),
        [schema, dot, name] if is_name(schema.token) && dot.is(word, &["."]) && is_name(name.token) => {
            Ok(word.to_owned())
        }
        _ => {
            Err(SqlError::usage_error(format!("{word} is not the name of a table"))
                .with_hint("Put it in double quotes."))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_group_and_variables_are_put_in() {
        let variables = Variables([("dir".to_owned(), "a b".to_owned())].into());
        let cut = split_arguments(" 'a b.sql'  :dir/x 'it''s :dir' s.\"T 1\" '' :none it's", &variables);
        assert_eq!(cut, ["a b.sql", "a b/x", "it's :dir", "s.\"T 1\"", "", ":none", "it's"]);
    }
}
