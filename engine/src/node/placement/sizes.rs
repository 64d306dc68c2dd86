//! Measures the size of the ranges that this node leads, and splits those that are too large.
//!
//! Sizes and split keys come from the engine's samples, off the Raft and apply threads. A range above the limit is cut into
//! pieces of about half the limit. It is left alone while a large transaction has rows in it, and where no key divides it,
//! as with one row that has a long history. A group is one key for this, until it exceeds the greatest automatic limit or a set one.

use super::split_points::splits_span;
use crate::node::NodeInner;
use parking_lot::Mutex;
use quorate_storage::keys::unescape_terminated;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Engine, Error, FIRST_USER_RANGE, Keyspace, RangeId, Span};
use quorate_txn::mvcc::piece;
use quorate_types::row::group_span;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The shortest pause between two rounds.
const MIN_ROUND_PAUSE: Duration = Duration::from_secs(2);
/// The pause is at least this many times as long as measuring took, within [`MAX_PAUSE`].
const PAUSE_TO_WORK_RATIO: u32 = 200;
const MAX_PAUSE: Duration = Duration::from_secs(30);
/// The bounds of the automatic limit.
const AUTO_RANGE_SIZE_BOUNDS: (u64, u64) = (64 << 20, 512 << 20);
/// Between the bounds, the limit is this much for each range that a node leads.
const SIZE_LIMIT_BYTES_PER_LED_RANGE: u64 = 1 << 20;
/// The default of the setting `merge_after`.
pub(crate) const DEFAULT_MERGE_AFTER: Duration = Duration::from_mins(10);

/// The last measurements.
pub(crate) struct RangeSizes {
    engine: Arc<dyn Engine>,
    /// Never held while the engine is read.
    ranges: Mutex<BTreeMap<RangeId, RangeSizeMeasurement>>,
    /// The setting; `None` is off. Held for a copy.
    merge_after: Mutex<Option<Duration>>,
}

#[derive(Default)]
struct RangeSizeMeasurement {
    generation: u64,
    applied: u64,
    bytes: u64,
    is_indivisible: bool,
}

impl RangeSizes {
    pub(crate) fn new(engine: Arc<dyn Engine>) -> RangeSizes {
        RangeSizes { engine, ranges: Mutex::default(), merge_after: Mutex::new(Some(DEFAULT_MERGE_AFTER)) }
    }

    /// How long a small range must be idle before it is merged; `None` if merging is off.
    pub(crate) fn merge_after(&self) -> Option<Duration> {
        *self.merge_after.lock()
    }

    pub(crate) fn set_merge_after(&self, after: Option<Duration>) {
        *self.merge_after.lock() = after;
    }

    /// Whether the range was measured since its last split.
    pub(super) fn is_measured(&self, view: &ReplicaView) -> bool {
        self.ranges.lock().get(&view.descriptor.id).is_some_and(|known| known.generation == view.descriptor.generation)
    }

    fn is_current(&self, view: &ReplicaView) -> bool {
        self.ranges.lock().get(&view.descriptor.id).is_some_and(|known| known.applied == view.applied)
    }

    pub(super) fn bytes(&self, range: RangeId) -> u64 {
        self.ranges.lock().get(&range).map_or(0, |known| known.bytes)
    }

    pub(super) fn is_unsplittable(&self, range: RangeId) -> bool {
        self.ranges.lock().get(&range).is_some_and(|known| known.is_indivisible)
    }

    fn set_unsplittable(&self, range: RangeId, is_indivisible: bool) {
        self.ranges.lock().entry(range).and_modify(|known| known.is_indivisible = is_indivisible);
    }

    pub(super) fn bytes_in(&self, span: &Span) -> Result<u64, Error> {
        let mut bytes = 0;
        for keyspace in Keyspace::ROW_KEYSPACES {
            let samples = self.engine.sample(keyspace, &span.in_keyspace(keyspace))?;
            bytes += samples.iter().map(|sample| sample.bytes).sum::<u64>();
        }
        Ok(bytes)
    }

    fn measure(&self, view: &ReplicaView) -> Result<(), Error> {
        let bytes = self.bytes_in(&view.descriptor.span)?;
        let mut ranges = self.ranges.lock();
        let known = ranges.entry(view.descriptor.id).or_default();
        (known.generation, known.applied, known.bytes) = (view.descriptor.generation, view.applied, bytes);
        known.is_indivisible = false;
        Ok(())
    }

    /// The keys at which to split `span` now, ascending.
    fn split_keys(&self, span: &Span, limit: u64, group_limit: u64) -> Result<Vec<Vec<u8>>, Error> {
        let mut weights: BTreeMap<Vec<u8>, u64> = BTreeMap::new();
        for sample in self.engine.sample(Keyspace::Data, span)? {
            *weights.entry(piece::base_key(&sample.key).to_vec()).or_default() += sample.bytes;
        }
        for keyspace in [Keyspace::History, Keyspace::Values] {
            for sample in self.engine.sample(keyspace, &span.in_keyspace(keyspace))? {
                if let Some((key, _)) = unescape_terminated(&sample.key) {
                    *weights.entry(piece::base_key(&key).to_vec()).or_default() += sample.bytes;
                }
            }
        }
        Ok(even_split_keys(coalesce_group_weights(weights, group_limit), limit))
    }
}

/// Moves the weight of each group to its start. That of a group above the limit goes to the starts of its pieces.
fn coalesce_group_weights(mut weights: BTreeMap<Vec<u8>, u64>, limit: u64) -> BTreeMap<Vec<u8>, u64> {
    let mut gathered = BTreeMap::new();
    while let Some((key, bytes)) = weights.pop_first() {
        let Some((mut start, end)) = group_span(&key) else {
            gathered.insert(key, bytes);
            continue;
        };
        let behind = weights.split_off(&end);
        let mut group = std::mem::replace(&mut weights, behind);
        group.insert(key, bytes);
        let inner =
            if group.values().sum::<u64>() > limit { even_split_keys(group.clone(), limit) } else { Vec::new() };
        for (key, bytes) in group {
            if inner.binary_search(&key).is_ok() {
                start = key;
            }
            *gathered.entry(start.clone()).or_default() += bytes;
        }
    }
    gathered
}

/// Keys that divide weighted keys into equal pieces of at least half the limit. No cut leaves a sliver.
fn even_split_keys(weights: BTreeMap<Vec<u8>, u64>, limit: u64) -> Vec<Vec<u8>> {
    let mut rest: u64 = weights.values().sum();
    let piece = rest / (2 * rest / limit).max(1);
    let (mut keys, mut gathered) = (Vec::new(), 0);
    for (key, bytes) in weights {
        if gathered + bytes / 2 >= piece && gathered.min(rest) >= limit / 4 {
            keys.push(key);
            gathered = 0;
        }
        gathered += bytes;
        rest -= bytes;
    }
    keys
}

/// Measures and splits until the node ends.
pub(crate) async fn run(node: Weak<NodeInner>) {
    let mut limits = None;
    while let Some(inner) = node.upgrade() {
        let (runtime, began, led) = (inner.runtime.clone(), inner.runtime.now(), inner.led_replica_views());
        let kept = BTreeSet::from_iter(led.iter().map(|view| view.descriptor.id));
        inner.sizes.ranges.lock().retain(|range, _| kept.contains(range));
        inner.measure(led.iter().filter(|view| !inner.sizes.is_current(view)).cloned().collect()).await;
        let pause = ((runtime.now() - began) * PAUSE_TO_WORK_RATIO).clamp(MIN_ROUND_PAUSE, MAX_PAUSE);
        inner.split_oversized_ranges(led, &mut limits).await;
        drop(inner);
        runtime.sleep(pause).await;
    }
}

impl NodeInner {
    /// The size above which a range is split, on a node that leads this many.
    ///
    /// A commit over several ranges costs more than one in a single range, and while every node holds every range, small
    /// ranges balance nothing. So the automatic limit drops only when there are nodes to move ranges to.
    pub(super) fn range_size_limit(&self, led: usize) -> u64 {
        let settings = self.settings();
        let staying = self.member_states().values().filter(|state| state.keeps_replicas()).count();
        let has_room = staying > settings.replication_factor();
        let automatic = if has_room {
            (led as u64 * SIZE_LIMIT_BYTES_PER_LED_RANGE).clamp(AUTO_RANGE_SIZE_BOUNDS.0, AUTO_RANGE_SIZE_BOUNDS.1)
        } else {
            AUTO_RANGE_SIZE_BOUNDS.1
        };
        settings.range_size.unwrap_or(automatic)
    }

    /// Runs a read of the engine on the blocking pool. Its failure stops the store.
    pub(super) async fn read_sizes<T: Send + 'static>(
        &self,
        read: impl FnOnce(&RangeSizes) -> Result<T, Error> + Send + 'static,
    ) -> Option<T> {
        let sizes = self.sizes.clone();
        self.runtime.run_blocking(move || read(&sizes)).await?.map_err(|error| self.running.store.fail(error)).ok()
    }

    pub(super) async fn measure(&self, views: Vec<ReplicaView>) -> Option<()> {
        if views.is_empty() {
            return Some(());
        }
        self.read_sizes(move |sizes| views.iter().try_for_each(|view| sizes.measure(view))).await
    }

    /// The size above which a group is cut.
    fn group_size_limit(&self) -> u64 {
        self.settings().range_size.unwrap_or(AUTO_RANGE_SIZE_BOUNDS.1)
    }

    /// `limits` are those of the last round, for ranges and for groups.
    async fn split_oversized_ranges(&self, led: Vec<ReplicaView>, limits: &mut Option<(u64, u64)>) {
        let (limit, group_limit) = (self.range_size_limit(led.len()), self.group_size_limit());
        let are_new = limits.replace((limit, group_limit)) != Some((limit, group_limit));
        self.running.client.set_range_size(limit);
        self.running.client.set_unsplit_groups(group_span, group_limit);
        for view in led {
            let range = view.descriptor.id;
            if range >= FIRST_USER_RANGE
                && self.sizes.bytes(range) > limit
                && (are_new || !self.sizes.is_unsplittable(range))
            {
                let keys = self.split_keys_for_limit(&view, limit).await;
                self.split_at(&view, keys, "large").await;
            }
        }
    }

    /// Splits a range in the middle, unless that divides the writes of its transactions.
    pub(super) async fn split_in_half(&self, range: RangeId, generation: u64) {
        let view = self.running.store.view(range).filter(|view| view.descriptor.generation == generation);
        // Use a limit somewhat below the range's estimated size, so that it yields two pieces.
        let limit = self.sizes.bytes(range) / 5 * 4;
        let Some(view) = view.filter(|_| limit > 0) else { return };
        let keys = self.split_keys_for_limit(&view, limit).await;
        let is_written = self.loads.range_load(range).entries > 0;
        if keys.first().is_some_and(|key| self.loads.findings.lock().may_halve(range, generation, key, is_written)) {
            self.split_at(&view, keys, "large").await;
        }
    }

    /// The keys that cut a range into pieces below `limit`.
    async fn split_keys_for_limit(&self, view: &ReplicaView, limit: u64) -> Vec<Vec<u8>> {
        let (span, group_limit) = (view.descriptor.span.clone(), self.group_size_limit());
        let keys = self.read_sizes(move |sizes| sizes.split_keys(&span, limit, group_limit)).await;
        self.sizes.set_unsplittable(view.descriptor.id, keys.as_ref().is_some_and(Vec::is_empty));
        keys.unwrap_or_default()
    }

    /// Splits a led range, which is too large or too busy, at ascending keys.
    pub(super) async fn split_at(&self, view: &ReplicaView, keys: Vec<Vec<u8>>, why: &str) {
        let range = view.descriptor.id;
        // From the right, so that every cut is made by this leader.
        for key in keys.into_iter().rev().filter(|key| splits_span(key, &view.descriptor.span)) {
            if self.running.participants.get(range).is_none_or(|leader| leader.has_large_transaction()) {
                return;
            }
            if let Err(error) = self.split(key, false).await {
                return tracing::debug!(%range, %error, "a {why} range will be split later");
            }
            tracing::info!(%range, "split a {why} range");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_are_even_and_a_heavy_key_sheds_no_slivers() {
        let cut = |weights: &[u64]| {
            even_split_keys((0..).map(|key| vec![key]).zip(weights.iter().copied()).collect(), 100).concat()
        };
        assert_eq!(cut(&[10; 12]), [6]);
        assert_eq!(cut(&[10; 20]), [5, 10, 15]);
        assert_eq!(cut(&[1, 500, 1]), [0_u8; 0]);
        assert_eq!(cut(&[30, 500, 30]), [1, 2]);
    }

    #[test]
    fn a_group_is_cut_only_above_its_own_limit() {
        use quorate_types::row::TableKeyPrefix;
        let start = |group: u64| TableKeyPrefix::table_span(TableKeyPrefix::group_id(group)).start;
        let key = |group: u64, row: u8| [start(group), vec![row]].concat();
        let cut = |groups: &[u8]| {
            let rows = (0..).zip(groups).flat_map(|(group, rows)| (0..*rows).map(move |row| (key(group, row), 10)));
            even_split_keys(coalesce_group_weights(rows.collect(), 400), 100)
        };
        assert_eq!(cut(&[30]), [[0_u8; 0]; 0]);
        assert_eq!(cut(&[30, 4, 8]), [start(1), start(2)]);
        assert_eq!(cut(&[8, 42]), [start(1), key(1, 21)]);
    }
}
