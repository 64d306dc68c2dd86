//! The admission of one transaction, and the slots of its statements.

use super::wait::capture_wait_reason;
use super::{AdmissionControl, WaitReason};
use quorate_net::runtime::Instant;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

/// A statement that has computed for this long takes no more slots: it gives way to short ones, and must not keep them out.
const LONG_STATEMENT_THRESHOLD: Duration = Duration::from_millis(10);
/// The most that one poll adds to that, since it may only have been preempted.
const MAX_CHARGED_POLL_TIME: Duration = Duration::from_millis(2);

/// An open transaction, as admission control knows it.
#[derive(Debug)]
pub struct AdmissionTicket {
    admission: Arc<AdmissionControl>,
    /// Its number among the slots and in the queue, while it may be in either.
    number: Option<u64>,
    /// The end of the time in which it takes slots; `None` before its first one.
    counted_until: Option<Instant>,
    /// The beginning of its wait for work, if it has a slot for one.
    waits_since: Option<Instant>,
    /// The time that the running statement has computed while the gateway was crowded.
    computed: Duration,
}

impl AdmissionTicket {
    /// The ticket of a new transaction. If the gateway [is crowded](AdmissionControl::may_be_saturated) with it, the transaction must
    /// [wait for a slot](AdmissionTicket::wait_for_slot) or be [exempt](AdmissionTicket::exempt).
    #[inline]
    pub fn new(admission: &Arc<AdmissionControl>) -> AdmissionTicket {
        admission.open.fetch_add(1, Ordering::Relaxed);
        let admission = admission.clone();
        AdmissionTicket { admission, number: None, counted_until: None, waits_since: None, computed: Duration::ZERO }
    }

    /// Lets the transaction run without slots, so that those which skip the queue cannot starve it.
    pub fn exempt(&mut self) {
        self.counted_until = Some(self.admission.runtime.now());
    }

    /// Waits for the transaction's first slot. Returns `false` if that takes longer than `limit`.
    #[crate::boxed]
    pub async fn wait_for_slot(&mut self, session: i32, limit: Option<Duration>) -> bool {
        let (admission, runtime) = (self.admission.clone(), self.admission.runtime.clone());
        let (turn, needs_check) = {
            let mut slots = admission.slots.lock();
            let number = *self.number.insert(slots.next_number());
            let turn = slots.acquire_or_enqueue(number, session, admission.limit(), runtime.now());
            let needs_check = turn.is_some() && !std::mem::replace(&mut slots.is_checked, true);
            (turn, needs_check)
        };
        if needs_check {
            drop(runtime.spawn(admission.clone().check_expiry()));
        }
        let is_granted = match (turn, limit) {
            (None, _) => true,
            (Some(turn), None) => turn.await.is_ok(),
            (Some(turn), Some(limit)) => runtime.timeout(limit, turn).await.is_some(),
        };
        if !is_granted {
            admission.slots.lock().totals.refused += 1;
            self.leave();
            return false;
        }
        self.waits_since = Some(runtime.now());
        yield_to_ready_tasks().await;
        true
    }

    /// Runs a statement of the transaction, which has a slot as long as it waits for work.
    pub fn run<F: Future>(&mut self, mut statement: Pin<&mut F>) -> impl Future<Output = F::Output> {
        self.computed = Duration::ZERO;
        poll_fn(move |task| {
            if self.number.is_none() && !self.admission.may_be_saturated() {
                return statement.as_mut().poll(task);
            }
            self.poll_with_slot(statement.as_mut(), task)
        })
    }

    /// Polls the statement, and then takes, renews or frees its slot.
    #[cold]
    fn poll_with_slot<F: Future>(&mut self, statement: Pin<&mut F>, task: &mut Context<'_>) -> Poll<F::Output> {
        let began = self.admission.runtime.now();
        let (polled, wait) = capture_wait_reason(|| statement.poll(task));
        let (now, mut slots) = (self.admission.runtime.now(), self.admission.slots.lock());
        if let Some(since) = self.waits_since.take() {
            slots.timeout.record_wait(began - since);
        }
        self.computed += MAX_CHARGED_POLL_TIME.min(now - began);
        let counted_until = *self.counted_until.get_or_insert(now + slots.timeout.transaction_slot_period());
        let until = counted_until.min(now + slots.timeout.slot_hold_time(wait));
        if polled.is_pending() && now < until && self.computed < LONG_STATEMENT_THRESHOLD {
            let number = *self.number.get_or_insert_with(|| slots.next_number());
            slots.take(number, until);
            self.waits_since = (wait == WaitReason::Work).then_some(now);
        } else if let Some(number) = self.number.take() {
            slots.release_or_dequeue(number, self.admission.limit(), now);
        }
        polled
    }

    #[inline]
    fn leave(&mut self) {
        if let Some(number) = self.number.take() {
            self.admission.slots.lock().release_or_dequeue(
                number,
                self.admission.limit(),
                self.admission.runtime.now(),
            );
        }
    }
}

impl Drop for AdmissionTicket {
    #[inline]
    fn drop(&mut self) {
        self.leave();
        self.admission.open.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Puts the task at the end of its worker's queue. Statements that stand there have no slots, since they have not begun. But a new
/// transaction that waits behind them with its slot makes the length of that queue count.
async fn yield_to_ready_tasks() {
    let mut has_yielded = false;
    // Tokio may run a task that has called `yield_now` ahead of the others.
    let yielding = poll_fn(|task| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        task.waker().wake_by_ref();
        Poll::Pending
    });
    yielding.await;
}
