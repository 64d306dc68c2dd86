//! The changes of an interval in the order of their commits.
//!
//! Ranges return changes in key order. A pass groups them by ID. When its memory is full it drops the newest
//! transaction and ends below that one; the next pass continues from there. A transaction that is too large for a pass
//! is read alone. Its changes already arrive in key order, so they are returned page by page.

use super::{ChangeInterval, ChangeScan, KeyChange};
use crate::error::Result;
use crate::{Client, TxnId};
use std::collections::BTreeMap;

/// Bytes of changes that a pass keeps.
const MAX_BYTES_PER_PASS: usize = 64 << 20;
/// Bytes after which no further transaction joins a page.
const PAGE_BYTES: usize = 1 << 20;

/// The changes of an [`ChangeInterval`], ascending by ID and, within an ID, by key.
#[derive(Debug)]
pub struct OrderedChanges {
    /// The part that no pass has covered.
    rest: ChangeInterval,
    max_bytes: usize,
    has_records: bool,
    /// Whole transactions of the last pass, each with its bytes.
    gathered: BTreeMap<TxnId, (Vec<KeyChange>, usize)>,
    /// The large transaction that follows them.
    large: Option<ChangeScan>,
}

impl OrderedChanges {
    pub fn new(interval: ChangeInterval) -> OrderedChanges {
        OrderedChanges::with_memory_limit(interval, MAX_BYTES_PER_PASS)
    }

    /// Creates the reader with a custom limit on the bytes kept in memory.
    pub fn with_memory_limit(interval: ChangeInterval, max_bytes: usize) -> OrderedChanges {
        OrderedChanges { rest: interval, max_bytes, has_records: false, gathered: BTreeMap::new(), large: None }
    }

    /// See [`ChangeScan::with_records`].
    #[must_use]
    pub fn with_records(self, has_records: bool) -> OrderedChanges {
        OrderedChanges { has_records, ..self }
    }

    /// The next changes, at least one; `None` at the end. A large transaction may go on in the next page. A call that is dropped
    /// or fails may be repeated.
    ///
    /// # Errors
    /// As [`ChangeScan::next`].
    #[crate::boxed]
    pub async fn next(&mut self, client: &Client) -> Result<Option<Vec<KeyChange>>> {
        loop {
            let (mut page, mut bytes) = (Vec::new(), 0);
            while bytes < PAGE_BYTES
                && let Some((_, (changes, size))) = self.gathered.pop_first()
            {
                page.extend(changes);
                bytes += size;
            }
            if !page.is_empty() {
                return Ok(Some(page));
            }
            if let Some(large) = &mut self.large
                && let Some(page) = large.next(client).await?
            {
                return Ok(Some(page));
            }
            self.large = None;
            if self.rest.after >= self.rest.upto {
                return Ok(None);
            }
            self.run_scan_pass(client).await?;
        }
    }

    async fn run_scan_pass(&mut self, client: &Client) -> Result<()> {
        let mut scan = ChangeScan::new(self.rest.clone()).with_records(self.has_records);
        let mut gathered: BTreeMap<TxnId, (Vec<KeyChange>, usize)> = BTreeMap::new();
        let (mut upto, mut bytes, mut is_large) = (self.rest.upto, 0, false);
        while upto > self.rest.after
            && let Some(page) = scan.next(client).await?
        {
            for change in page.into_iter().filter(|change| change.id <= upto) {
                let (changes, size) = gathered.entry(change.id).or_default();
                *size += change.bytes();
                bytes += change.bytes();
                changes.push(change);
            }
            while bytes > self.max_bytes
                && let Some((id, (_, size))) = gathered.pop_last()
            {
                (upto, bytes, is_large) = (TxnId(id.0 - 1), bytes - size, size > self.max_bytes / 2);
            }
            scan.lower_upper_bound(upto);
        }
        (self.gathered, self.rest.after) = (gathered, upto);
        if is_large {
            let id = TxnId(upto.0 + 1);
            let large = ChangeScan::new(ChangeInterval { upto: id, ..self.rest.clone() });
            self.large = Some(large.with_records(self.has_records));
            self.rest.after = id;
        }
        Ok(())
    }
}
