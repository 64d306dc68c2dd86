//! Another spelling of a statement with the same meaning: other spaces, comments, case and quotes.
//!
//! Each choice depends only on the neighbouring tokens, so a statement keeps its spelling while it is shrunk.

use std::hash::{DefaultHasher, Hash, Hasher};

const OPERATOR: &str = "+-*/<>=~!@#%^&|?";
const SPACES: [&str; 6] = ["  ", "\n", "\t", " /* a /* ' */ b */ ", " -- it's\r", "/**/"];

/// The statement, spelled differently.
pub fn respelled(sql: &str) -> String {
    let tokens = tokens(sql);
    let mut out = String::new();
    for (at, (has_space, token)) in tokens.iter().enumerate() {
        let neighbour = |at: usize| tokens.get(at).map_or("", |(_, token)| *token);
        let (before, after) = (neighbour(at.wrapping_sub(1)), neighbour(at + 1));
        let mut hasher = DefaultHasher::new();
        (neighbour(at.wrapping_sub(2)), before, token, after).hash(&mut hasher);
        let [space, form, ..] = hasher.finish().to_le_bytes().map(usize::from);
        out.push_str(match space % 16 {
            _ if at == 0 => "",
            0..6 if may_touch(before, token) => "",
            6..8 => SPACES[space / 16 % SPACES.len()],
            _ if *has_space => " ",
            _ => "",
        });
        let is_name = before == "." || after == ".";
        out.push_str(&match token.chars().next() {
            Some('\'') => string(token, form),
            Some(first) if first.is_alphabetic() => word(token, is_name, form),
            _ => (*token).to_owned(),
        });
    }
    out
}

/// The tokens of a generated statement, each with whether a space stands before it.
fn tokens(sql: &str) -> Vec<(bool, &str)> {
    let (mut tokens, mut rest) = (Vec::new(), sql);
    while let Some(first) = rest.trim_start().chars().next() {
        let has_space = rest.starts_with(char::is_whitespace);
        rest = rest.trim_start();
        let mut is_open = false;
        let mut goes_on = |c: char| match first {
            '\'' | '"' if c == first => {
                is_open = !is_open;
                true
            }
            '\'' | '"' => is_open,
            '0'..='9' => c.is_ascii_alphanumeric() || c == '.',
            ':' => c == ':',
            _ if OPERATOR.contains(first) => OPERATOR.contains(c),
            _ => is_in_word(first) && is_in_word(c),
        };
        let token;
        (token, rest) = rest.split_at(rest.find(|c| !goes_on(c)).unwrap_or(rest.len()).max(first.len_utf8()));
        tokens.push((has_space, token));
    }
    tokens
}

fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_' || c == '$'
}

/// Whether two tokens stay two without a space between them.
fn may_touch(left: &str, right: &str) -> bool {
    let is_operator = |token: &str| token.starts_with(|c| OPERATOR.contains(c));
    let is_mark = |token: &str| token.starts_with(|c| "()[],".contains(c));
    match (is_operator(left), is_operator(right)) {
        (true, true) => right == "-" && ["<", ">", "=", "<=", ">=", "<>", "+", "*", "/"].contains(&left),
        (false, false) => is_mark(left) || is_mark(right),
        _ => true,
    }
}

fn word(word: &str, is_name: bool, form: usize) -> String {
    match form % 8 {
        0 => word.to_ascii_uppercase(),
        1 => word.to_ascii_lowercase(),
        2 if is_name => format!("\"{}\"", word.to_ascii_lowercase()),
        _ => word.to_owned(),
    }
}

/// Respells a string literal, but rarely, because a statement with such a literal keeps all its constants in its plan.
fn string(literal: &str, form: usize) -> String {
    match form % 64 {
        0 => format!(" E{}", literal.replace('\\', r"\\")),
        1 => format!(" $q${}$q$ ", literal[1..literal.len() - 1].replace("''", "'")),
        2 => format!("''\n{literal}"),
        _ => literal.to_owned(),
    }
}
