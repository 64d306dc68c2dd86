//! Makes sqlparser accept the valid PostgreSQL that it lacks or misreads. A gap is closed by the first of these that can:
//!
//! | Means | Files |
//! |---|---|
//! | a hook of the dialect builds the tree | `dialect` |
//! | the grammar drops and adds tokens for a second attempt, which costs several times as much | `grammar/postgres.ebnf`, `marks` |
//! | [`rewrite_unsupported_forms`] replaces tokens by a form that sqlparser knows, in any text | `token_rewrites`, `targets` |
//! | [`rewrite`] takes a clause out of one statement, and the binder gets it beside the tree | `table`, `conflict` |
//! | the elements of a list are parsed one by one | `elements` |
//!
//! A statement that sqlparser lacks altogether gets a parser of our own in `statement/`. Two more files make up for other limits of
//! sqlparser: `extent` finds where an expression ends, which its spans do not say, and `rows` reads the rows of a bulk INSERT
//! without trees.

pub(crate) mod conflict;
pub(crate) mod dialect;
pub(crate) mod elements;
pub(crate) mod extent;
pub(crate) mod marks;
pub(crate) mod rows;
pub(crate) mod table;
pub(crate) mod targets;
pub(crate) mod token_rewrites;

pub(crate) use token_rewrites::rewrite_unsupported_forms;

use crate::lex::depth::NestingDepth;
use crate::lex::position::SourceText;
use quorate_types::error::Result;
use sqlparser::tokenizer::TokenWithSpan;
use std::borrow::Cow;
use table::{KeyStorageOptions, OnDeleteSetColumns};

type RewrittenTokens<'t> = (Cow<'t, [TokenWithSpan]>, Vec<OnDeleteSetColumns>, Vec<KeyStorageOptions>);

/// Returns the tokens of one statement as sqlparser can parse them, and the clauses that were taken out of its keys.
pub(crate) fn rewrite<'t>(
    places: SourceText<'_>,
    tokens: &'t [TokenWithSpan],
    depth: NestingDepth,
) -> Result<RewrittenTokens<'t>> {
    let (delete_sets, mut tokens) = match table::take(places, tokens, depth)? {
        Some((sets, rest)) => (sets, Cow::Owned(rest)),
        None => (Vec::new(), Cow::Borrowed(tokens)),
    };
    let key_options = table::take_key_options(places, &mut tokens, depth)?;
    Ok((conflict::pack_conflict_keys(places, &tokens).map_or(tokens, Cow::Owned), delete_sets, key_options))
}
