//! Counts the work of a node by its units: requests, messages, entries, and the CPU time of each pool of threads.
//!
//! Divided by statements, the counts show what a workload costs; compared between nodes, they show which one carries it.

use crate::node::NodeInner;
use crate::node::start::{machine, threads};
use parking_lot::Mutex;
use quorate_exec::monitor::NodeCounters;
use quorate_net::DatagramCounts;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// The pool of all threads that no node has started: the runtime's workers, and those for long and for blocking work.
const SQL_THREAD_POOL_NAME: &str = "sql";

/// A count in each direction.
#[derive(Default)]
pub(in crate::node) struct SentReceivedCounter {
    sent: AtomicU64,
    received: AtomicU64,
}

impl SentReceivedCounter {
    pub(in crate::node) fn count_sent(&self) {
        self.sent.fetch_add(1, Ordering::Relaxed);
    }

    pub(in crate::node) fn count_received(&self) {
        self.received.fetch_add(1, Ordering::Relaxed);
    }

    fn read(&self) -> [u64; 2] {
        [&self.sent, &self.received].map(|count| count.load(Ordering::Relaxed))
    }
}

/// The counters that no lower layer keeps.
#[derive(Default)]
pub(in crate::node) struct WorkCounters {
    /// One-way messages, each of which may carry those of many Raft groups.
    pub(in crate::node) messages: SentReceivedCounter,
    pub(in crate::node) calls: SentReceivedCounter,
    /// Set once the node has a socket.
    pub(in crate::node) datagrams: OnceLock<Arc<DatagramCounts>>,
    /// The greatest reading of each pool. A counter must not fall when a thread ends, or by rounding. Held for one update.
    pools: Mutex<BTreeMap<String, f64>>,
}

impl NodeInner {
    pub(super) fn work_counters(&self) -> NodeCounters {
        let (running, counters) = (&self.running, &self.running.counters);
        let blocks = self.engine.block_loads();
        NodeCounters {
            blocks_read: blocks.read,
            blocks_cached: blocks.cached,
            cpu_seconds: self.process_resources().map(|process| process.cpu_seconds),
            range_requests: running.participants.requests(),
            remote_requests: running.participants.remote_requests(),
            oracle_requests: running.client.oracle().service().requests(),
            written_ranges: running.client.written_ranges(),
            raft_entries: running.store.logged_entries(),
            fsyncs: running.store.sync_latencies().count(),
            messages: counters.messages.read(),
            calls: counters.calls.read(),
            datagrams: counters.datagrams.get().map_or([0; 2], |datagrams| [datagrams.sent(), datagrams.received()]),
        }
    }

    /// The resources of the process, which say nothing of a simulated node.
    fn process_resources(&self) -> Option<machine::Process> {
        if self.runtime.is_simulated() { None } else { machine::Process::current() }
    }

    /// The CPU seconds of each pool of threads; empty on systems without `/proc`.
    pub(super) fn cpu_seconds_by_pool(&self) -> Vec<(String, f64)> {
        let Some(process) = self.process_resources() else {
            return Vec::new();
        };
        let (mut now, mut others) = (BTreeMap::<String, f64>::new(), process.cpu_seconds);
        for (name, seconds) in machine::thread_cpu_seconds() {
            let Some((node, role)) = threads::parse_thread_name(&name) else { continue };
            others -= seconds;
            if node == self.id.0 {
                *now.entry(role.to_owned()).or_default() += seconds;
            }
        }
        now.insert(SQL_THREAD_POOL_NAME.to_owned(), others);
        let mut pools = self.running.counters.pools.lock();
        for (pool, seconds) in now {
            let greatest = pools.entry(pool).or_default();
            *greatest = greatest.max(seconds);
        }
        pools.clone().into_iter().collect()
    }
}
