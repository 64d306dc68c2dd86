//! Sorts outgoing messages by node and by urgency, so that large entries on a slow link delay no heartbeat.
//!
//! ```text
//!   control    heartbeats, votes, node heartbeats and their replies; all messages of the oracle's range
//!   ordinary   appends and their replies
//!   bulk       large appends, and those of the same range that follow them to the same follower
//! ```
//! Small appends follow a large one because a follower refuses an append that arrives early, and the leader would then send all
//! of them again. Raft is safe in any order of messages; the order only saves bytes.
//!
//! Heartbeats overtake entries, and raft-rs repeats a probing append at every reply to one. While a large probe is on its way, an
//! empty append is sent in its place, which asks whether the probe has arrived.

use super::message::{RaftBody, RaftMessage, pack_into_envelopes};
use crate::mutation::planted;
use crate::range::local::RaftPosition;
use crate::store::event::EffectSink;
use crate::store::replica::peer::Peer;
use crate::{ClusterVersion, Feature, NodeId, ORACLE_RANGE};
use raft::ProgressState;
use std::collections::BTreeMap;

/// An append of this many bytes is large.
const LARGE_APPEND_BYTES: usize = 64 << 10;
/// Maximum entries that follow a large append at its priority. A busy range always has some in flight, and would never return.
const MAX_ENTRIES_AFTER_BULK_APPEND: u64 = 256;

/// How soon an envelope has to leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SendPriority {
    /// A message whose delay would be taken for a failure.
    Control,
    Ordinary,
    /// All others may overtake it.
    Bulk,
}

/// The last append that went to a follower as bulk.
#[derive(Clone, Copy, Debug)]
pub(in crate::store) struct LastBulkAppend {
    /// The index before the first entry.
    after: u64,
    /// The position of the last entry.
    end: RaftPosition,
    /// The index at which the last large append ended.
    large: u64,
}

/// The messages that wait for the end of a pass.
pub(in crate::store) struct Outbox {
    version: ClusterVersion,
    queued: BTreeMap<(SendPriority, NodeId), Vec<RaftMessage>>,
}

impl Outbox {
    pub(in crate::store) fn new(version: ClusterVersion) -> Outbox {
        Outbox { version, queued: BTreeMap::new() }
    }

    pub(in crate::store) fn push(&mut self, to: NodeId, message: RaftMessage) {
        let is_log = matches!(message.body, RaftBody::Append { .. } | RaftBody::AppendReply { .. });
        let is_control = (!is_log || message.range == ORACLE_RANGE) && self.version.has(Feature::Priorities);
        let urgency =
            if is_control && !planted("heartbeats-queued") { SendPriority::Control } else { SendPriority::Ordinary };
        self.queued.entry((urgency, to)).or_default().push(message);
    }

    /// Like [`Outbox::push`], for a message of raft-rs, which may be an append.
    pub(in crate::store) fn push_from_peer(&mut self, peer: &mut Peer, to: NodeId, mut message: RaftMessage) {
        if self.version.has(Feature::Priorities) && !planted("heartbeats-queued") && peer.classify_as_bulk(&mut message)
        {
            self.queued.entry((SendPriority::Bulk, to)).or_default().push(message);
        } else {
            self.push(to, message);
        }
    }

    pub(in crate::store) fn clear(&mut self) {
        self.queued.clear();
    }

    pub(in crate::store) fn flush(&mut self, sink: &mut dyn EffectSink) {
        for ((urgency, to), messages) in std::mem::take(&mut self.queued) {
            pack_into_envelopes(messages, |envelope| sink.send(to, urgency, envelope));
        }
    }
}

impl Peer {
    /// Whether a message goes as bulk. A repetition of the append that is on its way loses its entries.
    fn classify_as_bulk(&mut self, message: &mut RaftMessage) -> bool {
        let is_large = message.bytes() >= LARGE_APPEND_BYTES;
        let RaftBody::Append { index, log_term, entries, .. } = &mut message.body else { return false };
        if (!is_large && self.in_bulk.is_empty()) || self.lead.is_none_or(|lead| lead.term != message.term) {
            return false;
        }
        let Some(progress) = self.node.raft.prs().get(message.to.0) else { return false };
        let is_on_its_way =
            |sent: &LastBulkAppend| progress.matched < sent.end.index.min(sent.large + MAX_ENTRIES_AFTER_BULK_APPEND);
        let before = self.in_bulk.remove(&message.to).filter(is_on_its_way);
        let end = entries.last().map(|entry| RaftPosition { index: entry.index, term: entry.term });
        let is_probe = progress.state == ProgressState::Probe && !planted("probe-repeated");
        let sent = match (before, end) {
            (Some(before), _) if is_probe && before.after == *index => {
                (*index, *log_term, *entries) = (before.end.index, before.end.term, Vec::new());
                before
            }
            (_, Some(end)) if is_large => LastBulkAppend { after: *index, end, large: end.index },
            (Some(before), Some(end)) => LastBulkAppend { after: *index, end, ..before },
            (Some(before), None) => before,
            (None, _) => return false,
        };
        self.in_bulk.insert(message.to, sent);
        true
    }

    /// Forgets the append that was on its way to a follower, if this reply says that it is lost.
    pub(in crate::store) fn on_append_rejected(&mut self, reply: &RaftMessage) {
        if let RaftBody::AppendReply { index, reject: Some(_), .. } = reply.body
            && self.in_bulk.get(&reply.from).is_some_and(|sent| sent.end.index == index)
        {
            self.in_bulk.remove(&reply.from);
        }
    }
}
