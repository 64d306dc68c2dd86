//! A node's report to operators: locks, undecided transactions, and counts of commits.
//!
//! Every node answers for the ranges that it leads and for its own gateway; the caller merges the answers. They are not
//! a consistent snapshot, and no decision depends on them.

use crate::api::{LockMode, RecordKey, RegisterState};
use crate::jobs::{Job, JobStatus};
pub use crate::redact::shown_statement;
use crate::trace::CommitPath;
use crate::transaction::{Isolation, ObjectLockGate, PassedGates};
use crate::{Attempt, TxnId};
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_sort::IndirectSort;
use quorate_storage::RangeId;
use slab::Slab;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Maximum number of locks, undecided transactions and waits that a node reports.
pub(crate) const MAX_REPORTED_ENTRIES: usize = 10_000;

/// One node's report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct NodeTxnReport {
    /// The ranges that it leads.
    pub leads: Vec<RangeId>,
    /// Locks of the ranges that it leads, and their waiters.
    pub locks: Vec<LockEntry>,
    /// Undecided transactions with intents in those ranges.
    pub in_doubt: Vec<InDoubtAttempt>,
    /// The current statements of its gateway's open transactions.
    pub sessions: Vec<CurrentStatement>,
    /// Commits of its gateway since it started, by commit path and the reason for that path.
    pub commits: Vec<(String, Option<String>, u64)>,
}

/// A granted lock, or a request that waits for one.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LockEntry {
    /// The range.
    pub range: RangeId,
    /// The key.
    pub key: Vec<u8>,
    /// A volatile lock in this mode; `None`: an intent of a transaction that is being committed, or a request waiting for it.
    pub mode: Option<LockMode>,
    pub attempt: Attempt,
    /// Whether it is held; else it is waited for.
    pub granted: bool,
}

/// An attempt that holds intents and is not decided yet, or not everywhere.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct InDoubtAttempt {
    /// The range.
    pub range: RangeId,
    /// The key of the attempt's record in that range.
    pub record: RecordKey,
    /// The register.
    pub state: RegisterState,
    /// The commit ID, if one is known.
    pub commit_id: Option<TxnId>,
    /// How many keys it holds in the range.
    pub keys: u64,
    /// The time since the range last heard of the attempt.
    pub silence: Duration,
    /// Whether recovery is running.
    pub recovering: bool,
}

/// The current statement of an open transaction.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CurrentStatement {
    /// The transaction's current attempt.
    pub attempt: Attempt,
    /// The number of its session.
    pub session: i32,
    /// The statement that runs, or ran last.
    pub statement: String,
}

/// The locks and waits that a node knows of. Known since `Feature::Monitoring`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct LockContentionReport {
    /// The locks of the ranges that it leads.
    pub locks: Vec<LockEntry>,
    /// Pairs of a waiter and an attempt that holds its lock or precedes it in the queue.
    pub waits: Vec<(Attempt, Attempt)>,
    /// The attempts of its gateway, each with its session.
    pub sessions: Vec<(Attempt, i32)>,
    /// The gates that the transactions of its sessions have passed.
    pub gates: Vec<(i32, ObjectLockGate)>,
}

/// An open transaction as a reader of history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryReader {
    /// The number of its session; `None` for the node's own work.
    pub session: Option<i32>,
    /// The ID at which it began, and from which it keeps history.
    pub birth: TxnId,
    /// Whether it has given way to a disk that ran short, and so keeps nothing.
    pub is_lost: bool,
}

/// The transactions of a gateway that have begun and not ended.
#[derive(Debug)]
pub(crate) struct OpenTransactions {
    runtime: Runtime,
    /// Held for one change or lookup.
    transactions: Mutex<Slab<OpenTransactionInfo>>,
    /// No transaction that began at this ID or later has lost its history. It spares the others the lock.
    lost_below: AtomicU64,
}

/// The place of a transaction in [`OpenTransactions`], until it ends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenTransactionEntry(usize);

#[derive(Clone, Debug)]
struct OpenTransactionInfo {
    /// The ID at which it began, and the counter of its first attempt.
    age: (TxnId, u64),
    attempt: Attempt,
    /// The earlier attempt under which it still holds its locks.
    locker: Option<Attempt>,
    /// Session and statement, if the transaction has reported them.
    at: Option<Arc<Job>>,
    passed: PassedGates,
    isolation: Isolation,
    /// The ID below which it has given up its history, if it has.
    lost_below: Option<TxnId>,
}

impl OpenTransactionInfo {
    fn keeps_history(&self) -> bool {
        self.lost_below.is_none()
    }

    fn as_history_reader(&self) -> HistoryReader {
        let session = self.at.as_ref().map(|job| job.session);
        HistoryReader { session, birth: self.age.0, is_lost: self.lost_below.is_some() }
    }

    /// The names under which ranges know the transaction.
    fn attempts(&self) -> impl Iterator<Item = Attempt> {
        std::iter::once(self.attempt).chain(self.locker)
    }
}

impl OpenTransactions {
    /// An empty list.
    pub fn new(runtime: Runtime) -> OpenTransactions {
        OpenTransactions { runtime, transactions: Mutex::default(), lost_below: AtomicU64::new(0) }
    }

    /// Registers a transaction under its first attempt.
    pub fn register(&self, first: Attempt, isolation: Isolation) -> OpenTransactionEntry {
        let age = (first.birth, first.counter);
        let working = OpenTransactionInfo {
            age,
            attempt: first,
            locker: None,
            at: None,
            passed: PassedGates::new(),
            isolation,
            lost_below: None,
        };
        OpenTransactionEntry(self.transactions.lock().insert(working))
    }

    /// Records that the transaction continues as `attempt`, with the locks of `locker`.
    pub fn set_attempt(&self, listed: OpenTransactionEntry, attempt: Attempt, locker: Option<Attempt>) {
        if let Some(working) = self.transactions.lock().get_mut(listed.0) {
            (working.attempt, working.locker) = (attempt, locker);
        }
    }

    /// Records the statement that the transaction runs for its session.
    pub fn set_job(&self, listed: OpenTransactionEntry, job: Arc<Job>) {
        if let Some(working) = self.transactions.lock().get_mut(listed.0) {
            working.at = Some(job);
        }
    }

    /// Lets `pass` add to the gates that the transaction has passed.
    pub fn update_passed_gates<T>(
        &self,
        listed: OpenTransactionEntry,
        pass: impl FnOnce(&mut PassedGates) -> Option<T>,
    ) -> Option<T> {
        pass(&mut self.transactions.lock().get_mut(listed.0)?.passed)
    }

    /// The attempts of the transactions whose gates and isolation are `wanted`.
    pub fn attempts_inside_gates(&self, wanted: impl Fn(&PassedGates, Isolation) -> bool) -> Vec<Attempt> {
        let all = self.transactions.lock();
        let found = all.iter().filter(|(_, working)| wanted(&working.passed, working.isolation));
        found.map(|(_, working)| working.attempt).collect()
    }

    /// Unregisters a transaction that has ended. Its place goes to another.
    pub fn unregister(&self, listed: OpenTransactionEntry) {
        self.transactions.lock().try_remove(listed.0);
    }

    pub fn count(&self) -> usize {
        self.transactions.lock().len()
    }

    /// The least ID from which history is kept by the transactions whose first attempt's counter is below `counter`.
    pub fn oldest_birth_before(&self, counter: u64) -> Option<TxnId> {
        let all = self.transactions.lock();
        let counted = all.iter().filter(|(_, working)| working.keeps_history() && working.age.1 < counter);
        counted.map(|(_, working)| working.age.0).min()
    }

    /// All transactions, oldest first.
    pub fn history_readers(&self) -> Vec<HistoryReader> {
        let all = self.transactions.lock();
        oldest_first(&all).map(OpenTransactionInfo::as_history_reader).take(MAX_REPORTED_ENTRIES).collect()
    }

    /// Takes their history from the transactions that began below `floor`, and returns those that still had it.
    pub fn give_up_history_below(&self, floor: TxnId) -> Vec<HistoryReader> {
        let mut lost = Vec::new();
        for (_, working) in self.transactions.lock().iter_mut() {
            if working.keeps_history() && working.age.0 < floor {
                self.lost_below.fetch_max(floor.0, Ordering::Relaxed);
                working.lost_below = Some(floor);
                lost.push(working.as_history_reader());
            }
        }
        lost
    }

    /// The ID below which the transaction that began at `birth` has lost its history, if it has.
    #[inline]
    pub fn lost_history_floor(&self, listed: OpenTransactionEntry, birth: TxnId) -> Option<TxnId> {
        if birth.0 >= self.lost_below.load(Ordering::Relaxed) {
            return None;
        }
        self.transactions.lock().get(listed.0)?.lost_below
    }

    /// The current statements of the transactions that have reported one.
    pub fn list(&self) -> Vec<CurrentStatement> {
        let all = self.transactions.lock();
        let named =
            oldest_first(&all).filter_map(|working| Some((working, working.at.as_ref()?))).take(MAX_REPORTED_ENTRIES);
        let work = |attempt, job: &Job| CurrentStatement {
            attempt,
            session: job.session,
            statement: shown_statement(&job.statement()),
        };
        named.flat_map(|(working, job)| working.attempts().map(move |attempt| work(attempt, job))).collect()
    }

    /// Adds the attempts and the gates of the transactions that have named their session.
    pub fn add_sessions(&self, all: &mut LockContentionReport) {
        for working in oldest_first(&self.transactions.lock()).take(MAX_REPORTED_ENTRIES) {
            let Some(job) = &working.at else { continue };
            all.sessions.extend(working.attempts().map(|attempt| (attempt, job.session)));
            all.gates.extend(working.passed.iter().map(|gate| (job.session, *gate)));
        }
    }

    /// The statements that run.
    pub fn jobs(&self) -> Vec<JobStatus> {
        let jobs: Vec<Arc<Job>> =
            oldest_first(&self.transactions.lock()).filter_map(|working| working.at.clone()).collect();
        let now = self.runtime.now();
        jobs.iter().filter_map(|job| job.status(now)).take(MAX_REPORTED_ENTRIES).collect()
    }
}

fn oldest_first(all: &Slab<OpenTransactionInfo>) -> impl Iterator<Item = &OpenTransactionInfo> {
    let mut sorted = Vec::from_iter(all.iter().map(|(_, working)| working));
    sorted.indirect_sort_by_key(|working| working.age);
    sorted.into_iter()
}

/// Counts the commits of a gateway.
#[derive(Debug, Default)]
pub(crate) struct CommitCounters {
    /// Counts by commit path and reason. Locked for one addition.
    counts: Mutex<BTreeMap<(&'static str, Option<&'static str>), u64>>,
    /// The commits that wrote nothing. They are the most frequent, and take no lock.
    read_only: AtomicU64,
    /// The sum of the ranges that the commits have written.
    ranges: AtomicU64,
}

impl CommitCounters {
    /// Counts one commit.
    pub fn count(&self, path: CommitPath) {
        if path == CommitPath::ReadOnly {
            self.read_only.fetch_add(1, Ordering::Relaxed);
            return;
        }
        let reason = if let CommitPath::ThreePhase { reason, .. } = path { Some(reason.metric_label()) } else { None };
        *self.counts.lock().entry((path.name(), reason)).or_default() += 1;
        self.ranges.fetch_add(path.ranges() as u64, Ordering::Relaxed);
    }

    pub fn written_ranges(&self) -> u64 {
        self.ranges.load(Ordering::Relaxed)
    }

    /// All counts, by commit path and reason.
    pub fn list(&self) -> Vec<(String, Option<String>, u64)> {
        let mut counts = self.counts.lock().clone();
        let read_only = Some(self.read_only.load(Ordering::Relaxed)).filter(|count| *count > 0);
        counts.extend(read_only.map(|count| ((CommitPath::ReadOnly.name(), None), count)));
        counts.iter().map(|((way, reason), count)| ((*way).to_owned(), reason.map(str::to_owned), *count)).collect()
    }
}
