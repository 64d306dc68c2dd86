//! The entries of a record, as they are stored: bincode with variable-length integers.
//!
//! An entry's time is one more than the number of writes that its transaction had made. So times ascend, and 0 precedes them all.

use bincode::config::standard;
use bincode::{Decode, Encode};
use quorate_txn::Transaction;
use quorate_types::error::{Error, Result, SqlState};

/// Maximum bytes that decoding one entry may reserve.
const MAX_DECODED_BYTES: usize = 1 << 28;

/// One step of a transaction.
#[derive(Debug, Encode, Decode)]
pub enum RecordedEntry {
    Rows(RowOperationsEntry),
    /// A descriptor is written or removed.
    Edit {
        time: u64,
        id: u32,
        /// The encoded descriptor before this edit, if it existed.
        before: Option<Vec<u8>>,
    },
    /// The end of a statement that has such edits.
    Statement(RecordedStatement),
}

/// Operations on one table. Those of one batch have one time, and may fill several entries.
#[derive(Debug, Encode, Decode)]
pub struct RowOperationsEntry {
    pub time: u64,
    pub table: u32,
    /// The primary index.
    pub index: u32,
    /// Set if a schema change converts the rows: the primary index that has the old ones.
    pub converted_from: Option<u32>,
    pub touches: Vec<KeyEffect>,
}

/// The effect of an operation on one key. An update of the primary key has two.
#[derive(Debug, Encode, Decode)]
pub struct KeyEffect {
    pub side: RowSide,
    pub place: BatchPosition,
    /// Without the prefix of its index.
    pub key: Vec<u8>,
    /// The old row, if the transaction itself has written it. No version has that row.
    pub overwritten: Option<Vec<u8>>,
}

/// The rows of an operation that have a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum RowSide {
    Old,
    New,
    Both,
}

/// The position of an operation in its batch. They are sent in the order of these fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BatchPosition {
    /// One more than the greatest number among this operation and those that it waits for; 0 precedes all others.
    pub slot: u64,
    /// The length of the chain of operations that it waits for in that slot.
    pub depth: u64,
    /// The position of the operation among the rows of its batch.
    pub number: u64,
    /// The update is part of a cycle: its old row goes in slot 0, and its new row comes here.
    pub is_split: bool,
}

/// A statement that has changed the catalog.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct RecordedStatement {
    pub time: u64,
    pub truncation: Option<TruncateOptions>,
    /// The tables to which it has given a new primary index, and of which all changes of rows are in the record.
    pub accounted: Vec<u32>,
}

/// The options of TRUNCATE.
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
pub struct TruncateOptions {
    pub cascades: bool,
    pub restarts_identity: bool,
}

/// The time of the transaction's next entry.
pub fn next_entry_time(txn: &Transaction) -> u64 {
    txn.snapshot().position() + 1
}

impl BatchPosition {
    /// The place of an operation that waits for no other.
    pub fn of(number: u64) -> BatchPosition {
        BatchPosition { slot: number + 1, depth: 0, number, is_split: false }
    }

    /// The place of the same operation before all that may wait for it.
    pub fn before_dependents(self) -> BatchPosition {
        BatchPosition { slot: 0, depth: 0, ..self }
    }
}

impl RecordedEntry {
    pub fn time(&self) -> u64 {
        match self {
            RecordedEntry::Rows(RowOperationsEntry { time, .. })
            | RecordedEntry::Edit { time, .. }
            | RecordedEntry::Statement(RecordedStatement { time, .. }) => *time,
        }
    }

    pub fn to_bytes(&self) -> Result<Vec<u8>> {
        bincode::encode_to_vec(self, standard()).map_err(|_| Error::internal("an operation cannot be recorded"))
    }

    /// The entries of a piece.
    pub fn decode_all(mut bytes: &[u8]) -> Result<Vec<RecordedEntry>> {
        let mut entries = Vec::new();
        while !bytes.is_empty() {
            let decoded = bincode::decode_from_slice(bytes, standard().with_limit::<MAX_DECODED_BYTES>());
            let (entry, length) = decoded.map_err(|_| corrupt_record_error())?;
            entries.push(entry);
            bytes = &bytes[length..];
        }
        Ok(entries)
    }
}

pub fn corrupt_record_error() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "the record of a transaction's operations is damaged")
}
