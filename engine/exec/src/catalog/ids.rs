//! A node's supply of ids for new objects.
//!
//! Each allocation is a commit. Where nodes are far apart, a node therefore keeps some ids for its next statements.
//!
//! Invariant: an object has a greater id than those that existed when it was made.

use super::store::allocate_ids;
use parking_lot::Mutex;
use quorate_planner::catalog::CatalogView;
use quorate_txn::Client;
use quorate_types::error::Result;
use std::ops::Range;

/// The ids that a statement takes at a time on a local network.
const STATEMENT_ID_BATCH_SIZE: u32 = 8;
/// The ids that a node takes at a time elsewhere.
const NODE_ID_BATCH_SIZE: u32 = 128;

/// The ids that this node has allocated and not given out. The lock is held for one change.
#[derive(Debug, Default)]
pub(crate) struct ObjectIdPool(Mutex<Range<u32>>);

impl ObjectIdPool {
    /// One or more ids that were never used, for objects that are added to `view`.
    pub(crate) async fn take(&self, client: &Client, view: &CatalogView) -> Result<Range<u32>> {
        if !client.is_geo_distributed() {
            return allocate_ids(client, STATEMENT_ID_BATCH_SIZE)
                .await
                .map(|first| first..first + STATEMENT_ID_BATCH_SIZE);
        }
        let greatest = view.greatest_id();
        let kept = self.0.lock().next().filter(|id| *id > greatest);
        let id = match kept {
            Some(id) => id,
            None => {
                let first = allocate_ids(client, NODE_ID_BATCH_SIZE).await?;
                *self.0.lock() = first + 1..first + NODE_ID_BATCH_SIZE;
                first
            }
        };
        Ok(id..id + 1)
    }
}
