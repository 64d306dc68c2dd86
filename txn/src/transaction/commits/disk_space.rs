//! Refuses the commits for which the disks of a range have no room.
//!
//! A follower cannot refuse an entry, so the gateway does: before a commit, and before each chunk of a large one.
//!
//! | the write is | refused if a voter is | and no majority of the voters is live and |
//! |---|---|---|
//! | a put of a user's key | full or exhausted | has room |
//! | a deletion of one, or [counts as that](Transaction::count_as_deletions) | exhausted | not exhausted |
//! | of the catalog, or a piece of a record | never | |
//!
//! So a minority of full disks refuses nothing. Aborts, decisions and garbage collection are no commits of a gateway,
//! and always pass. Replicas move when disks fill, so the gateway then looks them up again from time to time.
//!
//! The rows that a commit replaces move into the history, so a small commit may need much space, and after its decision
//! nothing can refuse that. A voter therefore also counts as full if those rows do not fit (`replaced_bytes.rs`).
//!
//! Invariant: while the disks have ample room, a check is one relaxed load.

use crate::error::{Error, Result};
use crate::mvcc::piece;
use crate::router::Route;
use crate::transaction::DEFAULT_INLINE_ROW_BYTES;
use crate::transaction::client::Client;
use crate::transaction::handle::Transaction;
use crate::transaction::reads::read::check_key;
use crate::transaction::writes::overlay::WriteRef;
use parking_lot::Mutex;
use quorate_storage::keys::USER_PREFIX;
use quorate_storage::mutation::planted;
use quorate_storage::{NodeId, RangeDescriptor, ReplicaRole, Span};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// The rows in flight of one commit take at most this fraction (1/n) of the least headroom. Each goes to the log and to
/// a table.
const UNCHECKED_HEADROOM_DIVISOR: u64 = 16;
/// After this time, a check stops refreshing the cached replicas, since the commit holds locks.
const MAX_REFRESH_TIME: Duration = Duration::from_millis(500);

/// The writes that a node's disk can still take.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskState {
    /// All writes.
    HasRoom,
    /// Deletions, and those of the catalog.
    Full,
    /// Only those of the catalog.
    Exhausted,
}

/// The disk of a live node.
#[derive(Clone, Copy, Debug)]
pub struct NodeDisk {
    /// The writes that it can take.
    pub state: DiskState,
    /// The bytes that it can take before it is exhausted.
    pub headroom: u64,
}

/// The kinds of writes, by the room that they need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum WriteKind {
    Essential,
    Deletion,
    Put,
}

/// A gateway's knowledge of the disks of the live nodes.
#[derive(Debug)]
pub(in crate::transaction) struct LiveDisks {
    has_full_disk: AtomicBool,
    /// A commit of fewer writes than these fits on every disk.
    min_checked_writes: AtomicU64,
    /// Held for one check of a range.
    disks: Mutex<BTreeMap<NodeId, NodeDisk>>,
}

impl Default for LiveDisks {
    fn default() -> LiveDisks {
        LiveDisks { has_full_disk: false.into(), min_checked_writes: u64::MAX.into(), disks: Mutex::default() }
    }
}

impl LiveDisks {
    /// The voters whose disks keep a range from taking a kind of write; none if it takes them.
    fn refusing_voters(&self, range: &RangeDescriptor, kind: WriteKind) -> Vec<NodeId> {
        let refusing = match kind {
            WriteKind::Essential => return Vec::new(),
            WriteKind::Deletion => DiskState::Exhausted,
            WriteKind::Put => DiskState::Full,
        };
        self.blocking_voters(range, |_, disk| disk.state >= refusing)
    }

    /// The live voters of a range that lack room, unless the other live ones are a majority.
    fn blocking_voters(&self, range: &RangeDescriptor, lacks_room: impl Fn(NodeId, &NodeDisk) -> bool) -> Vec<NodeId> {
        let disks = self.disks.lock();
        let is_lacking = |node: NodeId| disks.get(&node).map(|disk| lacks_room(node, disk));
        let mut nodes = Vec::new();
        // While the members change, an entry needs a majority of the old voters and one of the new.
        for changing in [ReplicaRole::Outgoing, ReplicaRole::Incoming] {
            let replicas = range.replicas.iter().filter(|it| it.role == ReplicaRole::Voter || it.role == changing);
            let voters = replicas.map(|replica| replica.node);
            let with_room = voters.clone().filter(|node| is_lacking(*node) == Some(false)).count();
            if with_room * 2 <= voters.clone().count() {
                nodes.extend(voters.filter(|node| is_lacking(*node) == Some(true)));
            }
        }
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }
}

impl Client {
    /// Sets the disks of the nodes that are known to be live. A node that is left out counts as neither full nor having
    /// room.
    pub fn set_live_disks(&self, disks: BTreeMap<NodeId, NodeDisk>) {
        let has_full_disk = disks.values().any(|disk| disk.state >= DiskState::Full);
        let headroom =
            if has_full_disk { 0 } else { disks.values().map(|disk| disk.headroom).min().unwrap_or(u64::MAX) };
        let live = &self.shared.disks;
        *live.disks.lock() = disks;
        live.has_full_disk.store(has_full_disk, Ordering::Relaxed);
        live.min_checked_writes.store(headroom / DEFAULT_INLINE_ROW_BYTES, Ordering::Relaxed);
    }

    /// Whether any live node's disk is full. That alone refuses no write.
    #[inline]
    pub fn has_full_disk(&self) -> bool {
        self.shared.disks.has_full_disk.load(Ordering::Relaxed)
    }

    /// The bytes of rows that a large commit may have on their way, which no later check can stop.
    pub(super) fn max_unchecked_bytes(&self) -> usize {
        let headroom =
            self.shared.disks.min_checked_writes.load(Ordering::Relaxed).saturating_mul(DEFAULT_INLINE_ROW_BYTES);
        usize::try_from(headroom / UNCHECKED_HEADROOM_DIVISOR).unwrap_or(usize::MAX)
    }

    /// The nodes whose full disks make this gateway refuse new rows in a range, ascending.
    pub fn nodes_refusing_writes(&self, range: &RangeDescriptor) -> Vec<NodeId> {
        if range.span.end.as_slice() <= [USER_PREFIX].as_slice() {
            return Vec::new();
        }
        self.shared.disks.refusing_voters(range, WriteKind::Put)
    }
}

impl Transaction {
    /// Lets all writes in `span` pass on a full disk for as long as deletions do. It is meant for the writes that a
    /// deletion brings with it, and for those of the catalog that can wait.
    pub fn count_as_deletions(&mut self, span: Span) {
        self.writes.count_as_deletions(span);
    }

    /// Whether a disk is full, or could be filled by the rows that the writes replace.
    #[inline]
    pub(super) fn may_lack_disk_space(&self) -> bool {
        self.writes.mark() >= self.client.shared.disks.min_checked_writes.load(Ordering::Relaxed)
    }

    /// Fails if any range has no room for its part of the writes. Call it only if [`Transaction::may_lack_disk_space`].
    #[crate::boxed]
    pub(super) async fn check_disk_space(&self) -> Result<()> {
        let router = self.client.router();
        let refresh_until = router.runtime().now() + MAX_REFRESH_TIME;
        let mut rest = Span::all();
        let mut routes = Vec::new();
        while rest.start < rest.end {
            let Some(first) = self.first_written_key(&rest, false)? else {
                break;
            };
            check_key(&first)?;
            let is_user_key = first.first() >= Some(&USER_PREFIX);
            let route = if is_user_key && router.runtime().now() < refresh_until {
                router.locate_with_current_replicas(&first).await?
            } else {
                router.locate(&first).await?
            };
            self.check_room_in(&route.descriptor, &mut None)?;
            rest.start.clone_from(&route.descriptor.span.end);
            if is_user_key {
                routes.push(route);
            }
        }
        self.check_room_for_replaced_rows(&routes).await
    }

    /// Fails if the rows that the writes replace in these ranges do not fit into their history.
    async fn check_room_for_replaced_rows(&self, routes: &[Arc<Route>]) -> Result<()> {
        let blocking_voters = |needed: &dyn Fn(NodeId) -> u64| {
            let lacks_room = |node, disk: &NodeDisk| needed(node) > disk.headroom;
            let voters =
                routes.iter().map(|route| self.client.shared.disks.blocking_voters(&route.descriptor, lacks_room));
            voters.into_iter().find(|nodes| !nodes.is_empty())
        };

        // Large values stay where they are, which bounds the bytes of a row. The bound often makes an estimate
        // needless.
        let bound = self.writes.mark().saturating_mul(DEFAULT_INLINE_ROW_BYTES);
        if blocking_voters(&|_| bound).is_none() || planted("full-disk-takes-writes") {
            return Ok(());
        }

        let replaced = self.estimate_replaced_bytes(routes).await?;
        let Some(nodes) = blocking_voters(&|node| replaced.get(&node).copied().unwrap_or(0)) else { return Ok(()) };
        let mebibytes = replaced.values().max().map_or(0, |bytes| bytes.div_ceil(1 << 20));
        Err(Error::DiskFull(format!(
            "{} too full to keep the former versions of these rows for the retention, about {mebibytes} MiB",
            name_disks(&nodes)
        )))
    }

    /// Like [`Transaction::check_room_in`], before a chunk of a large commit for the range that holds `key`.
    pub(super) async fn check_room_for_chunk(&self, key: &[u8], known_kind: &mut Option<WriteKind>) -> Result<()> {
        if !self.client.has_full_disk() {
            return Ok(());
        }
        let route = self.client.router().locate_with_current_replicas(key).await?;
        self.check_room_in(&route.descriptor, known_kind)
    }

    /// Fails if a range has no room for its part of the writes. `known_kind` saves repeated checks from reading those
    /// again.
    fn check_room_in(&self, range: &RangeDescriptor, known_kind: &mut Option<WriteKind>) -> Result<()> {
        let disks = &self.client.shared.disks;
        if !self.client.has_full_disk() || disks.refusing_voters(range, WriteKind::Put).is_empty() {
            return Ok(());
        }
        let kind = match *known_kind {
            Some(kind) => kind,
            None => *known_kind.insert(self.greatest_write_kind(&range.span)?),
        };
        let nodes = disks.refusing_voters(range, kind);
        if nodes.is_empty() || planted("full-disk-takes-writes") { Ok(()) } else { Err(disk_full_error(&nodes, kind)) }
    }

    fn greatest_write_kind(&self, span: &Span) -> Result<WriteKind> {
        let mut writes = self.writes.overlay().iter(span, false);
        let mut greatest = WriteKind::Essential;
        while greatest < WriteKind::Put
            && let Some(write) = writes.advance()?
        {
            greatest = greatest.max(self.kind_of(write));
        }
        Ok(greatest)
    }

    fn kind_of(&self, WriteRef { key, value, .. }: WriteRef<'_>) -> WriteKind {
        match value {
            Some(_) if self.writes.counts_as_deletion(key) => WriteKind::Deletion,
            _ if key.first() < Some(&USER_PREFIX) => WriteKind::Essential,
            Some(value) if piece::is_piece(value) => WriteKind::Essential,
            Some(_) => WriteKind::Put,
            None => WriteKind::Deletion,
        }
    }
}

fn disk_full_error(nodes: &[NodeId], kind: WriteKind) -> Error {
    let disks = name_disks(nodes);
    Error::DiskFull(match kind {
        WriteKind::Deletion => format!("{disks} too full even for DELETE, which keeps the old rows for the retention"),
        WriteKind::Essential | WriteKind::Put => format!("{disks} full"),
    })
}

/// The beginning of a sentence about the disks of these nodes.
fn name_disks(nodes: &[NodeId]) -> String {
    let ids = Vec::from_iter(nodes.iter().map(|node| node.0.to_string())).join(", ");
    match nodes {
        [_] => format!("The disk of node {ids} is"),
        _ => format!("The disks of nodes {ids} are"),
    }
}
