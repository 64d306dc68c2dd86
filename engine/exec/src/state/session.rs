//! The state that the statements of one session share.

use crate::audit::SessionAudit;
use crate::cells::SessionVectorNotes;
use crate::memory::{MemoryCharge, SessionMemory};
use crate::monitor::{SessionActivity, SlotLockGuard};
use crate::state::lists::CursorPosition;
use crate::statistics::SessionStatistics;
use quorate_planner::catalog::TableId;
use quorate_txn::{Client, SessionLocks, TxnId};
use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

/// The memory of an advisory lock: in its session, in the transaction that holds it, and at the leader of its range.
const ADVISORY_LOCK_BYTES: usize = 2_560;

/// The state that the statements of one session share.
pub struct SessionState {
    /// The session's advisory locks, and those of LOCK TABLE.
    pub keeper: SessionLocks,
    pub(crate) client: Client,
    pub(crate) routines: Box<dyn RoutineState>,
    /// The types of the records that its routines have returned.
    pub records: Arc<quorate_types::record_types::RecordTypes>,
    /// The session's row of `pg_stat_activity`, and its counters.
    pub activity: SessionActivity,
    /// The session's part of the audit log.
    pub audit: SessionAudit,
    /// The statistics of tables, and its changes that they do not count yet.
    pub statistics: SessionStatistics,
    /// The node's vector indexes, and the session's notes in them that the node has not counted yet.
    pub notes: SessionVectorNotes,
    /// The session's LISTEN and NOTIFY state.
    pub channels: crate::notify::SessionChannels,
    /// The locks of its temporary replication slots, by name. Held for one look or change.
    pub(crate) temporary_slots: parking_lot::Mutex<BTreeMap<String, Arc<SlotLockGuard>>>,
    /// The charge for the objects in its temporary schema. Only the session locks it, and never across a wait.
    pub temporary_memory: parking_lot::Mutex<MemoryCharge>,
    /// The bytes of catalog entries that it has written beyond the node's limit of versions (`ddl/limits.rs`).
    pub(crate) catalog_overdraft: AtomicUsize,
    /// The charge for its advisory locks, locked in the same way.
    lock_memory: parking_lot::Mutex<MemoryCharge>,
    /// The answer of `txid_current()` in the open transaction; 0 until it is called.
    pub(crate) transaction_id: AtomicU64,
    /// The ID of the last commit that wrote; 0 before the first.
    last_commit: AtomicU64,
}

/// The routines' part of a session. It holds running statements, so its type is defined above them, in `routine`. The layers below
/// only look at its cursors, and keep them in step with the transaction.
pub trait RoutineState: Any + Send + Sync {
    /// A position among the cursors that routines open.
    fn cursor_mark(&self) -> u64;
    /// Closes the cursors that were opened since a mark.
    fn close_cursors_since(&self, mark: u64);
    /// Remembers the open cursors for a restart of the outermost statement. Returns whether there are any.
    fn begin_statement(&self) -> bool;
    /// Returns to the cursors that [`RoutineState::begin_statement`] has remembered.
    fn restart_statement(&self);
    /// The position of a cursor, or of a loop over it.
    fn cursor_position(&self, name: &str) -> Option<CursorPosition>;
    /// The tables of each open cursor, and of each running loop over a query.
    fn tables_in_use(&self) -> Vec<Arc<[TableId]>>;
    /// Closes all cursors.
    fn end_transaction(&self);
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
        audit: SessionAudit,
        statistics: SessionStatistics,
        notes: SessionVectorNotes,
        hub: Arc<crate::notify::NotificationHub>,
        routines: Box<dyn RoutineState>,
        memory: &Arc<SessionMemory>,
    ) -> SessionState {
        SessionState {
            keeper: SessionLocks::new(client.clone()),
            client,
            routines,
            records: Arc::default(),
            channels: crate::notify::SessionChannels::new(hub, memory.reserve("the channels of LISTEN")),
            activity,
            audit,
            statistics,
            notes,
            temporary_slots: Default::default(),
            temporary_memory: memory.reserve("temporary objects").into(),
            catalog_overdraft: AtomicUsize::new(0),
            lock_memory: memory.reserve("advisory locks").into(),
            transaction_id: AtomicU64::new(0),
            last_commit: AtomicU64::new(0),
        }
    }

    /// Clears the state of the transaction. Its locks are released by the next [`SessionLocks::release_unneeded_locks`].
    pub fn end_transaction(&self) {
        self.transaction_id.store(0, Ordering::Relaxed);
        self.keeper.release_claims_since(0);
        self.routines.end_transaction();
    }

    /// Charges the session for so many advisory locks in all.
    pub(crate) fn charge_locks(&self, count: usize) -> quorate_types::error::Result<()> {
        self.lock_memory.lock().resize(count * ADVISORY_LOCK_BYTES)
    }

    /// Releases the locks that the session no longer claims, and their memory.
    pub async fn release_unneeded_locks(&self) {
        self.keeper.release_unneeded_locks().await;
        let count = self.keeper.locked_name_count();
        self.lock_memory.lock().shrink_to(count * ADVISORY_LOCK_BYTES);
    }

    /// Notes a commit of the session that wrote.
    pub fn record_commit(&self, id: TxnId) {
        self.last_commit.store(id.0, Ordering::Relaxed);
        self.keeper.record_seen_id(id);
    }

    /// The ID of the session's last commit that wrote.
    pub fn last_commit(&self) -> Option<TxnId> {
        Some(self.last_commit.load(Ordering::Relaxed)).filter(|id| *id != 0).map(TxnId)
    }

    /// The ID that `txid_current()` has drawn for the open transaction.
    pub(crate) fn transaction_id(&self) -> Option<u64> {
        Some(self.transaction_id.load(Ordering::Relaxed)).filter(|id| *id != 0)
    }
}
