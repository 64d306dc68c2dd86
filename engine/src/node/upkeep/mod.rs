//! A node's periodic work. This file ticks the store, reads the members and settings, and keeps the range directory up
//! to date.
//!
//! | file | job |
//! |---|---|
//! | `aging.rs` | collects versions beyond the retention, and renews certificates |
//! | `full_disk.rs` | measures the disk, keeps the ballast, and tells the gateway which disks are full |
//! | `names.rs` | looks up the names of members that cannot be reached |
//! | `scrape_credentials.rs` | saves the certificate and the verifiers that `/metrics` needs without a majority |
//! | `old_transactions.rs` | warns of transactions that keep history, and takes it from them before a disk is full |
//! | `space.rs` | frees the space of dropped tables and indexes, and of held history |
//! | `statistics.rs` | keeps the statistics of tables fresh |
//! | `temporary.rs` | drops temporary schemas that have lost their session |

pub(super) mod aging;
pub(super) mod full_disk;
pub(super) mod names;
pub(super) mod old_transactions;
#[cfg(feature = "http")]
pub(super) mod scrape_credentials;
pub(super) mod space;
pub(super) mod statistics;
pub(super) mod temporary;

use super::NodeInner;
use super::membership::MembershipSnapshot;
use super::membership::records::{MemberLifecycle, NodeRecord};
use super::placement::NodeState;
use super::start::notify_store;
use super::start::storage::{CachedClusterInfo, MemberAddresses};
use crate::error::Result;
use quorate_net::runtime::Runtime;
use quorate_net::{PeerId, Transport};
use quorate_storage::store::{ReplicaView, StoreEvent};
use quorate_storage::{NodeId, RangeId, ReplicaRole, Role, StoreHandle};
use quorate_txn::router::DirectoryRequest;
use quorate_txn::timing::RAFT_TICK;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// How often a node reads the members and the settings.
const MEMBERSHIP_REFRESH_INTERVAL: Duration = Duration::from_secs(2);
/// How often a node looks for changed descriptors.
const DESCRIPTOR_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Descriptors in one entry of the directory: they fit even with the longest keys.
const DESCRIPTORS_PER_ENTRY: usize = 32;
/// How often a node looks for replicas that were removed without learning of it.
const ORPHAN_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Sends the store its ticks.
pub(super) async fn run_store_ticker(store: StoreHandle, runtime: Runtime) {
    loop {
        runtime.sleep(RAFT_TICK).await;
        // A store that hangs must not block the thread that runs this.
        store.try_send(StoreEvent::Tick);
    }
}

/// Sleeps without keeping the node alive.
pub(super) async fn release_node_and_sleep(inner: Arc<NodeInner>, pause: Duration) {
    let runtime = inner.runtime.clone();
    drop(inner);
    runtime.sleep(pause).await;
}

/// Periodically reads the members' addresses, gives them to the transport, and stores them for the next start, when the
/// members must find each other before any of them can read.
pub(super) async fn run_address_book_refresh(
    node: Weak<NodeInner>,
    transport: Arc<dyn Transport>,
    mut cluster: CachedClusterInfo,
) {
    let mut has_offered = false;
    while let Some(inner) = node.upgrade() {
        has_offered = has_offered || inner.propose_settings().await.is_ok();
        if let Err(error) = inner.propose_default_isolation().await {
            tracing::debug!(%error, "the default isolation level cannot be offered now");
        }
        if let Err(error) = inner.look_up_members(transport.as_ref(), &mut cluster).await {
            tracing::debug!(%error, "the member nodes cannot be looked up now");
        }
        if let Err(error) = inner.log_password_warning_change().await {
            tracing::debug!(%error, "the listeners of the nodes cannot be compared now");
        }
        release_node_and_sleep(inner, MEMBERSHIP_REFRESH_INTERVAL).await;
    }
}

/// Writes the descriptors of led ranges into the directory when they change.
pub(super) async fn run_directory_updates(node: Weak<NodeInner>) {
    let (mut noted, mut seen) = (BTreeMap::new(), None);
    while let Some(inner) = node.upgrade() {
        let revision = Some(inner.running.store.revision());
        if seen != revision {
            match inner.publish_changed_descriptors(&mut noted).await {
                Ok(()) => seen = revision,
                Err(error) => tracing::debug!(%error, "the directory cannot be written now"),
            }
        }
        release_node_and_sleep(inner, DESCRIPTOR_CHECK_INTERVAL).await;
    }
}

/// Sends the current membership to replicas that stay without a leader or a vote, since all members that they knew may
/// be gone. Replicas of absorbed ranges are destroyed. A range that lost its leader before the directory heard of it is
/// recorded there; otherwise nodes without a replica would not know that it exists and has stopped.
pub(super) async fn run_orphan_replica_checks(node: Weak<NodeInner>) {
    let mut before = BTreeSet::new();
    while let Some(inner) = node.upgrade() {
        let views = inner.running.store.all_views().into_iter();
        // A damaged replica may not apply its removal, nor campaign.
        let damaged: BTreeMap<_, _> = inner.running.store.damaged_replicas().into_iter().collect();
        let is_suspect = |view: &ReplicaView| inner.may_be_orphan(view) || damaged.contains_key(&view.descriptor.id);
        let suspects: Vec<ReplicaView> = views.filter(is_suspect).collect();
        let now: BTreeSet<RangeId> = suspects.iter().map(|view| view.descriptor.id).collect();
        if !now.is_disjoint(&before)
            && let Ok(listed) = inner.directory_ranges().await
        {
            let mut unlisted = Vec::new();
            for held in suspects.iter().map(|view| &view.descriptor) {
                let holder = listed.get(listed.partition_point(|range| range.span.end <= held.span.start));
                if holder.is_some_and(|holder| holder.supersedes(held)) {
                    notify_store(&inner.running.store, StoreEvent::Absorbed { range: held.id });
                } else if holder.is_none_or(|it| !it.span.contains(&held.span.start) || held.is_newer_than(it)) {
                    unlisted.push(held.as_ref().clone());
                }
            }
            for descriptor in listed.into_iter().filter(|range| now.contains(&range.id)) {
                notify_store(&inner.running.store, StoreEvent::Removed { descriptor });
            }
            for ranges in unlisted.chunks(DESCRIPTORS_PER_ENTRY) {
                // A failed update is retried in the next round.
                drop(inner.router.query_directory(&DirectoryRequest::Update(ranges.to_vec())).await);
            }
        }
        before = now;
        release_node_and_sleep(inner, ORPHAN_CHECK_INTERVAL).await;
    }
}

impl NodeInner {
    /// The nodes with a connection to this one, and this one. A killed node is among them for some seconds.
    pub(super) fn connected_nodes(&self) -> BTreeSet<NodeId> {
        let peers = self.running.transport.iter().flat_map(|transport| transport.reachable());
        peers.filter(|(_, connected)| *connected).map(|(PeerId(id), _)| NodeId(id)).chain([self.id]).collect()
    }

    /// The connected nodes without the peers that have forgotten: their replicas are as good as down.
    pub(super) fn connected_intact_nodes(&self) -> BTreeSet<NodeId> {
        self.connected_nodes().into_iter().filter(|node| !self.gate.has_reported_data_loss(*node)).collect()
    }

    pub(super) fn member_states(&self) -> BTreeMap<NodeId, NodeState> {
        self.members.observe_connections(&self.connected_intact_nodes(), self.runtime.now())
    }

    /// Reads members and settings, and puts them into effect.
    pub(super) async fn refresh_membership(&self) -> Result<MembershipSnapshot> {
        let roster = self.membership.read_membership().await?;
        self.adopt_settings(&roster.settings);
        self.adopt_session_defaults(&roster.settings);
        let standings = roster.admitted.iter().map(|(record, standing)| (record.id, *standing));
        self.members.update_members(standings.collect(), roster.localities.clone());
        self.members.set_preferred_locality(roster.preferred.clone());
        let regions = roster.localities.iter().filter_map(|(node, it)| Some((*node, it.region()?.to_owned())));
        self.router.set_regions(regions.collect());
        Ok(roster)
    }

    /// Tells the transport where the members are. Addresses that the node was started with are tried first.
    pub(super) fn dial_members(&self, cluster: &CachedClusterInfo) {
        let addresses = |(node, noted): &(u64, Vec<SocketAddr>)| {
            let given = self.peers.get(node);
            (
                NodeId(*node),
                given.into_iter().chain(noted.iter().filter(|noted| Some(*noted) != given)).copied().collect(),
            )
        };
        self.members.set_addresses(cluster.members.iter().map(addresses).collect());
        cluster.members.iter().for_each(|(node, _)| self.dial(NodeId(*node)));
    }

    fn dial(&self, node: NodeId) {
        let (Some(transport), Some(mut addresses)) = (&self.running.transport, self.members.dial_addresses(node))
        else {
            return;
        };
        // A node that rejoins shares its address with its other id for a moment. A member with another name is dialled
        // anyway: this node's own name may have led to its former address, which that member has now.
        if self.members.name(node).is_none_or(|name| Some(name) == *self.own_name.lock()) {
            addresses.retain(|address| !self.advertised.contains(&address.to_string()));
        }
        transport.set_peer(PeerId(node.0), addresses);
    }

    /// This node's addresses, and then its name.
    pub(super) fn announced_addresses(&self) -> Vec<String> {
        self.advertised.iter().cloned().chain(self.own_name.lock().clone()).collect()
    }

    async fn look_up_members(&self, transport: &dyn Transport, cluster: &mut CachedClusterInfo) -> Result<()> {
        let MembershipSnapshot { admitted, settings, .. } = self.refresh_membership().await?;
        let (nodes, removed): (Vec<_>, Vec<_>) =
            admitted.into_iter().partition(|(_, standing)| *standing != MemberLifecycle::Removed);
        for (record, _) in removed {
            transport.remove_peer(PeerId(record.id.0));
            self.running.store.positions().remove(record.id);
        }
        let nodes = nodes.into_iter().map(|(record, _)| record);
        let (own, others): (Vec<_>, Vec<_>) = nodes.partition(|record| record.id == self.id);
        let members = others.iter().map(|record| (record.id.0, record.socket_addresses())).collect();
        let current = CachedClusterInfo { members, ..cluster.clone() };
        self.dial_members(&current);
        let mut names = MemberAddresses::from_iter(
            others.iter().filter_map(|record| Some((record.id.0, record.name()?.to_owned()))),
        );
        self.members.set_names(names.clone());
        names.extend(self.own_name.lock().clone().map(|name| (self.id.0, name)));
        if let Some(place) = self.running.place.lock().as_ref() {
            place.set_settings(&settings)?;
            place.set_member_names(&names)?;
            if *cluster != current {
                place.set_cluster_info(&current)?;
                *cluster = current;
            }
        }
        let told = |own: &NodeRecord| {
            own.node_addresses == self.announced_addresses() && own.sql_address == *self.sql_address.lock()
        };
        if own.iter().all(told) && self.members.locality(self.id) == self.locality {
            Ok(())
        } else {
            self.publish_own_addresses().await
        }
    }

    /// Writes this node's addresses and locality.
    pub(super) async fn publish_own_addresses(&self) -> Result<()> {
        let sql_address = self.sql_address.lock().clone();
        self.membership.publish_node_addresses(self.id, &self.announced_addresses(), sql_address, &self.locality).await
    }

    async fn publish_changed_descriptors(&self, noted: &mut BTreeMap<RangeId, (u64, u64)>) -> Result<()> {
        noted.retain(|range, _| self.running.store.view(*range).is_some());
        let led = self.led_replica_views().into_iter().map(|view| view.descriptor);
        let changed = led.filter(|range| noted.get(&range.id) != Some(&(range.generation, range.conf_ver)));
        let changed: Vec<_> = changed.map(Arc::unwrap_or_clone).collect();
        for ranges in changed.chunks(DESCRIPTORS_PER_ENTRY) {
            self.router.query_directory(&DirectoryRequest::Update(ranges.to_vec())).await?;
            noted.extend(ranges.iter().map(|range| (range.id, (range.generation, range.conf_ver))));
        }
        Ok(())
    }

    /// A replica without a vote never campaigns, so it keeps naming a leader that may be long gone.
    fn may_be_orphan(&self, view: &ReplicaView) -> bool {
        let votes = view.descriptor.replica_on(self.id).is_some_and(|own| own.role != ReplicaRole::Learner);
        !votes || matches!(view.role, Role::Candidate | Role::Follower(None))
    }
}
