//! Every transaction of every node of a world, in the order in which they ended.

use parking_lot::Mutex;
use quorate_txn::transaction::{ObservedTransaction, TransactionObserver};

/// Collects transactions.
#[derive(Default)]
pub struct TransactionCollector {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Counts beginnings and ends: the order of real time.
    moments: u64,
    transactions: Vec<CollectedTransaction>,
}

/// A transaction and when it ended.
#[derive(Clone, Debug)]
pub struct CollectedTransaction {
    /// Its reads, writes and outcome. Its `began` is on the same scale as `ended`.
    pub seen: ObservedTransaction,
    /// When its client was told, or its task was dropped.
    pub ended: u64,
}

impl TransactionObserver for TransactionCollector {
    fn begins(&self) -> u64 {
        let mut state = self.state.lock();
        state.moments += 1;
        state.moments
    }

    fn ended(&self, seen: ObservedTransaction) {
        let mut state = self.state.lock();
        state.moments += 1;
        let ended = state.moments;
        state.transactions.push(CollectedTransaction { seen, ended });
    }
}

impl TransactionCollector {
    /// All transactions that have ended.
    #[must_use]
    pub fn take(&self) -> Vec<CollectedTransaction> {
        std::mem::take(&mut self.state.lock().transactions)
    }

    /// How many have ended.
    #[must_use]
    pub fn len(&self) -> usize {
        self.state.lock().transactions.len()
    }

    /// Whether none has.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
