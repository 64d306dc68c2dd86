//! Rows that the cluster keeps beside the catalog: of backup stores, durable jobs and subscriptions.
//!
//! Their keys begin with `03 'B'` and a letter for their kind. They sort before the descriptors, like all keys that change
//! without a catalog change.
//!
//! Invariant: no backup saves them and no feed shows them, so they may hold secrets.

use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_net::codec;
use quorate_storage::Span;
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_txn::{Client, Scan, Transaction, TxnOptions};
use quorate_types::error::{Error, Result, SqlState};

const RECORD_SPACE_PREFIX: u8 = b'B';
/// The first byte of each value.
const FORMAT_VERSION: u8 = 1;
const MAX_RECORD_BYTES: usize = 4 << 20;

/// A kind of row.
pub trait StoredRecord: Encode + Decode<()> {
    /// The third byte of the keys of this kind.
    const LETTER: u8;

    /// The key of the row with this name or number.
    fn key(suffix: &[u8]) -> Vec<u8> {
        [[CATALOG_PREFIX, RECORD_SPACE_PREFIX, Self::LETTER].as_slice(), suffix].concat()
    }

    /// The record as it is stored.
    fn to_bytes(&self) -> Vec<u8>
    where
        Self: Sized,
    {
        [vec![FORMAT_VERSION], codec::encode(self)].concat()
    }
}

pub(crate) fn decode<T: StoredRecord>(bytes: &[u8]) -> Result<T> {
    let row = bytes.strip_prefix(&[FORMAT_VERSION]).and_then(|rest| codec::decode(rest, MAX_RECORD_BYTES).ok());
    let damaged = "the record of a backup store, job or subscription is damaged";
    row.ok_or_else(|| Error::new(SqlState::DATA_CORRUPTED, damaged))
}

/// One row, by its name or number.
pub async fn get<T: StoredRecord>(txn: &mut Transaction, suffix: &[u8]) -> Result<Option<T>> {
    txn.get(&T::key(suffix), None).await?.map(|bytes| decode(&bytes)).transpose()
}

/// All rows of a kind, in the order of their keys.
pub async fn read_all_records<T: StoredRecord>(txn: &mut Transaction) -> Result<Vec<T>> {
    read_records_with_prefix(txn, &[]).await
}

/// The rows of a kind whose suffix begins with `prefix`.
pub async fn read_records_with_prefix<T: StoredRecord>(txn: &mut Transaction, prefix: &[u8]) -> Result<Vec<T>> {
    read_spans(txn, vec![Span::prefix(&T::key(prefix))]).await?.iter().map(|(_, bytes)| decode(bytes)).collect()
}

/// Reads all key-value pairs of the spans. They must fit into memory.
pub async fn read_spans(txn: &mut Transaction, spans: Vec<Span>) -> Result<Vec<(Bytes, Bytes)>> {
    let mut pairs = Vec::new();
    for span in spans {
        let mut rest = Some(span);
        while let Some(span) = rest {
            let page = txn.scan(Scan::all(span)).await?;
            pairs.extend(page.pairs);
            rest = page.resume;
        }
    }
    Ok(pairs)
}

/// Begins a transaction that only reads.
pub async fn begin_read_only(client: &Client) -> Result<Transaction> {
    Ok(client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await?)
}
