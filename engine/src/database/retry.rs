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
//! never are, and its error is returned to the caller only after those reads are confirmed.
//!
//! If a commit's outcome is unknown, the deciding ranges are asked by its token until they answer, for [`COMMIT_RESOLVE_TIMEOUT`] at
//! most. A committed attempt is done; an aborted one is run again.

mod lending;

pub use lending::AsyncFuncOnce;

use super::handle::Database;
use super::transaction::Transaction;
use crate::error::{Error, Result, SqlState};
use quorate_net::Backoff;
use quorate_net::runtime::Instant;
use quorate_txn::{CommitToken, Error as TxnError, TxnStatus};
use std::any::Any;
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
#[diagnostic::on_unimplemented(
    message = "`transaction` cannot run this closure",
    note = "write `async |tx| {{ ... }}`, which only borrows its variables and returns a `quorate::Result`",
    note = "use `try_transaction` for a closure that owns or changes its variables, or returns another error"
)]
pub trait AsyncFunc<A, R>: Fn(A) -> <Self as AsyncFunc<A, R>>::Fut {
    /// The future that the closure returns.
    type Fut: Future<Output = R>;
}

#[diagnostic::do_not_recommend]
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
    /// The closure can only borrow its variables. [`Database::try_transaction`] takes one that owns or changes them, or
    /// that returns the application's own error.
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
        let mut attempts = Attempts::new(self, options);
        loop {
            let tx = attempts.begin().await?;
            let returned = tx.nested_call_detector().run_enclosed(|| call_closure(&f, &tx)).await;
            if let Some(outcome) = attempts.finish(tx, returned).await {
                return outcome;
            }
        }
    }
}

/// The attempts of one closure. Each kind of closure is called in its own way, between `begin` and `finish`.
pub(super) struct Attempts<'a> {
    db: &'a Database,
    options: TxOptions,
    until: Instant,
    /// The number of the current attempt, from 1.
    number: u32,
}

impl<'a> Attempts<'a> {
    pub(super) fn new(db: &'a Database, options: TxOptions) -> Attempts<'a> {
        Attempts { db, until: db.pool.runtime.now() + options.deadline, options, number: 1 }
    }

    /// Begins the transaction of the next attempt.
    pub(super) async fn begin(&mut self) -> Result<Transaction> {
        loop {
            match self.begin_speculative().await {
                Ok(tx) => return Ok(tx),
                Err(error) => self.wait_for_retry(error).await?,
            }
        }
    }

    async fn begin_speculative(&self) -> Result<Transaction> {
        let tx = Transaction::begin(self.db.begin_call().await?, &self.options, self.number).await?;
        tx.allow_speculative_reads().await?;
        Ok(tx)
    }

    /// Ends an attempt whose closure has returned. Gives the outcome for the caller, or `None` if another attempt is
    /// due.
    pub(super) async fn finish<T, E>(&mut self, tx: Transaction, returned: Result<T, E>) -> Option<Result<T, E>>
    where
        E: From<Error> + 'static,
    {
        let error = match returned {
            Ok(value) => match self.commit(tx).await {
                Ok(()) => return Some(Ok(value)),
                Err(error) => error,
            },
            Err(error) => {
                // Only an `Error` can be inspected. The transaction knows the failure that another type may have
                // wrapped.
                let mut own = Some(error);
                let known = (&mut own as &mut dyn Any).downcast_mut::<Option<Error>>().and_then(Option::take);
                match roll_back(tx, known).await {
                    (None, _) => return own.map(Err),
                    (Some(error), true) => return Some(Err(error.with_attempts(self.number).into())),
                    (Some(error), false) => error,
                }
            }
        };
        self.wait_for_retry(error).await.err().map(|error| Err(error.into()))
    }

    async fn commit(&self, tx: Transaction) -> Result<()> {
        match tx.commit().await {
            // The caller's own timeout has ended the wait, so it must not begin anew.
            Err(error) if crate::session::is_handed_over_commit(&error) => Err(error),
            Err(error) if error.is_ambiguous() => self.db.resolve_ambiguous_commit(error).await,
            ended => ended,
        }
    }

    /// Pauses before the next attempt, or returns the error if there is to be none.
    #[crate::boxed]
    async fn wait_for_retry(&mut self, error: Error) -> Result<()> {
        let runtime = &self.db.pool.runtime;
        let error = error.with_attempts(self.number);
        let pause = RETRY_BACKOFF.after_failures(self.number - 1).full_jitter(runtime.random_u64());
        if !self.options.should_retry(&error)
            || self.number >= self.options.max_attempts
            || would_miss_deadline(runtime.now(), pause, self.until)
        {
            return Err(error);
        }
        report_retry(&self.options, &error, self.number);
        runtime.sleep(pause).await;
        self.number += 1;
        Ok(())
    }
}

/// Rolls back the attempt of a closure that has failed, and returns the error that counts: a retryable failure that
/// kept it from committing, a failure to confirm its reads, or `error`. The flag says whether the closure has committed
/// by itself.
#[crate::boxed]
async fn roll_back(tx: Transaction, error: Option<Error>) -> (Option<Error>, bool) {
    let error = tx.confirm_speculative_reads().await.err().or(error);
    let cause = tx.retryable_or_ambiguous_error().await.filter(Error::is_retryable);
    let kept = tx.is_committed_or_prepared().await;
    if let Err(rollback) = tx.rollback().await {
        tracing::debug!(%rollback, "a failed transaction was dropped instead of rolled back");
    }
    if error.as_ref().is_some_and(Error::is_retryable) { (error, kept) } else { (cause.or(error), kept) }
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
