//! The tokens of a body, and the code that has been made of them so far.

use super::code::{
    AssignmentTarget, EmbeddedSql, EmbeddedSqlId, EmbeddedSqlKind, Instruction, Op, RoutineCode, RoutineSignature,
    VariableScope,
};
use crate::lex::lexer::{Lexer, RareToken, Token};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;

#[derive(Clone, Copy)]
pub(super) struct BodyToken {
    pub token: Token,
    pub start: usize,
    pub end: usize,
    pub line: u32,
}

/// The tokens of a text. Unlike in SQL, `..` is one.
pub(super) fn tokenize_body(text: &str) -> Result<Vec<BodyToken>> {
    let (mut pieces, mut base, mut lexer) = (Vec::new(), 0, Lexer::new(text));
    let (mut counted, mut line) = (0, 1);
    while let Some(lexeme) = lexer.next() {
        let (start, mut end) = (base + lexeme.start, base + lexeme.end);
        if let Token::Other(RareToken::Unterminated(what)) = lexeme.token {
            return Err(syntax_error(format!("unterminated {what}")));
        }
        if text[start..].starts_with("..") {
            (end, base) = (start + 2, start + 2);
            lexer = Lexer::new(&text[base..]);
        }
        line += text[counted..start].matches('\n').count() as u32;
        counted = start;
        pieces.push(BodyToken { token: lexeme.token, start, end, line });
    }
    Ok(pieces)
}

pub(super) fn syntax_error(message: impl Into<String>) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, message.into())
}

/// A block or loop that is being read.
pub(super) struct OpenConstruct {
    pub label: String,
    /// For a loop, the step that CONTINUE jumps to.
    pub again: Option<usize>,
    /// The jumps to its end.
    pub exits: Vec<usize>,
}

pub(super) struct BodyParser<'a> {
    pub heading: &'a RoutineSignature<'a>,
    pub body: &'a str,
    pub pieces: Vec<BodyToken>,
    pub at: usize,
    pub code: RoutineCode,
    pub scope: VariableScope,
    pub open: Vec<OpenConstruct>,
    /// The cursors that were declared with a query, by slot: the query, and the slots of its arguments.
    pub cursors: BTreeMap<usize, (EmbeddedSqlId, Vec<usize>)>,
    /// The current nesting of statements.
    pub depth: usize,
    /// The line and kind of the statement that is being read.
    pub place: (u32, &'static str),
}

impl<'a> BodyParser<'a> {
    /// The text of the token `ahead` tokens after the next one; empty at the end.
    pub fn text(&self, ahead: usize) -> &'a str {
        self.pieces.get(self.at + ahead).map_or("", |piece| &self.body[piece.start..piece.end])
    }

    pub fn line(&self) -> u32 {
        self.pieces.get(self.at).or(self.pieces.last()).map_or(1, |piece| piece.line)
    }

    /// Whether the token `ahead` tokens after the next one is this word or symbol.
    pub fn is_word_at(&self, ahead: usize, word: &str) -> bool {
        self.text(ahead).eq_ignore_ascii_case(word)
    }

    pub fn next_is_any_of(&self, words: &[&str]) -> bool {
        words.iter().any(|word| self.is_word_at(0, word))
    }

    /// Consumes the space-separated words if all of them come next.
    pub fn eat(&mut self, words: &str) -> bool {
        let matches = words.split(' ').enumerate().all(|(ahead, word)| self.is_word_at(ahead, word));
        self.at += if matches { words.split(' ').count() } else { 0 };
        matches
    }

    pub fn expect(&mut self, words: &str) -> Result<()> {
        words.split(' ').try_for_each(|word| if self.eat(word) { Ok(()) } else { Err(self.unexpected_token_error()) })
    }

    pub fn unexpected_token_error(&self) -> Error {
        self.error_at_next_token("syntax error")
    }

    /// An error about the next token.
    pub fn error_at_next_token(&self, message: &str) -> Error {
        match self.text(0) {
            "" => syntax_error(format!("{message} at end of input")),
            text => syntax_error(format!("{message} at or near \"{text}\"")),
        }
    }

    /// The token `ahead` tokens after the next one, if it is a name; `$1` counts as one.
    pub fn name_at(&self, ahead: usize) -> Option<String> {
        let text = self.text(ahead);
        match self.pieces.get(self.at + ahead)?.token {
            Token::Word | Token::Placeholder => Some(text.to_lowercase()),
            Token::Quoted => Some(text[1..text.len() - 1].replace("\"\"", "\"")),
            _ => None,
        }
    }

    pub fn name(&mut self) -> Result<String> {
        let name = self.name_at(0).ok_or_else(|| self.unexpected_token_error())?;
        self.at += 1;
        Ok(name)
    }

    /// The parts of the dotted name that comes next, without taking it.
    pub fn peek_dotted_name(&self) -> Vec<String> {
        let mut parts = Vec::from_iter(self.name_at(0));
        while !parts.is_empty()
            && self.is_word_at(2 * parts.len() - 1, ".")
            && let Some(part) = self.name_at(2 * parts.len())
        {
            parts.push(part);
        }
        parts
    }

    /// Takes a string literal, if one comes next.
    pub fn take_string_literal(&mut self) -> Result<Option<String>> {
        let token = self.pieces.get(self.at).map(|piece| piece.token);
        if !matches!(token, Some(Token::Text | Token::Other(RareToken::String | RareToken::Dollars))) {
            return Ok(None);
        }
        let text = crate::front::parse_text_with_rule(self.text(0), |cursor| cursor.parse_string_literal())?;
        self.at += 1;
        Ok(Some(text))
    }

    /// The text of the tokens from `first` up to the next one.
    pub fn text_since(&self, first: usize) -> &'a str {
        if first < self.at { &self.body[self.pieces[first].start..self.pieces[self.at - 1].end] } else { "" }
    }

    /// Takes the tokens before the first of `ends` that stands outside of parentheses and CASE.
    pub fn take_text_until(&mut self, ends: &[&str]) -> Result<&'a str> {
        let (first, mut depth, mut cases) = (self.at, 0usize, 0usize);
        loop {
            let is_label = self.at > first && matches!(self.text_since(self.at - 1), "." | "as" | "AS");
            let text = self.text(0);
            if depth == 0 && (cases == 0 && !is_label || text == ";") && self.next_is_any_of(ends) {
                return Ok(self.text_since(first));
            }
            match text {
                "(" | "[" => depth += 1,
                ")" | "]" if depth > 0 => depth -= 1,
                "" | ";" | ")" | "]" if depth > 0 || text.starts_with([')', ']']) => {
                    return Err(self.error_at_next_token("mismatched parentheses"));
                }
                "" if ends.contains(&";") => return Err(self.unexpected_token_error()),
                "" | ";" => {
                    return Err(syntax_error(format!(
                        "missing \"{}\" at end of SQL expression",
                        ends[0].to_uppercase()
                    )));
                }
                _ if is_label => {}
                _ if self.is_word_at(0, "case") => cases += 1,
                _ if self.is_word_at(0, "end") => cases = cases.saturating_sub(1),
                _ => {}
            }
            self.at += 1;
        }
    }

    pub fn add_sql(&mut self, text: String, purpose: EmbeddedSqlKind) -> EmbeddedSqlId {
        self.code.sql.push(EmbeddedSql { text, scope: self.scope, purpose });
        self.code.sql.len() - 1
    }

    /// The expression before one of `ends`.
    pub fn parse_expression(&mut self, ends: &[&str]) -> Result<EmbeddedSqlId> {
        match self.take_text_until(ends)? {
            "" => Err(self.error_at_next_token("missing expression")),
            text => Ok(self.add_sql(format!("SELECT {text}"), EmbeddedSqlKind::Expression)),
        }
    }

    /// Expressions with commas between them, before one of `ends`.
    pub fn parse_expression_list(&mut self, ends: &[&str]) -> Result<Vec<EmbeddedSqlId>> {
        let ends = [ends, &[","]].concat();
        let mut list = vec![self.parse_expression(&ends)?];
        while self.eat(",") {
            list.push(self.parse_expression(&ends)?);
        }
        Ok(list)
    }

    /// The statement before one of `ends`.
    pub fn parse_sql_until(&mut self, ends: &[&str]) -> Result<EmbeddedSqlId> {
        match self.take_text_until(ends)? {
            "" => Err(self.error_at_next_token("missing SQL statement")),
            text => Ok(self.add_sql(text.to_owned(), EmbeddedSqlKind::Statement)),
        }
    }

    /// Takes the variable or field that comes next, if it is one.
    pub fn take_variable(&mut self) -> Option<AssignmentTarget> {
        let parts = self.peek_dotted_name();
        let (slot, taken) =
            self.code.resolve_variable(self.scope, &parts).filter(|(_, taken)| parts.len() <= taken + 1)?;
        self.at += 2 * parts.len() - 1;
        Some(AssignmentTarget { slot, field: parts.get(taken).cloned() })
    }

    /// A variable or field that may be assigned to.
    pub fn parse_assignment_target(&mut self) -> Result<AssignmentTarget> {
        let target = self.take_variable().ok_or_else(|| self.unknown_variable_error())?;
        self.check_assignable(target.slot).map(|()| target)
    }

    pub fn unknown_variable_error(&self) -> Error {
        match self.peek_dotted_name().join(".") {
            name if name.is_empty() => self.unexpected_token_error(),
            name => syntax_error(format!("\"{name}\" is not a known variable")),
        }
    }

    pub fn check_assignable(&self, slot: usize) -> Result<()> {
        let variable = &self.code.variables[slot];
        if variable.is_constant {
            let message = format!("variable \"{}\" is declared CONSTANT", variable.name);
            return Err(Error::new(SqlState::ERROR_IN_ASSIGNMENT, message));
        }
        Ok(())
    }

    pub fn parse_assignment_targets(&mut self) -> Result<Vec<AssignmentTarget>> {
        let mut targets = vec![self.parse_assignment_target()?];
        while self.eat(",") {
            targets.push(self.parse_assignment_target()?);
        }
        Ok(targets)
    }

    /// Appends a step and returns its index.
    pub fn emit(&mut self, op: Op) -> usize {
        self.code.steps.push(Instruction { op, line: self.place.0, place: self.place.1 });
        self.code.steps.len() - 1
    }

    /// Sets the target of an earlier jump to the next step.
    pub fn patch_jump(&mut self, jump: usize) {
        let here = self.code.steps.len();
        if let Op::Jump(to) | Op::JumpUnless(_, to) | Op::Next { exit: to, .. } = &mut self.code.steps[jump].op {
            *to = here;
        }
    }
}
