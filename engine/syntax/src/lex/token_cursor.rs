//! A cursor over the tokens of one statement, for the parts of the grammar that we read ourselves.

use super::depth::NestingDepth;
use super::position::SourceText;
use crate::adapter::dialect::QuorateDialect;
use crate::error;
use quorate_types::error::Result;
use quorate_types::stack::StackAllowance;
use sqlparser::ast;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};

/// The number of tokens that are copied without looking for the end of an item.
const MAX_TOKENS_COPIED_WHOLE: usize = 256;

/// A position in the tokens of a statement. White space and comments are skipped.
pub(crate) struct TokenCursor<'a> {
    pub(crate) places: SourceText<'a>,
    tokens: &'a [TokenWithSpan],
    next: usize,
    depth: NestingDepth,
}

impl<'a> TokenCursor<'a> {
    /// A cursor at the first token. `depth` is that of the whole statement.
    pub(crate) fn new(places: SourceText<'a>, tokens: &'a [TokenWithSpan], depth: NestingDepth) -> TokenCursor<'a> {
        let mut cursor = TokenCursor { places, tokens, next: 0, depth };
        cursor.skip_whitespace();
        cursor
    }

    fn skip_whitespace(&mut self) {
        while self.tokens.get(self.next).is_some_and(|token| !error::is_significant(token)) {
            self.next += 1;
        }
    }

    pub(crate) fn peek(&self) -> Option<&'a TokenWithSpan> {
        self.tokens.get(self.next)
    }

    /// The significant token after `ahead` others.
    pub(crate) fn peek_nth(&self, ahead: usize) -> Option<&'a TokenWithSpan> {
        self.tokens[self.next.min(self.tokens.len())..].iter().filter(|token| error::is_significant(token)).nth(ahead)
    }

    pub(crate) fn take(&mut self) -> Option<&'a TokenWithSpan> {
        let token = self.tokens.get(self.next)?;
        self.next += 1;
        self.skip_whitespace();
        Some(token)
    }

    /// Tokens that are left, white space included.
    pub(crate) fn remaining_token_count(&self) -> usize {
        self.tokens.len() - self.next
    }

    pub(crate) fn at_end(&self) -> bool {
        self.next >= self.tokens.len()
    }

    /// Whether the token `ahead` tokens after the next one is this unquoted word (given in lower case).
    pub(crate) fn is_word(&self, ahead: usize, word: &str) -> bool {
        self.peek_nth(ahead).is_some_and(|token| is_word(&token.token, word))
    }

    /// Consumes the space-separated words if all of them come next.
    pub(crate) fn eat(&mut self, words: &str) -> bool {
        let count = words.split(' ').count();
        let matches = words.split(' ').enumerate().all(|(ahead, word)| self.is_word(ahead, word));
        if matches {
            for _ in 0..count {
                self.take();
            }
        }
        matches
    }

    pub(crate) fn eat_token(&mut self, token: &Token) -> bool {
        let matches = self.peek().is_some_and(|next| next.token == *token);
        if matches {
            self.take();
        }
        matches
    }

    pub(crate) fn expect(&mut self, words: &str) -> Result<()> {
        if self.eat(words) { Ok(()) } else { Err(self.unexpected_token_error()) }
    }

    pub(crate) fn expect_token(&mut self, token: &Token) -> Result<()> {
        if self.eat_token(token) { Ok(()) } else { Err(self.unexpected_token_error()) }
    }

    pub(crate) fn expect_end(&self) -> Result<()> {
        if self.at_end() { Ok(()) } else { Err(self.unexpected_token_error()) }
    }

    /// The syntax error at the next token.
    pub(crate) fn unexpected_token_error(&self) -> quorate_types::error::Error {
        match self.peek() {
            Some(token) => error::syntax_error_at_token(&self.places, token, false),
            None => error::syntax_error_at_end(&self.places),
        }
    }

    /// A name: quoted as it is, otherwise in lower case.
    pub(crate) fn name(&mut self) -> Result<String> {
        let Some(Token::Word(word)) = self.peek().map(|token| &token.token) else {
            return Err(self.unexpected_token_error());
        };
        let name = if word.quote_style.is_some() { word.value.clone() } else { word.value.to_lowercase() };
        self.take();
        Ok(name)
    }

    /// A string literal.
    pub(crate) fn parse_string_literal(&mut self) -> Result<String> {
        let text = match self.peek().map(|token| &token.token) {
            Some(Token::SingleQuotedString(text) | Token::EscapedStringLiteral(text)) => text.clone(),
            Some(Token::DollarQuotedString(text)) => text.value.clone(),
            _ => return Err(self.unexpected_token_error()),
        };
        self.take();
        Ok(text)
    }

    /// Parses with a rule of sqlparser's grammar. sqlparser copies the tokens that it is given, so in a long list it is
    /// first tried on the tokens of the next item alone.
    pub(crate) fn parse<T>(&mut self, rule: impl Fn(&mut Parser<'_>) -> Result<T, ParserError>) -> Result<T> {
        let rest = self.rest();
        if rest.len() > MAX_TOKENS_COPIED_WHOLE
            && let Some(end) = end_of_item(rest)
        {
            let mut item = self.subcursor(&rest[..=end]);
            if let Ok(value) = item.parse_rest(&rule)
                && !item.at_end()
            {
                self.next += item.next;
                return Ok(value);
            }
        }
        self.parse_rest(rule)
    }

    /// As [`TokenCursor::parse`], for a rule that may well take all tokens.
    pub(crate) fn parse_rest<T>(&mut self, rule: impl FnOnce(&mut Parser<'_>) -> Result<T, ParserError>) -> Result<T> {
        self.parse_above_precedence(0, rule)
    }

    /// Like [`TokenCursor::parse_rest`], but an outermost expression ends before any operator of this precedence or a lower
    /// one.
    pub(crate) fn parse_above_precedence<T>(
        &mut self,
        precedence: u8,
        rule: impl FnOnce(&mut Parser<'_>) -> Result<T, ParserError>,
    ) -> Result<T> {
        let (rest, dialect) = (self.rest(), QuorateDialect::new(self.places.extents.map(|_| precedence)));
        quorate_types::meter::spend(rest.len())?;
        let parser = Parser::new(&dialect).with_recursion_limit(self.depth.recursion_limit());
        let mut parser = parser.with_tokens_with_locations(rest.to_vec());
        let parsed = rule(&mut parser);
        if let Some(extents) = self.places.extents {
            extents.borrow_mut().extend(dialect.extents.take());
        }
        let stopped = parser.peek_token().span;
        let read = rest.iter().position(|token| token.span == stopped).unwrap_or(rest.len());
        match parsed {
            Ok(value) => {
                self.next += read;
                self.skip_whitespace();
                Ok(value)
            }
            Err(error) => Err(error::from_parser_error(&self.places, error, rest, read)),
        }
    }

    /// The tokens that are left.
    pub(crate) fn rest(&self) -> &'a [TokenWithSpan] {
        &self.tokens[self.next..]
    }

    /// A cursor over some tokens of the same statement.
    pub(crate) fn subcursor<'b>(&self, tokens: &'b [TokenWithSpan]) -> TokenCursor<'b>
    where
        'a: 'b,
    {
        TokenCursor::new(self.places, tokens, self.depth)
    }

    /// Runs `read`, and also returns the source text that it consumed.
    pub(crate) fn parse_with_source_text<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<(T, &'a str)> {
        let first = self.next;
        let value = read(self)?;
        let spans =
            self.tokens[first..self.next].iter().filter(|token| error::is_significant(token)).map(|token| token.span);
        let (start, end) = self.places.span(sqlparser::tokenizer::Span::union_iter(spans)).unwrap_or_default();
        Ok((value, self.places.text(start, end)))
    }

    /// The stack for trees of these tokens.
    pub(crate) fn stack_allowance(&self) -> StackAllowance {
        self.depth.stack_allowance()
    }

    pub(crate) fn object_name(&mut self) -> Result<ast::ObjectName> {
        self.parse(|parser| parser.parse_object_name(false))
    }

    /// `( name, ... )`.
    pub(crate) fn parse_ident_list(&mut self) -> Result<Vec<ast::Ident>> {
        self.parse_parenthesized_list(|parser| parser.parse_identifier())
    }

    /// `( expression, ... )`.
    pub(crate) fn parse_expr_list(&mut self) -> Result<Vec<ast::Expr>> {
        self.parse_parenthesized_list(|parser| parser.parse_expr())
    }

    fn parse_parenthesized_list<T>(
        &mut self,
        item: impl Fn(&mut Parser<'_>) -> Result<T, ParserError>,
    ) -> Result<Vec<T>> {
        self.expect_token(&Token::LParen)?;
        let mut items = vec![self.parse(&item)?];
        while self.eat_token(&Token::Comma) {
            items.push(self.parse(&item)?);
        }
        self.expect_token(&Token::RParen).map(|()| items)
    }
}

/// The index of the comma or closing parenthesis that ends the list item in which the tokens begin.
fn end_of_item(tokens: &[TokenWithSpan]) -> Option<usize> {
    let mut depth = 0usize;
    tokens.iter().position(|token| {
        match token.token {
            Token::Comma | Token::RParen | Token::RBracket if depth == 0 => return true,
            Token::LParen | Token::LBracket => depth += 1,
            Token::RParen | Token::RBracket => depth -= 1,
            _ => {}
        }
        false
    })
}

pub(crate) fn is_word(token: &Token, word: &str) -> bool {
    matches!(token, Token::Word(found) if found.quote_style.is_none() && found.value.eq_ignore_ascii_case(word))
}
