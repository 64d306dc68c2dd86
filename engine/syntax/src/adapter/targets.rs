//! Subscripts in the targets of SET and in the column list of INSERT, where sqlparser reads only names. See [`ASSIGNMENT_TARGET_MARKER`].

use super::token_rewrites::{
    ASSIGNMENT_TARGET_MARKER, index_after_closing_bracket, insert_tokens, significant_token_indexes,
    token_positioned_after,
};
use crate::lex::position::{SourceText, byte_range_of};
use crate::lex::token_cursor::is_word;
use quorate_types::error::Result;
use sqlparser::ast::{Expr, Ident};
use sqlparser::tokenizer::{Token, TokenWithSpan, Whitespace};
use std::ops::Range;

/// The most tokens that are packed into one name. The stack that is reserved for a statement does not account for them.
const MAX_PACKED_TOKENS: usize = 48;

pub(crate) fn rewrite_subscripted_targets(tokens: &mut Vec<TokenWithSpan>) {
    if !tokens.iter().any(|token| token.token == Token::LBracket) {
        return;
    }
    let places = significant_token_indexes(tokens);
    let token = |at: usize| places.get(at).map(|place| &tokens[*place].token);
    let (assigned, listed) = find_subscripted_targets(&token, places.len());
    for steps in listed.into_iter().filter(|steps| (1..=MAX_PACKED_TOKENS).contains(&steps.len())) {
        let own = &places[steps];
        // A mark has no text that could be read again. The statement is refused instead.
        if own.iter().any(|place| matches!(&tokens[*place].token, Token::Word(word) if word.value.starts_with('\0'))) {
            continue;
        }
        // Each token stays at its distance from the first, so that `parse_indirection` gives it its own span again.
        let (span, mut text) = (tokens[own[0]].span.union(&tokens[own[own.len() - 1]].span), String::new());
        for token in own.iter().map(|place| &tokens[*place]) {
            let offset = token.span.start.column.saturating_sub(span.start.column) as usize;
            text.extend(std::iter::repeat_n(' ', offset.saturating_sub(text.len())));
            text.push_str(&token_text(&token.token));
        }
        own.iter().for_each(|place| tokens[*place].token = Token::Whitespace(Whitespace::Space));
        tokens[own[0]].token = Token::Period;
        tokens[own[1]] =
            TokenWithSpan::new(Token::make_word(&format!("{ASSIGNMENT_TARGET_MARKER}{text}"), Some('"')), span);
    }
    let before = |at: usize| {
        [Token::Eq, Token::make_word(ASSIGNMENT_TARGET_MARKER, Some('"'))]
            .map(|new| (places[at], token_positioned_after(&tokens[places[at]], new)))
    };
    let added = assigned.into_iter().flat_map(before).collect();
    insert_tokens(tokens, added);
}

/// The subscripts and fields in a part of a target's name, as those of an expression; `None` if the part is a plain name.
pub fn parse_indirection(part: &Ident) -> Result<Option<Expr>> {
    let Some(steps) = part.value.strip_prefix(ASSIGNMENT_TARGET_MARKER) else { return Ok(None) };
    let base = byte_range_of(part.span).map_or(0, |bytes| bytes.start.saturating_sub(1));
    crate::front::parse_with_sqlparser_rule(SourceText::new(""), (&format!("a{steps}"), base), |parser| {
        parser.parse_expr()
    })
    .map(Some)
}

/// Finds the targets with subscripts: the first bracket of each target before `=`, and the tokens from the first
/// bracket on of each target in a column list.
fn find_subscripted_targets<'t>(
    token: &impl Fn(usize) -> Option<&'t Token>,
    count: usize,
) -> (Vec<usize>, Vec<Range<usize>>) {
    let is = |at: usize, word: &str| token(at).is_some_and(|token| is_word(token, word));
    let (mut assigned, mut listed) = (Vec::new(), Vec::new());
    // `set` may be the name of a column, too.
    let (mut depth, mut set_depth, mut in_update) = (0_i32, None, false);
    for at in 0..count {
        match token(at) {
            Some(Token::LParen | Token::LBracket) => depth += 1,
            Some(Token::RParen | Token::RBracket) => depth -= 1,
            _ => {}
        }
        let ends_list = token(at) == Some(&Token::SemiColon) || is(at, "where") || is(at, "returning");
        if set_depth.is_some_and(|own| depth < own || depth == own && ends_list) {
            set_depth = None;
        }
        let begins_list = is(at, "set") && std::mem::take(&mut in_update);
        in_update |= is(at, "update");
        if begins_list {
            set_depth = Some(depth);
        }
        if begins_list || set_depth == Some(depth) && token(at) == Some(&Token::Comma) {
            assigned.extend(
                indirection_token_range(token, at + 1)
                    .filter(|it| !it.is_empty() && token(it.end) == Some(&Token::Eq))
                    .map(|it| it.start),
            );
            listed.extend(target_list_indirections(token, at + 1).into_iter().flatten());
        } else if is(at, "insert") {
            // INSERT INTO name AS alias, or INSERT alone in MERGE.
            let behind_name =
                if is(at + 1, "into") { indirection_token_range(token, at + 2).map(|it| it.end) } else { Some(at + 1) };
            let open = behind_name.map(|at| if is(at, "as") { at + 2 } else { at });
            listed.extend(open.and_then(|open| target_list_indirections(token, open)).into_iter().flatten());
        }
    }
    (assigned, listed)
}

/// The subscripts and fields of each target in a parenthesized list; `None` if the list holds anything but targets.
fn target_list_indirections<'t>(token: &impl Fn(usize) -> Option<&'t Token>, open: usize) -> Option<Vec<Range<usize>>> {
    let (mut found, mut at) = (Vec::new(), open);
    while token(at) == Some(if at == open { &Token::LParen } else { &Token::Comma }) {
        let own = indirection_token_range(token, at + 1)?;
        at = own.end;
        found.push(own);
    }
    (token(at) == Some(&Token::RParen)).then_some(found)
}

/// Of the target that begins at `at`, the subscripts and fields from its first bracket to its end.
fn indirection_token_range<'t>(token: &impl Fn(usize) -> Option<&'t Token>, mut at: usize) -> Option<Range<usize>> {
    let is_name = |at: usize| matches!(token(at), Some(Token::Word(_)));
    if !is_name(at) {
        return None;
    }
    let mut first = None;
    at += 1;
    loop {
        at = match token(at) {
            Some(Token::Period) if is_name(at + 1) => at + 2,
            Some(Token::LBracket) => {
                first.get_or_insert(at);
                index_after_closing_bracket(token, at)?
            }
            _ => return Some(first.unwrap_or(at)..at),
        };
    }
}

fn token_text(token: &Token) -> String {
    match token {
        Token::SingleQuotedString(text) => format!("'{}'", text.replace('\'', "''")),
        Token::Word(word) if word.quote_style.is_some() => format!("\"{}\"", word.value.replace('"', "\"\"")),
        other => other.to_string(),
    }
}
