//! SQLite's text as statements, each a list of tokens in which parentheses nest.
//!
//! The text is read as bytes and as a stream: strings need not be UTF-8, and a dump may be larger than the memory.

use super::unreadable_dump_error;
use crate::client::SqlError;
use std::io::BufRead;

/// Maximum bytes of a statement: more than the largest row takes in hexadecimal digits.
const MAX_STATEMENT_BYTES: u64 = 64 << 20;
/// Maximum tokens of a statement. Tokens take more memory than their text.
const MAX_TOKENS: usize = 4 << 20;
/// Maximum nesting of parentheses, because the functions that walk a tree recurse.
const MAX_DEPTH: usize = 100;
/// Bytes after which a message cuts an expression off.
const MAX_EXCERPT_BYTES: usize = 60;
/// Longer symbols stand before their prefixes.
const SYMBOLS: [&str; 24] = [
    "->>", "->", "||", "<=", ">=", "<>", "<<", ">>", "==", "!=", "<", ">", "=", "+", "-", "*", "/", "%", "&", "|", "~",
    ",", ".", ";",
];

#[derive(Clone, Debug, PartialEq)]
pub enum Token {
    /// A keyword, or a name without quotes.
    Word(String),
    /// A name in double quotes, backticks or brackets.
    Quoted(String),
    Text(Vec<u8>),
    Blob(Vec<u8>),
    Number(String),
    Symbol(&'static str),
    /// The tokens between two parentheses.
    Group(Vec<Token>),
}

impl Token {
    /// Whether it is this keyword or symbol.
    pub fn is(&self, text: &str) -> bool {
        match self {
            Token::Word(word) => word.eq_ignore_ascii_case(text),
            Token::Symbol(symbol) => *symbol == text,
            _ => false,
        }
    }

    pub fn is_any(&self, texts: &[&str]) -> bool {
        texts.iter().any(|text| self.is(text))
    }

    /// The name that it spells, folded as in PostgreSQL: to lower case unless it is quoted.
    pub fn name(&self) -> Option<String> {
        match self {
            Token::Word(word) => Some(word.to_ascii_lowercase()),
            Token::Quoted(name) => Some(name.clone()),
            Token::Text(name) => Some(String::from_utf8_lossy(name).into_owned()),
            _ => None,
        }
    }
}

/// The parts between commas.
pub fn split_at_commas(tokens: &[Token]) -> impl Iterator<Item = &[Token]> {
    tokens.split(|token| token.is(",")).filter(|_| !tokens.is_empty())
}

/// The beginning of an expression, for a message.
pub fn excerpt(tokens: &[Token]) -> String {
    let mut text = String::new();
    for (at, token) in tokens.iter().enumerate() {
        if text.len() > MAX_EXCERPT_BYTES {
            return text + " ...";
        }
        let is_call = at > 0 && matches!((&tokens[at - 1], token), (Token::Word(_), Token::Group(_)));
        if at > 0 && !is_call && !token.is(",") {
            text.push(' ');
        }
        text += &match token {
            Token::Word(word) | Token::Number(word) => word.clone(),
            Token::Quoted(name) => format!("\"{name}\""),
            Token::Text(bytes) => format!("'{}'", String::from_utf8_lossy(bytes)),
            Token::Blob(_) => "x'...'".to_owned(),
            Token::Symbol(symbol) => (*symbol).to_owned(),
            Token::Group(inner) => format!("({})", excerpt(inner)),
        };
    }
    text
}

/// The tokens of a statement that have not been read yet.
pub struct SqliteTokenCursor<'t>(pub &'t [Token]);

impl<'t> SqliteTokenCursor<'t> {
    pub fn take(&mut self) -> Option<&'t Token> {
        self.0.split_off_first()
    }

    /// Consumes these keywords, if all of them come next.
    pub fn eat(&mut self, words: &str) -> bool {
        let mut rest = self.0;
        let is_next = words.split(' ').all(|word| rest.split_off_first().is_some_and(|token| token.is(word)));
        if is_next {
            self.0 = rest;
        }
        is_next
    }

    /// Consumes the first of these phrases that comes next.
    pub fn eat_any(&mut self, phrases: &[&'static str]) -> Option<&'static str> {
        phrases.iter().copied().find(|phrase| self.eat(phrase))
    }

    pub fn take_parenthesized(&mut self) -> Option<&'t [Token]> {
        let [Token::Group(inner), rest @ ..] = self.0 else { return None };
        self.0 = rest;
        Some(inner)
    }

    /// A name, without the schema before it.
    pub fn name(&mut self) -> Option<String> {
        let first = self.take()?.name()?;
        if self.eat(".") { self.take()?.name() } else { Some(first) }
    }
}

/// A place in the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    pub offset: u64,
    pub line: u64,
}

pub struct Statement {
    pub start: Position,
    pub tokens: Vec<Token>,
}

pub struct Lexer<R> {
    input: R,
    at: Position,
    /// The beginning of the statement that is being read.
    start: Position,
}

impl<R: BufRead> Lexer<R> {
    /// Reads `input`, which stands at `at`.
    pub fn new(input: R, at: Position) -> Lexer<R> {
        Lexer { input, at, start: at }
    }

    /// Bytes of the text before the next statement.
    pub fn offset(&self) -> u64 {
        self.at.offset
    }

    pub fn next_statement(&mut self) -> Result<Option<Statement>, SqlError> {
        let (mut tokens, mut outer, mut count) = (Vec::new(), Vec::new(), 0);
        loop {
            self.take_while(|byte| byte.is_ascii_whitespace())?;
            if tokens.is_empty() && outer.is_empty() {
                self.start = self.at;
            }
            count += 1;
            match self.take()? {
                None if tokens.is_empty() && outer.is_empty() => return Ok(None),
                None => return Err(self.error("the text ends inside this statement")),
                Some(_) if count > MAX_TOKENS => return Err(self.error("the statement has too many values")),
                Some(b'(') if outer.len() == MAX_DEPTH => return Err(self.error("parentheses nest too deeply")),
                Some(b'(') => outer.push(std::mem::take(&mut tokens)),
                Some(b')') => {
                    let before = outer.pop().ok_or_else(|| self.error("a parenthesis closes nothing"))?;
                    let inner = std::mem::replace(&mut tokens, before);
                    tokens.push(Token::Group(inner));
                }
                Some(b';') if !outer.is_empty() => return Err(self.error("a parenthesis is not closed")),
                Some(b';') if tokens.is_empty() => {}
                Some(b';') if !is_inside_trigger_body(&tokens) => {
                    return Ok(Some(Statement { start: self.start, tokens }));
                }
                Some(first) => tokens.extend(self.scan_token(first)?),
            }
        }
    }

    /// The token that begins with `first`; none for a comment.
    fn scan_token(&mut self, first: u8) -> Result<Option<Token>, SqlError> {
        let name = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        Ok(Some(match (first, self.peek()?) {
            (b'-', Some(b'-')) => return self.take_while(|byte| byte != b'\n').map(|_| None),
            (b'/', Some(b'*')) => return self.skip_comment().map(|()| None),
            (b'\'', _) => Token::Text(self.scan_quoted(first)?),
            (b'"' | b'`', _) => Token::Quoted(name(self.scan_quoted(first)?)),
            (b'[', _) => Token::Quoted(name(self.scan_quoted(b']')?)),
            (b'x' | b'X', Some(b'\'')) => self.scan_blob()?,
            (b'0'..=b'9', _) | (b'.', Some(b'0'..=b'9')) => self.scan_number(first)?,
            _ if is_letter(first) => {
                let rest = self.take_while(|byte| is_letter(byte) || byte.is_ascii_digit() || byte == b'$')?;
                let word = name([&[first], &rest[..]].concat());
                Token::Word(word.strip_prefix('\u{feff}').map_or_else(|| word.clone(), str::to_owned))
            }
            _ => self.scan_symbol(first)?,
        })
        .filter(|token| !token.is("")))
    }

    fn skip_comment(&mut self) -> Result<(), SqlError> {
        self.take()?;
        let mut last = 0;
        loop {
            match self.take()? {
                Some(b'/') if last == b'*' => return Ok(()),
                Some(byte) => last = byte,
                None => return Err(self.error("the text ends inside a comment")),
            }
        }
    }

    /// The bytes up to `quote`, which stands for itself where it is doubled.
    fn scan_quoted(&mut self, quote: u8) -> Result<Vec<u8>, SqlError> {
        let mut bytes = self.take_while(|byte| byte != quote)?;
        loop {
            self.take()?.ok_or_else(|| self.error("the text ends inside quotes"))?;
            if quote == b']' || self.peek()? != Some(quote) {
                return Ok(bytes);
            }
            bytes.extend(self.take()?);
            bytes.extend(self.take_while(|byte| byte != quote)?);
        }
    }

    fn scan_blob(&mut self) -> Result<Token, SqlError> {
        self.take()?;
        let digit = |byte: &u8| char::from(*byte).to_digit(16);
        let byte = |pair: &[u8]| u8::try_from(digit(pair.first()?)? * 16 + digit(pair.get(1)?)?).ok();
        let bytes: Option<Vec<u8>> = self.scan_quoted(b'\'')?.chunks(2).map(byte).collect();
        bytes.map(Token::Blob).ok_or_else(|| self.error("a blob is not in hexadecimal digits"))
    }

    fn scan_number(&mut self, first: u8) -> Result<Token, SqlError> {
        let mut last = first;
        let rest = self.take_while(|byte| {
            let is_sign = matches!((last, byte), (b'e' | b'E', b'+' | b'-'));
            last = byte;
            is_sign || byte.is_ascii_alphanumeric() || byte == b'.'
        })?;
        Ok(Token::Number(std::iter::once(first).chain(rest).map(char::from).collect()))
    }

    fn scan_symbol(&mut self, first: u8) -> Result<Token, SqlError> {
        let mut text = vec![first];
        while let Some(next) = self.peek()?
            && SYMBOLS.iter().any(|symbol| symbol.as_bytes().strip_prefix(&text[..]) == Some(&[next]))
        {
            text.extend(self.take()?);
        }
        let symbol = SYMBOLS.into_iter().find(|symbol| symbol.as_bytes() == text);
        let unknown = || self.error(&format!("\"{}\" is not part of SQLite's SQL", text.escape_ascii()));
        symbol.map(Token::Symbol).ok_or_else(unknown)
    }

    fn peek(&mut self) -> Result<Option<u8>, SqlError> {
        Ok(self
            .input
            .fill_buf()
            .map_err(|error| SqlError::io_action_error("read", "the dump", &error))?
            .first()
            .copied())
    }

    fn take(&mut self) -> Result<Option<u8>, SqlError> {
        let byte = self.peek()?;
        if let Some(byte) = byte {
            self.advance(1, usize::from(byte == b'\n'))?;
        }
        Ok(byte)
    }

    fn take_while(&mut self, mut belongs: impl FnMut(u8) -> bool) -> Result<Vec<u8>, SqlError> {
        let mut taken = Vec::new();
        loop {
            let buffer =
                self.input.fill_buf().map_err(|error| SqlError::io_action_error("read", "the dump", &error))?;
            let length = buffer.iter().position(|byte| !belongs(*byte)).unwrap_or(buffer.len());
            let is_last = length < buffer.len() || buffer.is_empty();
            let lines = buffer[..length].iter().filter(|byte| **byte == b'\n').count();
            taken.extend_from_slice(&buffer[..length]);
            self.advance(length, lines)?;
            if is_last {
                return Ok(taken);
            }
        }
    }

    fn advance(&mut self, bytes: usize, lines: usize) -> Result<(), SqlError> {
        self.input.consume(bytes);
        self.at = Position { offset: self.at.offset + bytes as u64, line: self.at.line + lines as u64 };
        if self.at.offset - self.start.offset > MAX_STATEMENT_BYTES {
            return Err(self.error("the statement is longer than 64 MiB"));
        }
        Ok(())
    }

    fn error(&self, why: &str) -> SqlError {
        unreadable_dump_error(self.start.line, why)
    }
}

fn is_letter(byte: u8) -> bool {
    byte.is_ascii_alphabetic() || byte == b'_' || byte >= 0x80
}

/// Whether a semicolon after these tokens belongs to the body of a trigger.
fn is_inside_trigger_body(tokens: &[Token]) -> bool {
    SqliteTokenCursor(tokens).eat("create trigger")
        && !matches!(tokens, [.., semicolon, end] if semicolon.is(";") && end.is("end"))
}

/// The tokens of one statement.
#[cfg(test)]
pub fn tokenize(sql: &str) -> Vec<Token> {
    let text = format!("{sql}\n;");
    Lexer::new(text.as_bytes(), Position { offset: 0, line: 1 }).next_statement().unwrap().unwrap().tokens
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &[u8]) -> Result<Vec<u64>, String> {
        let mut lexer = Lexer::new(std::io::BufReader::with_capacity(3, text), Position { offset: 0, line: 1 });
        std::iter::from_fn(|| lexer.next_statement().transpose())
            .map(|statement| statement.map(|statement| statement.start.line).map_err(|error| error.message))
            .collect()
    }

    #[test]
    fn semicolons_in_quotes_comments_and_triggers_end_nothing() {
        let text = b"\xef\xbb\xbf-- ;\na ';\n''' [;] `;` \";\" /* ; **/;\nCREATE TRIGGER t BEGIN x CASE END; END;;\nb;";
        assert_eq!(lines(text), Ok(vec![2, 4, 5]));
    }

    #[test]
    fn a_text_that_is_cut_or_endless_is_refused() {
        for text in ["a;\nb", "a;\nb 'c;", "a;\nb (;", "a;\nb);", "a;\nb x'f';", "a;\nb \0;", "a;\n/* b;"] {
            assert!(lines(text.as_bytes()).unwrap_err().starts_with("line 2 of the dump"), "{text}");
        }
        assert!(lines(&[b'('; 1000]).unwrap_err().ends_with("nest too deeply"));
    }
}
