//! Sessions in this process that end with their node, as those behind a socket do.
//!
//! An idle session keeps the files of its node open, so the node could not start again before the next statement.
//!
//! Invariant: a transaction block that is lost fails its next statement, so that the rest never runs outside of it.

use super::{Canceller, ColumnType, Connection, ExpectedInput, PromptStatus, ResultReceiver, SqlError};
use async_trait::async_trait;
use std::sync::{Arc, Weak};
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;

/// A session, until it is revoked. The lock is held for one call, which a revocation cuts short.
type SessionSlot = Mutex<Option<Box<dyn Connection>>>;

/// The sessions of one run of a node.
#[derive(Default)]
pub(crate) struct RevocableSessions {
    slots: Mutex<Vec<Weak<SessionSlot>>>,
    revoked: CancellationToken,
}

impl RevocableSessions {
    /// Wraps a session so that [`RevocableSessions::revoke`] ends it.
    pub(crate) async fn wrap_revocable(&self, connection: Box<dyn Connection>) -> Box<dyn Connection> {
        let revocable = RevocableConnection {
            revoked: self.revoked.clone(),
            status: connection.status(),
            is_closed: false,
            canceller: connection.canceller(),
            process_id: connection.process_id(),
            database: connection.database().to_owned(),
            user: connection.user().to_owned(),
            slot: Arc::new(Mutex::new(Some(connection))),
        };
        let mut slots = self.slots.lock().await;
        slots.retain(|slot| slot.strong_count() > 0);
        slots.push(Arc::downgrade(&revocable.slot));
        Box::new(revocable)
    }

    /// Drops all sessions, also those in a statement.
    pub(crate) async fn revoke(&self) {
        self.revoked.cancel();
        let slots = std::mem::take(&mut *self.slots.lock().await);
        for slot in slots.iter().filter_map(Weak::upgrade) {
            *slot.lock().await = None;
        }
    }
}

/// A session, with cached copies of its state for the methods that cannot wait for the lock.
struct RevocableConnection {
    slot: Arc<SessionSlot>,
    revoked: CancellationToken,
    status: PromptStatus,
    is_closed: bool,
    canceller: Canceller,
    process_id: i32,
    database: String,
    user: String,
}

impl RevocableConnection {
    /// Takes the outcome of a call; `None` if the session was revoked before its end.
    fn finish<T>(
        &mut self,
        slot: &Option<Box<dyn Connection>>,
        done: Option<Result<T, SqlError>>,
    ) -> Result<T, SqlError> {
        let (Some(connection), Some(done)) = (slot, done) else {
            (self.status, self.is_closed) = (PromptStatus::Idle, true);
            let error =
                SqlError::connection_error("the node of this session has gone, and what was not committed with it");
            return Err(error.with_hint("The next statement runs in a new session."));
        };
        (self.status, self.is_closed) = (connection.status(), connection.is_closed());
        done
    }

    async fn unless_revoked<T>(&self, call: Option<impl Future<Output = T>>) -> Option<T> {
        self.revoked.run_until_cancelled(call?).await
    }
}

#[async_trait]
impl Connection for RevocableConnection {
    async fn run(&mut self, sql: &str, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError> {
        let mut slot = self.slot.clone().lock_owned().await;
        let done = self.unless_revoked(slot.as_mut().map(|session| session.run(sql, out))).await;
        self.finish(&slot, done)
    }

    async fn describe(&mut self, sql: &str) -> Result<Vec<ColumnType>, SqlError> {
        let mut slot = self.slot.clone().lock_owned().await;
        let done = self.unless_revoked(slot.as_mut().map(|session| session.describe(sql))).await;
        self.finish(&slot, done)
    }

    async fn copy_data(&mut self, data: &[u8]) -> Result<(), SqlError> {
        let mut slot = self.slot.clone().lock_owned().await;
        let done = self.unless_revoked(slot.as_mut().map(|session| session.copy_data(data))).await;
        self.finish(&slot, done)
    }

    async fn copy_done(&mut self, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError> {
        let mut slot = self.slot.clone().lock_owned().await;
        let done = self.unless_revoked(slot.as_mut().map(|session| session.copy_done(out))).await;
        self.finish(&slot, done)
    }

    async fn copy_fail(&mut self, reason: &str) -> Result<(), SqlError> {
        let mut slot = self.slot.clone().lock_owned().await;
        let done = self.unless_revoked(slot.as_mut().map(|session| session.copy_fail(reason))).await;
        self.finish(&slot, done)
    }

    fn status(&self) -> PromptStatus {
        self.status
    }

    fn canceller(&self) -> Canceller {
        self.canceller.clone()
    }

    fn process_id(&self) -> i32 {
        self.process_id
    }

    fn is_closed(&self) -> bool {
        self.is_closed || self.revoked.is_cancelled() && self.status == PromptStatus::Idle
    }

    fn database(&self) -> &str {
        &self.database
    }

    fn user(&self) -> &str {
        &self.user
    }

    async fn close(&mut self) {
        self.is_closed = true;
        let mut slot = self.slot.lock().await;
        self.unless_revoked(slot.as_mut().map(|session| session.close())).await;
    }
}
