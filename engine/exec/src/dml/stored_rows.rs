//! The stored rows of keys or index entries, one at a time. They are fetched in parts, since each may be megabytes wide.

use crate::layout::TableLayout;
use bytes::Bytes;
use quorate_txn::Transaction;
use quorate_types::error::Result;

/// The keys that one fetch asks for at most.
const MAX_KEYS_PER_FETCH: usize = 4_096;

/// A cursor over stored rows.
pub(super) struct StoredRowCursor {
    part: std::vec::IntoIter<Bytes>,
    keys: Vec<Vec<u8>>,
    fetched: usize,
}

impl StoredRowCursor {
    /// The rows of those keys that have one.
    pub fn of_keys(keys: Vec<Vec<u8>>) -> StoredRowCursor {
        StoredRowCursor { part: Default::default(), keys, fetched: 0 }
    }

    /// The rows for the values of entries of an index. Those of the primary index, `None`, are the rows.
    pub fn of_entries(layout: &TableLayout, index: Option<usize>, values: Vec<Bytes>) -> Result<StoredRowCursor> {
        if index.is_none() {
            return Ok(StoredRowCursor { part: values.into_iter(), keys: Vec::new(), fetched: 0 });
        }
        let keys = values.iter().map(|entry| layout.index(index).row_key_of(&layout.primary.prefix, entry));
        keys.collect::<Result<_>>().map(StoredRowCursor::of_keys)
    }

    pub async fn next(&mut self, txn: &mut Transaction) -> Result<Option<Bytes>> {
        while self.part.len() == 0
            && let Some(keys) = self.keys[self.fetched..].chunks(MAX_KEYS_PER_FETCH).next()
        {
            let part = txn.get_many_partial(keys, None, &None).await?;
            self.fetched += part.len();
            self.part = Vec::from_iter(part.into_iter().flatten()).into_iter();
        }
        Ok(self.part.next())
    }
}
