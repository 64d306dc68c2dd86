//! `LockRows` for a caller that takes the rows bit by bit, and may stop at any of them.
//!
//! A row comes out only when it is asked for, so one that the transaction changes meanwhile counts towards no LIMIT. A few more may be
//! locked with it, to save requests.
//!
//! At READ COMMITTED, such a query cannot start again when it meets a newer row, since its caller has acted on earlier ones. Its input
//! runs again instead, at a newer S, and the rows that have come out are dropped. Busy workers would never get ahead of each other in
//! that way, so SKIP LOCKED reruns once for each batch, and then skips the rows that change.
//!
//! Invariant: no row comes out twice, or without its locks.

use super::lock::{LockOperator, keeps_rows, locked_keys, on_demand, renewed};
use crate::Row;
use crate::eval::Context;
use crate::memory::{LISTED, MemoryCharge};
use crate::program::{Program, Step, Tree};
use quorate_planner::plan::LockRows;
use quorate_txn::{LockWait, Snapshot};
use quorate_types::error::{Result, wants_restart};
use quorate_types::stack;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// Maximum reruns for one batch. Each keeps the locks of those before, so the first usually succeeds.
const MAX_RERUNS: u32 = 100;

/// State of a lazy `LockRows`.
pub struct LazyLock {
    tree: Arc<Tree>,
    locker: LockOperator,
    /// Rows that are locked and have not come out, each with the keys of its locks.
    ready: VecDeque<(Row, Vec<Vec<u8>>)>,
    /// The transaction's count of releases when they were locked.
    releases: u32,
    returned: u64,
    /// The value of `returned` from which the spare rows of a batch grow.
    spares_from: u64,
    /// The rows that have come out, by their keys, if the input may run again.
    history: Option<(BTreeMap<Vec<u8>, Passes>, MemoryCharge)>,
    /// The snapshot of the input, once it has run again. Other operators keep that of the statement.
    snapshot: Option<Snapshot>,
}

/// A join may make several rows of the same stored rows.
#[derive(Default)]
struct Passes {
    returned: u32,
    /// How many of them the present run of the input has given again.
    repeated: u32,
}

/// Whether a program locks rows, and can take all those locks when the rows are asked for.
pub(crate) fn locks_lazily(program: &Program) -> bool {
    let init = program.init.iter().map(|(_, tree)| tree);
    let mut trees = program.source.iter().chain(&program.ctes).chain(init);
    program.lock().is_some() && trees.all(|tree| is_lazy(tree, program))
}

fn is_lazy(tree: &Tree, program: &Program) -> bool {
    let own = match &tree.step {
        Step::Scan(scan, _) | Step::LookupJoin { scan, .. } => scan.lock.is_none(),
        Step::LockRows(locking, _) => locking.is_lazy && (only_skips(locking) || can_rerun(tree, program)),
        _ => true,
    };
    own && tree.inputs.iter().all(|input| stack::deeper(|| is_lazy(input, program)))
}

fn only_skips(locking: &LockRows) -> bool {
    locking.marks.iter().all(|mark| mark.lock.wait == LockWait::SkipLocked)
}

/// Whether the input of a `LockRows` can run at another snapshot, and leaves no writes or locks to undo.
fn can_rerun(tree: &Tree, program: &Program) -> bool {
    let input = &tree.inputs[0];
    !program.calls.may_write() && !keeps_rows(input) && input.lock().is_none()
}

impl LazyLock {
    /// An operator that has not started.
    pub fn new(tree: Arc<Tree>) -> LazyLock {
        LazyLock {
            locker: LockOperator::new(tree.clone()),
            tree,
            ready: VecDeque::new(),
            releases: 0,
            returned: 0,
            spares_from: 0,
            history: None,
            snapshot: None,
        }
    }

    /// See `Operator::expect`.
    pub fn expect(&mut self, rows: usize) {
        self.locker.expect(rows);
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let asked = context.env.asked_rows;
        // Only a cursor or a client's query is ever suspended.
        let may_go_on = context.txn.has_firm_locks() && (asked.is_some() || context.env.nesting.depth == 0);
        if self.returned == 0 && self.history.is_none() && may_go_on && can_rerun(&self.tree, context.program) {
            self.history = Some((BTreeMap::new(), context.env.facts.memory.reserve("the locked rows of a query")));
        }
        let count = asked.map(|asked| match asked.checked_sub(self.returned) {
            Some(left @ 1..) => left,
            // OFFSET, or an operator above that needs many rows for one of its own.
            _ => on_demand(self.returned - asked),
        });
        if !self.ready.is_empty() && self.releases != context.txn.lock_releases() {
            // A rollback to a savepoint has released them, and the next one would waste a large batch too.
            self.locker.put_back(self.ready.drain(..).map(|(row, _)| row).collect());
            self.spares_from = self.returned;
        }
        loop {
            let rows = self.take_ready(count.unwrap_or(u64::MAX), context)?;
            if !rows.is_empty() {
                return Ok(Some(rows));
            }
            if !self.lock_batch(count, context).await? {
                return Ok(None);
            }
            self.releases = context.txn.lock_releases();
        }
    }

    /// Takes up to `count` locked rows, without those that the transaction has changed since the query began.
    fn take_ready(&mut self, count: u64, context: &Context<'_>) -> Result<Vec<Row>> {
        let mut rows = Vec::new();
        while (rows.len() as u64) < count
            && let Some((row, keys)) = self.ready.pop_front()
        {
            if context.env.asked_rows.is_some() && is_changed(&keys, context)? {
                continue;
            }
            if let Some((history, memory)) = &mut self.history {
                let keys = keys.concat();
                memory.grow(keys.len() + 2 * LISTED)?;
                let passes = history.entry(keys).or_default();
                passes.returned += 1;
                passes.repeated += 1;
            }
            rows.push(row);
        }
        self.returned += rows.len() as u64;
        Ok(rows)
    }

    /// Locks the next rows for a caller that wants `count`. Returns false at the end.
    async fn lock_batch(&mut self, count: Option<u64>, context: &mut Context<'_>) -> Result<bool> {
        let cannot_restart = context.txn.has_firm_locks() && (count.is_some() || context.env.nesting.retries_steps);
        let may_rerun = cannot_restart && self.history.is_some();
        self.locker.skips_newer = cannot_restart && !may_rerun;
        let (mut is_outdated, mut reruns) = (may_rerun && self.locker.has_skipped_newer, 0);
        while self.ready.is_empty() {
            if std::mem::take(&mut is_outdated) {
                self.snapshot = Some(renewed(self.snapshot.or(context.env.snapshot), context).await?);
                self.rewind();
                reruns += 1;
            }
            self.locker.batch = count.map(|count| self.batch_for(count, context));
            let may_rerun = may_rerun && reruns < MAX_RERUNS;
            match self.pull(context).await {
                Ok(Some(rows)) => self.keep_new(rows, context)?,
                // The skipped rows are locked by now, so no other worker would get those that still match.
                Ok(None) if may_rerun && self.locker.has_skipped_newer => is_outdated = true,
                Ok(None) => return Ok(false),
                Err(error) if may_rerun && wants_restart(&error) => is_outdated = true,
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }

    fn batch_for(&self, count: u64, context: &Context<'_>) -> u64 {
        // A transaction that is run again has lost a race for a row, and must not leave the later ones to its rivals.
        if context.txn.is_again() && matches!(&self.tree.step, Step::LockRows(locking, _) if !only_skips(locking)) {
            return u64::MAX;
        }
        count.max(on_demand(self.returned - self.spares_from))
    }

    fn rewind(&mut self) {
        self.locker.rewind();
        self.locker.skips_newer = true;
        self.spares_from = 0;
        if let Some((history, _)) = &mut self.history {
            history.values_mut().for_each(|passes| passes.repeated = 0);
        }
    }

    async fn pull(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let Some(own) = self.snapshot else { return self.locker.next(context).await };
        let statement = context.env.snapshot.replace(own);
        let rows = self.locker.next(context).await;
        context.env.snapshot = statement;
        rows
    }

    /// Adds those of the locked rows to `ready` that no earlier run has returned.
    fn keep_new(&mut self, rows: Vec<Row>, context: &Context<'_>) -> Result<()> {
        let needs_keys = self.history.is_some() || context.env.asked_rows.is_some();
        for row in rows {
            let keys = if needs_keys { locked_keys(&self.tree, &row, context.env)? } else { Vec::new() };
            let history = self.history.as_mut().filter(|_| self.snapshot.is_some());
            match history.and_then(|(history, _)| history.get_mut(&keys.concat())) {
                Some(passes) if passes.repeated < passes.returned => passes.repeated += 1,
                _ => self.ready.push_back((row, keys)),
            }
        }
        Ok(())
    }
}

fn is_changed(keys: &[Vec<u8>], context: &Context<'_>) -> Result<bool> {
    let Some(snapshot) = context.env.snapshot else { return Ok(false) };
    for key in keys {
        if context.txn.written_since(key, snapshot)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}
