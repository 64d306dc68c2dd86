//! The session's side of a replication connection: its commands, and the stream of a slot.

use super::cancel::run_with_cancel_and_timeout;
use super::{Session, failed_transaction_error};
use crate::error::{Error, SqlState};
use quorate_exec::history::slots::{SlotSession, commit_end_lsn, may_replicate, newest_position};
use quorate_exec::publish::{MessagePage, PublicationStream, SlotProgress, StreamOptions};
use quorate_exec::snapshot_name;
use quorate_pgclient::replication::Lsn;
use quorate_txn::Isolation;
use ring::digest;
use std::pin::pin;
use tokio::sync::mpsc;

/// The use of the state at which a new slot begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SlotSnapshotAction {
    /// It gets a name for SET TRANSACTION SNAPSHOT.
    Export,
    /// The open transaction reads it.
    Use,
    Nothing,
}

/// The request of CREATE_REPLICATION_SLOT.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct CreateSlotRequest {
    pub name: String,
    pub plugin: String,
    pub is_temporary: bool,
    pub snapshot: SlotSnapshotAction,
}

impl Session {
    /// Fails unless the role that has just logged in may have a replication connection.
    pub(crate) fn check_replication_privilege(&self) -> Result<(), Error> {
        if self.gateway.catalog.latest().is_some_and(|view| may_replicate(&view, self.identity.login)) {
            return Ok(());
        }
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "must be superuser or replication role to start walsender"))
    }

    /// Shows a command of replication as the running statement, until [`Session::end_command`].
    pub(crate) fn begin_command(&mut self, text: &str) -> Result<(), Error> {
        self.forget_cancel();
        self.publish_query_text(text);
        if self.block.as_ref().is_some_and(|block| block.failed) {
            return Err(failed_transaction_error());
        }
        self.end_reason().map_or(Ok(()), Err)
    }

    pub(crate) fn end_command(&mut self) {
        self.publish_transaction_state();
    }

    /// IDENTIFY_SYSTEM: a number that all nodes of the cluster share, and the newest position.
    #[crate::boxed]
    pub(crate) async fn identify_system(&self) -> Result<(u64, Lsn), Error> {
        self.unless_cancelled(async {
            let secret = self.gateway.cluster.shared_secret().await?;
            let hash = digest::digest(&digest::SHA256, &[&b"system identifier"[..], &secret].concat());
            let number = hash.as_ref().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
            // Clients read it as a signed number.
            Ok((number >> 1, newest_position(&self.gateway.client).await?))
        })
        .await
    }

    /// CREATE_REPLICATION_SLOT: the position at which the slot begins, and the name of an exported snapshot.
    #[crate::boxed]
    pub(crate) async fn create_slot(&mut self, slot: &CreateSlotRequest) -> Result<(Lsn, Option<String>), Error> {
        self.check_slot_transaction_state(slot.snapshot)?;
        let made = async { self.slot_user().await?.create(&slot.name, &slot.plugin, slot.is_temporary).await };
        let id = self.unless_cancelled(made).await?;
        if slot.snapshot == SlotSnapshotAction::Use {
            self.import_snapshot(&snapshot_name(id)).await?;
        }
        Ok((commit_end_lsn(id), (slot.snapshot == SlotSnapshotAction::Export).then(|| snapshot_name(id))))
    }

    fn check_slot_transaction_state(&self, snapshot: SlotSnapshotAction) -> Result<(), Error> {
        let refused = |state, word: &str, demand: &str| {
            Err(Error::new(state, format!("CREATE_REPLICATION_SLOT ... (SNAPSHOT '{word}') must {demand}")))
        };
        let active = SqlState::ACTIVE_SQL_TRANSACTION;
        match (snapshot, self.block.as_ref().filter(|block| block.explicit)) {
            (SlotSnapshotAction::Export, Some(_)) => refused(active, "export", "not be called inside a transaction"),
            (SlotSnapshotAction::Use, None) => {
                refused(SqlState::NO_ACTIVE_SQL_TRANSACTION, "use", "be called inside a transaction")
            }
            (SlotSnapshotAction::Use, Some(block)) if block.isolation != Isolation::Snapshot => {
                refused(active, "use", "be called in REPEATABLE READ isolation mode transaction")
            }
            (SlotSnapshotAction::Use, Some(block)) if !block.can_import_snapshot() => {
                refused(active, "use", "be called before any query")
            }
            _ => Ok(()),
        }
    }

    /// DROP_REPLICATION_SLOT
    #[crate::boxed]
    pub(crate) async fn drop_slot(&self, name: &str, waits: bool) -> Result<(), Error> {
        self.unless_cancelled(async { self.slot_user().await?.remove(name, waits).await }).await
    }

    /// START_REPLICATION, of which `text` is the whole. The caller ends with [`SlotProgress::finish`].
    #[crate::boxed]
    pub(crate) async fn open_stream(
        &mut self,
        text: &str,
        slot: &str,
        start: Lsn,
        options: StreamOptions,
    ) -> Result<(PublicationStream, SlotProgress), Error> {
        if self.block.is_some() {
            let message = "START_REPLICATION cannot run inside a transaction block";
            return Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
        }
        // The stream needs the environment of a statement, but must keep no transaction open.
        let begun = self.begin_internal_transaction(true).await;
        self.begin_job(text.into(), self.gateway.runtime.now());
        let env = begun.and_then(|()| self.env(Vec::new()));
        self.roll_back_if_open().await;
        self.unless_cancelled(PublicationStream::open(env?, slot, start, options)).await
    }

    /// Sends the pages of a stream and moves its slot, until it fails or is cancelled.
    #[crate::boxed]
    pub(crate) async fn send_changes(
        &self,
        stream: PublicationStream,
        progress: &SlotProgress,
        pages: mpsc::Sender<MessagePage>,
    ) -> Error {
        let work = async {
            Err::<std::convert::Infallible, Error>(tokio::select! {
                biased;
                error = progress.run_slot_advancer() => error,
                error = stream.run(&self.gateway.catalog, pages) => error,
            })
        };
        let Err(error) = self.unless_cancelled(work).await;
        error
    }

    async fn slot_user(&self) -> Result<SlotSession, Error> {
        let (newest, cluster) = (self.current_catalog().await?, self.gateway.cluster.clone());
        let role = (newest.as_ref(), self.identity.current_role());
        SlotSession::new(self.state.clone(), cluster, role, self.database_id, self.process_id)
    }

    /// As in PostgreSQL, `statement_timeout` does not apply to these commands.
    async fn unless_cancelled<T>(&self, work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let result = run_with_cancel_and_timeout(&self.cancel, &self.gateway.runtime, &mut None, pin!(work)).await;
        result.map_err(|error| self.gateway.client_facing_error(error))
    }
}
