//! Fingerprints: the token stream of a text statement with its literals lifted out to parameters.
//!
//! ```text
//!  SELECT bal  FROM acc WHERE id = 42 AND name = 'Ann'  ─►  select bal from acc where id = $1 and name = $2
//!                                                           literals: [(Int4, 42), (Text, Ann)]
//! ```
//! The fingerprint is itself SQL: on a miss of the plan cache it is parsed and planned with parameters of the
//! literals' types; the next statement of the same form only supplies values. Literals that decide the meaning or the
//! plan stay in the text: ordinals and expressions in ORDER BY and GROUP BY, LIMIT, type modifiers, `DATE '...'`. If
//! planning the fingerprint fails, the statement is planned as it was written, which also gives errors their positions.
//! So it is always safe to return no fingerprint.
//!
//! Invariant: two texts with one key mean the same statement but for the values of their literals.

use super::lexer::{Lexeme, Lexer, Token};
use quorate_types::Type;
use std::borrow::Cow;

/// More literals than this are not worth a parameter each (bulk INSERT).
const MAX_LITERALS: usize = 100;
/// The numbers in lists of IN are counted apart, up to this many. Planning such a list costs more than reading its rows.
const MAX_LISTED_NUMBERS: usize = 1_000;
/// Longer texts are not fingerprinted.
const MAX_FINGERPRINTED_BYTES: usize = 16 << 10;

/// The form of a DML statement and its literals.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    /// Key of the plan cache: SQL with parameters, a NUL, and one letter per literal's kind.
    pub key: String,
    /// The literals, for `$1`, `$2`, ...
    pub literals: Vec<Literal>,
}

/// A literal lifted out of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Literal {
    /// Its kind.
    pub kind: LiteralKind,
    /// The first byte of the number's digits, or of the string inside its quotes.
    pub start: usize,
    /// The byte after the literal's text.
    pub end: usize,
}

/// Kinds of literals, as PostgreSQL types them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LiteralKind {
    /// An integer of 32 bits.
    Int4,
    /// A longer integer.
    Int8,
    /// Any other number.
    Numeric,
    /// A string, whose type is inferred from its context.
    Text,
}

impl Literal {
    /// The text of the literal within the statement it came from.
    pub fn text<'a>(&self, sql: &'a str) -> Cow<'a, str> {
        let text = sql.get(self.start..self.end).unwrap_or("");
        match self.kind {
            LiteralKind::Text if text.contains('\'') => Cow::Owned(text.replace("''", "'")),
            _ => Cow::Borrowed(text),
        }
    }
}

impl LiteralKind {
    /// The type of the parameter; `None`: to be inferred.
    pub fn ty(self) -> Option<Type> {
        match self {
            LiteralKind::Int4 => Some(Type::Int4),
            LiteralKind::Int8 => Some(Type::Int8),
            LiteralKind::Numeric => Some(Type::NUMERIC),
            LiteralKind::Text => None,
        }
    }

    fn key_letter(self) -> char {
        match self {
            LiteralKind::Int4 => 'i',
            LiteralKind::Int8 => 'l',
            LiteralKind::Numeric => 'n',
            LiteralKind::Text => 't',
        }
    }
}

impl Fingerprint {
    /// The statement with parameters instead of literals.
    pub fn sql(&self) -> &str {
        self.key.split('\0').next().unwrap_or("")
    }

    /// The types of its parameters, as far as the literals tell.
    pub fn parameter_types(&self) -> Vec<Option<Type>> {
        self.literals.iter().map(|literal| literal.kind.ty()).collect()
    }
}

/// The fingerprint of a single SELECT, INSERT, UPDATE or DELETE without parameters of its own; `None` for any other
/// text, and for what this lexer does not understand.
pub fn fingerprint(sql: &str) -> Option<Fingerprint> {
    if sql.len() > MAX_FINGERPRINTED_BYTES {
        return None;
    }
    let mut lexer = Lexer::new(sql);
    let first = lexer.next()?;
    let word = sql.get(first.start..first.end)?;
    if !["select", "insert", "update", "delete"].iter().any(|dml| word.eq_ignore_ascii_case(dml)) {
        return None;
    }
    let mut writer = FingerprintWriter::new(sql);
    writer.push(first)?;
    let is_select = word.eq_ignore_ascii_case("select");
    while let Some(lexeme) = lexer.next() {
        // SELECT INTO makes a table.
        if is_select && lexeme.token == Token::Word && sql[lexeme.start..lexeme.end].eq_ignore_ascii_case("into") {
            return None;
        }
        if sql.as_bytes()[lexeme.start] == b';' {
            return if lexer.next().is_none() { Some(writer.finish()) } else { None };
        }
        writer.push(lexeme)?;
    }
    Some(writer.finish())
}

/// Writes the fingerprint, and keeps the context that decides whether the next literal becomes a parameter.
struct FingerprintWriter<'a> {
    sql: &'a str,
    key: String,
    literals: Vec<Literal>,
    depth: u32,
    /// Literals stay until the depth falls below this (in the parentheses of a type, in ORDER BY or GROUP BY).
    kept_from: Option<u32>,
    /// The words since `::` or AS may be the name of a type.
    in_type: bool,
    /// No word and no parenthesis has come since `IN (`.
    in_list: bool,
    /// The literals that are numbers in such a list.
    listed_numbers: usize,
    last: Option<Lexeme>,
}

impl<'a> FingerprintWriter<'a> {
    fn new(sql: &'a str) -> FingerprintWriter<'a> {
        FingerprintWriter {
            sql,
            key: String::with_capacity(sql.len() + 24),
            literals: Vec::new(),
            depth: 0,
            kept_from: None,
            in_type: false,
            in_list: false,
            listed_numbers: 0,
            last: None,
        }
    }

    fn push(&mut self, lexeme: Lexeme) -> Option<()> {
        match lexeme.token {
            Token::Other(_) | Token::Placeholder => return None,
            Token::Word => self.write_word(lexeme),
            Token::Quoted => self.copy_lexeme(lexeme),
            Token::Symbol => self.write_symbol(lexeme),
            Token::Integer | Token::Decimal | Token::Text => self.write_literal(lexeme)?,
        }
        self.last = Some(lexeme);
        Some(())
    }

    /// Writes a space where the text had one, or where two words would run together.
    fn write_space(&mut self, lexeme: Lexeme) {
        if self.last.is_some_and(|last| last.end < lexeme.start || ![last.token, lexeme.token].contains(&Token::Symbol))
        {
            self.key.push(' ');
        }
    }

    fn copy_lexeme(&mut self, lexeme: Lexeme) {
        self.write_space(lexeme);
        self.key.push_str(&self.sql[lexeme.start..lexeme.end]);
    }

    fn write_word(&mut self, lexeme: Lexeme) {
        self.write_space(lexeme);
        let start = self.key.len();
        self.key.push_str(&self.sql[lexeme.start..lexeme.end]);
        self.key[start..].make_ascii_lowercase();
        self.in_list = false;
        match &self.key[start..] {
            "as" => self.in_type = true,
            "order" | "group" | "limit" | "fetch" => self.keep_literals_inline(),
            "having" | "offset" | "for" | "union" | "except" | "intersect" | "returning" | "where"
                if self.kept_from == Some(self.depth) =>
            {
                self.kept_from = None;
            }
            _ => {}
        }
    }

    fn keep_literals_inline(&mut self) {
        self.kept_from = Some(self.kept_from.unwrap_or(self.depth));
    }

    fn write_symbol(&mut self, lexeme: Lexeme) {
        self.copy_lexeme(lexeme);
        match self.sql.as_bytes()[lexeme.start] {
            b'(' => {
                self.depth += 1;
                self.in_list = self.last.is_some_and(|last| self.sql[last.start..last.end].eq_ignore_ascii_case("in"));
                if self.in_type {
                    self.keep_literals_inline();
                }
                self.in_type = false;
            }
            b')' => {
                if self.kept_from.is_some_and(|from| from >= self.depth) {
                    self.kept_from = None;
                }
                self.depth = self.depth.saturating_sub(1);
                self.in_list = false;
                self.in_type = false;
            }
            b':' => self.in_type = true,
            _ => self.in_type = false,
        }
    }

    fn write_literal(&mut self, lexeme: Lexeme) -> Option<()> {
        let is_text = lexeme.token == Token::Text;
        if is_text && self.last.is_some_and(|last| last.token == Token::Text) {
            return None;
        }
        self.in_type = false;
        // The type of these digits depends on the minuses before them.
        let may_be_smallest = &self.sql[lexeme.start..lexeme.end] == "2147483648";
        if self.kept_from.is_some() || may_be_smallest || (is_text && self.follows_type()) {
            self.copy_lexeme(lexeme);
            return Some(());
        }
        if self.in_list && !is_text && self.listed_numbers < MAX_LISTED_NUMBERS {
            self.listed_numbers += 1;
        } else if self.literals.len() - self.listed_numbers == MAX_LITERALS {
            return None;
        }
        let quotes = usize::from(is_text);
        let (start, end) = (lexeme.start + quotes, lexeme.end - quotes);
        let kind = match lexeme.token {
            Token::Text => LiteralKind::Text,
            Token::Integer => integer_kind(&self.sql[start..end]),
            _ => LiteralKind::Numeric,
        };
        self.write_space(lexeme);
        self.literals.push(Literal { kind, start, end });
        self.key.push('$');
        push_number(&mut self.key, self.literals.len());
        Some(())
    }

    /// `DATE '...'`, `INTERVAL '...'`: the word before a string is a type unless it is a keyword before expressions.
    fn follows_type(&self) -> bool {
        const KEYWORDS_BEFORE_EXPRESSIONS: &[&str] = &[
            "all",
            "and",
            "any",
            "between",
            "by",
            "case",
            "distinct",
            "else",
            "escape",
            "from",
            "having",
            "ilike",
            "in",
            "is",
            "like",
            "not",
            "offset",
            "on",
            "or",
            "returning",
            "select",
            "set",
            "similar",
            "some",
            "symmetric",
            "then",
            "to",
            "values",
            "when",
            "where",
        ];
        let Some(last) = self.last.filter(|last| last.token == Token::Word) else { return false };
        let word = &self.sql[last.start..last.end];
        !KEYWORDS_BEFORE_EXPRESSIONS.iter().any(|keyword| word.eq_ignore_ascii_case(keyword))
    }

    fn finish(mut self) -> Fingerprint {
        self.key.push('\0');
        self.key.extend(self.literals.iter().map(|literal| literal.kind.key_letter()));
        Fingerprint { key: self.key, literals: self.literals }
    }
}

fn integer_kind(digits: &str) -> LiteralKind {
    if digits.len() < 10 || digits.parse::<i32>().is_ok() {
        LiteralKind::Int4
    } else if digits.parse::<i64>().is_ok() {
        LiteralKind::Int8
    } else {
        LiteralKind::Numeric
    }
}

fn push_number(out: &mut String, number: usize) {
    if number >= 10 {
        push_number(out, number / 10);
    }
    out.push(char::from(b'0' + (number % 10) as u8));
}
