//! Cursors for two kinds of scans. Long ascending scans return borrowed pairs, so that a pair costs no allocation and
//! no reference count. Scans of many short spans share one cursor, so that a span costs no search from the top.

use super::{Engine, Pair, Pairs};
use crate::{Error, Span};

/// The pairs of a span, ascending, as of the moment when the cursor was opened.
pub trait PairCursor: Send {
    /// The next key and value, valid until the next call; `None` at the end.
    ///
    /// # Errors
    /// The engine cannot be read. The cursor must not be used afterwards.
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error>;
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
