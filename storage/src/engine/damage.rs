//! An engine's reports on corrupt tables, and on the scrub that looks for them.

use crate::{Keyspace, Span};

/// A table that a read, a compaction or the scrub has found damaged. Its intact blocks are still read. The table stays
/// until all of `spans` are discarded, since the older values that it hides would otherwise come back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableDamage {
    /// The number of the table, which names its file.
    pub table: u64,
    /// The keyspace of its keys.
    pub keyspace: Keyspace,
    /// The spans of engine keys for which the table is still in use, ascending.
    pub spans: Vec<Span>,
}

impl TableDamage {
    /// Whether the table overlaps the data of a range with this span.
    #[must_use]
    pub fn overlaps_range(&self, range: &Span) -> bool {
        let range = range.in_keyspace(self.keyspace);
        self.keyspace != Keyspace::Local && self.spans.iter().any(|span| span.overlaps(&range))
    }
}

/// The progress of the latest scrub.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScrubProgress {
    /// When the scrub began, in microseconds since 1970; 0 if there was none.
    pub began: u64,
    /// Bytes of tables that the scrub has read.
    pub checked_bytes: u64,
    /// Bytes of tables that the scrub has yet to read; 0 at its end.
    pub left_bytes: u64,
}

/// Subtracts the non-empty span `gone` from `spans`, keeping their order.
pub(crate) fn subtract_span(spans: Vec<Span>, gone: &Span) -> Vec<Span> {
    let pieces = spans.into_iter().flat_map(|span| {
        let before = Span::new(span.start.clone(), gone.start.clone().min(span.end.clone()));
        [before, Span::new(gone.end.clone().max(span.start), span.end)]
    });
    pieces.filter(|piece| piece.start < piece.end).collect()
}
