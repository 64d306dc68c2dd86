//! Transactions as closures that are run again.
//!
//! ```text
//!  attempt n: begin ─► closure ─► Ok  ─► commit ─► Ok  ─► done
//!                        │                  └ Err ─┐
//!                        └ Err ─► rollback ────────┴─► retryable? ─ no ─► the error
//!                                                        │ yes, and time is left
//!                                                        └─► pause: random in 0 .. min(1 ms * 2^(n-1), 100 ms)
//! ```
//! An attempt is retried if the closure's own error is retryable or, if the closure swallowed or wrapped it, the
//! failure that keeps the attempt from committing. An attempt that the closure itself has committed is never run again.
//!
//! A closure may read rows speculatively, before they are committed (a contended row). Its own commit fails if they
//! never are, and its error is returned to the caller only after those reads are confirmed. The exception is a call
//! that the closure dropped halfway, after which its session answers nothing.
//!
//! If a commit's outcome is unknown, the deciding ranges are asked by its token until they answer, for [`COMMIT_RESOLVE_TIMEOUT`] at
//! most. A committed attempt is done; an aborted one is run again.

use super::handle::Database;
use super::transaction::Transaction;
use crate::error::{Error, Result, SqlState};
use quorate_net::Backoff;
use quorate_net::runtime::Instant;
use quorate_txn::{CommitToken, Error as TxnError, TxnStatus};
use std::sync::Arc;
use std::time::Duration;

const RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_millis(1), MAX_RETRY_PAUSE);
const MAX_RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long the unknown outcome of a commit is looked up.
const COMMIT_RESOLVE_TIMEOUT: Duration = Duration::from_secs(20);
/// The number of retries that is worth a warning.
const RETRY_WARNING_THRESHOLD: u32 = 5;

/// An async closure whose future has a name, so that it can be required to be `Send`. Implemented for all closures that
/// return futures; there is no need to implement it.
pub trait AsyncFunc<A, R>: Fn(A) -> <Self as AsyncFunc<A, R>>::Fut {
    /// The future that the closure returns.
    type Fut: Future<Output = R>;
}

impl<A, R, F, Fut> AsyncFunc<A, R> for F
where
    F: Fn(A) -> Fut,
    Fut: Future<Output = R>,
{
    type Fut = Fut;
}

/// The isolation level of a transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Isolation {
    /// As if transactions ran one after the other, in the order in which they were seen to end.
    #[default]
    Serializable,
    /// Reads see the state at the beginning; writes to rows that others changed since fail. SQL's REPEATABLE READ.
    Snapshot,
    /// Each statement sees what was committed before it.
    ReadCommitted,
}

/// Called with an error after which a closure is run again, and with the number of the attempt that failed.
pub type RetryHook = Arc<dyn Fn(&Error, u32) + Send + Sync>;

/// The options of a transaction.
#[derive(Clone)]
#[non_exhaustive]
pub struct TxOptions {
    /// The isolation level.
    pub isolation: Isolation,
    /// Whether writes are refused.
    pub read_only: bool,
    /// How long a closure is run again after retryable errors.
    pub deadline: Duration,
    /// The maximum number of times that a closure is run.
    pub max_attempts: u32,
    /// Whether running the closure twice is harmless, so that it may be run again when the outcome of a commit is unknown.
    pub idempotent: bool,
    /// Called with each error after which the closure is run again, and with the number of the attempt that failed.
    pub on_retry: Option<RetryHook>,
}

impl Default for TxOptions {
    fn default() -> TxOptions {
        TxOptions {
            isolation: Isolation::default(),
            read_only: false,
            deadline: Duration::from_secs(10),
            max_attempts: u32::MAX,
            idempotent: false,
            on_retry: None,
        }
    }
}

impl TxOptions {
    /// Sets the isolation level.
    #[must_use]
    pub fn isolation(self, isolation: Isolation) -> TxOptions {
        TxOptions { isolation, ..self }
    }

    /// Makes the transaction read-only.
    #[must_use]
    pub fn read_only(self) -> TxOptions {
        TxOptions { read_only: true, ..self }
    }

    /// Sets how long a closure is retried.
    #[must_use]
    pub fn deadline(self, deadline: Duration) -> TxOptions {
        TxOptions { deadline, ..self }
    }

    /// Sets the maximum number of attempts.
    #[must_use]
    pub fn max_attempts(self, max_attempts: u32) -> TxOptions {
        TxOptions { max_attempts, ..self }
    }

    /// Declares that the closure may run twice without harm.
    #[must_use]
    pub fn idempotent(self) -> TxOptions {
        TxOptions { idempotent: true, ..self }
    }

    /// Sets a hook that is called before each retry.
    #[must_use]
    pub fn on_retry(self, hook: impl Fn(&Error, u32) + Send + Sync + 'static) -> TxOptions {
        TxOptions { on_retry: Some(Arc::new(hook)), ..self }
    }

    pub(super) fn begin_statement(&self) -> &'static str {
        match (self.isolation, self.read_only) {
            (Isolation::Serializable, false) => "BEGIN ISOLATION LEVEL SERIALIZABLE",
            (Isolation::Serializable, true) => "BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY",
            (Isolation::Snapshot, false) => "BEGIN ISOLATION LEVEL REPEATABLE READ",
            (Isolation::Snapshot, true) => "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY",
            (Isolation::ReadCommitted, false) => "BEGIN ISOLATION LEVEL READ COMMITTED",
            (Isolation::ReadCommitted, true) => "BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY",
        }
    }

    fn should_retry(&self, error: &Error) -> bool {
        error.is_retryable() || self.idempotent && error.is_ambiguous()
    }
}

impl std::fmt::Debug for TxOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TxOptions")
            .field("isolation", &self.isolation)
            .field("read_only", &self.read_only)
            .field("deadline", &self.deadline)
            .field("max_attempts", &self.max_attempts)
            .field("idempotent", &self.idempotent)
            .finish_non_exhaustive()
    }
}

impl Database {
    /// Runs a closure in a transaction and commits it; rolls back if the closure fails.
    ///
    /// **The closure may run several times**: after a conflict with another transaction (SQLSTATE 40001, 40P01), or when a
    /// node moves away, it is run again in a new transaction, for up to ten seconds. So it must have no effects outside of
    /// the database. A call on the database itself inside of the closure is a separate transaction; if it needs a lock
    /// of the closure's transaction, it fails with 55P03 instead of waiting forever.
    ///
    /// The closure may see a change of another transaction whose commit is not durable yet. If that commit fails, the
    /// closure is run again too, and its earlier result or error is discarded.
    ///
    /// ```
    /// # async fn example(db: quorate::Database, from: i64, to: i64, amount: i64) -> quorate::Result<()> {
    /// let left: i64 = db
    ///     .transaction(async |tx| {
    ///         tx.execute("UPDATE account SET balance = balance - $2 WHERE id = $1", (from, amount)).await?;
    ///         tx.execute("UPDATE account SET balance = balance + $2 WHERE id = $1", (to, amount)).await?;
    ///         tx.query_one("SELECT balance FROM account WHERE id = $1", (from,)).await
    ///     })
    ///     .await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The closure's own error (wrap errors of other crates with [`Error::user`]); the last retryable error once the time is
    /// over, with [`Error::attempts`]; an [ambiguous](Error::is_ambiguous) error if the ranges that know whether the
    /// commit happened cannot be reached for half a minute.
    pub async fn transaction<T, F>(&self, f: F) -> Result<T>
    where
        for<'r> F: AsyncFn(&'r Transaction) -> Result<T> + AsyncFunc<&'r Transaction, Result<T>, Fut: Send>,
    {
        self.transaction_with(TxOptions::default(), f).await
    }

    /// As [`Database::transaction`], with options.
    ///
    /// # Errors
    /// As [`Database::transaction`].
    pub async fn transaction_with<T, F>(&self, options: TxOptions, f: F) -> Result<T>
    where
        for<'r> F: AsyncFn(&'r Transaction) -> Result<T> + AsyncFunc<&'r Transaction, Result<T>, Fut: Send>,
    {
        let runtime = &self.pool.runtime;
        let until = runtime.now() + options.deadline;
        let mut attempt = 1;
        loop {
            let (error, kept) = match self.run_attempt(&options, attempt, &f).await {
                Ok(value) => return Ok(value),
                Err((error, kept)) => (error.with_attempts(attempt), kept),
            };
            let pause = RETRY_BACKOFF.after_failures(attempt - 1).full_jitter(runtime.random_u64());
            if kept
                || !options.should_retry(&error)
                || attempt >= options.max_attempts
                || would_miss_deadline(runtime.now(), pause, until)
            {
                return Err(error);
            }
            report_retry(&options, &error, attempt);
            runtime.sleep(pause).await;
            attempt += 1;
        }
    }

    /// Runs one attempt. If a retryable failure kept it from committing, that is its error. The flag beside the error
    /// says whether the closure has committed by itself.
    async fn run_attempt<T, F>(&self, options: &TxOptions, attempt: u32, f: &F) -> Result<T, (Error, bool)>
    where
        for<'r> F: AsyncFn(&'r Transaction) -> Result<T> + AsyncFunc<&'r Transaction, Result<T>, Fut: Send>,
    {
        let tx = self.begin_speculative(options, attempt).await.map_err(|error| (error, false))?;
        let inside = &tx;
        match tx.nested_call_detector().run_enclosed(move || call_closure(f, inside)).await {
            Ok(value) => {
                let ended = match tx.commit().await {
                    // The caller's own timeout has ended the wait, so it must not begin anew.
                    Err(error) if crate::session::is_handed_over_commit(&error) => Err(error),
                    Err(error) if error.is_ambiguous() => self.resolve_ambiguous_commit(error).await,
                    ended => ended,
                };
                ended.map(|()| value).map_err(|error| (error, false))
            }
            Err(error) => {
                let error = tx.confirm_speculative_reads().await.err().unwrap_or(error);
                let (cause, kept) = (tx.retryable_or_ambiguous_error().await, tx.is_committed_or_prepared().await);
                if let Err(rollback) = tx.rollback().await {
                    tracing::debug!(%rollback, "a failed transaction was dropped instead of rolled back");
                }
                let cause = cause.filter(|cause| cause.is_retryable() && !error.is_retryable());
                Err((cause.unwrap_or(error), kept))
            }
        }
    }

    async fn begin_speculative(&self, options: &TxOptions, attempt: u32) -> Result<Transaction> {
        let tx = Transaction::begin(self.begin_call().await?, options, attempt).await?;
        tx.allow_speculative_reads().await?;
        Ok(tx)
    }
}

impl Database {
    /// Finds out how a commit ended. If that is not possible, the error is still ambiguous.
    #[crate::boxed]
    async fn resolve_ambiguous_commit(&self, unknown: Error) -> Result<()> {
        let Some(Ok(token)) = unknown.txn_token().map(str::parse::<CommitToken>) else { return Err(unknown) };
        // A database that was closed meanwhile cannot be asked.
        let (Ok(gateway), runtime) = (self.pool.gateway(), &self.pool.runtime) else { return Err(unknown) };
        let until = runtime.now() + COMMIT_RESOLVE_TIMEOUT;
        loop {
            match gateway.client.status(&token).await {
                Ok(TxnStatus::Committed(_)) => return Ok(()),
                Ok(TxnStatus::Aborted) => {
                    let message = "the transaction was aborted while its commit was under way";
                    return Err(Error::new(SqlState::SERIALIZATION_FAILURE, message).with_source(unknown));
                }
                Err(TxnError::Ambiguous) if runtime.now() < until => runtime.sleep(MAX_RETRY_PAUSE).await,
                Ok(TxnStatus::Expired) | Err(_) => return Err(unknown),
            }
        }
    }
}

/// Calls through [`AsyncFunc`], whose future is known to be `Send`.
fn call_closure<'r, T, F>(f: &F, tx: &'r Transaction) -> <F as AsyncFunc<&'r Transaction, Result<T>>>::Fut
where
    F: AsyncFunc<&'r Transaction, Result<T>>,
{
    f(tx)
}

fn would_miss_deadline(now: Instant, pause: Duration, until: Instant) -> bool {
    now + pause >= until
}

fn report_retry(options: &TxOptions, error: &Error, attempt: u32) {
    if attempt > RETRY_WARNING_THRESHOLD {
        tracing::warn!(attempt, %error, "a transaction is run again, and was many times before");
    } else {
        tracing::debug!(attempt, %error, "a transaction is run again");
    }
    if let Some(hook) = &options.on_retry {
        hook(error, attempt);
    }
}
