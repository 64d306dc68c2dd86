//! Small transactions that run beside that of a statement.

use futures::future::BoxFuture;
use quorate_txn::{Client, Transaction, TxnOptions};
use quorate_types::error::{Error, Result};

/// Attempts at a block before giving up.
const MAX_ATTEMPTS: u32 = 64;

/// Runs a small transaction of its own until it commits.
pub async fn run_txn_with_retries<T>(
    client: &Client,
    body: impl for<'t> Fn(&'t mut Transaction) -> BoxFuture<'t, Result<T>>,
) -> Result<T> {
    let mut options = TxnOptions::default();
    let mut attempt = 0;
    loop {
        attempt += 1;
        let mut txn = client.begin(options).await?;
        let result = match body(&mut txn).await {
            Ok(value) => txn.commit().await.map(|_| value).map_err(Error::from),
            Err(error) => {
                txn.rollback().await;
                Err(error)
            }
        };
        match result {
            Err(error) if error.is_retryable() && attempt < MAX_ATTEMPTS => options.start = Some(txn.start_id()),
            other => return other,
        }
    }
}
