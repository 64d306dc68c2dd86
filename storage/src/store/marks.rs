//! Keeps a store's [`Chain`] and the marks of its peers in the log, and shares them with the network.
//!
//! ```text
//!    a batch with votes, entries or grants   counts; once it is durable, Notice::Marked lets the node send the new mark
//!   the marks of peers                      join such a batch twice a second, or get one that does not count
//! ```
//! If those batches counted, two idle nodes would keep each other writing.
//!
//! Invariant: a mark is sent only after its batch is durable, so a crash never looks like an old copy.
//! Invariant: a store that is held sends nothing and publishes no term.

use super::Store;
use super::event::{EffectSink, Notice};
use super::lives::{Chain, Finding, Life, Mark, Remembered};
use super::validate::Proof;
use crate::log::{LogBatch, Note};
use crate::range::local;
use crate::{Engine, Error, Feature, LogStore, NodeId, RangeId, codec, invariant};
use parking_lot::Mutex;

/// Ticks after which new marks of peers join a batch, and after which they get their own.
const SAVE_AFTER: (u64, u64) = (5, 10);

/// The history of a store and of its peers. The lock is held for one call.
#[derive(Debug, Default)]
pub struct Marks(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// Empty in a store without a network.
    chain: Chain,
    /// The current life is not in the log yet.
    is_new: bool,
    durable: Option<Mark>,
    peers: Remembered,
    /// The marks of peers that the log has, and the tick at which it got them.
    saved: (Remembered, u64),
    looked_at: u64,
    is_held: bool,
}

impl Marks {
    /// The mark that may be sent to peers; `None` until the first batch of this life is durable.
    pub fn own(&self) -> Option<Mark> {
        self.0.lock().durable
    }

    /// Records the mark of a [`Notice::Marked`].
    pub fn publish(&self, mark: Mark) {
        self.0.lock().durable = Some(mark);
    }

    /// The lives of this store.
    pub fn chain(&self) -> Chain {
        self.0.lock().chain.clone()
    }

    /// See [`Chain::find`].
    pub fn find(&self, mark: Mark) -> Finding {
        self.0.lock().chain.find(mark)
    }

    /// See [`Remembered::of`].
    pub fn of(&self, node: NodeId) -> Option<Mark> {
        self.0.lock().peers.of(node)
    }

    /// See [`Remembered::hear`].
    pub fn hear(&self, node: NodeId, mark: Mark) -> bool {
        self.0.lock().peers.hear(node, mark)
    }

    /// See [`Remembered::follow`].
    pub fn follow(&self, node: NodeId, asked: Option<Mark>, mark: Mark) {
        self.0.lock().peers.follow(node, asked, mark);
    }

    /// Drops the mark of a node that was removed from the cluster.
    pub fn remove(&self, node: NodeId) {
        self.0.lock().peers.remove(node);
    }

    /// Suspends all Raft work of the store, or lets it resume at its next event.
    pub fn hold(&self, is_held: bool) {
        self.0.lock().is_held = is_held;
    }

    /// Whether the store's Raft work is suspended.
    pub fn is_held(&self) -> bool {
        self.0.lock().is_held
    }

    /// Counts a batch that is about to be synced.
    pub(super) fn count(&self, batch: &mut LogBatch, votes: bool, ticks: u64) {
        let mut state = self.0.lock();
        state.chain.count(votes);
        invariant!(
            state.durable.is_none_or(|mark| state.chain.find(mark) == Finding::Found),
            "a mark was sent that the log does not have"
        );
        let is_new = std::mem::take(&mut state.is_new);
        let Some((present, earlier)) = state.chain.0.split_last() else { return };
        batch.notes.push((Note::Life, codec::encode(present)));
        if is_new {
            batch.notes.push((Note::EarlierLives, codec::encode(&earlier)));
        }
        state.save_peers(batch, ticks, SAVE_AFTER.0);
    }
}

impl State {
    fn save_peers(&mut self, batch: &mut LogBatch, ticks: u64, after: u64) {
        if ticks >= self.saved.1 + after && self.peers != self.saved.0 {
            self.saved = (self.peers.clone(), ticks);
            batch.notes.push((Note::Peers, codec::encode(&self.peers)));
        }
    }
}

impl Chain {
    /// The lives that a log has noted.
    ///
    /// # Errors
    /// Any error of the log.
    pub fn read(log: &dyn LogStore) -> Result<Chain, Error> {
        let mut chain = Chain(read(log, Note::EarlierLives)?.unwrap_or_default());
        chain.0.extend(read::<Life>(log, Note::Life)?);
        Ok(chain)
    }
}

impl Remembered {
    /// The marks of peers that a log has noted.
    ///
    /// # Errors
    /// Any error of the log.
    pub fn read(log: &dyn LogStore) -> Result<Remembered, Error> {
        Ok(read(log, Note::Peers)?.unwrap_or_default())
    }
}

impl Store {
    /// Begins a life with this random id, before the store's loop runs. A store without peers needs none.
    ///
    /// # Errors
    /// Any error of the log.
    pub fn begin_life(&mut self, id: u64) -> Result<(), Error> {
        let (mut chain, peers) = (Chain::read(self.log.as_ref())?, Remembered::read(self.log.as_ref())?);
        let last = chain.mark();
        chain.begin(id);
        invariant!(last.is_none_or(|mark| chain.find(mark) == Finding::Found), "a new life has lost the one before");
        let saved = (peers.clone(), self.ticks);
        *self.views.marks.0.lock() = State { chain, is_new: true, peers, saved, ..State::default() };
        Ok(())
    }

    /// Appends a new life, or marks of peers that have waited too long for a batch.
    pub(super) fn save_marks(&mut self, sink: &mut dyn EffectSink) -> Result<(), Error> {
        let (marks, mut batch) = (&self.views.marks, LogBatch::default());
        let is_new = {
            let mut state = marks.0.lock();
            // Only at a tick: the fsync would otherwise delay the very message that has brought a mark.
            if self.is_stopped() {
                state.save_peers(&mut batch, self.ticks, 0);
            } else if std::mem::replace(&mut state.looked_at, self.ticks) != self.ticks {
                state.save_peers(&mut batch, self.ticks, SAVE_AFTER.1);
            }
            state.is_new
        };
        if is_new {
            marks.count(&mut batch, false, self.ticks);
        }
        if !batch.notes.is_empty() {
            self.log.append(batch, true)?;
            self.appended_for(sink);
        }
        Ok(())
    }

    /// Tells the sink that the log has appended, and how far it has counted.
    pub(super) fn appended_for(&self, sink: &mut dyn EffectSink) {
        sink.appended();
        let state = self.views.marks.0.lock();
        // Opening may have appended before the life began.
        let mark = state.chain.mark().filter(|_| !state.is_new);
        drop(state);
        mark.into_iter().for_each(|mark| sink.notice(Notice::Marked(mark)));
    }

    /// Stops the store, because a message has shown that its log and the leader's cannot both be right.
    pub(super) fn on_proof(&mut self, range: RangeId, leader: NodeId, proof: Proof) {
        let leader = leader.0;
        match proof {
            // Marks detect this before the message arrives, and under fewer assumptions.
            Proof::LostEntries if self.settings.version.has(Feature::Marks) => {}
            Proof::LostEntries => {
                self.poison(&Error::Forgotten(format!(
                    "node {leader} holds its acknowledgement of entries of {range}"
                )));
            }
            Proof::OtherEntry(index) => {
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

fn read<T: bincode::Decode<()>>(log: &dyn LogStore, note: Note) -> Result<Option<T>, Error> {
    log.note(note)?.map(|bytes| codec::decode(&bytes)).transpose()
}
