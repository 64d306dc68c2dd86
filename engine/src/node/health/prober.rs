//! Probes the peers, exchanges [`HealthReport`] with them, and keeps the routes and the [`Diagnosis`] up to date.
//!
//! ```text
//!   probe over the direct link ──answer──► its lateness is a sample
//!        └─ none in time ──► probe through a third node ──answer, and still none directly──► route through that node
//! ```
//! A round probes a few peers in turn, and all of them while some node has symptoms. The pause between two rounds is random, since a
//! fixed one could fall into step with the pauses of a process. How late it ends is this node's own sample.
//!
//! Since `Feature::Outages` a probe and its answer also carry a [`MachineReport`]. A node whose level of free space
//! changes probes all peers at once, since writes can fill the rest of a disk within one round.
//!
//! A node whose disk hangs still answers probes, but all other routes to and from it are closed. It would otherwise accept requests
//! for the ranges that it believes it leads, and keep the locks of sessions that cannot end.

use super::diagnosis::{Diagnosis, DiagnosisHistory, HealthReports};
use super::machines::{MachineReport, MachineStates};
use super::vitals::{HealthReport, LONG_PAUSE_THRESHOLD, ProcessPauses, SampleWindow};
use bytes::Bytes;
use futures::future::{Either, join, join_all, pending, select};
use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;
use quorate_net::runtime::{Instant, Runtime};
use quorate_net::{Message, PeerId, PeerRoute, RelayTransport, Transport};
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, Histogram, NodeId, StoreHandle, codec};
use rand::RngExt;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// Kind of a call with the caller's [`HealthReport`]; answered by those of the receiver. Known since `Feature::Health`.
pub(in crate::node) const MSG_HEALTH_PROBE: u16 = 0x010e;
/// Kind of a probe in which a [`MachineReport`] follows the [`HealthReport`]. Known since `Feature::Outages`.
pub(in crate::node) const MSG_MACHINE_PROBE: u16 = 0x010f;

/// The pause between two rounds, in milliseconds.
const PROBE_ROUND_PAUSE_MS: std::ops::Range<u64> = 250..750;
/// The stream of random numbers that the pauses come from.
const PAUSE_RANDOM_STREAM: u64 = 0x0070_726f_6265;
/// A round probes at least the first number of peers, and each peer has its turn within the second number of rounds.
const MIN_PEERS_AND_CYCLE_ROUNDS: (usize, usize) = (2, 8);
/// How long the direct link may take, beyond two round trips, before a detour is tried, and again before it is taken.
const DIRECT_PROBE_TIMEOUT: Duration = Duration::from_millis(400);
/// A probe without an answer after this time has failed.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the report of a peer counts once it has stopped answering: a sick one may answer rarely.
const REPORT_TTL: Duration = Duration::from_secs(5);
/// The direct probes that must succeed for each failed one before a detour ends, and their greatest number.
const SUCCESSES_TO_END_DETOUR: (u32, u32) = (2, 10);

/// A node's watch over itself and its peers.
pub(in crate::node) struct HealthProber {
    node: NodeId,
    runtime: Runtime,
    relay: Arc<RelayTransport>,
    store: StoreHandle,
    machines: Arc<MachineStates>,
    /// Held for one round or one answer; only the locks of the relay, the store and `machines` are taken inside.
    state: Mutex<ProberState>,
}

#[derive(Default)]
struct ProberState {
    own: HealthReport,
    /// Whether a peer has probed this node. One that joins may need a detour to learn the cluster's version.
    was_probed: bool,
    pauses: ProcessPauses,
    fsyncs: SampleWindow,
    /// The store's fsyncs as of the last round.
    synced: Histogram,
    links: BTreeMap<NodeId, PeerLinkHealth>,
    /// The place among the links at which the next round's turns begin.
    turn: usize,
    history: DiagnosisHistory,
    diagnosis: Arc<Diagnosis>,
}

/// This node's knowledge of one peer.
#[derive(Default)]
struct PeerLinkHealth {
    /// The peer's newest report, and when it came.
    report: Option<(HealthReport, Instant)>,
    lateness: SampleWindow,
    is_probing: bool,
    /// The last probe got no answer over the direct link.
    is_silent: bool,
    detour: Option<NodeId>,
    /// The direct probes that must still succeed before the detour ends.
    debt: u32,
    /// The failed probes, which decide the third node to try next.
    failures: usize,
}

/// How a probe was answered.
enum ProbeOutcome {
    /// Over the direct link, after this time.
    Direct(HealthReport, Duration),
    /// Only through this third node.
    Relayed(HealthReport, NodeId),
    None,
}

impl PeerLinkHealth {
    fn report(&self, now: Instant) -> Option<&HealthReport> {
        let (vitals, heard) = self.report.as_ref()?;
        (!self.is_silent || now < *heard + REPORT_TTL).then_some(vitals)
    }

    /// Notes the end of a probe. `distance` is the shortest round trip to the peer.
    fn record_probe(&mut self, answer: ProbeOutcome, distance: Duration, now: Instant) {
        self.is_probing = false;
        self.is_silent = !matches!(answer, ProbeOutcome::Direct(..));
        match answer {
            ProbeOutcome::Direct(vitals, took) => {
                self.report = Some((vitals, now));
                self.lateness.add(now, took.saturating_sub(distance));
                self.debt = self.debt.saturating_sub(1);
                self.detour.take_if(|_| self.debt == 0);
            }
            ProbeOutcome::Relayed(vitals, third) => {
                self.report = Some((vitals, now));
                self.debt = (self.debt + SUCCESSES_TO_END_DETOUR.0).min(SUCCESSES_TO_END_DETOUR.1);
                self.detour = Some(third);
            }
            ProbeOutcome::None => {
                self.failures += 1;
                self.detour = None;
            }
        }
    }
}

impl ProberState {
    fn reports(&self, own: NodeId, now: Instant) -> HealthReports<'_> {
        reports(&self.links, (own, &self.own), now)
    }

    /// Whether `third` and `peer` seem to have a working link, as do this node and `third`.
    fn can_relay(&self, third: NodeId, peer: NodeId, now: Instant) -> bool {
        let report = self.links.get(&third).filter(|link| !link.is_silent).and_then(|link| link.report(now));
        third != peer && report.is_some_and(|vitals| !vitals.silent.contains(&peer))
    }

    /// The peers to probe in this round. A peer that `is_awaited` does not wait for its turn.
    fn peers_due_for_probe(&mut self, own: NodeId, is_awaited: impl Fn(NodeId) -> bool, now: Instant) -> Vec<NodeId> {
        let reports = self.reports(own, now);
        let has_symptoms = reports.values().any(|vitals| vitals.has_symptoms());
        let named = reports.values().flat_map(|vitals| vitals.silent.iter().chain(vitals.late.keys()));
        let named: BTreeSet<NodeId> = named.copied().collect();
        let count = self.links.len();
        let (first, turns) =
            (self.turn, count.div_ceil(MIN_PEERS_AND_CYCLE_ROUNDS.1).max(MIN_PEERS_AND_CYCLE_ROUNDS.0));
        self.turn = (first + turns).checked_rem(count).unwrap_or(0);
        let mut due = Vec::new();
        for (place, (peer, link)) in self.links.iter_mut().enumerate().filter(|(_, (_, link))| !link.is_probing) {
            let has_turn = (place + count - first % count) % count < turns;
            let is_suspect = has_symptoms || named.contains(peer) || link.detour.is_some();
            link.is_probing = has_turn || is_suspect || is_awaited(*peer);
            due.extend(link.is_probing.then_some(*peer));
        }
        due
    }
}

fn reports<'a>(
    links: &'a BTreeMap<NodeId, PeerLinkHealth>,
    own: (NodeId, &'a HealthReport),
    now: Instant,
) -> HealthReports<'a> {
    links.iter().filter_map(|(peer, link)| Some((*peer, link.report(now)?))).chain([own]).collect()
}

/// Reads a probe or its answer.
fn decode_reports(kind: u16, payload: &[u8]) -> Option<(HealthReport, Option<MachineReport>)> {
    match kind {
        MSG_MACHINE_PROBE => codec::decode(payload).ok().map(|(vitals, machine)| (vitals, Some(machine))),
        _ => codec::decode(payload).ok().map(|vitals| (vitals, None)),
    }
}

impl HealthProber {
    pub(in crate::node) fn new(
        node: NodeId,
        runtime: Runtime,
        relay: Arc<RelayTransport>,
        store: StoreHandle,
        machines: Arc<MachineStates>,
    ) -> Arc<HealthProber> {
        Arc::new(HealthProber { node, runtime, relay, store, machines, state: Mutex::default() })
    }

    pub(in crate::node) fn diagnosis(&self) -> Arc<Diagnosis> {
        self.state.lock().diagnosis.clone()
    }

    /// The nodes that have found `node` sick, this one included.
    pub(in crate::node) fn nodes_reporting_sick(&self, node: NodeId) -> BTreeSet<NodeId> {
        let state = self.state.lock();
        let reports = state.reports(self.node, self.runtime.now());
        reports.into_iter().filter(|(_, vitals)| vitals.accused.contains(&node)).map(|(accuser, _)| accuser).collect()
    }

    /// Answers a probe of either kind.
    pub(in crate::node) fn answer_probe(&self, from: NodeId, probe: &Message) -> Bytes {
        let mut state = self.state.lock();
        state.was_probed = true;
        if let Some((vitals, machine)) = decode_reports(probe.kind, &probe.payload) {
            if let Some(link) = state.links.get_mut(&from) {
                link.report = Some((vitals, self.runtime.now()));
            }
            if let Some(machine) = machine {
                self.machines.record_probe(from, machine);
            }
        }
        self.encode_reports(probe.kind, &state.own)
    }

    fn encode_reports(&self, kind: u16, vitals: &HealthReport) -> Bytes {
        match kind {
            MSG_MACHINE_PROBE => codec::encode(&(vitals, self.machines.own_report())).into(),
            _ => codec::encode(vitals).into(),
        }
    }

    fn exchanges_machines(&self) -> bool {
        self.store.version().has(Feature::Outages)
    }

    fn make_probe(&self) -> Message {
        let kind = if self.exchanges_machines() { MSG_MACHINE_PROBE } else { MSG_HEALTH_PROBE };
        Message { kind, payload: self.encode_reports(kind, &self.state.lock().own) }
    }

    /// Probes until the node ends. In a real node it has a thread of its own, so that it does not take load for sickness.
    pub(in crate::node) async fn run(self: Arc<HealthProber>) {
        join(self.run_probe_rounds(), self.announce_free_space()).await;
    }

    /// Tells all peers of each new level of free space. The rounds make up for a message that is lost.
    async fn announce_free_space(&self) {
        let mut levels = self.machines.subscribe_to_own_level();
        let mut changed = levels.changed().await;
        while changed.is_ok() {
            let peers = if self.exchanges_machines() { self.relay.direct().reachable() } else { Vec::new() };
            let calls = peers.into_iter().map(|(peer, _)| self.relay.call(peer, self.make_probe(), PROBE_TIMEOUT));
            // A silent peer must not delay the next level.
            changed = match select(pin!(levels.changed()), join_all(calls)).await {
                Either::Left((changed, _)) => changed,
                Either::Right((_, next)) => next.await,
            };
        }
    }

    async fn run_probe_rounds(&self) {
        let (mut rng, mut probes) = (self.runtime.rng(PAUSE_RANDOM_STREAM), FuturesUnordered::new());
        loop {
            let pause = Duration::from_millis(rng.random_range(PROBE_ROUND_PAUSE_MS));
            let due = self.runtime.now() + pause;
            let probing = async {
                while probes.next().await.is_some() {}
                pending::<()>().await;
            };
            self.runtime.timeout(pause, probing).await;
            if self.store.version().has(Feature::Health) || self.state.lock().was_probed {
                probes.extend(self.begin_probe_round(due).into_iter().map(|peer| self.probe(peer)));
            }
        }
    }

    /// Takes this node's samples, renews the diagnosis, and returns the peers to probe.
    fn begin_probe_round(&self, due: Instant) -> Vec<NodeId> {
        let (now, known) = (self.runtime.now(), self.relay.direct().reachable());
        let state = &mut *self.state.lock();
        let mut former = std::mem::take(&mut state.links);
        let link = |(PeerId(id), _)| (NodeId(id), former.remove(&NodeId(id)).unwrap_or_default());
        state.links = known.into_iter().map(link).collect();
        self.refresh_own_report(state, now.saturating_duration_since(due), now);
        state.diagnosis = Arc::new(state.history.diagnose(&reports(&state.links, (self.node, &state.own), now), now));
        state.own.accused = state.diagnosis.sick_nodes();
        self.set_routes(state, now);
        self.machines.retain_peers(|peer| state.links.contains_key(&peer));
        state.peers_due_for_probe(self.node, |peer| self.exchanges_machines() && !self.machines.is_live(peer), now)
    }

    /// Renews this node's own report in a round that has begun late by `pause`.
    fn refresh_own_report(&self, state: &mut ProberState, pause: Duration, now: Instant) {
        state.pauses.add(now, pause);
        // The store has stood still with the whole process, which is not the fault of its disk.
        let (synced, hang) = (self.store.sync_latencies(), self.store.check_hang(now.into_std()).saturating_sub(pause));
        let lately = synced.since(&std::mem::replace(&mut state.synced, synced.clone()));
        let mean = u32::try_from(lately.count()).ok().and_then(|count| lately.sum().checked_div(count));
        if let Some(mean) = mean {
            state.fsyncs.add(now, mean);
        }
        let late = state.links.iter().filter_map(|(peer, link)| Some((*peer, link.lateness.value(now)?)));
        state.own = HealthReport {
            pause: state.pauses.value(now),
            fsync: state.fsyncs.value(now),
            hang,
            silent: state.links.iter().filter(|(_, link)| link.is_silent).map(|(peer, _)| *peer).collect(),
            late: late.filter(|(_, lateness)| *lateness >= LONG_PAUSE_THRESHOLD).collect(),
            accused: BTreeSet::new(),
        };
    }

    fn set_routes(&self, state: &ProberState, now: Instant) {
        let route = |(peer, link): (&NodeId, &PeerLinkHealth)| {
            let is_closed = state.diagnosis.is_hung(*peer) || state.diagnosis.is_hung(self.node);
            let route = match link.detour.filter(|third| state.can_relay(*third, *peer, now)) {
                _ if is_closed && !planted("hung-node-reached") => PeerRoute::Closed,
                Some(third) if !planted("cut-link-kept") => PeerRoute::Via(PeerId(third.0)),
                _ => PeerRoute::Direct,
            };
            (PeerId(peer.0), route)
        };
        self.relay.set_routes(state.links.iter().map(route).collect());
    }

    async fn probe(&self, peer: NodeId) {
        let answer = self.send_probe(peer).await;
        if matches!(answer, ProbeOutcome::None) {
            self.machines.retain_peers(|other| other != peer);
        }
        let distance = self.relay.direct().shortest_round_trip(PeerId(peer.0));
        let (now, state) = (self.runtime.now(), &mut *self.state.lock());
        let Some(link) = state.links.get_mut(&peer) else { return };
        let before = (link.detour, link.is_silent);
        link.record_probe(answer, distance.unwrap_or(Duration::MAX), now);
        if before != (link.detour, link.is_silent) {
            self.set_routes(state, now);
        }
    }

    async fn send_probe(&self, peer: NodeId) -> ProbeOutcome {
        let (to, began, transport) = (PeerId(peer.0), self.runtime.now(), self.relay.direct());
        let message = self.make_probe();
        let read_answer = |answer: Bytes| {
            let (vitals, machine) = decode_reports(message.kind, &answer)?;
            if let Some(machine) = machine {
                self.machines.record_answer(peer, machine, began);
            }
            Some(vitals)
        };
        let timeout = DIRECT_PROBE_TIMEOUT + 2 * transport.round_trip(to).unwrap_or_default();
        let mut direct = pin!(async {
            let vitals = read_answer(transport.call(to, message.clone(), PROBE_TIMEOUT).await.ok()?)?;
            Some(ProbeOutcome::Direct(vitals, self.runtime.now() - began))
        });
        let relayed = async {
            let third = self.choose_relay_node(peer)?;
            let answer = self.relay.call_via(PeerId(third.0), to, message.clone(), PROBE_TIMEOUT).await.ok()?;
            Some(ProbeOutcome::Relayed(read_answer(answer)?, third))
        };
        let answer = match self.runtime.timeout(timeout, &mut direct).await {
            Some(Some(answer)) => Some(answer),
            Some(None) => relayed.await,
            None => match select(direct, pin!(relayed)).await {
                Either::Left((Some(answer), _)) => Some(answer),
                Either::Left((None, relayed)) => relayed.await,
                Either::Right((None, direct)) => direct.await,
                Either::Right((relayed, direct)) => self.runtime.timeout(timeout, direct).await.flatten().or(relayed),
            },
        };
        answer.unwrap_or(ProbeOutcome::None)
    }

    /// The node through which to try a peer: the present one, or else the best. After a failure, others get their turn.
    fn choose_relay_node(&self, peer: NodeId) -> Option<NodeId> {
        let (state, now) = (self.state.lock(), self.runtime.now());
        let (link, sick) = (state.links.get(&peer)?, &state.own.accused);
        let mut thirds = Vec::from_iter(state.links.keys().copied().filter(|it| state.can_relay(*it, peer, now)));
        if thirds.iter().any(|third| !sick.contains(third)) {
            thirds.retain(|third| !sick.contains(third));
        }
        if let Some(present) = link.detour.filter(|third| thirds.contains(third)) {
            return Some(present);
        }
        let distance = |third: &NodeId| self.relay.direct().shortest_round_trip(PeerId(third.0));
        quorate_sort::IndirectSort::indirect_sort_by_key(thirds.as_mut_slice(), distance);
        thirds.get(link.failures.checked_rem(thirds.len())?).copied()
    }
}
