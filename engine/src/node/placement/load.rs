//! Splits a range that keeps its leader's node busy, so that a part of it can be led elsewhere.
//!
//! ```text
//!   window 1   the node is busy                                  transactions are sampled from now on
//!   window 2   still busy; a range has a quarter of its requests    the cut that divides the sample best
//!   window 3   the same cut divides the new sample, and another voter has room    split
//! ```
//! The planner then balances the leaders by their requests. No cut is made through transactions, since they would commit in two
//! ranges: a table whose indexes are written stays whole. A range that is used mostly by the node's own sessions stays whole too,
//! because sending their requests away costs more than answering them.

use super::leaders::KEEPS;
use crate::node::Inner;
use crate::node::dispatch::LOAD;
use crate::node::start::machine;
use crate::node::upkeep::rest;
use futures::future::join_all;
use quorate_net::runtime::Instant;
use quorate_storage::{FIRST_USER_RANGE, Feature, RangeId, ReplicaRole, codec};
use quorate_txn::footprint::Sample;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::time::Duration;

const WINDOW: Duration = Duration::from_secs(5);
/// The percentage of its processors above which a node is busy, and that below which it has room.
const BUSY: u8 = 70;
const ROOMY: u8 = 55;
/// How long a node may take to say how busy it is.
const ASKING: Duration = Duration::from_secs(1);
/// The least time between two reports of ranges that cannot be cut.
const REPORTS: Duration = Duration::from_mins(10);

/// The findings of the last window.
#[derive(Default)]
struct Watch {
    /// The best cut of each hot range, if it has one.
    cuts: BTreeMap<RangeId, Option<Vec<u8>>>,
    reported: Option<Instant>,
}

/// Watches the node's load until it ends. Does nothing where the system does not tell it.
pub(crate) async fn run(node: Weak<Inner>) {
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get) as f64;
    watch(node, move || Some(machine::Process::current()?.cpu_seconds / processors)).await;
}

/// Watches the load for as long as `busy_seconds` tells it: the CPU time so far, for each processor.
async fn watch(node: Weak<Inner>, busy_seconds: impl Fn() -> Option<f64>) {
    let (mut watch, mut before) = (Watch::default(), None);
    while let Some(inner) = node.upgrade() {
        let Some(now) = busy_seconds().map(|seconds| (seconds, inner.runtime.now())) else {
            return;
        };
        if let Some((used, at)) = before.replace(now) {
            let busy = 100.0 * (now.0 - used) / (now.1 - at).as_secs_f64();
            inner.sizes.busy.store(busy as u8, Relaxed);
            inner.split_hot(&mut watch).await;
        }
        rest(inner, WINDOW).await;
    }
}

impl Inner {
    /// Takes the load from `busy_time` instead of the process's CPU time, as a simulated node must.
    pub(in crate::node) fn watch_load(self: &Arc<Self>, busy_time: impl Fn() -> Option<Duration> + Send + 'static) {
        self.running.tasks.spawn(watch(Arc::downgrade(self), move || Some(busy_time()?.as_secs_f64())));
    }

    /// The percentage of its processors that this node's process has used in the last window.
    pub(in crate::node) fn busy(&self) -> u8 {
        self.sizes.busy.load(Relaxed)
    }

    async fn split_hot(&self, watch: &mut Watch) {
        let has_peers = self.connected_nodes().len() > 1 && self.running.store.version().has(Feature::Demand);
        let (is_busy, before) = (self.busy() > BUSY && has_peers, std::mem::take(&mut watch.cuts));
        let samples = self.running.participants.footprints().take(is_busy);
        for (range, sample) in self.hot(samples).into_iter().filter(|_| is_busy) {
            match (before.get(&range), sample.cut()) {
                (Some(Some(key)), _) if sample.is_divided_by(key) => self.split_for_load(range, key.clone()).await,
                (Some(_), cut) => {
                    watch.cuts.insert(range, cut);
                    self.report_hot(range, watch);
                }
                (None, cut) => drop(watch.cuts.insert(range, cut)),
            }
        }
    }

    /// The samples of the ranges that have a quarter of this node's requests, from sessions on other nodes.
    fn hot(&self, mut samples: BTreeMap<RangeId, Sample>) -> BTreeMap<RangeId, Sample> {
        if samples.is_empty() {
            return samples;
        }
        let (usage, rate) = (self.running.participants.usage(), |range| self.sizes.bytes_and_rate(range).1);
        let all: u64 = usage.keys().copied().map(rate).sum();
        samples.retain(|range, sample| {
            let is_for_others = usage.get(range).is_some_and(|(_, used)| used.node != self.id || used.votes < KEEPS);
            *range >= FIRST_USER_RANGE && sample.is_telling() && is_for_others && 4 * rate(*range) >= all
        });
        samples
    }

    fn report_hot(&self, range: RangeId, watch: &mut Watch) {
        let now = self.runtime.now();
        if watch.reported.is_none_or(|reported| now >= reported + REPORTS) {
            watch.reported = Some(now);
            let why = "its transactions meet in a few rows, in an index or at its end; see quorate.heat";
            self.monitor.history.event("load", format!("{range} keeps this node busy and cannot be split: {why}"));
        }
    }

    async fn split_for_load(&self, range: RangeId, key: Vec<u8>) {
        let Some(view) = self.running.store.view(range).filter(|view| view.descriptor.span.contains(&key)) else {
            return;
        };
        let others = view.descriptor.replicas.iter().filter(|it| it.role == ReplicaRole::Voter && it.node != self.id);
        // A part that went far from the clients would cost them more than the busy node does.
        let near = others.filter(|it| self.router.distance(it.node).is_some_and(|distance| distance.is_zero()));
        let answers = join_all(near.map(|voter| self.call(voter.node, LOAD, Vec::new(), ASKING))).await;
        let has_room =
            answers.iter().flatten().any(|answer| codec::decode::<u8>(answer).is_ok_and(|busy| busy < ROOMY));
        if has_room && self.running.participants.get(range).is_some_and(|leader| !leader.has_large_transaction()) {
            match self.split(key, false).await {
                Ok(()) => tracing::info!(%range, "split a busy range"),
                Err(error) => tracing::debug!(%range, %error, "a busy range will be split later"),
            }
        }
    }
}
