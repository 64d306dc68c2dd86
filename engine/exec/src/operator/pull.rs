//! The call that all operators share: one batch of rows, on its way.
//!
//! Whatever an operator does, it asks the one below it for rows, or the one above asks it. So this is where a statement is
//! stopped, lets others run, and finds the stack for one more operator.

use crate::Row;
use futures::future::BoxFuture;
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_types::stack;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

/// The next rows of an operator; `None` at the end.
pub struct Pull<'s> {
    rows: Option<BoxFuture<'s, Result<Option<Vec<Row>>>>>,
    started: bool,
}

impl<'s> Pull<'s> {
    /// What `rows` gives.
    pub fn new(rows: BoxFuture<'s, Result<Option<Vec<Row>>>>) -> Pull<'s> {
        Pull { rows: Some(rows), started: false }
    }

    /// The end.
    pub fn ended() -> Pull<'s> {
        Pull { rows: None, started: true }
    }
}

impl Future for Pull<'_> {
    type Output = Result<Option<Vec<Row>>>;

    fn poll(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Self::Output> {
        // Only once: a deep tree could use up each turn on its way back down to the operator that works.
        if !self.started {
            ready!(interrupt::poll_turn(1, task))?;
            self.started = true;
        }
        let Some(rows) = &mut self.rows else { return Poll::Ready(Ok(None)) };
        let rows = ready!(stack::deeper(|| rows.as_mut().poll(task)))?;
        interrupt::spend(rows.as_ref().map_or(0, Vec::len))?;
        Poll::Ready(Ok(rows))
    }
}

/// A statement that is given up in the middle drops all operators that wait for each other, one inside the other.
impl Drop for Pull<'_> {
    fn drop(&mut self) {
        if let Some(rows) = self.rows.take() {
            stack::deeper(|| drop(rows));
        }
    }
}
