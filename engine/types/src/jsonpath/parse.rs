//! Text to a path. One rule per strength of binding, from `||` down to accessors.

use super::lexer::{Token, syntax_error, tokenize};
use super::{Accessor, Arithmetic, Comparison, Expr, Invocation, JsonPath, Method};
use crate::Json;
use crate::error::{Error, Result, SqlState};

/// The methods that PostgreSQL 17 has added.
const PG17_METHODS: &str = "bigint boolean date decimal integer number string time time_tz timestamp timestamp_tz";

/// Deepest nesting that is read.
const MAX_DEPTH: usize = 100;
/// A chain of operators makes a tree as deep as the chain is long.
const MAX_OPERATORS: usize = 5_000;

struct Parser<M> {
    /// Makes `.datetime()`, if the tree can hold it.
    datetime: Option<fn(Option<String>) -> M>,
    tokens: Vec<(Token, String)>,
    at: usize,
    depth: usize,
    /// Inside of filters, where `@` has a meaning, and of subscripts, where `last` has.
    filters: usize,
    subscripts: usize,
}

/// Reads a path; SQLSTATE 42601 or 22P02.
pub fn parse(text: &str) -> Result<JsonPath> {
    parse_with(text, None)
}

/// Reads a path that may use `.datetime()`.
pub fn parse_whole(text: &str) -> Result<JsonPath<Invocation>> {
    parse_with(text, Some(Invocation::Datetime))
}

fn parse_with<M: From<Method>>(text: &str, datetime: Option<fn(Option<String>) -> M>) -> Result<JsonPath<M>> {
    let mut parser = Parser { datetime, tokens: tokenize(text)?, at: 0, depth: 0, filters: 0, subscripts: 0 };
    if parser.tokens.is_empty() {
        let message = format!("invalid input syntax for type jsonpath: \"{text}\"");
        return Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message));
    }
    let is_operator = |token: &Token| matches!(token, Token::Mark("&&" | "||" | "+" | "-" | "*" | "/" | "%"));
    if parser.tokens.iter().filter(|(token, _)| is_operator(token)).count() > MAX_OPERATORS {
        let message = format!("a jsonpath may have at most {MAX_OPERATORS} operators");
        return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, message));
    }
    let strict = parser.eat_word("strict");
    if !strict {
        parser.eat_word("lax");
    }
    let root = parser.parse_or()?;
    if parser.at < parser.tokens.len() {
        return Err(parser.unexpected_token_error());
    }
    Ok(JsonPath { strict, root })
}

impl<M: From<Method>> Parser<M> {
    /// The rest of `.datetime(`.
    fn parse_datetime_method(&mut self) -> Result<Accessor<M>> {
        let hint = "Evaluate the path in SQL.";
        let make =
            self.datetime.ok_or_else(|| Error::unsupported("this tree cannot hold the method .datetime()", hint))?;
        let template = if let Some(Token::String(template)) = self.peek() { Some(template.clone()) } else { None };
        self.at += usize::from(template.is_some());
        self.expect(")")?;
        Ok(Accessor::Method(make(template)))
    }

    fn peek(&self) -> Option<&Token> {
        self.tokens.get(self.at).map(|(token, _)| token)
    }

    fn is_symbol_at(&self, ahead: usize, mark: &str) -> bool {
        matches!(self.tokens.get(self.at + ahead), Some((Token::Mark(found), _)) if *found == mark)
    }

    fn eat(&mut self, mark: &str) -> bool {
        let found = self.is_symbol_at(0, mark);
        self.at += usize::from(found);
        found
    }

    fn expect(&mut self, mark: &str) -> Result<()> {
        if self.eat(mark) { Ok(()) } else { Err(self.unexpected_token_error()) }
    }

    fn is_word(&self, word: &str) -> bool {
        matches!(self.peek(), Some(Token::Word(found)) if found.eq_ignore_ascii_case(word))
    }

    fn eat_word(&mut self, word: &str) -> bool {
        let found = self.is_word(word);
        self.at += usize::from(found);
        found
    }

    fn unexpected_token_error(&self) -> Error {
        match self.tokens.get(self.at) {
            Some((_, text)) if self.at + 1 < self.tokens.len() => {
                syntax_error(format!("syntax error at or near \"{text}\" of jsonpath input"))
            }
            _ => syntax_error("syntax error at end of jsonpath input"),
        }
    }

    /// Both sides of `&&`, `||` and the like are conditions.
    fn require_predicate(&self, expr: Expr<M>) -> Result<Expr<M>> {
        if expr.is_predicate() { Ok(expr) } else { Err(self.unexpected_token_error()) }
    }

    fn value(&self, expr: Expr<M>) -> Result<Expr<M>> {
        if expr.is_predicate() { Err(self.unexpected_token_error()) } else { Ok(expr) }
    }

    /// Begins one more level of nesting.
    fn enter_nesting(&mut self) -> Result<()> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, "jsonpath is nested too deeply"));
        }
        Ok(())
    }

    fn parse_or(&mut self) -> Result<Expr<M>> {
        self.enter_nesting()?;
        let mut left = self.parse_and()?;
        while self.eat("||") {
            let (first, second) = (self.require_predicate(left)?, self.parse_and()?);
            left = Expr::Or(Box::new(first), Box::new(self.require_predicate(second)?));
        }
        self.depth -= 1;
        Ok(left)
    }

    fn parse_and(&mut self) -> Result<Expr<M>> {
        let mut left = self.parse_predicate()?;
        while self.eat("&&") {
            let (first, second) = (self.require_predicate(left)?, self.parse_predicate()?);
            left = Expr::And(Box::new(first), Box::new(self.require_predicate(second)?));
        }
        Ok(left)
    }

    fn parse_predicate(&mut self) -> Result<Expr<M>> {
        if self.eat("!") {
            if !self.is_symbol_at(0, "(") && !self.is_word("exists") {
                return Err(self.unexpected_token_error());
            }
            let input = self.parse_primary()?;
            return Ok(Expr::Not(Box::new(self.require_predicate(input)?)));
        }
        let left = self.parse_additive()?;
        if self.is_word("is") {
            self.at += 1;
            if !self.eat_word("unknown") {
                return Err(self.unexpected_token_error());
            }
            return Ok(Expr::IsUnknown(Box::new(self.require_predicate(left)?)));
        }
        if self.eat_word("starts") {
            if !self.eat_word("with") {
                return Err(self.unexpected_token_error());
            }
            let right = match self.peek() {
                Some(Token::String(_) | Token::Variable(_)) => self.parse_primary()?,
                _ => return Err(self.unexpected_token_error()),
            };
            return Ok(Expr::StartsWith(Box::new(self.value(left)?), Box::new(right)));
        }
        if self.eat_word("like_regex") {
            let pattern = self.string()?;
            let flags = if self.eat_word("flag") { self.string()? } else { String::new() };
            return Ok(Expr::LikeRegex(Box::new(self.value(left)?), pattern, validate_regex_flags(flags)?));
        }
        let operators = [
            ("==", Comparison::Eq),
            ("!=", Comparison::Ne),
            ("<>", Comparison::Ne),
            ("<=", Comparison::Le),
            (">=", Comparison::Ge),
            ("<", Comparison::Lt),
            (">", Comparison::Gt),
        ];
        let Some((_, operator)) = operators.into_iter().find(|(mark, _)| self.is_symbol_at(0, mark)) else {
            return Ok(left);
        };
        self.at += 1;
        let (left, right) = (self.value(left)?, self.parse_additive()?);
        Ok(Expr::Compare(operator, Box::new(left), Box::new(self.value(right)?)))
    }

    fn string(&mut self) -> Result<String> {
        let Some(Token::String(text)) = self.peek().cloned() else { return Err(self.unexpected_token_error()) };
        self.at += 1;
        Ok(text)
    }

    fn parse_additive(&mut self) -> Result<Expr<M>> {
        let mut left = self.parse_multiplicative()?;
        loop {
            let operator = match () {
                () if self.eat("+") => Arithmetic::Add,
                () if self.eat("-") => Arithmetic::Sub,
                () => return Ok(left),
            };
            let (first, second) = (self.value(left)?, self.parse_multiplicative()?);
            left = Expr::Binary(operator, Box::new(first), Box::new(self.value(second)?));
        }
    }

    fn parse_multiplicative(&mut self) -> Result<Expr<M>> {
        let mut left = self.parse_unary()?;
        loop {
            let operator = match () {
                () if self.eat("*") => Arithmetic::Mul,
                () if self.eat("/") => Arithmetic::Div,
                () if self.eat("%") => Arithmetic::Rem,
                () => return Ok(left),
            };
            let (first, second) = (self.value(left)?, self.parse_unary()?);
            left = Expr::Binary(operator, Box::new(first), Box::new(self.value(second)?));
        }
    }

    fn parse_unary(&mut self) -> Result<Expr<M>> {
        let negative = self.is_symbol_at(0, "-");
        if !negative && !self.is_symbol_at(0, "+") {
            return self.parse_primary();
        }
        self.at += 1;
        self.enter_nesting()?;
        let input = self.parse_unary()?;
        self.depth -= 1;
        // A sign before a number belongs to it.
        Ok(match self.value(input)? {
            Expr::Literal(Json::Number(number)) => {
                Expr::Literal(Json::Number(if negative { number.neg() } else { number }))
            }
            input => Expr::Sign(negative, Box::new(input)),
        })
    }

    fn parse_primary(&mut self) -> Result<Expr<M>> {
        let Some(token) = self.peek().cloned() else { return Err(self.unexpected_token_error()) };
        let base = match token {
            Token::String(text) => Expr::Literal(Json::String(text.into())),
            Token::Variable(name) => Expr::Variable(name),
            Token::Number(digits) => Expr::Literal(Json::Number(digits.parse()?)),
            Token::Mark("$") => Expr::Root,
            Token::Mark("@") if self.filters == 0 => return Err(syntax_error("@ is not allowed in root expressions")),
            Token::Mark("@") => Expr::Current,
            Token::Mark("(") => {
                self.at += 1;
                let inner = self.parse_or()?;
                if !self.is_symbol_at(0, ")") {
                    return Err(self.unexpected_token_error());
                }
                inner
            }
            Token::Word(word) => match word.as_str() {
                "null" => Expr::Literal(Json::Null),
                "true" => Expr::Literal(Json::Bool(true)),
                "false" => Expr::Literal(Json::Bool(false)),
                _ if word.eq_ignore_ascii_case("last") => {
                    if self.subscripts == 0 {
                        return Err(syntax_error("LAST is allowed only in array subscripts"));
                    }
                    Expr::Last
                }
                _ if word.eq_ignore_ascii_case("exists") => {
                    self.at += 1;
                    self.expect("(")?;
                    self.enter_nesting()?;
                    let inner = self.parse_additive()?;
                    self.depth -= 1;
                    let inner = self.value(inner)?;
                    if !self.is_symbol_at(0, ")") {
                        return Err(self.unexpected_token_error());
                    }
                    self.at += 1;
                    return Ok(Expr::Exists(Box::new(inner)));
                }
                _ => return Err(self.unexpected_token_error()),
            },
            Token::Mark(_) => return Err(self.unexpected_token_error()),
        };
        self.at += 1;
        let mut accessors = Vec::new();
        while let Some(accessor) = self.parse_accessor()? {
            accessors.push(accessor);
        }
        Ok(if accessors.is_empty() { base } else { Expr::Path(Box::new(base), accessors) })
    }

    fn parse_accessor(&mut self) -> Result<Option<Accessor<M>>> {
        if self.eat("?") {
            self.expect("(")?;
            self.filters += 1;
            let condition = self.parse_or()?;
            self.filters -= 1;
            let condition = self.require_predicate(condition)?;
            self.expect(")")?;
            return Ok(Some(Accessor::Filter(condition)));
        }
        if self.eat("[") {
            let accessor = if self.eat("*") { Accessor::AnyElement } else { self.parse_subscripts()? };
            self.expect("]")?;
            return Ok(Some(accessor));
        }
        if !self.eat(".") {
            return Ok(None);
        }
        if self.eat("**") {
            return self.parse_recursive_wildcard().map(Some);
        }
        if self.eat("*") {
            return Ok(Some(Accessor::AnyMember));
        }
        let name = match self.peek().cloned() {
            Some(Token::String(name)) => name,
            Some(Token::Word(name)) if self.is_symbol_at(1, "(") => {
                self.at += 2;
                let method = Method::ALL.iter().find(|(known, _)| known.eq_ignore_ascii_case(&name));
                let Some((_, method)) = method else {
                    if name.eq_ignore_ascii_case("datetime") {
                        return self.parse_datetime_method().map(Some);
                    }
                    if PG17_METHODS.split(' ').any(|newer| newer.eq_ignore_ascii_case(&name)) {
                        let hint = "Use .double() or .datetime(), or cast the result in SQL.";
                        return Err(Error::unsupported(
                            format!("the jsonpath method .{name}() is not supported"),
                            hint,
                        ));
                    }
                    self.at -= 1;
                    return Err(self.unexpected_token_error());
                };
                self.expect(")")?;
                return Ok(Some(Accessor::Method((*method).into())));
            }
            Some(Token::Word(name)) => name,
            _ => return Err(self.unexpected_token_error()),
        };
        self.at += 1;
        Ok(Some(Accessor::Member(name)))
    }

    fn parse_subscripts(&mut self) -> Result<Accessor<M>> {
        self.enter_nesting()?;
        self.subscripts += 1;
        let mut list = Vec::new();
        loop {
            let from = self.parse_additive()?;
            let from = self.value(from)?;
            let to = if self.eat_word("to") {
                let to = self.parse_additive()?;
                Some(self.value(to)?)
            } else {
                None
            };
            list.push((from, to));
            if !self.eat(",") {
                break;
            }
        }
        self.subscripts -= 1;
        self.depth -= 1;
        Ok(Accessor::Elements(list))
    }

    /// After `.**`: `{2}`, `{2 to 5}`, `{last}`, or nothing for all levels.
    fn parse_recursive_wildcard(&mut self) -> Result<Accessor<M>> {
        if !self.eat("{") {
            return Ok(Accessor::Descendants(Some(0), None));
        }
        let first = self.parse_level_bound()?;
        let last = if self.eat_word("to") { self.parse_level_bound()? } else { first };
        self.expect("}")?;
        Ok(Accessor::Descendants(first, last))
    }

    fn parse_level_bound(&mut self) -> Result<Option<u32>> {
        if self.eat_word("last") {
            return Ok(None);
        }
        let Some(Token::Number(digits)) = self.peek() else { return Err(self.unexpected_token_error()) };
        let level = digits.parse().map_err(|_| self.unexpected_token_error())?;
        self.at += 1;
        Ok(Some(level))
    }
}

fn validate_regex_flags(flags: String) -> Result<String> {
    if let Some(other) = flags.chars().find(|flag| !"ismxq".contains(*flag)) {
        let message = "invalid input syntax for type jsonpath".to_string();
        return Err(syntax_error(message)
            .with_detail(format!("Unrecognized flag character \"{other}\" in LIKE_REGEX predicate.")));
    }
    if flags.contains('x') && !flags.contains('q') {
        let message = "XQuery \"x\" flag (expanded regular expressions) is not implemented";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    Ok(flags)
}
