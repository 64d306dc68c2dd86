//! Long ascending scans that lend their pairs, so that a pair costs no allocation and no reference count.

use super::{Pair, Pairs};
use crate::Error;

/// The pairs of a span, ascending, as of the moment when the cursor was opened.
pub trait PairCursor: Send {
    /// The next key and value, valid until the next call; `None` at the end.
    ///
    /// # Errors
    /// The engine cannot be read. The cursor is then of no further use.
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error>;
}

/// The cursor of an engine that has only owned pairs.
pub(super) struct Lending<'a> {
    pairs: Pairs<'a>,
    current: Option<Pair>,
}

impl<'a> Lending<'a> {
    pub(super) fn new(pairs: Pairs<'a>) -> Lending<'a> {
        Lending { pairs, current: None }
    }
}

impl PairCursor for Lending<'_> {
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error> {
        self.current = self.pairs.next().transpose()?;
        Ok(self.current.as_ref().map(|(key, value)| (&key[..], &value[..])))
    }
}
