//! A second opinion on a statement that the parser cannot read: is it valid in PostgreSQL, or with Quorate's own
//! clauses?
//!
//! ```text
//!   not valid                                the syntax error stands
//!   too ambiguous for its length             54000
//!   valid with a form of `newer.txt`         0A000, with the name of that form
//!   valid ─► read again, now that the grammar has told names from keywords, and has dropped and added words
//!              └► still not readable: 0A000
//! ```
//! `postgres.ebnf` is the grammar and `rules.rs` reads it. `classes.rs` says which of its terminals a token is, and
//! `recognizer.rs` finds a derivation. Statements that are read at once never come here.
//!
//! Invariant: the grammar has every statement that can hold an expression or a type, since any of those may need the
//! second attempt.

mod classes;
mod recognizer;
mod rules;

use crate::adapter::marks;
use crate::error::is_significant;
use crate::lex::tokens::tokenize;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::meter;
use recognizer::{Derivation, TokenRole, TooManySteps};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{self, Span, Token, TokenWithSpan};

/// A statement that PostgreSQL reads.
pub(crate) enum ValidPostgresStatement {
    /// The statement's tokens, with keywords that serve as names unmarked, and with the grammar's rewritings applied.
    Tokens {
        tokens: Vec<TokenWithSpan>,
        /// The grammar has not looked at the end of the statement, which may be invalid.
        has_tail: bool,
    },
    /// Quorate lacks this kind of statement; the words that name the kind.
    Absent(String),
    /// The statement has syntax of PostgreSQL 16 to 18 that Quorate lacks: the refusal, and the place of that syntax.
    Newer(Error, Span),
}

/// Recognizes the tokens of one statement; `None` if PostgreSQL would answer with a syntax error too.
pub(crate) fn recognize(tokens: &[TokenWithSpan]) -> Result<Option<ValidPostgresStatement>> {
    let derived = meter::with_temporary_memory(|| recognizer::derive(&classes::classify(tokens)));
    let derivation = derived.map_err(|TooManySteps| {
        let error = Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the statement can be read in too many ways");
        error.with_hint("Split it, or put its parts in parentheses.")
    })?;
    Ok(derivation.and_then(|derivation| apply_derivation(tokens, derivation)))
}

fn apply_derivation(tokens: &[TokenWithSpan], derivation: Derivation) -> Option<ValidPostgresStatement> {
    let Derivation { roles, mut added, newer, rest, has_tail } = derivation;
    let mut significant = tokens.iter().filter(|token| is_significant(token));
    if let Some((at, key)) = newer {
        let first = significant.nth(at)?;
        let (name, hint) = newer_pg_syntax_info(key)?;
        let name = name.replace("{}", &first.token.to_string().to_uppercase());
        let refusal = Error::unsupported(format!("{name} is not supported"), hint);
        return Some(ValidPostgresStatement::Newer(refusal, first.span));
    }
    if let Some(at) = rest {
        let head: Vec<String> = significant.take(at).map(|word| word.token.to_string().to_uppercase()).collect();
        return Some(ValidPostgresStatement::Absent(head.join(" ").replace(" OR REPLACE", "")));
    }
    let mut plain = Vec::new();
    for (at, TokenWithSpan { token, span }) in significant.enumerate() {
        meter::spend_or_unwind(1);
        let mut put = |token| plain.push(TokenWithSpan::new(token, *span));
        match (roles.get(&at), token) {
            (Some(TokenRole::Noise), _) => {}
            (Some(TokenRole::Name), Token::Word(word)) => {
                put(Token::Word(tokenizer::Word { keyword: Keyword::NoKeyword, ..word.clone() }));
            }
            (Some(TokenRole::Table), _) => {
                [Token::make_keyword("SELECT"), Token::Mul, Token::make_keyword("FROM")].into_iter().for_each(put);
            }
            _ => put(token.clone()),
        }
        while let Some((_, words)) = added.pop_if(|(before, _)| *before == at + 1) {
            let span = Span::new(span.end, span.end);
            plain.extend(
                words.iter().copied().filter_map(token_for_inserted_word).map(|token| TokenWithSpan::new(token, span)),
            );
        }
    }
    Some(ValidPostgresStatement::Tokens { tokens: plain, has_tail })
}

/// The name and the hint that `newer.txt` has for a key.
fn newer_pg_syntax_info(key: &str) -> Option<(&'static str, &'static str)> {
    include_str!("newer.txt").lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" | ")?.split_once(" | "))
}

/// The token of a keyword, a `'symbol'` or a `$MARK` between braces.
fn token_for_inserted_word(word: &str) -> Option<Token> {
    match word.strip_prefix('$') {
        Some(mark) => Some(marks::placeholder_token(mark)),
        None => tokenize(word.trim_matches('\'')).ok()?.pop().map(|it| it.token),
    }
}
