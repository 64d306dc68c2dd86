//! Looks up many ascending keys: by one scan while they lie close together, one by one where they do not.
//!
//! A key that is cached takes about 260 instructions, a step of a scan 500, and a lookup in a table 10,000. If each key lies in a
//! block of its own, a scan saves nothing, and loads a block of every level, where a lookup asks their filters.

use super::{Engine, EngineView, Pair, Pairs};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use std::cmp::Ordering;

/// Steps of a scan that cost about as much as one lookup.
const SCAN_STEPS_PER_LOOKUP: usize = 8;
/// Maximum steps that a scan may save up to cross a gap between two keys.
const MAX_SCAN_STEP_CREDIT: usize = 64;

/// The state that is read.
#[derive(Clone, Copy)]
enum LookupSource<'a> {
    View(&'a dyn EngineView),
    /// The newest state of Data, and the least ID of the tombstones that are needed.
    Live(&'a dyn Engine, u64),
}

/// Looks up ascending keys of a span.
pub struct SortedLookup<'a> {
    state: LookupSource<'a>,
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
    /// The keys that a [live](SortedLookup::with_row_cache) lookup reads one by one before its first scan. Only those enter the cache, so a
    /// query that is repeated finds more of its keys there each time.
    pub const POINT_LOOKUPS_BEFORE_SCAN: usize = 16;

    pub fn new(view: &'a dyn EngineView, keyspace: Keyspace, span: Span) -> Self {
        SortedLookup { state: LookupSource::View(view), keyspace, span, scan: None, credit: 0, singles: 0, penalty: 0 }
    }

    /// A lookup in Data that asks the engine's cache first. Each value is as of some moment since this call, so a reader that has
    /// waited for a write needs a new lookup. Tombstones may be left out, as by [`Engine::scan_live`].
    pub fn with_row_cache(engine: &'a dyn Engine, span: Span, needed_from: u64) -> Self {
        let (state, singles) = (LookupSource::Live(engine, needed_from), Self::POINT_LOOKUPS_BEFORE_SCAN);
        SortedLookup { state, keyspace: Keyspace::Data, span, scan: None, credit: 0, singles, penalty: singles }
    }

    /// The value of a key in the span, which must be greater than the previous key.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        if let LookupSource::Live(engine, _) = self.state
            && let Some(value) = engine.cached(key)
        {
            return Ok(value);
        }
        if self.singles > 0 {
            self.singles -= 1;
            return match self.state {
                LookupSource::View(view) => view.get(self.keyspace, key),
                LookupSource::Live(engine, _) => engine.get(self.keyspace, key),
            };
        }
        let (pairs, next) = match &mut self.scan {
            Some(scan) => scan,
            none => {
                self.span.start = key.to_vec();
                let mut pairs = match self.state {
                    LookupSource::View(view) => view.scan(self.keyspace, &self.span),
                    LookupSource::Live(engine, needed_from) => engine.scan_live(&self.span, false, needed_from),
                };
                let next = pairs.next().transpose()?;
                none.insert((pairs, next))
            }
        };
        self.credit += SCAN_STEPS_PER_LOOKUP;
        if self.credit > MAX_SCAN_STEP_CREDIT {
            (self.credit, self.penalty) = (MAX_SCAN_STEP_CREDIT, 0);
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
