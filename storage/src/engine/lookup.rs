//! Looks up many ascending keys: by one scan while they lie close together, one by one where they do not.

use super::{EngineView, Pair, Pairs};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use std::cmp::Ordering;

/// Steps of a scan that cost about as much as one lookup.
const LOOKUP_STEPS: usize = 8;
/// Maximum steps that a scan may save up to cross a gap between two keys.
const MOST_CREDIT: usize = 64;

/// Looks up ascending keys of a span.
pub struct SortedLookup<'a> {
    view: &'a dyn EngineView,
    keyspace: Keyspace,
    span: Span,
    /// The open scan, and its current pair.
    scan: Option<(Pairs<'a>, Option<Pair>)>,
    /// Steps that the scan may take before single lookups would have been cheaper.
    credit: usize,
    /// The number of single lookups before the next scan, and the number that follow if that scan does not pay off
    /// either.
    singles: usize,
    penalty: usize,
}

impl<'a> SortedLookup<'a> {
    pub fn new(view: &'a dyn EngineView, keyspace: Keyspace, span: Span) -> Self {
        SortedLookup { view, keyspace, span, scan: None, credit: 0, singles: 0, penalty: 0 }
    }

    /// The value of a key in the span, which must be greater than the previous key.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        if self.singles > 0 {
            self.singles -= 1;
            return self.view.get(self.keyspace, key);
        }
        let (pairs, next) = match &mut self.scan {
            Some(scan) => scan,
            none => {
                self.span.start = key.to_vec();
                let mut pairs = self.view.scan(self.keyspace, &self.span);
                let next = pairs.next().transpose()?;
                none.insert((pairs, next))
            }
        };
        self.credit += LOOKUP_STEPS;
        if self.credit > MOST_CREDIT {
            (self.credit, self.penalty) = (MOST_CREDIT, 0);
        }
        while let Some((stored, value)) = next {
            match (**stored).cmp(key) {
                Ordering::Equal => return Ok(Some(std::mem::take(value))),
                Ordering::Greater => break,
                Ordering::Less => {}
            }
            if self.credit == 0 {
                (self.scan, self.singles, self.penalty) = (None, self.penalty, 2 * self.penalty + 4);
                return self.get(key);
            }
            self.credit -= 1;
            *next = pairs.next().transpose()?;
        }
        Ok(None)
    }
}
