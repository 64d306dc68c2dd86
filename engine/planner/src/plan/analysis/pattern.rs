//! The text that all matches of a pattern begin with, so that an ordered index can find them.
//!
//! ```text
//!   name LIKE 'a!_b%' ESCAPE '!'      a_b
//!   name ~ '^ab+c'                    ab
//!   starts_with(name, 'ab')           ab
//! ```
//! Invariant: a prefix may be too short, never too long. The condition is still tested on each row.

use crate::plan::Expr;
use quorate_types::Value;
use quorate_types::like::escape_char;

/// The case-sensitive pattern of a condition.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Pattern {
    Like { pattern: Expr, escape: Option<Expr> },
    Regex(Expr),
    StartsWith(Expr),
}

/// The fixed beginning of a pattern.
pub(crate) struct PatternPrefix {
    pub text: String,
    /// The pattern matches every text that begins so.
    pub is_sufficient: bool,
}

impl Pattern {
    /// The text that a condition matches against a pattern, and that pattern.
    pub(crate) fn of(condition: &Expr) -> Option<(&Expr, Pattern)> {
        match condition {
            Expr::Like { input, pattern, escape, case_insensitive: false, negated: false } => {
                Some((input, Pattern::Like { pattern: Expr::clone(pattern), escape: escape.as_deref().cloned() }))
            }
            Expr::Regex { input, pattern, case_insensitive: false, negated: false } => {
                Some((input, Pattern::Regex(Expr::clone(pattern))))
            }
            Expr::Call { function, args, .. } if function.name() == "starts_with" => {
                Some((args.first()?, Pattern::StartsWith(args.get(1)?.clone())))
            }
            _ => None,
        }
    }

    /// The expression of the pattern's text.
    pub(crate) fn expr(&self) -> &Expr {
        let (Pattern::Like { pattern, .. } | Pattern::Regex(pattern) | Pattern::StartsWith(pattern)) = self;
        pattern
    }

    /// The prefix, unless it is empty or `value_of` does not know the pattern.
    pub(crate) fn prefix(&self, value_of: &dyn Fn(&Expr) -> Option<Value>) -> Option<PatternPrefix> {
        let pattern = value_of(self.expr())?;
        let pattern = pattern.as_str()?;
        let prefix = match self {
            Pattern::Like { escape: None, .. } => like_prefix(pattern, Some('\\'))?,
            Pattern::Like { escape: Some(escape), .. } => {
                like_prefix(pattern, escape_char(value_of(escape)?.as_str()?).ok()?)?
            }
            Pattern::Regex(_) => regex_prefix(pattern)?,
            Pattern::StartsWith(_) => PatternPrefix { text: pattern.to_owned(), is_sufficient: true },
        };
        (!prefix.text.is_empty()).then_some(prefix)
    }
}

/// `None` if the pattern ends with its escape character, which is an error.
fn like_prefix(pattern: &str, escape: Option<char>) -> Option<PatternPrefix> {
    let mut text = String::new();
    let mut rest = pattern.chars();
    while let Some(character) = rest.next() {
        match character {
            _ if Some(character) == escape => text.push(rest.next()?),
            '%' => return Some(PatternPrefix { text, is_sufficient: rest.as_str().is_empty() }),
            '_' => break,
            _ => text.push(character),
        }
    }
    Some(PatternPrefix { text, is_sufficient: false })
}

/// The plain characters after a leading `^`. An alternative need not be anchored, so a pattern with `|` has none.
fn regex_prefix(pattern: &str) -> Option<PatternPrefix> {
    let anchored = pattern.strip_prefix('^')?;
    if anchored.contains('|') {
        return None;
    }
    let mut text = String::new();
    let mut rest = anchored.chars().peekable();
    while let Some(character) = rest.next() {
        match character {
            '\\' if let Some(quoted) = rest.next_if(char::is_ascii_punctuation) => text.push(quoted),
            // These make the character before them optional, even if a comment in parentheses comes first.
            '*' | '?' | '{' | '(' => {
                text.pop();
                return Some(PatternPrefix { text, is_sufficient: false });
            }
            '\\' | '.' | '[' | ')' | '+' | '^' | '$' => return Some(PatternPrefix { text, is_sufficient: false }),
            _ => text.push(character),
        }
    }
    Some(PatternPrefix { text, is_sufficient: true })
}
