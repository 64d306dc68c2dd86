//! [`Database::try_transaction`]: closures that lend their captured variables to their future.
//!
//! Such a closure is an `AsyncFnMut`, whose future stable Rust cannot name in a bound. Nor can the compiler infer that
//! the future is `Send` once the closure borrows. But each async closure is also a `FnOnce`, whose future has a name
//! and runs the same body. So the bound is put on that future, and [`ClosureFuture`] carries it over.

use super::{Attempts, TxOptions};
use crate::database::{Database, Transaction};
use crate::error::Error;
use futures::future::LocalBoxFuture;
use std::pin::Pin;
use std::task::{Context, Poll};

/// An async closure whose future has a name, so that it can be required to be `Send`. Implemented for all closures that
/// return futures; there is no need to implement it.
pub trait AsyncFuncOnce<A>: FnOnce(A) -> <Self as AsyncFuncOnce<A>>::Fut {
    /// The future that the closure returns.
    type Fut: Future;
}

impl<A, F: FnOnce(A) -> Fut, Fut: Future> AsyncFuncOnce<A> for F {
    type Fut = Fut;
}

impl Database {
    /// Like [`Database::transaction`], for a closure that owns or changes the variables that it captures, or returns
    /// the application's own error.
    ///
    /// **The closure may run several times.** It runs again whenever a conflict has failed its transaction, even if it
    /// has wrapped or ignored that error. Changes to captured variables are not undone in between, and may stem from
    /// reads that were never confirmed. So return results from the closure instead of storing them.
    ///
    /// ```
    /// # type AppError = Box<dyn std::error::Error + Send + Sync>;
    /// # async fn example(db: quorate::Database, owner: String) -> Result<(), AppError> {
    /// let withdraw = "UPDATE account SET balance = balance - 10 WHERE owner = $1 RETURNING balance";
    /// db.try_transaction(async move |tx| {
    ///     let left: i64 = tx.query_one(withdraw, (&owner,)).await?;
    ///     if left < 0 { Err(AppError::from("overdrawn")) } else { Ok(()) }
    /// })
    /// .await?;
    /// # Ok(())
    /// # }
    /// ```
    /// If nothing else names the type of the error, write `async |tx| -> Result<_, AppError> { ... }`.
    ///
    /// # Errors
    /// The closure's own error, or an error of [`Database::transaction`] converted by `From`.
    pub async fn try_transaction<T, E, F>(&self, f: F) -> Result<T, E>
    where
        // The compiler quotes the next line when it cannot infer the type.
        E: From<Error> + 'static, // Name it in the closure: `async |tx| -> Result<_, AppError> { ... }`
        for<'r> F: AsyncFnMut(&'r Transaction) -> Result<T, E> + AsyncFuncOnce<&'r Transaction, Fut: Send>,
        F: Send + Sync,
    {
        self.try_transaction_with(TxOptions::default(), f).await
    }

    /// As [`Database::try_transaction`], with options.
    ///
    /// # Errors
    /// As [`Database::try_transaction`].
    pub async fn try_transaction_with<T, E, F>(&self, options: TxOptions, mut f: F) -> Result<T, E>
    where
        E: From<Error> + 'static, // Name it in the closure: `async |tx| -> Result<_, AppError> { ... }`
        for<'r> F: AsyncFnMut(&'r Transaction) -> Result<T, E> + AsyncFuncOnce<&'r Transaction, Fut: Send>,
        F: Send + Sync,
    {
        let mut attempts = Attempts::new(self, options);
        loop {
            let tx = attempts.begin().await?;
            let returned = tx.nested_call_detector().run_enclosed(|| ClosureFuture::new(&mut f, &tx)).await;
            if let Some(outcome) = attempts.finish(tx, returned).await {
                return outcome;
            }
        }
    }
}

/// One call of a closure. It is `Send`, so a closure whose body is not must be refused:
///
/// ```compile_fail
/// # async fn example(db: quorate::Database, mut counts: Vec<i32>) -> quorate::Result<i32> {
/// db.try_transaction(async move |tx| {
///     let count = std::cell::Cell::from_mut(&mut counts[0]);
///     tx.batch("").await?;
///     Ok(count.get())
/// })
/// .await
/// # }
/// ```
struct ClosureFuture<'a, R>(LocalBoxFuture<'a, R>);

impl<'a, R: 'a> ClosureFuture<'a, R> {
    fn new<F>(f: &'a mut F, tx: &'a Transaction) -> ClosureFuture<'a, R>
    where
        for<'r> F: AsyncFnMut(&'r Transaction) -> R + AsyncFuncOnce<&'r Transaction, Fut: Send>,
        F: Send + Sync,
    {
        ClosureFuture(Box::pin(call_by_reference(f, tx)))
    }
}

/// Calls through `AsyncFnMut`. Beside a bound of `FnOnce`, the call would consume the closure.
async fn call_by_reference<R>(f: &mut impl AsyncFnMut(&Transaction) -> R, tx: &Transaction) -> R {
    f(tx).await
}

// SAFETY: `new` is the only constructor. The future holds `tx`, which is `Sync`; references to the closure and its
// captured variables, which are `Send` and `Sync`; and the state of the closure's body. The future of `FnOnce` has the
// same body, and is `Send`. Stable Rust implements these traits only for functions, closures and pointers to them, so
// the two calls cannot differ otherwise. The output is returned by the poll that makes it, and is never stored.
#[expect(unsafe_code, reason = "stable Rust cannot require the future of an `AsyncFnMut` to be `Send`")]
unsafe impl<R> Send for ClosureFuture<'_, R> {}

impl<R> Future for ClosureFuture<'_, R> {
    type Output = R;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<R> {
        self.0.as_mut().poll(context)
    }
}
