//! The snapshot of a statement: the state in which it began, whatever it and the statements inside it write.
//!
//! ```text
//!   writes     0: a=1   1: b=2 │ 2: a=5   3: c=7 │ 4: b deleted
//!                              outer             inner             two snapshots: positions among the writes
//!   outer      a=1  b=2
//!   inner      a=5  b=2  c=7
//!   newest     a=5       c=7                                       any read outside of a `SnapshotReader`, such as that of a constraint
//! ```
//! At READ COMMITTED a snapshot also has its own S. A nested statement may move to a newer one, to see what the former
//! holder of a lock has committed, while the enclosing scans stay at theirs. The rows that those have locked cannot
//! differ between the two, and a transaction that has lost a lock does not commit.
//!
//! Invariant: a rollback reuses positions, so a snapshot that was taken after its mark is not used again.

use crate::TxnId;
use crate::error::{Error, Result};
use crate::transaction::handle::Transaction;
use crate::transaction::options::{Isolation, WriteMark};
use crate::transaction::writes::overlay::AFTER_ALL_WRITES;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use std::ops::{Deref, DerefMut};

/// Stands for the S of a deferred start until that is chosen.
const DEFERRED_READ_ID: TxnId = TxnId(u64::MAX);

/// The state of a transaction at one moment: a position among its writes, and its S.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StatementSnapshot {
    writes: u64,
    read_id: TxnId,
}

impl StatementSnapshot {
    /// The position of the first write that it does not see.
    pub fn position(self) -> u64 {
        self.writes
    }

    /// S at that moment.
    pub fn read_id(self) -> TxnId {
        self.read_id
    }
}

/// A transaction whose reads see a snapshot. They are noted and locked like any others.
pub struct SnapshotReader<'t> {
    txn: &'t mut Transaction,
    /// The transaction's own S, while it reads at an earlier one.
    newest: Option<TxnId>,
}

impl SnapshotReader<'_> {
    /// Declares that its statement only locks rows, and changes none.
    pub fn mark_lock_only(&mut self) {
        self.txn.locks.set_lock_only(self.txn.has_firm_locks());
    }
}

impl Deref for SnapshotReader<'_> {
    type Target = Transaction;

    fn deref(&self) -> &Transaction {
        self.txn
    }
}

impl DerefMut for SnapshotReader<'_> {
    fn deref_mut(&mut self) -> &mut Transaction {
        self.txn
    }
}

impl Drop for SnapshotReader<'_> {
    fn drop(&mut self) {
        self.txn.writes.show_before(AFTER_ALL_WRITES);
        self.txn.locks.set_lock_only(false);
        if let Some(newest) = self.newest {
            self.txn.snapshot.swap_read_id(newest);
        }
    }
}

impl Transaction {
    /// A snapshot of the current state.
    pub fn snapshot(&self) -> StatementSnapshot {
        StatementSnapshot {
            writes: self.writes.mark(),
            read_id: if self.is_deferred() { DEFERRED_READ_ID } else { self.snapshot.read_id() },
        }
    }

    /// A snapshot with its S filled in, if it was taken before that was chosen. One that outlives its statement must be resolved
    /// before the next one begins.
    pub fn resolve_snapshot(&self, snapshot: StatementSnapshot) -> StatementSnapshot {
        match snapshot.read_id {
            DEFERRED_READ_ID if !self.is_deferred() => {
                StatementSnapshot { read_id: self.snapshot.resolved_read_id, ..snapshot }
            }
            _ => snapshot,
        }
    }

    /// Reads at `snapshot`; without one, the newest state.
    pub fn reader(&mut self, snapshot: Option<StatementSnapshot>) -> SnapshotReader<'_> {
        let mut newest = None;
        if let Some(snapshot) = snapshot {
            self.writes.show_before(snapshot.writes);
            // At the other levels, S moves only if that changes nothing that was read.
            if matches!(self.options.isolation, Isolation::ReadCommitted)
                && let StatementSnapshot { read_id, .. } = self.resolve_snapshot(snapshot)
                && read_id != self.snapshot.read_id()
                && read_id != DEFERRED_READ_ID
                && !planted("snapshot-follows-read-id")
            {
                newest = Some(self.snapshot.swap_read_id(read_id));
            }
        }
        SnapshotReader { txn: self, newest }
    }

    /// The position of the first write of `key` that `snapshot` does not see.
    ///
    /// # Errors
    /// A large transaction's spilled writes cannot be read from disk.
    pub fn written_since(&self, key: &[u8], snapshot: StatementSnapshot) -> Result<Option<u64>> {
        self.writes.overlay().first_write(key, snapshot.writes)
    }

    /// The first key of `span` that the transaction has written, in ascending or descending order.
    ///
    /// # Errors
    /// As [`Transaction::written_since`].
    pub fn first_written_key(&self, span: &Span, reverse: bool) -> Result<Option<Vec<u8>>> {
        Ok(self.writes.overlay().iter(span, reverse).advance()?.map(|write| write.key.to_vec()))
    }

    /// Whether a statement inside another must call [`Transaction::advance_in_nested_statement`], since rows were locked after S was chosen.
    pub fn needs_nested_advance(&self) -> bool {
        matches!(self.options.isolation, Isolation::ReadCommitted)
            && self.locks.has_locked_since_read_id()
            && self.tracks_lock_grants()
    }

    /// As [`Transaction::advance_past_lock_holder`], for a statement inside another, and at READ COMMITTED too. There the catalog stays that of
    /// the outermost statement, so each later one inside it calls [`Transaction::check_definitions`].
    ///
    /// # Errors
    /// As [`Transaction::restart_statement`].
    #[crate::boxed]
    pub async fn advance_in_nested_statement(&mut self) -> Result<()> {
        if self.options.isolation != Isolation::ReadCommitted {
            return self.advance_past_lock_holder().await;
        }
        self.resolve_deferred_start().await?;
        let reading = self.client.oracle().read_id().await?;
        self.snapshot.newest_catalog_id = reading.catalog_id;
        self.move_read_id(reading.read_id).await
    }

    /// The own writes of `snapshot` over a fresh S, at which a query at READ COMMITTED can lock the rows that have changed since.
    ///
    /// # Errors
    /// As [`Transaction::advance_in_nested_statement`].
    #[crate::boxed]
    pub async fn renew_snapshot(&mut self, snapshot: StatementSnapshot) -> Result<StatementSnapshot> {
        quorate_storage::invariant!(self.options.isolation == Isolation::ReadCommitted, "a fixed snapshot is renewed");
        self.advance_in_nested_statement().await?;
        Ok(StatementSnapshot { read_id: self.snapshot.read_id(), ..snapshot })
    }

    /// A mark inside a statement at READ COMMITTED. A rollback to it also drops the later reads that had to stay valid.
    ///
    /// # Errors
    /// [`Error::Retry`] if an earlier one of those reads is no longer valid.
    #[crate::boxed]
    pub async fn mark_within_statement(&mut self) -> Result<WriteMark> {
        self.resolve_deferred_start().await?;
        self.carry_validated_reads_to(self.snapshot.read_id()).await?;
        Ok(self.mark())
    }

    /// Whether S has moved over a change of the catalog that the running statements were not planned with.
    pub fn has_skipped_catalog_change(&self) -> bool {
        self.snapshot.newest_catalog_id > self.snapshot.catalog.id
    }

    /// Checks a statement after a wait at a gate. Its plan may still be valid after the schema change, although its
    /// names now refer to other tables.
    ///
    /// # Errors
    /// [`Error::RestartStatement`] at READ COMMITTED if the catalog has changed since the statement was planned.
    #[crate::boxed]
    pub async fn check_names(&self) -> Result<()> {
        let follows = matches!(self.options.isolation, Isolation::ReadCommitted);
        if follows && self.client.oracle().read_id().await?.catalog_id > self.snapshot.catalog.id {
            return Err(Error::RestartStatement);
        }
        Ok(())
    }

    /// Checks that the catalog changes that S has moved past did not touch the running statements' dependencies.
    ///
    /// # Errors
    /// [`Error::RestartStatement`] if they did.
    #[crate::boxed]
    pub async fn check_definitions(&self) -> Result<()> {
        if self.is_statement_catalog_unchanged(self.snapshot.newest_catalog_id, self.snapshot.read_id()).await? {
            Ok(())
        } else {
            Err(Error::RestartStatement)
        }
    }
}
