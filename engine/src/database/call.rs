//! One call on a connection (a session with its prepared statements), and the methods that [`Database`], [`Transaction`] and
//! [`Session`] share.
//!
//! [`Database`]: super::Database
//! [`Transaction`]: super::Transaction
//! [`Session`]: super::Session

use super::connection::{Connection, ConnectionGuard, ConnectionState};
use super::from_row::FromRow;
use super::named::NumberedSql;
use super::outcome::StatementOutcome;
use super::params::Params;
use super::pool::ConnectionPool;
use super::rows::Rows;
use super::statement::{Statement, StatementSource};
use crate::error::{Error, Result, SqlState};
use crate::session::TransactionStatus;
use std::sync::Arc;

/// One use of a connection.
pub(super) struct ConnectionCall {
    pub(super) connection: Arc<Connection>,
    /// The pool to which the connection returns after the call, if it came from one.
    pub(super) home: Option<Arc<ConnectionPool>>,
    /// Whether it belongs to a transaction, outside of which it must not run.
    pub(super) in_transaction: bool,
}

impl ConnectionCall {
    /// Waits for the connection, to run a text on it.
    pub(super) async fn lock(&self, sql: &str) -> Result<ConnectionGuard<'_>> {
        let inner = self.connection.lock().await?;
        if self.in_transaction && inner.status() == TransactionStatus::Idle && !begins_block(sql) {
            return Err(transaction_ended_error());
        }
        Ok(inner)
    }

    /// Runs a statement to its end, and returns what `read` makes of its result.
    pub(super) async fn run<T>(
        self,
        source: StatementSource<'_>,
        params: impl Params,
        read: fn(&mut StatementOutcome) -> Result<T>,
    ) -> Result<T> {
        let mut buffers = self.connection.buffers(params);
        let mut inner = self.lock(source.sql).await?;
        let ran = inner.run(source, &mut buffers).await;
        if ran.is_ok() && self.home.is_some() {
            check_pooled(&inner)?;
        }
        // This saves the second lock that `end` would take.
        let is_reusable = self.home.is_some() && inner.recycle();
        drop(inner);
        let result = ran.and_then(|()| read(&mut buffers.outcome));
        self.connection.recycle_buffers(buffers);
        if is_reusable && let Some(pool) = self.home {
            pool.keep_idle(self.connection);
        }
        result
    }

    /// Parses and analyses a statement.
    #[crate::boxed]
    pub(super) async fn prepare(self, sql: &str) -> Result<Statement> {
        let numbered = NumberedSql::of(sql);
        let prepared = self.connection.lock().await?.prepare(&numbered.sql).await;
        self.end();
        prepared.map(|prepared| Statement::new(sql, prepared))
    }

    /// Runs a text with any number of statements.
    #[crate::boxed]
    pub(super) async fn run_batch(self, sql: &str) -> Result<()> {
        let mut inner = self.lock(sql).await?;
        let outcome = inner.run_batch(sql).await;
        let open = self.home.is_some() && inner.status() != TransactionStatus::Idle;
        drop(inner);
        self.end();
        if open && outcome.is_ok() { Err(open_block_error()) } else { outcome }
    }

    /// Starts a statement whose rows come later.
    pub(super) async fn stream<T: FromRow>(self, source: StatementSource<'_>, params: impl Params) -> Result<Rows<T>> {
        let mut buffers = self.connection.buffers(params);
        let mut inner = self.lock(source.sql).await?;
        let started = inner.start(source, &mut buffers.arguments).await;
        let context = started.as_ref().ok().and_then(|execution| inner.text_context(execution));
        drop(inner);
        self.connection.recycle_buffers(buffers);
        match started {
            Ok(execution) => Rows::new(self, execution, context),
            Err(error) => {
                self.end();
                Err(error)
            }
        }
    }

    /// Ends the call, and returns a pooled connection to its pool, unless it is unclean or rows still use it.
    pub(super) fn end(self) {
        if let Some(pool) = self.home
            && Arc::strong_count(&self.connection) == 1
            && self.connection.lock_now().is_some_and(|mut inner| inner.recycle())
        {
            pool.keep_idle(self.connection);
        }
    }
}

/// Refuses statements that change their session on a pooled connection, since the next call may get another connection.
fn check_pooled(inner: &ConnectionState) -> Result<()> {
    if inner.status() != TransactionStatus::Idle {
        return Err(open_block_error());
    }
    if inner.has_session_changes() {
        let hint = "Use Database::session, whose calls share one session, or Builder::setting for all sessions.";
        return Err(Error::unsupported("this statement changes a session, and calls on a database share none", hint));
    }
    Ok(())
}

/// The error for a call after an SQL COMMIT or ROLLBACK has ended the transaction: the call would run outside of it.
pub(super) fn transaction_ended_error() -> Error {
    Error::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, "the transaction was ended by a statement of its own")
        .with_hint("Begin another one.")
}

fn begins_block(sql: &str) -> bool {
    let word = sql.trim_start().split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
    word.eq_ignore_ascii_case("begin") || word.eq_ignore_ascii_case("start")
}

fn open_block_error() -> Error {
    let hint = "Use Database::transaction or Database::begin.";
    Error::unsupported("a transaction block cannot stay open after a call on a database", hint)
}

/// The methods that run statements, for a type with `async fn call(&self) -> Result<Call>`.
macro_rules! statement_methods {
    ($type:ident) => {
        impl $type {
            /// Runs a statement and returns how many rows it changed; rows that it returns are discarded.
            ///
            /// # Errors
            /// The statement failed, or its parameters do not fit.
            pub async fn execute(&self, sql: impl ToStatement, params: impl Params) -> Result<u64> {
                self.begin_call().await?.run(StatementSource::of(&sql), params, |outcome| Ok(outcome.affected)).await
            }

            /// Starts a query whose rows are streamed. Dropping them cancels the query.
            ///
            /// # Errors
            /// The query failed, its parameters do not fit, or its columns are not those of `T`.
            pub async fn query<T: FromRow>(&self, sql: impl ToStatement, params: impl Params) -> Result<Rows<T>> {
                self.begin_call().await?.stream(StatementSource::of(&sql), params).await
            }

            /// Runs a query and returns all of its rows.
            ///
            /// # Errors
            /// As for `query`; [`ErrorKind::Decode`](crate::error::ErrorKind::Decode) if a value does not fit.
            pub async fn query_all<T: FromRow>(&self, sql: impl ToStatement, params: impl Params) -> Result<Vec<T>> {
                self.begin_call().await?.run(StatementSource::of(&sql), params, StatementOutcome::all).await
            }

            /// Runs a query and returns its only row.
            ///
            /// # Errors
            /// As for `query_all`; [`ErrorKind::NoRows`](crate::error::ErrorKind::NoRows),
            /// [`ErrorKind::TooManyRows`](crate::error::ErrorKind::TooManyRows).
            pub async fn query_one<T: FromRow>(&self, sql: impl ToStatement, params: impl Params) -> Result<T> {
                self.begin_call().await?.run(StatementSource::of(&sql), params, StatementOutcome::one).await
            }

            /// Runs a query and returns its only row, if it has one.
            ///
            /// # Errors
            /// As for `query_all`; [`ErrorKind::TooManyRows`](crate::error::ErrorKind::TooManyRows).
            pub async fn query_opt<T: FromRow>(&self, sql: impl ToStatement, params: impl Params) -> Result<Option<T>> {
                self.begin_call().await?.run(StatementSource::of(&sql), params, StatementOutcome::optional).await
            }

            /// Runs a text of several statements, without parameters, as one transaction unless it says otherwise. On a
            /// [`Database`](crate::Database), a `SET` or a temporary table lasts only to the end of the text.
            ///
            /// # Errors
            /// The first statement that failed; nothing of its transaction happened.
            pub async fn batch(&self, sql: &str) -> Result<()> {
                self.begin_call().await?.run_batch(sql).await
            }

            /// Parses and analyses a statement, to learn its parameters and columns and to find its errors early.
            /// Running the plain text many times is nearly as fast, since each session prepares a text once
            /// automatically.
            ///
            /// # Errors
            /// The statement is invalid.
            pub async fn prepare(&self, sql: &str) -> Result<Statement> {
                self.begin_call().await?.prepare(sql).await
            }

            /// Runs `COPY ... FROM STDIN` on what `data` yields, such as a `&[u8]` or a `tokio::fs::File`, and returns the
            /// number of rows. It is not run again after a conflict, since the data can be read only once.
            ///
            /// # Errors
            /// The text is not such a COPY, `data` cannot be read, or a line is refused
            /// ([`Error::context`](crate::Error::context) names it). No row is kept then.
            pub async fn copy_in(&self, sql: &str, data: impl tokio::io::AsyncRead) -> Result<u64> {
                self.begin_call().await?.copy_in(sql, data).await
            }

            /// Runs `COPY ... TO STDOUT` into `out`, such as a `&mut Vec<u8>` or a `tokio::fs::File`, flushes it, and returns
            /// the number of rows.
            ///
            /// # Errors
            /// The text is not such a COPY, its query failed, or `out` cannot be written.
            pub async fn copy_out(&self, sql: &str, out: impl tokio::io::AsyncWrite) -> Result<u64> {
                self.begin_call().await?.copy_out(sql, out).await
            }
        }
    };
}

pub(super) use statement_methods;
