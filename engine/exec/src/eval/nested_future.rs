//! The future of one level of a recursion through routines.

use futures::future::BoxFuture;
use quorate_types::stack;
use std::future::Future;
use std::pin::Pin;
use std::task::Poll;

/// One level of a recursion of futures. It makes sure of enough stack when it is polled and dropped.
pub struct NestedFuture<'a, T>(Option<BoxFuture<'a, T>>);

pub(crate) fn deeper<'a, F: Future + Send + 'a>(make: impl FnOnce() -> F) -> NestedFuture<'a, F::Output> {
    let future: BoxFuture<'a, F::Output> = stack::with_enough_stack(|| Box::pin(make()));
    NestedFuture(Some(future))
}

impl<T> Future for NestedFuture<'_, T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, task: &mut std::task::Context<'_>) -> Poll<T> {
        self.0.as_mut().map_or(Poll::Pending, |future| stack::with_enough_stack(|| future.as_mut().poll(task)))
    }
}

impl<T> Drop for NestedFuture<'_, T> {
    fn drop(&mut self) {
        let future = self.0.take();
        stack::with_enough_stack(|| drop(future));
    }
}
