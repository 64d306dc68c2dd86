//! The many rows of a bulk INSERT, read in one pass over the text.
//!
//! ```text
//!  INSERT INTO t (a, b) VALUES (1, 'x')   , (2, 'y'), (3, NULL)
//!  └── sqlparser: the statement's form ┘     └── rows of literals, DEFAULT and now(), put into its tree
//! ```
//! sqlparser spends most of its time on the question whether a literal begins the name of a type, once per value. For
//! thousands of rows that costs more than everything else that the node does for them.
//!
//! Invariant: the tree is the one that sqlparser would have built, spans included. Unless only such rows follow
//! up to the end of the text, sqlparser parses all of it.

use crate::lex::lexer::{Lexeme, Lexer, Token};
use crate::lex::place::span_of;
use crate::statement::{Statement, StatementKind};
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{Expr, Ident, Insert, Parens, SetExpr, Statement as Tree, UnaryOperator, Value, ValueWithSpan};
use sqlparser::tokenizer::{Token as SqlToken, TokenWithSpan};

/// Shorter texts go straight to sqlparser: the fast path would save nothing.
const MIN_BYTES: usize = 1 << 10;

/// A bulk INSERT, split after its first row.
pub(crate) struct Bulk<'a> {
    /// The statement with its first row only.
    pub(crate) head: &'a str,
    rows: Vec<Parens<Vec<Expr>>>,
    /// Byte offset after the last row.
    end: usize,
}

impl<'a> Bulk<'a> {
    /// Reads the rows of a long INSERT that ends with rows of literals; `None` for any other text.
    pub(crate) fn read(sql: &'a str) -> Option<Bulk<'a>> {
        if sql.len() < MIN_BYTES {
            return None;
        }
        let mut reader = Reader { sql, lexer: Lexer::new(sql), width: 0, now: None };
        let first = reader.lexer.next()?;
        if !reader.is_word(first, "insert") {
            return None;
        }
        loop {
            let lexeme = reader.lexer.next()?;
            match lexeme.token {
                Token::Other(_) => return None,
                Token::Word if reader.is_word(lexeme, "values") => break,
                _ => {}
            }
        }
        let (_, first) = reader.row()?;
        let (mut rows, mut end) = (Vec::new(), first);
        while let Some(lexeme) = reader.lexer.next() {
            match sql.as_bytes()[lexeme.start] {
                b',' => {
                    let row;
                    (row, end) = reader.row()?;
                    rows.push(row);
                }
                b';' if reader.lexer.next().is_none() => break,
                _ => return None,
            }
        }
        Some(Bulk { head: &sql[..first], rows, end })
    }

    /// Puts the rows into the statement that its head was parsed to; `None` if that is no INSERT with a list of rows.
    pub(crate) fn complete(self, mut head: Vec<Statement>) -> Option<Vec<Statement>> {
        let [Statement { kind: StatementKind::Sql(tree), end, .. }] = &mut head[..] else { return None };
        let Tree::Insert(Insert { source: Some(source), .. }) = &mut **tree else { return None };
        let SetExpr::Values(values) = &mut *source.body else { return None };
        values.rows.extend(self.rows);
        *end = self.end;
        Some(head)
    }
}

struct Reader<'a> {
    sql: &'a str,
    lexer: Lexer<'a>,
    /// The number of values in the last row.
    width: usize,
    /// The tree of the first `now()`; the others differ in their names and spans alone.
    now: Option<Expr>,
}

impl Reader<'_> {
    fn is_word(&self, lexeme: Lexeme, word: &str) -> bool {
        lexeme.token == Token::Word && self.sql[lexeme.start..lexeme.end].eq_ignore_ascii_case(word)
    }

    /// A row and the byte offset after it.
    fn row(&mut self) -> Option<(Parens<Vec<Expr>>, usize)> {
        let opening = self.lexer.next()?;
        if self.sql.as_bytes()[opening.start] != b'(' {
            return None;
        }
        let opening_token = Self::attached(SqlToken::LParen, opening);
        let mut content = Vec::with_capacity(self.width);
        loop {
            content.push(self.value()?);
            let next = self.lexer.next()?;
            match self.sql.as_bytes()[next.start] {
                b',' => {}
                b')' => {
                    self.width = content.len();
                    let closing_token = Self::attached(SqlToken::RParen, next);
                    return Some((Parens { opening_token, content, closing_token }, next.end));
                }
                _ => return None,
            }
        }
    }

    fn value(&mut self) -> Option<Expr> {
        let lexeme = self.lexer.next()?;
        if &self.sql[lexeme.start..lexeme.end] == "-" {
            let number = self.lexer.next().filter(|next| matches!(next.token, Token::Integer | Token::Decimal))?;
            let number = Box::new(self.literal(number)?);
            return Some(Expr::UnaryOp { op: UnaryOperator::Minus, expr: number });
        }
        match lexeme.token {
            Token::Word if self.is_word(lexeme, "default") => Some(Expr::Identifier(self.name(lexeme))),
            Token::Word if self.is_word(lexeme, "now") => self.now(lexeme),
            _ => self.literal(lexeme),
        }
    }

    fn name(&self, lexeme: Lexeme) -> Ident {
        Ident::with_span(span_of(lexeme.start, lexeme.end), &self.sql[lexeme.start..lexeme.end])
    }

    fn now(&mut self, name: Lexeme) -> Option<Expr> {
        let (opening, closing) = (self.lexer.next()?, self.lexer.next()?);
        if &self.sql[opening.start..closing.end] != "()" {
            return None;
        }
        if self.now.is_none() {
            self.now = crate::front::parse_expr("now()").ok();
        }
        let mut call = self.now.clone()?;
        let Expr::Function(function) = &mut call else { return None };
        function.name = self.name(name).into();
        Some(call)
    }

    fn literal(&self, lexeme: Lexeme) -> Option<Expr> {
        let text = &self.sql[lexeme.start..lexeme.end];
        let value = match lexeme.token {
            Token::Integer | Token::Decimal => Value::Number(text.to_string(), false),
            Token::Text => Value::SingleQuotedString(text[1..text.len() - 1].replace("''", "'")),
            Token::Word if text.eq_ignore_ascii_case("null") => Value::Null,
            Token::Word if text.eq_ignore_ascii_case("true") => Value::Boolean(true),
            Token::Word if text.eq_ignore_ascii_case("false") => Value::Boolean(false),
            _ => return None,
        };
        Some(Expr::Value(ValueWithSpan { value, span: span_of(lexeme.start, lexeme.end) }))
    }

    fn attached(token: SqlToken, lexeme: Lexeme) -> AttachedToken {
        AttachedToken(TokenWithSpan { token, span: span_of(lexeme.start, lexeme.end) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::front::{parse, parse_all};

    /// The statement, long enough to be read in bulk.
    fn padded(sql: &str) -> String {
        format!("{sql}{}", " ".repeat(MIN_BYTES))
    }

    #[test]
    fn rows_are_read_as_sqlparser_reads_them() {
        for sql in [
            "INSERT INTO t VALUES (1, 'a'), (2, 'it''s'), (-3, NULL)",
            "insert into s.t (a, \"B\") values (1.5, true),\n  (.5, FALSE), (1e5, 'é\nü'), (-1., ''), (99999999999, '\\');",
            "INSERT INTO t VALUES (1) -- one\n, (2) ; -- two",
            "INSERT INTO t VALUES (now(), DEFAULT), (default, NOW ()), (Now(), now())",
            "INSERT INTO t AS x VALUES (1), (2)",
        ] {
            let sql = padded(sql);
            let bulk = Bulk::read(&sql).expect("it is a bulk INSERT");
            assert!(!bulk.rows.is_empty());
            let (fast, slow) = (parse(&sql).unwrap(), parse_all(&sql).unwrap());
            assert_eq!(format!("{fast:?}"), format!("{slow:?}"));
        }
    }

    #[test]
    fn what_is_more_than_literals_is_left_to_sqlparser() {
        for sql in [
            "SELECT 1",
            "VALUES (1), (2)",
            "INSERT INTO t VALUES (1), (1 + 1)",
            "INSERT INTO t VALUES (1), (now)",
            "INSERT INTO t VALUES (1), (now(1))",
            "INSERT INTO t VALUES (1), (now() + 1)",
            "INSERT INTO t VALUES (1), ()",
            "INSERT INTO t VALUES (1), ('a' 'b')",
            "INSERT INTO t VALUES (1), (E'a')",
            "INSERT INTO t VALUES (1), (2) RETURNING a",
            "INSERT INTO t VALUES (1), (2); SELECT 1",
            "INSERT INTO t VALUES (1), (2",
            "INSERT INTO t VALUES (1), (- - 2)",
            "INSERT INTO t VALUES (1), 2",
        ] {
            assert!(Bulk::read(&padded(sql)).is_none(), "{sql}");
        }
        let rows_of_another = padded("INSERT INTO t SELECT 1 UNION VALUES (1), (2)");
        assert!(Bulk::read(&rows_of_another).is_some());
        assert_eq!(format!("{:?}", parse(&rows_of_another)), format!("{:?}", parse_all(&rows_of_another)));
        assert!(parse(&padded("INSERT INTO t SELECT 1 IN (VALUES (1), (2)")).is_err());
    }
}
