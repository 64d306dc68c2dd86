//! Groups a transaction's writes and reads by range.
//!
//! ```text
//!   writes of one range    how they travel
//!   fit into a proposal    with the vote; but many rows are written in place too, if their size calls for three phases anyway
//!   more                   keys are reserved, rows are written in place (`large.rs`)
//!                          where that cannot be: as chunks of intents before the vote
//! ```

use super::path::MAX_UNCHUNKED_WRITE_BYTES;
use super::reserver::KeyReserver;
use crate::api::{BaseVersion, HeldLocks, PrepareRequest, TxnMeta, Write};
use crate::error::{Error, Result};
use crate::lock::{MIN_BLOCK_COMMIT_KEYS, Reservation, is_table_key};
use crate::mvcc::piece;
use crate::router::Route;
use crate::transaction::handle::Transaction;
use crate::transaction::options::Isolation;
use crate::transaction::reads::read::check_key;
use crate::transaction::reads::read_set::ReadSetCursor;
use crate::transaction::writes::overlay::WriteRef;
use crate::transaction::writes::recording::MAX_RECORD_PIECE_BYTES;
use crate::{Attempt, ReadSpan, TxnId};
use quorate_storage::range::MAX_COMMAND_BYTES;
use quorate_storage::{Feature, Span, invariant};
use std::sync::Arc;

/// Maximum bytes of one key and its value. The rest of a proposal is left for the key's copies in guards, and for the
/// plan.
pub const MAX_WRITE_BYTES: usize = MAX_COMMAND_BYTES - (1 << 20);
/// Bytes counted for every write in addition to key and value.
pub(in crate::transaction) const WRITE_OVERHEAD_BYTES: usize = 32;
/// Maximum bytes of writes in all votes of a commit, which are sent at once. Parts beyond that count as large.
const MAX_BYTES_SENT_WITH_VOTES: usize = 16 << 20;
/// Bytes of writes after which the grouping lets other tasks run.
const YIELD_INTERVAL_BYTES: usize = 2 << 20;
/// Maximum parts of a commit that reserves keys although its rows fit into the votes. Votes are sent all at once, and rows a few
/// blocks at a time.
const MAX_PARTS_FOR_MEDIUM_RESERVATIONS: usize = 16;
/// Maximum number of ranges that one transaction may write in, and maximum bytes of their part keys in an acceptor's
/// record.
const MAX_WRITTEN_RANGES: usize = 10_000;
const MAX_PART_KEY_BYTES: usize = 4 << 20;

/// A transaction's writes, reads and locks in one range.
pub(in crate::transaction) struct RangePart {
    pub route: Arc<Route>,
    /// The least key written.
    pub part_key: Vec<u8>,
    /// Empty if the part is large.
    writes: Vec<Write>,
    /// The keys whose rows are written in place, and spans over intents.
    pub reserved: Vec<Reservation>,
    pub keys_in_place: usize,
    pub is_large: bool,
    pub keys: usize,
    pub bytes: usize,
    reads: Vec<ReadSpan>,
    /// See [`PrepareRequest::token`].
    token: Option<Attempt>,
    /// See [`PrepareRequest::supersedes`].
    pub supersedes: Option<Attempt>,
    /// Locks of the transaction in the range.
    pub holding: Option<HeldLocks>,
}

impl RangePart {
    fn new(route: Arc<Route>, part_key: Vec<u8>, token: Option<Attempt>) -> RangePart {
        let (writes, reserved, reads, supersedes, holding) = Default::default();
        RangePart {
            route,
            part_key,
            writes,
            reserved,
            keys_in_place: 0,
            is_large: false,
            keys: 0,
            bytes: 0,
            reads,
            token,
            supersedes,
            holding,
        }
    }

    pub fn part_key(&self) -> Vec<u8> {
        self.part_key.clone()
    }

    pub fn into_prepare_request(
        self,
        meta: TxnMeta,
        commit_id: TxnId,
        foreign_reads: bool,
    ) -> (Arc<Route>, PrepareRequest) {
        let prepare = PrepareRequest {
            meta,
            participants: vec![self.part_key.clone()],
            acceptors: vec![self.part_key.clone()],
            part_key: self.part_key,
            commit_id,
            writes: self.writes,
            reads: self.reads,
            foreign_reads,
            catalog_id: None,
            token: self.token,
            supersedes: self.supersedes,
            detached: None,
            siblings: None,
        };
        (self.route, prepare)
    }
}

impl Transaction {
    /// Whether all of its writes are in `span`.
    pub fn writes_only_in(&self, span: &Span) -> bool {
        let is_inside = |reverse| {
            let mut writes = self.writes.overlay().iter(&Span::all(), reverse);
            writes.advance().is_ok_and(|outermost| outermost.is_none_or(|write| span.contains(write.key)))
        };
        is_inside(false) && is_inside(true)
    }

    /// Groups writes and reads by range. Reads in ranges without writes are returned separately.
    pub(in crate::transaction) async fn group_by_range(&mut self) -> Result<(Vec<RangePart>, Vec<ReadSpan>)> {
        invariant!(!self.is_deferred(), "a transaction commits before its S is chosen");
        self.shrink_read_set();
        self.reads.settle(&mut self.writes, self.snapshot.read_id());
        if !self.writes.overlay().spilled.is_empty() {
            Box::pin(self.presplit_ranges()).await?;
        }
        let mut parts = self.group_writes_by_range().await?;
        let mut reads = if self.options.isolation == Isolation::Serializable {
            self.reads_not_covered_by_writes(&parts)
        } else {
            self.reads.spans_to_validate()
        };
        if self.writes.changes_catalog() {
            reads = self.outside_private(reads);
            reads.extend(self.catalog_read_spans());
        }
        let mut outside = Vec::new();
        for (route, read) in self.client.router().split_by_range(reads).await? {
            let at = parts.partition_point(|part| part.part_key < route.descriptor.span.start);
            match parts.get_mut(at).filter(|part| part.route.descriptor.id == route.descriptor.id) {
                Some(part) => part.reads.push(read),
                None => outside.push(read),
            }
        }
        Ok((parts, outside))
    }

    /// The reads that no write of `parts` checks. The read set must be settled.
    fn reads_not_covered_by_writes(&self, parts: &[RangePart]) -> Vec<ReadSpan> {
        if parts.iter().any(|part| part.is_large) {
            // One pass over the reserved keys is cheaper than a search in all runs of the writes.
            let listed = parts.iter().flat_map(|part| &part.reserved).filter(|keys| !keys.is_span());
            let mut reserved = listed.flat_map(Reservation::keys).peekable();
            return self.reads.read_set().spans(|key| {
                while reserved.next_if(|reserved| *reserved < key).is_some() {}
                let is_reserved = reserved.peek() == Some(&key);
                // If the disk cannot be read, the read stays in the set, which is safe.
                is_reserved || self.writes.overlay().has(key)
            });
        }
        // Both lists ascend, so one pass replaces a search for each key.
        let mut writes = parts.iter().flat_map(|part| &part.writes).peekable();
        self.reads.read_set().spans(|key| {
            while writes.next_if(|write| *write.key < *key).is_some() {}
            writes.peek().is_some_and(|write| write.key == key)
        })
    }

    /// The spans of the row locks that a detached transaction keeps.
    pub(super) fn detached_lock_spans(&self) -> Vec<ReadSpan> {
        let spans = self
            .locks
            .held_locks()
            .map(|(span, _)| span)
            .filter(|span| is_table_key(&span.start) && self.supports_lock_rules());
        spans.cloned().map(ReadSpan::from).collect()
    }

    /// Adds a part without writes for each further range in which a detached transaction keeps locks.
    pub(super) async fn add_locked_parts(&self, parts: &mut Vec<RangePart>) -> Result<()> {
        for (route, locked) in self.client.router().split_by_range(self.detached_lock_spans()).await? {
            let at = parts.partition_point(|part| part.part_key < route.descriptor.span.start);
            if !parts.get(at).is_some_and(|part| route.descriptor.span.contains(&part.part_key)) {
                parts.insert(at, RangePart::new(route, locked.span.start, None));
            }
        }
        check_part_limits(parts)
    }

    async fn group_writes_by_range(&self) -> Result<Vec<RangePart>> {
        let (mut parts, mut room, mut reserver) = (Vec::new(), MAX_BYTES_SENT_WITH_VOTES, None);
        let mut writes = self.writes.overlay().iter(&Span::all(), false);
        let mut reads = self.reads.read_set().cursor();
        let mut next = writes.advance()?;
        while let Some(WriteRef { key: first, .. }) = next {
            check_key(first)?;
            // The first part is that of the anchor.
            let token = Some(self.first).filter(|first| parts.is_empty() && *first != self.attempt);
            let mut part = RangePart::new(self.client.router().locate(first).await?, first.to_vec(), token);
            while let Some(write) = next.filter(|write| *write.key < *part.route.descriptor.span.end) {
                let turn = part.bytes / YIELD_INTERVAL_BYTES;
                part.bytes += checked_size(write)? + WRITE_OVERHEAD_BYTES + part.part_key.len();
                part.keys += 1;
                part.is_large = part.bytes > MAX_UNCHUNKED_WRITE_BYTES.min(room);
                if part.is_large {
                    let earlier = std::mem::take(&mut part.writes);
                    let reserver = reserver.get_or_insert_with(|| self.new_key_reserver());
                    for key in earlier.iter().map(|write| write.key.as_slice()).chain([write.key]) {
                        if self.is_written_in_place(key) {
                            part.keys_in_place += 1;
                            reserver.push(key);
                        } else if self.may_reserve(key) {
                            reserver.push_intent(key);
                        } else {
                            reserver.skip();
                        }
                    }
                } else {
                    // The search for its base is left until the part is known not to be large.
                    let WriteRef { key, value, base } = write;
                    part.writes.push(Write { key: key.to_vec(), value: value.map(<[u8]>::to_vec), base });
                }
                if part.bytes / YIELD_INTERVAL_BYTES > turn {
                    tokio::task::yield_now().await;
                }
                next = writes.advance()?;
            }
            for write in &mut part.writes {
                write.base = self.base_of(&write.key, write.base, &mut reads);
            }
            if let Some(reserver) = &mut reserver {
                part.reserved = reserver.finish();
            }
            room -= if part.is_large { 0 } else { part.bytes };
            parts.push(part);
        }
        check_part_limits(&parts).map(|()| parts)
    }

    /// Turns the writes of each part with many rows into reservations, so that each row is written once, and not first as an intent.
    pub(super) fn reserve_medium_parts(&self, parts: &mut [RangePart]) {
        if parts.len() > MAX_PARTS_FOR_MEDIUM_RESERVATIONS || self.writes.changes_catalog() {
            return;
        }
        // A reservation cannot take over the keys of an earlier vote.
        for part in parts.iter_mut().filter(|part| part.supersedes.is_none()) {
            // Only an intent passes the lock of an inserter that is about to find the deleted key taken. The commit would fail
            // instead, which READ COMMITTED does not expect.
            if self.has_firm_locks() && part.writes.iter().any(|write| write.value.is_none()) {
                continue;
            }
            let in_place = part.writes.iter().filter(|write| self.is_written_in_place(&write.key)).count();
            if in_place >= MIN_BLOCK_COMMIT_KEYS {
                let mut reserver = KeyReserver::new(None);
                let reserved = part.writes.extract_if(.., |write| self.is_written_in_place(&write.key));
                reserved.for_each(|write| reserver.push(&write.key));
                part.reserved = reserver.finish();
                part.keys_in_place = in_place;
            }
        }
    }

    fn new_key_reserver(&self) -> Box<KeyReserver> {
        let has_spans = self.client.version().has(Feature::ReservedSpans);
        Box::new(KeyReserver::new(self.writes.memory().exact_key_budget().filter(|_| has_spans)))
    }

    /// Converts a buffered write for its range. The read set must be settled.
    pub(super) fn to_write(&self, write: WriteRef<'_>, reads: &mut ReadSetCursor<'_>) -> Write {
        Write {
            key: write.key.to_vec(),
            base: self.base_of(write.key, write.base, reads),
            value: write.value.map(<[u8]>::to_vec),
        }
    }

    /// The version that a write with this buffered `base` may replace. The keys of successive calls ascend.
    pub(super) fn base_of(&self, key: &[u8], base: BaseVersion, reads: &mut ReadSetCursor<'_>) -> BaseVersion {
        match self.reads.speculative_version(key) {
            Some(id) => BaseVersion::Is(id),
            _ if let Some(base) = self.base_for_lock(key) => base,
            _ if self.options.isolation == Isolation::Serializable && reads.was_read(key) => {
                BaseVersion::NotAfter(self.snapshot.read_id())
            }
            _ => base,
        }
    }
}

/// The size of a key with its value, or an error if a range cannot store them.
fn checked_size(WriteRef { key, value, .. }: WriteRef<'_>) -> Result<usize> {
    check_key(key)?;
    let (size, limit) = (key.len() + value.map_or(0, <[u8]>::len), MAX_WRITE_BYTES);
    // A piece may hold a value of that size.
    let fits = size <= limit || size <= limit + MAX_RECORD_PIECE_BYTES && value.is_some_and(piece::is_piece);
    if fits { Ok(size) } else { Err(Error::TooLarge { what: "a key with its value", size, limit }) }
}

fn check_part_limits(parts: &[RangePart]) -> Result<()> {
    let (size, limit) = (parts.iter().map(|part| part.part_key.len()).sum(), MAX_PART_KEY_BYTES);
    match parts.len() {
        ranges if ranges > MAX_WRITTEN_RANGES => Err(Error::TooManyRanges { ranges, limit: MAX_WRITTEN_RANGES }),
        _ if size > limit => Err(Error::TooLarge { what: "the list of a transaction's ranges", size, limit }),
        _ => Ok(()),
    }
}
