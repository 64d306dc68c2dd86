//! The stored statistics, since `Feature::Statistics`.
//!
//! ```text
//!   03 'a' 's' table (4, BE)     a `StatisticsRecord`
//!   03 'a' 't' table (4, BE)     its `StatisticsHeader`; all headers are read to learn which records are new
//! ```
//! They sort before the descriptors, like all keys that change without a catalog change. Each value begins with a
//! format byte. One that cannot be read counts as missing, and the next analysis replaces it.

use crate::retry::run_txn_with_retries;
use bincode::{Decode, Encode};
use quorate_net::codec;
use quorate_planner::catalog::{ColumnId, IndexId, TableId};
use quorate_planner::plan::fragment::{TypeCode, type_code};
use quorate_planner::statistics::{ColumnStatistics, TableStatistics};
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_storage::{Feature, Span};
use quorate_txn::{Client, Isolation, Scan, Transaction, TxnOptions};
use quorate_types::error::Result;
use quorate_types::row::{decode_row, encode_row};
use quorate_types::{Type, Value};
use std::sync::Arc;

const STATISTICS_RECORD_PREFIX: u8 = b's';
const STATISTICS_HEADER_PREFIX: u8 = b't';
const FORMAT_VERSION: u8 = 1;
const MAX_RECORD_BYTES: usize = 4 << 20;
/// Values in the lists of one column.
const MAX_VALUES_PER_COLUMN: u32 = 1_024;

/// The history and the size of a table's statistics.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub(crate) struct StatisticsHeader {
    /// The primary index that was read.
    pub primary: u32,
    pub rows: f64,
    pub width: f64,
    /// The number of runs of ANALYZE, and the time of the last in microseconds since 2000.
    pub manual: (u64, i64),
    /// The number of background analyses, and the time of the last.
    pub automatic: (u64, i64),
}

impl StatisticsHeader {
    /// The total number of analyses, which rises with each new record.
    pub(super) fn analyze_count(&self) -> u64 {
        self.manual.0.saturating_add(self.automatic.0)
    }
}

#[derive(Encode, Decode)]
struct StatisticsRecord {
    columns: Vec<StoredColumnStatistics>,
    prefixes: Vec<(u32, Vec<f64>)>,
    sample: Vec<Vec<u8>>,
}

#[derive(Encode, Decode)]
struct StoredColumnStatistics {
    id: u32,
    ty: TypeCode,
    nulls: f64,
    width: f64,
    distinct: f64,
    correlation: Option<f64>,
    is_sampled: bool,
    /// The frequencies of the common values.
    shares: Vec<f64>,
    bounds: u32,
    /// A row whose columns 0, 1, ... are the common values, and then the bounds.
    values: Vec<u8>,
}

fn key(kind: u8, table: TableId) -> Vec<u8> {
    [&[CATALOG_PREFIX, b'a', kind][..], &table.0.to_be_bytes()[..]].concat()
}

fn encode<T: Encode>(value: &T) -> Vec<u8> {
    [vec![FORMAT_VERSION], codec::encode(value)].concat()
}

fn decode<T: Decode<()>>(bytes: &[u8]) -> Option<T> {
    codec::decode(bytes.strip_prefix(&[FORMAT_VERSION])?, MAX_RECORD_BYTES).ok()
}

async fn begin_read_only(client: &Client) -> Result<Transaction> {
    Ok(client.begin(TxnOptions { isolation: Isolation::Snapshot, read_only: true, ..TxnOptions::default() }).await?)
}

/// The headers of all tables that have statistics.
pub(super) async fn headers(client: &Client) -> Result<Vec<(TableId, StatisticsHeader)>> {
    let mut headers = Vec::new();
    if !client.version().has(Feature::Statistics) {
        return Ok(headers);
    }
    let mut txn = begin_read_only(client).await?;
    let mut rest = Some(Span::prefix(&[CATALOG_PREFIX, b'a', STATISTICS_HEADER_PREFIX]));
    while let Some(span) = rest {
        let page = txn.scan(Scan::all(span)).await?;
        for (key, value) in &page.pairs {
            let id = key.last_chunk::<4>().map(|id| TableId(u32::from_be_bytes(*id)));
            headers.extend(id.zip(decode::<StatisticsHeader>(value)));
        }
        rest = page.resume;
    }
    txn.rollback().await;
    Ok(headers)
}

pub(super) async fn read(client: &Client, table: TableId) -> Result<Option<(StatisticsHeader, TableStatistics)>> {
    let mut txn = begin_read_only(client).await?;
    let header = txn.get(&key(STATISTICS_HEADER_PREFIX, table), None).await?;
    let record = txn.get(&key(STATISTICS_RECORD_PREFIX, table), None).await?;
    txn.rollback().await;
    let stored = header
        .and_then(|bytes| decode::<StatisticsHeader>(&bytes))
        .zip(record.and_then(|bytes| decode::<StatisticsRecord>(&bytes)));
    Ok(stored.map(|(header, record)| {
        let statistics = TableStatistics {
            primary: IndexId(header.primary),
            rows: header.rows,
            width: header.width,
            columns: record
                .columns
                .iter()
                .map(|column| (ColumnId(column.id), Arc::new(from_stored_column(column))))
                .collect(),
            prefixes: record.prefixes.into_iter().map(|(index, values)| (IndexId(index), values)).collect(),
            sample: record.sample,
        };
        (header, statistics)
    }))
}

/// Stores the statistics of an analysis at `time`, and gives their header. `before` is the one that the node knows: while older
/// nodes are in the cluster, nothing is stored.
pub(super) async fn write(
    client: &Client,
    table: TableId,
    statistics: &TableStatistics,
    before: Option<StatisticsHeader>,
    (time, is_automatic): (i64, bool),
) -> Result<StatisticsHeader> {
    let (primary, rows, width) = (statistics.primary.0, statistics.rows, statistics.width);
    let next = move |before: Option<StatisticsHeader>| {
        let mut header = StatisticsHeader { primary, rows, width, ..before.unwrap_or_default() };
        let counted = if is_automatic { &mut header.automatic } else { &mut header.manual };
        *counted = (counted.0.saturating_add(1), time);
        header
    };
    if !client.version().has(Feature::Statistics) {
        return Ok(next(before));
    }
    let record = encode(&StatisticsRecord {
        columns: statistics.columns.iter().map(|(id, column)| to_stored_column(*id, column)).collect(),
        prefixes: statistics.prefixes.iter().map(|(index, values)| (index.0, values.clone())).collect(),
        sample: statistics.sample.clone(),
    });
    run_txn_with_retries(client, |txn| {
        let (record, before) = (record.clone(), before.clone());
        Box::pin(async move {
            let stored = txn
                .get(&key(STATISTICS_HEADER_PREFIX, table), None)
                .await?
                .and_then(|bytes| decode::<StatisticsHeader>(&bytes));
            let header = next(stored.into_iter().chain(before).max_by_key(StatisticsHeader::analyze_count));
            txn.put(key(STATISTICS_HEADER_PREFIX, table), encode(&header));
            txn.put_blind(key(STATISTICS_RECORD_PREFIX, table), record);
            Ok(header)
        })
    })
    .await
}

/// Deletes the statistics of a table that is gone: they hold some of its rows.
pub(super) async fn delete(client: &Client, table: TableId) -> Result<()> {
    if !client.version().has(Feature::Statistics) {
        return Ok(());
    }
    run_txn_with_retries(client, |txn| {
        Box::pin(async move {
            if txn.get(&key(STATISTICS_HEADER_PREFIX, table), None).await?.is_some() {
                txn.delete(key(STATISTICS_HEADER_PREFIX, table));
                txn.delete_blind(key(STATISTICS_RECORD_PREFIX, table));
            }
            Ok(())
        })
    })
    .await
}

fn to_stored_column(id: ColumnId, column: &ColumnStatistics) -> StoredColumnStatistics {
    let mut values = Vec::new();
    encode_row((0..).zip(column.common.iter().map(|(value, _)| value).chain(&column.bounds)), &mut values);
    StoredColumnStatistics {
        id: id.0,
        ty: type_code(&column.ty),
        nulls: column.nulls,
        width: column.width,
        distinct: column.distinct,
        correlation: column.correlation,
        is_sampled: column.is_sampled,
        shares: column.common.iter().map(|(_, share)| *share).collect(),
        bounds: column.bounds.len() as u32,
        values,
    }
}

/// Values of a type that cannot be decoded without the catalog are left out.
fn from_stored_column(stored: &StoredColumnStatistics) -> ColumnStatistics {
    let ty = Type::from_oid(stored.ty.0, stored.ty.1).unwrap_or(Type::Unknown);
    let count = (stored.shares.len() as u32).saturating_add(stored.bounds).min(MAX_VALUES_PER_COLUMN);
    let wanted: Vec<(u32, usize, Type)> = (0..count).map(|id| (id, id as usize, ty.clone())).collect();
    let mut values = vec![Value::Null; wanted.len()];
    if decode_row(&stored.values, &wanted, &mut values).is_err() {
        values.clear();
    }
    let bounds = values.split_off(stored.shares.len().min(values.len()));
    let StoredColumnStatistics { nulls, width, distinct, correlation, is_sampled, .. } = *stored;
    let common = values.into_iter().zip(stored.shares.iter().copied()).collect();
    ColumnStatistics { ty, nulls, width, distinct, common, bounds, correlation, is_sampled }
}
