//! The rows of a cursor or FOR loop. They are all read and locked at once, but a locked row that the transaction changes before
//! it is fetched is left out, as in PostgreSQL.

use super::assign::fields_of;
use super::statement::Done;
use crate::Row;
use crate::locked_rows::LockedRows;
use crate::memory::MemoryCharge;
use quorate_txn::Transaction;
use quorate_types::error::Result;
use quorate_types::{Type, interrupt};

pub(super) struct Portal {
    pub ty: Type,
    /// The rows that are fetched.
    pub rows: Vec<Row>,
    /// The other rows, each followed by its keys.
    pending: Option<(std::vec::IntoIter<Row>, Box<LockedRows>)>,
    pub memory: MemoryCharge,
}

impl Portal {
    pub(super) fn new(ty: Type, Done { mut rows, memory, locked, .. }: Done) -> Portal {
        let pending = locked.map(|locked| (std::mem::take(&mut rows).into_iter(), locked));
        rows.iter_mut().for_each(|row| row.truncate(fields_of(&ty).len()));
        Portal { ty, rows, pending, memory }
    }

    /// Whether the row at this index may exist, but is not fetched.
    pub(super) fn lacks(&self, index: usize) -> bool {
        self.pending.is_some() && index >= self.rows.len()
    }

    /// Fetches until there are `count` rows, or no more.
    pub(super) fn fetch_up_to(&mut self, count: usize, txn: Option<&Transaction>) -> Result<()> {
        let Some((pending, locked)) = &mut self.pending else { return Ok(()) };
        while self.rows.len() < count {
            interrupt::spend(1)?;
            let Some(mut row) = pending.next() else { break };
            if !txn.map_or(Ok(false), |txn| locked.are_changed(txn, &row))? {
                row.truncate(fields_of(&self.ty).len());
                self.rows.push(row);
            }
        }
        Ok(())
    }
}
