//! The keys of tables, and the tables of keys.

use quorate_planner::catalog::{CatalogView, IndexId, Table};
use quorate_storage::Span;
use quorate_types::row::TableKeyPrefix;
use std::collections::BTreeSet;
use std::sync::Arc;

/// All keys of one index of a table.
pub fn index_span(table: &Table, index: IndexId) -> Span {
    TableKeyPrefix::span(table.storage_id(), index.0)
}

/// The keys of a table's rows.
pub fn rows_span(table: &Table) -> Span {
    index_span(table, table.primary.id)
}

/// All keys of a table, in order. Outside groups, these include the indexes that it no longer has.
pub fn table_spans(table: &Table) -> Vec<Span> {
    if table.group.is_none() {
        return vec![TableKeyPrefix::table_span(table.id.0)];
    }
    let indexes = BTreeSet::from_iter(table.all_indexes().map(|index| index.id));
    indexes.into_iter().map(|index| index_span(table, index)).collect()
}

/// The table that a key belongs to.
pub fn table_of_key<'c>(catalog: &'c CatalogView, key: &[u8]) -> Option<&'c Arc<Table>> {
    let (storage, index, _) = TableKeyPrefix::parse(key)?;
    catalog.table_of_keys(storage, index)
}
