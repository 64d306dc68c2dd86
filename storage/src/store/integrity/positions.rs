//! Keeps a store's [`BootHistory`] and the log positions of its peers in the log, and shares them with the network.
//!
//! ```text
//!   a batch with votes, entries or grants   counts; once it is durable, StoreNotice::LogDurable lets the node send the new position
//!   the log positions of peers              join such a batch twice a second, or get one that does not count
//! ```
//! If those batches counted, two idle nodes would keep each other writing.
//!
//! Invariant: a position is sent only after its batch is durable, so a crash never looks like an old copy.
//! Invariant: a store that is held sends nothing and publishes no term.

use super::boots::{BootHistory, BootRecord, LogPosition, PeerPositions, PositionCheck};
use crate::log::{LogBatch, StoreMetadataKind};
use crate::range::local;
use crate::store::Store;
use crate::store::event::{EffectSink, StoreNotice};
use crate::store::messages::validate::AmnesiaEvidence;
use crate::{Engine, Error, Feature, LogStore, NodeId, RangeId, codec, invariant};
use parking_lot::Mutex;

/// Ticks after which new log positions of peers join a batch, and after which they get their own.
const SAVE_DELAY_TICKS: (u64, u64) = (5, 10);

/// The history of a store and of its peers. The lock is held for one call.
#[derive(Debug, Default)]
pub struct LogPositions(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// Empty in a store without a network.
    history: BootHistory,
    /// The current boot is not in the log yet.
    is_new: bool,
    durable: Option<LogPosition>,
    peers: PeerPositions,
    /// The log positions of peers that the log has, and the tick at which it got them.
    saved: (PeerPositions, u64),
    looked_at: u64,
    is_held: bool,
}

impl LogPositions {
    /// The position that may be sent to peers; `None` until the first batch of this boot is durable.
    pub fn durable_position(&self) -> Option<LogPosition> {
        self.0.lock().durable
    }

    /// Records the position of a [`StoreNotice::LogDurable`].
    pub fn publish(&self, position: LogPosition) {
        self.0.lock().durable = Some(position);
    }

    /// The boots of this store.
    pub fn history(&self) -> BootHistory {
        self.0.lock().history.clone()
    }

    /// See [`BootHistory::find`].
    pub fn find(&self, position: LogPosition) -> PositionCheck {
        self.0.lock().history.find(position)
    }

    /// See [`PeerPositions::of`].
    pub fn of(&self, node: NodeId) -> Option<LogPosition> {
        self.0.lock().peers.of(node)
    }

    /// See [`PeerPositions::record_position`].
    pub fn record_position(&self, node: NodeId, position: LogPosition) -> bool {
        self.0.lock().peers.record_position(node, position)
    }

    /// See [`PeerPositions::record_new_boot`].
    pub fn record_new_boot(&self, node: NodeId, asked: Option<LogPosition>, position: LogPosition) {
        self.0.lock().peers.record_new_boot(node, asked, position);
    }

    /// Drops the position of a node that was removed from the cluster.
    pub fn remove(&self, node: NodeId) {
        self.0.lock().peers.remove(node);
    }

    /// Suspends all Raft work of the store, or lets it resume at its next event.
    pub fn set_raft_suspended(&self, is_held: bool) {
        self.0.lock().is_held = is_held;
    }

    /// Whether the store's Raft work is suspended.
    pub fn is_raft_suspended(&self) -> bool {
        self.0.lock().is_held
    }

    /// Counts a batch that is about to be synced.
    pub(in crate::store) fn count_batch(&self, batch: &mut LogBatch, votes: bool, ticks: u64) {
        let mut state = self.0.lock();
        state.history.count_batch(votes);
        invariant!(
            state.durable.is_none_or(|position| state.history.find(position) == PositionCheck::Found),
            "a position was sent that the log does not have"
        );
        let is_new = std::mem::take(&mut state.is_new);
        let Some((present, earlier)) = state.history.0.split_last() else { return };
        batch.notes.push((StoreMetadataKind::Boot, codec::encode(present)));
        if is_new {
            batch.notes.push((StoreMetadataKind::EarlierBoots, codec::encode(&earlier)));
        }
        state.save_peers(batch, ticks, SAVE_DELAY_TICKS.0);
    }
}

impl State {
    fn save_peers(&mut self, batch: &mut LogBatch, ticks: u64, after: u64) {
        if ticks >= self.saved.1 + after && self.peers != self.saved.0 {
            self.saved = (self.peers.clone(), ticks);
            batch.notes.push((StoreMetadataKind::Peers, codec::encode(&self.peers)));
        }
    }
}

impl BootHistory {
    /// The boots that a log has noted.
    ///
    /// # Errors
    /// Any error of the log.
    pub fn read(log: &dyn LogStore) -> Result<BootHistory, Error> {
        let mut history = BootHistory(read(log, StoreMetadataKind::EarlierBoots)?.unwrap_or_default());
        history.0.extend(read::<BootRecord>(log, StoreMetadataKind::Boot)?);
        Ok(history)
    }
}

impl PeerPositions {
    /// The log positions of peers that a log has noted.
    ///
    /// # Errors
    /// Any error of the log.
    pub fn read(log: &dyn LogStore) -> Result<PeerPositions, Error> {
        Ok(read(log, StoreMetadataKind::Peers)?.unwrap_or_default())
    }
}

impl Store {
    /// Begins a boot with this random id, before the store's loop runs. A store without peers needs none.
    ///
    /// # Errors
    /// Any error of the log.
    pub fn begin_boot(&mut self, id: u64) -> Result<(), Error> {
        let (mut history, peers) = (BootHistory::read(self.log.as_ref())?, PeerPositions::read(self.log.as_ref())?);
        let last = history.position();
        history.begin_boot(id);
        invariant!(
            last.is_none_or(|position| history.find(position) == PositionCheck::Found),
            "a new boot has lost the one before"
        );
        let saved = (peers.clone(), self.ticks);
        *self.views.positions.0.lock() = State { history, is_new: true, peers, saved, ..State::default() };
        Ok(())
    }

    /// Appends a new boot, or log positions of peers that have waited too long for a batch.
    pub(in crate::store) fn save_positions(&mut self, sink: &mut dyn EffectSink) -> Result<(), Error> {
        let (positions, mut batch) = (&self.views.positions, LogBatch::default());
        let is_new = {
            let mut state = positions.0.lock();
            // Only at a tick: the fsync would otherwise delay the very message that has brought a position.
            if self.is_stopped() {
                state.save_peers(&mut batch, self.ticks, 0);
            } else if std::mem::replace(&mut state.looked_at, self.ticks) != self.ticks {
                state.save_peers(&mut batch, self.ticks, SAVE_DELAY_TICKS.1);
            }
            state.is_new
        };
        if is_new {
            positions.count_batch(&mut batch, false, self.ticks);
        }
        if !batch.notes.is_empty() {
            self.log.append(batch, true)?;
            self.notify_appended(sink);
        }
        Ok(())
    }

    /// Tells the sink that the log has appended, and how far it has counted.
    pub(in crate::store) fn notify_appended(&self, sink: &mut dyn EffectSink) {
        sink.appended();
        let state = self.views.positions.0.lock();
        // Opening may have appended before the boot began.
        let position = state.history.position().filter(|_| !state.is_new);
        drop(state);
        position.into_iter().for_each(|position| sink.notice(StoreNotice::LogDurable(position)));
    }

    /// Stops the store, because a message has shown that its log and the leader's cannot both be right.
    pub(in crate::store) fn on_amnesia_evidence(&mut self, range: RangeId, leader: NodeId, proof: AmnesiaEvidence) {
        let leader = leader.0;
        match proof {
            // Log positions detect this before the message arrives, and under fewer assumptions.
            AmnesiaEvidence::LostEntries if self.settings.version.has(Feature::LogPositions) => {}
            AmnesiaEvidence::LostEntries => {
                self.poison(&Error::Forgotten(format!(
                    "node {leader} holds its acknowledgement of entries of {range}"
                )));
            }
            AmnesiaEvidence::OtherEntry(index) => {
                self.poison(&Error::Diverged(format!("node {leader} has committed another entry {index} of {range}")));
            }
        }
    }
}

/// Whether the engine knows no replica although the log does. A replica is durable in the engine before it votes, and
/// leaves a tombstone there. So apart from lost state, only an interrupted [`Store::bootstrap`] looks like this.
///
/// # Errors
/// Any error of the log or the engine.
pub fn has_lost_state(engine: &dyn Engine, log: &dyn LogStore) -> Result<bool, Error> {
    Ok(local::is_empty(engine)? && !log.groups()?.is_empty())
}

fn read<T: bincode::Decode<()>>(log: &dyn LogStore, note: StoreMetadataKind) -> Result<Option<T>, Error> {
    log.note(note)?.map(|bytes| codec::decode(&bytes)).transpose()
}
