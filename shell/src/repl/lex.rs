//! SQL text as coloured pieces: enough to find where a statement ends, which words it has, and what is left open.
//!
//! The server's lexer decides where tokens end. This adds backslash commands, and pieces for space and comments: the pieces
//! cover the text without gaps, so that the highlighter can paint them one after the other.
//!
//! Invariant: any text gives pieces, in order, and each boundary is a character boundary.

use quorate::sql::parser::{Lexeme, LexemeKind, Lexer, RareToken};

/// The kind of a piece.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenKind {
    /// Space and newlines.
    Space,
    /// One or more comments in a row: `-- ...` or `/* ... */`.
    Comment,
    /// A keyword or a name.
    Word,
    /// A name in double quotes.
    Quoted,
    /// `'text'`, `E'text'`, `$$text$$`.
    Text,
    /// A number.
    Number,
    /// `\g`, `\gx`, `\G`: a backslash and letters; also `\!` and `\?`.
    Backslash,
    Semicolon,
    /// One character of anything else.
    Symbol,
    /// A string, a quoted name or a comment that does not end.
    Open,
}

/// A piece of the text: bytes `[start, end)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token {
    /// The kind of the piece.
    pub token: TokenKind,
    /// Its first byte.
    pub start: usize,
    /// The byte after it.
    pub end: usize,
}

impl Token {
    /// Whether it is one of these keywords or symbols.
    pub fn is(&self, sql: &str, words: &[&str]) -> bool {
        words.iter().any(|word| self.text(sql).eq_ignore_ascii_case(word))
    }

    /// Its text.
    pub fn text<'a>(&self, sql: &'a str) -> &'a str {
        sql.get(self.start..self.end).unwrap_or_default()
    }
}

/// Cuts a text into pieces.
pub fn tokenize(sql: &str) -> impl Iterator<Item = Token> + '_ {
    let mut at = 0;
    std::iter::from_fn(move || {
        let rest = sql.get(at..).filter(|rest| !rest.is_empty())?;
        let (token, length) = first(rest);
        let piece = Token { token, start: at, end: at + length };
        at = piece.end;
        Some(piece)
    })
}

/// The pieces outside of parentheses, without space and comments. Of a parenthesized part only the `(` is returned.
pub fn top_level_tokens(sql: &str) -> impl Iterator<Item = Token> + '_ {
    let mut depth = 0_usize;
    tokenize(sql).filter(move |piece| {
        let is_outside = depth == 0;
        match piece.text(sql) {
            "(" => depth += 1,
            ")" => depth = depth.saturating_sub(1),
            _ => {}
        }
        is_outside && !matches!(piece.token, TokenKind::Space | TokenKind::Comment)
    })
}

/// A text as an SQL string.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// The kind and length of the first piece of a text that is not empty.
fn first(rest: &str) -> (TokenKind, usize) {
    let bytes = rest.as_bytes();
    let run = |from: usize, is_inside: fn(&u8) -> bool| bytes[from..].iter().take_while(|byte| is_inside(byte)).count();
    match bytes {
        [b' ' | b'\t'..=b'\r', ..] => return (TokenKind::Space, run(0, |byte| matches!(byte, b' ' | b'\t'..=b'\r'))),
        [b'\\', b'!' | b'?', ..] => return (TokenKind::Backslash, 2),
        [b'\\', letter, ..] if letter.is_ascii_alphabetic() => {
            return (TokenKind::Backslash, 1 + run(1, u8::is_ascii_alphabetic));
        }
        _ => {}
    }
    let Lexeme { token, end, .. } = match Lexer::new(rest).next() {
        Some(lexeme) if lexeme.start == 0 => lexeme,
        // The lexer has skipped comments.
        next => return (TokenKind::Comment, rest[..next.map_or(rest.len(), |next| next.start)].trim_ascii_end().len()),
    };
    match token {
        LexemeKind::Word => (TokenKind::Word, end),
        // Only `E` changes where a string ends. Other prefixes are words, since `:x'...'` refers to the variable `x`.
        _ if matches!(bytes[0].to_ascii_lowercase(), b'b' | b'n' | b'u' | b'x') => (TokenKind::Word, 1),
        LexemeKind::Quoted | LexemeKind::Other(RareToken::UnicodeName) => (TokenKind::Quoted, end),
        LexemeKind::Text | LexemeKind::Other(RareToken::String | RareToken::Dollars) => (TokenKind::Text, end),
        LexemeKind::Integer | LexemeKind::Decimal | LexemeKind::Placeholder | LexemeKind::Other(RareToken::Glued) => {
            (TokenKind::Number, end)
        }
        LexemeKind::Other(RareToken::Unterminated(_)) => (TokenKind::Open, end),
        LexemeKind::Symbol if bytes[0] == b';' => (TokenKind::Semicolon, 1),
        LexemeKind::Symbol | LexemeKind::Other(RareToken::NamedPlaceholder) => (TokenKind::Symbol, 1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(sql: &str) -> Vec<(TokenKind, &str)> {
        tokenize(sql)
            .filter(|piece| piece.token != TokenKind::Space)
            .map(|piece| (piece.token, piece.text(sql)))
            .collect()
    }

    #[test]
    fn strings_and_comments_hide_what_they_hold() {
        use TokenKind::*;
        assert_eq!(
            shown("a 'b;''c' \"d;\" E'\\';' $$;$$ $x$ $$ ; $x$ /* ; /* */ ; */ -- ;\n;"),
            vec![
                (Word, "a"),
                (Text, "'b;''c'"),
                (Quoted, "\"d;\""),
                (Text, "E'\\';'"),
                (Text, "$$;$$"),
                (Text, "$x$ $$ ; $x$"),
                (Comment, "/* ; /* */ ; */ -- ;"),
                (Semicolon, ";"),
            ]
        );
    }

    #[test]
    fn what_does_not_end_is_open() {
        for open in ["'a", "\"a", "/* a", "$$ a", "E'a\\'"] {
            assert_eq!(shown(open), vec![(TokenKind::Open, open)]);
        }
        assert_eq!(shown("$1"), vec![(TokenKind::Number, "$1")]);
        assert_eq!(shown("$"), vec![(TokenKind::Symbol, "$")]);
    }

    #[test]
    fn boundaries_are_characters() {
        let sql = "sélect 'é' © \u{1F600}; \\g";
        let mut at = 0;
        for piece in tokenize(sql) {
            assert_eq!(piece.start, at);
            assert!(sql.is_char_boundary(piece.end));
            at = piece.end;
        }
        assert_eq!(at, sql.len());
    }
}
