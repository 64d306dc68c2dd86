//! The grammar of constraints that sqlparser lacks: SET CONSTRAINTS, ALTER CONSTRAINT, and expressions in ON CONFLICT.
//!
//! sqlparser's tree holds only names in the target of ON CONFLICT, and its dialects have no hook there. So any other key
//! travels as one name, in quotes that no text can have, and [`conflict_key`] reads it.

use super::StatementKind;
use super::definition::TableAction;
use crate::error::is_significant;
use crate::lex::place::{Places, bytes_of};
use crate::lex::token_cursor::{Cursor, is_word};
use quorate_types::error::Result;
use sqlparser::ast;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan};
use std::ops::Range;

/// The quote of a name that holds the text of a key.
const KEY: char = '[';

/// After SET CONSTRAINTS.
pub(super) fn set_constraints(cursor: &mut Cursor<'_>) -> Result<StatementKind> {
    let mut names = Vec::new();
    if !cursor.eat("all") {
        loop {
            let mut name = (None, cursor.name()?);
            if cursor.eat_token(&Token::Period) {
                name = (Some(name.1), cursor.name()?);
            }
            names.push(name);
            if !cursor.eat_token(&Token::Comma) {
                break;
            }
        }
    }
    let deferred = cursor.eat("deferred");
    if !deferred {
        cursor.expect("immediate")?;
    }
    Ok(StatementKind::SetConstraints { names, deferred })
}

/// After ALTER CONSTRAINT.
pub(super) fn alter_constraint(cursor: &mut Cursor<'_>) -> Result<TableAction> {
    let name = cursor.parse(|parser| parser.parse_identifier())?;
    let characteristics = cursor.parse(|parser| parser.parse_constraint_characteristics())?;
    Ok(TableAction::AlterConstraint { name, characteristics })
}

/// The tokens with one name for each key of ON CONFLICT that is more than a name; `None` if there is no such key.
pub(crate) fn pack_conflict_keys(places: Places<'_>, tokens: &[TokenWithSpan]) -> Option<Vec<TokenWithSpan>> {
    let starts = (0..tokens.len()).filter(|at| is_word(&tokens[*at].token, "conflict"));
    let keys: Vec<Range<usize>> = starts.filter_map(|at| target_keys(tokens, at)).flatten().collect();
    let (mut packed, mut copied) = (Vec::new(), 0);
    for key in keys.into_iter().filter(|key| key.len() > 1) {
        let span = Span::new(tokens[key.start].span.start, tokens[key.end - 1].span.end);
        let (start, end) = places.span(span)?;
        packed.extend_from_slice(tokens.get(copied..key.start)?);
        packed.push(TokenWithSpan { token: Token::make_word(places.text(start, end), Some(KEY)), span });
        copied = key.end;
    }
    (copied > 0).then(|| [&packed, &tokens[copied..]].concat())
}

/// The tokens of each key in `ON CONFLICT (...) [WHERE ...] DO`, whose second word is at `conflict`.
fn target_keys(tokens: &[TokenWithSpan], conflict: usize) -> Option<Vec<Range<usize>>> {
    let before = tokens[..conflict].iter().rfind(|token| is_significant(token))?;
    let mut rest = tokens.iter().enumerate().skip(conflict + 1).filter(|(_, token)| is_significant(token));
    if !is_word(&before.token, "on") || rest.next()?.1.token != Token::LParen {
        return None;
    }
    let (mut keys, mut key, mut depth) = (Vec::new(), None::<Range<usize>>, 0_usize);
    for (at, token) in rest.by_ref() {
        match token.token {
            Token::Comma | Token::RParen if depth == 0 => keys.extend(key.take()),
            _ => key = Some(key.map_or(at, |key| key.start)..at + 1),
        }
        match token.token {
            Token::LParen | Token::LBracket => depth += 1,
            Token::RParen | Token::RBracket if depth == 0 => break,
            Token::RParen | Token::RBracket => depth -= 1,
            _ => {}
        }
    }
    // The condition of a join may call a function of this name, but DO follows no query before another ON.
    let (_, next) = rest.find(|(_, token)| is_word(&token.token, "do") || is_word(&token.token, "on"))?;
    is_word(&next.token, "do").then_some(keys)
}

/// The key that a name in the target of ON CONFLICT holds; `None` if it is a plain name.
pub fn conflict_key(places: Places<'_>, name: &ast::Ident) -> Result<Option<ast::IndexColumn>> {
    let part = (name.value.as_str(), bytes_of(name.span).map_or(0, |bytes| bytes.start));
    let parse = || crate::front::parse_part(places, part, |parser| parser.parse_create_index_expr());
    (name.quote_style == Some(KEY)).then(parse).transpose()
}
