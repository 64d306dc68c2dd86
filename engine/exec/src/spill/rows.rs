//! The external sort of rows by the values of a key. Each row carries a number for its operator, such as its position
//! in the input.

use super::codec::{put_key, put_number, put_row, take_number, take_row};
use super::{ExternalSorter, SortedCursor, SpillBudget};
use crate::Row;
use crate::eval::Env;
use quorate_planner::plan::SortKey;
use quorate_types::Value;
use quorate_types::error::Result;

/// Limits of one batch, in rows and in encoded bytes.
const BATCH_ROWS: usize = 1_024;
const BATCH_BYTES: usize = 256 << 10;

/// A stable external sorter of rows.
#[derive(Debug)]
pub struct RowSorter {
    sorter: ExternalSorter,
    key: Vec<u8>,
    value: Vec<u8>,
}

impl RowSorter {
    /// A sorter for an operator; `purpose` completes "out of memory for ...".
    pub fn new(env: &Env, purpose: &'static str) -> RowSorter {
        RowSorter { sorter: ExternalSorter::new(SpillBudget::of(env, purpose)), key: Vec::new(), value: Vec::new() }
    }

    /// Adds a row under a key; both are given in parts.
    pub fn push(&mut self, key: &[&[Value]], number: u64, row: &[&[Value]]) -> Result<()> {
        self.key.clear();
        key.iter().copied().flatten().for_each(|value| put_key(value, false, &mut self.key));
        self.push_value(number, row)
    }

    /// Adds a row that has these values of `keys`.
    pub fn push_ordered(&mut self, keys: &[SortKey], values: &[Value], row: &[Value]) -> Result<()> {
        self.key.clear();
        for (key, value) in keys.iter().zip(values) {
            put_key(value, if value.is_null() { key.nulls_first } else { key.descending }, &mut self.key);
        }
        self.push_value(0, &[row])
    }

    /// Adds a row that is to come out at this position.
    pub async fn push_at(&mut self, place: u64, row: &[Value]) -> Result<()> {
        self.key.clear();
        self.key.extend_from_slice(&place.to_be_bytes());
        self.push_value(0, &[row])?;
        self.spill_if_needed().await
    }

    fn push_value(&mut self, number: u64, row: &[&[Value]]) -> Result<()> {
        self.value.clear();
        put_number(number, &mut self.value);
        put_row(row, &mut self.value);
        self.sorter.push(&self.key, &self.value)
    }

    /// See [`ExternalSorter::spill_if_needed`].
    pub async fn spill_if_needed(&mut self) -> Result<()> {
        self.sorter.spill_if_needed().await
    }

    /// All rows in order.
    pub async fn finish(self) -> Result<SortedRows> {
        Ok(SortedRows(Box::pin(self.sorter.finish()).await?))
    }
}

/// A cursor over the rows of a [`RowSorter`].
#[derive(Debug)]
pub struct SortedRows(SortedCursor);

impl SortedRows {
    /// The encoded key of the next row; `None` at the end.
    pub fn key(&self) -> Option<&[u8]> {
        self.0.current().map(|(key, _)| key)
    }

    /// The next row and its number, if it has this key.
    pub async fn take(&mut self, key: &[u8]) -> Result<Option<(u64, Row)>> {
        let Some((_, value)) = self.0.current().filter(|(own, _)| *own == key) else { return Ok(None) };
        let numbered = decode(value)?;
        self.0.advance().await?;
        Ok(Some(numbered))
    }

    /// Skips the next rows that have this key.
    pub async fn skip(&mut self, key: &[u8]) -> Result<()> {
        while self.key() == Some(key) {
            self.0.advance().await?;
        }
        Ok(())
    }

    /// The next rows; `None` at the end.
    pub async fn next_batch(&mut self) -> Result<Option<Vec<Row>>> {
        let (mut rows, mut bytes) = (Vec::new(), 0);
        while rows.len() < BATCH_ROWS && bytes < BATCH_BYTES {
            let Some((_, value)) = self.0.current() else { break };
            bytes += value.len();
            rows.push(decode(value)?.1);
            self.0.advance().await?;
        }
        Ok((!rows.is_empty()).then_some(rows))
    }
}

fn decode(mut value: &[u8]) -> Result<(u64, Row)> {
    Ok((take_number(&mut value)?, take_row(&mut value)?))
}
