//! The many rows of a bulk INSERT, read in one pass over the text and kept without trees.
//!
//! ```text
//!  INSERT INTO t (a, b) VALUES (1, 'x'), (-2, $1::text), (DEFAULT, now()) ON CONFLICT DO NOTHING
//!  └── sqlparser: the statement's form ┘                                  └── sqlparser ───────┘
//!                              └── BulkRows: the kind and the position of each value ───┘
//! ```
//! For thousands of rows, a tree for each value costs more than writing the rows does. A value is a literal or a parameter, perhaps
//! with a cast, or else DEFAULT, the current time, or a call without arguments. Each distinct cast or call is parsed once. If any
//! value is of another kind, sqlparser parses the whole statement.
//!
//! Invariant: [`BulkRows::to_ast_rows`] gives the rows that sqlparser would have built, spans included.

use crate::front::{parse_tokens, parse_with_sqlparser_rule};
use crate::lex::lexer::{Lexeme, Lexer, RareToken, Token};
use crate::lex::position::{SourceText, span_of};
use crate::lex::tokens::tokenize_at;
use crate::lex::{memory_charge, strings};
use crate::statement::{Statement, StatementKind};
use quorate_types::error::Result;
use quorate_types::meter;
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{
    CastKind, DataType, Expr, Ident, Insert, Parens, SetExpr, Statement as Tree, UnaryOperator, Value,
};
use sqlparser::tokenizer::{Token as SqlToken, TokenWithSpan};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

/// Shorter texts go straight to sqlparser: the fast path would save nothing.
const MIN_BULK_INSERT_BYTES: usize = 1 << 10;
/// Maximum number of distinct casts, and of distinct calls.
const MAX_DISTINCT_CASTS_OR_CALLS: usize = 64;
/// Maximum number of tokens in the type of a cast.
const MAX_TYPE_TOKENS: usize = 16;
/// The keywords that are values, besides the literals.
const VALUE_KEYWORDS: [&str; 4] = ["default", "current_timestamp", "current_date", "localtimestamp"];

/// The rows of a bulk INSERT. There are at least two, and all have the same width.
#[derive(Debug, Default)]
pub struct BulkRows {
    /// The text of the statement, which the cells point into.
    text: Box<str>,
    /// The position of that text in the request.
    base: usize,
    width: usize,
    cells: Vec<BulkCell>,
    /// The positions of the two parentheses of each row.
    parentheses: Vec<[u32; 2]>,
    casts: Vec<DataType>,
    expressions: Vec<Expr>,
}

/// One value, without its cast.
#[derive(Debug, PartialEq, Eq)]
pub enum RowConstant<'a> {
    Null,
    Bool(bool),
    /// The digits, perhaps behind a minus sign.
    Number(&'a str),
    String(Cow<'a, str>),
    /// A placeholder such as `$1`.
    Parameter(&'a str),
    /// A keyword or a call, by its number for [`BulkRows::expression`].
    Expression(usize),
}

#[derive(Clone, Copy, Debug)]
struct BulkCell {
    kind: BulkCellKind,
    cast: Option<u8>,
    start: u32,
    /// The end of the value without its cast.
    value_end: u32,
    end: u32,
}

#[derive(Clone, Copy, Debug)]
enum BulkCellKind {
    Null,
    Bool(bool),
    Number,
    String,
    EscapedString,
    Parameter,
    Expression(u8),
}

impl BulkRows {
    /// The number of rows.
    pub fn row_count(&self) -> usize {
        self.parentheses.len()
    }

    /// The number of values in each row.
    pub fn width(&self) -> usize {
        self.width
    }

    /// The value at a position of a row, and the number of its cast for [`BulkRows::cast_type`].
    pub fn get(&self, row: usize, at: usize) -> Result<(RowConstant<'_>, Option<usize>)> {
        let cell = self.cells[row * self.width + at];
        let text = &self.text[cell.start as usize..cell.value_end as usize];
        let constant = match cell.kind {
            BulkCellKind::Null => RowConstant::Null,
            BulkCellKind::Bool(value) => RowConstant::Bool(value),
            BulkCellKind::Number => RowConstant::Number(text),
            BulkCellKind::String => RowConstant::String(unquoted(text)),
            BulkCellKind::EscapedString => RowConstant::String(strings::decode_escape_string(text)?.into()),
            BulkCellKind::Parameter => RowConstant::Parameter(text),
            BulkCellKind::Expression(number) => RowConstant::Expression(number.into()),
        };
        Ok((constant, cell.cast.map(usize::from)))
    }

    /// The type of a cast, with the spans of its first occurrence.
    pub fn cast_type(&self, number: usize) -> &DataType {
        &self.casts[number]
    }

    /// The tree of a keyword or call, with the spans of its first occurrence.
    pub fn expression(&self, number: usize) -> &Expr {
        &self.expressions[number]
    }

    /// The keywords and calls of all rows, each with its position in the row.
    pub fn expressions(&self) -> impl Iterator<Item = (usize, &Expr)> {
        self.cells.iter().enumerate().filter_map(|(at, cell)| match cell.kind {
            BulkCellKind::Expression(number) => Some((at % self.width, self.expression(number.into()))),
            _ => None,
        })
    }

    /// The rows as sqlparser's trees.
    pub fn to_ast_rows(&self) -> Result<Vec<Parens<Vec<Expr>>>> {
        memory_charge::charge_parse_memory(&self.text);
        let mark = |token, at: u32| {
            let start = self.base + at as usize;
            AttachedToken(TokenWithSpan { token, span: span_of(start, start + 1) })
        };
        let mut rows = Vec::with_capacity(self.row_count());
        for (cells, &[opening, closing]) in self.cells.chunks(self.width).zip(&self.parentheses) {
            let (opening_token, closing_token) = (mark(SqlToken::LParen, opening), mark(SqlToken::RParen, closing));
            let content = cells.iter().map(|cell| self.cell_to_expr(*cell)).collect::<Result<_>>()?;
            rows.push(Parens { opening_token, content, closing_token });
        }
        Ok(rows)
    }

    /// The tree of one value. The usual ones are built here, since starting a parser costs many times as much.
    fn cell_to_expr(&self, cell: BulkCell) -> Result<Expr> {
        let bytes = cell.start as usize..cell.end as usize;
        let (text, start, end) = (&self.text[bytes.clone()], self.base + bytes.start, self.base + bytes.end);
        let literal = |value: Value, start| Expr::Value(value.with_span(span_of(start, end)));
        let number = |digits: &str, start| literal(Value::Number(digits.to_owned(), false), start);
        Ok(match (cell.kind, cell.cast) {
            (BulkCellKind::Null, None) => literal(Value::Null, start),
            (BulkCellKind::Bool(value), None) => literal(Value::Boolean(value), start),
            (BulkCellKind::Number, None) => match text.strip_prefix('-') {
                Some(digits) => Expr::UnaryOp { op: UnaryOperator::Minus, expr: Box::new(number(digits, start + 1)) },
                None => number(text, start),
            },
            (BulkCellKind::String, None) => literal(Value::SingleQuotedString(unquoted(text).into_owned()), start),
            (BulkCellKind::Parameter, None) => literal(Value::Placeholder(text.to_owned()), start),
            _ if text.eq_ignore_ascii_case("default") => Expr::Identifier(Ident::with_span(span_of(start, end), text)),
            _ => parse_value_expr(&self.text, self.base, bytes)?,
        })
    }
}

fn unquoted(string: &str) -> Cow<'_, str> {
    let inside = &string[1..string.len() - 1];
    if inside.contains('\'') { inside.replace("''", "'").into() } else { inside.into() }
}

/// Parses one value of a text that begins at `base`.
fn parse_value_expr(text: &str, base: usize, bytes: Range<usize>) -> Result<Expr> {
    let start = base + bytes.start;
    parse_with_sqlparser_rule(SourceText::new(text), (&text[bytes], start), |parser| parser.parse_expr())
}

/// Parses `text`, the part of a request from the byte `base` on, if it is one long INSERT with rows of constants. The tree of the
/// statement has only the first of them.
pub(crate) fn parse_bulk(places: SourceText<'_>, text: &str, base: usize) -> Option<Statement> {
    if text.len() < MIN_BULK_INSERT_BYTES {
        return None;
    }
    let rows = BulkRows { base, ..BulkRows::default() };
    let mut reader =
        BulkInsertReader { text, lexer: Lexer::new(text), rows, casts: Vec::new(), expressions: Vec::new() };
    reader.read_insert_header()?;
    reader.read_all_rows()?;
    let rows = reader.rows;
    let [[opening, first_closing], .., [_, last_closing]] = rows.parentheses[..] else { return None };
    let end = last_closing as usize + 1;
    let (head, tail) = (&text[..=first_closing as usize], &text[end..]);
    memory_charge::charge_parse_memory(head);
    memory_charge::charge_parse_memory(tail);
    let tokens = || Ok([tokenize_at(head, base)?, tokenize_at(tail, base + end)?].concat());
    let [mut statement] = <[Statement; 1]>::try_from(parse_tokens(places, &tokens).ok()?).ok()?;
    if !inserts_row_at(&statement, base + opening as usize) {
        return None;
    }
    meter::count_bytes(text.len());
    statement.end = statement.end.max(base + end);
    statement.rows = Some(Arc::new(BulkRows { text: text.into(), ..rows }));
    Some(statement)
}

/// Whether a statement inserts just the row of VALUES that begins at this byte.
fn inserts_row_at(statement: &Statement, start: usize) -> bool {
    let StatementKind::Sql(tree) = &statement.kind else { return false };
    let Tree::Insert(Insert { source: Some(source), .. }) = &**tree else { return false };
    let SetExpr::Values(values) = &*source.body else { return false };
    source.with.is_none() && matches!(&values.rows[..], [row] if row.opening_token.0.span == span_of(start, start + 1))
}

/// Each method returns `None` if the text is not of the expected form.
struct BulkInsertReader<'a> {
    text: &'a str,
    lexer: Lexer<'a>,
    rows: BulkRows,
    /// The texts of the casts and of the expressions in `rows`.
    casts: Vec<&'a str>,
    expressions: Vec<&'a str>,
}

impl<'a> BulkInsertReader<'a> {
    fn text_of(&self, lexeme: Lexeme) -> &'a str {
        &self.text[lexeme.start..lexeme.end]
    }

    fn first_byte(&self, lexeme: Lexeme) -> u8 {
        self.text.as_bytes()[lexeme.start]
    }

    fn is_word(&self, lexeme: Lexeme, word: &str) -> bool {
        lexeme.token == Token::Word && self.text_of(lexeme).eq_ignore_ascii_case(word)
    }

    /// Reads from INSERT to VALUES.
    fn read_insert_header(&mut self) -> Option<()> {
        let first = self.lexer.next()?;
        if !self.is_word(first, "insert") {
            return None;
        }
        let mut depth = 0usize;
        loop {
            let lexeme = self.lexer.next()?;
            match self.first_byte(lexeme) {
                b'(' => depth += 1,
                b')' => depth = depth.checked_sub(1)?,
                b';' => return None,
                _ if depth == 0 && self.is_word(lexeme, "values") => return Some(()),
                _ => {}
            }
        }
    }

    /// Reads rows up to the end of the statement, or to a clause that does not concern them.
    fn read_all_rows(&mut self) -> Option<()> {
        loop {
            self.read_row()?;
            let Some(next) = self.lexer.next() else { return Some(()) };
            match self.first_byte(next) {
                b',' => {}
                b';' => return Some(()),
                _ => return (self.is_word(next, "on") || self.is_word(next, "returning")).then_some(()),
            }
        }
    }

    fn read_row(&mut self) -> Option<()> {
        let (opening, before) = (self.lexer.next()?, self.rows.cells.len());
        if self.first_byte(opening) != b'(' {
            return None;
        }
        let closing = loop {
            let next = self.value()?;
            meter::count_bytes(size_of::<BulkCell>());
            match self.first_byte(next) {
                b',' => {}
                b')' => break next,
                _ => return None,
            }
        };
        let width = self.rows.cells.len() - before;
        meter::count_bytes(size_of::<[u32; 2]>());
        self.rows.parentheses.push([opening.start as u32, closing.start as u32]);
        let earlier = std::mem::replace(&mut self.rows.width, width);
        (before == 0 || earlier == width).then_some(())
    }

    /// Reads a value, and returns the token after it.
    fn value(&mut self) -> Option<Lexeme> {
        let (first, mut next) = (self.lexer.next()?, self.lexer.next()?);
        let (start, mut value_end, mut may_be_cast) = (first.start, first.end, true);
        let kind = match first.token {
            Token::Integer | Token::Decimal => BulkCellKind::Number,
            Token::Text => BulkCellKind::String,
            Token::Placeholder => BulkCellKind::Parameter,
            Token::Other(RareToken::String) if self.first_byte(first).eq_ignore_ascii_case(&b'e') => {
                strings::decode_escape_string(self.text_of(first)).ok().map(|_| BulkCellKind::EscapedString)?
            }
            Token::Symbol if self.text_of(first) == "-" && next.start == first.end => {
                if !matches!(next.token, Token::Integer | Token::Decimal) {
                    return None;
                }
                // A cast would bind tighter than the sign.
                (value_end, may_be_cast, next) = (next.end, false, self.lexer.next()?);
                BulkCellKind::Number
            }
            Token::Word if self.is_word(first, "null") => BulkCellKind::Null,
            Token::Word if self.is_word(first, "true") => BulkCellKind::Bool(true),
            Token::Word if self.is_word(first, "false") => BulkCellKind::Bool(false),
            Token::Word => {
                if self.first_byte(next) == b'(' {
                    let closing = self.lexer.next().filter(|it| self.first_byte(*it) == b')')?;
                    (value_end, next) = (closing.end, self.lexer.next()?);
                } else if !VALUE_KEYWORDS.iter().any(|word| self.is_word(first, word)) {
                    return None;
                }
                may_be_cast = false;
                BulkCellKind::Expression(self.intern_expression(start..value_end)?)
            }
            _ => return None,
        };
        let (mut cast, mut end) = (None, value_end);
        if may_be_cast && self.first_byte(next) == b':' {
            let colons = next.start;
            (end, next) = self.skip_cast_type()?;
            cast = Some(self.intern_cast(start, colons..end)?);
        }
        self.rows.cells.push(BulkCell {
            kind,
            cast,
            start: start as u32,
            value_end: value_end as u32,
            end: end as u32,
        });
        Some(next)
    }

    /// Passes over the type of a cast. Returns its end, and the token after it.
    fn skip_cast_type(&mut self) -> Option<(usize, Lexeme)> {
        let (mut end, mut depth) = (None, 0usize);
        for _ in 0..=MAX_TYPE_TOKENS {
            let lexeme = self.lexer.next()?;
            match self.first_byte(lexeme) {
                b',' | b')' if depth == 0 => return Some((end?, lexeme)),
                b'(' => depth += 1,
                b')' => depth -= 1,
                _ => {}
            }
            end = Some(lexeme.end);
        }
        None
    }

    /// The number of the cast at these bytes, whose value begins at `start`.
    fn intern_cast(&mut self, start: usize, bytes: Range<usize>) -> Option<u8> {
        let number = intern_text(&mut self.casts, &self.text[bytes.clone()])?;
        if usize::from(number) == self.rows.casts.len() {
            let tree = parse_value_expr(self.text, self.rows.base, start..bytes.end).ok()?;
            let Expr::Cast { kind: CastKind::DoubleColon, expr, data_type, format: None } = &tree else { return None };
            self.rows.casts.push(matches!(**expr, Expr::Value(_)).then(|| data_type.clone())?);
        }
        Some(number)
    }

    /// The number of the keyword or call at these bytes.
    fn intern_expression(&mut self, bytes: Range<usize>) -> Option<u8> {
        let number = intern_text(&mut self.expressions, &self.text[bytes.clone()])?;
        if usize::from(number) == self.rows.expressions.len() {
            self.rows.expressions.push(parse_value_expr(self.text, self.rows.base, bytes).ok()?);
        }
        Some(number)
    }
}

/// The position of `text` among the distinct texts, to which it is added if it is new.
fn intern_text<'a>(distinct: &mut Vec<&'a str>, text: &'a str) -> Option<u8> {
    let number = distinct.iter().take_while(|known| **known != text).count();
    if number == distinct.len() {
        distinct.push(text);
    }
    u8::try_from(number).ok().filter(|_| number < MAX_DISTINCT_CASTS_OR_CALLS)
}
