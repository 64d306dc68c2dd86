//! Checksums of replicas at one log index, for comparing the replicas.
//!
//! Each store is told to expect a token. The leader then proposes [`AdminAction::Checksum`](crate::range::AdminAction::Checksum)
//! with it, and the applier of each store keeps a view of the engine at that entry. The view is hashed on another
//! thread, so applying continues.
//!
//! Invariant: an entry whose token is not expected keeps nothing, so a replayed log pins no tables.

use crate::engine::EngineView;
use crate::store::StoreHandle;
use crate::{Engine, Error, Keyspace, Span};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// A replica as it was at the entry of a token.
pub struct CapturedReplica {
    /// The index of that entry. A proposal may be repeated, so replicas may keep their views at different ones.
    pub index: u64,
    /// The keys of its range at that entry.
    pub span: Span,
    view: Box<dyn EngineView>,
}

impl CapturedReplica {
    /// Passes all pairs of one keyspace to `visit`, in order.
    ///
    /// # Errors
    /// Any error of the engine.
    pub fn read(&self, keyspace: Keyspace, visit: &mut dyn FnMut(&[u8], &[u8])) -> Result<(), Error> {
        let mut pairs = self.view.scan(keyspace, &self.span.in_keyspace(keyspace));
        pairs.try_for_each(|pair| pair.map(|(key, value)| visit(&key, &value)))
    }

    /// Checks that a version refers to each large value.
    ///
    /// # Errors
    /// [`Error::Damaged`] if none does; any error of the engine.
    pub fn check_large_values(&self) -> Result<(), Error> {
        let mut refuse = |_: &[u8]| Err(Error::Damaged("a large value belongs to no row".into()));
        crate::large_value::visit_orphans(self.view.as_ref(), &self.span, &mut refuse)
    }
}

/// The expected tokens. The lock is held for one look-up.
#[derive(Default)]
pub(in crate::store) struct PendingChecksums(Mutex<BTreeMap<u64, Option<CapturedReplica>>>);

impl std::fmt::Debug for PendingChecksums {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Captures").finish_non_exhaustive()
    }
}

impl PendingChecksums {
    /// Keeps a view if the token is expected and has none.
    pub(in crate::store) fn capture_if_expected(&self, token: u64, index: u64, span: &Span, engine: &dyn Engine) {
        if let Some(capture) = self.0.lock().get_mut(&token) {
            capture.get_or_insert_with(|| CapturedReplica { index, span: span.clone(), view: engine.view() });
        }
    }
}

impl StoreHandle {
    /// Makes the applier keep a view at the entry with this token, until [`StoreHandle::forget_checksum`].
    pub fn expect_checksum(&self, token: u64) {
        self.views.captures.0.lock().entry(token).or_default();
    }

    /// Takes the view of a token, if its entry has been applied.
    pub fn take_captured_replica(&self, token: u64) -> Option<CapturedReplica> {
        self.views.captures.0.lock().get_mut(&token)?.take()
    }

    /// Drops a token and its view.
    pub fn forget_checksum(&self, token: u64) {
        self.views.captures.0.lock().remove(&token);
    }
}
