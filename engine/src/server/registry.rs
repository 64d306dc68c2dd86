//! Open connections: their limits, and draining.
//!
//! Invariant: a seat is in the registry exactly as long as its connection holds its [`RegistrationGuard`].

use super::options::ServerOptions;
use crate::error::{Error, SqlState};
use crate::session::{CancelHandle, ConnectionLimitInfo};
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Notify;

/// All connections of a listener that have started a session.
pub(super) struct ConnectionRegistry {
    limit: usize,
    reserved: usize,
    /// Held for moments only.
    seats: Mutex<RegisteredSessions>,
}

#[derive(Default)]
struct RegisteredSessions {
    last: u64,
    by_number: BTreeMap<u64, Arc<RegistryEntry>>,
    draining: bool,
}

/// One connection's entry in the registry, by which it can be drained or ended.
pub(super) struct RegistryEntry {
    standing: ConnectionLimitInfo,
    cancel: CancelHandle,
    runtime: Runtime,
    draining: AtomicBool,
    terminating: AtomicBool,
    /// Notified when one of the two is set.
    changed: Notify,
}

/// An occupied seat; freed when this is dropped.
pub(super) struct RegistrationGuard {
    pub(super) seat: Arc<RegistryEntry>,
    number: u64,
    registry: Arc<ConnectionRegistry>,
}

impl ConnectionRegistry {
    pub(super) fn new(options: &ServerOptions) -> ConnectionRegistry {
        ConnectionRegistry {
            limit: options.max_connections,
            reserved: options.superuser_reserved_sessions(),
            seats: Mutex::default(),
        }
    }

    /// Takes a seat for a session, if one is free for it.
    pub(super) fn register(
        self: &Arc<Self>,
        standing: ConnectionLimitInfo,
        cancel: CancelHandle,
        runtime: &Runtime,
    ) -> Result<RegistrationGuard, Error> {
        let mut seats = self.seats.lock();
        if seats.draining {
            return Err(Error::new(SqlState::CANNOT_CONNECT_NOW, "the database system is shutting down"));
        }
        self.check(&seats, &standing)?;
        seats.last += 1;
        let number = seats.last;
        let (draining, terminating, changed) = Default::default();
        let seat =
            Arc::new(RegistryEntry { standing, cancel, runtime: runtime.clone(), draining, terminating, changed });
        seats.by_number.insert(number, seat.clone());
        Ok(RegistrationGuard { seat, number, registry: self.clone() })
    }

    fn check(&self, seats: &RegisteredSessions, standing: &ConnectionLimitInfo) -> Result<(), Error> {
        let full = |message: String| Err(Error::new(SqlState::TOO_MANY_CONNECTIONS, message));
        let free = self.limit.saturating_sub(seats.by_number.len());
        if free == 0 {
            return full("sorry, too many clients already".to_owned());
        }
        if standing.superuser {
            return Ok(());
        }
        if free <= self.reserved {
            let whose = "non-replication superuser connections";
            return full(format!("remaining connection slots are reserved for {whose}"));
        }
        let of_role = || seats.by_number.values().filter(|seat| seat.standing.role == standing.role).count();
        if standing.limit.is_some_and(|limit| of_role() >= limit) {
            return full(format!("too many connections for role \"{}\"", standing.role));
        }
        Ok(())
    }

    /// Admits no more sessions; the open ones end as soon as they are outside of a transaction.
    pub(super) fn drain(&self) {
        let mut seats = self.seats.lock();
        seats.draining = true;
        for seat in seats.by_number.values() {
            seat.draining.store(true, Ordering::Release);
            seat.changed.notify_waiters();
        }
    }

    /// Terminates all running statements, because the sessions are about to end.
    pub(super) fn terminate_all(&self) {
        for seat in self.seats.lock().by_number.values() {
            seat.cancel.terminate();
            seat.terminating.store(true, Ordering::Release);
            seat.changed.notify_waiters();
        }
    }

    /// The number of open sessions.
    pub(super) fn len(&self) -> usize {
        self.seats.lock().by_number.len()
    }
}

impl RegistryEntry {
    /// Whether the listener wants the connection to end.
    pub(super) fn is_draining(&self) -> bool {
        self.draining.load(Ordering::Acquire)
    }

    /// Whether the connection has to end even inside a transaction.
    pub(super) fn is_terminating(&self) -> bool {
        self.terminating.load(Ordering::Acquire)
    }

    /// Waits until one of those two holds.
    pub(super) async fn wait_until(self: Arc<Self>, holds: fn(&RegistryEntry) -> bool) {
        loop {
            let changed = self.changed.notified();
            if holds(&self) {
                return;
            }
            changed.await;
        }
    }

    /// Cancels the session's running statement after `moment`, unless it has ended by then.
    pub(super) async fn cancel_after(&self, moment: Duration) {
        self.runtime.sleep(moment).await;
        self.cancel.cancel();
    }
}

impl Drop for RegistrationGuard {
    fn drop(&mut self) {
        self.registry.seats.lock().by_number.remove(&self.number);
    }
}
