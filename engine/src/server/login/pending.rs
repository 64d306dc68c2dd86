//! The connections that have not logged in yet.
//!
//! A listener has `MAX_PENDING_LOGINS` places for them. When all are taken, it closes one connection, so that clients
//! without a password cannot keep the others out. The oldest one goes that is
//!
//! * one of a crowd from one address, and waits in the login throttle or has taken a second; or
//! * from any address, and has taken five seconds.
//!
//! If there is none, new clients wait in the system's backlog. A burst of good logins therefore loses no connection.

use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// Maximum number of connections without a session. Each takes some 50 kB.
const MAX_PENDING_LOGINS: usize = 1_000;
/// How often a listener without a free place looks for a connection to close.
const EVICTION_INTERVAL: Duration = Duration::from_millis(50);
/// The connections of one address that are no crowd yet: more than the throttle judges in two seconds.
pub(crate) const MAX_UNCROWDED_CONNECTIONS: usize = 40;
/// How long a connection of a crowd is spared.
const CROWD_GRACE: Duration = Duration::from_secs(1);
/// How long any other connection is spared.
const LOGIN_GRACE: Duration = Duration::from_secs(5);

/// The pending logins of a listener.
#[derive(Clone)]
pub(super) struct PendingLogins {
    runtime: Runtime,
    places: Arc<Semaphore>,
    /// Held for one pass over the connections.
    state: Arc<Mutex<PendingState>>,
}

#[derive(Default)]
struct PendingState {
    last_id: u64,
    by_id: BTreeMap<u64, PendingEntry>,
}

struct PendingEntry {
    from: IpAddr,
    since: Instant,
    is_throttled: bool,
    evicted: CancellationToken,
}

/// The place of one connection, until it is dropped.
pub(super) struct PendingLogin {
    all: PendingLogins,
    id: u64,
    evicted: CancellationToken,
    _place: OwnedSemaphorePermit,
}

impl PendingLogins {
    pub(super) fn new(runtime: Runtime) -> PendingLogins {
        PendingLogins { runtime, places: Arc::new(Semaphore::new(MAX_PENDING_LOGINS)), state: Arc::default() }
    }

    /// Waits for a place for the next connection, and closes another one for it if need be.
    pub(super) async fn reserve_place(&self) -> OwnedSemaphorePermit {
        loop {
            if self.places.available_permits() == 0 {
                self.evict_one();
            }
            if let Some(Ok(place)) = self.runtime.timeout(EVICTION_INTERVAL, self.places.clone().acquire_owned()).await
            {
                return place;
            }
        }
    }

    pub(super) fn add(&self, from: IpAddr, place: OwnedSemaphorePermit) -> PendingLogin {
        let evicted = CancellationToken::new();
        let entry = PendingEntry { from, since: self.runtime.now(), is_throttled: false, evicted: evicted.clone() };
        let mut state = self.state.lock();
        state.last_id += 1;
        let id = state.last_id;
        state.by_id.insert(id, entry);
        PendingLogin { all: self.clone(), id, evicted, _place: place }
    }

    /// Makes one connection end, if any may be closed.
    fn evict_one(&self) {
        let now = self.runtime.now();
        let mut state = self.state.lock();
        let mut counts = BTreeMap::<IpAddr, usize>::new();
        for entry in state.by_id.values() {
            *counts.entry(entry.from).or_default() += 1;
        }
        let grace = |entry: &PendingEntry| match (counts[&entry.from] > MAX_UNCROWDED_CONNECTIONS, entry.is_throttled) {
            (true, true) => Duration::ZERO,
            (true, false) => CROWD_GRACE,
            (false, _) => LOGIN_GRACE,
        };
        let oldest = state.by_id.iter().find(|(_, entry)| now >= entry.since + grace(entry)).map(|(id, _)| *id);
        if let Some(entry) = oldest.and_then(|id| state.by_id.remove(&id)) {
            entry.evicted.cancel();
        }
    }
}

impl PendingLogin {
    /// Counts the connection for the address that a load balancer has named.
    pub(super) fn set_address(&self, from: IpAddr) {
        self.update(|entry| entry.from = from);
    }

    /// Notes that the connection waits in the login throttle.
    pub(super) fn set_throttled(&self) {
        self.update(|entry| entry.is_throttled = true);
    }

    /// Waits until the connection's place is needed for another client.
    pub(super) async fn evicted(&self) {
        self.evicted.cancelled().await;
    }

    fn update(&self, change: impl FnOnce(&mut PendingEntry)) {
        if let Some(entry) = self.all.state.lock().by_id.get_mut(&self.id) {
            change(entry);
        }
    }
}

impl Drop for PendingLogin {
    fn drop(&mut self) {
        self.all.state.lock().by_id.remove(&self.id);
    }
}
