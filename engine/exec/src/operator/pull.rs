//! `NextRows`: the future through which every operator returns its next batch of rows.
//!
//! All work in a plan passes through these calls. So this is where a statement is cancelled, yields to other tasks, and
//! gets the stack for one more operator.

use crate::Row;
use futures::future::BoxFuture;
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_types::stack;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

/// The next rows of an operator; `None` at the end.
pub struct NextRows<'s> {
    rows: Option<BoxFuture<'s, Result<Option<Vec<Row>>>>>,
    started: bool,
}

impl<'s> NextRows<'s> {
    /// Wraps the future of a batch.
    pub fn new(rows: BoxFuture<'s, Result<Option<Vec<Row>>>>) -> NextRows<'s> {
        NextRows { rows: Some(rows), started: false }
    }

    /// A pull that returns the end at once.
    pub fn ended() -> NextRows<'s> {
        NextRows { rows: None, started: true }
    }
}

impl Future for NextRows<'_> {
    type Output = Result<Option<Vec<Row>>>;

    fn poll(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Self::Output> {
        // Only once: a deep tree could use up each turn on its way back down to the operator that works.
        if !self.started {
            ready!(interrupt::poll_spend_and_yield(1, task))?;
            self.started = true;
        }
        let Some(rows) = &mut self.rows else { return Poll::Ready(Ok(None)) };
        let rows = ready!(stack::with_enough_stack(|| rows.as_mut().poll(task)))?;
        interrupt::spend(rows.as_ref().map_or(0, Vec::len))?;
        Poll::Ready(Ok(rows))
    }
}

/// Abandoning a statement midway drops the futures of all nested operators, recursively.
impl Drop for NextRows<'_> {
    fn drop(&mut self) {
        if let Some(rows) = self.rows.take() {
            stack::with_enough_stack(|| drop(rows));
        }
    }
}
