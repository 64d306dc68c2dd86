//! Rows that are streamed.

use super::call::ConnectionCall;
use super::from_row::{ColumnMap, FromRow};
use super::outcome::FetchedRows;
use super::row::{Fields, Row, TextContext};
use crate::error::Result;
use crate::session::{ColumnDesc, Execution};
use crate::sql::types::Value;
use futures::Stream;
use quorate_exec::UndecodedRows;
use std::marker::PhantomData;
use std::pin::pin;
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
    execution: Execution,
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
            rest: Some(UnfetchedRows { call, execution }),
            row: PhantomData,
        };
        rows.map = T::resolve(&rows.columns)?;
        Ok(rows)
    }

    /// The next row; `None` after the last. Cancelling the future loses no row.
    ///
    /// # Errors
    /// The query failed; [`ErrorKind::Decode`](crate::error::ErrorKind::Decode) if a value does not fit.
    pub async fn next(&mut self) -> Result<Option<T>> {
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
        let mut inner = rest.call.connection.lock().await?;
        let fetched = rest.call.connection.watch.run(pin!(inner.fetch(&mut rest.execution))).await;
        drop(inner);
        let ended = !matches!(&fetched, Ok((_, false)));
        if ended && let Some(rest) = self.rest.take() {
            drop(rest.execution);
            rest.call.end();
        }
        match fetched?.0 {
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
        if let Some(UnfetchedRows { call, execution }) = self.rest.take() {
            match call.home {
                Some(_) => drop(execution),
                None => call.connection.abandon(execution),
            }
        }
    }
}

impl<T> std::fmt::Debug for Rows<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Rows").field("columns", &self.columns).finish_non_exhaustive()
    }
}
