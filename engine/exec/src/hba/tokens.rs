//! Splits the text of `pg_hba.conf` into lines, fields and tokens, as PostgreSQL does.
//!
//! A backslash at the end of a line continues it, even inside a comment or quotes. Blanks separate fields. A comma
//! directly after a token continues its field, so `a, b` is one list and `a ,b` is two fields.

use std::iter::Peekable;
use std::str::Chars;

/// A word, without its quotes.
pub(super) struct Token {
    pub(super) text: String,
    /// Whether it begins with a quote, which makes a name of a keyword.
    pub(super) is_quoted: bool,
}

/// The lines of a text with their continuations, each with the number of its first line.
pub(super) fn logical_lines(text: &str) -> Vec<(usize, String)> {
    // Editors on Windows begin a file with a byte order mark.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut lines: Vec<(usize, String)> = Vec::new();
    let mut is_continued = false;
    for (index, line) in text.split('\n').enumerate() {
        let line = line.trim_end_matches('\r');
        let before_backslash = line.strip_suffix('\\');
        let content = before_backslash.unwrap_or(line);
        match lines.last_mut() {
            Some((_, last)) if is_continued => last.push_str(content),
            _ => lines.push((index + 1, content.to_owned())),
        }
        is_continued = before_backslash.is_some();
    }
    lines
}

/// The fields of a line, none of them empty. Returns `None` if a quote is not closed.
pub(super) fn split_fields(line: &str) -> Option<Vec<Vec<Token>>> {
    let mut chars = line.chars().peekable();
    let mut fields: Vec<Vec<Token>> = Vec::new();
    let mut is_in_list = false;
    loop {
        while chars.next_if(|next| is_separator(*next)).is_some() {}
        if matches!(chars.peek(), None | Some('#')) {
            return Some(fields);
        }
        let token = read_token(&mut chars)?;
        match fields.last_mut() {
            Some(list) if is_in_list => list.push(token),
            _ => fields.push(vec![token]),
        }
        is_in_list = chars.peek() == Some(&',');
    }
}

/// Reads up to a separator or a comment that is outside of quotes. Inside them, two quotes stand for one.
fn read_token(chars: &mut Peekable<Chars<'_>>) -> Option<Token> {
    let mut token = Token { text: String::new(), is_quoted: chars.peek() == Some(&'"') };
    let mut is_in_quotes = false;
    while let Some(next) = chars.next_if(|next| is_in_quotes || !(is_separator(*next) || *next == '#')) {
        if next != '"' || is_in_quotes && chars.next_if_eq(&'"').is_some() {
            token.text.push(next);
        } else {
            is_in_quotes = !is_in_quotes;
        }
    }
    (!is_in_quotes).then_some(token)
}

fn is_separator(character: char) -> bool {
    matches!(character, ' ' | '\t' | '\r' | ',')
}
