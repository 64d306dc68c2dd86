//! The text of an expression in a definition, as the user wrote it. sqlparser's spans leave out keywords, parentheses and types,
//! and its `Display` loses quotes, so the statement is parsed again by a dialect that notes where each expression ends.

use crate::front::{parse_expr, parse_tokens};
use crate::lex::outline::TokenOutline;
use crate::lex::position::{ExprExtents, SourceText, byte_range_of};
use crate::lex::tokens::tokenize_at;
use quorate_types::error::{Error, Result};
use sqlparser::ast::{Expr, Spanned};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

/// The outermost expressions of one statement.
#[derive(Debug)]
pub struct ExpressionTexts<'a> {
    /// The texts of the expressions, by the first byte of their spans.
    placed: BTreeMap<usize, &'a str>,
    /// The texts of expressions without any name or constant, to which sqlparser gives no span.
    others: Vec<&'a str>,
}

impl<'a> ExpressionTexts<'a> {
    /// Reads the statement at `bytes` of a text.
    pub fn of(sql: &'a str, bytes: Range<usize>) -> Result<ExpressionTexts<'a>> {
        let (extents, text) = (RefCell::<ExprExtents>::default(), sql.get(bytes.clone()).unwrap_or_default());
        parse_tokens(SourceText::with_extent_recorder(sql, &extents), &|| tokenize_at(text, bytes.start))?;
        let mut texts = ExpressionTexts { placed: BTreeMap::new(), others: Vec::new() };
        for (span, bytes) in extents.take() {
            let text = sql.get(bytes).unwrap_or_default();
            match byte_range_of(span) {
                Some(known) => drop(texts.placed.insert(known.start, text)),
                None => texts.others.push(text),
            }
        }
        Ok(texts)
    }

    /// The source text of one of the statement's expressions. The caller may have stripped parentheses and COLLATE from
    /// `tree`.
    pub fn text(&self, tree: &Expr) -> Result<&'a str> {
        let found = match byte_range_of(tree.span()) {
            Some(known) => self.placed.get(&known.start).and_then(|text| strip_parens_and_collations(text, tree)),
            None => {
                let all = self.others.iter().chain(self.placed.values());
                all.filter_map(|text| strip_parens_and_collations(text, tree))
                    .find(|text| parse_expr(text).is_ok_and(|it| it == *tree))
            }
        };
        found.ok_or_else(|| Error::internal("an expression is not found in its statement"))
    }
}

/// The text without the parentheses and collations that `tree` lacks.
fn strip_parens_and_collations<'t>(text: &'t str, tree: &Expr) -> Option<&'t str> {
    if matches!(tree, Expr::Nested(_) | Expr::Collate { .. }) {
        return Some(text);
    }
    let (outline, parsed) = (TokenOutline::of(text), parse_expr(text).ok()?);
    let (mut pieces, mut rest) = (0..outline.pieces.len(), &parsed);
    loop {
        (pieces, rest) = match rest {
            Expr::Nested(inner) => (pieces.start + 1..pieces.end - 1, inner),
            Expr::Collate { expr, .. } => (pieces.start..pieces.rfind(|at| outline.is_keyword(*at, "collate"))?, expr),
            _ => return text.get(outline.bytes(pieces)),
        };
    }
}
