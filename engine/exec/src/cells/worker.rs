//! The worker: takes notes from the queue, and puts their rows into cells.
//!
//! A batch is one transaction at snapshot isolation. Its first read locks the head, so the workers of all nodes take turns and each
//! sees what the last has written. The lock only saves work: without it, the later of two commits fails on the head.

use super::batch::WorkerBatch;
use super::directory::CellDirectory;
use super::format::{CellAssignment, VectorKeyKind};
use super::{VectorIndexLayout, VectorIndexes};
use crate::catalog::store::descriptor_key;
use bytes::Bytes;
use quorate_planner::catalog::{Descriptor, IndexId, TableId};
use quorate_storage::mutation::planted;
use quorate_txn::jobs::Job;
use quorate_txn::{Client, Isolation, LockMode, LockWait, Scan, Transaction, TxnId, TxnOptions};
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_vector::QuantizedVector;
use std::collections::BTreeSet;
use std::time::Duration;

/// Failures in a row after which the worker gives up.
const MAX_ATTEMPTS: u32 = 16;
/// The longest wait of a node's worker for a lock. A prepared transaction may keep its note for days, and an open transaction holds
/// history back.
const LOCK_TIMEOUT: Duration = Duration::from_secs(30);
/// The most bytes of sketches in a batch.
const MAX_BATCH_BYTES: usize = 2 << 20;
/// A batch takes no more notes once so many cells are to be split or dissolved. Searches wait while it commits.
const MAX_RESHAPED_CELLS_PER_BATCH: usize = 16;
/// The batches of a build are so much larger: no search waits for them, and each cell is rewritten less often.
const BUILD_BATCH_SIZE_FACTOR: usize = 4;

/// The origin of a run of the worker.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WorkerTrigger {
    /// The statement that builds the index. It leaves the notes of transactions that began after it.
    Build,
    /// The node. It leaves an index that is not ready to its statement, which trains on all rows.
    Node,
}

/// Puts the rows of an index that is being built into cells. The index must be in the committed catalog. `job` shows how many of about
/// so many `notes` are done.
#[crate::boxed]
pub async fn drain_notes(
    client: &Client,
    node: &VectorIndexes,
    space: &VectorIndexLayout,
    job: &Job,
    notes: u64,
) -> Result<()> {
    let show = |done: u64| job.set_vector_index_progress(Some((done.min(notes), notes)));
    show(0);
    let ended = run(client, node, space, WorkerTrigger::Build, show).await;
    job.set_vector_index_progress(None);
    ended
}

/// Commits batches until one has emptied the queue. After each, `show` gets the number of notes taken so far.
pub(super) async fn run(
    client: &Client,
    node: &VectorIndexes,
    space: &VectorIndexLayout,
    caller: WorkerTrigger,
    show: impl Fn(u64),
) -> Result<()> {
    let (mut directory, mut notes) = (CellDirectory::default(), 0);
    let options = TxnOptions { isolation: Isolation::Snapshot, ..TxnOptions::default() };
    let (mut began, mut last, mut failures): (Option<TxnId>, Option<Bytes>, u32) = (None, None, 0);
    loop {
        let mut txn = client.begin(options).await?;
        txn.set_lock_timeout((caller == WorkerTrigger::Node).then_some(LOCK_TIMEOUT));
        let began = *began.get_or_insert(txn.read_id());
        let after = last.as_ref().filter(|_| planted("worker-keeps-cursor"));
        let done = match buffer_batch(&mut txn, node, space, caller, after, &mut directory).await {
            Ok(taken) if txn.has_writes() => txn.commit().await.map(|_| taken).map_err(Into::into),
            other => {
                txn.rollback().await;
                other
            }
        };
        match done {
            Ok(None) => return Ok(()),
            Ok(Some((key, _))) if caller == WorkerTrigger::Build && space.split_key_number(&key)?.0 > began.0 => {
                return Ok(());
            }
            Ok(Some((key, taken))) => (last, failures, notes) = (Some(key), 0, notes + taken as u64),
            // The next batch finds the index as this one has left it, whatever the outcome was.
            Err(error) if (error.is_retryable() || error.is_ambiguous()) && failures < MAX_ATTEMPTS => {
                (directory, failures) = (CellDirectory::default(), failures + 1);
            }
            Err(error) => return Err(error),
        }
        show(notes);
    }
}

/// Buffers one batch. Returns the key of its last note, and the number of its notes, if more are waiting.
async fn buffer_batch(
    txn: &mut Transaction,
    node: &VectorIndexes,
    space: &VectorIndexLayout,
    caller: WorkerTrigger,
    after: Option<&Bytes>,
    directory: &mut CellDirectory,
) -> Result<Option<(Bytes, usize)>> {
    let head = txn.get(&space.head_key(), Some((LockMode::Update, LockWait::Wait))).await?;
    let Some(space) = &find_index(txn, space.id, caller).await? else { return Ok(None) };
    let head = space.decode_root(head.as_ref())?;
    // Tiny cells get tiny batches, so that a small table goes through all states of a large one.
    let factor = if caller == WorkerTrigger::Build { BUILD_BATCH_SIZE_FACTOR } else { 1 };
    let most = (space.key.cell_size.pow(2) / 16)
        .clamp(4, 1_024)
        .min(MAX_BATCH_BYTES / QuantizedVector::stored_bytes(space.key.dimensions));
    let mut queue = space.span(VectorKeyKind::Notes);
    queue.start = after.map_or(queue.start, |key| key.to_vec());
    let page = txn.scan(Scan { limit: Some((most * factor) as u64), looks_only: true, ..Scan::all(queue) }).await?;
    if page.pairs.is_empty() {
        return Ok(None);
    }
    let centroids = node.centroids(txn, space, &head).await?;
    let mut batch = WorkerBatch::new(txn, space, head, centroids, directory);
    if batch.centroids.numbers.is_empty() && page.pairs.iter().any(|(_, sketch)| !sketch.is_empty()) {
        batch.train(node.memory()).await?;
    }
    let taken = apply(&mut batch, &page.pairs, MAX_RESHAPED_CELLS_PER_BATCH * factor).await?;
    batch.write().await?;
    page.pairs[..taken].iter().for_each(|(key, _)| txn.delete(key.to_vec()));
    let has_more = taken < page.pairs.len() || page.resume.is_some();
    Ok(page.pairs[..taken].last().filter(|_| has_more).map(|(key, _)| (key.clone(), taken)))
}

/// The index as the catalog has it at the transaction's S; `None` if it is gone, or not for this caller.
async fn find_index(
    txn: &mut Transaction,
    (table, index): (TableId, IndexId),
    caller: WorkerTrigger,
) -> Result<Option<VectorIndexLayout>> {
    let Some(stored) = txn.peek_many(&[descriptor_key(table.0)], &None).await?.pop().flatten() else {
        return Ok(None);
    };
    let Descriptor::Table(found) = Descriptor::from_bytes(&stored)? else { return Ok(None) };
    let index = found.index(index).filter(|index| !index.is_stale() && (index.ready || caller == WorkerTrigger::Build));
    Ok(index.and_then(|index| VectorIndexLayout::of(&found, index)))
}

/// Applies notes in their order until `max_due` cells need reshaping, and reshapes those. Returns the number of notes taken.
async fn apply(batch: &mut WorkerBatch<'_>, notes: &[(Bytes, Bytes)], max_due: usize) -> Result<usize> {
    let space = batch.space;
    let keys: Vec<Bytes> = notes.iter().map(|(key, _)| Ok(space.split_key_number(key)?.1)).collect::<Result<_>>()?;
    let noted: Vec<Option<QuantizedVector>> =
        notes.iter().map(|(_, value)| space.decode_note(value)).collect::<Result<_>>()?;
    let sketches: Vec<QuantizedVector> = noted.iter().flatten().cloned().collect();
    // A few notes may give no sample to train on.
    if let Some(first) = sketches.first().filter(|_| batch.centroids.numbers.is_empty()) {
        batch.create(first.clone());
    }
    let homes = batch.read_assignments(&keys).await?;
    let left: Vec<Option<u64>> = homes.iter().map(|home| home.as_ref().map(|home| home.cell)).collect();
    batch.load(left.iter().flatten().copied().collect::<Vec<u64>>()).await?;
    let mut cells = batch.near_cells(&sketches).await?.into_iter();
    let (mut small, mut large, mut taken) = (BTreeSet::new(), BTreeSet::new(), 0);
    for ((key, left), sketch) in keys.iter().zip(left).zip(noted) {
        if small.len() + large.len() >= max_due {
            break;
        }
        interrupt::spend_and_yield(space.interrupt_steps(32)).await?;
        if let Some(cell) = batch.changed_assignment(key).map_or(left, |home| home.as_ref().map(|home| home.cell)) {
            batch.remove(key, cell)?;
            small.extend(batch.is_small(cell).then_some(cell));
        }
        if let Some((sketch, cell)) = sketch.and_then(|sketch| Some((sketch, cells.next()?))) {
            batch.add(key, CellAssignment { cell, sketch })?;
            large.extend(batch.needs_split(cell).then_some(cell));
        }
        taken += 1;
    }
    for cell in small {
        if batch.is_small(cell) {
            large.extend(batch.dissolve_cell(cell).await?);
        }
    }
    // A cell that has been dissolved counts as empty.
    while let Some(cell) = large.pop_first() {
        if batch.needs_split(cell) {
            large.extend(batch.split(cell).await?);
        }
    }
    Ok(taken)
}
