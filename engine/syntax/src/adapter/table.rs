//! Prepares CREATE TABLE and ALTER TABLE for sqlparser: removes clauses that it does not know, and refuses words that
//! it would silently drop.
//!
//! ```text
//!   ON DELETE SET NULL (a)            the list goes into `Statement::delete_sets`
//!   UNIQUE (a) WITH (fillfactor = 70) the options go into `Statement::key_options`
//!   CREATE TABLE t (a, b) AS          names get a type, which is not looked at
//!   a int AUTOINCREMENT               a syntax error: sqlparser reads the word, and drops it
//! ```

use super::elements::token_indexes_with_depth;
use super::token_rewrites::{insert_tokens, token_positioned_after};
use crate::error;
use crate::lex::depth::NestingDepth;
use crate::lex::position::SourceText;
use crate::lex::token_cursor::{TokenCursor, is_word};
use crate::statement::ddl::view::{ViewOptions, parse_options};
use quorate_types::error::{Error, Result};
use sqlparser::ast;
use sqlparser::tokenizer::{Location, Token, TokenWithSpan, Whitespace};
use std::borrow::Cow;
use std::ops::Range;

/// The columns that ON DELETE SET NULL or SET DEFAULT changes.
#[derive(Clone, Debug)]
pub struct OnDeleteSetColumns {
    /// The start of the referenced table's name, which identifies the foreign key.
    pub parent: Location,
    /// The columns to set.
    pub columns: Vec<ast::Ident>,
}

/// The storage options of a PRIMARY KEY, UNIQUE or EXCLUDE.
#[derive(Clone, Debug)]
pub struct KeyStorageOptions {
    /// The extent of the column or constraint, up to the options.
    pub place: Range<Location>,
    /// A column may have both a PRIMARY KEY and a UNIQUE.
    pub is_primary: bool,
    pub options: ViewOptions,
}

/// Takes the storage options out of the keys of CREATE TABLE or ALTER TABLE.
pub(super) fn take_key_options(
    places: SourceText<'_>,
    tokens: &mut Cow<'_, [TokenWithSpan]>,
    depth: NestingDepth,
) -> Result<Vec<KeyStorageOptions>> {
    let head = TokenCursor::new(places, tokens, depth);
    let level = match (1..4).any(|at| head.is_word(at, "table")) {
        true if head.is_word(0, "create") => 1,
        true if head.is_word(0, "alter") => 0,
        _ => return Ok(Vec::new()),
    };
    let (mut found, mut taken, mut start, mut is_primary) = (Vec::new(), Vec::new(), Location::empty(), None);
    for (at, own) in token_indexes_with_depth(tokens).filter(|(_, own)| *own <= level) {
        let TokenWithSpan { token, span } = &tokens[at];
        let mut cursor = TokenCursor::new(places, &tokens[at + 1..], depth);
        match (token, is_primary) {
            _ if own < level && is_word(token, "as") => break,
            _ if own < level || *token == Token::Comma => (start, is_primary) = (span.start, None),
            _ if ["primary", "unique", "exclude"].iter().any(|word| is_word(token, word)) => {
                is_primary = Some(is_word(token, "primary"));
            }
            (_, Some(is_primary))
                if is_word(token, "with") && cursor.peek().is_some_and(|it| it.token == Token::LParen) =>
            {
                found.push(KeyStorageOptions {
                    place: start..span.start,
                    is_primary,
                    options: parse_options(&mut cursor)?,
                });
                taken.push(at..tokens.len() - cursor.remaining_token_count());
            }
            _ => {}
        }
    }
    for at in taken.into_iter().flatten() {
        tokens.to_mut()[at].token = Token::Whitespace(Whitespace::Space);
    }
    Ok(found)
}

/// Returns the column lists that were removed and the remaining tokens; `None` if nothing needs to change.
pub(super) fn take(
    places: SourceText<'_>,
    tokens: &[TokenWithSpan],
    depth: NestingDepth,
) -> Result<Option<(Vec<OnDeleteSetColumns>, Vec<TokenWithSpan>)>> {
    let words: Vec<usize> = (0..tokens.len()).filter(|at| error::is_significant(&tokens[*at])).collect();
    let is = |at: usize, word: &str| words.get(at).is_some_and(|token| is_word(&tokens[*token].token, word));
    if is(0, "explain") {
        let verbs = ["create", "select", "values", "with", "table", "insert", "update", "delete", "merge", "execute"];
        let first = (1..words.len()).find(|at| verbs.iter().any(|verb| is(*at, verb)));
        return Ok(first
            .and_then(|first| add_placeholder_column_types(tokens, &words[first..]))
            .map(|typed| (Vec::new(), typed)));
    }
    if !(is(0, "create") || is(0, "alter")) {
        return Ok(None);
    }
    refuse_foreign_column_options(&places, tokens, &words)?;
    if let Some(typed) = add_placeholder_column_types(tokens, &words) {
        return Ok(Some((Vec::new(), typed)));
    }
    let (mut lists, mut rest, mut parent) = (Vec::new(), None, None);
    for at in 0..words.len() {
        if is(at, "references") {
            parent = words.get(at + 1).map(|token| tokens[*token].span.start);
        }
        let begins = is(at, "on")
            && is(at + 2, "set")
            && (is(at + 3, "null") || is(at + 3, "default"))
            && words.get(at + 4).is_some_and(|token| tokens[*token].token == Token::LParen);
        let Some(parent) = parent.filter(|_| begins && (is(at + 1, "delete") || is(at + 1, "update"))) else {
            continue;
        };
        if is(at + 1, "update") {
            let hint = "Leave the columns out.";
            let action = if is(at + 3, "null") { "SET NULL" } else { "SET DEFAULT" };
            let message = format!("a column list with {action} is only supported for ON DELETE actions");
            return Err(Error::unsupported(message, hint));
        }
        let mut cursor = TokenCursor::new(places, &tokens[words[at + 4]..], depth);
        let before = cursor.remaining_token_count();
        let columns = cursor.parse_ident_list()?;
        let taken = words[at + 4]..words[at + 4] + (before - cursor.remaining_token_count());
        for token in &mut rest.get_or_insert_with(|| tokens.to_vec())[taken] {
            token.token = Token::Whitespace(Whitespace::Space);
        }
        lists.push(OnDeleteSetColumns { parent, columns });
    }
    Ok(rest.map(|rest| (lists, rest)))
}

/// Column options of other dialects, which sqlparser consumes and then drops without an error.
const FOREIGN_COLUMN_OPTIONS: [&str; 7] = ["autoincrement", "auto_increment", "asc", "desc", "as", "srid", "identity"];

fn refuse_foreign_column_options(places: &SourceText<'_>, tokens: &[TokenWithSpan], words: &[usize]) -> Result<()> {
    let token = |at: usize| words.get(at).map(|place| &tokens[*place].token);
    let is = |at: usize, word: &str| token(at).is_some_and(|token| is_word(token, word));
    let is_create = is(0, "create") && (1..4).any(|at| is(at, "table"));
    let is_alter = is(0, "alter") && is(1, "table");
    if !is_create && !is_alter {
        return Ok(());
    }
    // Options of columns stand between the parentheses of CREATE TABLE, and outside of any in ALTER TABLE.
    let (mut depth, level) = (0, i32::from(is_create));
    for at in 1..words.len() {
        match token(at) {
            Some(Token::LParen) => depth += 1,
            Some(Token::RParen) => depth -= 1,
            // A query follows, or the options that come after the columns.
            _ if is_create && depth == 0 && ["as", "with", "for", "by"].iter().any(|word| is(at, word)) => break,
            _ => {}
        }
        let ends = matches!(token(at + 1), None | Some(Token::Comma | Token::RParen));
        if depth != level || !ends || !FOREIGN_COLUMN_OPTIONS.iter().any(|word| is(at, word)) {
            continue;
        }
        let names =
            ["as", "drop", "column", "rename", "to", "exists", "alter", "add", "constraint", "including", "excluding"];
        let is_name = !matches!(token(at - 1), Some(Token::Word(_))) || names.iter().any(|word| is(at - 1, word));
        if !is_name {
            return Err(error::syntax_error_at_token(places, &tokens[words[at]], false));
        }
    }
    Ok(())
}

/// `CREATE TABLE t (a, b) AS ...` with a type behind each name.
fn add_placeholder_column_types(tokens: &[TokenWithSpan], words: &[usize]) -> Option<Vec<TokenWithSpan>> {
    let token = |at: usize| words.get(at).map(|place| &tokens[*place].token);
    if !(1..4).any(|at| token(at).is_some_and(|token| is_word(token, "table"))) {
        return None;
    }
    let open = (2..words.len()).find(|at| token(*at) == Some(&Token::LParen))?;
    let close = (open..words.len()).find(|at| token(*at) == Some(&Token::RParen))?;
    let is_list = (open + 1..close).all(|at| match (at - open) % 2 {
        1 => matches!(token(at), Some(Token::Word(_))),
        _ => token(at) == Some(&Token::Comma),
    });
    let has =
        |mut within: Range<usize>, word: &str| within.any(|at| token(at).is_some_and(|token| is_word(token, word)));
    let is_columns = has(0..1, "create") && !has(0..open, "as") && !has(0..open, "with") && !has(0..open, "of");
    if !is_list || !is_columns || !has(close..words.len(), "as") {
        return None;
    }
    let (mut typed, text) = (tokens.to_vec(), Token::make_keyword("TEXT"));
    let behind = |at: usize| (words[at] + 1, token_positioned_after(&tokens[words[at]], text.clone()));
    insert_tokens(&mut typed, (open + 1..close).step_by(2).map(behind).collect());
    Some(typed)
}
