//! [`Database::migrate`]: applies the steps of a list that a database lacks.
//!
//! ```text
//!   read the record ── nothing is pending ──► done, without a lock or a write
//!        │
//!   BEGIN ─► advisory lock ─► read the record again ─► each pending step, and its row of the record ─► COMMIT
//! ```
//! The transaction is at READ COMMITTED: it sees what the lock's last holder has applied, and it waits for the
//! application's writers instead of failing on them again and again.
//!
//! Invariant: the record is a prefix of every list that is accepted.
//! Invariant: a step does the same whether it is applied alone or with others. Its settings, temporary objects and
//! deferred checks end with it.

use super::handle::Database;
use super::retry::{Isolation, TxOptions};
use super::transaction::Transaction;
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::sql::parser::{StatementKind, parse};
use ring::digest;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

const RECORD_EXISTS: &str = "SELECT pg_catalog.to_regclass('public.quorate_migrations') IS NOT NULL";
const CREATE_RECORD: &str = "CREATE TABLE public.quorate_migrations (
    step bigint PRIMARY KEY,
    name text NOT NULL,
    checksum text NOT NULL,
    applied_at timestamptz NOT NULL DEFAULT now())";
const READ_RECORD: &str = "SELECT name, checksum FROM public.quorate_migrations ORDER BY step";
const EXTEND_RECORD: &str = "INSERT INTO public.quorate_migrations (step, name, checksum) VALUES ($1, $2, $3)";

/// The wait for another program's migration is exempt from the handle's timeouts. The key is "quorate" in ASCII.
const TAKE_LOCK: &str = "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0;
    SELECT pg_catalog.pg_advisory_xact_lock(31935793889113189); RESET ALL";
const END_STEP: &str = "SET CONSTRAINTS ALL IMMEDIATE;
    RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL; CLOSE ALL; DEALLOCATE ALL; DISCARD TEMP";

/// Retries are limited by their number, since one attempt may take hours.
const MAX_ATTEMPTS: u32 = 50;
const RETRY_TIMEOUT: Duration = Duration::from_secs(365 * 24 * 3600);

/// One step of a list.
struct Step {
    name: String,
    /// The text with Unix line endings and without a byte order mark, so that each checkout applies the same.
    sql: String,
    /// The SHA-256 of `sql`, in hexadecimal digits.
    checksum: String,
}

impl Database {
    /// Applies the steps of a list that this database lacks, and returns their names. A step is a name and any number
    /// of SQL statements. Call it at each start; if several programs or nodes do so together, one applies the steps and
    /// the others wait for it.
    ///
    /// All pending steps commit in one transaction, or none does. The table `public.quorate_migrations` records them
    /// with checksums, so append new steps and leave the others as they are. A `SET` lasts until the end of its step.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> quorate::Result<()> {
    /// const MIGRATIONS: &[(&str, &str)] = &[
    ///     ("accounts", "CREATE TABLE account (id int PRIMARY KEY)"), // or include_str!("accounts.sql")
    ///     ("balances", "ALTER TABLE account ADD balance bigint NOT NULL DEFAULT 0"),
    /// ];
    /// let db = quorate::Database::in_memory().await?;
    /// assert_eq!(db.migrate(MIGRATIONS).await?, ["accounts", "balances"]);
    /// assert!(db.migrate(MIGRATIONS).await?.is_empty());
    /// # db.close().await
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ErrorKind::Config`] if a name occurs twice, or if an applied step is missing from the list, has moved or has
    /// changed. Otherwise the error of a step, with its name. A step cannot end the transaction, nor hold a statement
    /// that must run outside of one, such as `CREATE INDEX CONCURRENTLY`.
    pub async fn migrate(&self, steps: &[(impl AsRef<str>, impl AsRef<str>)]) -> Result<Vec<String>> {
        let steps = steps.iter().map(|(name, sql)| Step::new(name.as_ref(), sql.as_ref())).collect();
        self.apply_steps(steps).await
    }

    #[crate::boxed]
    async fn apply_steps(&self, steps: Vec<Step>) -> Result<Vec<String>> {
        let steps = steps.as_slice();
        let applied = self.transaction_with(TxOptions::default().read_only(), async |tx| read_record(tx).await).await?;
        if check_record(steps, &applied.unwrap_or_default())? == steps.len() {
            return Ok(Vec::new());
        }
        let options = TxOptions::default().isolation(Isolation::ReadCommitted).idempotent();
        let options = options.deadline(RETRY_TIMEOUT).max_attempts(MAX_ATTEMPTS);
        self.transaction_with(options, async |tx| apply_pending(tx, steps).await).await
    }
}

/// The names and checksums of the applied steps; `None` if there is no record yet.
async fn read_record(tx: &Transaction) -> Result<Option<Vec<(String, String)>>> {
    if !tx.query_one::<bool>(RECORD_EXISTS, ()).await? {
        return Ok(None);
    }
    tx.query_all(READ_RECORD, ()).await.map(Some)
}

/// Checks that the list begins with the applied steps, and returns their number.
fn check_record(steps: &[Step], applied: &[(String, String)]) -> Result<usize> {
    let refusal = |name: &str, fault: &str, hint: &'static str| {
        Err(Error::of_kind(ErrorKind::Config, format!("migration \"{name}\" {fault}")).with_hint(hint))
    };
    let mut places = BTreeMap::new();
    for (at, step) in steps.iter().enumerate() {
        if places.insert(step.name.as_str(), at).is_some() {
            return refusal(&step.name, "is in the list twice", "Give each step a name of its own.");
        }
    }
    for (at, (name, checksum)) in applied.iter().enumerate() {
        let Some(&place) = places.get(name.as_str()) else {
            let hint = "Run a program that has this step, or put it back into the list.";
            return refusal(name, "has been applied, but is missing from the list", hint);
        };
        if place != at {
            let fault = format!("has been applied as step {}, but is step {} of the list", at + 1, place + 1);
            return refusal(name, &fault, "Keep the order of the applied steps, and add new ones at the end.");
        }
        if steps[at].checksum != *checksum {
            let hint = "Restore its text, and make the change in a new step.";
            return refusal(name, "has changed since it was applied", hint);
        }
    }
    Ok(applied.len())
}

#[crate::boxed]
async fn apply_pending(tx: &Transaction, steps: &[Step]) -> Result<Vec<String>> {
    tx.batch(TAKE_LOCK).await?;
    let done = match read_record(tx).await? {
        Some(applied) => check_record(steps, &applied)?,
        None => tx.batch(CREATE_RECORD).await.map(|()| 0)?,
    };

    // A fault in the text of a late step is found before an earlier one has run for long.
    let pending = &steps[done..];
    let bodies: Vec<_> = pending.iter().map(Step::body).collect::<Result<_>>()?;
    for (at, (step, body)) in pending.iter().zip(bodies).enumerate() {
        let start = body.start;
        tx.batch(&step.sql[body]).await.map_err(|error| step.failure(error, Some(start)))?;
        tx.batch(END_STEP).await.map_err(|error| step.failure(error, None))?;
        tx.reset_constraint_modes().await?;
        let row = (done + at + 1, step.name.as_str(), step.checksum.as_str());
        tx.execute(EXTEND_RECORD, row).await.map_err(|error| step.failure(error, None))?;
    }
    Ok(pending.iter().map(|step| step.name.clone()).collect())
}

impl Step {
    fn new(name: &str, sql: &str) -> Step {
        let sql = sql.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let hash = digest::digest(&digest::SHA256, sql.as_bytes());
        let checksum = hash.as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
        Step { name: name.to_owned(), sql, checksum }
    }

    /// The bytes of the text to run: all but a BEGIN and a COMMIT that enclose the whole, as files for psql often have.
    fn body(&self) -> Result<Range<usize>> {
        use StatementKind::{Begin, Commit, PrepareTransaction, Rollback};
        let statements = parse(&self.sql).map_err(|error| self.failure(error, Some(0)))?;
        let (inner, body) = match statements.as_slice() {
            [first, inner @ .., last]
                if matches!(first.kind, Begin { modes, .. } if modes == Default::default())
                    && matches!(last.kind, Commit { chain: false }) =>
            {
                (inner, first.end..last.start)
            }
            all => (all, 0..self.sql.len()),
        };
        let is_control =
            |kind: &_| matches!(kind, Begin { .. } | Commit { .. } | Rollback { .. } | PrepareTransaction(_));
        let Some(control) = inner.iter().find(|statement| is_control(&statement.kind)) else { return Ok(body) };
        let hint = "Remove this statement: all pending steps run in one transaction.";
        let error = Error::unsupported("a step cannot begin or end a transaction", hint);
        Err(self.failure(error.at(control.start), Some(0)))
    }

    /// The error with the step's name in its message. `start` is the byte of the step's text from which its position
    /// counts.
    fn failure(&self, error: Error, start: Option<usize>) -> Error {
        let before = start.zip(error.position()).and_then(|(start, position)| self.sql.get(..start + position));
        let line = before.map(|text| format!(" at line {}", text.split('\n').count())).unwrap_or_default();
        let message = format!("migration \"{}\" failed{line}: {}", self.name, error.message());
        let mut named = match error.sqlstate() {
            Some(sqlstate) => Error::new(sqlstate, message).with_kind(error.kind()),
            None => Error::of_kind(error.kind(), message),
        };
        if let Some(detail) = error.detail() {
            named = named.with_detail(detail);
        }
        if let Some(context) = error.context() {
            named = named.with_context(context);
        }
        if let Some(hint) = error.hint() {
            named = named.with_hint(hint.to_owned());
        } else if error.is(SqlState::ACTIVE_SQL_TRANSACTION) {
            named = named
                .with_hint("Steps run in a transaction. Leave CONCURRENTLY out, or run the statement after migrate.");
        }
        named.with_source(error)
    }
}
