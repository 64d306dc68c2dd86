//! COPY between a connection and the caller's reader, writer or iterator, a piece at a time.
//!
//! The futures of the session are boxed: their types nest deeper than the compiler follows in a calling crate.
//!
//! Invariant: the connection is busy from the statement to the end of the data, so a call that is dropped commits no part of them.

use super::steps::step;
use super::{Connection, ConnectionGuard, DiscardingSink};
use crate::database::bulk::{BulkLoader, RowSource};
use crate::database::call::ConnectionCall;
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::session::{CopyIn, ExecuteMode, Execution};
use futures::FutureExt as _;
use quorate_planner::parser::{self, StatementKind};
use std::pin::pin;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

/// Bytes that are read at a time.
const CHUNK_BYTES: usize = 64 << 10;

tokio::task_local! {
    /// The address of the connection that waits for the running code to yield the rows of a bulk insert.
    static FED_CONNECTION: usize;
}

impl Connection {
    /// Refuses a call that the iterator of this connection's bulk insert makes. It would wait for that insert forever.
    pub(super) fn refuse_call_from_bulk_insert(&self) -> Result<()> {
        if FED_CONNECTION.try_with(|fed| *fed == self.address()).unwrap_or(false) {
            let error = Error::new(SqlState::OBJECT_IN_USE, "the iterator of insert_all uses the session that inserts");
            return Err(error.with_hint("Collect the rows first, or use INSERT ... SELECT."));
        }
        Ok(())
    }

    fn address(&self) -> usize {
        std::ptr::from_ref(self).addr()
    }
}

impl ConnectionCall {
    pub(in crate::database) async fn copy_in(self, sql: &str, data: impl AsyncRead) -> Result<u64> {
        let mut inner = self.lock(sql).await?;
        let execution = inner.start_copy(sql, false).await?;
        let copied = self.connection.watch.run(Box::pin(inner.copy_in(execution, data)).as_mut()).await;
        let copied = inner.finish_call(copied);
        drop(inner);
        self.end();
        copied
    }

    pub(in crate::database) async fn insert_all(
        self,
        table: &str,
        columns: &[&str],
        rows: &mut (impl RowSource + ?Sized),
    ) -> Result<u64> {
        let loader = BulkLoader::new(rows, columns);
        let sql = loader.statement(table)?;
        let mut inner = self.lock(&sql).await?;
        let execution = inner.start_copy(&sql, false).await?;
        let copying = FED_CONNECTION.scope(self.connection.address(), inner.copy_rows(execution, loader));
        let copied = self.connection.watch.run(Box::pin(copying).as_mut()).await;
        let copied = inner.finish_call(copied);
        drop(inner);
        self.end();
        copied
    }

    pub(in crate::database) async fn copy_out(self, sql: &str, out: impl AsyncWrite) -> Result<u64> {
        let mut inner = self.lock(sql).await?;
        let mut execution = inner.start_copy(sql, true).await?;
        let copied = self.connection.watch.run(Box::pin(inner.copy_out(&mut execution, out)).as_mut()).await;
        let copied = inner.finish_call(copied);
        let closed = inner.close(execution).await;
        drop(inner);
        self.end();
        copied.and_then(|rows| closed.map(|()| rows))
    }
}

impl ConnectionGuard<'_> {
    /// Starts a COPY in the given direction. Any other statement is refused before it runs.
    #[crate::boxed]
    async fn start_copy(&mut self, sql: &str, to: bool) -> Result<Execution> {
        let is_wanted = |kind: &StatementKind| matches!(kind, StatementKind::Copy(copy) if copy.to == to);
        if !parser::parse(sql)?.first().is_some_and(|statement| is_wanted(&statement.kind)) {
            let message = if to { "copy_out takes COPY ... TO STDOUT" } else { "copy_in takes COPY ... FROM STDIN" };
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
        let prepared = self.prepare(sql).await?;
        let step = step!(self, |state| {
            state.busy = true;
            let started = state.session.execute(&prepared, Vec::new(), ExecuteMode::Autocommit).await;
            started.or_else(|error| state.finish_call(Err(error)))
        });
        self.await_step(step).await
    }

    async fn copy_in(&mut self, execution: Execution, data: impl AsyncRead) -> Result<u64> {
        let mut copy = take_copy_in(execution)?;
        let fed = self.feed_copy_data(&mut copy, data).await;
        self.finish_copy_in(copy, fed).await
    }

    async fn copy_rows(
        &mut self,
        execution: Execution,
        loader: BulkLoader<'_, impl RowSource + ?Sized>,
    ) -> Result<u64> {
        let mut copy = take_copy_in(execution)?;
        let fed = self.feed_copy_rows(&mut copy, loader).await;
        self.finish_copy_in(copy, fed).await
    }

    /// Completes a COPY that was `fed` all of its data, and aborts any other.
    #[crate::boxed]
    async fn finish_copy_in(&mut self, copy: CopyIn, fed: Result<()>) -> Result<u64> {
        if let Err(error) = fed {
            self.session.copy_abort(copy).await;
            return Err(error);
        }
        let step = step!(self, |state| {
            let mut sink = DiscardingSink::default();
            let done = state.session.copy_done(copy, &mut sink).await;
            let rows = sink.tags.iter().map(|tag| tag.affected()).sum();
            state.absorb_tags_and_notices(sink);
            done.map(|_| rows)
        });
        self.await_step(step).await
    }

    async fn feed_copy_data(&mut self, copy: &mut CopyIn, data: impl AsyncRead) -> Result<()> {
        let (mut data, mut piece) = (pin!(data), vec![0; CHUNK_BYTES]);
        loop {
            match self.unless_closed(data.read(&mut piece)).await? {
                Ok(0) => return Ok(()),
                Ok(length) => self.session.copy_data(copy, &piece[..length]).boxed().await?,
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                Err(error) => return Err(copy_io_error("read", error)),
            }
        }
    }

    async fn feed_copy_rows(
        &mut self,
        copy: &mut CopyIn,
        mut loader: BulkLoader<'_, impl RowSource + ?Sized>,
    ) -> Result<()> {
        while loader.feed(copy)? {
            self.session.copy_pushed_rows(copy).await?;
        }
        Ok(())
    }

    async fn copy_out(&mut self, execution: &mut Execution, out: impl AsyncWrite) -> Result<u64> {
        let mut out = pin!(out);
        while let Some(rows) = self.session.fetch_copy(execution).boxed().await? {
            self.unless_closed(out.write_all(rows.bytes())).await?.map_err(|error| copy_io_error("write", error))?;
        }
        self.unless_closed(out.flush()).await?.map_err(|error| copy_io_error("write", error))?;
        Ok(execution.tag().affected())
    }
}

fn take_copy_in(mut execution: Execution) -> Result<CopyIn> {
    execution.take_copy_in().ok_or_else(|| Error::internal("COPY FROM asks for no data"))
}

fn copy_io_error(verb: &str, error: std::io::Error) -> Error {
    Error::of_kind(ErrorKind::Io, format!("cannot {verb} the data of the COPY: {error}")).with_source(error)
}
