//! The limits of prepared transactions, which keep memory at the leaders of their ranges however long their clients are
//! gone.
//!
//! The cluster holds a limited number of them, and the locks and keys of those that one node has prepared may take as
//! much as its open transactions. Any node can finish them, so a node learns which are left by a scan. It scans only
//! now and then, or before it refuses one.

use crate::error::{Error, SqlState};
use crate::session::Session;
use quorate_exec::catalog::detached::detached_span;
use std::collections::{BTreeMap, BTreeSet};

/// The limit of the cluster, as `max_prepared_transactions` shows it.
const MAX_PREPARED_TRANSACTIONS: usize = 10_000;
/// The transactions that a node prepares between two scans, by which it may exceed that limit.
const PREPARES_PER_SCAN: usize = 256;

/// The transactions that a node has prepared since its start, and not yet found finished.
#[derive(Debug, Default)]
pub(in crate::session) struct PreparedUsage {
    /// The bytes of each transaction's locks and keys, by the key of its record.
    by_key: BTreeMap<Vec<u8>, u64>,
    bytes: u64,
    /// The transactions that were admitted since a scan last found room.
    since_scan: usize,
}

impl Session {
    /// Notes a transaction that is about to be prepared, or refuses it. One transaction may exceed the memory that the
    /// others have left, so that any transaction which could commit can be prepared.
    pub(super) async fn admit_prepared(&self, key: Vec<u8>, bytes: u64) -> Result<(), Error> {
        let is_scan_due = {
            let usage = self.gateway.prepared_usage.lock();
            usage.since_scan >= PREPARES_PER_SCAN || usage.bytes > self.gateway.client.write_limit()
        };
        if is_scan_due {
            self.check_prepared_limits().await?;
        }
        let mut usage = self.gateway.prepared_usage.lock();
        // The name may be taken, and then its first transaction stays.
        let noted = usage.by_key.entry(key).or_default();
        let added = bytes.saturating_sub(*noted);
        *noted += added;
        usage.bytes += added;
        usage.since_scan += 1;
        Ok(())
    }

    /// Forgets the transactions that are finished, and fails if the others are at a limit.
    async fn check_prepared_limits(&self) -> Result<(), Error> {
        let client = &self.gateway.client;
        let all = self.run_stoppable(client.all_detached(&detached_span())).await?;
        let unfinished = BTreeSet::from_iter(all.iter().map(|(key, _)| key));
        let mut usage = self.gateway.prepared_usage.lock();
        usage.by_key.retain(|key, _| unfinished.contains(key));
        usage.bytes = usage.by_key.values().sum();

        let hint = "Commit or roll back those in pg_prepared_xacts.";
        if all.len() >= MAX_PREPARED_TRANSACTIONS {
            return Err(Error::new(SqlState::OUT_OF_MEMORY, "maximum number of prepared transactions reached")
                .with_detail(format!("The cluster keeps at most {MAX_PREPARED_TRANSACTIONS}."))
                .with_hint(hint));
        }
        if usage.bytes > client.write_limit() {
            return Err(Error::new(SqlState::OUT_OF_MEMORY, "out of memory for prepared transactions")
                .with_detail(format!(
                    "Their locks and keys may take {} kB, as --txn-memory says.",
                    client.write_limit() >> 10
                ))
                .with_hint(hint));
        }
        usage.since_scan = 0;
        Ok(())
    }
}
