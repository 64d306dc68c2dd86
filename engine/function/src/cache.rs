//! Arguments that are parsed before they are used, and are mostly the same for all rows of a statement: formats, names
//! of zones, JSON paths and text queries. A text is parsed when the first row needs it, so an invalid one fails only
//! then.

use crate::json_path::CompiledPath;
use crate::to_char::{DateFormat, NumberFormat};
use quorate_types::Zone;
use quorate_types::error::Result;
use quorate_types::search::TsQuery;
use std::cell::RefCell;
use std::sync::Arc;

/// Maximum texts of one kind.
const MAX_CACHED_TEXTS: usize = 16;
/// A longer text is parsed for each row, so that the cache needs no budget.
pub(crate) const MAX_CACHED_TEXT_BYTES: usize = 1 << 10;

/// The arguments that a statement has parsed.
#[derive(Debug, Default)]
pub(crate) struct ParsedArguments {
    pub json_paths: ParseCache<CompiledPath>,
    pub date_formats: ParseCache<DateFormat>,
    pub number_formats: ParseCache<NumberFormat>,
    pub zones: ParseCache<Zone>,
    pub text_queries: ParseCache<TsQuery>,
}

/// A few texts with their meanings, the newest last.
#[derive(Debug)]
pub(crate) struct ParseCache<T>(RefCell<Vec<(Vec<u8>, Arc<T>)>>);

impl<T> Default for ParseCache<T> {
    fn default() -> ParseCache<T> {
        ParseCache(RefCell::default())
    }
}

impl<T> ParseCache<T> {
    /// The meaning of a text. All calls on one cache must pass the same `parse`.
    pub fn get(&self, text: &str, parse: fn(&str) -> Result<T>) -> Result<Arc<T>> {
        self.get_by_bytes(text.as_bytes(), || parse(text))
    }

    /// Like [`ParseCache::get`], for a value in its stored form.
    pub fn get_by_bytes(&self, text: &[u8], parse: impl FnOnce() -> Result<T>) -> Result<Arc<T>> {
        let mut cached = self.0.borrow_mut();
        if let Some((_, parsed)) = cached.iter().find(|(known, _)| known == text) {
            return Ok(parsed.clone());
        }
        let parsed = Arc::new(parse()?);
        if text.len() <= MAX_CACHED_TEXT_BYTES {
            if cached.len() == MAX_CACHED_TEXTS {
                cached.remove(0);
            }
            cached.push((text.to_owned(), parsed.clone()));
        }
        Ok(parsed)
    }
}
