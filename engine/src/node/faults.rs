//! Faults that a program gives a running node on purpose, to watch how the cluster copes. `\demo` uses them.

use super::Node;
use parking_lot::RwLock;
use quorate_net::PeerId;
use std::collections::BTreeSet;
use std::time::Duration;

/// The faults of one node. The locks are held for one lookup or change.
#[derive(Default)]
pub(super) struct NodeFaults {
    cut: RwLock<BTreeSet<PeerId>>,
    fsync_delay: RwLock<Duration>,
}

impl NodeFaults {
    pub(super) fn is_cut(&self, peer: PeerId) -> bool {
        self.cut.read().contains(&peer)
    }

    /// Blocks the thread that has just synced the log, as a slow disk would have.
    #[expect(clippy::disallowed_methods, reason = "the store's loop has a thread of its own, outside of any runtime")]
    pub(super) fn delay_fsync(&self) {
        let delay = *self.fsync_delay.read();
        if !delay.is_zero() {
            std::thread::sleep(delay);
        }
    }
}

impl Node {
    /// Sets the nodes to which this one sends nothing directly, until its next start. A link is cut once both of its ends do so.
    #[doc(hidden)]
    pub fn cut_links(&self, nodes: impl IntoIterator<Item = u64>) {
        *self.inner.faults.cut.write() = nodes.into_iter().map(PeerId).collect();
    }

    /// Makes each fsync of this node's log take so much longer, until its next start.
    #[doc(hidden)]
    pub fn delay_fsyncs(&self, delay: Duration) {
        *self.inner.faults.fsync_delay.write() = delay;
    }
}
