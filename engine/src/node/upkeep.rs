//! What a node does again and again: ticks, placement, the address book.

use super::Inner;
use super::dispatch::LEADS;
use super::members::Roll;
use super::placement::{self, Situation, Step};
use super::records::{NodeRecord, Standing};
use super::start::tell;
use super::storage::Cluster;
use crate::error::Result;
use bytes::Bytes;
use futures::future::join_all;
use quorate_net::runtime::{Instant, Runtime};
use quorate_net::{Message, PeerId, Transport};
use quorate_storage::mutation::planted;
use quorate_storage::range::ReplicaChange;
use quorate_storage::store::{ChangeOutcome, Event, ReplicaView};
use quorate_storage::{FIRST_USER_RANGE, ORACLE_RANGE, RangeDescriptor, RangeId, Role, StoreHandle, codec};
use quorate_txn::router::{DirectoryReply, DirectoryRequest};
use quorate_txn::timing::RAFT_TICK;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// How often a node looks at its ranges: when nothing was to be done, and while something is.
const PLACEMENT: (Duration, Duration) = (Duration::from_millis(500), Duration::from_millis(100));
/// How long a node may take to say how many ranges it leads.
const ASKING: Duration = Duration::from_secs(1);
/// How often a node reads who the members are.
const ADDRESSES: Duration = Duration::from_secs(2);

/// A replica that has known no leader for so long may have been removed while its node was away.
const ORPHANED: Duration = Duration::from_secs(10);

/// Lets time pass for the store.
pub(super) async fn ticks(store: StoreHandle, runtime: Runtime) {
    loop {
        runtime.sleep(RAFT_TICK).await;
        tell(&store, Event::Tick);
    }
}

/// Reads the member nodes now and then, tells the transport where they are, and keeps it for the next start: then the
/// members must find each other before any of them can read.
pub(super) async fn address_book(node: Weak<Inner>, mut cluster: Cluster) {
    while let Some(inner) = node.upgrade() {
        if let Some(transport) = &inner.running.transport
            && let Err(error) = inner.look_up_members(transport.as_ref(), &mut cluster).await
        {
            tracing::debug!(%error, "the member nodes cannot be looked up now");
        }
        let runtime = inner.runtime.clone();
        drop(inner);
        runtime.sleep(ADDRESSES).await;
    }
}

/// Brings the ranges that this node leads to where they should be, and keeps the directory up to date.
pub(super) async fn placement(node: Weak<Inner>) {
    let (mut noted, mut orphans) = (BTreeMap::new(), BTreeMap::new());
    while let Some(inner) = node.upgrade() {
        inner.note_descriptors(&mut noted).await;
        inner.look_after_orphans(&mut orphans).await;
        let steps = inner.placement_steps().await;
        let pause = if steps.is_empty() { PLACEMENT.0 } else { PLACEMENT.1 };
        for step in steps {
            inner.carry_out(step).await;
        }
        let runtime = inner.runtime.clone();
        drop(inner);
        runtime.sleep(pause).await;
    }
}

/// How many user ranges this node leads.
pub(super) fn leads(store: &StoreHandle) -> u32 {
    let user = |view: &ReplicaView| view.descriptor.id >= FIRST_USER_RANGE && view.role == Role::Leader;
    u32::try_from(store.all_views().iter().filter(|view| user(view)).count()).unwrap_or(u32::MAX)
}

impl Inner {
    async fn look_up_members(&self, transport: &dyn Transport, cluster: &mut Cluster) -> Result<()> {
        let admitted = self.membership.admitted().await?;
        self.members.learn(admitted.iter().map(|(record, standing)| (record.id, *standing)).collect());
        let (nodes, removed): (Vec<_>, Vec<_>) =
            admitted.into_iter().partition(|(_, standing)| *standing != Standing::Removed);
        removed.iter().for_each(|(record, _)| transport.remove_peer(PeerId(record.id.0)));
        let nodes = nodes.into_iter().map(|(record, _)| record);
        let (own, others): (Vec<_>, Vec<_>) = nodes.partition(|record| record.id == self.id);
        let members = others.iter().map(|record| (record.id.0, record.socket_addresses())).collect();
        for record in &others {
            transport.set_peer(PeerId(record.id.0), record.socket_addresses());
        }
        if cluster.members != members {
            let changed = Cluster { members, ..cluster.clone() };
            self.running.place.lock().as_ref().map_or(Ok(()), |place| place.set_cluster(&changed))?;
            *cluster = changed;
        }
        let told =
            |own: &NodeRecord| own.node_addresses == self.advertised && own.sql_address == *self.sql_address.lock();
        if own.iter().all(told) { Ok(()) } else { self.announce().await }
    }

    /// Writes where this node is reached.
    pub(super) async fn announce(&self) -> Result<()> {
        let sql_address = self.sql_address.lock().clone();
        self.membership.announce(self.id, &self.advertised, sql_address).await
    }

    /// What is to be done now. Nodes that would be given a leader have been asked how many they lead.
    async fn placement_steps(&self) -> Vec<Step> {
        let Some(transport) = &self.running.transport else { return Vec::new() };
        let mut situation = self.situation();
        loop {
            let steps = placement::decide(&situation);
            let asked = |step: &&Step| matches!(step, Step::Transfer(_, to) if !situation.told.contains_key(to));
            let unasked = steps.iter().find(asked).filter(|_| !planted("leads-unasked"));
            let Some(Step::Transfer(_, to)) = unasked else { return steps };
            let question = Message { kind: LEADS, payload: Bytes::new() };
            let answer = transport.call(PeerId(to.0), question, ASKING).await;
            match answer.ok().and_then(|bytes| codec::decode::<u32>(&bytes).ok()) {
                Some(count) => drop(situation.told.insert(*to, count as usize)),
                None => drop(situation.live.remove(to)),
            }
        }
    }

    fn situation(&self) -> Situation {
        let mut usage = self.running.participants.usage();
        // The oracle has no participant.
        usage.insert(ORACLE_RANGE, (Duration::MAX, self.running.client.oracle().service().usage()));
        let ranges = self.running.store.all_views().into_iter().map(|view| {
            let leader = match view.role {
                Role::Leader => Some(self.id),
                Role::Candidate => None,
                Role::Follower(leader) => leader,
            };
            ((*view.descriptor).clone(), leader)
        });
        let live = self.live_nodes();
        let Roll { staying, lost, .. } = self.members.call(&live, self.runtime.now());
        Situation {
            node: self.id,
            live,
            members: staying,
            lost,
            ranges: ranges.collect(),
            usage,
            told: BTreeMap::new(),
        }
    }

    async fn carry_out(&self, step: Step) {
        match step {
            Step::Transfer(range, to) => {
                // A range that is busy is handed over another time.
                if self.running.participants.hand_over(range).await {
                    tracing::info!(%range, %to, "hands over the leadership");
                    tell(&self.running.store, Event::TransferLeader { range, to });
                }
            }
            Step::Change(range, change) => {
                let promotes = matches!(change.changes[..], [ReplicaChange::Promote(_), ..]);
                match self.running.store.change_replicas(range, change).await {
                    ChangeOutcome::Applied(descriptor) => {
                        tracing::info!(%range, conf_ver = descriptor.conf_ver, "changed the replicas");
                    }
                    // A learner that has not caught up is promoted later.
                    outcome if promotes => tracing::trace!(%range, ?outcome, "not promoted yet"),
                    outcome => tracing::debug!(%range, ?outcome, "the replicas were not changed"),
                }
            }
        }
    }

    /// Writes descriptors of led ranges that changed into the directory.
    async fn note_descriptors(&self, noted: &mut BTreeMap<RangeId, (u64, u64)>) {
        let led = self.running.store.all_views().into_iter().filter(|view| view.role == Role::Leader);
        let changed: Vec<RangeDescriptor> = led
            .map(|view| Arc::unwrap_or_clone(view.descriptor))
            .filter(|range| noted.get(&range.id) != Some(&(range.generation, range.conf_ver)))
            .collect();
        if changed.is_empty() {
            return;
        }
        let versions: Vec<_> = changed.iter().map(|range| (range.id, (range.generation, range.conf_ver))).collect();
        match self.router.ask_directory(&DirectoryRequest::Update(changed)).await {
            Ok(_) => noted.extend(versions),
            Err(error) => tracing::debug!(%error, "the directory cannot be written now"),
        }
    }

    /// Tells replicas that have long known no leader who the members of their ranges are by now: perhaps all whom they knew are
    /// gone.
    async fn look_after_orphans(&self, since: &mut BTreeMap<RangeId, Instant>) {
        let now = self.runtime.now();
        let views = self.running.store.all_views().into_iter();
        let leaderless = views.filter(|view| matches!(view.role, Role::Candidate | Role::Follower(None)));
        let leaderless: BTreeMap<RangeId, Arc<RangeDescriptor>> =
            leaderless.map(|view| (view.descriptor.id, view.descriptor)).collect();
        since.retain(|range, _| leaderless.contains_key(range));
        for (id, known) in leaderless {
            let began = since.entry(id).or_insert(now);
            if now.saturating_duration_since(*began) < ORPHANED {
                continue;
            }
            *began = now;
            // Splits leave the first key where it is.
            let question = DirectoryRequest::Holding(known.span.start.clone());
            let Ok(DirectoryReply::Found(found)) = self.router.ask_directory(&question).await else { return };
            for descriptor in found.into_iter().filter(|found| found.id == id) {
                tell(&self.running.store, Event::Removed { descriptor });
            }
        }
    }

    /// Gives every led range to another live voter, so that a planned stop costs no election timeout.
    pub(super) async fn hand_over(&self) {
        if self.running.transport.is_none() {
            return;
        }
        let live = self.live_nodes();
        for _ in 0..20 {
            let led: Vec<_> =
                self.running.store.all_views().into_iter().filter(|view| view.role == Role::Leader).collect();
            join_all(led.iter().map(|view| self.running.participants.hand_over(view.descriptor.id))).await;
            let mut asked = false;
            for view in led {
                let others = view.descriptor.replicas.iter().filter(|replica| replica.node != self.id);
                if let Some(to) = others.map(|replica| replica.node).find(|node| live.contains(node)) {
                    tell(&self.running.store, Event::TransferLeader { range: view.descriptor.id, to });
                    asked = true;
                }
            }
            if !asked {
                return;
            }
            self.runtime.sleep(RAFT_TICK).await;
        }
    }
}
