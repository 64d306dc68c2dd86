//! Keeps other writers away from a statement that they defeat again and again.
//!
//! Row locks stop no insert, so a long statement beside a steady writer would never commit. After a few conflicts it closes the gates of
//! its tables ([`GateBarrier`]), and only then takes the snapshot of its next attempt:
//!
//! ```text
//!   tables that it changes, or else locks   closed to writes and row locks: a rival that has locked a row must be able to finish
//!   other tables, at SERIALIZABLE           closed to writes, if the role could do that with LOCK TABLE
//! ```
//! Invariant: plain reads are never kept out.

use super::prepared::CachedPlan;
use crate::error::{Error, SqlState};
use crate::session::Session;
use crate::session::cancel::run_with_cancel_and_timeout;
use quorate_exec::catalog::{ROW_EXCLUSIVE_LEVEL, ROW_SHARE_LEVEL};
use quorate_net::runtime::Instant;
use quorate_planner::catalog::TableId;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::plan::{Ddl, PlanBody};
use quorate_storage::Feature;
use quorate_storage::mutation::planted;
use quorate_txn::{
    Error as TxnError, GateBarrier, Isolation, LockSharing, LockWait, ObjectLockGate, RetryReason, TxnOptions,
};
use std::collections::BTreeMap;
use std::time::Duration;

/// A barrier stalls whole tables, so short statements get many conflicts before it, and only those that have lost much time get few.
const CONFLICTS_BEFORE_BARRIER: u32 = 10;
const SLOW_CONFLICTS_BEFORE_BARRIER: u32 = 3;
/// The workers of an ordinary queue restart once for each job that another takes first.
const RESTARTS_BEFORE_BARRIER: u32 = 50;
const SLOW_RETRY_THRESHOLD: Duration = Duration::from_secs(1);
/// A barrier lasts this many times as long as the statement has been retried, so each outlasts the one before.
const BARRIER_DURATION_FACTOR: u32 = 3;
/// The attempts behind a barrier that give up their age, so that a deadlock ends them and not a client's transaction.
const MAX_LOW_PRIORITY_ATTEMPTS: u32 = 6;

/// The conflicts of one statement, from its first on.
pub(super) struct StatementConflicts {
    since: Instant,
    conflicts: u32,
    /// The tables to close: exclusively if the statement must pass the gate itself.
    tables: BTreeMap<u32, LockSharing>,
    barrier: Option<GateBarrier>,
    barred_attempts: u32,
    /// Gates are closed in descending order. Rivals that pass them in another order than they are closed cause deadlocks.
    descends: bool,
}

impl StatementConflicts {
    fn new(since: Instant) -> StatementConflicts {
        StatementConflicts {
            since,
            conflicts: 0,
            tables: BTreeMap::new(),
            barrier: None,
            barred_attempts: 0,
            descends: false,
        }
    }

    fn barrier_gates(&self) -> Vec<(ObjectLockGate, LockSharing)> {
        let level = |sharing| if sharing == LockSharing::Exclusive { ROW_SHARE_LEVEL } else { ROW_EXCLUSIVE_LEVEL };
        let all =
            self.tables.iter().map(|(&object, &sharing)| (ObjectLockGate { object, level: level(sharing) }, sharing));
        if self.descends { all.rev().collect() } else { all.collect() }
    }
}

impl Session {
    /// Notes the tables that an attempt has used. Its transaction must still be open.
    pub(super) fn record_contended_tables(&self, rivals: &mut StatementConflicts, planned: &CachedPlan) {
        // Other schema changes keep writers out by themselves, or must not.
        if matches!(&planned.program.plan.body, PlanBody::Ddl(ddl) if !matches!(**ddl, Ddl::CreateTable(_) | Ddl::Refresh { .. }))
        {
            return;
        }
        let Some(block) = &self.block else { return };
        let (Some(txn), Some(catalog)) = (&block.txn, self.rights_view()) else { return };
        // Only the transaction knows the tables of routines and triggers, but it knows those of earlier statements too.
        let is_complete = block.statements > 0 && !planned.program.calls_writing_routine();
        let mut gates = if is_complete { planned.gates.to_vec() } else { txn.passed_gates() };
        gates.retain(|gate| {
            catalog.table(TableId(gate.object)).is_some_and(|table| !catalog.is_temporary(table.schema))
        });
        let highest = gates.iter().map(|gate| gate.level).fold(ROW_SHARE_LEVEL, u8::max);
        for ObjectLockGate { object, level } in gates {
            let rights = self.identity.actor.rights_on(catalog, ObjectClass::Table, object);
            let may_lock = [Rights::UPDATE, Rights::DELETE, Rights::TRUNCATE].into_iter().any(|it| rights.has(it));
            if level == highest {
                rivals.tables.insert(object, LockSharing::Exclusive);
            } else if may_lock && block.isolation == Isolation::Serializable {
                rivals.tables.entry(object).or_insert(LockSharing::Shared);
            }
        }
    }

    /// Counts the failure of an attempt, and keeps rivals out of the next one if there were enough. Returns whether it does.
    #[crate::boxed]
    pub(super) async fn escalate_after_conflict(
        &mut self,
        rivals: &mut Option<Box<StatementConflicts>>,
        error: &Error,
    ) -> Result<bool, Error> {
        let now = self.gateway.runtime.now();
        let (rivals, Some(block)) =
            (rivals.get_or_insert_with(|| Box::new(StatementConflicts::new(now))), &mut self.block)
        else {
            return Ok(false);
        };
        match std::error::Error::source(error).and_then(|source| source.downcast_ref::<TxnError>()) {
            Some(TxnError::Retry(RetryReason::ReadConflict | RetryReason::WriteConflict { .. })) => {}
            Some(TxnError::RestartStatement) if block.isolation == Isolation::ReadCommitted => {}
            Some(TxnError::Retry(RetryReason::Deadlock { .. })) if rivals.barrier.is_some() => {
                (rivals.barrier, rivals.descends) = (None, !rivals.descends);
            }
            _ => return Ok(false),
        }
        rivals.conflicts += 1;
        // A statement that restarts within its transaction has spent its time waiting for locks, which it keeps.
        let lost = now - rivals.since;
        let enough = match block.txn {
            Some(_) => RESTARTS_BEFORE_BARRIER,
            None if lost >= SLOW_RETRY_THRESHOLD => SLOW_CONFLICTS_BEFORE_BARRIER,
            None => CONFLICTS_BEFORE_BARRIER,
        };
        let is_possible = !rivals.tables.is_empty() && self.gateway.client.version().has(Feature::NamedLocks);
        if rivals.conflicts < enough || !is_possible || planted("rivals-never-barred") {
            return Ok(false);
        }
        rivals.barred_attempts += 1;
        block.start.take_if(|_| rivals.barred_attempts <= MAX_LOW_PRIORITY_ATTEMPTS);
        let barrier = rivals.barrier.take().filter(|barrier| now < barrier.until());
        // Waits for locks say nothing about the time that an attempt needs, and the next one may be as long.
        let most = if block.txn.is_some() { SLOW_RETRY_THRESHOLD * rivals.barred_attempts } else { Duration::MAX };
        let limit = most.min(SLOW_RETRY_THRESHOLD + lost * BARRIER_DURATION_FACTOR);
        let barrier = barrier.unwrap_or_else(|| GateBarrier::new(&self.state.keeper, limit));
        let (gates, mut left) = (rivals.barrier_gates(), self.time_left());
        let closed = {
            let closing = std::pin::pin!(self.close_barrier(&barrier, &gates));
            run_with_cancel_and_timeout(&self.cancel, &self.gateway.runtime, &mut left, closing).await
        };
        match closed {
            Ok(()) => rivals.barrier = Some(barrier),
            Err(error) if error.is(SqlState::DEADLOCK_DETECTED) || error.is(SqlState::SERIALIZATION_FAILURE) => {}
            Err(error) => return Err(error),
        }
        Ok(rivals.barrier.is_some())
    }

    async fn close_barrier(&self, barrier: &GateBarrier, gates: &[(ObjectLockGate, LockSharing)]) -> Result<(), Error> {
        if let Some(txn) = self.block.as_ref().and_then(|block| block.txn.as_ref()) {
            // The holder of a gate may be waiting for this transaction's rows.
            return Ok(barrier.close(txn, gates, LockWait::NoWait).await?);
        }
        let mut txn = self.gateway.client.begin(TxnOptions::default()).await?;
        txn.attach_session(&self.state.keeper);
        txn.set_job(self.job.clone());
        Ok(barrier.close(&txn, gates, LockWait::Wait).await?)
    }
}
