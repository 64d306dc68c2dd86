//! Memory for the rows that statements hold: one account per node.
//!
//! ```text
//!   MemoryCharge     one sort, hash table or buffer    counts bytes, and returns them when it is dropped
//!   SessionMemory   all reservations of a session     charges the node for each full `ACCOUNTING_UNIT_BYTES`
//!   QueryMemory     all sessions of a node            refuses a step beyond its limit: 53200
//! ```
//! A session that holds less than one step never touches the node's account, so small statements cost no shared write
//! and can run beside a statement that has taken everything. Sizes are estimates that include the allocator's overhead.
//!
//! An operator that can spill asks [`MemoryCharge::must_spill`]. Its share is a quarter of the node's limit, and the last quarter
//! of the limit is left to those that cannot spill.
//!
//! `hold.rs` charges single values that outlast an expression. `gauge.rs` measures one operator for EXPLAIN ANALYZE.
//! `transit.rs` charges the input and output of clients, which has no free step and can wait for memory.
//!
//! The account leaves out the rows that an embedding program has received, the rows that a long scan has fetched in
//! advance, and the node's plan cache, which has a limit of its own.
//!
//! Invariant: an operator whose state grows with its input has a reservation for it.

mod gauge;
pub(super) mod hold;
mod transit;

pub use gauge::OperatorGauges;
pub use transit::{TransitCharge, TransitSize};

use crate::Row;
use hold::HeldValues;
use parking_lot::Mutex;
use quorate_storage::spill::SpillArea;
use quorate_types::Value;
use quorate_types::budget::MemoryAccount;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use transit::{TransitQueues, TransitTotals};

/// One MiB, the unit of the node's account.
const ACCOUNTING_UNIT_BYTES: usize = 1 << 20;
/// Overhead of a row in a list: its allocation, and its slot in a list that grows by doubling.
pub const LIST_ROW_OVERHEAD: usize = 64;
/// Overhead of a row in a hash table.
pub const HASH_ROW_OVERHEAD: usize = 160;
/// Shorter strings are counted for each row that shares them.
const MIN_SHARED_STRING_BYTES: usize = 256;

/// The account of a node, in steps.
#[derive(Debug)]
pub struct QueryMemory {
    used: AtomicUsize,
    limit: AtomicUsize,
    /// The lock is held to clone the pointer.
    area: Mutex<Arc<SpillArea>>,
    /// Whether the area is on a disk: otherwise operators spill only where `operator_memory` asks for it.
    has_disk: AtomicBool,
    /// Bytes up to which roles other than superusers may fill the catalog (`ddl/limits.rs`).
    catalog_limit: AtomicUsize,
    transit: TransitTotals,
    queues: TransitQueues,
}

impl Default for QueryMemory {
    /// An account without a limit.
    fn default() -> QueryMemory {
        let area = Mutex::new(Arc::new(SpillArea::new(None, u64::MAX)));
        QueryMemory {
            used: AtomicUsize::new(0),
            limit: AtomicUsize::new(usize::MAX),
            area,
            has_disk: false.into(),
            catalog_limit: AtomicUsize::new(usize::MAX),
            transit: TransitTotals::default(),
            queues: TransitQueues::default(),
        }
    }
}

impl QueryMemory {
    /// Sets the limit, in bytes.
    pub fn set_limit(&self, bytes: u64) {
        self.limit.store(usize::try_from(bytes).unwrap_or(usize::MAX) / ACCOUNTING_UNIT_BYTES, Relaxed);
    }

    /// Sets the limit of the catalog, in bytes.
    pub fn set_catalog_limit(&self, bytes: u64) {
        self.catalog_limit.store(usize::try_from(bytes).unwrap_or(usize::MAX), Relaxed);
    }

    /// The bytes that count against the limit now.
    pub fn used(&self) -> u64 {
        self.used.load(Relaxed).saturating_mul(ACCOUNTING_UNIT_BYTES).saturating_add(self.transit.bytes()) as u64
    }

    /// The error for a session that needs `own` steps while others hold `others`.
    fn out_of_memory_error(&self, purpose: &str, own: usize, others: usize) -> Error {
        let limit = self.limit.load(Relaxed);
        Error::new(SqlState::OUT_OF_MEMORY, format!("out of memory for {purpose}")).with_detail(format!(
            "The statements of this node may hold {limit} MiB. \
             This session needs at least {own} MiB, and others hold {others} MiB."
        ))
    }

    /// Sets the area for spilled rows.
    pub fn set_spill_area(&self, area: SpillArea) {
        self.has_disk.store(area.is_on_disk(), Relaxed);
        *self.area.lock() = Arc::new(area);
    }

    /// The area for spilled rows.
    pub fn spill_area(&self) -> Arc<SpillArea> {
        self.area.lock().clone()
    }

    /// Bytes that one operator may hold before it spills.
    fn operator_budget(&self) -> usize {
        self.limit.load(Relaxed).max(1).saturating_mul(ACCOUNTING_UNIT_BYTES) / 4
    }

    /// Whether the node has only its last quarter left, and so many bytes would make a difference.
    fn is_worth_releasing(&self, bytes: usize) -> bool {
        bytes > self.operator_budget() / 16 && self.used() as usize / 3 >= self.operator_budget()
    }

    /// The account of a new session.
    pub fn new_session_account(self: &Arc<Self>) -> Arc<SessionMemory> {
        Arc::new(SessionMemory {
            node: self.clone(),
            bytes: AtomicUsize::new(0),
            spilled: AtomicUsize::new(0),
            held: HeldValues::default(),
            transit: TransitTotals::default(),
        })
    }
}

/// The memory that one session holds.
#[derive(Debug)]
pub struct SessionMemory {
    node: Arc<QueryMemory>,
    bytes: AtomicUsize,
    /// Bytes of its spilled rows.
    pub(crate) spilled: AtomicUsize,
    pub(crate) held: HeldValues,
    transit: TransitTotals,
}

impl SessionMemory {
    /// An empty reservation; `purpose` completes "no memory for ...".
    pub fn reserve(self: &Arc<Self>, purpose: &'static str) -> MemoryCharge {
        MemoryCharge { session: self.clone(), purpose, bytes: 0, shared: Vec::new(), share: 0, gauges: None }
    }

    pub(crate) fn spill_area(&self) -> Arc<SpillArea> {
        self.node.spill_area()
    }

    pub(crate) fn catalog_limit(&self) -> usize {
        self.node.catalog_limit.load(Relaxed)
    }

    pub(crate) fn operator_budget(&self) -> usize {
        self.node.operator_budget()
    }

    /// Whether a cache of the session with so many bytes should be emptied.
    pub(crate) fn is_cache_too_large(&self, bytes: usize) -> bool {
        bytes > self.node.operator_budget() / 2 || self.node.is_worth_releasing(bytes)
    }

    pub(crate) fn take(&self, bytes: usize, purpose: &str) -> Result<()> {
        let before = self.bytes.fetch_add(bytes, Relaxed);
        let own = (before + bytes) / ACCOUNTING_UNIT_BYTES;
        let steps = own - before / ACCOUNTING_UNIT_BYTES;
        if steps == 0 {
            return Ok(());
        }
        let in_transit = self.node.transit.bytes() / ACCOUNTING_UNIT_BYTES;
        let used = self.node.used.fetch_add(steps, Relaxed).wrapping_add(steps).saturating_add(in_transit);
        if used <= self.node.limit.load(Relaxed) {
            return Ok(());
        }
        self.release_bytes(bytes);
        let own = own + self.transit.bytes() / ACCOUNTING_UNIT_BYTES;
        Err(self
            .node
            .out_of_memory_error(purpose, own, used.saturating_sub(own))
            .with_hint("Work on fewer rows or columns at a time, or start the node with a larger --query-memory."))
    }

    pub(crate) fn release_bytes(&self, bytes: usize) {
        let before = self.bytes.fetch_sub(bytes, Relaxed);
        let steps = before / ACCOUNTING_UNIT_BYTES - (before - bytes) / ACCOUNTING_UNIT_BYTES;
        if steps > 0 {
            self.node.used.fetch_sub(steps, Relaxed);
        }
    }
}

impl MemoryAccount for SessionMemory {
    fn charge_for(&self, bytes: usize, purpose: &str) -> Result<()> {
        self.take(bytes, purpose)
    }

    fn refund(&self, bytes: usize) {
        self.release_bytes(bytes);
    }
}

/// Memory that one holder of rows has. Growing fails with 53200, and then changes nothing.
#[derive(Debug)]
pub struct MemoryCharge {
    session: Arc<SessionMemory>,
    purpose: &'static str,
    bytes: usize,
    /// For each column, the address of the last large value. A join repeats such a value in many rows without copying it.
    shared: Vec<usize>,
    /// `operator_memory`, in bytes; 0 leaves the share to the node.
    share: usize,
    gauges: Option<Arc<OperatorGauges>>,
}

impl MemoryCharge {
    /// The bytes that it holds.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Sets the share of an empty charge, and the gauges of its operator under EXPLAIN ANALYZE.
    pub(crate) fn configure(&mut self, share: usize, gauges: Option<Arc<OperatorGauges>>) {
        (self.share, self.gauges) = (share, gauges);
    }

    /// An empty charge of the same holder.
    pub(crate) fn new_sibling(&self) -> MemoryCharge {
        let mut charge = self.session.reserve(self.purpose);
        charge.configure(self.share, self.gauges.clone());
        charge
    }

    pub(crate) fn session(&self) -> &Arc<SessionMemory> {
        &self.session
    }

    pub(crate) fn gauges(&self) -> Option<&Arc<OperatorGauges>> {
        self.gauges.as_ref()
    }

    /// Bytes beyond which its holder spills.
    pub fn spill_threshold(&self) -> usize {
        match self.share {
            0 if self.session.node.has_disk.load(Relaxed) => self.session.node.operator_budget(),
            0 => usize::MAX,
            share => share,
        }
    }

    /// Whether its holder should move rows to disk instead of keeping more.
    pub fn must_spill(&self) -> bool {
        self.bytes > self.spill_threshold() || self.is_node_memory_low()
    }

    /// Whether a cache should stop growing: at half its share, even on a node without a disk.
    pub fn is_cache_budget_full(&self) -> bool {
        self.bytes > self.spill_threshold().min(self.session.node.operator_budget()) / 2 || self.is_node_memory_low()
    }

    /// Whether the node has only its last quarter left, and this charge is large enough to be worth spilling.
    pub fn is_node_memory_low(&self) -> bool {
        let node = &self.session.node;
        node.is_worth_releasing(self.bytes) && node.has_disk.load(Relaxed)
    }

    /// Takes `bytes` more.
    pub fn grow(&mut self, bytes: usize) -> Result<()> {
        self.session.take(bytes, self.purpose)?;
        self.bytes += bytes;
        if let Some(gauges) = &self.gauges {
            gauges.memory.add(bytes);
        }
        Ok(())
    }

    /// Grows or shrinks to `bytes`. Shrinking cannot fail.
    pub fn resize(&mut self, bytes: usize) -> Result<()> {
        self.shrink_to(bytes);
        self.grow(bytes - self.bytes)
    }

    /// Releases all but `bytes`.
    pub fn shrink_to(&mut self, bytes: usize) {
        let released = self.bytes.saturating_sub(bytes);
        if let Some(gauges) = &self.gauges {
            gauges.memory.remove(released);
        }
        self.session.release_bytes(released);
        self.bytes -= released;
    }

    /// Grows by the values of a row that is kept, and by `overhead` bytes.
    pub fn charge<'v>(&mut self, values: impl IntoIterator<Item = &'v Value>, overhead: usize) -> Result<()> {
        let bytes = self.size(values);
        self.grow(bytes + overhead)
    }

    /// Grows by rows that are kept in a list.
    pub fn charge_rows(&mut self, rows: &[Row]) -> Result<()> {
        let bytes = rows.iter().map(|row| self.size(row) + LIST_ROW_OVERHEAD).sum();
        self.grow(bytes)
    }

    /// Releases all charged memory.
    pub fn clear(&mut self) {
        if self.bytes > 0 {
            if let Some(gauges) = &self.gauges {
                gauges.memory.remove(self.bytes);
            }
            self.session.release_bytes(std::mem::take(&mut self.bytes));
            self.shared.clear();
        }
    }

    fn size<'v>(&mut self, values: impl IntoIterator<Item = &'v Value>) -> usize {
        let size = |(column, value): (usize, &Value)| {
            let Some(address) = heap_address(value) else { return value.size() };
            self.shared.resize(self.shared.len().max(column + 1), 0);
            if std::mem::replace(&mut self.shared[column], address) == address {
                size_of::<Value>()
            } else {
                value.size()
            }
        };
        values.into_iter().enumerate().map(size).sum()
    }
}

impl Drop for MemoryCharge {
    fn drop(&mut self) {
        self.clear();
    }
}

/// The address of a value's contents, if they may be large.
pub(crate) fn heap_address(value: &Value) -> Option<usize> {
    match value {
        Value::Bytea(bytes) => (bytes.len() >= MIN_SHARED_STRING_BYTES).then(|| bytes.as_ptr().addr()),
        Value::Jsonb(json) => Some(Arc::as_ptr(json).addr()),
        Value::Array(array) => Some(Arc::as_ptr(array).addr()),
        Value::Record(fields) => Some(fields.as_ptr().addr()),
        other => other.as_str().filter(|text| text.len() >= MIN_SHARED_STRING_BYTES).map(|text| text.as_ptr().addr()),
    }
}
