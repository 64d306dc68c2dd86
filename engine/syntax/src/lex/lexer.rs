//! PostgreSQL's lexical rules, in one pass over the bytes of a text. The lexer only finds where tokens end; `tokens` decodes
//! them for the parser. Everything else that scans PostgreSQL text uses it too: fingerprints, bulk rows, outlines, named
//! parameters and the shell.

/// A token with its byte range in the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lexeme {
    pub token: Token,
    pub start: usize,
    pub end: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Token {
    /// A keyword or unquoted name.
    Word,
    /// `"name"`.
    Quoted,
    /// An integer.
    Integer,
    /// A number with a point or exponent.
    Decimal,
    /// `'text'`.
    Text,
    /// `$1`.
    Placeholder,
    /// An operator or a punctuation mark.
    Symbol,
    /// A token that the fast paths leave to the parser.
    Other(RareToken),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RareToken {
    /// A string with a letter in front, such as `E'a'` and `U&'a'`, or one that goes on in another line.
    String,
    /// `$tag$text$tag$`.
    Dollars,
    /// `U&"name"`.
    UnicodeName,
    /// `$name`.
    NamedPlaceholder,
    /// A number or parameter that a word follows without a space.
    Glued,
    /// A string, name or comment that lasts to the end of the text; its description.
    Unterminated(&'static str),
}

/// An operator made only of these characters cannot end in `+` or `-`; one of `NONSTANDARD_OPERATOR_CHARS` lifts that rule.
const STANDARD_OPERATOR_CHARS: &[u8] = b"+-*/<>=";
const NONSTANDARD_OPERATOR_CHARS: &[u8] = b"~!@#%^&|`?";
/// The longest operator, as in PostgreSQL.
const MAX_OPERATOR_BYTES: usize = 63;

/// An iterator over the tokens of a text, without white space and comments. It never fails: a string, name or comment
/// that does not end is the token [`RareToken::Unterminated`].
pub struct Lexer<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl Iterator for Lexer<'_> {
    type Item = Lexeme;

    fn next(&mut self) -> Option<Lexeme> {
        loop {
            self.skip_space();
            let start = self.at;
            let token = match (self.bytes.get(start)?, self.peek_byte(1)) {
                (b'/', b'*') if self.skip_block_comment() => continue,
                (b'/', b'*') => self.unterminated_token("/* comment"),
                _ => self.scan(),
            };
            return Some(Lexeme { token, start, end: self.at });
        }
    }
}

impl<'a> Lexer<'a> {
    pub fn new(sql: &'a str) -> Lexer<'a> {
        Lexer { bytes: sql.as_bytes(), at: 0 }
    }

    fn peek_byte(&self, ahead: usize) -> u8 {
        self.bytes.get(self.at + ahead).copied().unwrap_or(0)
    }

    fn skip_while(&mut self, test: impl Fn(u8) -> bool) {
        self.at += self.bytes[self.at..].iter().take_while(|byte| test(**byte)).count();
    }

    /// Passes over space and `--` comments.
    fn skip_space(&mut self) {
        loop {
            match self.peek_byte(0) {
                b' ' | b'\t'..=b'\r' => self.at += 1,
                b'-' if self.peek_byte(1) == b'-' => self.skip_while(|byte| !is_newline(byte)),
                _ => return,
            }
        }
    }

    /// Skips a block comment, with the comments nested in it. Returns whether it ends.
    fn skip_block_comment(&mut self) -> bool {
        let mut depth = 0usize;
        while self.at < self.bytes.len() {
            match (self.peek_byte(0), self.peek_byte(1)) {
                (b'/', b'*') => (depth, self.at) = (depth + 1, self.at + 2),
                (b'*', b'/') => (depth, self.at) = (depth - 1, self.at + 2),
                _ => self.at += 1,
            }
            if depth == 0 {
                return true;
            }
        }
        false
    }

    fn unterminated_token(&mut self, what: &'static str) -> Token {
        self.at = self.bytes.len();
        Token::Other(RareToken::Unterminated(what))
    }

    fn scan(&mut self) -> Token {
        match (self.peek_byte(0).to_ascii_lowercase(), self.peek_byte(1), self.peek_byte(2)) {
            (b'\'', ..) | (b'e' | b'b' | b'x' | b'n', b'\'', _) | (b'u', b'&', b'\'') => self.scan_string(|_| ()),
            (b'"', ..) => self.name(Token::Quoted),
            (b',' | b'(' | b')', ..) => {
                self.at += 1;
                Token::Symbol
            }
            (b'u', b'&', b'"') => {
                self.at += 2;
                self.name(Token::Other(RareToken::UnicodeName))
            }
            (b'0'..=b'9', ..) | (b'.', b'0'..=b'9', _) => self.scan_number(),
            (b'$', b'0'..=b'9', _) => {
                self.at += 1;
                self.skip_digits();
                self.check_trailing_junk(Token::Placeholder)
            }
            (b'$', ..) => self.scan_dollar_token(),
            (b':', b':' | b'=', _) => {
                self.at += 2;
                Token::Symbol
            }
            (first, ..) if begins_word(first) => {
                self.skip_while(|byte| begins_word(byte) || byte.is_ascii_digit() || byte == b'$');
                Token::Word
            }
            _ => {
                self.at += operator_length(&self.bytes[self.at..]).max(1);
                Token::Symbol
            }
        }
    }

    /// Skips one quoted run. Returns whether the closing quote was found.
    fn skip_quoted(&mut self, quote: u8, has_escapes: bool) -> bool {
        self.at += 1;
        loop {
            self.skip_while(|byte| byte != quote && !(has_escapes && byte == b'\\'));
            if self.peek_byte(0) == quote && self.peek_byte(1) != quote {
                self.at += 1;
                return true;
            }
            if self.at + 2 > self.bytes.len() {
                return false;
            }
            self.at += 2;
        }
    }

    fn name(&mut self, token: Token) -> Token {
        if self.skip_quoted(b'"', false) { token } else { self.unterminated_token("quoted identifier") }
    }

    /// Scans a string with any prefix, and calls `piece` with the inside of each pair of quotes. Two quoted runs form
    /// one string if a line break separates them.
    pub(crate) fn scan_string(&mut self, mut piece: impl FnMut(&'a [u8])) -> Token {
        let has_escapes = self.peek_byte(0).eq_ignore_ascii_case(&b'e');
        let mut token = if self.peek_byte(0) == b'\'' { Token::Text } else { Token::Other(RareToken::String) };
        self.skip_while(|byte| byte != b'\'');
        loop {
            let start = self.at;
            if !self.skip_quoted(b'\'', has_escapes) {
                return self.unterminated_token("quoted string");
            }
            let end = self.at;
            piece(&self.bytes[start + 1..end - 1]);
            self.skip_space();
            if self.peek_byte(0) != b'\'' || !self.bytes[end..self.at].iter().copied().any(is_newline) {
                self.at = end;
                return token;
            }
            token = Token::Other(RareToken::String);
        }
    }

    fn scan_dollar_token(&mut self) -> Token {
        let start = self.at;
        self.at += 1;
        self.skip_while(|byte| begins_word(byte) || byte.is_ascii_digit());
        if self.peek_byte(0) != b'$' {
            return Token::Other(RareToken::NamedPlaceholder);
        }
        self.at += 1;
        let tag = &self.bytes[start..self.at];
        match self.bytes[self.at..].windows(tag.len()).position(|window| window[0] == b'$' && window == tag) {
            Some(length) => self.at += length + tag.len(),
            None => return self.unterminated_token("dollar-quoted string"),
        }
        Token::Other(RareToken::Dollars)
    }

    fn skip_digits(&mut self) {
        self.skip_while(|byte| byte.is_ascii_digit());
    }

    fn scan_number(&mut self) -> Token {
        let mut token = Token::Integer;
        self.skip_digits();
        if self.peek_byte(0) == b'.' && self.peek_byte(1) != b'.' {
            token = Token::Decimal;
            self.at += 1;
            self.skip_digits();
        }
        if matches!(self.peek_byte(0), b'e' | b'E') {
            let sign = usize::from(matches!(self.peek_byte(1), b'+' | b'-'));
            if self.peek_byte(1 + sign).is_ascii_digit() {
                token = Token::Decimal;
                self.at += 1 + sign;
                self.skip_digits();
            }
        }
        self.check_trailing_junk(token)
    }

    fn check_trailing_junk(&self, token: Token) -> Token {
        if begins_word(self.peek_byte(0)) { Token::Other(RareToken::Glued) } else { token }
    }
}

pub(super) fn begins_word(byte: u8) -> bool {
    byte.is_ascii_alphabetic() || byte == b'_' || !byte.is_ascii()
}

fn is_newline(byte: u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}

/// Whether a symbol is an operator rather than punctuation.
pub(crate) fn is_operator(symbol: &str) -> bool {
    operator_length(symbol.as_bytes()) > 0
}

/// The length of the operator that `bytes` begin with, or 0.
fn operator_length(bytes: &[u8]) -> usize {
    let goes_on = |at: &usize| {
        let (byte, rest) = (&bytes[*at], &bytes[*at..]);
        let is_part = STANDARD_OPERATOR_CHARS.contains(byte) || NONSTANDARD_OPERATOR_CHARS.contains(byte);
        is_part && !rest.starts_with(b"--") && !rest.starts_with(b"/*")
    };
    let mut run = &bytes[..(0..bytes.len().min(MAX_OPERATOR_BYTES)).take_while(goes_on).count()];
    if run.len() <= 1 {
        return run.len();
    }
    if !run.iter().any(|byte| NONSTANDARD_OPERATOR_CHARS.contains(byte)) {
        while let [_, .., b'+' | b'-'] = run {
            run = &run[..run.len() - 1];
        }
        return run.len();
    }
    // PostgreSQL reads `a!=-1`, `2^-1` and `a=~b` as operators that do not exist. Earlier releases read two, and so does this.
    match run {
        [b'!', b'=', ..] | [b'^', b'@', ..] | [b'@', b'>' | b'?' | b'@', ..] => 2,
        [b'=' | b'+' | b'*' | b'/' | b'^', ..] | [b'@', b'+', ..] => 1 + usize::from(run.starts_with(b"=>")),
        _ => run.len(),
    }
}
