//! Text to a path. One rule per strength of binding, from `||` down to accessors.

use super::lexer::{Token, syntax, tokens};
use super::{Accessor, Arithmetic, Comparison, Expr, Invocation, JsonPath, Method};
use crate::Json;
use crate::error::{Error, Result, SqlState};

/// The methods that PostgreSQL 17 has added.
const NEWER_METHODS: &str = "bigint boolean date decimal integer number string time time_tz timestamp timestamp_tz";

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
    let mut parser = Parser { datetime, tokens: tokens(text)?, at: 0, depth: 0, filters: 0, subscripts: 0 };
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
    let root = parser.or()?;
    if parser.at < parser.tokens.len() {
        return Err(parser.unexpected());
    }
    Ok(JsonPath { strict, root })
}

impl<M: From<Method>> Parser<M> {
    /// The rest of `.datetime(`.
    fn datetime(&mut self) -> Result<Accessor<M>> {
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

    fn is_mark(&self, ahead: usize, mark: &str) -> bool {
        matches!(self.tokens.get(self.at + ahead), Some((Token::Mark(found), _)) if *found == mark)
    }

    fn eat(&mut self, mark: &str) -> bool {
        let found = self.is_mark(0, mark);
        self.at += usize::from(found);
        found
    }

    fn expect(&mut self, mark: &str) -> Result<()> {
        if self.eat(mark) { Ok(()) } else { Err(self.unexpected()) }
    }

    fn is_word(&self, word: &str) -> bool {
        matches!(self.peek(), Some(Token::Word(found)) if found.eq_ignore_ascii_case(word))
    }

    fn eat_word(&mut self, word: &str) -> bool {
        let found = self.is_word(word);
        self.at += usize::from(found);
        found
    }

    fn unexpected(&self) -> Error {
        match self.tokens.get(self.at) {
            Some((_, text)) if self.at + 1 < self.tokens.len() => {
                syntax(format!("syntax error at or near \"{text}\" of jsonpath input"))
            }
            _ => syntax("syntax error at end of jsonpath input"),
        }
    }

    /// Both sides of `&&`, `||` and the like are conditions.
    fn condition(&self, expr: Expr<M>) -> Result<Expr<M>> {
        if expr.is_predicate() { Ok(expr) } else { Err(self.unexpected()) }
    }

    fn value(&self, expr: Expr<M>) -> Result<Expr<M>> {
        if expr.is_predicate() { Err(self.unexpected()) } else { Ok(expr) }
    }

    /// Begins one more level of nesting.
    fn enter(&mut self) -> Result<()> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, "jsonpath is nested too deeply"));
        }
        Ok(())
    }

    fn or(&mut self) -> Result<Expr<M>> {
        self.enter()?;
        let mut left = self.and()?;
        while self.eat("||") {
            let (first, second) = (self.condition(left)?, self.and()?);
            left = Expr::Or(Box::new(first), Box::new(self.condition(second)?));
        }
        self.depth -= 1;
        Ok(left)
    }

    fn and(&mut self) -> Result<Expr<M>> {
        let mut left = self.predicate()?;
        while self.eat("&&") {
            let (first, second) = (self.condition(left)?, self.predicate()?);
            left = Expr::And(Box::new(first), Box::new(self.condition(second)?));
        }
        Ok(left)
    }

    fn predicate(&mut self) -> Result<Expr<M>> {
        if self.eat("!") {
            if !self.is_mark(0, "(") && !self.is_word("exists") {
                return Err(self.unexpected());
            }
            let input = self.primary()?;
            return Ok(Expr::Not(Box::new(self.condition(input)?)));
        }
        let left = self.sum()?;
        if self.is_word("is") {
            self.at += 1;
            if !self.eat_word("unknown") {
                return Err(self.unexpected());
            }
            return Ok(Expr::IsUnknown(Box::new(self.condition(left)?)));
        }
        if self.eat_word("starts") {
            if !self.eat_word("with") {
                return Err(self.unexpected());
            }
            let right = match self.peek() {
                Some(Token::String(_) | Token::Variable(_)) => self.primary()?,
                _ => return Err(self.unexpected()),
            };
            return Ok(Expr::StartsWith(Box::new(self.value(left)?), Box::new(right)));
        }
        if self.eat_word("like_regex") {
            let pattern = self.string()?;
            let flags = if self.eat_word("flag") { self.string()? } else { String::new() };
            return Ok(Expr::LikeRegex(Box::new(self.value(left)?), pattern, checked_flags(flags)?));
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
        let Some((_, operator)) = operators.into_iter().find(|(mark, _)| self.is_mark(0, mark)) else {
            return Ok(left);
        };
        self.at += 1;
        let (left, right) = (self.value(left)?, self.sum()?);
        Ok(Expr::Compare(operator, Box::new(left), Box::new(self.value(right)?)))
    }

    fn string(&mut self) -> Result<String> {
        let Some(Token::String(text)) = self.peek().cloned() else { return Err(self.unexpected()) };
        self.at += 1;
        Ok(text)
    }

    fn sum(&mut self) -> Result<Expr<M>> {
        let mut left = self.product()?;
        loop {
            let operator = match () {
                () if self.eat("+") => Arithmetic::Add,
                () if self.eat("-") => Arithmetic::Sub,
                () => return Ok(left),
            };
            let (first, second) = (self.value(left)?, self.product()?);
            left = Expr::Binary(operator, Box::new(first), Box::new(self.value(second)?));
        }
    }

    fn product(&mut self) -> Result<Expr<M>> {
        let mut left = self.signed()?;
        loop {
            let operator = match () {
                () if self.eat("*") => Arithmetic::Mul,
                () if self.eat("/") => Arithmetic::Div,
                () if self.eat("%") => Arithmetic::Rem,
                () => return Ok(left),
            };
            let (first, second) = (self.value(left)?, self.signed()?);
            left = Expr::Binary(operator, Box::new(first), Box::new(self.value(second)?));
        }
    }

    fn signed(&mut self) -> Result<Expr<M>> {
        let negative = self.is_mark(0, "-");
        if !negative && !self.is_mark(0, "+") {
            return self.primary();
        }
        self.at += 1;
        self.enter()?;
        let input = self.signed()?;
        self.depth -= 1;
        // A sign before a number belongs to it.
        Ok(match self.value(input)? {
            Expr::Literal(Json::Number(number)) => {
                Expr::Literal(Json::Number(if negative { number.neg() } else { number }))
            }
            input => Expr::Sign(negative, Box::new(input)),
        })
    }

    fn primary(&mut self) -> Result<Expr<M>> {
        let Some(token) = self.peek().cloned() else { return Err(self.unexpected()) };
        let base = match token {
            Token::String(text) => Expr::Literal(Json::String(text.into())),
            Token::Variable(name) => Expr::Variable(name),
            Token::Number(digits) => Expr::Literal(Json::Number(digits.parse()?)),
            Token::Mark("$") => Expr::Root,
            Token::Mark("@") if self.filters == 0 => return Err(syntax("@ is not allowed in root expressions")),
            Token::Mark("@") => Expr::Current,
            Token::Mark("(") => {
                self.at += 1;
                let inner = self.or()?;
                if !self.is_mark(0, ")") {
                    return Err(self.unexpected());
                }
                inner
            }
            Token::Word(word) => match word.as_str() {
                "null" => Expr::Literal(Json::Null),
                "true" => Expr::Literal(Json::Bool(true)),
                "false" => Expr::Literal(Json::Bool(false)),
                _ if word.eq_ignore_ascii_case("last") => {
                    if self.subscripts == 0 {
                        return Err(syntax("LAST is allowed only in array subscripts"));
                    }
                    Expr::Last
                }
                _ if word.eq_ignore_ascii_case("exists") => {
                    self.at += 1;
                    self.expect("(")?;
                    self.enter()?;
                    let inner = self.sum()?;
                    self.depth -= 1;
                    let inner = self.value(inner)?;
                    if !self.is_mark(0, ")") {
                        return Err(self.unexpected());
                    }
                    self.at += 1;
                    return Ok(Expr::Exists(Box::new(inner)));
                }
                _ => return Err(self.unexpected()),
            },
            Token::Mark(_) => return Err(self.unexpected()),
        };
        self.at += 1;
        let mut accessors = Vec::new();
        while let Some(accessor) = self.accessor()? {
            accessors.push(accessor);
        }
        Ok(if accessors.is_empty() { base } else { Expr::Path(Box::new(base), accessors) })
    }

    fn accessor(&mut self) -> Result<Option<Accessor<M>>> {
        if self.eat("?") {
            self.expect("(")?;
            self.filters += 1;
            let condition = self.or()?;
            self.filters -= 1;
            let condition = self.condition(condition)?;
            self.expect(")")?;
            return Ok(Some(Accessor::Filter(condition)));
        }
        if self.eat("[") {
            let accessor = if self.eat("*") { Accessor::AnyElement } else { self.subscripts()? };
            self.expect("]")?;
            return Ok(Some(accessor));
        }
        if !self.eat(".") {
            return Ok(None);
        }
        if self.eat("**") {
            return self.descendants().map(Some);
        }
        if self.eat("*") {
            return Ok(Some(Accessor::AnyMember));
        }
        let name = match self.peek().cloned() {
            Some(Token::String(name)) => name,
            Some(Token::Word(name)) if self.is_mark(1, "(") => {
                self.at += 2;
                let method = Method::ALL.iter().find(|(known, _)| known.eq_ignore_ascii_case(&name));
                let Some((_, method)) = method else {
                    if name.eq_ignore_ascii_case("datetime") {
                        return self.datetime().map(Some);
                    }
                    if NEWER_METHODS.split(' ').any(|newer| newer.eq_ignore_ascii_case(&name)) {
                        let hint = "Use .double() or .datetime(), or cast the result in SQL.";
                        return Err(Error::unsupported(
                            format!("the jsonpath method .{name}() is not supported"),
                            hint,
                        ));
                    }
                    self.at -= 1;
                    return Err(self.unexpected());
                };
                self.expect(")")?;
                return Ok(Some(Accessor::Method((*method).into())));
            }
            Some(Token::Word(name)) => name,
            _ => return Err(self.unexpected()),
        };
        self.at += 1;
        Ok(Some(Accessor::Member(name)))
    }

    fn subscripts(&mut self) -> Result<Accessor<M>> {
        self.enter()?;
        self.subscripts += 1;
        let mut list = Vec::new();
        loop {
            let from = self.sum()?;
            let from = self.value(from)?;
            let to = if self.eat_word("to") {
                let to = self.sum()?;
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
    fn descendants(&mut self) -> Result<Accessor<M>> {
        if !self.eat("{") {
            return Ok(Accessor::Descendants(Some(0), None));
        }
        let first = self.level()?;
        let last = if self.eat_word("to") { self.level()? } else { first };
        self.expect("}")?;
        Ok(Accessor::Descendants(first, last))
    }

    fn level(&mut self) -> Result<Option<u32>> {
        if self.eat_word("last") {
            return Ok(None);
        }
        let Some(Token::Number(digits)) = self.peek() else { return Err(self.unexpected()) };
        let level = digits.parse().map_err(|_| self.unexpected())?;
        self.at += 1;
        Ok(Some(level))
    }
}

fn checked_flags(flags: String) -> Result<String> {
    if let Some(other) = flags.chars().find(|flag| !"ismxq".contains(*flag)) {
        let message = "invalid input syntax for type jsonpath".to_string();
        return Err(
            syntax(message).with_detail(format!("Unrecognized flag character \"{other}\" in LIKE_REGEX predicate."))
        );
    }
    if flags.contains('x') && !flags.contains('q') {
        let message = "XQuery \"x\" flag (expanded regular expressions) is not implemented";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    Ok(flags)
}
