//! The tokens of stored SQL with their byte ranges, for edits that leave the rest of the text as it was written.
//!
//! sqlparser's tree tells where a name stands, but not where an expression ends.

use super::lexer::{Lexeme, Lexer, RareToken, Token};
use std::ops::Range;

/// A word, string or symbol.
#[derive(Clone, Debug)]
pub struct OutlineToken {
    pub bytes: Range<usize>,
    pub kind: OutlineTokenKind,
    /// The number of parentheses and brackets that enclose the piece.
    pub depth: usize,
}

/// The kind of a piece.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutlineTokenKind {
    /// A keyword, a name without quotes, or a number.
    Word,
    /// `"name"`
    Quoted,
    /// `'text'`
    String,
    /// One byte of a symbol, a parameter, or a string in another notation.
    Other,
}

/// A text without its white space and comments.
#[derive(Clone, Debug)]
pub struct TokenOutline<'t> {
    pub text: &'t str,
    pub pieces: Vec<OutlineToken>,
}

/// The words that end a select list.
const SELECT_LIST_TERMINATORS: [&str; 14] = [
    "from",
    "into",
    "where",
    "group",
    "having",
    "window",
    "order",
    "limit",
    "offset",
    "fetch",
    "for",
    "union",
    "intersect",
    "except",
];

impl<'t> TokenOutline<'t> {
    /// Cuts a text into its pieces.
    pub fn of(text: &'t str) -> TokenOutline<'t> {
        let (mut pieces, mut at, mut depth) = (Vec::new(), 0, 0usize);
        while let Some(Lexeme { token, start, end }) = Lexer::new(&text[at..]).next() {
            let (start, first) = (at + start, text.as_bytes()[at + start]);
            let (kind, end) = match token {
                Token::Word | Token::Integer | Token::Decimal => (OutlineTokenKind::Word, at + end),
                Token::Quoted => (OutlineTokenKind::Quoted, at + end),
                Token::Text => (OutlineTokenKind::String, at + end),
                Token::Symbol => (OutlineTokenKind::Other, start + 1),
                // The name or string after `U&` is a piece of its own.
                Token::Other(RareToken::UnicodeName | RareToken::String) if first.eq_ignore_ascii_case(&b'u') => {
                    (OutlineTokenKind::Word, start + 1)
                }
                Token::Other(RareToken::Glued) if first != b'$' => (OutlineTokenKind::Word, at + end),
                Token::Placeholder | Token::Other(_) => (OutlineTokenKind::Other, at + end),
            };
            depth = depth.saturating_sub(usize::from(matches!(first, b')' | b']')));
            pieces.push(OutlineToken { bytes: start..end, kind, depth });
            depth += usize::from(matches!(first, b'(' | b'['));
            at = end;
        }
        TokenOutline { text, pieces }
    }

    /// The text of a piece; empty beyond the last.
    pub fn token_text(&self, at: usize) -> &'t str {
        self.pieces.get(at).and_then(|piece| self.text.get(piece.bytes.clone())).unwrap_or_default()
    }

    /// Whether a piece is this word or symbol.
    pub fn is_word_at(&self, at: usize, word: &str) -> bool {
        self.token_text(at).eq_ignore_ascii_case(word)
    }

    /// Whether the piece before `at` is this word or symbol.
    pub fn is_preceded_by(&self, at: usize, word: &str) -> bool {
        at.checked_sub(1).is_some_and(|before| self.is_word_at(before, word))
    }

    /// Whether a piece is this word, and no label or field of that name.
    pub fn is_keyword(&self, at: usize, word: &str) -> bool {
        self.is_word_at(at, word) && !self.is_preceded_by(at, ".") && !self.is_preceded_by(at, "as")
    }

    /// The name that a piece spells.
    pub fn name(&self, at: usize) -> Option<String> {
        let text = self.token_text(at);
        match self.pieces.get(at)?.kind {
            OutlineTokenKind::Word => Some(text.to_lowercase()),
            OutlineTokenKind::Quoted => Some(text.get(1..text.len() - 1)?.replace("\"\"", "\"")),
            OutlineTokenKind::String | OutlineTokenKind::Other => None,
        }
    }

    /// The first piece that begins at or after a byte.
    pub fn token_index_at_byte(&self, byte: usize) -> usize {
        self.pieces.partition_point(|piece| piece.bytes.start < byte)
    }

    /// The byte range of the last piece within `bytes`: for `t.a`, that of `a`.
    pub fn last_token_in(&self, bytes: &Range<usize>) -> Option<Range<usize>> {
        Some(self.pieces.get(self.token_index_at_byte(bytes.end).checked_sub(1)?)?.bytes.clone())
    }

    /// The piece that closes the parenthesis at `open`.
    pub fn closing_paren_index(&self, open: usize) -> usize {
        let mut after = open + 1..self.pieces.len();
        after.find(|at| self.pieces[*at].depth <= self.pieces[open].depth).unwrap_or(open)
    }

    /// The bytes from the first of some pieces to the last.
    pub fn bytes(&self, pieces: Range<usize>) -> Range<usize> {
        self.pieces[pieces.start].bytes.start..self.pieces[pieces.end - 1].bytes.end
    }

    /// The pieces of each argument in the parentheses that open at `open`.
    pub fn argument_ranges(&self, open: usize) -> Vec<Range<usize>> {
        let close = if self.is_word_at(open, "(") { self.closing_paren_index(open) } else { open };
        let is_comma = |at: &usize| self.is_word_at(*at, ",") && self.pieces[*at].depth == self.pieces[open].depth + 1;
        let bounds: Vec<usize> = [open].into_iter().chain((open..close).filter(is_comma)).chain([close]).collect();
        bounds.windows(2).map(|pair| pair[0] + 1..pair[1]).filter(|pieces| !pieces.is_empty()).collect()
    }

    /// The pieces of each item of the select list after the SELECT at `select`.
    pub fn select_item_ranges(&self, select: usize) -> Vec<Range<usize>> {
        let (depth, mut at) = (self.pieces[select].depth, select + 1);
        if self.is_word_at(at, "distinct") && self.is_word_at(at + 1, "on") {
            at = self.closing_paren_index(at + 2) + 1;
        } else if self.is_word_at(at, "distinct") || self.is_word_at(at, "all") {
            at += 1;
        }
        let (mut items, mut start) = (Vec::new(), at);
        while let Some(piece) = self.pieces.get(at).filter(|piece| piece.depth >= depth) {
            // IS DISTINCT FROM and WITHIN GROUP are parts of expressions.
            let is_inside =
                piece.depth > depth || self.is_preceded_by(at, "distinct") || self.is_preceded_by(at, "within");
            if !is_inside && SELECT_LIST_TERMINATORS.iter().any(|word| self.is_keyword(at, word)) {
                break;
            }
            if !is_inside && self.is_word_at(at, ",") {
                items.push(start..at);
                start = at + 1;
            }
            at += 1;
        }
        items.extend((start < at).then_some(start..at));
        items
    }
}
