//! The gateway's side of a split.
//!
//! Invariant: a range id is offered to one generation of one range, which splits at most once. An id that had been used and merged
//! away has tombstones, so every store would delete the keys of a second range with that id.

use super::send::{Router, SendOutcome};
use crate::api::{Reply, Request};
use crate::error::{Error, Result};
use crate::timing::UNAVAILABLE_AFTER;
use quorate_storage::RangeId;
use quorate_storage::mutation::planted;

impl Router {
    /// Makes `key` the first key of a range; with `pins`, no merge may undo that. Returns the leader's reply, and the
    /// range that begins at `key` if the reply is [`Reply::Ok`].
    ///
    /// # Errors
    /// [`Error::Unavailable`] when no leaseholder answers, or none keeps the key for [`UNAVAILABLE_AFTER`].
    #[crate::boxed]
    pub async fn split(&self, key: &[u8], pins: bool) -> Result<(Reply, RangeId)> {
        let (began, mut offered) = (self.runtime().now(), None);
        loop {
            // An outdated route would waste a range id.
            self.await_range_serving(key).await?;
            let route = self.locate(key).await?;
            let right = match offered.filter(|_| planted("range-id-reused")) {
                Some(right) => right,
                None if route.descriptor.span.start == key => route.descriptor.id,
                None => self.new_range_id().await?,
            };
            offered = Some(right);
            let make = || match key.to_vec() {
                key if pins => Request::Pin { key, right },
                key => Request::Split { key, right },
            };
            match self.send(&route, make).await.answer {
                SendOutcome::Reply(reply) => return Ok((reply, right)),
                SendOutcome::Moved if self.runtime().now() - began < UNAVAILABLE_AFTER => {}
                SendOutcome::Moved | SendOutcome::Unavailable => {
                    return Err(Error::Unavailable(Some(route.descriptor.id)));
                }
            }
        }
    }

    /// Waits until this router knows the range that holds `key`, and that range serves.
    pub(crate) async fn await_range_serving(&self, key: &[u8]) -> Result<()> {
        self.send_to_key(key, || Request::Ended { records: Vec::new() }).await.map(drop)
    }
}
