//! The recent past of a node, in rings that drop their oldest entries. Times are microseconds since 2000.

use crate::clock::wall_to_pg;
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_txn::heat::KeyAccessSample;
use quorate_types::row::TableKeyPrefix;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

/// The columns of `quorate.metrics` that a [`MetricSample`] holds, in its order.
pub const METRIC_COLUMNS: [&str; 16] = [
    "statements",
    "errors",
    "retries",
    "commits",
    "p50_ms",
    "p99_ms",
    "sessions",
    "cpu_cores",
    "memory_bytes",
    "store_bytes",
    "disk_free_bytes",
    "fsync_p99_ms",
    "leaders",
    "elections",
    "replica_lag",
    "round_trip_ms",
];

/// Samples that are averaged into one when they leave the first ring: five minutes of them.
const SAMPLES_PER_AVERAGE: usize = 60;
/// The buckets that one sample of keys is cut into, besides the cuts between indexes.
const HEAT_MAP_BUCKETS: usize = 64;
/// How long samples of the key heat map are kept.
const HEAT_MAP_RETENTION_MICROS: i64 = 15 * 60 * 1_000_000;
/// The minimum time between two sampled commits.
const COMMIT_SAMPLE_INTERVAL_MICROS: i64 = 50_000;

/// A row of `quorate.events`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MonitorEvent {
    pub time: i64,
    pub kind: String,
    pub message: String,
}

/// A row of `quorate.slow_statements`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SlowStatement {
    pub time: i64,
    pub pid: i32,
    pub user: String,
    pub database: String,
    pub took: Duration,
    pub rows: u64,
    pub retries: u64,
    pub lock_wait: Duration,
    pub sqlstate: Option<String>,
    pub query_id: i64,
    /// The statement's text, with parameters in place of its values.
    pub query: String,
    /// The ID and the trace of the commit that it ended with.
    pub commit: Option<(u64, String)>,
}

/// A row of `quorate.recent_commits`, with its rows of `quorate.commit_steps`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CommitSample {
    pub time: i64,
    pub commit_id: u64,
    pub path: String,
    pub description: String,
    pub ranges: u64,
    pub rounds: u64,
    pub took: Duration,
    pub pid: i32,
    pub steps: Vec<CommitStep>,
}

/// One step of a commit.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CommitStep {
    /// When the step began, counted from the start of the commit.
    pub at: Duration,
    pub took: Duration,
    pub event: String,
    /// The range that has answered, and a key of the transaction there.
    pub place: Option<(u64, String)>,
}

/// A row of `quorate.heat`: the estimated requests for keys of one index, from `first` to `last`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct HeatBucket {
    pub time: i64,
    pub first: Vec<u8>,
    pub last: Vec<u8>,
    pub reads: u64,
    pub writes: u64,
}

/// A row of `quorate.metrics`. NaN stands for a value that is not known.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct MetricSample {
    pub time: i64,
    pub values: [f64; METRIC_COLUMNS.len()],
}

/// The last `CAPACITY` entries. The mutex is held for one addition or copy.
#[derive(Debug)]
pub struct RingBuffer<T, const CAPACITY: usize>(Mutex<VecDeque<T>>);

impl<T: Clone, const CAPACITY: usize> RingBuffer<T, CAPACITY> {
    fn new() -> Self {
        RingBuffer(Mutex::default())
    }

    /// Adds an entry, and returns the evicted one, if any.
    pub fn push(&self, entry: T) -> Option<T> {
        let mut entries = self.0.lock();
        let oldest = if entries.len() == CAPACITY { entries.pop_front() } else { None };
        entries.push_back(entry);
        oldest
    }

    /// All entries, the oldest first.
    pub fn list(&self) -> Vec<T> {
        self.0.lock().iter().cloned().collect()
    }
}

/// The rings of a node.
#[derive(Debug)]
pub struct MonitorHistory {
    runtime: Runtime,
    pub events: RingBuffer<MonitorEvent, 1_000>,
    pub slow: RingBuffer<SlowStatement, 1_000>,
    pub commits: RingBuffer<CommitSample, 600>,
    last_commit: AtomicI64,
    pub(super) heat: RingBuffer<HeatBucket, 16_384>,
    /// An hour of samples.
    recent: RingBuffer<MetricSample, 720>,
    /// The samples that have left `recent` and are not averaged yet.
    leaving: Mutex<Vec<MetricSample>>,
    /// Averages for the 23 hours before that.
    averages: RingBuffer<MetricSample, 276>,
}

impl MonitorHistory {
    pub(super) fn new(runtime: Runtime) -> MonitorHistory {
        MonitorHistory {
            runtime,
            events: RingBuffer::new(),
            slow: RingBuffer::new(),
            commits: RingBuffer::new(),
            last_commit: AtomicI64::new(0),
            heat: RingBuffer::new(),
            recent: RingBuffer::new(),
            leaving: Mutex::default(),
            averages: RingBuffer::new(),
        }
    }

    /// The time now.
    pub fn now(&self) -> i64 {
        wall_to_pg(self.runtime.wall_clock_micros())
    }

    /// Notes something that has just happened.
    pub fn record_event(&self, kind: &str, message: String) {
        self.events.push(MonitorEvent { time: self.now(), kind: kind.to_owned(), message });
    }

    /// Whether a commit at `time` is one of those that are kept.
    pub fn should_sample_commit(&self, time: i64) -> bool {
        let is_due =
            time.abs_diff(self.last_commit.load(Ordering::Relaxed)) >= COMMIT_SAMPLE_INTERVAL_MICROS.unsigned_abs();
        if is_due {
            self.last_commit.store(time, Ordering::Relaxed);
        }
        is_due
    }

    /// Keeps a sample of keys, as buckets with about the same number of requests. A single hot key gets a bucket of its own.
    pub fn add_heat(&self, mut sample: KeyAccessSample) {
        let (time, weight) = (self.now(), sample.weight());
        let index_of = |key: &[u8]| TableKeyPrefix::parse(key).map(|(storage, index, _)| (storage, index));
        sample.touches.retain(|touch| index_of(&touch.key).is_some());
        sample.touches.sort_unstable();
        let full = sample.touches.len().div_ceil(HEAT_MAP_BUCKETS) as u64 * weight;
        let mut buckets: Vec<HeatBucket> = Vec::new();
        for touches in sample.touches.chunk_by(|one, next| one.key == next.key) {
            let (key, all) = (&touches[0].key, touches.len() as u64 * weight);
            let writes = touches.iter().filter(|touch| touch.is_write).count() as u64 * weight;
            match buckets.last_mut() {
                Some(last) if last.reads + last.writes + all <= full && index_of(&last.first) == index_of(key) => {
                    last.last.clone_from(key);
                    last.reads += all - writes;
                    last.writes += writes;
                }
                _ => buckets.push(HeatBucket {
                    time,
                    first: key.clone(),
                    last: key.clone(),
                    reads: all - writes,
                    writes,
                }),
            }
        }
        self.heat.0.lock().retain(|bucket| bucket.time > time - HEAT_MAP_RETENTION_MICROS);
        for bucket in buckets {
            self.heat.push(bucket);
        }
    }

    /// Keeps a sample of the metrics.
    pub fn add_sample(&self, sample: MetricSample) {
        let Some(oldest) = self.recent.push(sample) else { return };
        let mut leaving = self.leaving.lock();
        leaving.push(oldest);
        if leaving.len() == SAMPLES_PER_AVERAGE {
            let mean = |at: usize| {
                let known = || leaving.iter().map(|sample| sample.values[at]).filter(|value| !value.is_nan());
                known().sum::<f64>() / known().count() as f64
            };
            self.averages.push(MetricSample { time: oldest.time, values: std::array::from_fn(mean) });
            leaving.clear();
        }
    }

    pub(super) fn samples(&self) -> Vec<MetricSample> {
        let leaving = self.leaving.lock().clone();
        [self.averages.list(), leaving, self.recent.list()].concat()
    }
}
