//! Transaction closures that return the application's own error, without `async`.

use super::{Database, Transaction};
use crate::database::retry::{Attempts, TxOptions};
use crate::error::Error;
use std::future::ready;

impl Database {
    /// Like `transaction`, for a closure that returns the application's own error; see
    /// [`crate::Database::try_transaction`].
    pub fn try_transaction<T, E>(&self, f: impl FnMut(&Transaction) -> Result<T, E>) -> Result<T, E>
    where
        E: From<Error> + 'static,
    {
        self.try_transaction_with(TxOptions::default(), f)
    }

    /// Like `try_transaction`, with options; see [`crate::Database::try_transaction_with`].
    pub fn try_transaction_with<T, E>(
        &self,
        options: TxOptions,
        mut f: impl FnMut(&Transaction) -> Result<T, E>,
    ) -> Result<T, E>
    where
        E: From<Error> + 'static,
    {
        self.driver.wait(async {
            let mut attempts = Attempts::new(&self.inner, options);
            loop {
                let tx = attempts.begin().await?;
                let inside = Transaction { inner: tx.second_handle(), driver: self.driver.clone() };
                let returned = tx.nested_call_detector().run_enclosed(|| ready(f(&inside))).await;
                drop(inside);
                if let Some(outcome) = attempts.finish(tx, returned).await {
                    return Ok(outcome);
                }
            }
        })?
    }
}
