//! Variables of the shell, and how they are put into statements.
//!
//! ```text
//!   \set name O'Hara      :name  O'Hara      :'name'  'O''Hara'      :"name"  "O'Hara"      :{?name}  TRUE
//! ```
//! Strings, comments, `::` and names that are not set stay as they are.
//!
//! Invariant: a value is substituted once, after the input was split; it never becomes a meta-command.

use super::lex::{TokenKind, literal, tokenize};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(super) struct Variables(pub(super) BTreeMap<String, String>);

impl Variables {
    /// The statement with the values of its variables.
    pub(super) fn interpolate(&self, sql: &str) -> String {
        if self.0.is_empty() && !sql.contains(":{?") {
            return sql.to_owned();
        }
        let (mut out, mut rest) = (String::with_capacity(sql.len()), sql);
        while let Some(piece) = tokenize(rest).next() {
            let (text, length) =
                self.expand_reference(rest).unwrap_or_else(|| (piece.text(rest).to_owned(), piece.end));
            out.push_str(&text);
            rest = &rest[length..];
        }
        out
    }

    /// The substitution for the reference (or the `::`) at the start of `text`, and the number of bytes that it
    /// replaces.
    pub(super) fn expand_reference(&self, text: &str) -> Option<(String, usize)> {
        let rest = text.strip_prefix(':')?;
        if let Some(tested) = rest.strip_prefix("{?") {
            let name = &tested[..tested.find(|c: char| !c.is_alphanumeric() && c != '_')?];
            let answer = if self.0.contains_key(name) { "TRUE" } else { "FALSE" };
            let is_closed = !name.is_empty() && tested[name.len()..].starts_with('}');
            return is_closed.then(|| (answer.to_owned(), ":{?}".len() + name.len()));
        }
        let mut piece = tokenize(rest).next()?;
        // A string on the next line continues the value, not the name.
        if let Some((first_line, _)) = piece.text(rest).split_once(['\n', '\r']) {
            piece = tokenize(first_line).next()?;
        }
        let name = piece.text(rest);
        let value = match piece.token {
            TokenKind::Word => self.0.get(name)?.clone(),
            TokenKind::Text => literal(self.0.get(name.trim_matches('\''))?),
            TokenKind::Quoted => format!("\"{}\"", self.0.get(name.trim_matches('"'))?.replace('"', "\"\"")),
            _ if name == ":" => "::".to_owned(),
            _ => return None,
        };
        Some((value, 1 + piece.end))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_go_where_psql_puts_them() {
        let variables = Variables([("a".to_owned(), "x'\":a".to_owned())].into());
        assert_eq!(variables.interpolate(":a::a, :'a', :\"a\""), "x'\":a::a, 'x''\":a', \"x'\"\":a\"");
        assert_eq!(variables.interpolate(":'a' -- and\n'b'"), "'x''\":a' -- and\n'b'");
        assert_eq!(variables.interpolate(":{?a} :{?b} :{?} :{?a ':{?a}'"), "TRUE FALSE :{?} :{?a ':{?a}'");
        let untouched = "':a', \":a\", $$:a$$, :b, :ab, t[1:2], :'b' /* :a */ :";
        assert_eq!(variables.interpolate(untouched), untouched);
    }
}
