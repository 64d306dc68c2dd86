//! The record of a commit token, at its anchor: which attempt has prepared under it, and whether it is closed.
//!
//! ```text
//!   state \\ event     attempt n prepares              status: newest known ABORTED is m
//!   absent            newest n                        closed
//!   newest k          k <= n: newest n                k > m: the answer is k; nothing changes
//!                     k >  n: n is refused            k <= m: closed
//!   closed            n is refused                    =
//! ```
//! The attempts of a token are of one gateway and count up. A late copy of an older one does not move the record back, or a
//! status query would find the older ABORTED and close the token over the newer.
//!
//! Invariant: the record changes in the entry that prepares, guarded by its previous value; so the log decides the
//! order.

use super::registers::MAX_TRANSITION_RETRIES;
use crate::Attempt;
use crate::api::{PrepareRequest, RecordKey, Reply};
use crate::mvcc::EntryBatch;
use crate::participant::propose::{EntryApplyOutcome, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::record::{self, TokenState};
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Keyspace};
use std::sync::Arc;

impl Participant {
    /// Adds a write to the attempt's entry that names it as the newest of its token; [`Reply::Aborted`] if it may no
    /// longer prepare.
    pub(super) fn record_newest_attempt(
        &self,
        batch: &mut EntryBatch,
        prepare: &PrepareRequest,
    ) -> Result<(), EarlyReply> {
        let Some(first) = prepare.token else { return Ok(()) };
        let token = RecordKey { part_key: prepare.part_key.clone(), attempt: first };
        let attempt = prepare.meta.attempt;
        let before = self.read_token_state(&token).map_err(|error| self.on_engine_error(error))?;
        match before {
            Some(TokenState::Closed) => return Err(Box::new(Reply::Aborted)),
            Some(TokenState::Newest(newest)) if newest.counter > attempt.counter => {
                return Err(Box::new(Reply::Aborted));
            }
            Some(TokenState::Newest(_)) | None => {}
        }
        let key = record::token_key(&token);
        batch.guard(Keyspace::Record, key.clone(), TokenState::guard(before));
        batch.put(Keyspace::Record, key, TokenState::Newest(attempt).encode());
        Ok(())
    }

    /// Handles a [`crate::api::Request::CloseToken`].
    pub(in crate::participant) async fn close_token(
        self: &Arc<Self>,
        view: &ReplicaView,
        token: &RecordKey,
        aborted: Attempt,
    ) -> Result<Reply, EarlyReply> {
        let _latched = self.latch_record(view, token, || Ok(self.read_token_state(token)?.is_some())).await?;
        for _ in 0..MAX_TRANSITION_RETRIES {
            let before = self.read_token_state(token).map_err(|error| self.on_engine_error(error))?;
            match before {
                Some(TokenState::Closed) => return Ok(Reply::Token(None)),
                Some(TokenState::Newest(newest)) if newest.counter > aborted.counter => {
                    return Ok(Reply::Token(Some(newest)));
                }
                Some(TokenState::Newest(_)) | None => {}
            }
            let mut batch = EntryBatch::default();
            let key = record::token_key(token);
            batch.guard(Keyspace::Record, key.clone(), TokenState::guard(before));
            batch.put(Keyspace::Record, key, TokenState::Closed.encode());
            let generation = view.descriptor.generation;
            let entry = PendingEntry::new(generation, batch);
            if let EntryApplyOutcome::Yes(_) = self.propose(entry, |_| {}).await? {
                return Ok(Reply::Token(None));
            }
        }
        Err(Box::new(Reply::NotReady))
    }

    /// The record of a token as applied.
    fn read_token_state(&self, token: &RecordKey) -> Result<Option<TokenState>, Error> {
        let stored = self.engine.get(Keyspace::Record, &record::token_key(token))?;
        stored.map(|stored| TokenState::decode(&stored)).transpose()
    }
}
