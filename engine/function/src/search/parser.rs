//! Cuts a document into tokens of the kinds that PostgreSQL's default parser has.
//!
//! Each rule gets the offset at which a token would begin, and returns the offset after its longest match. A compound
//! token is followed by its parts: `a-b` by `a`, `-` and `b`; a URL by its host and path.

use quorate_types::error::Result;
use quorate_types::interrupt;
use unicode_normalization::char::is_combining_mark;

/// The kinds of tokens, numbered as in `ts_token_type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenKind {
    AsciiWord = 1,
    Word,
    NumWord,
    Email,
    Url,
    Host,
    Scientific,
    Version,
    NumPart,
    Part,
    AsciiPart,
    Blank,
    Tag,
    Protocol,
    NumHyphenated,
    AsciiHyphenated,
    Hyphenated,
    UrlPath,
    File,
    Float,
    Int,
    Unsigned,
    Entity,
}

/// The alias and the description of each kind.
pub const TOKEN_KIND_NAMES: [(&str, &str); 23] = [
    ("asciiword", "Word, all ASCII"),
    ("word", "Word, all letters"),
    ("numword", "Word, letters and digits"),
    ("email", "Email address"),
    ("url", "URL"),
    ("host", "Host"),
    ("sfloat", "Scientific notation"),
    ("version", "Version number"),
    ("hword_numpart", "Hyphenated word part, letters and digits"),
    ("hword_part", "Hyphenated word part, all letters"),
    ("hword_asciipart", "Hyphenated word part, all ASCII"),
    ("blank", "Space symbols"),
    ("tag", "XML tag"),
    ("protocol", "Protocol head"),
    ("numhword", "Hyphenated word, letters and digits"),
    ("asciihword", "Hyphenated word, all ASCII"),
    ("hword", "Hyphenated word, all letters"),
    ("url_path", "URL path"),
    ("file", "File or path name"),
    ("float", "Decimal notation"),
    ("int", "Signed integer"),
    ("uint", "Unsigned integer"),
    ("entity", "XML entity"),
];

impl TokenKind {
    /// All kinds, in order.
    pub fn all() -> [TokenKind; TOKEN_KIND_NAMES.len()] {
        use TokenKind as K;
        [
            K::AsciiWord,
            K::Word,
            K::NumWord,
            K::Email,
            K::Url,
            K::Host,
            K::Scientific,
            K::Version,
            K::NumPart,
            K::Part,
            K::AsciiPart,
            K::Blank,
            K::Tag,
            K::Protocol,
            K::NumHyphenated,
            K::AsciiHyphenated,
            K::Hyphenated,
            K::UrlPath,
            K::File,
            K::Float,
            K::Int,
            K::Unsigned,
            K::Entity,
        ]
    }

    /// Whether the tokens that follow repeat its text.
    pub fn is_compound(self) -> bool {
        matches!(self, TokenKind::Url | TokenKind::NumHyphenated | TokenKind::AsciiHyphenated | TokenKind::Hyphenated)
    }
}

/// Gets each token in turn.
pub type TokenVisitor<'v, 't> = &'v mut dyn FnMut(TokenKind, &'t str) -> Result<()>;

/// Visits the tokens of a text.
pub fn parse<'t>(text: &'t str, visit: TokenVisitor<'_, 't>) -> Result<()> {
    let (mut scanner, mut at) = (Scanner { text, in_script: false }, 0);
    while at < text.len() {
        interrupt::spend(4)?;
        let (kind, end) = scanner.scan_token(at);
        visit(kind, &text[at..end])?;
        at = if kind.is_compound() { scanner.visit_parts(kind, at, end, visit)? } else { end };
    }
    Ok(())
}

struct Scanner<'t> {
    text: &'t str,
    /// Within `<script>` or `<style>`, where all but tags is blank.
    in_script: bool,
}

fn is_letter(next: char) -> bool {
    // The digits of other scripts count as letters.
    next.is_alphabetic() || next.is_numeric() && ('\u{600}'..'\u{2000}').contains(&next)
}

fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

/// Chooses among three kinds by the characters of a word: only ASCII letters, any letters, or digits too.
fn classify(word: &str, [ascii, letters, mixed]: [TokenKind; 3]) -> TokenKind {
    if word.bytes().any(|byte| byte.is_ascii_digit()) {
        mixed
    } else if word.is_ascii() {
        ascii
    } else {
        letters
    }
}

impl<'t> Scanner<'t> {
    /// The byte at an offset; 0 past the end.
    fn byte(&self, at: usize) -> u8 {
        self.text.as_bytes().get(at).copied().unwrap_or(0)
    }

    fn char_at_matches(&self, at: usize, test: impl Fn(char) -> bool) -> bool {
        self.text.get(at..).and_then(|rest| rest.chars().next()).is_some_and(test)
    }

    /// The offset after the characters that pass a test.
    fn skip(&self, at: usize, test: impl Fn(char) -> bool) -> usize {
        let rest = self.text.get(at..).unwrap_or_default();
        at + rest.find(|next| !test(next)).unwrap_or(rest.len())
    }

    fn skip_digits(&self, at: usize) -> usize {
        self.skip(at, |next| next.is_ascii_digit())
    }

    fn word_end(&self, at: usize) -> usize {
        self.skip(at, |next| {
            next.is_ascii_alphanumeric() || !next.is_ascii() && (is_letter(next) || is_combining_mark(next))
        })
    }

    fn scan_token(&mut self, at: usize) -> (TokenKind, usize) {
        let found = match self.byte(at) {
            b'<' => self.scan_tag(at).map(|end| (TokenKind::Tag, end)),
            _ if self.in_script => None,
            b'0'..=b'9' => Some(self.scan_unsigned_number(at)),
            b'-' | b'+' => self.scan_signed_number(at),
            b'&' => self.scan_entity(at).map(|end| (TokenKind::Entity, end)),
            b'~' | b'/' | b'.' => self.scan_path(at).map(|end| (TokenKind::File, end)),
            _ if self.char_at_matches(at, is_letter) => Some(self.scan_word(at)),
            _ => None,
        };
        found.unwrap_or_else(|| {
            let goes_on = |next: char| {
                next != '<' && (self.in_script || !("-+&/".contains(next) || next.is_ascii_digit() || is_letter(next)))
            };
            (TokenKind::Blank, self.skip(self.text.ceil_char_boundary(at + 1), goes_on))
        })
    }

    fn scan_word(&self, at: usize) -> (TokenKind, usize) {
        let end = self.word_end(at);
        let kind = classify(&self.text[at..end], [TokenKind::AsciiWord, TokenKind::Word, TokenKind::NumWord]);
        let is_ascii = || self.text[at..end].is_ascii();
        if matches!(self.byte(end), b'.' | b'-' | b'_' | b'@')
            && is_ascii()
            && let Some(address) = self.scan_address(at)
        {
            return address;
        }
        let longer = match self.byte(end) {
            b'-' => self.scan_hyphenated(at, end),
            _ if kind == TokenKind::Word => None,
            b'@' => self.scan_host(end + 1, false).map(|(_, end)| (TokenKind::Email, end)),
            b'/' => self.scan_path(end).map(|end| (TokenKind::File, end)),
            b'.' if is_name_byte(self.byte(end + 1)) => self.scan_path(end + 1).map(|end| (TokenKind::File, end)),
            b':' if kind == TokenKind::AsciiWord && self.text[end..].starts_with("://") => {
                Some((TokenKind::Protocol, end + 3))
            }
            _ => None,
        };
        longer.unwrap_or((kind, end))
    }

    /// The end of a part of a hyphenated word. Digits alone do not make a part.
    fn word_part_end(&self, at: usize) -> Option<usize> {
        let letters = self.skip_digits(at);
        (self.char_at_matches(letters, is_letter) || letters > at && self.char_at_matches(letters, is_combining_mark))
            .then(|| self.word_end(at))
    }

    fn scan_hyphenated(&self, at: usize, first: usize) -> Option<(TokenKind, usize)> {
        let mut end = self.word_part_end(first + 1)?;
        while self.byte(end) == b'-'
            && let Some(further) = self.word_part_end(end + 1)
        {
            end = further;
        }
        Some((
            classify(
                &self.text[at..end],
                [TokenKind::AsciiHyphenated, TokenKind::Hyphenated, TokenKind::NumHyphenated],
            ),
            end,
        ))
    }

    /// Visits the parts of a compound token, and returns the offset at which the next token begins.
    fn visit_parts(&self, kind: TokenKind, start: usize, end: usize, visit: TokenVisitor<'_, 't>) -> Result<usize> {
        let whole = &self.text[start..end];
        if kind == TokenKind::Url {
            let (host, path) = whole.split_at(whole.find('/').unwrap_or(0));
            visit(TokenKind::Host, host)?;
            return visit(TokenKind::UrlPath, path).map(|()| end);
        }
        for (at, part) in whole.split('-').enumerate() {
            if at > 0 {
                visit(TokenKind::Blank, "-")?;
            }
            visit(classify(part, [TokenKind::AsciiPart, TokenKind::Part, TokenKind::NumPart]), part)?;
        }
        // A number after the word gets no sign from the hyphen.
        let is_hyphen = self.byte(end) == b'-' && self.byte(end + 1).is_ascii_digit();
        if is_hyphen { visit(TokenKind::Blank, "-").map(|()| end + 1) } else { Ok(end) }
    }

    fn scan_unsigned_number(&self, at: usize) -> (TokenKind, usize) {
        let end = self.skip_digits(at);
        let longer = self.scan_exponent(end).or_else(|| match self.byte(end) {
            b'.' => self.scan_address(at).or_else(|| self.scan_fraction(end)),
            b'-' | b'_' | b'@' => self.scan_address(at),
            b'/' => self.scan_path(end).map(|end| (TokenKind::File, end)),
            _ => (self.word_end(at) > end).then(|| self.scan_word(at)),
        });
        longer.unwrap_or((TokenKind::Unsigned, end))
    }

    fn scan_signed_number(&self, at: usize) -> Option<(TokenKind, usize)> {
        let end = Some(self.skip_digits(at + 1)).filter(|end| *end > at + 1)?;
        let number = self.scan_exponent(end).or_else(|| self.scan_fraction(end)).unwrap_or((TokenKind::Int, end));
        (number.0 != TokenKind::Version).then_some(number)
    }

    /// The rest of a number or version from its first point.
    fn scan_fraction(&self, point: usize) -> Option<(TokenKind, usize)> {
        let group =
            |at: usize| (self.byte(at) == b'.' && self.byte(at + 1).is_ascii_digit()).then(|| self.skip_digits(at + 1));
        let end = group(point)?;
        match std::iter::successors(group(end), |end| group(*end)).last() {
            Some(end) => Some((TokenKind::Version, end)),
            None => self.scan_exponent(end).or(Some((TokenKind::Float, end))),
        }
    }

    fn scan_exponent(&self, at: usize) -> Option<(TokenKind, usize)> {
        let digits = at + 1 + usize::from(matches!(self.byte(at + 1), b'+' | b'-'));
        let is_exponent = matches!(self.byte(at), b'e' | b'E') && self.byte(digits).is_ascii_digit();
        is_exponent.then(|| (TokenKind::Scientific, self.skip_digits(digits)))
    }

    /// A host, an email address or a URL.
    fn scan_address(&self, at: usize) -> Option<(TokenKind, usize)> {
        let (kind, end) = self.scan_host(at, true)?;
        if kind == TokenKind::Email || self.byte(end) != b'/' {
            return Some((kind, end));
        }
        let path = self.skip(end + 1, |next| next.is_ascii_graphic() && !"\"<>\\^`{|}".contains(next));
        Some(if path > end + 1 { (TokenKind::Url, path) } else { (kind, end) })
    }

    /// Labels between `.`, `-` and `_`, up to the last that follows a point and has two or more letters and no digit.
    fn scan_host(&self, start: usize, may_be_email: bool) -> Option<(TokenKind, usize)> {
        let (mut at, mut found) = (start, None);
        while self.byte(at).is_ascii_alphanumeric() && !interrupt::should_stop(1) {
            let end = self.skip(at, |next| next.is_ascii_alphanumeric());
            let is_domain = at > start && self.byte(at - 1) == b'.' && end - at >= 2;
            if is_domain && self.text[at..end].bytes().all(|byte| byte.is_ascii_alphabetic()) {
                let has_port = self.byte(end) == b':' && self.byte(end + 1).is_ascii_digit();
                found = Some((TokenKind::Host, if has_port { self.skip_digits(end + 1) } else { end }));
            }
            match self.byte(end) {
                b'.' | b'-' | b'_' => at = end + 1,
                b'@' if may_be_email => {
                    return self.scan_host(end + 1, false).map(|(_, end)| (TokenKind::Email, end)).or(found);
                }
                _ => break,
            }
        }
        found
    }

    /// The end of a file's name from a separator, or from within the name.
    fn scan_path(&self, start: usize) -> Option<usize> {
        let (mut at, mut found) = (start, None);
        while !interrupt::should_stop(1) {
            let after_slash = at > start && self.byte(at - 1) == b'/';
            let may_begin = at == start || after_slash;
            at = match (self.byte(at), self.byte(at + 1)) {
                (byte, _) if is_name_byte(byte) => {
                    let end = self.skip(at, |next| next.is_ascii_alphanumeric() || next == '_' || next == '-');
                    found = Some(end);
                    end + usize::from(self.byte(end) == b'.' && is_name_byte(self.byte(end + 1)))
                }
                (b'/', _) if !after_slash => at + 1,
                (b'~', next) if may_begin && (next == b'/' || is_name_byte(next)) => at + 1,
                (b'.', b'.') if may_begin && matches!(self.byte(at + 2), 0 | b'/' | b' ' | b'\t'..=b'\r') => {
                    found = Some(at + 2);
                    at + 2
                }
                (b'.', next) if may_begin && next == b'/' || after_slash && is_name_byte(next) => at + 1,
                _ => break,
            };
        }
        found
    }

    fn scan_entity(&self, at: usize) -> Option<usize> {
        let (start, end) = match (self.byte(at + 1), self.byte(at + 2)) {
            (b'#', b'x' | b'X') => (at + 3, self.skip(at + 3, |next| next.is_ascii_hexdigit())),
            (b'#', _) => (at + 2, self.skip_digits(at + 2)),
            _ => (at + 1, self.scan_xml_name(at + 1)?),
        };
        (end > start && self.byte(end) == b';').then_some(end + 1)
    }

    fn scan_xml_name(&self, at: usize) -> Option<usize> {
        let begins = self.byte(at).is_ascii_alphabetic() || matches!(self.byte(at), b':' | b'_');
        begins.then(|| self.skip(at, |next| next.is_alphanumeric() || ":_.-".contains(next)))
    }

    fn scan_tag(&mut self, at: usize) -> Option<usize> {
        let name_end = match (self.byte(at + 1), self.byte(at + 2)) {
            (b'!', b'-') if self.byte(at + 3) == b'-' => {
                let length = self.text[at + 4..].find("-->");
                let is_stopped = interrupt::should_stop(length.unwrap_or(self.text.len() - at) / 64);
                return length.filter(|_| !is_stopped).map(|length| at + 4 + length + 3);
            }
            (b'!', b'D' | b'd') | (b'?', b'x') => return self.scan_attributes(at + 3),
            (b'/', first) if first.is_ascii_alphabetic() => self.scan_xml_name(at + 2)?,
            _ => self.scan_xml_name(at + 1)?,
        };
        if self.text[name_end..].starts_with("/>") {
            return Some(name_end + 2);
        }
        if self.byte(name_end) != b'>' && !self.char_at_matches(name_end, char::is_whitespace) {
            return None;
        }
        let name = &self.text[at + 1..name_end];
        if ["script", "style"].iter().any(|known| known.eq_ignore_ascii_case(name.trim_start_matches('/'))) {
            self.in_script = !name.starts_with('/');
        }
        self.scan_attributes(name_end)
    }

    /// The offset after the `>` that ends a tag.
    fn scan_attributes(&self, mut at: usize) -> Option<usize> {
        loop {
            at = self
                .skip(at, |next| next.is_ascii_alphanumeric() || next.is_whitespace() || "=-_#/:.&?%~".contains(next));
            let quote = self.byte(at);
            at += 1;
            match quote {
                b'>' => return Some(at),
                b'"' | b'\'' => {}
                _ => return None,
            }
            while self.byte(at) != quote {
                if at >= self.text.len() || interrupt::should_stop(1) {
                    return None;
                }
                at += 1 + usize::from(self.byte(at) == b'\\');
            }
            at += 1;
        }
    }
}
