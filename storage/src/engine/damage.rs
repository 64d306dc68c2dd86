//! An engine's reports on tables that are not as they were written, and on the scrub that looks for them.

use crate::{Keyspace, Span};

/// A table that a read, a compaction or the scrub has found damaged. Reads go on in the sound blocks. The table stays
/// until all of `spans` are discarded, since the older values that it hides would come back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The number of the table, which names its file.
    pub table: u64,
    /// The keyspace of its keys.
    pub keyspace: Keyspace,
    /// The engine keys that the table still decides about, ascending.
    pub spans: Vec<Span>,
}

impl Damage {
    /// Whether the table reaches into the data of a range with this span.
    #[must_use]
    pub fn concerns(&self, range: &Span) -> bool {
        let range = range.in_keyspace(self.keyspace);
        self.keyspace != Keyspace::Local && self.spans.iter().any(|span| span.overlaps(&range))
    }
}

/// How far the newest scrub has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScrubProgress {
    /// When the scrub began, in microseconds since 1970; 0 if there was none.
    pub began: u64,
    /// Bytes of tables that the scrub has read.
    pub checked_bytes: u64,
    /// Bytes of tables that the scrub has yet to read; 0 at its end.
    pub left_bytes: u64,
}

/// The rest of `spans` without `gone`, which is not empty, in the same order.
pub(crate) fn without(spans: Vec<Span>, gone: &Span) -> Vec<Span> {
    let pieces = spans.into_iter().flat_map(|span| {
        let before = Span::new(span.start.clone(), gone.start.clone().min(span.end.clone()));
        [before, Span::new(gone.end.clone().max(span.start), span.end)]
    });
    pieces.filter(|piece| piece.start < piece.end).collect()
}
