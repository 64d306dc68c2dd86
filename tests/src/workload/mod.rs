//! Workloads: the operations of clients while faults are injected, and the invariants that must hold afterwards.
//!
//! ```text
//!   bank         transfers between ranges             the sum, at every moment; told is there, refused is not
//!   list-append  lists read and appended to           no cycle between transactions, in real time too
//!   register     rows read, written, compared         linearizable, row by row
//!   set          single inserts                       nothing told is lost, nothing refused is there
//!   counter      increments                           the number of those that were told
//!   long-fork    writers of one key, readers of all   readers agree on an order
//!   skew         rows that exclude each other         G2 on rows, on empty ranges and on deletions
//!   sequential   inserts one after the other          a read that sees the later one sees the earlier one
//!   foreign-key  parents deleted, children inserted   no orphan
//!   unique       the same value from everywhere       one row each
//!   deferred     guests who trade seats               deferred keys and a unique partial index hold
//!   index        an indexed column that changes       the index says what the table says
//!   schema       indexes, checks and columns that come and go  they hold for every row
//!   triggers     a procedure pays, triggers book      each trigger has fired once for each committed row
//!   tpcc         a small warehouse                    TPC-C's own conditions
//!   mutex        rows locked to guard others         one holder at a time
//!   advisory     advisory and table locks             one holder at a time
//!   prepared     prepared transfers                   the sum; ended only as a client asked
//!   large        pages of a megabyte                  seen and left as one transaction wrote them
//!   medium       shelves of a thousand rows           likewise, and no write of a single row is lost
//!   changes      rows and tables that change, a feed  the replayed feed equals AS OF each ID
//!   backup       the same beside a continuous backup  a restore to any ID equals AS OF that ID
//!   notify       counters that notify of each value   listeners hear every value once, in order
//!   batch        many spans in one request            they show what one scan shows, and enter the read set
//!   search       inverted indexes that come and go    a search shows what a scan shows, and enters the read set
//!   bookings     rooms under exclusion constraints    none is booked twice
//!   subscription one database follows another        whole transactions, each once; equal in the end
//!   vectors      vector indexes over moving points    a search of all cells shows what a scan shows; none is short
//!   numbering    bills numbered under a lock          at mixed levels: distinct numbers, and fresh reads after the lock
//!   orphans      foreign keys with and without index  at mixed levels: no orphan, and no child for a locked parent
//!   orders       lines at prices that seldom change   no line at an old price after its change; none is overwritten
//! ```
//! A workload talks SQL to a [`Target`], simulated or real. Everything that the check needs it keeps itself.

mod batch;
mod changes;
mod clients;
mod constraints;
mod indexes;
mod isolation;
mod locks;
mod mixed;
mod notify;
mod orders;
mod subscription;
mod tpcc;
mod triggers;

pub use clients::{Client, Clients, Outcome, PROTOCOLS};

use quorate_bench::target::{Row, Target, TargetError};
use std::sync::Arc;

/// The names of the workloads.
pub const NAMES: [&str; 32] = [
    "bank",
    "list-append",
    "register",
    "set",
    "counter",
    "long-fork",
    "skew",
    "sequential",
    "foreign-key",
    "unique",
    "index",
    "tpcc",
    "prepared",
    "large",
    "mutex",
    "schema",
    "wide",
    "deferred",
    "advisory",
    "changes",
    "batch",
    "backup",
    "notify",
    "search",
    "triggers",
    "bookings",
    "subscription",
    "vectors",
    "numbering",
    "orphans",
    "orders",
    "medium",
];

/// The operations of clients, and the invariants to check.
#[async_trait::async_trait]
pub trait Workload: Send + Sync {
    /// Makes the tables and the first rows. Nothing goes wrong meanwhile.
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError>;

    /// One transaction of a client.
    async fn step(&self, client: &mut Client);

    /// Splits a table at a position `at` from 0 to 999. A failed split is no violation.
    async fn split(&self, target: &dyn Target, node: usize, at: u64);

    /// A query that is valid on every state since the set-up.
    fn query(&self) -> &'static str;

    /// Whether it starts durable jobs, which a node must look for when it comes back.
    fn has_jobs(&self) -> bool {
        false
    }

    /// Ends the transactions that clients have left open. Clients and faults have stopped by then.
    async fn wind_up(&self, _target: &dyn Target) -> Result<(), TargetError> {
        Ok(())
    }

    /// Describes each invariant that is violated at the end.
    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError>;
}

/// A new workload of this name; the bank if there is none.
#[must_use]
pub fn named(name: &str) -> Arc<dyn Workload> {
    match name {
        "list-append" => Arc::new(isolation::append::AppendWorkload::default()),
        "register" => Arc::new(isolation::register::RegisterWorkload::default()),
        "set" => Arc::new(isolation::set::SetWorkload::default()),
        "counter" => Arc::new(isolation::counter::CounterWorkload::default()),
        "long-fork" => Arc::new(isolation::long_fork::LongFork::default()),
        "skew" => Arc::new(isolation::skew::WriteSkewWorkload::default()),
        "sequential" => Arc::new(isolation::sequential::SequentialWorkload::default()),
        "foreign-key" => Arc::new(constraints::foreign_key::ForeignKey::default()),
        "unique" => Arc::new(constraints::unique::UniqueWorkload::default()),
        "deferred" => Arc::new(constraints::deferred::DeferredWorkload::default()),
        "index" => Arc::new(indexes::index::IndexWorkload::default()),
        "mutex" => Arc::new(locks::mutex::MutexWorkload::default()),
        "advisory" => Arc::new(locks::advisory::AdvisoryWorkload::default()),
        "backup" => Arc::new(changes::BackupWorkload::default()),
        "changes" => Arc::new(changes::ChangesWorkload::default()),
        "schema" => Arc::new(indexes::schema::SchemaWorkload::default()),
        "prepared" => Arc::new(locks::prepared::PreparedWorkload::default()),
        "large" => Arc::new(isolation::large::LargeWorkload::default()),
        "medium" => Arc::new(isolation::medium::MediumWorkload::default()),
        "wide" => Arc::new(isolation::wide::WideWorkload::default()),
        "batch" => Arc::new(batch::BatchWorkload::default()),
        "notify" => Arc::new(notify::NotifyWorkload::default()),
        "search" => Arc::new(indexes::search::SearchWorkload::default()),
        "triggers" => Arc::new(triggers::TriggersWorkload::default()),
        "bookings" => Arc::new(constraints::bookings::BookingsWorkload::default()),
        "subscription" => Arc::new(subscription::SubscriptionWorkload::default()),
        "vectors" => Arc::new(indexes::vectors::VectorsWorkload::default()),
        "numbering" => Arc::new(locks::numbering::NumberingWorkload::default()),
        "orphans" => Arc::new(constraints::orphans::OrphansWorkload::default()),
        "orders" => Arc::new(orders::OrdersWorkload::default()),
        "tpcc" => Arc::new(tpcc::TpccWorkload),
        _ => Arc::new(isolation::bank::BankWorkload::default()),
    }
}

/// Some value of a BIGINT key.
fn anywhere(at: u64) -> i64 {
    i64::try_from(at).unwrap_or(0).wrapping_mul(1_000)
}

/// Whether a row of CHECK TABLE is a failure that no fault explains. Only the injected bit rot damages blocks in memory, and CHECK is
/// right to report that until it is repaired.
fn is_unexplained(finding: &Row) -> bool {
    finding[2].text() == "failed" && !finding[3].text().contains("a block in memory does not match its checksum")
}

/// Runs one `ALTER TABLE ... SPLIT AT`, through any node.
async fn split_at(target: &dyn Target, node: usize, table: &str, value: i64) {
    if let Ok(mut connection) = target.connect(node).await {
        // Ignore the result: a split only serves as a fault here.
        drop(connection.batch(&format!("ALTER TABLE {table} SPLIT AT VALUES ({value})")).await);
    }
}
