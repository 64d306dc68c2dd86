//! [`Executor`]: one trait over a database, a session and a transaction.
//!
//! The methods are in the supertrait [`ExecutorMethods`]. Generic code finds them through its bound, and importing
//! [`Executor`] brings none of them into scope. So a call on a known type always means that type's own method.

// The futures are boxed: the compiler cannot prove the `impl Future` of a trait `Send` once an argument borrows.

use super::{Database, FromRow, Params, Rows, Session, Statement, ToStatement, Transaction};
use crate::error::Result;
use futures::future::BoxFuture;
use std::convert::identity;
use std::ops::Deref;
use tokio::io::{AsyncRead, AsyncWrite};

/// A [`Database`], a [`Session`], a [`Transaction`], or a pointer to one, such as a reference or an `Arc`. It has the
/// methods of [`ExecutorMethods`]. Other types cannot implement it.
///
/// ```
/// async fn find_user(db: &impl quorate::Executor, name: &str) -> quorate::Result<Option<i64>> {
///     db.query_opt("SELECT id FROM users WHERE name = $1", (name,)).await
/// }
///
/// # async fn example(db: quorate::Database) -> quorate::Result<()> {
/// find_user(&db, "Ann").await?;
/// db.transaction(async |tx| find_user(tx, "Bob").await).await?;
/// # Ok(())
/// # }
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot run statements",
    note = "pass a `quorate::Database`, `Session` or `Transaction`; `quorate::blocking` has an `Executor` of its own"
)]
pub trait Executor: ExecutorMethods {}

#[diagnostic::do_not_recommend]
impl<T: ExecutorMethods> Executor for T {}

pub(super) mod sealed {
    /// Keeps other crates from implementing the traits, which can therefore gain methods.
    pub trait Sealed {}

    impl<P: std::ops::Deref<Target: Sealed>> Sealed for P {}
}

/// The methods of an [`Executor`]. There is no need to import this trait.
pub trait ExecutorMethods: sealed::Sealed + Send + Sync {
    /// Runs a statement and returns how many rows it changed; see [`Database::execute`].
    fn execute<'a>(&'a self, sql: impl ToStatement + 'a, params: impl Params + 'a) -> BoxFuture<'a, Result<u64>>;

    /// Starts a query whose rows are streamed; see [`Database::query`].
    fn query<'a, T: FromRow + 'a>(
        &'a self,
        sql: impl ToStatement + 'a,
        params: impl Params + 'a,
    ) -> BoxFuture<'a, Result<Rows<T>>>;

    /// Returns all rows of a query; see [`Database::query_all`].
    fn query_all<'a, T: FromRow + 'a>(
        &'a self,
        sql: impl ToStatement + 'a,
        params: impl Params + 'a,
    ) -> BoxFuture<'a, Result<Vec<T>>>;

    /// Returns the only row of a query; see [`Database::query_one`].
    fn query_one<'a, T: FromRow + 'a>(
        &'a self,
        sql: impl ToStatement + 'a,
        params: impl Params + 'a,
    ) -> BoxFuture<'a, Result<T>>;

    /// Returns the only row of a query, if it has one; see [`Database::query_opt`].
    fn query_opt<'a, T: FromRow + 'a>(
        &'a self,
        sql: impl ToStatement + 'a,
        params: impl Params + 'a,
    ) -> BoxFuture<'a, Result<Option<T>>>;

    /// Runs several statements; see [`Database::batch`].
    fn batch<'a>(&'a self, sql: &'a str) -> BoxFuture<'a, Result<()>>;

    /// Parses and analyses a statement; see [`Database::prepare`].
    fn prepare<'a>(&'a self, sql: &'a str) -> BoxFuture<'a, Result<Statement>>;

    /// Runs `COPY ... FROM STDIN`; see [`Database::copy_in`].
    fn copy_in<'a>(&'a self, sql: &'a str, data: impl AsyncRead + Send + 'a) -> BoxFuture<'a, Result<u64>>;

    /// Runs `COPY ... TO STDOUT`; see [`Database::copy_out`].
    fn copy_out<'a>(&'a self, sql: &'a str, out: impl AsyncWrite + Send + 'a) -> BoxFuture<'a, Result<u64>>;

    /// Inserts the rows of an iterator; see [`Database::insert_all`].
    fn insert_all<'a>(
        &'a self,
        table: &'a str,
        columns: &'a [&'a str],
        rows: impl IntoIterator<Item: Params, IntoIter: Send + 'a>,
    ) -> BoxFuture<'a, Result<u64>>;
}

/// Implements each method by that of `$target`, whose future `$boxed` puts into a box.
macro_rules! forward_methods {
    ($target:ty, $boxed:path) => {
        forward_methods!(@queries $target, $boxed, query: Rows<T>, query_all: Vec<T>);
        forward_methods!(@queries $target, $boxed, query_one: T, query_opt: Option<T>);

        fn execute<'a>(&'a self, sql: impl ToStatement + 'a, params: impl Params + 'a) -> BoxFuture<'a, Result<u64>> {
            $boxed(<$target>::execute(self, sql, params))
        }

        fn batch<'a>(&'a self, sql: &'a str) -> BoxFuture<'a, Result<()>> {
            $boxed(<$target>::batch(self, sql))
        }

        fn prepare<'a>(&'a self, sql: &'a str) -> BoxFuture<'a, Result<Statement>> {
            $boxed(<$target>::prepare(self, sql))
        }

        fn copy_in<'a>(&'a self, sql: &'a str, data: impl AsyncRead + Send + 'a) -> BoxFuture<'a, Result<u64>> {
            $boxed(<$target>::copy_in(self, sql, data))
        }

        fn copy_out<'a>(&'a self, sql: &'a str, out: impl AsyncWrite + Send + 'a) -> BoxFuture<'a, Result<u64>> {
            $boxed(<$target>::copy_out(self, sql, out))
        }

        fn insert_all<'a>(
            &'a self,
            table: &'a str,
            columns: &'a [&'a str],
            rows: impl IntoIterator<Item: Params, IntoIter: Send + 'a>,
        ) -> BoxFuture<'a, Result<u64>> {
            <$target>::insert_all(self, table, columns, rows)
        }
    };
    (@queries $target:ty, $boxed:path, $($name:ident: $output:ty),*) => { $(
        fn $name<'a, T: FromRow + 'a>(
            &'a self,
            sql: impl ToStatement + 'a,
            params: impl Params + 'a,
        ) -> BoxFuture<'a, Result<$output>> {
            $boxed(<$target>::$name(self, sql, params))
        }
    )* };
}

macro_rules! executors {
    ($($type:ident)*) => { $(
        impl sealed::Sealed for $type {}

        impl ExecutorMethods for $type {
            forward_methods!($type, Box::pin);
        }
    )* };
}

executors!(Database Session Transaction);

impl<P: Deref<Target: ExecutorMethods> + Send + Sync> ExecutorMethods for P {
    forward_methods!(P::Target, identity);
}
