//! The pools, connections and temporary copies of one node, so that a close reaches those that the program still holds.
//!
//! ```text
//!   node ─► Database ─► as_role, in_database, temporary_copy ─► ...      each has a child of the token before it
//! ```
//! Closing a handle cancels its token. The registry then ends everything whose token is cancelled, so it does not
//! matter whether the handles in between still exist.

use super::ConnectionPool;
use crate::database::connection::Connection;
use crate::database::fixtures::TemporaryCopies;
use crate::session::Gateway;
use futures::future::join_all;
use parking_lot::Mutex;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio_util::sync::CancellationToken;

/// How long a close waits for cancelled statements. One whose future is neither polled nor dropped never ends.
const STATEMENT_END_TIMEOUT: Duration = Duration::from_secs(1);

/// The handles of the embedded API on one node.
#[derive(Default)]
pub(in crate::database) struct HandleRegistry {
    /// Cancelled when the node shuts down.
    pub(super) closed: CancellationToken,
    pub(super) pools: WeakList<ConnectionPool>,
    pub(super) connections: WeakList<Connection>,
    pub(in crate::database) copies: TemporaryCopies,
}

impl HandleRegistry {
    /// Closes all handles.
    pub(in crate::database) async fn close_all(&self, gateway: &Arc<Gateway>) {
        self.closed.cancel();
        self.end_closed(gateway).await;
    }

    /// Ends the sessions of the handles that are closed, and then removes their temporary copies.
    #[crate::boxed]
    pub(super) async fn end_closed(&self, gateway: &Arc<Gateway>) {
        self.pools.living().iter().filter(|pool| pool.closed.is_cancelled()).for_each(|pool| pool.release());
        let closed = self.connections.living().into_iter().filter(|connection| connection.closed.is_cancelled());
        let ends: Vec<_> = closed.map(|connection| connection.end()).collect();
        if !ends.is_empty() {
            // In a task, the sessions also end if they take longer than this call waits.
            let ending = gateway.runtime.spawn(async { drop(join_all(ends).await) });
            gateway.runtime.timeout(STATEMENT_END_TIMEOUT, ending).await;
        }
        self.copies.remove_closed(gateway).await;
    }
}

/// A list that keeps nothing alive. The lock is held for moments only.
pub(super) struct WeakList<T>(Mutex<Vec<Weak<T>>>);

impl<T> Default for WeakList<T> {
    fn default() -> WeakList<T> {
        WeakList(Mutex::default())
    }
}

impl<T> WeakList<T> {
    pub(super) fn add(&self, item: &Arc<T>) {
        let mut items = self.0.lock();
        if items.len() == items.capacity() {
            items.retain(|item| item.strong_count() > 0);
            // The next pass over the list comes only after as many additions as it has items.
            let living = items.len();
            items.reserve(living);
        }
        items.push(Arc::downgrade(item));
    }

    fn living(&self) -> Vec<Arc<T>> {
        self.0.lock().iter().filter_map(Weak::upgrade).collect()
    }
}
