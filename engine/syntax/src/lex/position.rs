//! Positions of tokens. sqlparser wants a line and a column: ours are all in line 1, and the column is the byte offset
//! plus one.

use sqlparser::tokenizer::{Location, Span};
use std::cell::RefCell;
use std::ops::Range;

/// The span of the token at `[start, end)`.
pub(crate) fn span_of(start: usize, end: usize) -> Span {
    Span::new(Location::new(1, start as u64 + 1), Location::new(1, end as u64 + 1))
}

/// The byte range of a span; `None` for a node without a position.
pub fn byte_range_of(span: Span) -> Option<Range<usize>> {
    let offset = |location: Location| location.column.saturating_sub(1) as usize;
    (span != Span::empty()).then(|| offset(span.start)..offset(span.end))
}

/// Outermost expressions, each with the span of its tree and with its bytes.
pub(crate) type ExprExtents = Vec<(Span, Range<usize>)>;

/// The text that is being parsed or bound.
#[derive(Clone, Copy, Debug)]
pub struct SourceText<'a> {
    sql: &'a str,
    /// Collects the byte ranges of the outermost expressions, if the caller wants them.
    pub(crate) extents: Option<&'a RefCell<ExprExtents>>,
}

impl<'a> SourceText<'a> {
    pub fn new(sql: &'a str) -> SourceText<'a> {
        SourceText { sql, extents: None }
    }

    pub(crate) fn with_extent_recorder(sql: &'a str, extents: &'a RefCell<ExprExtents>) -> SourceText<'a> {
        SourceText { sql, extents: Some(extents) }
    }

    /// The length of the text.
    pub(crate) fn end_offset(&self) -> usize {
        self.sql.len()
    }

    /// Byte offsets `[start, end)` of a span, clamped to the text; `None` for a node without a position.
    pub fn span(&self, span: Span) -> Option<(usize, usize)> {
        byte_range_of(span)
            .map(|bytes| (self.sql.floor_char_boundary(bytes.start), self.sql.floor_char_boundary(bytes.end)))
    }

    /// The text at `[start, end)`.
    pub fn text(&self, start: usize, end: usize) -> &'a str {
        self.sql.get(start..end).unwrap_or("")
    }
}
