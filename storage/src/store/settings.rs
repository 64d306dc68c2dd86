//! The settings of a store.

use crate::ClusterVersion;

/// Settings of a [`super::Store`]. The node decides how long a tick is.
#[derive(Clone, Debug)]
pub struct StoreSettings {
    /// Decides election timeouts and incarnations, so that a run can be replayed. Each start needs another.
    pub seed: u64,
    /// Ticks between two heartbeats of a leader.
    pub heartbeat_ticks: usize,
    /// Ticks without a leader before an election; each timeout lies in `[election_ticks, 2 * election_ticks)`.
    pub election_ticks: usize,
    /// Ticks without work after which a range sleeps.
    pub sleep_ticks: u64,
    /// Ticks after which a sleeping leader wakes to check its followers.
    pub longest_sleep_ticks: u64,
    /// Bytes of entries that are read at once for a follower.
    pub max_message_bytes: u64,
    /// Maximum such reads in flight to one follower. Together they must not exceed what the network queues.
    pub max_inflight: usize,
    /// Bytes of proposals that a leader holds before they are raft-committed; more are refused.
    pub max_uncommitted_bytes: u64,
    /// Bytes appended to the log, of all groups, between two checkpoints.
    pub checkpoint_bytes: u64,
    /// Entries that a follower keeps behind its applied index, in case it has to lead.
    pub keep_entries: u64,
    /// How many entries a follower may be behind before the leader stops keeping the log for it. The log is kept for an
    /// absent follower as long as that pins no old files.
    pub follower_budget: u64,
    /// Events that wait in the channel before senders block.
    pub queue: usize,
    /// Whether leaders ask for bounds of reads; if not, every new ID that is read costs a round. Voters grant in any case.
    pub leases: bool,
    /// The cluster version, which says what all nodes understand.
    pub version: ClusterVersion,
}

impl Default for StoreSettings {
    fn default() -> StoreSettings {
        StoreSettings {
            seed: 0,
            heartbeat_ticks: 3,
            election_ticks: StoreSettings::ELECTION_TICKS,
            sleep_ticks: 30,
            longest_sleep_ticks: 6000,
            max_message_bytes: 256 << 10,
            max_inflight: 64,
            max_uncommitted_bytes: 64 << 20,
            checkpoint_bytes: 64 << 20,
            keep_entries: 1024,
            follower_budget: 100_000,
            queue: 8192,
            leases: true,
            version: ClusterVersion::default(),
        }
    }
}

impl StoreSettings {
    /// The default of `election_ticks`: 1 to 2 s at a node's tick. The time-outs of transactions are checked against it.
    pub const ELECTION_TICKS: usize = 10;

    /// The first contradiction among the settings, as a sentence; `None` if there is none.
    pub fn check(&self) -> Option<&'static str> {
        if self.heartbeat_ticks == 0 {
            return Some("heartbeat_ticks must be at least 1");
        }
        if self.election_ticks <= self.heartbeat_ticks {
            return Some("election_ticks must exceed heartbeat_ticks");
        }
        if self.max_inflight == 0 || self.queue == 0 {
            return Some("max_inflight and queue must be at least 1");
        }
        if self.max_uncommitted_bytes < self.max_message_bytes {
            return Some("max_uncommitted_bytes must be at least max_message_bytes");
        }
        None
    }
}
