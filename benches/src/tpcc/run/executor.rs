//! Takes a transaction through its attempts on a connection of a pool, and records how it ends.

use super::pool::{Dialer, Pool, Slot};
use super::recorder::Recorder;
use super::{LiveCounters, RunPlan, RunRecord};
use crate::target::{Connection, TargetError};
use crate::tpcc::procedures;
use crate::tpcc::random::TerminalRandom;
use crate::tpcc::transactions::{TransactionAttempt, TransactionInput, TransactionKind, TransactionOutcome};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Microseconds between 1970-01-01 and 2000-01-01.
const EPOCH_2000_UNIX_MICROS: u64 = 946_684_800_000_000;
/// The pause after a full disk or a failed node, so that a terminal does not spin until things get better.
const FAILURE_PAUSE: Duration = Duration::from_millis(100);
/// In a run that expects faults, the time after which an attempt takes its node for cut off.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(10);

/// The part of a run that all its terminals share.
pub(super) struct Executor {
    plan: RunPlan,
    dialer: Dialer,
    recorder: Mutex<Recorder>,
    start: Instant,
    /// The date of `start`, in microseconds since 2000-01-01.
    start_date: i64,
    /// An attempt that the end of the run cuts off stays in this count.
    in_flight: AtomicU64,
    /// Those attempts in flight that have sent their COMMIT or CALL.
    committing: AtomicU64,
}

/// Tells the recorder of a transaction whose task is dropped. A transaction that ends forgets its guard.
struct CutOffGuard<'a> {
    recorder: &'a Mutex<Recorder>,
    kind: TransactionKind,
    since: Instant,
}

impl Drop for CutOffGuard<'_> {
    fn drop(&mut self) {
        self.recorder.lock().record_cut_off(self.kind, self.since);
    }
}

impl Executor {
    pub fn new(
        plan: &RunPlan,
        dialer: Dialer,
        live: Arc<LiveCounters>,
        start: Instant,
        wall: u64,
    ) -> Result<Executor, TargetError> {
        Ok(Executor {
            plan: plan.clone(),
            dialer,
            recorder: Mutex::new(Recorder::new(plan, live, start)?),
            start,
            start_date: wall.saturating_sub(EPOCH_2000_UNIX_MICROS) as i64,
            in_flight: AtomicU64::new(0),
            committing: AtomicU64::new(0),
        })
    }

    /// Whether attempts may still begin.
    pub fn is_open(&self) -> bool {
        self.recorder.lock().is_open()
    }

    /// Ends the interval now, unless it has ended. Returns its end.
    pub fn close(&self) -> Instant {
        self.recorder.lock().close()
    }

    pub fn attempts_in_flight(&self) -> u64 {
        self.in_flight.load(Relaxed)
    }

    pub fn record_queueing(&self, warehouse: i64, began: Instant) {
        self.recorder.lock().record_queueing(warehouse, began);
    }

    pub fn record_dequeueing(&self, warehouse: i64) {
        self.recorder.lock().record_dequeueing(warehouse);
    }

    /// The record of a run whose tasks have ended. An attempt that was cut off before its COMMIT ends with its connection.
    pub fn finish(&self) -> RunRecord {
        let mut record = self.recorder.lock().finish();
        record.unfinished = self.attempts_in_flight();
        record.totals.ambiguous += self.committing.load(Relaxed);
        record
    }

    /// Runs a transaction until it commits, rolls back as specified, or fails permanently. Its latency counts from `began`, so it
    /// includes the wait for a connection.
    ///
    /// # Errors
    /// The last refusal, if no node can be reached any more.
    pub async fn execute(
        &self,
        pool: &Pool,
        input: &TransactionInput,
        began: Instant,
        random: &mut TerminalRandom,
    ) -> Result<(), TargetError> {
        let mut slot = pool.take().await?;
        let guard = CutOffGuard { recorder: &self.recorder, kind: input.kind(), since: Instant::now() };
        for retries in 0.. {
            let connection = self.connection(&mut slot).await?;
            if !self.is_open() {
                break;
            }
            // No await lies between an attempt's answer and its record, so the end of the run cannot separate them.
            let (attempted, sent_commit) = self.attempt(connection, input).await;
            match attempted {
                Ok(outcome) => {
                    self.recorder.lock().record_outcome(input, outcome, began);
                    break;
                }
                Err(error) if error.is_retryable() && retries < self.plan.options.retry_budget => {
                    self.recorder.lock().record_retry(input.kind(), &error);
                    self.roll_back(&mut slot).await;
                    let most = 500 << retries.min(6);
                    sleep(Duration::from_micros(random.uniform(0, most) as u64)).await;
                }
                Err(error) => {
                    self.give_up(&mut slot, input, &error, sent_commit).await;
                    break;
                }
            }
        }
        std::mem::forget(guard);
        pool.put(slot);
        Ok(())
    }

    async fn connection<'a>(&self, slot: &'a mut Slot) -> Result<&'a mut dyn Connection, TargetError> {
        let connection = match slot.connection.take() {
            Some(connection) => connection,
            None => {
                let connection = self.dialer.reconnect(slot).await?;
                self.recorder.lock().record_reconnect();
                connection
            }
        };
        Ok(slot.connection.insert(connection).as_mut())
    }

    /// Runs `input` once. Also tells whether it came as far as its COMMIT.
    async fn attempt(
        &self,
        connection: &mut dyn Connection,
        input: &TransactionInput,
    ) -> (Result<TransactionOutcome, TargetError>, bool) {
        let now = self.start_date + self.start.elapsed().as_micros() as i64;
        let mut sent_commit = false;
        let mut note_commit = || {
            sent_commit = true;
            self.committing.fetch_add(1, Relaxed);
        };
        let attempt = async {
            if self.plan.procedures {
                note_commit();
                return procedures::call(connection, input, now).await;
            }
            let mut attempt = TransactionAttempt { connection, isolation: self.plan.options.isolation, now };
            let outcome = attempt.run_without_end(input).await?;
            if outcome != TransactionOutcome::RolledBack {
                note_commit();
            }
            attempt.end(outcome).await
        };
        self.in_flight.fetch_add(1, Relaxed);
        let attempted = self.unless_silent(attempt).await;
        self.in_flight.fetch_sub(1, Relaxed);
        self.committing.fetch_sub(u64::from(sent_commit), Relaxed);
        (attempted, sent_commit)
    }

    /// In a run that expects faults, takes a long silence for a lost connection.
    async fn unless_silent<T>(&self, work: impl Future<Output = Result<T, TargetError>>) -> Result<T, TargetError> {
        if !self.plan.expects_faults {
            return work.await;
        }
        let silence = |_| TargetError::new("08006", format!("a transaction has not ended within {SILENCE_TIMEOUT:?}"));
        timeout(SILENCE_TIMEOUT, work).await.map_err(silence)?
    }

    async fn give_up(&self, slot: &mut Slot, input: &TransactionInput, error: &TargetError, sent_commit: bool) {
        tracing::debug!(kind = input.kind().name(), %error, "given up");
        let is_lost = error.is_connection_failure();
        let may_have_committed = sent_commit && (is_lost || error.is_ambiguous());
        self.recorder.lock().record_error(input.kind(), error, may_have_committed);

        // A node that lacks its storage or a majority may be alone in that.
        let leaves_node = is_lost || error.sqlstate.starts_with("58");
        if leaves_node {
            slot.connection = None;
        }
        self.roll_back(slot).await;
        if leaves_node || error.sqlstate == "53100" {
            sleep(FAILURE_PAUSE).await;
        }
    }

    /// Ends a failed transaction, if need be by dropping its connection. A CALL has ended its own.
    async fn roll_back(&self, slot: &mut Slot) {
        if let Some(connection) = &mut slot.connection
            && !self.plan.procedures
            && self.unless_silent(connection.batch("ROLLBACK")).await.is_err()
        {
            slot.connection = None;
        }
    }
}
