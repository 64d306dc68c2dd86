//! Looks up many ascending keys through one cursor.
//!
//! A key that is cached takes about 260 instructions. With a cursor, a key near the previous one takes about 400, and
//! any other as much as a single lookup in a table, about 2,000. Tombstones are found like other values.

use super::{Engine, EngineView};
use crate::{Error, Keyspace, Span, invariant};
use bytes::Bytes;

/// Looks up ascending keys in one state of an engine.
pub trait KeyCursor: Send {
    /// The value of a key in the cursor's span. The key must not be below the previous one.
    ///
    /// # Errors
    /// The engine cannot be read.
    fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, Error>;
}

/// The state that is read.
enum LookupSource<'a> {
    View(&'a dyn EngineView),
    /// The newest state of Data.
    Live {
        engine: &'a dyn Engine,
        /// The keys to read singly before the view is taken.
        single_lookups: usize,
        view: Option<Box<dyn EngineView>>,
    },
}

/// Looks up ascending keys of a span.
pub struct SortedLookup<'a> {
    source: LookupSource<'a>,
    keyspace: Keyspace,
    span: Span,
    /// The cursor of the view, if it has one.
    cursor: Option<Box<dyn KeyCursor>>,
}

impl<'a> SortedLookup<'a> {
    /// The keys that a [live](SortedLookup::with_row_cache) lookup reads one by one before it opens its cursor. Only those enter the
    /// cache, so a query that is repeated finds more of its keys there each time.
    pub const POINT_LOOKUPS_BEFORE_SCAN: usize = 16;

    /// A lookup in a view.
    pub fn new(view: &'a dyn EngineView, keyspace: Keyspace, span: Span) -> Self {
        SortedLookup { source: LookupSource::View(view), keyspace, cursor: view.key_cursor(keyspace, &span), span }
    }

    /// A lookup in Data that asks the engine's cache first. Each value is as of some moment since this call, so a reader that has
    /// waited for a write needs a new lookup. It finds all tombstones, also those with IDs below `_needed_from`.
    pub fn with_row_cache(engine: &'a dyn Engine, span: Span, _needed_from: u64) -> Self {
        let source = LookupSource::Live { engine, single_lookups: Self::POINT_LOOKUPS_BEFORE_SCAN, view: None };
        SortedLookup { source, keyspace: Keyspace::Data, span, cursor: None }
    }

    /// The value of a key in the span, which must not be below the previous key.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        invariant!(self.span.contains(key), "a key is outside of the span, or below the previous one");
        if invariant::is_checked() {
            key.clone_into(&mut self.span.start);
        }
        let view = match &mut self.source {
            LookupSource::View(view) => *view,
            LookupSource::Live { engine, single_lookups, view } => {
                if let Some(value) = engine.cached(key) {
                    return Ok(value);
                }
                if *single_lookups > 0 {
                    *single_lookups -= 1;
                    return engine.get(self.keyspace, key);
                }
                &**view.get_or_insert_with(|| {
                    let view = engine.view();
                    self.cursor = view.key_cursor(self.keyspace, &self.span);
                    view
                })
            }
        };
        match &mut self.cursor {
            Some(cursor) => cursor.get(key),
            None => view.get(self.keyspace, key),
        }
    }
}
