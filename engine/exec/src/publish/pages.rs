//! Gives messages their positions, and collects them in pages for the connection.
//!
//! ```text
//!   (C - 1) * 2^16 + 1    Begin
//!                  + 2    the first change; the others count up from there, and begin here again before they reach the end
//!   C * 2^16 - 1          the position of the commit
//!   C * 2^16              its end, at which Commit is sent
//! ```
//! A consumer that resumes behind the first message with some position can get changes again, but never misses one.

use super::encoder::TableEncoder;
use crate::history::slots::{LSN_MESSAGE_INDEX_BITS, commit_end_lsn};
use bytes::Bytes;
use quorate_pgclient::replication::{Change, Lsn, Message, WalSenderMessage};
use quorate_txn::TxnId;
use std::collections::BTreeMap;

/// Bytes after which a page is handed over.
const PAGE_FLUSH_BYTES: usize = 256 << 10;
/// The different positions that the changes of a commit have.
const CHANGE_LSNS_PER_COMMIT: u64 = (1 << LSN_MESSAGE_INDEX_BITS) - 4;

/// Some messages of a stream.
#[derive(Debug, Default)]
pub struct MessagePage {
    bytes: Vec<u8>,
    ends: Vec<usize>,
    /// With this page, all transactions that end at or below this position are complete.
    pub(super) reached: Lsn,
    /// The end of the last transaction in it, if one ends there.
    pub(super) last_commit: Lsn,
    /// Whether no newer commit was known.
    pub(super) is_newest: bool,
}

impl MessagePage {
    /// The contents of each CopyData.
    pub fn messages(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(&0).chain(&self.ends);
        starts.zip(&self.ends).map(|(start, end)| &self.bytes[*start..*end])
    }
}

/// The page that is being filled.
#[derive(Default)]
pub(super) struct PageBuilder {
    page: MessagePage,
    /// The commit whose messages are added, with its time.
    commit: (TxnId, i64),
    /// The number of the commit's changes so far. Begin is sent with the first, so a commit without published changes leaves no trace.
    changes: u64,
    /// The time at which messages count as sent.
    now: i64,
    /// The last description of each table that the consumer has got.
    described: BTreeMap<u32, Vec<Bytes>>,
}

impl PageBuilder {
    pub fn begin(&mut self, id: TxnId, time: i64, now: i64) {
        (self.commit, self.changes, self.now) = ((id, time), 0, now);
    }

    /// Adds an encoded change of a table.
    pub fn add_encoded(&mut self, table: &TableEncoder, message: &[u8]) {
        self.add_begin_and_relation(table);
        let position = self.next_position();
        self.put(position, |bytes| bytes.extend_from_slice(message));
    }

    /// Adds a change of these tables.
    pub fn add<'e>(&mut self, tables: impl IntoIterator<Item = &'e TableEncoder>, change: Change) {
        tables.into_iter().for_each(|table| self.add_begin_and_relation(table));
        let position = self.next_position();
        self.put(position, |bytes| Message::Change(change).encode(bytes));
    }

    pub fn commit(&mut self) {
        let (end, time) = (commit_end_lsn(self.commit.0), self.commit.1);
        if self.changes > 0 {
            self.put(end, |bytes| Message::Commit { commit: Lsn(end.0 - 1), end, time }.encode(bytes));
            self.page.last_commit = end;
        }
    }

    pub fn is_full(&self) -> bool {
        self.page.bytes.len() >= PAGE_FLUSH_BYTES
    }

    /// Takes the page, behind which all commits up to `reached` are complete.
    pub fn take(&mut self, reached: TxnId, is_newest: bool) -> MessagePage {
        MessagePage { reached: commit_end_lsn(reached), is_newest, ..std::mem::take(&mut self.page) }
    }

    /// Forgets the descriptions of tables that are gone.
    pub fn retain_tables(&mut self, exists: impl Fn(u32) -> bool) {
        self.described.retain(|table, _| exists(*table));
    }

    /// Adds Begin and the description of a table, unless the consumer has them.
    fn add_begin_and_relation(&mut self, table: &TableEncoder) {
        if self.changes == 0 {
            self.changes = 1;
            let (id, time) = self.commit;
            let begin = Message::Begin { commit: Lsn(commit_end_lsn(id).0 - 1), time, xid: id.0 as u32 };
            self.put(Lsn(self.start() + 1), |bytes| begin.encode(bytes));
        }
        if self.described.get(&table.relation) != Some(&table.description) {
            for message in &table.description {
                self.put(Lsn(0), |bytes| bytes.extend_from_slice(message));
            }
            self.described.insert(table.relation, table.description.clone());
        }
    }

    fn start(&self) -> u64 {
        commit_end_lsn(self.commit.0).0 - (1 << LSN_MESSAGE_INDEX_BITS)
    }

    fn next_position(&mut self) -> Lsn {
        let position = self.start() + 2 + (self.changes - 1) % CHANGE_LSNS_PER_COMMIT;
        self.changes += 1;
        Lsn(position)
    }

    fn put(&mut self, position: Lsn, body: impl FnOnce(&mut Vec<u8>)) {
        let head = WalSenderMessage::Data { start: position, end: position, time: self.now, body: Bytes::new() };
        head.encode(&mut self.page.bytes);
        body(&mut self.page.bytes);
        self.page.ends.push(self.page.bytes.len());
    }
}
