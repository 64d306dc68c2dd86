//! The way from the old primary key of a row to its new one, for a cursor whose row has changed since it was read.
//!
//! ```text
//!   commit 50   DELETE WHERE id = 1          key 1: replaced at time 1
//!               UPDATE SET id = id - 1       key 2: moves to 1 at time 1       key 3: moves to 2 at time 1
//!
//!   a cursor from 40   row 1 is deleted, though key 1 has a row; row 2 is at key 1; row 3 is at key 2
//! ```
//! A writer leaves a [note](Transaction::write_note) beside each key that a row moves away from. Notes are kept as long as old versions are,
//! so a cursor that can still read its rows can follow them. The fate of a row is the first event at its key since it came there.
//!
//! Invariant: a statement that changes no primary key writes no note.

use crate::change::RowChange;
use crate::keys::IndexLayout;
use bincode::config::standard;
use bincode::{Decode, Encode};
use quorate_storage::Span;
use quorate_txn::history::{ChangeInterval, ChangeScan, KeyChange};
use quorate_txn::{Client, Transaction, TxnId};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use std::collections::BTreeMap;

/// Maximum bytes that decoding one note may reserve.
const MAX_DECODED_BYTES: usize = 1 << 20;

/// The end of a row's stay at a key.
#[derive(Clone, Debug, Encode, Decode)]
pub enum RowMoveEvent {
    /// The row has this key now.
    Moved(Vec<u8>),
    /// The row is in another partition now.
    LeftPartition,
    /// The row was deleted. A tombstone says so, unless the same transaction moves another row to its key.
    Deleted,
}

/// A point in the history of a key: a commit, and the number of writes that it had made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyHistoryPosition(TxnId, u64);

impl KeyHistoryPosition {
    /// The moment after all writes of a commit.
    pub fn after(id: TxnId) -> KeyHistoryPosition {
        KeyHistoryPosition(id, u64::MAX)
    }
}

/// Notes the changes of primary keys in a batch, before any of its rows is written.
pub async fn record_key_changes(txn: &mut Transaction, primary: &IndexLayout, changes: &[RowChange]) -> Result<()> {
    let time = txn.snapshot().position();
    for change in changes {
        interrupt::spend_and_yield(8).await?;
        let RowChange::Update { old, new } = change else { continue };
        let (old, new) = (primary.row_key(old), primary.row_key(new));
        if old == new {
            continue;
        }
        if txn.has_deleted(&new)? {
            record_row_move(txn, &new, time, RowMoveEvent::Deleted).await?;
        }
        record_row_move(txn, &old, time, RowMoveEvent::Moved(new)).await?;
    }
    Ok(())
}

/// Notes that the row of `key` is about to be deleted because it moves to another partition.
pub async fn record_partition_move(txn: &mut Transaction, key: &[u8]) -> Result<()> {
    record_row_move(txn, key, txn.snapshot().position(), RowMoveEvent::LeftPartition).await
}

async fn record_row_move(txn: &mut Transaction, key: &[u8], time: u64, departure: RowMoveEvent) -> Result<()> {
    let bytes = bincode::encode_to_vec((time, departure), standard());
    txn.write_note(key, &bytes.map_err(|_| Error::internal("a change of a key cannot be noted"))?);
    Ok(txn.spill_if_needed().await?)
}

/// The key of the row that was at `key` at a position among the transaction's own writes; `None` if the row is gone.
pub fn follow_own_moves(txn: &Transaction, mut key: Vec<u8>, mut since: u64) -> Result<Option<Vec<u8>>> {
    while let Some(left) = txn.first_deletion(&key, since)? {
        interrupt::spend(8)?;
        // The note of a move comes before the deletion of its key. A later one is about the next row there.
        let Some((_, note)) = txn.first_note(&key, since)?.filter(|(position, _)| *position < left) else {
            return Ok(None);
        };
        let ((_, RowMoveEvent::Moved(to)), _) = decode_note(&note)? else { return Ok(None) };
        let Some(arrival) = txn.first_put(&to, left)? else { return Ok(None) };
        key = to;
        since = arrival + 1;
    }
    Ok(Some(key))
}

/// The key at `upto` of the row that was at `key` after the commit `after`; `None` if the row is gone.
pub async fn follow_committed_moves(
    client: &Client,
    mut key: Vec<u8>,
    after: TxnId,
    upto: TxnId,
) -> Result<Option<Vec<u8>>> {
    let mut since = KeyHistoryPosition::after(after);
    while since < KeyHistoryPosition::after(upto) {
        match find_row_moves(client, &[(&key, since)], upto).await?.pop().flatten() {
            None => break,
            Some((moment, RowMoveEvent::Moved(to))) => (key, since) = (to, moment),
            Some((_, RowMoveEvent::LeftPartition | RowMoveEvent::Deleted)) => return Ok(None),
        }
    }
    Ok(Some(key))
}

/// For each row, given by a key and a moment at which it was there: its departure from that key up to `upto`, if there was one.
pub async fn find_row_moves(
    client: &Client,
    rows: &[(&[u8], KeyHistoryPosition)],
    upto: TxnId,
) -> Result<Vec<Option<(KeyHistoryPosition, RowMoveEvent)>>> {
    let mut places: BTreeMap<&[u8], Vec<usize>> = BTreeMap::new();
    rows.iter().enumerate().for_each(|(place, (key, _))| places.entry(key).or_default().push(place));
    // The key of a row is no prefix of another's, so this span holds the row and its notes.
    let spans = places.keys().map(|key| Span::prefix(key)).collect();
    let first_id =
        |KeyHistoryPosition(id, time): KeyHistoryPosition| TxnId(id.0.saturating_sub(u64::from(time < u64::MAX)));
    let after = rows.iter().map(|(_, since)| first_id(*since)).min().unwrap_or(upto);
    let mut scan = ChangeScan::new(ChangeInterval { spans, after, upto, old_values: false }).with_notes();
    let mut found: Vec<Option<(KeyHistoryPosition, RowMoveEvent)>> = vec![None; rows.len()];
    while let Some(page) = scan.next(client).await? {
        for change in &page {
            interrupt::spend_and_yield(1).await?;
            let (key, events) = events_of(change)?;
            for (moment, departure) in events {
                for &place in places.get(key).into_iter().flatten() {
                    if rows[place].1 < moment && found[place].as_ref().is_none_or(|(first, _)| moment < *first) {
                        found[place] = Some((moment, departure.clone()));
                    }
                }
            }
        }
    }
    Ok(found)
}

/// The key that a version is about, and the departures that it tells of.
fn events_of(change: &KeyChange) -> Result<(&[u8], Vec<(KeyHistoryPosition, RowMoveEvent)>)> {
    let Some((key, mut notes)) = change.notes() else {
        let deletion = change.value.is_none().then(|| (KeyHistoryPosition::after(change.id), RowMoveEvent::Deleted));
        return Ok((&change.key, deletion.into_iter().collect()));
    };
    let mut events = Vec::new();
    while !notes.is_empty() {
        let ((time, departure), length) = decode_note(notes)?;
        events.push((KeyHistoryPosition(change.id, time), departure));
        notes = &notes[length..];
    }
    Ok((key, events))
}

/// The time and the event of the first note in `bytes`, and its length.
fn decode_note(bytes: &[u8]) -> Result<((u64, RowMoveEvent), usize)> {
    bincode::decode_from_slice(bytes, standard().with_limit::<MAX_DECODED_BYTES>())
        .map_err(|_| Error::new(SqlState::DATA_CORRUPTED, "the note of a changed key is damaged"))
}
