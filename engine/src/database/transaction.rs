//! A transaction on a connection of its own.
//!
//! ```text
//!  begin ─► open ── commit ──► committed (the connection goes back to its pool)
//!            │  ╲── rollback, drop ──► rolled back
//!            ├ a statement fails: nothing but rollback is left, or ROLLBACK TO a savepoint, after which it is open again;
//!            │ a failure that the caller swallowed still decides whether the transaction is run again
//!            ╰ COMMIT, ROLLBACK or PREPARE TRANSACTION as a text ends it: `commit` then says how, and nothing more runs
//! ```
//! Invariant: only the session knows whether the transaction is open, failed or over; no copy of that state is kept
//! here.

use super::call::{ConnectionCall, statement_methods, transaction_ended_error};
use super::from_row::FromRow;
use super::nested::NestedCallDetector;
use super::outcome::StatementOutcome;
use super::params::Params;
use super::retry::TxOptions;
use super::rows::Rows;
use super::statement::{Statement, StatementSource, ToStatement};
use crate::error::{Error, Result};
use crate::session::TransactionStatus;

/// A transaction. Its calls take turns; it ends with [`Transaction::commit`] or [`Transaction::rollback`], and dropping it
/// rolls back. Dropping the future of a call that waits cancels its statement, which fails the transaction as an error
/// does.
pub struct Transaction {
    call: ConnectionCall,
    attempt: u32,
    guard: OpenTransactionGuard,
}

/// Warns of a transaction that is dropped while it is open.
struct OpenTransactionGuard {
    over: bool,
}

impl Transaction {
    #[crate::boxed]
    pub(super) async fn begin(call: ConnectionCall, options: &TxOptions, attempt: u32) -> Result<Transaction> {
        call.connection.lock().await?.command(options.begin_statement()).await?;
        Ok(Transaction { call, attempt, guard: OpenTransactionGuard { over: false } })
    }

    pub(super) fn nested_call_detector(&self) -> &NestedCallDetector {
        &self.call.connection.watch
    }

    /// A second handle for statements; ending the transaction is left to the first.
    #[cfg(feature = "blocking")]
    pub(super) fn second_handle(&self) -> Transaction {
        let call = ConnectionCall { connection: self.call.connection.clone(), home: None, in_transaction: true };
        Transaction { call, attempt: self.attempt, guard: OpenTransactionGuard { over: true } }
    }

    /// The number of this attempt of the closure, from 1.
    #[must_use]
    pub fn attempt(&self) -> u32 {
        self.attempt
    }

    /// Makes everything durable and visible. If the future is dropped, the transaction may still commit.
    ///
    /// # Errors
    /// Nothing was committed, unless the error [is ambiguous](Error::is_ambiguous).
    #[crate::boxed]
    pub async fn commit(mut self) -> Result<()> {
        self.guard.over = true;
        let outcome = self.try_commit().await;
        self.call.end();
        outcome
    }

    /// Undoes everything.
    ///
    /// # Errors
    /// The database cannot be reached; nothing will be committed in any case.
    #[crate::boxed]
    pub async fn rollback(mut self) -> Result<()> {
        self.guard.over = true;
        let outcome = self.try_rollback().await;
        self.call.end();
        outcome
    }

    async fn try_rollback(&self) -> Result<()> {
        let mut inner = self.call.connection.lock().await?;
        match inner.status() {
            TransactionStatus::Idle if inner.has_kept_block() => Err(transaction_ended_error()),
            TransactionStatus::Idle => Ok(()),
            _ => inner.command("ROLLBACK").await,
        }
    }

    /// See [`crate::session::Session::reset_constraint_modes`].
    pub(super) async fn reset_constraint_modes(&self) -> Result<()> {
        self.call.connection.lock().await?.reset_constraint_modes();
        Ok(())
    }

    /// Allows speculative reads: nothing read may leave the closure before the commit or [`Transaction::confirm_speculative_reads`] has
    /// succeeded.
    pub(super) async fn allow_speculative_reads(&self) -> Result<()> {
        self.call.connection.lock().await?.speculate();
        Ok(())
    }

    /// Confirms that the rows read are committed.
    #[crate::boxed]
    pub(super) async fn confirm_speculative_reads(&self) -> Result<()> {
        self.call.connection.lock().await?.confirm().await
    }

    /// The failure for which the whole transaction should be run again, if the caller swallowed or wrapped it.
    pub(super) async fn retryable_or_ambiguous_error(&self) -> Option<Error> {
        self.call.connection.retryable_or_ambiguous_error().await
    }

    /// Whether a COMMIT or PREPARE TRANSACTION of the caller's own has ended it.
    pub(super) async fn is_committed_or_prepared(&self) -> bool {
        match self.call.connection.lock().await {
            Ok(inner) => inner.status() == TransactionStatus::Idle && inner.has_kept_block(),
            Err(_) => false,
        }
    }

    async fn try_commit(&self) -> Result<()> {
        let mut inner = self.call.connection.lock().await?;
        match inner.status() {
            TransactionStatus::Open => inner.command("COMMIT").await,
            TransactionStatus::Failed => {
                let failure = inner.block_failure_error();
                inner.command("ROLLBACK").await?;
                Err(failure)
            }
            TransactionStatus::Idle if inner.has_kept_block() => Ok(()),
            TransactionStatus::Idle => Err(inner
                .retryable_or_ambiguous_error()
                .unwrap_or_else(|| transaction_ended_error().with_detail("It was rolled back."))),
        }
    }

    pub(super) async fn begin_call(&self) -> Result<ConnectionCall> {
        Ok(ConnectionCall { connection: self.call.connection.clone(), home: None, in_transaction: true })
    }
}

statement_methods!(Transaction);

impl Drop for OpenTransactionGuard {
    fn drop(&mut self) {
        if !self.over {
            tracing::warn!("a transaction was dropped without commit or rollback; it is rolled back");
        }
    }
}

impl std::fmt::Debug for Transaction {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Transaction").field("attempt", &self.attempt).finish_non_exhaustive()
    }
}
