//! The memory of a node: one budget, the shares that its parts get of it, and their use.
//!
//! Each part keeps to its share by itself: caches evict, memtables are flushed, and statements and transactions spill
//! to disk or are refused. No part borrows from another.

use super::start::machine;
use super::{Node, NodeInner, NodeOptions};
use crate::error::{Error, Result, SqlState};
use crate::session::Gateway;
use quorate_exec::REPLICA_OVERHEAD_BYTES;
use quorate_exec::monitor::MemoryComponent;

const MIB: u64 = 1 << 20;
/// The memory that is not shared out: code, stacks, connections, the catalog and statistics.
const RESERVED_BYTES: u64 = 64 * MIB;
/// The memory that the cache leaves of its share to the allocator's free blocks. They are about half as much as the
/// blocks in use, which a small budget has no other room for.
const ALLOCATOR_SLACK_BYTES: u64 = 24 * MIB;

/// The memory that a node may use, in bytes, and the shares that can be chosen; see [`Node::start_within`].
///
/// ```
/// use quorate::node::MemoryBudget;
/// let mut budget = MemoryBudget::of(256 << 20);
/// assert_eq!(budget.cache, 24 << 20);
/// budget.cache = 16 << 20;
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemoryBudget {
    /// All of it. The shares of memtables, the log, ranges and plans follow from this.
    pub total: u64,
    /// Data read from the disk.
    pub cache: u64,
    /// The rows that statements sort, join, group and buffer.
    pub queries: u64,
    /// The writes of open transactions.
    pub transactions: u64,
}

impl MemoryBudget {
    /// The smallest budget with which a node starts.
    pub const LEAST: u64 = 2 * RESERVED_BYTES;

    /// Shares out `total` bytes.
    #[must_use]
    pub fn of(total: u64) -> MemoryBudget {
        let shared = distributable_bytes(total);
        let cache = (shared / 4).saturating_sub(ALLOCATOR_SLACK_BYTES).max(8 * MIB);
        MemoryBudget { total, cache, queries: shared / 4, transactions: shared / 8 }
    }

    /// Shares out the memory of the machine, or the limit of the container. Since the operator has set no limit,
    /// statements and transactions are refused only beyond their limits in [`NodeOptions::memory`].
    #[must_use]
    pub fn of_machine() -> MemoryBudget {
        let own = MemoryBudget::of(machine::memory_limit_bytes().max(MemoryBudget::LEAST));
        let transactions =
            own.transactions.max(quorate_txn::transaction::DEFAULT_WRITE_MEMORY_BYTES.min(own.total / 2));
        MemoryBudget { queries: own.total / 4, transactions, ..own }
    }

    /// The budget of a node that was given only `options`.
    pub(crate) fn from_options(options: &NodeOptions) -> MemoryBudget {
        let machine = MemoryBudget::of_machine();
        let queries = options.query_memory.unwrap_or(machine.queries);
        MemoryBudget { cache: options.cache_bytes, queries, transactions: options.txn_memory, ..machine }
    }

    /// Replaces the shares that are given.
    #[must_use]
    pub fn with(self, cache: Option<u64>, queries: Option<u64>, transactions: Option<u64>) -> MemoryBudget {
        MemoryBudget {
            total: self.total,
            cache: cache.unwrap_or(self.cache),
            queries: queries.unwrap_or(self.queries),
            transactions: transactions.unwrap_or(self.transactions),
        }
    }

    /// Whether the shares together are more than there is to share out.
    #[must_use]
    pub fn is_overdrawn(&self) -> bool {
        let shares = [
            self.cache,
            self.queries,
            self.transactions,
            self.memtable_bytes(),
            self.log_bytes(),
            self.range_memory_bytes(),
            self.plan_cache_bytes(),
        ];
        shares.into_iter().fold(0, u64::saturating_add) > distributable_bytes(self.total)
    }

    pub(super) fn check(&self) -> Result<()> {
        if self.total >= MemoryBudget::LEAST {
            return Ok(());
        }
        let message = format!("a node needs at least {} MiB of memory", MemoryBudget::LEAST / MIB);
        Err(Error::new(SqlState::CONFIG_FILE_ERROR, message))
    }

    fn memtable_bytes(&self) -> u64 {
        (distributable_bytes(self.total) / 6).min(256 * MIB)
    }

    /// The writes after which a memtable is flushed: there are two, and each takes up to twice as much.
    pub(super) fn flush_bytes(&self) -> u64 {
        self.memtable_bytes() / 4
    }

    pub(super) fn log_bytes(&self) -> u64 {
        (distributable_bytes(self.total) / 64).min(16 * MIB)
    }

    pub(super) fn range_memory_bytes(&self) -> u64 {
        (distributable_bytes(self.total) / 16).min(512 * MIB)
    }

    pub(super) fn plan_cache_bytes(&self) -> u64 {
        (distributable_bytes(self.total) / 32).min(64 * MIB)
    }

    /// Gives the parts of a gateway their shares.
    pub(super) fn apply_to(&self, gateway: &Gateway) {
        gateway.client.set_write_memory_limit(self.transactions);
        gateway.memory.set_limit(self.queries);
        gateway.memory.set_catalog_limit(self.catalog_bytes());
        gateway.statistics.limit_values(self.catalog_bytes());
        gateway.plans.set_byte_limit(self.plan_cache_bytes());
        gateway.statistics.limit_samples(self.table_sample_bytes());
        gateway.vectors.set_memory_limit(self.table_sample_bytes());
    }

    /// The limit of the catalog for roles other than superusers, and that of the values in the statistics of tables.
    /// Few nodes come near either, so they are not shared out.
    fn catalog_bytes(&self) -> u64 {
        self.total / 8
    }

    /// The bytes of values in the sample of a table. With its rows and its summary it takes twice as much, for seconds. The cached
    /// centroids of vector indexes have the same limit, and so has the sample that such an index is trained on.
    pub(super) fn table_sample_bytes(&self) -> u64 {
        distributable_bytes(self.total) / 48
    }
}

fn distributable_bytes(total: u64) -> u64 {
    total.saturating_sub(RESERVED_BYTES)
}

impl NodeInner {
    /// The use of memory by part. On Linux the parts add up to the resident size of the process, by the one named `other`.
    pub(super) fn memory_parts(&self) -> Vec<MemoryComponent> {
        let (budget, running, engine) = (&self.budget, &self.running, self.engine.memory());
        let gateway = self.gateway.get().and_then(std::sync::Weak::upgrade);
        let (plans, queries) = gateway.map_or((0, 0), |gateway| (gateway.plans.bytes(), gateway.memory.used()));
        let replicas = (running.store.all_views().len() * REPLICA_OVERHEAD_BYTES) as u64;
        let part = |name: &str, bytes, share| MemoryComponent { name: name.to_owned(), bytes, share };
        let on_disk = |share| running.client.scratch().map(|_| share);
        let mut parts = vec![
            part("cache", engine.cache, on_disk(budget.cache)),
            part("memtables", engine.memtables, on_disk(budget.memtable_bytes())),
            part("log", running.log.upgrade().map_or(0, |log| log.memory()), on_disk(budget.log_bytes())),
            part("replicas", replicas, None),
            part("ranges", running.participants.memory(), Some(budget.range_memory_bytes())),
            part("plans", plans, Some(budget.plan_cache_bytes())),
            part("queries", queries, Some(budget.queries)),
            part("transactions", running.client.written_bytes(), Some(budget.transactions)),
        ];
        if let Some(process) = machine::Process::current() {
            parts.push(part("program", process.file_bytes, None));
            let anonymous = process.resident_bytes.saturating_sub(process.file_bytes);
            parts.extend(process.heap_bytes.map(|heap| part("allocator", anonymous.saturating_sub(heap), None)));
            let counted = parts.iter().map(|part| part.bytes).sum();
            parts.push(part("other", process.resident_bytes.saturating_sub(counted), None));
        }
        parts
    }
}

impl Node {
    /// The memory that the node may use.
    #[must_use]
    pub fn memory_budget(&self) -> MemoryBudget {
        self.inner.budget
    }
}
