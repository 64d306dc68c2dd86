//! Expressions in the target of ON CONFLICT.
//!
//! sqlparser's tree holds only names there, and its dialects have no hook for it. So any other key is passed as one name,
//! in quotes that no text can contain, and [`unpack_conflict_key`] parses it for the binder.

use crate::error::is_significant;
use crate::lex::position::{SourceText, byte_range_of};
use crate::lex::token_cursor::is_word;
use quorate_types::error::Result;
use sqlparser::ast;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan};
use std::ops::Range;

/// The quote character of a name that carries the text of a key.
const CONFLICT_KEY_QUOTE: char = '[';

/// Replaces each key of ON CONFLICT that is more than a name by one name that carries its text. `None` if there is no
/// such key.
pub(super) fn pack_conflict_keys(places: SourceText<'_>, tokens: &[TokenWithSpan]) -> Option<Vec<TokenWithSpan>> {
    let starts = (0..tokens.len()).filter(|at| is_word(&tokens[*at].token, "conflict"));
    let keys: Vec<Range<usize>> = starts.filter_map(|at| conflict_target_key_ranges(tokens, at)).flatten().collect();
    let (mut packed, mut copied) = (Vec::new(), 0);
    for key in keys.into_iter().filter(|key| key.len() > 1) {
        let span = Span::new(tokens[key.start].span.start, tokens[key.end - 1].span.end);
        let (start, end) = places.span(span)?;
        packed.extend_from_slice(tokens.get(copied..key.start)?);
        packed.push(TokenWithSpan { token: Token::make_word(places.text(start, end), Some(CONFLICT_KEY_QUOTE)), span });
        copied = key.end;
    }
    (copied > 0).then(|| [&packed, &tokens[copied..]].concat())
}

/// The tokens of each key in `ON CONFLICT (...) [WHERE ...] DO`, whose second word is at `conflict`.
fn conflict_target_key_ranges(tokens: &[TokenWithSpan], conflict: usize) -> Option<Vec<Range<usize>>> {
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
    // A join condition may call a function named `conflict`. In that case another ON comes before any DO.
    let (_, next) = rest.find(|(_, token)| is_word(&token.token, "do") || is_word(&token.token, "on"))?;
    is_word(&next.token, "do").then_some(keys)
}

/// Parses the key that a name in the target of ON CONFLICT carries; `None` for a plain name.
pub fn unpack_conflict_key(places: SourceText<'_>, name: &ast::Ident) -> Result<Option<ast::IndexColumn>> {
    let part = (name.value.as_str(), byte_range_of(name.span).map_or(0, |bytes| bytes.start));
    let parse = || crate::front::parse_with_sqlparser_rule(places, part, |parser| parser.parse_create_index_expr());
    (name.quote_style == Some(CONFLICT_KEY_QUOTE)).then(parse).transpose()
}
