//! PREPARE TRANSACTION, COMMIT PREPARED, ROLLBACK PREPARED: a transaction that outlives its session.
//!
//! ```text
//!   PREPARE TRANSACTION 'gid'    the block ends in any case     its rows stay locked, its session and node may go
//!   COMMIT PREPARED 'gid'        from any session of the database, on any node
//!   ROLLBACK PREPARED 'gid'      the same
//! ```
//! This works as in PostgreSQL, with one difference. A read of rows that a prepared transaction has written waits
//! until it has ended, because its position in the order of all transactions is already fixed.
//!
//! A change of the catalog is refused: sessions learn of it by its commit ID, and cannot wait for one that may commit
//! days later at an ID below those that they have seen.

use crate::error::{Error, SqlState};
use crate::session::outage::with_handover_detail;
use crate::session::{CommandTag, Session};
use futures::FutureExt as _;
use quorate_exec::catalog::detached::{PreparedAttributes, check_gid, detached_key};
use quorate_exec::wall_to_pg;
use quorate_txn::detached::DetachedStage;
use quorate_txn::router::RangeFilter;
use quorate_txn::{DetachOutcome, Error as TxnError, FinishOutcome, LockScope};

impl Session {
    /// Runs PREPARE TRANSACTION, which rolls a failed transaction back.
    pub(in crate::session) async fn prepare_transaction(&mut self, gid: &str) -> Result<CommandTag, Error> {
        let failed = match &self.block {
            Some(block) if block.explicit => block.failed,
            _ => {
                self.warn_no_transaction();
                return Ok(CommandTag::new("ROLLBACK"));
            }
        };
        if failed {
            self.roll_back_if_open().await;
            return Ok(CommandTag::new("ROLLBACK"));
        }
        match self.detach_block(gid).await {
            Ok(()) => {
                self.end_block(true);
                Ok(CommandTag::new("PREPARE TRANSACTION"))
            }
            Err(error) => {
                self.roll_back_if_open().await;
                Err(self.gateway.client_facing_error(error))
            }
        }
    }

    async fn detach_block(&mut self, gid: &str) -> Result<(), Error> {
        check_gid(gid)?;
        self.refuse_prepare_after_temp_use()?;
        if self.state.channels.is_used_in_txn() {
            let message = "cannot PREPARE a transaction that has executed LISTEN, UNLISTEN, or NOTIFY";
            return Err(Error::unsupported(message, "Notify after COMMIT PREPARED."));
        }
        if self.block.as_ref().is_some_and(|block| block.changes_subscriptions) {
            return Err(Error::unsupported(
                "cannot PREPARE a transaction that has changed a subscription",
                "COMMIT it instead.",
            ));
        }
        self.hold_cursors().await?;
        if self.block.as_ref().is_some_and(|block| block.txn.is_none()) {
            self.ensure_transaction().await?;
        }
        if self.deferred.has_checks() {
            self.check_deferred(None).await?;
        }
        let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut()) else { return Ok(()) };
        if txn.is_changing_catalog() {
            return Err(Error::unsupported(
                "cannot PREPARE a transaction that has changed the catalog",
                "COMMIT it instead, and prepare a transaction that changes rows only.",
            ));
        }
        if self.state.keeper.has_claims(LockScope::Transaction) {
            return Err(Error::unsupported(
                "cannot PREPARE a transaction that holds advisory locks or has locked a table against others",
                "COMMIT it instead, or lock rows.",
            ));
        }
        let bytes = txn.leader_memory_bytes();
        self.admit_prepared(detached_key(gid), bytes).await?;
        let about = PreparedAttributes {
            prepared: wall_to_pg(self.gateway.client.oracle().agreed_time_micros()),
            owner: self.identity.actor.name.to_string(),
            database: self.database.to_string(),
        };
        let Some(txn) = self.block.as_mut().and_then(|block| block.txn.take()) else { return Ok(()) };
        let mut prepare = txn.into_detach(detached_key(gid), about.encode());
        let in_doubt = || {
            let hint = "Look for it in pg_prepared_xacts before you run it again.";
            in_doubt_error("whether the transaction is prepared is unknown", hint)
        };
        let prepared = match self.outage_watch().await_commit(&mut prepare, || RangeFilter::ALL).await {
            Ok(prepared) => prepared,
            Err(reason) => {
                prepare.finish_in_background(&self.gateway.client, &self.state.keeper);
                return Err(with_handover_detail(in_doubt(), reason));
            }
        };
        match prepared {
            Ok(DetachOutcome::Prepared(_)) => Ok(()),
            Ok(DetachOutcome::NameTaken) => {
                let message = format!("transaction identifier \"{gid}\" is already in use");
                Err(Error::new(SqlState::DUPLICATE_OBJECT, message))
            }
            Err(TxnError::Ambiguous) => Err(in_doubt()),
            Err(error) => Err(error.into()),
        }
    }

    /// COMMIT PREPARED, ROLLBACK PREPARED.
    pub(in crate::session) async fn finish_prepared(&mut self, gid: &str, commit: bool) -> Result<CommandTag, Error> {
        let verb = if commit { "COMMIT PREPARED" } else { "ROLLBACK PREPARED" };
        self.state.keeper.require_fresh_read();
        match self.finish_detached(gid, commit).await {
            Ok(()) => Ok(CommandTag::new(verb)),
            Err(error) => Err(self.gateway.client_facing_error(error)),
        }
    }

    async fn finish_detached(&self, gid: &str, commit: bool) -> Result<(), Error> {
        let unknown = || {
            let message = format!("prepared transaction with identifier \"{gid}\" does not exist");
            Error::new(SqlState::UNDEFINED_OBJECT, message)
        };
        let (client, key) = (&self.gateway.client, detached_key(gid));
        let detached = self
            .run_stoppable(client.get_detached_record(&key))
            .await?
            .filter(|detached| detached.stage != DetachedStage::Preparing)
            .ok_or_else(unknown)?;
        let PreparedAttributes { owner, database, prepared: _ } = PreparedAttributes::of(&detached)?;
        let actor = &self.identity.actor;
        if !actor.superuser && *owner != *actor.name {
            let message = "permission denied to finish prepared transaction";
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
                .with_hint("Must be superuser or the user that prepared the transaction."));
        }
        // A transaction whose database was dropped can be finished from any database.
        if *database != *self.database && self.catalog_for_statement().await?.database_named(&database).is_some() {
            return Err(Error::unsupported(
                "prepared transaction belongs to another database",
                "Connect to the database where the transaction was prepared to finish it.",
            ));
        }
        let in_doubt = || {
            let hint = "Run the statement again; if the transaction does not exist any more, it is finished.";
            in_doubt_error("whether the prepared transaction is finished is unknown", hint)
        };
        let own = client.clone();
        let mut finish = Box::pin(async move { own.end_detached(&key, detached.attempt, commit).await });
        let finished = match self.outage_watch().await_commit(&mut finish, || RangeFilter::ALL).await {
            Ok(finished) => finished,
            Err(reason) => {
                client.spawn(finish.map(drop));
                return Err(with_handover_detail(in_doubt(), reason));
            }
        };
        match finished {
            Ok(FinishOutcome::Done) => Ok(()),
            Ok(FinishOutcome::Unknown) => Err(unknown()),
            Ok(FinishOutcome::Committing) => {
                let message = format!("prepared transaction with identifier \"{gid}\" is busy");
                Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                    .with_detail("It is being committed."))
            }
            Err(TxnError::Ambiguous) => Err(in_doubt()),
            Err(error) => Err(error.into()),
        }
    }
}

fn in_doubt_error(message: &'static str, hint: &'static str) -> Error {
    Error::new(SqlState::STATEMENT_COMPLETION_UNKNOWN, message).with_hint(hint).with_source(TxnError::Ambiguous)
}
