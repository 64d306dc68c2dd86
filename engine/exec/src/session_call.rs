//! The functions that need the transaction or the locks of their session: advisory locks, its ID, its snapshot.
//!
//! Like calls of the cluster they are performed between two evaluations of their row, so each takes effect once.

use crate::broadcast::Broadcast;
use crate::catalog::need_named_locks;
use crate::cells::SessionNotes;
use crate::eval::{Context, Notice};
use crate::monitor::{SessionActivity, SlotClaim};
use crate::sequence;
use crate::statistics::SessionStatistics;
use futures::future::BoxFuture;
use quorate_planner::catalog::{DatabaseId, SequenceId};
use quorate_txn::{Client, LockScope, LockSharing, LockWait, NamedLockRequest, SessionLocks, TxnId};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Names that one session may lock at a time. Each of its commits asks for all of them.
const MAX_LOCKS: usize = 10_000;

/// The state that the statements of one session share.
pub struct SessionState {
    /// The session's advisory locks, and those of LOCK TABLE.
    pub keeper: SessionLocks,
    pub(crate) client: Client,
    pub(crate) routines: crate::routine::SessionRoutines,
    /// The types of the records that its routines have returned.
    pub records: Arc<quorate_types::record_types::RecordTypes>,
    /// The session's row of `pg_stat_activity`, and its counters.
    pub activity: SessionActivity,
    /// The statistics of tables, and its changes that they do not count yet.
    pub statistics: SessionStatistics,
    /// The node's vector indexes, and the session's notes in them that the node has not counted yet.
    pub notes: SessionNotes,
    /// The session's LISTEN and NOTIFY state.
    pub channels: crate::notify::SessionChannels,
    /// The locks of its temporary replication slots, by name. Held for one look or change.
    pub(crate) temporary_slots: parking_lot::Mutex<BTreeMap<String, Arc<SlotClaim>>>,
    /// The answer of `txid_current()` in the open transaction; 0 until it is called.
    transaction_id: AtomicU64,
    /// The ID of the last commit that wrote; 0 before the first.
    last_commit: AtomicU64,
}

impl std::fmt::Debug for SessionState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SessionState").field("keeper", &self.keeper).finish_non_exhaustive()
    }
}

impl SessionState {
    /// The state of a new session.
    pub fn new(
        client: Client,
        activity: SessionActivity,
        statistics: SessionStatistics,
        notes: SessionNotes,
        hub: Arc<crate::notify::NotificationHub>,
    ) -> SessionState {
        SessionState {
            keeper: SessionLocks::new(client.clone()),
            client,
            routines: Default::default(),
            records: Arc::default(),
            channels: crate::notify::SessionChannels::new(hub),
            activity,
            statistics,
            notes,
            temporary_slots: Default::default(),
            transaction_id: AtomicU64::new(0),
            last_commit: AtomicU64::new(0),
        }
    }

    /// Clears the state of the transaction. Its locks are released by the next [`SessionLocks::settle`].
    pub fn end_transaction(&self) {
        self.transaction_id.store(0, Ordering::Relaxed);
        self.keeper.give_up_since(0);
        self.routines.end_transaction();
    }

    /// Notes a commit of the session that wrote.
    pub fn committed(&self, id: TxnId) {
        self.last_commit.store(id.0, Ordering::Relaxed);
        self.keeper.saw(id);
    }

    /// The ID of the session's last commit that wrote.
    pub fn last_commit(&self) -> Option<TxnId> {
        Some(self.last_commit.load(Ordering::Relaxed)).filter(|id| *id != 0).map(TxnId)
    }

    /// The ID that `txid_current()` has drawn for the open transaction.
    fn transaction_id(&self) -> Option<u64> {
        Some(self.transaction_id.load(Ordering::Relaxed)).filter(|id| *id != 0)
    }
}

/// The request of a function that needs the session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionCall {
    /// `pg_advisory_lock` and related functions; with [`LockWait::NoWait`], `pg_try_advisory_lock`.
    Lock(NamedLockRequest, LockWait),
    /// `pg_advisory_unlock`, `pg_advisory_unlock_shared`
    Unlock(Vec<u8>, LockSharing),
    /// `pg_advisory_unlock_all()`
    UnlockAll,
    /// `txid_current()`
    TransactionId,
    /// `txid_current_if_assigned()`
    AssignedId,
    /// `pg_notify(channel, payload)`
    Notify(String, String),
    /// `pg_export_snapshot()`
    ExportSnapshot,
    /// `setval`: the sequence, the value, and whether that counts as taken.
    SetSequence(SequenceId, i64, bool),
    /// `pg_sequence_last_value(sequence)`
    LastValue(SequenceId),
    /// `age(xid)`
    Age(u32),
}

impl SessionCall {
    /// The type of the future is erased: every evaluation of a row would otherwise contain the oracle's client.
    pub(crate) fn perform<'a>(&'a self, context: &'a mut Context<'_>) -> BoxFuture<'a, Result<Value>> {
        Box::pin(self.answer(context))
    }

    async fn answer(&self, context: &mut Context<'_>) -> Result<Value> {
        let state = context.env.facts.state.clone();
        match self {
            SessionCall::Lock(claim, wait) => lock(context, claim, *wait).await,
            SessionCall::Unlock(name, sharing) => {
                let held = state.keeper.give_up(name, *sharing);
                if !held {
                    let mode = if *sharing == LockSharing::Shared { "ShareLock" } else { "ExclusiveLock" };
                    let message = format!("you don't own a lock of type {mode}");
                    context.env.notice(Notice::warning(SqlState::WARNING, message));
                }
                Ok(Value::Bool(held))
            }
            SessionCall::UnlockAll => {
                state.keeper.give_up_all();
                Ok(Value::text(""))
            }
            SessionCall::AssignedId if state.transaction_id().is_none() && !context.txn.has_writes() => Ok(Value::Null),
            SessionCall::TransactionId | SessionCall::AssignedId => {
                let id = match state.transaction_id() {
                    Some(id) => id,
                    None => context.client.oracle().commit_id(context.txn.read_id()).await?.commit_id.0,
                };
                state.transaction_id.store(id, Ordering::Relaxed);
                Ok(Value::Int8(i64::try_from(id).unwrap_or(i64::MAX)))
            }
            SessionCall::Notify(channel, payload) => {
                crate::notify::send(context, channel, payload).await.map(|()| Value::text(""))
            }
            SessionCall::SetSequence(id, value, called) => {
                let counter = sequence::await_change(context.txn, &context.env.facts, *id).await?.counter();
                sequence::set(context.client, &context.env.facts, counter, *value, *called).await?;
                Broadcast::SequenceSet(counter).tell(context.client).await;
                Ok(Value::Int8(*value))
            }
            SessionCall::LastValue(id) => {
                let last = sequence::last_states(context.client, &context.env.facts, vec![*id]).await?.remove(id);
                Ok(last.filter(|last| last.called).map(|last| last.last).into())
            }
            SessionCall::Age(xid) => {
                Ok(Value::Int4(age(*xid, state.transaction_id().unwrap_or(context.txn.read_id().0))))
            }
            SessionCall::ExportSnapshot => {
                context.txn.keep_snapshot();
                Ok(Value::text(snapshot_name(context.txn.read_id())))
            }
        }
    }
}

/// The IDs from an `xid`, which is the lower half of one, up to `now`. As in PostgreSQL, 0 to 2 are older than all others.
fn age(xid: u32, now: u64) -> i32 {
    if xid < 3 { i32::MAX } else { (now as u32).wrapping_sub(xid).cast_signed() }
}

async fn lock(context: &mut Context<'_>, claim: &NamedLockRequest, wait: LockWait) -> Result<Value> {
    need_named_locks(context.client, "advisory locks")?;
    let keeper = &context.env.facts.state.keeper;
    if keeper.names() >= MAX_LOCKS && !keeper.claims(&claim.name) {
        let message = format!("a session can hold at most {MAX_LOCKS} advisory locks");
        return Err(Error::new(SqlState::OUT_OF_MEMORY, message).with_hint("Release some, or lock rows instead."));
    }
    let granted = context.txn.claim(claim, wait).await?;
    context.env.effects.get_mut().has_locked |= granted;
    context.env.effects.get_mut().nested.is_behind |= granted;
    context.env.row_by_row = true;
    Ok(if wait == LockWait::Wait { Value::text("") } else { Value::Bool(granted) })
}

/// The name of an advisory lock. One `bigint` and two `integer`s never name the same lock, nor do keys of two databases.
pub(crate) fn advisory_name(database: DatabaseId, keys: &[Value]) -> Vec<u8> {
    let number = |at: usize| keys.get(at).and_then(Value::as_i64).unwrap_or_default();
    let (kind, key) = match keys.len() {
        1 => (b'a', number(0)),
        _ => (b'b', number(0) << 32 | number(1) & i64::from(u32::MAX)),
    };
    [&[kind][..], &database.0.to_be_bytes(), &key.to_be_bytes()].concat()
}

/// The claim of an advisory lock function.
pub(crate) fn advisory_claim(name: Vec<u8>, shared: bool, of_transaction: bool) -> NamedLockRequest {
    let scope = if of_transaction { LockScope::Transaction } else { LockScope::Session };
    NamedLockRequest { name, sharing: sharing(shared), scope }
}

pub(crate) fn sharing(shared: bool) -> LockSharing {
    if shared { LockSharing::Shared } else { LockSharing::Exclusive }
}

/// The identifier by which SET TRANSACTION SNAPSHOT knows the state at an ID.
pub fn snapshot_name(TxnId(id): TxnId) -> String {
    format!("{:08X}-{:08X}-1", id >> 32, id & u64::from(u32::MAX))
}

/// The ID encoded in a result of `pg_export_snapshot()`.
pub fn snapshot_id(identifier: &str) -> Option<TxnId> {
    let (high, low) = identifier.strip_suffix("-1")?.split_once('-')?;
    let half = |digits| u32::from_str_radix(digits, 16).ok().map(u64::from);
    Some(TxnId(half(high)? << 32 | half(low)?))
}
