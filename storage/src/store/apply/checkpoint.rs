//! Checkpoints: the log may be truncated as far as the engine is durable. That lags behind the applied index, since the
//! engine flushes on its own schedule.
//!
//! ```text
//!   begin ........ durable applied ........ applied ........ last
//!          ^ truncated up to: min(durable applied, what live followers and snapshots in flight still need)
//! ```
//! The entry at the new beginning stays in the log, so that its term is known after a restart.
//!
//! Checkpoints are triggered by the bytes logged. A quiet store makes a few more after large writes, whose log files
//! would otherwise stay, and while the engine has garbage: the end of a large commit frees much with a few small
//! entries. The bytes are counted from each start, so a store that opens a long log makes a checkpoint at once: otherwise a
//! node that crashes often would never make one. A store that is short of disk space does not wait to be quiet.
//!
//! A store that is not quiet still flushes once its large entries have ended, so that a close has little left to write. They have
//! ended after three seconds without one, or after many small ones. These *early* flushes are rationed, since each makes small tables.
//!
//! Invariant: the log is never truncated beyond what the engine holds durably.

use crate::log::{GroupAppend, LogBatch};
use crate::range::local::RaftPosition;
use crate::store::Store;
use crate::store::event::ApplyTask;
use crate::store::replica::peer::{Peer, last_log_index};
use crate::{Error, RangeId, invariant};

/// A truncation that gains fewer entries is not worth its write, unless the range is idle or pins old files.
const MIN_TRUNCATED_ENTRIES: u64 = 64;
/// A store is quiet if it has logged fewer than so many bytes in so many ticks.
const QUIET_BYTES_AND_TICKS: (u64, u64) = (16 << 10, 30);
/// Bytes logged since a store was last tidied that make it worth another flush.
const IDLE_CLEANUP_MIN_BYTES: u64 = 4 << 20;
/// The number of checkpoints that tidy a store: they note the memtable, flush it, truncate the log, and remove its
/// files.
const IDLE_CLEANUP_CHECKPOINTS: u8 = 4;
/// The ticks between two checkpoints of a store that is short of space and has something to tidy.
const SHORT_OF_SPACE_CHECKPOINT_TICKS: u64 = 5;

/// The bytes that an entry takes in the log besides its data.
const ENTRY_OVERHEAD_BYTES: u64 = 64;
/// An entry of this size belongs to a large commit.
const MIN_LARGE_ENTRY_BYTES: usize = 128 << 10;
/// Large entries have ended after so many ticks, or so many small entries. The first readers of a load find it faster in memory,
/// so it stays there as long as in a quiet store.
const LARGE_ENTRIES_PAUSE_TICKS: u64 = QUIET_BYTES_AND_TICKS.1;
const LARGE_ENTRIES_PAUSE_ENTRIES: u64 = 256;
/// Two early flushes may follow each other, but on average they are so many ticks apart.
const EARLY_FLUSH_INTERVAL_TICKS: u64 = 300;
/// The number of checkpoints that start a flush: one notes the memtable, the next seals it.
const FLUSH_CHECKPOINTS: u8 = 2;

/// The ticks and the small entries since a large entry.
#[derive(Default)]
struct Pause {
    ticks: u64,
    entries: u64,
}

/// Decides when checkpoints are due.
#[derive(Default)]
pub(in crate::store) struct CheckpointSchedule {
    /// Bytes appended to the log since the store was opened.
    pub(in crate::store) logged: u64,
    /// The value of `logged` at the last checkpoint, at the last check for quiet, and when tidying last began.
    at_checkpoint: u64,
    at_check: u64,
    at_tidying: u64,
    /// The value of `logged` at the last [`CheckpointSchedule::take_newly_logged`].
    at_report: u64,
    was_short_of_space: bool,
    tidying_left: u8,
    /// `None` if no large entry waits for an early flush.
    pause: Option<Pause>,
    /// The tick by which all early flushes so far are paid for.
    early_flushes_paid_at: u64,
    /// The checkpoints that are due, one after the other.
    wanted: u8,
    is_running: bool,
}

impl CheckpointSchedule {
    /// For a store that is opened with so many bytes of state.
    pub(in crate::store) fn new(state: u64, has_long_log: bool) -> CheckpointSchedule {
        let tidying_left = if state >= IDLE_CLEANUP_MIN_BYTES || has_long_log { IDLE_CLEANUP_CHECKPOINTS } else { 0 };
        CheckpointSchedule { tidying_left, wanted: u8::from(has_long_log), ..CheckpointSchedule::default() }
    }

    /// Counts an entry with so many bytes of data that is appended to the log.
    pub(in crate::store) fn count_entry(&mut self, bytes: usize) {
        self.logged += bytes as u64 + ENTRY_OVERHEAD_BYTES;
        if bytes >= MIN_LARGE_ENTRY_BYTES {
            self.pause = Some(Pause::default());
        } else if let Some(pause) = &mut self.pause {
            pause.entries += 1;
        }
    }

    /// Asks for an early flush, if large entries have ended and have left much in memory.
    fn tick_for_early_flush(&mut self, ticks: u64, unflushed_bytes: impl FnOnce() -> u64) {
        let Some(pause) = &mut self.pause else { return };
        pause.ticks += 1;
        let has_ended = pause.ticks > LARGE_ENTRIES_PAUSE_TICKS || pause.entries >= LARGE_ENTRIES_PAUSE_ENTRIES;
        if !has_ended || self.early_flushes_paid_at > ticks + EARLY_FLUSH_INTERVAL_TICKS {
            return;
        }
        self.pause = None;
        if unflushed_bytes() >= IDLE_CLEANUP_MIN_BYTES {
            self.early_flushes_paid_at = self.early_flushes_paid_at.max(ticks) + EARLY_FLUSH_INTERVAL_TICKS;
            self.wanted = FLUSH_CHECKPOINTS;
        }
    }

    fn tick(&mut self, ticks: u64, has_garbage: impl FnOnce() -> bool) {
        if !ticks.is_multiple_of(QUIET_BYTES_AND_TICKS.1)
            || self.logged - std::mem::replace(&mut self.at_check, self.logged) >= QUIET_BYTES_AND_TICKS.0
        {
            return;
        }
        self.tidy(has_garbage);
    }

    /// Tidies the store once when space becomes short, and then whenever there is a reason.
    fn tick_for_space(&mut self, ticks: u64, is_short: bool, has_garbage: impl FnOnce() -> bool) {
        if is_short && !self.was_short_of_space {
            self.tidying_left = IDLE_CLEANUP_CHECKPOINTS;
        }
        self.was_short_of_space = is_short;
        if is_short && ticks.is_multiple_of(SHORT_OF_SPACE_CHECKPOINT_TICKS) {
            self.tidy(has_garbage);
        }
    }

    /// The bytes that were logged since the previous call.
    pub(in crate::store) fn take_newly_logged(&mut self) -> u64 {
        self.logged - std::mem::replace(&mut self.at_report, self.logged)
    }

    /// Asks for the next checkpoint of a tidying, and begins one if it is worth it.
    fn tidy(&mut self, has_garbage: impl FnOnce() -> bool) {
        if self.logged - self.at_tidying >= IDLE_CLEANUP_MIN_BYTES || self.tidying_left == 0 && has_garbage() {
            (self.at_tidying, self.tidying_left) = (self.logged, IDLE_CLEANUP_CHECKPOINTS);
        }
        if self.tidying_left > 0 && !self.is_running {
            self.tidying_left -= 1;
            self.wanted = self.wanted.max(1);
        }
    }

    /// Whether a checkpoint begins now; one is due after `every` bytes.
    fn begin_if_due(&mut self, every: u64) -> bool {
        let is_due = !self.is_running && (self.wanted > 0 || self.logged - self.at_checkpoint >= every);
        if is_due {
            self.at_checkpoint = self.logged;
            self.wanted = self.wanted.saturating_sub(1);
            self.is_running = true;
        }
        is_due
    }
}

impl Store {
    /// Runs at each tick.
    pub(in crate::store) fn schedule_checkpoints(&mut self) {
        self.checkpoints.tick(self.ticks, || self.engine.has_garbage());
        self.checkpoints.tick_for_early_flush(self.ticks, || self.engine.unflushed_bytes());
        self.checkpoints.tick_for_space(self.ticks, self.views.space.is_short(), || self.engine.has_garbage());
    }

    pub(in crate::store) fn maybe_checkpoint(&mut self) {
        if self.checkpoints.begin_if_due(self.settings.checkpoint_bytes) {
            self.tasks.push(ApplyTask::Checkpoint);
        }
    }

    pub(in crate::store) fn on_checkpointed(
        &mut self,
        durable: Vec<(RangeId, u64)>,
        pinned: &[RangeId],
    ) -> Result<(), Error> {
        self.checkpoints.is_running = false;
        let mut batch = LogBatch::default();
        for (range, index) in durable {
            let keep = if pinned.contains(&range) { 0 } else { self.settings.keep_entries };
            let budget = self.settings.follower_budget;
            let Some(peer) = self.peers.get_mut(&range).filter(|peer| !peer.is_installing()) else {
                continue;
            };
            let Some(position) = truncation_position(peer, index, keep, budget) else {
                continue;
            };
            invariant!(position.index <= index, "the log of {range} is truncated beyond its durable state");
            batch.groups.push(GroupAppend { truncate_to: Some(position.index), ..GroupAppend::new(range) });
            peer.node.mut_store().on_truncated(position);
        }
        if batch.groups.is_empty() { Ok(()) } else { self.log.append(batch, false) }
    }
}

/// Where a group's log may begin now; `None` if not much would be gained.
fn truncation_position(peer: &Peer, durable: u64, keep: u64, budget: u64) -> Option<RaftPosition> {
    let raft = &peer.node.raft;
    let mut index = durable.min(raft.raft_log.applied);
    if peer.lead.is_some() {
        let last = last_log_index(&peer.node);
        for (id, progress) in raft.prs().iter() {
            // Keep the log for an absent follower, which may be back at once, unless the log is pinning old files.
            let waited_for = progress.recent_active || keep > 0;
            let needed = *id != peer.replica.0 && waited_for && progress.matched + budget >= last;
            if needed {
                index = index.min(progress.matched);
            }
        }
        index = peer.snapshots.values().fold(index, |index, pin| index.min(pin.index));
    } else if !peer.is_only_voter() {
        index = index.saturating_sub(keep);
    }
    let window = peer.node.store();
    // A few entries of a load are many megabytes, and no more may follow them.
    let gain = if keep == 0 || index == window.last() { 1 } else { MIN_TRUNCATED_ENTRIES };
    if index < window.start_position().index + gain || index > window.last() {
        return None;
    }
    Some(RaftPosition { index, term: window.term_at(index)? })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A tick of the sixth period.
    const GARBAGE_AT: u64 = 2700;

    /// The checkpoints in each period, given the bytes that it logs for each tick.
    fn checkpoints<const N: usize>(mut schedule: CheckpointSchedule, periods: [u64; N]) -> [u8; N] {
        let mut ticks = 1..;
        periods.map(|bytes_per_tick| {
            let begins = |tick: &u64| {
                schedule.logged += bytes_per_tick;
                schedule.is_running = false;
                schedule.tick(*tick, || *tick == GARBAGE_AT);
                schedule.begin_if_due(64 << 20)
            };
            ticks.by_ref().take(500).filter(begins).count() as u8
        })
    }

    #[test]
    fn a_quiet_store_is_tidied_after_large_writes_and_for_garbage() {
        assert_eq!(
            checkpoints(CheckpointSchedule::new(0, false), [100, 0, 200 << 10, 100, 0, 0]),
            [0, 0, 1, IDLE_CLEANUP_CHECKPOINTS, 0, IDLE_CLEANUP_CHECKPOINTS]
        );
    }

    #[test]
    fn a_busy_store_is_tidied_when_space_is_short() {
        let mut schedule = CheckpointSchedule::new(0, false);
        let mut checkpoints = |is_short: bool, has_garbage: bool| {
            let begins = |tick: &u64| {
                schedule.logged += 1 << 10;
                schedule.is_running = false;
                schedule.tick(*tick, || has_garbage);
                schedule.tick_for_space(*tick, is_short, || has_garbage);
                schedule.begin_if_due(64 << 20)
            };
            (1..=100).filter(begins).count()
        };
        assert_eq!(checkpoints(false, true), 0);
        assert_eq!(checkpoints(true, false), usize::from(IDLE_CLEANUP_CHECKPOINTS));
        assert_eq!(checkpoints(true, false), 0);
        assert_eq!(checkpoints(true, true), 20);
    }

    /// The ticks of two minutes at which checkpoints begin, given the ticks with a large entry and the small entries in each.
    fn early_checkpoints(is_large: impl Fn(u64) -> bool, small_entries: usize, unflushed_bytes: u64) -> Vec<u64> {
        let mut schedule = CheckpointSchedule::new(0, false);
        let begins = |tick: &u64| {
            (0..small_entries).for_each(|_| schedule.count_entry(100));
            if is_large(*tick) {
                schedule.count_entry(1 << 20);
            }
            schedule.is_running = false;
            schedule.tick_for_early_flush(*tick, || unflushed_bytes);
            schedule.begin_if_due(u64::MAX)
        };
        (1..=1200).filter(begins).collect()
    }

    #[test]
    fn the_end_of_large_entries_starts_a_flush_but_not_a_flood_of_them() {
        assert_eq!(early_checkpoints(|tick| tick <= 100, 0, 20 << 20), [130, 131]);
        assert_eq!(early_checkpoints(|tick| tick <= 100, 200, 20 << 20), [102, 103]);
        assert_eq!(early_checkpoints(|tick| tick <= 100, 200, 1 << 20), [0; 0]);
        assert_eq!(early_checkpoints(|_| false, 200, 20 << 20), [0; 0]);
        assert_eq!(early_checkpoints(|tick| tick % 40 == 1, 0, 20 << 20).len(), 5 * usize::from(FLUSH_CHECKPOINTS));
    }

    #[test]
    fn a_large_store_is_tidied_once_after_its_start() {
        assert_eq!(
            checkpoints(CheckpointSchedule::new(80 << 20, false), [100, 0, 0]),
            [IDLE_CLEANUP_CHECKPOINTS, 0, 0]
        );
    }

    #[test]
    fn a_long_log_gets_a_checkpoint_at_the_start_and_is_tidied_when_the_store_is_quiet() {
        assert_eq!(checkpoints(CheckpointSchedule::new(0, true), [1 << 10, 0, 0]), [1, IDLE_CLEANUP_CHECKPOINTS, 0]);
    }
}
