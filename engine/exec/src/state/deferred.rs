//! The logs of deferred checks and of SET CONSTRAINTS. `dml/constraints/deferred.rs` fills and verifies them.

use super::events::EventAction;
use crate::memory::MemoryCharge;
use parking_lot::Mutex;
use quorate_planner::catalog::{Deferrability, IndexId};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Once this many checks are pending, keys are looked up as they are written, and only those that fail for now are
/// deferred.
const EAGER_CHECK_THRESHOLD: usize = 4_096;

/// The deferred work of a session's open transaction. The lock is held for one step, inside no other.
#[derive(Debug, Default)]
pub struct DeferredWork {
    pub(crate) log: Mutex<DeferredLog>,
}

#[derive(Debug, Default)]
pub(crate) struct DeferredLog {
    pub(crate) checks: Vec<Arc<EventAction>>,
    pub(crate) settings: Vec<ConstraintMode>,
    /// The positions of the triggers that a round of verification has taken. One of them may run SET CONSTRAINTS, which must not
    /// fire these again.
    pub(crate) taken: BTreeSet<usize>,
    pub(crate) memory: Option<MemoryCharge>,
}

/// One SET CONSTRAINTS.
#[derive(Debug)]
pub(crate) struct ConstraintMode {
    /// The constraint ids; `None` means ALL.
    pub(crate) constraints: Option<Vec<u32>>,
    pub(crate) deferred: bool,
    /// The number of checks that it has settled; `None` for DEFERRED, and until the checks have passed.
    pub(crate) settled: Option<usize>,
}

/// A position in the logs.
#[derive(Clone, Copy, Debug, Default)]
pub struct DeferredMark {
    checks: usize,
    settings: usize,
}

impl DeferredLog {
    /// The entries from position `from` on that no SET CONSTRAINTS has settled, with their positions, newest first.
    pub(crate) fn open(&self, from: usize) -> impl Iterator<Item = (usize, &Arc<EventAction>)> {
        let settling = || self.settings.iter().rev().filter_map(|it| Some((&it.constraints, it.settled?)));
        let first = settling().find(|(constraints, _)| constraints.is_none()).map_or(0, |(_, checks)| checks);
        let (mut settings, mut settled) = (settling().peekable(), BTreeSet::<u32>::new());
        self.checks.iter().enumerate().skip(first.max(from)).rev().filter_map(move |(at, check)| {
            while let Some((constraints, _)) = settings.next_if(|(_, checks)| *checks > at) {
                settled.extend(constraints.iter().flatten());
            }
            check.constraint().is_some_and(|(id, _)| !settled.contains(&id)).then_some((at, check))
        })
    }
}

impl DeferredWork {
    /// Whether a commit has anything to check.
    pub fn has_checks(&self) -> bool {
        let log = self.log.lock();
        !log.checks.is_empty() && log.open(0).next().is_some()
    }

    /// The position for a savepoint.
    pub fn savepoint_mark(&self) -> DeferredMark {
        let log = self.log.lock();
        DeferredMark { checks: log.checks.len(), settings: log.settings.len() }
    }

    /// Undoes all that came after `mark`.
    pub fn rollback_to(&self, mark: DeferredMark) {
        let mut log = self.log.lock();
        log.checks.truncate(mark.checks);
        log.settings.truncate(mark.settings);
    }

    /// Drops the checks when the transaction restarts without its writes. SET CONSTRAINTS is not run again, so its
    /// settings stay.
    pub fn discard_checks(&self) {
        let mut log = self.log.lock();
        (log.checks, log.memory) = (Vec::new(), None);
        log.settings.iter_mut().for_each(|setting| setting.settled = None);
    }

    /// Clears everything at the end of the transaction.
    pub fn clear(&self) {
        let mut log = self.log.lock();
        let DeferredLog { checks, settings, taken, memory } = &*log;
        if memory.is_some() || !(checks.is_empty() && settings.is_empty() && taken.is_empty()) {
            *log = DeferredLog::default();
        }
    }

    /// Whether the checks of a constraint wait for the end of the transaction.
    pub(crate) fn is_deferred(&self, constraint: u32, deferral: Deferrability) -> bool {
        if !deferral.is_deferrable() {
            return false;
        }
        let log = self.log.lock();
        let covers =
            |setting: &&ConstraintMode| setting.constraints.as_ref().is_none_or(|ids| ids.contains(&constraint));
        log.settings.iter().rfind(covers).map_or(deferral == Deferrability::Deferred, |setting| setting.deferred)
    }

    /// Carries the SET CONSTRAINTS mode of a key over to the index that replaces it. ROLLBACK TO may bring the old id
    /// back.
    pub(crate) fn transfer_constraint_mode(&self, old: IndexId, new: IndexId) {
        let mut log = self.log.lock();
        let lists = log.settings.iter_mut().filter_map(|setting| setting.constraints.as_mut());
        lists.filter(|ids| ids.contains(&old.0)).for_each(|ids| ids.push(new.0));
    }

    /// Whether this many more keys can be deferred without checking them first.
    pub(crate) fn can_defer_keys(&self, keys: usize) -> bool {
        self.log.lock().checks.len() + keys <= EAGER_CHECK_THRESHOLD
    }
}
