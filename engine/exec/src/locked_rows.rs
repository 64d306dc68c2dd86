//! The rows of a cursor or portal with FOR UPDATE or another row lock, between their lock and their FETCH.
//!
//! A scan leaves out the rows that a later statement of its transaction has changed. It reads a page at a time, so the cursor
//! checks again for each row that it returns.

use crate::keys::IndexLayout;
use crate::run::PlanRun;
use crate::state::lists::CursorQuery;
use quorate_txn::{StatementSnapshot, Transaction};
use quorate_types::Value;
use quorate_types::error::Result;
use std::ops::Range;

/// Finds the stored rows that a row of a cursor was made of.
#[derive(Debug)]
pub struct LockedRows {
    snapshot: StatementSnapshot,
    /// The positions of a key in the cursor's rows, once for each table or partition that may store it.
    keys: Vec<(Range<usize>, IndexLayout)>,
}

impl LockedRows {
    /// `None` if the query locks no row that it shows, or if its own routines may write: their changes leave no row
    /// out.
    pub fn of(query: &CursorQuery, run: &PlanRun) -> Option<LockedRows> {
        if !query.locks || run.program().calls.may_write() {
            return None;
        }
        let snapshot = query.snapshot?;
        let catalog = &run.env().facts.catalog;
        let (mut keys, mut start) = (Vec::new(), run.program().plan.columns.as_ref()?.len());
        for (id, width) in query.keys.as_deref()? {
            let table = catalog.table(*id)?;
            for leaf in catalog.leaves_of(table) {
                if leaf.has_primary_key() == table.has_primary_key() {
                    keys.push((start..start + width, IndexLayout::new(&leaf, &leaf.primary)));
                }
            }
            start += width;
        }
        Some(LockedRows { snapshot, keys })
    }

    /// Whether the transaction has changed one of the stored rows since the cursor was opened.
    ///
    /// # Errors
    /// Those of [`Transaction::written_since`].
    pub fn are_changed(&self, txn: &Transaction, row: &[Value]) -> Result<bool> {
        if txn.snapshot().position() == self.snapshot.position() {
            return Ok(false);
        }
        for (places, layout) in &self.keys {
            if let Some(values) = row.get(places.clone())
                && txn.written_since(&layout.prefix_key(values), self.snapshot)?.is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
