//! The open connections of a listener. A new one never waits for room: the one that has been silent longest is closed for it,
//! so that idle or slow clients cannot keep health checks out. The connections of a crowd from one address go first, so
//! that it cannot push out a login that waits in the throttle.

use crate::server::MAX_UNCROWDED_CONNECTIONS;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// Maximum number of concurrent connections.
const MAX_CONNECTIONS: usize = 128;

/// The mutex is held for one pass over the connections.
#[derive(Clone, Default)]
pub(super) struct ConnectionSlots(Arc<Mutex<OpenConnections>>);

#[derive(Default)]
struct OpenConnections {
    /// Counts events, which gives connections their ids and their order of use.
    clock: u64,
    by_id: BTreeMap<u64, ConnectionEntry>,
}

struct ConnectionEntry {
    from: IpAddr,
    used: u64,
    /// A request is being answered.
    is_busy: bool,
    close: CancellationToken,
}

/// The slot of one connection, until it is dropped.
pub(super) struct ConnectionSlot {
    slots: ConnectionSlots,
    id: u64,
}

impl ConnectionSlots {
    /// A slot for a new connection; `close` is cancelled when the slot is needed for another.
    pub(super) fn take(&self, from: IpAddr, close: CancellationToken) -> ConnectionSlot {
        let mut open = self.0.lock();
        if open.by_id.len() >= MAX_CONNECTIONS {
            // Busy connections are spared only while they are few, or they would leave a new one no time for its request.
            let spares_busy = open.by_id.values().filter(|entry| entry.is_busy).count() <= MAX_CONNECTIONS / 2;
            let count = |from| open.by_id.values().filter(|entry| entry.from == from).count();
            let oldest = open.by_id.iter().min_by_key(|(_, entry)| {
                (count(entry.from) <= MAX_UNCROWDED_CONNECTIONS, spares_busy && entry.is_busy, entry.used)
            });
            if let Some(entry) = oldest.map(|(id, _)| *id).and_then(|id| open.by_id.remove(&id)) {
                entry.close.cancel();
            }
        }
        open.clock += 1;
        let id = open.clock;
        open.by_id.insert(id, ConnectionEntry { from, used: id, is_busy: false, close });
        ConnectionSlot { slots: self.clone(), id }
    }
}

impl ConnectionSlot {
    /// Notes that the answer to a request has begun, or is ready.
    pub(super) fn set_busy(&self, is_busy: bool) {
        let OpenConnections { clock, by_id } = &mut *self.slots.0.lock();
        *clock += 1;
        if let Some(entry) = by_id.get_mut(&self.id) {
            (entry.used, entry.is_busy) = (*clock, is_busy);
        }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.slots.0.lock().by_id.remove(&self.id);
    }
}
