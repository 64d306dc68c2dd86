//! Rows that are streamed.

use super::call::ConnectionCall;
use super::from_row::{ColumnMap, FromRow};
use super::outcome::FetchedRows;
use super::pool::database_closed_error;
use super::row::{Fields, Row, TextContext};
use crate::error::{Error, Result, SqlState};
use crate::session::{ColumnDesc, Execution};
use crate::sql::types::Value;
use futures::Stream;
use quorate_exec::UndecodedRows;
use std::marker::PhantomData;
use std::sync::Arc;

/// The rows of a query, fetched in batches as they are read. Dropping them cancels the query.
///
/// They show the state in which the query began. So when another statement of the same transaction writes, all
/// remaining rows are read into memory first.
///
/// ```
/// # async fn example(db: quorate::Database) -> quorate::Result<()> {
/// let mut rows = db.query::<(i64, String)>("SELECT id, owner FROM account", ()).await?;
/// while let Some((id, owner)) = rows.next().await? {
///     println!("{id} {owner}");
/// }
/// # Ok(())
/// # }
/// ```
pub struct Rows<T = Row> {
    columns: Arc<[ColumnDesc]>,
    map: ColumnMap,
    context: TextContext,
    batch: std::vec::IntoIter<Vec<Value>>,
    /// Rows in place of `batch`, and the number of the next one.
    undecoded: Option<(UndecodedRows, usize)>,
    /// `None` once the last row was fetched or the query failed.
    rest: Option<UnfetchedRows>,
    row: PhantomData<fn() -> T>,
}

/// The part of the result that is not fetched yet.
struct UnfetchedRows {
    call: ConnectionCall,
    /// `None` while a fetch has it, and after that was dropped.
    execution: Option<Execution>,
}

impl UnfetchedRows {
    /// Fetches a batch, and keeps the execution if more follow.
    async fn fetch(&mut self) -> Result<FetchedRows> {
        let locked = self.call.connection.lock().await;
        let execution = self.execution.take();
        let (rows, rest) = locked?.fetch(execution.ok_or_else(dropped_fetch_error)?).await?;
        self.execution = rest;
        Ok(rows)
    }
}

fn dropped_fetch_error() -> Error {
    Error::new(SqlState::QUERY_CANCELED, "the query was cancelled, since a call that waited for its rows was dropped")
        .with_hint("Rows::into_stream gives a stream whose waits may be dropped.")
}

impl<T: FromRow> Rows<T> {
    pub(super) fn new(call: ConnectionCall, execution: Execution, context: TextContext) -> Result<Rows<T>> {
        let columns: Arc<[ColumnDesc]> = execution.columns().cloned().unwrap_or_else(|| Arc::from([]));
        let mut rows = Rows {
            columns,
            context,
            map: ColumnMap::default(),
            batch: Vec::new().into_iter(),
            undecoded: None,
            rest: Some(UnfetchedRows { call, execution: Some(execution) }),
            row: PhantomData,
        };
        rows.map = T::resolve(&rows.columns)?;
        Ok(rows)
    }

    /// The next row; `None` after the last. Dropping the future while it waits cancels the query, and the next call
    /// says so. In a loop around `select!`, use [`Rows::into_stream`], which keeps that future.
    ///
    /// # Errors
    /// The query failed; [`ErrorKind::Decode`](crate::error::ErrorKind::Decode) if a value does not fit.
    pub async fn next(&mut self) -> Result<Option<T>> {
        if self.rest.as_ref().is_some_and(|rest| rest.call.connection.is_closed()) {
            self.rest = None;
            self.batch = Vec::new().into_iter();
            self.undecoded = None;
            return Err(database_closed_error());
        }
        loop {
            if let Some(mut values) = self.batch.next() {
                return T::from_fields(Fields::new(&self.columns, &mut values, &self.context), &self.map).map(Some);
            }
            if let Some((rows, next)) = &mut self.undecoded {
                let mut reader = rows.reader_before(*next);
                if reader.advance()? {
                    *next += 1;
                    return T::from_fields(Fields::undecoded(&self.columns, &reader, &self.context), &self.map)
                        .map(Some);
                }
            }
            self.undecoded = None;
            if !self.fetch().await? {
                return Ok(None);
            }
        }
    }

    /// Fetches a batch; `false` if the result had already ended.
    async fn fetch(&mut self) -> Result<bool> {
        let Some(rest) = &mut self.rest else { return Ok(false) };
        let fetched = rest.fetch().await;
        if rest.execution.is_none()
            && let Some(rest) = self.rest.take()
        {
            rest.call.end();
        }
        match fetched? {
            FetchedRows::Values(rows) => self.batch = rows.into_iter(),
            FetchedRows::Batch(batch) => self.undecoded = Some((batch, 0)),
        }
        Ok(true)
    }

    /// The rows as a stream of the `futures` crate.
    pub fn into_stream(self) -> impl Stream<Item = Result<T>> {
        futures::stream::try_unfold(self, |mut rows| async move { Ok(rows.next().await?.map(|row| (row, rows))) })
    }
}

impl<T> Rows<T> {
    /// The columns of the result.
    #[must_use]
    pub fn columns(&self) -> &[ColumnDesc] {
        &self.columns
    }
}

impl<T> Drop for Rows<T> {
    fn drop(&mut self) {
        // A pooled connection is dropped with the rows, which ends the query.
        if let Some(UnfetchedRows { call, execution: Some(execution) }) = self.rest.take()
            && call.home.is_none()
            && !execution.is_over()
        {
            call.connection.close_in_background(execution);
        }
    }
}

impl<T> std::fmt::Debug for Rows<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Rows").field("columns", &self.columns).finish_non_exhaustive()
    }
}
