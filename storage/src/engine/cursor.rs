//! Cursors for two kinds of scans. Long ascending scans return borrowed runs of rows, so that a row costs no
//! comparison and no reference count. Scans of many short spans share one cursor, so that a span costs no search
//! from the top.

use super::{Engine, Pair, Pairs, Segment};
use crate::{Error, Span};
use std::ops::Range;
use std::sync::Arc;

/// The next entries of a cursor. Several come at once only if they are rows without large values, and have IDs
/// below the `needed_from` with which the cursor was opened.
pub enum Run<'a> {
    /// A key and its value.
    Pair(&'a [u8], &'a [u8]),
    /// Rows without their keys and IDs.
    Rows {
        /// The bytes in which they lie.
        block: &'a [u8],
        /// Where each of them lies.
        rows: &'a [Range<usize>],
        /// The key of the last one.
        last_key: &'a [u8],
    },
    /// Rows of a cached segment, by their numbers.
    Segment(Arc<Segment>, Range<usize>),
}

impl Run<'_> {
    /// The number of its entries.
    #[inline]
    pub fn count(&self) -> usize {
        match self {
            Run::Pair(..) => 1,
            Run::Rows { rows, .. } => rows.len(),
            Run::Segment(_, rows) => rows.len(),
        }
    }

    /// The least key above those of its entries.
    pub fn end_key(&self) -> Vec<u8> {
        match self {
            Run::Pair(key, _) | Run::Rows { last_key: key, .. } => Span::point(key).end,
            Run::Segment(segment, rows) => Span::point(&segment.key(rows.end - 1)).end,
        }
    }
}

/// The kinds of runs that the reader of a cursor can use, besides pairs.
#[derive(Clone, Copy, Debug, Default)]
pub struct RunKinds {
    /// [`Run::Rows`].
    pub rows: bool,
    /// [`Run::Segment`].
    pub segments: bool,
}

/// The pairs of a span, ascending, as of the moment when the cursor was opened.
pub trait PairCursor: Send {
    /// The next key and value, valid until the next call; `None` at the end.
    ///
    /// # Errors
    /// The engine cannot be read. The cursor must not be used afterwards.
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error>;

    /// Like [`PairCursor::next_pair`], but takes as many entries as it can lend in one of these `kinds`.
    ///
    /// # Errors
    /// As [`PairCursor::next_pair`].
    fn next_run(&mut self, _kinds: RunKinds) -> Result<Option<Run<'_>>, Error> {
        Ok(self.next_pair()?.map(|(key, value)| Run::Pair(key, value)))
    }
}

/// The pairs of one span after the other. Each span is as of some moment since the cursor was opened.
pub trait SpanCursor: Iterator<Item = Result<Pair, Error>> {
    /// Continues with the pairs of `span`, which lies within the cursor's bounds and after all earlier spans.
    ///
    /// # Errors
    /// The engine cannot be read. The cursor must not be used afterwards.
    fn seek(&mut self, span: &Span) -> Result<(), Error>;
}

/// The cursor of an engine that opens a scan for each span.
pub(super) struct RescanningCursor<'a, E: ?Sized> {
    pub(super) engine: &'a E,
    pub(super) needed_from: u64,
    pub(super) pairs: Option<Pairs<'a>>,
}

impl<E: Engine + ?Sized> SpanCursor for RescanningCursor<'_, E> {
    fn seek(&mut self, span: &Span) -> Result<(), Error> {
        self.pairs = Some(self.engine.scan_live(span, false, self.needed_from));
        Ok(())
    }
}

impl<E: ?Sized> Iterator for RescanningCursor<'_, E> {
    type Item = Result<Pair, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.pairs.as_mut()?.next()
    }
}

/// The cursor of an engine that has only owned pairs.
pub(super) struct LendingCursor<'a> {
    pairs: Pairs<'a>,
    current: Option<Pair>,
}

impl<'a> LendingCursor<'a> {
    pub(super) fn new(pairs: Pairs<'a>) -> LendingCursor<'a> {
        LendingCursor { pairs, current: None }
    }
}

impl PairCursor for LendingCursor<'_> {
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error> {
        self.current = self.pairs.next().transpose()?;
        Ok(self.current.as_ref().map(|(key, value)| (&key[..], &value[..])))
    }
}
