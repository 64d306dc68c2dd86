//! Reads the history for a stream: the changes of each commit with its record, and the rows of an index as of one ID.

use crate::history::history_read_error;
use bytes::Bytes;
use quorate_storage::Span;
use quorate_txn::history::{ChangeInterval, KeyChange, OrderedChanges};
use quorate_txn::{Client, Scan, TxnId};
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::VecDeque;

/// Rows of one read of an index.
const ROWS_PER_PAGE: u64 = 4_096;

/// The changes of an interval, commit by commit.
pub(super) struct CommitReader {
    pub client: Client,
    /// `None` after its last page.
    changes: Option<OrderedChanges>,
    page: VecDeque<KeyChange>,
}

/// A cursor over the rows of an index.
pub(super) struct IndexRowCursor {
    client: Client,
    id: TxnId,
    pub span: Span,
    page: VecDeque<(Bytes, Bytes)>,
    rest: Option<Span>,
}

impl CommitReader {
    pub fn new(client: &Client, interval: ChangeInterval) -> CommitReader {
        let changes = Some(OrderedChanges::new(interval).with_records(true));
        CommitReader { client: client.clone(), changes, page: VecDeque::new() }
    }

    /// The commit of the next change; `None` at the end.
    pub async fn peek(&mut self) -> Result<Option<TxnId>> {
        interrupt::spend_and_yield(8).await?;
        while self.page.is_empty()
            && let Some(changes) = &mut self.changes
        {
            match changes.next(&self.client).await.map_err(history_read_error)? {
                Some(page) => self.page = page.into(),
                None => self.changes = None,
            }
        }
        Ok(self.page.front().map(|change| change.id))
    }

    /// Takes the next change, if it is one of this commit.
    pub async fn next_change_of_commit(&mut self, id: TxnId) -> Result<Option<KeyChange>> {
        Ok(if self.peek().await? == Some(id) { self.page.pop_front() } else { None })
    }
}

impl IndexRowCursor {
    pub fn new(client: &Client, id: TxnId, span: Span) -> IndexRowCursor {
        IndexRowCursor { client: client.clone(), id, page: VecDeque::new(), rest: Some(span.clone()), span }
    }

    /// The key of the next row; `None` at the end.
    pub async fn peek(&mut self) -> Result<Option<Bytes>> {
        while self.page.is_empty()
            && let Some(rest) = self.rest.take()
        {
            self.fetch(rest).await?;
        }
        Ok(self.page.front().map(|(key, _)| key.clone()))
    }

    pub async fn next(&mut self) -> Result<Option<Bytes>> {
        self.peek().await?;
        Ok(self.page.pop_front().map(|(_, row)| row))
    }

    /// Skips the rows before `key`, and returns the one that has it.
    pub async fn seek(&mut self, key: &[u8]) -> Result<Option<Bytes>> {
        loop {
            self.page.drain(..self.page.partition_point(|(other, _)| **other < *key));
            match self.rest.take_if(|rest| self.page.is_empty() && *rest.start <= *key) {
                Some(rest) => self.fetch(Span::new(key, rest.end)).await?,
                None => return Ok(self.page.front().filter(|(other, _)| **other == *key).map(|(_, row)| row.clone())),
            }
        }
    }

    async fn fetch(&mut self, span: Span) -> Result<()> {
        let mut txn = self.client.begin_as_of(self.id).await?;
        let page =
            txn.scan(Scan { limit: Some(ROWS_PER_PAGE), ..Scan::all(span) }).await.map_err(history_read_error)?;
        (self.page, self.rest) = (page.pairs.into(), page.resume);
        Ok(())
    }
}
