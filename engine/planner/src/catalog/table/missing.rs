//! The value of a column in rows that were written before it was added, so that ADD COLUMN with a default touches no row.
//!
//! Invariant: a row that is written while its column has such a value holds a NULL there explicitly.

use crate::catalog::codec::{DescriptorField, UnreadableField};
use crate::catalog::{Column, Table};
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::row::{decode_row, encode_row};

/// The value that a column has in a stored row that lacks it, as a stored row of that one column; empty for NULL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MissingValue(Vec<u8>);

impl MissingValue {
    pub fn new(value: &Value) -> MissingValue {
        let mut row = Vec::new();
        if !value.is_null() {
            encode_row([(0, value)], &mut row);
        }
        MissingValue(row)
    }

    /// Whether a row that lacks the column has NULL there, as is usual.
    pub fn is_null(&self) -> bool {
        self.0.is_empty()
    }
}

impl DescriptorField for MissingValue {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }

    fn read(bytes: &[u8]) -> Result<MissingValue, UnreadableField> {
        Ok(MissingValue(bytes.to_vec()))
    }
}

impl Column {
    /// The column's value in a stored row that lacks it; XX001 if the descriptor is damaged.
    pub fn missing_value(&self) -> Result<Value> {
        let mut row = [Value::Null];
        if !self.missing.is_null() {
            decode_row(&self.missing.0, &[(0, 0, self.ty.clone())], &mut row)?;
        }
        let [value] = row;
        Ok(value)
    }
}

impl Table {
    /// The values that are not NULL in a stored row that lacks the columns at `places`, each with its position in `places`.
    pub fn missing_values(&self, places: impl IntoIterator<Item = usize>) -> Result<Vec<(usize, Value)>> {
        let columns = places.into_iter().map(|place| &self.columns[place]).enumerate();
        columns
            .filter(|(_, column)| !column.missing.is_null())
            .map(|(at, column)| Ok((at, column.missing_value()?)))
            .collect()
    }
}
