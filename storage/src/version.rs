//! The version of the cluster: what every node of it understands.
//!
//! Messages between nodes, Raft entries and records are read by all nodes of a cluster, and a release cannot decode what was
//! added to them after it. So whatever is added is a [`Feature`] of a version, and is sent or written only once the cluster
//! has reached that version:
//!
//! ```text
//!   version   known to              adds
//!   1         0.1.0 and later       -
//!   2         0.2.0 and later       LockGrants, Definitions
//!   3         0.2.0 and later       Planner, Reductions, Jobs, LargeWrites
//!   4         0.3.0 and later       TaggedDescriptors, NamedLocks, Passwords, Changes, Backups, BatchedReads,
//!                                   ColumnScans, Statistics, LogPositions, Merges, Monitoring, Repair, Sleep
//!   5         0.4.0 and later       ResolvedNames, DerivedLinks, Reliance, ExactKeys, Bursts, DigestIndex,
//!                                   Priorities, Demand, Visits, MemoryUse, SnapshotPosition, SchemaAdditions,
//!                                   Replication, CheckedTopN
//!   6         0.5.0 and later       LockRules, DefaultIsolation, ReservedSpans, BoundedGets, LargeValues,
//!                                   OperationRecords, NewerSchemas, Health, ReclaimedLocks, LoadReports, Gaps, LocalCopies,
//!                                   StorageIds, SharedSecret, StatisticsObjects, RowStamps, Progress
//!   7         0.6.0 and later       IndexOids, Outages, AccessControls, OracleLease
//! ```
//! The node finds out what the cluster has reached, and keeps older nodes out of it
//! (`engine/src/node/membership/version.rs`). This file has the switch that all layers check: one atomic number, shared
//! by every [`crate::StoreHandle`].
//!
//! To add something to what nodes exchange: add a feature under [`NEWEST_VERSION`], or raise that by one if a release knows it already.
//! Understand the addition always, and send it only where [`ClusterVersion::has`] says so: nodes learn of a new version one
//! after the other. A node's own files and backups follow the same rule: while an upgrade is held, the previous release may
//! come back to read them.
//!
//! Invariant: the version of a cluster never falls.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

/// The version of clusters that have never recorded one.
pub const OLDEST_VERSION: u16 = 1;
/// The newest version that this release knows.
pub const NEWEST_VERSION: u16 = 7;

/// Something that older releases do not understand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// Volatile locks that travel with leaderships and splits, and commits that ask for their locks.
    LockGrants,
    /// Refreshes that ask whether a definition means the same.
    Definitions,
    /// One planner for replicas and leaders, the reports that nodes send it, and the settings of the cluster.
    Planner,
    /// Scans that the leaseholder filters and aggregates.
    Reductions,
    /// Reduced scans that answer in columns, with projection, top N, functions and the keys of a join.
    ColumnScans,
    /// The call that lists the running statements of a node.
    Jobs,
    /// Large commits that reserve their keys and write each row once; commits over many ranges that send one call per node.
    LargeWrites,
    /// Descriptors with tagged fields, and with them all that the positional format cannot express.
    TaggedDescriptors,
    /// The setting `require_password`, which every listener obeys.
    Passwords,
    /// Locks on names, the gates of tables, and posts to all nodes.
    NamedLocks,
    /// The read of changes, holds, the times of commits, and entries that discard a span.
    Changes,
    /// Backup stores, durable jobs, and the entry and calls by which replicas are compared.
    Backups,
    /// The call that asks a node for its sessions, counters and events.
    Monitoring,
    /// Reads of many spans in one request, whose scans share the size of one reply.
    BatchedReads,
    /// The call by which nodes tell each other of damaged replicas, and the scrub on request.
    Repair,
    /// The records of the statistics of tables.
    Statistics,
    /// Greetings and envelopes with log positions, and the call that asks leaders which voters lag.
    LogPositions,
    /// Heartbeats between nodes, and the messages by which idle ranges stop their own.
    Sleep,
    /// The entries, requests and floors by which ranges merge, and pinned boundaries.
    Merges,
    /// Stored SQL that keeps the meaning of attributes, composite constants and the bodies of routines.
    ResolvedNames,
    /// Tables whose stored descriptors do not list their partitions and the foreign keys that point to them.
    DerivedLinks,
    /// Refreshes that say how a definition was used, the gates that schema changes close, and the keys that note new users of objects.
    Reliance,
    /// Keys that tell arrays apart by their shapes, and hash partitions that ignore the spelling of a `citext`.
    ExactKeys,
    /// The oracle's note of IDs that have no time yet. An older leader would leave it for a later one to misread.
    Bursts,
    /// Digests of replicas that name the entry at which they were taken.
    DigestIndex,
    /// Streams for control messages, for large entries and for large calls.
    Priorities,
    /// The calls that ask a node which ranges its sessions use and how busy it is, and the preferred locality of leaders.
    Demand,
    /// Reads that fetch their S or a closed timestamp for followers on the way; commits that leave their ID, or a lock, to the leader.
    Visits,
    /// Nodes tell each other where their memory is.
    MemoryUse,
    /// A replica stores the position of a snapshot before it replaces its data.
    SnapshotPosition,
    /// Descriptors with range types and the other base types of 0.4.0, `gist` classes, exclusion constraints or storage
    /// options, and those of collations and aggregates.
    SchemaAdditions,
    /// Publications, replica identities, replication slots and subscriptions.
    Replication,
    /// Reduced scans that compute the other values of a projection below a top N, to see whether one fails.
    CheckedTopN,
    /// The requests and records by which transactions of all isolation levels respect each other's locks.
    LockRules,
    /// The cluster's setting for the default isolation level.
    DefaultIsolation,
    /// Reservations of large commits that name a span in place of its keys.
    ReservedSpans,
    /// Reads by key whose reply stops at a limit of bytes.
    BoundedGets,
    /// Large values that are stored apart from their row.
    LargeValues,
    /// The records in which transactions keep their operations on published tables.
    OperationRecords,
    /// Descriptors and values that use what PostgreSQL 16 to 18 have added.
    NewerSchemas,
    /// Probes with the health of nodes and links, messages relayed by a third node, and elections against a sick leader.
    Health,
    /// The entries and requests by which a transaction keeps its row locks when their leader is lost.
    ReclaimedLocks,
    /// Reports that tell the planner how busy a node is and who uses its ranges, and the question for the counts of its work.
    LoadReports,
    /// Reads by key whose misses say how far the keys behind them are absent too.
    Gaps,
    /// Learners that stay as copies of much-read ranges, and the closed timestamps and refreshes that a node's readers share.
    LocalCopies,
    /// Tables whose keys begin with another number than their OID, so that the partitions of a tenant lie together.
    StorageIds,
    /// Nodes that join by proving a secret which the members share.
    SharedSecret,
    /// Descriptors of the objects that `CREATE STATISTICS` makes.
    StatisticsObjects,
    /// Tables whose rows store a stamp of the transaction that wrote them, which SQL reads as `xmin`.
    RowStamps,
    /// Nodes tell how far their index builds, copies and analyses have come.
    Progress,
    /// Indexes that keep their OID when their entries are written anew under another id.
    IndexOids,
    /// Probes with the free space and wall clock of a node, the oracle's steps of the wall clock, and gateways that
    /// announce the end of their old transactions.
    Outages,
    /// Access rules in the format of `pg_hba.conf`, and the cluster settings of the audit log.
    AccessControls,
    /// The setting `oracle_lease`. It relies on every new leader of the oracle waiting for the lease of the former one.
    OracleLease,
}

impl Feature {
    /// The version that switches it on.
    #[must_use]
    pub const fn min_version(self) -> u16 {
        match self {
            Feature::LockGrants | Feature::Definitions => 2,
            Feature::Planner | Feature::Reductions | Feature::Jobs | Feature::LargeWrites => 3,
            Feature::TaggedDescriptors
            | Feature::NamedLocks
            | Feature::Passwords
            | Feature::Changes
            | Feature::Backups
            | Feature::BatchedReads
            | Feature::ColumnScans
            | Feature::Repair
            | Feature::Statistics
            | Feature::LogPositions
            | Feature::Sleep
            | Feature::Merges
            | Feature::Monitoring => 4,
            Feature::ResolvedNames
            | Feature::DerivedLinks
            | Feature::Reliance
            | Feature::ExactKeys
            | Feature::Bursts
            | Feature::DigestIndex
            | Feature::Priorities
            | Feature::Demand
            | Feature::Visits
            | Feature::MemoryUse
            | Feature::SnapshotPosition
            | Feature::SchemaAdditions
            | Feature::Replication
            | Feature::CheckedTopN => 5,
            Feature::LockRules
            | Feature::DefaultIsolation
            | Feature::ReservedSpans
            | Feature::BoundedGets
            | Feature::LargeValues
            | Feature::OperationRecords
            | Feature::NewerSchemas
            | Feature::Health
            | Feature::ReclaimedLocks
            | Feature::LoadReports
            | Feature::Gaps
            | Feature::LocalCopies
            | Feature::StorageIds
            | Feature::SharedSecret
            | Feature::StatisticsObjects
            | Feature::RowStamps
            | Feature::Progress => 6,
            Feature::IndexOids | Feature::Outages | Feature::AccessControls | Feature::OracleLease => 7,
        }
    }
}

/// A node's knowledge of its cluster's version. Clones share it.
#[derive(Clone, Debug)]
pub struct ClusterVersion(Arc<VersionState>);

#[derive(Debug)]
struct VersionState {
    known: u16,
    /// The version to which this node does not agree by itself; 0 if there is none.
    withheld: AtomicU16,
    required: AtomicU16,
    reached: AtomicU16,
}

impl Default for ClusterVersion {
    /// The version of a cluster whose nodes are all of this release.
    fn default() -> ClusterVersion {
        ClusterVersion::new(NEWEST_VERSION, NEWEST_VERSION, NEWEST_VERSION)
    }
}

impl ClusterVersion {
    /// The state of a node whose release knows `known`, in a cluster with these required and reached versions.
    #[must_use]
    pub fn new(known: u16, required: u16, reached: u16) -> ClusterVersion {
        let (required, reached) = (required.into(), reached.into());
        ClusterVersion(Arc::new(VersionState { known, withheld: AtomicU16::new(0), required, reached }))
    }

    /// Whether all nodes understand the feature. Costs one load.
    #[must_use]
    pub fn has(&self, feature: Feature) -> bool {
        self.reached() >= feature.min_version()
    }

    /// The version that the cluster has reached, as far as this node has heard.
    #[must_use]
    pub fn reached(&self) -> u16 {
        self.0.reached.load(Ordering::Relaxed)
    }

    /// The version that a node must know to belong to the cluster.
    #[must_use]
    pub fn required(&self) -> u16 {
        self.0.required.load(Ordering::Relaxed)
    }

    /// The newest version that this node's release knows.
    #[must_use]
    pub fn newest_supported(&self) -> u16 {
        self.0.known
    }

    /// Makes this node hold the cluster at its present version, until the cluster requires `version`.
    pub fn hold_back_upgrade(&self, version: u16) {
        self.0.withheld.store(version.min(self.newest_supported()), Ordering::Relaxed);
    }

    /// The version at which this node holds the cluster, if it does.
    #[must_use]
    pub fn held_at(&self) -> Option<u16> {
        Some(self.required()).filter(|required| *required < self.0.withheld.load(Ordering::Relaxed))
    }

    /// Records the versions that the cluster requires and has reached now; older values are ignored.
    pub fn update_versions(&self, required: u16, reached: u16) {
        self.0.required.fetch_max(required, Ordering::Relaxed);
        self.0.reached.fetch_max(reached, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn features_come_with_their_version_and_never_go() {
        let version = ClusterVersion::new(NEWEST_VERSION, OLDEST_VERSION, OLDEST_VERSION);
        let seen = version.clone();
        assert!(!seen.has(Feature::LockGrants));
        version.update_versions(2, 1);
        assert!(!seen.has(Feature::LockGrants), "not everybody has noted it");
        version.update_versions(2, 2);
        version.update_versions(1, 1);
        assert!(seen.has(Feature::LockGrants));
        assert_eq!((seen.required(), seen.reached()), (2, 2));
    }
}
