//! Keeps the values of [`quorate_types::newer_values`] out of tables while the cluster has nodes that would misread them.

use crate::upgrade::cluster_version_error;
use quorate_planner::catalog::Table;
use quorate_storage::Feature;
use quorate_txn::Client;
use quorate_types::error::Result;
use quorate_types::{Value, newer_values};

/// Fails with 55000 if one of the rows that are to be written has such a value too early.
pub fn refuse_newer_values<'r>(client: &Client, table: &Table, rows: impl Iterator<Item = &'r [Value]>) -> Result<()> {
    let since = Feature::NewerSchemas.min_version();
    if client.version().required() >= since {
        return Ok(());
    }
    let mut values = rows.flat_map(|row| table.columns.iter().zip(row));
    let Some((column, _)) = values.find(|(column, value)| newer_values::contains_newer_value(value, &column.ty)) else {
        return Ok(());
    };
    let message = format!("this value of column \"{}\" needs cluster version {since}", column.name);
    Err(cluster_version_error(message))
}
