//! The sessions of a node by process id: numbers that are unique in the cluster, and by which a client cancels.
//!
//! ```text
//!   process id    0nnn nnnn nnnn nnnn  ssss ssss ssss ssss      n  the node's id: 1 to 32767, then from 1 again
//!                                                               s  a number that is free on the node
//! ```
//! Earlier releases counted the sessions of each node from 1. Their process ids therefore name no node in this scheme,
//! and no cancel request is forwarded to such a node, which would not understand it.
//!
//! Invariant: no two sessions of a node share a number, and a number is free again once its session is gone.

use super::CancelHandle;
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use quorate_planner::catalog::DatabaseId;
use rand::Rng as _;
use rand::rngs::StdRng;
use std::collections::HashMap;
use std::sync::Arc;

/// Bits of a process id that count sessions.
const PID_SESSION_BITS: u32 = 16;
/// The number of node ids that process ids can distinguish.
const MAX_NODES: u64 = (1 << 15) - 1;

/// The stream of random numbers that secrets come from.
const SECRET_RANDOM_STREAM: u64 = 0xbac_4e2d;

/// The part of process ids that names a node.
fn pid_node_part(node: u64) -> i32 {
    i32::try_from(node.saturating_sub(1) % MAX_NODES + 1).unwrap_or(0)
}

/// Whether a node may have given out a process id.
#[must_use]
pub fn gives_out(node: u64, process_id: i32) -> bool {
    process_id >> PID_SESSION_BITS == pid_node_part(node)
}

/// The sessions of a node.
pub(crate) struct Backends {
    node: u64,
    /// Held for moments only.
    known: Mutex<BackendTable>,
}

struct BackendTable {
    secrets: StdRng,
    last: u16,
    by_number: HashMap<u16, (i32, CancelHandle)>,
}

/// The number of a session, for as long as that lives.
pub(crate) struct Backend {
    /// The id by which clients know the session.
    pub(crate) process_id: i32,
    /// The secret that a CancelRequest must name too.
    pub(crate) secret: i32,
    backends: Arc<Backends>,
}

impl Backends {
    pub(super) fn new(node: u64, runtime: &Runtime) -> Backends {
        let known = BackendTable { secrets: runtime.rng(SECRET_RANDOM_STREAM), last: 0, by_number: HashMap::new() };
        Backends { node, known: Mutex::new(known) }
    }

    /// Gives a session its number; `None` if all are taken.
    pub(super) fn register(self: &Arc<Self>, cancel: CancelHandle) -> Option<Backend> {
        let mut known = self.known.lock();
        if known.by_number.len() > usize::from(u16::MAX) {
            return None;
        }
        loop {
            known.last = known.last.wrapping_add(1);
            if !known.by_number.contains_key(&known.last) {
                break;
            }
        }
        let (number, secret) = (known.last, known.secrets.next_u32() as i32);
        known.by_number.insert(number, (secret, cancel));
        let process_id = pid_node_part(self.node) << PID_SESSION_BITS | i32::from(number);
        Some(Backend { process_id, secret, backends: self.clone() })
    }

    /// Ends the sessions of a database.
    pub(super) fn terminate_database_sessions(&self, database: DatabaseId) {
        self.known.lock().by_number.values().for_each(|(_, cancel)| cancel.end_session_if_in_database(database));
    }

    /// The handle of the session with this process id, if it is one of this node.
    pub(super) fn cancel_handle(&self, process_id: i32) -> Option<CancelHandle> {
        let known = self.known.lock().by_number.get(&(process_id as u16)).map(|(_, cancel)| cancel.clone());
        known.filter(|_| gives_out(self.node, process_id))
    }

    /// Cancels a session's running statement, for a client that knows its secret. It never reports a result.
    pub(crate) fn cancel(&self, process_id: i32, secret: i32) {
        let known = self.known.lock().by_number.get(&(process_id as u16)).cloned();
        match known {
            Some((known, cancel)) if known == secret && gives_out(self.node, process_id) => cancel.cancel(),
            _ => tracing::debug!(process_id, "cancel request for no session"),
        }
    }
}

impl Drop for Backend {
    fn drop(&mut self) {
        self.backends.known.lock().by_number.remove(&(self.process_id as u16));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_secret_cancels() {
        let backends = Arc::new(Backends::new(3, &Runtime::seeded(3)));
        let handle = CancelHandle::default();
        let backend = backends.register(handle.clone()).unwrap();
        backends.cancel(backend.process_id, backend.secret ^ 1);
        backends.cancel(backend.process_id & 0xffff, backend.secret);
        assert!(!handle.is_requested());
        backends.cancel(backend.process_id, backend.secret);
        assert!(handle.is_requested());
    }
}
