//! The reads that the runs of a correlated subquery share, and their answers. `operator/batching.rs` routes reads here.

use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD, MemoryCharge};
use bytes::Bytes;
use quorate_storage::Span;
use quorate_txn::{Page, Scan, Transaction, UsedColumns};
use quorate_types::error::{Error, Result};
use std::collections::{BTreeMap, BTreeSet};

/// After this many entries, a run does its own reads: it is long enough to be worth its requests, and costly to repeat.
const MAX_BATCHED_ENTRIES_PER_RUN: usize = 2_048;

/// Bytes of answers after which no more are asked for in a round.
const MAX_RESPONSE_BYTES_PER_ROUND: usize = 8 << 20;

/// The shared reads of the runs of one subquery.
pub struct SubqueryBatching {
    by_columns: Vec<BatchedReads>,
    /// Entries that the current run has read.
    work: usize,
    /// Whether the current run has stopped to wait for a read.
    is_waiting: bool,
    memory: MemoryCharge,
}

/// Reads that use the same columns, which is how they enter the read set.
#[derive(Default)]
struct BatchedReads {
    columns: UsedColumns,
    rows: BTreeMap<Vec<u8>, Option<Bytes>>,
    pages: BTreeMap<ScanKey, Page>,
    wanted_rows: BTreeSet<Vec<u8>>,
    /// In the order of the runs, so that the first ones are answered if not all are.
    wanted_pages: Vec<Scan>,
}

type ScanKey = (Span, Option<u64>, bool);

fn key_of(scan: &Scan) -> ScanKey {
    (scan.span.clone(), scan.limit, scan.reverse)
}

impl SubqueryBatching {
    pub(crate) fn new(memory: MemoryCharge) -> SubqueryBatching {
        SubqueryBatching { by_columns: Vec::new(), work: 0, is_waiting: false, memory }
    }

    /// Begins a run, which waits for missing answers or reads them itself.
    pub(crate) fn begin_run(&mut self, may_wait: bool) {
        self.work = if may_wait { 0 } else { MAX_BATCHED_ENTRIES_PER_RUN };
    }

    pub(crate) fn may_wait(&self) -> bool {
        self.work < MAX_BATCHED_ENTRIES_PER_RUN
    }

    /// The error that ends a run until its reads are answered.
    pub(crate) fn suspend_run_error(&mut self) -> Error {
        self.is_waiting = true;
        Error::internal("a subquery waits for a batch of reads")
    }

    /// Whether the error of the last run was that of [`SubqueryBatching::suspend_run_error`].
    pub(crate) fn take_suspended_flag(&mut self) -> bool {
        std::mem::take(&mut self.is_waiting)
    }

    /// The number of reads that wait for an answer.
    pub(crate) fn pending_read_count(&self) -> usize {
        self.by_columns.iter().map(|reads| reads.wanted_rows.len() + reads.wanted_pages.len()).sum()
    }

    /// Sends the noted reads. Returns whether all their answers fit.
    pub(crate) async fn send(&mut self, txn: &mut Transaction) -> Result<bool> {
        let mut has_room = true;
        for reads in &mut self.by_columns {
            let mut keys = Vec::from_iter(std::mem::take(&mut reads.wanted_rows));
            while !keys.is_empty() && self.memory.bytes() <= MAX_RESPONSE_BYTES_PER_ROUND {
                let values = txn.get_many_partial(&keys, None, &reads.columns).await?;
                self.memory
                    .grow(values.len() * HASH_ROW_OVERHEAD + values.iter().flatten().map(Bytes::len).sum::<usize>())?;
                reads.rows.extend(keys.drain(..values.len()).zip(values));
            }
            has_room &= keys.is_empty();
            let (mut scans, mut seen) = (std::mem::take(&mut reads.wanted_pages), BTreeSet::new());
            scans.retain(|scan| seen.insert(key_of(scan)));
            while !scans.is_empty() {
                let pages = txn.scan_many(&scans, &reads.columns).await?;
                for (scan, page) in std::mem::take(&mut scans).into_iter().zip(pages) {
                    if is_unanswered(&page) {
                        scans.push(scan);
                        continue;
                    }
                    let bytes: usize =
                        page.pairs.iter().map(|(key, value)| key.len() + value.len() + LIST_ROW_OVERHEAD).sum();
                    self.memory.grow(HASH_ROW_OVERHEAD + bytes)?;
                    reads.pages.insert(key_of(&scan), page);
                }
                if self.memory.bytes() > MAX_RESPONSE_BYTES_PER_ROUND || self.memory.must_spill() {
                    has_room &= scans.is_empty();
                    break;
                }
            }
        }
        Ok(has_room)
    }

    fn reads_for_columns(&mut self, columns: &UsedColumns) -> &mut BatchedReads {
        let at = self.by_columns.iter().take_while(|reads| reads.columns != *columns).count();
        if at == self.by_columns.len() {
            self.by_columns.push(BatchedReads { columns: columns.clone(), ..BatchedReads::default() });
        }
        &mut self.by_columns[at]
    }

    /// The values of `keys`; `None` if the run has to read them itself.
    pub(crate) fn batched_rows(
        &mut self,
        keys: &[Vec<u8>],
        columns: &UsedColumns,
    ) -> Result<Option<Vec<Option<Bytes>>>> {
        self.work += keys.len();
        let may_wait = self.may_wait();
        let reads = self.reads_for_columns(columns);
        let known: Option<Vec<_>> = keys.iter().map(|key| reads.rows.get(key).cloned()).collect();
        if known.is_some() || !may_wait {
            return Ok(known);
        }
        reads.wanted_rows.extend(keys.iter().filter(|key| !reads.rows.contains_key(*key)).cloned());
        Err(self.suspend_run_error())
    }

    /// The pages of `scans`; `None` if the run has to read them itself.
    pub(crate) fn batched_pages(&mut self, scans: &[Scan], columns: &UsedColumns) -> Result<Option<Vec<Page>>> {
        self.work += scans.len();
        let may_wait = self.may_wait();
        let reads = self.reads_for_columns(columns);
        let known: Option<Vec<Page>> = scans.iter().map(|scan| reads.pages.get(&key_of(scan)).cloned()).collect();
        if known.is_some() || !may_wait {
            self.work += known.iter().flatten().map(|page| page.pairs.len()).sum::<usize>();
            return Ok(known);
        }
        reads.wanted_pages.extend(scans.iter().filter(|scan| !reads.pages.contains_key(&key_of(scan))).cloned());
        Err(self.suspend_run_error())
    }
}

/// Whether a reply had no room left for a page.
pub(crate) fn is_unanswered(page: &Page) -> bool {
    page.pairs.is_empty() && page.resume.is_some()
}
