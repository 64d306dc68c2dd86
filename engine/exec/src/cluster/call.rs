//! The requests that a function leaves when it has to wait. Each is performed between two evaluations of its row.

use crate::broadcast::Broadcast;
use quorate_pgclient::replication::Lsn;
use quorate_planner::catalog::{SequenceId, TableId};
use quorate_storage::Span;
use quorate_txn::{CommitToken, LockSharing, LockWait, NamedLockRequest, TxnId};
use quorate_types::error::{Error, SqlState};
use std::time::Duration;

/// A request that a SQL function makes of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClusterCall {
    /// `quorate.create_join_token()`
    CreateJoinToken,
    /// `quorate.revoke_join_token(id)`
    RevokeJoinToken(String),
    /// `quorate.decommission_node(id)`, or `quorate.recommission_node(id)`: whether it leaves
    Decommission(u64, bool),
    /// `quorate.remove_node(id)`
    RemoveNode(u64),
    /// `quorate.drain_node(id)`
    DrainNode(u64),
    /// `quorate.set_cluster_setting(name, value)`
    SetSetting(String, String),
    /// `quorate.set_hba_rules(text)`
    SetHbaRules(Option<String>),
    /// `quorate.hba_rules()`
    HbaRules,
    /// `quorate.ca_certificate()`
    CaCertificate,
    /// `quorate.txn_status(token)`
    TxnStatus(CommitToken),
    /// A function that needs the transaction or the locks of the session.
    Session(SessionCall),
    /// A function that asks all nodes, or acts on their sessions.
    Monitor(MonitorCall),
    /// A function of the change feed.
    History(HistoryCall),
}

/// The error for a cluster function in a context that cannot wait for the call.
pub fn misplaced_call_error(function: &str) -> Error {
    Error::new(SqlState::FEATURE_NOT_SUPPORTED, format!("quorate.{function} is not supported here"))
        .with_hint(format!("Use it alone: SELECT quorate.{function}."))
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
    /// WHERE CURRENT OF: the cursor, the table, and a position in its primary key.
    CurrentKey(String, TableId, usize),
}

/// The request of a monitoring function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MonitorCall {
    /// `pg_cancel_backend(pid)`
    Cancel(i32),
    /// `pg_terminate_backend(pid, timeout)`; with a time-out, it waits that long for the end.
    Terminate(i32, Duration),
    /// `pg_blocking_pids(pid)`
    Blocking(i32),
    /// `pg_relation_size` and related functions.
    Size(Vec<Span>),
    /// `pg_stat_get_numscans` and related functions, of a table or an index.
    Count(u32, TableCounter),
    /// `pg_stat_get_live_tuples(table)`
    LiveRows(u32),
    /// `pg_stat_reset()`, `pg_stat_statements_reset()`
    Reset(Broadcast),
    /// `quorate.scrub()`
    Scrub,
    /// `quorate.node_of(...)`, with the key.
    Leader(Vec<u8>),
}

/// One of [`TableCounts`](crate::monitor::TableCounts).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TableCounter {
    Scans,
    Inserted,
    Updated,
    Deleted,
}

/// The request of a function of the feed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryCall {
    /// `quorate.create_cursor(name, after)`
    CreateCursor(String, Option<TxnId>),
    /// `quorate.advance_cursor(name, upto)`
    AdvanceCursor(String, TxnId),
    /// `quorate.drop_cursor(name)`
    DropCursor(String),
    /// `quorate.wait_for_changes(after, timeout, relation)`
    Wait(TxnId, Duration, Option<u32>),
    /// A function of logical replication.
    Slot(SlotCall),
}

/// The request of a function of logical replication.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SlotCall {
    /// `pg_create_logical_replication_slot(slot_name, plugin, temporary, twophase)`
    Create { name: String, plugin: String, is_temporary: bool, is_two_phase: bool },
    /// `pg_drop_replication_slot(name)`
    Drop(String),
    /// `pg_replication_slot_advance(slot_name, upto_lsn)`
    Advance(String, Lsn),
    /// `pg_current_wal_lsn()`
    NewestPosition,
}
