//! The changed rows of an interval as they are stored, in the order of their commits.
//!
//! A primary index is read in full at the commit that puts it into the catalog, since a rewrite, a restore or UNDROP
//! has written its rows under lower IDs. Its changes in that commit are skipped.

use super::history_read_error;
use super::timeline::PrimaryIndexes;
use crate::catalog::rows_span;
use bytes::Bytes;
use quorate_planner::catalog::Table;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_txn::history::{ChangeInterval, KeyChange, OrderedChanges};
use quorate_txn::{Client, Scan, TxnId};
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::{BTreeMap, VecDeque};

/// Rows of one read of a whole table.
const PAGE_ROWS: u64 = 4_096;

/// The values of one row before and after a commit.
pub(crate) struct StoredChange {
    pub id: TxnId,
    pub table: u32,
    pub index: u32,
    pub old: Option<Bytes>,
    pub new: Option<Bytes>,
}

/// The changes of an interval, and the rows of the tables that its reader asks for on the way.
pub(crate) struct StoredChanges {
    /// `None` after its last page.
    changes: Option<OrderedChanges>,
    primaries: PrimaryIndexes,
    page: VecDeque<StoredChange>,
    loads: VecDeque<TableSnapshotRows>,
    /// Rows of those tables, which come before `page`.
    loaded: VecDeque<StoredChange>,
    /// For some tables, the commit whose changes are left out.
    skipped: BTreeMap<u32, TxnId>,
}

/// All rows of a table as of one ID, as inserts.
struct TableSnapshotRows {
    id: TxnId,
    rest: Option<Span>,
}

impl StoredChanges {
    /// Reads the first page, so that an interval which is no longer kept fails here.
    pub async fn open(
        client: &Client,
        primaries: PrimaryIndexes,
        (after, upto): (TxnId, TxnId),
    ) -> Result<StoredChanges> {
        let changes =
            Some(OrderedChanges::new(ChangeInterval { spans: primaries.spans(), after, upto, old_values: true }));
        let (page, loads, loaded, skipped) = Default::default();
        let mut opened = StoredChanges { changes, primaries, page, loads, loaded, skipped };
        opened.peek(client).await?;
        Ok(opened)
    }

    /// Gives all rows of a table next, in place of the changes of this commit.
    pub fn load(&mut self, id: TxnId, table: &Table) {
        if !planted("new-index-unread") {
            self.skipped.insert(table.id.0, id);
            self.loads.push_back(TableSnapshotRows::new(id, table));
        }
    }

    /// The commit of the next change; `None` at the end.
    pub async fn peek(&mut self, client: &Client) -> Result<Option<TxnId>> {
        loop {
            interrupt::spend_and_yield(8).await?;
            if let Some(row) = self.loaded.front() {
                return Ok(Some(row.id));
            } else if let Some(load) = self.loads.front_mut() {
                match load.next(client, &self.primaries).await? {
                    Some(rows) => self.loaded = rows,
                    None => drop(self.loads.pop_front()),
                }
            } else if let Some(change) = self.page.front() {
                if self.skipped.get(&change.table) != Some(&change.id) {
                    return Ok(Some(change.id));
                }
                self.page.pop_front();
            } else if let Some(changes) = &mut self.changes {
                match changes.next(client).await.map_err(history_read_error)? {
                    Some(page) => {
                        self.page = page.into_iter().filter_map(|it| StoredChange::of(it, &self.primaries)).collect()
                    }
                    None => self.changes = None,
                }
            } else {
                return Ok(None);
            }
        }
    }

    /// Takes the change that the last call of [`StoredChanges::peek`] has found.
    pub fn take(&mut self) -> Option<StoredChange> {
        self.loaded.pop_front().or_else(|| self.page.pop_front())
    }
}

impl StoredChange {
    fn of(KeyChange { key, id, value, old }: KeyChange, primaries: &PrimaryIndexes) -> Option<StoredChange> {
        let (table, index) = primaries.table_and_index_of(&key)?;
        Some(StoredChange { id, table, index, old, new: value })
    }

    /// The bytes of its values.
    pub fn bytes(&self) -> usize {
        self.old.iter().chain(&self.new).map(Bytes::len).sum()
    }
}

impl TableSnapshotRows {
    fn new(id: TxnId, table: &Table) -> TableSnapshotRows {
        TableSnapshotRows { id, rest: Some(rows_span(table)) }
    }

    /// The next rows, of which there may be none; `None` at the end.
    async fn next(&mut self, client: &Client, primaries: &PrimaryIndexes) -> Result<Option<VecDeque<StoredChange>>> {
        let Some(span) = self.rest.clone() else { return Ok(None) };
        let mut txn = client.begin_as_of(self.id).await?;
        let page = txn.scan(Scan { limit: Some(PAGE_ROWS), ..Scan::all(span) }).await.map_err(history_read_error)?;
        self.rest = page.resume;
        let id = self.id;
        let insert = |(key, value)| StoredChange::of(KeyChange { key, id, value: Some(value), old: None }, primaries);
        Ok(Some(page.pairs.into_iter().filter_map(insert).collect()))
    }
}
