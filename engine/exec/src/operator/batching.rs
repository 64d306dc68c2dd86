//! The reads of scans and look-ups, which a correlated subquery shares among many of its runs (`subquery.rs`).
//!
//! Outside of such a subquery they go straight to the statement's reader. Inside, a read that has not been answered yet is noted and
//! ends its run. When all runs have had their turn, the noted reads are sent together.

use super::BATCH_ROWS;
use crate::eval::Context;
use bytes::Bytes;
use quorate_net::runtime::box_in_place;
use quorate_txn::{LockMode, LockWait, Page, Scan, UsedColumns};
use quorate_types::error::Result;

/// Fewer keys go through the transaction's cache of rows, where a later statement may find them.
const MIN_KEYS_FOR_PLAIN_CALL: usize = 8;
/// A plain call records all its keys, however few it answers. More keys go into requests, which shrink to the keys that a part holds.
const MAX_KEYS_FOR_PLAIN_CALL: usize = BATCH_ROWS;

type OptionalRowLock = Option<(LockMode, LockWait)>;

impl Context<'_> {
    /// Like [`Transaction::get_columns`](quorate_txn::Transaction::get_columns).
    pub(super) async fn get_row(
        &mut self,
        key: &[u8],
        lock: OptionalRowLock,
        columns: &UsedColumns,
    ) -> Result<Option<Bytes>> {
        if let Some(batching) = &mut self.env.batching
            && let Some(mut values) = batching.batched_rows(&[key.to_vec()], columns)?
        {
            return Ok(values.pop().flatten());
        }
        Ok(self.reader().get_columns(key, lock, columns).await?)
    }

    /// Like [`Transaction::get_many_partial`](quorate_txn::Transaction::get_many_partial).
    pub(super) async fn get_rows(
        &mut self,
        keys: &[Vec<u8>],
        lock: OptionalRowLock,
        columns: &UsedColumns,
    ) -> Result<Vec<Option<Bytes>>> {
        if let Some(batching) = &mut self.env.batching
            && let Some(values) = batching.batched_rows(keys, columns)?
        {
            return Ok(values);
        }
        if lock.is_none() && (MIN_KEYS_FOR_PLAIN_CALL..=MAX_KEYS_FOR_PLAIN_CALL).contains(&keys.len()) {
            let borrowed = Vec::from_iter(keys.iter().map(Vec::as_slice));
            if let Some(values) = self.reader().get_many_partial_now(&borrowed, columns)? {
                return Ok(values);
            }
        }
        Ok(self.reader().get_many_partial(keys, lock, columns).await?)
    }

    /// Like [`Transaction::scan_columns`](quorate_txn::Transaction::scan_columns).
    pub(super) async fn scan_page(&mut self, scan: Scan, columns: &UsedColumns) -> Result<Page> {
        if self.env.batching.is_some() {
            let scans = [scan];
            return Ok(box_in_place(|| self.scan_pages(&scans, columns)).await?.pop().unwrap_or_default());
        }
        Ok(self.reader().scan_columns(scan, columns).await?)
    }

    /// Like [`Transaction::scan_many`](quorate_txn::Transaction::scan_many).
    pub(super) async fn scan_pages(&mut self, scans: &[Scan], columns: &UsedColumns) -> Result<Vec<Page>> {
        if let Some(batching) = &mut self.env.batching
            && let Some(pages) = batching.batched_pages(scans, columns)?
        {
            return Ok(pages);
        }
        Ok(self.reader().scan_many(scans, columns).await?)
    }
}
