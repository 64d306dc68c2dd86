//! Looks up a cached route again.
//!
//! A request names the generation of a range, which a move of its replicas does not change. So a route may list former
//! replicas for as long as one listed replica can name the leader.

use super::cache::Route;
use super::directory::{DirectoryReply, DirectoryRequest};
use super::send::Router;
use crate::error::Result;
use quorate_storage::RangeDescriptor;
use quorate_storage::mutation::planted;
use std::sync::Arc;
use std::time::Duration;

/// Time limit for asking the directory whether a range has moved.
const DIRECTORY_TIMEOUT: Duration = Duration::from_secs(1);
/// The time from one lookup of a route to the next, whether or not the directory has answered.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

impl Router {
    /// Like [`Router::locate`], for a caller that relies on the list of replicas. If the directory does not answer,
    /// the cached list stays.
    #[crate::boxed]
    pub(crate) async fn locate_with_current_replicas(&self, key: &[u8]) -> Result<Arc<Route>> {
        let route = self.locate(key).await?;
        let now = self.runtime().now();
        if route.next_refresh.lock().is_some_and(|due| now < due) || planted("former-replicas-checked") {
            return Ok(route);
        }

        // Other callers go on with the cached route meanwhile.
        *route.next_refresh.lock() = Some(now + DIRECTORY_TIMEOUT + REFRESH_INTERVAL);
        let is_outdated = self.is_outdated(&route).await;
        *route.next_refresh.lock() = Some(self.runtime().now() + REFRESH_INTERVAL);
        if is_outdated { self.locate(key).await } else { Ok(route) }
    }

    /// Whether this node or the directory has newer information on a range. That is then cached.
    pub(super) async fn is_outdated(&self, route: &Arc<Route>) -> bool {
        let start = &route.descriptor.span.start;
        if let Some(view) = self.store().view(route.descriptor.id) {
            self.cache_descriptors([RangeDescriptor::clone(&view.descriptor)]);
        }
        let question = DirectoryRequest::Holding(start.clone());
        let asked = self.runtime().timeout(DIRECTORY_TIMEOUT, self.query_directory(&question)).await;
        if let Some(Ok(DirectoryReply::Found(found))) = asked {
            self.cache_descriptors(found);
        }
        !self.cache.read().route_for_key(start).is_some_and(|known| Arc::ptr_eq(known, route))
    }
}
