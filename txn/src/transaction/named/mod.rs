//! Locks on names instead of rows, for a transaction or a whole session.
//!
//! ```text
//!   06 'l' name          the volatile lock: waits, their order and deadlocks are those of rows        hold.rs
//!   06 'r' name holder   a row for each session that holds the name, so that it outlives a leader     lock_rows.rs
//!   06 's' holder        volatile: the sign of life of that holder
//! ```
//! A session's [`SessionLocks`] counts its claims. Each name is locked by its own attempt, so that it can be released alone;
//! `links` tells the deadlock detector that these attempts belong together. A `gate` is a name that ordinary statements
//! pass without a request, until a transaction closes it, or the `barrier` of a statement that keeps failing.
//!
//! Every commit of the session checks the keeper's locks after it has drawn its ID, as it does its row locks.
//!
//! Invariant: once a name has been granted to another session, its former holder commits nothing that the new one cannot see.

mod barrier;
mod change;
mod gate;
mod hold;
mod lock_rows;
mod session_locks;
mod wait_edges;

use crate::api::HeldLocks;
use quorate_storage::Span;
use quorate_storage::keys::NAMED_LOCK_PREFIX;
use quorate_storage::mutation::planted;
use std::collections::BTreeMap;

pub use barrier::GateBarrier;
pub use gate::ObjectLockGate;
pub(crate) use gate::{ClosedGates, PassedGates};
pub use session_locks::{LockScope, LockSharing, NamedLockRequest, SessionLocks};
pub(crate) use wait_edges::WaitingLockHolders;

/// The named locks that a transaction's commit depends on.
#[derive(Debug, Default)]
pub(super) struct NamedLockDependencies {
    keeper: Option<SessionLocks>,
    /// Locks that belong to no claim yet: those under which the row of a claim is written.
    holdings: Vec<(Span, HeldLocks)>,
    /// See `Transaction::note_definition_locked`. Each has the number of the last request for a lock until then.
    locked_objects: Option<BTreeMap<u32, u32>>,
    /// See `Transaction::ignore_prepared`.
    ignores_prepared: bool,
    /// The progress of a commit that may go on without its session.
    pub(super) commit: Option<std::sync::Arc<super::CommitProgress>>,
}

impl NamedLockDependencies {
    pub(super) fn held_locks(&self) -> Vec<(Span, HeldLocks)> {
        let mut all = self.holdings.clone();
        if let Some(locks) = self.commit.as_ref().and_then(|commit| commit.locks_at_handover.get()) {
            all.extend_from_slice(locks);
        } else if let Some(keeper) = &self.keeper
            && !planted("named-locks-unasked")
        {
            keeper.collect_held_locks(&mut all);
        }
        all
    }
}

fn key(kind: u8, rest: &[u8]) -> Vec<u8> {
    [&[NAMED_LOCK_PREFIX, kind], rest].concat()
}
